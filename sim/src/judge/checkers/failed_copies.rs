//! C: a replica that begins copy after copy needs an operator only if the log shows something that one can change.
//!
//! Such causes are an output buffer that overflows, a snapshot of a newer version, a wrong password, and `repl-timeout`.
//! Without one, the server may have a bug, so the run does not show that the cluster recovers. If a real server fails
//! again and again although nothing happens to it or its master any more, it has one.

use litemap::LiteMap;
use redrill_node::Fact;

use super::{Check, Checker, ClusterModel, Findings};
use crate::judge::dead_ends::{MANY_COPIES, refused_replicas};
use crate::log::server_lines::warning;
use crate::log::trace::{Event, NodeNumber, Phase, Record};

/// The default of `repl-timeout`, s.
const TIMEOUT_S: u64 = 60;

/// How real servers log the causes that built-in nodes record as facts.
const CAUSES: [&str; 2] = [
    "overcoming of output buffer limits",
    "Can't handle RDB format version",
];

/// How they log that `repl-timeout` has passed. A step or a single node can have another one than the drill.
const TIMEOUTS: [&str; 3] = [
    "Timeout receiving bulk data",
    "Timeout connecting to the",
    "Disconnecting timedout replica",
];

#[derive(Default)]
pub(super) struct FailedCopies {
    /// Since each replica was last in sync.
    attempts: LiteMap<NodeNumber, Vec<Attempt>>,
    /// When each node last had a cause, as a master or as a replica.
    causes_us: LiteMap<NodeNumber, u64>,
    /// When each node last started, ended, was paused, changed its role or logged a timeout.
    disturbed_us: LiteMap<NodeNumber, u64>,
    healed_us: Option<u64>,
    /// What real servers have logged at the level `warning` since the faults ended.
    warnings: Vec<Warning>,
}

struct Warning {
    node: NodeNumber,
    index: usize,
    message: String,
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
            } else if let Fact::Role { .. } = fact {
                self.disturbed_us.insert(*node, at_us);
            }
        } else if let Event::Logged { node, line } = event {
            if let Some(message) = warning(line).filter(|_| self.healed_us.is_some()) {
                self.warnings.push(Warning {
                    node: *node,
                    index,
                    message: message.to_owned(),
                });
            }
            if CAUSES.iter().any(|it| line.contains(it)) {
                self.causes_us.insert(*node, at_us);
            } else if TIMEOUTS.iter().any(|it| line.contains(it)) {
                self.disturbed_us.insert(*node, at_us);
            }
        } else if let Event::Process { node, .. } = event {
            self.disturbed_us.insert(*node, at_us);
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
    /// Whether [`MANY_COPIES`] between real servers have failed since anything happened to them. The last attempt may still
    /// run, and we do not know what the programs of users do to a server.
    fn fails_in_calm(
        &self,
        cluster: &ClusterModel<'_>,
        nodes: [NodeNumber; 2],
        attempts: &[Attempt],
    ) -> bool {
        let disturbed_us = nodes.iter().filter_map(|it| self.disturbed_us.get(it));
        let calm_us = disturbed_us.chain(&self.healed_us).max().copied();
        let in_calm = attempts.iter().filter(|it| Some(it.at_us) > calm_us);
        let header = cluster.header();
        header.servers.is_some()
            && header.clients.iter().all(|it| !it.is_program)
            && in_calm.count() > MANY_COPIES.into()
    }

    /// The end of a sentence that quotes the first warning of an attempt. Later ones mostly follow from it.
    fn first_warning(
        &self,
        cluster: &ClusterModel<'_>,
        nodes: [NodeNumber; 2],
        attempt: Attempt,
    ) -> Option<String> {
        let mut warnings = self.warnings.iter();
        let first = warnings
            .find(|warning| warning.index > attempt.index && nodes.contains(&warning.node))?;
        Some(format!(
            ". {} logged `{}`",
            cluster.name(first.node),
            first.message
        ))
    }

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
        if is_unexplained && self.fails_in_calm(cluster, [replica, master], attempts) {
            let [name, of] = [replica, master].map(|it| cluster.name(it));
            let words = format!(
                "{name} began {} times to copy the data of {of} and never finished, although all faults had ended and no \
                 output buffer overflowed{}",
                attempts.len(),
                self.first_warning(cluster, [replica, master], *failed)
                    .unwrap_or_default(),
            );
            let evidence = [failed.index, last.index];
            findings.violation(
                Check::Recovery,
                last.at_us,
                &[replica, master],
                &evidence,
                words,
            );
        } else if is_unexplained {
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
    use crate::scenario::servers::Builds;

    /// `r1` begins a copy after each of these pauses, when all faults have ended. The log has no packets, so C is at best
    /// partly checked.
    fn recovery(pauses_ms: &[u64], of_master: Option<Fact>) -> RuleResult {
        let event = of_master.map(|fact| Event::Node { node: 0, fact });
        recovery_in(Log::formed(), pauses_ms, event)
    }

    /// The same on real servers, with a copy each second, and then a line in the log of `r1`.
    fn real_recovery(copies: usize, line: &str) -> RuleResult {
        let (mut log, servers, modules) = (Log::formed(), Vec::new(), Vec::new());
        log.trace.header.servers = Some(Builds { servers, modules });
        let (node, line) = (3, line.into());
        recovery_in(log, &vec![1000; copies], Some(Event::Logged { node, line }))
    }

    fn recovery_in(mut log: Log, pauses_ms: &[u64], last: Option<Event>) -> RuleResult {
        log.event(Event::Phase {
            phase: Phase::Converge,
        });
        for pause_ms in pauses_ms {
            log.later(*pause_ms)
                .fact("r1", Fact::SyncStarted { from: None });
        }
        if let Some(event) = last {
            log.event(event);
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
    fn a_real_server_whose_copies_fail_in_calm_conditions_does_not_recover() {
        assert_eq!(real_recovery(4, ""), RuleResult::Broken);
        assert_eq!(real_recovery(3, ""), RuleResult::Unknown);
        assert_eq!(real_recovery(4, TIMEOUTS[0]), RuleResult::Unknown);
        assert_eq!(real_recovery(4, CAUSES[0]), RuleResult::PartlyChecked);
    }

    #[test]
    fn the_first_warning_of_the_last_failed_copy_is_quoted() {
        let (mut log, servers, modules) = (Log::formed(), Vec::new(), Vec::new());
        log.trace.header.servers = Some(Builds { servers, modules });
        log.phase(Phase::Converge);
        for copy in 1..=4 {
            log.later(1000).fact("r1", Fact::SyncStarted { from: None });
            for (node, text) in [
                (1, "# of m2"),
                (0, "* a notice"),
                (0, "# cause"),
                (3, "# effect"),
            ] {
                let line = format!("7:M 14 Nov 2023 22:13:20.000 {text} {copy}").into();
                log.event(Event::Logged { node, line });
            }
        }
        let words = &log.phase(Phase::Audit).check().violations[0].words;
        assert!(words.ends_with(". m1 logged `cause 3`"), "{words}");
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
