//! V1: a master votes at most once per epoch, even if it restarts.
//!
//! Upstream: `clusterSendFailoverAuthIfNeeded` refuses if `lastVoteEpoch == currentEpoch`, and
//! Redis saves and syncs the vote before it sends it.
//!
//! Reads `VoteGranted`, `VoteReceived`, and the state files that were saved. A crash can happen
//! after a vote was granted but before it was saved and sent. Nobody counts such a vote, so the
//! master may vote again.

use std::collections::BTreeMap;

use redrill_node::{EpochChange, Fact, NodeId};

use super::{Check, Checker, ClusterModel, Findings};
use crate::log::trace::{Event, NodeNumber, Record};

#[derive(Default)]
pub(super) struct OneVote {
    votes: BTreeMap<(NodeNumber, u64), Vec<Vote>>,
}

struct Vote {
    to: NodeId,
    index: usize,
    /// How often the voter had started when it voted.
    start_number: u32,
    /// Whether the vote cannot be undone by a crash: the candidate counted it, or it was saved with
    /// an fsync.
    is_binding: bool,
    counted: bool,
    /// Whether a violation already mentions this vote.
    is_reported: bool,
}

impl Checker for OneVote {
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        record: &Record,
        findings: &mut Findings,
    ) {
        if let Event::StateSaved {
            node,
            synced: true,
            last_vote_epoch,
            ..
        } = &record.event
        {
            for (_, votes) in self.votes.range_mut((*node, 0)..=(*node, *last_vote_epoch)) {
                for vote in votes {
                    vote.is_binding = true;
                }
            }
        }
        let Event::Node { node, fact } = &record.event else {
            return;
        };
        if let Fact::VoteGranted { to, epoch, .. } = fact
            && let Some(voter) = cluster.node(*node)
        {
            let start_number = voter.starts;
            let votes = self.votes.entry((*node, *epoch)).or_default();
            let (is_binding, counted, is_reported) = (false, false, false);
            votes.push(Vote {
                to: *to,
                index,
                start_number,
                is_binding,
                counted,
                is_reported,
            });
            self.check(cluster, *node, *epoch, record.at_us, findings);
        } else if let Fact::VoteReceived {
            from,
            election_epoch,
            ..
        } = fact
        {
            let Some(voter) = cluster.number(*from) else {
                return;
            };
            let Some(votes) = self.votes.get_mut(&(voter, *election_epoch)) else {
                return;
            };
            for vote in votes
                .iter_mut()
                .filter(|vote| cluster.number(vote.to) == Some(*node))
            {
                vote.is_binding = true;
                vote.counted = true;
            }
            self.check(cluster, voter, *election_epoch, record.at_us, findings);
        } else if let Fact::Started {
            id,
            last_vote_epoch,
            ..
        } = fact
        {
            if cluster.number(*id) == Some(*node) {
                self.check_restart(
                    cluster,
                    *node,
                    *last_vote_epoch,
                    index,
                    record.at_us,
                    findings,
                );
            } else {
                self.forget(*node);
            }
        } else if let Fact::ConfigEpoch {
            why: EpochChange::Reset,
            ..
        } = fact
        {
            self.forget(*node);
        }
    }
}

impl OneVote {
    /// Reports two votes of one voter in one epoch, unless a crash undid all but one of them.
    fn check(
        &mut self,
        cluster: &ClusterModel<'_>,
        voter: NodeNumber,
        epoch: u64,
        at_us: u64,
        findings: &mut Findings,
    ) {
        let Some(votes) = self.votes.get_mut(&(voter, epoch)) else {
            return;
        };
        let Some(last_start) = votes.last().map(|vote| vote.start_number) else {
            return;
        };
        let real = |vote: &Vote| vote.start_number == last_start || vote.is_binding;
        let count = votes.iter().filter(|vote| real(vote)).count();
        if count < 2
            || votes
                .iter()
                .filter(|vote| real(vote))
                .all(|vote| vote.is_reported)
        {
            return;
        }
        let restarted = votes
            .iter()
            .filter(|vote| real(vote))
            .any(|vote| vote.start_number != last_start);
        let candidates: Vec<String> = votes
            .iter()
            .filter(|vote| real(vote))
            .map(|vote| cluster.name_of(vote.to))
            .collect();
        let evidence: Vec<usize> = votes
            .iter()
            .filter(|vote| real(vote))
            .map(|vote| vote.index)
            .collect();
        let words = format!(
            "{} voted {count} times in epoch {epoch}{}: for {}",
            cluster.name(voter),
            if restarted {
                ", with a restart in between"
            } else {
                ""
            },
            candidates.join(", then for "),
        );
        findings.violation(Check::OneVote, at_us, &[voter], &evidence, words);
        for vote in votes.iter_mut() {
            vote.is_reported = true;
        }
    }

