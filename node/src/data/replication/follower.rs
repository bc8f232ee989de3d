//! The replica's side of replication: the handshake with the master, the snapshot and the stream.

use std::net::SocketAddr;

use redrill_cluster::{Bug, Fact, KeyspaceChange, LogLevel, Quirk, ReplicationId};

use crate::word::Word;

use super::backlog::Backlog;
use super::copies;
use super::source;
use crate::contract::action::{Action, ToMaster};
use crate::contract::input::{CommandLine, FromMaster, Input, Snapshot};
use crate::contract::reply::Reply;
use crate::data::Data;
use crate::data::clients;
use crate::data::commands::{self, Spec};
use crate::data::loading;
use crate::data::persistence;
use crate::data::scripts;
use crate::data::slot_migration;
use crate::formats::rdb::RdbFault;
use crate::node::Node;

/// The link of a replica to its master.
#[derive(Debug)]
pub(super) struct Follower {
    pub(super) to: SocketAddr,
    pub(super) state: LinkState,
    /// When the handshake or the transfer last made progress, Unix s (`repl_transfer_lastio`).
    last_progress_s: i64,
    /// When data last arrived from the master, Unix s.
    pub(super) last_interaction_s: i64,
    /// When the replica was first in sync with this master, Unix s.
    pub(super) in_sync_since_s: Option<i64>,
    /// The last command of the stream.
    pub(super) last_command: Option<&'static Spec>,
    /// The commands of an incomplete transaction, with their lengths in bytes. None of them counts
    /// as applied yet.
    transaction: Option<Vec<(CommandLine, usize)>>,
    /// History id and offset of the snapshot that is being transferred.
    incoming: Option<(ReplicationId, u64)>,
    /// The stream that came before the snapshot was complete, with lengths in bytes.
    early: Vec<(CommandLine, usize)>,
    /// A snapshot that waits for the cron, and what has happened on the connection since.
    downloaded: Option<(Box<Snapshot>, Vec<FromMaster>)>,
    /// Whether the master has refused the last attempt because of the password.
    pub(super) is_refused: bool,
}

/// The progress of the link to the master (`repl_state`).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum LinkState {
    /// Not connected; the next cron opens the connection.
    Connect,
    /// The connection is being opened.
    Connecting,
    /// PING was sent.
    Greeted,
    /// AUTH was sent.
    Authenticating,
    /// `REPLCONF` commands were sent, and this many replies are missing.
    Introduced(u8),
    /// PSYNC was sent.
    Asked,
    /// The snapshot is being transferred.
    Transfer,
    /// In sync: the replica receives the stream.
    Connected,
}

/// Begins to replicate the master at an address.
pub(super) fn follow(data: &mut Data, to: SocketAddr) {
    if data.replication.link_up() {
        data.replication.down_since_s = data.unix_s();
    }
    data.replication.follower = Some(Follower {
        to,
        state: LinkState::Connect,
        last_progress_s: data.unix_s(),
        last_interaction_s: 0,
        in_sync_since_s: None,
        last_command: None,
        transaction: None,
        incoming: None,
        early: Vec::new(),
        downloaded: None,
        is_refused: false,
    });
    connect(data);
}

fn connect(data: &mut Data) {
    let now_s = data.unix_s();
    let Some(follower) = &mut data.replication.follower else {
        return;
    };
    follower.state = LinkState::Connecting;
    follower.transaction = None;
    follower.early.clear();
    follower.downloaded = None;
    follower.last_progress_s = now_s;
    data.outbox.push(Action::ConnectMaster { to: follower.to });
}

