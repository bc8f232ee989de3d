//! `SHUTDOWN`: waits until the replicas have all data, then ends the process
//! (`prepareForShutdown`).

use redrill_cluster::{LogLevel, NodeId, Peer, Quirk, WallMillis};

use super::call::Call;
use super::error::{CommandError, Outcome};
use super::server::replica_host;
use super::spec::{Flags, Group, Spec, quiet_command};
use crate::contract::input::CommandLine;
use crate::contract::reply::Reply;
use crate::data::Data;
use crate::data::clients::{self, PauseKind, PausePurpose};
use crate::data::persistence::{self, Shutdown};
use crate::data::replication::{self, ReplicaState};
use crate::node::Node;
use crate::word::Word;

const FLAGS: Flags = Flags::ADMIN
    .union(Flags::NOSCRIPT)
    .union(Flags::LOADING)
    .union(Flags::STALE)
    .union(Flags::NO_MULTI)
    .union(Flags::ALLOW_BUSY);

pub(super) const COMMANDS: &[Spec] = &[quiet_command("shutdown", -1, FLAGS, shutdown)
    .about(
        "1.0.0",
        "Synchronously saves the keyspace and ends the server.",
    )
    .group(Group::SERVER)];

/// A shutdown that is waiting for replicas.
#[derive(Debug)]
pub(crate) struct Pending {
    how: Shutdown,
    /// When the wait ends.
    until: WallMillis,
}

/// A shutdown that has saved everything. The node runs no more commands.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Ending {
    pub(crate) how: Shutdown,
    /// The replication offset at its end.
    pub(crate) offset: u64,
}

fn shutdown(call: &mut Call<'_>) -> Result<Option<Reply>, CommandError> {
    let (mut how, mut now, mut abort) = (Shutdown::default(), false, false);
    for index in 1..call.words.len() {
        let contradicts = |save| how.save.is_some_and(|said| said != save);
        if call.says(index, "nosave") && !contradicts(false) {
            how.save = Some(false);
        } else if call.says(index, "save") && !contradicts(true) {
            how.save = Some(true);
        } else if call.says(index, "now") {
            now = true;
        } else if call.says(index, "force") {
            how.force = true;
        } else if call.says(index, "abort") {
            abort = true;
        } else {
            return Err(CommandError::SYNTAX);
        }
    }
    if abort {
        if call.words.len() > 2 {
            return Err(CommandError::SYNTAX);
        }
        return abandon(&mut call.node.data).map(Some);
    }
    if let Some(slow) = &call.node.data.scripts.slow
        && how.save != Some(false)
    {
        return Err(slow.refusal());
    }
    how.client = call.client();
    if let Some(client) = how.client {
        clients::block_for_shutdown(&mut call.node.data, client);
    }
    begin(&mut call.node.data, how, now);
    Ok(None)
}

/// Starts a shutdown because of a signal, as `shutdown-on-sigterm` says.
pub(crate) fn terminate(data: &mut Data) {
    let options = data.config.text_of("shutdown-on-sigterm");
    let says = |option| options.split(' ').any(|word| word == option);
    let how = Shutdown {
        save: match (says("save"), says("nosave")) {
            (true, _) => Some(true),
            (_, true) => Some(false),
            _ => None,
        },
        force: says("force"),
        failover: says("failover") && data.has_quirk(Quirk::FailsOverOnShutdown),
        client: None,
    };
    begin(data, how, says("now"));
}

/// Ends the process if everything is saved. Output that is already queued is still sent.
pub(crate) fn end_process(node: &mut Node) {
    let Some(Ending { how, offset }) = node.data.clients.ending else {
        return;
    };
    if how.failover && node.cluster.myself().is_master() {
        hand_over(node, offset);
    }
    node.data.exit();
}

