//! Decides whether one run of a search has failed.

use redrill_reports::expectations::{EvaluatedExpectation, ExpectationOutcome, evaluate};
use redrill_reports::measures::Measures;
use redrill_reports::search::Trial;
use redrill_reports::summary::{Assessment, DrillOutcome, Issue, RunSummary, measured};
use redrill_reports::sweep::{Goal, GoalStatistic};
use redrill_sim::scenario::{
    Comparison, Expectation, Measure, Per, Scenario, Statistic, StepExpectation,
};

use crate::drill::{Diagnostic, InvalidDrill};

/// What a run must meet. In any case, its cluster must recover and its programs must work.
#[derive(Clone, Debug)]
pub(super) enum Limits {
    /// `[expect]`, and the `expect` of the steps.
    OfDrill,
    /// Objectives replace these.
    Given(Vec<Expectation>),
}

impl Limits {
    /// A part of the digest in saved searches, so it must not change, nor may the names of these enums' cases. The text of
    /// a limit has its subject.
    pub(super) fn identity(&self) -> String {
        let Self::Given(limits) = self else {
            return "OfDrill".to_owned();
        };
        let each = limits.iter().map(|limit| {
            let Expectation { measure, statistic, comparison, bound, text, line, subject: _, author: _ } = limit;
            format!(
                "Expectation {{ measure: {measure:?}, statistic: {statistic:?}, comparison: {comparison:?}, \
                 bound: {bound:?}, text: {text:?}, line: {line} }}"
            )
        });
        format!("Given([{}])", Vec::from_iter(each).join(", "))
    }

    pub(super) fn of(goals: &[Goal], scenario: &Scenario) -> Result<Self, InvalidDrill> {
        if !goals.is_empty() {
            let limits: Result<_, _> = goals.iter().map(for_one_run).collect();
            return limits.map(Self::Given);
        }
        let has_programs = scenario
            .workload
            .clients
            .iter()
            .any(|client| client.is_program);
        if Self::OfDrill.texts(scenario).is_empty() && !has_programs {
            return Err(InvalidDrill::one(Diagnostic::without_position(
                "the search needs a limit that a run can miss".to_owned(),
                "add one such as --expect \"failovers max <= 0\", or [expect] in the drill",
            )));
        }
        Ok(Self::OfDrill)
    }

    pub(super) fn texts(&self, scenario: &Scenario) -> Vec<String> {
        let limits = self.limits(scenario).into_iter().map(|limit| limit.text);
        let steps = scenario.expected().steps;
        // A step that accepts both outcomes has two entries.
        let steps = steps.chunk_by(|one, next| one.step == next.step);
        let steps = steps.filter(|accepted| accepted.len() == 1 && matches!(self, Self::OfDrill));
        limits
            .chain(steps.map(|step| of_step(step[0].step, step[0].expect)))
            .collect()
    }

    /// What `redrill run` needs to check these limits, beside those of the drill.
    pub(super) fn arguments(&self) -> Vec<String> {
        let Self::Given(limits) = self else {
            return Vec::new();
        };
        let texts: Vec<_> = limits.iter().map(|limit| limit.text.as_str()).collect();
        vec!["--expect".to_owned(), texts.join(", ")]
    }

    /// What users may not expect of these limits.
    pub(super) fn notes(&self, scenario: &Scenario) -> Vec<String> {
        let all = self.limits(scenario);
        let mut limits = all.iter();
        let is_false_only = limits
            .clone()
            .any(|limit| limit.measure == Measure::FalseFailovers)
            && limits.all(|limit| limit.measure != Measure::Failovers);
        let has_absence = scenario
            .steps
            .iter()
            .any(|step| step.action.effect().is_absence());
        let note = "A stall or a cut that lasts for the node-timeout is a real failure, so its failover does not count as \
                    false. To find where failovers begin, use \"failovers max <= 0\".";
        let mut notes = Vec::from_iter((is_false_only && has_absence).then(|| note.to_owned()));
        let own = scenario
            .expectations
            .iter()
            .filter(|limit| limit.is_of_user());
        let own: Vec<&str> = own.map(|limit| limit.text.as_str()).collect();
        if matches!(self, Self::Given(_)) && !own.is_empty() {
            notes.push(format!(
                "--expect replaces these limits of the drill: {}.",
                own.join(", ")
            ));
        }
        let is_of_many = |limit: &&Expectation| {
            matches!(
                limit.statistic,
                Statistic::Mean | Statistic::Median | Statistic::Percentile(_)
            )
        };
        notes.extend(all.iter().find(is_of_many).map(|limit| {
            format!(
                "Each run is judged by itself, so \"{}\" is a limit for every run. Over many runs, a median still holds \
                 where less than half of them fail, and a p95 where less than 5 % do.",
                limit.text
            )
        }));
        notes
    }

    fn limits(&self, scenario: &Scenario) -> Vec<Expectation> {
        match self {
            Self::OfDrill => scenario.limits(),
            Self::Given(limits) => Scenario {
                expectations: limits.clone(),
                ..scenario.clone()
            }
            .limits(),
        }
    }

