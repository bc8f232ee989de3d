//! How the engines differ in a failover. Each test checks one quirk with all engines, those with it
//! and those without.

#![allow(
    clippy::expect_used,
    clippy::panic,
    clippy::wildcard_enum_match_arm,
    unreachable_pub,
    reason = "a test names what it looks for and fails loudly"
)]

use crate::support::{Cluster, id};
use redrill_node::{Engine, Fact, Quirk, Reply};

/// Every engine, and whether it has a quirk. Some engines must have it, and some must not.
fn engines(quirk: Quirk) -> impl Iterator<Item = (Engine, bool)> {
    let all = Engine::ALL;
    assert!(all.iter().any(|engine| engine.has(quirk)) && !all.iter().all(|it| it.has(quirk)));
    all.iter().map(move |engine| (*engine, engine.has(quirk)))
}

fn formed(engine: Engine, masters: usize, replicas: usize) -> Cluster {
    let mut cluster = Cluster::formed(masters, replicas, |config| config.engine = engine);
    cluster.settle();
    cluster
}

fn text(reply: &Reply) -> String {
    match reply {
        Reply::Bulk(bytes) => String::from_utf8_lossy(bytes).into_owned(),
        Reply::Verbatim(text) => text.clone(),
        other => format!("{other:?}"),
    }
}

/// The epochs in which a node won an election, in order.
fn epochs_won(cluster: &Cluster, host: usize) -> Vec<u64> {
    let won = cluster.facts_of(host).filter_map(|(_, fact)| match fact {
        Fact::ElectionWon { epoch, .. } => Some(*epoch),
        _ => None,
    });
    won.collect()
}

#[test]
fn newer_engines_keep_all_quirks_that_were_not_removed() {
    for quirk in Quirk::ALL {
        for server in ["redis", "valkey"] {
            let lines = Engine::ALL.iter().filter(|it| it.server() == server);
            let is_kept = lines.is_sorted_by_key(|engine| engine.has(*quirk));
            assert!(is_kept || !quirk.until().is_empty(), "{quirk:?}");
        }
        for first in quirk.since() {
            let name = first.name();
            assert!(Engine::from_name(name).unwrap().has(*quirk) || !quirk.until().is_empty());
        }
        assert!(quirk.reference().contains('#'), "{quirk:?}");
    }
}

#[test]
fn every_engine_replaces_a_killed_master_and_shows_its_version() {
    for engine in Engine::ALL {
        let mut cluster = formed(*engine, 3, 1);
        let info = text(&cluster.command(0, "INFO server"));
        let version_line = format!("redis_version:{}\r\n", engine.redis_version());
        assert!(info.contains(&version_line), "{engine:?}: {info}");
        let valkey = format!("valkey_version:{}\r\n", engine.version());
        assert_eq!(
            info.contains(&valkey),
            engine.server() == "valkey",
            "{engine:?}"
        );
        let hello = format!("{:?}", cluster.command(0, "HELLO"));
        assert!(
            hello.contains(engine.version()) && hello.contains(engine.server()),
            "{hello}"
        );
        cluster.kill(0);
        cluster.run_until(8000, "node 3 is master", |cluster| {
            cluster.node(3).view().is_master()
        });
        cluster.run_ms(500);
        for host in [1, 2, 4, 5] {
            assert_eq!(
                cluster.node(host).view().owner(0),
                Some(id(3)),
                "{engine:?}"
            );
        }
    }
}

#[test]
fn replicas_with_equal_offsets_are_ranked_by_node_id() {
    for (engine, new) in engines(Quirk::RankTieByNodeId) {
        let mut cluster = formed(engine, 3, 2);
        cluster.kill(0);
        cluster.run_ms(6000);
        let first_rank = |host| {
            let mut ranks = cluster.facts_of(host).filter_map(|(_, fact)| match fact {
                Fact::ElectionScheduled { rank, .. } => Some(*rank),
                _ => None,
            });
            ranks.next()
        };
        let ranks = (first_rank(3), first_rank(6));
        let wanted = if new {
            (Some(0), Some(1))
        } else {
            (Some(0), Some(0))
        };
        assert_eq!(ranks, wanted, "{engine:?}\n{}", cluster.log());
    }
}

