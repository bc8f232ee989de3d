//! Slots that move from one master to another: `CLUSTER SETSLOT`, and what becomes of such a slot when
//! a master at either end fails.
//!
//! Up to Redis 7.2 only the two masters know that a slot is moving, and a failover of either forgets
//! it. Since Valkey 8.0 (valkey#445) the replicas know it too, and each end finds the other again.
//!
//! `CLUSTER MIGRATESLOTS` (Valkey 9.0) moves no slot step by step: the data half of the node copies the
//! keys, and only the last step is here.

use crate::bug::Bug;
use crate::data_plane::DataPlane;
use crate::fact::{EpochChange, Fact, RoleChange, SlotChange, SlotMigration};
use crate::gossip::Audience;
use crate::ids::{MYSELF, PeerIndex};
use crate::protocol::Cluster;
use crate::quirk::Quirk;
use crate::slot::{Slot, SlotSet};
use crate::slots::Claim;

impl Cluster {
    /// `CLUSTER SETSLOT MIGRATING`, after the checks.
    pub fn set_migrating(&mut self, data: &mut impl DataPlane, slot: Slot, target: PeerIndex) {
        self.nodes.migrating.insert(slot, target);
        let target = self.nodes[target].id;
        self.note_slot_migration(data, slot, SlotMigration::Migrating(target));
    }

    /// `CLUSTER SETSLOT IMPORTING`, after the checks.
    pub fn set_importing(&mut self, data: &mut impl DataPlane, slot: Slot, source: PeerIndex) {
        self.nodes.importing.insert(slot, source);
        let source = self.nodes[source].id;
        self.note_slot_migration(data, slot, SlotMigration::Importing(source));
    }

    /// `CLUSTER SETSLOT STABLE`.
    pub fn set_stable(&mut self, data: &mut impl DataPlane, slot: Slot) {
        self.nodes.migrating.remove(&slot);
        self.nodes.importing.remove(&slot);
        self.note_slot_migration(data, slot, SlotMigration::Stable);
    }

    /// `CLUSTER SETSLOT NODE`, after the checks: the end of a migration, on either side.
    pub fn assign_slot(&mut self, data: &mut impl DataPlane, slot: Slot, owner: PeerIndex) {
        if data.keys_in_slot(slot) == 0 {
            self.nodes.migrating.remove(&slot);
        }
        // From Valkey 8.0 on, a replica gets this command from its master's stream: it has to follow
        // the same master as its own will.
        let my_shard = self.nodes.my_shard();
        let was_mine = self.nodes.owner(slot) == Some(my_shard);
        let is_early = owner == my_shard && owner != MYSELF && !was_mine;
        if is_early && !self.has_bug(Bug::GivesBackMovedSlot) {
            // The master may never execute the command. The import goes on until it claims the slot.
            return;
        }
        let set: SlotSet = [slot].into_iter().collect();
        let owner_epoch = self.nodes[owner].config_epoch;
        self.set_slot_owner(data, &set, Some(owner), owner_epoch, SlotChange::SetSlot);
        let lost_last_slot = was_mine && owner != my_shard && self.nodes[my_shard].slots.is_empty();
        if lost_last_slot && self.settings.allow_replica_migration {
            self.set_my_master(data, owner, RoleChange::SlotsTaken);
            self.save_config(true);
        }
        if owner == MYSELF && self.nodes.importing.contains_key(&slot) {
            self.bump_epoch(data, EpochChange::Import);
            self.nodes.importing.remove(&slot);
            self.broadcast_pong(data, Audience::Everyone);
        } else if owner == my_shard {
            self.nodes.importing.remove(&slot);
        }
        self.update_state_later();
        self.save_config(!self.has_bug(Bug::ForgetsUnsyncedSlots));
    }

    /// The end of an atomic slot migration to this master: it takes the slots under a new config
    /// epoch, without a vote (`performSlotImportJobFailover`, valkey#1949).
    pub fn take_migrated_slots(&mut self, data: &mut impl DataPlane, slots: &SlotSet) {
        self.bump_epoch(data, EpochChange::Import);
        let epoch = self.nodes.myself().config_epoch;
        self.set_slot_owner(data, slots, Some(MYSELF), epoch, SlotChange::Migrated);
        self.update_state_later();
        self.save_config(true);
        self.broadcast_pong(data, Audience::Everyone);
    }

    /// A number that grows whenever a slot changes its owner.
    #[must_use]
    pub const fn topology(&self) -> u64 {
        self.nodes.topology
    }

    fn note_slot_migration(&mut self, data: &mut impl DataPlane, slot: Slot, state: SlotMigration) {
        data.note(Fact::SlotMigration { slot, state });
        self.update_state_later();
        self.save_config(false);
    }

    /// Whether two nodes are known to be in one shard (`areInSameShard`).
    pub(crate) fn share_shard(&self, one: PeerIndex, other: PeerIndex) -> bool {
        self.nodes[one].shard_id == self.nodes[other].shard_id
    }

