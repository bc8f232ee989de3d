//! Separates real failures from pauses that the host survived.
//!
//! An objective such as `write-gap p95 < 10s` is about masters that failed. A cluster can have
//! hundreds of short pauses for each failure, and their short gaps would hide the long outages. So
//! the quantiles of a sweep leave them out, and a table of their own shows them.

use crate::results::measures::Measures;

/// Number of real failures of a master in a run.
pub(super) fn failures(run: &Measures) -> usize {
    let outages = run.unresolved_outages();
    real_failovers(run) + outages.filter(|it| !run.is_background(it.weather)).count()
}

/// Whether the costs of real failures include an outage that no failover ended.
pub(super) fn has_outage_without_failover(run: &Measures) -> bool {
    run.outages
        .iter()
        .any(|outage| outage.stands_alone() && !run.is_background(outage.weather))
}

pub(super) fn real_failovers(run: &Measures) -> usize {
    let failovers = run.real_failovers();
    failovers
        .filter(|it| !run.is_background(it.weather))
        .count()
}

/// The write gaps that came from pauses and bad links that the host survived, in ms. Gaps that had not
/// ended when the drill did have their length until then.
pub(super) fn survived_gaps(run: &Measures) -> impl Iterator<Item = f64> {
    let failovers = run.failovers.iter().filter(|it| it.host_survived());
    let outages = run.outages.iter();
    let outages = outages.filter(|it| it.host_survived() && !it.failed_over);
    let gaps = failovers.map(|it| it.write_gap_ms);
    gaps.chain(outages.map(|it| it.write_gap_ms)).flatten()
}
