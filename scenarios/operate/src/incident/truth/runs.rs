//! Random drills on real servers: those of a hunt, and the plainer failures that people mostly have.

use std::fs::File;
use std::io::{BufReader, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Mutex;

use redrill_sim::trace::Trace;
use redrill_sim::trace_io;

use super::troubles::Trouble;
use super::world::World;
use redrill::Drill;
use redrill::hunt::{Hunt, Servers};
use redrill_testing::Dice;

/// `None` if real servers cannot run the drill of this seed. `folder` keeps runs.
pub(super) fn world(seed: u64, folder: Option<&Path>) -> Option<World> {
    let path = folder.map(|folder| folder.join(format!("{seed}.ndjson")));
    // The file of a drill that cannot run is empty.
    if let Some(file) = path.as_ref().and_then(|path| File::open(path).ok()) {
        return Some(World::new(
            seed,
            &trace_io::read(BufReader::new(file)).ok()?,
        ));
    }
    let file = path.map(|path| File::create(path).unwrap());
    let trace = run(seed)?;
    if let Some(file) = file {
        trace_io::write(&trace, BufWriter::new(file)).unwrap();
    }
    Some(World::new(seed, &trace))
}

/// Whether real servers cannot run here. It also says so, past the harness, which would hide `eprintln!`.
pub(super) fn lacks_server() -> bool {
    let why = if !cfg!(all(target_os = "linux", target_arch = "x86_64")) {
        "real servers need Linux on x86-64"
    } else if Command::new("redis-server")
        .arg("--version")
        .output()
        .is_err()
    {
        let why = "redis-server is not installed";
        assert!(std::env::var_os("CI").is_none(), "{why}");
        why
    } else {
        return false;
    };
    let line = format!("NOT RUN: incident::truth: {why}\n");
    std::io::stderr().write_all(line.as_bytes()).unwrap();
    true
}

fn run(seed: u64) -> Option<Trace> {
    let others = std::env::var_os("REAL_SERVERS").unwrap_or_default();
    let mut servers: Vec<PathBuf> = std::env::split_paths(&others)
        .filter(|it| it.is_file())
        .collect();
    servers.push("redis-server".into());
    let server = &servers[(seed / 2) as usize % servers.len()];
    let drill = match seed % 2 {
        _ if Trouble::of_seed(seed).is_some() => Drill::parse(Trouble::of_seed(seed)?.drill(seed))
            .unwrap()
            .server(server)
            .unwrap(),
        0 => Drill::parse(plain(seed)).unwrap().server(server).unwrap(),
        _ => (0..20).find_map(|attempt| {
            Drill::parse(&wild(seed * 20 + attempt)?)
                .ok()?
                .server(server)
                .ok()
        })?,
    };
    let kept = Mutex::new(None);
    let keep = |trace: &Trace| Trace {
        header: trace.header.clone(),
        records: trace
            .records
            .iter()
            .filter(|it| it.event.data().is_none())
            .cloned()
            .collect(),
    };
    let drill = drill.seed(seed).jobs(1);
    let _ = drill
        .simulate(&|run| {
            *kept.lock().unwrap() = run.trace.filter(|_| run.findings.is_some()).map(keep)
        })
        .ok()?;
    kept.into_inner().unwrap()
}

/// A drill of a hunt. No log shows that its clock has jumped, and a changed node-timeout makes the given one wrong.
fn wild(seed: u64) -> Option<String> {
    let mut drill = Hunt::new(&[redrill_node::Engine::default()])
        .in_servers(Servers::Released)
        .case(seed)
        .drill;
    for key in ["engine", "exam", "data"] {
        drill.remove(key);
    }
    let steps = drill.get("step")?.to_string();
    let misleads = ["clock", "cluster-node-timeout", "engine"]
        .iter()
        .any(|it| steps.contains(it));
    toml::to_string(&drill).ok().filter(|_| !misleads)
}

/// A master fails, often with something else.
fn plain(seed: u64) -> String {
    let mut dice = Dice::new(seed);
    let timeout_ms = dice.pick(&[1000, 2000, 2000, 5000]);
    let (masters, replicas) = dice.pick(&[(3, 1), (3, 1), (3, 2), (5, 1)]);
    let replica = if replicas == 1 { "r1" } else { "r1a" };
    let mut text = format!(
        "duration = '{}ms'\n[cluster]\nmasters = {masters}\nreplicas-per-master = {replicas}\n[config]\n\
         cluster-node-timeout = {timeout_ms}\nrepl-diskless-sync-delay = 0\nappendonly = '{}'\n\
         cluster-require-full-coverage = '{}'\n[workload]\nclients = {{ count = 1, rate = '5/s' }}\n",
        7000 + 7 * timeout_ms,
        dice.pick(&["yes", "no"]),
        dice.pick(&["yes", "yes", "yes", "no"]),
    );
    let second = dice.pick(&["", "", "m2", replica]);
    for (node, latest_ms) in [("m1", 1000), (second, 2 * timeout_ms)] {
        let fault = dice.pick(&[
            "crash = 'NODE'\nrestart-after",
            "crash = 'NODE'\nrestart-after",
            "crash = 'NODE'\nhow = 'shutdown'\nrestart-after",
            "crash = 'NODE'\nhow = 'power-off'\nrestart-after",
            "stall = 'NODE'\nhow = 'sigstop'\nfor",
            "cut = 'NODE'\nfor",
        ]);
        let (at_ms, for_ms) = (
            3000 - latest_ms / 4 + dice.number_below(latest_ms),
            timeout_ms + dice.number_below(4 * timeout_ms),
        );
        if !node.is_empty() {
            text += &format!(
                "[[step]]\nat = '{at_ms}ms'\n{} = '{for_ms}ms'\n",
                fault.replace("NODE", node)
            );
        }
    }
    text
}
