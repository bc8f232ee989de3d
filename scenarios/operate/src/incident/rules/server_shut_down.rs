//! ## server-shut-down
//!
//! The server got SIGTERM, SIGINT or `SHUTDOWN`, for example in a rollout. The other nodes treat that like a crash: they wait
//! for the node-timeout before a replica takes over.
//!
//! Before a planned stop of a master, run `CLUSTER FAILOVER` on its replica, and wait until that is master.

use redrill_reports::diagnostics::{Diagnostic, NextStep, Severity};
use redrill_sim::server_lines::words::{Ending, Said};

use super::codes;
use crate::incident::read::Role;
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::kinds_of_failure::Failure;
use crate::incident::timeline::nodes::Who;
use crate::incident::wording::merged_lines::Statement;
use crate::incident::wording::single_lines::ending_in_words;

impl Analysis {
    pub(crate) fn server_shut_down(&self, nodes: &[Who], failure: Failure) -> Option<Diagnostic> {
        let Failure::Ended(ending @ Ending::InOrder) = failure else {
            return None;
        };
        let step = NextStep::new(
            "Find out who stopped the server. Before a planned stop of a master, run CLUSTER \
             FAILOVER on its replica",
        );
        let cause = self.problem(
            codes::SERVER_SHUT_DOWN,
            nodes.iter().copied(),
            &ending_in_words(ending),
        );
        Some(cause.next(step))
    }

    pub(crate) fn logged_shutdown(&self, statement: &Statement) -> Option<Diagnostic> {
        let is_stop = matches!(
            statement.said(),
            Said::Signalled { .. } | Said::Ends(Ending::InOrder)
        );
        // That is how a planned stop should look.
        if is_stop
            && statement
                .signs
                .iter()
                .all(|sign| sign.line.role == Role::Replica)
        {
            return Some(Diagnostic {
                severity: Severity::Warning,
                ..self.stated(codes::SERVER_SHUT_DOWN, statement)
            });
        }
        if matches!(statement.said(), Said::Signalled { .. }) {
            return Some(self.stated(codes::SERVER_SHUT_DOWN, statement));
        }
        self.server_shut_down(
            &statement.nodes(),
            Failure::in_line(&statement.signs[0].line)?,
        )
    }
}
