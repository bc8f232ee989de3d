//! The value type of sorted sets.

use std::cmp::Ordering;
use std::ops::Range;

use indexmap::IndexMap;
use rustc_hash::FxBuildHasher;

use super::memory::{COLLECTION_BYTES, TABLE_BYTES, heap_bytes, more_room, with_room};
use super::ranked::{self, Ranked};
use super::value::{Encoding, Limits};
use crate::word::Word;

/// A sorted set: members ordered by score and, for equal scores, by member.
#[derive(Clone, Debug, Default)]
pub struct SortedSet {
    held: Held,
    /// Heap memory of the members, bytes.
    words_bytes: usize,
}

#[derive(Clone, Debug)]
enum Held {
    Small(Vec<Scored>),
    Large {
        scores: IndexMap<Word, f64, FxBuildHasher>,
        order: Ranked<Scored>,
    },
}

/// A member with its score, which is never NaN.
#[derive(Clone, Debug)]
struct Scored {
    score: f64,
    member: Word,
}

/// Free space in the tree's leaves per member, bytes: the leaves are about two thirds full.
const TREE_BYTES: usize = size_of::<Scored>() / 2;

impl Ord for Scored {
    fn cmp(&self, other: &Self) -> Ordering {
        let by_score = self.score.partial_cmp(&other.score);
        by_score
            .unwrap_or(Ordering::Equal)
            .then_with(|| self.member.cmp(&other.member))
    }
}

