//! `redrill run`: runs a drill with one seed or many.

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use indicatif::{ProgressBar, ProgressStyle};
use redrill::{Drill, FinishedRun, Outcome, RunDrillError};
use redrill_node::ServerVersion;
use redrill_reports::html::seed_folder;
use redrill_reports::perfetto;
use redrill_reports::summary::{Asker, DrillOutcome, Reader, Summary};
use redrill_reports::text::grouped;
use redrill_sim::WorldKind;
use xxhash_rust::xxh3::xxh3_64;

use super::output::{Styled, ViewArguments};
use super::{Exit, Format, files, human, interrupt, one_result, output};
use crate::cluster::ClusterArguments;
use crate::completions::DrillPath;
use crate::input_warnings;
use crate::servers::ServerArguments;
use crate::sweep::Seeds;
use crate::why::{Explained, Why};

/// Run a drill and print the results.
///
/// A run with one seed writes its event log, timelines and report.html to redrill-out/DRILL-SEED or
/// to --out. Runs with several seeds write files only with --out: a report.html on all seeds, a
/// summary.json, and a folder for one seed of each kind of failure.
#[derive(Debug, clap::Args)]
pub(crate) struct RunArguments {
    /// The drill: a file, or a name from `redrill drills`.
    #[arg(value_name = "DRILL", value_parser = DrillPath, hide_possible_values = true)]
    pub(crate) drill: PathBuf,
    #[command(flatten)]
    pub(crate) cluster: ClusterArguments,
    /// The seed. The same seed always gives the same run.
    #[arg(long, default_value_t = 0, value_name = "N", conflicts_with = "seeds")]
    seed: u64,
    /// Run several seeds and summarise them: 50 for the seeds 0 to 49, or a range such as 50..100.
    #[arg(long, value_name = "N|A..B")]
    seeds: Option<Seeds>,
    /// The world that simulates the run: event (fast) or turmoil (the complete server code).
    #[arg(long, value_name = "WORLD", value_parser = crate::one_of(WorldKind::ALL, WorldKind::name))]
    world: Option<WorldKind>,
    /// The server version whose failover rules the nodes follow. Overrides the drill.
    #[arg(long, value_name = "ENGINE", value_parser = crate::engines::AnyVersion)]
    pub(crate) engine: Option<ServerVersion>,
    #[command(flatten)]
    servers: ServerArguments,
    /// Run this program as a client, in simulated time, for example 'python service.py'. It finds the cluster in
    /// $REDRILL_URL, and gets SIGTERM when the drill is over.
    #[arg(long, value_name = "COMMAND")]
    client: Vec<String>,
    /// Override a value of the drill, for example config.cluster-node-timeout=2000.
    #[arg(long, value_name = "PATH=VALUE")]
    set: Vec<String>,
    /// Limits, for example 'write-gap p99 < 10s, lost-acked-writes == 0'. They replace those that the drill's [expect] has
    /// for the same measures.
    #[arg(long, value_name = "LIMITS")]
    expect: Vec<String>,
    /// The folder for the output files.
    #[arg(long, short, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,
    /// The format of the results on standard output. ndjson prints one line per run and a last line
    /// with the summary.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,
    /// Try single changes, and show those that reduce an outage or a loss, with their price.
    #[arg(long)]
    what_helps: bool,
    /// Tell what happened to the writes to this key.
    #[arg(long, value_name = "KEY", conflicts_with = "seeds")]
    story: Option<String>,
    /// Print the timeline of each run.
    #[arg(long)]
    timeline: bool,
    #[command(flatten)]
    view: ViewArguments,
    /// Write a JUnit file with one test case for each seed and each expectation.
    #[arg(long, value_name = "FILE", value_parser = files::result_path())]
    junit: Option<PathBuf>,
    /// Append a summary in Markdown to a file, such as $GITHUB_STEP_SUMMARY.
    #[arg(long, value_name = "FILE", value_parser = files::result_path())]
    markdown: Option<PathBuf>,
    /// Write the event log of a single run for https://ui.perfetto.dev.
    #[arg(long, value_name = "FILE", conflicts_with = "seeds", value_parser = files::result_path())]
    perfetto: Option<PathBuf>,
    /// Number of threads; one per core by default. The results do not depend on it.
    #[arg(long, value_name = "N")]
    jobs: Option<NonZeroUsize>,
}