/// Handles an event on the connection to the master.
pub(crate) fn from_master(node: &mut Node, event: FromMaster) {
    let now_s = node.data.unix_s();
    let loads_later = matches!(event, FromMaster::Snapshot(_)) && loads_at_cron(&node.data);
    let Some(follower) = &mut node.data.replication.follower else {
        return;
    };
    if let Some((_, unread)) = &mut follower.downloaded {
        return unread.push(event);
    }
    follower.last_progress_s = now_s;
    let state = follower.state;
    match event {
        FromMaster::Up => {
            set_state(&mut node.data, LinkState::Greeted);
            send(&mut node.data, &["PING"]);
        }
        FromMaster::Down(_) => lost(&mut node.data, state),
        FromMaster::Progress => follower.last_interaction_s = now_s,
        FromMaster::Reply(reply) => answered(&mut node.data, state, &reply),
        FromMaster::FullResync { id, offset } => {
            follower.incoming = Some((id, offset));
            follower.state = LinkState::Transfer;
            follower.is_refused = false;
            let unfinished = &mut node.data.replication.unfinished_copies;
            *unfinished = unfinished.saturating_add(1);
            if loads_while_receiving(&node.data) {
                begin_loading(&mut node.data);
            }
        }
        FromMaster::Continue { id } => resumed(&mut node.data, id),
        FromMaster::Snapshot(snapshot) if loads_later => {
            follower.downloaded = Some((snapshot, Vec::new()));
        }
        FromMaster::Snapshot(snapshot) => loading::load_from_master(node, snapshot),
        FromMaster::Stream { command, wire_len } => {
            follower.last_interaction_s = now_s;
            take(node, command, wire_len);
        }
    }
}

/// We have not compared this with a server that has a second channel.
fn loads_at_cron(data: &Data) -> bool {
    data.has_quirk(Quirk::LoadsCopyAtCron)
        && !loads_while_receiving(data)
        && !copies::streams_meanwhile(data)
}

/// Loads the snapshot that waits for the cron. The replica reads from its master only after that.
pub(super) fn load_downloaded(node: &mut Node) {
    let follower = node.data.replication.follower.as_mut();
    let Some((snapshot, unread)) = follower.and_then(|it| it.downloaded.take()) else {
        return;
    };
    loading::load_from_master(node, snapshot);
    for event in unread {
        node.take_unless_loading(Input::Master(event));
    }
}

/// Handles the reply to a handshake command (`syncWithMaster`).
fn answered(data: &mut Data, state: LinkState, reply: &Reply) {
    let failed = matches!(reply, Reply::Error(_));
    let needs_password = matches!(reply, Reply::Error(text) if text.starts_with("NOAUTH"));
    match state {
        LinkState::Greeted => {
            if failed && !needs_password {
                give_up(data);
                return;
            }
            if let Some(command) = authentication(data) {
                (data.outbox).push(Action::ToMaster(ToMaster::Command(command)));
                set_state(data, LinkState::Authenticating);
                return;
            }
            introduce(data);
        }
        LinkState::Authenticating => {
            if let Reply::Error(text) = reply {
                let line = format!("Unable to AUTH to MASTER: -{text}");
                data.log(LogLevel::Warning, line);
                return refused(data);
            }
            introduce(data);
        }
        // Old masters do not know every `REPLCONF` option, so errors are not fatal.
        LinkState::Introduced(1) => ask(data),
        LinkState::Introduced(left) => set_state(data, LinkState::Introduced(left - 1)),
        LinkState::Asked if needs_password => refused(data),
        // The master cannot serve a sync now (`-NOMASTERLINK`, `-LOADING` and so on): try again
        // later.
        LinkState::Asked => give_up(data),
        LinkState::Connect | LinkState::Connecting | LinkState::Transfer | LinkState::Connected => {
        }
    }
}

/// The `AUTH` command for another node, if the nodes of the cluster need a password
/// (`replicationSendAuth`).
pub(crate) fn authentication(data: &Data) -> Option<CommandLine> {
    let password = data.config.masterauth.as_deref()?;
    let user = data.config.masteruser.as_deref();
    let words = ["AUTH"].into_iter().chain(user).chain([password]);
    let words = words.map(|word| Word::copy_from_slice(word.as_bytes()));
    Some(words.collect())
}

/// Sends the master this node's address and capabilities.
fn introduce(data: &mut Data) {
    let announced = data.config.number_of("replica-announce-port");
    let port = if announced == 0 {
        data.config.port.into()
    } else {
        announced
    };
    send(data, &["REPLCONF", "listening-port", &port.to_string()]);
    let mut answers = 2;
    let ip = data.config.text_of("replica-announce-ip");
    if !ip.is_empty() {
        send(data, &["REPLCONF", "ip-address", &ip]);
        answers += 1;
    }
    let mut capabilities = vec!["REPLCONF", "capa", "eof", "capa", "psync2"];
    if copies::streams_meanwhile(data) {
        capabilities.extend(["capa", copies::BUFFERS_STREAM]);
    }
    send(data, &capabilities);
    if data.has_quirk(Quirk::ReplicatesSetSlot) {
        send(data, &["REPLCONF", "version", data.config.engine.version()]);
        answers += 1;
    }
    set_state(data, LinkState::Introduced(answers));
}

