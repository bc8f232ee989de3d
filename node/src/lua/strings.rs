//! The functions of `string` that can take very long. Unlike Lua's own, they can be interrupted.

use std::ops::Range;

use mlua::{Function, IntoLuaMulti, Lua, LuaString, MultiValue, Result, Table, Value};

use super::arguments::{Arguments, define, type_name};
use super::context::{BYTES_PER_STEP, append, charge};
use super::patterns::Matcher;
use super::{MAX_BYTES, errors, sandbox};

pub(super) fn install(lua: &Lua, string: &Table) -> Result<()> {
    define(lua, string, "find", |given| search(&given, true))?;
    define(lua, string, "match", |given| search(&given, false))?;
    define(lua, string, "gmatch", all_matches)?;
    define(lua, string, "gfind", all_matches)?;
    define(lua, string, "gsub", substitute)?;
    define(lua, string, "rep", repeat)
}

fn repeat(given: Arguments<'_>) -> Result<LuaString> {
    let (text, count) = (given.string(1)?, (given.integer(2)? as i32).max(0) as usize);
    let len = text.as_bytes().len().saturating_mul(count);
    if len > MAX_BYTES {
        return Err(errors::out_of_memory());
    }
    charge(given.lua, len / BYTES_PER_STEP)?;
    given.lua.create_string(text.as_bytes().repeat(count))
}

fn without_anchor(pattern: &[u8]) -> (&[u8], bool) {
    (pattern.strip_prefix(b"^")).map_or((pattern, false), |rest| (rest, true))
}

/// `find` returns the position before the captures, and `match` does not.
fn search(given: &Arguments<'_>, is_find: bool) -> Result<MultiValue> {
    let (lua, text, pattern) = (given.lua, given.string(1)?, given.string(2)?);
    let (text, pattern) = (&*text.as_bytes(), &*pattern.as_bytes());
    let from = match given.integer_or(3, 1)? {
        from_end @ ..0 => text.len().saturating_sub(from_end.unsigned_abs() as usize),
        first => (first as usize).saturating_sub(1).min(text.len()),
    };
    let is_plain = !matches!(given.get(4), Value::Nil | Value::Boolean(false))
        || !pattern.iter().any(|byte| b"^$*+?.([%-".contains(byte));
    let mut matcher = Matcher::new(lua, text);
    let found = if is_find && is_plain {
        let skipped = memchr::memmem::find(&text[from..], pattern);
        charge(
            lua,
            pattern.len() + skipped.unwrap_or(text.len() - from) / BYTES_PER_STEP,
        )?;
        skipped.map(|skipped| from + skipped..from + skipped + pattern.len())
    } else {
        let (pattern, is_anchored) = without_anchor(pattern);
        matcher.find(pattern, from, is_anchored)?
    };
    match found {
        None => Value::Nil.into_lua_multi(lua),
        Some(whole) if is_find => {
            (whole.start + 1, whole.end, matcher.captures(0, &whole)?).into_lua_multi(lua)
        }
        Some(whole) => matcher.captures(1, &whole),
    }
}

/// Where the search continues. An empty match must not be found again.
fn after(whole: &Range<usize>) -> usize {
    whole.end.max(whole.start + 1)
}

/// The state of the iterator stays in Lua, which counts and collects it.
fn all_matches(given: Arguments<'_>) -> Result<Function> {
    sandbox::call(given.lua, "matches", (given.string(1)?, given.string(2)?))
}

/// One step of `gmatch`: the next offset, and the captures.
pub(super) fn next_match(
    lua: &Lua,
    (text, pattern, from): (LuaString, LuaString, usize),
) -> Result<(usize, MultiValue)> {
    let text = &*text.as_bytes();
    let mut matcher = Matcher::new(lua, text);
    match matcher.find(&pattern.as_bytes(), from, false)? {
        Some(whole) => Ok((after(&whole), matcher.captures(1, &whole)?)),
        None => Ok((from, MultiValue::new())),
    }
}

fn substitute(given: Arguments<'_>) -> Result<(LuaString, i64)> {
    let (lua, text, pattern) = (given.lua, given.string(1)?, given.string(2)?);
    let (text, pattern) = (&*text.as_bytes(), &*pattern.as_bytes());
    let (pattern, is_anchored) = without_anchor(pattern);
    let limit = given.integer_or(4, i64::MAX)?;
    let limit = if is_anchored { limit.min(1) } else { limit };
    let with = match given.get(3) {
        with @ (Value::Table(_) | Value::Function(_)) => with,
        _ => (given.string(3).map(Value::String))
            .map_err(|_| given.bad(3, "string/function/table expected"))?,
    };
    drop(given);
    let (mut matcher, mut out) = (Matcher::new(lua, text), Vec::new());
    let (mut count, mut copied, mut from) = (0, 0, 0);
    while count < limit
        && let Some(whole) = matcher.find(pattern, from, is_anchored)?
    {
        append(lua, &mut out, &text[copied..whole.start])?;
        let original = &text[whole.clone()];
        if let Value::String(template) = &with {
            let capture = |index| lua.unpack(matcher.capture(index, &whole)?);
            expand(lua, &template.as_bytes(), original, capture, &mut out)?;
        } else if let Some(new) = look_up(lua, &with, matcher.captures(1, &whole)?)? {
            append(lua, &mut out, &new.as_bytes())?;
        } else {
            append(lua, &mut out, original)?;
        }
        (count, copied, from) = (count + 1, whole.end, after(&whole));
    }
    append(lua, &mut out, &text[copied..])?;
    Ok((lua.create_string(out)?, count))
}

/// Appends a replacement such as `%2-%1`.
fn expand(
    lua: &Lua,
    mut template: &[u8],
    original: &[u8],
    capture: impl Fn(usize) -> Result<LuaString>,
    out: &mut Vec<u8>,
) -> Result<()> {
    while let Some(index) = memchr::memchr(b'%', template) {
        append(lua, out, &template[..index])?;
        match template.get(index + 1).copied().unwrap_or(0) {
            b'0' => append(lua, out, original)?,
            digit @ b'1'..=b'9' => append(lua, out, &capture((digit - b'1').into())?.as_bytes())?,
            other => out.push(other),
        }
        template = template.get(index + 2..).unwrap_or_default();
    }
    append(lua, out, template)
}

/// The replacement from a table or a function. `None` keeps the original.
fn look_up(lua: &Lua, with: &Value, captures: MultiValue) -> Result<Option<LuaString>> {
    match sandbox::call(lua, "replacement", (with, captures))? {
        (false, error) => Err(errors::throw(lua, error)),
        (true, Value::Nil | Value::Boolean(false)) => Ok(None),
        (true, value) => {
            let kind = type_name(&value);
            let refusal = || errors::message(lua, format!("invalid replacement value (a {kind})"));
            lua.coerce_string(value)?.ok_or_else(refusal).map(Some)
        }
    }
}
