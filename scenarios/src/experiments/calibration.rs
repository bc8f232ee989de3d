//! Repeats experiments that were measured on real servers as drills, and compares the results.

use std::fmt::Write as _;
use std::ops::Range;

use redrill_node::SLOT_COUNT;
use redrill_reports::calibration::measured::{Cell, Experiment, Fault};
use redrill_reports::calibration::simulated::{Cast, trial};
use redrill_reports::calibration::{Comparison, Trial};

use crate::builder::Drill;
use crate::drill::InvalidDrill;
use crate::run::RunDrillError;
use redrill_reports::summary::DrillOutcome;

/// An error that prevented the simulation of a measured cell.
#[derive(Debug, thiserror::Error)]
pub enum CalibrationError {
    /// The generated drill is invalid: the experiment has values that no drill may have.
    #[error("the drill generated for {cell} is invalid:\n{errors}")]
    Drill { cell: String, errors: InvalidDrill },
    #[error("{cell}: {why}")]
    NothingRan { cell: String, why: RunDrillError },
    /// The fault of a run hit nothing.
    #[error("{cell}, seed {seed}: {why}")]
    Run {
        cell: String,
        seed: u64,
        why: String,
    },
}

/// Simulates a measured cell with these seeds and compares the simulated with the measured trials.
///
/// # Errors
/// [`CalibrationError`] if the experiment cannot be turned into a drill, or a run does not finish.
pub fn compare(
    cell: &Cell,
    seeds: Range<u64>,
    jobs: usize,
) -> Result<Comparison, CalibrationError> {
    compare_on(
        cell,
        seeds,
        jobs,
        &crate::run::servers::RealServers::default(),
    )
}

/// As [`compare`], with real servers in the simulation.
///
/// # Errors
/// As [`compare`].
pub fn compare_on(
    cell: &Cell,
    seeds: Range<u64>,
    jobs: usize,
    servers: &crate::run::servers::RealServers,
) -> Result<Comparison, CalibrationError> {
    let (simulated, broken) = simulate(cell, seeds, jobs, servers)?;
    Ok(Comparison {
        experiment: Some(cell.experiment.clone()),
        broken,
        ..Comparison::of(&cell.name, &cell.trials, &simulated)
    })
}

/// The simulated trials, and a description of the worst one that broke an invariant. That does not end a calibration: servers
/// have bugs, which the simulation repeats.
fn simulate(
    cell: &Cell,
    seeds: Range<u64>,
    jobs: usize,
    servers: &crate::run::servers::RealServers,
) -> Result<(Vec<Trial>, Option<String>), CalibrationError> {
    let drill = Drill::parse(drill_text(cell)).and_then(|it| it.servers(servers.clone()));
    let drill = drill.map_err(|errors| CalibrationError::Drill {
        cell: cell.name.clone(),
        errors,
    })?;
    let cast = cast(&cell.experiment);
    let ended = std::sync::Mutex::new(std::collections::BTreeMap::new());
    let outcome = drill.seeds(seeds).jobs(jobs).simulate(&|run| {
        let shown = run.trace.zip(run.findings).and_then(|(trace, findings)| {
            let lost = findings.ledger.lost.len() as u64;
            trial(trace, &cast, lost)
        });
        let mut ended = (ended.lock()).unwrap_or_else(std::sync::PoisonError::into_inner);
        ended.insert(run.summary.seed, shown);
    });
    let outcome = outcome.map_err(|why| CalibrationError::NothingRan {
        cell: cell.name.clone(),
        why,
    })?;
    // Some faults are too short for a failover, so missed expectations do not matter. Only times are compared.
    let mut failures = outcome.failures().iter();
    let broken = failures.find(|it| it.outcome == DrillOutcome::InvariantBroken);
    let broken = broken.map(|it| format!("seed {}: {}", it.seed.unwrap_or_default(), it.words));
    let ended = (ended.into_inner()).unwrap_or_else(std::sync::PoisonError::into_inner);
    let trials = ended.into_iter().map(|(seed, shown)| {
        shown.ok_or_else(|| CalibrationError::Run {
            cell: cell.name.clone(),
            seed,
            why: "the fault hit no node".to_owned(),
        })
    });
    Ok((trials.collect::<Result<_, _>>()?, broken))
}

