//! `redrill bench`: measures how fast drills run on this machine.

use std::num::NonZeroU32;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::str::FromStr;
use std::time::{Duration, Instant};

use indicatif::ProgressBar;
use redrill::Drill;
use redrill::internal::BenchDrill;
use redrill_reports::table::{Side, Table};
use redrill_sim::{Run, WorldKind, run};
use serde::{Deserialize, Serialize};

use super::{Exit, Format, memory, output};
use crate::exit::OrExit;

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
    nodes: Vec<Size>,
    /// The worlds to measure. By default both for 6 nodes, and only event for larger clusters.
    #[arg(long, value_delimiter = ',', value_parser = crate::one_of(WorldKind::ALL, WorldKind::name), value_name = "WORLD,...")]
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

/// Length of the trial run, in simulated seconds. Its time predicts how long the full run takes.
const TRIAL_S: u32 = 5;

/// Short runs are repeated until this time has passed or [`MAX_REPEATS`] is reached. The table
/// shows the median.
const REPEAT_FOR: Duration = Duration::from_secs(1);
const MAX_REPEATS: usize = 15;

/// Clusters above this size are measured in the event world only, unless `--world` is given.
const SMALL_NODES: u16 = 6;

/// Larger clusters are not measured with real servers.
const REAL_NODES: u16 = 100;

/// The drill whose seeds per second are measured.
const SEED_RATE_DRILL: &str = "kill-master";

/// A row of the table: the number of nodes, and the operations per second unless `--rate` applies.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Size {
    nodes: u16,
    rate_per_s: Option<NonZeroU32>,
}

/// The text is not a valid `--nodes` value.
#[derive(Debug, thiserror::Error)]
#[error(
    "expected an even number of nodes from 6 to 2000 (half of them are masters), optionally with \
     operations per second, as in 6@1000"
)]
pub(crate) struct BadSize;

impl FromStr for Size {
    type Err = BadSize;

    fn from_str(text: &str) -> Result<Self, BadSize> {
        let (nodes, rate) = match text.trim().split_once('@') {
            Some((nodes, rate)) => (nodes, Some(rate)),
            None => (text.trim(), None),
        };
        let rate_per_s = rate
            .map(|rate| rate.parse().map_err(|_| BadSize))
            .transpose()?;
        match nodes.parse() {
            Ok(nodes) if (6..=2000).contains(&nodes) && nodes % 2 == 0 => {
                Ok(Self { nodes, rate_per_s })
            }
            Ok(_) | Err(_) => Err(BadSize),
        }
    }
}

#[derive(Debug, Serialize)]
struct Report {
    rows: Vec<Measurement>,
    seeded: Option<SeedRate>,
}

/// One row of the table.
#[derive(Debug, Serialize, Deserialize)]
struct Measurement {
    world: String,
    nodes: u16,
    node_timeout_ms: u32,
    operations_per_s: u32,
    /// Simulated time from the start of the nodes to the end of the audit.
    simulated_s: f64,
    /// Wall-clock time without the checks; the median if the run was repeated.
    wall_s: f64,
    /// Simulated seconds per wall-clock second.
    speed: f64,
    /// Events that the scheduler processed; `None` in the turmoil world, which has no scheduler.
    events: Option<u64>,
    events_per_s: Option<f64>,
    /// Time per event, relative to the first row that has events.
    event_cost_ratio: Option<f64>,
    /// Wall-clock time of the invariant checkers.
    checks_s: f64,
    /// Peak resident memory of the process and its real servers; only known on Linux.
    peak_memory_bytes: Option<u64>,
}

/// Throughput when many seeds of one drill are run, checked and measured.
#[derive(Debug, Serialize)]
struct SeedRate {
    drill: String,
    seeds: u64,
    threads: usize,
    wall_s: f64,
    seeds_per_s: f64,
}

pub(crate) fn bench(arguments: &BenchArguments) -> Result<Exit, Exit> {
    if arguments.in_process {
        return Ok(in_process(arguments));
    }
    let report = measure_all(arguments).or_exit(Exit::NothingRan)?;
    Ok(output::print_result(
        printed(arguments.format, &report),
        Exit::Usage,
    ))
}

