//! Statistics of the runs of one configuration.

use std::collections::BTreeMap;

use redrill_sim::checkers::Verdict;
use redrill_sim::scenario::{Measure, Per, Unit};
use serde::Serialize;

use super::failures::survived_gaps;
use super::{Independence, SweepData, weather_runs};
use crate::results::expectations;
use crate::results::measures::{Measures, Scope};
use crate::results::summary::{RunSummary, measures_of};
use crate::statistics::{
    Bound, lower_bound, poisson_rate, quantile, ratio_interval, upper_bound, wilson,
};

pub(super) const DAY_MS: f64 = 86_400_000.0;

/// The statistics of a configuration.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Statistics {
    /// Number of runs.
    pub runs: usize,
    /// Number of runs in which the cluster did not form.
    pub without_end: usize,
    /// Number of runs that could not be judged.
    pub unknown: usize,
    /// Number of runs that broke an invariant.
    pub invalid: usize,
    /// Total time under load, in days.
    pub observed_days: f64,
    /// Number of promotions that were caused by a fault or an operator.
    pub failovers: u64,
    /// Number of outages that lasted for the node-timeout, but did not lead to a failover.
    pub unanswered: u64,
    /// Number of lost acknowledged writes by cause.
    pub lost_by_cause: BTreeMap<String, u64>,
    /// The write gaps of hosts that survived: they were paused, or had bad links. `None` if there
    /// were none.
    pub survived: Option<MeasureStatistics>,
    /// Statistics of each measure that has values.
    pub measures: BTreeMap<Measure, MeasureStatistics>,
}

/// The statistics of a measure.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct MeasureStatistics {
    /// Number of values. There is one per failover, per mistake or per run ([`Measure::per`]).
    pub values: usize,
    /// Number of values that are only known to be longer than the rest of their run (censored).
    pub censored: usize,
    /// Number of runs that could not take the measure completely. If there are any, all numbers here are lower bounds.
    pub lower_bounds: usize,
    /// The mean; `None` if some values are censored.
    pub mean: Option<f64>,
    pub p50: QuantileEstimate,
    pub p95: QuantileEstimate,
    pub p99: QuantileEstimate,
    /// The maximum; `None` if some values are censored.
    pub max: Option<f64>,
    /// The rate per day, for measures that add up.
    pub per_day: Option<PerDay>,
    /// Whether the drill lacks the weather that causes such events. Then `per_day` only describes the time that the runs
    /// observed, and says nothing about a real day.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub per_day_not_tested: bool,
    /// The share of runs in which the value is above 0, for measures that add up.
    pub runs_with_any: Option<Share>,
}

/// A quantile with one-sided 95 % bounds.
#[derive(Clone, Copy, PartialEq, Debug, Serialize)]
pub struct QuantileEstimate {
    /// The quantile of the values; `None` if it lies among the censored ones.
    pub estimate: Option<f64>,
    /// Lower bound.
    pub low: Bound,
    /// Upper bound.
    pub high: Bound,
}

/// A rate per day with its 95 % interval.
#[derive(Clone, Copy, PartialEq, Debug, Serialize)]
pub struct PerDay {
    /// Total amount in all runs.
    pub amount: f64,
    /// Amount divided by days.
    pub estimate: f64,
    pub low: f64,
    /// Upper end of the interval. `None` if nothing was observed of a measure that is not a count:
    /// then it is unknown how much a single event would add.
    pub high: Option<f64>,
}

/// A share of runs with its Wilson 95 % interval.
#[derive(Clone, Copy, PartialEq, Debug, Serialize)]
pub struct Share {
    pub hits: usize,
    pub of: usize,
    pub low: f64,
    pub high: f64,
}

/// Returns the values of a measure. Lower bounds are infinite (censored): failovers that should have
/// happened, gaps, and false suspicions that had not ended when the run did. Sums over runs need numbers, so
/// measures with one value per run keep their bounds, and [`MeasureStatistics::lower_bounds`] counts them.
#[must_use]
pub fn values(measure: Measure, runs: &[&Measures]) -> Vec<f64> {
    values_in(Scope::Failures, measure, runs)
}

pub(super) fn values_in(scope: Scope, measure: Measure, runs: &[&Measures]) -> Vec<f64> {
    let values = runs.iter().flat_map(|run| run.values_in(scope, measure));
    match measure.per() {
        Per::Run => values.map(|it| it.value).collect(),
        Per::Failover | Per::Mistake => values.map(expectations::Value::or_infinity).collect(),
    }
}

