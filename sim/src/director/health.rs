//! Decides whether the cluster is healthy, and says what is wrong if it is not.
//!
//! With 1000 nodes there are a million pairs of node and peer, and we check every 100 ms. So all
//! nodes are compared with the first one, instead of with each other.

use std::sync::Arc;

use indexmap::{IndexMap, IndexSet};
use redrill_node::formats::rdb::Version;
use redrill_node::{NodeFlags, NodeId, ReplicationId, SLOT_BYTES, SlotSet};
use rustc_hash::FxBuildHasher;

use super::status::{NodeStatus, Peer};
use super::unhealthy::{NodeNames, Symptom, Unhealthy};
use crate::director::world::World;
use crate::log::trace::{Event, NodeNumber};
use crate::scenario::Scenario;

/// What all nodes must know about a peer.
#[derive(Clone, Debug)]
struct Known {
    master: Option<NodeId>,
    slots: Arc<SlotSet>,
}

/// The view of the first node, with which all others are compared.
type Reference = IndexMap<NodeId, Known, FxBuildHasher>;

type Ids = IndexSet<NodeId, FxBuildHasher>;

/// Which of these nodes must be healthy. Those that `may_be_outside` must if an operator has joined them to a master with slots.
pub(super) fn members(
    world: &dyn World,
    nodes: impl Iterator<Item = NodeNumber>,
    assigned: &SlotSet,
    may_be_outside: impl Fn(NodeNumber) -> bool,
) -> Vec<NodeNumber> {
    let is = |node, test: &dyn Fn(&dyn NodeStatus) -> bool| world.status(node, test) == Some(true);
    let has_master = |it: &dyn NodeStatus| it.node_count() > 1 && it.peers().any(|it| it.votes());
    let (members, others): (Vec<_>, Vec<_>) =
        nodes.partition(|&node| !may_be_outside(node) || is(node, &has_master));
    if !members.is_empty() {
        return members;
    }
    // A node that has lost its table claims the slots of its keys. Only with all slots is it a cluster by itself.
    let has_all = |&node: &NodeNumber| is(node, &|it| **it.myself().slots == *assigned);
    Vec::from_iter(others.into_iter().find(has_all))
}

/// The replicas that are too old for the snapshots of their masters.
pub(super) fn too_old_replicas(scenario: &Scenario) -> Vec<NodeNumber> {
    let nodes = (0..).zip(&scenario.cluster.nodes);
    let too_old = nodes.filter(|(node, spec): &(NodeNumber, _)| {
        let own = scenario.engine_of((*node).into());
        spec.replica_of
            .is_some_and(|master| !Version::fits(scenario.engine_of(master), own))
    });
    too_old.map(|(node, _)| node).collect()
}

/// Returns the first problem that is found; `None` if the cluster is healthy. Healthy means: all
/// nodes run, know each other, agree on roles and slots, suspect no node, report `cluster_state:ok`,
/// and all replicas are in sync. Ids without a process and without slots do no harm: they are in the tables until an
/// operator removes them. `assigned` are the slots that must have an owner.
pub(super) fn find_problem(
    world: &dyn World,
    members: &[NodeNumber],
    assigned: &SlotSet,
    cannot_sync: &[NodeNumber],
) -> Option<Unhealthy> {
    let id = |&node| world.status(node, |status| status.myself().id);
    let ids: Ids = members.iter().filter_map(id).collect();
    let mut reference = Reference::default();
    for &node in members {
        let found = world.status(node, |status| {
            let must_sync = !cannot_sync.contains(&node);
            problem_of_node(status, members.len(), &ids, must_sync, &mut reference)
        });
        if let Some(symptom) = found.unwrap_or(Some(Symptom::Down)) {
            return Some(Unhealthy::Node(node, symptom));
        }
    }
    problem_of_agreement(&reference, assigned)
}

/// Finds a replica that has not applied everything from its master.
pub(super) fn lagging(
    world: &dyn World,
    nodes: NodeNumber,
    names: &dyn NodeNames,
) -> Option<String> {
    let mut offsets: Vec<(NodeId, u64)> = Vec::new();
    let mut replicas: Vec<(NodeNumber, NodeId, u64)> = Vec::new();
    for node in 0..nodes {
        world.look(node, &mut |status| {
            let (myself, offset) = (status.myself(), status.info().replication_offset);
            match myself.master {
                Some(master) => replicas.push((node, master, offset)),
                None => offsets.push((myself.id, offset)),
            }
        });
    }
    let behind = replicas.into_iter().find_map(|(node, master, offset)| {
        let master = offsets.iter().find(|(id, _)| *id == master)?;
        (master.1 != offset).then_some((node, master.1, offset))
    });
    behind.map(|(node, wanted, offset)| {
        format!("{} stands at offset {offset} of {wanted}", names.node(node))
    })
}

