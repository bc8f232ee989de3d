//! ## logged-event
//!
//! The logs prove no outage, and this is the most serious thing that they have. Examples are a FAIL mark, a manual failover
//! that timed out, a new address, and repeated full resyncs. `--details` lists all events, and `--at` chooses another one.

// `answer/events_without_outage.rs` chooses the event, and `wording/single_lines.rs` has the weight of each line.

use redrill_reports::diagnostics::{Diagnostic, Severity};

use super::codes;
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::saves_and_syncs::What;
use crate::incident::wording::merged_lines::Statement;
use crate::incident::wording::single_lines::Weight;

impl Analysis {
    /// For a statement to which no other rule applies.
    pub(crate) fn logged_event(&self, statement: &Statement) -> Diagnostic {
        let is_problem = statement.deed.weight >= Weight::Grave
            || matches!(statement.concluded, Some(What::Copies(_)));
        Diagnostic {
            severity: if is_problem {
                Severity::Problem
            } else {
                Severity::Warning
            },
            ..self.stated(codes::LOGGED_EVENT, statement)
        }
    }
}
