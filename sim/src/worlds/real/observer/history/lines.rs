//! Which writes of users' clients a server has.
//!
//! A service overwrites, deletes and expires its keys, so one key says little: a lock is gone both before it was taken and after
//! it was released. We use two things instead. A *line* is the writes that one master has executed on top of the data with which
//! it began; a replica has the line of the master that it last synced with. And a value that is new on its line proves that the
//! server has come that far. From the last such proof we go on as long as all keys agree.
//!
//! The trade-off: writes that undo each other count as kept even if both were lost, because the data are the same.

use redrill_node::{Fact, KeyspaceChange, Reply, Word, key_digest};
use rustc_hash::{FxHashMap, FxHashSet};

use super::{Execution, History, KeyState, UNKNOWN_VERSION};
use crate::log::trace::NodeNumber;
use crate::worlds::real::questions::{KeyDescription, Questions};

/// A digest reads the whole key, so a list that grows would take quadratic time. Servers may read this many bytes for us, and
/// so many more for each byte that clients send.
const DIGEST_BYTES: (i64, i64) = (200 << 20, 1_000);

/// After a script, we look for the keys of at least this many writes.
const LATEST_WRITES: usize = 16;

pub(super) struct Lines {
    /// For each line, the version of the data with which it began.
    parents: Vec<u64>,
    /// By node.
    present: Vec<usize>,
    pub(super) masters: Vec<NodeNumber>,
    /// The last digest of a key and whether it expires, by its line and the digest of its name.
    latest: FxHashMap<(usize, u64), (u64, bool)>,
    /// Whether a command that we do not know may write, by its name.
    unknown: FxHashMap<Vec<u8>, bool>,
    bytes_left: i64,
}

impl Lines {
    pub(super) fn new(nodes: usize) -> Self {
        Self {
            parents: vec![0],
            present: vec![0; nodes],
            masters: (0..nodes as NodeNumber).collect(),
            latest: FxHashMap::default(),
            unknown: FxHashMap::default(),
            bytes_left: DIGEST_BYTES.0,
        }
    }

    pub(super) fn has_programs(&self) -> bool {
        !self.latest.is_empty()
    }

    pub(super) fn of(&self, node: NodeNumber) -> usize {
        self.present[usize::from(node)]
    }
}

impl KeyState {
    fn summary(&self) -> (u64, bool) {
        (self.digest, self.expires_us != u64::MAX)
    }
}

impl History {
    pub(in super::super) fn may_write(
        &mut self,
        name: &[u8],
        questions: &mut Questions<'_, '_>,
    ) -> bool {
        let known = self.lines.unknown.entry(name.to_ascii_uppercase());
        *known.or_insert_with(|| {
            let replies = questions.ask(&[[&b"COMMAND"[..], b"INFO", name]]);
            let flags = replies
                .as_ref()
                .and_then(|it| element(element(it.first()?, 0)?, 2));
            let write = Reply::Simple("write".into());
            !matches!(flags, Some(Reply::Array(flags)) if !flags.contains(&write))
        })
    }

    /// What some keys contain now. `sent_bytes` is the size of the command that has written them. Each key is read only
    /// once into `seen`, because a pipeline can write a large one thousands of times in a turn.
    pub(in super::super) fn look_at(
        &mut self,
        keys: &[&Word],
        sent_bytes: usize,
        seen: &mut FxHashMap<Word, KeyDescription>,
        questions: &mut Questions<'_, '_>,
    ) -> Vec<KeyState> {
        let new = Vec::from_iter(keys.iter().copied().filter(|it| !seen.contains_key(*it)));
        let found = questions.describe_keys(&new);
        let bytes: i64 = found.iter().flatten().map(|it| it.bytes).sum();
        self.lines.bytes_left += sent_bytes as i64 * DIGEST_BYTES.1 - bytes;
        self.misses_writes |= found.is_none() || self.lines.bytes_left < 0;
        seen.extend(new.into_iter().cloned().zip(found.into_iter().flatten()));
        let state = |key: &&Word| {
            seen.get(*key).map(|it| KeyState {
                key: Word::copy_from_slice(key),
                digest: it.digest,
                expires_us: it.expires_us,
            })
        };
        keys.iter().filter_map(state).collect()
    }

    /// The keys that a script has just deleted without declaring them. Only the latest keys decide which writes a server has,
    /// so we go back until we find no more.
    pub(in super::super) fn deleted_by_script(
        &self,
        node: NodeNumber,
        seen: &FxHashMap<Word, KeyDescription>,
        questions: &mut Questions<'_, '_>,
    ) -> Vec<KeyState> {
        let (line, now_us) = (self.lines.of(node), questions.outside.now_us);
        let mut executions = self.executions.iter().rev().filter(|it| it.line == line);
        let (mut asked, mut deleted) = (FxHashSet::default(), Vec::new());
        loop {
            let states = executions
                .by_ref()
                .take(LATEST_WRITES + deleted.len())
                .flat_map(|it| &it.keys);
            let latest = states.filter(|it| !seen.contains_key(&it.key) && asked.insert(&it.key));
            let keys = Vec::from_iter(
                latest
                    .filter(|it| it.digest != 0 && it.expires_us > now_us)
                    .map(|it| &it.key),
            );
            let commands = Vec::from_iter(keys.iter().map(|key| [&b"EXISTS"[..], &key[..]]));
            let replies = (!keys.is_empty())
                .then(|| questions.ask(&commands))
                .flatten();
            let gone = (keys.iter().zip(replies.unwrap_or_default()))
                .filter(|it| it.1 == Reply::Integer(0));
            let before = deleted.len();
            deleted.extend(gone.flat_map(|it| KeyState::of(it.0, 0, u64::MAX)));
            if deleted.len() == before {
                return deleted;
            }
        }
    }

