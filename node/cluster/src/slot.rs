//! Hash slots: which slot a key belongs to, and sets of slots.

use std::fmt;

use crc::{CRC_16_XMODEM, Crc, Table};

/// Number of hash slots in a cluster (`CLUSTER_SLOTS`).
pub const SLOT_COUNT: usize = 16384;

/// Size of a bitmap of all slots, bytes.
pub const SLOT_BYTES: usize = SLOT_COUNT / 8;

const CRC16: Crc<u16, Table<1>> = Crc::<u16, Table<1>>::new(&CRC_16_XMODEM);

/// A hash slot, 0 to 16383.
pub type Slot = u16;

/// The slot of a key: CRC16 of the hash tag if the key has one, else of the whole key
/// (`keyHashSlot`).
#[must_use]
pub fn key_slot(key: &[u8]) -> Slot {
    CRC16.checksum(hash_tag(key).unwrap_or(key)) & 0x3fff
}

/// The text between the first `{` and the next `}`; `None` if there is none or it is empty.
fn hash_tag(key: &[u8]) -> Option<&[u8]> {
    let open = key.iter().position(|&byte| byte == b'{')?;
    let rest = &key[open + 1..];
    let close = rest.iter().position(|&byte| byte == b'}')?;
    (close > 0).then(|| &rest[..close])
}

/// A range of slots, including both ends.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, serde::Serialize, serde::Deserialize,
)]
pub struct SlotRange {
    pub first: Slot,
    pub last: Slot,
}

impl SlotRange {
    #[must_use]
    pub const fn contains(self, slot: Slot) -> bool {
        self.first <= slot && slot <= self.last
    }

    #[must_use]
    pub const fn overlaps(self, other: Self) -> bool {
        self.first <= other.last && other.first <= self.last
    }

    /// Number of slots, at least 1.
    #[must_use]
    pub const fn count(self) -> usize {
        (self.last - self.first) as usize + 1
    }
}

impl fmt::Display for SlotRange {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.first == self.last {
            write!(formatter, "{}", self.first)
        } else {
            write!(formatter, "{}-{}", self.first, self.last)
        }
    }
}

/// A set of slots as a bitmap, in the byte order of the cluster bus.
#[derive(Clone, PartialEq, Eq)]
pub struct SlotSet {
    count: u16,
    bits: [u8; SLOT_BYTES],
}

impl SlotSet {
    /// The empty set.
    #[must_use]
    pub const fn new() -> Self {
        Self {
            count: 0,
            bits: [0; SLOT_BYTES],
        }
    }

    /// Makes a set from the bitmap in a bus packet.
    #[must_use]
    pub fn from_bitmap(bits: [u8; SLOT_BYTES]) -> Self {
        let mut set = Self { count: 0, bits };
        set.recount();
        set
    }

    fn recount(&mut self) {
        let words = self.bits.as_chunks().0.iter();
        self.count = words
            .map(|word| u64::from_le_bytes(*word).count_ones())
            .sum::<u32>() as u16;
    }

    /// Adds every slot of another set.
    pub fn insert_all(&mut self, others: &Self) {
        for (byte, other) in self.bits.iter_mut().zip(&others.bits) {
            *byte |= other;
        }
        self.recount();
    }

    /// Removes every slot of another set.
    pub fn remove_all(&mut self, others: &Self) {
        for (byte, other) in self.bits.iter_mut().zip(&others.bits) {
            *byte &= !other;
        }
        self.recount();
    }

    /// The bitmap for a bus packet.
    #[must_use]
    pub const fn bitmap(&self) -> &[u8; SLOT_BYTES] {
        &self.bits
    }

    #[must_use]
    pub fn contains(&self, slot: Slot) -> bool {
        self.bits[usize::from(slot) / 8] & 1 << (slot % 8) != 0
    }

    /// Adds a slot. Returns false if it was already in the set.
    pub fn insert(&mut self, slot: Slot) -> bool {
        let added = !self.contains(slot);
        if added {
            self.bits[usize::from(slot) / 8] |= 1 << (slot % 8);
            self.count += 1;
        }
        added
    }

    /// Adds the slots of a range. Returns the first of them that was already in the set.
    pub fn insert_range(&mut self, range: SlotRange) -> Option<Slot> {
        let (first, last) = (usize::from(range.first), usize::from(range.last));
        let words = self.bits.as_chunks_mut().0.iter_mut().enumerate();
        let mut present = None;
        for (index, bytes) in words.take(last / 64 + 1).skip(first / 64) {
            let (start, word) = (index * 64, u64::from_le_bytes(*bytes));
            let mask = u64::MAX << first.saturating_sub(start)
                & u64::MAX >> (start + 63).saturating_sub(last);
            if word & mask != 0 {
                present.get_or_insert(start as Slot + (word & mask).trailing_zeros() as Slot);
            }
            self.count += (mask & !word).count_ones() as u16;
            *bytes = (word | mask).to_le_bytes();
        }
        present
    }

    /// Removes a slot. Returns false if it was not in the set.
    pub fn remove(&mut self, slot: Slot) -> bool {
        let removed = self.contains(slot);
        if removed {
            self.bits[usize::from(slot) / 8] &= !(1 << (slot % 8));
            self.count -= 1;
        }
        removed
    }

