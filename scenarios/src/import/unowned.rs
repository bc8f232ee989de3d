//! The slots that have no owner, and where their keys are.
//!
//! They can be on any node: on a master after `CLUSTER DELSLOTS`, or on the replica of a master that the others have
//! forgotten. A new owner without them hides them, and makes such a replica delete them.

use std::collections::BTreeMap;

use redrill_node::{NodeId, SLOT_COUNT, SavedNode, Slot, SlotRange, SlotSet};

/// By node, its numbers of keys in the slots without an owner. Slots without a key are left out.
pub(super) type KeyCounts = BTreeMap<NodeId, BTreeMap<Slot, u64>>;

/// The slots that no master has.
pub(super) fn slots<'a>(nodes: impl IntoIterator<Item = &'a SavedNode>) -> SlotSet {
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
/// An empty slot goes with its neighbours, unless its whole range is empty.
pub(super) fn by_keys(
    unowned: &SlotSet,
    counts: &KeyCounts,
    master_of: impl Fn(NodeId) -> Option<NodeId>,
) -> BTreeMap<NodeId, SlotSet> {
    let holder = |slot: Slot| {
        let holders = counts
            .iter()
            .filter_map(|(node, keys)| Some((keys.get(&slot)?, master_of(*node)?)));
        holders.max().map(|(_, master)| master)
    };
    let mut shares: BTreeMap<NodeId, SlotSet> = BTreeMap::new();
    for range in unowned.ranges() {
        let Some(mut master) = (range.first..=range.last).find_map(holder) else {
            continue;
        };
        for slot in range.first..=range.last {
            master = holder(slot).unwrap_or(master);
            shares.entry(master).or_default().insert(slot);
        }
    }
    shares
}
