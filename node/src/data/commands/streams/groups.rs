//! `XGROUP`, `XACK` and `XPENDING`: consumer groups and their pending entries.

use redrill_cluster::Engine;

use super::{
    FoundGroup, array, changed_metadata, count_at, count_reply, create_missing, idle_ms, ids,
    no_group,
};
use crate::contract::reply::Reply;
use crate::data::commands::call::Call;
use crate::data::commands::error::{CommandError, Outcome};
use crate::data::commands::shapes::Since;
use crate::data::store::stream::{Delivery, Group, Log, Stream, StreamId};
use crate::word::Word;

/// A group cannot have read more entries than were added (redis#14259).
const LIMITS_ENTRIES_READ: Since = &[Engine::Redis82];

const NO_KEY: CommandError = CommandError::fixed(
    "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to \
     use the MKSTREAM option to create an empty stream automatically.",
);

pub(super) fn help(call: &mut Call<'_>) -> Outcome {
    call.help(&[
        "CREATE <key> <group> <id|$> [MKSTREAM] [ENTRIESREAD <count>]",
        "    Create a group that reads after <id>. MKSTREAM also creates the stream.",
        "CREATECONSUMER <key> <group> <consumer>",
        "    Add a consumer to a group.",
        "DELCONSUMER <key> <group> <consumer>",
        "    Delete a consumer and forget its pending entries.",
        "DESTROY <key> <group>",
        "    Delete a group.",
        "SETID <key> <group> <id|$> [ENTRIESREAD <count>]",
        "    Make a group read after <id>.",
    ])
}

/// The options of `CREATE` and `SETID`.
#[derive(Default)]
struct Options {
    creates_stream: bool,
    entries_read: Option<i64>,
}

impl Options {
    fn parse(call: &Call<'_>) -> Result<Self, CommandError> {
        let mut options = Self::default();
        let mut indexes = 5..call.words.len();
        while let Some(index) = indexes.next() {
            if call.says(index, "mkstream") && call.says(1, "create") {
                options.creates_stream = true;
            } else if call.says(index, "entriesread")
                && let Some(value) = indexes.next()
            {
                options.entries_read = match call.integer(value)? {
                    ..-1 => {
                        return Err(CommandError::err(
                            "value for ENTRIESREAD must be positive or -1",
                        ));
                    }
                    -1 => None,
                    read => Some(read),
                };
            } else {
                return Err(call.subcommand_syntax());
            }
        }
        Ok(options)
    }

    fn entries_read(&self, call: &Call<'_>, log: &Log) -> Option<i64> {
        let max = if call.has(LIMITS_ENTRIES_READ) {
            log.entries_added as u64
        } else {
            u64::MAX
        };
        self.entries_read.map(|read| (read as u64).min(max) as i64)
    }
}

pub(super) fn create(call: &mut Call<'_>) -> Outcome {
    let options = Options::parse(call)?;
    let (key, name) = (call.word(2), call.word(3));
    let index = call.find_as::<Stream>(key)?;
    if index.is_none() && !options.creates_stream {
        return Err(NO_KEY);
    }
    if call.words.len() > 8 {
        return Err(call.subcommand_syntax());
    }
    let id = (!call.says(4, "$"))
        .then(|| ids::exact(call.word(4)))
        .transpose()?;
    let index = create_missing(call, key, index);
    let Stream { log, groups, .. } = call.collection(index)?;
    if groups.contains_key(name) {
        return Err(CommandError::fixed(
            "BUSYGROUP Consumer Group name already exists",
        ));
    }
    let group = Group::new(id.unwrap_or(log.last_id), options.entries_read(call, log));
    call.change(key, Some(index), |stream: &mut Stream, _| {
        stream.groups.insert(name.clone(), group)
    });
    changed_metadata(call, key, "xgroup-create");
    Ok(Reply::OK)
}

/// The group that a subcommand of `XGROUP` names.
fn existing<'a>(call: &mut Call<'a>) -> Result<FoundGroup<'a>, CommandError> {
    let (key, name) = (call.word(2), call.word(3));
    let index = call.find_as::<Stream>(key)?.ok_or(NO_KEY)?;
    match call.collection::<Stream>(index)?.groups.contains_key(name) {
        true => Ok(FoundGroup { key, name, index }),
        false => Err(no_group(key, name)),
    }
}

pub(super) fn set_id(call: &mut Call<'_>) -> Outcome {
    let options = Options::parse(call)?;
    let found = existing(call)?;
    if call.words.len() > 7 {
        return Err(call.subcommand_syntax());
    }
    let log = &call.collection::<Stream>(found.index)?.log;
    let id = if call.says(4, "$") {
        log.last_id
    } else {
        ids::bound(call.word(4), 0)?
    };
    let entries_read = options.entries_read(call, log);
    found.change(call, |_, group| {
        group.last_id = id;
        group.entries_read = entries_read;
    });
    changed_metadata(call, found.key, "xgroup-setid");
    Ok(Reply::OK)
}

