//! An order of table keys that does not depend on addresses.
//!
//! Lua hashes objects (tables, functions, coroutines) by their address. One such key makes the order
//! of all keys of its table differ from run to run. So each object gets a number when it first
//! becomes a key, and from then on the script gets keys in sorted order. Other scripts keep Lua's
//! own order, which is that of a real server.
//!
//! Lua has no hook for a new key. Therefore we compile `t[k] = v` as `t[MARKER(k)] = v`.

use std::cmp::Ordering;

use mlua::{Lua, Result, Table, Value};

use super::arguments::number_of;
use super::context::{BYTES_PER_STEP, VALUE_STEPS, charge};
use super::sandbox;

/// The global name of `mark_key` in `sandbox.lua`.
pub(super) const MARKER: &str = "__redrill_key";

/// Sets a key that may be an object.
pub(super) fn set(lua: &Lua, table: &Table, key: Value, value: Value) -> Result<()> {
    if key.is_table() {
        sandbox::call::<()>(lua, "mark_key", &key)?;
    }
    table.raw_set(key, value)
}

/// Visits keys and values in the order of `pairs`.
pub(super) fn for_each(
    lua: &Lua,
    table: &Table,
    mut visit: impl FnMut(Value, Value) -> Result<()>,
) -> Result<()> {
    let Some(keys) = sandbox::call::<Option<Table>>(lua, "sorted_keys", table)? else {
        // `Table::for_each` would nest calls of C, and Lua allows only 200 of them.
        return table
            .pairs()
            .try_for_each(|pair| pair.and_then(|(key, value)| visit(key, value)));
    };
    for key in keys.sequence_values::<Value>() {
        let key = key?;
        let value = table.raw_get(&key)?;
        visit(key, value)?;
    }
    Ok(())
}

/// The number of keys, and the largest one if all are positive integers.
pub(super) fn shape(lua: &Lua, table: &Table) -> Result<(usize, Option<usize>)> {
    let (mut count, mut largest) = (0, Some(0));
    table.for_each(|key: Value, _: Value| {
        let index = key.as_usize().filter(|&index| index > 0);
        largest = largest.zip(index).map(|(before, index)| index.max(before));
        count += 1;
        Ok(())
    })?;
    charge(lua, count * VALUE_STEPS)?;
    Ok((count, largest))
}

#[derive(PartialEq, PartialOrd)]
enum Rank {
    Number(f64),
    String(Vec<u8>),
    Boolean(bool),
    /// `cjson.null` has no number.
    Object(Option<u64>),
}

/// The keys of a table together with `also`, sorted, and whether one of them is an object. This is
/// not written in Lua, where the number of steps would depend on the order before.
pub(super) fn sort(
    lua: &Lua,
    (table, numbers, also): (Table, Table, Value),
) -> Result<(Table, bool)> {
    let (found, mut ranks, mut steps) = (lua.create_table()?, Vec::new(), 0);
    let mut add = |key: Value| {
        let rank = match (&key, number_of(&key)) {
            (_, Some(number)) if number.is_nan() => return Ok(()),
            (_, Some(number)) => Rank::Number(number),
            (Value::String(text), _) => {
                steps += text.as_bytes().len() / BYTES_PER_STEP;
                Rank::String(text.as_bytes().to_vec())
            }
            (Value::Boolean(flag), _) => Rank::Boolean(*flag),
            _ => Rank::Object(numbers.raw_get(&key)?),
        };
        ranks.push((rank, ranks.len() + 1));
        found.raw_seti(ranks.len(), key)
    };
    table.for_each(|key, _: Value| add(key))?;
    if !also.is_nil() && table.raw_get::<Value>(&also)?.is_nil() {
        add(also)?;
    }
    charge(lua, steps + ranks.len() * VALUE_STEPS)?;
    ranks.sort_by(|left, right| left.partial_cmp(right).unwrap_or(Ordering::Equal));
    let sorted = lua.create_table()?;
    for (_, index) in &ranks {
        sorted.raw_push(found.raw_get::<Value>(*index)?)?;
    }
    let has_objects = matches!(ranks.last(), Some((Rank::Object(Some(_)), _)));
    Ok((sorted, has_objects))
}

/// Marks each index that may be the target of an assignment, in valid Lua. Line numbers stay the
/// same. `None` if there is nothing to mark.
pub(super) fn mark_keys(source: &[u8]) -> Option<Vec<u8>> {
    let tokens = tokens(source);
    let (mut open, mut insertions) = (Vec::new(), Vec::new());
    for (index, &(offset, token)) in tokens.iter().enumerate() {
        if token == b"[" {
            open.push(index + 1);
        } else if token == b"]" {
            let first = open.pop()?;
            let is_literal = first + 1 == index
                && matches!(tokens[first].1, [b'0'..=b'9' | b'"' | b'\'' | b'[', ..]);
            if !is_literal && matches!(tokens.get(index + 1), Some((_, b"=" | b","))) {
                insertions.extend([(tokens[first].0, [MARKER, "(("]), (offset, ["", "))"])]);
            }
        }
    }
    insertions.sort_unstable();
    let (mut marked, mut copied) = (Vec::new(), 0);
    for (offset, text) in insertions {
        marked.extend_from_slice(&source[copied..offset]);
        marked.extend(text.concat().bytes());
        copied = offset;
    }
    (copied > 0).then(|| [&marked, &source[copied..]].concat())
}

/// The tokens with their offsets, without comments. Operators and numbers may come in pieces.
fn tokens(source: &[u8]) -> Vec<(usize, &[u8])> {
    let (mut tokens, mut offset) = (Vec::new(), 0);
    while offset < source.len() {
        let rest = &source[offset..];
        let until = |ends: fn(&u8) -> bool| rest.iter().position(ends).unwrap_or(rest.len());
        let len = match rest {
            [b'-', b'-', comment @ ..] => long_string_len(comment)
                .map_or_else(|| until(|byte| b"\r\n".contains(byte)), |len| len + 2),
            [b'[', ..] => long_string_len(rest).unwrap_or(1),
            [b'"' | b'\'', ..] => quoted_len(rest),
            [b'=', b'=', ..] => 2,
            _ => until(|byte| !byte.is_ascii_alphanumeric()).max(1),
        };
        if !rest.starts_with(b"--") && !matches!(rest[0], b' ' | b'\t'..=b'\r') {
            tokens.push((offset, &rest[..len]));
        }
        offset += len;
    }
    tokens
}

/// The length of `[==[ ... ]==]`, if the text begins with one.
fn long_string_len(text: &[u8]) -> Option<usize> {
    let inner = text.strip_prefix(b"[")?;
    let level = inner.iter().position(|&byte| byte != b'=')?;
    inner[level..].strip_prefix(b"[")?;
    let end = [b"]", &inner[..level], b"]"].concat();
    Some(memchr::memmem::find(text, &end)? + end.len())
}

fn quoted_len(text: &[u8]) -> usize {
    let mut end = 1;
    while text.get(end).is_some_and(|&byte| byte != text[0]) {
        end += if text[end] == b'\\' { 2 } else { 1 };
    }
    text.len().min(end + 1)
}