#[test]
fn the_delay_of_an_election_scales_with_the_node_timeout() {
    for (engine, new) in engines(Quirk::DelayScalesWithTimeout) {
        for timeout_ms in [2000, 15_000] {
            let mut cluster = Cluster::formed(3, 1, |config| {
                config.engine = engine;
                config.cluster_node_timeout_ms = timeout_ms;
            });
            cluster.settle();
            assert_eq!(cluster.command(0, "SET b 1"), Reply::OK);
            cluster.run_ms(500);
            cluster.kill(0);
            cluster.run_ms(30_000);
            let delay_ms = cluster.facts_of(3).find_map(|(_, fact)| match fact {
                Fact::ElectionScheduled { delay_ms, .. } => Some(*delay_ms),
                _ => None,
            });
            let fixed_ms = if new { timeout_ms / 30 } else { 500 };
            // The only replica is the best one.
            let expected = match engine.has(Quirk::BestReplicaDoesNotWait) {
                true => 0..1,
                false => fixed_ms..2 * fixed_ms,
            };
            let delay_ms = delay_ms.expect("an election");
            assert!(expected.contains(&delay_ms), "{engine:?}: {delay_ms}");
        }
    }
}

#[test]
fn the_best_replica_waits_only_until_all_replicas_know_of_the_failure() {
    for (engine, new) in engines(Quirk::BestReplicaDoesNotWait) {
        let mut cluster = formed(engine, 3, 2);
        assert_eq!(cluster.command(0, "SET b 1"), Reply::OK);
        cluster.run_ms(500);
        cluster.kill(0);
        cluster.run_ms(8000);
        let at_us = |wanted: fn(&Fact) -> bool| {
            let mut facts = cluster.facts.iter();
            let fact = facts.find(|(_, _, fact)| wanted(fact));
            fact.map_or_else(|| panic!("{engine:?}\n{}", cluster.log()), |fact| fact.0)
        };
        let failed = at_us(|fact| matches!(fact, Fact::MarkedFailing { .. }));
        let asked = at_us(|fact| matches!(fact, Fact::ElectionStarted { .. }));
        let waited_ms = (asked - failed) / 1000;
        assert_eq!(waited_ms < 40, new, "{engine:?}: {waited_ms} ms");
    }
}

#[test]
fn the_best_replica_does_not_wait_for_a_sibling_that_knew_of_an_earlier_failure() {
    let mut cluster = formed(Engine::Valkey91, 3, 3);
    assert_eq!(cluster.command(0, "SET b 1"), Reply::OK);
    cluster.run_ms(500);
    cluster.kill(0);
    cluster.run_ms(8000);
    let mut shard = [3, 6, 9];
    shard.sort_by_key(|host| epochs_won(&cluster, *host).is_empty());
    let [master, best, sibling] = shard;
    cluster.kill(sibling);
    assert_eq!(cluster.command(master, "SET b 2"), Reply::OK);
    cluster.run_ms(500);
    cluster.kill(master);
    cluster.run_ms(8000);
    let delays = cluster.facts_of(best).filter_map(|(_, fact)| match fact {
        Fact::ElectionScheduled { delay_ms, .. } => Some(*delay_ms),
        _ => None,
    });
    assert_eq!(delays.last(), Some(0), "{}", cluster.log());
    assert_eq!(epochs_won(&cluster, best).len(), 1);
}

#[test]
fn a_replica_that_missed_a_failover_gets_an_update() {
    for (engine, new) in engines(Quirk::EpochFromMastersOnly) {
        let mut cluster = formed(engine, 3, 2);
        cluster.cut(&[6], &[0, 3]);
        assert_eq!(cluster.command(3, "CLUSTER FAILOVER"), Reply::OK);
        cluster.run_ms(3000);
        let updates =
            cluster.count(|fact| matches!(fact, Fact::UpdateSent { to, .. } if *to == id(6)));
        assert_eq!(updates == 0, new, "{engine:?}\n{}", cluster.log());
    }
}

