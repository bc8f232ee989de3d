//! Tests of drills and of the library that take long. `.ci/run` runs them, and `.ci/long` also the ignored ones.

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
mod first_lines;
mod late_data;
mod library;
mod programs;
mod replay;
mod scripts;
mod searches;
mod sentences;
mod stories;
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
