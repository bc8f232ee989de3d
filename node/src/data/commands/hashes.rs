//! Hashes (`t_hash.c`).

use super::call::{Call, decimal, fixed};
use super::error::{CommandError, Outcome};
use super::number::Extended;
use super::sampling::{Sample, pick};
use super::scanning::scan_collection;
use super::shapes::{
    ADD_TO_KEY, CHANGE_KEY, FAST_READ, FAST_REMOVE, FAST_WRITE, LOOK_AT_KEY, READ, READ_KEY,
    REMOVE_FROM_KEY, SINCE_7_2, UPDATE_KEY,
};
use super::spec::{Group, Spec, command};
use crate::contract::reply::Reply;
use crate::data::store::{Hash, KeyIndex};
use crate::formats::resp::string_to_i64;
use crate::word::Word;

pub(super) const COMMANDS: &[Spec] = &Group::HASH.of([
    command("hset", -4, FAST_WRITE, hset)
        .about("2.0.0", "Gives fields of a hash values.")
        .keys(CHANGE_KEY),
    command("hmset", -4, FAST_WRITE, hmset)
        .about("2.0.0", "Gives fields of a hash values.")
        .keys(CHANGE_KEY),
    command("hsetnx", 4, FAST_WRITE, hsetnx)
        .about("2.0.0", "Gives a field of a hash a value if it has none.")
        .keys(ADD_TO_KEY),
    command("hget", 3, FAST_READ, hget)
        .about("2.0.0", "Reads a field of a hash.")
        .keys(READ_KEY),
    command("hmget", -3, FAST_READ, hmget)
        .about("2.0.0", "Reads fields of a hash.")
        .keys(READ_KEY),
    command("hdel", -3, FAST_REMOVE, hdel)
        .about("2.0.0", "Removes fields of a hash.")
        .keys(REMOVE_FROM_KEY),
    command("hlen", 2, FAST_READ, hlen)
        .about("2.0.0", "Counts the fields of a hash.")
        .keys(LOOK_AT_KEY),
    command("hstrlen", 3, FAST_READ, hstrlen)
        .about("3.2.0", "Tells the length of a field's value.")
        .keys(LOOK_AT_KEY),
    command("hkeys", 2, READ, hkeys)
        .about("2.0.0", "Names the fields of a hash.")
        .keys(READ_KEY)
        .tips(&["nondeterministic_output_order"]),
    command("hvals", 2, READ, hvals)
        .about("2.0.0", "Reads all values of a hash.")
        .keys(READ_KEY)
        .tips(&["nondeterministic_output_order"]),
    command("hgetall", 2, READ, hgetall)
        .about("2.0.0", "Reads all fields of a hash.")
        .keys(READ_KEY)
        .tips(&["nondeterministic_output_order"]),
    command("hexists", 3, FAST_READ, hexists)
        .about("2.0.0", "Tells whether a hash has a field.")
        .keys(LOOK_AT_KEY),
    command("hincrby", 4, FAST_WRITE, hincrby)
        .about("2.0.0", "Adds to a number in a hash.")
        .keys(UPDATE_KEY),
    command("hincrbyfloat", 4, FAST_WRITE, hincrbyfloat)
        .about("2.6.0", "Adds to a number with decimals in a hash.")
        .keys(UPDATE_KEY),
    command("hrandfield", -2, READ, hrandfield)
        .about("6.2.0", "Names some fields of a hash.")
        .keys(READ_KEY)
        .tips(&["nondeterministic_output"]),
    command("hscan", -3, READ, hscan)
        .about("2.8.0", "Lists the fields of a hash, some at a time.")
        .keys(READ_KEY)
        .tips(&["nondeterministic_output"]),
]);

fn hset(call: &mut Call<'_>) -> Outcome {
    put_pairs(call).map(|added| Reply::Integer(added as i64))
}

fn hmset(call: &mut Call<'_>) -> Outcome {
    put_pairs(call).map(|_| Reply::OK)
}

