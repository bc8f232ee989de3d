//! ## memory-full
//!
//! A master uses at least 98 % of `maxmemory`, and cannot evict: its policy is `noeviction`, or a `volatile` one while
//! no key has a TTL. At the limit it refuses writes with `OOM`.
//! No failover follows, and its replica would be just as full.

use redrill_reports::diagnostics::{Diagnostic, NextStep, codes};
use redrill_sim::judge::cluster_state::Refusal;

use crate::diagnosis::replies::Replies;
use crate::import::facts::refusals::uses_memory;

/// A server can use a little less than `maxmemory` and still refuse most writes.
const FULL: f64 = 0.98;

pub(crate) fn find(replies: &Replies<'_>) -> Option<Diagnostic> {
    let found = replies.with_sign(
        codes::MEMORY_FULL,
        "maxmemory is reached on",
        Refusal::FullMemory,
        |answers| uses_memory(answers, FULL) == Ok(true),
    )?;
    Some(
        found
            .consequence("Its maxmemory-policy evicts no key, so it refuses writes (OOM).")
            .next(NextStep::new(
                "Raise maxmemory if the host has room, or delete keys",
            )),
    )
}
