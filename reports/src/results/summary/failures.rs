//! The issues of an assessment in words, each with its seed and the command that repeats it.

use std::cmp::Ordering;
use std::collections::BTreeSet;

use redrill_sim::scenario::{Expectation, Measure, Statistic, StepExpectation};
use rustc_hash::FxHashMap;
use serde::{Deserialize, Serialize};

use super::{DrillOutcome, Invocation, Issue, RunSummary, Summary};
use crate::results::expectations::{
    EvaluatedExpectation, EvaluatedStep, ExpectationOutcome, evaluate, range,
};
use crate::results::measures::Value;
use crate::results::words::{paragraph, verdict};
use crate::text::{bound, counted};

/// A problem of one run or of all runs.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Failure {
    pub outcome: DrillOutcome,
    /// The seed; `None` if the problem concerns all runs together.
    pub seed: Option<u64>,
    /// A description.
    pub words: String,
    /// The command that reproduces it.
    pub repeat: String,
}

/// The failures of all runs. `results` are those of `limits`.
pub(super) fn worst_first(
    limits: &[Expectation],
    results: &[EvaluatedExpectation],
    invocation: &Invocation,
    runs: &[RunSummary],
) -> Vec<Failure> {
    let mut by_outage: Vec<&RunSummary> = runs.iter().collect();
    by_outage.sort_by(|one, other| longest_outage_ms(other).total_cmp(&longest_outage_ms(one)));
    let mut failures = Vec::new();
    for run in by_outage {
        // The sentences have no time, so one that comes again says nothing new.
        let mut said = BTreeSet::new();
        for issue in run
            .issues()
            .into_iter()
            .filter(|issue| said.insert(issue.words()))
        {
            let failure = Failure {
                outcome: issue.outcome(),
                seed: Some(run.seed),
                words: issue.words(),
                repeat: invocation.repeat(run.seed),
            };
            failures.push((issue.key(), failure));
        }
    }
    for (limit, result) in limits.iter().zip(results) {
        let missed = missed(limit, result, invocation, runs).into_iter();
        failures.extend(missed.map(|failure| (Issue::Limit(result).key(), failure)));
    }
    failures.sort_by_key(|(key, _)| *key);
    failures.into_iter().map(|(_, failure)| failure).collect()
}

/// As clients felt it, if the run still has its facts.
fn felt_outage_ms(run: &RunSummary) -> f64 {
    let worst = run
        .measures
        .as_ref()
        .and_then(|run| run.facts()?.worst_outage());
    worst.map_or_else(
        || longest_outage_ms(run),
        |(_, impact)| impact.longest_us() as f64 / 1000.0,
    )
}

fn longest_outage_ms(run: &RunSummary) -> f64 {
    let outages = run.measures.iter().flat_map(|run| &run.outages);
    outages.map(|outage| outage.lasted_ms).fold(0.0, f64::max)
}

impl Issue<'_> {
    #[must_use]
    pub fn words(self) -> String {
        match self {
            Self::Broken(rule) => format!("{}: {}", rule.code.label(), rule.words),
            Self::NotRecovered => "the cluster did not recover after the drill".into(),
            Self::RefusedReplica => {
                "a master refuses the password of its replica, and will go on doing so".into()
            }
            Self::Step(step, number) => {
                format!("step {number} (line {}): {}", step.line, missed_step(step))
            }
            Self::Limit(limit) => match (&limit.why_incomplete, limit.measured) {
                (Some(why), _) => format!("{}: measured {}; {why}", limit.text, measured(limit)),
                (None, Some(_)) => format!("{}: measured {}", limit.text, measured(limit)),
                (None, None) => format!("{}: there are no values", limit.text),
            },
            Self::UnexpectedLoss(loss) => paragraph(&verdict::unexpected_loss(loss, true)),
            Self::Caveat(caveat) => format!(
                "{} {}",
                caveat.words,
                verdict::how_to_accept(&[caveat.kind]).text
            ),
            Self::Interrupted => "the run was interrupted".into(),
            Self::ProgramFailed(words)
            | Self::UnexpectedOutage(words)
            | Self::Untested(words)
            | Self::NotJudged(words) => words.to_string(),
        }
    }
}

fn missed_step(step: &EvaluatedStep) -> String {
    match (step.failovers, step.expected) {
        (None, _) => "it was skipped".into(),
        (_, StepExpectation::NoFailover) => "a replica was promoted".into(),
        _ if step.not_replaced.is_empty() => "no promotion belongs to this step".into(),
        _ => format!("nobody took over for {}", step.not_replaced.join(", ")),
    }
}

