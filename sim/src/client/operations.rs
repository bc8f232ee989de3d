//! Generates the operations of a client: which key, read or write, and which value.

use indexmap::IndexSet;
use rand_distr::{Distribution, Zipf};
use redrill_node::{
    CommandLine, Reply, Slot, SlotSet, Word, key_digest, key_slot, write_digest_of,
};
use rustc_hash::FxBuildHasher;

use super::{Setup, WrittenKey};
use crate::log::trace::ClientNumber;
use crate::log::trace::{Access, Returned};
use crate::machine::rng::{Purpose, Stream};
use crate::scenario::Keys;

/// Number of hash tags for a client that only uses the slots of one node.
const TAGS: usize = 4;

/// How many tags we try to find [`TAGS`] of them. This is enough even if the node has a single
/// slot.
const TRIES: u32 = 1 << 20;

#[derive(Debug)]
pub(super) struct OperationGenerator {
    client: ClientNumber,
    keys: Keys,
    /// Hash tags in the slots that the client may use; `None`: it uses all slots.
    tags: Option<Vec<(String, Slot)>>,
    writes: f64,
    read_from_replicas: bool,
    value_bytes: usize,
    ttl_ms: Option<Word>,
    key_stream: Stream,
    operation_stream: Stream,
    next_number: u32,
    /// All keys that the client has written.
    written: Vec<WrittenKey>,
    /// Which shared keys are in `written`.
    known: KeySet,
    /// A buffer in which keys and values are formatted.
    text: Vec<u8>,
}

/// A set of key indexes. Most drills use few keys, so low indexes are bits in an array, and high
/// ones are in a hash set.
#[derive(Debug, Default)]
struct KeySet {
    near: Vec<u64>,
    far: IndexSet<u64, FxBuildHasher>,
}

impl KeySet {
    /// The bits for these indexes take two megabytes.
    const NEAR: u64 = 1 << 24;

    /// Adds an index. Returns false if it was there.
    fn insert(&mut self, key_index: u64) -> bool {
        if key_index >= Self::NEAR {
            return self.far.insert(key_index);
        }
        let (word, bit) = ((key_index / 64) as usize, 1 << (key_index % 64));
        if self.near.len() <= word {
            self.near.resize(word + 1, 0);
        }
        let is_new = self.near[word] & bit == 0;
        self.near[word] |= bit;
        is_new
    }
}

/// The next operation of a client.
#[derive(Clone, Debug)]
pub(super) struct PlannedOperation {
    pub(super) number: u32,
    /// The index of the key in the key space.
    key_index: u64,
    /// The command, until it is sent for the first time.
    unsent: Option<CommandLine>,
    pub(super) key_digest: u64,
    pub(super) slot: Slot,
    pub(super) access: Access,
    /// Random bits that choose among the master and its replicas; `None`: only the master may
    /// answer.
    pub(super) replica_choice: Option<u64>,
}

impl PlannedOperation {
    /// Keeps what a read has returned. `reply` is no error.
    pub(super) fn succeed(&mut self, reply: &Reply) {
        let Access::Read(returned) = &mut self.access else {
            return;
        };
        if let Reply::Bulk(value) = reply {
            *returned = Returned::Value(write_digest_of(self.key_digest, value));
        } else if *reply == Reply::Nil {
            *returned = Returned::NoKey;
        }
    }
}

impl OperationGenerator {
    pub(super) fn new(setup: &Setup<'_>) -> Self {
        let entity = u64::from(setup.number);
        Self {
            client: setup.number,
            keys: setup.workload.keys,
            tags: setup.spec.only_slots_of.map(|node| {
                let mut slots = SlotSet::new();
                for range in setup
                    .nodes
                    .get(node)
                    .into_iter()
                    .flat_map(|node| &node.slots)
                {
                    for slot in range.first..=range.last {
                        slots.insert(slot);
                    }
                }
                tags_in(&slots, setup.number)
            }),
            writes: setup.workload.writes,
            read_from_replicas: setup.workload.read_from_replicas,
            value_bytes: setup.workload.value_bytes,
            ttl_ms: setup.workload.ttl_ms.map(|ms| ms.to_string().into()),
            key_stream: setup.streams.stream(Purpose::ClientKeys, entity),
            operation_stream: setup.streams.stream(Purpose::ClientOperations, entity),
            next_number: 0,
            written: Vec::new(),
            known: KeySet::default(),
            text: Vec::new(),
        }
    }

