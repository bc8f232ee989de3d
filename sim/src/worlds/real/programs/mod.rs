//! The user's own clients beside real servers: unmodified programs as processes, and async code as tasks.

mod connections;
mod process;
mod tasks;

use std::path::Path;

use super::Shared;
use super::kernel::{Kernel, Outside};
use crate::director::world::Hosts;
use crate::log::trace::{ClientNumber, ProcessChange};
use crate::machine::network::HostNumber;
use crate::machine::tcp::NEVER;
use crate::scenario::CrashKind;
use crate::worlds::live::Conductor;
use crate::worlds::program::Program;
use crate::worlds::program::host::{self as program_host, ProgramHost};
use process::{Process, Setup};
use tasks::Tasks;

pub(super) struct Programs<'a> {
    hosts: Hosts,
    setup: Setup<'a>,
    of_tasks: Vec<std::rc::Rc<ProgramHost>>,
    /// Those that have not ended.
    processes: Vec<Process>,
    tasks: Vec<Tasks>,
    restarts: u32,
}

impl<'a> Programs<'a> {
    /// `folder` is that of the run.
    pub(super) fn new(
        run: &Shared<'a>,
        hosts: Hosts,
        programs: &[Program],
        folder: &'a Path,
        has_conductor: bool,
    ) -> Self {
        Self {
            hosts,
            setup: Setup {
                folder,
                has_conductor,
            },
            of_tasks: ProgramHost::all(run.scenario, run.plan, programs),
            processes: Vec::new(),
            tasks: Vec::new(),
            restarts: 0,
        }
    }

    pub(super) fn start(&mut self, run: &Shared<'_>) -> Result<(), String> {
        for (client, launch) in run.scenario.program_clients().zip(&run.servers.clients) {
            let numbers = (client, self.hosts.client(client), 0);
            self.processes
                .push(Process::start(numbers, launch, self.setup, run)?);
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
        if let Some(tasks) = self.tasks.iter_mut().find(|it| it.host == host) {
            return (tasks.runtime.change(change))
                .map_err(|error| format!("cannot start a client: {error}"));
        }
        let mut launches = run.scenario.program_clients().zip(&run.servers.clients);
        match (change, self.processes.iter().position(|it| it.host == host)) {
            (ProcessChange::Started, None) => {
                if let Some((_, launch)) = launches.find(|it| it.0 == client) {
                    self.restarts += 1;
                    let numbers = (client, host, self.restarts);
                    self.processes
                        .push(Process::start(numbers, launch, self.setup, run)?);
                }
            }
            (ProcessChange::Crashed(CrashKind::Shutdown), Some(index)) => {
                self.processes[index].end()
            }
            (ProcessChange::Crashed(_), Some(index)) => {
                drop(self.processes.remove(index).kill(run))
            }
            (ProcessChange::Stalled(_), Some(index)) => self.processes[index].is_paused = true,
            (ProcessChange::Resumed, Some(index)) => self.processes[index].is_paused = false,
            _ => {}
        }
        Ok(())
    }

    pub(super) fn next_us(&self) -> u64 {
        let awake = self.processes.iter().filter(|it| !it.is_paused);
        let of_processes = awake.map(|it| it.kernel.next_us());
        let of_tasks = self.tasks.iter().map(|it| it.tick_us);
        of_processes.chain(of_tasks).min().unwrap_or(NEVER)
    }

    /// # Errors
    /// If a process spins or hangs.
    pub(super) fn run_due(&mut self, run: &mut Shared<'_>) -> Result<(), String> {
        let now_us = run.now_us;
        for tasks in self.tasks.iter_mut().filter(|it| it.tick_us <= now_us) {
            tasks.tick(run);
        }
        for process in self
            .processes
            .iter_mut()
            .filter(|it| !it.is_paused && it.kernel.next_us() <= now_us)
        {
            process.run(run)?;
        }
        self.processes.retain(|it| it.kernel.ended.is_none());
        Ok(())
    }

    pub(super) fn with_kernel(
        &mut self,
        host: HostNumber,
        run: &mut Shared<'_>,
        work: impl FnOnce(&mut Kernel, &mut Outside<'_>),
    ) {
        if let Some(process) = self.processes.iter_mut().find(|it| it.host == host) {
            process.with_kernel(run, work);
        }
    }

    pub(super) fn pass_requests(&mut self, conductor: &mut dyn Conductor, run: &mut Shared<'_>) {
        for process in &mut self.processes {
            process.with_kernel(run, |kernel, outside| {
                kernel.pass_requests(conductor, outside)
            });
        }
    }

    /// Tells them that the drill is over.
    pub(super) fn end(&mut self) {
        self.processes.iter_mut().for_each(Process::end);
        self.of_tasks.iter().for_each(|it| it.end());
    }

    pub(super) fn have_ended(&self) -> bool {
        self.processes.is_empty() && self.of_tasks.iter().all(|it| it.has_ended())
    }

    /// Kills the processes that still run, and says why they and the async programs count as failed.
    pub(super) fn unfinished(&mut self, run: &mut Shared<'_>) -> Vec<(ClientNumber, String)> {
        let (now_us, nodes) = (run.now_us, &run.scenario.cluster.nodes);
        let of_tasks = self
            .of_tasks
            .iter()
            .filter_map(|it| it.unfinished(now_us, nodes));
        let of_processes = self.processes.drain(..).map(|it| it.kill(run));
        of_processes.chain(of_tasks).collect()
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
