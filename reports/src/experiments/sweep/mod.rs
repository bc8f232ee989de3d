//! A finished sweep: one drill that ran under several configurations, with the same seeds and the
//! same weather for each of them.
//!
//! [`SweepData`] holds the runs. [`Sweep`] adds statistics, differences and advice, which are all
//! computed from the runs. Tables, charts and `sweep.json` are created from it.

mod advice;
mod between;
pub mod compare;
mod costs;
mod csv;
mod estimate;
mod failures;
mod goal;
mod independence;
mod limits;
mod merge;
mod programs;
mod record;
mod statistics;
pub mod table;
mod tested;
#[cfg(test)]
pub(crate) mod tests;
mod total;
mod weather_runs;

use std::collections::BTreeMap;

use redrill_sim::scenario::{Expectation, Measure};
use serde::{Deserialize, Serialize};

use crate::experiments::parts::{self, Part};
use crate::results::summary::{DrillOutcome, Issue, RunSummary, measures_of};
use crate::statistics::{Compared, Difference, compare_paired};
use crate::text::counted;

pub use crate::results::goal::{Goal, GoalStatistic};
pub use crate::results::summary::weather_run::{Harm, WeatherRun, WeatherRunKind};
pub use advice::{Advice, Pareto, ParetoPoint};
pub use between::Between;
pub use costs::{FAILURES_PER_YEAR, YearlyCosts};
pub use csv::csv;
pub use goal::{Judged, Judgement};
pub use independence::Independence;
pub use merge::MergeError;
pub use record::RecordEvidence;
pub use statistics::{MeasureStatistics, PerDay, QuantileEstimate, Share, Statistics, values};
pub use tested::Faults;
pub use total::Total;
pub(crate) use weather_runs::DAYS_PER_YEAR;

use statistics::independence_of;

/// Version of the format of `sweep.json`. A change of meaning requires a new version.
pub const SCHEMA_VERSION: u32 = 6;

/// The setting that trades fast failovers for false ones.
pub const NODE_TIMEOUT: &str = "config.cluster-node-timeout";

/// A finished sweep with its evaluation.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Sweep {
    /// The configurations and their runs.
    #[serde(flatten)]
    pub data: SweepData,
    /// The statistics of each configuration, in the order of the configurations.
    pub statistics: Vec<Statistics>,
    /// The differences between each configuration and the [`Sweep::base`]; empty for the base
    /// itself.
    pub differences: Vec<Vec<MeasureDifference>>,
    /// Index of the configuration to which the others are compared: the current one, or the first
    /// one if the current one was not swept.
    pub base: usize,
    /// Which configuration meets the objectives, and which ones are the best trade-offs.
    pub advice: Advice,
}

/// The configurations and their runs.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct SweepData {
    pub schema_version: u32,
    /// Identifies the file as a sweep.
    pub kind: Kind,
    /// Name of the drill.
    pub drill: String,
    /// The question that the drill answers.
    pub question: Option<String>,
    pub world: String,
    /// The parameters that were varied.
    pub axes: Vec<Axis>,
    /// Index of the current configuration, which is that of the drill file, if it was swept.
    pub current: Option<usize>,
    /// The seeds in ascending order. Every configuration ran all of them, or after rounds the first ones.
    pub seeds: Vec<u64>,
    /// The parts that these runs are, if other machines ran the rest. Empty for a whole sweep.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub parts: Vec<Part>,
    /// The objectives that were given with `--expect`.
    pub goals: Vec<Goal>,
    /// What the drill expects, and the sweep has not checked.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_applied: Vec<String>,
    /// Whether the drill has background faults (`[weather]`). Without them it cannot show how often
    /// healthy masters are replaced.
    #[serde(default)]
    pub has_weather: bool,
    /// What happens to the cluster. `None`: older sweeps did not record it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub faults: Option<Faults>,
    /// Whether rates follow from [`WeatherRun`]s and from the number of real failures per year. Older
    /// sweeps counted what happened in the time that they observed.
    #[serde(default)]
    pub has_yearly_rates: bool,
    /// Length of the recorded weather that the runs replay, ms. More runs do not make it longer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recorded_ms: Option<f64>,
    /// Number of masters that really fail per cluster and year, for the yearly costs.
    #[serde(default = "default_failures_per_year")]
    pub failures_per_year: f64,
    /// All combinations of the axes' values. The last axis varies fastest.
    pub configurations: Vec<Configuration>,
}

