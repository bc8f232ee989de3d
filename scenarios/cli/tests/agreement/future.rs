//! Grades what the commands predict for a cluster that is up: after the death of a master, and after its restart.

use serde_json::Value;

use crate::case::Case;
use crate::design::Build;
use crate::evidence::Evidence;
use crate::marks::{Grade, Mark, Question};
use crate::operator::Answers;
use crate::rehearsal::{Harm, Measure, Outcome, Rehearsal};
use crate::replies::Replies;
use crate::said::{Said, kill_of, restart_of};
use crate::truth::{Truth, Writes};

/// Any crash can lose the writes of its last moment. Our newest key is older.
const IN_FLIGHT: Harm = Harm::Ms(250.0);

pub(crate) fn marks(case: &Case, truth: &Truth, replies: &Replies, answers: &Answers) -> Vec<Mark> {
    let mut marks = of_rehearsal(truth, answers);
    let mut add = |question, command, grade: Option<Grade>| {
        marks.extend(grade.map(|grade| Mark {
            question,
            command,
            grade,
        }));
    };
    if let Some(survives) = truth.survives_each_kill() {
        let of_check = checked_kill(case, &answers.check.said, survives);
        add(Question::Kill, "check", of_check);
        let warns = answers.incident.said.has("no-replica");
        let of_incident = warns.then(|| Grade::of(Some(false), survives));
        add(Question::Kill, "incident", of_incident);
    }
    if let Some(rehearsal) = &answers.rehearsal
        && matches!(truth.writes, Writes::Refused(_))
        && !truth.recovers
        && answers.incident.said.is_down()
    {
        let grade = Grade::right_if(
            rehearsal.limits[0].outcome != Outcome::Met,
            "met while down",
        );
        add(Question::Writes, "rehearse --expect", Some(grade));
    }
    if let Some(tuning) = &answers.tuning {
        add(Question::Kill, "tune", tuned_kill(case, truth, tuning));
        add(Question::Kill, "tune", successors(truth, replies, tuning));
        if let Some(probe) = truth.probe {
            // The supervisor is simulated too, so a crash is the witness for its probe.
            let is_same = probe.after_stall == probe.after_crash;
            let grade = Grade::right_if(is_same, "a crash keeps other data");
            add(Question::Probe, "the simulation", Some(grade));
            let grade = Grade::of(tuned_probe(tuning), probe.after_stall && probe.after_crash);
            add(Question::Probe, "tune", Some(grade.known_if(true)));
        }
    }
    marks
}

fn checked_kill(case: &Case, check: &Said, survives: bool) -> Option<Grade> {
    // Its table is for assumed values, and says so. But no value gives a replica to a master that never had one.
    let is_open = check.assumes_values() && case.design.build != Build::Lopsided;
    let said = if is_open { None } else { check.survives_all() };
    let grade = Grade::of(said, survives).known_if(case.evidence == Evidence::All);
    (!check.is_down()).then_some(grade)
}

fn of_rehearsal(truth: &Truth, answers: &Answers) -> Vec<Mark> {
    let Some(answer) = answers
        .rehearse
        .as_ref()
        .filter(|answer| !answer.said.is_down())
    else {
        return Vec::new();
    };
    let rehearsal = answers.rehearsal.as_ref();
    let mark = |question, said, truth| Mark {
        question,
        command: answer.command,
        grade: Grade::of(said, truth).known_if(answer.must_know),
    };
    let mut marks = Vec::new();
    for master in &truth.masters {
        let address = &answers.addresses[master.node];
        let ends = is_harmless(rehearsal, &kill_of(address), Measure::Outage);
        marks.extend(
            master
                .is_dispensable
                .map(|truth| mark(Question::Kill, ends, truth)),
        );
        let keeps = is_harmless(rehearsal, &restart_of(address), Measure::Loss);
        marks.extend(
            master
                .restart_keeps_keys
                .map(|truth| mark(Question::Restart, keeps, truth)),
        );
    }
    // Failures that we have not tried can miss the limit too, so only this direction is certain.
    if truth.survives_each_kill() == Some(false) {
        let outcome = rehearsal.map(|rehearsal| rehearsal.limits[0].outcome);
        let decided = outcome.filter(|outcome| *outcome != Outcome::NotEnoughData);
        marks.push(Mark {
            command: "rehearse --expect",
            ..mark(
                Question::Kill,
                decided.map(|outcome| outcome == Outcome::Met),
                false,
            )
        });
    }
    marks
}

/// `None` if there is no such row, or if its result depends on an unknown fact.
fn is_harmless(rehearsal: Option<&Rehearsal>, failure: &str, measure: Measure) -> Option<bool> {
    let rehearsal = rehearsal?;
    let row = rehearsal
        .failures
        .iter()
        .find(|row| rehearsal.failures_of(row).contains(failure))?;
    let is_small = |harm: Harm| match measure {
        Measure::Outage => matches!(harm, Harm::Ms(_)),
        Measure::Loss => harm <= IN_FLIGHT,
    };
    let assumed = is_small(row.effect.harm(measure)?);
    let mut others = row
        .otherwise
        .iter()
        .map(|effect| effect.harm(measure).map(is_small));
    others
        .all(|other| other == Some(assumed))
        .then_some(assumed)
}

fn points<'a>(tuning: &'a Value, label: &'a str) -> impl Iterator<Item = &'a Value> {
    let lines = tuning["lines"].as_array().into_iter().flatten();
    lines
        .filter(move |line| line["label"] == label)
        .flat_map(|line| line["points"].as_array().unwrap())
}

/// `tune` kills a random master, so we can grade its run only if all have the same fate.
fn tuned_kill(case: &Case, truth: &Truth, tuning: &Value) -> Option<Grade> {
    let fate = truth.masters.first()?.is_dispensable?;
    if truth
        .masters
        .iter()
        .any(|master| master.is_dispensable != Some(fate))
    {
        return None;
    }
    let current = points(tuning, "dead-master")
        .find(|point| point["position"] == case.design.timeout_ms as f64);
    let outcome = current
        .map(|point| &point["runs"][0]["outcome"])
        .filter(|outcome| *outcome != "inconclusive");
    Some(Grade::of(outcome.map(|outcome| outcome == "pass"), fate).known_if(true))
}

/// `without_successor` must have the masters that die without any replica, and none that the cluster can do without.
fn successors(truth: &Truth, replies: &Replies, tuning: &Value) -> Option<Grade> {
    let named = tuning["without_successor"].as_array()?.len();
    let is_alone = |node| {
        let id = replies.of(node).unwrap().myself().id;
        replies.members().all(|other| other.myself().master != id)
    };
    let masters = || truth.masters.iter();
    let fewest = masters()
        .filter(|master| master.is_dispensable == Some(false) && is_alone(master.node))
        .count();
    let most = masters()
        .filter(|master| master.is_dispensable != Some(true))
        .count();
    Some(Grade::right_if(
        (fewest..=most).contains(&named),
        "other masters lack a successor",
    ))
}

fn tuned_probe(tuning: &Value) -> Option<bool> {
    points(tuning, "paused-master").find_map(|point| {
        match point["runs"][0]["exception"].as_str()? {
            "restarted-with-data" => Some(true),
            "stopped-by-probe" => Some(false),
            _ => None,
        }
    })
}
