//! The world of real servers: each node is the user's own `redis-server` or `valkey-server`, unmodified.
//!
//! A library that is preloaded into the server (`redrill-shim`) passes its calls for time, sockets, threads and
//! randomness to our [`kernel`]. Only one thread of the whole cluster runs at a time. When all of them wait, we jump to the
//! next event, as the event world does. The [`observer`] finds out from outside what the servers do.
//!
//! The trade-off: the code is the real one, but only its calls take time, and we cannot see why it decides something.

#![expect(
    clippy::wildcard_enum_match_arm,
    reason = "a question has few useful kinds of reply"
)]

mod access;
mod binary;
mod config;
mod counters;
mod development;
mod folder;
mod host;
mod inspection;
mod interview;
mod kernel;
mod observer;
mod programs;
mod questions;
mod replicas;
mod rewrite;
mod server_log;
mod starts;
mod views;
mod waiters;
mod world;

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::io;
use std::rc::Rc;

use redrill_node::formats::resp::encode_command;
use redrill_node::{Quirk, SavedState};
use redrill_process::OneCore;

use super::clients::{Caller, Clients};
use super::failure::{Failure, Halt};
use super::live::{Controls, Machines, Respond, Setup, Steer};
use super::net::{AddressBook, Net};
use super::program::processes::{PROGRAM_IP, Processes, Traced};
use super::run::Ended;
use super::run_folder::{RunFolder, folder_error};
use crate::director::Director;
use crate::director::plan::Plan;
use crate::director::world::{Hosts, World};
use crate::log::evidence::Evidence;
use crate::log::recorder::Recorder;
use crate::log::trace::{Event, NodeNumber, Phase, Record};
use crate::machine::addresses::Addresses;
use crate::machine::clock::HostClock;
use crate::machine::disk::HostDisk;
use crate::machine::network::{HostNumber, Network};
use crate::machine::sockets::News;
use crate::scenario::Scenario;
use crate::scenario::StepAction;
use crate::scenario::servers::Servers;
use access::Access;
pub use binary::{ServerError, find_client, find_module, find_server};
pub use config::{CERTIFICATE, ignored_settings};
use folder::Folder;
use host::Host;
pub use interview::{Ask, interview};
use kernel::{Kernel, ObjectId, Outside, Tap};
use observer::{History, Need};
use programs::Programs;

/// How often the async programs of users get a turn.
const TICK_US: u64 = 1_000;

/// Only for tests: with this variable we read each table after each turn. That must show no further facts.
const ALWAYS_ASKS: &str = "REDRILL_TEST_ALWAYS_ASKS";

/// Who has a socket.
#[derive(Clone, Copy, Debug)]
enum Owner {
    Process(HostNumber, ObjectId),
    /// An async program, whose sockets we look at in each tick.
    Task,
    Traced(Traced),
    Caller(Caller),
}

impl From<Traced> for Owner {
    fn from(socket: Traced) -> Self {
        Self::Traced(socket)
    }
}

impl From<Caller> for Owner {
    fn from(caller: Caller) -> Self {
        Self::Caller(caller)
    }
}

/// What all hosts of a run use.
struct Shared<'a> {
    scenario: &'a Scenario,
    plan: &'a Plan,
    servers: &'a Servers,
    now_us: u64,
    net: Net<Owner>,
    access: Rc<Access>,
    history: History,
    passwords: &'a [String],
    /// Whether the drill has filled the disk of a node.
    had_full_disk: bool,
    /// The limits of the kernel that the log has named. All servers have the same code, so once is enough.
    not_simulated: Vec<(String, String)>,
    recorder: Rc<RefCell<Recorder>>,
    /// What we ask for after each turn, also without a sign.
    least_need: Need,
}

impl Net<Owner> {
    fn outside<'o>(
        &'o mut self,
        now_us: u64,
        folder: &'o mut Folder,
        traffic: &'o mut dyn Tap,
    ) -> Outside<'o> {
        Outside {
            now_us,
            sockets: &mut self.sockets,
            addresses: &self.addresses,
            folder,
            traffic,
        }
    }
}

