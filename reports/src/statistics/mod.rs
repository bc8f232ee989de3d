//! Statistics over many runs: quantiles, rates and differences, each with a confidence interval.
//!
//! No method assumes a particular distribution of times. If a run ended before an event had
//! happened, the time of that event counts as infinite, so that slow runs are never dropped.

mod bootstrap;
mod interval;
mod paired;
mod quantile;
mod rank_sum;
mod rate;
mod two_samples;

pub use interval::Interval;
pub(crate) use paired::FEWEST_RUNS;
pub use paired::{Compared, Difference, Finding};
pub(crate) use quantile::first_where;
pub use quantile::{Bound, CONFIDENCE, Quantiles, quantile};
pub use rate::Rate;

pub use {
    bootstrap::{median_interval, ratio_interval},
    interval::wilson,
    paired::{compare_paired, compare_unpaired},
    quantile::{lower_bound, runs_for_upper_bound, upper_bound},
    rank_sum::stratified_rank_sum,
    rate::poisson_rate,
    two_samples::{
        Count, Sample, distance, fisher_exact, kolmogorov_smirnov, kolmogorov_smirnov_within,
    },
};
