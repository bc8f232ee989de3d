//! Turns the records of the event log into lines of text for timelines, event lists and the
//! terminal.

mod facts;

use facts::fact_line;
use litemap::LiteMap;
use redrill_node::LogLevel;
use redrill_sim::scenario::CrashKind;
use redrill_sim::scenario::words::key_counts;
use redrill_sim::trace::{
    Event, FaultSource, NodeNumber, PauseKind, Phase, ProcessChange, Record, StateLoad, Trace,
};
use serde::Serialize;

use super::NodeLookup;
use super::faults::{FaultBand, short_words};

/// How much of the output of clients is shown. Their log files have all of it.
const LAST_PRINTED_LINES: usize = 1000;

/// One event as text.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EventLine {
    pub at_us: u64,
    /// The node on which it happened; `None` if it concerns the whole run.
    pub node: Option<NodeNumber>,
    /// The other node that the event is about, for example the suspected peer.
    pub about: Option<NodeNumber>,
    pub kind: EventKind,
    pub importance: Importance,
    /// The log level in Redis, if Redis logs this event.
    pub level: Option<LogLevel>,
    /// The log line in Redis's own words, if Redis logs this event.
    pub text: String,
    /// A short text for labels on a timeline.
    pub short: String,
    /// An explanation that Redis does not log: the reason, or who reported a failure.
    pub note: Option<String>,
}

impl EventLine {
    /// An important event of the whole run.
    fn new(at_us: u64, kind: EventKind, text: &str) -> Self {
        Self {
            at_us,
            node: None,
            about: None,
            kind,
            importance: Importance::High,
            level: None,
            text: text.to_owned(),
            short: short_words(text),
            note: None,
        }
    }

    const fn on(mut self, node: NodeNumber) -> Self {
        self.node = Some(node);
        self
    }

    const fn with(mut self, importance: Importance) -> Self {
        self.importance = importance;
        self
    }
}

/// Whether a reader needs the event to understand the run.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Importance {
    /// Shown only on request.
    Low,
    /// Always shown: faults, failure detection, elections and state changes.
    High,
}

/// The kind of an event.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum EventKind {
    /// A phase of the run began.
    Phase,
    /// A step of the drill, or the weather, began to disturb the cluster.
    Fault,
    /// The fault ended.
    FaultEnded,
    /// A step of the drill could not be carried out.
    FaultMissed,
    Crash,
    /// A process was paused.
    Stall,
    /// A process started or resumed.
    Start,
    /// An operator sent a command.
    Operator,
    /// A node suspects a peer (PFAIL).
    Pfail,
    /// A node cleared PFAIL or FAIL, or a peer withdrew its failure report.
    Recovered,
    /// A node received a failure report from a peer.
    Report,
    /// A node marked a peer as FAIL, because of a quorum or a FAIL message.
    Fail,
    /// A replica scheduled an election, or delayed it further.
    ElectionScheduled,
    /// A replica asked for votes.
    Election,
    /// A master granted its vote.
    Vote,
    /// A master refused its vote.
    VoteRefused,
    /// A replica received a vote.
    VoteReceived,
    Won,
    /// A replica cannot start or continue a failover.
    FailoverBlocked,
    /// Progress of a manual failover.
    ManualFailover,
    /// A node changed its role or its master.
    Role,
    StateOk,
    StateFail,
    /// The current epoch or a config epoch changed.
    Epoch,
    /// A node learned that slots have another owner.
    Slots,
    /// A replication link broke, or a synchronization started or ended.
    Replication,
    /// A node was added to or removed from the node table, or changed its role there.
    Membership,
    /// Client writes were paused or resumed.
    Clients,
    /// The state file (nodes.conf) could not be read.
    StateFile,
    /// An invalid packet or command, or a packet from an unknown sender.
    InvalidMessage,
    /// A remark by the simulator.
    Remark,
}

