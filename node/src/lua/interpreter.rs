//! A Lua interpreter: it compiles code, and starts jobs.

use std::rc::Rc;

use mlua::{Function, Lua, LuaString, RegistryKey, Table, Value};
use redrill_cluster::Engine;

use super::context::Context;
use super::job::Job;
use super::random::Random;
use super::register::Registered;
use super::{errors, replies, sandbox};
use crate::contract::reply::Reply;
use crate::word::Word;

/// As upstream, each kind of script has its own interpreter.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Kind {
    Eval,
    Function,
}

#[derive(Debug)]
pub(crate) struct Interpreter {
    lua: Lua,
    kind: Kind,
}

/// A compiled script, library or function.
#[derive(Clone, Debug)]
pub(crate) struct Code(Rc<RegistryKey>);

impl Code {
    pub(super) fn new(lua: &Lua, function: Function) -> mlua::Result<Self> {
        Ok(Self(Rc::new(lua.create_registry_value(function)?)))
    }
}

impl Interpreter {
    pub(crate) fn new(kind: Kind, engine: Engine, random: &Random) -> Result<Self, String> {
        let lua = sandbox::create(engine, random).map_err(|error| errors::text(&error))?;
        Ok(Self { lua, kind })
    }

    pub(crate) fn compile(&self, source: &[u8]) -> Result<Code, String> {
        let name = match self.kind {
            Kind::Eval => "@user_script",
            Kind::Function => "@user_function",
        };
        sandbox::compile(&self.lua, source, name)
            .and_then(|function| Code::new(&self.lua, function))
            .map_err(|error| errors::text(&error))
    }

    /// Runs a script or a function. Errors mention its `name`.
    pub(crate) fn call(
        &self,
        code: Code,
        name: String,
        keys: &[Word],
        rest: &[Word],
    ) -> Job<Reply> {
        let entry = match self.kind {
            Kind::Eval => "run_script",
            Kind::Function => "run_function",
        };
        let (keys, rest) = (self.list(keys), self.list(rest));
        Job::new(&self.lua, move |lua| {
            let (is_ok, value) = sandbox::call(lua, entry, (&*code.0, keys?, rest?))?;
            match is_ok {
                true => replies::from_lua(lua, &value).map(Ok),
                false => failure(&value, Some(&name)).map(Err),
            }
        })
    }

    /// Runs the code of a library, which registers its functions.
    pub(crate) fn load(&self, code: Code) -> Job<Vec<Registered>> {
        Job::new(&self.lua, move |lua| {
            let context = Context::of(lua);
            context.registered.replace(Some(Vec::new()));
            let ended = sandbox::call(lua, "run_library", &*code.0);
            let registered = context.registered.take().unwrap_or_default();
            match ended? {
                (true, _) => Ok(Ok(registered)),
                (false, value) => failure(&value, None).map(Err),
            }
        })
    }

    fn list(&self, words: &[Word]) -> mlua::Result<Table> {
        let list = self.lua.create_table()?;
        for (index, word) in words.iter().enumerate() {
            list.raw_seti(index + 1, self.lua.create_string(word)?)?;
        }
        Ok(list)
    }
}

/// The text of an error that a script did not catch.
fn failure(error: &Value, name: Option<&str>) -> mlua::Result<String> {
    let table = match error {
        Value::Table(table) => table,
        // Lua does not call the error handler if memory is short.
        Value::String(text) => return Ok(format!("ERR {}", text.to_string_lossy())),
        Value::Error(error) => return Err((**error).clone()),
        _ => return Ok("ERR execution failure".to_owned()),
    };
    let field = |key| Some(table.raw_get::<LuaString>(key).ok()?.to_string_lossy());
    let text = field("err").unwrap_or_else(|| "ERR unknown error".to_owned());
    Ok(match name.zip(field("position")) {
        Some((name, position)) => format!("{text} script: {name}, on {position}."),
        None => text,
    })
}
