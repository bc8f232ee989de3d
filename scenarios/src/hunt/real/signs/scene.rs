//! A violation, and what its event log says about the nodes that have a part in it.

use std::collections::BTreeSet;

use redrill_node::{Fact, NodeId};
use redrill_sim::checkers::Violation;
use redrill_sim::log::defect::Defect;
use redrill_sim::trace::{Event, NodeNumber, ProcessChange, Record, Trace};

use super::clues::Clue;
use crate::hunt::identity::Identity;

pub(super) struct Scene<'a> {
    pub(super) violation: &'a Violation,
    pub(super) identity: Identity,
    pub(super) trace: &'a Trace,
    /// The records up to the violation's last evidence.
    pub(super) before: &'a [Record],
}

impl<'a> Scene<'a> {
    pub(super) fn of(violation: &'a Violation, trace: &'a Trace) -> Option<Self> {
        Some(Self {
            violation,
            identity: Identity::of(violation.check, violation, trace)?,
            trace,
            before: trace.records.get(..=*violation.evidence.last()?)?,
        })
    }

    pub(super) fn defect(&self) -> Option<&'a Defect> {
        let Event::Defect(defect) = &self.before.last()?.event else {
            return None;
        };
        Some(defect)
    }

    /// The facts of all nodes, with their times.
    pub(super) fn facts(
        &self,
    ) -> impl DoubleEndedIterator<Item = (u64, NodeNumber, &'a Fact)> + use<'a> {
        self.before.iter().filter_map(|record| {
            let Event::Node { node, fact } = &record.event else {
                return None;
            };
            Some((record.at_us, *node, fact))
        })
    }

    /// The facts of the nodes that the violation names.
    pub(super) fn own_facts(&self) -> impl DoubleEndedIterator<Item = (u64, &'a Fact)> {
        self.facts().filter_map(|(at_us, node, fact)| {
            (self.violation.nodes.contains(&node)).then_some((at_us, fact))
        })
    }

    /// Whether a node of the violation has logged this since it last started.
    pub(super) fn logged(&self, clue: Clue) -> bool {
        self.logged_within(clue, u64::MAX)
    }

    /// The same, and at most this long before the violation.
    pub(super) fn logged_within(&self, clue: Clue, within_us: u64) -> bool {
        let since_us = self.violation.at_us.saturating_sub(within_us);
        self.violation.nodes.iter().any(|&node| {
            let start = Event::Process {
                node,
                change: ProcessChange::Started,
            };
            let latest = self.before.iter().rev();
            latest
                .take_while(|record| record.at_us >= since_us && record.event != start)
                .any(|record| has_logged(record, node, clue))
        })
    }

    /// Whether this node has logged it in any of its processes.
    pub(super) fn ever_logged(&self, node: NodeNumber, clue: Clue) -> bool {
        (self.before.iter()).any(|record| has_logged(record, node, clue))
    }

    pub(super) fn logged_by_a_party(&self, clue: Clue) -> bool {
        (self.parties().into_iter()).any(|node| self.ever_logged(node, clue))
    }

    /// Both masters of a shard that has two. Otherwise the nodes of the violation, and the owners of slots in its evidence.
    fn parties(&self) -> BTreeSet<NodeNumber> {
        if let Some(defect) = self.defect().filter(|defect| !defect.masters.is_empty()) {
            return defect.masters.iter().copied().collect();
        }
        let mut parties = BTreeSet::from_iter(self.violation.nodes.iter().copied());
        let evidence = self.violation.evidence.iter();
        for record in evidence.filter_map(|index| self.trace.records.get(*index)) {
            if let Event::Node {
                node,
                fact: Fact::SlotsOwned { owner, .. },
            } = record.event
            {
                parties.insert(node);
                parties.extend(owner.and_then(|id| self.node_with(id)));
            }
        }
        parties
    }

    /// The node that has, or once had, this id.
    pub(super) fn node_with(&self, wanted: NodeId) -> Option<NodeNumber> {
        let mut first = (0..).zip(&self.trace.header.nodes);
        let first = first.find_map(|(node, info)| (info.id == wanted).then_some(node));
        first.or_else(|| {
            self.facts().find_map(|(_, node, fact)| {
                matches!(fact, Fact::Started { id, .. } if *id == wanted).then_some(node)
            })
        })
    }

    /// The node that this one replicates in the end.
    pub(super) fn master_of(&self, replica: NodeNumber) -> Option<NodeNumber> {
        let master = self.facts().rev().find_map(|(_, node, fact)| {
            let Fact::Role { replica_of, .. } = fact else {
                return None;
            };
            (node == replica).then_some(*replica_of)
        });
        self.node_with(master??)
    }
}

pub(super) fn has_logged(record: &Record, wanted: NodeNumber, clue: Clue) -> bool {
    matches!(&record.event, Event::Logged { node, line } if *node == wanted && Clue::of(line) == Some(clue))
}
