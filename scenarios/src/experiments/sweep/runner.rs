//! Runs the configurations of a sweep in parallel.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};

use redrill_reports::summary::{Invocation, RunSummary};
use redrill_reports::sweep::{
    Axis, AxisValue, Configuration, Faults, Kind, NODE_TIMEOUT, SCHEMA_VERSION,
    Sweep as SweepResult, SweepData, table,
};
use redrill_sim::RunError;
use redrill_sim::scenario::Scenario;
use redrill_sim::scenario::caveat::Bearing;
use redrill_sim::trace::SIMULATION;

use super::journal::{Finished, JournalError};
use super::limits::has_own_limits;
use super::plan::{PlannedConfiguration, Sweep};
use super::weather_runs::has_only_weather;
use crate::drill::ENDLESS_RECORDING_US;
use crate::drill::describe::assumed_weather;
use crate::run::judge::judge;
use crate::run::runner::Runner;

/// Older simulations had no [`Risks`](super::weather_runs::Risks). What the weather did is in their runs themselves.
const FIRST_WITH_WEATHER_RUNS: u32 = 3;

/// Runs with their configuration and their seed.
type FinishedRuns = Vec<((usize, u64), RunSummary)>;

/// A run that a sweep needs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Wanted {
    /// It comes first, so that an interrupted sweep has the same number of runs for each configuration.
    pub(super) seed: u64,
    pub(super) configuration: usize,
    /// Whether it needs the short runs that count what the weather does.
    pub(super) with_weather: bool,
}

impl Wanted {
    pub(super) const fn whole(configuration: usize, seed: u64) -> Self {
        Self {
            seed,
            configuration,
            with_weather: true,
        }
    }
}

/// An error that stopped a sweep.
#[derive(thiserror::Error)]
pub enum SweepError {
    /// A configuration cannot be run.
    #[error("with {configuration}: {error}")]
    Run {
        configuration: String,
        error: RunError,
    },
    #[error(transparent)]
    Threads(#[from] RunError),
    /// A finished run could not be saved.
    #[error(transparent)]
    Journal(#[from] JournalError),
    #[error(
        "{missing} runs are missing, and another version of the simulation made the others, so they \
         cannot be compared. Begin again with an empty folder"
    )]
    OtherSimulation {
        /// Number of missing runs.
        missing: usize,
    },
}

redrill_sim::debug_as_display!(SweepError);

impl Sweep {
    /// Runs every configuration with every seed, except for the runs in `finished`. Calls `each`
    /// with the configuration index and the result of each new run, on the thread that did the run
    /// and in any order. An error from `each` stops the sweep. The result does not depend on the
    /// order, on the number of threads, or on how many runs were already finished.
    ///
    /// # Errors
    /// [`SweepError`] if a configuration cannot be run, or `each` fails.
    pub fn run(
        &self,
        finished: &Finished,
        each: impl Fn(usize, &RunSummary) -> Result<(), JournalError> + Sync,
    ) -> Result<SweepResult, SweepError> {
        self.run_until(finished, &AtomicBool::new(false), each)
    }

    /// Like [`Self::run`], but starts no more runs after `stop` has been set. Then the result
    /// contains only the seeds that every configuration has finished.
    ///
    /// # Errors
    /// See [`Self::run`].
    pub fn run_until(
        &self,
        finished: &Finished,
        stop: &AtomicBool,
        each: impl Fn(usize, &RunSummary) -> Result<(), JournalError> + Sync,
    ) -> Result<SweepResult, SweepError> {
        let made = self.make(&self.missing(finished, stop)?, stop, each)?;
        let mut by_seed: BTreeMap<u64, BTreeMap<usize, RunSummary>> = BTreeMap::new();
        let old = finished.iter().map(|(key, run)| (*key, run.clone()));
        for ((configuration, seed), run) in old.chain(made) {
            let is_wanted = self.seeds.contains(&seed) && self.shard.has(seed);
            if is_wanted && self.is_enough(&run, Wanted::whole(configuration, seed)) {
                by_seed.entry(seed).or_default().insert(configuration, run);
            }
        }
        by_seed.retain(|_, runs| runs.len() == self.configurations.len());
        let seeds = by_seed.keys().copied().collect();
        let mut by_configuration = vec![Vec::new(); self.configurations.len()];
        for (configuration, run) in by_seed.into_values().flatten() {
            by_configuration[configuration].push(run);
        }
        Ok(SweepResult::new(self.data(seeds, by_configuration)))
    }

