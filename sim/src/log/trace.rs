//! The event log of a run.
//!
//! It is the only output of a simulation: reports, measures and verdicts are pure functions of a
//! [`Trace`]. So a saved log can be checked and drawn again at any time, and a live server could
//! write one too. On disk it is NDJSON: the header on the first line, then one record per line,
//! ordered by time.

pub use redrill_node::{
    ElectionReset, Engine, EpochChange, Fact, FailCleared, FailoverKind, FailoverObstacle, NodeId,
    ReplicationId, RoleChange, SlotChange, SlotRange,
};
use serde::{Deserialize, Serialize};

pub use super::evidence::Evidence;
use crate::log::attempt::{Attempt, Gap, Shortfall, Silence};
use crate::log::contact::{ContactChange, Pair};
use crate::log::exam::Examined;
pub use crate::log::fault_kind::FaultKind;
pub use crate::log::operation::{Access, ErrorCode, Operation, Outcome, Returned};
use crate::log::state::ClusterState;
pub use crate::log::step_numbers::StepNumbers;
use crate::log::supervised::Supervised;
use crate::scenario::CrashKind;
use crate::scenario::hosts::Port;
pub use crate::scenario::hosts::{ClientNumber, NodeNumber};
use crate::scenario::servers::Builds;
use crate::scenario::weather::WeatherKind;
use crate::scenario::{Expectation, Expected};
use crate::sentence::Sentence;

/// Version of the event log's format. `trace_io/migrate.rs` reads the older ones.
pub const SCHEMA_VERSION: u32 = 9;

/// Number of the simulation. Only with the same number does a seed always give the same event log, so runs with
/// different numbers must not be mixed. Raise it in each change that alters event logs or what a measure counts: a test
/// (`scenarios/tests/simulation.rs`) says when. 1 and 2 are the simulations of versions 0.1 and 0.2.
pub const SIMULATION: u32 = 20;

/// [`Header::world`] of a log that was concluded from the logs of real servers. It is only a name: ask
/// [`Header::has`] what a log can show.
pub const LIVE_WORLD: &str = "live";

/// The event log of one run.
#[derive(Clone, PartialEq, Debug)]
pub struct Trace {
    pub header: Header,
    /// Ordered by time; events of one instant are in the order in which they happened.
    pub records: Vec<Record>,
}

/// What is known about a run before it starts.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Header {
    pub schema_version: u32,
    pub drill: String,
    /// The question that the drill answers, for reports.
    pub question: Option<String>,
    pub seed: u64,
    /// `event`, `turmoil` or `real`; [`LIVE_WORLD`] for the log of a real cluster.
    pub world: String,
    pub engine: Engine,
    /// `cluster-node-timeout`, ms.
    pub node_timeout_ms: i64,
    /// Directives as written in the drill; the defaults are not listed.
    pub config: std::collections::BTreeMap<String, String>,
    pub zones: Vec<String>,
    /// Indexed by [`NodeNumber`].
    pub nodes: Vec<NodeInfo>,
    /// Indexed by [`ClientNumber`].
    pub clients: Vec<ClientInfo>,
    /// Unix time, in ms, at time 0 of the log.
    pub epoch_ms: i64,
    /// How long the cluster may take to converge after all faults have ended.
    pub converge_within_us: u64,
    /// See [`SIMULATION`]. `None`: versions 0.1 and 0.2 did not record it, and neither do real servers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub simulation: Option<u32>,
    /// What the drill expects. `None`: versions 0.1 and 0.2 did not record it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expected: Option<Expected>,
    /// The real servers that ran; `None` for built-in nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub servers: Option<Builds>,
    /// What the log can show. Older logs do not list it, and get it when they are read.
    #[serde(default, skip_serializing_if = "std::collections::BTreeSet::is_empty")]
    pub evidence: std::collections::BTreeSet<Evidence>,
    /// What did not have its real effect, each with the name of the first node: a system call of a real server, or a
    /// command whose time depends on `[data]`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_simulated: Vec<(String, String)>,
    #[serde(default, skip_serializing_if = "StepNumbers::is_empty")]
    pub step_numbers: StepNumbers,
}

