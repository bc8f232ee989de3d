//! ## failover-disabled
//!
//! The replicas that could take over have `cluster-replica-no-failover yes`. That may be on purpose, for example in a
//! second data centre, or left over from an interrupted plan.

use redrill_reports::diagnostics::{Diagnostic, codes, sentence};
use redrill_sim::judge::cluster_state::Unfit;
use redrill_sim::succession::Refusal;

use crate::diagnosis::absence::Absence;
use crate::diagnosis::harm::{Blamed, Weakness};
use crate::diagnosis::phrases::problem;

pub(crate) const WEAKNESS: Weakness = Weakness {
    describe,
    remedy: "Ask why it is set, and then set it to no",
};

pub(crate) fn blamed(absence: &Absence<'_>) -> Vec<usize> {
    let barred = Ok(Some(Unfit::Barred(Refusal::NotAllowed)));
    absence
        .unfit_replicas()
        .filter(|replica| absence.state.unfit(*replica) == barred)
        .collect()
}

fn describe(blamed: &Blamed<'_>) -> Diagnostic {
    problem(
        codes::FAILOVER_DISABLED,
        sentence!(
            "cluster-replica-no-failover bars {} from elections",
            blamed.names()
        ),
    )
}
