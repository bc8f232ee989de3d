//! Collects the records of a run, and the replies that the director waits for.

use litemap::LiteMap;
use redrill_node::{Fact, SavedState, SleepReason};
use rustc_hash::FxHashMap;

use crate::log::attempt::Attempt;
use crate::log::contact::{Reach, RecordedContact};
use crate::log::trace::{
    Event, NodeNumber, Operation, PauseKind, ProcessChange, Record, StateLoad,
};
use crate::scenario::CrashKind;
use crate::scenario::Scenario;
use crate::scenario::hosts::Port;

#[derive(Debug, Default)]
pub struct Recorder {
    records: Vec<Record>,
    answers: FxHashMap<CommandId, Answer>,
    saving: LiteMap<NodeNumber, (u64, u64)>,
    paused: LiteMap<NodeNumber, PauseReasons>,
    /// How often each node has started.
    starts: LiteMap<NodeNumber, u32>,
    contact: RecordedContact,
}

/// Shorter waits for the disk, and shorter forks and saves, are not recorded, µs.
pub const MIN_PAUSE_US: u64 = 100_000;

/// Why a process is paused. Its event loop can wait in `DEBUG SLEEP` or for the disk, and the process
/// can be stopped by `SIGSTOP` at the same time. It continues when both are over.
#[derive(Clone, Copy, Default, Debug)]
struct PauseReasons {
    in_event_loop: bool,
    sigstop: bool,
    /// A busy node can wait for its disk, too.
    script: bool,
}

/// A write causes three records: from the client, from the master and from the audit.
const RECORDS_PER_OPERATION: f64 = 3.0;

/// We do not reserve memory for more records than this.
const MAX_RESERVED: usize = 1 << 22;

/// Identifies an operator's command until its answer has come.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct CommandId(pub u32);

/// The reply to an operator's command.
#[derive(Clone, PartialEq, Debug)]
pub struct Answer {
    /// The reply as `redis-cli` shows it, or the reason why there is none.
    pub text: String,
    /// Whether the reply is an error, or there is none.
    pub failed: bool,
    /// What the node has sent.
    pub reply: Option<redrill_node::Reply>,
}

impl Answer {
    pub(crate) fn missing(why: &str) -> Self {
        Self {
            text: why.to_owned(),
            failed: true,
            reply: None,
        }
    }
}

impl Recorder {
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Reserves memory for the records of a scenario. Moving a log while it grows would take longer
    /// than writing it.
    pub fn reserve_for(&mut self, scenario: &Scenario) {
        let clients = scenario.workload.clients.iter();
        let rate_per_s: f64 = clients.map(|client| client.rate_per_s).sum();
        let seconds = scenario.duration_us as f64 / 1e6;
        let records = rate_per_s * seconds * RECORDS_PER_OPERATION;
        self.records.reserve((records as usize).min(MAX_RESERVED));
    }

    /// Adds a record. Records must be ordered by time, so one that comes late gets the time of the
    /// last one.
    pub fn record(&mut self, at_us: u64, event: Event) {
        let last_us = self.records.last().map_or(0, |record| record.at_us);
        self.records.push(Record {
            at_us: at_us.max(last_us),
            event,
        });
    }

    /// Records a fact. While a node loads its own files, or deletes old data for a full copy, it answers neither clients
    /// nor peers, so this is also a pause.
    pub fn fact(&mut self, at_us: u64, node: NodeNumber, fact: Fact) {
        let is_paused = matches!(
            fact,
            Fact::LoadingStarted {
                from_master: false,
                ..
            } | Fact::DeletingOldData { .. }
        );
        let continues = matches!(
            fact,
            Fact::LoadingDone { .. }
                | Fact::LoadingStarted {
                    from_master: true,
                    ..
                }
        );
        if matches!(fact, Fact::Started { .. }) {
            *self.starts.entry(node).or_insert(0) += 1;
        } else if matches!(fact, Fact::KnownNodes { .. }) && self.starts.get(&node) == Some(&1) {
            // The header has the first table of all nodes. In large clusters, these would be millions of entries.
            return;
        }
        let script_blocks = matches!(fact, Fact::ScriptBlocks);
        let script_ended = matches!(fact, Fact::ScriptEnded);
        self.record(at_us, Event::Node { node, fact });
        if script_blocks {
            self.process(at_us, node, ProcessChange::Stalled(PauseKind::Script));
        } else if script_ended {
            self.paused.entry(node).or_default().script = false;
            self.process(at_us, node, ProcessChange::Resumed);
        } else if is_paused {
            self.process(at_us, node, ProcessChange::Stalled(PauseKind::Loading));
        } else if continues {
            self.continues(at_us, node);
        }
    }

