//! What a plan is for: the limits of `--expect`, or else all that is serious.

use redrill_reports::rehearsal::limits::{Limit, Limited};
use redrill_reports::rehearsal::{Effect, Loss, Stop};

use redrill::advice::failures::bench::Tested;

/// The results without the harm that the limits allow, so that the search does nothing about it.
pub(super) fn beyond(limits: &[Limit], mut results: Vec<Tested>) -> Vec<Tested> {
    if limits.is_empty() {
        return results;
    }
    let is_allowed = |of: Limited, ms: Option<f64>| {
        let mut own = limits.iter().filter(|limit| limit.of == of);
        own.all(|limit| ms.is_some_and(|ms| !limit.is_missed_by(ms)))
    };
    for tested in &mut results {
        let Effect { stop, loss } = &mut tested.effect;
        if is_allowed(Limited::Outage, stop.worst_ms()) {
            *stop = Stop::Ends {
                worst_ms: 0.0,
                typical_ms: 0.0,
            };
        }
        if is_allowed(Limited::Loss, loss.ms()) {
            *loss = Loss::Nothing;
        }
    }
    results
}
