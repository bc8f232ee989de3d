//! What a result can say about a run, as data.
//!
//! `measures` finds these facts, `summary/answer` selects among them, and `words` has the sentence for each. If a sentence would be
//! false for some runs, those runs need another kind of fact. A length is that of the whole condition, not of its overlap
//! with an outage.
//!
//! A result saves them, so one that is read again gives the same answer. A change of these types is a change of that format.

use std::mem::discriminant;

use redrill_node::{Bug, FailoverKind, SlotRange};
use redrill_sim::checkers::Invariant;
use redrill_sim::scenario::CrashKind;
use redrill_sim::trace::{ClientNumber, NodeNumber, PauseKind};
use serde::{Deserialize, Serialize};

use crate::history::{Cause, Length, Masters, Obstacle, Span};

pub(crate) type Nodes = Vec<NodeNumber>;

/// What happened at one moment of a story.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum StoryFact {
    Fault(Injected),
    Replica(NodeNumber, ReplicaFact),
    Master(Nodes, MasterFact),
    Cluster(ClusterFact),
    Data(DataFact),
    Obstacle(Delay),
    Lost(Lost),
}

/// What a step or the weather has done.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum Injected {
    Crash(Victims, CrashKind),
    Restart(Victims),
    Start(Nodes),
    /// `None` if the fault has no length of its own.
    Sleep(Nodes, Option<u64>),
    Freeze(Victims),
    /// From all other nodes.
    Cut(Victims),
    Separation(Victims, Victims),
    FullDisk(Nodes),
    Command(Nodes, String),
    /// Any other one, with the number of its step and the words of the log.
    Step(u32, String),
    BeforeDrill(String),
    /// A cut or a crash of the weather.
    Random(Box<Self>),
    /// Any other fault of the weather, with the words of the log.
    Weather(String),
    Probe(String),
    /// The end of a partition, with no other fault of the links left.
    NetworkBack,
    WakeUp(Nodes),
    RoomOnDisk(Nodes),
    StepEnds(u32),
}

impl Injected {
    /// Of a fault that takes nodes out.
    pub(crate) const fn victims(&self) -> Option<&Victims> {
        let (Self::Crash(victims, _)
        | Self::Restart(victims)
        | Self::Freeze(victims)
        | Self::Cut(victims)) = self
        else {
            return None;
        };
        Some(victims)
    }
}

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Victims {
    pub(crate) masters: Nodes,
    pub(crate) replicas: Nodes,
    /// They have neither slots nor a master.
    pub(crate) others: Nodes,
    pub(crate) clients: Vec<ClientNumber>,
    /// If they are all nodes of one zone.
    pub(crate) zone: Option<String>,
    /// How many the cluster has.
    pub(crate) zones: usize,
}

