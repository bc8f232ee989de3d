//! The damage that each node has in the drill.

use redrill_node::{NodeId, Slot, SlotSet};
use redrill_sim::judge::cluster_state::{State, Unfit};

use super::disagreements::{Disagreement, Mistake, missing_slots};
use super::imported::{Imported, NamedNode};
use super::lost_nodes::{has_new_id, is_suspected};
use super::real_cluster::RealCluster;
use super::replicas::ReplicaData;
use redrill::drill::{Condition, Trouble};

/// Gives the replicas the facts that the state needs.
pub(crate) fn mark_replicas(
    nodes: &mut [NamedNode],
    known: &RealCluster,
    disagreements: &[Disagreement],
) {
    let unknown = disagreements
        .iter()
        .filter(|found| found.mistake == Mistake::Unknown && found.is_unanimous);
    for subject in unknown.flat_map(|found| &found.subjects) {
        nodes[*subject].is_forgotten = true;
    }
    for named in nodes {
        named.data = named.master.is_some().then(|| known.data_of(&named.node));
    }
}

/// Gives the nodes the `state` and the open slots that they have in the drill.
pub(crate) fn mark_conditions(nodes: &mut [NamedNode], known: &RealCluster, state: &State) {
    let lost = Vec::from_iter(nodes.iter().filter(|it| it.is_lost).map(|it| it.node.id));
    let open = open_slots(nodes, known);
    for (node, named) in nodes.iter_mut().enumerate() {
        named.condition = match named.node.replica_of.zip(named.data) {
            _ if named.is_added => Some(Condition::Gone),
            _ if has_new_id(named) && named.owns_slots() => Some(Condition::Replaced),
            _ if named.is_lost => Some(Condition::Down),
            Some(_) if is_suspected(named, known) => Some(Condition::Down),
            Some((master, data)) => match data {
                ReplicaData::CannotLogIn => Some(Condition::NoMasterauth),
                ReplicaData::None => Some(Condition::Empty),
                _ if lost.contains(&master) || named.is_outside_its_shard() => {
                    Some(Condition::Stuck)
                }
                // It is missing on the bus, and among the replicas of its master.
                ReplicaData::Old if state.members[node].process.is_err() => Some(Condition::Down),
                ReplicaData::Old => Some(Condition::OutOfSync),
                ReplicaData::InSync | ReplicaData::Unknown => None,
            },
            None => None,
        };
        // With a validity factor of 0, the lack of a link does not keep it from an election.
        named.is_cut_off = named.master.is_some()
            && named.condition.is_none_or(Condition::lacks_link)
            && state.unfit(node) == Ok(Some(Unfit::CutOff));
        named.importing = open
            .iter()
            .filter(|it| it.1 == named.node.id && named.master.is_none())
            .map(|it| it.0)
            .collect();
    }
}

/// Each slot that moves, with its target. A node lists only its own, so a list of one node can lack some.
fn open_slots(nodes: &[NamedNode], known: &RealCluster) -> Vec<(Slot, NodeId)> {
    let open = nodes.iter().map(|it| &it.node).flat_map(|node| {
        let importing = node.importing.iter().map(|it| (it.0, node.id));
        let checked = known.check.open_on(node).filter(|open| open.is_importing);
        let checked = checked.flat_map(|open| open.slots.iter().map(|slot| (slot, node.id)));
        node.migrating
            .iter()
            .map(|it| (it.0, it.1))
            .chain(importing)
            .chain(checked)
    });
    let can_move = |(slot, target): &(Slot, NodeId)| {
        nodes
            .iter()
            .any(|it| it.owns_slots() && it.node.slots.contains(*slot) && it.node.id != *target)
    };
    open.filter(can_move).collect()
}

impl Imported<'_> {
    /// All that the drill says about the damage of a node.
    pub(crate) fn trouble(&self, node: usize) -> Trouble {
        let named = &self.nodes[node];
        Trouble {
            condition: named.condition,
            is_cut_off: named.is_cut_off,
            importing: named.importing.ranges(),
            lacks_address: named.lacks_address,
            lacks_shard: named.lacks_shard,
            lacks_votes: self.state.members[node].seen.is_replaceable == Some(false),
            unowned: self.unowned_somewhere(named).ranges(),
        }
    }

    /// The slots of a lost master that some node does not list as its own.
    fn unowned_somewhere(&self, master: &NamedNode) -> SlotSet {
        if !master.is_lost || !master.owns_slots() {
            return SlotSet::new();
        }
        let slots = &*master.node.slots;
        let mut unowned: SlotSet = slots
            .iter()
            .filter(|slot| self.presumed.contains(*slot))
            .collect();
        let views = self.known.views.iter();
        for line in views.filter_map(|view| view.line(master.node.id)) {
            unowned.insert_all(&missing_slots(&master.node, line));
        }
        unowned
    }
}
