//! Names that the event log had in earlier versions. Programs that use them still compile.

#![allow(deprecated, reason = "this file keeps the old names")]

use crate::log::trace::{Event, Evidence, FaultKind, FaultTargets, Header};
use crate::scenario::weather::WeatherKind;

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

impl Header {
    #[doc(hidden)]
    #[deprecated(since = "0.4.0", note = "ask `has` for the evidence that you need")]
    #[must_use]
    pub fn is_live(&self) -> bool {
        !self.has(Evidence::Drill)
    }

    #[doc(hidden)]
    #[deprecated(since = "0.4.0", note = "ask `has` for the evidence that you need")]
    #[must_use]
    pub fn records_service_and_contact(&self) -> bool {
        self.has(Evidence::Service) && self.has(Evidence::Contact)
    }
}
