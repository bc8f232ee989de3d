//! Strings (`t_string.c`).

use crate::word::Word;

use super::call::{Call, decimal, fixed};
use super::error::{CommandError, Outcome};
use super::number::Extended;
use super::shapes::{FAST_READ, FAST_WRITE, READ_KEY, UPDATE_KEY, WRITE};
use super::spec::{Flags, Group, KeySpec, Spec, command, key, keys};
use crate::contract::input::CommandLine;
use crate::contract::reply::Reply;
use crate::data::store::{KeyIndex, Made, Value};
use crate::formats::resp::string_to_i64;

const OVERWRITE_KEY: &[KeySpec] = &[key(1, &["OW", "update"])];

const MULTI_SHARD: &str = "request_policy:multi_shard";

pub(super) const COMMANDS: &[Spec] = &Group::STRING.of([
    command("get", 2, FAST_READ, get)
        .about("1.0.0", "Reads a string.")
        .keys(READ_KEY),
    command("set", -3, WRITE, set)
        .about("1.0.0", "Writes a string, on conditions, for a time.")
        .keys(&[key(1, &["RW", "access", "update", "variable_flags"])]),
    command("setnx", 3, FAST_WRITE, setnx)
        .about("1.0.0", "Writes a string if the key is free.")
        .keys(&[key(1, &["OW", "insert"])]),
    command("setex", 4, WRITE, setex)
        .about("2.0.0", "Writes a string for some seconds.")
        .keys(OVERWRITE_KEY),
    command("psetex", 4, WRITE, psetex)
        .about("2.6.0", "Writes a string for some milliseconds.")
        .keys(OVERWRITE_KEY),
    command("getset", 3, FAST_WRITE, getset)
        .about("1.0.0", "Replaces a string, telling the old one.")
        .keys(UPDATE_KEY),
    command("getdel", 2, Flags::WRITE.union(Flags::FAST), getdel)
        .about("6.2.0", "Reads a string and removes it.")
        .keys(&[key(1, &["RW", "access", "delete"])]),
    command("getex", -2, Flags::WRITE.union(Flags::FAST), getex)
        .about("6.2.0", "Reads a string and changes its time to live.")
        .keys(UPDATE_KEY),
    command("append", 3, FAST_WRITE, append)
        .about("2.0.0", "Makes a string longer.")
        .keys(&[key(1, &["RW", "insert"])]),
    command("strlen", 2, FAST_READ, strlen)
        .about("2.2.0", "Tells the length of a string.")
        .keys(&[key(1, &["RO"])]),
    command("setrange", 4, WRITE, setrange)
        .about("2.2.0", "Overwrites a part of a string.")
        .keys(&[key(1, &["RW", "update"])]),
    command("getrange", 4, Flags::READONLY, getrange)
        .about("2.4.0", "Reads a part of a string.")
        .keys(READ_KEY),
    command("substr", 4, Flags::READONLY, getrange)
        .about("1.0.0", "Reads a part of a string.")
        .keys(READ_KEY),
    command("incr", 2, FAST_WRITE, incr)
        .about("1.0.0", "Adds one to a number.")
        .keys(UPDATE_KEY),
    command("decr", 2, FAST_WRITE, decr)
        .about("1.0.0", "Takes one from a number.")
        .keys(UPDATE_KEY),
    command("incrby", 3, FAST_WRITE, incrby)
        .about("1.0.0", "Adds to a number.")
        .keys(UPDATE_KEY),
    command("decrby", 3, FAST_WRITE, decrby)
        .about("1.0.0", "Takes from a number.")
        .keys(UPDATE_KEY),
    command("incrbyfloat", 3, FAST_WRITE, incrbyfloat)
        .about("2.6.0", "Adds to a number with decimals.")
        .keys(UPDATE_KEY),
    command("mget", -2, FAST_READ, mget)
        .about("1.0.0", "Reads several strings.")
        .keys(&[keys(1, -1, 1, &["RO", "access"])])
        .tips(&[MULTI_SHARD]),
    command("mset", -3, WRITE, mset)
        .about("1.0.1", "Writes several strings.")
        .keys(&[keys(1, -1, 2, &["OW", "update"])])
        .tips(&[MULTI_SHARD, "response_policy:all_succeeded"]),
    command("msetnx", -3, WRITE, msetnx)
        .about("1.0.1", "Writes several strings if all keys are free.")
        .keys(&[keys(1, -1, 2, &["OW", "insert"])])
        .tips(&[MULTI_SHARD, "response_policy:agg_min"]),
]);

