//! ## node-busy
//!
//! A script or function has run for longer than `busy-reply-threshold`. The node answers `BUSY` to clients, but still serves the
//! cluster bus, so no failover follows. `SCRIPT KILL` or `FUNCTION KILL` ends a script that has not written yet. Otherwise only
//! `SHUTDOWN NOSAVE` does, which loses what is neither saved nor replicated.

use redrill_reports::diagnostics::{Diagnostic, NextStep, Sentence, codes, sentence};
use redrill_sim::judge::cluster_state::Refusal;

use crate::diagnosis::replies::Replies;

const IF_IT_HAS_WRITTEN: &str = "If the script has written, only SHUTDOWN NOSAVE ends it. Then start the node only after a replica has taken over.";

pub(crate) fn find(replies: &Replies<'_>) -> Option<Diagnostic> {
    let found = replies.with_sign(
        codes::NODE_BUSY,
        "A script blocks",
        Refusal::BusyScript,
        |answers| answers.is_busy,
    )?;
    let mut nodes = replies.imported.iter().flat_map(|imported| &imported.nodes);
    let first = nodes.find(|named| found.nodes.contains(&Sentence::node(&named.name)));
    let step = sentence!(
        "Send SCRIPT KILL or FUNCTION KILL to {}",
        first.map_or("that node".into(), |named| named.with_address())
    );
    Some(
        found
            .consequence("Clients get BUSY, and no failover follows.")
            .cautions([IF_IT_HAS_WRITTEN])
            .next(NextStep::new(step)),
    )
}
