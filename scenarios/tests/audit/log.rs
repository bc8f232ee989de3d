//! What the audit knows about a run: operations, roles and faults.
//!
//! Nodes and clients have their host numbers. A shard has the number of its first master.

use std::collections::{BTreeMap, BTreeSet};

use redrill_node::{Fact, NodeId};
use redrill_sim::network::Port;
use redrill_sim::trace::{self, Event, FaultKind, Outcome, Phase, ProcessChange, Trace};
use redrill_sim::weather::WeatherKind;

use crate::descent::Descent;
use crate::span::Span;

#[derive(Debug)]
pub(crate) struct Operation {
    /// From its due time to its end.
    pub(crate) span: Span,
    pub(crate) client: u16,
    pub(crate) node: Option<u16>,
    pub(crate) slot: u16,
    pub(crate) shard: u16,
    pub(crate) is_write: bool,
    pub(crate) outcome: Outcome,
    /// Whether the final data descend from this acknowledged write; `None` if the log does not decide it.
    pub(crate) is_kept: Option<bool>,
}

impl Operation {
    pub(crate) fn is_ok(&self) -> bool {
        self.outcome == Outcome::Ok
    }
}

/// An election that was won.
#[derive(Debug)]
pub(crate) struct Win {
    pub(crate) at: f64,
    pub(crate) old: u16,
    pub(crate) new: u16,
    pub(crate) shard: Option<u16>,
    pub(crate) epoch: u64,
    pub(crate) how: String,
}

#[derive(Debug)]
pub(crate) struct Fault {
    pub(crate) at: f64,
    /// `None` for the weather.
    pub(crate) step: Option<u16>,
    pub(crate) weather: Option<WeatherKind>,
    pub(crate) kind: FaultKind,
    pub(crate) nodes: Vec<u16>,
}

impl Fault {
    /// By the manual, a pause or a spell is no failure, however long it lasts.
    pub(crate) fn is_pause(&self) -> bool {
        use WeatherKind::{AofFsync, Fork, SlowCommand, Spell, Swap, VmSteal};
        matches!(
            self.weather,
            Some(Spell | Fork | SlowCommand | VmSteal | Swap | AofFsync)
        )
    }
}

/// The cluster from one change to the next.
#[derive(Clone, Default, Debug)]
pub(crate) struct State {
    since: f64,
    /// Nodes that are dead or paused.
    pub(crate) stopped: BTreeSet<u16>,
    /// Nodes that have lost their address or their files, so their peers may not find them.
    pub(crate) displaced: BTreeSet<u16>,
    pub(crate) replica_of: BTreeMap<u16, u16>,
    /// The shard of which each node was a master last.
    shards: BTreeMap<u16, u16>,
    cut: BTreeSet<Link>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Link {
    port: Port,
    from: u16,
    to: u16,
}

impl State {
    /// A master that was replaced counts until it learns that.
    pub(crate) fn masters(&self, shard: u16) -> impl Iterator<Item = u16> {
        let nodes = self.shards.keys().copied();
        nodes.filter(move |node| self.shards[node] == shard && !self.replica_of.contains_key(node))
    }

    pub(crate) fn has_no_running_master(&self, shard: u16) -> bool {
        self.masters(shard).all(|node| self.stopped.contains(&node))
    }

    /// By the client port, which replication uses too.
    pub(crate) fn reaches(&self, from: u16, to: u16) -> bool {
        !self.cut.contains(&Link {
            port: Port::Client,
            from,
            to,
        })
    }

    /// Whether no master of another shard reaches its cluster bus, nor the other way round.
    pub(crate) fn is_isolated(&self, node: u16) -> bool {
        let is_cut = |from, to| {
            self.cut.contains(&Link {
                port: Port::Bus,
                from,
                to,
            })
        };
        self.shards
            .keys()
            .all(|&other| other == node || is_cut(node, other) && is_cut(other, node))
    }

