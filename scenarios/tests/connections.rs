//! What nodes, clients and the operator send each other arrives as on real servers, in both worlds.

use redrill::Drill;
use redrill_node::Fact;
use redrill_sim::WorldKind;
use redrill_sim::checkers::{Verdict, check};
use redrill_sim::trace::{Event, Outcome, Record, Trace};

/// The event logs of a drill with one client that writes to m1.
fn in_both_worlds(text: &str) -> impl Iterator<Item = Trace> {
    let start = "config.cluster-node-timeout = 2000\nworkload.writes = 1.0\nworkload.keys = 'uniform(10)'\n\
                 workload.clients = { count = 1, rate = '50/s', slots-of = 'm1' }";
    let drill = Drill::parse(format!("{start}\n{text}")).unwrap();
    let run = move |world: &WorldKind| redrill_sim::run(drill.scenario(), 0, *world).unwrap().trace;
    [WorldKind::Event, WorldKind::Turmoil].iter().map(run)
}

/// The latencies of all operations, ascending, µs. None of them may have failed.
#[track_caller]
fn latencies_us(trace: &Trace) -> Vec<u64> {
    let mut all = Vec::new();
    for record in &trace.records {
        if let Event::Operation(operation) = record.event {
            assert_eq!(operation.outcome, Outcome::Ok, "{}", trace.header.world);
            all.push(record.at_us - operation.issued_us);
        }
    }
    all.sort_unstable();
    all
}

fn count(trace: &Trace, wanted: fn(&Fact) -> bool) -> usize {
    let events = trace.records.iter().map(|record| &record.event);
    events
        .filter(|event| matches!(event, Event::Node { fact, .. } if wanted(fact)))
        .count()
}

#[test]
fn large_values_need_milliseconds() {
    for size in ["100KB", "1MB"] {
        for trace in in_both_worlds(&format!(
            "duration = '500ms'\nworkload.value-size = '{size}'"
        )) {
            let all = latencies_us(&trace);
            assert!(
                all[all.len() / 2] <= 5_000,
                "{size}, {}: {all:?}",
                trace.header.world
            );
        }
    }
}

#[test]
fn a_master_disconnects_a_stopped_replica_at_its_output_buffer_limit() {
    for (limit, cuts) in [("2mb 0 0", 1), ("0 100kb 1", 1), ("100mb 100kb 10", 0)] {
        let drill = format!(
            "duration = '2s'\nworkload.value-size = '50KB'\nconfig.client-output-buffer-limit = 'replica {limit}'\n\
             [[step]]\nat = '100ms'\nstall = 'r1'\nhow = 'sigstop'\nfor = '1500ms'"
        );
        for trace in in_both_worlds(&drill) {
            let cut = count(&trace, |fact| {
                matches!(fact, Fact::ReplicaTooFarBehind { .. })
            });
            assert_eq!(cut, cuts, "{limit}, {}", trace.header.world);
            assert_eq!(check(&trace).verdict(), Verdict::Valid);
        }
    }
}

#[test]
fn a_client_that_is_far_away_gets_a_new_connection_although_its_retries_time_out() {
    for writes in ["0.9", "0.0"] {
        let drill = format!(
            "duration = '12s'\ncluster = {{ masters = 1, replicas-per-master = 0 }}\nnetwork.within-zone = '50ms'\n\
             workload = {{ writes = {writes}, clients = {{ count = 3, rate = '20/s', timeout = '1s' }} }}\n\
             step = [{{ at = '1s', crash = 'm1', restart-after = '1178ms', expect = 'no-failover' }}]"
        );
        let drill = Drill::parse(&drill).unwrap();
        for seed in 0..3 {
            let run = redrill_sim::run(drill.scenario(), seed, WorldKind::Event);
            let trace = run.unwrap().trace;
            let failed = trace.records.iter().filter(
                |it| matches!(&it.event, Event::Operation(it) if it.outcome != Outcome::Ok),
            );
            let times = Vec::from_iter(failed.map(|it| it.at_us));
            let lasted_us = times[times.len() - 1] - times[0];
            assert!(lasted_us < 5_000_000, "{writes}: {lasted_us}");
        }
    }
}