impl RunArguments {
    /// If nothing runs, CI must not show the results of the last job. Writing the new file reports any error.
    /// A link may be /dev/stdout.
    pub(crate) fn remove_old_junit(&self) {
        if let Some(old) = &self.junit
            && old.is_file()
            && !old.is_symlink()
        {
            let _ = std::fs::remove_file(old);
        }
    }

    fn changes(&self) -> Vec<String> {
        let mut changes = super::changes(self.cluster.file.as_deref(), self.engine, &self.set);
        changes.extend(redrill::internal::limits_as_overrides(&self.expect));
        changes
    }
}

pub(crate) fn run(arguments: &RunArguments) -> Exit {
    let drill = match read_drill(arguments) {
        Ok(drill) => drill,
        Err(exit) => return exit,
    };
    files::warn_without_fault(&drill);
    let seeds = match &arguments.seeds {
        Some(super::sweep::Seeds(seeds)) => seeds.clone(),
        None => arguments.seed..arguments.seed.saturating_add(1),
    };
    let mut drill = drill.seeds(seeds.clone());
    if let Some(world) = arguments.world {
        drill = drill.world(world);
    }
    drill = drill.jobs(super::threads(arguments.jobs));
    let is_single = seeds.end - seeds.start == 1;
    let folder = folder(arguments, &drill, is_single);
    let _lock = folder.as_deref().and_then(files::lock_folder);
    let collector = RunCollector {
        folder: folder.as_deref(),
        is_single,
        timeline: arguments.timeline,
        key: arguments.story.as_deref(),
        perfetto: arguments.perfetto.as_deref(),
        progress: progress(seeds.end - seeds.start, is_single),
        collected: Mutex::default(),
    };
    if is_single && (drill.scenario().servers.is_some() || !drill.scenario().processes.is_empty()) {
        interrupt::exit_at_once();
    }
    let stop = match is_single {
        true => Arc::default(),
        false => interrupt::flag(),
    };
    match drill.simulate_until(&stop, &|run| collector.on_run_finished(run)) {
        Ok(outcome) if outcome.summary.runs.is_empty() => {
            collector.progress.finish_and_clear();
            output::message("interrupted before the first run had finished");
            Exit::NothingRan
        }
        Ok(outcome) => {
            if let (Some(folder), false) = (&folder, is_single) {
                collector.write_reports(&drill, &outcome.summary, folder);
            }
            collector.progress.finish_and_clear();
            if outcome.summary.interrupted {
                let (done, all) = (outcome.summary.runs.len() as u64, seeds.end - seeds.start);
                let (done, all) = (grouped(done), grouped(all));
                output::message(&format!(
                    "interrupted: these are the results of {done} of {all} seeds"
                ));
            }
            if arguments.what_helps {
                collector.find_remedies(&drill, &outcome.summary, &stop);
            }
            report(arguments, &drill, &outcome, collector, folder.as_deref())
        }
        Err(error) => {
            collector.progress.finish_and_clear();
            output::error(&error.to_string());
            match error {
                RunDrillError::NoSeeds(_) | RunDrillError::BadSeed(_) => Exit::Usage,
                RunDrillError::Run(_) => Exit::NothingRan,
            }
        }
    }
}

fn read_drill(arguments: &RunArguments) -> Result<Drill, Exit> {
    let changes = arguments.changes();
    files::checked(Drill::from_file_on(
        &arguments.drill,
        &changes,
        arguments.servers.find_with(&arguments.client)?,
    ))
}

