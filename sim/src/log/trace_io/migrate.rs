//! Reads an event log of an older version, and gives it today's form.
//!
//! | up to version | the log |
//! | --- | --- |
//! | 1 | has no versions of the data, and no number of its simulation |
//! | 2 | does not list its evidence |
//! | 8 | has some limits, their subjects and the numbers of its steps in its first records. It lists a step with `expect = "any"` twice, and no limit once more for each program. Its attempts say what a run without faults has shown |

use std::collections::BTreeSet;
use std::io::BufRead;

use serde::Deserialize;

use super::{Lines, TraceError};
use crate::log::attempt::{Attempt, Shortfall};
use crate::log::trace::{
    Event, Evidence, Header, LIVE_WORLD, Record, SCHEMA_VERSION, StepNumbers, Trace,
};
use crate::scenario::subject::Subject;
use crate::scenario::{Expectation, Expected, StepExpectation};

const LAST_WITHOUT_EVIDENCE: u32 = 2;

const NOT_IN_VERSION_1: [Evidence; 5] = [
    Evidence::Contact,
    Evidence::TablesAtStart,
    Evidence::Service,
    Evidence::FinalState,
    Evidence::DataVersions,
];

/// A record that belongs into the header.
#[derive(Deserialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
enum HeaderLine {
    Limit(Expectation),
    /// `limit` is the text of the limit.
    Subject {
        limit: String,
        subject: Subject,
    },
    Steps {
        numbers: StepNumbers,
    },
    RanWithoutFaults,
}

/// What a later run without faults has added to the record of an attempt or a silence.
#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Compared {
    without_faults: Option<WithoutFaults>,
    /// A kind of command that never began.
    prevented: Option<Box<str>>,
    #[serde(default)]
    is_usual: bool,
}

#[derive(Deserialize, PartialEq)]
#[serde(rename_all = "kebab-case")]
enum WithoutFaults {
    GoesOn,
    Ends,
    TooRare,
    Replaced,
}

impl Compared {
    fn apply(self, record: &mut Record) -> Option<Event> {
        if self.is_usual {
            record.event = Event::MovedToHeader;
        }
        let Event::Attempt(attempt) = &mut record.event else {
            return None;
        };
        attempt.is_last_needed = matches!(
            self.without_faults,
            Some(WithoutFaults::Ends | WithoutFaults::Replaced)
        );
        let has_stopped = self.without_faults == Some(WithoutFaults::GoesOn);
        Some(Event::Shortfall(Box::new(Shortfall {
            client: attempt.client,
            kind: self
                .prevented
                .or(has_stopped.then(|| attempt.command.clone()))?,
            shard: None,
            is_proved: true,
            success_us: Some(record.at_us),
            per_hour: None,
            last: Some(Attempt::clone(attempt)),
        })))
    }
}

/// `lines` has read the header.
pub(super) fn read(
    mut header: Header,
    lines: &mut Lines<impl BufRead>,
) -> Result<Trace, TraceError> {
    let (mut records, mut shortfalls) = (Vec::new(), Vec::new());
    while lines.advance()? {
        let record = lines.parse("record").or_else(|error| {
            let line: HeaderLine = lines.parse("record").map_err(|_| error)?;
            line.move_to(&mut header);
            let event = Event::MovedToHeader;
            Ok(Record { at_us: 0, event })
        });
        let mut record = record?;
        if matches!(record.event, Event::Attempt(_) | Event::Silence(_)) {
            shortfalls.extend(lines.parse::<Compared>("record")?.apply(&mut record));
        }
        records.push(record);
    }
    if let Some(expected) = &mut header.expected {
        join_steps_with_both_outcomes(expected);
        if header.clients.iter().any(|client| client.must_work) {
            let limits = expected.limits.iter();
            let of_programs: Vec<_> = limits.filter_map(Expectation::for_each_program).collect();
            expected.limits.extend(of_programs);
        }
    }
    if header.schema_version <= LAST_WITHOUT_EVIDENCE {
        header.evidence = evidence(&header, &records);
    }
    header.schema_version = SCHEMA_VERSION;
    let mut trace = Trace { header, records };
    trace.add_after_load(shortfalls);
    Ok(trace)
}

impl HeaderLine {
    fn move_to(self, header: &mut Header) {
        let limits = &mut header.expected.get_or_insert_default().limits;
        match self {
            Self::Limit(limit) => limits.push(limit),
            Self::Subject {
                limit: text,
                subject,
            } => {
                for limit in limits.iter_mut().filter(|limit| limit.text == text) {
                    limit.subject = subject.clone();
                }
            }
            Self::Steps { numbers } => header.step_numbers = numbers,
            Self::RanWithoutFaults => {}
        }
    }
}

fn join_steps_with_both_outcomes(expected: &mut Expected) {
    expected.steps.dedup_by(|second, first| {
        let is_same_step = first.step == second.step;
        if is_same_step {
            first.expect = StepExpectation::Any;
        }
        is_same_step
    });
}

fn evidence(header: &Header, records: &[Record]) -> BTreeSet<Evidence> {
    if header.world == LIVE_WORLD {
        return Evidence::OF_LOG_FILES.iter().copied().collect();
    }
    let mut kinds: BTreeSet<Evidence> = Evidence::ALL.iter().copied().collect();
    kinds.remove(&Evidence::Packets);
    if header.simulation.is_none() {
        kinds.retain(|kind| !NOT_IN_VERSION_1.contains(kind));
        // 0.2 compared replicas and 0.1 did not, but their headers are alike.
        let differs = |record: &Record| matches!(record.event, Event::ReplicaDiffers { .. });
        if !records.iter().any(differs) {
            kinds.remove(&Evidence::ReplicaContents);
        }
    }
    kinds
}

impl Header {
    /// Whether 0.1 or 0.2 has recorded this run.
    pub(crate) fn is_from_version_1(&self) -> bool {
        self.simulation.is_none() && self.has(Evidence::Drill) && !self.has(Evidence::DataVersions)
    }
}
