//! The numbers that steps have in their file. They differ from the indexes of a scenario if `each` has repeated some.

use serde::{Deserialize, Serialize};

use crate::log::hidden_event::HiddenEvent;
use crate::log::trace::Record;
use crate::scenario::Scenario;

/// By the index of a step. It is empty if the file has each step once.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct StepNumbers(Vec<u32>);

impl StepNumbers {
    #[must_use]
    pub fn in_log(records: &[Record]) -> Self {
        let mut first = records.iter().map_while(|record| record.event.hidden());
        let numbers = first.find_map(|event| {
            let HiddenEvent::Steps { numbers } = event else {
                return None;
            };
            Some(numbers.clone())
        });
        numbers.unwrap_or_default()
    }

    /// From 1, as in `--set step.1.at=5s`.
    #[must_use]
    pub fn of(&self, step: u16) -> u32 {
        let listed = self.0.get(usize::from(step)).copied();
        listed.unwrap_or(u32::from(step) + 1)
    }

    /// Whether `each` has made several steps of it.
    #[must_use]
    pub fn is_repeated(&self, step: u16) -> bool {
        let own = self.of(step);
        self.0.iter().filter(|number| **number == own).count() > 1
    }
}

impl Scenario {
    /// `numbers` has one for each step.
    #[doc(hidden)]
    pub fn set_step_numbers(&mut self, numbers: &[u32]) {
        if (1..).zip(numbers).any(|(usual, own)| usual != *own) {
            self.deployment.annex.step_numbers =
                self.step_ids().zip(numbers.iter().copied()).collect();
        }
    }

    pub(super) fn step_numbers(&self) -> Option<HiddenEvent> {
        let listed = &self.deployment.annex.step_numbers;
        let each = (1..).zip(self.step_ids());
        let each = each.map(|(usual, id)| listed.get(&id).copied().unwrap_or(usual));
        (!listed.is_empty()).then(|| HiddenEvent::Steps {
            numbers: StepNumbers(each.collect()),
        })
    }
}
