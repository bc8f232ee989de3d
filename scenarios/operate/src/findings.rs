//! The findings about servers (`docs/findings`), as drills that run by name.
//!
//! None of them needs `bugs` or `fixes`, so each runs on a real server as it is.

use std::ops::Range;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use redrill_node::Engine;
use redrill_reports::expectations::ExpectationOutcome;
use redrill_sim::scenario::servers::Server;
use serde::Serialize;

pub use redrill::internal::{FINDINGS, Finding};
use redrill::{Drill, FinishedRun, RealServers, RunDrillError};

/// In how many runs a server showed a finding.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
pub struct Share {
    pub shown: u64,
    pub runs: u64,
}

#[must_use]
pub fn named(name: &str) -> Option<Finding> {
    FINDINGS.iter().copied().find(|it| it.drill.name == name)
}

/// Its drill on a server. If it upgrades a node, the new version is one of `others`. `None` if the drill does not apply:
/// the server lacks one of its settings, or there is no such upgrade.
#[must_use]
pub fn drill_on(finding: Finding, server: &Server, others: &[Server]) -> Option<Drill> {
    let drill = Drill::from_library(finding.drill.name).ok()?;
    let own = server.build.engine;
    drill.clone().set(format!("engine={}", own.name())).ok()?;
    let mut servers = RealServers::default().server(&server.path).ok()?;
    let engines = drill.scenario().engines().into_iter();
    for engine in engines.filter(|it| *it != drill.scenario().engine) {
        let is_upgrade = |new: Engine| new > own && new.is_valkey() == own.is_valkey();
        let is_it = |it: &&Server| it.build.engine.line() == engine && is_upgrade(engine);
        let mut named = PathBuf::from(format!("{}=", engine.name())).into_os_string();
        named.push(&others.iter().find(is_it)?.path);
        servers = servers.server(named).ok()?;
    }
    drill.servers(servers).ok()
}

/// Runs its drill with these seeds. A run whose cluster did not form does not count.
///
/// # Errors
/// [`RunDrillError`] if a run fails.
pub fn share(
    finding: Finding,
    drill: Drill,
    seeds: Range<u64>,
    stop: &AtomicBool,
) -> Result<Share, RunDrillError> {
    let shown = AtomicU64::new(0);
    let outcome = drill.seeds(seeds).simulate_until(stop, &|run| {
        shown.fetch_add(is_shown_by(finding, run).into(), Ordering::Relaxed);
    })?;
    let runs = outcome.summary.runs.iter();
    Ok(Share {
        shown: shown.into_inner(),
        runs: runs.filter(|run| run.error.is_none()).count() as u64,
    })
}

fn is_shown_by(finding: Finding, run: &FinishedRun<'_>) -> bool {
    if finding.breaks.is_empty() {
        return (run.expectations.iter()).any(|it| it.outcome == ExpectationOutcome::Missed);
    }
    run.findings.is_some_and(|findings| {
        let violations = findings.violations.iter();
        let mut broken = violations.map(|violation| violation.check);
        broken.any(|check| finding.breaks.contains(&check))
    })
}
