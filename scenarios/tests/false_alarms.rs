//! Ordinary clusters break no invariant.

use redrill::Drill;
use redrill_reports::measures::Measures;
use redrill_sim::WorldKind;
use redrill_sim::checkers::ClusterModel;
use redrill_sim::trace::Event;

const CACHE: &str = r#"
duration = "10s"
[config]
cluster-node-timeout = 1000
maxmemory = "200kb"
repl-backlog-size = "16kb"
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
    let reset = "[[step]]\nat = '8s'\nrun = 'CLUSTER RESET'\non = 'r1'\n[[step]]\nat = '9s'\nrun = 'CLUSTER MEET {address:m1}'\non = 'r1'\n";
    for keys in ["unique", "uniform(500)"] {
        for step in [failover, moves, reset] {
            let cache = measures(&(CACHE.replace("unique", keys) + step));
            assert_eq!(cache.lost_acked_writes, 0, "{keys} {step}");
            assert!(cache.evicted_keys > Some(100), "{keys} {step}");
        }
    }
}

/// m1 has only slot 0, so its client writes only there.
const BUSY_SLOT: &str = r#"
duration = "8s"
cluster.node = [
    { name = "m1", address = "10.0.0.1:6379", slots = "0" },
    { name = "m2", address = "10.0.0.2:6379", slots = "1-16383" },
]
workload = { value-size = 50000, writes = 1.0, clients = { per-master = 1, rate = "20/s" } }
"#;

#[test]
fn keys_that_either_end_of_an_open_slot_evicts_are_not_lost() {
    let open = "config = { maxmemory = '5mb', maxmemory-policy = 'allkeys-random' }\nstep = [\n\
        { at = '4s', on = 'm2', run = 'CLUSTER SETSLOT 0 IMPORTING {id:m1}' },\n\
        { at = '4100ms', on = 'm1', run = 'CLUSTER SETSLOT 0 MIGRATING {id:m2}' }]";
    let cache = measures(&format!("{BUSY_SLOT}{open}"));
    assert_eq!(cache.lost_acked_writes, 0);
    assert!(cache.evicted_keys > Some(0));
}

#[test]
fn a_reshard_of_values_that_exceed_the_send_buffer_blocks_no_master() {
    let moves = "step = [{ at = '2s', move-slots = { slots = '0', from = 'm1', to = 'm2' } }]";
    assert_eq!(measures(&format!("{BUSY_SLOT}{moves}")).outages, []);
}

