//! The work of one program in one run, by kind of command.

use std::collections::BTreeMap;

use super::{Pattern, Patterns, Routes};
use crate::log::attempt::{Attempt, Purpose};
use crate::log::trace::{ClientNumber, Event, NodeNumber, Record};

/// A command with a key has two kinds. One is by its pattern, because a heartbeat can send the same command as a dead
/// worker. One is by its shard, because a library with an old slot map still works with the other shards.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Kind {
    pub(super) keys: Keys<String>,
    pub(super) command: String,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Keys<P> {
    Like(P),
    OfShard(NodeNumber),
}

/// An attempt, and its place in the log.
#[derive(Clone, Copy, Debug)]
pub struct Sent<'a> {
    pub attempt: &'a Attempt,
    pub at_us: u64,
    pub(super) index: usize,
}

/// The commands of one kind, in their order.
#[derive(Clone, Debug, Default)]
pub(super) struct Series<'a> {
    pub(super) sent: Vec<Sent<'a>>,
    /// When their replies came, in ascending order.
    pub(super) successes_us: Vec<u64>,
}

/// The commands of one name to one shard, also those of upkeep such as `WAIT`.
pub(super) type Destination = (String, Option<NodeNumber>);

/// How long a program has waited for replies that came.
#[derive(Clone, Copy, Default, Debug)]
pub(super) struct Waits {
    pub(super) replies: u64,
    pub(super) total_us: u64,
}

/// What sorts the commands of a program into kinds.
#[derive(Clone, Copy)]
pub(super) struct Sorting<'s> {
    pub(super) routes: &'s Routes,
    pub(super) patterns: &'s Patterns,
    /// The commands and kinds that the drill exempts.
    pub(super) may_stop: &'s [String],
}

pub(super) fn attempts(
    records: &[Record],
    program: ClientNumber,
) -> impl Iterator<Item = Sent<'_>> {
    records
        .iter()
        .enumerate()
        .filter_map(move |(index, record)| {
            let Event::Attempt(attempt) = &record.event else {
                return None;
            };
            let at_us = record.at_us;
            (attempt.client == program).then_some(Sent {
                attempt,
                at_us,
                index,
            })
        })
}

impl Sorting<'_> {
    /// A reply after `until_us` does not count.
    pub(super) fn work<'a>(
        self,
        attempts: impl Iterator<Item = Sent<'a>>,
        until_us: u64,
    ) -> BTreeMap<Kind, Series<'a>> {
        let mut all = BTreeMap::<(Keys<Pattern<'a>>, &str), Series<'a>>::new();
        for sent in attempts.filter(|sent| sent.attempt.is_progress()) {
            let attempt = sent.attempt;
            let pattern = self.patterns.of(attempt);
            if self.is_exempt(&attempt.command, pattern) {
                continue;
            }
            let shard = attempt.slot.and_then(|slot| self.routes.shard(slot));
            let success_us = attempt.success_us().filter(|at_us| *at_us <= until_us);
            for keys in [Keys::Like(pattern)]
                .into_iter()
                .chain(shard.map(Keys::OfShard))
            {
                let series = all.entry((keys, &attempt.command)).or_default();
                series.sent.push(sent);
                series.successes_us.extend(success_us);
            }
        }
        let named = all.into_iter().map(|((keys, command), mut series)| {
            series.successes_us.sort_unstable();
            let keys = match keys {
                Keys::Like(pattern) => Keys::Like(pattern.to_string()),
                Keys::OfShard(shard) => Keys::OfShard(shard),
            };
            let command = command.to_owned();
            (Kind { keys, command }, series)
        });
        named.collect()
    }

    fn is_exempt(self, command: &str, pattern: Pattern<'_>) -> bool {
        self.may_stop.iter().any(|name| {
            let (first, rest) = name.split_once(' ').unwrap_or((name, ""));
            first.eq_ignore_ascii_case(command) && (rest.is_empty() || rest == pattern.to_string())
        })
    }

    /// A command that is meant to block does not count.
    pub(super) fn waits<'a>(
        self,
        attempts: impl Iterator<Item = Sent<'a>>,
    ) -> BTreeMap<Destination, Waits> {
        let mut all = BTreeMap::<(&str, Option<NodeNumber>), Waits>::new();
        for Sent { attempt, at_us, .. } in attempts {
            let has_reply = !attempt.is_unanswered() && !attempt.is_failed_connect();
            if let Some(ended_us) = attempt.ended_us
                && has_reply
                && !attempt.may_block
                && attempt.purpose != Purpose::Message
            {
                let shard = attempt.slot.and_then(|slot| self.routes.shard(slot));
                let waits = all.entry((&attempt.command, shard)).or_default();
                waits.replies += 1;
                waits.total_us += ended_us - at_us;
            }
        }
        let owned = all
            .into_iter()
            .map(|((command, shard), waits)| ((command.to_owned(), shard), waits));
        owned.collect()
    }
}

impl Kind {
    pub(super) const fn is_of_shard(&self) -> bool {
        matches!(self.keys, Keys::OfShard(_))
    }

    /// As `may-stop` names it: `SET shop:lock`, or only `SET` for that of a shard.
    pub(super) fn name(&self) -> String {
        match &self.keys {
            Keys::Like(pattern) if !pattern.is_empty() => format!("{} {pattern}", self.command),
            Keys::Like(_) | Keys::OfShard(_) => self.command.clone(),
        }
    }

    /// Whether a program can do the same work with the other kind. After `NOSCRIPT`, a library sends `EVAL`.
    pub(super) fn is_like(&self, other: &Self) -> bool {
        self.is_of_shard() == other.is_of_shard()
            && self.command.trim_end_matches("SHA") == other.command.trim_end_matches("SHA")
    }
}

impl Series<'_> {
    /// The successes after this time.
    pub(super) fn since(&self, from_us: u64) -> &[u64] {
        &self.successes_us[self.successes_us.partition_point(|at_us| *at_us <= from_us)..]
    }

    /// Its subscriptions and blocking commands that are still open at this time.
    pub(super) fn open_at(&self, at_us: u64) -> impl Iterator<Item = &Sent<'_>> {
        self.sent.iter().filter(move |Sent { attempt, .. }| {
            attempt.may_block && attempt.ended_us.is_none_or(|ended_us| ended_us >= at_us)
        })
    }
}
