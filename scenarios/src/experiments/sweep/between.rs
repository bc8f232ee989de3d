//! Adds node-timeouts to redrill's own grid, as long as the answer may lie between two of them.
//!
//! Which values are added depends on the seeds and the objectives, and these can change between two sweeps in one folder. So
//! the journal identifies an added configuration by a number that follows from its value, beyond those of the grid.

use std::sync::atomic::{AtomicBool, Ordering};

use redrill_reports::summary::RunSummary;
use redrill_reports::sweep::{Between, NODE_TIMEOUT, Sweep as SweepResult};

use super::journal::{Finished, JournalError};
use super::plan::{Sweep, configurations};
use super::runner::SweepError;

/// Halving a step of redrill's grids three times leaves less than a tenth. More are for sweeps with a second axis.
const MAX_ADDED: usize = 6;

#[doc(hidden)]
impl Sweep {
    /// Continues after this sweep gave `result`. If its node-timeouts are those of the library or the default for records, and
    /// [the answer may lie between two](SweepResult::between), it runs further ones there, in rounds if the sweep is
    /// [for rounds](Self::for_rounds). `adding` gets each before its runs begin. `None` if `stop` was set.
    ///
    /// # Errors
    /// See [`Self::run`].
    pub fn run_between(
        &self,
        mut result: SweepResult,
        finished: &Finished,
        stop: &AtomicBool,
        adding: impl Fn(Between),
        each: impl Fn(usize, &RunSummary) -> Result<(), JournalError> + Sync,
    ) -> Result<Option<SweepResult>, SweepError> {
        // The parts of a sweep would add different values.
        if !self.has_own_grid || !self.shard.is_whole() || !Self::can_continue(finished) {
            return Ok(Some(result));
        }
        let (mut finer, mut finished) = (self.clone(), finished.clone());
        for _ in 0..MAX_ADDED {
            let Some(between) = result.between() else {
                break;
            };
            finished.extend(runs_by_number(&result, &self.numbers_of(&finer)));
            let Some(next) = finer.with_timeout(between.middle_ms) else {
                break;
            };
            finer = next;
            adding(between);
            let numbers = self.numbers_of(&finer);
            let each = |index: usize, run: &RunSummary| each(numbers[index], run);
            match finer.run_all(runs_by_index(&finished, &numbers), stop, each)? {
                Some(next) => result = next,
                None => return Ok(None),
            }
        }
        Ok(Some(result))
    }

    fn run_all(
        &self,
        mut finished: Finished,
        stop: &AtomicBool,
        each: impl Fn(usize, &RunSummary) -> Result<(), JournalError> + Sync,
    ) -> Result<Option<SweepResult>, SweepError> {
        if self.is_for_rounds() {
            return self.run_in_rounds(&mut finished, stop, |_| (), each);
        }
        let result = self.run_until(&finished, stop, each)?;
        Ok((!stop.load(Ordering::Relaxed)).then_some(result))
    }

    fn timeout_axis(&self) -> Option<usize> {
        self.axes.iter().position(|it| it.path == NODE_TIMEOUT)
    }

    /// `None` if the drill is invalid with this value.
    fn with_timeout(&self, timeout_ms: u64) -> Option<Self> {
        let mut finer = self.clone();
        finer.axes[self.timeout_axis()?].insert(timeout_ms);
        let load = |set: &[String]| self.servers.parse(&self.file, set);
        finer.configurations = configurations(&finer.axes, &self.base, &self.fixed, &load).ok()?;
        Some(finer)
    }

    /// For each configuration of a finer sweep, its number in the journal of this one.
    fn numbers_of(&self, finer: &Self) -> Vec<usize> {
        let own = &self.configurations;
        let axis = self.timeout_axis();
        let numbers = finer.configurations.iter().map(|planned| {
            own.iter()
                .position(|it| it.set == planned.set)
                .unwrap_or_else(|| {
                    let mut with_first_timeout = planned.value_indexes.clone();
                    if let Some(axis) = axis {
                        with_first_timeout[axis] = 0;
                    }
                    let line = own
                        .iter()
                        .position(|it| it.value_indexes == with_first_timeout);
                    let timeout_ms = planned.scenario.config.cluster_node_timeout_ms;
                    timeout_ms.unsigned_abs() as usize * own.len() + line.unwrap_or(0)
                })
        });
        numbers.collect()
    }
}

fn runs_by_number(result: &SweepResult, numbers: &[usize]) -> Finished {
    let configurations = result.data.configurations.iter().zip(numbers);
    configurations
        .flat_map(|(it, number)| it.runs.iter().map(|run| ((*number, run.seed), run.clone())))
        .collect()
}

fn runs_by_index(finished: &Finished, numbers: &[usize]) -> Finished {
    let runs = numbers.iter().enumerate().flat_map(|(index, number)| {
        let runs = finished.range((*number, 0)..=(*number, u64::MAX));
        runs.map(move |((_, seed), run)| ((index, *seed), run.clone()))
    });
    runs.collect()
}
