//! W: a node serves no clients if it must be in state fail. L: it refuses none if it must be in state ok.
//!
//! The state must be fail if less than a quorum of the masters with slots are reachable, or, with
//! `cluster-require-full-coverage`, if a slot has no owner or its owner is marked FAIL (`clusterUpdateState`). A node
//! computes that in the event loop turn in which its view of the cluster changes. So we look at nodes whose view has
//! not changed for a while, and compute the state again.

use redrill_node::Fact;

use super::cluster_model::NodeModel;
use super::{Check, Checker, ClusterModel, Findings};
use crate::judge::succession::quorum;
use crate::log::trace::{Event, NodeNumber, Operation, Outcome, Record};

/// Time for a cron and a long event loop turn, µs.
const FAIL_WITHIN_US: u64 = 1_000_000;

/// After a start, a master stays in state fail for 2 s, and after a minority for up to 5 s. The rest is as above, µs.
const OK_WITHIN_US: u64 = 6_000_000;

pub(super) struct ClusterStates {
    nodes: Vec<QuietTime>,
}

/// A time in which neither the view of a node nor its cluster state changed.
#[derive(Clone, Copy, Default)]
struct QuietTime {
    since_us: u64,
    /// The first operation that the node answered after [`FAIL_WITHIN_US`]: the index and time of its record.
    served: Option<(usize, u64)>,
    /// The first one that it refused with `CLUSTERDOWN` after [`OK_WITHIN_US`].
    refused: Option<(usize, u64)>,
}

impl ClusterStates {
    pub(super) fn new(nodes: usize) -> Self {
        Self {
            nodes: vec![QuietTime::default(); nodes],
        }
    }
}

impl Checker for ClusterStates {
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        record: &Record,
        findings: &mut Findings,
    ) {
        let at_us = record.at_us;
        if let Event::Operation(operation) = &record.event {
            self.replied(operation, index, at_us);
        }
        if let Event::Node { node, fact } = &record.event
            && changes_state(fact)
        {
            self.changed(cluster, *node, at_us, findings);
        } else if let Event::Process { node, .. } = &record.event {
            self.changed(cluster, *node, at_us, findings);
        }
    }

    fn finish(self, cluster: &ClusterModel<'_>, findings: &mut Findings) {
        for (node, quiet) in (0..).zip(&self.nodes) {
            check(cluster, node, quiet, findings);
        }
    }
}

impl ClusterStates {
    /// The view of a node or its cluster state changes now.
    fn changed(
        &mut self,
        cluster: &ClusterModel<'_>,
        node: NodeNumber,
        at_us: u64,
        findings: &mut Findings,
    ) {
        if let Some(quiet) = self.nodes.get_mut(usize::from(node)) {
            let ended = std::mem::take(quiet);
            quiet.since_us = at_us;
            check(cluster, node, &ended, findings);
        }
    }

    fn replied(&mut self, operation: &Operation, index: usize, at_us: u64) {
        let node = operation.node.map(usize::from);
        let Some(quiet) = node.and_then(|node| self.nodes.get_mut(node)) else {
            return;
        };
        let after_us = operation.issued_us.saturating_sub(quiet.since_us);
        if operation.outcome == Outcome::Ok && after_us > FAIL_WITHIN_US {
            quiet.served.get_or_insert((index, at_us));
        } else if operation.outcome == Outcome::ClusterDown && after_us > OK_WITHIN_US {
            quiet.refused.get_or_insert((index, at_us));
        }
    }
}

/// Compares the cluster state of a node with its view, before one of them changes.
fn check(cluster: &ClusterModel<'_>, node: NodeNumber, quiet: &QuietTime, findings: &mut Findings) {
    let Some(now) = cluster.node(node) else {
        return;
    };
    let reply = if now.state_ok {
        quiet.served
    } else {
        quiet.refused
    };
    let Some((index, at_us)) = reply.filter(|_| can_judge(cluster, node, now)) else {
        return;
    };
    let (name, since) = (cluster.name(node), quiet.since_us as f64 / 1e6);
    match obstacle(cluster, now) {
        Some(obstacle) if now.state_ok => {
            let why = obstacle.words(cluster);
            let words = format!(
                "{name} served clients in cluster_state:ok, although {why} (since {since:.3} s)"
            );
            findings.violation(Check::DownIfNeeded, at_us, &[node], &[index], words);
        }
        None if !now.state_ok && !cluster.connectivity.clock_was_moved(node) => {
            let words = format!(
                "{name} refused clients in cluster_state:fail, although it knows a working master for every slot (since {since:.3} s)"
            );
            findings.violation(Check::UpIfPossible, at_us, &[node], &[index], words);
        }
        Some(_) | None => {}
    }
}

/// Why a node must be in state fail.
#[derive(Clone, Copy)]
enum Obstacle {
    SlotUnowned,
    OwnerFailed(NodeNumber),
    /// Number of reachable masters with slots, and of all.
    Minority(usize, usize),
}

