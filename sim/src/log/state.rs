//! What every node knows and does at one moment: read from the nodes themselves, not from what they logged.
//!
//! The director records it twice: before it undoes the faults of a drill, and when the cluster has had time to recover.
//! [`crate::dead_ends`] finds in it whether the cluster needs an operator.

use std::collections::BTreeMap;

use redrill_node::{NodeId, SlotRange};
use serde::{Deserialize, Serialize};

/// The state of a cluster.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct ClusterState {
    /// Indexed by [`crate::trace::NodeNumber`]. `None`: the process does not run.
    pub nodes: Vec<Option<NodeState>>,
}

/// The state of one node, as it sees the cluster.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct NodeState {
    /// Its id now. A node that was reset or lost its files has a new one.
    pub id: NodeId,
    /// Whether it is a spare node that does not belong to the cluster. It may belong to a second one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_outside: bool,
    /// The id of its master; `None` for a master.
    pub replica_of: Option<NodeId>,
    /// Whether it is a replica that has copied its master's data and receives its writes.
    pub in_sync: bool,
    /// Full copies of its master's data that it has begun since it was last in sync, at most
    /// [`crate::dead_ends::MANY_COPIES`].
    #[serde(default, skip_serializing_if = "is_zero")]
    pub unfinished_copies: u16,
    /// Whether it is a replica whose master refuses its password.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_refused: bool,
    /// Whether it names an address as its own that does not lead to it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_wrong_address: bool,
    /// Whether it is a replica that would ask for votes now if its master failed.
    pub may_stand: bool,
    /// The slots that it owns.
    pub slots: Vec<SlotRange>,
    /// Whether it reports `cluster_state:ok`. Otherwise it refuses clients.
    pub state_ok: bool,
    /// What it lacks to execute writes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lacks: Option<Shortage>,
    /// Whether it is known to have evicted keys since it started.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_evicted: bool,
    /// Number of nodes in its table, with itself.
    pub knows: u16,
    /// Number of masters with slots in its table. These vote.
    pub voters: u16,
    /// Whether a node that it knows has lost its table, and knows only itself. Only a `CLUSTER MEET` joins them again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub was_forgotten: bool,
    /// Slots that it imports.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub importing: Vec<SlotRange>,
    /// Slots that belong to another running node in its table, although that node does not own them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub misplaced: Vec<SlotRange>,
    /// The masters that do not answer it, if they have slots or are its own master.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub silent: Vec<SilentMaster>,
}

#[expect(
    clippy::trivially_copy_pass_by_ref,
    reason = "serde passes a reference"
)]
const fn is_zero(number: &u16) -> bool {
    *number == 0
}

/// What a node can lack until an operator helps.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Shortage {
    Memory,
    /// It needs this many (`min-replicas-to-write`).
    Replicas(u16),
    /// It answers `BUSY`.
    EndOfScript,
}

/// A master that does not answer some node.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct SilentMaster {
    pub id: NodeId,
    /// The slots that it owns according to that node.
    pub slots: Vec<SlotRange>,
    /// Whether the master runs, but at another address than the node thinks.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_moved: bool,
}

impl ClusterState {
    /// The nodes of the cluster that run, with their numbers.
    pub fn running(&self) -> impl Iterator<Item = (u16, &NodeState)> + Clone {
        let numbered = (0..).zip(&self.nodes);
        let running = numbered.filter_map(|(number, node)| Some((number, node.as_ref()?)));
        running.filter(|(_, node)| !node.is_outside)
    }

    /// The running nodes, without those that were reset and that no other node has met since.
    pub fn members(&self) -> impl Iterator<Item = (u16, &NodeState)> + Clone {
        self.running()
            .filter(|(_, node)| node.knows > 1 || !node.slots.is_empty())
    }

    /// The running replicas whose master runs as a replica itself.
    pub fn chained_replicas(&self) -> impl Iterator<Item = u16> {
        let replicas = self.running().filter(|(_, node)| node.replica_of.is_some());
        let chained = replicas.clone().filter(move |(_, node)| {
            (replicas.clone()).any(|(_, master)| node.replica_of == Some(master.id))
        });
        chained.map(|(number, _)| number)
    }

    /// The masters of whose ids no process runs, with the slots that others still know as theirs.
    #[must_use]
    pub fn lost_masters(&self) -> BTreeMap<NodeId, &[SlotRange]> {
        let silent = self.running().flat_map(|(_, node)| &node.silent);
        let lost =
            silent.filter(|master| !master.slots.is_empty() && self.find(master.id).is_none());
        lost.map(|master| (master.id, &master.slots[..])).collect()
    }

    /// The node that runs with this id.
    #[must_use]
    pub fn find(&self, id: NodeId) -> Option<u16> {
        let has_id = |node: &Option<NodeState>| node.as_ref().is_some_and(|it| it.id == id);
        self.nodes.iter().position(has_id).map(|it| it as u16)
    }
}
