use proptest::prelude::*;
use redrill_sim::scenario::Comparison;

use super::*;
use crate::drawing::checks::{assert_readable, labels};
use crate::drawing::sheet::{Item, Label};
use crate::experiments::sweep::tests::{self as made_up, axis};
use crate::experiments::sweep::{Axis, AxisValue, Goal, GoalStatistic, SweepData};
use crate::results::measures::{Failover, Measures};
use crate::results::summary::RunSummary;

/// The events of a run.
#[derive(Clone, Debug, Default)]
struct RunEvents {
    /// The write gap of each failover.
    gaps_ms: Vec<f64>,
    false_failovers: u64,
    /// Outages that did not lead to a failover.
    unanswered: usize,
}

fn run(seed: u64, events: &RunEvents) -> RunSummary {
    let failover = |gap_ms: &f64| Failover {
        fault_at_ms: Some(1000.0),
        first_pfail_ms: Some(gap_ms * 0.5),
        fail_ms: Some(gap_ms * 0.6),
        election_start_ms: Some(gap_ms * 0.9),
        first_vote_ms: Some(gap_ms * 0.91),
        won_ms: gap_ms * 0.95,
        write_gap_ms: Some(*gap_ms),
        first_write_ms: Some(*gap_ms),
        ..Failover::default()
    };
    let mut run = made_up::run(seed, &[], 0);
    run.measures = Some(Measures {
        observed_ms: 86_400_000.0,
        failovers: events.gaps_ms.iter().map(failover).collect(),
        outages: vec![made_up::open_outage(); events.unanswered],
        false_failovers: events.false_failovers,
        ..Measures::default()
    });
    run
}

/// Creates a sweep over these axes. `story` returns the events of a configuration and a seed.
fn sweep(
    axes: Vec<Axis>,
    current: Option<usize>,
    goals: Vec<Goal>,
    seeds: u64,
    events: impl Fn(&[usize], u64) -> RunEvents,
) -> Sweep {
    let runs = |indexes: &[usize]| {
        (0..seeds)
            .map(|seed| run(seed, &events(indexes, seed)))
            .collect()
    };
    Sweep::new(SweepData {
        question: Some("Which node-timeout?".into()),
        current,
        ..made_up::data(axes, goals, runs)
    })
}

fn texts(values: &[&str]) -> Vec<String> {
    values.iter().map(|it| (*it).to_owned()).collect()
}

fn goals() -> Vec<Goal> {
    let goal = |measure, statistic, bound, text: &str| Goal {
        measure,
        statistic,
        comparison: Comparison::Less,
        bound,
        text: text.to_owned(),
    };
    vec![
        goal(
            Measure::WriteGap,
            GoalStatistic::Quantile(0.95),
            9000.0,
            "write-gap p95 < 9s",
        ),
        goal(
            Measure::FalseFailovers,
            GoalStatistic::PerDay,
            0.4,
            "false-failovers < 0.4/day",
        ),
    ]
}

/// Longer timeouts cause longer write gaps and fewer false failovers. With the longest timeout,
/// some failovers never happen.
pub(crate) fn trade_off_of(seeds: u64) -> Sweep {
    let values = texts(&["1000", "3000", "15000"]);
    let axis = axis("config.cluster-node-timeout", &values);
    sweep(vec![axis], Some(2), goals(), seeds, |indexes, seed| {
        let timeout_ms = [1000.0, 3000.0, 15_000.0][indexes[0]];
        let is_lost = indexes[0] == 2 && seed.is_multiple_of(3);
        let gap_ms = timeout_ms * 1.3 + 1000.0 + (seed % 7) as f64 * 90.0;
        RunEvents {
            gaps_ms: if is_lost { Vec::new() } else { vec![gap_ms] },
            false_failovers: u64::from(indexes[0] == 0 && seed.is_multiple_of(2)),
            unanswered: usize::from(is_lost),
        }
    })
}

pub(crate) fn over_two_axes() -> Sweep {
    let axes = vec![
        axis("config.cluster-node-timeout", &texts(&["1000", "5000"])),
        axis("step.1.for", &texts(&["2s", "9s", "20s"])),
    ];
    sweep(axes, Some(4), Vec::new(), 6, |indexes, seed| RunEvents {
        gaps_ms: match indexes[1] >= indexes[0] {
            true => vec![2000.0 + 3000.0 * indexes[0] as f64 + seed as f64],
            false => Vec::new(),
        },
        ..RunEvents::default()
    })
}

