//! Failure detection and elections in small clusters.

#![allow(
    clippy::expect_used,
    clippy::panic,
    clippy::wildcard_enum_match_arm,
    unreachable_pub,
    reason = "a test names what it looks for and fails loudly"
)]

use crate::support::{Cluster, id};
use redrill_node::{Engine, Fact, FailoverKind, Quirk, Reply, VoteRefusal};

fn winners(cluster: &Cluster) -> Vec<(u64, usize)> {
    let won = cluster
        .facts
        .iter()
        .filter(|(_, _, fact)| matches!(fact, Fact::ElectionWon { .. }));
    won.map(|(at, host, _)| (at / 1000, *host)).collect()
}

#[test]
fn a_formed_cluster_serves_after_the_writable_delay() {
    let mut cluster = Cluster::formed(3, 1, |_| {});
    cluster.run_ms(1900);
    assert!(!cluster.node(0).view().state_ok());
    cluster.settle();
    assert!(cluster.now_us < 3_000_000, "took {} us", cluster.now_us);
}

#[test]
fn a_killed_master_is_replaced_by_its_replica() {
    let mut cluster = Cluster::formed(3, 1, |_| {});
    cluster.settle();
    cluster.run_ms(5000);
    let fault_ms = cluster.now_us / 1000;
    cluster.kill(1);
    cluster.run_until(8000, "node 4 is master", |cluster| {
        cluster.node(4).view().is_master()
    });
    let (won_ms, winner) = winners(&cluster)[0];
    assert_eq!(winner, 4);
    let took_ms = won_ms - fault_ms;
    assert!(
        (2500..=5000).contains(&took_ms),
        "took {took_ms} ms\n{}",
        cluster.log()
    );
    cluster.settle();
    for host in [0, 2, 3, 4, 5] {
        assert_eq!(cluster.node(host).view().owner(6000), Some(id(4)));
    }
    assert_eq!(winners(&cluster).len(), 1);
}

#[test]
fn a_new_master_has_the_effects_and_the_functions_but_not_the_scripts() {
    let mut cluster = Cluster::formed(3, 1, |_| {});
    cluster.settle();
    cluster.run_ms(5000);
    // Blanks would split the words.
    let library = "#!lua\tname=lib\nredis.register_function('get',function()return(redis.call('get','b'))end)";
    cluster.command(0, &format!("FUNCTION LOAD {library}"));
    cluster.command(0, "SCRIPT LOAD return(redis.call('incr','b'))");
    let by_digest = "EVALSHA 2fcd3ce2af67dfe8b9d99ed6fd316dddf18b2dab 1 b";
    assert_eq!(cluster.command(0, by_digest), Reply::Integer(1));
    cluster.run_ms(100);
    cluster.kill(0);
    cluster.run_ms(8000);
    assert_eq!(cluster.command(3, "FCALL get 1 b"), Reply::bulk("1"));
    assert_eq!(
        cluster.command(3, by_digest),
        Reply::error("NOSCRIPT No matching script. Please use EVAL.")
    );
}

/// A bug of real servers: `docs/findings/slow-script.md`.
#[test]
fn a_master_that_is_replaced_during_a_script_keeps_its_write_as_a_replica() {
    let mut cluster = Cluster::formed(3, 1, |_| {});
    cluster.settle();
    cluster.command(0, "CONFIG SET busy-reply-threshold 10");
    let script = "redis.call('set','b','new') local last = redis.call('time')[1] + 2 \
                  repeat until redis.call('time')[1] + 0 >= last";
    cluster.command(0, &format!("EVAL {} 1 b", script.replace(' ', "\t")));
    cluster.run_ms(200);
    cluster.command(3, "CLUSTER FAILOVER");
    cluster.run_ms(3000);
    cluster.settle();
    assert_eq!(cluster.node(0).view().master_id(), Some(id(3)));
    assert_eq!(cluster.command(3, "GET b"), Reply::Nil);
    let replies = cluster.commands(0, &["READONLY", "GET b"]);
    assert_eq!(replies, [Reply::OK, Reply::bulk("new")]);
}

