//! Compares the two worlds: the drills of the library run in both, and the same facts must
//! follow. Times may differ within a tolerance.
//!
//! `LONG_TESTS=1 CONFORMANCE_RUNS=100 cargo test --release -p redrill --test slow conformance -- --nocapture` runs
//! this many seeds of each drill in each world, at full length, and prints a table of all phases.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::ops::Range;
use std::sync::Mutex;

use rayon::prelude::*;
use redrill::{Drill, FinishedRun, LIBRARY};
use redrill_node::Fact;
use redrill_reports::measures::{Failover, FailoverHow};
use redrill_reports::statistics::{
    Interval, fisher_exact, kolmogorov_smirnov, median_interval, quantile, stratified_rank_sum,
};
use redrill_sim::WorldKind;
use redrill_sim::scenario::{Step, Trigger};
use redrill_sim::trace::{Event, NodeNumber, ProcessChange, Trace};

/// Runs of each drill in the event world and in the turmoil world, which is about twenty times slower. They can only show
/// that a fact is never or always the same, so a drill that differs gets [`MORE_SEEDS`].
const FEW_SEEDS: [u64; 2] = [6, 1];

const MORE_SEEDS: [u64; 2] = [18, 6];

/// Significance level of the tests on facts.
const REJECTED_BELOW: f64 = 0.01;

/// Significance level of each of the many tests on times. Every change of the random numbers repeats
/// all of them by chance, and at 0.01 every second change would show a difference that does not
/// exist.
const TIMES_REJECTED_BELOW: f64 = 0.001;

/// Allowed relative difference of the medians of a phase, over all drills. In the turmoil world
/// everything happens at a whole millisecond, so that ticks are 101 ms apart instead of 100.9, and
/// a message takes up to 1 ms longer: this causes less than 1 %. A larger difference with few runs
/// is accepted if the 95 % interval of the median reaches this tolerance. With many runs the
/// interval is short.
const MEDIANS_WITHIN: f64 = 0.05;

/// Shorter phases depend on which tick comes first. A manual failover starts with the next event on
/// the replica, at the latest with its cron.
const TICK_MS: f64 = 101.0;

/// The facts of a run as text, without times.
type Facts = BTreeSet<String>;

/// The results of all runs of a drill in one world.
#[derive(Default)]
struct Shown {
    runs: usize,
    /// For each fact, the number of runs with it.
    facts: BTreeMap<String, usize>,
    /// The nodes that each step hit, by seed.
    hit: BTreeMap<u64, Vec<(u16, Vec<NodeNumber>)>>,
    /// Times of all failovers by phase, ms after the fault.
    phases: BTreeMap<&'static str, Vec<f64>>,
}

impl Shown {
    fn of(drill: &Drill, world: WorldKind, seeds: Range<u64>) -> Self {
        let shown = Mutex::new(Self::default());
        let drill = drill.clone().world(world).seeds(seeds).jobs(1);
        let outcome = drill.simulate(&|run| shown.lock().unwrap().add(run));
        outcome.unwrap().assert_valid();
        let mut shown = shown.into_inner().unwrap();
        for times in shown.phases.values_mut() {
            times.sort_unstable_by(f64::total_cmp);
        }
        shown
    }

    fn add(&mut self, run: &FinishedRun<'_>) {
        let trace = run.trace.unwrap();
        self.runs += 1;
        for fact in facts(run, trace) {
            *self.facts.entry(fact).or_default() += 1;
        }
        self.hit.insert(run.summary.seed, hit(trace));
        for failover in &run.summary.measures.as_ref().unwrap().failovers {
            for (phase, ms) in phases(failover) {
                self.phases.entry(phase).or_default().push(ms);
            }
        }
    }

    fn with(&self, fact: &str) -> (usize, usize) {
        (self.facts.get(fact).copied().unwrap_or_default(), self.runs)
    }
}