pub(crate) fn references() -> Vec<ReferencePoint> {
    [(2000.0, Measure::WriteGap), (5000.0, Measure::FailoverTime)]
        .into_iter()
        .map(|(x, measure)| ReferencePoint {
            label: format!("redis 7.0.15 measured, {}", measure.name()),
            x,
            measure,
            median: x * 1.6,
            low: x * 1.5,
            high: x * 1.7,
        })
        .collect()
}

fn all_of(sweep: &Sweep) -> Vec<Chart> {
    let references = references();
    [Theme::LIGHT, Theme::DARK]
        .into_iter()
        .flat_map(|theme| {
            let narrow = narrow_charts(sweep, &references, theme);
            charts(sweep, &references, theme).into_iter().chain(narrow)
        })
        .collect()
}

/// Whether a chart contains a text.
fn says(charts: &[Chart], name: &str, words: &str) -> bool {
    let chart = charts.iter().find(|it| it.name == name);
    chart.is_some_and(|it| {
        labels(&it.sheet)
            .iter()
            .any(|(label, _)| label.text.contains(words))
    })
}

fn assert_sound(chart: &Chart) {
    let name = &chart.name;
    assert_readable(&chart.sheet, name);
    let finite = |at: &(f64, f64)| at.0.is_finite() && at.1.is_finite();
    for item in &chart.sheet.items {
        let is_finite = match item {
            Item::Polygon(points, _, _) | Item::Path(points, _, _) => points.iter().all(finite),
            Item::Line(from, to, _, _) => finite(from) && finite(to),
            Item::Disc(at, _, _) | Item::Text(Label { at, .. }) => finite(at),
            Item::Fill(area, _, _) | Item::Outline(area, _, _) | Item::Hatch(area, _, _) => {
                finite(&(area.left, area.top)) && finite(&(area.right, area.bottom))
            }
            Item::Dashes(x, ends, _, _) => x.is_finite() && finite(ends),
        };
        assert!(is_finite, "{name}: {item:?}");
    }
}

#[test]
fn charts_of_searches_and_tunings_have_readable_labels() {
    use crate::experiments::{search, tuning};
    let points = [
        (0.0, 20, 0),
        (4.0, 20, 0),
        (5.0, 0, 0),
        (9.0, 0, 0),
        (9.1, 5, 0),
        (30.0, 0, 20),
    ];
    let lines =
        |count| (0..count).map(|label: u32| search::tests::line(&label.to_string(), &points));
    let searches = [1, 14].map(|count| search::tests::of_lines(lines(count).collect()));
    let tuned = tuning::Tuning::new(tuning::tests::data(Some(3000.0), Some(12_000.0)));
    let all = searches
        .iter()
        .map(Charted::Search)
        .chain([Charted::Tuning(&tuned)]);
    for (_, chart) in all.flat_map(Charted::variants) {
        assert_sound(&chart);
    }
    let search = Charted::Search(&searches[0]).chart(Theme::LIGHT);
    assert!(says(&[search], "search", "never up to 9 s"));
    let tuning = Charted::Tuning(&tuned).chart(Theme::LIGHT);
    assert!(says(&[tuning], "tuning", "fits: 3000 to 6000"));
}

#[test]
fn labels_never_overlap_and_never_leave_the_sheet() {
    for sweep in [trade_off_of(40), trade_off_of(320), over_two_axes()] {
        let charts = all_of(&sweep);
        assert!(charts.len() >= 8);
        charts.iter().for_each(assert_sound);
    }
}

/// A sweep over one or two axes with this many configurations. The last axis has long values.
fn large(configurations: usize, has_second_axis: bool) -> Sweep {
    let (first, second) = match has_second_axis {
        true => (configurations.div_ceil(4), 4),
        false => (configurations, 1),
    };
    let timeouts: Vec<String> = (1..=first).map(|it| (it * 400).to_string()).collect();
    let latencies: Vec<String> = (1..=second)
        .map(|it| format!("lognormal(p50 = {it}ms, p99 = {}ms)", it * 60))
        .collect();
    let mut axes = vec![axis("config.cluster-node-timeout", &timeouts)];
    if has_second_axis {
        axes.push(axis("network.between-zones", &latencies));
    }
    sweep(axes, Some(1), goals(), 6, |indexes, seed| {
        let timeout_ms = 400.0 * (indexes[0] + 1) as f64;
        RunEvents {
            gaps_ms: vec![timeout_ms * 1.3 + 700.0 + seed as f64 * 40.0],
            false_failovers: u64::from(indexes[0] < 2 && seed == 0),
            ..RunEvents::default()
        }
    })
}