impl Victims {
    pub(crate) fn nodes(&self) -> impl Iterator<Item = &NodeNumber> {
        let all = self.masters.iter().chain(&self.replicas);
        all.chain(&self.others)
    }
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum ReplicaFact {
    Detached {
        for_us: u64,
    },
    Lags {
        by_us: u64,
    },
    /// Its master has failed while it lagged, and no write was lost.
    CatchesUp,
    Syncing,
    SyncsAgainAndAgain,
    RefusesSnapshot,
    HasNoLink,
    StartsAlone {
        master: NodeNumber,
    },
    OutrunsBacklog,
    Synced {
        is_full: bool,
    },
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum MasterFact {
    /// Its event loop is blocked.
    Blocked(PauseKind, Length),
    /// Any other cause for which it takes no write.
    Refuses(Cause),
    /// It takes writes that do not reach its successor.
    Losing {
        replica: Option<NodeNumber>,
    },
    /// It has been replaced, and does not know that yet.
    WritesLate {
        for_us: u64,
    },
    Busy,
    LosesFiles,
    NewAddress,
    /// With the error of the server.
    Exits(String),
    /// With the words of the supervisor.
    Probed(String),
    /// `None` if the masters have also waited for each other, or for a slow link.
    MarkedFail(Option<Detection>),
    Promoted(FailoverKind),
    Back(Return),
    /// `after` is `None` if the node had been running.
    Demoted {
        master: NodeNumber,
        after: Option<Return>,
    },
    MarkStays,
    GetsSlots,
    Serves,
    /// It has just been promoted or restarted, without some writes.
    Lacks {
        is_empty: bool,
    },
}

impl MasterFact {
    /// Whether its sentence about several masters is still true a little after it happened to the first.
    pub(crate) const fn has_plural(&self) -> bool {
        matches!(
            self,
            Self::Refuses(_)
                | Self::MarkedFail(None)
                | Self::Promoted(FailoverKind::Automatic)
                | Self::Back(_)
                | Self::Serves
                | Self::Lacks { .. }
        )
    }
}

#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Detection {
    pub(crate) timeout_us: u64,
    pub(crate) rest_us: u64,
}

/// How an absence has ended.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum Return {
    Start,
    WakeUp,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum ClusterFact {
    NoElection(Masters),
    /// All healthy masters stop because of another shard.
    LacksCoverage {
        serves_reads: bool,
    },
    AllServe,
    MinorityWait {
        master: NodeNumber,
        for_us: u64,
    },
    DrillEnds {
        restarts: bool,
    },
    Violation(Invariant),
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum DataFact {
    FirstLost(Write),
    LastKept {
        write: Write,
        is_known: bool,
    },
    Erased(NodeNumber),
    SlotMoved {
        slot: u16,
        from: NodeNumber,
        to: NodeNumber,
    },
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Write {
    pub(crate) node: NodeNumber,
    /// `None` for that of a client.
    pub(crate) command: Option<String>,
}

/// Why a failover came late, or not at all.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Delay {
    pub(crate) masters: Nodes,
    pub(crate) obstacle: Obstacle,
    /// The voters or replicas that were missing.
    pub(crate) missing: Nodes,
    /// Whether the masters have returned with their slots.
    pub(crate) are_back: bool,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Lost {
    pub(crate) writes: u64,
    /// The one that has acknowledged them.
    pub(crate) node: Option<NodeNumber>,
    pub(crate) why: WhyLost,
    /// Whether the end of the drill has restarted their node.
    pub(crate) is_by_last_restart: bool,
    /// Their shard, if it went on without any key.
    pub(crate) emptied: Option<NodeNumber>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum WhyLost {
    SplitBrain,
    NotReplicated,
    Forced,
    NoPersistence {
        has_replica: bool,
    },
    NotInSnapshot,
    /// With `appendfsync`.
    NotOnDisk(String),
    /// The rare ones have the words of the ledger.
    Other(String),
    Unknown(String),
    Forbidden(String),
}

/// What some outages with one story meant for clients.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Impact {
    pub(crate) down: Down,
    pub(crate) felt: Felt,
    /// If only writes have failed throughout.
    pub(crate) reads: Option<Reads>,
    /// If commands failed for longer than the outage lasted.
    pub(crate) longer_gap: Option<Gap>,
    /// The healthy shards that have stopped for longer than an election takes.
    pub(crate) others: Option<Down>,
    /// Whether those have still served reads.
    pub(crate) others_serve_reads: bool,
    pub(crate) resolution: Option<Resolution>,
    pub(crate) delay: Option<Delay>,
    pub(crate) cause: Option<Origin>,
    /// Of masters that ran, if that was a large part of the outage.
    pub(crate) refusal: Option<(Nodes, Cause)>,
    /// Whether the story of another outage tells all of this one.
    pub(crate) is_told: bool,
    /// Whether each master that was lost had one.
    pub(crate) has_replica: bool,
}

impl Impact {
    /// For how long clients have felt it.
    pub(crate) fn longest_us(&self) -> u64 {
        self.longer_gap
            .map_or(self.down.longest_us, |gap| gap.length.us)
    }

    /// During the time of [`Self::longest_us`].
    pub(crate) fn felt_longest(&self) -> Felt {
        self.longer_gap
            .map_or(self.felt, |gap| Felt::Failed(gap.access))
    }

    /// Whether replicas took over in the usual time, and clients found them at once.
    pub(crate) const fn is_plain_failover(&self) -> bool {
        matches!(self.resolution, Some(Resolution::Elected(_)))
            && self.longer_gap.is_none()
            && self.refusal.is_none()
    }

    /// Whether the same sentences tell both, apart from names and times.
    pub(crate) fn is_like(&self, other: &Self) -> bool {
        let kind = |impact: &Self| {
            (
                impact.felt,
                impact.down.end,
                impact.resolution.as_ref().map(discriminant),
                impact
                    .delay
                    .as_ref()
                    .map(|delay| discriminant(&delay.obstacle)),
                impact.refusal.as_ref().map(|(_, cause)| *cause),
            )
        };
        kind(self) == kind(other)
    }
}

/// A time without a successful write.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Gap {
    pub(crate) length: Length,
    pub(crate) access: Access,
    /// Whether writes still failed when the drill ended.
    pub(crate) is_open: bool,
    /// How many of the same kind came in a row.
    pub(crate) outages: usize,
}

/// All commands that have failed in a run.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Failing {
    pub(crate) access: Access,
    pub(crate) shards: Nodes,
    /// From the first to the last.
    pub(crate) span: Span,
}

#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum Reads {
    Worked,
    FailedFor(u64),
    /// Throughout, as when some come from a replica.
    SomeFailed,
}

