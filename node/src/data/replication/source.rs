//! The master's side of replication: attaches replicas, sends them the stream, and counts their
//! acknowledgements.

use std::sync::Arc;

use redrill_cluster::{Bug, ClientId, Fact, Quirk, ReplicationId};

use crate::word::Word;

use super::backlog::Backlog;
use super::copies;
use super::idle;
use super::transfer::{self, Transfer};
use super::{LinkState, Replication, advance};
use crate::contract::action::{Action, FullResync, SnapshotMark, ToReplica};
use crate::contract::input::{CommandLine, Snapshot};
use crate::contract::reply::Reply;
use crate::data::Data;
use crate::data::clients;
use crate::data::cold;
use crate::formats::rdb::Version;
use crate::formats::resp::{command_len, string_to_i64};
use crate::node::Node;

/// An attached replica, or a client that has announced itself as one.
#[derive(Clone, Debug)]
pub(crate) struct Replica {
    pub(crate) state: ReplicaState,
    /// The client port it announced.
    pub(crate) port: u16,
    /// The address it announced, if any.
    pub(crate) announced_ip: Option<Box<str>>,
    /// The highest offset it acknowledged.
    pub(crate) acknowledged: u64,
    /// When it last sent an acknowledgement, Unix s.
    pub(crate) acknowledged_s: i64,
    /// Whether it accepts a snapshot of unknown length that ends with a mark (`SLAVE_CAPA_EOF`).
    takes_mark: bool,
    /// Whether it keeps the stream during a full copy.
    pub(super) buffers_stream: bool,
    /// Whether it used `SYNC`, to which the snapshot is the only reply (`CLIENT_PRE_PSYNC`).
    is_plain: bool,
    /// Whether it wants only a snapshot, without the stream (`rdb-only`).
    wants_no_stream: bool,
    /// Whether it wants a snapshot without keys (`rdb-filter-only`). That leaves only functions.
    wants_no_keys: bool,
    /// Whether the stream begins only after its first acknowledgement
    /// (`repl_start_cmd_stream_on_ack`).
    pub(super) is_held: bool,
    /// The major version that it announced; 0 if it is older than Valkey 8.0.
    major_version: u32,
    /// The full resync that it waits for.
    pub(super) transfer: Option<Box<Transfer>>,
}

/// The progress of a replica's synchronization.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ReplicaState {
    /// It has only announced itself (`REPLCONF`).
    Introduced,
    /// It has been waiting for a snapshot since this time, Unix s.
    WaitsForSnapshot(i64),
    /// It receives a snapshot.
    Receives,
    /// It receives the stream.
    Online,
}

impl Replica {
    const fn new() -> Self {
        Self {
            state: ReplicaState::Introduced,
            port: 0,
            announced_ip: None,
            acknowledged: 0,
            acknowledged_s: 0,
            takes_mark: false,
            buffers_stream: false,
            is_plain: false,
            wants_no_stream: false,
            wants_no_keys: false,
            is_held: false,
            major_version: 0,
            transfer: None,
        }
    }

    /// Whether it has asked for a sync, and so counts as a replica.
    pub(crate) fn is_attached(&self) -> bool {
        self.state != ReplicaState::Introduced
    }
}

/// Adds a command to the stream, but not to the append-only file (`replicationFeedSlaves`).
pub(crate) fn feed_replicas(data: &mut Data, command: impl Into<CommandLine>) {
    let replication = &mut data.replication;
    if replication.follower.is_some() {
        return;
    }
    let nobody_listens =
        replication.backlog.is_none() && !replication.replicas.values().any(Replica::is_attached);
    if nobody_listens {
        if data.persistence.appends() && data.has_quirk(Quirk::CountsUnsentWrites) {
            data.replication.offset += 1;
        }
        return;
    }
    replication.fed_s = data.now.wall.0.div_euclid(1000);
    if replication.needs_select {
        replication.needs_select = false;
        feed(data, ["SELECT", "0"].map(Word::from).into());
    }
    feed(data, command.into());
}

