//! The copies that lone nodes have of a cluster that still stands.
//!
//! No list has such a node, so the copies of a lost shard would lack it, and a repair could give up the only one.

use super::copies::Shard;
use super::ghosts;
use super::imported::Imported;
use super::lone_nodes::{LoneNode, only_kept};
use super::lost_nodes::has_new_id;

/// A lost shard of which lone nodes have keys. In `copies`, their indices follow those of the listed nodes.
pub(crate) struct ShardWithLone {
    /// The node that owns its slots in the list.
    pub(crate) owner: usize,
    pub(crate) copies: Shard,
}

/// What a lone node could be in a cluster in which each slot has a master.
pub(crate) enum Use {
    EmptyReplica,
    /// A replica of this master, which would overwrite its keys.
    ReplicaOf(usize),
    None(Reason),
}

pub(crate) enum Reason {
    NotCounted,
    IsKept,
    HasReplicas,
    /// Its keys are not those of one shard.
    FitsNoShard,
    HasMoreKeysThan(usize),
}

impl Imported<'_> {
    /// For an index in [`ShardWithLone::copies`].
    pub(crate) fn lone(&self, node: usize) -> Option<&LoneNode> {
        self.known.lone.get(node.checked_sub(self.nodes.len())?)
    }

    /// The name of a listed or a lone node.
    pub(crate) fn any_name(&self, node: usize) -> &str {
        let listed = || self.nodes[node].name.as_str();
        self.lone(node).map_or_else(listed, |lone| &lone.address)
    }

    pub(crate) fn lost_shards_with_lone(&self) -> Vec<ShardWithLone> {
        let shards = self.lost_shards().into_iter();
        shards.filter_map(|shard| self.with_lone(shard)).collect()
    }

    fn with_lone(&self, mut shard: Shard) -> Option<ShardWithLone> {
        let (all, owner, first) = (&self.known.lone, shard.master, self.nodes.len());
        let mut holders: Vec<usize> = (0..all.len()).collect();
        holders.retain(|node| self.is_copy_of(&all[*node], owner));
        let any = *holders.first()?;
        // If each node of the shard that has lost its address has a lone node, the master is one of these.
        let master = &self.nodes[owner];
        if has_new_id(master) && holders.len() > ghosts::replaced_replicas(self, master) {
            shard.copies.remove(0);
            shard.master = if holders.len() == 1 {
                first + any
            } else {
                owner
            };
        }
        let copies = holders.iter().map(|node| all[*node].copy(first + node));
        shard.copies.extend(copies);
        shard.named = (only_kept(all, &holders).map(|node| first + node)).or(shard.named);
        Some(ShardWithLone {
            owner,
            copies: shard,
        })
    }

    /// Presumed slots may be those of several forgotten masters.
    fn is_copy_of(&self, lone: &LoneNode, owner: usize) -> bool {
        lone.has_keys()
            && lone.is_within(&self.nodes[owner].node.slots)
            && lone.claims_among(&self.presumed) == 0
    }

    /// The lone nodes that may have keys which no master serves, and that are no copy of one lost shard.
    pub(crate) fn unplaced_lone(&self) -> Vec<&LoneNode> {
        let mut unserved = self.unowned_slots();
        for master in self.lost_masters() {
            unserved.insert_all(&master.node.slots);
        }
        let is_unplaced = |lone: &&LoneNode| {
            let may_be_unserved = lone.line.slots.is_empty() || lone.claims_among(&unserved) > 0;
            let mut lost = self.state.lost_owners();
            lone.keys() != Some(0)
                && may_be_unserved
                && !lost.any(|owner| self.is_copy_of(lone, owner))
        };
        let all = self.known.lone.iter().filter(|_| !unserved.is_empty());
        all.filter(is_unplaced).collect()
    }

    pub(crate) fn use_of(&self, lone: &LoneNode) -> Use {
        let Some(keys) = lone.keys() else {
            return Use::None(Reason::NotCounted);
        };
        if keys == 0 {
            return Use::EmptyReplica;
        }
        let mut owners = self.state.owners();
        let Some(master) = owners.find(|owner| lone.is_within(&self.nodes[*owner].node.slots))
        else {
            return Use::None(Reason::FitsNoShard);
        };
        let answers = self.known.answers.get(&self.nodes[master].node.id);
        let served = answers.and_then(|answers| answers.keys());
        if lone.is_kept {
            Use::None(Reason::IsKept)
        } else if lone.has_replicas() {
            Use::None(Reason::HasReplicas)
        } else if served.is_some_and(|served| served < keys - keys / 10) {
            Use::None(Reason::HasMoreKeysThan(master))
        } else {
            Use::ReplicaOf(master)
        }
    }
}
