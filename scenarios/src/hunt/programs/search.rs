//! Runs the regressions and then the drills of a hunt.

use std::collections::BTreeSet;
use std::path::Path;

use redrill_reports::summary::RunSummary;
use redrill_sim::in_parallel;
use toml::Table;

use super::moments::Moments;
use super::tactics::{Tactic, time};
use super::{
    ProgramFailure, ProgramHunt, ProgramHunted, doubt_of, problem_of, programs_of, seed_of_drill,
};
use crate::builder::Drill;
use crate::hunt::case::Case;
use crate::hunt::regressions::{self, Regression, RegressionsError};
use crate::hunt::{Coverage, Tolerated};

/// A program that was changed takes another path with the same seed, so a regression runs with this many.
const REGRESSION_SEEDS: u64 = 3;

/// The drills of a test suite last this much longer than it took.
const AFTER_SUITE_MS: u64 = 5_000;

/// Why a hunt could not search.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ProgramHuntError {
    #[error("the drill has no client of yours. Add one with .client(...)")]
    NoProgram,
    /// The file of regressions cannot be read or written.
    #[error("{0}")]
    Regressions(String),
    /// The drill does not run even without further faults.
    #[error("{0}")]
    Run(String),
}

impl From<RegressionsError> for ProgramHuntError {
    fn from(error: RegressionsError) -> Self {
        Self::Regressions(error.to_string())
    }
}

impl Drill {
    /// Searches for faults with which the clients of [`Drill::client`] fail, as `redrill hunt --client` does. It tries
    /// this number of drills. The smallest drill of each failure is added to the file of `regressions`, whose drills for
    /// these clients run first.
    ///
    /// # Errors
    /// [`ProgramHuntError`] if the drill cannot run, or the file cannot be used.
    pub fn hunt(
        &self,
        drills: u64,
        regressions: impl AsRef<Path>,
    ) -> Result<ProgramHunted, ProgramHuntError> {
        let (hunt, file) = (ProgramHunt::new(self.clone()), regressions.as_ref());
        let regressions = regressions::read(file)?;
        let mut found = hunt.search(&mut (0..drills), &regressions, &|| false, &|_| true)?;
        for failure in &mut found.failures {
            hunt.shrink(failure, &|| false);
            hunt.keep(failure, file)?;
        }
        if let Some(failure) = found.failures.first() {
            let case = &failure.shrunk.case;
            let drill = hunt.drill_of(case, file).ok();
            found.report = drill.and_then(|drill| drill.write_report(case.seed));
        }
        Ok(found)
    }
}

impl ProgramHunt {
    /// Runs the drills with these ascending numbers, as long as `wants_more` is true for the result so far. The same drills
    /// give the same result on any number of threads. Its failures are not shrunk yet.
    ///
    /// # Errors
    /// [`ProgramHuntError`] if the drill of the hunt cannot run.
    pub fn search(
        &self,
        numbers: &mut dyn Iterator<Item = u64>,
        regressions: &[Regression],
        is_stopped: &dyn Fn() -> bool,
        wants_more: &dyn Fn(&ProgramHunted) -> bool,
    ) -> Result<ProgramHunted, ProgramHuntError> {
        let programs = self.programs();
        if programs.is_empty() {
            return Err(ProgramHuntError::NoProgram);
        }
        let own = regressions
            .iter()
            .filter(|regression| regression.programs == programs);
        let mut search = Search {
            hunt: self,
            plain: None,
            regressions: own.cloned().collect(),
            found: ProgramHunted::new(self.drill.scenario()),
        };
        let others = regressions.iter().map(|regression| &regression.programs);
        let others =
            BTreeSet::from_iter(others.filter(|names| !names.is_empty() && **names != programs));
        search
            .found
            .not_repeated
            .extend(others.into_iter().map(|names| {
                format!("it has programs = {names:?}, but those of this hunt are {programs:?}.")
            }));
        for index in (0..search.regressions.len()).take_while(|_| !is_stopped()) {
            search.repeat(index);
        }
        let jobs = self
            .drill
            .threads()
            .map_err(|error| ProgramHuntError::Run(error.to_string()))?;
        let mut numbers = numbers.peekable();
        let goes_on = |search: &Search<'_>| !is_stopped() && wants_more(&search.found);
        while goes_on(&search)
            && let Some(&first) = numbers.peek()
            && let Some(moments) = search.watch(first)?
        {
            let has_same_seed = |number: &u64| seed_of_drill(*number) == seed_of_drill(first);
            // The run without faults may have used up the time, and is worth at least one drill.
            let is_first = |search: &Search<'_>| search.found.hunted.runs == 0 && !is_stopped();
            while numbers.peek().is_some_and(has_same_seed)
                && (goes_on(&search) || is_first(&search))
            {
                let next = std::iter::from_fn(|| numbers.next_if(has_same_seed));
                search.run_drills(&next.take(jobs.max(1)).collect::<Vec<_>>(), &moments)?;
            }
        }
        Ok(search.found)
    }