/// Tells a replica that has all data to take over (`clusterHandleServerShutdown`). The command is a part
/// of the stream, so the replica has applied everything before it.
fn hand_over(node: &mut Node, offset: u64) {
    let Some(successor) = successor(node, offset) else {
        let line = "Unable to find a replica to perform an auto failover on shutdown.";
        node.data.log(LogLevel::Warning, line);
        return;
    };
    let line = format!("Perform auto failover to replica {successor} on shutdown.");
    node.data.log(LogLevel::Notice, line);
    let command = ["CLUSTER", "FAILOVER", "FORCE", "REPLICAID"].map(Word::from);
    let words = command.into_iter().chain([successor.to_string().into()]);
    replication::feed_replicas(&mut node.data, words.collect::<CommandLine>());
}

/// The first replica that has acknowledged everything up to this replication offset.
fn successor(node: &Node, offset: u64) -> Option<NodeId> {
    let replicas = node.data.replication.replicas();
    let mut complete = replicas.filter(|(_, replica)| {
        replica.state == ReplicaState::Online && replica.acknowledged >= offset
    });
    let cluster = node.cluster.nodes();
    complete.find_map(|(client, replica)| {
        let host = replica_host(&node.data, client, replica)?;
        let mut peers = cluster
            .myself()
            .replicas
            .iter()
            .map(|&index| &cluster[index]);
        let is_at = |peer: &&Peer| {
            let ip = peer.address.ip.map(|ip| ip.to_string());
            peer.address.port == replica.port && ip.as_deref() == Some(&host)
        };
        peers.find(is_at).map(|peer| peer.id)
    })
}

fn begin(data: &mut Data, how: Shutdown, now: bool) {
    // No cron runs beside a script, so only `NOW` can end the wait then.
    if data.clients.shutdown.is_some() && !(now && data.scripts.slow.is_some()) {
        return;
    }
    data.log(LogLevel::Warning, "User requested shutdown...");
    let timeout_s = data.config.number_of("shutdown-timeout");
    if now || timeout_s == 0 || is_ready(data) {
        finish(data, how);
        return;
    }
    let until = WallMillis(data.wall().0.saturating_add(timeout_s.saturating_mul(1000)));
    data.clients.shutdown = Some(Pending { how, until });
    replication::ask_for_acks_now(data);
    let for_ever = WallMillis(i64::MAX);
    clients::pause(data, PausePurpose::Shutdown, PauseKind::Writes, for_ever);
    data.log(
        LogLevel::Notice,
        "Waiting for replicas before shutting down.",
    );
}

/// Whether every replica has acknowledged all data (`isReadyToShutdown`).
fn is_ready(data: &Data) -> bool {
    let offset = data.replication.own_offset();
    let mut replicas = data.replication.replicas();
    replicas.all(|(_, replica)| !replica.is_attached() || replica.acknowledged == offset)
}

/// The part of `serverCron` that concerns shutdowns.
pub(crate) fn cron(data: &mut Data) {
    let now = data.wall();
    let is_over = data
        .clients
        .shutdown
        .as_ref()
        .is_some_and(|pending| now >= pending.until);
    if data.clients.shutdown.is_some()
        && (is_over || is_ready(data))
        && let Some(pending) = data.clients.shutdown.take()
    {
        finish(data, pending.how);
    }
}

/// Saves the data if necessary, and ends the process (`finishShutdown`).
fn finish(data: &mut Data, how: Shutdown) {
    let offset = data.replication.own_offset();
    let attached: Vec<u64> = (data.replication.replicas())
        .filter(|(_, replica)| replica.is_attached())
        .map(|(_, replica)| replica.acknowledged)
        .collect();
    if !attached.is_empty() {
        let in_sync = attached
            .iter()
            .filter(|&&acknowledged| acknowledged == offset);
        let line = format!(
            "{} of {} replicas are in sync when shutting down.",
            in_sync.count(),
            attached.len()
        );
        data.log(LogLevel::Notice, line);
    }
    persistence::shutdown(data, how);
}

/// `SHUTDOWN ABORT`
fn abandon(data: &mut Data) -> Outcome {
    if data.clients.shutdown.take().is_none() {
        return Err(CommandError::fixed("ERR No shutdown in progress."));
    }
    clients::resume(data, PausePurpose::Shutdown);
    clients::unblock_shutdown(data);
    data.log(LogLevel::Notice, "Shutdown manually aborted.");
    Ok(Reply::OK)
}
