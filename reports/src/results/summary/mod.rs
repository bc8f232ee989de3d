//! The summary of a drill's runs, which `--format json` prints.

mod answer;
mod answers;
mod assessment;
mod caveats;
mod details;
mod failures;
mod faultless;
mod formats;
mod invariants;
mod invocation;
#[cfg(test)]
pub(crate) mod tests;
mod unexpected;
pub(crate) mod weather_run;

use std::collections::BTreeMap;

use redrill_node::UnknownServer;
use redrill_sim::TraceHash;
use redrill_sim::checkers::{Findings, Invariant, NotChecked, RuleResult, Verdict};
use redrill_sim::scenario::caveat::Caveat;
use redrill_sim::scenario::{Expectation, Expected, Measure, Scenario, Statistic, Unit};
use redrill_sim::trace::{Evidence, Header, SIMULATION, Trace};
use serde::{Deserialize, Deserializer, Serialize};

use crate::history::History;
use crate::results::expectations::{
    EvaluatedExpectation, EvaluatedStep, ExpectationOutcome, evaluate, evaluate_steps, summarize,
    values,
};
use crate::results::measures::{Measures, ShardLoss, Value};
pub use crate::results::words::{Said, rows::Reader};
pub use crate::statistics::Quantiles;
pub use answer::{Answer, Asker, Label};
pub use assessment::{Assessment, Issue};
pub use failures::{Failure, measured};
pub use invariants::{PASSED, by_result};
pub use invocation::{Invocation, ON_CLUSTER, SEED_VARIABLE, command_line};
pub(crate) use invocation::{with_seed, without_client_commands};
use unexpected::unexpected_outages;
use weather_run::WeatherRun;

/// Version of the format. A change of meaning requires a new version.
pub const SCHEMA_VERSION: u32 = 5;

/// The summary of all runs of a drill.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Summary {
    pub schema_version: u32,
    /// Name of the drill.
    pub drill: String,
    /// The question that the drill answers.
    pub question: Option<String>,
    pub world: String,
    pub engine: String,
    /// The servers that the drill is about, if redrill does not know them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unknown_servers: Vec<UnknownServer>,
    /// The configuration as written in the drill, including overrides.
    pub config: BTreeMap<String, String>,
    /// The worst result of all runs and expectations.
    pub outcome: DrillOutcome,
    /// The worst verdict of all runs.
    pub verdict: Verdict,
    /// What happened to the cluster, and why: the worst outages, longest first.
    #[serde(default)]
    pub explanations: Vec<String>,
    pub seeds: Vec<u64>,
    /// Whether it was stopped before all seeds had run. Then the outcome is inconclusive at best.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub interrupted: bool,
    /// Why the runs have tested nothing: no fault has hit a program.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub untested: Option<String>,
    /// The runs in the order of the seeds.
    pub runs: Vec<RunSummary>,
    /// The distribution of each measure over all runs. The key is the result of [`measure_key`].
    /// Measures without values are omitted.
    pub quantiles: BTreeMap<String, Quantiles>,
    pub(crate) expectations: Vec<EvaluatedExpectation>,
    /// Everything that went wrong, worst first, with the commands that reproduce it.
    pub failures: Vec<Failure>,
}

