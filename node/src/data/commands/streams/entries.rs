//! Commands that add, list and delete the entries of a stream.

use super::ids::{self, NewId};
use super::trimming::Trimming;
use super::{array, changed_metadata, count_at, count_reply, create_missing, entry_reply, notify};
use crate::contract::reply::Reply;
use crate::data::clients;
use crate::data::commands::call::Call;
use crate::data::commands::error::{CommandError, Outcome};
use crate::data::commands::shapes::SINCE_7_2;
use crate::data::store::stream::{Block, Stream, StreamId};

/// The arguments of `XADD` before its fields.
struct Addition {
    trimming: Trimming,
    may_create: bool,
    id: NewId,
    id_index: usize,
}

impl Addition {
    fn parse(call: &Call<'_>) -> Result<Self, CommandError> {
        let (mut trimming, mut may_create, mut index) = (Trimming::default(), true, 2);
        loop {
            if let Some(next) = trimming.parse(call, index)? {
                index = next;
            } else if call.says(index, "nomkstream") {
                may_create = false;
                index += 1;
            } else {
                break;
            }
        }
        let id = call
            .words
            .get(index)
            .map_or(Ok(NewId::Now), |word| NewId::parse(word))?;
        trimming.check(call)?;
        let words = call.words.get(index + 1..).unwrap_or_default();
        if words.is_empty() || words.len() % 2 == 1 {
            return Err(CommandError::arity("xadd"));
        }
        if id == NewId::Exact(StreamId::ZERO) {
            return Err(CommandError::err(
                "The ID specified in XADD must be greater than 0-0",
            ));
        }
        if words.iter().map(|word| word.len()).sum::<usize>() > Block::MAX_BYTES {
            return Err(CommandError::err("Elements are too large to be stored"));
        }
        Ok(Self {
            trimming,
            may_create,
            id,
            id_index: index,
        })
    }
}

pub(super) fn xadd(call: &mut Call<'_>) -> Outcome {
    let addition = Addition::parse(call)?;
    let key = call.word(1);
    let index = call.find_as::<Stream>(key)?;
    if index.is_none() && !addition.may_create {
        return Ok(Reply::Nil);
    }
    let index = create_missing(call, key, index);
    let last = call.collection::<Stream>(index)?.log.last_id;
    let id = addition.id.after(last, call.node.data.wall().0)?;
    let mut words = call.words.to_vec();
    if addition.id != NewId::Exact(id) {
        words[addition.id_index] = id.into();
    }
    let trimmed = call.change(key, Some(index), |stream: &mut Stream, limits| {
        stream.log.push(id, &words[addition.id_index + 1..], limits);
        addition.trimming.apply(&mut stream.log, limits, &mut words)
    });
    call.also_replicate(words);
    clients::touch(&mut call.node.data, key);
    call.node.data.store.signal_ready(key);
    notify(call, key, "xadd");
    if trimmed > 0 {
        notify(call, key, "xtrim");
    }
    Ok(Reply::bulk(id))
}

pub(super) fn xtrim(call: &mut Call<'_>) -> Outcome {
    let (mut trimming, mut index) = (Trimming::default(), 2);
    while index < call.words.len() {
        index = trimming.parse(call, index)?.ok_or(CommandError::SYNTAX)?;
    }
    trimming.check(call)?;
    let key = call.word(1);
    let Some(index) = call.find_as::<Stream>(key)? else {
        return Ok(Reply::Integer(0));
    };
    let mut words = call.words.to_vec();
    let trimmed = call.change(key, Some(index), |stream: &mut Stream, limits| {
        trimming.apply(&mut stream.log, limits, &mut words)
    });
    if trimmed > 0 {
        call.changed_as(words);
    }
    Ok(count_reply(trimmed))
}

pub(super) fn xdel(call: &mut Call<'_>) -> Outcome {
    let key = call.word(1);
    let Some(index) = call.find_as::<Stream>(key)? else {
        return Ok(Reply::Integer(0));
    };
    let ids = ids::all_exact(&call.words[2..])?;
    let deleted = call.change(key, Some(index), |stream: &mut Stream, _| {
        ids.into_iter().filter(|&id| stream.log.delete(id)).count()
    });
    if deleted > 0 {
        call.changed();
    }
    Ok(count_reply(deleted))
}

pub(super) fn xlen(call: &mut Call<'_>) -> Outcome {
    let stream = call.read_as::<Stream>(call.word(1))?;
    Ok(count_reply(stream.map_or(0, |stream| stream.log.len())))
}

/// `XRANGE` and `XREVRANGE`.
pub(super) fn xrange(call: &mut Call<'_>) -> Outcome {
    let is_reversed = call.spec.name == "xrevrange";
    let (start, end) = if is_reversed { (3, 2) } else { (2, 3) };
    let (start, end) = (ids::start(call.word(start))?, ids::end(call.word(end))?);
    let mut count = usize::MAX;
    for index in (4..call.words.len()).step_by(2) {
        if !call.says(index, "count") || index + 1 == call.words.len() {
            return Err(CommandError::SYNTAX);
        }
        count = count_at(call, index + 1)?;
    }
    let Some(stream) = call.read_as::<Stream>(call.word(1))? else {
        return Ok(array([]));
    };
    let entries = stream.log.range(start, end).map(entry_reply);
    Ok(match count {
        0 => Reply::NilArray,
        _ if is_reversed => array(entries.rev().take(count)),
        _ => array(entries.take(count)),
    })
}

pub(super) fn xsetid(call: &mut Call<'_>) -> Outcome {
    let (key, id) = (call.word(1), ids::exact(call.word(2))?);
    let (added, max_deleted) = counters(call, id)?;
    let index = call
        .find_as::<Stream>(key)?
        .ok_or(CommandError::NO_SUCH_KEY)?;
    let log = &call.collection::<Stream>(index)?.log;
    if id < log.max_deleted_id && call.has(SINCE_7_2) {
        return Err(too_small("ID", "current max_deleted_entry_id"));
    }
    if id < log.top_id() {
        return Err(too_small("ID", "the target stream top item"));
    }
    if added.is_some_and(|added| added < log.len() as i64) {
        return Err(too_small("entries_added", "the target stream length"));
    }
    call.change(key, Some(index), |Stream { log, .. }, _| {
        log.last_id = id;
        log.entries_added = added.unwrap_or(log.entries_added);
        if max_deleted != StreamId::ZERO {
            log.max_deleted_id = max_deleted;
        }
    });
    changed_metadata(call, key, "xsetid");
    Ok(Reply::OK)
}

/// Parses `ENTRIESADDED` and `MAXDELETEDID` of `XSETID`.
fn counters(call: &Call<'_>, last: StreamId) -> Result<(Option<i64>, StreamId), CommandError> {
    let (mut added, mut max_deleted) = (None, StreamId::ZERO);
    for index in (3..call.words.len()).step_by(2) {
        let value = call.words.get(index + 1).ok_or(CommandError::SYNTAX)?;
        if call.says(index, "entriesadded") {
            if *added.insert(call.integer(index + 1)?) < 0 {
                return Err(CommandError::err("entries_added must be positive"));
            }
        } else if call.says(index, "maxdeletedid") {
            max_deleted = ids::exact(value)?;
            if last < max_deleted {
                return Err(too_small("ID", "the provided max_deleted_entry_id"));
            }
        } else {
            return Err(CommandError::SYNTAX);
        }
    }
    Ok((added, max_deleted))
}

fn too_small(what: &str, limit: &str) -> CommandError {
    CommandError::err(format_args!(
        "The {what} specified in XSETID is smaller than {limit}"
    ))
}
