//! The tasks of an exam, and what the event log records about each. `judge/exam.rs` has their limits.

use serde::{Deserialize, Serialize};

use super::trace::NodeNumber;

/// What the cluster has to do.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Task {
    /// It becomes healthy after the last fault. The exam begins then.
    Recovery,
    /// A replica takes over in a manual failover. Nothing that happened before may block it.
    FailoverAtOnce,
    /// Each replica receives what its master has written, and each ping gets its answer.
    Replication,
    /// All masters mark a killed node FAIL.
    Detection,
    /// A replica of the killed master takes over.
    Election,
    /// The killed node returns, and the cluster is healthy.
    Return,
    /// A replica takes over in a manual failover.
    Failover,
    /// The cluster is healthy after it.
    Settling,
}

impl Task {
    /// What took too long, if the cluster failed.
    #[must_use]
    pub const fn words(self) -> &'static str {
        match self {
            Self::Recovery => "the recovery after the last fault",
            Self::FailoverAtOnce => "a manual failover soon after the last fault",
            Self::Replication => "replication after the last fault",
            Self::Detection => "the detection of a killed node in calm conditions",
            Self::Election => "an election in calm conditions",
            Self::Return => "the return of a killed node in calm conditions",
            Self::Failover => "a manual failover in calm conditions",
            Self::Settling => "the recovery after a manual failover",
        }
    }
}

/// A task ended.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Examined {
    pub task: Task,
    /// The node that was killed, or that had to take over.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<NodeNumber>,
    /// How long it may take, µs.
    pub limit_us: u64,
    /// What was missing after this time; `None` if the cluster has passed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
}
