//! What the control requests know about the running drill: its nodes, and what has happened.

use std::net::{Ipv4Addr, SocketAddr};

use litemap::LiteMap;
use redrill::Failover;
use redrill::internal::Session;
use redrill_node::{Fact, NodeId};
use redrill_sim::live::Controls;
use redrill_sim::scenario::Cluster;
use redrill_sim::state::ClusterState;
use redrill_sim::trace::{
    self, FaultEvent, FaultSource, FaultTargets, NodeNumber, Phase, ProcessChange,
};
use serde::{Deserialize, Serialize};

use super::repeat::History;

#[derive(Debug)]
pub(super) struct Status {
    pub(super) phase: Phase,
    /// Time of the drill.
    pub(super) time_ms: u64,
    pub(super) nodes: Vec<Node>,
    pub(super) events: Vec<Event>,
    /// Whether all nodes run, reach each other and agree, and all replicas are in sync.
    pub(super) is_healthy: bool,
    pub(super) history: History,
    /// When the cluster had formed, in the time of the event log.
    began_us: Option<u64>,
    records_seen: usize,
    names: LiteMap<NodeId, String>,
    /// The faults that have not ended.
    faults: LiteMap<FaultSource, FaultTargets>,
    failovers_seen: usize,
}

/// A node as it sees itself. One that is down keeps its last role, but has no slots.
#[derive(Debug, Serialize)]
pub(super) struct Node {
    pub(super) name: String,
    pub(super) address: SocketAddr,
    zone: String,
    process: Process,
    role: &'static str,
    replica_of: Option<String>,
    slots: Vec<[u16; 2]>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
enum Process {
    Running,
    Paused,
    Down,
}

#[derive(Clone, Debug, Serialize)]
pub(super) struct Event {
    /// Counted from 1.
    pub(super) number: usize,
    pub(super) time_ms: u64,
    pub(super) event: Kind,
    /// The node that acts, then the one that it acts on. For a fault, its targets.
    pub(super) nodes: Vec<String>,
    pub(super) text: String,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Kind {
    Fault,
    FaultEnded,
    FaultMissed,
    Pfail,
    Fail,
    Election,
    Promotion,
    Failover,
    Start,
    Healthy,
    /// Any other line that a node logs.
    Log,
}

impl Status {
    pub(super) fn new(cluster: &Cluster, history: History) -> Self {
        let nodes = cluster.nodes.iter().map(|node| Node {
            name: node.name.clone(),
            // It gets the true one when it starts.
            address: (node.ip.unwrap_or(Ipv4Addr::UNSPECIFIED.into()), node.port).into(),
            zone: cluster.zones[node.zone].clone(),
            process: Process::Down,
            role: "master",
            replica_of: None,
            slots: Vec::new(),
        });
        Self {
            phase: Phase::Form,
            time_ms: 0,
            nodes: nodes.collect(),
            events: Vec::new(),
            is_healthy: false,
            history,
            began_us: None,
            records_seen: 0,
            names: LiteMap::new(),
            faults: LiteMap::new(),
            failovers_seen: 0,
        }
    }

    /// The client address of a node; `None` if its process does not run.
    pub(super) fn address(&self, node: usize) -> Option<SocketAddr> {
        let node = &self.nodes[node];
        (node.process != Process::Down).then_some(node.address)
    }

    /// The index and the words of each step whose fault has not ended.
    pub(super) fn lasting_steps(&self) -> impl Iterator<Item = (u16, String)> {
        self.faults
            .iter()
            .filter_map(|(source, targets)| match source {
                FaultSource::Step(step) => Some((*step, targets.words.in_drill())),
                FaultSource::Weather(_) => None,
            })
    }

    /// A drill that repeats what has happened.
    pub(super) fn drill(&self) -> String {
        self.history.text(self.time_ms)
    }

    /// Whether the phase has changed, or a port has to open or close.
    pub(super) fn is_outdated(&self, now: &Controls<'_>) -> bool {
        let mut nodes = 0..self.nodes.len();
        self.phase != now.phase()
            || nodes.any(|node| self.address(node) != now.address(node as NodeNumber))
    }

    pub(super) fn update(&mut self, session: &mut Session<'_>) {
        let state = session.controls.state();
        for (node, running) in state.running() {
            self.names.insert(running.id, self.name(node));
        }
        self.time_ms = session.now_us() / 1000;
        self.read_all(&session.controls.records());
        self.add_failovers(session.failovers());
        self.update_nodes(&session.controls, &state);
        let is_healthy = self.phase != Phase::Form && session.problem().is_none();
        if is_healthy && !self.is_healthy {
            self.add(
                self.time_ms,
                Kind::Healthy,
                Vec::new(),
                "the cluster is healthy".to_owned(),
            );
        }
        self.is_healthy = is_healthy;
    }

