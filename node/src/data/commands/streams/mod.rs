//! Streams and their consumer groups (`t_stream.c`).
//!
//! Replicas get commands that depend neither on their clock nor on their configuration: `XADD` with its id, exact
//! thresholds for trimming, and one `XCLAIM` for each entry that a consumer got.

mod claims;
mod consumer;
mod entries;
mod groups;
mod ids;
mod info;
mod lag;
mod reading;
mod trimming;

pub(crate) use self::reading::Read;
use super::call::Call;
use super::error::{CommandError, text};
use super::notifications;
use super::shapes::{
    ANYTIME, CHANGE_KEY, FAST_READ, FAST_REMOVE, FAST_WRITE, LOOK_AT_KEY, READ, READ_KEY, REMOVE,
    REMOVE_FROM_KEY, VARIES, WRITE,
};
use super::spec::{
    self, FindKeys, Flags, KeySpec, Spec, command, container, found_by, key, quiet_command,
};
use crate::config::KeyEvents;
use crate::contract::reply::Reply;
use crate::data::clients;
use crate::data::store::KeyIndex;
use crate::data::store::stream::{Group, Log, Stream, StreamEntry};
use crate::word::Word;

const ADD_TO_SECOND: &[KeySpec] = &[key(2, &["RW", "insert"])];
const REMOVE_FROM_SECOND: &[KeySpec] = &[key(2, &["RW", "delete"])];
const READ_SECOND: &[KeySpec] = &[key(2, &["RO", "access"])];

pub(super) const COMMANDS: &[Spec] = &spec::Group::STREAM.of([
    command("xadd", -5, FAST_WRITE, entries::xadd)
        .about("5.0.0", "Appends an entry to a stream.")
        .keys(CHANGE_KEY)
        .tips(VARIES),
    command("xlen", 2, FAST_READ, entries::xlen)
        .about("5.0.0", "Counts the entries of a stream.")
        .keys(LOOK_AT_KEY),
    command("xrange", -4, READ, entries::xrange)
        .about("5.0.0", "Reads the entries between two ids.")
        .keys(READ_KEY),
    command("xrevrange", -4, READ, entries::xrange)
        .about(
            "5.0.0",
            "Reads the entries between two ids, the newest first.",
        )
        .keys(READ_KEY),
    command("xdel", -3, FAST_REMOVE, entries::xdel)
        .about("5.0.0", "Deletes entries of a stream.")
        .keys(REMOVE_FROM_KEY),
    command("xtrim", -4, REMOVE, entries::xtrim)
        .about("5.0.0", "Deletes the oldest entries of a stream.")
        .keys(REMOVE_FROM_KEY)
        .tips(VARIES),
    command("xsetid", -3, FAST_WRITE, entries::xsetid)
        .about("5.0.0", "Sets the last id and the counters of a stream.")
        .keys(CHANGE_KEY),
    quiet_command("xread", -4, READ.union(Flags::BLOCKING), reading::xread)
        .about("5.0.0", "Reads new entries of streams, or waits for them.")
        .keys(&[found_by(1, FindKeys::Streams, &["RO", "access"])]),
    quiet_command(
        "xreadgroup",
        -7,
        REMOVE.union(Flags::BLOCKING),
        reading::xread,
    )
    .about(
        "5.0.0",
        "Delivers entries to a consumer of a group, or waits for them.",
    )
    .keys(&[found_by(4, FindKeys::Streams, &["RO", "access"])]),
    command("xack", -4, FAST_REMOVE, groups::xack)
        .about("5.0.0", "Acknowledges pending entries.")
        .keys(CHANGE_KEY),
    command("xpending", -3, READ, groups::xpending)
        .about(
            "5.0.0",
            "Lists the entries that a group has not acknowledged.",
        )
        .keys(READ_KEY)
        .tips(VARIES),
    command("xclaim", -6, FAST_REMOVE, claims::xclaim)
        .about("5.0.0", "Gives pending entries to another consumer.")
        .keys(CHANGE_KEY)
        .tips(VARIES),
    command("xautoclaim", -6, FAST_REMOVE, claims::xautoclaim)
        .about(
            "6.2.0",
            "Finds idle pending entries and gives them to a consumer.",
        )
        .keys(REMOVE_FROM_KEY)
        .tips(VARIES),
    container("xgroup", XGROUP).about("5.0.0", "Manages consumer groups."),
    container("xinfo", XINFO).about("5.0.0", "Describes streams and their groups."),
]);

