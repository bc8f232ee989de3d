//! Commands for keys with values of any type (`db.c`).

use redrill_cluster::Fact;

use super::call::Call;
use super::error::{CommandError, Outcome};
use super::glob;
use super::scanning::{self, Scan};
use super::shapes::{FAST_READ, WRITE};
use super::spec::{Categories, Flags, Group, Spec, command, key, keys};
use crate::contract::reply::Reply;
use crate::data::persistence;
use crate::data::slot_migration;
use crate::data::store::KeyIndex;

const MULTI_SHARD: &[&str] = &["request_policy:multi_shard", "response_policy:agg_sum"];
const ALL_SHARDS: &str = "request_policy:all_shards";

pub(super) const COMMANDS: &[Spec] = &Group::GENERIC.of([
    command("del", -2, Flags::WRITE, del)
        .about("1.0.0", "Removes keys.")
        .keys(&[keys(1, -1, 1, &["RM", "delete"])])
        .tips(MULTI_SHARD),
    command("unlink", -2, Flags::WRITE.union(Flags::FAST), del)
        .about("4.0.0", "Removes keys.")
        .keys(&[keys(1, -1, 1, &["RM", "delete"])])
        .tips(MULTI_SHARD),
    command("exists", -2, FAST_READ, exists)
        .about("1.0.0", "Counts those of some keys that are there.")
        .keys(&[keys(1, -1, 1, &["RO"])])
        .tips(MULTI_SHARD),
    command("touch", -2, FAST_READ, touch)
        .about("3.2.1", "Counts those of some keys that are there.")
        .keys(&[keys(1, -1, 1, &["RO"])])
        .tips(MULTI_SHARD),
    command("type", 2, FAST_READ, type_of)
        .about("1.0.0", "Tells the type of a key's value.")
        .keys(&[key(1, &["RO"])]),
    command("keys", 2, Flags::READONLY, keys_like)
        .about("1.0.0", "Lists the keys that match a pattern.")
        .categories(Categories::KEYSPACE.union(Categories::DANGEROUS))
        .tips(&[ALL_SHARDS, "nondeterministic_output_order"]),
    command("scan", -2, Flags::READONLY, scan)
        .about("2.8.0", "Lists the keys, some at a time.")
        .tips(&["nondeterministic_output", "request_policy:special"]),
    command("randomkey", 1, Flags::READONLY, randomkey)
        .about("1.0.0", "Names some key.")
        .tips(&[ALL_SHARDS, "nondeterministic_output"]),
    command("rename", 3, Flags::WRITE, rename)
        .about("1.0.0", "Moves a value to another key.")
        .keys(&[
            key(1, &["RW", "access", "delete"]),
            key(2, &["OW", "update"]),
        ]),
    command("renamenx", 3, Flags::WRITE.union(Flags::FAST), renamenx)
        .about("1.0.0", "Moves a value to a key that is free.")
        .keys(&[
            key(1, &["RW", "access", "delete"]),
            key(2, &["OW", "insert"]),
        ]),
    command("copy", -3, WRITE, copy)
        .about("6.2.0", "Copies a value to another key.")
        .keys(&[key(1, &["RO", "access"]), key(2, &["OW", "update"])]),
    command("dbsize", 1, FAST_READ, dbsize)
        .about("1.0.0", "Counts the keys.")
        .categories(Categories::KEYSPACE)
        .tips(&[ALL_SHARDS, "response_policy:agg_sum"])
        .group(Group::SERVER),
    command("flushall", -1, Flags::WRITE, flush)
        .about("1.0.0", "Removes every key.")
        .categories(Categories::KEYSPACE.union(Categories::DANGEROUS))
        .tips(&[ALL_SHARDS, "response_policy:all_succeeded"])
        .group(Group::SERVER),
    command("flushdb", -1, Flags::WRITE, flush)
        .about("1.0.0", "Removes every key.")
        .categories(Categories::KEYSPACE.union(Categories::DANGEROUS))
        .tips(&[ALL_SHARDS, "response_policy:all_succeeded"])
        .group(Group::SERVER),
]);

fn del(call: &mut Call<'_>) -> Outcome {
    let mut removed = 0;
    for key in &call.words[1..] {
        if let Some(index) = call.find(key) {
            call.node.data.store.remove_at(index);
            removed += 1;
        }
    }
    if removed > 0 {
        call.changed();
    }
    Ok(Reply::Integer(removed))
}

fn exists(call: &mut Call<'_>) -> Outcome {
    let words = call.words;
    let found = words[1..].iter().filter(|key| call.look_at(key).is_some());
    Ok(Reply::Integer(found.count() as i64))
}

fn touch(call: &mut Call<'_>) -> Outcome {
    let words = call.words;
    let found = words[1..].iter().filter(|key| call.read(key).is_some());
    Ok(Reply::Integer(found.count() as i64))
}

fn type_of(call: &mut Call<'_>) -> Outcome {
    let index = call.look_at(call.word(1));
    Ok(Reply::Simple(type_name(call, index).into()))
}

