//! Faults, results and seeds.

use serde_json::Value;

use super::{Drill, KILL, command, other_server};
use crate::support::installed::needs;

#[test]
fn a_killed_master_is_replaced_and_the_result_names_the_server_and_has_its_log() {
    needs!(RedisServer);
    let drill = Drill::new(KILL);
    let printed = drill.ends_with(0, &["--details"]);
    for wanted in [
        "(build ",
        "real servers in the simulation",
        "r1 took over",
        "held: one-vote, fair-election, valid-vote, epoch-order",
    ] {
        assert!(printed.contains(wanted), "{wanted}: {printed}");
    }
    assert!(
        drill
            .read("o/logs/r1.log")
            .contains("Failover election won")
    );
}

#[test]
fn a_seed_has_the_same_trace_hash_on_any_number_of_threads() {
    needs!(RedisServer);
    let drill = Drill::new(KILL);
    let [one, two] = ["1", "2"].map(|jobs| {
        let done = drill.run(
            "redis-server",
            &["--seeds", "2", "--jobs", jobs, "--format", "json"],
        );
        let summary: Value = serde_json::from_str(&done.out).unwrap();
        [0, 1].map(|run| {
            summary["runs"][run]["trace_hash"]
                .as_str()
                .unwrap()
                .to_owned()
        })
    });
    assert_eq!(one, two);
    assert_ne!(one[0], one[1]);
}

#[test]
fn writes_that_a_cut_off_master_took_are_lost_with_their_cause() {
    needs!(RedisServer);
    let drill = Drill::new(
        "[[step]]\nat = \"1s\"\npartition = [[\"m1\", \"c1\"], \"rest\"]\nfor = \"5s\"\n",
    );
    let printed = drill.ends_with(0, &[]);
    assert!(
        printed.contains("m1 keeps answering OK, but these writes do not reach r1"),
        "{printed}"
    );
}

#[test]
fn a_power_loss_takes_the_writes_that_were_not_synced() {
    needs!(RedisServer);
    let lost = |policy: &str| {
        let steps = "[[step]]\nat = \"2s\"\ncrash = \"m1\"\nhow = \"power-off\"\nrestart-after = \"100ms\"\nexpect = \"no-failover\"\n";
        let config = format!(
            "cluster-replica-no-failover = \"yes\"\nappendonly = \"yes\"\nappendfsync = \"{policy}\"\n"
        );
        Drill::new(&(config + steps))
            .ends_with(0, &[])
            .contains("these writes were not on disk yet")
    };
    assert_eq!([lost("no"), lost("always")], [true, false]);
}

#[test]
fn keys_that_moved_at_once_are_lost_with_the_data_of_their_new_master() {
    let moves = [
        ("v=9.1", "m1", "MIGRATESLOTS SLOTSRANGE 0 3000 NODE {id:m2}"),
        ("v=8.8", "m2", "MIGRATION IMPORT 0 3000"),
    ];
    for (version, on, line) in moves {
        let Some(server) = other_server(version) else {
            continue;
        };
        let drill = Drill::new(&format!(
            "save = ''\n[[step]]\nat = '2s'\nrun = 'CLUSTER {line}'\non = '{on}'\n\
             [[step]]\nat = '4s'\ncrash = 'm2'\nrestart-after = '100ms'\n"
        ));
        let done = drill.run(&server, &["--details"]);
        assert!(
            done.out.contains(" not-persisted: ") && !done.out.contains("BROKEN"),
            "{}{}",
            done.out,
            done.err
        );
    }
}

#[test]
fn an_outage_does_not_end_when_a_master_that_lacks_replicas_has_started() {
    needs!(RedisServer);
    let drill = Drill::new(
        "min-replicas-to-write = 1\n[[step]]\nat = '1s'\ncrash = 'm1'\nrestart-after = '100ms'\n\
         [[step]]\nat = '1s'\ncrash = 'r1'\nrestart-after = '5s'\n",
    );
    let done = drill.run("redis-server", &["--format", "json"]);
    let summary: Value = serde_json::from_str(&done.out).unwrap();
    let gap_ms = summary["runs"][0]["coverage_gap_ms"].as_f64();
    assert!(gap_ms > Some(4500.0), "{gap_ms:?}");
}

#[test]
fn a_crash_of_a_server_is_a_violation_and_its_report_is_in_its_log() {
    needs!(RedisServer);
    let drill = Drill::new(&command("r1", "DEBUG ASSERT"));
    let printed = drill.ends_with(102, &[]);
    assert!(printed.contains("r1 crashed: assertion"), "{printed}");
    assert!(drill.read("o/logs/r1.log").contains("BUG REPORT END"));
}

