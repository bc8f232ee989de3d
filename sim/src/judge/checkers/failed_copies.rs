//! C: a replica that begins copy after copy needs an operator only if the log shows something that one can change.
//!
//! Such causes are an output buffer that overflows, a snapshot of a newer version, a wrong password, and `repl-timeout`.
//! Without one, the server may have a bug, so the run does not show that the cluster recovers.

use std::collections::BTreeMap;

use redrill_node::Fact;

use super::{Check, Checker, ClusterModel, Findings};
use crate::judge::dead_ends::{MANY_COPIES, refused_replicas};
use crate::log::trace::{Event, NodeNumber, Phase, Record};

/// The default of `repl-timeout`, s.
const TIMEOUT_S: u64 = 60;

/// How real servers log the causes that built-in nodes record as facts.
const CAUSES: [&str; 2] = [
    "overcoming of output buffer limits",
    "Can't handle RDB format version",
];

#[derive(Default)]
pub(super) struct FailedCopies {
    /// Since each replica was last in sync.
    attempts: BTreeMap<NodeNumber, Vec<Attempt>>,
    /// When each node last had a cause, as a master or as a replica.
    causes_us: BTreeMap<NodeNumber, u64>,
    healed_us: Option<u64>,
}

#[derive(Clone, Copy)]
struct Attempt {
    at_us: u64,
    index: usize,
}

impl Checker for FailedCopies {
    fn observe(
        &mut self,
        _: &ClusterModel<'_>,
        index: usize,
        Record { at_us, event }: &Record,
        _: &mut Findings,
    ) {
        let at_us = *at_us;
        if let Event::Node { node, fact } = event {
            if let Fact::SyncStarted { .. } = fact {
                self.attempts
                    .entry(*node)
                    .or_default()
                    .push(Attempt { at_us, index });
            } else if let Fact::FullResyncDone { .. } | Fact::PartialResyncDone { .. } = fact {
                self.attempts.remove(node);
            } else if let Fact::ReplicaTooFarBehind { .. } | Fact::SnapshotRefused { .. } = fact {
                self.causes_us.insert(*node, at_us);
            }
        } else if let Event::Logged { node, line } = event {
            if CAUSES.iter().any(|it| line.contains(it)) {
                self.causes_us.insert(*node, at_us);
            }
        } else if let Event::State(state) = event {
            let refused = refused_replicas(state).map(|(replica, _)| (replica, at_us));
            self.causes_us.extend(refused);
        } else if event.begins(Phase::Converge) {
            self.healed_us = Some(at_us);
        }
    }

    fn finish(self, cluster: &ClusterModel<'_>, findings: &mut Findings) {
        for (replica, attempts) in &self.attempts {
            self.check(cluster, *replica, attempts, findings);
        }
    }
}

impl FailedCopies {
    fn check(
        &self,
        cluster: &ClusterModel<'_>,
        replica: NodeNumber,
        attempts: &[Attempt],
        findings: &mut Findings,
    ) {
        let master = cluster.node(replica).and_then(|it| it.replica_of);
        let ([first, .., failed, last], Some(master)) = (attempts, master) else {
            return;
        };
        let timeout_s = cluster
            .config("repl-timeout")
            .and_then(|it| it.parse().ok());
        let has_cause = |node: &NodeNumber| self.causes_us.get(node) >= Some(&first.at_us);
        let is_unexplained = attempts.len() >= MANY_COPIES.into()
            && self.healed_us.is_some_and(|it| it <= failed.at_us)
            && (last.at_us - failed.at_us) / 1_000_000 < timeout_s.unwrap_or(TIMEOUT_S)
            && ![replica, master].iter().any(has_cause);
        if is_unexplained {
            let words = format!(
                "{} began {} times to copy the data of {} and never finished, also after the last fault. No output buffer \
                 overflowed, so this may be a bug of the server",
                cluster.name(replica),
                attempts.len(),
                cluster.name(master),
            );
            findings.undecided(Check::Recovery, last.at_us, &[failed.index], words);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::test_log::Log;
    use super::super::{Invariant, RuleResult};
    use super::*;

    /// `r1` begins a copy after each of these pauses, when all faults have ended. The log has no packets, so C is at best
    /// partly checked.
    fn recovery(pauses_ms: &[u64], of_master: Option<Fact>) -> RuleResult {
        let mut log = Log::formed();
        log.event(Event::Phase {
            phase: Phase::Converge,
        });
        for pause_ms in pauses_ms {
            log.later(*pause_ms)
                .fact("r1", Fact::SyncStarted { from: None });
        }
        if let Some(fact) = of_master {
            log.fact("m1", fact);
        }
        log.event(Event::Phase {
            phase: Phase::Audit,
        });
        log.check().result(Invariant::C)
    }

    #[test]
    fn copies_that_fail_without_a_cause_do_not_show_that_the_cluster_recovers() {
        assert_eq!(recovery(&[1000; 3], None), RuleResult::Unknown);
        assert_eq!(recovery(&[1000; 2], None), RuleResult::PartlyChecked);
    }

    #[test]
    fn an_output_buffer_or_a_timeout_is_for_an_operator() {
        let overflow = Fact::ReplicaTooFarBehind { port: 6379 };
        assert_eq!(
            recovery(&[1000; 3], Some(overflow)),
            RuleResult::PartlyChecked
        );
        assert_eq!(recovery(&[61_000; 3], None), RuleResult::PartlyChecked);
    }
}
