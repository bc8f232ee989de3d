//! Known bugs that are recognized from the run of a real server.

use redrill::hunt::{AlarmKind, Case, Hunt, Known};
use redrill::{LibraryDrill, RealServers};
use redrill_sim::checkers::Invariant;

/// The cause of the alarm that a drill raises with one of its first seeds. The built-in nodes get no drill, so they cannot find it.
/// The run must not have the evidence of another known bug.
fn cause(drill: &str, server: &str, code: Invariant) -> Option<&'static str> {
    let hunt = Hunt::new(&[]).on(RealServers::default().server(server).unwrap());
    let (hunt, drill) = (hunt.unwrap(), drill.parse::<toml::Table>().unwrap());
    let real = hunt.real().unwrap();
    let mut cases = (0..8).map(|seed| Case {
        drill: drill.clone(),
        seed,
    });
    let found = cases.find_map(|case| Some((real.alarm(&case, AlarmKind::Broken(code))?, case)));
    let (alarm, case) = found.unwrap();
    let (drill, seed) = ("engine = 'none'".parse().unwrap(), 0);
    let name = Known::behind_real(&Case { drill, seed }, &alarm).map(|known| known.name);
    assert_eq!(Vec::from_iter(real.signs(&case)), Vec::from_iter(name));
    name
}

/// A short drill with these settings and steps.
fn drill(config: &str, steps: &[&str]) -> String {
    let steps = String::from_iter(steps.iter().map(|it| format!("{{ {it} }},\n")));
    format!(
        "duration = '8s'\nworkload.clients = []\nstep = [{steps}]\n\
         [config]\ncluster-node-timeout = 1000\nrepl-diskless-sync-delay = 0\n{config}"
    )
}

fn with_writes(drill: &str) -> String {
    let load = "workload = { writes = 1.0, keys = 'unique' }";
    drill.replace("workload.clients = []", load)
}

#[test]
fn a_fail_mark_right_after_a_start_is_recognized() {
    if let Some(server) = super::other_server("v=9.1") {
        let drill = LibraryDrill::named("quorum-of-one").unwrap().text;
        assert_eq!(cause(drill, &server, Invariant::F), Some("quorum-of-one"));
    }
}

#[test]
fn a_second_master_of_a_shard_after_a_soft_reset_is_recognized() {
    let steps = [
        "at = '1s', on = 'r1', run = 'CLUSTER RESET'",
        "at = '2s', on = 'r1', run = 'CLUSTER MEET {address:m1}'",
    ];
    if let Some(server) = super::other_server("v=8.8") {
        let cause = cause(&drill("", &steps), &server, Invariant::S);
        assert_eq!(cause, Some("reset-keeps-shard"));
    }
}

#[test]
fn a_former_master_that_has_lost_its_last_slot_to_another_shard_is_recognized() {
    let steps = [
        "at = '0s', crash = 'm1', restart-after = '6s'",
        "at = '4s', move-slots = { slots = '5', from = 'r1', to = 'm2' }",
        "at = '5s', partition = ['m1', ['m2', 'm3', 'r2', 'r3']], for = '1500ms'",
    ];
    if let Some(server) = super::other_server("v=9.1") {
        let drill = drill("cluster-allow-replica-migration = 'no'", &steps);
        assert_eq!(
            cause(&drill, &server, Invariant::S),
            Some("empty-master-keeps-shard")
        );
    }
}

#[test]
fn a_replica_that_is_elected_for_a_master_without_slots_is_recognized() {
    let steps = [
        "at = '0s', crash = 'm1'",
        "at = '4s', on = 'r2', run = 'CLUSTER REPLICATE {id:m1}'",
    ];
    if let Some(server) = super::other_server("v=9.1") {
        let cause = cause(&drill("", &steps), &server, Invariant::S);
        assert_eq!(cause, Some("election-without-slots"));
    }
}

