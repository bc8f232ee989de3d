//! A script steers a run: what it sees, what it may do, and what happens if it fails.

mod any_cluster;
mod failures;

use std::error::Error;
use std::time::Duration;

use redrill::{Drill, NewDrill, NewStep, Outcome, Reply, SteeredCluster};
use redrill_reports::summary::DrillOutcome;
use redrill_sim::WorldKind;

type Done = Result<(), Box<dyn Error>>;

const SECOND: Duration = Duration::from_secs(1);

/// Six nodes with a short node-timeout and little load.
fn drill(keys: &str) -> Drill {
    let text = format!(
        "config.cluster-node-timeout = 1000\nworkload.clients = {{ count = 1, rate = '10/s' }}\n{keys}"
    );
    Drill::parse(&text).unwrap()
}

fn run(keys: &str, script: fn(&SteeredCluster<'_>) -> Done) -> Outcome {
    drill(keys).script(script).run().unwrap()
}

/// Why the script has failed.
fn failure(keys: &str, script: fn(&SteeredCluster<'_>) -> Done) -> String {
    run(keys, script).summary.runs[0].client_errors.concat()
}

fn observed_ms(outcome: &Outcome) -> f64 {
    let run = &outcome.summary.runs[0];
    run.measures.as_ref().unwrap().observed_ms
}

fn a_master_is_cut_off_and_returns(cluster: &SteeredCluster<'_>) -> Done {
    let old = cluster.master_of("orders");
    let partition = cluster.cut(&old)?;
    let failover = cluster.wait_for_failover()?;
    assert_eq!([&failover.old_master, &failover.new_master], ["m1", "r1"]);
    assert_eq!(cluster.master_of("orders"), "r1");
    assert!(cluster.node("m2").view_of(&old).is_failed());
    assert!(cluster.node(&old).is_master() && !cluster.node(&old).is_cluster_ok());
    partition.heal()?;
    cluster.wait_until_healthy()?;
    assert_eq!(cluster.replicas_of("r1"), [old]);
    Ok(())
}

#[test]
fn a_script_sees_a_failover_in_both_worlds() {
    for world in WorldKind::ALL {
        let drill = drill("").world(*world).seeds(0..3);
        let outcome = drill.script(a_master_is_cut_off_and_returns).run().unwrap();
        for run in &outcome.assert_valid().summary.runs {
            assert_eq!(run.measures.as_ref().unwrap().failovers.len(), 1);
        }
    }
}

#[test]
fn a_script_without_clients_runs_in_the_event_world() {
    assert_eq!(run("", |_| Ok(())).assert_valid().summary.world, "event");
}

#[test]
fn a_view_has_what_the_node_answers_to_cluster_nodes() {
    let outcome = run("", |cluster| {
        cluster.crash("m1")?;
        cluster.wait_for_failover()?;
        cluster.step("block = { from = 'r3', to = 'm2' }")?;
        cluster.advance(3 * SECOND);
        let table = cluster.command("m2", "CLUSTER NODES")?.to_string();
        for (node, port) in cluster.nodes().iter().zip(7000..) {
            let line = table
                .lines()
                .find(|line| line.contains(&format!(":{port}@")));
            let words: Vec<&str> = line.unwrap().split(' ').collect();
            let flags: Vec<&str> = words[2].split(',').collect();
            let peer = cluster.node("m2").view_of(node.name());
            assert_eq!(peer.is_master(), flags.contains(&"master"));
            assert_eq!(peer.is_replica(), flags.contains(&"slave"));
            assert_eq!(peer.is_failed(), flags.contains(&"fail"));
            assert_eq!(peer.is_suspected(), words[2].contains("fail"));
            assert_eq!(peer.config_epoch(), words[6].parse().ok());
            let slots = peer.slots().into_iter();
            let slots: Vec<_> = slots
                .map(|it| format!("{}-{}", it.start(), it.end()))
                .collect();
            assert_eq!(slots, words[8..]);
        }
        assert!(table.contains("fail?"), "{table}");
        Ok(())
    });
    outcome.assert_valid();
}

#[test]
fn a_node_that_does_not_run_has_no_role_and_knows_no_peer() {
    let outcome = run("", |cluster| {
        cluster.crash("r1")?;
        let r1 = cluster.node("r1");
        assert!(!r1.is_running() && !r1.is_master() && !r1.is_replica() && !r1.is_in_sync());
        assert!(!r1.view_of("m1").is_known());
        Ok(())
    });
    outcome.assert_valid();
}

#[test]
fn a_wait_returns_each_failover_once_and_none_from_before_the_last_fault() {
    let outcome = run("cluster.masters = 5", |cluster| {
        cluster.crash("m1,m2")?;
        cluster.advance(20 * SECOND);
        cluster.command("m3", "CLUSTER NODES")?;
        let mut replaced = [cluster.wait_for_failover()?, cluster.wait_for_failover()?];
        replaced.sort_by_key(|failover| failover.old_master.clone());
        assert_eq!(replaced.map(|failover| failover.old_master), ["m1", "m2"]);
        assert!(cluster.wait_for_failover().unwrap_err().is_timeout());

        cluster.crash("m3")?;
        cluster.advance(10 * SECOND);
        cluster.command("r4", "cluster failover")?;
        assert_eq!(cluster.wait_for_failover()?.old_master, "m4");
        Ok(())
    });
    outcome.assert_valid();
}

#[test]
fn a_command_returns_its_reply_and_an_error_that_the_script_handles_fails_nothing() {
    let outcome = run("", |cluster| {
        assert_eq!(cluster.command("m1", "GET orders")?, Reply::Nil);
        assert_eq!(cluster.command("m1", "RPUSH orders 'a \"b\"' c")?, 2);
        let items = ["a \"b\"", "c"].map(|text| Reply::Text(text.to_owned()));
        assert_eq!(
            cluster.command("m1", "LRANGE orders 0 -1")?,
            Reply::Array(items.into())
        );
        let moved = cluster.command("m2", "GET orders").unwrap_err();
        assert_eq!(moved.server_error(), Some("MOVED 105 127.0.0.1:7000"));
        cluster.crash("r1")?;
        let silent = cluster.command("r1", "PING").unwrap_err();
        assert!(silent.server_error().is_none() && !silent.is_timeout());
        assert!(
            silent
                .to_string()
                .starts_with("r1 did not answer PING: cannot connect")
        );
        Ok(())
    });
    outcome.assert_valid();
}

#[test]
fn a_steered_run_is_judged_like_any_other() {
    let both_die = |allows: bool| {
        let drill = drill("").script(move |cluster| {
            let crash = cluster.crash("m1,r1")?;
            allows.then(|| crash.allow_outage());
            cluster.advance(5 * SECOND);
            Ok(())
        });
        drill.run().unwrap()
    };
    let outage = both_die(false);
    assert!(
        !outage.passed() && crate::one_line(&outage).contains("returned during this outage"),
        "{outage}"
    );
    both_die(true).assert_valid();
    let waited = run("", |cluster| {
        cluster.crash("m1,r1")?;
        cluster.wait_for_failover()?;
        Ok(())
    });
    assert!(
        !waited.passed() && !crate::one_line(&waited).contains("returned during"),
        "{waited}"
    );
    let of_file = run("step = [{ at = '1s', crash = 'm1,r1' }]", |_| Ok(()));
    assert!(!of_file.passed() && !of_file.to_string().contains("allow_outage()"));

    let slow = run(
        "expect.failover-time = 'max < 1s'",
        a_master_is_cut_off_and_returns,
    );
    assert_eq!(slow.summary.outcome, DrillOutcome::ExpectationMissed);

    let in_vain = run("", |cluster| {
        cluster.step(NewStep::new("crash", "r1").set("expect", "failover"))?;
        cluster.advance(5 * SECOND);
        Ok(())
    });
    assert!(!in_vain.passed() && in_vain.summary.runs[0].steps_expected.len() == 1);
}

#[test]
fn the_drill_ends_with_its_script_unless_it_has_a_length_of_its_own() {
    let waits_5_s = |cluster: &SteeredCluster<'_>| {
        cluster.advance(5 * SECOND);
        Ok(())
    };
    // The clients go on for a second, in which the cluster must stay healthy.
    let length_s = |keys| (observed_ms(run(keys, waits_5_s).assert_valid()) / 1000.0) as u32 - 1;
    assert_eq!(length_s(""), 5);
    assert_eq!(length_s("duration = '2s'"), 5);
    assert_eq!(length_s("duration = '9s'"), 9);
    assert_eq!(
        length_s("step = [{ at = '1s', run = 'PING', on = 'm1' }]"),
        31
    );
}

#[test]
fn a_script_that_never_returns_fails_at_its_limit() {
    let for_ever = |cluster: &SteeredCluster<'_>| loop {
        cluster.advance(60 * SECOND);
    };
    assert!(failure("", for_ever).contains("longer than 60 min of simulated time"));
    let weather = "duration = '70s'\nweather.pause = [{ on = 'r1', cause = 'fork', rate = '3/min', length = '100ms' }]";
    assert!(failure(weather, for_ever).contains("the drill ends after 70 s"));
    let too_far = failure("", |cluster| {
        Ok(cluster.wait_until(Duration::MAX, || false)?)
    });
    assert!(too_far.contains("longer than 60 min"), "{too_far}");
}

