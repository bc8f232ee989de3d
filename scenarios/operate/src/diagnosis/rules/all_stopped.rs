//! ## all-stopped
//!
//! The input has a `nodes.conf`, and nothing from a node that runs. After a power loss of all hosts, each node has only its
//! files, and those of a replica can be newer than those of its master. If all start together, each master overwrites the
//! copies of its replicas.
//!
//! So start none before you have [looked at the files](repairs.md#no-node-runs). If a node does run, give its address.

use redrill_reports::diagnostics::{Diagnostic, NextStep, Severity, codes};

use crate::diagnosis::outage::{Reason, Unless};
use crate::import::facts::imported::Imported;

pub(crate) fn reason(imported: &Imported<'_>) -> Option<Reason> {
    let sentence = "The input has only files, and no node that runs";
    (imported.known.are_all_stopped())
        .then(|| Reason::new(codes::ALL_STOPPED, sentence.into(), [Unless::NodesRun]))
}

/// For a `nodes.conf` without a look.
pub(crate) fn doubt(imported: &Imported<'_>) -> Option<Diagnostic> {
    let title = "A nodes.conf does not show whether any node runs";
    let found = Diagnostic::new(Severity::Warning, codes::ALL_STOPPED, title).next(if_one_runs());
    imported.known.has_only_files().then_some(found)
}

pub(crate) fn if_one_runs() -> NextStep {
    NextStep {
        when: Some("a node runs".into()),
        ..NextStep::new("Give `redrill incident` its address")
    }
}
