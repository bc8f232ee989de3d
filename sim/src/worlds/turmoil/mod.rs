//! The turmoil world: every node runs the whole server, with its event loop, codecs and sockets, on
//! a host of [turmoil](https://docs.rs/turmoil): a tokio runtime whose clock moves by one tick at a time.
//!
//! It is much slower than the event world, but it tests the code that `redrill-server` uses on a
//! real network. Both worlds must agree on what happens in a drill.

mod host;
mod kernel;
mod socket;
mod time;

use std::cell::{Cell, RefCell};
use std::net::Ipv4Addr;
use std::rc::Rc;
use std::time::Duration;

use redrill_node::CommandLine;
use redrill_process::OneCore;

use crate::client::WrittenKey;
use crate::director::Director;
use crate::director::plan::Plan;
use crate::director::status::NodeStatus;
use crate::director::world::{CommandId, Hosts, KeyReply, KeyRequest, World};
use crate::log::recorder::Recorder;
use crate::log::trace::{ClientNumber, NodeNumber, PauseKind, ProcessChange};
use crate::machine::addresses::Addresses;
use crate::machine::clock::HostClock;
use crate::machine::disk::HostDisk;
use crate::machine::network::{FaultNumber, HostNumber, Network};
use crate::scenario::{CrashKind, NodeChange, Scenario};
use crate::worlds::built_in;
use crate::worlds::clients::{Caller, Clients};
use crate::worlds::failure::Failure;
use crate::worlds::live::{Controls, Machines, Respond, Setup, Steer};
use crate::worlds::net::{AddressBook, Net};
use crate::worlds::program::Program;
use crate::worlds::program::host::{self as program_host, ProgramHost};
use crate::worlds::program::processes::Processes;
use crate::worlds::program::runtime::ProgramRuntime;
use crate::worlds::run::Ended;
use host::NodeHost;
use kernel::Kernel;
use socket::HostNetwork;
use time::TICK_US;

/// turmoil wants a limit for the duration; this is longer than any run.
const FOR_EVER: Duration = Duration::from_secs(u32::MAX as u64);

/// Runs a scenario to its end.
///
/// # Errors
/// Returns the message of turmoil if it fails.
pub(crate) fn run(
    scenario: &Scenario,
    plan: &Plan,
    hosts: Hosts,
    setup: &Setup<'_>,
    steer: Steer<'_>,
) -> Result<Ended, Failure<String>> {
    let mut sim = turmoil::Builder::new()
        .tick_duration(Duration::from_micros(TICK_US))
        .simulation_duration(FOR_EVER)
        .epoch(std::time::UNIX_EPOCH)
        .rng_seed(0)
        .build();
    let recorder = Rc::new(RefCell::new(Recorder::new()));
    let _core = (!scenario.launches().is_empty()).then(OneCore::take);
    let addresses = plan.addresses(scenario);
    let processes = Processes::new(
        (scenario, plan, hosts),
        &addresses,
        &recorder,
        None,
        setup.takes_requests,
    );
    let world = TurmoilWorld::new(
        scenario,
        plan,
        (hosts, &addresses),
        (setup.programs, processes),
        &recorder,
        &mut sim,
    );
    let director = Director::new(
        scenario,
        plan,
        hosts,
        addresses.clone(),
        Rc::clone(&recorder),
    );
    let mut running = Running { world, sim };
    let finished = steer(Controls::new(director, &mut running, recorder, addresses));
    drop(running);
    program_host::clear();
    finished.ended
}

struct Running<'a> {
    world: TurmoilWorld<'a>,
    sim: turmoil::Sim<'a>,
}

impl Machines for Running<'_> {
    fn now_us(&self) -> u64 {
        self.world.now_us
    }

    fn world(&self) -> &dyn World {
        &self.world
    }

    fn work(&mut self, _: &mut Director<'_>, _: u64) -> Result<(), Failure<String>> {
        let world = &mut self.world;
        self.sim.step().map_err(|error| error.to_string())?;
        world.failure.take().map_or(Ok(()), Err)?;
        world.runtimes.iter_mut().for_each(|it| it.tick(TICK_US));
        world.now_us += TICK_US;
        (world.kernel.borrow_mut()).run_until(
            world.now_us,
            &mut world.clients,
            &mut world.processes,
        )?;
        world.note_pauses();
        Ok(())
    }

    fn wake(&mut self, director: &mut Director<'_>) -> Result<(), Failure<String>> {
        director.wake(self.world.now_us, &mut self.world);
        Ok(())
    }

    fn answer_programs(&mut self, respond: Respond<'_>) {
        self.world.processes.pass_requests(respond);
    }

    fn finish(&mut self) {
        program_host::record_panics(self.world.now_us, &self.world.programs);
    }
}

