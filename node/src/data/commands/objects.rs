//! `OBJECT` and `MEMORY`: how values are stored, and how much memory they need.

use redrill_cluster::Engine::{Redis82, Valkey81, Valkey91};

use super::call::Call;
use super::error::{CommandError, Outcome};
use super::shapes::{ANYTIME, READ, SINCE_7_2, VARIES};
use super::spec::{Flags, Group, Spec, command, container, key};
use crate::contract::reply::Reply;
use crate::data::Data;
use crate::data::store::{EMBEDDED_BYTES, Encoding, KeyIndex, Made, Value};

const ALL_SHARDS: &[&str] = &[
    "nondeterministic_output",
    "request_policy:all_shards",
    "response_policy:special",
];

pub(super) const COMMANDS: &[Spec] = &Group::GENERIC.of([
    container("object", OBJECT).about("2.2.3", "Tells how a value is kept."),
    container("memory", MEMORY)
        .about("4.0.0", "Tells what takes memory.")
        .group(Group::SERVER),
]);

const OBJECT: &[Spec] = &Group::GENERIC.of([
    command("object|encoding", 3, READ, encoding)
        .about("2.2.3", "Tells the form a value is kept in.")
        .keys(&[key(2, &["RO"])])
        .tips(VARIES),
    command("object|freq", 3, READ, freq)
        .about("4.0.0", "Tells how often a value is used.")
        .keys(&[key(2, &["RO"])])
        .tips(VARIES),
    command("object|help", 2, ANYTIME, object_help).about("6.2.0", "Describes the subcommands."),
    command("object|idletime", 3, READ, idletime)
        .about("2.2.3", "Tells how long a value was not used.")
        .keys(&[key(2, &["RO"])])
        .tips(VARIES),
    command("object|refcount", 3, READ, refcount)
        .about("2.2.3", "Tells how many hold a value.")
        .keys(&[key(2, &["RO"])])
        .tips(VARIES),
]);

const MEMORY: &[Spec] = &Group::SERVER.of([
    command("memory|doctor", 2, Flags::empty(), doctor)
        .about("4.0.0", "Tells what is wrong with the memory.")
        .tips(ALL_SHARDS),
    command("memory|help", 2, ANYTIME, memory_help).about("4.0.0", "Describes the subcommands."),
    command("memory|malloc-stats", 2, Flags::empty(), malloc_stats)
        .about("4.0.0", "Tells what the allocator knows.")
        .tips(ALL_SHARDS),
    command("memory|purge", 2, Flags::empty(), purge)
        .about("4.0.0", "Has the allocator give memory back.")
        .tips(&["request_policy:all_shards", "response_policy:all_succeeded"]),
    command("memory|stats", 2, Flags::empty(), stats)
        .about("4.0.0", "Tells what takes how much memory.")
        .tips(ALL_SHARDS),
    command("memory|usage", -3, READ, usage)
        .about("4.0.0", "Tells how much memory a key takes.")
        .keys(&[key(2, &["RO"])]),
]);

fn object_help(call: &mut Call<'_>) -> Outcome {
    call.help(&[
        "ENCODING <key>",
        "    Tell the form the value of <key> is kept in.",
        "FREQ <key>",
        "    Tell how often <key> is used, on a logarithmic scale.",
        "IDLETIME <key>",
        "    Tell how many seconds ago <key> was used.",
        "REFCOUNT <key>",
        "    Tell how many hold the value of <key>.",
    ])
}

/// Looks up the key that the command names, and replies with the result of `tell`, or nil if there
/// is no such key.
fn about_key(call: &mut Call<'_>, tell: impl FnOnce(&Call<'_>, KeyIndex) -> Outcome) -> Outcome {
    match call.look_at(call.word(2)) {
        Some(index) => tell(call, index),
        None => Ok(Reply::Nil),
    }
}

