//! All writes that servers have executed, and which of them a server has.
//!
//! A real server has no version of its data, and its replication offset is only a claim. But its data are the result of
//! the writes of its shard up to some point, and each write has its own value. So we ask for the keys of the latest
//! writes, going back until it has one. The version of that write is the version of its data.
//!
//! A key that may have expired proves nothing by its absence. If we meet one on the way back, the version is unknown.
//!
//! The writes of a user's client do not have their own values. [`lines`] has what they need.

mod lines;

use std::collections::BTreeSet;
use std::ops::Range;

use redrill_node::{Fact, NodeId, SlotSet, Word, key_digest, key_slot, write_digest};
use rustc_hash::FxHashMap;
use sha1::{Digest, Sha1};

use self::lines::Lines;
use crate::log::trace::NodeNumber;
use crate::worlds::real::questions::Questions;

pub(in crate::worlds::real) struct History {
    /// The version after each is its index plus one.
    executions: Vec<Execution>,
    /// The executions of each atomic import. We do not know in which order its keys arrived.
    imports: Vec<Range<usize>>,
    /// The first execution of each write, by the digests of its key and its value.
    writes: FxHashMap<(u64, u64), usize>,
    /// The same number for nodes that have ever replicated from each other.
    shards: Vec<NodeNumber>,
    pub(in crate::worlds::real) numbers: FxHashMap<NodeId, NodeNumber>,
    lines: Lines,
    /// Whether a user's client has written something that is not in here.
    pub(in crate::worlds::real) misses_writes: bool,
    /// Whether a server has evicted a key.
    pub(in crate::worlds::real) has_evicted: bool,
    /// Whether expired keys have hidden how far a replica had come.
    pub(in crate::worlds::real) lacks_a_version: bool,
}

/// No execution has this version, so checkers do not know where such data come from.
const UNKNOWN_VERSION: u64 = u64::MAX;

struct Execution {
    node: NodeNumber,
    line: usize,
    write: u64,
    /// Its keys afterwards. None if all keys were deleted.
    keys: Vec<KeyState>,
}

pub(super) struct KeyState {
    key: Word,
    /// Of its value; 0 if it does not exist.
    digest: u64,
    /// From this time on it may be gone.
    expires_us: u64,
}

impl History {
    pub(in crate::worlds::real) fn new(ids: impl Iterator<Item = NodeId>) -> Self {
        let numbers: FxHashMap<NodeId, NodeNumber> = ids.zip(0..).collect();
        Self {
            executions: Vec::new(),
            imports: Vec::new(),
            writes: FxHashMap::default(),
            lines: Lines::new(numbers.len()),
            misses_writes: false,
            has_evicted: false,
            lacks_a_version: false,
            shards: (0..numbers.len() as NodeNumber).collect(),
            numbers,
        }
    }

    /// The offset of the last write. It only says in which order writes were executed.
    const fn offset(&self) -> u64 {
        self.executions.len() as u64
    }

    /// The offset at which a node last executed a write.
    pub(super) fn offset_of(&self, node: NodeNumber, write: u64) -> Option<u64> {
        let mut executions = self.executions.iter();
        let index = executions.rposition(|it| (it.node, it.write) == (node, write))?;
        Some(index as u64 + 1)
    }

    pub(super) fn replicates(&mut self, node: NodeNumber, master: NodeId) {
        if let Some(master) = self.numbers.get(&master) {
            self.lines.masters[usize::from(node)] = *master;
            let [old, new] = [node, *master].map(|it| self.shards[usize::from(it)]);
            self.shards
                .iter_mut()
                .filter(|it| **it == old)
                .for_each(|it| *it = new);
        }
    }

    pub(super) fn set(
        &mut self,
        node: NodeNumber,
        key: &Word,
        value: &[u8],
        expires_us: Option<u64>,
    ) -> Fact {
        let digest = value_digest(value, expires_us.is_some());
        self.writes
            .entry((key_digest(key), digest))
            .or_insert(self.executions.len());
        let state = KeyState::of(key, digest, expires_us.unwrap_or(u64::MAX));
        self.executed(node, write_digest(key, value), state)
    }

    /// A key with this digest of its value has moved to a node.
    pub(super) fn restored(
        &mut self,
        node: NodeNumber,
        key: &Word,
        digest: u64,
        questions: &mut Questions<'_, '_>,
    ) -> Option<Fact> {
        if let Some(first) = self.first_execution(key, digest) {
            let state = KeyState::of(key, digest, first.keys.first()?.expires_us);
            return Some(self.executed(node, first.write, state));
        }
        if digest == 0 || !self.lines.has_programs() {
            return None;
        }
        // We cannot name the write of a program's key, but the version must show that it has arrived.
        let expires_us = questions.describe_keys(&[key])?.first()?.expires_us;
        Some(self.changed(node, 0, KeyState::of(key, digest, expires_us)))
    }

