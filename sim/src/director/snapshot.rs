//! Reads the state of the cluster from its nodes, for the event log.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use redrill_node::{NodeId, NodeView, Peer, SlotRange, SlotSet};

use super::Director;
use crate::director::world::World;
use crate::judge::dead_ends::MANY_COPIES;
use crate::judge::succession::{Link, Settings};
use crate::log::state::{ClusterState, NodeState, Shortage, SilentMaster};
use crate::log::trace::{Event, NodeNumber};

impl Director<'_> {
    pub(super) fn record_state(&self, now_us: u64, world: &dyn World) {
        let state = self.state(world);
        self.record(now_us, Event::State(Box::new(state)));
    }

    /// What every node knows and does now.
    pub(crate) fn state(&self, world: &dyn World) -> ClusterState {
        let mut running = BTreeMap::new();
        for node in 0..self.hosts.nodes {
            world.look(node, &mut |view| {
                let slots = Arc::clone(&view.cluster().myself().slots);
                running.insert(
                    view.id(),
                    Running {
                        address: self.address(node),
                        slots,
                        is_alone: view.cluster().node_count() == 1,
                    },
                );
            });
        }
        let nodes = (0..self.hosts.nodes).map(|node| state_of(node, &running, world));
        ClusterState {
            nodes: nodes.collect(),
        }
    }
}

/// What is true about a node, whatever others think.
struct Running {
    address: SocketAddr,
    slots: Arc<SlotSet>,
    is_alone: bool,
}

fn state_of(
    node: NodeNumber,
    running: &BTreeMap<NodeId, Running>,
    world: &dyn World,
) -> Option<NodeState> {
    let mut state = None;
    world.look(node, &mut |view| {
        let own = view.cluster().myself();
        let voters = view.peers().filter(|peer| peer.votes()).count();
        let silent = view.peers().filter(|peer| {
            matters(peer, view) && (!answers(peer) || !running.contains_key(&peer.id))
        });
        state = Some(NodeState {
            id: own.id,
            replica_of: view.master_id(),
            in_sync: view.master_link_up(),
            unfinished_copies: view.unfinished_copies().min(MANY_COPIES),
            may_stand: !view.is_master() && may_stand(view),
            slots: own.slots.ranges(),
            was_forgotten: view.peers().any(|peer| {
                let now = running.get(&peer.id).filter(|_| peer.id != view.id());
                now.is_some_and(|now| now.is_alone)
            }),
            importing: importing(view),
            misplaced: misplaced(view, running),
            state_ok: view.state_ok(),
            lacks: shortage(view),
            knows: view.cluster().node_count() as u16,
            voters: voters as u16,
            silent: silent
                .map(|peer| SilentMaster {
                    id: peer.id,
                    slots: peer.slots.ranges(),
                    has_moved: running.get(&peer.id).is_some_and(|now| {
                        (Some(now.address.ip()), now.address.port())
                            != (peer.address.ip, peer.address.port)
                    }),
                })
                .collect(),
        });
    });
    state
}

fn shortage(view: NodeView<'_>) -> Option<Shortage> {
    if view.is_busy() {
        return Some(Shortage::EndOfScript);
    }
    let (refusals, needed) = (view.refusals(), view.config().min_replicas_to_write);
    let memory = refusals.out_of_memory.then_some(Shortage::Memory);
    memory.or(refusals
        .too_few_replicas
        .then_some(Shortage::Replicas(needed)))
}

fn may_stand(view: NodeView<'_>) -> bool {
    let link = view.data_age_s().map_or(Link::Never, |_| Link::LostAt(0));
    let age_us = view.data_age_s().unwrap_or(0) * 1_000_000;
    Settings::of(view.config()).refusal(link, age_us).is_none()
}

fn importing(view: NodeView<'_>) -> Vec<SlotRange> {
    let table = view.cluster();
    if !table.is_importing_any() {
        return Vec::new();
    }
    let all = 0..redrill_node::SLOT_COUNT as u16;
    let importing: SlotSet = all
        .filter(|slot| table.importing_from(*slot).is_some())
        .collect();
    importing.ranges()
}

fn misplaced(view: NodeView<'_>, running: &BTreeMap<NodeId, Running>) -> Vec<SlotRange> {
    let wrong = view.peers().filter_map(|peer| {
        let real = running
            .get(&peer.id)
            .filter(|it| !peer.slots.is_empty() && it.slots != peer.slots)?;
        let mut slots = SlotSet::clone(&peer.slots);
        slots.remove_all(&real.slots);
        Some(slots.ranges())
    });
    wrong.flatten().collect()
}

/// Whether a peer is a master with slots or the master of this node.
fn matters(peer: &Peer, view: NodeView<'_>) -> bool {
    (peer.votes() || view.master_id() == Some(peer.id)) && peer.id != view.id()
}

/// Whether a node thinks that a peer works.
const fn answers(peer: &Peer) -> bool {
    !peer.is_failed() && !peer.is_timed_out() && !peer.in_handshake()
}
