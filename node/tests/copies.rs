//! Full copies: how long a replica is away, who keeps the stream meanwhile, and what the engines do differently.

#![allow(
    clippy::expect_used,
    clippy::panic,
    clippy::wildcard_enum_match_arm,
    unreachable_pub,
    reason = "a test names what it looks for and fails loudly"
)]

use crate::support::Cluster;
use redrill_node::{Config, Engine, Fact, Quirk, Reply};

fn set(config: &mut Config, name: &str, value: &str) {
    config.set(name, value).expect("a valid value");
}

/// A shard whose replica copies 2 GiB from its master: 8 s to save and send them, 10 s to load them.
fn resyncing(config: impl Fn(&mut Config)) -> Cluster {
    let mut cluster = Cluster::formed(3, 1, |it| {
        set(it, "replica-lazy-flush", "yes");
        config(it);
    });
    cluster.settle();
    for host in [0, 3] {
        cluster.command(host, &format!("DEBUG COLD-DATA {}", 2_u64 << 30));
    }
    assert_eq!(cluster.command(3, "DEBUG RESYNC"), Reply::OK);
    cluster
}

fn refuses_to_load(reply: &Reply) -> bool {
    matches!(reply, Reply::Error(text) if text.starts_with("LOADING "))
}

#[test]
fn a_replica_that_loads_a_snapshot_answers_its_peers_but_not_its_clients() {
    let mut cluster = resyncing(|_| {});
    cluster.run_ms(7_000);
    // The slot of this key belongs to the first master.
    let read = ["READONLY", "GET b"];
    assert!(!cluster.commands(3, &read).iter().any(refuses_to_load));
    cluster.run_ms(3_000);
    assert!(cluster.commands(3, &read).iter().any(refuses_to_load));
    let wakes_up = |fact: &Fact| matches!(fact, Fact::LoadingDone { .. });
    cluster.run_until(15_000, "the replica has loaded", |it| {
        it.count(wakes_up) == 1
    });
    cluster.settle();
    let suspected = |fact: &Fact| matches!(fact, Fact::PossiblyFailing { .. });
    assert_eq!(cluster.count(suspected), 0, "{}", cluster.log());
}

#[test]
fn a_replica_of_valkey_9_loads_a_copy_only_at_its_next_cron_and_misses_no_write() {
    for engine in Engine::ALL {
        let mut cluster = Cluster::formed(3, 1, |config| {
            config.engine = *engine;
            config.repl_diskless_sync_delay_s = 0;
        });
        cluster.settle();
        let is_in_sync = |it: &Cluster| it.node(3).view().master_link_up();
        let mut waited = 0;
        // Each copy ends at a cron, so the second one begins right after one.
        for key in ["{b}1", "{b}2"] {
            assert_eq!(cluster.command(3, "DEBUG RESYNC"), Reply::OK);
            cluster.run_ms(200);
            waited += u8::from(!is_in_sync(&cluster));
            assert_eq!(cluster.command(0, &format!("SET {key} 1")), Reply::OK);
            cluster.run_until(1_100, "the replica is in sync", is_in_sync);
        }
        cluster.run_ms(200);
        assert_eq!(waited > 0, engine.has(Quirk::LoadsCopyAtCron), "{engine:?}");
        assert_eq!(cluster.node(3).view().key_count(), 2, "{engine:?}");
    }
}

/// Valkey 9.1.0 does the same with `maxmemory 5mb`, values of 50 KB, and a backlog of 10 MB (its default) or 1 MB.
#[test]
fn a_cache_whose_backlog_outgrows_maxmemory_ends_up_empty_and_refuses_writes() {
    for (backlog, is_too_large) in [("1mb", true), ("20kb", false)] {
        let mut cluster = Cluster::formed(3, 1, |config| {
            set(config, "maxmemory", "100kb");
            set(config, "maxmemory-policy", "allkeys-lru");
            set(config, "repl-backlog-size", backlog);
        });
        cluster.settle();
        let value = "x".repeat(5_000);
        let replies = (0..40).map(|key| cluster.command(0, &format!("SET {{b}}{key} {value}")));
        let last = Vec::from_iter(replies).pop();
        let is_refused = matches!(last, Some(Reply::Error(text)) if text.starts_with("OOM "));
        let is_empty = cluster.node(0).view().key_count() == 0;
        assert_eq!([is_refused, is_empty], [is_too_large; 2], "{backlog}");
    }
}

#[test]
fn a_shard_has_no_failover_while_its_only_replica_loads() {
    let mut cluster = resyncing(|_| {});
    cluster.run_ms(9_000);
    cluster.kill(0);
    let won = |fact: &Fact| matches!(fact, Fact::ElectionWon { .. });
    cluster.run_ms(8_000);
    assert_eq!(cluster.count(won), 0, "{}", cluster.log());
    cluster.run_until(10_000, "the replica replaces its master", |it| {
        it.count(won) == 1
    });
}