/// Sets the fields that the command lists. Returns how many of them are new.
fn put_pairs(call: &mut Call<'_>) -> Result<usize, CommandError> {
    if call.words.len() % 2 == 1 {
        return Err(CommandError::arity(call.spec.name));
    }
    let (key, pairs) = (call.word(1), &call.words[2..]);
    let index = call.find_as::<Hash>(key)?;
    let prepares = call.has(SINCE_7_2);
    let added = call.change(key, index, |hash: &mut Hash, limits| {
        if prepares && pairs.len() / 2 > limits.hash_entries {
            hash.enlarge();
        }
        let put =
            |[field, value]: &[Word; 2]| hash.insert_within(field.clone(), value.clone(), limits);
        let (pairs, _) = pairs.as_chunks();
        pairs.iter().map(put).filter(|&added| added).count()
    });
    call.changed();
    Ok(added)
}

fn hsetnx(call: &mut Call<'_>) -> Outcome {
    let (key, field, value) = (call.word(1), call.word(2), call.word(3));
    let index = call.find_as::<Hash>(key)?;
    if let Some(index) = index
        && call.collection::<Hash>(index)?.get(field).is_some()
    {
        return Ok(Reply::Integer(0));
    }
    put(call, index, value.clone());
    call.changed();
    Ok(Reply::Integer(1))
}

/// Sets the field that the command names.
fn put(call: &mut Call<'_>, index: Option<KeyIndex>, value: Word) {
    let (key, field) = (call.word(1), call.word(2).clone());
    call.change(key, index, |hash: &mut Hash, limits| {
        hash.insert_within(field, value, limits)
    });
}

fn hget(call: &mut Call<'_>) -> Outcome {
    let field = call.word(2);
    let hash = call.read_as::<Hash>(call.word(1))?;
    Ok(value_of(hash, field))
}

fn value_of(hash: Option<&Hash>, field: &[u8]) -> Reply {
    hash.and_then(|hash| hash.get(field))
        .map_or(Reply::Nil, |value| Reply::Bulk(value.clone()))
}

fn hmget(call: &mut Call<'_>) -> Outcome {
    let fields = &call.words[2..];
    let hash = call.read_as::<Hash>(call.word(1))?;
    let values = fields.iter().map(|field| value_of(hash, field));
    Ok(Reply::Array(values.collect()))
}

fn hdel(call: &mut Call<'_>) -> Outcome {
    call.remove_each(|hash: &mut Hash, field| hash.remove(field))
}

fn hlen(call: &mut Call<'_>) -> Outcome {
    let hash = call.read_as::<Hash>(call.word(1))?;
    Ok(Reply::Integer(hash.map_or(0, Hash::len) as i64))
}

fn hstrlen(call: &mut Call<'_>) -> Outcome {
    let field = call.word(2);
    let hash = call.read_as::<Hash>(call.word(1))?;
    let value = hash.and_then(|hash| hash.get(field));
    Ok(Reply::Integer(value.map_or(0, |value| value.len()) as i64))
}

fn one_side(call: &mut Call<'_>, side: for<'a> fn(&'a Word, &'a Word) -> &'a Word) -> Outcome {
    let hash = call.read_as::<Hash>(call.word(1))?;
    let pairs = hash.into_iter().flat_map(Hash::iter);
    let words = pairs.map(|(field, value)| Reply::Bulk(side(field, value).clone()));
    Ok(Reply::Array(words.collect()))
}

fn hkeys(call: &mut Call<'_>) -> Outcome {
    one_side(call, |field, _| field)
}

fn hvals(call: &mut Call<'_>) -> Outcome {
    one_side(call, |_, value| value)
}

fn hgetall(call: &mut Call<'_>) -> Outcome {
    let hash = call.read_as::<Hash>(call.word(1))?;
    let fields = hash.into_iter().flat_map(Hash::iter);
    let pair =
        |(field, value): (&Word, &Word)| (Reply::Bulk(field.clone()), Reply::Bulk(value.clone()));
    Ok(Reply::Map(fields.map(pair).collect()))
}

