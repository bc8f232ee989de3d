//! The times in which a program sent nothing to a shard.
//!
//! A library can hold commands back while it reconnects, or waits for a ping of another node. The wire shows none of that, and
//! the program may as well have had nothing to do. So we do not guess: a run without faults shows whether it is silent anyway.
//! The price is that second run, whenever a pause is unusual.

use std::collections::BTreeMap;

use super::comparison::SIGNIFICANT;
use super::rhythm::{JITTER_US, exceeds};
use super::routes::{Routes, Usage};
use crate::log::attempt::Silence;
use crate::log::attempt::{Attempt, End, Purpose};
use crate::log::trace::{ClientNumber, Event, Phase, ProcessChange, Record, Trace};

#[derive(Clone, Copy, Default, Debug)]
struct Habit {
    slot: u16,
    commands: usize,
    /// Since when it could have sent a command. `None` while a step holds it, or while its last attempt has failed.
    idle_since_us: Option<u64>,
    /// The longest pause that was no [`Pause`].
    usual_us: u64,
    longest_us: u64,
    /// Before its first command. A slow start says nothing about its rhythm.
    first_pause_us: u64,
    /// From its last command to the end of the load.
    last_pause_us: u64,
    /// Whether the comparison of its last command has shown that no more were to come.
    is_finished: bool,
}

/// One that is unusual for its program.
struct Pause {
    usage: Usage,
    silence: Silence,
    /// Whether no attempt has ended it.
    is_last: bool,
    is_first: bool,
}

/// How the programs of a run have used the shards.
pub(super) struct Habits {
    routes: Routes,
    by_usage: BTreeMap<Usage, Habit>,
    began_us: u64,
    /// When a step has last started or resumed each program.
    started_us: BTreeMap<ClientNumber, u64>,
    first_fault_us: Option<u64>,
    pauses: Vec<Pause>,
}

/// Before any comparison, so none of them is usual.
pub fn unusual_pauses(trace: &Trace) -> impl Iterator<Item = Silence> {
    let has_program = trace.header.clients.iter().any(|client| client.must_work);
    let pauses = has_program.then(|| Habits::of(trace).pauses);
    pauses.into_iter().flatten().map(|pause| pause.silence)
}

impl Habits {
    pub(super) fn of(trace: &Trace) -> Self {
        let mut habits = Self {
            routes: Routes::new(trace.header.nodes.iter().map(|node| &node.slots)),
            by_usage: BTreeMap::new(),
            began_us: 0,
            started_us: BTreeMap::new(),
            first_fault_us: None,
            pauses: Vec::new(),
        };
        let must_work = |client: ClientNumber| {
            let info = trace.header.clients.get(usize::from(client));
            info.is_some_and(|info| info.must_work)
        };
        for (index, &Record { at_us, ref event }) in trace.records.iter().enumerate() {
            if let Event::Attempt(attempt) = event
                && must_work(attempt.client)
            {
                habits.observe(attempt, at_us);
            } else if let Event::ProgramChanged { client, change } = *event {
                habits.change(client, change, at_us);
            } else if let Event::ProgramEnded { client, .. } = *event {
                habits.end(client);
            } else if event.begins(Phase::Disturb) {
                (habits.began_us, habits.first_fault_us) = (at_us, None);
            } else if event.begins(Phase::Audit) {
                habits.interrupt(|_| true, at_us);
                break;
            } else if super::begins_fault(&trace.records[index..]) {
                habits.first_fault_us.get_or_insert(at_us);
            }
        }
        habits
    }

    /// Each unusual pause, with what the run without faults shows about it.
    pub(super) fn silences(&self, calm: &Self) -> Vec<Silence> {
        let each = self.pauses.iter().map(|pause| Silence {
            is_usual: self.is_usual(pause, calm),
            ..pause.silence
        });
        each.collect()
    }

    fn is_usual(&self, pause: &Pause, calm: &Self) -> bool {
        let own = self.by_usage[&pause.usage];
        let Some(calm) = calm.by_usage.get(&pause.usage) else {
            return true;
        };
        let length_us = pause.silence.to_us - pause.silence.from_us;
        let is_done = own.is_finished
            || !exceeds(length_us, calm.last_pause_us)
                && calm.commands < own.commands + SIGNIFICANT;
        let like_us = if pause.is_first {
            calm.first_pause_us
        } else {
            0
        };
        !exceeds(length_us, calm.longest_us.max(like_us)) || pause.is_last && is_done
    }

