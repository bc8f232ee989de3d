//! ## probe-stops-node
//!
//! A liveness or startup probe stops a node that only loads its data, or waits for the cluster. Each restart begins that
//! work again. See [Kubernetes](../guides/kubernetes.md#the-plan).

use redrill_reports::diagnostics::{Diagnostic, codes};

use crate::diagnosis::harm::{Blamed, Weakness};
use crate::diagnosis::phrases::problem;

pub(crate) const WEAKNESS: Weakness = Weakness {
    describe,
    remedy: "Give the liveness probe more time, and let it accept any reply",
};

fn describe(blamed: &Blamed<'_>) -> Diagnostic {
    problem(
        codes::PROBE_STOPS_NODE,
        "A probe stops nodes that would recover",
    )
    .evidence(blamed.of_runs(|harm| harm.stop_by_probe.as_ref()))
}