/// Sends a command of the stream to the attached replicas and adds it to the backlog. On a replica,
/// the command comes from its own master.
pub(super) fn relay(data: &mut Data, command: CommandLine, wire_len: usize) {
    for (&client, replica) in &mut data.replication.replicas {
        let is_kept = match &mut replica.transfer {
            Some(transfer) => transfer.keeps(&command),
            None => replica.state != ReplicaState::Online,
        };
        if !is_kept {
            data.outbox.push(Action::ToReplica {
                client,
                what: ToReplica::Stream(Arc::clone(&command)),
            });
        }
    }
    // We move the command instead of cloning the `Arc` again: updating the reference count costs
    // more than everything else here.
    advance(&mut data.replication, command, wire_len);
}

fn feed(data: &mut Data, command: CommandLine) {
    let wire_len = command_len(&command);
    relay(data, command, wire_len);
}

/// Number of replicas that acknowledged `offset` (`replicationCountAcksByOffset`).
pub(crate) fn acknowledged_by(data: &Data, offset: u64) -> u16 {
    let online = data
        .replication
        .replicas
        .values()
        .filter(|replica| replica.state == ReplicaState::Online);
    online
        .filter(|replica| replica.acknowledged >= offset)
        .count() as u16
}

/// Number of replicas that acknowledge in time, as of the last count.
pub(crate) const fn good_replicas(data: &Data) -> u16 {
    data.replication.good_replicas
}

/// Asks the replicas for their offsets at the end of the turn.
pub(crate) const fn request_acks(data: &mut Data) {
    data.replication.wants_acks = true;
}

pub(super) fn ask_for_acks(data: &mut Data) {
    if data.replication.wants_acks && !clients::writes_paused(data) {
        data.replication.wants_acks = false;
        feed_replicas(data, ["REPLCONF", "GETACK", "*"].map(Word::from));
    }
}

/// Asks the replicas for their offsets at once, before a pause begins (`sendGetackToReplicas`).
pub(crate) fn ask_for_acks_now(data: &mut Data) {
    if !clients::writes_paused(data) {
        feed_replicas(data, ["REPLCONF", "GETACK", "*"].map(Word::from));
    }
}

/// `PSYNC` and `SYNC`. The answer is sent as [`ToReplica`]; only errors are returned.
pub(crate) fn psync(node: &mut Node, client: ClientId, arguments: &[Word]) -> Option<Reply> {
    if node.data.replication.is_replica(client) {
        return None;
    }
    if node
        .data
        .replication
        .follower
        .as_ref()
        .is_some_and(|follower| follower.state != LinkState::Connected)
    {
        return Some(Reply::error(
            "NOMASTERLINK Can't SYNC while not connected with my master",
        ));
    }
    let now_s = node.data.unix_s();
    let replica = node
        .data
        .replication
        .replicas
        .entry(client)
        .or_insert_with(Replica::new);
    replica.acknowledged_s = now_s;
    replica.is_plain = arguments.is_empty();
    if let [id, next] = arguments {
        let Some(next) = std::str::from_utf8(next)
            .ok()
            .and_then(|text| text.parse::<i64>().ok())
        else {
            return Some(Reply::error("ERR value is not an integer or out of range"));
        };
        if let Some(next) = u64::try_from(next)
            .ok()
            .filter(|&next| continues(&node.data.replication, id, next))
        {
            resume(&mut node.data, client, next);
            return None;
        }
        if id.as_ref() != b"?" {
            node.data.replication.refused_partial_syncs += 1;
        }
    }
    node.data.replication.full_syncs += 1;
    if node.data.replication.backlog.is_none() {
        start_history(&mut node.data);
    }
    set_state(
        &mut node.data,
        client,
        ReplicaState::WaitsForSnapshot(now_s),
    );
    if copies::begins_at_once(&node.data) {
        cold::fork(&mut node.data);
        send_snapshot(node, client);
    }
    None
}

