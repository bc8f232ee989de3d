//! The one number by which configurations are compared: the time per year in which a shard is down for a failover.
//!
//! It is the sum of real and false failovers. Pauses that end without one are left out: they take nearly as long with every
//! configuration, and their estimate is mostly noise, which would hide the differences.

use redrill_sim::scenario::Measure;
use statrs::distribution::{ContinuousCDF, StudentsT};

use super::statistics::Statistics;
use super::{SweepData, YearlyCosts};
use crate::summary::RunSummary;

const MINUTE_MS: f64 = 60_000.0;

/// In minutes per year, with a 95 % interval.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Total {
    pub estimate: f64,
    pub low: f64,
    /// `None`: unknown.
    pub high: Option<f64>,
    /// Whether some outages had not ended when their run did.
    pub is_at_least: bool,
}

impl Total {
    /// The ends of the intervals of both parts are added, which errs on the wide side.
    pub(super) fn of(
        runs: &[RunSummary],
        costs: &YearlyCosts,
        statistics: &Statistics,
        data: &SweepData,
    ) -> Option<Self> {
        let only_mistaken = costs.false_failover_minutes.filter(|it| *it > 0.0);
        let real = costs.failure_minutes.or(only_mistaken.map(|_| 0.0))?;
        let mistaken = costs.false_failover_minutes.unwrap_or(0.0);
        let error = error_of_failures(runs, data);
        let rate = statistics
            .measure(Measure::FalseFailovers)
            .and_then(|it| it.rate());
        let (low, high) = match rate.filter(|it| it.estimate > 0.0 && mistaken > 0.0) {
            Some(rate) => (
                mistaken * rate.low / rate.estimate,
                rate.high.map(|it| mistaken * it / rate.estimate),
            ),
            None => (0.0, Some(costs.false_failover_minutes_below.unwrap_or(0.0))),
        };
        Some(Self {
            estimate: real + mistaken,
            low: error.map_or(0.0, |it| (real - it).max(0.0)) + low,
            high: error
                .zip(high)
                .map(|(error, high)| real + error + high)
                .filter(|_| !costs.is_at_least),
            is_at_least: costs.is_at_least,
        })
    }
}

/// Half the width of the interval of the minutes by real failures. Each seed is one estimate.
fn error_of_failures(runs: &[RunSummary], data: &SweepData) -> Option<f64> {
    let of_seed = |run: &RunSummary| {
        let gaps = run.measures.as_ref()?.values(Measure::WriteGap);
        let gap_ms = gaps.iter().map(|it| it.value).sum::<f64>() / gaps.len().max(1) as f64;
        let crashes = run
            .weather_runs
            .iter()
            .filter_map(|it| Some(it.per_year * it.harm?.failure_ms));
        Some((data.failures_per_year * gap_ms + crashes.sum::<f64>()) / MINUTE_MS)
    };
    let minutes: Vec<f64> = runs.iter().filter_map(of_seed).collect();
    let count = minutes.len() as f64;
    let factor = StudentsT::new(0.0, 1.0, count - 1.0)
        .ok()?
        .inverse_cdf(0.975);
    let mean = minutes.iter().sum::<f64>() / count;
    let variance = minutes.iter().map(|it| (it - mean).powi(2)).sum::<f64>() / (count - 1.0);
    Some(factor * (variance / count).sqrt())
}