#[test]
fn masters_vote_for_the_best_replica_before_they_know_of_the_failure() {
    let newer = engines(Quirk::BestReplicaDoesNotWait).filter(|(_, new)| *new);
    for ((engine, _), replicas) in newer.flat_map(|it| [(it, 1), (it, 2)]) {
        let mut cluster = formed(engine, 3, replicas);
        assert_eq!(cluster.command(0, "SET b 1"), Reply::OK);
        for host in [1, 2] {
            // A replica or a master sends FAIL, and the others have to find out by themselves.
            let drop_fail = "DEBUG DROP-CLUSTER-PACKET-FILTER 3";
            assert_eq!(cluster.command(host, drop_fail), Reply::OK);
        }
        cluster.run_ms(500);
        cluster.kill(0);
        cluster.run_ms(8000);
        let elections = cluster.count(|fact| matches!(fact, Fact::ElectionStarted { .. }));
        let refused = cluster.count(|fact| matches!(fact, Fact::VoteRefused { .. }));
        let won = cluster.count(|fact| matches!(fact, Fact::ElectionWon { .. }));
        let log = cluster.log();
        assert_eq!((elections, refused, won), (1, 0, 1), "{engine:?}\n{log}");
    }
}

#[test]
fn a_new_master_resets_the_old_election() {
    for (engine, new) in engines(Quirk::NewMasterResetsElection) {
        let mut cluster = Cluster::formed(3, 1, |config| {
            config.engine = engine;
            config.cluster_node_timeout_ms = 5000;
        });
        cluster.settle();
        for host in [3, 0, 3] {
            cluster.command(host, "CLUSTER FAILOVER");
            cluster.run_ms(3000);
        }
        let mut epochs = epochs_won(&cluster, 3);
        let wins = epochs.len();
        epochs.dedup();
        // Engines without the quirk have redis-8752: the replica wins again in the first epoch,
        // without a new vote. With the quirk it must ask for votes, and gets none if the voters may
        // not vote for the same master's replicas again so soon.
        let again = engine.has(Quirk::NoVoteGuard) || !new;
        assert_eq!(
            wins,
            if again { 2 } else { 1 },
            "{engine:?}\n{}",
            cluster.log()
        );
        assert_eq!(epochs.len() == wins, new, "{engine:?}: {epochs:?}");
    }
}

#[test]
fn the_only_master_marks_a_silent_replica_as_failing() {
    for (engine, new) in engines(Quirk::SoleMasterMarksFail) {
        let mut cluster = formed(engine, 1, 1);
        cluster.kill(1);
        cluster.run_ms(8000);
        let marked = cluster.count(|fact| matches!(fact, Fact::MarkedFailing { .. }));
        assert_eq!(marked > 0, new, "{engine:?}\n{}", cluster.log());
    }
}

#[test]
fn a_master_without_replicas_counts_the_writes_in_its_append_only_file() {
    for (engine, new) in engines(Quirk::CountsUnsentWrites) {
        for appendonly in [true, false] {
            let mut cluster = Cluster::formed(1, 0, |config| {
                config.engine = engine;
                config.appendonly = appendonly;
            });
            cluster.settle();
            cluster.command(0, "SET key value");
            let info = text(&cluster.command(0, "INFO replication"));
            let offset = u8::from(new && appendonly);
            let line = format!("master_repl_offset:{offset}\r");
            assert!(info.contains(&line), "{engine:?}: {info}");
        }
    }
}

#[test]
fn a_master_that_has_just_started_can_mark_others_alone() {
    for (engine, new) in engines(Quirk::SuspicionMarksFail) {
        let mut cluster = Cluster::formed(3, 1, |config| {
            config.engine = engine;
            config.cluster_node_timeout_ms = 500;
        });
        cluster.settle();
        // It starts in a minority partition, and does not count the masters in its first two
        // seconds.
        cluster.kill(0);
        cluster.cut(&[0], &[1, 2, 3, 4, 5]);
        cluster.start(0);
        let since = cluster.facts.len();
        cluster.run_ms(1900);
        let marked = |(_, host, fact): &&(u64, usize, Fact)| {
            *host == 0 && matches!(fact, Fact::MarkedFailing { .. })
        };
        let facts = &cluster.facts[since..];
        let suspected = |(_, host, fact): &(u64, usize, Fact)| {
            *host == 0 && matches!(fact, Fact::PossiblyFailing { .. })
        };
        assert!(facts.iter().any(suspected), "{engine:?}\n{}", cluster.log());
        let marked = facts.iter().filter(marked).count();
        assert_eq!(marked > 0, new, "{engine:?}\n{}", cluster.log());
    }
}

