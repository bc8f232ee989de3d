//! The numbers that steps have in their file. They differ from the indexes in a log if `each` has repeated some.

use serde::{Deserialize, Serialize};

use crate::scenario::Step;

/// By the index of a step. It is empty if the file has each step once.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct StepNumbers(Vec<u32>);

impl StepNumbers {
    pub(crate) fn new(steps: &[Step]) -> Self {
        if steps.iter().all(|step| step.number.is_none()) {
            return Self::default();
        }
        let numbers = (1..).zip(steps);
        let numbers = numbers.map(|(position, step)| step.number.unwrap_or(position));
        Self(numbers.collect())
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// From 1, as in `--set step.1.at=5s`.
    pub fn of(&self, step: u16) -> u32 {
        let listed = self.0.get(usize::from(step)).copied();
        listed.unwrap_or(u32::from(step) + 1)
    }

    /// Whether `each` has made several steps of it.
    pub fn is_repeated(&self, step: u16) -> bool {
        let own = self.of(step);
        self.0.iter().filter(|number| **number == own).count() > 1
    }
}
