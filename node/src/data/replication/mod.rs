//! Replication: the stream of commands from a master to its replicas, and its offsets.
//!
//! A history id names a stream, and an offset in bytes is a position in it. `source` is the
//! master's side, `follower` the replica's.

mod backlog;
mod copies;
mod effects;
mod follower;
mod idle;
mod source;
mod transfer;

use std::net::SocketAddr;

use litemap::LiteMap;
use redrill_cluster::{ClientId, Fact, KeyspaceChange, ReplicationId};

use crate::contract::action::Action;
use crate::contract::input::CommandLine;
use crate::data::Data;
use crate::data::clients;
use crate::data::commands::Spec;
use crate::node::Node;

use self::backlog::Backlog;
pub(crate) use self::effects::{
    begin_script, begin_transaction, end_script, end_transaction, propagate, set_targets,
};
pub(crate) use self::follower::{
    LinkState, authentication, begin_loading, close_master_link, exits_without_master,
    forget_history, from_master, keeps_old_keyspace, load, loads_while_receiving, refuse_snapshot,
};
pub(crate) use self::source::{
    Replica, ReplicaState, acknowledged_by, ask_for_acks_now, count_good_replicas, feed_replicas,
    good_replicas, is_alive, psync, replconf, replica_closed, request_acks, set_slot_takers,
};

pub(crate) use self::transfer::cron as transfer_cron;

/// The replication state of a node, as master or replica.
#[derive(Debug)]
pub(crate) struct Replication {
    id: ReplicationId,
    /// The history from which this one forked (`replid2`).
    previous_id: ReplicationId,
    /// The first offset that this history does not share with `previous_id`
    /// (`second_replid_offset`).
    forked_at: Option<u64>,
    /// Bytes produced (master) or applied (replica).
    offset: u64,
    /// On a replica: the last command of the master that redrill does not support.
    missing: Option<String>,
    /// On a replica: whether `id` and `offset` are a position in a master's history, from which a
    /// partial resync can continue (`master` or `cached_master` is set).
    has_history: bool,
    /// Whether the next master has another history, so that the sync with it is a full one.
    needs_all: bool,
    backlog: Option<Backlog>,
    replicas: LiteMap<ClientId, Replica>,
    /// The commands that a running transaction adds to the stream as a whole.
    transaction: Option<effects::Pending>,
    follower: Option<follower::Follower>,
    /// Since when the link to the master has been down, Unix s; 0 if it was never up.
    down_since_s: i64,
    /// Whether a `SELECT` must precede the next command in the stream (`slaveseldb == -1`).
    needs_select: bool,
    wants_acks: bool,
    /// When something was last added to the stream, Unix s (`repl_stream_lastio`).
    fed_s: i64,
    /// When a replica was last attached, Unix s (`repl_no_slaves_since`).
    had_replicas_s: i64,
    /// Full copies that this replica has begun since it was last in sync.
    pub(crate) unfinished_copies: u16,
    good_replicas: u16,
    cron_loops: u64,
    pub(crate) full_syncs: u64,
    pub(crate) partial_syncs: u64,
    pub(crate) refused_partial_syncs: u64,
}

/// The link of a replica that is in sync with its master.
#[derive(Debug)]
pub(crate) struct MasterLink {
    pub(crate) address: SocketAddr,
    /// Unix s
    pub(crate) since_s: i64,
    /// When data last arrived, Unix s.
    pub(crate) last_interaction_s: i64,
    /// The last command of the stream.
    pub(crate) last_command: Option<&'static Spec>,
}

impl Replication {
    /// Whether propagated commands are being collected: see [`begin_transaction`].
    pub(crate) const fn is_in_transaction(&self) -> bool {
        self.transaction.is_some()
    }

    /// Only replicas with the current id can resync partially (`clearReplicationId2`).
    pub(crate) const fn forget_previous_id(&mut self) {
        (self.previous_id, self.forked_at) = (ReplicationId::ZERO, None);
    }

