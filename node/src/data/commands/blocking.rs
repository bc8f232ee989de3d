//! Commands that block until a key has elements, and the order in which their clients are served
//! (`blocked.c`).

use std::sync::Arc;

use redrill_cluster::{ClientId, WallMillis, key_slot};

use super::call::{self, Call, Done};
use super::error::{CommandError, Outcome};
use super::number::Extended;
use super::redirect;
use super::shapes::SINCE_7_2;
use super::spec::{Lookup, lookup};
use super::{lists, sorted_sets, streams};
use crate::contract::reply::Reply;
use crate::data::clients::{self, ClientFlags};
use crate::data::store::{Value, ValueType};
use crate::node::Node;
use crate::word::Word;

/// An end of a list. The left end is the head.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum End {
    Left,
    Right,
}

/// What a blocking command takes from the first of its keys that exists.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Awaited {
    /// Elements of a list; one if there is no count.
    Elements { end: End, count: Option<usize> },
    /// One element of a list, which is moved to another list.
    Move {
        from: End,
        to: End,
        destination: Word,
        is_rpoplpush: bool,
    },
    /// Members of a sorted set; one if there is no count.
    Members { highest: bool, count: Option<usize> },
    /// New entries of a stream.
    Entries(Arc<streams::Read>),
}

impl End {
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Left => "left",
            Self::Right => "right",
        }
    }
}

impl Awaited {
    /// The type that a key must have.
    pub(crate) const fn value_type(&self) -> ValueType {
        match self {
            Self::Elements { .. } | Self::Move { .. } => ValueType::List,
            Self::Members { .. } => ValueType::SortedSet,
            Self::Entries(_) => ValueType::Stream,
        }
    }

    /// Whether the client has to look at a key that has this value now. A consumer also learns that its stream is gone.
    fn is_woken_by(&self, value: Option<&Value>) -> bool {
        value.is_some_and(|value| value.value_type() == self.value_type())
            || matches!(self, Self::Entries(read) if read.is_for_group())
    }

    /// Takes the elements from a key, and replies with them; nil if there are none.
    fn take(&self, call: &mut Call<'_>, key: &Word) -> Outcome {
        match (self, call.find(key)) {
            (Self::Entries(read), _) => read.resume(call, key),
            (_, None) => Ok(Reply::NilArray),
            (Self::Elements { end, count }, Some(index)) => {
                lists::take(call, key, index, *end, *count)
            }
            (
                Self::Move {
                    from,
                    to,
                    destination,
                    is_rpoplpush,
                },
                Some(index),
            ) => lists::take_to(call, key, index, destination, (*from, *to), *is_rpoplpush),
            (Self::Members { highest, count }, Some(index)) => {
                sorted_sets::take(call, key, index, *highest, *count)
            }
        }
    }
}

/// Parses a timeout in seconds, with decimals, and returns when it ends. `None`: never, because the
/// timeout is 0 (`getTimeoutFromObjectOrReply`).
pub(super) fn deadline(call: &Call<'_>, index: usize) -> Result<Option<WallMillis>, CommandError> {
    let seconds = Extended::read(call.word(index))
        .map(Extended::to_double)
        .ok_or(CommandError::fixed(
            "ERR timeout is not a float or out of range",
        ))?;
    let millis = (seconds * 1000.0).ceil();
    // Before Redis 7.2, a timeout that does not fit into 64 bits becomes a negative number.
    let overflows = millis >= i64::MAX as f64 && !call.has(SINCE_7_2);
    deadline_in(call, if overflows { -1 } else { millis as i64 })
}

/// Like [`deadline`], for a timeout in milliseconds.
pub(super) fn deadline_in(
    call: &Call<'_>,
    millis: i64,
) -> Result<Option<WallMillis>, CommandError> {
    let now_ms = call.node.data.wall().0;
    if millis < 0 {
        return Err(CommandError::fixed("ERR timeout is negative"));
    }
    if now_ms.checked_add(millis).is_none() && call.has(SINCE_7_2) {
        return Err(CommandError::fixed("ERR timeout is out of range"));
    }
    Ok((millis > 0).then(|| WallMillis(now_ms.saturating_add(millis))))
}

/// Parses what a pop takes. The word at the index names the end, and the options follow it.
pub(super) type ReadAwaited = fn(&Call<'_>, usize) -> Result<Awaited, CommandError>;

/// Parses the arguments of `LMPOP`, `ZMPOP` and their blocking forms, starting with the number of keys.
fn pop_arguments<'a>(
    call: &Call<'a>,
    index: usize,
    read: ReadAwaited,
) -> Result<(&'a [Word], Awaited), CommandError> {
    let count = call.number_from(index, 1, "ERR numkeys should be greater than 0")?;
    let end = count.saturating_add(index + 1);
    if end >= call.words.len() {
        return Err(CommandError::SYNTAX);
    }
    Ok((&call.words[index + 1..end], read(call, end)?))
}

/// `LMPOP` and `ZMPOP`
pub(super) fn pop_many(call: &mut Call<'_>, read: ReadAwaited) -> Outcome {
    let (keys, awaited) = pop_arguments(call, 1, read)?;
    Ok(take_first(call, keys, &awaited)?.unwrap_or(Reply::NilArray))
}

/// `BLMPOP` and `BZMPOP`
pub(super) fn wait_for_many(
    call: &mut Call<'_>,
    read: ReadAwaited,
) -> Result<Option<Reply>, CommandError> {
    let (keys, awaited) = pop_arguments(call, 2, read)?;
    let deadline = deadline(call, 1)?;
    take_or_wait(call, keys, awaited, deadline)
}

