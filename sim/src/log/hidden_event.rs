//! The open list of events. [`Event`](super::trace::Event) is released, so each new event goes here.

use serde::{Deserialize, Serialize};

use super::reads::Read;
use super::refusals::Refusal;
use super::supervised::Supervised;
use super::trace::{
    ClientNumber, NodeNumber, Phase, Record, Trace, VERSION_WITH_LATER_LIMITS,
    VERSION_WITH_STEP_NUMBERS, VERSION_WITH_SUBJECTS, VERSION_WITH_SUPERVISORS,
    VERSION_WITHOUT_PROGRAMS,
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
    /// The test has said that this program has no end, and so no verdict to give.
    Endless { client: ClientNumber },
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
    /// A run without faults was made for this pause of a program.
    Silence(Silence),
    /// The programs have run once more, without faults.
    RanWithoutFaults,
    /// A process of a program has ended, and this was its last value. The test takes it out before the log is judged or saved.
    HandedOver { client: ClientNumber, json: String },
}

/// An unusually long time in which a program sent no write to a shard, or no read.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Silence {
    pub client: ClientNumber,
    /// That of its last command.
    pub slot: u16,
    pub is_write: bool,
    pub from_us: u64,
    pub to_us: u64,
    /// Whether it also pauses for so long without faults.
    pub is_usual: bool,
}

impl HiddenEvent {
    /// For what only another run or the test has shown.
    pub fn add_after_load(trace: &mut Trace, events: impl IntoIterator<Item = Self>) {
        let mut records = trace.records.iter();
        let Some(audit) = records.rposition(|record| record.event.begins(Phase::Audit)) else {
            return;
        };
        let at_us = trace.records[audit].at_us;
        let version = &mut trace.header.schema_version;
        let records = events.into_iter().map(|event| {
            *version = event.schema_version().max(*version);
            let event = event.into();
            Record { at_us, event }
        });
        let next = audit + 1;
        trace.records.splice(next..next, records);
    }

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
            Self::Delayed { .. }
            | Self::Steps { .. }
            | Self::Silence(_)
            | Self::Endless { .. }
            | Self::RanWithoutFaults => VERSION_WITH_STEP_NUMBERS,
            Self::Replies { .. } | Self::HandedOver { .. } => VERSION_WITHOUT_PROGRAMS,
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
            | Self::Silence(_)
            | Self::Endless { .. }
            | Self::RanWithoutFaults
            | Self::HandedOver { .. }
            | Self::Steps { .. } => false,
            // The words of the fault say the same.
            Self::BusPortBlocked { .. } | Self::Delayed { .. } => false,
            // Releases that ignore the values must get the same hash from a saved log.
            Self::Replies { .. } => false,
        }
    }
}
