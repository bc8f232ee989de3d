//! Whether a program works at some moment.
//!
//! We cannot know when it wants to send something, so silence is no failure. Only its last attempt counts: its last one of all,
//! and its last one with each shard, because a library with an old slot map still works with the other shards.

use std::collections::BTreeMap;

use super::Routes;
use crate::log::attempt::{Attempt, End, Purpose};
use crate::log::trace::{ClientNumber, Event, NodeNumber, ProcessChange, Record};
use crate::scenario::CrashKind;

/// A command without a reply hangs after this time. Before, it is in flight.
const HANGS_US: u64 = 1_000_000;

/// A program that ends by itself this long after a command has given up on the reply. Before, it did not wait for one.
const GIVES_UP_US: u64 = 50_000;

/// A program closes its connections shortly before it ends.
const ENDS_US: u64 = 10_000;

/// With fewer commands for a shard, a program may simply have no further use for it.
const REGULAR: u32 = 3;

/// A program that has not tried to connect for this long has no command for that node.
const RETRIES_US: u64 = 5_000_000;

/// These errors say that a node lacks what the program has set up, as a replica does after a failover.
const LACKS_SETUP: [&str; 4] = ["NOSCRIPT", "NOGROUP", "NOPERM", "WRONGPASS"];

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

#[derive(Clone, Copy, Debug)]
pub struct Standing<'a> {
    pub life: Life,
    pub has_connected: bool,
    /// Whether it has sent more than upkeep, or failed.
    pub has_tried: bool,
    pub has_worked: bool,
    /// Whether it had worked before a step started it again, and has tried nothing since.
    pub is_silent_since_start: bool,
    /// The command after which we could not read a connection.
    pub unread: Option<&'a str>,
    /// Its last attempt that did not succeed.
    pub last_failure: Option<&'a Attempt>,
    pub failing: Option<Failing<'a>>,
}

/// Attempts that failed, and after which none succeeded.
#[derive(Clone, Copy, Debug)]
pub struct Failing<'a> {
    pub since_us: u64,
    pub last: &'a Attempt,
    last_us: u64,
    /// If only the commands for this shard fail.
    pub shard: Option<NodeNumber>,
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

/// The failures that no success has followed yet.
#[derive(Default)]
struct Streaks<'a> {
    /// Only work that succeeds ends it.
    work: Option<Failing<'a>>,
    /// Of connects and upkeep. Any success ends it, because an idle library connects again by itself.
    contact: Option<Failing<'a>>,
    shards: BTreeMap<NodeNumber, Shard<'a>>,
    /// When it last sent work, and its longest pause between two such commands.
    pace: Option<(u64, u64)>,
}

#[derive(Default)]
struct Shard<'a> {
    commands: u32,
    work: Option<Failing<'a>>,
    contact: Option<Failing<'a>>,
}

impl<'a> Standing<'a> {
    /// `records` are those until `now_us`, and `routes` has seen none of them.
    #[must_use]
    pub fn of(
        records: &'a [Record],
        mut routes: Routes,
        program: ClientNumber,
        now_us: u64,
    ) -> Self {
        let life = match Life::of(records, program) {
            // The end of the drill has ended it.
            Life::Ended(at_us) if at_us >= now_us => Life::Runs,
            life @ (Life::Runs | Life::Stops(_) | Life::Down | Life::Ended(_)) => life,
        };
        let (stop_us, patience_us) = match life {
            Life::Ended(at_us) => (at_us, GIVES_UP_US),
            Life::Runs | Life::Stops(_) | Life::Down => (now_us, HANGS_US),
        };
        let mut standing = Self {
            life,
            has_connected: false,
            has_tried: false,
            has_worked: false,
            is_silent_since_start: false,
            unread: None,
            last_failure: None,
            failing: None,
        };
        let mut streaks = Streaks::default();
        for record in records.iter().take_while(|it| it.at_us <= stop_us) {
            if let Event::Attempt(attempt) = &record.event
                && attempt.client == program
            {
                let wanted = routes.observe(attempt);
                let is_recent = record.at_us.saturating_add(patience_us) > stop_us;
                if let Some(is_served) = is_served(attempt, is_recent, stop_us) {
                    standing.add(attempt, is_served);
                    streaks.add((attempt, record.at_us), is_served, &wanted, &routes);
                }
            } else if matches!(record.event, Event::ProgramChanged { client, change: ProcessChange::Started } if client == program)
            {
                (streaks, standing.is_silent_since_start) =
                    (Streaks::default(), standing.has_worked);
            }
        }
        standing.failing = streaks.worst(stop_us).filter(|_| life != Life::Down);
        standing
    }

    fn add(&mut self, attempt: &'a Attempt, is_served: bool) {
        let is_work = attempt.purpose == Purpose::Work;
        self.has_connected |= is_served;
        self.has_tried |= is_work || !is_served;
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
fn is_served(attempt: &Attempt, is_recent: bool, stop_us: u64) -> Option<bool> {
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
            (!is_recent && attempt.purpose != Purpose::Connect).then_some(false)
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

impl<'a> Streaks<'a> {
    /// `wanted` are the slots for which a connect has failed.
    fn add(
        &mut self,
        (attempt, at_us): (&'a Attempt, u64),
        is_served: bool,
        wanted: &[u16],
        routes: &Routes,
    ) {
        let update = |streak: &mut Option<Failing<'a>>, shard| {
            *streak = (!is_served).then_some(Failing {
                since_us: streak.map_or(at_us, |it| it.since_us),
                last: attempt,
                last_us: at_us,
                shard,
            });
        };
        // We never see the command for which a connect has failed, but a busy program had one.
        let is_due = |(last_us, pause_us): (u64, u64)| at_us <= last_us + 2 * pause_us;
        if attempt.purpose == Purpose::Work {
            let pause_us = self.pace.map_or(0, |it| it.1.max(at_us - it.0));
            self.pace = Some((at_us, pause_us));
        }
        if attempt.purpose == Purpose::Work || !wanted.is_empty() && self.pace.is_some_and(is_due) {
            update(&mut self.work, None);
        }
        if attempt.purpose != Purpose::Work || is_served {
            update(&mut self.contact, None);
        }
        if let Some(number) = attempt.slot.and_then(|slot| routes.shard(slot)) {
            let shard = self.shards.entry(number).or_default();
            (shard.commands, shard.contact) = (shard.commands + 1, None);
            update(&mut shard.work, Some(number));
        }
        for number in wanted.iter().filter_map(|slot| routes.shard(*slot)) {
            let shard = self.shards.entry(number).or_default();
            update(&mut shard.contact, Some(number));
        }
    }

    fn worst(self, now_us: u64) -> Option<Failing<'a>> {
        let is_retried = |it: &Failing<'_>| it.last_us.saturating_add(RETRIES_US) > now_us;
        let regular = self
            .shards
            .into_values()
            .filter(|it| it.commands >= REGULAR);
        let of_shards = regular.filter_map(|it| it.work.or(it.contact.filter(is_retried)));
        let all = [self.work, self.contact].into_iter().flatten();
        all.chain(of_shards).min_by_key(|it| it.since_us)
    }
}
