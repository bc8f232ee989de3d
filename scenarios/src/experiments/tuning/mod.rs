//! Tunes the node-timeout without weather: pauses, kills and cuts off a master with each value, and finds the ends of the range
//! that meets the user's limits.

mod drills;
mod early_end;
mod known_pauses;

use std::collections::BTreeSet;
use std::ops::Range;

use redrill_reports::search::{Line, Point, Trial};
use redrill_reports::sweep::NODE_TIMEOUT;
use redrill_reports::tuning::{
    Experiment, Ignored, KnownPause, Needs, SCHEMA_VERSION, Spread, Tuning, TuningData,
    is_stopped_by_probe,
};
use redrill_sim::WorldKind;
use redrill_sim::limits::RUNS;

use super::sweep::SweepError;
use super::trials::{self, Bench, Halt, Key, Level, Scale, Seeds, Watch};
use crate::advice::rules::trade_offs::busy_threshold_ms;
use crate::builder::Drill;
use crate::layout::Layout;
use crate::run::memory;
use crate::run::runner::Runner;
use crate::run::shard::Shard;
use drills::Drills;

/// The rows of every table, ms.
const TIMEOUTS: [u64; 6] = [1000, 2000, 3000, 5000, 8000, 15_000];

/// The node-timeouts that can run, ms.
const SCALE: [f64; 2] = [100.0, 3_600_000.0];

/// Neighbouring node-timeouts differ by at most this share.
const PRECISION: f64 = 0.05;

/// Node-timeouts as shares of a limit. Pauses and write gaps last for one to two node-timeouts, so these enclose the change.
const LADDER: [f64; 7] = [0.25, 0.35, 0.45, 0.55, 0.7, 0.85, 1.1];

/// Real servers are much slower, and get fewer.
const SEEDS: u64 = 40;
const SEEDS_WITH_SERVERS: u64 = 10;

/// About how many trials a seed needs.
const USUAL_TRIALS: u64 = 40;

#[derive(Clone, Debug)]
pub struct TuningOptions {
    pub needs: Needs,
    /// The name of the user's cluster; `None` for the default one.
    pub cluster: Option<String>,
    pub seeds: Option<Range<u64>>,
    pub shard: Shard,
    pub jobs: usize,
}

/// A tuning that is ready to run.
#[derive(Debug)]
pub struct Tuner {
    drills: Drills,
    known_pause: Option<KnownPause>,
    ignored: Vec<Ignored>,
    needs: Needs,
    cluster: Option<String>,
    current_ms: Option<u64>,
    scale: Scale,
    seeds: Seeds,
}

/// The row of a tuning for the node-timeout of this cluster, on built-in nodes. `None` if no pause has got a master replaced.
pub(crate) fn tolerated_pause_ms(
    layout: &Layout,
    runner: Runner<'_>,
) -> Result<Option<f64>, String> {
    let mut built_in = layout.clone();
    built_in.scenario.servers = None;
    let drills = Drills::new(&built_in)?;
    let timeout_ms = (layout.scenario.config.node_timeout_us() / 1000).to_string();
    let seeds: Vec<u64> = (0..SEEDS).collect();
    let trials = runner
        .finished("", &seeds, |&seed| {
            drills.trial(Experiment::Pause, &timeout_ms, seed)
        })
        .map_err(|error| error.to_string())?;
    let spread = Spread::of(Experiment::Pause, &trials);
    Ok(spread
        .filter(|spread| !spread.at_least)
        .map(|spread| spread.min_ms))
}

