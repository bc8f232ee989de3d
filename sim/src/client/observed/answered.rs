//! Takes back the acknowledgement of writes.
//!
//! A write is acknowledged if the application got its reply, and its `WAIT` was satisfied, if it sent one. When the reply
//! arrives, we do not know whether a `WAIT` will follow, or whether the application still waits for its library. So the
//! write is recorded as acknowledged, and its record is corrected later.

use std::ops::Range;

use super::request::{Request, RequestKind};
use crate::log::attempt::End;
use crate::log::recorder::Recorder;
use crate::log::trace::Access;
use crate::log::trace::Outcome;

/// The writes that succeeded on one connection, in their order.
#[derive(Debug, Default)]
pub(super) struct AnsweredWrites {
    writes: Vec<Write>,
    /// Those for which the last `WAIT` failed. The client may repeat it.
    waiting: Range<usize>,
}

#[derive(Debug)]
struct Write {
    /// Indexes in the event log.
    record: usize,
    attempt: usize,
    /// [`Request::digest`]
    command: u64,
    write: u64,
    sent_us: u64,
    answered_us: u64,
    is_abandoned: bool,
}

impl AnsweredWrites {
    /// Ignores requests that do not write.
    pub(super) fn add(&mut self, request: &Request, record: usize, now_us: u64) {
        if let RequestKind::Key {
            write: Some(write), ..
        } = request.kind
        {
            self.writes.push(Write {
                record,
                attempt: request.record,
                command: request.digest,
                write,
                sent_us: request.sent_us,
                answered_us: now_us,
                is_abandoned: false,
            });
        }
    }

    /// A `WAIT` that was sent at `sent_us` has ended. It is about all writes since the previous one.
    ///
    /// If it failed, the last write and those in its pipeline have failed. Earlier ones are not acknowledged either. But
    /// they can be older than the fault, so they remain successful operations that wrote nothing.
    pub(super) fn waited(&mut self, sent_us: u64, outcome: Outcome, recorder: &mut Recorder) {
        if self.writes.len() > self.waiting.end {
            self.waiting = self.waiting.end..self.writes.len();
        }
        let newest_first = self.writes[self.waiting.clone()].iter().rev().enumerate();
        for (age, write) in newest_first.filter(|(_, write)| !write.is_abandoned) {
            let Some(operation) = recorder.operation_mut(write.record) else {
                continue;
            };
            if outcome == Outcome::Ok || age == 0 || write.answered_us > sent_us {
                operation.outcome = outcome;
                operation.access = Access::Write(write.write);
            } else if operation.outcome == Outcome::Ok {
                operation.access = Access::new(None);
            }
        }
        if outcome == Outcome::Ok {
            self.waiting.start = self.waiting.end;
        }
    }

    /// The application did not get the reply to the first such command since `since_us`. Returns whether there is one.
    pub(super) fn abandon(&mut self, command: u64, since_us: u64, recorder: &mut Recorder) -> bool {
        let first = self.writes.partition_point(|it| it.sent_us < since_us);
        let mut recent = self.writes[first..].iter_mut();
        let Some(write) = recent.find(|it| it.command == command && !it.is_abandoned) else {
            return false;
        };
        write.is_abandoned = true;
        if let Some(operation) = recorder.operation_mut(write.record) {
            operation.outcome = Outcome::Timeout;
        }
        if let Some(attempt) = recorder.attempt_mut(write.attempt) {
            (attempt.end, attempt.reply) = (End::TimedOut, None);
        }
        true
    }
}