    /// Whether any host has a reason to miss this node.
    pub(crate) fn is_disturbed(&self, node: u16) -> bool {
        self.stopped.contains(&node)
            || self.displaced.contains(&node)
            || self
                .cut
                .iter()
                .any(|link| link.from == node || link.to == node)
    }
}

#[derive(Default)]
pub(crate) struct Log {
    names: Vec<String>,
    ids: BTreeMap<NodeId, u16>,
    phases: BTreeMap<Phase, f64>,
    states: Vec<State>,
    pub(crate) hosts: u16,
    pub(crate) shards: Vec<u16>,
    /// In the order of their ends.
    pub(crate) operations: Vec<Operation>,
    pub(crate) wins: Vec<Win>,
    /// The replicas whose master has answered their `CLUSTER FAILOVER`. Any other one wins an ordinary election.
    answered: BTreeSet<u16>,
    pub(crate) faults: Vec<Fault>,
    pub(crate) has_crash: bool,
    pub(crate) has_missed_step: bool,
}

impl Log {
    pub(crate) fn read(trace: &Trace) -> Self {
        let formed = trace
            .records
            .iter()
            .find(|record| record.event.begins(Phase::Disturb));
        let zero_us = formed.expect("the cluster forms").at_us;
        let ms = |at_us: u64| (at_us as f64 - zero_us as f64) / 1000.0;
        let descent = Descent::read(trace);
        let moved = moved_slots(trace);
        let nodes = &trace.header.nodes;
        let mut log = Self::at_start(&trace.header);
        // When the table of a node gave slots an owner.
        let claims: BTreeSet<(u16, u64)> = trace
            .records
            .iter()
            .filter_map(|record| match record.event {
                Event::Node {
                    node,
                    fact: Fact::SlotsOwned { .. },
                } => Some((node, record.at_us)),
                _ => None,
            })
            .collect();
        for record in &trace.records {
            let Event::Operation(operation) = &record.event else {
                let takes_slots = |node| claims.contains(&(node, record.at_us));
                log.observe(&record.event, ms(record.at_us), takes_slots);
                continue;
            };
            let slot = operation.slot;
            let owner = nodes
                .iter()
                .position(|node| node.slots.iter().any(|range| range.contains(slot)));
            log.operations.push(Operation {
                span: Span::new(ms(operation.issued_us), ms(record.at_us)),
                client: nodes.len() as u16 + operation.client,
                node: operation.node,
                slot,
                shard: owner.unwrap() as u16,
                is_write: operation.write().is_some(),
                outcome: operation.outcome,
                is_kept: descent
                    .is_kept(operation, moved.contains(&slot))
                    .filter(|_| operation.outcome == Outcome::Ok),
            });
        }
        log
    }

    fn at_start(header: &trace::Header) -> Self {
        let mut log = Self {
            hosts: (header.nodes.len() + header.clients.len()) as u16,
            ..Self::default()
        };
        let mut state = State {
            since: f64::NEG_INFINITY,
            ..State::default()
        };
        for (number, node) in (0..).zip(&header.nodes) {
            log.names.push(node.name.clone());
            log.ids.insert(node.id, number);
            if let Some(master) = node.replica_of {
                state.replica_of.insert(number, master);
            } else if !node.is_spare {
                state.shards.insert(number, number);
                log.shards.push(number);
            }
        }
        log.states.push(state);
        log
    }

    fn observe(&mut self, event: &Event, at: f64, takes_slots: impl Fn(u16) -> bool) {
        match event {
            Event::Phase { phase } => {
                self.phases.insert(*phase, at);
            }
            Event::Node { node, fact } => self.observe_role(*node, fact, at, takes_slots(*node)),
            Event::Process { node, change } => {
                self.has_crash |= matches!(change, ProcessChange::Crashed(_));
                let stopped = &mut self.change(at).stopped;
                match change {
                    ProcessChange::Started | ProcessChange::Resumed => stopped.remove(node),
                    _ => stopped.insert(*node),
                };
            }
            Event::DiskErased { node } | Event::AddressChanged { node, .. } => {
                self.change(at).displaced.insert(*node);
            }
            Event::Contact(contact) => {
                let port = contact.port;
                let cut = &mut self.change(at).cut;
                cut.extend(
                    contact
                        .lost
                        .iter()
                        .map(|&(from, to)| Link { port, from, to }),
                );
                for &(from, to) in &contact.regained {
                    cut.remove(&Link { port, from, to });
                }
            }
            Event::FaultBegan { targets, .. } if targets.is_empty() => self.has_missed_step = true,
            Event::FaultBegan {
                step,
                fault,
                targets,
                ..
            } => self.faults.push(Fault {
                at,
                step: Some(*step),
                weather: None,
                kind: *fault,
                nodes: targets.nodes.to_vec(),
            }),
            Event::WeatherBegan {
                kind,
                fault,
                targets,
                ..
            } if !targets.is_empty() => self.faults.push(Fault {
                at,
                step: None,
                weather: Some(*kind),
                kind: *fault,
                nodes: targets.nodes.to_vec(),
            }),
            Event::FaultMissed { optional, .. } => self.has_missed_step |= !optional,
            _ => {}
        }
    }

