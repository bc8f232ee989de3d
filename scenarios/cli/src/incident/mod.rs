//! `redrill incident`: says what is wrong with a real cluster now (`state`), and what happened to it (`logs`).

mod hidden;
mod inputs;
mod logs;
mod page;
mod repairs;
mod result;
mod sections;
mod state;

use std::path::PathBuf;

use redrill_operate::incident::IncidentError;
use redrill_reports::diagnostics::{Diagnostic, codes};

use super::{Exit, Format};
use crate::completions::DrillPath;
use crate::exit::OrExit;
use crate::output::ViewArguments;
use crate::runbook::PredictionArguments;
use inputs::Inputs;
use result::Found;

/// Say what is or was down, why, what to do, and what not to do.
///
/// Give it whatever you have: the address of any running node, logs, the output of CLUSTER NODES, INFO or CLUSTER INFO, a
/// redis.conf, or one paste with several of these and prose. It only reads from a cluster. It writes a report, and a script
/// for each repair, into redrill-out or --out.
#[derive(Debug, clap::Args)]
pub(crate) struct IncidentArguments {
    /// HOST:PORT, a redis:// URL, a file or a folder; - reads standard input. Logs may be one file for each node or one for
    /// all, also as kubectl logs --prefix, docker compose logs and journalctl print them, as JSON or CSV of a log service,
    /// and compressed with gzip.
    #[arg(required = true, value_name = "HOST:PORT|FILE")]
    source: Vec<PathBuf>,
    /// If there were several outages, explain the one at this time, such as 05:00 or "24 Dec 2026 05:00:36". Otherwise it
    /// is the worst one.
    #[arg(long, value_name = "TIME")]
    at: Option<String>,
    /// The field or column that names the node in an export, if it is none of the usual ones (pod, logStreamName, host, ...).
    #[arg(long, value_name = "NAME")]
    node_field: Option<String>,
    /// The output of CLUSTER NODES, from before or after the incident: for names, open slots, and the cluster of --drill.
    /// To get a repair for a list, give it without this option.
    #[arg(long, value_name = "FILE")]
    nodes: Option<PathBuf>,
    /// Repair the shard of this node with its copy, although another one may be newer. Can be given for each shard.
    #[arg(long, value_name = "NODE")]
    keep: Vec<String>,
    /// This node cannot be started, and its files are saved or gone. Can be given several times.
    #[arg(long, value_name = "NODE")]
    gone: Vec<String>,
    /// Write a drill that repeats the incident, to try what would have helped. Existing files are never overwritten.
    #[arg(long, value_name = "DRILL.toml")]
    drill: Option<PathBuf>,
    /// Check whether the logs show what this drill predicts, for example after you followed `redrill runbook`.
    /// The exit code is 100 if they do not.
    #[arg(long, value_name = "DRILL", value_parser = DrillPath, hide_possible_values = true, conflicts_with = "hide_addresses")]
    against: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) prediction: PredictionArguments,
    /// Leave out addresses, host names, clients and the names of nodes and files, so that you can show the page to others.
    #[arg(long)]
    hide_addresses: bool,
    /// The folder for the output files.
    #[arg(long, short, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,
    /// The format of the result.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,
    #[command(flatten)]
    view: ViewArguments,
}

pub(crate) fn incident(arguments: &IncidentArguments) -> Result<Exit, Exit> {
    if arguments.against.is_none() && arguments.prediction.are_given() {
        return Err(Exit::Usage
            .because("--cluster, --kubernetes, --set and --seeds are for the drill of --against"));
    }
    for source in &arguments.source {
        crate::one_result::add_input(source);
    }
    let Inputs {
        logs,
        mut known,
        mut state,
        warnings,
        unused,
        lacks_answer,
    } = Inputs::read(arguments)?;
    // The logs are explained even if the drill is invalid.
    let drill = (arguments.against.as_ref()).map(|path| arguments.prediction.read(path));
    if let Some(Ok(drill)) = &drill {
        known.add_drill(drill);
    }
    let needs_logs =
        arguments.against.is_some() || arguments.drill.is_some() || !state.cluster.shows_state();
    let mut found = match logs::diagnose(arguments, logs, &known, drill) {
        Ok(found) => found,
        Err(IncidentError::NoServer) if !needs_logs => Found::new(""),
        Err(error @ IncidentError::NoServer) if !state.cluster.shows_state() => {
            return Err(Exit::InvalidDrill.because(nothing_read(&error, &warnings)));
        }
        Err(error) => return Err(Exit::InvalidDrill.because(error)),
    };
    state.cluster.add_logged(found.logged.drain(..));
    state.cluster = state
        .cluster
        .with_names_in_logs(found.names_in_logs.clone());
    let told = state.cluster.tell(&arguments.keep, &arguments.gone);
    told.or_exit(Exit::Usage)?;
    let untried = state::add(arguments, &state, warnings, &mut found);
    found.basis.extend(state::not_used(unused));
    if lacks_answer {
        found.is_unknown = true;
        found.otherwise = "The node gave no list, so the cluster may be down now";
    }
    Ok(result::show(arguments, found, untried))
}

/// The causes and the way out, each in a line of its own.
fn nothing_read(error: &IncidentError, warnings: &[Diagnostic]) -> String {
    let has_list = warnings
        .iter()
        .any(|warning| warning.code == codes::INCOMPLETE_LIST);
    let causes = warnings
        .iter()
        .map(|warning| warning.paragraph().in_drill());
    let mut lines: Vec<String> = causes.collect();
    if has_list {
        lines.push("Give redrill one whole list: redis-cli CLUSTER NODES > nodes.txt".to_owned());
    } else {
        let forms =
            "It also takes HOST:PORT, and the output of CLUSTER NODES, INFO or CLUSTER INFO.";
        lines.insert(0, format!("{error}. {forms}"));
    }
    lines.join("\n")
}
