//! The programs of users as processes that steps pause, end and start. They share the rules of nodes (`processes.rs`), by the
//! numbers of their hosts.

use std::cell::LazyCell;

use super::{Director, Due};
use crate::director::world::World;
use crate::judge::programs::{Life, Patterns, Routes, Standing};
use crate::log::trace::{ClientNumber, Event, Phase, ProcessChange};
use crate::machine::network::HostNumber;
use crate::scenario::CrashKind;

/// How long a program may take to end after the `SIGTERM` of a step, as in Kubernetes.
const GRACE_US: u64 = 30_000_000;

/// Each look at a program reads the whole log, so we look less often than at the nodes.
const LOOK_EVERY_US: u64 = 500_000;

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
        if now_us >= self.phase_until_us {
            return false;
        }
        if now_us < self.next_program_look_us {
            return true;
        }
        let recorder = self.recorder.borrow();
        let patterns = LazyCell::new(|| Patterns::learn(recorder.records_from(0)));
        let is_failing = |client: ClientNumber| {
            let routes = Routes::new(self.scenario.cluster.nodes.iter().map(|it| &it.slots));
            let standing =
                Standing::of(recorder.records_from(0), &routes, &patterns, client, now_us);
            let start = Due::Start(self.hosts.client(client));
            standing.may_recover() || self.due.iter().any(|it| it.1 == start)
        };
        let mut clients = (0..).zip(&self.scenario.workload.clients);
        let waits = clients.any(|(client, spec)| spec.must_work && is_failing(client));
        if waits {
            self.next_program_look_us = now_us + LOOK_EVERY_US;
        }
        waits
    }
}