struct RealWorld<'a> {
    run: Shared<'a>,
    numbers: Hosts,
    hosts: Vec<Host>,
    /// When each host has to run.
    wakes_us: Vec<u64>,
    clients: Clients<Caller>,
    programs: Programs<'a>,
    /// Why the run cannot continue.
    failure: Option<String>,
    /// See [`crate::Run::reached`].
    reached: BTreeSet<u64>,
}

/// What the log of this world can show.
fn evidence(scenario: &Scenario, history: &History) -> Vec<Evidence> {
    // We recognize the data of a node by their latest write, which must still exist.
    let moves_clocks = scenario
        .actions()
        .any(|action| matches!(action, StepAction::Clock { .. }));
    let expiries_are_unknown = scenario.workload.ttl_ms.is_some()
        && (moves_clocks || scenario.program_clients().next().is_some());
    let keys_vanish = history.has_evicted || history.lacks_a_version || expiries_are_unknown;
    let is_missing = |kind: &Evidence| match kind {
        Evidence::Reasons => true,
        Evidence::DataVersions => keys_vanish,
        Evidence::ClientWrites => history.misses_writes,
        _ => false,
    };
    Vec::from_iter(Evidence::ALL.iter().copied().filter(|it| !is_missing(it)))
}

/// Runs a scenario to its end.
///
/// # Errors
/// A message that says which server cannot run, and the way out.
pub(crate) fn run(
    scenario: &Scenario,
    plan: &Plan,
    hosts: Hosts,
    passwords: &[String],
    setup: &Setup<'_>,
    steer: Steer<'_>,
) -> Result<Ended, Failure<String>> {
    let servers = scenario
        .servers
        .as_deref()
        .ok_or_else(|| "it needs a server: add --server PATH".to_owned())?;
    servers.check(scenario)?;
    let (_core, folder) = (OneCore::take(), RunFolder::new().map_err(folder_error)?);
    let recorder = Rc::new(RefCell::new(Recorder::new()));
    let addresses = plan.addresses(scenario);
    let director = Director::new(
        scenario,
        plan,
        hosts,
        addresses.clone(),
        Rc::clone(&recorder),
    );
    for (name, why) in ignored_settings(scenario) {
        recorder
            .borrow_mut()
            .remark(0, format!("`{name}` is not passed to the server: {why}"));
    }
    let shared = Shared::new(
        scenario,
        plan,
        servers,
        addresses.clone(),
        passwords,
        Rc::clone(&recorder),
    );
    let certificate = Some(folder.path().join(config::CERTIFICATE_FILE));
    let processes = Processes::new(
        (scenario, plan, hosts),
        &addresses,
        &recorder,
        certificate,
        setup.takes_requests,
    );
    let programs = Programs::new(&shared, hosts, setup.programs, processes);
    let mut world = RealWorld::new(shared, hosts, programs, &folder).map_err(folder_error)?;
    let finished = steer(Controls::new(director, &mut world, recorder, addresses));
    let mut ended = finished.ended?;
    let has_formed = ended.not_formed.is_none();
    let is_done = |last: &mut Record| last.event.begins(Phase::Done) && has_formed;
    if let Some(done) = ended.records.pop_if(is_done) {
        let at_us = done.at_us;
        let found = world.inspect(finished.is_healthy).into_iter();
        let records = &mut ended.records;
        records.extend(found.map(|event| Record { at_us, event }));
        records.push(done);
        world.check_failure()?;
    }
    let whole_drill = ended.whole_drill.as_ref().unwrap_or(scenario);
    Ok(Ended {
        reached: std::mem::take(&mut world.reached),
        evidence: evidence(whole_drill, &world.run.history),
        not_simulated: std::mem::take(&mut world.run.not_simulated),
        ..ended
    })
}