impl Header {
    /// The value of a directive with which a node starts; `None` if the drill does not set it.
    pub(crate) fn setting_of<'a>(&'a self, node: &'a NodeInfo, name: &str) -> Option<&'a String> {
        node.config.get(name).or_else(|| self.config.get(name))
    }

    /// See [`crate::scenario::Scenario::nodes_in_words`].
    #[must_use]
    pub fn nodes_in_words(&self) -> String {
        (self.servers.as_ref()).map_or_else(|| self.engine.name().to_owned(), ToString::to_string)
    }

    /// The engines with which the nodes start, and those of all real servers.
    pub fn engines(&self) -> impl Iterator<Item = Engine> {
        let of_nodes = self
            .nodes
            .iter()
            .map(|node| node.engine.unwrap_or(self.engine));
        let real = self.servers.iter().flat_map(|it| &it.servers);
        (std::iter::once(self.engine).chain(of_nodes)).chain(real.map(|it| it.engine))
    }
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct NodeInfo {
    /// Name in the drill, such as `m1`.
    pub name: String,
    /// Node id at the start. `CLUSTER RESET HARD` replaces it.
    pub id: NodeId,
    /// Index into [`Header::zones`].
    pub zone: usize,
    /// `host:port`, with the host name if the node announces one.
    pub address: String,
    /// Its master at the start; `None` for a master.
    pub replica_of: Option<NodeNumber>,
    /// The slots it owns at the start.
    pub slots: Vec<SlotRange>,
    /// Whether it has an append-only file, so that its keys survive a restart.
    pub persistent: bool,
    /// Its engine at the start; `None`: [`Header::engine`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub engine: Option<Engine>,
    /// The directives that it has of its own, beside [`Header::config`].
    #[serde(default, skip_serializing_if = "std::collections::BTreeMap::is_empty")]
    pub config: std::collections::BTreeMap<String, String>,
    /// Whether it does not belong to the cluster at the start.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_spare: bool,
}

impl NodeInfo {
    /// A master without slots, of which nothing else is known.
    #[must_use]
    pub fn new(name: &str, id: NodeId) -> Self {
        Self {
            name: name.to_owned(),
            id,
            zone: 0,
            address: String::new(),
            replica_of: None,
            slots: Vec::new(),
            persistent: false,
            engine: None,
            config: std::collections::BTreeMap::new(),
            is_spare: false,
        }
    }
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct ClientInfo {
    /// Name in the drill, such as `c1`.
    pub name: String,
    /// Index into [`Header::zones`].
    pub zone: usize,
    /// Whether its code is the user's own. Then no audit reads its keys.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_program: bool,
    /// See [`crate::scenario::ClientSpec::must_work`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub must_work: bool,
    /// Whether its keys expire. Then no audit reads them either.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keys_expire: bool,
}

/// One event. Millions of them are kept in memory, so it fits in one cache line: the large parts of
/// rare events are boxed.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Record {
    /// Microseconds since the run began.
    pub at_us: u64,
    #[serde(flatten)]
    pub event: Event,
}

/// What happened.
///
/// Most of these are rare. Nearly all records are about what clients write and read, see [`Event::data`].
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
#[serde(expecting = "its event is unknown, or a field is missing or has a wrong value")]
pub enum Event {
    /// A phase of the run began.
    Phase {
        phase: Phase,
    },
    /// A node reported a fact: it suspected a peer, won an election, applied a write and so on.
    Node {
        /// Serialized as `on`, because some facts have a field `node`.
        #[serde(rename = "on")]
        node: NodeNumber,
        #[serde(flatten)]
        fact: Fact,
    },
    /// A process started, ended, was paused or resumed.
    Process {
        node: NodeNumber,
        change: ProcessChange,
    },
    /// A node wrote its state file (`nodes.conf`).
    StateSaved {
        node: NodeNumber,
        /// Whether it was synced: then it survives a power loss.
        synced: bool,
        /// `currentEpoch` in the file.
        current_epoch: u64,
        /// `lastVoteEpoch` in the file.
        last_vote_epoch: u64,
    },
    /// A node read its state file while it started.
    StateLoaded {
        node: NodeNumber,
        outcome: StateLoad,
    },
    /// All files of a node that does not run were removed: it will be a new node.
    DiskErased {
        node: NodeNumber,
    },
    /// A node starts with another IP address.
    AddressChanged {
        node: NodeNumber,
        address: String,
    },
    /// A step of the drill ran. [`Event::FaultEnded`] with the same `step` ends it. Without such a
    /// record it lasts until the end of the drill.
    FaultBegan {
        /// Index of the step, from 0.
        step: u16,
        fault: FaultKind,
        /// Serialized without a level of its own: `nodes`, `clients`, `words` and `cut` are fields
        /// of the record.
        #[serde(flatten)]
        targets: Box<FaultTargets>,
    },
    /// The fault of a step ended.
    FaultEnded {
        /// Index of the step, from 0.
        step: u16,
    },
    /// A step did not run: its trigger never came, or its selector matched nothing. After
    /// [`Event::FaultBegan`] with the same `step`, it stopped before its work was done.
    FaultMissed {
        /// Index of the step, from 0.
        step: u16,
        why: Sentence,
        /// Whether the drill allows that, so that the run is still conclusive.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        optional: bool,
    },
    /// The weather (random background faults) caused a fault. [`Event::WeatherEnded`] with the same
    /// number ends it. Without such a record it lasts until the end of the drill.
    WeatherBegan {
        /// Counts the weather faults of a run, from 0, in order of time.
        weather: u32,
        kind: WeatherKind,
        fault: FaultKind,
        /// Microseconds; 0 if the length is not known in advance.
        lasts_us: u64,
        #[serde(flatten)]
        targets: Box<FaultTargets>,
    },
    /// A weather fault ended.
    WeatherEnded {
        /// As in [`Event::WeatherBegan`].
        weather: u32,
    },
    /// Some hosts can no longer reach others, or can again.
    Contact(Box<ContactChange>),
    /// An operator's command was answered, or timed out.
    Operator {
        node: NodeNumber,
        /// The command line as typed.
        command: String,
        /// The reply as `redis-cli` shows it, or the reason why there is none.
        reply: String,
        /// Whether the reply was an error, or there was none.
        failed: bool,
        /// Whether the drill allows that it fails, so that the run is still conclusive.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        optional: bool,
    },
    /// A client finished an operation, or gave up.
    Operation(Operation),
    /// A program has begun to connect, or has sent a command.
    Attempt(Box<Attempt>),
    /// A step has paused, resumed, ended or started a program. In the audit: our signal has ended it, not its own code.
    ProgramChanged {
        client: ClientNumber,
        change: ProcessChange,
    },
    /// The user's own code of a client returned, or should have returned.
    ProgramEnded {
        client: ClientNumber,
        /// Its error or its panic, or that it was still running at the end of the drill.
        error: Option<String>,
    },
    /// The audit read a key after the load had stopped.
    Audited {
        /// Digest of the key, as in [`Operation::key`].
        key: u64,
        /// Digest of the key and the value found. It equals [`Operation::write`] of the write that
        /// set this value. `None`: the key does not exist.
        found: Option<u64>,
        /// The node that answered; `None`: no node did.
        node: Option<NodeNumber>,
    },
    /// Bytes sent on the cluster bus so far. Recorded twice, when the load begins and when it ends,
    /// so that the difference is the traffic under load.
    BusTraffic {
        /// By node, since its process started; `None` if the process is not running.
        sent_bytes: Box<[Option<u64>]>,
    },
    /// At the end, a replica that is in sync has other keys or values than its master.
    ReplicaDiffers {
        replica: NodeNumber,
        master: NodeNumber,
        /// Number of keys of the replica and of its master.
        keys: [u64; 2],
    },
    /// The answers of a real server show that something is wrong with it.
    Defect(Box<super::defect::Defect>),
    /// The real state of all nodes. Recorded when the faults of the drill are about to be undone, and when the cluster
    /// had time to recover after that.
    State(Box<ClusterState>),
    /// A task of the exam ended. Only runs of drills with `exam = true` have one.
    Examined(Box<Examined>),
    /// The run exceeded a limit, so it was stopped before its end. Or the cluster did not form in time.
    Stopped {
        why: String,
    },
    /// A real server wrote a line to its log. These records are not part of the trace hash, because a crash report has
    /// registers and addresses that differ between runs.
    Logged {
        node: NodeNumber,
        line: Box<str>,
    },
    /// The process of a client printed a line. These records are not part of the trace hash either.
    Printed {
        client: ClientNumber,
        line: Box<str>,
    },
    /// Something a reader of the log should know, such as that the cluster did not converge in
    /// time.
    Remark {
        text: String,
    },
    /// A supervisor has seen or done something.
    Supervised(Box<Supervised>),
    /// The ends of the one-way fault of the bus port that has just begun. They keep their contact, so no other record has them.
    BusPortBlocked {
        from: Box<[NodeNumber]>,
        to: Box<[NodeNumber]>,
    },
    /// The step that has just begun delays all that these nodes send to those.
    Delayed {
        from: Box<[NodeNumber]>,
        to: Box<[NodeNumber]>,
        delay_us: u64,
    },
    /// A replica that differs from its master has another number of keys outside database 0.
    DatabasesDiffer {
        replica: NodeNumber,
    },
    /// The end of the drill has killed a program that ends by itself at this time of a longer drill without faults.
    EndsByItself {
        client: ClientNumber,
        after_us: u64,
    },
    /// The drill or the test has said that this program has no end, and so no verdict to give.
    Endless {
        client: ClientNumber,
    },
    /// The baseline shows that only the faults have caused these three.
    Silence(Silence),
    Gap(Box<Gap>),
    Shortfall(Box<Shortfall>),
    /// The drill has waited for its programs in vain, with its dead nodes still down. They are judged as they are now.
    ProgramsOverdue,
    /// After a [`Self::State`]: a step has said that this node never returns.
    Gone {
        node: NodeNumber,
    },
    /// After a [`Self::State`]: this node has slots, but none of the data of `[data]`.
    LacksColdData {
        node: NodeNumber,
    },
    /// A process of a program has ended, and this was its last value. The test takes it out before the log is judged or saved.
    HandedOver {
        client: ClientNumber,
        json: String,
    },
    /// A line of an older log whose content is now in the header, or no longer needed. It stays, because results cite lines by their numbers.
    MovedToHeader,
}

impl Trace {
    /// The limits of the drill that wrote this log.
    pub fn limits(&self) -> &[Expectation] {
        let expected = self.header.expected.as_ref();
        expected.map_or(&[], |expected| &expected.limits)
    }

