//! Who owns a slot, and which claim wins.
//!
//! Every ping carries the slots that its sender serves and the config epoch under which it got them.
//! For each slot the highest config epoch wins. So a promoted replica takes over as soon as its first
//! ping arrives, and a master that was away learns that it was replaced.

use std::sync::Arc;

use crate::bug::Bug;
use crate::data_plane::DataPlane;
use crate::fact::{EpochChange, Fact, RoleChange, SlotChange};
use crate::identity::NodeFlags;
use crate::ids::{MYSELF, NodeId, PeerIndex};
use crate::message::{Body, Header};
use crate::protocol::Cluster;
use crate::quirk::Quirk;
use crate::slot::{Slot, SlotSet};

/// A master's claim to own exactly these slots.
#[derive(Clone, Copy)]
pub(crate) struct Claim<'a> {
    pub(crate) claimant: PeerIndex,
    /// The config epoch of the claim.
    pub(crate) epoch: u64,
    pub(crate) slots: &'a Arc<SlotSet>,
}

/// What a claim changes for this node.
struct ClaimOutcome {
    /// Slots that get the claimant as their new owner.
    gained: SlotSet,
    /// The gained slots that had no owner, or that their owner had given up. Any config epoch wins them.
    free: SlotSet,
    /// Those of them that this node owned, and has keys of.
    dirty: SlotSet,
    /// How many of them belonged to this node's shard.
    taken_from_my_shard: usize,
}

impl Cluster {
    /// Compares the slots in a member's header with what is known. Takes over what is news, and
    /// sends an UPDATE if the member is behind. `was_replica`: the member was known as a replica
    /// until this message.
    pub(crate) fn process_header_slots(
        &mut self,
        data: &mut impl DataPlane,
        sender: PeerIndex,
        was_replica: bool,
        header: &Header,
    ) {
        let Some(master) = self.nodes.shard_of(sender) else {
            return;
        };
        // From Valkey 8.0 on, a shard without slots fails over too: its new master claims nothing.
        let is_promoted = was_replica && master == sender && self.has_quirk(Quirk::MendsOpenSlots);
        let known = &self.nodes[master].slots;
        if Arc::ptr_eq(known, &header.slots) && !is_promoted {
            return;
        }
        if known == &header.slots && !is_promoted {
            // Share the bitmap, so that the next message is compared by its address.
            self.nodes[master].slots = Arc::clone(&header.slots);
            return;
        }
        if self.nodes[sender].is_master() {
            let claim = Claim {
                claimant: sender,
                epoch: header.config_epoch,
                slots: &header.slots,
            };
            self.process_claim(data, claim);
        } else if self.has_quirk(Quirk::EpochFromMastersOnly) {
            return;
        }
        self.correct_stale_claim(data, sender, header);
    }

    /// An UPDATE arrived: a peer saw this node claim slots that somebody else owns by now.
    pub(crate) fn process_update(
        &mut self,
        data: &mut impl DataPlane,
        about: NodeId,
        epoch: u64,
        slots: &Arc<SlotSet>,
    ) {
        let Some(claimant) = self.nodes.find(about) else {
            return;
        };
        if self.nodes[claimant].config_epoch >= epoch {
            return;
        }
        if self.nodes[claimant].is_replica() {
            self.set_node_as_master(data, claimant);
        }
        self.set_peer_epoch(data, claimant, epoch);
        let claim = Claim {
            claimant,
            epoch,
            slots,
        };
        self.process_claim(data, claim);
    }

    /// Applies a master's claim (`clusterUpdateSlotsConfigWith`): the slots that it wins change
    /// owner, and this node changes its master if its shard lost its place.
    fn process_claim(&mut self, data: &mut impl DataPlane, claim: Claim<'_>) {
        let Claim {
            claimant,
            epoch,
            slots,
        } = claim;
        if claimant == MYSELF || self.has_bug(Bug::IgnoresClaims) {
            return;
        }
        let outcome = self.weigh_claim(data, claim);
        self.note_slots_without_claim(claimant, slots);
        let missed = self.repair_open_slots(data, claim, &outcome.gained);
        if !outcome.gained.is_empty() {
            let mut outranked = outcome.gained.clone();
            outranked.remove_all(&outcome.free);
            let owner = Some(claimant);
            self.set_slot_owner(data, &outranked, owner, epoch, SlotChange::Claimed);
            self.set_slot_owner(data, &outcome.free, owner, epoch, SlotChange::ClaimedFree);
            self.share_bitmap(claimant, slots);
            self.update_state_later();
            self.save_config(true);
        }
        self.finish_missed_imports(data, &missed);
        let new_master = if self.is_replaced_by(claim, outcome.taken_from_my_shard) {
            Some((claimant, RoleChange::SlotsTaken))
        } else {
            // A replica of a replica gets no stream of its own: it moves up.
            let grandmaster = self.master_of_my_master();
            grandmaster.map(|grandmaster| (grandmaster, RoleChange::SubReplica))
        };
        if let Some((master, why)) = new_master {
            self.set_my_master(data, master, why);
            self.update_state_later();
            self.save_config(true);
        } else if !outcome.dirty.is_empty() {
            let keys = data.delete_keys_in(&outcome.dirty);
            data.note(Fact::DirtySlotsDeleted { keys });
        }
    }

