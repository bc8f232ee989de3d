//! Statistics over many runs: quantiles, rates and differences, each with a confidence interval.
//!
//! No method assumes a particular distribution of times. If a run ended before an event had
//! happened, the time of that event counts as infinite, so that slow runs are never dropped.

#[cfg(feature = "experiments")]
mod bootstrap;
#[cfg(feature = "experiments")]
mod bounds;
#[cfg(feature = "experiments")]
mod interval;
#[cfg(feature = "experiments")]
mod paired;
mod quantile;
#[cfg(feature = "experiments")]
mod rank_sum;
#[cfg(feature = "experiments")]
mod rate;
#[cfg(feature = "experiments")]
mod two_samples;

pub use quantile::{Quantiles, quantile};
#[cfg(feature = "experiments")]
pub use {
    bootstrap::{median_interval, ratio_interval},
    bounds::{Bound, CONFIDENCE, lower_bound, runs_for_upper_bound, upper_bound},
    interval::{Interval, wilson},
    paired::{Compared, Difference, Finding, compare_paired, compare_unpaired},
    rank_sum::stratified_rank_sum,
    rate::{Rate, poisson_rate},
    two_samples::{
        Count, Sample, distance, fisher_exact, kolmogorov_smirnov, kolmogorov_smirnov_within,
    },
};
#[cfg(feature = "experiments")]
pub(crate) use {bounds::first_where, paired::FEWEST_RUNS};