/// The runs that miss a limit by themselves, the worst first. The result over all runs comes before
/// them if it says more than the worst run does, as a quantile or a sum.
fn missed(
    limit: &Expectation,
    overall: &EvaluatedExpectation,
    invocation: &Invocation,
    runs: &[RunSummary],
) -> Vec<Failure> {
    if overall.outcome == ExpectationOutcome::Met {
        return Vec::new();
    }
    let failure = |run: Option<&RunSummary>, result: &EvaluatedExpectation, repeat| Failure {
        outcome: result.outcome.into(),
        seed: run.map(|run| run.seed),
        words: missed_words(limit, result, run.map_or(runs, std::slice::from_ref)),
        repeat,
    };
    let alone = runs.iter().filter_map(|run| {
        let alone = evaluate(std::slice::from_ref(limit), &[run.measures.as_ref()?]).pop()?;
        (alone.outcome == overall.outcome && alone.measured.is_some()).then_some((run, alone))
    });
    let mut alone: Vec<_> = alone.collect();
    alone.sort_by(|(_, one), (_, other)| distance(other).total_cmp(&distance(one)));
    let mut failures = Vec::new();
    let is_extreme = matches!(overall.statistic, Statistic::Min | Statistic::Max);
    if alone.is_empty() || (runs.len() > 1 && !is_extreme) {
        let seeds: Vec<u64> = runs.iter().map(|run| run.seed).collect();
        failures.push(failure(None, overall, invocation.repeat_all(&seeds)));
    }
    for (run, result) in alone {
        failures.push(failure(Some(run), &result, invocation.repeat(run.seed)));
    }
    failures
}

/// How far the measured value is from its bound.
fn distance(result: &EvaluatedExpectation) -> f64 {
    result
        .measured
        .map_or(0.0, |value| (value - result.bound).abs())
}

/// The value that a limit is about, in one run.
pub(super) fn value_in(run: &RunSummary, limit: &EvaluatedExpectation) -> Option<f64> {
    let sample = run
        .measures
        .as_ref()?
        .sample_for(limit.measure, &limit.text);
    let (least, _) = range(limit.measure, limit.statistic, &[sample])?;
    Some(least)
}

/// Whether a limit is not met, and one run is on the same side of it as all runs together.
pub(super) fn misses_too(run: &RunSummary, limit: &EvaluatedExpectation) -> bool {
    // With `<` or `>`, the bound itself is on the wrong side.
    let is_strict = !limit.text.contains('=');
    let side = |value: f64| value.total_cmp(&limit.bound);
    let own = value_in(run, limit).map(side);
    limit.outcome != ExpectationOutcome::Met
        && (own == limit.measured.map(side) || is_strict && own == Some(Ordering::Equal))
}

/// Why a value of this measure is a lower bound.
pub(super) fn why_undecided(measure: Measure) -> &'static str {
    if measure == Measure::FailoverTime {
        "an outage had no failover during the drill. To accept that, limit write-gap instead"
    } else if [Measure::WriteGap, Measure::ReadGap].contains(&measure) {
        "the drill is too short to decide it, or its clients tried too rarely during the outage"
    } else {
        "the drill is too short to decide it"
    }
}

/// `write-gap 123.80 s, expected < 15 s`.
fn missed_words(
    expectation: &Expectation,
    result: &EvaluatedExpectation,
    runs: &[RunSummary],
) -> String {
    let mut name = match result.samples {
        1 if result.statistic != Statistic::Count => result.measure.name().to_owned(),
        _ => format!("{} {}", result.measure.name(), result.statistic),
    };
    let samples = runs
        .iter()
        .filter_map(|run| run.measures.as_ref()?.limited.get(&result.text));
    let highest = samples.max_by(|one, other| one.highest().total_cmp(&other.highest()));
    name.extend(highest.map(|sample| sample.subject.suffix()));
    let limit = bound(result.bound, result.unit());
    let expected = format!("expected {} {limit}", expectation.comparison.symbol());
    let why = result.why_incomplete.as_deref();
    match (result.outcome, result.measured) {
        (_, None) => format!(
            "{name}: {}, {expected}",
            why.unwrap_or("there are no values")
        ),
        (ExpectationOutcome::NotEnoughData, Some(_)) => format!(
            "{name} {}, {expected}: {}",
            measured(result),
            why.unwrap_or(why_undecided(result.measure))
        ),
        (ExpectationOutcome::Met | ExpectationOutcome::Missed, Some(_)) => {
            format!("{name} {}, {expected}", measured(result))
        }
    }
}

/// Formats the measured value of an expectation: `at least 32.00 s`.
#[must_use]
pub fn measured(evaluated: &EvaluatedExpectation) -> String {
    let Some(value) = evaluated.measured else {
        let is_met = evaluated.outcome == ExpectationOutcome::Met;
        return if is_met { "none" } else { "-" }.to_owned();
    };
    let at_least = evaluated.at_least;
    Value { value, at_least }.words(evaluated.unit())
}