    /// Finds the slots that a claim wins.
    fn weigh_claim(&mut self, data: &impl DataPlane, claim: Claim<'_>) -> ClaimOutcome {
        let my_shard = self.nodes.shard_of(MYSELF);
        let mut outcome = ClaimOutcome {
            gained: SlotSet::new(),
            free: SlotSet::new(),
            dirty: SlotSet::new(),
            taken_from_my_shard: 0,
        };
        for slot in claim.slots.iter() {
            let owner = self.nodes.owner(slot);
            if owner == Some(claim.claimant) {
                self.nodes.unclaimed_by_owner.remove(slot);
                continue;
            }
            if self.keeps_importing(slot) || !self.claim_wins(slot, claim.epoch) {
                continue;
            }
            // A mark on a slot of this node is stale: the node has not given that slot up.
            let is_free = owner != Some(MYSELF) && self.nodes.is_unclaimed(slot);
            if is_free && !self.outranks_owner(slot, claim.epoch) {
                outcome.free.insert(slot);
            }
            if owner == Some(MYSELF) && data.keys_in_slot(slot) > 0 {
                outcome.dirty.insert(slot);
            }
            if owner.is_some() && owner == my_shard {
                outcome.taken_from_my_shard += 1;
            }
            outcome.gained.insert(slot);
        }
        outcome
    }

    /// Whether a claim under this config epoch takes a slot from its owner.
    fn claim_wins(&self, slot: Slot, epoch: u64) -> bool {
        self.outranks_owner(slot, epoch)
            || self.nodes.is_unclaimed(slot)
            || self.has_bug(Bug::RebindsToOlderEpoch)
    }

    fn outranks_owner(&self, slot: Slot, epoch: u64) -> bool {
        let owner = self.nodes.owner(slot);
        owner.is_some_and(|owner| self.nodes[owner].config_epoch < epoch)
    }

    /// Up to Redis 7.2, a slot that this node imports changes owner only by `CLUSTER SETSLOT`.
    /// Valkey 8.0 repairs the import instead ([`Cluster::repair_open_slots`]).
    fn keeps_importing(&self, slot: Slot) -> bool {
        self.nodes.importing_from(slot).is_some() && !self.has_quirk(Quirk::MendsOpenSlots)
    }

    /// Remembers slots that their owner no longer claims: anybody may take them
    /// (`owner_not_claiming_slot`, from 7.0.13).
    fn note_slots_without_claim(&mut self, owner: PeerIndex, claimed: &SlotSet) {
        if !self.has_quirk(Quirk::FreesUnclaimedSlots) {
            return;
        }
        let known = &self.nodes[owner].slots;
        let unclaimed: Vec<Slot> = (known.iter())
            .filter(|&slot| !claimed.contains(slot))
            .collect();
        for slot in unclaimed {
            self.nodes.unclaimed_by_owner.insert(slot);
        }
    }

    /// Slots that change their owner are no longer free for anybody. Before redis#12564, only a claim cleared the marks,
    /// so a promoted replica could have them on its own slots.
    fn clear_unclaimed_marks(&mut self, slots: &SlotSet, why: SlotChange) {
        let is_claim = matches!(why, SlotChange::Claimed | SlotChange::ClaimedFree);
        if is_claim || !self.has_quirk(Quirk::KeepsUnclaimedMarks) {
            self.nodes.unclaimed_by_owner.remove_all(slots);
        }
    }

    /// Whether the claimant takes the place of this node's master, or of this node: then this node
    /// replicates it.
    fn is_replaced_by(&self, claim: Claim<'_>, taken_from_my_shard: usize) -> bool {
        let Some(my_shard) = self.nodes.shard_of(MYSELF) else {
            return false;
        };
        if !self.nodes[my_shard].slots.is_empty() {
            return false;
        }
        let is_failover = if self.has_quirk(Quirk::MendsOpenSlots) {
            self.share_shard(claim.claimant, MYSELF)
        } else {
            // Older engines know no shards: a failover takes all slots and nothing else.
            claim.slots.len() == taken_from_my_shard
        };
        let may_follow = is_failover || self.settings.allow_replica_migration;
        (taken_from_my_shard > 0 && may_follow) || self.is_replaced_without_slots(claim, my_shard)
    }

