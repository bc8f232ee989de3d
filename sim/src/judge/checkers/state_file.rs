//! P: the state file (`nodes.conf`) is never lost or damaged.
//!
//! Upstream: `clusterSaveConfig` writes a new file, syncs it if required, and renames it. After a
//! kill, the file must be the one that was written last. After a power loss, it must be the one
//! that was synced last, or a newer one.
//!
//! Reads `StateSaved` and `StateLoaded`. Only the two epochs are compared, not the node table.

use redrill_node::{EpochChange, Fact};

use super::{Check, Checker, ClusterModel, Findings};
use crate::log::trace::{Event, NodeNumber, ProcessChange, Record, StateLoad};
use crate::scenario::CrashKind;

pub(super) struct StateFile {
    nodes: Vec<File>,
}

#[derive(Clone, Copy, Default)]
struct File {
    written: Option<Content>,
    synced: Option<Content>,
    /// What the node must find at its next start.
    expected: Option<Content>,
    /// Whether the process ended with a power loss.
    lost_power: bool,
}

#[derive(Clone, Copy)]
struct Content {
    current_epoch: u64,
    last_vote_epoch: u64,
    index: usize,
}

impl StateFile {
    pub(super) fn new(nodes: usize) -> Self {
        Self {
            nodes: vec![File::default(); nodes],
        }
    }
}

impl Checker for StateFile {
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        record: &Record,
        findings: &mut Findings,
    ) {
        if let Event::StateSaved {
            node,
            synced,
            current_epoch,
            last_vote_epoch,
        } = &record.event
        {
            let Some(file) = self.nodes.get_mut(usize::from(*node)) else {
                return;
            };
            let (current_epoch, last_vote_epoch) = (*current_epoch, *last_vote_epoch);
            let content = Content {
                current_epoch,
                last_vote_epoch,
                index,
            };
            file.written = Some(content);
            if *synced {
                file.synced = Some(content);
            }
        } else if let Event::Process {
            node,
            change: ProcessChange::Crashed(kind),
        } = &record.event
        {
            let Some(file) = self.nodes.get_mut(usize::from(*node)) else {
                return;
            };
            file.lost_power = *kind == CrashKind::PowerOff;
            file.expected = match kind {
                CrashKind::PowerOff => file.synced,
                CrashKind::Kill | CrashKind::Shutdown => file.written,
            };
        } else if let Event::Node {
            node,
            fact:
                Fact::ConfigEpoch {
                    why: EpochChange::Reset,
                    ..
                },
        } = &record.event
            && let Some(file) = self.nodes.get_mut(usize::from(*node))
        {
            // The new file has epoch 0, and it can be on the disk before its fsync is recorded.
            for content in [&mut file.written, &mut file.synced].into_iter().flatten() {
                (content.current_epoch, content.last_vote_epoch) = (0, 0);
            }
        } else if let Event::DiskErased { node } = &record.event {
            if let Some(file) = self.nodes.get_mut(usize::from(*node)) {
                *file = File::default();
            }
        } else if let Event::StateLoaded { node, outcome } = &record.event {
            self.check(cluster, *node, *outcome, index, record.at_us, findings);
        }
    }
}

