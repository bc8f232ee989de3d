//! A sweep advises only on what it measured, and says what its advice rests on.

use std::sync::atomic::AtomicBool;

use redrill::Drill;
use redrill::sweep::{Finished, Options, Sweep};
use redrill_reports::html::sweep_report;
use redrill_reports::summary::DrillOutcome;
use redrill_reports::sweep::compare::{BetterOrWorse, Comparison, Results};
use redrill_reports::sweep::{Judgement, Sweep as SweepResult, table};
use redrill_sim::scenario::Measure;

const FAILURE: &str = "
duration = '8s'
config.cluster-node-timeout = 1000
workload.clients = { per-master = 1, rate = '10/s' }
[[step]]
at = '1s'
crash = 'm1'
restart-after = '5s'
";

const PAUSES: &str = "
[[weather.pause]]
on = 'all'
cause = 'vm-steal'
rate = '1/h'
length = '100ms'
";

const TIMEOUTS: &str = "config.cluster-node-timeout=500,1000";
const GAP: &str = "write-gap max < 10s";

fn stall(lasts: &str) -> String {
    let stall = FAILURE.replace("crash", "stall");
    stall.replace("restart-after = '5s'", &format!("for = '{lasts}'"))
}

fn swept(more: &str, set: &str, objectives: &[&str]) -> SweepResult {
    swept_drill(&format!("{FAILURE}{more}"), set, objectives)
}

fn swept_drill(drill: &str, set: &str, objectives: &[&str]) -> SweepResult {
    let options = Options {
        set: set.split(" and ").map(str::to_owned).collect(),
        slo: objectives.iter().map(ToString::to_string).collect(),
        seeds: Some(0..4),
        ..Options::default()
    };
    let sweep = Sweep::parse(drill, &options);
    let sweep = sweep.unwrap_or_else(|bad| panic!("{bad}"));
    sweep.run(&Finished::default(), |_, _| Ok(())).unwrap()
}

/// Looks at the terminal and at the page.
#[track_caller]
fn assert_says(swept: &SweepResult, said: &[&str], not_said: &[&str]) {
    let terminal = table::render_advice(swept, false);
    let page = sweep_report(swept, &[], &[], "").replace("&lt;", "<");
    for text in [&terminal, &page] {
        let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
        for words in said {
            assert!(text.contains(words), "{words}\n{terminal}");
        }
        for words in not_said {
            assert!(!text.contains(words), "{words}\n{terminal}");
        }
    }
}

#[test]
fn a_sweep_of_one_configuration_names_its_engine_and_seeds() {
    let mut data = swept("", TIMEOUTS, &[GAP]).data;
    data.configurations.truncate(1);
    data.axes[0].values.truncate(1);
    data.current = None;
    let said = ["redis-7.0, 1 configuration x 4 seeds"];
    assert_says(&SweepResult::new(data), &said, &["~ that the interval"]);
}

#[test]
fn no_node_timeout_is_advised_without_a_rate_of_false_failovers() {
    let stall = "[[step]]\nat = '7s'\nstall = 'm2'\nfor = '50ms'\n";
    let with_crashes = format!("{stall}[[weather.crash]]\non = 'r3'\nrate = '1/day'\n");
    for (more, set) in [
        (stall, TIMEOUTS),
        (&with_crashes, TIMEOUTS),
        ("", "config.m2.cluster-node-timeout=1000,1200"),
    ] {
        let swept = swept(more, set, &[GAP]);
        assert_says(
            &swept,
            &[
                "Not tested: false-failovers.",
                "Every objective is met with",
            ],
            &["Take ", "CONFIG SET"],
        );
        assert_eq!((swept.advice.chosen, swept.advice.preferred), (None, None));
        assert_eq!(swept.outcome(), DrillOutcome::Inconclusive);
    }
    for (more, set) in [(PAUSES, TIMEOUTS), (stall, "config.hz=10,20")] {
        assert_says(&swept(more, set, &[GAP]), &["Take "], &["Not tested"]);
    }
}

#[test]
fn a_setting_that_makes_no_difference_is_not_changed() {
    for values in ["no,yes", "yes,no"] {
        let set = format!("config.appendonly={values}");
        let with = |today: &str, set: &str| swept_drill(&format!("{today}{FAILURE}"), set, &[GAP]);
        for unknown in [
            "appendonly = 'unknown'",
            "appendonly = 'unknown: no or yes'",
            "appendonly = 'conflict: yes or no'",
            "save = 'unknown'",
        ] {
            assert_says(
                &with(&format!("config.{unknown}"), &set),
                &["keep yours"],
                &["CONFIG SET", "Change nothing"],
            );
        }
        assert_says(&with("", &set), &["Change nothing"], &["keep yours"]);
        let both = set + " and config.hz=20,30";
        assert_says(
            &with("config.appendonly = 'yes'", &both),
            &["Take appendonly yes,"],
            &["SET appendonly no"],
        );
    }
}