fn measure_all(arguments: &BenchArguments) -> Result<Report, String> {
    let mut rows: Vec<Measurement> = Vec::new();
    for size in &arguments.nodes {
        let worlds = match (arguments.world.as_slice(), size.nodes) {
            ([], ..=SMALL_NODES) => WorldKind::ALL,
            ([], _) => &[WorldKind::Event],
            (worlds, _) => worlds,
        };
        let real = arguments
            .server
            .as_ref()
            .filter(|_| size.nodes <= REAL_NODES);
        for world in worlds.iter().chain(real.map(|_| &WorldKind::Real)) {
            let name = format!("{world}, {} nodes", size.nodes);
            let mut measured =
                with_spinner(&name, || measure_in_child_process(arguments, *world, *size))
                    .map_err(|why| format!("{name}: {why}"))?;
            let first = rows.iter().find_map(|row| row.events_per_s);
            measured.event_cost_ratio = first
                .or(measured.events_per_s)
                .and_then(|first| Some(first / measured.events_per_s?));
            rows.push(measured);
        }
    }
    let seeded = match arguments.seeds {
        0 => None,
        seeds => Some(with_spinner("kill-master", || measure_seed_rate(seeds))?),
    };
    Ok(Report { rows, seeded })
}

fn with_spinner<T>(name: &str, work: impl FnOnce() -> T) -> T {
    let spinner = ProgressBar::new_spinner().with_message(name.to_owned());
    spinner.enable_steady_tick(Duration::from_millis(100));
    let done = work();
    spinner.finish_and_clear();
    done
}

fn measure_seed_rate(seeds: u64) -> Result<SeedRate, String> {
    let threads = redrill::internal::cores();
    let drill = Drill::from_library(SEED_RATE_DRILL).map_err(|bad| bad.to_string())?;
    let started = Instant::now();
    let outcome = drill.seeds(0..seeds).jobs(threads).simulate(&|_| ());
    drop(outcome.map_err(|error| error.to_string())?);
    let wall_s = started.elapsed().as_secs_f64();
    Ok(SeedRate {
        drill: SEED_RATE_DRILL.to_owned(),
        seeds,
        threads,
        wall_s,
        seeds_per_s: seeds as f64 / wall_s,
    })
}

/// Runs the measurement in a child process, because peak memory is only known per process.
fn measure_in_child_process(
    arguments: &BenchArguments,
    world: WorldKind,
    size: Size,
) -> Result<Measurement, String> {
    let rate_per_s = size.rate_per_s.unwrap_or(arguments.rate);
    let program = std::env::current_exe().map_err(|error| error.to_string())?;
    let node_timeout = arguments.node_timeout.map(|timeout| timeout.to_string());
    let node_timeout = node_timeout.map(|timeout| ["--node-timeout".to_owned(), timeout]);
    let nodes = match arguments
        .server
        .as_ref()
        .filter(|_| world == WorldKind::Real)
    {
        Some(server) => ["--server".as_ref(), server.as_os_str()],
        None => ["--world", world.name()].map(std::ffi::OsStr::new),
    };
    let mut child = Command::new(program)
        .args(["bench", "--in-process"])
        .args(nodes)
        .args(["--nodes", &format!("{}@{rate_per_s}", size.nodes)])
        .args(["--seconds", &arguments.seconds.to_string()])
        .args(["--patience", &arguments.patience.to_string()])
        .args(node_timeout.into_iter().flatten())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .map_err(|error| error.to_string())?;
    let of_servers = match world == WorldKind::Real {
        true => memory::peak_of_children(&mut child),
        false => Some(0),
    };
    let output = child
        .wait_with_output()
        .map_err(|error| error.to_string())?;
    if !output.status.success() {
        return Err(String::from_utf8_lossy(&output.stderr).trim().to_owned());
    }
    let mut measured: Measurement =
        serde_json::from_slice(&output.stdout).map_err(|error| error.to_string())?;
    measured.peak_memory_bytes = measured
        .peak_memory_bytes
        .zip(of_servers)
        .map(|(own, more)| own + more);
    Ok(measured)
}

