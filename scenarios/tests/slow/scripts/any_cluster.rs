//! The usual script passes with any cluster and workload. Those of `same_events` go on after errors, and so miss a refusal.

use proptest::prelude::*;
use proptest::sample::select;
use redrill::Drill;

const CLUSTERS: &[&str] = &[
    "",
    "cluster.zones = ['a', 'b', 'c']",
    "cluster = { masters = 5, replicas-per-master = 2, zones = ['a', 'b'] }",
    "cluster.formation = 'meet'",
];

const WORKLOADS: &[&str] = &[
    "",
    "",
    "workload.clients = []",
    "workload.clients = { count = 3, rate = '300/s' }",
    "workload = { read-from-replicas = true, keys = 'uniform(20)' }",
];

const SETTINGS: &[&str] = &[
    "",
    "config.cluster-node-timeout = 2000",
    "engine = 'valkey-9.0'",
];

proptest! {
    #![proptest_config(ProptestConfig { cases: 32, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_master_fails_is_replaced_and_returns(
        keys in [select(CLUSTERS), select(WORKLOADS), select(SETTINGS)],
        fault in select(&["crash", "cut", "stall"][..]),
        seed in 0..1000_u64,
    ) {
        let drill = Drill::parse(keys.join("\n"))?.script(move |cluster| {
            let step = cluster.step(format!("{fault} = 'm1'"))?;
            cluster.wait_for_failover()?;
            step.heal()?;
            Ok(cluster.wait_until_healthy()?)
        });
        drill.seed(seed).run()?.assert_valid();
    }
}

#[test]
fn a_cluster_is_not_healthy_while_a_master_waits_to_shut_down() {
    let drill = Drill::parse("expect.loss = 'any'")
        .unwrap()
        .script(|cluster| {
            cluster.step("stall = 'r1'\nfor = '20ms'")?;
            cluster.command("m1", "SET orders 1")?;
            let began = cluster.now();
            cluster.step("restart = 'm1'")?.allow_outage();
            cluster.wait_until_healthy()?;
            // A master that has started waits for 2 s.
            assert!((cluster.now() - began).as_secs() >= 2);
            Ok(())
        });
    drill.seeds(0..8).run().unwrap().assert_valid();
}

#[test]
fn a_cluster_is_not_healthy_while_a_pod_sleeps_before_its_stop() {
    let drill = Drill::parse("supervisor = { kind = 'statefulset', pre-stop = '5s' }")
        .unwrap()
        .script(|cluster| {
            cluster.step("delete-pod = 'r1'")?;
            cluster.wait_until_healthy()?;
            assert!(cluster.now().as_secs() >= 5);
            Ok(())
        });
    drill.run().unwrap().assert_valid();
}
