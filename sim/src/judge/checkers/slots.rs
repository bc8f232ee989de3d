//! S: a slot moves only to a node with a higher config epoch.
//!
//! Upstream: `clusterUpdateSlotsConfigWith` gives a slot to a claimant if the slot has no owner, if
//! its owner has left it out of a claim ([`SlotChange::ClaimedFree`]), or if its owner has a lower config epoch. A promoted
//! replica takes the slots of its master under a new, higher epoch.
//!
//! Reads `SlotsOwned` of all nodes. Whether all slots have one owner in the end is a question of health (`exam.rs`).

use redrill_node::{Fact, SlotChange, SlotRange};

use super::slot_map::describe_slots;
use super::{Check, Checker, ClusterModel, Findings};
use crate::log::trace::{Event, NodeNumber, Record};

#[derive(Default)]
pub(super) struct Slots;

impl Checker for Slots {
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        record: &Record,
        findings: &mut Findings,
    ) {
        if let Event::Node {
            node,
            fact:
                Fact::SlotsOwned {
                    owner,
                    epoch,
                    slots,
                    why,
                },
        } = &record.event
        {
            let owner = owner.and_then(|id| cluster.number(id));
            let moves = matches!(
                why,
                SlotChange::Claimed | SlotChange::Promoted | SlotChange::Migrated
            );
            if let Some(owner) = owner.filter(|_| moves) {
                let change = Change {
                    node: *node,
                    owner,
                    epoch: *epoch,
                    index,
                    at_us: record.at_us,
                };
                check_move(cluster, &change, slots, findings);
            }
        }
    }
}

struct Change {
    node: NodeNumber,
    owner: NodeNumber,
    epoch: u64,
    index: usize,
    at_us: u64,
}

fn check_move(
    cluster: &ClusterModel<'_>,
    change: &Change,
    slots: &[SlotRange],
    findings: &mut Findings,
) {
    let Some(view) = cluster.node(change.node).map(|node| &node.view) else {
        return;
    };
    let mut wrong: Vec<(NodeNumber, Vec<SlotRange>)> = Vec::new();
    for (piece, before) in slots.iter().flat_map(|range| view.slots.pieces(*range)) {
        let Some(before) = before.filter(|before| *before != change.owner) else {
            continue;
        };
        // A node that lost its files has a new id with other epochs, and the slots belong to the old one.
        let is_other_node = cluster.membership.has_left(before);
        if is_other_node || change.epoch > view.peer(before).config_epoch {
            continue;
        }
        match wrong.iter_mut().find(|(owner, _)| *owner == before) {
            Some((_, pieces)) => pieces.push(piece),
            None => wrong.push((before, vec![piece])),
        }
    }
    for (before, pieces) in wrong {
        let words = format!(
            "in the view of {}, {} moved from {} (config epoch {}) to {} (config epoch {}), which is not higher",
            cluster.name(change.node),
            describe_slots(&pieces),
            cluster.name(before),
            view.peer(before).config_epoch,
            cluster.name(change.owner),
            change.epoch,
        );
        let nodes = [change.node, before, change.owner];
        findings.violation(
            Check::SlotMove,
            change.at_us,
            &nodes,
            &[change.index],
            words,
        );
    }
}

#[cfg(test)]
mod tests {
    use redrill_node::NodeId;

    use super::super::Invariant;
    use super::super::test_log::{Log, THIRDS, assert_breaks, assert_valid, id, whole};
    use super::*;
    use crate::scenario::CrashKind;

    /// `r1` replaced `m1` under epoch 4, and `m1` came back and learned it.
    fn failed_over() -> Log {
        let mut log = Log::formed();
        log.at(6000).crash("m1", CrashKind::Kill);
        log.later(1600).agree_on_failure("m1").elect_r1(100);
        log.later(1000).start("m1", whole());
        log.later(10).m1_follows_r1();
        log
    }

    fn claimed(log: &mut Log, viewer: &str, owner: NodeId, epoch: u64) {
        log.owned(viewer, Some(owner), epoch, THIRDS[0], SlotChange::Claimed);
    }

    #[test]
    fn a_failover_moves_slots_to_a_higher_epoch() {
        assert_valid(&failed_over().converge_and_check());
    }

    #[test]
    fn slots_that_move_to_an_older_epoch_are_flagged() {
        let mut log = failed_over();
        claimed(&mut log, "m2", id("m1"), 1);
        claimed(&mut log, "m2", id("r1"), 4);
        let words =
            "in the view of m2, slots 0-5460 moved from r1 (config epoch 4) to m1 (config epoch 1)";
        assert_breaks(&log.converge_and_check(), Invariant::S, words);
    }

    #[test]
    fn an_equal_epoch_is_not_higher() {
        let mut log = Log::formed();
        claimed(&mut log, "m2", id("m3"), 1);
        claimed(&mut log, "m2", id("m1"), 5);
        assert_breaks(
            &log.converge_and_check(),
            Invariant::S,
            "which is not higher",
        );
    }

    #[test]
    fn slots_that_their_owner_no_longer_claims_may_move_to_any_epoch() {
        let mut log = failed_over();
        let owner = Some(id("m1"));
        log.owned("m2", owner, 1, THIRDS[0], SlotChange::ClaimedFree);
        claimed(&mut log, "m2", id("r1"), 4);
        assert_valid(&log.converge_and_check());
    }

    #[test]
    fn a_promotion_without_a_new_epoch_is_flagged() {
        let mut log = Log::formed();
        log.owned("r1", Some(id("r1")), 0, THIRDS[0], SlotChange::Promoted);
        log.later(1)
            .owned("r1", Some(id("m1")), 1, THIRDS[0], SlotChange::SetSlot);
        assert_breaks(
            &log.converge_and_check(),
            Invariant::S,
            "to r1 (config epoch 0)",
        );
    }
}
