//! ## broken-invariant
//!
//! The simulated servers broke a [rule](invariants.md) that must always hold. The command of the diagnostic repeats the
//! runs, and names a known bug if it is one.

use redrill_reports::diagnostics::{Diagnostic, NextStep, Severity, codes, sentence};
use redrill_reports::rehearsal::Rehearsal;

pub(crate) fn find(rehearsal: &Rehearsal) -> Option<Diagnostic> {
    let rows = rehearsal.failures.iter();
    let broken = rows.filter_map(|row| Some((row, row.result.broken.as_ref()?)));
    let (first, _) = broken.clone().next()?;
    let title = sentence!("An invariant broke if {}", first.name);
    let diagnostic = Diagnostic::new(Severity::Problem, codes::BROKEN_INVARIANT, title)
        .evidence(broken.map(|(row, what)| sentence!("If {}: {}", row.name, what)))
        .next(NextStep::new("Repeat these runs").command(&first.result.command));
    Some(diagnostic)
}
