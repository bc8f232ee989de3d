//! Gives each replica a master, as a drill needs it.
//!
//! In a real list, a replica can follow another replica, or no node at all. And a dead master that the others have
//! forgotten has no slots there, although its replica has their only keys. So such a master gets its slots back in the
//! drill: the repair is then to promote that replica, and not to give the slots to another master.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use redrill_node::{Address, NodeFlags, NodeId, SavedNode, SlotSet};
use rustc_hash::FxHashMap;

use super::real_cluster::RealCluster;
use super::unowned_slots;
use crate::import::read::error::ImportError;
use crate::import::read::node_line::{self, SILENT, is_member};

/// The members of a cluster, in which each replica follows a master.
pub(crate) struct Families {
    pub(crate) nodes: Vec<SavedNode>,
    /// The replicas that really follow this other replica.
    pub(crate) chained: BTreeMap<NodeId, NodeId>,
    /// The masters that we have added, because replicas follow a node that the list lacks or has no address of.
    pub(crate) added: BTreeSet<NodeId>,
    /// The slots that have no owner in the list, and a lost master here.
    pub(crate) presumed: SlotSet,
}

impl Families {
    /// # Errors
    /// If lines seem to be missing.
    pub(crate) fn of(known: &RealCluster) -> Result<Self, ImportError> {
        let by_id: FxHashMap<_, _> = known.nodes.iter().map(|node| (node.id, node)).collect();
        let mut families = Self {
            nodes: Vec::new(),
            chained: BTreeMap::new(),
            added: BTreeSet::new(),
            presumed: SlotSet::new(),
        };
        for node in known.nodes.iter().filter(|node| is_member(node)) {
            let mut member = node.clone();
            if is_replica(node) {
                check_whole(known, node, &by_id)?;
                member.replica_of = Some(families.find_master(node, &by_id));
            }
            families.nodes.push(member);
        }
        families
            .nodes
            .extend(families.added.iter().map(|id| missing_master(*id)));
        families.presume_slots(known);
        Ok(families)
    }

    fn find_master(
        &mut self,
        replica: &SavedNode,
        by_id: &FxHashMap<NodeId, &SavedNode>,
    ) -> NodeId {
        let mut way = vec![replica.id];
        let mut next = replica.replica_of;
        while let Some(id) = next.filter(|id| !way.contains(id)) {
            match by_id.get(&id) {
                Some(node) if is_replica(node) => next = node.replica_of,
                master => {
                    self.chained
                        .extend(way.get(1).map(|first| (replica.id, *first)));
                    self.added
                        .extend(master.is_none_or(|master| !is_member(master)).then_some(id));
                    return id;
                }
            }
            way.push(id);
        }
        // The way ends at a replica of no node, or in a circle. All replicas on it are one shard.
        let end = way
            .iter()
            .position(|id| Some(*id) == next)
            .unwrap_or(way.len() - 1);
        let id = invented_id(way[end..].iter().copied().fold(way[end], NodeId::min));
        self.added.insert(id);
        id
    }

    /// Without counts of keys, that is only clear if one dead master has left replicas and no slots.
    fn presume_slots(&mut self, known: &RealCluster) {
        let missing = unowned_slots::slots(&self.nodes);
        if missing.is_empty() || known.is_partial() {
            return;
        }
        let is_down =
            |node: &SavedNode| node.flags.intersects(SILENT) && !known.has_view_of(node.id);
        let is_lost = |id: &NodeId| {
            self.nodes
                .iter()
                .any(|node| node.id == *id && is_down(node))
        };
        let running = self.nodes.iter().filter(|node| !is_down(node));
        let mut bereft: BTreeSet<NodeId> = running
            .filter_map(|node| node.replica_of)
            .filter(is_lost)
            .collect();
        let mut shares = match &known.unowned_keys {
            Some(counts) => unowned_slots::by_keys(&missing, counts, |id| {
                let node = self.nodes.iter().find(|node| node.id == id)?;
                node.replica_of
                    .map_or(Some(id), |master| bereft.get(&master).copied())
            }),
            None => BTreeMap::new(),
        };
        let are_keys_found = !shares.is_empty();
        shares.retain(|master, _| bereft.contains(master));
        // The keys of a replica that is down are not counted.
        if known.unowned_keys.is_some() {
            bereft.clear();
        }
        let down = self.nodes.iter().filter(|node| is_down(node));
        bereft.extend(down.filter_map(|node| node.replica_of).filter(is_lost));
        bereft.retain(|id| {
            self.nodes
                .iter()
                .any(|node| node.id == *id && node.slots.is_empty())
        });
        if let (false, Some(only), 1) = (are_keys_found, bereft.first(), bereft.len()) {
            shares.insert(*only, missing);
        }
        for node in &mut self.nodes {
            if let Some(share) = shares.get(&node.id) {
                Arc::make_mut(&mut node.slots).insert_all(share);
                self.presumed.insert_all(share);
            }
        }
    }
}

/// A node that has forgotten a master lists its replicas with `-`.
fn is_replica(node: &SavedNode) -> bool {
    node.replica_of.is_some() || node.flags.contains(NodeFlags::REPLICA) && node.slots.is_empty()
}

/// A server never names a master that it does not list. If its slots are missing too, its line was lost.
fn check_whole(
    known: &RealCluster,
    replica: &SavedNode,
    by_id: &FxHashMap<NodeId, &SavedNode>,
) -> Result<(), ImportError> {
    match replica
        .replica_of
        .filter(|master| !by_id.contains_key(master))
    {
        Some(master) if !unowned_slots::slots(&known.nodes).is_empty() => {
            Err(ImportError::MasterMissing {
                replica: node_line::address(replica),
                master,
            })
        }
        Some(_) | None => Ok(()),
    }
}

/// It never reaches the drill, and must only differ from all real ids.
fn invented_id(of_replica: NodeId) -> NodeId {
    let mut digits = of_replica.to_hex();
    digits.reverse();
    digits[0] = if digits[39] == b'f' { b'0' } else { b'f' };
    NodeId::from_hex(&digits).unwrap_or(of_replica)
}

fn missing_master(id: NodeId) -> SavedNode {
    SavedNode {
        id,
        address: Address {
            ip: None,
            port: 0,
            bus_port: 0,
        },
        hostname: None,
        shard_id: None,
        flags: NodeFlags::MASTER | NodeFlags::FAIL,
        replica_of: None,
        ping_sent_ms: 0,
        pong_received_ms: 0,
        config_epoch: 0,
        link_up: false,
        slots: Arc::default(),
        migrating: Vec::new(),
        importing: Vec::new(),
    }
}