    /// For what only another run or the test has shown.
    pub fn add_after_load(&mut self, events: impl IntoIterator<Item = Event>) {
        let mut records = self.records.iter();
        let Some(audit) = records.rposition(|record| record.event.begins(Phase::Audit)) else {
            return;
        };
        let at_us = self.records[audit].at_us;
        let records = events.into_iter().map(|event| Record { at_us, event });
        self.records.splice(audit + 1..audit + 1, records);
    }
}

/// The hosts that a fault affects.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct FaultTargets {
    /// If there are neither nodes nor clients, the fault had no effect, and the run is
    /// inconclusive.
    pub nodes: Box<[NodeNumber]>,
    pub clients: Box<[ClientNumber]>,
    /// The fault as a sentence for reports, such as `m1 (127.0.0.1:7000) is killed`.
    pub words: Sentence,
    /// The links that are cut, as pairs of sender and receiver. Nodes have their own numbers,
    /// client `c` has the number `nodes.len() + c`.
    pub cut: Box<[(u16, u16)]>,
}

impl FaultTargets {
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.nodes.is_empty() && self.clients.is_empty()
    }
}

/// The four types of event that record what clients wrote and read. They make up nearly all of a
/// log, so checkers and measures sort them out first.
#[derive(Clone, Copy, Debug)]
pub enum DataEvent<'a> {
    Operation(&'a Operation),
    /// [`Event::Audited`]: key, digest found, node that answered.
    Audited(u64, Option<u64>, Option<NodeNumber>),
    /// `Fact::Stream` of a node, only in older logs: replication id, offset, digest of the stream up to the offset.
    Stream(NodeNumber, ReplicationId, u64, u64),
    /// `Fact::Wrote` of a node: digest of the write, offset.
    Wrote(NodeNumber, u64, u64),
}

