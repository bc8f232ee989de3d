//! `expect = "any"`: a step that may end with a failover or without one.
//!
//! [`Step`], [`StepExpectation`] and [`Scenario`] are released types, which must not grow. So such steps are listed in a
//! hidden part of the scenario, and the event log lists them once for each outcome that they accept.
//!
//! [`Step`]: crate::scenario::Step

use crate::scenario::{Scenario, StepExpectation};

/// Unlike an index, this stays the same when redrill adds steps of its own.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct StepId {
    line: usize,
    /// The steps of an `each` share a line.
    earlier_on_line: usize,
}

impl Scenario {
    fn step_id(&self, index: usize) -> StepId {
        let line = self.steps[index].line;
        let earlier = self.steps[..index].iter().filter(|step| step.line == line);
        StepId {
            line,
            earlier_on_line: earlier.count(),
        }
    }

    /// Of all steps, in one pass.
    pub(super) fn step_ids(&self) -> impl Iterator<Item = StepId> {
        let mut counts = rustc_hash::FxHashMap::default();
        self.steps.iter().map(move |step| {
            let count = counts.entry(step.line).or_insert(0);
            *count += 1;
            StepId {
                line: step.line,
                earlier_on_line: *count - 1,
            }
        })
    }

    #[doc(hidden)]
    pub fn accept_any_outcome(&mut self, step: usize) {
        let id = self.step_id(step);
        self.deployment.annex.any_outcome.insert(id);
    }

    /// Whether the step with this index has `expect = "any"`.
    #[doc(hidden)]
    #[must_use]
    pub fn accepts_any_outcome(&self, step: usize) -> bool {
        let listed = &self.deployment.annex.any_outcome;
        !listed.is_empty() && listed.contains(&self.step_id(step))
    }

    /// Empty for a step without `expect`.
    pub(crate) fn accepted_outcomes(&self, step: usize) -> &[StepExpectation] {
        match &self.steps[step].expectation {
            None if self.accepts_any_outcome(step) => {
                &[StepExpectation::Failover, StepExpectation::NoFailover]
            }
            expectation => expectation.as_slice(),
        }
    }
}
