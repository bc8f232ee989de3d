//! A script that can be suspended anywhere.
//!
//! Redis serves other clients from inside a slow script. A pure node has to return from its input
//! instead, and Lua 5.1 cannot yield from a hook or across `pcall`. So the interpreter runs on a
//! stack of its own, in the same thread, and we switch between the two stacks.

use std::cell::Cell;
use std::fmt;
use std::rc::Rc;

use corosensei::stack::DefaultStack;
use corosensei::{Coroutine, CoroutineResult, Yielder};
use mlua::{HookTriggers, Lua, VmState};

use super::context::{Context, Request, Targets, charge};
use super::errors;
use crate::contract::reply::Reply;

/// Enough for the deepest nesting that the limits allow, without optimization. Only the pages that
/// are used take memory.
const STACK_BYTES: usize = 32 << 20;

/// We count instructions in batches of this size.
const HOOK_STEPS: u32 = 1000;

thread_local! {
    /// Mapping a stack takes longer than most scripts, so the next job reuses it.
    static SPARE_STACK: Cell<Option<DefaultStack>> = const { Cell::new(None) };
}

pub(crate) struct Job<T> {
    /// `None` after the end, or if there was no memory for a stack.
    coroutine: Option<Coroutine<(), (), Result<T, String>>>,
    context: Rc<Context>,
}

pub(crate) enum Progress<T> {
    Asks(Request),
    /// The result, or an error with its code.
    Ended(Result<T, String>),
}

impl<T: 'static> Job<T> {
    /// The job has no steps yet.
    pub(super) fn new(
        lua: &Lua,
        work: impl FnOnce(&Lua) -> mlua::Result<Result<T, String>> + 'static,
    ) -> Self {
        let (lua, context) = (lua.clone(), Context::of(lua));
        context.steps_left.set(0);
        context.stop.set(None);
        context.resp3.set(false);
        context.targets.set(Targets::all());
        let body = move |yielder: &Yielder<(), ()>, ()| {
            let result = with_interrupts(&lua, yielder, work);
            // Lua 5.1 does not collect garbage when it runs out of memory.
            if lua.used_memory() > super::MAX_BYTES / 8 {
                let _retried_after_next_job = lua.gc_collect();
            }
            result.unwrap_or_else(|error| match Context::of(&lua).stop.get() {
                Some(text) => Err(format!("ERR {text}")),
                None => Err(format!("ERR {}", errors::text(&error))),
            })
        };
        let stack = (SPARE_STACK.take()).or_else(|| DefaultStack::new(STACK_BYTES).ok());
        let coroutine = stack.map(|stack| Coroutine::with_stack(stack, body));
        Self { coroutine, context }
    }

    /// Runs until the next request. `answer` belongs to the last one.
    pub(crate) fn resume(&mut self, answer: Option<Reply>) -> Progress<T> {
        let Some(mut coroutine) = self.coroutine.take() else {
            return Progress::Ended(Err("ERR not enough memory".to_owned()));
        };
        self.context.answer.set(answer);
        match coroutine.resume(()) {
            CoroutineResult::Yield(()) => {
                self.coroutine = Some(coroutine);
                Progress::Asks(self.context.request.take().unwrap_or(Request::Steps))
            }
            CoroutineResult::Return(result) => {
                SPARE_STACK.set(Some(coroutine.into_stack()));
                Progress::Ended(result)
            }
        }
    }
}

impl<T> Job<T> {
    /// Allows more steps, or fewer if the number is negative.
    pub(crate) fn grant(&self, steps: i64) {
        self.context.steps_left.update(|left| left + steps);
    }

    /// The script ends with this error as soon as it is resumed.
    pub(crate) fn stop(&self, error: &'static str) {
        self.context.stop.set(Some(error));
    }
}

fn with_interrupts<R>(
    lua: &Lua,
    yielder: &Yielder<(), ()>,
    work: impl FnOnce(&Lua) -> mlua::Result<R>,
) -> mlua::Result<R> {
    lua.scope(|scope| {
        let suspend = scope.create_function(|_, ()| {
            yielder.suspend(());
            Ok(())
        })?;
        let often = HookTriggers::new().every_nth_instruction(HOOK_STEPS);
        lua.set_global_hook(often, |lua, _| {
            charge(lua, HOOK_STEPS as usize).map(|()| VmState::Continue)
        })?;
        let context = Context::of(lua);
        context.suspend.replace(Some(suspend));
        let result = work(lua);
        lua.remove_global_hook();
        context.suspend.take();
        context.thrown.take();
        result
    })
}

/// The stack has frames of C, which Rust must not unwind. So the script ends by a Lua error.
impl<T> Drop for Job<T> {
    fn drop(&mut self) {
        if let Some(mut coroutine) = self.coroutine.take() {
            self.stop("the process has ended");
            coroutine.resume(());
        }
    }
}

impl<T> fmt::Debug for Job<T> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Job").finish_non_exhaustive()
    }
}
