//! Caveats: reasons why a run that has missed no limit still does not prove its limits.
//!
//! A gate reads one bit, so a warning beside a PASS reaches nobody. Each warning about a drill and each note about a run
//! therefore has a [`Bearing`]. If it weakens the result, the run does not pass unless the drill accepts its kind.

use serde::{Deserialize, Serialize};

/// What a warning or a note means for the verdict.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Bearing {
    /// The run has the effect that it names, and the limits judge that.
    Judged,
    /// It describes the input, all of which the run has simulated.
    Describes,
    Weakens(CaveatKind),
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Caveat {
    pub kind: CaveatKind,
    /// One or more sentences.
    pub words: String,
}

/// The values of `accept` in a drill.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CaveatKind {
    CommandCost,
    DataAboveMaxmemory,
    LostClients,
    OpenOutages,
    ShortFaults,
    SkippedSteps,
    SystemCalls,
    UnknownServer,
    UnknownZones,
    IgnoredSettings,
    PodFeatures,
    UncheckedWrites,
    UnknownNodeTimeout,
    UnknownValues,
    UnusedWeather,
}

impl CaveatKind {
    pub const ALL: [Self; 15] = [
        Self::CommandCost,
        Self::DataAboveMaxmemory,
        Self::LostClients,
        Self::OpenOutages,
        Self::ShortFaults,
        Self::SkippedSteps,
        Self::SystemCalls,
        Self::UnknownServer,
        Self::UnknownZones,
        Self::IgnoredSettings,
        Self::PodFeatures,
        Self::UncheckedWrites,
        Self::UnknownNodeTimeout,
        Self::UnknownValues,
        Self::UnusedWeather,
    ];

    /// As in a drill.
    #[must_use]
    pub const fn word(self) -> &'static str {
        match self {
            Self::CommandCost => "command-cost",
            Self::DataAboveMaxmemory => "data-above-maxmemory",
            Self::LostClients => "lost-clients",
            Self::OpenOutages => "open-outages",
            Self::ShortFaults => "short-faults",
            Self::SkippedSteps => "skipped-steps",
            Self::SystemCalls => "system-calls",
            Self::UnknownServer => "unknown-server",
            Self::UnknownZones => "unknown-zones",
            Self::IgnoredSettings => "ignored-settings",
            Self::PodFeatures => "pod-features",
            Self::UncheckedWrites => "unchecked-writes",
            Self::UnknownNodeTimeout => "unknown-node-timeout",
            Self::UnknownValues => "unknown-values",
            Self::UnusedWeather => "unused-weather",
        }
    }

    /// Whether it matters only beside a limit of the user. Such a caveat says that the real cluster may be another one than
    /// that of the run. Without a limit, the drill claims nothing about it.
    pub(super) const fn needs_limit(self) -> bool {
        match self {
            Self::CommandCost
            | Self::DataAboveMaxmemory
            | Self::LostClients
            | Self::OpenOutages
            | Self::ShortFaults
            | Self::SkippedSteps
            | Self::SystemCalls
            | Self::UnknownServer
            | Self::UnknownZones => false,
            Self::IgnoredSettings
            | Self::PodFeatures
            | Self::UncheckedWrites
            | Self::UnknownNodeTimeout
            | Self::UnknownValues
            | Self::UnusedWeather => true,
        }
    }
}
