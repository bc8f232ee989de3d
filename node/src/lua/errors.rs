//! Errors of functions that are written in Rust.
//!
//! mlua raises them as userdata, but scripts expect strings and tables. So we keep the real value in
//! the context, and each place that catches errors exchanges the two with [`caught`].

use std::fmt::Display;

use mlua::{Error, Lua, Result, Table, Value};

use super::context::Context;
use super::sandbox;

#[derive(Debug, thiserror::Error)]
#[error("error in a script")]
struct Thrown;

/// Raises any value (`lua_error`).
pub(super) fn throw(lua: &Lua, value: Value) -> Error {
    Context::of(lua).thrown.replace(value);
    Error::external(Thrown)
}

/// Raises a text, after the line of the caller (`luaL_error`).
pub(super) fn message(lua: &Lua, text: impl Display) -> Error {
    let prefix = Position::at(lua, 1).map(|position| position.prefix());
    Error::runtime(format!("{}{text}", prefix.unwrap_or_default()))
}

/// Raises an error reply with the code `ERR`.
pub(super) fn reply(lua: &Lua, text: impl Display) -> Error {
    match table(lua, format!("ERR {text}").as_bytes()) {
        Ok(table) => throw(lua, Value::Table(table)),
        Err(error) => error,
    }
}

pub(super) fn out_of_memory() -> Error {
    Error::runtime("not enough memory")
}

/// An error reply as scripts see it.
pub(super) fn table(lua: &Lua, text: &[u8]) -> Result<Table> {
    lua.create_table_from([("err", lua.create_string(text)?)])
}

/// The value of an error, as the script must see it.
pub(super) fn caught(lua: &Lua, value: Value) -> Result<Value> {
    let text = match &value {
        Value::Error(error) if cause(error).downcast_ref::<Thrown>().is_some() => {
            return Ok(Context::of(lua).thrown.borrow().clone());
        }
        Value::Error(error) => text(error),
        Value::String(text) if text.as_bytes().starts_with(sandbox::NAME.as_bytes()) => {
            text.to_string_lossy()
        }
        _ => return Ok(value),
    };
    // A line of the sandbox means nothing to the user.
    let own = text.strip_prefix(sandbox::NAME);
    let text = match own.and_then(|rest| rest.split_once(' ')) {
        Some((_, rest)) => Position::in_script(lua).map_or(String::new(), |at| at.prefix()) + rest,
        None => text,
    };
    lua.create_string(text).map(Value::String)
}

fn cause(error: &Error) -> &Error {
    match error {
        Error::CallbackError { cause: inner, .. } => cause(inner),
        _ => error,
    }
}

/// Lua's own text, without what mlua adds to it.
pub(super) fn text(error: &Error) -> String {
    let mut text = match cause(error) {
        Error::RuntimeError(text)
        | Error::MemoryError(text)
        | Error::SyntaxError { message: text, .. } => text.clone(),
        other => other.to_string(),
    };
    text.truncate(text.find("\nstack traceback:").unwrap_or(text.len()));
    text
}

/// A line of Lua code.
pub(super) struct Position {
    pub(super) source: String,
    short_source: String,
    pub(super) line: usize,
}

impl Position {
    /// `None` unless the function at this level of the stack is written in Lua.
    fn at(lua: &Lua, level: usize) -> Option<Self> {
        lua.inspect_stack(level, |frame| {
            let source = frame.source();
            Some(Self {
                line: frame.current_line()?,
                source: source.source?.into_owned(),
                short_source: source.short_src?.into_owned(),
            })
        })?
    }

    /// The innermost line of the user's code.
    pub(super) fn in_script(lua: &Lua) -> Option<Self> {
        const LEVELS: usize = 16;
        let mut positions = (0..LEVELS).filter_map(|level| Self::at(lua, level));
        positions.find(|position| position.short_source != sandbox::NAME)
    }

    fn prefix(&self) -> String {
        format!("{}:{}: ", self.short_source, self.line)
    }
}