#[test]
fn labels_are_readable_with_6_to_100_configurations() {
    let takes_all = redrill_testing::short_or_long(false, true);
    for configurations in [6, 12, 24, 100] {
        let axes = [false, true].into_iter();
        for has_second_axis in axes.filter(|it| *it || configurations < 100 || takes_all) {
            let charts = all_of(&large(configurations, has_second_axis));
            charts.iter().for_each(assert_sound);
        }
    }
}

#[test]
fn a_trade_off_shows_limits_and_the_current_and_recommended_settings() {
    let sweep = trade_off_of(320);
    assert_eq!(sweep.advice.chosen, Some(1));
    let charts = charts(&sweep, &references(), Theme::LIGHT);
    for words in [
        "current: 15000",
        "recommended: 3000",
        "write-gap p95 < 9s",
        "false-failovers < 0.4/day",
        "Arrow: none observed",
        "redis 7.0.15 measured, write-gap",
    ] {
        assert!(says(&charts, "trade-off", words), "{words}");
    }
    assert!(says(&charts, "pareto", "3000 (recommended)"));
    assert!(says(&charts, "phases", "failovers did not happen"));
    for words in ["better", "worse", "now unfinished"] {
        let says = says(&charts, "differences", words);
        assert_eq!(says, words != "now unfinished", "{words}");
    }
}

#[test]
fn the_current_setting_is_marked_even_if_it_was_not_swept() {
    let mut sweep = trade_off_of(20);
    sweep.data.current = None;
    sweep.data.axes[0].own = Some(AxisValue {
        text: "5000".into(),
        position: Some(5000.0),
    });
    let charts = charts(&sweep, &[], Theme::LIGHT);
    assert!(says(&charts, "trade-off", "current: 5000"));
}

#[test]
fn heat_map_cells_contain_text_and_do_not_rely_on_colour() {
    let charts = charts(&over_two_axes(), &[], Theme::LIGHT);
    for (name, words) in [
        ("heat-failovers", "100 %"),
        ("heat-failovers", "0 %"),
        ("heat-failovers", "current (framed)"),
        ("heat-write-gap", "5 s"),
        ("heat-write-gap", "nothing measured"),
    ] {
        assert!(says(&charts, name, words), "{name}: {words}");
    }
    let names: Vec<&str> = charts.iter().map(|it| it.name.as_str()).collect();
    assert!(
        !names.contains(&"heat-false-failovers"),
        "no false failovers, no heat map"
    );
}

#[test]
fn the_distribution_ends_below_100_percent_if_some_failovers_never_happen() {
    let sweep = trade_off_of(40);
    let lines = distributions_end(&sweep);
    let (slow, quick) = (lines[2], lines[0]);
    assert!((quick - 1.0).abs() < 1e-9, "{lines:?}");
    assert!((slow - 26.0 / 40.0).abs() < 1e-9, "{lines:?}");
}

/// The heights at which the lines of the failover time end, from 0 to 1.
fn distributions_end(sweep: &Sweep) -> Vec<f64> {
    let configurations = 0..sweep.data.configurations.len();
    configurations
        .map(|configuration| distributions::end(sweep, configuration, Measure::FailoverTime))
        .collect()
}

#[test]
fn long_names_are_shortened_and_have_a_tooltip() {
    let long = "normal(1ms, 0.2ms) with a name that is too long for the label of an axis <&>";
    let values = texts(&[long, "lognormal(p50 = 1ms, p99 = 6ms)", "3ms", "4ms", "5ms"]);
    let sweep = sweep(
        vec![axis("network.between-zones", &values)],
        Some(0),
        Vec::new(),
        5,
        |indexes, _| RunEvents {
            gaps_ms: vec![1000.0 * (indexes[0] + 1) as f64],
            ..RunEvents::default()
        },
    );
    let charts = all_of(&sweep);
    charts.iter().for_each(assert_sound);
    for chart in &charts {
        let text = chart.svg_without_fonts().expect("it can be drawn");
        let document = roxmltree::Document::parse(&text).expect("it is well-formed");
        let titles: Vec<&str> = document
            .descendants()
            .filter(|it| it.has_tag_name("title"))
            .filter_map(|it| it.text())
            .collect();
        if chart.name == "trade-off" {
            assert!(titles.iter().any(|it| it.contains("<&>")), "{titles:?}");
        }
        assert!(!text.contains("<script") && !text.contains("href"));
    }
}

