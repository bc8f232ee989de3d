//! The faults and the nodes that the story of an outage names.

use redrill_sim::succession::CRON_US;
use redrill_sim::trace::{FaultKind, NodeNumber};
use rustc_hash::FxHashSet;

use super::Group;
use super::course::Ending;
use crate::history::{
    Absence, Cause, Fault, Masters, NOTABLE_US, Obstacle, Span, State, Stretch, Unfit,
};

const MOST_FAULTS: usize = 3;

impl Group<'_> {
    /// Also the command for its failover, and the faults that took away the nodes that it lacked.
    pub(super) fn faults(&self) -> Vec<Fault> {
        let outage = self.first.outage;
        let failover = self.history.last_failover(outage);
        let mut all = Vec::from_iter(outage.fault);
        for stretch in outage.stretches.iter().take(1).chain(&self.first.further) {
            all.extend(stretch.fault);
            all.extend(self.command_before(stretch));
            all.extend(self.faults_elsewhere(stretch));
        }
        all.extend(failover.and_then(|failover| failover.fault));
        for node in [self.obstacles(), self.missing_voters()].concat() {
            all.extend(
                self.longest_absence(node, outage.measured())
                    .and_then(|absence| absence.fault),
            );
        }
        all.extend(
            failover
                .iter()
                .flat_map(|failover| self.history.faults_of_rivals(failover)),
        );
        all.extend(
            self.withheld_votes()
                .filter_map(|voter| self.history.link_fault(voter, outage.measured())),
        );
        if let Some(Obstacle::Forgotten(nodes)) = &self.first.obstacle {
            let ending_us = self.first.ending_us(self.history);
            all.extend(nodes.first().and_then(|node| {
                self.history
                    .command_that_forgot(*node, outage.main.node, ending_us)
            }));
        }
        let mut seen = FxHashSet::default();
        all.retain(|fault| seen.insert(fault.record));
        all.truncate(MOST_FAULTS);
        all
    }

    /// The one right after which a running master began to refuse writes, such as `CLUSTER FORGET`.
    fn command_before(&self, stretch: &Stretch) -> Option<Fault> {
        let State::Down(cause) = stretch.state else {
            return None;
        };
        // Slots can move to a master that has refused writes for long.
        let whole = self.history.nodes.whole(stretch.node, cause, stretch.span);
        let at_us = whole.unwrap_or(stretch.span).from_us;
        let command = self
            .history
            .last_fault(stretch.node, FaultKind::Run, at_us)?;
        (!stretch.state.is_master_lost() && at_us <= command.began_us + CRON_US).then_some(command)
    }

    /// Those because of which a healthy master began to refuse writes. It notices them a node-timeout late.
    fn faults_elsewhere(&self, stretch: &Stretch) -> Vec<Fault> {
        if !stretch.state.is_knock_on() {
            return Vec::new();
        }
        let history = self.history;
        let at_us = stretch.span.from_us;
        let timeout_us = history.nodes.timeout_us(at_us);
        let recent = Span::new(at_us.saturating_sub(timeout_us), at_us + 1);
        let masters = history.slots.owners(recent.from_us).into_iter();
        let mut faults: Vec<_> = masters
            .filter_map(|master| self.longest_absence(master, recent))
            .filter(|absence| {
                absence.is_displaced || absence.span.until(at_us).length_us() >= timeout_us / 2
            })
            .filter_map(|absence| absence.fault)
            .collect();
        let unowned = history.outages.iter().filter(|other| {
            other.main.state == State::Down(Cause::NoOwner) && other.span.contains(at_us)
        });
        faults.extend(unowned.filter_map(|other| other.fault));
        if faults.is_empty() {
            faults.extend(history.link_fault(stretch.node, recent));
        }
        faults
    }

    pub(super) fn longest_absence(&self, node: NodeNumber, span: Span) -> Option<&Absence> {
        let absences = self.history.nodes.absences_during(node, span).iter();
        absences
            .filter(|absence| absence.span.overlaps(span))
            .max_by_key(|absence| absence.span.within(span).length_us())
    }

    /// The longest time in which the shard waited for a failover, and too few masters could vote.
    pub(super) fn without_quorum(&self) -> Option<(Span, Masters)> {
        let absence = self
            .first
            .outage
            .absence
            .as_ref()
            .filter(|_| self.first.ending != Ending::BackSoon)?;
        let waiting = absence
            .span
            .until(self.first.ending_us(self.history).saturating_sub(1));
        let longest = self.history.elections.longest_without_quorum(waiting);
        longest.filter(|(span, _)| {
            span.length_us() >= NOTABLE_US
                || matches!(self.first.obstacle, Some(Obstacle::NoQuorum(_)))
        })
    }

    /// Those of that time.
    pub(super) fn missing_voters(&self) -> Vec<NodeNumber> {
        self.without_quorum().map_or_else(Vec::new, |(span, _)| {
            self.history.missing_voters(span.from_us)
        })
    }

    /// Those that did not vote for a replica that lost its election.
    fn withheld_votes(&self) -> impl Iterator<Item = NodeNumber> {
        let replicas = if let Some(Obstacle::Replicas(replicas)) = &self.first.obstacle {
            &replicas[..]
        } else {
            &[]
        };
        let elections = replicas.iter().filter_map(|(_, unfit)| {
            let Unfit::Lost { election, .. } = unfit else {
                return None;
            };
            Some(election)
        });
        elections.flat_map(|election| {
            election
                .silent
                .iter()
                .chain(election.refusals.keys())
                .copied()
        })
    }

    /// The nodes because of which the failover came late, or not at all.
    pub(super) fn obstacles(&self) -> Vec<NodeNumber> {
        match &self.first.obstacle {
            Some(Obstacle::NoQuorum(_)) => self.missing_voters(),
            Some(Obstacle::ReplicasAbsent | Obstacle::ReplicasInMinority) => self.replicas(),
            Some(Obstacle::Replicas(replicas)) => {
                replicas.iter().map(|(replica, _)| *replica).collect()
            }
            Some(
                Obstacle::Forgotten(nodes)
                | Obstacle::ReplicasLeft(nodes)
                | Obstacle::SlowVoters(_, nodes, _),
            ) => nodes.clone(),
            Some(
                Obstacle::Migrated(..)
                | Obstacle::NoReplica
                | Obstacle::Displaced
                | Obstacle::NeverMarked
                | Obstacle::Busy
                | Obstacle::NotMarked
                | Obstacle::NotAsked,
            )
            | None => Vec::new(),
        }
    }
}
