//! To which shard of a cluster that still stands the keys of a lone node belong.

use super::copies::order::are_far_fewer;
use super::imported::Imported;
use super::lone_nodes::LoneNode;

/// What a lone node could be in a cluster in which each slot has a master.
pub(crate) enum Use {
    EmptyReplica,
    /// A replica of this master, which would overwrite its keys.
    ReplicaOf(usize),
    None(Reason),
}

pub(crate) enum Reason {
    NotCounted,
    HasReplicas,
    /// Its keys are not those of one shard.
    FitsNoShard,
    HasMoreKeysThan(usize),
}

impl Imported<'_> {
    /// Presumed slots may be those of several forgotten masters.
    pub(super) fn is_copy_of(&self, lone: &LoneNode, owner: usize) -> bool {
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
        if lone.has_replicas() {
            Use::None(Reason::HasReplicas)
        } else if served.is_some_and(|served| are_far_fewer(served, keys)) {
            Use::None(Reason::HasMoreKeysThan(master))
        } else {
            Use::ReplicaOf(master)
        }
    }
}
