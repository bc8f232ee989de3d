//! Changes a drill while it runs.
//!
//! A step that is added must give the same events as if the drill had had it from the start. So it gets the number that it
//! would have in the file, its time counts from the start of the drill, and its random choices come from the same streams.

use std::collections::BTreeSet;

use litemap::LiteMap;

use super::plan::due_us;
use super::select::Roles;
use super::unhealthy::NodeNames;
use super::world::World;
use super::{Director, Due, Ending, PendingTrigger};
use crate::log::recorder::Answer;
use crate::log::trace::{Event, FaultSource, Phase, Record};
use crate::scenario::limits::STEPS;
use crate::scenario::{Scenario, Step, Trigger};

/// The steps that redrill derives from other keys, such as the `state` of a node, follow the written ones. They run before we
/// know how many will be added, so they have the numbers from this one on until the run is over.
const FIRST_DERIVED: u16 = STEPS.most as u16;

#[derive(Debug, Default)]
pub(super) struct Steering {
    /// Whether the drill goes on after its `duration`.
    pub(super) is_held: bool,
    /// When the cluster had formed, and the length of the event log then.
    pub(super) start: Option<(u64, usize)>,
    /// The number of the next step that is added.
    next_step: u16,
    /// How many steps have got numbers from [`FIRST_DERIVED`] on.
    derived_count: usize,
    /// The steps with `wait` that are done.
    pub(super) waited: BTreeSet<u16>,
    /// The last answer to a command of each step that was added.
    answers: LiteMap<u16, Option<Answer>>,
    /// The drill with the steps that were added.
    pub(super) whole: Option<Scenario>,
}

/// How far a step has come.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Progress {
    /// It waits for its time, or for its line of the log.
    Planned,
    /// Its fault lasts, or its work goes on.
    Active,
    Over,
}

impl Steering {
    pub(super) fn of(scenario: &Scenario) -> Self {
        Self {
            next_step: scenario.steps.len() as u16,
            ..Self::default()
        }
    }

    pub(super) fn has_added(&self, step: u16) -> bool {
        self.answers.contains_key(&step)
    }

    pub(super) fn answered(&mut self, source: FaultSource, answer: &Answer) {
        if let FaultSource::Step(step) = source
            && let Some(kept) = self.answers.get_mut(&step)
        {
            *kept = Some(answer.clone());
        }
    }
}