impl Obstacle {
    fn words(self, cluster: &ClusterModel<'_>) -> String {
        match self {
            Self::SlotUnowned => "it knows no owner for some slots".into(),
            Self::OwnerFailed(owner) => {
                format!(
                    "it considered {} failed, which owns slots",
                    cluster.name(owner)
                )
            }
            Self::Minority(reachable, all) => {
                format!("it considered only {reachable} of {all} masters reachable")
            }
        }
    }
}

/// What keeps a node from state ok according to its own view.
fn obstacle(cluster: &ClusterModel<'_>, now: &NodeModel) -> Option<Obstacle> {
    let masters = now.view.voting_masters();
    // After a restart, a node may have forgotten older marks.
    let is_down = |master: &NodeNumber| {
        let peer = now.view.peer(*master);
        (peer.suspected || peer.failed) && peer.marked_us >= now.started_us
    };
    let reachable = masters.iter().filter(|master| !is_down(master)).count();
    if reachable < quorum(masters.len()) {
        return Some(Obstacle::Minority(reachable, masters.len()));
    }
    let coverage = cluster.config("cluster-require-full-coverage");
    if coverage.is_some_and(|value| value.eq_ignore_ascii_case("no")) {
        return None;
    }
    if now.view.slots.unowned().next().is_some() {
        return Some(Obstacle::SlotUnowned);
    }
    let owners = now.view.slots.ranges().iter().map(|range| range.owner);
    let failed = owners.filter(is_down).find(|it| now.view.peer(*it).failed);
    failed.map(Obstacle::OwnerFailed)
}

fn can_judge(cluster: &ClusterModel<'_>, node: NodeNumber, now: &NodeModel) -> bool {
    let mut faults = cluster.connectivity.active().iter();
    let is_blocked =
        faults.any(|active| active.fault.may_block_event_loop() && active.nodes.contains(&node));
    // An owner that lost its files has a new id, but our model has one role and one mark for both ids.
    let mut ranges = now.view.slots.ranges().iter();
    let has_new_id = ranges.any(|range| cluster.membership.has_left(range.owner));
    cluster.connectivity.is_running(node)
        && !is_blocked
        && !has_new_id
        && !cluster.operator_commands.has_changed_rules(node)
}

/// Whether a fact changes the cluster state of a node, or what it depends on.
pub(super) const fn changes_state(fact: &Fact) -> bool {
    matches!(
        fact,
        Fact::ClusterState { .. }
            | Fact::Role { .. }
            | Fact::PeerRole { .. }
            | Fact::SlotsOwned { .. }
            | Fact::NodeAdded { .. }
            | Fact::NodeRemoved { .. }
            | Fact::PossiblyFailing { .. }
            | Fact::NoLongerPossiblyFailing { .. }
            | Fact::MarkedFailing { .. }
            | Fact::FailReceived { .. }
            | Fact::FailCleared { .. }
    )
}

#[cfg(test)]
mod tests {
    use redrill_node::{Fact, StateReason};

    use super::super::Invariant;
    use super::super::test_log::{Log, assert_breaks, assert_valid, id};
    use super::*;

    #[test]
    fn a_node_that_serves_clients_in_a_minority_is_flagged() {
        let served_after = |after_ms| {
            let mut log = Log::formed();
            log.at(6000).suspects("m1", "m2").suspects("m1", "m3");
            log.later(after_ms).operation(1, None, "m1", 0, Outcome::Ok);
            for node in ["m2", "m3"].map(id) {
                log.fact("m1", Fact::NoLongerPossiblyFailing { node });
            }
            log.converge_and_check()
        };
        assert_valid(&served_after(1000));
        let words = "it considered only 1 of 3 masters reachable";
        assert_breaks(&served_after(1001), Invariant::W, words);
    }

    #[test]
    fn a_node_that_serves_clients_although_a_slot_owner_failed_is_flagged() {
        let mut log = Log::formed();
        log.at(6000).agree_on_failure("m1");
        log.state("m3", true, StateReason::AllGood);
        log.later(1001).operation(1, None, "m3", 0, Outcome::Ok);
        log.elect_r1(100).m1_follows_r1();
        let words = "m3 served clients in cluster_state:ok, although it considered m1 failed";
        assert_breaks(&log.converge_and_check(), Invariant::W, words);
    }

    #[test]
    fn a_node_that_refuses_clients_without_a_reason_is_flagged() {
        let refused_after = |after_ms| {
            let mut log = Log::formed();
            log.at(6000).state("m1", false, StateReason::Minority);
            log.later(after_ms)
                .operation(1, None, "m1", 0, Outcome::ClusterDown);
            log.state("m1", true, StateReason::AllGood);
            log.converge_and_check()
        };
        assert_valid(&refused_after(6000));
        let words = "although it knows a working master for every slot";
        assert_breaks(&refused_after(6001), Invariant::L, words);
    }
}
