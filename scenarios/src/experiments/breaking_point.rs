//! The breaking point of a fault: the length from which it gets a master replaced, or stopped by its liveness probe.
//!
//! That length depends on the seed, mostly on where the pings are when the fault begins. Searching for it gives a number for
//! each seed, where a fault of random length gives only a yes or no.
//!
//! A run with a long fault shows when the master was first marked FAIL. Until a fault ends, its length changes nothing, and
//! after that mark the election usually goes ahead. So the breaking point of a pause is right there, and one run on each side
//! confirms it. That of a cut is earlier, because TCP stays silent after the cut has ended. We find it by bisection.
//!
//! These runs ask only about elections. So they have little load, skip the checkers, and end with the promotion.

use std::ops::Range;

use redrill_node::Fact;
use redrill_sim::RunError;
use redrill_sim::live::{Controls, Setup, run_steered};
use redrill_sim::log::supervised::Happening;
use redrill_sim::scenario::Scenario;
use redrill_sim::trace::{Event, Phase, Record};

/// The two sides of a breaking point differ by at most this factor.
const PRECISION: f64 = 1.03;

/// The runs on both sides of the FAIL mark keep this far away from it, for the packets that are in flight.
const NEAR_US: u64 = 3000;

/// Of all clients together.
const MOST_OPERATIONS_PER_S: f64 = 100.0;

/// Programs do not run. Clients take their names, because faults can select them, but send next to nothing.
const IDLE_RATE_PER_S: f64 = 1e-6;

/// What the runs of one seed have shown.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct BreakingPoint {
    /// The longest fault after which no master was replaced; `None` if each one that ran had this effect.
    pub(super) harmless_us: Option<u64>,
    /// The shortest fault after which a master was replaced.
    pub(super) harmful_us: Option<u64>,
}

impl BreakingPoint {
    /// Searches within these lengths. `failover` runs a fault of some length. If a master was replaced, it returns the time
    /// from the start of the fault to the first FAIL mark.
    pub(super) fn search(
        lengths_us: Range<u64>,
        mut failover: impl FnMut(u64) -> Result<Option<u64>, RunError>,
    ) -> Result<Self, RunError> {
        let Some(marked_us) = failover(lengths_us.end)? else {
            return Ok(Self {
                harmless_us: Some(lengths_us.end),
                harmful_us: None,
            });
        };
        let mut guesses = [marked_us.saturating_sub(NEAR_US), marked_us + NEAR_US].into_iter();
        let mut harmless_us = None;
        let mut open = lengths_us;
        while open.end as f64 > open.start.max(1000) as f64 * PRECISION {
            let guess = guesses.find(|us| open.start < *us && *us < open.end);
            let length_us = guess.unwrap_or(open.start.midpoint(open.end));
            if failover(length_us)?.is_some() {
                open.end = length_us;
            } else {
                open.start = length_us;
                harmless_us = Some(length_us);
            }
        }
        Ok(Self {
            harmless_us,
            harmful_us: Some(open.end),
        })
    }
}

/// What a fault has caused.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Reaction {
    /// From the formation of the cluster to the first FAIL mark, or to the decision of the probe.
    pub(super) after_us: u64,
    /// Whether a liveness probe stopped a node before any was marked FAIL.
    pub(super) is_by_probe: bool,
}

/// Runs a scenario until a replica is promoted, or a probe stops a node. `None` if neither happens.
///
/// # Errors
/// [`RunError`] if the scenario cannot be run, or its cluster does not form.
pub(super) fn first_reaction(scenario: &Scenario, seed: u64) -> Result<Option<Reaction>, RunError> {
    let mut watcher = Watcher::default();
    let scenario = with_little_load(scenario);
    run_steered(
        &scenario,
        seed,
        &Setup::fastest(&scenario),
        &mut |mut controls| {
            // The audit begins when the cluster has been healthy for a while, so no election is to come.
            while !watcher.is_certain && controls.phase() < Phase::Audit && !controls.is_over() {
                controls.tick();
                watcher.read(&controls);
            }
            controls.abort()
        },
    )?;
    Ok(watcher.first.filter(|_| watcher.is_certain))
}

/// A small load stays as it is, so that the run has the same events as a judged one until the fault ends. Some load is needed
/// in any case, because a slow disk blocks only a node with writes.
fn with_little_load(scenario: &Scenario) -> Scenario {
    let mut scenario = scenario.clone();
    let clients = &mut scenario.workload.clients;
    let total_per_s: f64 = clients.iter().map(|client| client.rate_per_s).sum();
    for client in clients {
        client.rate_per_s *= (MOST_OPERATIONS_PER_S / total_per_s).min(1.0);
        if client.is_program {
            client.rate_per_s = IDLE_RATE_PER_S;
        }
        client.is_program = false;
        client.must_work = false;
    }
    scenario.processes = Default::default();
    scenario
}

/// Finds out as early as possible whether the cluster reacts.
#[derive(Default)]
struct Watcher {
    records_seen: usize,
    formed_us: Option<u64>,
    first: Option<Reaction>,
    /// A FAIL mark alone can still be withdrawn.
    is_certain: bool,
}

impl Watcher {
    fn read(&mut self, controls: &Controls<'_>) {
        let records = controls.records();
        for Record { at_us, event, .. } in &records[self.records_seen..] {
            if event.begins(Phase::Disturb) {
                self.formed_us = Some(*at_us);
            }
            let Some(formed_us) = self.formed_us else {
                continue;
            };
            let is_marked = matches!(
                event,
                Event::Node {
                    fact: Fact::MarkedFailing { .. },
                    ..
                }
            );
            let is_won = matches!(
                event,
                Event::Node {
                    fact: Fact::ElectionWon { .. },
                    ..
                }
            );
            let is_by_probe =
                matches!(event.supervised(), Some(it) if it.what == Happening::ProbeFailed);
            if is_marked || is_won || is_by_probe {
                let after_us = at_us - formed_us;
                self.first.get_or_insert(Reaction {
                    after_us,
                    is_by_probe,
                });
            }
            self.is_certain |= is_won || is_by_probe;
        }
        self.records_seen = records.len();
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const LENGTHS_US: Range<u64> = 1_000_000..20_000_000;

    /// Also returns the number of runs.
    fn found(critical_us: u64, marked_us: u64) -> (BreakingPoint, usize) {
        let mut runs = 0;
        let point = BreakingPoint::search(LENGTHS_US, |length_us| {
            runs += 1;
            Ok((length_us >= critical_us).then_some(marked_us))
        });
        (point.unwrap(), runs)
    }

    #[test]
    fn three_runs_find_a_breaking_point_at_the_fail_mark() {
        assert_eq!(found(6_400_000, 6_400_000).1, 3);
    }

    #[test]
    fn a_side_that_no_run_has_shown_is_unknown() {
        assert_eq!(found(0, 0).0.harmless_us, None);
        assert_eq!(found(u64::MAX, 0).0.harmful_us, None);
    }

    proptest! {
        #[test]
        fn both_sides_are_close_to_the_critical_length_wherever_the_mark_is(
            critical_us in 1_100_000..LENGTHS_US.end, marked_us in 0..30_000_000_u64,
        ) {
            let (point, runs) = found(critical_us, marked_us);
            let (harmless_us, harmful_us) = (point.harmless_us.unwrap(), point.harmful_us.unwrap());
            prop_assert!(harmless_us < critical_us && critical_us <= harmful_us);
            prop_assert!(harmful_us as f64 <= harmless_us as f64 * PRECISION);
            prop_assert!(runs <= 13);
        }
    }
}
