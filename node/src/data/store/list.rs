//! The value type of lists.

use std::collections::VecDeque;

use super::Limits;
use super::memory::{COLLECTION_BYTES, heap_bytes_of, more_room, with_room};
use crate::formats::rdb::{EMPTY_LISTPACK_BYTES, Element};
use crate::word::Word;

/// A list of strings in a ring buffer: fast at both ends, and with fast access by index.
#[derive(Clone, Debug, Default)]
pub struct List {
    items: VecDeque<Word>,
    sizes: Sizes,
    /// Whether it was compact after it last grew; `None` if it was made as a whole.
    was_compact: Option<bool>,
}

/// The size of all elements.
#[derive(Clone, Copy, Debug, Default)]
struct Sizes {
    heap_bytes: usize,
    /// In a listpack.
    packed_bytes: usize,
}

impl Sizes {
    fn add(&mut self, item: &[u8]) {
        self.heap_bytes += heap_bytes_of(item.len());
        self.packed_bytes += Element::of(item).packed_len();
    }

    fn remove(&mut self, item: &[u8]) {
        self.heap_bytes -= heap_bytes_of(item.len());
        self.packed_bytes -= Element::of(item).packed_len();
    }
}

impl List {
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    #[must_use]
    pub fn len(&self) -> usize {
        self.items.len()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.items.is_empty()
    }

    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &Word> + ExactSizeIterator {
        self.items.iter()
    }

    /// The elements from `start` (included) to `end` (excluded).
    pub fn range(
        &self,
        start: usize,
        end: usize,
    ) -> impl DoubleEndedIterator<Item = &Word> + ExactSizeIterator {
        let end = end.min(self.len());
        self.items.range(start.min(end)..end)
    }

    #[must_use]
    pub fn get(&self, index: usize) -> Option<&Word> {
        self.items.get(index)
    }

    pub fn push_front(&mut self, item: Word) {
        self.make_room(&item);
        self.items.push_front(item);
    }

    pub fn push_back(&mut self, item: Word) {
        self.make_room(&item);
        self.items.push_back(item);
    }

    pub fn pop_front(&mut self) -> Option<Word> {
        let item = self.items.pop_front()?;
        self.removed(&item);
        Some(item)
    }

    pub fn pop_back(&mut self) -> Option<Word> {
        let item = self.items.pop_back()?;
        self.removed(&item);
        Some(item)
    }

    /// Inserts an element before the one at `index`, or at the tail if the list is not longer.
    pub fn insert(&mut self, index: usize, item: Word) {
        let index = index.min(self.len());
        self.make_room(&item);
        self.items.insert(index, item);
    }

    /// Replaces the element at `index`. Returns false if there is none.
    pub fn set(&mut self, index: usize, item: Word) -> bool {
        let Some(slot) = self.items.get_mut(index) else {
            return false;
        };
        self.sizes.add(&item);
        let old = std::mem::replace(slot, item);
        self.removed(&old);
        true
    }

    /// Removes all elements except those from `start` (included) to `end` (excluded).
    pub fn keep(&mut self, start: usize, end: usize) {
        let gone = self.items.drain(end.min(self.items.len())..);
        gone.for_each(|item| self.sizes.remove(&item));
        let gone = self.items.drain(..start.min(self.items.len()));
        gone.for_each(|item| self.sizes.remove(&item));
        self.give_back();
    }

    /// Removes up to `max` elements that are equal to `item`, starting at the head or at the tail.
    /// Returns how many were removed.
    pub fn remove_equal(&mut self, item: &[u8], max: usize, from_tail: bool) -> usize {
        let indices: Vec<usize> = {
            let equal = self
                .items
                .iter()
                .enumerate()
                .filter(|(_, held)| held.as_bytes() == item)
                .map(|(index, _)| index);
            if from_tail {
                let mut indices: Vec<usize> = equal.rev().take(max).collect();
                indices.reverse();
                indices
            } else {
                equal.take(max).collect()
            }
        };
        let mut doomed = indices.iter().copied().peekable();
        let mut index = 0;
        self.items.retain(|_| {
            let goes = doomed.next_if_eq(&index).is_some();
            index += 1;
            !goes
        });
        indices.iter().for_each(|_| self.sizes.remove(item));
        self.give_back();
        indices.len()
    }

    /// Whether Redis 7.2 would keep it in one listpack. A large list becomes compact again at half of the limit.
    /// Upstream also requires that only one of its nodes is left, which we do not know.
    pub(crate) fn is_compact(&self, limits: &Limits) -> bool {
        let bytes = EMPTY_LISTPACK_BYTES + self.sizes.packed_bytes;
        match self.was_compact {
            Some(true) => true,
            Some(false) => fits_node(limits.list_fill, 2 * bytes, 2 * self.len()),
            None => fits_node(limits.list_fill, bytes, self.len()),
        }
    }

    /// Decides about the encoding before a command adds elements (`listTypeTryConversionAppend`).
    pub(crate) fn prepare_for(&mut self, items: &[Word], limits: &Limits) {
        let added: usize = items.iter().map(|item| item.len()).sum();
        let bytes = EMPTY_LISTPACK_BYTES + self.sizes.packed_bytes + added;
        let fits = fits_node(limits.list_fill, bytes, self.len() + items.len());
        self.was_compact = Some(fits && self.is_compact(limits));
    }

    /// Estimated heap memory, bytes.
    pub(super) fn heap_bytes(&self) -> usize {
        COLLECTION_BYTES + with_room(self.len() * size_of::<Word>()) + self.sizes.heap_bytes
    }

    fn make_room(&mut self, item: &Word) {
        self.sizes.add(item);
        if self.items.len() == self.items.capacity() {
            self.items.reserve_exact(more_room(self.items.len()));
        }
    }

    fn removed(&mut self, item: &Word) {
        self.sizes.remove(item);
        self.give_back();
    }

    /// Frees unused memory when less than a quarter of the capacity is used.
    fn give_back(&mut self) {
        let room = self.items.capacity();
        if room > 16 && self.items.len() < room / 4 {
            self.items.shrink_to(room / 2);
        }
    }
}

impl PartialEq for List {
    fn eq(&self, other: &Self) -> bool {
        self.items == other.items
    }
}

impl FromIterator<Word> for List {
    fn from_iter<I: IntoIterator<Item = Word>>(items: I) -> Self {
        let items: VecDeque<Word> = items.into_iter().collect();
        let mut sizes = Sizes::default();
        items.iter().for_each(|item| sizes.add(item));
        Self {
            items,
            sizes,
            was_compact: None,
        }
    }
}

/// Maximum size of a list node for a `list-max-listpack-size` of -1 to -5, bytes
/// (`optimization_level`).
const NODE_BYTES: [usize; 5] = [4096, 8192, 16_384, 32_768, 65_536];

/// Maximum size of a list node if `list-max-listpack-size` limits the number of elements, bytes
/// (`SIZE_SAFETY_LIMIT`).
const COUNTED_NODE_BYTES: usize = 8192;

/// Whether a listpack is within `fill`, the value of `list-max-listpack-size` (`quicklistNodeExceedsLimit`).
pub(crate) fn fits_node(fill: i64, bytes: usize, count: usize) -> bool {
    match usize::try_from(fill) {
        Ok(max_count) => bytes <= COUNTED_NODE_BYTES && count <= max_count.max(1),
        Err(_) => {
            let level = fill.unsigned_abs().min(NODE_BYTES.len() as u64) as usize;
            bytes <= NODE_BYTES[level - 1]
        }
    }
}
