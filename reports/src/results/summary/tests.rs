use redrill_node::{Config, Engine};
use redrill_sim::checkers;
use redrill_sim::scenario::{
    Cluster, Comparison, Disk, Expectation, Formation, Keys, Latency, Network, Statistic, Step,
    StepAction, StepExpectation, Trigger, Workload,
};

use super::*;
use crate::sample;

/// A minimal drill with one step, which is expected to cause a failover.
fn scenario(expectations: &[(Measure, Statistic, Comparison, f64, &str)]) -> Scenario {
    let latency = Latency::Constant { value_us: 25.0 };
    let expectation = |(line, it): (usize, &(Measure, Statistic, Comparison, f64, &str))| {
        let (measure, statistic, comparison, bound, text) = *it;
        Expectation {
            measure,
            subject: Default::default(),
            author: Default::default(),
            statistic,
            comparison,
            bound,
            text: text.into(),
            line,
        }
    };
    Scenario {
        name: "kill-master".into(),
        question: Some("How long do clients wait?".into()),
        engine: Engine::default(),
        assumes_engine: false,
        unknown_servers: Vec::new(),
        cluster: Cluster {
            zones: vec!["a".into()],
            nodes: Vec::new(),
            formation: Formation::Formed,
            starts_apart_us: None,
        },
        addressing: Default::default(),
        network: Network {
            within_zone: latency,
            between_zones: latency,
            pairs: BTreeMap::new(),
            mss_bytes: 1448,
            mss_between_zones_bytes: 1448,
            bandwidth_bytes_per_s: None,
        },
        disk: Disk { fsync: latency },
        cold_bytes: 0,
        config: Config::default(),
        config_text: BTreeMap::from([("cluster-node-timeout".into(), "2000".into())]),
        has_workload: true,
        is_baseline: false,
        allowed: Default::default(),
        caveats: Vec::new(),
        workload: Workload {
            clients: Vec::new(),
            keys: Keys::Unique,
            writes: 1.0,
            read_from_replicas: false,
            value_bytes: 24,
            wait_for_replicas: 0,
            refresh_interval_us: None,
            ttl_ms: None,
        },
        weather: redrill_sim::weather::Weather::default(),
        steps: vec![Step {
            trigger: Trigger::At {
                at_us: 0,
                jitter_us: 0,
            },
            action: StepAction::Load { factor: 1.0 },
            lasts_us: None,
            expectation: Some(StepExpectation::Failover),
            optional: false,
            while_forming: false,
            line: 12,
            number: None,
        }],
        expectations: (20..).zip(expectations).map(expectation).collect(),
        duration_us: 0,
        converge_within_us: 0,
        has_exam: false,
        servers: None,
        processes: Default::default(),
        deployment: Default::default(),
    }
}

/// A drill that the sample run misses.
pub(crate) fn expecting_a_failover_within_3_s() -> Scenario {
    scenario(&[TOO_FAST])
}

/// The sample run for each of these seeds, modified by `change`.
fn runs(scenario: &Scenario, seeds: &[u64], change: impl Fn(&mut Trace)) -> Vec<RunSummary> {
    let run = |seed: &u64| {
        let mut trace = sample::kill_master();
        trace.header.seed = *seed;
        change(&mut trace);
        let findings = checkers::check(&trace);
        let measures = Measures::of(&trace, &findings);
        RunSummary::new(scenario, &trace, TraceHash::of(&trace), &findings, measures)
    };
    seeds.iter().map(run).collect()
}

fn valid(mut runs: Vec<RunSummary>) -> Vec<RunSummary> {
    for run in &mut runs {
        run.verdict = Verdict::Valid;
        run.violations.clear();
        run.unknowns.clear();
    }
    runs
}

fn invocation() -> Invocation {
    Invocation {
        drill: "drills/kill-master.toml".into(),
        world: Some("event".into()),
        set: vec!["config.cluster-node-timeout=2000".into()],
        further: Vec::new(),
        test: None,
    }
}

fn summary(scenario: &Scenario, runs: Vec<RunSummary>) -> Summary {
    Summary::new(scenario, "event", &invocation(), runs)
}

