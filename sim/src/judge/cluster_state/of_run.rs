//! Fills the state from a moment that a run has recorded.

use std::collections::BTreeMap;

use redrill_node::{NodeId, SlotRange};
use rustc_hash::FxHashMap;

use super::{Link, Member, Missing, Process, Quorum, Role, State};
use crate::log::state::{ClusterState, NodeState};

impl State {
    /// The nodes keep their numbers. A host can run a new node while others still wait for its old one, so the
    /// [lost masters](ClusterState::lost_masters) are further members, in their order.
    #[must_use]
    pub fn of_run(recorded: &ClusterState) -> Self {
        let lost = recorded.lost_masters();
        let running = recorded.running();
        let mut indices: FxHashMap<NodeId, usize> = running
            .map(|(number, node)| (node.id, number.into()))
            .collect();
        indices.extend(lost.keys().copied().zip(recorded.nodes.len()..));
        let down = |role| Member {
            process: Ok(Process::Down),
            ..Member::new(role)
        };
        let mut members = vec![down(Role::Idle); recorded.nodes.len()];
        members.extend(lost.keys().map(|_| down(Role::Owner)));
        for (number, node) in recorded.running() {
            members[usize::from(number)] = member(node, &indices);
        }
        if let Some((number, node)) = witness(recorded, &lost) {
            members[usize::from(number)].seen.quorum = Some(quorum_of(node));
        }
        Self {
            members,
            has_unowned_slots: Err(Missing::Nodes),
        }
    }
}

fn member(node: &NodeState, indices: &FxHashMap<NodeId, usize>) -> Member {
    let role = match node.replica_of.and_then(|master| indices.get(&master)) {
        Some(master) => Role::ReplicaOf(*master),
        None if node.slots.is_empty() => Role::Idle,
        None => Role::Owner,
    };
    let mut member = Member::new(role);
    member.process = Ok(Process::Runs);
    member.link = node.in_sync.then_some(Link::Up).ok_or(Missing::Link);
    member.seen.stands = Some(node.may_stand);
    member
}

/// The table of a replica that must win counts. That of a node that was reset can lack the lost masters.
fn witness<'a>(
    recorded: &'a ClusterState,
    lost: &BTreeMap<NodeId, &[SlotRange]>,
) -> Option<(u16, &'a NodeState)> {
    let is_heir = |node: &NodeState| node.replica_of.is_some_and(|id| lost.contains_key(&id));
    let in_cluster = recorded.running().filter(|(_, node)| node.knows > 1);
    in_cluster.max_by_key(|(_, node)| (is_heir(node), quorum_of(node).reachable))
}

fn quorum_of(node: &NodeState) -> Quorum {
    let silent = node.silent.iter().filter(|master| !master.slots.is_empty());
    Quorum::of(node.voters.into()).without(silent.count())
}
