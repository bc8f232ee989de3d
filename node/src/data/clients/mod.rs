//! The connected clients: their state, what they are blocked on, and paused commands.

mod idle;
mod key_waits;
mod pause;
mod session;
mod slow;
mod stats;
mod subscriptions;
mod wait;
mod watch;

use std::collections::VecDeque;
use std::net::{IpAddr, SocketAddr};

use crate::word::Word;

use indexmap::IndexMap;
use redrill_cluster::{ClientId, Fact, LogLevel, WallMillis};
use rustc_hash::FxBuildHasher;

use crate::contract::action::Action;
use crate::contract::input::{ClientCut, CommandLine};
use crate::contract::reply::Reply;
use crate::data::Data;
use crate::data::commands::{self, Spec};
use crate::data::replication;
use crate::data::slot_migration;
use crate::formats::resp::RespError;
use crate::node::Node;

pub(crate) use self::idle::close_idle;
use self::key_waits::KeyWaits;
pub(crate) use self::key_waits::{stop_waiting_for_keys, wait_for_keys};
use self::pause::Pauses;
pub(crate) use self::pause::{
    PauseKind, PausePurpose, check_pause, pause, pause_writes, resume, resume_writes, writes_paused,
};
pub(crate) use self::session::{QueuedCommand, Session, Transaction};
pub(crate) use self::slow::{SlowCommand, SlowLog, began, measure, redact, without};
pub(crate) use self::stats::Stats;
pub(crate) use self::subscriptions::{
    Subscriptions, Topic, deliver, forget_all, publish, subscribe, unsubscribe, unsubscribe_all,
    unsubscribe_shard_channels,
};
pub(crate) use self::wait::{
    Wait, note_wait, redirect_blocked, unblock_waiting, wait, wait_before_running,
};
pub(crate) use self::watch::{
    Watchers, after, before, has_expired, touch, touch_all, unwatch_all, watch,
};

/// The clients of a node and the statistics about them.
#[derive(Debug, Default)]
pub(crate) struct Clients {
    /// Ordered by the time of connection.
    table: IndexMap<ClientId, Client, FxBuildHasher>,
    /// The index in `table` of the client that was looked up last. The next lookup is usually for
    /// the same client.
    recent: usize,
    /// Clients blocked in `WAIT`, the newest first (`clients_waiting_acks`).
    waiting: VecDeque<ClientId>,
    /// Clients blocked on keys (`BLPOP` and the like).
    key_waits: KeyWaits,
    /// Clients whose command waits for the end of a pause.
    postponed: Vec<ClientId>,
    /// Clients that are no longer blocked. The commands that they sent in the meantime run at the
    /// end of the turn.
    unblocked: VecDeque<ClientId>,
    pauses: Pauses,
    /// `DEBUG SET-ACTIVE-EXPIRE 0`.
    pub(crate) active_expiry_off: bool,
    /// Whether eviction could not make room before the current command (`pre_command_oom_state`).
    pub(crate) lacked_memory: bool,
    pub(crate) stats: Stats,
    pub(crate) watchers: Watchers,
    pub(crate) subscriptions: Subscriptions,
    pub(crate) slow: SlowLog,
    /// Number of clients in `MONITOR` mode.
    pub(crate) monitors: usize,
    /// A shutdown that waits for replicas to catch up.
    pub(crate) shutdown: Option<commands::PendingShutdown>,
    /// The process ends after this turn.
    pub(crate) ending: Option<commands::Ending>,
    /// The client whose transaction is running, and the replies to its commands so far.
    collecting: Option<(ClientId, Vec<Reply>)>,
}

#[derive(Debug)]
pub(crate) struct Client {
    pub(crate) peer: SocketAddr,
    /// The address of this node that the client connected to.
    pub(crate) local: IpAddr,
    pub(crate) created: WallMillis,
    pub(crate) last_interaction: WallMillis,
    pub(crate) flags: ClientFlags,
    pub(crate) resp3: bool,
    /// The replication offset after its last command. Its `WAIT` waits until replicas acknowledge
    /// this offset.
    pub(crate) write_offset: u64,
    pub(crate) last_command: Option<&'static Spec>,
    pub(crate) labels: Option<Box<Labels>>,
    /// State that few clients need, allocated on first use.
    pub(crate) session: Option<Box<Session>>,
    blocked: Option<Blocked>,
    queue: VecDeque<Queued>,
}

