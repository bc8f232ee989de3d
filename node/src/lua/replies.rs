//! Converts between replies and Lua values.

use mlua::{IntoLua, Lua, LuaString, Result, Table, Value};

use super::arguments::{number_of, truncated};
use super::context::{BYTES_PER_STEP, Context, VALUE_STEPS, charge};
use super::{errors, key_order};
use crate::contract::reply::Reply;
use crate::formats::resp::{double_text, short_double_text};
use crate::word::Word;

/// The deepest nesting of a script's reply. The shell encodes it recursively, on its own stack.
const MAX_REPLY_DEPTH: usize = 200;

/// The reply to `redis.call`, as the script sees it (`redisProtocolToLuaType`).
pub(super) fn to_lua(lua: &Lua, reply: &Reply, resp3: bool) -> Result<Value> {
    charge(lua, VALUE_STEPS)?;
    let string = |text: &[u8]| lua.create_string(text).map(Value::String);
    match reply {
        Reply::Simple(text) => tagged(lua, "ok", &**text),
        Reply::Error(text) => {
            let error = errors::table(lua, text.as_bytes())?;
            error.raw_set("ignore_error_stats_update", true)?;
            Ok(Value::Table(error))
        }
        Reply::Integer(number) => Ok(Value::Number(*number as f64)),
        Reply::Bulk(text) => {
            charge(lua, text.len() / BYTES_PER_STEP)?;
            string(text)
        }
        Reply::Nil | Reply::NilArray if resp3 => Ok(Value::Nil),
        Reply::Nil | Reply::NilArray => Ok(Value::Boolean(false)),
        Reply::Boolean(flag) if resp3 => Ok(Value::Boolean(*flag)),
        Reply::Boolean(flag) => Ok(Value::Integer((*flag).into())),
        Reply::Double(number) | Reply::ShortDouble(number) if resp3 => {
            tagged(lua, "double", *number)
        }
        Reply::Double(number) => string(double_text(*number).as_bytes()),
        Reply::ShortDouble(number) => string(short_double_text(*number).as_bytes()),
        Reply::BigNumber(digits) if resp3 => tagged(lua, "big_number", &**digits),
        Reply::Verbatim(text) if resp3 => verbatim(lua, b"txt", text.as_bytes()),
        Reply::Formatted(format, text) if resp3 => verbatim(lua, format, text),
        Reply::BigNumber(text) | Reply::Verbatim(text) => string(text.as_bytes()),
        Reply::Formatted(_, text) => string(text),
        Reply::Map(pairs) if resp3 => {
            keyed(lua, "map", pairs.iter().map(|(key, value)| (key, value)))
        }
        Reply::Map(pairs) => list(
            lua,
            pairs.iter().flat_map(|(key, value)| [key, value]),
            resp3,
        ),
        Reply::Set(members) if resp3 => keyed(
            lua,
            "set",
            members.iter().map(|key| (key, &Reply::Boolean(true))),
        ),
        Reply::Array(items) | Reply::Set(items) | Reply::Push(items) => {
            list(lua, items.iter(), resp3)
        }
    }
}

fn tagged(lua: &Lua, tag: &str, value: impl IntoLua) -> Result<Value> {
    lua.create_table_from([(tag, value)]).map(Value::Table)
}

fn verbatim(lua: &Lua, format: &[u8], text: &[u8]) -> Result<Value> {
    let (format, text) = (lua.create_string(format)?, lua.create_string(text)?);
    let fields = lua.create_table_from([("string", text), ("format", format)])?;
    tagged(lua, "verbatim_string", fields)
}

fn list<'a>(lua: &Lua, items: impl Iterator<Item = &'a Reply>, resp3: bool) -> Result<Value> {
    let list = lua.create_table()?;
    for (index, item) in items.enumerate() {
        list.raw_seti(index + 1, to_lua(lua, item, resp3)?)?;
    }
    Ok(Value::Table(list))
}