    /// Whether the claimant is the new master of a shard without slots. It takes no slots from its
    /// old master, so it is recognised by its greater config epoch (valkey#445).
    fn is_replaced_without_slots(&self, claim: Claim<'_>, my_shard: PeerIndex) -> bool {
        self.has_quirk(Quirk::MendsOpenSlots)
            && self.share_shard(claim.claimant, MYSELF)
            && claim.slots.is_empty()
            && self.nodes.myself().replica_of != Some(claim.claimant)
            && self.nodes[my_shard].config_epoch < claim.epoch
    }

    /// A replica of a replica gets no stream of its own: it moves up to the master.
    pub(crate) fn leave_replicated_replica(&mut self, data: &mut impl DataPlane) {
        if let Some(master) = self.master_of_my_master() {
            self.set_my_master(data, master, RoleChange::SubReplica);
            self.update_state_later();
            self.save_config(true);
        }
    }

    /// A master says that it is a replica now. If it has left its shard, or in older engines, its slots have no owner
    /// then.
    pub(crate) fn process_demotion(
        &mut self,
        data: &mut impl DataPlane,
        demoted: PeerIndex,
        successor: Option<PeerIndex>,
        epoch: u64,
    ) {
        let successor = successor
            .filter(|&successor| self.share_shard(demoted, successor))
            .filter(|_| self.has_quirk(Quirk::DemotedKeepsSlots));
        match successor {
            Some(successor) => self.note_successor(data, demoted, successor, epoch),
            None => self.release_all_slots(data, demoted, SlotChange::OwnerGone),
        }
    }

    /// A master now replicates another node of its shard. So that node has replaced it, even if it has not announced that
    /// yet.
    fn note_successor(
        &mut self,
        data: &mut impl DataPlane,
        from: PeerIndex,
        to: PeerIndex,
        epoch: u64,
    ) {
        let is_stale = match self.has_quirk(Quirk::IgnoresStaleDemotion) {
            true => self.nodes[to].is_master(),
            false => self.nodes[from].config_epoch > epoch,
        };
        let lowers = self.nodes[to].config_epoch > epoch;
        if to == MYSELF && !is_stale && self.has_bug(Bug::PromotesItself) {
            return self.believe_own_promotion(data, epoch);
        }
        if to == MYSELF || is_stale || lowers && !self.has_bug(Bug::LowersSuccessorEpoch) {
            return;
        }
        self.set_node_as_master(data, to);
        self.set_peer_epoch(data, to, epoch);
        if self.has_quirk(Quirk::OldMasterNamesNew) {
            let slots = SlotSet::clone(&self.nodes[from].slots);
            self.set_slot_owner(data, &slots, Some(to), epoch, SlotChange::ClaimedFree);
            self.redirect_open_slots(data, from, to);
        }
    }

    /// Upstream updates its own entry like that of any successor. Replication is not told, so it continues.
    fn believe_own_promotion(&mut self, data: &mut impl DataPlane, epoch: u64) {
        let myself = self.nodes.myself();
        let (was_replica, before) = (myself.is_replica(), myself.config_epoch);
        if was_replica {
            self.set_node_as_master(data, MYSELF);
            let (replica_of, why) = (None, RoleChange::Reported);
            data.note(Fact::Role { replica_of, why });
        }
        if epoch != before {
            self.set_own_epoch(data, epoch, EpochChange::Reported);
        }
    }

    /// The master of this replica's master, if that became a replica itself.
    fn master_of_my_master(&self) -> Option<PeerIndex> {
        let leaves = self.has_quirk(Quirk::LeavesReplicatedReplica);
        let master = self.nodes.myself().replica_of.filter(|_| leaves)?;
        self.nodes[master]
            .replica_of
            .filter(|&grandmaster| grandmaster != MYSELF)
    }

    /// Sends an UPDATE to a member that claims a slot under an outdated config epoch: one for each
    /// message, about the first such owner.
    fn correct_stale_claim(
        &mut self,
        data: &mut impl DataPlane,
        sender: PeerIndex,
        header: &Header,
    ) {
        if self.has_bug(Bug::IgnoresClaims) {
            return;
        }
        let stale = header.slots.iter().find_map(|slot| {
            let owner = self.nodes.owner(slot).filter(|&owner| owner != sender)?;
            let outranked = self.nodes[owner].config_epoch > header.config_epoch;
            (outranked && !self.nodes.is_unclaimed(slot)).then_some(owner)
        });
        if let Some(owner) = stale {
            self.send_update(data, sender, owner);
        }
    }

