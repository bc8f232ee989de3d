//! ## not-measured
//!
//! A failure has no result, because its steps could not finish or you pressed Ctrl-C. That says nothing about whether it is
//! harmless.

use redrill_reports::diagnostics::{Diagnostic, Severity, codes, sentence};
use redrill_reports::rehearsal::{Effect, Loss, Rehearsal, Rehearsed, Stop};

pub(crate) fn find(rehearsal: &Rehearsal) -> Option<Diagnostic> {
    let is_unknown = |row: &&Rehearsed| {
        let Effect { stop, loss } = row.result.effect;
        (stop == Stop::Unknown || loss == Loss::Unknown)
            && row.result.unfinished.is_none()
            && !stop.stays_down()
    };
    let title = if rehearsal.is_interrupted {
        "Interrupted: runs, failures or the plan are missing".into()
    } else {
        sentence!(
            "The result is unknown if {}",
            rehearsal.failures.iter().find(is_unknown)?.name
        )
    };
    Some(Diagnostic::new(
        Severity::Warning,
        codes::NOT_MEASURED,
        title,
    ))
}