/// The start or end of a fault, caused by a step or by the weather.
#[derive(Clone, Copy, Debug)]
pub enum FaultEvent<'a> {
    Began {
        source: FaultSource,
        fault: FaultKind,
        /// `None` if a step caused the fault.
        weather: Option<WeatherKind>,
        targets: &'a FaultTargets,
    },
    /// [`Event::FaultEnded`] or [`Event::WeatherEnded`].
    Ended(FaultSource),
}

/// What sort of event it is. Checkers and reports call these methods, or use `if let` for the one
/// type of event that they need. So a new event type is ignored until one of them asks for it.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "an event is of no special kind unless a method names it"
)]
impl Event {
    /// Follows the pairs without contact on the client port. Returns whether this event is about them.
    pub fn update_unreachable(&self, pairs: &mut std::collections::BTreeSet<Pair>) -> bool {
        let Self::Contact(change) = self else {
            return false;
        };
        if change.port == Port::Client {
            pairs.extend(&change.lost);
            for pair in &change.regained {
                pairs.remove(pair);
            }
        }
        change.port == Port::Client
    }

    /// Whether it is part of the trace hash, which says what has happened in this run.
    pub(super) const fn is_hashed(&self) -> bool {
        match self {
            // These can differ between runs of the same seed.
            Self::Logged { .. } | Self::Printed { .. } => false,
            // The words of their fault say the same.
            Self::BusPortBlocked { .. } | Self::Delayed { .. } => false,
            // They follow from the records before them.
            Self::Gone { .. } | Self::LacksColdData { .. } => false,
            // Another run, the test or the drill has told these.
            Self::EndsByItself { .. }
            | Self::Endless { .. }
            | Self::Silence(_)
            | Self::Gap(_)
            | Self::Shortfall(_)
            | Self::HandedOver { .. }
            | Self::MovedToHeader => false,
            _ => true,
        }
    }