pub(super) fn destroy(call: &mut Call<'_>) -> Outcome {
    let (key, name) = (call.word(2), call.word(3));
    let index = call.find_as::<Stream>(key)?.ok_or(NO_KEY)?;
    let existed = call.change(key, Some(index), |stream: &mut Stream, _| {
        stream.groups.remove(name).is_some()
    });
    if existed {
        changed_metadata(call, key, "xgroup-destroy");
        call.node.data.store.signal_ready(key);
    }
    Ok(Reply::Integer(existed.into()))
}

pub(super) fn create_consumer(call: &mut Call<'_>) -> Outcome {
    let (found, name, now) = (existing(call)?, call.word(4), call.node.data.wall());
    let is_new = found.change(call, |_, group| !group.consumers().contains_key(name));
    if is_new {
        found.change(call, |_, group| group.consumer_mut(name).seen_ms = now.0);
        changed_metadata(call, found.key, "xgroup-createconsumer");
    }
    Ok(Reply::Integer(is_new.into()))
}

pub(super) fn delete_consumer(call: &mut Call<'_>) -> Outcome {
    let (found, name) = (existing(call)?, call.word(4));
    let pending = found.change(call, |_, group| group.remove_consumer(name));
    if pending.is_some() {
        changed_metadata(call, found.key, "xgroup-delconsumer");
    } else if call.client().is_none() {
        // Replicas may not know a consumer that never got an entry. Their append-only file still needs the command,
        // because it counts for the version of the data.
        call.also_replicate(call.words);
    }
    Ok(count_reply(pending.unwrap_or(0)))
}

pub(super) fn xack(call: &mut Call<'_>) -> Outcome {
    let Some(found) = FoundGroup::find(call, call.word(1), call.word(2))? else {
        return Ok(Reply::Integer(0));
    };
    let ids = ids::all_exact(&call.words[3..])?.into_iter();
    let acknowledged = found.change(call, |_, group| {
        ids.filter_map(|id| group.acknowledge(id)).count()
    });
    if acknowledged > 0 {
        call.also_replicate(call.words);
    }
    Ok(count_reply(acknowledged))
}

/// The pending entries that `XPENDING` lists.
struct Selection<'a> {
    min_idle_ms: i64,
    count: usize,
    start: StreamId,
    end: StreamId,
    consumer: Option<&'a Word>,
}

impl<'a> Selection<'a> {
    fn parse(call: &Call<'a>) -> Result<Self, CommandError> {
        if !(6..=9).contains(&call.words.len()) {
            return Err(CommandError::SYNTAX);
        }
        let (min_idle_ms, first) = if call.says(3, "idle") {
            (call.integer(4)?, 5)
        } else {
            (0, 3)
        };
        let [start, end, _, rest @ ..] = &call.words[first..] else {
            return Err(CommandError::SYNTAX);
        };
        Ok(Self {
            min_idle_ms,
            count: count_at(call, first + 2)?,
            start: ids::start(start)?,
            end: ids::end(end)?,
            consumer: rest.first(),
        })
    }

    fn list(
        &self,
        pending: impl Iterator<Item = (&'a StreamId, &'a Delivery)>,
        now_ms: i64,
    ) -> Reply {
        let row = |(&id, delivery): (&StreamId, &Delivery)| {
            let idle_ms = idle_ms(now_ms, delivery.at_ms);
            let (idle, count) = (Reply::Integer(idle_ms), Reply::Integer(delivery.count));
            let consumer = Reply::Bulk(delivery.consumer.clone());
            (idle_ms >= self.min_idle_ms).then(|| array([Reply::bulk(id), consumer, idle, count]))
        };
        let in_range = pending.take_while(|&(&id, _)| id <= self.end);
        array(in_range.filter_map(row).take(self.count))
    }
}

pub(super) fn xpending(call: &mut Call<'_>) -> Outcome {
    let selection = (call.words.len() > 3)
        .then(|| Selection::parse(call))
        .transpose()?;
    let found = FoundGroup::named(call)?;
    let group = &call.collection::<Stream>(found.index)?.groups[found.name];
    let Some(selection) = selection else {
        return Ok(summary(group));
    };
    let now_ms = call.node.data.wall().0;
    Ok(match selection.consumer {
        Some(name) => selection.list(group.pending_of(name, selection.start), now_ms),
        None => selection.list(group.pending().range(selection.start..), now_ms),
    })
}

fn summary(group: &Group) -> Reply {
    let pending = group.pending();
    let Some((&first, &last)) = pending.keys().next().zip(pending.keys().next_back()) else {
        return array([Reply::Integer(0), Reply::Nil, Reply::Nil, Reply::NilArray]);
    };
    let consumers = group.consumers().iter().filter_map(|(name, consumer)| {
        let count = consumer.pending().len();
        (count > 0).then(|| array([Reply::Bulk(name.clone()), Reply::bulk(count.to_string())]))
    });
    array([
        count_reply(pending.len()),
        Reply::bulk(first),
        Reply::bulk(last),
        array(consumers),
    ])
}
