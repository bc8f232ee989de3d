//! ## failover-on-request
//!
//! A client sent `CLUSTER FAILOVER` to a replica, which then won its election. The old master pauses writes until the replica
//! has caught up, so this usually takes milliseconds. Besides people, preStop hooks, Kubernetes operators and maintenance scripts
//! send this command.

use redrill_node::FailoverKind;
use redrill_reports::diagnostics::{NextStep, Severity};
use redrill_sim::server_lines::words::Said;

use super::codes;
use super::rule_result::{Depth, Finding};
use crate::incident::read::Line;
use crate::incident::timeline::analysis::Analysis;
use crate::incident::wording::failover_course::MANUAL_MS;

impl Analysis {
    /// A planned failover makes no episode, but it answers why the roles have changed.
    pub(crate) fn finding_of_manual_failover(&self, from_ms: i64, to_ms: i64) -> Option<Finding> {
        let is_request = |line: &Line| line.said == Said::Manual(FailoverKind::Manual);
        let request = self
            .nodes
            .within(from_ms, to_ms, is_request)
            .into_iter()
            .find(|request| {
                let later =
                    self.nodes[request.who].within(request.at_ms(), request.at_ms() + MANUAL_MS);
                later.iter().any(|line| line.said == Said::Wins)
            })?;
        let mut cause = self
            .problem(
                codes::MANUAL_FAILOVER,
                [request.who],
                "took over because a client sent CLUSTER FAILOVER",
            )
            .next(NextStep::new(
                "If that was not planned, look for a preStop hook, an operator or a script",
            ));
        cause.severity = Severity::Warning;
        let finding =
            Finding::detail("Newer servers name the client in the line of the request.".to_owned());
        Some(finding.with_cause(Depth::Symptom, cause))
    }
}