/// The drill lists the writers first, one per master, so their client indexes are those of the
/// masters.
fn cast(experiment: &Experiment) -> Cast {
    let masters = experiment.masters as u16;
    let is_partition = experiment.fault == Fault::Partition;
    Cast {
        hit: is_partition.then(|| vec![0]),
        writers: (0..masters).collect(),
        minority: is_partition.then_some(masters),
    }
}

/// The load runs for this long before the fault. The jitter adds up to half a node-timeout and a
/// second, so that the fault can hit any phase of the pings.
const WARM_UP_MS: f64 = 1000.0;

/// Most measured nodes were started one after the other as fast as processes start. In their logs,
/// the ticks of neighbouring nodes are 4 to 5 ms apart.
const STARTS_APART_MS: f64 = 5.0;

/// From here on the fsync time of a measurement is simulated, ms.
const SLOW_FSYNC_MS: f64 = 2.0;

/// Client port of the first node.
const FIRST_PORT: u16 = 7000;

fn quoted(text: &str) -> String {
    toml::Value::from(text).to_string()
}

/// The drill that repeats an experiment, as TOML.
#[must_use]
pub fn drill_text(cell: &Cell) -> String {
    let experiment = &cell.experiment;
    let timeout_ms = f64::from(experiment.node_timeout_ms);
    let jitter_ms = timeout_ms / 2.0 + 1000.0;
    let holds_ms = experiment.stall_ms().unwrap_or(2.5 * timeout_ms + 2000.0);
    // A master can be marked FAIL at the very end of a stall. Then the failover takes up to 1.5 s more.
    let after_ms = match experiment.stall_ms() {
        Some(_) => 2500.0,
        None => 1000.0,
    };
    let duration_ms = WARM_UP_MS + jitter_ms + holds_ms + after_ms;
    let mut text = format!(
        "schema = 1\n\
         name = {name}\n\
         question = {question}\n\
         duration = \"{duration_ms}ms\"\n\
         engine = {engine}\n\
         {nodes}\
         {disk}\
         [network]\n\
         within-zone = \"normal(25us, 5us)\"\n\
         between-zones = \"normal(40us, 8us)\"\n\
         mss = 65483\n\
         mss-between-zones = 1448\n\
         [config]\n\
         cluster-node-timeout = {timeout}\n\
         cluster-require-full-coverage = {coverage:?}\n\
         repl-diskless-sync-delay = 0\n\
         [workload]\n\
         keys = \"unique\"\n\
         writes = 1.0\n",
        name = quoted(&cell.name),
        question = quoted(&format!(
            "Does the simulation behave as {} does?",
            experiment.server
        )),
        engine = quoted(&experiment.server.replace(' ', "-")),
        nodes = nodes_text(experiment, cell.starts_apart_ms()),
        disk = disk_text(cell),
        timeout = experiment.node_timeout_ms,
        coverage = experiment.full_coverage,
    );
    let client = |text: &mut String, who: &str| {
        let _ = write!(
            text,
            "[[workload.clients]]\nrate = \"{}/s\"\ntimeout = \"{}ms\"\n{who}",
            experiment.write_rate, experiment.op_timeout_ms
        );
    };
    let apart = experiment.fault == Fault::Partition;
    let zone = if apart { "zone = \"rest\"\n" } else { "" };
    client(
        &mut text,
        &format!("per-master = 1\nhedge = \"10ms\"\n{zone}"),
    );
    if apart {
        client(
            &mut text,
            "name = \"cut-off\"\nslots-of = \"m1\"\ncount = 1\nsticky = true\nzone = \"apart\"\n",
        );
    }
    if experiment.stale_writer {
        client(
            &mut text,
            "name = \"stale\"\nslots-of = \"m1\"\ncount = 1\nsticky = true\n",
        );
    }
    let first_replica = match experiment.replicas_per_master {
        0 | 1 => "r1",
        _ => "r1a",
    };
    // The stale client stays connected to m1, so m1 must be the node that is hit.
    let master = match experiment.stale_writer {
        true => "m1",
        false => "one:master",
    };
    let fault = match experiment.fault {
        Fault::Kill => format!("crash = {master:?}\nrestart-after = \"{holds_ms}ms\"\n"),
        Fault::KillMasterReplica => {
            format!("crash = [\"m1\", {first_replica:?}]\nrestart-after = \"{holds_ms}ms\"\n")
        }
        Fault::Kill2 => format!("crash = [\"m1\", \"m2\"]\nrestart-after = \"{holds_ms}ms\"\n"),
        Fault::DebugSleep => {
            format!("stall = {master:?}\nhow = \"debug-sleep\"\nfor = \"{holds_ms}ms\"\n")
        }
        Fault::Stop => format!("stall = {master:?}\nhow = \"sigstop\"\nfor = \"{holds_ms}ms\"\n"),
        Fault::Stop2 => {
            format!("stall = [\"m1\", \"m2\"]\nhow = \"sigstop\"\nfor = \"{holds_ms}ms\"\n")
        }
        Fault::Partition => {
            format!("partition = [[\"m1\", \"cut-off\"], \"rest\"]\nfor = \"{holds_ms}ms\"\n")
        }
    };
    let _ = write!(
        text,
        "[[step]]\nat = \"{WARM_UP_MS}ms\"\njitter = \"{jitter_ms}ms\"\n{fault}"
    );
    text
}

