//! The `redrill` command: its subcommands. Each has its arguments in its own file.

mod bench;
mod calibrate;
mod check;
mod cluster;
mod compare;
mod completions;
mod drills;
mod engines;
mod exit;
mod explain;
mod files;
mod findings;
mod help;
mod human;
mod hunt;
mod import;
mod incident;
mod init;
mod interrupt;
mod kubernetes;
mod lab;
mod markdown;
mod memory;
mod merge;
mod museum;
mod output;
mod own_files;
mod record;
mod rehearse;
mod replay;
mod run;
mod runbook;
mod saved;
mod scripts;
mod secrets;
mod serve;
mod servers;
mod sweep;
mod trials;
mod tune;
mod upgrade;
mod verify;
mod why;

use std::num::NonZeroUsize;
use std::path::Path;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{ArgMatches, CommandFactory, FromArgMatches, Parser, Subcommand, ValueEnum};
use redrill::sim::limits::THREADS;
use redrill_node::ServerVersion;

pub(crate) use exit::Exit;

/// A run allocates and frees many small objects. With the system allocator this takes about a tenth
/// of its time.
#[global_allocator]
static ALLOCATOR: redrill_allocator::MiMalloc = redrill_allocator::MiMalloc;

/// Failover drills for Redis Cluster.
///
/// redrill runs the logic of Redis Cluster nodes on a simulated network, injects the faults that a
/// drill file describes, checks invariants, and reports what happened.
#[derive(Debug, Parser)]
#[command(name = "redrill", version, after_help = exit::HELP, max_term_width = 100)]
pub(crate) struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Rehearse(rehearse::RehearseArguments),
    Runbook(runbook::RunbookArguments),
    Run(run::RunArguments),
    Lab(lab::LabArguments),
    Serve(serve::ServeArguments),
    Tune(tune::TuneArguments),
    Sweep(sweep::SweepArguments),
    Record(record::RecordArguments),
    Hunt(hunt::HuntArguments),
    Merge(merge::MergeArguments),
    Findings(findings::FindingsArguments),
    Museum(museum::MuseumArguments),
    Explain(explain::ExplainArguments),
    Compare(compare::CompareArguments),
    Check(check::CheckArguments),
    Replay(replay::ReplayArguments),
    Bench(bench::BenchArguments),
    Drills(drills::DrillsArguments),
    Init(init::InitArguments),
    Import(import::ImportArguments),
    Incident(incident::IncidentArguments),
    Calibrate(calibrate::CalibrateArguments),
    Verify(verify::VerifyArguments),
    Upgrade(upgrade::UpgradeArguments),
    Completions(completions::CompletionsArguments),
}

/// The format of results.
#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
pub(crate) enum Format {
    /// Text for the terminal.
    Human,
    /// One JSON object.
    Json,
    /// One JSON object per line.
    Ndjson,
}

/// The number of threads: `--jobs`, or one per core.
fn threads(jobs: Option<NonZeroUsize>) -> usize {
    let jobs = jobs.map_or_else(redrill::cores, usize::from);
    jobs.min(THREADS.most as usize)
}

/// Accepts one of these names. `--help` lists them.
fn one_of<T: Copy + Send + Sync + 'static>(
    all: &'static [T],
    name: fn(T) -> &'static str,
) -> impl TypedValueParser<Value = T> {
    let names = PossibleValuesParser::new(all.iter().map(|it| name(*it)));
    names.try_map(move |given| {
        let mut all = all.iter().copied();
        all.find(|it| name(*it) == given).ok_or("unknown name")
    })
}

/// The overrides of `--cluster`, `--engine` and `--set`, in the form `path=value`.
fn changes(cluster: Option<&Path>, engine: Option<ServerVersion>, set: &[String]) -> Vec<String> {
    let engine = engine.map(|engine| format!("engine={engine}"));
    let cluster = cluster.map(redrill::on_cluster);
    cluster
        .into_iter()
        .chain(engine)
        .chain(set.iter().cloned())
        .collect()
}

/// Runs the command line and returns the exit code.
fn main() -> Exit {
    redrill_allocator::keep_memory_between_runs();
    let matches = secrets::parse(|| help::by_task(Cli::command()));
    let format = matches.as_ref().ok().and_then(format_of);
    let cli = match matches.and_then(|it| Cli::from_arg_matches(&it)) {
        Ok(cli) => cli,
        Err(error) => {
            let printed = error.print();
            if error.use_stderr() {
                return Exit::Usage;
            }
            output::check_written(printed);
            return Exit::Pass;
        }
    };
    let exit = execute(cli.command).unwrap_or_else(|exit| exit);
    if format == Some(Format::Json) {
        output::end_json();
    }
    exit
}

fn format_of(matches: &ArgMatches) -> Option<Format> {
    let (_, options) = matches.subcommand()?;
    let name = options.try_get_raw("format").ok()??.next()?;
    Format::from_str(name.to_str()?, false).ok()
}