#[test]
fn the_order_of_the_values_breaks_no_tie_if_todays_is_not_among_them() {
    let drill = format!("config.appendfsync = 'everysec'\nconfig.repl-timeout = 60{FAILURE}");
    let swept = |set: &str| swept_drill(&drill, &format!("config.{set}"), &[GAP]);
    for (set, both) in [
        ("appendfsync=no,always", "no or always"),
        ("appendfsync=always,no", "always or no"),
        ("repl-timeout=30,90", "30 or 90"),
    ] {
        assert_says(&swept(set), &[both], &["CONFIG SET"]);
    }
    assert_says(
        &swept("appendfsync=always,EVERYSEC"),
        &["Change nothing"],
        &["or always"],
    );
}

#[test]
fn a_sweep_says_so_if_no_master_has_failed() {
    let (set, said) = ("config.hz=10,20", ["which none did here"]);
    assert_says(
        &swept_drill(&FAILURE.replace("m1", "r1"), set, &["latency-p99 max < 1s"]),
        &said,
        &["unknown time"],
    );
    assert_says(
        &swept_drill(&FAILURE.replace("'5s'", "'100ms'"), set, &[GAP]),
        &[],
        &said,
    );
}

#[test]
fn a_limit_of_harm_is_met_if_the_steps_did_none_but_gives_no_advice() {
    let harmless = FAILURE.replace("m1", "r1");
    let (set, said) = (
        "config.appendfsync=always,no",
        "only because nothing went wrong",
    );
    let of_failovers = [GAP, "write-gap p95 < 1s", "failover-time max < 1s"];
    let of_runs = [
        "coverage-gap max < 1s",
        "lost-acked-writes max <= 0",
        "failovers max < 1",
    ];
    for objective in of_failovers.into_iter().chain(of_runs) {
        let swept = swept_drill(&harmless, set, &[objective]);
        assert_eq!(swept.outcome(), DrillOutcome::Pass, "{objective}");
        assert_says(
            &swept,
            &[said],
            &["cannot be judged", "Take ", "CONFIG SET"],
        );
    }
    assert_says(&swept("", set, &[GAP]), &["Take "], &[said]);
    let latency = swept_drill(&harmless, set, &["latency-p99 max < 1s"]);
    assert_says(&latency, &["Take "], &[said]);
    let one_missed = ["write-gap max < 300ms", "failover-time max < 10s"];
    let missed = swept_drill(&stall("600ms"), "config.hz=10,20", &one_missed);
    assert_says(&missed, &["None of these configurations"], &[said]);
    // Calm runs say nothing about a failure of the weather.
    let swept = swept_drill(&(harmless + PAUSES), set, &[GAP]);
    assert_eq!(swept.outcome(), DrillOutcome::Inconclusive);
    assert_says(&swept, &["cannot be judged"], &[said, "Take "]);
}

#[test]
fn a_limit_gives_advice_if_one_value_misses_it_but_not_if_none_has_a_failover() {
    let said = ["only because nothing went wrong"];
    let set = "workload.clients.timeout=200ms,2s";
    let missed_once = swept_drill(&stall("600ms"), set, &["failed-operations max < 0.1%"]);
    assert_says(&missed_once, &["Take timeout 2s"], &said);
    let set = "config.min-replicas-to-write=0,1";
    let unmeasured = swept_drill(
        &FAILURE.replace("m1", "r1"),
        set,
        &["failover-time max < 1s"],
    );
    assert_says(&unmeasured, &said, &["Take ", "CONFIG SET"]);
}

#[test]
fn a_stall_that_is_too_short_for_an_outage_can_miss_a_limit_for_the_longest_gap() {
    let set = "step.1.for=100ms,600ms";
    let judgements = |swept: &SweepResult| [0, 1].map(|index| swept.advice.judgement(index));
    let longest = swept_drill(&stall("1s"), set, &["write-gap max < 550ms"]);
    assert_eq!(
        judgements(&longest),
        [Judgement::Met, Judgement::Missed].map(Some)
    );
    assert_says(&longest, &[], &["cannot be judged"]);
    let quantile = swept_drill(&stall("1s"), set, &["write-gap p95 < 550ms"]);
    assert_eq!(
        judgements(&quantile),
        [Judgement::Met, Judgement::Inconclusive].map(Some)
    );
}