/// Whether a replica with history `id` can continue with the byte `next` of this stream
/// (`masterTryPartialResynchronization`).
fn continues(replication: &Replication, id: &[u8], next: u64) -> bool {
    let Ok(id) = ReplicationId::from_hex(&id.to_ascii_lowercase()) else {
        return false;
    };
    let same = id == replication.id;
    let ancestor =
        id == replication.previous_id && replication.forked_at.is_some_and(|fork| next <= fork);
    let held = replication
        .backlog
        .as_ref()
        .is_some_and(|backlog| backlog.from(next).is_some());
    (same || ancestor) && (held || replication.forked_at == Some(u64::MAX))
}

fn resume(data: &mut Data, client: ClientId, next: u64) {
    data.replication.partial_syncs += 1;
    set_state(data, client, ReplicaState::Online);
    let id = data.replication.id;
    data.outbox.push(Action::ToReplica {
        client,
        what: ToReplica::Continue { id },
    });
    if let Some(backlog) = &data.replication.backlog {
        for command in backlog.from(next).into_iter().flatten() {
            data.outbox.push(Action::ToReplica {
                client,
                what: ToReplica::Stream(Arc::clone(command)),
            });
        }
    }
    attached(data, client, false);
}

/// Starts a new history when the first replica attaches. Before that, a master does not count its
/// stream.
fn start_history(data: &mut Data) {
    if data.replication.follower.is_none() {
        data.replication.id = data.random.names.replication_id();
        data.replication.previous_id = ReplicationId::ZERO;
        data.replication.forked_at = None;
    }
    let limit_bytes = data.config.repl_backlog_size_bytes;
    data.replication.backlog = Some(Backlog::new(data.replication.offset, limit_bytes));
}

fn send_snapshot(node: &mut Node, client: ClientId) {
    let replication = &mut node.data.replication;
    replication.needs_select = true;
    let (id, offset, stream_digest) = (replication.id, replication.offset, node.data.version);
    let is_diskless = node.data.config.repl_diskless_sync;
    let open_slots = node.cluster.open_slots();
    let Some(replica) = node.data.replication.replicas.get_mut(&client) else {
        return;
    };
    replica.buffers_stream &= is_diskless;
    let has_mark = replica.takes_mark && is_diskless && !replica.buffers_stream;
    let mark = has_mark.then(|| snapshot_mark(id, offset, client));
    replica.is_held = has_mark || replica.buffers_stream;
    let version = Version::for_replica(node.data.config.engine, replica.major_version);
    let closes = replica.wants_no_stream;
    let entries = if replica.wants_no_keys {
        Arc::default()
    } else {
        node.data.store.snapshot()
    };
    let resync = Box::new(FullResync {
        announced: !replica.is_plain,
        closes,
        id,
        offset,
        snapshot: Snapshot {
            version,
            entries,
            stream_digest,
            open_slots,
            imports: node.data.slot_migrations.imports(),
            libraries: node.data.scripts.libraries.sources(),
            cold_bytes: node.data.store.cold_bytes,
        },
        mark,
    });
    let takes_us = cold::save_time_us(&node.data);
    if takes_us > 0 {
        transfer::begin(&mut node.data, client, resync, takes_us);
        return;
    }
    let what = ToReplica::FullResync(resync);
    set_state(&mut node.data, client, ReplicaState::Online);
    node.data.outbox.push(Action::ToReplica { client, what });
    if closes {
        disconnect(&mut node.data, client);
    } else {
        attached(&mut node.data, client, true);
        let replica = node.data.replication.replicas.get(&client);
        if replica.is_some_and(|replica| !replica.is_held) {
            stream_begins(&mut node.data);
        }
    }
}

/// The last major version whose replicas reject `CLUSTER SETSLOT` in the stream. Upstream compares
/// with 7.2.255.
const LAST_WITHOUT_SET_SLOT: u32 = 7;

/// Number of attached replicas that accept `CLUSTER SETSLOT` from the stream.
pub(crate) fn set_slot_takers(data: &Data) -> usize {
    let replicas = data.replication.replicas.values();
    replicas
        .filter(|replica| replica.state == ReplicaState::Online)
        .filter(|replica| replica.major_version > LAST_WITHOUT_SET_SLOT)
        .count()
}