/// The summary of one run.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct RunSummary {
    pub seed: u64,
    pub verdict: Verdict,
    /// The measures; `None` if the run was aborted.
    #[serde(flatten, deserialize_with = "measures")]
    pub measures: Option<Measures>,
    /// Number of records in the event log.
    pub events: usize,
    /// Hash of the event log; `None` if the run was aborted.
    pub trace_hash: Option<TraceHash>,
    /// The simulation that made the run, see [`SIMULATION`]. Only runs of the same one met the same random faults.
    /// `None`: unknown.
    #[serde(default)]
    pub simulation: Option<u32>,
    /// Broken invariants in chronological order.
    pub violations: Vec<BrokenRule>,
    /// What the run says about each invariant. Empty if it was aborted, and in results from before 0.4.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub invariants: BTreeMap<Invariant, RuleResult>,
    /// The parts of invariants for which the event log lacks evidence.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_checked: Vec<NotChecked>,
    /// The reasons why something could not be judged.
    pub unknowns: Vec<String>,
    /// The results of `expect` of all steps that have one.
    pub steps_expected: Vec<EvaluatedStep>,
    /// Outages that lasted for the node-timeout without a failover, although no step expects that.
    #[serde(default)]
    pub unexpected_outages: Vec<String>,
    /// The worst loss above the default for which the drill has no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unexpected_loss: Option<ShardLoss>,
    /// What keeps the run from proving its limits, and the drill does not accept.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub caveats: Vec<Caveat>,
    /// Errors and panics of the user's own clients, and those that did not work.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub client_errors: Vec<String>,
    /// Why the run was aborted, if it was.
    pub error: Option<String>,
    /// See [`Self::notes`]. Only [`Self::note`] adds one, so that none can weaken a PASS.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    assumed: Vec<String>,
    /// See [`Summary::unknown_servers`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unknown_servers: Vec<UnknownServer>,
    /// In a sweep: short runs with the same seed, which count what the weather does.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub weather_runs: Vec<WeatherRun>,
}

/// Reads the fields of [`Measures`], which an aborted run does not have. By itself, serde would also return `None` if
/// one of them is damaged.
fn measures<'de, D: Deserializer<'de>>(fields: D) -> Result<Option<Measures>, D::Error> {
    let fields = serde_json::Map::deserialize(fields)?;
    match fields.contains_key("failovers") {
        true => serde_json::from_value(fields.into()).map(Some),
        false => Ok(None),
    }
    .map_err(serde::de::Error::custom)
}

/// The violation of an invariant.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct BrokenRule {
    pub code: Invariant,
    /// Time since the start of the run, ms.
    pub at_ms: f64,
    /// The nodes that are involved.
    pub nodes: Vec<String>,
    /// A description.
    pub words: String,
    /// The lines of the event log that prove it. The header is line 1.
    pub lines: Vec<usize>,
}

/// The overall result of a drill, ordered from best to worst. The worst one wins. A broken
/// invariant is worse than a missed expectation, because it means that no measure can be trusted. A
/// missed expectation is worse than an inconclusive result, because it was really measured.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DrillOutcome {
    /// No invariant was broken, and every expectation is met.
    Pass,
    /// Something could not be judged.
    Inconclusive,
    /// An expectation was missed.
    ExpectationMissed,
    /// An invariant broke.
    InvariantBroken,
}

impl DrillOutcome {
    /// The result of a comparison. A difference counts even if there is too little to show that the rest agrees.
    #[must_use]
    pub const fn of_comparison(differs: bool, is_conclusive: bool) -> Self {
        match (differs, is_conclusive) {
            (true, _) => Self::ExpectationMissed,
            (false, true) => Self::Pass,
            (false, false) => Self::Inconclusive,
        }
    }

    /// The exit code of `redrill`.
    #[must_use]
    pub const fn exit_code(self) -> u8 {
        match self {
            Self::Pass => 0,
            Self::ExpectationMissed => 100,
            Self::InvariantBroken => 102,
            Self::Inconclusive => 103,
        }
    }
}

impl From<Verdict> for DrillOutcome {
    fn from(verdict: Verdict) -> Self {
        match verdict {
            Verdict::Valid => Self::Pass,
            Verdict::Unknown => Self::Inconclusive,
            Verdict::Invalid => Self::InvariantBroken,
        }
    }
}

impl From<ExpectationOutcome> for DrillOutcome {
    fn from(outcome: ExpectationOutcome) -> Self {
        match outcome {
            ExpectationOutcome::Met => Self::Pass,
            ExpectationOutcome::NotEnoughData => Self::Inconclusive,
            ExpectationOutcome::Missed => Self::ExpectationMissed,
        }
    }
}

/// Why a run of an old log is inconclusive.
const NOTHING_EXPECTED: &str = "the event log does not contain what the drill expects, because \
     redrill 0.2 or older wrote it. The summary.json of that run has the results";