#[test]
fn a_step_can_wait_for_a_line_that_only_the_real_server_logs() {
    needs!(RedisServer);
    let after = "[[step]]\nafter = \"Background saving terminated with success\"\ncrash = \"r2\"\n";
    let drill = Drill::new(&(command("m1", "BGSAVE") + after));
    drill.ends_with(0, &[]);
    assert!(
        drill
            .read("o/events.ndjson")
            .contains(r#""crashed":"kill""#)
    );
}

/// A third promotion needs a pong to overtake a FAIL message that has waited for seconds. If the pings leave too early,
/// that happens in nearly 9 of 10 runs.
#[test]
fn a_master_that_wakes_up_as_a_replica_is_not_elected_again_in_most_runs() {
    let Some(server) = other_server("v=9.1.") else {
        return;
    };
    let stall = |at, node, ms| {
        format!(
            "[[step]]\nat = \"{at}ms\"\nstall = \"{node}\"\nhow = \"sigstop\"\nfor = \"{ms}ms\"\n"
        )
    };
    let steps = [
        command("r1", "CLUSTER FAILOVER"),
        stall(3500, "r1", 11000),
        stall(4200, "m1", 7000),
        stall(4900, "m3", 1500),
    ];
    let drill = Drill::new(&steps.concat());
    let sets = [
        "--set",
        "duration=16s",
        "--set",
        "config.cluster-node-timeout=2000",
    ];
    let done = drill.run(
        &server,
        &[&sets[..], &["--seeds", "6", "--format", "json"]].concat(),
    );
    let summary: Value = serde_json::from_str(&done.out).unwrap();
    let runs = summary["runs"].as_array().unwrap().iter();
    let promotions: Vec<usize> = runs
        .map(|it| it["failovers"].as_array().unwrap().len())
        .collect();
    assert!(
        promotions.iter().filter(|it| **it == 2).count() >= 3,
        "{promotions:?}"
    );
}

#[test]
fn the_crash_report_of_a_new_server_has_a_stack_trace() {
    if let Some(server) = other_server("v=8.8.") {
        let drill = Drill::new(&command("r1", "DEBUG ASSERT"));
        assert_eq!(drill.run(&server, &[]).code, 102);
        assert!(drill.read("o/logs/r1.log").contains("(processCommand+"));
    }
}

#[test]
fn a_thread_that_takes_its_own_lock_again_gets_an_error_as_in_a_crash_report() {
    needs!(RedisServer);
    let drill = Drill::new("");
    let module = drill.module(
        r#"pthread_mutexattr_t kind; pthread_mutex_t lock;
           pthread_mutexattr_init(&kind); pthread_mutexattr_settype(&kind, PTHREAD_MUTEX_ERRORCHECK);
           pthread_mutex_init(&lock, &kind); pthread_mutex_lock(&lock);
           printf("again: %d\n", pthread_mutex_lock(&lock));"#,
    );
    let printed = drill.ends_with(4, &["--load-module", &module]);
    assert!(printed.contains("again: 35"), "{printed}");
}

#[test]
fn a_script_steers_real_servers_and_its_drill_gives_the_same_events() {
    needs!(RedisServer);
    let drill = Drill::new("");
    let (file, saved) = (
        drill.0.path().join("d.toml"),
        drill.0.path().join("saved.toml"),
    );
    let on_servers = |file| {
        redrill::Drill::from_file(file)
            .unwrap()
            .server("redis-server")
            .unwrap()
    };
    let path = saved.clone();
    let steered = on_servers(&file).script(move |cluster| {
        assert_eq!(cluster.command("m1", "INCR orders")?, 1);
        let partition = cluster.cut("m1")?;
        assert_eq!(cluster.wait_for_failover()?.new_master, "r1");
        assert!(cluster.node("m2").view_of("m1").is_failed());
        assert!(cluster.node("m1").is_master() && !cluster.node("m1").is_cluster_ok());
        partition.heal()?;
        cluster.wait_until_healthy()?;
        assert_eq!(cluster.node("m1").master(), Some("r1"));
        Ok(std::fs::write(&path, cluster.drill())?)
    });
    let hash =
        |drill: redrill::Drill| drill.run().unwrap().assert_valid().summary.runs[0].trace_hash;
    assert_eq!(hash(steered), hash(on_servers(&saved)));
}
