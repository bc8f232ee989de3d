//! ## majority-in-one-zone
//!
//! Without one zone, at most half of the masters are left, so no replica can win an election. With two zones, no placement
//! prevents that. Add a third one, or keep the rehearsal's script for a takeover by hand.

use redrill_reports::diagnostics::{Diagnostic, codes};

use super::majority_on_one_host::{blamed_at, describe_at};
use crate::diagnosis::absence::Absence;
use crate::diagnosis::harm::{Blamed, Level, Weakness};

pub(crate) const WEAKNESS: Weakness = Weakness {
    describe,
    remedy: "Spread the masters over at least three zones",
};

pub(crate) fn blamed(absence: &Absence<'_>) -> Vec<usize> {
    blamed_at(Level::Zone, absence)
}

fn describe(blamed: &Blamed<'_>) -> Diagnostic {
    describe_at(codes::MAJORITY_IN_ONE_ZONE, Level::Zone, blamed)
}
