//! Creates an interpreter with its libraries, and connects `sandbox.lua` with Rust.

use std::rc::Rc;

use mlua::chunk::ChunkMode;
use mlua::{FromLuaMulti, Function, IntoLuaMulti, Lua, LuaOptions, Result, StdLib, Table, Value};
use redrill_cluster::Engine;

use super::arguments::{Arguments, define};
use super::context::{BYTES_PER_STEP, Context, Request, ask, charge};
use super::errors::{self, Position};
use super::random::Random;
use super::{bit, cjson, cmsgpack, key_order, redis, strings, structs};
use crate::contract::reply::Reply;

/// The name of `sandbox.lua` in Lua's messages.
pub(super) const NAME: &str = "(sandbox)";

pub(super) fn create(engine: Engine, random: &Random) -> Result<Lua> {
    let standard = StdLib::TABLE | StdLib::STRING | StdLib::MATH;
    let lua = Lua::new_with(standard, LuaOptions::new())?;
    lua.set_app_data(Rc::<Context>::default());
    let globals = lua.globals();
    strings::install(&lua, &globals.get("string")?)?;
    random.install(&lua, &globals.get("math")?)?;
    define(&lua, &globals, "loadstring", load_string)?;
    globals.set("bit", bit::library(&lua)?)?;
    globals.set("cjson", cjson::library(&lua)?)?;
    globals.set("cmsgpack", cmsgpack::library(&lua)?)?;
    globals.set("struct", structs::library(&lua)?)?;
    if engine.has_reached(&[Engine::Redis74, Engine::Valkey80]) {
        globals.set("os", os(&lua)?)?;
    }
    let loading = lua.create_table()?;
    redis::install(&lua, engine, &globals, &loading)?;
    let chunk = lua.load(include_str!("sandbox.lua"));
    let chunk = chunk.set_name(format!("={NAME}"));
    let (environment, entries): (Table, Table) = chunk.call((host(&lua)?, loading))?;
    entries.for_each(|name: String, entry: Function| lua.set_named_registry_value(&name, entry))?;
    lua.set_globals(environment)?;
    lua.set_memory_limit(super::MAX_BYTES)?;
    Ok(lua)
}

fn os(lua: &Lua) -> Result<Table> {
    let os = lua.create_table()?;
    define(lua, &os, "clock", |given| {
        match ask(given.lua, Request::Clock)? {
            Reply::Double(seconds) => Ok(seconds),
            _ => Ok(0.0),
        }
    })?;
    Ok(os)
}

/// Calls one of the `entries` of `sandbox.lua`.
pub(super) fn call<R: FromLuaMulti>(lua: &Lua, entry: &str, with: impl IntoLuaMulti) -> Result<R> {
    lua.named_registry_value::<Function>(entry)?.call(with)
}

/// What `sandbox.lua` needs from Rust.
fn host(lua: &Lua) -> Result<Table> {
    let host = lua.create_table()?;
    host.set("KEY_MARKER", key_order::MARKER)?;
    host.set("charge", lua.create_function(charge)?)?;
    host.set("caught", lua.create_function(errors::caught)?)?;
    host.set("sort_keys", lua.create_function(key_order::sort)?)?;
    host.set("next_match", lua.create_function(strings::next_match)?)?;
    let is_interrupt = |lua: &Lua, error: Value| {
        let context = Context::of(lua);
        Ok(error.is_error() && (context.stop.get().is_some() || context.steps_left.get() < 0))
    };
    host.set("is_interrupt", lua.create_function(is_interrupt)?)?;
    let position =
        |lua: &Lua, ()| Ok(Position::in_script(lua).map(|at| format!("{}:{}", at.source, at.line)));
    host.set("position", lua.create_function(position)?)?;
    let has_tostring = |_: &Lua, value: Value| match value.as_table().and_then(Table::metatable) {
        Some(metatable) => Ok(!metatable.raw_get::<Value>("__tostring")?.is_nil()),
        None => Ok(false),
    };
    host.set("has_tostring", lua.create_function(has_tostring)?)?;
    let collected = |lua: &Lua, ()| {
        Context::of(lua).spend(lua.used_memory() / BYTES_PER_STEP);
        Ok(())
    };
    host.set("collected", lua.create_function(collected)?)?;
    Ok(host)
}

/// Compiles only text, because bytecode can corrupt the interpreter.
pub(super) fn compile(lua: &Lua, source: &[u8], name: &str) -> Result<Function> {
    let compile = |source: &[u8]| {
        let chunk = lua.load(source).set_name(name);
        chunk.set_mode(ChunkMode::Text).into_function()
    };
    // Syntax errors must quote the text as the user wrote it.
    let original = compile(source)?;
    key_order::mark_keys(source).map_or(Ok(original), |marked| compile(&marked))
}

fn load_string(arguments: Arguments<'_>) -> Result<mlua::MultiValue> {
    let (lua, source) = (arguments.lua, arguments.string(1)?);
    let name = arguments.string(if arguments.get(2).is_nil() { 1 } else { 2 })?;
    let name = name.to_string_lossy();
    let name = name.split('\0').next().unwrap_or_default();
    charge(lua, source.as_bytes().len())?;
    match compile(lua, &source.as_bytes(), name) {
        Ok(function) => function.into_lua_multi(lua),
        Err(error) => (Value::Nil, errors::text(&error)).into_lua_multi(lua),
    }
}