impl EventKind {
    pub const ALL: &'static [Self] = &[
        Self::Phase,
        Self::Fault,
        Self::FaultEnded,
        Self::FaultMissed,
        Self::Crash,
        Self::Stall,
        Self::Start,
        Self::Operator,
        Self::Pfail,
        Self::Recovered,
        Self::Report,
        Self::Fail,
        Self::ElectionScheduled,
        Self::Election,
        Self::Vote,
        Self::VoteRefused,
        Self::VoteReceived,
        Self::Won,
        Self::FailoverBlocked,
        Self::ManualFailover,
        Self::Role,
        Self::StateOk,
        Self::StateFail,
        Self::Epoch,
        Self::Slots,
        Self::Replication,
        Self::Membership,
        Self::Clients,
        Self::StateFile,
        Self::InvalidMessage,
        Self::Remark,
    ];

    /// A short description for legends and filters.
    #[must_use]
    pub const fn words(self) -> &'static str {
        match self {
            Self::Phase => "phase",
            Self::Fault => "fault",
            Self::FaultEnded => "fault ended",
            Self::FaultMissed => "step skipped",
            Self::Crash => "crash",
            Self::Stall => "process paused",
            Self::Start => "process started or resumed",
            Self::Operator => "operator command",
            Self::Pfail => "suspected (PFAIL)",
            Self::Recovered => "reachable again",
            Self::Report => "failure report",
            Self::Fail => "FAIL",
            Self::ElectionScheduled => "election scheduled",
            Self::Election => "asks for votes",
            Self::Vote => "vote granted",
            Self::VoteRefused => "vote refused",
            Self::VoteReceived => "vote received",
            Self::Won => "promoted",
            Self::FailoverBlocked => "cannot fail over",
            Self::ManualFailover => "manual failover",
            Self::Role => "role changed",
            Self::StateOk => "state ok",
            Self::StateFail => "state fail",
            Self::Epoch => "epoch changed",
            Self::Slots => "slot owner changed",
            Self::Replication => "replication",
            Self::Membership => "membership",
            Self::Clients => "clients",
            Self::StateFile => "state file",
            Self::InvalidMessage => "invalid message",
            Self::Remark => "remark",
        }
    }
}

/// Creates the events of a run. Frequent facts that explain nothing are omitted: single writes,
/// replication offsets, and what a state file restored.
pub(super) fn lines(trace: &Trace, names: &NodeLookup<'_>, faults: &[FaultBand]) -> Vec<EventLine> {
    let mut forming = false;
    let mut lines = Vec::new();
    let mut reader = Reader {
        names,
        faults,
        weather: LiteMap::new(),
    };
    let is_printed = |record: &Record| matches!(record.event, Event::Printed { .. });
    let mut to_print = trace.records.iter().filter(|it| is_printed(it)).count();
    for record in &trace.records {
        to_print -= usize::from(is_printed(record));
        if is_printed(record) && to_print >= LAST_PRINTED_LINES {
            continue;
        }
        if let Event::Phase { phase } = record.event {
            forming = phase == Phase::Form;
        }
        let Some(mut line) = reader.line(record) else {
            continue;
        };
        line.node = line.node.filter(|node| names.has(*node));
        if forming {
            // Everything before the cluster has formed is a detail.
            line.importance = Importance::Low;
        }
        lines.push(line);
    }
    lines
}

/// Tracks the active weather while the log is read. Weather that is too short to have consequences
/// becomes a detail, and so do the process changes that it causes.
struct Reader<'a> {
    names: &'a NodeLookup<'a>,
    /// The steps of the drill, and the weather that has consequences.
    faults: &'a [FaultBand],
    /// The active weather: its description and the nodes that it pauses.
    weather: LiteMap<u32, (String, &'a [NodeNumber])>,
}

