//! `redrill rehearse`: runs the usual failures on a cluster, and makes a plan.

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use indicatif::{ProgressBar, ProgressStyle};
use redrill::Drill;
use redrill_operate::import::ZoneRule;
use redrill_operate::join;
use redrill_operate::rehearsal::{
    Finished, Options, PLAN_SCRIPT, SCRIPT_STEM, date_text, is_about_cluster, parse_limits,
};
use redrill_reports::diagnostics::{Sentence, sentence};
use redrill_reports::document::WrittenFile;
use redrill_reports::html::rehearsal_report;
use redrill_reports::rehearsal::Rehearsal;
use redrill_reports::rehearsal::limits::Limit;
use redrill_reports::summary::command_line;
use redrill_sim::scenario::passwords::shown_override;

use super::import::{Import, SourceArguments};
use super::servers::ServerArguments;
use super::{Exit, Format, files, interrupt, kubernetes, one_result, output, scripts, secrets};
use crate::exit::OrExit;
use crate::output::ViewArguments;
use crate::sweep::Seeds;

const IMPORTED: &str = "cluster.toml";

/// Run the usual failures on a model of your cluster, and get a plan that has been tried.
///
/// It simulates the loss of each kind of node, of hosts and zones, a stall, a partition, a restart in place and a rolling
/// restart. Then it applies changes under load, runs the failures again, and writes a script for those that help. A
/// running cluster is only asked for its nodes and settings, as by `redrill import`. The source can also be a drill whose
/// name ends in .toml.
#[derive(Debug, clap::Args)]
pub(crate) struct RehearseArguments {
    #[command(flatten)]
    pub(crate) source: SourceArguments,
    /// Nodes that share a host although their IP addresses differ: rack-1=m1,r2. Takes the patterns of --zone.
    #[arg(long, value_name = "NAME=NODES")]
    host: Vec<ZoneRule>,
    #[command(flatten)]
    servers: ServerArguments,
    /// Pretend that the cluster has this value, for example config.cluster-node-timeout=5000.
    #[arg(long, value_name = "PATH=VALUE")]
    set: Vec<String>,
    /// Limits for all failures of the cluster as it is, such as 'outage < 30s, loss <= 1s'. The exit code is 100 if one
    /// is missed. The plan then has only repairs, and changes that help to meet them.
    #[arg(long = "expect", value_name = "LIMITS", value_parser = |text: &str| parse_limits(text).map(Limits))]
    require: Vec<Limits>,
    /// Only run the failures, and look for no plan.
    #[arg(long)]
    no_plan: bool,
    /// The number of runs of each failure, or a range of seeds. By default 20, and fewer for large clusters and real servers.
    #[arg(long, value_name = "N|A..B")]
    seeds: Option<Seeds>,
    /// The folder for the report, the plan, the imported cluster and the drills.
    #[arg(
        long,
        short,
        default_value = "redrill-out/rehearsal",
        value_name = "DIR"
    )]
    pub(crate) out: PathBuf,
    /// The format of the results on standard output.
    #[arg(long, value_enum, default_value_t = RehearsalFormat::Human)]
    format: RehearsalFormat,
    /// Number of threads; one per core by default. The results do not depend on it.
    #[arg(long, value_name = "N")]
    jobs: Option<NonZeroUsize>,
    #[command(flatten)]
    view: ViewArguments,
}

#[derive(Clone, Debug)]
struct Limits(Vec<Limit>);

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum RehearsalFormat {
    /// Text for the terminal.
    Human,
    /// One JSON object.
    Json,
    /// The same object in one line.
    Ndjson,
    /// Metrics for the textfile collector of Prometheus.
    Prometheus,
}

pub(crate) fn rehearse(arguments: &RehearseArguments) -> Result<Exit, Exit> {
    let _lock = files::lock_folder(&arguments.out);
    let (mut finished, import) = run(arguments).inspect_err(|_| {
        if matches!(arguments.format, RehearsalFormat::Prometheus) {
            output::result(&Rehearsal::prometheus_without_runs(now_s()));
        }
    })?;
    let now_s = now_s();
    let written = write(arguments, &finished, now_s)
        .map_or_else(|error| Exit::Usage.because(error), |()| Exit::Pass);
    let rehearsal = &mut finished.rehearsal;
    drop_unwritten_files(rehearsal, &arguments.out);
    let printed = print(arguments, rehearsal, import, now_s);
    if rehearsal.is_interrupted {
        output::message("interrupted: these are the results so far");
    }
    Ok(written.max(printed).max(Exit::of(rehearsal.outcome())))
}