const XGROUP: &[Spec] = &spec::Group::STREAM.of([
    command("xgroup|create", -5, WRITE, groups::create)
        .about("5.0.0", "Creates a consumer group.")
        .keys(ADD_TO_SECOND),
    command("xgroup|setid", -5, REMOVE, groups::set_id)
        .about("5.0.0", "Sets the id after which a group reads.")
        .keys(&[key(2, &["RW", "update"])]),
    command("xgroup|destroy", 4, REMOVE, groups::destroy)
        .about("5.0.0", "Deletes a consumer group.")
        .keys(REMOVE_FROM_SECOND),
    command("xgroup|createconsumer", 5, WRITE, groups::create_consumer)
        .about("6.2.0", "Adds a consumer to a group.")
        .keys(ADD_TO_SECOND),
    command("xgroup|delconsumer", 5, REMOVE, groups::delete_consumer)
        .about(
            "5.0.0",
            "Deletes a consumer and forgets its pending entries.",
        )
        .keys(REMOVE_FROM_SECOND),
    command("xgroup|help", 2, ANYTIME, groups::help).about("5.0.0", "Lists the subcommands."),
]);

const XINFO: &[Spec] = &spec::Group::STREAM.of([
    command("xinfo|stream", -3, READ, info::stream)
        .about("5.0.0", "Describes a stream.")
        .keys(READ_SECOND),
    command("xinfo|groups", 3, READ, info::groups)
        .about("5.0.0", "Describes the groups of a stream.")
        .keys(READ_SECOND),
    command("xinfo|consumers", 4, READ, info::consumers)
        .about("5.0.0", "Describes the consumers of a group.")
        .keys(READ_SECOND)
        .tips(VARIES),
    command("xinfo|help", 2, ANYTIME, info::help).about("5.0.0", "Lists the subcommands."),
]);

/// A consumer group that exists.
#[derive(Clone, Copy)]
struct FoundGroup<'a> {
    key: &'a Word,
    name: &'a Word,
    index: KeyIndex,
}

impl<'a> FoundGroup<'a> {
    fn find(
        call: &mut Call<'_>,
        key: &'a Word,
        name: &'a Word,
    ) -> Result<Option<Self>, CommandError> {
        let Some(index) = call.read(key) else {
            return Ok(None);
        };
        let exists = call.collection::<Stream>(index)?.groups.contains_key(name);
        Ok(exists.then_some(Self { key, name, index }))
    }

    /// The group that the first two arguments name.
    fn named(call: &mut Call<'a>) -> Result<Self, CommandError> {
        let (key, name) = (call.word(1), call.word(2));
        Self::find(call, key, name)?.ok_or_else(|| no_key_or_group(key, name, ""))
    }

    fn change<R>(self, call: &mut Call<'_>, change: impl FnOnce(&Log, &mut Group) -> R) -> R {
        call.change(
            self.key,
            Some(self.index),
            |stream: &mut Stream, _| match stream.groups.get_mut(self.name) {
                Some(group) => change(&stream.log, group),
                None => unreachable!("the group was found by the same command"),
            },
        )
    }
}

fn no_key_or_group(key: &Word, group: &Word, context: &str) -> CommandError {
    let (key, group) = (text(key), text(group));
    no_group_error(&format!("key '{key}' or consumer group '{group}'{context}"))
}

fn no_group(key: &Word, group: &Word) -> CommandError {
    let (key, group) = (text(key), text(group));
    no_group_error(&format!("consumer group '{group}' for key name '{key}'"))
}

fn no_group_error(what: &str) -> CommandError {
    CommandError::coded(format_args!(
        "NOGROUP No such {}",
        what.replace(['\r', '\n'], " ")
    ))
}

/// Creates a stream, unless `index` says that it exists.
fn create_missing(call: &mut Call<'_>, key: &Word, index: Option<KeyIndex>) -> KeyIndex {
    index.unwrap_or_else(|| {
        let data = &mut call.node.data;
        let index = data
            .store
            .insert(key.clone(), Stream::default().into(), None);
        clients::touch(data, key);
        notifications::publish(data, KeyEvents::NEW, "new", key);
        index
    })
}

fn notify(call: &mut Call<'_>, key: &Word, event: &'static str) {
    notifications::publish(&mut call.node.data, KeyEvents::STREAM, event, key);
}

/// Replicates the command as it is, and publishes its event. Only changes of entries count for `WATCH`.
fn changed_metadata(call: &mut Call<'_>, key: &Word, event: &'static str) {
    call.also_replicate(call.words);
    notify(call, key, event);
}

fn entry_reply(entry: &StreamEntry) -> Reply {
    let words = entry.words.iter().cloned().map(Reply::Bulk);
    Reply::Array(vec![Reply::bulk(entry.id), array(words)])
}

fn array(items: impl IntoIterator<Item = Reply>) -> Reply {
    Reply::Array(items.into_iter().collect())
}

const fn count_reply(count: usize) -> Reply {
    Reply::Integer(count as i64)
}

/// Parses a number of entries. A negative one means 0.
fn count_at(call: &Call<'_>, index: usize) -> Result<usize, CommandError> {
    Ok(usize::try_from(call.integer(index)?).unwrap_or(0))
}

/// The time since a moment, ms. The clock of an earlier master may have been ahead.
fn idle_ms(now_ms: i64, since_ms: i64) -> i64 {
    now_ms.saturating_sub(since_ms).max(0)
}
