//! The answer with which the result of a sweep begins, and the spread of some times.

use redrill_sim::scenario::Measure;

use crate::results::measures::{Measures, Value};
use crate::statistics::quantile;
use crate::text::{rough_time, span};

/// The beginning of the result of a sweep.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Lead {
    pub headline: String,
    /// Whether the headline is about something that must not happen.
    pub is_alarm: bool,
    pub to_do: String,
    /// Whether this is a simulation, and of what.
    pub basis: String,
}

/// The least, the median and the greatest of some times.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Spread {
    pub least_ms: f64,
    pub typical_ms: f64,
    pub worst: Value,
}

impl Spread {
    /// `None` without values.
    #[must_use]
    pub fn of(values: impl IntoIterator<Item = Value>) -> Option<Self> {
        let values: Vec<Value> = values.into_iter().collect();
        let mut sorted: Vec<f64> = values.iter().map(|it| it.value).collect();
        sorted.sort_by(f64::total_cmp);
        Some(Self {
            least_ms: *sorted.first()?,
            typical_ms: quantile(&sorted, 0.5)?,
            worst: Value {
                value: *sorted.last()?,
                at_least: values.iter().any(|it| it.at_least),
            },
        })
    }

    /// The same for times that are known exactly.
    #[must_use]
    pub fn of_ms(times: impl IntoIterator<Item = f64>) -> Option<Self> {
        let at_least = false;
        Self::of(times.into_iter().map(|value| Value { value, at_least }))
    }

    /// How long writes stopped in these runs.
    #[must_use]
    pub fn of_stops(runs: &[&Measures]) -> Option<Self> {
        Self::of(runs.iter().map(|run| longest_stop(run)))
    }

    /// `5.3 to 8.1 s`
    #[must_use]
    pub fn range(&self) -> String {
        let [least, worst] = [self.least_ms, self.worst.value].map(rough_time);
        let more = if self.worst.at_least { " or more" } else { "" };
        match least == worst {
            true => format!("{worst}{more}"),
            false => span(&least, " to ", &worst) + more,
        }
    }

    /// `5.3 to 8.1 s, typically 6.9 s`
    #[must_use]
    pub fn words(&self) -> String {
        match rough_time(self.least_ms) == rough_time(self.worst.value) {
            true => self.range(),
            false => format!(
                "{}, typically {}",
                self.range(),
                rough_time(self.typical_ms)
            ),
        }
    }
}

/// The longest time in which some slot took no writes: by what clients saw, or by what the nodes would have answered.
fn longest_stop(run: &Measures) -> Value {
    let all = [Measure::WriteGap, Measure::CoverageGap].map(|it| run.values(it));
    let all = all.iter().flatten();
    Value {
        value: all.clone().map(|it| it.value).fold(0.0, f64::max),
        at_least: all.clone().any(|it| it.at_least),
    }
}
