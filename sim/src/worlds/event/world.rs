//! Connects the simulation to the director, which decides what happens in a run.

use std::cell::RefCell;
use std::rc::Rc;

use redrill_node::{CommandLine, Config};

use super::disk::Disk;
use super::simulation::Simulation;
use crate::client::WrittenKey;
use crate::director::Director;
use crate::director::plan::Plan;
use crate::director::status::NodeStatus;
use crate::director::world::{CommandId, Hosts, KeyReply, KeyRequest, World};
use crate::log::recorder::Recorder;
use crate::log::trace::{NodeNumber, StateLoad};
use crate::machine::disk::HostDisk;
use crate::machine::network::{FaultNumber, Network};
use crate::scenario::{CrashKind, NodeChange, Scenario};
use crate::worlds::built_in;
use crate::worlds::failure::Failure;
use crate::worlds::live::{Controls, Machines, Steer};
use crate::worlds::run::Ended;

/// Runs a scenario to its end.
pub(crate) fn run(
    scenario: &Scenario,
    plan: &Plan,
    hosts: Hosts,
    steer: Steer<'_>,
) -> Result<Ended, Failure<String>> {
    let mut world = EventWorld::new(scenario, plan, hosts);
    let recorder = Rc::clone(&world.recorder);
    let addresses = world.simulation.addresses.clone();
    let director = Director::new(
        scenario,
        plan,
        hosts,
        addresses.clone(),
        Rc::clone(&recorder),
    );
    let ended = steer(Controls::new(director, &mut world, recorder, addresses)).ended?;
    Ok(Ended {
        scheduled_events: Some(world.simulation.handled()),
        ..ended
    })
}

impl Machines for EventWorld<'_> {
    fn now_us(&self) -> u64 {
        self.simulation.now_us
    }

    fn world(&self) -> &dyn World {
        self
    }

    fn work(&mut self, director: &mut Director<'_>, limit_us: u64) -> Result<(), Failure<String>> {
        let until_us = director.next_wake_us().min(limit_us);
        // The clock can stand still if something happens again and again in the same instant.
        let most = (until_us / 1_000_000)
            .saturating_add(2)
            .saturating_mul(self.most_events_per_s);
        let is_listening = director.is_listening();
        let simulation = &mut self.simulation;
        while simulation.run_next(until_us) && simulation.handled() < most {
            if is_listening && director.is_interrupted(simulation.now_us) {
                break;
            }
        }
        if simulation.handled() >= most {
            let why =
                format!("the run was stopped after {most} events, which is too many for its size");
            director.stop(simulation.now_us, why);
        }
        Ok(())
    }

    fn wake(&mut self, director: &mut Director<'_>) -> Result<(), Failure<String>> {
        director.wake(self.simulation.now_us, self);
        Ok(())
    }
}

/// A run is stopped if it has more events than this in each simulated second. The largest measured
/// runs need a tenth of it.
fn most_events_per_s(scenario: &Scenario) -> u64 {
    let nodes = scenario.cluster.nodes.len() as u64;
    let clients = scenario.workload.clients.iter();
    let operations_per_s: f64 = clients.map(|client| client.rate_per_s).sum();
    1_000_000 + 100 * nodes * nodes + 100 * operations_per_s as u64
}

struct EventWorld<'a> {
    scenario: &'a Scenario,
    plan: &'a Plan,
    hosts: Hosts,
    simulation: Simulation,
    recorder: Rc<RefCell<Recorder>>,
    most_events_per_s: u64,
}

impl<'a> EventWorld<'a> {
    fn new(scenario: &'a Scenario, plan: &'a Plan, hosts: Hosts) -> Self {
        let network = Network::of(scenario, &plan.streams);
        let disks = (0..hosts.nodes).map(|node| {
            let state = plan.nodes[usize::from(node)].state.clone();
            let disk = HostDisk::new(node.into(), scenario.disk.fsync, &plan.streams);
            Disk::new(state, disk)
        });
        let addresses = plan.addresses(scenario);
        let simulation = Simulation::new(network, disks.collect(), addresses, plan.epoch_ms);
        let recorder = Rc::clone(&simulation.recorder);
        recorder.borrow_mut().reserve_for(scenario);
        Self {
            scenario,
            plan,
            hosts,
            simulation,
            recorder,
            most_events_per_s: most_events_per_s(scenario),
        }
    }
}

