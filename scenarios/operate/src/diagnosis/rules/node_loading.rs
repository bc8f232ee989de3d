//! ## node-loading
//!
//! A node reads its data from the disk or from its master, and answers `LOADING` until it is done. Make sure that no probe
//! or supervisor restarts it meanwhile.

use redrill_reports::diagnostics::{Diagnostic, NextStep, codes};
use redrill_sim::judge::cluster_state::Refusal;

use crate::diagnosis::replies::Replies;
use crate::import::read::answers::NodeAnswers;

pub(crate) fn find(replies: &Replies<'_>) -> Option<Diagnostic> {
    let found = replies.with_sign(
        codes::NODE_LOADING,
        "The data are still loading on",
        Refusal::Loading,
        NodeAnswers::is_loading,
    )?;
    let step = "Wait: loading_eta_seconds in INFO says how long. A restart begins again";
    Some(
        found
            .consequence("Until that ends, a node answers LOADING.")
            .next(NextStep::new(step)),
    )
}