    pub const fn supervised(&self) -> Option<&Supervised> {
        match self {
            Self::Supervised(supervised) => Some(supervised),
            _ => None,
        }
    }

    /// The fault of a step begins.
    pub fn fault_began(step: u16, fault: FaultKind, targets: FaultTargets) -> Self {
        Self::FaultBegan {
            step,
            fault,
            targets: Box::new(targets),
        }
    }

    /// A fault of the weather begins.
    pub fn weather_began(
        weather: u32,
        kind: WeatherKind,
        fault: FaultKind,
        lasts_us: u64,
        targets: FaultTargets,
    ) -> Self {
        Self::WeatherBegan {
            weather,
            kind,
            fault,
            lasts_us,
            targets: Box::new(targets),
        }
    }

    /// Whether this event starts a phase.
    #[must_use]
    pub fn begins(&self, wanted: Phase) -> bool {
        matches!(self, Self::Phase { phase } if *phase == wanted)
    }

    /// The start or end of a fault, if the event is one.
    #[must_use]
    pub const fn fault(&self) -> Option<FaultEvent<'_>> {
        match self {
            Self::FaultBegan {
                step,
                fault,
                targets,
            } => Some(FaultEvent::Began {
                source: FaultSource::Step(*step),
                fault: *fault,
                weather: None,
                targets,
            }),
            Self::WeatherBegan {
                weather,
                kind,
                fault,
                targets,
                ..
            } => Some(FaultEvent::Began {
                source: FaultSource::Weather(*weather),
                fault: *fault,
                weather: Some(*kind),
                targets,
            }),
            Self::FaultEnded { step } => Some(FaultEvent::Ended(FaultSource::Step(*step))),
            Self::WeatherEnded { weather } => {
                Some(FaultEvent::Ended(FaultSource::Weather(*weather)))
            }
            _ => None,
        }
    }

    /// The event as seen by checkers of data, if it is about data.
    #[must_use]
    pub const fn data(&self) -> Option<DataEvent<'_>> {
        match self {
            Self::Operation(operation) => Some(DataEvent::Operation(operation)),
            Self::Audited { key, found, node } => Some(DataEvent::Audited(*key, *found, *node)),
            Self::Node {
                node,
                fact: Fact::Stream { id, offset, digest },
            } => Some(DataEvent::Stream(*node, *id, *offset, *digest)),
            Self::Node {
                node,
                fact: Fact::Wrote { write, offset, .. },
            } => Some(DataEvent::Wrote(*node, *write, *offset)),
            _ => None,
        }
    }
}

