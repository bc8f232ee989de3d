//! The keyspace: keys with their values and expiries, and the keys of each slot.
//!
//! One hash table in insertion order contains all keys. As in Redis, the keys of each slot are also
//! linked into a list, so we can count, list and delete them without reading the other slots.
//! Nothing here depends on memory addresses or a random hash seed: the same operations give the
//! same store, which keeps runs reproducible.

mod access;
#[cfg(test)]
mod collection_tests;
mod hash;
mod links;
mod list;
mod memory;
mod ranked;
mod set;
mod sorted_set;
pub(crate) mod stream;
#[cfg(test)]
mod tests;
mod value;

use std::ops::{Range, RangeInclusive};
use std::sync::Arc;

use indexmap::{IndexMap, map};
use redrill_cluster::{key_digest, write_digest};
use rustc_hash::FxBuildHasher;

use crate::contract::input::SnapshotEntry;
use crate::word::Word;
use links::{Links, SlotLists};
use memory::heap_bytes;
use ranked::Ranked;
use redrill_cluster::{Slot, SlotSet, WallMillis, key_slot};

pub(crate) use access::{AccessClock, NEW_KEY_USES};

pub use hash::Hash;
pub use list::List;
pub(crate) use list::fits_node;
pub use set::Set;
pub use sorted_set::SortedSet;
pub use stream::Stream;
pub(crate) use value::{Collection, EMBEDDED_BYTES};
pub use value::{Encoding, Limits, Value, ValueType};

/// The keyspace of a node.
#[derive(Clone, Debug, Default)]
pub struct Store {
    entries: IndexMap<Word, Entry, FxBuildHasher>,
    slots: SlotLists,
    /// The keys with an expiry, the earliest first.
    expiries: Ranked<(i64, Word)>,
    clock: AccessClock,
    used_bytes: usize,
    /// Keys that got a value, or lost a stream, while clients were blocked on keys, the oldest first.
    ready: Vec<Word>,
    /// Whether clients are blocked on keys, so that `ready` must be maintained.
    notes_ready: bool,
    /// Size of the cold data, see [`crate::data::cold`].
    pub(crate) cold_bytes: u64,
    /// Slots whose keys no client sees, because another master still owns them. Boxed, because it is large
    /// and rare.
    hidden: Option<Box<SlotSet>>,
}

/// The index of a key in the table. Valid until the next key is removed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct KeyIndex(usize);

#[derive(Clone, Debug)]
struct Entry {
    value: Value,
    /// Unix ms; [`NEVER`] if it does not expire.
    expires_at_ms: i64,
    slot: Slot,
    links: Links,
    /// When it was last used, or how often: see [`access`].
    used: u32,
    /// How a string was created, which decides the encoding that we report.
    made: Made,
}

/// How a string was created. Upstream does not encode a string again after it was changed in place,
/// and it keeps numbers with decimals as text.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Made {
    /// It was set as a whole, so its encoding depends only on its content.
    Whole,
    /// It is text, even if it looks like an integer.
    Text,
    /// It was changed in place.
    InPlace,
}

const NEVER: i64 = i64::MAX;

/// In this range of key counts, a full table grows to four times its size instead of twice.
const GROWS_FAST: RangeInclusive<usize> = 64..=8192;

/// Estimated memory per key without the key's own bytes and those of its value, bytes.
const ENTRY_BYTES: usize = 104;

