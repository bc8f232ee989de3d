//! Single runs at chosen values of a number, as searches and tunings make them.
//!
//! Every seed runs at every value. So a statement about a value rests on runs with exactly that value, and the parts of
//! several machines can simply be put together.

use serde::{Deserialize, Serialize};

use super::parts::{self, Part};
use super::sweep::MergeError;
use crate::results::summary::{DrillOutcome, with_seed};

/// All runs of a search or a tuning.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Trials {
    /// Identifies the drill, the options and the version of the simulation.
    pub digest: String,
    /// In ascending order.
    pub seeds: Vec<u64>,
    /// The parts that these runs are, if other machines ran the rest.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub parts: Vec<Part>,
    pub lines: Vec<Line>,
}

/// The runs in which only the varied number differs.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Line {
    /// The values of the other axes, separated by commas; empty if there are none.
    pub label: String,
    /// In ascending order.
    pub points: Vec<Point>,
}

/// The runs with one value.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Point {
    /// As it is written after `--set path=`.
    pub value: String,
    /// The value as a number, in ms for times.
    pub position: f64,
    /// Runs the drill with this value. It lacks `--seed`.
    pub command: String,
    /// In the order of the seeds.
    pub runs: Vec<Trial>,
}

/// What one run has shown.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Trial {
    pub seed: u64,
    pub outcome: DrillOutcome,
    /// Why it did not pass. If it did, what `redrill run` would object to, because that has other limits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub why: Option<String>,
    /// What a search has measured for the limit that matters, such as `write-gap 9.49 s`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub measured: Option<String>,
    /// What a tuning has measured, ms.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub measured_ms: Option<f64>,
    /// Whether that is only a lower bound.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub at_least: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub exception: Option<Exception>,
}

/// Why the figure of a tuning's run does not follow from the node-timeout as usual.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Exception {
    /// A liveness probe stopped the paused master before the cluster marked it FAIL. It can return without its data.
    StoppedByProbe,
    /// The same, but it returns with its data.
    RestartedWithData,
    /// The first election had no winner.
    SecondElection,
}

impl Trials {
    #[must_use]
    pub const fn new(digest: String, seeds: Vec<u64>, parts: Vec<Part>, lines: Vec<Line>) -> Self {
        Self {
            digest,
            seeds,
            parts,
            lines,
        }
    }

    /// A sentence that names the parts that other machines have; `None` if nothing is missing.
    #[must_use]
    pub fn missing_parts(&self) -> Option<String> {
        parts::missing(&self.parts, |seed| self.seeds.binary_search(&seed).is_ok())
    }

    /// The runs of all parts, in any order. The result is the same as that of one machine, unless there are
    /// [`Self::missing_parts`].
    ///
    /// # Errors
    /// [`MergeError`] if the parts do not belong together, or overlap.
    pub fn merged(parts: Vec<Self>) -> Result<Self, MergeError> {
        let mut parts = parts.into_iter();
        let mut whole = parts.next().ok_or(MergeError::Nothing)?;
        for (number, part) in (2..).zip(parts) {
            if part.digest != whole.digest || !part.values().eq(whole.values()) {
                return Err(MergeError::OtherSweep(number));
            }
            let is_known = |seed: &&u64| whole.seeds.binary_search(seed).is_ok();
            if let Some(&seed) = part.seeds.iter().find(is_known) {
                return Err(MergeError::Twice { part: number, seed });
            }
            whole.seeds.extend(part.seeds);
            whole.seeds.sort_unstable();
            whole.parts.extend(part.parts);
            let own = whole.lines.iter_mut().flat_map(|line| &mut line.points);
            for (all, more) in own.zip(part.lines.into_iter().flat_map(|line| line.points)) {
                all.runs.extend(more.runs);
                all.runs.sort_by_key(|run| run.seed);
            }
        }
        whole.parts.sort_by_key(|part| (part.of, part.number));
        if whole.missing_parts().is_none() {
            whole.parts.clear();
        }
        Ok(whole)
    }

    fn values(&self) -> impl Iterator<Item = (&str, &str)> {
        self.lines.iter().flat_map(|line| {
            let points = line.points.iter();
            points.map(|point| (line.label.as_str(), point.value.as_str()))
        })
    }

    pub(crate) fn runs(&self) -> impl Iterator<Item = (&Point, &Trial)> + Clone {
        let points = self.lines.iter().flat_map(|line| &line.points);
        points.flat_map(|point| point.runs.iter().map(move |run| (point, run)))
    }

    /// The first run with this outcome, and how many there are.
    pub(crate) fn first(&self, outcome: DrillOutcome) -> Option<(&Point, &Trial, usize)> {
        let mut runs = self.runs().filter(|(_, run)| run.outcome == outcome);
        let (point, run) = runs.next()?;
        Some((point, run, 1 + runs.count()))
    }
}

impl Line {
    #[must_use]
    pub const fn new(label: String, points: Vec<Point>) -> Self {
        Self { label, points }
    }
}

impl Point {
    #[must_use]
    pub const fn new(value: String, position: f64, command: String, runs: Vec<Trial>) -> Self {
        Self {
            value,
            position,
            command,
            runs,
        }
    }

    /// The command that repeats one of its runs.
    #[must_use]
    pub fn repeat(&self, seed: u64) -> String {
        with_seed(&self.command, seed)
    }

    pub(crate) fn number_and_unit(&self) -> (&str, &str) {
        let is_digit = |letter: char| letter.is_ascii_digit() || ".-".contains(letter);
        let unit = self.value.trim_start_matches(is_digit);
        self.value.split_at(self.value.len() - unit.len())
    }

    /// The value for a sentence: `5.4 s`.
    pub(crate) fn words(&self) -> String {
        let (number, unit) = self.number_and_unit();
        if unit.is_empty() || unit.starts_with('/') {
            return self.value.clone();
        }
        format!("{number} {unit}")
    }
}

impl Trial {
    #[must_use]
    pub const fn new(seed: u64, outcome: DrillOutcome, why: Option<String>) -> Self {
        Self {
            seed,
            outcome,
            why,
            measured: None,
            measured_ms: None,
            at_least: false,
            exception: None,
        }
    }
}

/// If nothing happened in so many runs, it happens in less than this share of all runs, with 95 % confidence.
pub(crate) fn unseen_share(runs: usize) -> f64 {
    1.0 - 0.05_f64.powf(1.0 / runs.max(1) as f64)
}
