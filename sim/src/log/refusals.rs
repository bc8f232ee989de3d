//! The error behind each [`Outcome::Error`](super::trace::Outcome::Error).
//!
//! [`Operation`] is released, so these travel as the values of [reads](super::reads) do: in one list in memory, and in a
//! saved log as the field `refusal` of their operation. Older logs do not have it.

use serde::{Deserialize, Serialize};

use super::hidden_event::HiddenEvent;
use super::trace::{ClientNumber, Operation, Trace};

/// The first word of an error reply.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub enum ErrorCode {
    Busy,
    Loading,
    MasterDown,
    Misconf,
    NoAuth,
    NoReplicas,
    Oom,
    ReadOnly,
    TryAgain,
    /// Not an error reply: `WAIT` has returned with too few replicas.
    Wait,
    #[serde(other)]
    Other,
}

impl ErrorCode {
    const REPLIES: [(Self, &'static str); 9] = [
        (Self::Busy, "BUSY"),
        (Self::Loading, "LOADING"),
        (Self::MasterDown, "MASTERDOWN"),
        (Self::Misconf, "MISCONF"),
        (Self::NoAuth, "NOAUTH"),
        (Self::NoReplicas, "NOREPLICAS"),
        (Self::Oom, "OOM"),
        (Self::ReadOnly, "READONLY"),
        (Self::TryAgain, "TRYAGAIN"),
    ];

    pub(crate) fn of(reply: &str) -> Self {
        let first = reply.split(' ').next();
        let known = Self::REPLIES.iter().find(|(_, word)| Some(*word) == first);
        known.map_or(Self::Other, |(code, _)| *code)
    }

    /// As the server sends it.
    #[must_use]
    pub fn word(self) -> Option<&'static str> {
        let known = Self::REPLIES.iter().find(|(code, _)| *code == self);
        known.map(|(_, word)| *word)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Refusal {
    client: ClientNumber,
    /// As in its [`Operation`].
    number: u32,
    code: ErrorCode,
}

impl Refusal {
    pub(crate) const fn of(operation: &Operation, code: ErrorCode) -> Self {
        Self {
            client: operation.client,
            number: operation.number,
            code,
        }
    }
}

/// Finds the error of each operation. It must see all of them, in the order of the log.
#[derive(Debug)]
pub struct Refusals<'a> {
    left: &'a [Refusal],
}

impl<'a> Refusals<'a> {
    #[must_use]
    pub fn of(trace: &'a Trace) -> Self {
        let left = trace.records.iter().rev().find_map(|record| {
            let HiddenEvent::Replies { refusals, .. } = record.event.hidden()? else {
                return None;
            };
            Some(&refusals[..])
        });
        Self {
            left: left.unwrap_or_default(),
        }
    }

    pub fn take(&mut self, operation: &Operation) -> Option<ErrorCode> {
        let (next, later) = self.left.split_first()?;
        if *next != Refusal::of(operation, next.code) {
            return None;
        }
        self.left = later;
        Some(next.code)
    }
}
