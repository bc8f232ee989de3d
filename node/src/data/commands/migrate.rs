//! `MIGRATE`: moves keys to another server (`cluster.c`).
//!
//! The process blocks during the transfer, as Redis does. The node says what to send
//! ([`crate::Action::Exchange`]), and the result is its next input ([`crate::Input::Exchanged`]).

use redrill_cluster::ClientId;

use super::call::{Call, Done, Effect, fixed};
use super::error::{CommandError, text};
use super::spec::{Categories, FindKeys, Flags, Group, Spec, found_by, quiet_command};
use super::transfer;
use crate::contract::action::Action;
use crate::contract::exchange::{Exchange, ExchangeFailure, Exchanged};
use crate::contract::input::CommandLine;
use crate::contract::reply::Reply;
use crate::data::clients;
use crate::formats::resp::string_to_i64;
use crate::node::Node;
use crate::word::Word;

/// Default timeout of each step, ms.
const DEFAULT_TIMEOUT_MS: i64 = 1000;

pub(super) const COMMANDS: &[Spec] = &[quiet_command(
    "migrate",
    -6,
    // `EXEC` replies when all of its commands are finished, but this one finishes later.
    Flags::WRITE.union(Flags::NO_MULTI),
    migrate,
)
.about("2.6.0", "Moves keys to another server.")
.keys(&[found_by(
    3,
    FindKeys::FirstOrKeyword,
    &["RW", "access", "delete"],
)])
.categories(Categories::KEYSPACE.union(Categories::DANGEROUS))
.tips(&["nondeterministic_output"])
.group(Group::GENERIC)];

/// Keys that are being sent to another server.
#[derive(Debug)]
pub(crate) struct Transfer {
    client: ClientId,
    keys: Vec<Word>,
    /// Whether this node keeps the keys (`COPY`).
    copies: bool,
}

/// The options of `MIGRATE`.
#[derive(Default)]
struct Options<'a> {
    copy: bool,
    replace: bool,
    authenticate: Option<Vec<Word>>,
    keys: &'a [Word],
}

fn migrate(call: &mut Call<'_>) -> Result<Option<Reply>, CommandError> {
    let Some(client) = call.client() else {
        return Ok(None);
    };
    let options = options(call)?;
    let timeout_ms = call.integer(5)?;
    let database = call.integer(4)?;
    let timeout_ms = if timeout_ms > 0 {
        timeout_ms
    } else {
        DEFAULT_TIMEOUT_MS
    };
    let mut keys = Vec::new();
    for key in options.keys {
        if call.read(key).is_some() {
            keys.push(key.clone());
        }
    }
    if keys.is_empty() {
        return Ok(Some(Reply::Simple("NOKEY".into())));
    }
    let commands = keys
        .iter()
        .filter_map(|key| {
            let replace: &[_] = if options.replace { &["REPLACE"] } else { &[] };
            transfer::recreate(&call.node.data, "RESTORE-ASKING", key, replace)
        })
        .collect();
    let exchange = Exchange {
        host: text(call.word(1)).into(),
        port: port(call.word(2)),
        timeout_ms: timeout_ms.unsigned_abs(),
        authenticate: options.authenticate.map(CommandLine::from),
        database,
        commands,
    };
    call.node.data.transfers.push_back(Transfer {
        client,
        keys,
        copies: options.copy,
    });
    call.node
        .data
        .immediate(Action::Exchange(Box::new(exchange)));
    Ok(None)
}

fn options<'a>(call: &mut Call<'a>) -> Result<Options<'a>, CommandError> {
    let words = call.words;
    let mut options = Options {
        keys: &words[3..4],
        ..Options::default()
    };
    let mut index = 6;
    while index < words.len() {
        let left = words.len() - 1 - index;
        if call.says(index, "copy") {
            options.copy = true;
        } else if call.says(index, "replace") {
            options.replace = true;
        } else if call.says(index, "auth") && left >= 1 {
            call.redact(index + 1);
            options.authenticate = Some(vec![fixed("AUTH"), words[index + 1].clone()]);
            index += 1;
        } else if call.says(index, "auth2") && left >= 2 {
            call.redact(index + 1);
            call.redact(index + 2);
            let (user, password) = (words[index + 1].clone(), words[index + 2].clone());
            options.authenticate = Some(vec![fixed("AUTH"), user, password]);
            index += 2;
        } else if call.says(index, "keys") {
            if !words[3].is_empty() {
                return Err(CommandError::fixed(
                    "ERR When using MIGRATE KEYS option, the key argument must be set to the \
                     empty string",
                ));
            }
            options.keys = &words[index + 1..];
            break;
        } else {
            return Err(CommandError::SYNTAX);
        }
        index += 1;
    }
    Ok(options)
}

/// Parses a port like C's `atoi`; 0 if it is invalid.
fn port(word: &[u8]) -> u16 {
    let digits = word.iter().take_while(|byte| byte.is_ascii_digit()).count();
    let port = string_to_i64(&word[..digits]);
    port.and_then(|port| u16::try_from(port).ok()).unwrap_or(0)
}

/// The transfer has ended: deletes the keys that the other server accepted, and replies to the
/// client.
pub(crate) fn exchanged(node: &mut Node, outcome: &Exchanged) {
    let Some(transfer) = node.data.transfers.pop_front() else {
        return;
    };
    let mut error = None;
    let mut deleted = vec![fixed("DEL")];
    for (key, reply) in transfer.keys.into_iter().zip(&outcome.replies) {
        let refusal = match (&outcome.refused, reply) {
            (Some(text), _) => Some(&**text),
            (None, Reply::Error(text)) => Some(&**text),
            (None, _) => None,
        };
        match refusal {
            Some(text) if error.is_none() => {
                error = Some(CommandError::err(format_args!(
                    "Target instance replied with error: {text}"
                )));
            }
            Some(_) => {}
            None if transfer.copies => {}
            None => {
                node.data.store.remove(&key);
                clients::touch(&mut node.data, &key);
                deleted.push(key);
            }
        }
    }
    if deleted.len() > 1 {
        // No client wrote these keys, so there is no command line.
        let words = Effect::Rewritten(deleted.into());
        Done::propagate(words, None, node, [].into());
    }
    let answer = error
        .or_else(|| outcome.failure.map(failed))
        .map_or(Reply::OK, Reply::from);
    clients::reply(&mut node.data, transfer.client, answer);
    let offset = node.data.replication.own_offset();
    if let Some(client) = node.data.clients.get_mut(transfer.client) {
        client.write_offset = offset;
    }
    clients::run_unblocked(node);
}

const fn failed(why: ExchangeFailure) -> CommandError {
    CommandError::fixed(match why {
        ExchangeFailure::Connecting => "IOERR error or timeout connecting to the client",
        ExchangeFailure::Writing => "IOERR error or timeout writing to target instance",
        ExchangeFailure::Reading => "IOERR error or timeout reading to target instance",
    })
}
