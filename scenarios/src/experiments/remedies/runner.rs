//! Runs the drills of a search side by side, until it is told to stop.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use redrill_reports::summary::RunSummary;
use redrill_sim::{RunError, in_parallel};

use super::hits::Hits;
use crate::builder::Drill;

/// Why it is not known what helps.
#[derive(Debug, thiserror::Error)]
pub enum NoAnswer {
    #[error("interrupted before it was known what helps")]
    Interrupted,
    #[error("no run of the drill could be measured")]
    NotMeasured,
    #[error(transparent)]
    Run(#[from] RunError),
    /// The cluster does not fit the drills that find the costs of a change.
    #[error("{0}")]
    Costs(String),
}

#[derive(Clone, Copy)]
pub(super) struct Runner<'a> {
    pub(super) jobs: usize,
    pub(super) stop: &'a AtomicBool,
}

impl Runner<'_> {
    pub(super) fn check_stop(self) -> Result<(), NoAnswer> {
        if self.stop.load(Ordering::Relaxed) {
            return Err(NoAnswer::Interrupted);
        }
        Ok(())
    }

    /// Each drill with its seed.
    pub(super) fn run(self, work: &[(&Drill, u64)]) -> Result<Vec<(RunSummary, Hits)>, NoAnswer> {
        let done = in_parallel(work.len(), self.jobs, |job| {
            self.check_stop()?;
            let (drill, seed) = work[job];
            Ok(run(drill, seed)?)
        });
        done?.into_iter().collect()
    }
}

/// A change with which the drill cannot run is no reason to give up the others.
fn run(drill: &Drill, seed: u64) -> Result<(RunSummary, Hits), RunError> {
    let hits = OnceLock::new();
    let summary = match drill.try_seed(seed, &|run| _ = hits.set(run.trace.map(Hits::of))) {
        Err(error @ (RunError::Plan(_) | RunError::TooManyClients(_))) => {
            RunSummary::failed(seed, error.to_string())
        }
        other => other?,
    };
    Ok((summary, hits.into_inner().flatten().unwrap_or_default()))
}
