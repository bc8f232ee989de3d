use super::*;

const RUNS: usize = 20;
const LIMIT: &str = "failovers max <= 0";

/// Each point is a value in seconds, the number of runs that miss the limit, and the number of undecided ones.
pub(crate) fn line(label: &str, points: &[(f64, usize, usize)]) -> Line {
    let point = |&(seconds, missed, undecided): &(f64, usize, usize)| {
        let runs = (0..RUNS).map(|seed| {
            let (outcome, why) = match seed {
                _ if seed < missed => (DrillOutcome::ExpectationMissed, Some(LIMIT)),
                _ if seed >= RUNS - undecided => (DrillOutcome::Inconclusive, Some("too short")),
                _ => (DrillOutcome::Pass, None),
            };
            Trial::new(seed as u64, outcome, why.map(str::to_owned))
        });
        let command = format!("redrill run drill.toml --set step.1.for={seconds}s");
        Point::new(
            format!("{seconds}s"),
            seconds * 1000.0,
            command,
            runs.collect(),
        )
    };
    Line::new(label.to_owned(), points.iter().map(point).collect())
}

pub(crate) fn of_lines(lines: Vec<Line>) -> Breaks {
    let subject = Subject {
        path: "step.1.for".to_owned(),
        limits: vec![LIMIT.to_owned()],
        ..Subject::default()
    };
    let trials = Trials::new(String::new(), (0..RUNS as u64).collect(), Vec::new(), lines);
    Breaks::new(SearchData::new(subject, trials))
}

fn found(points: &[(f64, usize)]) -> Breaks {
    let points: Vec<_> = points
        .iter()
        .map(|&(seconds, missed)| (seconds, missed, 0))
        .collect();
    of_lines(vec![line("", &points)])
}

#[track_caller]
fn assert_says(found: &Breaks, said: &[&str], not_said: &[&str]) {
    let printed = found.to_string();
    let text = printed.split_whitespace().collect::<Vec<_>>().join(" ");
    for words in said {
        assert!(text.contains(words), "{words}\n{printed}");
    }
    for words in not_said {
        assert!(!text.contains(words), "{words}\n{printed}");
    }
}

#[test]
fn a_slope_has_its_ends_its_middle_and_a_run_on_each_side() {
    let found = found(&[
        (1.0, 0),
        (5.4, 0),
        (5.5, 1),
        (7.1, 9),
        (8.0, 17),
        (9.0, 20),
        (30.0, 20),
    ]);
    let said = [
        "With step.1.for up to 5.4 s, no run missed \"failovers max <= 0\". At 7.1 s, half of the runs did. From 9 s, all runs did.",
        "Each value had 20 runs, so up to 14 % of real cases",
        "step.1.for=5.4s --seed 0",
        "step.1.for=5.5s --seed 0",
    ];
    assert_says(&found, &said, &["could not be judged", "too rough"]);
    assert_eq!(found.never_up_to(), Some(5400.0));
    assert_eq!(found.outcome(), DrillOutcome::Pass);
}

#[test]
fn a_share_far_from_half_is_not_called_half() {
    let found = found(&[(1.0, 0), (2.0, 0), (3.0, 2), (4.0, 20), (5.0, 20)]);
    assert_says(&found, &["At 3 s, 2 of 20 runs did."], &["half"]);
}

#[test]
fn harm_that_comes_and_goes_has_a_range_for_each_part() {
    let found = found(&[
        (0.0, 20),
        (4.0, 20),
        (5.0, 0),
        (9.0, 0),
        (10.0, 5),
        (12.0, 8),
        (13.0, 0),
        (30.0, 0),
    ]);
    let ranges = "up to 4 s, all runs missed \"failovers max <= 0\". From 5 to 9 s, no run did. From 10 to 12 s, some runs did \
                  (8 of 20 runs at 12 s). From 13 s, no run did.";
    assert_says(&found, &[ranges], &[]);
    assert_eq!(found.never_up_to(), None);
}

#[test]
fn a_value_without_a_failure_among_mixed_ones_is_no_safe_range() {
    let found = found(&[(1.0, 0), (5.0, 0), (5.1, 1), (5.2, 0), (5.3, 10), (9.0, 20)]);
    assert_says(
        &found,
        &["up to 5 s, no run missed", "At 5.3 s, half"],
        &["At 5.2 s, no run"],
    );
}

#[test]
fn runs_that_could_not_be_judged_are_no_evidence_for_never() {
    let few = of_lines(vec![line("", &[(1.0, 0, 0), (2.0, 0, 2)])]);
    assert_says(
        &few,
        &[
            "from 1 to 2 s, no run missed",
            "Each value had 18 runs",
            "2 runs could not be judged",
        ],
        &[],
    );
    let many = of_lines(vec![line(
        "",
        &[(1.0, 0, 0), (2.0, 0, 0), (3.0, 0, 3), (4.0, 0, 20)],
    )]);
    assert_says(
        &many,
        &[
            "up to 2 s, no run missed",
            "From 3 s, the runs could not be judged.",
        ],
        &[],
    );
    assert_eq!(many.outcome(), DrillOutcome::Inconclusive);
}

#[test]
fn without_a_safe_value_the_search_is_missed_and_does_not_explain_never() {
    let found = found(&[(1.0, 20), (30.0, 20)]);
    assert_says(
        &found,
        &["from 1 to 30 s, all runs missed", "--seed 0"],
        &["Each value had"],
    );
    assert_eq!(found.outcome(), DrillOutcome::ExpectationMissed);
}

#[test]
fn another_reason_than_the_limit_is_named_and_not_blamed_on_the_limit() {
    let mut data = found(&[(1.0, 0), (30.0, 20)]).data;
    data.trials.lines[0].points[1].runs[3].why = Some("the cluster did not recover".to_owned());
    let said = [
        "at 1 s, no run failed.",
        "1 run failed: the cluster did not recover",
    ];
    assert_says(&Breaks::new(data), &said, &["run missed"]);
}
