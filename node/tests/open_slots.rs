//! Slots that are being moved when a master fails: what the replicas of each engine know about
//! them.

#![allow(
    clippy::expect_used,
    clippy::panic,
    clippy::wildcard_enum_match_arm,
    unreachable_pub,
    reason = "a test names what it looks for and fails loudly"
)]

use crate::support::{Cluster, id};
use redrill_node::{Bug, Engine, Fact, JobState, NodeId, Quirk, Reply};

/// Every engine, and whether its masters replicate `CLUSTER SETSLOT`.
fn engines() -> impl Iterator<Item = (Engine, bool)> {
    let all = Engine::ALL.iter();
    all.map(|engine| (*engine, engine.has(Quirk::ReplicatesSetSlot)))
}

fn formed(engine: Engine, replicas: usize) -> Cluster {
    let mut cluster = Cluster::formed(3, replicas, |config| config.engine = engine);
    cluster.settle();
    cluster.run_ms(2500);
    cluster
}

/// Sends a command. If it waits for replicas, gives them time to answer.
fn send(cluster: &mut Cluster, host: usize, line: &str) {
    let reply = cluster.command(host, line);
    assert!(matches!(reply, Reply::Simple(_) | Reply::Nil), "{reply:?}");
    cluster.run_ms(50);
}

/// Starts to move slot 0 from node 0 to node 1.
fn open(cluster: &mut Cluster) {
    send(
        cluster,
        1,
        &format!("CLUSTER SETSLOT 0 IMPORTING {}", id(0)),
    );
    send(
        cluster,
        0,
        &format!("CLUSTER SETSLOT 0 MIGRATING {}", id(1)),
    );
}

fn close(cluster: &mut Cluster, source: usize, target: usize) {
    for host in [target, source] {
        send(
            cluster,
            host,
            &format!("CLUSTER SETSLOT 0 NODE {}", id(target)),
        );
    }
}

/// The open slots in a node's `CLUSTER NODES`.
fn open_at(cluster: &mut Cluster, host: usize) -> Vec<String> {
    let text = match cluster.command(host, "CLUSTER NODES") {
        Reply::Bulk(bytes) => String::from_utf8_lossy(&bytes).into_owned(),
        Reply::Verbatim(text) => text,
        other => panic!("{other:?}"),
    };
    let words = text.split_whitespace();
    let open = words.filter(|word| word.starts_with('['));
    open.map(str::to_owned).collect()
}

fn comes_from(host: usize) -> Vec<String> {
    vec![format!("[0-<-{}]", id(host))]
}

fn goes_to(host: usize) -> Vec<String> {
    vec![format!("[0->-{}]", id(host))]
}

#[test]
fn replicas_know_open_slots_if_the_engine_replicates_them() {
    for (engine, replicated) in engines() {
        let mut cluster = formed(engine, 1);
        open(&mut cluster);
        assert_eq!(open_at(&mut cluster, 1), comes_from(0), "{engine:?}");
        assert_eq!(open_at(&mut cluster, 0), goes_to(1), "{engine:?}");
        let nothing = Vec::new();
        let (source, target) = if replicated {
            (goes_to(1), comes_from(0))
        } else {
            (nothing.clone(), nothing)
        };
        assert_eq!(open_at(&mut cluster, 3), source, "{engine:?}");
        assert_eq!(open_at(&mut cluster, 4), target, "{engine:?}");
        close(&mut cluster, 0, 1);
        cluster.run_ms(2000);
        for host in 0..6 {
            assert_eq!(open_at(&mut cluster, host), [""; 0], "{engine:?} {host}");
            let owner = cluster.node(host).view().owner(0);
            assert_eq!(owner, Some(id(1)), "{engine:?} {host}");
        }
    }
}

#[test]
fn a_new_target_continues_the_import_if_it_is_replicated() {
    for (engine, replicated) in engines() {
        let mut cluster = formed(engine, 1);
        open(&mut cluster);
        cluster.kill(1);
        cluster.run_until(9000, "node 4 is master", |cluster| {
            cluster.node(4).view().is_master()
        });
        cluster.run_ms(1000);
        let nothing = Vec::new();
        let (source, target) = if replicated {
            (goes_to(4), comes_from(0))
        } else {
            // The source redirects clients to a dead node, and the new master knows nothing about
            // the slot.
            (goes_to(1), nothing)
        };
        assert_eq!(open_at(&mut cluster, 0), source, "{engine:?}");
        assert_eq!(open_at(&mut cluster, 4), target, "{engine:?}");
    }
}

