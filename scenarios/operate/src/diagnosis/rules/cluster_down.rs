//! ## cluster-down
//!
//! The cluster of a drill is down before any failure. If a shard has no master, its repair must keep the best copy, and a
//! drill does not show the copies. So there is no plan: repair the cluster with `redrill incident`, and rehearse it again.

use redrill::layout::Layout;
use redrill_reports::diagnostics::{Diagnostic, NextStep, Sentence, Severity, codes, sentence};
use redrill_sim::dead_ends::no_takeover;

use crate::diagnosis::phrases::down;

/// `cause` is what a run of the drill has shown.
pub(crate) fn diagnostic(layout: &Layout, cause: Option<Sentence>) -> Diagnostic {
    let title = cause.unwrap_or_else(|| "Masters do not answer at their addresses".into());
    down(codes::CLUSTER_DOWN, title)
        .nodes(layout.names(&layout.all(|node| !layout.runs(node))))
        .consequence(IS_DOWN)
}

/// For `is-down` of `[operations]`.
pub(crate) const NOT_SIMULATED: &str = "the cluster was down at its import, in a way that no run has. Repair it and import it again, or set operations.is-down to false";

/// What a drill shows without any run.
pub(crate) fn in_drill(layout: &Layout) -> Option<Diagnostic> {
    if layout.operations.is_down {
        return Some(down(
            codes::CLUSTER_DOWN,
            format!("Its drill says that {NOT_SIMULATED}"),
        ));
    }
    let state = layout.state();
    let cause = state.lost_owners().find_map(|master| {
        let why = no_takeover(&state.takeover(master).ok()?.err()?, |node| {
            Sentence::node(layout.name(node))
        });
        Some(sentence!(
            "{} is down, and {}",
            Sentence::node(layout.name(master)),
            why
        ))
    })?;
    Some(diagnostic(layout, Some(cause)))
}

const IS_DOWN: &str = "The cluster is down now.";

pub(crate) fn compare_copies() -> NextStep {
    NextStep::new(
        "Repair it with `redrill incident`, which compares the copies of each shard. Then rehearse again",
    )
}

/// A drill cannot say how certain an outage is, or what not to do. So its import has the last word on that.
pub(crate) fn add_outage(found: &mut Vec<Diagnostic>, outage: Diagnostic) {
    match found.iter_mut().find(|own| own.severity == Severity::Down) {
        Some(own) => {
            own.title = outage.title;
            own.impact = outage.impact;
            own.consequence = outage.consequence;
            own.evidence.extend(outage.evidence);
            own.cautions.extend(outage.cautions);
            if !outage.copies.is_empty() {
                own.copies = outage.copies;
                own.next_steps = outage.next_steps;
            }
        }
        None => found.push(outage),
    }
}
