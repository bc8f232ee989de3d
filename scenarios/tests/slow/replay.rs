//! A saved event log is judged as the run that wrote it.

use std::sync::Mutex;

use rayon::prelude::*;
use redrill::{Drill, LIBRARY};
use redrill_reports::summary::Summary;
use redrill_sim::trace::{Event, Operation, Record, Trace};
use redrill_sim::trace_io;

/// Runs a drill with a seed, saves its event log and reads it again.
fn run_and_replay(drill: &Drill, seed: u64) -> [Summary; 2] {
    let saved = Mutex::new(Vec::new());
    let outcome = drill.clone().seed(seed).simulate(&|run| {
        trace_io::write(run.trace.unwrap(), &mut *saved.lock().unwrap()).unwrap();
    });
    let trace: Trace = trace_io::read(&saved.into_inner().unwrap()[..]).unwrap();
    let replayed = redrill::internal::replay(&trace, "the same command", &|_| ());
    [outcome.unwrap(), replayed].map(|outcome| {
        let mut summary = outcome.summary;
        for failure in &mut summary.failures {
            failure.repeat.clear();
        }
        summary
    })
}

#[track_caller]
fn assert_same(drill: &Drill, seed: u64) -> Summary {
    let [run, replayed] = run_and_replay(drill, seed);
    assert_eq!(replayed, run, "{} with seed {seed}", run.drill);
    run
}

/// With `LONG_TESTS`, all of them.
#[test]
fn drills_of_the_library_have_the_same_result_when_they_are_replayed() {
    // Drills with a [sweep] take too long for this test.
    let drills = Vec::from_iter(redrill_testing::sample(LIBRARY, 9));
    let drills = drills
        .par_iter()
        .filter(|it| !it.text.contains("\n[sweep]"));
    drills.for_each(|drill| {
        let drill = Drill::from_library(drill.name).unwrap();
        for seed in redrill_testing::sample(1..3, 2) {
            assert_same(&drill, seed);
        }
    });
}

#[test]
fn missed_expectations_and_limits_are_missed_again() {
    let drill = r#"
        [config]
        cluster-node-timeout = 1000
        [[step]]
        at = "2s"
        crash = "m1"
        restart-after = "5s"
        expect = "no-failover"
        [expect]
        failover-time = "max < 10ms"
        failovers = "count == 1"
    "#;
    let summary = assert_same(&Drill::parse(drill).unwrap(), 0);
    let words: Vec<&str> = summary.failures.iter().map(|it| &*it.words).collect();
    assert_eq!(summary.failures.len(), 2, "{words:?}");
}

#[test]
fn a_cluster_that_never_formed_is_inconclusive_again() {
    // Replicas cannot log in to their masters.
    let drill = "config.requirepass = \"secret\"";
    let summary = assert_same(&Drill::parse(drill).unwrap(), 0);
    let words = &summary.failures[0].words;
    assert!(words.starts_with("the cluster did not form: "), "{words}");
}

/// What `replay` says about the log of a healthy run after a change.
fn replay_of_changed(change: impl FnOnce(&mut Vec<Record>)) -> String {
    let saved = Mutex::new(None);
    let drill = Drill::parse("duration = '1s'").unwrap().seed(0);
    let _ = drill
        .simulate(&|run| *saved.lock().unwrap() = run.trace.cloned())
        .unwrap();
    let mut trace = saved.into_inner().unwrap().unwrap();
    change(&mut trace.records);
    let replayed = redrill::internal::replay(&trace, "", &|_| ());
    assert!(!replayed.passed());
    crate::one_line(replayed)
}

#[test]
fn a_log_whose_records_are_out_of_order_gets_no_verdict() {
    let said = replay_of_changed(|records| records.last_mut().unwrap().at_us = 1);
    assert!(
        said.contains("damaged: its records are not in the order"),
        "{said}"
    );
}

#[test]
fn a_log_that_lacks_or_repeats_an_operation_gets_no_verdict() {
    let is_sixth =
        |record: &Record| matches!(record.event, Event::Operation(Operation { number: 5, .. }));
    for times in [0, 2] {
        let said = replay_of_changed(|records| {
            let index = records.iter().position(is_sixth).unwrap();
            records.splice(index..=index, vec![records[index].clone(); times]);
        });
        assert!(said.contains("are missing or repeated"), "{said}");
    }
}

#[test]
fn a_log_with_a_client_node_or_slot_that_does_not_exist_gets_no_verdict() {
    let changes: [fn(&mut Operation); 3] = [
        |operation| operation.client = 99,
        |operation| operation.node = Some(6),
        |operation| operation.slot = 16384,
    ];
    for change in changes {
        let said = replay_of_changed(|records| {
            for record in records {
                if let Event::Operation(operation) = &mut record.event {
                    change(operation);
                }
            }
        });
        assert!(
            said.contains("damaged: an operation names a client"),
            "{said}"
        );
    }
}
