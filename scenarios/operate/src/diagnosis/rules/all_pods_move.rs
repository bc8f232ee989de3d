//! ## all-pods-move
//!
//! If all pods get new addresses at once, no node finds another one. The cluster stays down until you send `CLUSTER MEET`.
//! No plan prevents that, so the table and the limits leave it out.

use std::path::PathBuf;

use redrill_reports::diagnostics::{Diagnostic, NextStep, Sentence, Severity, codes};

/// `None` if it needs no repair and loses nothing.
pub(crate) fn find(script: Option<PathBuf>, loss: Option<Sentence>) -> Option<Diagnostic> {
    let harm = if script.is_some() {
        "needs an operator"
    } else {
        loss.as_ref().map(|_| "loses data")?
    };
    let title = format!("A restart of all pods at once {harm}");
    let mut diagnostic =
        Diagnostic::new(Severity::Warning, codes::ALL_PODS_MOVE, title).cautions(loss);
    let step = |file: PathBuf| NextStep::new(format!("Keep {} for that day", file.display()));
    diagnostic.next_steps.extend(script.map(step));
    Some(diagnostic)
}
