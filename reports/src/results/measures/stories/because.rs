//! The causes that a story can name. The audit removes each one, and expects its effect to be gone.

use redrill_sim::checkers::LossCause;
use serde::{Deserialize, Serialize};

use crate::history::{Cause, Obstacle, State, Unfit};

/// A cause that an event of a story names.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Because {
    /// A step or the weather.
    Fault,
    /// The masters wait for `cluster-node-timeout` before they suspect one.
    NodeTimeout,
    NoReplica,
    ReplicaMigration,
    /// Too few masters could vote.
    NoQuorum,
    /// The replica was down, paused or cut off.
    ReplicaAbsent,
    /// `CLUSTER FORGET`
    Forgotten,
    /// The master returned without its `nodes.conf`.
    NewNodeId,
    /// The time was too short for an election.
    TooEarly,
    /// `cluster-replica-no-failover`
    NoFailover,
    /// The replica loaded the data of a full sync.
    Loading,
    /// `cluster-replica-validity-factor`
    ValidityFactor,
    /// The replica waited after an earlier election.
    ElectionRetry,
    /// `cluster-require-full-coverage`
    FullCoverage,
    Maxmemory,
    DiskFailed,
    /// `min-replicas-to-write`
    MinReplicas,
    /// The promoted replica had not received the writes.
    NotReplicated,
    /// A node restarted without the writes.
    NotPersisted,
    /// One that a later release knows.
    #[serde(other)]
    Other,
}

impl Because {
    pub(super) fn of_obstacle(obstacle: &Obstacle) -> Vec<Self> {
        vec![match obstacle {
            Obstacle::NoReplica => Self::NoReplica,
            Obstacle::Migrated(..) => Self::ReplicaMigration,
            Obstacle::NoQuorum(_) => Self::NoQuorum,
            Obstacle::ReplicasAbsent | Obstacle::ReplicasInMinority | Obstacle::ReplicasLeft(_) => {
                Self::ReplicaAbsent
            }
            Obstacle::Forgotten(_) => Self::Forgotten,
            Obstacle::SlowVoters(..) => Self::NodeTimeout,
            Obstacle::Displaced => Self::NewNodeId,
            Obstacle::NeverMarked | Obstacle::Busy => return Vec::new(),
            Obstacle::NotMarked | Obstacle::NotAsked => Self::TooEarly,
            Obstacle::Replicas(replicas) => {
                return replicas
                    .iter()
                    .map(|(_, unfit)| Self::of_replica(unfit))
                    .collect();
            }
        }]
    }

    const fn of_replica(unfit: &Unfit) -> Self {
        match unfit {
            Unfit::Absent => Self::ReplicaAbsent,
            Unfit::NoFailover => Self::NoFailover,
            Unfit::Loading => Self::Loading,
            Unfit::NotSynced | Unfit::NeverConnected { .. } | Unfit::OldData { .. } => {
                Self::ValidityFactor
            }
            Unfit::AskedBefore { .. } | Unfit::Lost { .. } => Self::ElectionRetry,
        }
    }

    /// `None` if the state only describes the master.
    pub(super) const fn of_state(state: State) -> Option<Self> {
        match state {
            State::Down(Cause::NoQuorum) => Some(Self::NoQuorum),
            State::Down(Cause::NoCoverage) => Some(Self::FullCoverage),
            State::Down(Cause::OutOfMemory) => Some(Self::Maxmemory),
            State::Down(Cause::DiskFailed) => Some(Self::DiskFailed),
            State::Down(Cause::TooFewReplicas) => Some(Self::MinReplicas),
            State::Down(_) | State::Losing | State::Serving => None,
        }
    }

    pub(super) const fn of_loss(cause: LossCause) -> Option<Self> {
        match cause {
            LossCause::NotReplicated | LossCause::Superseded | LossCause::WaitedElsewhere => {
                Some(Self::NotReplicated)
            }
            LossCause::NotPersisted => Some(Self::NotPersisted),
            LossCause::Forced | LossCause::Deleted | LossCause::Open | LossCause::Unexplained => {
                None
            }
        }
    }
}
