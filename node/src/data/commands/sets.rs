//! Sets (`t_set.c`).

use std::sync::Arc;

use super::call::{Call, fixed};
use super::error::{CommandError, Outcome};
use super::sampling::{Sample, distinct, pick};
use super::scanning::scan_collection;
use super::shapes::{
    ADD_TO_KEY, FAST_READ, FAST_REMOVE, FAST_WRITE, LOOK_AT_KEY, READ, READ_KEY, REMOVE_FROM_KEY,
    SINCE_7_2, TAKE_FROM_KEY, WRITE,
};
use super::spec::{Group, Spec, command, counted_keys, key, keys};
use crate::contract::reply::Reply;
use crate::data::store::{Limits, Set, Value};
use crate::word::Word;

pub(super) const COMMANDS: &[Spec] = &Group::SET.of([
    command("sadd", -3, FAST_WRITE, sadd)
        .about("1.0.0", "Adds members to a set.")
        .keys(ADD_TO_KEY),
    command("srem", -3, FAST_REMOVE, srem)
        .about("1.0.0", "Removes members from a set.")
        .keys(REMOVE_FROM_KEY),
    command("sismember", 3, FAST_READ, sismember)
        .about("1.0.0", "Tells whether a word is a member of a set.")
        .keys(LOOK_AT_KEY),
    command("smismember", -3, FAST_READ, smismember)
        .about("6.2.0", "Tells which words are members of a set.")
        .keys(READ_KEY),
    command("smembers", 2, READ, smembers)
        .about("1.0.0", "Reads a set.")
        .keys(READ_KEY)
        .tips(&["nondeterministic_output_order"]),
    command("scard", 2, FAST_READ, scard)
        .about("1.0.0", "Counts the members of a set.")
        .keys(LOOK_AT_KEY),
    command("spop", -2, FAST_REMOVE, spop)
        .about("1.0.0", "Takes members, drawn at random, from a set.")
        .keys(TAKE_FROM_KEY)
        .tips(&["nondeterministic_output"]),
    command("srandmember", -2, READ, srandmember)
        .about("1.0.0", "Draws members of a set at random.")
        .keys(READ_KEY)
        .tips(&["nondeterministic_output"]),
    command("smove", 4, FAST_REMOVE, smove)
        .about("1.0.0", "Moves a member from a set to another.")
        .keys(&[
            key(1, &["RW", "access", "delete"]),
            key(2, &["RW", "insert"]),
        ]),
    command("sinter", -2, READ, sinter)
        .about("1.0.0", "Intersects sets.")
        .keys(&[keys(1, -1, 1, &["RO", "access"])])
        .tips(&["nondeterministic_output_order"]),
    command("sintercard", -3, READ, sintercard)
        .about("7.0.0", "Counts what sets have in common.")
        .keys(&[counted_keys(1, &["RO", "access"])]),
    command("sinterstore", -3, WRITE, sinterstore)
        .about("1.0.0", "Keeps what sets have in common.")
        .keys(&[key(1, &["RW", "update"]), keys(2, -1, 1, &["RO", "access"])]),
    command("sunion", -2, READ, sunion)
        .about("1.0.0", "Unites sets.")
        .keys(&[keys(1, -1, 1, &["RO", "access"])])
        .tips(&["nondeterministic_output_order"]),
    command("sunionstore", -3, WRITE, sunionstore)
        .about("1.0.0", "Keeps the union of sets.")
        .keys(&[key(1, &["OW", "update"]), keys(2, -1, 1, &["RO", "access"])]),
    command("sdiff", -2, READ, sdiff)
        .about("1.0.0", "Subtracts sets from the first.")
        .keys(&[keys(1, -1, 1, &["RO", "access"])])
        .tips(&["nondeterministic_output_order"]),
    command("sdiffstore", -3, WRITE, sdiffstore)
        .about("1.0.0", "Keeps the difference of sets.")
        .keys(&[key(1, &["OW", "update"]), keys(2, -1, 1, &["RO", "access"])]),
    command("sscan", -3, READ, sscan)
        .about("2.8.0", "Lists the members of a set, some at a time.")
        .keys(READ_KEY)
        .tips(&["nondeterministic_output"]),
]);

fn sadd(call: &mut Call<'_>) -> Outcome {
    let (key, members) = (call.word(1), &call.words[2..]);
    let index = call.find_as::<Set>(key)?;
    let prepares = call.has(SINCE_7_2);
    let added = call.change(key, index, |set: &mut Set, limits| {
        if prepares {
            set.prepare_for(members, limits);
        }
        let add = |member: &&Word| set.insert_within(Word::clone(member), limits);
        members.iter().filter(add).count()
    });
    if added > 0 {
        call.changed();
    }
    Ok(Reply::Integer(added as i64))
}

fn srem(call: &mut Call<'_>) -> Outcome {
    call.remove_each(|set: &mut Set, member| set.remove(member))
}