#[test]
fn a_step_that_cannot_work_says_why() {
    let why = |keys: &str, step: &'static str| {
        let drill = drill(keys).script(move |cluster| {
            cluster.crash("r3")?;
            Ok(cluster.step(step)?.heal()?)
        });
        drill.run().unwrap().summary.runs[0].client_errors.concat()
    };
    for (step, said) in [
        ("crash = 'm11'", "did you mean `m1`"),
        ("crash = 'r3'", "no node or client was affected"),
        ("cut = 'replica-of:r1'", "nothing matches"),
        ("", "this step has no action"),
        ("each = 'masters'\ncrash = 'each'", "one step for each node"),
        (
            "crash = 'm1'\nafter = 'vote granted'",
            "the step did not begin within",
        ),
        ("hang-disk = 'm1'", "Add `for`"),
        ("hang-disk = 'm1'\nfor = '1s'", "cannot be interrupted"),
        ("stall = 'm1'\nfor = '1s'", "cannot be interrupted"),
        (
            "run = 'CONFIG SET requirepass secret'\non = 'all'",
            "know each password from the start",
        ),
    ] {
        assert!(why("", step).contains(said), "{step}: {}", why("", step));
    }
    assert_eq!(why("", "crash = 'r1'"), "");
    assert!(why("supervisor.kind = 'process'", "crash = 'r1'").contains("cannot be interrupted"));
}

