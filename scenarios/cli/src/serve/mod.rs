//! `redrill serve`: runs the cluster of a drill on real ports, so that clients in any language can take part.
//!
//! The simulation runs on the main thread, in step with the clock. A second thread listens on the real ports: the
//! gateway for clients, and the HTTP server of [`control`]. Each connection of a client continues as a tunnel.
//!
//! With `--client` there is no second thread and no clock: see [`simulated`].

mod arguments;
pub(crate) mod browsers;
mod conductor;
mod control;
mod heal;
mod ports;
mod real_time;
mod repeat;
mod requests;
mod routes;
mod simulated;
mod status;
pub(crate) mod token;
mod wait;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock, PoisonError, mpsc};

use redrill::internal::LiveDrill;
use redrill::internal::{Clock, Rehearsal};
use redrill::{Drill, FinishedRun, Outcome, RunDrillError};
use redrill_reports::document::View;
use redrill_sim::client::Logins;
use redrill_sim::scenario::login::Login;
use tokio::sync::{oneshot, watch};

pub(crate) use self::arguments::ServeArguments;
use self::conductor::Steering;
use self::control::Outside;
use self::real_time::RealTime;
use self::repeat::History;
use self::requests::Control;
use self::simulated::Simulated;
use self::status::Status;
use self::token::secret;
use super::{Exit, files, human, one_result, output};

/// The name of all clients outside of the simulation together.
const CLIENT: &str = "outside";

