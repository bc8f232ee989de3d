//! What a configuration costs per year, with intervals: the numbers that the advice compares.
//!
//! A shard is down in real failures and false failovers, and in pauses without a failover. We keep the two apart, because the estimate of pauses is
//! much less certain, and would hide the differences between failovers.

use redrill_sim::scenario::Measure;
use statrs::distribution::{ContinuousCDF, StudentsT};

use super::failures::{failures, has_outage_without_failover};
use super::statistics::Statistics;
use super::weather_runs::{DAYS_PER_YEAR, after_drift, by_seed, loss_rate, pause_rate};
use super::{Faults, PerDay, Sweep, SweepData, YearlyCosts};
use crate::results::measures::Scope;
use crate::results::summary::RunSummary;

const MINUTE_MS: f64 = 60_000.0;

/// An amount per year, with a 95 % interval. Times are in minutes.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Total {
    pub estimate: f64,
    pub low: f64,
    /// `None`: unknown.
    pub high: Option<f64>,
    /// Whether the amount is only a lower bound, for example because some outages had not ended when their run did.
    pub is_at_least: bool,
}

/// One of the yearly amounts of a configuration.
pub(super) type Cost = fn(&Sweep, usize) -> Option<Total>;

impl Sweep {
    /// The time per year in which a shard is down for a failover, by which the advice compares configurations.
    /// The ends of the intervals of real and false failovers are added, which errs on the wide side.
    #[must_use]
    pub fn total(&self, configuration: usize) -> Option<Total> {
        let (runs, costs, statistics) = self.results_of(configuration)?;
        let data = &self.data;
        let only_mistaken = costs.false_failover_minutes.filter(|it| *it > 0.0);
        let real = costs.failure_minutes.or(only_mistaken.map(|_| 0.0))?;
        let mistaken = costs.false_failover_minutes.unwrap_or(0.0);
        let error = error_of_failures(runs, data);
        let rate = statistics.rate(Measure::FalseFailovers);
        let (low, high) = match rate.filter(|it| it.estimate > 0.0 && mistaken > 0.0) {
            Some(rate) => (
                mistaken * rate.low / rate.estimate,
                rate.high.map(|it| mistaken * it / rate.estimate),
            ),
            None if data.has_yearly_rates && rate.is_some_and(|it| it.high != Some(0.0)) => {
                (0.0, costs.false_failover_minutes_below)
            }
            None => (0.0, Some(0.0)),
        };
        Some(Total {
            estimate: real + mistaken,
            low: error.map_or(0.0, |it| (real - it).max(0.0)) + low,
            high: error
                .zip(high)
                .map(|(error, high)| real + error + high)
                .filter(|_| !costs.is_at_least),
            is_at_least: costs.is_at_least,
        })
    }

    /// The time per year in which a shard is down for a pause that ends without a failover. `None` if the drill has no weather
    /// that could cause one.
    #[must_use]
    pub fn pauses(&self, configuration: usize) -> Option<Total> {
        let (runs, costs, statistics) = self.results_of(configuration)?;
        let data = &self.data;
        let minutes = costs.pause_minutes?;
        if !data.has_yearly_rates {
            return (minutes > 0.0).then(|| Total::without_interval(minutes));
        }
        let is_at_least = statistics.is_incomplete(Measure::WriteUnavailability);
        let pauses = Total::of_rate(pause_rate(data, runs), MINUTE_MS, is_at_least);
        (pauses.estimate > 0.0 || data.faults != Some(Faults::Failures)).then_some(pauses)
    }

