//! The `redrill` command: arguments and subcommands.

mod bench;
mod calibrate;
mod check;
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
mod memory;
mod merge;
mod museum;
mod output;
mod record;
mod rehearse;
mod replay;
mod run;
mod runbook;
mod saved;
mod serve;
mod servers;
mod sweep;
mod upgrade;
mod verify;

use std::num::{NonZeroU32, NonZeroU64, NonZeroUsize};
use std::path::{Path, PathBuf};

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use redrill::Shard;
use redrill::import::ZoneRule;
use redrill::sim::WorldKind;
use redrill::sim::limits::THREADS;
use redrill_node::{Engine, ServerVersion};

use completions::DrillPath;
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
    Run(RunArguments),
    Serve(serve::ServeArguments),
    Sweep(SweepArguments),
    Record(RecordArguments),
    Hunt(HuntArguments),
    Merge(MergeArguments),
    Findings(findings::FindingsArguments),
    Museum(MuseumArguments),
    Explain(ExplainArguments),
    Compare(CompareArguments),
    Check(CheckArguments),
    Replay(ReplayArguments),
    Bench(BenchArguments),
    Drills(DrillsArguments),
    Init(InitArguments),
    Import(ImportArguments),
    Incident(IncidentArguments),
    Calibrate(CalibrateArguments),
    Verify(verify::VerifyArguments),
    Upgrade(UpgradeArguments),
    Completions(CompletionsArguments),
}

/// Run a drill and print the results.
///
/// A run with one seed writes its event log, timelines and report.html to redrill-out/DRILL-SEED or
/// to --out. Runs with several seeds write files only with --out: a report.html on all seeds, a
/// summary.json, and a folder for one seed of each kind of failure.
#[derive(Debug, clap::Args)]
pub(crate) struct RunArguments {
    /// The drill: a file, or a name from `redrill drills`.
    #[arg(value_name = "DRILL", value_parser = DrillPath, hide_possible_values = true)]
    drill: PathBuf,
    /// Take the nodes, zones and settings from this drill, such as one from `redrill import`. Times and limits follow its
    /// node-timeout.
    #[arg(long, value_name = "FILE")]
    cluster: Option<PathBuf>,
    /// The seed. The same seed always gives the same run.
    #[arg(long, default_value_t = 0, value_name = "N", conflicts_with = "seeds")]
    seed: u64,
    /// Run several seeds and summarise them: 50 for the seeds 0 to 49, or a range such as 50..100.
    #[arg(long)]
    seeds: Option<sweep::Seeds>,
    /// The world that simulates the run: event (fast) or turmoil (the complete server code).
    #[arg(long, value_name = "WORLD", value_parser = one_of(WorldKind::ALL, WorldKind::name))]
    world: Option<WorldKind>,
    /// The server version whose failover rules the nodes follow. Overrides the drill.
    #[arg(long, value_name = "ENGINE", value_parser = engines::AnyVersion)]
    engine: Option<ServerVersion>,
    #[command(flatten)]
    servers: servers::ServerArguments,
    /// Run this program as a client, in simulated time, for example 'python service.py'. It finds the cluster in
    /// $REDRILL_URL, and gets SIGTERM when the drill is over.
    #[arg(long, value_name = "COMMAND", requires = "server")]
    client: Vec<String>,
    /// Override a value of the drill, for example config.cluster-node-timeout=2000.
    #[arg(long, value_name = "PATH=VALUE")]
    set: Vec<String>,
    /// The folder for the output files.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// The format of the results on standard output. ndjson prints one line per run and a last line
    /// with the summary.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,
    /// Print the timeline of each run.
    #[arg(long)]
    timeline: bool,
    /// Write a JUnit file with one test case for each seed and each expectation.
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Append a summary in Markdown to a file, such as $GITHUB_STEP_SUMMARY.
    #[arg(long, value_name = "FILE")]
    markdown: Option<PathBuf>,
    /// Write the event log of a single run for https://ui.perfetto.dev.
    #[arg(long, value_name = "FILE", conflicts_with = "seeds")]
    perfetto: Option<PathBuf>,
    /// Number of threads; one per core by default. The results do not depend on it.
    #[arg(long, value_name = "N")]
    jobs: Option<NonZeroUsize>,
}