    /// Records that a process started, ended, was paused, or returned from `DEBUG SLEEP`.
    pub fn process(&mut self, at_us: u64, node: NodeNumber, change: ProcessChange) {
        match change {
            ProcessChange::Stalled(
                PauseKind::DebugSleep
                | PauseKind::Disk
                | PauseKind::Fork
                | PauseKind::Save
                | PauseKind::Loading
                | PauseKind::Migrate,
            ) => {
                self.paused.entry(node).or_default().in_event_loop = true;
            }
            ProcessChange::Stalled(PauseKind::Script) => {
                self.paused.entry(node).or_default().script = true;
            }
            ProcessChange::Stalled(PauseKind::Sigstop) => {
                self.paused.entry(node).or_default().sigstop = true;
            }
            ProcessChange::Started | ProcessChange::Crashed(_) => {
                self.paused.remove(&node);
            }
            ProcessChange::Resumed => {
                let paused = self.paused.entry(node).or_default();
                paused.in_event_loop = false;
                if paused.sigstop || paused.script {
                    return;
                }
                self.paused.remove(&node);
            }
        }
        self.record(at_us, Event::Process { node, change });
    }

    /// Records that a process has ended itself, and why.
    pub(crate) fn exited(&mut self, at_us: u64, node: NodeNumber, error: Option<String>) {
        if let Some(error) = error {
            let error = error.into();
            self.fact(at_us, node, Fact::Fatal { error });
        }
        self.process(at_us, node, ProcessChange::Crashed(CrashKind::Shutdown));
    }

    /// Records that the event loop of a process waits for its disk, if it is long enough to matter.
    /// Every write to a healthy disk takes a moment.
    pub fn waits_for_disk(&mut self, at_us: u64, node: NodeNumber, for_us: u64) {
        if for_us >= MIN_PAUSE_US {
            self.process(at_us, node, ProcessChange::Stalled(PauseKind::Disk));
        }
    }

    /// Records that a process blocks its event loop for this time, µs.
    pub fn sleeps(&mut self, at_us: u64, node: NodeNumber, for_us: u64, why: SleepReason) {
        let kind = match why {
            SleepReason::Command => PauseKind::DebugSleep,
            SleepReason::Fork => PauseKind::Fork,
            SleepReason::Save => PauseKind::Save,
        };
        if for_us >= MIN_PAUSE_US || why == SleepReason::Command {
            self.process(at_us, node, ProcessChange::Stalled(kind));
        }
    }

    /// The event loop continues after a wait that may have been too short to be recorded.
    pub fn continues(&mut self, at_us: u64, node: NodeNumber) {
        if (self.paused.get(&node)).is_some_and(|paused| paused.in_event_loop) {
            self.process(at_us, node, ProcessChange::Resumed);
        }
    }

    /// Records that a process was resumed by `SIGCONT`, unless its event loop still waits.
    pub fn continued(&mut self, at_us: u64, node: NodeNumber) {
        let paused = self.paused.remove(&node).unwrap_or_default();
        if paused.in_event_loop || paused.script {
            let still = PauseReasons {
                sigstop: false,
                ..paused
            };
            self.paused.insert(node, still);
            return;
        }
        let change = ProcessChange::Resumed;
        self.record(at_us, Event::Process { node, change });
    }

