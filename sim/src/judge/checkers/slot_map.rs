//! Maps slots to owners, as ranges.
//!
//! An array of 16384 owners would be simpler. But each node has its own view of the slots, and in a
//! cluster of 1000 nodes these arrays would take 32 MB and be slow to compare. A cluster has few
//! ranges.

use redrill_node::{SLOT_COUNT, SlotRange};

use crate::log::trace::NodeNumber;

/// The slot owners in the view of one node.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct SlotMap {
    /// Ascending and disjoint. Adjacent ranges with the same owner are merged. Slots in no range
    /// have no owner.
    ranges: Vec<OwnedRange>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OwnedRange {
    pub slots: SlotRange,
    pub owner: NodeNumber,
}

impl SlotMap {
    #[must_use]
    pub fn owner(&self, slot: u16) -> Option<NodeNumber> {
        let index = self.ranges.partition_point(|range| range.slots.last < slot);
        let range = self.ranges.get(index)?;
        (range.slots.first <= slot).then_some(range.owner)
    }

    /// All ranges that have an owner, ascending.
    #[must_use]
    pub fn ranges(&self) -> &[OwnedRange] {
        &self.ranges
    }

    /// The ranges of one owner, ascending.
    pub fn ranges_of(&self, owner: NodeNumber) -> impl Iterator<Item = SlotRange> {
        self.ranges
            .iter()
            .filter(move |range| range.owner == owner)
            .map(|range| range.slots)
    }

    #[must_use]
    pub fn owns_any(&self, owner: NodeNumber) -> bool {
        self.ranges.iter().any(|range| range.owner == owner)
    }

    /// Number of slots of one owner.
    #[must_use]
    pub fn count_of(&self, owner: NodeNumber) -> usize {
        self.ranges_of(owner).map(slot_count).sum()
    }

    /// Sets the owner of `slots`; `None` removes it.
    pub fn assign(&mut self, slots: SlotRange, owner: Option<NodeNumber>) {
        let from = self
            .ranges
            .partition_point(|range| range.slots.last < slots.first);
        let to = self
            .ranges
            .partition_point(|range| range.slots.first <= slots.last);
        let mut new: Vec<OwnedRange> = Vec::with_capacity(3);
        let mut push = |slots: SlotRange, owner: NodeNumber| match new.last_mut() {
            Some(last) if last.owner == owner && last.slots.last + 1 == slots.first => {
                last.slots.last = slots.last;
            }
            Some(_) | None => new.push(OwnedRange { slots, owner }),
        };
        // Include one range before and after, so that neighbours with the same owner are merged.
        let before = from.saturating_sub(1);
        let after = (to + 1).min(self.ranges.len());
        for range in &self.ranges[before..to] {
            let last = range.slots.last.min(slots.first.saturating_sub(1));
            if range.slots.first < slots.first {
                push(
                    SlotRange {
                        last,
                        ..range.slots
                    },
                    range.owner,
                );
            }
        }
        if let Some(owner) = owner {
            push(slots, owner);
        }
        for range in &self.ranges[from..after] {
            let first = range.slots.first.max(slots.last.saturating_add(1));
            if range.slots.last > slots.last {
                push(
                    SlotRange {
                        first,
                        ..range.slots
                    },
                    range.owner,
                );
            }
        }
        self.ranges.splice(before..after, new);
    }

    /// Removes all owners.
    pub fn clear(&mut self) {
        self.ranges.clear();
    }

    /// Splits `slots` into pieces that each have one owner, or none. Ascending.
    pub fn pieces(
        &self,
        slots: SlotRange,
    ) -> impl Iterator<Item = (SlotRange, Option<NodeNumber>)> + '_ {
        let start = self
            .ranges
            .partition_point(|range| range.slots.last < slots.first);
        let mut index = start;
        let mut next = Some(slots.first);
        std::iter::from_fn(move || {
            let first = next?;
            let (last, owner) = match self.ranges.get(index) {
                Some(range) if range.slots.first <= first => {
                    index += 1;
                    (range.slots.last, Some(range.owner))
                }
                Some(range) => (range.slots.first - 1, None),
                None => (slots.last, None),
            };
            let last = last.min(slots.last);
            next = (last < slots.last).then(|| last + 1);
            Some((SlotRange { first, last }, owner))
        })
    }

    /// The ranges without an owner.
    pub fn unowned(&self) -> impl Iterator<Item = SlotRange> + '_ {
        self.pieces(ALL_SLOTS)
            .filter(|(_, owner)| owner.is_none())
            .map(|(slots, _)| slots)
    }
}

