//! The ways out of the failures that stop the cluster.

use redrill_reports::advice::Advice;
use redrill_reports::diagnostics::{Sentence, sentence};
use redrill_reports::rehearsal::{Emergency, Stop};
use redrill_reports::text::rough_time;
use redrill_sim::RunError;

use super::not_simulated;
use crate::advice::repair::of_run::{NONE_FOUND, Patient};
use redrill::advice::failures::bench::{Bench, Tested};
use redrill::advice::failures::{self, Fault, Subject};
use redrill::advice::trial::Trial;
use redrill::layout::Layout;

/// Each takes a few runs, and more of them would say the same.
const MOST_EMERGENCIES: usize = 6;

/// Hosts and zones come first. A stall or a cut has no way out but its end.
pub(super) fn emergencies(bench: Bench<'_>, layout: &Layout, results: &[Tested]) -> Vec<Emergency> {
    let has_way_out = |it: &&Tested| match it.failure.subject() {
        Subject::Node {
            fault: Fault::Stall | Fault::Partition,
            ..
        } => it.effect.stop == Stop::UntilRepaired,
        Subject::Node { .. }
        | Subject::Place(_)
        | Subject::PlainRestart
        | Subject::RollingRestart
        | Subject::RollingUpdate
        | Subject::UpdateInTurn
        | Subject::Drain
        | Subject::AllPods => it.effect.stop.stays_down(),
    };
    let mut down = Vec::from_iter(results.iter().filter(has_way_out));
    down.sort_by_key(|it| !matches!(it.failure.subject(), Subject::Place(_)));
    down.truncate(MOST_EMERGENCIES);
    let found = bench.runner.finished("trying repairs", &down, |tested| {
        Ok::<_, RunError>(emergency(layout, tested))
    });
    let mut all: Vec<Emergency> = Vec::new();
    for emergency in found.into_iter().flatten() {
        match all
            .iter_mut()
            .find(|it| it.advice.commands == emergency.advice.commands)
        {
            Some(same) => same.when = sentence!("{}, or {}", same.when, emergency.when),
            None => all.push(emergency),
        }
    }
    all
}

pub(super) struct AllPods {
    pub(super) emergency: Emergency,
    /// What the restart itself has destroyed, as a sentence.
    pub(super) loss: Option<Sentence>,
}

/// What happens if all pods restart at once, and the way out. `None` if that keeps their addresses, or after Ctrl-C.
pub(super) fn of_all_pods(bench: Bench<'_>, layout: &Layout) -> Result<Option<AllPods>, String> {
    let bench = Bench {
        is_built_in: true,
        ..bench
    };
    let failures = failures::of_all_pods(layout).into_iter().collect();
    let Some(tested) = bench
        .test("trying repairs", layout, failures, &|_| 1)?
        .pop()
    else {
        return Ok(None);
    };
    let (mut advice, outcome) = match tested.effect.stop {
        Stop::UntilRepaired | Stop::UntilItReturns => (
            emergency(layout, &tested).advice,
            "The simulated cluster did not recover by itself.".into(),
        ),
        Stop::Ends { worst_ms, .. } => (
            Advice::new("Wait"),
            sentence!(
                "In the simulation, the cluster recovered by itself after {}.",
                rough_time(worst_ms)
            ),
        ),
        Stop::Unknown => (
            Advice::new("The result is unknown"),
            "The simulation did not finish.".into(),
        ),
    };
    let basis = if layout.unknowns.is_empty() {
        "The run"
    } else {
        "With the assumed settings, the run"
    };
    let loss = tested
        .worst()
        .destroyed()
        .map(|lost| sentence!("{basis} lost {}.", lost));
    advice.cautions.extend(loss.clone());
    let scope = "The table and the limits do not include this failure.".into();
    let lacking = not_simulated::notes(&layout.scenario.deployment, &Subject::AllPods);
    let notes = [outcome]
        .into_iter()
        .chain(loss.clone())
        .chain([scope])
        .chain(lacking);
    advice.notes.splice(..0, notes);
    let emergency = Emergency {
        file: None,
        when: tested.failure.name().to_owned(),
        advice,
    };
    Ok(Some(AllPods { emergency, loss }))
}

fn emergency(layout: &Layout, tested: &Tested) -> Emergency {
    let sick: &Trial = tested.worst();
    let after_healing = sick.summary.is_down();
    let patient = Patient {
        layout,
        scenario: &tested.scenario,
        seed: sick.summary.seed,
        after_healing,
    };
    let advice = match patient.repair(sick) {
        Some(repair) => patient.advice(&repair.change, &repair.trial),
        None => Advice::new(NONE_FOUND),
    };
    let and = if after_healing {
        "and is back"
    } else {
        "and you cannot wait for it"
    };
    Emergency {
        file: None,
        when: sentence!("{} {and}", tested.failure.name()),
        advice,
    }
}
