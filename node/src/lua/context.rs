//! What a running script shares with the node: its requests, and the steps that it may still take.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use mlua::{Function, Lua, Result, Value};
use redrill_cluster::LogLevel;

use super::errors;
use super::register::Registered;
use crate::contract::input::CommandLine;
use crate::contract::reply::Reply;

/// Scripts have no clock, so we count their work. A step is one Lua instruction, or other work that
/// takes about as long.
pub(crate) const STEPS_PER_MS: i64 = 100_000;

/// Copying or searching this many bytes is one step.
pub(super) const BYTES_PER_STEP: usize = 16;

/// The steps of a call of a library function, or of a value that it converts.
pub(super) const VALUE_STEPS: usize = 10;

/// Why a script stops before its end.
#[derive(Debug)]
pub(crate) enum Request {
    /// It needs the reply to a command.
    Command(Command),
    /// It needs to know whether a command exists, as a [`Reply::Boolean`].
    Exists(CommandLine),
    /// It needs the monotonic clock, as a [`Reply::Double`] in seconds.
    Clock,
    Log(LogLevel, String),
    /// It has used up its steps.
    Steps,
}

/// A command of `redis.call`.
#[derive(Debug)]
pub(crate) struct Command {
    pub(crate) words: CommandLine,
    pub(crate) resp3: bool,
    pub(crate) targets: Targets,
}

bitflags::bitflags! {
    /// Who gets the effects of commands (`redis.set_repl`).
    #[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
    pub(crate) struct Targets: u8 {
        const AOF = 1;
        const REPLICAS = 2;
    }
}

#[derive(Default)]
pub(super) struct Context {
    pub(super) steps_left: Cell<i64>,
    /// The error with which the script must end. It cannot catch this one.
    pub(super) stop: Cell<Option<&'static str>>,
    /// Returns to the node. Only set while a job runs.
    pub(super) suspend: RefCell<Option<Function>>,
    pub(super) request: Cell<Option<Request>>,
    pub(super) answer: Cell<Option<Reply>>,
    /// See [`errors`].
    pub(super) thrown: RefCell<Value>,
    /// `redis.setresp`
    pub(super) resp3: Cell<bool>,
    pub(super) targets: Cell<Targets>,
    /// The functions of the library that is being loaded.
    pub(super) registered: RefCell<Option<Vec<Registered>>>,
}

impl Context {
    pub(super) fn of(lua: &Lua) -> Rc<Self> {
        (lua.app_data_ref::<Rc<Self>>()).map_or_else(Rc::default, |context| Rc::clone(&context))
    }

    pub(super) fn spend(&self, steps: usize) {
        self.steps_left.set(self.steps_left.get() - steps as i64);
    }

    fn check_stop(&self, lua: &Lua) -> Result<()> {
        (self.stop.get()).map_or(Ok(()), |text| Err(errors::reply(lua, text)))
    }
}

/// Suspends the script until the node has handled a request.
pub(super) fn ask(lua: &Lua, request: Request) -> Result<Reply> {
    let context = Context::of(lua);
    context.check_stop(lua)?;
    context.request.set(Some(request));
    let suspend = context.suspend.borrow().clone();
    let suspend = suspend.ok_or_else(|| mlua::Error::runtime("no script is running"))?;
    suspend.call::<()>(())?;
    context.check_stop(lua)?;
    Ok(context.answer.take().unwrap_or(Reply::Nil))
}

/// Counts work, and waits if the steps are used up. Every loop without a small limit has to call
/// this, because only here a script can be killed.
pub(super) fn charge(lua: &Lua, steps: usize) -> Result<()> {
    let context = Context::of(lua);
    context.spend(steps);
    while context.steps_left.get() < 0 {
        ask(lua, Request::Steps)?;
    }
    context.check_stop(lua)
}

/// Appends to a string that Lua's own memory limit does not cover yet.
pub(super) fn append(lua: &Lua, out: &mut Vec<u8>, bytes: &[u8]) -> Result<()> {
    if out.len() + bytes.len() > super::MAX_BYTES {
        return Err(errors::out_of_memory());
    }
    out.extend_from_slice(bytes);
    charge(lua, 1 + bytes.len() / BYTES_PER_STEP)
}