/// The names that a client set with `CLIENT SETNAME` and `CLIENT SETINFO`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Labels {
    pub(crate) name: Option<Word>,
    pub(crate) library_name: Option<Word>,
    pub(crate) library_version: Option<Word>,
}

bitflags::bitflags! {
    /// The modes of a client (`CLIENT_*`).
    #[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
    pub(crate) struct ClientFlags: u16 {
        /// The next command may access a slot that is being imported (`ASKING`).
        const ASKING = 1;
        /// A replica may answer its reads (`READONLY`).
        const READONLY = 2;
        const NO_EVICT = 4;
        /// It gets no replies (`CLIENT REPLY OFF`).
        const REPLY_OFF = 8;
        /// It gets no reply to its next command (`CLIENT REPLY SKIP`).
        const REPLY_SKIP_NEXT = 16;
        /// It gets no reply to this command.
        const REPLY_SKIP = 32;
        /// It has to send the password first.
        const UNAUTHENTICATED = 64;
        /// It receives a copy of every client's commands (`MONITOR`).
        const MONITOR = 128;
        /// The replicas have already acknowledged its command (`replication_done`).
        const REPLICATED = 256;
        /// It is the source of an atomic slot migration to this node: its commands are obeyed, although
        /// this node does not own their slots yet.
        const SLOT_SOURCE = 512;
    }
}

/// Why a client is blocked.
#[derive(Clone, Copy, Debug)]
enum Blocked {
    /// It waits for replicas to acknowledge an offset.
    Wait(Wait),
    /// It waits for data in a key.
    OnKeys,
    /// Its command waits for the end of a pause.
    Postponed,
    /// It waits for the server to shut down.
    Shutdown,
}

/// Input that a blocked client sent. It is processed when the client is unblocked.
#[derive(Debug)]
enum Queued {
    Command(CommandLine),
    Bad(RespError),
}

impl Clients {
    pub(crate) fn new() -> Self {
        Self::default()
    }

    pub(crate) fn get(&self, client: ClientId) -> Option<&Client> {
        match self.table.get_index(self.recent) {
            Some((&recent, found)) if recent == client => Some(found),
            Some(_) | None => self.table.get(&client),
        }
    }

    pub(crate) fn get_mut(&mut self, client: ClientId) -> Option<&mut Client> {
        let is_recent = |(&recent, _): (&ClientId, &Client)| recent == client;
        if !self.table.get_index(self.recent).is_some_and(is_recent) {
            self.recent = self.table.get_index_of(&client)?;
        }
        self.table
            .get_index_mut(self.recent)
            .map(|(_, found)| found)
    }

    /// All clients, ordered by the time of connection.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (ClientId, &Client)> {
        self.table.iter().map(|(&id, client)| (id, client))
    }

    pub(crate) fn len(&self) -> usize {
        self.table.len()
    }

    /// From now on, collects the replies to a client's commands, because `EXEC` returns them as one
    /// reply.
    pub(crate) fn begin_collecting(&mut self, client: ClientId) {
        self.collecting = Some((client, Vec::new()));
    }

    /// Stops collecting and returns the replies.
    pub(crate) fn end_collecting(&mut self) -> Vec<Reply> {
        let collected = self.collecting.take();
        collected.map_or_else(Vec::new, |(_, replies)| replies)
    }

    /// Whether a transaction is running.
    pub(crate) const fn is_collecting(&self) -> bool {
        self.collecting.is_some()
    }

    /// Number of blocked clients.
    pub(crate) fn blocked_count(&self) -> usize {
        self.waiting.len() + self.key_waits.len() + self.postponed.len()
    }

    /// Number of blocked clients with a timeout.
    pub(crate) fn with_deadline_count(&self) -> usize {
        let waits = self.table.values().filter_map(Client::waits_for);
        let for_replicas = waits.filter(|wait| wait.deadline.is_some()).count();
        for_replicas + self.key_waits.with_deadline_count()
    }
}

impl Client {
    fn new(peer: SocketAddr, local: IpAddr, now: WallMillis) -> Self {
        Self {
            peer,
            local,
            created: now,
            last_interaction: now,
            flags: ClientFlags::empty(),
            resp3: false,
            write_offset: 0,
            last_command: None,
            labels: None,
            session: None,
            blocked: None,
            queue: VecDeque::new(),
        }
    }

    pub(crate) const fn is_blocked(&self) -> bool {
        self.blocked.is_some()
    }

    pub(crate) fn labels_mut(&mut self) -> &mut Labels {
        self.labels.get_or_insert_default()
    }

