//! Shards that have lost the data from before the run. Only drills with a `preload` step have such data.

use std::collections::BTreeSet;

use redrill_node::SlotRange;
use redrill_sim::scenario::old_keys::{OldKey, old_keys};
use redrill_sim::state::NodeState;
use redrill_sim::trace::{Event, NodeNumber, Phase, Trace};

use crate::diagnostics::{Sentence, sentence};

impl super::Measures {
    /// [`Self::lost_shards`] as a sentence.
    #[must_use]
    pub fn lost_shards_text(&self) -> Option<Sentence> {
        let shards = &self.lost_shards;
        let noun = if shards.len() == 1 { "shard" } else { "shards" };
        (!shards.is_empty()).then(|| {
            sentence!(
                "All keys of {noun} {} were deleted, also those from before the drill.",
                Sentence::nodes(shards)
            )
        })
    }
}

/// The names of their masters at the start.
pub(super) fn lost_shards(trace: &Trace) -> Vec<String> {
    let masters = masters_without(trace, OldKey::digest).into_iter();
    masters
        .map(|it| trace.header.nodes[it].name.clone())
        .collect()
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
