//! `redrill sweep`: runs a drill under many configurations and compares them.

use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressStyle};
use redrill::RealServers;
use redrill::internal::Journal;
use redrill::internal::Shard;
use redrill::sweep::{Finished, Options, Search, Sweep, SweepError};
use redrill_reports::charts::{Charted, ReferencePoint};
use redrill_reports::summary::{DrillOutcome, command_line};
use redrill_reports::sweep::{Between, NODE_TIMEOUT, Sweep as SweepResult, SweepData, table};
use redrill_reports::text::{TERMINAL_WIDTH, grouped, wrapped};
use redrill_sim::WorldKind;

use super::output::Styled;
use super::{Exit, Format, files, interrupt, one_result, output, trials};
use crate::cluster::ClusterArguments;
use crate::completions::DrillPath;
use crate::files::SweepJson;
use crate::input_warnings;
use crate::servers::ServerArguments;

/// Run a drill with many configurations and recommend one of them, or find where it begins to fail.
///
/// Every configuration runs the same seeds and meets the same faults. Finished runs are saved at
/// once to runs.ndjson, so the same command continues an interrupted sweep, unless it has a --client. At the end the folder
/// contains sweep.json (all results), runs.csv (one row per run), report.html (works offline) and
/// the charts. With --find, the results are in search.json.
#[derive(Debug, clap::Args)]
pub(crate) struct SweepArguments {
    /// The drill: a file, or a name from `redrill drills`. Its [sweep] table contains the defaults for the options
    /// below.
    #[arg(value_name = "DRILL", value_parser = DrillPath, hide_possible_values = true)]
    pub(crate) drill: PathBuf,
    #[command(flatten)]
    pub(crate) cluster: ClusterArguments,
    /// The value to vary, for example config.cluster-node-timeout=1000..15000:log8,
    /// 1000..5000:step500, or a list separated by commas. Can be given twice. With a single value
    /// it is an override, as in run.
    #[arg(long, value_name = "PATH=VALUES")]
    set: Vec<String>,
    /// Find the values at which runs miss --expect, or else the drill's [expect], for example step.1.for=1s..30s. It works
    /// for any number in the drill, and --set can vary one more.
    #[arg(long, value_name = "PATH=FROM..TO", conflicts_with_all = ["failures_per_year", "measured"])]
    find: Option<String>,
    /// A folder with the files of `redrill record`. The nodes get the pauses, fsyncs and round trips of these hosts. If
    /// nothing else is varied, node-timeouts from 1 to 15 s are compared.
    #[arg(long, value_name = "DIR")]
    records: Option<PathBuf>,
    /// Server versions to compare, separated by commas.
    #[arg(long, value_name = "ENGINE,...")]
    pub(crate) engine: Option<String>,
    /// The number of seeds per configuration, or a range of seeds: 500, 100..600. Without it, each configuration runs as
    /// many as the objectives need; with --find 60, or 20 with --server or --client.
    #[arg(long, value_name = "N|A..B")]
    seeds: Option<Seeds>,
    /// The objectives, for example "write-gap p99 < 10s, false-failovers < 0.01/day".
    #[arg(long = "expect", value_name = "LIMITS")]
    slo: Vec<String>,
    /// The number of masters that really fail per cluster and year, for the yearly costs; 12 by
    /// default.
    #[arg(long, value_name = "N")]
    failures_per_year: Option<FailuresPerYear>,
    /// The world that simulates the run: event (fast) or turmoil (the complete server code).
    #[arg(long, value_name = "WORLD", value_parser = crate::one_of(WorldKind::ALL, WorldKind::name))]
    world: Option<WorldKind>,
    #[command(flatten)]
    servers: ServerArguments,
    /// Run this program as a client, as in run. No configuration in which it fails is recommended.
    #[arg(long, value_name = "COMMAND")]
    client: Vec<String>,
    /// Trials measured on real servers, one JSON object per line. Their medians are drawn on the
    /// trade-off chart of a sweep over cluster-node-timeout.
    #[arg(long, value_name = "MEASURED.jsonl")]
    measured: Vec<PathBuf>,
    /// Run only a part, for example 2/8 for the second of eight; `redrill merge` combines them. Slurm
    /// array jobs, GitLab and indexed Kubernetes jobs need no option.
    #[arg(long, value_name = "K/N")]
    shard: Option<Shard>,
    /// Print all tables of a sweep, not only the advice.
    #[arg(long)]
    details: bool,
    /// The folder for the output files; redrill-out/DRILL-sweep-DIGEST by default.
    #[arg(long, short, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,
    /// The format of the results on standard output. ndjson prints one line per run and a last line
    /// with the summary.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,
    /// Number of threads; one per core by default. The results do not depend on it.
    #[arg(long, value_name = "N")]
    jobs: Option<NonZeroUsize>,
}

