//! The commands of a program by kind, and which kinds seem to have stopped.
//!
//! One run cannot tell a dead worker from one that has nothing to do. So a kind that has stopped is only a suspect, until
//! `comparison` has looked at the same program without faults.

use std::collections::{BTreeMap, BTreeSet};

use litemap::LiteMap;

use super::rhythm::{JITTER_US, Rhythm};
use super::{Pattern, Patterns, Routes};
use crate::log::attempt::{Attempt, End, WithoutFaults, constant_part};
use crate::log::trace::NodeNumber;

/// A command with a key has several kinds. One is by shard, because a library with an old slot map still works with the other
/// shards. One is by the first word of the key, because a health check can send the same command as a dead worker.
/// Its pattern is finer still, but may have too few commands for a verdict.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Kind<'a> {
    pub command: &'a str,
    pub keys: Keys<'a>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Keys<'a> {
    /// `None` for a command without a key.
    OfShard(Option<NodeNumber>),
    /// See [`Attempt::key_word`]. Each queue has its own worker, so a blocking command has the whole key, up to an id.
    WithWord(&'a str),
    Like(Pattern<'a>),
}

/// An attempt, and its place in the log.
#[derive(Clone, Copy, Debug)]
pub struct Sent<'a> {
    pub attempt: &'a Attempt,
    pub at_us: u64,
    pub(super) index: usize,
}

/// Attempts that failed, and after which none succeeded.
#[derive(Clone, Copy, Debug)]
pub struct Failing<'a> {
    pub since_us: u64,
    pub last: Sent<'a>,
}

/// The commands of one kind.
#[derive(Clone, Debug)]
pub(super) struct Series<'a> {
    pub(super) served: Vec<Sent<'a>>,
    last: Sent<'a>,
    failing: Option<Failing<'a>>,
    /// We never see the command for which a connect has failed. It can be of any kind that last went to that node.
    unreachable: Option<Failing<'a>>,
    has_lost_node: bool,
    /// Whether its last command blocks on a node that runs.
    pub(super) waits: bool,
}

/// A kind of command that has not succeeded since some time.
#[derive(Clone, Copy, Debug)]
pub struct Stop<'a> {
    pub kind: Kind<'a>,
    pub since_us: u64,
    /// Its last command.
    pub last: Sent<'a>,
    /// The last command or connect that failed. `None` if it has stopped silently.
    pub failure: Option<Sent<'a>>,
    pub symptom: Symptom,
}

/// The strongest evidence first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Symptom {
    /// Its commands still fail after the faults have ended. That needs no comparison.
    StillFails,
    /// Its command hangs, connects to its node still fail, or the program has done no work at all since the failure.
    Stranded,
    /// Connects to its node still fail, but it was not due when they began to. They may be for something else.
    Unreachable,
    /// The program no longer sends it.
    Silent,
}

/// The times of a run, µs.
#[derive(Clone, Copy, Debug)]
pub(super) struct Times {
    pub(super) first_fault_us: Option<u64>,
    /// When all faults were undone.
    pub(super) healed_us: u64,
    pub(super) now_us: u64,
}

/// All series of one process.
#[derive(Clone, Debug, Default)]
pub(super) struct AllSeries<'a> {
    pub(super) by_kind: BTreeMap<Kind<'a>, Series<'a>>,
    /// The index of the last work that was served, by shard.
    worked: LiteMap<Option<NodeNumber>, usize>,
    /// The same for any attempt.
    reached: Option<usize>,
}

impl<'a> Kind<'a> {
    /// The kinds of a command. We do not see the work on a connection that we do not read.
    pub fn of(
        attempt: &'a Attempt,
        routes: &Routes,
        patterns: &Patterns,
    ) -> impl Iterator<Item = Self> + use<'a> {
        let shard = attempt.slot.and_then(|slot| routes.shard(slot));
        let word = if attempt.may_block {
            attempt.key.as_deref().map(constant_part)
        } else {
            attempt.key_word()
        };
        let word = word.filter(|_| attempt.end != End::Unread);
        let has_pattern = word.is_some() || attempt.key.is_none() && attempt.qualifier.is_some();
        let pattern = has_pattern.then(|| patterns.of(attempt));
        let all = std::iter::once(Keys::OfShard(shard))
            .chain(word.map(Keys::WithWord))
            .chain(pattern.map(Keys::Like));
        all.map(|keys| Self {
            command: &attempt.command,
            keys,
        })
    }
}

impl Stop<'_> {
    /// Without a comparison, silence proves nothing.
    #[must_use]
    pub fn is_for_good(&self) -> bool {
        match self.last.attempt.without_faults {
            Some(compared) => compared == WithoutFaults::GoesOn,
            None => matches!(self.symptom, Symptom::StillFails | Symptom::Stranded),
        }
    }
}

