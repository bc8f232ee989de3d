//! ## writes-paused
//!
//! A master holds back all writes: because of `CLIENT PAUSE`, a manual failover, a shutdown, or the end of an atomic slot
//! migration. All but the first end within seconds. `CLIENT UNPAUSE` ends a pause of writes, but first find out who has sent it:
//! a backup or a switchover may rely on it.
//!
//! Valkey 8.1 and later show a pause in `INFO`. Other servers get a `PFCOUNT` of a key that does not exist, which only reads
//! but waits like a write. So redrill needs their address, and a user who may send that.

use redrill_reports::diagnostics::{Diagnostic, NextStep, codes};
use redrill_sim::judge::cluster_state::Refusal;

use crate::diagnosis::replies::Replies;
use crate::import::read::answers::NodeAnswers;

pub(crate) fn find(replies: &Replies<'_>) -> Option<Diagnostic> {
    let found = replies.with_sign(
        codes::WRITES_PAUSED,
        "Clients are paused on",
        Refusal::Pause,
        NodeAnswers::is_paused,
    )?;
    Some(found.next(NextStep::new(
        "If no failover, shutdown or backup needs the pause, end it with CLIENT UNPAUSE",
    )))
}
