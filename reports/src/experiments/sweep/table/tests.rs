//! Each sentence that compares or advises, with numbers for which it is true, and with numbers for which it is not.

use redrill_sim::scenario::Measure;

use super::*;
use crate::drawing::theme::Theme;
use crate::experiments::sweep::tests::{FALSE, axis, goal, run, run_without_recovery, sweep};
use crate::experiments::sweep::{Between, Faults, Harm, SweepData, WeatherRun, WeatherRunKind};
use crate::views::charts::charts;

/// What a year with a configuration is like.
#[derive(Clone, Copy)]
struct Year {
    gap_ms: f64,
    /// At most 100.
    false_failovers: u64,
    pause_minutes: f64,
    /// Per real failure.
    lost_writes: u64,
}

const FAST: Year = Year {
    gap_ms: 2000.0,
    false_failovers: 0,
    pause_minutes: 150.0,
    lost_writes: 0,
};
const SLOW: Year = Year {
    gap_ms: 20_000.0,
    ..FAST
};

fn run_of(year: Year, seed: u64) -> RunSummary {
    let mut run = run(seed, &[year.gap_ms + (seed % 7) as f64 * 10.0], 0);
    if let Some(measures) = &mut run.measures {
        measures.lost_acked_writes = year.lost_writes;
    }
    let false_failovers = u64::from(seed % 100 < year.false_failovers);
    let long = Harm {
        false_failovers,
        false_failover_ms: false_failovers as f64 * year.gap_ms,
        ..Harm::default()
    };
    let short = Harm {
        pause_ms: year.pause_minutes * 60.0,
        ..Harm::default()
    };
    let of = |kind, per_year, harm| WeatherRun {
        harm: Some(harm),
        ..WeatherRun::new(kind, per_year)
    };
    run.weather_runs = vec![
        of(WeatherRunKind::Long, 100.0, long),
        of(WeatherRunKind::Short, 1000.0, short),
    ];
    run
}

/// 100 seeds of the node-timeouts 1000, 2000 (today's), and so on.
fn data(years: &[Year], goals: &[Goal]) -> SweepData {
    let runs = |year: &Year| (0..100).map(|seed| run_of(*year, seed)).collect();
    SweepData {
        has_yearly_rates: true,
        ..sweep(years.iter().map(runs).collect(), goals.to_vec()).data
    }
}

fn gap_below(share: f64, ms: f64) -> Goal {
    goal(Measure::WriteGap, GoalStatistic::Quantile(share), ms)
}

fn lenient(years: &[Year]) -> SweepData {
    data(years, &[gap_below(0.5, 60_000.0)])
}

/// Looks at the text and at all charts.
#[track_caller]
fn assert_says(data: SweepData, said: &[&str], not_said: &[&str]) {
    let sweep = Sweep::new(data);
    let text = render(&sweep, false);
    let mut all = text.split_whitespace().collect::<Vec<_>>().join(" ");
    for chart in charts(&sweep, &[], Theme::LIGHT) {
        crate::drawing::checks::assert_readable(chart.sheet(), &chart.name);
        all += &chart.svg_without_fonts().expect("it can be drawn");
    }
    for words in said {
        assert!(all.contains(words), "{words}\n{text}");
    }
    for words in not_said {
        assert!(!all.contains(words), "{words}\n{text}");
    }
}

#[test]
fn the_first_lines_count_pauses_too() {
    let said = [
        "Writes stop for 150 (147 to 153) minutes per year: 0.41 in failovers, and 150 in pauses without a failover.",
        "failovers take 4.0 (4.0 to 5.2) minutes, and the total with pauses is not clearly different",
        "Take cluster-node-timeout 1000: its failovers cost least",
        "Minutes down per year in pauses",
    ];
    assert_says(lenient(&[FAST, SLOW]), &said, &["optional", "Also met"]);
}

#[test]
fn a_value_with_which_no_replica_took_over_is_named_below_the_yearly_costs() {
    let mut data = lenient(&[FAST, SLOW]);
    assert_says(data.clone(), &[], &["no replica took over"]);
    data.configurations[1].runs = (0..100).map(run_without_recovery).collect();
    let said = "With cluster-node-timeout 2000, no replica took over";
    assert_says(data, &[said], &[]);
}

#[test]
fn each_value_has_its_own_pauses_and_unseen_ones_are_unknown() {
    let calm = Year {
        pause_minutes: 0.0,
        ..FAST
    };
    let said = ["so that time is unknown", "none seen", "150 (147 to 153)"];
    assert_says(lenient(&[calm, SLOW]), &said, &["the same with"]);
}

