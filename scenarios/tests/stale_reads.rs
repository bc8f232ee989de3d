//! `stale-reads`, in drills whose count is known, and in each place that shows a measure.

use std::sync::OnceLock;

use redrill::Drill;
use redrill::internal::replay;
use redrill::sweep::{Options, Sweep};
use redrill_reports::expectations::ExpectationOutcome;
use redrill_reports::measures::Value;
use redrill_reports::summary::{DrillOutcome, Summary};
use redrill_reports::sweep::compare::{BetterOrWorse, Comparison, Results};
use redrill_reports::sweep::{Judgement, csv};
use redrill_reports::{saved, sweep};
use redrill_sim::WorldKind;
use redrill_sim::scenario::{Measure, Statistic};
use redrill_sim::trace::{Event, Operation, Outcome, Record, Trace};
use redrill_sim::trace_io;

/// One client uses one key, and half of its reads go to a replica that stops getting writes. The load pauses until the
/// replica has caught up.
const FROZEN_REPLICA: &str = "
    duration = '15s'
    config.cluster-node-timeout = 5000
    workload.keys = 'uniform(1)'
    workload.read-from-replicas = true
    workload.clients = { count = 1, rate = '50/s', slots-of = 'm1' }
    [[step]]
    at = '5s'
    partition = ['m1', 'r1']
    for = '2s'
    [[step]]
    at = '6500ms'
    load = { factor = 0 }
    for = '6s'
";

const RESTARTS_EMPTY: &str = "
    duration = '8s'
    config.cluster-node-timeout = 5000
    workload.keys = 'uniform(20)'
    [[step]]
    at = '3s'
    crash = 'm2'
    restart-after = '1s'
";

const LIMIT: &str = "expect.stale-reads='max == 0'";

struct Run {
    summary: Summary,
    trace: Trace,
    report: String,
}

fn drill(text: &str, settings: &[&str]) -> Drill {
    let drill = Drill::parse(text).unwrap().seed(1);
    (settings.iter()).fold(drill, |drill, setting| drill.set(setting).unwrap())
}

fn run(drill: &Drill) -> Run {
    let (trace, report) = (OnceLock::new(), OnceLock::new());
    let outcome = drill.run_with(|run| {
        trace.set(run.trace.unwrap().clone()).unwrap();
        report.set(run.report().unwrap()).unwrap();
    });
    Run {
        summary: outcome.unwrap().summary,
        trace: trace.into_inner().unwrap(),
        report: report.into_inner().unwrap(),
    }
}

fn stale(summary: &Summary) -> Value {
    (summary.statistic(Measure::StaleReads, Statistic::Max)).unwrap()
}

fn words(summary: &Summary) -> String {
    summary.cell(Measure::StaleReads, Statistic::Max)
}

fn saved_log(trace: &Trace) -> String {
    let mut bytes = Vec::new();
    trace_io::write(trace, &mut bytes).unwrap();
    String::from_utf8(bytes).unwrap()
}

fn replayed(log: &str) -> Summary {
    let trace = trace_io::read(log.as_bytes()).unwrap();
    replay(&trace, "redrill replay", &|_| ()).summary
}

/// Counts by who answered and when, without looking at any value.
fn reads_of_the_frozen_replica(trace: &Trace) -> usize {
    let began_us = |wanted: u16| {
        let is_wanted = |record: &&Record| matches!(record.event, Event::FaultBegan { step, .. } if step == wanted);
        trace.records.iter().find(is_wanted).unwrap().at_us
    };
    let window = began_us(0)..began_us(1);
    let replica = trace.header.nodes.iter().position(|node| node.name == "r1");
    let operations = trace
        .records
        .iter()
        .filter_map(|record| match &record.event {
            Event::Operation(operation) if window.contains(&operation.issued_us) => Some(operation),
            _ => None,
        });
    let is_served_there =
        |read: &&Operation| read.outcome == Outcome::Ok && read.node.map(usize::from) == replica;
    let after_first_write = operations.skip_while(|operation| operation.write().is_none());
    after_first_write.filter(is_served_there).count()
}

#[test]
fn each_read_from_a_replica_that_has_missed_a_write_is_stale() {
    for world in [WorldKind::Event, WorldKind::Turmoil] {
        let run = run(&drill(FROZEN_REPLICA, &[]).world(world));
        let expected = reads_of_the_frozen_replica(&run.trace);
        assert!(expected > 5, "{expected}");
        assert_eq!(words(&run.summary), expected.to_string(), "{world:?}");
    }
}

#[test]
fn no_read_from_the_master_is_stale_while_its_replica_lags() {
    let run = run(&drill(
        FROZEN_REPLICA,
        &["workload.read-from-replicas=false"],
    ));
    assert_eq!(words(&run.summary), "0");
}

#[test]
fn reads_of_lost_writes_are_stale_for_both_kinds_of_client() {
    for clients in ["{ count = 2 }", "{ count = 2, hedge = '100ms' }"] {
        let run = run(&drill(
            RESTARTS_EMPTY,
            &[&format!("workload.clients={clients}")],
        ));
        let stale = stale(&run.summary);
        assert!(stale.value > 0.0 && !stale.at_least, "{clients}: {stale:?}");
    }
}

