//! P: a node starts again with the role, the slots and the config epoch that it had.
//!
//! Otherwise a promoted replica comes back as a replica, and its slots have no master. A power loss can undo unsynced
//! changes, so after one we check only a config epoch that the node has raised itself.

use litemap::LiteMap;
use redrill_node::{EpochChange, Fact, SlotClaim, SlotRange};

use super::duties::{Duties, Duty, TURN_US};
use super::{Check, Checker, ClusterModel, Findings};
use crate::log::trace::{Event, FaultKind, NodeNumber, ProcessChange, Record};
use crate::scenario::CrashKind;

#[derive(Default)]
pub(super) struct Restarts {
    /// When each node last changed its role, its slots or its config epoch.
    changed_us: LiteMap<NodeNumber, u64>,
    /// The config epoch that each process has synced.
    synced: LiteMap<NodeNumber, u64>,
    ended: LiteMap<NodeNumber, Saved>,
    duties: Duties<Saved>,
}

#[derive(Default)]
struct Saved {
    is_replica: bool,
    /// Of a master.
    config_epoch: Option<u64>,
    slots: Vec<SlotRange>,
}

impl Checker for Restarts {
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
        if let Event::Process {
            node,
            change: ProcessChange::Crashed(how),
        } = &record.event
        {
            let saved = self.saved(cluster, *node, *how, record.at_us);
            self.ended.insert(*node, saved.unwrap_or_default());
        }
        let Event::Node { node, fact } = &record.event else {
            return;
        };
        if let Fact::Started { restored, .. } = fact {
            self.synced.remove(node);
            if let Some(saved) = self.ended.remove(node).filter(|_| *restored) {
                self.duties.add(*node, (index, record.at_us), saved);
            }
        } else if let Fact::Role { .. } | Fact::SlotsOwned { .. } | Fact::ConfigEpoch { .. } = fact
        {
            self.changed_us.insert(*node, record.at_us);
        } else if let Fact::PacketRead { packet } = fact
            && let Some(claim) = &packet.claim
            && takes_slots(cluster, claim, *node)
        {
            // A real server can end in the turn in which it reads this, before we see its table again.
            self.changed_us.insert(*node, record.at_us);
        }
        if let Fact::ConfigEpoch { epoch, why } = fact
            && !matches!(why, EpochChange::Restored | EpochChange::Operator)
        {
            self.synced.insert(*node, *epoch);
        }
    }
}

impl Restarts {
    /// What a node that ends now must have saved.
    fn saved(
        &self,
        cluster: &ClusterModel<'_>,
        node: NodeNumber,
        how: CrashKind,
        now_us: u64,
    ) -> Option<Saved> {
        let (model, changed_us) = (cluster.node(node)?, *self.changed_us.get(&node)?);
        let mut faults = cluster.connectivity.active().iter();
        if changed_us + TURN_US > now_us
            || !cluster.keeps_time_since(node, now_us - TURN_US)
            || faults.any(|it| it.fault == FaultKind::FullDisk)
        {
            return None;
        }
        let is_replica = model.replica_of.is_some();
        Some(match how {
            CrashKind::PowerOff => Saved {
                config_epoch: self.synced.get(&node).copied().filter(|_| !is_replica),
                ..Saved::default()
            },
            CrashKind::Kill | CrashKind::Shutdown => Saved {
                is_replica,
                config_epoch: (!is_replica).then_some(model.config_epoch),
                slots: model.view.slots.ranges_of(node).collect(),
            },
        })
    }
}

/// Whether a claim has a slot of this node, and a higher config epoch.
fn takes_slots(cluster: &ClusterModel<'_>, claim: &SlotClaim, node: NodeNumber) -> bool {
    let Some(model) = cluster.node(node) else {
        return false;
    };
    let mut pieces = (claim.slots.iter()).flat_map(|slots| model.view.slots.pieces(*slots));
    claim.epoch > model.config_epoch && pieces.any(|(_, owner)| owner == Some(node))
}

fn check(cluster: &ClusterModel<'_>, duty: &Duty<Saved>, findings: &mut Findings) {
    let (node, saved) = (duty.node, &duty.what);
    let Some(now) = cluster
        .node(node)
        .filter(|_| !cluster.membership.has_left(node))
    else {
        return;
    };
    let mut pieces = saved.slots.iter().flat_map(|it| now.view.slots.pieces(*it));
    let how = if saved.is_replica && now.replica_of.is_none() {
        "as a master, although it had been a replica"
    } else if pieces.any(|(_, owner)| owner != Some(node)) {
        "without slots that it had owned"
    } else if saved.config_epoch > Some(now.config_epoch) {
        "with a lower config epoch than it had had"
    } else {
        return;
    };
    let words = format!("{} started again {how}", cluster.name(node));
    findings.violation(
        Check::RoleIsSaved,
        duty.at_us,
        &[node],
        &[duty.index],
        words,
    );
}

#[cfg(test)]
mod tests {
    use redrill_node::{MessageKind, SlotChange};

    use super::super::test_log::{Log, THIRDS, id, whole};
    use super::super::test_packets::claim;
    use super::*;

    /// `r1` ends this long after its promotion, and starts as a replica.
    fn forgets(after_ms: u64, how: CrashKind) -> String {
        let mut log = Log::with_packets(&[]);
        log.takes_over("r1", "m1", 4, &[])
            .later(after_ms)
            .crash("r1", how);
        log.later(100).start("r1", whole()).said(Check::RoleIsSaved)
    }

    #[test]
    fn a_promotion_survives_a_kill_and_a_power_loss() {
        assert_eq!(
            forgets(300, CrashKind::Kill),
            "r1 started again without slots that it had owned"
        );
        assert!(forgets(300, CrashKind::PowerOff).contains("with a lower config epoch"));
    }

    #[test]
    fn a_master_may_start_without_its_slots_only_if_it_had_heard_of_its_successor() {
        let restart = |has_heard: bool| {
            let mut log = Log::with_packets(&[]);
            log.later(300).takes_over("r1", "m1", 4, &[]);
            if has_heard {
                log.reads("m1", claim(MessageKind::Pong, "r1", "r1", 4));
            }
            log.crash("m1", CrashKind::Shutdown)
                .later(100)
                .start("m1", whole());
            log.owned("m1", Some(id("r1")), 4, THIRDS[0], SlotChange::Restored);
            // A replica saves no config epoch of its own.
            let (epoch, why) = (0, EpochChange::Restored);
            log.fact("m1", Fact::ConfigEpoch { epoch, why });
            log.said(Check::RoleIsSaved)
        };
        assert_eq!(restart(true), "");
        assert!(restart(false).contains("without slots"));
    }

    #[test]
    fn a_node_may_end_before_it_has_saved() {
        assert_eq!(forgets(1, CrashKind::Kill), "");
    }
}
