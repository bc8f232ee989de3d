//! Ordinary clusters break no invariant.

use redrill::Drill;
use redrill::reports::measures::Measures;

const CACHE: &str = r#"
duration = "10s"
[config]
cluster-node-timeout = 1000
maxmemory = "200kb"
maxmemory-policy = "allkeys-lru"
[workload]
keys = "unique"
writes = 1.0
value-size = 5000
clients = { per-master = 1, rate = "50/s" }
"#;

fn measures(drill: &str) -> Measures {
    let outcome = Drill::parse(drill).unwrap().seeds(0..1).run().unwrap();
    outcome.assert_valid().summary.runs[0]
        .measures
        .clone()
        .unwrap()
}

#[test]
fn evicted_keys_are_not_lost() {
    let failover = "[[step]]\nat = '3s'\nrun = 'CLUSTER FAILOVER'\non = 'r1'\n";
    let moves = "[[step]]\nat = '3s'\nmove-slots = { slots = '0-499', from = 'm1', to = 'm2' }\n";
    for keys in ["unique", "uniform(500)"] {
        for step in [failover, moves] {
            let cache = measures(&(CACHE.replace("unique", keys) + step));
            assert_eq!(cache.lost_acked_writes, 0, "{keys} {step}");
            assert!(cache.evicted_keys > Some(100), "{keys} {step}");
        }
    }
}

#[test]
fn a_cache_still_loses_what_its_cut_off_master_took() {
    let isolated = "[[step]]\nat = '3s'\ncut = 'm1'\nport = 'bus'\nfor = '5s'\n[[step]]\nat = '3s'\ncut = 'r1'\nport = 'client'\nfor = '1500ms'\n";
    let cache = measures(&format!("{CACHE}{isolated}"));
    let store = measures(&(CACHE.replace("200kb", "1gb") + isolated));
    assert!(cache.lost_acked_writes > 0 && cache.evicted_keys.is_some());
    assert_eq!(
        (store.lost_by_cause, store.evicted_keys),
        (cache.lost_by_cause, None)
    );
}

#[test]
fn masters_of_separate_clusters_may_have_the_same_epoch() {
    let step =
        |at, command| format!("[[step]]\nat = '{at}s'\nrun = 'CLUSTER {command}'\non = 's1'\n");
    let steps = step(1, "SET-CONFIG-EPOCH 1") + &step(2, "ADDSLOTSRANGE 0 16383");
    measures(&format!(
        "duration = '10s'\ncluster.spares = 1\nconfig.cluster-node-timeout = 1000\n{steps}"
    ));
}