fn ask(data: &mut Data) {
    let replication = &data.replication;
    let from = replication
        .has_history
        .then_some((replication.id, replication.offset + 1));
    match from {
        Some((id, next)) => send(data, &["PSYNC", &id.to_string(), &next.to_string()]),
        None => send(data, &["PSYNC", "?", "-1"]),
    }
    set_state(data, LinkState::Asked);
    data.note(Fact::SyncStarted { from });
}

/// The master accepted a partial resync, so the stream continues where it had stopped.
fn resumed(data: &mut Data, id: Option<ReplicationId>) {
    if let Some(id) = id.filter(|&id| id != data.replication.id) {
        let replication = &mut data.replication;
        replication.previous_id = std::mem::replace(&mut replication.id, id);
        replication.forked_at = Some(replication.offset + 1);
        source::disconnect_replicas(data);
    }
    if data.replication.backlog.is_none() {
        data.replication.backlog = Some(Backlog::new(
            data.replication.offset,
            data.config.repl_backlog_size_bytes,
        ));
    }
    connected(data);
    let (id, offset) = (data.replication.id, data.replication.offset);
    data.note(Fact::PartialResyncDone { id, offset });
    data.set_version(data.version, KeyspaceChange::Continued);
}

/// Whether a replica answers from its old keyspace until the new one is complete (`async_loading`). This
/// needs `repl-diskless-load swapdb`, and both must belong to the same history.
pub(crate) fn keeps_old_keyspace(data: &Data) -> bool {
    let incoming = incoming(data).map(|(id, _)| id);
    incoming == Some(data.replication.id) && data.config.text_of(DISKLESS_LOAD) == "swapdb"
}

/// Whether a replica loads a snapshot while it receives it, instead of writing it to a file first
/// (`useDisklessLoad`).
pub(crate) fn loads_while_receiving(data: &Data) -> bool {
    incoming(data).is_some()
        && match &*data.config.text_of(DISKLESS_LOAD) {
            "swapdb" | "flush-before-load" | "flushdb" => true,
            "on-empty-db" => data.store.is_empty(),
            _ => false,
        }
}

/// The old data no longer count (`replicationAttachToNewMaster`): the offset of the replica is 0, so it gets the worst rank,
/// and `CLUSTER SLOTS` hides it. Until now it kept its offset, and with `swapdb` it does so until it has the new data.
pub(crate) fn begin_loading(data: &mut Data) {
    data.replication.has_history &= keeps_old_keyspace(data);
}

const DISKLESS_LOAD: &str = "repl-diskless-load";

fn incoming(data: &Data) -> Option<(ReplicationId, u64)> {
    let follower = data.replication.follower.as_ref()?;
    follower
        .incoming
        .filter(|_| follower.state == LinkState::Transfer)
}

/// Whether the node exits if it loses its master now. Valkey then stops loading the file with the snapshot, and takes that for
/// a damaged file.
pub(crate) fn exits_without_master(data: &Data) -> bool {
    data.has_bug(Bug::ExitsWithoutMaster)
        && copies::streams_meanwhile(data)
        && data.config.text_of(DISKLESS_LOAD) == "disabled"
        && incoming(data).is_some()
}

/// Ends the link to the master and forgets the replication history, so that the replica needs a full
/// resync.
pub(crate) fn forget_history(data: &mut Data) {
    data.replication.has_history = false;
    close_master_link(data);
}

/// The snapshot of the master has a format that this replica cannot read. It tries again and again. Most
/// engines delete the old data before they notice.
pub(crate) fn refuse_snapshot(data: &mut Data, fault: &RdbFault) {
    let keeps_data = data.has_quirk(Quirk::ChecksSnapshotFirst) || keeps_old_keyspace(data);
    if !keeps_data {
        data.store.clear();
        data.forget_version();
        clients::touch_all(data);
        // What other replicas have does not continue from here any more (`replicationAttachToNewMaster`).
        source::disconnect_replicas(data);
        data.replication.backlog = None;
    }
    let keys = data.store.len() as u64;
    let error = fault.to_string().into();
    data.note(Fact::SnapshotRefused { error, keys });
    give_up(data);
}