fn get(call: &mut Call<'_>) -> Outcome {
    Ok(or_nil(call.read_string(call.word(1))?))
}

fn or_nil(value: Option<Word>) -> Reply {
    value.map_or(Reply::Nil, Reply::Bulk)
}

/// The options of `SET` and `GETEX`.
#[derive(Default)]
struct Options {
    only_if: Option<Presence>,
    get: bool,
    keep_ttl: bool,
    persist: bool,
    expiry: Option<(TimeKind, usize)>,
}

/// When `SET` writes the key.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Presence {
    /// Only if the key does not exist (`NX`).
    Absent,
    /// Only if the key exists (`XX`).
    Present,
}

/// The option that gives an expiry: as a duration or as a point in time, in seconds or
/// milliseconds.
#[derive(Clone, Copy, PartialEq, Eq)]
enum TimeKind {
    Ex,
    Px,
    ExAt,
    PxAt,
}

impl TimeKind {
    fn of(word: &[u8]) -> Option<Self> {
        let is = |name: &str| word.eq_ignore_ascii_case(name.as_bytes());
        [
            ("EX", Self::Ex),
            ("PX", Self::Px),
            ("EXAT", Self::ExAt),
            ("PXAT", Self::PxAt),
        ]
        .into_iter()
        .find_map(|(name, kind)| is(name).then_some(kind))
    }

    const fn is_absolute(self) -> bool {
        matches!(self, Self::ExAt | Self::PxAt)
    }

    const fn is_in_seconds(self) -> bool {
        matches!(self, Self::Ex | Self::ExAt)
    }
}

/// The command whose options are parsed.
#[derive(Clone, Copy, PartialEq, Eq)]
enum OptionsOf {
    Set,
    GetEx,
}

/// `parseExtendedStringArgumentsOrReply`. The same expiry option may occur several times; the last
/// one counts.
fn options(call: &Call<'_>, of: OptionsOf, start: usize) -> Result<Options, CommandError> {
    let mut options = Options::default();
    let mut index = start;
    while let Some(word) = call.words.get(index) {
        let set = of == OptionsOf::Set;
        if set && call.says(index, "NX") && options.only_if != Some(Presence::Present) {
            options.only_if = Some(Presence::Absent);
        } else if set && call.says(index, "XX") && options.only_if != Some(Presence::Absent) {
            options.only_if = Some(Presence::Present);
        } else if set && call.says(index, "GET") {
            options.get = true;
        } else if set && call.says(index, "KEEPTTL") && options.expiry.is_none() {
            options.keep_ttl = true;
        } else if !set && call.says(index, "PERSIST") && options.expiry.is_none() {
            options.persist = true;
        } else if let Some(kind) = TimeKind::of(word)
            && !options.keep_ttl
            && !options.persist
            && options.expiry.is_none_or(|(other, _)| other == kind)
            && index + 1 < call.words.len()
        {
            index += 1;
            options.expiry = Some((kind, index));
        } else {
            return Err(CommandError::SYNTAX);
        }
        index += 1;
    }
    Ok(options)
}

/// Converts an expiry to Unix ms (`getExpireMillisecondsOrReply`).
fn expiry_ms(call: &Call<'_>, kind: TimeKind, index: usize) -> Result<i64, CommandError> {
    let time = call.integer(index)?;
    let in_ms = if kind.is_in_seconds() {
        time.checked_mul(1000)
    } else {
        Some(time)
    };
    let start_ms = if kind.is_absolute() {
        0
    } else {
        call.node.data.wall().0
    };
    in_ms
        .filter(|&ms| ms > 0)
        .and_then(|ms| ms.checked_add(start_ms))
        .filter(|&ms| ms > 0)
        .ok_or_else(|| CommandError::expire_time(call.spec.name))
}

