//! The clients and the shard that a limit is about, if it is not about the whole run.

use serde::{Deserialize, Serialize};

use super::Measure;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
pub struct Subject {
    /// `None` if the limit names none.
    pub clients: Option<Clients>,
    /// The name of its first master.
    pub shard: Option<String>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Clients {
    /// Together, so that one with a success ends the gap of all.
    All,
    /// Each of the user's own by itself.
    EachProgram,
    /// Those of the workload together, without the programs.
    OfDrill,
    Named(String),
}

impl Subject {
    pub fn is_whole_run(&self) -> bool {
        self.clients.is_none() && self.shard.is_none()
    }

    /// What follows a measure or a limit: ` on shard m1 for shop`. It is empty for the whole run.
    #[must_use]
    pub fn suffix(&self) -> String {
        let shard = self.shard.iter().map(|shard| format!(" on shard {shard}"));
        shard
            .chain(self.clients.iter().map(Clients::suffix))
            .collect()
    }
}

impl Clients {
    pub(crate) fn suffix(&self) -> String {
        let words = match self {
            Self::All => "all clients",
            Self::EachProgram => "each program",
            Self::OfDrill => "the drill's own clients",
            Self::Named(name) => name,
        };
        format!(" for {words}")
    }
}

impl Measure {
    /// Whether a limit for it can name a client.
    #[must_use]
    pub const fn is_of_client(self) -> bool {
        matches!(
            self,
            Self::CatchUpTime
                | Self::WriteGap
                | Self::ReadGap
                | Self::WriteUnavailability
                | Self::ReadUnavailability
                | Self::LostAckedWrites
                | Self::FailedOperations
                | Self::LatencyP99
                | Self::RepeatedWrites
        )
    }

    #[must_use]
    pub const fn is_of_lost_writes(self) -> bool {
        matches!(self, Self::Loss | Self::LostAckedWrites)
    }

    /// Whether one client can have a higher value than all together. A sum cannot hide one.
    pub(super) const fn can_hide_a_client(self) -> bool {
        self.is_of_client() && !matches!(self, Self::LostAckedWrites | Self::RepeatedWrites)
    }

    /// Whether a limit for it can name a shard.
    #[must_use]
    pub const fn is_of_shard(self) -> bool {
        !matches!(
            self,
            Self::Mistakes
                | Self::MistakeTime
                | Self::DualMasterTime
                | Self::BusBandwidth
                | Self::StaleReads
                | Self::RepeatedWrites
        )
    }
}
