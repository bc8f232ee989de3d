//! ## too-few-masters
//!
//! A failover needs the votes of more than half of the masters with slots. With one or two masters, that includes the
//! failed one. No plan adds a shard: add masters with `redis-cli --cluster add-node`, give them slots, and rehearse again.

use redrill_reports::diagnostics::{Diagnostic, codes, sentence};
use redrill_sim::judge::cluster_state::{Quorum, Role};

use crate::diagnosis::absence::Absence;
use crate::diagnosis::harm::{Blamed, Weakness};
use crate::diagnosis::phrases::problem;

pub(crate) const WEAKNESS: Weakness = Weakness {
    describe,
    remedy: "Give slots to at least three masters, with redis-cli --cluster",
};

pub(crate) fn blamed(absence: &Absence<'_>) -> Vec<usize> {
    let owners: Vec<usize> = absence.state.owners().collect();
    let are_too_few = !Quorum::of(owners.len()).allows_failovers();
    if are_too_few && absence.masters().next().is_some() {
        owners
    } else {
        Vec::new()
    }
}

fn describe(blamed: &Blamed<'_>) -> Diagnostic {
    let state = blamed.cluster.state;
    let masters = state.owners().count();
    let mut idle: Vec<usize> = (0..state.members.len()).collect();
    idle.retain(|node| state.members[*node].role == Role::Idle);
    let of_idle = sentence!(
        "Masters without slots do not vote: {}.",
        blamed.cluster.some_of(&idle)
    );
    problem(
        codes::TOO_FEW_MASTERS,
        format!("A failover needs three masters, and this cluster has {masters}"),
    )
    .evidence(["A replica needs the votes of a majority of the masters with slots."])
    .evidence((!idle.is_empty()).then_some(of_idle))
}
