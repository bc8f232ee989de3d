//! V3: a master does not vote for a candidate whose slots it knows under a newer config epoch.
//!
//! Upstream: the last check in `clusterSendFailoverAuthIfNeeded`. A vote request contains the slots
//! of the candidate's master and their config epoch, as the candidate knows them. A voter that
//! knows one of these slots under a higher epoch must refuse. Otherwise a replica that missed a
//! failover could take the slots back.
//!
//! Reads `ElectionStarted` and `VoteGranted`. Each vote is checked, whether the candidate wins or
//! not.

use redrill_node::Fact;
use rustc_hash::FxHashMap;

use super::slot_map::describe_slots;
use super::{Check, Checker, ClusterModel, Findings};
use crate::log::trace::{Event, NodeNumber, Record};

#[derive(Default)]
pub(super) struct SlotEpochs {
    /// The index of each `ElectionStarted`, by candidate and epoch.
    elections: FxHashMap<(NodeNumber, u64), usize>,
}

impl Checker for SlotEpochs {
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
        if let Fact::ElectionStarted { epoch, .. } = fact {
            self.elections.insert((*node, *epoch), index);
        } else if let Fact::VoteGranted { to, epoch, .. } = fact
            && let Some(candidate) = cluster.number(*to)
            && let vote = (*node, candidate, *epoch)
            && (cluster.vote_request(vote)).is_none_or(|it| it.knew_newer_owner)
            && let Some((slots, owner, claimed)) = cluster.newer_owner(vote, record.at_us)
            && let Some(known) = cluster
                .node(*node)
                .map(|it| it.view.peer(owner).config_epoch)
            && let Some(&election) = self.elections.get(&(candidate, *epoch))
        {
            let words = format!(
                "{} voted for {} in epoch {epoch}. The candidate knows {} under config epoch {claimed}, but the voter knows that {} owns them under config epoch {known}",
                cluster.name(*node),
                cluster.name(candidate),
                describe_slots(&[slots]),
                cluster.name(owner),
            );
            let (nodes, evidence) = ([*node, candidate], [election, index]);
            findings.violation(Check::SlotEpoch, record.at_us, &nodes, &evidence, words);
        }
    }
}

#[cfg(test)]
mod tests {
    use redrill_node::{MessageKind, SlotChange, StateReason};

    use super::super::Invariant;
    use super::super::test_log::{Log, THIRDS, assert_breaks, assert_valid, id};
    use super::super::test_packets::packet;
    use super::*;

    /// `m2` and `m3` know that `r1` owns the slots of `m1` under epoch 7. `r3` was cut off and
    /// missed this. It asks for votes as if it were a replica of `m1`.
    fn stale_candidate(learners: &[&str], why: SlotChange) -> Log {
        let mut log = Log::formed();
        log.at(6000).agree_on_failure("m1");
        for learner in learners {
            let node = id("r1");
            log.fact(learner, Fact::PeerConfigEpoch { node, epoch: 7 });
            log.owned(learner, Some(node), 7, THIRDS[0], why);
        }
        log.later(700).asks("r3", "m1", 8);
        log
    }

    fn ends(log: &mut Log) -> Findings {
        for node in ["m1", "m2", "m3", "r1", "r2", "r3"] {
            log.owned(node, Some(id("m1")), 7, THIRDS[0], SlotChange::SetSlot);
            log.state(node, true, StateReason::AllGood);
        }
        log.converge_and_check()
    }

    #[test]
    fn a_vote_against_a_newer_owner_is_flagged() {
        let mut log = stale_candidate(&["m2", "r1"], SlotChange::Claimed);
        log.later(1).votes("m2", "r3", "m1", 8);
        let words =
            "under config epoch 1, but the voter knows that r1 owns them under config epoch 7";
        assert_breaks(&ends(&mut log), Invariant::V3, words);
    }

    #[test]
    fn the_config_epoch_in_a_request_counts_if_the_table_of_its_candidate_is_behind() {
        let mut log = stale_candidate(&["m2", "r1"], SlotChange::Claimed);
        let mut request = packet(MessageKind::FailoverAuthRequest, "r3");
        (request.current_epoch, request.config_epoch) = (8, 7);
        log.sends("r3", request).later(1).votes("m2", "r3", "m1", 8);
        assert!(!ends(&mut log).broken().contains(&Invariant::V3));
    }

    #[test]
    fn a_voter_that_does_not_know_the_newer_owner_may_vote() {
        let mut log = stale_candidate(&["m3", "r1"], SlotChange::Claimed);
        log.later(1).votes("m2", "r3", "m1", 8);
        assert_valid(&ends(&mut log));
    }

    #[test]
    fn a_vote_is_judged_by_what_the_voter_knew_when_it_read_the_request() {
        let is_flagged = |learners: &[&str]| {
            let mut log = stale_candidate(learners, SlotChange::Claimed);
            let mut request = packet(MessageKind::FailoverAuthRequest, "r3");
            request.current_epoch = 8;
            log.later(1).reads("m2", request);
            let (node, epoch) = (id("r1"), 7);
            log.later(1)
                .fact("m2", Fact::PeerConfigEpoch { node, epoch });
            log.owned("m2", Some(node), epoch, THIRDS[0], SlotChange::Claimed);
            !log.later(100)
                .votes("m2", "r3", "m1", 8)
                .said(Check::SlotEpoch)
                .is_empty()
        };
        assert!(!is_flagged(&["r1"]));
        assert!(is_flagged(&["m2", "r1"]));
    }

    #[test]
    fn slots_that_their_owner_no_longer_claims_are_free() {
        // m2 still considers r1 the owner, but r1 itself does not claim the slots.
        let mut log = stale_candidate(&["m2"], SlotChange::Claimed);
        log.later(1).votes("m2", "r3", "m1", 8);
        assert_valid(&ends(&mut log));
    }

    #[test]
    fn a_voter_that_an_operator_told_of_the_newer_owner_may_not_have_heard_its_claim() {
        let mut log = stale_candidate(&["m2", "r1"], SlotChange::SetSlot);
        log.later(1).votes("m2", "r3", "m1", 8);
        let findings = ends(&mut log);
        let flagged = |violation: &super::super::Violation| violation.code == Invariant::V3;
        assert!(!findings.violations.iter().any(flagged));
    }
}
