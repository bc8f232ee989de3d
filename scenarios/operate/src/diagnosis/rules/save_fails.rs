//! ## save-fails
//!
//! The last snapshot, or the last write to the append-only file, has failed. A master then refuses writes with `MISCONF`;
//! for snapshots, only with save points and `stop-writes-on-bgsave-error yes`. No failover follows, because it still
//! answers. Check the free disk space, the rights on `dir`, and the memory for a fork.
//!
//! When the cause is removed, send `BGSAVE`. The master refuses writes until a snapshot has worked, and its next save point
//! can be an hour away. It retries a write to the append-only file by itself.

use redrill_reports::diagnostics::{Diagnostic, NextStep, codes, sentence};
use redrill_sim::judge::cluster_state::Refusal;

use crate::diagnosis::phrases::{problem, some_of};
use crate::diagnosis::replies::Replies;
use crate::import::facts::imported::Imported;
use crate::import::facts::logged::Logged;
use crate::import::read::answers::NodeAnswers;

const TITLE: &str = "The last write to the disk failed on";

pub(crate) fn find(replies: &Replies<'_>) -> Option<Diagnostic> {
    let in_info = replies.with_sign(
        codes::SAVE_FAILS,
        TITLE,
        Refusal::FailedSave,
        NodeAnswers::cannot_save,
    );
    let found = match in_info {
        Some(found) => {
            found.evidence(["INFO has rdb_last_bgsave_status:err or aof_last_write_status:err."])
        }
        None => in_logs(replies.imported?)?,
    };
    let takes_writes = replies.imported.is_some_and(|Imported { state, .. }| {
        state
            .owners()
            .all(|master| state.writes(master) == Ok(Ok(())))
    });
    let consequence = if takes_writes {
        "No master refuses writes because of this."
    } else {
        "By default, a master then refuses writes (MISCONF)."
    };
    let found = found
        .consequence(consequence)
        .cautions(["Do not restart such a node: its files lack the latest writes."])
        .next(NextStep::new(
            "Read the error in its log, and check its disk and free memory",
        ));
    Some(save(replies).into_iter().fold(found, Diagnostic::next))
}

/// `None` if only append-only files have failed.
fn save(replies: &Replies<'_>) -> Option<NextStep> {
    let mut all = replies.known.all_answers();
    let is_in_info = all.any(|answers| answers.field("rdb_last_bgsave_status") == Some("err"));
    (is_in_info || replies.imported.and_then(in_logs).is_some()).then(|| {
        NextStep::new("When that is repaired, send BGSAVE to each such node. The error lasts until a snapshot has worked")
    })
}

fn in_logs(imported: &Imported<'_>) -> Option<Diagnostic> {
    let known = imported.known;
    let names = imported.names_if(|named| {
        let answers = known.answers.get(&named.node.id);
        let status = answers.and_then(|answers| answers.field("rdb_last_bgsave_status"));
        known.has_logged(named.node.id, Logged::SaveFails) && !named.is_lost && status.is_none()
    })?;
    let found = problem(codes::SAVE_FAILS, sentence!("{TITLE} {}", some_of(&names)));
    Some(
        found
            .nodes(names)
            .evidence(["Its log has no later one that worked."]),
    )
}
