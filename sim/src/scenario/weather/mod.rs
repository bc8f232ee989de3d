//! What a drill says about its weather: distributions of background faults, and recordings.

mod single;

use std::sync::Arc;

use serde::{Deserialize, Serialize};
pub use single::{Extra, WeatherAction, WeatherFault};

use crate::scenario::hosts::NodeNumber;
use crate::scenario::{CrashKind, Latency, Selector, StepAction};

#[derive(Clone, PartialEq, Debug, Default)]
pub struct Weather {
    /// Times in which links are slow or lose segments.
    pub spells: Vec<Spell>,
    /// Times in which a process or a disk is paused.
    pub pauses: Vec<Pause>,
    /// Times in which a whole zone is unavailable.
    pub zone_outages: Vec<ZoneOutage>,
    /// Crashes of processes, and power losses of hosts.
    pub crashes: Vec<HostCrash>,
    /// Any action of a step, at random times.
    pub faults: Vec<RepeatedFault>,
    /// Pauses from a recording, ordered by time.
    pub recorded_pauses: Arc<[RecordedPause]>,
    /// Round-trip times from a recording, ordered by time.
    pub recorded_links: Arc<[RecordedLink]>,
    /// How the recordings are replayed.
    pub replay: Replay,
    /// Faults in addition to the random ones, so that nobody has to wait for rare ones.
    pub extra: Option<Extra>,
}

/// Links that are slow or lose segments from time to time.
#[derive(Clone, PartialEq, Debug)]
pub struct Spell {
    /// Time between the starts of two spells.
    pub every: Latency,
    /// How long a spell lasts.
    pub lasts: Latency,
    pub links: SpellLinks,
    /// Share of segments lost, 0 to 1. TCP retransmits each of them.
    pub loss: f64,
    /// Added one-way latency, drawn once per spell.
    pub delay: Option<Latency>,
}

/// The links that a spell affects.
#[derive(Clone, PartialEq, Debug)]
pub enum SpellLinks {
    /// All links of a host, in both directions. Each selected host has its own spells.
    OfEach(Selector),
    /// All links between two sets of hosts, at the same time.
    Between(Selector, Selector),
    /// All links from one set of hosts to another, at the same time.
    OneWay(Selector, Selector),
}

/// Pauses of a process or a disk. Each selected host has its own pauses.
#[derive(Clone, PartialEq, Debug)]
pub struct Pause {
    pub target: Selector,
    pub cause: PauseCause,
    /// Time between the starts of two pauses.
    pub every: Latency,
    /// How long a pause lasts.
    pub lasts: Latency,
}

/// Why something is paused. The cause also decides what is paused.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PauseCause {
    /// `fork()` of a large process for a snapshot or an AOF rewrite. The event loop blocks.
    Fork,
    /// A slow command. The event loop blocks.
    SlowCommand,
    /// The hypervisor runs another virtual machine. The process stops anywhere.
    VmSteal,
    /// Memory is read back from swap. The process stops anywhere.
    Swap,
    /// The disk is busy syncing the append-only file, and all other syncs wait. The event loop
    /// blocks when it has to write to that file: immediately with `appendfsync always`, after two
    /// seconds with `everysec`.
    AofFsync,
}

/// Outages of zones. Each zone has its own outages.
#[derive(Clone, PartialEq, Debug)]
pub struct ZoneOutage {
    /// Indexes of the zones.
    pub zones: Vec<usize>,
    pub how: ZoneOutageKind,
    /// Time between the starts of two outages.
    pub every: Latency,
    /// How long an outage lasts.
    pub lasts: Latency,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ZoneOutageKind {
    /// All links between the zone and other zones are cut, also for clients.
    #[default]
    Cut,
    /// All hosts of the zone lose power, and start again afterwards.
    PowerOff,
}

/// Crashes of a process or a host. Each selected host has its own crashes.
#[derive(Clone, PartialEq, Debug)]
pub struct HostCrash {
    pub target: Selector,
    pub how: CrashKind,
    /// Time between two crashes.
    pub every: Latency,
    /// Time until the process starts again.
    pub restart_after: Latency,
}

/// The action of a step, again and again. Selectors such as `one` choose again each time.
#[derive(Clone, PartialEq, Debug)]
pub struct RepeatedFault {
    pub action: StepAction,
    /// Time between two starts.
    pub every: Latency,
    pub lasts: Latency,
}

/// A pause from a recording.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RecordedPause {
    /// Microseconds after the start of the recording.
    pub at_us: u64,
    /// `None`: all nodes have this pause.
    pub node: Option<NodeNumber>,
    pub lasts_us: u64,
    pub cause: PauseCause,
}

/// A measurement of a link from a recording. It applies until the next measurement of the same
/// link.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct RecordedLink {
    /// Microseconds after the start of the recording.
    pub at_us: u64,
    /// In the order of the recording. The measurement applies in both directions.
    pub ends: (LinkEnd, LinkEnd),
    pub round_trip_us: u64,
    /// Share of segments lost, 0 to 1.
    pub loss: f64,
}

