//! What one node knows about the other nodes, derived from the facts that it logged.

use redrill_node::SlotRange;

use crate::judge::checkers::slot_map::{SlotMap, slot_count};
use crate::judge::succession::quorum;
use crate::log::trace::NodeNumber;

/// What one node knows about the cluster.
#[derive(Debug, Default)]
pub struct ClusterView {
    /// Who owns which slot, according to this node.
    pub slots: SlotMap,
    pub(super) peers: Vec<PeerView>,
    /// Number of slots, by owner.
    counts: Vec<u16>,
    voters: u16,
    voters_before: u16,
    voters_since_us: u64,
}

/// What one node knows about a peer.
#[derive(Clone, Copy, Debug, Default)]
pub struct PeerView {
    /// Whether the peer is in its node table.
    pub known: bool,
    /// The peer's master; `None` for a master.
    pub replica_of: Option<NodeNumber>,
    /// Whether the node forgot the peer's master. Then it also forgot who replicates from it.
    pub master_is_unknown: bool,
    pub config_epoch: u64,
    /// PFAIL.
    pub suspected: bool,
    /// FAIL.
    pub failed: bool,
    /// When the node last logged that it suspects the peer, marks it FAIL, or no longer does.
    pub marked_us: u64,
    /// Whether the peer was PFAIL or FAIL at any time.
    pub ever_suspected: bool,
}

/// A peer that is not in the node table.
pub(super) const UNKNOWN_PEER: PeerView = PeerView {
    known: false,
    replica_of: None,
    master_is_unknown: false,
    config_epoch: 0,
    suspected: false,
    failed: false,
    marked_us: 0,
    ever_suspected: false,
};

impl ClusterView {
    pub(super) fn of_peers(peers: Vec<PeerView>) -> Self {
        Self {
            peers,
            ..Self::default()
        }
    }

    #[must_use]
    pub fn peer(&self, node: NodeNumber) -> &PeerView {
        self.peers.get(usize::from(node)).unwrap_or(&UNKNOWN_PEER)
    }

    pub(super) fn peer_mut(&mut self, node: NodeNumber) -> &mut PeerView {
        let index = usize::from(node);
        if self.peers.len() <= index {
            self.peers.resize(index + 1, UNKNOWN_PEER);
        }
        &mut self.peers[index]
    }

    /// All peers in the node table, and the node itself.
    pub fn known(&self) -> impl Iterator<Item = NodeNumber> + '_ {
        (0..)
            .zip(&self.peers)
            .filter(|(_, peer)| peer.known)
            .map(|(node, _)| node)
    }

    /// Number of masters with slots: those that vote.
    #[must_use]
    pub const fn voters(&self) -> u16 {
        self.voters
    }

    /// The masters with slots, ascending. A former master can keep its slots until its successor claims them, but it does
    /// not vote.
    #[must_use]
    pub fn voting_masters(&self) -> Vec<NodeNumber> {
        let mut owners: Vec<NodeNumber> = self
            .slots
            .ranges()
            .iter()
            .map(|range| range.owner)
            .collect();
        owners.sort_unstable();
        owners.dedup();
        owners.retain(|owner| self.peer(*owner).replica_of.is_none());
        owners
    }

    /// The smallest quorum that the node may use now. Redis counts the masters at the end of an
    /// event loop turn (`clusterUpdateState`). In the turn in which a master gained its first or
    /// lost its last slot, it still uses the old number.
    #[must_use]
    pub fn least_quorum(&self, now_us: u64) -> u16 {
        const ONE_TURN_US: u64 = 200_000;
        let fresh = now_us.saturating_sub(self.voters_since_us) <= ONE_TURN_US;
        let voters = if fresh {
            self.voters.min(self.voters_before)
        } else {
            self.voters
        };
        quorum(voters.into()) as u16
    }

    pub(super) fn assign(&mut self, slots: SlotRange, owner: Option<NodeNumber>, at_us: u64) {
        let mut voters = self.voters;
        for (piece, before) in self.slots.pieces(slots) {
            let Some(before) = before else { continue };
            voters = voters.saturating_sub(self.votes_of(before));
            if let Some(count) = self.counts.get_mut(usize::from(before)) {
                *count -= slot_count(piece) as u16;
            }
            voters += self.votes_of(before);
        }
        if let Some(owner) = owner {
            let index = usize::from(owner);
            if self.counts.len() <= index {
                self.counts.resize(index + 1, 0);
            }
            voters = voters.saturating_sub(self.votes_of(owner));
            self.counts[index] += slot_count(slots) as u16;
            voters += self.votes_of(owner);
        }
        self.slots.assign(slots, owner);
        self.set_voters(voters, at_us);
    }

    pub(super) fn set_role(
        &mut self,
        node: NodeNumber,
        replica_of: Option<NodeNumber>,
        at_us: u64,
    ) {
        let others = self.voters.saturating_sub(self.votes_of(node));
        self.peer_mut(node).replica_of = replica_of;
        self.set_voters(others + self.votes_of(node), at_us);
    }

    /// Whether a node is a master with slots.
    #[must_use]
    pub fn votes(&self, node: NodeNumber) -> bool {
        self.votes_of(node) == 1
    }

    /// 1 for a master with slots, and 0 for other nodes.
    fn votes_of(&self, node: NodeNumber) -> u16 {
        let has_slots = self.counts.get(usize::from(node)).is_some_and(|it| *it > 0);
        u16::from(has_slots && self.peer(node).replica_of.is_none())
    }

    pub(super) fn forget_slots(&mut self, at_us: u64) {
        self.slots.clear();
        self.counts.clear();
        self.set_voters(0, at_us);
    }

    fn set_voters(&mut self, voters: u16, at_us: u64) {
        if voters == self.voters {
            return;
        }
        // Changes at the same instant count as one change.
        if self.voters_since_us != at_us {
            self.voters_before = self.voters;
        }
        self.voters = voters;
        self.voters_since_us = at_us;
    }
}