fn encoding(call: &mut Call<'_>) -> Outcome {
    about_key(call, |call, index| {
        let encoding = encoding_of(&call.node.data, index);
        Ok(Reply::bulk(encoding.name()))
    })
}

/// The encoding that the engine would report for a value.
pub(super) fn encoding_of(data: &Data, index: KeyIndex) -> Encoding {
    let (value, made) = (data.store.value(index), data.store.made(index));
    let has_listpacks = data.config.engine.has_reached(SINCE_7_2);
    match value {
        Value::String(_) if made == Made::Whole && value.encoding() == Encoding::Int => {
            Encoding::Int
        }
        Value::String(_) if made != Made::InPlace && is_embedded(data, index) => Encoding::EmbStr,
        Value::String(_) => Encoding::Raw,
        Value::List(list) if has_listpacks && list.is_compact(&data.config.limits) => {
            Encoding::Listpack
        }
        Value::Set(set) if has_listpacks && set.is_listpack() => Encoding::Listpack,
        Value::List(_)
        | Value::Set(_)
        | Value::SortedSet(_)
        | Value::Hash(_)
        | Value::Stream(_) => value.encoding(),
    }
}

/// Whether a string fits into the allocation of its object. In newer versions the key is there too, and in Valkey
/// also the expiry (`kvobjSet`, `shouldEmbedStringObject`).
fn is_embedded(data: &Data, index: KeyIndex) -> bool {
    /// The object, and the headers and ends of key and string.
    const OVERHEAD_BYTES: usize = 16 + 3 + 4;
    let (engine, store) = (data.config.engine, &data.store);
    let (key_len, len) = (store.key(index).len(), store.value(index).len());
    let expiry_bytes = 8 * usize::from(engine.is_valkey() && store.expiry(index).is_some());
    let bytes = OVERHEAD_BYTES + key_len + len + expiry_bytes;
    if engine.has_reached(&[Valkey91]) {
        // The object has no pointer of 8 bytes, and a long key has a longer header.
        bytes - 8 + 2 * usize::from(key_len >= 32) <= 128
    } else if engine.has_reached(&[Redis82, Valkey81]) {
        bytes <= 64
    } else {
        len <= EMBEDDED_BYTES
    }
}

fn freq(call: &mut Call<'_>) -> Outcome {
    about_key(call, |call, index| {
        let config = &call.node.data.config;
        if !config.maxmemory_policy.counts_uses() {
            return Err(CommandError::fixed(
                "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please \
                 note that when switching between policies at runtime LRU and LFU data will take \
                 some time to adjust.",
            ));
        }
        let uses = call.node.data.store.uses(index, config.lfu_decay_time_min);
        Ok(Reply::Integer(i64::from(uses)))
    })
}

fn idletime(call: &mut Call<'_>) -> Outcome {
    about_key(call, |call, index| {
        if call.node.data.config.maxmemory_policy.counts_uses() {
            return Err(CommandError::fixed(
                "ERR An LFU maxmemory policy is selected, idle time not tracked. Please note that \
                 when switching between policies at runtime LRU and LFU data will take some time \
                 to adjust.",
            ));
        }
        let idle_s = call.node.data.store.idle_s(index);
        Ok(Reply::Integer(i64::from(idle_s)))
    })
}

/// Upstream shares one object for each integer from 0 up to this, exclusive
/// (`OBJ_SHARED_INTEGERS`).
const SHARED_INTEGERS: i64 = 10_000;

/// Reference count of shared objects (`OBJ_SHARED_REFCOUNT`).
const SHARED_COUNT: i64 = i32::MAX as i64;

fn refcount(call: &mut Call<'_>) -> Outcome {
    about_key(call, |call, index| {
        Ok(Reply::Integer(shared_by(&call.node.data, index)))
    })
}

