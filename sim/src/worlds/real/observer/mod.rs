//! Finds out from outside what a real server does, and says it in the facts of the event log.
//!
//! The evidence is what the server reads and writes, and its answers to our questions. [`signs`] decides when we
//! ask them.
//!
//! Between two answers a server may do several things, in an order that we cannot see. We record them in the order in
//! which they are legal. That avoids false alarms, but the checkers can miss a broken rule within one turn.

mod changes;
mod data;
mod elections;
mod explanations;
mod failures;
mod history;
mod packets;
mod pings;
mod programs;
mod signs;
mod table;
mod traffic;
mod unclaimed;

use std::net::SocketAddr;

use litemap::LiteMap;
use redrill_node::{
    Body, CommandLine, Config, Fact, Header, Message, NodeId, Reply, SavedState, StateReason,
    WriteRefusals,
};
use rustc_hash::FxHashMap;

use super::access::Access;
use super::questions::Questions;
use crate::director::status::ServerStatus;
use crate::log::server_lines::phrases::Known;
use crate::log::trace::NodeNumber;
use crate::scenario::commands::is_of_client;
use elections::{Elections, failover_of};
use failures::Failures;
pub(super) use history::History;
use packets::Packets;
pub(super) use signs::Need;
use signs::{SEEN_WITHIN_US, Signs};
use table::{Table, is_master};
use traffic::Heard;
pub(super) use traffic::{Traffic, is};

/// The commands of the workload.
const ORDINARY: [&[&str]; 4] = [&["SET"], &["GET"], &["AUTH"], &["CLIENT", "SETINFO"]];

/// What we know about one process.
#[derive(Default)]
pub(super) struct Observer {
    node: NodeNumber,
    /// What is not recorded yet.
    pub(super) facts: Vec<Fact>,
    now_us: u64,
    /// What its wall clock showed at time 0.
    epoch_ms: i64,
    /// `cluster-node-timeout`.
    timeout_us: u64,
    signs: Signs,

    /// From its last answer, and before that from its state file.
    table: Option<Table>,
    /// The config epochs of masters, as we have recorded them.
    epochs: LiteMap<NodeId, u64>,
    state_ok: bool,
    pub(super) refusals: WriteRefusals,
    in_sync: bool,
    keys: u64,
    /// Full copies that it has begun since it was last in sync.
    pub(super) copies: u16,
    /// Whether its master has refused its last attempt because of the password.
    pub(super) is_refused: bool,
    /// We stop asking when one server has.
    pub(super) has_evicted: bool,
    /// Whether it has ever read a command that lets jemalloc start threads.
    pub(super) has_allocator_threads: bool,
    failures: Failures,
    elections: Elections,
    packets: Packets,
    /// The ids in its log.
    known: Known,
    /// The header of each peer's last packet, and when the node read it, µs.
    last_packets: LiteMap<NodeId, (Header, u64)>,
    /// The node behind each bus address. Its table cannot say that: `CLUSTER NODES` may show addresses for clients.
    senders: FxHashMap<SocketAddr, NodeId>,
    /// The highest config epoch that each peer has sent as a master. Its last packet can be an older one.
    claimed_epochs: LiteMap<NodeId, u64>,
    unclaimed: unclaimed::Unclaimed,

    // Since its last answer:
    commands: Vec<CommandLine>,
    executed: Vec<(CommandLine, Reply)>,
    /// The same for the clients of users, without what only reads.
    served: Vec<CommandLine>,
    /// The answers to `WAIT`, each with the write that it was about.
    waits: Vec<(u64, u16)>,
    requests_for_votes: Vec<Message>,
    /// FAIL messages that it has sent after a promotion. They are recorded after it, because a master counts itself.
    sent_as_master: Vec<(Message, SocketAddr)>,
    /// The owners that UPDATE packets were about.
    updates: Vec<NodeId>,
    logged: explanations::Logged,
    pub(super) rewrites: super::rewrite::Rewrites,
}

impl Observer {
    /// A process starts, with its state file if it has one.
    pub(super) fn new(
        node: NodeNumber,
        config: &Config,
        epoch_ms: i64,
        state: Option<SavedState>,
    ) -> Self {
        let mut observer = Self {
            node,
            epoch_ms,
            timeout_us: config
                .cluster_node_timeout_ms
                .unsigned_abs()
                .saturating_mul(1_000),
            signs: Signs::of(config),
            failures: Failures::of(config.engine),
            ..Self::default()
        };
        if let Some(state) = state {
            observer.start_with(
                Table::new(&state.nodes, state.current_epoch),
                Some(state.last_vote_epoch),
            );
        }
        observer
    }

    fn start_with(&mut self, table: Option<Table>, last_vote_epoch: Option<u64>) {
        let Some(table) = table else { return };
        self.facts.push(Fact::Started {
            id: table.myself().id,
            restored: last_vote_epoch.is_some(),
            current_epoch: table.current_epoch,
            last_vote_epoch: last_vote_epoch.unwrap_or(0),
        });
        table.restored(&mut self.facts);
        table.peers().for_each(|peer| self.failures.adopt(peer));
        let masters = table.nodes.values().filter(|it| is_master(it));
        self.epochs = masters.map(|it| (it.id, it.config_epoch)).collect();
        self.table = Some(table);
    }