impl<'a> Reader<'a> {
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "an event has no line of its own unless it is named here"
    )]
    fn line(&mut self, record: &'a Record) -> Option<EventLine> {
        use EventKind as Kind;
        let line = |kind, text: &str| EventLine::new(record.at_us, kind, text);
        let name_of = |client: &u16| {
            let client = self.names.header.clients.get(usize::from(*client));
            client.map_or("?", |client| client.name.as_str())
        };
        Some(match &record.event {
            Event::Node { node, fact } => fact_line(self.names, record.at_us, *node, fact)?,
            Event::Phase { phase } => line(Kind::Phase, phase_words(*phase)).with(Importance::Low),
            Event::Process { node, change } => {
                let (kind, words, short) = process_words(*change);
                EventLine {
                    short: short.to_owned(),
                    importance: self.process_importance(*node, *change),
                    ..line(kind, words).on(*node)
                }
            }
            Event::WeatherBegan {
                weather,
                fault,
                targets,
                ..
            } => {
                let stops = fault.stops_processes() || fault.may_block_event_loop();
                let nodes = if stops { targets.nodes.as_ref() } else { &[] };
                let words = targets.words.in_drill();
                let began = line(Kind::Fault, &format!("{words} (weather)"));
                self.weather.insert(*weather, (words, nodes));
                began.with(self.weather_importance(*weather))
            }
            Event::WeatherEnded { weather } => {
                let ended = self.weather.remove(weather);
                let words = ended.as_ref().map_or("weather", |(words, _)| words);
                line(Kind::FaultEnded, &format!("ended: {words} (weather)"))
                    .with(self.weather_importance(*weather))
            }
            Event::FaultBegan { targets, .. } => EventLine {
                note: (targets.is_empty()).then(|| "no node or client was affected".into()),
                ..line(Kind::Fault, &targets.words.in_drill())
            },
            Event::FaultEnded { step } => {
                let words = self.words_of_step(*step, record.at_us);
                line(Kind::FaultEnded, &format!("ended: {words}"))
            }
            Event::FaultMissed { step, why, .. } => line(
                Kind::FaultMissed,
                &format!("step {} was not done: {}", step + 1, why.in_drill()),
            ),
            Event::Operator {
                node,
                command,
                reply,
                ..
            } => EventLine {
                note: Some(format!("reply: {reply}")),
                ..line(Kind::Operator, command).on(*node)
            },
            Event::StateLoaded {
                node,
                outcome: StateLoad::Torn,
            } => line(Kind::StateFile, "the state file cannot be read").on(*node),
            Event::Defect(defect) => line(Kind::Remark, &defect.words).on(defect.node),
            Event::DiskErased { node } => line(Kind::StateFile, "all its files are gone").on(*node),
            Event::AddressChanged { node, address } => {
                line(Kind::Start, &format!("its address is {address} now")).on(*node)
            }
            Event::ReplicaDiffers { replica, keys, .. } => {
                let text = format!("other data than its master: {}", key_counts(*keys));
                line(Kind::Replication, &text).on(*replica)
            }
            Event::Printed { client, line: text } => {
                line(Kind::Clients, &format!("{}: {text}", name_of(client)))
            }
            Event::ProgramChanged { client, change } => {
                let (_, words, _) = process_words(*change);
                line(Kind::Clients, &format!("{}: {words}", name_of(client)))
            }
            Event::ProgramEnded { client, error } => EventLine {
                note: Some(error.clone()?),
                ..line(Kind::Clients, &format!("{} failed", name_of(client)))
            },
            Event::Stopped { why } => line(Kind::Remark, why),
            Event::Remark { text } => line(Kind::Remark, text).with(Importance::Low),
            Event::Supervised(action) => line(Kind::Remark, &action.words).on(action.node),
            _ => return None,
        })
    }

    fn weather_importance(&self, number: u32) -> Importance {
        let source = FaultSource::Weather(number);
        if self.faults.iter().any(|fault| fault.source == source) {
            Importance::High
        } else {
            Importance::Low
        }
    }

    /// If weather pauses or resumes a process, that is as important as the weather.
    fn process_importance(&self, node: NodeNumber, change: ProcessChange) -> Importance {
        let is_pause = matches!(change, ProcessChange::Stalled(_) | ProcessChange::Resumed);
        self.weather
            .iter()
            .filter(|(_, (_, nodes))| is_pause && nodes.contains(&node))
            .map(|(number, _)| self.weather_importance(*number))
            .max()
            .unwrap_or(Importance::High)
    }

    /// The description of the last fault that a step has caused until this time.
    fn words_of_step(&self, step: u16, at_us: u64) -> String {
        self.faults
            .iter()
            .rfind(|fault| fault.source == FaultSource::Step(step) && fault.span.from_us <= at_us)
            .map_or_else(|| format!("step {}", step + 1), |fault| fault.words.clone())
    }
}

const fn phase_words(phase: Phase) -> &'static str {
    match phase {
        Phase::Form => "the cluster forms",
        Phase::Disturb => "load and faults begin",
        Phase::Heal => "all faults are undone",
        Phase::Converge => "waiting for the nodes to agree",
        Phase::Audit => "load has stopped, every key is read back",
        Phase::Done => "end of the run",
    }
}

/// The kind of the event, the text, and the text for labels.
const fn process_words(change: ProcessChange) -> (EventKind, &'static str, &'static str) {
    use EventKind::{Crash, Stall, Start};
    match change {
        ProcessChange::Started => (Start, "process started", "started"),
        ProcessChange::Resumed => (Start, "process resumed", "resumed"),
        ProcessChange::Crashed(CrashKind::Kill) => (Crash, "process killed", "killed"),
        ProcessChange::Crashed(CrashKind::PowerOff) => (Crash, "host lost power", "power loss"),
        ProcessChange::Crashed(CrashKind::Shutdown) => (Crash, "process shut down", "shut down"),
        ProcessChange::Stalled(PauseKind::DebugSleep) => {
            (Stall, "process paused (DEBUG SLEEP)", "paused")
        }
        ProcessChange::Stalled(PauseKind::Sigstop) => (Stall, "process paused (SIGSTOP)", "paused"),
        ProcessChange::Stalled(PauseKind::Disk) => {
            (Stall, "process waits for its disk", "waits for disk")
        }
        ProcessChange::Stalled(PauseKind::Fork) => (Stall, "process paused by a fork", "fork"),
        ProcessChange::Stalled(PauseKind::Save) => (Stall, "process saves its data", "saves"),
        ProcessChange::Stalled(PauseKind::Loading) => (Stall, "process loads its data", "loads"),
        ProcessChange::Stalled(PauseKind::Script) => (Stall, "process runs a script", "script"),
        ProcessChange::Stalled(PauseKind::Migrate) => {
            (Stall, "process waits in MIGRATE", "waits in MIGRATE")
        }
    }
}
