//! Steps that have no time of their own: those that follow a step of unknown length, those that bring the cluster into
//! the state in which a drill begins, and the repair after it.
//!
//! A person types the next command when the last one has returned. Fixed times cannot say that, because the
//! length of a full sync is unknown before the run.

use super::fault::Settling;
use super::{Director, Due};
use crate::director::world::World;
use crate::log::trace::Phase;
use crate::scenario::{Step, StepAction, Trigger};

/// The steps with [`Trigger::Before`].
#[derive(Debug)]
pub(super) enum Prelude {
    NotBegun,
    Running,
    /// They are done, and the cluster reacts to them.
    Settling(Box<Settling>),
}

impl Director<'_> {
    /// Begins the prelude in a cluster that has formed. Returns false if the drill has none.
    pub(super) fn begin_prelude(&mut self, now_us: u64) -> bool {
        let Some(first) = self.next_of_prelude(0) else {
            return false;
        };
        self.due.insert((now_us, Due::Fire(first)));
        (self.prelude, self.phase_until_us) = (Prelude::Running, u64::MAX);
        let saves_us = 2 * self
            .scenario
            .config
            .data_speed
            .copy_time_us(self.scenario.cold_bytes);
        self.stop_us = self
            .stop_us
            .saturating_add(saves_us + Settling::longest_us(self.scenario));
        true
    }

    fn next_of_prelude(&self, from: u16) -> Option<u16> {
        let mut later = self.steps.range(from..);
        let (number, _) = later.find(|(_, step)| step.trigger == Trigger::Before)?;
        Some(*number)
    }

    pub(super) fn prelude_is_over(&mut self, now_us: u64, world: &dyn World) -> bool {
        let Prelude::Settling(mut settling) =
            std::mem::replace(&mut self.prelude, Prelude::Running)
        else {
            return false;
        };
        let is_harmless = |step: &Step| matches!(step.action, StepAction::Preload { .. });
        let mut steps = self
            .steps
            .values()
            .filter(|it| it.trigger == Trigger::Before);
        let is_over = steps.all(is_harmless) || settling.is_over(self, now_us, world);
        self.prelude = Prelude::Settling(settling);
        is_over
    }

    /// A step has done what the next one has to wait for, see [`StepAction::is_task`].
    pub(super) fn step_is_done(&mut self, now_us: u64, index: u16) {
        if matches!(self.steps[&index].action, StepAction::Wait {}) {
            self.steering.waited.insert(index);
        }
        let next = self.steps.get(&(index + 1));
        if self.steps[&index].trigger == Trigger::Before {
            match self.next_of_prelude(index + 1) {
                Some(next) => drop(self.due.insert((now_us, Due::Fire(next)))),
                None => self.prelude = Prelude::Settling(Box::new(Settling::new(now_us))),
            }
        } else if let Some(Trigger::Then { delay_us }) = next.map(|step| &step.trigger) {
            if self.phase == Phase::Disturb || self.is_repairing {
                self.due.insert((now_us + delay_us, Due::Fire(index + 1)));
            } else {
                self.miss_next_steps(now_us, index);
            }
        } else if self.is_last_wait(index) && (self.phase == Phase::Disturb || self.is_repairing) {
            self.phase_until_us = self.phase_until_us.min(now_us);
        }
    }

    /// The drill has ended before this step did. Records the first required step that waited for it.
    pub(super) fn miss_next_steps(&self, now_us: u64, index: u16) {
        let required = (self.steps.range(index + 1..))
            .take_while(|(_, step)| matches!(step.trigger, Trigger::Then { .. }))
            .find(|(_, step)| !step.optional);
        if let Some((next, _)) = required {
            let why = format!("the drill ended before step {} was done", index + 1);
            self.missed(now_us, *next, why);
        }
    }

    /// Whether a step is a `wait` with which the drill or its repair ends.
    fn is_last_wait(&self, index: u16) -> bool {
        let step = &self.steps[&index];
        let mut later = (self.steps.range(index + 1..))
            .map(|(_, step)| step)
            .take_while(|it| !matches!(it.trigger, Trigger::Repair { .. }));
        matches!(step.action, StepAction::Wait {})
            && !self.steering.has_added(index)
            && later.all(|it| it.trigger == Trigger::Before)
    }

    /// Begins the repair, if the scenario has one for this moment that has not begun. The phase lasts until it is over.
    pub(super) fn begin_repair(&mut self, now_us: u64, is_healed: bool, world: &dyn World) -> bool {
        let repair = self.steps.iter().find_map(|(&index, step)| {
            let Trigger::Repair {
                after_healing,
                within_us,
            } = step.trigger
            else {
                return None;
            };
            (after_healing == is_healed).then_some((index, within_us))
        });
        let Some((first, within_us)) = repair.filter(|_| !self.is_repairing) else {
            return false;
        };
        self.gone
            .extend((0..self.hosts.nodes).filter(|node| !world.runs(*node)));
        self.triggers.clear();
        self.due.retain(|it| matches!(it.1, Due::Tick(_)));
        self.due.insert((now_us, Due::Fire(first)));
        (self.is_repairing, self.phase_until_us) = (true, now_us + within_us);
        self.stop_us = self.stop_us.saturating_add(within_us);
        true
    }
}
