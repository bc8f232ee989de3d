//! Which cause a result names first, and which it must not name.

use std::collections::BTreeSet;

use redrill::Drill;
use redrill_reports::diagnostics::Diagnostic;
use redrill_testing::sample;

use crate::advice::{AOF, APART, ONE_EACH, Place, cluster};
use crate::support::one_line;

fn codes<'a>(all: impl IntoIterator<Item = &'a Diagnostic>) -> Vec<String> {
    all.into_iter()
        .map(|found| found.code.to_string())
        .collect()
}

/// Those of `redrill check`.
fn checked(drill: &str) -> Vec<String> {
    codes(
        &redrill_operate::rehearsal::survival(&Drill::parse(drill).unwrap(), &[])
            .unwrap()
            .diagnostics,
    )
}

fn problems(drill: &str) -> Vec<String> {
    codes(
        Place::with(drill)
            .rehearse(" --no-plan")
            .answer()
            .problems(),
    )
}

#[test]
fn each_placement_on_three_hosts_gets_exactly_the_causes_that_counting_shows() {
    for number in sample(0..243_u8, 17) {
        let hosts = [1, 3, 9, 27, 81, 243].map(|digit| 1 + number / digit % 3);
        let mut expected = Vec::new();
        if BTreeSet::from(hosts).len() == 1 {
            expected.push("one-host");
        } else {
            let has_pair = (0..3).any(|master| hosts[master] == hosts[master + 3]);
            expected.extend(has_pair.then_some("shard-on-one-host"));
            let has_two_masters = BTreeSet::from_iter(&hosts[..3]).len() < 3;
            expected.extend(has_two_masters.then_some("majority-on-one-host"));
        }
        let drill = cluster(AOF, &hosts, &ONE_EACH);
        assert_eq!(checked(&drill), expected, "redrill check with\n{drill}");
    }
}

#[test]
fn one_weakness_is_one_problem_and_a_sound_cluster_has_none() {
    let with = |config: &str| cluster(config, &APART, &ONE_EACH);
    assert!(checked(&with(AOF)).is_empty());
    for (drill, code) in [
        (with("min-replicas-to-write = 1\n"), "min-replicas"),
        (
            with("cluster-replica-no-failover = 'yes'\n"),
            "failover-disabled",
        ),
        (cluster(AOF, &APART, &ONE_EACH[..2]), "no-replica"),
        (cluster(AOF, &[1; 6], &ONE_EACH), "one-host"),
        ("cluster.masters = 2".to_owned(), "too-few-masters"),
        (
            "cluster.zones = ['a', 'b']".to_owned(),
            "majority-in-one-zone",
        ),
    ] {
        assert_eq!(checked(&drill), [code], "redrill check with\n{drill}");
    }
}

#[test]
fn a_loss_is_a_problem_only_if_its_setting_is_known() {
    let with = |value: &str| {
        problems(&cluster(
            &format!("appendonly = '{value}'\n"),
            &APART,
            &ONE_EACH,
        ))
    };
    assert_eq!(with("no"), ["no-append-only-file"]);
    assert!(with("unknown").is_empty());
}

#[test]
fn a_result_with_a_plan_and_open_questions_fits_a_screen_and_keeps_its_warnings() {
    let drill = cluster("appendonly = 'unknown'\n", &[1, 2, 3, 1, 2, 3], &ONE_EACH);
    let out = Place::with(&drill).run("rehearse mine.toml --seeds 1").out;
    let lines: Vec<_> = out.lines().collect();
    assert!(
        lines.len() <= 42 && lines.iter().all(|line| line.len() <= 80),
        "{out}"
    );
    assert!(lines[3].starts_with("problem[shard-on-one-host]"), "{out}");
    let words = one_line(&out);
    for part in [
        "Do not edit redis.conf first",
        "can lose a whole shard",
        "fails next",
        "$ redrill rehearse 10.0.0.1:7000",
    ] {
        assert!(words.contains(part), "{part}: {out}");
    }
}

#[test]
fn the_risk_after_a_failover_is_also_named_for_the_nodes_that_a_plan_adds() {
    let drill = cluster(AOF, &[1; 6], &ONE_EACH);
    let out = Place::with(&drill).run("rehearse mine.toml --seeds 1").out;
    assert!(out.contains("After master new1 is killed"), "{out}");
}
