//! The short lines on the cards, over time.

use litemap::LiteMap;
use redrill_sim::trace::NodeNumber;
use serde::Serialize;

/// A card has at most one note of each topic.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Topic {
    Fault,
    Pod,
    Links,
    Address,
    /// The node-timeout runs, or has run out.
    Wait,
    Suspected,
    Failed,
    Sync,
    Slots,
    /// Writes that only lack a second copy.
    Writes,
    /// Writes that will be lost.
    Doomed,
    Lost,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub(super) struct Note {
    pub(super) words: String,
    /// So many of the `of` boxes of its gauge are filled.
    pub(super) done: usize,
    pub(super) of: usize,
    /// The start and the end of a countdown, which comes before the words.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) runs: Option<[u64; 2]>,
}

pub(super) type Change = (u64, NodeNumber, Topic, Option<Note>);

pub(super) struct Notes {
    pub(super) now_us: u64,
    /// Counts change at most once in this time.
    resolution_us: u64,
    changes: Vec<Change>,
    last: LiteMap<(NodeNumber, Topic), usize>,
}

impl Note {
    pub(super) fn plain(words: impl Into<String>) -> Self {
        Self::gauge(words, 0, 0)
    }

    pub(super) fn gauge(words: impl Into<String>, done: usize, of: usize) -> Self {
        Self {
            words: words.into(),
            done,
            of,
            runs: None,
        }
    }
}

impl Notes {
    pub(super) const fn new(resolution_us: u64) -> Self {
        Self {
            now_us: 0,
            resolution_us,
            changes: Vec::new(),
            last: LiteMap::new(),
        }
    }

    pub(super) fn set(&mut self, node: NodeNumber, topic: Topic, note: Option<Note>) {
        let last = self
            .last
            .get(&(node, topic))
            .map(|index| &mut self.changes[*index]);
        let is_count =
            matches!(topic, Topic::Writes | Topic::Doomed | Topic::Slots) && note.is_some();
        match last {
            None if note.is_none() => {}
            Some((.., old)) if *old == note => {}
            Some((at_us, .., old @ Some(_)))
                if is_count && *at_us / self.resolution_us == self.now_us / self.resolution_us =>
            {
                *at_us = self.now_us;
                *old = note;
            }
            Some(_) | None => {
                self.last.insert((node, topic), self.changes.len());
                self.changes.push((self.now_us, node, topic, note));
            }
        }
    }

    /// All piles of writes get the scale of the largest.
    pub(super) fn in_order(mut self) -> Vec<Change> {
        let piles = self.changes.iter_mut();
        let piles = piles.filter(|(_, _, topic, _)| matches!(topic, Topic::Writes | Topic::Doomed));
        let piles: Vec<&mut Note> = piles.filter_map(|(.., note)| note.as_mut()).collect();
        let largest = piles.iter().map(|pile| pile.done).fold(0, usize::max);
        for pile in piles {
            pile.of = largest;
        }
        self.changes.sort_by_key(|(at_us, ..)| *at_us);
        self.changes
    }
}