impl Summary {
    /// Records that the other seeds did not run. `repeat` is the command that runs all.
    pub fn interrupt(&mut self, repeat: String) {
        self.interrupted = true;
        self.add_failure_of_all(self.interruption(), repeat);
    }

    /// For what leaves all runs together inconclusive.
    pub(super) fn add_failure_of_all(&mut self, words: Option<String>, repeat: String) {
        let outcome = DrillOutcome::Inconclusive;
        self.outcome = self.assessment().outcome();
        let failure = words.map(|words| Failure {
            outcome,
            seed: None,
            words,
            repeat,
        });
        let worse = self.failures.partition_point(|it| it.outcome > outcome);
        self.failures.splice(worse..worse, failure);
    }

    /// `None` if all seeds have run.
    #[must_use]
    pub fn interruption(&self) -> Option<String> {
        let seeds = counted(self.seeds.len() as u64, "seed");
        (self.interrupted).then(|| format!("the run was interrupted after {seeds}"))
    }

    /// The failures of each seed, worst seed first. `None` stands for all runs together.
    #[must_use]
    pub fn failures_by_seed(&self) -> Vec<(Option<u64>, Vec<&Failure>)> {
        let mut places: FxHashMap<Option<u64>, usize> = FxHashMap::default();
        let mut seeds: Vec<(Option<u64>, Vec<&Failure>)> = Vec::new();
        for failure in &self.failures {
            let place = *places.entry(failure.seed).or_insert(seeds.len());
            match seeds.get_mut(place) {
                Some((_, failures)) => failures.push(failure),
                None => seeds.push((failure.seed, vec![failure])),
            }
        }
        seeds
    }

    /// The seeds that failed by themselves, worst first.
    #[must_use]
    pub fn failed_seeds(&self) -> Vec<u64> {
        let seeds = self.failures_by_seed().into_iter();
        seeds.filter_map(|(seed, _)| seed).collect()
    }

    /// The worst seed of each kind of failure. Failures of one kind differ only in numbers, such as times and seeds.
    #[must_use]
    pub fn examples(&self) -> Vec<u64> {
        let runs: FxHashMap<u64, &RunSummary> =
            self.runs.iter().map(|run| (run.seed, run)).collect();
        let limits = &self.expectations;
        let unmet = limits
            .iter()
            .filter(|limit| limit.outcome != ExpectationOutcome::Met);
        let kind = |run: &RunSummary| {
            let issues: BTreeSet<_> = run.issues().into_iter().map(Issue::key).collect();
            let broken: BTreeSet<_> = run.violations.iter().map(|rule| rule.code).collect();
            let sides = unmet
                .clone()
                .map(|limit| Some(value_in(run, limit)?.total_cmp(&limit.bound)));
            (issues, broken, sides.collect::<Vec<_>>())
        };
        let mut kinds = BTreeSet::new();
        let mut seeds = self.failed_seeds();
        seeds.retain(|seed| runs.get(seed).is_some_and(|run| kinds.insert(kind(run))));
        seeds
    }

    /// The [`Self::examples`] that have an issue which no worse seed has.
    #[must_use]
    pub fn distinct_failed_seeds(&self) -> Vec<u64> {
        let (mut kinds, mut broken) = (BTreeSet::new(), BTreeSet::new());
        let limits = &self.expectations;
        let mut seeds = self.examples();
        seeds.retain(|seed| {
            let known = kinds.len() + broken.len();
            for run in self.runs.iter().filter(|run| run.seed == *seed) {
                let missed = limits.iter().filter(|limit| misses_too(run, limit));
                let issues = run.issues().into_iter().chain(missed.map(Issue::Limit));
                kinds.extend(issues.map(Issue::key));
                broken.extend(run.violations.iter().map(|rule| rule.code));
            }
            known == 0 || kinds.len() + broken.len() > known
        });
        seeds
    }

    /// The seed that failed worst. If none failed, the one that lost most writes, or else had the longest outage.
    /// `None` if there is no run with measures.
    #[must_use]
    pub fn worst_seed(&self) -> Option<u64> {
        let measured = self.runs.iter().filter(|run| run.measures.is_some());
        // `rev`, because `max_by` returns the last of equal runs.
        let lost = |run: &RunSummary| run.measures.as_ref().map(|run| run.lost_acked_writes);
        let longest = measured.rev().max_by(|one, other| {
            let by_outage = felt_outage_ms(one).total_cmp(&felt_outage_ms(other));
            lost(one).cmp(&lost(other)).then(by_outage)
        });
        let failed = self.failed_seeds().into_iter().find(|seed| {
            let run = self.runs.iter().find(|run| run.seed == *seed);
            run.is_some_and(|run| run.measures.is_some())
        });
        failed.or_else(|| longest.map(|run| run.seed))
    }
}