    /// Whether some keys may have been different before.
    pub(in super::super) fn differs(&self, node: NodeNumber, states: &[KeyState]) -> bool {
        let before = |it: &KeyState| {
            self.lines
                .latest
                .get(&(self.lines.of(node), key_digest(&it.key)))
        };
        states.iter().any(|it| before(it) != Some(&it.summary()))
    }

    pub(in super::super) fn changed(
        &mut self,
        node: NodeNumber,
        write: u64,
        states: Vec<KeyState>,
    ) -> Fact {
        let line = self.lines.of(node);
        let each = states
            .iter()
            .map(|it| ((line, key_digest(&it.key)), it.summary()));
        self.lines.latest.extend(each);
        self.executed(node, write, states)
    }

    pub(in super::super) fn begin_line(&mut self, node: NodeNumber, version: u64) {
        self.lines.present[usize::from(node)] = self.lines.parents.len();
        self.lines.parents.push(version);
    }

    /// The version of the data of a node that have just changed in this way; `None` if it does not answer.
    pub(in super::super) fn version_after(
        &mut self,
        why: KeyspaceChange,
        node: NodeNumber,
        questions: &mut Questions<'_, '_>,
    ) -> Option<u64> {
        if matches!(why, KeyspaceChange::Copied | KeyspaceChange::Continued) {
            self.lines.present[usize::from(node)] =
                self.lines.of(self.lines.masters[usize::from(node)]);
        }
        // Without programs we assume nothing, so that data from a wrong place show.
        let version = if self.lines.has_programs() {
            version_on(&self.line_of(node), questions)?
        } else {
            self.version_of(node, questions)?
        };
        // What a node has loaded matters only if it stays a master.
        self.lacks_a_version |= version == UNKNOWN_VERSION && why != KeyspaceChange::Loaded;
        if matches!(why, KeyspaceChange::Loaded | KeyspaceChange::Released) {
            self.begin_line(node, version);
        }
        Some(version)
    }

    /// Whether a node has replicated from the master that executed the write with this index, or from a successor.
    pub(super) fn can_have(&self, node: NodeNumber, index: usize) -> bool {
        self.line_of(node)
            .iter()
            .any(|(version, _)| *version == index as u64 + 1)
    }

    /// All writes that a node can have, each with its version, the oldest first.
    fn line_of(&self, node: NodeNumber) -> Vec<(u64, &Execution)> {
        let (mut line, mut writes) = (self.lines.of(node), Vec::new());
        for (index, execution) in self.executions.iter().enumerate().rev() {
            let version = index as u64 + 1;
            if version == self.lines.parents[line] {
                line = execution.line;
            }
            writes.extend((execution.line == line).then_some((version, execution)));
        }
        writes.reverse();
        writes
    }
}

fn element(reply: &Reply, index: usize) -> Option<&Reply> {
    match reply {
        Reply::Array(elements) => elements.get(index),
        _ => None,
    }
}

/// How far along a line a server has come.
fn version_on(line: &[(u64, &Execution)], questions: &mut Questions<'_, '_>) -> Option<u64> {
    let mut values: FxHashSet<(&[u8], u64)> = FxHashSet::default();
    let new_values: Vec<Vec<&KeyState>> = (line.iter())
        .map(|(_, it)| {
            let keys = it.keys.iter();
            keys.filter(|it| values.insert((&it.key, it.digest)) && it.digest != 0)
                .collect()
        })
        .collect();
    let (mut found, mut start) = (FxHashMap::<&[u8], u64>::default(), line.len());
    let now_us = questions.outside.now_us;
    // A value that we do not know comes from a write that we have not seen, such as a script's to an undeclared key.
    let agrees = |it: &KeyState, found: u64| match found {
        0 => it.digest == 0 || it.expires_us <= now_us,
        _ => found == it.digest || !values.contains(&(&it.key[..], found)),
    };
    let mut proof = None;
    while proof.is_none() && start > 0 {
        let batch = start.saturating_sub((line.len() - start).clamp(8, 512))..start;
        let keys = line[batch.clone()]
            .iter()
            .flat_map(|it| &it.1.keys)
            .map(|it| &it.key);
        let mut keys = Vec::from_iter(keys.filter(|it| !found.contains_key(&it[..])));
        keys.sort_unstable();
        keys.dedup();
        let digests = questions.value_digests(keys.iter().copied())?;
        found.extend(keys.iter().map(|it| &it[..]).zip(digests));
        // One key is enough: later writes may have changed the others.
        let is_there = |it: &&KeyState| found.get(&it.key[..]) == Some(&it.digest);
        start = batch.start;
        proof = batch.rev().find(|at| new_values[*at].iter().any(is_there));
    }
    let (mut version, mut different) = (proof.map_or(0, |at| line[at].0), FxHashSet::default());
    for (later, execution) in &line[proof.map_or(0, |at| at + 1)..] {
        if execution.keys.is_empty() {
            different.clear();
        }
        for state in &execution.keys {
            match agrees(state, *found.get(&state.key[..])?) {
                true => different.remove(&state.key[..]),
                false => different.insert(&state.key[..]),
            };
        }
        if different.is_empty() {
            version = *later;
        }
    }
    Some(version)
}