    pub(super) fn is_replica(&self) -> bool {
        self.table
            .as_ref()
            .is_some_and(|it| !is_master(it.myself()))
    }

    /// Whether it has read a command since its last answer that lets jemalloc start threads.
    pub(super) fn starts_allocator_threads(&self) -> bool {
        self.commands.iter().any(enables_allocator_threads)
    }

    /// Takes what the server has read and written.
    pub(super) fn listen(&mut self, traffic: &mut Traffic, access: &Access, now_us: u64) {
        self.now_us = now_us;
        // Without a state file, we know the node only from its first answer.
        let Some(table) = self.table.take() else {
            return;
        };
        for heard in traffic.heard.drain(..) {
            match heard {
                Heard::Read(message, from, at_us) => {
                    let Header {
                        sender, bus_port, ..
                    } = message.header;
                    self.senders.insert(SocketAddr::new(from, bus_port), sender);
                    self.read(message, at_us, &table);
                }
                Heard::Sent(message, to) if is_fail_of_new_master(&message, &table) => {
                    self.signs.add(Need::Table);
                    self.sent_as_master.push((message, to));
                }
                Heard::Sent(message, to) => self.sent(message, to, &table),
                Heard::Undecodable(error) => self.facts.push(Fact::BadPacket {
                    error: error.into(),
                }),
                Heard::Asked(command) => self.asked(access.original(command)),
                Heard::Answered(command, reply) => self.answered(access.original(command), reply),
                Heard::Served(command, reply) => self.served(access.original(command), reply),
                Heard::Waited(write, replicas) => self.waits.push((write, replicas)),
                Heard::Sync { is_full } => {
                    self.copies += u16::from(is_full && self.copies < u16::MAX);
                    (self.in_sync, self.is_refused) = (false, false);
                    self.facts.push(Fact::SyncStarted { from: None });
                }
            }
        }
        self.table = Some(table);
    }

    fn read(&mut self, message: Message, at_us: u64, table: &Table) {
        if self.packets.read(&message, table, &mut self.facts) || !table.agrees_with(&message) {
            self.signs.add(Need::Table);
        }
        self.failures
            .read(&message, (table.myself().id, at_us), &mut self.facts);
        self.elections.read(&message, &mut self.facts);
        self.unclaimed.read(&message, table);
        if let Body::Update { node, .. } = message.body {
            self.updates.push(node);
        }
        if message.header.replica_of.is_none() {
            let epoch = self
                .claimed_epochs
                .entry(message.header.sender)
                .or_default();
            *epoch = message.header.config_epoch.max(*epoch);
        }
        self.last_packets
            .insert(message.header.sender, (message.header, at_us));
    }

    fn sent(&mut self, message: Message, address: SocketAddr, table: &Table) {
        self.signs.add(Need::Table);
        let to = self.senders.get(&address).copied();
        let sent = self.packets.sent(&message, to);
        if let Body::Fail(failed) = message.body
            && self.failures.is_first_message(failed, address)
        {
            (self.failures).marks(
                failed,
                table,
                (self.now_us, self.timeout_us),
                &mut self.facts,
            );
        } else if message.body == Body::FailoverAuthAck {
            self.facts
                .extend(to.and_then(|to| self.elections.voted(&message.header, to)));
        } else if message.body == Body::FailoverAuthRequest {
            self.requests_for_votes.push(message);
        }
        self.facts.extend(sent);
    }

    fn asked(&mut self, command: CommandLine) {
        if is_ordinary(&command) {
            return;
        }
        self.signs.command(&command);
        self.has_allocator_threads |= enables_allocator_threads(&command);
        if let how @ Some(_) = failover_of(&command) {
            self.elections.ask_for(how);
        }
        self.commands.push(command);
    }

    fn answered(&mut self, command: CommandLine, reply: Reply) {
        self.rewrites.answered(&command, &reply);
        // Valkey executes it only when its replicas have it, which is some turns after it has read it.
        if is(&command, &["CLUSTER", "SETSLOT"]) {
            self.signs.add(Need::Table);
            self.commands.push(command.clone());
        }
        match (failover_of(&command), &reply) {
            (Some(_), Reply::Error(_)) => self.elections.ask_for(None),
            (Some(how), _) => self.facts.push(Fact::ManualFailoverAccepted { how }),
            (None, Reply::Error(error)) => {
                let is_refusal = ["OOM", "MISCONF", "NOREPLICAS"]
                    .iter()
                    .any(|it| error.starts_with(it));
                if is_refusal && !self.refusals.any() {
                    self.signs.add(Need::Info);
                }
            }
            (None, _) => {
                self.timeout_us = new_timeout_us(&command).unwrap_or(self.timeout_us);
                if self.refusals.any() && is(&command, &["SET"]) {
                    self.signs.add(Need::Info);
                }
                self.executed.push((command, reply));
            }
        }
    }

