//! L: a replica that lost an election learns why, so the next one begins early and has a chance.
//!
//! Two rules of Valkey keep a shard from waiting in vain:
//! - A candidate that hears another master announce the epoch of its election, or a higher one, cannot win any more.
//!   It starts the next election at once (valkey#1009). Before, it waited for the retry time of four node-timeouts.
//! - A voter that refuses a candidate because a slot has a newer config epoch tells it about the owner (valkey#2178).
//!   Before, a replica with an old config epoch was refused again and again.
//!
//! Reads `ElectionStarted`, `PeerConfigEpoch` and `VoteRefused`. A message can be late while links are slow or
//! recover, and then nothing is reported.

use std::collections::BTreeSet;

use litemap::LiteMap;
use redrill_node::{Fact, Quirk, SlotChange, SlotRange, VoteRefusal};
use rustc_hash::FxHashMap;

use super::{Check, Checker, ClusterModel, Findings};
use crate::log::trace::{Event, Header, NodeNumber, Record};

/// A candidate that lost must plan its next election within this time, µs. The cron runs every 100 ms.
const PLANS_AGAIN_US: u64 = 500_000;

/// An UPDATE arrives within this time, µs.
const UPDATE_US: u64 = 1_000_000;

pub(super) struct LostElections {
    /// Whether all nodes start the next election at once.
    restarts: bool,
    /// Whether all voters explain a refusal.
    explains: bool,
    /// By candidate, those that wait for votes.
    running: LiteMap<NodeNumber, Election>,
    /// By voter and candidate, the last refusal because of an old config epoch: the slot, that epoch, and when, µs.
    refusals: FxHashMap<(NodeNumber, NodeNumber), (u16, u64, u64)>,
    /// Slots that `CLUSTER SETSLOT` gave to another master. A voter may know this owner only by its old config epoch, and a
    /// candidate ignores an UPDATE with an epoch that it knows.
    assigned: BTreeSet<u16>,
}

struct Election {
    epoch: u64,
    began_us: u64,
    lost: Option<Lost>,
}

struct Lost {
    to: NodeNumber,
    at_us: u64,
    index: usize,
}

impl LostElections {
    pub(super) fn new(header: &Header) -> Self {
        let all_have = |quirk| header.engines().all(|engine| engine.has(quirk));
        Self {
            restarts: all_have(Quirk::ClaimResetsElection),
            explains: all_have(Quirk::RefusalSendsUpdate),
            running: LiteMap::new(),
            refusals: FxHashMap::default(),
            assigned: BTreeSet::new(),
        }
    }
}

impl Checker for LostElections {
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        record: &Record,
        findings: &mut Findings,
    ) {
        let at_us = record.at_us;
        self.report_idle(cluster, at_us, findings);
        if let Event::Node { node, fact } = &record.event {
            self.observe_fact(cluster, *node, fact, index, at_us, findings);
        } else if let Event::Process { node, .. } = &record.event {
            self.running.remove(node);
        }
    }
}

