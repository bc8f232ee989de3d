//! F: a node marks a peer FAIL only if it suspects the peer itself and a quorum of masters has
//! reported the peer recently. It suspects a peer only if nothing arrived from it for the node-timeout
//! (redis#7216), and a master with slots stays FAIL for two node-timeouts, so that a replica can replace it.
//!
//! Upstream: `markNodeAsFailingIfNeeded`, `clusterNodeFailureReportsCount`. Redis 7.0 counts the
//! reports of all nodes that are masters when they report, with or without slots. It keeps a report
//! even if the reporter becomes a replica later; Valkey 8.1 does not (valkey#1184). Reports expire
//! after two node-timeouts. Only a node that reached the quorum sends a FAIL message.
//!
//! `CLUSTER FORGET` and `CLUSTER RESET` remove a peer together with its flags and the reports about
//! it. If gossip brings the peer back, the node adopts the flags of the sender, and these count like
//! its own suspicion. So the FAIL mark of a master that everybody forgot comes late, but it is legal.
//!
//! Reads `FailureReported`, `MarkedFailing` and `FailReceived`. The log does not contain renewed
//! reports, so the age of a report is taken from the mark.

use std::collections::BTreeMap;

use redrill_node::{Fact, FailCleared, FailureReport, Quirk};
use rustc_hash::FxHashMap;

use super::duties::SAVE_US;
use super::{Check, Checker, ClusterModel, Findings, Violation};
use crate::log::evidence::Evidence;
use crate::log::trace::{Event, NodeNumber, Record};

#[derive(Default)]
pub(super) struct FailureMarks {
    /// The last report of each reporter, by the node that received it and the suspected node.
    reports: BTreeMap<(NodeNumber, NodeNumber), Vec<ReceivedReport>>,
    /// The last FAIL mark, by the node that has it and the failed node.
    marks: FxHashMap<(NodeNumber, NodeNumber), KnownMark>,
}

#[derive(Clone, Copy, Default)]
struct KnownMark {
    at_us: u64,
    /// Whether the node ever marked the other one itself, instead of receiving a FAIL message.
    by_itself: bool,
}

struct ReceivedReport {
    by: NodeNumber,
    index: usize,
    by_a_master: bool,
}