fn facts(run: &FinishedRun<'_>, trace: &Trace) -> Facts {
    let mut facts = Facts::new();
    let measures = run.summary.measures.as_ref().unwrap();
    for failover in &measures.failovers {
        let Failover { node, promoted, .. } = failover;
        let by_whom = match (failover.how, failover.is_false) {
            (_, true) => "without need",
            (FailoverHow::Automatic, _) => "after a failure",
            (_, _) => "by an operator",
        };
        facts.insert(format!("{promoted} replaces {node} {by_whom}"));
    }
    facts.insert(format!("{} promotions", measures.failovers.len()));
    for step in &run.summary.steps_expected {
        let promotions = step.failovers.unwrap_or_default();
        facts.insert(format!("step {}: {promotions} promotions", step.step));
    }
    for broken in run.findings.unwrap().broken() {
        facts.insert(format!("{} broken", broken.name()));
    }
    facts.insert(format!("verdict {:?}", run.summary.verdict));
    if measures.lost_acked_writes > 0 {
        facts.insert("acknowledged writes lost".to_owned());
    }
    for cause in measures.lost_by_cause.keys() {
        facts.insert(format!("loss of cause {cause}"));
    }
    if measures.coverage_gap_ms > 0.0 {
        facts.insert("slots without a server for a while".to_owned());
    }
    if serves_all(trace) {
        facts.insert("every node that runs serves at the end".to_owned());
    }
    facts
}

/// Whether the cluster state was ok at the end on every running node.
fn serves_all(trace: &Trace) -> bool {
    let mut ok = vec![false; trace.header.nodes.len()];
    let mut runs = vec![false; trace.header.nodes.len()];
    for record in &trace.records {
        match &record.event {
            Event::Node {
                node,
                fact: Fact::ClusterState { ok: is_ok, .. },
            } => {
                ok[usize::from(*node)] = *is_ok;
            }
            Event::Process { node, change } => match change {
                ProcessChange::Started => {
                    (runs[usize::from(*node)], ok[usize::from(*node)]) = (true, false);
                }
                ProcessChange::Crashed(_) => runs[usize::from(*node)] = false,
                ProcessChange::Stalled(_) | ProcessChange::Resumed => (),
            },
            _ => (),
        }
    }
    runs.iter().zip(ok).all(|(runs, ok)| !runs || ok)
}

fn hit(trace: &Trace) -> Vec<(u16, Vec<NodeNumber>)> {
    let began = trace
        .records
        .iter()
        .filter_map(|record| match &record.event {
            Event::FaultBegan { step, targets, .. } => Some((*step, targets.nodes.to_vec())),
            _ => None,
        });
    began.collect()
}

fn phases(failover: &Failover) -> Vec<(&'static str, f64)> {
    let phases = [
        ("PFAIL", failover.first_pfail_ms),
        ("FAIL", failover.fail_ms),
        ("election", failover.election_start_ms),
        ("won", Some(failover.won_ms)),
        ("write gap", failover.write_gap_ms),
    ];
    let known = |(phase, ms): (&'static str, Option<f64>)| Some((phase, ms?));
    phases.into_iter().filter_map(known).collect()
}

/// Sixty nodes take minutes in the turmoil world.
const FEWER_MASTERS: [&str; 3] = [
    "step.1.restart-after=40s",
    "expect.failovers=min >= 1",
    "cluster.masters=6",
];

/// A drill of the library as it is compared.
fn drill(name: &str) -> Drill {
    let mut drill = Drill::from_library(name).unwrap();
    if name == "third-of-masters" {
        drill = with(drill, FEWER_MASTERS.map(str::to_owned).to_vec());
    }
    match std::env::var("CONFORMANCE_RUNS") {
        Ok(_) => drill,
        Err(_) => shortened(drill),
    }
}

fn with(drill: Drill, changes: Vec<String>) -> Drill {
    changes
        .iter()
        .fold(drill, |drill, change| drill.set(change).unwrap())
}

/// Removes the calm time before the first step and after the last fault, except for a few seconds. The turmoil world
/// needs as long for calm time as for a failover.
fn shortened(drill: Drill) -> Drill {
    const BEFORE_US: u64 = 4_000_000;
    const AFTER_US: u64 = 10_000_000;
    let times = |step: &Step| match step.trigger {
        Trigger::At { at_us, jitter_us } => Some((
            at_us,
            at_us + jitter_us + step.length_us().unwrap_or(AFTER_US),
        )),
        Trigger::After { .. } | Trigger::Then { .. } | Trigger::Before | Trigger::Repair { .. } => {
            None
        }
    };
    let scenario = drill.scenario();
    if drill.text().contains("\nthen ") {
        let written = drill.text().matches("[[step]]").count();
        let sooner = (1..=written).map(|step| format!("step.{step}.then=9s"));
        return with(drill, sooner.chain(["duration=90s".to_owned()]).collect());
    }
    let Some(times) = scenario.steps.iter().map(times).collect::<Option<Vec<_>>>() else {
        return drill;
    };
    let (begins, ends): (Vec<u64>, Vec<u64>) = times.into_iter().unzip();
    let skipped_us = begins.iter().min().unwrap().saturating_sub(BEFORE_US);
    let end_us = scenario
        .duration_us
        .min(ends.iter().max().unwrap() + AFTER_US);
    let steps = (1..)
        .zip(begins)
        .map(|(step, at_us)| format!("step.{step}.at={}us", at_us - skipped_us));
    let duration = format!("duration={}us", end_us - skipped_us);
    with(drill, steps.chain([duration]).collect())
}

/// How to compare facts that appear in all runs of the event world or in none.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Certainty {
    /// Treat them as certain. A single different run in the turmoil world counts as a difference,
    /// which is then tested again with more seeds.
    Assumed,
    /// Use a statistical test. A fact with a probability of 95 % appears in all of twelve runs half
    /// of the time, so a different run alone proves nothing.
    Tested,
}