impl LostElections {
    fn observe_fact(
        &mut self,
        cluster: &ClusterModel<'_>,
        node: NodeNumber,
        fact: &Fact,
        index: usize,
        at_us: u64,
        findings: &mut Findings,
    ) {
        if let Fact::ElectionStarted { epoch, .. } = fact {
            if self.restarts {
                let (epoch, began_us, lost) = (*epoch, at_us, None);
                let election = Election {
                    epoch,
                    began_us,
                    lost,
                };
                self.running.insert(node, election);
            }
        } else if let Fact::ElectionReset { .. }
        | Fact::ElectionScheduled { .. }
        | Fact::ElectionWon { .. }
        | Fact::Role { .. } = fact
        {
            self.running.remove(&node);
        } else if let Fact::SlotsOwned { slots, why, .. } = fact {
            if *why == SlotChange::SetSlot {
                self.assigned.extend(slots.iter().map(|range| range.first));
            }
            // An UPDATE from a third node also announces epochs, but it ends no election.
            if self.running.contains_key(&node) && is_about_own_shard(cluster, node, slots) {
                self.running.remove(&node);
            }
        } else if let Fact::PeerConfigEpoch { node: by, epoch } = fact {
            // The master itself only raised its epoch, so votes may still come.
            let is_master = |to| {
                cluster
                    .node(node)
                    .is_some_and(|now| now.replica_of == Some(to))
            };
            if let Some(to) = cluster.number(*by).filter(|to| !is_master(*to))
                && let Some(election) = self.running.get_mut(&node)
                && election.epoch <= *epoch
                && are_undisturbed(cluster, [node, to], election.began_us)
            {
                let lost = Lost { to, at_us, index };
                election.lost.get_or_insert(lost);
            }
        } else if let Fact::PeerRole {
            replica_of: Some(successor),
            ..
        } = fact
        {
            // The old master of a shard named its successor before that one could. That ends no election either.
            let successor = cluster.number(*successor);
            let names = |lost: &Lost| Some(lost.to) == successor;
            if self.lost_at(node, at_us).is_some_and(names) {
                self.running.remove(&node);
            }
        } else if let Fact::VoteRefused { to, why, .. } = fact
            && let VoteRefusal::StaleSlotEpoch {
                slot,
                request_epoch,
                explained,
                ..
            } = **why
            && let Some(candidate) = cluster.number(*to)
            && self.explains
        {
            let refusal = (slot, request_epoch, at_us);
            let before = self.refusals.insert((node, candidate), refusal);
            let is_deaf = before.is_some_and(|(same_slot, same_epoch, told_us)| {
                (same_slot, same_epoch) == (slot, request_epoch)
                    && !self.assigned.contains(&slot)
                    && at_us > told_us + UPDATE_US
                    && are_undisturbed(cluster, [node, candidate], told_us)
            });
            // Only a built-in node says whether it has told the candidate. The log of a real server shows the repetition.
            let problems = [
                (
                    !explained,
                    Check::NextElection,
                    "but did not tell it about that epoch",
                ),
                (
                    is_deaf,
                    Check::Refusal,
                    "again, so that it has not learned that epoch",
                ),
            ];
            for (_, check, problem) in problems.into_iter().filter(|it| it.0) {
                let words = format!(
                    "{} refused {} because of the config epoch of slot {slot}, {problem}",
                    cluster.name(node),
                    cluster.name(candidate),
                );
                findings.violation(check, at_us, &[node, candidate], &[index], words);
            }
        }
    }

    /// The loss of which a candidate has just heard.
    fn lost_at(&self, candidate: NodeNumber, at_us: u64) -> Option<&Lost> {
        let lost = self.running.get(&candidate)?.lost.as_ref()?;
        (lost.at_us == at_us).then_some(lost)
    }

    /// Reports candidates that lost and did not plan another election in time.
    fn report_idle(&mut self, cluster: &ClusterModel<'_>, at_us: u64, findings: &mut Findings) {
        for (&candidate, election) in &mut self.running {
            let is_late = |lost: &mut Lost| at_us > lost.at_us + PLANS_AGAIN_US;
            let Some(lost) = election.lost.take_if(is_late) else {
                continue;
            };
            let epoch = election.epoch;
            let words = format!(
                "{} could no longer win epoch {epoch} after {} had announced it, but it kept waiting for votes",
                cluster.name(candidate),
                cluster.name(lost.to),
            );
            let nodes = [candidate, lost.to];
            findings.violation(
                Check::NextElection,
                lost.at_us,
                &nodes,
                &[lost.index],
                words,
            );
        }
    }
}

/// Whether two nodes have been connected since this time by links that are not slow.
fn are_undisturbed(cluster: &ClusterModel<'_>, nodes: [NodeNumber; 2], since_us: u64) -> bool {
    let connectivity = &cluster.connectivity;
    let mut faults = connectivity.active().iter();
    connectivity.are_connected(nodes[0], nodes[1])
        && faults.all(|fault| !fault.fault.delays_failovers())
        && (nodes.iter()).all(|node| {
            connectivity.last_recovered_us(*node) < since_us
                && connectivity.resumes_by_us(*node) < since_us
        })
}

