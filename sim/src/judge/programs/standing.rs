//! What one run shows about a program without a baseline: whether it has ever worked, and whether its commands still fail.

use std::collections::BTreeMap;

use redrill_node::Fact;

use super::recovery::Times;
use super::work::{Sent, attempts};
use super::{Routes, begins_fault};
use crate::log::attempt::{Attempt, End, Purpose};
use crate::log::trace::{ClientNumber, Event, NodeNumber, Phase, ProcessChange, Record, Trace};
use crate::scenario::CrashKind;

/// A command without a reply hangs after this time. Before, it is in flight.
const HANGS_US: u64 = 1_000_000;

/// A program that ends by itself this long after a command has given up on the reply. Before, it did not wait for one.
const GIVES_UP_US: u64 = 50_000;

/// A program closes its connections shortly before it ends.
const ENDS_US: u64 = 10_000;

/// Upkeep that can be all the work of a health check or an exporter of metrics.
const MONITORING: [&str; 6] = [
    "CLIENT LIST",
    "CLUSTER INFO",
    "CLUSTER NODES",
    "CONFIG GET",
    "INFO",
    "PING",
];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Life {
    Runs,
    /// A step has sent it `SIGTERM` at this time.
    Stops(u64),
    /// A step has ended it.
    Down,
    /// By itself, at this time.
    Ended(u64),
}

/// Attempts that failed, and after which no work succeeded.
#[derive(Clone, Copy, Debug)]
pub struct Failing<'a> {
    pub since_us: u64,
    pub last: Sent<'a>,
    /// Whether they have hit or held up a command of the application. Then a successful connect does not end them.
    has_hit_work: bool,
}

#[derive(Clone, Debug)]
pub struct Standing<'a> {
    pub life: Life,
    pub has_connected: bool,
    /// Whether it has sent more than upkeep, or has failed and is no mere monitor.
    pub has_tried: bool,
    pub has_worked: bool,
    /// The command after which we could not read a connection.
    pub unread: Option<&'a str>,
    /// Its last attempt that did not succeed.
    pub last_failure: Option<&'a Attempt>,
    /// Set if its very last attempts have failed.
    pub failing: Option<Failing<'a>>,
    /// Whether one of [`MONITORING`] has succeeded after a failure.
    has_monitored_again: bool,
    has_sent_work: bool,
    /// The commands whose last attempt for a shard has failed.
    by_shard: BTreeMap<(&'a str, Option<NodeNumber>), Failing<'a>>,
    times: Times,
}

impl Life {
    /// After the last of these records.
    #[must_use]
    pub fn of(records: &[Record], program: ClientNumber) -> Self {
        let mut ended_us = None;
        for record in records.iter().rev() {
            if matches!(record.event, Event::ProgramEnded { client, .. } if client == program) {
                ended_us = Some(record.at_us);
            } else if let Event::ProgramChanged { client, change } = record.event
                && client == program
            {
                match change {
                    ProcessChange::Crashed(CrashKind::Shutdown) if ended_us.is_none() => {
                        return Self::Stops(record.at_us);
                    }
                    ProcessChange::Crashed(_) => return Self::Down,
                    ProcessChange::Started => break,
                    ProcessChange::Stalled(_) | ProcessChange::Resumed => {}
                }
            }
        }
        ended_us.map_or(Self::Runs, Self::Ended)
    }

    /// A program that the end of the drill has ended was still running then.
    pub(super) const fn before(self, now_us: u64) -> Self {
        match self {
            Self::Ended(at_us) if at_us >= now_us => Self::Runs,
            Self::Runs | Self::Stops(_) | Self::Down | Self::Ended(_) => self,
        }
    }
}

impl Times {
    pub(super) fn of(records: &[Record], now_us: u64) -> Self {
        let mut times = Self {
            began_us: 0,
            first_fault_us: None,
            disturbed_us: 0,
            now_us,
        };
        for (index, Record { at_us, event }) in records.iter().enumerate() {
            if event.begins(Phase::Disturb) {
                times.began_us = *at_us;
                times.first_fault_us = None;
            } else if begins_fault(&records[index..]) {
                times.first_fault_us.get_or_insert(*at_us);
            }
            let is_change = matches!(
                event,
                Event::Process { .. }
                    | Event::ProgramChanged { .. }
                    | Event::Node {
                        fact: Fact::ElectionWon { .. },
                        ..
                    }
            );
            if is_change || event.fault().is_some() || event.begins(Phase::Disturb) {
                times.disturbed_us = *at_us;
            }
        }
        times
    }
}

/// The records until the drill has stopped waiting for its programs, and before they are told so.
pub(super) fn until_judged(records: &[Record]) -> &[Record] {
    let is_end = |record: &Record| {
        record.event.begins(Phase::Audit) || record.event == Event::ProgramsOverdue
    };
    records.split_inclusive(is_end).next().unwrap_or_default()
}

impl<'a> Standing<'a> {
    #[must_use]
    pub fn at_end(trace: &'a Trace, program: ClientNumber) -> Self {
        let records = until_judged(&trace.records);
        let routes = Routes::new(trace.header.nodes.iter().map(|node| &node.slots));
        Self::of(
            records,
            &routes,
            program,
            records.last().map_or(0, |record| record.at_us),
        )
    }

