//! The node table of a server, and the facts that two of its versions differ by.

use std::collections::BTreeMap;

use litemap::LiteMap;
use redrill_node::{
    Body, EpochChange, Fact, KnownNode, Message, NodeFlags, NodeId, RoleChange, SavedNode,
    SlotChange, SlotMigration, SlotSet, StateReason,
};

use super::failures::mark_of;
use crate::judge::succession::quorum;

pub(super) struct Table {
    /// Without handshakes, whose ids are placeholders.
    pub(super) nodes: LiteMap<NodeId, SavedNode>,
    myself: SavedNode,
    pub(super) current_epoch: u64,
    pub(super) has_handshake: bool,
}

impl Table {
    pub(super) fn new(nodes: &[SavedNode], current_epoch: u64) -> Option<Self> {
        let members = nodes
            .iter()
            .filter(|it| !it.flags.contains(NodeFlags::HANDSHAKE));
        Some(Self {
            myself: nodes
                .iter()
                .find(|it| it.flags.contains(NodeFlags::MYSELF))?
                .clone(),
            nodes: members.map(|node| (node.id, node.clone())).collect(),
            current_epoch,
            has_handshake: nodes
                .iter()
                .any(|it| it.flags.contains(NodeFlags::HANDSHAKE)),
        })
    }

    pub(super) const fn myself(&self) -> &SavedNode {
        &self.myself
    }

    pub(super) fn peers(&self) -> impl Iterator<Item = &SavedNode> {
        self.nodes.values().filter(|it| it.id != self.myself.id)
    }

    fn owners(&self) -> impl Iterator<Item = &SavedNode> {
        self.nodes.values().filter(|it| !it.slots.is_empty())
    }

    pub(super) fn quorum(&self) -> u16 {
        quorum(self.owners().filter(|it| is_master(it)).count()) as u16
    }

    /// Whether a packet says only what the table has already.
    pub(super) fn agrees_with(&self, message: &Message) -> bool {
        let (header, Body::Ping(ping) | Body::Pong(ping)) = (&message.header, &message.body) else {
            return false;
        };
        let Some(sender) = self.nodes.get(&header.sender) else {
            return false;
        };
        let has_same_claim =
            sender.config_epoch == header.config_epoch && sender.slots == header.slots;
        let collides = is_master(&self.myself) && self.myself.config_epoch == header.config_epoch;
        (sender.replica_of, mark_of(sender)) == (header.replica_of, None)
            && (header.replica_of.is_some() || has_same_claim && !collides)
            && header.current_epoch <= self.current_epoch
            && ping.forgotten.is_empty()
            && (ping.gossip.entries().iter()).all(|it| self.nodes.contains_key(&it.node))
    }

    /// What a node records when it starts with this table.
    pub(super) fn restored(&self, facts: &mut Vec<Fact>) {
        let known = self.peers().map(|it| KnownNode {
            id: it.id,
            replica_of: it.replica_of,
            suspected: mark_of(it) == Some(NodeFlags::PFAIL),
            failed: mark_of(it) == Some(NodeFlags::FAIL),
        });
        facts.push(Fact::KnownNodes {
            nodes: known.collect(),
        });
        let (replica_of, why) = (self.myself.replica_of, RoleChange::Start);
        facts.push(Fact::Role { replica_of, why });
        if is_master(&self.myself) {
            let (epoch, why) = (self.myself.config_epoch, EpochChange::Restored);
            facts.push(Fact::ConfigEpoch { epoch, why });
        }
        facts.extend(
            self.owners()
                .map(|it| owned(Some(it), &it.slots, SlotChange::Restored)),
        );
    }

    /// The changes of the peers' roles and addresses.
    pub(super) fn peer_changes(&self, old: &Self, facts: &mut Vec<Fact>) {
        for peer in self.peers() {
            let (node, replica_of, before) = (peer.id, peer.replica_of, old.nodes.get(&peer.id));
            if before.is_none() {
                let [suspected, failed] =
                    [NodeFlags::PFAIL, NodeFlags::FAIL].map(|it| mark_of(peer) == Some(it));
                facts.push(Fact::NodeAdded {
                    node,
                    suspected,
                    failed,
                });
            }
            // A replica whose master was forgotten has none.
            let is_known = replica_of.is_some() || is_master(peer);
            if is_known
                && before.is_none_or(|it| {
                    (it.replica_of, is_master(it)) != (replica_of, is_master(peer))
                })
            {
                facts.push(Fact::PeerRole { node, replica_of });
            }
            if before.is_some_and(|it| it.address != peer.address && peer.address.ip.is_some()) {
                facts.push(Fact::AddressUpdated { node });
            }
        }
    }

