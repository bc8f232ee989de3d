//! A finished tuning (`redrill tune`): what each node-timeout tolerates and costs, and which ones fit the user's limits.
//!
//! It needs no weather, because it does not say how often something happens. Each figure is the worst of its runs.

pub(crate) mod busy_threshold;
#[cfg(test)]
pub(crate) mod tests;
mod words;

pub use self::busy_threshold::{BUSY_REASON, BUSY_THRESHOLD, NewTimeout};
pub use self::words::{LOW_MS, pause_cost};

use serde::{Deserialize, Serialize};

use super::trials::{Exception, Point, Trial, Trials};
use crate::results::measures::Value;
use crate::results::summary::DrillOutcome;
use crate::statistics::quantile;

/// Version of the format of `tuning.json`.
pub const SCHEMA_VERSION: u32 = 2;

/// Two replicas can split the votes, and the second election comes four node-timeouts later. Whether one of the few runs of a
/// value meets that is chance, and would decide the range. So we report such runs separately, unless more than one in so many is one.
const RARE_ONE_IN: usize = 10;

/// What happens to a master. Each is a line of the [`Trials`], in this order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Experiment {
    /// Measures the longest pause after which it is not replaced.
    Pause,
    /// Measures how long writes stop after it has lost power.
    Death,
    /// Measures for how long it acknowledges writes that are lost, after it was cut off with a client.
    Cut,
}

/// What the user needs.
#[derive(Clone, Copy, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct Needs {
    /// No pause up to this length may get a master replaced.
    pub pause_ms: Option<f64>,
    /// Writes must resume within this time after a master has died.
    pub resume_within_ms: Option<f64>,
}

/// A pause that follows from the drill.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct KnownPause {
    pub what: PauseSource,
    pub ms: f64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum PauseSource {
    Weather,
    Fork,
}

/// A fault of the drill that can get a healthy master replaced.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Ignored {
    PausesOfReplicas,
    UnboundedPauses,
    BadLinks,
    ZoneOutages,
    RepeatedFaults,
    Steps,
}

/// What was tuned, and the runs.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct TuningData {
    pub schema_version: u32,
    /// Always [`Self::KIND`].
    pub kind: String,
    /// The name of its drill; `None` for the default cluster.
    pub cluster: Option<String>,
    pub nodes: usize,
    pub engine: String,
    pub world: String,
    /// The node-timeout that the cluster has now, if that is known.
    pub current_ms: Option<u64>,
    /// The `busy-reply-threshold` that is longest on any node. Version 1 lacks it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub busy_threshold_ms: Option<u64>,
    /// The masters that have no replica which could take over.
    pub without_successor: Vec<String>,
    /// The masters that share their host with all such replicas.
    pub on_one_host: Vec<String>,
    pub needs: Needs,
    /// It has taken the place of a shorter pause in `needs`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub known_pause: Option<KnownPause>,
    /// The faults of the drill that the runs leave out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ignored: Vec<Ignored>,
    #[serde(flatten)]
    pub trials: Trials,
}

/// A finished tuning with its evaluation.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Tuning {
    #[serde(flatten)]
    pub data: TuningData,
    /// The node-timeouts with which all three experiments ran, in ascending order.
    pub rows: Vec<Row>,
    /// From this node-timeout on, every run tolerated the pause. `None` if none did, or if no pause was given.
    pub lowest_ms: Option<u64>,
    /// Up to this one, writes resumed in time in every run.
    pub highest_ms: Option<u64>,
    /// A value between both, if both are given: the current one, or else one near the middle.
    pub recommended_ms: Option<u64>,
}

/// What a node-timeout does. `None`: some run could not measure it.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Row {
    pub node_timeout_ms: u64,
    pub tolerated_pause: Option<Spread>,
    pub write_gap: Option<Spread>,
    pub losing_time: Option<Spread>,
}

/// The values of some runs, ms.
#[derive(Clone, Copy, PartialEq, Debug, Serialize)]
pub struct Spread {
    pub min_ms: f64,
    pub median_ms: f64,
    pub max_ms: f64,
    /// Whether the worst of them is only a lower bound: the minimum of pauses, and the maximum of the others.
    pub at_least: bool,
}

