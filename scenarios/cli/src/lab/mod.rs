//! `redrill lab`: a page on which one breaks a cluster by hand.
//!
//! A drill, a seed and a time are a snapshot, so the lab keeps no simulation. Each action edits the text of a drill, and the
//! drill runs again from its start. The price is one run per edit. In return, the lab has no rule of its own, and what it
//! shows is what `redrill run` gives for that text.
//!
//! 1. **Edit.** The page sends a typed request (`requests`). `edit` applies it to the text, and `history` keeps the texts for undo.
//! 2. **Run.** The thread of `runs` runs that text, and then further seeds. A newer text cancels the run. For a command, `console`
//!    runs a copy of the drill until the reply has come. Another thread, `remedies`, then looks for what would help.
//! 3. **Show.** `reports/src/views/html` gives the words and the data of the run (`run_view`), and all changes of the picture
//!    (`stage`). The modules in `script` there replay these, in the lab and in `report.html`. Those in `page` add the controls.
//!
//! The stories of the first screen (`tours`) and "Make this a test" (`limits`) are edits too, and a game day (`game`) is such a
//! drill. The lab keeps its clock, and `view` sends only what an operator would have seen so far.

mod backup;
mod console;
mod differences;
mod document;
mod edit;
mod game;
mod history;
mod http;
mod limits;
mod page;
mod remedies;
mod requests;
mod runs;
mod spare;
mod state;
#[cfg(test)]
mod tests;
mod tours;
mod view;

use std::io::IsTerminal;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use redrill_reports::summary::command_line;
use tokio::net::TcpListener;

use self::backup::Backup;
use self::document::Document;
use self::http::Site;
use self::state::Lab;
use super::{Exit, interrupt, output, saved};
use crate::cluster::{ClusterArguments, Wanted, is_real};
use crate::completions::DrillPath;
use crate::exit::OrExit;
use crate::servers::ServerArguments;

/// The simulation runs on this stack, as on that of a main thread.
const STACK_BYTES: usize = 8 << 20;

/// Break a cluster by hand in your browser, and turn back time.
///
/// The page edits a drill, and shows what `redrill run` gives for it. It is served only on this machine, until you press
/// Ctrl-C.
#[derive(Debug, clap::Args)]
pub(crate) struct LabArguments {
    /// The drill: a file, or a name from `redrill drills`; or HOST:PORT, or a list of nodes. Without one, the lab starts with six healthy nodes.
    /// An event log (events.ndjson) is only shown.
    #[arg(id = "source", value_name = "DRILL", value_parser = DrillPath, hide_possible_values = true)]
    pub(crate) drill: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) cluster: ClusterArguments,
    /// The seed of the run that is shown first.
    #[arg(long, default_value_t = 0, value_name = "N")]
    seed: u64,
    /// Override a value of the drill, for example config.cluster-node-timeout=2000.
    #[arg(long, value_name = "PATH=VALUE")]
    set: Vec<String>,
    #[command(flatten)]
    servers: ServerArguments,
    /// The port on 127.0.0.1. By default, any free one.
    #[arg(long, default_value_t = 0, hide_default_value = true)]
    port: u16,
    /// Only print the address, and open no browser.
    #[arg(long)]
    no_open: bool,
}

impl LabArguments {
    /// A real cluster becomes `--cluster`, so that the library runs on it too.
    pub(crate) fn wanted_cluster(&mut self) -> Wanted<'_> {
        if self.cluster.file.is_none() {
            self.cluster.file = self.drill.take_if(|given| !is_log(given) && is_real(given));
        }
        Wanted {
            own: self.drill.as_mut().filter(|given| !is_log(given)),
            ..Wanted::of(&mut self.cluster)
        }
    }
}

pub(crate) fn lab(arguments: &LabArguments) -> Result<Exit, Exit> {
    let site = match arguments.drill.as_deref() {
        Some(path) if is_log(path) => Site::Report(report_of_log(path)?.into()),
        _ => Site::Lab(start(arguments)?),
    };
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    let runtime = runtime.enable_all().thread_stack_size(STACK_BYTES).build();
    let runtime = runtime.map_err(|error| Exit::NothingRan.because(error))?;
    let served = runtime.block_on(serve(arguments, &site));
    served.map_err(|why| Exit::Usage.because(why))?;
    if let Site::Lab(lab) = site
        && let Some(words) = lab.state().backup_words()
    {
        output::message(&words);
    }
    // A run may still go on, with real servers and their folder.
    redrill_sim::exit_during_runs(0)
}

fn start(arguments: &LabArguments) -> Result<Arc<Lab>, Exit> {
    let (document, drill) = Document::open(
        arguments.drill.as_deref(),
        arguments.cluster.file.as_deref(),
        &arguments.set,
        arguments.servers.find()?,
    )?;
    let lab = Arc::new(Lab::new(
        document,
        drill,
        document::general_overrides(arguments.cluster.file.as_deref(), &arguments.set),
        arguments.seed,
        Backup::new().or_exit(Exit::NothingRan)?,
    ));
    for work in [runs::work, remedies::work] {
        let lab = Arc::clone(&lab);
        let thread = std::thread::Builder::new()
            .stack_size(STACK_BYTES)
            .spawn(move || work(&lab));
        thread
            .map_err(|error| Exit::NothingRan.because(format!("cannot start a thread: {error}")))?;
    }
    Ok(lab)
}

fn is_log(path: &Path) -> bool {
    path.extension()
        .is_some_and(|end| end == "ndjson" || end == "gz")
        && !crate::cluster::is_address(path)
}

fn report_of_log(path: &Path) -> Result<String, Exit> {
    let trace = saved::log(path).or_exit(Exit::InvalidDrill)?;
    let command = command_line(&[
        "redrill".into(),
        "replay".into(),
        path.display().to_string(),
    ]);
    let report = OnceLock::new();
    let _ = saved::replay(path, &trace, &command, &|run| _ = report.set(run.report()))
        .or_exit(Exit::InvalidDrill)?;
    report.into_inner().flatten().ok_or_else(|| {
        Exit::NothingRan.because(format!(
            "the cluster of this log did not form. `{command}` says why"
        ))
    })
}

/// Returns after Ctrl-C.
async fn serve(arguments: &LabArguments, site: &Site) -> Result<(), String> {
    let port = arguments.port;
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await;
    let listener = listener
        .map_err(|error| format!("cannot listen on port {port}: {error}. Try without --port"))?;
    let address = listener.local_addr().map_err(|error| error.to_string())?;
    let token = crate::serve::token::secret()?;
    let url = format!("http://{address}/{token}/");
    let interrupted = tokio::spawn(interrupt::requested());
    // Lets that task install its handlers before anybody knows the address.
    tokio::task::yield_now().await;
    output::result(&format!("{url}\n"));
    output::message("The lab is at this address, until you press Ctrl-C.");
    // A script that reads the address wants no window.
    if !arguments.no_open && std::io::stdout().is_terminal() && open::that_detached(&url).is_err() {
        output::message("No browser could be started. Open the address yourself.");
    }
    tokio::select! {
        () = http::serve(listener, site.clone(), token) => {}
        _ = interrupted => {}
    }
    Ok(())
}
