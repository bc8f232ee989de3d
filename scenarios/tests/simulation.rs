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
    10,
    [
        (
            "redis-7.0",
            WorldKind::Event,
            "c18e168f3191b5758f7a53ab53ddf963",
        ),
        (
            "redis-8",
            WorldKind::Event,
            "cfc10ae654a3047a519a96b6a682aa1c",
        ),
        (
            "valkey-8.0",
            WorldKind::Event,
            "ace04d6051a0e911c7af8edcbd7c2e74",
        ),
        (
            "valkey-9.1",
            WorldKind::Event,
            "989ad2bd13edbdb999c74dd53e94cc6a",
        ),
        (
            "valkey-9.1",
            WorldKind::Turmoil,
            "6cd9fa561ba6bc7cf6f8f0e178738aa8",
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