fn hexists(call: &mut Call<'_>) -> Outcome {
    let field = call.word(2);
    let hash = call.read_as::<Hash>(call.word(1))?;
    let is_there = hash.is_some_and(|hash| hash.get(field).is_some());
    Ok(Reply::Integer(i64::from(is_there)))
}

fn hincrby(call: &mut Call<'_>) -> Outcome {
    let by = call.integer(3)?;
    let index = call.find_as::<Hash>(call.word(1))?;
    let old = match field_at(call, index)? {
        Some(value) => {
            string_to_i64(&value).ok_or(CommandError::fixed("ERR hash value is not an integer"))?
        }
        None => 0,
    };
    let new = old.checked_add(by).ok_or(CommandError::fixed(
        "ERR increment or decrement would overflow",
    ))?;
    put(call, index, decimal(new));
    call.changed();
    Ok(Reply::Integer(new))
}

fn field_at(call: &Call<'_>, index: Option<KeyIndex>) -> Result<Option<Word>, CommandError> {
    let hash = index
        .map(|index| call.collection::<Hash>(index))
        .transpose()?;
    Ok(hash.and_then(|hash| hash.get(call.word(2)).cloned()))
}

fn hincrbyfloat(call: &mut Call<'_>) -> Outcome {
    let by = Extended::read(call.word(3))
        .ok_or(CommandError::fixed("ERR value is not a valid float"))?;
    if !by.is_finite() {
        return Err(CommandError::fixed("ERR value is NaN or Infinity"));
    }
    let index = call.find_as::<Hash>(call.word(1))?;
    let old = match field_at(call, index)? {
        Some(value) => {
            Extended::read(&value).ok_or(CommandError::fixed("ERR hash value is not a float"))?
        }
        None => Extended::ZERO,
    };
    let sum = old + by;
    if !sum.is_finite() {
        return Err(CommandError::fixed(
            "ERR increment would produce NaN or Infinity",
        ));
    }
    let new = Word::from(sum.to_string());
    put(call, index, new.clone());
    call.changed_as([
        fixed("HSET"),
        call.word(1).clone(),
        call.word(2).clone(),
        new.clone(),
    ]);
    Ok(Reply::Bulk(new))
}

fn hrandfield(call: &mut Call<'_>) -> Outcome {
    let key = call.word(1);
    if call.words.len() == 2 {
        let Some(len) = call.read_as::<Hash>(key)?.map(Hash::len) else {
            return Ok(Reply::Nil);
        };
        let index = pick(call, len);
        return Ok(fields(call, &[index], false)?.pop().unwrap_or(Reply::Nil));
    }
    let (sample, with_values) = Sample::read_with(call, "withvalues")?;
    let Some(len) = call.read_as::<Hash>(key)?.map(Hash::len) else {
        return Ok(Reply::Array(Vec::new()));
    };
    let indexes = sample.indices(call, len);
    fields(call, &indexes, with_values).map(Reply::Array)
}

/// The fields at these indexes of the hash that the command names.
fn fields(
    call: &mut Call<'_>,
    indexes: &[usize],
    with_values: bool,
) -> Result<Vec<Reply>, CommandError> {
    let resp3 = call.speaks_resp3();
    let Some(index) = call.find_as::<Hash>(call.word(1))? else {
        return Ok(Vec::new());
    };
    let hash = call.collection::<Hash>(index)?;
    let mut replies = Vec::new();
    for (field, value) in indexes.iter().filter_map(|&index| hash.nth(index)) {
        let (field, value) = (Reply::Bulk(field.clone()), Reply::Bulk(value.clone()));
        match (with_values, resp3) {
            (false, _) => replies.push(field),
            (true, true) => replies.push(Reply::Array(vec![field, value])),
            (true, false) => replies.extend([field, value]),
        }
    }
    Ok(replies)
}

fn hscan(call: &mut Call<'_>) -> Outcome {
    scan_collection(call, Hash::scan, |(field, value)| (field, Some(value)))
}
