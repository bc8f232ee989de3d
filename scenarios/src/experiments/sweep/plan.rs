//! Plans a sweep: combines the drill with the options, and parses the drill once per configuration.

use std::ops::Range;
use std::path::{Path, PathBuf};

use redrill_reports::summary::RunSummary;
use redrill_reports::sweep::{FAILURES_PER_YEAR, Goal, NODE_TIMEOUT};
use redrill_sim::limits::RUNS;
use redrill_sim::scenario::{Measure, Scenario, passwords};
use redrill_sim::trace::SIMULATION;
use redrill_sim::{Baselines, WorldKind};

use super::journal::Finished;
use super::limits;
use super::runner::Wanted;
use super::variant::{Load, Variant};
use super::weather_runs::Risks;
use crate::drill::unknown::Unknown;
use crate::drill::{Arguments, Axis, Diagnostic, DrillFile, InvalidDrill, ParsedDrill, grid};
use crate::run::servers::RealServers;
use crate::run::shard::Shard;

/// Default seeds of each configuration.
const DEFAULT_SEEDS: Range<u64> = 0..100;

/// The same for rounds. A 99th percentile needs 299.
const PLANNED_SEEDS: Range<u64> = 0..384;

/// What a sweep with records varies by default.
const TIMEOUTS: &str = "config.cluster-node-timeout=1000..15000:log8";

/// Maximum number of varied values, not counting the engine.
const MAX_AXES: usize = 2;

const MAX_CONFIGURATIONS: usize = 1000;

/// The options of a sweep. They override the `[sweep]` table of the drill.
#[derive(Clone, PartialEq, Debug)]
pub struct Options {
    /// Entries of the form `path=values`. A path with several values is varied, one with a single
    /// value is an override.
    pub set: Vec<String>,
    /// A folder with the files of `redrill record`, as `[weather] records`. If nothing else is varied, node-timeouts are
    /// compared.
    pub records: Option<PathBuf>,
    /// Engines to compare, separated by commas.
    pub engines: Option<String>,
    pub seeds: Option<Range<u64>>,
    /// Objectives such as `write-gap p99 < 10s`.
    pub slo: Vec<String>,
    /// Number of masters that really fail per cluster and year, for the yearly costs.
    pub failures_per_year: Option<f64>,
    pub world: WorldKind,
    /// Number of threads. The results do not depend on it.
    pub jobs: usize,
    /// The part of the sweep that this machine runs.
    pub shard: Shard,
}

/// A valid sweep.
#[derive(Clone, Debug)]
pub struct Sweep {
    pub(super) text: String,
    pub(super) file: DrillFile,
    pub(super) fixed: Vec<String>,
    pub(super) axes: Vec<Axis>,
    /// Whether redrill has chosen the node-timeouts, so that it may add some.
    pub(super) has_own_grid: bool,
    pub(super) goals: Vec<Goal>,
    /// The measures whose limits in `[expect]` the options replace.
    pub(super) replaced: Vec<Measure>,
    pub(super) seeds: Range<u64>,
    /// The seeds that rounds plan with; `None` if the options decide which ones run.
    pub(super) planned_seeds: Option<Range<u64>>,
    pub(super) failures_per_year: f64,
    pub(super) world: WorldKind,
    pub(super) servers: RealServers,
    /// What identifies each program of the user.
    pub(super) programs: Vec<String>,
    pub(super) baselines: Baselines,
    pub(super) jobs: usize,
    pub(super) shard: Shard,
    pub(super) base: Scenario,
    /// The paths of the axes on which the value of the real cluster is unknown.
    pub(super) unknown_paths: Vec<String>,
    pub(super) configurations: Vec<PlannedConfiguration>,
    pub(super) warnings: Vec<Diagnostic>,
    pub(super) assumptions: Vec<String>,
}

/// A configuration of a sweep.
#[derive(Clone, Debug)]
pub(super) struct PlannedConfiguration {
    /// For each axis, the index of its value.
    pub(super) value_indexes: Vec<usize>,
    /// The overrides of this configuration, as `path=value`.
    pub(super) set: Vec<String>,
    pub(super) scenario: Scenario,
    pub(super) risks: Risks,
}

impl PlannedConfiguration {
    /// Whether rounds have left out the short runs that count what the weather does.
    pub(super) fn lacks_weather(&self, run: &RunSummary) -> bool {
        run.simulation == Some(SIMULATION) && run.weather_runs.is_empty() && !self.risks.is_empty()
    }
}

