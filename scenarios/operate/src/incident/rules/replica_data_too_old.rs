//! ## replica-data-too-old
//!
//! A replica does not start an election if it has been without its master for longer than `cluster-replica-validity-factor`
//! allows. A replica that has not synced since its start always counts as too old.
//!
//! This rule protects the data. If you force the failover, or set the factor to 0, the old master later copies the replica,
//! even an empty one. So first try to bring the master back with its data.

// Only the replica decides this, and `timeline/failover_obstacles.rs` finds its line. We never compute the age of its data.

use redrill_reports::diagnostics::Diagnostic;
use redrill_sim::server_lines::words::Said;

use super::codes;
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::failover_obstacles::Obstacle;
use crate::incident::timeline::nodes::Sign;

impl Analysis {
    pub(crate) fn replica_data_too_old(&self, obstacle: Obstacle) -> Diagnostic {
        let why = match self.last_setback(obstacle.sign).map(|sign| sign.line.said) {
            Some(Said::CopyFailed) => "its full resync had failed",
            Some(_) => "it had not synced since its start",
            None => "its data was too old",
        };
        self.could_not_take_over(codes::STALE_REPLICA, obstacle, why)
            .cautions(self.caution_about_old_data(obstacle))
    }

    /// `None` if the replica synced later.
    pub(super) fn caution_about_old_data(&self, obstacle: Obstacle) -> Option<String> {
        let name = self.name(obstacle.replica);
        let mut later = self.nodes[obstacle.replica]
            .within(obstacle.sign.at_ms(), i64::MAX)
            .iter();
        let end = later.find(|line| {
            matches!(
                line.said,
                Said::Wins | Said::TakesOver | Said::InSync { .. }
            )
        });
        let caution = match end.map(|line| line.said) {
            Some(Said::InSync { .. }) => return None,
            Some(_) => {
                format!("{name} took over later without a sync, so it may have old data, or none.")
            }
            None => format!(
                "{name} may have old data, or none. If its master can return with its data, do not force a failover or set \
                 cluster-replica-validity-factor to 0: that master would then copy {name}."
            ),
        };
        Some(caution)
    }

    pub(crate) fn old_data_in_words(&self, obstacle: Obstacle) -> String {
        format!(
            "{} could not take over at {}, because it had been without its master for too long \
             (cluster-replica-validity-factor).{}",
            self.name(obstacle.replica),
            self.time(obstacle.sign),
            self.why_not_in_sync(obstacle.sign).unwrap_or_default()
        )
    }

    fn why_not_in_sync(&self, sign: Sign) -> Option<String> {
        let setback = self.last_setback(sign)?;
        let cause = match setback.line.said {
            Said::CannotAuthenticate => "could not authenticate to its master (masterauth)",
            Said::CopyFailed => "had failed in a full resync",
            _ => "had started",
        };
        Some(format!(
            " It {cause} at {}, and no line shows a sync after that.",
            self.time(setback)
        ))
    }
}
