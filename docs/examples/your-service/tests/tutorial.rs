//! The Rust tests of the manual and of the README. A test of the manual compares them.

use std::error::Error;
use std::time::Duration;

use proptest::prelude::*;
use redis::Commands;
use redis::cluster::ClusterClient;
use redrill::{Drill, NewDrill, NewStep, ProgramCluster};

mod shop {
    pub fn run(url: &str) -> redis::RedisResult<()> {
        let client = redis::cluster::ClusterClient::new([url])?;
        let mut redis = client.get_connection()?;
        loop {
            if let Err(error) = redis::cmd("INCR").arg("orders").exec(&mut redis) {
                eprintln!("order not counted: {error}");
                redis = client.get_connection().unwrap_or(redis);
            }
            std::thread::sleep(std::time::Duration::from_millis(50));
        }
    }
}

mod first_shop {
    pub fn run(url: &str) -> redis::RedisResult<()> {
        let client = redis::cluster::ClusterClient::new([url])?;
        let mut redis = client.get_connection()?;
        loop {
            if let Err(error) = redis::cmd("INCR").arg("orders").exec(&mut redis) {
                eprintln!("order not counted: {error}");
            }
            std::thread::sleep(std::time::Duration::from_millis(50));
        }
    }
}

#[test]
fn the_shop_survives_a_killed_master() -> Result<(), Box<dyn Error>> {
    let drill = Drill::from_file("cluster.toml")?
        .set("expect.write-gap=max < 6s")?
        .program("shop", |cluster| shop::run(cluster.url()))
        .endless()
        .script(|cluster| {
            cluster.crash("master-of:key:orders")?;
            cluster.wait_for_failover()?;
            cluster.advance(Duration::from_secs(5));
            Ok(())
        });
    drill.seeds(0..5).run()?.assert_valid();
    Ok(())
}

#[test]
fn the_first_shop_stays_with_the_killed_master() {
    let keys = "duration = '10s'\nconfig.cluster-node-timeout = 2000\nexpect.write-gap = 'max < 6s'\nstep = [{ at = '1s', crash = 'm1' }]";
    let drill = Drill::parse(keys)
        .unwrap()
        .program("shop", |cluster| first_shop::run(cluster.url()))
        .endless();
    let outcome = drill.run().unwrap().to_string();
    assert!(outcome.contains("least 34."), "{outcome}");
    assert!(
        outcome.contains("shop could not write for at least 34 s"),
        "{outcome}"
    );
    assert!(outcome.contains("the dead m1"), "{outcome}");
    assert!(!outcome.contains("redrill tune"), "{outcome}");
    assert!(!outcome.contains("may-stop"), "{outcome}");
}

#[test]
fn a_master_that_was_cut_off_returns_as_a_replica() -> Result<(), Box<dyn Error>> {
    let drill = Drill::from_file("cluster.toml")?.script(|cluster| {
        let old = cluster.master_of("orders");
        let partition = cluster.cut(&old)?;
        cluster.wait_for_failover()?;
        assert!(cluster.node("m2").view_of(&old).is_failed());
        partition.heal()?;
        cluster.advance(Duration::from_secs(5));
        assert!(cluster.node(&old).is_replica());
        Ok(())
    });
    drill.seeds(0..50).run()?.assert_valid();
    Ok(())
}

#[should_panic = "script failed"]
#[test]
fn a_killed_master_is_replaced_within_4_s() {
    let drill = Drill::from_file("cluster.toml").unwrap().script(|cluster| {
        let crashed_at = cluster.now();
        cluster.crash("m1")?;
        let time = cluster.wait_for_failover()?.promoted_at - crashed_at;
        assert!(time < Duration::from_secs(4), "it took {time:?}");
        Ok(())
    });
    drill.seeds(0..20).run().unwrap().assert_valid();
}

