//! `MULTI`, `EXEC`, `DISCARD`, `WATCH`, `UNWATCH` (`multi.c`).

use redrill_cluster::ClientId;

use super::call::{Call, Origin};
use super::error::{CommandError, Outcome};
use super::spec::{CommandNumber, Flags, Group, Spec, command, keys, quiet_command};
use super::{Refusal, perform, scripts};
use crate::contract::input::CommandLine;
use crate::contract::reply::Reply;
use crate::data::Data;
use crate::data::clients::{self, QueuedCommand, Transaction};
use crate::data::replication;
use crate::node::Node;

const ANYTIME: Flags = Flags::NOSCRIPT.union(Flags::LOADING).union(Flags::STALE);
const ALWAYS: Flags = ANYTIME.union(Flags::FAST).union(Flags::ALLOW_BUSY);

pub(super) const COMMANDS: &[Spec] = &Group::TRANSACTIONS.of([
    command("multi", 1, ALWAYS, multi).about("1.2.0", "Starts a transaction."),
    quiet_command("exec", 1, ANYTIME.union(Flags::SKIP_SLOWLOG), exec)
        .about("1.2.0", "Executes all commands in a transaction."),
    command("discard", 1, ALWAYS, discard).about("2.0.0", "Discards a transaction."),
    command("watch", -2, ALWAYS, watch)
        .about("2.2.0", "Has a transaction fail if keys change before it.")
        .keys(&[keys(1, -1, 1, &["RO"])]),
    command("unwatch", 1, ALWAYS, unwatch).about("2.2.0", "Forgets about watched keys."),
]);

/// Commands that are not queued in a transaction, but run at once.
const NOT_QUEUED: [&str; 6] = ["exec", "discard", "multi", "watch", "quit", "reset"];

/// These commands reply later than they return, which would be after the reply to `EXEC`. Redis
/// blocks while they run, so it allows them in a transaction.
const ANSWERED_LATE: [&str; 3] = ["migrate", "bgrewriteaof", "config|rewrite"];

pub(super) fn answers_late(spec: &Spec) -> bool {
    ANSWERED_LATE.contains(&spec.name)
}

/// Whether a command in a transaction is queued until `EXEC`.
pub(super) fn is_queued(spec: &Spec) -> bool {
    !NOT_QUEUED.contains(&spec.name)
}

/// Queues a command for `EXEC` (`queueMultiCommand`).
pub(super) fn queue(
    data: &mut Data,
    client: ClientId,
    number: CommandNumber,
    spec: &'static Spec,
    words: CommandLine,
) -> Reply {
    let flags = scripts::flags_of(data, spec, &words);
    let session = data.clients.get_mut(client);
    if let Some(session) = session.and_then(|client| client.session.as_deref_mut())
        && let Some(transaction) = &mut session.transaction
        && !transaction.is_aborted
        && !session.is_stale
    {
        transaction.push(
            QueuedCommand {
                number,
                spec,
                words,
            },
            flags,
        );
    }
    Reply::Simple("QUEUED".into())
}

/// A command in a transaction was refused, so its `EXEC` will fail. If the command was `EXEC`
/// itself, the transaction ends now (`flagTransaction`, `execCommandAbort`). Returns the error for
/// the client.
pub(super) fn refused(
    data: &mut Data,
    client: ClientId,
    spec: Option<&Spec>,
    refusal: Refusal,
) -> CommandError {
    let session = data.clients.get_mut(client);
    let Some(session) = session.and_then(|client| client.session.as_deref_mut()) else {
        return refusal.error;
    };
    let is_exec = spec.is_some_and(|spec| spec.name == "exec");
    if !is_exec {
        if let Some(transaction) = &mut session.transaction {
            transaction.is_aborted = true;
        }
        return refusal.error;
    }
    end(data, client);
    if refusal.redirects {
        return refusal.error;
    }
    CommandError::coded(format_args!(
        "EXECABORT Transaction discarded because of: {}",
        refusal.error
    ))
}

