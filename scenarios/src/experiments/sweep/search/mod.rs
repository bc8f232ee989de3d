//! Finds the values of a number at which a drill begins to fail, or stops failing.

pub(super) mod verdict;

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::atomic::AtomicBool;

use redrill_reports::search::{Breaks, Line, Missed, Point, SearchData, Subject, Tally, Trial};
use redrill_reports::summary::{DrillOutcome, Invocation};
use redrill_sim::limits::RUNS;
use redrill_sim::scenario::Scenario;
use redrill_sim::{Baselines, RunError, WorldKind};

use super::plan::{Options, check_axes, combinations};
use super::variant::Variant;
use super::{SweepError, identity};
use crate::drill::{Axis, Diagnostic, DrillFile, Find, InvalidDrill, grid};
use crate::experiments::trials::{self, Bench, Halt, Key, Level, Scale, Seeds, Watch};
use crate::run::judge::judge;
use crate::run::memory;
use crate::run::servers::RealServers;
use verdict::Limits;

/// With so many, "never" means less than 5 %. Real processes are much slower, and get fewer.
const SEEDS: u64 = 60;
const SEEDS_WITH_PROCESSES: u64 = 20;

/// Neighbouring values differ by at most this share.
const PRECISION: f64 = 0.02;

/// About how many values a line needs.
const USUAL_VALUES: u64 = 25;

/// A valid search: what `redrill sweep --find` does.
///
/// ```
/// use redrill::sweep::{Options, Search};
///
/// # fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let drill = r#"
///     duration = "8s"
///     config.cluster-node-timeout = 1000
///     workload.clients = { count = 1, rate = "1/s" }
///     [[step]]
///     at = "2s"
///     stall = "m1"
///     for = "1s"
///     [expect]
///     failovers = "max <= 0"
/// "#;
/// let options = Options { seeds: Some(0..4), ..Options::default() };
/// let found = Search::parse(drill, "step.1.for=500ms..3s", &options)?.run()?;
/// assert!(found.never_up_to() >= Some(1000.0), "{found}");
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct Search {
    file: DrillFile,
    servers: RealServers,
    world: WorldKind,
    /// With that of its cluster.
    text: String,
    /// The drill with only the `fixed` overrides.
    base: Scenario,
    fixed: Vec<String>,
    scale: Scale,
    lines: Vec<PlannedLine>,
    limits: Limits,
    baselines: Baselines,
    seeds: Seeds,
    subject: Subject,
    warnings: Vec<Diagnostic>,
    assumptions: Vec<String>,
}

/// One combination of the values of the other axes.
#[derive(Clone, Debug)]
struct PlannedLine {
    /// Each with its path.
    values: Vec<(String, String)>,
}

impl PlannedLine {
    fn all(axes: &[Axis]) -> Vec<Self> {
        let lines = combinations(axes).into_iter().map(|indexes| {
            let values = axes.iter().zip(indexes);
            let values =
                values.map(|(axis, index)| (axis.path.clone(), axis.values[index].clone()));
            Self {
                values: values.collect(),
            }
        });
        lines.collect()
    }

    fn label(&self) -> String {
        let values = self.values.iter().map(|(_, value)| value.trim_matches('"'));
        values.collect::<Vec<_>>().join(", ")
    }
}

impl Search {
    /// Reads a drill file, or a drill of the library. `find` is the number and its range: `step.1.for=1s..30s`.
    ///
    /// Each run is judged by itself: by [`Options::slo`], or without that by what the drill expects. [`Options::set`] can vary
    /// one more value. The `[sweep]` table of the drill does not apply.
    ///
    /// # Errors
    /// [`InvalidDrill`] with the errors in the drill, the options or the range, or if the file cannot be read.
    pub fn from_file(
        path: impl AsRef<Path>,
        find: &str,
        options: &Options,
    ) -> Result<Self, InvalidDrill> {
        Self::from_file_on(path, find, options, RealServers::default())
    }

    /// As [`Search::from_file`], with the text of a drill.
    ///
    /// # Errors
    /// As [`Search::from_file`].
    pub fn parse(text: &str, find: &str, options: &Options) -> Result<Self, InvalidDrill> {
        let file = DrillFile::new("drill.toml", "drill", text.to_owned());
        Self::read(file, find, options, RealServers::default())
    }