/// Run a drill with many configurations and recommend one of them.
///
/// Every configuration runs the same seeds and meets the same faults. Finished runs are saved at
/// once to runs.ndjson, so the same command continues an interrupted sweep. At the end the folder
/// contains sweep.json (all results), runs.csv (one row per run), report.html (works offline) and
/// the charts.
#[derive(Debug, clap::Args)]
pub(crate) struct SweepArguments {
    /// The drill: a file, or a name from `redrill drills`. Its [sweep] table contains the defaults for the options
    /// below.
    #[arg(value_name = "DRILL", value_parser = DrillPath, hide_possible_values = true)]
    drill: PathBuf,
    /// Take the nodes, zones and settings from this drill, such as one from `redrill import`. Times and limits follow its
    /// node-timeout.
    #[arg(long, value_name = "FILE")]
    cluster: Option<PathBuf>,
    /// The value to vary, for example config.cluster-node-timeout=1000..15000:log8,
    /// 1000..5000:step500, or a list separated by commas. Can be given twice. With a single value
    /// it is an override, as in run.
    #[arg(long, value_name = "PATH=VALUES")]
    set: Vec<String>,
    /// A folder with the files of `redrill record`. The nodes get the pauses, fsyncs and round trips of these hosts. If
    /// nothing else is varied, node-timeouts from 1 to 15 s are compared.
    #[arg(long, value_name = "DIR")]
    records: Option<PathBuf>,
    /// Server versions to compare, separated by commas.
    #[arg(long, value_name = "ENGINE,...")]
    engine: Option<String>,
    /// The number of seeds per configuration, or a range of seeds: 500, 100..600. Without it, each configuration runs as
    /// many as the objectives need.
    #[arg(long, value_name = "N|A..B")]
    seeds: Option<sweep::Seeds>,
    /// The objectives, for example "write-gap p99 < 10s, false-failovers < 0.01/day".
    #[arg(long, value_name = "LIMITS")]
    slo: Vec<String>,
    /// The number of masters that really fail per cluster and year, for the yearly costs; 12 by
    /// default.
    #[arg(long, value_name = "N")]
    failures_per_year: Option<sweep::FailuresPerYear>,
    /// The world that simulates the run: event (fast) or turmoil (the complete server code).
    #[arg(long, value_name = "WORLD", value_parser = one_of(WorldKind::ALL, WorldKind::name))]
    world: Option<WorldKind>,
    #[command(flatten)]
    servers: servers::ServerArguments,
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
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// The format of the results on standard output. ndjson prints one line per run and a last line
    /// with the summary.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,
    /// Number of threads; one per core by default. The results do not depend on it.
    #[arg(long, value_name = "N")]
    jobs: Option<NonZeroUsize>,
}

/// Record the pauses, fsyncs and round trips of this host, to choose a node-timeout.
///
/// Run it on all hosts of a cluster at the same time, for hours or days. It needs hardly any processor time, and sends no
/// commands to Redis. Ctrl-C ends it, and another start continues the same file. Then copy the files into one folder, and
/// run `redrill sweep mine.toml --records FOLDER`.
#[derive(Debug, clap::Args)]
pub(crate) struct RecordArguments {
    /// The other hosts, separated by commas. Each gets one TCP connection per second, without data. The port may be
    /// closed, but not filtered.
    #[arg(long, value_delimiter = ',', value_name = "HOST:PORT,...")]
    peer: Vec<String>,
    /// A folder on the disk that Redis writes to; that of --out by default.
    #[arg(long, value_name = "DIR")]
    disk: Option<PathBuf>,
    /// End after this time, for example 30m or 168h.
    #[arg(long = "for", value_name = "TIME")]
    time: Option<hunt::Time>,
    /// The name of the record: a node of the drill, or its address; the host name by default.
    #[arg(long, value_parser = record::host_name)]
    name: Option<String>,
    /// The folder for the record, NAME.csv.
    #[arg(long, default_value = "redrill-records", value_name = "DIR")]
    out: PathBuf,
}

