//! Names that worlds had in earlier versions. Programs that use them still compile.

#![allow(deprecated, reason = "this file keeps the old names")]

use super::world::WorldKind;

#[deprecated(since = "0.4.0", note = "`Header::evidence` says what a run can show")]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Capabilities {
    pub deterministic: bool,
    pub power_off: bool,
    pub clock_jumps: bool,
    pub slow_disks: bool,
    pub degraded_links: bool,
    pub planted_bugs: bool,
    /// The largest cluster that runs in reasonable time.
    pub nodes: usize,
}

impl WorldKind {
    #[doc(hidden)]
    #[deprecated(since = "0.4.0", note = "`Header::evidence` says what a run can show")]
    #[must_use]
    pub const fn capabilities(self) -> Capabilities {
        Capabilities {
            deterministic: true,
            power_off: true,
            clock_jumps: true,
            slow_disks: true,
            degraded_links: true,
            planted_bugs: matches!(self, Self::Event | Self::Turmoil),
            nodes: if matches!(self, Self::Event) {
                1000
            } else {
                100
            },
        }
    }
}