const fn default_failures_per_year() -> f64 {
    FAILURES_PER_YEAR
}

/// Identifies the content of a JSON file.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    Sweep,
}

/// A parameter that was varied.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Axis {
    /// Its path in the drill file: `config.cluster-node-timeout`.
    pub path: String,
    pub values: Vec<AxisValue>,
    /// The value in the drill file, if the parameter is part of the configuration. For the node-timeout also its default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub own: Option<AxisValue>,
}

/// A value of an axis.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct AxisValue {
    /// The value as it is written after `--set path=`.
    pub text: String,
    /// The value as a number, in ms for times. `None` if it is not a number.
    pub position: Option<f64>,
}

/// A configuration and its runs.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Configuration {
    /// The values of the configuration, separated by commas.
    pub label: String,
    /// For each axis, the index of the value.
    #[serde(rename = "places")]
    pub value_indexes: Vec<usize>,
    pub engine: String,
    /// The configuration as written in the drill, including overrides.
    pub config: BTreeMap<String, String>,
    /// The limits of the user's `[expect]`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub limits: Vec<Expectation>,
    /// The runs in the order of the seeds.
    pub runs: Vec<RunSummary>,
}

/// The difference between two configurations in one measure.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct MeasureDifference {
    pub measure: Measure,
    #[serde(flatten)]
    pub difference: Difference,
}

/// The statistics in which configurations are compared.
const COMPARED: [(Measure, Compared); 6] = [
    (Measure::WriteGap, Compared::Quantile(0.5)),
    (Measure::WriteGap, Compared::Quantile(0.95)),
    (Measure::FailoverTime, Compared::Quantile(0.5)),
    (Measure::FailoverTime, Compared::Quantile(0.95)),
    (Measure::FalseFailovers, Compared::Mean),
    (Measure::LostAckedWrites, Compared::Mean),
];

impl Axis {
    /// The last part of the path: `cluster-node-timeout`.
    #[must_use]
    pub fn name(&self) -> &str {
        self.path.rsplit('.').next().unwrap_or(&self.path)
    }

    /// Whether it varies the faults of the drill instead of a setting.
    pub(crate) fn is_fault(&self) -> bool {
        let table = self.path.split('.').next();
        self.values.len() > 1 && matches!(table, Some("step" | "weather" | "duration"))
    }
}

impl Configuration {
    /// The seeds with a run in which the cluster was still down when it had time to recover.
    #[must_use]
    pub fn unrecovered_seeds(&self) -> Vec<u64> {
        let stays_down = |run: &WeatherRun| run.lower_bounds.contains(&Measure::CoverageGap);
        self.runs
            .iter()
            .filter(|run| {
                run.issues().into_iter().any(is_dead_end)
                    || weather_runs::all_of(run).any(stays_down)
            })
            .map(|run| run.seed)
            .collect()
    }

    /// Whether no number can make it a good choice. A quantile can hide a cluster that stays down, and a program that has
    /// failed no longer notices an outage.
    pub(crate) fn is_ruled_out(&self) -> bool {
        self.failed_seeds() > 0
            || !self.unrecovered_seeds().is_empty()
            || self.judged_by_limits() == Judgement::Missed
    }
}

const fn is_dead_end(issue: Issue<'_>) -> bool {
    match issue {
        Issue::NotRecovered => true,
        // These count by the verdict of the run, and in `failed_seeds`.
        Issue::Broken(_) | Issue::NotJudged(_) | Issue::Interrupted | Issue::ProgramFailed(_) => {
            false
        }
        // See `limits.rs`.
        Issue::Limit(_) | Issue::Caveat(_) | Issue::Untested(_) => false,
        // A sweep tries bad values on purpose.
        Issue::RefusedReplica
        | Issue::UnexpectedOutage(_)
        | Issue::UnexpectedLoss(_)
        | Issue::Step(..) => false,
    }
}

impl SweepData {
    pub(crate) const fn has_goals(&self) -> bool {
        !self.goals.is_empty()
    }

    pub(crate) fn varied_fault(&self) -> Option<&Axis> {
        self.axes.iter().find(|axis| axis.is_fault())
    }

