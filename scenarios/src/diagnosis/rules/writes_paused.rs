//! ## writes-paused
//!
//! A master of Valkey reports that its clients are paused: by `CLIENT PAUSE`, a manual failover or a shutdown. The last two
//! end within seconds. `CLIENT UNPAUSE` ends a pause of writes. Redis does not show a pause in `INFO`, so redrill misses it there.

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
        "See paused_reason in INFO. CLIENT UNPAUSE ends a CLIENT PAUSE",
    )))
}
