//! ## other-harm
//!
//! A failure kept the cluster down or lost data, and neither the placement nor a known setting explains it. The page of the
//! rehearsal links to the report of that run.

use redrill_reports::diagnostics::{Diagnostic, Sentence, codes, sentence};

use crate::diagnosis::harm::{Blamed, Weakness};
use crate::diagnosis::phrases::problem;

pub(crate) const WEAKNESS: Weakness = Weakness {
    describe,
    remedy: "Read the report of that failure",
};

fn describe(blamed: &Blamed<'_>) -> Diagnostic {
    let first = blamed.harms.iter().take(1).map(|harm| {
        let what = if harm.effect.stop.stays_down() {
            "stays down"
        } else {
            "loses data"
        };
        sentence!("The cluster {what} if {}", harm.name)
    });
    problem(codes::OTHER_HARM, Sentence::join(first, ""))
        .evidence(blamed.of_runs(|harm| harm.explanation.as_ref()))
}