/// Replaces addresses and lists of nodes by drills.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "the others take no cluster, or import it themselves"
)]
fn import_clusters(command: &mut Command) -> Result<(), Exit> {
    let reads_config_itself = match command {
        Command::Incident(_) => true,
        Command::Check(check) => check.drills.iter().any(|given| cluster::is_real(given)),
        _ => false,
    };
    let engine = engine_of(command);
    let (cluster, own, out) = match command {
        Command::Run(run) => (&mut run.cluster, None, run.out.as_deref()),
        Command::Serve(serve) => (&mut serve.cluster, None, serve.out.as_deref()),
        Command::Sweep(sweep) => (&mut sweep.cluster, None, sweep.out.as_deref()),
        Command::Check(check) => (&mut check.cluster, None, Some(check.out.as_path())),
        Command::Runbook(runbook) => (&mut runbook.prediction.cluster, None, None),
        Command::Incident(incident) => (
            &mut incident.prediction.cluster,
            None,
            incident.out.as_deref(),
        ),
        Command::Tune(tune) => (&mut tune.cluster, tune.drill.as_mut(), tune.out.as_deref()),
        Command::Upgrade(upgrade) => (
            &mut upgrade.cluster,
            Some(&mut upgrade.drill),
            upgrade.out.as_deref(),
        ),
        Command::Hunt(hunt) => {
            hunt.drill = hunt.drill.take().or(hunt.cluster.file.take());
            (
                &mut hunt.cluster,
                hunt.drill.as_mut(),
                Some(hunt.out.as_path()),
            )
        }
        Command::Lab(lab) => {
            // The library then runs on that cluster too.
            if lab.cluster.file.is_none() {
                lab.cluster.file = lab
                    .drill
                    .take_if(|given| !lab::is_log(given) && cluster::is_real(given));
            }
            let own = lab.drill.as_mut().filter(|given| !lab::is_log(given));
            (&mut lab.cluster, own, None)
        }
        _ => return Ok(()),
    };
    if !reads_config_itself {
        cluster.refuse_unused_config(own.as_deref())?;
    }
    cluster.import(own, out, engine)
}

/// The server version that the command line gives to the cluster, if it is a single one.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "the others have no such option"
)]
fn engine_of(command: &Command) -> Option<ServerVersion> {
    match command {
        Command::Run(run) => run.engine,
        Command::Serve(serve) => serve.engine,
        Command::Sweep(sweep) => ServerVersion::from_name(sweep.engine.as_deref()?),
        Command::Check(check) => check.engine,
        Command::Tune(tune) => tune.engine,
        Command::Upgrade(upgrade) => upgrade.from,
        _ => None,
    }
}

/// An error has been printed already.
fn execute(mut command: Command) -> Result<Exit, Exit> {
    if let Command::Run(run) = &command {
        run.remove_old_junit();
    }
    import_clusters(&mut command)?;
    Ok(match command {
        Command::Rehearse(arguments) => rehearse::rehearse(&arguments)?,
        Command::Runbook(arguments) => runbook::runbook(&arguments)?,
        Command::Run(arguments) => {
            cluster::hint_if_no_drill(&arguments.drill, run::run(&arguments))
        }
        Command::Lab(arguments) => lab::lab(&arguments)?,
        Command::Serve(arguments) => serve::serve(&arguments),
        Command::Tune(arguments) => tune::tune(&arguments)?,
        Command::Sweep(arguments) => {
            cluster::hint_if_no_drill(&arguments.drill, sweep::sweep(&arguments))
        }
        Command::Record(arguments) => record::record(&arguments),
        Command::Hunt(arguments) => hunt::hunt(&arguments),
        Command::Merge(arguments) => merge::merge(&arguments)?,
        Command::Findings(arguments) => findings::findings(&arguments)?,
        Command::Museum(arguments) => museum::museum(&arguments)?,
        Command::Explain(arguments) => explain::explain(&arguments),
        Command::Compare(arguments) => compare::compare(&arguments)?,
        Command::Replay(arguments) => replay::replay(&arguments)?,
        Command::Bench(arguments) => bench::bench(&arguments)?,
        Command::Check(arguments) => check::check(&arguments)?,
        Command::Init(arguments) => init::init(&arguments)?,
        Command::Import(arguments) => import::import(&arguments)?,
        Command::Incident(arguments) => incident::incident(&arguments)?,
        Command::Calibrate(arguments) => calibrate::calibrate(&arguments)?,
        Command::Verify(arguments) => verify::verify(&arguments),
        Command::Upgrade(arguments) => upgrade::upgrade(&arguments)?,
        Command::Drills(arguments) => drills::drills(&arguments),
        Command::Completions(arguments) => {
            output::result(&completions::script(arguments.shell, Cli::command()));
            Exit::Pass
        }
    })
}