fn smove(call: &mut Call<'_>) -> Outcome {
    let (source, destination, member) = (call.word(1), call.word(2), call.word(3));
    call.find(destination);
    let Some(index) = call.find(source) else {
        return Ok(Reply::Integer(0));
    };
    call.collection::<Set>(index)?;
    call.find_as::<Set>(destination)?;
    if source == destination {
        let is_member = call.collection::<Set>(index)?.contains(member);
        return Ok(Reply::Integer(i64::from(is_member)));
    }
    let removed = call.change(source, Some(index), |set: &mut Set, _| set.remove(member));
    if !removed {
        return Ok(Reply::Integer(0));
    }
    let index = call.find_as::<Set>(destination)?;
    let is_new = call.change(destination, index, |set: &mut Set, limits| {
        set.insert_within(member.clone(), limits)
    });
    if !is_new {
        call.left_unchanged(2);
    }
    call.changed();
    Ok(Reply::Integer(1))
}

fn sismember(call: &mut Call<'_>) -> Outcome {
    let member = call.word(2);
    let set = call.read_as::<Set>(call.word(1))?;
    let is_member = set.is_some_and(|set| set.contains(member));
    Ok(Reply::Integer(i64::from(is_member)))
}

fn smismember(call: &mut Call<'_>) -> Outcome {
    let members = &call.words[2..];
    let set = call.read_as::<Set>(call.word(1))?;
    let is_member = |member: &Word| set.is_some_and(|set| set.contains(member));
    let replies = members
        .iter()
        .map(|member| Reply::Integer(i64::from(is_member(member))));
    Ok(Reply::Array(replies.collect()))
}

fn scard(call: &mut Call<'_>) -> Outcome {
    let set = call.read_as::<Set>(call.word(1))?;
    Ok(Reply::Integer(set.map_or(0, Set::len) as i64))
}

fn smembers(call: &mut Call<'_>) -> Outcome {
    let set = call.read_as::<Set>(call.word(1))?;
    let members = set.into_iter().flat_map(Set::iter);
    Ok(Reply::Set(members.map(Reply::Bulk).collect()))
}

fn spop(call: &mut Call<'_>) -> Outcome {
    if call.words.len() > 3 {
        return Err(CommandError::SYNTAX);
    }
    let count = (call.words.len() == 3)
        .then(|| call.positive(2))
        .transpose()?;
    let key = call.word(1);
    let Some(index) = call.find_as::<Set>(key)? else {
        return Ok(count.map_or(Reply::Nil, |_| Reply::Set(Vec::new())));
    };
    let len = call.collection::<Set>(index)?.len();
    let indexes = match count {
        None => vec![pick(call, len)],
        Some(count) if count >= len => (0..len).collect(),
        Some(count) => distinct(call, len, count),
    };
    if indexes.is_empty() {
        return Ok(Reply::Set(Vec::new()));
    }
    let set = call.collection::<Set>(index)?;
    let members: Vec<Word> = indexes.iter().filter_map(|&nth| set.nth(nth)).collect();
    call.change(key, Some(index), |set: &mut Set, _| {
        for member in &members {
            set.remove(member);
        }
    });
    if count.is_some() && members.len() == len {
        call.changed_as([fixed("DEL"), key.clone()]);
    } else {
        let words = [fixed("SREM"), key.clone()].into_iter();
        call.changed_as(words.chain(members.iter().cloned()).collect::<Vec<_>>());
    }
    let mut members = members.into_iter().map(Reply::Bulk);
    Ok(match count {
        Some(_) => Reply::Set(members.collect()),
        None => members.next().unwrap_or(Reply::Nil),
    })
}

fn srandmember(call: &mut Call<'_>) -> Outcome {
    if call.words.len() > 3 {
        return Err(CommandError::SYNTAX);
    }
    let sample = (call.words.len() == 3)
        .then(|| Sample::read(call, 2))
        .transpose()?;
    let Some(len) = call.read_as::<Set>(call.word(1))?.map(Set::len) else {
        return Ok(sample.map_or(Reply::Nil, |_| Reply::Array(Vec::new())));
    };
    let indexes = match sample {
        Some(sample) => sample.indices(call, len),
        None => vec![pick(call, len)],
    };
    let Some(index) = call.find_as::<Set>(call.word(1))? else {
        return Ok(Reply::Nil);
    };
    let set = call.collection::<Set>(index)?;
    let mut members = indexes
        .into_iter()
        .filter_map(|nth| set.nth(nth))
        .map(Reply::Bulk);
    Ok(match sample {
        Some(_) => Reply::Array(members.collect()),
        None => members.next().unwrap_or(Reply::Nil),
    })
}

/// The sets at these keys; `None` for a key that does not exist.
fn sets(call: &mut Call<'_>, keys: &[Word]) -> Result<Vec<Option<Arc<Set>>>, CommandError> {
    let mut sets = Vec::with_capacity(keys.len());
    for key in keys {
        let held = call
            .read(key)
            .map(|index| call.node.data.store.value(index));
        sets.push(match held {
            None => None,
            Some(Value::Set(set)) => Some(Arc::clone(set)),
            Some(
                Value::String(_)
                | Value::List(_)
                | Value::SortedSet(_)
                | Value::Hash(_)
                | Value::Stream(_),
            ) => {
                return Err(CommandError::WRONG_TYPE);
            }
        });
    }
    Ok(sets)
}