    pub(crate) fn name(&self) -> Option<&Word> {
        self.labels.as_ref()?.name.as_ref()
    }

    /// Resets the flags that apply to one command only (`resetClient`).
    pub(crate) fn reset(&mut self) {
        if self.flags.is_empty() {
            return;
        }
        if self.last_command.is_none_or(|spec| spec.name != "asking") {
            self.flags.remove(ClientFlags::ASKING);
        }
        self.flags
            .remove(ClientFlags::REPLY_SKIP | ClientFlags::REPLICATED);
        if self.flags.contains(ClientFlags::REPLY_SKIP_NEXT) {
            self.flags.remove(ClientFlags::REPLY_SKIP_NEXT);
            self.flags.insert(ClientFlags::REPLY_SKIP);
        }
    }

    const fn waits_for(&self) -> Option<Wait> {
        match self.blocked {
            Some(Blocked::Wait(wait)) => Some(wait),
            Some(Blocked::OnKeys | Blocked::Postponed | Blocked::Shutdown) | None => None,
        }
    }
}

/// A client connected (`acceptCommonHandler`).
pub(crate) fn accepted(node: &mut Node, client: ClientId, peer: SocketAddr, local: IpAddr) {
    let connections = node.data.clients.len() + node.cluster.nodes().link_count();
    let is_full = connections >= node.data.config.maxclients as usize;
    let mut new = Client::new(peer, local, node.data.wall());
    if node.data.config.requirepass.is_some() {
        new.flags.insert(ClientFlags::UNAUTHENTICATED);
    }
    node.data.clients.table.insert(client, new);
    let refusal = if is_full {
        Some("ERR max number of clients + cluster connections reached")
    } else if is_outside(&node.data, peer) {
        Some(DENIED)
    } else {
        None
    };
    match refusal {
        Some(refusal) => {
            node.data.clients.stats.rejected_connections += 1;
            let reply = Reply::error(refusal);
            let resp3 = false;
            node.data.outbox.push(Action::Reply {
                client,
                reply,
                resp3,
            });
            close(&mut node.data, client);
        }
        None => node.data.clients.stats.connections += 1,
    }
}

/// Whether a client has to send the password before any other command (`authRequired`).
pub(crate) fn needs_password(data: &Data, client: &Client) -> bool {
    data.config.requirepass.is_some() && client.flags.contains(ClientFlags::UNAUTHENTICATED)
}

/// Whether protected mode refuses a client: it connects from another host and no password is set
/// (`protected-mode`).
fn is_outside(data: &Data, peer: SocketAddr) -> bool {
    let config = &data.config;
    config.protected_mode && config.requirepass.is_none() && !peer.ip().to_canonical().is_loopback()
}

const DENIED: &str = "DENIED Redis is running in protected mode because protected mode is enabled \
    and no password is set for the default user. In this mode connections are only accepted from \
    the loopback interface. If you want to connect from external computers to Redis you may adopt \
    one of the following solutions: 1) Just disable protected mode sending the command 'CONFIG \
    SET protected-mode no' from the loopback interface by connecting to Redis from the same host \
    the server is running, however MAKE SURE Redis is not publicly accessible from internet if you \
    do so. Use CONFIG REWRITE to make this change permanent. 2) Alternatively you can just disable \
    the protected mode by editing the Redis configuration file, and setting the protected mode \
    option to 'no', and then restarting the server. 3) If you started the server manually just for \
    testing, restart it with the '--protected-mode no' option. 4) Setup a an authentication \
    password for the default user. NOTE: You only need to do one of the above things in order for \
    the server to start accepting connections from the outside.";

/// The connection of a client was closed because it exceeded a buffer limit.
pub(crate) fn cut(node: &mut Node, client: ClientId, why: ClientCut) {
    let described = commands::describe_client(node, client).unwrap_or_default();
    let described = described.trim_end();
    let line = match why {
        ClientCut::Output => format!(
            "Client {described} scheduled to be closed ASAP for overcoming of output buffer \
             limits."
        ),
        ClientCut::Query(bytes) => format!(
            "Closing client that reached max query buffer length: {described} (qbuf length: \
             {bytes})"
        ),
    };
    node.data.log(LogLevel::Warning, line);
    if why == ClientCut::Output {
        node.data.clients.stats.output_limit_disconnections += 1;
        if let Some(port) = node.data.replication.replica_port(client) {
            node.data.note(Fact::ReplicaTooFarBehind { port });
        }
    }
    replication::replica_closed(&mut node.data, client);
    closed(&mut node.data, client);
}

