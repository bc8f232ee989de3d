//! The scripts and functions that a node knows. Their interpreters are created on first use.

mod libraries;
mod shebang;

use std::collections::VecDeque;

use redrill_cluster::Engine;
use rustc_hash::FxHashMap;

pub(crate) use self::libraries::{Libraries, Library, load_libraries};
pub(crate) use self::shebang::of_script as shebang_of;
use crate::contract::input::Input;
use crate::data::commands::SlowScript;
use crate::lua::{Code, Interpreter, Kind, Random, ScriptFlags, sha1_hex};

#[derive(Debug, Default)]
pub(crate) struct Scripts {
    /// The script that did not end within its command.
    pub(crate) slow: Option<Box<SlowScript>>,
    /// Inputs that wait because of it.
    pub(crate) held: VecDeque<Input>,
    /// By SHA-1. They are neither saved nor replicated, so a restart or a failover loses them.
    cache: FxHashMap<String, Script>,
    pub(crate) libraries: Libraries,
    /// By [`Kind`].
    interpreters: [Option<Interpreter>; 2],
    random: Random,
}

/// A script or a function that is ready to run.
#[derive(Clone, Debug)]
pub(crate) struct Script {
    pub(crate) kind: Kind,
    /// The SHA-1 of a script, or the name of a function.
    pub(crate) name: String,
    /// `None` for a script without a shebang, to which the rules of Redis 6 apply.
    pub(crate) flags: Option<ScriptFlags>,
    pub(crate) code: Code,
}

impl Scripts {
    pub(crate) fn interpreter(
        &mut self,
        kind: Kind,
        engine: Engine,
    ) -> Result<&Interpreter, String> {
        match &mut self.interpreters[kind as usize] {
            Some(interpreter) => Ok(interpreter),
            none => Ok(none.insert(Interpreter::new(kind, engine, &self.random)?)),
        }
    }

    /// Compiles a script, unless the cache has it (`luaCreateFunction`).
    pub(crate) fn load(&mut self, engine: Engine, source: &[u8]) -> Result<Script, String> {
        let (kind, name) = (Kind::Eval, sha1_hex(source));
        if let Some(script) = self.cache.get(&name) {
            return Ok(script.clone());
        }
        let (flags, body) = shebang::of_script(source)?;
        let code = (self.interpreter(kind, engine)?.compile(body))
            .map_err(|error| format!("Error compiling script (new function): {error}"))?;
        let script = Script {
            kind,
            name,
            flags,
            code,
        };
        self.cache.insert(script.name.clone(), script.clone());
        Ok(script)
    }

    pub(crate) fn cached(&self, sha1: &[u8]) -> Option<&Script> {
        self.cache
            .get(&String::from_utf8_lossy(sha1).to_ascii_lowercase())
    }

    pub(crate) fn cached_count(&self) -> usize {
        self.cache.len()
    }

    pub(crate) fn flush(&mut self) {
        self.cache.clear();
        self.interpreters[Kind::Eval as usize] = None;
    }

    /// The connection to the master is closed, so what waits of it is never read.
    pub(crate) fn forget_master(&mut self) {
        self.held.retain(|input| !matches!(input, Input::Master(_)));
    }
}
