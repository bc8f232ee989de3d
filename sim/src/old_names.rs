//! Names that the event log and the checkers had in version 0.1. Programs that use them still compile.

#![allow(deprecated, reason = "this file keeps the old names")]

use crate::judge::checkers::{Findings, Invariant, LossLedger, SlotCoverage};
use crate::log::trace::{Event, FaultKind, FaultTargets};
use crate::scenario::weather::WeatherKind;

#[deprecated(since = "0.2.0", note = "is now called `Invariant`")]
pub type Code = Invariant;

#[deprecated(since = "0.2.0", note = "is now called `LossLedger`")]
pub type Ledger = LossLedger;

#[deprecated(since = "0.2.0", note = "is now called `SlotCoverage`")]
pub type Exposure = SlotCoverage;

#[deprecated(since = "0.2.0", note = "is now called `FaultTargets`")]
pub type Touched = FaultTargets;

impl FaultTargets {
    #[doc(hidden)]
    #[deprecated(since = "0.2.0", note = "is now called `is_empty`")]
    #[must_use]
    pub const fn is_nothing(&self) -> bool {
        self.is_empty()
    }
}

impl Event {
    /// The fault of a step begins.
    #[must_use]
    pub fn fault_began(step: u16, fault: FaultKind, targets: FaultTargets) -> Self {
        Self::FaultBegan {
            step,
            fault,
            touched: Box::new(targets.clone()),
            targets: Box::new(targets),
        }
    }

    /// A fault of the weather begins.
    #[must_use]
    pub fn weather_began(
        weather: u32,
        kind: WeatherKind,
        fault: FaultKind,
        lasts_us: u64,
        targets: FaultTargets,
    ) -> Self {
        Self::WeatherBegan {
            weather,
            kind,
            fault,
            lasts_us,
            touched: Box::new(targets.clone()),
            targets: Box::new(targets),
        }
    }

    /// Fills the fields with an old name, which a saved log does not have.
    pub(crate) fn fill_old_names(&mut self) {
        if let Self::FaultBegan {
            targets, touched, ..
        }
        | Self::WeatherBegan {
            targets, touched, ..
        } = self
        {
            touched.clone_from(targets);
        }
    }
}

impl Findings {
    pub(crate) fn set_coverage(&mut self, coverage: SlotCoverage) {
        self.exposure = coverage.clone();
        self.coverage = coverage;
    }
}
