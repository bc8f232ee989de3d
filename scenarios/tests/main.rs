//! Tests of drills and of the library. They are one binary, because each binary costs a link and runs alone.

#![allow(
    clippy::expect_used,
    clippy::panic,
    clippy::print_stdout,
    clippy::unwrap_used,
    clippy::wildcard_enum_match_arm
)]

mod addresses;
mod advice;
mod arbitrary_input;
mod calibration;
mod calm_runs;
mod conformance;
mod connections;
mod false_alarms;
mod first_lines;
mod language;
mod late_data;
mod library;
mod limits;
mod measures;
mod operators;
mod other_clusters;
mod outages;
mod programs;
mod released;
mod remedy_costs;
mod replay;
mod scripts;
mod searches;
mod sentences;
mod shutdowns;
mod simulation;
mod stale_reads;
mod steps;
mod stories;
mod supervisors;
mod sweep_advice;
mod takeovers;
mod weather_rates;

/// Results wrap their sentences.
fn one_line(text: impl ToString) -> String {
    text.to_string()
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ")
}