const FAST: (Measure, Statistic, Comparison, f64, &str) = (
    Measure::FailoverTime,
    Statistic::Max,
    Comparison::Less,
    4000.0,
    "failover-time: max < 4s",
);
const TOO_FAST: (Measure, Statistic, Comparison, f64, &str) = (
    Measure::FailoverTime,
    Statistic::Max,
    Comparison::Less,
    3000.0,
    "failover-time: max < 3s",
);

#[test]
fn a_drill_without_failures_passes() {
    let scenario = scenario(&[FAST]);
    let summary = summary(&scenario, valid(runs(&scenario, &[0, 1], |_| ())));
    assert_eq!(
        summary.outcome,
        DrillOutcome::Pass,
        "{:#?}",
        summary.failures
    );
    assert_eq!(summary.outcome.exit_code(), 0);
    assert_eq!(summary.seeds, [0, 1]);
    assert_eq!(summary.quantiles["failover_time_ms"].count, 2);
}

/// Makes the only failover of a run slower.
fn slower(run: &mut RunSummary, by: f64) {
    let measures = run.measures.as_mut().unwrap();
    measures.failovers[0].won_ms *= by;
}

#[test]
fn every_seed_that_misses_an_expectation_is_named_worst_first() {
    let scenario = scenario(&[FAST, TOO_FAST]);
    let mut runs = valid(runs(&scenario, &[7, 8, 9], |_| ()));
    slower(&mut runs[0], 0.5);
    slower(&mut runs[2], 1.1);
    let summary = summary(&scenario, runs);
    assert_eq!(summary.outcome.exit_code(), 100);
    assert_eq!(summary.failed_seeds(), [9, 8]);
    assert_eq!(summary.worst_seed(), Some(9));
    let failure = &summary.failures[0];
    assert_eq!(failure.words, "failover-time 3.87 s, expected < 3 s");
    assert_eq!(
        failure.repeat,
        "redrill run drills/kill-master.toml --seed 9 --world event --set config.cluster-node-timeout=2000"
    );
}

#[test]
fn a_missed_quantile_comes_before_the_seeds_beyond_it() {
    let (measure, statistic) = (Measure::FailoverTime, Statistic::Median);
    let text = "failover-time: median < 3s";
    let median = (measure, statistic, Comparison::Less, 3000.0, text);
    let scenario = scenario(&[median]);
    let mut runs = valid(runs(&scenario, &[0, 1, 2], |_| ()));
    slower(&mut runs[1], 0.5);
    let summary = summary(&scenario, runs);
    let seeds: Vec<Option<u64>> = summary.failures.iter().map(|it| it.seed).collect();
    assert_eq!(seeds, [None, Some(0), Some(2)]);
    let overall = "failover-time median 3.52 s, expected < 3 s";
    assert_eq!(summary.failures[0].words, overall);
}

#[test]
fn without_a_failure_the_worst_seed_has_the_longest_outage() {
    let scenario = scenario(&[]);
    let mut runs = valid(runs(&scenario, &[4, 5, 6], |_| ()));
    let longest = runs[1].measures.as_mut().unwrap();
    longest.outages[0].lasted_ms *= 2.0;
    // They have the real length.
    longest.forget_stories();
    let summary = summary(&scenario, runs);
    assert_eq!(
        (summary.failed_seeds(), summary.worst_seed()),
        (vec![], Some(5))
    );
}

#[test]
fn a_missed_sum_over_runs_has_the_command_for_all_seeds() {
    let measure = Measure::Failovers;
    let sum = (
        measure,
        Statistic::Count,
        Comparison::Less,
        2.0,
        "failovers: count < 2",
    );
    let scenario = scenario(&[sum]);
    let summary = summary(&scenario, valid(runs(&scenario, &[3, 4], |_| ())));
    assert_eq!(summary.failures[0].seed, None);
    assert!(
        summary.failures[0].repeat.contains("--seeds 3..5"),
        "{:#?}",
        summary.failures
    );
}

