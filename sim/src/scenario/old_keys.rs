//! The keys that stand for the data from before a run, one for each shard.
//!
//! Their names follow from the slots of the masters. So a reader of the event log finds them in the audit, and the log
//! needs no record for them.

use redrill_node::{SLOT_COUNT, Slot, SlotRange, key_digest, key_slot};

use super::hosts::NodeNumber;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OldKey {
    /// The node that owns its slot at the start.
    pub master: NodeNumber,
    pub name: String,
    pub slot: Slot,
}

impl OldKey {
    #[must_use]
    pub fn digest(&self) -> u64 {
        key_digest(self.name.as_bytes())
    }

    /// The second key of the slot, which `preload` writes after the snapshot.
    #[must_use]
    pub fn unsaved(&self) -> Self {
        Self {
            name: format!("{{{}}}new", self.name),
            ..*self
        }
    }
}

/// `slots` are those of each node. The keys are in the order of their masters.
pub fn old_keys<'a>(slots: impl Iterator<Item = &'a [SlotRange]>) -> Vec<OldKey> {
    let mut owners: Vec<Option<NodeNumber>> = vec![None; SLOT_COUNT];
    for (node, ranges) in (0..).zip(slots) {
        let slots = ranges.iter().flat_map(|it| it.first..=it.last);
        slots.for_each(|slot| {
            owners
                .get_mut(usize::from(slot))
                .into_iter()
                .for_each(|it| *it = Some(node))
        });
    }
    let mut left: std::collections::BTreeSet<NodeNumber> =
        owners.iter().flatten().copied().collect();
    let mut keys = Vec::new();
    for name in (0_u32..).map(|number| format!("old:{number}")) {
        if left.is_empty() {
            break;
        }
        let slot = key_slot(name.as_bytes());
        let master = owners[usize::from(slot)].filter(|it| left.remove(it));
        keys.extend(master.map(|master| OldKey { master, name, slot }));
    }
    keys.sort_by_key(|it| it.master);
    keys
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_master_gets_a_key_in_its_slots_even_if_it_has_only_one() {
        let range = |first, last| vec![SlotRange { first, last }];
        let slots = [range(0, 16_382), Vec::new(), range(16_383, 16_383)];
        let keys = old_keys(slots.iter().map(Vec::as_slice));
        assert_eq!(Vec::from_iter(keys.iter().map(|it| it.master)), [0, 2]);
        assert_eq!(key_slot(keys[1].name.as_bytes()), 16_383);
    }
}
