//! S: if a master loses its last slot to another one, it and its replicas replicate that one, and stay replicas.
//!
//! Otherwise the shard has fewer replicas after each failover, and looks healthy. With `cluster-allow-replica-migration no`
//! this holds only for a failover.

use litemap::LiteMap;
use redrill_node::{Fact, RoleChange, SlotChange};

use super::duties::{Duties, Duty};
use super::operator_commands::Place;
use super::slot_map::slot_count;
use super::{Check, Checker, ClusterModel, Findings};
use crate::log::trace::{Event, NodeNumber, Record};

#[derive(Default)]
pub(super) struct Successors {
    /// The old and the new master.
    duties: Duties<[NodeNumber; 2]>,
    /// The last duty of each node.
    latest: LiteMap<NodeNumber, [NodeNumber; 2]>,
    /// The master that each node has last replaced, and the config epoch that it got.
    promotions: LiteMap<NodeNumber, (Option<NodeNumber>, u64)>,
    /// After a reshard, a node cannot tell a failover from the move of a last slot.
    has_moved_slots: bool,
}

impl Checker for Successors {
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        record: &Record,
        findings: &mut Findings,
    ) {
        for duty in self.duties.due_before(record) {
            self.check(cluster, &duty, findings);
        }
        let Event::Node { node, fact } = &record.event else {
            return;
        };
        if let Fact::Role { why, .. } = fact {
            self.duties.meet(*node, |_| true);
            if let Some(undone) = self
                .latest
                .get(node)
                .filter(|_| *why == RoleChange::Reported)
            {
                self.duties.add(*node, (index, record.at_us), *undone);
            }
        } else if let Fact::ElectionWon { master, epoch, .. } = fact {
            let promotion = (cluster.number(*master), *epoch);
            self.promotions.insert(*node, promotion);
        } else if let Fact::SlotsOwned {
            why: SlotChange::SetSlot | SlotChange::Migrated,
            ..
        } = fact
        {
            self.has_moved_slots = true;
        } else if let Fact::SlotsOwned {
            owner: Some(owner),
            slots,
            why: SlotChange::Claimed,
            ..
        } = fact
            && let (Some(now), Some(new)) = (cluster.node(*node), cluster.member(*node, *owner))
        {
            let old = now.replica_of.unwrap_or(*node);
            let pieces = slots.iter().flat_map(|it| now.view.slots.pieces(*it));
            let taken = pieces.filter(|it| it.1 == Some(old));
            let taken: usize = taken.map(|it| slot_count(it.0)).sum();
            if taken > 0 && taken == now.view.slots.count_of(old) && old != new {
                self.duties.add(*node, (index, record.at_us), [old, new]);
                self.latest.insert(*node, [old, new]);
            }
        }
    }
}

impl Successors {
    fn check(
        &self,
        cluster: &ClusterModel<'_>,
        duty: &Duty<[NodeNumber; 2]>,
        findings: &mut Findings,
    ) {
        let (node, [old, new]) = (duty.node, duty.what);
        let (Some(now), Some(config)) = (cluster.node(node), cluster.config_of(node)) else {
            return;
        };
        let promotion = (Some(old), now.view.peer(new).config_epoch);
        let commands = &cluster.operator_commands;
        let shard = Place {
            slot: None,
            nodes: &[node, old, new],
            since_us: 0,
        };
        let is_failover = self.promotions.get(&new) == Some(&promotion)
            && !self.has_moved_slots
            && !commands.has_assigned(shard)
            && !shard
                .nodes
                .iter()
                .any(|node| commands.has_redirected(*node));
        if is_failover || config.cluster_allow_replica_migration {
            let [name, loser, winner] = [node, old, new].map(|it| cluster.name(it));
            let words = format!(
                "{name} learned that {winner} has taken the last slot of {loser}, but is not its replica"
            );
            findings.violation(
                Check::Successor,
                duty.at_us,
                &[node, new],
                &[duty.index],
                words,
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::test_log::{Log, THIRDS, id};
    use super::*;

    fn stays_master(directives: &[(&str, &str)]) -> String {
        let mut log = Log::with_packets(directives);
        log.owned("m1", Some(id("m2")), 4, THIRDS[0], SlotChange::Claimed);
        log.said(Check::Successor)
    }

    #[test]
    fn a_master_without_slots_replicates_their_new_owner() {
        assert_eq!(
            stays_master(&[]),
            "m1 learned that m2 has taken the last slot of m1, but is not its replica"
        );
        assert_eq!(
            Log::with_packets(&[])
                .m1_follows_r1()
                .said(Check::Successor),
            ""
        );
    }

    #[test]
    fn without_migration_it_follows_its_elected_replica_unless_slots_have_moved() {
        let said = |why| {
            let mut log = Log::with_packets(&[("cluster-allow-replica-migration", "no")]);
            log.owned("m2", Some(id("m2")), 2, THIRDS[1], why);
            log.wins("r1", "m1", 4, redrill_node::FailoverKind::Automatic, 0);
            log.takes_over("r1", "m1", 4, &["m1"]);
            log.said(Check::Successor)
        };
        assert_ne!(said(SlotChange::Claimed), "");
        assert_eq!(said(SlotChange::SetSlot), "");
        assert_eq!(said(SlotChange::Migrated), "");
    }

    #[test]
    fn it_stays_an_empty_master_if_replicas_may_not_migrate() {
        assert_eq!(
            stays_master(&[("cluster-allow-replica-migration", "no")]),
            ""
        );
    }
}
