//! The value type of streams.

mod block;
mod group;
mod id;

use std::collections::{BTreeMap, VecDeque};

pub(crate) use self::block::{Block, StreamEntry};
pub(crate) use self::group::{Consumer, Delivery, Group};
pub(crate) use self::id::StreamId;
use super::Limits;
use super::memory::COLLECTION_BYTES;
use crate::word::Word;

/// A log of entries, and the consumer groups that read it. Unlike other collections, it exists without entries.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Stream {
    pub(crate) log: Log,
    pub(crate) groups: BTreeMap<Word, Group>,
    pub(crate) idempotence: Idempotence,
}

/// The entries of a stream, by ascending id.
#[derive(Clone, PartialEq, Debug, Default)]
pub(crate) struct Log {
    blocks: VecDeque<Block>,
    len: usize,
    heap_bytes: usize,
    /// New entries need a higher id.
    pub(crate) last_id: StreamId,
    /// The highest id that `XDEL` has deleted.
    pub(crate) max_deleted_id: StreamId,
    /// Number of entries that were ever added.
    pub(crate) entries_added: i64,
}

/// Settings and counters of `XADD ... IDMP` (Redis 8.6). We only keep them for snapshots and `XINFO`.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct Idempotence {
    pub(crate) duration_s: u64,
    pub(crate) max_size: u64,
    pub(crate) added: u64,
    pub(crate) duplicates: u64,
}

impl Default for Idempotence {
    fn default() -> Self {
        Self {
            duration_s: 100,
            max_size: 100,
            added: 0,
            duplicates: 0,
        }
    }
}

/// Which entries remain when a stream is trimmed.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Threshold {
    MaxLen(usize),
    MinId(StreamId),
}

impl Stream {
    /// Estimated heap memory, bytes.
    pub(super) fn heap_bytes(&self) -> usize {
        let groups: usize = self.groups.values().map(Group::heap_bytes).sum();
        COLLECTION_BYTES + self.log.heap_bytes + groups
    }
}

impl Log {
    pub(crate) const fn len(&self) -> usize {
        self.len
    }

    pub(crate) const fn blocks(&self) -> &VecDeque<Block> {
        &self.blocks
    }

    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = &StreamEntry> {
        self.blocks.iter().flat_map(Block::iter)
    }

    /// The entries from `start` to `end`, both included.
    pub(crate) fn range(
        &self,
        start: StreamId,
        end: StreamId,
    ) -> impl DoubleEndedIterator<Item = &StreamEntry> {
        let first = self.blocks_up_to(start).saturating_sub(1);
        let blocks = self.blocks.range(first..self.blocks_up_to(end).max(first));
        blocks
            .flat_map(Block::iter)
            .filter(move |entry| (start..=end).contains(&entry.id))
    }

    pub(crate) fn after(&self, id: StreamId) -> impl Iterator<Item = &StreamEntry> {
        self.range(id, StreamId::MAX)
            .skip_while(move |entry| entry.id == id)
    }

    pub(crate) fn get(&self, id: StreamId) -> Option<&StreamEntry> {
        self.range(id, id).next()
    }

    /// The id of the oldest entry; zero if there is none.
    pub(crate) fn first_id(&self) -> StreamId {
        self.iter().next().map_or(StreamId::ZERO, |entry| entry.id)
    }

    /// The id of the newest entry that still exists; zero if there is none.
    pub(crate) fn top_id(&self) -> StreamId {
        self.iter()
            .next_back()
            .map_or(StreamId::ZERO, |entry| entry.id)
    }

    /// Adds an entry whose id is higher than [`Log::last_id`] (`streamAppendItem`).
    pub(crate) fn push(&mut self, id: StreamId, words: &[Word], limits: &Limits) {
        // `XSETID` can go back before a block that has only deleted entries.
        while self.blocks.back().is_some_and(|last| last.first_id() >= id) {
            self.remove_block(self.blocks.len() - 1);
        }
        let entry = StreamEntry::new(id, words);
        self.heap_bytes += entry.heap_bytes();
        match self.blocks.back_mut() {
            Some(last) if last.has_room(words, limits) => last.push(entry),
            Some(_) | None => self.blocks.push_back(Block::new(entry)),
        }
        self.len += 1;
        self.last_id = id;
        self.entries_added = self.entries_added.wrapping_add(1);
    }

    /// Adds a block of a snapshot. Returns false if it does not come after the others.
    pub(crate) fn push_block(&mut self, block: Block) -> bool {
        let end = |last: &Block| {
            last.iter()
                .next_back()
                .map_or(last.first_id(), |entry| entry.id)
        };
        if block.first_id() <= self.blocks.back().map_or(StreamId::ZERO, end) {
            return false;
        }
        self.len += block.len();
        self.heap_bytes += block.heap_bytes();
        self.blocks.push_back(block);
        true
    }

    /// Returns whether the entry existed.
    pub(crate) fn delete(&mut self, id: StreamId) -> bool {
        let Some(index) = self.blocks_up_to(id).checked_sub(1) else {
            return false;
        };
        if self.blocks[index].delete(1, |held| held == id) == 0 {
            return false;
        }
        self.len -= 1;
        self.max_deleted_id = self.max_deleted_id.max(id);
        if self.blocks[index].len() == 0 {
            self.remove_block(index);
        }
        true
    }

    /// Removes the blocks that are completely below a threshold, with at most `max` entries.
    pub(crate) fn trim_blocks(&mut self, threshold: Threshold, max: usize) {
        let min_len = self.len.saturating_sub(max);
        while let Some(first) = self.blocks.front() {
            let rest = self.len - first.len();
            let is_below = match threshold {
                Threshold::MaxLen(len) => self.len > len && rest >= len,
                Threshold::MinId(id) => first.last_id() < id,
            };
            if !is_below || rest < min_len {
                break;
            }
            self.remove_block(0);
        }
    }

    /// Removes all entries below a threshold.
    pub(crate) fn trim(&mut self, threshold: Threshold) {
        self.trim_blocks(threshold, usize::MAX);
        if let Some(first) = self.blocks.front_mut() {
            self.len -= match threshold {
                Threshold::MaxLen(len) => first.delete(self.len.saturating_sub(len), |_| true),
                Threshold::MinId(min) => first.delete(usize::MAX, |id| id < min),
            };
        }
    }

    /// Number of entries that were ever added up to an id, if that follows without counting them
    /// (`streamEstimateDistanceFromFirstEverEntry`).
    pub(crate) fn added_up_to(&self, id: StreamId) -> Option<i64> {
        if self.entries_added == 0 || id == self.last_id || (self.len == 0 && id < self.last_id) {
            return Some(self.entries_added);
        }
        let first = self.first_id();
        let removed = self.entries_added.wrapping_sub(self.len as i64);
        (id <= first && self.max_deleted_id < first)
            .then(|| removed.wrapping_add((id == first).into()))
    }

    /// Number of blocks that begin at or before an id.
    fn blocks_up_to(&self, id: StreamId) -> usize {
        self.blocks.partition_point(|block| block.first_id() <= id)
    }

    fn remove_block(&mut self, index: usize) {
        if let Some(block) = self.blocks.remove(index) {
            self.len -= block.len();
            self.heap_bytes -= block.heap_bytes();
        }
    }
}
