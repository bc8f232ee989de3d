//! Tests of the command. They are one binary, because each binary costs a link and runs alone.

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
mod evidence;
mod failures;
mod habits;
mod hosts;
mod import;
mod incidents;
mod kubernetes;
mod library;
mod looks;
mod misplaced_passwords;
mod one_result;
mod passwords;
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
mod sessions;
mod shards;
mod stalls;
mod support;
mod sweeps;
mod unknown;
mod unknown_facts;
mod upgrades;