/// How sets are combined.
#[derive(Clone, Copy)]
enum Algebra {
    Intersection,
    Union,
    Difference,
}

/// The members that all sets contain, at most `max`, in the order of the smallest set.
fn intersection(sets: Vec<Option<Arc<Set>>>, max: usize) -> Vec<Word> {
    let Some(mut sets) = sets.into_iter().collect::<Option<Vec<_>>>() else {
        return Vec::new();
    };
    sets.sort_by_key(|set| set.len());
    let Some((smallest, others)) = sets.split_first() else {
        return Vec::new();
    };
    let is_in_all = |member: &Word| others.iter().all(|set| set.contains(member));
    smallest.iter().filter(is_in_all).take(max).collect()
}

fn put_together(call: &mut Call<'_>, algebra: Algebra, keys: &[Word]) -> Result<Set, CommandError> {
    let sets = sets(call, keys)?;
    let limits = call.node.data.config.limits;
    let mut result = Set::new();
    match algebra {
        Algebra::Intersection => {
            for member in intersection(sets, usize::MAX) {
                result.insert_within(member, &limits);
            }
        }
        Algebra::Union => {
            for member in sets.iter().flatten().flat_map(|set| set.iter()) {
                result.insert_within(member, &limits);
            }
        }
        Algebra::Difference => return Ok(difference(&sets, &limits)),
    }
    Ok(result)
}

/// If the other sets are many and small, upstream copies the first one and removes their members. The result then has
/// the encoding of that copy.
fn difference(sets: &[Option<Arc<Set>>], limits: &Limits) -> Set {
    let mut result = Set::new();
    let [Some(first), others @ ..] = sets else {
        return result;
    };
    let lens = sets.iter().flatten().map(|set| set.len());
    let copies = first.len() * lens.clone().count() / 2 > lens.sum();
    let others = || others.iter().flatten();
    for member in first.iter() {
        if copies || !others().any(|set| set.contains(&member)) {
            result.insert_within(member, limits);
        }
    }
    if copies {
        for member in others().flat_map(|set| set.iter()) {
            result.remove(&member);
        }
    }
    result
}

fn tell(call: &mut Call<'_>, algebra: Algebra) -> Outcome {
    let result = put_together(call, algebra, &call.words[1..])?;
    Ok(Reply::Set(result.iter().map(Reply::Bulk).collect()))
}

fn keep(call: &mut Call<'_>, algebra: Algebra) -> Outcome {
    let result = put_together(call, algebra, &call.words[2..])?;
    call.store_result(result.len(), result.into())
}

fn sinter(call: &mut Call<'_>) -> Outcome {
    tell(call, Algebra::Intersection)
}

fn sinterstore(call: &mut Call<'_>) -> Outcome {
    keep(call, Algebra::Intersection)
}

fn sunion(call: &mut Call<'_>) -> Outcome {
    tell(call, Algebra::Union)
}

fn sunionstore(call: &mut Call<'_>) -> Outcome {
    keep(call, Algebra::Union)
}

fn sdiff(call: &mut Call<'_>) -> Outcome {
    tell(call, Algebra::Difference)
}

fn sdiffstore(call: &mut Call<'_>) -> Outcome {
    keep(call, Algebra::Difference)
}

/// Parses the optional `LIMIT` of `SINTERCARD` and `ZINTERCARD`, which begins at the word `start`. The last one counts.
pub(super) fn limit_option(call: &Call<'_>, start: usize) -> Result<usize, CommandError> {
    let mut limit = 0;
    for index in (start..call.words.len()).step_by(2) {
        if !call.says(index, "limit") || index + 1 == call.words.len() {
            return Err(CommandError::SYNTAX);
        }
        limit = call.number_from(index + 1, 0, "ERR LIMIT can't be negative")?;
    }
    Ok(if limit == 0 { usize::MAX } else { limit })
}

fn sintercard(call: &mut Call<'_>) -> Outcome {
    let count = call.number_from(1, 1, "ERR numkeys should be greater than 0")?;
    if count > call.words.len() - 2 {
        return Err(CommandError::fixed(
            "ERR Number of keys can't be greater than number of args",
        ));
    }
    let max = limit_option(call, 2 + count)?;
    let sets = sets(call, &call.words[2..2 + count])?;
    Ok(Reply::Integer(intersection(sets, max).len() as i64))
}

fn sscan(call: &mut Call<'_>) -> Outcome {
    let has_listpacks = call.has(SINCE_7_2);
    scan_collection(
        call,
        |set: &Set, cursor, count| match has_listpacks && set.is_listpack() {
            true => (0, set.iter().collect()),
            false => set.scan(cursor, count),
        },
        |member| (member, None),
    )
}