#[test]
fn evictions_of_keys_that_expire_are_reported() {
    let volatile = CACHE.replace("allkeys-lru", "volatile-ttl") + "ttl = '60s'";
    assert!(measures(&volatile).has_evicted);
    assert!(!measures(&volatile.replace("200kb", "1gb")).has_evicted);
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

/// An operator gives all slots to s1, which never joins the cluster.
const SECOND_CLUSTER: &str = "duration = '10s'\ncluster.spares = 2\nconfig.cluster-node-timeout = 1000\n\
    [[step]]\nat = '1s'\nrun = 'CLUSTER SET-CONFIG-EPOCH 1'\non = 's1'\n\
    [[step]]\nat = '2s'\nrun = 'CLUSTER ADDSLOTSRANGE 0 16383'\non = 's1'\n";

#[test]
fn a_second_cluster_need_not_agree_with_the_first_one() {
    let meet = "[[step]]\nat = '3s'\nrun = 'CLUSTER MEET {address:s1}'\non = 's2'\n";
    for more in ["", meet] {
        measures(&format!("{SECOND_CLUSTER}{more}"));
        measures(&format!(
            "exam = true\nworkload.clients = []\n{SECOND_CLUSTER}{more}"
        ));
    }
}

#[test]
fn clients_and_results_ignore_a_second_cluster() {
    let cut = "[[step]]\nat = '5s'\npartition = [['m1', 'r1'], 'rest']\nexpect = 'no-failover'\n";
    for more in ["", ", hedge = '100ms'"] {
        let clients = format!("workload.clients = {{ count = 8, rate = '10/s'{more} }}\n");
        let drill = Drill::parse(format!("{clients}{SECOND_CLUSTER}{cut}")).unwrap();
        let outcome = drill.run_with(|run| {
            let is_at_spare = |it: &Event| matches!(it, Event::Operation(it) if it.node >= Some(6));
            assert!(
                !run.trace
                    .unwrap()
                    .records
                    .iter()
                    .any(|it| is_at_spare(&it.event))
            );
        });
        let summary = outcome.unwrap().summary;
        let text = summary.explanations.join("\n");
        assert!(summary.failures.is_empty(), "{:?}", summary.failures);
        assert!(
            text.starts_with("Commands for m1's shard failed") && !text.contains("s1"),
            "{text}"
        );
    }
}

#[test]
fn the_log_and_the_state_agree_on_which_spares_are_outside() {
    let run =
        |at, command, on| format!("{{ at = '{at}s', run = 'CLUSTER {command}', on = '{on}' }}");
    let steps = [
        run(1, "MEET {address:s1}", "s2"),
        run(3, "MEET {address:s1}", "m1"),
        run(9, "RESET HARD", "s2"),
    ];
    for (count, wanted) in [(1, [true, true]), (2, [false, false]), (3, [false, true])] {
        let text = format!(
            "duration = '10s'\ncluster.spares = 2\nconfig.cluster-node-timeout = 1000\nworkload.clients = []\nstep = [{}]",
            steps[..count].join(", ")
        );
        let drill = Drill::parse(&text).unwrap();
        let trace = redrill_sim::run(drill.scenario(), 0, WorldKind::Event)
            .unwrap()
            .trace;
        let mut model = ClusterModel::new(&trace.header);
        let state = trace.records.iter().find_map(|record| {
            model.apply(record);
            let Event::State(state) = &record.event else {
                return None;
            };
            Some([6, 7].map(|it| state.nodes[it].as_ref().unwrap().is_outside))
        });
        assert_eq!(state, Some(wanted), "{count}");
        assert_eq!([6, 7].map(|it| model.is_outside(it)), wanted, "{count}");
    }
}

#[test]
fn a_replica_that_evicts_by_itself_may_have_fewer_keys() {
    let own = "[config.r1]\nmaxmemory = '100kb'\nreplica-ignore-maxmemory = 'no'\n";
    measures(&(CACHE.replace("200kb", "1gb") + own));
}

#[test]
fn a_master_without_masterauth_is_a_mistake_in_the_settings_and_no_bug() {
    let with = |nodes: &str| {
        let own = nodes
            .split(' ')
            .map(|it| format!("{it}.masterauth = 'a'\n"));
        let text = format!(
            "duration = '3s'\nstep = [{{ at = '1s', run = 'CLUSTER FAILOVER', on = 'r1' }}]\n\
             [config]\ncluster-node-timeout = 1000\nrequirepass = 'a'\n{}",
            String::from_iter(own)
        );
        Drill::parse(&text).unwrap()
    };
    let (wrong, right) = (with("r1 r2 r3"), with("r1 r2 r3 m1 m2 m3"));
    assert!(
        wrong.warnings()[0]
            .message()
            .contains("m1 cannot replicate r1")
    );
    assert!(right.warnings().is_empty());
    assert_eq!(
        wrong.simulate(&|_| ()).unwrap().summary.runs[0].violations,
        []
    );
}

#[test]
fn a_second_cluster_does_not_hide_a_dead_end_of_the_first_one() {
    let lost = "[[step]]\nat = '3s'\nrun = 'CLUSTER RESET'\non = 'r1'\n\
                [[step]]\nat = '4s'\ncrash = 'm1'\ndisk = 'empty'\n";
    let meet = "[[step]]\nat = '3s'\nrun = 'CLUSTER MEET {address:s1}'\non = 's2'\n";
    for more in ["", meet] {
        let text = format!("exam = true\nworkload.clients = []\n{SECOND_CLUSTER}{more}{lost}");
        let outcome = Drill::parse(&text).unwrap().simulate(&|_| ()).unwrap();
        let (run, first_lines) = (&outcome.summary.runs[0], &outcome.summary.explanations);
        assert_eq!(run.violations, []);
        assert!(
            first_lines[0].contains("does not recover"),
            "{first_lines:?}"
        );
    }
}