impl Director<'_> {
    /// Lets the drill go on until [`Self::end_drill_at`]. New steps will follow the first `written` ones. Call it before the run
    /// begins.
    pub(crate) fn hold(&mut self, written: u16) {
        let derived = self.steps.split_off(&written);
        self.steering.derived_count = derived.len();
        self.steps
            .extend((FIRST_DERIVED..).zip(derived.into_values()));
        self.steering.is_held = true;
        self.steering.next_step = written;
    }

    /// When the cluster had formed. The times of steps count from here.
    pub(crate) fn began_us(&self) -> Option<u64> {
        self.steering.start.map(|(began_us, _)| began_us)
    }

    /// When the drill would end by itself.
    pub(crate) const fn planned_end_us(&self) -> u64 {
        self.phase_until_us
    }

    /// All faults end at this time, and the cluster has to converge.
    pub(crate) fn end_drill_at(&mut self, at_us: u64) {
        if self.phase == Phase::Disturb {
            self.stop_us = self.stop_us.saturating_add(at_us);
            self.phase_until_us = at_us;
        }
        self.release();
    }

    pub(crate) const fn release(&mut self) {
        self.steering.is_held = false;
    }

    /// The time in the drill that a step would get if it were added next, with its jitter.
    pub(crate) fn draw_time_us(&self, step: &Step) -> Option<u64> {
        due_us(step, self.steering.next_step, &self.plan.streams)
    }

    /// Returns the number of the step. Its time must not have passed.
    pub(crate) fn add_step(&mut self, now_us: u64, step: Step) -> u16 {
        let (number, due_us) = (self.steering.next_step, self.draw_time_us(&step));
        self.steering.next_step += 1;
        self.steering.answers.insert(number, None);
        if let Some(due_us) = due_us {
            let began_us = self.began_us().unwrap_or(now_us);
            self.due.insert((began_us + due_us, Due::Fire(number)));
        } else if let Trigger::After {
            text,
            nth,
            delay_us,
        } = &step.trigger
        {
            self.watch_triggers(now_us);
            self.records_seen = self.recorder.borrow().len();
            self.triggers.push(PendingTrigger {
                step: number,
                text: text.to_lowercase(),
                left: self.mentions(text).map(|past| nth - past),
                delay_us: *delay_us,
            });
        }
        self.stop_us = self.stop_us.saturating_add(step.lasts_us.unwrap_or(0));
        self.steps.insert(number, step);
        number
    }

    /// How often the drill has had a text so far, as [`PendingTrigger::left`] counts it.
    pub(crate) fn mentions(&self, text: &str) -> [u32; 2] {
        let text = text.to_lowercase();
        let recorder = self.recorder.borrow();
        let first = self
            .steering
            .start
            .map_or(recorder.len(), |(_, first)| first);
        let mut counts = [0; 2];
        for record in recorder.records_from(first) {
            if let Some(line) = self.log_line(&record.event) {
                counts[line.source] += u32::from(line.has(&text));
            }
        }
        counts
    }

    /// Ends the fault of a step early, unless it waits for the reply to a command.
    pub(crate) fn end_step(&mut self, at_us: u64, step: u16) {
        self.due.insert((at_us, Due::End(FaultSource::Step(step))));
    }

    /// Whether [`Self::end_step`] would now do the same as a shorter `for`.
    pub(crate) fn can_end_early(&self, step: u16) -> bool {
        let ending = self.active.get(&FaultSource::Step(step));
        let fault = self.steps[&step].action.fault();
        matches!(ending, Some(Ending::Undo(_))) && fault.can_end_early(&self.scenario.deployment)
    }

    pub(crate) fn progress(&self, step: u16) -> Progress {
        let is_due = self.due.iter().any(|(_, due)| *due == Due::Fire(step));
        if is_due || self.triggers.iter().any(|waiting| waiting.step == step) {
            Progress::Planned
        } else if self.active.contains_key(&FaultSource::Step(step)) {
            Progress::Active
        } else {
            Progress::Over
        }
    }

    pub(crate) fn has_finished_waiting(&self, step: u16) -> bool {
        self.steering.waited.contains(&step)
    }

    pub(crate) fn take_answer(&mut self, step: u16) -> Option<Answer> {
        self.steering.answers.get_mut(&step)?.take()
    }

    /// The roles that a selector would find now. A look must not change those that the director remembers.
    pub(crate) fn present_roles(&self, world: &dyn World) -> Roles {
        let mut roles = self.roles.clone();
        roles.observe_all(world);
        roles
    }

    pub(crate) fn problem_in_words(&self, world: &dyn World) -> Option<String> {
        if let Some(node) = self.supervision.stopping() {
            return Some(format!(
                "{} is terminating",
                self.scenario.cluster.nodes[usize::from(node)].name
            ));
        }
        Some(self.find_problem(world)?.words(self as &dyn NodeNames))
    }

    /// From now on, the limits of the exam and the header of the log are those of this drill.
    pub(crate) fn describe_as(&mut self, whole: Scenario) {
        self.steering.whole = Some(whole);
    }

    /// The drill with the steps that were added, as far as they are known.
    pub(super) fn whole_drill(&self) -> &Scenario {
        self.steering.whole.as_ref().unwrap_or(self.scenario)
    }

    pub(crate) const fn take_whole_drill(&mut self) -> Option<Scenario> {
        self.steering.whole.take()
    }

    /// Gives the derived steps the numbers that they have in the whole drill.
    pub(crate) fn renumber(&self, records: &mut [Record]) {
        let derived = self.steering.derived_count;
        if derived == 0 {
            return;
        }
        let first = (self.whole_drill().steps.len() - derived) as u16;
        for record in records {
            if let Event::FaultBegan { step, .. }
            | Event::FaultEnded { step }
            | Event::FaultMissed { step, .. } = &mut record.event
                && *step >= FIRST_DERIVED
            {
                *step = *step - FIRST_DERIVED + first;
            }
        }
    }
}