    #[must_use]
    pub const fn len(&self) -> usize {
        self.count as usize
    }

    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// The slots in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = Slot> + '_ {
        let (words, _) = self.bits.as_chunks();
        words.iter().enumerate().flat_map(|(index, &bytes)| {
            let mut word = u64::from_le_bytes(bytes);
            std::iter::from_fn(move || {
                (word != 0).then(|| {
                    let bit = word.trailing_zeros();
                    word &= word - 1;
                    (index * 64) as Slot + bit as Slot
                })
            })
        })
    }

    /// The slots as ranges in ascending order, with neighbouring slots joined.
    #[must_use]
    pub fn ranges(&self) -> Vec<SlotRange> {
        let mut ranges: Vec<SlotRange> = Vec::new();
        let mut next = 0;
        while let Some(first) = self.next_that_is(true, next) {
            next = self.next_that_is(false, first).unwrap_or(SLOT_COUNT);
            ranges.push(SlotRange {
                first: first as Slot,
                last: (next - 1) as Slot,
            });
        }
        ranges
    }

    /// The first slot at or after `from` that is in the set (or, with `contained` false, not in
    /// it).
    fn next_that_is(&self, contained: bool, from: usize) -> Option<usize> {
        let (words, _) = self.bits.as_chunks();
        let flip = if contained { 0 } else { u64::MAX };
        let mut seen = !(u64::MAX << (from % 64));
        for (index, word) in words.iter().enumerate().skip(from / 64) {
            let found = (u64::from_le_bytes(*word) ^ flip) & !seen;
            if found != 0 {
                return Some(index * 64 + found.trailing_zeros() as usize);
            }
            seen = 0;
        }
        None
    }
}

impl Default for SlotSet {
    fn default() -> Self {
        Self::new()
    }
}

impl fmt::Debug for SlotSet {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_list()
            .entries(self.ranges().iter().map(ToString::to_string))
            .finish()
    }
}

impl FromIterator<Slot> for SlotSet {
    fn from_iter<I: IntoIterator<Item = Slot>>(slots: I) -> Self {
        let mut set = Self::new();
        for slot in slots {
            set.insert(slot);
        }
        set
    }
}

impl<'r> FromIterator<&'r SlotRange> for SlotSet {
    fn from_iter<I: IntoIterator<Item = &'r SlotRange>>(ranges: I) -> Self {
        let mut set = Self::new();
        for range in ranges {
            set.insert_range(*range);
        }
        set
    }
}

impl From<SlotRange> for SlotSet {
    fn from(range: SlotRange) -> Self {
        Self::from_iter([&range])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_hashes_as_the_cluster_specification_says() {
        assert_eq!(key_slot(b"123456789"), 0x31c3);
        assert_eq!(key_slot(b"foo"), 12182);
        assert_eq!(key_slot(b"somekey"), 11058);
    }

    #[test]
    fn only_a_non_empty_first_hash_tag_is_hashed() {
        assert_eq!(key_slot(b"{user1000}.following"), key_slot(b"user1000"));
        assert_eq!(key_slot(b"foo{{bar}}zap"), key_slot(b"{bar"));
        assert_eq!(key_slot(b"foo{bar}{zap}"), key_slot(b"bar"));
        assert_ne!(key_slot(b"foo{}{bar}"), key_slot(b"bar"));
        assert_ne!(key_slot(b"foo{bar"), key_slot(b"bar"));
    }

    #[test]
    fn ranges_join_neighbours() {
        let set: SlotSet = [0, 1, 2, 7, 63, 64, 65, 16383].into_iter().collect();
        let text: Vec<String> = set.ranges().iter().map(ToString::to_string).collect();
        assert_eq!(text, ["0-2", "7", "63-65", "16383"]);
        assert_eq!(set.len(), 8);
        assert_eq!(SlotSet::from_bitmap(*set.bitmap()), set);
        assert!(SlotSet::new().ranges().is_empty());
    }

    proptest::proptest! {
        #[test]
        fn ranges_and_sets_convert_into_each_other(
            ends in proptest::collection::vec((0..SLOT_COUNT as Slot, 0..200_u16), 0..8),
        ) {
            let range = |(first, more): (Slot, u16)| SlotRange {
                first,
                last: (first + more).min(SLOT_COUNT as Slot - 1),
            };
            let ranges: Vec<SlotRange> = ends.into_iter().map(range).collect();
            let one_by_one: SlotSet =
                ranges.iter().flat_map(|range| range.first..=range.last).collect();
            let mut set: SlotSet = ranges.iter().collect();
            assert_eq!(set, one_by_one);
            let some = SlotRange { first: 5000, last: 9000 };
            let present = (5000..=9000).find(|slot| set.contains(*slot));
            assert_eq!(set.clone().insert_range(some), present);
            let joined = set.ranges();
            assert!(joined.windows(2).all(|pair| pair[0].last + 1 < pair[1].first));
            let back: SlotSet = joined.iter().flat_map(|range| range.first..=range.last).collect();
            assert_eq!(back, set);
            for range in &joined {
                set.remove_all(&SlotSet::from(*range));
            }
            assert_eq!(set, SlotSet::new());
        }
    }
}