/// Other files can be there, such as an edited `plan.sh` that was for another state of the cluster.
fn drop_unwritten_files(rehearsal: &mut Rehearsal, folder: &Path) {
    let is_missing = |name: &str| !one_result::has_written(&folder.join(name));
    if let Some(plan) = &mut rehearsal.plan {
        plan.check_command.take_if(|_| is_missing(PLAN_SCRIPT));
    }
    for emergency in &mut rehearsal.on_the_day {
        emergency
            .file
            .take_if(|file| !one_result::has_written(file));
    }
    let with_plan = rehearsal
        .plan
        .iter_mut()
        .flat_map(|plan| &mut plan.failures);
    for failure in rehearsal.failures.iter_mut().chain(with_plan) {
        for runs in std::iter::once(&mut failure.result).chain(&mut failure.with_plan) {
            runs.report.take_if(|name| is_missing(name));
        }
    }
}

fn now_s() -> u64 {
    SystemTime::UNIX_EPOCH
        .elapsed()
        .map_or(0, |since| since.as_secs())
}

/// Writes the drill of a real cluster into `file`.
fn import(arguments: &RehearseArguments, file: &Path) -> Result<Import, Exit> {
    let import = Import::read(&arguments.source, "imported")?;
    let text = &import.examined.drill.text;
    // No rehearsal may follow. The last one must then stay, because it has the scripts for such a day.
    let report_cluster = || {
        arguments
            .view
            .report(&import.screen(Path::new(scripts::REPAIR_FOLDER)))
    };
    if import.examined.diagnosis.is_unlike_its_drill {
        report_cluster();
    }
    import.check_start()?;
    match redrill::internal::parse("the imported drill", "imported", text, &[]) {
        // They quote a drill that the user has not written, and the runs show what follows from them.
        Ok(loaded) if arguments.view.details => output::warnings(&loaded.warnings),
        Ok(_) => {}
        // Its errors follow, unless --set corrects it.
        Err(_) => report_cluster(),
    }
    files::write_text(file, text).or_exit(Exit::Usage)?;
    Ok(import)
}

fn run(arguments: &RehearseArguments) -> Result<(Finished, Option<Import>), Exit> {
    if let Some(other) = arguments.set.iter().find(|it| !is_about_cluster(it)) {
        let other = shown_override(other);
        return Err(Exit::Usage.because(format!(
            "--set {other}: a rehearsal has its own steps and clients. Set config, next-start, engine, data, network, disk or cluster"
        )));
    }
    let (servers, source) = (arguments.servers.find()?, arguments.source.drill()?);
    let file = source.map_or_else(|| arguments.out.join(IMPORTED), PathBuf::from);
    let import = source
        .is_none()
        .then(|| import(arguments, &file))
        .transpose()?;
    let pods = source
        .map(|_| arguments.source.kubernetes.read())
        .transpose()?
        .flatten();
    let mut changes = kubernetes::overrides(pods.as_ref(), &file, &arguments.set, false)?;
    changes.extend(source.and_then(|_| arguments.source.access_override()));
    let cluster = Drill::from_file_on(&file, &changes, servers)?;
    let style = ProgressStyle::with_template("{spinner} {pos} runs, {elapsed}  {msg}");
    let bar = ProgressBar::no_length()
        .with_style(style.unwrap_or_else(|_| ProgressStyle::default_spinner()));
    let limits: Vec<_> = arguments
        .require
        .iter()
        .flat_map(|given| given.0.clone())
        .collect();
    let options = Options {
        hosts: &arguments.host,
        seeds: arguments.seeds.clone().map(|seeds| seeds.0),
        jobs: super::threads(arguments.jobs),
        makes_plan: !arguments.no_plan,
        has_asked_nodes: import.as_ref().is_some_and(|import| import.has_asked_nodes),
        limits: &limits,
        folder: &arguments.out,
        cluster_file: (source.is_none() && arguments.set.is_empty()).then_some(IMPORTED),
        stop: &interrupt::flag(),
        progress: &|what| {
            bar.set_message(what.to_owned());
            bar.inc(1);
        },
    };
    let finished = redrill_operate::rehearsal::rehearse(&cluster, &options);
    bar.finish_and_clear();
    let mut finished = finished.or_exit(Exit::Usage)?;
    let as_given = Drill::from_file(&file).ok();
    let adds_fact = |change: &str| {
        let key = change.split('=').next().unwrap_or_default().trim();
        key.starts_with("operations.")
            || as_given.as_ref().is_some_and(|drill| drill.lacks_fact(key))
    };
    finished.rehearsal.what_if = arguments
        .set
        .iter()
        .filter(|change| !adds_fact(change))
        .map(|it| what_if(&cluster, it))
        .collect();
    let found = std::mem::take(&mut finished.rehearsal.diagnostics);
    finished.rehearsal.diagnostics = match &import {
        Some(Import { examined, .. }) => {
            let outage = examined.outage(&scripts::write_repairs(examined, &arguments.out));
            examined.diagnosis.with_rehearsed(found, outage)
        }
        None => join(found),
    };
    Ok((finished, import))
}

