//! What the measures of a run cannot have exceeded, although the wire shows only a part of them.

use std::collections::BTreeMap;

use redrill_sim::scenario::Measure;

use super::subjects::GAPS;
use super::{Measures, failovers};
use crate::history::{History, ms};

/// For those that have a lower bound among their values.
pub(super) fn of(history: &History<'_>, measures: &Measures) -> BTreeMap<Measure, f64> {
    let bounded = GAPS.into_iter().filter(|(gap, _)| {
        measures.why_incomplete(*gap).is_none()
            && measures.values(*gap).iter().any(|value| value.at_least)
    });
    bounded
        .filter_map(|(gap, is_write)| Some((gap, ms(most_us(history, is_write)?))))
        .chain(most_failed(history, measures).map(|most| (Measure::FailedOperations, most)))
        .collect()
}

/// `None` if a library has held commands back, because the log does not show how many of them failed.
fn most_failed(history: &History<'_>, measures: &Measures) -> Option<f64> {
    let overtaken: u64 = measures.programs.iter().map(|own| own.overtaken).sum();
    let operations = &measures.operations;
    let most = (operations.total - operations.ok + overtaken).min(operations.total);
    let is_bounded = overtaken > 0 && history.clients.holds.is_empty();
    is_bounded.then(|| most as f64 / operations.total as f64)
}

fn most_us(history: &History<'_>, is_write: bool) -> Option<u64> {
    let of_outages = history.notable_outages();
    let of_outages = of_outages.map(|outage| history.window(outage));
    let of_clients = history.gaps_while_served().map(|(_, window)| window);
    let all = failovers::windows(history)
        .chain(of_outages)
        .chain(of_clients);
    // A shard that the clients do not use has no gap.
    let mut used = all.filter(|window| history.gaps(*window)[usize::from(!is_write)].is_some());
    used.try_fold(0, |most_us, window| {
        Some(history.most_gap_us(is_write, window)?.max(most_us))
    })
}
