//! Runs the regressions and then the drills of a hunt, until a program fails.

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};

use redrill_reports::measures::programs::headline;
use redrill_reports::summary::RunSummary;
use redrill_reports::text::{TERMINAL_WIDTH, counted, wrapped};
use redrill_sim::in_parallel;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::moments::Moments;
use super::{ProgramFailure, ProgramHunt, doubt_of, problem_of, seed_of_drill};
use crate::builder::Drill;
use crate::hunt::alarm::pattern;
use crate::hunt::case::Case;
use crate::hunt::regressions::{self, Regression, RegressionsError};
use crate::hunt::{Group, Hunted, Reason};

/// A program that was changed takes another path with the same seed, so a regression runs with this many.
const REGRESSION_SEEDS: u64 = 3;

/// The result of [`Drill::hunt`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct ProgramHunted {
    #[doc(hidden)]
    pub hunted: Hunted,
    #[doc(hidden)]
    pub failure: Option<ProgramFailure>,
    /// The first drill of each reason why runs proved nothing.
    #[doc(hidden)]
    pub inconclusive: BTreeMap<u64, Case>,
    /// The report of the failure, if it could be written.
    pub report: Option<PathBuf>,
    /// Why the programs cannot be judged even without further faults, with their last output.
    unjudged: Option<String>,
    /// What the runs cannot show about the programs.
    not_checked: Vec<String>,
    /// Of regressions that passed, and why the others show nothing.
    regressions: (u64, Vec<String>),
}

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
    /// Searches for faults with which the clients of [`Drill::client`] fail, as `redrill hunt --client` does. It tries at
    /// most this number of drills. The smallest one that fails is added to the file of `regressions`, whose drills for these
    /// clients run first.
    ///
    /// # Errors
    /// [`ProgramHuntError`] if the drill cannot run, or the file cannot be used.
    pub fn hunt(
        &self,
        drills: u64,
        regressions: impl AsRef<Path>,
    ) -> Result<ProgramHunted, ProgramHuntError> {
        let (hunt, file) = (ProgramHunt::new(self.clone()), regressions.as_ref());
        let mut found = hunt.search(&mut (0..drills), &regressions::read(file)?, &|| false)?;
        if let Some(failure) = &found.failure {
            hunt.keep(failure, file)?;
            let case = &failure.shrunk.case;
            let drill = hunt.drill_of(case, file).ok();
            found.report = drill.and_then(|it| it.write_report(case.seed));
        }
        Ok(found)
    }
}

impl ProgramHunt {
    /// Runs the drills with these ascending numbers. The result does not depend on the number of threads.
    ///
    /// # Errors
    /// [`ProgramHuntError`] if the drill of the hunt cannot run.
    pub fn search(
        &self,
        numbers: &mut dyn Iterator<Item = u64>,
        regressions: &[Regression],
        is_stopped: &dyn Fn() -> bool,
    ) -> Result<ProgramHunted, ProgramHuntError> {
        let (mut found, programs) = (ProgramHunted::default(), self.programs());
        if programs.is_empty() {
            return Err(ProgramHuntError::NoProgram);
        }
        for regression in regressions.iter().filter(|it| it.programs == programs) {
            if found.failure.is_none() && !is_stopped() {
                self.repeat(regression, &mut found);
            }
        }
        let (mut numbers, mut watched) = (numbers.peekable(), (None, Moments::default()));
        let jobs = self
            .drill
            .threads()
            .map_err(|it| ProgramHuntError::Run(it.to_string()))?;
        while found.failure.is_none() && found.unjudged.is_none() && !is_stopped() {
            let Some(&first) = numbers.peek() else { break };
            let seed = seed_of_drill(first);
            if watched.0 == Some(seed) {
                let next = std::iter::from_fn(|| numbers.next_if(|it| seed_of_drill(*it) == seed));
                self.run_drills(
                    &Vec::from_iter(next.take(jobs.max(1))),
                    &watched.1,
                    &mut found,
                )?;
            } else {
                watched = (Some(seed), self.watch(first, &mut found)?);
            }
        }
        if let Some(failure) = found.failure.take_if(|it| it.number.is_some()) {
            let failure = self.shrink(failure, is_stopped);
            let (alarm, seeds) = (failure.shrunk.alarm.clone(), Vec::from_iter(failure.number));
            found.hunted.groups.push(Group {
                alarm,
                seeds,
                cause: None,
            });
            found.failure = Some(failure);
        }
        Ok(found)
    }

    /// Adds a new failure to a file of regressions. One without a fault needs none: each hunt begins with that run.
    ///
    /// # Errors
    /// [`RegressionsError`] if the file cannot be read or written.
    pub fn keep(&self, failure: &ProgramFailure, file: &Path) -> Result<(), RegressionsError> {
        match failure.number.is_some() && failure.needs_fault() {
            true => regressions::append_for(file, &failure.shrunk, None, &self.programs()),
            false => Ok(()),
        }
    }

    /// Runs the drill without further faults, with the seed of the drill with this number.
    fn watch(&self, number: u64, found: &mut ProgramHunted) -> Result<Moments, ProgramHuntError> {
        let (drill, seed) = (self.base.clone(), seed_of_drill(number));
        let case = Case { drill, seed };
        let (run, moments) = self.run_and_watch(&case).map_err(ProgramHuntError::Run)?;
        let notes = run
            .measures
            .iter()
            .flat_map(|it| &it.programs)
            .flat_map(|it| &it.notes);
        found.not_checked = notes
            .filter(|it| it.starts_with("Not checked"))
            .cloned()
            .collect();
        found.failure = self.failure(&case, &run);
        match &mut found.failure {
            Some(failure) => failure.number = Some(number),
            None => found.unjudged = problem_of(&run).map(str::to_owned),
        }
        Ok(moments)
    }

