use super::compare::Comparison;
use super::limits::{Limit, Limited};
use super::*;
use crate::diagnostics::Sentence;
use crate::document::View;
use crate::results::expectations::ExpectationOutcome;

const fn ends(typical_ms: f64, worst_ms: f64) -> Stop {
    Stop::Ends {
        worst_ms,
        typical_ms,
    }
}

/// A rehearsal of failures with these results. They are called `host 0 fails` and so on.
pub(crate) fn rehearsal(effects: &[(Stop, Loss)]) -> Rehearsal {
    let failures = (0..).zip(effects).map(|(number, &(stop, loss))| Rehearsed {
        name: format!("host {number} fails").into(),
        alike: Vec::new(),
        result: Runs {
            command: String::new(),
            report: None,
            runs: 1,
            effect: Effect { stop, loss },
            broken: None,
            unfinished: None,
            explanation: None,
        },
        fix: None,
        afterwards: None,
        node: None,
        otherwise: Vec::new(),
        notes: Vec::new(),
        with_plan: None,
    });
    Rehearsal {
        schema_version: SCHEMA_VERSION,
        failures: failures.collect(),
        ..Rehearsal::default()
    }
}

const FINE: (Stop, Loss) = (ends(6000.0, 7000.0), Loss::Nothing);
const HOUR: Loss = Loss::Unsaved {
    up_to_ms: Some(3.6e6),
};

#[test]
fn the_first_sentence_has_the_outages_and_the_greatest_loss() {
    let headline = |other| rehearsal(&[FINE, other]).answer().otherwise;
    assert_eq!(
        headline(FINE),
        "The cluster recovers by itself from all 2 usual failures, and no run lost a write"
    );
    assert!(
        headline((FINE.0, HOUR))
            .in_drill()
            .ends_with("failures, but it loses up to 1 h of writes in 1 failure")
    );
    assert_eq!(
        headline((Stop::UntilItReturns, Loss::Shard)),
        "The cluster stays down in 1 of 2 usual failures, and it loses all keys of a shard in 1 failure"
    );
}

#[test]
fn the_terminal_explains_only_a_failure_after_which_the_cluster_stays_down() {
    let explains = |effect| {
        let mut rehearsal = rehearsal(&[effect]);
        rehearsal.failures[0].result.explanation = Some("No quorum.".into());
        rehearsal
            .screen(true)
            .text(View {
                details: true,
                color: false,
            })
            .contains("Why it stays down\n  If host 0 fails: No quorum.")
    };
    assert!(explains((Stop::UntilItReturns, Loss::Nothing)));
    assert!(!explains(FINE));
}

#[test]
fn the_short_table_announces_no_loss_that_an_unknown_setting_would_prevent() {
    let announces = |otherwise: Loss| {
        let mut rehearsal = rehearsal(&[(FINE.0, Loss::Shard)]);
        rehearsal.failures[0].otherwise.push(Otherwise {
            keys: vec!["config.appendonly".to_owned()],
            when: "appendonly is on".to_owned(),
            effect: Effect {
                stop: FINE.0,
                loss: otherwise,
            },
        });
        rehearsal
            .screen(false)
            .text(View::default())
            .contains("a whole shard")
    };
    assert!(announces(Loss::Shard) && !announces(Loss::Nothing));
}

#[test]
fn what_is_unknown_is_neither_a_recovery_nor_no_loss() {
    let headline = rehearsal(&[FINE, (Stop::Unknown, Loss::Unknown)])
        .answer()
        .otherwise;
    assert_eq!(
        headline,
        "1 of 2 usual failures could not be measured; what it loses is unknown in 1 failure"
    );
}

#[test]
fn a_limit_is_missed_by_one_failure_and_not_met_by_an_unknown_one() {
    let judged = |of, bound_ms, other| {
        let limit = Limit {
            text: String::new(),
            of,
            bound_ms,
            is_inclusive: true,
        };
        limit.judge(&rehearsal(&[FINE, other])).outcome
    };
    assert_eq!(
        judged(Limited::Outage, 7000.0, FINE),
        ExpectationOutcome::Met
    );
    assert_eq!(
        judged(Limited::Outage, 6999.0, FINE),
        ExpectationOutcome::Missed
    );
    assert_eq!(
        judged(Limited::Outage, 1e9, (Stop::UntilItReturns, HOUR)),
        ExpectationOutcome::Missed
    );
    assert_eq!(
        judged(Limited::Loss, 60_000.0, (FINE.0, HOUR)),
        ExpectationOutcome::Missed
    );
    assert_eq!(
        judged(Limited::Loss, 0.0, (FINE.0, Loss::Unknown)),
        ExpectationOutcome::NotEnoughData
    );
}

#[test]
fn times_that_only_differ_by_their_seeds_are_neither_better_nor_worse() {
    let text = |other| Comparison::of(&rehearsal(&[FINE]), &rehearsal(&[other])).text();
    assert!(
        text((ends(7500.0, 30_000.0), Loss::Writes { ms: 50.0 }))
            .starts_with("B does not clearly differ")
    );
    assert!(
        text((ends(18_000.0, 20_000.0), Loss::Nothing))
            .contains("Worse\n  If host 0 fails, writes stop: 20.0 s instead of 7.00 s.")
    );
    assert!(text((Stop::Unknown, Loss::Nothing)).contains("Not compared"));
}

#[test]
fn metrics_have_no_sample_for_what_is_unknown_and_escape_names() {
    let mut made = rehearsal(&[(Stop::UntilItReturns, Loss::Unknown)]);
    made.failures[0].name = "zone \"a\\\n".into();
    let metrics = made.prometheus(7);
    assert!(
        metrics.contains(r#"outage_seconds{failure="zone \"a\\ ",state="now"} +Inf"#),
        "{metrics}"
    );
    assert!(
        !metrics.contains("loss_seconds") && !metrics.contains("plan_changes"),
        "{metrics}"
    );
}

#[test]
fn the_json_is_read_again_as_it_was() {
    let made = rehearsal(&[FINE, (Stop::UntilRepaired, HOUR)]);
    assert_eq!(
        Rehearsal::read(&serde_json::to_string(&made).unwrap()),
        Ok(made)
    );
}

#[test]
fn a_plan_that_is_better_in_most_runs_still_names_a_worse_one() {
    let price = |after| {
        let mut rehearsal = rehearsal(&[(ends(21_000.0, 22_000.0), Loss::Nothing)]);
        let row = &mut rehearsal.failures[0];
        let mut runs = row.result.clone();
        runs.effect.stop = after;
        row.with_plan = Some(runs);
        Sentence::join(rehearsal.price(), "").in_drill()
    };
    assert!(price(ends(50.0, 31_000.0)).contains("at worst for 31.0 s instead of 22.0 s"));
    assert_eq!(price(ends(50.0, 23_000.0)), "");
}

#[test]
fn no_recovery_is_promised_beside_a_broken_invariant() {
    let mut rehearsal = rehearsal(&[FINE]);
    rehearsal.failures[0].result.broken = Some("not recovered".into());
    assert!(
        !rehearsal
            .answer()
            .otherwise
            .in_drill()
            .contains("recovers by itself")
    );
}
