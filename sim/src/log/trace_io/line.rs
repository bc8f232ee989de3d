//! A line of a saved log: a record, and for an operation what it returned.

use serde::{Deserialize, Deserializer, Serialize};

use crate::log::reads::{Read, Reads};
use crate::log::refusals::{ErrorCode, Refusal, Refusals};
use crate::log::trace::{Event, Record};

/// `E` is an [`Event`], or a reference to one.
#[derive(Serialize, Deserialize)]
pub(super) struct Line<E> {
    at_us: u64,
    #[serde(flatten)]
    event: E,
    #[serde(
        default,
        deserialize_with = "present",
        skip_serializing_if = "Option::is_none"
    )]
    returned: Option<Returned>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    refusal: Option<ErrorCode>,
}

/// See [`Read::returned`].
#[derive(Clone, Copy, Serialize, Deserialize)]
struct Returned(Option<u64>);

/// By itself, serde would read `null` as a missing field.
fn present<'de, D: Deserializer<'de>>(field: D) -> Result<Option<Returned>, D::Error> {
    Returned::deserialize(field).map(Some)
}

impl<'a> Line<&'a Event> {
    /// `None` for the list of reads, whose entries are in the other lines.
    pub(super) fn of(
        record: &'a Record,
        reads: &mut Reads<'_>,
        refusals: &mut Refusals<'_>,
    ) -> Option<Self> {
        let mut returned = None;
        let mut refusal = None;
        if let Event::Operation(operation) = &record.event {
            returned = reads.take(operation).map(|read| Returned(read.returned));
            refusal = refusals.take(operation);
        }
        record.event.reads().is_none().then_some(Self {
            at_us: record.at_us,
            event: &record.event,
            returned,
            refusal,
        })
    }
}

impl Line<Event> {
    pub(super) fn read(&self) -> Option<Read> {
        let Event::Operation(operation) = &self.event else {
            return None;
        };
        Some(Read {
            client: operation.client,
            number: operation.number,
            returned: self.returned?.0,
        })
    }

    pub(super) fn refusal(&self) -> Option<Refusal> {
        let Event::Operation(operation) = &self.event else {
            return None;
        };
        Some(Refusal::of(operation, self.refusal?))
    }

    pub(super) fn into_record(mut self) -> Record {
        self.event.fill_old_names();
        Record {
            at_us: self.at_us,
            event: self.event,
        }
    }
}