#[test]
fn the_worst_result_wins() {
    let scenario = scenario(&[TOO_FAST]);
    let mut runs = valid(runs(&scenario, &[0, 1, 2], |_| ()));
    runs[1].verdict = Verdict::Unknown;
    runs[1].unknowns = vec!["step 1 affected nothing".into()];
    assert_eq!(summary(&scenario, runs.clone()).outcome.exit_code(), 100);
    runs[2].verdict = Verdict::Invalid;
    let broken = BrokenRule {
        code: Invariant::V1,
        at_ms: 1.0,
        nodes: vec!["m2".into()],
        words: "m2 voted 2 times in epoch 4".into(),
        lines: vec![10, 12],
    };
    runs[2].violations = vec![broken];
    let summary = summary(&scenario, runs);
    assert_eq!(summary.outcome.exit_code(), 102);
    let mut order: Vec<DrillOutcome> = summary.failures.iter().map(|it| it.outcome).collect();
    order.dedup();
    assert_eq!(
        order,
        [
            DrillOutcome::InvariantBroken,
            DrillOutcome::ExpectationMissed,
            DrillOutcome::Inconclusive
        ]
    );
    assert_eq!(
        summary.failures[0].words,
        "one-vote: m2 voted 2 times in epoch 4"
    );
    assert!(summary.failures[0].repeat.contains("--seed 2"));
}

#[test]
fn a_step_without_its_expected_failover_is_a_missed_expectation() {
    let scenario = scenario(&[]);
    let without = |trace: &mut Trace| {
        trace
            .records
            .retain(|record| !format!("{:?}", record.event).contains("ElectionWon"));
    };
    let summary = summary(&scenario, valid(runs(&scenario, &[5], without)));
    assert_eq!(summary.outcome, DrillOutcome::ExpectationMissed);
    assert_eq!(
        summary.failures[0].words,
        "step 1 (line 12): nobody took over for m2"
    );
}

#[test]
fn an_aborted_run_is_inconclusive() {
    let scenario = scenario(&[]);
    let failed = RunSummary::failed(3, "the cluster did not form".into());
    let summary = summary(&scenario, vec![failed]);
    assert_eq!(summary.outcome.exit_code(), 103);
    assert_eq!(summary.failures[0].words, "the cluster did not form");
    assert_eq!(
        Summary::new(&scenario, "event", &invocation(), Vec::new())
            .outcome
            .exit_code(),
        103
    );
}

#[test]
fn an_expectation_without_values_is_inconclusive() {
    let measure = Measure::LatencyP99;
    let latency = (
        measure,
        Statistic::Max,
        Comparison::Less,
        5.0,
        "latency-p99: max < 5ms",
    );
    let scenario = scenario(&[latency]);
    let without = |trace: &mut Trace| {
        trace
            .records
            .retain(|record| !matches!(record.event, redrill_sim::trace::Event::Operation(_)));
    };
    let summary = summary(&scenario, valid(runs(&scenario, &[5], without)));
    assert_eq!(summary.outcome.exit_code(), 103);
    assert_eq!(
        summary.failures[0].words,
        "latency-p99 max: there are no values, expected < 5 ms"
    );
}

#[test]
fn words_are_quoted_for_the_shell() {
    let invocation = Invocation {
        drill: "my drills/a'b.toml".into(),
        further: vec!["--bug".into(), "votes-twice".into()],
        ..Invocation::default()
    };
    assert_eq!(
        invocation.repeat(1),
        r#"redrill run "my drills/a'b.toml" --seed 1 --bug votes-twice"#
    );
}

#[test]
fn the_json_format_is_stable() {
    let scenario = scenario(&[FAST]);
    let mut runs = valid(runs(&scenario, &[0], |_| ()));
    runs[0].trace_hash = Some(TraceHash(0xfeed));
    let summary = summary(&scenario, runs);
    insta::assert_snapshot!(serde_json::to_string_pretty(&summary).unwrap());
}

#[test]
fn a_written_summary_can_be_read() {
    let scenario = scenario(&[FAST]);
    let mut runs = runs(&scenario, &[0], |_| ());
    runs.push(RunSummary::failed(1, "no end".into()));
    let summary = summary(&scenario, runs);
    let text = serde_json::to_string(&summary).unwrap();
    assert_eq!(serde_json::from_str::<Summary>(&text).unwrap(), summary);
}
