//! Names that the checkers had in earlier versions. Programs that use them still compile.

#![allow(deprecated, reason = "this file keeps the old names")]

use super::{Findings, Invariant, LossLedger, SlotCoverage};

#[deprecated(since = "0.2.0", note = "is now called `Invariant`")]
pub type Code = Invariant;

#[deprecated(since = "0.2.0", note = "is now called `LossLedger`")]
pub type Ledger = LossLedger;

#[deprecated(since = "0.2.0", note = "is now called `SlotCoverage`")]
pub type Exposure = SlotCoverage;

impl Findings {
    pub(crate) fn set_coverage(&mut self, coverage: SlotCoverage) {
        self.exposure.coverage = coverage.clone();
        self.coverage = coverage;
    }
}
