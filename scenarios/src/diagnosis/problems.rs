//! Recognizes a cluster that cannot recover by itself.

use redrill_node::{NodeFlags, SlotRange, SlotSet};
use redrill_sim::dead_ends::{DeadEnd, dead_ends, unowned};
use redrill_sim::state::{ClusterState, NodeState, Shortage, SilentMaster};
use redrill_sim::succession::quorum;
use redrill_sim::trace::NodeInfo;
use redrill_sim::words::list;

use crate::drill::Condition;
use crate::import::facts::disagreements::{self, Mistake};
use crate::import::facts::imported::NamedNode;
use crate::import::facts::lost_nodes::{hanging, lacks_votes};
use crate::import::facts::real_cluster::RealCluster;
use crate::import::facts::unowned_slots::KeyCounts;

pub(crate) const ELECTION: &str = "an election is still running";
pub(crate) const ONE_VIEW: &str = "the list is that of a node which is cut off or out of date";
const CONTINUES: &str = "a paused process continues";
const GOSSIP: &str = "gossip brings a forgotten node back, which takes a minute";
const PASSING: &str = "this lasts only a moment";

/// Why slots have no master.
pub(crate) struct Problem {
    pub(crate) cause: Cause,
    /// Without a full stop.
    pub(crate) sentence: String,
    /// Completes "the cluster cannot recover, unless".
    pub(crate) unless: Option<&'static str>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Cause {
    NodesAreDown,
    MastersHang,
    NoOwner,
    Disagreement,
}

/// `presumed` are the slots that a lost master has only in the drill.
pub(crate) fn diagnose(
    nodes: &[NamedNode],
    known: &RealCluster,
    presumed: &SlotSet,
) -> Vec<Problem> {
    if known.is_partial() {
        return Vec::new();
    }
    let one_view = (known.views.len() <= 1 && known.asked.is_none()).then_some(ONE_VIEW);
    let mut missing =
        crate::import::facts::unowned_slots::slots(nodes.iter().map(|named| &named.node));
    missing.insert_all(presumed);
    let without_owner = unowned(&missing.ranges()).map(|dead_end| Problem {
        cause: Cause::NoOwner,
        sentence: dead_end.problem,
        unless: one_view.or(known
            .unowned_keys
            .as_ref()
            .is_some_and(KeyCounts::is_empty)
            .then_some(GOSSIP)),
    });
    let found = disagreements::find(nodes, known);
    let disagreements = found
        .iter()
        .filter(|found| found.stops_clients())
        .take(3)
        .map(|found| Problem {
            cause: Cause::Disagreement,
            sentence: found.sentence(),
            unless: Some(if found.mistake == Mistake::Unknown {
                GOSSIP
            } else {
                PASSING
            }),
        });
    let of_lost = of_lost_nodes(nodes, known).into_iter();
    of_lost.chain(without_owner).chain(disagreements).collect()
}

fn of_lost_nodes(nodes: &[NamedNode], known: &RealCluster) -> Vec<Problem> {
    let hanging = hanging(nodes, known);
    if !hanging.is_empty() {
        return vec![Problem {
            cause: Cause::MastersHang,
            sentence: format!(
                "Connections to {} open, but no answer comes",
                list(&hanging)
            ),
            unless: Some(CONTINUES),
        }];
    }
    let unless = doubt_about_lost(nodes, known);
    let problems = of_dead_nodes(nodes, known)
        .into_iter()
        .map(|sentence| Problem {
            cause: Cause::NodesAreDown,
            sentence,
            unless,
        });
    problems.collect()
}

fn of_dead_nodes(nodes: &[NamedNode], known: &RealCluster) -> Vec<String> {
    let replaced = nodes
        .iter()
        .filter(|named| named.condition == Some(Condition::Replaced));
    let replaced: Vec<_> = replaced.map(|named| &named.name).collect();
    if replaced.is_empty() {
        let found = dead_ends_of(nodes, known).into_iter();
        return found.map(|dead_end| dead_end.problem).collect();
    }
    // The sentences of dead ends would claim that the files are lost.
    vec![format!(
        "Another node answers at the old address of {} (noaddr)",
        list(&replaced)
    )]
}

/// What could still bring the slots of the lost masters back.
fn doubt_about_lost(nodes: &[NamedNode], known: &RealCluster) -> Option<&'static str> {
    let lost: Vec<_> = nodes
        .iter()
        .filter(|named| named.is_lost && named.owns_slots())
        .collect();
    let is_doubtful =
        |named: &&NamedNode| named.is_added || named.node.link_up || !named.has(NodeFlags::FAIL);
    let has_asked_a_master = known.asked.is_some()
        && nodes
            .iter()
            .any(|named| named.owns_slots() && !named.is_lost);
    if !has_asked_a_master && lost.iter().any(is_doubtful) {
        return Some(ONE_VIEW);
    }
    let voters = nodes.iter().filter(|named| named.owns_slots()).count();
    let may_be_replaced = |master: &&NamedNode| {
        nodes.iter().any(|named| {
            named.node.replica_of == Some(master.node.id)
                && !named.is_lost
                && !named.has(NodeFlags::NOFAILOVER)
        })
    };
    let has_election = !lost.is_empty()
        && voters - lost.len() >= quorum(voters)
        && lost.iter().all(may_be_replaced);
    (has_election && !lacks_votes(nodes, known)).then_some(ELECTION)
}

fn dead_ends_of(nodes: &[NamedNode], known: &RealCluster) -> Vec<DeadEnd> {
    let index = |name: &String| nodes.iter().position(|it| it.name == *name);
    let infos: Vec<NodeInfo> = (nodes.iter())
        .map(|named| NodeInfo {
            replica_of: (named.master.as_ref()).and_then(index).map(|it| it as u16),
            slots: slots(named),
            ..NodeInfo::new(&named.name, named.node.id)
        })
        .collect();
    let lost = nodes
        .iter()
        .filter(|named| named.is_lost && named.owns_slots());
    let silent: Vec<SilentMaster> = lost
        .map(|named| SilentMaster {
            id: named.node.id,
            slots: slots(named),
            has_moved: false,
        })
        .collect();
    let voters = nodes.iter().filter(|named| named.owns_slots()).count() as u16;
    let state = |named: &NamedNode| NodeState {
        id: named.node.id,
        replica_of: named.node.replica_of,
        is_outside: false,
        in_sync: true,
        unfinished_copies: 0,
        is_refused: false,
        has_wrong_address: false,
        may_stand: false,
        lacks: needed_replicas(named, known).map(Shortage::Replicas),
        has_evicted: false,
        was_forgotten: false,
        importing: Vec::new(),
        misplaced: Vec::new(),
        slots: slots(named),
        state_ok: true,
        knows: nodes.len() as u16,
        voters,
        silent: silent.clone(),
    };
    let state = ClusterState {
        nodes: nodes
            .iter()
            .map(|named| (!named.is_lost).then(|| state(named)))
            .collect(),
    };
    dead_ends(&state, &infos)
}

/// `min-replicas-to-write`, if the node is known to have it.
fn needed_replicas(named: &NamedNode, known: &RealCluster) -> Option<u16> {
    const NAME: &str = "min-replicas-to-write";
    let own = known.observed_on(named.node.id, NAME).value();
    let count = own.or_else(|| known.running(NAME).value())?.parse().ok()?;
    (count > 0).then_some(count)
}

fn slots(named: &NamedNode) -> Vec<SlotRange> {
    match named.owns_slots() {
        true => named.node.slots.ranges(),
        false => Vec::new(),
    }
}