impl Tuner {
    /// Takes the cluster of the drill, and the longest pause that it knows of.
    ///
    /// # Errors
    /// Why this cluster cannot be tuned.
    pub fn new(drill: &Drill, options: TuningOptions) -> Result<Self, String> {
        let scenario = drill.scenario();
        let is_given =
            options.cluster.is_some() || scenario.config_text.contains_key("cluster-node-timeout");
        let is_known = is_given && !drill.lacks_fact(NODE_TIMEOUT);
        let timeouts = (0..scenario.cluster.nodes.len())
            .map(|node| scenario.config_of(node).node_timeout_us() / 1000);
        let timeouts: BTreeSet<u64> = timeouts.collect();
        let current_ms = timeouts
            .first()
            .copied()
            .filter(|ms| is_known && timeouts.len() == 1 && *ms > 0);
        let mut scale = Scale::new(SCALE, "", PRECISION, true);
        for timeout_ms in TIMEOUTS.into_iter().chain(current_ms) {
            scale.insert(timeout_ms as f64);
        }
        let count = if scenario.servers.is_some() {
            SEEDS_WITH_SERVERS
        } else {
            SEEDS
        };
        let seeds = Seeds {
            all: options.seeds.unwrap_or(0..count),
            shard: options.shard,
            jobs: memory::threads(scenario, options.jobs).map_err(|error| error.to_string())?,
        };
        let trials = seeds
            .shard
            .seed_count(&seeds.all)
            .saturating_mul(USUAL_TRIALS);
        RUNS.check(trials).map_err(|error| error.to_string())?;
        // Without --pause, a short fork must not pass for the longest pause of the hosts.
        let least_ms = options.needs.pause_ms.unwrap_or(TIMEOUTS[0] as f64);
        let known_pause = known_pauses::longest(scenario).filter(|pause| pause.ms > least_ms);
        Ok(Self {
            drills: Drills::new(&drill.layout(&[])?.with_real_names())?,
            needs: Needs {
                pause_ms: known_pause
                    .as_ref()
                    .map(|pause| pause.ms)
                    .or(options.needs.pause_ms),
                ..options.needs
            },
            known_pause,
            ignored: known_pauses::ignored(scenario),
            cluster: options.cluster,
            current_ms,
            scale,
            seeds,
        })
    }

    /// Identifies the cluster. Other limits and seeds can use the same runs.
    #[must_use]
    pub fn digest(&self) -> String {
        trials::digest(&self.drills.identity())
    }

    /// For its sentences. The lists of nodes in JSON keep the names of the drill.
    #[must_use]
    pub fn with_real_names(&self, tuning: &Tuning) -> Tuning {
        let names = &self.drills.layout.real_names;
        let mut shown = tuning.clone();
        let data = &mut shown.data;
        for master in data
            .without_successor
            .iter_mut()
            .chain(&mut data.on_one_host)
        {
            *master = names.of(master).to_owned();
        }
        shown
    }

    /// The names and texts of the drills that the commands in the result need.
    #[must_use]
    pub fn files(&self) -> Vec<(String, String)> {
        self.drills.files()
    }

    /// `None` if it was stopped.
    ///
    /// # Errors
    /// [`SweepError`] if the cluster cannot be run, or the runs cannot be saved.
    pub fn run(&self, watch: Watch<'_>) -> Result<Option<Tuning>, SweepError> {
        let run = |key: &Key| {
            self.drills
                .trial(Experiment::ALL[key.line], &key.value, key.seed)
        };
        let mut bench = Bench::open(self.digest(), &self.seeds, watch, &run)?;
        let Some(lines) = trials::unless_stopped(self.lines(&mut bench))? else {
            return Ok(None);
        };
        let scenario = self.drills.cluster();
        let world = if scenario.servers.is_some() {
            WorldKind::Real
        } else {
            WorldKind::Event
        };
        Ok(Some(Tuning::new(TuningData {
            schema_version: SCHEMA_VERSION,
            kind: TuningData::KIND.to_owned(),
            cluster: self.cluster.clone(),
            nodes: scenario.cluster.nodes.len(),
            engine: scenario.nodes_in_words(),
            world: world.name().to_owned(),
            current_ms: self.current_ms,
            busy_threshold_ms: busy_threshold_ms(scenario),
            without_successor: self.drills.without_successor(),
            on_one_host: self.drills.on_one_host(),
            needs: self.needs,
            known_pause: self.known_pause.clone(),
            ignored: self.ignored.clone(),
            trials: bench.finish(lines),
        })))
    }