/// Replaces the keyspace by the snapshot of the master.
pub(crate) fn load(node: &mut Node, snapshot: &Snapshot) {
    let came_as_file = !loads_while_receiving(&node.data);
    let Some((id, offset)) = node
        .data
        .replication
        .follower
        .as_mut()
        .and_then(|follower| follower.incoming.take())
    else {
        return;
    };
    source::disconnect_replicas(&mut node.data);
    clients::touch_all(&mut node.data);
    node.data.store.load(&snapshot.entries);
    node.data.store.cold_bytes = snapshot.cold_bytes;
    scripts::load_libraries(&mut node.data, &snapshot.libraries);
    slot_migration::load_imports(&mut node.data, &snapshot.imports);
    let restarts_aof = node.data.persistence.appends();
    let keeps_history = node.data.has_bug(Bug::KeepsOldHistory);
    let replication = &mut node.data.replication;
    let previous = std::mem::replace(&mut replication.id, id);
    if keeps_history {
        (replication.previous_id, replication.forked_at) = (previous, Some(u64::MAX));
    } else {
        replication.forget_previous_id();
    }
    replication.offset = offset;
    replication.has_history = true;
    replication.backlog = Some(Backlog::new(
        offset,
        node.data.config.repl_backlog_size_bytes,
    ));
    node.cluster.copied_data();
    node.cluster
        .load_open_slots(&mut node.data, &snapshot.open_slots);
    connected(&mut node.data);
    send_ack(&mut node.data);
    let keys = node.data.store.len() as u64;
    node.data.note(Fact::FullResyncDone { id, offset, keys });
    (node.data).set_version(snapshot.stream_digest, KeyspaceChange::Copied);
    if came_as_file {
        persistence::keep_received_snapshot(&mut node.data);
    }
    if restarts_aof {
        persistence::sync_began(&mut node.data);
    }
    let follower = node.data.replication.follower.as_mut();
    let early = follower.map(|follower| std::mem::take(&mut follower.early));
    for (command, wire_len) in early.unwrap_or_default() {
        take(node, command, wire_len);
    }
}

fn connected(data: &mut Data) {
    let now_s = data.unix_s();
    data.replication.down_since_s = 0;
    data.replication.unfinished_copies = 0;
    if let Some(follower) = &mut data.replication.follower {
        follower.state = LinkState::Connected;
        follower.is_refused = false;
        follower.last_interaction_s = now_s;
        follower.in_sync_since_s.get_or_insert(now_s);
    }
}

/// Handles a command of the stream. A transaction is applied only after it has arrived completely,
/// so that clients never read a part of it and a resync never begins in its middle.
fn take(node: &mut Node, command: CommandLine, wire_len: usize) {
    let Some(follower) = &mut node.data.replication.follower else {
        return;
    };
    if follower.state == LinkState::Transfer {
        follower.early.push((command, wire_len));
        return;
    }
    // After a snapshot that this replica could not read, the stream may already be in its buffer.
    if follower.state != LinkState::Connected {
        return;
    }
    let is = |name: &[u8]| matches!(&*command, [word] if word.eq_ignore_ascii_case(name));
    match &mut follower.transaction {
        None if is(b"multi") => follower.transaction = Some(vec![(command, wire_len)]),
        None => apply(node, command, wire_len),
        Some(held) => {
            let is_whole = is(b"exec");
            held.push((command, wire_len));
            if is_whole {
                let commands = follower.transaction.take().unwrap_or_default();
                apply_all(node, commands);
            }
        }
    }
}

/// Applies a transaction, or nothing of it if one of its commands is missing.
fn apply_all(node: &mut Node, commands: Vec<(CommandLine, usize)>) {
    let engine = node.data.config.engine;
    let mut lines = commands.iter().map(|(command, _)| command);
    if let Some(missing) = lines.find_map(|command| commands::missing(engine, command)) {
        stop_following(&mut node.data, missing);
        return;
    }
    for (command, wire_len) in commands {
        apply(node, command, wire_len);
    }
}

