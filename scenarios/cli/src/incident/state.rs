//! Adds what a running cluster, lists and replies show to what the logs show.

use redrill_operate::import::RealCluster;
use redrill_operate::incident::{ask_the_cluster, check_the_cluster, codes};
use redrill_operate::{Diagnosis, LeftOut, Sorted, join};
use redrill_reports::diagnostics::{Diagnostic, Severity, sentence};
use redrill_sim::words::list;

use super::repairs::Untried;
use super::result::{Found, Used};
use super::{IncidentArguments, hidden};

/// JSON has all files.
const MOST_FILES: usize = 3;

const FOR_THE_PAST: &str =
    "For an earlier outage, add the logs of the nodes. For weaknesses, use `redrill rehearse`.";

pub(super) fn add<'a>(
    arguments: &IncidentArguments,
    state: &'a Sorted,
    mut warnings: Vec<Diagnostic>,
    found: &mut Found,
) -> Option<Untried<'a>> {
    let has_logs = !found.basis.is_empty();
    add_used(arguments, state, found);
    let cluster = &state.cluster;
    let diagnosed = (!cluster.nodes().is_empty())
        .then(|| cluster.diagnose(&[]))
        .transpose();
    let diagnosed = diagnosed.unwrap_or_else(|error| {
        warnings.push(LeftOut::Lists(error).diagnostic());
        None
    });
    let diagnosis = diagnosed.as_ref().map(|diagnosed| &diagnosed.diagnosis);
    let present = diagnosis.map_or_else(|| cluster.examine_replies(), of_nodes);
    let mut present = join([present, warnings].concat());
    let mut whole = diagnosis.filter(|diagnosis| !diagnosis.is_partial);
    // Logs end in the past, so they show no more than a `nodes.conf` whether a node runs now.
    if let Some(doubt) = whole.and_then(|whole| whole.only_files.clone()) {
        present.push(doubt);
        whole = None;
    }
    add_checked(whole, &mut present, found);
    if !has_logs {
        add_headline(cluster, whole.is_some(), &present, found);
    }
    let (mut names, nodes) = diagnosis
        .map(|diagnosis| (diagnosis.real_names.clone(), diagnosis.nodes.clone()))
        .unwrap_or_default();
    if arguments.hide_addresses {
        hidden::hide(cluster, &mut present);
        // Those of the logs are numbers then.
        names.retain(|name| found.names_in_logs.values().any(|hidden| hidden == name));
    } else {
        found.nodes = nodes;
    }
    let earlier_steps = present.first().map_or(0, |first| first.next_steps.len());
    // Before any sentence of the logs is added, because `m1` is the name of a file there.
    found.names = names;
    let mut shown = present.clone();
    if whole.is_some() && is_after_logs(cluster, &present, found) {
        relate(&mut shown, &mut found.diagnostics);
        relate(&mut present, &mut found.for_json);
    }
    found.is_unknown |= whole.is_some_and(|whole| whole.checked.may_be_paused);
    found.diagnostics.splice(..0, shown);
    // Files must be copied before any node is started.
    found
        .diagnostics
        .sort_by_key(|own| (own.severity, own.code != codes::DATA_DISCARDED));
    found.for_json.splice(..0, present);
    Some(Untried {
        cluster,
        diagnosed: diagnosed?,
        earlier_steps,
    })
}

fn of_nodes(diagnosis: &Diagnosis) -> Vec<Diagnostic> {
    diagnosis
        .outage
        .iter()
        .cloned()
        .chain(diagnosis.problems())
        .chain(diagnosis.warnings_without_login())
        .collect()
}

/// An answer without any outage must not seem to promise more than the input shows.
fn add_checked(whole: Option<&Diagnosis>, present: &mut Vec<Diagnostic>, found: &mut Found) {
    let mut all = present.iter().chain(&found.diagnostics);
    if all.all(|diagnostic| diagnostic.severity > Severity::Outage)
        && let Some(Diagnosis { checked, .. }) = whole
    {
        found.basis.extend(checked.sentence.clone());
        found.basis.extend(
            checked
                .gap
                .iter()
                .map(|gap| format!("{}.", gap.title.in_drill())),
        );
        present.extend(checked.gap.clone());
    }
}

