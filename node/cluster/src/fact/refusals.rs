//! Why a master does not execute writes although its cluster state is ok.

use serde::{Deserialize, Serialize};

/// None of these leads to a failover, because the master still answers pings.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct WriteRefusals {
    /// `OOM`: it uses more than `maxmemory`, and has nothing to evict.
    pub out_of_memory: bool,
    /// `MISCONF`: it could not write its append-only file or a snapshot.
    pub disk_failed: bool,
    /// `NOREPLICAS`: fewer replicas acknowledge in time than `min-replicas-to-write` asks for.
    pub too_few_replicas: bool,
    /// Writes wait, because of `CLIENT PAUSE`, a manual failover or a shutdown.
    pub paused: bool,
}

impl WriteRefusals {
    #[must_use]
    pub fn any(self) -> bool {
        self != Self::default()
    }
}