#[test]
fn a_sweep_meets_a_limit_for_the_longest_gap_only_if_its_runs_do() {
    let mut seen = Vec::new();
    for lasts in ["50ms", "100ms", "300ms"] {
        for measure in ["write-gap", "read-gap"] {
            for limit in [150, 250, 400, 900].map(|ms| format!("max < {ms}ms")) {
                let objective = format!("{measure} {limit}");
                let swept = swept_drill(&stall(lasts), "config.hz=10,20", &[&objective]);
                let drill = Drill::parse(format!("expect.{measure} = '{limit}'{}", stall(lasts)));
                let passed = drill.unwrap().seeds(0..4).run().unwrap().passed();
                let is_met = swept.advice.judgement(0) == Some(Judgement::Met);
                assert_eq!(is_met, passed, "{objective} with a stall of {lasts}");
                seen.push(passed);
            }
        }
    }
    assert!(seen.contains(&true) && seen.contains(&false));
}

#[test]
fn a_sweep_without_objectives_asks_for_them_whatever_it_varies() {
    for set in ["step.1.restart-after=3s,5s", TIMEOUTS] {
        assert_says(
            &swept("", set, &[]),
            &["--expect"],
            &["objective is met", "nothing went wrong"],
        );
    }
}

#[test]
fn an_outage_that_no_replica_ended_is_not_counted_as_a_failover() {
    let set = "config.hz=10,20";
    let (failovers, failures) = (["minutes in failovers"], ["minutes in failures"]);
    assert_says(&swept("", set, &[GAP]), &failovers, &failures);
    let patient = FAILURE.replace("timeout = 1000", "timeout = 9000");
    assert_says(
        &swept_drill(&patient, set, &[GAP]),
        &failures,
        &["in failovers"],
    );
}

#[test]
fn a_value_with_which_the_cluster_stays_down_is_never_advised() {
    // Without a failover, nobody has the slots of a master that returns empty.
    let set = "config.cluster-replica-no-failover=yes,no";
    let objective = ["false-failovers max < 1"];
    let in_step = format!("disk = 'empty'\n{PAUSES}");
    let in_weather = format!(
        "{PAUSES}[[weather.fault]]\ncrash = 'm2'\ndisk = 'empty'\nrate = '1/day'\nfor = '5s'"
    );
    for more in [in_step, in_weather] {
        let swept = swept(&more, set, &objective);
        let said = [
            "The cluster did not recover in 1 of 2 configurations. Take cluster-replica-no-failover no:",
            "seeds without recovery",
        ];
        assert_says(&swept, &said, &["Also met"]);
        assert!(!swept.advice.pareto.points[0].on_front);
    }
    assert_says(&swept(PAUSES, set, &objective), &["Take "], &["recover"]);
}

#[test]
fn a_sweep_fails_if_no_configuration_recovers() {
    let lost_shard = "[[step]]\nat = '7s'\ncrash = 'm2,r2'\nreturns = 'never'\n";
    for objectives in [&[][..], &["failovers max < 5"]] {
        let swept = swept(lost_shard, "config.hz=10,20", objectives);
        assert_says(
            &swept,
            &["The cluster did not recover", "4 of 4"],
            &["Take "],
        );
        assert_eq!(swept.outcome(), DrillOutcome::ExpectationMissed);
    }
}

#[test]
fn the_advice_names_its_objectives_and_the_assumed_pauses() {
    let pauses = "Assumed: About every 60 min on each node";
    let (rate, unlimited) = ("False failovers with this", "No objective limits");
    let objectives = "Objectives: write-gap max < 10s.";
    let advised = swept(PAUSES, TIMEOUTS, &[GAP]);
    let saved = redrill_reports::saved::sweep(serde_json::to_value(&advised).unwrap());
    for swept in [advised, SweepResult::new(saved.unwrap())] {
        assert_says(&swept, &[objectives, pauses, rate, unlimited], &[]);
    }
    let limited = swept(PAUSES, TIMEOUTS, &[GAP, "false-failovers < 1/day"]);
    assert_says(&limited, &[rate], &[unlimited]);
    let calm = swept("", "config.hz=10,20", &[GAP]);
    assert_says(&calm, &[objectives], &["Assumed:", rate]);
    assert_says(&swept(PAUSES, TIMEOUTS, &[]), &[], &["Objectives:", rate]);
}