impl Default for Options {
    fn default() -> Self {
        Self {
            set: Vec::new(),
            records: None,
            engines: None,
            seeds: None,
            slo: Vec::new(),
            failures_per_year: None,
            world: WorldKind::Event,
            jobs: crate::run::cores(),
            shard: Shard::WHOLE,
        }
    }
}

impl Options {
    pub(super) fn arguments(&self) -> Result<Arguments, InvalidDrill> {
        let mut arguments = Arguments::read(&self.set, self.engines.as_deref(), &self.slo)?;
        if let Some(folder) = &self.records {
            let folder = toml::Value::from(folder.display().to_string());
            arguments.fixed.push(format!("weather.records={folder}"));
        }
        Ok(arguments)
    }
}

impl Sweep {
    /// Reads a drill file, or a drill of the library, and plans the sweep.
    ///
    /// # Errors
    /// [`InvalidDrill`] with all errors in the drill, the options and the values, or if the file
    /// cannot be read.
    pub fn from_file(path: impl AsRef<Path>, options: &Options) -> Result<Self, InvalidDrill> {
        Self::from_file_on(path, options, RealServers::default())
    }

    /// Parses a drill and plans the sweep.
    ///
    /// # Errors
    /// [`InvalidDrill`] with all errors in the drill, the options and the values.
    pub fn parse(text: &str, options: &Options) -> Result<Self, InvalidDrill> {
        let file = DrillFile::new("drill.toml", "drill", text.to_owned());
        Self::read(file, options, RealServers::default())
    }

    fn read(
        file: DrillFile,
        options: &Options,
        servers: RealServers,
    ) -> Result<Self, InvalidDrill> {
        let mut arguments = options.arguments()?;
        let load = |set: &[String]| servers.parse(&file, set);
        let base = load(&arguments.fixed)?;
        let is_varied = |axis: &Axis| axis.values.len() > 1;
        let mut has_own_grid =
            file.is_of_library() && arguments.axes.iter().all(|it| it.path != NODE_TIMEOUT);
        if options.records.is_some()
            && !base.sweep.axes.iter().chain(&arguments.axes).any(is_varied)
        {
            has_own_grid = true;
            arguments
                .axes
                .extend(Arguments::read(&[TIMEOUTS.to_owned()], None, &[])?.axes);
        }
        let mut axes = axes(&base, &arguments)?;
        if base.cluster_text.is_some() {
            add_own_timeout(&mut axes, &base.scenario, &arguments);
        }
        let configurations = configurations(&axes, &base.scenario, &arguments.fixed, &load)?;
        let paths = axes.iter().map(|axis| axis.path.clone());
        let assumptions = assumptions(&base, |unknown| {
            axes.iter().any(|axis| unknown.has_key(&axis.path))
        });
        let unknown_paths = paths.filter(|path| is_unknown(&base, path)).collect();
        let mut base_text = base.identity(&file);
        if limits::has_own_limits(&base.scenario) {
            // Runs that were saved without a look at the limits lack their caveats, so they are those of another sweep.
            base_text += "\nwith limits";
        }
        let replaced = arguments.goals.iter().map(|goal| goal.measure).collect();
        let goals = match arguments.goals.is_empty() {
            true => base.sweep.goals,
            false => arguments.goals,
        };
        let is_free = options.seeds.is_none() && options.shard.is_whole();
        let planned_seeds = is_free.then(|| base.sweep.seeds.clone().unwrap_or(PLANNED_SEEDS));
        let seeds = options.seeds.clone().or(base.sweep.seeds);
        let own = options
            .shard
            .seed_count(&seeds.clone().unwrap_or(DEFAULT_SEEDS));
        RUNS.check(own.saturating_mul(configurations.len() as u64))?;
        let failures_per_year = options.failures_per_year.or(base.sweep.failures_per_year);
        Ok(Self {
            text: base_text,
            replaced,
            fixed: arguments.fixed,
            unknown_paths,
            axes,
            has_own_grid,
            goals,
            seeds: seeds.unwrap_or(DEFAULT_SEEDS),
            planned_seeds,
            failures_per_year: failures_per_year.unwrap_or(FAILURES_PER_YEAR),
            world: servers.world_instead_of(options.world),
            programs: servers.client_hashes(),
            baselines: Baselines::default(),
            servers,
            jobs: options.jobs,
            shard: options.shard,
            base: base.scenario,
            configurations,
            warnings: base.warnings,
            assumptions,
            file,
        })
    }