    /// Adds a new failure to a file of regressions. One without a fault needs none: each hunt begins with that run.
    ///
    /// # Errors
    /// [`RegressionsError`] if the file cannot be read or written.
    pub fn keep(&self, failure: &ProgramFailure, file: &Path) -> Result<(), RegressionsError> {
        if failure.is_kept || !failure.needs_fault() {
            return Ok(());
        }
        let regression = Regression {
            programs: self.programs(),
            fault: failure.fault,
            ..Regression::of(&failure.shrunk)
        };
        regression.append_to(file)
    }
}

struct Search<'a> {
    hunt: &'a ProgramHunt,
    /// The drill without further faults, once we know how long it must be.
    plain: Option<Table>,
    /// Those for the programs of the hunt.
    regressions: Vec<Regression>,
    found: ProgramHunted,
}

impl Search<'_> {
    /// Runs the drill without further faults, with the seed of the drill with this number. `None` if that already ends
    /// the hunt.
    fn watch(&mut self, number: u64) -> Result<Option<Moments>, ProgramHuntError> {
        let (case, run, moments) = self.run_plain(seed_of_drill(number))?;
        for kind in moments.names_of_kinds() {
            self.found.pairs.learn(kind, self.hunt.drill.scenario());
        }
        self.found.not_checked = programs_of(&run)
            .flat_map(|program| program.not_checked.clone())
            .collect();
        self.found.succeeded = programs_of(&run)
            .map(|program| (program.name.clone(), program.succeeded))
            .collect();
        let failures = self.hunt.failures(&case, &run);
        let goes_on = if failures.is_empty() {
            self.found.unjudged = problem_of(&run).cloned();
            self.found.unjudged.is_none()
        } else {
            self.add_first_new(failures, Some(number), &[])
        };
        Ok(goes_on.then_some(moments))
    }

    /// If the first run is too short for a test suite, all drills get the time that it needs.
    fn run_plain(&mut self, seed: u64) -> Result<(Case, RunSummary, Moments), ProgramHuntError> {
        let hunt = self.hunt;
        let run = |drill: &Table| {
            let case = Case {
                drill: drill.clone(),
                seed,
            };
            let watched = hunt.run_and_watch(&case, Moments::of);
            let (run, moments) = watched.map_err(ProgramHuntError::Run)?;
            Ok((case, run, moments))
        };
        if let Some(plain) = &self.plain {
            return run(plain);
        }
        let plain = self.plain.insert(hunt.base.clone());
        let (case, first, moments) = run(plain)?;
        let Some(end_ms) = moments.unreached_end_ms else {
            return Ok((case, first, moments));
        };
        let duration_ms = (end_ms + AFTER_SUITE_MS).next_multiple_of(1000);
        plain.insert("duration".into(), time(duration_ms));
        run(plain)
    }

    fn run_drills(&mut self, numbers: &[u64], moments: &Moments) -> Result<(), ProgramHuntError> {
        let hunt = self.hunt;
        let cases: Vec<_> = numbers
            .iter()
            .map(|number| hunt.case(*number, moments))
            .collect();
        let runs = in_parallel(cases.len(), cases.len(), |index| {
            hunt.run_and_watch(&cases[index].case, Coverage::of)
        });
        let runs = runs.map_err(|error| ProgramHuntError::Run(error.to_string()))?;
        for (aimed, run) in cases.into_iter().zip(runs) {
            if let Ok((_, coverage)) = &run {
                self.found.hunted.coverage.merge(coverage);
            }
            let run = run.map(|(run, _)| run);
            let failures = run
                .as_ref()
                .map_or_else(|_| Vec::new(), |run| hunt.failures(&aimed.case, run));
            let doubt = match &run {
                Ok(run) => doubt_of(run),
                Err(why) => Some(why.clone()),
            };
            self.found.count(
                &aimed,
                run.ok().as_ref(),
                doubt.filter(|_| failures.is_empty()),
            );
            self.add_first_new(failures, Some(aimed.number), &aimed.tactics);
        }
        Ok(())
    }

    fn repeat(&mut self, index: usize) {
        let Regression {
            case: first, fault, ..
        } = self.regressions[index].clone();
        for case in first.with_next_seeds(0..REGRESSION_SEEDS) {
            let run = self.hunt.run(&case);
            let mut failures = run
                .as_ref()
                .map_or_else(|_| Vec::new(), |run| self.hunt.failures(&case, run));
            for failure in &mut failures {
                let alarm = &failure.shrunk.alarm;
                self.regressions[index].learn(alarm);
                let mut entries = self.regressions.iter();
                failure.is_kept = entries.any(|entry| entry.fault == fault && entry.names(alarm));
            }
            if !failures.is_empty() {
                self.add_first_new(failures, None, fault.as_slice());
                return;
            }
            let doubt = run.map_or_else(Some, |run| doubt_of(&run));
            if let Some(why) = doubt.filter(|_| case.seed == first.seed) {
                let entry = &self.regressions[index];
                let id = entry.alarm.as_ref().unwrap_or(&entry.found);
                let why = why.trim_end_matches('.');
                return self
                    .found
                    .not_repeated
                    .push(format!("{why}. Its entry has {id:?}."));
            }
        }
        self.found.passed_regressions += 1;
    }

    /// Returns whether the user has accepted all failures of a run. Those after the first new one may be its effects.
    fn add_first_new(
        &mut self,
        failures: Vec<ProgramFailure>,
        number: Option<u64>,
        faults: &[Tactic],
    ) -> bool {
        let mut failures = failures.into_iter();
        failures.all(|failure| self.add(failure, number, faults))
    }

    /// Returns whether the user has accepted it. `faults` are those that the hunt has added: each can be the cause.
    fn add(&mut self, mut failure: ProgramFailure, number: Option<u64>, faults: &[Tactic]) -> bool {
        let alarm = &failure.shrunk.alarm;
        let applies = |fault: Option<Tactic>| fault.is_none_or(|fault| faults.contains(&fault));
        let mut regressions = self
            .regressions
            .iter()
            .filter(|regression| applies(regression.fault));
        if let Some(why) = regressions.find_map(|regression| regression.excuse_for(alarm)) {
            let seeds = number.into_iter().collect();
            Tolerated {
                alarm: alarm.clone(),
                why,
                seeds,
            }
            .add_to(&mut self.found.tolerated);
            return true;
        }
        let mut earlier = self.found.failures.iter();
        if !earlier.any(|earlier| earlier.shrunk.alarm.is_same(alarm) && applies(earlier.fault)) {
            failure.number = number;
            failure.fault = faults.first().copied();
            self.found.add_failure(failure);
        }
        false
    }
}