#[test]
fn a_new_source_continues_the_migration_if_it_is_replicated() {
    for (engine, replicated) in engines() {
        let mut cluster = formed(engine, 1);
        open(&mut cluster);
        cluster.kill(0);
        cluster.run_until(9000, "node 3 is master", |cluster| {
            cluster.node(3).view().is_master()
        });
        cluster.run_ms(1000);
        let nothing = Vec::new();
        let (source, target) = if replicated {
            (goes_to(1), comes_from(3))
        } else {
            (nothing, comes_from(0))
        };
        assert_eq!(open_at(&mut cluster, 3), source, "{engine:?}");
        assert_eq!(open_at(&mut cluster, 1), target, "{engine:?}");
    }
}

#[test]
fn a_replica_takes_over_a_slot_that_its_master_had_just_received() {
    for (engine, replicated) in engines() {
        let mut cluster = formed(engine, 1);
        open(&mut cluster);
        // The target dies before it can announce on the bus that it owns the slot.
        cluster.cut(&[1], &[0, 2, 3, 4, 5]);
        send(
            &mut cluster,
            1,
            &format!("CLUSTER SETSLOT 0 NODE {}", id(1)),
        );
        cluster.kill(1);
        cluster.heal();
        send(
            &mut cluster,
            0,
            &format!("CLUSTER SETSLOT 0 NODE {}", id(1)),
        );
        cluster.run_until(12_000, "node 4 is master", |cluster| {
            cluster.node(4).view().is_master()
        });
        cluster.run_ms(3000);
        let owner = cluster.node(2).view().owner(0);
        if replicated {
            assert_eq!(owner, Some(id(4)), "{engine:?}\n{}", cluster.log());
        } else {
            assert_ne!(owner, Some(id(4)), "{engine:?}\n{}", cluster.log());
        }
    }
}

#[test]
fn a_full_resync_includes_open_slots() {
    for (engine, replicated) in engines() {
        let mut cluster = formed(engine, 1);
        cluster.kill(4);
        cluster.run_ms(100);
        open(&mut cluster);
        cluster.start(4);
        cluster.run_ms(5000);
        let wanted = if replicated {
            comes_from(0)
        } else {
            Vec::new()
        };
        assert_eq!(open_at(&mut cluster, 4), wanted, "{engine:?}");
    }
}

#[test]
fn a_master_waits_for_its_replicas_until_the_timeout() {
    for (engine, replicated) in engines() {
        let mut cluster = formed(engine, 1);
        let line = format!("CLUSTER SETSLOT 0 IMPORTING {} TIMEOUT 300", id(0));
        cluster.stall(4, 1000);
        let reply = cluster.command(1, &line);
        if !replicated {
            assert!(
                matches!(&reply, Reply::Error(text) if text.contains("Invalid CLUSTER SETSLOT"))
            );
            continue;
        }
        assert_eq!(reply, Reply::Nil);
        cluster.run_ms(500);
        assert_eq!(open_at(&mut cluster, 1), [""; 0], "{engine:?}");
        // The late replica has executed the command, although its master refused it.
        cluster.run_ms(1000);
        assert_eq!(open_at(&mut cluster, 4), comes_from(0), "{engine:?}");
        assert_eq!(open_at(&mut cluster, 1), [""; 0], "{engine:?}");
    }
}

#[test]
fn a_timeout_needs_a_value() {
    for (engine, replicated) in engines().filter(|(_, replicated)| *replicated) {
        let mut cluster = formed(engine, 1);
        let line = format!("CLUSTER SETSLOT 0 IMPORTING {} TIMEOUT", id(0));
        let reply = cluster.command(1, &line);
        assert_eq!(
            reply,
            Reply::error("ERR Missing timeout value"),
            "{replicated}"
        );
        let reply = cluster.command(1, &format!("{line} -1"));
        assert_eq!(reply, Reply::error("ERR timeout is negative"));
        let reply = cluster.command(4, &line);
        assert_eq!(
            reply,
            Reply::error("ERR Please use SETSLOT only with masters.")
        );
    }
}

#[test]
fn a_master_without_replicas_does_not_wait() {
    for (engine, _) in engines() {
        let mut cluster = formed(engine, 0);
        let reply = cluster.command(1, &format!("CLUSTER SETSLOT 0 IMPORTING {}", id(0)));
        assert_eq!(reply, Reply::OK, "{engine:?}");
        assert_eq!(open_at(&mut cluster, 1), comes_from(0));
    }
}

