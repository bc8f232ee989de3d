//! Tests of the binary, which wait in real time. `.ci/run` runs them, and `.ci/long` also the ignored ones.

#![allow(
    clippy::expect_used,
    clippy::panic,
    clippy::print_stdout,
    clippy::unwrap_used,
    clippy::wildcard_enum_match_arm
)]

mod binary;
mod kill;
