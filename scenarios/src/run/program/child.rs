//! What the process of a function runs in place of `main`.

use std::backtrace::Backtrace;
use std::io::{self, Write};
use std::panic::PanicHookInfo;
use std::thread;

use redrill_hooks::signals::end_with_input;
use redrill_hooks::sockets::confine_process;
use redrill_sim::panics;
use redrill_sim::run::ENDLESS;

use super::ProgramCluster;

/// The variable with the value of `Drill::program_with`, as JSON.
pub(super) const VALUE: &str = "REDRILL_VALUE";

/// Only in real time: the variable with the real port for each port of a node, as JSON.
pub(crate) const REDIRECTS: &str = "REDRILL_REDIRECTS";

/// As in any Rust program.
const FAILED: i32 = 1;
const PANICKED: i32 = 101;

/// As much as a main thread has.
const STACK_BYTES: usize = 8 << 20;

/// Returns the exit code.
pub(super) fn main(code: &(dyn Fn(ProgramCluster, &str) -> Option<String> + Sync)) -> i32 {
    std::panic::set_hook(Box::new(exit_on_panic));
    let variable = |name: &str| std::env::var(name).unwrap_or_default();
    if let Ok(redirects) = serde_json::from_str(&variable(REDIRECTS)) {
        confine_process(redirects);
        // The test holds the other end, until it ends or is killed.
        if let Err(error) = end_with_input() {
            print(&format!("Error: cannot watch the test: {error}\n"));
            return FAILED;
        }
    }
    let cluster = ProgramCluster::of_process(&variable);
    if variable(ENDLESS).is_empty()
        && let Err(error) = cluster.end_by_signal()
    {
        print(&format!("Error: cannot handle SIGTERM: {error}\n"));
        return FAILED;
    }
    // A signal goes to the first thread. That only waits, so `SIGTERM` interrupts no system call of the code.
    let returned = thread::scope(|scope| {
        let thread = thread::Builder::new()
            .name("main".to_owned())
            .stack_size(STACK_BYTES);
        match thread.spawn_scoped(scope, || code(cluster, &variable(VALUE))) {
            Ok(thread) => thread.join(),
            Err(error) => Ok(Some(format!("cannot start a thread: {error}"))),
        }
    });
    // The code may replace our hook.
    match returned {
        Ok(None) => 0,
        Ok(Some(error)) => {
            print(&format!("Error: {error}\n"));
            FAILED
        }
        Err(_) => PANICKED,
    }
}

/// A worker that panics must fail the test, although nothing may ever join its thread or task.
fn exit_on_panic(panic: &PanicHookInfo<'_>) {
    let panic = panics::describe(panic.payload(), panic.location());
    let is_wanted = std::env::var_os("RUST_BACKTRACE").is_some_and(|value| value != "0");
    let stack = is_wanted.then(|| own_frames(&Backtrace::force_capture().to_string()));
    let (text, place, stack) = (panic.text, panic.place, stack.unwrap_or_default());
    print(&format!("panic: {text}\n  at {place}\n{stack}"));
    std::process::exit(PANICKED);
}

/// One line for each function that has led to a panic. A result quotes only the first few.
fn own_frames(backtrace: &str) -> String {
    let functions = backtrace.lines().filter_map(|line| {
        let (number, function) = line.split_once(": ")?;
        number.trim().parse::<u32>().is_ok().then_some(function)
    });
    let is_of_library = |function: &&str| {
        let path = function.trim_start_matches('<');
        [
            "std::",
            "core::",
            "alloc::",
            "redrill::",
            "redrill_hooks::",
            "__",
            "rust_begin_unwind",
        ]
        .iter()
        .any(|start| path.starts_with(start))
    };
    let own = functions.filter(|function| !is_of_library(function));
    own.map(|function| format!("  in {function}\n")).collect()
}

pub(super) fn print(text: &str) {
    let _ = io::stderr().write_all(text.as_bytes());
}
