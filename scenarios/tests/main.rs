//! Tests of drills and of the library. They are one binary, because each binary costs a link and runs alone.

#![allow(
    clippy::expect_used,
    clippy::panic,
    clippy::print_stdout,
    clippy::unwrap_used,
    clippy::wildcard_enum_match_arm
)]

mod addresses;
mod calm_runs;
mod caveats;
mod connections;
mod false_alarms;
mod language;
mod limits;
mod losses;
mod measures;
mod operators;
mod other_clusters;
mod outages;
mod remedy_costs;
mod same_events;
mod shutdowns;
mod simulation;
mod stale_reads;
mod steps;
mod supervisors;
mod threads;