    /// The word for what [`Self::total`] counts. Its real failures also cost time if no replica takes over.
    pub(crate) fn counted_outages(&self) -> &'static str {
        let configurations = self.data.configurations.iter();
        let runs = configurations.flat_map(|configuration| &configuration.runs);
        let mut measured = runs.filter_map(|run| run.measures.as_ref());
        if measured.any(has_outage_without_failover) {
            "failures"
        } else {
            "failovers"
        }
    }

    fn results_of(
        &self,
        configuration: usize,
    ) -> Option<(&[RunSummary], &YearlyCosts, &Statistics)> {
        let runs = &self.data.configurations.get(configuration)?.runs;
        Some((
            runs,
            self.advice.costs.get(configuration)?,
            self.statistics.get(configuration)?,
        ))
    }

    /// Failovers and pauses together.
    pub(super) fn downtime(&self, configuration: usize) -> Option<Total> {
        let parts = [self.total(configuration), self.pauses(configuration)];
        parts.into_iter().flatten().reduce(Total::plus)
    }

    pub(super) fn false_failovers(&self, configuration: usize) -> Option<Total> {
        self.advice.costs[configuration].false_failovers?;
        self.yearly(configuration, Measure::FalseFailovers)
    }

    pub(super) fn lost_writes(&self, configuration: usize) -> Total {
        let costs = &self.advice.costs[configuration];
        match self.yearly(configuration, Measure::LostAckedWrites) {
            Some(lost) if self.data.has_yearly_rates || costs.lost_writes == 0.0 => lost,
            // The rate of an older sweep is that of its runs, in which masters fail far more often than in a year.
            lost => Total {
                is_at_least: lost.is_none_or(|it| it.is_at_least),
                ..Total::without_interval(costs.lost_writes)
            },
        }
    }

    /// Whether the runs of a configuration that lost no write were enough to show that it loses some less often than another.
    pub(crate) fn loses_less_often(&self, configuration: usize, other: usize) -> bool {
        let [own, other] = [configuration, other]
            .map(|index| loss_rate(&self.data, &self.data.configurations[index].runs));
        own.high.is_some_and(|high| high < other.low)
    }

    fn yearly(&self, configuration: usize, measure: Measure) -> Option<Total> {
        let statistics = &self.statistics[configuration];
        let rate = statistics.rate(measure)?;
        Some(Total::of_rate(rate, 1.0, statistics.is_incomplete(measure)))
    }

    /// Otherwise a year is only the outage of the drill, times a number of failures that we assume.
    pub(crate) fn is_about_a_year(&self) -> bool {
        self.data.has_goals() || self.data.has_weather
    }

    /// Whether failovers move the masters, and the weather depends on where they are. Yearly estimates are then only for the
    /// drill's placement, so people see the intervals alone.
    pub(crate) fn has_drift(&self) -> bool {
        let configurations = self.data.configurations.iter();
        let mut runs = configurations.flat_map(|configuration| &configuration.runs);
        runs.any(|run| after_drift(run).is_some())
    }

    /// Whether a master really failed in some run.
    pub(super) fn has_failures(&self) -> bool {
        let runs = self.data.configurations.iter().flat_map(|it| &it.runs);
        (runs.filter_map(|it| it.measures.as_ref())).any(|it| failures(it) > 0)
    }

    /// The real failures that the costs assume. `None` if they contain none, or only those of the weather.
    pub(super) fn failures_per_year(&self) -> Option<f64> {
        Some(self.data.failures_per_year).filter(|it| *it > 0.0 && self.has_failures())
    }
}

impl Total {
    /// Whether the intervals show that this is less.
    pub(super) fn is_below(self, other: Self) -> bool {
        self.high.is_some_and(|high| high < other.low)
    }

    pub(super) fn differs(self, other: Self) -> bool {
        self.is_below(other) || other.is_below(self)
    }

    pub(super) fn plus(self, other: Self) -> Self {
        Self {
            estimate: self.estimate + other.estimate,
            low: self.low + other.low,
            high: self.high.zip(other.high).map(|(one, other)| one + other),
            is_at_least: self.is_at_least || other.is_at_least,
        }
    }

    const fn without_interval(estimate: f64) -> Self {
        Self {
            estimate,
            low: 0.0,
            high: None,
            is_at_least: false,
        }
    }

    fn of_rate(rate: PerDay, unit: f64, is_at_least: bool) -> Self {
        let per_year = |per_day: f64| per_day * DAYS_PER_YEAR / unit;
        Self {
            estimate: per_year(rate.estimate),
            low: per_year(rate.low),
            high: rate.high.filter(|_| !is_at_least).map(per_year),
            is_at_least,
        }
    }
}

/// Half the width of the interval of the minutes by real failures: those of the steps, and the crashes of the weather.
fn error_of_failures(runs: &[RunSummary], data: &SweepData) -> Option<f64> {
    let of_steps = runs.iter().filter_map(|run| {
        let measures = run.measures.as_ref()?;
        let gaps = measures.values_in(Scope::Failures, Measure::WriteGap);
        let gap_ms = gaps.iter().map(|it| it.value).sum::<f64>() / gaps.len().max(1) as f64;
        Some(data.failures_per_year * gap_ms)
    });
    let of_weather = by_seed(runs).into_iter().map(|runs| {
        let crashes = runs.iter();
        crashes
            .filter_map(|run| Some(run.per_year * run.harm?.failure_ms))
            .sum()
    });
    let errors =
        [of_steps.collect::<Vec<f64>>(), of_weather.collect()].map(|ms| error_of_mean(&ms));
    Some(errors[0]?.hypot(errors[1]?) / MINUTE_MS)
}

/// Each seed is one estimate.
fn error_of_mean(seeds: &[f64]) -> Option<f64> {
    let count = seeds.len() as f64;
    let factor = StudentsT::new(0.0, 1.0, count - 1.0)
        .ok()?
        .inverse_cdf(0.975);
    let mean = seeds.iter().sum::<f64>() / count;
    let variance = seeds.iter().map(|it| (it - mean).powi(2)).sum::<f64>() / (count - 1.0);
    Some(factor * (variance / count).sqrt())
}