    /// A voter that restarts must remember its counted votes. Otherwise it could vote again in the
    /// same epoch.
    fn check_restart(
        &mut self,
        cluster: &ClusterModel<'_>,
        voter: NodeNumber,
        last_vote_epoch: u64,
        index: usize,
        at_us: u64,
        findings: &mut Findings,
    ) {
        let forgotten = self
            .votes
            .range((voter, last_vote_epoch + 1)..=(voter, u64::MAX))
            .flat_map(|(key, votes)| votes.iter().map(|vote| (key.1, vote)))
            .rfind(|(_, vote)| vote.counted);
        let Some((epoch, vote)) = forgotten else {
            return;
        };
        let words = format!(
            "{} voted for {} in epoch {epoch}, but after a restart its last vote is of epoch {last_vote_epoch}, so it can vote again",
            cluster.name(voter),
            cluster.name_of(vote.to),
        );
        findings.violation(
            Check::VoteIsSaved,
            at_us,
            &[voter],
            &[vote.index, index],
            words,
        );
    }

    fn forget(&mut self, voter: NodeNumber) {
        self.votes.retain(|key, _| key.0 != voter);
    }
}

#[cfg(test)]
mod tests {
    use super::super::Invariant;
    use super::super::test_log::{Log, assert_breaks, assert_valid};
    use super::*;
    use crate::log::trace::StateLoad;
    use crate::scenario::CrashKind;

    /// `m2` voted for `r1` in epoch 4, and `r1` counted the vote.
    fn voted() -> Log {
        let mut log = Log::formed();
        log.at(6000).agree_on_failure("m1");
        log.later(700).asks("r1", "m1", 4);
        log.later(1).votes("m2", "r1", "m1", 4);
        log.later(1).counts("r1", "m2", 4, 1);
        log
    }

    fn ends(log: &mut Log) -> Findings {
        log.later(1);
        for node in ["m1", "m2", "m3", "r1", "r2", "r3"] {
            log.state(node, true, redrill_node::StateReason::AllGood);
        }
        log.converge_and_check()
    }

    #[test]
    fn a_vote_in_each_epoch_is_fine() {
        let mut log = voted();
        log.later(5000).asks("r1", "m1", 5);
        log.later(1).votes("m2", "r1", "m1", 5);
        assert_valid(&ends(&mut log));
    }

    #[test]
    fn two_votes_in_one_epoch_are_flagged() {
        let mut log = voted();
        log.later(1).votes("m2", "r2", "m2", 4);
        let findings = ends(&mut log);
        assert_breaks(
            &findings,
            Invariant::V1,
            "m2 voted 2 times in epoch 4: for r1, then for r2",
        );
        assert_eq!(findings.violations[0].evidence.len(), 2);
    }

    #[test]
    fn two_votes_with_a_restart_in_between_are_flagged() {
        let mut log = voted();
        log.later(10).crash("m2", CrashKind::Kill);
        let whole = StateLoad::Whole {
            current_epoch: 4,
            last_vote_epoch: 4,
        };
        log.later(10).start("m2", whole);
        log.later(10).votes("m2", "r3", "m3", 4);
        assert_breaks(&ends(&mut log), Invariant::V1, "with a restart in between");
    }

    #[test]
    fn a_saved_vote_binds_after_a_restart_although_nobody_counted_it() {
        let mut log = Log::formed();
        log.at(6000).agree_on_failure("m1");
        log.later(700).asks("r1", "m1", 4);
        log.later(1).votes("m2", "r1", "m1", 4);
        log.later(10).crash("m2", CrashKind::Kill);
        let whole = StateLoad::Whole {
            current_epoch: 4,
            last_vote_epoch: 4,
        };
        log.later(10).start("m2", whole);
        log.later(10).votes("m2", "r3", "m3", 4);
        assert_breaks(&ends(&mut log), Invariant::V1, "with a restart in between");
    }

    #[test]
    fn a_voter_that_forgot_a_counted_vote_is_flagged_when_it_starts() {
        let mut log = voted();
        log.later(10).crash("m2", CrashKind::Kill);
        let whole = StateLoad::Whole {
            current_epoch: 4,
            last_vote_epoch: 4,
        };
        log.later(10)
            .process("m2", crate::log::trace::ProcessChange::Started);
        log.event(Event::StateLoaded {
            node: 1,
            outcome: whole,
        })
        .started("m2", 4, 0);
        assert_breaks(&ends(&mut log), Invariant::V1, "so it can vote again");
    }

    #[test]
    fn a_vote_that_was_never_sent_may_be_given_again() {
        let mut log = Log::formed();
        log.at(6000).agree_on_failure("m1");
        log.later(700).asks("r1", "m1", 4);
        let (to, master) = (
            super::super::test_log::id("r1"),
            super::super::test_log::id("m1"),
        );
        log.later(1).fact(
            "m2",
            Fact::VoteGranted {
                to,
                master: Box::new(master),
                epoch: 4,
            },
        );
        log.crash("m2", CrashKind::PowerOff);
        let whole = StateLoad::Whole {
            current_epoch: 3,
            last_vote_epoch: 0,
        };
        log.later(500).start("m2", whole);
        log.later(100).votes("m2", "r1", "m1", 4);
        assert_valid(&ends(&mut log));
    }
}
