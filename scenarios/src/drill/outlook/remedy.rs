//! What an operator would have to do in the situation that a drill leads to.

use redrill_node::NodeId;
use redrill_sim::dead_ends::dead_ends;
use redrill_sim::scenario::Scenario;
use redrill_sim::state::{ClusterState, NodeState, SilentMaster};
use redrill_sim::trace::NodeInfo;

use super::reach::{Fault, Reach};

/// Each node is compared with each master, which takes too long in larger clusters.
const MAX_NODES: usize = 200;

/// The remedy for the first dead end, if the drill ended now.
pub(super) fn remedy(current: &Scenario, faults: &[Fault], reach: &Reach) -> Option<String> {
    let nodes = &current.cluster.nodes;
    if nodes.len() > MAX_NODES {
        return None;
    }
    let ids: Vec<NodeId> = (0..nodes.len()).map(id).collect();
    let infos: Vec<NodeInfo> = (nodes.iter().zip(&ids))
        .map(|(node, id)| NodeInfo {
            replica_of: node.replica_of.map(|master| master as u16),
            slots: node.slots.clone(),
            ..NodeInfo::new(&node.name, *id)
        })
        .collect();
    let silent = |viewer: usize| {
        let masters = (0..nodes.len()).filter(|master| !nodes[*master].slots.is_empty());
        let silent = masters
            .filter(move |master| *master != viewer && !reach.are_connected(viewer, *master));
        silent.map(|master| SilentMaster {
            id: ids[master],
            slots: nodes[master].slots.clone(),
            has_moved: false,
        })
    };
    let states = (0..nodes.len()).map(|node| {
        let has_ended = faults.iter().any(|fault| fault.effect.ends(node));
        (!has_ended).then(|| NodeState {
            id: ids[node],
            replica_of: nodes[node].replica_of.map(|master| ids[master]),
            in_sync: true,
            unfinished_copies: 0,
            may_stand: false,
            lacks: None,
            was_forgotten: false,
            importing: Vec::new(),
            misplaced: Vec::new(),
            slots: nodes[node].slots.clone(),
            state_ok: reach.has_quorum(node),
            knows: nodes.len() as u16,
            voters: reach.voters as u16,
            silent: silent(node).collect(),
        })
    });
    let state = ClusterState {
        nodes: states.collect(),
    };
    let first = dead_ends(&state, &infos).into_iter().next();
    first.map(|dead_end| dead_end.remedy)
}

/// Any id will do, if each node has another one.
fn id(node: usize) -> NodeId {
    let mut id = [0; 20];
    id[..8].copy_from_slice(&(node as u64).to_be_bytes());
    NodeId(id)
}
