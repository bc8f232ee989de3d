//! The objectives of a sweep: `--expect`, and `slo` in a drill.

use redrill_sim::scenario::{Comparison, Measure};
use serde::{Deserialize, Serialize};

/// An objective: an upper limit for a statistic of a measure.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Goal {
    pub measure: Measure,
    pub statistic: GoalStatistic,
    /// Whether the limit itself is allowed (`<=`) or not (`<`).
    pub comparison: Comparison,
    /// The limit: in ms for times, per day for rates.
    pub bound: f64,
    /// The objective as it was written.
    pub text: String,
}

/// The statistic that is limited.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum GoalStatistic {
    /// A quantile between 0 and 1.
    Quantile(f64),
    /// The highest observed value.
    Max,
    /// The rate per day.
    PerDay,
}

/// Periods of a rate in an objective, and their length in days.
pub const PERIODS: [(&str, f64); 7] = [
    ("hour", 1.0 / 24.0),
    ("h", 1.0 / 24.0),
    ("day", 1.0),
    ("d", 1.0),
    ("week", 7.0),
    ("month", 30.0),
    ("year", 365.0),
];