impl Checker for FailureMarks {
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        record: &Record,
        findings: &mut Findings,
    ) {
        let Event::Node {
            node: listener,
            fact,
        } = &record.event
        else {
            return;
        };
        if let Fact::FailureReported { node: suspect, by } = fact {
            let (Some(suspect), Some(by)) = (cluster.number(*suspect), cluster.number(*by)) else {
                return;
            };
            let by_a_master = may_report(cluster, *listener, by);
            let received = self.reports.entry((*listener, suspect)).or_default();
            let report = ReceivedReport {
                by,
                index,
                by_a_master,
            };
            match received.iter_mut().find(|report| report.by == by) {
                Some(known) => *known = report,
                None => received.push(report),
            }
        } else if let Fact::FailureReportWithdrawn { node: suspect, by } = fact {
            let (Some(suspect), Some(by)) = (cluster.number(*suspect), cluster.number(*by)) else {
                return;
            };
            if let Some(received) = self.reports.get_mut(&(*listener, suspect)) {
                received.retain(|report| report.by != by);
            }
        } else if let Fact::NodeRemoved { node: removed } = fact {
            if let Some(removed) = cluster.number(*removed) {
                self.peer_removed(*listener, removed);
            }
        } else if let Fact::MarkedFailing {
            node: suspect,
            reports,
            counted_self,
            ..
        } = fact
        {
            let Some(suspect) = cluster.number(*suspect) else {
                return;
            };
            let known = KnownMark {
                at_us: record.at_us,
                by_itself: true,
            };
            self.marks.insert((*listener, suspect), known);
            let mark = Mark {
                listener: *listener,
                suspect,
                index,
                at_us: record.at_us,
            };
            self.check(cluster, &mark, reports, *counted_self, findings);
        } else if let Fact::ElectionWon { .. } = fact {
            if !cluster.header().has(Evidence::Reasons) {
                doubt_marks_of(cluster, *listener, record.at_us, findings);
            }
        } else if let Fact::PossiblyFailing {
            node: suspect,
            silent_ms,
        } = fact
        {
            if let Some(suspect) = cluster.number(*suspect)
                && *silent_ms != 0
                && *silent_ms <= (cluster.own_timeout_us(*listener) / 1000).cast_signed()
                && !cluster.operator_commands.has_changed_rules(*listener)
            {
                let words = format!(
                    "{} suspects {}, which sent it something {silent_ms} ms before",
                    cluster.name(*listener),
                    cluster.name(suspect),
                );
                let nodes = [*listener, suspect];
                findings.violation(Check::MarkTimes, record.at_us, &nodes, &[index], words);
            }
        } else if let Fact::FailCleared {
            node: suspect,
            why: FailCleared::NobodyServesItsSlots,
        } = fact
        {
            let known = cluster.number(*suspect).and_then(|suspect| {
                let mark = self.marks.get(&(*listener, suspect))?;
                Some((suspect, mark.at_us))
            });
            // A restart can have undone a `CONFIG SET`.
            let least_us = 2 * cluster
                .own_timeout_us(*listener)
                .min(cluster.node_timeout_us());
            if let Some((suspect, marked_us)) = known
                && record.at_us + SAVE_US < marked_us + least_us
                && cluster.keeps_time_since(*listener, marked_us.saturating_sub(SAVE_US))
                && cluster.node(*listener).is_some_and(|it| it.view.votes(suspect))
                // A node that was reset learns late which slots a master has.
                && !cluster.membership.has_left(*listener)
            {
                let words = format!(
                    "{} removed the FAIL mark of {} after {:.1} s, so its replica could not replace it",
                    cluster.name(*listener),
                    cluster.name(suspect),
                    (record.at_us - marked_us) as f64 / 1e6,
                );
                let nodes = [*listener, suspect];
                findings.violation(Check::FailLasts, record.at_us, &nodes, &[index], words);
            }
        } else if let Fact::FailReceived {
            node: suspect,
            from,
        } = fact
        {
            let (Some(suspect), Some(from)) = (cluster.number(*suspect), cluster.number(*from))
            else {
                return;
            };
            self.marks.entry((*listener, suspect)).or_default().at_us = record.at_us;
            let by_sender = self.marks.get(&(from, suspect));
            if !by_sender.is_some_and(|mark| mark.by_itself) {
                let words = format!(
                    "{} received a FAIL message about {} from {}, which never marked it FAIL",
                    cluster.name(*listener),
                    cluster.name(suspect),
                    cluster.name(from),
                );
                let nodes = [from, suspect];
                findings.violation(Check::FailMessage, record.at_us, &nodes, &[index], words);
            }
        }
    }
}

/// Seen from outside, a promotion and a FAIL mark of the same moment can be in the wrong order. A master counts itself, so
/// the mark may have had its quorum.
fn doubt_marks_of(
    cluster: &ClusterModel<'_>,
    winner: NodeNumber,
    at_us: u64,
    findings: &mut Findings,
) {
    let is_doubtful = |it: &mut Violation| {
        it.check == Check::FailQuorum && it.at_us == at_us && it.nodes.first() == Some(&winner)
    };
    for violation in Vec::from_iter(findings.violations.extract_if(.., is_doubtful)) {
        let words = format!(
            "{} marked a node FAIL in the moment of its promotion, and the log does not show which came first",
            cluster.name(winner)
        );
        findings.undecided(Check::FailQuorum, at_us, &violation.evidence, words);
    }
}

struct Mark {
    listener: NodeNumber,
    suspect: NodeNumber,
    index: usize,
    at_us: u64,
}

