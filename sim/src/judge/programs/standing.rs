//! Whether a program works at some moment.

use std::collections::BTreeSet;

use super::series::{AllSeries, Failing, Kind, Sent, Stop, Times};
use super::{Patterns, Routes};
use crate::log::attempt::{Attempt, End, Purpose};
use crate::log::trace::{ClientNumber, Event, NodeNumber, Phase, ProcessChange, Record, Trace};
use crate::scenario::CrashKind;

/// A command without a reply hangs after this time. Before, it is in flight.
const HANGS_US: u64 = 1_000_000;

/// A program that ends by itself this long after a command has given up on the reply. Before, it did not wait for one.
const GIVES_UP_US: u64 = 50_000;

/// A program closes its connections shortly before it ends.
const ENDS_US: u64 = 10_000;

/// These errors say that a node lacks what the program has set up, as a replica does after a failover.
const LACKS_SETUP: [&str; 4] = ["NOSCRIPT", "NOGROUP", "NOPERM", "WRONGPASS"];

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

#[derive(Clone, Debug)]
pub struct Standing<'a> {
    pub life: Life,
    pub has_connected: bool,
    /// Whether it has sent more than upkeep, or has failed and is no mere monitor.
    pub has_tried: bool,
    pub has_worked: bool,
    /// Whether it had worked before a step started it again, and has tried nothing since.
    pub is_silent_since_start: bool,
    /// The command after which we could not read a connection.
    pub unread: Option<&'a str>,
    /// Its last attempt that did not succeed.
    pub last_failure: Option<&'a Attempt>,
    first_failure: Option<Sent<'a>>,
    /// Whether a fault began before its first work.
    is_disturbed_early: bool,
    /// Set if its very last attempts have failed.
    pub failing: Option<Failing<'a>>,
    /// The kinds of command that seem to have stopped, the clearest first.
    pub stops: Vec<Stop<'a>>,
    /// Whether one of [`MONITORING`] has succeeded after a failure.
    has_monitored_again: bool,
    pub(super) series: AllSeries<'a>,
    pub(super) times: Times,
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
}

impl<'a> Standing<'a> {
    /// When the load has ended, and before the program is told so.
    #[must_use]
    pub fn at_end(trace: &'a Trace, patterns: &Patterns, program: ClientNumber) -> Self {
        let mut parts = trace
            .records
            .split_inclusive(|record| record.event.begins(Phase::Audit));
        let under_load = parts.next().unwrap_or_default();
        let routes = Routes::new(trace.header.nodes.iter().map(|node| &node.slots));
        let now_us = under_load.last().map_or(0, |record| record.at_us);
        Self::of(under_load, &routes, patterns, program, now_us)
    }

    /// `records` are those from the start until `now_us`.
    #[must_use]
    pub fn of(
        records: &'a [Record],
        routes: &Routes,
        patterns: &Patterns,
        program: ClientNumber,
        now_us: u64,
    ) -> Self {
        let mut standing = Self::new(Life::of(records, program), now_us);
        let stop_us = standing.times.now_us;
        let mut down = BTreeSet::new();
        let until_stop = records.iter().take_while(|record| record.at_us <= stop_us);
        for (index, &Record { at_us, ref event }) in until_stop.enumerate() {
            if let Event::Attempt(attempt) = event
                && attempt.client == program
            {
                standing.observe(
                    Sent {
                        attempt,
                        at_us,
                        index,
                    },
                    Kind::of(attempt, routes, patterns),
                    &down,
                );
            } else if let Event::ProgramChanged {
                client,
                change: ProcessChange::Started,
            } = *event
                && client == program
            {
                standing.series = AllSeries::default();
                standing.failing = None;
                standing.is_silent_since_start = standing.has_worked;
            } else if let Event::Process { node, change } = *event {
                if let ProcessChange::Crashed(_) = change {
                    down.insert(node);
                    standing.series.lose_node(node, at_us);
                } else {
                    down.remove(&node);
                }
            } else if event.begins(Phase::Disturb) {
                standing.times.first_fault_us = None;
                standing.is_disturbed_early = false;
            } else if event.begins(Phase::Heal) {
                standing.times.healed_us = at_us;
            } else if super::begins_fault(&records[index..]) {
                standing.times.first_fault_us.get_or_insert(at_us);
                standing.is_disturbed_early |= standing.series.by_kind.is_empty();
            }
        }
        standing.conclude();
        standing
    }

