//! Evaluates sweeps with made-up runs.

use redrill_sim::checkers::Verdict;
use redrill_sim::scenario::{Comparison, Measure};

use super::compare::{BetterOrWorse, Comparison as Compared, NotPaired, Results};
use super::*;
use crate::results::measures::{Failover, Measures, ShardOutage};
use crate::statistics::Bound;

/// A run of one day with one failover per write gap.
pub(crate) fn run(seed: u64, gaps_ms: &[f64], false_failovers: u64) -> RunSummary {
    let failover = |gap_ms: &f64| Failover {
        fault_at_ms: Some(1000.0),
        won_ms: gap_ms - 50.0,
        write_gap_ms: Some(*gap_ms),
        ..Failover::default()
    };
    let measures = Measures {
        observed_ms: 86_400_000.0,
        failovers: gaps_ms.iter().map(failover).collect(),
        false_failovers,
        ..Measures::default()
    };
    let mut run = RunSummary::failed(seed, String::new());
    run.error = None;
    run.verdict = Verdict::Valid;
    run.measures = Some(measures);
    run
}

pub(crate) fn open_outage() -> ShardOutage {
    ShardOutage {
        shard: "m1".into(),
        step: Some(0),
        from_ms: 1000.0,
        lasted_ms: 20_000.0,
        deserved_failover: true,
        is_open: true,
        write_gap_ms: Some(20_000.0),
        write_gap_is_open: true,
        ..ShardOutage::default()
    }
}

/// A run in which a master fails and nothing replaces it.
pub(super) fn run_without_recovery(seed: u64) -> RunSummary {
    let mut run = run(seed, &[], 0);
    if let Some(measures) = &mut run.measures {
        measures.outages.push(open_outage());
    }
    run
}

/// A sweep over node-timeouts of 1000, 2000 (the current one), and so on.
pub(super) fn sweep(configurations: Vec<Vec<RunSummary>>, goals: Vec<Goal>) -> Sweep {
    let texts: Vec<String> = (1..=configurations.len())
        .map(|it| format!("{it}000"))
        .collect();
    let runs = |indexes: &[usize]| configurations[indexes[0]].clone();
    Sweep::new(data(vec![axis(NODE_TIMEOUT, &texts)], goals, runs))
}

pub(crate) fn axis(path: &str, values: &[String]) -> Axis {
    let values = values.iter().map(|text| AxisValue {
        text: text.clone(),
        position: text.parse().ok(),
    });
    Axis {
        path: path.to_owned(),
        values: values.collect(),
        own: None,
    }
}

/// `runs` gets the index of the value on each axis.
pub(crate) fn data(
    axes: Vec<Axis>,
    goals: Vec<Goal>,
    runs: impl Fn(&[usize]) -> Vec<RunSummary>,
) -> SweepData {
    let mut combinations = vec![Vec::new()];
    for axis in &axes {
        let longer = combinations.iter().flat_map(|indexes: &Vec<usize>| {
            (0..axis.values.len()).map(move |value| [&indexes[..], &[value]].concat())
        });
        combinations = longer.collect();
    }
    let configurations = combinations.into_iter().map(|indexes| Configuration {
        label: indexes
            .iter()
            .map(|index| format!("{}000", index + 1))
            .collect(),
        engine: "redis-7.0".into(),
        config: BTreeMap::new(),
        limits: Vec::new(),
        runs: runs(&indexes),
        value_indexes: indexes,
    });
    let configurations: Vec<_> = configurations.collect();
    SweepData {
        schema_version: SCHEMA_VERSION,
        kind: Kind::Sweep,
        drill: "by-hand".into(),
        not_applied: Vec::new(),
        question: None,
        world: "event".into(),
        seeds: configurations[0].runs.iter().map(|run| run.seed).collect(),
        configurations,
        axes,
        current: Some(1),
        parts: Vec::new(),
        goals,
        has_weather: true,
        faults: Some(Faults::Disturbances),
        has_yearly_rates: false,
        recorded_ms: None,
        failures_per_year: FAILURES_PER_YEAR,
    }
}

