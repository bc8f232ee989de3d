//! The story of a broken invariant: what had happened to the shards of its nodes.
//!
//! We do not know the bug, so this story names no cause. A hunt tries its steps alone first, when it makes a drill smaller.

use std::collections::BTreeSet;

use redrill_node::Fact;
use redrill_sim::checkers::{Findings, Violation};
use redrill_sim::trace::{Event, FaultEvent, NodeNumber, ProcessChange, Trace};

use super::log::node_of;
use super::{Log, Moment, Story, StoryEventKind as Kind, Subject, Tale};
use crate::history::History;
use crate::results::facts::{ClusterFact, Injected, ReplicaFact, StoryFact};

const MOST_FAULTS: usize = 4;

/// Before the violation itself.
const MOST_EVENTS: usize = 6;

pub(super) fn tale(log: &Log<'_>, violation: &Violation) -> Tale {
    let scene = Scene::of(log.history.trace, violation);
    let moments = scene.map_or_else(Vec::new, |scene| scene.moments(log, violation));
    Tale::new(
        Subject::Violation(violation.code, violation.words.clone()),
        moments,
    )
}

impl Story {
    #[must_use]
    pub fn of_violation(trace: &Trace, findings: &Findings, violation: &Violation) -> Self {
        let history = History::new(trace, findings);
        let log = Log::new(&history);
        tale(&log, violation).story(&log.names)
    }

    /// The indexes of all steps that belong into that story, also if it has no room for them.
    #[must_use]
    pub fn steps_before(trace: &Trace, violation: &Violation) -> BTreeSet<u16> {
        let scene = Scene::of(trace, violation);
        let steps = scene.iter().flat_map(Scene::faults).filter_map(|index| {
            let Event::FaultBegan { step, .. } = trace.records[index].event else {
                return None;
            };
            Some(step)
        });
        steps.collect()
    }
}

struct Scene<'t> {
    trace: &'t Trace,
    /// Those that began in the shards of the violation, or have replicated one of these; all, if it names none.
    nodes: BTreeSet<NodeNumber>,
    /// The index of its last record.
    end: usize,
}

impl<'t> Scene<'t> {
    fn of(trace: &'t Trace, violation: &Violation) -> Option<Self> {
        let Trace { header, records } = trace;
        let proofs = violation
            .evidence
            .iter()
            .copied()
            .filter(|index| *index < records.len());
        let shard = |node: NodeNumber| {
            Some(
                header
                    .nodes
                    .get(usize::from(node))?
                    .replica_of
                    .unwrap_or(node),
            )
        };
        let named = proofs
            .clone()
            .filter_map(|index| node_of(&records[index].event))
            .chain(violation.nodes.iter().copied());
        let shards: BTreeSet<_> = named.map(shard).collect();
        let nodes = (0..header.nodes.len() as NodeNumber)
            .filter(|node| shards.is_empty() || shards.contains(&shard(*node)));
        let at_its_time = records
            .partition_point(|record| record.at_us <= violation.at_us)
            .checked_sub(1);
        Some(Self {
            trace,
            nodes: with_partners(trace, &nodes.collect()),
            end: proofs.chain(at_its_time).max()?,
        })
    }

    fn moments(&self, log: &Log<'_>, violation: &Violation) -> Vec<Moment> {
        let faults = self
            .faults()
            .rev()
            .take(MOST_FAULTS)
            .filter_map(|index| log.fault(index));
        let mut moments: Vec<_> = faults
            .map(|fault| Moment {
                because: BTreeSet::new(),
                ..fault
            })
            .collect();
        let landmarks = self.nodes.iter().flat_map(|node| log.landmarks(*node));
        let earlier = landmarks
            .map(|(index, _)| index)
            .filter(|index| *index <= self.end);
        let mut changes: Vec<_> = earlier
            .filter_map(|index| change(log, index))
            .filter(|moment| moment.at_ms >= 0.0)
            .collect();
        changes.sort_by_key(|moment| (moment.kind == Kind::Promotion, moment.record));
        moments.extend(changes.into_iter().rev().take(MOST_EVENTS - moments.len()));
        let fact = StoryFact::Cluster(ClusterFact::Violation(violation.code));
        moments.push(log.moment(self.end, Kind::Violation, &violation.nodes, fact));
        moments
    }

    fn faults(&self) -> impl DoubleEndedIterator<Item = usize> {
        (0..=self.end).filter(|index| {
            let Some(FaultEvent::Began { targets, .. }) = self.trace.records[*index].event.fault()
            else {
                return false;
            };
            targets.nodes.iter().any(|node| self.nodes.contains(node))
        })
    }
}

/// A replica can move to another shard.
fn with_partners(trace: &Trace, nodes: &BTreeSet<NodeNumber>) -> BTreeSet<NodeNumber> {
    let pairs = trace.records.iter().filter_map(|record| {
        let Event::Node {
            node,
            fact:
                Fact::Role {
                    replica_of: Some(id),
                    ..
                },
        } = record.event
        else {
            return None;
        };
        Some([
            node,
            trace.header.nodes.iter().position(|info| info.id == id)? as NodeNumber,
        ])
    });
    let own = pairs.filter(|pair| pair.iter().any(|node| nodes.contains(node)));
    own.flatten().chain(nodes.iter().copied()).collect()
}

#[expect(clippy::wildcard_enum_match_arm, reason = "few events matter here")]
fn change(log: &Log<'_>, index: usize) -> Option<Moment> {
    let record = log.record(index);
    let node = node_of(&record.event)?;
    let synced =
        |is_full| Some(log.of_replica(index, Kind::Change, node, ReplicaFact::Synced { is_full }));
    match &record.event {
        Event::Process {
            change: ProcessChange::Started,
            ..
        } => Some(log.moment(
            index,
            Kind::Change,
            &[node],
            StoryFact::Fault(Injected::Start(vec![node])),
        )),
        Event::Node {
            fact: Fact::ElectionWon { .. },
            ..
        } => log.promotion(node, record.at_us),
        Event::Node {
            fact: Fact::FullResyncDone { .. },
            ..
        } => synced(true),
        Event::Node {
            fact: Fact::PartialResyncDone { .. },
            ..
        } => synced(false),
        _ => None,
    }
}
