//! What a line of a log means.

use redrill_node::{FailCleared, FailoverKind, FailoverObstacle, VoteRefusal};

/// The index of a node id in [`super::phrases::Known::ids`].
pub type Id = u16;

/// The index of an address in [`super::phrases::Known::texts`].
pub type Text = u16;

/// The first digits of a replication id.
pub type History = u32;

/// The meaning of a line. It is small, because a long log has millions of them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Said {
    // -- life
    Starts,
    /// `redis 7.4.7`
    Version(Text),
    /// `cluster`, `standalone` or `sentinel`.
    Mode(Text),
    /// The node's own id. `is_new`: it had no state file, or was reset.
    Is {
        id: Id,
        is_new: bool,
    },
    Ready,
    /// It loaded its keys from its own files.
    Loaded {
        from_aof: bool,
    },
    Saved,
    /// It was asked to end.
    ShutsDown,
    /// It ended in order.
    Exits,
    /// It ended because of a bug, or because it got no memory.
    Crashes,
    /// The kernel ended it because the machine had no memory left.
    KilledForMemory,

    // -- failures
    State {
        ok: bool,
    },
    /// Why the cluster state is fail.
    Minority,
    Suspects(Id),
    Reports {
        id: Id,
        by: Id,
    },
    Withdraws {
        id: Id,
        by: Id,
    },
    MarksFailed(Id),
    HearsFailed {
        id: Id,
        from: Id,
    },
    Clears {
        id: Id,
        why: FailCleared,
    },

    // -- elections
    WillAsk {
        delay_ms: u32,
        rank: u16,
        offset: u64,
    },
    AsksForVotes {
        epoch: u32,
    },
    Grants {
        to: Id,
        epoch: u32,
    },
    Refuses {
        to: Id,
        epoch: u32,
        why: Refusal,
    },
    Wins,
    TakesOver,
    /// The master that it replaced.
    Replaces(Id),
    Cannot(FailoverObstacle),
    Manual(FailoverKind),
    ManualAskedBy(Id),
    ManualTimedOut,

    // -- roles and replication
    /// The role in the line is another one than in the lines before.
    Role {
        is_replica: bool,
    },
    Follows(Id),
    PeerFollows {
        id: Id,
        master: Id,
    },
    /// A master has lost its slots to another node.
    Replaced {
        old: Id,
        new: Id,
    },
    /// It connects to its master at this address.
    Connects(Text),
    LinkLost,
    /// Its master does not answer while it tries to connect.
    CannotConnect,
    /// The connection to a replica at this address is gone.
    ReplicaLost(Text),
    /// It asks its master to continue this history.
    Continues(History),
    /// It copies all data of the master with this history.
    Copies(History),
    InSync {
        full: bool,
    },
    ReplicaAsks(Text),
    /// A replica asked for a history that this master does not have.
    AskedFor(History),
    /// A replica has more data than this master had at its promotion.
    ReplicaHadMore {
        bytes: u64,
    },
    /// The history that it writes as a master.
    Writes(History),
    /// A promoted replica continues the history of its old master under a new id.
    Renames {
        from: History,
        to: History,
    },
    ReplicaTooFarBehind,
    CopyFailed,
    DiskIsSlow,
    CannotSave,
}

impl Said {
    /// Whether the line says that a single node failed or restarted, in contrast to the state of the cluster.
    pub const fn is_about_failed_node(self) -> bool {
        matches!(
            self,
            Self::MarksFailed(_) | Self::HearsFailed { .. } | Self::Starts
        )
    }

    /// The other nodes that the line is about.
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "most lines name no other node"
    )]
    pub const fn mentions(self) -> [Option<Id>; 2] {
        match self {
            Self::Reports { id, by } | Self::Withdraws { id, by } => [Some(id), Some(by)],
            Self::HearsFailed { id, from } => [Some(id), Some(from)],
            Self::Replaced { old, .. } => [Some(old), None],
            Self::Suspects(id)
            | Self::MarksFailed(id)
            | Self::Clears { id, .. }
            | Self::Grants { to: id, .. }
            | Self::Refuses { to: id, .. }
            | Self::ManualAskedBy(id)
            | Self::Follows(id) => [Some(id), None],
            _ => [None, None],
        }
    }

    /// Whether only a node of a cluster says this.
    pub const fn is_about_cluster(self) -> bool {
        matches!(
            self,
            Self::State { .. }
                | Self::Is { .. }
                | Self::MarksFailed(_)
                | Self::HearsFailed { .. }
                | Self::Grants { .. }
        )
    }

    /// Whether the line helps to find outages or to say who is who. Only these are kept of a whole log.
    pub const fn is_landmark(self) -> bool {
        !matches!(
            self,
            Self::Version(_)
                | Self::Mode(_)
                | Self::Saved
                | Self::Minority
                | Self::Reports { .. }
                | Self::Withdraws { .. }
                | Self::Suspects(_)
                | Self::ReplicaTooFarBehind
                | Self::CopyFailed
                | Self::DiskIsSlow
                | Self::CannotSave
        )
    }
}

/// Why a master did not vote, as far as the log says it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Refusal {
    OldEpoch,
    AlreadyVoted,
    IsMaster,
    MasterUnknown,
    MasterIsUp,
    VotedForThatMaster,
    StaleSlots,
    JustStarted,
}

impl From<Refusal> for VoteRefusal {
    fn from(why: Refusal) -> Self {
        match why {
            Refusal::OldEpoch => Self::StaleEpoch { current_epoch: 0 },
            Refusal::AlreadyVoted => Self::AlreadyVoted,
            Refusal::IsMaster => Self::IsMaster,
            Refusal::MasterUnknown => Self::MasterUnknown,
            Refusal::MasterIsUp => Self::MasterIsUp,
            Refusal::VotedForThatMaster => Self::VotedForThatMaster { wait_ms: 0 },
            Refusal::StaleSlots => Self::StaleSlotEpoch {
                slot: 0,
                slot_epoch: 0,
                request_epoch: 0,
                explained: false,
            },
            Refusal::JustStarted => Self::JustStarted,
        }
    }
}

impl Refusal {
    #[must_use]
    pub const fn words(self) -> &'static str {
        match self {
            Self::OldEpoch => "the request was of an old epoch",
            Self::AlreadyVoted => "it had voted in that epoch",
            Self::IsMaster => "the candidate was a master",
            Self::MasterUnknown => "it did not know the candidate's master",
            Self::MasterIsUp => "the candidate's master was up",
            Self::VotedForThatMaster => "it had just voted for another replica of that master",
            Self::StaleSlots => "the candidate claimed slots with an old config epoch",
            Self::JustStarted => "it had just started",
        }
    }
}