/// The fault after which an outage is named.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Origin {
    /// As the file numbers it.
    pub(crate) step: Option<u32>,
    pub(crate) fault: Injected,
    /// For how long the outage had lasted, if the fault has only prolonged it.
    pub(crate) late_us: Option<u64>,
    /// For how long the master was away, if it had only paused.
    pub(crate) pause_us: Option<u64>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Down {
    pub(crate) scope: Scope,
    pub(crate) shortest_us: u64,
    pub(crate) longest_us: u64,
    pub(crate) end: End,
}

/// A shard has the name of its first master.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum Scope {
    Part(NodeNumber, Vec<SlotRange>),
    Shards(Nodes),
    /// It differs between runs.
    AnyOne,
    AllOthers,
    Cluster,
}

impl Scope {
    /// Of outages of one run.
    pub(crate) fn union<'s>(scopes: impl Iterator<Item = &'s Self>) -> Self {
        let mut shards = Nodes::new();
        for scope in scopes {
            match scope {
                Self::Part(shard, _) => shards.push(*shard),
                Self::Shards(own) => shards.extend(own),
                Self::AnyOne | Self::AllOthers | Self::Cluster => return Self::Cluster,
            }
        }
        shards.sort_unstable();
        shards.dedup();
        Self::Shards(shards)
    }

    pub(crate) fn is_one_shard(&self) -> bool {
        matches!(self, Self::Shards(shards) if shards.len() == 1)
    }
}

/// The worst is the last.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) enum End {
    Recovered,
    WithLogs,
    WithDrill,
    Never,
}

#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum Felt {
    Failed(Access),
    /// The old master still served other clients.
    FailedForSome,
    /// The same, and those were cut off with it. They have an outage of their own, which is often longer.
    FailedOutsidePartition,
    FailedOnAndOff,
    /// No command failed.
    Waited,
    /// No client used these slots, or the log does not show clients.
    NotTried,
    /// The old master answered to the end.
    Unnoticed,
}

#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum Access {
    All,
    Writes,
    Reads,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum Resolution {
    Elected(Nodes),
    ElectedLate(Nodes),
    ElectedAfterReturn {
        masters: Nodes,
        winners: Nodes,
    },
    /// The outage went on.
    ElectedInVain(Nodes),
    ByCommand(Nodes),
    BackSoon(Nodes),
    Moved(Nodes),
    NoFailover,
}

/// What went wrong although the master of a shard served.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Aside {
    pub(crate) span: Span,
    pub(crate) trouble: Trouble,
}

impl Aside {
    pub(crate) const fn stranded(&self) -> Option<&Stranded> {
        let Trouble::Stranded(stranded) = &self.trouble else {
            return None;
        };
        Some(stranded)
    }