/// Seeds, written as `N` or `A..B`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Seeds(pub(crate) Range<u64>);

/// The text is not a valid `--seeds` value.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error(
    "expected a number, for example 500 for the seeds 0 to 499, or FIRST..END, for example 100..600"
)]
pub(crate) struct BadSeeds;

impl FromStr for Seeds {
    type Err = BadSeeds;

    fn from_str(text: &str) -> Result<Self, BadSeeds> {
        redrill::internal::seeds(text).map(Self).ok_or(BadSeeds)
    }
}

/// The value of `--failures-per-year`.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct FailuresPerYear(f64);

/// The text is not a valid `--failures-per-year` value.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("expected a number that is not negative, for example 12 or 0.5")]
pub(crate) struct BadFailures;

impl FromStr for FailuresPerYear {
    type Err = BadFailures;

    fn from_str(text: &str) -> Result<Self, BadFailures> {
        let failures = text.trim().parse::<f64>().map_err(|_| BadFailures)?;
        match failures.is_finite() && failures >= 0.0 {
            true => Ok(Self(failures)),
            false => Err(BadFailures),
        }
    }
}

pub(crate) fn sweep(arguments: &SweepArguments) -> Exit {
    let mut options = Options {
        set: super::changes(arguments.cluster.file.as_deref(), None, &arguments.set),
        engines: arguments.engine.clone(),
        seeds: arguments.seeds.as_ref().map(|seeds| seeds.0.clone()),
        slo: arguments.slo.clone(),
        failures_per_year: arguments.failures_per_year.map(|failures| failures.0),
        records: arguments.records.clone(),
        ..Options::default()
    };
    if let Some(world) = arguments.world {
        options.world = world;
    }
    options.jobs = super::threads(arguments.jobs);
    options.shard = match shard(arguments.shard) {
        Ok(shard) => shard,
        Err(exit) => return exit,
    };
    let servers = match arguments.servers.find_with(&arguments.client) {
        Ok(servers) => servers,
        Err(exit) => return exit,
    };
    if let Some(find) = &arguments.find {
        return search(arguments, find, &options, servers).unwrap_or_else(|exit| exit);
    }
    let command = command(arguments, &servers);
    let sweep = match Sweep::from_file_on(&arguments.drill, &options, servers) {
        Ok(sweep) => sweep,
        Err(bad) => {
            output::invalid_drill(&bad);
            return Exit::InvalidDrill;
        }
    };
    input_warnings::of_drill(sweep.warnings(), sweep.assumptions());
    sweep.forewarning().inspect(|it| output::message(it));
    let folder = match &arguments.out {
        Some(folder) => folder.clone(),
        None if options.shard.is_whole() => default_folder(&sweep),
        None => {
            let part = options.shard.to_string().replace('/', "-of-");
            default_folder(&sweep).join(part)
        }
    };
    if !arguments.measured.is_empty() && !sweep.varies(NODE_TIMEOUT) {
        output::error(&format!(
            "--measured needs a sweep over the node-timeout; \
             add --set {NODE_TIMEOUT}=1000..15000:log8"
        ));
        return Exit::Usage;
    }
    // Read these files before the runs: an error in them must not appear only after hours.
    let references = match files::measured(&arguments.measured) {
        Ok(cells) => ReferencePoint::of_measured(&cells),
        Err(error) => return Exit::InvalidDrill.because(error),
    };
    let _lock = files::lock_folder(&folder);
    let stop = interrupt::flag();
    let in_rounds = sweep.for_rounds().filter(|_| arguments.shard.is_none());
    match run(&sweep, in_rounds.as_ref(), &folder, &stop) {
        Ok((swept, None)) => {
            let written = write(&command, &swept, &references, &folder);
            written.max(print(
                arguments.format,
                arguments.details,
                &swept,
                (written == Exit::Pass).then_some(&folder),
            ))
        }
        Ok((swept, Some(why))) => {
            report_incomplete(arguments, &command, &swept, &sweep, &folder, why)
        }
        Err(error) => failed(error),
    }
}