/// Search for broken invariants with random drills.
///
/// Each seed is one random drill and one run of it. With a drill file, the random faults happen in the cluster of
/// that drill. For each kind of problem found, the smallest drill that shows it is written to the folder and added
/// to the file of regressions, whose drills run first in the next hunt.
#[derive(Debug, clap::Args)]
pub(crate) struct HuntArguments {
    /// A drill whose cluster, configuration and load to use. Otherwise these are random too.
    #[arg(value_name = "DRILL", value_parser = DrillPath, hide_possible_values = true)]
    drill: Option<PathBuf>,
    /// The seeds: 500 for the seeds 0 to 499, or a range such as 500..1000.
    #[arg(long, value_name = "N|A..B", conflicts_with = "time")]
    seeds: Option<sweep::Seeds>,
    /// Search for this long, for example 60s or 2h, from the first seed on.
    #[arg(long = "for", value_name = "TIME", default_value = "60s")]
    time: hunt::Time,
    /// The first seed of a search with --for.
    #[arg(long, value_name = "N", default_value_t = 0)]
    from: u64,
    /// Server versions for the random clusters, separated by commas; all by default.
    #[arg(long, value_delimiter = ',', value_name = "ENGINE,...", value_parser = engines::ByName, conflicts_with_all = ["drill", "server"])]
    engine: Vec<Engine>,
    #[command(flatten)]
    servers: servers::ServerArguments,
    /// Report only what --server does more often than this one: the same server without your patch.
    #[arg(long, value_name = "PATH", requires = "server")]
    baseline_server: Option<PathBuf>,
    /// Run only a part, for example 2/8 for the second of eight; `redrill merge` combines them. Slurm
    /// array jobs, GitLab and indexed Kubernetes jobs need no option.
    #[arg(long, value_name = "K/N")]
    shard: Option<Shard>,
    /// Report only what another build does not do with the same seeds: an earlier `redrill`, or its hunt.json.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["shard", "server"])]
    baseline: Option<PathBuf>,
    /// The folder for the drills that show a problem.
    #[arg(long, default_value = "redrill-hunt", value_name = "DIR")]
    out: PathBuf,
    /// The file of regressions.
    #[arg(long, default_value = "redrill-regressions.toml", value_name = "FILE")]
    regressions: PathBuf,
    /// Number of threads; one per core by default. The results do not depend on it.
    #[arg(long, value_name = "N")]
    jobs: Option<NonZeroUsize>,
}

/// Combine the parts of a sweep or a hunt that several machines have run.
///
/// The order does not matter, and the results are the same as those of one machine. If a part is missing, the
/// exit code is 103.
#[derive(Debug, clap::Args)]
pub(crate) struct MergeArguments {
    /// The folders of the parts.
    #[arg(required = true, value_name = "DIR")]
    parts: Vec<PathBuf>,
    /// Print all tables of a sweep, not only the advice.
    #[arg(long)]
    details: bool,
    /// The folder for the combined results.
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
}

/// Describe a measure, an invariant, a cause of lost writes, an engine, or a bug of servers.
#[derive(Debug, clap::Args)]
pub(crate) struct ExplainArguments {
    /// A measure (write-gap), an invariant (V1 to P), a cause of lost writes (A1 to A5), an engine or a bug. Without it,
    /// all bugs and measures are listed.
    name: Option<String>,
}

/// Measure how fast random drills find bugs that servers once had.
///
/// Each bug is searched for with the same random drills as in hunt. It counts as found only if the same drill with the
/// same seed passes without it.
#[derive(Debug, clap::Args)]
pub(crate) struct MuseumArguments {
    /// The bugs to search for; all by default.
    #[arg(value_name = "BUG")]
    bugs: Vec<String>,
    /// The time limit for each bug.
    #[arg(long = "for", value_name = "TIME", default_value = "60s")]
    time: hunt::Time,
    /// The first seed.
    #[arg(long, value_name = "N", default_value_t = 0)]
    from: u64,
    /// Also search with uniformly random faults.
    #[arg(long)]
    baseline: bool,
    /// The folder for the smallest drill that shows each bug. Without it no files are written.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Number of threads; one per core by default.
    #[arg(long, value_name = "N")]
    jobs: Option<NonZeroUsize>,
}

