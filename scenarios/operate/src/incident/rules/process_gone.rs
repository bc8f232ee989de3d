//! ## process-gone
//!
//! The master refused connections or started again, and no line says why. SIGKILL, the out-of-memory killer and a power loss
//! leave no line. A firewall that rejects connections looks the same to a replica.
//!
//! See `journalctl -k` on the host, or the last state in `kubectl describe pod`.

use redrill_reports::diagnostics::{Diagnostic, NextStep};

use super::codes;
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::kinds_of_failure::Failure;
use crate::incident::timeline::nodes::Who;

impl Analysis {
    pub(crate) fn process_gone(&self, nodes: &[Who], failure: Failure) -> Option<Diagnostic> {
        let words = match failure {
            Failure::Refused => "refused connections; suspect: the process ended",
            Failure::Restarted => "restarted, and no line says why",
            Failure::Ended(_) | Failure::Silent => return None,
        };
        let step = NextStep::new(
            "Look for the out-of-memory killer, a reboot or a failed liveness probe on the host",
        )
        .command("journalctl -k    # or: kubectl describe pod POD");
        let cause = self.problem(codes::PROCESS_GONE, nodes.iter().copied(), words);
        Some(cause.next(step))
    }
}
