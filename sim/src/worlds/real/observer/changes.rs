//! What a node has done between two answers, in an order in which it can have done it.

use redrill_node::{Body, EpochChange, Fact, NodeId, RoleChange, SavedNode, SlotChange, SlotSet};

use super::Observer;
use super::table::{Table, is_master};
use super::traffic::is;

impl Observer {
    /// `offset` is its replication offset.
    pub(super) fn compare_tables(&mut self, old: &Table, new: &Table, offset: u64) {
        let (before, myself) = (old.myself(), new.myself());
        if myself.id != before.id {
            // `CLUSTER RESET HARD`.
            let (epoch, why) = (0, EpochChange::Reset);
            self.facts.extend([
                Fact::ConfigEpoch { epoch, why },
                Fact::HandshakeCompleted { node: myself.id },
            ]);
            self.epochs.clear();
        }
        if new.current_epoch != old.current_epoch {
            self.facts.push(Fact::CurrentEpoch {
                epoch: new.current_epoch,
            });
        }
        new.peer_changes(old, &mut self.facts);
        for added in new.peers().filter(|it| !old.nodes.contains_key(&it.id)) {
            self.failures.adopt(added);
        }
        let comes_later =
            |node| (self.sent_as_master.iter()).any(|it| it.0.body == Body::Fail(node));
        let times = (self.now_us, self.timeout_us);
        self.failures
            .compare(new, comes_later, times, &mut self.facts);
        let replaced = before
            .replica_of
            .filter(|_| is_master(myself) && !myself.slots.is_empty());
        if let Some(master) = replaced {
            self.facts
                .push(self.elections.won(master, (old, new), offset));
        }
        self.compare_own_epoch(myself);
        if is_master(myself) && !is_master(before) {
            let why = match replaced {
                Some(_) => RoleChange::Promoted,
                None if self.was_told(&["RESET"]) || new.peers().next().is_none() => {
                    RoleChange::Reset
                }
                None => RoleChange::Reported,
            };
            self.facts.push(Fact::Role {
                replica_of: None,
                why,
            });
        }
        let mut facts = std::mem::take(&mut self.facts);
        new.slot_changes(
            old,
            |from, to, slots| self.why_moved(from, to, slots, (myself, replaced)),
            &mut facts,
        );
        for fact in &mut facts {
            // A node can give slots to one that it still lists as a replica. Its table then has the epoch of that one's master.
            if let Fact::SlotsOwned {
                owner: Some(owner),
                epoch,
                ..
            } = fact
                && new.nodes.get(owner).is_some_and(|it| !is_master(it))
                && let Some(claimed) = self.claimed_epochs.get(owner)
            {
                *epoch = *claimed;
            }
        }
        self.unclaimed.forget_moved(&facts);
        new.migration_changes(old, &mut facts);
        self.facts = facts;
        self.compare_peers(old, new);
        if myself.replica_of.is_some() && myself.replica_of != before.replica_of {
            let (replica_of, why) = (myself.replica_of, self.why_follows(before, new));
            self.facts.push(Fact::Role { replica_of, why });
        }
    }

    /// Whether the node has read a `CLUSTER` command since its last answer.
    fn was_told(&self, subcommands: &[&str]) -> bool {
        let is_meant = |command| {
            subcommands
                .iter()
                .any(|name| is(command, &["CLUSTER", name]))
        };
        self.commands.iter().any(is_meant)
    }

    /// A replica shows the config epoch of its master, so we know only those of masters.
    fn has_new_epoch(&mut self, node: &SavedNode) -> bool {
        is_master(node)
            && self.epochs.insert(node.id, node.config_epoch).unwrap_or(0) != node.config_epoch
    }

    fn compare_own_epoch(&mut self, myself: &SavedNode) {
        let won = self.facts.iter().rev().find_map(|fact| match fact {
            Fact::ElectionWon { votes, .. } => Some(*votes),
            _ => None,
        });
        let why = match won {
            Some(0) => EpochChange::Takeover,
            Some(_) => EpochChange::Election,
            None if self.was_told(&["BUMPEPOCH"]) => EpochChange::Bump,
            None if self.was_told(&["SET-CONFIG-EPOCH", "RESET"]) => EpochChange::Operator,
            None if self.was_told(&["SETSLOT"]) => EpochChange::Import,
            None if self.epochs.get(&myself.id) > Some(&myself.config_epoch) => {
                EpochChange::Reported
            }
            None => EpochChange::Collision,
        };
        if self.has_new_epoch(myself) {
            self.facts.push(Fact::ConfigEpoch {
                epoch: myself.config_epoch,
                why,
            });
        }
    }

    fn compare_peers(&mut self, old: &Table, new: &Table) {
        for peer in new.peers() {
            if self.has_new_epoch(peer) {
                self.facts.push(Fact::PeerConfigEpoch {
                    node: peer.id,
                    epoch: peer.config_epoch,
                });
            }
        }
        for node in old
            .peers()
            .map(|it| it.id)
            .filter(|id| !new.nodes.contains_key(id))
        {
            self.facts.push(Fact::NodeRemoved { node });
            self.failures.forget(node);
            self.epochs.remove(&node);
        }
    }

    fn why_moved(
        &self,
        from: Option<&SavedNode>,
        to: &SavedNode,
        slots: &SlotSet,
        (myself, replaced): (&SavedNode, Option<NodeId>),
    ) -> SlotChange {
        // The last packet of the old owner did not claim the slots, or said that it is a replica.
        let was_given_up = |from: &SavedNode| {
            let claim = self.last_packets.get(&from.id).map(|it| &it.0);
            claim.is_some_and(|it| {
                it.replica_of.is_some() || slots.iter().any(|slot| !it.slots.contains(slot))
            })
        };
        if to.id == myself.id && replaced.is_some() {
            SlotChange::Promoted
        } else if self.was_told(&["SETSLOT"]) || self.logged.has_assigned_slot {
            SlotChange::SetSlot
        } else if self.was_told(&["ADDSLOTS", "ADDSLOTSRANGE"]) {
            SlotChange::Operator
        } else if to.id == myself.id {
            from.map_or(SlotChange::FoundKeys, |_| SlotChange::Migrated)
        } else if from.is_none_or(was_given_up) || self.unclaimed.has_any(slots) {
            SlotChange::ClaimedFree
        } else if !self.is_claimed_by(to, slots) {
            // A replica gets `SETSLOT` from its master.
            SlotChange::SetSlot
        } else {
            SlotChange::Claimed
        }
    }

    /// Whether the node has read a packet that gives slots to this owner.
    fn is_claimed_by(&self, owner: &SavedNode, slots: &SlotSet) -> bool {
        let claim = self.last_packets.get(&owner.id);
        self.updates.contains(&owner.id)
            || claim.is_some_and(|it| slots.iter().all(|slot| it.0.slots.contains(slot)))
    }

    fn why_follows(&self, before: &SavedNode, new: &Table) -> RoleChange {
        match before.replica_of.and_then(|master| new.nodes.get(&master)) {
            _ if self.was_told(&["REPLICATE"]) => RoleChange::Operator,
            Some(master) if !is_master(master) => RoleChange::SubReplica,
            Some(master) if !master.slots.is_empty() => RoleChange::ReplicaMigration,
            Some(_) | None => RoleChange::SlotsTaken,
        }
    }
}
