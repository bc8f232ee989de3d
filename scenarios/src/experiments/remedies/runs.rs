//! The runs of a search for what helps.

use std::sync::OnceLock;

use redrill_reports::summary::RunSummary;
use redrill_sim::RunError;

use super::hits::Hits;
use crate::builder::Drill;
use crate::run::runner::Runner;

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

/// Each drill with its seed.
pub(super) fn run_all(
    runner: Runner<'_>,
    work: &[(&Drill, u64)],
) -> Result<Vec<(RunSummary, Hits)>, NoAnswer> {
    let done = runner.run("", work, |&(drill, seed)| run(drill, seed))?;
    let complete: Option<Vec<_>> = done.into_iter().collect();
    complete.ok_or(NoAnswer::Interrupted)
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
