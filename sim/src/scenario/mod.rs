//! A drill after validation: the cluster, its load, its faults and what is expected of it.
//!
//! The drill language (crate `redrill`) builds a [`Scenario`], and worlds run it. Durations are in
//! microseconds, as the names say (`_us`).

mod action;
pub mod addressing;
pub mod caveat;
pub mod command_table;
pub mod commands;
pub mod deployment;
pub mod effects;
mod expected;
pub(crate) mod hosts;
pub(crate) mod latency;
pub mod limits;
pub mod login;
mod measure;
pub mod old_keys;
pub mod passwords;
#[cfg(test)]
pub(crate) mod samples;
pub mod servers;
mod size;
pub mod subject;
pub mod weather;
pub mod words;

use std::collections::BTreeMap;
use std::net::IpAddr;

use redrill_node::{Config, Engine, NodeId, SlotRange, UnknownServer};
use serde::{Deserialize, Serialize};

pub use self::expected::{
    Allowed, Assumed, Author, Comparison, Expectation, Expected, ExpectedStep, Statistic,
    StepExpectation,
};
pub use self::measure::{ALL_DATA_MS, DEFAULT_LOSS_MS, Measure, Per, Unit};
use crate::scenario::weather::Weather;
pub(crate) use action::faults;
pub use action::{CrashKind, NodeChange, RESTART_TAKES_US, StallKind, StepAction};

#[derive(Clone, PartialEq, Debug)]
pub struct Scenario {
    pub name: String,
    /// The question that the drill answers, for reports.
    pub question: Option<String>,
    /// The server whose failover rules the nodes follow, unless a node has its own engine.
    pub engine: Engine,
    /// Whether the drill does not name the engine.
    pub assumes_engine: bool,
    /// The servers that the drill names, but that redrill does not know.
    pub unknown_servers: Vec<UnknownServer>,
    pub cluster: Cluster,
    /// What runs the nodes.
    pub deployment: deployment::Deployment,
    pub network: Network,
    pub addressing: addressing::Addressing,
    pub disk: Disk,
    /// Size of the data of each shard that no client uses, bytes. It only takes time to save and load.
    pub cold_bytes: u64,
    /// The configuration of every node. The plan of a run fills in addresses and ports.
    pub config: Config,
    /// The directives that the drill sets, by their names in `redis.conf`. For reports, so without passwords.
    pub config_text: BTreeMap<String, String>,
    pub workload: Workload,
    /// Whether the drill has `[workload]`.
    pub has_workload: bool,
    /// Random background faults.
    pub weather: Weather,
    /// The faults and commands that the drill scripts.
    pub steps: Vec<Step>,
    /// Limits for measures as they are written, such as `failover-time max < 11s`. [`Self::limits`] judge a run.
    pub expectations: Vec<Expectation>,
    pub allowed: Allowed,
    pub caveats: Vec<caveat::Caveat>,
    /// How long clients send requests and faults happen, counted from the moment when the cluster
    /// has formed.
    pub duration_us: u64,
    /// How long the cluster may take to converge after all faults have ended.
    pub converge_within_us: u64,
    /// Whether the cluster must prove at the end that it works, see [`crate::exam`].
    pub has_exam: bool,
    /// Whether it is the run without faults with which programs are compared.
    pub is_baseline: bool,
    /// The real servers that run in place of the built-in nodes.
    pub servers: Option<std::sync::Arc<servers::Servers>>,
    /// The processes of the first clients with [`ClientSpec::is_program`].
    pub processes: std::sync::Arc<[servers::Launch]>,
}

#[derive(Clone, PartialEq, Debug)]
pub struct Cluster {
    /// Names of the zones. There is at least one.
    pub zones: Vec<String>,
    /// Masters first, then replicas.
    pub nodes: Vec<NodeSpec>,
    pub formation: Formation,
    /// Microseconds between the starts of two nodes. `None`: each starts at a random time within
    /// one period of the cron (100 ms), so that their crons do not run in step.
    pub starts_apart_us: Option<u64>,
}

#[derive(Clone, PartialEq, Debug)]
pub struct NodeSpec {
    /// Name in the drill and in reports, such as `m1` or `r1`.
    pub name: String,
    /// Given if the drill was imported from a real cluster; otherwise drawn from the seed.
    pub id: Option<NodeId>,
    /// Given if the drill was imported; otherwise assigned by the plan.
    pub ip: Option<IpAddr>,
    pub port: u16,
    /// Index into [`Cluster::zones`].
    pub zone: usize,
    /// Index of its master in [`Cluster::nodes`]; `None` for a master.
    pub replica_of: Option<usize>,
    pub slots: Vec<SlotRange>,
    pub config_epoch: u64,
    /// Replaces [`Scenario::config`] for this node.
    pub config: Option<Config>,
    /// Replaces [`Scenario::engine`] for this node.
    pub engine: Option<Engine>,
    /// Whether it runs, but does not belong to the cluster until a `CLUSTER MEET`.
    pub is_spare: bool,
}

