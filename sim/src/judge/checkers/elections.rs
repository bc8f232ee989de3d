//! V2: a replica wins an election only with a quorum of votes from different masters in that epoch,
//! and an epoch has at most one winner.
//!
//! Upstream: `clusterHandleSlaveFailover`. Only `CLUSTER FAILOVER TAKEOVER` needs no votes.
//!
//! Reads `VoteGranted` of the voters and `VoteReceived` of the candidate. A vote counts if both
//! exist.

use litemap::LiteMap;
use redrill_node::{Fact, FailoverKind};
use rustc_hash::FxHashMap;

use super::{Check, Checker, ClusterModel, Findings};
use crate::log::trace::{Event, NodeNumber, Record};

#[derive(Default)]
pub(super) struct Elections {
    /// The voters that granted a vote and the index of the record, by candidate and epoch.
    granted: FxHashMap<(NodeNumber, u64), Vec<(NodeNumber, usize)>>,
    /// The voters whose vote the candidate counted, by candidate and epoch.
    counted: FxHashMap<(NodeNumber, u64), Vec<(NodeNumber, usize)>>,
    won: LiteMap<u64, (NodeNumber, usize)>,
}

impl Checker for Elections {
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        record: &Record,
        findings: &mut Findings,
    ) {
        let Event::Node { node, fact } = &record.event else {
            return;
        };
        if let Fact::VoteGranted { to, epoch, .. } = fact {
            if let Some(candidate) = cluster.number(*to) {
                self.granted
                    .entry((candidate, *epoch))
                    .or_default()
                    .push((*node, index));
            }
        } else if let Fact::VoteReceived {
            from,
            election_epoch,
            ..
        } = fact
        {
            if let Some(voter) = cluster.number(*from) {
                self.counted
                    .entry((*node, *election_epoch))
                    .or_default()
                    .push((voter, index));
            }
        } else if let Fact::ElectionWon {
            epoch, needed, how, ..
        } = fact
            && *how != FailoverKind::Takeover
        {
            self.check_votes(
                cluster,
                *node,
                *epoch,
                *needed,
                index,
                record.at_us,
                findings,
            );
            self.check_epoch(cluster, *node, *epoch, index, record.at_us, findings);
        }
    }
}

impl Elections {
    #[expect(clippy::too_many_arguments, reason = "the fields of one fact")]
    fn check_votes(
        &self,
        cluster: &ClusterModel<'_>,
        winner: NodeNumber,
        epoch: u64,
        told: u16,
        index: usize,
        at_us: u64,
        findings: &mut Findings,
    ) {
        let granted = self
            .granted
            .get(&(winner, epoch))
            .map_or(&[][..], Vec::as_slice);
        let counted = self
            .counted
            .get(&(winner, epoch))
            .map_or(&[][..], Vec::as_slice);
        let mut voters: Vec<NodeNumber> = granted
            .iter()
            .map(|(voter, _)| *voter)
            .filter(|voter| counted.iter().any(|(from, _)| from == voter))
            .collect();
        voters.sort_unstable();
        voters.dedup();
        let quorum = cluster
            .node(winner)
            .map(|node| &node.view)
            .filter(|view| view.voters() > 0)
            .map_or(told, |view| view.least_quorum(at_us));
        if voters.len() >= usize::from(quorum) {
            return;
        }
        let words = format!(
            "{} won epoch {epoch} with {} of the {quorum} votes it needed (voters: {})",
            cluster.name(winner),
            voters.len(),
            cluster.names(&voters),
        );
        let mut evidence: Vec<usize> = granted.iter().map(|(_, index)| *index).collect();
        evidence.push(index);
        findings.violation(Check::Election, at_us, &[winner], &evidence, words);
    }

    /// Whether a master voted for both in an epoch. Two majorities of the same masters always share one.
    fn share_a_voter(&self, one: NodeNumber, other: NodeNumber, epoch: u64) -> bool {
        let voters = |candidate| self.granted.get(&(candidate, epoch)).into_iter().flatten();
        voters(one).any(|(voter, _)| voters(other).any(|(another, _)| another == voter))
    }

