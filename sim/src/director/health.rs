//! Decides whether the cluster is healthy, and says what is wrong if it is not.
//!
//! With 1000 nodes there are a million pairs of node and peer, and we check every 100 ms. So all
//! nodes are compared with the first one, instead of with each other.

use std::collections::BTreeSet;
use std::sync::Arc;

use redrill_node::{NodeId, NodeView, Peer, ReplicationId, SLOT_BYTES, SlotSet};

use crate::director::world::World;
use crate::log::trace::NodeNumber;

/// What all nodes must know about a peer.
#[derive(Clone, Debug)]
struct Known {
    id: NodeId,
    master: Option<NodeId>,
    slots: Arc<SlotSet>,
}

/// The view of the first node, with which all others are compared.
#[derive(Debug, Default)]
struct Reference {
    /// In the order of that node's table.
    known: Vec<Known>,
    /// Indexes into `known`, sorted by node id.
    by_id: Vec<usize>,
}

/// Names of nodes, for messages.
pub(super) trait NodeNames {
    fn node(&self, node: NodeNumber) -> String;
    /// The name of the node with this id, or the id if it is unknown.
    fn id(&self, id: NodeId) -> String;
}

/// The nodes that belong to the cluster: all except spare ones that no operator has joined to a master with slots yet.
pub(super) fn members(
    world: &dyn World,
    nodes: NodeNumber,
    may_be_outside: impl Fn(NodeNumber) -> bool,
) -> Vec<NodeNumber> {
    let is_member = |node: &NodeNumber| {
        let mut knows_others = !may_be_outside(*node);
        if !knows_others {
            world.look(*node, &mut |view| {
                knows_others = view.cluster().node_count() > 1 && view.peers().any(Peer::votes);
            });
        }
        knows_others
    };
    (0..nodes).filter(is_member).collect()
}

