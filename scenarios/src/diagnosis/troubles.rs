//! What is wrong with the nodes of a cluster before any failure. It needs no run.

use std::collections::BTreeMap;

use redrill_reports::diagnostics::{Diagnostic, NextStep, Severity, codes};
use redrill_sim::words::list;

use crate::advice::rules::settings::masters_without_password;
use crate::drill::Condition;
use crate::layout::Layout;

/// Of more nodes, the rest is counted.
const MOST_NAMED: usize = 8;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Kind {
    Down,
    NoLogin,
    NotInSync,
    OpenSlots,
}

struct Trouble<'a> {
    kind: Kind,
    nodes: Vec<&'a str>,
    /// Without a full stop.
    sentence: String,
}

pub(crate) fn some_of(names: &[&str]) -> String {
    match names.len().saturating_sub(MOST_NAMED) {
        more @ 2.. => format!("{} and {more} more", names[..MOST_NAMED].join(", ")),
        _ => list(names),
    }
}

/// One for each node. Masters come first.
pub(crate) fn sentences(layout: &Layout) -> Vec<String> {
    let all = find(layout).into_iter();
    all.map(|trouble| trouble.sentence + ".").collect()
}

/// For a command that makes no plan.
pub(crate) fn without_plan(layout: &Layout) -> Vec<Diagnostic> {
    let all = diagnostics(layout).into_iter();
    all.map(|(kind, found)| found.next(ask_for_plan(kind.remedy())))
        .collect()
}

pub(crate) fn ask_for_plan(remedy: &str) -> NextStep {
    NextStep::new(format!("{remedy}. `redrill rehearse` looks for a safe way"))
}

/// One for each kind, without a next step.
pub(crate) fn diagnostics(layout: &Layout) -> Vec<(Kind, Diagnostic)> {
    let mut by_kind: BTreeMap<Kind, Vec<Trouble<'_>>> = BTreeMap::new();
    for trouble in find(layout) {
        by_kind.entry(trouble.kind).or_default().push(trouble);
    }
    let kinds = by_kind.into_iter();
    kinds
        .map(|(kind, troubles)| (kind, joined(kind, &troubles)))
        .collect()
}

fn joined(kind: Kind, troubles: &[Trouble<'_>]) -> Diagnostic {
    let nodes: Vec<_> = troubles
        .iter()
        .flat_map(|trouble| trouble.nodes.clone())
        .collect();
    let (code, fact) = match kind {
        Kind::Down => (codes::NODE_DOWN, "are down"),
        Kind::NoLogin => (
            codes::MISSING_MASTERAUTH,
            "cannot sync, because they lack masterauth",
        ),
        Kind::NotInSync => (
            codes::REPLICA_NOT_IN_SYNC,
            "are not in sync with their masters",
        ),
        Kind::OpenSlots => (codes::OPEN_SLOTS, "have not finished an import of slots"),
    };
    let diagnostic = match troubles {
        [only] => Diagnostic::new(Severity::Problem, code, &only.sentence),
        several => {
            let mut sentences = several
                .iter()
                .map(|trouble| format!("{}.", trouble.sentence));
            Diagnostic::new(
                Severity::Problem,
                code,
                format!("{} {fact}", some_of(&nodes)),
            )
            // Each node that is down can leave another shard without a failover.
            .evidence(
                sentences
                    .by_ref()
                    .take(if kind == Kind::Down { several.len() } else { 1 }),
            )
            .details(sentences)
        }
    };
    diagnostic.nodes(nodes)
}

impl Kind {
    pub(crate) const fn of(condition: Condition) -> Option<Self> {
        match condition {
            Condition::Down | Condition::Gone | Condition::Replaced => Some(Self::Down),
            Condition::OutOfSync | Condition::Empty => Some(Self::NotInSync),
            Condition::NoMasterauth => Some(Self::NoLogin),
            Condition::Stuck => None,
        }
    }

    pub(crate) const fn remedy(self) -> &'static str {
        match self {
            Self::Down => "Bring back what is down",
            Self::NoLogin => "Set masterauth on all nodes",
            Self::NotInSync => "Find in the log of the replica why it does not sync",
            Self::OpenSlots => "If no resharding runs, finish the migration",
        }
    }
}

fn find(layout: &Layout) -> Vec<Trouble<'_>> {
    let nodes = 0..layout.nodes().len();
    let mut found: Vec<_> = nodes.filter_map(|node| of_node(layout, node)).collect();
    let locked_out = masters_without_password(layout);
    found.extend((!locked_out.is_empty()).then(|| Trouble {
        kind: Kind::NoLogin,
        sentence: format!(
            "After a failover, {} cannot sync again: masterauth is missing or wrong there",
            list(&locked_out)
        ),
        nodes: locked_out,
    }));
    for (node, trouble) in layout.troubles.iter().enumerate() {
        let slots: Vec<_> = trouble.importing.iter().map(ToString::to_string).collect();
        let name = layout.name(node);
        found.extend((!slots.is_empty()).then(|| Trouble {
            kind: Kind::OpenSlots,
            nodes: vec![name],
            sentence: format!(
                "The migration of slot {} to {name} is not finished",
                list(&slots)
            ),
        }));
    }
    found
}

fn of_node(layout: &Layout, node: usize) -> Option<Trouble<'_>> {
    let (spec, name) = (&layout.nodes()[node], layout.name(node));
    let condition = layout.troubles[node].condition?;
    let fact = match condition {
        Condition::Down | Condition::Gone => "is down",
        Condition::Replaced => "does not answer at its old address",
        Condition::OutOfSync => "is not in sync with its master",
        Condition::Empty => "has never synced, so it has no data",
        Condition::NoMasterauth => "has no data, because requirepass is set without masterauth",
        Condition::Stuck => return None,
    };
    let has_successor = |master| {
        layout
            .replicas_of(master)
            .into_iter()
            .any(|other| layout.may_stand(other))
    };
    let sentence = match spec.replica_of {
        Some(master) if layout.troubles[node].lacks_shard => former_master(layout, node, master),
        Some(master) if layout.runs(master) && !has_successor(master) => format!(
            "Replica {name} {fact}, and no other replica can take over for {}",
            layout.name(master)
        ),
        Some(_) => format!("Replica {name} {fact}"),
        None if spec.slots.is_empty() => format!("{name}, which has no slots, {fact}"),
        None => format!("Master {name} {fact}"),
    };
    Some(Trouble {
        kind: Kind::of(condition)?,
        nodes: vec![name],
        sentence,
    })
}

/// That the assumed master lacks a replica is true whichever shard the node had.
fn former_master(layout: &Layout, node: usize, master: usize) -> String {
    let down = format!(
        "{}, probably a former master, is down; its shard is unknown",
        layout.name(node)
    );
    if layout.replicas_of(master).is_empty() {
        format!("{} has no replica. {down}", layout.name(master))
    } else {
        down
    }
}
