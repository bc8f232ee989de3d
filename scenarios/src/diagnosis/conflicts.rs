//! Where the sources of a cluster disagree.

use redrill_reports::diagnostics::{Diagnostic, Severity, codes};
use redrill_sim::scenario::passwords;
use redrill_sim::words::list;

use crate::drill::Difference;
use crate::drill::unknown::Unknown;
use crate::layout::Layout;

/// Of the nodes with a difference, more than these are only counted.
const MOST_NAMED: usize = 6;

/// If a restart changes one of these, data can be lost.
const DANGEROUS: [&str; 4] = ["appendonly", "save", "requirepass", "masterauth"];

pub(crate) fn conflicts(layout: &Layout) -> Vec<Diagnostic> {
    let mut differences = layout.next_start.differences.clone();
    differences.retain_mut(|difference| {
        let directive = difference.directive;
        difference
            .nodes
            .retain(|node| layout.is_certain(*node, directive));
        !difference.nodes.is_empty() && !layout.has_unknown(&format!("next-start.{directive}"))
    });
    differences.sort_by_key(|difference| !DANGEROUS.contains(&difference.directive));
    let disputed = layout.unknowns.iter().filter(|fact| fact.is_conflict);
    differences
        .iter()
        .map(|difference| of_restart(layout, difference))
        .chain(disputed.map(of_sources))
        .collect()
}

fn of_restart(layout: &Layout, difference: &Difference) -> Diagnostic {
    let Difference {
        directive,
        running,
        next,
        nodes,
    } = difference;
    let names = layout.names(nodes);
    let nodes = match nodes.len() {
        count if count == layout.nodes().len() => "all nodes".to_owned(),
        count if count > MOST_NAMED => format!("{count} nodes"),
        _ => list(&names),
    };
    let source = layout
        .next_start
        .source
        .as_deref()
        .unwrap_or("[next-start]");
    let change = match passwords::is_directive(directive) {
        true if next.is_empty() => {
            format!("A restart leaves {nodes} without {directive}: it is not in {source}")
        }
        true if *directive == "masterauth" => format!(
            "After a restart, {nodes} cannot log in to a master: {source} has another masterauth or masteruser than the one that works"
        ),
        true => format!(
            "A restart changes {directive} on {nodes}: {source} has another password than the running one"
        ),
        false => format!(
            "A restart changes {directive} on {nodes}: it is \"{running}\" now, but \"{next}\" in {source}"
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

fn of_sources(fact: &Unknown) -> Diagnostic {
    let title = format!(
        "Two sources disagree about {}: it is \"{}\"",
        fact.key(),
        fact.values.join("\" or \"")
    );
    Diagnostic::new(Severity::Warning, codes::SOURCES_DISAGREE, title)
}
