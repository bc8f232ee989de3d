//! What the event log calls a fault, and what checkers and reports ask about it.
//!
//! They see only the log, which may come from an older release or from real servers. Several faults
//! share a kind if a reader of the log need not tell them apart.

use serde::{Deserialize, Serialize};

use crate::scenario::{CrashKind, StallKind};

/// What the event log calls a fault.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FaultKind {
    /// Links are cut in both directions.
    Partition,
    /// Links are cut in one direction.
    Block,
    /// One of the two bus connections between nodes is cut. Pings still arrive by the other one, but
    /// for example requests for votes do not.
    BlockBusPort,
    Stall(StallKind),
    Crash(CrashKind),
    Restart,
    /// Links lose segments or have a higher latency.
    Degrade,
    /// A wall clock jumps.
    Clock,
    SlowDisk,
    FullDisk,
    /// Replicas copy all data again.
    Resync,
    /// An operator sends commands.
    Run,
    /// The request rate of the clients changes.
    Load,
    /// Processes get only a part of the processor time.
    Overload,
}

/// What checkers and reports ask about a kind of fault. The answer is no unless a kind is named.
impl FaultKind {
    /// Whether the fault is over as soon as it has happened. Timelines draw it as a point in time,
    /// not as a bar.
    #[must_use]
    pub const fn is_instant(self) -> bool {
        matches!(
            self,
            Self::Crash(_) | Self::Restart | Self::Resync | Self::Run | Self::Clock
        )
    }

    /// Whether it pauses processes, which the event log then records for each of them.
    #[must_use]
    pub const fn stops_processes(self) -> bool {
        matches!(self, Self::Stall(_))
    }

    #[must_use]
    pub const fn affects_links(self) -> bool {
        matches!(
            self,
            Self::Partition | Self::Block | Self::BlockBusPort | Self::Degrade
        )
    }

    /// Whether it can cut connections to client ports. Replication uses them.
    #[must_use]
    pub const fn may_cut_client_port(self) -> bool {
        matches!(self, Self::Partition | Self::Block)
    }

    /// Whether it can block the event loop of a node although the log shows a running process.
    /// Redis syncs the state file, and sometimes the append-only file, on its main thread.
    #[must_use]
    pub const fn may_block_event_loop(self) -> bool {
        matches!(self, Self::SlowDisk | Self::Overload)
    }

    /// Whether a failover can take longer than the bounds of invariant L while the fault is
    /// active. L is not checked then.
    #[must_use]
    pub const fn delays_failovers(self) -> bool {
        matches!(
            self,
            Self::Degrade | Self::SlowDisk | Self::BlockBusPort | Self::Overload
        )
    }

    /// Whether it moves wall clocks. Redis measures timeouts by the wall clock, so the deadlines of
    /// these nodes cannot be checked any more.
    #[must_use]
    pub const fn moves_clocks(self) -> bool {
        matches!(self, Self::Clock)
    }

    /// Whether connections of the targets need time to recover after it, although no link was cut:
    /// TCP may be waiting for a retransmission timeout.
    #[must_use]
    pub const fn slows_connections(self) -> bool {
        matches!(self, Self::Degrade)
    }
}

impl FaultKind {
    /// The name for several faults of this kind.
    #[must_use]
    pub const fn plural(self) -> &'static str {
        match self {
            Self::Partition => "partitions",
            Self::Block => "one-way partitions",
            Self::BlockBusPort => "blocked bus ports",
            Self::Stall(_) => "pauses",
            Self::Crash(CrashKind::Kill) => "crashes",
            Self::Crash(CrashKind::PowerOff) => "power losses",
            Self::Crash(CrashKind::Shutdown) => "shutdowns",
            Self::Restart => "restarts",
            Self::Overload => "times of overload",
            Self::Degrade => "times of bad links",
            Self::Clock => "jumps of a wall clock",
            Self::SlowDisk => "times of a slow disk",
            Self::FullDisk => "full disks",
            Self::Resync => "full resyncs",
            Self::Run => "operator commands",
            Self::Load => "changes of the load",
        }
    }
}
