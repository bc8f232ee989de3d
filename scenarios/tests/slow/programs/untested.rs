//! A test that has tested nothing says so.

use std::time::Duration;

use redrill::{Cluster, Drill};
use redrill_reports::expectations::ExpectationOutcome::{Met, NotEnoughData};

use super::{Link, pause};
use crate::one_line;

/// `orders` is on m1, and `cart` is not.
fn killing_m1(limits: &str) -> Drill {
    let start = "config.cluster-node-timeout = 1000\nworkload.clients = []\nstep = [{ at = '2s', crash = 'm1' }]";
    Drill::parse(format!("{start}\n{limits}")).unwrap()
}

/// It asks these nodes in turn.
async fn write(cluster: Cluster, key: &str, nodes: &[usize]) {
    while !cluster.is_over() {
        for node in nodes {
            if Link::to(*node, &cluster)
                .send(&format!("SET {key} 1"))
                .await
                .is_ok()
            {
                break;
            }
        }
        pause(100).await;
    }
}

async fn write_once(cluster: Cluster) {
    Link::to(0, &cluster).send("SET orders 1").await.unwrap();
}

#[test]
fn a_program_whose_work_has_ended_before_the_fault_meets_only_a_limit_for_lost_writes() {
    let limits = "duration = '8s'\nprogram = [{ name = 'shop' }]
        expect.client.shop = { lost-acked-writes = 'max == 0', write-gap = 'max < 6s' }";
    for stays in [false, true] {
        let drill = killing_m1(limits).client("shop", move |cluster| async move {
            write_once(cluster.clone()).await;
            while stays && !cluster.is_over() {
                pause(100).await;
            }
        });
        let outcome = drill.simulate(&|_| ()).unwrap();
        let limits = outcome.summary.all_expectations().iter();
        let outcomes = Vec::from_iter(limits.map(|limit| limit.outcome));
        assert_eq!(outcomes, [Met, NotEnoughData], "{outcome}");
        assert!(
            one_line(&outcome).contains("The faults did not test shop"),
            "{outcome}"
        );
    }
}

#[test]
fn a_fault_of_a_replica_tests_only_a_program_that_uses_its_shard() {
    for (replica, warns) in [("r2", true), ("r1", false)] {
        let text = format!("duration = '3s'\nstep = [{{ at = '1s', crash = '{replica}' }}]");
        let drill = Drill::parse(&text).unwrap();
        let drill = drill.client("shop", |cluster| write(cluster, "orders", &[0]));
        let text = one_line(drill.run().unwrap().assert_valid());
        assert_eq!(text.contains("No fault hit a shard"), warns, "{text}");
    }
}

#[test]
fn a_passing_test_warns_only_if_no_fault_hit_a_shard_of_its_program() {
    for (key, nodes, warns) in [("cart", &[1, 2][..], true), ("orders", &[0, 3], false)] {
        let drill = killing_m1("duration = '8s'\nconfig.cluster-require-full-coverage = 'no'")
            .client("seeds", write_once);
        let drill = drill.client("shop", move |cluster| write(cluster, key, nodes));
        let text = one_line(drill.run().unwrap().assert_valid());
        let warning = format!("a shard that shop uses. Aim one at master-of:key:{key} to");
        assert_eq!(text.contains(&warning), warns, "{text}");
        assert!(!text.contains("did not test"), "{text}");
    }
}

#[test]
fn only_a_program_that_stays_with_the_dead_master_is_called_stuck() {
    for (nodes, is_stuck) in [(&[0][..], true), (&[0, 3], false)] {
        let steps = "step = [{ at = '2s', crash = 'm1' }, { at = '18s', restart = 'm1' }, { at = '22s', run = 'CLUSTER FAILOVER', on = 'm1' }]";
        let drill = Drill::parse(format!("config.cluster-node-timeout = 1000\n{steps}")).unwrap();
        let drill = drill.client("shop", move |cluster| write(cluster, "orders", nodes));
        let outcome = drill.run().unwrap();
        let stuck = outcome.assert_valid().summary.assessment().stuck_program();
        assert_eq!(stuck.is_some(), is_stuck, "{outcome}");
    }
}

#[test]
fn an_error_inside_a_timeout_fails_the_run() {
    let drill = super::drill("").client("shop", |cluster| async {
        let check = async {
            write_once(cluster).await;
            Err::<(), _>("orders are missing")
        };
        tokio::time::timeout(Duration::from_secs(1), check).await
    });
    let outcome = drill.run().unwrap();
    assert!(
        !outcome.passed() && one_line(&outcome).contains("Ok(Err(..))"),
        "{outcome}"
    );
}

#[test]
fn a_reader_meets_no_limit_for_writes_with_the_data_that_it_has_put_there_first() {
    let limits = "duration = '8s'\nprogram = [{ name = 'shop' }]
        expect.client.shop = { read-gap = 'max < 6s', write-gap = 'max < 6s' }";
    let drill = killing_m1(limits).client("shop", |cluster| async move {
        write_once(cluster.clone()).await;
        while !cluster.is_over() {
            if Link::to(0, &cluster).send("GET orders").await.is_err() {
                let _ = Link::to(3, &cluster).send("GET orders").await;
            }
            pause(100).await;
        }
    });
    let outcome = drill.simulate(&|_| ()).unwrap();
    let limits = outcome.summary.all_expectations().iter();
    let outcomes = Vec::from_iter(limits.map(|limit| limit.outcome));
    assert_eq!(outcomes, [Met, NotEnoughData], "{outcome}");
}