    fn read(
        file: DrillFile,
        find: &str,
        options: &Options,
        servers: RealServers,
    ) -> Result<Self, InvalidDrill> {
        let (find, arguments) = (Find::read(find)?, options.arguments()?);
        check_paths(&find, &arguments.axes)?;
        let base = servers.parse(&file, &arguments.fixed)?;
        let limits = Limits::of(&arguments.goals, &base.scenario)?;
        let world = servers.world_instead_of(options.world);
        let mut subject = Subject::default();
        subject.drill.clone_from(&base.scenario.name);
        subject.world = world.name().to_owned();
        subject.path.clone_from(&find.path);
        subject.axes = arguments
            .axes
            .iter()
            .map(|axis| axis.path.clone())
            .collect();
        subject.limits = limits.texts(&base.scenario);
        let assumptions = super::plan::assumptions(&base, |unknown| {
            unknown.has_key(&subject.path)
                || arguments
                    .axes
                    .iter()
                    .any(|axis| unknown.has_key(&axis.path))
        });
        subject.notes = limits.notes(&base.scenario);
        let mut search = Self {
            seeds: seeds(options, &servers, &base.scenario)?,
            scale: Scale::new([find.low, find.high], &find.unit, PRECISION, false),
            lines: PlannedLine::all(&arguments.axes),
            fixed: arguments.fixed,
            text: base.identity(&file),
            base: base.scenario,
            warnings: base.warnings,
            assumptions,
            subject,
            file,
            servers,
            world,
            limits,
            baselines: Baselines::default(),
        };
        let own_seeds = search.seeds.shard.seed_count(&search.seeds.all);
        RUNS.check(own_seeds.saturating_mul(USUAL_VALUES * search.lines.len() as u64))?;
        search.scale = search.valid_scale(&find);
        search.subject.engine = search.check_ends()?;
        Ok(search)
    }

    /// Only the drill language knows which numbers can have fractions, and which can be 0.
    fn valid_scale(&self, find: &Find) -> Scale {
        let is_refused = |value: String| self.variant(&self.lines[0], &value).is_err();
        let is_whole = self.scale.fraction().is_some_and(is_refused);
        let mut scale = Scale::new([find.low, find.high], &find.unit, PRECISION, is_whole);
        if find.low == 0.0 && is_refused(scale.text(0)) {
            scale.remove_zero();
        }
        scale
    }

    /// Reads the drill with the lowest and the highest value of each line. Returns the engines of these drills.
    fn check_ends(&self) -> Result<String, InvalidDrill> {
        let mut engines = BTreeSet::new();
        for line in &self.lines {
            for index in [0, self.scale.last()] {
                let variant = self.variant(line, &self.scale.text(index))?;
                engines.insert(variant.scenario.nodes_in_words());
            }
        }
        Ok(Vec::from_iter(engines).join(", "))
    }

    /// Makes all runs. The result does not depend on the number of threads.
    ///
    /// # Errors
    /// [`SweepError`] if the drill cannot be run.
    pub fn run(&self) -> Result<Breaks, SweepError> {
        let watch = Watch {
            folder: None,
            stop: &AtomicBool::new(false),
            each: &|| (),
        };
        let stopped =
            || SweepError::Threads(RunError::Threads("the search was stopped".to_owned()));
        self.run_watched(watch)?.ok_or_else(stopped)
    }

    fn search(&self, line: usize, bench: &mut Bench<'_>) -> Result<Line, Halt> {
        let first = bench.survey(line, &self.scale, &level)?;
        let chosen = bench.refine(line, &self.scale, first, &level)?;
        let values: Vec<String> = chosen.iter().map(|index| self.scale.text(*index)).collect();
        let runs = bench.all(line, &values)?;
        let planned = &self.lines[line];
        let points = chosen
            .iter()
            .zip(values)
            .zip(runs)
            .map(|((index, value), runs)| {
                let set = self.variant(planned, &value).map(|variant| variant.set);
                let set = set.unwrap_or_else(|_| vec![format!("{}={value}", self.subject.path)]);
                let position = grid::position(&value).unwrap_or(self.scale.number(*index));
                Point::new(value, position, self.invocation(set).repeat_all(&[]), runs)
            });
        Ok(Line::new(planned.label(), points.collect()))
    }

    fn trial(&self, key: &Key) -> Result<Trial, RunError> {
        let Variant { mut scenario, set } = match self.variant(&self.lines[key.line], &key.value) {
            Ok(variant) => variant,
            Err(bad) => {
                let why = bad.errors.first().map(|error| error.message().to_owned());
                return Ok(Trial::new(key.seed, DrillOutcome::Inconclusive, why));
            }
        };
        let command = self.invocation(set).repeat(key.seed);
        // What a run measures depends on its limits.
        if let Limits::Given(limits) = &self.limits {
            scenario.expectations.extend(limits.clone());
        }
        let run = self.baselines.run(&scenario, key.seed, self.world);
        let summary = judge(&scenario, key.seed, &|_| (), run, &command, &|_| ())?;
        Ok(self.limits.judge(&scenario, &summary))
    }