#[test]
fn the_same_sweep_makes_the_same_svg() {
    let sweep = trade_off_of(12);
    let charts = charts(&sweep, &references(), Theme::LIGHT);
    for chart in &charts {
        assert_eq!(chart.svg().expect("drawn"), chart.svg().expect("drawn"));
    }
    let differences = charts.iter().find(|it| it.name == "differences");
    let svg = differences.map(|it| it.svg_without_fonts().expect("drawn"));
    insta::assert_snapshot!(svg.expect("there is one"));
    let charts = super::charts(&over_two_axes(), &[], Theme::DARK);
    let heat = charts.iter().find(|it| it.name == "heat-failovers");
    let svg = heat.map(|it| it.svg_without_fonts().expect("drawn"));
    insta::assert_snapshot!(svg.expect("there is one"));
}

fn extreme_ms() -> impl Strategy<Value = f64> {
    prop_oneof![
        Just(0.0),
        Just(f64::MIN_POSITIVE),
        Just(1e15),
        Just(f64::MAX / 4.0),
        0.001..1e6_f64,
    ]
}

fn extreme_events() -> impl Strategy<Value = RunEvents> {
    let gaps = prop::collection::vec(extreme_ms(), 0..3);
    (gaps, 0..3_u64, 0..2_usize).prop_map(|(gaps_ms, false_failovers, unanswered)| RunEvents {
        gaps_ms,
        false_failovers,
        unanswered,
    })
}

fn extreme_value() -> impl Strategy<Value = String> {
    prop_oneof![
        "[0-9]{1,7}",
        "-?[0-9]{1,3}\\.[0-9]",
        "[a-z<&\"é]{0,40}",
        Just("1e300".to_owned()),
        Just("inf".to_owned()),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(redrill_testing::short_or_long(16, 48)))]
    #[test]
    fn every_sweep_can_be_drawn(
        first in prop::collection::vec(extreme_value(), 1..8),
        second in prop::option::of(prop::collection::vec(extreme_value(), 1..5)),
        events_of_runs in prop::collection::vec(extreme_events(), 1..12),
        seeds in 0..6_u64,
        current in prop::option::of(0..8_usize),
    ) {
        let mut axes = vec![axis("config.cluster-node-timeout", &first)];
        axes.extend(second.map(|values| axis("step.1.for", &values)));
        let current = current.filter(|it| *it < first.len());
        let sweep = sweep(axes, current, goals(), seeds, |indexes, seed| {
            let number = indexes.iter().sum::<usize>() + seed as usize;
            events_of_runs[number % events_of_runs.len()].clone()
        });
        for chart in all_of(&sweep) {
            assert_sound(&chart);
            let text = chart.svg_without_fonts().expect("it can be drawn");
            prop_assert!(roxmltree::Document::parse(&text).is_ok());
        }
    }
}

#[test]
fn charts_can_be_painted_as_png() {
    for chart in charts(&trade_off_of(8), &references(), Theme::DARK) {
        let png = chart.png().expect("it can be painted");
        assert!(png.starts_with(b"\x89PNG"), "{}", chart.name);
    }
}

/// Writes the charts of large sweeps to `target/pictures`.
#[test]
#[ignore = "writes files for visual inspection"]
fn write_sample_charts() {
    let folder = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../target/pictures");
    std::fs::create_dir_all(&folder).expect("it can be created");
    for (name, sweep) in [
        ("sweep-24", large(24, false)),
        ("sweep-100", large(100, true)),
    ] {
        let wide = charts(&sweep, &references(), Theme::LIGHT);
        let narrow = narrow_charts(&sweep, &references(), Theme::DARK);
        for (charts, width) in [(wide, "wide"), (narrow, "narrow")] {
            for chart in charts {
                let file = folder.join(format!("{name}-{}-{width}.png", chart.name));
                std::fs::write(file, chart.png().expect("painted")).expect("written");
            }
        }
    }
}