    /// Slots have moved to a node at once. No command shows their keys, so we ask for all that were ever written.
    pub(super) fn imported(
        &mut self,
        node: NodeNumber,
        slots: &SlotSet,
        questions: &mut Questions<'_, '_>,
    ) -> Vec<Fact> {
        let written = self.executions.iter().flat_map(|it| &it.keys);
        let written = written.filter(|it| slots.contains(key_slot(&it.key)));
        let keys: BTreeSet<Word> = written.map(|it| it.key.clone()).collect();
        let digests = questions.value_digests(keys.iter()).unwrap_or_default();
        let first = self.executions.len();
        let restored = |(key, digest)| self.restored(node, key, digest, questions);
        let facts = keys.iter().zip(digests).filter_map(restored).collect();
        self.imports.push(first..self.executions.len());
        facts
    }

    pub(super) fn flushed(&mut self, node: NodeNumber) -> Fact {
        self.executed(node, 0, Vec::new())
    }

    /// The write that gave a key a value.
    pub(in crate::worlds::real) fn write_of(&self, key: &[u8], value_digest: u64) -> Option<u64> {
        Some(self.first_execution(key, value_digest)?.write)
    }

    fn first_execution(&self, key: &[u8], value_digest: u64) -> Option<&Execution> {
        self.executions
            .get(*self.writes.get(&(key_digest(key), value_digest))?)
    }

    fn executed(&mut self, node: NodeNumber, write: u64, keys: Vec<KeyState>) -> Fact {
        let line = self.lines.of(node);
        self.executions.push(Execution {
            node,
            line,
            write,
            keys,
        });
        let (offset, version) = (self.offset(), self.offset());
        Fact::Wrote {
            write,
            offset,
            version,
        }
    }

    fn has_all(&self, executions: Range<usize>, questions: &mut Questions<'_, '_>) -> Option<bool> {
        let states = self.executions[executions]
            .iter()
            .flat_map(|execution| &execution.keys);
        let found = questions.value_digests(states.clone().map(|state| &state.key))?;
        Some(states.map(|state| state.digest).eq(found))
    }

    /// The version of the data of a node; `None` if it does not answer.
    fn version_of(&self, node: NodeNumber, questions: &mut Questions<'_, '_>) -> Option<u64> {
        let shard = |node: NodeNumber| self.shards[usize::from(node)];
        let of_shard = || {
            let all = self.executions.iter().enumerate().rev();
            all.filter(|(_, it)| shard(it.node) == shard(node))
        };
        let mut sets = of_shard().filter_map(|(index, it)| Some((index, it.keys.first()?)));
        let mut count = 8;
        let mut partial = 0..0;
        loop {
            let asked: Vec<_> = sets.by_ref().take(count).collect();
            if asked.is_empty() {
                let flush = of_shard().find(|(_, it)| it.keys.is_empty());
                return Some(flush.map_or(0, |(index, _)| index as u64 + 1));
            }
            let found = questions.value_digests(asked.iter().map(|(_, it)| &it.key))?;
            for ((index, state), digest) in asked.into_iter().zip(found) {
                if digest == 0 && state.expires_us <= questions.outside.now_us {
                    return Some(UNKNOWN_VERSION);
                }
                if state.digest != digest || partial.contains(&index) {
                    continue;
                }
                // A snapshot from the middle of an import has any part of its keys. A replica of the source has them all.
                match self.imports.iter().find(|import| import.contains(&index)) {
                    Some(import)
                        if !self.can_have(node, index)
                            || !self.has_all(import.clone(), questions)? =>
                    {
                        partial = import.clone()
                    }
                    Some(_) | None => return Some(index as u64 + 1),
                }
            }
            count = (4 * count).min(2048);
        }
    }
}

impl KeyState {
    fn of(key: &[u8], digest: u64, expires_us: u64) -> Vec<Self> {
        vec![Self {
            key: Word::copy_from_slice(key),
            digest,
            expires_us,
        }]
    }
}

/// The start of what `DEBUG DIGEST-VALUE` says about a string (`xorObjectDigest`).
fn value_digest(value: &[u8], expires: bool) -> u64 {
    let xor = |digest: [u8; 20], bytes: &[u8]| {
        let hash = Sha1::digest(bytes);
        std::array::from_fn(|index| digest[index] ^ hash[index])
    };
    let mix = |digest, bytes| Sha1::digest(xor(digest, bytes)).into();
    let type_of_strings = [0; 4];
    let mut digest: [u8; 20] = mix(mix([0; 20], &type_of_strings), value);
    if expires {
        digest = xor(digest, b"!!expire!!");
    }
    u64::from_be_bytes(std::array::from_fn(|index| digest[index]))
}