fn set(call: &mut Call<'_>) -> Outcome {
    if call.words.len() == 3 {
        return set_plainly(call);
    }
    let options = options(call, OptionsOf::Set, 3)?;
    let expires_at_ms = options
        .expiry
        .map(|(kind, index)| expiry_ms(call, kind, index))
        .transpose()?;
    let (key, value) = (call.word(1), call.word(2));
    let old = if options.get {
        Some(or_nil(call.read_string(key)?))
    } else {
        None
    };
    let index = call.find(key);
    let refused = match options.only_if {
        None => false,
        Some(Presence::Absent) => index.is_some(),
        Some(Presence::Present) => index.is_none(),
    };
    if refused {
        return Ok(old.unwrap_or(Reply::Nil));
    }
    let kept_ms = index
        .filter(|_| options.keep_ttl)
        .and_then(|index| call.node.data.store.expiry(index));
    call.put(key, index, value.clone(), expires_at_ms.or(kept_ms));
    call.wrote(key, value);
    match expires_at_ms {
        Some(at_ms) => call.changed_as(set_until(key, value, at_ms)),
        None if options.get => call.changed_as(without_get(call.words)),
        None => call.changed(),
    }
    Ok(old.unwrap_or(Reply::OK))
}

/// `SET` without options. This is the fast path for the most frequent command.
fn set_plainly(call: &mut Call<'_>) -> Outcome {
    let (key, value) = (call.word(1), call.word(2));
    if !call.put_new(key, value) {
        let index = call.find(key);
        call.put(key, index, value.clone(), None);
    }
    call.wrote(key, value);
    call.changed();
    Ok(Reply::OK)
}

/// `SET` with an expiry, as replicas receive it: as a point in time.
fn set_until(key: &Word, value: &Word, at_ms: i64) -> [Word; 5] {
    [
        fixed("SET"),
        key.clone(),
        value.clone(),
        fixed("PXAT"),
        decimal(at_ms),
    ]
}

fn without_get(words: &[Word]) -> CommandLine {
    let stays = |&(index, word): &(usize, &Word)| index < 3 || !word.eq_ignore_ascii_case(b"get");
    let kept = words.iter().enumerate().filter(stays);
    kept.map(|(_, word)| word.clone()).collect()
}

fn setnx(call: &mut Call<'_>) -> Outcome {
    let (key, value) = (call.word(1), call.word(2));
    if call.find(key).is_some() {
        return Ok(Reply::Integer(0));
    }
    call.put(key, None, value.clone(), None);
    call.changed();
    Ok(Reply::Integer(1))
}

fn setex(call: &mut Call<'_>) -> Outcome {
    set_for(call, TimeKind::Ex)
}

fn psetex(call: &mut Call<'_>) -> Outcome {
    set_for(call, TimeKind::Px)
}

fn set_for(call: &mut Call<'_>, kind: TimeKind) -> Outcome {
    let at_ms = expiry_ms(call, kind, 2)?;
    let (key, value) = (call.word(1), call.word(3));
    let index = call.find(key);
    call.put(key, index, value.clone(), Some(at_ms));
    call.changed_as(set_until(key, value, at_ms));
    Ok(Reply::OK)
}

fn getset(call: &mut Call<'_>) -> Outcome {
    let (key, value) = (call.word(1), call.word(2));
    let old = call.read_string(key)?;
    let index = call.find(key);
    call.put(key, index, value.clone(), None);
    call.changed_as([fixed("SET"), key.clone(), value.clone()]);
    Ok(or_nil(old))
}

