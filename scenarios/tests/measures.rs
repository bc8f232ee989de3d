//! Small drills with the default workload, whose losses, gaps and verdicts are known.

use rayon::prelude::*;
use redrill::Drill;
use redrill_reports::summary::Summary;

const ZONE_IS_CUT_OFF: &str = "cluster.zones = ['a', 'b', 'c']; [[step]]; at = '5s'; partition = ['zone:a', 'rest']; for = '30s'";
const SWITCH: &str = "[[step]]; at = '1s'; run = 'CLUSTER FAILOVER'; on = 'r2'";

/// The node-timeout is 5 s, and a semicolon ends a line.
fn drill(text: &str) -> Drill {
    let text = format!("config.cluster-node-timeout = 5000; {text}").replace("; ", "\n");
    println!("redrill run --seed 1, with this drill:\n{text}");
    Drill::parse(&text).unwrap().seed(1)
}

fn run(text: &str) -> Summary {
    drill(text).simulate(&|_| ()).unwrap().summary
}

fn lost(text: &str) -> f64 {
    let lost = run(text).lost_writes();
    assert!(!lost.at_least, "only a lower bound");
    lost.value
}

#[test]
fn a_loss_depends_neither_on_the_time_after_it_nor_on_an_expiry() {
    for setting in ["", "duration = '4m'", "workload.ttl = '1s'"] {
        assert_eq!(lost(&format!("{setting}; {ZONE_IS_CUT_OFF}")), 114.0);
    }
}

#[test]
fn a_shard_that_restarts_empty_loses_its_writes_although_all_keys_are_written_again() {
    assert!(
        lost(
            "workload.keys = 'uniform(20)'; [[step]]; at = '5s'; crash = 'm2'; restart-after = '1s'"
        ) > 40.0
    );
}

#[test]
fn keys_that_expire_in_an_old_snapshot_do_not_hide_the_loss_of_later_writes() {
    let steps = "[[step]]; at = '3s'; run = 'SAVE'; on = 'm1'; [[step]]; at = '8s'; crash = 'm1'; restart-after = '1s'";
    let counts = ["", "workload.ttl = '1s'"].map(|ttl| lost(&format!("{ttl}; {steps}")));
    assert!(counts[0] > 0.0 && counts[0] == counts[1], "{counts:?}");
}

#[test]
fn moved_slots_lose_their_writes_only_with_their_new_master() {
    let moved = "workload.clients = { count = 1, slots-of = 'm1' }; [[step]]; at = '10s'; \
                 move-slots = { slots = '0-499', from = 'm1', to = 'm2' }";
    let restart = "[[step]]; at = '20s'; crash = 'm2'; restart-after = '1s'";
    let counts = ["", "workload.ttl = '1s'"].map(|ttl| {
        let common = format!("workload.keys = 'uniform(200)'; {ttl}; {moved}");
        assert_eq!(lost(&common), 0.0);
        lost(&format!("{common}; {restart}"))
    });
    assert!(counts[0] > 0.0 && counts[0] == counts[1], "{counts:?}");
}

#[test]
fn an_atomic_migration_is_not_blamed_for_keys_in_the_slots_that_stayed() {
    let migration = "[[step]]; at = '5s'; run = 'CLUSTER MIGRATESLOTS SLOTSRANGE 5461 7000 NODE {id:m1}'; on = 'm2'";
    let summary = run(&format!(
        "engine = 'valkey-9.1'; {migration}; [[step]]; at = '10s'; run = 'FLUSHALL'; on = 'm2'"
    ));
    assert!(summary.measures()[0].lost_by_cause.keys().eq(["deleted"]));
}

#[test]
fn a_short_crash_is_not_too_short_for_a_failover_if_the_node_must_load_its_data() {
    let crash = "config.appendonly = 'yes'; [[step]]; at = '1s'; crash = 'm1'; restart-after = '2s'; expect = 'failover'";
    assert_eq!(drill(crash).warnings().len(), 1);
    assert!(
        drill(&format!("data.size = '8GiB'; {crash}"))
            .warnings()
            .is_empty()
    );
}

#[test]
fn a_master_that_returned_leaves_the_failover_time_open_however_long_the_drill_is() {
    let stall = "[[step]]; at = '1s'; stall = 'm1'; for = '5100ms'; expect = 'any'";
    let text = run(&format!("expect.failover-time = 'max < 30s'; {stall}")).markdown();
    assert!(
        text.contains("had no failover") && !text.contains("too short"),
        "{text}"
    );
}

#[test]
fn a_crash_by_the_weather_loses_the_files_that_the_next_start_lacks() {
    let crash =
        "duration = '20s'; [[weather.crash]]; on = 'r1'; every = '20s'; restart-after = '1s'";
    let is_stranger = |text: &str| run(text).markdown().contains("r1 knows no other node");
    assert!(is_stranger(&format!("next-start.files = 'lost'; {crash}")));
    assert!(!is_stranger(crash));
}

