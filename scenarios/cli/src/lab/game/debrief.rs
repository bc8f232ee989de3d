//! Runs the other answers to the failure of a game.

use redrill::Drill;
use redrill::internal::Depth;
use redrill_reports::advice::Advice;
use redrill_reports::diagnostics::Sentence;
use redrill_reports::html::{Attempt, Debrief};
use redrill_reports::summary::RunSummary;
use redrill_sim::fault::Effect;

use super::NO_GAME;
use crate::lab::state::Lab;

pub(super) fn finish(lab: &Lab) -> Result<(), String> {
    let state = lab.state();
    let game = state.secret_game().ok_or(NO_GAME)?;
    let exercise = game.exercise.clone();
    let title = format!("Game {}: {}", game.number, exercise.title);
    let commands = game
        .actions
        .iter()
        .map(|action| format!("{}: {}", seconds(action.at_ms), action.words))
        .collect();
    let texts = [
        state.history.text(),
        &exercise.text,
        &exercise.text_with_reflex,
    ];
    let [own, idle, reflex] = texts.map(|text| state.document.parse(text).ok());
    let played = state.wanted();
    drop(state);

    let attempt = |title: String, drill: &Option<Drill>| Attempt {
        title,
        commands: Vec::new(),
        cautions: Vec::new(),
        run: drill
            .as_ref()
            .and_then(|drill| run(drill, played.seed))
            .ok_or("could not run"),
    };
    let mut attempts = vec![
        Attempt {
            commands,
            ..attempt("You".to_owned(), &own)
        },
        attempt("Doing nothing".to_owned(), &idle),
    ];
    attempts.extend(idle.and_then(|idle| repair(idle, exercise.reacts_ms, played.seed)));
    attempts.push(attempt(
        format!(
            "{} at {}",
            exercise.reflex_title,
            seconds(exercise.reacts_ms)
        ),
        &reflex,
    ));
    lab.change(|state| {
        if state.wanted() != played {
            return Err("the game has changed meanwhile. Press Finish again".to_owned());
        }
        state.game.as_mut().ok_or(NO_GAME)?.debrief =
            Some(Debrief::new(&title, exercise.lesson, &attempts));
        Ok(())
    })
}

fn repair(idle: Drill, at_ms: u32, seed: u64) -> Option<Attempt> {
    let sick = idle.set(format!("duration={at_ms}ms")).ok()?;
    let mut steps = sick.scenario().steps.iter();
    let has_dead_nodes = steps.any(|step| matches!(step.action.effect(), Effect::Ends(_)));
    let is_down = run(&sick, seed)?
        .measures?
        .outages
        .iter()
        .any(|outage| outage.is_open);
    let (advice, run) = match is_down.then(|| redrill_operate::repaired_at_end(&sick, seed)) {
        Some(Some((mut advice, run))) => {
            if has_dead_nodes {
                advice
                    .cautions
                    .insert(0, "This repair assumes that no dead node returns.".into());
            }
            (advice, Ok(run))
        }
        Some(None) => (Advice::default(), Err("it found none")),
        None => (Advice::default(), Err("none was needed")),
    };
    Some(Attempt {
        title: format!("redrill's repair at {}", seconds(at_ms)),
        commands: advice.changes.iter().map(Sentence::in_drill).collect(),
        cautions: advice.cautions.iter().map(Sentence::in_drill).collect(),
        run,
    })
}

fn run(drill: &Drill, seed: u64) -> Option<RunSummary> {
    drill
        .simulate_watched(seed, Depth::Verdict, &|_| true, &|_| ())
        .ok()?
}

fn seconds(ms: u32) -> String {
    format!("{:.1} s", f64::from(ms) / 1000.0)
}