/// Differences between the worlds that neither chance nor their time resolution explains.
fn differences(event: &Shown, turmoil: &Shown, certainty: Certainty) -> Vec<String> {
    let mut differences = Vec::new();
    for (seed, hit) in &turmoil.hit {
        if event.hit.get(seed).is_some_and(|other| other != hit) {
            differences.push(format!(
                "seed {seed} hits {hit:?} and {:?}",
                event.hit[seed]
            ));
        }
    }
    let all: BTreeSet<&String> = event.facts.keys().chain(turmoil.facts.keys()).collect();
    for fact in all {
        let (one, other) = (event.with(fact), turmoil.with(fact));
        let is_certain = one.0 == 0 || one.0 == one.1;
        let same = match is_certain && certainty == Certainty::Assumed {
            true => one.0 * other.1 == other.0 * one.1,
            false => fisher_exact(one, other) >= REJECTED_BELOW,
        };
        if !same {
            differences.push(format!("{fact}: {one:?} and {other:?} of all runs"));
        }
    }
    for (phase, times) in &event.phases {
        let others = turmoil.phases.get(phase).map_or(&[][..], Vec::as_slice);
        let (Some(one), Some(other)) = (quantile(times, 0.5), quantile(others, 0.5)) else {
            differences.push(format!("{phase}: only in one of the worlds"));
            continue;
        };
        let p_value = kolmogorov_smirnov(&alone(times), &alone(others)).unwrap();
        let is_apart = (one - other).abs() > TICK_MS;
        if is_apart && p_value < TIMES_REJECTED_BELOW {
            differences.push(format!("{phase}: {one:.0} ms and {other:.0} ms"));
        }
    }
    differences
}

/// The times of one phase over all drills.
#[derive(Default)]
struct Pooled {
    /// Times in the turmoil world and in the event world, by drill.
    drills: Vec<(Vec<f64>, Vec<f64>)>,
    /// Each time in the turmoil world divided by the median of the event world.
    ratios: Vec<f64>,
}

impl Pooled {
    /// Adds a drill. Both lists must be sorted.
    fn add(&mut self, event: &[f64], turmoil: &[f64]) {
        let median = quantile(event, 0.5).unwrap();
        self.ratios.extend(turmoil.iter().map(|ms| ms / median));
        self.drills.push((turmoil.to_vec(), event.to_vec()));
    }

    /// The relative difference of the median in the turmoil world, its interval, and the p-value of
    /// the stratified rank test.
    fn judged(&mut self) -> (f64, Interval, f64) {
        self.ratios.sort_unstable_by(f64::total_cmp);
        let p_value = stratified_rank_sum(&self.drills).unwrap();
        let Interval { low, high } = median_interval(&alone(&self.ratios)).unwrap();
        let interval = Interval {
            low: low - 1.0,
            high: high - 1.0,
        };
        (
            quantile(&self.ratios, 0.5).unwrap() - 1.0,
            interval,
            p_value,
        )
    }
}

fn alone(times: &[f64]) -> Vec<Vec<f64>> {
    times.iter().map(|ms| vec![*ms]).collect()
}