#[test]
fn a_replaced_master_that_keeps_a_slot_of_its_own_is_no_known_bug() {
    let steps = [
        "at = '0s', crash = 'm1', restart-after = '6s'",
        "at = '4s', on = ['r1', 'm2', 'm3', 'r2', 'r3'], run = 'CLUSTER DELSLOTS 5'",
    ];
    if let Some(server) = super::other_server("v=9.1") {
        assert_eq!(cause(&drill("", &steps), &server, Invariant::S), None);
    }
}

#[test]
fn a_replica_that_crashes_is_recognized_only_if_it_has_refused_setslot() {
    let crash = |steps: &[&str], server: &str| {
        cause(
            &drill("propagation-error-behavior = 'panic'", steps),
            server,
            Invariant::C,
        )
    };
    let setslot = [
        "at = '1s', cut = 'r1', port = 'bus', for = '900ms'",
        "at = '1s', on = 'r2', run = 'CLUSTER FAILOVER'",
        "at = '1500ms', on = 'm1', run = 'CLUSTER SETSLOT 5 MIGRATING {id:r2}', optional = true",
    ];
    let other = [
        "at = '1s', on = 'r1', run = 'DEBUG POPULATE 1'",
        "at = '2s', on = 'm1', run = 'LPUSH key:0 a'",
    ];
    if let Some(server) = super::other_server("v=9.1") {
        assert_eq!(crash(&setslot, &server), Some("refused-setslot"));
        assert_eq!(crash(&other, &server), None);
    }
}

#[test]
fn a_master_that_fails_during_a_manual_failover_is_replaced_as_if_nobody_had_asked() {
    let steps = [
        "at = '1s', partition = [['m1', 'c1'], 'rest'], for = '5s'",
        "after = 'possibly failing', on = 'r1', run = 'CLUSTER FAILOVER', optional = true",
    ];
    assert_eq!(alarm(&drill("", &steps), Invariant::D), None);
}

/// The alarm of this kind that a drill raises on Valkey 9.1 with seed 0.
fn alarm(drill: &str, code: Invariant) -> Option<String> {
    let server = super::other_server("v=9.1")?;
    let hunt = Hunt::new(&[]).on(RealServers::default().server(&server).unwrap());
    let (drill, seed) = (with_writes(drill).parse().unwrap(), 0);
    let alarm = hunt
        .unwrap()
        .real()
        .unwrap()
        .alarm(&Case { drill, seed }, AlarmKind::Broken(code));
    alarm.map(|it| it.words)
}

#[test]
fn the_data_of_a_master_that_answers_while_it_loads_them_count_only_when_they_are_whole() {
    let config = "save = '1 1'\nkey-load-delay = 500\nloading-process-events-interval-bytes = 1024";
    let steps = ["at = '3s', crash = 'm1', restart-after = '100ms'"];
    assert_eq!(alarm(&drill(config, &steps), Invariant::D), None);
}

#[test]
fn a_replica_that_ends_because_its_disk_is_full_has_not_crashed() {
    let steps = ["at = '1s', fill-disk = 'r1', for = '2s'"];
    assert_eq!(
        alarm(&drill("appendonly = 'yes'", &steps), Invariant::C),
        None
    );
}

#[test]
fn subscribers_of_a_detached_replica_are_recognized() {
    let steps = [
        "at = '0s', on = 'r1', session = 'SSUBSCRIBE spare:{key:0}a', for = '1ms', optional = true",
        "at = '1s', on = 'r1', run = 'CLUSTER REPLICATE NO ONE'",
    ];
    if let Some(server) = super::other_server("v=9.1") {
        let cause = cause(&drill("", &steps), &server, Invariant::S);
        assert_eq!(cause, Some("detached-subscribers"));
    }
}

#[test]
fn the_crash_of_a_paused_replica_that_is_reset_is_recognized() {
    let steps = [
        "at = '0s', on = 'm1', run = 'SET key:0 1'",
        "at = '1s', on = 'r1', run = 'CLIENT PAUSE 2000 WRITE'",
        "at = '2s', on = 'r1', run = 'CLUSTER RESET', optional = true",
    ];
    if let Some(server) = super::other_server("v=9.1") {
        let cause = cause(&drill("", &steps), &server, Invariant::C);
        assert_eq!(cause, Some("paused-reset"));
    }
}

