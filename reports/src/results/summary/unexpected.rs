//! The outages that no failover ended, and that fail a drill unless their step expects them.

use redrill_sim::checkers::ClusterModel;
use redrill_sim::log::trace::StepNumbers;
use redrill_sim::scenario::ExpectedStep;

use super::RunSummary;
use crate::history::{Fault, History, Outage};
use crate::results::facts::{Accepted, Unanswered, Unexpected};
use crate::results::measures::{Measures, Value};
use crate::results::words::verdict;

pub(super) fn unexpected_outages(
    steps: &[ExpectedStep],
    history: &History<'_>,
    measures: &Measures,
) -> Vec<Unexpected> {
    // No expectation lets such a run pass.
    let stays_down = measures.aftermath.as_ref().is_some_and(|left| left.is_down);
    let numbers = &history.trace.header.step_numbers;
    let unexpected = history.notable_outages().filter_map(|outage| {
        let cause = history.unanswered_cause(outage)?;
        let fault = if outage.failovers.is_empty() {
            outage.fault
        } else {
            cause.fault.or(outage.fault)
        };
        let step = fault.and_then(Fault::step);
        if steps.iter().any(|expected| Some(expected.step) == step) {
            return None;
        }
        let failover = history.last_failover(outage);
        let why = if failover.is_some_and(|failover| failover.promotion.at_us < cause.span.to_us) {
            Unanswered::AfterFailover
        } else if outage.is_master_lost() {
            Unanswered::NoFailover
        } else {
            Unanswered::Refused
        };
        Some(Unexpected {
            shard: outage.shard,
            length: outage.length,
            why,
            accepted_by: if stays_down {
                None
            } else {
                step.map(|step| (numbers.of(step), accepted(history, outage, step, numbers)))
            },
        })
    });
    unexpected.collect()
}

fn accepted(history: &History<'_>, outage: &Outage, step: u16, numbers: &StepNumbers) -> Accepted {
    // The step may have caused the failover of another shard.
    let has_failover = history
        .failovers
        .iter()
        .any(|failover| failover.fault.and_then(Fault::step) == Some(step));
    let is_unreplaced = outage.failovers.is_empty() && outage.is_master_lost();
    match (has_failover, is_unreplaced) {
        // Its copies may end in other ways.
        _ if numbers.is_repeated(step) => Accepted::Any,
        (true, true) => Accepted::Any,
        (true, false) => Accepted::Failover,
        (false, _) => Accepted::NoFailover,
    }
}

impl RunSummary {
    /// The calls of a script take no key `expect`. `has_returned`: the outage was not over when the script ended.
    pub fn advise_script(&mut self, has_returned: bool) {
        if self.is_down() {
            return;
        }
        for words in &mut self.unexpected_outages {
            *words = format!("{words}. {}", verdict::for_script(has_returned).text);
        }
        if let Some(facts) = self.measures.as_mut().and_then(Measures::facts_mut) {
            facts.has_script_returned = Some(has_returned);
        }
    }
}

impl Unexpected {
    /// For JSON and JUnit.
    pub(super) fn words(&self, model: &ClusterModel<'_>) -> String {
        let (shard, lasted) = (
            model.name(self.shard),
            Value::from(self.length).rough_time(),
        );
        let how = if self.why == Unanswered::AfterFailover {
            "also after its failover"
        } else {
            "and no failover ended it"
        };
        let words = format!("shard {shard} was down for {lasted}, {how}");
        match self.accepted_by {
            Some((step, accepted)) => format!(
                "{words}; if step {step} is meant to show this, add `expect = \"{}\"` to it",
                accepted.word()
            ),
            None => words,
        }
    }
}