fn search(
    arguments: &SweepArguments,
    find: &str,
    options: &Options,
    servers: RealServers,
) -> Result<Exit, Exit> {
    let command = command_line(&command(arguments, &servers));
    let search = Search::from_file_on(&arguments.drill, find, options, servers)?;
    input_warnings::of_drill(search.warnings(), search.assumptions());
    let default_folder =
        || trials::default_folder(search.name(), "search", &search.digest(), options.shard);
    let folder = arguments.out.clone().unwrap_or_else(default_folder);
    let _lock = files::lock_folder(&folder);
    let found = trials::run(&folder, |watch| search.run_watched(watch))?;
    let view = trials::View {
        folder: &folder,
        format: arguments.format,
        details: arguments.details,
        command,
        tuner: None,
    };
    Ok(trials::report(Charted::Search(&found), &view))
}

/// Prints the error.
pub(super) fn failed(error: SweepError) -> Exit {
    let exit = match error {
        SweepError::Journal(_) => Exit::Usage,
        SweepError::Run { .. } | SweepError::Threads(_) | SweepError::OtherSimulation { .. } => {
            Exit::NothingRan
        }
    };
    exit.because(error)
}

/// The part that this process runs: the option, or what a job scheduler has assigned.
pub(super) fn shard(option: Option<Shard>) -> Result<Shard, Exit> {
    match (option, Shard::try_assigned(|name| std::env::var(name).ok())) {
        (Some(shard), _) => Ok(shard),
        (None, Ok(None)) => Ok(Shard::WHOLE),
        (None, Ok(Some((shard, variable)))) => {
            output::message(&format!(
                "part {shard}, as {variable} says; --shard 1/1 runs everything"
            ));
            Ok(shard)
        }
        (None, Err(error)) => {
            output::error(&wrapped(
                &error.to_string(),
                TERMINAL_WIDTH - "error: ".len(),
            ));
            Err(Exit::Usage)
        }
    }
}

/// The folder depends on the drill and on what is varied. So the same command continues an
/// interrupted sweep, and different sweeps do not collide.
fn default_folder(sweep: &Sweep) -> PathBuf {
    let drill = redrill::internal::file_name(sweep.name());
    Path::new("redrill-out").join(format!("{drill}-sweep-{}", sweep.digest()))
}

/// Why some runs of a sweep are missing.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Missing {
    Interrupted,
    /// The planned ones are complete, but not those of an added node-timeout.
    InterruptedBetween,
    /// The others come from another simulation.
    OtherSimulation,
}

