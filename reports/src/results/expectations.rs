//! Compares the measures of runs with the expectations of a drill.
//!
//! Depending on the measure, there is one value per failover, per mistake or per run
//! ([`Measure::per`]). The values of all runs are pooled. An outage that no failover ended counts as
//! well: its value is a lower bound, "at least 32 s". Failovers without a cause have gaps, but no
//! other times, because there is no fault from which to count. Quantiles are interpolated linearly,
//! see [`quantile`]. `count` is the sum over the runs if there is one value per run, otherwise the number of
//! values.

use redrill_sim::scenario::{
    Expectation, ExpectedStep, Measure, Per, Statistic, StepExpectation, Unit,
};
use serde::{Deserialize, Serialize};

pub use crate::results::measures::Value;
use crate::results::measures::{Measures, Sample};
use crate::statistics::quantile;

/// The result of an expectation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ExpectationOutcome {
    Met,
    /// There are no values, or only lower bounds that do not decide it.
    NotEnoughData,
    Missed,
}

/// An expectation from `[expect]` and its result.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct EvaluatedExpectation {
    /// The expectation as it was written.
    pub text: String,
    /// Its line in the drill file.
    pub line: usize,
    pub measure: Measure,
    pub statistic: Statistic,
    /// The expected bound, in ms for times.
    pub bound: f64,
    /// The measured value, in ms for times; `None` without values.
    pub measured: Option<f64>,
    /// Whether the true value may be higher: an outage had not ended when the drill did, or see `why_incomplete`.
    #[serde(default, skip_serializing_if = "is_false")]
    pub at_least: bool,
    /// Why the measure could not be taken completely, see [`Measures::lower_bounds`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub why_incomplete: Option<String>,
    /// Number of values.
    pub samples: usize,
    pub outcome: ExpectationOutcome,
}

impl EvaluatedExpectation {
    /// The unit of the measured value. `count` is always a number.
    #[must_use]
    pub fn unit(&self) -> Unit {
        match self.statistic {
            Statistic::Count => Unit::Number,
            Statistic::Min
            | Statistic::Mean
            | Statistic::Median
            | Statistic::Percentile(_)
            | Statistic::Max => self.measure.unit(),
        }
    }
}

/// The result of a step's `expect` in one run.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct EvaluatedStep {
    /// Index of the step.
    pub step: u16,
    /// Its line in the drill file.
    pub line: usize,
    pub expected: StepExpectation,
    /// Number of promotions that the step caused; `None` if the step was skipped.
    pub failovers: Option<u64>,
    /// The masters that the step took down and that no replica replaced.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_replaced: Vec<String>,
    pub outcome: ExpectationOutcome,
}

const fn is_false(value: &bool) -> bool {
    !*value
}

/// The values of a measure in several runs.
#[must_use]
pub fn values(measure: Measure, runs: &[&Measures]) -> Vec<Value> {
    runs.iter().flat_map(|run| run.values(measure)).collect()
}

/// A statistic over all runs; `None` without values.
#[must_use]
pub fn summarize(measure: Measure, statistic: Statistic, runs: &[&Measures]) -> Option<Value> {
    let samples: Vec<Sample> = runs.iter().map(|run| run.sample(measure)).collect();
    let (least, most) = range(measure, statistic, &samples)?;
    Some(Value {
        value: least,
        at_least: most > least,
    })
}

/// The true result lies between these two: what was not measured is as low as it can be, or infinite.
pub(crate) fn range(measure: Measure, wanted: Statistic, runs: &[Sample]) -> Option<(f64, f64)> {
    let values = || runs.iter().flat_map(|run| &run.values);
    let missing = runs.iter().filter(|run| run.has_gaps(measure)).count();
    if wanted == Statistic::Count && measure.per() != Per::Run && !runs.is_empty() {
        let count = values().count() as f64;
        return Some((count, if missing > 0 { f64::INFINITY } else { count }));
    }
    values().next()?;
    let of = |mut sorted: Vec<f64>, of_missing: f64| {
        sorted.extend(std::iter::repeat_n(of_missing, missing));
        sorted.sort_unstable_by(f64::total_cmp);
        statistic(wanted, &sorted)
    };
    let least = values().map(|value| value.value).collect();
    let most = runs.iter().flat_map(Sample::at_most).collect();
    of(least, 0.0).zip(of(most, f64::INFINITY))
}

