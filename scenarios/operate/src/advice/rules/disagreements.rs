//! Proposes repairs for running nodes whose lists disagree.

use indexmap::IndexSet;
use redrill_reports::diagnostics::{Sentence, sentence};

use crate::import::facts::disagreements::Mistake;
use crate::import::facts::imported::{Imported, NamedNode};
use redrill::advice::change::act::Act;
use redrill::advice::change::durations::gossip_s;
use redrill::advice::change::open_slots::{self, Import};
use redrill::advice::change::step::Fact;
use redrill::advice::change::{Change, meet};
use redrill::layout::Layout;

/// Masters, present or future, that others have forgotten. If two nodes claim a slot, one would lose its keys when they meet.
pub(crate) fn return_of_forgotten(imported: &Imported<'_>, layout: &Layout) -> Option<Change> {
    if imported.known.has_two_masters() {
        return None;
    }
    let mut change = Change::default();
    change.cautions.push("Nodes may refuse this for a minute after CLUSTER FORGET. If they do, ask redrill again after that time.".into());
    let spare = spare_replicas(imported);
    let mut names = IndexSet::new();
    let found = &imported.disagreements;
    for found in found
        .iter()
        .filter(|found| found.mistake == Mistake::Unknown)
    {
        let is_needed = |named: &&NamedNode| {
            let master = named.node.replica_of.and_then(|id| imported.find(id));
            named.owns_slots() || master.is_some_and(|master| master.is_lost)
        };
        let subjects = found
            .subjects
            .iter()
            .filter(|subject| !spare.contains(subject))
            .map(|subject| &imported.nodes[*subject])
            .filter(is_needed);
        // A node that was reset is a master without slots, and a later block may make it a replica.
        let observers = found
            .observers
            .iter()
            .map(|observer| &imported.nodes[*observer]);
        let observers: Vec<_> = observers
            .filter(|named| is_needed(named) || named.master.is_none())
            .collect();
        for forgotten in subjects {
            for observer in observers
                .iter()
                .filter(|observer| observer.name != forgotten.name)
            {
                // They are one step, so that a second start sends the command again.
                let meeting = meet(&forgotten.name).steps(&observer.name).into_iter();
                let knows = Fact::Knows(forgotten.name.clone());
                change.on(
                    &observer.name,
                    meeting.map(|step| Act::Repair(step.until([knows.clone()]))),
                );
                names.insert(&forgotten.name);
            }
        }
    }
    check_again(&mut change, layout);
    change.title = sentence!("Let the other nodes meet {} again", Sentence::nodes(names));
    (!change.tasks.is_empty()).then_some(change)
}

/// Since Redis 7.2, gossip carries `CLUSTER FORGET` for a minute, and removes a node that was just met.
fn check_again(change: &mut Change, layout: &Layout) {
    let steps = change.all_steps();
    let seconds = gossip_s(&layout.scenario);
    change.on_each(
        steps.last().map(|step| step.node.as_str()),
        [Act::Sleep { seconds }],
    );
    for check in steps.into_iter().flat_map(|step| step.after) {
        change.on(&check.node, [Act::Wait(check.fact)]);
    }
}

/// Their shards are repaired with another copy.
fn spare_replicas(imported: &Imported<'_>) -> Vec<usize> {
    let mut spare = Vec::new();
    for shard in imported.lost_shards() {
        if let Some(kept) = shard
            .kept()
            .and_then(|kept| kept.copy)
            .filter(|copy| copy.seen().is_some())
        {
            spare.extend(
                imported
                    .state
                    .replicas_of(shard.master)
                    .filter(|replica| *replica != kept.node),
            );
        }
    }
    spare
}

/// A master that imports a slot does not learn that the slot has a new owner.
pub(crate) fn end_of_imports(imported: &Imported<'_>) -> Option<Change> {
    let found = imported.disagreements.iter();
    let found = found.filter(|found| found.mistake == Mistake::Slots);
    let disputed = Vec::from_iter(found.map(|found| (found, found.slots.ranges())));
    let mut imports = Vec::new();
    for (found, slots) in &disputed {
        for observer in &found.observers {
            let target = &imported.nodes[*observer];
            let owners = found
                .subjects
                .iter()
                .map(|owner| (imported.nodes[*owner].name.as_str(), &slots[..]));
            imports.extend(Import::all(
                (&target.name, true),
                &target.importing.ranges(),
                owners,
            ));
        }
    }
    open_slots::finish(&imports)
}
