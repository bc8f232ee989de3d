//! V3: a master does not vote for a candidate whose slots it knows under a newer config epoch.
//!
//! Upstream: the last check in `clusterSendFailoverAuthIfNeeded`. A vote request contains the slots
//! of the candidate's master and their config epoch, as the candidate knows them. A voter that
//! knows one of these slots under a higher epoch must refuse. Otherwise a replica that missed a
//! failover could take the slots back.
//!
//! A voter that learned the owner by `CLUSTER SETSLOT` may still get an older ping in which that node does not claim
//! the slot. Then the slot has no owner for it.
//!
//! Reads `ElectionStarted` and `VoteGranted`. Each vote is checked, whether the candidate wins or
//! not.

use std::collections::{BTreeMap, BTreeSet};

use redrill_node::{Fact, MessageKind, SlotChange, SlotRange};

use super::slot_map::describe_slots;
use super::{Check, Checker, ClusterModel, Findings};
use crate::log::trace::{Event, NodeNumber, Record};

/// In this time and a node-timeout, a master pings every peer and repeats its claim, µs.
const PING_US: u64 = 1_000_000;

#[derive(Default)]
pub(super) struct SlotEpochs {
    requests: BTreeMap<(NodeNumber, u64), Request>,
    /// When a node last learned by `CLUSTER SETSLOT` that another one owns a slot.
    told_us: BTreeMap<(NodeNumber, NodeNumber), u64>,
    /// The votes that were allowed when the voter read the request. We see the vote of a real server only when it leaves, and
    /// it may wait for a connection until the election is over.
    allowed: BTreeSet<Vote>,
}

/// Voter, candidate and epoch.
type Vote = (NodeNumber, NodeNumber, u64);

struct Request {
    slots: Vec<SlotRange>,
    config_epoch: u64,
    index: usize,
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
        if let Fact::ElectionStarted { epoch, master, .. } = fact {
            let Some(candidate) = cluster.node(*node) else {
                return;
            };
            let Some(master) = cluster.number(*master) else {
                return;
            };
            let slots = candidate.view.slots.ranges_of(master).collect();
            let config_epoch = candidate.view.peer(master).config_epoch;
            self.requests.insert(
                (*node, *epoch),
                Request {
                    slots,
                    config_epoch,
                    index,
                },
            );
        } else if let Fact::SlotsOwned {
            owner: Some(owner),
            why: SlotChange::SetSlot,
            ..
        } = fact
        {
            if let Some(owner) = cluster.number(*owner) {
                self.told_us.insert((*node, owner), record.at_us);
            }
        } else if let Fact::PacketRead { packet } = fact
            && packet.kind == MessageKind::FailoverAuthRequest
            && let Some(candidate) = cluster.number(packet.sender)
        {
            let vote = (*node, candidate, packet.current_epoch);
            if self.objection(cluster, vote, record.at_us).is_none() {
                self.allowed.insert(vote);
            }
        } else if let Fact::VoteGranted { to, epoch, .. } = fact
            && let Some(candidate) = cluster.number(*to)
            && let vote = (*node, candidate, *epoch)
            && !self.allowed.contains(&vote)
            && let Some((words, request)) = self.objection(cluster, vote, record.at_us)
        {
            let (nodes, evidence) = ([*node, candidate], [request, index]);
            findings.violation(Check::SlotEpoch, record.at_us, &nodes, &evidence, words);
        }
    }
}

impl SlotEpochs {
    /// What is wrong with a vote at this time, and the index of its request.
    fn objection(
        &self,
        cluster: &ClusterModel<'_>,
        (voter, candidate, epoch): Vote,
        at_us: u64,
    ) -> Option<(String, usize)> {
        let request = self.requests.get(&(candidate, epoch))?;
        let view = &cluster.node(voter)?.view;
        for claimed in &request.slots {
            for (slots, owner) in view.slots.pieces(*claimed) {
                let Some(owner) = owner else { continue };
                let known = view.peer(owner).config_epoch;
                if known <= request.config_epoch
                    || !self.has_heard_claim(cluster, voter, owner, at_us)
                    || !still_claims(cluster, owner, slots)
                {
                    continue;
                }
                let words = format!(
                    "{} voted for {} in epoch {epoch}. The candidate knows {} under config epoch {}, but the voter knows that {} owns them under config epoch {known}",
                    cluster.name(voter),
                    cluster.name(candidate),
                    describe_slots(&[slots]),
                    request.config_epoch,
                    cluster.name(owner),
                );
                return Some((words, request.index));
            }
        }
        None
    }

    /// Whether a ping of `owner` must have reached `voter` since an operator told it about the slots.
    fn has_heard_claim(
        &self,
        cluster: &ClusterModel<'_>,
        voter: NodeNumber,
        owner: NodeNumber,
        at_us: u64,
    ) -> bool {
        let Some(told_us) = self.told_us.get(&(voter, owner)) else {
            return true;
        };
        let connectivity = &cluster.connectivity;
        let resumed = [voter, owner].map(|node| connectivity.resumes_by_us(node));
        let since_us = resumed.into_iter().fold(*told_us, u64::max);
        connectivity.are_connected(voter, owner)
            && since_us + cluster.node_timeout_us() + PING_US < at_us
    }
}

/// Whether `owner` itself still claims all of `slots`. For a voter, a slot that its owner no longer
/// claims has no owner (`owner_not_claiming_slot`, from 7.0.13).
fn still_claims(cluster: &ClusterModel<'_>, owner: NodeNumber, slots: SlotRange) -> bool {
    cluster.node(owner).is_none_or(|node| {
        node.view
            .slots
            .pieces(slots)
            .all(|(_, claimant)| claimant == Some(owner))
    })
}

#[cfg(test)]
mod tests {
    use redrill_node::StateReason;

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
