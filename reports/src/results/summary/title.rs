//! The headline of a page. It must fit into one line, so it has no text of unknown length, such as an error message.

use redrill_sim::scenario::{Measure, Statistic, StepExpectation, Unit};

use super::{Assessment, Issue, measured};
use crate::results::expectations::{EvaluatedStep, ExpectationOutcome};
use crate::results::measures::{Measures, programs};

impl Assessment<'_> {
    /// The worst issue or else what happened, and then what was lost. It has no full stop.
    pub(crate) fn title(&self) -> String {
        let what = match self.worst() {
            Some(Issue::Broken(rule)) => format!("The invariant {} broke", rule.code.label()),
            Some(Issue::Limit(limit)) if limit.outcome == ExpectationOutcome::Missed => {
                format!("{}: measured {}", limit.text, measured(limit))
            }
            Some(Issue::Step(step)) => missed_step(step),
            Some(Issue::UnexpectedOutage(_)) => {
                "A shard was down, and no failover helped".to_owned()
            }
            Some(_) => self.headline()[..1].to_uppercase() + &self.headline()[1..],
            None => self.course(),
        };
        match self.loss() {
            Some(loss) if self.worst().is_none() && self.unlimited_loss().is_some() => {
                format!("{what}; {loss}, with no limit set")
            }
            Some(loss) => format!("{what}; {loss}"),
            None => what,
        }
    }

    fn course(&self) -> String {
        let mut left = self.measures().flat_map(|run| &run.aftermath);
        if self.measures().any(Measures::has_lost_clients) {
            "Clients did not find all nodes".to_owned()
        } else if let Some(gap) = self.longer_gap() {
            format!("The longest write gap lasted {}", gap.rough_time())
        } else if let Some(outages) = self.outages() {
            format!("The longest outage lasted {}", outages.worst.rough_time())
        } else if left.any(|left| !left.problems.is_empty()) {
            "No outage was seen, but damage remains".to_owned()
        } else {
            "No outage was seen".to_owned()
        }
    }

    /// Good news is left out beside an issue.
    fn loss(&self) -> Option<String> {
        let lost = self.statistic(Measure::LostAckedWrites, Statistic::Count);
        if self.measures().any(|run| !run.lost_shards.is_empty()) {
            Some("a whole shard was lost".to_owned())
        } else if lost.value == 0.0 {
            let is_known = !lost.at_least
                && self
                    .measures()
                    .all(|run| run.later().unchecked_writes.is_none());
            (is_known && self.worst().is_none()).then(|| "no write was lost".to_owned())
        } else if self.runs.len() > 1 || self.worst().is_some() {
            Some("writes were lost".to_owned())
        } else {
            let noun = if lost.value > 1.0 {
                "writes were"
            } else {
                "write was"
            };
            Some(format!("{} {noun} lost", lost.words(Unit::Number)))
        }
    }

    /// The worst issue as a sentence, if the title has no room for it. With it comes what a program printed.
    pub(crate) fn long_issue(&self) -> Option<(String, Vec<&str>)> {
        if let Some(Issue::ProgramFailed(_)) = self.worst()
            && let Some(error) = self.unmeasured_error()
        {
            return Some(programs::saved_headline(error));
        }
        let program = programs::worst(self.measures().flat_map(|run| &run.programs));
        let sentence = match (
            self.worst()?,
            program.and_then(|program| program.headline()),
        ) {
            (Issue::ProgramFailed(_) | Issue::NotJudged(_), Some(headline)) => {
                return Some(headline);
            }
            (Issue::Broken(rule), _) => format!("An invariant broke: {}", rule.words),
            (Issue::NotJudged(why), _) => format!("Not every run could be judged: {why}"),
            _ => return None,
        };
        Some((format!("{}.", sentence.trim_end_matches('.')), Vec::new()))
    }
}

fn missed_step(step: &EvaluatedStep) -> String {
    let number = step.step + 1;
    match (step.failovers, step.expected) {
        (None, _) => format!("Step {number} was skipped"),
        (_, StepExpectation::NoFailover) => format!("Step {number} caused an unexpected failover"),
        (Some(0), StepExpectation::Failover) => format!("No replica took over after step {number}"),
        (_, StepExpectation::Failover) => format!("A master was not replaced after step {number}"),
    }
}