/// Compare two results: two sweeps, two rehearsals, or two outputs of run --format json.
///
/// Runs of the same drill are compared in pairs with the same configuration and seed, because they
/// met the same faults. All others are compared without pairs. The output says which method was
/// used, what differs, and how certain that is.
#[derive(Debug, clap::Args)]
pub(crate) struct CompareArguments {
    /// The baseline.
    #[arg(value_name = "A.json")]
    first: PathBuf,
    /// The result to compare with the baseline.
    #[arg(value_name = "B.json")]
    second: PathBuf,
    /// The format of the results on standard output. ndjson prints one line per configuration.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,
}

/// Check and draw a saved event log again.
#[derive(Debug, clap::Args)]
pub(crate) struct ReplayArguments {
    /// The event log of a run.
    #[arg(value_name = "EVENTS.ndjson")]
    log: PathBuf,
    /// The folder for the output files. Without it no files are written.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Print the timeline.
    #[arg(long)]
    timeline: bool,
}

/// Measure how fast drills run on this machine.
///
/// Each row is one run in its own process. Half of the nodes are masters, and one master is killed.
/// Runs that would take longer than --patience are shortened; the column "simulated" shows the
/// actual length. The last line shows how many seeds of the drill kill-master are run, checked and
/// measured per second on all cores.
#[derive(Debug, clap::Args)]
pub(crate) struct BenchArguments {
    /// The rows: the number of nodes (even, at least 6), optionally with client operations per
    /// second after an @.
    #[arg(
        long,
        value_delimiter = ',',
        default_value = "6,6@1000,50,100,1000",
        value_name = "N[@RATE],..."
    )]
    nodes: Vec<bench::Size>,
    /// The worlds to measure. By default both for 6 nodes, and only event for larger clusters.
    #[arg(long, value_delimiter = ',', value_parser = one_of(WorldKind::ALL, WorldKind::name), value_name = "WORLD,...")]
    world: Vec<WorldKind>,
    /// Also measure this redis-server or valkey-server in the simulation, with up to 100 nodes.
    #[arg(long, value_name = "PATH")]
    server: Option<PathBuf>,
    /// Client operations per second, of all clients together.
    #[arg(long, default_value = "100", value_name = "PER-SECOND")]
    rate: NonZeroU32,
    /// The length of a run in simulated seconds.
    #[arg(long, default_value = "60", value_name = "SECONDS")]
    seconds: NonZeroU32,
    /// The cluster-node-timeout in milliseconds. The default is 5000 for up to 100 nodes and 15000
    /// for more.
    #[arg(long, value_name = "MS")]
    node_timeout: Option<NonZeroU32>,
    /// The number of seeds of kill-master to run; 0 skips this measurement.
    #[arg(long, default_value = "200", value_name = "N")]
    seeds: u64,
    /// The approximate wall-clock time limit of a run, in seconds.
    #[arg(long, default_value = "10", value_name = "SECONDS")]
    patience: NonZeroU32,
    /// The format of the results on standard output.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,
    /// Measure in this process and print JSON. `redrill bench` starts itself with this flag.
    #[arg(long, hide = true)]
    in_process: bool,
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

/// Validate drills, and describe what a run will do.
#[derive(Debug, clap::Args)]
pub(crate) struct CheckArguments {
    /// The drills: files, or names from `redrill drills`.
    #[arg(required = true, value_name = "DRILL", value_parser = DrillPath, hide_possible_values = true)]
    drills: Vec<PathBuf>,
    /// Take the nodes, zones and settings from this drill, such as one from `redrill import`. Times and limits follow its
    /// node-timeout.
    #[arg(long, value_name = "FILE")]
    cluster: Option<PathBuf>,
    /// The server version whose failover rules the nodes follow. Overrides the drill.
    #[arg(long, value_name = "ENGINE", value_parser = engines::AnyVersion)]
    engine: Option<ServerVersion>,
    #[command(flatten)]
    servers: servers::ServerArguments,
    /// Override a value of the drill, for example config.cluster-node-timeout=2000.
    #[arg(long, value_name = "PATH=VALUE")]
    set: Vec<String>,
    /// The nodes of a host, if their addresses do not tell it: rack-1=m1,r2 or a=redis-a-*. Patterns are those of
    /// --zone in import.
    #[arg(long, value_name = "NAME=NODES")]
    host: Vec<ZoneRule>,
    /// Print only errors and warnings.
    #[arg(long, short)]
    quiet: bool,
}

