//! The turmoil world: every node runs the whole server, with its event loop, codecs and sockets, on
//! a host of [turmoil](https://docs.rs/turmoil).
//!
//! It is much slower than the event world, but it tests the code that `redrill-server` uses on a
//! real network. Both worlds must agree on what happens in a drill.

mod clients;
mod host;
mod programs;
mod socket;
mod tcp_layer;
mod time;

use std::cell::{Cell, RefCell};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::rc::Rc;
use std::time::Duration;

use redrill_node::CommandLine;

use crate::client::{Client, Setup, WrittenKey};
use crate::director::Director;
use crate::director::plan::Plan;
use crate::director::status::NodeStatus;
use crate::director::world::{CommandId, Hosts, KeyReply, KeyRequest, World};
use crate::log::recorder::Recorder;
use crate::log::trace::{ClientNumber, Evidence, NodeNumber, PauseKind, ProcessChange};
use crate::machine::clock::HostClock;
use crate::machine::disk::HostDisk;
use crate::machine::network::{FaultNumber, Network};
use crate::scenario::{CrashKind, NodeChange, Scenario};
use crate::worlds::built_in;
use crate::worlds::live::{Conductor, conduct};
use crate::worlds::program::Program;
use crate::worlds::program::host::{self as program_host, ProgramHost};
use crate::worlds::run::Ended;
use clients::{Request, RequestQueue, SharedClient};
use host::{NodeHost, RunContext};
use socket::AddressBook;
use tcp_layer::{SharedTcpLayer, TcpLayer};
use time::TICK_US;

/// Segments that turmoil buffers for a stream. The TCP model keeps far fewer in flight, so turmoil
/// never blocks.
const STREAM_CAPACITY: usize = 1 << 20;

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
    programs: &[Program],
    mut conductor: Option<&mut dyn Conductor>,
) -> Result<Ended, String> {
    let mut sim = turmoil::Builder::new()
        .tick_duration(Duration::from_micros(TICK_US))
        .simulation_duration(FOR_EVER)
        .min_message_latency(Duration::ZERO)
        .max_message_latency(Duration::ZERO)
        .tcp_capacity(STREAM_CAPACITY)
        .epoch(std::time::UNIX_EPOCH)
        .rng_seed(0)
        .build();
    let recorder = Rc::new(RefCell::new(Recorder::new()));
    let mut world = TurmoilWorld::new(scenario, plan, hosts, programs, &recorder, &mut sim);
    let mut director = Director::new(scenario, plan, hosts, Rc::clone(&recorder));
    loop {
        if let Some(conductor) = &mut conductor {
            let address = |node| world.address_book.client_address(node);
            conduct(
                *conductor,
                &mut director,
                (&world, &address),
                &recorder,
                world.now_us,
            );
        }
        if director.is_due(world.now_us) {
            director.wake(world.now_us, &mut world);
        }
        if director.is_done() {
            break;
        }
        sim.step().map_err(|error| error.to_string())?;
        world.now_us += TICK_US;
        world.note_pauses();
    }
    world.tcp_layer.borrow_mut().end();
    program_host::record_panics(world.now_us, &world.programs);
    let ended = Ended {
        not_formed: director.not_formed().map(str::to_owned),
        records: recorder.borrow_mut().take_records(),
        evidence: Evidence::ALL.to_vec(),
        scheduled_events: None,
    };
    drop((director, world, sim));
    program_host::clear();
    Ok(ended)
}

struct TurmoilWorld<'a> {
    scenario: &'a Scenario,
    plan: &'a Plan,
    hosts: Hosts,
    now_us: u64,
    tcp_layer: SharedTcpLayer,
    address_book: Rc<AddressBook>,
    recorder: Rc<RefCell<Recorder>>,
    nodes: Vec<Rc<NodeHost>>,
    requests: Rc<RequestQueue>,
    clients: Vec<Rc<SharedClient>>,
    programs: Vec<Rc<ProgramHost>>,
}

