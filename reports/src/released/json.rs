//! In JSON, later measures are in the same lists as the released ones. `experiments/saved.rs` reads them back.
//!
//! Serde can take a field from a function only in a copy of the struct. The originals never change, so neither do these.

use std::collections::BTreeMap;

use redrill_node::UnknownServer;
use redrill_sim::checkers::Verdict;
use redrill_sim::scenario::AnyMeasure;
use serde::{Serialize, Serializer};

use crate::experiments::parts::Part;
use crate::experiments::sweep::{
    Advice, Axis, Configuration, Faults, Goal, Kind, MeasureDifference, Statistics, Sweep,
    SweepData,
};
use crate::results::expectations::EvaluatedExpectation;
use crate::results::summary::{DrillOutcome, Failure, Quantiles, RunSummary, Summary};

#[derive(Serialize)]
#[serde(remote = "Summary")]
struct SummaryJson {
    schema_version: u32,
    drill: String,
    question: Option<String>,
    world: String,
    engine: String,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    unknown_servers: Vec<UnknownServer>,
    config: BTreeMap<String, String>,
    outcome: DrillOutcome,
    verdict: Verdict,
    explanations: Vec<String>,
    seeds: Vec<u64>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    interrupted: bool,
    runs: Vec<RunSummary>,
    quantiles: BTreeMap<String, Quantiles>,
    #[serde(getter = "Summary::all_expectations")]
    expectations: Vec<EvaluatedExpectation<AnyMeasure>>,
    failures: Vec<Failure>,
}

impl Serialize for Summary {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        SummaryJson::serialize(self, out)
    }
}

#[derive(Serialize)]
#[serde(remote = "SweepData")]
struct SweepDataJson {
    schema_version: u32,
    kind: Kind,
    drill: String,
    question: Option<String>,
    world: String,
    axes: Vec<Axis>,
    current: Option<usize>,
    seeds: Vec<u64>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    parts: Vec<Part>,
    #[serde(getter = "all_goals")]
    goals: Vec<Goal<AnyMeasure>>,
    has_weather: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    faults: Option<Faults>,
    has_yearly_rates: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    recorded_ms: Option<f64>,
    failures_per_year: f64,
    configurations: Vec<Configuration>,
}

impl Serialize for SweepData {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        SweepDataJson::serialize(self, out)
    }
}

#[derive(Serialize)]
#[serde(remote = "Sweep")]
struct SweepJson {
    #[serde(flatten)]
    data: SweepData,
    #[serde(getter = "all_statistics")]
    statistics: Vec<Statistics<AnyMeasure>>,
    differences: Vec<Vec<MeasureDifference>>,
    base: usize,
    advice: Advice,
}

impl Serialize for Sweep {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        SweepJson::serialize(self, out)
    }
}

fn all_goals(data: &SweepData) -> Vec<Goal<AnyMeasure>> {
    data.all_goals().collect()
}

fn all_statistics(sweep: &Sweep) -> Vec<Statistics<AnyMeasure>> {
    let with_all_measures = |(configuration, released): (usize, &Statistics)| {
        let measures = AnyMeasure::ALL
            .iter()
            .filter_map(|&measure| Some((measure, sweep.statistics_of(configuration, measure)?)));
        Statistics {
            runs: released.runs,
            without_end: released.without_end,
            unknown: released.unknown,
            invalid: released.invalid,
            observed_days: released.observed_days,
            failovers: released.failovers,
            unanswered: released.unanswered,
            lost_by_cause: released.lost_by_cause.clone(),
            survived: released.survived.clone(),
            measures: measures.collect(),
        }
    };
    sweep
        .statistics
        .iter()
        .enumerate()
        .map(with_all_measures)
        .collect()
}