/// Returns the first problem that is found; `None` if the cluster is healthy. Healthy means: all
/// nodes run, know each other, agree on roles and slots, suspect no node, report `cluster_state:ok`,
/// and all replicas are in sync. Ids without a process and without slots do no harm: they are in the tables until an
/// operator removes them. `assigned` are the slots that must have an owner.
pub(super) fn find_problem(
    world: &dyn World,
    members: &[NodeNumber],
    assigned: &SlotSet,
    names: &dyn NodeNames,
) -> Option<String> {
    let mut ids = BTreeSet::new();
    for &node in members {
        world.look(node, &mut |view| {
            ids.insert(view.id());
        });
    }
    let mut reference = Reference::default();
    for &node in members {
        let mut found = None;
        let looked = world.look(node, &mut |view| {
            found = problem_of_node(node, view, members.len(), &ids, names);
            if found.is_none() && reference.known.is_empty() {
                reference = Reference::new(view, &ids);
            }
            if found.is_none() {
                found = disagreement(node, view, &reference, &ids, names);
            }
        });
        if !looked {
            return Some(format!("{} does not run", names.node(node)));
        }
        if found.is_some() {
            return found;
        }
    }
    problem_of_agreement(&reference, assigned, names)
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
        world.look(node, &mut |view| match view.master_id() {
            Some(master) => replicas.push((node, master, view.replication_offset())),
            None => offsets.push((view.id(), view.replication_offset())),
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

/// Finds replicas that are in sync with their master, but have other keys or values: replica, master, and the
/// number of keys of each.
pub(super) fn different_replicas(
    world: &dyn World,
    nodes: NodeNumber,
) -> Vec<(NodeNumber, NodeNumber, [u64; 2])> {
    struct Held {
        node: NodeNumber,
        id: NodeId,
        master: Option<NodeId>,
        position: (ReplicationId, u64),
        data: (u64, u64),
    }
    let mut all: Vec<Held> = Vec::new();
    for node in 0..nodes {
        world.look(node, &mut |view| {
            if view.is_master() || view.master_link_up() {
                all.push(Held {
                    node,
                    id: view.id(),
                    master: view.master_id(),
                    position: (view.replication_id(), view.replication_offset()),
                    data: (view.key_count() as u64, view.keyspace_digest()),
                });
            }
        });
    }
    let different = all.iter().filter_map(|replica| {
        let master = all.iter().find(|it| Some(it.id) == replica.master)?;
        let is_same = replica.position != master.position || replica.data == master.data;
        (!is_same).then_some((replica.node, master.node, [replica.data.0, master.data.0]))
    });
    different.collect()
}

/// Whether a peer is an id without a process that owns nothing.
fn is_old(peer: &Peer, ids: &BTreeSet<NodeId>) -> bool {
    peer.is_failed() && peer.slots.is_empty() && !ids.contains(&peer.id)
}

/// Finds a problem that shows in the view of one node alone.
fn problem_of_node(
    node: NodeNumber,
    view: NodeView<'_>,
    nodes: usize,
    ids: &BTreeSet<NodeId>,
    names: &dyn NodeNames,
) -> Option<String> {
    let name = || names.node(node);
    let mut count = view.cluster().node_count();
    for peer in view.peers() {
        let peer_name = || names.id(peer.id);
        if peer.in_handshake() {
            return Some(format!(
                "{} is in handshake with {:?}",
                name(),
                peer.address
            ));
        }
        if is_old(peer, ids) {
            count -= 1;
        } else if peer.is_failed() || peer.is_timed_out() {
            return Some(format!("{} holds {} for failing", name(), peer_name()));
        } else if !ids.contains(&peer.id) {
            return Some(format!(
                "{} knows {}, which has left the cluster",
                name(),
                peer_name()
            ));
        }
    }
    if count != nodes {
        return Some(format!("{} knows {count} nodes of {nodes}", name()));
    }
    if !view.state_ok() {
        return Some(format!("the cluster state of {} is fail", name()));
    }
    if !view.is_master() && !view.master_link_up() {
        return Some(format!("{} is not in sync with its master", name()));
    }
    None
}

impl Reference {
    fn new(view: NodeView<'_>, ids: &BTreeSet<NodeId>) -> Self {
        let known: Vec<Known> = view
            .peers()
            .filter(|peer| !is_old(peer, ids))
            .map(|peer| Known {
                id: peer.id,
                master: master_of(peer, view),
                slots: Arc::clone(&peer.slots),
            })
            .collect();
        let mut by_id: Vec<usize> = (0..known.len()).collect();
        by_id.sort_by_key(|&index| known[index].id);
        Self { known, by_id }
    }

    /// The index of a node in `known`. `guess` is tried first.
    fn find(&self, id: NodeId, guess: usize) -> Option<usize> {
        if self.known.get(guess).is_some_and(|known| known.id == id) {
            return Some(guess);
        }
        let id_at = |&index: &usize| self.known[index].id;
        let found = self.by_id.binary_search_by_key(&id, id_at).ok()?;
        Some(self.by_id[found])
    }
}

fn master_of(peer: &Peer, view: NodeView<'_>) -> Option<NodeId> {
    let master = view.cluster().get(peer.replica_of?)?;
    peer.is_replica().then_some(master.id)
}

/// Finds a difference between the view of a node and the reference.
fn disagreement(
    node: NodeNumber,
    view: NodeView<'_>,
    reference: &Reference,
    ids: &BTreeSet<NodeId>,
    names: &dyn NodeNames,
) -> Option<String> {
    let mut guess = 0;
    for peer in view.peers().filter(|peer| !is_old(peer, ids)) {
        let (name, peer_name) = (|| names.node(node), || names.id(peer.id));
        let Some(index) = reference.find(peer.id, guess) else {
            return Some(format!("{} knows {}, others do not", name(), peer_name()));
        };
        // Most node tables have the same order, so the next peer is probably the next one here too.
        guess = index + 1;
        let known = &reference.known[index];
        if master_of(peer, view) != known.master {
            return Some(format!(
                "{} and others differ on the role of {}",
                name(),
                peer_name()
            ));
        }
        let same = Arc::ptr_eq(&known.slots, &peer.slots) || known.slots == peer.slots;
        if !same {
            return Some(format!(
                "{} and others differ on the slots of {}",
                name(),
                peer_name()
            ));
        }
    }
    None
}

/// Finds a problem in what all nodes agree on.
fn problem_of_agreement(
    reference: &Reference,
    assigned: &SlotSet,
    names: &dyn NodeNames,
) -> Option<String> {
    let find = |id: NodeId| Some(&reference.known[reference.find(id, 0)?]);
    let mut by_id = reference.by_id.iter().map(|&index| &reference.known[index]);
    let chained = by_id.find(|known| {
        known
            .master
            .is_some_and(|master| find(master).is_none_or(|known| known.master.is_some()))
    });
    if let Some(known) = chained {
        return Some(format!(
            "{} replicates a node that is no master",
            names.id(known.id)
        ));
    }
    let mut owned = [0; SLOT_BYTES];
    for known in &reference.known {
        for (all, of_node) in owned.iter_mut().zip(known.slots.bitmap()) {
            *all |= of_node;
        }
    }
    // Usually nothing remains after this subtraction, so we do not loop over 16384 slots.
    let mut unowned = assigned.clone();
    unowned.remove_all(&SlotSet::from_bitmap(owned));
    let unowned = unowned.iter().next();
    unowned.map(|slot| format!("slot {slot} has no owner"))
}
