//! W: a node does not acknowledge writes while its cluster state is fail, when it has been in a
//! minority for too long, or during the delays after a restart or a rejoin.
//!
//! Reads `Wrote` and the operations of clients. What counts is when the write was executed, because
//! the reply may arrive later. If the log does not show that, only writes that were sent
//! after the cluster state had changed to fail are checked.
//!
//! The limits come from `clusterCron` and `clusterUpdateState` (NT is cluster-node-timeout):
//! - minority: 1.5 NT + 0.5 s. A node pings a silent peer after NT/2 and marks it PFAIL another NT
//!   later. Its cluster state changes in the same run of the cron. The rest is for two runs of the
//!   cron (100 ms each), and 300 ms for a long event loop turn and for packets in flight. Time in
//!   which the process was paused does not count: it may answer clients that waited before its cron
//!   runs. A master that has given away its last slot no longer votes, which can put a node into a minority at once. So
//!   the node also has 0.5 s after each change of the voters in its table.
//! - restart: a master stays in state fail for 2000 ms (`CLUSTER_WRITABLE_DELAY`).
//! - rejoin: after a minority, a master stays in state fail for NT, but at least 500 ms and at most
//!   5000 ms. It counts from the last run of its cron in the minority, which is shortly before its table shows a
//!   majority again.

use redrill_node::{Fact, StateReason};
use rustc_hash::FxHashMap;

use super::duties::{SAVE_US, TURN_US};
use super::operation_groups::OperationGroups;
use super::{Check, Checker, ClusterModel, Findings};
use crate::judge::succession::{quorum, rejoin_delay_us};
use crate::log::evidence::Evidence;
use crate::log::trace::{Event, FaultKind, NodeNumber, Operation, Outcome, ProcessChange, Record};

pub(super) struct Acknowledgements {
    nodes: Vec<NodeDeadlines>,
    /// The version of [`ClusterModel::connectivity`] at which all nodes ran and no fault was
    /// active.
    healthy_version: Option<u64>,
    /// Writes that were executed against the rule, by digest, until we know whether they were
    /// acknowledged.
    pending: FxHashMap<u64, Vec<SuspectWrite>>,
    groups: OperationGroups<Breach>,
}

#[derive(Clone, Default)]
struct NodeDeadlines {
    /// After a minority, the node must not report `cluster_state:ok` before this time.
    rejoin_until_us: u64,
    /// The last time at which its cron has surely seen a minority.
    in_minority_us: u64,
    /// Since when the node has been in a minority, if it is, cached for a version of the
    /// connectivity.
    minority: Option<(u64, Option<u64>)>,
    /// When a slot last got another owner in its table.
    slots_changed_us: u64,
    /// The masters with slots in its table when we last looked, and the latest time at which they can have changed.
    voters: Vec<NodeNumber>,
    voters_changed_us: u64,
}

struct SuspectWrite {
    node: NodeNumber,
    breach: Breach,
    index: usize,
    at_us: u64,
}

/// Which part of the rule was broken.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Breach {
    /// The cluster state has been fail since this time.
    StateFail { since_us: u64 },
    /// The process has been running since this time.
    RestartDelay { since_us: u64 },
    /// The cluster state must stay fail until this time.
    RejoinDelay { until_us: u64 },
    /// The node has been in a minority since this time.
    Minority { since_us: u64 },
}

impl Breach {
    const fn check(self) -> Check {
        match self {
            Self::StateFail { .. } => Check::SilentWhenDown,
            Self::RestartDelay { .. } | Self::Minority { .. } => Check::DownInTime,
            Self::RejoinDelay { .. } => Check::RejoinDelay,
        }
    }
}

const WRITABLE_DELAY_US: u64 = 2_000_000;
/// Two runs of the cron, a long event loop turn, and packets in flight.
const MINORITY_SLACK_US: u64 = 500_000;
/// Redis compares whole milliseconds.
const ROUNDING_US: u64 = 2_000;

/// How long a node may continue to acknowledge writes after it lost contact with the majority, in
/// microseconds.
#[must_use]
pub(super) const fn minority_bound_us(node_timeout_us: u64) -> u64 {
    node_timeout_us + node_timeout_us / 2 + MINORITY_SLACK_US
}

impl Acknowledgements {
    pub(super) fn new(nodes: usize) -> Self {
        Self {
            nodes: vec![NodeDeadlines::default(); nodes],
            healthy_version: None,
            pending: FxHashMap::default(),
            groups: OperationGroups::new(),
        }
    }
}

