//! The steps with which a drill says what an operator does: waits, settings for a restart, nodes that are gone.

use std::time::Duration;

use redrill::{Drill, Reply};
use redrill_reports::summary::RunSummary;
use redrill_sim::WorldKind;

/// Runs steps that are separated by `|`, with their keys separated by `;`.
fn run_in(world: WorldKind, config: &str, steps: &str) -> RunSummary {
    let steps = steps
        .split('|')
        .map(|it| format!("[[step]]\n{}\n", it.replace(';', "\n")));
    let text = format!(
        "workload.clients = {{ count = 1, rate = '10/s' }}\n[config]\ncluster-node-timeout = 2000\n{config}\n{}",
        String::from_iter(steps)
    );
    let drill = Drill::parse(&text).unwrap_or_else(|bad| panic!("{bad}"));
    drill
        .world(world)
        .simulate(&|_| ())
        .unwrap()
        .summary
        .runs
        .remove(0)
}

fn lost_shards(world: WorldKind, config: &str, steps: &str) -> Vec<String> {
    let steps =
        format!("before = true; preload = 'masters' | {steps} | then = '0s'; wait = 'settled'");
    let run = run_in(world, config, &steps);
    assert_eq!((&run.unknowns, &run.violations), (&vec![], &vec![]));
    run.measures.unwrap().lost_shards
}

#[test]
fn appendonly_in_the_file_deletes_a_shard_that_a_plain_restart_keeps() {
    let restart = "then = '1s'; restart = 'm1'";
    let in_file = format!("at = '1s'; edit-config = 'appendonly yes'; on = 'm1' | {restart}");
    assert_eq!(
        lost_shards(WorldKind::Event, "save = '3600 1'", &in_file),
        ["m1"]
    );
    assert!(
        lost_shards(
            WorldKind::Event,
            "save = '3600 1'",
            "at = '1s'; restart = 'm1'"
        )
        .is_empty()
    );
}

/// `incident` advises that.
#[test]
fn a_bar_that_is_sent_to_a_frozen_replica_comes_before_its_election() {
    for (value, failovers) in [("yes", 0), ("no", 1)] {
        let steps = format!(
            "at = '1s'; stall = 'r1'; how = 'sigstop'; for = '8s' | at = '2s'; crash = 'm1'; expect = 'any'
            | at = '8s'; run = 'CONFIG SET cluster-replica-no-failover {value}'; on = 'r1'"
        );
        let measures = run_in(WorldKind::Event, "", &steps).measures.unwrap();
        assert_eq!(measures.failovers.len(), failovers);
    }
}

#[test]
fn a_setting_survives_a_restart_only_after_config_rewrite() {
    let restarts = |rewrites: bool| {
        let drill =
            Drill::parse("config.cluster-node-timeout = 2000\nexpect.loss = 'any'").unwrap();
        drill.script(move |cluster| {
            cluster.command("m1", "SET orders 1")?;
            cluster.command("m1", "CONFIG SET appendonly yes")?;
            cluster.step("poll = 'INFO'\non = 'm1'\nuntil = 'aof_rewrite_in_progress:0'")?;
            if rewrites {
                cluster.command("m1", "CONFIG REWRITE")?;
            }
            let crash = cluster.crash("m1")?.allow_outage();
            cluster.advance(Duration::from_millis(500));
            crash.heal()?;
            cluster.wait_until_healthy()?;
            let is_lost = cluster.command("m1", "GET orders")? == Reply::Nil;
            assert_eq!(is_lost, !rewrites);
            Ok(())
        })
    };
    for world in WorldKind::ALL {
        for rewrites in [false, true] {
            restarts(rewrites)
                .world(*world)
                .run()
                .unwrap()
                .assert_valid();
        }
    }
}

#[test]
fn a_step_follows_a_poll_when_its_text_has_come_and_never_without_it() {
    let steps = |until: &str| {
        format!(
            "at = '1s'; crash = 'm1' | then = '0s'; poll = 'ROLE'; on = 'r1'; until = '{until}' | then = '2s'; restart = 'm1' | then = '0s'; wait = 'settled'"
        )
    };
    let measures = run_in(WorldKind::Event, "", &steps("master"))
        .measures
        .unwrap();
    let late_ms = measures.steps[1].began_ms - 1000.0 - measures.failovers[0].won_ms;
    assert!((2000.0..3100.0).contains(&late_ms), "{late_ms}");
    assert!(
        measures.observed_ms < 40_000.0,
        "the drill ends with its last wait"
    );
    let in_vain = run_in(WorldKind::Event, "", &steps("sentinel"));
    assert!(
        in_vain.unknowns[0].contains("ROLE on r1 never had sentinel")
            && in_vain.measures.unwrap().steps.len() == 1
    );
}

#[test]
fn a_node_that_never_returns_is_not_started_at_the_end() {
    let is_down = |keys: &str| {
        run_in(
            WorldKind::Event,
            "",
            &format!("at = '1s'; crash = 'm1,r1'; {keys}"),
        )
        .is_down()
    };
    assert!(is_down("returns = 'never'") && !is_down(""));
}
