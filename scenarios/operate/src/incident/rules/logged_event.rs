//! ## logged-event
//!
//! The logs prove no outage, and this is the most serious thing that they have. Examples are a FAIL mark, a manual failover
//! that timed out, a new address, and repeated full resyncs. `--details` lists all events, and `--at` chooses another one.
//!
//! If a master drops replicas at `client-output-buffer-limit`, add the address of a node to get the [remedy](remedies.md#end-a-resync-loop).

// `answer/events_without_outage.rs` chooses the event, and `wording/single_lines.rs` has the weight of each line.

use redrill_reports::diagnostics::{Diagnostic, NextStep, Severity};
use redrill_sim::server_lines::words::Said;

use super::codes;
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::saves_and_syncs::What;
use crate::incident::wording::merged_lines::Statement;
use crate::incident::wording::single_lines::Weight;

const RAISE_LIMIT: &str = "If the resyncs go on, raise client-output-buffer-limit for replicas. For a script, give `redrill incident` these logs together with the address of a node";

impl Analysis {
    /// For a statement to which no other rule applies.
    pub(crate) fn logged_event(&self, statement: &Statement) -> Diagnostic {
        let is_problem = statement.deed.weight >= Weight::Grave
            || matches!(statement.concluded, Some(What::Copies(_)));
        let is_of_resync = matches!(statement.concluded, Some(What::Copies(_)))
            || (statement.signs.iter()).any(|sign| sign.line.said == Said::ReplicaTooFarBehind);
        let mut lines = self.nodes.logged().flat_map(|(_, node)| &node.lines);
        let is_dropped = is_of_resync && lines.any(|line| line.said == Said::ReplicaTooFarBehind);
        Diagnostic {
            next_steps: is_dropped
                .then(|| NextStep::new(RAISE_LIMIT))
                .into_iter()
                .collect(),
            severity: if is_problem {
                Severity::Problem
            } else {
                Severity::Warning
            },
            ..self.stated(codes::LOGGED_EVENT, statement)
        }
    }
}
