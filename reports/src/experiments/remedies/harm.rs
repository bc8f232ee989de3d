//! The harms of a run, and when a change has reduced or increased one.

use std::collections::BTreeMap;

use redrill_sim::scenario::{Measure, Unit};
use serde::Serialize;
use statrs::distribution::{Binomial, DiscreteCDF};

use crate::results::measures::Value;
use crate::results::summary::RunSummary;
use crate::text::short_time;

/// A change counts if it leaves at most this share of a harm.
const MOST_LEFT: f64 = 2.0 / 3.0;

/// The level of the sign test. Eight better runs and no worse one reach it.
const CHANCE: f64 = 0.005;

/// What a change can reduce.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Harm {
    /// The longest one.
    OutageMs,
    /// The longest one.
    WriteGapMs,
    LostWrites,
    FailedOperations,
    /// Those of a master that had only paused, or had not failed.
    FailoversWithoutCrash,
    /// 1 if a program or a script of the user has failed.
    FailedCode,
}

impl Harm {
    pub const ALL: [Self; 6] = [
        Self::OutageMs,
        Self::WriteGapMs,
        Self::LostWrites,
        Self::FailedOperations,
        Self::FailoversWithoutCrash,
        Self::FailedCode,
    ];

    #[must_use]
    pub fn of(self, summary: &RunSummary) -> Value {
        let Some(run) = &summary.measures else {
            return Value::at_least(0.0);
        };
        let highest = |measure: Measure| {
            let values = run.values(measure);
            Value {
                value: values.iter().map(|each| each.value).fold(0.0, f64::max),
                at_least: values.iter().any(|each| each.at_least)
                    || run.why_incomplete(measure).is_some(),
            }
        };
        match self {
            Self::OutageMs => highest(Measure::CoverageGap),
            Self::WriteGapMs => highest(Measure::WriteGap),
            Self::LostWrites => highest(Measure::LostAckedWrites),
            Self::FailedOperations => {
                Value::exact((run.operations.total - run.operations.ok) as f64)
            }
            Self::FailoversWithoutCrash => Value::exact(
                run.false_failovers
                    .max(run.replaced_after_pauses_ms.len() as u64) as f64,
            ),
            Self::FailedCode => Value::exact(f64::from(!summary.client_errors.is_empty())),
        }
    }

    #[must_use]
    pub fn is_in(self, run: &RunSummary) -> bool {
        self.of(run).value >= self.least()
    }

    #[must_use]
    pub fn differs(self, one: &RunSummary, other: &RunSummary) -> bool {
        (self.of(one).value - self.of(other).value).abs() >= self.least()
    }

    /// Whether there is something for `--what-helps` to reduce.
    #[must_use]
    pub fn is_any_in(runs: &[RunSummary]) -> bool {
        Self::ALL
            .iter()
            .any(|harm| runs.iter().any(|run| harm.is_in(run)))
    }

    /// A smaller difference between two runs does not matter.
    pub(super) const fn least(self) -> f64 {
        match self {
            Self::OutageMs | Self::WriteGapMs => 500.0,
            Self::FailedOperations => 10.0,
            Self::LostWrites | Self::FailoversWithoutCrash | Self::FailedCode => 1.0,
        }
    }

    /// Lost data cannot be brought back. An outage also counts by its gap and its failed operations.
    #[must_use]
    pub const fn weight(self) -> f64 {
        match self {
            Self::LostWrites | Self::FailedCode => 4.0,
            Self::FailoversWithoutCrash => 2.0,
            Self::OutageMs | Self::WriteGapMs | Self::FailedOperations => 1.0,
        }
    }

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::OutageMs => "the outage",
            Self::WriteGapMs => "the time without writes",
            Self::LostWrites => "the lost writes",
            Self::FailedOperations => "the failed commands",
            Self::FailoversWithoutCrash => "the failovers without a crash",
            Self::FailedCode => "the failures of your code",
        }
    }

    pub(crate) fn words(self, mean: Value) -> String {
        if matches!(self, Self::OutageMs | Self::WriteGapMs) && mean.value > 0.0 {
            return mean.marked("at least ", short_time(mean.value));
        }
        let value = if mean.value < 10.0 {
            (mean.value * 10.0).ceil() / 10.0
        } else {
            mean.value.round()
        };
        Value { value, ..mean }.words(Unit::Number)
    }

    fn mean(self, runs: &[RunSummary]) -> Value {
        let values = runs.iter().map(|run| self.of(run));
        Value {
            value: values.clone().map(|each| each.value).sum::<f64>() / runs.len() as f64,
            at_least: values.clone().any(|each| each.at_least),
        }
    }

    /// There is at least one run.
    #[must_use]
    pub fn means(runs: &[RunSummary]) -> BTreeMap<Self, Value> {
        Self::ALL.map(|harm| (harm, harm.mean(runs))).into()
    }

    /// The share of `after` that is new, if that is a fifth or more. A price needs no proof, and a harm that becomes unknown is one.
    #[must_use]
    pub fn increase(self, before: &[RunSummary], after: &[RunSummary]) -> Option<f64> {
        let [before, after] = [before, after].map(|runs| self.mean(runs));
        if after.at_least && !before.at_least {
            return Some(1.0);
        }
        let more = after.value - before.value;
        Some(more / after.value).filter(|share| more >= self.least() / 2.0 && *share >= 0.2)
    }

    /// Both have the same seeds. `None` unless `after` has much less of it. A lower bound is never less.
    #[must_use]
    pub fn reduction(self, before: &[RunSummary], after: &[RunSummary]) -> Option<Reduction> {
        let pairs = before
            .iter()
            .zip(after)
            .map(|(before, after)| (self.of(before), self.of(after)));
        Reduction::of(pairs, self.least())
    }
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Reduction {
    /// The part of the harm that is gone.
    pub share: f64,
    /// Whether so many runs are better that luck does not explain it.
    pub is_certain: bool,
}

impl Reduction {
    fn of(pairs: impl Iterator<Item = (Value, Value)> + Clone, least: f64) -> Option<Self> {
        let gains = pairs.clone().map(|(before, after)| {
            let gain = before.value - after.value;
            if after.at_least { gain.min(0.0) } else { gain }
        });
        let better = gains.clone().filter(|gain| *gain >= least).count() as u64;
        let worse = gains.clone().filter(|gain| -gain >= least).count() as u64;
        let share = gains.sum::<f64>() / pairs.map(|(before, _)| before.value).sum::<f64>();
        let chance = Binomial::new(0.5, better + worse).ok()?.cdf(worse);
        (better > 0 && share >= 1.0 - MOST_LEFT).then_some(Self {
            share,
            is_certain: chance <= CHANCE,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Of runs that each had a harm of 10 before.
    fn is_certain(after: &[Value]) -> Option<bool> {
        let pairs = after.iter().map(|after| (Value::exact(10.0), *after));
        Reduction::of(pairs, 1.0).map(|reduction| reduction.is_certain)
    }

    #[test]
    fn a_reduction_is_certain_after_eight_better_runs() {
        assert_eq!(is_certain(&[Value::exact(5.0); 7]), Some(false));
        assert_eq!(is_certain(&[Value::exact(5.0); 8]), Some(true));
    }

    #[test]
    fn a_small_gain_and_a_lower_bound_are_no_reduction() {
        assert_eq!(is_certain(&[Value::exact(8.0); 20]), None);
        assert_eq!(is_certain(&[Value::at_least(0.0); 20]), None);
    }
}