#[test]
fn a_replica_redirects_readers_if_the_engine_supports_it() {
    for (engine, replicated) in engines() {
        let mut cluster = formed(engine, 1);
        open(&mut cluster);
        // This key belongs to slot 0.
        let replies = cluster.commands(3, &["READONLY", "GET 3560"]);
        let reply = format!("{:?}", replies.last());
        assert_eq!(reply.contains("ASK 0 "), replicated, "{engine:?}: {reply}");
        let reply = format!("{:?}", cluster.command(3, "GET 3560"));
        assert!(reply.contains("MOVED 0 "), "{engine:?}: {reply}");
    }
}

// -- atomic slot migration ---------------------------------------------------------------------

/// A cluster of Valkey 9.0 with some keys.
fn with_keys() -> Cluster {
    let mut cluster = formed(Engine::Valkey90, 1);
    for key in KEYS {
        send(&mut cluster, 0, &format!("SET {key} before"));
    }
    send(&mut cluster, 0, "CONFIG SET rdb-key-save-delay 100000");
    cluster
}

/// Keys of the slots 0, 5, 100 and 3000.
const KEYS: [&str; 4] = ["k596", "k12912", "k2136", "k10670"];

fn move_slots(cluster: &mut Cluster) {
    let order = format!("CLUSTER MIGRATESLOTS SLOTSRANGE 0 100 NODE {}", id(1));
    send(cluster, 0, &order);
}

/// The state and the message of the newest migration in `CLUSTER GETSLOTMIGRATIONS`.
fn outcome(cluster: &mut Cluster, host: usize) -> (String, String) {
    let Reply::Array(jobs) = cluster.command(host, "CLUSTER GETSLOTMIGRATIONS") else {
        panic!("no list");
    };
    let Some(Reply::Map(fields)) = jobs.into_iter().next() else {
        return Default::default();
    };
    let field = |wanted: &str| {
        let value = fields
            .iter()
            .find(|(name, _)| *name == Reply::bulk(wanted.to_owned()));
        match value {
            Some((_, Reply::Bulk(text))) => String::from_utf8_lossy(text).into_owned(),
            _ => panic!("no {wanted}"),
        }
    };
    (field("state"), field("message"))
}

/// `DBSIZE` of all nodes.
fn sizes(cluster: &mut Cluster) -> Vec<i64> {
    let hosts = 0..6;
    let sizes =
        hosts.map(
            |host| match cluster.is_up(host).then(|| cluster.command(host, "DBSIZE")) {
                Some(Reply::Integer(size)) => size,
                None => -1,
                other => panic!("{other:?}"),
            },
        );
    sizes.collect()
}

fn reach(cluster: &mut Cluster, host: usize, state: JobState) {
    cluster.run_until(3000, state.name(), |cluster| {
        let mut facts = cluster.facts_of(host);
        facts
            .any(|(_, fact)| matches!(fact, Fact::MigrationJob { state: now, .. } if *now == state))
    });
}

fn owner_of_slot_0(cluster: &Cluster) -> Vec<Option<NodeId>> {
    let hosts = (0..6).filter(|&host| cluster.is_up(host));
    hosts
        .map(|host| cluster.node(host).view().owner(0))
        .collect()
}

/// A cluster in which node 0 is sending the keys of the slots 0 to 100 to node 1.
fn sending_keys() -> Cluster {
    let mut cluster = with_keys();
    move_slots(&mut cluster);
    reach(&mut cluster, 0, JobState::Snapshotting);
    cluster
}

#[test]
fn slots_move_at_once_with_their_keys_and_with_the_writes_of_the_meantime() {
    let mut cluster = sending_keys();
    send(&mut cluster, 0, "SET k596 meanwhile");
    assert_eq!(cluster.command(0, "DEL k12912"), Reply::Integer(1));
    cluster.run_ms(50);
    assert_eq!(
        sizes(&mut cluster),
        [3, 0, 0, 3, 0, 0],
        "hidden from clients"
    );
    reach(&mut cluster, 0, JobState::Succeeded);
    cluster.run_ms(200);
    assert_eq!(owner_of_slot_0(&cluster), [Some(id(1)); 6]);
    assert_eq!(sizes(&mut cluster), [1, 2, 0, 1, 2, 0]);
    let value = cluster.command(1, "GET k596");
    assert_eq!(value, Reply::bulk("meanwhile"));
    for host in [0, 1] {
        assert_eq!(
            outcome(&mut cluster, host),
            ("success".into(), String::new())
        );
    }
}

