//! `DEBUG`: disturbs and inspects a node from inside, for drills.

use std::net::SocketAddr;

use bytes::BytesMut;
use redrill_cluster::{LogLevel, MessageKind};

use super::call::Call;
use super::digest;
use super::error::{CommandError, Outcome, text};
use super::objects::shared_by;
use super::spec::{Flags, Group, Spec, command};
use super::transfer::payload;
use crate::config::ProtectedAction;
use crate::contract::action::{Action, SleepReason};
use crate::contract::input::Snapshot;
use crate::contract::reply::Reply;
use crate::data::clients;
use crate::data::persistence;
use crate::data::replication;
use crate::data::store::Value;
use crate::formats::rdb;
use crate::node::Node;
use crate::word::Word;

const OPERATOR: Flags = Flags::ADMIN
    .union(Flags::NOSCRIPT)
    .union(Flags::LOADING)
    .union(Flags::STALE)
    .union(Flags::PROTECTED);

pub(super) const COMMANDS: &[Spec] = &[command("debug", -2, OPERATOR, debug)
    .about("1.0.0", "Holds the commands for tests.")
    .group(Group::SERVER)];

/// Checks that the configuration allows this command for a client at this address.
pub(super) const fn check_allowed(
    enabled: ProtectedAction,
    peer: SocketAddr,
) -> Result<(), CommandError> {
    if enabled.allows(peer) {
        return Ok(());
    }
    Err(CommandError::fixed(
        "ERR DEBUG command not allowed. If the enable-debug-command option is set to \"local\", \
         you can run it from a local connection, otherwise you need to set this option in the \
         configuration file, and then restart the server.",
    ))
}

fn debug(call: &mut Call<'_>) -> Outcome {
    let name = call.word(1).to_ascii_lowercase();
    match (name.as_slice(), call.words.len()) {
        (b"help", 2) => help(call),
        (b"sleep", 3) => {
            let duration_us = micros(call.word(2));
            let why = SleepReason::Command;
            call.node.data.immediate(Action::Sleep { duration_us, why });
            Ok(Reply::OK)
        }
        (b"set-active-expire", 3) => {
            call.node.data.clients.active_expiry_off = !is_on(call.word(2));
            Ok(Reply::OK)
        }
        (b"pause-cron", 3) => {
            call.node.cron_is_paused = is_on(call.word(2));
            Ok(Reply::OK)
        }
        // It decides how a long element of a list is stored, which is the same for all here.
        (b"quicklist-packed-threshold", 3) => Ok(Reply::OK),
        (b"change-repl-id", 2) => {
            let line = "Changing replication IDs after receiving change-repl-id";
            call.node.data.log(LogLevel::Notice, line);
            replication::change_id(&mut call.node.data);
            Ok(Reply::OK)
        }
        (b"drop-cluster-packet-filter", 3) => {
            let number = u16::try_from(call.integer(2)?).ok();
            let kinds = MessageKind::ALL.into_iter();
            call.node.dropped_messages =
                kinds.into_iter().find(|&kind| Some(kind as u16) == number);
            Ok(Reply::OK)
        }
        (b"clusterlink", 5) if call.says(2, "kill") => close_bus_links(call),
        (b"object", 3) => object(call),
        (b"digest", 2) => Ok(Reply::Simple(digest::of_all(&call.node.data).into())),
        (b"digest-value", _) => {
            let digest = |key| Reply::Simple(digest::of_value(&call.node.data, key).into());
            let keys = call.words[2..].iter();
            Ok(Reply::Array(keys.map(|key| digest(key)).collect()))
        }
        (b"cold-data", 3) => {
            let size = call.positive(2)? as u64;
            call.node.data.store.cold_bytes = size;
            persistence::cold_data_changed(&mut call.node.data);
            Ok(Reply::OK)
        }
        (b"resync", 2) => {
            if !call.node.data.replication.link_up() {
                return Err(CommandError::fixed("ERR This node has no link to a master"));
            }
            replication::forget_history(&mut call.node.data);
            Ok(Reply::OK)
        }
        (b"populate", 3..=5) => populate(call),
        (b"reload", 2) => reload(call.node),
        (b"loadaof", 2) => load_append_only(call),
        (b"error", 3) => Err(CommandError::coded(
            text(call.word(2)).replace(['\r', '\n'], " "),
        )),
        _ => Err(call.subcommand_syntax()),
    }
}