struct TurmoilWorld<'a> {
    scenario: &'a Scenario,
    plan: &'a Plan,
    hosts: Hosts,
    now_us: u64,
    kernel: Rc<RefCell<Kernel>>,
    recorder: Rc<RefCell<Recorder>>,
    nodes: Vec<Rc<NodeHost>>,
    clients: Clients<Caller>,
    programs: Vec<Rc<ProgramHost>>,
    runtimes: Vec<ProgramRuntime>,
    processes: Processes<'a>,
    /// Why the run cannot continue.
    failure: Option<String>,
}

impl<'a> TurmoilWorld<'a> {
    fn new(
        scenario: &'a Scenario,
        plan: &'a Plan,
        (hosts, addresses): (Hosts, &Addresses),
        (programs, processes): (&[Program], Processes<'a>),
        recorder: &Rc<RefCell<Recorder>>,
        sim: &mut turmoil::Sim<'_>,
    ) -> Self {
        let book = AddressBook::new(plan, addresses.clone(), Ipv4Addr::LOCALHOST.into(), |it| {
            it.port
        });
        let net = Net::new(Network::of(scenario, &plan.streams), book);
        let kernel = Rc::new(RefCell::new(Kernel::new(net)));
        let network = |host| HostNetwork {
            kernel: Rc::clone(&kernel),
            host,
        };
        let (mut nodes, shared_plan) = (Vec::new(), Rc::new(plan.clone()));
        for (number, node) in (0..).zip(&plan.nodes) {
            let clock = HostClock::new(plan.epoch_ms);
            let disk = HostDisk::new(u64::from(number), scenario.disk.fsync, &plan.streams);
            let host = Rc::new(NodeHost::new(number, node.config.clone(), clock, disk));
            host.install_state(node.state.to_text());
            nodes.push(Rc::clone(&host));
            let (plan, recorder) = (Rc::clone(&shared_plan), Rc::clone(recorder));
            add_host(
                sim,
                number,
                host::run_host(host, network(number), plan, recorder),
            );
        }
        let programs = ProgramHost::all(scenario, plan, addresses, programs);
        let runtimes = Vec::from_iter(programs.iter().map(|program| {
            let network = Box::new(network(hosts.client(program.client)));
            ProgramRuntime::new(Rc::clone(program), network, Rc::clone(recorder))
        }));
        Self {
            scenario,
            plan,
            hosts,
            now_us: 0,
            kernel,
            recorder: Rc::clone(recorder),
            nodes,
            clients: Clients::new(addresses.clone(), Rc::clone(recorder)),
            programs,
            runtimes,
            processes,
            failure: None,
        }
    }

    fn node(&self, node: NodeNumber) -> &NodeHost {
        &self.nodes[usize::from(node)]
    }

    /// Throttles overloaded hosts. Records pauses of event loops that are over, or long enough by now.
    fn note_pauses(&self) {
        let now_us = self.now_us;
        for host in &self.nodes {
            host.throttle(now_us);
            let is_due = |time: &Cell<Option<u64>>| {
                let is_due = time.get().is_some_and(|at_us| at_us <= now_us);
                if is_due {
                    time.set(None);
                }
                is_due
            };
            let mut recorder = self.recorder.borrow_mut();
            if is_due(&host.sleeps_until_us) {
                recorder.continues(now_us, host.node);
            }
            if is_due(&host.waits_long_us) {
                let change = ProcessChange::Stalled(PauseKind::Migrate);
                recorder.process(now_us, host.node, change);
            }
        }
    }
}

impl World for TurmoilWorld<'_> {
    fn look(&self, node: NodeNumber, look: &mut dyn FnMut(&dyn NodeStatus)) -> bool {
        let host = self.node(node);
        let control = host.control.borrow();
        host.runs.get() && control.with_node(|node| look(&node.view())).is_some()
    }

    fn read(&mut self, node: NodeNumber, key: &WrittenKey, request: KeyRequest) -> KeyReply {
        let control = self.node(node).control.borrow();
        let reply = control.with_node(|it| built_in::read(it.view(), key, request));
        reply
            .filter(|_| self.answers(node))
            .unwrap_or(KeyReply::Silent)
    }

    fn answers(&self, node: NodeNumber) -> bool {
        let host = self.node(node);
        let control = host.control.borrow();
        let is_stopped = control.is_frozen() && !host.is_throttled.get();
        let is_awake = host.sleeps_until_us.get().is_none() && !is_stopped;
        host.runs.get() && is_awake && control.is_running()
    }

    fn change_node(&mut self, node: NodeNumber, change: NodeChange) {
        let host = self.node(node);
        let mut config = host.config.borrow_mut();
        change.apply(&mut config);
        if change.new_address {
            let is_reused = self.scenario.addressing.reuses_after(change);
            self.kernel
                .borrow_mut()
                .net
                .sockets
                .leave_address(node, is_reused);
        }
        if change.empty_disk {
            host.disk.borrow_mut().erase();
            host.data.erase();
        }
    }

    fn edit_config(&mut self, node: NodeNumber, edit: &mut dyn FnMut(&mut redrill_node::Config)) {
        edit(&mut self.node(node).config.borrow_mut());
    }

