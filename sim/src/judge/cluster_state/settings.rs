//! The running settings that decide whether a shard takes writes, and who takes over.

use super::{Known, Missing};

#[derive(Clone, Copy, Debug)]
pub struct Settings {
    pub node_timeout_us: Known<u64>,
    pub validity_factor: Known<u64>,
    pub ping_period_us: Known<u64>,
    pub no_failover: Known<bool>,
    pub min_replicas: Known<u64>,
    pub max_lag_s: Known<u64>,
    pub needs_full_coverage: Known<bool>,
}

impl Settings {
    /// `value` gives the text of a directive, if it is known.
    pub fn read(value: impl Fn(&'static str) -> Option<String>) -> Self {
        let number = |name| {
            let number = value(name).and_then(|text| text.parse().ok());
            number.ok_or(Missing::Setting(name))
        };
        let time_us = |name, unit_us: u64| number(name).map(|count| unit_us.saturating_mul(count));
        let switch = |name| value(name).map(is_yes).ok_or(Missing::Setting(name));
        Self {
            node_timeout_us: time_us("cluster-node-timeout", 1000),
            validity_factor: number("cluster-replica-validity-factor"),
            ping_period_us: time_us("repl-ping-replica-period", 1_000_000),
            no_failover: switch("cluster-replica-no-failover"),
            min_replicas: number("min-replicas-to-write"),
            max_lag_s: number("min-replicas-max-lag"),
            needs_full_coverage: switch("cluster-require-full-coverage"),
        }
    }
}

pub(super) fn is_yes(value: String) -> bool {
    value.eq_ignore_ascii_case("yes")
}
