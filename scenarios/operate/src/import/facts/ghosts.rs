//! The ids that the cluster still lists, and that it could forget.
//!
//! A forgotten node does not rejoin when it starts. So it must have no slots and no replica, and the keys of its shard must
//! be on a master that runs.

use redrill_node::{NodeFlags, NodeId, SavedNode};

use super::imported::{Imported, NamedNode};
use super::logged::Logged;
use super::lost_nodes::is_known_to_run;
use crate::import::read::node_line::is_member;

/// As in the names of nodes that have no address.
const ID_DIGITS: usize = 8;

pub(crate) struct Ghost {
    pub(crate) id: NodeId,
    /// Its name in the drill. That has no node with `noaddr`.
    pub(crate) member: Option<String>,
    /// Whether another node has its address. Otherwise it is only down, and only the operator knows whether it returns.
    pub(crate) is_replaced: bool,
    /// The master of its shard, or all masters if that is unknown.
    pub(crate) masters: Vec<usize>,
}

pub(crate) fn short_id(id: NodeId) -> String {
    id.to_string().chars().take(ID_DIGITS).collect()
}

/// Each slot must have a master that runs.
pub(crate) fn find(imported: &Imported<'_>) -> Vec<Ghost> {
    let known = imported.known;
    let lines = || {
        let viewed = known.views.iter().flat_map(|view| &view.nodes);
        known.nodes.iter().chain(viewed)
    };
    let is_needed = |id: NodeId| {
        lines().any(|line| line.replica_of == Some(id) || line.id == id && !line.slots.is_empty())
    };
    let silent = known.nodes.iter().filter(|node| is_silent(imported, node));
    silent
        .filter(|node| !known.has_invented(node.id) && !is_needed(node.id))
        .map(|node| ghost(imported, node))
        .filter(|ghost| !(ghost.masters.iter()).any(|master| seems_emptied(imported, *master)))
        .collect()
}

/// The number of its replicas whose address another node has taken.
pub(super) fn replaced_replicas(imported: &Imported<'_>, master: &NamedNode) -> usize {
    let all = imported.known.nodes.iter();
    all.filter(|node| node.replica_of == Some(master.node.id) && !is_member(node))
        .count()
}

fn is_silent(imported: &Imported<'_>, node: &SavedNode) -> bool {
    let known = imported.known;
    let hangs = (known.answers.get(&node.id)).is_some_and(|answers| answers.hangs);
    let is_gone = match imported.find(node.id) {
        Some(named) => named.has(NodeFlags::FAIL) && !is_known_to_run(named, known) && !hangs,
        None => !node.flags.contains(NodeFlags::HANDSHAKE),
    };
    is_gone && !known.has_view_of(node.id)
}

fn ghost(imported: &Imported<'_>, node: &SavedNode) -> Ghost {
    let member = imported.find(node.id);
    let master = match member {
        Some(named) => named.node.replica_of.filter(|_| !named.lacks_shard),
        None => node.replica_of,
    };
    let owners = || imported.state.owners();
    let own = owners().find(|owner| Some(imported.nodes[*owner].node.id) == master);
    let has_its_address = |other: &NamedNode| {
        !other.is_lost && !other.lacks_address && other.node.address == node.address
    };
    Ghost {
        id: node.id,
        member: member.map(|named| named.name.clone()),
        is_replaced: member.is_none() || imported.nodes.iter().any(has_its_address),
        masters: own.map_or_else(|| owners().collect(), |own| vec![own]),
    }
}

/// Then the files of a dead node may have the only copy of its shard.
fn seems_emptied(imported: &Imported<'_>, master: usize) -> bool {
    let id = |node: usize| imported.nodes[node].node.id;
    let keys = |node: usize| imported.known.answers.get(&id(node))?.keys();
    let mut owners = imported.state.owners();
    imported.known.has_logged(id(master), Logged::StartedEmpty)
        || keys(master) == Some(0) && owners.any(|other| keys(other) > Some(0))
}