#[test]
fn a_returning_master_becomes_a_replica_of_its_successor() {
    let mut cluster = Cluster::formed(3, 1, |_| {});
    cluster.settle();
    cluster.kill(0);
    cluster.run_ms(8000);
    cluster.start(0);
    cluster.run_ms(8000);
    let view = cluster.node(0).view();
    assert_eq!(
        (view.is_master(), view.master_id()),
        (false, Some(id(3))),
        "{}",
        cluster.log()
    );
    assert!(view.master_link_up());
}

#[test]
fn a_stall_shorter_than_the_node_timeout_changes_nothing() {
    let mut cluster = Cluster::formed(3, 1, |_| {});
    cluster.settle();
    cluster.run_ms(3000);
    cluster.stall(0, 1500);
    cluster.run_ms(10_000);
    assert_eq!(
        cluster.count(|fact| matches!(fact, Fact::PossiblyFailing { .. })),
        0,
        "{}",
        cluster.log()
    );
    assert!(winners(&cluster).is_empty());
}

#[test]
fn a_minority_neither_elects_nor_serves() {
    let mut cluster = Cluster::formed(3, 1, |_| {});
    cluster.settle();
    cluster.run_ms(3000);
    // One side has master 0 and the replica of master 1.
    cluster.cut(&[0, 4], &[1, 2, 3, 5]);
    cluster.run_ms(10_000);
    assert!(!cluster.node(0).view().state_ok());
    assert!(!cluster.node(4).view().is_master());
    assert!(cluster.node(3).view().is_master());
    cluster.heal();
    cluster.run_ms(10_000);
    assert!(!cluster.node(0).view().is_master(), "{}", cluster.log());
    cluster.settle();
}

#[test]
fn two_equal_replicas_make_one_master() {
    let mut cluster = Cluster::formed(3, 2, |_| {});
    cluster.settle();
    cluster.run_ms(3000);
    cluster.kill(2);
    cluster.run_ms(12_000);
    let masters = [5, 8]
        .into_iter()
        .filter(|&host| cluster.node(host).view().is_master())
        .count();
    assert_eq!(masters, 1, "{}", cluster.log());
    assert_eq!(
        cluster.count(|fact| matches!(fact, Fact::ElectionWon { .. })),
        1
    );
}

#[test]
fn a_replica_with_old_data_does_not_ask_for_votes() {
    let mut cluster = Cluster::formed(3, 1, |config| config.cluster_replica_validity_factor = 1);
    cluster.settle();
    // The replica does not hear from its master for 20 s. The limit is 12 s: the node-timeout (2 s)
    // and the ping period of the replication (10 s).
    cluster.cut(&[0], &[3]);
    cluster.run_ms(20_000);
    cluster.kill(0);
    cluster.run_ms(15_000);
    assert!(winners(&cluster).is_empty(), "{}", cluster.log());
}

#[test]
fn nobody_votes_twice_in_one_epoch() {
    let mut cluster = Cluster::formed(5, 2, |_| {});
    cluster.settle();
    cluster.kill(0);
    cluster.kill(1);
    cluster.run_ms(15_000);
    let mut votes: Vec<(usize, u64)> = (cluster.facts.iter())
        .filter_map(|(_, host, fact)| match fact {
            Fact::VoteGranted { epoch, .. } => Some((*host, *epoch)),
            _ => None,
        })
        .collect();
    let given = votes.len();
    votes.sort_unstable();
    votes.dedup();
    assert_eq!(votes.len(), given);
    assert_eq!(winners(&cluster).len(), 2, "{}", cluster.log());
    let unexpected = |fact: &Fact| match fact {
        Fact::VoteRefused { why, .. } => **why == VoteRefusal::MasterUnknown,
        _ => false,
    };
    assert_eq!(cluster.count(unexpected), 0);
}

#[test]
fn a_manual_failover_swaps_the_roles_with_a_partial_resync() {
    let mut cluster = Cluster::formed(3, 1, |_| {});
    cluster.settle();
    cluster.run_ms(2000);
    assert_eq!(cluster.command(3, "CLUSTER FAILOVER"), Reply::OK);
    cluster.run_until(1000, "node 3 is master", |cluster| {
        cluster.node(3).view().is_master()
    });
    cluster.run_ms(3000);
    let view = cluster.node(0).view();
    assert_eq!((view.is_master(), view.master_id()), (false, Some(id(3))));
    assert!(view.master_link_up(), "{}", cluster.log());
    let partial = |fact: &Fact| matches!(fact, Fact::PartialResyncDone { .. });
    assert!(
        cluster.facts_of(0).any(|(_, fact)| partial(fact)),
        "{}",
        cluster.log()
    );
}

