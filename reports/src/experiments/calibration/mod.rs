//! Calibration: compares experiments on real servers with simulations of the same experiments.
//!
//! A [`Trial`] is the result of one experiment. [`measured::read`] reads those of real servers, and
//! [`simulated::trial`] extracts them from an event log. All trials of the same experiment form a
//! cell. [`Comparison::of`] compares the measured and the simulated trials of a cell, and marks the
//! quantities in which the simulation differs significantly.

pub mod measured;
#[cfg(feature = "command")]
pub mod picture;
mod quantity;
pub mod simulated;
pub mod table;
pub mod terminal;
#[cfg(test)]
mod tests;

use serde::{Deserialize, Serialize};

pub use quantity::{Kind, Quantity};

use self::measured::Experiment;
pub use crate::statistics::Count;
use crate::statistics::{Interval, Quantiles, Sample};

/// The result of one experiment. Times are in ms after the fault.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct Trial {
    /// The masters that the fault hit.
    pub victims: Vec<Victim>,
    /// When the last unaffected node reported `cluster_state:ok` again. `None` if none of them had
    /// changed to fail.
    pub state_ok_ms: Option<f64>,
    /// Longest time without an acknowledged write to the unaffected masters.
    pub other_writers_gap_ms: f64,
    /// Number of acknowledged writes that could not be read back.
    pub lost_writes: u64,
    /// In a partition: when the isolated master last acknowledged a write of the client that was
    /// isolated with it.
    pub minority_last_ack_ms: Option<f64>,
    /// Whether the servers did not log PFAIL. Redis does that only with `loglevel debug`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub hides_pfail: bool,
}

/// What happened to a master that was hit.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct Victim {
    /// When each of the other nodes suspected it (PFAIL), in chronological order.
    pub pfail_by_observer_ms: Vec<f64>,
    /// First FAIL.
    pub fail_ms: Option<f64>,
    /// When the last unaffected node marked it FAIL; `None` unless all of them did.
    pub fail_all_ms: Option<f64>,
    /// When one of its replicas first scheduled an election.
    pub election_scheduled_ms: Option<f64>,
    /// The delay that this replica announced.
    pub election_delay_ms: Option<f64>,
    /// First request for votes.
    pub election_start_ms: Option<f64>,
    /// First vote for the winner.
    pub first_vote_ms: Option<f64>,
    /// Promotion of the winner.
    pub won_ms: Option<f64>,
    /// Whether another node owned its slots in the end.
    pub failover: bool,
    /// Longest time without an acknowledged write to its slots.
    pub write_gap_ms: Option<f64>,
}

/// The measured and the simulated trials of a cell.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Comparison {
    pub cell: String,
    /// What was measured, on which server.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub experiment: Option<Experiment>,
    /// The worst simulated trial that broke an invariant, with its seed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub broken: Option<String>,
    pub measured_trials: usize,
    pub simulated_trials: usize,
    /// The quantities that have values on both sides.
    pub rows: Vec<Row>,
    /// How often certain events happened.
    pub shares: Vec<ShareRow>,
}

/// The comparison of one quantity.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Row {
    pub quantity: Quantity,
    pub measured: Side,
    pub simulated: Side,
    /// The 95 % bootstrap interval of the measured median. Whole trials are resampled.
    pub median_interval: Interval,
    /// p-value of the two-sample Kolmogorov-Smirnov test. The measured values may be wrong by
    /// [`Quantity::error_ms`].
    pub p_value: f64,
    /// Whether the simulation must agree: this requires enough trials, and a quantity of kind
    /// `Judged`.
    pub is_judged: bool,
    /// The significant differences.
    pub outside: Vec<Outside>,
}

/// The measured or the simulated values.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Side {
    pub quantiles: Quantiles,
    /// The values in ascending order.
    pub values: Vec<f64>,
}

/// How often an event happened in a cell.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct ShareRow {
    pub share: Share,
    pub measured: Count,
    /// Wilson's 95 % interval of the measured share.
    pub interval: Interval,
    pub simulated: Count,
    /// Whether the simulated share differs significantly.
    pub is_outside: bool,
}

/// An event that happens in some trials only.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Share {
    /// A node suspected the master (PFAIL).
    Pfail,
    /// The master was marked FAIL.
    Fail,
    /// A replica took over the master's slots.
    Failover,
    /// Writes to the unaffected masters stopped as well.
    OthersStopped,
}

/// A significant difference between simulation and measurement.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outside {
    /// The simulated median lies outside of the interval of the measured one.
    Median,
    /// The Kolmogorov-Smirnov test rejects equal distributions.
    Distribution,
}

/// Both bounds of the interval of the measured median are moved outwards by this share.
pub const WIDENED_BY: f64 = 0.05;

/// p-values below this one reject equal distributions.
pub const REJECTED_BELOW: f64 = 0.01;

/// Measurement error of the client, ms. It consists of several threads in one CPython process. A
/// thread that receives a reply may have to wait for the interpreter lock, for up to one switch
/// interval (5 ms).
pub const CLIENT_ERROR_MS: f64 = 5.0;