impl Store {
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Number of keys. Includes expired keys that were not removed yet.
    #[must_use]
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// A digest of all keys and strings that does not depend on their order.
    pub(crate) fn digest_of_strings(&self) -> u64 {
        let digest = |(key, entry): (&Word, &Entry)| match &entry.value {
            Value::String(text) => write_digest(key, text),
            Value::List(_)
            | Value::Set(_)
            | Value::SortedSet(_)
            | Value::Hash(_)
            | Value::Stream(_) => key_digest(key),
        };
        let digests = self.entries.iter().map(digest);
        digests.fold(0, |all, one| all ^ one)
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Number of keys that have an expiry.
    #[must_use]
    pub fn expiring_len(&self) -> usize {
        self.expiries.len()
    }

    /// Mean time to live of the keys that have an expiry, ms; 0 if there are none.
    #[must_use]
    pub fn mean_ttl_ms(&self, now: WallMillis) -> i64 {
        let total: i128 = self
            .expiries
            .range(0..self.expiries.len())
            .map(|&(at_ms, _)| i128::from(at_ms.saturating_sub(now.0).max(0)))
            .sum();
        let count = self.expiries.len().max(1) as i128;
        i64::try_from(total / count).unwrap_or(i64::MAX)
    }

    /// Memory of the keys and values, bytes. This is an estimate that depends only on the content,
    /// so it is the same on every machine.
    #[must_use]
    pub const fn used_bytes(&self) -> usize {
        self.used_bytes
    }

    /// The part of [`Store::used_bytes`] that the table itself takes, bytes.
    #[must_use]
    pub fn overhead_bytes(&self) -> usize {
        self.len() * ENTRY_BYTES
    }

    /// The value of a key, unless it has expired.
    #[must_use]
    pub fn get(&self, key: &[u8], now: WallMillis) -> Option<&Value> {
        let index = self.find(key)?;
        (!self.is_expired(index, now)).then(|| self.value(index))
    }

    /// Sets the value and the expiry (Unix ms) of a key. `None` removes the expiry.
    pub fn set(&mut self, key: Word, value: Value, expires_at_ms: Option<i64>) {
        match self.find(&key) {
            Some(index) => {
                self.set_value(index, value);
                self.set_expiry(index, expires_at_ms);
            }
            None => {
                self.insert(key, value, expires_at_ms);
            }
        }
    }

    /// Removes a key. Returns whether it existed.
    pub fn remove(&mut self, key: &[u8]) -> bool {
        let index = self.find(key);
        if let Some(index) = index {
            self.remove_at(index);
        }
        index.is_some()
    }

    /// Removes all keys and returns their number.
    pub fn clear(&mut self) -> u64 {
        let mut ready = Vec::new();
        if self.notes_ready {
            let streams = self
                .entries
                .iter()
                .filter(|(_, entry)| entry.value.as_stream().is_some());
            ready.extend(streams.map(|(key, _)| key.clone()));
        }
        let emptied = Self {
            ready,
            notes_ready: self.notes_ready,
            clock: self.clock,
            hidden: self.hidden.take(),
            ..Self::default()
        };
        std::mem::replace(self, emptied).len() as u64
    }

    /// A copy of the whole keyspace, which [`Store::load`] reads on a replica.
    #[must_use]
    pub fn snapshot(&self) -> Arc<Vec<SnapshotEntry>> {
        let entry = |(key, entry): (&Word, &Entry)| SnapshotEntry {
            key: key.clone(),
            value: entry.value.clone(),
            expires_at_ms: entry.expiry(),
        };
        Arc::new(self.entries.iter().map(entry).collect())
    }

    /// Replaces the whole keyspace.
    pub fn load(&mut self, entries: &[SnapshotEntry]) {
        self.clear();
        self.entries.reserve(entries.len());
        for entry in entries {
            self.set(entry.key.clone(), entry.value.clone(), entry.expires_at_ms);
        }
    }

    /// Number of keys in a slot (`countKeysInSlot`).
    #[must_use]
    pub fn count_in_slot(&self, slot: Slot) -> usize {
        self.slots.count(slot)
    }

    /// Up to `max` keys of a slot, the newest first.
    #[must_use]
    pub fn keys_in_slot(&self, slot: Slot, max: usize) -> Vec<Word> {
        let mut keys = Vec::with_capacity(max.min(self.count_in_slot(slot)));
        let mut next = self.slots.head(slot);
        while let Some(index) = next
            && keys.len() < max
        {
            keys.push(self.key(KeyIndex(index)).clone());
            next = self.entries[index].links.next();
        }
        keys
    }

    /// Removes the keys of a slot and returns their number (`delKeysInSlot`).
    pub fn delete_slot(&mut self, slot: Slot) -> u64 {
        let mut removed = 0;
        while let Some(index) = self.slots.head(slot) {
            self.remove_at(KeyIndex(index));
            removed += 1;
        }
        removed
    }

    /// Hides the keys of slots that are being copied to this node (`kvstoreSetIsImporting`).
    pub(crate) fn hide(&mut self, slots: &SlotSet) {
        self.hidden.get_or_insert_default().insert_all(slots);
    }

    /// Ends [`Store::hide`].
    pub(crate) fn show(&mut self, slots: &SlotSet) {
        if let Some(hidden) = &mut self.hidden {
            hidden.remove_all(slots);
        }
        self.hidden.take_if(|hidden| hidden.is_empty());
    }

    /// Ends [`Store::hide`] for all slots.
    pub(crate) fn show_all(&mut self) {
        self.hidden = None;
    }

    pub(crate) fn is_hidden(&self, index: KeyIndex) -> bool {
        let hidden = self.hidden.as_ref();
        hidden.is_some_and(|hidden| hidden.contains(self.entries[index.0].slot))
    }

    /// Number of keys that are not hidden.
    pub(crate) fn visible_len(&self) -> usize {
        let hidden = self.hidden.iter().flat_map(|hidden| hidden.iter());
        self.len() - hidden.map(|slot| self.count_in_slot(slot)).sum::<usize>()
    }

    /// The slots that hold keys, in ascending order.
    pub fn used_slots(&self) -> impl Iterator<Item = Slot> + '_ {
        self.slots.used()
    }
}

