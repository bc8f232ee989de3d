//! The open list of events. [`Event`](super::trace::Event) is released, so each new event goes here.

use serde::{Deserialize, Serialize};

use super::supervised::Supervised;

/// An event that the Rust API does not show. In a saved log, its line looks like any other.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
#[non_exhaustive]
pub enum HiddenEvent {
    /// A supervisor has seen or done something.
    Supervised(Supervised),
}

impl HiddenEvent {
    /// The first version of the log that may have it. Releases that read only older versions would fail on its line.
    pub(crate) const fn schema_version(&self) -> u32 {
        match self {
            Self::Supervised(_) => super::trace::VERSION_WITH_SUPERVISORS,
        }
    }

    /// Whether it is part of the trace hash.
    pub(super) const fn is_hashed(&self) -> bool {
        match self {
            Self::Supervised(_) => true,
        }
    }
}