/// Three configurations: the longer the write gap, the fewer false failovers.
fn trade(seeds: u64, goals: Vec<Goal>) -> Sweep {
    let runs = |gap_ms: f64, false_every: u64| {
        let one = |seed: u64| {
            let gap_ms = gap_ms + (seed % 7) as f64 * 10.0;
            run(
                seed,
                &[gap_ms],
                u64::from((seed + 1).is_multiple_of(false_every)),
            )
        };
        (0..seeds).map(one).collect()
    };
    let configurations = vec![runs(2000.0, 2), runs(4000.0, 50), runs(9000.0, u64::MAX)];
    sweep(configurations, goals)
}

pub(super) fn goal(measure: Measure, statistic: GoalStatistic, bound: f64) -> Goal {
    Goal {
        measure,
        statistic,
        comparison: Comparison::Less,
        bound,
        text: format!("{} < {bound}", measure.name()),
    }
}

fn judgements(sweep: &Sweep) -> Vec<Judgement> {
    (0..3)
        .filter_map(|index| sweep.advice.judgement(index))
        .collect()
}

const GAP: fn(f64) -> Goal = |bound| goal(Measure::WriteGap, GoalStatistic::Quantile(0.99), bound);
pub(super) const FALSE: fn(f64) -> Goal =
    |bound| goal(Measure::FalseFailovers, GoalStatistic::PerDay, bound);

#[test]
fn a_configuration_in_which_a_program_fails_is_not_recommended() {
    let mut data = trade(400, vec![GAP(8000.0), FALSE(0.1)]).data;
    assert!(!table::render(&Sweep::new(data.clone()), false).contains("program"));
    data.configurations[1].runs[7].client_errors = vec!["client shop failed: it exited".into()];
    let swept = Sweep::new(data);
    assert_eq!(
        (swept.advice.recommended(), swept.outcome()),
        (None, DrillOutcome::ExpectationMissed)
    );
    assert!(
        table::render(&swept, false).starts_with("Your program fails in 1 of 3 configurations.")
    );
}

#[test]
fn the_configuration_that_meets_every_objective_is_chosen() {
    use Judgement::{Met, Missed};
    let swept = trade(400, vec![GAP(8000.0), FALSE(0.1)]);
    assert_eq!(judgements(&swept), [Missed, Met, Missed]);
    assert_eq!(swept.advice.chosen, Some(1));
    assert_eq!(swept.outcome(), DrillOutcome::Pass);
    let none = trade(400, vec![GAP(3000.0), FALSE(0.1)]);
    assert_eq!(
        (none.advice.chosen, none.outcome()),
        (None, DrillOutcome::ExpectationMissed)
    );
    assert!(table::render(&none, false).contains("None of these configurations meets"));
}

#[test]
fn of_several_configurations_that_meet_the_objectives_the_cheapest_is_chosen() {
    let swept = trade(400, vec![GAP(20_000.0), FALSE(0.6)]);
    let minutes = [0, 1, 2].map(|index| swept.total(index).unwrap().estimate);
    assert!(minutes.is_sorted(), "{minutes:?}");
    assert_eq!(swept.advice.chosen, Some(0));
}

#[test]
fn an_open_objective_tells_how_many_more_runs_would_decide() {
    let swept = trade(100, vec![GAP(8000.0)]);
    assert_eq!(swept.advice.judgement(1), Some(Judgement::Inconclusive));
    assert_eq!(
        swept.advice.more_runs(1),
        Some(199),
        "a p99 bound takes 299 values"
    );
    assert_eq!(swept.outcome(), DrillOutcome::Inconclusive);
    // No event in 100 days: with 97.5 % confidence, the expected number is below 3.7.
    let rare = trade(100, vec![FALSE(0.01)]);
    assert_eq!(rare.advice.judgement(2), Some(Judgement::Inconclusive));
    assert_eq!(rare.advice.more_runs(2), Some(269));
    // With that many runs, the objectives are decided.
    assert_eq!(
        trade(369, vec![FALSE(0.01)]).advice.judgement(2),
        Some(Judgement::Met)
    );
    assert_eq!(
        trade(299, vec![GAP(8000.0)]).advice.judgement(1),
        Some(Judgement::Met)
    );
}

