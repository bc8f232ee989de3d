//! `redrill rehearse --expect`: limits that every failure must meet in the cluster as it is.
//!
//! ## limit-missed
//!
//! A failure misses a limit of `--expect`, whatever the unknown facts are. The exit code is 100. If no other problem
//! explains it, an ordinary failover takes too long: [tune the node-timeout](../guides/tuning.md).
//!
//! ## limit-unknown
//!
//! A limit of `--expect` is met with some values of an unknown fact and missed with others, or a failure has no result.
//! The exit code is 103.

use serde::{Deserialize, Serialize};

use super::{Effect, Rehearsal};
use crate::diagnostics::{Diagnostic, Sentence, Severity, codes, sentence};
use crate::results::expectations::ExpectationOutcome;
use redrill_sim::words::list;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Limited {
    Outage,
    Loss,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Limit {
    /// As the user wrote it.
    pub text: String,
    pub of: Limited,
    pub bound_ms: f64,
    /// Whether the bound itself is allowed.
    pub is_inclusive: bool,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Judged {
    #[serde(flatten)]
    pub limit: Limit,
    pub outcome: ExpectationOutcome,
    /// The failures that miss it, each with its value. If none does, those for which it is unknown.
    pub failures: Vec<Sentence>,
    /// The questions whose answers would decide it, such as `whether the nodes save snapshots`.
    #[serde(default)]
    pub depends_on: Vec<String>,
}

impl Limit {
    /// A limit is met or missed only if it is so in all cases of the unknown facts.
    #[must_use]
    pub fn judge(self, rehearsal: &Rehearsal) -> Judged {
        let mut judged = self.judge_case(rehearsal, None);
        let cases = rehearsal
            .failures
            .iter()
            .flat_map(|failure| &failure.otherwise);
        let others =
            Vec::from_iter(cases.filter(|case| {
                self.judge_case(rehearsal, Some(&case.when)).outcome != judged.outcome
            }));
        // We name the facts of a combination only if no single one decides.
        let fewest = others.iter().map(|case| case.keys.len()).min();
        let keys = Vec::from_iter(
            others
                .iter()
                .filter(|case| Some(case.keys.len()) == fewest)
                .flat_map(|case| &case.keys),
        );
        let needs_times = !self.is_missed_at_any_speed(rehearsal);
        let deciding = rehearsal
            .unknowns
            .iter()
            .filter(|fact| keys.contains(&&fact.key) || fact.is_untried && needs_times);
        judged.depends_on = deciding.map(|fact| fact.question.clone()).collect();
        let has_untried_cases = rehearsal.is_interrupted && !rehearsal.unknowns.is_empty();
        if !judged.depends_on.is_empty() || has_untried_cases {
            judged.outcome = ExpectationOutcome::NotEnoughData;
        }
        judged
    }

    /// Whether each case misses it by a result that no node-timeout changes.
    fn is_missed_at_any_speed(&self, rehearsal: &Rehearsal) -> bool {
        let is_final = |effect: Effect| match self.of {
            Limited::Outage => effect.stop.stays_down(),
            Limited::Loss => {
                effect.loss.is_grave() && effect.loss.ms().is_some_and(|ms| self.is_missed_by(ms))
            }
        };
        let cases = rehearsal
            .failures
            .iter()
            .flat_map(|failure| &failure.otherwise);
        let mut cases = cases.map(|case| Some(case.when.as_str())).chain([None]);
        cases.all(|when| {
            rehearsal
                .failures
                .iter()
                .any(|failure| is_final(failure.effect_if(when)))
        })
    }

    #[must_use]
    pub fn is_missed_by(&self, ms: f64) -> bool {
        ms > self.bound_ms || ms == self.bound_ms && !self.is_inclusive
    }

    /// `when` is `None` for the assumed case.
    fn judge_case(&self, rehearsal: &Rehearsal, when: Option<&str>) -> Judged {
        let (mut missed, mut unknown) = (Vec::new(), Vec::new());
        for failure in &rehearsal.failures {
            let Effect { stop, loss } = failure.effect_if(when);
            let (ms, words) = match self.of {
                Limited::Outage => (stop.worst_ms(), stop.words()),
                Limited::Loss => (loss.ms(), loss.words()),
            };
            let named = sentence!("{} ({words})", failure.name);
            match ms {
                Some(ms) => missed.extend(self.is_missed_by(ms).then_some(named)),
                None => unknown.push(named),
            }
        }
        let (outcome, failures) = match missed.is_empty() {
            false => (ExpectationOutcome::Missed, missed),
            true if unknown.is_empty() && !rehearsal.is_interrupted => {
                (ExpectationOutcome::Met, unknown)
            }
            true => (ExpectationOutcome::NotEnoughData, unknown),
        };
        Judged {
            limit: self.clone(),
            outcome,
            failures,
            depends_on: Vec::new(),
        }
    }
}

impl Judged {
    /// `None` if the limit is met.
    #[must_use]
    pub fn diagnostic(&self) -> Option<Diagnostic> {
        let limit = &self.limit.text;
        let diagnostic = match self.outcome {
            ExpectationOutcome::Met => return None,
            ExpectationOutcome::Missed => Diagnostic::new(
                Severity::Problem,
                codes::LIMIT_MISSED,
                format!("The cluster misses {limit}"),
            ),
            ExpectationOutcome::NotEnoughData => Diagnostic::new(
                Severity::Warning,
                codes::LIMIT_UNKNOWN,
                format!("It is unknown whether the cluster meets {limit}"),
            ),
        };
        Some(if self.depends_on.is_empty() {
            diagnostic.evidence(
                self.failures
                    .iter()
                    .map(|failure| sentence!("if {}", failure)),
            )
        } else {
            diagnostic.consequence(format!("It depends on {}.", list(&self.depends_on)))
        })
    }

    #[must_use]
    pub fn words(&self) -> Sentence {
        let outcome = match self.outcome {
            ExpectationOutcome::Met => "met",
            ExpectationOutcome::NotEnoughData => "unknown",
            ExpectationOutcome::Missed => "MISSED",
        };
        if !self.depends_on.is_empty() {
            return sentence!(
                "{outcome}: {}. It depends on {}",
                self.limit.text,
                list(&self.depends_on)
            );
        }
        match self.failures.is_empty() {
            true => sentence!("{outcome}: {}", self.limit.text),
            false => sentence!(
                "{outcome}: {}, if {}",
                self.limit.text,
                Sentence::join(&self.failures, ", ")
            ),
        }
    }
}
