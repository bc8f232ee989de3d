//! Programs that users wrote for released versions still compile, and their calls still do the same.

#![allow(deprecated, reason = "the programs use names of their version")]

/// The programs as they are. They are compiled, but not run: most of them need files.
#[allow(dead_code, unused)]
mod f0006c0 {
    macro_rules! programs {
        ($($name:ident),*) => {
            $(mod $name {
                // In the place of the attribute for tests, so that nothing runs.
                use divan::bench as test;
                include!(concat!("released/f0006c0/", stringify!($name), ".rs"));
            })*
        };
    }
    programs!(
        t3_error_type,
        t4_run_with_closure,
        t5_run_with_fn,
        t6_unanswered,
        t7_trace,
        t8_import_init,
        t9_warnings,
        ta_sweep
    );
}

/// Stops compiling if a released type gets or loses a field or a variant.
#[allow(dead_code, unused_variables)]
mod d12ffddb {
    include!("released/d12ffddb/types.rs");
}

/// These need no files, so they run too.
mod of_52fb1f63 {
    #[allow(clippy::cmp_owned, reason = "it tests that comparison")]
    mod steering {
        include!("released/52fb1f63/steering.rs");
    }

    #[cfg(feature = "redis")]
    mod steering_with_clients {
        include!("released/52fb1f63/steering_with_clients.rs");
    }
}

#[cfg(all(feature = "redis", target_os = "linux", target_arch = "x86_64"))]
mod of_b51e8f07 {
    include!("released/b51e8f07/own_code.rs");
}

/// A master dies, and its replica takes over.
const FAILOVER: &str = r#"
    [config]
    cluster-node-timeout = 1000
    [[step]]
    at = "2s"
    crash = "m1"
    restart-after = "5s"
    expect = "failover"
"#;

fn drill() -> redrill::Drill {
    redrill::Drill::parse(FAILOVER).unwrap().seeds(0..2)
}

#[test]
fn a_run_shows_its_failover_under_the_old_names() {
    fn promoted(run: &redrill::Ended<'_>) {
        let failovers = &run.summary.measures.as_ref().unwrap().failovers;
        assert_eq!(failovers[0].promoted, "r1");
        assert!(
            run.command
                .starts_with(&format!("REDRILL_SEED={} cargo test ", run.summary.seed))
        );
    }
    let outcome: Result<redrill::Outcome, redrill::NothingRan> = drill().run_with(promoted);
    let gap_ms: f64 = outcome.unwrap().summary.quantiles["write_gap_ms"].p50;
    assert!((1000.0..5000.0).contains(&gap_ms), "{gap_ms}");
}

#[test]
fn an_outage_without_a_failover_has_its_old_name_and_length() {
    let both = FAILOVER.replace("\"m1\"", "[\"m1\", \"r1\"]");
    let both = redrill::Drill::parse(&both).unwrap();
    let outcome = both.run_with(|_| ()).unwrap();
    for run in &outcome.summary.runs {
        let [outage] = &run.measures.as_ref().unwrap().unanswered[..] else {
            panic!("{run:?}")
        };
        assert_eq!((outage.node.as_str(), outage.out_ms), ("m1", 5000.0));
    }
}

#[test]
fn the_event_log_has_the_targets_of_a_fault_under_their_old_name() {
    use redrill::sim::checkers::{Code, Exposure};
    use redrill::sim::trace::{Event, Touched, Trace};
    fn faults(trace: &Trace) -> Vec<&Touched> {
        let faults = trace
            .records
            .iter()
            .filter_map(|record| match &record.event {
                Event::FaultBegan { touched, .. } => Some(&**touched),
                _ => None,
            });
        faults.collect()
    }
    let check = |run: &redrill::Ended<'_>| {
        let trace = run.trace.unwrap();
        let [crash] = faults(trace)[..] else {
            panic!("{:?}", faults(trace))
        };
        assert!(crash.words.starts_with("m1 "), "{}", crash.words);
        assert_eq!((&*crash.nodes, crash.is_nothing()), (&[0][..], false));
        let findings = run.findings.unwrap();
        let codes: Vec<Code> = findings.broken();
        assert_eq!(codes, []);
        let exposure: &Exposure = &findings.exposure;
        assert!(exposure.coverage_gap_us() > 1_000_000);
        // A saved log has the field too.
        let mut saved = Vec::new();
        redrill::sim::trace_io::write(trace, &mut saved).unwrap();
        assert_eq!(&redrill::sim::trace_io::read(&*saved).unwrap(), trace);
    };
    drill().run_with(check).unwrap().assert_valid();
}

