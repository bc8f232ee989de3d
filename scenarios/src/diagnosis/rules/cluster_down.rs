//! ## cluster-down
//!
//! The rehearsed cluster is down before any failure, so the plan begins with a repair. `redrill incident` with the same
//! input is faster, and gives each alternative a script of its own.

use redrill_reports::diagnostics::{Diagnostic, Severity, codes};

use crate::diagnosis::phrases::down;
use crate::layout::Layout;

/// `cause` is what a run of the drill has shown.
pub(crate) fn diagnostic(layout: &Layout, cause: Option<&str>) -> Diagnostic {
    let title = cause.unwrap_or("Masters do not answer at their addresses");
    down(codes::CLUSTER_DOWN, title)
        .nodes(layout.names(&layout.all(|node| !layout.runs(node))))
        .consequence(IS_DOWN)
}

const IS_DOWN: &str =
    "The cluster is down now. `redrill incident` gives only the repairs, with their alternatives.";

/// A drill cannot say how certain an outage is, or what not to do. So its import has the last word on that.
pub(crate) fn add_outage(found: &mut Vec<Diagnostic>, outage: Diagnostic) {
    match found.iter_mut().find(|own| own.severity == Severity::Down) {
        Some(own) => {
            own.title = outage.title;
            own.evidence
                .extend(outage.consequence.into_iter().chain(outage.evidence));
            own.cautions.extend(outage.cautions);
        }
        None => found.push(outage),
    }
}
