//! The stories that a result tells together: the worst outage, the largest loss, and what happened at the same time.

use super::Shown;
use crate::results::facts::{DataFact, Impact, Lost, StoryFact};
use crate::results::measures::{Moment, Subject, Tale, arranged};

/// Further ones are only counted.
const MOST_OUTAGES: usize = 2;

#[derive(Default)]
pub(super) struct Episode<'a> {
    /// The worst first.
    pub(super) tales: Vec<&'a Tale>,
    /// Among all stories of the run.
    pub(super) indexes: Vec<usize>,
    /// Without the causes of delays and losses, which are not about one moment.
    pub(super) moments: Vec<Moment>,
}

impl<'a> Episode<'a> {
    pub(super) fn of(run: Shown<'a>) -> Self {
        let facts = run.facts;
        let largest_loss = facts.tales.iter().find(|tale| tale.lost().is_some());
        let mut tales: Vec<&Tale> = facts
            .worst_outage()
            .map(|(tale, _)| tale)
            .into_iter()
            .collect();
        let first: Vec<&Tale> = tales.iter().copied().chain(largest_loss).collect();
        let is_related = |tale: &&Tale| first.iter().any(|other| overlap(tale, other));
        let others = facts
            .outages()
            .map(|(tale, _)| tale)
            .filter(|tale| !std::ptr::eq(*tale, first[0]));
        tales.extend(others.filter(is_related).take(MOST_OUTAGES - 1));
        tales.extend(
            facts
                .tales
                .iter()
                .filter(|tale| tale.lost().is_some())
                .filter(is_related),
        );
        // A cluster that stays down has the story of its outage.
        let violation = facts
            .tales
            .iter()
            .find(|tale| matches!(tale.subject, Subject::Violation(..)));
        let told = if run.summary.is_down() {
            None
        } else {
            violation
        };
        let moments = tales
            .iter()
            .copied()
            .chain(told)
            .flat_map(|tale| &tale.moments)
            .chain(&facts.steps);
        let moments = arranged(
            moments
                .filter(|moment| is_event(&moment.fact))
                .cloned()
                .collect(),
        );
        tales.extend(violation);
        let indexes = (0..facts.tales.len()).filter(|index| {
            tales
                .iter()
                .any(|tale| std::ptr::eq(*tale, &facts.tales[*index]))
        });
        Self {
            indexes: indexes.collect(),
            tales,
            moments,
        }
    }

    pub(super) fn outages(&self) -> impl Iterator<Item = &'a Impact> {
        self.tales.iter().filter_map(|tale| tale.impact())
    }

    pub(super) fn losses(&self) -> impl Iterator<Item = &'a Lost> {
        self.tales.iter().filter_map(|tale| tale.lost())
    }
}

/// Clients write all the time, so only the write of a step is news.
const fn is_event(fact: &StoryFact) -> bool {
    match fact {
        StoryFact::Obstacle(_) | StoryFact::Lost(_) => false,
        StoryFact::Data(DataFact::FirstLost(write)) => write.command.is_some(),
        StoryFact::Fault(_)
        | StoryFact::Replica(..)
        | StoryFact::Master(..)
        | StoryFact::Cluster(_)
        | StoryFact::Data(_) => true,
    }
}

fn overlap(one: &Tale, other: &Tale) -> bool {
    let is_before = |early: &Tale, late: &Tale| {
        let ends = early
            .moments
            .last()
            .zip(late.moments.iter().find(|moment| is_event(&moment.fact)));
        ends.is_none_or(|(last, first)| last.at_ms < first.at_ms)
    };
    std::ptr::eq(one, other) || !is_before(one, other) && !is_before(other, one)
}
