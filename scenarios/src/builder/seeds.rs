//! Runs and judges the seeds of a drill.
//!
//! Nothing here is generic, so the simulation is compiled in this crate and not in the user's, which may have no optimization.

use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use redrill_hooks::guard::Guard;
use redrill_reports::summary::{Invocation, RunSummary};
use redrill_sim::baselines;
use redrill_sim::judge::programs::Baseline;
use redrill_sim::live::{Setup, run_steered};
use redrill_sim::program::Program;
use redrill_sim::scenario::caveat::Bearing;
use redrill_sim::scenario::{Origin, Scenario};
use redrill_sim::{RunError, WorldKind};
use toml::Table;

use super::Drill;
use crate::drill::{InvalidDrill, program_tables};
use crate::real_time::reason::Reason;
use crate::real_time::stage::Stage;
use crate::run::RunDrillError;
use crate::run::client::real_sockets;
use crate::run::culprit::name_known_bugs;
use crate::run::finished::FinishedRun;
use crate::run::judge::judge;
use crate::run::outcome::Outcome;
use crate::run::program::values;
use crate::run::runner::Runner;
use crate::steer::script::{ScriptEnd, ScriptedDrill, ScriptedRun};

/// How much simulated time passes between two chances to cancel a run.
const WATCHED_EVERY_US: u64 = 200_000;

/// The length of a baseline that takes real time.
const REAL_BASELINE_US: u64 = 5_000_000;

/// A run that has ended.
pub(super) struct Seen<'a> {
    pub(super) run: &'a FinishedRun<'a>,
    /// The text of the drill that its script has made.
    pub(super) steered_drill: Option<&'a str>,
}

pub(super) type Each<'a> = &'a (dyn Fn(&Seen<'_>) + Sync);

/// How much a run explains. Each level takes more runs than the one before.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Depth {
    Verdict,
    /// Also the known bug that is the cause.
    Cause,
    /// Also a repair. The search for it cannot be cancelled.
    Repair,
}

/// What all runs of one call share.
struct Batch<'a> {
    drill: &'a Drill,
    invocation: Invocation,
    programs: Vec<Program>,
    scripted: Option<Arc<ScriptedDrill>>,
    real_time: Option<Reason>,
    baseline: Option<Arc<Baseline>>,
    names_bugs: bool,
    tries_repairs: bool,
    each: Each<'a>,
}

impl Drill {
    pub(super) fn run_all(
        &self,
        stop: &AtomicBool,
        each: Each<'_>,
    ) -> Result<Outcome, RunDrillError> {
        let seeds = self.seeds_and_jobs()?.0;
        let count = seeds.len();
        let mut runs = self.run_seeds(&seeds, count == 1, stop, each)?;
        // A repair takes several runs, so only the worst of many seeds gets one. With a script, its drill is gone by now.
        let problems = |run: &RunSummary| {
            let aftermath = run.measures.as_ref()?.aftermath.as_ref()?;
            Some((
                aftermath.is_down,
                !aftermath.problems.is_empty(),
                !aftermath.at_end.is_empty(),
            ))
        };
        if count > 1
            && !stop.load(Ordering::Relaxed)
            && self.script.is_none()
            && let Some(worst) = runs.iter_mut().rev().max_by_key(|run| problems(run))
        {
            self.add_repair(worst, self.scenario());
        }
        let (world, invocation) = (self.used_world().name(), self.invocation());
        let mut outcome = Outcome::new(self.scenario(), world, &invocation, runs);
        if outcome.summary.runs.len() < count {
            outcome.summary.interrupt(self.command());
        }
        if let Some(rerun) = &self.rerun {
            for failure in &mut outcome.summary.failures {
                failure.repeat = rerun.command(failure.seed);
            }
        }
        Ok(outcome)
    }

    pub(super) fn run_seeds(
        &self,
        seeds: &[u64],
        tries_repairs: bool,
        stop: &AtomicBool,
        each: Each<'_>,
    ) -> Result<Vec<RunSummary>, RunDrillError> {
        let batch = Batch::new(self, seeds.len() == 1, tries_repairs, each)?;
        let runner = Runner::until(self.threads()?, stop);
        Ok(runner.finished("", seeds, |&seed| batch.run(seed))?)
    }