#[test]
fn a_value_with_cheap_failovers_is_not_taken_if_its_pauses_cost_clearly_more() {
    let calm = Year {
        pause_minutes: 1.0,
        ..SLOW
    };
    let said = ["Take cluster-node-timeout 2000: it is down least"];
    assert_says(lenient(&[FAST, calm]), &said, &["failovers cost least"]);
}

#[test]
fn a_value_is_not_called_cheapest_if_the_intervals_overlap() {
    let similar = Year {
        gap_ms: 2100.0,
        ..FAST
    };
    let said = [
        "no clear difference from today's 2000",
        "so the change is optional",
        "not shown to cost more than 1000: 2000.",
    ];
    assert_says(
        lenient(&[FAST, similar]),
        &said,
        &["cost least", "down least"],
    );
}

#[test]
fn lost_writes_are_compared_only_if_some_were_lost_and_the_difference_is_clear() {
    let lost = |fast, slow| {
        let with = |lost_writes, year| Year {
            lost_writes,
            ..year
        };
        lenient(&[with(fast, FAST), with(slow, SLOW)])
    };
    assert_says(
        lost(0, 0),
        &["Lost: no write in these runs"],
        &[
            "Lost: <",
            "instead of",
            "it is <",
            "Lost writes per year",
            "rarer",
        ],
    );
    assert_says(
        lost(10, 0),
        &[
            "With today's 2000, losses are rarer",
            "Lost writes per year",
        ],
        &[],
    );
    assert_says(lost(0, 10), &["With today's 2000, it is 120 ("], &["rarer"]);
    let unclear = ["at the load of the drill. The runs show no clear difference"];
    assert_says(lost(10, 11), &unclear, &["it is 132"]);
}

#[test]
fn an_undecided_sweep_recommends_nothing_in_any_chart() {
    let said = [
        "Undecided",
        "Writes stop with 1000 for",
        "unproven candidate: 1000",
        "Still open for 1000: write-gap",
        "(estimate: ",
        "Sweep again with --seeds ",
    ];
    let open = data(&[FAST, SLOW], &[gap_below(0.99, 60_000.0)]);
    assert_says(open, &said, &["recommended", "CONFIG SET"]);
    assert_says(
        lenient(&[FAST, SLOW]),
        &["recommended: 1000"],
        &["candidate", "Still open", "--seeds", ">=: at least"],
    );
}

#[test]
fn the_best_candidate_is_one_whose_estimates_are_within_the_limits() {
    let with = |false_failovers, year| Year {
        false_failovers,
        ..year
    };
    let open = data(&[with(14, FAST), with(9, SLOW)], &[FALSE(12.0 / 365.0)]);
    assert_says(
        open,
        &["The best candidate is cluster-node-timeout 2000."],
        &["estimate misses"],
    );
    let doubtful = data(&[with(14, FAST), with(15, SLOW)], &[FALSE(12.0 / 365.0)]);
    assert_says(doubtful, &["Its estimate misses false-failovers <"], &[]);
}

#[test]
fn an_open_objective_gets_its_own_reason() {
    let mut incomplete = data(
        &[FAST, SLOW],
        &[goal(Measure::LostAckedWrites, GoalStatistic::Max, 1.0)],
    );
    for configuration in &mut incomplete.configurations {
        let measures = configuration.runs[0]
            .measures
            .as_mut()
            .expect("it has measures");
        measures
            .lower_bounds
            .insert(Measure::LostAckedWrites, String::new());
    }
    let said = [
        "could not measure lost-acked-writes completely",
        "Lost: unknown.",
    ];
    assert_says(incomplete, &said, &["too close", "equivalent"]);
    let no_reads = data(
        &[FAST, SLOW],
        &[goal(Measure::ReadGap, GoalStatistic::Max, 1.0)],
    );
    let said = [
        "Masters failed, but no run measured read-gap",
        "A max holds only for these runs",
    ];
    assert_says(no_reads, &said, &["No master really failed", "too close"]);
}

#[test]
fn real_failures_are_assumed_only_if_the_runs_have_some() {
    let assumed = ["12 real failures per year", "12 masters really fail"];
    assert_says(
        lenient(&[FAST, SLOW]),
        &assumed,
        &["No master really failed"],
    );
    let mut data = lenient(&[FAST, SLOW]);
    for run in data.configurations.iter_mut().flat_map(|it| &mut it.runs) {
        run.measures
            .as_mut()
            .expect("it has measures")
            .failovers
            .clear();
    }
    assert_says(data, &["the costs omit real failures"], &assumed);
}