/// The same for a log that was concluded from the log files of servers.
const NO_DRILL: &str = "the event log is not that of a drill, so nothing is expected of it";

impl RunSummary {
    /// The summary of a completed run.
    #[must_use]
    pub fn new(
        scenario: &Scenario,
        trace: &Trace,
        trace_hash: TraceHash,
        findings: &Findings,
        measures: Measures,
    ) -> Self {
        let expected = scenario.expected();
        Self::judged(Some(&expected), trace, trace_hash, findings, measures)
    }

    /// The summary of a completed run. `expected` is `None` if nobody knows it.
    #[must_use]
    pub fn judged(
        expected: Option<&Expected>,
        trace: &Trace,
        trace_hash: TraceHash,
        findings: &Findings,
        measures: Measures,
    ) -> Self {
        let history = History::new(trace, findings);
        Self::from_history(expected, &history, trace_hash, findings, measures)
    }

    /// Measures a run, and gives the same as [`Self::judged`].
    #[must_use]
    pub fn measured(
        expected: Option<&Expected>,
        trace: &Trace,
        trace_hash: TraceHash,
        findings: &Findings,
    ) -> Self {
        let history = History::new(trace, findings);
        let measures = Measures::from_history(&history, findings);
        Self::from_history(expected, &history, trace_hash, findings, measures)
    }

    fn from_history(
        expected: Option<&Expected>,
        history: &History<'_>,
        trace_hash: TraceHash,
        findings: &Findings,
        mut measures: Measures,
    ) -> Self {
        let trace = history.trace;
        let unexpected = expected.map_or_else(Vec::new, |expected| {
            unexpected_outages(&expected.steps, history, &measures)
        });
        let unexpected_outages = unexpected
            .iter()
            .map(|outage| outage.words(&history.model))
            .collect();
        if let Some(facts) = measures.facts_mut() {
            facts.unexpected = unexpected;
        }
        let unknowns = findings.unknowns.iter().map(|it| it.words.clone());
        let no_expectations = match expected {
            Some(_) => None,
            None if trace.header.has(Evidence::Drill) => Some(NOTHING_EXPECTED.to_owned()),
            None => Some(NO_DRILL.to_owned()),
        };
        let failing_clients = faultless::failures(trace, expected);
        let mut programs: Vec<_> = measures.programs.iter().collect();
        programs.sort_by_key(|program| program.rank());
        let programs = programs.into_iter();
        let of_programs = Vec::from_iter(programs.clone().filter_map(|it| it.unknown.clone()));
        let of_clients = if failing_clients.is_some() || !of_programs.is_empty() {
            Verdict::Unknown
        } else {
            Verdict::Valid
        };
        let codes = Invariant::ALL.iter();
        Self {
            seed: trace.header.seed,
            verdict: findings.verdict().max(of_clients),
            events: trace.records.len(),
            trace_hash: Some(trace_hash),
            simulation: trace.header.simulation,
            violations: broken_rules(&trace.header, findings),
            invariants: codes.map(|code| (*code, findings.result(*code))).collect(),
            not_checked: findings.not_checked.clone(),
            unknowns: (of_programs.into_iter().chain(unknowns))
                .chain(failing_clients)
                .chain(no_expectations)
                .collect(),
            steps_expected: expected.map_or_else(Vec::new, |expected| {
                evaluate_steps(&expected.steps, &measures)
            }),
            unexpected_outages,
            unexpected_loss: expected
                .and_then(|expected| measures.unexpected_loss(expected).cloned()),
            caveats: expected.map_or_else(Vec::new, |expected| {
                caveats::of(expected, trace, findings, &measures)
            }),
            client_errors: programs.flat_map(|it| it.failures.clone()).collect(),
            error: None,
            measures: Some(measures),
            assumed: Vec::new(),
            unknown_servers: expected.map_or_else(Vec::new, |it| it.unknown_servers.clone()),
            weather_runs: Vec::new(),
        }
    }