/// The operations that commands use.
impl Store {
    pub(crate) fn find(&self, key: &[u8]) -> Option<KeyIndex> {
        self.entries.get_index_of(key).map(KeyIndex)
    }

    pub(crate) fn key(&self, index: KeyIndex) -> &Word {
        match self.entries.get_index(index.0) {
            Some((key, _)) => key,
            None => unreachable!("index {} of {} keys", index.0, self.len()),
        }
    }

    pub(crate) fn value(&self, index: KeyIndex) -> &Value {
        &self.entries[index.0].value
    }

    /// Unix ms.
    pub(crate) fn expiry(&self, index: KeyIndex) -> Option<i64> {
        self.entries[index.0].expiry()
    }

    /// Whether a key has expired (`keyIsExpired`).
    pub(crate) fn is_expired(&self, index: KeyIndex, now: WallMillis) -> bool {
        now.0 > self.entries[index.0].expires_at_ms
    }

    /// Estimated memory of a key and its value, bytes.
    pub(crate) fn entry_bytes(&self, index: KeyIndex) -> usize {
        ENTRY_BYTES + heap_bytes(self.key(index)) + self.value(index).heap_bytes()
    }

    /// The `nth` key of the table, for a random pick.
    pub(crate) fn nth(&self, nth: usize) -> Option<KeyIndex> {
        (nth < self.len()).then_some(KeyIndex(nth))
    }

    /// The `nth` of the keys with an expiry, for a random pick.
    pub(crate) fn nth_expiring(&self, nth: usize) -> Option<KeyIndex> {
        let (_, key) = self.expiries.nth(nth)?;
        self.find(key)
    }

    /// The index of every key, in table order.
    pub(crate) fn indices(&self) -> impl Iterator<Item = KeyIndex> + use<> {
        (0..self.len()).map(KeyIndex)
    }

    /// Adds a key with a string value, unless the key exists, expired or not. This needs only one
    /// lookup in the table.
    pub(crate) fn insert_new(&mut self, key: &Word, value: &Word) -> bool {
        self.grow();
        let map::Entry::Vacant(vacant) = self.entries.entry(key.clone()) else {
            return false;
        };
        let (slot, index) = (key_slot(key), vacant.index());
        let value = Value::String(value.clone());
        self.used_bytes += ENTRY_BYTES + heap_bytes(key) + value.heap_bytes();
        vacant.insert(Entry::new(value, slot, self.clock));
        self.link(index, slot);
        true
    }

    /// Makes room for one more key. A small table grows to four times its size, because moving its
    /// entries costs more than filling it.
    fn grow(&mut self) {
        let len = self.len();
        if len == self.entries.capacity() && GROWS_FAST.contains(&len) {
            self.entries.reserve(3 * len);
        }
    }

    /// Adds a key that must not exist yet.
    pub(crate) fn insert(
        &mut self,
        key: Word,
        value: Value,
        expires_at_ms: Option<i64>,
    ) -> KeyIndex {
        if self.notes_ready {
            self.note_ready(&key, &value);
        }
        self.grow();
        let slot = key_slot(&key);
        self.used_bytes += ENTRY_BYTES + heap_bytes(&key) + value.heap_bytes();
        let entry = Entry::new(value, slot, self.clock);
        let (index, replaced) = self.entries.insert_full(key, entry);
        assert!(replaced.is_none(), "the key was there already");
        self.link(index, slot);
        if expires_at_ms.is_some() {
            self.set_expiry(KeyIndex(index), expires_at_ms);
        }
        KeyIndex(index)
    }

    /// Starts or stops recording the keys that get a value for which a client may be waiting.
    pub(crate) fn note_ready_keys(&mut self, notes: bool) {
        self.notes_ready = notes;
        if !notes {
            self.ready.clear();
        }
    }

    pub(crate) const fn has_ready_keys(&self) -> bool {
        !self.ready.is_empty()
    }

    /// Takes the recorded keys, the oldest first.
    pub(crate) fn take_ready_keys(&mut self) -> Vec<Word> {
        std::mem::take(&mut self.ready)
    }

    fn note_ready(&mut self, key: &Word, value: &Value) {
        if matches!(
            value,
            Value::List(_) | Value::SortedSet(_) | Value::Stream(_)
        ) {
            self.signal_ready(key);
        }
    }

    /// Consumer groups stop waiting when their stream is deleted or replaced.
    #[cold]
    fn note_removal(&mut self, index: KeyIndex) {
        if self.value(index).as_stream().is_some() {
            self.signal_ready(&self.key(index).clone());
        }
    }

