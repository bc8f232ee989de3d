//! The kinds of fault, and everything that other code asks about a kind.
//!
//! A step of a drill asks for a [`StepAction`]. When the step runs, the event log records it as a
//! [`FaultKind`]; the weather (random background faults) records the same kinds.
//!
//! Checkers and reports do not list the kinds. They call the methods of [`FaultKind`], whose answer
//! is `false` for every kind that is not named in them. So a new kind compiles everywhere at once,
//! and this file is the place to decide what it means. The director carries faults out
//! (`director/steps.rs`) and describes them (`director/descriptions.rs`).

use redrill_node::{Engine, SlotRange};
use serde::{Deserialize, Serialize};

use crate::network::Port;
use crate::scenario::{Latency, Selector};

/// What a step of a drill does.
#[derive(Clone, PartialEq, Debug)]
pub enum StepAction {
    /// Cuts all links between groups. Nodes and clients in no group are not affected.
    Partition {
        /// At least two groups.
        groups: Vec<Vec<Selector>>,
        /// Only connections to this port; `None`: all traffic.
        port: Option<Port>,
    },
    /// Cuts all links between the selected hosts and all others (`cut` in a drill). Links among the
    /// selected hosts stay up.
    Isolate {
        targets: Vec<Selector>,
        /// As for a partition.
        port: Option<Port>,
    },
    /// Cuts links in one direction only.
    Block {
        from: Selector,
        to: Selector,
        /// Cuts the connections that `from` opens to this port of `to`, in both directions. `None`:
        /// all traffic from `from` to `to`.
        port: Option<Port>,
    },
    /// Pauses processes for the duration of the step.
    Stall { target: Selector, how: StallKind },
    /// Ends processes.
    Crash {
        target: Selector,
        how: CrashKind,
        /// Time until they start again; `None`: when the step ends, or when the drill heals.
        restart_after_us: Option<u64>,
        change: NodeChange,
    },
    /// Starts crashed processes. Running ones are shut down first, and start again after
    /// [`RESTART_TAKES_US`].
    Restart {
        target: Selector,
        change: NodeChange,
    },
    /// Adds loss and latency to the links between two sets of hosts.
    Degrade {
        /// The senders, if `both_ways` is false.
        from: Selector,
        to: Selector,
        both_ways: bool,
        /// Share of segments lost, 0 to 1. TCP retransmits each of them.
        loss: f64,
        /// Added one-way latency.
        delay_us: u64,
        /// Only the connections that lead to this port, and with `both_ways` false only those that
        /// `from` has opened.
        port: Option<Port>,
    },
    /// Moves the wall clock of hosts. The end of the step moves it back.
    Clock { target: Selector, jump_ms: i64 },
    /// Makes disks slow.
    SlowDisk {
        target: Selector,
        /// Time of one fsync while the step lasts.
        fsync: Latency,
    },
    /// Disks have no space left.
    FullDisk { target: Selector },
    /// Disks do not answer. Whatever needs them waits until the step ends.
    HangDisk { target: Selector },
    /// Replicas lose their replication history, so they copy all data from their masters again.
    Resync { target: Selector },
    /// An operator sends a command.
    Run {
        /// The command line, as typed into `redis-cli`. `{id:NAME}` is replaced by a node's id, and
        /// `{address:NAME}` by its IP address and port.
        command: String,
        on: Selector,
    },
    /// An operator moves slots with their keys, as `redis-cli --cluster reshard` does.
    MoveSlots {
        slots: Vec<SlotRange>,
        /// The master that owns the slots. Must select one node.
        from: Selector,
        /// Must select one node.
        to: Selector,
    },
    /// Multiplies the request rate of all clients.
    Load {
        /// 0 stops the clients.
        factor: f64,
    },
}

impl StepAction {
    /// How nodes differ after this step, if it restarts any.
    #[must_use]
    pub const fn change(&self) -> Option<NodeChange> {
        match self {
            Self::Crash { change, .. } | Self::Restart { change, .. } => Some(*change),
            Self::Partition { .. }
            | Self::Isolate { .. }
            | Self::Block { .. }
            | Self::Stall { .. }
            | Self::Degrade { .. }
            | Self::Clock { .. }
            | Self::SlowDisk { .. }
            | Self::FullDisk { .. }
            | Self::HangDisk { .. }
            | Self::Resync { .. }
            | Self::Run { .. }
            | Self::MoveSlots { .. }
            | Self::Load { .. } => None,
        }
    }
}

/// How long a node is down if an operator restarts it.
pub const RESTART_TAKES_US: u64 = 1_000_000;

/// How a node differs from before when its process starts again.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct NodeChange {
    /// The server version that it runs from now on.
    pub engine: Option<Engine>,
    /// It has another IP address, as a pod that was scheduled again.
    pub new_address: bool,
    /// All its files are gone, `nodes.conf` too. So it is a new node with a new id.
    pub empty_disk: bool,
}

impl NodeChange {
    /// The changes in words, such as ` with a new address`; empty if nothing changes.
    #[must_use]
    pub fn in_words(self) -> String {
        let changes = [
            self.engine.map(|engine| engine.name().to_owned()),
            self.new_address.then(|| "a new address".to_owned()),
            self.empty_disk.then(|| "an empty disk".to_owned()),
        ];
        let changes: Vec<String> = changes.into_iter().flatten().collect();
        match changes.is_empty() {
            true => String::new(),
            false => format!(" with {}", changes.join(" and ")),
        }
    }
}

/// How a process is paused.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StallKind {
    /// `DEBUG SLEEP`: the event loop blocks inside a command.
    #[default]
    DebugSleep,
    /// `SIGSTOP` and `SIGCONT`: the process stops wherever it is, in practice while it polls.
    Sigstop,
}

/// How a process ends.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CrashKind {
    /// `SIGKILL`: connections are reset. Files keep everything that was written.
    #[default]
    Kill,
    /// The host loses power: it answers nothing, and files lose what was not synced.
    PowerOff,
    /// `SHUTDOWN`: the node saves its state, then connections are closed.
    Shutdown,
}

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
        matches!(self, Self::SlowDisk)
    }

    /// Whether a failover can take longer than the bounds of invariant L while the fault is
    /// active. L is not checked then.
    #[must_use]
    pub const fn delays_failovers(self) -> bool {
        matches!(self, Self::Degrade | Self::SlowDisk | Self::BlockBusPort)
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