impl<'a> Failing<'a> {
    pub(super) fn continued(earlier: Option<Self>, last: Sent<'a>) -> Self {
        let since_us = earlier.map_or(last.at_us, |earlier| earlier.since_us);
        Self { since_us, last }
    }
}

impl<'a> AllSeries<'a> {
    /// `is_open` says whether it has no reply yet.
    pub(super) fn add_work(
        &mut self,
        kind: Kind<'a>,
        sent: Sent<'a>,
        is_served: bool,
        is_open: bool,
    ) {
        let series = self.by_kind.entry(kind).or_insert(Series {
            served: Vec::new(),
            last: sent,
            failing: None,
            unreachable: None,
            has_lost_node: false,
            waits: false,
        });
        series.last = sent;
        series.waits = is_served && is_open && sent.attempt.may_block;
        if is_served {
            series.served.push(sent);
            series.failing = None;
            series.unreachable = None;
            series.has_lost_node = false;
            if let Keys::OfShard(shard) = kind.keys {
                self.worked.insert(shard, sent.index);
            }
            self.reached = Some(sent.index);
        } else {
            series.failing = Some(Failing::continued(series.failing, sent));
        }
    }

    /// A connect, or a command that the library sends by itself.
    pub(super) fn add_contact(&mut self, sent: Sent<'a>, is_served: bool) {
        if is_served {
            self.reached = Some(sent.index);
            return;
        }
        for series in self.by_kind.values_mut() {
            let is_old_address = sent.attempt.node.is_none() && series.has_lost_node;
            if is_old_address || sent.attempt.node == series.last.attempt.node {
                series.unreachable = Some(Failing::continued(series.unreachable, sent));
            }
        }
    }

    /// A command that blocks on a node that has ended will never get its reply.
    pub(super) fn lose_node(&mut self, node: NodeNumber, at_us: u64) {
        let all = self.by_kind.values_mut();
        for series in all.filter(|series| series.last.attempt.node == Some(node)) {
            series.has_lost_node = true;
            if std::mem::take(&mut series.waits) {
                series.failing = Some(Failing {
                    since_us: at_us,
                    last: series.last,
                });
            }
        }
    }

    /// Whether these failures have hit or held up a command of the application. Then a successful connect does not end them.
    pub(super) fn has_failed_work(&self, failing: Option<Failing<'_>>) -> bool {
        let Some(Failing { since_us, .. }) = failing else {
            return false;
        };
        self.by_kind.values().any(|series| {
            let has_failed = series.failing.is_some_and(|own| own.last.at_us >= since_us);
            let is_unreachable = series
                .unreachable
                .is_some_and(|connects| connects.since_us >= since_us);
            has_failed || is_unreachable && series.is_held_up()
        })
    }

    /// The clearest first.
    pub(super) fn stops(&self, times: Times) -> Vec<Stop<'a>> {
        let all = self.by_kind.iter();
        let mut stops: Vec<_> = all
            .filter_map(|(kind, series)| match kind.keys {
                Keys::OfShard(shard) => self.stop(*kind, shard, series, times),
                Keys::WithWord(_) | Keys::Like(_) => series.silent_stop(*kind, times),
            })
            .collect();
        // The log has room for one comparison in each command, and its shard says more.
        let mut commands = BTreeSet::new();
        stops.retain(|stop| commands.insert(stop.last.index));
        stops.sort_by_key(|stop| (stop.symptom, stop.failure.is_none(), stop.since_us));
        stops
    }

    /// Whether the program had kept this subscription until the faults, and cannot have renewed it without our seeing that.
    fn relies_on_subscription(&self, series: &Series<'a>, times: Times) -> bool {
        let attempt = series.last.attempt;
        let was_given_up = series.has_unsubscribed(times.first_fault_us.unwrap_or(u64::MAX));
        let unread = self.by_kind.values().filter(|other| other.is_unread());
        let mut connections = unread.flat_map(|other| &other.served);
        attempt.is_subscription()
            && !was_given_up
            && connections.all(|other| other.attempt.node == attempt.node)
    }

    fn stop(
        &self,
        kind: Kind<'a>,
        shard: Option<NodeNumber>,
        series: &Series<'a>,
        times: Times,
    ) -> Option<Stop<'a>> {
        // We cannot see the work on a connection that we do not read, so there any sign of life counts.
        let last_success = if self.relies_on_subscription(series, times) {
            None
        } else if series.is_unread() {
            self.reached
        } else {
            self.worked.get(&shard).copied()
        };
        let unreachable = series
            .unreachable
            .filter(|failing| Some(failing.last.index) > last_success && !series.waits);
        let failures = series.failing.into_iter().chain(unreachable);
        let failure = failures
            .clone()
            .map(|failing| failing.last)
            .max_by_key(|sent| sent.index);
        if failure.is_none() && !series.is_overdue(times) {
            return None;
        }
        // Right after the faults, the cluster itself may still be down.
        let calm_us = times.healed_us.midpoint(times.now_us);
        let is_late = |sent: Sent<'_>| {
            sent.attempt
                .ended_us
                .is_none_or(|ended_us| ended_us >= calm_us)
        };
        let is_last = |sent: Sent<'_>| self.worked.values().all(|index| *index < sent.index);
        let symptom = if series
            .failing
            .is_some_and(|failing| failing.last.at_us >= calm_us)
        {
            Symptom::StillFails
        } else if !failure.is_some_and(|sent| is_late(sent) || is_last(sent)) {
            Symptom::Silent
        } else if series.is_held_up() {
            Symptom::Stranded
        } else {
            Symptom::Unreachable
        };
        let since_us = failures.map(|failing| failing.since_us).min();
        Some(Stop {
            kind,
            since_us: since_us.unwrap_or(series.last.at_us),
            last: series.last,
            failure,
            symptom,
        })
    }
}