/// List the drills of the library, with the question that each one answers.
///
/// The library is part of this command, so that `redrill run kill-master` works in any folder.
#[derive(Debug, clap::Args)]
pub(crate) struct DrillsArguments {
    /// Print the text of this drill instead. The comment at its start explains what happens and why.
    #[arg(value_name = "NAME", value_parser = DrillPath, hide_possible_values = true)]
    name: Option<PathBuf>,
    /// The format of the list. ndjson prints one line per drill.
    #[arg(long, value_enum, default_value_t = Format::Human, conflicts_with = "name")]
    format: Format,
}

/// Write a commented drill to start from.
#[derive(Debug, clap::Args)]
pub(crate) struct InitArguments {
    /// The file to create; drill.toml by default, or NAME.toml with --from NAME.
    #[arg(value_name = "DRILL.toml")]
    path: Option<PathBuf>,
    /// Copy this drill: a name from `redrill drills`, or a file.
    #[arg(long, value_name = "DRILL", value_parser = DrillPath, hide_possible_values = true)]
    from: Option<PathBuf>,
}

/// Create a drill from a real cluster.
///
/// HOST:PORT is any node of a running cluster. The command asks it for the other nodes, and each of them for its version,
/// settings and load, with CLUSTER NODES, INFO and CONFIG GET. It changes nothing.
#[derive(Debug, clap::Args)]
pub(crate) struct ImportArguments {
    #[command(flatten)]
    source: import::SourceArguments,
    /// The name of the drill.
    #[arg(long)]
    name: Option<String>,
    /// The file to create. By default the drill is printed. Existing files are never overwritten.
    #[arg(long, short, value_name = "DRILL.toml")]
    out: Option<PathBuf>,
}

/// Explain a real outage from the logs of the servers.
///
/// Prints what was down, since when, for how long, why it took so long, and what was probably lost, with the lines that
/// show it. The same is in a page with a timeline, in redrill-out or in --out.
#[derive(Debug, clap::Args)]
pub(crate) struct IncidentArguments {
    /// The logs of the nodes, or a folder; - reads standard input. One file for each node or one for all, also as kubectl
    /// logs --prefix, docker compose logs and journalctl print them, as JSON or CSV of a log service, and compressed with gzip.
    #[arg(required = true, value_name = "LOG")]
    logs: Vec<PathBuf>,
    /// If there were several outages, explain the one at this time, such as 05:00 or "24 Dec 2026 05:00:36". Otherwise it
    /// is the worst one.
    #[arg(long, value_name = "TIME")]
    at: Option<String>,
    /// The field or column that names the node in an export, if it is none of the usual ones (pod, logStreamName, host, ...).
    #[arg(long, value_name = "NAME")]
    node_field: Option<String>,
    /// The output of CLUSTER NODES, from before or after the incident: for names, open slots, and the cluster of --drill.
    #[arg(long, value_name = "FILE")]
    nodes: Option<PathBuf>,
    /// The settings of the nodes: a redis.conf, or the output of CONFIG GET. Can be given several times.
    #[arg(long, value_name = "redis.conf")]
    config: Vec<PathBuf>,
    /// Write a drill that repeats the incident, to try what would have helped. Existing files are never overwritten.
    #[arg(long, value_name = "DRILL.toml")]
    drill: Option<PathBuf>,
    /// Say first whether the logs show what this drill predicts, as after a rehearsal by `redrill runbook`. The exit code
    /// is 100 if they do not.
    #[arg(long, value_name = "DRILL", value_parser = DrillPath, hide_possible_values = true, conflicts_with = "hide_addresses")]
    against: Option<PathBuf>,
    #[command(flatten)]
    prediction: runbook::PredictionArguments,
    /// Leave out addresses, host names, clients and the names of nodes and files, so that you can show the page to others.
    #[arg(long)]
    hide_addresses: bool,
    /// The folder for the output files.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
}