impl StateFile {
    fn check(
        &mut self,
        cluster: &ClusterModel<'_>,
        node: NodeNumber,
        outcome: StateLoad,
        index: usize,
        at_us: u64,
        findings: &mut Findings,
    ) {
        let Some(file) = self.nodes.get_mut(usize::from(node)) else {
            return;
        };
        let name = cluster.name(node);
        let fault = match (outcome, file.expected) {
            (StateLoad::Torn, _) => Some(format!("the state file of {name} is damaged")),
            (StateLoad::Absent, Some(_)) => Some(format!("the state file of {name} is missing")),
            (
                StateLoad::Whole {
                    current_epoch,
                    last_vote_epoch,
                },
                Some(expected),
            ) if current_epoch < expected.current_epoch
                || last_vote_epoch < expected.last_vote_epoch =>
            {
                Some(format!(
                    "the state file of {name} is older than the one that was saved: currentEpoch {current_epoch} instead of {}, lastVoteEpoch {last_vote_epoch} instead of {}",
                    expected.current_epoch, expected.last_vote_epoch
                ))
            }
            (StateLoad::Absent, None) | (StateLoad::Whole { .. }, _) => None,
        };
        if let Some(words) = fault {
            let mut evidence: Vec<usize> = Vec::new();
            evidence.extend(file.expected.map(|content| content.index));
            evidence.push(index);
            findings.violation(Check::StateFile, at_us, &[node], &evidence, words);
        }
        // From now on the disk contains what was read.
        let content = match outcome {
            StateLoad::Whole {
                current_epoch,
                last_vote_epoch,
            } => Some(Content {
                current_epoch,
                last_vote_epoch,
                index,
            }),
            StateLoad::Absent | StateLoad::Torn => None,
        };
        *file = File {
            written: content,
            // Reading a file does not sync it.
            synced: match file.synced {
                Some(synced) if !file.lost_power => Some(synced),
                Some(_) | None => content,
            },
            expected: content,
            lost_power: false,
        };
    }
}

#[cfg(test)]
mod tests {
    use super::super::Invariant;
    use super::super::test_log::{Log, assert_breaks, assert_valid};
    use super::*;

    /// `m3` saved epoch 5 with an fsync and epoch 6 without, and then ended.
    fn ended(kind: CrashKind) -> Log {
        let mut log = Log::formed();
        for (synced, current_epoch) in [(true, 5), (false, 6)] {
            let last_vote_epoch = 0;
            log.event(Event::StateSaved {
                node: 2,
                synced,
                current_epoch,
                last_vote_epoch,
            });
        }
        log.later(10).crash("m3", kind);
        log.later(100);
        log
    }

    fn comes_back(mut log: Log, outcome: StateLoad) -> Findings {
        log.start("m3", outcome);
        log.later(2500)
            .state("m3", true, redrill_node::StateReason::AllGood);
        log.converge_and_check()
    }

    fn whole(current_epoch: u64) -> StateLoad {
        StateLoad::Whole {
            current_epoch,
            last_vote_epoch: 0,
        }
    }

    #[test]
    fn a_killed_node_finds_what_it_wrote() {
        assert_valid(&comes_back(ended(CrashKind::Kill), whole(6)));
        let older = comes_back(ended(CrashKind::Kill), whole(5));
        assert_breaks(&older, Invariant::P, "currentEpoch 5 instead of 6");
    }

    #[test]
    fn after_a_power_loss_the_synced_file_is_enough() {
        assert_valid(&comes_back(ended(CrashKind::PowerOff), whole(5)));
        assert_valid(&comes_back(ended(CrashKind::PowerOff), whole(6)));
        let older = comes_back(ended(CrashKind::PowerOff), whole(4));
        assert_breaks(&older, Invariant::P, "currentEpoch 4 instead of 5");
    }

    #[test]
    fn a_torn_or_missing_file_is_flagged() {
        for (outcome, words) in [
            (StateLoad::Torn, "is damaged"),
            (StateLoad::Absent, "is missing"),
        ] {
            let findings = comes_back(ended(CrashKind::PowerOff), outcome);
            assert!(
                findings.broken().contains(&Invariant::P),
                "{:#?}",
                findings.violations
            );
            assert!(findings.violations[0].words.contains(words));
        }
    }

    #[test]
    fn a_restart_does_not_sync_the_file() {
        let mut log = ended(CrashKind::Kill);
        log.start("m3", whole(6))
            .later(100)
            .crash("m3", CrashKind::PowerOff);
        log.later(100);
        assert_valid(&comes_back(log, whole(5)));
    }

    #[test]
    fn after_a_restart_the_file_that_was_read_is_expected_next_time() {
        let mut log = ended(CrashKind::PowerOff);
        log.start("m3", whole(5))
            .later(100)
            .crash("m3", CrashKind::PowerOff);
        log.later(100);
        assert_valid(&comes_back(log, whole(5)));
    }
}
