//! `redrill serve`: runs the cluster of a drill on real ports, so that clients in any language can take part.
//!
//! The simulation runs on the main thread, in step with the clock. A second thread listens on the real ports: the
//! [`gateway`] for clients, and the HTTP server of [`control`]. Each connection of a client continues as a [`tunnel`].

mod browsers;
mod conductor;
mod control;
mod gateway;
mod heal;
mod repeat;
mod requests;
mod status;
mod tunnel;
mod wait;

use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::Path;
use std::sync::{Arc, Mutex, OnceLock, mpsc};

use redrill::{Drill, LiveDrill};
use tokio::sync::{oneshot, watch};

use self::conductor::{RealTime, Rehearsal};
use self::repeat::History;
use self::requests::Control;
use self::status::Status;
use super::{Exit, ServeArguments, files, human, output};

/// The name of all clients outside of the simulation together.
const CLIENT: &str = "outside";

/// The bus port of a node is its client port plus 10000, so the client port cannot be higher than this.
const HIGHEST_PORT: u16 = 55_535;

pub(crate) fn serve(arguments: &ServeArguments) -> Exit {
    let drill = match files::read_drill(&arguments.drill, arguments.engine, &arguments.set) {
        Ok(drill) => drill,
        Err(exit) => return exit,
    };
    match start(arguments, drill) {
        Ok(exit) => exit,
        Err(error) => {
            output::error(&error);
            Exit::Usage
        }
    }
}

fn start(arguments: &ServeArguments, drill: Drill) -> Result<Exit, String> {
    // Each client needs a descriptor, and the usual limit is 1024. If this fails, the gateway warns when it matters.
    let _ = rlimit::increase_nofile_limit(u64::MAX);
    let cluster = drill.scenario().cluster.clone();
    let addresses = addresses(arguments.port, cluster.nodes.len())?;
    let folder = arguments.out.clone().unwrap_or_else(|| {
        let name = format!("{}-serve", drill.file_name());
        Path::new("redrill-out").join(name)
    });
    let drill = LiveDrill::new(drill, &addresses, CLIENT, arguments.manual);
    let history = History::new(&drill, arguments.seed, arguments.manual);
    let (wishes, wished) = mpsc::channel();
    let (status, watched) = watch::channel(Status::new(&cluster, &addresses, history));
    let failure = watch::Sender::new(None);
    let (tunnels, program) = gateway::program(failure.clone());
    let (finished, result) = oneshot::channel();
    let control = Arc::new(Control {
        drill: drill.clone(),
        wishes,
        status: watched.clone(),
        next_step: 0.into(),
        is_manual: arguments.manual,
        failure,
        result: Some(result).into(),
    });
    let (port, until_eof) = (arguments.control, arguments.until_eof);
    let outside =
        std::thread::spawn(move || control::run_outside(control, port, until_eof, tunnels));
    let rehearsal = Rehearsal::of(&drill, arguments.seed);
    let mut conductor = RealTime::new(wished, status, arguments.speed.0, rehearsal);
    let repeat = folder.join("repeat.toml");
    let errors: Mutex<Vec<String>> = Mutex::default();
    let lock = OnceLock::new();
    let outcome = drill.run(arguments.seed, &repeat, program, &mut conductor, &|run| {
        lock.get_or_init(|| files::lock_folder(&folder));
        if let Err(error) = files::write_run(run, &folder) {
            errors
                .lock()
                .unwrap_or_else(std::sync::PoisonError::into_inner)
                .push(error);
        }
    });
    let outcome = outcome.map_err(|error| error.to_string())?;
    let summary = &outcome.summary;
    let json = serde_json::to_string(summary).map_err(|error| error.to_string())?;
    let mut errors = errors
        .into_inner()
        .unwrap_or_else(std::sync::PoisonError::into_inner);
    errors.extend(files::write_summary(summary, &folder).err());
    errors.extend(files::write_text(&repeat, &watched.borrow().drill()).err());
    drop(lock);
    // Sending fails only if the thread with the receiver has ended.
    let _ = finished.send(json);
    output::styled_message(|style| {
        human::summary(summary, Some(&folder), &[], style)
            .trim_end()
            .to_owned()
    });
    output::message(&format!("drill   {}", repeat.display()));
    if let Some(note) = conductor.note() {
        output::message(&note);
    }
    for error in &errors {
        output::error(error);
    }
    conductor.close();
    match outside.join() {
        Ok(Ok(())) if errors.is_empty() => Ok(Exit::of(summary.outcome)),
        Ok(Ok(())) => Ok(Exit::of(summary.outcome).max(Exit::Usage)),
        Ok(Err(error)) => Err(error),
        Err(_) => Err("the thread with the real sockets panicked".to_owned()),
    }
}

/// One free port for each node, from `first` on. 0: any free ports.
fn addresses(first: u16, nodes: usize) -> Result<Vec<SocketAddr>, String> {
    let mut reserved: Vec<TcpListener> = Vec::new();
    let mut port = first;
    while reserved.len() < nodes {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).map_err(|error| {
            format!("cannot listen on port {port}: {error}; --port 0 uses any free ports")
        })?;
        let bound = listener
            .local_addr()
            .map_err(|error| error.to_string())?
            .port();
        if bound <= HIGHEST_PORT {
            reserved.push(listener);
        } else if first != 0 {
            return Err(format!(
                "port {bound} is too high: use one below {}",
                HIGHEST_PORT + 1
            ));
        }
        if first != 0 {
            port += 1;
        }
    }
    let bound = reserved.iter().map(TcpListener::local_addr);
    bound
        .collect::<Result<_, _>>()
        .map_err(|error| error.to_string())
}

/// How much faster than real time the drill runs.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Speed(f64);

impl std::str::FromStr for Speed {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text.parse() {
            Ok(speed) if (0.01..=1000.0).contains(&speed) => Ok(Self(speed)),
            Ok(_) | Err(_) => Err("expected a number from 0.01 to 1000, such as 10".to_owned()),
        }
    }
}