#[test]
fn an_outage_without_an_end_is_a_lower_bound() {
    let mut data = lenient(&[FAST, SLOW]);
    for configuration in &mut data.configurations {
        configuration.runs[0].measures = run_without_recovery(0).measures;
    }
    assert_says(
        data,
        &["Writes stop for >= ", ">=: at least"],
        &["cost least", "down least"],
    );
}

#[test]
fn the_advice_names_every_varied_value_and_sets_only_what_a_server_lets_it() {
    for path in ["engine", "config.cluster-port"] {
        let mut data = lenient(&[FAST, SLOW]);
        data.axes.push(axis(path, &["7".into()]));
        (data.configurations.iter_mut()).for_each(|it| it.value_indexes.push(0));
        let said = format!(
            "choice includes {path} 7. On every node: CONFIG SET busy-reply-threshold 300, CONFIG SET cluster-node-timeout 1000, and"
        );
        assert_says(data, &[&said], &[]);
    }
}

#[test]
fn the_lowest_p95_may_be_chance_unless_the_intervals_are_apart() {
    let chance = "do not exclude chance";
    assert_says(
        lenient(&[FAST, SLOW]),
        &["p95 was that of 1000."],
        &[chance],
    );
    let mut few = lenient(&[FAST, SLOW]);
    (few.configurations.iter_mut()).for_each(|it| it.runs.truncate(8));
    assert_says(few, &[chance], &[]);
}

#[test]
fn differences_say_what_they_compare() {
    let unstable = Year {
        false_failovers: 50,
        ..FAST
    };
    let (all, some) = (
        "between the values in the tables",
        "only the seeds that both",
    );
    let mut data = lenient(&[unstable, SLOW]);
    for run in data.configurations.iter_mut().flat_map(|it| &mut it.runs) {
        run.measures.as_mut().expect("it has measures").failovers[0].won_ms = 1000.0;
    }
    assert_says(
        data.clone(),
        &[all, "same weather", ">False failovers per year<"],
        &[some, "failovers per run"],
    );
    data.configurations[0].runs.truncate(24);
    data.axes[0].path = "weather.pause.1.rate".into();
    assert_says(data, &[some], &[all, "same weather"]);
}

#[test]
fn the_answer_may_lie_between_neighbours_that_miss_different_objectives() {
    let unstable = |year| Year {
        false_failovers: 50,
        ..year
    };
    let goals = [gap_below(0.5, 10_000.0), FALSE(12.0 / 365.0)];
    let between = |years: &[Year]| Sweep::new(data(years, &goals)).between();
    let expected = Between {
        low_ms: 2000,
        middle_ms: 2400,
        high_ms: 3000,
    };
    assert_eq!(
        between(&[unstable(FAST), unstable(FAST), SLOW]),
        Some(expected)
    );
    assert_eq!(between(&[unstable(FAST), unstable(SLOW), SLOW]), None);
    assert_eq!(between(&[unstable(FAST), SLOW, FAST]), None);
    let said = ["--set config.cluster-node-timeout=1000,1400,2000"];
    assert_says(data(&[unstable(FAST), SLOW], &goals), &said, &[]);
    assert_says(
        data(&[SLOW, SLOW], &goals),
        &["justifies no change"],
        &["may lie between"],
    );
}

#[test]
fn without_weather_a_miss_is_still_named_first_and_false_failovers_have_no_rate() {
    let calm = |most_ms| {
        let mut data = data(&[FAST, SLOW], &[gap_below(0.5, most_ms)]);
        (data.has_weather, data.faults) = (false, Some(Faults::Failures));
        data
    };
    let missed = "Every configuration misses an objective. Not tested: false-failovers.";
    assert_says(calm(1000.0), &[missed], &[]);
    assert_says(calm(5000.0), &["Not tested"], &["Every configuration"]);
    let step = |data: &SweepData| forewarning(data).is_some_and(|it| it.contains("crashes"));
    let mut data = calm(5000.0);
    assert!(!step(&data));
    let has_rate = |data: SweepData| {
        let mut measures = Sweep::new(data).differences.concat().into_iter();
        measures.any(|it| it.measure == Measure::FalseFailovers)
    };
    assert!(!has_rate(data.clone()) && has_rate(lenient(&[FAST, SLOW])));
    data.faults = Some(Faults::None);
    assert!(step(&data));
}