    /// The summary of an aborted run.
    #[must_use]
    pub const fn failed(seed: u64, error: String) -> Self {
        Self {
            seed,
            verdict: Verdict::Unknown,
            measures: None,
            events: 0,
            trace_hash: None,
            simulation: Some(SIMULATION),
            violations: Vec::new(),
            invariants: BTreeMap::new(),
            not_checked: Vec::new(),
            unknowns: Vec::new(),
            steps_expected: Vec::new(),
            unexpected_outages: Vec::new(),
            unexpected_loss: None,
            caveats: Vec::new(),
            client_errors: Vec::new(),
            error: Some(error),
            assumed: Vec::new(),
            unknown_servers: Vec::new(),
            weather_runs: Vec::new(),
        }
    }

    /// Whether the cluster was still down when it had time to recover. No expectation allows that.
    #[must_use]
    pub fn is_down(&self) -> bool {
        let aftermath = self.measures.iter().flat_map(|it| &it.aftermath);
        aftermath.into_iter().any(|it| it.is_down)
    }
}

fn broken_rules(header: &Header, findings: &Findings) -> Vec<BrokenRule> {
    let name = |node: &u16| {
        header
            .nodes
            .get(usize::from(*node))
            .map_or_else(|| "?".to_owned(), |info| info.name.clone())
    };
    findings
        .violations
        .iter()
        .map(|violation| BrokenRule {
            code: violation.code,
            at_ms: violation.at_us as f64 / 1000.0,
            nodes: violation.nodes.iter().map(name).collect(),
            words: violation.words.clone(),
            lines: violation.evidence.iter().map(|index| index + 2).collect(),
        })
        .collect()
}

impl Summary {
    /// The repair of the first run that has one.
    #[must_use]
    pub fn repair(&self) -> Option<&crate::results::advice::Advice> {
        let mut runs = self
            .runs
            .iter()
            .filter_map(|it| it.measures.as_ref()?.aftermath.as_ref());
        runs.find_map(|it| it.repair.as_ref())
    }

    /// Summarizes the runs of a drill. They must be in the order of their seeds.
    #[must_use]
    pub fn new(
        scenario: &Scenario,
        world: &str,
        invocation: &Invocation,
        runs: Vec<RunSummary>,
    ) -> Self {
        Self {
            drill: scenario.name.clone(),
            question: scenario.question.clone(),
            world: world.to_owned(),
            engine: scenario.nodes_in_words(),
            config: scenario.config_text.clone(),
            ..Self::of_runs(&scenario.limits(), invocation, runs)
        }
    }

    /// Summarizes a run of which only the event log is left.
    #[must_use]
    pub fn of_trace(trace: &Trace, invocation: &Invocation, run: RunSummary) -> Self {
        let header = &trace.header;
        Self {
            drill: header.drill.clone(),
            question: header.question.clone(),
            world: header.world.clone(),
            engine: header.nodes_in_words(),
            config: header.config.clone(),
            ..Self::of_runs(trace.limits(), invocation, vec![run])
        }
    }

    /// The results of `[expect]`, in the order of the drill.
    pub fn all_expectations(&self) -> &[EvaluatedExpectation] {
        &self.expectations
    }

    /// The measures of the runs that were not aborted.
    #[must_use]
    pub fn measures(&self) -> Vec<&Measures> {
        measures_of(&self.runs)
    }

    /// The words of the first invariant that a run broke.
    #[must_use]
    pub fn broken(&self) -> Option<&str> {
        let first = self.runs.iter().find_map(|it| it.violations.first());
        first.map(|it| it.words.as_str())
    }

    /// A statistic of a measure over the runs that were not aborted; `None` without values. Unlike [`Self::quantiles`], it says
    /// whether this number is a lower bound.
    #[must_use]
    pub fn statistic(&self, measure: Measure, statistic: Statistic) -> Option<Value> {
        summarize(measure, statistic, &self.measures())
    }

    /// [`Self::statistic`] for a table.
    #[must_use]
    pub fn cell(&self, measure: Measure, statistic: Statistic) -> String {
        let value = self.statistic(measure, statistic);
        value.map_or_else(|| "-".to_owned(), |it| it.cell(measure.unit()))
    }

