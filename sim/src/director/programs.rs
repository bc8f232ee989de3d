//! The programs of users as processes that steps pause, end and start. They share the rules of nodes (`processes.rs`), by the
//! numbers of their hosts.

use redrill_node::SLOT_COUNT;

use super::{Director, Due};
use crate::director::world::World;
use crate::judge::programs::{Life, Progress, Routes, Standing};
use crate::log::trace::{ClientNumber, Event, Phase, ProcessChange};
use crate::machine::network::HostNumber;
use crate::scenario::CrashKind;

/// How long a program may take to end after the `SIGTERM` of a step, as in Kubernetes.
const GRACE_US: u64 = 30_000_000;

/// Each look at a program reads the whole log, so we look less often than at the nodes.
const LOOK_EVERY_US: u64 = 500_000;

/// The time after the drill's duration in which dead nodes stay down.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Overtime {
    NotBegun,
    Until(u64),
    /// It has passed in vain, so no later wait can change the result.
    Expired,
}

impl<'a> Director<'a> {
    /// The name of the program whose attempt this is.
    pub(super) fn program_of(&self, event: &Event) -> Option<&'a str> {
        let Event::Attempt(attempt) = event else {
            return None;
        };
        Some(
            &self
                .scenario
                .workload
                .clients
                .get(usize::from(attempt.client))?
                .name,
        )
    }

    /// `None` for the host of a node.
    pub(super) const fn program_at(&self, host: HostNumber) -> Option<ClientNumber> {
        host.checked_sub(self.hosts.nodes)
    }

    fn life(&self, client: ClientNumber) -> Life {
        Life::of(self.recorder.borrow().records_from(0), client)
    }

    pub(super) fn runs(&self, host: HostNumber, world: &dyn World) -> bool {
        let is_alive = |client| matches!(self.life(client), Life::Runs | Life::Stops(_));
        match self.program_at(host) {
            Some(client) => self.phase != Phase::Form && is_alive(client),
            None => world.runs(host),
        }
    }

    /// Programs run only while the cluster has its load.
    pub(super) fn change_program(
        &self,
        now_us: u64,
        client: ClientNumber,
        change: ProcessChange,
        world: &mut dyn World,
    ) {
        if (Phase::Disturb..Phase::Audit).contains(&self.phase) {
            self.record(now_us, Event::ProgramChanged { client, change });
            world.change_program(client, change);
        }
    }

    /// Kills a program that ignores its `SIGTERM`.
    pub(super) fn end_grace(&self, now_us: u64, client: ClientNumber, world: &mut dyn World) {
        if matches!(self.life(client), Life::Stops(since_us) if now_us >= since_us + GRACE_US) {
            let seconds = GRACE_US / 1_000_000;
            let error = Some(format!(
                "it did not end within {seconds} s after the SIGTERM of a step"
            ));
            self.record(now_us, Event::ProgramEnded { client, error });
            self.change_program(
                now_us,
                client,
                ProcessChange::Crashed(CrashKind::Kill),
                world,
            );
        }
    }

    /// Whether the load should go on, although the cluster is healthy. A program needs its own time to recover: its library
    /// sleeps between retries, and so does TCP.
    pub(super) fn waits_for_programs(&mut self, now_us: u64) -> bool {
        if now_us >= self.phase_until_us || self.overtime == Overtime::Expired {
            return false;
        }
        if now_us < self.next_program_look_us {
            return true;
        }
        let is_starting = |(_, due): &(u64, Due)| matches!(due, Due::Start(host) if self.program_at(*host).is_some());
        let waits = self.due.iter().any(is_starting) || self.look_at_programs(now_us).may_recover;
        if waits {
            self.next_program_look_us = now_us + LOOK_EVERY_US;
        }
        waits
    }

    /// Lets the drill go on while only its programs have not recovered. The return of a dead master would rescue code that
    /// never finds the new one. Returns whether it goes on.
    pub(super) fn extend_for_programs(&mut self, now_us: u64, world: &dyn World) -> bool {
        if self.baseline.is_none() || self.is_repairing || !self.serves_without_dead_nodes(world) {
            return false;
        }
        let look = self.look_at_programs(now_us);
        if !look.may_recover || look.is_refused {
            return false;
        }
        if self.overtime == Overtime::NotBegun {
            self.overtime = Overtime::Until(look.troubled_us + self.scenario.converge_within_us);
            self.stop_us = self
                .stop_us
                .saturating_add(self.scenario.converge_within_us);
        }
        if matches!(self.overtime, Overtime::Until(until_us) if now_us < until_us) {
            self.phase_until_us = now_us + LOOK_EVERY_US;
            return true;
        }
        self.overtime = Overtime::Expired;
        self.record(now_us, Event::ProgramsOverdue);
        false
    }

    /// Whether some nodes would return only because the drill ends, nothing else is left of its faults or steps, and all
    /// slots have a master.
    fn serves_without_dead_nodes(&self, world: &dyn World) -> bool {
        let would_return = |node| !world.runs(node) && !self.gone.contains(&node);
        let has_stopped_node = |source| {
            self.stopped_by
                .iter()
                .any(|(host, by)| *host < self.hosts.nodes && by.contains(source))
        };
        let is_quiet = self.due.is_empty()
            && self.triggers.is_empty()
            && self.scenario.weather.is_calm()
            && self.active.keys().all(has_stopped_node);
        if !is_quiet || !(0..self.hosts.nodes).any(would_return) {
            return false;
        }
        let state = self.state(world);
        let ranges = state
            .running()
            .filter(|(_, node)| node.state_ok)
            .flat_map(|(_, node)| &node.slots);
        ranges
            .map(|range| usize::from(range.last - range.first) + 1)
            .sum::<usize>()
            == SLOT_COUNT
    }

    fn look_at_programs(&self, now_us: u64) -> Look {
        let recorder = self.recorder.borrow();
        let records = recorder.records_from(0);
        let routes = Routes::new(self.scenario.cluster.nodes.iter().map(|node| &node.slots));
        let programs = (0..)
            .zip(&self.scenario.workload.clients)
            .filter(|(_, spec)| spec.must_work);
        let standings: Vec<_> = programs
            .map(|(client, _)| Standing::of(records, &routes, client, now_us))
            .collect();
        let is_open =
            |baseline| Progress::of(records, self.scenario, baseline, &routes, now_us).is_open();
        Look {
            may_recover: standings.iter().any(Standing::may_recover)
                || self.baseline.as_deref().is_some_and(is_open),
            is_refused: standings.iter().any(Standing::is_refused),
            troubled_us: standings
                .iter()
                .map(Standing::troubled_us)
                .max()
                .unwrap_or(now_us),
        }
    }
}

/// Whether any program is in such a state.
struct Look {
    may_recover: bool,
    is_refused: bool,
    /// The latest of [`Standing::troubled_us`].
    troubled_us: u64,
}
