//! Tests of the reader of logs.

#![allow(
    clippy::expect_used,
    clippy::panic,
    clippy::print_stdout,
    clippy::unwrap_used,
    clippy::wildcard_enum_match_arm
)]

mod clock_changes;
mod incidents;
mod last_moment;
mod log_diagnostics;
mod messages;
mod outage_bounds;
mod restarts;