impl FailureMarks {
    /// A node that removes a peer also removes the reports about it and the reports that it sent
    /// (`clusterDelNode`).
    fn peer_removed(&mut self, listener: NodeNumber, removed: NodeNumber) {
        self.reports.remove(&(listener, removed));
        let own = (listener, 0)..=(listener, NodeNumber::MAX);
        for (_, received) in self.reports.range_mut(own) {
            received.retain(|report| report.by != removed);
        }
    }

    fn check(
        &self,
        cluster: &ClusterModel<'_>,
        mark: &Mark,
        reports: &[FailureReport],
        counted_self: bool,
        findings: &mut Findings,
    ) {
        let Some(listener) = cluster.node(mark.listener) else {
            return;
        };
        // From Valkey 8.1 on, a node is FAIL at once if another id answers at its address (valkey#1191).
        let is_displaced = cluster.moves.displaced.contains(&mark.suspect);
        if cluster.membership.has_left(mark.suspect) || is_displaced && reports.is_empty() {
            return;
        }
        let mut reporters: Vec<NodeNumber> = Vec::new();
        let mut faults: Vec<String> = Vec::new();
        let mut evidence: Vec<usize> = Vec::new();
        for report in reports {
            let Some(by) = cluster.number(report.by) else {
                faults.push(format!("{} is an unknown node", cluster.name_of(report.by)));
                continue;
            };
            match self.reason_not_counted(cluster, mark, report, by, &mut evidence) {
                Some(fault) => faults.push(fault),
                None => reporters.push(by),
            }
        }
        reporters.sort_unstable();
        reporters.dedup();
        let itself = counted_self && may_report(cluster, mark.listener, mark.listener);
        let votes = reporters.len() + usize::from(itself);
        let quorum = listener.view.least_quorum(mark.at_us);
        let name = cluster.name(mark.listener);
        let suspect = cluster.name(mark.suspect);
        evidence.push(mark.index);
        if votes < usize::from(quorum) {
            let why = if faults.is_empty() {
                String::new()
            } else {
                format!(" ({})", faults.join("; "))
            };
            let words = format!(
                "{name} marked {suspect} FAIL, but only {votes} of the {quorum} masters that it needs suspect it{why}"
            );
            let nodes = [mark.listener, mark.suspect];
            findings.violation(Check::FailQuorum, mark.at_us, &nodes, &evidence, words);
            return;
        }
        let seen = listener.view.peer(mark.suspect);
        if !seen.suspected {
            let words = format!("{name} marked {suspect} FAIL, but did not suspect it itself");
            let nodes = [mark.listener, mark.suspect];
            findings.violation(Check::FailQuorum, mark.at_us, &nodes, &evidence, words);
        }
    }

    /// Why a report does not count; `None` if it counts.
    fn reason_not_counted(
        &self,
        cluster: &ClusterModel<'_>,
        mark: &Mark,
        report: &FailureReport,
        by: NodeNumber,
        evidence: &mut Vec<usize>,
    ) -> Option<String> {
        let name = cluster.name(by);
        let valid_ms = 2 * (cluster.own_timeout_us(mark.listener) / 1000).cast_signed();
        if report.age_ms > valid_ms && !cluster.operator_commands.has_changed_rules(mark.listener) {
            return Some(format!("the report of {name} is {} ms old", report.age_ms));
        }
        let received = self
            .reports
            .get(&(mark.listener, mark.suspect))
            .and_then(|received| received.iter().find(|received| received.by == by));
        let Some(received) = received else {
            return Some(format!("{name} never reported it"));
        };
        evidence.push(received.index);
        if !received.by_a_master {
            return Some(format!("{name} was not a voter when it reported"));
        }
        let engines_agree =
            (cluster.header().engines()).all(|engine| engine.has(Quirk::DemotedReportsEnd));
        let in_view = cluster.node(mark.listener).is_some_and(|listener| {
            let reporter = listener.view.peer(by);
            reporter.replica_of.is_some() && !reporter.master_is_unknown
        });
        let by_own_word = cluster.node(by).is_some_and(|by| by.replica_of.is_some());
        let is_replica = in_view && by_own_word;
        if engines_agree && is_replica {
            return Some(format!("{name} is a replica by now"));
        }
        let suspects = cluster
            .node(by)
            .is_none_or(|reporter| reporter.view.peer(mark.suspect).ever_suspected);
        (!suspects).then(|| format!("{name} never suspected it"))
    }
}

