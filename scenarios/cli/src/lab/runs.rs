//! The thread that runs the drill: first the seed of the picture, then further ones. An edit cancels what it makes useless.

use std::cell::Cell;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use redrill::internal::{Depth, replace_passwords};
use redrill::{Drill, FinishedRun};
use redrill_reports::html::{LiveRun, Observed};
use redrill_reports::summary::{Invocation, RunSummary};
use redrill_sim::panics;
use serde_json::json;

use super::state::{Lab, RunId, Shown, State, Variant};
use crate::input_warnings;

/// Each variant runs with the seeds below this.
pub(super) const SEEDS: u64 = 20;

const PROGRESS_EVERY: Duration = Duration::from_millis(200);

struct Task {
    run: RunId,
    drill: Arc<Drill>,
    has_picture: bool,
    is_game: bool,
}

struct Done {
    summary: RunSummary,
    picture: Option<Shown>,
}

pub(super) fn work(lab: &Lab) {
    loop {
        let task = lab.wait_for(next_task);
        // A defect in one run must not leave the page waiting for ever.
        match panics::catch(|| task.run(lab)).and_then(|result| result) {
            Ok(None) => {}
            Ok(Some(done)) => lab.change(|state| task.keep(done, state)),
            Err(why) => lab.change(|state| {
                for variant in task.variants(state) {
                    variant.failure = Some(why.clone());
                }
            }),
        }
    }
}

fn next_task(state: &State) -> Option<Task> {
    let task = |variant: &Variant, seed, has_picture: bool| Task {
        run: RunId {
            variant: variant.id,
            seed,
            with_repair: has_picture && state.wanted().with_repair,
        },
        drill: Arc::clone(&variant.drill),
        has_picture,
        is_game: state.game.is_some(),
    };
    if !state.is_shown() && state.current.failure.is_none() {
        return Some(task(&state.current, state.seed, true));
    }
    let variants = [Some(&state.current), state.pinned.as_ref()]
        .into_iter()
        .flatten();
    variants
        .filter(|variant| variant.failure.is_none() && state.secret_game().is_none())
        .find_map(|variant| Some(task(variant, variant.missing_seed()?, false)))
}

impl Task {
    /// `None` if it was cancelled.
    fn run(&self, lab: &Lab) -> Result<Option<Done>, String> {
        let last_report = Cell::new(Instant::now());
        let goes_on = |share: f64| {
            if self.has_picture && last_report.get().elapsed() >= PROGRESS_EVERY {
                last_report.set(Instant::now());
                lab.change(|state| state.progress = share);
            }
            next_task(&lab.state())
                .is_some_and(|next| next.run == self.run && next.has_picture == self.has_picture)
        };
        let picture = OnceLock::new();
        let draw = |run: &FinishedRun<'_>| {
            if let Some(shown) = self.has_picture.then(|| picture_of(run, self)).flatten() {
                picture.get_or_init(|| shown);
            }
        };
        let depth = if self.run.with_repair {
            Depth::Repair
        } else if self.has_picture {
            Depth::Cause
        } else {
            Depth::Verdict
        };
        let drill = Drill::clone(&self.drill).with_repairs(redrill_operate::add_repair);
        let summary = drill.simulate_watched(self.run.seed, depth, &goes_on, &draw);
        let Some(summary) = summary.map_err(|error| error.to_string())? else {
            return Ok(None);
        };
        let picture = picture.into_inner();
        if self.has_picture && picture.is_none() {
            return Err(summary
                .error
                .unwrap_or_else(|| "the run has no result".to_owned()));
        }
        Ok(Some(Done { summary, picture }))
    }

    /// A variant that was pinned can still be the current one.
    fn variants<'s>(
        &self,
        state: &'s mut State,
    ) -> impl Iterator<Item = &'s mut Variant> + use<'s> {
        let id = self.run.variant;
        let both = [Some(&mut state.current), state.pinned.as_mut()];
        both.into_iter()
            .flatten()
            .filter(move |variant| variant.id == id)
    }

    fn keep(&self, done: Done, state: &mut State) {
        for variant in self.variants(state) {
            variant.runs.insert(self.run.seed, done.summary.clone());
        }
        state.shown = done.picture.or(state.shown.take());
    }
}

/// Its JSON is `RunPicture` in `page/types.d.ts`.
fn picture_of(run: &FinishedRun<'_>, task: &Task) -> Option<Shown> {
    let scenario = task.drill.scenario();
    let hosts = (0..scenario.cluster.nodes.len())
        .map(|node| Some(scenario.deployment.host(node)?.name.clone()));
    let hosts: Vec<Option<String>> = hosts.collect();
    let report = run.report_data()?;
    let live = LiveRun::of(&report, &hosts);
    let texts = json!({
        "headline": live.headline,
        "isCalm": live.is_calm,
        "answers": live.answers,
        "why": live.explanations,
        "canRepair": live.repair.is_some() && !task.run.with_repair,
        "repair": live.repair.filter(|_| task.run.with_repair).unwrap_or_default(),
        "legend": live.legend,
        "traceHash": run.summary.trace_hash,
    });
    Some(Shown {
        run: task.run,
        json: format!("{{\"texts\":{texts},\"data\":{}}}", live.data).into(),
        observed: task.is_game.then(|| Observed::of(&report)),
    })
}

/// `report.html` of a run, which opens at a time of the drill. It has the drill, because its reader has no such file.
pub(super) fn report(drill: &Drill, seed: u64, at_ms: Option<u32>) -> Result<String, String> {
    let mut keys = drill.keys();
    replace_passwords(&mut keys);
    let shared = Invocation {
        drill: "shared.toml".to_owned(),
        ..drill.invocation()
    };
    let command = &format!(
        "# Save this as shared.toml, and run: {}\n{keys}",
        shared.repeat(seed)
    );
    let (report, warnings) = (OnceLock::new(), input_warnings::only_of(drill));
    let done = drill.simulate_watched(seed, Depth::Cause, &|_| true, &|run| {
        _ = report.set(FinishedRun { command, ..*run }.report_with(&warnings, at_ms))
    });
    done.map_err(|error| error.to_string())?;
    report
        .into_inner()
        .flatten()
        .ok_or_else(|| "the run has no result".to_owned())
}
