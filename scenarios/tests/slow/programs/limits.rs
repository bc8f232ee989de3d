//! Limits that name a client or a shard.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use proptest::prelude::*;
use proptest::sample::select;
use redrill::{Cluster, Drill, Outcome};
use redrill_reports::expectations::ExpectationOutcome::{Met, Missed, NotEnoughData};
use redrill_reports::saved;
use redrill_sim::trace_io;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::Instant;

use super::{Link, pause};

const START: &str =
    "duration = '14s'\nconfig.cluster-node-timeout = 1000\nprogram = [{ name = 'shop' }]";
const STALL: &str = "step = [{ at = '1s', stall = 'm1', for = '9s' }]";

/// Writes to m1 without a timeout, and to r1 after an error. Returns the longest time between two successes.
/// `like_pool`: each write waits for a ping of m2 first, and comes a while after it.
async fn hang(cluster: Cluster, like_pool: bool) -> Duration {
    let mut stream = cluster.connect(cluster.addresses()[0]).await.unwrap();
    let mut replica = Link::to(3, &cluster);
    let mut pinged = cluster.connect(cluster.addresses()[1]).await.unwrap();
    let mut successes = Vec::new();
    while !cluster.is_over() {
        let mut reply = [0; 200];
        if like_pool {
            let _ = pinged.write_all(b"PING\r\n").await;
            let _ = pinged.read(&mut [0; 200]).await;
            pause(120).await;
        }
        let _ = stream.write_all(b"SET orders 1\r\n").await;
        let _ = stream.read(&mut reply).await;
        if reply[0] == b'+' || replica.send("SET orders 1").await.is_ok() {
            successes.push(Instant::now());
        }
        pause(20).await;
    }
    successes
        .windows(2)
        .map(|pair| pair[1] - pair[0])
        .max()
        .unwrap()
}

fn hanging(keys: &str) -> Drill {
    Drill::parse(format!("{START}\n{keys}"))
        .unwrap()
        .client("shop", |cluster| async {
            hang(cluster, false).await;
        })
}

fn measured(outcome: &Outcome) -> Vec<f64> {
    outcome
        .summary
        .all_expectations()
        .iter()
        .map(|limit| limit.measured.unwrap())
        .collect()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 12, max_shrink_iters: 8, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn the_gap_of_a_client_is_the_one_that_it_measures_itself(
        fault in select(&["stall = 'm1'", "cut = 'm1'", "cut = 'shop'", "cut = 'm2'", "cut = 'r3'"][..]),
        lasts_ms in 100..5000,
        like_pool in any::<bool>(),
        seed in 0..1000_u64,
    ) {
        let keys = format!("expect.client.shop.write-gap = 'max < 1s'\nstep = [{{ at = '1s', {fault}, for = '{lasts_ms}ms' }}]");
        let gaps = Arc::new(Mutex::new(Vec::new()));
        let own = Arc::clone(&gaps);
        let drill = Drill::parse(format!("{START}\n{keys}"))?.client("shop", move |cluster| {
            let own = Arc::clone(&own);
            async move {
                let gap = hang(cluster, like_pool).await;
                own.lock().unwrap().push(gap.as_millis() as f64);
            }
        });
        let outcome = drill.seed(seed).simulate(&|_| ())?;
        let own_ms = *gaps.lock().unwrap().last().unwrap();
        // Less than a second without an operation is no gap, and neither is the sleep of the program.
        let error_ms = if !like_pool { 50.0 } else if own_ms < 1000.0 { own_ms } else { 170.0 };
        prop_assert!((measured(&outcome)[0] - own_ms).abs() < error_ms, "{own_ms} ms: {outcome}");
    }
}

#[test]
fn a_dead_seed_node_holds_up_a_new_process_but_a_health_check_holds_up_nothing() {
    let keys = "expect.client.shop = { write-gap = 'max < 1s', write-unavailability = 'max < 1s' }
        step = [{ at = '1s', crash = 'r3', restart-after = '9s' }, { at = '2s', restart = 'shop' }]";
    for needs_seed in [true, false] {
        let drill = Drill::parse(format!("{START}\n{keys}")).unwrap().client(
            "shop",
            move |cluster| async move {
                let (mut master, mut seed) = (Link::to(0, &cluster), Link::to(5, &cluster));
                while needs_seed && seed.send("PING").await.is_err() {
                    pause(50).await;
                }
                while !cluster.is_over() {
                    master.send("SET orders 1").await.unwrap();
                    master.send("GET orders").await.unwrap();
                    for _ in 0..30 {
                        let _ = seed.send("PING").await;
                        pause(50).await;
                    }
                }
            },
        );
        let outcome = drill.simulate(&|_| ()).unwrap();
        let wanted_ms = if needs_seed { 7000.0 } else { 0.0 };
        assert!(
            measured(&outcome)
                .iter()
                .all(|ms| (ms - wanted_ms).abs() < 200.0),
            "{outcome}"
        );
        assert_eq!(
            outcome.to_string().contains("ping to r3"),
            needs_seed,
            "{outcome}"
        );
    }
}

