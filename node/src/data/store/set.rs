//! The value type of sets.

use indexmap::IndexSet;
use rustc_hash::FxBuildHasher;

use super::memory::{COLLECTION_BYTES, TABLE_BYTES, heap_bytes, more_room, with_room};
use super::value::{Encoding, Limits};
use crate::formats::resp::string_to_i64;
use crate::word::Word;

/// A set of strings. A small set that contains only integers is stored as numbers in ascending
/// order.
#[derive(Clone, Debug, Default)]
pub struct Set {
    held: Held,
    /// Heap memory of the members, bytes.
    words_bytes: usize,
    /// Whether it has ever exceeded the limits of a compact encoding.
    is_large: bool,
}

#[derive(Clone, Debug)]
enum Held {
    Integers(Vec<i64>),
    Words(IndexSet<Word, FxBuildHasher>),
}

impl Default for Held {
    fn default() -> Self {
        Self::Integers(Vec::new())
    }
}

impl Set {
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    #[must_use]
    pub fn len(&self) -> usize {
        match &self.held {
            Held::Integers(numbers) => numbers.len(),
            Held::Words(words) => words.len(),
        }
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The members: integers in ascending order, strings in table order.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = Word> + '_ {
        let (numbers, words) = match &self.held {
            Held::Integers(numbers) => (Some(numbers), None),
            Held::Words(words) => (None, Some(words)),
        };
        let numbers = numbers.into_iter().flatten();
        numbers
            .map(|&number| number_word(number))
            .chain(words.into_iter().flatten().cloned())
    }

    /// The members of a set that is stored as integers, in ascending order.
    #[must_use]
    pub fn as_integers(&self) -> Option<&[i64]> {
        match &self.held {
            Held::Integers(numbers) => Some(numbers),
            Held::Words(_) => None,
        }
    }

    /// The `nth` member, in the order of [`Set::iter`].
    #[must_use]
    pub fn nth(&self, nth: usize) -> Option<Word> {
        match &self.held {
            Held::Integers(numbers) => numbers.get(nth).map(|&number| number_word(number)),
            Held::Words(words) => words.get_index(nth).cloned(),
        }
    }

    #[must_use]
    pub fn contains(&self, member: &[u8]) -> bool {
        match &self.held {
            Held::Integers(numbers) => {
                string_to_i64(member).is_some_and(|number| numbers.binary_search(&number).is_ok())
            }
            Held::Words(words) => words.contains(member),
        }
    }

    /// Like [`Self::insert_within`], with the default limits of Redis.
    pub fn insert(&mut self, member: Word) -> bool {
        self.insert_within(member, &Limits::DEFAULT)
    }

    /// Adds a member. Returns false if the set already had it. A set that exceeds the limits, or
    /// gets its first member that is not an integer, is converted to a table, and never back.
    pub fn insert_within(&mut self, member: Word, limits: &Limits) -> bool {
        match &mut self.held {
            Held::Integers(numbers) => {
                if let Some(number) = string_to_i64(&member) {
                    let Err(index) = numbers.binary_search(&number) else {
                        return false;
                    };
                    if numbers.len() == numbers.capacity() {
                        numbers.reserve_exact(more_room(numbers.len()));
                    }
                    numbers.insert(index, number);
                    if numbers.len() > limits.intset_entries {
                        self.is_large = true;
                        self.enlarge();
                    }
                    return true;
                }
                self.enlarge();
                self.insert_within(member, limits)
            }
            Held::Words(words) => {
                let bytes = heap_bytes(&member);
                let is_long = member.len() > limits.set_value_bytes;
                let added = words.insert(member);
                if added {
                    self.words_bytes += bytes;
                    self.is_large |= is_long || words.len() > limits.set_entries;
                }
                added
            }
        }
    }

    /// Removes a member. Returns whether the set had it.
    pub fn remove(&mut self, member: &[u8]) -> bool {
        match &mut self.held {
            Held::Integers(numbers) => {
                let index =
                    string_to_i64(member).and_then(|number| numbers.binary_search(&number).ok());
                if let Some(index) = index {
                    numbers.remove(index);
                }
                index.is_some()
            }
            Held::Words(words) => {
                let removed = words.swap_remove(member);
                if removed {
                    self.words_bytes -= super::memory::heap_bytes_of(member.len());
                    if words.capacity() > 16 && words.len() < words.capacity() / 4 {
                        words.shrink_to(words.capacity() / 2);
                    }
                }
                removed
            }
        }
    }

    /// Returns some members and the next cursor, which is 0 at the end. A small set of integers is
    /// returned at once. A member that exists during the whole scan is never missed: see
    /// [`super::Store::scan`].
    #[must_use]
    pub fn scan(&self, cursor: u64, count: usize) -> (u64, Vec<Word>) {
        match &self.held {
            Held::Integers(_) => (0, self.iter().collect()),
            Held::Words(words) => {
                let (rest, indices) = super::scan_indices(words.len(), cursor, count);
                let some = indices.filter_map(|index| words.get_index(index));
                (rest, some.cloned().collect())
            }
        }
    }

    #[must_use]
    pub const fn encoding(&self) -> Encoding {
        match &self.held {
            Held::Integers(_) => Encoding::IntSet,
            Held::Words(_) => Encoding::HashTable,
        }
    }

    /// Whether Redis 7.2 would keep it in a listpack.
    pub(crate) const fn is_listpack(&self) -> bool {
        matches!(self.held, Held::Words(_)) && !self.is_large
    }

    /// Since Redis 7.2, the number of members in a command decides about the encoding, even if some of them are equal
    /// (`setTypeMaybeConvert`).
    pub(crate) fn prepare_for(&mut self, members: &[Word], limits: &Limits) {
        let is_text = |member: &Word| string_to_i64(member).is_none();
        if self.is_empty() && members.first().is_some_and(is_text) {
            self.enlarge();
        }
        let max = match self.held {
            Held::Integers(_) => limits.intset_entries,
            Held::Words(_) => limits.set_entries,
        };
        if members.len() > max {
            self.is_large = true;
            self.enlarge();
        }
    }

    /// Estimated heap memory, bytes.
    pub(super) fn heap_bytes(&self) -> usize {
        let members = match &self.held {
            Held::Integers(numbers) => with_room(numbers.len() * size_of::<i64>()),
            Held::Words(words) => words.len() * (size_of::<Word>() + TABLE_BYTES),
        };
        COLLECTION_BYTES + members + self.words_bytes
    }

    fn enlarge(&mut self) {
        if let Held::Integers(numbers) = &self.held {
            let words: IndexSet<Word, FxBuildHasher> =
                numbers.iter().map(|&number| number_word(number)).collect();
            self.held = Held::Words(words);
        }
    }
}

/// An integer as text, which is always short enough to be stored inline.
fn number_word(number: i64) -> Word {
    Word::from(number.to_string())
}

/// Sets with equal content are equal, regardless of encoding and order.
impl PartialEq for Set {
    fn eq(&self, other: &Self) -> bool {
        self.len() == other.len() && self.iter().all(|member| other.contains(&member))
    }
}

impl FromIterator<Word> for Set {
    fn from_iter<I: IntoIterator<Item = Word>>(members: I) -> Self {
        let mut set = Self::new();
        for member in members {
            set.insert(member);
        }
        set
    }
}
