//! ## save-failed
//!
//! A server could not write a snapshot or its append-only file. With default settings, a master then refuses writes with
//! MISCONF. The usual reasons are a full disk, permissions, and too little memory for the fork.
//!
//! Do not restart the node before a save has worked: its files lack the latest writes. When the cause is removed, send
//! `BGSAVE`, because the next save point can be an hour away.

// `timeline/saves_and_syncs.rs` finds how long the saves failed, and `wording/save_and_sync_lines.rs` has that sentence.

use redrill_reports::diagnostics::{Diagnostic, NextStep};
use redrill_sim::server_lines::words::Said;

use super::codes;
use crate::incident::timeline::analysis::Analysis;
use crate::incident::wording::merged_lines::Statement;

impl Analysis {
    pub(crate) fn save_failed(&self, statement: &Statement) -> Option<Diagnostic> {
        let has_failed = matches!(
            statement.said(),
            Said::SaveFailed { .. } | Said::CannotSave | Said::AofFails
        );
        let caution =
            "Do not restart a node whose saves still fail: its files lack the latest writes.";
        let action = if matches!(statement.said(), Said::AofFails) {
            "Check the free disk space and the permissions"
        } else {
            "Check the free disk space, the permissions, and the memory for a fork. If saves still fail, send BGSAVE when that is repaired"
        };
        has_failed.then(|| {
            self.stated(codes::SAVE_FAILED, statement)
                .cautions([caution])
                .next(NextStep::new(action))
        })
    }
}