impl World for EventWorld<'_> {
    fn look(&self, node: NodeNumber, look: &mut dyn FnMut(&dyn NodeStatus)) -> bool {
        let process = self.simulation.node(node);
        process.map(|process| look(&process.view())).is_some()
    }

    fn read(&mut self, node: NodeNumber, key: &WrittenKey, request: KeyRequest) -> KeyReply {
        let process = self.simulation.node(node).filter(|_| self.answers(node));
        process.map_or(KeyReply::Silent, |it| {
            built_in::read(it.view(), key, request)
        })
    }

    fn answers(&self, node: NodeNumber) -> bool {
        self.simulation.can_run(node)
    }

    fn change_node(&mut self, node: NodeNumber, change: NodeChange) {
        self.edit_config(node, &mut |config| change.apply(config));
        if change.new_address {
            let is_reused = self.scenario.addressing.reuses_after(change);
            self.simulation.connections.leave_address(node, is_reused);
        }
        if change.empty_disk {
            self.simulation.disks[usize::from(node)].erase();
        }
    }

    fn edit_config(&mut self, node: NodeNumber, edit: &mut dyn FnMut(&mut Config)) {
        let planned = &self.plan.nodes[usize::from(node)].config;
        edit(
            self.simulation
                .configs
                .entry(node)
                .or_insert_with(|| planned.clone()),
        );
    }

    fn start(&mut self, node: NodeNumber) {
        let planned = &self.plan.nodes[usize::from(node)].config;
        let config = self
            .simulation
            .configs
            .get(&node)
            .unwrap_or(planned)
            .clone();
        let seed = self.plan.node_seed(node, self.simulation.starts(node));
        self.simulation.network.set_powered_off(node, false);
        let now_us = self.simulation.now_us;
        let loaded = self.simulation.state_on_disk(node);
        self.recorder.borrow_mut().state_found(now_us, node, loaded);
        let started = match loaded {
            StateLoad::Torn => Err("unrecoverable error: corrupted cluster config file".to_owned()),
            StateLoad::Absent | StateLoad::Whole { .. } => {
                (self.simulation.start(node, config, seed)).map_err(|error| error.to_string())
            }
        };
        if let Err(error) = started {
            self.recorder.borrow_mut().exited(now_us, node, Some(error));
        }
    }

    fn crash(&mut self, node: NodeNumber, how: CrashKind) {
        match how {
            CrashKind::Kill => self.simulation.kill(node),
            CrashKind::Shutdown => self.simulation.terminate(node),
            CrashKind::PowerOff => self.simulation.power_off(node),
        }
    }

    fn runs(&self, node: NodeNumber) -> bool {
        self.simulation.has_process(node)
    }

    fn freeze(&mut self, node: NodeNumber) {
        self.simulation.set_frozen(node, true);
    }

    fn thaw(&mut self, node: NodeNumber) {
        self.simulation.set_frozen(node, false);
    }

    fn change_network(&mut self, change: &mut dyn FnMut(&mut Network)) {
        self.simulation.advance_all_connections();
        change(&mut self.simulation.network);
        let Simulation {
            now_us, network, ..
        } = &self.simulation;
        (self.recorder.borrow_mut()).contact(*now_us, network, self.hosts.nodes);
    }

    fn jump_clock(&mut self, node: NodeNumber, by_ms: i64) {
        self.simulation.hosts[usize::from(node)].clock_ahead_ms += by_ms;
    }

    fn change_disk(&mut self, node: NodeNumber, change: &dyn Fn(&mut HostDisk)) {
        change(&mut self.simulation.disks[usize::from(node)].times);
    }

    fn take_processor(&mut self, node: NodeNumber, fault: FaultNumber, share: Option<f64>) {
        let host = &mut self.simulation.hosts[usize::from(node)];
        host.processor.take(fault, share);
    }

    fn operate(&mut self, id: CommandId, node: NodeNumber, command: CommandLine, timeout_us: u64) {
        let commands = self.plan.logins.before(command);
        let route = (self.hosts.operator(), node);
        (self.simulation).with_clients(|it, net| it.operate(id, route, commands, timeout_us, net));
    }

    fn tell(&mut self, id: CommandId, node: NodeNumber, command: CommandLine) -> bool {
        let (route, logins) = ((self.hosts.operator(), node), &self.plan.logins);
        (self.simulation).with_clients(|it, net| it.tell(id, route, command, logins, net))
    }

    fn start_clients(&mut self) {
        let run = (self.scenario, self.plan, self.hosts);
        (self.simulation).with_clients(|it, net| it.start(run, &self.plan.logins, net));
    }

    fn set_load(&mut self, factor: f64) {
        (self.simulation).with_clients(|it, net| it.set_load(factor, net));
    }

    fn clients_are_idle(&self) -> bool {
        self.simulation.clients.borrow().are_idle()
    }

    fn take_written(&mut self) -> Vec<WrittenKey> {
        self.simulation.clients.borrow_mut().take_written()
    }
}