#[test]
fn a_limit_equal_to_the_measured_rate_cannot_be_decided() {
    let same = (0..50).map(|seed| run(seed, &[], 1)).collect::<Vec<_>>();
    let swept = sweep(vec![same.clone(), same.clone(), same], vec![FALSE(1.0)]);
    assert_eq!(judgements(&swept), [Judgement::Inconclusive; 3]);
    assert_eq!(swept.advice.more_runs(0), None);
    assert!(table::render(&swept, false).contains("More seeds would not decide"));
}

#[test]
fn runs_without_recovery_are_censored_and_count_as_the_slowest() {
    let mut runs: Vec<RunSummary> = (0..380).map(|seed| run(seed, &[4000.0], 0)).collect();
    runs.extend((380..400).map(run_without_recovery));
    let swept = sweep(vec![runs.clone(), runs.clone(), runs], vec![GAP(8000.0)]);
    let gap = swept.statistics[0]
        .measure(Measure::WriteGap)
        .expect("gaps");
    assert_eq!((gap.values, gap.censored, gap.max), (400, 20, None));
    assert_eq!(gap.p50.estimate, Some(4000.0));
    assert_eq!((gap.p99.estimate, gap.p99.high), (None, Bound::Censored));
    assert_eq!(swept.statistics[0].unanswered, 20);
    assert_eq!(judgements(&swept), [Judgement::Missed; 3]);
}

#[test]
fn the_pareto_front_contains_all_configurations_that_are_not_dominated() {
    let front = |swept: &Sweep| -> Vec<bool> {
        swept
            .advice
            .pareto
            .points
            .iter()
            .map(|point| point.on_front)
            .collect()
    };
    assert_eq!(front(&trade(100, Vec::new())), [true, true, true]);
    let quick = (0..20)
        .map(|seed| run(seed, &[2000.0], 0))
        .collect::<Vec<_>>();
    let slow = (0..20)
        .map(|seed| run(seed, &[3000.0], 0))
        .collect::<Vec<_>>();
    let lost = (0..20).map(run_without_recovery).collect::<Vec<_>>();
    assert_eq!(
        front(&sweep(vec![quick, slow, lost], Vec::new())),
        [true, false, false]
    );
}

#[test]
fn differences_are_paired_by_seed() {
    let swept = trade(60, Vec::new());
    assert!(swept.differences[1].is_empty(), "this is the base");
    let gap = &swept.differences[2][0];
    assert_eq!(
        (gap.measure, gap.difference.estimate),
        (Measure::WriteGap, 5000.0)
    );
    assert_eq!((gap.difference.low, gap.difference.high), (5000.0, 5000.0));
}

#[test]
fn a_sweep_as_text() {
    let swept = trade(320, vec![GAP(8000.0), FALSE(0.1)]);
    insta::assert_snapshot!(table::render(&swept, false));
}

#[test]
fn no_line_is_wider_than_80_columns() {
    let mut swept = trade(320, vec![GAP(8000.0), FALSE(0.1)]);
    swept.data.question = Some("Is this question too long for one line of a terminal? ".repeat(3));
    let assert_narrow = |swept: &Sweep| {
        let text = table::render(swept, false);
        let wide = text.lines().find(|line| line.chars().count() > 80);
        assert_eq!(wide, None, "{text}");
        text
    };
    assert_narrow(&swept);
    for (value, number) in swept.data.axes[0].values.iter_mut().zip(1..) {
        value.text = format!("\"lognormal(p50 = {number}00 ms, p99 = {number}000 ms)\"");
    }
    let text = assert_narrow(&swept);
    let named = "  2: cluster-node-timeout lognormal(p50 = 200 ms, p99 = 2000 ms)";
    assert!(text.contains(named), "{text}");
}