#[test]
fn too_few_runs_to_see_a_false_failover_justify_no_lower_node_timeout() {
    let refusal = "Do not lower cluster-node-timeout yet. No objective limits";
    let risky = PAUSES.replace("100ms", "480ms");
    let unmeasured = swept(&risky, TIMEOUTS, &[GAP]);
    assert_says(&unmeasured, &[refusal], &["Take ", "CONFIG SET"]);
    assert_eq!(unmeasured.outcome(), DrillOutcome::Inconclusive);
    let advice = "Take cluster-node-timeout 500";
    assert_says(&swept(PAUSES, TIMEOUTS, &[GAP]), &[advice], &[refusal]);
    let limited = swept(&risky, TIMEOUTS, &[GAP, "false-failovers < 1000/day"]);
    assert_says(&limited, &[advice], &[refusal]);
}

#[test]
fn the_length_of_a_fault_is_never_advised_as_a_setting() {
    let swept = swept("", "step.1.restart-after=100ms,5s", &["failovers max <= 0"]);
    let said = [
        "met with step.1.restart-after 100ms.",
        "--find step.1.restart-after=100ms..5s",
    ];
    assert_says(&swept, &said, &["Take ", "Change to"]);
    assert_eq!(
        (swept.advice.chosen, swept.outcome()),
        (None, DrillOutcome::Pass)
    );
}

#[test]
fn a_fault_that_outlasts_the_drill_is_not_cut_short() {
    let late_cut = "[[step]]\nat = '7500ms'\ncut = 'm2'\nfor = '100ms'\n";
    let swept = swept(late_cut, "step.2.for=100ms,10s", &["failovers max <= 1"]);
    assert_eq!(swept.advice.judgement(1), Some(Judgement::Missed));
}

#[test]
fn a_comparison_counts_the_writes_that_the_weather_loses() {
    let crashes = "[[weather.crash]]\non = 'm2'\nrate = '1/day'\nrestart-after = '100ms'\n";
    let losses = |more: &str| {
        let options = Options {
            set: vec!["config.hz=10,20".to_owned()],
            seeds: Some(0..16),
            ..Options::default()
        };
        let sweep = Sweep::parse(&format!("{more}{FAILURE}{crashes}"), &options).unwrap();
        Results::from(sweep.run(&Finished::default(), |_, _| Ok(())).unwrap().data)
    };
    let comparison = Comparison::of(&losses(""), &losses("config.appendonly = 'yes'")).unwrap();
    let rows = comparison.configurations[0].measures.iter();
    let verdicts = rows.filter(|row| row.measure == Measure::LostAckedWrites && row.is_per_day);
    assert_eq!(
        Vec::from_iter(verdicts.map(|row| row.verdict)),
        [BetterOrWorse::Better]
    );
}

#[test]
fn writes_that_the_end_of_a_short_drill_loses_are_explained() {
    let is_explained = |duration: &str| {
        let drill = FAILURE
            .replace("restart-after = '5s'\n", "")
            .replace("8s", duration);
        let options = Options {
            set: vec!["config.cluster-node-timeout=1000,5000".to_owned()],
            seeds: Some(0..4),
            ..Options::default()
        };
        let sweep = Sweep::parse(&drill, &options).unwrap();
        let swept = sweep.run(&Finished::default(), |_, _| Ok(())).unwrap();
        table::render(&swept, false).contains("`duration`")
    };
    assert!(is_explained("4s") && !is_explained("15s"));
}

#[test]
fn a_lower_bound_misses_only_the_limits_below_it() {
    // No replica takes over, and the drill ends 7 s after the crash.
    let judgement = |objective: String| {
        let more = "[config.r1]\ncluster-replica-no-failover = 'yes'";
        let drill = format!("{FAILURE}{more}").replace("restart-after = '5s'\n", "");
        let options = Options {
            set: vec!["config.hz=10,20".to_owned()],
            slo: vec![objective.clone()],
            seeds: Some(0..8),
            ..Options::default()
        };
        let sweep = Sweep::parse(&drill, &options).unwrap();
        let swept = sweep.run(&Finished::default(), |_, _| Ok(())).unwrap();
        assert!(
            !table::render(&swept, false).contains(" never"),
            "{objective}"
        );
        swept.advice.judgement(0).unwrap()
    };
    for statistic in ["max", "median"] {
        assert_eq!(
            judgement(format!("write-gap {statistic} < 5s")),
            Judgement::Missed
        );
        assert_eq!(
            judgement(format!("write-gap {statistic} < 20s")),
            Judgement::Inconclusive
        );
    }
}

