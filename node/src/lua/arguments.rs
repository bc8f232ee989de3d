//! The arguments of a function that is written in Rust, with the checks and messages of `lauxlib.c`.

use std::fmt::Display;

use mlua::{Error, Function, IntoLuaMulti, Lua, LuaString, MultiValue, Result, Table, Value};

use super::context::{VALUE_STEPS, charge};
use super::errors;

/// The most arguments or results of one call. Lua allows 8000, but mlua needs the rest.
pub(super) const MAX_VALUES: usize = 7900;

/// Positions count from 1, as in Lua.
pub(super) struct Arguments<'a> {
    pub(super) lua: &'a Lua,
    pub(super) values: MultiValue,
}

pub(super) fn function<R: IntoLuaMulti>(
    lua: &Lua,
    body: impl Fn(Arguments<'_>) -> Result<R> + 'static,
) -> Result<Function> {
    lua.create_function(move |lua, values: MultiValue| {
        if values.len() > MAX_VALUES {
            let text = format_args!("too many arguments (the limit is {MAX_VALUES})");
            return Err(errors::message(lua, text));
        }
        charge(lua, VALUE_STEPS + values.len())?;
        body(Arguments { lua, values })
    })
}

/// Adds a function to a library.
pub(super) fn define<R: IntoLuaMulti>(
    lua: &Lua,
    library: &Table,
    name: &str,
    body: impl Fn(Arguments<'_>) -> Result<R> + 'static,
) -> Result<()> {
    library.raw_set(name, function(lua, body)?)
}

impl Arguments<'_> {
    pub(super) fn len(&self) -> usize {
        self.values.len()
    }

    pub(super) fn get(&self, position: usize) -> Value {
        self.values.get(position - 1).cloned().unwrap_or_default()
    }

    pub(super) fn number(&self, position: usize) -> Result<f64> {
        let number = self.lua.coerce_number(self.get(position))?;
        number.ok_or_else(|| self.wrong_type(position, "number"))
    }

    pub(super) fn integer(&self, position: usize) -> Result<i64> {
        self.number(position).map(truncated)
    }

    pub(super) fn integer_or(&self, position: usize, default: i64) -> Result<i64> {
        match self.get(position) {
            Value::Nil => Ok(default),
            _ => self.integer(position),
        }
    }

    pub(super) fn string(&self, position: usize) -> Result<LuaString> {
        let string = self.lua.coerce_string(self.get(position))?;
        string.ok_or_else(|| self.wrong_type(position, "string"))
    }

    pub(super) fn error(&self, text: impl Display) -> Error {
        errors::message(self.lua, text)
    }

    /// `luaL_argerror`
    pub(super) fn bad(&self, position: usize, text: impl Display) -> Error {
        let called = self.lua.inspect_stack(0, |frame| {
            let names = frame.names();
            Some((names.name?.into_owned(), names.name_what == Some("method")))
        });
        let (name, is_method) = called.flatten().unwrap_or(("?".to_owned(), false));
        let position = position.saturating_sub(usize::from(is_method));
        self.error(format!("bad argument #{position} to '{name}' ({text})"))
    }

    fn wrong_type(&self, position: usize, expected: &str) -> Error {
        let found = self.values.get(position - 1).map_or("no value", type_name);
        self.bad(position, format_args!("{expected} expected, got {found}"))
    }
}

/// As `type` in Lua.
pub(super) fn type_name(value: &Value) -> &'static str {
    match value {
        Value::Integer(_) => "number",
        Value::LightUserData(_) => "userdata",
        _ => value.type_name(),
    }
}

/// Lua 5.1 has only doubles, but mlua shows whole ones as integers.
pub(super) const fn number_of(value: &Value) -> Option<f64> {
    match *value {
        Value::Integer(number) => Some(number as f64),
        Value::Number(number) => Some(number),
        _ => None,
    }
}

/// C's cast to an integer on x86-64, where a number that does not fit becomes the smallest one.
pub(super) fn truncated(number: f64) -> i64 {
    match number < i64::MAX as f64 {
        true => number as i64,
        false => i64::MIN,
    }
}
