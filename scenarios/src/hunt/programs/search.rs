//! Runs the regressions and then the drills of a hunt.

use std::collections::BTreeSet;
use std::path::Path;

use redrill_reports::summary::RunSummary;
use redrill_sim::in_parallel;
use toml::Table;

use super::moments::Moments;
use super::tactics::{Tactic, time};
use super::targets::Targets;
use super::{ProgramFailure, ProgramHunt, ProgramHunted, problem_of, programs_of, seed_of_drill};
use crate::builder::{Drill, warnings};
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
    #[error("the drill has no client of yours. Add one with .program(...) or .client(...)")]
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
    /// Searches for faults with which the code of [`Drill::program`] or [`Drill::client`] fails, as
    /// `redrill hunt --client` does. It tries
    /// this number of drills. The smallest drill of each failure is added to the file of `regressions`, whose drills for
    /// these clients run first.
    ///
    /// ```no_run
    /// # use redrill::*;
    /// # let drill = Drill::parse("duration = '1s'")?;
    /// # mod shop { pub fn run(_: &str) {} }
    /// let drill = drill.program("shop", |cluster| shop::run(cluster.url()));
    /// drill.hunt(26, "regressions.toml")?.assert_valid();
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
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
        let mut found = hunt.search(
            &mut (0..drills),
            &regressions,
            &|| false,
            &|_| true,
            &|_| (),
        )?;
        for failure in &mut found.failures {
            hunt.shrink(failure, &|| false);
            hunt.keep(failure, file)?;
        }
        if let Some(failure) = found.failures.first() {
            let case = &failure.shrunk.case;
            let drill = hunt.drill_of(case, file).ok();
            found.report = drill.and_then(|drill| drill.write_report(case.seed));
        }
        let not_applied = super::limits::not_applied(self.scenario());
        found
            .repetitions()
            .chain(not_applied)
            .for_each(|words| warnings::show(&words));
        if let Ok(Some(reason)) = self.why_real_time() {
            warnings::show(
                &(reason.note() + " Code that still ran when its drill was over gave no verdict."),
            );
        }
        Ok(found)
    }
}

impl ProgramHunt {
    /// Runs the drills with these ascending numbers, as long as `wants_more` is true for the result so far. The same drills
    /// give the same result on any number of threads. Its failures are not shrunk yet, and `on_failure` gets each at once.
    ///
    /// # Errors
    /// [`ProgramHuntError`] if the drill of the hunt cannot run.
    pub fn search(
        &self,
        numbers: &mut dyn Iterator<Item = u64>,
        regressions: &[Regression],
        is_stopped: &dyn Fn() -> bool,
        wants_more: &dyn Fn(&ProgramHunted) -> bool,
        on_failure: &dyn Fn(&ProgramFailure),
    ) -> Result<ProgramHunted, ProgramHuntError> {
        if self.programs().is_empty() {
            return Err(ProgramHuntError::NoProgram);
        }
        self.drill
            .check_client_names()
            .map_err(|error| ProgramHuntError::Run(error.to_string()))?;
        let mut search = Search::new(self, regressions, on_failure);
        for index in (0..search.regressions.len()).take_while(|_| !is_stopped()) {
            search.repeat(index);
        }
        let jobs = self
            .drill
            .threads()
            .map_err(|error| ProgramHuntError::Run(error.to_string()))?;
        let mut numbers = numbers.peekable();
        let goes_on = |search: &Search<'_>| !is_stopped() && wants_more(&search.found);
        if !goes_on(&search) || numbers.peek().is_none() {
            return Ok(search.found);
        }
        let first = self.run_first()?;
        // The runs without faults may use up the time, and are worth at least one drill.
        let goes_on =
            |search: &Search<'_>| goes_on(search) || search.found.hunted.runs == 0 && !is_stopped();
        while goes_on(&search)
            && let Some(&number) = numbers.peek()
        {
            let seed = seed_of_drill(number);
            let own = match seed {
                0 => &first,
                _ => &self.run_plain(first.case.drill.clone(), seed, Some(&first.moments))?,
            };
            let targets = Targets::new(&first.moments, &own.moments);
            if !search.watch(number, own, &targets) {
                break;
            }
            let has_same_seed = |number: &u64| seed_of_drill(*number) == seed;
            while numbers.peek().is_some_and(has_same_seed) && goes_on(&search) {
                let next = std::iter::from_fn(|| numbers.next_if(has_same_seed));
                search.run_drills(&next.take(jobs.max(1)).collect::<Vec<_>>(), &targets)?;
            }
        }
        Ok(search.found)
    }