    /// Drills after the first failure do not count, because with fewer threads they would not have run.
    fn run_drills(
        &self,
        numbers: &[u64],
        moments: &Moments,
        found: &mut ProgramHunted,
    ) -> Result<(), ProgramHuntError> {
        let runs = in_parallel(numbers.len(), numbers.len(), |index| {
            let case = self.case(numbers[index], moments);
            (numbers[index], self.run(&case), case)
        });
        for (number, run, case) in runs.map_err(|it| ProgramHuntError::Run(it.to_string()))? {
            found.failure = run.as_ref().ok().and_then(|run| self.failure(&case, run));
            found.count(number, case, run);
            if let Some(failure) = &mut found.failure {
                failure.number = Some(number);
                break;
            }
        }
        Ok(())
    }

    fn repeat(&self, regression: &Regression, found: &mut ProgramHunted) {
        for case in regression.case.with_next_seeds(0..REGRESSION_SEEDS) {
            let run = self.run(&case);
            found.failure = run.as_ref().ok().and_then(|run| self.failure(&case, run));
            if found.failure.is_some() {
                return;
            }
            let doubt = run.map_or_else(Some, |run| doubt_of(&run));
            if let Some(why) = doubt.filter(|_| case.seed == regression.case.seed) {
                return found.regressions.1.push(why);
            }
        }
        found.regressions.0 += 1;
    }
}

impl ProgramHunted {
    fn count(&mut self, number: u64, case: Case, run: Result<RunSummary, String>) {
        let hash = run.as_ref().ok().and_then(|it| it.trace_hash);
        let hash = hash.map(|it| it.to_string()).unwrap_or_default();
        let doubt = run.map_or_else(Some, |run| doubt_of(&run));
        let reason = doubt
            .filter(|_| self.failure.is_none())
            .map(|words| Reason {
                pattern: pattern(words.split(';').next().unwrap_or_default(), None),
                words,
                runs: 1,
                first_seed: number,
            });
        self.hunted.merge(Hunted {
            runs: 1,
            inconclusive: u64::from(reason.is_some()),
            reasons: Vec::from_iter(reason),
            digest: xxh3_64_with_seed(hash.as_bytes(), number),
            drills: xxh3_64_with_seed(case.text().as_bytes(), number),
            ..Hunted::default()
        });
        if self.hunted.reasons.iter().any(|it| it.first_seed == number) {
            self.inconclusive.insert(number, case);
        }
    }

    /// Whether no client has failed, and at least one drill could be judged.
    #[must_use]
    pub const fn passed(&self) -> bool {
        let has_judged = self.hunted.inconclusive < self.hunted.runs
            || self.hunted.runs == 0 && self.regressions.0 > 0;
        self.failure.is_none() && self.unjudged.is_none() && has_judged
    }

    /// Panics unless the hunt [passed](Self::passed).
    ///
    /// # Panics
    /// With the failure, and the smallest drill that shows it.
    #[track_caller]
    #[allow(clippy::panic, reason = "a test fails by panicking")]
    pub fn assert_valid(&self) -> &Self {
        if !self.passed() {
            let case = self.failure.as_ref().map(|it| &it.shrunk.case);
            let drill =
                case.map(|it| format!("\nwith seed {} and this drill:\n{}", it.seed, it.text()));
            let report = self
                .report
                .as_ref()
                .map(|it| format!("\nreport: {}", it.display()));
            panic!(
                "{self}{}{}",
                drill.unwrap_or_default(),
                report.unwrap_or_default()
            );
        }
        self
    }
}

impl fmt::Display for ProgramHunted {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let line = |text: &str| wrapped(text, TERMINAL_WIDTH);
        let judged = self.hunted.runs - self.hunted.inconclusive;
        let (passed, not_repeated) = &self.regressions;
        if let Some(failure) = &self.failure {
            write!(formatter, "{failure}")?;
        } else if let Some(problem) = &self.unjudged {
            let (sentence, output) = headline(problem);
            writeln!(
                formatter,
                "{}",
                line(&format!("{sentence} So the hunt has added no fault."))
            )?;
            output
                .iter()
                .try_for_each(|it| writeln!(formatter, "  | {it}"))?;
        } else if self.passed() {
            let regressions =
                (*passed > 0).then(|| format!(" and {}", counted(*passed, "regression")));
            let drills = counted(judged, "drill") + &regressions.unwrap_or_default();
            writeln!(formatter, "No program failed in {drills}.")?;
            self.not_checked
                .iter()
                .try_for_each(|it| writeln!(formatter, "{}", line(it)))?;
        } else {
            let why = self
                .hunted
                .reasons
                .first()
                .map(|it| format!(": {}", it.words.trim_end_matches('.')));
            writeln!(
                formatter,
                "{}",
                line(&format!(
                    "No drill could be judged{}.",
                    why.unwrap_or_default()
                ))
            )?;
        }
        for why in not_repeated {
            writeln!(
                formatter,
                "{}",
                line(&format!("A regression was not repeated: {why}"))
            )?;
        }
        Ok(())
    }
}
