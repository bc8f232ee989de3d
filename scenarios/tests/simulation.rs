//! Notices when the simulation changes. Then runs of before and after must not be mixed in a sweep.

use redrill::Drill;
use redrill_sim::WorldKind;
use redrill_sim::trace::SIMULATION;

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
    20,
    [
        (
            "redis-7.0",
            WorldKind::Event,
            "66e1194cc691844005c2dc76e3d78c9b",
        ),
        (
            "redis-8",
            WorldKind::Event,
            "e513498fc8fd13de4eccda167b7c993f",
        ),
        (
            "valkey-8.0",
            WorldKind::Event,
            "e2d1812b3f73cb9eada1e676a4a63b15",
        ),
        (
            "valkey-9.1",
            WorldKind::Event,
            "2454d1569a0a2ee0577980b16318af9c",
        ),
        (
            "valkey-9.1",
            WorldKind::Turmoil,
            "841724ffaf1d41552356c8056b48c463",
        ),
    ],
);

fn hash(engine: &str, world: WorldKind) -> String {
    let drill = Drill::parse(DRILL).unwrap();
    let drill = drill.set(format!("engine={engine}")).unwrap().world(world);
    let outcome = drill.seed(5).simulate(&|_| ()).unwrap();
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
