//! One seed whose functions run in real time.
//!
//! The nodes move to free ports of loopback. Each function gets a set of such ports, so that we know whose connection arrives,
//! and a step can cut one of them off. The nodes announce those of the first, and the others redirect their own sockets.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use litemap::LiteMap;
use redrill_sim::WorldKind;
use redrill_sim::live::{Controls, Pace, Setup};
use redrill_sim::plan::Plan;
use redrill_sim::program::variables;
use redrill_sim::scenario::Scenario;
use redrill_sim::trace::{Event, Phase};
use tokio::sync::watch;

use super::clock::{Clock, Rehearsal, time_to_form_us};
use super::gateway::{Gateway, Tunnels, run_port};
use super::ports::Lease;
use super::reason::Reason;
use super::stand_in::{Company, StandIn};
use crate::run::client::real_sockets::ports_of;
use crate::run::program::{Function, REDIRECTS};

const LOCALHOST: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

const BIND_WITHIN: Duration = Duration::from_secs(5);

/// `None` for a dead node whose address another has taken.
type NodeAddresses = Vec<Option<SocketAddr>>;

pub(crate) struct Stage {
    pub(crate) scenario: Scenario,
    pub(crate) placement: Placement,
    /// By the index of their client.
    stand_ins: LiteMap<usize, Arc<StandIn>>,
    /// Dropping it closes the ports.
    addresses: watch::Sender<NodeAddresses>,
    clock: RefCell<Clock>,
    records_seen: Cell<usize>,
}

/// How a drill differs in real time.
pub(crate) struct Placement {
    /// For each function, one for each node.
    ports: Vec<Vec<u16>>,
    _lease: Lease,
    /// The password of redrill's own user on real servers. Other users of this machine can reach the ports too.
    secret: String,
}

impl Placement {
    fn new(nodes: usize, functions: usize) -> io::Result<Self> {
        let lease = Lease::new(LOCALHOST, nodes * functions).map_err(io::Error::other)?;
        // On the thread of a seed, `getrandom` gives known numbers.
        let mut secret = [0; 16];
        File::open("/dev/urandom")?.read_exact(&mut secret)?;
        Ok(Self {
            ports: lease.0.chunks(nodes).map(<[u16]>::to_vec).collect(),
            _lease: lease,
            secret: format!("{:032x}", u128::from_le_bytes(secret)),
        })
    }

    pub(crate) fn apply(&self, mut scenario: Scenario) -> Scenario {
        let addresses: Vec<_> = self.ports[0]
            .iter()
            .map(|port| SocketAddr::new(LOCALHOST, *port))
            .collect();
        scenario.move_to(&addresses);
        scenario.processes =
            scenario.processes[..scenario.processes.len() - self.ports.len()].into();
        scenario.set_secret(self.secret.clone());
        scenario
    }
}

impl Stage {
    /// `functions` are the last processes of the `written` scenario.
    pub(crate) fn new(
        written: &Scenario,
        seed: u64,
        world: WorldKind,
        functions: &[&Function],
        reason: Reason,
    ) -> io::Result<Rc<Self>> {
        let placement = Placement::new(written.cluster.nodes.len(), functions.len())?;
        let scenario = placement.apply(written.clone());
        let plan = Plan::new(&scenario, seed).map_err(io::Error::other)?;
        // Code with a fixed address must reach the same node as in simulated time, and no real server.
        let mut known_ports = ports_of(written).map_err(io::Error::other)?;
        known_ports.extend(placement.ports[0].iter().copied().zip(0..));
        let clients = scenario.program_clients().skip(scenario.processes.len());
        let shared = variables(&scenario, &plan, &plan.addresses(&scenario));
        let mut stand_ins = LiteMap::new();
        let company = Arc::<Company>::default();
        let mut listeners = Vec::new();
        for ((function, ports), client) in functions
            .iter()
            .zip(&placement.ports)
            .zip(clients.map(usize::from))
        {
            let redirects: BTreeMap<_, _> = known_ports
                .iter()
                .map(|(port, node)| (port, ports[*node]))
                .collect();
            let mut variables = shared.clone();
            variables.push((REDIRECTS, serde_json::to_string(&redirects)?.into()));
            let (tunnels, gateway) = Gateway::new();
            listeners.push((ports.as_slice(), tunnels));
            stand_ins.insert(
                client,
                Arc::new(StandIn::new(
                    Function::clone(function),
                    reason,
                    variables,
                    gateway,
                    scenario.workload.clients[client].program.is_endless,
                    Arc::clone(&company),
                )),
            );
        }
        let addresses = listen(
            plan.nodes.iter().map(|node| Some(node.address)).collect(),
            &listeners,
        )?;
        let rehearsal = Rehearsal::of(|| time_to_form_us(&scenario, seed, world));
        Ok(Rc::new(Self {
            scenario,
            placement,
            stand_ins,
            addresses,
            clock: Clock::new(1.0, rehearsal).into(),
            records_seen: Cell::new(0),
        }))
    }