fn help(call: &Call<'_>) -> Outcome {
    call.help(&[
        "CHANGE-REPL-ID",
        "    Begin a history of replication anew, which no replica can follow by a part.",
        "CLUSTERLINK KILL <to|from|all> <node-id>",
        "    Close the bus links that this node opened, that the peer opened, or both.",
        "COLD-DATA <bytes>",
        "    Act as if there were this many bytes of other keys. Saves, resyncs and loads take longer.",
        "DIGEST",
        "    Return a digest of all keys and values. Equal keyspaces have equal digests.",
        "DIGEST-VALUE <key> [<key> ...]",
        "    Return a digest of each value.",
        "DROP-CLUSTER-PACKET-FILTER <packet-type>",
        "    Drop all bus packets of this type that arrive. -1 drops none.",
        "ERROR <string>",
        "    Answer with that error.",
        "LOADAOF",
        "    Write the append-only file, remove all keys, and load the file.",
        "OBJECT <key>",
        "    Tell how the value of <key> is kept and how long it is in a snapshot.",
        "PAUSE-CRON <0|1>",
        "    Stop all periodic work, or continue it.",
        "POPULATE <count> [<prefix>] [<size>]",
        "    Create <count> string keys that are not replicated. The default prefix is key.",
        "RELOAD",
        "    Write all keys as a snapshot, in memory, and read them again.",
        "RESYNC",
        "    On a replica: forget the replication history and load everything from the master again.",
        "SET-ACTIVE-EXPIRE <0|1>",
        "    Remove expired keys nobody asks for, or leave them.",
        "SLEEP <seconds>",
        "    Stop the server for that long. Decimals allowed.",
    ])
}

/// Closes the bus links to a peer. The links that this node opened are opened again by the next
/// cluster cron.
fn close_bus_links(call: &mut Call<'_>) -> Outcome {
    let index = super::cluster::known_node(call, 4)?;
    let (to, from) = match call.word(3).to_ascii_lowercase().as_slice() {
        b"to" => (true, false),
        b"from" => (false, true),
        b"all" => (true, true),
        _ => {
            let direction = text(call.word(3));
            return Err(CommandError::err(format_args!(
                "Unknown direction {direction}"
            )));
        }
    };
    let Node { cluster, data, .. } = &mut *call.node;
    cluster.close_links_of(data, index, to, from);
    Ok(Reply::OK)
}

/// Creates string keys, except those that exist. They are neither replicated nor written to the
/// append-only file.
fn populate(call: &mut Call<'_>) -> Outcome {
    let count = call.positive(2)?;
    let len = if call.words.len() == 5 {
        call.positive(4)?
    } else {
        0
    };
    let prefix = call.words.get(3).map_or(b"key".as_slice(), |prefix| prefix);
    for number in 0..count {
        let key = Word::from([prefix, format!(":{number}").as_bytes()].concat());
        if call.find(&key).is_some() {
            continue;
        }
        let mut value = format!("value:{number}").into_bytes();
        if len > 0 {
            value.resize(len, 0);
        }
        let data = &mut call.node.data;
        data.store
            .insert(key.clone(), Value::String(value.into()), None);
        clients::touch(data, &key);
    }
    Ok(Reply::OK)
}