/// `BLPOP`, `BZPOPMIN` and their like: keys, and then the timeout.
pub(super) fn wait_for_one(
    call: &mut Call<'_>,
    awaited: Awaited,
) -> Result<Option<Reply>, CommandError> {
    let last = call.words.len() - 1;
    let deadline = deadline(call, last)?;
    take_or_wait(call, &call.words[1..last], awaited, deadline)
}

/// Parses the optional `COUNT` of `LMPOP` and `ZMPOP`, which begins at the word `start`. It is 1 by
/// default.
pub(super) fn count_option(call: &Call<'_>, start: usize) -> Result<usize, CommandError> {
    match call.words.len() - start {
        0 => Ok(1),
        2 if call.says(start, "count") => {
            call.number_from(start + 1, 1, "ERR count should be greater than 0")
        }
        _ if call.says(start, "count") && start + 1 < call.words.len() => {
            call.number_from(start + 1, 1, "ERR count should be greater than 0")?;
            Err(CommandError::SYNTAX)
        }
        _ => Err(CommandError::SYNTAX),
    }
}

/// Takes elements from the first key that exists; `None` if no key exists.
pub(super) fn take_first(
    call: &mut Call<'_>,
    keys: &[Word],
    awaited: &Awaited,
) -> Result<Option<Reply>, CommandError> {
    for key in keys {
        let Some(index) = call.find(key) else {
            continue;
        };
        if call.node.data.store.value(index).value_type() != awaited.value_type() {
            return Err(CommandError::WRONG_TYPE);
        }
        return awaited.take(call, key).map(Some);
    }
    Ok(None)
}

/// Takes elements now, or blocks the client until there are some. If the client may not block, it
/// gets the same reply as after a timeout.
pub(super) fn take_or_wait(
    call: &mut Call<'_>,
    keys: &[Word],
    awaited: Awaited,
    deadline: Option<WallMillis>,
) -> Result<Option<Reply>, CommandError> {
    if let Some(taken) = take_first(call, keys, &awaited)? {
        return Ok(Some(taken));
    }
    if let Some(client) = call.client_that_may_wait() {
        clients::wait_for_keys(&mut call.node.data, client, keys, awaited, deadline);
        return Ok(None);
    }
    Ok(Some(match awaited {
        Awaited::Move { .. } => Reply::Nil,
        Awaited::Elements { .. } | Awaited::Members { .. } | Awaited::Entries(_) => Reply::NilArray,
    }))
}

/// Serves the clients that are blocked on keys which now exist, in the order in which they blocked
/// (`handleClientsBlockedOnKeys`).
pub(crate) fn serve_ready(node: &mut Node) {
    while node.data.store.has_ready_keys() {
        for key in node.data.store.take_ready_keys() {
            serve(node, &key);
        }
    }
}

fn serve(node: &mut Node, key: &Word) {
    for client in node.data.clients.waiting_for(key) {
        let value = node.data.store.get(key, node.data.wall());
        let awaited = node.data.clients.awaited_by(client);
        if let Some(awaited) = awaited.filter(|awaited| awaited.is_woken_by(value)) {
            serve_client(node, client, key, &awaited);
        }
    }
}

fn serve_client(node: &mut Node, client: ClientId, key: &Word, awaited: &Awaited) {
    let Some(spec) = node
        .data
        .clients
        .get(client)
        .and_then(|waits| waits.last_command)
    else {
        return;
    };
    let done = call::run_as(node, client, spec, |call| awaited.take(call, key));
    if awaited.value_type() != ValueType::Stream {
        clients::touch(&mut node.data, key);
    }
    if let Awaited::Move { destination, .. } = awaited {
        clients::touch(&mut node.data, destination);
    }
    Done::propagate(done.effect, done.written, node, [].into());
    let answer = match done.answer {
        // For example, another consumer of its group got the new entries.
        Ok(None | Some(Reply::NilArray)) => return,
        Ok(Some(answer)) if super::has_short_doubles(&node.data) => answer.with_short_doubles(),
        Ok(Some(answer)) => answer,
        Err(error) => {
            if let Lookup::Known(number, _) = lookup(&[spec.name]) {
                node.data.clients.stats.of(number).failed += 1;
            }
            error.into()
        }
    };
    clients::has_written(&mut node.data, client);
    clients::stop_waiting_for_keys(&mut node.data, client, Some(answer));
}

/// Unblocks the clients that wait for a key which this node no longer serves, and redirects them
/// (`clusterRedirectBlockedClientIfNeeded`).
pub(super) fn redirect_waiting(node: &mut Node) {
    for (client, key) in node.data.clients.first_awaited_keys() {
        if let Some(redirection) = redirect::of_waiting(node, &key)
            && !may_wait_on_replica(node, client, &key)
        {
            let error = CommandError::from(redirection);
            clients::stop_waiting_for_keys(&mut node.data, client, Some(error.into()));
        }
    }
}

/// After `READONLY`, `XREAD` may wait on a replica of the key's owner.
fn may_wait_on_replica(node: &Node, client: ClientId, key: &Word) -> bool {
    let (cluster, sender) = (&node.cluster, node.data.clients.get(client));
    let master = cluster.myself().replica_of;
    sender.is_some_and(|sender| sender.flags.contains(ClientFlags::READONLY))
        && cluster.is_ok()
        && master.is_some()
        && master == cluster.owner(key_slot(key))
}