#[test]
fn pauses_that_hosts_survived_are_reported_separately() {
    use redrill_sim::weather::WeatherKind;
    // 16 failovers of 20 s among 950 pauses.
    let runs: Vec<RunSummary> = (0..16)
        .map(|seed| {
            let mut run = run_without_recovery(seed);
            let measures = run.measures.as_mut().expect("it has measures");
            let mut pause = measures.outages.remove(0);
            pause.weather = Some(WeatherKind::VmSteal);
            pause.deserved_failover = false;
            (pause.step, pause.is_open, pause.write_gap_is_open) = (None, false, false);
            (pause.lasted_ms, pause.write_gap_ms) = (1500.0, Some(1500.0));
            measures.outages = vec![pause; 60];
            measures.failovers = self::run(seed, &[20_000.0], 0)
                .measures
                .expect("it has measures")
                .failovers;
            run
        })
        .collect();
    let swept = sweep(vec![runs.clone(), runs], vec![GAP(10_000.0)]);
    let statistics = &swept.statistics[0];
    let gap = statistics.measure(Measure::WriteGap).expect("gaps");
    assert_eq!((gap.values, gap.p50.estimate), (16, Some(20_000.0)));
    let survived = statistics.survived.as_ref().expect("pauses");
    assert_eq!((survived.values, survived.max), (960, Some(1500.0)));
    assert_eq!(swept.advice.judgement(0), Some(Judgement::Missed));
    // 12 failures of 20 s, and 60 pauses of 1.5 s per day.
    let costs = swept.advice.costs[0];
    assert_eq!(costs.failure_minutes, Some(4.0));
    assert!((costs.pause_minutes.expect("weather") - 365.25 * 1.5).abs() < 1e-6);
}

#[test]
fn differences_agree_with_the_medians_in_the_tables() {
    let two = |seed: u64, gap_ms: f64| run(seed, &[gap_ms, gap_ms + 3000.0 + seed as f64], 0);
    let runs = |gap_ms| (0..9).map(|seed| two(seed, gap_ms)).collect::<Vec<_>>();
    let swept = sweep(vec![runs(2000.0), runs(5500.0)], Vec::new());
    let median = |index: usize| {
        let gap = swept.statistics[index].measure(Measure::WriteGap);
        gap.and_then(|it| it.p50.estimate).expect("gaps")
    };
    let difference = &swept.differences[0][0].difference;
    assert_eq!(difference.estimate, median(0) - median(1));
}

#[test]
fn a_recording_does_not_become_more_data_by_more_seeds() {
    let width = |seeds, recorded_ms| {
        let mut data = trade(seeds, Vec::new()).data;
        data.recorded_ms = recorded_ms;
        let swept = Sweep::new(data);
        let rate = swept.statistics[0].measure(Measure::FalseFailovers);
        let rate = rate.and_then(|it| it.per_day).expect("a rate");
        rate.high.expect("a bound") - rate.low
    };
    let ten_days = Some(10.0 * 86_400_000.0);
    let [few, many] = [50, 200].map(|seeds| (width(seeds, None), width(seeds, ten_days)));
    assert!(many.0 < 0.6 * few.0);
    assert!((many.1 - few.1).abs() < 0.1);
    assert!(few.1 > 1.5 * few.0);
    let mut data = trade(50, vec![FALSE(0.6)]).data;
    data.recorded_ms = ten_days;
    let text = table::render(&Sweep::new(data), false);
    assert!(text.contains("The record of 10 days"), "{text}");
}

