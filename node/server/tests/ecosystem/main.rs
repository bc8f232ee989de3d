//! Compatibility tests with the tools of the Redis ecosystem: `redis-cli`, `redis-benchmark`, the
//! Python client and real `redis-server` nodes. If a tool is not installed, the tests that need it
//! are ignored with a message, or fail if `CI` is set.
//!
//! The tests use the ports 7000 to 7009 and the folder `/opt/redis-cluster`, as public guides do. The
//! [`Sandbox`] replaces them with ten free ports and a temporary folder.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::print_stderr,
    reason = "a test fails by panicking, and skipped tests are reported"
)]

mod benchmarks;
mod differential;
mod guides;
mod load;
mod mixed;
mod sandbox;
mod scripts;
mod tools;

use std::process::ExitCode;
use std::sync::{PoisonError, RwLock};

use libtest_mimic::{Arguments, Failed, Trial};
use sandbox::Sandbox;
use tools::{Tool, Tools};

/// Tests that mostly wait run four at a time and share this lock. The others hold it alone: if several
/// clusters were under load on a small machine, nodes would be too slow and be taken for failed.
static PROCESSORS: RwLock<()> = RwLock::new(());

#[derive(Clone, Copy)]
enum Load {
    Light,
    Heavy,
}

struct Test {
    name: &'static str,
    /// The external tools that the test needs.
    needs: &'static [Tool],
    run: fn(&mut Sandbox),
}

fn main() -> ExitCode {
    let mut arguments = Arguments::from_args();
    arguments.test_threads.get_or_insert(4);
    let tools = Tools::find();
    let groups = [
        (guides::TESTS, Load::Light),
        (differential::TESTS, Load::Light),
        (scripts::TESTS, Load::Light),
        (mixed::TESTS, Load::Light),
        (load::TESTS, Load::Heavy),
    ];
    let mut trials = Vec::new();
    for (tests, load) in groups {
        trials.extend(tests.iter().map(|test| trial(test, load, &tools)));
    }
    let ignored = [guides::LONG_TESTS, load::LONG_TESTS, benchmarks::TESTS];
    for test in ignored.into_iter().flatten() {
        trials.push(trial(test, Load::Heavy, &tools).with_ignored_flag(true));
    }
    libtest_mimic::run(&arguments, trials).exit_code()
}

fn trial(test: &'static Test, load: Load, tools: &Tools) -> Trial {
    let missing: Vec<Tool> = tools.missing(test.needs).collect();
    if let Some(tool) = missing.first() {
        let advice = tool.advice();
        eprintln!("NOT RUN: {}: {advice}", test.name);
        let is_ignored = std::env::var_os("CI").is_none();
        return Trial::test(test.name, move || Err(advice.into())).with_ignored_flag(is_ignored);
    }
    let tools = tools.clone();
    let run = move || {
        let (_shared, _alone);
        match load {
            Load::Light => _shared = PROCESSORS.read().unwrap_or_else(PoisonError::into_inner),
            Load::Heavy => _alone = PROCESSORS.write().unwrap_or_else(PoisonError::into_inner),
        }
        let mut sandbox = Sandbox::new(tools);
        let ran =
            std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| (test.run)(&mut sandbox)));
        ran.map_err(|panic| Failed::from(sandbox.report(panic.as_ref())))
    };
    Trial::test(test.name, run)
}
