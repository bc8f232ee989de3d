//! What happened to each command of a program, including what the program cannot know.
//!
//! The log has a digest of each write that a node executed. A program can send the same command many times, so the commands with
//! a reply take their executions first. Each execution that is left belongs to a command without a reply.

use std::collections::{BTreeMap, BTreeSet};

use rustc_hash::{FxHashMap, FxHashSet};

use crate::judge::checkers::LossLedger;
use crate::log::attempt::{Attempt, End, Purpose};
use crate::log::trace::{DataEvent, Event, Evidence, NodeNumber, ProcessChange, Trace};

#[derive(Clone, Copy, Debug)]
pub struct Fate<'a> {
    pub sent_us: u64,
    pub attempt: &'a Attempt,
    pub executed: Executed,
    /// Whether it was acknowledged, and is missing at the end.
    pub is_lost: bool,
    /// Whether the program ended while it waited.
    pub is_cut_short: bool,
    /// Whether its reply came late, in a program that has sent a command while another for that slot was late. Many libraries
    /// keep a connection after a timeout and discard the reply, so the program may have seen it fail.
    pub is_overtaken: bool,
}

/// We assume that no timeout is shorter.
pub(super) const LATE_US: u64 = 100_000;

/// Whether a write has changed the data of its node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Executed {
    At(u64),
    No,
    Unknown,
}

/// All attempts of a log, in their order.
#[must_use]
pub fn fates<'a>(trace: &'a Trace, ledger: &LossLedger) -> Vec<Fate<'a>> {
    if !trace.header.clients.iter().any(|it| it.is_program) {
        return Vec::new();
    }
    let lacks = (trace.header).lacks(&[Evidence::Executions, Evidence::ClientWrites]);
    let executed = if lacks.is_empty() {
        Executed::No
    } else {
        Executed::Unknown
    };
    let lost = FxHashSet::from_iter(
        ledger
            .lost
            .iter()
            .map(|it| (it.client, it.write, it.acknowledged_us)),
    );
    let (mut fates, mut ends) = (Vec::new(), FxHashSet::default());
    let mut executions: FxHashMap<(NodeNumber, u64), Vec<u64>> = FxHashMap::default();
    for record in &trace.records {
        if let Event::Attempt(attempt) = &record.event {
            let write = attempt.write.zip(attempt.ended_us);
            fates.push(Fate {
                sent_us: record.at_us,
                attempt,
                executed,
                is_lost: write.is_some_and(|it| lost.contains(&(attempt.client, it.0, it.1))),
                is_cut_short: false,
                is_overtaken: false,
            });
        } else if let Some(DataEvent::Wrote(node, write, _)) = record.event.data() {
            executions
                .entry((node, write))
                .or_default()
                .push(record.at_us);
        } else if let Event::ProgramEnded { client, .. }
        | Event::ProgramChanged {
            client,
            change: ProcessChange::Crashed(_),
        } = record.event
        {
            ends.insert((client, Some(record.at_us)));
        }
    }
    let mut same: BTreeMap<(NodeNumber, u64), Vec<&mut Fate<'_>>> = BTreeMap::new();
    for fate in &mut fates {
        let attempt = fate.attempt;
        fate.is_cut_short =
            attempt.end == End::TimedOut && ends.contains(&(attempt.client, attempt.ended_us));
        if let Some(write) = attempt.node.zip(attempt.write) {
            same.entry(write).or_default().push(fate);
        }
    }
    for (write, mut fates) in same {
        assign(&executions.remove(&write).unwrap_or_default(), &mut fates);
    }
    mark_overtaken(&mut fates);
    fates
}