#[test]
fn a_source_keeps_its_slots_if_the_target_dies_before_it_takes_them() {
    let mut cluster = sending_keys();
    cluster.kill(1);
    cluster.run_ms(1000);
    let (state, message) = outcome(&mut cluster, 0);
    assert_eq!(state, "failed");
    assert!(
        message.starts_with("Connection lost to target."),
        "{message}"
    );
    assert_eq!(cluster.command(0, "GET k596"), Reply::bulk("before"));
    send(&mut cluster, 0, "SET k596 after");
}

#[test]
fn a_new_master_deletes_the_keys_that_its_predecessor_was_importing() {
    let mut cluster = sending_keys();
    cluster.run_ms(100);
    send(&mut cluster, 4, "CLUSTER FAILOVER TAKEOVER");
    cluster.run_ms(2000);
    for host in [1, 4] {
        let keys = cluster.node(host).view().key_count();
        assert_eq!(keys, 0, "{}", cluster.log());
    }
    assert_eq!(owner_of_slot_0(&cluster), [Some(id(0)); 6]);
    assert_eq!(outcome(&mut cluster, 0).0, "failed");
    let message = "A failover occurred during slot import";
    assert_eq!(outcome(&mut cluster, 4), ("failed".into(), message.into()));
}

#[test]
fn a_source_that_hears_no_claim_accepts_writes_that_are_lost_later() {
    let mut cluster = with_keys();
    for host in 0..6 {
        send(&mut cluster, host, "CONFIG SET cluster-node-timeout 20000");
    }
    cluster.deaf = Some(0);
    move_slots(&mut cluster);
    cluster.run_ms(11_000);
    assert_eq!(cluster.node(2).view().owner(0), Some(id(1)));
    let (state, message) = outcome(&mut cluster, 0);
    assert_eq!(state, "failed");
    assert!(message.contains("lost writes"), "{message}");
    send(&mut cluster, 0, "SET k596 late");
    cluster.deaf = None;
    cluster.run_ms(15_000);
    assert_eq!(owner_of_slot_0(&cluster), [Some(id(1)); 6]);
    assert_eq!(cluster.command(1, "GET k596"), Reply::bulk("before"));
}

/// The state of the newest migration in `CLUSTER MIGRATION STATUS ALL`, and how often it was repeated.
fn status(cluster: &mut Cluster, host: usize) -> String {
    let reply = cluster.command(host, "CLUSTER MIGRATION STATUS ALL");
    let Reply::Array(jobs) = reply else {
        panic!("{reply:?}");
    };
    let Some(Reply::Map(fields)) = jobs.into_iter().next() else {
        return "none".into();
    };
    let value = |index: usize| match &fields[index].1 {
        Reply::Bulk(text) => String::from_utf8_lossy(text).into_owned(),
        Reply::Integer(number) => number.to_string(),
        other => panic!("{other:?}"),
    };
    format!("{} {}, retries {}", value(4), value(5), value(7))
}

/// A cluster of Redis 8.4, in which node 1 imports the slots 0 to 100 from node 0.
fn importing() -> Cluster {
    let mut cluster = formed(Engine::Redis84, 1);
    for key in KEYS {
        send(&mut cluster, 0, &format!("SET {key} before"));
    }
    send(&mut cluster, 0, "CONFIG SET rdb-key-save-delay 100000");
    let reply = cluster.command(1, "CLUSTER MIGRATION IMPORT 0 100");
    assert!(matches!(reply, Reply::Bulk(_)), "{reply:?}");
    cluster
}

#[test]
fn in_redis_8_the_target_asks_for_the_slots() {
    let mut cluster = importing();
    reach(&mut cluster, 0, JobState::Snapshotting);
    send(&mut cluster, 0, "SET k596 meanwhile");
    reach(&mut cluster, 0, JobState::Succeeded);
    cluster.run_ms(200);
    assert_eq!(owner_of_slot_0(&cluster), [Some(id(1)); 6]);
    assert_eq!(sizes(&mut cluster), [1, 3, 0, 1, 3, 0]);
    let value = cluster.command(1, "GET k596");
    assert_eq!(value, Reply::bulk("meanwhile"));
    assert_eq!(status(&mut cluster, 0), "migrate completed, retries 0");
    assert_eq!(status(&mut cluster, 1), "import completed, retries 0");
}

