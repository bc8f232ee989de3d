//! ## majority-on-one-host
//!
//! Without one host, at most half of the masters are left. No replica can then win an election, even if each shard has one
//! elsewhere. Often a manual failover is enough to move a master. Two hosts are never enough.

use redrill_reports::diagnostics::{Code, Diagnostic, codes, sentence};
use redrill_sim::judge::cluster_state::Quorum;

use crate::diagnosis::absence::Absence;
use crate::diagnosis::harm::{Blamed, Level, Weakness};
use crate::diagnosis::phrases::problem;

pub(crate) const WEAKNESS: Weakness = Weakness {
    describe,
    remedy: "Spread the masters over at least three hosts",
};

pub(crate) fn blamed(absence: &Absence<'_>) -> Vec<usize> {
    blamed_at(Level::Host, absence)
}

fn describe(blamed: &Blamed<'_>) -> Diagnostic {
    describe_at(codes::MAJORITY_ON_ONE_HOST, Level::Host, blamed)
}

pub(super) fn blamed_at(level: Level, absence: &Absence<'_>) -> Vec<usize> {
    let masters: Vec<usize> = absence.masters().collect();
    let is_lost = absence
        .state
        .quorum()
        .is_ok_and(|quorum| quorum.allows_failovers() && !quorum.is_met());
    if is_lost && masters.len() > 1 && absence.level(&masters) == level {
        masters
    } else {
        Vec::new()
    }
}

pub(super) fn describe_at(code: Code, level: Level, blamed: &Blamed<'_>) -> Diagnostic {
    let voters = blamed.cluster.state.owners().count();
    let (places, needed) = (blamed.by_place(level), Quorum::of(voters).needed());
    problem(code, format!("Too many masters share a {}", level.word())).evidence([sentence!(
        "{} A failover needs {needed} of the {voters} masters.",
        places
    )])
}