/// How recorded weather is replayed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Replay {
    /// Every run replays the recording once, from this time on. This repeats a certain incident.
    From { offset_us: u64 },
    /// Every seed gets other parts of the recording: blocks that start at random times of it. The
    /// recording begins again after its end (circular block bootstrap).
    Blocks {
        /// How long the recording took.
        length_us: u64,
    },
}

impl Default for Replay {
    fn default() -> Self {
        Self::From { offset_us: 0 }
    }
}

/// One end of a measured link.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum LinkEnd {
    /// All nodes and clients of a zone (index).
    Zone(u16),
    /// A node, or a client with the number `nodes.len() + client`.
    Host(u16),
}

/// Recorded links with a higher one-way latency than this appear as faults in the event log.
pub const BAD_LATENCY_US: u64 = 100_000;

/// The kind of a weather fault, as in the event log and in reports.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum WeatherKind {
    /// Links are slow or lose segments.
    Spell,
    Fork,
    SlowCommand,
    VmSteal,
    Swap,
    AofFsync,
    /// A whole zone is unavailable.
    ZoneOutage,
    /// A process or a host crashed.
    Crash,
    /// A [`RepeatedFault`] that hosts survive, such as a closed port or a clock jump.
    Disturbance,
    /// A [`RepeatedFault`] by an operator: a restart, a command or a move of slots.
    Maintenance,
    /// No weather of the drill: a supervisor stops a node, because a probe has failed.
    Probe,
}

impl WeatherKind {
    /// Whether the host keeps running and loses no data. After a pause or a spell, the node has not failed, and a node
    /// that marks it FAIL is wrong, however long the fault lasts. We cannot use cluster-node-timeout to decide this: a
    /// longer timeout would then seem to cause fewer wrong suspicions simply by definition. A disturbance is judged by its
    /// length, as the same action in a step is.
    #[must_use]
    pub const fn host_survives(self) -> bool {
        match self {
            Self::Spell
            | Self::Fork
            | Self::SlowCommand
            | Self::VmSteal
            | Self::Swap
            | Self::AofFsync
            | Self::Disturbance => true,
            Self::ZoneOutage | Self::Crash | Self::Maintenance | Self::Probe => false,
        }
    }
}

impl Weather {
    /// Whether the drill has no weather at all.
    #[must_use]
    pub fn is_calm(&self) -> bool {
        self.spells.is_empty()
            && self.pauses.is_empty()
            && self.zone_outages.is_empty()
            && self.crashes.is_empty()
            && self.faults.is_empty()
            && self.recorded_pauses.is_empty()
            && self.recorded_links.is_empty()
    }
}

impl RecordedLink {
    #[must_use]
    pub const fn latency_us(&self) -> u64 {
        self.round_trip_us.div_ceil(2)
    }

    /// Whether the link is bad enough to delay a failover.
    #[must_use]
    pub fn is_bad(&self) -> bool {
        self.loss > 0.0 || self.latency_us() > BAD_LATENCY_US
    }
}

impl PauseCause {
    /// In the order of the reference in `docs/reference/weather.md`.
    pub const ALL: [Self; 5] = [
        Self::Fork,
        Self::SlowCommand,
        Self::VmSteal,
        Self::Swap,
        Self::AofFsync,
    ];

    /// Whether it pauses the disk and not the process.
    #[must_use]
    pub const fn is_of_disk(self) -> bool {
        matches!(self, Self::AofFsync)
    }

    /// Its keyword in a drill.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Fork => "fork",
            Self::SlowCommand => "slow-command",
            Self::VmSteal => "vm-steal",
            Self::Swap => "swap",
            Self::AofFsync => "aof-fsync",
        }
    }

    #[must_use]
    pub const fn kind(self) -> WeatherKind {
        match self {
            Self::Fork => WeatherKind::Fork,
            Self::SlowCommand => WeatherKind::SlowCommand,
            Self::VmSteal => WeatherKind::VmSteal,
            Self::Swap => WeatherKind::Swap,
            Self::AofFsync => WeatherKind::AofFsync,
        }
    }
}

impl WeatherKind {
    /// A short name.
    #[must_use]
    pub const fn words(self) -> &'static str {
        match self {
            Self::Spell => "spell of bad links",
            Self::Fork => "fork pause",
            Self::SlowCommand => "slow command",
            Self::VmSteal => "VM steal",
            Self::Swap => "swap pause",
            Self::AofFsync => "AOF fsync pause",
            Self::ZoneOutage => "zone outage",
            Self::Crash => "host crash",
            Self::Disturbance => "disturbance",
            Self::Maintenance => "maintenance task",
            Self::Probe => "stop by a probe",
        }
    }

    /// The plural of [`Self::words`].
    #[must_use]
    pub const fn plural(self) -> &'static str {
        match self {
            Self::Spell => "spells of bad links",
            Self::Fork => "fork pauses",
            Self::SlowCommand => "slow commands",
            Self::VmSteal => "VM steals",
            Self::Swap => "swap pauses",
            Self::AofFsync => "AOF fsync pauses",
            Self::ZoneOutage => "zone outages",
            Self::Crash => "host crashes",
            Self::Disturbance => "disturbances",
            Self::Maintenance => "maintenance tasks",
            Self::Probe => "stops by probes",
        }
    }
}