#[test]
fn a_limit_that_names_no_client_holds_for_each_program() {
    for (limit, passes) in [
        ("write-gap = 'max < 6s'", false),
        ("write-gap = 'max < 12s'", true),
        ("client.all.write-gap = 'max < 6s'", true),
    ] {
        let outcome = hanging(&format!("expect.{limit}\n{STALL}")).run().unwrap();
        let text = crate::one_line(&outcome);
        assert_eq!(outcome.passed(), passes, "{text}");
        assert_eq!(
            text.contains("for each program: it was 9."),
            !passes,
            "{text}"
        );
    }
}

/// Writes to `orders` every 50 ms for this long. Then it sleeps, and writes to r1. Nothing that it sends fails.
async fn write_and_sleep(cluster: Cluster, writes_for_ms: u64) {
    let end = Instant::now() + Duration::from_millis(writes_for_ms);
    let mut link = Link::to(0, &cluster);
    while Instant::now() < end {
        link.send("SET orders 1").await.unwrap();
        pause(50).await;
    }
    while !cluster.is_over() {
        pause(50).await;
    }
    let _ = Link::to(3, &cluster).send("SET orders 1").await;
}

/// Like a library that sees its connection close between two commands, and holds the next one back for this long.
async fn hold_back(cluster: Cluster, holds_for_ms: u64) {
    let mut stream = cluster.connect(cluster.addresses()[0]).await.unwrap();
    while !cluster.is_over() {
        stream.write_all(b"SET orders 1\r\n").await.unwrap();
        assert!(stream.read(&mut [0; 200]).await.unwrap() > 0);
        let mut nothing = [0];
        let closed = tokio::time::timeout(Duration::from_millis(50), stream.read(&mut nothing));
        if closed.await.is_ok() {
            let end = Instant::now() + Duration::from_millis(holds_for_ms);
            while Instant::now() < end && !cluster.is_over() {
                pause(10).await;
            }
            stream = cluster.connect(cluster.addresses()[3]).await.unwrap();
        }
    }
}

fn with_crash(limit: &str) -> Drill {
    let step = "step = [{ at = '5s', crash = 'm1' }]";
    Drill::parse(format!("{START}\n{step}\nexpect.client.shop.{limit}")).unwrap()
}

#[test]
fn the_time_in_which_a_library_holds_a_write_back_is_a_gap() {
    for (holds_for_ms, gap_ms, at_least, wanted) in [
        (4000, 4000.0, false, Met),
        (7000, 7000.0, false, Missed),
        (60_000, 9000.0, true, Missed),
    ] {
        let drill = with_crash("write-gap = 'max < 6s'")
            .set("converge-within=2s")
            .unwrap();
        let drill = drill.client("shop", move |cluster| hold_back(cluster, holds_for_ms));
        let outcome = drill.simulate(&|_| ()).unwrap();
        let limit = &outcome.summary.all_expectations()[0];
        assert_eq!(
            (limit.outcome, limit.at_least),
            (wanted, at_least),
            "{outcome}"
        );
        assert!((measured(&outcome)[0] - gap_ms).abs() < 100.0, "{outcome}");
    }
}

#[test]
fn a_silence_that_also_occurs_without_faults_is_no_gap() {
    for writes_for_ms in [300, 4950] {
        let drill = with_crash("write-gap = 'max < 6s'");
        let drill = drill.client("shop", move |cluster| {
            write_and_sleep(cluster, writes_for_ms)
        });
        let outcome = drill.simulate(&|_| ()).unwrap();
        assert!(measured(&outcome)[0] < 100.0, "{outcome}");
    }
}

#[test]
fn the_gap_of_a_slow_writer_begins_with_its_last_success() {
    let drill = with_crash("write-gap = 'max < 9s'").client("shop", |cluster| async move {
        let mut links = [0, 3].map(|node| Link::to(node, &cluster));
        while !cluster.is_over() {
            if links[0].send("SET orders 1").await.is_err() {
                let _ = links[1].send("SET orders 1").await;
            }
            pause(1900).await;
        }
    });
    let outcome = drill.simulate(&|_| ()).unwrap();
    let turns = measured(&outcome)[0] / 1900.0;
    assert!(turns >= 2.0 && turns.fract() < 0.05, "{outcome}");
}

