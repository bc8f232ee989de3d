//! The table `redis` (`luaRegisterRedisAPI`).

use mlua::{Lua, Result, Table, Value};
use redrill_cluster::{Engine, LogLevel};
use sha1::{Digest, Sha1};

use super::arguments::{Arguments, define, number_of};
use super::context::{BYTES_PER_STEP, Command, Context, Request, Targets, ask, charge};
use super::{errors, register, replies};
use crate::contract::input::CommandLine;
use crate::contract::reply::Reply;
use crate::formats::hex;
use crate::formats::resp::{double_text, short_double_text};
use crate::word::Word;

const LEVELS: [(&str, LogLevel); 4] = [
    ("LOG_DEBUG", LogLevel::Debug),
    ("LOG_VERBOSE", LogLevel::Verbose),
    ("LOG_NOTICE", LogLevel::Notice),
    ("LOG_WARNING", LogLevel::Warning),
];

const TARGETS: [(&str, Targets); 5] = [
    ("REPL_NONE", Targets::empty()),
    ("REPL_AOF", Targets::AOF),
    ("REPL_SLAVE", Targets::REPLICAS),
    ("REPL_REPLICA", Targets::REPLICAS),
    ("REPL_ALL", Targets::all()),
];

/// Adds the table to the globals of running scripts, and a smaller one to those of `FUNCTION LOAD`.
pub(super) fn install(lua: &Lua, engine: Engine, running: &Table, loading: &Table) -> Result<()> {
    let redis = common(lua, engine, loading)?;
    define(lua, &redis, "register_function", register::function)?;
    let redis = common(lua, engine, running)?;
    define(lua, &redis, "call", move |given| {
        let lua = given.lua;
        call(given, engine)?.map_err(|error| errors::throw(lua, error))
    })?;
    define(lua, &redis, "pcall", move |given| {
        Ok(call(given, engine)?.unwrap_or_else(|error| error))
    })?;
    define(lua, &redis, "acl_check_cmd", move |given| {
        is_allowed(&given, engine)
    })?;
    define(lua, &redis, "error_reply", |given| {
        line_reply(&given, "err")
    })?;
    define(lua, &redis, "status_reply", |given| {
        line_reply(&given, "ok")
    })?;
    define(lua, &redis, "sha1hex", sha1)?;
    define(lua, &redis, "setresp", set_protocol)?;
    define(lua, &redis, "set_repl", set_targets)?;
    define(lua, &redis, "replicate_commands", |_| Ok(true))?;
    // These two do nothing without a debugger.
    define(lua, &redis, "breakpoint", |_| Ok(false))?;
    define(lua, &redis, "debug", |_| Ok(()))?;
    (TARGETS.iter()).try_for_each(|(name, targets)| redis.set(*name, targets.bits()))
}

fn common(lua: &Lua, engine: Engine, globals: &Table) -> Result<Table> {
    let redis = lua.create_table()?;
    define(lua, &redis, "log", log)?;
    for (number, (name, _)) in LEVELS.iter().enumerate() {
        redis.set(*name, number)?;
    }
    let set_version = |name: &str, version: &str| {
        let parts = version.split('.').filter_map(|part| part.parse().ok());
        let number = parts.fold(0, |sum, part: u32| sum << 8 | part);
        redis.set(format!("{name}_NUM"), number)?;
        redis.set(name, version)
    };
    set_version("REDIS_VERSION", engine.redis_version())?;
    globals.set("redis", &redis)?;
    if engine.is_valkey() {
        set_version("VALKEY_VERSION", engine.version())?;
        redis.set("SERVER_NAME", engine.server())?;
        globals.set("server", &redis)?;
    }
    Ok(redis)
}

/// The reply to a command, or its error.
fn call(given: Arguments<'_>, engine: Engine) -> Result<std::result::Result<Value, Value>> {
    let (lua, words) = (given.lua, command_line(&given, engine));
    drop(given);
    let words = match words {
        Ok(words) => words,
        Err(text) => {
            let error = errors::table(lua, format!("ERR {text}").as_bytes())?;
            return Ok(Err(Value::Table(error)));
        }
    };
    charge(
        lua,
        words.iter().map(|word| word.len() / BYTES_PER_STEP).sum(),
    )?;
    let context = Context::of(lua);
    let (resp3, targets) = (context.resp3.get(), context.targets.get());
    let reply = ask(
        lua,
        Request::Command(Command {
            words,
            resp3,
            targets,
        }),
    )?;
    let value = replies::to_lua(lua, &reply, resp3)?;
    Ok(match reply {
        Reply::Error(_) => Err(value),
        _ => Ok(value),
    })
}