    fn check_epoch(
        &mut self,
        cluster: &ClusterModel<'_>,
        winner: NodeNumber,
        epoch: u64,
        index: usize,
        at_us: u64,
        findings: &mut Findings,
    ) {
        let Some((first, before)) = self.won.insert(epoch, (winner, index)) else {
            return;
        };
        let words = if first == winner {
            format!(
                "{} won epoch {epoch} twice: the second time without a new election",
                cluster.name(winner)
            )
        } else {
            let names = [first, winner].map(|node| cluster.name(node));
            let halves = match self.share_a_voter(first, winner, epoch) {
                true => "",
                false => ", which got the votes of different masters",
            };
            format!(
                "epoch {epoch} was won by {} and by {}{halves}",
                names[0], names[1]
            )
        };
        findings.violation(
            Check::Election,
            at_us,
            &[first, winner],
            &[before, index],
            words,
        );
    }
}

#[cfg(test)]
mod tests {
    use redrill_node::FailoverKind;

    use super::super::Invariant;
    use super::super::test_log::{Log, assert_breaks, assert_valid, whole};
    use super::*;
    use crate::scenario::CrashKind;

    /// `m1` crashed, and `r1` asks for votes in epoch 4.
    fn asked() -> Log {
        let mut log = Log::formed();
        log.at(6000).crash("m1", CrashKind::Kill);
        log.later(1600).agree_on_failure("m1");
        log.later(700).asks("r1", "m1", 4);
        log
    }

    fn ends(log: &mut Log) -> Findings {
        log.takes_over("r1", "m1", 4, &["m2", "m3", "r2", "r3"]);
        log.later(1000).start("m1", whole());
        log.later(10).m1_follows_r1();
        log.converge_and_check()
    }

    #[test]
    fn a_win_with_a_quorum_is_fine() {
        let mut log = asked();
        log.later(1)
            .votes("m2", "r1", "m1", 4)
            .votes("m3", "r1", "m1", 4);
        log.later(1)
            .counts("r1", "m2", 4, 1)
            .counts("r1", "m3", 4, 2);
        log.wins("r1", "m1", 4, FailoverKind::Automatic, 100);
        assert_valid(&ends(&mut log));
    }

    #[test]
    fn a_win_one_vote_short_is_flagged() {
        let mut log = asked();
        log.later(1).votes("m2", "r1", "m1", 4);
        log.later(1).counts("r1", "m2", 4, 1);
        log.wins("r1", "m1", 4, FailoverKind::Automatic, 100);
        assert_breaks(
            &ends(&mut log),
            Invariant::V2,
            "1 of the 2 votes it needed (voters: m2)",
        );
    }

    #[test]
    fn a_vote_counted_twice_is_one_vote() {
        let mut log = asked();
        log.later(1).votes("m2", "r1", "m1", 4);
        log.later(1)
            .counts("r1", "m2", 4, 1)
            .counts("r1", "m2", 4, 2);
        log.wins("r1", "m1", 4, FailoverKind::Automatic, 100);
        assert_breaks(&ends(&mut log), Invariant::V2, "1 of the 2 votes");
    }

    #[test]
    fn a_vote_that_no_master_granted_does_not_count() {
        let mut log = asked();
        log.later(1).votes("m2", "r1", "m1", 4);
        log.later(1)
            .counts("r1", "m2", 4, 1)
            .counts("r1", "m3", 4, 2);
        log.wins("r1", "m1", 4, FailoverKind::Automatic, 100);
        assert_breaks(&ends(&mut log), Invariant::V2, "1 of the 2 votes");
    }

    #[test]
    fn a_manual_failover_needs_votes_and_a_takeover_does_not() {
        let mut log = asked();
        log.later(1).wins("r1", "m1", 4, FailoverKind::Manual, 100);
        assert_breaks(&ends(&mut log), Invariant::V2, "0 of the 2 votes");

        let mut log = asked();
        log.later(1)
            .wins("r1", "m1", 4, FailoverKind::Takeover, 100);
        assert_valid(&ends(&mut log));
    }

    #[test]
    fn an_epoch_won_twice_is_flagged() {
        let mut log = asked();
        log.later(1)
            .votes("m2", "r1", "m1", 4)
            .votes("m3", "r1", "m1", 4);
        log.later(1)
            .counts("r1", "m2", 4, 1)
            .counts("r1", "m3", 4, 2);
        log.wins("r1", "m1", 4, FailoverKind::Automatic, 100);
        log.later(1).wins("r1", "m1", 4, FailoverKind::Manual, 100);
        assert_breaks(&ends(&mut log), Invariant::V2, "r1 won epoch 4 twice");
    }
}