    /// Finds the other end of each moving slot after a master's claim, before the slots that it
    /// gained get their new owner (`clusterUpdateSlotsConfigWith`, from Valkey 8.0). If the claimant
    /// was promoted in place of the other end, the slot now moves to or from the claimant. If the
    /// slot went to a third shard, it no longer moves.
    ///
    /// Returns the slots that the claimant gave up while this master was importing them: it missed
    /// the end of the migration.
    pub(crate) fn repair_open_slots(
        &mut self,
        data: &mut impl DataPlane,
        claim: Claim<'_>,
        gained: &SlotSet,
    ) -> SlotSet {
        let nothing_moves = self.nodes.migrating.is_empty() && self.nodes.importing.is_empty();
        if nothing_moves || !self.has_quirk(Quirk::MendsOpenSlots) {
            return SlotSet::new();
        }
        let mut ended = self.migrations_ended_by(claim, gained);
        let new_targets = self.migrations_redirected_by(claim, gained);
        let mut new_sources = Vec::new();
        let mut missed = SlotSet::new();
        for (&slot, &source) in &self.nodes.importing {
            if gained.contains(slot) && source != claim.claimant {
                if self.share_shard(source, claim.claimant) {
                    new_sources.push(slot);
                } else {
                    ended.push(slot);
                }
            } else if !claim.slots.contains(slot)
                && source == claim.claimant
                && self.nodes.myself().is_master()
                // After a start, this node does not know yet whether it was replaced.
                && (self.is_in_office() || self.has_bug(Bug::ReturningImporter))
            {
                missed.insert(slot);
            }
        }
        for slot in new_targets {
            self.set_migrating(data, slot, claim.claimant);
        }
        for slot in new_sources {
            self.set_importing(data, slot, claim.claimant);
        }
        for slot in ended {
            self.set_stable(data, slot);
        }
        missed
    }

    /// Slots that move to or from a former master now move to or from its successor (valkey#2370). The claim of the
    /// successor comes too late for that if the former master has named it first.
    pub(crate) fn redirect_open_slots(
        &mut self,
        data: &mut impl DataPlane,
        former: PeerIndex,
        successor: PeerIndex,
    ) {
        if !self.has_quirk(Quirk::MendsOpenSlots) {
            return;
        }
        let of_former = |(slot, end): (&Slot, &PeerIndex)| (*end == former).then_some(*slot);
        let migrating: Vec<Slot> = self.nodes.migrating.iter().filter_map(of_former).collect();
        let importing: Vec<Slot> = self.nodes.importing.iter().filter_map(of_former).collect();
        for slot in migrating {
            self.set_migrating(data, slot, successor);
        }
        for slot in importing {
            self.set_importing(data, slot, successor);
        }
    }

    /// Slots that this shard was giving away, and that another shard has now.
    fn migrations_ended_by(&self, claim: Claim<'_>, gained: &SlotSet) -> Vec<Slot> {
        if self.share_shard(claim.claimant, MYSELF) {
            return Vec::new();
        }
        let migrating = self.nodes.migrating.keys().copied();
        migrating.filter(|&slot| gained.contains(slot)).collect()
    }

    /// Slots that this shard is giving away to a master that the claimant replaced.
    fn migrations_redirected_by(&self, claim: Claim<'_>, gained: &SlotSet) -> Vec<Slot> {
        let is_redirected = |slot: Slot, target: PeerIndex| {
            let known = &self.nodes[target];
            // A replica that was reset is a master too, but claims no slots.
            let is_successor = !claim.slots.is_empty() || known.slots.is_empty();
            !gained.contains(slot)
                && !claim.slots.contains(slot)
                && target != claim.claimant
                && (known.config_epoch < claim.epoch || known.is_replica())
                && self.share_shard(target, claim.claimant)
                && (is_successor || self.has_bug(Bug::RedirectsToResetReplica))
        };
        let migrating = self.nodes.migrating.iter();
        let redirected = migrating.filter(|&(&slot, &target)| is_redirected(slot, target));
        redirected.map(|(&slot, _)| slot).collect()
    }

    /// Takes the slots that [`Cluster::repair_open_slots`] returned: this master is where they were
    /// moving to.
    pub(crate) fn finish_missed_imports(&mut self, data: &mut impl DataPlane, missed: &SlotSet) {
        for slot in missed.iter() {
            self.set_stable(data, slot);
            if self.nodes.owner(slot) == Some(MYSELF) {
                continue;
            }
            let set: SlotSet = [slot].into_iter().collect();
            let epoch = self.nodes.myself().config_epoch;
            self.set_slot_owner(data, &set, Some(MYSELF), epoch, SlotChange::SetSlot);
            self.bump_epoch(data, EpochChange::Import);
            self.update_state_later();
            self.save_config(true);
        }
    }

    /// The moving slots that a full resync sends to a replica (`clusterEncodeOpenSlotsAuxField`).
    #[must_use]
    pub fn open_slots(&self) -> Vec<(Slot, SlotMigration)> {
        if !self.has_quirk(Quirk::SyncsOpenSlots) {
            return Vec::new();
        }
        let id = |index: PeerIndex| self.nodes[index].id;
        let importing = self.nodes.importing.iter();
        let importing = importing.map(|(&slot, &from)| (slot, SlotMigration::Importing(id(from))));
        let migrating = self.nodes.migrating.iter();
        let migrating = migrating.map(|(&slot, &to)| (slot, SlotMigration::Migrating(id(to))));
        importing.chain(migrating).collect()
    }

    /// Takes over the moving slots of a full resync (`clusterDecodeOpenSlotsAuxField`). A slot that
    /// moves to or from an unknown node is skipped: an operator has to set it again once gossip made
    /// that node known.
    pub fn load_open_slots(&mut self, data: &mut impl DataPlane, open: &[(Slot, SlotMigration)]) {
        if !self.has_quirk(Quirk::SyncsOpenSlots) {
            return;
        }
        for &(slot, state) in open {
            match state {
                SlotMigration::Importing(source) => {
                    if let Some(source) = self.nodes.find(source) {
                        self.set_importing(data, slot, source);
                    }
                }
                SlotMigration::Migrating(target) => {
                    if let Some(target) = self.nodes.find(target) {
                        self.set_migrating(data, slot, target);
                    }
                }
                SlotMigration::Stable => {}
            }
        }
    }
}