/// Whether the opinion of `by` counts: it is a master, according to itself or to the node that received its report.
/// From Valkey 8.0 on, it also needs slots.
fn may_report(cluster: &ClusterModel<'_>, listener: NodeNumber, by: NodeNumber) -> bool {
    let only_voters = cluster
        .header()
        .engines()
        .all(|engine| engine.has(Quirk::OnlyVotersMarkFail));
    let has_slots = |node: NodeNumber| {
        let node = cluster.node(node);
        node.is_none_or(|node| node.view.slots.owns_any(by))
    };
    if only_voters && !has_slots(listener) && !has_slots(by) {
        return false;
    }
    let by_own_word = cluster
        .node(by)
        .is_none_or(|node| node.replica_of.is_none());
    let in_view = cluster
        .node(listener)
        .is_none_or(|node| node.view.peer(by).replica_of.is_none());
    by_own_word || in_view
}

#[cfg(test)]
mod tests {
    use redrill_node::StateReason;

    use super::super::Invariant;
    use super::super::test_log::{Log, assert_breaks, assert_valid, id};
    use super::*;
    use crate::log::trace::StateLoad;
    use crate::scenario::CrashKind;

    /// `m1` and `m2` suspect `r3`.
    fn suspected() -> Log {
        let mut log = Log::formed();
        log.at(7600).suspects("m1", "r3").suspects("m2", "r3");
        log
    }

    fn ends(log: &mut Log) -> Findings {
        log.later(1).state("m1", true, StateReason::AllGood);
        log.converge_and_check()
    }

    #[test]
    fn a_quorum_of_fresh_reports_is_fine() {
        let mut log = suspected();
        log.later(300)
            .reported("m1", "r3", "m2")
            .marks("m1", "r3", &[("m2", 0)], true);
        log.later(1).fact(
            "m3",
            Fact::FailReceived {
                node: id("r3"),
                from: id("m1"),
            },
        );
        assert_valid(&ends(&mut log));
    }

    #[test]
    fn a_fail_mark_one_report_short_of_the_quorum_is_flagged() {
        let mut log = suspected();
        log.later(300).marks("m1", "r3", &[], true);
        assert_breaks(
            &ends(&mut log),
            Invariant::F,
            "m1 marked r3 FAIL, but only 1 of the 2 masters",
        );
    }

    #[test]
    fn a_replica_does_not_count_itself() {
        let mut log = suspected();
        log.suspects("r1", "r3");
        log.later(300)
            .reported("r1", "r3", "m2")
            .marks("r1", "r3", &[("m2", 0)], true);
        assert_breaks(&ends(&mut log), Invariant::F, "only 1 of the 2 masters");
    }

    #[test]
    fn a_stale_report_is_flagged() {
        let mut log = suspected();
        log.later(300).reported("m1", "r3", "m2");
        log.later(2500).marks("m1", "r3", &[("m2", 2500)], true);
        assert_breaks(
            &ends(&mut log),
            Invariant::F,
            "the report of m2 is 2500 ms old",
        );
    }

    #[test]
    fn a_report_by_a_replica_is_flagged() {
        let mut log = suspected();
        log.suspects("r2", "r3");
        log.later(300)
            .reported("m1", "r3", "r2")
            .marks("m1", "r3", &[("r2", 0)], true);
        assert_breaks(
            &ends(&mut log),
            Invariant::F,
            "r2 was not a voter when it reported",
        );
    }

    #[test]
    fn a_reporter_that_was_demoted_later_still_counts_in_redis_7_0() {
        let mut log = suspected();
        log.later(300).reported("m1", "r3", "m2");
        let (m2, r2) = (id("m2"), id("r2"));
        log.fact(
            "m1",
            Fact::PeerRole {
                node: m2,
                replica_of: Some(r2),
            },
        );
        log.marks("m1", "r3", &[("m2", 0)], true);
        let broken = ends(&mut log).broken();
        assert!(!broken.contains(&Invariant::F), "{broken:?}");
    }

