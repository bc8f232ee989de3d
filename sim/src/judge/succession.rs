//! Who may replace a failed master: the rules of the protocol as functions of a node's settings.
//!
//! Checkers take their limits from them. The rules themselves are in `cluster_state`, and the node has its own in
//! `election.rs`.

use redrill_node::Config;
use serde::{Deserialize, Serialize};

use super::cluster_state::{self, Member, Quorum, Role};

/// After a minority, a master refuses writes for a node-timeout, but at most this long (`CLUSTER_MAX_REJOIN_DELAY`).
pub const LONGEST_REJOIN_US: u64 = 5_000_000;

/// That delay, for this node-timeout.
#[must_use]
pub fn rejoin_delay_us(timeout_us: u64) -> u64 {
    timeout_us.clamp(500_000, LONGEST_REJOIN_US)
}

/// A master notices the end of a delay within two turns of its cron.
pub const CRON_US: u64 = 200_000;

/// The votes that a replica needs, if this many masters have slots (`needed_quorum` in `cluster.c`).
#[must_use]
pub const fn quorum(voters: usize) -> usize {
    Quorum::of(voters).needed()
}

/// The settings of a node that decide whether and when it replaces its master.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Settings {
    /// `cluster-node-timeout`.
    pub node_timeout_us: u64,
    /// `cluster-replica-validity-factor`; 0: the age of its data does not matter.
    pub validity_factor: u64,
    /// `repl-ping-replica-period`.
    pub ping_period_us: u64,
    /// Without `cluster-replica-no-failover`.
    pub may_stand: bool,
}

/// What a replica knows of its master's data.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Link {
    Up,
    /// It lost the connection at this time.
    LostAt(u64),
    /// It has not been connected since it started, or since it became a replica of this master.
    Never,
}

/// Why a replica does not ask for votes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Refusal {
    /// `cluster-replica-no-failover` is set.
    NotAllowed,
    NeverConnected,
    /// The age without the time in which the failure of the master was detected, and the greatest one.
    DataTooOld {
        age_us: u64,
        limit_us: u64,
    },
}

impl Settings {
    #[must_use]
    pub fn of(config: &Config) -> Self {
        let us = |number: i64, unit_us: u64| number.max(0).unsigned_abs().saturating_mul(unit_us);
        Self {
            node_timeout_us: us(config.cluster_node_timeout_ms, 1000),
            validity_factor: us(config.cluster_replica_validity_factor, 1),
            ping_period_us: us(config.repl_ping_replica_period_s, 1_000_000),
            may_stand: !config.cluster_replica_no_failover,
        }
    }

    /// The settings after these directives. Values that a server would refuse change nothing.
    #[must_use]
    pub fn with<'a>(self, directives: impl IntoIterator<Item = (&'a str, &'a str)>) -> Self {
        let config = Config {
            cluster_node_timeout_ms: (self.node_timeout_us / 1000).cast_signed(),
            cluster_replica_validity_factor: self.validity_factor.cast_signed(),
            repl_ping_replica_period_s: (self.ping_period_us / 1_000_000).cast_signed(),
            cluster_replica_no_failover: !self.may_stand,
            ..Config::default()
        };
        Self::of(&config_with(directives, config))
    }

    /// The greatest age of the data of a replica that may ask for votes, without the time in which the failure of the
    /// master was detected. `None`: any.
    #[must_use]
    pub const fn oldest_data_us(&self) -> Option<u64> {
        match self.validity_factor {
            0 => None,
            factor => Some(cluster_state::oldest_data_us(
                self.ping_period_us,
                self.node_timeout_us,
                factor,
            )),
        }
    }

    /// For how long a replica may have had no link when it asks for votes. `None`: any time.
    #[must_use]
    pub fn longest_disconnect_us(&self) -> Option<u64> {
        Some(cluster_state::longest_disconnect_us(
            self.oldest_data_us()?,
            self.node_timeout_us,
        ))
    }

    /// How long a replica waits after an election before it asks for votes again (`auth_retry_time`).
    #[must_use]
    pub fn retry_us(&self) -> u64 {
        2 * (2 * self.node_timeout_us).max(2_000_000)
    }

    /// Why a replica does not ask for votes at this time, although its master is FAIL
    /// (`clusterHandleSlaveFailover`); `None` if it does.
    #[must_use]
    pub fn refusal(&self, link: Link, now_us: u64) -> Option<Refusal> {
        let mut replica = Member::new(Role::Idle);
        replica.settings.no_failover = Ok(!self.may_stand);
        replica.settings.validity_factor = Ok(self.validity_factor);
        replica.settings.node_timeout_us = Ok(self.node_timeout_us);
        replica.settings.ping_period_us = Ok(self.ping_period_us);
        replica.link = Ok(match link {
            Link::Up => cluster_state::Link::Up,
            Link::Never => cluster_state::Link::Never,
            Link::LostAt(lost_us) => cluster_state::Link::Down {
                for_us: Ok(now_us.saturating_sub(lost_us)),
            },
        });
        // It has all facts that the rule needs.
        replica.bar().ok()?
    }
}

/// Leaves out what the engine of `config` does not take. The error for an unknown name would search for a similar one.
pub(super) fn config_with<'a>(
    directives: impl IntoIterator<Item = (&'a str, &'a str)>,
    mut config: Config,
) -> Config {
    for (name, value) in directives {
        if config.find(name).is_some() {
            let _ = config.set(name, value);
        }
    }
    config
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: u64 = 1_000_000;

    fn settings(directives: &[(&str, &str)]) -> Settings {
        Settings::of(&Config::default()).with(directives.iter().copied())
    }

    #[test]
    fn old_data_stop_a_replica() {
        let settings = settings(&[("cluster-node-timeout", "5000")]);
        let after = |seconds: u64| settings.refusal(Link::LostAt(0), seconds * SECOND);
        assert_eq!(after(65), None);
        let too_old = Refusal::DataTooOld {
            age_us: 61 * SECOND,
            limit_us: 60 * SECOND,
        };
        assert_eq!(after(66), Some(too_old));
        assert_eq!(
            settings.refusal(Link::Never, 0),
            Some(Refusal::NeverConnected)
        );
    }

    #[test]
    fn a_factor_of_0_allows_any_data() {
        let settings = settings(&[("cluster-slave-validity-factor", "0")]);
        assert_eq!(settings.refusal(Link::Never, 0), None);
    }

    #[test]
    fn a_replica_may_be_excluded() {
        let settings = settings(&[("cluster-replica-no-failover", "yes")]);
        assert_eq!(settings.refusal(Link::Up, 0), Some(Refusal::NotAllowed));
    }
}