    /// The slots that have changed their owner. `why` gets the old owner, the new one and the slots.
    pub(super) fn slot_changes(
        &self,
        old: &Self,
        why: impl Fn(Option<&SavedNode>, &SavedNode, &SlotSet) -> SlotChange,
        facts: &mut Vec<Fact>,
    ) {
        let has_changed = |one: &&SavedNode, other: &Self| {
            other
                .nodes
                .get(&one.id)
                .is_none_or(|it| it.slots != one.slots)
        };
        let mut lost: Vec<(&SavedNode, SlotSet)> =
            (old.owners().filter(|it| has_changed(it, self)))
                .map(|it| (it, without(&it.slots, self.nodes.get(&it.id))))
                .collect();
        for owner in self.owners().filter(|it| has_changed(it, old)) {
            let mut free = without(&owner.slots, old.nodes.get(&owner.id));
            for (before, slots) in &mut lost {
                let moved: SlotSet = slots.iter().filter(|slot| free.contains(*slot)).collect();
                if !moved.is_empty() {
                    facts.push(owned(Some(owner), &moved, why(Some(before), owner, &moved)));
                    free.remove_all(&moved);
                    slots.remove_all(&moved);
                }
            }
            facts.extend(
                (!free.is_empty()).then(|| owned(Some(owner), &free, why(None, owner, &free))),
            );
        }
        let unowned = lost.iter().filter(|(_, slots)| !slots.is_empty());
        facts.extend(unowned.map(|(_, slots)| owned(None, slots, SlotChange::OwnerGone)));
    }

    /// The slots that have begun or ended to move.
    pub(super) fn migration_changes(&self, old: &Self, facts: &mut Vec<Fact>) {
        let [before, now] = [old, self].map(|table| {
            let migrating = table
                .myself
                .migrating
                .iter()
                .map(|(slot, to)| (*slot, SlotMigration::Migrating(*to)));
            let importing = table
                .myself
                .importing
                .iter()
                .map(|(slot, from)| (*slot, SlotMigration::Importing(*from)));
            BTreeMap::from_iter(migrating.chain(importing))
        });
        let ended = before
            .keys()
            .filter(|slot| !now.contains_key(slot))
            .map(|slot| (slot, &SlotMigration::Stable));
        let begun = now
            .iter()
            .filter(|(slot, state)| before.get(slot) != Some(state));
        facts.extend(
            ended
                .chain(begun)
                .map(|(&slot, &state)| Fact::SlotMigration { slot, state }),
        );
    }

    /// Why a node with this table is in state fail.
    pub(super) fn why_down(&self) -> StateReason {
        let reachable = self
            .owners()
            .filter(|it| is_master(it) && mark_of(it).is_none());
        if reachable.count() < self.quorum().into() {
            StateReason::Minority
        } else if self.owners().any(|it| mark_of(it) == Some(NodeFlags::FAIL)) {
            StateReason::SlotOwnerFailed
        } else {
            StateReason::SlotUnowned
        }
    }
}

pub(super) const fn is_master(node: &SavedNode) -> bool {
    node.flags.contains(NodeFlags::MASTER)
}

fn without(slots: &SlotSet, those_of: Option<&SavedNode>) -> SlotSet {
    let mut rest = slots.clone();
    those_of
        .into_iter()
        .for_each(|node| rest.remove_all(&node.slots));
    rest
}

fn owned(owner: Option<&SavedNode>, slots: &SlotSet, why: SlotChange) -> Fact {
    Fact::SlotsOwned {
        owner: owner.map(|it| it.id),
        epoch: owner.map_or(0, |it| it.config_epoch),
        slots: slots.ranges().into(),
        why,
    }
}
