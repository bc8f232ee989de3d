//! What the reads of the built-in clients returned.
//!
//! [`Operation`] is released, and has no field for it. So a log in memory has one list for all reads, in the record before
//! its last one. That costs 24 bytes for each read, and checkers see no further records. In a saved log, each value is the
//! field `returned` in the line of its operation, which older releases ignore.

use serde::{Deserialize, Serialize};

use super::hidden_event::HiddenEvent;
use super::refusals::Refusal;
use super::trace::{ClientNumber, Event, Operation, Record, Trace};

/// The reply to a successful read.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Read {
    pub client: ClientNumber,
    /// As in its [`Operation`].
    pub number: u32,
    /// [`Operation::write`] of the write that set the value; `None` if the key did not exist.
    pub returned: Option<u64>,
}

/// Finds the [`Read`] of each operation. It must see them in the order of the log.
#[derive(Debug)]
pub struct Reads<'a> {
    left: &'a [Read],
}

impl<'a> Reads<'a> {
    #[must_use]
    pub fn of(trace: &'a Trace) -> Self {
        let mut records = trace.records.iter().rev();
        let left = records.find_map(|record| record.event.reads());
        Self {
            left: left.unwrap_or_default(),
        }
    }

    /// Whether no further operation has one.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.left.is_empty()
    }

    /// `None` for a write, a failed read, and a read whose reply the log does not have.
    pub fn take(&mut self, operation: &Operation) -> Option<Read> {
        let (next, later) = self.left.split_first()?;
        if next.client != operation.client || next.number != operation.number {
            return None;
        }
        self.left = later;
        Some(*next)
    }
}

impl Event {
    pub(crate) fn reads(&self) -> Option<&[Read]> {
        let HiddenEvent::Replies { reads, .. } = self.hidden()? else {
            return None;
        };
        Some(reads)
    }
}

impl Trace {
    /// The number of records that get a line in a saved log.
    #[doc(hidden)]
    #[must_use]
    pub fn saved_records(&self) -> usize {
        let before_last = self.records.iter().nth_back(1);
        let has_reads = before_last.is_some_and(|record| record.event.reads().is_some());
        self.records.len() - usize::from(has_reads)
    }
}

/// Adds both lists to a complete log. The last record stays the last, because it says how the run ended.
pub(super) fn add(reads: Vec<Read>, refusals: Vec<Refusal>, records: &mut Vec<Record>) {
    if !(reads.is_empty() && refusals.is_empty())
        && let Some(last) = records.pop()
    {
        let list = Record {
            at_us: last.at_us,
            event: HiddenEvent::Replies { reads, refusals }.into(),
        };
        records.extend([list, last]);
    }
}