    /// Makes the first missing runs, one per thread and of different configurations, to find out how
    /// long a sweep takes. Add the result to `finished` before [`Self::run`].
    ///
    /// # Errors
    /// See [`Self::run`].
    pub fn first_runs(
        &self,
        finished: &Finished,
        stop: &AtomicBool,
        each: impl Fn(usize, &RunSummary) -> Result<(), JournalError> + Sync,
    ) -> Result<Finished, SweepError> {
        let missing = self.missing(finished, stop)?;
        let count = self.jobs.max(2).min(missing.len());
        let range = missing.len().min(self.configurations.len());
        // Different configurations can take different times, so take them from the whole range.
        let chosen: BTreeSet<Wanted> = (0..count)
            .map(|index| missing[index * range / count])
            .collect();
        let chosen: Vec<Wanted> = chosen.into_iter().collect();
        Ok(self.make(&chosen, stop, each)?.into_iter().collect())
    }

    /// Whether new runs met the same random faults as these, so that they can be compared.
    #[must_use]
    pub fn can_continue(finished: &Finished) -> bool {
        finished
            .values()
            .all(|run| run.simulation == Some(SIMULATION))
    }

    /// Whether a finished run has all that is wanted. Rounds may have left out its weather.
    pub(super) fn is_enough(&self, run: &RunSummary, wanted: Wanted) -> bool {
        self.configurations
            .get(wanted.configuration)
            .is_some_and(|planned| !wanted.with_weather || !planned.lacks_weather(run))
    }

    pub(super) fn has(&self, finished: &Finished, wanted: Wanted) -> bool {
        let run = finished.get(&(wanted.configuration, wanted.seed));
        run.is_some_and(|run| self.is_enough(run, wanted))
    }

    /// The runs that are not in `finished`, seed by seed.
    fn missing(&self, finished: &Finished, stop: &AtomicBool) -> Result<Vec<Wanted>, SweepError> {
        let seeds = self.shard.seeds(self.seeds.clone());
        let wanted = seeds.flat_map(|seed| {
            (0..self.configurations.len())
                .map(move |configuration| Wanted::whole(configuration, seed))
        });
        let missing: Vec<_> = wanted.filter(|run| !self.has(finished, *run)).collect();
        match missing.len() {
            missing @ 1.. if !stop.load(Ordering::Relaxed) && !Self::can_continue(finished) => {
                Err(SweepError::OtherSimulation { missing })
            }
            _ => Ok(missing),
        }
    }

    pub(super) fn make(
        &self,
        wanted: &[Wanted],
        stop: &AtomicBool,
        each: impl Fn(usize, &RunSummary) -> Result<(), JournalError> + Sync,
    ) -> Result<FinishedRuns, SweepError> {
        Runner::until(self.jobs, stop).finished("", wanted, |&wanted| {
            let run = self.run_one(wanted)?;
            each(wanted.configuration, &run)?;
            Ok(((wanted.configuration, wanted.seed), run))
        })
    }

    fn run_one(&self, wanted: Wanted) -> Result<RunSummary, SweepError> {
        let (planned, seed) = (&self.configurations[wanted.configuration], wanted.seed);
        let command = self.invocation(planned).repeat(seed);
        let judged = |scenario: &Scenario| {
            judge(
                scenario,
                seed,
                &|_| (),
                self.baselines.run(scenario, seed, self.world),
                &command,
                &|_| (),
            )
        };
        let written = self.with_objectives(&planned.scenario);
        let scenario = planned.risks.with_a_failure(&written, seed);
        let all = judged(&scenario).and_then(|mut summary| {
            // The limits are about the drill as it is written.
            if has_only_weather(&written) && has_own_limits(&written) {
                summary.take_limits_from(judged(&written)?, &written.limits());
            }
            // They would be most of the journal.
            if let Some(measures) = &mut summary.measures {
                measures.forget_stories();
            }
            if wanted.with_weather {
                summary.weather_runs = planned.risks.run(&planned.scenario, seed, self.world)?;
                if let Some(measures) = &mut summary.measures {
                    measures.weather_after_drift =
                        planned
                            .risks
                            .run_after_drift(&planned.scenario, seed, self.world)?;
                }
            }
            Ok(summary)
        });
        all.map_err(|error| SweepError::Run {
            configuration: self.label(&planned.value_indexes),
            error,
        })
    }