impl PartialOrd for Scored {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Scored {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl Eq for Scored {}

impl Default for Held {
    fn default() -> Self {
        Self::Small(Vec::new())
    }
}

impl SortedSet {
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    #[must_use]
    pub fn len(&self) -> usize {
        match &self.held {
            Held::Small(items) => items.len(),
            Held::Large { order, .. } => order.len(),
        }
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The members with their scores, in order.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (&Word, f64)> + ExactSizeIterator {
        self.range(0..self.len())
    }

    /// The members in a range of ranks with their scores, in order.
    pub fn range(
        &self,
        ranks: Range<usize>,
    ) -> impl DoubleEndedIterator<Item = (&Word, f64)> + ExactSizeIterator {
        match &self.held {
            Held::Small(items) => {
                let end = ranks.end.min(items.len());
                Members::Small(items[ranks.start.min(end)..end].iter())
            }
            Held::Large { order, .. } => Members::Large(order.range(ranks)),
        }
    }

    /// The member with a rank (0 is the lowest), and its score.
    #[must_use]
    pub fn nth(&self, rank: usize) -> Option<(&Word, f64)> {
        match &self.held {
            Held::Small(items) => items.get(rank),
            Held::Large { order, .. } => order.nth(rank),
        }
        .map(Scored::pair)
    }

    #[must_use]
    pub fn score(&self, member: &[u8]) -> Option<f64> {
        match &self.held {
            Held::Small(items) => items
                .iter()
                .find(|item| item.member.as_bytes() == member)
                .map(|item| item.score),
            Held::Large { scores, .. } => scores.get(member).copied(),
        }
    }

    /// The rank of a member, from 0.
    #[must_use]
    pub fn rank(&self, member: &[u8]) -> Option<usize> {
        match &self.held {
            Held::Small(items) => items
                .iter()
                .position(|item| item.member.as_bytes() == member),
            Held::Large { scores, order } => {
                let score = *scores.get(member)?;
                Some(order.count_while(|item| {
                    item.score < score || (item.score <= score && item.member.as_bytes() < member)
                }))
            }
        }
    }

    /// The number of members at the beginning for which `below` is true. It must be true for a
    /// prefix of the members and false for all others.
    #[must_use]
    pub fn count_while(&self, below: impl Fn(&Word, f64) -> bool) -> usize {
        let below = |item: &Scored| below(&item.member, item.score);
        match &self.held {
            Held::Small(items) => items.partition_point(below),
            Held::Large { order, .. } => order.count_while(below),
        }
    }

    /// Like [`Self::insert_within`], with the default limits of Redis.
    pub fn insert(&mut self, member: Word, score: f64) -> bool {
        self.insert_within(member, score, &Limits::DEFAULT)
    }

    /// Sets the score of a member, which must not be NaN. Returns whether the member is new. A set
    /// that exceeds the limits is converted to a table with a tree, and never back.
    pub fn insert_within(&mut self, member: Word, score: f64, limits: &Limits) -> bool {
        if member.len() > limits.sorted_set_value_bytes {
            self.enlarge();
        }
        let bytes = heap_bytes(&member);
        let added = match &mut self.held {
            Held::Small(items) => {
                let old = items.iter().position(|item| item.member == member);
                if let Some(index) = old {
                    items.remove(index);
                }
                // Upstream's compact encoding has no negative zero.
                let score = if score == 0.0 { 0.0 } else { score };
                let new = Scored { score, member };
                let index = items.partition_point(|item| *item < new);
                if items.len() == items.capacity() {
                    items.reserve_exact(more_room(items.len()));
                }
                items.insert(index, new);
                old.is_none()
            }
            Held::Large { scores, order } => {
                let old = scores.insert(member.clone(), score);
                let mut item = Scored { score, member };
                if let Some(old) = old {
                    item.score = old;
                    order.remove(&item);
                    item.score = score;
                }
                order.insert(item);
                old.is_none()
            }
        };
        if added {
            self.words_bytes += bytes;
            if self.len() > limits.sorted_set_entries {
                self.enlarge();
            }
        }
        added
    }

    /// Removes a member and returns its score.
    pub fn remove(&mut self, member: &[u8]) -> Option<f64> {
        let removed = match &mut self.held {
            Held::Small(items) => {
                let index = items
                    .iter()
                    .position(|item| item.member.as_bytes() == member)?;
                items.remove(index)
            }
            Held::Large { scores, order } => {
                let (member, score) = scores.swap_remove_entry(member)?;
                if scores.capacity() > 16 && scores.len() < scores.capacity() / 4 {
                    scores.shrink_to(scores.capacity() / 2);
                }
                let item = Scored { score, member };
                order.remove(&item);
                item
            }
        };
        self.words_bytes -= heap_bytes(&removed.member);
        Some(removed.score)
    }

    /// Returns some members and the next cursor, which is 0 at the end. A small set is returned at
    /// once. A member that exists during the whole scan is never missed: see
    /// [`super::Store::scan`].
    #[must_use]
    pub fn scan(&self, cursor: u64, count: usize) -> (u64, Vec<(Word, f64)>) {
        match &self.held {
            Held::Small(items) => {
                let all = items.iter().map(|item| (item.member.clone(), item.score));
                (0, all.collect())
            }
            Held::Large { scores, .. } => {
                let (rest, indices) = super::scan_indices(scores.len(), cursor, count);
                let some = indices.filter_map(|index| scores.get_index(index));
                (
                    rest,
                    some.map(|(member, &score)| (member.clone(), score))
                        .collect(),
                )
            }
        }
    }

    #[must_use]
    pub const fn encoding(&self) -> Encoding {
        match &self.held {
            Held::Small(_) => Encoding::Listpack,
            Held::Large { .. } => Encoding::SkipList,
        }
    }

    /// Estimated heap memory, bytes.
    pub(super) fn heap_bytes(&self) -> usize {
        let members = match &self.held {
            Held::Small(items) => with_room(items.len() * size_of::<Scored>()),
            Held::Large { order, .. } => {
                order.len() * (2 * size_of::<Scored>() + TREE_BYTES + TABLE_BYTES)
            }
        };
        COLLECTION_BYTES + members + self.words_bytes
    }

    /// Leaves the compact encoding.
    pub(crate) fn enlarge(&mut self) {
        if let Held::Small(items) = &mut self.held {
            let items = std::mem::take(items);
            let mut order = Ranked::default();
            let scores = items
                .into_iter()
                .map(|item| {
                    order.insert(item.clone());
                    (item.member, item.score)
                })
                .collect();
            self.held = Held::Large { scores, order };
        }
    }
}

impl Scored {
    const fn pair(&self) -> (&Word, f64) {
        (&self.member, self.score)
    }
}

/// An iterator over members in order, from both ends.
enum Members<'a> {
    Small(std::slice::Iter<'a, Scored>),
    Large(ranked::Iter<'a, Scored>),
}

impl<'a> Iterator for Members<'a> {
    type Item = (&'a Word, f64);

    fn next(&mut self) -> Option<Self::Item> {
        match self {
            Self::Small(items) => items.next(),
            Self::Large(items) => items.next(),
        }
        .map(Scored::pair)
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        match self {
            Self::Small(items) => items.size_hint(),
            Self::Large(items) => items.size_hint(),
        }
    }
}

impl DoubleEndedIterator for Members<'_> {
    fn next_back(&mut self) -> Option<Self::Item> {
        match self {
            Self::Small(items) => items.next_back(),
            Self::Large(items) => items.next_back(),
        }
        .map(Scored::pair)
    }
}

impl ExactSizeIterator for Members<'_> {}

/// Sets with equal content are equal, regardless of their encoding.
impl PartialEq for SortedSet {
    fn eq(&self, other: &Self) -> bool {
        self.len() == other.len() && self.iter().eq(other.iter())
    }
}

impl FromIterator<(Word, f64)> for SortedSet {
    fn from_iter<I: IntoIterator<Item = (Word, f64)>>(members: I) -> Self {
        let mut set = Self::new();
        for (member, score) in members {
            set.insert(member, score);
        }
        set
    }
}