#[test]
fn a_limit_covers_the_gaps_of_all_weather_and_only_a_pause_makes_a_failover_false() {
    for (weather, is_false) in [
        ("[[weather.fault]]; cut = 'm1'; for = '20s'", false),
        (
            "[[weather.pause]]; on = 'm1'; cause = 'swap'; length = '20s'",
            true,
        ),
        (
            "[[weather.spell]]; from = 'm1'; to = 'clients'; delay = '+2s'; for = '20s'",
            false,
        ),
    ] {
        let summary = run(&format!(
            "duration = '70s'; expect.write-gap = 'max < 5s'; {SWITCH}; {weather}; every = '40s'"
        ));
        assert!(summary.all_expectations()[0].measured > Some(5000.0));
        assert_eq!(summary.measures()[0].false_failovers > 0, is_false);
    }
}

#[test]
fn a_limit_below_a_second_covers_a_short_stall() {
    let steps = format!("{SWITCH}; [[step]]; at = '5s'; stall = 'm1'; for = '700ms'");
    for (limit, code) in [("600ms", 100), ("2s", 0)] {
        let summary = run(&format!("expect.write-gap = 'max < {limit}'; {steps}"));
        assert_eq!(summary.outcome.exit_code(), code);
    }
}

#[test]
fn an_outage_that_began_before_its_forced_failover_has_one_gap() {
    let summary = run(
        "[[step]]; at = '5s'; block = { from = 'm1', to = 'r1' }; for = '10s'; \
         [[step]]; at = '7s'; run = 'CLUSTER FAILOVER FORCE'; on = 'r1'",
    );
    let gaps = summary.quantiles["write_gap_ms"];
    let measures = summary.measures()[0];
    assert!(measures.failovers[0].write_gap_ms < Some(gaps.max));
    assert_eq!(
        (gaps.count, Some(gaps.max)),
        (1, measures.outages[0].write_gap_ms)
    );
}

#[test]
fn only_any_accepts_a_stall_that_ends_in_a_failover_for_some_seeds() {
    let code = |expect: &str| {
        let text =
            format!("duration = '20s'; [[step]]; at = '5s'; stall = 'm2'; for = '7.5s'; {expect}");
        drill(&text)
            .seeds(0..12)
            .simulate(&|_| ())
            .unwrap()
            .summary
            .outcome
            .exit_code()
    };
    assert_eq!(
        ["", "expect = 'failover'", "expect = 'no-failover'"].map(code),
        [100; 3]
    );
    assert_eq!(code("expect = 'any'"), 0);
}

#[test]
fn any_excuses_no_other_step_on_its_line() {
    let steps = "step = [{ at = '1s', stall = 'm1', for = '6s', expect = 'any' }, { at = '20s', crash = 'm2' }]";
    let summary = run(&format!("cluster.replicas-per-master = 0; {steps}"));
    let [outage] = &summary.runs[0].unexpected_outages[..] else {
        panic!("{}", summary.markdown());
    };
    assert!(
        outage.contains("shard m2") && !outage.contains("any"),
        "{outage}"
    );
}

#[test]
fn no_warning_calls_a_limit_impossible_if_the_fault_ends_in_time() {
    let is_warned = |length: &str| {
        let drill = drill(&format!(
            "expect.write-gap = 'max < 3s'; [[step]]; at = '1s'; stall = 'm1'; for = '{length}'"
        ));
        drill
            .warnings()
            .iter()
            .any(|warning| warning.message().contains("cannot be met"))
    };
    assert!(is_warned("20s") && !is_warned("2s"));
}

#[test]
fn voters_that_forgot_the_master_are_the_cause_only_if_the_quorum_needs_them() {
    let is_blamed = |more: &str| {
        let crash = "[[step]]; at = '1s'; crash = 'm1'; returns = 'never'";
        let forget = "[[step]]; after = 'as failing'; run = 'CLUSTER FORGET {id:m1}'";
        run(&format!("{crash}; {forget}; {more}"))
            .markdown()
            .contains("had forgotten m1")
    };
    assert!(is_blamed("on = ['m2', 'm3']"));
    assert!(!is_blamed(
        "on = 'r2'; [[step]]; after = 'as failing'; delay = '100ms'; block = { from = 'r1', to = 'm2' }"
    ));
}

#[test]
fn a_reshard_that_stopped_is_named_among_many_other_sentences() {
    let summary = run(
        "config.appendonly = 'yes'; [[step]]; at = '10s'; move-slots = { slots = '0-999', from = 'm1', to = 'm2' }; \
         optional = true; [[step]]; after = 'slot 500 is imported'; stall = 'm2'; for = '12s'",
    );
    assert!(summary.markdown().contains("500 slots were moved"));
}

#[test]
fn a_thread_of_rayon_takes_no_further_job_while_it_waits_for_a_drill() {
    let drill = drill("duration = '1s'");
    let only_one = std::sync::Mutex::new(());
    let pool = rayon::ThreadPoolBuilder::new()
        .num_threads(1)
        .build()
        .unwrap();
    pool.install(|| {
        (0..4).into_par_iter().for_each(|_| {
            let _running = only_one.try_lock().unwrap();
            assert!(drill.simulate(&|_| ()).unwrap().passed());
        });
    });
}