/// The folder for the output files: `--out`, or `redrill-out/DRILL-SEED` for a single run. Runs with other values of the
/// drill have folders of their own. With `--client`, many seeds have one too, for the output of the program.
fn folder(arguments: &RunArguments, drill: &Drill, is_single: bool) -> Option<PathBuf> {
    let default = || {
        let mut name = match is_single {
            true => format!("{}-{}", drill.file_name(), arguments.seed),
            false => format!("{}-seeds", drill.file_name()),
        };
        let mut changes = arguments.changes();
        changes.extend(drill.scenario().builds().map(|builds| builds.to_string()));
        changes.extend_from_slice(&arguments.client);
        if !changes.is_empty() {
            let digest = xxh3_64(changes.join("\n").as_bytes());
            name.push_str(&format!("-{:06x}", digest & 0xff_ffff));
        }
        Path::new("redrill-out").join(name)
    };
    match &arguments.out {
        Some(folder) => Some(folder.clone()),
        None => {
            (is_single && arguments.seeds.is_none() || !arguments.client.is_empty()).then(default)
        }
    }
}

/// A progress bar on standard error, hidden if that is not a terminal.
pub(crate) fn progress(seeds: u64, is_single: bool) -> ProgressBar {
    if is_single {
        return ProgressBar::hidden();
    }
    let template = "{bar:30} {pos}/{len} seeds, {per_sec}, {eta} left  {msg}";
    let style = ProgressStyle::with_template(template);
    ProgressBar::new(seeds).with_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()))
}

/// Receives finished runs from all threads, writes their files and shows the progress.
struct RunCollector<'a> {
    folder: Option<&'a Path>,
    is_single: bool,
    timeline: bool,
    key: Option<&'a str>,
    perfetto: Option<&'a Path>,
    progress: ProgressBar,
    collected: Mutex<Collected>,
}

/// Data collected from the runs in addition to their summaries.
#[derive(Default)]
struct Collected {
    failed: usize,
    first_failed: Option<u64>,
    timelines: Vec<(u64, Styled)>,
    errors: Vec<String>,
    why: Why,
}

impl RunCollector<'_> {
    fn on_run_finished(&self, ended: &FinishedRun<'_>) {
        if ended.summary.outcome() != DrillOutcome::Pass {
            self.count_failure(ended.summary.seed);
        }
        if let (Some(folder), true) = (self.folder, self.is_single) {
            one_result::begin(folder);
            self.collect_error(files::write_run(ended, folder));
        }
        if let (Some(path), Some(trace)) = (self.perfetto, ended.trace) {
            self.collect_error(files::write_named(path, &perfetto::json(trace)));
        }
        if let (true, Some(trace)) = (self.timeline, ended.trace) {
            let seed = ended.summary.seed;
            let timeline = files::timeline(trace);
            self.update(|collected| collected.timelines.push((seed, timeline)));
        }
        if let Some(key) = self.key {
            self.update(|collected| collected.why.story_of_key = ended.story_of_key(key));
        }
        self.progress.inc(1);
    }

    fn find_remedies(&self, drill: &Drill, summary: &Summary, stop: &AtomicBool) {
        let spinner = ProgressBar::new_spinner().with_message("trying changes");
        spinner.enable_steady_tick(Duration::from_millis(200));
        let found = drill.what_helps_with(&summary.runs, stop, &|stage| {
            spinner.set_message(stage.to_owned())
        });
        spinner.finish_and_clear();
        // The verdict is known, and decides the exit code.
        match found {
            Ok(found) => self.update(|collected| collected.why.what_helps = Some(found)),
            Err(why) => output::error(&format!("--what-helps has no answer: {why}")),
        }
    }

    fn count_failure(&self, seed: u64) {
        self.update(|collected| {
            collected.failed += 1;
            let first = collected.first_failed.map_or(seed, |it| it.min(seed));
            collected.first_failed = Some(first);
            let failures = collected.failed;
            self.progress
                .set_message(format!("{failures} failed, first seed {first}"));
        });
    }

    /// Writes the report on all seeds, and a folder for one seed of each kind of failure and for the worst one. The printed
    /// commands repeat the others.
    /// Which seeds these are is known only after the last run, so they run again: event logs of
    /// thousands of runs do not fit into memory.
    fn write_reports(&self, drill: &Drill, summary: &Summary, folder: &Path) {
        let worst = summary.worst_seed();
        let mut seeds = summary.examples();
        seeds.extend(worst.filter(|worst| !seeds.contains(worst)));
        self.progress.reset();
        self.progress.set_length(seeds.len() as u64);
        self.progress.set_message("writing reports");
        one_result::begin(folder);
        let command = drill.command();
        if worst.is_none() {
            self.collect_error(files::write_runs(summary, None, &command, folder));
        }
        let written = drill.run_again(&seeds, |ended| {
            let seed = ended.summary.seed;
            self.collect_error(files::write_run(ended, &folder.join(seed_folder(seed))));
            if Some(seed) == worst {
                self.collect_error(files::write_runs(summary, Some(ended), &command, folder));
            }
            self.progress.inc(1);
        });
        self.collect_error(written.map(|_| ()).map_err(|error| error.to_string()));
    }

    fn collect_error(&self, written: Result<(), String>) {
        if let Err(error) = written {
            self.update(|collected| collected.errors.push(error));
        }
    }

    fn update(&self, change: impl FnOnce(&mut Collected)) {
        // After a panic in another run the collected data is still consistent.
        let mut collected =
            (self.collected.lock()).unwrap_or_else(std::sync::PoisonError::into_inner);
        change(&mut collected);
    }
}