impl Experiment {
    pub const ALL: [Self; 3] = [Self::Pause, Self::Death, Self::Cut];

    /// The label of its line, and the name of its drill.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Pause => "paused-master",
            Self::Death => "dead-master",
            Self::Cut => "cut-off-master",
        }
    }
}

impl Needs {
    /// Whether these runs are known to meet the limit of their experiment. `None` if it has none.
    #[must_use]
    pub fn are_met(self, experiment: Experiment, runs: &[Trial]) -> Option<bool> {
        let spread = Spread::of(experiment, runs);
        Some(match experiment {
            Experiment::Pause => {
                let pause_ms = self.pause_ms?;
                spread.is_some_and(|pauses| pauses.min_ms >= pause_ms)
            }
            Experiment::Death => {
                let limit_ms = self.resume_within_ms?;
                spread.is_some_and(|gaps| !gaps.at_least && gaps.max_ms <= limit_ms)
            }
            Experiment::Cut => return None,
        })
    }

    /// The lowest node-timeout from which on the pause is tolerated, and the highest one up to which writes resume in time.
    /// Both stay below the values with which a probe is faster than a failover.
    #[must_use]
    pub fn ends_ms(self, pauses: &[Point], deaths: &[Point]) -> [Option<u64>; 2] {
        let timeout_ms = |point: &Point| point.position as u64;
        let fits = |experiment, point: &Point| self.are_met(experiment, &point.runs) == Some(true);
        let probed = pauses
            .iter()
            .position(|point| is_stopped_by_probe(&point.runs));
        let safe = &pauses[..probed.unwrap_or(pauses.len())];
        let tolerant = safe
            .iter()
            .rev()
            .take_while(|point| fits(Experiment::Pause, point));
        let fast = deaths
            .iter()
            .take_while(|point| fits(Experiment::Death, point));
        let mut highest = fast.last().map(timeout_ms);
        if probed.is_some() {
            highest = highest.min(safe.last().map(timeout_ms));
        }
        [tolerant.last().map(timeout_ms), highest]
    }
}

#[must_use]
pub fn is_stopped_by_probe(runs: &[Trial]) -> bool {
    has_exception(runs, Exception::StoppedByProbe)
}

fn has_exception(runs: &[Trial], exception: Exception) -> bool {
    runs.iter().any(|run| run.exception == Some(exception))
}

/// The runs that the figures of a value leave out.
fn rare_runs(runs: &[Trial]) -> Vec<&Trial> {
    let retried = runs
        .iter()
        .filter(|run| run.exception == Some(Exception::SecondElection));
    let mut retried: Vec<&Trial> = retried.collect();
    if retried.len() > runs.len().div_ceil(RARE_ONE_IN) || retried.len() == runs.len() {
        retried.clear();
    }
    retried
}

impl TuningData {
    pub const KIND: &str = "tuning";

    pub(crate) fn points(&self, experiment: Experiment) -> &[Point] {
        let line = self.trials.lines.get(experiment as usize);
        line.map_or(&[], |line| &line.points)
    }

    pub(crate) fn point(&self, experiment: Experiment, timeout_ms: u64) -> Option<&Point> {
        let mut points = self.points(experiment).iter();
        points.find(|point| point.position as u64 == timeout_ms)
    }

    /// The lowest node-timeout with which a probe can wipe the shard of a paused master.
    fn probed_from_ms(&self) -> Option<u64> {
        self.lowest_with_ms(Exception::StoppedByProbe)
    }

    fn lowest_with_ms(&self, exception: Exception) -> Option<u64> {
        let mut points = self.points(Experiment::Pause).iter();
        let point = points.find(|point| has_exception(&point.runs, exception))?;
        Some(point.position as u64)
    }

    fn row(&self, node_timeout_ms: u64) -> Option<Row> {
        let spread = |experiment| {
            let point = self.point(experiment, node_timeout_ms)?;
            Some(Spread::of(experiment, &point.runs))
        };
        Some(Row {
            node_timeout_ms,
            tolerated_pause: spread(Experiment::Pause)?,
            write_gap: spread(Experiment::Death)?,
            losing_time: spread(Experiment::Cut)?,
        })
    }
}

