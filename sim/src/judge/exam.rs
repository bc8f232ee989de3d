//! The exam of a random drill: after all faults have ended, the cluster proves that it works.
//!
//! While links break and processes pause, an election has no fixed time limit, so no checker judges this.
//! After the drill nothing disturbs the cluster, and each task has a limit that follows from its settings. A server bug
//! that the faults have triggered shows in a task that takes too long.

use redrill_node::Quirk;

use crate::judge::succession::{Link, Settings};
pub use crate::log::exam::{Examined, Task};
use crate::scenario::{Scenario, StepAction};

/// Runs of the cron, messages, and the interval of the director.
const SLACK_US: u64 = 400_000;

const SECOND_US: u64 = 1_000_000;

/// A paused master waits this long for a replica (`CLUSTER_MF_TIMEOUT`).
const FAILOVER_US: u64 = 5_000_000;

/// How long each task may take.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    settings: Settings,
    masters: u64,
    /// The most that a shard has.
    replicas: u64,
    /// Whether the delay before an election depends on the node-timeout (Valkey 9).
    is_scaled: bool,
    /// To save the data of a shard and load them again.
    copy_us: u64,
    repl_timeout_us: u64,
    /// When a clock goes back, its timers last longer by this time.
    clock_jump_us: u64,
    /// Nodes that an operator removed are not accepted again for a minute.
    forget_us: u64,
}

impl Limits {
    #[must_use]
    pub fn of(scenario: &Scenario) -> Self {
        let nodes = &scenario.cluster.nodes;
        let replicas = |master| {
            nodes
                .iter()
                .filter(|it| it.replica_of == Some(master))
                .count()
        };
        let masters = (0..nodes.len()).filter(|node| nodes[*node].replica_of.is_none());
        let jumps = scenario.actions().filter_map(|action| {
            let StepAction::Clock { jump_ms, .. } = action else {
                return None;
            };
            Some(jump_ms.unsigned_abs() * 1000)
        });
        let forgets =
            |action: &StepAction| action.commands().iter().any(|line| line.contains("FORGET"));
        let (speed, size) = (&scenario.config.data_speed, scenario.cold_bytes);
        let engines = scenario.engines();
        Self {
            settings: Settings::of(&scenario.config),
            masters: masters.clone().count() as u64,
            replicas: masters.map(replicas).max().unwrap_or(0) as u64,
            is_scaled: engines
                .iter()
                .all(|it| it.has(Quirk::DelayScalesWithTimeout)),
            copy_us: speed.copy_time_us(size),
            repl_timeout_us: scenario.config.repl_timeout_s.max(0).unsigned_abs() * SECOND_US,
            clock_jump_us: jumps.max().unwrap_or(0),
            forget_us: if scenario.actions().any(forgets) {
                60 * SECOND_US
            } else {
                0
            },
        }
    }

    /// How long the cluster may take for a task, µs.
    #[must_use]
    pub fn get(&self, task: Task) -> u64 {
        let timeout_us = self.settings.node_timeout_us;
        match task {
            // Detection, six elections in a row, and a replica that notices late that its link is dead.
            Task::Recovery => {
                let delays_us = SECOND_US * (1 + self.replicas) + SECOND_US / 2 * self.masters;
                let elections_us = 6 * (self.settings.retry_us() + delays_us);
                let copies_us = self.repl_timeout_us + 2 * self.copy_us;
                3 * timeout_us
                    + elections_us
                    + copies_us
                    + 10 * SECOND_US
                    + self.clock_jump_us
                    + self.forget_us
            }
            Task::FailoverAtOnce | Task::Failover => FAILOVER_US,
            Task::Replication => self.rest_us() + self.repl_timeout_us + 10 * SECOND_US,
            // Valkey 9 tries to reconnect less often, and there is nothing to wait for without a connection.
            Task::Detection if self.is_scaled => 5 * timeout_us / 2 + SECOND_US,
            Task::Detection => 2 * timeout_us + SECOND_US,
            Task::Election => self.election_us(self.replicas),
            // A master may wait 5 s for other replicas before it copies its data. Then a replica may migrate to a master
            // without one, and wait for a second copy.
            Task::Return | Task::Settling => 16 * SECOND_US + 2 * timeout_us + 4 * self.copy_us,
        }
    }

    #[must_use]
    pub const fn node_timeout_us(&self) -> u64 {
        self.settings.node_timeout_us
    }

    /// Whether an operator made nodes forget one. For a minute, they can remove it again and again.
    pub(crate) const fn has_blacklist(&self) -> bool {
        self.forget_us > 0
    }

    /// After this time, votes, elections, failure reports and blacklists from before have expired, µs.
    #[must_use]
    pub fn rest_us(&self) -> u64 {
        self.settings.retry_us() + self.clock_jump_us + self.forget_us
    }

    /// How long the election of one of several replicas may take. Two of them can split the votes, then there is
    /// another one.
    fn election_us(&self, replicas: u64) -> u64 {
        // In Valkey 9, a replica of a master that has written nothing waits for half a second more.
        let (fixed_us, idle_us) = match self.is_scaled {
            true => (
                (self.settings.node_timeout_us / 30).min(SECOND_US / 2),
                SECOND_US / 2,
            ),
            false => (SECOND_US / 2, 0),
        };
        // A fixed delay, a random one, and two more for each sibling with newer data.
        let delay_us = 2 * fixed_us * replicas + idle_us + SLACK_US;
        match replicas {
            0 | 1 => delay_us,
            _ => 2 * delay_us + self.settings.retry_us(),
        }
    }

    /// Whether the data of a replica are still new enough after a failure was detected and its siblings have tried.
    #[must_use]
    pub fn leave_time(&self) -> bool {
        let needed_us = 2 * self.settings.node_timeout_us + self.get(Task::Election);
        let just_after_us = self.settings.node_timeout_us + needed_us + 1;
        self.settings
            .refusal(Link::LostAt(0), just_after_us)
            .is_none()
    }
}