#[test]
fn a_gap_that_rare_writes_show_only_in_part_meets_a_limit_above_the_time_between_two_of_them() {
    for (limit, wanted) in [("20s", Met), ("3500ms", NotEnoughData)] {
        let drill = Drill::parse(format!(
            "duration = '30s'
            config.cluster-node-timeout = 2000
            workload.clients = {{ count = 1, rate = '5/s' }}
            step = [{{ at = '5s', crash = 'm1', restart-after = '10s' }}]
            expect.client.c1.write-gap = 'max < {limit}'"
        ));
        let outcome = drill.unwrap().simulate(&|_| ()).unwrap();
        let limit = &outcome.summary.all_expectations()[0];
        assert_eq!((limit.outcome, limit.at_least), (wanted, true), "{outcome}");
    }
}

#[test]
fn only_a_redirect_that_is_never_followed_is_a_failed_operation() {
    let keys = "step = [{ at = '1s', run = 'CLUSTER FAILOVER', on = 'r1' }, { at = '9s', run = 'CLUSTER FAILOVER', on = 'm1' }]
        expect.client.shop.failed-operations = 'max <= 0%'";
    for (follows, wanted) in [(true, Met), (false, Missed)] {
        let drill = Drill::parse(format!("{START}\n{keys}")).unwrap();
        let drill = drill.client("shop", move |cluster| async move {
            let mut links = [0, 3].map(|node| Link::to(node, &cluster));
            while !cluster.is_over() {
                if links[0].send("GET orders").await.is_err() && follows {
                    links[1].send("GET orders").await.unwrap();
                }
                pause(200).await;
            }
        });
        let outcome = drill.simulate(&|_| ()).unwrap();
        assert_eq!(
            outcome.summary.all_expectations()[0].outcome,
            wanted,
            "{outcome}"
        );
    }
}

#[test]
fn the_saved_log_and_the_saved_summary_keep_the_subject() {
    let log = Mutex::new(Vec::new());
    let drill = hanging(&format!(
        "expect.client.shop.write-gap = 'max < 6s'\n{STALL}"
    ));
    let outcome = drill
        .simulate(&|run| trace_io::write(run.trace.unwrap(), &mut *log.lock().unwrap()).unwrap())
        .unwrap();
    assert!(
        crate::one_line(&outcome).contains("for shop: it was 9."),
        "{outcome}"
    );
    let trace = trace_io::read(&log.into_inner().unwrap()[..]).unwrap();
    let summary = saved::summary(serde_json::to_value(&outcome.summary).unwrap()).unwrap();
    assert_eq!(
        redrill::internal::replay(&trace, "", &|_| ())
            .summary
            .all_expectations(),
        summary.all_expectations()
    );
}

#[test]
fn the_limits_of_a_shard_leave_out_the_other_shards() {
    let drill = Drill::parse(
"duration = '12s'
        config = { cluster-node-timeout = 1000, cluster-require-full-coverage = 'no' }
        step = [{ at = '1s', partition = [['m1', 'clients'], 'rest'], for = '300ms' }, { at = '3s', crash = 'm1' }]
        [expect.shard]
        m1 = { failovers = 'max == 1', coverage-gap = 'min > 1s', write-gap = 'max > 1500ms', failed-operations = 'min > 5%' }
        m2 = { failovers = 'max == 0', coverage-gap = 'max == 0', write-gap = 'max < 1s', lost-acked-writes = 'max == 0' }");
    drill.unwrap().run().unwrap().assert_valid();
}

#[test]
fn a_wrong_subject_is_refused_with_the_way_out() {
    for (limit, words) in [
        ("shard.r1.write-gap", "the name of its first master"),
        (
            "client.shop.failover-time",
            "`failover-time` has no value for shop",
        ),
        ("shop.write-gap", "[expect.client.shop]"),
        ("client.write-gap", "need a table with its name"),
        ("client.shop.write-gap", "names no client of this run"),
    ] {
        let error = match Drill::parse(format!("expect.{limit} = 'max < 1s'")) {
            Ok(drill) => drill.run().unwrap_err().to_string(),
            Err(invalid) => invalid.to_string(),
        };
        assert!(error.contains(words), "{error}");
    }
}