/// A bus link was closed because it exceeded `cluster-link-sendbuf-limit`
/// (`freeClusterLinkOnBufferLimitReached`).
pub(crate) fn link_exceeded_limit(data: &mut Data) {
    data.clients.stats.links_over_limit += 1;
    let line = "Freeing outbound cluster link, exceeding send buffer memory limit.";
    data.log(LogLevel::Warning, line);
}

/// A client's connection ended.
pub(crate) fn closed(data: &mut Data, client: ClientId) {
    if (data.clients.get(client)).is_some_and(|client| client.session.is_some()) {
        watch::unwatch_all(data, client);
        subscriptions::forget_all(data, client);
    }
    let clients = &mut data.clients;
    let Some(gone) = clients.table.shift_remove(&client) else {
        return;
    };
    if gone.flags.contains(ClientFlags::MONITOR) {
        clients.monitors -= 1;
    }
    let was_slot_source = gone.flags.contains(ClientFlags::SLOT_SOURCE);
    if gone.is_blocked() {
        clients.waiting.retain(|&waiting| waiting != client);
        clients.key_waits.remove(client);
        clients.postponed.retain(|&postponed| postponed != client);
    }
    clients.unblocked.retain(|&unblocked| unblocked != client);
    if was_slot_source {
        slot_migration::source_closed(data, client);
    }
}

/// Closes a client's connection after its replies are sent.
pub(crate) fn close(data: &mut Data, client: ClientId) {
    replication::replica_closed(data, client);
    closed(data, client);
    data.outbox.push(Action::CloseClient { client });
}

/// A client sent bytes that cannot be parsed as a command.
pub(crate) fn bad_command(data: &mut Data, client: ClientId, error: RespError) {
    let Some(sender) = data.clients.get_mut(client) else {
        return;
    };
    if sender.is_blocked() || !sender.queue.is_empty() {
        sender.queue.push_back(Queued::Bad(error));
        return;
    }
    data.note(Fact::BadCommand {
        error: error.to_string().into(),
    });
    if let Some(refusal) = error.reply() {
        reply(data, client, refusal);
    }
    close(data, client);
}

/// Returns the command if it can run now. If the client is blocked or has queued commands, the
/// command is queued instead.
pub(crate) fn take_command(
    data: &mut Data,
    client: ClientId,
    command: CommandLine,
    wire_len: usize,
) -> Option<CommandLine> {
    let now = data.wall();
    data.clients.stats.input_bytes += wire_len as u64;
    let sender = data.clients.get_mut(client)?;
    sender.last_interaction = now;
    if sender.is_blocked() || !sender.queue.is_empty() {
        sender.queue.push_back(Queued::Command(command));
        return None;
    }
    Some(command)
}

/// A client's next `WAIT` is about everything that was written so far.
pub(crate) fn has_written(data: &mut Data, client: ClientId) {
    let offset = data.replication.own_offset();
    if let Some(sender) = data.clients.get_mut(client) {
        sender.write_offset = offset;
    }
}

/// Postpones a client's command until a pause ends.
pub(crate) fn postpone(data: &mut Data, client: ClientId, command: CommandLine) {
    let Some(sender) = data.clients.table.get_mut(&client) else {
        return;
    };
    sender.queue.push_front(Queued::Command(command));
    sender.blocked = Some(Blocked::Postponed);
    data.clients.postponed.push(client);
}

/// Sends a reply to a client, unless it switched replies off.
pub(crate) fn reply(data: &mut Data, client: ClientId, reply: Reply) {
    if let Reply::Error(text) = &reply {
        data.clients.stats.count_error(text);
    }
    if let Some((executing, replies)) = &mut data.clients.collecting
        && *executing == client
    {
        replies.push(reply);
        return;
    }
    let muted = ClientFlags::REPLY_OFF | ClientFlags::REPLY_SKIP;
    if let Some(receiver) = data.clients.get(client)
        && !receiver.flags.intersects(muted)
    {
        let resp3 = receiver.resp3;
        data.outbox.push(Action::Reply {
            client,
            reply,
            resp3,
        });
    }
}

/// Sends a client a message that is not a reply, so `CLIENT REPLY` does not suppress it.
pub(crate) fn push(data: &mut Data, client: ClientId, reply: Reply) {
    if let Some((executing, replies)) = &mut data.clients.collecting
        && *executing == client
    {
        replies.push(reply);
        return;
    }
    let resp3 = data.clients.get(client).is_some_and(|client| client.resp3);
    data.outbox.push(Action::Reply {
        client,
        reply,
        resp3,
    });
}

