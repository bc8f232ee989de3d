//! Properties of what a node decides alone: which writes it accepts, what `WAIT` answers, which replica takes over first,
//! and which replica moves to another shard. The checkers of a run do not repeat these decisions.

#![allow(
    clippy::expect_used,
    clippy::panic,
    clippy::wildcard_enum_match_arm,
    unreachable_pub,
    reason = "a test names what it looks for and fails loudly"
)]

use crate::support::{Cluster, id};
use proptest::prelude::*;
use proptest::test_runner::{Config, RngAlgorithm, RngSeed};
use redrill_node::{Fact, Reply};

const MASTERS: usize = 3;

/// Each case simulates a minute of a cluster, and only `PROPTEST_RNG_SEED` chooses other cases.
fn config() -> Config {
    Config {
        cases: 12,
        rng_algorithm: RngAlgorithm::ChaCha,
        rng_seed: match Config::default().rng_seed {
            RngSeed::Random => RngSeed::Fixed(1),
            chosen @ RngSeed::Fixed(_) => chosen,
        },
        failure_persistence: None,
        ..Config::default()
    }
}

/// The hosts of the replicas of the first master.
fn replicas(count: usize) -> impl Iterator<Item = usize> {
    (1..=count).map(|nth| nth * MASTERS)
}

/// How many replicas of each master run, according to themselves.
fn spread(cluster: &Cluster, hosts: usize) -> Vec<usize> {
    let running = |host: &usize| cluster.is_up(*host);
    let of = |master: usize| {
        let hosts = (0..hosts).filter(running);
        let masters = hosts.filter_map(|host| cluster.node(host).view().master_id());
        masters.filter(|it| *it == id(master)).count()
    };
    (0..MASTERS).map(of).collect()
}

proptest! {
    #![proptest_config(config())]

    /// The slot of the key `b` belongs to the first master.
    #[test]
    fn a_master_accepts_writes_as_long_as_enough_replicas_answer(wanted in 0..=2_u16, lost in 0..=2_usize) {
        let mut cluster = Cluster::formed(MASTERS, 2, |config| {
            config.min_replicas_to_write = wanted;
            config.cluster_allow_replica_migration = false;
        });
        cluster.settle();
        replicas(lost).for_each(|host| cluster.kill(host));
        cluster.run_ms(15_000);
        let is_accepted = cluster.command(0, "SET b 1") == Reply::OK;
        prop_assert_eq!(is_accepted, 2 - lost >= usize::from(wanted), "{}", cluster.log());
    }

    #[test]
    fn wait_counts_the_replicas_that_have_the_write(lost in 0..=2_usize) {
        let mut cluster = Cluster::formed(MASTERS, 2, |_| {});
        cluster.settle();
        cluster.command(0, "SET b 1");
        cluster.run_ms(2000);
        replicas(lost).for_each(|host| cluster.kill(host));
        cluster.run_ms(2000);
        let replies = cluster.commands(0, &["SET b 2", "WAIT 2 500"]);
        prop_assert_eq!(replies.len(), 1, "WAIT answers later");
        cluster.run_ms(1500);
        let answered = cluster.facts_of(0).filter_map(|(_, fact)| match fact {
            Fact::WaitAnswered { replicas, .. } => Some(usize::from(*replicas)),
            _ => None,
        });
        prop_assert_eq!(answered.last(), Some(2 - lost), "{}", cluster.log());
    }

    /// It may have been replaced, and has to hear of that first.
    #[test]
    fn a_master_serves_a_node_timeout_after_its_minority_has_ended(cut_ms in 4000..12_000_u64) {
        let mut cluster = Cluster::formed(MASTERS, 1, |config| {
            config.cluster_node_timeout_ms = 2000;
            config.cluster_require_full_coverage = false;
        });
        cluster.settle();
        cluster.cut(&[0, 3], &[1, 2, 4, 5]);
        cluster.run_ms(cut_ms);
        cluster.heal();
        // The last cron in the minority ran up to 100 ms before.
        cluster.run_ms(1890);
        prop_assert!(!cluster.node(0).view().state_ok(), "{}", cluster.log());
        cluster.run_ms(10_000);
        prop_assert!(cluster.node(0).view().state_ok(), "{}", cluster.log());
    }

    /// One of two replicas is cut off from its master while that one writes, and then the master fails.
    #[test]
    fn the_replica_with_the_newest_data_takes_over(behind in 1..=2_usize, writes in 1..20_usize) {
        let mut cluster = Cluster::formed(MASTERS, 2, |_| {});
        cluster.settle();
        cluster.command(0, "SET b 1");
        cluster.run_ms(2000);
        let hosts: Vec<usize> = replicas(2).collect();
        cluster.cut(&[0], &[hosts[behind - 1]]);
        for _ in 0..writes {
            cluster.command(0, "SET b 2");
        }
        cluster.run_ms(500);
        cluster.kill(0);
        cluster.heal();
        cluster.run_ms(30_000);
        let winner = hosts.iter().find(|host| cluster.node(**host).view().is_master());
        prop_assert_eq!(winner, Some(&hosts[2 - behind]), "{}", cluster.log());
    }

    /// A replica moves only to a master that has none, and only from a shard that keeps more than the barrier.
    #[test]
    fn replicas_move_only_to_shards_without_one(lost in 0..=2_usize, barrier in 0..=2_u16) {
        let mut cluster = Cluster::formed(MASTERS, 2, |config| config.cluster_migration_barrier = barrier);
        cluster.settle();
        replicas(lost).for_each(|host| cluster.kill(host));
        cluster.run_ms(40_000);
        let mut shards = spread(&cluster, 3 * MASTERS);
        let first = shards.remove(0);
        shards.sort_unstable();
        let moves = lost == 2 && barrier < 2;
        let wanted = if moves { (1, vec![1, 2]) } else { (2 - lost, vec![2, 2]) };
        prop_assert_eq!((first, shards), wanted, "{}", cluster.log());
    }
}