/// Finds replicas that are in sync with their master, but have other keys or values.
pub(super) fn different_replicas(world: &dyn World, nodes: NodeNumber) -> Vec<Event> {
    struct Held {
        node: NodeNumber,
        id: NodeId,
        master: Option<NodeId>,
        position: (ReplicationId, u64),
        keys: u64,
        keys_in_other_databases: u64,
        digest: Option<u64>,
    }
    let mut all: Vec<Held> = Vec::new();
    for node in 0..nodes {
        world.look(node, &mut |status| {
            let (myself, info) = (status.myself(), status.info());
            if myself.is_master() || info.in_sync {
                all.push(Held {
                    node,
                    id: myself.id,
                    master: myself.master,
                    position: (info.replication_id, info.replication_offset),
                    keys: info.keys,
                    keys_in_other_databases: info.keys_in_other_databases,
                    digest: status.keyspace_digest(),
                });
            }
        });
    }
    let mut events = Vec::new();
    for copy in &all {
        let master = all.iter().find(|held| Some(held.id) == copy.master);
        let Some(master) = master.filter(|master| master.position == copy.position) else {
            continue;
        };
        let digests = copy.digest.zip(master.digest);
        if copy.keys == master.keys && digests.is_none_or(|(own, other)| own == other) {
            continue;
        }
        let replica = copy.node;
        if copy.keys_in_other_databases != master.keys_in_other_databases {
            events.push(Event::DatabasesDiffer { replica });
        }
        events.push(Event::ReplicaDiffers {
            replica,
            master: master.node,
            keys: [copy.keys, master.keys],
        });
    }
    events
}

/// Whether a peer is an id without a process that owns nothing.
fn is_old(peer: &Peer<'_>, ids: &Ids) -> bool {
    peer.is_failed() && peer.slots.is_empty() && !ids.contains(&peer.id)
}

/// Finds a problem in the view of one node, or else a difference from the reference. The first view becomes the reference.
fn problem_of_node(
    status: &dyn NodeStatus,
    nodes: usize,
    ids: &Ids,
    must_sync: bool,
    reference: &mut Reference,
) -> Option<Symptom> {
    let (mut count, mut differs, is_first) = (0, None, reference.is_empty());
    for peer in status
        .peers()
        .filter(|peer| peer.in_handshake() || !is_old(peer, ids))
    {
        // Most node tables have the same order, so the peer is probably at the same index.
        let guess = reference.get_index(count).filter(|it| *it.0 == peer.id);
        let known = guess.map(|it| it.1).or_else(|| reference.get(&peer.id));
        count += 1;
        if peer.in_handshake() {
            let address = format!("{:?}", peer.address);
            return Some(Symptom::Handshake { address });
        } else if peer.is_failing() {
            return Some(Symptom::Suspects(peer.id));
        } else if known.is_none() && !ids.contains(&peer.id) {
            return Some(Symptom::StalePeer(peer.id));
        } else if is_first {
            let (master, slots) = (master_of(&peer), Arc::clone(peer.slots));
            reference.insert(peer.id, Known { master, slots });
        } else if differs.is_none() {
            differs = difference(&peer, known);
        }
    }
    if count != nodes {
        return Some(Symptom::PeerCount {
            known: count,
            members: nodes,
        });
    }
    let info = status.info();
    if !info.state_ok {
        return Some(Symptom::StateFail);
    }
    if must_sync && !status.myself().is_master() && !info.in_sync {
        return Some(match info.is_refused {
            Some(true) => Symptom::PasswordRefused,
            Some(false) | None => Symptom::OutOfSync,
        });
    }
    differs
}

fn master_of(peer: &Peer<'_>) -> Option<NodeId> {
    (peer.master).filter(|_| peer.flags.contains(NodeFlags::REPLICA))
}

/// How a node's view of a peer differs from the reference.
fn difference(peer: &Peer<'_>, known: Option<&Known>) -> Option<Symptom> {
    match known {
        None => Some(Symptom::ExtraPeer(peer.id)),
        Some(known) if known.master != master_of(peer) => Some(Symptom::DisputedRole(peer.id)),
        Some(known) if Arc::ptr_eq(&known.slots, peer.slots) || known.slots == *peer.slots => None,
        Some(_) => Some(Symptom::DisputedSlots(peer.id)),
    }
}

/// Finds a problem in what all nodes agree on.
fn problem_of_agreement(reference: &Reference, assigned: &SlotSet) -> Option<Unhealthy> {
    let is_master = |id| {
        reference
            .get(&id)
            .is_some_and(|known| known.master.is_none())
    };
    let chained = reference
        .iter()
        .filter(|(_, known)| !known.master.is_none_or(is_master));
    if let Some(id) = chained.map(|(id, _)| *id).min() {
        return Some(Unhealthy::ChainedReplica(id));
    }
    let mut owned = [0; SLOT_BYTES];
    for known in reference.values() {
        for (all, of_node) in owned.iter_mut().zip(known.slots.bitmap()) {
            *all |= of_node;
        }
    }
    // Usually nothing remains after this subtraction, so we do not loop over 16384 slots.
    let mut unowned = assigned.clone();
    unowned.remove_all(&SlotSet::from_bitmap(owned));
    unowned.iter().next().map(Unhealthy::UnownedSlot)
}
