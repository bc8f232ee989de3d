//! Gives seeds to the configurations on which the advice depends, and no more to the others.
//!
//! All configurations begin with a few seeds. Then the cheapest one that may meet the objectives gets twice as many, until
//! it is settled. The rounds depend only on the results of these seeds, not on threads or on what a journal has besides.
//!
//! Who looks at an interval several times will see it miss more often. To call an objective met by mistake is the worse error.
//! So a configuration that meets its objectives stops before the planned number of seeds only if its intervals are well away
//! from the limits, and one that misses an objective stops at once. It gets more than planned only if its result is still open.
//!
//! A 99th percentile needs hundreds of real failures, and a yearly rate far fewer seeds. So once the objectives for rates are
//! settled, further seeds leave out the short runs that count what the weather does.

use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};

use redrill_reports::summary::RunSummary;
use redrill_reports::sweep::{Goal, GoalStatistic, Judgement, Sweep as SweepResult};

use super::journal::{Finished, JournalError};
use super::plan::Sweep;
use super::runner::{SweepError, Wanted};

const FIRST_SEEDS: u64 = 20;

/// How many times the planned seeds an open configuration can get.
const OVERTIME: u64 = 4;

/// An interval is well away from a limit if this factor is between them.
const MARGIN: f64 = 1.2;

/// One of so many configurations gets more seeds in a round.
const SHARE: usize = 8;

/// How many of the first seeds a configuration runs.
#[derive(Clone, Copy)]
struct Count {
    seeds: u64,
    with_weather: u64,
}

/// The numbers of seeds at which rounds end.
#[derive(Clone, Copy)]
struct Budget {
    planned: u64,
    most: u64,
}

impl Budget {
    fn doubled(self, seeds: u64) -> u64 {
        let next = if seeds < self.planned {
            self.planned
        } else {
            self.most
        };
        (2 * seeds).min(next)
    }
}

#[doc(hidden)]
impl Sweep {
    /// The same sweep for [`Self::run_in_rounds`]; `None` if it has no objectives, if its options name seeds or a part, or if
    /// it has few seeds anyway.
    #[must_use]
    pub fn for_rounds(&self) -> Option<Self> {
        let planned = self.planned_seeds.as_ref()?;
        let is_worth_it = !self.goals.is_empty() && planned.end - planned.start > FIRST_SEEDS;
        is_worth_it.then(|| Self {
            seeds: overtime(planned),
            ..self.clone()
        })
    }

    pub(super) fn is_for_rounds(&self) -> bool {
        self.planned_seeds
            .as_ref()
            .is_some_and(|it| self.seeds.end == overtime(it).end)
    }

    /// Like [`Self::run_until`], but a configuration runs only the first seeds, as many as the advice needs. `round` gets the
    /// number of runs before they begin. `None` if `stop` was set.
    ///
    /// # Errors
    /// See [`Self::run`].
    pub fn run_in_rounds(
        &self,
        finished: &mut Finished,
        stop: &AtomicBool,
        round: impl Fn(usize),
        each: impl Fn(usize, &RunSummary) -> Result<(), JournalError> + Sync,
    ) -> Result<Option<SweepResult>, SweepError> {
        let (first, most) = (self.seeds.start, self.seed_count());
        let planned = self.planned_seeds.as_ref();
        let planned = planned.map_or(most, |seeds| seeds.end - seeds.start);
        let budget = Budget { planned, most };
        let at_first = Count {
            seeds: FIRST_SEEDS.min(most),
            with_weather: FIRST_SEEDS.min(most),
        };
        let mut counts = vec![at_first; self.configurations.len()];
        loop {
            let wanted: Vec<Vec<Wanted>> = (counts.iter().enumerate())
                .map(|(configuration, count)| count.runs(configuration, first))
                .collect();
            let mut missing = wanted.concat();
            missing.retain(|run| !self.has(finished, *run));
            missing.sort_unstable();
            if !missing.is_empty() && !Self::can_continue(finished) {
                return Err(SweepError::OtherSimulation {
                    missing: missing.len(),
                });
            }
            round(missing.len());
            finished.extend(self.make(&missing, stop, &each)?);
            if stop.load(Ordering::Relaxed) {
                return Ok(None);
            }
            let longest = counts.iter().map(|count| count.seeds).max().unwrap_or(0);
            let runs = wanted.iter().map(|runs| only(runs, finished)).collect();
            let result = SweepResult::new(self.data((first..first + longest).collect(), runs));
            let open = open(&result, &counts, budget);
            if open.is_empty() {
                return Ok(Some(result));
            }
            for (index, count) in open {
                counts[index] = count;
            }
        }
    }
}