/// How the nodes become a cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Formation {
    /// Every node starts with a state file that lists all nodes and slots.
    #[default]
    Formed,
    /// Empty nodes are joined by `CLUSTER MEET`, `ADDSLOTSRANGE` and `REPLICATE`, as `redis-cli
    /// --cluster create` does.
    Meet,
}

/// The network of a drill. All latencies are one-way.
#[derive(Clone, PartialEq, Debug)]
pub struct Network {
    /// Between two hosts of the same zone.
    pub within_zone: Latency,
    pub between_zones: Latency,
    /// Latencies that differ from the two above, by a pair of zone indexes, the lower one first.
    /// Two equal indexes stand for the latency within that zone.
    pub pairs: BTreeMap<(usize, usize), Latency>,
    /// Maximum TCP segment size within a zone, in bytes: 65483 on loopback, 1448 on Ethernet.
    pub mss_bytes: u32,
    /// Maximum TCP segment size between zones, in bytes.
    pub mss_between_zones_bytes: u32,
    /// Of each link, in bytes per second; `None`: unlimited.
    pub bandwidth_bytes_per_s: Option<u64>,
}

/// A random distribution of times.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "distribution")]
pub enum Latency {
    Constant {
        value_us: f64,
    },
    /// Uniform between two bounds.
    Uniform {
        low_us: f64,
        high_us: f64,
    },
    /// Normal. Values below a tenth of the mean are raised to it.
    Normal {
        mean_us: f64,
        deviation_us: f64,
    },
    /// Lognormal, given by its median and 99th percentile.
    Lognormal {
        p50_us: f64,
        p99_us: f64,
    },
    Exponential {
        mean_us: f64,
    },
    /// Pareto (power law), given by its median and 99th percentile. It has the heaviest tail of
    /// all.
    Pareto {
        p50_us: f64,
        p99_us: f64,
    },
}

#[derive(Clone, PartialEq, Debug)]
pub struct Disk {
    /// How long one fsync takes.
    pub fsync: Latency,
}

#[derive(Clone, PartialEq, Debug)]
pub struct Workload {
    pub clients: Vec<ClientSpec>,
    pub keys: Keys,
    /// Share of operations that are writes, 0 to 1.
    pub writes: f64,
    /// Whether reads may go to replicas (`READONLY`).
    pub read_from_replicas: bool,
    /// At least 24, because every value is unique.
    pub value_bytes: usize,
    /// After each write, the clients wait until this many replicas have it (`WAIT`). 0: they do not wait.
    pub wait_for_replicas: u16,
    /// Clients ask for the slot map only at this interval; `None`: after each failure or redirection.
    pub refresh_interval_us: Option<u64>,
    /// Each write lets its key expire after this time.
    pub ttl_ms: Option<u64>,
}

/// A cluster-aware client. See [`crate::client`] for its two kinds.
#[derive(Clone, PartialEq, Debug)]
pub struct ClientSpec {
    /// Name in the drill and in reports, such as `c1`.
    pub name: String,
    /// Index into [`Cluster::zones`].
    pub zone: usize,
    pub rate_per_s: f64,
    /// After this time the client gives up an operation.
    pub timeout_us: u64,
    /// If set, the client asks another node whenever it has waited this long for a reply.
    pub hedge_us: Option<u64>,
    /// If set, the client only uses keys in the slots that this node owns at the start. Index into
    /// [`Cluster::nodes`].
    pub only_slots_of: Option<usize>,
    /// Whether the client stays with its first node until that node replies `MOVED`.
    pub sticky: bool,
    /// Whether its code is the user's own, see [`crate::program`].
    pub is_program: bool,
    /// Whether the run fails if this program never works, or does not work again at the end. A test that chooses its own faults
    /// also judges itself.
    pub must_work: bool,
    pub program: ProgramOptions,
}

/// What a drill or a test says about a program.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ProgramOptions {
    pub origin: Origin,
    /// It has no end, and so no checks of its own.
    pub is_endless: bool,
    /// The faults need not hit it.
    pub is_optional: bool,
    /// The commands and kinds of command that need not recover.
    pub may_stop: Vec<String>,
}

/// Where the code of a program comes from.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Origin {
    /// `Drill::client`, or a client of `redrill serve`.
    #[default]
    Task,
    /// `Drill::program`.
    Function,
    /// `--client`.
    Command,
}

