//! Finds the values of a number at which a drill begins to fail, or stops failing.

mod verdict;

use std::path::Path;
use std::sync::atomic::AtomicBool;

use redrill_reports::search::{Breaks, Line, Missed, Point, SearchData, Subject, Tally, Trial};
use redrill_reports::summary::{DrillOutcome, Invocation};
use redrill_sim::limits::RUNS;
use redrill_sim::scenario::{Scenario, Trigger};
use redrill_sim::{RunError, WorldKind, run};

use super::plan::{Options, check_axes, combinations};
use super::{SweepError, identity};
use crate::advice::trial::seconds;
use crate::drill::{Axis, Diagnostic, DrillFile, Find, InvalidDrill, ParsedDrill, grid};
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
    path: String,
    scale: Scale,
    lines: Vec<PlannedLine>,
    limits: Limits,
    seeds: Seeds,
    subject: Subject,
    digest: String,
    warnings: Vec<Diagnostic>,
}

/// One combination of the values of the other axes.
#[derive(Clone, Debug)]
struct PlannedLine {
    label: String,
    /// Its overrides, as `path=value`.
    set: Vec<String>,
    /// The drill before the search changes its number.
    scenario: Scenario,
}

/// The drill with one value.
struct Variant {
    scenario: Scenario,
    set: Vec<String>,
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
        let lines = lines(&arguments.axes, &arguments.fixed, |set| {
            servers.parse(&file, set)
        })?;
        let world = servers.world_instead_of(options.world);
        let mut search = Self {
            digest: digest(&file, &base, &find, &lines, &limits, &servers, world),
            subject: subject(
                &base.scenario,
                &lines,
                &find,
                &arguments.axes,
                &limits,
                world,
            ),
            seeds: seeds(options, &servers, &base.scenario)?,
            scale: Scale::new([find.low, find.high], &find.unit, PRECISION, false),
            path: find.path.clone(),
            warnings: base.warnings,
            file,
            servers,
            world,
            lines,
            limits,
        };
        let own_seeds = search.seeds.shard.seed_count(&search.seeds.all);
        RUNS.check(own_seeds.saturating_mul(USUAL_VALUES * search.lines.len() as u64))?;
        search.scale = search.valid_scale(&find)?;
        Ok(search)
    }

    /// Only the drill language knows which numbers can have fractions, and which can be 0.
    fn valid_scale(&self, find: &Find) -> Result<Scale, InvalidDrill> {
        let is_refused = |value: String| self.variant(&self.lines[0], &value).is_err();
        let is_whole = self.scale.fraction().is_some_and(is_refused);
        let mut scale = Scale::new([find.low, find.high], &find.unit, PRECISION, is_whole);
        if find.low == 0.0 && is_refused(scale.text(0)) {
            scale.remove_zero();
        }
        for line in &self.lines {
            self.variant(line, &scale.text(0))?;
            self.variant(line, &scale.text(scale.last()))?;
        }
        Ok(scale)
    }

    #[must_use]
    pub fn name(&self) -> &str {
        &self.subject.drill
    }

    /// Warnings about settings that are valid but probably not intended.
    #[must_use]
    pub fn warnings(&self) -> &[Diagnostic] {
        &self.warnings
    }

    /// Identifies the drill and the options, but not the seeds.
    #[doc(hidden)]
    #[must_use]
    pub fn digest(&self) -> &str {
        &self.digest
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

    /// `None` if it was stopped.
    ///
    /// # Errors
    /// As [`Self::run`]; also if the runs cannot be saved.
    #[doc(hidden)]
    pub fn run_watched(&self, watch: Watch<'_>) -> Result<Option<Breaks>, SweepError> {
        let run = |key: &Key| self.trial(key);
        let mut bench = Bench::open(self.digest.clone(), &self.seeds, watch, &run)?;
        let lines = (0..self.lines.len()).map(|line| self.search(line, &mut bench));
        let lines = trials::unless_stopped(lines.collect())?;
        Ok(lines
            .map(|lines| Breaks::new(SearchData::new(self.subject.clone(), bench.finish(lines)))))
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
                let set = set.unwrap_or_else(|_| self.overrides(planned, &value));
                let position = grid::position(&value).unwrap_or(self.scale.number(*index));
                Point::new(value, position, self.invocation(set).repeat_all(&[]), runs)
            });
        Ok(Line::new(planned.label.clone(), points.collect()))
    }

    fn trial(&self, key: &Key) -> Result<Trial, RunError> {
        let Variant { scenario, set } = match self.variant(&self.lines[key.line], &key.value) {
            Ok(variant) => variant,
            Err(bad) => {
                let why = bad.errors.first().map(|error| error.message().to_owned());
                return Ok(Trial::new(key.seed, DrillOutcome::Inconclusive, why));
            }
        };
        let command = self.invocation(set).repeat(key.seed);
        let run = run(&scenario, key.seed, self.world);
        let summary = judge(&scenario, key.seed, &|_| (), run, &command, &|_| ())?;
        Ok(self.limits.judge(&scenario, &summary))
    }

    fn overrides(&self, line: &PlannedLine, value: &str) -> Vec<String> {
        let mut set = line.set.clone();
        set.push(format!("{}={value}", self.path));
        set
    }

    /// If the value makes the steps end later, the drill lasts that much longer. Otherwise it would cut a long fault short,
    /// and call it harmless.
    fn variant(&self, line: &PlannedLine, value: &str) -> Result<Variant, InvalidDrill> {
        let load = |longer_us: u64| {
            let mut set = self.overrides(line, value);
            let duration_us = line.scenario.duration_us.saturating_add(longer_us);
            set.extend((longer_us > 0).then(|| format!("duration={}", seconds(duration_us))));
            let scenario = self.servers.parse(&self.file, &set)?.scenario;
            Ok::<_, InvalidDrill>(Variant { scenario, set })
        };
        if !self.path.starts_with("step.") {
            return load(0);
        }
        // A step that begins after the end is an error, so we need a longer drill even to see it.
        let value_us = crate::drill::duration(value).map_or(0, |time| time.as_micros() as u64);
        let plain = load(0);
        let end_us = match &plain {
            Ok(plain) => end_of_steps_us(&plain.scenario),
            Err(_) => load(value_us).map_or(0, |longer| end_of_steps_us(&longer.scenario)),
        };
        let later_us = end_us.saturating_sub(end_of_steps_us(&line.scenario));
        let is_long_enough =
            |plain: &Variant| plain.scenario.duration_us >= line.scenario.duration_us + later_us;
        if later_us == 0 || plain.as_ref().is_ok_and(is_long_enough) {
            return plain;
        }
        load(later_us)
    }

    fn invocation(&self, set: Vec<String>) -> Invocation {
        let is_default = self.world == WorldKind::Event || !self.servers.is_empty();
        Invocation {
            drill: self.file.shown.clone(),
            world: (!is_default).then(|| self.world.name().to_owned()),
            set,
            further: self.servers.arguments().to_vec(),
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

/// When the last step ends, as far as that is known before the run.
fn end_of_steps_us(scenario: &Scenario) -> u64 {
    let (mut start_us, mut end_us) = (0, 0);
    for step in &scenario.steps {
        start_us = match step.trigger {
            Trigger::At { at_us, jitter_us } => at_us + jitter_us,
            Trigger::After { delay_us, .. } | Trigger::Then { delay_us } => start_us + delay_us,
            Trigger::Before | Trigger::Repair { .. } => start_us,
        };
        end_us = end_us.max(start_us + step.length_us().unwrap_or(0));
    }
    end_us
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

fn lines(
    axes: &[Axis],
    fixed: &[String],
    load: impl Fn(&[String]) -> Result<ParsedDrill, InvalidDrill>,
) -> Result<Vec<PlannedLine>, InvalidDrill> {
    let lines = combinations(axes).into_iter().map(|indexes| {
        let values = axes
            .iter()
            .zip(indexes)
            .map(|(axis, index)| (&axis.path, &axis.values[index]));
        let own = values
            .clone()
            .map(|(path, value)| format!("{path}={value}"));
        let set: Vec<String> = fixed.iter().cloned().chain(own).collect();
        let labels: Vec<&str> = values.map(|(_, value)| value.trim_matches('"')).collect();
        Ok(PlannedLine {
            label: labels.join(", "),
            scenario: load(&set)?.scenario,
            set,
        })
    });
    lines.collect()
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

fn subject(
    base: &Scenario,
    lines: &[PlannedLine],
    find: &Find,
    axes: &[Axis],
    limits: &Limits,
    world: WorldKind,
) -> Subject {
    let mut engines: Vec<String> = lines
        .iter()
        .map(|line| line.scenario.nodes_in_words())
        .collect();
    engines.sort();
    engines.dedup();
    let mut subject = Subject::default();
    subject.drill.clone_from(&base.name);
    subject.engine = engines.join(", ");
    subject.world = world.name().to_owned();
    subject.path.clone_from(&find.path);
    subject.axes = axes.iter().map(|axis| axis.path.clone()).collect();
    subject.limits = limits.texts(base);
    subject.notes = limits.notes(base);
    subject
}

/// The range is not part of it, so another one can use the finished runs.
fn digest(
    file: &DrillFile,
    base: &ParsedDrill,
    find: &Find,
    lines: &[PlannedLine],
    limits: &Limits,
    servers: &RealServers,
    world: WorldKind,
) -> String {
    let text = file.text.clone() + base.cluster_text.as_deref().unwrap_or_default();
    let mut parts = vec![
        text.replace("\r\n", "\n"),
        identity::of_recordings(&base.scenario.weather, &lines[0].set),
        serde_json::to_string(&base.scenario.builds()).unwrap_or_default(),
        format!("{} {world} {limits:?}", find.path),
    ];
    parts.extend(lines.iter().map(|line| format!("{:?}", line.set)));
    parts.extend(
        servers
            .commands()
            .iter()
            .map(|command| identity::of_program(command)),
    );
    trials::digest(&parts)
}
