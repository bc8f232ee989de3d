//! Measures how long two masters would serve the same slots.
//!
//! A node would serve a slot if its process runs, its cluster state is ok, and it is a master that
//! owns the slot according to its own view. Two such nodes are legal for a while, under different
//! config epochs. But writes are lost if both acknowledge some, so `dual-master-time` measures that.

use redrill_node::{Fact, SlotRange};

use super::cluster_model::{ClusterModel, Process};
use super::served_slots::ServedSlots;
use super::slot_map::overlap;
use crate::log::trace::{Event, Header, NodeNumber, Outcome, Phase, Record};

pub(super) struct DualMasterTracker {
    served: ServedSlots,
    measuring: bool,
    open: Vec<OpenDualMaster>,
    longest_us: u64,
}

struct OpenDualMaster {
    nodes: (NodeNumber, NodeNumber),
    slots: Vec<SlotRange>,
    /// The first and the last write of each.
    acknowledged: [Option<(u64, u64)>; 2],
}

impl DualMasterTracker {
    pub(super) fn new(header: &Header) -> Self {
        Self {
            served: ServedSlots::new(header),
            measuring: false,
            open: Vec::new(),
            longest_us: 0,
        }
    }

    /// Handles a record that `cluster` already includes.
    pub(super) fn observe(&mut self, cluster: &ClusterModel<'_>, record: &Record) {
        let at_us = record.at_us;
        if let Event::Operation(operation) = &record.event {
            if !self.open.is_empty()
                && operation.outcome == Outcome::Ok
                && let (Some(node), Some(_)) = (operation.node, operation.write())
            {
                self.acknowledged(node, operation.slot, at_us);
            }
        } else if let Event::Node { node, fact } = &record.event {
            if changes_service(fact) {
                self.update(cluster, *node);
            }
        } else if let Event::Process { node, .. } = &record.event {
            self.update(cluster, *node);
        } else if record.event.begins(Phase::Disturb) {
            self.measuring = true;
        } else if record.event.begins(Phase::Audit) || record.event.begins(Phase::Done) {
            self.end();
        }
    }

    /// The longest time in which two masters acknowledged writes to the same slots.
    pub(super) fn finish(mut self) -> u64 {
        self.end();
        self.longest_us
    }

    fn end(&mut self) {
        for dual in std::mem::take(&mut self.open) {
            self.close(&dual);
        }
        self.measuring = false;
    }

    fn update(&mut self, cluster: &ClusterModel<'_>, node: NodeNumber) {
        let Some(now) = cluster.node(node) else {
            return;
        };
        let serves = now.process == Process::Running && now.state_ok && now.replica_of.is_none();
        if self.served.update(cluster, node, serves).is_some() {
            self.update_duals(cluster, node);
        }
    }

    fn update_duals(&mut self, cluster: &ClusterModel<'_>, node: NodeNumber) {
        let mut kept = Vec::with_capacity(self.open.len());
        let mut ended = Vec::new();
        for dual in std::mem::take(&mut self.open) {
            let concerned = dual.nodes.0 == node || dual.nodes.1 == node;
            if concerned && self.shared(dual.nodes.0, dual.nodes.1) != dual.slots {
                ended.push(dual);
            } else {
                kept.push(dual);
            }
        }
        self.open = kept;
        for dual in ended {
            self.close(&dual);
        }
        if self.served.of(node).is_empty() || !self.measuring {
            return;
        }
        for (other, _) in cluster.nodes() {
            let slots = self.shared(other, node);
            let known = self
                .open
                .iter()
                .any(|dual| dual.nodes == (other, node) || dual.nodes == (node, other));
            if other == node || slots.is_empty() || known {
                continue;
            }
            self.open.push(OpenDualMaster {
                nodes: (other, node),
                slots,
                acknowledged: [None; 2],
            });
        }
    }

    fn shared(&self, one: NodeNumber, other: NodeNumber) -> Vec<SlotRange> {
        let mut shared = Vec::new();
        for mine in self.served.of(one) {
            for theirs in self.served.of(other) {
                shared.extend(overlap(*mine, *theirs));
            }
        }
        shared
    }

    fn acknowledged(&mut self, node: NodeNumber, slot: u16, at_us: u64) {
        for dual in &mut self.open {
            let side = if dual.nodes.0 == node {
                0
            } else if dual.nodes.1 == node {
                1
            } else {
                continue;
            };
            if dual
                .slots
                .iter()
                .any(|slots| (slots.first..=slots.last).contains(&slot))
            {
                let first_us = dual.acknowledged[side].map_or(at_us, |(first_us, _)| first_us);
                dual.acknowledged[side] = Some((first_us, at_us));
            }
        }
    }

    /// From the first write of the master that began later to the last write of the one that stopped earlier.
    fn close(&mut self, dual: &OpenDualMaster) {
        if let [Some((first_one, last_one)), Some((first_other, last_other))] = dual.acknowledged {
            let both_us = (last_one.min(last_other)).saturating_sub(first_one.max(first_other));
            self.longest_us = self.longest_us.max(both_us);
        }
    }
}

/// Whether a fact can change which slots a node would serve.
const fn changes_service(fact: &Fact) -> bool {
    matches!(
        fact,
        Fact::ClusterState { .. }
            | Fact::SlotsOwned { .. }
            | Fact::Role { .. }
            | Fact::Started { .. }
            | Fact::PeerRole { .. }
            | Fact::NodeRemoved { .. }
    )
}

#[cfg(test)]
mod tests {
    use super::super::test_log::Log;
    use super::*;
    use crate::log::trace::{PauseKind, ProcessChange};
    use crate::scenario::CrashKind;

    #[test]
    fn a_master_that_resumes_after_its_replacement_overlaps_with_it() {
        let mut log = Log::formed();
        log.at(20_000)
            .process("m1", ProcessChange::Stalled(PauseKind::Sigstop));
        log.later(1600).agree_on_failure("m1").elect_r1(100);
        log.at(25_000).process("m1", ProcessChange::Resumed);
        for (at_ms, node, write) in [
            (25_010, "m1", 1),
            (25_020, "r1", 2),
            (25_030, "m1", 3),
            (25_035, "r1", 4),
        ] {
            log.at(at_ms)
                .operation(write, Some(write), node, 1, Outcome::Ok);
        }
        log.at(25_050).m1_follows_r1();
        assert_eq!(log.converge_and_check().dual_master_us, 10_000);
    }

    #[test]
    fn a_killed_master_does_not_overlap_with_its_successor() {
        let mut log = Log::formed();
        log.at(19_000).operation(1, Some(1), "m1", 1, Outcome::Ok);
        log.at(20_000).crash("m1", CrashKind::Kill);
        log.later(1600).agree_on_failure("m1").elect_r1(100);
        for write in [2, 3] {
            log.later(10)
                .operation(write, Some(write), "r1", 1, Outcome::Ok);
        }
        assert_eq!(log.converge_and_check().dual_master_us, 0);
    }
}