    /// The configuration of the drill itself, also if that leaves a setting at its default.
    fn current(&self) -> Option<usize> {
        let mut base = self.base.clone();
        let found = self.configurations.iter().position(|planned| {
            base.config_text.clone_from(&planned.scenario.config_text);
            planned.scenario == base
        });
        found.filter(|_| self.unknown_paths.is_empty())
    }

    fn invocation(&self, planned: &PlannedConfiguration) -> Invocation {
        let is_default = self.world == redrill_sim::WorldKind::Event || !self.servers.is_empty();
        Invocation {
            drill: self.file.shown.clone(),
            world: (!is_default).then(|| self.world.name().to_owned()),
            set: planned.set.clone(),
            further: self.servers.arguments().to_vec(),
            test: None,
        }
    }

    /// What no number of runs can decide, if there is such a thing.
    #[must_use]
    pub fn forewarning(&self) -> Option<String> {
        let runs = vec![Vec::new(); self.configurations.len()];
        table::forewarning(&self.data(Vec::new(), runs))
    }

    pub(super) fn data(&self, seeds: Vec<u64>, mut runs: Vec<Vec<RunSummary>>) -> SweepData {
        // Each run has it, so that any selection of saved runs can name its weather.
        for (planned, runs) in self.configurations.iter().zip(&mut runs) {
            let weather = assumed_weather(&planned.scenario);
            let expected = planned.scenario.expected();
            for run in runs {
                self.add_caveats_of_objectives(&planned.scenario, run);
                for words in weather.clone() {
                    run.note(Bearing::Describes, words, &expected);
                }
            }
        }
        let value = |text: &String| AxisValue {
            text: text.clone(),
            position: Self::position(text),
        };
        let own = |path: &str| {
            let name = path.strip_prefix("config.")?;
            let is_known = !self.unknown_paths.iter().any(|unknown| unknown == path);
            let written = self
                .base
                .config_text
                .get(name)
                .filter(|_| is_known)
                .map(value);
            let node_timeout = || value(&self.base.config.cluster_node_timeout_ms.to_string());
            written.or_else(|| (path == NODE_TIMEOUT).then(node_timeout))
        };
        let axes = self.axes.iter().map(|axis| Axis {
            path: axis.path.clone(),
            values: axis.values.iter().map(value).collect(),
            own: own(&axis.path),
        });
        let timeouts = self.configurations.iter();
        let timeouts = timeouts.map(|it| it.scenario.config.cluster_node_timeout_ms.max(0) as u64);
        let longest_timeout_ms = timeouts.max().unwrap_or(0);
        let has_yearly_rates =
            (runs.iter().flatten()).all(|run| run.simulation >= Some(FIRST_WITH_WEATHER_RUNS));
        let has_lost_too_much = runs
            .iter()
            .flatten()
            .any(|run| run.unexpected_loss.is_some());
        let configurations =
            self.configurations
                .iter()
                .zip(runs)
                .map(|(planned, runs)| Configuration {
                    label: self.label(&planned.value_indexes),
                    value_indexes: planned.value_indexes.clone(),
                    engine: planned.scenario.nodes_in_words(),
                    config: planned.scenario.config_text.clone(),
                    limits: self.limits_of(&planned.scenario),
                    runs,
                });
        SweepData {
            schema_version: SCHEMA_VERSION,
            kind: Kind::Sweep,
            drill: self.base.name.clone(),
            question: self.base.question.clone(),
            world: self.world.name().to_owned(),
            axes: axes.collect(),
            current: self.current(),
            seeds,
            parts: self.shard.part(self.seeds.clone()).into_iter().collect(),
            goals: self.goals.clone(),
            not_applied: self.not_applied(has_lost_too_much),
            has_weather: !self.base.weather.is_calm(),
            faults: Some(Faults::of(&self.base, longest_timeout_ms * 1000)),
            has_yearly_rates,
            recorded_ms: (self.base.weather.recorded_us(self.base.duration_us))
                .filter(|recorded_us| *recorded_us < ENDLESS_RECORDING_US)
                .map(|recorded_us| recorded_us as f64 / 1000.0),
            // Without steps, only the weather decides how often a master fails.
            failures_per_year: match self.base.steps.is_empty() {
                true => 0.0,
                false => self.failures_per_year,
            },
            configurations: configurations.collect(),
        }
    }
}
