//! ## shard-in-one-zone
//!
//! A master and all its replicas share a zone. If the zone fails, no node can take over. Give each shard a replica in
//! another zone.

use redrill_reports::diagnostics::{Diagnostic, codes};

use super::shard_on_one_host::{blamed_at, describe_at};
use crate::diagnosis::absence::Absence;
use crate::diagnosis::harm::{Blamed, Level, Weakness};

pub(crate) const WEAKNESS: Weakness = Weakness {
    describe,
    remedy: "Give each master a replica in another zone",
};

pub(crate) fn blamed(absence: &Absence<'_>) -> Vec<usize> {
    blamed_at(Level::Zone, absence)
}

fn describe(blamed: &Blamed<'_>) -> Diagnostic {
    describe_at(codes::SHARD_IN_ONE_ZONE, Level::Zone, blamed)
}