#[test]
fn a_script_can_cut_off_and_pause_the_client_beside_it() {
    let drill = drill("").client("shop", |cluster| async move {
        while !cluster.is_over() {
            tokio::time::sleep(SECOND).await;
        }
    });
    let drill = drill.script(|cluster| {
        cluster.cut("shop")?.heal()?;
        cluster.stall("shop")?.heal()?;
        assert!(cluster.drill().contains("[[program]]"));
        Ok(())
    });
    let outcome = drill.run().unwrap();
    assert_eq!(outcome.summary.world, "turmoil");
    assert!(!outcome.to_string().contains("script failed"), "{outcome}");
}

#[test]
fn the_saved_drill_has_no_password() {
    let keys = "config.requirepass = 'hunter2'\nconfig.masterauth = 'hunter2'";
    let outcome = run(keys, |cluster| {
        assert_eq!(
            cluster.command("m1", "CONFIG SET masterauth hunter2")?,
            "OK"
        );
        assert!(!cluster.drill().contains("hunter2"));
        Ok(())
    });
    outcome.assert_valid();
}

#[test]
fn a_drill_takes_ordinary_rust_values() {
    /// Compiles only while `set` takes all that it took in 0.6.
    fn any_of_toml(drill: NewDrill, value: impl Into<toml::Value>) -> NewDrill {
        drill.set("question", value)
    }
    let zones = vec!["a".to_owned(), "b".to_owned()];
    let step = NewStep::new("degrade.between", ["m1", "r1"]).set("degrade.loss", 0.5);
    let written = any_of_toml(NewDrill::new(), "why?")
        .set("duration", Duration::from_millis(2500))
        .set("cluster.masters", 4_usize)
        .set("cluster.first-port", 8000_u16)
        .set("cluster.zones", zones.as_slice())
        .set("config.cluster-node-timeout", 2000_u64)
        .step(
            step.set("at", SECOND)
                .set("for", Duration::from_micros(1500)),
        );
    let text = "question = 'why?'\nduration = '2.5s'\nconfig.cluster-node-timeout = 2000\n\
                cluster = { masters = 4, first-port = 8000, zones = ['a', 'b'] }\n\
                step = [{ at = '1s', for = '1.5ms', degrade = { between = ['m1', 'r1'], loss = 0.5 } }]";
    let [written, read] = [written.build().unwrap(), Drill::parse(text).unwrap()];
    assert_eq!(written.describe(), read.describe());
    assert!(
        NewDrill::new()
            .set("cluster.masters", u64::MAX)
            .build()
            .is_err()
    );
}