    /// Runs one seed, without the further runs that would explain it.
    pub(crate) fn try_seed(
        &self,
        seed: u64,
        each: &(dyn Fn(&FinishedRun<'_>) + Sync),
    ) -> Result<RunSummary, RunError> {
        Batch::new(self, false, false, &|seen| each(seen.run))?.run(seed)
    }

    /// Runs one seed on this thread, for a page. `goes_on` gets the share of the drill that is done, and can cancel the run,
    /// which then has no result.
    ///
    /// # Errors
    /// If the drill cannot run.
    #[doc(hidden)]
    pub fn simulate_watched(
        &self,
        seed: u64,
        depth: Depth,
        goes_on: &dyn Fn(f64) -> bool,
        each: &(dyn Fn(&FinishedRun<'_>) + Sync),
    ) -> Result<Option<RunSummary>, RunError> {
        self.threads()?;
        let (scenario, mut is_cancelled) = (self.scenario(), false);
        let baseline = self.baseline()?;
        let run = run_steered(
            scenario,
            seed,
            &Setup {
                baseline: baseline.as_ref(),
                ..Setup::in_world(self.used_world())
            },
            &mut |mut controls| {
                while !controls.is_over() && !is_cancelled {
                    controls.advance_to(controls.now_us() + WATCHED_EVERY_US);
                    let done_us = controls
                        .began_us()
                        .map_or(0, |began_us| controls.now_us() - began_us);
                    is_cancelled =
                        !goes_on((done_us as f64 / scenario.duration_us as f64).min(1.0));
                }
                controls.abort()
            },
        );
        if is_cancelled {
            return Ok(None);
        }
        let each: Each<'_> = &|seen| each(seen.run);
        let end = ScriptEnd::default();
        Batch::new(self, depth >= Depth::Cause, depth == Depth::Repair, each)?
            .judge(seed, ScriptedRun { run, end })
            .map(Some)
    }

    fn add_repair(&self, summary: &mut RunSummary, scenario: &Scenario) {
        if let Some(add_repair) = self.add_repair {
            add_repair(self, scenario, summary);
        }
    }

    /// Its keys for a file that redrill writes: with its name, and a `[[program]]` for each client, so that steps can name it.
    pub(super) fn keys_with_clients(&self) -> Table {
        let scenario = self.scenario();
        let mut keys = Table::from_iter([("name".to_owned(), scenario.name.as_str().into())]);
        keys.extend(self.keys());
        if self.clients.is_empty() {
            return keys;
        }
        let mut with_programs = keys.clone();
        with_programs.insert("program".to_owned(), program_tables(scenario));
        // In Rust, a client can have any name.
        match self.parse_whole(with_programs.to_string()) {
            Ok(_) => with_programs,
            Err(_) => keys,
        }
    }

    fn scripted(&self, scenario: &Scenario) -> Option<Arc<ScriptedDrill>> {
        let mut scripted = ScriptedDrill::new(
            self.script.clone()?,
            scenario.clone(),
            self.keys_with_clients(),
            self.servers.clone(),
        );
        scripted.waits_for_programs = !self.functions().is_empty();
        Some(Arc::new(scripted))
    }

    /// The first call makes it, on a thread of its own, so that it takes no random numbers from a seed.
    fn baseline(&self) -> Result<Option<Arc<Baseline>>, RunError> {
        let (scenario, real_time) = (self.scenario(), self.why_real_time()?);
        let mut programs = scenario.workload.clients.iter();
        let may_be_suite = programs.any(|client| client.program.origin == Origin::Command);
        let has_faults =
            self.script.is_some() || !scenario.steps.is_empty() || !scenario.weather.is_calm();
        if scenario.program_clients().next().is_none() || !has_faults && !may_be_suite {
            return Ok(None);
        }
        with_seeded_thread(baselines::SEED, || {
            let _guard = self.guard(real_time)?;
            let programs = self.tasks();
            let setup = Setup {
                programs: &programs,
                ..Setup::in_world(self.used_world())
            };
            let longest_us = real_time.map_or(u64::MAX, |_| REAL_BASELINE_US);
            self.baselines.of(scenario, longest_us, &|calm, steer| {
                let Some(reason) = real_time else {
                    return run_steered(calm, baselines::SEED, &setup, steer);
                };
                let stage = self.stage(calm, baselines::SEED, reason)?;
                stage.run(&setup, |setup| {
                    run_steered(&stage.scenario, baselines::SEED, setup, steer)
                })
            })
        })
    }

    /// Keeps the user's code on this thread from real servers.
    fn guard(&self, real_time: Option<Reason>) -> Result<Option<Guard>, RunError> {
        let guard = (!self.clients.is_empty())
            .then(|| real_sockets::guard(self.scenario()))
            .transpose()?;
        if let (Some(guard), Some(Reason::Debugger)) = (&guard, real_time) {
            guard.confine();
        }
        Ok(guard)
    }

    fn stage(&self, scenario: &Scenario, seed: u64, reason: Reason) -> Result<Rc<Stage>, RunError> {
        let world = self.used_world();
        Stage::new(scenario, seed, world, &self.functions(), reason).map_err(|error| {
            RunError::World {
                world,
                why: format!("the nodes get no real ports: {error}"),
            }
        })
    }

    pub(crate) fn why_real_time(&self) -> Result<Option<Reason>, RunError> {
        if self.functions().is_empty() {
            return Ok(None);
        }
        Reason::find(self.wants_real_time)
    }

    /// Parses its text with further steps, for the same servers and clients. That text does not show who wrote each limit.
    fn parse_whole(&self, text: String) -> Result<Scenario, InvalidDrill> {
        let file = crate::drill::DrillFile::new("drill.toml", "drill", text);
        Ok(Scenario {
            expectations: self.scenario().expectations.clone(),
            caveats: self.scenario().caveats.clone(),
            ..self.parse_with_clients(&file, &[])?.scenario
        })
    }
}

impl<'a> Batch<'a> {
    fn new(
        drill: &'a Drill,
        is_single: bool,
        tries_repairs: bool,
        each: Each<'a>,
    ) -> Result<Self, RunError> {
        if drill.used_world() == WorldKind::Event && !drill.clients.is_empty() {
            return Err(RunError::NeedsSockets);
        }
        Ok(Self {
            drill,
            invocation: drill.invocation(),
            programs: drill.tasks(),
            scripted: drill.scripted(drill.scenario()),
            real_time: drill.why_real_time()?,
            baseline: drill.baseline()?,
            // Only the event world repeats a run in almost no time.
            names_bugs: is_single && drill.used_world() == WorldKind::Event,
            tries_repairs,
            each,
        })
    }

    fn run(&self, seed: u64) -> Result<RunSummary, RunError> {
        if self.drill.has_user_code() {
            with_seeded_thread(seed, || self.run_here(seed))
        } else {
            self.run_here(seed)
        }
    }

    fn run_here(&self, seed: u64) -> Result<RunSummary, RunError> {
        let guard = self.drill.guard(self.real_time)?;
        let setup = Setup {
            programs: &self.programs,
            baseline: self.baseline.as_ref(),
            ..Setup::in_world(self.drill.used_world())
        };
        let mut ended = match self.real_time {
            Some(reason) => self.run_in_real_time(seed, &setup, reason)?,
            None => self.simulate(seed, &setup),
        };
        let refusal = guard
            .and_then(|guard| guard.refused())
            .map(real_sockets::refusal);
        ended.end.failure = refusal.or(ended.end.failure);
        self.judge(seed, ended)
    }

    fn judge(
        &self,
        seed: u64,
        ScriptedRun { run, end }: ScriptedRun,
    ) -> Result<RunSummary, RunError> {
        let drill = self.drill;
        let whole = end.whole.as_ref();
        let scenario = whole.map_or(drill.scenario(), |whole| &whole.scenario);
        let explain = |summary: &mut RunSummary| {
            summary.client_errors.splice(..0, end.failure.clone());
            for words in end.notes.clone() {
                summary.note(Bearing::Describes, words, &scenario.expected());
            }
            if let Some(measures) = &mut summary.measures {
                measures.set_values(&end.values);
            }
            if let Some(whole) = whole {
                whole.advise(summary, end.failure.is_some());
            }
            if self.names_bugs {
                name_known_bugs(scenario, summary);
            }
            if self.tries_repairs {
                drill.add_repair(summary, scenario);
            }
        };
        let command = match &drill.rerun {
            Some(rerun) => rerun.command(Some(seed)),
            None => self.invocation.repeat(seed),
        };
        judge(scenario, seed, &explain, run, &command, &|run| {
            let steered_drill = whole.map(|whole| whole.text.as_str());
            (self.each)(&Seen { run, steered_drill });
        })
    }

    fn run_in_real_time(
        &self,
        seed: u64,
        setup: &Setup<'_>,
        reason: Reason,
    ) -> Result<ScriptedRun, RunError> {
        let drill = self.drill;
        let stage = drill.stage(drill.scenario(), seed, reason)?;
        let placement = &stage.placement;
        let mut ended = stage.run(setup, |setup| match drill.scripted(&stage.scenario) {
            Some(scripted) => scripted.run(seed, setup, &|text| {
                Ok(placement.apply(drill.parse_whole(text)?))
            }),
            None => ScriptedRun::without_script(&stage.scenario, seed, setup),
        });
        ended.end.notes = [vec![reason.note()], stage.notes()].concat();
        ended.end.values = stage.values();
        Ok(ended)
    }

    fn simulate(&self, seed: u64, setup: &Setup<'_>) -> ScriptedRun {
        let drill = self.drill;
        let ScriptedRun { run, mut end } = match &self.scripted {
            Some(scripted) => scripted.run(seed, setup, &|text| drill.parse_whole(text)),
            None => ScriptedRun::without_script(drill.scenario(), seed, setup),
        };
        let run = run.map(|mut run| {
            end.values = values::take(&mut run.trace);
            run
        });
        ScriptedRun { run, end }
    }
}

/// Runs `work` on a new thread whose random numbers depend only on the seed.
fn with_seeded_thread<T: Send>(seed: u64, work: impl FnOnce() -> T + Send) -> T {
    let name = std::thread::current().name().map(str::to_owned);
    std::thread::scope(|scope| {
        let mut thread = std::thread::Builder::new();
        if let Some(name) = name {
            thread = thread.name(name);
        }
        let work = || {
            redrill_entropy::seed_thread(seed);
            work()
        };
        let joined = thread
            .spawn_scoped(scope, work)
            .map(std::thread::ScopedJoinHandle::join);
        match joined {
            Ok(Ok(done)) => done,
            Ok(Err(panic)) => std::panic::resume_unwind(panic),
            Err(error) => {
                std::panic::resume_unwind(Box::new(format!("cannot start a thread: {error}")))
            }
        }
    })
}