/// The seeds of a drill. No two drills share seeds: the same seed has similar effects on two drills
/// and would count twice.
fn seeds(first: u64, usual: u64) -> Range<u64> {
    let wanted = std::env::var("CONFORMANCE_RUNS").ok();
    first..first + wanted.map_or(usual, |seeds| seeds.parse().unwrap())
}

#[test]
fn both_worlds_give_the_same_results() {
    let all = Vec::from_iter(redrill_testing::sample(LIBRARY, 9).map(|drill| drill.name));
    let (differences, table) = compare(both_worlds(&all, 0, FEW_SEEDS), Certainty::Assumed);
    println!("{table}");
    if differences.is_empty() {
        return;
    }
    // With this many tests, some fail by chance. A real difference appears again in a second sample
    // with other seeds.
    let differs = |name: &&str| differences.iter().any(|it| [*name, POOLED].contains(&it.0));
    let differing: Vec<&str> = all.into_iter().filter(differs).collect();
    let (again, table) = compare(both_worlds(&differing, 500, MORE_SEEDS), Certainty::Tested);
    println!("{differences:#?}\n{table}");
    assert!(again.is_empty(), "event and turmoil differ: {again:#?}");
}

/// In place of the name of a drill: the times of all drills together.
const POOLED: &str = "all";

/// The name of a drill, and its runs in the event world and in the turmoil world.
type Both = (&'static str, Shown, Shown);

/// Runs the drills in both worlds, several at a time. `skipped` shifts the seeds.
fn both_worlds(names: &[&'static str], skipped: u64, [event, turmoil]: [u64; 2]) -> Vec<Both> {
    let numbered: Vec<_> = (skipped..).step_by(1000).zip(names).collect();
    let shown = numbered
        .into_par_iter()
        .with_max_len(1)
        .map(|(first, &name)| {
            let drill = drill(name);
            let shown = |world, usual| Shown::of(&drill, world, seeds(first, usual));
            (
                name,
                shown(WorldKind::Event, event),
                shown(WorldKind::Turmoil, turmoil),
            )
        });
    shown.collect()
}

/// Returns the differences between the worlds, each with its drill, and the table of all times.
fn compare(drills: Vec<Both>, certainty: Certainty) -> (Vec<(&'static str, String)>, String) {
    let mut table =
        "| drill | phase | event | turmoil | | KS p |\n|---|---|---|---|---|---|\n".to_owned();
    let mut all = Vec::new();
    let mut pooled: BTreeMap<&str, Pooled> = BTreeMap::new();
    for (name, event, turmoil) in drills {
        for difference in differences(&event, &turmoil, certainty) {
            all.push((name, difference));
        }
        for (phase, times) in &event.phases {
            let Some(others) = turmoil.phases.get(phase) else {
                continue;
            };
            row(&mut table, name, phase, times, others);
            if quantile(times, 0.5) > Some(TICK_MS) {
                pooled.entry(phase).or_default().add(times, others);
            }
        }
    }
    for (phase, mut times) in pooled {
        let (later, interval, p_value) = times.judged();
        let (count, percent) = (times.ratios.len(), 100.0 * later);
        let _ = writeln!(
            table,
            "| {POOLED} | {phase} | | {count} | {percent:+.1} % | {p_value:.3} |"
        );
        let apart = interval.low > MEDIANS_WITHIN || interval.high < -MEDIANS_WITHIN;
        if p_value < TIMES_REJECTED_BELOW || apart {
            all.push((
                POOLED,
                format!("{phase}: {percent:+.1} %, p = {p_value:.4}"),
            ));
        }
    }
    (all, table)
}

/// Adds a row with one phase of a drill in both worlds.
fn row(table: &mut String, drill: &str, phase: &str, event: &[f64], turmoil: &[f64]) {
    let p_value = kolmogorov_smirnov(&alone(event), &alone(turmoil)).unwrap();
    let (one, other) = (
        quantile(event, 0.5).unwrap(),
        quantile(turmoil, 0.5).unwrap(),
    );
    let apart = if one > 0.0 {
        100.0 * (other / one - 1.0)
    } else {
        0.0
    };
    let _ = writeln!(
        table,
        "| {drill} | {phase} | {one:.0} | {other:.0} | {apart:+.1} % | {p_value:.3} |"
    );
}