/// The mark that ends a snapshot: 40 pseudo-random digits, which no snapshot contains in practice.
fn snapshot_mark(id: ReplicationId, offset: u64, client: ClientId) -> SnapshotMark {
    let mut seed = offset ^ client.0.rotate_left(32);
    let mut bytes = [0; 20];
    for part in bytes.chunks_mut(8) {
        seed = xxhash_rust::xxh3::xxh3_64_with_seed(&id.0, seed);
        part.copy_from_slice(&seed.to_le_bytes()[..part.len()]);
    }
    ReplicationId(bytes).to_hex()
}

pub(super) fn attached(data: &mut Data, client: ClientId, full: bool) {
    let port = data
        .replication
        .replicas
        .get(&client)
        .map_or(0, |replica| replica.port);
    data.note(Fact::ReplicaAttached { port, full });
    count_good_replicas(data);
}

pub(super) fn set_state(data: &mut Data, client: ClientId, state: ReplicaState) {
    if let Some(replica) = data.replication.replicas.get_mut(&client) {
        replica.state = state;
    }
}

/// `REPLCONF`. Returns `None` if it is not answered.
pub(crate) fn replconf(data: &mut Data, client: ClientId, arguments: &[Word]) -> Option<Reply> {
    if !arguments.len().is_multiple_of(2) {
        return Some(Reply::error("ERR syntax error"));
    }
    for [option, value] in arguments.as_chunks().0 {
        let text = String::from_utf8_lossy(value);
        match option.to_ascii_lowercase().as_slice() {
            b"listening-port" => match text.parse() {
                Ok(port) => introduce(data, client).port = port,
                Err(_) => return Some(Reply::error("ERR value is not an integer or out of range")),
            },
            b"ip-address" => introduce(data, client).announced_ip = Some(text.into()),
            b"capa" if text == copies::BUFFERS_STREAM => {
                introduce(data, client).buffers_stream = copies::streams_meanwhile(data);
            }
            // Other capabilities make no difference here.
            b"capa" => introduce(data, client).takes_mark |= value.eq_ignore_ascii_case(b"eof"),
            b"rdb-only" => match string_to_i64(value) {
                Some(only) => introduce(data, client).wants_no_stream = only == 1,
                None => return Some(Reply::error("ERR value is not an integer or out of range")),
            },
            b"rdb-filter-only" => {
                introduce(data, client).wants_no_keys = true;
                let unknown = |filter: &&str| !filter.eq_ignore_ascii_case("functions");
                if let Some(filter) = text.split_whitespace().find(unknown) {
                    return Some(Reply::Error(
                        format!("ERR Unsupported rdb-filter-only option: {filter}").into(),
                    ));
                }
            }
            b"version" if data.has_quirk(Quirk::ReplicatesSetSlot) => {
                let major = text.split('.').next().and_then(|major| major.parse().ok());
                introduce(data, client).major_version = major.unwrap_or(0);
            }
            b"ack" => {
                acknowledge(data, client, &text);
                return None;
            }
            b"getack" => return None,
            _ => {
                let option = String::from_utf8_lossy(option);
                return Some(Reply::Error(
                    format!("ERR Unrecognized REPLCONF option: {option}").into(),
                ));
            }
        }
    }
    Some(Reply::OK)
}

fn introduce(data: &mut Data, client: ClientId) -> &mut Replica {
    data.replication
        .replicas
        .entry(client)
        .or_insert_with(Replica::new)
}

/// An attached replica has sent an empty line.
pub(crate) fn is_alive(data: &mut Data, client: ClientId) {
    let now_s = data.unix_s();
    if let Some(replica) = data.replication.replicas.get_mut(&client) {
        replica.acknowledged_s = now_s;
    }
}

fn acknowledge(data: &mut Data, client: ClientId, text: &str) {
    let now_s = data.unix_s();
    if let (Some(replica), Ok(offset)) = (
        data.replication.replicas.get_mut(&client),
        text.parse::<u64>(),
    ) {
        replica.acknowledged = replica.acknowledged.max(offset);
        replica.acknowledged_s = now_s;
        if std::mem::take(&mut replica.is_held) {
            let what = ToReplica::Release;
            data.outbox.push(Action::ToReplica { client, what });
            transfer::send_stream(data, client);
            stream_begins(data);
        }
    }
}