impl Checker for Acknowledgements {
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        record: &Record,
        _: &mut Findings,
    ) {
        let at_us = record.at_us;
        if let Event::Node { node, fact } = &record.event {
            if let Fact::Wrote { write, .. } = fact {
                if let Some(breach) = self.breach(cluster, *node, at_us) {
                    let executed = SuspectWrite {
                        node: *node,
                        breach,
                        index,
                        at_us,
                    };
                    self.pending.entry(*write).or_default().push(executed);
                }
            } else if let Fact::ClusterState { ok: true, .. } = fact {
                self.rejoined(cluster, *node);
            } else if let Fact::NoLongerPossiblyFailing { .. } | Fact::FailCleared { .. } = fact {
                self.peer_returns(cluster, *node, at_us);
            } else if matches!(fact, Fact::SlotsOwned { .. })
                && let Some(limits) = self.nodes.get_mut(usize::from(*node))
            {
                limits.minority = None;
                limits.slots_changed_us = at_us;
            }
        } else if let Event::Process {
            node,
            change: ProcessChange::Started,
        } = &record.event
            && let Some(limits) = self.nodes.get_mut(usize::from(*node))
        {
            *limits = NodeDeadlines::default();
        } else if let Event::Operation(operation) = &record.event
            && operation.outcome == Outcome::Ok
            && let Some(write) = operation.write()
            && let Some(node) = operation.node
        {
            self.acknowledged(cluster, operation, write, node, index, at_us);
        }
    }

    fn finish(self, cluster: &ClusterModel<'_>, findings: &mut Findings) {
        for group in self.groups.into_groups() {
            let timeout_us = cluster.own_timeout_us(group.node);
            let name = cluster.name(group.node);
            let writes = if group.count == 1 { "write" } else { "writes" };
            let why = match group.reason {
                Breach::StateFail { since_us } => {
                    format!(
                        "while its cluster state was fail (since {:.3} s)",
                        seconds(since_us)
                    )
                }
                Breach::RestartDelay { since_us } => format!(
                    "within 2 s after it started as a master (at {:.3} s)",
                    seconds(since_us)
                ),
                Breach::RejoinDelay { until_us } => format!(
                    "too early after it had been in a minority (it must wait until {:.3} s)",
                    seconds(until_us)
                ),
                Breach::Minority { since_us } => format!(
                    "although it had lost contact with the majority at {:.3} s, more than {} ms before",
                    seconds(since_us),
                    minority_bound_us(timeout_us) / 1000,
                ),
            };
            let words = format!("{name} acknowledged {} {writes} {why}", group.count);
            let (at_us, node) = (group.first_us, group.node);
            findings.violation(group.reason.check(), at_us, &[node], &group.evidence, words);
        }
    }
}

impl Acknowledgements {
    /// Which part of the rule a node breaks if it executes a write now.
    fn breach(
        &mut self,
        cluster: &ClusterModel<'_>,
        node: NodeNumber,
        at_us: u64,
    ) -> Option<Breach> {
        let now = cluster.node(node)?;
        if !now.state_ok {
            return Some(Breach::StateFail {
                since_us: now.state_since_us,
            });
        }
        let limits = self.nodes.get_mut(usize::from(node))?;
        if cluster.connectivity.clock_was_moved(node)
            || cluster.operator_commands.has_changed_rules(node)
        {
            return None;
        }
        let young = at_us + ROUNDING_US < now.started_us + WRITABLE_DELAY_US;
        let started_as_master = now.replica_of.is_none() && now.role_unchanged_since_start;
        if now.starts > 0 && young && started_as_master {
            return Some(Breach::RestartDelay {
                since_us: now.started_us,
            });
        }
        if at_us + ROUNDING_US < limits.rejoin_until_us {
            return Some(Breach::RejoinDelay {
                until_us: limits.rejoin_until_us,
            });
        }
        let version = cluster.connectivity.version();
        if self.healthy_version == Some(version) {
            return None;
        }
        if cluster.connectivity.active().is_empty() && cluster.running().count() == self.nodes.len()
        {
            self.healthy_version = Some(version);
            return None;
        }
        let limits = self.nodes.get_mut(usize::from(node))?;
        let since_us = match limits.minority {
            Some((known, since_us)) if known == version => since_us,
            Some(_) | None => {
                let voters = now.view.voting_masters();
                // A master that lost its files may run again, but the others wait for its old id.
                let all_known = !voters
                    .iter()
                    .any(|voter| cluster.membership.has_left(*voter));
                let since_us = all_known
                    .then(|| cluster.connectivity.minority_since_us(node, &voters))
                    .flatten();
                limits.minority = Some((version, since_us));
                if limits.voters != voters {
                    limits.voters = voters;
                    limits.voters_changed_us = limits.slots_changed_us;
                }
                since_us
            }
        }?;
        let bound_us = minority_bound_us(cluster.own_timeout_us(node));
        let deadline_us = (since_us + bound_us).max(limits.voters_changed_us + MINORITY_SLACK_US);
        let late = at_us > deadline_us && !may_notice_late(cluster, node);
        late.then_some(Breach::Minority { since_us })
    }

