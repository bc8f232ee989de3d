//! Makes the run without faults with which programs are compared, once for all seeds.
//!
//! It comes first, so the files that a program leaves are those of a run with faults. Its seed and its length follow from
//! the drill, so one seed alone gets the same verdict as among others.

use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use crate::director::world::WorldKind;
use crate::judge::programs::{Baseline, OwnEnds, cut_short};
use crate::log::trace::Phase;
use crate::scenario::weather::Weather;
use crate::scenario::{Origin, Scenario, Trigger};
use crate::worlds::live::{Setup, Steer};
use crate::worlds::run::{Run, RunError, run_steered};

/// The seed of each baseline.
pub const SEED: u64 = 0;

/// A baseline has the first of these lengths that covers its drill. With few lengths, the drills of a hunt share theirs.
const LENGTHS_US: [u64; 4] = [30_000_000, 60_000_000, 120_000_000, 240_000_000];

/// How long a program gets to show that it ends by itself, if its drill is shorter.
const LONGEST_SUITE_US: u64 = 300_000_000;

#[derive(Debug)]
struct Entry {
    calm: Scenario,
    made: OnceLock<Result<Option<Arc<Baseline>>, RunError>>,
}

/// Runs a scenario with [`SEED`] and with the programs of the user.
pub type Simulate<'s> = &'s dyn Fn(&Scenario, Steer<'_>) -> Result<Run, RunError>;

/// Those of some drills that have the same programs. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct Baselines(Arc<Mutex<Vec<Arc<Entry>>>>);

impl Baselines {
    /// `None` if the scenario has no program, or its cluster does not form. It lasts `longest_us` at most.
    ///
    /// # Errors
    /// If the scenario cannot be run.
    pub fn of(
        &self,
        scenario: &Scenario,
        longest_us: u64,
        simulate: Simulate<'_>,
    ) -> Result<Option<Arc<Baseline>>, RunError> {
        if !scenario
            .workload
            .clients
            .iter()
            .any(|client| client.must_work)
        {
            return Ok(None);
        }
        let entry = self.entry(without_faults(scenario, longest_us));
        let make = || match make(&entry.calm, scenario.duration_us, simulate) {
            Err(RunError::NotFormed { .. }) => Ok(None),
            made => made.map(|baseline| Some(Arc::new(baseline))),
        };
        entry.made.get_or_init(make).clone()
    }

    fn entry(&self, calm: Scenario) -> Arc<Entry> {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = all.iter().find(|entry| entry.calm == calm) {
            return Arc::clone(known);
        }
        Arc::clone(all.push_mut(Arc::new(Entry {
            calm,
            made: OnceLock::new(),
        })))
    }

    /// As [`crate::run`], and compares the processes of the scenario with their baseline.
    ///
    /// # Errors
    /// As [`crate::run`].
    pub fn run(&self, scenario: &Scenario, seed: u64, world: WorldKind) -> Result<Run, RunError> {
        let setup = Setup::in_world(world);
        let baseline = self.of(scenario, u64::MAX, &|calm, steer| {
            run_steered(calm, SEED, &setup, steer)
        })?;
        let setup = Setup {
            baseline: baseline.as_ref(),
            ..setup
        };
        run_steered(scenario, seed, &setup, &mut |controls| controls.finish())
    }
}

fn make(calm: &Scenario, drill_us: u64, simulate: Simulate<'_>) -> Result<Baseline, RunError> {
    let mut programs = calm.workload.clients.iter().map(|client| &client.program);
    let may_be_suite =
        programs.any(|program| program.origin == Origin::Command && !program.is_endless);
    // The end matters only if it shows whether `SIGTERM` kills a program.
    let run = simulate(calm, &mut |mut controls| {
        if may_be_suite {
            return controls.finish();
        }
        while !controls.is_over() && controls.phase() <= Phase::Disturb {
            controls.tick();
        }
        controls.abort()
    })?;
    let mut baseline = Baseline::of(calm, &run.trace);
    baseline.own_ends = OwnEnds::of(&run.trace);
    if cut_short(&run.trace).next().is_some() {
        let long = Scenario {
            duration_us: drill_us.max(LONGEST_SUITE_US),
            ..calm.clone()
        };
        baseline.own_ends = OwnEnds::of(&simulate(&long, &mut |controls| controls.finish())?.trace);
    }
    Ok(baseline)
}

/// The same cluster with the same preparations. What changes no event is left out, so that more drills share it.
fn without_faults(scenario: &Scenario, longest_us: u64) -> Scenario {
    let [.., last_us] = LENGTHS_US;
    let covering_us = LENGTHS_US
        .into_iter()
        .find(|length_us| *length_us >= scenario.duration_us);
    let mut calm = Scenario {
        is_baseline: true,
        duration_us: covering_us.unwrap_or(last_us).min(longest_us),
        weather: Weather::default(),
        has_exam: false,
        name: String::new(),
        expectations: Vec::new(),
        caveats: Vec::new(),
        ..scenario.clone()
    };
    calm.steps
        .retain(|step| step.trigger == Trigger::Before || step.while_forming);
    calm
}
