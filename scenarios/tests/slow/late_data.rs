//! A replica returns from a partition, and its master hangs before TCP sends the lost data again. On Redis 7.0.15 and
//! Valkey 9.1.2, 721 to 737 of the last 812 writes were lost (`docs/findings/late-data.md`).

use redrill::Drill;

const DRILL: &str = r#"
name = "late-data"
question = "Does a replica with old data replace its master?"
duration = "40s"
[config]
cluster-node-timeout = 1000
cluster-replica-validity-factor = 1
repl-ping-replica-period = 1
[workload]
clients = { count = 1, slots-of = "m1", rate = "100/s" }
writes = 1.0
[[step]]
at = "1s"
cut = "r1"
for = "8s"
[[step]]
at = "9400ms"
stall = "m1"
how = "sigstop"
for = "20s"
"#;

#[test]
fn a_hanging_master_keeps_what_did_not_fit_into_its_send_buffer() {
    for engine in ["redis-7.0", "valkey-9.1"] {
        let drill = Drill::parse(DRILL).unwrap();
        let drill = drill.set(format!("engine={engine}")).unwrap();
        let outcome = drill.seeds(0..10).run().unwrap();
        let lost = outcome.summary.quantiles["lost_acked_writes"];
        // The master has acknowledged 840 writes since the cut.
        assert!(lost.min > 500.0 && lost.max < 835.0, "{engine}: {lost:?}");
    }
}
