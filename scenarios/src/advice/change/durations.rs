//! How long the parts of a change can take.

use redrill_sim::scenario::Scenario;
use redrill_sim::scenario::deployment::{Sigterm, Template};

/// Until all nodes have exchanged a ping.
pub fn gossip_s(scenario: &Scenario) -> u64 {
    scenario
        .config
        .cluster_node_timeout_ms
        .max(1)
        .unsigned_abs()
        .div_ceil(1000)
}

/// The longest time for a replica to get all data again: a master waits for more replicas, saves, and the replica
/// deletes its old data.
pub fn copy_us(scenario: &Scenario) -> u64 {
    20_000_000 + 3 * scenario.config.data_speed.copy_time_us(scenario.cold_bytes)
}

pub fn seconds(us: u64) -> String {
    format!("{}s", (us / 1000) as f64 / 1000.0)
}

/// The longest time from the deletion of a pod until its successor has all data and is ready, if nothing is wrong.
pub(crate) fn replacement_us(scenario: &Scenario) -> u64 {
    let of_template = |it: &Template| {
        let probes = [&it.startup, &it.readiness].into_iter().flatten();
        let probes_us =
            probes.map(|it| it.initial_delay_us + it.period_us * u64::from(it.successes + 1));
        let longest_stop_us = match it.sigterm {
            Sigterm::Delivered => 60_000_000,
            Sigterm::Ignored => 600_000_000,
        };
        it.grace_us.min(longest_stop_us)
            + it.starts_in_us
            + it.min_ready_us
            + probes_us.sum::<u64>()
    };
    let sets = scenario.deployment.stateful_sets();
    let templates = sets.flat_map(|it| it.revisions.values().chain([&it.template]));
    templates.map(of_template).max().unwrap_or(0) + copy_us(scenario)
}