#[must_use]
pub fn evaluate(expectations: &[Expectation], runs: &[&Measures]) -> Vec<EvaluatedExpectation> {
    expectations
        .iter()
        .map(|expectation| evaluate_one(expectation, runs))
        .collect()
}

fn evaluate_one(expectation: &Expectation, runs: &[&Measures]) -> EvaluatedExpectation {
    let samples = runs
        .iter()
        .map(|run| run.sample_for(expectation.measure, &expectation.text));
    evaluate_samples(expectation, &samples.collect::<Vec<_>>())
}

pub(crate) fn evaluate_samples(expectation: &Expectation, runs: &[Sample]) -> EvaluatedExpectation {
    let (measure, bound) = (expectation.measure, expectation.bound);
    let range = range(measure, expectation.statistic, runs);
    let outcome = range.map_or_else(
        || without_values(expectation, runs),
        |(least, most)| {
            let is_met = |result| expectation.comparison.holds(result, bound);
            match (is_met(least), is_met(most)) {
                (true, true) => ExpectationOutcome::Met,
                // `==` can still be met between them.
                (false, false) if !(least < bound && bound < most) => ExpectationOutcome::Missed,
                _ => ExpectationOutcome::NotEnoughData,
            }
        },
    );
    EvaluatedExpectation {
        text: expectation.text.clone(),
        line: expectation.line,
        measure: expectation.measure,
        statistic: expectation.statistic,
        bound: expectation.bound,
        measured: range.map(|(least, _)| least),
        at_least: range.is_some_and(|(least, most)| most > least),
        why_incomplete: runs.iter().find_map(|run| run.why_incomplete.clone()),
        samples: runs.iter().map(|run| run.values.len()).sum(),
        outcome,
    }
}

/// An upper limit is met if nothing went wrong in any run.
fn without_values(limit: &Expectation, runs: &[Sample]) -> ExpectationOutcome {
    let allows = |value| limit.comparison.holds(value, limit.bound);
    if allows(0.0) && Sample::ceiling_of(runs).is_some_and(allows) {
        ExpectationOutcome::Met
    } else {
        ExpectationOutcome::NotEnoughData
    }
}

/// `sorted` must be in ascending order. `None` if it is too short.
fn statistic(statistic: Statistic, sorted: &[f64]) -> Option<f64> {
    match statistic {
        Statistic::Min => sorted.first().copied(),
        Statistic::Max => sorted.last().copied(),
        Statistic::Mean => {
            (!sorted.is_empty()).then(|| sorted.iter().sum::<f64>() / sorted.len() as f64)
        }
        Statistic::Median => quantile(sorted, 0.5),
        Statistic::Percentile(percent) => quantile(sorted, percent / 100.0),
        Statistic::Count => Some(sorted.iter().sum()),
    }
}