    fn observe_role(&mut self, node: u16, fact: &Fact, at: f64, takes_slots: bool) {
        match fact {
            Fact::Started { id, .. } => {
                self.ids.insert(*id, node);
            }
            Fact::Role { replica_of, .. } => {
                match replica_of.map(|id| self.ids[&id]) {
                    Some(master) => self.change(at).replica_of.insert(node, master),
                    None => self.change(at).replica_of.remove(&node),
                };
            }
            Fact::ManualFailoverReady => {
                self.answered.insert(node);
            }
            Fact::ManualFailoverAccepted { .. } | Fact::ManualFailoverTimedOut => {
                self.answered.remove(&node);
            }
            Fact::ElectionWon {
                master, epoch, how, ..
            } => {
                let old = self.ids[master];
                let shards = &mut self.change(at).shards;
                // In Valkey, a master without slots can be replaced too.
                let shard = if takes_slots {
                    shards.get(&old).copied()
                } else {
                    None
                };
                shards.extend(shard.map(|shard| (node, shard)));
                let mut how = format!("{how:?}").to_lowercase();
                if how == "manual" && !self.answered.contains(&node) {
                    "automatic".clone_into(&mut how);
                }
                self.wins.push(Win {
                    at,
                    old,
                    new: node,
                    shard,
                    epoch: *epoch,
                    how,
                });
            }
            _ => {}
        }
    }

    fn change(&mut self, at: f64) -> &mut State {
        let last = self.states.last().unwrap();
        if last.since < at {
            self.states.push(State {
                since: at,
                ..last.clone()
            });
        }
        self.states.last_mut().unwrap()
    }

    /// Until all faults are undone.
    pub(crate) fn drill(&self) -> Span {
        Span::new(0.0, self.phases[&Phase::Heal])
    }

    /// Until the clients stop.
    pub(crate) fn load(&self) -> Span {
        Span::new(0.0, self.phases[&Phase::Audit])
    }

    pub(crate) fn name(&self, node: u16) -> &str {
        &self.names[usize::from(node)]
    }

    pub(crate) fn node(&self, name: &str) -> Option<u16> {
        Some(self.names.iter().position(|known| known == name)? as u16)
    }

    /// The shard of which this node was a master, so that a wrong name is only one contradiction.
    pub(crate) fn shard(&self, name: &str) -> u16 {
        let node = self.node(name).expect("a shard has the name of a node");
        let first = self.states.iter().find_map(|state| state.shards.get(&node));
        first.copied().unwrap_or(node)
    }

    pub(crate) fn state(&self, at: f64) -> &State {
        self.states.iter().rfind(|state| state.since <= at).unwrap()
    }

    /// The maximal times in which a condition holds.
    pub(crate) fn times(&self, holds: impl Fn(&State) -> bool) -> Vec<Span> {
        let mut spans = Vec::new();
        let mut since = None;
        for state in &self.states {
            if holds(state) {
                since = since.or(Some(state.since));
            } else if let Some(from) = since.take() {
                spans.push(Span::new(from, state.since));
            }
        }
        spans.extend(since.map(|from| Span::new(from, f64::INFINITY)));
        spans
    }

    /// The longest time within a span in which a condition holds.
    pub(crate) fn longest(&self, within: Span, holds: impl Fn(&State) -> bool) -> f64 {
        crate::span::greatest(
            self.times(holds)
                .iter()
                .map(|span| span.within(within).length()),
        )
    }

    pub(crate) fn wins_of(&self, shard: u16) -> impl Iterator<Item = &Win> {
        self.wins.iter().filter(move |win| win.shard == Some(shard))
    }

    pub(crate) fn operations_of(
        &self,
        shard: u16,
        is_write: bool,
    ) -> impl Iterator<Item = &Operation> {
        let all = self.operations.iter();
        all.filter(move |operation| operation.shard == shard && operation.is_write == is_write)
    }

    pub(crate) fn began(&self, step: u16) -> Option<f64> {
        Some(
            self.faults
                .iter()
                .find(|fault| fault.step == Some(step))?
                .at,
        )
    }

    pub(crate) fn node_with(&self, id: NodeId) -> u16 {
        self.ids[&id]
    }

    /// Of a role, a process or a link.
    pub(crate) fn has_change_in(&self, span: Span) -> bool {
        self.states.iter().any(|state| span.contains(state.since))
    }

    /// Whether no fault began, and no role, process or link changed.
    pub(crate) fn is_quiet_since(&self, at: f64) -> bool {
        self.states.iter().all(|state| state.since < at)
            && self.faults.iter().all(|fault| fault.at < at)
    }

    /// Whether a pause or a spell had hit this node by this time.
    pub(crate) fn was_paused(&self, node: u16, at: f64) -> bool {
        self.faults
            .iter()
            .any(|fault| fault.is_pause() && fault.at <= at && fault.nodes.contains(&node))
    }

    /// The only fault that had begun at this time. Whatever has happened is its effect.
    pub(crate) fn only_fault(&self, at: f64) -> Option<&Fault> {
        let begun = self.faults.partition_point(|fault| fault.at <= at);
        self.faults.first().filter(|_| begun == 1)
    }
}

fn moved_slots(trace: &Trace) -> BTreeSet<u16> {
    let slots = trace
        .records
        .iter()
        .filter_map(|record| match record.event {
            Event::Node {
                fact: Fact::SlotMigration { slot, .. },
                ..
            } => Some(slot),
            _ => None,
        });
    slots.collect()
}