/// The connection of a replica ended.
pub(crate) fn replica_closed(data: &mut Data, client: ClientId) {
    if data
        .replication
        .replicas
        .remove(&client)
        .is_some_and(|replica| replica.is_attached())
    {
        count_good_replicas(data);
    }
}

/// Disconnects all replicas, which then reconnect and resync (`disconnectSlaves`).
pub(super) fn disconnect_replicas(data: &mut Data) {
    let attached = data
        .replication
        .replicas
        .iter()
        .filter(|(_, replica)| replica.is_attached());
    for client in attached.map(|(&client, _)| client).collect::<Vec<_>>() {
        disconnect(data, client);
    }
}

pub(super) fn disconnect(data: &mut Data, client: ClientId) {
    data.replication.replicas.remove(&client);
    clients::closed(data, client);
    data.outbox.push(Action::CloseClient { client });
    count_good_replicas(data);
}

/// The master's part of `replicationCron`.
pub(super) fn cron(node: &mut Node) {
    let any_attached = node
        .data
        .replication
        .replicas
        .values()
        .any(Replica::is_attached);
    idle::free_unused_backlog(&mut node.data, any_attached);
    if any_attached && idle::is_ping_due(&node.data) {
        let hand_over = node.cluster.is_in_manual_failover()
            && clients::writes_paused(&node.data)
            && !node.data.has_bug(Bug::PingsWhilePaused);
        if !hand_over && node.data.replication.follower.is_none() {
            ping_replicas(&mut node.data);
        }
    }
    transfer::keep_alive(&mut node.data);
    drop_silent_replicas(&mut node.data);
    let waiting: Vec<(ClientId, i64)> = (node.data.replication.replicas.iter())
        .filter_map(|(&client, replica)| match replica.state {
            ReplicaState::WaitsForSnapshot(since_s) => Some((client, since_s)),
            ReplicaState::Introduced | ReplicaState::Receives | ReplicaState::Online => None,
        })
        .collect();
    if copies::is_due(&node.data, &waiting) {
        cold::fork(&mut node.data);
        for (client, _) in waiting {
            send_snapshot(node, client);
        }
    }
    count_good_replicas(&mut node.data);
}

/// Adds a `PING` to the stream. It does not depend on the selected database, so it needs no `SELECT`.
fn ping_replicas(data: &mut Data) {
    let needs_select = std::mem::take(&mut data.replication.needs_select);
    feed_replicas(data, [Word::from_static(b"PING")]);
    data.replication.needs_select = needs_select;
}

/// A replica gets the stream after its snapshot from now on (`replicaStartCommandStream`).
pub(super) fn stream_begins(data: &mut Data) {
    if data.replication.offset == 0 && data.has_quirk(Quirk::PingsNewReplica) {
        ping_replicas(data);
    }
}

fn drop_silent_replicas(data: &mut Data) {
    let (now_s, timeout_s) = (data.unix_s(), data.config.repl_timeout_s);
    let silent: Vec<ClientId> = (data.replication.replicas.iter())
        .filter(|(_, replica)| {
            replica.state == ReplicaState::Online && now_s - replica.acknowledged_s > timeout_s
        })
        .map(|(&client, _)| client)
        .collect();
    for client in silent {
        disconnect(data, client);
    }
}

/// `refreshGoodSlavesCount`
pub(crate) fn count_good_replicas(data: &mut Data) {
    let (wanted, max_lag_s) = (
        data.config.min_replicas_to_write,
        data.config.min_replicas_max_lag_s,
    );
    if wanted == 0 || max_lag_s == 0 {
        return;
    }
    let now_s = data.unix_s();
    let online = data
        .replication
        .replicas
        .values()
        .filter(|replica| replica.state == ReplicaState::Online);
    let good = online
        .filter(|replica| now_s - replica.acknowledged_s <= max_lag_s)
        .count() as u16;
    let before = std::mem::replace(&mut data.replication.good_replicas, good);
    if (before >= wanted) != (good >= wanted) {
        data.note(Fact::GoodReplicas {
            count: good,
            enough: good >= wanted,
        });
    }
}
