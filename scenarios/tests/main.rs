//! Tests of drills and of the library. They are one binary, because each binary costs a link and runs alone.

#![allow(
    clippy::expect_used,
    clippy::panic,
    clippy::print_stdout,
    clippy::unwrap_used,
    clippy::wildcard_enum_match_arm
)]

mod advice;
mod arbitrary_input;
mod calibration;
mod conformance;
mod connections;
mod false_alarms;
mod first_lines;
mod language;
mod late_data;
mod library;
mod limits;
mod operators;
mod other_clusters;
mod released;
mod replay;
mod shutdowns;
mod simulation;
mod weather_rates;
