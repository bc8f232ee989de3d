//! ## replica-auth-failed
//!
//! The master asks for a password, and the replica has none or a wrong one. Its log has `NOAUTH` or `Unable to AUTH`. The
//! cluster bus needs no password, so the cluster looks healthy until a master fails.
//!
//! - Set `masterauth`, and `masteruser` for an ACL user, on all nodes. Masters need it after a failover.
//! - Check that `INFO replication` of each replica has `master_link_status:up`.
//! - Do not promote a replica that has never synced: it has no keys.

use redrill_reports::diagnostics::{Diagnostic, NextStep};
use redrill_sim::server_lines::words::Said;

use super::codes;
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::failover_obstacles::Obstacle;
use crate::incident::wording::merged_lines::Statement;

impl Analysis {
    /// For a replica whose data were too old, if this is why it had not synced.
    pub(crate) fn replica_auth_failed(&self, obstacle: Obstacle) -> Option<Diagnostic> {
        let setback = self.last_setback(obstacle.sign)?;
        (setback.line.said == Said::CannotAuthenticate).then(|| {
            self.could_not_take_over(
                codes::AUTH_FAILED,
                obstacle,
                "masterauth is missing or wrong",
            )
            .cautions(self.caution_about_old_data(obstacle))
            .next(set_masterauth())
        })
    }

    pub(crate) fn logged_auth_failure(&self, statement: &Statement) -> Option<Diagnostic> {
        (statement.said() == Said::CannotAuthenticate).then(|| {
            self.stated(codes::AUTH_FAILED, statement)
                .next(set_masterauth())
        })
    }
}

fn set_masterauth() -> NextStep {
    NextStep::new(
        "Set masterauth (with ACL users also masteruser) on all nodes, and in their redis.conf",
    )
}