/// The results. If runs are missing, also why.
fn run(
    sweep: &Sweep,
    in_rounds: Option<&Sweep>,
    folder: &Path,
    stop: &AtomicBool,
) -> Result<(SweepResult, Option<Missing>), SweepError> {
    let (journal, mut finished) = Journal::open(folder, sweep)?;
    // Rounds would show only a part of the runs of an older simulation, and could not add any.
    let in_rounds = in_rounds.filter(|_| Sweep::can_continue(&finished));
    let total = sweep.run_count();
    let done = sweep.count_of(&finished);
    if done > 0 {
        let of = if in_rounds.is_some() {
            String::new()
        } else {
            format!(" of {}", grouped(total))
        };
        output::message(&format!(
            "{}{of} runs are already in {}",
            grouped(done),
            folder.display()
        ));
    }
    let simulations: BTreeSet<u32> = finished.values().filter_map(|it| it.simulation).collect();
    if simulations.len() > 1 {
        input_warnings::give(
            "warning",
            "these runs come from two versions of the simulation, so the configurations \
             may differ because of that. Sweep again with an empty --out to be sure",
        );
    }
    if let Some(sweep) = in_rounds
        && let Some(swept) = run_in_rounds(sweep, &journal, &mut finished, stop)?
    {
        return run_between(sweep, swept, &journal, &finished, stop);
    }
    if done < total && !Sweep::can_continue(&finished) {
        let none = AtomicBool::new(true);
        let swept = sweep.run_until(&finished, &none, |_, _| Ok(()))?;
        return Ok((swept, Some(Missing::OtherSimulation)));
    }
    let started = Instant::now();
    let first = sweep.first_runs(&finished, stop, |index, run| journal.append(index, run))?;
    let left = total - done - first.len() as u64;
    if !first.is_empty() {
        let each = started.elapsed() / first.len() as u32;
        output::message(&expected(sweep, total - done, each.mul_f64(left as f64)));
    }
    finished.extend(first);
    let progress = progress(total, total - left);
    let swept = sweep.run_until(&finished, stop, |configuration, run| {
        journal.append(configuration, run)?;
        progress.inc(1);
        Ok(())
    });
    progress.finish_and_clear();
    if swept.is_ok() && total > done && !stop.load(Ordering::Relaxed) {
        output::message(&format!(
            "{} configurations, {} runs in {:.1} s",
            grouped(sweep.configuration_count() as u64),
            grouped(total - done),
            started.elapsed().as_secs_f64()
        ));
    }
    let swept = swept?;
    match swept.data.seeds.len() as u64 == sweep.seed_count() {
        true => run_between(sweep, swept, &journal, &finished, stop),
        false => Ok((swept, Some(Missing::Interrupted))),
    }
}

fn run_between(
    sweep: &Sweep,
    swept: SweepResult,
    journal: &Journal,
    finished: &Finished,
    stop: &AtomicBool,
) -> Result<(SweepResult, Option<Missing>), SweepError> {
    if swept.between().is_none() {
        return Ok((swept, None));
    }
    let style = ProgressStyle::with_template("{spinner} {pos} more runs, {per_sec}");
    let progress =
        progress(0, 0).with_style(style.unwrap_or_else(|_| ProgressStyle::default_spinner()));
    let adding = |it: Between| {
        let (low, middle, high) = (it.low_ms, it.middle_ms, it.high_ms);
        let text =
            format!("the answer may lie between {low} and {high}, so the sweep adds {middle}");
        progress.suspend(|| output::message(&text));
    };
    let finer = sweep.run_between(swept.clone(), finished, stop, adding, |number, run| {
        progress.inc(1);
        journal.append(number, run)
    });
    progress.finish_and_clear();
    Ok(finer?.map_or((swept, Some(Missing::InterruptedBetween)), |it| (it, None)))
}

/// `None` if it was interrupted.
fn run_in_rounds(
    sweep: &Sweep,
    journal: &Journal,
    finished: &mut Finished,
    stop: &AtomicBool,
) -> Result<Option<SweepResult>, SweepError> {
    let progress = progress(0, 0);
    let round = |runs: usize| progress.inc_length(runs as u64);
    let swept = sweep.run_in_rounds(finished, stop, round, |configuration, run| {
        progress.inc(1);
        journal.append(configuration, run)
    });
    progress.finish_and_clear();
    swept
}