/// Sends a command to the clients in `MONITOR` mode (`replicationFeedMonitors`). A script has no `peer`.
pub(crate) fn show_to_monitors(data: &mut Data, peer: Option<SocketAddr>, line: &str) {
    let now_ms = data.wall().0;
    let (seconds, micros) = (now_ms.div_euclid(1000), now_ms.rem_euclid(1000) * 1000);
    let peer = peer.map_or_else(|| "lua".to_owned(), |peer| peer.to_string());
    let shown = format!("{seconds}.{micros:06} [0 {peer}] {line}");
    let monitors: Vec<(ClientId, bool)> = (data.clients.iter())
        .filter(|(_, client)| client.flags.contains(ClientFlags::MONITOR))
        .map(|(id, client)| (id, client.resp3))
        .collect();
    for (client, resp3) in monitors {
        let reply = Reply::Simple(shown.clone().into());
        data.outbox.push(Action::Reply {
            client,
            reply,
            resp3,
        });
    }
}

/// Blocks a client until the server shuts down.
pub(crate) fn block_for_shutdown(data: &mut Data, client: ClientId) {
    if let Some(waiting) = data.clients.table.get_mut(&client) {
        waiting.blocked = Some(Blocked::Shutdown);
    }
}

/// The shutdown was cancelled: the clients that wait for it get an error and are unblocked.
pub(crate) fn unblock_shutdown(data: &mut Data) {
    let waits = |client: &Client| matches!(client.blocked, Some(Blocked::Shutdown));
    let waiting: Vec<ClientId> = (data.clients.iter())
        .filter(|(_, client)| waits(client))
        .map(|(id, _)| id)
        .collect();
    for client in waiting {
        let error = Reply::error("ERR Errors trying to SHUTDOWN. Check logs.");
        reply(data, client, error);
        unblock(data, client);
    }
}

/// The client-related work at the end of an event loop turn (`beforeSleep`): unblocks clients whose
/// wait ended, and runs the commands that they sent in the meantime.
pub(crate) fn turn_end(node: &mut Node) {
    wait::end_overdue(&mut node.data);
    if node.data.clients.key_waits.len() > 0 {
        // Commands of the master, expiry and eviction also change keys.
        commands::serve_ready(node);
        key_waits::end_overdue(&mut node.data);
    }
    wait::end_satisfied(&mut node.data);
    run_unblocked(node);
    commands::end_process(node);
}

/// Redis's process blocks while `MIGRATE` waits for another server, and while a script runs. After the final save of a
/// shutdown, it has ended.
fn runs_commands(data: &Data) -> bool {
    data.transfers.is_empty() && data.scripts.slow.is_none() && data.clients.ending.is_none()
}

/// Runs the queued commands of unblocked clients.
pub(crate) fn run_unblocked(node: &mut Node) {
    while runs_commands(&node.data)
        && let Some(client) = node.data.clients.unblocked.pop_front()
    {
        run_queue(node, client);
        let left = node.data.clients.get(client);
        if left.is_some_and(|left| !left.is_blocked() && !left.queue.is_empty()) {
            node.data.clients.unblocked.push_front(client);
        }
    }
}

fn run_queue(node: &mut Node, client: ClientId) {
    while runs_commands(&node.data)
        && let Some(sender) = node.data.clients.get_mut(client)
        && !sender.is_blocked()
        && let Some(next) = sender.queue.pop_front()
    {
        match next {
            Queued::Command(command) => commands::process(node, client, command),
            Queued::Bad(error) => {
                sender.queue.clear();
                bad_command(&mut node.data, client, error);
            }
        }
    }
}

/// Unblocks a client. The commands that it sent in the meantime run at the end of the turn
/// (`unblockClient`).
fn unblock(data: &mut Data, client: ClientId) {
    let clients = &mut data.clients;
    let Some(blocked) = clients.table.get_mut(&client) else {
        return;
    };
    if let Some(Blocked::Wait(_) | Blocked::OnKeys) = blocked.blocked.take() {
        blocked.reset();
    }
    clients.waiting.retain(|&waiting| waiting != client);
    clients.key_waits.remove(client);
    clients.postponed.retain(|&postponed| postponed != client);
    if !clients.unblocked.contains(&client) {
        clients.unblocked.push_back(client);
    }
}