    /// A node reaches a peer again, which may end its minority.
    fn peer_returns(&mut self, cluster: &ClusterModel<'_>, node: NodeNumber, at_us: u64) {
        let (Some(now), Some(limits)) = (cluster.node(node), self.nodes.get_mut(usize::from(node)))
        else {
            return;
        };
        let cron_us = at_us.saturating_sub(TURN_US);
        let was_down = |master: &&NodeNumber| {
            let peer = now.view.peer(**master);
            (peer.suspected || peer.failed) && peer.marked_us < cron_us
        };
        if now.state_why == Some(StateReason::Minority)
            && now.replica_of.is_none()
            && limits.in_minority_us + SAVE_US < cron_us
            && cluster.keeps_time_since(node, cron_us)
        {
            let masters = now.view.voting_masters();
            if masters.len() - masters.iter().filter(was_down).count() < quorum(masters.len()) {
                limits.in_minority_us = cron_us;
            }
        }
    }

    /// The cluster state of a node changed to ok. If it was in a minority before, remember until
    /// when this was too early.
    fn rejoined(&mut self, cluster: &ClusterModel<'_>, node: NodeNumber) {
        let (Some(now), Some(limits)) = (cluster.node(node), self.nodes.get_mut(usize::from(node)))
        else {
            return;
        };
        let was_in_minority = now.state_why == Some(StateReason::Minority) && !now.state_ok;
        limits.rejoin_until_us = if was_in_minority && now.replica_of.is_none() {
            let delay_us = rejoin_delay_us(cluster.own_timeout_us(node));
            (now.state_since_us.saturating_sub(SAVE_US)).max(limits.in_minority_us) + delay_us
        } else {
            0
        };
    }

    fn acknowledged(
        &mut self,
        cluster: &ClusterModel<'_>,
        operation: &Operation,
        write: u64,
        node: NodeNumber,
        index: usize,
        at_us: u64,
    ) {
        if !self.pending.is_empty()
            && let Some(executed) = self.pending.remove(&write)
        {
            for executed in executed
                .into_iter()
                .filter(|executed| executed.node == node)
            {
                let SuspectWrite {
                    breach,
                    index: proof,
                    at_us,
                    ..
                } = executed;
                self.groups.add(node, breach, at_us, &[proof, index]);
            }
            return;
        }
        let Some(now) = cluster.node(node) else {
            return;
        };
        let is_only_evidence = !cluster.header().has(Evidence::Executions);
        if is_only_evidence
            && !now.state_ok
            && now.starts > 0
            && operation.issued_us > now.state_since_us
        {
            let breach = Breach::StateFail {
                since_us: now.state_since_us,
            };
            self.groups.add(node, breach, at_us, &[index]);
        }
    }
}

/// Whether a node may notice late that it is in a minority: slow fsyncs block its event loop, so that its cron runs
/// late, or a slow link still delivers old messages.
fn may_notice_late(cluster: &ClusterModel<'_>, node: NodeNumber) -> bool {
    let faults = cluster.connectivity.active().iter();
    let mut own = faults.filter(|fault| fault.nodes.contains(&node));
    own.any(|fault| fault.fault.may_block_event_loop() || fault.fault == FaultKind::Degrade)
}

fn seconds(at_us: u64) -> f64 {
    at_us as f64 / 1e6
}

#[cfg(test)]
mod tests {
    use redrill_node::{SlotChange, SlotRange};