/// The size of a sweep and the time that it will probably take.
fn expected(sweep: &Sweep, runs: u64, time: Duration) -> String {
    let threads = match sweep.jobs() {
        1 => "1 thread".to_owned(),
        jobs => format!("{jobs} threads"),
    };
    let time = match time.as_secs() {
        0..2 => "a moment".to_owned(),
        seconds @ 2..120 => format!("about {seconds} s"),
        seconds @ 120..7200 => format!("about {} min", seconds / 60),
        seconds => format!("about {} h", (seconds + 1800) / 3600),
    };
    format!(
        "{} runs ({} configurations x {} seeds) will take {time} on this machine with {threads}",
        grouped(runs),
        grouped(sweep.configuration_count() as u64),
        grouped(sweep.seed_count()),
    )
}

/// A progress bar on standard error, hidden if that is not a terminal. Runs from an earlier session
/// do not count for the remaining time.
fn progress(total: u64, done: u64) -> ProgressBar {
    let template = "{bar:30} {pos}/{len} runs, {per_sec}, {eta} left";
    let style = ProgressStyle::with_template(template);
    let bar = ProgressBar::new(total)
        .with_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()))
        .with_position(done);
    bar.reset_eta();
    bar.enable_steady_tick(Duration::from_millis(250));
    bar
}

fn write(
    command: &[String],
    swept: &SweepResult,
    references: &[ReferencePoint],
    folder: &Path,
) -> Exit {
    one_result::begin(folder);
    let written = files::write_sweep(swept, folder)
        .and_then(|()| files::write_charts(swept, references, &command_line(command), folder));
    match written {
        Ok(()) => Exit::Pass,
        Err(error) => Exit::Usage.because(error),
    }
}

/// Prints the results. `folder` contains the files, if they were written.
pub(super) fn print(
    format: Format,
    details: bool,
    swept: &SweepResult,
    folder: Option<&Path>,
) -> Exit {
    let printed = match format {
        Format::Human => {
            print_tables(swept, details, folder);
            return Exit::of(swept.outcome());
        }
        Format::Json => output::json(&SweepJson::new(swept)),
        Format::Ndjson => lines(swept),
    };
    Exit::of(swept.outcome()).max(output::print_result(printed, Exit::Usage))
}

/// `folder` contains the files, if they were written.
fn print_tables(swept: &SweepResult, details: bool, folder: Option<&Path>) {
    let render = if details {
        table::render
    } else {
        table::render_advice
    };
    Styled::new(|style| render(swept, style.color)).print();
    if let Some(folder) = folder {
        output::result(&format!(
            "\nresults  {}\nreport   {}\n",
            folder.join("sweep.json").display(),
            folder.join("report.html").display()
        ));
    }
}

/// Prints the results of the seeds that every configuration has finished, and how to continue.
fn report_incomplete(
    arguments: &SweepArguments,
    command: &[String],
    swept: &SweepResult,
    sweep: &Sweep,
    folder: &Path,
    missing: Missing,
) -> Exit {
    let seeds = swept.data.seeds.len() as u64;
    let mut exit = Exit::of(DrillOutcome::Inconclusive);
    if seeds > 0 {
        exit = exit.max(print(arguments.format, arguments.details, swept, None));
    }
    let (done, all) = (grouped(seeds), grouped(sweep.seed_count()));
    let shown = folder.display();
    output::message(&match missing {
        Missing::Interrupted | Missing::InterruptedBetween if sweep.has_programs() => format!(
            "interrupted: every configuration has finished {done} of {all} seeds. A sweep with a program cannot be continued"
        ),
        Missing::Interrupted => format!(
            "interrupted: every configuration has finished {done} of {all} seeds. All finished \
             runs are in {shown}. To continue, run the same command again"
        ),
        Missing::InterruptedBetween => format!(
            "interrupted: these results lack the added values. All finished runs are in {shown}. To \
             continue, run the same command again"
        ),
        Missing::OtherSimulation => format!(
            "every configuration has finished {done} of {all} seeds. The simulation of redrill has \
             changed since then, so no runs were added to {shown}: they could not be compared. To \
             run all seeds again:\n  {}",
            command_line(
                &[
                    command,
                    &["--out".to_owned(), unused(folder).display().to_string()]
                ]
                .concat()
            )
        ),
    });
    exit
}