/// The modelled server has a command of the stream, and redrill does not. The replica stays where it is: if it passed
/// over the command, it would seem to have the same data as its master.
fn stop_following(data: &mut Data, missing: String) {
    if data.replication.missing.as_ref() != Some(&missing) {
        let line = format!(
            "The master replicates {missing}, which redrill does not support. This replica cannot follow it any more"
        );
        data.log(LogLevel::Warning, line);
        data.replication.missing = Some(missing);
    }
    data.replication.down_since_s = data.unix_s();
    data.note(Fact::MasterLinkLost);
    give_up(data);
}

fn apply(node: &mut Node, command: CommandLine, wire_len: usize) {
    let is_get_ack = command.len() >= 2
        && command[0].eq_ignore_ascii_case(b"REPLCONF")
        && command[1].eq_ignore_ascii_case(b"GETACK");
    let skipped = node.data.has_bug(Bug::SkipsStream)
        && (node.data.replication.offset / wire_len.max(1) as u64) % 100 == 99;
    if commands::is_reset(&command) {
        (node.data).note(Fact::crashed_in("clientHasPendingReplies"));
        node.data.exit();
        return;
    }
    if !is_get_ack && !skipped {
        let spec = match commands::apply_from_master(node, &command) {
            Ok(spec) => spec,
            Err(missing) => {
                stop_following(&mut node.data, missing);
                return;
            }
        };
        if let Some(follower) = &mut node.data.replication.follower {
            follower.last_command = spec;
        }
        node.data.advance_version(&command);
    }
    // The answer does not include the request itself. So a master that shuts down waits for the next periodic one.
    if is_get_ack {
        send_ack(&mut node.data);
    }
    if skipped {
        node.data.replication.offset += wire_len as u64;
    } else {
        source::relay(&mut node.data, command, wire_len);
    }
}

/// The connection was lost (`replicationHandleMasterDisconnection`). We reconnect at once, while
/// the master's backlog still contains what is missing.
fn lost(data: &mut Data, state: LinkState) {
    if state == LinkState::Connected {
        data.replication.down_since_s = data.unix_s();
        data.note(Fact::MasterLinkLost);
        connect(data);
    } else {
        set_state(data, LinkState::Connect);
    }
}

/// Ends the link to the master, as `CLIENT KILL` asks. The replica reconnects at once.
pub(crate) fn close_master_link(data: &mut Data) {
    data.outbox.push(Action::CloseMaster);
    lost(data, LinkState::Connected);
}

fn refused(data: &mut Data) {
    if let Some(follower) = &mut data.replication.follower {
        follower.is_refused = true;
    }
    give_up(data);
}

fn give_up(data: &mut Data) {
    data.outbox.push(Action::CloseMaster);
    set_state(data, LinkState::Connect);
}

/// The replica's part of `replicationCron`.
pub(super) fn cron(data: &mut Data) {
    let (now_s, timeout_s) = (data.unix_s(), data.config.repl_timeout_s);
    let Some(follower) = &data.replication.follower else {
        return;
    };
    match follower.state {
        LinkState::Connect => connect(data),
        LinkState::Connected => {
            if now_s - follower.last_interaction_s > timeout_s {
                close_master_link(data);
            }
        }
        LinkState::Connecting
        | LinkState::Greeted
        | LinkState::Authenticating
        | LinkState::Introduced(_)
        | LinkState::Asked
        | LinkState::Transfer => {
            if now_s - follower.last_progress_s > timeout_s {
                data.outbox.push(Action::CloseMaster);
                connect(data);
            }
        }
    }
    if data.replication.link_up() {
        send_ack(data);
    }
}

fn send_ack(data: &mut Data) {
    let offset = data.replication.offset.to_string();
    send(data, &["REPLCONF", "ACK", &offset]);
}

fn send(data: &mut Data, words: &[&str]) {
    let command = words
        .iter()
        .map(|word| Word::copy_from_slice(word.as_bytes()))
        .collect();
    data.outbox
        .push(Action::ToMaster(ToMaster::Command(command)));
}

fn set_state(data: &mut Data, state: LinkState) {
    if let Some(follower) = &mut data.replication.follower {
        follower.state = state;
    }
}
