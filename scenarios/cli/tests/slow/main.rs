//! Tests of the command that take long, wait in real time, or need other programs. `.ci/run` runs them, and `.ci/long` also the ignored ones.

#![allow(
    clippy::print_stderr,
    clippy::expect_used,
    clippy::panic,
    clippy::unwrap_used
)]

mod advice;
mod baseline;
mod broken_now;
mod client_commands;
mod command_line;
mod diagnostics;
mod docs;
mod failures;
mod gates;
mod habits;
mod hosts;
mod import;
mod incidents;
mod library;
mod looks;
mod misplaced_passwords;
mod one_result;
mod pastes;
mod plans;
mod pod_plans;
mod real_names;
mod real_servers;
mod rehearsals;
mod released;
mod remedies;
mod restarts;
mod runs;
mod serve;
mod shards;
mod stalls;
mod sweeps;
mod unknown_facts;
mod upgrades;

#[allow(dead_code, reason = "the other tests of the command use the rest")]
#[path = "../support/mod.rs"]
mod support;
