//! The times in which a program sent no command, because its library waited for a node.
//!
//! A pool pings all nodes before it hands out a connection, and a new client needs its seed node. So one node can hold up the
//! commands for all. We cannot see those commands, and infer them from what the program sends before and after.

use std::collections::{BTreeMap, BTreeSet};

use litemap::LiteMap;
use redrill_sim::judge::programs::{HeldUp, Routes};
use redrill_sim::log::attempt::Purpose;
use redrill_sim::trace::{ClientNumber, Event, NodeNumber, Outcome, ProcessChange, Record};
use rustc_hash::FxHashMap;

use super::{Clients, Finished, IDLE_US};
use crate::history::waits::MOMENT_US;
use crate::history::{NOTABLE_US, Span};

#[derive(Debug)]
pub(crate) struct Hold {
    pub(crate) client: ClientNumber,
    /// That of the first connect or ping.
    pub(crate) node: Option<NodeNumber>,
    pub(crate) span: Span,
    pub(crate) commands: Vec<HeldUp>,
    /// The end of the last operation before it.
    silent_since_us: u64,
}

#[derive(Debug, Default)]
pub(in crate::history) struct Troubles {
    /// Those of programs on any shard, with whether they succeeded, in the order of their ends.
    operations: LiteMap<ClientNumber, Vec<(Span, bool)>>,
    /// The connects and pings that were slow or failed, with their ends and nodes, by their starts.
    attempts: BTreeMap<(ClientNumber, u64), (u64, Option<NodeNumber>)>,
    /// The first attempt of each process.
    starts: BTreeSet<(ClientNumber, u64)>,
    started: BTreeSet<ClientNumber>,
}

impl Troubles {
    pub(in crate::history) fn observe(&mut self, record: &Record) {
        if let Event::ProgramChanged {
            client,
            change: ProcessChange::Started,
        } = record.event
        {
            self.started.remove(&client);
        }
        if let Event::Operation(operation) = &record.event
            && self.started.contains(&operation.client)
        {
            let lasted = Span::new(operation.issued_us, record.at_us);
            self.operations
                .entry(operation.client)
                .or_default()
                .push((lasted, operation.outcome == Outcome::Ok));
        }
        let Event::Attempt(attempt) = &record.event else {
            return;
        };
        let start = (attempt.client, record.at_us);
        if self.started.insert(attempt.client) {
            self.starts.insert(start);
        }
        let until_us = attempt.ended_us.unwrap_or(u64::MAX);
        if attempt.purpose != Purpose::Work
            && !attempt.is_subscription()
            && (attempt.has_failed() || until_us > record.at_us + MOMENT_US)
        {
            let known = self.attempts.entry(start).or_default();
            *known = (until_us, attempt.node).max(*known);
        }
    }

    fn holds(&self, client: ClientNumber) -> Vec<Hold> {
        let operations = self.operations.get(&client).map_or(&[][..], Vec::as_slice);
        let sleep_us = self.longest_sleep_us(client, operations);
        let mut last_us = 0;
        let holds = operations.iter().filter_map(|(next, _)| {
            let silence = Span::new(std::mem::replace(&mut last_us, next.to_us), next.from_us);
            self.hold(client, silence, sleep_us)
        });
        holds.collect()
    }

    /// The longest pause between two successes of one process in which nothing went wrong.
    fn longest_sleep_us(&self, client: ClientNumber, operations: &[(Span, bool)]) -> u64 {
        let sleeps = operations.windows(2).filter_map(|pair| {
            let [(before, true), (after, true)] = pair else {
                return None;
            };
            let pause_us = after.from_us.checked_sub(before.to_us)?;
            let pause = (client, before.to_us)..(client, after.from_us);
            let is_calm = self.attempts.range(pause.clone()).next().is_none()
                && self.starts.range(pause).next().is_none();
            is_calm.then_some(pause_us)
        });
        sleeps.max().unwrap_or(0)
    }

    fn hold(&self, client: ClientNumber, silence: Span, sleep_us: u64) -> Option<Hold> {
        if silence.length_us() < NOTABLE_US {
            return None;
        }
        let end = (client, silence.to_us);
        let due_us = match self.starts.range((client, silence.from_us)..end).next() {
            Some((_, started_us)) => *started_us,
            // A library also reconnects in the background, while its program sleeps as usual.
            None if silence.length_us() > sleep_us + sleep_us / 2 => silence.from_us,
            None => return None,
        };
        let mut attempts = self.attempts.range((client, due_us)..end);
        let (&(_, first_us), &(_, node)) = attempts.clone().next()?;
        let ends_it =
            attempts.any(|(_, (until_us, _))| until_us.abs_diff(silence.to_us) < NOTABLE_US);
        (ends_it && first_us < due_us + sleep_us + NOTABLE_US).then(|| Hold {
            client,
            node,
            span: Span::new(first_us, silence.to_us),
            commands: Vec::new(),
            silent_since_us: silence.from_us,
        })
    }
}

impl Clients {
    /// Adds a failed operation for each command that was held up.
    pub(in crate::history) fn add_held_commands(&mut self) {
        let troubled =
            BTreeSet::from_iter(self.troubles.attempts.keys().map(|(client, _)| *client));
        for client in troubled {
            let is_own =
                |operation: &&Finished| operation.client == client && !operation.is_connect;
            let mut holds = self.troubles.holds(client);
            for (list, is_write) in [(&mut self.writes, true), (&mut self.reads, false)] {
                let added = held_commands(
                    list.iter().filter(is_own),
                    is_write,
                    &mut holds,
                    &self.routes,
                );
                list.extend(added);
                list.sort_by_key(|operation| operation.at_us);
            }
            self.holds
                .extend(holds.into_iter().filter(|hold| !hold.commands.is_empty()));
        }
        self.holds.sort_by_key(|hold| hold.span.from_us);
    }
}

/// A command was held up if it follows a hold at once, and the one before it on its shard came as shortly before that hold.
fn held_commands<'a>(
    sent: impl Iterator<Item = &'a Finished>,
    is_write: bool,
    holds: &mut [Hold],
    routes: &Routes,
) -> Vec<Finished> {
    let mut last_us = FxHashMap::default();
    let failed = sent.filter_map(|next| {
        let before_us = last_us.insert(routes.shard(next.slot), next.at_us);
        let earlier = holds.partition_point(|hold| hold.span.to_us <= next.issued_us);
        let hold = holds[..earlier].last_mut()?;
        let was_due =
            before_us.is_none_or(|at_us| (at_us..at_us + IDLE_US).contains(&hold.silent_since_us));
        if !was_due || next.issued_us >= hold.span.to_us + IDLE_US {
            return None;
        }
        hold.commands.push(HeldUp {
            slot: next.slot,
            is_write,
        });
        Some(Finished {
            issued_us: hold.span.from_us,
            at_us: hold.span.to_us,
            error: Some(super::ClientError::NoConnection),
            is_connect: true,
            ..*next
        })
    });
    failed.collect()
}