type Each<'a> = &'a (dyn Fn(&FinishedRun<'_>) + Sync);

pub(crate) fn serve(arguments: &ServeArguments) -> Exit {
    let read = || {
        let changes = [
            super::changes(
                arguments.cluster.file.as_deref(),
                arguments.engine,
                &arguments.set,
            ),
            arguments.announcing(),
        ]
        .concat();
        let servers = arguments.servers.find_with(arguments.client.as_slice())?;
        files::checked(Drill::from_file_on(&arguments.drill, &changes, servers))
    };
    let served = read().map(|drill| match arguments.client {
        Some(_) => in_simulated_time(arguments, drill),
        None => in_real_time(arguments, drill),
    });
    match served {
        Ok(Ok(exit)) | Err(exit) => exit,
        Ok(Err(error)) => Exit::Usage.because(error),
    }
}

fn in_real_time(arguments: &ServeArguments, drill: Drill) -> Result<Exit, String> {
    // Each client needs a descriptor, and the usual limit is 1024. If this fails, the gateway warns when it matters.
    let _ = rlimit::increase_nofile_limit(u64::MAX);
    let scenario = drill.scenario();
    let addresses = arguments.addresses(scenario.cluster.nodes.len(), scenario.needs_password())?;
    let has_password =
        Login::of(scenario).password.is_some() || !Logins::of(scenario).passwords().is_empty();
    let default = || Path::new("redrill-out").join(format!("{}-serve", drill.file_name()));
    let folder = arguments.out.clone().unwrap_or_else(default);
    let (steering, mut control) = prepare(arguments, drill, &addresses);
    control.drill = control.drill.with_secret(secret()?);
    if has_password {
        control.token_path = Some(format!("/{}", secret()?));
    }
    if control.drill.login().tls {
        let path =
            std::path::absolute(folder.join("certificate.pem")).map_err(|it| it.to_string())?;
        files::write_text(&path, redrill_sim::CERTIFICATE)?;
        control.certificate = Some(path);
    }
    let (tunnels, program) = real_time::program(control.failure.clone());
    let (finished, result) = oneshot::channel();
    control.result = Some(result).into();
    let (control, options) = (Arc::new(control), Outside::of(arguments));
    let outside = std::thread::spawn({
        let control = Arc::clone(&control);
        move || control::run_outside(control, options, tunnels)
    });
    let rehearsal = Rehearsal::of(|| control.drill.time_to_form_us(arguments.seed));
    let mut conductor = RealTime {
        steering,
        clock: Clock::new(arguments.speed.0, rehearsal),
    };
    let (json, exit) = run_and_report(&control, Some(&folder), |drill, repeat, each| {
        drill.run(arguments.seed, repeat, &[program], &mut conductor, each)
    })?;
    // Sending fails only if the thread with the receiver has ended.
    let _ = finished.send(json);
    if let Some(note) = conductor.clock.note() {
        output::message(&note);
    }
    // This tells the other thread that the run is over.
    drop(conductor);
    let joined = outside
        .join()
        .map_err(|_| "the thread with the real sockets panicked");
    joined?.map(|()| exit)
}

fn in_simulated_time(arguments: &ServeArguments, drill: Drill) -> Result<Exit, String> {
    let (steering, mut control) = prepare(arguments, drill, &[]);
    control.is_simulated = true;
    let control = Arc::new(control);
    let mut conductor = Simulated::new(steering, Arc::clone(&control));
    let (json, exit) =
        run_and_report(&control, arguments.out.as_deref(), |drill, repeat, each| {
            drill.run(arguments.seed, repeat, &[], &mut conductor, each)
        })?;
    output::result(&(json + "\n"));
    Ok(exit)
}

/// The two ends between which wishes and the status travel. Without `addresses`, the nodes keep those of the drill.
fn prepare(
    arguments: &ServeArguments,
    drill: Drill,
    addresses: &[SocketAddr],
) -> (Steering, Control) {
    let mut cluster = drill.scenario().cluster.clone();
    // A node that is down from the start has its port too.
    for (node, address) in cluster.nodes.iter_mut().zip(addresses) {
        (node.ip, node.port) = (Some(address.ip()), address.port());
    }
    let mut drill = LiveDrill::new(drill, addresses, CLIENT, arguments.manual);
    if let Some(name) = arguments.announced_name() {
        drill.announce(name);
    }
    let history = History::new(&drill, arguments.seed);
    let (wishes, wished) = mpsc::channel();
    let (status, watched) = watch::channel(Status::new(&cluster, history));
    let control = Control {
        drill,
        wishes,
        status: watched,
        next_step: 0.into(),
        is_manual: arguments.manual,
        is_simulated: false,
        certificate: None,
        token_path: None,
        failure: watch::Sender::new(None),
        result: None.into(),
    };
    (Steering::new(wished, status), control)
}

/// Writes the files of the run, and prints its results for people. Returns its summary as JSON.
fn run_and_report(
    control: &Control,
    folder: Option<&Path>,
    run: impl FnOnce(&LiveDrill, &Path, Each<'_>) -> Result<Outcome, RunDrillError>,
) -> Result<(String, Exit), String> {
    let repeat = folder
        .map_or_else(PathBuf::new, Path::to_owned)
        .join("repeat.toml");
    let (errors, lock) = (Mutex::<Vec<String>>::default(), OnceLock::new());
    let outcome = run(&control.drill, &repeat, &|run| {
        if let Some(folder) = folder {
            lock.get_or_init(|| files::lock_folder(folder));
            one_result::begin(folder);
            let written = files::write_run(run, folder);
            errors
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .extend(written.err());
        }
    });
    let summary = outcome.map_err(|error| error.to_string())?.summary;
    let mut errors = errors.into_inner().unwrap_or_else(PoisonError::into_inner);
    if let Some(folder) = folder {
        errors.extend(files::write_summary(&summary, folder).err());
        errors.extend(files::write_text(&repeat, &control.status.borrow().drill()).err());
    }
    output::styled_message(|style| {
        // The user cannot repeat a live session to see more.
        let view = View {
            details: true,
            color: style.color,
        };
        let context = human::Context {
            folder,
            ..human::Context::default()
        };
        human::summary(&summary, &context, view)
            .trim_end()
            .to_owned()
    });
    if one_result::has_written(&repeat) {
        output::message(&format!("drill   {}", repeat.display()));
    }
    errors.iter().for_each(|error| output::error(error));
    let exit = Exit::of(summary.outcome);
    let json = serde_json::to_string(&summary).map_err(|error| error.to_string())?;
    Ok((
        json,
        if errors.is_empty() {
            exit
        } else {
            exit.max(Exit::Usage)
        },
    ))
}