#[test]
fn a_takeover_needs_no_votes() {
    let mut cluster = Cluster::formed(3, 1, |_| {});
    cluster.settle();
    cluster.kill(1);
    cluster.kill(2);
    assert_eq!(cluster.command(4, "CLUSTER FAILOVER TAKEOVER"), Reply::OK);
    cluster.run_ms(500);
    let taken = |fact: &Fact| {
        matches!(
            fact,
            Fact::ElectionWon {
                how: FailoverKind::Takeover,
                votes: 0,
                ..
            }
        )
    };
    assert_eq!(cluster.count(taken), 1);
    assert_eq!(
        cluster.node(0).view().owner(6000),
        Some(id(4)),
        "{}",
        cluster.log()
    );
}

#[test]
fn redis_7_0_counts_old_votes_again_after_a_role_change() {
    // redis-8752: the third failover needs no votes and no new epoch.
    let mut cluster = Cluster::formed(3, 1, |config| config.cluster_node_timeout_ms = 5000);
    cluster.settle();
    cluster.command(3, "CLUSTER FAILOVER");
    cluster.run_ms(3000);
    cluster.command(0, "CLUSTER FAILOVER");
    cluster.run_ms(3000);
    let epochs_before = cluster.node(0).view().current_epoch();
    cluster.command(3, "CLUSTER FAILOVER");
    cluster.run_ms(1500);
    let starts = cluster.count(|fact| matches!(fact, Fact::ElectionStarted { .. }));
    let wins = winners(&cluster).len();
    assert_eq!((starts, wins), (2, 3), "{}", cluster.log());
    assert_eq!(
        cluster.node(0).view().current_epoch(),
        epochs_before,
        "{}",
        cluster.log()
    );
}

#[test]
fn an_orphaned_master_gets_a_spare_replica() {
    let mut cluster = Cluster::formed(3, 2, |_| {});
    cluster.settle();
    cluster.kill(3);
    cluster.kill(6);
    cluster.run_ms(20_000);
    let followers = [4, 5, 7, 8]
        .into_iter()
        .filter(|&host| cluster.node(host).view().master_id() == Some(id(0)));
    assert_eq!(followers.count(), 1, "{}", cluster.log());
}

#[test]
fn a_replica_of_another_shard_announces_its_old_offset_in_older_engines() {
    for &engine in Engine::ALL {
        let mut cluster = Cluster::formed(3, 1, |config| config.engine = engine);
        cluster.settle();
        cluster.run_ms(2500);
        assert_eq!(cluster.command(0, "SET k596 1"), Reply::OK);
        cluster.run_ms(100);
        cluster.kill(1);
        let order = format!("CLUSTER REPLICATE {}", id(1));
        assert_eq!(cluster.command(3, &order), Reply::OK);
        let reply = format!("{:?}", cluster.command(3, "INFO replication"));
        let forgets = engine.has(Quirk::ForgetsOldOffset);
        assert_eq!(
            reply.contains("slave_repl_offset:0"),
            forgets,
            "{engine:?}: {reply}"
        );
    }
}

/// Seen on Valkey 9.0.0, 9.1.0 and 9.1.2.
#[test]
fn a_replica_crashes_if_its_new_master_was_just_reset() {
    for (engine, crashes) in [(Engine::Valkey81, false), (Engine::Valkey91, true)] {
        let mut cluster = Cluster::formed(1, 2, |config| config.engine = engine);
        cluster.settle();
        cluster.run_ms(2500);
        cluster.command(0, "SET key value");
        cluster.run_ms(1500);
        cluster.kill(0);
        cluster.command(2, "CLUSTER RESET");
        cluster.run_ms(500);
        cluster.command(1, &format!("CLUSTER REPLICATE {}", id(2)));
        cluster.run_ms(1500);
        let crashed = cluster.count(|fact| fact.crash().is_some());
        assert_eq!(crashed, usize::from(crashes), "{engine:?}");
    }
}
