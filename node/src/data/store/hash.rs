//! The value type of hashes.

use indexmap::IndexMap;
use rustc_hash::FxBuildHasher;

use super::memory::{COLLECTION_BYTES, TABLE_BYTES, heap_bytes, more_room, with_room};
use super::value::{Encoding, Limits};
use crate::word::Word;

/// A hash: fields with values. A small hash is a list of pairs in insertion order.
#[derive(Clone, Debug, Default)]
pub struct Hash {
    held: Held,
    /// Heap memory of the fields and values, bytes.
    words_bytes: usize,
}

#[derive(Clone, Debug)]
enum Held {
    Small(Vec<(Word, Word)>),
    Large(IndexMap<Word, Word, FxBuildHasher>),
}

impl Default for Held {
    fn default() -> Self {
        Self::Small(Vec::new())
    }
}

impl Hash {
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    #[must_use]
    pub fn len(&self) -> usize {
        match &self.held {
            Held::Small(pairs) => pairs.len(),
            Held::Large(table) => table.len(),
        }
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub fn iter(&self) -> impl Iterator<Item = (&Word, &Word)> {
        let (small, large) = match &self.held {
            Held::Small(pairs) => (Some(pairs), None),
            Held::Large(table) => (None, Some(table)),
        };
        let small = small.into_iter().flatten();
        small
            .map(|(field, value)| (field, value))
            .chain(large.into_iter().flatten())
    }

    /// The `nth` field and its value, in the order of [`Hash::iter`].
    #[must_use]
    pub fn nth(&self, nth: usize) -> Option<(&Word, &Word)> {
        match &self.held {
            Held::Small(pairs) => pairs.get(nth).map(|(field, value)| (field, value)),
            Held::Large(table) => table.get_index(nth),
        }
    }

    #[must_use]
    pub fn get(&self, field: &[u8]) -> Option<&Word> {
        match &self.held {
            Held::Small(pairs) => pairs
                .iter()
                .find(|(held, _)| held.as_bytes() == field)
                .map(|(_, value)| value),
            Held::Large(table) => table.get(field),
        }
    }

    /// Like [`Self::insert_within`], with the default limits of Redis.
    pub fn insert(&mut self, field: Word, value: Word) -> bool {
        self.insert_within(field, value, &Limits::DEFAULT)
    }

    /// Sets the value of a field. Returns whether the field is new. A hash that exceeds the limits
    /// is converted to a table, and never back.
    pub fn insert_within(&mut self, field: Word, value: Word, limits: &Limits) -> bool {
        if field.len().max(value.len()) > limits.hash_value_bytes {
            self.enlarge();
        }
        self.words_bytes += heap_bytes(&field) + heap_bytes(&value);
        let replaced = match &mut self.held {
            Held::Small(pairs) => match pairs.iter_mut().find(|(held, _)| *held == field) {
                Some((_, old)) => Some(std::mem::replace(old, value)),
                None => {
                    if pairs.len() == pairs.capacity() {
                        pairs.reserve_exact(more_room(pairs.len()));
                    }
                    pairs.push((field.clone(), value));
                    None
                }
            },
            Held::Large(table) => table.insert(field.clone(), value),
        };
        if let Some(old) = &replaced {
            self.words_bytes -= heap_bytes(&field) + heap_bytes(old);
        } else if self.len() > limits.hash_entries {
            self.enlarge();
        }
        replaced.is_none()
    }

    /// Removes a field. Returns whether the hash had it.
    pub fn remove(&mut self, field: &[u8]) -> bool {
        let removed = match &mut self.held {
            Held::Small(pairs) => pairs
                .iter()
                .position(|(held, _)| held.as_bytes() == field)
                .map(|index| pairs.remove(index)),
            Held::Large(table) => table.swap_remove_entry(field),
        };
        let Some((field, value)) = removed else {
            return false;
        };
        self.words_bytes -= heap_bytes(&field) + heap_bytes(&value);
        self.give_back();
        true
    }

    /// Returns some fields with their values and the next cursor, which is 0 at the end. A small
    /// hash is returned at once. A field that exists during the whole scan is never missed: see
    /// [`super::Store::scan`].
    #[must_use]
    pub fn scan(&self, cursor: u64, count: usize) -> (u64, Vec<(Word, Word)>) {
        match &self.held {
            Held::Small(pairs) => (0, pairs.clone()),
            Held::Large(table) => {
                let (rest, indices) = super::scan_indices(table.len(), cursor, count);
                let some = indices.filter_map(|index| table.get_index(index));
                let owned = |(field, value): (&Word, &Word)| (field.clone(), value.clone());
                (rest, some.map(owned).collect())
            }
        }
    }

    #[must_use]
    pub const fn encoding(&self) -> Encoding {
        match &self.held {
            Held::Small(_) => Encoding::Listpack,
            Held::Large(_) => Encoding::HashTable,
        }
    }

    /// Estimated heap memory, bytes.
    pub(super) fn heap_bytes(&self) -> usize {
        let pair = 2 * size_of::<Word>();
        let pairs = match &self.held {
            Held::Small(pairs) => with_room(pairs.len() * pair),
            Held::Large(table) => table.len() * (pair + TABLE_BYTES),
        };
        COLLECTION_BYTES + pairs + self.words_bytes
    }

    /// Leaves the compact encoding.
    pub(crate) fn enlarge(&mut self) {
        if let Held::Small(pairs) = &mut self.held {
            self.held = Held::Large(std::mem::take(pairs).into_iter().collect());
        }
    }

    fn give_back(&mut self) {
        if let Held::Large(table) = &mut self.held
            && table.capacity() > 16
            && table.len() < table.capacity() / 4
        {
            table.shrink_to(table.capacity() / 2);
        }
    }
}

/// Hashes with equal content are equal, regardless of encoding and order.
impl PartialEq for Hash {
    fn eq(&self, other: &Self) -> bool {
        self.len() == other.len()
            && self
                .iter()
                .all(|(field, value)| other.get(field) == Some(value))
    }
}

impl FromIterator<(Word, Word)> for Hash {
    fn from_iter<I: IntoIterator<Item = (Word, Word)>>(pairs: I) -> Self {
        let mut hash = Self::new();
        for (field, value) in pairs {
            hash.insert(field, value);
        }
        hash
    }
}