/// Compare the simulation with failovers measured on real servers.
///
/// Each measured experiment is repeated as a drill with many seeds. The output lists measured and
/// simulated values of each phase of the failover. The exit code is 100 if a value is outside of
/// the measured range.
#[derive(Debug, clap::Args)]
pub(crate) struct CalibrateArguments {
    /// Measured trials, one JSON object per line.
    #[arg(required = true, value_name = "MEASURED.jsonl")]
    measured: Vec<PathBuf>,
    #[command(flatten)]
    servers: servers::ServerArguments,
    /// The number of simulated trials per experiment.
    #[arg(long, default_value = "200", value_name = "N")]
    seeds: NonZeroU64,
    /// The folder for tables, charts and values. Without it no files are written.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Number of threads; one per core by default. The results do not depend on it.
    #[arg(long, value_name = "N")]
    jobs: Option<NonZeroUsize>,
}

/// Show what another server version changes, and whether the cluster gets there and back.
///
/// Runs the drill with both versions and compares the results. Then simulates the upgrade of its cluster, with the
/// replicas first and with the masters first, and the way back to the old version. Also lists the known bugs that end
/// and begin.
#[derive(Debug, clap::Args)]
pub(crate) struct UpgradeArguments {
    /// The drill: a file, or a name from `redrill drills`.
    #[arg(value_name = "DRILL", value_parser = DrillPath, hide_possible_values = true)]
    drill: PathBuf,
    /// The new server version.
    #[arg(long, value_name = "ENGINE", value_parser = engines::ByName)]
    to: Engine,
    /// The current server version; that of the drill by default.
    #[arg(long, value_name = "ENGINE", value_parser = engines::AnyVersion)]
    from: Option<ServerVersion>,
    /// Override a value of the drill, for example config.cluster-node-timeout=2000.
    #[arg(long, value_name = "PATH=VALUE")]
    set: Vec<String>,
    /// The number of runs of each simulation.
    #[arg(long, default_value = "20", value_name = "N")]
    seeds: NonZeroU64,
    /// The format of the results on standard output. ndjson prints the same object as json, on one line.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,
    /// Number of threads; one per core by default. The results do not depend on it.
    #[arg(long, value_name = "N")]
    jobs: Option<NonZeroUsize>,
}

/// Print the completion script for a shell.
#[derive(Debug, clap::Args)]
pub(crate) struct CompletionsArguments {
    /// The shell.
    shell: clap_complete::Shell,
}

/// Runs the command line and returns the exit code.
fn main() -> Exit {
    let matches = help::by_task(Cli::command()).try_get_matches();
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
    match cli.command {
        Command::Rehearse(arguments) => rehearse::rehearse(&arguments),
        Command::Runbook(arguments) => runbook::runbook(&arguments),
        Command::Run(arguments) => run::run(&arguments),
        Command::Serve(arguments) => serve::serve(&arguments),
        Command::Sweep(arguments) => sweep::sweep(&arguments),
        Command::Record(arguments) => record::record(&arguments),
        Command::Hunt(arguments) => hunt::hunt(&arguments),
        Command::Merge(arguments) => merge::merge(&arguments),
        Command::Findings(arguments) => findings::findings(&arguments),
        Command::Museum(arguments) => museum::museum(&arguments),
        Command::Explain(arguments) => explain::explain(&arguments),
        Command::Compare(arguments) => compare::compare(&arguments),
        Command::Replay(arguments) => replay::replay(&arguments),
        Command::Bench(arguments) => bench::bench(&arguments),
        Command::Check(arguments) => check::check(&arguments),
        Command::Init(arguments) => init::init(&arguments),
        Command::Import(arguments) => import::import(&arguments),
        Command::Incident(arguments) => incident::incident(&arguments),
        Command::Calibrate(arguments) => calibrate::calibrate(&arguments),
        Command::Verify(arguments) => verify::verify(&arguments),
        Command::Upgrade(arguments) => upgrade::upgrade(&arguments),
        Command::Drills(arguments) => drills::drills(&arguments),
        Command::Completions(arguments) => {
            output::result(&completions::script(arguments.shell, Cli::command()));
            Exit::Pass
        }
    }
}