#[test]
fn a_key_that_may_have_expired_or_been_deleted_is_no_stale_read() {
    let flush = RESTARTS_EMPTY.replace("crash = 'm2'", "run = 'FLUSHALL'");
    let flush = flush.replace("restart-after = '1s'", "on = 'm2'");
    for drill in [
        drill(RESTARTS_EMPTY, &["workload.ttl='100ms'"]),
        drill(&flush, &[]),
    ] {
        assert_eq!(words(&run(&drill).summary), "unknown");
    }
}

#[test]
fn without_reads_a_limit_is_not_met() {
    let summary = run(&drill(FROZEN_REPLICA, &["workload.writes=1.0", LIMIT])).summary;
    assert_eq!(summary.outcome, DrillOutcome::Inconclusive);
    assert!(serde_json::json!(summary)["runs"][0]["stale_reads"].is_null());
}

#[test]
fn the_reads_of_a_program_make_the_count_a_lower_bound() {
    let mut trace = run(&drill(FROZEN_REPLICA, &[])).trace;
    let mut program = trace.header.clients[0].clone();
    program.is_program = true;
    trace.header.clients.push(program);
    let stale = stale(&replayed(&saved_log(&trace)));
    assert!(stale.value > 0.0 && stale.at_least, "{stale:?}");
}

#[test]
fn the_logs_and_results_of_0_6_do_not_say_how_many_reads_were_stale() {
    let saved_by_0_6 =
        |file| std::fs::read_to_string(format!("cli/tests/released/5854d890/run/{file}")).unwrap();
    let result = saved::summary(saved::json(&saved_by_0_6("summary.json")).unwrap()).unwrap();
    for summary in [result, replayed(&saved_by_0_6("events.ndjson"))] {
        assert_eq!(words(&summary), "unknown");
    }
}

#[test]
fn a_limit_changes_no_hash() {
    let [plain, limited] =
        [&[][..], &[LIMIT]].map(|settings| run(&drill(FROZEN_REPLICA, settings)));
    assert_eq!(
        plain.summary.runs[0].trace_hash,
        limited.summary.runs[0].trace_hash
    );
    assert_eq!(
        saved_log(&plain.trace).lines().count(),
        1 + plain.summary.runs[0].events
    );
}

#[test]
fn a_missed_limit_fails_the_drill_in_every_format_and_in_a_replay() {
    let Run {
        summary,
        trace,
        report,
    } = run(&drill(
        FROZEN_REPLICA,
        &[LIMIT, "expect.failovers='max == 0'"],
    ));
    let log = saved_log(&trace);
    assert_eq!(trace_io::read(log.as_bytes()).unwrap(), trace);
    let json = serde_json::json!(summary);
    assert_eq!(json["expectations"][0]["measure"], "stale-reads");
    assert_eq!(saved::summary(json).unwrap(), summary);
    assert!(report.contains("stale-reads max == 0"));
    for result in [&summary, &replayed(&log)] {
        assert_eq!(
            result.assessment().outcome(),
            DrillOutcome::ExpectationMissed
        );
        assert_eq!(stale(result), stale(&summary));
        assert!(result.junit().unwrap().contains("stale-reads max == 0"));
        let [_, failovers] = result.all_expectations() else {
            panic!("{:?}", result.all_expectations())
        };
        assert_eq!(failovers.outcome, ExpectationOutcome::Met);
    }
}

#[test]
fn a_sweep_chooses_by_an_objective_for_stale_reads() {
    let options = Options {
        set: vec!["workload.read-from-replicas=true,false".to_owned()],
        seeds: Some(0..2),
        slo: vec!["stale-reads max <= 0, failovers max <= 0".to_owned()],
        ..Options::default()
    };
    let sweep = Sweep::parse(FROZEN_REPLICA, &options).unwrap();
    let result = sweep.run(&Default::default(), |_, _| Ok(())).unwrap();
    let judgements = [0, 1].map(|index| result.advice.judgement(index).unwrap());
    assert_eq!(judgements, [Judgement::Missed, Judgement::Met]);
    assert!(csv(&result).contains(",stale_reads,"));
    let json = serde_json::json!(result);
    assert_eq!(json["statistics"][1]["measures"]["stale-reads"]["max"], 0.0);
    assert_eq!(sweep::Sweep::new(saved::sweep(json).unwrap()), result);
}

#[test]
fn a_comparison_names_fewer_stale_reads_as_better() {
    let [first, second] = ["true", "false"].map(|value| {
        let drill = drill(
            FROZEN_REPLICA,
            &[&format!("workload.read-from-replicas={value}")],
        );
        Results::from(drill.seeds(0..10).run_with(|_| ()).unwrap().summary)
    });
    let comparison = Comparison::of(&first, &second).unwrap();
    let mut rows = comparison.configurations[0].measures.iter();
    let row = rows.find(|row| row.measure == Measure::StaleReads);
    assert_eq!(row.unwrap().verdict, BetterOrWorse::Better);
}
