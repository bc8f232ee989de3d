use super::*;
use crate::experiments::trials::Line;

/// A tuning in which each node-timeout tolerates a pause of its own length, and writes stop for twice as long.
pub(crate) fn data(pause_ms: Option<f64>, resume_within_ms: Option<f64>) -> TuningData {
    let line = |experiment: Experiment| {
        let point = |timeout_ms: u32| {
            let factor = if experiment == Experiment::Death {
                2.0
            } else {
                1.0
            };
            let mut run = Trial::new(0, DrillOutcome::Pass, None);
            run.measured_ms = Some(factor * f64::from(timeout_ms));
            Point::new(
                timeout_ms.to_string(),
                timeout_ms.into(),
                "redrill run".to_owned(),
                vec![run],
            )
        };
        let points = [1000, 3000, 4000, 6000, 15_000].map(point);
        Line::new(experiment.name().to_owned(), points.to_vec())
    };
    TuningData {
        schema_version: SCHEMA_VERSION,
        kind: TuningData::KIND.to_owned(),
        cluster: Some("mine".to_owned()),
        nodes: 6,
        engine: "redis-7.0".to_owned(),
        world: "event".to_owned(),
        current_ms: Some(15_000),
        busy_threshold_ms: None,
        without_successor: Vec::new(),
        on_one_host: Vec::new(),
        known_pause: None,
        ignored: Vec::new(),
        needs: Needs {
            pause_ms,
            resume_within_ms,
        },
        trials: Trials::new(
            String::new(),
            vec![0],
            Vec::new(),
            Experiment::ALL.map(line).to_vec(),
        ),
    }
}

fn usual() -> TuningData {
    data(Some(3000.0), Some(12_000.0))
}

#[track_caller]
fn assert_says(data: TuningData, outcome: DrillOutcome, said: &[&str], not_said: &[&str]) {
    let brief = Tuning::new(data).brief();
    let printed = brief.text(false, false);
    let text = printed.split_whitespace().collect::<Vec<_>>().join(" ");
    assert_eq!(brief.outcome(), outcome, "{printed}");
    for words in said {
        assert!(text.contains(words), "{words}\n{printed}");
    }
    for words in not_said {
        assert!(!text.contains(words), "{words}\n{printed}");
    }
}

#[test]
fn the_advice_is_the_middle_of_the_range_that_does_both() {
    let said = [
        "from 3000 to 6000",
        "Take 4000.",
        "CONFIG SET busy-reply-threshold 1000, CONFIG SET cluster-node-timeout 4000",
        "Today's 15000 does not fit: writes stop for 30.0 s",
    ];
    assert_says(usual(), DrillOutcome::Pass, &said, &["Change nothing"]);
}

#[test]
fn the_busy_threshold_is_set_only_if_it_is_too_long_for_the_new_timeout() {
    let with = |threshold_ms| TuningData {
        busy_threshold_ms: Some(threshold_ms),
        ..usual()
    };
    let set = ["CONFIG SET busy-reply-threshold 1000", "get BUSY sooner"];
    assert_says(with(2000), DrillOutcome::Pass, &["Take 4000."], &set);
    assert_says(with(2001), DrillOutcome::Pass, &set, &[]);
    assert_says(with(0), DrillOutcome::Pass, &set, &[]);
    let old = TuningData {
        engine: "redis-6.2".to_owned(),
        ..usual()
    };
    assert_says(
        old,
        DrillOutcome::Pass,
        &["SET lua-time-limit 1000"],
        &set[..1],
    );
}

#[test]
fn only_a_very_low_value_gets_a_caution() {
    let mut low = data(Some(400.0), Some(2000.0));
    for line in &mut low.trials.lines {
        line.points[0].position = 500.0;
    }
    assert_says(low, DrillOutcome::Pass, &["Take 500.", "lost packets"], &[]);
    assert_says(usual(), DrillOutcome::Pass, &[], &["lost packets"]);
}

