//! ## open-slots
//!
//! A slot is marked as migrating or importing, so its keys are on two masters. That is normal during a resharding.
//! Otherwise finish it, because a failover in this state can hide the keys that have moved. The plan uses
//! `redis-cli --cluster fix`, which may also move the keys back to their old master.

use redrill_node::SlotSet;
use redrill_reports::diagnostics::{Diagnostic, NextStep, Sentence, codes, sentence};
use redrill_sim::checkers::describe_slots;
use redrill_sim::words::list;

use crate::diagnosis::cluster::Cluster;
use crate::diagnosis::damaged_nodes::{Damage, DamageRule};
use crate::diagnosis::phrases::{some_of, warning};
use crate::import::facts::imported::Imported;
use crate::import::read::node_line;

pub(crate) const RULE: DamageRule = DamageRule {
    code: codes::OPEN_SLOTS,
    find: damage,
    of_several: "have not finished an import of slots",
    remedy: "If no resharding runs, finish the migration",
};

fn damage<'a>(cluster: &Cluster<'a>) -> Vec<Damage<'a>> {
    let each = cluster
        .names
        .iter()
        .zip(&cluster.troubles)
        .filter_map(|(name, trouble)| {
            let slots: Vec<_> = trouble.importing.iter().map(ToString::to_string).collect();
            let sentence = sentence!(
                "The migration of slot {} to {} is not finished",
                list(&slots),
                Sentence::node(name)
            );
            (!slots.is_empty()).then(|| Damage {
                nodes: vec![name],
                sentence,
            })
        });
    each.collect()
}

/// Also those that no drill can have, such as an import of a slot without an owner.
pub(crate) fn find(imported: &Imported<'_>) -> Option<Diagnostic> {
    let mut slots = SlotSet::new();
    let mut names = Vec::new();
    for named in &imported.nodes {
        let open = named.node.migrating.iter().chain(&named.node.importing);
        let open: SlotSet = open.map(|(slot, _)| *slot).collect();
        names.extend((!open.is_empty()).then_some(named.name.as_str()));
        slots.insert_all(&open);
    }
    for open in &imported.known.check.open {
        let named = imported
            .nodes
            .iter()
            .find(|named| node_line::shown(&named.node) == open.address);
        let name = named.map_or(&open.address, |named| &named.name).as_str();
        names.extend((!names.contains(&name)).then_some(name));
        slots.insert_all(&open.slots);
    }
    let targets = imported
        .nodes
        .iter()
        .flat_map(|named| &named.node.migrating);
    let mut targets = targets.map(|(_, target)| imported.find(*target));
    let lacks_target = targets.any(|target| target.is_none_or(|target| target.is_lost));
    let title = sentence!(
        "A migration is not finished: {} open on {}",
        describe_slots(&slots.ranges()) + if slots.len() == 1 { " is" } else { " are" },
        some_of(&names)
    );
    let step =
        "If no resharding runs, finish it with redis-cli --cluster fix, once the cluster is up";
    let mut open = warning(codes::OPEN_SLOTS, title)
        .nodes(names)
        .next(NextStep::new(step));
    if lacks_target {
        open = open.consequence(
            "Its target is down, so clients fail for the keys that have moved, and for new ones.",
        );
    }
    (!open.nodes.is_empty()).then_some(open)
}