/// All slots of a cluster.
pub const ALL_SLOTS: SlotRange = SlotRange {
    first: 0,
    last: SLOT_COUNT as u16 - 1,
};

#[must_use]
pub fn slot_count(slots: SlotRange) -> usize {
    usize::from(slots.last.saturating_sub(slots.first)) + 1
}

/// The slots that are in both ranges.
#[must_use]
pub fn overlap(one: SlotRange, other: SlotRange) -> Option<SlotRange> {
    let first = one.first.max(other.first);
    let last = one.last.min(other.last);
    (first <= last).then_some(SlotRange { first, last })
}

/// Adds `slots` to a list of ranges, and keeps the list ascending, disjoint and merged.
pub fn add_range(ranges: &mut Vec<SlotRange>, slots: SlotRange) {
    ranges.push(slots);
    ranges.sort_unstable();
    let mut joined: Vec<SlotRange> = Vec::with_capacity(ranges.len());
    for &range in ranges.iter() {
        match joined.last_mut() {
            Some(last) if range.first <= last.last.saturating_add(1) => {
                last.last = last.last.max(range.last);
            }
            Some(_) | None => joined.push(range),
        }
    }
    *ranges = joined;
}

/// Formats ranges as `CLUSTER NODES` does, but at most four of them.
#[must_use]
pub fn describe_slots(ranges: &[SlotRange]) -> String {
    const SHOWN: usize = 4;
    let mut words: Vec<String> = ranges
        .iter()
        .take(SHOWN)
        .map(SlotRange::to_string)
        .collect();
    if ranges.len() > SHOWN {
        words.push(format!("and {} ranges more", ranges.len() - SHOWN));
    }
    let single = matches!(ranges, [range] if range.first == range.last);
    format!(
        "{} {}",
        if single { "slot" } else { "slots" },
        words.join(", ")
    )
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn range(first: u16, last: u16) -> SlotRange {
        SlotRange { first, last }
    }

    #[test]
    fn a_slot_in_no_range_has_no_owner() {
        let mut map = SlotMap::default();
        map.assign(range(10, 20), Some(1));
        assert_eq!(map.owner(9), None);
        assert_eq!(map.owner(10), Some(1));
        assert_eq!(map.owner(20), Some(1));
        assert_eq!(map.owner(21), None);
        let unowned: Vec<_> = map.unowned().collect();
        assert_eq!(unowned, [range(0, 9), range(21, 16383)]);
    }

    #[test]
    fn a_long_list_of_ranges_is_shortened() {
        assert_eq!(describe_slots(&[range(7, 7)]), "slot 7");
        assert_eq!(describe_slots(&[range(0, 5460)]), "slots 0-5460");
        let many: Vec<_> = (0..6).map(|n| range(n * 10, n * 10 + 1)).collect();
        assert_eq!(
            describe_slots(&many),
            "slots 0-1, 10-11, 20-21, 30-31, and 2 ranges more"
        );
    }

    proptest! {
        #[test]
        fn the_map_agrees_with_one_owner_a_slot(
            steps in prop::collection::vec((0u16..60, 0u16..30, prop::option::of(0u16..3)), 0..40)
        ) {
            let mut map = SlotMap::default();
            let mut plain = vec![None; SLOT_COUNT];
            for (first, length, owner) in steps {
                // Test both ends of the slot space.
                for base in [0, 16383 - 90] {
                    let slots = range(base + first, (base + first + length).min(16383));
                    map.assign(slots, owner);
                    plain[usize::from(slots.first)..=usize::from(slots.last)].fill(owner);
                }
            }
            for (slot, owner) in plain.iter().enumerate() {
                prop_assert_eq!(map.owner(slot as u16), *owner);
            }
            for pair in map.ranges().windows(2) {
                prop_assert!(pair[0].slots.last < pair[1].slots.first);
                let touching = pair[0].slots.last + 1 == pair[1].slots.first;
                prop_assert!(!(touching && pair[0].owner == pair[1].owner));
            }
            let mut next = 20u16;
            for (piece, owner) in map.pieces(range(20, 70)) {
                prop_assert_eq!(piece.first, next);
                for slot in piece.first..=piece.last {
                    prop_assert_eq!(plain[usize::from(slot)], owner);
                }
                next = piece.last + 1;
            }
            prop_assert_eq!(next, 71);
        }
    }
}
