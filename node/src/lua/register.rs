//! `redis.register_function`, and the flags of functions and scripts.

use mlua::{Function, Lua, Table, Value};

use super::arguments::Arguments;
use super::context::{Context, charge};
use super::interpreter::Code;
use super::{errors, key_order};
use crate::word::Word;

bitflags::bitflags! {
    #[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
    pub(crate) struct ScriptFlags: u8 {
        const NO_WRITES = 1;
        const ALLOW_OOM = 2;
        const ALLOW_STALE = 4;
        const NO_CLUSTER = 8;
        const ALLOW_CROSS_SLOT_KEYS = 16;
    }
}

impl ScriptFlags {
    /// The names that scripts use, such as `no-writes`.
    pub(crate) fn names(self) -> impl Iterator<Item = String> {
        (self.iter_names()).map(|(name, _)| name.to_ascii_lowercase().replace('_', "-"))
    }

    pub(crate) fn named(name: &str) -> Option<Self> {
        Self::all().iter().find(|flag| flag.names().eq([name]))
    }
}

/// A function of a library.
#[derive(Clone, Debug)]
pub(crate) struct Registered {
    pub(crate) name: String,
    pub(crate) description: Option<Word>,
    pub(crate) flags: ScriptFlags,
    pub(crate) code: Code,
}

/// The arguments that were read so far.
#[derive(Default)]
struct Draft {
    name: Option<Word>,
    description: Option<Word>,
    flags: ScriptFlags,
    callback: Option<Function>,
}

/// Checks the name of a library or a function. Upstream has the same message for both.
pub(crate) fn check_name(name: &str) -> Result<(), &'static str> {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'_';
    match !name.is_empty() && name.bytes().all(is_allowed) {
        true => Ok(()),
        false => Err(
            "Library names can only contain letters, numbers, or underscores(_) and \
                      must be at least one character long",
        ),
    }
}

pub(super) fn function(given: Arguments<'_>) -> mlua::Result<()> {
    let (lua, context) = (given.lua, Context::of(given.lua));
    let Some(known) = context.registered.borrow().as_ref().map(Vec::len) else {
        return Err(refusal(
            lua,
            "{} can only be called on FUNCTION LOAD command",
        ));
    };
    charge(lua, known)?;
    let draft = read(&given)?;
    let name = (draft.name).ok_or_else(|| refusal(lua, "{} must get a function name argument"))?;
    let name = String::from_utf8_lossy(&name).into_owned();
    let callback =
        (draft.callback).ok_or_else(|| refusal(lua, "{} must get a callback argument"))?;
    check_name(&name).map_err(|text| refusal(lua, text))?;
    let mut all = context.registered.borrow_mut();
    let all = all.get_or_insert_default();
    if all
        .iter()
        .any(|other| other.name.eq_ignore_ascii_case(&name))
    {
        return Err(refusal(lua, "Function already exists in the library"));
    }
    all.push(Registered {
        name,
        description: draft.description,
        flags: draft.flags,
        code: Code::new(lua, callback)?,
    });
    Ok(())
}

fn refusal(lua: &Lua, text: &str) -> mlua::Error {
    errors::reply(lua, text.replace("{}", "redis.register_function"))
}

fn read(given: &Arguments<'_>) -> mlua::Result<Draft> {
    let (lua, mut draft) = (given.lua, Draft::default());
    let problem = match (given.len(), given.get(1), given.get(2)) {
        (1, Value::Table(named), _) => {
            key_order::for_each(lua, &named, |key, value| {
                draft
                    .set(lua, key, value)
                    .map_err(|text| refusal(lua, text))
            })?;
            return Ok(draft);
        }
        (1, ..) => {
            "calling {} with a single argument is only applicable to Lua table \
                    (representing named arguments)."
        }
        (2, name, callback) => match (word(lua, name), callback) {
            (None, _) => "first argument to {} must be a string",
            (name, Value::Function(callback)) => {
                (draft.name, draft.callback) = (name, Some(callback));
                return Ok(draft);
            }
            _ => "second argument to {} must be a function",
        },
        _ => "wrong number of arguments to {}",
    };
    Err(refusal(lua, problem))
}

impl Draft {
    fn set(&mut self, lua: &Lua, key: Value, value: Value) -> Result<(), &'static str> {
        let key = word(lua, key).ok_or("named argument key given to {} is not a string")?;
        match (key.to_ascii_lowercase().as_slice(), value) {
            (b"function_name", name) => {
                let problem = "function_name argument given to {} must be a string";
                self.name = Some(word(lua, name).ok_or(problem)?);
            }
            (b"description", text) => {
                let problem = "description argument given to {} must be a string";
                self.description = Some(word(lua, text).ok_or(problem)?);
            }
            (b"callback", Value::Function(callback)) => self.callback = Some(callback),
            (b"callback", _) => return Err("callback argument given to {} must be a function"),
            (b"flags", Value::Table(names)) => {
                self.flags = flags(&names).ok_or("unknown flag given")?
            }
            (b"flags", _) => {
                return Err("flags argument to {} must be a table representing function flags");
            }
            _ => return Err("unknown argument given to {}"),
        }
        Ok(())
    }
}

fn flags(names: &Table) -> Option<ScriptFlags> {
    let flag = |name: mlua::Result<String>| ScriptFlags::named(&name.ok()?.to_ascii_lowercase());
    names.sequence_values().map(flag).collect()
}

fn word(lua: &Lua, value: Value) -> Option<Word> {
    let text = lua.coerce_string(value).ok()??;
    Some(Word::copy_from_slice(&text.as_bytes()))
}
