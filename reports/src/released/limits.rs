//! The limits of a drill and the objectives of a sweep, with those that the released lists cannot name.
//!
//! The later ones come last, so a released list still matches the beginning of lists such as `Advice::judged`. If all runs
//! were aborted, none can carry them. Such a result is inconclusive in any case.

use std::sync::Arc;

use redrill_sim::scenario::{AnyMeasure, Expectation, Measure};
use redrill_sim::trace::Trace;

use super::Annex;
use crate::experiments::sweep::compare::Verdict;
use crate::experiments::sweep::{self, Goal, SweepData};
use crate::results::expectations::{EvaluatedExpectation, evaluate_all};
use crate::results::measures::Measures;
use crate::results::summary::{self, RunSummary, Summary};

/// Converts between a struct about a [`Measure`] and the same struct about [`AnyMeasure`].
macro_rules! views {
    ($($name:ident { $($field:ident),* })*) => {$(
        impl $name<Measure> {
            pub(crate) fn open(&self) -> $name<AnyMeasure> {
                $name { measure: self.measure.open(), $($field: self.$field.to_owned()),* }
            }
        }

        impl $name<AnyMeasure> {
            pub(crate) fn released(&self) -> Option<$name<Measure>> {
                Some($name { measure: self.measure.released()?, $($field: self.$field.to_owned()),* })
            }
        }
    )*};
}

views! {
    EvaluatedExpectation { text, line, statistic, bound, measured, at_least, why_incomplete, samples, outcome }
    Goal { statistic, comparison, bound, text }
    Verdict { is_per_day, verdict, difference }
}

/// Evaluates the expectations of a drill. See also [`evaluate_all`].
#[must_use]
pub fn evaluate(expectations: &[Expectation], runs: &[&Measures]) -> Vec<EvaluatedExpectation> {
    let limits: Vec<_> = expectations.iter().map(Expectation::open).collect();
    let results = evaluate_all(&limits, runs);
    results
        .iter()
        .filter_map(EvaluatedExpectation::released)
        .collect()
}

/// The results of all limits in one run. `released` are those of the limits in the header of its log.
#[doc(hidden)]
#[must_use]
pub fn all_of_run(
    released: &[EvaluatedExpectation],
    trace: &Trace,
    measures: &Measures,
) -> Vec<EvaluatedExpectation<AnyMeasure>> {
    let later: Vec<_> = trace.later_limits().cloned().collect();
    let released = released.iter().map(EvaluatedExpectation::open);
    released.chain(evaluate_all(&later, &[measures])).collect()
}

fn first_annex<'a>(runs: impl IntoIterator<Item = &'a RunSummary>) -> Option<&'a Annex> {
    let mut runs = runs.into_iter();
    runs.find_map(|run| Some(&run.measures.as_ref()?.programs))
}

/// All runs get a copy, so that it survives if some are removed.
fn annexes<'a>(
    runs: impl IntoIterator<Item = &'a mut RunSummary>,
) -> impl Iterator<Item = &'a mut Annex> {
    let runs = runs.into_iter();
    runs.filter_map(|run| Some(&mut run.measures.as_mut()?.programs))
}

impl Summary {
    /// [`Self::expectations`], and then the results for measures that are newer than release 0.5.
    #[must_use]
    pub fn all_expectations(&self) -> Vec<EvaluatedExpectation<AnyMeasure>> {
        let later = first_annex(&self.runs)
            .into_iter()
            .flat_map(|annex| &*annex.expectations);
        let released = self.expectations.iter().map(EvaluatedExpectation::open);
        released.chain(later.cloned()).collect()
    }

    pub(crate) fn set_expectations(&mut self, mut all: Vec<EvaluatedExpectation<AnyMeasure>>) {
        self.expectations = all
            .iter()
            .filter_map(EvaluatedExpectation::released)
            .collect();
        all.retain(|limit| limit.measure.released().is_none());
        let has_subjects = self
            .measures()
            .iter()
            .any(|run| !run.later().limited.is_empty());
        if has_subjects
            || all
                .iter()
                .any(|limit| limit.measure == AnyMeasure::RepeatedWrites)
        {
            self.schema_version = summary::SCHEMA_VERSION_OF_SUBJECTS;
        } else if !all.is_empty() {
            self.schema_version = summary::SCHEMA_VERSION_OF_LATER_LIMITS;
        }
        let later: Arc<[_]> = all.into();
        for annex in annexes(&mut self.runs) {
            annex.expectations = later.clone();
        }
    }
}

impl SweepData {
    /// [`Self::goals`], and then the objectives for measures that are newer than release 0.5.
    pub fn all_goals(&self) -> impl Iterator<Item = Goal<AnyMeasure>> + Clone {
        let runs = self
            .configurations
            .iter()
            .flat_map(|configuration| &configuration.runs);
        let later = first_annex(runs)
            .into_iter()
            .flat_map(|annex| &*annex.goals);
        self.goals.iter().map(Goal::open).chain(later.cloned())
    }

    pub(crate) fn has_goals(&self) -> bool {
        self.all_goals().next().is_some()
    }

    /// Replaces all objectives. The runs must be there already.
    #[must_use]
    pub fn with_goals(mut self, mut all: Vec<Goal<AnyMeasure>>) -> Self {
        self.goals = all.iter().filter_map(Goal::released).collect();
        all.retain(|goal| goal.measure.released().is_none());
        if all
            .iter()
            .any(|goal| goal.measure == AnyMeasure::RepeatedWrites)
        {
            self.schema_version = sweep::SCHEMA_VERSION_OF_REPEATED_WRITES;
        } else if !all.is_empty() {
            self.schema_version = sweep::SCHEMA_VERSION_OF_LATER_GOALS;
        }
        let later: Arc<[_]> = all.into();
        let configurations = self.configurations.iter_mut();
        for annex in annexes(configurations.flat_map(|configuration| &mut configuration.runs)) {
            annex.goals = later.clone();
        }
        self
    }
}