/// An override of `[config]` does not reach the nodes that have a value of their own.
fn what_if(cluster: &Drill, change: &str) -> Sentence {
    let scenario = cluster.scenario();
    let name = change
        .split('=')
        .next()
        .and_then(|it| it.trim().strip_prefix("config."));
    let nodes = scenario.cluster.nodes.iter().filter(|node| {
        let own = node.config.as_ref().zip(name);
        own.is_some_and(|(config, name)| config.get(name) != scenario.config.get(name))
    });
    let names = Vec::from_iter(nodes.map(|it| &it.name));
    match names.first() {
        Some(first) => sentence!(
            "{} (except on {}: see [config.{first}])",
            shown_override(change),
            Sentence::nodes(&names)
        ),
        None => shown_override(change).into(),
    }
}

fn write(arguments: &RehearseArguments, finished: &Finished, now_s: u64) -> Result<(), String> {
    let rehearsal = &finished.rehearsal;
    let words = secrets::shown_words().into_iter().skip(1);
    let words: Vec<_> = std::iter::once("redrill".to_owned()).chain(words).collect();
    let command = command_line(&words);
    let write = |name: &str, text: &str| files::write_text(&arguments.out.join(name), text);
    one_result::begin(&arguments.out);
    if let Some(script) = rehearsal.script() {
        files::write_script(&arguments.out.join(PLAN_SCRIPT), &script)?;
    }
    scripts::write_numbered(&arguments.out, SCRIPT_STEM, &finished.scripts)?;
    finished
        .files
        .iter()
        .try_for_each(|(name, text)| write(name, text))?;
    let json = output::json(rehearsal).map_err(|it| it.to_string())?;
    write("rehearsal.json", &json)?;
    write(
        "report.html",
        &rehearsal_report(rehearsal, &command, &date_text(now_s)),
    )
}

fn print(
    arguments: &RehearseArguments,
    rehearsal: &Rehearsal,
    import: Option<Import>,
    now_s: u64,
) -> Exit {
    match arguments.format {
        RehearsalFormat::Human => {
            let mut screen = rehearsal.screen(arguments.view.details);
            screen.details.extend(import.and_then(|import| import.pods));
            for (kind, name) in [("plan", PLAN_SCRIPT), ("report", "report.html")] {
                let path = arguments.out.join(name);
                if one_result::has_written(&path) {
                    let path = path.display().to_string();
                    screen.files.push(WrittenFile { kind, path });
                }
            }
            arguments.view.print(&screen);
            Exit::Pass
        }
        RehearsalFormat::Json => output::print_as(Format::Json, rehearsal, String::new),
        RehearsalFormat::Ndjson => output::print_as(Format::Ndjson, rehearsal, String::new),
        RehearsalFormat::Prometheus => {
            output::print_as(Format::Human, rehearsal, || rehearsal.prometheus(now_s))
        }
    }
}
