//! The steps with which a drill says what an operator does: waits, settings for a restart, nodes that are gone.

use redrill::Drill;
use redrill::reports::summary::RunSummary;
use redrill::sim::WorldKind;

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
        .run_with(|_| ())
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

#[test]
fn a_setting_survives_a_restart_only_after_config_rewrite() {
    let set = "at = '1s'; run = 'CONFIG SET appendonly yes'; on = 'm1' | then = '1s'; poll = 'INFO'; on = 'm1'; until = 'aof_rewrite_in_progress:0'";
    let crash = "then = '0s'; crash = 'm1'; restart-after = '500ms'";
    for world in WorldKind::ALL {
        assert_eq!(lost_shards(*world, "", &format!("{set} | {crash}")), ["m1"]);
        let rewritten = format!("{set} | then = '0s'; run = 'CONFIG REWRITE'; on = 'm1' | {crash}");
        assert!(lost_shards(*world, "", &rewritten).is_empty());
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