/// Describes how a value is stored. This does not count as a use of the key. The address is always
/// 0.
fn object(call: &Call<'_>) -> Outcome {
    let store = &call.node.data.store;
    let index = store.find(call.word(2));
    let index = index.ok_or(CommandError::fixed("ERR no such key"))?;
    let len = payload(&call.node.data, store.value(index)).len() - PAYLOAD_FRAME_LEN;
    let idle_s = store.idle_s(index);
    let now_s = call.node.data.unix_s();
    let used_at = now_s.saturating_sub(i64::from(idle_s)) & MAX_LRU;
    Ok(Reply::Simple(
        format!(
            "Value at:0x0 refcount:{} encoding:{} serializedlength:{len} lru:{used_at} \
             lru_seconds_idle:{idle_s}",
            shared_by(&call.node.data, index),
            super::objects::encoding_of(&call.node.data, index).name()
        )
        .into(),
    ))
}

/// Encodes the keyspace as a snapshot and loads it again, in memory. Upstream also leaves the file
/// on disk; here, use `SAVE` for that.
fn reload(node: &mut Node) -> Outcome {
    let snapshot = Snapshot {
        entries: node.data.store.snapshot(),
        libraries: node.data.scripts.libraries.sources(),
        stream_digest: node.data.version,
        cold_bytes: node.data.store.cold_bytes,
        ..Snapshot::default()
    };
    let mut bytes = BytesMut::new();
    rdb::encode(&snapshot, &mut bytes);
    let read = match rdb::read_within(&bytes, node.data.config.limits) {
        Ok(read) => read,
        Err(error) => {
            node.data.log(LogLevel::Warning, error.to_string());
            return Err(CommandError::fixed(
                "ERR Error trying to load the RDB dump, check server logs",
            ));
        }
    };
    clients::touch_all(&mut node.data);
    node.data.store.clear();
    node.load_rdb(node.data.now, &read);
    node.data
        .log(LogLevel::Warning, "DB reloaded by DEBUG RELOAD");
    Ok(Reply::OK)
}

/// Loads the append-only file again. Later commands of a transaction would run before the keys are
/// there.
fn load_append_only(call: &mut Call<'_>) -> Outcome {
    if call.client_that_may_wait().is_none() {
        return Err(CommandError::fixed(
            "ERR DEBUG LOADAOF is not possible in a transaction",
        ));
    }
    if !persistence::reload(&mut call.node.data) {
        return Err(CommandError::fixed(
            "ERR The append-only file is not complete yet. Try again when its first rewrite has ended",
        ));
    }
    let line = "Append Only File loaded by DEBUG LOADAOF";
    call.node.data.log(LogLevel::Warning, line);
    Ok(Reply::OK)
}

/// What `DUMP` adds to a value, bytes: its type, a version and a checksum.
const PAYLOAD_FRAME_LEN: usize = 1 + 2 + 8;

/// Largest value of the clock for the last use of a key, s. The clock then starts again at 0
/// (`LRU_CLOCK_MAX`).
const MAX_LRU: i64 = (1 << 24) - 1;

/// Whether a switch is on: any number from 1.
fn is_on(word: &[u8]) -> bool {
    micros(word) >= 1_000_000
}

/// Parses a number of seconds, and returns microseconds. Like C's `strtod`, this ignores any text
/// after the number. The result is 0 if there is no number, or if it is negative or not finite.
fn micros(word: &[u8]) -> u64 {
    let word = String::from_utf8_lossy(word);
    let word = word.trim_start();
    let longest = (1..=word.len())
        .rev()
        .filter_map(|end| word.get(..end)?.parse::<f64>().ok())
        .next();
    match longest {
        Some(seconds) if seconds.is_finite() && seconds > 0.0 => (seconds * 1e6) as u64,
        Some(_) | None => 0,
    }
}

#[cfg(test)]
mod tests {
    use super::micros;

    #[test]
    fn text_after_a_number_of_seconds_is_ignored() {
        assert_eq!(micros(b"30"), 30_000_000);
        assert_eq!(micros(b"0.5"), 500_000);
        assert_eq!(micros(b" 1.25s"), 1_250_000);
        assert_eq!(micros(b"1e-3"), 1_000);
        assert_eq!(micros(b"-2"), 0);
        assert_eq!(micros(b"soon"), 0);
        assert_eq!(micros(b"inf"), 0);
        assert_eq!(micros("3\u{e9}".as_bytes()), 3_000_000);
    }
}