#[test]
fn a_replica_starts_again_if_the_master_writes_too_much_during_the_resync() {
    let limit = "replica 20000 0 0";
    let mut cluster = resyncing(|config| {
        config.repl_backlog_size_bytes = 10_000;
        set(config, "client-output-buffer-limit", limit);
    });
    cluster.run_ms(1_000);
    let value = "x".repeat(1000);
    for _ in 0..30 {
        cluster.command(0, &format!("SET b {value}"));
    }
    cluster.run_ms(1_000);
    let cut = |fact: &Fact| matches!(fact, Fact::ReplicaTooFarBehind { .. });
    assert_eq!(cluster.count(cut), 1, "{}", cluster.log());
    let done = |fact: &Fact| matches!(fact, Fact::FullResyncDone { .. });
    let before = cluster.count(done);
    cluster.run_until(30_000, "the second resync ends", |it| {
        it.count(done) == before + 1
    });
}

/// Seen on Redis 7.0.15, 7.4.7 and 8.8.0 and Valkey 9.1.0.
#[test]
fn a_replica_keeps_its_offset_until_it_loads_the_copy() {
    let mut cluster = Cluster::formed(3, 1, |_| {});
    cluster.settle();
    cluster.command(0, "SET b 1");
    cluster.run_ms(100);
    cluster.command(0, &format!("DEBUG COLD-DATA {}", 2_u64 << 30));
    cluster.command(0, "DEBUG CHANGE-REPL-ID");
    cluster.command(0, "CLIENT KILL TYPE replica");
    cluster.run_ms(7_000);
    assert!(!cluster.node(3).view().master_link_up());
    assert!(cluster.node(3).view().replication_offset() > 0);
    cluster.run_ms(8_000);
    assert_eq!(cluster.node(3).view().replication_offset(), 0);
}

fn copies_done(cluster: &Cluster) -> usize {
    cluster.count(|fact| matches!(fact, Fact::FullResyncDone { .. }))
}

#[test]
fn a_replica_keeps_the_stream_itself_in_newer_engines() {
    for engine in Engine::ALL {
        // The master may keep 20 kB, and so may the replica. 30 kB are written.
        let mut cluster = resyncing(|config| {
            config.engine = *engine;
            config.repl_backlog_size_bytes = 10_000;
            set(config, "client-output-buffer-limit", "replica 20000 0 0");
            if engine.has(Quirk::StreamsDuringCopy) && engine.is_valkey() {
                set(config, "dual-channel-replication-enabled", "yes");
            }
        });
        cluster.run_ms(1_000);
        for index in 0..30 {
            let value = "x".repeat(1000);
            cluster.command(0, &format!("SET {{b}}{index} {value}"));
        }
        cluster.run_ms(1_000);
        let cut = cluster.count(|fact| matches!(fact, Fact::ReplicaTooFarBehind { .. }));
        let expected = usize::from(!engine.has(Quirk::StreamsDuringCopy));
        assert_eq!(cut, expected, "{engine:?}");
        let before = copies_done(&cluster);
        cluster.run_until(40_000, "the copy ends", |it| copies_done(it) > before);
        cluster.run_ms(2_000);
        let count = |cluster: &mut Cluster, host| cluster.command(host, "DBSIZE");
        assert_eq!(count(&mut cluster, 3), Reply::Integer(30), "{engine:?}");
    }
}

#[test]
fn a_replica_has_the_writes_of_a_master_that_died_while_it_loaded_if_it_kept_them() {
    for (engine, keys) in [(Engine::Redis74, 0), (Engine::Redis88, 1)] {
        let mut cluster = resyncing(|config| config.engine = engine);
        cluster.run_ms(9_000);
        cluster.command(0, "SET b 1");
        cluster.run_ms(1_000);
        cluster.kill(0);
        let before = copies_done(&cluster);
        cluster.run_until(20_000, "the copy ends", |it| copies_done(it) > before);
        assert_eq!(
            cluster.command(3, "DBSIZE"),
            Reply::Integer(keys),
            "{engine:?}"
        );
    }
}

/// Seen on Valkey 8.1.8, 9.0.3 and 9.1.0.
#[test]
fn with_two_channels_a_replica_of_valkey_exits_if_its_master_dies_while_it_loads() {
    for (channels, load, exits) in [
        ("no", "disabled", 0),
        ("yes", "disabled", 1),
        ("yes", "swapdb", 0),
    ] {
        let mut cluster = resyncing(|config| {
            config.engine = Engine::Valkey91;
            set(config, "dual-channel-replication-enabled", channels);
            set(config, "repl-diskless-load", load);
        });
        cluster.run_ms(10_000);
        cluster.kill(0);
        cluster.run_ms(1_000);
        let exited = cluster.count(|fact| fact.crash().is_some());
        assert_eq!(exited, exits, "{channels} {load}");
    }
}

