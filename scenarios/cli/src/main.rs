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
mod http_listener;
mod human;
mod hunt;
mod import;
mod incident;
mod init;
mod input_warnings;
mod internal_error;
mod interrupt;
mod kubernetes;
mod lab;
mod markdown;
mod memory;
mod merge;
mod museum;
mod one_result;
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
use redrill_node::ServerVersion;
use redrill_sim::limits::THREADS;

use cluster::Wanted;
pub(crate) use exit::Exit;

/// A run allocates and frees many small objects. With the system allocator this takes about a tenth
/// of its time.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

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
    let jobs = jobs.map_or_else(redrill::internal::cores, usize::from);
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
    let cluster = cluster.map(redrill::internal::on_cluster);
    cluster
        .into_iter()
        .chain(engine)
        .chain(set.iter().cloned())
        .collect()
}

/// Runs the command line and returns the exit code.
fn main() -> Exit {
    internal_error::end_at_any_panic();
    let matches = secrets::parse(|| help::by_task(Cli::command()));
    let format = matches.as_ref().ok().and_then(format_of);
    if let Some((_, arguments)) = matches.iter().find_map(ArgMatches::subcommand) {
        one_result::add_inputs_of(arguments);
    }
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
    one_result::name_kept_files();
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

#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "the others take no cluster, or import it themselves"
)]
fn wanted_cluster(command: &mut Command) -> Option<Wanted<'_>> {
    Some(match command {
        Command::Run(run) => Wanted {
            out: run.out.as_deref(),
            engine: run.engine,
            drill: Some(&run.drill),
            ..Wanted::of(&mut run.cluster)
        },
        Command::Serve(serve) => Wanted {
            out: serve.out.as_deref(),
            engine: serve.engine,
            drill: Some(&serve.drill),
            ..Wanted::of(&mut serve.cluster)
        },
        Command::Sweep(sweep) => Wanted {
            out: sweep.out.as_deref(),
            drill: Some(&sweep.drill),
            engine: sweep.engine.as_deref().and_then(ServerVersion::from_name),
            ..Wanted::of(&mut sweep.cluster)
        },
        Command::Check(check) => Wanted {
            reads_config_itself: check.reads_config(),
            out: Some(&check.out),
            engine: check.engine,
            drill: match &check.drills[..] {
                [only] => Some(only),
                _ => None,
            },
            ..Wanted::of(&mut check.cluster)
        },
        Command::Runbook(runbook) => Wanted {
            drill: Some(&runbook.drill),
            ..Wanted::of(&mut runbook.prediction.cluster)
        },
        Command::Incident(incident) => Wanted {
            reads_config_itself: true,
            out: incident.out.as_deref(),
            ..Wanted::of(&mut incident.prediction.cluster)
        },
        Command::Tune(tune) => Wanted {
            own: tune.drill.as_mut(),
            out: tune.out.as_deref(),
            engine: tune.engine,
            takes_both: false,
            ..Wanted::of(&mut tune.cluster)
        },
        Command::Upgrade(upgrade) => Wanted {
            own: Some(&mut upgrade.drill),
            out: upgrade.out.as_deref(),
            engine: upgrade.from,
            ..Wanted::of(&mut upgrade.cluster)
        },
        Command::Hunt(hunt) => hunt.wanted_cluster(),
        Command::Lab(lab) => lab.wanted_cluster(),
        _ => return None,
    })
}

/// The argument of a command that uses only the cluster of a drill, and what replaces its limits.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "the others run the steps of a drill, or take none"
)]
fn drill_without_steps(command: &Command) -> Option<(&Path, &'static str)> {
    let (drill, advice) = match command {
        Command::Rehearse(rehearse) => (
            &rehearse.source.source,
            "A rehearsal takes its limits from --expect.",
        ),
        Command::Tune(tune) => (
            &tune.drill,
            "A tuning takes its limits from --pause and --resume-within.",
        ),
        Command::Hunt(hunt) if hunt.client.is_empty() => {
            (&hunt.drill, "A hunt checks the invariants.")
        }
        _ => return None,
    };
    Some((drill.as_deref()?, advice))
}

/// An error has been printed already.
fn execute(mut command: Command) -> Result<Exit, Exit> {
    if let Command::Run(run) = &command {
        run.remove_old_junit();
    }
    if let Some((drill, advice)) = drill_without_steps(&command) {
        input_warnings::of_unused_limits(drill, advice);
    }
    if let Command::Rehearse(rehearse) = &mut command {
        rehearse.source.add_config_to_drill(&rehearse.out)?;
    }
    if let Some(cluster) = wanted_cluster(&mut command) {
        cluster.import()?;
    }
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
