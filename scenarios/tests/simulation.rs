//! Notices when the simulation changes. Then runs of before and after must not be mixed in a sweep.

use redrill::Drill;
use redrill::sim::WorldKind;
use redrill::sim::trace::SIMULATION;

/// A crash, a partition and a manual failover, with some weather, in clusters that take different paths.
const DRILL: &str = r#"
duration = "25s"
[cluster]
zones = ["a", "b", "c"]
[config]
cluster-node-timeout = 2000
appendonly = "yes"
[workload]
clients = { per-zone = 1, rate = "20/s" }
keys = "uniform(200)"
[[step]]
at = "1s"
jitter = "1s"
crash = "one:master"
restart-after = "7s"
[[step]]
at = "12s"
partition = ["zone:a", "rest"]
for = "3s"
[[step]]
at = "19s"
run = "CLUSTER FAILOVER"
on = "one:replica"
optional = true
[[weather.pause]]
on = "all"
cause = "fork"
rate = "4/min"
length = "uniform(20ms, 300ms)"
"#;

/// The number of the simulation, and a few event logs that it writes.
const RECORDED: (u32, [(&str, WorldKind, &str); 5]) = (
    7,
    [
        (
            "redis-7.0",
            WorldKind::Event,
            "c4bbca41eb5b949bda8bd356a68efe7b",
        ),
        (
            "redis-8",
            WorldKind::Event,
            "732648970c125ad659692e4a0990c674",
        ),
        (
            "valkey-8.0",
            WorldKind::Event,
            "86cf7dfce5102040268c82ebb1faa227",
        ),
        (
            "valkey-9.1",
            WorldKind::Event,
            "2eba6b2bf92bf1c58fe3cbf15c2750c2",
        ),
        (
            "valkey-9.1",
            WorldKind::Turmoil,
            "55fd1232e0da0b816ccaef17e1e9147b",
        ),
    ],
);

fn hash(engine: &str, world: WorldKind) -> String {
    let drill = Drill::parse(DRILL).unwrap();
    let drill = drill.set(&format!("engine={engine}")).unwrap().world(world);
    let outcome = drill.seed(5).run_with(|_| ()).unwrap();
    outcome.summary.runs[0].trace_hash.unwrap().to_string()
}

#[test]
fn the_simulation_has_another_number_if_it_writes_other_event_logs() {
    let (number, logs) = RECORDED;
    let now = logs.map(|(engine, world, _)| (engine, world, hash(engine, world)));
    let is_same = now.iter().zip(logs).all(|(now, then)| now.2 == then.2);
    assert!(
        is_same && number == SIMULATION,
        "The simulation writes other event logs than before. Raise SIMULATION in \
         sim/src/log/trace.rs to {}, and record that number here with these hashes:\n{now:#?}",
        number + 1
    );
}