/// The phases of a run, in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Phase {
    /// The nodes start and form a cluster.
    Form,
    /// Clients send requests, and faults happen.
    Disturb,
    /// All faults end, and crashed nodes start again.
    Heal,
    /// Clients continue until all nodes agree on the cluster, or `converge-within` is over.
    Converge,
    /// Clients have stopped, and every written key is read.
    Audit,
    Done,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ProcessChange {
    Started,
    Crashed(CrashKind),
    Stalled(PauseKind),
    Resumed,
}

/// Why the event loop of a running process is blocked.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PauseKind {
    /// `DEBUG SLEEP`.
    DebugSleep,
    /// `SIGSTOP`.
    Sigstop,
    /// It waits for an fsync or for a write to its disk. Only recorded if that takes longer than
    /// [`crate::recorder::MIN_PAUSE_US`].
    Disk,
    /// It forks, to save its data in the background. Recorded as for the disk.
    Fork,
    /// It saves its data in the event loop, before a shutdown or because of `SAVE`. Recorded as for the
    /// disk.
    Save,
    /// It loads its data after a start, or deletes them before a full copy.
    Loading,
    /// It waits for the other server of a `MIGRATE`. Recorded once that has taken
    /// [`crate::recorder::MIN_PAUSE_US`].
    Migrate,
    /// It runs a slow script. After `busy-reply-threshold` it answers its peers, but clients get `BUSY`.
    Script,
}

/// What a node found when it read its state file.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StateLoad {
    /// There is no file: the node is new.
    Absent,
    Whole {
        /// `currentEpoch` in the file.
        current_epoch: u64,
        /// `lastVoteEpoch` in the file.
        last_vote_epoch: u64,
    },
    /// The file is damaged.
    Torn,
}

/// What caused a fault.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum FaultSource {
    /// Index of the step, from 0.
    Step(u16),
    /// Number of the weather fault, see [`Event::WeatherBegan`].
    Weather(u32),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_fills_one_cache_line() {
        assert_eq!(size_of::<Record>(), 64);
    }
}