    pub(crate) const fn new(id: ReplicationId, now_s: i64) -> Self {
        Self {
            id,
            previous_id: ReplicationId::ZERO,
            forked_at: None,
            offset: 0,
            missing: None,
            has_history: false,
            needs_all: false,
            backlog: None,
            replicas: LiteMap::new(),
            transaction: None,
            follower: None,
            down_since_s: 0,
            unfinished_copies: 0,
            needs_select: true,
            wants_acks: false,
            fed_s: now_s,
            had_replicas_s: now_s,
            good_replicas: 0,
            cron_loops: 0,
            full_syncs: 0,
            partial_syncs: 0,
            refused_partial_syncs: 0,
        }
    }

    pub(crate) const fn id(&self) -> ReplicationId {
        self.id
    }

    /// The replication position that a snapshot on disk records, if a replica could continue from
    /// it (`rdbPopulateSaveInfo`).
    pub(crate) const fn saved_position(&self) -> Option<(ReplicationId, u64)> {
        let is_fed = self.follower.is_none() && self.backlog.is_some();
        if is_fed || self.has_history {
            Some((self.id, self.offset))
        } else {
            None
        }
    }

    /// The history from which this one forked, and the first offset that they do not share.
    pub(crate) fn previous(&self) -> (ReplicationId, Option<u64>) {
        (self.previous_id, self.forked_at)
    }

    /// `master_repl_offset`
    pub(crate) const fn own_offset(&self) -> u64 {
        self.offset
    }

    /// Bytes of its master's stream that a replica applied; 0 without a history
    /// (`replicationGetSlaveOffset`).
    pub(crate) const fn applied_offset(&self) -> u64 {
        if self.has_history { self.offset } else { 0 }
    }

    /// Whether a replica's link to its master is up and in sync.
    pub(crate) fn link_up(&self) -> bool {
        self.link_state() == Some(LinkState::Connected)
    }

    /// Whether the master has refused the replica's last attempt because of the password.
    pub(crate) fn is_refused(&self) -> bool {
        self.follower.as_ref().is_some_and(|it| it.is_refused)
    }

    /// The state of a replica's link to its master; `None` on a master.
    pub(crate) fn link_state(&self) -> Option<LinkState> {
        self.follower.as_ref().map(|follower| follower.state)
    }

    /// The link to the master, if it is up and in sync.
    pub(crate) fn master_link(&self) -> Option<MasterLink> {
        let follower = self.follower.as_ref()?;
        (follower.state == LinkState::Connected).then(|| MasterLink {
            address: follower.to,
            since_s: follower.in_sync_since_s.unwrap_or_default(),
            last_interaction_s: follower.last_interaction_s,
            last_command: follower.last_command,
        })
    }

    /// The address of the replicated master, and when data last arrived from it, Unix s.
    pub(crate) fn master(&self) -> Option<(SocketAddr, i64)> {
        self.follower
            .as_ref()
            .map(|follower| (follower.to, follower.last_interaction_s))
    }

    /// Since when the link to the master has been down, Unix s; 0 if it was never up.
    pub(crate) const fn down_since_s(&self) -> i64 {
        self.down_since_s
    }

    /// The attached replicas, and clients that have announced themselves as replicas.
    pub(crate) fn replicas(&self) -> impl Iterator<Item = (ClientId, &Replica)> {
        self.replicas
            .iter()
            .map(|(&client, replica)| (client, replica))
    }

    /// Whether a client is an attached replica.
    pub(crate) fn is_replica(&self, client: ClientId) -> bool {
        self.replicas.get(&client).is_some_and(Replica::is_attached)
    }

    /// The client port that a replica announced; `None` if the client is no replica.
    pub(crate) fn replica_port(&self, client: ClientId) -> Option<u16> {
        self.replicas.get(&client).map(|replica| replica.port)
    }

    /// Changes the size limit of the backlog (`resizeReplicationBacklog`).
    pub(crate) fn resize_backlog(&mut self, limit_bytes: u64) {
        if let Some(backlog) = &mut self.backlog {
            backlog.resize(limit_bytes);
        }
    }