impl ProgramOptions {
    /// Programs learn in this order that the drill is over, because one may check its data through a later one.
    #[must_use]
    pub const fn end_rank(&self) -> u8 {
        match self.origin {
            _ if self.is_endless => 2,
            Origin::Command => 1,
            Origin::Task | Origin::Function => 0,
        }
    }
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Keys {
    /// Every operation has its own key.
    Unique,
    /// Chosen uniformly among `count` keys.
    Uniform { count: u32 },
    /// Chosen among `count` keys; the k-th has weight `k^-exponent`.
    Zipf { count: u32, exponent: f64 },
}

/// A scripted fault or command.
#[derive(Clone, PartialEq, Debug)]
pub struct Step {
    pub trigger: Trigger,
    pub action: StepAction,
    /// After this time the fault ends; `None`: at the end of the drill.
    pub lasts_us: Option<u64>,
    pub expectation: Option<StepExpectation>,
    /// Whether the run is conclusive even if the step hits nothing, or its command is refused.
    pub optional: bool,
    /// Whether the step runs while the cluster forms. Its time then counts from the start of the run.
    pub while_forming: bool,
    /// Its line in the drill file, for messages.
    pub line: usize,
    /// Its number in that file, from 1, if `each` has repeated steps. Otherwise the position of a step is its number.
    pub number: Option<u32>,
}

#[derive(Clone, PartialEq, Debug)]
pub enum Trigger {
    /// At a time after the cluster has formed.
    At {
        at_us: u64,
        /// A random delay between 0 and this is added. It differs between seeds.
        jitter_us: u64,
    },
    /// After a node has logged a line that contains a text.
    After {
        /// Part of a log line. Case is ignored.
        text: String,
        /// Which occurrence triggers the step, from 1.
        nth: u32,
        /// Time between the log line and the step.
        delay_us: u64,
    },
    /// This time after the step before is done, see [`StepAction::is_task`].
    Then { delay_us: u64 },
    /// After the cluster has formed, one such step after another. The drill begins when the cluster has settled.
    Before,
    /// The first step of a repair, which no drill file has. Nodes that do not run then are gone for good.
    Repair {
        /// Whether all faults are undone first, and the cluster gets its time to recover.
        after_healing: bool,
        within_us: u64,
    },
}

/// Selects nodes, and for network faults also clients, by name or by role.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub enum Selector {
    /// The node or client with this name.
    Name(String),
    /// All nodes and clients in these zones (indexes).
    Zones(Vec<usize>),
    /// The nodes on the host with this name when the step runs.
    Host(String),
    /// The master that owns this slot when the step runs.
    MasterOfSlot(u16),
    /// The replicas of the selected masters when the step runs.
    ReplicaOf(Box<Selector>),
    /// The masters of the selected replicas when the step runs.
    MasterOf(Box<Selector>),
    /// All masters with slots.
    Masters,
    Replicas,
    All,
    Clients,
    /// One of the selected hosts, at random. It differs between seeds.
    One(Box<Selector>),
    /// Everything that any of these selects.
    Union(Vec<Selector>),
    /// Random nodes that cannot form a majority: fewer than half of the masters with slots, and the
    /// same share of the replicas.
    Minority,
    /// In a partition: all hosts that are in no other group.
    Rest,
}

impl Scenario {
    /// The clients whose code is the user's own.
    pub fn program_clients(&self) -> impl Iterator<Item = hosts::ClientNumber> {
        let clients = (0..).zip(&self.workload.clients);
        clients.filter(|it| it.1.is_program).map(|it| it.0)
    }

    /// The directives of a node.
    #[must_use]
    pub fn config_of(&self, node: usize) -> &Config {
        let own = self.cluster.nodes[node].config.as_ref();
        own.unwrap_or(&self.config)
    }

    /// Whether one node could not replicate another one, because its `masterauth` is not that one's `requirepass`.
    #[must_use]
    pub fn lacks_password_of(&self, replica: usize, master: usize) -> bool {
        let (own, needed) = (self.config_of(replica), &self.config_of(master).requirepass);
        needed.is_some() && own.masterauth != *needed && own.masteruser.is_none()
    }

    /// The engine of a node when the drill begins.
    #[must_use]
    pub fn engine_of(&self, node: usize) -> Engine {
        self.cluster.nodes[node].engine.unwrap_or(self.engine)
    }

    /// The actions of the steps, and those that the weather repeats.
    pub fn actions(&self) -> impl Iterator<Item = &StepAction> {
        let repeated = self.weather.faults.iter().map(|fault| &fault.action);
        self.steps.iter().map(|step| &step.action).chain(repeated)
    }

    /// All engines that nodes of this drill run at some time, each once.
    #[must_use]
    pub fn engines(&self) -> Vec<Engine> {
        let nodes = (0..self.cluster.nodes.len()).map(|node| self.engine_of(node));
        let steps = self.actions().filter_map(|action| action.change()?.engine);
        let mut engines: Vec<Engine> = nodes.chain(steps).collect();
        engines.sort_unstable();
        engines.dedup();
        engines
    }
}

impl Selector {
    /// Whether it has this name. A zone that loses power takes its nodes down, but only a step that names a program ends that.
    #[must_use]
    pub fn names(&self, wanted: &str) -> bool {
        if let Self::Union(parts) = self {
            return parts.iter().any(|it| it.names(wanted));
        }
        matches!(self, Self::Name(name) if name == wanted)
            || matches!(self, Self::One(of) if of.names(wanted))
    }
}

impl Step {
    /// How long the fault lasts, by `for` or by a key of its own; `None` if the drill does not say it.
    #[must_use]
    pub fn length_us(&self) -> Option<u64> {
        self.action.lasts_us().or(self.lasts_us)
    }
}

impl Cluster {
    /// The nodes that own slots at the start.
    pub fn masters(&self) -> impl Iterator<Item = usize> + Clone {
        let nodes = self.nodes.iter().enumerate();
        nodes
            .filter(|(_, node)| !node.slots.is_empty())
            .map(|(index, _)| index)
    }
}