#[test]
fn errors_keep_their_old_names() {
    let bad: redrill::BadDrill = redrill::Drill::parse("x = 1").unwrap_err();
    let mistakes: Vec<redrill::Mistake> = bad.mistakes;
    assert_eq!(mistakes.len(), 1);
    assert!(mistakes[0].message().contains('x'));
    assert!(
        mistakes[0]
            .render(redrill::Look::default())
            .contains("drill.toml:1:1")
    );
    match drill().seeds(3..3).run() {
        Err(redrill::NothingRan::NoSeeds(seeds)) => assert_eq!(seeds, 3..3),
        Err(redrill::NothingRan::Impossible(why)) => panic!("{why}"),
        other => panic!("{other:?}"),
    }
    // Programs of version 0.2 do not have to know the old variant.
    match drill().seeds(3..3).run().unwrap_err() {
        redrill::RunDrillError::NoSeeds(_) => {}
        redrill::RunDrillError::BadSeed(text) => panic!("{text}"),
        redrill::RunDrillError::Run(why) => panic!("{why}"),
    }
}

#[test]
fn a_test_can_catch_the_panic_of_a_missed_expectation() {
    let missed = FAILOVER.replace("\"failover\"", "\"no-failover\"");
    let drill = redrill::Drill::parse(&missed).unwrap();
    assert!(std::panic::catch_unwind(|| drill.run().unwrap().assert_valid().passed()).is_err());
}

#[test]
fn a_sweep_keeps_its_runs_in_a_journal() {
    use redrill::sweep::{Journal, Options, Sweep};
    let options = Options {
        set: vec!["config.cluster-node-timeout=1000,2000".to_owned()],
        seeds: Some(0..2),
        ..Options::default()
    };
    let folder = tempfile::tempdir().unwrap();
    let sweep = Sweep::parse(FAILOVER, &options).unwrap();
    let (journal, finished) = Journal::open(folder.path(), &sweep).unwrap();
    let keep = |configuration, run: &_| journal.keep(configuration, run);
    let result = sweep.run(&finished, keep).unwrap();
    assert_eq!(result.data.configurations.len(), 2);
    let (_, finished) = Journal::open(folder.path(), &sweep).unwrap();
    assert_eq!(finished.len(), 4);
}

/// A node is not `Send`, so none of these may contain one.
#[test]
fn drills_and_results_can_move_to_another_thread() {
    fn is_send<T: Send>() {}
    is_send::<redrill::Drill>();
    is_send::<redrill::Outcome>();
    is_send::<redrill::RunDrillError>();
    is_send::<redrill::Cluster>();
    is_send::<redrill::sweep::Sweep>();
    is_send::<redrill::sim::Run>();
    is_send::<redrill::sim::trace::Trace>();
}

#[test]
fn a_step_of_a_rolling_drill_keeps_the_number_that_it_had_in_0_3() {
    for name in ["rolling-restart", "rolling-upgrade"] {
        let drill = || redrill::Drill::from_library(name).unwrap();
        let moved = drill().set("step.4.at=41s").unwrap();
        let step = &moved.scenario().steps[3];
        assert!(format!("{step:?}").contains("41000000"), "{step:?}");
        assert!(drill().set("step.10.at=41s").is_err());
    }
}
