//! The damage that each node has in the drill.

use redrill_node::{NodeId, Slot};

use super::disagreements::{self, Mistake};
use super::imported::NamedNode;
use super::lost_nodes::{has_new_id, is_suspected};
use super::real_cluster::RealCluster;
use super::replicas::ReplicaData;
use crate::drill::Condition;
use crate::import::read::answers::NodeAnswers;

/// Gives the nodes the `state` and the open slots that they have in the drill.
pub(crate) fn mark_conditions(nodes: &mut [NamedNode], known: &RealCluster) {
    let lost = Vec::from_iter(nodes.iter().filter(|it| it.is_lost).map(|it| it.node.id));
    let open = open_slots(nodes);
    let behind = behind_a_sibling(nodes, known);
    let found = disagreements::find(nodes, known).into_iter();
    let unknown = found.filter(|found| found.mistake == Mistake::Unknown && found.is_unanimous);
    let forgotten: Vec<NodeId> = unknown
        .flat_map(|found| found.subjects)
        .map(|subject| subject.named.node.id)
        .collect();
    for named in nodes {
        let cannot_stand = named.follows.is_some() || forgotten.contains(&named.node.id);
        named.condition = match named.node.replica_of.filter(|_| named.master.is_some()) {
            _ if named.is_added => Some(Condition::Gone),
            _ if has_new_id(named) && named.owns_slots() => Some(Condition::Replaced),
            _ if named.is_lost => Some(Condition::Down),
            Some(_) if is_suspected(named, known) => Some(Condition::Down),
            Some(master) => match known.data_of(&named.node) {
                ReplicaData::CannotLogIn => Some(Condition::NoMasterauth),
                ReplicaData::None => Some(Condition::Empty),
                _ if behind.contains(&named.node.id) => Some(Condition::OutOfSync),
                _ if lost.contains(&master) || cannot_stand => Some(Condition::Stuck),
                ReplicaData::Old => Some(Condition::OutOfSync),
                ReplicaData::InSync | ReplicaData::Unknown => None,
            },
            None => None,
        };
        named.importing = open
            .iter()
            .filter(|it| it.1 == named.node.id && named.master.is_none())
            .map(|it| it.0)
            .collect();
    }
}

/// The replicas of lost masters that must not be promoted, because another one has clearly more keys or later writes.
fn behind_a_sibling(nodes: &[NamedNode], known: &RealCluster) -> Vec<NodeId> {
    let mut behind = Vec::new();
    for master in nodes.iter().filter(|named| named.is_lost) {
        let replicas = nodes
            .iter()
            .filter(|named| named.node.replica_of == Some(master.node.id));
        let replicas =
            replicas.filter_map(|named| Some((named.node.id, known.answers.get(&named.node.id)?)));
        let is_behind = |own: &NodeAnswers| replicas.clone().any(|(_, other)| own.is_behind(other));
        behind.extend(
            replicas
                .clone()
                .filter(|(_, own)| is_behind(own))
                .map(|(id, _)| id),
        );
    }
    behind
}

/// Each slot that moves, with its target. A node lists only its own, so a list of one node can lack some.
fn open_slots(nodes: &[NamedNode]) -> Vec<(Slot, NodeId)> {
    let open = nodes.iter().map(|it| &it.node).flat_map(|node| {
        let importing = node.importing.iter().map(|it| (it.0, node.id));
        node.migrating
            .iter()
            .map(|it| (it.0, it.1))
            .chain(importing)
    });
    let can_move = |(slot, target): &(Slot, NodeId)| {
        nodes
            .iter()
            .any(|it| it.owns_slots() && it.node.slots.contains(*slot) && it.node.id != *target)
    };
    open.filter(can_move).collect()
}