#[test]
#[ignore = "long"]
fn the_same_cuts_cause_as_many_false_failovers_however_the_weather_spells_them() {
    let spellings = [
        "[[weather.zone-outage]]\nzone = 'a'\nlength",
        "[[weather.fault]]\npartition = ['zone:a', 'rest']\nfor",
        "[[weather.spell]]\nbetween = ['zone:a', 'zone:b,c']\nloss = 1.0\nfor",
    ];
    for spelling in spellings {
        let more = format!(
            "{spelling} = 'uniform(4s, 6s)'\nrate = '1/day'\n[cluster]\nzones = ['a', 'b', 'c']"
        );
        let swept = swept(&more, TIMEOUTS, &[GAP, "false-failovers < 1/month"]);
        for costs in &swept.advice.costs {
            assert_eq!(
                costs.false_failovers.map(f64::round),
                Some(365.0),
                "{spelling}"
            );
        }
        assert_says(&swept, &["None of these configurations"], &["Take "]);
    }
}

#[test]
fn rounds_give_no_more_seeds_to_a_missed_value_and_no_more_weather_to_a_settled_rate() {
    let pauses = PAUSES.replace("100ms", "exponential(200ms)");
    let options = Options {
        set: vec!["config.cluster-node-timeout=1000,4000".to_owned()],
        slo: vec!["write-gap p95 < 4500ms, false-failovers < 1/h".to_owned()],
        ..Options::default()
    };
    let sweep = Sweep::parse(&format!("{FAILURE}{pauses}"), &options).unwrap();
    let (mut finished, stop) = (Finished::default(), AtomicBool::new(false));
    let in_rounds = sweep.for_rounds().unwrap();
    let swept = in_rounds.run_in_rounds(&mut finished, &stop, |_| (), |_, _| Ok(()));
    let swept = swept.unwrap().unwrap();
    let counts = |swept: &SweepResult, index: usize| {
        let runs = &swept.data.configurations[index].runs;
        (
            runs.len(),
            runs.iter()
                .filter(|run| !run.weather_runs.is_empty())
                .count(),
        )
    };
    assert_eq!([counts(&swept, 0), counts(&swept, 1)], [(80, 20), (20, 20)]);
    assert_eq!(swept.advice.chosen, Some(0));

    let with_seeds = |seeds| {
        let options = Options {
            seeds: Some(0..seeds),
            ..options.clone()
        };
        let sweep = Sweep::parse(&format!("{FAILURE}{pauses}"), &options).unwrap();
        sweep.run(&finished, |_, _| Ok(())).unwrap()
    };
    let rate = |swept: &SweepResult| swept.advice.costs[0].false_failovers;
    assert_eq!(
        rate(&swept),
        rate(&with_seeds(20)),
        "seeds without weather do not dilute the rate"
    );
    assert_eq!(
        counts(&with_seeds(22), 0),
        (22, 22),
        "a fixed number of seeds adds the weather"
    );
}

#[test]
fn losses_that_few_runs_did_not_see_are_no_advantage() {
    let mut data = swept(&PAUSES.replace("100ms", "3s"), TIMEOUTS, &[GAP]).data;
    for (configuration, lost) in data.configurations.iter_mut().zip([1, 0]) {
        for run in &mut configuration.runs {
            run.measures.as_mut().unwrap().lost_acked_writes = 0;
            let harms = run
                .weather_runs
                .iter_mut()
                .filter_map(|run| run.harm.as_mut());
            harms.for_each(|harm| harm.lost_acked_writes = lost * u64::from(run.seed == 0));
        }
    }
    let not_said = ["losses are rarer", "Lost writes per year, where any"];
    assert_says(
        &SweepResult::new(data),
        &["no clear difference from today's 1000"],
        &not_said,
    );
}

#[test]
fn a_sweep_without_objectives_begins_with_what_it_found() {
    let timeouts = swept("", TIMEOUTS, &[]);
    let text = table::render_advice(&timeouts, false);
    assert!(
        text.starts_with("In a typical run, the longest write outage was "),
        "{text}"
    );
    let said = [
        "depending on cluster-node-timeout",
        "None of the 8 runs lost a write.",
    ];
    assert_says(
        &timeouts,
        &said,
        &["Writes were lost", "s or more, dep", "Take "],
    );

    let restarts = swept("", "step.1.restart-after=100ms,5s", &[]);
    assert_says(
        &restarts,
        &["Writes were lost in 4 of 8 runs."],
        &["None of the"],
    );

    let of_reads = swept_drill(&format!("workload.writes = 0\n{FAILURE}"), TIMEOUTS, &[]);
    assert_says(
        &of_reads,
        &["Whether writes were lost is unknown for 8 of 8 runs."],
        &["None of the"],
    );

    let of_replica = swept_drill(&FAILURE.replace("m1", "r1"), TIMEOUTS, &[]);
    assert_says(
        &of_replica,
        &["Writes stopped in no run"],
        &["In a typical run"],
    );
}