fn keyed<'a>(
    lua: &Lua,
    tag: &str,
    pairs: impl Iterator<Item = (&'a Reply, &'a Reply)>,
) -> Result<Value> {
    let table = lua.create_table()?;
    for (key, value) in pairs {
        key_order::set(
            lua,
            &table,
            to_lua(lua, key, true)?,
            to_lua(lua, value, true)?,
        )?;
    }
    tagged(lua, tag, table)
}

/// The reply for the value that a script returns (`luaReplyToRedisReply`).
pub(super) fn from_lua(lua: &Lua, value: &Value) -> Result<Reply> {
    let resp3 = Context::of(lua).resp3.get();
    Builder {
        lua,
        resp3,
        bytes: 0,
    }
    .reply(value, 0)
}

struct Builder<'a> {
    lua: &'a Lua,
    resp3: bool,
    /// The size so far. A table that occurs many times is small in Lua, but not in a reply.
    bytes: usize,
}

impl Builder<'_> {
    fn grow(&mut self, bytes: usize) -> Result<()> {
        self.bytes += bytes;
        if self.bytes > super::MAX_BYTES {
            return Err(errors::out_of_memory());
        }
        charge(self.lua, VALUE_STEPS + bytes / BYTES_PER_STEP)
    }

    fn reply(&mut self, value: &Value, depth: usize) -> Result<Reply> {
        self.grow(2 * size_of::<Reply>())?;
        Ok(match value {
            _ if depth > MAX_REPLY_DEPTH => Reply::error("ERR reached lua stack limit"),
            Value::String(text) => {
                self.grow(text.as_bytes().len())?;
                Reply::Bulk(Word::copy_from_slice(&text.as_bytes()))
            }
            Value::Boolean(flag) if self.resp3 => Reply::Boolean(*flag),
            Value::Boolean(true) => Reply::Integer(1),
            Value::Table(table) => match self.scalar(table)? {
                Some(reply) => reply,
                None => self.aggregate(table, depth + 1)?,
            },
            _ => number_of(value).map_or(Reply::Nil, |number| Reply::Integer(truncated(number))),
        })
    }

    fn string(&mut self, table: &Table, field: &str) -> Result<Option<LuaString>> {
        let Value::String(text) = table.raw_get(field)? else {
            return Ok(None);
        };
        self.grow(text.as_bytes().len())?;
        Ok(Some(text))
    }

    /// The reply for a table such as `{ok = "OK"}`.
    fn scalar(&mut self, table: &Table) -> Result<Option<Reply>> {
        let line = |text: LuaString| text.to_string_lossy().replace(['\r', '\n'], " ");
        Ok(Some(if let Some(text) = self.string(table, "err")? {
            Reply::Error(line(text).into())
        } else if let Some(text) = self.string(table, "ok")? {
            Reply::Simple(line(text).into())
        } else if let Some(number) = number_of(&table.raw_get("double")?) {
            Reply::Double(number)
        } else if let Some(digits) = self.string(table, "big_number")? {
            Reply::BigNumber(line(digits))
        } else if let Value::Table(verbatim) = table.raw_get("verbatim_string")?
            && let Some(format) = self.string(&verbatim, "format")?
            && let Some(text) = self.string(&verbatim, "string")?
        {
            let letter = |index| format.as_bytes().get(index).copied().unwrap_or(b' ');
            Reply::Formatted([0, 1, 2].map(letter), text.as_bytes().to_vec().into())
        } else {
            return Ok(None);
        }))
    }

    fn aggregate(&mut self, table: &Table, depth: usize) -> Result<Reply> {
        if let Value::Table(map) = table.raw_get("map")? {
            let mut pairs = Vec::new();
            key_order::for_each(self.lua, &map, |key, value| {
                pairs.push((self.reply(&key, depth)?, self.reply(&value, depth)?));
                Ok(())
            })?;
            return Ok(Reply::Map(pairs));
        }
        let mut items = Vec::new();
        if let Value::Table(set) = table.raw_get("set")? {
            key_order::for_each(self.lua, &set, |key, _| {
                self.reply(&key, depth).map(|member| items.push(member))
            })?;
            return Ok(Reply::Set(items));
        }
        for item in table.sequence_values() {
            items.push(self.reply(&item?, depth)?);
        }
        Ok(Reply::Array(items))
    }
}