    /// Whether a configuration keeps the drill's own value on this axis. `None` if that value is unknown, except for the
    /// node-timeout, which then counts as its default.
    fn has_todays_value(&self, configuration: usize, axis: usize) -> Option<bool> {
        let asked = &self.configurations[configuration];
        if let Some(today) = self.current {
            return Some(
                asked.value_indexes[axis] == self.configurations[today].value_indexes[axis],
            );
        }
        let axis = &self.axes[axis];
        Some(asked.config.get(axis.name()) == Some(&axis.own.as_ref()?.text))
    }

    fn rules_out_all(&self) -> bool {
        let all = &self.configurations;
        !all.is_empty() && all.iter().all(Configuration::is_ruled_out)
    }

    /// `300 seeds`, or `24 to 300 seeds` after rounds.
    #[must_use]
    pub fn seeds_in_words(&self) -> String {
        let all = counted(self.seeds.len() as u64, "seed");
        match self.configurations.iter().map(|it| it.runs.len()).min() {
            Some(least @ 1..) if least < self.seeds.len() => format!("{least} to {all}"),
            Some(_) | None => all,
        }
    }

    /// A sentence that names the parts that other machines have; `None` for a whole sweep.
    #[must_use]
    pub fn missing_parts(&self) -> Option<String> {
        parts::missing(&self.parts, |seed| self.seeds.binary_search(&seed).is_ok())
    }

    /// The values of a configuration, one per axis, without quotes.
    #[must_use]
    pub fn values_of(&self, configuration: usize) -> Vec<&str> {
        let indexes = self.configurations[configuration].value_indexes.iter();
        indexes
            .zip(&self.axes)
            .map(|(value, axis)| {
                let value = axis.values.get(*value);
                value.map_or("", |value| value.text.trim_matches('"'))
            })
            .collect()
    }
}

impl Sweep {
    /// Evaluates the runs.
    #[must_use]
    pub fn new(data: SweepData) -> Self {
        let statistics: Vec<Statistics> = (data.configurations.iter())
            .map(|it| {
                Statistics::of(&it.runs, data.recorded_ms)
                    .with_rates(&data, &it.runs)
                    .with_lower_bounds(&it.runs)
            })
            .collect();
        let base = data.current.unwrap_or(0);
        let differences = (0..data.configurations.len())
            .map(|index| match index == base {
                true => Vec::new(),
                false => differences(&data, base, index),
            })
            .collect();
        let advice = Advice::of(&data, &statistics);
        let mut sweep = Self {
            data,
            statistics,
            differences,
            base,
            advice,
        };
        sweep.choose();
        sweep
    }

    /// The statistics of a measure for the configuration with this index; `None` if it has no values.
    pub fn statistics_of(
        &self,
        configuration: usize,
        measure: Measure,
    ) -> Option<&MeasureStatistics> {
        self.statistics.get(configuration)?.measure(measure)
    }

    /// Finds how a configuration differs from the base in one statistic. A yearly rate with drift has no estimate to compare.
    pub(crate) fn shown_differences<'s>(
        &'s self,
    ) -> impl Fn(usize, (Measure, Compared)) -> Option<&'s Difference> {
        let has_drift = self.has_drift();
        move |index, of| {
            if has_drift && is_rate(of.0) {
                return None;
            }
            let mut differences = self.differences[index].iter();
            let found = differences.find(|one| (one.measure, one.difference.compared) == of)?;
            Some(&found.difference)
        }
    }

    /// What the runs of the recommended configuration, or else of the base, assume: sentences about the weather and more.
    #[must_use]
    pub fn assumed(&self) -> Vec<&str> {
        let index = self.advice.recommended().unwrap_or(self.base);
        let configuration = self.data.configurations.get(index);
        let runs = configuration.into_iter().flat_map(|it| &it.runs);
        distinct(runs.flat_map(|run| run.notes()).map(String::as_str))
    }

    /// The overall result: whether every run was valid, and whether some configuration meets the
    /// objectives.
    #[must_use]
    pub fn outcome(&self) -> DrillOutcome {
        let runs = self.statistics.iter().map(|it| {
            if it.invalid > 0 {
                DrillOutcome::InvariantBroken
            } else if it.unknown > 0 {
                DrillOutcome::Inconclusive
            } else {
                DrillOutcome::Pass
            }
        });
        let advice = &self.advice;
        let lacks_choice = advice.chosen.is_none() && !self.only_measures();
        let is_untested = !advice.not_tested.is_empty() || lacks_choice && advice.record.is_none();
        let best = advice.best().map_or(DrillOutcome::Pass, |best| match best {
            Judgement::Met if is_untested => DrillOutcome::Inconclusive,
            Judgement::Met => DrillOutcome::Pass,
            Judgement::Inconclusive => DrillOutcome::Inconclusive,
            Judgement::Missed => DrillOutcome::ExpectationMissed,
        });
        let unusable = self.data.rules_out_all();
        runs.chain([best, self.outcome_of_limits()])
            .chain(unusable.then_some(DrillOutcome::ExpectationMissed))
            .max()
            .unwrap_or(DrillOutcome::Pass)
    }
}

