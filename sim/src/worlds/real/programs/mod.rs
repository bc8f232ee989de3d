//! The user's own clients beside real servers: unmodified programs as processes, and async code as tasks.

mod tasks;

use std::rc::Rc;

use super::Shared;
use crate::director::world::Hosts;
use crate::log::trace::{ClientNumber, ProcessChange};
use crate::worlds::program::Program;
use crate::worlds::program::host::{self as program_host, ProgramHost};
use crate::worlds::program::processes::Processes;
use tasks::Tasks;

pub(super) struct Programs<'a> {
    hosts: Hosts,
    of_tasks: Vec<Rc<ProgramHost>>,
    pub(super) processes: Processes<'a>,
    tasks: Vec<Tasks>,
}

impl<'a> Programs<'a> {
    pub(super) fn new(
        run: &Shared<'a>,
        hosts: Hosts,
        programs: &[Program],
        processes: Processes<'a>,
    ) -> Self {
        Self {
            hosts,
            of_tasks: ProgramHost::all(run.scenario, run.plan, &run.net.addresses.all, programs),
            processes,
            tasks: Vec::new(),
        }
    }

    pub(super) fn start(&mut self, run: &mut Shared<'_>) -> Result<(), String> {
        for client in run.scenario.program_clients() {
            (self.processes).change(client, ProcessChange::Started, &mut run.net)?;
        }
        for program in &self.of_tasks {
            let tasks = Tasks::start(program, self.hosts.client(program.client), run);
            self.tasks
                .push(tasks.map_err(|error| format!("cannot start a client: {error}"))?);
        }
        Ok(())
    }

    pub(super) fn change(
        &mut self,
        client: ClientNumber,
        change: ProcessChange,
        run: &mut Shared<'_>,
    ) -> Result<(), String> {
        let host = self.hosts.client(client);
        match self.tasks.iter_mut().find(|it| it.host == host) {
            Some(tasks) => (tasks.runtime.change(change))
                .map_err(|error| format!("cannot start a client: {error}")),
            None => self.processes.change(client, change, &mut run.net),
        }
    }

    pub(super) fn next_us(&self) -> u64 {
        let of_tasks = self.tasks.iter().map(|it| it.tick_us);
        of_tasks.fold(self.processes.next_us(), u64::min)
    }

    /// # Errors
    /// If a process spins or hangs.
    pub(super) fn run_due(&mut self, run: &mut Shared<'_>) -> Result<(), String> {
        let now_us = run.now_us;
        for tasks in self.tasks.iter_mut().filter(|it| it.tick_us <= now_us) {
            tasks.tick(run);
        }
        self.processes.run_due(&mut run.net)
    }

    /// Tells them that the drill is over.
    pub(super) fn end(&mut self) {
        self.processes.end();
        self.of_tasks.iter().for_each(|it| it.end());
    }

    pub(super) fn have_ended(&self) -> bool {
        self.processes.have_ended() && self.of_tasks.iter().all(|it| it.has_ended())
    }

    /// Kills the processes that still run, and says why they and the async programs count as failed.
    pub(super) fn unfinished(&mut self, run: &mut Shared<'_>) -> Vec<(ClientNumber, String)> {
        let (now_us, nodes) = (run.now_us, &run.scenario.cluster.nodes);
        let mut failed = self.processes.unfinished(&mut run.net);
        failed.extend(
            self.of_tasks
                .iter()
                .filter_map(|it| it.unfinished(now_us, nodes)),
        );
        failed
    }

    /// The run has ended.
    pub(super) fn finish(&mut self, run: &Shared<'_>) {
        program_host::record_panics(run.now_us, &self.of_tasks);
    }
}

impl Drop for Programs<'_> {
    fn drop(&mut self) {
        self.tasks.clear();
        program_host::clear();
    }
}