impl<'a> TurmoilWorld<'a> {
    fn new(
        scenario: &'a Scenario,
        plan: &'a Plan,
        hosts: Hosts,
        programs: &[Program],
        recorder: &Rc<RefCell<Recorder>>,
        sim: &mut turmoil::Sim<'_>,
    ) -> Self {
        let network = Network::of(scenario, &plan.streams);
        let outside = usize::from(hosts.nodes);
        let kernels = outside + 1 + programs.len();
        let tcp_layer = Rc::new(RefCell::new(TcpLayer::new(network, kernels)));
        let names: Vec<String> = (0..hosts.nodes)
            .map(|node| format!("node-{node}"))
            .collect();
        let run = RunContext {
            tcp_layer: Rc::clone(&tcp_layer),
            address_book: Rc::new(AddressBook {
                nodes: RefCell::new(
                    plan.nodes
                        .iter()
                        .map(|node| addresses(node.address, node.config.bus_port))
                        .collect(),
                ),
                of_clients: plan.addresses(),
                turmoil: names.iter().map(|name| sim.lookup(name.as_str())).collect(),
                outside: IpAddr::V4(Ipv4Addr::LOCALHOST),
            }),
            recorder: Rc::clone(recorder),
            plan: Rc::new(plan.clone()),
        };
        let address_book = Rc::clone(&run.address_book);
        let mut nodes = Vec::new();
        for (number, (node, name)) in (0..).zip(plan.nodes.iter().zip(&names)) {
            let clock = HostClock::new(plan.epoch_ms);
            let disk = HostDisk::new(u64::from(number), scenario.disk.fsync, &plan.streams);
            let host = Rc::new(NodeHost::new(number, node.config.clone(), clock, disk));
            host.install_state(node.state.to_text());
            let (shared, run) = (Rc::clone(&host), run.clone());
            sim.host(name.as_str(), move || {
                let (host, run) = (Rc::clone(&shared), run.clone());
                async move {
                    host::run_host(host, run).await;
                    Ok(())
                }
            });
            nodes.push(host);
        }
        let programs = ProgramHost::all(scenario, plan, programs);
        for (host, kernel) in programs.iter().zip(outside + 1..) {
            let (host, run) = (Rc::clone(host), run.clone());
            let numbers = (hosts.client(host.client), kernel);
            sim.host(format!("client-{kernel}"), move || {
                let (host, run) = (Rc::clone(&host), run.clone());
                async move {
                    programs::run_host(host, numbers, run).await;
                    Ok(())
                }
            });
        }
        let requests = Rc::new(RequestQueue::default());
        let shared = Rc::clone(&requests);
        sim.host("outside", move || {
            let (requests, run) = (Rc::clone(&shared), run.clone());
            async move {
                clients::run_clients_host(requests, outside, run).await;
                Ok(())
            }
        });
        Self {
            scenario,
            plan,
            hosts,
            now_us: 0,
            tcp_layer,
            address_book,
            recorder: Rc::clone(recorder),
            nodes,
            requests,
            clients: Vec::new(),
            programs,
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

    fn change_node(&mut self, node: NodeNumber, change: NodeChange, address: SocketAddr) {
        let host = self.node(node);
        let mut config = host.config.borrow_mut();
        change.apply(&mut config, address);
        if change.new_address {
            let mut nodes = self.address_book.nodes.borrow_mut();
            nodes[usize::from(node)] = addresses(address, config.bus_port);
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
        self.tcp_layer
            .borrow_mut()
            .network
            .set_powered_off(node, false);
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
                let mut tcp_layer = self.tcp_layer.borrow_mut();
                tcp_layer.lose_power(usize::from(node), self.now_us);
                tcp_layer.network.set_powered_off(node, true);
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
        self.tcp_layer
            .borrow_mut()
            .change_network(self.now_us, |network| {
                change(network);
                let nodes = self.nodes.len() as u16;
                (self.recorder.borrow_mut()).contact(self.now_us, network, nodes);
            });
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

    fn operate(
        &mut self,
        command_id: CommandId,
        node: NodeNumber,
        command: CommandLine,
        timeout_us: u64,
    ) {
        self.requests.push(Request::OperatorCommand {
            host: self.hosts.operator(),
            command_id,
            to: self.address_book.nodes.borrow()[usize::from(node)][0],
            command,
            timeout_us,
        });
    }

    fn start_clients(&mut self) {
        let (addresses, hostnames) = (self.plan.addresses(), self.plan.hostnames());
        for program in &self.programs {
            program.start();
        }
        let clients = (0..).zip(&self.scenario.workload.clients);
        for (number, spec) in clients.filter(|(_, spec)| !spec.is_program) {
            let client = SharedClient::new(Client::new(Setup {
                number,
                spec,
                workload: &self.scenario.workload,
                nodes: &self.scenario.cluster.nodes,
                addresses: &addresses,
                hostnames: &hostnames,
                streams: &self.plan.streams,
                start_us: self.now_us,
            }));
            self.clients.push(Rc::clone(&client));
            self.requests.push(Request::StartClient {
                host: self.hosts.client(number),
                client,
            });
        }
    }

    fn set_load(&mut self, factor: f64) {
        for client in &self.clients {
            client
                .state
                .borrow_mut()
                .set_rate_factor(self.now_us, factor);
            client.wake();
        }
    }

    fn clients_are_idle(&self) -> bool {
        let mut clients = self.clients.iter();
        clients.all(|client| client.state.borrow().is_idle())
            && self.programs.iter().all(|program| program.has_ended())
    }

    fn end_programs(&mut self) {
        for program in &self.programs {
            program.end();
        }
    }

    fn unfinished_programs(&mut self) -> Vec<(ClientNumber, String)> {
        let nodes = &self.scenario.cluster.nodes;
        let programs = self.programs.iter();
        programs
            .filter_map(|program| program.unfinished(self.now_us, nodes))
            .collect()
    }

    fn take_written(&mut self) -> Vec<WrittenKey> {
        let clients = self.clients.iter();
        clients
            .flat_map(|client| client.state.borrow_mut().take_written())
            .collect()
    }
}

fn addresses(client: SocketAddr, bus_port: u16) -> [SocketAddr; 2] {
    [client, SocketAddr::new(client.ip(), bus_port)]
}