    /// `records` are those from the start until `now_us`.
    #[must_use]
    pub fn of(records: &'a [Record], routes: &Routes, program: ClientNumber, now_us: u64) -> Self {
        let life = Life::of(records, program).before(now_us);
        let stop_us = if let Life::Ended(at_us) = life {
            at_us
        } else {
            now_us
        };
        let mut standing = Self {
            life,
            has_connected: false,
            has_tried: false,
            has_worked: false,
            unread: None,
            last_failure: None,
            failing: None,
            has_monitored_again: false,
            has_sent_work: false,
            by_shard: BTreeMap::new(),
            times: Times::of(records, stop_us),
        };
        let mut routes = routes.clone();
        for sent in attempts(records, program).take_while(|sent| sent.at_us <= stop_us) {
            standing.observe(sent, &mut routes);
        }
        // A monitor is meant to try dead nodes, and has no other commands that this could hold up.
        if standing.has_monitored_again && !standing.has_sent_work {
            standing.has_tried = false;
            standing.failing = None;
        }
        standing
    }

    /// The commands that it still sends in vain. Right after a fault the cluster itself may be down, so that does not count.
    pub fn still_failing(&self) -> impl Iterator<Item = Failing<'a>> {
        let calm_us = self.times.disturbed_us.midpoint(self.times.now_us);
        let failing = self.by_shard.values().copied();
        failing.filter(move |Failing { last, .. }| {
            let hangs = self.failing.is_some()
                && last
                    .attempt
                    .ended_us
                    .is_none_or(|ended_us| ended_us >= self.times.now_us);
            self.life == Life::Runs
                && last.attempt.purpose == Purpose::Work
                && (last.at_us >= calm_us || hangs)
        })
    }

    /// Whether more time may change its result.
    pub(crate) fn may_recover(&self) -> bool {
        let has_not_begun = self.life == Life::Runs && self.failing.is_some() && !self.has_worked;
        has_not_begun || self.still_failing().next().is_some()
    }

    /// When the cluster last changed, or a command of it began to fail. Its time to recover counts from then.
    pub(crate) fn troubled_us(&self) -> u64 {
        self.still_failing()
            .map(|failing| failing.since_us)
            .fold(self.times.disturbed_us, u64::max)
    }

    /// Whether a node has refused its last command of some name, as with `NOREPLICAS`. Then it waits for the cluster.
    pub(crate) fn is_refused(&self) -> bool {
        self.by_shard
            .values()
            .any(|failing| failing.last.attempt.end == End::Failed)
    }

    fn observe(&mut self, sent: Sent<'a>, routes: &mut Routes) {
        let attempt = sent.attempt;
        let has_hit_work = !routes.observe(attempt, sent.at_us).is_empty() || attempt.is_progress();
        let stop_us = self.times.now_us;
        let patience_us = match self.life {
            Life::Ended(_) => GIVES_UP_US,
            Life::Runs | Life::Stops(_) | Life::Down => HANGS_US,
        };
        let is_recent = sent.at_us.saturating_add(patience_us) > stop_us;
        let Some(is_served) = is_served(attempt, self.life, is_recent, stop_us) else {
            return;
        };
        self.count(attempt, is_served);
        let continued = |earlier: Option<Failing<'a>>| Failing {
            since_us: earlier.map_or(sent.at_us, |earlier| earlier.since_us),
            last: sent,
            has_hit_work: has_hit_work || earlier.is_some_and(|earlier| earlier.has_hit_work),
        };
        let destination = (
            &*attempt.command,
            attempt.slot.and_then(|slot| routes.shard(slot)),
        );
        let earlier = self.by_shard.remove(&destination);
        if !is_served {
            self.by_shard.insert(destination, continued(earlier));
            self.failing = Some(continued(self.failing));
        } else if attempt.is_progress() || self.failing.is_some_and(|failing| !failing.has_hit_work)
        {
            self.failing = None;
        }
    }

    fn count(&mut self, attempt: &'a Attempt, is_served: bool) {
        let is_work = attempt.is_progress();
        self.has_connected |= is_served;
        self.has_sent_work |= is_work;
        self.has_tried |= is_work || !is_served;
        self.has_monitored_again |= self.last_failure.is_some()
            && attempt.end == End::Succeeded
            && MONITORING.contains(&&*attempt.command);
        if attempt.end == End::Unread {
            self.unread = self.unread.filter(|_| !is_work).or(Some(&attempt.command));
        } else if !is_served || is_work && attempt.end == End::Rejected {
            self.last_failure = Some(attempt);
        } else {
            self.has_worked |= is_work;
        }
    }
}

/// `None` if the attempt shows nothing, because the program was interrupted at `stop_us`.
fn is_served(attempt: &Attempt, life: Life, is_recent: bool, stop_us: u64) -> Option<bool> {
    let is_cut_short = (attempt.ended_us).is_none_or(|it| it.saturating_add(ENDS_US) >= stop_us);
    match attempt.end {
        End::Rejected if attempt.lacks_setup() && attempt.purpose == Purpose::Work => Some(false),
        End::Succeeded | End::Rejected | End::Unread => Some(true),
        End::Open | End::TimedOut if attempt.may_block => Some(true),
        // It was still open then.
        End::Failed | End::Disconnected
            if attempt.ended_us > Some(stop_us) && (is_recent || attempt.may_block) =>
        {
            attempt.may_block.then_some(true)
        }
        End::Open | End::TimedOut if is_cut_short => {
            // A running program may connect in the background, but one that ends has given up.
            let was_needed = attempt.purpose != Purpose::Connect || matches!(life, Life::Ended(_));
            (!is_recent && was_needed).then_some(false)
        }
        End::Redirected if is_recent => None,
        End::Open
        | End::TimedOut
        | End::Redirected
        | End::Failed
        | End::Disconnected
        | End::Refused => Some(false),
    }
}
