//! Epochs: the logical clock by which nodes decide whose claim is newer.
//!
//! `currentEpoch` is the greatest epoch that a node has heard of; every election starts a new one.
//! Each master also has a config epoch, that of the election in which it won its slots. If two
//! masters claim a slot, the greater config epoch wins, so no two masters may keep the same one.

use crate::bug::Bug;
use crate::data_plane::DataPlane;
use crate::fact::{EpochChange, Fact};
use crate::ids::PeerIndex;
use crate::message::Header;
use crate::protocol::Cluster;
use crate::quirk::Quirk;

impl Cluster {
    /// The greatest epoch that this node has heard of (`clusterGetMaxEpoch`).
    pub(crate) fn greatest_epoch(&self) -> u64 {
        let claimed = self
            .nodes
            .peers()
            .map(|(_, peer)| peer.config_epoch)
            .max()
            .unwrap_or(0);
        claimed.max(self.current_epoch)
    }

    /// Gives this node the greatest config epoch without a vote
    /// (`clusterBumpConfigEpochWithoutConsensus`). Returns the new epoch, or none if the node had
    /// the greatest one already.
    pub fn bump_epoch(&mut self, data: &mut impl DataPlane, why: EpochChange) -> Option<u64> {
        let mine = self.nodes.myself().config_epoch;
        let may_keep = why != EpochChange::Takeover || self.has_bug(Bug::KeepsEpochInTakeover);
        if mine != 0 && mine == self.greatest_epoch() && may_keep {
            return None;
        }
        // Without the bug, these get different epochs if they happen at the same time, and an import gets the greatest.
        let is_fixed = !self.has_bug(Bug::ImportSharesEpoch);
        self.current_epoch += if is_fixed && why == EpochChange::Import {
            3
        } else if is_fixed && why == EpochChange::Bump {
            2
        } else {
            1
        };
        let epoch = self.current_epoch;
        self.set_own_epoch(data, epoch, why);
        self.announce_change();
        self.save_config(true);
        Some(epoch)
    }

    /// `CLUSTER SET-CONFIG-EPOCH`, after the checks.
    pub fn set_config_epoch(&mut self, data: &mut impl DataPlane, epoch: u64) {
        self.set_own_epoch(data, epoch, EpochChange::Operator);
        self.current_epoch = self.current_epoch.max(epoch);
        self.update_state_later();
        self.save_config(!self.has_bug(Bug::ForgetsUnsyncedSlots));
    }

    pub(crate) fn set_own_epoch(
        &mut self,
        data: &mut impl DataPlane,
        epoch: u64,
        why: EpochChange,
    ) {
        self.nodes.myself_mut().config_epoch = epoch;
        data.note(Fact::ConfigEpoch { epoch, why });
    }

    /// If another master has the same config epoch, the one with the smaller id takes a new one
    /// (`clusterHandleConfigEpochCollision`).
    pub(crate) fn resolve_epoch_collision(
        &mut self,
        data: &mut impl DataPlane,
        sender: PeerIndex,
        header: &Header,
    ) {
        let (myself, other) = (self.nodes.myself(), &self.nodes[sender]);
        let mine = myself.config_epoch;
        let same = header.config_epoch == mine && other.config_epoch == mine;
        let collides = same && other.is_master() && myself.is_master();
        if !collides || self.has_bug(Bug::NoCollisionHandling) {
            return;
        }
        // A new epoch would give a master that was replaced all its slots back.
        let may_be_replaced = !myself.slots.is_empty() && !self.is_in_office();
        if may_be_replaced && !self.has_bug(Bug::SmallerIdKeepsSlots) {
            return;
        }
        // Two masters of one shard: the one with more data should keep the slots (valkey#974, not merged).
        let is_one_shard = !myself.slots.is_empty() && myself.slots == header.slots;
        let takes_new = if is_one_shard && !self.has_bug(Bug::SmallerIdKeepsSlots) {
            (data.produced_offset(), other.id) > (header.offset, myself.id)
        } else {
            other.id > myself.id
        };
        if !takes_new {
            return;
        }
        self.current_epoch += 1;
        let epoch = self.current_epoch;
        self.set_own_epoch(data, epoch, EpochChange::Collision);
        self.announce_change();
        self.save_config(true);
    }

    /// Adopts newer epochs from a member's message.
    pub(crate) fn adopt_epochs(
        &mut self,
        data: &mut impl DataPlane,
        sender: PeerIndex,
        header: &Header,
    ) {
        let (current_epoch, config_epoch) = (header.current_epoch, header.config_epoch);
        self.current_epoch = self.current_epoch.max(current_epoch);
        let believed = header.replica_of.is_none() || !self.has_quirk(Quirk::EpochFromMastersOnly);
        if believed && config_epoch > self.nodes[sender].config_epoch {
            self.set_peer_epoch(data, sender, config_epoch);
            self.reset_election_on_claim(data, sender, config_epoch);
        }
    }

    pub(crate) fn set_peer_epoch(
        &mut self,
        data: &mut impl DataPlane,
        index: PeerIndex,
        epoch: u64,
    ) {
        let peer = &mut self.nodes[index];
        peer.config_epoch = epoch;
        let (id, is_master) = (peer.id, peer.is_master());
        if is_master {
            // A replica announces the epoch of its master, which is recorded when the master
            // announces it.
            data.note(Fact::PeerConfigEpoch { node: id, epoch });
        }
        self.save_config(true);
    }

    /// Records `currentEpoch` if it changed. Call it after every input.
    pub fn record_epoch_change(&mut self, data: &mut impl DataPlane) {
        let epoch = self.current_epoch;
        if std::mem::replace(&mut self.noted_epoch, epoch) != epoch {
            data.note(Fact::CurrentEpoch { epoch });
        }
    }
}
