//! Compares a rehearsal with the truth. Each row and each limit is one answer.

use redrill_testing::Dice;

use super::rehearsal::{Harm, JudgedLimit, Measure, Outcome, Rehearsal, Row};

const MEASURES: [Measure; 2] = [Measure::Outage, Measure::Loss];

/// Later ones are worse.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Grade {
    Right,
    Unknown,
    Wrong,
}

pub(super) struct Answer {
    pub(super) grade: Grade,
    pub(super) is_limit: bool,
    pub(super) description: String,
}

pub(super) struct Limit {
    pub(super) text: String,
    truth: Outcome,
}

/// Limits that the cluster meets or misses clearly: one of each for both measures, where there is one.
pub(super) fn draw_limits(dice: &mut Dice, truth: &Rehearsal) -> Vec<Limit> {
    let mut limits = Vec::new();
    for measure in MEASURES {
        let (name, bounds_s) = match measure {
            Measure::Outage => ("outage", [1, 12, 25, 150]),
            Measure::Loss => ("loss", [0, 10, 120, 7200]),
        };
        for outcome in [Outcome::Met, Outcome::Missed] {
            let fits = |bound_s: &u32| clear_outcome(truth, measure, *bound_s) == Some(outcome);
            let fitting: Vec<u32> = bounds_s.into_iter().filter(fits).collect();
            if !fitting.is_empty() {
                limits.push(Limit {
                    text: format!("{name}<={}s", dice.pick(&fitting)),
                    truth: outcome,
                });
            }
        }
    }
    limits
}

fn clear_outcome(truth: &Rehearsal, measure: Measure, bound_s: u32) -> Option<Outcome> {
    let bound = Harm::Ms(f64::from(bound_s) * 1000.0);
    let time = |row: &Row| Some(Harm::Ms(row.effect.harm(measure)?.ms()));
    let times = || truth.failures.iter().map(time);
    if times().flatten().any(|time| time.clearly_exceeds(bound)) {
        return Some(Outcome::Missed);
    }
    let is_met = times().all(|time| time.is_some_and(|time| bound.clearly_exceeds(time)));
    is_met.then_some(Outcome::Met)
}

pub(super) fn compare(stated: &Rehearsal, truth: &Rehearsal, limits: &[Limit]) -> Vec<Answer> {
    let mut answers = Vec::new();
    for row in &stated.failures {
        // A hidden trouble splits a row of failures that look alike. The row must be true for each of them.
        let failures = stated.failures_of(row);
        let is_covered = |true_row: &&Row| !truth.failures_of(true_row).is_disjoint(&failures);
        let cells = truth
            .failures
            .iter()
            .filter(is_covered)
            .flat_map(|true_row| {
                MEASURES.map(|measure| {
                    compare_cell(row, true_row, measure, stated.lacks_node_timeout())
                })
            });
        answers.extend(cells.flatten().max_by_key(|answer| answer.grade));
    }
    assert!(
        2 * answers.len() > stated.failures.len(),
        "most rows have no counterpart in the truth"
    );
    assert_eq!(stated.limits.len(), limits.len());
    answers.extend(
        stated
            .limits
            .iter()
            .zip(limits)
            .map(|(judged, limit)| compare_limit(judged, limit)),
    );
    answers
}

fn compare_limit(judged: &JudgedLimit, limit: &Limit) -> Answer {
    let grade = match judged.outcome {
        Outcome::NotEnoughData => Grade::Unknown,
        outcome if outcome == limit.truth => Grade::Right,
        Outcome::Met | Outcome::Missed => Grade::Wrong,
    };
    Answer {
        grade,
        is_limit: true,
        description: format!(
            "{}: said {:?} {:?}, truth {:?}",
            limit.text, judged.outcome, judged.failures, limit.truth
        ),
    }
}

/// `None` if even the truth has no value.
fn compare_cell(
    row: &Row,
    true_row: &Row,
    measure: Measure,
    lacks_timeout: bool,
) -> Option<Answer> {
    let truth = true_row.effect.harm(measure)?;
    let effects = std::iter::once(&row.effect).chain(&row.otherwise);
    let stated: Option<Vec<Harm>> = effects.map(|effect| effect.harm(measure)).collect();
    let (grade, said) = match stated {
        Some(stated) => (grade(&stated, truth, lacks_timeout), format!("{stated:?}")),
        None => (Grade::Unknown, "unknown".to_owned()),
    };
    Some(Answer {
        grade,
        is_limit: false,
        description: format!(
            "{measure:?} if {}: said {said}, truth {truth:?}",
            true_row.name
        ),
    })
}

fn grade(stated: &[Harm], truth: Harm, lacks_timeout: bool) -> Grade {
    // Without the node-timeout, we grade a time of one second or more as unknown.
    let is_open = |harm: &Harm| lacks_timeout && matches!(harm, Harm::Ms(ms) if *ms >= 1000.0);
    if stated.iter().any(is_open) && matches!(truth, Harm::Ms(_)) {
        return Grade::Unknown;
    }
    let is_too_good = stated.iter().all(|harm| truth.clearly_exceeds(*harm));
    let is_too_bad = stated.iter().all(|harm| harm.clearly_exceeds(truth));
    if is_too_good || is_too_bad {
        Grade::Wrong
    } else if stated.len() > 1 {
        Grade::Unknown
    } else {
        Grade::Right
    }
}

#[test]
fn a_row_is_wrong_if_the_truth_is_outside_of_its_answers() {
    let both = [Harm::Ms(0.0), Harm::UnsavedMs(60_000.0)];
    assert_eq!(grade(&both, Harm::Ms(9000.0), false), Grade::Unknown);
    assert_eq!(grade(&both, Harm::WholeShard, false), Grade::Wrong);
    assert_eq!(
        grade(&[Harm::Ms(4000.0)], Harm::Ms(3000.0), false),
        Grade::Right
    );
}

#[test]
fn an_unknown_node_timeout_excuses_only_another_time() {
    let stated = [Harm::Ms(20_000.0)];
    assert_eq!(grade(&stated, Harm::Ms(4000.0), false), Grade::Wrong);
    assert_eq!(grade(&stated, Harm::Ms(4000.0), true), Grade::Unknown);
    assert_eq!(grade(&stated, Harm::UntilBack, true), Grade::Wrong);
}
