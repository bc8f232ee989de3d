//! The open list of events. [`Event`](super::trace::Event) is released, so each new event goes here.

use serde::{Deserialize, Serialize};

use super::reads::Read;
use super::refusals::Refusal;
use super::supervised::Supervised;
use super::trace::{
    ClientNumber, NodeNumber, VERSION_WITH_LATER_LIMITS, VERSION_WITH_STEP_NUMBERS,
    VERSION_WITH_SUBJECTS, VERSION_WITH_SUPERVISORS, VERSION_WITHOUT_PROGRAMS,
};
pub use crate::released::step_numbers::StepNumbers;
use crate::scenario::subject::Subject;
use crate::scenario::{AnyMeasure, Expectation};

/// An event that the Rust API does not show. In a saved log, its line looks like any other.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub enum HiddenEvent {
    /// A supervisor has seen or done something.
    Supervised(Supervised),
    /// A limit of `[expect]` that the header cannot name, because its measure is newer than release 0.5.
    Limit(Expectation<AnyMeasure>),
    /// What the limit with this text is about.
    Subject { limit: String, subject: Subject },
    /// What all reads returned, and the codes of errors. It has no line of its own, see [`super::reads`].
    Replies {
        reads: Vec<Read>,
        refusals: Vec<Refusal>,
    },
    /// The end of the drill has killed a program that ends by itself at this time of a longer drill without faults.
    EndsByItself { client: ClientNumber, after_us: u64 },
    /// A replica that differs from its master has another number of keys outside database 0.
    DatabasesDiffer { replica: NodeNumber },
    /// The ends of the one-way fault of the bus port that has just begun. They keep their contact, so no other record has them.
    BusPortBlocked {
        from: Vec<NodeNumber>,
        to: Vec<NodeNumber>,
    },
    /// The step that has just begun delays all that these nodes send to those.
    Delayed {
        from: Vec<NodeNumber>,
        to: Vec<NodeNumber>,
        delay_us: u64,
    },
    /// How the drill file numbers the steps.
    Steps { numbers: StepNumbers },
}

impl HiddenEvent {
    /// The first version of the log that may have it. Releases that read only older versions would fail on its line.
    pub(crate) const fn schema_version(&self) -> u32 {
        match self {
            Self::Supervised(_) => VERSION_WITH_SUPERVISORS,
            Self::Limit(limit) if matches!(limit.measure, AnyMeasure::RepeatedWrites) => {
                VERSION_WITH_SUBJECTS
            }
            Self::Limit(_) | Self::EndsByItself { .. } | Self::DatabasesDiffer { .. } => {
                VERSION_WITH_LATER_LIMITS
            }
            Self::Subject { .. } | Self::BusPortBlocked { .. } => VERSION_WITH_SUBJECTS,
            Self::Delayed { .. } | Self::Steps { .. } => VERSION_WITH_STEP_NUMBERS,
            Self::Replies { .. } => VERSION_WITHOUT_PROGRAMS,
        }
    }

    /// Whether it is part of the trace hash.
    pub(super) const fn is_hashed(&self) -> bool {
        match self {
            Self::Supervised(_) | Self::DatabasesDiffer { .. } => true,
            // The hash says what happened in this run, not what was expected.
            Self::Limit(_)
            | Self::Subject { .. }
            | Self::EndsByItself { .. }
            | Self::Steps { .. } => false,
            // The words of the fault say the same.
            Self::BusPortBlocked { .. } | Self::Delayed { .. } => false,
            // Releases that ignore the values must get the same hash from a saved log.
            Self::Replies { .. } => false,
        }
    }
}