    fn update_nodes(&mut self, now: &Controls<'_>, state: &ClusterState) {
        for ((number, node), state) in (0..).zip(&mut self.nodes).zip(&state.nodes) {
            let address = now.address(number);
            node.address = address.unwrap_or(node.address);
            node.process = match (address, node.process) {
                (None, _) => Process::Down,
                (Some(_), Process::Paused) => Process::Paused,
                (Some(_), Process::Running | Process::Down) => Process::Running,
            };
            node.slots = state
                .iter()
                .flat_map(|it| &it.slots)
                .map(|it| [it.first, it.last])
                .collect();
            if let Some(state) = state {
                node.role = state.replica_of.map_or("master", |_| "replica");
                node.replica_of = state.replica_of.and_then(|id| self.names.get(&id).cloned());
            }
        }
    }

    fn add_failovers(&mut self, all: &[Failover]) {
        for failover in &all[self.failovers_seen..] {
            let nodes = vec![failover.new_master.clone(), failover.old_master.clone()];
            let text = nodes.join(" has replaced ");
            self.add(self.time_ms, Kind::Failover, nodes, text);
        }
        self.failovers_seen = all.len();
    }

    fn read_all(&mut self, records: &[trace::Record]) {
        for record in &records[self.records_seen..] {
            self.read(record);
        }
        self.records_seen = records.len();
    }

    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "clients can wait only for these"
    )]
    fn read(&mut self, record: &trace::Record) {
        let time_ms = self.drill_ms(record.at_us);
        match &record.event {
            trace::Event::Phase { phase } => {
                if *phase == Phase::Disturb {
                    self.began_us = Some(record.at_us);
                } else if self.phase == Phase::Disturb {
                    self.history.end(time_ms);
                }
                self.phase = *phase;
            }
            trace::Event::Node { node, fact } if record.event.data().is_none() => {
                self.read_fact(time_ms, *node, fact)
            }
            trace::Event::Process { node, change } => {
                self.nodes[usize::from(*node)].process = match change {
                    ProcessChange::Started | ProcessChange::Resumed => Process::Running,
                    ProcessChange::Stalled(_) => Process::Paused,
                    ProcessChange::Crashed(_) => Process::Down,
                };
            }
            trace::Event::FaultMissed { why, .. } => {
                self.add(time_ms, Kind::FaultMissed, Vec::new(), why.in_drill())
            }
            other => other
                .fault()
                .into_iter()
                .for_each(|fault| self.read_fault(time_ms, fault)),
        }
    }

    fn read_fault(&mut self, time_ms: u64, fault: FaultEvent<'_>) {
        match fault {
            FaultEvent::Began {
                source, targets, ..
            } => {
                let nodes: Vec<String> =
                    targets.nodes.iter().map(|node| self.name(*node)).collect();
                if let FaultSource::Step(step) = source {
                    self.history.ran(step.into(), time_ms, &nodes);
                }
                self.faults.insert(source, targets.clone());
                self.add(time_ms, Kind::Fault, nodes, targets.words.in_drill());
            }
            FaultEvent::Ended(source) => {
                let targets = self.faults.remove(&source).unwrap_or_default();
                let nodes = targets.nodes.iter().map(|node| self.name(*node)).collect();
                self.add(
                    time_ms,
                    Kind::FaultEnded,
                    nodes,
                    format!("ended: {}", targets.words.in_drill()),
                );
            }
        }
    }

    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "all other facts are lines of the log"
    )]
    fn read_fact(&mut self, time_ms: u64, node: NodeNumber, fact: &Fact) {
        let (kind, other) = match fact {
            Fact::PossiblyFailing { node, .. } => (Kind::Pfail, Some(*node)),
            Fact::MarkedFailing { node, .. } => (Kind::Fail, Some(*node)),
            Fact::ElectionStarted { master, .. } => (Kind::Election, Some(*master)),
            Fact::ElectionWon { master, .. } => (Kind::Promotion, Some(*master)),
            Fact::Started { .. } => (Kind::Start, None),
            _ => (Kind::Log, None),
        };
        let name = |id: NodeId| {
            self.names
                .get(&id)
                .cloned()
                .unwrap_or_else(|| id.to_string())
        };
        let nodes = std::iter::once(self.name(node)).chain(other.map(name));
        self.add(time_ms, kind, nodes.collect(), fact.log_line(&name));
    }

    fn add(&mut self, time_ms: u64, event: Kind, nodes: Vec<String>, text: String) {
        if self.phase != Phase::Disturb {
            return;
        }
        let event = Event {
            number: self.events.len() + 1,
            time_ms,
            event,
            nodes,
            text,
        };
        self.events.push(event);
    }

    fn name(&self, node: NodeNumber) -> String {
        self.nodes[usize::from(node)].name.clone()
    }

    fn drill_ms(&self, at_us: u64) -> u64 {
        self.began_us
            .map_or(0, |began_us| at_us.saturating_sub(began_us) / 1000)
    }
}
