//! What a search says about a value is what plain runs with that value show.

use redrill::Drill;
use redrill::sweep::{Options, Search};
use redrill_reports::search::{Breaks, Missed};
use redrill_reports::summary::DrillOutcome;

const SEEDS: u64 = 4;
const NO_FAILOVER: &str = "failovers max <= 0";

const CLUSTER: &str = "
duration = '7s'
config.cluster-node-timeout = 1000
workload = { clients = { per-master = 1, rate = '15/s' }, writes = 1.0 }
[[step]]
at = '1s'
jitter = '500ms'
";

fn options(limits: &[&str]) -> Options {
    Options {
        slo: limits.iter().map(ToString::to_string).collect(),
        seeds: Some(0..SEEDS),
        ..Options::default()
    }
}

fn found(step: &str, find: &str, limits: &[&str]) -> Breaks {
    let search = Search::parse(&format!("{CLUSTER}{step}"), find, &options(limits));
    search.unwrap_or_else(|bad| panic!("{bad}")).run().unwrap()
}

fn ranges(found: &Breaks) -> Vec<Missed> {
    let ranges = found.ranges[0].iter().map(|range| range.missed);
    ranges
        .filter(|missed| *missed != Missed::Sometimes)
        .collect()
}

/// The number of seeds with a failover, if the command of this value runs them.
fn failovers_by_command(step: &str, found: &Breaks, value: &str) -> usize {
    let mut points = found.data.trials.lines[0].points.iter();
    let command = &points.find(|point| point.value == value).unwrap().command;
    let mut drill = Drill::parse(format!("{CLUSTER}{step}")).unwrap();
    let (command, _limits) = command.split_once(" --expect ").unwrap();
    // The duration comes last, but a late step needs it first.
    for change in command.rsplit(" --set ").filter(|part| part.contains('=')) {
        drill = drill.set(change).unwrap();
    }
    let runs = drill
        .seeds(0..SEEDS)
        .simulate(&|_| ())
        .unwrap()
        .summary
        .runs;
    let measures = runs.iter().map(|run| run.measures.as_ref().unwrap());
    measures.filter(|run| !run.failovers.is_empty()).count()
}

#[test]
fn the_ends_of_each_range_hold_in_plain_runs_for_every_kind_of_number() {
    let kinds = [
        ("stall = 'm1'\nfor = '1s'", "step.1.for=100ms..4s"),
        (
            "partition = ['m1', 'rest']\nfor = '1s'",
            "step.1.for=0.1s..4s",
        ),
        (
            "crash = 'm1'\nrestart-after = '1s'",
            "step.1.restart-after=100ms..4s",
        ),
        (
            "degrade = { between = ['m1', 'all'], loss = 0.1 }",
            "step.1.degrade.loss=0..1",
        ),
        (
            "restart = 'm1'\n[config.m1]\nappendonly = 'yes'",
            "data.size=10MB..2GB",
        ),
        (
            "stall = 'm1'\nfor = '2s'",
            "config.cluster-node-timeout=300..3000",
        ),
    ];
    for (step, find) in redrill_testing::sample(kinds, 2) {
        let found = found(step, find, &[NO_FAILOVER]);
        assert!(ranges(&found).contains(&Missed::Never), "{find}\n{found}");
        assert!(ranges(&found).contains(&Missed::Always), "{find}\n{found}");
        for range in &found.ranges[0] {
            for value in [&range.from, &range.to] {
                let expected = match range.missed {
                    Missed::Never => 0,
                    Missed::Always => SEEDS as usize,
                    _ => continue,
                };
                assert_eq!(
                    failovers_by_command(step, &found, value),
                    expected,
                    "{find}: {value}\n{found}"
                );
            }
        }
    }
}

#[test]
fn a_quick_restart_loses_data_and_a_slow_one_does_not() {
    let step = "crash = 'm1'\nrestart-after = '1s'";
    let found = found(
        step,
        "step.1.restart-after=200ms..5s",
        &["lost-acked-writes max <= 2"],
    );
    assert_eq!(ranges(&found), [Missed::Always, Missed::Never], "{found}");
}

#[test]
fn a_fault_that_outlasts_the_drill_makes_the_drill_longer() {
    let step = "partition = ['m1', 'rest']\nfor = '1s'";
    let options = Options {
        set: vec!["config.cluster-node-timeout=8000".to_owned()],
        ..options(&[NO_FAILOVER])
    };
    let search = Search::parse(&format!("{CLUSTER}{step}"), "step.1.for=1s..20s", &options);
    let found = search.unwrap().run().unwrap();
    assert_eq!(ranges(&found), [Missed::Never, Missed::Always], "{found}");
}

#[test]
fn a_step_can_begin_after_the_end_of_the_drill_as_it_is_written() {
    let found = found(
        "stall = 'm1'\nfor = '100ms'",
        "step.1.at=1s..9s",
        &[NO_FAILOVER],
    );
    assert_eq!(found.never_up_to(), Some(9000.0), "{found}");
}

#[test]
fn the_limits_of_the_drill_give_the_same_answer_as_objectives() {
    let (step, find) = ("stall = 'm1'\nfor = '1s'\n", "step.1.for=1s..2s");
    let given = found(step, find, &[NO_FAILOVER]);
    for own in ["[expect]\nfailovers = 'max <= 0'", "expect = 'no-failover'"] {
        assert_eq!(
            found(&format!("{step}{own}"), find, &[]).ranges,
            given.ranges,
            "{own}"
        );
    }
}

#[test]
fn no_outage_meets_a_limit_for_gaps_but_an_outage_without_writers_decides_nothing() {
    let (step, find) = ("stall = 'm1'\nfor = '1s'", "step.1.for=10ms..20ms");
    assert_eq!(
        ranges(&found(step, find, &["write-gap max < 5s"])),
        [Missed::Never]
    );
    let unread = found(step, find, &["read-gap max < 5s"]);
    assert_eq!(unread.outcome(), DrillOutcome::Inconclusive, "{unread}");
}

#[test]
fn a_limit_that_means_something_else_than_users_expect_is_explained() {
    let says = |limit, words| {
        let found = found("stall = 'm1'\nfor = '1s'", "step.1.for=3s..3.1s", &[limit]);
        found.to_string().contains(words)
    };
    for (limit, words) in [
        ("false-failovers max <= 0", "is a real failure"),
        ("write-gap median < 9s", "judged by itself"),
    ] {
        assert!(says(limit, words) && !says(NO_FAILOVER, words), "{limit}");
    }
}

#[test]
fn what_a_search_cannot_answer_is_refused_with_the_way_out() {
    for (find, limits, help) in [
        ("step.1.for=1s..3s", &[][..], "--expect"),
        (
            "step.1.for=1s..3s",
            &["false-failovers < 1/month"],
            "instead of --find",
        ),
        ("step.1.for", &[NO_FAILOVER], "step.1.for=1s..30s"),
        ("step.1.for=1s,3s", &[NO_FAILOVER], "1s..30s"),
        ("step.1.for=3s..1s", &[NO_FAILOVER], "above its start"),
        ("step.1.fro=1s..3s", &[NO_FAILOVER], "unknown key `fro`"),
        ("config.requirepass=1..9", &[NO_FAILOVER], "passwords"),
    ] {
        let refused = Search::parse(
            &format!("{CLUSTER}stall = 'm1'\nfor = '1s'"),
            find,
            &options(limits),
        );
        let error = crate::one_line(refused.map(|_| ()).unwrap_err());
        assert!(error.contains(help), "{find}: {error}");
    }
}