/// Removes the slots of the first of three masters, on every node.
fn empty_the_first_shard(cluster: &mut Cluster) {
    for host in 0..6 {
        let reply = cluster.command(host, "CLUSTER DELSLOTSRANGE 0 5460");
        assert_eq!(reply, Reply::OK, "{host}");
    }
    cluster.run_ms(1000);
}

#[test]
fn a_promoted_replica_drops_the_slots_that_its_master_once_gave_up() {
    // As measured on real servers.
    let releases = [
        ("redis-7.0.12", false),
        ("redis-7.0.15", true),
        ("redis-7.2.0", true),
        ("redis-7.2.3", true),
        ("redis-7.2.4", false),
        ("redis-8.8", false),
        ("valkey-9.1", false),
    ];
    for (name, drops) in releases {
        let mut cluster = formed(Engine::from_name(name).unwrap(), 3, 1);
        // The key is in slot 3300.
        for command in ["SET b 1", "CLUSTER DELSLOTS 3300", "CLUSTER ADDSLOTS 3300"] {
            assert_eq!(cluster.command(0, command), Reply::OK, "{name}");
            cluster.run_ms(3000);
        }
        cluster.kill(0);
        cluster.run_until(20_000, "a failover", |cluster| {
            cluster.node(3).view().is_master()
        });
        // Otherwise the old master may learn of its successor before it sends a claim.
        cluster.cut(&[0], &[1, 2, 4, 5]);
        cluster.start(0);
        cluster.run_ms(3000);
        let keys = cluster.command(3, "DBSIZE");
        assert_eq!(keys, Reply::Integer((!drops).into()), "{name}");
    }
}

#[test]
fn a_shard_without_slots_fails_over_too() {
    for (engine, new) in engines(Quirk::EmptyShardFailsOver) {
        let mut cluster = formed(engine, 3, 1);
        empty_the_first_shard(&mut cluster);
        cluster.kill(0);
        cluster.run_ms(9000);
        assert_eq!(
            cluster.node(3).view().is_master(),
            new,
            "{engine:?}\n{}",
            cluster.log()
        );
    }
}

#[test]
fn a_master_without_slots_does_not_count_itself() {
    for (engine, new) in engines(Quirk::OnlyVotersMarkFail) {
        let mut cluster = formed(engine, 3, 1);
        empty_the_first_shard(&mut cluster);
        // One of two voters is disconnected, and the other is not a majority.
        cluster.cut(&[2], &[0, 1, 3, 4, 5]);
        cluster.run_ms(9000);
        let marked = cluster
            .facts_of(0)
            .any(|(_, fact)| matches!(fact, Fact::MarkedFailing { .. }));
        assert_eq!(marked, !new, "{engine:?}\n{}", cluster.log());
    }
}

#[test]
fn a_shard_has_an_id_that_its_replicas_share() {
    for (engine, new) in engines(Quirk::ShardIds) {
        let mut cluster = formed(engine, 3, 1);
        cluster.run_ms(3000);
        let ids: Vec<String> = (0..6)
            .map(|host| text(&cluster.command(host, "CLUSTER MYSHARDID")))
            .collect();
        if !new {
            assert!(
                ids.iter().all(|id| id.contains("ERR")),
                "{engine:?}: {ids:?}"
            );
            continue;
        }
        for host in 0..3 {
            assert_eq!(ids[host].len(), 40, "{ids:?}");
            assert_eq!(ids[host], ids[host + 3], "{engine:?}");
        }
        assert!(ids[0] != ids[1] && ids[1] != ids[2], "{ids:?}");
        // The shard keeps its id in a failover. A replica that moves to another shard takes the id
        // of that one.
        cluster.kill(0);
        cluster.run_ms(8000);
        assert_eq!(text(&cluster.command(3, "CLUSTER MYSHARDID")), ids[0]);
        cluster.command(4, &format!("CLUSTER REPLICATE {}", id(2)));
        assert_eq!(text(&cluster.command(4, "CLUSTER MYSHARDID")), ids[2]);
    }
}