    /// Records what a node found in its state file; `None`: there was none.
    pub fn state_loaded(&mut self, at_us: u64, node: NodeNumber, content: Option<&[u8]>) {
        let outcome = content.map_or(StateLoad::Absent, |content| {
            match SavedState::parse(content) {
                Ok(Some(state)) => StateLoad::Whole {
                    current_epoch: state.current_epoch,
                    last_vote_epoch: state.last_vote_epoch,
                },
                Ok(None) => StateLoad::Absent,
                Err(_) => StateLoad::Torn,
            }
        });
        self.state_found(at_us, node, outcome);
    }

    /// As [`Self::state_loaded`], if the file has already been parsed.
    pub fn state_found(&mut self, at_us: u64, node: NodeNumber, outcome: StateLoad) {
        self.record(at_us, Event::StateLoaded { node, outcome });
    }

    /// A node starts to write its state file with these epochs. [`Self::state_saved`] records it.
    pub fn state_saving(&mut self, node: NodeNumber, current_epoch: u64, last_vote_epoch: u64) {
        self.saving.insert(node, (current_epoch, last_vote_epoch));
    }

    /// A node has written its state file.
    pub fn state_saved(&mut self, at_us: u64, node: NodeNumber, synced: bool) {
        if let Some((current_epoch, last_vote_epoch)) = self.saving.remove(&node) {
            let saved = Event::StateSaved {
                node,
                synced,
                current_epoch,
                last_vote_epoch,
            };
            self.record(at_us, saved);
        }
    }

    /// Records who has lost or regained contact, after the network was changed. Its first `nodes` hosts are nodes.
    pub fn contact(&mut self, at_us: u64, network: &dyn Reach, nodes: u16) {
        for port in [Port::Bus, Port::Client] {
            if let Some(change) = self.contact.update(network, nodes, port) {
                self.record(at_us, Event::Contact(Box::new(change)));
            }
        }
    }

    pub fn operation(&mut self, at_us: u64, operation: Operation) {
        self.record(at_us, Event::Operation(operation));
    }

    /// The operation with this index in the log, to correct it.
    pub(crate) fn operation_mut(&mut self, index: usize) -> Option<&mut Operation> {
        let Event::Operation(operation) = &mut self.records.get_mut(index)?.event else {
            return None;
        };
        Some(operation)
    }

    /// The attempt with this index in the log, to complete it.
    pub(crate) fn attempt_mut(&mut self, index: usize) -> Option<&mut Attempt> {
        let Event::Attempt(attempt) = &mut self.records.get_mut(index)?.event else {
            return None;
        };
        Some(attempt)
    }

    /// Records the result of the audit for a key, see [`Event::Audited`].
    pub fn audited(&mut self, at_us: u64, key: u64, found: Option<u64>, node: Option<NodeNumber>) {
        self.record(at_us, Event::Audited { key, found, node });
    }

    /// Keeps the reply to an operator's command for the director.
    pub fn answered(&mut self, command_id: CommandId, answer: Answer) {
        self.answers.insert(command_id, answer);
    }

    pub fn remark(&mut self, at_us: u64, text: impl Into<String>) {
        self.record(at_us, Event::Remark { text: text.into() });
    }

    /// The records from an index on.
    #[must_use]
    pub fn records_from(&self, index: usize) -> &[Record] {
        self.records.get(index..).unwrap_or(&[])
    }

    #[must_use]
    pub fn len(&self) -> usize {
        self.records.len()
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.records.is_empty()
    }

    /// Whether there are replies that the director has not taken yet.
    #[must_use]
    pub fn has_answers(&self) -> bool {
        !self.answers.is_empty()
    }

    /// Takes the reply to a command; `None` if there is none yet.
    pub fn take_answer(&mut self, command_id: CommandId) -> Option<Answer> {
        self.answers.remove(&command_id)
    }

    pub fn take_records(&mut self) -> Vec<Record> {
        std::mem::take(&mut self.records)
    }
}
