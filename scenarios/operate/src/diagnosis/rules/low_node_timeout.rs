//! ## low-node-timeout
//!
//! `cluster-node-timeout` is below one second. A fork, a slow command or a busy host can keep a healthy master silent for that
//! long, and it is then replaced. `redrill tune` shows which pause each timeout tolerates.

use redrill_reports::diagnostics::{Diagnostic, NextStep, codes};
use redrill_reports::tuning::LOW_MS;

use crate::diagnosis::phrases::warning;

/// `value` is that of the setting.
#[must_use]
pub fn low_node_timeout(value: &str) -> Option<Diagnostic> {
    let ms: u64 = value.parse().ok().filter(|ms| *ms < LOW_MS)?;
    let title = format!("cluster-node-timeout {ms} is very low");
    let step = NextStep::new("See which pause each timeout tolerates").command("redrill tune");
    Some(
        warning(codes::LOW_NODE_TIMEOUT, title)
            .consequence("A fork or a slow command can get a healthy master replaced.")
            .next(step),
    )
}