    fn observe(&mut self, attempt: &Attempt, at_us: u64) {
        for held_up in self.routes.observe(attempt, at_us) {
            let usage = self.usage(attempt.client, held_up.slot, held_up.is_write);
            self.end_pause(usage, at_us, false);
        }
        let (Purpose::Work, Some(slot)) = (attempt.purpose, attempt.slot) else {
            return;
        };
        // A library follows it by itself, so the pause goes on if no other attempt comes.
        if attempt.end == End::Redirected {
            return;
        }
        let usage = self.usage(attempt.client, slot, attempt.write.is_some());
        let started_us = self.started_us.get(&attempt.client);
        self.by_usage.entry(usage).or_insert(Habit {
            slot,
            idle_since_us: Some(*started_us.unwrap_or(&self.began_us)),
            ..Habit::default()
        });
        self.end_pause(usage, at_us, false);
        let is_served = matches!(attempt.end, End::Succeeded | End::Rejected);
        self.by_usage.entry(usage).and_modify(|habit| {
            habit.slot = slot;
            habit.commands += 1;
            habit.idle_since_us = if is_served { attempt.ended_us } else { None };
            habit.is_finished = attempt.is_last_needed();
        });
    }

    fn usage(&self, client: ClientNumber, slot: u16, is_write: bool) -> Usage {
        Usage {
            client,
            shard: self.routes.shard(slot),
            is_write,
        }
    }

    fn change(&mut self, client: ClientNumber, change: ProcessChange, at_us: u64) {
        self.interrupt(|usage| usage.client == client, at_us);
        if matches!(change, ProcessChange::Started | ProcessChange::Resumed) {
            self.started_us.insert(client, at_us);
            for habit in self.of_program(client) {
                habit.idle_since_us = Some(at_us);
            }
        }
    }

    /// A program that ends by itself had nothing more to send.
    fn end(&mut self, client: ClientNumber) {
        for habit in self.of_program(client) {
            (habit.idle_since_us, habit.last_pause_us) = (None, u64::MAX);
        }
    }

    fn of_program(&mut self, client: ClientNumber) -> impl Iterator<Item = &mut Habit> {
        let all = self.by_usage.iter_mut();
        all.filter_map(move |(usage, habit)| (usage.client == client).then_some(habit))
    }

    fn interrupt(&mut self, is_meant: impl Fn(&Usage) -> bool, at_us: u64) {
        for usage in Vec::from_iter(self.by_usage.keys().copied().filter(is_meant)) {
            self.end_pause(usage, at_us, true);
        }
    }

    fn end_pause(&mut self, usage: Usage, to_us: u64, is_last: bool) {
        let Some(habit) = self.by_usage.get_mut(&usage) else {
            return;
        };
        let Some(from_us) = habit.idle_since_us.take() else {
            return;
        };
        let length_us = to_us.saturating_sub(from_us);
        let is_first = habit.commands == 0;
        if is_last {
            habit.last_pause_us = length_us;
        } else if is_first {
            habit.first_pause_us = length_us;
        } else {
            habit.longest_us = habit.longest_us.max(length_us);
        }
        // A pause that was unusual already before the first fault has another reason.
        let follows_fault = self.first_fault_us.is_some_and(|fault_us| {
            fault_us < to_us && !is_unusual(fault_us.saturating_sub(from_us), habit.usual_us)
        });
        if !(follows_fault && is_unusual(length_us, habit.usual_us)) {
            if !is_first {
                habit.usual_us = habit.usual_us.max(length_us);
            }
            return;
        }
        let silence = Silence {
            client: usage.client,
            slot: habit.slot,
            is_write: usage.is_write,
            from_us,
            to_us,
            is_usual: false,
        };
        self.pauses.push(Pause {
            usage,
            silence,
            is_last,
            is_first,
        });
    }
}

const fn is_unusual(pause_us: u64, usual_us: u64) -> bool {
    pause_us >= JITTER_US && exceeds(pause_us, usual_us)
}