#[test]
fn a_connection_that_is_opened_to_an_old_address_does_not_reach_the_node() {
    // The SYN of r1 is in flight when m1 starts.
    let drill = "duration = '6s'\nengine = 'valkey-8.0'\nconfig.cluster-node-timeout = 2000\n\
                 network.within-zone = '50ms'\nworkload.clients = []\n\
                 step = [{ at = '1s', crash = 'r1', restart-after = '690ms', address = 'new' }, \
                         { at = '1s', crash = 'm1', restart-after = '700ms', address = 'new' }]";
    let drill = Drill::parse(drill).unwrap();
    let run = redrill_sim::run(drill.scenario(), 0, WorldKind::Event);
    let records = run.unwrap().trace.records;
    let is_move = |it: &&Record| matches!(it.event, Event::AddressChanged { .. });
    let moved_us = records.iter().find(is_move).unwrap().at_us;
    let is_sync = |it: &&Record| {
        matches!(
            it.event,
            Event::Node {
                node: 3,
                fact: Fact::SyncStarted { .. }
            }
        )
    };
    let sync = records
        .iter()
        .filter(is_sync)
        .find(|it| it.at_us > moved_us);
    // Gossip gives r1 the new address only when it suspects m1.
    assert!(sync.unwrap().at_us > moved_us + 2_000_000);
}

/// The slowest write takes 338 ms, as on Valkey 9.1.0.
#[test]
fn wait_takes_longer_from_valkey_8_1_on() {
    let drill = "duration = '4s'\ncluster = { masters = 1, zones = ['a', 'b'] }\nnetwork = { within-zone = '1ms', between-zones = '50ms' }\n\
                 workload = { writes = 1.0, wait-for-replicas = 1, clients = { count = 1, rate = '10/s', timeout = '3s' } }";
    for world in [WorldKind::Event, WorldKind::Turmoil] {
        let [old_us, new_us] = ["valkey-8.0", "valkey-8.1"].map(|engine| {
            let drill = Drill::parse(format!("engine = '{engine}'\n{drill}")).unwrap();
            let all = latencies_us(&redrill_sim::run(drill.scenario(), 0, world).unwrap().trace);
            all[all.len() - 1]
        });
        assert!(
            old_us < 210_000 && new_us > 300_000,
            "{world:?}: {old_us}, {new_us}"
        );
    }
}

#[test]
fn clients_and_the_operator_authenticate_with_every_password() {
    let drill = "duration = '2s'\nworkload.value-size = '20KB'\ncluster.formation = 'meet'\n\
                 config.requirepass = 'one'\nconfig.masterauth = 'one'\n\
                 config.m2.requirepass = 'two'\nconfig.r2.masterauth = 'two'\n\
                 [[step]]\nat = '100ms'\nrun = 'SET {06S}k 1'\non = 'm1'\n\
                 [[step]]\nat = '200ms'\nrun = 'CONFIG SET requirepass three'\non = 'm2'\n\
                 [[step]]\nat = '500ms'\nmove-slots = { slots = '0', from = 'm1', to = 'm2' }";
    for trace in in_both_worlds(drill) {
        assert!(latencies_us(&trace).len() >= 100);
        assert_eq!(check(&trace).verdict(), Verdict::Valid);
        let has = |wanted: fn(&Event) -> bool| trace.records.iter().any(|it| wanted(&it.event));
        assert!(has(
            |it| matches!(it, Event::Remark { text } if text == "1 slot was moved")
        ));
        assert!(has(|it| matches!(
            it,
            Event::Audited { found: Some(_), .. }
        )));
    }
}

/// Measured with Redis 7.0.15 and the files of Redis 8.8.0 and Valkey 9.1.0.
#[test]
fn an_older_server_starts_with_an_append_only_file_only_if_it_has_no_preamble() {
    for (preamble, refusals) in [("no", 0), ("yes", 1)] {
        for first in ["BGREWRITEAOF", "PING"] {
            let drill = format!(
                "duration = '1s'\nconverge-within = '1s'\nengine = 'redis-8.8'\nconfig.appendonly = 'yes'\n\
                 config.aof-use-rdb-preamble = '{preamble}'\n\
                 [[step]]\nat = '100ms'\nrun = '{first}'\non = 'm1'\n\
                 [[step]]\nat = '300ms'\nrestart = 'm1'\nengine = 'redis-7.0'"
            );
            for trace in in_both_worlds(&drill) {
                let fatal = count(&trace, |fact| matches!(fact, Fact::Fatal { .. }));
                assert_eq!(
                    fatal.min(1),
                    refusals,
                    "{preamble}, {first}, {}",
                    trace.header.world
                );
            }
        }
    }
}
