//! What is compared of a run: its measures, and what happened in it.

use std::collections::{BTreeMap, BTreeSet};

use redrill_reports::measures::Measures;
use redrill_sim::checkers::{Verdict, check};
use redrill_sim::scenario::{Measure, Unit};
use redrill_sim::trace::Trace;

/// The phases of a failover in their order, and then what clients see. Latency is left out, because a real server
/// computes in no time.
const MEASURES: [Measure; 13] = [
    Measure::DetectionTime,
    Measure::AgreementTime,
    Measure::ElectionDelay,
    Measure::VoteTime,
    Measure::FailoverTime,
    Measure::ConvergenceTime,
    Measure::WriteGap,
    Measure::CoverageGap,
    Measure::DualMasterTime,
    Measure::FailedOperations,
    Measure::LostAckedWrites,
    Measure::Mistakes,
    Measure::Failovers,
];

/// Something in which the two kinds of node can differ.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Quantity {
    Measure(Measure),
    /// The share of the runs in which this happened.
    Event(String),
}

#[derive(Clone, Debug, Default)]
pub(super) struct Observation {
    pub(super) values: BTreeMap<Measure, Vec<f64>>,
    pub(super) events: BTreeSet<String>,
}

impl Observation {
    pub(super) fn of(trace: &Trace) -> Self {
        let findings = check(trace);
        let measures = Measures::of(trace, &findings);
        let known = |measure| {
            let values = measures.values(measure).into_iter();
            let values = values.filter(|it| !it.at_least || it.value > 0.0);
            (measure, values.map(|it| it.value).collect())
        };
        let broken = findings.broken().into_iter();
        let mut events: BTreeSet<String> = broken
            .map(|it| format!("{} was broken", it.label()))
            .collect();
        for failover in &measures.failovers {
            let event = format!("{} replaced {}", failover.promoted, failover.node);
            if !events.insert(event.clone()) {
                events.insert(event + " again");
            }
        }
        if findings.verdict() == Verdict::Unknown {
            events.insert("inconclusive".to_owned());
        }
        if measures.aftermath.as_ref().is_some_and(|it| it.is_down) {
            events.insert("down at the end".to_owned());
        }
        Self {
            values: MEASURES.into_iter().map(known).collect(),
            events,
        }
    }

    pub(super) fn not_formed() -> Self {
        Self {
            events: ["did not form".to_owned()].into(),
            ..Self::default()
        }
    }
}

impl Quantity {
    /// All measures, and the events of these runs.
    pub(super) fn all<'a>(runs: impl Iterator<Item = &'a Observation>) -> Vec<Self> {
        let events: BTreeSet<&String> = runs.flat_map(|run| &run.events).collect();
        let events = events.into_iter().cloned().map(Self::Event);
        Vec::from_iter(MEASURES.into_iter().map(Self::Measure).chain(events))
    }

    pub(super) fn name(&self) -> &str {
        match self {
            Self::Measure(measure) => measure.name(),
            Self::Event(event) => event,
        }
    }

    pub(super) const fn unit(&self) -> Unit {
        match self {
            Self::Measure(measure) => measure.unit(),
            Self::Event(_) => Unit::Share,
        }
    }
}

/// How far apart two values of a measure may be and still agree. Otherwise, enough seeds would make every difference
/// significant, such as the processor time that only built-in nodes take.
pub(super) fn tolerance(measure: Measure, median: f64) -> f64 {
    match measure.unit() {
        Unit::Time => 50.0 + 0.02 * median,
        Unit::Share => 0.005 + 0.05 * median,
        Unit::Number if measure == Measure::Failovers => 0.0,
        Unit::Number | Unit::ByteRate => 1.0 + 0.1 * median,
    }
}