    use super::super::Invariant;
    use super::super::test_log::{Log, THIRDS, assert_breaks, assert_valid, id, whole};
    use super::*;
    use crate::log::trace::PauseKind;
    use crate::scenario::CrashKind;

    /// Lets the cluster recover and the audit find `found` under key 1.
    fn ends(log: &mut Log, found: u64) -> Findings {
        log.later(10).state("m1", true, StateReason::AllGood);
        log.converged().audited(1, Some(found), "m1");
        log.check()
    }

    #[test]
    fn writes_to_a_healthy_master_are_fine() {
        let mut log = Log::formed();
        log.write(1, 11, "m1", 200).write(1, 12, "m1", 300);
        assert_valid(&ends(&mut log, 12));
    }

    #[test]
    fn a_write_acknowledged_in_state_fail_is_flagged() {
        let mut log = Log::formed();
        log.state("m1", false, StateReason::SlotOwnerFailed);
        log.write(1, 11, "m1", 200).write(1, 12, "m1", 300);
        let findings = ends(&mut log, 12);
        assert_breaks(
            &findings,
            Invariant::W,
            "m1 acknowledged 2 writes while its cluster state was fail",
        );
        assert_eq!(findings.violations.len(), 1);
    }

    #[test]
    fn a_write_executed_before_the_state_changed_is_fine() {
        let mut log = Log::formed();
        log.executes("m1", 11, 200);
        log.state("m1", false, StateReason::SlotOwnerFailed);
        log.later(3).operation(1, Some(11), "m1", 4, Outcome::Ok);
        assert_valid(&ends(&mut log, 11));
    }

    #[test]
    fn a_write_without_an_acknowledgement_is_fine() {
        let mut log = Log::formed();
        log.state("m1", false, StateReason::SlotOwnerFailed);
        log.executes("m1", 11, 200);
        log.later(500)
            .operation(1, Some(11), "m1", 501, Outcome::Timeout);
        assert_valid(&ends(&mut log, 11));
    }

    #[test]
    fn without_executions_only_writes_sent_in_state_fail_are_flagged() {
        let mut log = Log::formed().without(Evidence::Executions);
        log.state("m1", false, StateReason::SlotOwnerFailed);
        log.later(1).operation(1, Some(11), "m1", 5, Outcome::Ok);
        log.later(20).operation(1, Some(12), "m1", 5, Outcome::Ok);
        assert_breaks(
            &ends(&mut log, 12),
            Invariant::W,
            "m1 acknowledged 1 write while",
        );
    }

    fn restarted(after_ms: u64) -> Findings {
        let mut log = Log::formed();
        log.at(6000)
            .crash("m1", CrashKind::Kill)
            .later(100)
            .start("m1", whole());
        log.later(after_ms - 1)
            .state("m1", true, StateReason::AllGood);
        log.write(1, 11, "m1", 200);
        ends(&mut log, 11)
    }

    #[test]
    fn a_master_that_writes_too_soon_after_its_start_is_flagged() {
        assert_breaks(
            &restarted(1900),
            Invariant::W,
            "within 2 s after it started as a master",
        );
        assert_valid(&restarted(2000));
    }

    #[test]
    fn a_replica_that_is_promoted_soon_after_its_start_may_write() {
        let mut log = Log::formed();
        log.at(6000)
            .crash("r1", CrashKind::Kill)
            .later(100)
            .start("r1", whole());
        log.later(100).state("r1", true, StateReason::AllGood);
        let why = redrill_node::RoleChange::Promoted;
        log.later(100).fact(
            "r1",
            Fact::Role {
                replica_of: None,
                why,
            },
        );
        log.write(1, 11, "r1", 200);
        let findings = log.converge_and_check();
        assert!(
            !findings.broken().contains(&Invariant::W),
            "{:#?}",
            findings.violations
        );
    }

    fn rejoined(after_ms: u64) -> Findings {
        let mut log = Log::formed();
        log.at(6000).state("m1", false, StateReason::Minority);
        log.later(after_ms - 1)
            .state("m1", true, StateReason::AllGood);
        log.write(1, 11, "m1", 200);
        ends(&mut log, 11)
    }

    #[test]
    fn a_master_that_rejoins_too_soon_is_flagged() {
        assert_breaks(
            &rejoined(900),
            Invariant::W,
            "too early after it had been in a minority",
        );
        assert_valid(&rejoined(1001));
    }