    /// Records what can be said without a new answer.
    pub(super) fn conclude(&mut self, history: &mut History, questions: &mut Questions<'_, '_>) {
        if self.state_ok && !self.is_replica() {
            self.record_writes(history, questions);
        }
        self.record_requests_for_votes();
        if !self.signs.are_pending() {
            self.failures.record_withdrawals(&mut self.facts);
        }
        // Others may read them before the next answer.
        if let Some(table) = self.table.take() {
            self.record_sent_as_master(&table);
            self.table = Some(table);
        }
    }

    /// The process ends, so no answer will show what it has made of its last packets.
    pub(super) fn record_last_packets(&mut self) {
        self.packets.answered(&mut self.facts);
    }

    fn record_sent_as_master(&mut self, table: &Table) {
        for (message, to) in std::mem::take(&mut self.sent_as_master) {
            self.sent(message, to, table);
        }
    }

    fn record_requests_for_votes(&mut self) {
        if let Some(table) = &self.table {
            for request in self.requests_for_votes.drain(..) {
                self.elections.requested(&request, table, &mut self.facts);
            }
        }
    }

    /// Records everything up to a new answer. Without `has_table`, its nodes are those of the last answer.
    pub(super) fn conclude_from(
        &mut self,
        (status, has_table): (&ServerStatus, bool),
        history: &mut History,
        questions: &mut Questions<'_, '_>,
    ) {
        let read = || Table::new(status.nodes(), status.info.current_epoch);
        if self.table.is_none() {
            self.start_with(read(), None);
        }
        if self.state_ok && !self.is_replica() {
            self.record_writes(history, questions);
        }
        let Some(old) = self.table.take() else {
            return;
        };
        let changed = has_table.then(read).flatten();
        self.packets.answered(&mut self.facts);
        match &changed {
            Some(new) => self.compare_tables(&old, new, status.info.replication_offset),
            None => self.failures.record_withdrawals(&mut self.facts),
        }
        let new = changed.as_ref().unwrap_or(&old);
        self.record_sent_as_master(new);
        let answered = self.has_answered().then_some(&old);
        self.compare_data((answered, new), &status.info, history, questions);
        self.compare_service(new, status.info.state_ok, questions);
        self.table = Some(changed.unwrap_or(old));
        self.record_writes(history, questions);
        self.record_requests_for_votes();
        self.commands.clear();
        self.updates.clear();
        self.logged = explanations::Logged::default();
        self.signs.answered(has_table, self.now_us);
    }

    fn compare_service(&mut self, table: &Table, ok: bool, questions: &mut Questions<'_, '_>) {
        let was_ok = std::mem::replace(&mut self.state_ok, ok);
        if was_ok && !ok {
            let why = table.why_down();
            self.facts.push(Fact::ClusterState { ok, why });
        }
        let refusals = match table.myself().slots.is_empty() {
            // It redirects new writes, but those from before it lost its slots may still wait.
            true => WriteRefusals {
                paused: self.refusals.paused && questions.has_paused_write(),
                ..WriteRefusals::default()
            },
            // The write got an answer, if only that the cluster is down. So writes are not paused.
            false => questions.refusals(table.myself()).unwrap_or(WriteRefusals {
                paused: false,
                ..self.refusals
            }),
        };
        if std::mem::replace(&mut self.refusals, refusals) != refusals {
            self.facts.push(Fact::Service { refusals });
        }
        // State fail hides other refusals. If we recorded its end first, the node would seem to serve in between.
        if ok && !was_ok {
            let why = StateReason::AllGood;
            self.facts.push(Fact::ClusterState { ok, why });
        }
    }
}

fn enables_allocator_threads(command: &CommandLine) -> bool {
    let mut pairs = command.get(2..).unwrap_or_default().chunks(2);
    is(command, &["CONFIG", "SET"])
        && pairs.any(|pair| matches!(pair, [name, value] if name.eq_ignore_ascii_case(b"jemalloc-bg-thread") && value.eq_ignore_ascii_case(b"yes")))
}

/// Whether a command changes nothing that we ask for. A reshard moves spare keys together with others.
fn is_ordinary(command: &CommandLine) -> bool {
    let line = || {
        let words = command.iter().take(8).map(|it| String::from_utf8_lossy(it));
        Vec::from_iter(words).join(" ")
    };
    ORDINARY.iter().any(|it| is(command, it)) || !is(command, &["MIGRATE"]) && is_of_client(&line())
}

/// Whether a node that was a replica in this table sends a FAIL message as a master.
fn is_fail_of_new_master(message: &Message, table: &Table) -> bool {
    matches!(message.body, Body::Fail(_))
        && message.header.replica_of.is_none()
        && !is_master(table.myself())
}

/// The value of a `CONFIG SET cluster-node-timeout`.
fn new_timeout_us(command: &CommandLine) -> Option<u64> {
    let mut pairs = is(command, &["CONFIG", "SET"]).then(|| command.as_chunks::<2>().0.iter())?;
    let pair = pairs.find(|it| it[0].eq_ignore_ascii_case(b"cluster-node-timeout"))?;
    let ms: u64 = String::from_utf8_lossy(&pair[1]).parse().ok()?;
    Some(ms.saturating_mul(1_000))
}
