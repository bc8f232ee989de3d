//! ## no-handover
//!
//! An update, a drain or the deletion of a pod stops writes for more than a second. A manual failover before a master stops
//! takes milliseconds. That needs a preStop hook, a replica in sync, and a budget that keeps this replica running.

use redrill_reports::diagnostics::{Diagnostic, codes};

use crate::diagnosis::harm::{Blamed, Weakness};
use crate::diagnosis::phrases::problem;

pub(crate) const WEAKNESS: Weakness = Weakness {
    describe,
    remedy: "Let each master fail over to a replica in sync before its pod stops",
};

fn describe(_: &Blamed<'_>) -> Diagnostic {
    problem(
        codes::NO_HANDOVER,
        "Masters stop before a replica has taken over",
    )
}
