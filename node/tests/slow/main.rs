//! Tests of nodes that take long. `.ci/run` runs them, and `.ci/long` also the ignored ones.

#![allow(
    clippy::expect_used,
    clippy::panic,
    clippy::print_stdout,
    clippy::unwrap_used
)]

mod soak;

#[path = "../support/properties.rs"]
mod properties;
