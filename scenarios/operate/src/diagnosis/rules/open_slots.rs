//! ## open-slots
//!
//! A slot is marked as migrating or importing, so its keys are on two masters. That is normal during a resharding.
//! Otherwise finish it, because a failover in this state can hide the keys that have moved. `redrill incident` writes a
//! [script](remedies.md#close-an-open-slot) for that.
//!
//! It is an outage if only one of the two masters still knows of the migration, or if the target is down or has become a
//! replica. Clients then cannot reach the keys that have moved.

use redrill_node::{NodeId, Slot, SlotSet};
use redrill_reports::diagnostics::{Diagnostic, NextStep, Sentence, codes, sentence};
use redrill_sim::checkers::describe_slots;
use redrill_sim::words::list;

use crate::diagnosis::cluster::Cluster;
use crate::diagnosis::damaged_nodes::{Damage, DamageRule};
use crate::diagnosis::outage::{Reason, Unless};
use crate::diagnosis::phrases::{some_of, warning};
use crate::import::facts::imported::{Imported, NamedNode};
use crate::import::read::cluster_check_warnings::Mark;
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

/// The slots whose owner sends clients to a node that does not take them.
fn misdirected(imported: &Imported<'_>) -> SlotSet {
    let owners = imported
        .nodes
        .iter()
        .filter(|named| named.owns_slots() && !named.is_lost);
    let moving = owners.flat_map(|owner| {
        owner
            .node
            .migrating
            .iter()
            .filter(|(slot, _)| owner.node.slots.contains(*slot))
    });
    let is_broken = |(slot, target): &&(Slot, NodeId)| {
        imported.find(*target).is_some_and(|target| {
            let imports = target.node.importing.iter().any(|(own, _)| own == slot);
            let has_told = imported.known.has_view_of(target.node.id);
            target.is_lost || target.master.is_some() || has_told && !imports
        })
    };
    let mut slots = imported.known.check.only(Mark::Migrating);
    slots.insert_all(&moving.filter(is_broken).map(|(slot, _)| *slot).collect());
    slots
}

/// The nodes are not asked at the same moment, so a resharding can look like this for an instant.
pub(crate) fn reasons(imported: &Imported<'_>) -> Vec<Reason> {
    let stranded: SlotSet = imported
        .known
        .stranded
        .iter()
        .map(|(slot, _)| *slot)
        .collect();
    let cases = [
        (
            misdirected(imported),
            "the owner sends clients to a node that does not take them",
        ),
        (
            stranded,
            "keys have moved to a node to which the owner sends no client",
        ),
    ];
    let each = cases
        .into_iter()
        .filter(|(slots, _)| !slots.is_empty())
        .map(|(slots, what)| {
            let sentence = sentence!(
                "The migration of {} is broken: {what}",
                describe_slots(&slots.ranges())
            );
            Reason::new(codes::OPEN_SLOTS, sentence, [Unless::ItPasses])
        });
    each.collect()
}

pub(crate) fn way_out(imported: &Imported<'_>) -> Option<NextStep> {
    obstacle(imported).filter(|_| !reasons(imported).is_empty())
}

/// Why there is no script yet.
fn obstacle(imported: &Imported<'_>) -> Option<NextStep> {
    let mut targets = targets(imported).flatten();
    let when = match targets.find(|target| target.is_lost && target.master.is_none()) {
        Some(target) => sentence!(
            "{} runs, or a replica has replaced it",
            Sentence::node(&target.name)
        ),
        None if imported.has_lost_master() => "each shard has a master".into(),
        None => return None,
    };
    Some(NextStep::new(sentence!(
        "Ask redrill again when {}. It then writes a script that closes the slot",
        when
    )))
}

fn finish(imported: &Imported<'_>) -> NextStep {
    let action = "When all slots are served and no resharding runs, get a script for each slot that is still open";
    obstacle(imported).unwrap_or_else(|| imported.known.ask_all(action))
}

/// One for each migrating slot; `None` if no list has it.
fn targets<'a>(imported: &'a Imported<'_>) -> impl Iterator<Item = Option<&'a NamedNode>> {
    let moving = imported
        .nodes
        .iter()
        .flat_map(|named| &named.node.migrating);
    moving.map(|(_, target)| imported.find(*target))
}

fn has_import_that_the_owner_lacks(imported: &Imported<'_>) -> bool {
    let known = imported.known;
    let mut imports = imported
        .nodes
        .iter()
        .flat_map(|named| &named.node.importing);
    let is_in_lists = imports.any(|(slot, source)| {
        let own = known.view_of(*source).and_then(|view| view.line(*source));
        own.is_some_and(|own| {
            own.slots.contains(*slot) && own.migrating.iter().all(|(marked, _)| marked != slot)
        })
    });
    is_in_lists || !known.check.only(Mark::Importing).is_empty()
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
    let lacks_target = targets(imported).any(|target| target.is_none_or(|target| target.is_lost));
    let title = sentence!(
        "A migration is not finished: {} open on {}",
        describe_slots(&slots.ranges()) + if slots.len() == 1 { " is" } else { " are" },
        some_of(&names)
    );
    let mut open = warning(codes::OPEN_SLOTS, title)
        .nodes(names)
        .next(finish(imported));
    if lacks_target {
        open = open.consequence(
            "Its target is down, so clients fail for the keys that have moved, and for new ones.",
        );
    }
    if imported.known.asked.is_none() && has_import_that_the_owner_lacks(imported) {
        open = open.consequence(
            "The owner sends no client to the importer. If keys have moved already, clients cannot read them.",
        );
    }
    (!open.nodes.is_empty()).then_some(open)
}