/// Evaluates the `expect` of each step in one run.
#[must_use]
pub fn evaluate_steps(steps: &[ExpectedStep], run: &Measures) -> Vec<EvaluatedStep> {
    steps
        .iter()
        .filter_map(|&ExpectedStep { step, line, expect }| {
            let measured = run.steps.iter().find(|measure| measure.step == step);
            let failovers = measured.map(|it| it.failovers);
            let not_replaced = measured.map_or_else(Vec::new, |it| it.not_replaced.clone());
            let outcome = match (failovers, expect) {
                (_, StepExpectation::Any) => return None,
                (None, _) => ExpectationOutcome::NotEnoughData,
                (Some(0), StepExpectation::NoFailover) => ExpectationOutcome::Met,
                (Some(_), StepExpectation::NoFailover) | (Some(0), StepExpectation::Failover) => {
                    ExpectationOutcome::Missed
                }
                (Some(_), StepExpectation::Failover) => match not_replaced.is_empty() {
                    true => ExpectationOutcome::Met,
                    false => ExpectationOutcome::Missed,
                },
            };
            Some(EvaluatedStep {
                step,
                line,
                expected: expect,
                failovers,
                not_replaced,
                outcome,
            })
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use redrill_sim::scenario::Comparison;

    use super::*;
    use crate::results::measures::Failover;
    use crate::results::measures::{FailoverHow, StepMeasure};

    fn failover(won_ms: f64, fault_at_ms: Option<f64>) -> Failover {
        Failover {
            node: "m1".into(),
            promoted: "r1".into(),
            epoch: 4,
            how: FailoverHow::Automatic,
            step: Some(0),
            weather: None,
            is_false: fault_at_ms.is_none(),
            fault_at_ms,
            first_pfail_ms: Some(won_ms / 2.0),
            fail_ms: None,
            election_start_ms: None,
            first_vote_ms: None,
            won_ms,
            ..Failover::default()
        }
    }

    fn run(won_ms: &[f64]) -> Measures {
        Measures {
            failovers: won_ms
                .iter()
                .map(|won_ms| failover(*won_ms, Some(5000.0)))
                .collect(),
            coverage_gap_ms: won_ms.iter().copied().fold(0.0, f64::max),
            lost_acked_writes: 2,
            steps: vec![StepMeasure {
                step: 0,
                began_ms: 5000.0,
                failovers: won_ms.len() as u64,
                not_replaced: Vec::new(),
            }],
            ..Measures::default()
        }
    }

    fn expect(
        measure: Measure,
        statistic: Statistic,
        comparison: Comparison,
        bound: f64,
    ) -> Expectation {
        Expectation {
            measure,
            statistic,
            comparison,
            bound,
            subject: Default::default(),
            author: Default::default(),
            text: "it".into(),
            line: 3,
        }
    }

    fn outcome(expectation: Expectation, runs: &[Measures]) -> (Option<f64>, ExpectationOutcome) {
        let runs: Vec<&Measures> = runs.iter().collect();
        let evaluated = &evaluate(&[expectation], &runs)[0];
        (evaluated.measured, evaluated.outcome)
    }

    #[test]
    fn a_lower_bound_decides_only_what_every_higher_value_would() {
        let mut run = run(&[]);
        run.lower_bounds
            .insert(Measure::LostAckedWrites, "unread".into());
        let outcome = |comparison, bound| {
            let lost = expect(Measure::LostAckedWrites, Statistic::Max, comparison, bound);
            evaluate(&[lost], &[&run])[0].outcome
        };
        assert_eq!(outcome(Comparison::Equal, 0.0), ExpectationOutcome::Missed);
        assert_eq!(outcome(Comparison::Greater, 1.0), ExpectationOutcome::Met);
        for bound in [2.0, 5.0] {
            assert_eq!(
                outcome(Comparison::Equal, bound),
                ExpectationOutcome::NotEnoughData
            );
        }
    }

    #[test]
    fn runs_without_a_value_do_not_count_as_good_ones() {
        let mut measured = run(&[1000.0]);
        measured.bus_bytes_per_node_s = Some(1.0);
        let aborted = Measures::not_taken();
        for measure in [Measure::BusBandwidth, Measure::FailoverTime] {
            for statistic in [Statistic::Max, Statistic::Count] {
                let limit = [expect(measure, statistic, Comparison::Less, 5000.0)];
                assert_eq!(
                    evaluate(&limit, &[&measured])[0].outcome,
                    ExpectationOutcome::Met
                );
                let both = evaluate(&limit, &[&measured, &aborted]);
                assert_eq!(both[0].outcome, ExpectationOutcome::NotEnoughData);
            }
        }
    }

    #[test]
    fn failovers_of_all_runs_are_pooled() {
        let runs = [run(&[3000.0, 4000.0]), run(&[]), run(&[5000.0])];
        let median = expect(
            Measure::FailoverTime,
            Statistic::Median,
            Comparison::Less,
            4000.0,
        );
        assert_eq!(
            outcome(median, &runs),
            (Some(4000.0), ExpectationOutcome::Missed)
        );
        let max = expect(
            Measure::FailoverTime,
            Statistic::Max,
            Comparison::LessOrEqual,
            5000.0,
        );
        assert_eq!(outcome(max, &runs), (Some(5000.0), ExpectationOutcome::Met));
        let mean = expect(
            Measure::DetectionTime,
            Statistic::Mean,
            Comparison::Greater,
            1999.0,
        );
        assert_eq!(
            outcome(mean, &runs),
            (Some(2000.0), ExpectationOutcome::Met)
        );
    }

    #[test]
    fn quantiles_are_interpolated() {
        let runs = [run(&[1000.0, 2000.0, 3000.0, 4000.0])];
        let p95 = Statistic::Percentile(95.0);
        let p95 = expect(Measure::FailoverTime, p95, Comparison::Less, 4000.0);
        let (measured, outcome) = outcome(p95, &runs);
        assert!((measured.unwrap() - 3850.0).abs() < 1e-9);
        assert_eq!(outcome, ExpectationOutcome::Met);
    }

    #[test]
    fn measures_per_run_have_one_value_each() {
        let runs = [run(&[3000.0]), run(&[])];
        let gap = expect(Measure::CoverageGap, Statistic::Min, Comparison::Equal, 0.0);
        assert_eq!(outcome(gap, &runs), (Some(0.0), ExpectationOutcome::Met));
        let lost = expect(
            Measure::LostAckedWrites,
            Statistic::Count,
            Comparison::Equal,
            4.0,
        );
        assert_eq!(outcome(lost, &runs), (Some(4.0), ExpectationOutcome::Met));
        let failovers = expect(Measure::Failovers, Statistic::Max, Comparison::Less, 1.0);
        assert_eq!(
            outcome(failovers, &runs),
            (Some(1.0), ExpectationOutcome::Missed)
        );
    }

    #[test]
    fn without_values_only_a_count_can_be_evaluated() {
        let max = expect(
            Measure::FailoverTime,
            Statistic::Max,
            Comparison::Less,
            5000.0,
        );
        assert_eq!(
            outcome(max, &[run(&[])]),
            (None, ExpectationOutcome::NotEnoughData)
        );
        let count = expect(
            Measure::FailoverTime,
            Statistic::Count,
            Comparison::Equal,
            0.0,
        );
        assert_eq!(
            outcome(count.clone(), &[run(&[])]),
            (Some(0.0), ExpectationOutcome::Met)
        );
        assert_eq!(
            outcome(count, &[]),
            (None, ExpectationOutcome::NotEnoughData)
        );
        let share = expect(
            Measure::FailedOperations,
            Statistic::Max,
            Comparison::Less,
            0.1,
        );
        assert_eq!(
            outcome(share, &[run(&[])]),
            (None, ExpectationOutcome::NotEnoughData)
        );
    }

    #[test]
    fn failovers_without_a_cause_have_no_failover_time() {
        let mut odd = run(&[]);
        odd.failovers.push(failover(900.0, None));
        let count = expect(
            Measure::FailoverTime,
            Statistic::Count,
            Comparison::Equal,
            0.0,
        );
        assert_eq!(outcome(count, &[odd]).1, ExpectationOutcome::Met);
    }

    #[test]
    fn a_step_is_evaluated_by_the_promotions_it_caused() {
        let step = |expect| ExpectedStep {
            step: 0,
            line: 9,
            expect,
        };
        let one = |expect, run: &Measures| evaluate_steps(&[step(expect)], run)[0].outcome;
        let (none, some) = (run(&[]), run(&[3000.0]));
        assert_eq!(
            one(StepExpectation::Failover, &some),
            ExpectationOutcome::Met
        );
        assert_eq!(
            one(StepExpectation::Failover, &none),
            ExpectationOutcome::Missed
        );
        assert_eq!(
            one(StepExpectation::NoFailover, &some),
            ExpectationOutcome::Missed
        );
        assert_eq!(
            one(StepExpectation::NoFailover, &none),
            ExpectationOutcome::Met
        );
        let mut missed = run(&[]);
        missed.steps.clear();
        let unjudged = one(StepExpectation::NoFailover, &missed);
        assert_eq!(unjudged, ExpectationOutcome::NotEnoughData);
    }
}
