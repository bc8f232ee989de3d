//! Commands that block until a key has elements, and the order in which their clients are served
//! (`blocked.c`).

use redrill_cluster::{ClientId, WallMillis};

use super::call::{self, Call, Done};
use super::error::{CommandError, Outcome};
use super::number::Extended;
use super::redirect;
use super::{lists, sorted_sets};
use crate::contract::reply::Reply;
use crate::data::clients;
use crate::data::store::{KeyIndex, ValueType};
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
        }
    }

    /// Takes the elements from an existing key, and replies with them.
    fn take(&self, call: &mut Call<'_>, key: &Word, index: KeyIndex) -> Outcome {
        match self {
            Self::Elements { end, count } => lists::take(call, key, index, *end, *count),
            Self::Move {
                from,
                to,
                destination,
                is_rpoplpush,
            } => lists::take_to(call, key, index, destination, (*from, *to), *is_rpoplpush),
            Self::Members { highest, count } => {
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
    // C converts a timeout that does not fit into 64 bits to a negative number, so the error is the
    // same.
    let millis = (seconds * 1000.0).ceil();
    if millis < 0.0 || millis >= i64::MAX as f64 {
        return Err(CommandError::fixed("ERR timeout is negative"));
    }
    let millis = millis as i64;
    Ok((millis > 0).then(|| WallMillis(call.node.data.wall().0.saturating_add(millis))))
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
        return awaited.take(call, key, index).map(Some);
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
        Awaited::Elements { .. } | Awaited::Members { .. } => Reply::NilArray,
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
        let now = node.data.wall();
        let Some(value_type) = node
            .data
            .store
            .get(key, now)
            .map(|value| value.value_type())
        else {
            return;
        };
        let awaited = node.data.clients.awaited_by(client);
        let Some(awaited) = awaited.filter(|awaited| awaited.value_type() == value_type) else {
            continue;
        };
        serve_client(node, client, key, &awaited);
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
    let done = call::run_as(node, client, spec, |call| match call.find(key) {
        Some(index) => awaited.take(call, key, index),
        None => Ok(Reply::NilArray),
    });
    let Done {
        answer,
        effect,
        written,
        ..
    } = done;
    clients::touch(&mut node.data, key);
    if let Awaited::Move { destination, .. } = awaited {
        clients::touch(&mut node.data, destination);
    }
    Done::propagate(effect, written, node, [].into());
    clients::stop_waiting_for_keys(
        &mut node.data,
        client,
        answer.unwrap_or_else(|error| Some(error.into())),
    );
}

/// Unblocks the clients that wait for a key which this node no longer serves, and redirects them
/// (`clusterRedirectBlockedClientIfNeeded`).
pub(super) fn redirect_waiting(node: &mut Node) {
    for (client, key) in node.data.clients.first_awaited_keys() {
        if let Some(redirection) = redirect::of_waiting(node, &key) {
            let error = CommandError::from(redirection);
            clients::stop_waiting_for_keys(&mut node.data, client, Some(error.into()));
        }
    }
}