impl Count {
    fn runs(self, configuration: usize, first: u64) -> Vec<Wanted> {
        let runs = (0..self.seeds).map(|number| Wanted {
            seed: first + number,
            configuration,
            with_weather: number < self.with_weather,
        });
        runs.collect()
    }
}

/// The wanted runs, without what the journal has besides.
fn only(wanted: &[Wanted], finished: &Finished) -> Vec<RunSummary> {
    let runs = wanted.iter().filter_map(|wanted| {
        let mut run = finished.get(&(wanted.configuration, wanted.seed))?.clone();
        run.weather_runs.retain(|_| wanted.with_weather);
        if let Some(measures) = &mut run.measures {
            measures
                .weather_after_drift
                .take_if(|_| !wanted.with_weather);
        }
        Some(run)
    });
    runs.collect()
}

/// The planned seeds, and those that an open configuration can get beyond them.
fn overtime(&Range { start, end }: &Range<u64>) -> Range<u64> {
    start..start.saturating_add((end - start).saturating_mul(OVERTIME))
}

/// The configurations that get more seeds, and how many they have then.
fn open(sweep: &SweepResult, counts: &[Count], budget: Budget) -> Vec<(usize, Count)> {
    let advice = &sweep.advice;
    let cost = |index: usize| sweep.total(index).map_or(0.0, |it| it.estimate);
    let matters = |index: &usize| {
        let may_win = |chosen| *index == chosen || cost(*index) < cost(chosen);
        advice.not_tested.is_empty() && advice.chosen.is_none_or(may_win)
    };
    let mut open: Vec<(usize, Count)> = (0..counts.len())
        .filter(matters)
        .filter_map(|index| Some((index, more(sweep, index, counts[index], budget)?)))
        .collect();
    open.sort_by(|(one, _), (other, _)| cost(*one).total_cmp(&cost(*other)));
    open.truncate(counts.len().div_ceil(SHARE));
    open
}

/// `None` if the configuration is settled.
fn more(sweep: &SweepResult, index: usize, count: Count, budget: Budget) -> Option<Count> {
    let (data, advice) = (&sweep.data, &sweep.advice);
    let needs_record = advice.record.is_some() && advice.more_runs(index).is_none();
    if advice.judgement(index) == Some(Judgement::Missed) || needs_record {
        return None;
    }
    let is_rate = |goal: &Goal| goal.statistic == GoalStatistic::PerDay;
    let (mut next, mut has_hope) = (count, true);
    let mut is_open = false;
    for (goal, judged) in data.goals.iter().zip(&advice.judged[index]) {
        let seeds = if is_rate(goal) {
            count.with_weather
        } else {
            count.seeds
        };
        let is_met = judged.judgement == Judgement::Met;
        let is_clear = judged.high.is_some_and(|high| high * MARGIN <= goal.bound);
        let is_hopeless = !is_met
            && judged
                .more_runs
                .is_none_or(|more| more > budget.most - seeds);
        if seeds >= budget.planned && is_hopeless || seeds == budget.most && !is_met {
            has_hope = false;
        } else if !is_met || !is_clear && seeds < budget.planned {
            is_open = true;
            next.seeds = next.seeds.max(budget.doubled(seeds));
            if is_rate(goal) {
                next.with_weather = budget.doubled(seeds);
            }
        }
    }
    (is_open && has_hope).then_some(next)
}