    /// The values of a configuration, separated by commas.
    pub(super) fn label(&self, value_indexes: &[usize]) -> String {
        let values = value_indexes.iter().zip(&self.axes);
        let values: Vec<&str> = values
            .map(|(index, axis)| axis.values[*index].trim_matches('"'))
            .collect();
        values.join(", ")
    }

    /// The numeric position of a value on its axis.
    pub(super) fn position(text: &str) -> Option<f64> {
        grid::position(text)
    }
}

pub(super) fn assumptions(base: &ParsedDrill, is_varied: impl Fn(&Unknown) -> bool) -> Vec<String> {
    let fixed = base.unknowns.iter().filter(|unknown| !is_varied(unknown));
    fixed.map(Unknown::assumption).collect()
}

/// The axes of `[sweep]` and of the command line. For the same path the command line wins.
fn axes(base: &ParsedDrill, arguments: &Arguments) -> Result<Vec<Axis>, InvalidDrill> {
    let fixed = |axis: &Axis| {
        let mut fixed = arguments.fixed.iter();
        fixed.any(|set| {
            set.split('=')
                .next()
                .is_some_and(|path| Axis::path(path) == axis.path)
        })
    };
    let mut axes: Vec<Axis> = base.sweep.axes.clone();
    axes.retain(|axis| !fixed(axis));
    for axis in &arguments.axes {
        match axes.iter_mut().find(|it| it.path == axis.path) {
            Some(same) => same.values.clone_from(&axis.values),
            None => axes.push(axis.clone()),
        }
    }
    if axes.iter().all(|axis| axis.values.len() == 1) {
        return Err(InvalidDrill::one(Diagnostic::without_position(
            "there is nothing to vary".to_owned(),
            "add --set config.cluster-node-timeout=1000..15000:log8, or a [sweep] table in the \
             drill",
        )));
    }
    check_axes(&axes)?;
    Ok(axes)
}

/// Refuses axes that are too many, or that would show a password.
pub(super) fn check_axes(axes: &[Axis]) -> Result<(), InvalidDrill> {
    let bad = |message: String, help: &str| {
        Err(InvalidDrill::one(Diagnostic::without_position(
            message, help,
        )))
    };
    let has_password = |axis: &&Axis| {
        let mut sets = axis
            .values
            .iter()
            .map(|value| format!("{}={value}", axis.path));
        sets.any(|set| !passwords::in_override(&set).is_empty())
    };
    if let Some(Axis { path, .. }) = axes.iter().find(has_password) {
        return bad(
            format!("a sweep cannot vary `{path}`, because its results would show the passwords"),
            "set one value in the drill, outside of [sweep]",
        );
    }
    let by_set = axes.iter().filter(|axis| axis.path != "engine").count();
    let count = axes.iter().map(|axis| axis.values.len()).product::<usize>();
    if by_set > MAX_AXES {
        let paths: Vec<&str> = axes.iter().map(|axis| axis.path.as_str()).collect();
        return bad(
            format!(
                "{by_set} values are varied, but the limit is {MAX_AXES}: {}",
                paths.join(", ")
            ),
            "give the others a single value",
        );
    }
    if count > MAX_CONFIGURATIONS {
        return bad(
            format!("{count} configurations are too many: the limit is {MAX_CONFIGURATIONS}"),
            "use fewer values per axis",
        );
    }
    Ok(())
}

/// An import that could not read the settings marks only the main ones as unknown. It knows the others no better.
fn is_unknown(drill: &ParsedDrill, path: &str) -> bool {
    let is_unwritten_setting = path
        .strip_prefix("config.")
        .is_some_and(|name| !drill.scenario.config_text.contains_key(name));
    drill.unknowns.iter().any(|unknown| {
        unknown.has_key(path) || is_unwritten_setting && unknown.key().starts_with("config.")
    })
}

/// A drill that runs on another cluster does not know that one's node-timeout, with which the advice compares.
fn add_own_timeout(axes: &mut [Axis], cluster: &Scenario, arguments: &Arguments) {
    let is_timeout = |axis: &Axis| axis.path == NODE_TIMEOUT;
    let own = cluster.config.cluster_node_timeout_ms;
    let axis = axes.iter_mut().find(|it| is_timeout(it));
    if let Some(axis) = axis.filter(|_| !arguments.axes.iter().any(is_timeout)) {
        axis.insert(own.unsigned_abs());
    }
}