fn add_headline(cluster: &RealCluster, is_whole: bool, present: &[Diagnostic], found: &mut Found) {
    found.is_unknown = !is_whole;
    found.otherwise = match cluster.asked() {
        _ if !is_whole => "The input is too little to tell whether the cluster is up",
        Some(_) => "Each slot has a master now",
        None => "In this list, each slot has a master",
    };
    if !present
        .iter()
        .any(|diagnostic| diagnostic.severity.is_problem())
    {
        let ask = "Give it HOST:PORT, all that CLUSTER NODES prints, or logs.";
        found
            .basis
            .push(if is_whole { FOR_THE_PAST } else { ask }.to_owned());
    }
}

/// Whether the nodes show a later moment than the logs. If all is well by then, the result says so.
fn is_after_logs(cluster: &RealCluster, present: &[Diagnostic], found: &mut Found) -> bool {
    if present
        .iter()
        .all(|diagnostic| diagnostic.severity != Severity::Down)
    {
        // A healthy list may be from before the outage.
        if cluster.asked().is_none() {
            return false;
        }
        found.is_unknown = false;
        found.basis.extend(
            found
                .incident
                .is_some()
                .then(|| "Each slot has a master now.".to_owned()),
        );
    }
    true
}

/// Logs end in the past. The nodes say whether their outage goes on, and have the repair.
fn relate(present: &mut [Diagnostic], of_logs: &mut [Diagnostic]) {
    let mut outage = present
        .iter_mut()
        .find(|diagnostic| diagnostic.severity == Severity::Down);
    for past in of_logs {
        past.next_steps
            .retain(|step| ![ask_the_cluster(), check_the_cluster()].contains(step));
        match (past.severity, &mut outage) {
            (Severity::Down, Some(outage)) => {
                outage
                    .evidence
                    .insert(0, sentence!("From the logs: {}.", past.title));
                // They guess which copy is the best. With the table, the repair has its own cautions.
                if outage.copies.is_empty() {
                    outage.cautions.append(&mut past.cautions);
                } else {
                    outage.details.append(&mut past.cautions);
                }
                outage.next_steps.append(&mut past.next_steps);
                past.severity = Severity::Note;
            }
            (Severity::Down, None) => past.severity = Severity::Outage,
            (Severity::Question, Some(_)) => {
                past.title = sentence!("The logs do not show {}", past.title);
                past.severity = Severity::Note;
            }
            _ => {}
        }
    }
}

fn add_used(arguments: &IncidentArguments, state: &Sorted, found: &mut Found) {
    if let Some(address) = state.cluster.asked() {
        let source = if arguments.hide_addresses {
            hidden::ADDRESS
        } else {
            address
        };
        let [answered, all] = [state.cluster.answering(), state.cluster.nodes().len()];
        found.basis.push(if state.cluster.has_only_lone_nodes() {
            "Asked the nodes at the given addresses.".to_owned()
        } else {
            format!("Asked the cluster of {source}: {answered} of {all} nodes answered.")
        });
        found.used.push(Used {
            kind: "cluster",
            source: source.to_owned(),
            lines: None,
        });
    }
    let mut parts = Vec::new();
    for (file, kinds) in &state.used {
        let words: Vec<_> = kinds.iter().map(|kind| kind.words()).collect();
        parts.push(format!("{} in {file}", list(&words)));
        found.used.extend(kinds.iter().map(|kind| Used {
            kind: kind.name(),
            source: file.clone(),
            lines: None,
        }));
    }
    let more = parts.len().saturating_sub(MOST_FILES);
    parts.truncate(MOST_FILES);
    parts.extend((more > 0).then(|| format!("and {more} more")));
    parts.extend(
        (!arguments.prediction.cluster.config.is_empty())
            .then(|| "the settings of --config".to_owned()),
    );
    found
        .basis
        .extend((!parts.is_empty()).then(|| format!("Read {}.", parts.join("; "))));
}

/// `None` without files.
pub(super) fn not_used(mut files: Vec<String>) -> Option<String> {
    let more = files.len().saturating_sub(MOST_FILES);
    files.truncate(MOST_FILES);
    files.extend((more > 0).then(|| format!("{more} more")));
    (!files.is_empty()).then(|| format!("Not used: {}.", list(&files)))
}
