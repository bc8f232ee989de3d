//! The slots that have no owner, and where their keys are.
//!
//! They can be on any node: on a master after `CLUSTER DELSLOTS`, or on the replica of a master that the others have
//! forgotten. A new owner without them hides them, and makes such a replica delete them.

use std::collections::{BTreeMap, BTreeSet};

use redrill_node::{NodeId, SLOT_COUNT, SavedNode, Slot, SlotRange, SlotSet};

/// The keys that the running nodes have in slots without an owner.
#[derive(Clone, Default, Debug)]
pub(crate) struct KeyCounts {
    /// Slots without a key are left out.
    pub(crate) by_node: BTreeMap<NodeId, BTreeMap<Slot, u64>>,
    /// The nodes with more keys than their slots show. Redis 8.8 counts none in a slot that the node does not own.
    pub(crate) hiding: BTreeSet<NodeId>,
}

impl KeyCounts {
    pub(crate) fn is_empty(&self) -> bool {
        self.hiding.is_empty() && self.by_node.values().all(BTreeMap::is_empty)
    }

    /// The masters of the nodes that hide keys. `master_of` is `None` for a node whose keys do not count.
    pub(crate) fn hiding_shards(
        &self,
        master_of: impl Fn(NodeId) -> Option<NodeId>,
    ) -> BTreeSet<NodeId> {
        self.hiding.iter().copied().filter_map(master_of).collect()
    }
}

/// The slots that no master has.
pub(crate) fn slots<'a>(nodes: impl IntoIterator<Item = &'a SavedNode>) -> SlotSet {
    let mut missing = SlotSet::from(SlotRange {
        first: 0,
        last: SLOT_COUNT as u16 - 1,
    });
    for node in nodes {
        if node.replica_of.is_none() {
            missing.remove_all(&node.slots);
        }
    }
    missing
}

/// By master, the slots in which its shard has the most keys. `master_of` is `None` for a node whose keys do not count.
/// An empty slot goes with its neighbours. A range that seems empty goes to the only shard that hides keys, if any.
pub(crate) fn by_keys(
    unowned: &SlotSet,
    counts: &KeyCounts,
    master_of: impl Fn(NodeId) -> Option<NodeId>,
) -> BTreeMap<NodeId, SlotSet> {
    let holder = |slot: Slot| {
        let holders = counts
            .by_node
            .iter()
            .filter_map(|(node, keys)| Some((keys.get(&slot)?, master_of(*node)?)));
        holders.max().map(|(_, master)| master)
    };
    let hiding = counts.hiding_shards(&master_of);
    let only_hiding = hiding.first().copied().filter(|_| hiding.len() == 1);
    let mut shares: BTreeMap<NodeId, SlotSet> = BTreeMap::new();
    for range in unowned.ranges() {
        let Some(mut master) = (range.first..=range.last).find_map(holder).or(only_hiding) else {
            continue;
        };
        for slot in range.first..=range.last {
            master = holder(slot).unwrap_or(master);
            shares.entry(master).or_default().insert(slot);
        }
    }
    shares
}