fn report(
    arguments: &RunArguments,
    drill: &Drill,
    outcome: &Outcome,
    collector: RunCollector<'_>,
    folder: Option<&Path>,
) -> Exit {
    let summary = &outcome.summary;
    let mut collected =
        (collector.collected.into_inner()).unwrap_or_else(std::sync::PoisonError::into_inner);
    if let Some(folder) = folder
        && let Err(error) = files::write_summary(summary, folder)
    {
        collected.errors.push(error);
    }
    collected
        .errors
        .extend(write_for_ci(arguments, summary).err());
    collected.timelines.sort();
    let why = &collected.why;
    let printed = match arguments.format {
        Format::Human => {
            collected
                .timelines
                .iter()
                .for_each(|(_, timeline)| timeline.print());
            let invocation = drill.invocation();
            let context = human::Context {
                asker: Asker {
                    reader: Reader::OfCommand,
                    invocation: Some(&invocation),
                    has_remedies: why.what_helps.is_some(),
                },
                folder,
                lab: crate::why::lab_command(summary, drill, folder),
                sections: why.text(arguments.view.details),
            };
            human::print(summary, &context, arguments.view);
            Ok(())
        }
        Format::Json => output::json(&Explained { summary, why }).map(|text| output::result(&text)),
        Format::Ndjson => lines(summary, why).map(|text| output::result(&text)),
    };
    collected
        .errors
        .extend(printed.err().map(|error| error.to_string()));
    collected.errors.dedup();
    for error in &collected.errors {
        output::error(error);
    }
    match collected.errors.is_empty() {
        true => Exit::of(summary.outcome),
        false => Exit::of(summary.outcome).max(Exit::Usage),
    }
}

/// Writes the files of `--junit` and `--markdown`.
fn write_for_ci(arguments: &RunArguments, summary: &Summary) -> Result<(), String> {
    if let Some(path) = &arguments.junit {
        let junit = summary.junit().map_err(|error| error.to_string())?;
        files::write_named(path, &junit)?;
    }
    match &arguments.markdown {
        Some(path) => files::append_text(path, &summary.markdown_with(&input_warnings::all())),
        None => Ok(()),
    }
}

/// One line per run, then a line with the summary of all runs.
fn lines(summary: &Summary, why: &Why) -> Result<String, serde_json::Error> {
    let mut whole = summary.clone();
    whole.runs.clear();
    Ok(output::json_lines(&summary.runs)?
        + &output::json_lines([Explained {
            summary: &whole,
            why,
        }])?)
}