#[test]
fn checkout_works_again_after_a_crash() -> Result<(), Box<dyn Error>> {
    let drill = Drill::from_file("cluster.toml")?.client("shop", |cluster| async move {
        let mut redis = cluster.redis_client().await?;
        while !cluster.is_over() {
            let order = redis::cmd("INCR").arg("orders").to_owned();
            order.exec_async(&mut redis).await?;
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        Ok::<(), redis::RedisError>(())
    });
    let drill = drill.script(|cluster| {
        cluster.advance(Duration::from_secs(1));
        cluster.crash("master-of:key:orders")?;
        let new = cluster.wait_for_failover()?.new_master;
        let before = cluster.command(&new, "GET orders")?;
        cluster.advance(Duration::from_secs(10));
        assert_ne!(cluster.command(&new, "GET orders")?, before);
        Ok(())
    });
    drill.seeds(0..5).run()?.assert_valid();
    Ok(())
}

#[test]
fn a_killed_master_is_replaced_in_time() -> Result<(), Box<dyn Error>> {
    let drill = Drill::from_library("kill-master")?.set("config.cluster-node-timeout=2000")?;
    drill.seeds(0..50).run()?.assert_valid();
    Ok(())
}

#[test]
fn a_short_partition_loses_no_write() -> Result<(), Box<dyn Error>> {
    let partition = NewStep::new("partition", ["m1", "rest"]).at("1s");
    let drill = NewDrill::new()
        .set("config.cluster-node-timeout", 5000)
        .set("expect.lost-acked-writes", "max == 0")
        .step(partition.set("for", Duration::from_secs(1)));
    drill.build()?.seeds(0..5).run()?.assert_valid();
    Ok(())
}

#[test]
fn a_killed_master_is_replaced() -> Result<(), Box<dyn Error>> {
    let drill = Drill::parse("config.cluster-node-timeout = 2000")?.script(|cluster| {
        cluster.crash("m1")?;
        assert_eq!(cluster.wait_for_failover()?.new_master, "r1");
        Ok(())
    });
    drill.seeds(0..20).run()?.assert_valid();
    Ok(())
}

fn shop(cluster: ProgramCluster) -> redis::RedisResult<()> {
    let client = ClusterClient::new(cluster.urls())?;
    let mut redis = client.get_connection()?;
    let () = redis.set("stock", 1000)?;
    let mut confirmed = Vec::new();
    for order in (0_u32..).take_while(|_| !cluster.is_over()) {
        match redis.sadd("orders", order) {
            Ok(()) => confirmed.push(order),
            Err(_) => redis = client.get_connection().unwrap_or(redis),
        }
        std::thread::sleep(Duration::from_millis(50));
    }
    let stored: Vec<u32> = redis.smembers("orders")?;
    confirmed.retain(|order| !stored.contains(order));
    cluster.hand_over(&confirmed);
    Ok(())
}

#[test]
fn each_confirmed_order_is_in_the_store() -> Result<(), Box<dyn Error>> {
    let drill = Drill::parse("config.cluster-node-timeout = 2000")?;
    let drill = drill.program("shop", shop).script(|cluster| {
        cluster.advance(Duration::from_secs(1));
        cluster.crash("master-of:key:orders")?;
        cluster.wait_for_failover()?;
        cluster.advance(Duration::from_secs(3));
        Ok(())
    });
    let outcome = drill.seeds(0..3).run()?;
    for (seed, missing) in outcome.assert_valid().values::<Vec<u32>>("shop")? {
        assert!(missing.is_empty(), "seed {seed} has lost {missing:?}");
    }
    Ok(())
}

#[derive(Clone, Debug)]
struct Fault {
    action: &'static str,
    node: &'static str,
    lasts_ms: u64,
}

fn faults() -> impl Strategy<Value = Vec<Fault>> {
    let action = prop::sample::select(vec!["stall", "cut", "crash"]);
    let node = prop::sample::select(vec!["m1", "r1", "m2"]);
    let fault = (action, node, 0..6000_u64).prop_map(|(action, node, lasts_ms)| Fault {
        action,
        node,
        lasts_ms,
    });
    prop::collection::vec(fault, 1..6)
}

fn assert_order_survives(drill: Drill, faults: Vec<Fault>) {
    let drill = drill.script(move |cluster| {
        cluster.command("m1", "SET orders 1")?;
        cluster.advance(Duration::from_secs(1));
        for fault in &faults {
            let step = cluster.step(format!("{} = '{}'", fault.action, fault.node))?;
            cluster.advance(Duration::from_millis(fault.lasts_ms));
            step.allow_outage().heal()?;
            cluster.wait_until_healthy()?;
        }
        let master = cluster.master_of("orders");
        assert_eq!(cluster.command(&master, "GET orders")?, "1");
        Ok(())
    });
    drill.run().unwrap().assert_valid();
}

fn seeded() -> ProptestConfig {
    ProptestConfig {
        rng_seed: prop::test_runner::RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::with_cases(100)
    }
}

#[test]
fn without_persistence_the_faults_shrink_to_a_quick_restart_of_a_master() {
    let result = prop::test_runner::TestRunner::new(seeded()).run(&faults(), |faults| {
        assert_order_survives(Drill::from_file("cluster.toml")?, faults);
        Ok(())
    });
    let Err(prop::test_runner::TestError::Fail(_, smallest)) = result else {
        panic!("{result:?}");
    };
    let wanted = r#"[Fault { action: "crash", node: "m2", lasts_ms: 0 }]"#;
    assert_eq!(format!("{smallest:?}"), wanted);
}

proptest! {
    #![proptest_config(seeded())]
    #[test]
    fn an_order_survives_any_faults(faults in faults()) {
        let drill = Drill::from_file("cluster.toml")?;
        assert_order_survives(drill.set("config.appendonly=yes")?, faults);
    }
}