impl Machines for RealWorld<'_> {
    fn now_us(&self) -> u64 {
        self.run.now_us
    }

    fn world(&self) -> &dyn World {
        self
    }

    fn work(&mut self, director: &mut Director<'_>, limit_us: u64) -> Result<(), Failure<String>> {
        self.run_until(director.next_wake_us().min(limit_us));
        self.check_failure()
    }

    fn wake(&mut self, director: &mut Director<'_>) -> Result<(), Failure<String>> {
        self.prepare_statuses(director.phase());
        director.wake(self.run.now_us, self);
        self.plan_wakes();
        self.check_failure()
    }

    fn answer_programs(&mut self, respond: Respond<'_>) {
        self.programs.processes.pass_requests(respond);
    }

    fn finish(&mut self) {
        self.programs.finish(&self.run);
    }
}

impl<'a> Shared<'a> {
    fn new(
        scenario: &'a Scenario,
        plan: &'a Plan,
        servers: &'a Servers,
        addresses: Addresses,
        passwords: &'a [String],
        recorder: Rc<RefCell<Recorder>>,
    ) -> Self {
        // Later servers know which connections are ours.
        let hides_debug = scenario.program_clients().next().is_some()
            && (servers.by_engine.iter()).any(|it| config::is_redis_6(it.1.build.engine));
        let access = Rc::new(Access::new(servers, &plan.logins, hides_debug));
        let addresses = AddressBook::new(plan, addresses, PROGRAM_IP, config::plain_port);
        let mut net = Net::new(Network::of(scenario, &plan.streams), addresses);
        let names = Rc::clone(&access);
        net.encode = Box::new(move |command, bytes| encode_command(&names.renamed(command), bytes));
        Self {
            scenario,
            plan,
            servers,
            now_us: 0,
            net,
            access,
            history: History::new(plan.nodes.iter().map(|node| node.id)),
            passwords,
            had_full_disk: false,
            not_simulated: Vec::new(),
            recorder,
            least_need: std::env::var_os(ALWAYS_ASKS).map_or(Need::Nothing, |_| Need::Table),
        }
    }
}

impl<'a> RealWorld<'a> {
    fn new(
        run: Shared<'a>,
        numbers: Hosts,
        programs: Programs<'a>,
        folder: &RunFolder,
    ) -> io::Result<Self> {
        config::write_certificate(folder.path())?;
        let hosts = (0..).zip(&run.plan.nodes).map(|(node, planned)| {
            let disk = HostDisk::new(u64::from(node), run.scenario.disk.fsync, &run.plan.streams);
            let mut state = SavedState::clone(&planned.state);
            // The server for an engine may be older than that engine.
            if (run.servers.of(planned.config.engine))
                .is_some_and(|it| !it.build.engine.has(Quirk::ShardIds))
            {
                state.nodes.iter_mut().for_each(|it| it.shard_id = None);
            }
            let folder = Folder::new(folder.path().join(node.to_string()), disk, state.to_text())?;
            Ok(Host::new(
                node,
                planned.config.clone(),
                folder,
                HostClock::new(run.plan.epoch_ms),
            ))
        });
        Ok(Self {
            hosts: hosts.collect::<io::Result<_>>()?,
            wakes_us: vec![u64::MAX; run.plan.nodes.len()],
            clients: Clients::new(run.net.addresses.all.clone(), Rc::clone(&run.recorder)),
            run,
            numbers,
            programs,
            failure: None,
            reached: BTreeSet::new(),
        })
    }

    /// Jumps to the next event, but not beyond a time, and carries out what is due then.
    fn run_until(&mut self, limit_us: u64) {
        let others = [limit_us, self.run.net.next_us(), self.programs.next_us()];
        let next_us = self.wakes_us.iter().copied().chain(others).min();
        let now_us = next_us.unwrap_or(limit_us).max(self.run.now_us);
        self.run.now_us = now_us;
        self.run.net.advance_to(now_us);
        self.pass_news();
        self.run.net.run_timers(&mut self.clients);
        if let Err(why) = self.programs.run_due(&mut self.run) {
            self.failure = Some(why);
        }
        for node in 0..self.numbers.nodes {
            if self.wakes_us[usize::from(node)] <= now_us {
                self.on_host(node, Host::run);
            }
        }
    }

