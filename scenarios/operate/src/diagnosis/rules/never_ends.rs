//! ## never-ends
//!
//! An update or a drain was still waiting when the run ended. Usual causes are a budget that allows no eviction, a pod that
//! never becomes ready, and a pod without a host.

use redrill_reports::diagnostics::{Diagnostic, codes};

use crate::diagnosis::harm::{Blamed, Weakness};
use crate::diagnosis::phrases::problem;

pub(crate) const WEAKNESS: Weakness = Weakness {
    describe,
    remedy: "Check the budget, the readiness probe and the spread of the pods",
};

fn describe(blamed: &Blamed<'_>) -> Diagnostic {
    problem(codes::NEVER_ENDS, "An update or a drain does not end")
        .evidence(blamed.of_runs(|harm| harm.unfinished.as_ref()))
}