/// The same values with what is known of those that had not ended.
pub(super) fn least_values_in(scope: Scope, measure: Measure, runs: &[&Measures]) -> Vec<f64> {
    let values = runs.iter().flat_map(|run| run.values_in(scope, measure));
    values.map(|it| it.value).collect()
}

impl Statistics {
    /// `recorded_ms` is the length of the recording that the runs replay, if there is one.
    #[must_use]
    pub fn of(runs: &[RunSummary], recorded_ms: Option<f64>) -> Self {
        let measures = measures_of(runs);
        let independence = Independence::of(recorded_ms, &measures);
        let verdicts = runs.iter().flat_map(|run| {
            let of_weather = weather_runs::all_of(run).map(|it| it.verdict);
            of_weather.chain([run.verdict])
        });
        let count = |verdict: Verdict| verdicts.clone().filter(|it| *it == verdict).count();
        let mut lost_by_cause = BTreeMap::new();
        for (cause, lost) in measures.iter().flat_map(|run| &run.lost_by_cause) {
            *lost_by_cause.entry(cause.clone()).or_insert(0) += lost;
        }
        let failovers = measures.iter().flat_map(|run| &run.failovers);
        Self {
            runs: runs.len(),
            without_end: runs.len() - measures.len(),
            unknown: count(Verdict::Unknown),
            invalid: count(Verdict::Invalid),
            observed_days: measures.iter().map(|run| days(run)).sum(),
            failovers: failovers.filter(|it| !it.is_false).count() as u64,
            unanswered: (measures.iter().flat_map(|run| run.unresolved_outages()))
                .filter(|it| it.deserved_failover)
                .count() as u64,
            lost_by_cause,
            survived: MeasureStatistics::survived(&measures, independence),
            measures: Measure::ALL
                .iter()
                .filter_map(|&measure| {
                    let statistics = MeasureStatistics::of(measure, &measures, independence)?;
                    Some((measure, statistics))
                })
                .collect(),
        }
    }

    /// Replaces the observed rates by those that follow from the weather runs, if there are any.
    pub(super) fn with_rates(mut self, data: &SweepData, runs: &[RunSummary]) -> Self {
        if data.has_yearly_rates {
            for (measure, statistics) in &mut self.measures {
                match weather_runs::rate(*measure, data, runs) {
                    Some(rate) => statistics.per_day = Some(rate),
                    None => statistics.per_day_not_tested = statistics.per_day.is_some(),
                }
            }
        }
        self
    }

    /// Counts the weather runs that could not take a measure. A rate that follows from lower bounds has no upper end.
    pub(super) fn with_lower_bounds(mut self, runs: &[RunSummary]) -> Self {
        for (measure, statistics) in &mut self.measures {
            let of_weather = runs.iter().flat_map(weather_runs::all_of);
            statistics.lower_bounds += of_weather
                .filter(|it| it.lower_bounds.contains(measure))
                .count();
            if let Some(rate) = statistics
                .per_day
                .as_mut()
                .filter(|_| statistics.lower_bounds > 0)
            {
                rate.high = None;
            }
        }
        self
    }

    /// Whether the numbers of a measure are only lower bounds.
    #[must_use]
    pub fn is_incomplete(&self, measure: Measure) -> bool {
        self.measure(measure).is_some_and(|it| it.lower_bounds > 0)
    }

    /// `text` is a number of a measure as the caller formats it. Marks it if it is only a lower bound.
    pub(super) fn marked(&self, measure: Measure, value: f64, text: String) -> String {
        let at_least = self.is_incomplete(measure);
        expectations::Value { value, at_least }.marked(">= ", text)
    }

    pub(crate) fn rate(&self, measure: Measure) -> Option<PerDay> {
        self.measure(measure)?.rate()
    }

    /// The statistics of a measure; `None` if it has no values.
    #[must_use]
    pub fn measure(&self, measure: Measure) -> Option<&MeasureStatistics> {
        self.measures.get(&measure)
    }
}

impl MeasureStatistics {
    /// The rate per day, if the drill can show it.
    #[must_use]
    pub fn rate(&self) -> Option<PerDay> {
        self.per_day.filter(|_| !self.per_day_not_tested)
    }