    /// `clusterSendUpdate`.
    pub(crate) fn send_update(
        &mut self,
        data: &mut impl DataPlane,
        to: PeerIndex,
        owner: PeerIndex,
    ) {
        let known = &self.nodes[owner];
        let (id, config_epoch) = (known.id, known.config_epoch);
        let slots = if self.nodes.unclaimed_by_owner.is_empty() {
            Arc::clone(&known.slots)
        } else {
            // Slots that the owner no longer claims must not be advertised for it.
            Arc::new(
                known
                    .slots
                    .iter()
                    .filter(|&slot| !self.nodes.unclaimed_by_owner.contains(slot))
                    .collect(),
            )
        };
        if self.send_to(
            data,
            to,
            Body::Update {
                node: id,
                config_epoch,
                slots,
            },
        ) {
            let to = self.nodes[to].id;
            data.note(Fact::UpdateSent { to, about: id });
        }
    }

    /// Takes the slots of the master that this node replaces.
    pub(crate) fn take_over_slots(&mut self, data: &mut impl DataPlane, from: PeerIndex) {
        let slots = SlotSet::clone(&self.nodes[from].slots);
        let epoch = self.nodes.myself().config_epoch;
        self.set_slot_owner(data, &slots, Some(MYSELF), epoch, SlotChange::Promoted);
    }

    /// `CLUSTER ADDSLOTS`, after the checks (`clusterUpdateSlots`).
    pub fn add_slots(&mut self, data: &mut impl DataPlane, slots: &[Slot]) {
        let set: SlotSet = slots.iter().copied().collect();
        for slot in slots {
            self.nodes.importing.remove(slot);
        }
        let epoch = self.nodes.myself().config_epoch;
        self.set_slot_owner(data, &set, Some(MYSELF), epoch, SlotChange::Operator);
        self.update_state_later();
        self.save_config(!self.has_bug(Bug::ForgetsUnsyncedSlots));
    }

    /// `CLUSTER DELSLOTS`, after the checks.
    pub fn remove_slots(&mut self, data: &mut impl DataPlane, slots: &[Slot]) {
        let set: SlotSet = slots.iter().copied().collect();
        self.release_slots(data, &set, SlotChange::Operator);
        self.update_state_later();
        self.save_config(!self.has_bug(Bug::ForgetsUnsyncedSlots));
    }

    /// `CLUSTER FLUSHSLOTS`, after the checks.
    pub fn flush_slots(&mut self, data: &mut impl DataPlane) {
        self.release_all_slots(data, MYSELF, SlotChange::Operator);
        self.update_state_later();
        self.save_config(false);
    }

    /// Takes all of a node's slots from it (`clusterDelNodeSlots`).
    pub(crate) fn release_all_slots(
        &mut self,
        data: &mut impl DataPlane,
        index: PeerIndex,
        why: SlotChange,
    ) {
        let slots = SlotSet::clone(&self.nodes[index].slots);
        self.release_slots(data, &slots, why);
    }

    /// Leaves slots without an owner (`clusterDelSlot`).
    pub(crate) fn release_slots(
        &mut self,
        data: &mut impl DataPlane,
        slots: &SlotSet,
        why: SlotChange,
    ) {
        let owned: SlotSet = slots
            .iter()
            .filter(|&slot| self.nodes.owner(slot).is_some())
            .collect();
        self.set_slot_owner(data, &owned, None, 0, why);
    }

    /// Gives slots to an owner, or to nobody.
    pub(crate) fn set_slot_owner(
        &mut self,
        data: &mut impl DataPlane,
        slots: &SlotSet,
        owner: Option<PeerIndex>,
        epoch: u64,
        why: SlotChange,
    ) {
        if slots.is_empty() {
            return;
        }
        if owner.is_some_and(|owner| self.nodes[owner].slots.is_empty())
            && self.any_master_has_replicas()
        {
            // Replicas may migrate to a master from its first slot on (`clusterNodeSetSlotBit`).
            if let Some(owner) = owner {
                self.nodes.add_flags(owner, NodeFlags::MIGRATE_TO);
            }
        }
        let (nodes, my_shard) = (&self.nodes, self.nodes.my_shard());
        data.unsubscribe_shard_channels(|slot| {
            slots.contains(slot) && nodes.owner(slot) == Some(my_shard)
        });
        self.nodes.set_owner_of(slots, owner);
        self.clear_unclaimed_marks(slots, why);
        self.nodes.topology += 1;
        let owner = owner.map(|owner| self.nodes[owner].id);
        data.note(Fact::SlotsOwned {
            owner,
            epoch,
            slots: slots.ranges().into(),
            why,
        });
    }

    fn any_master_has_replicas(&self) -> bool {
        self.nodes
            .peers()
            .any(|(_, peer)| !peer.is_replica() && !peer.replicas.is_empty())
    }

    /// Keeps the message's bitmap instead of an equal one of our own: a thousand simulated nodes then
    /// share a thousand bitmaps instead of holding a million.
    fn share_bitmap(&mut self, owner: PeerIndex, slots: &Arc<SlotSet>) {
        if self.nodes[owner].slots == *slots {
            self.nodes[owner].slots = Arc::clone(slots);
        }
    }
}
