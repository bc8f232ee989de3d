//! ## save-fails
//!
//! The last snapshot, or the last write to the append-only file, has failed. A master then refuses writes with `MISCONF`;
//! for snapshots, only with save points and `stop-writes-on-bgsave-error yes`. No failover follows, because it still
//! answers. Check the free disk space, the rights on `dir`, and the memory for a fork.

use redrill_reports::diagnostics::{Diagnostic, NextStep, codes};
use redrill_sim::judge::cluster_state::Refusal;

use crate::diagnosis::replies::Replies;
use crate::import::read::answers::NodeAnswers;

pub(crate) fn find(replies: &Replies<'_>) -> Option<Diagnostic> {
    let found = replies.with_sign(
        codes::SAVE_FAILS,
        "The last write to the disk failed on",
        Refusal::FailedSave,
        NodeAnswers::cannot_save,
    )?;
    Some(
        found
            .evidence(["INFO has rdb_last_bgsave_status:err or aof_last_write_status:err."])
            .consequence("By default, a master then refuses writes (MISCONF).")
            .cautions(["Do not restart such a node: its files lack the latest writes."])
            .next(NextStep::new(
                "Read the error in its log, and check its disk and free memory",
            )),
    )
}