    /// The first offset and the length of the backlog in bytes, if there is one.
    pub(crate) fn backlog(&self) -> Option<(u64, u64)> {
        self.backlog
            .as_ref()
            .map(|backlog| (backlog.first_offset(), backlog.len_bytes()))
    }
}

/// Continues the history that is recorded in a loaded file. A replica continues it under the same
/// id. A master continues under a new id, and replicas with the old id can still resync partially
/// (`loadDataFromDisk`).
pub(crate) fn restore(node: &mut Node, id: ReplicationId, offset: u64) {
    let is_master = node.cluster.myself().is_master();
    let limit_bytes = node.data.config.repl_backlog_size_bytes;
    let replication = &mut node.data.replication;
    replication.offset = offset;
    if is_master {
        replication.previous_id = id;
        replication.forked_at = Some(offset + 1);
        replication.backlog = Some(Backlog::new(offset, limit_bytes));
        let changed = Fact::ReplicationIdChanged {
            id: replication.id,
            previous: Box::new(id),
            offset,
        };
        node.data.note(changed);
    } else {
        replication.id = id;
        replication.has_history = true;
    }
}

/// The maximum age of a replica's data, s: the time since it last heard from its master.
pub(crate) fn data_age_s(data: &Data) -> i64 {
    match &data.replication.follower {
        Some(follower) if follower.state == LinkState::Connected => {
            data.unix_s() - follower.last_interaction_s
        }
        Some(_) | None => data.unix_s() - data.replication.down_since_s,
    }
}

/// Starts to replicate a master (`replicationSetMaster`).
pub(crate) fn set_master(data: &mut Data, master: SocketAddr) {
    let needs_all = std::mem::take(&mut data.replication.needs_all);
    if data.replication.follower.is_none() && !needs_all {
        // A master that becomes a replica may continue from its own position by a partial resync.
        data.replication.has_history = true;
    }
    clients::redirect_blocked(data);
    data.scripts.forget_master();
    follower::follow(data, master);
}

/// Forgets the position in the history, so that the next sync is a full one (`replicationDiscardCachedMaster`).
pub(crate) const fn forget_offset(data: &mut Data) {
    data.replication.has_history = false;
    data.replication.needs_all = true;
}

/// Stops replicating. The node continues the history under a new id (`replicationUnsetMaster`).
pub(crate) fn unset_master(data: &mut Data) {
    if data.replication.follower.take().is_none() {
        return;
    }
    data.outbox.push(Action::CloseMaster);
    data.scripts.forget_master();
    let id = data.random.names.replication_id();
    let replication = &mut data.replication;
    let previous = std::mem::replace(&mut replication.id, id);
    replication.previous_id = previous;
    replication.forked_at = Some(replication.offset + 1);
    replication.has_history = false;
    replication.needs_select = true;
    replication.down_since_s = 0;
    let offset = replication.offset;
    data.note(Fact::ReplicationIdChanged {
        id,
        previous: Box::new(previous),
        offset,
    });
    data.set_version(data.version, KeyspaceChange::Released);
    // Replicas must learn the new id: they reconnect at once and resync partially.
    source::disconnect_replicas(data);
    clients::redirect_blocked(data);
}

/// Changes to a new history id that no replica knows, so that every replica needs a full resync
/// (`changeReplicationId`, `clearReplicationId2`).
pub(crate) fn change_id(data: &mut Data) {
    let id = data.random.names.replication_id();
    let replication = &mut data.replication;
    replication.id = id;
    replication.forget_previous_id();
}

/// `replicationCron`, once a second.
pub(crate) fn cron(node: &mut Node) {
    follower::cron(&mut node.data);
    follower::load_downloaded(node);
    source::cron(node);
    node.data.replication.cron_loops += 1;
}

/// The end of a turn: asks replicas for acknowledgements.
pub(crate) fn turn_end(data: &mut Data) {
    source::ask_for_acks(data);
}

/// Advances the stream by one command.
fn advance(replication: &mut Replication, command: CommandLine, wire_len: usize) {
    replication.offset += wire_len as u64;
    if let Some(backlog) = &mut replication.backlog {
        backlog.push(replication.offset, command, wire_len);
    }
}