    pub(super) fn judge(&self, scenario: &Scenario, run: &RunSummary) -> Trial {
        let limits = self.limits(scenario);
        let evaluated = run.measures.iter().flat_map(|measures| {
            let evaluated = evaluate(&limits, &[measures]).into_iter().zip(&limits);
            evaluated.filter(|(result, limit)| !had_no_occasion(limit, result, measures))
        });
        let evaluated: Vec<EvaluatedExpectation> = evaluated.map(|(result, _)| result).collect();
        let unmet = evaluated
            .iter()
            .filter(|result| result.outcome != ExpectationOutcome::Met);
        let mut issues = run.issues();
        issues.retain(|issue| self.counts(*issue));
        issues.extend(unmet.map(Issue::Limit));
        let worst = issues.into_iter().rev().max_by_key(|issue| issue.outcome());
        let outcome = worst.map_or(DrillOutcome::Pass, Issue::outcome);
        // Who repeats the run sees its own verdict, so the result must explain that.
        let shown = worst.or_else(|| run.issues().first().copied());
        let mut trial = Trial::new(run.seed, outcome, shown.map(|issue| why(issue, run)));
        let worst_limit = evaluated.iter().rev().max_by_key(|result| result.outcome);
        trial.measured = worst_limit
            .filter(|result| result.measured.is_some())
            .map(|result| format!("{} {}", result.measure.name(), measured(result)));
        trial
    }

    const fn counts(&self, issue: Issue<'_>) -> bool {
        match issue {
            Issue::Broken(_)
            | Issue::NotRecovered
            | Issue::ProgramFailed(_)
            | Issue::NotJudged(_)
            | Issue::Interrupted
            | Issue::Limit(_) => true,
            Issue::Step(..) => matches!(self, Self::OfDrill),
            // A search passes through the lengths that are too short for a failover, so such an outage is no surprise.
            Issue::RefusedReplica | Issue::UnexpectedOutage(_) => false,
            // It causes harm on purpose, and gives no verdict that a caveat could weaken.
            Issue::UnexpectedLoss(_) | Issue::Caveat(_) | Issue::Untested(_) => false,
        }
    }
}

pub(in super::super) fn for_one_run(goal: &Goal) -> Result<Expectation, InvalidDrill> {
    let statistic = match goal.statistic {
        GoalStatistic::Max => Statistic::Max,
        GoalStatistic::Quantile(share) => Statistic::Percentile(share * 100.0),
        GoalStatistic::PerDay => {
            return Err(InvalidDrill::one(Diagnostic::without_position(
                format!(
                    "a search judges each run by itself, so it cannot use the rate `{}`",
                    goal.text
                ),
                "write a limit such as \"failovers max <= 0\", or compare values with --set instead of --find",
            )));
        }
    };
    Ok(Expectation {
        measure: goal.measure,
        subject: Default::default(),
        author: Default::default(),
        statistic,
        comparison: goal.comparison,
        bound: goal.bound,
        text: goal.text.clone(),
        line: 0,
    })
}

/// A search passes through outages that are too short for a failover. Unlike in a drill, they meet any limit for its time.
/// Gaps are judged as in any run.
fn had_no_occasion(limit: &Expectation, result: &EvaluatedExpectation, run: &Measures) -> bool {
    let is_upper = matches!(limit.comparison, Comparison::Less | Comparison::LessOrEqual);
    let is_gap = [Measure::WriteGap, Measure::ReadGap].contains(&limit.measure);
    let is_empty =
        result.samples == 0 && result.why_incomplete.is_none() && run.failovers.is_empty();
    is_upper && limit.measure.per() != Per::Run && is_empty && !is_gap
}

/// The same words for all runs that fail in the same way.
fn why(issue: Issue<'_>, run: &RunSummary) -> String {
    match issue {
        Issue::Limit(limit) if limit.outcome == ExpectationOutcome::Missed => limit.text.clone(),
        Issue::Limit(limit) => {
            let reason = match (&limit.why_incomplete, limit.at_least) {
                (Some(why), _) => why,
                (None, true) => {
                    "the run has only a lower bound. The fault or the run ended too early to measure it, or clients try too rarely"
                }
                (None, false) => "the run has no such value",
            };
            format!("{}: {reason}", limit.text)
        }
        Issue::Step(step, _) => of_step(step.step, step.expected),
        Issue::Broken(rule) => format!("{}: {}", rule.code.label(), rule.words),
        Issue::NotJudged(why) => why.to_string(),
        Issue::ProgramFailed(_) => "your program failed".to_owned(),
        Issue::NotRecovered
        | Issue::RefusedReplica
        | Issue::UnexpectedOutage(_)
        | Issue::UnexpectedLoss(_)
        | Issue::Caveat(_)
        | Issue::Untested(_)
        | Issue::Interrupted => Assessment::new([run], &[]).headline(),
    }
}

fn of_step(index: u16, expected: StepExpectation) -> String {
    format!("step {} expects {}", index + 1, expected.words())
}