#[test]
fn an_import_continues_with_the_replica_that_replaces_the_source() {
    let mut cluster = importing();
    reach(&mut cluster, 0, JobState::Snapshotting);
    cluster.kill(0);
    cluster.run_ms(12_000);
    assert_eq!(owner_of_slot_0(&cluster), [Some(id(1)); 5]);
    let status = status(&mut cluster, 1);
    assert!(status.starts_with("import completed"), "{status}");
    assert!(!status.ends_with("retries 0"), "{status}");
    assert_eq!(cluster.command(1, "GET k596"), Reply::bulk("before"));
}

#[test]
fn an_import_ends_when_it_is_cancelled() {
    let mut cluster = importing();
    reach(&mut cluster, 0, JobState::Snapshotting);
    let second = cluster.command(1, "CLUSTER MIGRATION IMPORT 200 300");
    assert!(
        format!("{second:?}").contains("already in progress"),
        "{second:?}"
    );
    let reply = cluster.command(1, "CLUSTER MIGRATION CANCEL ALL");
    assert_eq!(reply, Reply::Integer(1));
    cluster.run_ms(5000);
    assert_eq!(owner_of_slot_0(&cluster), [Some(id(0)); 6]);
    assert_eq!(sizes(&mut cluster), [4, 0, 0, 4, 0, 0]);
    assert_eq!(status(&mut cluster, 1), "import canceled, retries 0");
}

#[test]
fn engines_before_valkey_9_do_not_know_atomic_slot_migration() {
    for engine in Engine::ALL {
        let mut cluster = Cluster::formed(3, 0, |config| config.engine = *engine);
        let knows = matches!(
            cluster.command(0, "CLUSTER GETSLOTMIGRATIONS"),
            Reply::Array(_)
        );
        assert_eq!(knows, engine.has(Quirk::MigratesSlotsAtOnce), "{engine:?}");
    }
}

/// In slot 0.
const KEY: &str = "k596";

/// Slot 0 has moved to node 1 with one key, but only replica 4 of node 1 has executed the last command. Then it is
/// promoted.
fn promoted_too_early(engine: Engine, fixes: &[Bug]) -> Cluster {
    let mut cluster = Cluster::formed(3, 2, |config| {
        config.engine = engine;
        config.fixes = fixes.to_vec();
    });
    cluster.settle();
    cluster.run_ms(2500);
    open(&mut cluster);
    cluster.commands(1, &["ASKING", &format!("SET {KEY} value")]);
    cluster.run_ms(100);
    cluster.stall(7, 4000);
    let end = format!("CLUSTER SETSLOT 0 NODE {} TIMEOUT 60000", id(1));
    assert_eq!(cluster.command(1, &end), Reply::Nil);
    cluster.run_ms(3000);
    send(&mut cluster, 4, "CLUSTER FAILOVER");
    cluster.run_until(2000, "node 4 is master", |cluster| {
        cluster.node(4).view().is_master()
    });
    cluster.run_ms(3000);
    cluster
}

#[test]
fn a_failover_before_the_end_of_a_migration_can_cost_its_keys() {
    let replicated = engines().filter(|(_, replicated)| *replicated);
    for (engine, _) in replicated {
        let deletes = engine.has(Quirk::PromotedDeletesForeignKeys);
        let mut cluster = promoted_too_early(engine, &[]);
        let keys = i64::from(!deletes);
        assert_eq!(
            cluster.command(4, "DBSIZE"),
            Reply::Integer(keys),
            "{engine:?}"
        );
        assert_eq!(cluster.node(4).view().owner(0), Some(id(0)), "{engine:?}");

        let mut fixed = promoted_too_early(engine, &[Bug::GivesBackMovedSlot]);
        assert_eq!(fixed.command(4, "DBSIZE"), Reply::Integer(1), "{engine:?}");
        assert_eq!(open_at(&mut fixed, 0), goes_to(4), "{engine:?}");
        assert_eq!(open_at(&mut fixed, 4), comes_from(0), "{engine:?}");
        close(&mut fixed, 0, 4);
        assert_eq!(fixed.node(0).view().owner(0), Some(id(4)), "{engine:?}");
    }
}