#[test]
fn an_import_that_loses_keys_is_recognized_by_the_log_of_its_target() {
    let import = "at = '2s', on = 'm2', run = 'CLUSTER MIGRATION IMPORT 0 5460'";
    let hangs = [
        "at = '0s', on = 'm2', run = 'CONFIG SET cluster-slot-migration-write-pause-timeout 200'",
        "at = '0s', on = 'm1', run = 'CONFIG SET cluster-slot-migration-write-pause-timeout 200'",
        "at = '1900ms', hang-disk = 'm2', for = '900ms'",
        import,
    ];
    let refuses = ["at = '1s', crash = 'r2'", import];
    if let Some(server) = super::other_server("v=8.8") {
        let cause =
            |config, steps| cause(&with_writes(&drill(config, steps)), &server, Invariant::D);
        let refused = cause("min-replicas-to-write = 1", &refuses);
        assert_eq!(refused, Some("import-drops-keys"));
        assert_eq!(cause("", &hangs), Some("late-import"));
    }
}

#[test]
fn the_crash_of_a_shutdown_that_waits_is_recognized() {
    let steps = [
        "at = '1s', stall = 'r1', how = 'sigstop', for = '2s'",
        "at = '1s', on = 'm1', optional = true, session = \"BLPOP key:0 0.1\\nSET key:0 1\\nSHUTDOWN\"",
    ];
    if let Some(server) = super::other_server("v=8.8") {
        let cause = cause(&drill("", &steps), &server, Invariant::C);
        assert_eq!(cause, Some("shutdown-after-timeout"));
    }
}

#[test]
fn the_old_id_of_a_node_and_a_reset_in_its_append_only_file_are_recognized() {
    let steps = [
        "at = '0s', on = 'm1', run = 'SET key:0 1'",
        "at = '1s', on = 'r1', run = 'CLUSTER RESET HARD'",
    ];
    let config = "appendonly = 'yes'\npropagation-error-behavior = 'panic'";
    let drill = format!("exam = true\n{}", drill(config, &steps));
    if let Some((redis, valkey)) = super::other_server("v=8.8").zip(super::other_server("v=9.1")) {
        assert_eq!(cause(&drill, &redis, Invariant::C), Some("valkey-1191"));
        let cause = cause(&drill, &valkey, Invariant::P);
        assert_eq!(cause, Some("reset-reaches-replicas"));
    }
}

#[test]
fn a_replica_that_has_nobody_to_ask_for_votes_is_not_idle() {
    let steps = ["at = '1s', crash = 'm1', restart-after = '500ms', disk = 'empty'"];
    let alone = "cluster = { masters = 1, replicas-per-master = 1 }\n";
    let drill = format!("{alone}{}", drill("", &steps)).replace("'8s'", "'12s'");
    assert_eq!(alarm(&drill, Invariant::L), None);
}

#[test]
fn the_crash_of_setslot_in_a_transaction_is_recognized() {
    let steps = ["at = '1s', on = 'm1', session = \"MULTI\\nCLUSTER SETSLOT 5 STABLE\\nEXEC\""];
    if let Some(server) = super::other_server("v=9.1") {
        let cause = cause(&drill("", &steps), &server, Invariant::C);
        assert_eq!(cause, Some("setslot-in-transaction"));
    }
}

#[test]
fn the_crash_of_a_paused_master_that_loses_a_slot_is_recognized() {
    let steps = [
        "at = '0s', on = 'm1', run = 'SET key:0 1'",
        "at = '1s', on = 'm1', run = 'CLIENT PAUSE 2000 WRITE'",
        "at = '1s', on = 'm2', run = 'CLUSTER SETSLOT 2592 IMPORTING {id:m1}'",
        "at = '1100ms', on = 'm2', run = 'CLUSTER SETSLOT 2592 NODE {id:m2}'",
    ];
    if let Some(server) = super::other_server("v=8.8") {
        let cause = cause(&drill("", &steps), &server, Invariant::C);
        assert_eq!(cause, Some("paused-slot-loss"));
    }
}
