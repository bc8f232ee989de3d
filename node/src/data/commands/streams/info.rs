//! `XINFO`: describes streams, groups and consumers.

use redrill_cluster::Engine;

use super::{array, count_reply, entry_reply, idle_ms, lag, no_group};
use crate::contract::reply::Reply;
use crate::data::commands::call::Call;
use crate::data::commands::error::{CommandError, Outcome};
use crate::data::commands::shapes::SINCE_7_2;
use crate::data::store::KeyIndex;
use crate::data::store::stream::{Consumer, Group, Log, Stream, StreamId};
use crate::word::Word;

type Fields = Vec<(&'static str, Reply)>;

/// The default length of the lists of `XINFO STREAM ... FULL`.
const LISTED: usize = 10;

pub(super) fn help(call: &mut Call<'_>) -> Outcome {
    call.help(&[
        "CONSUMERS <key> <group>",
        "    Describe the consumers of a group.",
        "GROUPS <key>",
        "    Describe the groups of a stream.",
        "STREAM <key> [FULL [COUNT <count>]]",
        "    Describe a stream. FULL also lists entries, groups and consumers.",
    ])
}

fn find(call: &mut Call<'_>) -> Result<KeyIndex, CommandError> {
    call.read(call.word(2)).ok_or(CommandError::NO_SUCH_KEY)
}

pub(super) fn groups(call: &mut Call<'_>) -> Outcome {
    let index = find(call)?;
    let Stream { log, groups, .. } = call.collection(index)?;
    Ok(array(groups.iter().map(|(name, group)| {
        let mut fields = vec![
            ("name", Reply::Bulk(name.clone())),
            ("consumers", count_reply(group.consumers().len())),
            ("pending", count_reply(group.pending().len())),
        ];
        fields.extend(position(call, log, group));
        Reply::fields(fields)
    })))
}

pub(super) fn consumers(call: &mut Call<'_>) -> Outcome {
    let index = find(call)?;
    let group = call.collection::<Stream>(index)?.groups.get(call.word(3));
    let group = group.ok_or_else(|| no_group(call.word(2), call.word(3)))?;
    let idle = |since_ms| idle_ms(call.node.data.wall().0, since_ms);
    Ok(array(group.consumers().iter().map(|(name, consumer)| {
        let mut fields = vec![
            ("name", Reply::Bulk(name.clone())),
            ("pending", count_reply(consumer.pending().len())),
            ("idle", Reply::Integer(idle(consumer.seen_ms))),
        ];
        if call.has(SINCE_7_2) {
            fields.push((
                "inactive",
                Reply::Integer(consumer.active_ms.map_or(-1, idle)),
            ));
        }
        Reply::fields(fields)
    })))
}

pub(super) fn stream(call: &mut Call<'_>) -> Outcome {
    let index = find(call)?;
    let stream @ Stream { log, groups, .. } = call.collection(index)?;
    let mut fields = counters(call, stream);
    if call.words.len() == 3 {
        fields.extend([
            ("groups", count_reply(groups.len())),
            (
                "first-entry",
                log.iter().next().map_or(Reply::Nil, entry_reply),
            ),
            (
                "last-entry",
                log.iter().next_back().map_or(Reply::Nil, entry_reply),
            ),
        ]);
    } else {
        let listed = listed(call)?;
        let groups = groups
            .iter()
            .map(|group| full_group(call, log, group, listed));
        fields.extend([
            ("entries", array(log.iter().take(listed).map(entry_reply))),
            ("groups", array(groups)),
        ]);
    }
    Ok(Reply::fields(fields))
}

/// Parses `FULL [COUNT count]`.
fn listed(call: &Call<'_>) -> Result<usize, CommandError> {
    match (call.says(3, "full"), call.words.len()) {
        (true, 4) => Ok(LISTED),
        (true, 6) if call.says(4, "count") => Ok(match call.integer(5)? {
            0 => usize::MAX,
            count => count.try_into().unwrap_or(LISTED),
        }),
        _ => Err(call.subcommand_syntax()),
    }
}

fn counters(call: &Call<'_>, stream: &Stream) -> Fields {
    let Stream {
        log, idempotence, ..
    } = stream;
    let keys = log
        .blocks()
        .iter()
        .map(|block| block.first_id().to_bits().to_be_bytes());
    let keys: Vec<_> = keys.collect();
    let mut fields = vec![
        ("length", count_reply(log.len())),
        ("radix-tree-keys", count_reply(keys.len())),
        ("radix-tree-nodes", count_reply(radix_nodes(&keys, 0))),
        ("last-generated-id", Reply::bulk(log.last_id)),
        ("max-deleted-entry-id", Reply::bulk(log.max_deleted_id)),
        ("entries-added", Reply::Integer(log.entries_added)),
        ("recorded-first-entry-id", Reply::bulk(log.first_id())),
    ];
    if call.has(&[Engine::Redis86]) {
        let numbers = [
            ("idmp-duration", idempotence.duration_s),
            ("idmp-maxsize", idempotence.max_size),
            ("pids-tracked", 0),
            ("iids-tracked", 0),
            ("iids-added", idempotence.added),
            ("iids-duplicates", idempotence.duplicates),
        ];
        fields.extend(numbers.map(|(name, number)| (name, Reply::Integer(number as i64))));
    }
    fields
}

/// The size of upstream's radix tree for sorted keys, without their first `depth` bytes. A node is a leaf, a common
/// prefix or a branch.
fn radix_nodes(keys: &[[u8; 16]], depth: usize) -> usize {
    let Some((first, last)) = keys.first().zip(keys.last()).filter(|_| depth < 16) else {
        return 1;
    };
    let common = (depth..16).take_while(|&at| first[at] == last[at]).count();
    let branches = keys.chunk_by(|one, next| one[depth] == next[depth]);
    1 + branches
        .map(|keys| radix_nodes(keys, depth + common.max(1)))
        .sum::<usize>()
}

fn position(call: &Call<'_>, log: &Log, group: &Group) -> Fields {
    let known = |number: Option<i64>| number.map_or(Reply::Nil, Reply::Integer);
    vec![
        ("last-delivered-id", Reply::bulk(group.last_id)),
        ("entries-read", known(group.entries_read)),
        (
            "lag",
            known(lag::of(call.node.data.config.engine, log, group)),
        ),
    ]
}

fn full_group(call: &Call<'_>, log: &Log, (name, group): (&Word, &Group), listed: usize) -> Reply {
    let mut fields = vec![("name", Reply::Bulk(name.clone()))];
    fields.extend(position(call, log, group));
    fields.push(("pel-count", count_reply(group.pending().len())));
    if call.has(&[Engine::Redis88]) {
        fields.push(("nacked-count", count_reply(0)));
    }
    let pending = group.pending().iter().take(listed).map(|(&id, last)| {
        let [at, count] = [last.at_ms, last.count].map(Reply::Integer);
        array([
            Reply::bulk(id),
            Reply::Bulk(last.consumer.clone()),
            at,
            count,
        ])
    });
    let consumers = group
        .consumers()
        .iter()
        .map(|consumer| full_consumer(call, group, consumer, listed));
    fields.extend([("pending", array(pending)), ("consumers", array(consumers))]);
    Reply::fields(fields)
}

fn full_consumer(
    call: &Call<'_>,
    group: &Group,
    (name, consumer): (&Word, &Consumer),
    listed: usize,
) -> Reply {
    let mut fields = vec![
        ("name", Reply::Bulk(name.clone())),
        ("seen-time", Reply::Integer(consumer.seen_ms)),
    ];
    if call.has(SINCE_7_2) {
        fields.push((
            "active-time",
            Reply::Integer(consumer.active_ms.unwrap_or(-1)),
        ));
    }
    let pending = group.pending_of(name, StreamId::ZERO).map(|(&id, last)| {
        array([
            Reply::bulk(id),
            Reply::Integer(last.at_ms),
            Reply::Integer(last.count),
        ])
    });
    fields.extend([
        ("pel-count", count_reply(consumer.pending().len())),
        ("pending", array(pending.take(listed))),
    ]);
    Reply::fields(fields)
}