    fn of(measure: Measure, runs: &[&Measures], independence: Independence) -> Option<Self> {
        let independence = independence_of(measure, independence);
        let values = values(measure, runs);
        let adds_up = measure.adds_up() && measure.per() == Per::Run;
        let hits = values.iter().filter(|value| **value > 0.0).count();
        let is_incomplete = |run: &&&Measures| run.why_incomplete(measure).is_some();
        Some(Self {
            lower_bounds: runs.iter().filter(is_incomplete).count(),
            per_day: adds_up
                .then(|| PerDay::of(measure, runs, independence))
                .flatten(),
            runs_with_any: adds_up
                .then(|| Share::of(hits, values.len(), independence.share(runs.len()))),
            ..Self::of_values(values, runs.len(), independence)?
        })
    }

    /// The write gaps of outages that the host survived.
    fn survived(runs: &[&Measures], independence: Independence) -> Option<Self> {
        let gaps = runs.iter().flat_map(|run| survived_gaps(run));
        Self::of_values(gaps.collect(), runs.len(), independence)
    }

    fn of_values(mut values: Vec<f64>, runs: usize, independence: Independence) -> Option<Self> {
        if values.is_empty() {
            return None;
        }
        values.sort_unstable_by(f64::total_cmp);
        let finite = |value: f64| Some(value).filter(|value| value.is_finite());
        let independent = independence.thinned(&values, runs);
        let quantile = |share| QuantileEstimate::of(&values, &independent, share);
        Some(Self {
            values: values.len(),
            censored: values.iter().filter(|value| value.is_infinite()).count(),
            lower_bounds: 0,
            mean: finite(values.iter().sum::<f64>() / values.len() as f64),
            p50: quantile(0.5),
            p95: quantile(0.95),
            p99: quantile(0.99),
            max: values.last().copied().and_then(finite),
            per_day: None,
            per_day_not_tested: false,
            runs_with_any: None,
        })
    }
}

/// Recordings contain only pauses and bad links, which no master fails of. So real failures are
/// independent, and a recording limits only what the background faults cause.
pub(super) fn independence_of(measure: Measure, independence: Independence) -> Independence {
    match measure.per() {
        Per::Failover => Independence::FULL,
        Per::Run | Per::Mistake => independence,
    }
}

impl QuantileEstimate {
    /// The bounds follow from the independent ones of the values. Both lists must be in ascending
    /// order.
    #[must_use]
    pub fn of(sorted: &[f64], independent: &[f64], share: f64) -> Self {
        let estimate = quantile(sorted, share).filter(|value| value.is_finite());
        Self {
            estimate,
            // A bound is one of the values. With few of them, the estimate can lie between it and the one before.
            low: match (lower_bound(independent, share), estimate) {
                (Bound::At(low), Some(estimate)) => Bound::At(low.min(estimate)),
                (low, _) => low,
            },
            high: upper_bound(independent, share),
        }
    }
}

impl PerDay {
    /// Computes the rate of a measure that adds up; `None` without time under load. Failovers are
    /// independent events, so their interval is that of a Poisson process. Other events come in
    /// clusters (a failover that loses one write often loses more), so their interval is
    /// bootstrapped over whole runs.
    #[must_use]
    pub fn of(measure: Measure, runs: &[&Measures], independence: Independence) -> Option<Self> {
        let by_run: Vec<(f64, f64)> = runs
            .iter()
            .map(|run| (values(measure, &[run]).iter().sum(), days(run)))
            .collect();
        let amount: f64 = by_run.iter().map(|run| run.0).sum();
        let exposure: f64 = by_run.iter().map(|run| run.1).sum();
        if has_independent_events(measure) || amount == 0.0 {
            let independent = independence.share(runs.len());
            let rate = poisson_rate(amount * independent, exposure * independent)?;
            let is_known = matches!(measure.unit(), Unit::Number | Unit::ByteRate);
            return Some(Self {
                amount,
                estimate: rate.estimate,
                low: rate.low,
                high: is_known.then_some(rate.high),
            });
        }
        let interval = ratio_interval(&by_run, independence.runs(runs.len()))?;
        Some(Self {
            amount,
            estimate: amount / exposure,
            low: interval.low,
            high: Some(interval.high),
        })
    }
}

/// Whether the measure counts independent events.
pub(super) fn has_independent_events(measure: Measure) -> bool {
    matches!(measure, Measure::Failovers | Measure::FalseFailovers)
}

impl Share {
    /// `independent` is the independent share of the runs.
    fn of(hits: usize, of: usize, independent: f64) -> Self {
        let interval = wilson(hits as f64 * independent, of as f64 * independent);
        Self {
            hits,
            of,
            low: interval.low,
            high: interval.high,
        }
    }
}

fn days(run: &Measures) -> f64 {
    run.observed_ms / DAY_MS
}
