//! Nodes that have all got new addresses look dead to each other. Their repair is `CLUSTER MEET`, and no choice of a copy.

use redrill_reports::diagnostics::{NextStep, sentence};

use super::as_it_is::{Remedy, meet_at_new_addresses};
use crate::import::facts::imported::{Imported, NamedNode};
use crate::import::read::node_line;
use redrill::drill::Condition;
use redrill::layout::Layout;

/// With the nodes that it looks for. `None` unless the evidence points to new addresses.
pub(super) fn meet_all<'a>(
    imported: &Imported<'_>,
    layout: &'a Layout,
) -> Option<(Remedy, Vec<&'a str>)> {
    let moved = isolated(imported, layout).or_else(|| silent(imported, layout))?;
    Some((meet_at_new_addresses(layout, &moved)?, layout.names(&moved)))
}

/// If each list shows all other nodes as failing, their addresses may be old. They are not if we have found the nodes there.
fn isolated(imported: &Imported<'_>, layout: &Layout) -> Option<Vec<usize>> {
    let found = &imported.disagreements;
    let isolated = found.iter().find(|found| {
        found.isolates_all() && (imported.known.asked.is_none() || !imported.known.given.is_empty())
    })?;
    let others = isolated.subjects.iter().skip(1);
    others
        .map(|other| layout.find(&imported.nodes[*other].name))
        .collect()
}

/// The nodes that do not answer have moved too if the only one that does has, or if they have the addresses of no pod.
fn silent(imported: &Imported<'_>, layout: &Layout) -> Option<Vec<usize>> {
    let has = |condition| layout.all(|node| layout.troubles[node].condition == Some(condition));
    let down = has(Condition::Down);
    let are_no_pods =
        layout.scenario.deployment.has_pods() && down.iter().all(|node| !layout.is_pod(*node));
    let is_likely = are_no_pods && imported.has_lost_master() || old_address(imported).is_some();
    (is_likely && has(Condition::Replaced).is_empty() && !down.is_empty()).then_some(down)
}

/// That of the only node that answers, if it has a new one.
fn old_address(imported: &Imported<'_>) -> Option<String> {
    let only = only_running(imported)?;
    imported.new_ip(only)?;
    Some(node_line::address(&only.node))
}

fn only_running<'a>(imported: &'a Imported<'_>) -> Option<&'a NamedNode> {
    let mut running = imported.nodes.iter().filter(|named| !named.is_lost);
    match (running.next(), running.next()) {
        (Some(only), None) => Some(only),
        _ => None,
    }
}

/// For a node that may only have a second address.
pub(super) fn if_not(imported: &Imported<'_>) -> Option<NextStep> {
    let old = old_address(imported)?;
    Some(NextStep {
        when: Some("the addresses are the same, and the other nodes are stopped".into()),
        ..NextStep::new(sentence!(
            "Start none yet, and give `redrill incident` the address {old}"
        ))
    })
}

/// We suspect new addresses if only one node answers.
pub(super) fn if_so(imported: &Imported<'_>) -> Option<NextStep> {
    only_running(imported)?;
    (imported.nodes.len() > 2).then(|| NextStep {
        when: Some("the other nodes run at new addresses".into()),
        ..NextStep::new("Give `redrill incident` the addresses of all nodes")
    })
}