#[test]
fn a_current_value_that_fits_stays() {
    let data = TuningData {
        current_ms: Some(6000),
        busy_threshold_ms: Some(2000),
        ..usual()
    };
    assert_says(
        data,
        DrillOutcome::Pass,
        &["6000 fits.", "no margin. Change nothing"],
        &["Take", "CONFIG SET"],
    );
    let inside = TuningData {
        current_ms: Some(4000),
        ..usual()
    };
    let said = ["4000 fits. But on every node: CONFIG SET busy-reply-threshold 1000,"];
    assert_says(
        inside,
        DrillOutcome::Pass,
        &said,
        &["no margin", "Change nothing"],
    );
}

#[test]
fn limits_that_exclude_each_other_get_no_value() {
    let said = ["No value does both", "6000 or more", "up to 3000"];
    assert_says(
        data(Some(5000.0), Some(7000.0)),
        DrillOutcome::ExpectationMissed,
        &said,
        &["Take", "fits"],
    );
}

#[test]
fn one_limit_alone_gets_its_bound_but_no_recommendation() {
    assert_says(
        data(Some(3000.0), None),
        DrillOutcome::Pass,
        &["3000 or more"],
        &["Take"],
    );
    assert_says(
        data(None, Some(12_000.0)),
        DrillOutcome::Pass,
        &["up to 6000"],
        &["Take"],
    );
}

#[test]
fn a_value_beyond_one_that_missed_is_not_in_the_range() {
    let mut data = usual();
    data.trials.lines[Experiment::Death as usize].points[2].runs[0].measured_ms = Some(20_000.0);
    assert_eq!(Tuning::new(data).range_ms(), Some((3000, 3000)));
}

#[test]
fn rare_second_elections_are_reported_beside_the_range_and_frequent_ones_limit_it() {
    let with_retries = |count: usize| {
        let mut data = usual();
        let runs = &mut data.trials.lines[Experiment::Death as usize].points[2].runs;
        *runs = vec![runs[0].clone(); 40];
        for run in &mut runs[..count] {
            run.measured_ms = Some(20_000.0);
            run.exception = Some(Exception::SecondElection);
        }
        data
    };
    let said = ["from 3000 to 6000", "leave out 1 run of 44", "for 20.0 s"];
    assert_says(with_retries(1), DrillOutcome::Pass, &said, &[]);
    assert_says(
        with_retries(5),
        DrillOutcome::Pass,
        &["from 3000 to 3000"],
        &["leave out"],
    );
    assert_says(
        usual(),
        DrillOutcome::Pass,
        &[],
        &["leave out", "probe", "own host"],
    );
}

#[test]
fn a_master_without_a_successor_rules_out_every_value() {
    let data = TuningData {
        without_successor: vec!["m3".to_owned()],
        ..usual()
    };
    assert_says(
        data,
        DrillOutcome::ExpectationMissed,
        &["m3 has no replica"],
        &["Take", "fits"],
    );
}

#[test]
fn a_run_that_measured_nothing_makes_its_figure_unknown_and_the_advice_undecided() {
    let mut data = usual();
    let why = Some("the cluster did not form".to_owned());
    data.trials.lines[0].points[0].runs[0] = Trial::new(0, DrillOutcome::Inconclusive, why);
    assert_says(
        data,
        DrillOutcome::Inconclusive,
        &["1000 unknown", "did not form"],
        &["Take"],
    );
}

#[test]
fn the_pauses_of_a_drill_are_named_only_if_it_has_some() {
    let said = [
        "BGSAVE, stops a master for 3 s",
        "ignore the drill's bad links",
    ];
    let known_pause = Some(KnownPause {
        what: PauseSource::Fork,
        ms: 3000.0,
    });
    assert_says(
        TuningData {
            known_pause,
            ignored: vec![Ignored::BadLinks],
            ..usual()
        },
        DrillOutcome::Pass,
        &said,
        &[],
    );
    assert_says(
        usual(),
        DrillOutcome::Pass,
        &[],
        &["stops a master", "ignore"],
    );
}

#[test]
fn without_limits_the_answer_is_what_the_current_value_does() {
    let found = "With today's cluster-node-timeout of 15000, writes stop for 30.0 to 30.0 s when a master dies.";
    let few = "With 1 run for each value, these figures are too rough to rely on.";
    assert_says(
        data(None, None),
        DrillOutcome::Pass,
        &[found, few],
        &["95 %"],
    );
    assert_says(usual(), DrillOutcome::Pass, &[], &["when a master dies"]);
}