    /// Tells the owners of sockets what has happened to them.
    fn pass_news(&mut self) {
        while let Some(news) = self.run.net.sockets.take_news() {
            match news {
                News::Changed(Owner::Caller(caller)) => {
                    self.run.net.notice(caller, &mut self.clients)
                }
                News::Changed(Owner::Process(number, object))
                | News::Accepted(Owner::Process(number, object), _) => {
                    let tell = |kernel: &mut Kernel, outside: &mut Outside<'_>| match news {
                        News::Changed(_) => kernel.notice(object, outside),
                        News::Accepted(_, socket) => kernel.enqueue(object, socket, outside),
                    };
                    let host = &mut self.hosts[usize::from(number)];
                    host.with_kernel(&mut self.run, tell);
                    self.wakes_us[usize::from(number)] = host.next_us(self.run.now_us);
                }
                News::Changed(Owner::Traced(socket)) => {
                    self.programs.processes.notice(socket, &self.run.net)
                }
                News::Changed(Owner::Task) | News::Accepted(..) => {}
            }
        }
    }

    /// Works with a host, unless the run has failed.
    fn on_host<T>(
        &mut self,
        node: NodeNumber,
        work: impl FnOnce(&mut Host, &mut Shared<'a>) -> Result<T, String>,
    ) -> Option<T> {
        let host = self
            .hosts
            .get_mut(usize::from(node))
            .filter(|_| self.failure.is_none())?;
        let result = work(host, &mut self.run);
        self.wakes_us[usize::from(node)] = host.next_us(self.run.now_us);
        self.pass_news();
        result.map_err(|why| self.failure = Some(why)).ok()
    }

    /// A run that fails has no event log. So its message begins with the first crash, in the words of the checker.
    fn check_failure(&mut self) -> Result<(), Failure<String>> {
        let Some(mut error) = self.failure.take() else {
            return Ok(());
        };
        let endless_loop = self.hosts.iter().find_map(|host| host.endless_loop.clone());
        let halt = self.first_crash().or(endless_loop.map(Halt::EndlessLoop));
        if let Some(Halt::Crash { node, report }) = &halt {
            let name = &self.run.scenario.cluster.nodes[usize::from(*node)].name;
            error = format!("{name} crashed: {report}\n{error}");
        }
        Err(Failure {
            error,
            halt: halt.map(Box::new),
        })
    }

    fn first_crash(&self) -> Option<Halt> {
        let recorder = self.run.recorder.borrow();
        let recorded = recorder
            .records_from(0)
            .iter()
            .find_map(|it| match &it.event {
                Event::Node { node, fact } => Some((*node, fact.crash()?)),
                _ => None,
            });
        let mut hosts = (0..).zip(&self.hosts);
        let (node, report) = recorded
            .or_else(|| hosts.find_map(|(node, host)| Some((node, host.unrecorded_crash()?))))?;
        Some(Halt::Crash { node, report })
    }

    fn plan_wakes(&mut self) {
        for (wake_us, host) in self.wakes_us.iter_mut().zip(&self.hosts) {
            *wake_us = host.next_us(self.run.now_us);
        }
    }

    /// The last answer of a server has its present table. Only the exam and the audit also need its pings, offsets and keys.
    fn prepare_statuses(&mut self, phase: Phase) {
        let need = match phase {
            Phase::Audit => Need::Pings,
            Phase::Converge if self.run.scenario.has_exam => Need::Pings,
            _ => Need::Nothing,
        };
        let needs_keys = phase == Phase::Audit && self.clients_are_idle();
        for node in 0..self.numbers.nodes {
            if need > Need::Nothing {
                self.on_host(node, |host, run| host.observe(need, run));
            }
            if needs_keys {
                self.on_host(node, Host::add_digest);
                self.on_host(node, |host, run| host.compare_views(true, run));
            }
            if let Some(server) = &mut self.hosts[usize::from(node)].server {
                server.complete_status();
            }
        }
    }
}