/// The reference count that upstream would report for a value.
pub(super) fn shared_by(data: &Data, index: KeyIndex) -> i64 {
    let (config, store) = (&data.config, &data.store);
    // Upstream shares no objects if the eviction policy stores the last use in them.
    let shares = config.maxmemory_bytes == 0 || !config.maxmemory_policy.marks_uses();
    let is_shared = shares
        && encoding_of(data, index) == Encoding::Int
        && store
            .value(index)
            .as_string()
            .and_then(|text| crate::formats::resp::string_to_i64(text))
            .is_some_and(|number| (0..SHARED_INTEGERS).contains(&number));
    if is_shared { SHARED_COUNT } else { 1 }
}

fn memory_help(call: &mut Call<'_>) -> Outcome {
    call.help(&[
        "DOCTOR",
        "    Tell what is wrong with the memory.",
        "MALLOC-STATS",
        "    Tell what the allocator knows.",
        "PURGE",
        "    Have the allocator give memory back.",
        "STATS",
        "    Tell what takes how much memory.",
        "USAGE <key> [SAMPLES <count>]",
        "    Tell how many bytes <key> and its value take. Every element counts; <count> is",
        "    taken and has no effect.",
    ])
}

fn usage(call: &mut Call<'_>) -> Outcome {
    let mut index = 3;
    while index < call.words.len() {
        if !call.says(index, "samples") || index + 1 == call.words.len() {
            return Err(CommandError::SYNTAX);
        }
        if call.integer(index + 1)? < 0 {
            return Err(CommandError::SYNTAX);
        }
        index += 2;
    }
    let store = &call.node.data.store;
    let bytes = store
        .find(call.word(2))
        .map(|index| store.entry_bytes(index));
    Ok(bytes.map_or(Reply::Nil, |bytes| Reply::Integer(bytes as i64)))
}

/// `MEMORY DOCTOR` does not examine a keyspace below this size, bytes.
const EMPTY_BYTES: usize = 5 << 20;

fn doctor(call: &mut Call<'_>) -> Outcome {
    let report = if call.node.data.store.used_bytes() < EMPTY_BYTES {
        "Hi Sam, this instance is empty or is using very little memory, my issue detector can't be \
         used in these conditions. Please, leave for your mission on Earth and fill it with some \
         data. The new Sam and I will be back to our programming as soon as I finished \
         rebooting.\n"
    } else {
        "Hi Sam, I can't find any memory issue in your instance. I can only account for what \
         occurs on this base.\n"
    };
    Ok(Reply::Verbatim(report.to_owned()))
}

fn malloc_stats(_: &mut Call<'_>) -> Outcome {
    Ok(Reply::bulk("Stats not supported for the current allocator"))
}

fn purge(_: &mut Call<'_>) -> Outcome {
    Ok(Reply::OK)
}

/// Replies with the values that the node knows, and omits those about the process.
fn stats(call: &mut Call<'_>) -> Outcome {
    let node = &call.node;
    let used = node.data.store.used_bytes();
    let keys = node.data.store.len();
    let backlog = node
        .data
        .replication
        .backlog()
        .map_or(0, |(_, len)| len as usize);
    let overhead = node.data.store.overhead_bytes();
    let dataset = used - overhead;
    let percentage = if used == 0 {
        0.0
    } else {
        dataset as f64 * 100.0 / used as f64
    };
    let number = |value: usize| Reply::Integer(value as i64);
    let mut pairs = vec![
        ("total.allocated", number(used)),
        ("startup.allocated", number(0)),
        ("replication.backlog", number(backlog)),
    ];
    if keys > 0 {
        let main = vec![(Reply::bulk("overhead.hashtable.main"), number(overhead))];
        pairs.push(("db.0", Reply::Map(main)));
    }
    pairs.extend([
        ("overhead.total", number(overhead + backlog)),
        ("keys.count", number(keys)),
        (
            "keys.bytes-per-key",
            number(used.checked_div(keys).unwrap_or(0)),
        ),
        ("dataset.bytes", number(dataset)),
        ("dataset.percentage", Reply::Double(percentage)),
    ]);
    Ok(Reply::fields(pairs))
}
