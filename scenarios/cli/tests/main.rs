//! Tests of the command. They are one binary, because each binary costs a link and runs alone.

#![allow(
    clippy::print_stderr,
    clippy::expect_used,
    clippy::panic,
    clippy::unwrap_used
)]

mod docs;
mod evidence;
mod golden;
mod kubernetes;
mod passwords;
mod sessions;
mod unknown;
mod whole_pages;

#[allow(dead_code, reason = "the slow tests use the rest")]
mod support;