    /// If the first run is too short for a test suite, all drills get the time that it needs.
    fn run_first(&self) -> Result<PlainRun, ProgramHuntError> {
        let first = self.run_plain(self.base.clone(), 0, None)?;
        let Some(end_ms) = first.moments.unreached_end_ms else {
            return Ok(first);
        };
        let duration_ms = (end_ms + AFTER_SUITE_MS).next_multiple_of(1000);
        let mut drill = first.case.drill;
        drill.insert("duration".into(), time(duration_ms));
        self.run_plain(drill, 0, None)
    }

    fn run_plain(
        &self,
        drill: Table,
        seed: u64,
        first: Option<&Moments>,
    ) -> Result<PlainRun, ProgramHuntError> {
        let case = Case { drill, seed };
        let watched = self.run_and_watch(&case, |trace| Moments::of(trace, first));
        let (run, moments) = watched.map_err(ProgramHuntError::Run)?;
        Ok(PlainRun { case, run, moments })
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

/// A run of the drill without further faults.
struct PlainRun {
    case: Case,
    run: RunSummary,
    moments: Moments,
}

struct Search<'a> {
    hunt: &'a ProgramHunt,
    /// Those for the programs of the hunt.
    regressions: Vec<Regression>,
    found: ProgramHunted,
    on_failure: &'a dyn Fn(&ProgramFailure),
}

impl<'a> Search<'a> {
    fn new(
        hunt: &'a ProgramHunt,
        regressions: &[Regression],
        on_failure: &'a dyn Fn(&ProgramFailure),
    ) -> Self {
        let programs = hunt.programs();
        let own = regressions
            .iter()
            .filter(|regression| regression.programs == programs);
        let mut search = Self {
            hunt,
            regressions: own.cloned().collect(),
            found: ProgramHunted::new(hunt.drill.scenario()),
            on_failure,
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
        search
    }

    /// Takes the run with the seed of the drill with this number, and returns whether the hunt can go on.
    fn watch(&mut self, number: u64, plain: &PlainRun, targets: &Targets<'_>) -> bool {
        let PlainRun { case, run, .. } = plain;
        for target in &targets.all {
            self.found
                .pairs
                .learn(&target.kind.to_string(), self.hunt.drill.scenario());
        }
        self.found.add_not_checked(run);
        self.found.succeeded = programs_of(run)
            .map(|program| (program.name.clone(), program.succeeded))
            .collect();
        let failures = self.hunt.failures(case, run);
        if failures.is_empty() {
            self.found.unjudged = problem_of(run).cloned();
            self.found.unjudged.is_none()
        } else {
            self.add_first_new(failures, Some(number), &[])
        }
    }

    fn run_drills(
        &mut self,
        numbers: &[u64],
        targets: &Targets<'_>,
    ) -> Result<(), ProgramHuntError> {
        let hunt = self.hunt;
        let cases: Vec<_> = numbers
            .iter()
            .map(|number| hunt.case(*number, targets))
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
                Ok(run) => hunt.doubt_of(run),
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
            let doubt = run.map_or_else(Some, |run| self.hunt.doubt_of(&run));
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
            (self.on_failure)(&failure);
            self.found.add_failure(failure);
        }
        false
    }
}