fn getdel(call: &mut Call<'_>) -> Outcome {
    let key = call.word(1);
    let value = call.read_string(key)?;
    if call.node.data.store.remove(key) {
        call.changed_as([fixed("DEL"), key.clone()]);
    }
    Ok(or_nil(value))
}

fn getex(call: &mut Call<'_>) -> Outcome {
    let options = options(call, OptionsOf::GetEx, 2)?;
    let key = call.word(1);
    let Some(index) = call.read(key) else {
        return Ok(Reply::Nil);
    };
    let value = call.string(index)?.clone();
    if let Some((kind, word)) = options.expiry {
        let at_ms = expiry_ms(call, kind, word)?;
        if kind.is_absolute() && call.is_over(at_ms) {
            call.node.data.store.remove_at(index);
            call.changed_as([fixed("DEL"), key.clone()]);
        } else {
            call.node.data.store.set_expiry(index, Some(at_ms));
            call.changed_as([fixed("PEXPIREAT"), key.clone(), decimal(at_ms)]);
        }
    } else if options.persist && call.node.data.store.set_expiry(index, None) {
        call.changed_as([fixed("PERSIST"), key.clone()]);
    }
    Ok(Reply::Bulk(value))
}

fn append(call: &mut Call<'_>) -> Outcome {
    let (key, tail) = (call.word(1), call.word(2));
    let len = match call.find(key) {
        None => {
            call.put(key, None, tail.clone(), None);
            tail.len()
        }
        Some(index) => {
            let len = call.string(index)?.len() + tail.len();
            check_len(call, len)?;
            call.node.data.store.change(index, |value| {
                if let Value::String(text) = value {
                    *text = std::mem::take(text).append(tail);
                }
            });
            call.node.data.store.set_made(index, Made::InPlace);
            len
        }
    };
    call.changed();
    Ok(Reply::Integer(len as i64))
}

/// Longest string that a command from the master may create, bytes. Anything longer is more likely
/// a damaged stream than a real value.
const MAX_LEN_FROM_MASTER: u64 = 1 << 32;

/// Checks that a string may have this length (`checkStringLength`).
fn check_len(call: &Call<'_>, len: usize) -> Result<(), CommandError> {
    let max_len = match call.client() {
        Some(_) => call.node.data.config.proto_max_bulk_len_bytes,
        None => MAX_LEN_FROM_MASTER,
    };
    if len as u64 > max_len {
        return Err(CommandError::STRING_TOO_LONG);
    }
    Ok(())
}

fn strlen(call: &mut Call<'_>) -> Outcome {
    let value = call.read_string(call.word(1))?;
    Ok(Reply::Integer(value.map_or(0, |text| text.len()) as i64))
}

fn setrange(call: &mut Call<'_>) -> Outcome {
    let offset = call.integer(2)?;
    let Ok(offset) = usize::try_from(offset) else {
        return Err(CommandError::fixed("ERR offset is out of range"));
    };
    let (key, part) = (call.word(1), call.word(3));
    let index = call.find(key);
    let old = match index {
        Some(index) => call.string(index)?.clone(),
        None => Word::new(),
    };
    if part.is_empty() {
        return Ok(Reply::Integer(old.len() as i64));
    }
    let end = offset.saturating_add(part.len());
    check_len(call, end)?;
    let mut new = old.to_vec();
    new.resize(new.len().max(end), 0);
    new[offset..end].copy_from_slice(part);
    let len = new.len();
    call.put_made(key, index, new.into(), Made::InPlace);
    call.changed();
    Ok(Reply::Integer(len as i64))
}

fn getrange(call: &mut Call<'_>) -> Outcome {
    let (start, end) = (call.integer(2)?, call.integer(3)?);
    let value = call.read_string(call.word(1))?.unwrap_or_default();
    if start < 0 && end < 0 && start > end {
        return Ok(Reply::Bulk(Word::new()));
    }
    let bytes = &value[inclusive_range(start, end, value.len())];
    Ok(Reply::Bulk(Word::copy_from_slice(bytes)))
}

