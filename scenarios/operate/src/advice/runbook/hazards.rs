//! What can go wrong when people follow a runbook, found by running it in other ways: with data from before, only up to
//! a step, and aborted at the worst moment.

use redrill_reports::advice::Advice;
use redrill_sim::scenario::{Scenario, Selector, Step, StepAction, Trigger};

use super::Moment;
use crate::advice::repair::of_run::Patient;
use redrill::advice::rules::placement;
use redrill::advice::trial::Trial;
use redrill::advice::trial::apply::take_roles;
use redrill::layout::Layout;

/// Of longer drills, only the first steps are examined.
const MOST_STEPS: usize = 30;

/// Each way out takes several runs.
const MOST_WAYS_OUT: usize = 3;

/// How long after a step a person can abort, µs.
const REACTION_US: u64 = 1_000_000;

/// The drill with data from before the run. The numbers of its steps stay.
pub(super) fn with_old_data(drill: &Scenario) -> Scenario {
    let mut scenario = drill.clone();
    let first_state = scenario
        .steps
        .iter()
        .position(|it| it.trigger == Trigger::Before);
    if !scenario
        .actions()
        .any(|it| matches!(it, StepAction::Preload { .. }))
    {
        let preload = Step {
            trigger: Trigger::Before,
            action: StepAction::Preload {
                target: Selector::Masters,
            },
            lasts_us: None,
            expectation: None,
            optional: true,
            while_forming: false,
            line: 0,
            number: None,
        };
        // Steps for the states of nodes come last, and must follow it.
        let is_last = |it: &usize| {
            scenario.steps[*it..]
                .iter()
                .all(|it| it.trigger == Trigger::Before)
        };
        scenario.steps.insert(
            first_state.filter(is_last).unwrap_or(scenario.steps.len()),
            preload,
        );
    }
    scenario
}

/// For an abort after a step that ends processes.
pub(super) struct WayOut {
    pub(super) step: u16,
    /// By starting them at once.
    pub(super) destroyed: Option<String>,
    /// The commands that do without them.
    pub(super) advice: Option<Advice>,
    /// Whether these commands have destroyed nothing.
    pub(super) keeps_data: bool,
}

/// A drill with one seed, and the moments of that run.
pub(super) struct Course<'a> {
    pub(super) layout: &'a Layout,
    pub(super) scenario: &'a Scenario,
    pub(super) trial: &'a Trial,
    pub(super) moments: &'a [Moment],
}

impl Course<'_> {
    fn beginnings(&self) -> impl Iterator<Item = (usize, &Moment)> {
        self.moments
            .iter()
            .enumerate()
            .filter(|it| !it.1.is_end)
            .take(MOST_STEPS)
    }

    /// The drill without the steps that begin after a moment. A load of 1 changes nothing, and keeps the numbers.
    fn up_to(&self, moment: usize) -> Scenario {
        let mut scenario = self.scenario.clone();
        for later in self.moments[moment + 1..].iter().filter(|it| !it.is_end) {
            let step = &mut scenario.steps[usize::from(later.step)];
            (step.action, step.optional, step.expectation) =
                (StepAction::Load { factor: 1.0 }, true, None);
        }
        scenario
    }

    fn run(&self, scenario: &Scenario) -> Option<Trial> {
        Trial::run(scenario, self.trial.summary.seed).ok()
    }

    /// The first step with which the drill destroys data.
    pub(super) fn destructive_step(&self) -> Option<u16> {
        let destroys = |moment: usize| {
            self.run(&self.up_to(moment))
                .is_some_and(|it| it.destroyed().is_some())
        };
        self.beginnings()
            .find(|it| destroys(it.0))
            .map(|it| it.1.step)
    }

    /// The steps that end processes, each with the drill that ends shortly after it.
    fn aborted(&self) -> impl Iterator<Item = (u16, Scenario)> {
        let is_crash = |it: &(usize, &Moment)| {
            matches!(
                self.scenario.steps[usize::from(it.1.step)].action,
                StepAction::Crash { .. }
            )
        };
        self.beginnings()
            .filter(is_crash)
            .take(MOST_WAYS_OUT)
            .map(|(index, moment)| {
                let mut scenario = self.up_to(index);
                let lasts_us = scenario.steps[usize::from(moment.step)].length_us();
                scenario.duration_us =
                    moment.at_us + lasts_us.map_or(REACTION_US, |it| REACTION_US.min(it / 2));
                // A step that only waits has no moment. If it still ran, its end would also end the repair.
                let later = scenario.steps.iter_mut().skip(usize::from(moment.step));
                for step in
                    later.filter(|step| step.action.is_waiting() && step.trigger != Trigger::Before)
                {
                    step.action = StepAction::Load { factor: 1.0 };
                    step.optional = true;
                }
                (moment.step, scenario)
            })
    }

    pub(super) fn ways_out(&self) -> Vec<WayOut> {
        let each = self.aborted().filter_map(|(step, scenario)| {
            let sick = self.run(&scenario)?;
            let patient = Patient {
                layout: self.layout,
                scenario: &scenario,
                seed: sick.summary.seed,
                after_healing: false,
            };
            let repair = patient.repair(&sick);
            Some(WayOut {
                step,
                destroyed: sick.destroyed().map(|lost| lost.in_drill()),
                keeps_data: repair
                    .as_ref()
                    .is_some_and(|it| it.trial.destroyed().is_none()),
                advice: repair.map(|repair| patient.advice(&repair.change, &repair.trial)),
            })
        });
        each.collect()
    }

    /// The commands for the end of the drill: a repair if it needs one, or else the way back to the old roles. `None` if
    /// the roles are the old ones, and an error if no commands have worked.
    pub(super) fn way_back(&self) -> Option<Result<Advice, String>> {
        let (seen, aftermath) = (self.trial.seen.as_ref()?, self.trial.aftermath()?);
        let patient = Patient {
            layout: self.layout,
            scenario: self.scenario,
            seed: self.trial.summary.seed,
            after_healing: true,
        };
        let repair = patient.repair(self.trial);
        let (first, trial) = repair.map_or_else(
            || (Default::default(), self.trial.clone()),
            |it| (it.change, it.trial),
        );
        if trial.summary.is_down() {
            return Some(Err(aftermath.problems.first().map_or_else(
                || "The cluster is down".to_owned(),
                |left| left.problem.in_drill(),
            )));
        }
        let state = &trial.seen.as_ref()?.healed;
        let after = self
            .layout
            .with_nodes(|nodes| take_roles(nodes, state, &seen.nodes))
            .ok()?;
        let back = (after.masters().len() == self.layout.masters().len())
            .then(|| placement::back_to(&after, self.layout))
            .flatten();
        let Some(back) = back else {
            return (!first.tasks.is_empty()).then(|| Ok(patient.advice(&first, &trial)));
        };
        let change = first.then(&back);
        let lost = |it: &Trial| it.summary.measures.as_ref().map(|it| it.lost_acked_writes);
        let tried = patient
            .try_out(&change, seen)
            .filter(|it| lost(it) <= lost(&trial) && !it.summary.is_down());
        Some(
            tried
                .map(|trial| patient.advice(&change, &trial))
                .ok_or_else(|| "The masters are others than before".to_owned()),
        )
    }
}
