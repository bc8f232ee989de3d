//! How large a run gets, as far as this is known before it starts.

use std::collections::BTreeSet;

use litemap::LiteMap;
use rustc_hash::FxHashMap;

use crate::scenario::{Keys, Scenario, Step, StepAction, Trigger};

/// Memory for what one node knows of another one, with its connections, bytes. Measured with 600 nodes.
const BYTES_PER_PAIR: f64 = 1900.0;

/// Memory for a client with its connections, bytes.
const BYTES_PER_CLIENT: f64 = 40_000.0;

/// Memory for one operation in the event log and in the checkers, bytes.
const BYTES_PER_OPERATION: f64 = 500.0;

/// Memory for a key that was written, in all nodes together and without its value, bytes.
const BYTES_PER_KEY: f64 = 400.0;

impl Scenario {
    /// How many operations the clients send, if no fault slows them down.
    #[must_use]
    pub fn operations(&self) -> f64 {
        let clients = self.workload.clients.iter();
        let rate_per_s: f64 = clients.map(|client| client.rate_per_s).sum();
        rate_per_s * self.loaded_us() / 1e6 * self.load_by_weather()
    }

    /// The mean factor by which the weather multiplies the load. Factors that overlap are multiplied, and their
    /// number has a Poisson distribution.
    fn load_by_weather(&self) -> f64 {
        let exponents = self.weather.faults.iter().filter_map(|fault| {
            let StepAction::Load { factor } = fault.action else {
                return None;
            };
            Some((factor - 1.0) * fault.lasts.mean_us() / fault.every.mean_us())
        });
        exponents.sum::<f64>().exp()
    }

    /// How much memory a run needs, bytes. This is an estimate.
    #[must_use]
    pub fn memory_bytes(&self) -> f64 {
        let nodes = self.cluster.nodes.len() as f64;
        let operations = self.operations();
        let writes = operations * self.workload.writes;
        let keys = match self.workload.keys {
            Keys::Unique => writes,
            Keys::Uniform { count } | Keys::Zipf { count, .. } => writes.min(f64::from(count)),
        };
        nodes * nodes * BYTES_PER_PAIR
            + self.workload.clients.len() as f64 * BYTES_PER_CLIENT
            + operations * BYTES_PER_OPERATION
            + keys * (BYTES_PER_KEY + self.workload.value_bytes as f64)
    }

    /// The duration of the drill, in which a time with a doubled load counts twice.
    fn loaded_us(&self) -> f64 {
        let mut changes: BTreeSet<(u64, usize)> = BTreeSet::from([(self.duration_us, usize::MAX)]);
        let mut factors = FxHashMap::default();
        for (index, step) in self.steps.iter().enumerate() {
            if let StepAction::Load { factor } = step.action {
                let (start_us, end_us) = period(step, self.duration_us);
                changes.extend([(start_us, index), (end_us, index)]);
                factors.insert(index, factor);
            }
        }
        let (mut active, mut last_us, mut loaded_us) = (LiteMap::new_vec(), 0, 0.0);
        for (now_us, index) in changes {
            loaded_us += active.values().product::<f64>() * (now_us - last_us) as f64;
            last_us = now_us;
            if let (None, Some(factor)) = (active.remove(&index), factors.get(&index)) {
                active.insert(index, *factor);
            }
        }
        loaded_us
    }
}

/// When a step starts and ends. One that waits for a log line counts from the beginning.
fn period(step: &Step, duration_us: u64) -> (u64, u64) {
    let start_us = match step.trigger {
        Trigger::At { at_us, .. } => at_us.min(duration_us),
        Trigger::After { .. } | Trigger::Then { .. } | Trigger::Before | Trigger::Repair { .. } => {
            0
        }
    };
    let end_us = (step.lasts_us).map_or(duration_us, |lasts_us| start_us.saturating_add(lasts_us));
    (start_us, end_us.min(duration_us))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::samples::{at, kill_master};

    #[test]
    fn a_load_step_counts_while_it_lasts() {
        let mut drill = kill_master();
        drill.duration_us = 100_000_000;
        let clients = drill.workload.clients.iter();
        let rate_per_s: f64 = clients.map(|client| client.rate_per_s).sum();
        let load = |at_us, lasts_us, factor| at(at_us, lasts_us, StepAction::Load { factor });
        for (steps, seconds) in [
            (vec![], 100.0),
            (vec![load(10_000_000, Some(5_000_000), 3.0)], 110.0),
            (vec![load(90_000_000, None, 0.0)], 90.0),
            // The second begins while the first lasts.
            (
                vec![
                    load(0, Some(20_000_000), 2.0),
                    load(10_000_000, Some(20_000_000), 3.0),
                ],
                20.0 + 60.0 + 30.0 + 70.0,
            ),
        ] {
            drill.steps = steps;
            assert_eq!(drill.operations(), rate_per_s * seconds);
        }
    }
}
