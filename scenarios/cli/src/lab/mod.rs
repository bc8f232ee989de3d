//! `redrill lab`: a page on which one breaks a cluster by hand.
//!
//! A drill, a seed and a time are a snapshot, so the lab keeps no simulation. Each action edits the text of a drill, and the
//! drill runs again from its start. The price is one run per edit. In return, the lab has no rule of its own, and what it
//! shows is what `redrill run` gives for that text.

mod console;
mod document;
mod edit;
mod history;
mod http;
mod page;
mod requests;
mod runs;
mod state;
#[cfg(test)]
mod tests;
mod view;

use std::io::IsTerminal;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use tokio::net::TcpListener;

use self::document::Document;
use self::state::Lab;
use super::{Exit, files, interrupt, output};
use crate::completions::DrillPath;
use crate::servers::ServerArguments;

/// The simulation runs on this stack, as on that of a main thread.
const STACK_BYTES: usize = 8 << 20;

/// Break a cluster by hand in your browser, and turn back time.
///
/// The page edits a drill, and shows what `redrill run` gives for it. It is served only on this machine, until you press
/// Ctrl-C.
#[derive(Debug, clap::Args)]
pub(crate) struct LabArguments {
    /// The drill: a file, or a name from `redrill drills`. Without one, the lab starts with six healthy nodes.
    #[arg(value_name = "DRILL", value_parser = DrillPath, hide_possible_values = true)]
    drill: Option<PathBuf>,
    /// Take the nodes, zones and settings from this drill, such as one from `redrill import`.
    #[arg(long, value_name = "FILE")]
    cluster: Option<PathBuf>,
    #[command(flatten)]
    servers: ServerArguments,
    /// The port on 127.0.0.1. By default, any free one.
    #[arg(long, default_value_t = 0, hide_default_value = true)]
    port: u16,
    /// Only print the address, and open no browser.
    #[arg(long)]
    no_open: bool,
}

pub(crate) fn lab(arguments: &LabArguments) -> Result<Exit, Exit> {
    let (drill, cluster) = (arguments.drill.as_deref(), arguments.cluster.as_deref());
    let (document, drill) = Document::open(drill, cluster, arguments.servers.find()?)?;
    let lab = Arc::new(Lab::new(document, drill));
    let runner = std::thread::Builder::new().stack_size(STACK_BYTES).spawn({
        let lab = Arc::clone(&lab);
        move || runs::work(&lab)
    });
    runner.map_err(|error| Exit::NothingRan.because(format!("cannot start a thread: {error}")))?;
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    let runtime = runtime.enable_all().thread_stack_size(STACK_BYTES).build();
    let runtime = runtime.map_err(|error| Exit::NothingRan.because(error))?;
    let served = runtime.block_on(serve(arguments, &lab));
    served.map_err(|why| Exit::Usage.because(why))?;
    keep_unsaved(&lab);
    // A run may still go on, with real servers and their folder.
    redrill::sim::exit_during_runs(0)
}

/// Returns after Ctrl-C.
async fn serve(arguments: &LabArguments, lab: &Arc<Lab>) -> Result<(), String> {
    let port = arguments.port;
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await;
    let listener = listener
        .map_err(|error| format!("cannot listen on port {port}: {error}. Try without --port"))?;
    let address = listener.local_addr().map_err(|error| error.to_string())?;
    let token = crate::serve::secret()?;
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
        () = http::serve(listener, Arc::clone(lab), token) => {}
        _ = interrupted => {}
    }
    Ok(())
}

/// Ctrl-C must not lose an hour of work.
fn keep_unsaved(lab: &Lab) {
    let state = lab.state();
    let text = state.history.text();
    if state.document.is_saved(text) {
        return;
    }
    let digest = xxhash_rust::xxh3::xxh3_64(text.as_bytes()) as u32;
    let path = Path::new("redrill-out").join(format!("lab-unsaved-{digest:08x}.toml"));
    match files::write_text(&path, text) {
        Ok(()) => output::message(&format!("Your last edits are in {}", path.display())),
        Err(why) => output::error(&why),
    }
}
