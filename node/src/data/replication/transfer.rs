//! A full resync that takes time: the master saves the snapshot and sends it, and keeps the stream that
//! follows in memory.
//!
//! The replica gets the stream only after it has loaded the snapshot. If the master writes more in the
//! meantime than `client-output-buffer-limit` allows, it disconnects the replica, which then starts
//! again. With much data and many writes, a replica can repeat this for ever.

use std::sync::Arc;

use redrill_cluster::{ClientId, Mono};

use super::copies;
use super::source;
use super::{Replica, ReplicaState};
use crate::config::ClientClass;
use crate::contract::action::{Action, FullResync, ToReplica};
use crate::contract::input::{ClientCut, CommandLine};
use crate::data::Data;
use crate::data::clients;
use crate::formats::resp::command_len;
use crate::node::Node;

/// A full resync that has not ended.
#[derive(Clone, Debug)]
pub(crate) struct Transfer {
    /// The snapshot; `None` if it was sent, and the replica is loading it.
    resync: Option<Box<FullResync>>,
    /// When the snapshot is complete.
    complete_at: Mono,
    /// The stream since the snapshot.
    stream: Vec<CommandLine>,
    stream_bytes: u64,
    /// How much of the stream the replica still keeps itself, bytes.
    replica_room: u64,
    /// Since when the stream has been longer than the soft limit.
    over_soft_limit_since: Option<Mono>,
}

impl Transfer {
    /// Keeps a command of the stream for the replica, unless the replica can keep it itself.
    pub(super) fn keeps(&mut self, command: &CommandLine) -> bool {
        let len = command_len(command) as u64;
        if let Some(room) = self.replica_room.checked_sub(len) {
            self.replica_room = room;
            return false;
        }
        self.replica_room = 0;
        self.stream_bytes += len;
        self.stream.push(Arc::clone(command));
        true
    }
}

/// Begins a full resync whose snapshot is complete after this time, µs.
pub(super) fn begin(data: &mut Data, client: ClientId, mut resync: Box<FullResync>, takes_us: u64) {
    if std::mem::take(&mut resync.announced) {
        let (id, offset) = (resync.id, resync.offset);
        let what = ToReplica::Announce { id, offset };
        data.outbox.push(Action::ToReplica { client, what });
    }
    let complete_at = data.now.mono.plus_us(takes_us);
    let buffer_bytes = copies::replica_buffer_bytes(data);
    if let Some(replica) = data.replication.replicas.get_mut(&client) {
        replica.state = ReplicaState::Receives;
        replica.transfer = Some(Box::new(Transfer {
            resync: Some(resync),
            complete_at,
            stream: Vec::new(),
            stream_bytes: 0,
            replica_room: match replica.buffers_stream {
                true => buffer_bytes,
                false => 0,
            },
            over_soft_limit_since: None,
        }));
    }
}

/// Sends the snapshots that are complete, and disconnects the replicas that are too far behind. Called by
/// every `serverCron`.
pub(crate) fn cron(node: &mut Node) {
    let data = &mut node.data;
    let now = data.now.mono;
    let limit = data.config.output_limit(ClientClass::Replica);
    let (mut complete, mut too_late) = (Vec::new(), Vec::new());
    for (&client, replica) in &mut data.replication.replicas {
        let Some(transfer) = &mut replica.transfer else {
            continue;
        };
        if limit.is_exceeded(
            transfer.stream_bytes,
            &mut transfer.over_soft_limit_since,
            now,
        ) {
            too_late.push(client);
        } else if transfer.complete_at <= now
            && let Some(resync) = transfer.resync.take()
        {
            complete.push((client, resync));
        }
    }
    for (client, resync) in complete {
        send(data, client, resync);
    }
    for client in too_late {
        clients::cut(node, client, ClientCut::Output);
        node.data.outbox.push(Action::CloseClient { client });
    }
}

fn send(data: &mut Data, client: ClientId, resync: Box<FullResync>) {
    let replica = data.replication.replicas.get(&client);
    let stream_waits = replica.is_some_and(|replica| replica.is_held);
    let closes = resync.closes;
    let what = ToReplica::FullResync(resync);
    data.outbox.push(Action::ToReplica { client, what });
    if closes {
        source::disconnect(data, client);
        return;
    }
    source::set_state(data, client, ReplicaState::Online);
    source::attached(data, client, true);
    if !stream_waits {
        send_stream(data, client);
        source::stream_begins(data);
    }
}

/// Sends the stream that was kept during the resync.
pub(super) fn send_stream(data: &mut Data, client: ClientId) {
    let replica = data.replication.replicas.get_mut(&client);
    let Some(transfer) = replica.and_then(|replica| replica.transfer.take()) else {
        return;
    };
    for command in transfer.stream {
        let what = ToReplica::Stream(command);
        data.outbox.push(Action::ToReplica { client, what });
    }
}

/// Tells the replicas that wait for a snapshot that the master is alive.
pub(super) fn keep_alive(data: &mut Data) {
    let waits = |replica: &Replica| match &replica.transfer {
        Some(transfer) => transfer.resync.is_some(),
        None => false,
    };
    let replicas = data.replication.replicas.iter();
    let waiting = replicas.filter(|(_, replica)| waits(replica));
    let waiting: Vec<ClientId> = waiting.map(|(&client, _)| client).collect();
    for client in waiting {
        let what = ToReplica::Newline;
        data.outbox.push(Action::ToReplica { client, what });
    }
}
