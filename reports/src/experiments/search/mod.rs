//! A finished search (`redrill sweep --find`): at which values of a number the runs of a drill miss its limits.
//!
//! [`SearchData`] holds the runs. [`Breaks`] adds the ranges that follow from them.

#[cfg(test)]
pub(crate) mod tests;
mod words;

use std::fmt;

use serde::{Deserialize, Serialize};

pub use super::trials::{Exception, Line, Point, Trial, Trials};
use crate::results::summary::DrillOutcome;

/// Version of the format of `search.json`.
pub const SCHEMA_VERSION: u32 = 1;

/// A value counts as undecided if more than one of so many runs is.
const UNDECIDED_ONE_IN: usize = 10;

/// Between two ranges with mixed results, a clear one needs so many values, and its ends must differ by this share. Anything
/// less can be chance.
const CLEAR_VALUES: usize = 3;
const CLEAR_WIDTH: f64 = 0.15;

/// A finished search with its evaluation. `Display` gives what the command prints.
#[derive(Clone, PartialEq, Debug, Serialize)]
#[non_exhaustive]
pub struct Breaks {
    #[serde(flatten)]
    pub data: SearchData,
    /// For each line, its ranges in ascending order.
    pub ranges: Vec<Vec<Range>>,
}

/// What was searched, and the runs.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SearchData {
    pub schema_version: u32,
    /// Always `search`.
    pub kind: String,
    #[serde(flatten)]
    pub subject: Subject,
    #[serde(flatten)]
    pub trials: Trials,
}

/// What a search is about.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Subject {
    /// Name of the drill.
    pub drill: String,
    pub engine: String,
    pub world: String,
    /// The path of the varied number: `step.1.for`.
    pub path: String,
    /// The paths of the other axes, which tell the lines apart.
    pub axes: Vec<String>,
    /// What a run must meet, as it was written.
    pub limits: Vec<String>,
    /// What a reader must know about these limits.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
}

/// Neighbouring values with the same result.
#[derive(Clone, PartialEq, Debug, Serialize)]
#[non_exhaustive]
pub struct Range {
    pub missed: Missed,
    /// The lowest and the highest value that ran, as they are written in a drill.
    pub from: String,
    pub to: String,
    /// The same as numbers, in ms for times.
    pub positions: [f64; 2],
    /// Indexes into the points of its line.
    #[serde(skip)]
    pub(crate) points: std::ops::Range<usize>,
}

/// How often runs miss the limits.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Missed {
    /// In none of the runs that were made.
    Never,
    Sometimes,
    Always,
    /// In no run that could be judged, but too many could not.
    Undecided,
}

/// The results of some runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Tally {
    pub met: usize,
    pub missed: usize,
    pub undecided: usize,
}

impl Tally {
    #[must_use]
    pub fn of(runs: &[Trial]) -> Self {
        let count = |outcome| runs.iter().filter(|run| run.outcome == outcome).count();
        let (met, undecided) = (count(DrillOutcome::Pass), count(DrillOutcome::Inconclusive));
        Self {
            met,
            missed: runs.len() - met - undecided,
            undecided,
        }
    }

    #[must_use]
    pub const fn judged(self) -> usize {
        self.met + self.missed
    }

    /// Among the runs that could be judged; `None` if there are none.
    #[must_use]
    pub fn share(self) -> Option<f64> {
        (self.judged() > 0).then(|| self.missed as f64 / self.judged() as f64)
    }

    #[must_use]
    pub const fn how_often(self) -> Missed {
        let all = self.judged() + self.undecided;
        let is_decided = all > 0 && self.undecided * UNDECIDED_ONE_IN <= all;
        match (self.missed, self.met) {
            (0, _) if is_decided => Missed::Never,
            (0, _) => Missed::Undecided,
            (_, 0) if is_decided => Missed::Always,
            _ => Missed::Sometimes,
        }
    }
}

impl SearchData {
    pub const KIND: &str = "search";

    #[must_use]
    pub fn new(subject: Subject, trials: Trials) -> Self {
        Self {
            schema_version: SCHEMA_VERSION,
            kind: Self::KIND.to_owned(),
            subject,
            trials,
        }
    }
}

impl Breaks {
    /// Evaluates the runs.
    #[must_use]
    pub fn new(data: SearchData) -> Self {
        let lines = data.trials.lines.iter();
        Self {
            ranges: lines.map(|line| ranges(&line.points)).collect(),
            data,
        }
    }

    /// The value up to which no run of any line has missed a limit, in ms for times. `None` if some run with the lowest value has.
    #[must_use]
    pub fn never_up_to(&self) -> Option<f64> {
        let ends = self.ranges.iter().map(|ranges| {
            let first = ranges.first().filter(|range| range.missed == Missed::Never);
            first.map(|range| range.positions[1])
        });
        ends.collect::<Option<Vec<f64>>>()?
            .into_iter()
            .reduce(f64::min)
    }

    /// A search passes if some value never misses a limit, and no range is undecided.
    #[must_use]
    pub fn outcome(&self) -> DrillOutcome {
        let has = |missed| {
            self.ranges
                .iter()
                .flatten()
                .any(|range| range.missed == missed)
        };
        let trials = &self.data.trials;
        if trials.first(DrillOutcome::InvariantBroken).is_some() {
            DrillOutcome::InvariantBroken
        } else if has(Missed::Undecided) {
            DrillOutcome::Inconclusive
        } else if has(Missed::Never) {
            DrillOutcome::Pass
        } else {
            DrillOutcome::ExpectationMissed
        }
    }
}

impl fmt::Display for Breaks {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.brief().text(false, false))
    }
}

fn ranges(points: &[Point]) -> Vec<Range> {
    let mut results: Vec<Missed> = (points.iter())
        .map(|point| Tally::of(&point.runs).how_often())
        .collect();
    for three in joined(points, &results).windows(3) {
        let [from, to] = three[1].positions;
        let is_clear = three[1].points.len() >= CLEAR_VALUES && to - from >= CLEAR_WIDTH * to.abs();
        if !is_clear && [three[0].missed, three[2].missed] == [Missed::Sometimes; 2] {
            results[three[1].points.clone()].fill(Missed::Sometimes);
        }
    }
    joined(points, &results)
}

fn joined(points: &[Point], results: &[Missed]) -> Vec<Range> {
    let mut start = 0;
    let ranges = results.chunk_by(PartialEq::eq).map(|same| {
        let indexes = start..start + same.len();
        start = indexes.end;
        let (first, last) = (&points[indexes.start], &points[indexes.end - 1]);
        Range {
            missed: same[0],
            from: first.value.clone(),
            to: last.value.clone(),
            positions: [first.position, last.position],
            points: indexes,
        }
    });
    ranges.collect()
}