    fn lines(&self, bench: &mut Bench<'_>) -> Result<Vec<Line>, Halt> {
        let timeouts = TIMEOUTS.into_iter().chain(self.current_ms);
        let mut rows: BTreeSet<usize> = timeouts.map(|ms| self.scale.index_of(ms as f64)).collect();
        let mut added = [
            self.around_limit(bench, Experiment::Pause, &rows)?,
            self.around_limit(bench, Experiment::Death, &rows)?,
            BTreeSet::new(),
        ];
        let mut scouted = |experiment: Experiment| {
            let indexes = &mut added[experiment as usize];
            indexes.extend(&rows);
            let runs = bench.scouted(experiment as usize, &self.values(indexes))?;
            Ok(self.points(experiment, indexes, runs))
        };
        let (pauses, deaths) = (scouted(Experiment::Pause)?, scouted(Experiment::Death)?);
        if let [Some(lowest), Some(highest)] = self.needs.ends_ms(&pauses, &deaths)
            && lowest <= highest
        {
            let [lowest, highest] = [lowest, highest].map(|ms| self.scale.index_of(ms as f64));
            rows.insert(self.round_middle(lowest..highest));
        }
        let lines = Experiment::ALL.into_iter().zip(added);
        let lines = lines.map(|(experiment, mut indexes)| {
            indexes.extend(&rows);
            let runs = bench.all(experiment as usize, &self.values(&indexes))?;
            let points = self.points(experiment, &indexes, runs);
            Ok(Line::new(experiment.name().to_owned(), points))
        });
        lines.collect()
    }

    fn values(&self, indexes: &BTreeSet<usize>) -> Vec<String> {
        indexes
            .iter()
            .map(|index| self.scale.text(*index))
            .collect()
    }

    fn points(
        &self,
        experiment: Experiment,
        indexes: &BTreeSet<usize>,
        runs: Vec<Vec<Trial>>,
    ) -> Vec<Point> {
        let points = indexes.iter().zip(runs).map(|(index, runs)| {
            let timeout_ms = self.scale.number(*index);
            let command = self.drills.command(experiment, timeout_ms as u64);
            Point::new(self.scale.text(*index), timeout_ms, command, runs)
        });
        points.collect()
    }

    /// Indexes into the scale, around the node-timeout at which an experiment begins to miss its limit.
    fn around_limit(
        &self,
        bench: &mut Bench<'_>,
        experiment: Experiment,
        rows: &BTreeSet<usize>,
    ) -> Result<BTreeSet<usize>, Halt> {
        let limit_ms = match experiment {
            Experiment::Pause => self.needs.pause_ms,
            Experiment::Death | Experiment::Cut => self.needs.resume_within_ms,
        };
        let Some(limit_ms) = limit_ms.filter(|_| self.drills.without_successor().is_empty()) else {
            return Ok(BTreeSet::new());
        };
        let fits = |runs: &[Trial]| self.needs.are_met(experiment, runs) == Some(true);
        let level = |runs: &[Trial]| {
            if is_stopped_by_probe(runs) {
                Level::AllFail
            } else if fits(runs) {
                Level::NoneFail
            } else {
                Level::FewFail
            }
        };
        // A very low timeout can tolerate a pause that a higher one does not. So we walk from the safe end to the first miss.
        let mut shares = LADDER;
        if experiment == Experiment::Pause {
            shares.reverse();
        }
        let mut first = rows.clone();
        for index in shares.map(|share| self.scale.index_of(limit_ms * share)) {
            first.insert(index);
            let runs = bench.scouted(experiment as usize, &[self.scale.text(index)])?;
            if level(&runs[0]) == Level::FewFail {
                break;
            }
        }
        bench.refine(experiment as usize, &self.scale, first, &level)
    }

    /// The roundest value in the middle third of a range.
    fn round_middle(&self, Range { start, end }: Range<usize>) -> usize {
        let margin = (end - start) / 3;
        let middle = start.midpoint(end);
        let roundness = |index: &usize| {
            let timeout_ms = self.scale.number(*index) as u64;
            let divisors = [5000, 1000, 500, 100].into_iter();
            (
                divisors
                    .take_while(|divisor| !timeout_ms.is_multiple_of(*divisor))
                    .count(),
                index.abs_diff(middle),
            )
        };
        (start + margin..=end - margin)
            .min_by_key(roundness)
            .unwrap_or(middle)
    }
}