impl Tuning {
    /// Evaluates the runs.
    #[must_use]
    pub fn new(data: TuningData) -> Self {
        let timeouts = data.points(Experiment::Cut).iter();
        let [pauses, deaths] = [Experiment::Pause, Experiment::Death].map(|it| data.points(it));
        let [lowest_ms, highest_ms] = data.needs.ends_ms(pauses, deaths);
        let mut tuning = Self {
            rows: timeouts
                .filter_map(|point| data.row(point.position as u64))
                .collect(),
            lowest_ms,
            highest_ms,
            recommended_ms: None,
            data,
        };
        tuning.recommended_ms = tuning.recommend();
        tuning
    }

    /// The node-timeouts that meet both limits. `None` unless both are given.
    #[must_use]
    pub fn range_ms(&self) -> Option<(u64, u64)> {
        let range = self.lowest_ms.zip(self.highest_ms);
        range.filter(|(lowest, highest)| lowest <= highest && !self.has_endless_outage())
    }

    /// Whether writes stay down as long as some master is dead. Then no node-timeout bounds how long writes stop.
    pub(crate) fn has_endless_outage(&self) -> bool {
        let mut runs = self
            .data
            .points(Experiment::Death)
            .iter()
            .flat_map(|point| &point.runs);
        !self.data.without_successor.is_empty()
            || runs.any(|run| run.outcome == DrillOutcome::ExpectationMissed)
    }

    fn recommend(&self) -> Option<u64> {
        let (lowest, highest) = self.range_ms()?;
        let fits = |timeout_ms: &u64| (lowest..=highest).contains(timeout_ms);
        let middle = (lowest as f64 * highest as f64).sqrt();
        let distance = |timeout_ms: &u64| (*timeout_ms as f64 / middle).ln().abs();
        let measured = self.rows.iter().map(|row| row.node_timeout_ms).filter(fits);
        let nearest = measured.min_by(|one, other| distance(one).total_cmp(&distance(other)));
        self.data
            .current_ms
            .filter(fits)
            .or(nearest)
            .or(Some(lowest))
    }

    #[must_use]
    pub fn outcome(&self) -> DrillOutcome {
        let has = |outcome| self.data.trials.first(outcome).is_some();
        let needs = self.data.needs;
        let fits = match (needs.pause_ms, needs.resume_within_ms) {
            (Some(_), Some(_)) => self.range_ms().is_some(),
            (Some(_), None) => self.lowest_ms.is_some(),
            (None, Some(_)) => self.highest_ms.is_some(),
            (None, None) => true,
        };
        if has(DrillOutcome::InvariantBroken) {
            DrillOutcome::InvariantBroken
        } else if self.has_endless_outage() {
            DrillOutcome::ExpectationMissed
        } else if has(DrillOutcome::Inconclusive) || self.data.trials.seeds.is_empty() {
            DrillOutcome::Inconclusive
        } else if fits {
            DrillOutcome::Pass
        } else {
            DrillOutcome::ExpectationMissed
        }
    }
}

impl Spread {
    #[must_use]
    pub fn of(experiment: Experiment, runs: &[Trial]) -> Option<Self> {
        let rare = rare_runs(runs);
        let values = runs.iter().filter(|run| !rare.contains(run)).map(|run| {
            let (value, at_least) = (run.measured_ms?, run.at_least);
            Some(Value { value, at_least })
        });
        let mut values: Vec<Value> = values.collect::<Option<_>>()?;
        values.sort_by(|one, other| one.value.total_cmp(&other.value));
        let sorted: Vec<f64> = values.iter().map(|it| it.value).collect();
        Some(Self {
            min_ms: *sorted.first()?,
            median_ms: quantile(&sorted, 0.5)?,
            max_ms: *sorted.last()?,
            at_least: match experiment {
                Experiment::Pause => values.first()?.at_least,
                Experiment::Death | Experiment::Cut => values.iter().any(|it| it.at_least),
            },
        })
    }
}
