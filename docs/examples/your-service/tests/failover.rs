//! Runs the shop next to a simulated cluster while a master dies.

use std::error::Error;
use std::time::{Duration, UNIX_EPOCH};

use redrill::{Cluster, Drill, Outcome};
use tokio::time::{sleep, timeout};

/// Customers order one after the other until the drill ends. Then every confirmed order must be there.
macro_rules! shop {
    ($checkout:path) => {
        |cluster: Cluster| async move {
            let mut redis = cluster.redis_client().await?;
            let mut confirmed = Vec::new();
            for order in 0.. {
                if cluster.is_over() {
                    break;
                }
                if $checkout(&mut redis, order).await.is_ok() {
                    confirmed.push(order);
                }
                sleep(Duration::from_millis(20)).await;
            }
            for order in confirmed {
                let is_stored = your_service::is_stored(&mut redis, order).await?;
                assert!(
                    is_stored,
                    "order {order} was confirmed, but it is not stored"
                );
            }
            Ok::<(), redis::RedisError>(())
        }
    };
}

fn seeds() -> std::ops::Range<u64> {
    0..std::env::var("SEEDS").map_or(5, |seeds| seeds.parse().unwrap_or(5))
}

/// Without a client of your own, fifty runs take a few seconds.
#[test]
fn a_killed_master_is_replaced_in_time() -> Result<(), Box<dyn Error>> {
    let drill = Drill::from_file("drills/kill-master.toml")?;
    drill.seeds(0..50).run()?.assert_valid();
    Ok(())
}

#[test]
fn checkout_survives_a_failover() -> Result<(), Box<dyn Error>> {
    let drill = Drill::from_file("drills/kill-master.toml")?;
    let drill = drill.client("shop", shop!(your_service::checkout));
    drill.seeds(seeds()).run()?.assert_valid();
    Ok(())
}

#[test]
fn hasty_checkout_works_as_long_as_no_master_dies() -> Result<(), Box<dyn Error>> {
    let drill = Drill::parse("duration = \"10s\"")?;
    let drill = drill.client("shop", shop!(your_service::hasty_checkout));
    drill.run()?.assert_valid();
    Ok(())
}

/// Remove the last lines to see what redrill prints when it finds a bug.
#[test]
fn hasty_checkout_loses_orders_in_a_failover() -> Result<(), Box<dyn Error>> {
    let drill = Drill::from_file("drills/kill-master.toml")?;
    let drill = drill.client("shop", shop!(your_service::hasty_checkout));
    let outcome: Outcome = drill.run()?;
    let found = outcome.to_string();
    assert!(
        found.contains("was confirmed, but it is not stored"),
        "{found}"
    );
    Ok(())
}

#[test]
fn the_same_seeds_give_the_same_runs_on_any_number_of_threads() -> Result<(), Box<dyn Error>> {
    let drill = Drill::from_file("drills/kill-master.toml")?;
    let drill = drill
        .client("shop", shop!(your_service::checkout))
        .seeds(0..2);
    let hashes = |threads| -> Result<Vec<_>, Box<dyn Error>> {
        let runs = drill.clone().jobs(threads).run()?.summary.runs;
        Ok(runs.into_iter().map(|run| run.trace_hash).collect())
    };
    assert_eq!(hashes(1)?, hashes(2)?);
    Ok(())
}

#[test]
fn a_service_with_redis_0_32_reads_its_order_from_the_new_master() -> Result<(), Box<dyn Error>> {
    use redis_0_32::AsyncCommands;
    let drill = Drill::parse(
        "duration = '8s'
         config.cluster-node-timeout = 1000
         step = [{ at = '1s', crash = 'master-of:key:order', expect = 'failover' }]",
    )?;
    let drill = drill.client("shop", |cluster| async move {
        let mut redis = cluster.redis_0_32_client().await?;
        let () = redis.set("order", "paid").await?;
        sleep(Duration::from_secs(6)).await;
        assert_eq!(redis.get::<_, String>("order").await?, "paid");
        Ok::<(), redis_0_32::RedisError>(())
    });
    drill.run()?.assert_valid();
    Ok(())
}

#[test]
fn a_write_that_timed_out_is_not_acknowledged() -> Result<(), Box<dyn Error>> {
    use redis::AsyncCommands;
    let drill = Drill::parse(
        "duration = '4s'
         workload.clients = { count = 0 }
         step = [{ at = '1s', stall = 'master-of:key:order', for = '1s' }]",
    )?;
    let drill = drill.client("shop", |cluster| async move {
        let mut redis = cluster.redis_client().await?;
        sleep(Duration::from_millis(1500)).await;
        let write = redis.set::<_, _, ()>("order", "paid");
        assert!(timeout(Duration::from_millis(100), write).await.is_err());
        sleep(Duration::from_secs(1)).await;
        assert_eq!(redis.get::<_, String>("order").await?, "paid");
        Ok::<(), redis::RedisError>(())
    });
    let run = drill.run()?.summary.runs.remove(0);
    assert_eq!(run.client_errors, [""; 0]);
    let operations = run.measures.ok_or("the run was aborted")?.operations;
    assert_eq!((operations.ok, operations.total), (1, 2));
    Ok(())
}

#[test]
fn a_worker_that_has_left_takes_no_job() -> Result<(), Box<dyn Error>> {
    use redis::AsyncCommands;
    let drill = Drill::parse(
        "duration = '2s'
         config = { requirepass = 'secret', masterauth = 'secret' }",
    )?;
    let drill = drill.client("shop", |cluster| async move {
        let mut worker = cluster.redis_client().await?;
        let job = worker.blpop::<_, ()>("jobs", 0.0);
        assert!(timeout(Duration::from_millis(100), job).await.is_err());
        drop(worker);
        let mut redis = cluster.redis_client().await?;
        let () = redis.rpush("jobs", "pack").await?;
        assert_eq!(redis.llen::<_, u32>("jobs").await?, 1);
        Ok::<(), redis::RedisError>(())
    });
    drill.run()?.assert_valid();
    Ok(())
}

#[test]
fn a_client_knows_the_time_of_the_nodes() -> Result<(), Box<dyn Error>> {
    use redis::AsyncCommands;
    let drill = Drill::parse("duration = '1s'")?.client("shop", |cluster| async move {
        let mut redis = cluster.redis_client().await?;
        let now = cluster.now().duration_since(UNIX_EPOCH)?;
        let () = redis.set("order", "paid").await?;
        let () = redis
            .pexpire_at("order", now.as_millis() as i64 + 1000)
            .await?;
        assert!((980..1000).contains(&redis.pttl::<_, i64>("order").await?));
        Ok::<(), Box<dyn Error>>(())
    });
    drill.run()?.assert_valid();
    Ok(())
}

#[test]
fn the_client_follows_announced_host_names() {
    let text = "duration = '1s'\n[config]\ncluster-announce-hostname = '{node}.redis.example'\n\
                cluster-preferred-endpoint-type = 'hostname'";
    let drill = redrill::Drill::parse(text)
        .unwrap()
        .client("shop", |cluster| async move {
            let mut redis = cluster.redis_client().await?;
            redis::cmd("INCR")
                .arg("orders")
                .exec_async(&mut redis)
                .await
        });
    drill.run().unwrap().assert_valid();
}
