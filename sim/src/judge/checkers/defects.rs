//! S, C, P: the answers of a server show no defect.
//!
//! Sessions and the world of real servers inspect them, and record what they find. Keys in a foreign slot can be legal: an
//! operator can give a slot away without its keys, and a reshard leaves some behind if a node fails meanwhile.

use litemap::LiteMap;
use redrill_node::{Fact, SLOT_COUNT, SlotChange, SlotSet};

use super::operator_commands::Place;
use super::{Check, Checker, ClusterModel, Findings};
use crate::log::defect::{Defect, DefectKind};
use crate::log::trace::{Event, NodeNumber, Phase, Record};

#[derive(Default)]
pub(super) struct Defects {
    resharded: SlotSet,
    /// Whether a node has started or changed its role since the cluster formed.
    has_other_masters: bool,
    /// When roles or slots in each node's table last changed.
    changed_us: LiteMap<NodeNumber, u64>,
}

impl Checker for Defects {
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        Record { at_us, event }: &Record,
        findings: &mut Findings,
    ) {
        if let Event::Node { node, fact } = event {
            if changes_routes(fact) {
                self.changed_us.insert(*node, *at_us);
            }
            if let Fact::SlotMigration { slot, .. } = fact {
                self.resharded.insert(*slot);
            } else if let Fact::SlotsOwned {
                why: SlotChange::SetSlot,
                slots,
                ..
            } = fact
            {
                self.resharded.insert_all(&slots.iter().collect());
            }
            self.has_other_masters |= cluster.phase() > Some(Phase::Form)
                && matches!(fact, Fact::Role { .. } | Fact::Started { .. });
        }
        let Event::Defect(defect) = event else {
            return;
        };
        let check = match defect.kind {
            _ if self.is_outdated(defect) => return,
            DefectKind::ForeignKeys if self.may_have_left_keys(cluster, defect) => return,
            DefectKind::SavedData if may_start_without_data(cluster, defect.node) => return,
            // The server lists a paused client as blocked too.
            DefectKind::ForeignWaiter if cluster.may_be_paused(defect.node, *at_us) => return,
            DefectKind::Views
            | DefectKind::ForeignWaiter
            | DefectKind::ShardSlots
            | DefectKind::EmptyShard
            | DefectKind::Address
            | DefectKind::SecondMaster
            | DefectKind::ForeignChannels
            | DefectKind::Shards
            | DefectKind::ForeignKeys
            | DefectKind::Redirect => Check::Claim,
            DefectKind::ReplicaData => Check::SameKeys,
            DefectKind::Start | DefectKind::SavedData => Check::StateFile,
            DefectKind::ExtraReply | DefectKind::Transaction => Check::LegalCommand,
        };
        let words = format!("{} {}", cluster.name(defect.node), defect.words);
        findings.violation(check, *at_us, &[defect.node], &[index], words);
    }
}

/// `CONFIG SET appendonly` does not change the file with which a server starts, and `rdb-del-sync-files` can delete it.
fn may_start_without_data(cluster: &ClusterModel<'_>, node: NodeNumber) -> bool {
    let deletes = cluster.header().config.get("rdb-del-sync-files");
    cluster
        .operator_commands
        .has_configured(node, &["append", "aof-", "rdb", "save", "dbfilename"])
        || deletes.is_some_and(|it| it == "yes")
}

const fn changes_routes(fact: &Fact) -> bool {
    matches!(
        fact,
        Fact::Role { .. } | Fact::SlotsOwned { .. } | Fact::SlotMigration { .. }
    )
}

impl Defects {
    fn is_outdated(&self, defect: &Defect) -> bool {
        defect.since_us.is_some() && self.changed_us.get(&defect.node).copied() >= defect.since_us
    }

    /// Older logs do not list the slots of a defect, so it can be about any.
    fn may_have_left_keys(&self, cluster: &ClusterModel<'_>, defect: &Defect) -> bool {
        let is_excused = |slot| {
            let place = Place {
                slot: Some(slot),
                nodes: &[defect.node],
                since_us: 0,
            };
            cluster.operator_commands.has_assigned(place)
                || self.has_other_masters && self.resharded.contains(slot)
        };
        if defect.slots.is_empty() {
            (0..SLOT_COUNT as u16).any(is_excused)
        } else {
            defect.slots.iter().copied().all(is_excused)
        }
    }
}

#[cfg(test)]
mod tests {
    use redrill_node::SlotMigration;

    use super::super::test_log::{Log, id, whole};
    use super::*;
    use crate::scenario::CrashKind;

    fn keeps_keys(log: &mut Log, slot: u16) -> String {
        let mut defect = Defect::new(0, DefectKind::ForeignKeys, "keeps keys".to_owned());
        defect.slots = vec![slot];
        log.event(Event::Defect(Box::new(defect)))
            .said(Check::Claim)
    }

    #[test]
    fn a_redirected_transaction_is_legal_only_if_the_table_has_changed_since_its_start() {
        let said = |since_us| {
            let mut log = Log::with_packets(&[]);
            let state = SlotMigration::Importing(id("m2"));
            log.fact("m1", Fact::SlotMigration { slot: 6000, state });
            let mut defect = Defect::new(0, DefectKind::Transaction, "redirects".to_owned());
            defect.since_us = Some(since_us);
            log.event(Event::Defect(Box::new(defect)))
                .said(Check::LegalCommand)
        };
        assert_eq!(said(0), "");
        assert_eq!(said(u64::MAX), "m1 redirects");
    }

    #[test]
    fn keys_in_a_foreign_slot_are_legal_only_if_a_reshard_may_have_been_interrupted() {
        let mut log = Log::with_packets(&[]);
        let state = SlotMigration::Importing(id("m2"));
        log.fact("m1", Fact::SlotMigration { slot: 6000, state });
        assert_eq!(keeps_keys(&mut log, 6000), "m1 keeps keys");

        let mut log = Log::with_packets(&[]);
        log.fact("m1", Fact::SlotMigration { slot: 6000, state });
        log.crash("m2", CrashKind::Kill).start("m2", whole());
        assert_eq!(keeps_keys(&mut log, 6000), "");
        assert_eq!(keeps_keys(&mut log, 6001), "m1 keeps keys");
    }
}
