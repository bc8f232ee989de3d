//! The measure `loss`, and what a drill allows without a limit for it.

use redrill::{Drill, DrillOutcome, Measures, Outcome};
use redrill_sim::scenario::{ALL_DATA_MS, Measure, Statistic};

const SPLIT: &str =
    "config.cluster-node-timeout = 3000\nworkload.clients = { count = 2, rate = '60/s' }
    step = [{ at = '2s', partition = [['m1', 'c1'], 'rest'], for = '9s' }]";

const WIPE: &str = "duration = '6s'\nstep = [{ at = '1s', crash = 'm1', restart-after = '1s' }]";

fn run(text: &str) -> Outcome {
    Drill::parse(text).unwrap().simulate(&|_| ()).unwrap()
}

fn loss_ms(outcome: &Outcome) -> f64 {
    outcome
        .summary
        .statistic(Measure::Loss, Statistic::Max)
        .unwrap()
        .value
}

fn measures(outcome: &Outcome) -> &Measures {
    outcome.summary.runs[0].measures.as_ref().unwrap()
}

/// The line that a failed run offers.
fn offered_line(outcome: &Outcome) -> String {
    let text = outcome
        .to_string()
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ");
    let (_, rest) = text.split_once("add loss = ").unwrap();
    format!("expect.loss = {}", rest.split(" to its").next().unwrap())
}

#[test]
fn a_loss_above_the_default_fails_until_the_drill_has_the_offered_line() {
    for (text, range_ms) in [(SPLIT, 2500.0..=6000.0), (WIPE, ALL_DATA_MS..=ALL_DATA_MS)] {
        let outcome = run(text);
        assert_eq!(outcome.summary.outcome, DrillOutcome::ExpectationMissed);
        assert!(range_ms.contains(&loss_ms(&outcome)), "{outcome}");
        run(&format!("{text}\n{}", offered_line(&outcome))).assert_valid();
    }
}

#[test]
fn only_a_limit_that_covers_a_loss_replaces_the_default() {
    for (drill, line, passes) in [
        (SPLIT, "expect.loss = 'any'", true),
        (SPLIT, "expect.lost-acked-writes = 'max < 1000'", true),
        (
            SPLIT,
            "expect.shard.m1.lost-acked-writes = 'max < 1000'",
            true,
        ),
        (
            SPLIT,
            "expect.client.c1.lost-acked-writes = 'max < 1000'",
            true,
        ),
        (
            SPLIT,
            "expect.shard.m2.lost-acked-writes = 'max < 1000'",
            false,
        ),
        (
            SPLIT,
            "expect.client.c2.lost-acked-writes = 'max < 1000'",
            false,
        ),
        (SPLIT, "expect.write-gap = 'max < 60s'", false),
        (WIPE, "expect.loss = 'max < 700h'", false),
        (WIPE, "expect.lost-acked-writes = 'max < 1000'", true),
        (
            WIPE,
            "expect.lost-acked-writes = 'max < 1000'\ndata.size = '1MB'",
            false,
        ),
    ] {
        let outcome = run(&format!("{drill}\n{line}"));
        assert_eq!(outcome.passed(), passes, "{line}: {outcome}");
    }
}

#[test]
fn two_short_losses_are_not_one_long_loss() {
    let outcome = run("config.cluster-node-timeout = 1000\nconfig.appendonly = 'yes'\nstep = [
        { at = '2s', partition = ['m1', 'r1'], for = '1s' }, { at = '2.5s', crash = 'm1', restart-after = '6s' },
        { at = '20s', partition = ['r1', 'm1'], for = '1s' }, { at = '20.5s', crash = 'r1', restart-after = '6s' }]");
    assert_eq!(measures(&outcome).shard_losses.len(), 2, "{outcome}");
    assert!((300.0..600.0).contains(&loss_ms(&outcome)), "{outcome}");
    outcome.assert_valid();
}

#[test]
fn a_shard_has_lost_all_only_if_its_data_are_gone() {
    let no_writes = "workload.writes = 0\ndata.size = '10MB'";
    let gone = |nodes| {
        format!(
            "config.cluster-node-timeout = 1000\nstep = [{{ at = '1s', crash = {nodes}, returns = 'never' }}]"
        )
    };
    for (text, is_lost) in [
        (format!("{WIPE}\n{no_writes}"), true),
        (
            format!("{WIPE}\n{no_writes}\nconfig.appendonly = 'yes'"),
            false,
        ),
        (gone("['m1', 'r1']"), true),
        (gone("'m1'"), false),
    ] {
        let outcome = run(&text);
        assert_eq!(
            measures(&outcome).lost_shards,
            Vec::from_iter(is_lost.then_some("m1")),
            "{text}"
        );
        assert_eq!(loss_ms(&outcome) == ALL_DATA_MS, is_lost, "{text}");
        assert_eq!(outcome.passed(), !is_lost, "{text}: {outcome}");
    }
}
