//! What clients got from some slots at some time: a success, or which error.

use std::cmp::Reverse;

use litemap::LiteMap;
use redrill_node::SlotRange;
use redrill_sim::log::trace::ErrorCode;
use redrill_sim::trace::{NodeNumber, Outcome};
use serde::{Deserialize, Serialize};

use super::{Clients, Finished};
use crate::history::{NOTABLE_US, Span};

/// Operations are ordered by their ends. We do not look for one that took longer than this beyond a span.
const LONGEST_US: u64 = 10 * NOTABLE_US;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) enum ClientError {
    ClusterDown,
    Reply(ErrorCode),
    /// It could not be made, or it broke.
    NoConnection,
    Timeout,
    Redirects,
}

impl ClientError {
    /// An older log has no `code`.
    pub(crate) fn of(outcome: Outcome, code: Option<ErrorCode>) -> Option<Self> {
        Some(match outcome {
            Outcome::Ok => return None,
            Outcome::Timeout => Self::Timeout,
            Outcome::Unreachable | Outcome::Lost => Self::NoConnection,
            Outcome::ClusterDown => Self::ClusterDown,
            Outcome::TooManyRedirects => Self::Redirects,
            Outcome::Error => Self::Reply(code.unwrap_or(ErrorCode::Other)),
        })
    }
}

/// Of the writes or the reads that were sent during a span.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct Replies {
    /// They succeeded before the span was over.
    pub(crate) served: u64,
    /// They succeeded afterwards.
    pub(crate) delayed: u64,
    pub(crate) failed: u64,
    /// Those of them that failed before the span was over.
    pub(crate) failed_in_time: u64,
    /// From the first that failed to the last, by when they were sent.
    pub(crate) failing: Option<Span>,
}

impl Clients {
    pub(crate) fn replies(&self, is_write: bool, slots: &[SlotRange], span: Span) -> Replies {
        let mut replies = Replies::default();
        for operation in self.sent(is_write, slots, span) {
            if !operation.is_ok() {
                replies.failed += 1;
                let sent_us = operation.issued_us;
                let failing = replies.failing.unwrap_or(Span::new(sent_us, sent_us));
                replies.failing = Some(Span::new(
                    failing.from_us.min(sent_us),
                    failing.to_us.max(sent_us),
                ));
                replies.failed_in_time += u64::from(operation.at_us < span.to_us);
            } else if operation.at_us >= span.to_us {
                replies.delayed += 1;
            } else if operation.issued_us >= span.from_us {
                replies.served += 1;
            }
        }
        replies
    }

    /// When this error first arrived.
    pub(crate) fn first_with(
        &self,
        error: ClientError,
        slots: &[SlotRange],
        span: Span,
    ) -> Option<u64> {
        let all = self
            .sent(true, slots, span)
            .chain(self.sent(false, slots, span));
        let meant = all.filter(|operation| operation.error == Some(error));
        meant.map(|operation| operation.at_us).min()
    }

    /// The shard of each write or read that has failed, and when it was sent.
    pub(crate) fn failed(&self, is_write: bool) -> impl Iterator<Item = (NodeNumber, u64)> + Clone {
        let failed = self
            .all(is_write)
            .iter()
            .filter(|operation| !operation.is_ok() && !operation.is_connect);
        failed
            .filter_map(|operation| Some((self.routes.shard(operation.slot)?, operation.issued_us)))
    }

    /// How often each came, the most frequent first.
    pub(crate) fn errors(&self) -> Vec<(ClientError, u64)> {
        let mut counts: LiteMap<ClientError, u64> = LiteMap::new();
        let sent = self
            .writes
            .iter()
            .chain(&self.reads)
            .filter(|operation| !operation.is_connect);
        for error in sent.filter_map(|operation| operation.error) {
            *counts.entry(error).or_default() += 1;
        }
        let mut counts = counts.into_tuple_vec();
        counts.sort_by_key(|(_, count)| Reverse(*count));
        counts
    }

    /// Also those that were still in flight when the span began.
    fn sent(
        &self,
        is_write: bool,
        slots: &[SlotRange],
        span: Span,
    ) -> impl Iterator<Item = &Finished> {
        let all = self.all(is_write);
        let later = all[all.partition_point(|operation| operation.at_us < span.from_us)..].iter();
        later
            .take_while(move |operation| operation.at_us < span.to_us.saturating_add(LONGEST_US))
            .filter(move |operation| {
                operation.issued_us < span.to_us
                    && slots.iter().any(|range| range.contains(operation.slot))
            })
    }
}