    /// The acknowledged writes that all runs together have lost.
    #[must_use]
    pub fn lost_writes(&self) -> Value {
        let sum = |all: &[&Measures]| summarize(Measure::LostAckedWrites, Statistic::Count, all);
        with_aborted(&self.runs, sum).unwrap_or(Value::at_least(0.0))
    }

    /// The summary without the description of the drill.
    fn of_runs(limits: &[Expectation], invocation: &Invocation, runs: Vec<RunSummary>) -> Self {
        let seeds: Vec<u64> = runs.iter().map(|run| run.seed).collect();
        let expectations = evaluate_runs(limits, &runs);
        let quantiles = quantiles(&measures_of(&runs));
        let verdict = runs
            .iter()
            .map(|run| run.verdict)
            .max()
            .unwrap_or(Verdict::Unknown);
        let failures = failures::worst_first(limits, &expectations, invocation, &runs);
        let assessment = Assessment::new(&runs, &expectations);
        let (outcome, untested) = (assessment.outcome(), assessment.untested());
        let mut summary = Self {
            schema_version: SCHEMA_VERSION,
            drill: String::new(),
            question: None,
            world: String::new(),
            engine: String::new(),
            unknown_servers: unknown_servers(&runs),
            config: BTreeMap::new(),
            outcome,
            verdict,
            explanations: Assessment::new(&runs, &[]).explanations(),
            seeds,
            interrupted: false,
            untested,
            runs,
            quantiles,
            expectations,
            failures,
        };
        summary.add_failure_of_all(
            summary.untested.clone(),
            invocation.repeat_all(&summary.seeds),
        );
        summary
    }
}

/// The measures of the runs that were not aborted.
pub(crate) fn measures_of(runs: &[RunSummary]) -> Vec<&Measures> {
    runs.iter()
        .filter_map(|run| run.measures.as_ref())
        .collect()
}

/// The results of limits over all runs together.
pub(crate) fn evaluate_runs(
    limits: &[Expectation],
    runs: &[RunSummary],
) -> Vec<EvaluatedExpectation> {
    with_aborted(runs, |all| evaluate(limits, all))
}

/// Calls `look` with the measures of all runs. Those of an aborted run are unknown.
fn with_aborted<'a, T>(
    runs: impl IntoIterator<Item = &'a RunSummary>,
    look: impl FnOnce(&[&Measures]) -> T,
) -> T {
    let unknown = Measures::not_taken();
    let all = runs
        .into_iter()
        .map(|run| run.measures.as_ref().unwrap_or(&unknown));
    look(&all.collect::<Vec<_>>())
}

/// The unknown servers of these runs, each once.
pub(crate) fn unknown_servers<'a>(
    runs: impl IntoIterator<Item = &'a RunSummary>,
) -> Vec<UnknownServer> {
    let mut servers = Vec::new();
    for server in runs.into_iter().flat_map(|run| &run.unknown_servers) {
        if !servers.contains(server) {
            servers.push(server.clone());
        }
    }
    servers
}

fn quantiles(runs: &[&Measures]) -> BTreeMap<String, Quantiles> {
    Measure::ALL
        .iter()
        .filter_map(|&measure| {
            let values = values(measure, runs);
            let mut sorted: Vec<f64> = values.iter().map(|it| it.value).collect();
            sorted.sort_unstable_by(f64::total_cmp);
            let quantiles = Quantiles {
                lower_bounds: values.iter().filter(|it| it.at_least).count(),
                ..Quantiles::of(&sorted)?
            };
            Some((measure_key(measure), quantiles))
        })
        .collect()
}

/// The JSON key of a measure: its name, with the suffix `_ms` if it is a time.
#[must_use]
pub fn measure_key(measure: Measure) -> String {
    let name = measure.name().replace('-', "_");
    match measure.unit() {
        Unit::Time => name + "_ms",
        Unit::Number | Unit::Share | Unit::ByteRate => name,
    }
}