    pub(super) fn next(&mut self) -> PlannedOperation {
        let number = self.next_number;
        self.next_number += 1;
        let key_index = self.key_index(number);
        let key = self.key(key_index);
        let slot = match tag_at(&self.tags, key_index) {
            Some(&(_, slot)) => slot,
            None => key_slot(&key),
        };
        // If all operations are writes, we need no random numbers.
        let (is_write, choice) = if self.writes < 1.0 {
            let is_write = self.operation_stream.unit() < self.writes;
            (is_write, self.operation_stream.word())
        } else {
            (true, 0)
        };
        let digest = key_digest(&key);
        let (command, write): (CommandLine, _) = if is_write {
            let is_new = match self.keys {
                Keys::Unique => true,
                Keys::Uniform { .. } | Keys::Zipf { .. } => self.known.insert(key_index),
            };
            // The audit could not tell a key that has expired from one that was lost.
            if is_new && self.ttl_ms.is_none() {
                let key = key.clone();
                self.written.push(WrittenKey { digest, slot, key });
            }
            let value = self.value(number);
            let write = write_digest_of(digest, &value);
            (self.set(key, value), Some(write))
        } else {
            ([Word::from_static(b"GET"), key].into(), None)
        };
        PlannedOperation {
            number,
            key_index,
            unsent: Some(command),
            key_digest: digest,
            slot,
            replica_choice: (!is_write && self.read_from_replicas).then_some(choice),
            access: Access::new(write),
        }
    }

    /// Returns the command and forgets it. For a retry the command is built again: retries are
    /// rare, and keeping every command would cost more.
    pub(super) fn command(&mut self, work: &mut PlannedOperation) -> CommandLine {
        work.unsent.take().unwrap_or_else(|| {
            let key = self.key(work.key_index);
            match work.access.write() {
                Some(_) => {
                    let value = self.value(work.number);
                    self.set(key, value)
                }
                None => [Word::from_static(b"GET"), key].into(),
            }
        })
    }

    fn set(&self, key: Word, value: Word) -> CommandLine {
        let set = Word::from_static(b"SET");
        match self.ttl_ms.clone() {
            None => [set, key, value].into(),
            Some(ttl_ms) => {
                CommandLine::from_iter([set, key, value, Word::from_static(b"PX"), ttl_ms])
            }
        }
    }

    pub(super) fn take_written(&mut self) -> Vec<WrittenKey> {
        std::mem::take(&mut self.written)
    }

    /// Chooses the key of an operation.
    fn key_index(&mut self, number: u32) -> u64 {
        match self.keys {
            Keys::Unique => u64::from(number),
            Keys::Uniform { count } => self.key_stream.below(count.into()),
            Keys::Zipf { count, exponent } => self.zipf(count, exponent),
        }
    }

    fn key(&mut self, key_index: u64) -> Word {
        let client = self.client;
        let tag = tag_at(&self.tags, key_index);
        let key = &mut self.text;
        key.clear();
        if let Some((tag, _)) = tag {
            key.push(b'{');
            key.extend_from_slice(tag.as_bytes());
            key.extend_from_slice(b"}:");
        }
        match self.keys {
            Keys::Unique => put_name(key, client, key_index),
            Keys::Uniform { .. } | Keys::Zipf { .. } => {
                key.extend_from_slice(b"key:");
                put_number(key, key_index);
            }
        }
        Word::copy_from_slice(key)
    }

    /// A random rank from 0. Low ranks are more likely.
    fn zipf(&mut self, count: u32, exponent: f64) -> u64 {
        match Zipf::new(f64::from(count.max(1)), exponent) {
            Ok(zipf) => zipf.sample(&mut self.key_stream) as u64 - 1,
            Err(_) => self.key_stream.below(count.into()),
        }
    }

    /// A value that no other write uses.
    fn value(&mut self, number: u32) -> Word {
        let value = &mut self.text;
        value.clear();
        put_name(value, self.client, number.into());
        if value.len() < self.value_bytes {
            value.resize(self.value_bytes, b'.');
        }
        Word::copy_from_slice(value)
    }
}

/// Appends a name such as `c7:42`.
fn put_name(text: &mut Vec<u8>, client: ClientNumber, number: u64) {
    text.push(b'c');
    put_number(text, client.into());
    text.push(b':');
    put_number(text, number);
}

/// Appends a number in decimal. With `format!`, formatting would take a tenth of a run.
fn put_number(text: &mut Vec<u8>, mut number: u64) {
    let mut digits = [0; 20];
    let mut first = digits.len();
    loop {
        first -= 1;
        digits[first] = b'0' + (number % 10) as u8;
        number /= 10;
        if number == 0 {
            break;
        }
    }
    text.extend_from_slice(&digits[first..]);
}

/// The hash tag for a key, and its slot.
fn tag_at(tags: &Option<Vec<(String, Slot)>>, key_index: u64) -> Option<&(String, Slot)> {
    let tags = tags.as_ref()?;
    tags.get(key_index as usize % tags.len().max(1))
}

fn tags_in(slots: &SlotSet, client: ClientNumber) -> Vec<(String, Slot)> {
    let candidates = (0..TRIES).map(|number| {
        let tag = format!("c{client}-{number}");
        let slot = key_slot(tag.as_bytes());
        (tag, slot)
    });
    candidates
        .filter(|(_, slot)| slots.contains(*slot))
        .take(TAGS)
        .collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_place_is_new_once_near_or_far(
            key_indexes in prop::collection::vec(
                prop_oneof![0..200_u64, KeySet::NEAR - 2..KeySet::NEAR + 2, 0..u64::from(u32::MAX)],
                0..60,
            ),
        ) {
            let (mut known, mut model) = (KeySet::default(), BTreeSet::new());
            for key_index in key_indexes {
                prop_assert_eq!(known.insert(key_index), model.insert(key_index));
            }
        }
    }
}