#[test]
fn colours_do_not_change_the_text() {
    let swept = trade(320, vec![GAP(8000.0), FALSE(0.1)]);
    let plain = table::render(&swept, false);
    let painted = table::render(&swept, true);
    assert_ne!(plain, painted);
    assert_eq!(console::strip_ansi_codes(&painted), plain);
}

#[test]
fn a_written_sweep_can_be_read_and_compared() {
    let swept = trade(40, Vec::new());
    let text = serde_json::to_string(&swept).expect("it can be written");
    let read = Results::read(&text).expect("it can be read");
    assert_eq!(read, Results::from(swept.data));
}

#[test]
fn runs_are_paired_only_if_they_had_the_same_weather() {
    let results = |swept: Sweep| Results::from(swept.data);
    let (one, mut other) = (
        results(trade(40, Vec::new())),
        results(trade(40, Vec::new())),
    );
    for run in &mut other.configurations[0].1 {
        if let Some(measures) = &mut run.measures {
            measures.failovers[0].write_gap_ms = Some(2500.0);
        }
    }
    let compared = Compared::of(&one, &other).expect("equal labels");
    let verdicts: Vec<BetterOrWorse> = compared
        .configurations
        .iter()
        .map(|it| it.measures[0].verdict)
        .collect();
    use BetterOrWorse::{Same, Worse};
    assert_eq!(verdicts, [Worse, Same, Same]);
    other.drill = "another".into();
    let compared = Compared::of(&one, &other).expect("equal labels");
    let first = &compared.configurations[0];
    assert_eq!(
        (first.paired, first.not_paired),
        (false, Some(NotPaired::OtherDrill))
    );
    assert_eq!(first.measures[0].verdict, Worse);
    other.configurations.remove(0);
    let compared = Compared::of(&one, &other).expect("two equal labels");
    assert_eq!(compared.left_out, [vec!["1000".to_owned()], vec![]]);
    other.configurations.retain(|it| it.0.is_empty());
    assert!(Compared::of(&one, &other).is_err());
}

#[test]
fn a_comparison_as_text() {
    let one = Results::from(trade(40, Vec::new()).data);
    let mut other = one.clone();
    for (run, later_ms) in other.configurations[0]
        .1
        .iter_mut()
        .zip((0..).map(|it| it % 5))
    {
        if let Some(measures) = &mut run.measures {
            let failover = &mut measures.failovers[0];
            failover.write_gap_ms = Some(2100.0 + f64::from(later_ms) * 20.0);
            measures.bus_bytes_per_node_s = Some(40_000.0);
        }
    }
    other.configurations[1].1.drain(..20);
    other.configurations[1]
        .1
        .iter_mut()
        .for_each(|run| run.seed += 1000);
    other.configurations[2].0 = "4000".into();
    let compared = Compared::of(&one, &other).expect("two equal labels");
    insta::assert_snapshot!(compare::render(&compared));
}

#[test]
fn every_csv_row_has_as_many_cells_as_the_header() {
    let mut swept = trade(3, Vec::new());
    swept.data.axes[0].values[0].text = "\"normal(1ms, 2ms)\"".into();
    swept.data.configurations[1].runs[0] = RunSummary::failed(0, "no end".into());
    let text = csv(&swept);
    let lines: Vec<&str> = text.lines().collect();
    assert_eq!(lines.len(), 10);
    assert!(
        lines[1].starts_with("0,\"normal(1ms, 2ms)\",0,valid,86400000,0,"),
        "{}",
        lines[1]
    );
    let width = lines[0].split(',').count();
    assert!(
        lines[4..]
            .iter()
            .all(|line| line.split(',').count() == width),
        "{text}"
    );
}

