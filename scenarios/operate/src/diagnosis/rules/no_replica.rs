//! ## no-replica
//!
//! A master has no replica, so its slots are down whenever it is. Its files are the only other copy of its keys. Do not count
//! on the spare replica of another master: it may never migrate to a master that has had no replica.

use redrill_reports::diagnostics::{Diagnostic, codes, sentence};
use redrill_sim::judge::cluster_state::Obstacle;

use crate::diagnosis::absence::Absence;
use crate::diagnosis::harm::{Blamed, Weakness};
use crate::diagnosis::phrases::problem;

pub(crate) const WEAKNESS: Weakness = Weakness {
    describe,
    remedy: "Give each master a replica on another host",
};

pub(crate) fn blamed(absence: &Absence<'_>) -> Vec<usize> {
    let has_none =
        |master: &usize| absence.state.lack_of_heirs(*master) == Ok(Some(Obstacle::NoReplica));
    absence.masters().filter(has_none).collect()
}

fn describe(blamed: &Blamed<'_>) -> Diagnostic {
    if blamed.nodes.len() == blamed.cluster.state.owners().count() {
        return problem(codes::NO_REPLICA, "No master has a replica");
    }
    problem(
        codes::NO_REPLICA,
        sentence!("There is no replica for {}", blamed.names()),
    )
}
