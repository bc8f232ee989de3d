//! `redrill rehearse`: runs the usual failures on a cluster.

use std::num::{NonZeroU64, NonZeroUsize};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use indicatif::ProgressBar;
use redrill::import::ZoneRule;
use redrill::rehearsal::{Failure, Plan};
use redrill::reports::html::rehearsal_report;
use redrill::reports::rehearsal::{Rehearsal, Rehearsed, SCHEMA_VERSION};
use redrill::reports::summary::command_line;
use redrill::{Drill, RealServers};

use super::import::{self, SourceArguments};
use super::servers::ServerArguments;
use super::{Exit, Format, files, output};

/// Run the usual failures on a model of your cluster, and say what to fix first.
///
/// It simulates the loss of each kind of node, of hosts and zones, a stall, a partition, a restart in place and a rolling
/// restart. A running cluster is only asked for its nodes and settings, as by `redrill import`. The source can also be a
/// drill whose name ends in .toml.
#[derive(Debug, clap::Args)]
pub(crate) struct RehearseArguments {
    #[command(flatten)]
    source: SourceArguments,
    /// The nodes of a host, if their addresses do not tell it: rack-1=m1,r2. Patterns are those of --zone.
    #[arg(long, value_name = "NAME=NODES")]
    host: Vec<ZoneRule>,
    #[command(flatten)]
    servers: ServerArguments,
    /// The number of runs of each failure. By default 20, and fewer for large clusters and real servers.
    #[arg(long, value_name = "N")]
    seeds: Option<NonZeroU64>,
    /// The folder for the page, the imported cluster and the drills.
    #[arg(long, default_value = "redrill-out/rehearsal", value_name = "DIR")]
    out: PathBuf,
    /// The format of the results on standard output. ndjson prints the same object as json, on one line.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,
    /// Number of threads; one per core by default. The results do not depend on it.
    #[arg(long, value_name = "N")]
    jobs: Option<NonZeroUsize>,
}

pub(crate) fn rehearse(arguments: &RehearseArguments) -> Exit {
    let _lock = files::lock_folder(&arguments.out);
    let rehearsal = match run_all(arguments) {
        Ok(rehearsal) => rehearsal,
        Err(exit) => return exit,
    };
    let page = arguments.out.join("report.html");
    let words = std::env::args_os()
        .skip(1)
        .map(|it| arguments.source.without_password(&it));
    let command = command_line(&Vec::from_iter(
        std::iter::once("redrill".to_owned()).chain(words),
    ));
    if let Err(error) = files::write_text(&page, &rehearsal_report(&rehearsal, &command)) {
        return failed(&error);
    }
    let text = || format!("{}\nreport   {}\n", rehearsal.text(), page.display());
    output::print_as(arguments.format, &rehearsal, text).max(Exit::of(rehearsal.outcome()))
}

fn failed(error: &str) -> Exit {
    output::error(error);
    Exit::Usage
}

fn run_all(arguments: &RehearseArguments) -> Result<Rehearsal, Exit> {
    let servers = arguments.servers.find()?;
    let (file, from_folder) = cluster_file(arguments)?;
    let cluster = Drill::from_file_on(&file, &[], servers.clone()).map_err(|bad| {
        output::invalid_drill(&bad);
        Exit::InvalidDrill
    })?;
    let plan = Plan::new(&cluster, &arguments.host).map_err(|error| failed(&error))?;
    let seeds = |it: &Failure| {
        arguments
            .seeds
            .map_or_else(|| plan.seeds(it, !servers.is_empty()), u64::from)
    };
    let all = plan.failures.iter().map(seeds).fold(0, u64::saturating_add);
    let progress = super::run::progress(all, false);
    let mut rehearsal = Rehearsal {
        schema_version: SCHEMA_VERSION,
        cluster: plan.cluster(),
        assumed: Vec::new(),
        failures: Vec::new(),
    };
    let done = (1..).zip(&plan.failures).try_for_each(|(number, failure)| {
        progress.set_message(failure.name.clone());
        let name = format!("{number}-{}", redrill::file_name(&failure.name));
        let drill = read(
            arguments,
            &name,
            &plan.drill(failure, &from_folder),
            &servers,
        )?;
        let drill = drill.seeds(0..seeds(failure));
        let (result, assumed) = run(&plan, failure, &drill, (&arguments.out, &name), &progress)?;
        rehearsal.failures.push(result);
        for sentence in assumed {
            if !rehearsal.assumed.contains(&sentence) {
                rehearsal.assumed.push(sentence);
            }
        }
        Ok(())
    });
    progress.finish_and_clear();
    done.map(|()| rehearsal)
        .map_err(|error: String| failed(&error))
}

/// The drill with the cluster, and its path for the drills in the folder.
fn cluster_file(arguments: &RehearseArguments) -> Result<(PathBuf, PathBuf), Exit> {
    const IMPORTED: &str = "cluster.toml";
    if let Some(drill) = arguments.source.drill()? {
        let absolute = std::path::absolute(drill).map_err(|error| failed(&error.to_string()))?;
        return Ok((drill.to_owned(), absolute));
    }
    let file = arguments.out.join(IMPORTED);
    let text = import::drill_text(&arguments.source, "imported")?;
    files::write_text(&file, &text).map_err(|error| failed(&error))?;
    Ok((file, IMPORTED.into()))
}

/// Writes a drill into the folder, so that the commands on the page repeat it.
fn read(
    arguments: &RehearseArguments,
    name: &str,
    text: &str,
    servers: &RealServers,
) -> Result<Drill, String> {
    let path = arguments.out.join(format!("{name}.toml"));
    files::write_text(&path, text)?;
    let drill = Drill::from_file_on(&path, &[], servers.clone()).map_err(|bad| bad.to_string())?;
    Ok(drill.jobs(super::threads(arguments.jobs)))
}

/// Also writes the report of the worst seed. Returns what the runs had to assume too.
fn run(
    plan: &Plan,
    failure: &Failure,
    drill: &Drill,
    (folder, name): (&Path, &str),
    progress: &ProgressBar,
) -> Result<(Rehearsed, Vec<String>), String> {
    let summary = drill
        .run_with(|_| progress.inc(1))
        .map_err(|error| error.to_string())?
        .summary;
    let page = OnceLock::new();
    let worst = Vec::from_iter(summary.worst_seed());
    let again = drill.run_again(&worst, |run| {
        page.get_or_init(|| run.report());
    });
    again.map_err(|error| error.to_string())?;
    let report = format!("{name}.html");
    let page = page.into_inner().flatten();
    let written = page
        .map(|it| files::write_text(&folder.join(&report), &it))
        .transpose()?;
    let assumed = summary.runs.iter().flat_map(|it| it.assumed.clone());
    let assumed = assumed
        .chain(summary.unknown_servers.iter().map(ToString::to_string))
        .collect();
    Ok((
        plan.result(failure, &summary, drill.command(), written.map(|()| report)),
        assumed,
    ))
}