#[test]
fn a_replica_that_deletes_its_old_data_answers_nobody_unless_another_thread_does_it() {
    for engine in Engine::ALL {
        let mut cluster = resyncing(|config| {
            config.engine = *engine;
            set(config, "replica-lazy-flush", "no");
        });
        cluster.run_ms(12_000);
        let suspected = cluster.count(|fact| matches!(fact, Fact::PossiblyFailing { .. }));
        let answers = engine.has(Quirk::AnswersWhileDeleting);
        assert_eq!(suspected == 0, answers, "{engine:?}");
        let before = copies_done(&cluster);
        cluster.run_until(30_000, "the copy ends", |it| copies_done(it) > before);
        cluster.settle();
    }
}

/// When the replica of the first master had its copy, s after it asked.
fn copied_after_s(diskless: &str, delay_s: i64) -> u64 {
    let mut cluster = Cluster::formed(1, 1, |config| {
        set(config, "repl-diskless-sync", diskless);
        config.repl_diskless_sync_delay_s = delay_s;
    });
    cluster.settle();
    let (before, asked_us) = (copies_done(&cluster), cluster.now_us);
    cluster.command(1, "DEBUG RESYNC");
    cluster.run_until(20_000, "the copy ends", |it| copies_done(it) > before);
    (cluster.now_us - asked_us) / 1_000_000
}

#[test]
fn only_a_diskless_copy_waits_for_other_replicas() {
    assert_eq!(copied_after_s("no", 7), 0);
    assert!((7..=9).contains(&copied_after_s("yes", 7)));
}

#[test]
fn a_diskless_copy_begins_when_enough_replicas_wait() {
    let mut cluster = Cluster::formed(1, 2, |config| {
        config.repl_diskless_sync_delay_s = 15;
        set(config, "repl-diskless-sync-max-replicas", "2");
    });
    cluster.run_until(5_000, "both have a copy", |it| copies_done(it) == 2);
}

#[test]
fn a_diskless_copy_waits_for_the_end_of_the_last_one() {
    let mut cluster = Cluster::formed(1, 2, |_| {});
    cluster.settle();
    cluster.command(0, &format!("DEBUG COLD-DATA {}", 2_u64 << 30));
    cluster.command(1, "DEBUG RESYNC");
    cluster.run_ms(6_000);
    cluster.command(2, "DEBUG RESYNC");
    let before = copies_done(&cluster);
    cluster.run_until(22_000, "the first copy ends", |it| copies_done(it) > before);
    // It began 8 s after the first one, not 6 s.
    cluster.run_ms(7_000);
    assert_eq!(copies_done(&cluster), before + 1);
    cluster.run_until(5_000, "the second copy ends", |it| {
        copies_done(it) == before + 2
    });
}

#[test]
fn a_master_without_replicas_frees_its_backlog_after_some_time() {
    for (ttl_s, full) in [("5", 1), ("0", 0), ("3600", 0)] {
        let mut cluster = Cluster::formed(1, 1, |config| set(config, "repl-backlog-ttl", ttl_s));
        cluster.settle();
        cluster.cut(&[0], &[1]);
        cluster.run_ms(75_000);
        cluster.heal();
        let before = copies_done(&cluster);
        cluster.run_ms(75_000);
        assert_eq!(copies_done(&cluster) - before, full, "{ttl_s}");
    }
}

#[test]
fn newer_engines_ping_only_idle_replicas() {
    for engine in Engine::ALL {
        let mut cluster = Cluster::formed(1, 1, |config| config.engine = *engine);
        cluster.settle();
        // The first write of a stream comes with a `SELECT`.
        cluster.command(0, "SET k v");
        let pings = |cluster: &mut Cluster, writes: bool| {
            let before = cluster.node(0).view().replication_offset();
            let mut written = 0;
            for _ in 0..25 {
                cluster.run_ms(1_000);
                if writes {
                    cluster.command(0, "SET k v");
                    written += 27;
                }
            }
            (cluster.node(0).view().replication_offset() - before - written) / 14
        };
        assert!((2..=3).contains(&pings(&mut cluster, false)), "{engine:?}");
        let while_writing = pings(&mut cluster, true);
        let is_pinged = while_writing > 0;
        assert_eq!(
            is_pinged,
            !engine.has(Quirk::PingsIdleReplicas),
            "{engine:?}: {while_writing}"
        );
    }
}