    pub(crate) fn has_lost_clients(&self) -> bool {
        self.stranded().is_some_and(|stranded| stranded.is_lost)
    }
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum Trouble {
    Stranded(Stranded),
    Unprotected {
        masters: Nodes,
    },
    ReplicaDetached {
        replica: NodeNumber,
        master: NodeNumber,
    },
    ReplicaBlocked(NodeNumber, PauseKind),
    ReplicaFlushes(NodeNumber),
    FailoverTimedOut(NodeNumber),
    /// With the words of the supervisor. `is_pending`: the pod had no host.
    Supervised {
        node: NodeNumber,
        words: String,
        times: usize,
        is_pending: bool,
        has_ended: bool,
    },
    Unfinished {
        step: u32,
        why: String,
        is_reshard: bool,
    },
    LateProgram(Late),
    HeldProgram {
        client: ClientNumber,
        node: NodeNumber,
    },
}

/// The figures of one program, without those of other clients.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct OwnFigures {
    pub(crate) client: ClientNumber,
    /// The longest, if it was notable.
    pub(crate) standstill: Option<Standstill>,
    /// If only one kind of command stood still for so long.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) stalled_kind: Option<String>,
    pub(crate) lost: u64,
    /// Those of them that it may have given up before their acknowledgement.
    pub(crate) lost_late: u64,
}

/// A time in which a program had no success with a shard.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Standstill {
    pub(crate) client: ClientNumber,
    pub(crate) is_write: bool,
    pub(crate) length: Length,
    /// Whether it uses other shards too.
    pub(crate) is_partial: bool,
}

/// A program that recovered much later than its shard.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Late {
    pub(crate) standstill: Standstill,
    pub(crate) shard: NodeNumber,
    pub(crate) outage_us: u64,
    pub(crate) meanwhile: Meanwhile,
}

/// What it did for most of the time after the shard was back.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) enum Meanwhile {
    /// From the new master.
    IsCutOff,
    ConnectsToDead(NodeNumber),
    Retries(NodeNumber),
    Waits(NodeNumber),
    /// With the longest time without an attempt.
    Pauses(u64),
}

/// Clients whose commands failed at masters that served.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Stranded {
    pub(crate) clients: Vec<ClientNumber>,
    pub(crate) masters: Nodes,
    pub(crate) access: Access,
    pub(crate) hurdle: Hurdle,
    /// The whole time without contact, of which outages may hide a part.
    pub(crate) cut: Option<Length>,
    /// Whether they had not found the masters when the run ended.
    pub(crate) is_lost: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) enum Hurdle {
    NoContact,
    OldAddress,
    WrongNode,
    NoAddress,
    NoConnection,
    Wait,
    NoReply,
    Errors,
}

/// What other runs, without a known bug, have shown.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
pub enum Blame {
    Cause(Bug),
    LikeliestCause(Bug),
    Prolongs { bug: Bug, by_ms: f64 },
}

/// An outage that no failover has ended, and that no step expects.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Unexpected {
    pub(crate) shard: NodeNumber,
    pub(crate) length: Length,
    pub(crate) why: Unanswered,
    /// The number of its step, and what that would have to expect.
    pub(crate) accepted_by: Option<(u32, Accepted)>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Unanswered {
    NoFailover,
    AfterFailover,
    /// The master ran, so no failover was due.
    Refused,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) enum Accepted {
    Any,
    Failover,
    NoFailover,
}

/// What to do about the cluster. The audit has a drill for each change, in which a run confirms it.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum Remedy {
    NormalFailover,
    FasterFailover {
        within_us: u64,
    },
    RideOutPause {
        pause_us: u64,
    },
    ThreeZones,
    ThreeMasters,
    AddReplica,
    SeparateReplicas,
    SeparateMasters,
    Force(NodeNumber),
    AllowFailover,
    KillScript,
    Bgsave,
    LowerBusyThreshold,
    FailOverFirst,
    FreeDisk,
    RaiseMaxmemory,
    SecondReplica,
    ReplicaForWait,
    RefreshOnErrors,
    LookForOpenSlots,
    Appendonly,
    FsyncAlways,
    LargerBacklog,
    Repair,
    /// Only the command does that.
    SearchRepair,
    WhatHelps,
}