    #[test]
    fn an_old_suspicion_in_the_state_file_counts() {
        for (suspects, fine) in [(&["r3"][..], true), (&[], false)] {
            let mut log = suspected();
            let answers = Fact::NoLongerPossiblyFailing { node: id("r3") };
            log.later(100).fact("m1", answers);
            let whole = StateLoad::Whole {
                current_epoch: 3,
                last_vote_epoch: 0,
            };
            log.later(100)
                .crash("m1", CrashKind::PowerOff)
                .later(100)
                .start("m1", whole)
                .restores("m1", suspects);
            log.later(10)
                .reported("m1", "r3", "m2")
                .marks("m1", "r3", &[("m2", 0)], true);
            let broken = ends(&mut log).broken();
            assert_eq!(
                broken.contains(&Invariant::F),
                !fine,
                "{suspects:?}: {broken:?}"
            );
        }
    }

    #[test]
    fn a_report_of_a_node_that_suspects_nothing_is_flagged() {
        let mut log = suspected();
        log.later(300)
            .reported("m1", "r3", "m3")
            .marks("m1", "r3", &[("m3", 0)], true);
        assert_breaks(&ends(&mut log), Invariant::F, "m3 never suspected it");
    }

    /// `node` forgets `r3` and learns of it again by gossip, with or without the PFAIL flag.
    fn forgets_and_learns(log: &mut Log, node: &str, suspected: bool) {
        log.fact(node, Fact::NodeRemoved { node: id("r3") });
        let added = Fact::NodeAdded {
            node: id("r3"),
            suspected,
            failed: false,
        };
        log.later(100).fact(node, added);
        let role = Fact::PeerRole {
            node: id("r3"),
            replica_of: Some(id("m3")),
        };
        log.fact(node, role);
    }

    #[test]
    fn a_pfail_flag_that_came_by_gossip_counts() {
        let mut log = suspected();
        forgets_and_learns(&mut log, "m1", true);
        forgets_and_learns(&mut log, "m2", true);
        log.reported("m1", "r3", "m2")
            .marks("m1", "r3", &[("m2", 0)], true);
        let broken = ends(&mut log).broken();
        assert!(!broken.contains(&Invariant::F), "{broken:?}");
    }

    #[test]
    fn a_report_by_a_node_that_forgot_the_peer_later_counts() {
        let mut log = suspected();
        log.reported("m1", "r3", "m2");
        forgets_and_learns(&mut log, "m2", false);
        log.marks("m1", "r3", &[("m2", 100)], true);
        let broken = ends(&mut log).broken();
        assert!(!broken.contains(&Invariant::F), "{broken:?}");
    }

    #[test]
    fn a_node_that_forgot_a_peer_has_no_reports_about_it() {
        let mut log = suspected();
        log.reported("m1", "r3", "m2");
        forgets_and_learns(&mut log, "m1", true);
        log.marks("m1", "r3", &[("m2", 100)], true);
        assert_breaks(&ends(&mut log), Invariant::F, "m2 never reported it");
    }

    #[test]
    fn a_node_that_forgot_a_peer_does_not_suspect_it() {
        let mut log = suspected();
        forgets_and_learns(&mut log, "m1", false);
        log.reported("m1", "r3", "m2")
            .marks("m1", "r3", &[("m2", 0)], true);
        assert_breaks(&ends(&mut log), Invariant::F, "did not suspect it itself");
    }

    #[test]
    fn a_fail_from_a_node_that_marked_nothing_is_flagged() {
        let mut log = suspected();
        log.fact(
            "m3",
            Fact::FailReceived {
                node: id("r3"),
                from: id("m2"),
            },
        );
        assert_breaks(&ends(&mut log), Invariant::F, "which never marked it FAIL");
    }
}
