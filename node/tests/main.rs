//! Tests of whole nodes and small clusters. They are one binary, because each binary costs a link and runs alone.

#![allow(
    clippy::expect_used,
    clippy::panic,
    clippy::print_stdout,
    clippy::unwrap_used
)]

mod allocations;
mod copies;
mod decisions;
mod decoders;
mod engines;
mod failover;
mod open_slots;
mod rules;
mod support;
