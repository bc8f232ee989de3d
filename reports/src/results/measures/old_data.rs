//! Shards that have lost the data from before the run. `[data]` and a `preload` step give them such data. A shard
//! whose nodes never return has lost whatever it had.

use std::collections::BTreeSet;

use redrill_node::SlotRange;
use redrill_sim::scenario::old_keys::{OldKey, old_keys};
use redrill_sim::state::NodeState;
use redrill_sim::trace::{Event, NodeNumber, Phase, Trace};

use super::Extent;
use crate::diagnostics::{Sentence, sentence};
use crate::history::History;

impl super::Measures {
    /// About the shards that had data from before the run, and have lost it.
    #[must_use]
    pub fn lost_shards_text(&self) -> Option<Sentence> {
        let old = self
            .shard_losses
            .iter()
            .filter(|loss| loss.extent == Extent::OldData);
        let mut shards: Vec<String> = old.map(|loss| loss.shard.clone()).collect();
        shards.sort();
        let noun = if shards.len() == 1 { "shard" } else { "shards" };
        (!shards.is_empty()).then(|| {
            sentence!(
                "All keys of {noun} {} were lost, also those from before the drill.",
                Sentence::nodes(&shards)
            )
        })
    }
}

/// The names of their masters at the start.
pub(super) fn lost_shards(history: &History<'_>) -> Vec<String> {
    let trace = history.trace;
    let preloaded = masters_without(trace, OldKey::digest).into_iter();
    let mut shards: BTreeSet<usize> = preloaded.collect();
    let masters = empty_or_gone(history).into_iter();
    shards.extend(masters.map(|master| usize::from(history.slots.shard(master))));
    let nodes = shards.into_iter().map(|shard| &trace.header.nodes[shard]);
    let first_masters = nodes.filter(|node| !node.slots.is_empty());
    first_masters.map(|node| node.name.clone()).collect()
}

/// The last masters of the shards that lack their `[data]` at the end, or of which no node ever returns.
fn empty_or_gone(history: &History<'_>) -> Vec<NodeNumber> {
    let trace = history.trace;
    let events = trace.records.iter().rev().map(|record| &record.event);
    let (mut masters, mut gone) = (Vec::new(), Vec::new());
    for event in events.take_while(|event| !matches!(event, Event::State(_))) {
        if let Event::LacksColdData { node } = *event {
            masters.push(node);
        } else if let Event::Gone { node } = *event {
            gone.push(node);
        }
    }
    // A reshard moves slots without `[data]`, so only a master with slots of its own shard must have some.
    masters.retain(|&master| {
        let shard = history.slots.shard(master);
        let ranges = trace.header.nodes[usize::from(shard)].slots.iter();
        let mut own = ranges.flat_map(|range| range.first..=range.last);
        own.any(|slot| history.slots.shard_of_slot(slot, history.times.ended_us) == Some(shard))
    });
    masters.extend(gone.iter().filter(|node| {
        history
            .nodes
            .absences(**node)
            .last()
            .is_some_and(|absence| {
                !absence.slots.is_empty()
                    && !history.was_replaced(absence, u64::MAX)
                    && absence
                        .replicas
                        .iter()
                        .all(|replica| gone.contains(replica))
            })
    }));
    masters
}

/// The masters at the start of the shards that have lost what they had not saved before the run.
#[must_use]
pub fn lost_unsaved(trace: &Trace) -> Vec<usize> {
    masters_without(trace, |it| it.unsaved().digest())
}

fn masters_without(trace: &Trace, digest: fn(&OldKey) -> u64) -> Vec<usize> {
    let audit = trace.records.iter().rev().map(|it| &it.event);
    let (mut missing, mut unread) = (BTreeSet::new(), BTreeSet::new());
    for event in audit.take_while(|it| !it.begins(Phase::Audit)) {
        if let Event::Audited {
            key,
            found: None,
            node,
        } = event
        {
            if node.is_some() {
                &mut missing
            } else {
                &mut unread
            }
            .insert(*key);
        }
    }
    if missing.is_empty() && unread.is_empty() {
        return Vec::new();
    }
    let keys = old_keys(trace.header.nodes.iter().map(|it| &it.slots[..])).into_iter();
    let lost = keys.filter(|it| {
        missing.contains(&digest(it))
            || unread.contains(&digest(it)) && has_no_copy(trace, it.master)
    });
    lost.map(|it| it.master.into()).collect()
}

/// The audit cannot read keys of slots without an owner. They are still lost for certain if every node of the shard has lost
/// its files. A node that is down, or a replica whose master is down, could have a copy, so neither may exist.
fn has_no_copy(trace: &Trace, master: NodeNumber) -> bool {
    let (nodes, events) = (&trace.header.nodes, || {
        trace.records.iter().rev().map(|it| &it.event)
    });
    let Some(Event::State(state)) = events().find(|it| matches!(it, Event::State(_))) else {
        return false;
    };
    let slots = &nodes[usize::from(master)].slots;
    let is_of_shard = |range: &SlotRange| {
        slots
            .iter()
            .any(|it| it.first <= range.last && range.first <= it.last)
    };
    let may_have_keys = |node: &Option<NodeState>| {
        node.as_ref().is_none_or(|it| {
            it.slots.iter().any(is_of_shard)
                || it.replica_of.is_some_and(|id| state.find(id).is_none())
        })
    };
    let mut members = (0..)
        .zip(nodes)
        .filter(|it| it.0 == master || it.1.replica_of == Some(master));
    !state.nodes.iter().any(may_have_keys)
        && members.all(|(node, _)| events().any(|it| *it == Event::DiskErased { node }))
}