/// The indexes of an inclusive range in a string of length `len`. Negative ends count from the end of the string.
pub(super) fn inclusive_range(start: i64, end: i64, len: usize) -> std::ops::Range<usize> {
    let len = len as i64;
    let from_start = |index: i64| {
        if index < 0 {
            index.saturating_add(len).max(0)
        } else {
            index
        }
    };
    let (start, end) = (from_start(start), from_start(end).min(len - 1));
    if start > end {
        return 0..0;
    }
    start as usize..end as usize + 1
}

fn incr(call: &mut Call<'_>) -> Outcome {
    add(call, 1)
}

fn decr(call: &mut Call<'_>) -> Outcome {
    add(call, -1)
}

fn incrby(call: &mut Call<'_>) -> Outcome {
    let by = call.integer(2)?;
    add(call, by)
}

fn decrby(call: &mut Call<'_>) -> Outcome {
    let by = call
        .integer(2)?
        .checked_neg()
        .ok_or(CommandError::fixed("ERR decrement would overflow"))?;
    add(call, by)
}

/// `incrDecrCommand`.
fn add(call: &mut Call<'_>, by: i64) -> Outcome {
    let key = call.word(1);
    let index = call.find(key);
    let old = number_at(call, index)?;
    let new = old.checked_add(by).ok_or(CommandError::fixed(
        "ERR increment or decrement would overflow",
    ))?;
    let text = decimal(new);
    let kept_ms = index.and_then(|index| call.node.data.store.expiry(index));
    call.put(key, index, text, kept_ms);
    call.changed();
    Ok(Reply::Integer(new))
}

fn number_at(call: &Call<'_>, index: Option<KeyIndex>) -> Result<i64, CommandError> {
    match index {
        None => Ok(0),
        Some(index) => string_to_i64(call.string(index)?).ok_or(CommandError::NOT_AN_INTEGER),
    }
}

fn incrbyfloat(call: &mut Call<'_>) -> Outcome {
    const NOT_A_FLOAT: CommandError = CommandError::fixed("ERR value is not a valid float");
    let key = call.word(1);
    let index = call.find(key);
    let old = match index {
        Some(index) => Extended::read(call.string(index)?).ok_or(NOT_A_FLOAT)?,
        None => Extended::ZERO,
    };
    let sum = old + Extended::read(call.word(2)).ok_or(NOT_A_FLOAT)?;
    if !sum.is_finite() {
        return Err(CommandError::fixed(
            "ERR increment would produce NaN or Infinity",
        ));
    }
    let new = Word::from(sum.to_string());
    call.put_made(key, index, new.clone(), Made::Text);
    call.changed_as([fixed("SET"), key.clone(), new.clone(), fixed("KEEPTTL")]);
    Ok(Reply::Bulk(new))
}

fn mget(call: &mut Call<'_>) -> Outcome {
    let words = call.words;
    let value = |key: &Word| match call.read_string(key) {
        Ok(value) => or_nil(value),
        // The value is not a string.
        Err(_) => Reply::Nil,
    };
    Ok(Reply::Array(words[1..].iter().map(value).collect()))
}

fn mset(call: &mut Call<'_>) -> Outcome {
    check_pairs(call)?;
    put_pairs(call);
    Ok(Reply::OK)
}

fn msetnx(call: &mut Call<'_>) -> Outcome {
    check_pairs(call)?;
    for [key, _] in call.words[1..].as_chunks().0 {
        if call.find(key).is_some() {
            return Ok(Reply::Integer(0));
        }
    }
    put_pairs(call);
    Ok(Reply::Integer(1))
}

fn check_pairs(call: &Call<'_>) -> Result<(), CommandError> {
    if call.words.len().is_multiple_of(2) {
        return Err(CommandError::arity(call.spec.name));
    }
    Ok(())
}

fn put_pairs(call: &mut Call<'_>) {
    for [key, value] in call.words[1..].as_chunks().0 {
        let index = call.find(key);
        call.put(key, index, value.clone(), None);
    }
    call.changed();
}