/// The child process: measures the first world and size of the command line and prints the result
/// as JSON.
fn in_process(arguments: &BenchArguments) -> Exit {
    let real = arguments.server.as_ref().map(|_| &WorldKind::Real);
    let (Some(world), Some(size)) = (real.or(arguments.world.first()), arguments.nodes.first())
    else {
        return Exit::Usage;
    };
    let measured = measure(arguments, *world, *size)
        .and_then(|measured| serde_json::to_string(&measured).map_err(|error| error.to_string()));
    output::print_result(measured, Exit::NothingRan)
}

fn measure(
    arguments: &BenchArguments,
    world: WorldKind,
    size: Size,
) -> Result<Measurement, String> {
    let default_ms = BenchDrill::default_node_timeout_ms(size.nodes);
    let wanted = BenchDrill {
        nodes: size.nodes,
        rate_per_s: size.rate_per_s.unwrap_or(arguments.rate).get(),
        seconds: arguments.seconds.get(),
        node_timeout_ms: arguments.node_timeout.map_or(default_ms, NonZeroU32::get),
    };
    let short = BenchDrill {
        seconds: wanted.seconds.min(TRIAL_S),
        ..wanted
    };
    let (trial, trial_wall) = timed(arguments, short, world)?;
    // The trial includes start-up and audit, so this overestimates the cost of further seconds. The
    // run stays within `--patience`.
    let affordable = f64::from(arguments.patience.get()) / trial_wall.as_secs_f64();
    let seconds = f64::from(short.seconds) * affordable;
    let affordable = BenchDrill {
        seconds: wanted.seconds.min(seconds as u32),
        ..wanted
    };
    let (run, mut walls) = match seconds >= 2.0 * f64::from(TRIAL_S) && short != wanted {
        true => timed_repeatedly(arguments, affordable, world)?,
        false => (trial, vec![trial_wall]),
    };
    walls.sort_unstable();
    let wall = walls[walls.len() / 2];
    let simulated_us = run.trace.records.last().map_or(0, |record| record.at_us);
    let simulated_s = simulated_us as f64 / 1e6;
    let wall_s = wall.as_secs_f64();
    let peak_memory_bytes = memory::own_peak();
    let started = Instant::now();
    let findings = redrill_sim::checkers::check(&run.trace);
    let checks_s = started.elapsed().as_secs_f64();
    if let Some(violation) = findings.violations.first() {
        return Err(format!("an invariant was violated: {violation:?}"));
    }
    Ok(Measurement {
        world: world.name().to_owned(),
        nodes: wanted.nodes,
        node_timeout_ms: wanted.node_timeout_ms,
        operations_per_s: wanted.rate_per_s,
        simulated_s,
        wall_s,
        speed: simulated_s / wall_s,
        events: run.scheduled_events,
        events_per_s: run.scheduled_events.map(|events| events as f64 / wall_s),
        event_cost_ratio: None,
        checks_s,
        peak_memory_bytes,
    })
}

/// Runs a drill repeatedly if it is short. The time of a single short run depends mostly on the
/// state of the caches and the allocator before it.
fn timed_repeatedly(
    arguments: &BenchArguments,
    bench: BenchDrill,
    world: WorldKind,
) -> Result<(Run, Vec<Duration>), String> {
    let (mut run, wall) = timed(arguments, bench, world)?;
    let mut walls = vec![wall];
    while walls.len() < MAX_REPEATS && walls.iter().sum::<Duration>() < REPEAT_FOR {
        let again = timed(arguments, bench, world)?;
        run = again.0;
        walls.push(again.1);
    }
    Ok((run, walls))
}

