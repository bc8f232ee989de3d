//! Finds the masters that are down, and that a replica has replaced.
//!
//! A list shows such a node as a master without slots. But it is no further master: started with its files, it follows the
//! node that has its slots. Only a shard id, a log or a look says which node that is. Without one, the drill has the most likely shard and
//! marks it as unknown, so that a plan checks it on the real cluster.

use std::cmp::Reverse;

use redrill_node::{NodeFlags, SavedNode};

use super::copies::seen::latest_look;
use super::logged::Logged;
use super::real_cluster::RealCluster;
use crate::import::read::node_line::is_member;

pub(crate) struct FormerMaster<'a> {
    pub(crate) node: &'a SavedNode,
    pub(crate) successor: &'a SavedNode,
    pub(crate) is_assumed: bool,
}

pub(crate) fn find(known: &RealCluster) -> Vec<FormerMaster<'_>> {
    let members = || known.nodes.iter().filter(|node| is_member(node));
    let replicas_of = |master: &SavedNode| {
        members()
            .filter(|node| node.replica_of == Some(master.id))
            .count()
    };
    let masters = || members().filter(|node| node.replica_of.is_none());
    let mut shards: Vec<Shard<'_>> = masters()
        .filter(|master| !master.slots.is_empty())
        .map(|master| Shard {
            master,
            replicas: replicas_of(master),
        })
        .collect();
    masters()
        .filter(|node| node.flags.intersects(NodeFlags::FAIL | NodeFlags::PFAIL))
        .filter(|node| {
            node.slots.is_empty()
                && (replicas_of(node) == 0 || is_seen_with_dead_replicas(known, node))
        })
        .filter_map(|node| add_to_shard(known, node, &mut shards))
        .collect()
}

fn slot_in_files(known: &RealCluster, node: &SavedNode) -> Option<redrill_node::Slot> {
    let look = latest_look(known, node.id)?;
    look.slot.or(look.master_slot)
}

/// Its replicas have ended before they heard of the failover.
fn is_seen_with_dead_replicas(known: &RealCluster, node: &SavedNode) -> bool {
    let old_slot = slot_in_files(known, node);
    let is_owned = |slot| known.nodes.iter().any(|owner| owner.slots.contains(slot));
    let mut replicas = known
        .nodes
        .iter()
        .filter(|replica| replica.replica_of == Some(node.id));
    old_slot.is_some_and(is_owned)
        && replicas.all(|replica| replica.flags.intersects(NodeFlags::FAIL | NodeFlags::PFAIL))
}

/// Makes them, and their own replicas, the replicas that they will be.
pub(crate) fn demote(former_masters: &[FormerMaster<'_>], nodes: &mut [SavedNode]) {
    for node in nodes {
        if let Some(former) = former_masters
            .iter()
            .find(|former| former.node.id == node.id || Some(former.node.id) == node.replica_of)
        {
            node.replica_of = Some(former.successor.id);
        }
    }
}

struct Shard<'a> {
    master: &'a SavedNode,
    replicas: usize,
}

/// A failover takes a replica from its shard, and gives the winner the highest epoch. `None` if no shard fits.
fn add_to_shard<'a>(
    known: &RealCluster,
    node: &'a SavedNode,
    shards: &mut [Shard<'a>],
) -> Option<FormerMaster<'a>> {
    let most_replicas = shards.iter().map(|shard| shard.replicas).max()?;
    let old_slot = slot_in_files(known, node);
    let is_own = |shard: &Shard<'_>| {
        node.shard_id.is_some() && node.shard_id == shard.master.shard_id
            || old_slot.is_some_and(|slot| shard.master.slots.contains(slot))
            || known.has_logged(node.id, Logged::ReplacedBy(shard.master.id))
    };
    // A node that was added and never got slots usually has epoch 0.
    let may_be_own = |shard: &Shard<'_>| {
        shard.master.config_epoch > node.config_epoch
            && (node.config_epoch > 0 || shard.replicas < most_replicas)
    };
    let shard = shards
        .iter_mut()
        .filter(|shard| is_own(shard) || may_be_own(shard))
        .max_by_key(|shard| {
            (
                is_own(shard),
                Reverse(shard.replicas),
                shard.master.config_epoch,
            )
        })?;
    shard.replicas += 1;
    Some(FormerMaster {
        node,
        successor: shard.master,
        is_assumed: !is_own(shard),
    })
}
