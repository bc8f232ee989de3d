//! The stories that a result tells together: the worst outage, the largest loss, and what happened at the same time.

use super::Shown;
use crate::history::NOTABLE_US;
use crate::results::facts::{DataFact, Impact, Injected, Lost, StoryFact};
use crate::results::measures::{MOST_LINES, Moment, Subject, Tale, arranged, lines};
use crate::results::words::Names;

/// Further ones are only counted.
const MOST_OUTAGES: usize = 2;

#[derive(Default)]
pub(super) struct Episode<'a> {
    /// All stories of the run.
    all: &'a [Tale],
    /// Those that are told, the worst first.
    pub(super) indexes: Vec<usize>,
    /// Without the causes of delays and losses, which are not about one moment.
    pub(super) moments: Vec<Moment>,
}

impl<'a> Episode<'a> {
    pub(super) fn of(run: Shown<'a>) -> Self {
        let (facts, all) = (run.facts, &run.facts.tales[..]);
        let worst = facts.worst_outage().map(|(index, _)| index);
        let losses = (0..all.len()).filter(|index| all[*index].lost().is_some());
        let main: Vec<usize> = worst.into_iter().chain(losses.clone().next()).collect();
        let is_related = |index: &usize| {
            main.contains(index) || main.iter().any(|other| overlap(&all[*index], &all[*other]))
        };
        let outages = facts.outages().map(|(index, _)| index);
        let others = outages
            .filter(|index| Some(*index) != worst)
            .filter(is_related);
        let mut indexes: Vec<usize> = worst.into_iter().chain(others).take(MOST_OUTAGES).collect();
        indexes.extend(losses.filter(is_related));
        let mut moments: Vec<&Moment> = indexes
            .iter()
            .flat_map(|index| &all[*index].moments)
            .collect();
        let violation = all
            .iter()
            .position(|tale| matches!(tale.subject, Subject::Violation(..)));
        if let Some(index) = violation {
            indexes.push(index);
            // A cluster that stays down has the story of its outage.
            if !run.summary.is_down() {
                moments.extend(&all[index].moments);
            }
        }
        moments.retain(|moment| is_event(&moment.fact));
        Self {
            all,
            indexes,
            moments: with_steps(
                arranged(moments.into_iter().cloned().collect()),
                &facts.steps,
                &facts.names,
            ),
        }
    }

    pub(super) fn tales(&self) -> impl Iterator<Item = &'a Tale> {
        self.indexes.iter().map(|index| &self.all[*index])
    }

    /// Each with the index of its story.
    pub(super) fn outages(&self) -> impl Iterator<Item = (usize, &'a Impact)> {
        self.indexes
            .iter()
            .filter_map(|index| Some((*index, self.all[*index].impact()?)))
    }

    pub(super) fn losses(&self) -> impl Iterator<Item = &'a Lost> {
        self.tales().filter_map(Tale::lost)
    }
}

/// Adds what happened before and after a story, such as a failback, if there is room for all of it.
fn with_steps(told: Vec<Moment>, steps: &[Moment], names: &Names) -> Vec<Moment> {
    let (Some(first), Some(last)) = (told.first(), told.last()) else {
        return steps.to_vec();
    };
    // An election without any step before it would have no cause.
    let steps = steps
        .iter()
        .skip_while(|step| !matches!(step.fact, StoryFact::Fault(_)));
    let before = steps.clone().filter(|step| step.at_ms < first.at_ms);
    let after = steps.filter(|step| step.at_ms > last.at_ms + NOTABLE_US as f64 / 1000.0);
    let mut all: Vec<Moment> = before.chain(&told).chain(after).cloned().collect();
    // A step that begins during the story, and has no part in it, is not told.
    let begun = Vec::from_iter(
        all.iter()
            .filter_map(|moment| Some(names.steps.of(moment.step?))),
    );
    all.retain(|moment| !matches!(&moment.fact, StoryFact::Fault(Injected::StepEnds(step)) if !begun.contains(step)));
    if lines(&all).count() <= MOST_LINES {
        all
    } else {
        told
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
    !is_before(one, other) && !is_before(other, one)
}