    fn conclude(&mut self) {
        if self.life != Life::Down {
            self.stops = self.series.stops(self.times);
        }
        // A monitor is meant to try dead nodes, and has no other commands that this could hold up.
        if self.has_monitored_again && !self.has_worked && self.series.by_kind.is_empty() {
            self.has_tried = false;
            self.failing = None;
        }
    }

    /// Its first failure, if a fault came before its first work. A part of the program may then never have begun.
    #[must_use]
    pub fn early_failure(&self) -> Option<Sent<'a>> {
        self.first_failure
            .filter(|_| self.is_disturbed_early && self.life == Life::Runs)
    }

    fn new(life: Life, now_us: u64) -> Self {
        let (life, now_us) = match life {
            // The end of the drill has ended it.
            Life::Ended(at_us) if at_us >= now_us => (Life::Runs, now_us),
            Life::Ended(at_us) => (life, at_us),
            Life::Runs | Life::Stops(_) | Life::Down => (life, now_us),
        };
        Self {
            life,
            has_connected: false,
            has_tried: false,
            has_worked: false,
            is_silent_since_start: false,
            unread: None,
            last_failure: None,
            first_failure: None,
            is_disturbed_early: false,
            failing: None,
            stops: Vec::new(),
            has_monitored_again: false,
            series: AllSeries::default(),
            times: Times {
                first_fault_us: None,
                healed_us: now_us,
                now_us,
            },
        }
    }

    /// Whether more time may change its result.
    #[must_use]
    pub fn may_recover(&self) -> bool {
        let has_not_begun = self.failed_start().is_some() || self.early_failure().is_some();
        self.life == Life::Runs
            && (has_not_begun || self.is_silent_since_start || !self.stops.is_empty())
    }

    /// Its failures, if it has not even been able to send a command since it started.
    #[must_use]
    pub fn failed_start(&self) -> Option<Failing<'a>> {
        self.failing
            .filter(|_| self.series.by_kind.is_empty() && self.life != Life::Down)
    }

    /// `down` are the nodes that do not run.
    fn observe(
        &mut self,
        sent: Sent<'a>,
        kinds: impl Iterator<Item = Kind<'a>>,
        down: &BTreeSet<NodeNumber>,
    ) {
        let attempt = sent.attempt;
        let stop_us = self.times.now_us;
        let patience_us = match self.life {
            Life::Ended(_) => GIVES_UP_US,
            Life::Runs | Life::Stops(_) | Life::Down => HANGS_US,
        };
        let is_recent = sent.at_us.saturating_add(patience_us) > stop_us;
        let Some(is_served) = is_served(attempt, self.life, is_recent, stop_us) else {
            return;
        };
        let is_in_vain =
            attempt.is_unanswered() && attempt.node.is_some_and(|node| down.contains(&node));
        let is_served = is_served && !is_in_vain;
        self.add(attempt, is_served);
        if attempt.purpose == Purpose::Work {
            let is_open = attempt.ended_us.is_none_or(|ended_us| ended_us >= stop_us);
            for kind in kinds {
                self.series.add_work(kind, sent, is_served, is_open);
            }
        } else {
            self.series.add_contact(sent, is_served);
        }
        if !is_served {
            self.first_failure.get_or_insert(sent);
            self.failing = Some(Failing::continued(self.failing, sent));
        } else if attempt.purpose == Purpose::Work || !self.series.has_failed_work(self.failing) {
            self.failing = None;
        }
    }

    fn add(&mut self, attempt: &'a Attempt, is_served: bool) {
        let is_work = attempt.purpose == Purpose::Work;
        self.has_connected |= is_served;
        self.has_tried |= is_work || !is_served;
        self.has_monitored_again |= self.last_failure.is_some()
            && attempt.end == End::Succeeded
            && MONITORING.contains(&&*attempt.command);
        self.is_silent_since_start &= !is_work && is_served;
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
    let lacks_setup = (attempt.reply.as_deref()).is_some_and(|it| LACKS_SETUP.contains(&it));
    match attempt.end {
        End::Rejected if lacks_setup && attempt.purpose == Purpose::Work => Some(false),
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