    fn start(&mut self, node: NodeNumber) {
        (self.kernel.borrow_mut().net.sockets.network).set_powered_off(node, false);
        self.node(node).start();
    }

    fn crash(&mut self, node: NodeNumber, how: CrashKind) {
        let host = self.node(node);
        if how != CrashKind::Shutdown {
            host.end();
        }
        match how {
            CrashKind::Kill => host.control.borrow().kill(),
            CrashKind::Shutdown => host.control.borrow().stop(),
            CrashKind::PowerOff => {
                (self.kernel.borrow_mut().net.sockets).lose_power(node, self.now_us);
                host.disk.borrow_mut().lose_power(self.now_us);
                host.data.lose_power();
                host.control.borrow().kill();
            }
        }
    }

    fn runs(&self, node: NodeNumber) -> bool {
        self.node(node).runs.get()
    }

    fn freeze(&mut self, node: NodeNumber) {
        self.node(node).is_throttled.set(false);
        self.node(node).control.borrow().freeze();
    }

    fn thaw(&mut self, node: NodeNumber) {
        self.node(node).control.borrow().thaw();
    }

    fn change_network(&mut self, change: &mut dyn FnMut(&mut Network)) {
        let sockets = &mut self.kernel.borrow_mut().net.sockets;
        sockets.update_all(self.now_us);
        change(&mut sockets.network);
        (self.recorder.borrow_mut()).contact(self.now_us, &sockets.network, self.hosts.nodes);
    }

    fn jump_clock(&mut self, node: NodeNumber, by_ms: i64) {
        let host = self.node(node);
        let mut clock = host.clock.get();
        clock.jump(by_ms);
        host.clock.set(clock);
    }

    fn change_disk(&mut self, node: NodeNumber, change: &dyn Fn(&mut HostDisk)) {
        let host = self.node(node);
        let mut disk = host.disk.borrow_mut();
        change(&mut disk);
        host.data.set_free_bytes(disk.is_full().then_some(0));
    }

    fn take_processor(&mut self, node: NodeNumber, fault: FaultNumber, share: Option<f64>) {
        self.node(node).processor.borrow_mut().take(fault, share);
    }

    fn operate(&mut self, id: CommandId, node: NodeNumber, command: CommandLine, timeout_us: u64) {
        let commands = self.plan.logins.before(command);
        let (route, net) = (
            (self.hosts.operator(), node),
            &mut self.kernel.borrow_mut().net,
        );
        self.clients.operate(id, route, commands, timeout_us, net);
    }

    fn tell(&mut self, id: CommandId, node: NodeNumber, command: CommandLine) -> bool {
        let (route, logins) = ((self.hosts.operator(), node), &self.plan.logins);
        (self.clients).tell(
            id,
            route,
            command,
            logins,
            &mut self.kernel.borrow_mut().net,
        )
    }

    fn start_clients(&mut self) {
        for client in self.scenario.program_clients() {
            self.change_program(client, ProcessChange::Started);
        }
        let run = (self.scenario, self.plan, self.hosts);
        (self.clients).start(run, &self.plan.logins, &mut self.kernel.borrow_mut().net);
    }

    fn set_load(&mut self, factor: f64) {
        (self.clients).set_load(factor, &mut self.kernel.borrow_mut().net);
    }

    fn clients_are_idle(&self) -> bool {
        self.clients.are_idle()
            && self.processes.have_ended()
            && self.programs.iter().all(|program| program.has_ended())
    }

    fn change_program(&mut self, client: ClientNumber, change: ProcessChange) {
        (self.kernel.borrow_mut().net).change_power(self.hosts.client(client), change);
        let changed = (self.processes).change(client, change, &mut self.kernel.borrow_mut().net);
        self.failure = self.failure.take().or(changed.err());
        let runtime = self.runtimes.iter_mut().find(|it| it.host.client == client);
        if let Some(Err(error)) = runtime.map(|it| it.change(change)) {
            self.failure = Some(format!("cannot start a client: {error}"));
        }
    }

    fn end_programs(&mut self) {
        self.processes.end();
        for program in &self.programs {
            program.end();
        }
    }

    fn unfinished_programs(&mut self) -> Vec<(ClientNumber, String)> {
        let nodes = &self.scenario.cluster.nodes;
        let programs = self.programs.iter();
        let mut failed = self.processes.unfinished(&mut self.kernel.borrow_mut().net);
        failed.extend(programs.filter_map(|program| program.unfinished(self.now_us, nodes)));
        failed
    }

    fn take_written(&mut self) -> Vec<WrittenKey> {
        self.clients.take_written()
    }
}

/// For turmoil, a client is a host that it never restarts. The processes of a node begin and end within `software`.
fn add_host(
    sim: &mut turmoil::Sim<'_>,
    number: HostNumber,
    software: impl Future<Output = ()> + 'static,
) {
    sim.client(format!("host-{number}"), async {
        software.await;
        Ok(())
    });
}
