//! Holds the built-in nodes against real servers in the same simulation.
//!
//! Both get the same drill and the same seeds, and so the same faults. But they draw other random numbers, for example
//! for the peer to ping. So single runs differ, and we compare distributions: of each measure with the
//! Kolmogorov-Smirnov test, and of each event, such as a promotion, with Fisher's exact test.

mod observation;
mod random;
mod samples;

use std::ops::Range;
use std::sync::atomic::AtomicBool;

use redrill_sim::RunError;
use redrill_sim::limits::RUNS;
use redrill_sim::scenario::Unit;
use serde::Serialize;

pub use random::{Differing, Verifier};
use samples::Samples;

use redrill::internal::memory;
use redrill::{Drill, RunDrillError};

/// Version of the JSON format.
const SCHEMA_VERSION: u32 = 1;

/// The probability that equal nodes differ in a drill by chance.
const RISK: f64 = 0.01;

/// With fewer runs, not even results that never overlap are significant.
pub const FEWEST_RUNS: usize = 8;

/// The results of both kinds of node in one drill.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Comparison {
    pub schema_version: u32,
    pub drill: String,
    /// The engine of the built-in nodes.
    pub engine: &'static str,
    /// The real servers, with their builds.
    pub servers: String,
    pub real_runs: usize,
    pub built_in_runs: usize,
    pub rows: Vec<Row>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub interrupted: bool,
}

/// The median of a measure, or the share of the runs with an event.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Row {
    pub name: String,
    pub is_event: bool,
    #[serde(skip)]
    pub unit: Unit,
    /// `None` if no run has a value.
    pub built_in: Option<Estimate>,
    pub real: Option<Estimate>,
    pub p_value: Option<f64>,
    pub differs: bool,
}

/// A value with its 95 % interval. Times are in ms.
#[derive(Clone, Copy, PartialEq, Debug, Serialize)]
pub struct Estimate {
    pub value: f64,
    pub low: f64,
    pub high: f64,
}

impl Comparison {
    /// Runs a drill with each seed on its real servers and on the built-in nodes.
    ///
    /// # Errors
    /// [`RunDrillError`] if a run fails.
    pub fn of(
        drill: &Drill,
        seeds: Range<u64>,
        jobs: usize,
        stop: &AtomicBool,
    ) -> Result<Self, RunDrillError> {
        let count = seeds.end.saturating_sub(seeds.start);
        if count == 0 || RUNS.check(count).is_err() {
            return Err(RunDrillError::NoSeeds(seeds));
        }
        let threads = memory::threads(drill.scenario(), jobs);
        let threads = threads.map_err(|error| RunError::Threads(error.to_string()))?;
        let mut samples = Samples::new(drill.scenario(), seeds.start, threads, stop);
        // In parts, so that an interrupt leaves runs of both kinds.
        for done in (0..count as usize).step_by(4 * threads) {
            let runs = (done + 4 * threads).min(count as usize);
            samples.extend_to(runs, runs)?;
        }
        Ok(samples.comparison(RISK))
    }

    /// The rows that differ, the clearest first.
    #[must_use]
    pub fn differences(&self) -> Vec<&Row> {
        let mut rows: Vec<&Row> = self.rows.iter().filter(|row| row.differs).collect();
        let p_value = |row: &Row| row.p_value.unwrap_or(1.0);
        rows.sort_by(|one, other| p_value(one).total_cmp(&p_value(other)));
        rows
    }

    /// Whether all runs were made, and are enough to see a difference.
    #[must_use]
    pub fn is_conclusive(&self) -> bool {
        !self.interrupted && self.real_runs.min(self.built_in_runs) >= FEWEST_RUNS
    }
}