fn mark_overtaken(fates: &mut [Fate<'_>]) {
    let is_work = |fate: &Fate<'_>| fate.attempt.purpose == Purpose::Work;
    let mut starts_us: FxHashMap<_, Vec<u64>> = FxHashMap::default();
    for fate in fates.iter().filter(|fate| is_work(fate)) {
        let usage = (fate.attempt.client, fate.attempt.slot);
        starts_us.entry(usage).or_default().push(fate.sent_us);
    }
    // A retry continues the wait of an attempt that is still open.
    let mut waits = FxHashMap::default();
    let mut impatient = FxHashSet::default();
    for fate in fates.iter_mut().filter(|fate| is_work(fate)) {
        let attempt = fate.attempt;
        let same = (attempt.client, attempt.slot, attempt.write);
        let since_us = match waits.get(&same) {
            Some(&(since_us, ended_us)) if ended_us > Some(fate.sent_us) => since_us,
            Some(_) | None => fate.sent_us,
        };
        waits.insert(same, (since_us, attempt.ended_us));
        let late_us = since_us.saturating_add(LATE_US).max(fate.sent_us + 1);
        let all = &starts_us[&(attempt.client, attempt.slot)];
        let next_us = all.get(all.partition_point(|sent_us| *sent_us < late_us));
        fate.is_overtaken =
            !attempt.is_unanswered() && !attempt.may_block && attempt.ended_us > Some(late_us);
        if fate.is_overtaken && next_us.is_some_and(|next_us| Some(*next_us) < attempt.ended_us) {
            impatient.insert(attempt.client);
        }
    }
    for fate in fates {
        fate.is_overtaken &= impatient.contains(&fate.attempt.client);
    }
}

/// Distributes the executions of one command on one node among its attempts. Both are ordered by time.
fn assign(executions_us: &[u64], fates: &mut [&mut Fate<'_>]) {
    let mut left: BTreeSet<(u64, usize)> = executions_us.iter().copied().zip(0..).collect();
    for fate in fates
        .iter_mut()
        .filter(|it| it.attempt.end == End::Succeeded)
    {
        let first = left.range((fate.sent_us, 0)..).next().copied();
        if let Some(own) = first.filter(|it| Some(it.0) <= fate.attempt.ended_us) {
            left.remove(&own);
            fate.executed = Executed::At(own.0);
        }
    }
    for fate in fates
        .iter_mut()
        .rev()
        .filter(|it| it.attempt.is_unanswered())
    {
        if let Some(own) = left.range((fate.sent_us, 0)..).next().copied() {
            left.remove(&own);
            fate.executed = Executed::At(own.0);
        }
    }
}

impl Fate<'_> {
    /// The program cannot tell this from a write that never arrived, so it may send it again.
    #[must_use]
    pub const fn is_executed_unanswered(&self) -> bool {
        self.attempt.is_unanswered() && matches!(self.executed, Executed::At(_))
    }

    /// `timed out, but was executed`
    #[must_use]
    pub fn words(&self) -> String {
        let seen = match self.is_cut_short {
            true => "had no reply when the program ended".to_owned(),
            false => self.attempt.end_words(),
        };
        let is_open_write = self.attempt.write.is_some() && self.attempt.is_unanswered();
        match self.executed {
            _ if self.is_lost && self.is_overtaken => "was acknowledged late, and lost".to_owned(),
            _ if self.is_lost => "was acknowledged, but lost".to_owned(),
            _ if !is_open_write => seen,
            Executed::At(_) => format!("{seen}, but was executed"),
            Executed::No => format!("{seen}, and changed nothing"),
            Executed::Unknown => format!("{seen}; unknown whether it was executed"),
        }
    }
}

impl Attempt {
    /// What the program has seen.
    #[must_use]
    pub fn end_words(&self) -> String {
        let words = match (self.end, self.reply.as_deref()) {
            (_, Some(reply)) => return format!("was answered with {reply}"),
            (End::Open | End::TimedOut, _) if self.is_subscription() => "was subscribed",
            (End::Open, _) => "got no reply",
            (End::Succeeded, _) => "succeeded",
            (End::Rejected, _) => "was discarded",
            (End::Redirected, _) => "was redirected",
            (End::Failed, _) => "failed",
            (End::TimedOut, _) if self.may_block && self.purpose == Purpose::Work => "was given up",
            (End::TimedOut, _) => "timed out",
            (End::Disconnected, _) => "lost its connection",
            (End::Refused, _) => "was refused",
            (End::Unread, _) => "was not checked",
        };
        words.to_owned()
    }
}