impl Axis {
    /// Adds a number in its order, unless the axis has it.
    pub(super) fn insert(&mut self, number: u64) {
        let position = |value: &String| grid::position(value);
        let wanted = Some(number as f64);
        if !self.values.iter().any(|it| position(it) == wanted) {
            let index = self.values.partition_point(|it| position(it) < wanted);
            self.values.insert(index, number.to_string());
        }
    }
}

/// Parses the drill for every combination of values. Reports each error once.
pub(super) fn configurations(
    axes: &[Axis],
    base: &Scenario,
    fixed: &[String],
    load: Load<'_>,
) -> Result<Vec<PlannedConfiguration>, InvalidDrill> {
    let mut configurations = Vec::new();
    let mut errors: Vec<Diagnostic> = Vec::new();
    for value_indexes in combinations(axes) {
        let values = axes.iter().zip(&value_indexes);
        let values = values.map(|(axis, index)| (axis.path.as_str(), axis.values[*index].as_str()));
        match Variant::of(base, fixed, &values.collect::<Vec<_>>(), load) {
            Ok(Variant { scenario, set }) => configurations.push(PlannedConfiguration {
                value_indexes,
                set,
                risks: Risks::of(&scenario),
                scenario,
            }),
            Err(bad) => {
                for diagnostic in bad.errors {
                    let style = crate::drill::TextStyle::default();
                    let text = diagnostic.render(style);
                    if errors.iter().all(|known| known.render(style) != text) {
                        errors.push(diagnostic);
                    }
                }
            }
        }
    }
    match errors.is_empty() {
        true => Ok(configurations),
        false => Err(InvalidDrill::new(errors, Vec::new())),
    }
}

/// All combinations of value indexes. The last axis changes fastest.
pub(super) fn combinations(axes: &[Axis]) -> Vec<Vec<usize>> {
    let mut all: Vec<Vec<usize>> = vec![Vec::new()];
    for axis in axes {
        all = all
            .into_iter()
            .flat_map(|value_indexes| {
                (0..axis.values.len()).map(move |index| {
                    let mut value_indexes = value_indexes.clone();
                    value_indexes.push(index);
                    value_indexes
                })
            })
            .collect();
    }
    all
}

/// For the command. Any release may change these.
#[doc(hidden)]
impl Sweep {
    #[must_use]
    pub const fn has_programs(&self) -> bool {
        !self.programs.is_empty()
    }

    /// A short hash that identifies the drill and the varied values.
    #[must_use]
    pub fn digest(&self) -> String {
        super::identity::digest(self)
    }

    /// As [`Sweep::from_file`], for real servers.
    ///
    /// # Errors
    /// As [`Sweep::from_file`]; also if real servers cannot run a configuration.
    pub fn from_file_on(
        path: impl AsRef<Path>,
        options: &Options,
        servers: RealServers,
    ) -> Result<Self, InvalidDrill> {
        Self::read(DrillFile::find(path.as_ref())?, options, servers)
    }

    pub fn name(&self) -> &str {
        &self.base.name
    }

    /// Whether the value at this path is varied.
    pub fn varies(&self, path: &str) -> bool {
        self.axes.iter().any(|axis| axis.path == path)
    }

    /// What the runs assume for the values that are `"unknown"` and not varied, as clauses.
    pub fn assumptions(&self) -> &[String] {
        &self.assumptions
    }

    /// Warnings about settings that are valid but probably not intended.
    pub fn warnings(&self) -> &[Diagnostic] {
        &self.warnings
    }

    pub fn configuration_count(&self) -> usize {
        self.configurations.len()
    }

    pub fn seeds(&self) -> Range<u64> {
        self.seeds.clone()
    }

    /// The number of seeds that this machine runs.
    pub fn seed_count(&self) -> u64 {
        self.shard.seed_count(&self.seeds)
    }

    /// Number of threads.
    pub fn jobs(&self) -> usize {
        self.jobs
    }

    pub fn run_count(&self) -> u64 {
        self.seed_count() * self.configurations.len() as u64
    }

    /// The number of runs of this sweep that are in `finished`.
    pub fn count_of(&self, finished: &Finished) -> u64 {
        let is_mine = |(configuration, seed): &(usize, u64)| {
            self.has(finished, Wanted::whole(*configuration, *seed))
                && self.seeds.contains(seed)
                && self.shard.has(*seed)
        };
        finished.keys().filter(|key| is_mine(key)).count() as u64
    }
}