/// Ends a client's transaction and its `WATCH` (`discardTransaction`). Returns the transaction, and
/// whether a watched key changed.
pub(super) fn end(data: &mut Data, client: ClientId) -> Option<(Transaction, bool)> {
    clients::unwatch_all(data, client);
    let session = data.clients.get_mut(client)?.session.as_deref_mut()?;
    let is_stale = std::mem::take(&mut session.is_stale);
    Some((session.transaction.take()?, is_stale))
}

fn multi(call: &mut Call<'_>) -> Outcome {
    let client = call.client();
    let Some(client) = client.and_then(|client| call.node.data.clients.get_mut(client)) else {
        return Ok(Reply::OK);
    };
    let session = client.session_mut();
    if session.transaction.is_some() {
        return Err(CommandError::fixed("ERR MULTI calls can not be nested"));
    }
    session.transaction = Some(Transaction::default());
    Ok(Reply::OK)
}

fn discard(call: &mut Call<'_>) -> Outcome {
    let client = call
        .client()
        .filter(|&client| is_in_one(&call.node.data, client));
    let Some(client) = client else {
        return Err(CommandError::fixed("ERR DISCARD without MULTI"));
    };
    end(&mut call.node.data, client);
    Ok(Reply::OK)
}

fn is_in_one(data: &Data, client: ClientId) -> bool {
    let client = data.clients.get(client);
    client.is_some_and(|client| client.transaction().is_some())
}

/// Runs the queued commands. Replicas and the append-only file get their effects as one
/// transaction.
fn exec(call: &mut Call<'_>) -> Result<Option<Reply>, CommandError> {
    let client = call.client();
    let node = &mut *call.node;
    let client = match client {
        Some(client) if is_in_one(&node.data, client) => client,
        Some(_) | None => return Err(CommandError::fixed("ERR EXEC without MULTI")),
    };
    let has_expired = clients::has_expired(&node.data, client);
    let Some((transaction, is_stale)) = end(&mut node.data, client) else {
        return Ok(None);
    };
    if transaction.is_aborted {
        return Err(CommandError::fixed(
            "EXECABORT Transaction discarded because of previous errors.",
        ));
    }
    if is_stale || has_expired {
        return Ok(Some(Reply::NilArray));
    }
    node.data.clients.begin_collecting(client);
    replication::begin_transaction(&mut node.data);
    Ok(run_queued(node, client, transaction.commands.into_iter()))
}

/// Returns the reply to `EXEC`, or `None` if a slow script continues the transaction later.
pub(super) fn run_queued(
    node: &mut Node,
    client: ClientId,
    mut commands: std::vec::IntoIter<QueuedCommand>,
) -> Option<Reply> {
    while let Some(queued) = commands.next() {
        let QueuedCommand {
            number,
            spec,
            words,
        } = queued;
        if let Some(reply) = perform(node, Origin::Client(client), number, spec, words) {
            clients::reply(&mut node.data, client, reply);
        }
        if let Some(slow) = &mut node.data.scripts.slow {
            slow.rest = Some(commands);
            return None;
        }
    }
    replication::end_transaction(&mut node.data);
    Some(Reply::Array(node.data.clients.end_collecting()))
}

fn watch(call: &mut Call<'_>) -> Outcome {
    let client = call.client();
    let Some(client) = client else {
        return Ok(Reply::OK);
    };
    if is_in_one(&call.node.data, client) {
        return Err(CommandError::fixed("ERR WATCH inside MULTI is not allowed"));
    }
    let session = call.node.data.clients.get(client);
    let session = session.and_then(|client| client.session.as_deref());
    if session.is_some_and(|session| session.is_stale) {
        return Ok(Reply::OK);
    }
    for key in &call.words[1..] {
        clients::watch(&mut call.node.data, client, key);
    }
    Ok(Reply::OK)
}

fn unwatch(call: &mut Call<'_>) -> Outcome {
    if let Some(client) = call.client() {
        clients::unwatch_all(&mut call.node.data, client);
        let session = call.node.data.clients.get_mut(client);
        if let Some(session) = session.and_then(|client| client.session.as_deref_mut()) {
            session.is_stale = false;
        }
    }
    Ok(Reply::OK)
}