    fn variant(&self, line: &PlannedLine, value: &str) -> Result<Variant, InvalidDrill> {
        let others = line
            .values
            .iter()
            .map(|(path, value)| (path.as_str(), value.as_str()));
        let varied: Vec<_> = others
            .chain([(self.subject.path.as_str(), value)])
            .collect();
        let load = |set: &[String]| self.servers.parse(&self.file, set);
        Variant::of(&self.base, &self.fixed, &varied, &load)
    }

    fn invocation(&self, set: Vec<String>) -> Invocation {
        let is_default = self.world == WorldKind::Event || !self.servers.is_empty();
        Invocation {
            drill: self.file.shown.clone(),
            world: (!is_default).then(|| self.world.name().to_owned()),
            set,
            further: [self.servers.arguments(), &self.limits.arguments()].concat(),
            test: None,
        }
    }
}

fn level(runs: &[Trial]) -> Level {
    let tally = Tally::of(runs);
    match tally.how_often() {
        Missed::Never => Level::NoneFail,
        Missed::Always => Level::AllFail,
        Missed::Sometimes if tally.missed < tally.met => Level::FewFail,
        Missed::Sometimes => Level::MostFail,
        Missed::Undecided | _ => Level::Undecided,
    }
}

fn check_paths(find: &Find, others: &[Axis]) -> Result<(), InvalidDrill> {
    if others.iter().any(|axis| axis.path == find.path) {
        return Err(InvalidDrill::one(Diagnostic::without_position(
            format!(
                "`{}` has both a range to search and a list of values",
                find.path
            ),
            "remove its --set",
        )));
    }
    let searched = Axis {
        path: find.path.clone(),
        values: vec![grid::number_text(find.low, &find.unit)],
    };
    check_axes(&[others, &[searched]].concat())
}

fn seeds(
    options: &Options,
    servers: &RealServers,
    scenario: &Scenario,
) -> Result<Seeds, InvalidDrill> {
    let count = if servers.is_empty() {
        SEEDS
    } else {
        SEEDS_WITH_PROCESSES
    };
    let too_large = |error: memory::TooLarge| {
        InvalidDrill::one(Diagnostic::without_position(
            error.to_string(),
            "make the drill smaller",
        ))
    };
    Ok(Seeds {
        all: options.seeds.clone().unwrap_or(0..count),
        shard: options.shard,
        jobs: memory::threads(scenario, options.jobs).map_err(too_large)?,
    })
}

/// For the command. Any release may change these.
#[doc(hidden)]
impl Search {
    /// As [`Search::from_file`], for real servers and programs.
    ///
    /// # Errors
    /// As [`Search::from_file`]; also if real servers cannot run the drill.
    pub fn from_file_on(
        path: impl AsRef<Path>,
        find: &str,
        options: &Options,
        servers: RealServers,
    ) -> Result<Self, InvalidDrill> {
        Self::read(DrillFile::find(path.as_ref())?, find, options, servers)
    }

    pub fn name(&self) -> &str {
        &self.subject.drill
    }

    /// Warnings about settings that are valid but probably not intended.
    pub fn warnings(&self) -> &[Diagnostic] {
        &self.warnings
    }

    /// What the runs assume for the values that are `"unknown"` and not varied, as clauses.
    pub fn assumptions(&self) -> &[String] {
        &self.assumptions
    }

    /// Identifies the drill and the options. The range and the seeds are not part of it, so others can use the finished runs.
    pub fn digest(&self) -> String {
        let Self {
            fixed,
            lines,
            limits,
            world,
            ..
        } = self;
        let mut parts = vec![
            self.text.replace("\r\n", "\n"),
            identity::of_recordings(&self.base.weather, fixed),
            serde_json::to_string(&self.base.builds()).unwrap_or_default(),
            format!(
                "{} {world} {fixed:?} {lines:?} {}",
                self.subject.path,
                limits.identity()
            ),
        ];
        parts.extend(self.servers.client_hashes());
        trials::digest(&parts)
    }

    /// `None` if it was stopped.
    ///
    /// # Errors
    /// As [`Self::run`]; also if the runs cannot be saved.
    pub fn run_watched(&self, mut watch: Watch<'_>) -> Result<Option<Breaks>, SweepError> {
        let run = |key: &Key| self.trial(key);
        if !self.base.processes.is_empty() {
            // We cannot know whether a program is still the same.
            watch.folder = None;
        }
        let mut bench = Bench::open(self.digest(), &self.seeds, watch, &run)?;
        let lines = (0..self.lines.len()).map(|line| self.search(line, &mut bench));
        let lines = trials::unless_stopped(lines.collect())?;
        Ok(lines
            .map(|lines| Breaks::new(SearchData::new(self.subject.clone(), bench.finish(lines)))))
    }
}
