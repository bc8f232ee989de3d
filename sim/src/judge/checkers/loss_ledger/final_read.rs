//! The second witness: the value that the audit read under a key at the end.
//!
//! It needs no versions, and it notices a server that drops a key which its data should have. But it cannot see behind
//! the last write to the key.

use super::ancestry::Fate;
use super::executions::{Executions, Write};
use crate::log::trace::NodeNumber;

/// What the audit found under a key.
#[derive(Clone, Copy, Debug)]
pub(super) struct Audit {
    pub(super) key: u64,
    pub(super) found: Option<u64>,
    /// `None`: no node answered.
    pub(super) node: Option<NodeNumber>,
    /// Index of the record.
    pub(super) index: usize,
}

#[derive(Clone, Copy)]
pub(super) enum FinalRead<'w> {
    /// The key may be gone or changed for a legal reason, so its value says nothing.
    Meaningless,
    /// The key could not be read, or has a value that no client wrote.
    Failed,
    Missing,
    ValueOf(&'w Write),
}

impl FinalRead<'_> {
    /// What the read alone proves about a write. If two writes overlapped, either may have been the last.
    pub(super) fn fate(self, write: &Write, executions: &Executions) -> Fate {
        match self {
            Self::Missing => Fate::Lost,
            Self::ValueOf(found) if found.index == write.index => Fate::Kept,
            Self::ValueOf(found) if precedes(found, write, executions) => Fate::Lost,
            Self::Meaningless | Self::Failed | Self::ValueOf(_) => Fate::Unknown,
        }
    }
}

/// Whether one write had its last effect before the other was sent. One without an acknowledgement may be executed late.
fn precedes(first: &Write, second: &Write, executions: &Executions) -> bool {
    first.ended_us < second.issued_us
        && match executions.of(first.write).next_back() {
            Some(last) => last.at_us < second.issued_us,
            None => first.acknowledged,
        }
}