fn command_line(
    given: &Arguments<'_>,
    engine: Engine,
) -> std::result::Result<CommandLine, &'static str> {
    if given.len() == 0 {
        return Err("Please specify at least one argument for this redis lib call");
    }
    let strings = given.values.iter().filter_map(Value::as_string);
    if strings.map(|text| text.as_bytes().len()).sum::<usize>() > super::MAX_BYTES {
        return Err("not enough memory");
    }
    let is_short = engine.has_reached(&[Engine::Redis72, Engine::Valkey72]);
    let word = |value: &Value| match (value, number_of(value)) {
        (Value::String(text), _) => Ok(Word::copy_from_slice(&text.as_bytes())),
        (_, Some(number)) if is_short => Ok(short_double_text(number).into()),
        (_, Some(number)) => Ok(double_text(number).into()),
        _ => Err("Lua redis lib command arguments must be strings or integers"),
    };
    given.values.iter().map(word).collect()
}

/// The only user may run every command.
fn is_allowed(given: &Arguments<'_>, engine: Engine) -> Result<bool> {
    let refusal = |text| errors::reply(given.lua, text);
    let words = command_line(given, engine).map_err(refusal)?;
    match ask(given.lua, Request::Exists(words))? {
        Reply::Boolean(true) => Ok(true),
        _ => Err(refusal("Invalid command passed to redis.acl_check_cmd()")),
    }
}

fn line_reply(given: &Arguments<'_>, field: &str) -> Result<Table> {
    let (1, Value::String(text)) = (given.len(), given.get(1)) else {
        return errors::table(given.lua, b"ERR wrong number or type of arguments");
    };
    if field == "ok" {
        return given.lua.create_table_from([(field, text)]);
    }
    let text = text.to_string_lossy();
    let text = text.strip_prefix('-').unwrap_or(&text);
    let (code, rest) = text.split_once(' ').unwrap_or(("ERR", text));
    let text = format!("{code} {}", rest.trim_matches(['\r', '\n']));
    errors::table(given.lua, text.as_bytes())
}

#[must_use]
pub fn sha1_hex(bytes: &[u8]) -> String {
    hex::encode(&Sha1::digest(bytes))
}

fn sha1(given: Arguments<'_>) -> Result<String> {
    if given.len() != 1 {
        return Err(errors::reply(given.lua, "wrong number of arguments"));
    }
    let Ok(text) = given.string(1) else {
        return Ok(sha1_hex(b""));
    };
    charge(given.lua, text.as_bytes().len())?;
    Ok(sha1_hex(&text.as_bytes()))
}

fn set_protocol(given: Arguments<'_>) -> Result<()> {
    let refusal = match (given.len(), given.integer(1)) {
        (1, Ok(version @ (2 | 3))) => {
            Context::of(given.lua).resp3.set(version == 3);
            return Ok(());
        }
        (1, _) => "RESP version must be 2 or 3.",
        _ => "redis.setresp() requires one argument.",
    };
    Err(errors::reply(given.lua, refusal))
}

fn set_targets(given: Arguments<'_>) -> Result<()> {
    let bits = u8::try_from(given.integer(1).unwrap_or(0)).ok();
    let refusal = match (given.len(), bits.and_then(Targets::from_bits)) {
        (1, Some(targets)) => {
            Context::of(given.lua).targets.set(targets);
            return Ok(());
        }
        (1, None) => {
            "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE."
        }
        _ => "redis.set_repl() requires two arguments.",
    };
    Err(errors::reply(given.lua, refusal))
}

fn log(given: Arguments<'_>) -> Result<()> {
    let refuse = |text| Err(errors::reply(given.lua, text));
    let level = match given.integer(1) {
        _ if given.len() < 2 => return refuse("redis.log() requires two arguments or more."),
        Ok(level @ 0..=3) => LEVELS[level as usize].1,
        Ok(_) => return refuse("Invalid debug level."),
        Err(_) => return refuse("First argument must be a number (log level)."),
    };
    let mut line = Vec::new();
    for part in (2..=given.len()).filter_map(|position| given.string(position).ok()) {
        super::context::append(given.lua, &mut line, &part.as_bytes())?;
        line.push(b' ');
    }
    line.pop();
    let line = String::from_utf8_lossy(&line).into_owned();
    ask(given.lua, Request::Log(level, line)).map(drop)
}