fn timed(
    arguments: &BenchArguments,
    bench: BenchDrill,
    world: WorldKind,
) -> Result<(Run, Duration), String> {
    let drill = Drill::parse(bench.text());
    let drill = drill.and_then(|drill| arguments.server.iter().try_fold(drill, Drill::server));
    let drill = drill.map_err(|bad| bad.to_string())?;
    let started = Instant::now();
    let run = run(drill.scenario(), 0, world).map_err(|error| error.to_string())?;
    Ok((run, started.elapsed()))
}

fn printed(format: Format, report: &Report) -> Result<String, serde_json::Error> {
    let lines = || Ok(output::json_lines(&report.rows)? + &output::json_lines(&report.seeded)?);
    let page = || table(&report.rows) + &seed_rate_line(report.seeded.as_ref());
    output::formatted(format, report, lines, page)
}

fn seed_rate_line(seeded: Option<&SeedRate>) -> String {
    seeded.map_or_else(String::new, |seeded| {
        format!(
            "\n{}: {:.1} seeds/s ({} seeds on {} threads in {:.1} s)\n",
            seeded.drill, seeded.seeds_per_s, seeded.seeds, seeded.threads, seeded.wall_s
        )
    })
}

fn table(rows: &[Measurement]) -> String {
    let mut table = Table::new(&[
        ("nodes", Side::Right),
        ("timeout", Side::Right),
        ("world", Side::Left),
        ("operations", Side::Right),
        ("simulated", Side::Right),
        ("wall", Side::Right),
        ("× real time", Side::Right),
        ("events/s", Side::Right),
        ("ns/event", Side::Right),
        ("× first", Side::Right),
        ("checks", Side::Right),
        ("peak memory", Side::Right),
    ]);
    let maybe = |value: Option<f64>, digits: usize| {
        value.map_or_else(|| "-".to_owned(), |value| format!("{value:.digits$}"))
    };
    for row in rows {
        let memory = row
            .peak_memory_bytes
            .map(|bytes| bytes as f64 / 1_048_576.0);
        table.row(vec![
            row.nodes.to_string(),
            format!("{} ms", row.node_timeout_ms),
            row.world.clone(),
            format!("{}/s", row.operations_per_s),
            format!("{:.1} s", row.simulated_s),
            format!("{:.3} s", row.wall_s),
            format!("{:.1}", row.speed),
            maybe(row.events_per_s, 0),
            maybe(row.events_per_s.map(|rate| 1e9 / rate), 0),
            maybe(row.event_cost_ratio, 2),
            format!("{:.3} s", row.checks_s),
            format!("{} MiB", maybe(memory, 0)),
        ]);
    }
    table.render("")
}

#[cfg(test)]
mod tests {
    use super::*;

    const SIX: Size = Size {
        nodes: 6,
        rate_per_s: None,
    };

    #[test]
    fn a_size_is_an_even_number_of_at_least_six_nodes() {
        let nodes = |nodes, rate_per_s| Size {
            nodes,
            rate_per_s: NonZeroU32::new(rate_per_s),
        };
        assert_eq!("6".parse::<Size>().ok(), Some(nodes(6, 0)));
        assert_eq!("50@1000".parse::<Size>().ok(), Some(nodes(50, 1000)));
        for bad in ["", "x", "4", "7", "2002", "-6", "6@", "6@0", "6@x", "@100"] {
            assert!(bad.parse::<Size>().is_err(), "{bad}");
        }
    }

    #[test]
    fn a_run_is_measured() {
        let arguments = BenchArguments {
            nodes: vec![SIX],
            world: vec![WorldKind::Event],
            server: None,
            rate: std::num::NonZeroU32::MIN,
            seconds: std::num::NonZeroU32::MIN,
            node_timeout: None,
            seeds: 0,
            patience: std::num::NonZeroU32::MIN,
            format: Format::Human,
            in_process: true,
        };
        let measured =
            measure(&arguments, WorldKind::Event, SIX).unwrap_or_else(|why| panic!("{why}"));
        assert!(measured.simulated_s > 1.0 && measured.events > Some(100));
        assert!(table(&[measured]).contains("event"));
    }
}