    /// Makes the clients that wait for a key look at it again (`signalKeyAsReady`).
    pub(crate) fn signal_ready(&mut self, key: &Word) {
        if self.notes_ready && !self.ready.contains(key) {
            self.ready.push(key.clone());
        }
    }

    /// Replaces a value and keeps the expiry (`dbOverwrite`).
    pub(crate) fn set_value(&mut self, index: KeyIndex, value: Value) {
        if self.notes_ready {
            self.note_removal(index);
            let key = self.key(index).clone();
            self.note_ready(&key, &value);
        }
        self.used_bytes += value.heap_bytes();
        let entry = &mut self.entries[index.0];
        if !self.clock.counts_uses() {
            entry.used = self.clock.stamp();
        }
        entry.made = Made::Whole;
        let old = std::mem::replace(&mut entry.value, value);
        self.used_bytes -= old.heap_bytes();
    }

    /// Records how a string was created.
    pub(crate) fn set_made(&mut self, index: KeyIndex, made: Made) {
        self.entries[index.0].made = made;
    }

    /// How a string was created.
    pub(crate) fn made(&self, index: KeyIndex) -> Made {
        self.entries[index.0].made
    }

    /// Changes a value in place.
    pub(crate) fn change<T>(&mut self, index: KeyIndex, change: impl FnOnce(&mut Value) -> T) -> T {
        let value = &mut self.entries[index.0].value;
        let before = value.heap_bytes();
        let result = change(value);
        self.used_bytes += value.heap_bytes();
        self.used_bytes -= before;
        result
    }

    /// Sets or removes an expiry. Returns whether there was one before (`setExpire`,
    /// `removeExpire`).
    pub(crate) fn set_expiry(&mut self, index: KeyIndex, expires_at_ms: Option<i64>) -> bool {
        let new = expires_at_ms.map_or(NEVER, |at_ms| at_ms.min(NEVER - 1));
        let old = std::mem::replace(&mut self.entries[index.0].expires_at_ms, new);
        if old != new {
            let key = self.key(index).clone();
            if old != NEVER {
                self.expiries.remove(&(old, key.clone()));
            }
            if new != NEVER {
                self.expiries.insert((new, key));
            }
        }
        old != NEVER
    }

    pub(crate) fn remove_at(&mut self, index: KeyIndex) {
        if self.notes_ready {
            self.note_removal(index);
        }
        self.set_expiry(index, None);
        self.unlink(index.0);
        let last = self.len() - 1;
        let Some((key, entry)) = self.entries.swap_remove_index(index.0) else {
            return;
        };
        self.used_bytes -= ENTRY_BYTES + heap_bytes(&key) + entry.value.heap_bytes();
        if index.0 != last {
            self.relink(index.0);
        }
    }

    /// The expired key with the earliest expiry, if there is one.
    pub(crate) fn first_expired(&self, now: WallMillis) -> Option<Word> {
        let (at_ms, key) = self.expiries.nth(0)?;
        (now.0 > *at_ms).then(|| key.clone())
    }

    /// Returns some keys and the next cursor, which is 0 at the end (`dictScan`).
    ///
    /// The scan goes from the end of the table to its start, and the cursor is the number of keys
    /// not yet visited. When a key is removed, the last key of the table moves to its index. So
    /// keys only move towards the start, and only from the part that was already visited. Therefore
    /// a scan can return a key twice, but never misses one.
    pub(crate) fn scan(&self, cursor: u64, count: usize) -> (u64, Vec<Word>) {
        let (rest, indices) = scan_indices(self.len(), cursor, count);
        let keys = indices.map(|index| self.key(KeyIndex(index)).clone());
        (rest, keys.collect())
    }
}

/// The indices that a scan of a table of `len` entries visits next, and the next cursor.
fn scan_indices(len: usize, cursor: u64, count: usize) -> (u64, std::iter::Rev<Range<usize>>) {
    let unseen = match usize::try_from(cursor) {
        Ok(0) | Err(_) => len,
        Ok(cursor) => cursor.min(len),
    };
    let rest = unseen.saturating_sub(count);
    (rest as u64, (rest..unseen).rev())
}

impl Entry {
    fn new(value: Value, slot: Slot, clock: AccessClock) -> Self {
        Self {
            value,
            expires_at_ms: NEVER,
            slot,
            links: Links::default(),
            used: clock.stamp(),
            made: Made::Whole,
        }
    }

    const fn expiry(&self) -> Option<i64> {
        if self.expires_at_ms == NEVER {
            None
        } else {
            Some(self.expires_at_ms)
        }
    }
}
