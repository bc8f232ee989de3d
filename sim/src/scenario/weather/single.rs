//! Single faults of the weather, each with its time and place.

use super::PauseCause;
use crate::scenario::hosts::NodeNumber;

/// Faults in addition to the random weather.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Extra {
    /// Times count from the start of the weather.
    pub faults: Vec<WeatherFault>,
    /// When the weather starts, after the cluster has formed. Until then pings settle into their
    /// usual rhythm.
    pub starts_us: u64,
    /// Random faults begin only in this time after the start of the weather; `None`: until the end.
    pub window_us: Option<u64>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct WeatherFault {
    /// Microseconds after the cluster has formed.
    pub at_us: u64,
    /// Length in microseconds.
    pub lasts_us: u64,
    pub action: WeatherAction,
}

/// What a weather fault does. `spell`, `pause`, `outage`, `crash` and `fault` are indexes into the
/// lists of [`super::Weather`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum WeatherAction {
    /// Links become slow or lose segments.
    Spell {
        spell: u16,
        /// The host with these links, for [`super::SpellLinks::OfEach`].
        node: Option<NodeNumber>,
        /// Added one-way latency.
        delay_us: u64,
    },
    /// A process or a disk is paused.
    Pause {
        cause: PauseCause,
        /// `None` for a recorded pause. Those happen whatever role the node has.
        pause: Option<u16>,
        node: NodeNumber,
    },
    /// A zone becomes unavailable.
    ZoneOutage {
        outage: u16,
        /// Index of the zone.
        zone: u16,
    },
    /// A process or a host crashes.
    Crash { crash: u16, node: NodeNumber },
    /// Links change as recorded. One action covers all measurements of the same time.
    Links {
        /// Index of the first one in [`super::Weather::recorded_links`].
        first: u32,
        count: u32,
    },
    /// The action of a step.
    Fault {
        fault: u16,
        /// Decides which hosts selectors such as `one` choose.
        choice: u32,
    },
}
