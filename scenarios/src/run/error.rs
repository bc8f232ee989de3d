//! Why nothing ran.

use std::ops::Range;

use redrill_reports::summary::SEED_VARIABLE;
use redrill_sim::RunError;
use redrill_sim::limits::RUNS;

/// An error that prevented a drill from running.
#[derive(Clone, PartialEq, thiserror::Error)]
pub enum RunDrillError {
    /// The range of seeds is empty, or too long.
    #[error("{}", bad_range(.0))]
    NoSeeds(Range<u64>),
    /// `REDRILL_SEED` is not a number.
    #[error("{SEED_VARIABLE} is {0:?}, but it must be a seed such as 17")]
    BadSeed(String),
    #[error(transparent)]
    Run(#[from] RunError),
}

redrill_sim::debug_as_display!(RunDrillError);

/// Why a drill cannot run with these seeds.
fn bad_range(seeds: &Range<u64>) -> String {
    let Range { start, end } = seeds;
    match RUNS.check(end.saturating_sub(*start)) {
        Err(error) => error.to_string(),
        Ok(()) => format!("the seed range {start}..{end} is empty: it must end above its start"),
    }
}
