//! S, P: the answers of a real server show no defect.
//!
//! The world of real servers inspects them, and records what it finds. Keys in a foreign slot can be legal: an
//! operator can give a slot away without its keys, and a reshard leaves some behind if a node fails meanwhile.

use redrill_node::{Fact, SlotChange};

use super::{Check, Checker, ClusterModel, Findings};
use crate::log::defect::DefectKind;
use crate::log::trace::{Event, Phase, Record};

#[derive(Default)]
pub(super) struct Defects {
    has_reshard: bool,
    /// Whether a node has started or changed its role since the cluster formed.
    has_other_masters: bool,
}

impl Checker for Defects {
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        Record { at_us, event }: &Record,
        findings: &mut Findings,
    ) {
        if let Event::Node { fact, .. } = event {
            self.has_reshard |= matches!(
                fact,
                Fact::SlotMigration { .. }
                    | Fact::SlotsOwned {
                        why: SlotChange::SetSlot,
                        ..
                    }
            );
            self.has_other_masters |= cluster.phase() > Some(Phase::Form)
                && matches!(fact, Fact::Role { .. } | Fact::Started { .. });
        }
        let Event::Defect(defect) = event else {
            return;
        };
        let check = match defect.kind {
            DefectKind::ForeignKeys if self.may_have_left_keys(cluster) => return,
            // `CONFIG SET appendonly` does not change the file with which a server starts.
            DefectKind::SavedData if cluster.operator_commands.config_us.is_some() => return,
            DefectKind::Views
            | DefectKind::ForeignChannels
            | DefectKind::Shards
            | DefectKind::ForeignKeys
            | DefectKind::Redirect => Check::Claim,
            DefectKind::Start | DefectKind::SavedData => Check::StateFile,
        };
        let words = format!("{} {}", cluster.name(defect.node), defect.words);
        findings.violation(check, *at_us, &[defect.node], &[index], words);
    }
}

impl Defects {
    const fn may_have_left_keys(&self, cluster: &ClusterModel<'_>) -> bool {
        cluster.operator_commands.slots_us.is_some() || self.has_reshard && self.has_other_masters
    }
}

#[cfg(test)]
mod tests {
    use redrill_node::SlotMigration;

    use super::super::test_log::{Log, id, whole};
    use super::*;
    use crate::log::defect::Defect;
    use crate::scenario::CrashKind;

    fn keeps_keys(log: &mut Log) -> String {
        let (kind, words) = (DefectKind::ForeignKeys, "keeps keys".to_owned());
        let defect = Defect {
            node: 0,
            kind,
            words,
        };
        log.event(Event::Defect(Box::new(defect)))
            .said(Check::Claim)
    }

    #[test]
    fn keys_in_a_foreign_slot_are_legal_only_if_a_reshard_may_have_been_interrupted() {
        let mut log = Log::with_packets(&[]);
        let state = SlotMigration::Importing(id("m2"));
        log.fact("m1", Fact::SlotMigration { slot: 6000, state });
        assert_eq!(keeps_keys(&mut log), "m1 keeps keys");

        let mut log = Log::with_packets(&[]);
        log.fact("m1", Fact::SlotMigration { slot: 6000, state });
        log.crash("m2", CrashKind::Kill).start("m2", whole());
        assert_eq!(keeps_keys(&mut log), "");
    }
}