#[test]
fn cluster_forget_spreads_to_all_nodes() {
    for (engine, new) in engines(Quirk::GossipsForget) {
        let mut cluster = formed(engine, 3, 1);
        cluster.kill(5);
        cluster.run_ms(8000);
        let reply = cluster.command(0, &format!("CLUSTER FORGET {}", id(5)));
        assert_eq!(reply, Reply::OK);
        cluster.run_ms(5000);
        let known = (0..5).filter(|host| {
            let view = cluster.node(*host).view();
            view.peers().any(|peer| peer.id == id(5))
        });
        let known: Vec<usize> = known.collect();
        let wanted: &[usize] = if new { &[] } else { &[1, 2, 3, 4] };
        assert_eq!(known, wanted, "{engine:?}");
    }
}

#[test]
fn a_replica_loses_its_data_if_it_cannot_read_the_snapshot_of_an_upgraded_master() {
    for (upgraded, keys) in [(Engine::Valkey90, 0), (Engine::Valkey91, 1)] {
        let mut cluster = Cluster::formed(3, 1, |config| config.engine = Engine::Valkey81);
        cluster.settle();
        cluster.kill(0);
        cluster.config().engine = upgraded;
        cluster.start(0);
        cluster.run_ms(4000);
        assert_eq!(cluster.command(0, "SET k596 value"), Reply::OK);
        cluster.run_ms(1000);
        let replica = cluster.node(3).view();
        assert_eq!(replica.key_count(), keys, "{upgraded:?}");
        assert_eq!(replica.master_link_up(), keys == 1, "{upgraded:?}");
    }
}

#[test]
fn a_replica_of_a_master_without_writes_has_an_offset_at_once_in_valkey_9_1() {
    for (engine, new) in engines(Quirk::PingsNewReplica) {
        let mut cluster = Cluster::formed(3, 1, |config| {
            config.engine = engine;
            config.repl_ping_replica_period_s = 3600;
            config.repl_diskless_sync_delay_s = 0;
        });
        cluster.settle();
        let has_offset = cluster.node(3).view().replication_offset() > 0;
        assert_eq!(has_offset, new, "{engine:?}");
    }
}

#[test]
fn up_to_redis_6_2_7_a_manual_failover_pauses_writes_for_10_s() {
    for (name, paused_s) in [("redis-6.2.7", 10), ("redis-6.2.8", 0), ("valkey-7.2", 0)] {
        let mut cluster = formed(Engine::from_name(name).expect("an engine"), 3, 1);
        cluster.run_ms(2_000);
        assert_eq!(cluster.command(3, "CLUSTER FAILOVER"), Reply::OK);
        cluster.run_ms(11_000);
        assert!(cluster.node(3).view().is_master(), "{name}");
        let at_ms = |wanted: Fact| {
            let found = cluster.facts_of(0).find(|(_, fact)| **fact == wanted);
            found.expect("a pause with an end").0
        };
        let paused_ms = at_ms(Fact::WritesResumed) - at_ms(Fact::WritesPaused);
        assert_eq!(paused_ms / 1000, paused_s, "{name}: {paused_ms}");
    }
}

#[test]
fn a_replica_that_is_given_its_own_master_stays_connected_from_valkey_8_0() {
    for (engine, keeps) in engines(Quirk::KeepsSameMaster) {
        let mut cluster = formed(engine, 3, 1);
        cluster.run_ms(2_000);
        let syncs = |it: &Cluster| it.count(|fact| matches!(fact, Fact::SyncStarted { .. }));
        let before = syncs(&cluster);
        let order = format!("CLUSTER REPLICATE {}", id(0));
        assert_eq!(cluster.command(3, &order), Reply::OK);
        cluster.run_ms(2_000);
        assert_eq!(syncs(&cluster) == before, keeps, "{engine:?}");
    }
}