    #[test]
    fn the_rejoin_delay_counts_from_the_end_of_the_minority() {
        let mut log = Log::formed();
        log.at(6000).suspects("m1", "m2").suspects("m1", "m3");
        log.state("m1", false, StateReason::Minority).later(5000);
        log.fact("m1", Fact::NoLongerPossiblyFailing { node: id("m2") });
        log.later(100).state("m1", true, StateReason::AllGood);
        log.write(1, 11, "m1", 200);
        assert_breaks(
            &ends(&mut log, 11),
            Invariant::W,
            "must wait until 11.750 s",
        );
    }

    #[test]
    fn a_master_that_was_stalled_in_a_minority_may_rejoin_at_once() {
        let mut log = Log::formed();
        for suspect in ["m2", "m3"] {
            log.at(6000).suspects("m1", suspect);
        }
        log.state("m1", false, StateReason::Minority);
        let stall = ProcessChange::Stalled(PauseKind::DebugSleep);
        log.later(100).process("m1", stall);
        log.later(1500).process("m1", ProcessChange::Resumed);
        for node in ["m2", "m3"] {
            log.fact("m1", Fact::NoLongerPossiblyFailing { node: id(node) });
        }
        log.state("m1", true, StateReason::AllGood);
        log.write(1, 11, "m1", 200);
        assert_valid(&ends(&mut log, 11));
    }

    /// `m1` is cut off at 6 s together with a client, and acknowledges a write `last_ms` later.
    fn cut_off(last_ms: u64) -> Log {
        let mut log = Log::formed();
        log.at(6000).cut_off(&["m1", "r1"]);
        log.later(last_ms - 2).write(1, 11, "m1", 200);
        log
    }

    #[test]
    fn a_minority_may_acknowledge_until_the_time_limit() {
        assert_valid(&ends(&mut cut_off(2000), 11));
        let findings = ends(&mut cut_off(2001), 11);
        assert_breaks(
            &findings,
            Invariant::W,
            "lost contact with the majority at 6.000 s",
        );
    }

    #[test]
    fn a_master_needs_its_cron_to_notice_that_an_import_has_left_it_in_a_minority() {
        let is_broken = |after_ms| {
            let mut log = Log::formed();
            log.at(6000).crash("m2", CrashKind::Kill).later(5000);
            log.owned("m1", Some(id("m1")), 4, THIRDS[2], SlotChange::SetSlot);
            log.later(after_ms).write(1, 11, "m1", 200);
            ends(&mut log, 11).broken().contains(&Invariant::W)
        };
        assert!(!is_broken(20) && is_broken(600));
    }

    #[test]
    fn a_reshard_that_changes_no_voter_gives_a_minority_no_more_time() {
        let mut log = cut_off(100);
        for slot in 0..12 {
            let slots = SlotRange {
                first: slot,
                last: slot,
            };
            log.later(200)
                .owned("m1", Some(id("m2")), 2, slots, SlotChange::SetSlot);
            log.write(1, 11, "m1", 200);
        }
        let findings = ends(&mut log, 11);
        assert_breaks(&findings, Invariant::W, "lost contact with the majority");
    }

    #[test]
    fn a_majority_may_acknowledge_for_ever() {
        let mut log = Log::formed();
        log.at(6000).cut_off(&["m1", "r1"]);
        log.later(10_000).write(1, 11, "m2", 200);
        let findings = log.converge_and_check();
        assert!(
            !findings.broken().contains(&Invariant::W),
            "{:#?}",
            findings.violations
        );
    }

    #[test]
    fn time_in_which_a_cut_off_master_was_paused_does_not_count() {
        let mut log = Log::formed();
        log.at(6000).cut_off(&["m1", "r1"]);
        log.later(10)
            .process("m1", ProcessChange::Stalled(PauseKind::DebugSleep));
        log.later(9000).process("m1", ProcessChange::Resumed);
        log.write(1, 11, "m1", 200);
        assert_valid(&ends(&mut log, 11));
    }

    #[test]
    fn a_node_whose_clock_was_moved_is_not_checked_for_delays() {
        let mut log = Log::formed();
        log.fault(
            FaultKind::Clock,
            &["m1"],
            Vec::new(),
            "m1's clock jumps".into(),
        );
        log.at(6000).cut_off(&["m1", "r1"]);
        log.later(9000).write(1, 11, "m1", 200);
        assert_valid(&ends(&mut log, 11));
    }
}
