//! [`Measure`], the released view of [`AnyMeasure`], and where a drill and its log keep limits for later measures.

use super::names::view;
use crate::log::hidden_event::HiddenEvent;
use crate::log::trace::{Record, Trace};
use crate::scenario::{AnyMeasure, Expectation, Per, Scenario, Unit};

view! {
    /// What a run measures, if release 0.5 had it. [`AnyMeasure`] has all.
    #[derive(PartialOrd, Ord)]
    pub enum Measure of AnyMeasure {
        FailoverTime, DetectionTime, AgreementTime, ElectionDelay, VoteTime, ConvergenceTime, CatchUpTime, WriteGap,
        ReadGap, WriteUnavailability, ReadUnavailability, CoverageGap, LostAckedWrites, FalseFailovers, Failovers,
        Mistakes, MistakeTime, FailedOperations, LatencyP99, DualMasterTime, BusBandwidth,
    }
}

impl Measure {
    /// In the order of the reference in `docs/reference/drills.md`.
    pub const ALL: [Self; 21] = Self::CASES;

    /// Its keyword in a drill.
    #[must_use]
    pub const fn name(self) -> &'static str {
        self.open().name()
    }

    /// What it is, in the words of reports.
    #[must_use]
    pub const fn meaning(self) -> &'static str {
        self.open().meaning()
    }

    #[must_use]
    pub const fn unit(self) -> Unit {
        self.open().unit()
    }

    #[must_use]
    pub const fn per(self) -> Per {
        self.open().per()
    }

    /// Whether the values of several runs can be added. Only such a measure has a rate per day.
    #[must_use]
    pub const fn adds_up(self) -> bool {
        self.open().adds_up()
    }
}

impl PartialEq<Measure> for AnyMeasure {
    fn eq(&self, other: &Measure) -> bool {
        *self == other.open()
    }
}

impl<M> Expectation<M> {
    fn about<N>(&self, measure: N) -> Expectation<N> {
        Expectation {
            measure,
            statistic: self.statistic,
            comparison: self.comparison,
            bound: self.bound,
            text: self.text.clone(),
            line: self.line,
        }
    }
}

impl Expectation {
    #[doc(hidden)]
    #[must_use]
    pub fn open(&self) -> Expectation<AnyMeasure> {
        self.about(self.measure.open())
    }
}

impl Scenario {
    /// [`Self::expectations`], and then the limits for measures that are newer than release 0.5.
    #[must_use]
    pub fn all_expectations(&self) -> Vec<Expectation<AnyMeasure>> {
        let released = self.expectations.iter().map(Expectation::open);
        let later = self.deployment.annex.later_limits.iter().cloned();
        released.chain(later).collect()
    }

    /// Replaces all limits.
    pub fn set_expectations(&mut self, limits: &[Expectation<AnyMeasure>]) {
        self.expectations.clear();
        self.deployment.annex.later_limits.clear();
        for limit in limits {
            match limit.measure.released() {
                Some(measure) => self.expectations.push(limit.about(measure)),
                None => self.deployment.annex.later_limits.push(limit.clone()),
            }
        }
    }

    /// Puts the limits that the header of a log cannot name before its first record, then the subjects of all, and the numbers of the steps.
    pub(crate) fn add_later_limits(&self, records: &mut Vec<Record>) {
        let annex = &self.deployment.annex;
        let limits = annex.later_limits.iter().cloned().map(HiddenEvent::Limit);
        let subjects = annex
            .subjects
            .clone()
            .into_iter()
            .map(|(limit, subject)| HiddenEvent::Subject { limit, subject });
        records.splice(
            ..0,
            limits
                .chain(subjects)
                .chain(self.step_numbers())
                .map(|event| Record {
                    at_us: 0,
                    event: event.into(),
                }),
        );
    }
}

impl Trace {
    /// The limits that the header cannot name.
    #[doc(hidden)]
    pub fn later_limits(&self) -> impl Iterator<Item = &Expectation<AnyMeasure>> {
        self.records.iter().map_while(|record| {
            let HiddenEvent::Limit(limit) = record.event.hidden()? else {
                return None;
            };
            Some(limit)
        })
    }

    /// The limits of the drill that wrote this log.
    #[must_use]
    pub fn all_expectations(&self) -> Vec<Expectation<AnyMeasure>> {
        let released = self
            .header
            .expected
            .iter()
            .flat_map(|expected| &expected.limits);
        let later = self.later_limits().cloned();
        released.map(Expectation::open).chain(later).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_released_measure_has_the_keyword_of_the_open_list_in_json() {
        for measure in Measure::ALL {
            assert_eq!(serde_json::json!(measure), measure.name());
        }
    }

    /// Yearly rates come from `Harm` in `reports`, which is released and has no hidden part.
    #[test]
    fn only_a_released_measure_has_a_rate() {
        for measure in AnyMeasure::ALL {
            assert!(measure.released().is_some() || !measure.adds_up());
        }
    }
}