/// Whether the slots belonged to the master of this replica.
fn is_about_own_shard(
    cluster: &ClusterModel<'_>,
    replica: NodeNumber,
    slots: &[SlotRange],
) -> bool {
    let Some(node) = cluster.node(replica) else {
        return false;
    };
    let mut pieces = slots
        .iter()
        .flat_map(|range| node.view.slots.pieces(*range));
    node.replica_of.is_some() && pieces.any(|(_, owner)| owner == node.replica_of)
}

#[cfg(test)]
mod tests {
    use redrill_node::{ElectionReset, Engine};

    use super::super::Invariant;
    use super::super::test_log::{Log, assert_breaks, id};
    use super::*;

    fn failed() -> Log {
        let mut log = Log::formed();
        log.trace.header.engine = Engine::Valkey91;
        log.at(20_000).crash("m1", crate::scenario::CrashKind::Kill);
        log.later(1600).agree_on_failure("m1");
        log.later(100).asks("r1", "m1", 4);
        log
    }

    fn announces(log: &mut Log, master: &str, epoch: u64) {
        let node = id(master);
        log.later(1)
            .fact("r1", Fact::PeerConfigEpoch { node, epoch });
    }

    fn findings(mut log: Log) -> Findings {
        log.later(600).fact("m2", Fact::CurrentEpoch { epoch: 4 });
        super::super::check(&log.trace)
    }

    const WAITS: &str = "r1 could no longer win epoch 4 after m3 had announced it";

    #[test]
    fn a_candidate_that_waits_for_a_lost_epoch_is_flagged() {
        let mut log = failed();
        announces(&mut log, "m3", 4);
        assert_breaks(&findings(log), Invariant::L, WAITS);
    }

    #[test]
    fn a_candidate_that_tries_again_is_fine() {
        let mut log = failed();
        announces(&mut log, "m3", 4);
        let why = ElectionReset::Claim {
            by: id("m3"),
            epoch: 4,
        };
        log.fact("r1", Fact::ElectionReset { epoch: 4, why });
        assert_valid_so_far(&findings(log));
    }

    #[test]
    fn an_older_epoch_ends_no_election() {
        let mut log = failed();
        announces(&mut log, "m3", 3);
        assert_valid_so_far(&findings(log));
    }

    #[test]
    fn older_engines_wait_for_the_retry_time() {
        let mut log = failed();
        log.trace.header.engine = Engine::Redis84;
        announces(&mut log, "m3", 4);
        assert_valid_so_far(&findings(log));
    }

    fn assert_valid_so_far(findings: &Findings) {
        assert_eq!(findings.violations, []);
    }

    fn refuses(log: &mut Log, explained: bool) {
        let why = Box::new(VoteRefusal::StaleSlotEpoch {
            slot: 7,
            slot_epoch: 3,
            request_epoch: 1,
            explained,
        });
        let (to, epoch) = (id("r1"), 4);
        log.fact("m2", Fact::VoteRefused { to, epoch, why });
    }

    #[test]
    fn a_voter_that_does_not_explain_its_refusal_is_flagged() {
        let mut log = failed();
        refuses(&mut log, false);
        let words = "m2 refused r1 because of the config epoch of slot 7";
        assert_breaks(&findings(log), Invariant::L, words);
    }

    #[test]
    fn a_refusal_with_its_reason_is_fine_once() {
        let mut log = failed();
        refuses(&mut log, true);
        assert_valid_so_far(&findings(log));
    }

    #[test]
    fn a_candidate_that_does_not_listen_is_flagged() {
        let mut log = failed();
        refuses(&mut log, true);
        log.later(4000);
        refuses(&mut log, true);
        let words = "m2 refused r1 because of the config epoch of slot 7, again";
        assert!(log.said(Check::Refusal).starts_with(words));
    }
}