#[test]
fn what_the_drill_cannot_miss_is_not_tested() {
    let runs = || {
        (0..100)
            .map(|seed| run(seed, &[2000.0], 0))
            .collect::<Vec<_>>()
    };
    let with = |faults: Faults, goals: Vec<Goal>| {
        let mut data = sweep(vec![runs(), runs(), runs()], goals).data;
        data.faults = Some(faults);
        Sweep::new(data)
    };
    let gap = || goal(Measure::WriteGap, GoalStatistic::Quantile(0.5), 8000.0);
    let few = goal(Measure::FalseFailovers, GoalStatistic::Max, 1.0);
    let tested = with(Faults::Disturbances, vec![gap(), few.clone()]);
    assert_eq!(
        (tested.outcome(), tested.advice.not_tested.len()),
        (DrillOutcome::Pass, 0)
    );
    // A short node-timeout is never wrong if nothing disturbs the masters, whether or not that is an objective.
    for goals in [vec![gap(), few], vec![gap()]] {
        let swept = with(Faults::Failures, goals);
        assert_eq!(swept.advice.not_tested, [Measure::FalseFailovers]);
        assert_eq!(
            (swept.outcome(), swept.advice.recommended()),
            (DrillOutcome::Inconclusive, None)
        );
        let advice = table::render(&swept, false);
        assert!(
            advice
                .replace('\n', " ")
                .contains("Not tested: false-failovers. So no value is advised."),
            "{advice}"
        );
        assert!(
            advice.contains("[[weather.pause]]") && !advice.contains("Take "),
            "{advice}"
        );
    }
    let idle = with(
        Faults::None,
        vec![goal(Measure::CoverageGap, GoalStatistic::Max, 1.0)],
    );
    assert_eq!(idle.advice.judgement(0), Some(Judgement::Inconclusive));
    assert!(table::render(&idle, false).contains("Nothing fails in this drill"));
}

/// The comparison of 40 runs with a write gap of 3 s with the same runs after a change.
fn compared_after(change: impl Fn(&mut RunSummary)) -> String {
    let results = |runs: &[RunSummary]| Results {
        drill: "mine".into(),
        world: "event".into(),
        configurations: vec![(String::new(), runs.to_vec())],
    };
    let mut runs = Vec::from_iter((0..40).map(|seed| run(seed, &[3000.0], 0)));
    let first = results(&runs);
    runs.iter_mut().take(8).for_each(change);
    compare::render(&Compared::of(&first, &results(&runs)).unwrap())
}

#[test]
fn a_comparison_counts_the_runs_that_broke_an_invariant() {
    let text = compared_after(|run| run.verdict = Verdict::Invalid);
    let wanted = "BROKEN invariant: 0 of 40 in the first, 8 of 40 in the second";
    assert!(text.contains(wanted), "{text}");
    assert!(!compared_after(|_| ()).contains("BROKEN"));
}

#[test]
fn a_measure_is_the_same_only_if_all_its_statistics_are() {
    assert!(compared_after(|_| ()).contains("the same: write-gap"));
    let text = compared_after(|slower| *slower = run(slower.seed, &[9000.0], 0));
    assert!(
        text.contains("worse") && !text.contains("the same: write-gap"),
        "{text}"
    );
}

#[test]
fn a_comparison_of_few_runs_says_that_they_are_too_few() {
    let text = |seeds: u64| {
        let [one, other] = [2000.0, 3000.0].map(|gap_ms| {
            let runs = (0..seeds).map(|seed| run(seed, &[gap_ms + seed as f64], 0));
            Results::from(sweep(vec![runs.collect(); 2], Vec::new()).data)
        });
        compare::render(&Compared::of(&one, &other).expect("equal labels"))
    };
    let says = |text: String| ["Too few runs", "worse", "s ["].map(|it| text.contains(it));
    assert_eq!(says(text(1)), [true, false, false]);
    assert_eq!(says(text(6)), [false, true, true]);
}

#[test]
fn the_lower_bound_of_a_quantile_is_not_above_its_estimate() {
    let values = [2573.8, 2625.2];
    let p99 = statistics::QuantileEstimate::of(&values, &values, 0.99);
    assert_eq!(p99.low.value(), p99.estimate);
}
