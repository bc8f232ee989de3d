//! What a configuration costs per year.

use redrill_sim::scenario::Measure;
use serde::Serialize;

use super::Harm;
use super::failures::{failures, survived_gaps};
use super::statistics::Statistics;
use super::weather_runs::{DAYS_PER_YEAR, by_seed, share_of_failures};
use super::{PerDay, SweepData};
use crate::results::measures::{Measures, Scope};
use crate::results::summary::RunSummary;

const MINUTE_MS: f64 = 60_000.0;

/// Assumed number of real failures of a master per cluster and year, if the user does not say it.
pub const FAILURES_PER_YEAR: f64 = 12.0;

/// The expected costs of a configuration for one cluster and one year.
#[derive(Clone, Copy, PartialEq, Debug, Default, Serialize)]
pub struct YearlyCosts {
    /// Minutes in which a shard accepts no writes after a real failure. `None` if the runs had no
    /// such failure, or no writes.
    pub failure_minutes: Option<f64>,
    /// Whether some of these outages had not ended when their run did, so that the cost is higher.
    pub is_at_least: bool,
    /// Minutes in which a shard accepts no writes because of pauses and false failovers. `None`
    /// without background faults, because then the drill cannot show them.
    pub pause_minutes: Option<f64>,
    /// The part of [`Self::pause_minutes`] that came from false failovers. `None` if the sweep did not
    /// measure it.
    pub false_failover_minutes: Option<f64>,
    /// An upper bound, if there was no false failover although some are possible: each would cost about as
    /// much as a real failure.
    pub false_failover_minutes_below: Option<f64>,
    /// `None` without background faults.
    pub false_failovers: Option<f64>,
    /// Upper end of the 95 % interval of the false failovers.
    pub false_failovers_at_most: Option<f64>,
    /// Acknowledged writes that are lost, with the load of the drill.
    pub lost_writes: f64,
    /// Whether more may be lost, because some runs could not check all writes.
    pub lost_writes_is_at_least: bool,
    /// Upper end of the 95 % interval of the lost writes. `None` if it is unknown.
    pub lost_writes_at_most: Option<f64>,
}

impl YearlyCosts {
    /// Real failures count as often as the user says, everything else as often as in the drill.
    pub(super) fn of(runs: &[RunSummary], statistics: &Statistics, data: &SweepData) -> Self {
        let measured = runs.iter().filter_map(|run| run.measures.as_ref());
        let measured: Vec<&Measures> = measured.collect();
        let gaps: Vec<_> = measured
            .iter()
            .flat_map(|run| run.values_in(Scope::Failures, Measure::WriteGap))
            .collect();
        let gaps_ms: f64 = gaps.iter().map(|gap| gap.value).sum();
        let by_failures =
            (!gaps.is_empty()).then(|| data.failures_per_year * gaps_ms / gaps.len() as f64);
        let costs = Self {
            failure_minutes: by_failures.map(|ms| ms / MINUTE_MS),
            is_at_least: gaps.iter().any(|gap| gap.at_least),
            lost_writes_is_at_least: statistics.is_incomplete(Measure::LostAckedWrites),
            ..Self::default()
        };
        let rate = |measure| statistics.rate(measure);
        let per_year = |rate: f64| rate * DAYS_PER_YEAR;
        let mistaken: Option<PerDay> = rate(Measure::FalseFailovers).filter(|_| data.has_weather);
        let costs = Self {
            false_failovers: mistaken.map(|it| per_year(it.estimate)),
            false_failovers_at_most: mistaken.and_then(|it| it.high).map(per_year),
            ..costs
        };
        if !data.has_yearly_rates {
            return costs.with_observed_weather(&measured, statistics, data);
        }
        let seeds = by_seed(runs);
        let yearly_ms = |of: fn(&Harm) -> f64| {
            let runs_of_weather = seeds.iter().copied().flatten();
            let harm = runs_of_weather.filter_map(|run| Some(run.per_year * of(&run.harm?)));
            harm.sum::<f64>() / seeds.len().max(1) as f64
        };
        let crashes_ms = yearly_ms(|harm| harm.failure_ms);
        let false_failovers_ms = yearly_ms(|harm| harm.false_failover_ms);
        let pauses_ms = yearly_ms(|harm| harm.pause_ms);
        let lost = rate(Measure::LostAckedWrites);
        let failures_ms = match by_failures {
            None if crashes_ms == 0.0 => None,
            by_failures => Some(by_failures.unwrap_or(0.0) + crashes_ms),
        };
        let below_ms = (costs.false_failovers_at_most)
            .filter(|at_most| false_failovers_ms == 0.0 && *at_most > 0.0)
            .and_then(|at_most| Some(at_most * by_failures? / data.failures_per_year));
        let of_weather = |ms: f64| data.has_weather.then_some(ms / MINUTE_MS);
        Self {
            failure_minutes: failures_ms.map(|ms| ms / MINUTE_MS),
            pause_minutes: of_weather(pauses_ms + false_failovers_ms),
            false_failover_minutes: of_weather(false_failovers_ms),
            false_failover_minutes_below: below_ms
                .filter(|ms| ms.is_finite())
                .map(|ms| ms / MINUTE_MS),
            lost_writes: lost.map_or(0.0, |it| per_year(it.estimate)),
            lost_writes_at_most: lost.and_then(|it| it.high).map(per_year),
            ..costs
        }
    }

    /// For sweeps that only observed the weather of their runs.
    fn with_observed_weather(
        self,
        runs: &[&Measures],
        statistics: &Statistics,
        data: &SweepData,
    ) -> Self {
        let years = statistics.observed_days / DAYS_PER_YEAR;
        let per_year = |amount: f64| (data.has_weather && years > 0.0).then(|| amount / years);
        let failures = runs.iter().map(|run| failures(run)).sum::<usize>() as f64;
        let pauses_ms: f64 = runs.iter().flat_map(|run| survived_gaps(run)).sum();
        let (mut by_failures, mut by_pauses) = (0.0, 0.0);
        for run in runs {
            let (lost, share) = (run.lost_acked_writes as f64, share_of_failures(run));
            by_failures += lost * share;
            by_pauses += lost * (1.0 - share);
        }
        Self {
            pause_minutes: per_year(pauses_ms / MINUTE_MS),
            lost_writes: by_failures / failures.max(1.0) * data.failures_per_year
                + per_year(by_pauses).unwrap_or(0.0),
            lost_writes_at_most: statistics
                .measure(Measure::LostAckedWrites)
                .and_then(|it| Some(it.rate()?.high? * DAYS_PER_YEAR)),
            ..self
        }
    }
}
