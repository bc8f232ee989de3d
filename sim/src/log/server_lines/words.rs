//! What a line of a log means.

use redrill_node::{FailCleared, FailoverKind, FailoverObstacle, VoteRefusal};

use super::remarks::Remark;

/// The index of a node id in [`super::phrases::Known::ids`].
pub type Id = u16;

/// The index of an address in [`super::phrases::Known::texts`].
pub type Text = u16;

/// The first digits of a replication id.
pub type History = u32;

/// The meaning of a line. It is small, because a long log has millions of them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Said {
    /// Nothing about failures. It only shows that the process ran, and its role.
    Other,
    Remark(Remark),

    // -- life
    Starts,
    /// A warning that a server writes only while it starts.
    Boots,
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
    /// The number of keys in a snapshot that it has loaded, from its disk or from its master.
    LoadedKeys(u64),
    /// It, or its child process, has written a snapshot.
    Saved,
    /// It has noticed that its child process has written a snapshot.
    SaveDone,
    /// A background save failed. `signal` ended the child process.
    SaveFailed {
        signal: Option<u8>,
    },
    /// Why a snapshot could not be written.
    CannotSave,
    /// Why `nodes.conf` could not be written.
    CannotSaveState,
    AofFails,
    AofWorks,
    DiskIsSlow,
    /// It got SIGTERM or SIGINT.
    Signalled {
        is_term: bool,
    },
    /// It was asked to end.
    ShutsDown,
    /// The last words of a process.
    Ends(Ending),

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

    /// It has learned that a node has another address.
    Moved {
        id: Id,
        address: Text,
    },
    /// Another node has answered at the address of this one, so it has dropped the address.
    Displaced(Id),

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
    /// How many votes it has, and how many it needs.
    Counts {
        votes: u16,
        needed: u16,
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
    /// It replicates this node, which has taken the slots that it or its master had.
    Follows(Id),
    /// It leaves its master for one without replicas.
    Migrates(Id),
    PeerFollows {
        id: Id,
        master: Id,
    },
    /// A master has lost its slots to another node.
    Replaced {
        old: Id,
        new: Id,
        epoch: u32,
    },
    /// It connects to its master at this address.
    Connects(Text),
    LinkLost,
    /// It cannot connect to its master. `is_refused`: the host answers, but no process listens.
    CannotConnect {
        is_refused: bool,
    },
    /// Its master does not accept its password.
    CannotAuthenticate,
    /// Its master has answered on a new connection.
    Answered,
    /// The connection to a replica at this address is gone.
    ReplicaLost(Text),
    /// It asks its master to continue this history.
    Continues {
        history: History,
        offset: u64,
    },
    /// It copies all data of the master with this history.
    Copies {
        history: History,
        offset: u64,
    },
    /// Its master continues the replication under this id.
    Adopts(History),
    InSync {
        full: bool,
    },
    /// It sends a replica its history from this offset on.
    Resumes {
        offset: u64,
    },
    BacklogTooSmall,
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

    // -- slots
    /// A slot begins to move to or from another node.
    OpensSlot {
        slot: u16,
        peer: Id,
        imports: bool,
    },
    /// A slot that was moving has its owner.
    ClosesSlot(u16),
}

/// Why a process ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ending {
    InOrder,
    Signal(u8),
    Assertion,
    Panic,
    OutOfMemory,
    /// The kernel ended it because the machine or its cgroup had no memory left.
    KilledForMemory,
    CannotReadStateFile,
    CannotWriteStateFile,
    CannotWriteAof,
    CannotLoadData,
    CannotListen,
}

impl Said {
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
            | Self::Replaces(id)
            | Self::Migrates(id)
            | Self::Moved { id, .. }
            | Self::Displaced(id)
            | Self::Follows(id) => [Some(id), None],
            _ => [None, None],
        }
    }

    /// Whether the line says nothing about the role or the life of the process that wrote it.
    pub const fn is_aside(self) -> bool {
        matches!(
            self,
            Self::Other | Self::Remark(_) | Self::Moved { .. } | Self::Displaced(_)
        )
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
