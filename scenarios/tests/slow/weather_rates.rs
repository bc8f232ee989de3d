//! Rates that follow from one weather fault per run agree with those of weather that simply goes on.

use redrill::Drill;
use redrill::sweep::{Options, Sweep};
use redrill_sim::scenario::Measure;

/// A cluster under a load that hardly costs time, with this weather.
fn drill(weather: &str) -> String {
    format!(
        "duration = \"10m\"\n[config]\ncluster-node-timeout = 1000\n\
         [workload]\nclients = {{ count = 1, rate = \"1/s\" }}\n{weather}"
    )
}

/// False failovers per day: while the weather goes on for some hours, and from single faults with the
/// ends of the interval.
fn rates(weather: &str) -> (f64, [f64; 3]) {
    let text = drill(weather);
    let outcome = Drill::parse(&text)
        .unwrap()
        .seeds(0..24)
        .simulate(&|_| ())
        .unwrap();
    let runs = outcome.summary.runs.iter();
    let measures: Vec<_> = runs.map(|run| run.measures.as_ref().unwrap()).collect();
    let count: u64 = measures.iter().map(|it| it.false_failovers).sum();
    let days: f64 = measures
        .iter()
        .map(|it| it.observed_ms / 86_400_000.0)
        .sum();

    let options = Options {
        set: vec!["config.cluster-node-timeout=1000,60000".to_owned()],
        seeds: Some(0..60),
        ..Options::default()
    };
    let sweep = Sweep::parse(&text, &options).unwrap();
    let result = sweep.run(&Default::default(), |_, _| Ok(())).unwrap();
    let statistics = result.statistics[0]
        .measure(Measure::FalseFailovers)
        .unwrap();
    let rate = statistics.per_day.unwrap();
    (
        count as f64 / days,
        [rate.low, rate.estimate, rate.high.unwrap()],
    )
}

#[track_caller]
fn assert_agree(weather: &str) {
    let (observed, [low, estimate, high]) = rates(weather);
    assert!(
        observed > 0.8 * low && observed < 1.25 * high,
        "observed {observed:.0} per day, but single faults give {estimate:.0} [{low:.0}, {high:.0}] \
         with\n{weather}"
    );
}

#[test]
#[ignore = "long"]
fn pauses_cause_as_many_false_failovers_one_by_one_as_in_hours_of_weather() {
    assert_agree(
        "[[weather.pause]]\non = \"all\"\ncause = \"vm-steal\"\nrate = \"60/h\"\n\
         length = \"lognormal(p50 = 700ms, p99 = 3s)\"",
    );
}

#[test]
fn pauses_that_do_harm_only_together_are_counted() {
    assert_agree(
        "[[weather.pause]]\non = \"m1\"\ncause = \"vm-steal\"\nrate = \"1200/h\"\n\
         length = \"uniform(600ms, 800ms)\"",
    );
}

#[test]
fn an_interval_covers_the_drift_of_the_masters_only_if_the_weather_depends_on_them() {
    for (hosts, drifts) in [("m1", true), ("all", false), ("masters", false)] {
        let text = drill(&format!(
            "[[weather.pause]]\non = '{hosts}'\ncause = 'swap'\nrate = '1/day'\nlength = '5s'"
        ));
        let options = Options {
            set: vec!["config.cluster-node-timeout=1000,1100".to_owned()],
            seeds: Some(0..6),
            ..Options::default()
        };
        let result = Sweep::parse(&text, &options)
            .unwrap()
            .run(&Default::default(), |_, _| Ok(()))
            .unwrap();
        let rate = result.statistics[0]
            .measure(Measure::FalseFailovers)
            .unwrap()
            .per_day
            .unwrap();
        // Only the first pause of m1 meets a master.
        assert_eq!(rate.low < 0.01, drifts, "{hosts}: {rate:?}");
        assert!(rate.estimate > 0.9, "{hosts}: {rate:?}");
        let printed = redrill_reports::sweep::table::render(&result, false);
        assert_eq!(
            printed.contains("Failovers move the masters"),
            drifts,
            "{printed}"
        );
    }
}