/// A longer time without an acknowledged write is an outage. Shorter ones are caused by the client
/// itself.
pub const OUTAGE_MS: f64 = 50.0;

/// Shares may differ by this much without being significant.
pub const SHARES_WITHIN: f64 = 0.10;

/// With fewer trials than this, a quantity is shown but not judged.
pub const FEWEST_JUDGED: usize = 5;

impl Comparison {
    /// Compares the measured and the simulated trials of a cell.
    #[must_use]
    pub fn of(cell: &str, measured: &[Trial], simulated: &[Trial]) -> Self {
        Self {
            cell: cell.to_owned(),
            experiment: None,
            broken: None,
            measured_trials: measured.len(),
            simulated_trials: simulated.len(),
            rows: Quantity::ALL
                .iter()
                .filter_map(|quantity| Row::of(*quantity, measured, simulated))
                .collect(),
            shares: Share::ALL
                .iter()
                .filter_map(|share| ShareRow::of(*share, measured, simulated))
                .collect(),
        }
    }

    /// How many rows are judged, and how many of them agree.
    #[must_use]
    pub fn judged(&self) -> Count {
        let rows = self.rows.iter().filter(|row| row.is_judged);
        let shares = self.shares.iter().map(|row| !row.is_outside);
        Count::among(rows.map(|row| row.outside.is_empty()).chain(shares))
    }

    /// The significant differences, in the format of the list of known differences: `fail: median`,
    /// `failover: share`.
    #[must_use]
    pub fn outside(&self) -> Vec<String> {
        let rows = self.rows.iter().flat_map(|row| {
            let name = row.quantity.name();
            row.outside
                .iter()
                .map(move |what| format!("{name}: {}", what.name()))
        });
        let shares = self.shares.iter().filter(|row| row.is_outside);
        rows.chain(shares.map(|row| format!("{}: share", row.share.name())))
            .collect()
    }
}

impl Outside {
    const fn name(self) -> &'static str {
        match self {
            Self::Median => "median",
            Self::Distribution => "distribution",
        }
    }
}

impl Row {
    /// Returns `None` if one side has no values.
    fn of(quantity: Quantity, measured: &[Trial], simulated: &[Trial]) -> Option<Self> {
        let sample = |trials: &[Trial]| Sample::of(trials.iter().map(|it| quantity.values(it)));
        let (measured, simulated) = (sample(measured), sample(simulated));
        let median_interval = measured.median_interval()?;
        let p_value = measured.p_value(&simulated, quantity.error_ms())?;
        let (trials, measured, simulated) =
            (measured.runs(), Side::of(&measured)?, Side::of(&simulated)?);
        let mut outside = Vec::new();
        let is_judged = trials >= FEWEST_JUDGED && quantity.kind() == Kind::Judged;
        if is_judged {
            let widened = median_interval.widened(WIDENED_BY);
            if !widened.contains(simulated.quantiles.p50) {
                outside.push(Outside::Median);
            }
            if p_value < REJECTED_BELOW {
                outside.push(Outside::Distribution);
            }
        }
        Some(Self {
            quantity,
            measured,
            simulated,
            median_interval,
            p_value,
            is_judged,
            outside,
        })
    }
}

impl Side {
    fn of(sample: &Sample) -> Option<Self> {
        let values = sample.sorted();
        let quantiles = Quantiles::of(&values)?;
        Some(Self { quantiles, values })
    }
}

impl ShareRow {
    /// Returns `None` if the measurement cannot say how often it happened.
    fn of(share: Share, measured: &[Trial], simulated: &[Trial]) -> Option<Self> {
        let (measured, simulated) = (share.count(measured), share.count(simulated));
        if measured.of == 0 {
            return None;
        }
        let interval = measured.interval();
        let near = Interval {
            low: interval.low.min(measured.share() - SHARES_WITHIN),
            high: interval.high.max(measured.share() + SHARES_WITHIN),
        };
        Some(Self {
            share,
            measured,
            interval,
            simulated,
            is_outside: !near.overlaps(simulated.interval()),
        })
    }
}

impl Share {
    /// All events, in the order of the table.
    pub const ALL: &'static [Self] =
        &[Self::Pfail, Self::Fail, Self::Failover, Self::OthersStopped];

    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Pfail => "PFAIL seen",
            Self::Fail => "FAIL seen",
            Self::Failover => "failover",
            Self::OthersStopped => "others stopped",
        }
    }

    fn count(self, trials: &[Trial]) -> Count {
        let knows = |trial: &&Trial| self != Self::Pfail || !trial.hides_pfail;
        let victims = trials.iter().filter(knows).flat_map(|it| &it.victims);
        match self {
            Self::Pfail => Count::among(victims.map(|it| !it.pfail_by_observer_ms.is_empty())),
            Self::Fail => Count::among(victims.map(|it| it.fail_ms.is_some())),
            Self::Failover => Count::among(victims.map(|it| it.failover)),
            Self::OthersStopped => {
                Count::among(trials.iter().map(|it| it.other_writers_gap_ms > OUTAGE_MS))
            }
        }
    }
}