/// A folder next to this one that does not exist.
fn unused(folder: &Path) -> PathBuf {
    let mut folders = (2..).map(|number| {
        let mut name = folder.as_os_str().to_owned();
        name.push(format!("-{number}"));
        PathBuf::from(name)
    });
    let unused = folders.find(|folder| !folder.exists());
    unused.unwrap_or_default()
}

/// The words of the command that reproduces the sweep.
fn command(arguments: &SweepArguments, servers: &RealServers) -> Vec<String> {
    let mut words = vec!["redrill".to_owned(), "sweep".into()];
    words.push(arguments.drill.display().to_string());
    let mut option = |name: &str, value: String| words.extend([name.to_owned(), value]);
    if let Some(file) = &arguments.cluster.file {
        option("--cluster", file.display().to_string());
    }
    if let Some(find) = &arguments.find {
        option("--find", find.clone());
    }
    for set in &arguments.set {
        option("--set", set.clone());
    }
    if let Some(folder) = &arguments.records {
        option("--records", folder.display().to_string());
    }
    if let Some(engines) = &arguments.engine {
        option("--engine", engines.clone());
    }
    if let Some(Seeds(seeds)) = &arguments.seeds {
        option("--seeds", format!("{}..{}", seeds.start, seeds.end));
    }
    for slo in &arguments.slo {
        option("--expect", slo.clone());
    }
    if let Some(FailuresPerYear(failures)) = arguments.failures_per_year {
        option("--failures-per-year", failures.to_string());
    }
    if let Some(world) = arguments.world {
        option("--world", world.name().to_owned());
    }
    for [name, value] in servers.arguments().as_chunks().0 {
        option(name, value.clone());
    }
    for path in &arguments.measured {
        option("--measured", path.display().to_string());
    }
    if let Some(shard) = arguments.shard {
        option("--shard", shard.to_string());
    }
    words
}

/// One line per run, then a line with the results of all runs.
fn lines(swept: &SweepResult) -> Result<String, serde_json::Error> {
    #[derive(serde::Serialize)]
    struct Line<'a, R> {
        configuration: usize,
        label: &'a str,
        #[serde(flatten)]
        run: R,
    }
    let configurations = swept.data.configurations.iter().enumerate();
    let runs = configurations.flat_map(|(configuration, it)| {
        let label = it.label.as_str();
        it.runs.iter().map(move |run| Line {
            configuration,
            label,
            run,
        })
    });
    let mut whole = swept.clone();
    without_runs(&mut whole.data);
    let summary = SweepJson {
        sweep: &whole,
        ..SweepJson::new(swept)
    };
    Ok(output::json_lines(runs)? + &output::json_lines([summary])?)
}

fn without_runs(data: &mut SweepData) {
    for configuration in &mut data.configurations {
        configuration.runs.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_are_a_number_or_a_range() {
        assert_eq!("500".parse(), Ok(Seeds(0..500)));
        assert_eq!("100..600".parse(), Ok(Seeds(100..600)));
        for text in ["", "0", "5..5", "9..3", "a", "..", "-1..4"] {
            assert_eq!(text.parse::<Seeds>(), Err(BadSeeds), "{text}");
        }
    }
}