    /// Adds the functions and the clock to a setup.
    pub(crate) fn run<T>(
        self: &Rc<Self>,
        setup: &Setup<'_>,
        run: impl FnOnce(&Setup<'_>) -> T,
    ) -> T {
        let own = self.stand_ins.values().cloned().map(StandIn::program);
        let programs: Vec<_> = own.chain(setup.programs.iter().cloned()).collect();
        let stage = Rc::clone(self);
        let pace: Pace = Rc::new(move |controls| stage.tick(controls));
        let begin = |drawn_ms| self.clock.borrow_mut().epoch_ms(drawn_ms);
        run(&Setup {
            programs: &programs,
            move_epoch: Some(&begin),
            pace: Some(&pace),
            ..*setup
        })
    }

    /// What the functions have handed over, by their names.
    pub(crate) fn values(&self) -> Vec<(String, String)> {
        let clients = &self.scenario.workload.clients;
        let each = self.stand_ins.iter();
        each.filter_map(|(client, stand_in)| {
            Some((clients[*client].name.clone(), stand_in.value()?))
        })
        .collect()
    }

    /// What limits the result, beside the [`Reason`]. The sentences are the same for all seeds.
    pub(crate) fn notes(&self) -> Vec<String> {
        let late = "The simulation fell behind the clock, so your timeouts may have ended early. Optimize redrill in your profile, or lower .jobs(...).";
        self.clock
            .borrow()
            .was_late()
            .then(|| late.to_owned())
            .into_iter()
            .collect()
    }

    fn tick(&self, controls: &Controls<'_>) {
        let has_load = (Phase::Disturb..Phase::Audit).contains(&controls.phase());
        if !has_load && !self.stand_ins.values().any(|stand_in| stand_in.runs()) {
            return;
        }
        let nodes = 0..self.scenario.cluster.nodes.len() as u16;
        let running: NodeAddresses = nodes.map(|node| controls.address(node)).collect();
        // The port of a dead node stays open. If the kernel refused its clients, the log would lack their attempts.
        let addresses: NodeAddresses = running
            .iter()
            .zip(self.addresses.borrow().iter())
            .map(|(now, last)| now.or_else(|| last.filter(|_| !running.contains(last))))
            .collect();
        if *self.addresses.borrow() != addresses {
            self.addresses.send_replace(addresses);
        }
        let records = controls.records();
        for record in &records[self.records_seen.replace(records.len())..] {
            if let Event::ProgramChanged { client, change } = record.event
                && let Some(stand_in) = self.stand_ins.get(&client.into())
            {
                stand_in.follow(change);
            }
        }
        self.clock.borrow_mut().wait_for(controls.now_us());
    }
}

/// Opens all ports, and serves them on another thread.
fn listen(
    first: NodeAddresses,
    listeners: &[(&[u16], Tunnels)],
) -> io::Result<watch::Sender<NodeAddresses>> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let announced: Vec<u16> = first.iter().flatten().map(SocketAddr::port).collect();
    let count = first.len() * listeners.len();
    let (addresses, mut watched) = watch::channel(first);
    let (bound, mut all_bound) = watch::channel(0);
    for (ports, tunnels) in listeners {
        // A node can take the address of another, with its port.
        let real: Arc<BTreeMap<u16, u16>> = Arc::new(
            announced
                .iter()
                .copied()
                .zip(ports.iter().copied())
                .collect(),
        );
        for node in 0..ports.len() {
            let real = Arc::clone(&real);
            runtime.spawn(run_port(
                move |all: &NodeAddresses| all[node],
                move |address| SocketAddr::new(address.ip(), real[&address.port()]),
                watched.clone(),
                tunnels.clone(),
                bound.clone(),
            ));
        }
    }
    let all_bound = all_bound.wait_for(|bound| *bound >= count);
    if runtime.block_on(async { tokio::time::timeout(BIND_WITHIN, all_bound).await.is_err() }) {
        return Err(io::ErrorKind::AddrInUse.into());
    }
    std::thread::Builder::new()
        .spawn(move || runtime.block_on(async { while watched.changed().await.is_ok() {} }))?;
    Ok(addresses)
}