/// The disks of the measurements differ. A fast one needs no setting.
fn disk_text(cell: &Cell) -> String {
    match cell.fsync_ms() {
        Some((usual_ms, slow_ms)) if usual_ms >= SLOW_FSYNC_MS => {
            let slow_ms = slow_ms.max(1.5 * usual_ms);
            format!("[disk]\nfsync = \"lognormal(p50 = {usual_ms:.1}ms, p99 = {slow_ms:.1}ms)\"\n")
        }
        Some(_) | None => String::new(),
    }
}

/// The measured nodes ran on one machine and used its loopback interface. In the partition
/// experiment the isolated master and its client had a network namespace of their own, behind a
/// bridge.
fn nodes_text(experiment: &Experiment, apart_ms: Option<f64>) -> String {
    let (masters, replicas) = (experiment.masters, experiment.replicas_per_master);
    let nodes = masters * (1 + replicas);
    let apart_ms = match experiment.stagger_ms {
        0.0 => apart_ms.unwrap_or(STARTS_APART_MS),
        stagger_ms => (stagger_ms / nodes as f64).round(),
    };
    let mut text = format!(
        "[cluster]\n\
         starts-apart = \"{apart_ms}ms\"\n\
         formation = \"meet\"\n"
    );
    if experiment.fault != Fault::Partition {
        let _ = writeln!(
            text,
            "masters = {masters}\nreplicas-per-master = {replicas}"
        );
        return text;
    }
    text.push_str("zones = [\"apart\", \"rest\"]\n");
    let mut port = FIRST_PORT;
    let mut node = |name: String, zone: &str, role: String| {
        let _ = writeln!(
            text,
            "[[cluster.node]]\nname = {name:?}\naddress = \"10.77.0.1:{port}\"\nzone = {zone:?}\n{role}"
        );
        port += 1;
    };
    let slots = |master: usize| master * SLOT_COUNT / masters;
    for master in 0..masters {
        let zone = if master == 0 { "apart" } else { "rest" };
        let range = format!("slots = \"{}-{}\"", slots(master), slots(master + 1) - 1);
        node(format!("m{}", master + 1), zone, range);
    }
    for replica in 0..masters * replicas {
        let master = replica % masters + 1;
        let of = format!("replica-of = \"m{master}\"");
        let letter = match replicas {
            1 => String::new(),
            _ => char::from(b'a' + (replica / masters) as u8).to_string(),
        };
        node(format!("r{master}{letter}"), "rest", of);
    }
    text
}