/// Each value once, in the order of their first occurrences.
pub(crate) fn distinct<T: PartialEq>(values: impl IntoIterator<Item = T>) -> Vec<T> {
    let mut distinct = Vec::new();
    for value in values {
        if !distinct.contains(&value) {
            distinct.push(value);
        }
    }
    distinct
}

/// Whether a measure depends on the weather alone, so that sweeps compare its rate.
const fn is_rate(measure: Measure) -> bool {
    matches!(measure, Measure::FalseFailovers | Measure::Mistakes)
}

/// The values of a measure in one run. With `days`, what only the weather does is a rate for this many days.
fn values_of_run(measure: Measure, run: &RunSummary, days: Option<f64>) -> Vec<f64> {
    let per_year = || weather_runs::per_year(measure, run);
    match (days.filter(|_| is_rate(measure)), &run.measures) {
        (Some(days), _) => Vec::from_iter(per_year().map(|it| it * days / DAYS_PER_YEAR)),
        (None, Some(measures)) => values(measure, &[measures]),
        (None, None) => Vec::new(),
    }
}

/// Whether one of these runs has a value of a measure, as far as its seed decides that.
fn is_sampled(measure: Measure, runs: &[RunSummary]) -> impl Fn(&RunSummary) -> bool + use<> {
    let samples_weather = weather_runs::samples_weather(runs);
    move |run| !is_rate(measure) || samples_weather(run)
}

/// Compares runs that have the same seed.
fn paired(
    measure: Measure,
    compared: Compared,
    runs: &[(&RunSummary, &RunSummary)],
    days: Option<f64>,
    independent: usize,
) -> Option<Difference> {
    let values = |run| values_of_run(measure, run, days);
    let pairs = Vec::from_iter(runs.iter().map(|it| (values(it.0), values(it.1))));
    compare_paired(&pairs, compared, independent)
}

/// Whether all runs took a measure completely. The difference between lower bounds says nothing.
fn is_complete<'a>(measure: Measure, runs: impl IntoIterator<Item = &'a RunSummary>) -> bool {
    let mut measures = runs.into_iter().filter_map(|it| it.measures.as_ref());
    measures.all(|run| run.why_incomplete(measure).is_none())
}

fn differences(data: &SweepData, base: usize, other: usize) -> Vec<MeasureDifference> {
    let runs = |index: usize| &data.configurations[index].runs;
    let (base, other) = (runs(base), runs(other));
    let independence = Independence::of(data.recorded_ms, &measures_of(base));
    let days = data.has_yearly_rates.then_some(DAYS_PER_YEAR);
    COMPARED
        .into_iter()
        .filter(|&(measure, _)| is_complete(measure, base.iter().chain(other)))
        // We compute the yearly rate of false failovers from the weather, so we omit it if the drill has none.
        .filter(|&(measure, _)| days.is_none() || data.has_weather || !is_rate(measure))
        .filter_map(|(measure, compared)| {
            let counts = [base, other].map(|runs| is_sampled(measure, runs));
            let mut pairs = Vec::from_iter(base.iter().zip(other));
            pairs.retain(|(one, other)| counts[0](one) && counts[1](other));
            let independent = independence_of(measure, independence).runs(pairs.len());
            let difference = paired(measure, compared, &pairs, days, independent)?;
            Some(MeasureDifference {
                measure,
                difference,
            })
        })
        .collect()
}
