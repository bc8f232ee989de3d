//! One assessment decides the verdict: a list of typed issues, the worst first.
//!
//! It is a function of the summaries of runs, so it is the same for a saved result. The exit code,
//! the terminal, pages, Markdown, JUnit and `assert_valid` only show it.

use std::cmp::Reverse;
use std::fmt;

use redrill_sim::scenario::caveat::Caveat;

use super::{BrokenRule, DrillOutcome, PASSED, RunSummary, Summary};
use crate::results::expectations::{EvaluatedExpectation, EvaluatedStep, ExpectationOutcome};
use crate::results::measures::{Measures, ShardLoss};

/// The sentence that a list of [`RunSummary`] has about an issue. The list decides the kind of the issue, and
/// the sentence can only be shown.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Shown<'a>(&'a str);

impl fmt::Display for Shown<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.0)
    }
}

/// A reason not to pass.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Issue<'a> {
    Broken(&'a BrokenRule),
    /// Slots were still not served when the cluster had time to recover.
    NotRecovered,
    RefusedReplica,
    ProgramFailed(Shown<'a>),
    UnexpectedOutage(Shown<'a>),
    /// The drill has no limit for it, and it exceeds what a normal failover loses.
    UnexpectedLoss(&'a ShardLoss),
    Caveat(&'a Caveat),
    /// The `expect` of a step was missed, or the step did not run. With its number in the file.
    Step(&'a EvaluatedStep, u32),
    /// A limit of `[expect]` was missed, or the values do not decide it.
    Limit(&'a EvaluatedExpectation),
    Interrupted,
    /// In no run has a fault hit a program.
    Untested(Shown<'a>),
    NotJudged(Shown<'a>),
}

impl<'a> Issue<'a> {
    pub(super) const fn caveat(self) -> Option<&'a Caveat> {
        let Self::Caveat(caveat) = self else {
            return None;
        };
        Some(caveat)
    }

    #[must_use]
    pub fn outcome(self) -> DrillOutcome {
        match self {
            Self::Broken(_) => DrillOutcome::InvariantBroken,
            Self::NotRecovered
            | Self::RefusedReplica
            | Self::ProgramFailed(_)
            | Self::UnexpectedOutage(_)
            | Self::UnexpectedLoss(_) => DrillOutcome::ExpectationMissed,
            Self::Step(step, _) => step.outcome.into(),
            Self::Limit(limit) => limit.outcome.into(),
            Self::Interrupted | Self::Untested(_) | Self::NotJudged(_) | Self::Caveat(_) => {
                DrillOutcome::Inconclusive
            }
        }
    }

    /// Issues with the same key are of one kind. The least key is the worst.
    pub(super) fn key(self) -> (Reverse<DrillOutcome>, u8, usize) {
        let (rank, which) = match self {
            Self::Broken(_) => (0, 0),
            Self::NotRecovered => (1, 0),
            Self::RefusedReplica => (2, 0),
            Self::ProgramFailed(_) => (3, 0),
            Self::UnexpectedOutage(_) => (4, 0),
            Self::UnexpectedLoss(_) => (4, 1),
            Self::Interrupted => (5, 0),
            Self::NotJudged(_) => (6, 0),
            Self::Untested(_) => (6, 1),
            Self::Step(_, number) => (7, number as usize),
            Self::Limit(limit) => (8, limit.line),
            Self::Caveat(caveat) => (9, caveat.kind as usize),
        };
        (Reverse(self.outcome()), rank, which)
    }
}

impl RunSummary {
    /// The issues of this run, the worst first. Limits are for all runs together.
    #[must_use]
    pub fn issues(&self) -> Vec<Issue<'_>> {
        let mut issues: Vec<Issue<'_>> = self.violations.iter().map(Issue::Broken).collect();
        if let Some(left) = self
            .measures
            .as_ref()
            .and_then(|run| run.aftermath.as_ref())
        {
            issues.extend(left.is_down.then_some(Issue::NotRecovered));
            issues.extend(left.has_refused_replica.then_some(Issue::RefusedReplica));
        }
        issues.extend(
            self.client_errors
                .iter()
                .map(|why| Issue::ProgramFailed(Shown(why))),
        );
        issues.extend(
            self.unexpected_outages
                .iter()
                .map(|what| Issue::UnexpectedOutage(Shown(what))),
        );
        issues.extend(
            self.unknowns
                .iter()
                .chain(&self.error)
                .map(|why| Issue::NotJudged(Shown(why))),
        );
        issues.extend(
            self.steps_expected
                .iter()
                .map(|step| Issue::Step(step, self.number_of_step(step.step))),
        );
        issues.extend(self.unexpected_loss.iter().map(Issue::UnexpectedLoss));
        issues.extend(self.caveats.iter().map(Issue::Caveat));
        issues.retain(|issue| issue.outcome() != DrillOutcome::Pass);
        issues.sort_by_key(|issue| issue.key());
        issues
    }

    /// The failure of a script, or that of a program in a result that is too old to have its measures.
    pub(super) fn unmeasured_error(&self) -> Option<&str> {
        let programs = self.measures.iter().flat_map(|measures| &measures.programs);
        let measured: Vec<&String> = programs.flat_map(|program| &program.failures).collect();
        let mut errors = self.client_errors.iter();
        Some(errors.find(|error| !measured.contains(error))?.as_str())
    }

    /// As the file has it. A result without its facts does not know which steps `each` has made.
    #[must_use]
    pub fn number_of_step(&self, step: u16) -> u32 {
        let facts = self.measures.as_ref().and_then(Measures::facts);
        facts.map_or(u32::from(step) + 1, |facts| facts.names.steps.of(step))
    }

    /// The worst result of the verdict and the steps' expectations.
    #[must_use]
    pub fn outcome(&self) -> DrillOutcome {
        Assessment::new([self], &[]).outcome()
    }
}

/// What some runs of a drill have shown.
#[derive(Clone, Debug)]
pub struct Assessment<'a> {
    pub(super) runs: Vec<&'a RunSummary>,
    pub(super) issues: Vec<Issue<'a>>,
    pub(super) limits_losses: bool,
    /// How many the drill has.
    pub(super) limits: usize,
    pub(super) unmet: Vec<EvaluatedExpectation>,
}

impl Summary {
    #[must_use]
    pub fn assessment(&self) -> Assessment<'_> {
        let mut assessment = Assessment::new(&self.runs, &self.expectations);
        assessment
            .issues
            .extend(self.interrupted.then_some(Issue::Interrupted));
        assessment
            .issues
            .extend(self.untested.iter().map(|why| Issue::Untested(Shown(why))));
        assessment
    }
}

impl<'a> Assessment<'a> {
    pub fn new(
        runs: impl IntoIterator<Item = &'a RunSummary>,
        limits: &[EvaluatedExpectation],
    ) -> Self {
        let runs: Vec<&RunSummary> = runs.into_iter().collect();
        let unmet = limits
            .iter()
            .filter(|limit| limit.outcome != ExpectationOutcome::Met);
        let mut issues: Vec<Issue<'_>> = runs.iter().flat_map(|run| run.issues()).collect();
        issues.extend(
            runs.is_empty()
                .then_some(Issue::NotJudged(Shown("nothing ran"))),
        );
        Self {
            runs,
            issues,
            limits_losses: limits.iter().any(|limit| limit.measure.is_of_lost_writes()),
            limits: limits.len(),
            unmet: unmet.cloned().collect(),
        }
    }

    #[must_use]
    pub fn worst(&self) -> Option<Issue<'_>> {
        let limits = self.unmet.iter().map(Issue::Limit);
        self.issues
            .iter()
            .copied()
            .chain(limits)
            .min_by_key(|issue| issue.key())
    }

    #[must_use]
    pub fn outcome(&self) -> DrillOutcome {
        self.worst().map_or(DrillOutcome::Pass, Issue::outcome)
    }

    /// The reason for the outcome, in a few words.
    #[must_use]
    pub fn headline(&self) -> String {
        let loss = self.allowed_loss().filter(|_| self.worst().is_none());
        loss.unwrap_or_else(|| self.reason().to_owned())
    }

    fn reason(&self) -> &'static str {
        let is_missed = self.outcome() == DrillOutcome::ExpectationMissed;
        match self.worst() {
            Some(Issue::Broken(_)) => "an invariant was violated",
            Some(Issue::NotRecovered) => "the cluster did not recover",
            Some(Issue::RefusedReplica) => "a master refuses its replica",
            Some(Issue::ProgramFailed(_)) if self.unmeasured_error().is_some() => {
                "your code failed"
            }
            Some(Issue::ProgramFailed(_)) => "your program failed",
            Some(Issue::UnexpectedOutage(_)) => "the drill does not expect this outage",
            Some(Issue::Step(..) | Issue::Limit(_)) if is_missed => "an expectation was missed",
            Some(Issue::Step(..) | Issue::Limit(_)) => "an expectation could not be decided",
            Some(Issue::UnexpectedLoss(_)) => "the drill does not expect this loss",
            Some(Issue::Caveat(_)) => "the run does not prove its limits",
            Some(Issue::Untested(_)) => "no fault hit your program",
            Some(Issue::Interrupted) => "not all seeds ran",
            Some(Issue::NotJudged(_)) => "not every run could be judged",
            None if self
                .measures()
                .flat_map(|run| &run.programs)
                .any(|program| program.cut_short) =>
            {
                "no invariant was broken, but your program gave no verdict"
            }
            None => PASSED,
        }
    }

    pub(super) fn unmeasured_error(&self) -> Option<&'a str> {
        self.runs.iter().find_map(|run| run.unmeasured_error())
    }

    /// The measures of the runs that were not aborted.
    pub(super) fn measures(&self) -> impl Iterator<Item = &'a Measures> + Clone {
        self.runs.iter().filter_map(|run| run.measures.as_ref())
    }
}
