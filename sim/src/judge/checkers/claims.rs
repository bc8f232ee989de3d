//! S: a node that reads a claim with a higher config epoch gives the slots to the claimant, also its own ones.
//!
//! This is the bound of A2: a master that was replaced stops in the turn in which it reads that
//! (`clusterUpdateSlotsConfigWith`). We judge pings and UPDATE messages. A pong may end a handshake, and then its slots
//! do not count.

use std::collections::BTreeSet;

use litemap::LiteMap;
use redrill_node::{Fact, MessageKind, Packet, SlotClaim, SlotMigration, SlotRange};
use rustc_hash::FxHashMap;

use super::duties::{Duties, Duty};
use super::{Check, Checker, ClusterModel, Findings, describe_slots};
use crate::log::trace::{Event, NodeNumber, Record};

#[derive(Default)]
pub(super) struct Claims {
    duties: Duties<Takeover>,
    /// By reader and sender, the highest config epoch in a header. An UPDATE counts only if its epoch is higher.
    heard: FxHashMap<(NodeNumber, NodeNumber), u64>,
    /// The current epoch with which each node started. It may have heard of all config epochs up to that one.
    started_with: LiteMap<NodeNumber, u64>,
    /// Up to Redis 7.2, a node ignores claims for a slot that it imports.
    imported: BTreeSet<u16>,
}

struct Takeover {
    kind: MessageKind,
    slots: SlotRange,
    from: NodeNumber,
    to: NodeNumber,
    epoch: u64,
}

impl Checker for Claims {
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        record: &Record,
        findings: &mut Findings,
    ) {
        for duty in self.duties.due_before(record) {
            check(cluster, &duty, findings);
        }
        let Event::Node { node, fact } = &record.event else {
            return;
        };
        if let Fact::PacketRead { packet } = fact
            && let Some(sender) = cluster.member(*node, packet.sender)
        {
            let heard = self.heard.entry((*node, sender)).or_default();
            *heard = packet.config_epoch.max(*heard);
            if let Some(takeover) = self.takeover(cluster, *node, packet) {
                self.duties.add(*node, (index, record.at_us), takeover);
            }
        } else if let Fact::Started { current_epoch, .. } = fact {
            self.started_with.insert(*node, *current_epoch);
        } else if let Fact::SlotMigration {
            slot,
            state: SlotMigration::Importing(_),
        } = fact
        {
            self.imported.insert(*slot);
        }
    }
}

impl Claims {
    /// The first slots that a packet takes from their owner.
    fn takeover(
        &self,
        cluster: &ClusterModel<'_>,
        reader: NodeNumber,
        packet: &Packet,
    ) -> Option<Takeover> {
        let SlotClaim {
            owner,
            epoch,
            slots,
        } = packet.claim.as_ref()?;
        let (kind, epoch, view) = (packet.kind, *epoch, &cluster.node(reader)?.view);
        let to = cluster.member(reader, *owner)?;
        let known = [Some(to), view.peer(to).replica_of].into_iter().flatten();
        let known = known.map(|it| view.peer(it).config_epoch);
        let heard = [
            self.heard.get(&(reader, to)),
            self.started_with.get(&reader),
        ];
        let is_news = known
            .chain(heard.into_iter().flatten().copied())
            .all(|it| it < epoch);
        if !(kind == MessageKind::Ping || kind == MessageKind::Update && is_news) {
            return None;
        }
        let mut pieces = slots.iter().flat_map(|it| view.slots.pieces(*it));
        pieces.find_map(|(slots, from)| {
            let from = from.filter(|from| *from != to)?;
            let takeover = Takeover {
                kind,
                slots,
                from,
                to,
                epoch,
            };
            let is_due = !self.imported.contains(&slots.first) && takeover.is_open(cluster, reader);
            is_due.then_some(takeover)
        })
    }
}

impl Takeover {
    /// Whether the reader has a master with a lower config epoch as the owner.
    fn is_open(&self, cluster: &ClusterModel<'_>, reader: NodeNumber) -> bool {
        cluster.node(reader).is_some_and(|now| {
            let old = now.view.peer(self.from);
            now.view.slots.owner(self.slots.first) == Some(self.from)
                && old.replica_of.is_none()
                && old.config_epoch < self.epoch
                && now.view.peer(self.to).known
                && !cluster.membership.has_left(self.from)
        })
    }
}

fn check(cluster: &ClusterModel<'_>, duty: &Duty<Takeover>, findings: &mut Findings) {
    let Takeover {
        kind,
        slots,
        from,
        to,
        epoch,
    } = duty.what;
    if duty.what.is_open(cluster, duty.node) && !findings.has(Check::Claim, duty.node) {
        let [reader, old, new] = [duty.node, from, to].map(|node| cluster.name(node));
        let packet = if kind == MessageKind::Update {
            "an UPDATE"
        } else {
            "a ping"
        };
        let words = format!(
            "{reader} read in {packet} that {new} owns {} under the higher config epoch {epoch}, but kept {old} as the owner",
            describe_slots(&[slots]),
        );
        findings.violation(
            Check::Claim,
            duty.at_us,
            &[duty.node, to],
            &[duty.index],
            words,
        );
    }
}

#[cfg(test)]
mod tests {
    use redrill_node::SlotChange;

    use super::super::test_log::{Log, THIRDS, id};
    use super::super::test_packets::claim;
    use super::*;

    fn told(epoch: u64) -> Log {
        let mut log = Log::with_packets(&[]);
        log.reads("m1", claim(MessageKind::Update, "m2", "r1", epoch));
        log
    }

    #[test]
    fn a_master_gives_up_its_slots_in_the_turn_in_which_it_reads_an_update() {
        let obeys_after = |ms| {
            let mut log = told(4);
            log.later(ms)
                .owned("m1", Some(id("r1")), 4, THIRDS[0], SlotChange::Claimed);
            log.said(Check::Claim)
        };
        assert_eq!(obeys_after(0), "");
        assert_eq!(
            obeys_after(1),
            "m1 read in an UPDATE that r1 owns slots 0-5460 under the higher config epoch 4, but kept m1 as the owner"
        );
    }

    #[test]
    fn an_update_with_an_old_epoch_changes_nothing() {
        assert_eq!(told(1).said(Check::Claim), "");
    }
}
