//! V3: only a master with slots votes, and only for a replica that may fail over (`clusterSendFailoverAuthIfNeeded`).
//!
//! The voter is a master with slots. The request is of its current epoch, and the candidate's master is FAIL, unless the
//! request is forced. Before Valkey 8.1, it votes for the replicas of one master only once in two node-timeouts.

use redrill_node::{Fact, NodeId, Quirk};
use rustc_hash::FxHashMap;

use super::duties::{Duties, TURN_US};
use super::{Check, Checker, ClusterModel, Findings};
use crate::log::trace::{Event, NodeNumber, Record};

#[derive(Default)]
pub(super) struct Ballots {
    /// By voter and replaced master: when it read the last request that it granted.
    granted_us: FxHashMap<(NodeNumber, NodeNumber), u64>,
    /// We see the vote of a real server before its table. So its reason may be recorded after it.
    doubts: Duties<(NodeNumber, Doubt), TURN_US>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Doubt {
    IsUp(NodeNumber),
    HasNoSlots,
}

impl Checker for Ballots {
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        record: &Record,
        findings: &mut Findings,
    ) {
        let mut report = |nodes: [NodeNumber; 2], (index, at_us), why: &str| {
            let [voter, candidate] = nodes.map(|it| cluster.name(it));
            let words = format!("{voter} voted for {candidate}, although {why}");
            findings.violation(Check::Ballot, at_us, &nodes, &[index], words);
        };
        for duty in self.doubts.due_before(record) {
            let why = match duty.what.1 {
                Doubt::IsUp(master) => format!("it had not marked {} FAIL", cluster.name(master)),
                Doubt::HasNoSlots => "it is no master with slots".to_owned(),
            };
            report([duty.node, duty.what.0], (duty.index, duty.at_us), &why);
        }
        let (Event::Node { node, fact }, now) = (&record.event, (index, record.at_us)) else {
            return;
        };
        self.settle_doubts(cluster, *node, fact);
        if let Fact::VoteGranted { to, master, epoch } = fact
            && let [Some(candidate), Some(master)] =
                [*to, **master].map(|it| cluster.member(*node, it))
            && let Some(why) = self.vote(cluster, [*node, candidate, master], *epoch, now)
        {
            report([*node, candidate], now, &why);
        } else if let Fact::Started { .. } | Fact::NodeRemoved { .. } = fact {
            self.granted_us.retain(|(voter, _), _| voter != node);
        }
    }
}

impl Ballots {
    /// Returns what is certainly wrong with a vote.
    fn vote(
        &mut self,
        cluster: &ClusterModel<'_>,
        [voter, candidate, master]: [NodeNumber; 3],
        epoch: u64,
        now: (usize, u64),
    ) -> Option<String> {
        let model = cluster.node(voter)?;
        let Some(request) = cluster.vote_request((voter, candidate, epoch)) else {
            return Some(format!("it had no request of that node in epoch {epoch}"));
        };
        // A voter that has missed a change of roles takes another node for the candidate's master.
        if model.view.peer(candidate).replica_of != Some(master) {
            return None;
        }
        if !request.has_reason && !model.view.peer(master).failed {
            self.doubts
                .add(voter, now, (candidate, Doubt::IsUp(master)));
        }
        if !request.had_slots && !model.view.votes(voter) {
            self.doubts.add(voter, now, (candidate, Doubt::HasNoSlots));
        }
        let before_us = self.granted_us.insert((voter, master), request.read_us)?;
        let is_guarded = !cluster.may_have(voter, Quirk::NoVoteGuard)
            && cluster.keeps_time_since(voter, before_us);
        let is_early = now.1 + TURN_US < before_us + 2 * model.settings.node_timeout_us;
        (is_guarded && is_early).then(|| {
            let (master, ms) = (cluster.name(master), (now.1 - before_us) / 1000);
            format!("it had voted for a replica of {master} only {ms} ms before")
        })
    }

    fn settle_doubts(&mut self, cluster: &ClusterModel<'_>, voter: NodeNumber, fact: &Fact) {
        let mut settle = |doubt: fn(NodeNumber) -> Doubt, about: Option<NodeId>| {
            if let Some(about) = about.and_then(|id| cluster.number(id)) {
                self.doubts.meet(voter, |it| it.1 == doubt(about));
            }
        };
        if let Fact::MarkedFailing { node, .. } | Fact::FailReceived { node, .. } = fact {
            settle(Doubt::IsUp, Some(*node));
        } else if let Fact::PacketRead { packet } = fact {
            settle(Doubt::IsUp, packet.failed);
        } else if let Fact::SlotsOwned { owner, .. } = fact {
            let own = owner.filter(|id| cluster.number(*id) == Some(voter));
            settle(|_| Doubt::HasNoSlots, own);
        }
    }
}

#[cfg(test)]
mod tests {
    use redrill_node::{MessageKind, Packet, SlotChange};

    use super::super::test_log::{Log, THIRDS, id};
    use super::super::test_packets::packet;
    use super::*;

    fn vote<'l>(
        log: &'l mut Log,
        voter: &str,
        [asked, granted]: [u64; 2],
        is_forced: bool,
    ) -> &'l mut Log {
        let request = packet(MessageKind::FailoverAuthRequest, "r1");
        log.reads(
            voter,
            Packet {
                current_epoch: asked,
                is_forced,
                ..request
            },
        );
        log.votes(voter, "r1", "m1", granted)
    }

    fn judged(voter: &str, epochs: [u64; 2], is_forced: bool) -> String {
        vote(&mut Log::with_packets(&[]), voter, epochs, is_forced).said(Check::Ballot)
    }

    #[test]
    fn only_a_forced_request_replaces_a_master_that_is_up() {
        assert_eq!(judged("m2", [4, 4], true), "");
        assert_eq!(
            judged("m2", [4, 4], false),
            "m2 voted for r1, although it had not marked m1 FAIL"
        );
    }

    #[test]
    fn the_mark_of_a_real_server_may_be_recorded_after_its_vote() {
        let mut log = Log::with_packets(&[]);
        vote(&mut log, "m2", [4, 4], false)
            .later(5)
            .believes_failure("m2", "m1");
        assert_eq!(log.said(Check::Ballot), "");
    }

    #[test]
    fn the_vote_of_a_real_server_may_leave_after_it_has_lost_its_slots() {
        let mut log = Log::with_packets(&[]);
        let mut request = packet(MessageKind::FailoverAuthRequest, "r1");
        (request.current_epoch, request.is_forced) = (4, true);
        log.reads("m2", request).later(100);
        log.owned("m2", Some(id("m3")), 5, THIRDS[1], SlotChange::Claimed);
        assert_eq!(log.votes("m2", "r1", "m1", 4).said(Check::Ballot), "");
    }

    #[test]
    fn a_replica_does_not_vote() {
        assert!(judged("r2", [4, 4], true).ends_with("it is no master with slots"));
    }

    #[test]
    fn a_request_of_an_old_epoch_gets_no_vote() {
        assert!(judged("m2", [4, 5], true).ends_with("no request of that node in epoch 5"));
    }

    #[test]
    fn a_voter_waits_two_node_timeouts_before_it_replaces_a_master_again() {
        let again_after = |ms| {
            let mut log = Log::with_packets(&[]);
            log.trace.header.engine = redrill_node::Engine::Redis70;
            vote(&mut log, "m2", [4, 4], true).later(ms);
            vote(&mut log, "m2", [5, 5], true).said(Check::Ballot)
        };
        assert_eq!(again_after(2000), "");
        assert!(again_after(1000).ends_with("a replica of m1 only 1000 ms before"));
    }
}
