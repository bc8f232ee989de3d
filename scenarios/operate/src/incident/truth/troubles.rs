//! Drills in which no replica takes over by itself. We know why, so the first sentences must say it.

use redrill_reports::diagnostics::Code;
use redrill_testing::Dice;

use crate::incident::codes;

#[derive(Clone, Copy, Debug)]
pub(super) enum Trouble {
    /// The replica restarts while its master is down.
    RestartedReplica,
    /// The same, and then an operator forces the failover.
    ForcedAfterRestart,
    /// All nodes restart without their files.
    LostFiles,
    /// The replica reaches only one of the two voters that it needs.
    UnreachableVoter,
}

const ALL: [Trouble; 4] = [
    Trouble::RestartedReplica,
    Trouble::ForcedAfterRestart,
    Trouble::LostFiles,
    Trouble::UnreachableVoter,
];

/// One of so many seeds has such a drill.
const PERIOD: u64 = 9;

/// One seed for each trouble.
pub(super) fn first_seeds() -> impl Iterator<Item = u64> {
    (1..=ALL.len() as u64).map(|count| count * PERIOD - 1)
}

impl Trouble {
    pub(super) fn of_seed(seed: u64) -> Option<Self> {
        (seed % PERIOD == PERIOD - 1).then(|| ALL[(seed / PERIOD) as usize % ALL.len()])
    }

    pub(super) fn drill(self, seed: u64) -> String {
        let mut dice = Dice::new(seed);
        let how = dice.pick(&["kill", "shutdown", "power-off"]);
        let appendonly = dice.pick(&["yes", "no"]);
        let back_ms = 4000 + dice.number_below(2000);
        let crash = |node: &str| format!("[[step]]\nat = '3s'\ncrash = '{node}'\nhow = '{how}'\n");
        let restart = |node: &str| {
            format!(
                "{}[[step]]\nat = '{back_ms}ms'\nrestart = '{node}'\n",
                crash(node)
            )
        };
        let steps = match self {
            Self::RestartedReplica => crash("m1") + &restart("r1"),
            Self::ForcedAfterRestart => {
                crash("m1")
                    + &restart("r1")
                    + "[[step]]\nat = '17s'\nrun = 'CLUSTER FAILOVER FORCE'\non = 'r1'\n"
            }
            Self::LostFiles => ["m1", "m2", "m3", "r1", "r2", "r3"]
                .map(|node| restart(node) + "disk = 'empty'\n")
                .concat(),
            Self::UnreachableVoter => {
                crash("m1") + "[[step]]\nat = '3s'\npartition = ['r1', 'm2']\nfor = '15s'\n"
            }
        };
        format!(
            "duration = '20s'\n[config]\ncluster-node-timeout = 1000\nrepl-diskless-sync-delay = 0\n\
             appendonly = '{appendonly}'\n[workload]\nclients = {{ count = 1, rate = '5/s' }}\n{steps}"
        )
    }

    pub(super) const fn code(self) -> Code {
        match self {
            Self::RestartedReplica | Self::ForcedAfterRestart => codes::STALE_REPLICA,
            Self::LostFiles => codes::NODES_CONF_LOST,
            Self::UnreachableVoter => codes::TOO_FEW_VOTES,
        }
    }

    pub(super) fn is_named_in(self, text: &str) -> bool {
        let first_sentence = text.split(". ").next().unwrap();
        match self {
            Self::RestartedReplica => first_sentence.contains("validity-factor"),
            Self::ForcedAfterRestart => {
                first_sentence.contains("validity-factor") && text.contains("r1 took over")
            }
            Self::LostFiles => first_sentence.contains("without nodes.conf"),
            // If that voter sends the FAIL message, the replica does not even ask.
            Self::UnreachableVoter => ["enough votes", "could not ask for votes"]
                .iter()
                .any(|words| first_sentence.contains(words)),
        }
    }
}