#[test]
fn a_difference_of_few_runs_has_no_interval() {
    let words = ["s [?] ~", "[?] no interval"];
    let mut data = lenient(&[FAST, SLOW]);
    assert_says(data.clone(), &[], &words);
    data.configurations[0].runs.truncate(5);
    assert_says(data, &words, &[]);
}

#[test]
fn with_drifting_masters_a_yearly_rate_is_only_a_range() {
    let [estimate, range] = ["for 150 (147 to 153) minutes", "for 147 to 153 minutes"];
    let mut data = lenient(&[FAST, SLOW]);
    assert_says(data.clone(), &[estimate, "Pareto front: fast"], &[range]);
    let run = &mut data.configurations[0].runs[0];
    run.measures.as_mut().unwrap().weather_after_drift = Some(run.weather_runs.clone());
    assert_says(data, &[range], &["150 ", "Pareto front: fast"]);
}

#[test]
fn the_page_of_a_sweep_without_objectives_begins_with_its_losses_and_its_outages() {
    for (lost_writes, start) in [(5, "Writes were lost in 100 of"), (0, "In a typical run")] {
        let sweep = Sweep::new(SweepData {
            has_weather: false,
            ..data(
                &[
                    FAST,
                    Year {
                        lost_writes,
                        ..SLOW
                    },
                ],
                &[],
            )
        });
        let title = Title::of(&sweep).words;
        assert!(title.starts_with(start), "{title}");
        assert_eq!(charts(&sweep, &[], Theme::LIGHT)[0].name, "trade-off");
    }
}

#[test]
fn with_drifting_masters_the_heat_map_has_ranges() {
    let mut data = lenient(&[
        Year {
            false_failovers: 50,
            ..FAST
        },
        SLOW,
    ]);
    let mut second = data.axes[0].clone();
    second.values.truncate(1);
    data.axes.push(second);
    for configuration in &mut data.configurations {
        configuration.value_indexes.push(0);
    }
    let run = &mut data.configurations[0].runs[0];
    run.measures.as_mut().unwrap().weather_after_drift = Some(run.weather_runs.clone());
    let all = charts(&Sweep::new(data), &[], Theme::LIGHT);
    let map = all
        .iter()
        .find(|chart| chart.name == "heat-false-failovers");
    let svg = map.unwrap().svg_without_fonts().unwrap();
    assert!(svg.contains(" to "), "{svg}");
}

#[test]
fn the_busy_threshold_is_set_only_if_it_is_too_long_for_the_chosen_timeout() {
    let words = ["CONFIG SET busy-reply-threshold 300, CONFIG SET cluster-node-timeout 1000"];
    assert_says(lenient(&[FAST, SLOW]), &words, &[]);
    let words = ["busy-reply-threshold", "BUSY"];
    let mut low = lenient(&[FAST, SLOW]);
    let config = &mut low.configurations[0].config;
    config.insert("lua-time-limit".to_owned(), "500".to_owned());
    assert_says(low, &["CONFIG SET cluster-node-timeout 1000"], &words);
    let of_today = ["But on every node: CONFIG SET busy-reply-threshold 600,"];
    assert_says(lenient(&[SLOW, FAST]), &of_today, &["Change nothing"]);
}

#[test]
fn an_invariant_that_breaks_only_after_a_drift_counts() {
    let mut data = lenient(&[FAST, SLOW]);
    assert_says(data.clone(), &[], &["failed a check"]);
    let broken = WeatherRun {
        verdict: Verdict::Invalid,
        ..WeatherRun::new(WeatherRunKind::Long, 1.0)
    };
    let measures = data.configurations[0].runs[0].measures.as_mut().unwrap();
    measures.weather_after_drift = Some(vec![broken]);
    assert_says(data, &["failed a check"], &[]);
}

#[test]
fn values_that_do_as_well_are_named_only_if_they_also_do_together() {
    let axes = ["a", "b"].map(|name| axis(name, &["1".into(), "2".into()]));
    let data = crate::experiments::sweep::tests::data(
        axes.to_vec(),
        vec![gap_below(0.5, 10_000.0)],
        |values| {
            let year = if values == [1, 1] { SLOW } else { FAST };
            (0..30).map(|seed| run_of(year, seed)).collect()
        },
    );
    let sweep = Sweep::new(SweepData {
        current: None,
        ..data
    });
    assert_eq!(Page::new(&sweep).chosen_words(0), "a 1 or 2, b 1");
}
