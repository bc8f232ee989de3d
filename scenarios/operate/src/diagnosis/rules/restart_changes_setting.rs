//! ## restart-changes-setting
//!
//! The nodes run with another value than their file or command line has, usually after a `CONFIG SET`. For `appendonly`,
//! `save` and passwords, the next restart can lose data. The plan keeps the value that runs.

use redrill_reports::diagnostics::{Diagnostic, Sentence, Severity, codes, sentence};
use redrill_sim::scenario::passwords;

use crate::diagnosis::cluster::Cluster;
use redrill::drill::Difference;

/// Of the nodes with a difference, more than these are only counted.
const MOST_NAMED: usize = 6;

/// If a restart changes one of these, data can be lost.
const DANGEROUS: [&str; 4] = ["appendonly", "save", "requirepass", "masterauth"];

pub(crate) const REMEDY: &str =
    "Before a node restarts, put the value that runs into its configuration";

/// The most dangerous comes first, and so gets the blame for lost data.
pub(crate) fn find(cluster: &Cluster<'_>) -> Vec<Diagnostic> {
    let mut changes: Vec<_> = cluster.changes.iter().collect();
    changes.sort_by_key(|change| DANGEROUS.map(|directive| directive != change.directive));
    changes
        .into_iter()
        .map(|change| of_restart(cluster, change))
        .collect()
}

fn of_restart(cluster: &Cluster<'_>, difference: &Difference) -> Diagnostic {
    let Difference {
        directive,
        running,
        next,
        nodes,
    } = difference;
    let names = cluster.names_of(nodes);
    let nodes = match nodes.len() {
        count if count == cluster.names.len() => "all nodes".into(),
        count if count > MOST_NAMED => sentence!("{count} nodes"),
        _ => Sentence::nodes(&names),
    };
    let source = cluster
        .source_of_changes
        .as_deref()
        .unwrap_or("[next-start]");
    let change = match passwords::is_directive(directive) {
        true if next.is_empty() => {
            sentence!(
                "A restart leaves {} without {directive}: it is not in {source}",
                nodes
            )
        }
        true if *directive == "masterauth" => sentence!(
            "After a restart, {} cannot log in to a master: {source} has another masterauth or masteruser than the one that works",
            nodes
        ),
        true => sentence!(
            "A restart changes {directive} on {}: {source} has another password than the running one",
            nodes
        ),
        false => sentence!(
            "A restart changes {directive} on {}: it is \"{running}\" now, but \"{next}\" in {source}",
            nodes
        ),
    };
    let severity = if DANGEROUS.contains(directive) {
        Severity::Problem
    } else {
        Severity::Warning
    };
    let for_clients = (*directive == "requirepass")
        .then_some("The table does not show that your clients then fail to log in.");
    Diagnostic::new(severity, codes::RESTART_CHANGES_SETTING, change)
        .nodes(names)
        .cautions(for_clients)
}
