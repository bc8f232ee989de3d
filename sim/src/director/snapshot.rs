//! Reads the state of the cluster from its nodes, for the event log.

use std::net::SocketAddr;
use std::sync::Arc;

use redrill_node::{Address, Config, NodeId, SlotRange, SlotSet};
use rustc_hash::FxHashMap;

use super::Director;
use super::status::{Info, NodeStatus, Peer};
use crate::director::world::World;
use crate::judge::dead_ends::MANY_COPIES;
use crate::judge::succession::{Link, Settings};
use crate::log::state::{ClusterState, NodeState, Shortage, SilentMaster};
use crate::log::trace::{Event, NodeNumber};
use crate::machine::addresses::Addresses;
use crate::machine::network::Port;

impl Director<'_> {
    pub(super) fn record_state(&self, now_us: u64, world: &dyn World) {
        let state = self.state(world);
        self.record(now_us, Event::State(Box::new(state)));
        for &node in &self.gone {
            self.record(now_us, Event::Gone { node });
        }
        if self.scenario.cold_bytes == 0 {
            return;
        }
        for node in 0..self.hosts.nodes {
            let lacks_data = |status: &dyn NodeStatus| {
                !status.myself().slots.is_empty() && status.info().has_cold_data == Some(false)
            };
            if world.status(node, lacks_data) == Some(true) {
                self.record(now_us, Event::LacksColdData { node });
            }
        }
    }

    /// What every node knows and does now.
    pub(crate) fn state(&self, world: &dyn World) -> ClusterState {
        let mut running = FxHashMap::default();
        for node in 0..self.hosts.nodes {
            world.look(node, &mut |status| {
                let myself = status.myself();
                let now = Running {
                    node,
                    slots: Arc::clone(myself.slots),
                    is_alone: status.node_count() == 1,
                };
                running.insert(myself.id, now);
            });
        }
        let nodes = (0..).zip(&self.plan.nodes).map(|(node, planned)| {
            world.status(node, |status| {
                let config = status.config().unwrap_or(&planned.config);
                state_of(
                    status,
                    config,
                    (&running, &self.addresses),
                    self.spares.outside.contains(&node),
                )
            })
        });
        ClusterState {
            nodes: nodes.collect(),
        }
    }
}

/// What is true about a node, whatever others think.
struct Running {
    node: NodeNumber,
    slots: Arc<SlotSet>,
    is_alone: bool,
}

fn state_of(
    status: &dyn NodeStatus,
    config: &Config,
    (running, addresses): (&FxHashMap<NodeId, Running>, &Addresses),
    is_outside: bool,
) -> NodeState {
    let (own, info) = (status.myself(), status.info());
    let others = || status.peers().filter(|peer| peer.id != own.id);
    let silent = others().filter(|peer| {
        let matters = peer.votes() || own.master == Some(peer.id);
        matters && (peer.is_failing() || peer.in_handshake() || !running.contains_key(&peer.id))
    });
    NodeState {
        id: own.id,
        is_outside,
        replica_of: own.master,
        in_sync: info.in_sync,
        unfinished_copies: info.unfinished_copies.unwrap_or(0).min(MANY_COPIES),
        is_refused: info.is_refused == Some(true),
        has_wrong_address: (running.get(&own.id))
            .is_some_and(|it| is_wrong(own.address, it.node, config, addresses)),
        may_stand: !own.is_master() && may_stand(&info, config),
        slots: own.slots.ranges(),
        was_forgotten: others().any(|peer| running.get(&peer.id).is_some_and(|now| now.is_alone)),
        importing: status.importing().ranges(),
        misplaced: misplaced(status, running),
        state_ok: info.state_ok,
        lacks: shortage(&info, config),
        has_evicted: info.has_evicted == Some(true),
        knows: status.node_count() as u16,
        voters: status.peers().filter(Peer::votes).count() as u16,
        silent: silent
            .map(|peer| SilentMaster {
                id: peer.id,
                slots: peer.slots.ranges(),
                has_moved: running.get(&peer.id).is_some_and(|now| {
                    let known = (peer.address.ip).map(|ip| SocketAddr::new(ip, peer.address.port));
                    known.and_then(|it| addresses.node_at(it)) != Some((now.node, Port::Client))
                }),
            })
            .collect(),
    }
}

/// An address that no node ever had may be one that Valkey shows only to clients.
fn is_wrong(own: &Address, node: NodeNumber, config: &Config, addresses: &Addresses) -> bool {
    own.ip.is_some_and(|ip| {
        let address = SocketAddr::new(ip, own.port);
        (config.announce_ip == Some(ip) || addresses.is_of_cluster(address))
            && addresses.node_at(address) != Some((node, Port::Client))
    })
}

fn shortage(info: &Info, config: &Config) -> Option<Shortage> {
    let all = [
        (info.is_busy, Shortage::EndOfScript),
        (info.is_out_of_memory, Shortage::Memory),
        (
            info.lacks_replicas,
            Shortage::Replicas(config.min_replicas_to_write),
        ),
    ];
    all.into_iter().find(|it| it.0 == Some(true)).map(|it| it.1)
}

fn may_stand(info: &Info, config: &Config) -> bool {
    let link = info.data_age_s.map_or(Link::Never, |_| Link::LostAt(0));
    let age_us = info.data_age_s.unwrap_or(0) * 1_000_000;
    Settings::of(config).refusal(link, age_us).is_none()
}

fn misplaced(status: &dyn NodeStatus, running: &FxHashMap<NodeId, Running>) -> Vec<SlotRange> {
    let wrong = status.peers().filter_map(|peer| {
        let real = running
            .get(&peer.id)
            .filter(|it| !peer.slots.is_empty() && it.slots != *peer.slots)?;
        let mut slots = SlotSet::clone(peer.slots);
        slots.remove_all(&real.slots);
        Some(slots.ranges())
    });
    wrong.flatten().collect()
}