impl<'a> Series<'a> {
    /// For the kinds by word or pattern. Programs use some only now and then, so only the comparison can say that one has stopped.
    /// We do not know the node of its next command, so failed connects do not count.
    fn silent_stop(&self, kind: Kind<'a>, times: Times) -> Option<Stop<'a>> {
        (self.failing.is_some() || self.is_overdue(times)).then(|| Stop {
            kind,
            since_us: (self.failing).map_or(self.last.at_us, |failing| failing.since_us),
            last: self.last,
            failure: self.failing.map(|failing| failing.last),
            symptom: Symptom::Silent,
        })
    }

    /// Of the commands that were served.
    fn rhythm(&self) -> Option<Rhythm> {
        Some(Rhythm {
            first_us: self.served.first()?.at_us,
            last_us: self.served.last()?.at_us,
            pauses: self.served.len() as u64 - 1,
        })
    }

    pub(super) fn is_unread(&self) -> bool {
        self.last.attempt.end == End::Unread
    }

    /// Whether its last command is a subscription whose connection has ended before this time.
    pub(super) fn has_unsubscribed(&self, before_us: u64) -> bool {
        let Sent { attempt, at_us, .. } = self.last;
        let has_ended = |ended_us| ended_us > at_us && ended_us < before_us;
        attempt.is_subscription() && attempt.ended_us.is_some_and(has_ended)
    }

    /// Whether its own command has failed, or the program wanted to send one when the connects to its node began to fail.
    fn is_held_up(&self) -> bool {
        let was_due = |unreachable: Failing<'_>| {
            self.rhythm()
                .is_some_and(|rhythm| rhythm.goes_on_at(unreachable.since_us))
        };
        self.failing.is_some()
            || self.is_unread()
            || self.last.attempt.may_block
            || self.unreachable.is_some_and(was_due)
    }

    pub(super) fn served_since(&self, since_us: u64) -> &[Sent<'a>] {
        &self.served[self.served.partition_point(|sent| sent.at_us < since_us)..]
    }

    pub(super) fn keys_since(&self, since_us: u64) -> BTreeSet<&'a str> {
        let served = self.served_since(since_us).iter();
        served
            .filter_map(|sent| sent.attempt.key.as_deref())
            .collect()
    }

    /// Whether it came regularly until the faults, and has ceased during them. That only chooses what is worth a second run.
    fn is_overdue(&self, times: Times) -> bool {
        let (Some(last), Some(due_us), Some(first_fault_us)) = (
            self.served.last(),
            self.rhythm().and_then(Rhythm::overdue_us),
            times.first_fault_us,
        ) else {
            return false;
        };
        // The mean pause says little about a job that sends many commands at a time.
        let next_turn_us = last.at_us + pauses_us(&self.served).max().unwrap_or(0);
        !self.waits
            && !self.is_unread()
            && last.at_us < times.healed_us
            && first_fault_us <= due_us.max(next_turn_us + JITTER_US)
            && due_us < times.now_us.saturating_sub(JITTER_US)
    }
}

pub(super) fn pauses_us(commands: &[Sent<'_>]) -> impl Iterator<Item = u64> {
    let pairs = commands.windows(2);
    pairs.map(|pair| pair[1].at_us.saturating_sub(pair[0].at_us))
}