#[test]
fn a_test_can_name_the_facts_of_the_event_log() {
    use redrill_sim::trace::{Event, Fact, FailoverKind};
    let drill = drill("").script(a_master_is_cut_off_and_returns);
    let outcome = drill.run_with(|run| {
        let won = run
            .trace
            .unwrap()
            .records
            .iter()
            .find_map(|record| match record.event {
                Event::Node {
                    fact: Fact::ElectionWon { how, .. },
                    ..
                } => Some(how),
                _ => None,
            });
        assert_eq!(won, Some(FailoverKind::Automatic));
    });
    outcome.unwrap().assert_valid();
}

#[test]
fn the_writes_of_a_script_count_as_lost_if_they_have_changed_data() {
    for (commands, lost) in [
        (["GET orders", "DEL {orders}none"], 0),
        (["INCR orders", "incr orders"], 2),
        (["SETNX {orders}lock 1", "SETNX {orders}lock 1"], 1),
        (["SET orders \"a b\" EX 100", "HSET spare:{orders} a 1"], 2),
        (["SETEX orders 100 1", "MSET orders 5 {orders}b 6"], 2),
    ] {
        let drill = drill("workload.writes = 0").script(move |cluster| {
            cluster.command("m1", "INCR orders")?;
            cluster.advance(SECOND);
            cluster.cut("m1")?;
            for command in commands {
                cluster.command("m1", command)?;
            }
            cluster.wait_for_failover()?;
            Ok(())
        });
        let outcome = drill.run().unwrap();
        assert_eq!(
            outcome.assert_valid().summary.measures()[0].lost_acked_writes,
            lost,
            "{commands:?}"
        );
    }
}

#[test]
fn a_command_that_needs_others_on_its_connection_is_an_error() {
    let why = failure("", |cluster| {
        cluster.command("m1", "wait 1 200")?;
        Ok(())
    });
    assert!(why.contains("each command gets a new connection"), "{why}");
}

#[test]
fn a_wait_that_fails_names_all_dead_nodes_and_why_no_replica_took_over() {
    let message = run("", |cluster| {
        cluster.crash("m1,m2")?;
        cluster.wait_for_failover()?;
        Ok(())
    })
    .to_string();
    assert!(message.contains("Now m1, m2 do not run"), "{message}");
    assert!(message.contains("2 of the 3 masters"), "{message}");
}

#[test]
fn an_outage_after_a_failover_is_not_blamed_on_a_missing_one() {
    let message = run("config.min-replicas-to-write = 1", |cluster| {
        cluster.crash("m1")?;
        cluster.wait_for_failover()?;
        cluster.advance(5 * SECOND);
        Ok(())
    })
    .to_string();
    assert!(message.contains("went on after its failover"), "{message}");
    assert!(message.contains("min-replicas-to-write"), "{message}");
}

#[test]
fn a_second_script_runs_after_the_first() {
    let drill = drill("").script(|cluster| Ok(cluster.crash("r1").map(drop)?));
    let drill = drill.script(|cluster| Err(cluster.node("r1").is_running().to_string().into()));
    let errors = drill.run().unwrap().summary.runs[0].client_errors.concat();
    assert!(errors.ends_with("false"), "{errors}");
}

#[test]
fn a_client_that_reads_from_replicas_finds_them_from_the_start() {
    let keys = "expect.stale-reads = 'min > 0'\nworkload = { read-from-replicas = true, keys = 'uniform(20)' }";
    let drill = Drill::parse(keys).unwrap().script(|cluster| {
        Ok(cluster
            .step("partition = ['m1', 'r1']\nfor = '3s'")?
            .wait_for_end()?)
    });
    drill.seeds(0..3).run().unwrap().assert_valid();
}