fn type_name(call: &Call<'_>, index: Option<KeyIndex>) -> &'static str {
    index.map_or("none", |index| {
        call.node.data.store.value(index).value_type().name()
    })
}

fn keys_like(call: &mut Call<'_>) -> Outcome {
    let (store, now) = (&call.node.data.store, call.node.data.wall());
    let pattern = call.word(1);
    let found = store
        .indices()
        .filter(|&index| {
            glob::matches(pattern, store.key(index), false)
                && !store.is_expired(index, now)
                && !store.is_hidden(index)
        })
        .map(|index| Reply::Bulk(store.key(index).clone()));
    Ok(Reply::Array(found.collect()))
}

fn scan(call: &mut Call<'_>) -> Outcome {
    let cursor = scanning::cursor(call.word(1))?;
    let wanted = Scan::options(call, 2, true)?;
    let (next, keys) = call.node.data.store.scan(cursor, wanted.count);
    let mut found = Vec::with_capacity(keys.len());
    for key in keys {
        if !wanted.matches(&key) {
            continue;
        }
        let index = find_visible(call, &key);
        let name = type_name(call, index);
        let is_of_type = wanted
            .type_name
            .is_none_or(|wanted| wanted.eq_ignore_ascii_case(name.as_bytes()));
        if index.is_some() && is_of_type {
            found.push(Reply::Bulk(key));
        }
    }
    Ok(scanning::answer(next, found))
}

/// `RANDOMKEY` gives up after this many random keys that have all expired (`dbRandomKey`).
const MAX_DRAWS: usize = 100;

fn randomkey(call: &mut Call<'_>) -> Outcome {
    for _ in 0..MAX_DRAWS {
        let count = call.node.data.store.len();
        let drawn = call.node.data.random.keys.below(count as u32) as usize;
        let Some(index) = call.node.data.store.nth(drawn) else {
            return Ok(Reply::Nil);
        };
        let key = call.node.data.store.key(index).clone();
        if find_visible(call, &key).is_some() {
            return Ok(Reply::Bulk(key));
        }
    }
    Ok(Reply::Nil)
}

/// Finds a key, unless it belongs to a slot that is being copied to this node.
fn find_visible(call: &mut Call<'_>, key: &[u8]) -> Option<KeyIndex> {
    let index = call.find(key)?;
    (!call.node.data.store.is_hidden(index)).then_some(index)
}

fn rename(call: &mut Call<'_>) -> Outcome {
    move_value(call)?;
    Ok(Reply::OK)
}

fn renamenx(call: &mut Call<'_>) -> Outcome {
    let (from, to) = (call.word(1), call.word(2));
    let is_there = call.find(from).is_some();
    if is_there && call.find(to).is_some() {
        return Ok(Reply::Integer(0));
    }
    move_value(call)?;
    Ok(Reply::Integer(1))
}

/// `renameGenericCommand`.
fn move_value(call: &mut Call<'_>) -> Result<(), CommandError> {
    let (from, to) = (call.word(1), call.word(2));
    let index = call.find(from).ok_or(CommandError::NO_SUCH_KEY)?;
    if from == to {
        return Ok(());
    }
    let store = &mut call.node.data.store;
    let (value, expires_at_ms) = (store.value(index).clone(), store.expiry(index));
    let made = store.made(index);
    let uses = store.uses(index, call.node.data.config.lfu_decay_time_min);
    store.remove_at(index);
    if let Some(index) = call.find(to) {
        call.node.data.store.remove_at(index);
    }
    let store = &mut call.node.data.store;
    let index = store.insert(to.clone(), value, expires_at_ms);
    store.set_made(index, made);
    if store.counts_uses() {
        store.set_uses(index, uses);
    }
    call.changed();
    Ok(())
}

fn copy(call: &mut Call<'_>) -> Outcome {
    let (mut replaces, mut index) = (false, 3);
    while index < call.words.len() {
        if call.says(index, "replace") {
            replaces = true;
        } else if call.says(index, "db") && index + 1 < call.words.len() {
            index += 1;
            if call.integer(index)? != 0 {
                return Err(CommandError::fixed("ERR DB index is out of range"));
            }
        } else {
            return Err(CommandError::SYNTAX);
        }
        index += 1;
    }
    let (from, to) = (call.word(1), call.word(2));
    if from == to {
        return Err(CommandError::fixed(
            "ERR source and destination objects are the same",
        ));
    }
    if call.read(from).is_none() {
        return Ok(Reply::Integer(0));
    }
    if let Some(key_index) = call.find(to) {
        if !replaces {
            return Ok(Reply::Integer(0));
        }
        call.node.data.store.remove_at(key_index);
    }
    let Some(key_index) = call.find(from) else {
        return Ok(Reply::Integer(0));
    };
    let store = &mut call.node.data.store;
    let (value, expires_at_ms) = (store.value(key_index).clone(), store.expiry(key_index));
    let made = store.made(key_index);
    let key_index = store.insert(to.clone(), value, expires_at_ms);
    store.set_made(key_index, made);
    call.changed();
    Ok(Reply::Integer(1))
}

fn dbsize(call: &mut Call<'_>) -> Outcome {
    Ok(Reply::Integer(call.node.data.store.visible_len() as i64))
}

fn flush(call: &mut Call<'_>) -> Outcome {
    let known = call.says(1, "sync") || call.says(1, "async");
    if call.words.len() > 2 || (call.words.len() == 2 && !known) {
        return Err(CommandError::SYNTAX);
    }
    let keys = call.node.data.store.clear();
    call.node.data.note(Fact::Flushed { keys });
    slot_migration::flushed(call.node);
    if call.spec.name == "flushall" {
        persistence::flushed(&mut call.node.data);
    }
    // Replicate this even if the keyspace is empty: that of a replica may not be.
    call.changed();
    Ok(Reply::OK)
}
