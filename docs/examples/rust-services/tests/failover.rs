//! Each service fails with its bug, passes without it, and repeats from its seed.

use std::time::Duration;

use redrill::{Drill, ProgramCluster};
use services::{Result, heartbeat, orders, prices, quota, sessions};
use tokio::runtime::Runtime;

const CLUSTER: &str = "
config.cluster-node-timeout = 2000
expect = { write-gap = 'max < 8s', repeated-writes = 'count == 0' }
";

type Service = fn(ProgramCluster, bool) -> Result<()>;

fn drill(service: Service, mended: bool, fault: &str) -> Drill {
    let fault = format!("at = '1s'\n{fault}");
    let drill = Drill::parse(CLUSTER)
        .unwrap()
        .program_with("service", mended, service)
        .script(move |cluster| {
            cluster.step(&fault)?;
            cluster.advance(Duration::from_secs(12));
            Ok(())
        });
    drill.seeds(0..20)
}

fn check(service: Service, fault: &str, cause: &str) {
    let [broken, mended] = [false, true].map(|mended| {
        let drill = drill(service, mended, fault);
        let [first, second] = [(); 2].map(|()| drill.run().unwrap());
        assert!(
            first.summary.runs == second.summary.runs,
            "a seed does not repeat"
        );
        first
    });
    println!("{broken}");
    let text = broken.to_string();
    let unwrapped = Vec::from_iter(text.split_whitespace()).join(" ");
    assert!(!broken.passed() && unwrapped.contains(cause));
    mended.assert_valid();
}

#[test]
fn a_sync_worker_must_not_unwrap() {
    check(
        |cluster, mended| heartbeat::run(cluster.url(), mended),
        &format!("crash = 'master-of:key:{}'", heartbeat::KEY),
        "at src/heartbeat.rs:",
    );
}

#[test]
fn an_async_connection_needs_a_timeout() {
    check(
        |cluster, mended| prices::run(cluster.url(), mended),
        &format!("stall = 'master-of:key:{}'", prices::KEY),
        "service still waited for m3",
    );
}

#[test]
fn deadpool_must_send_its_script_to_the_new_master() {
    check(
        |cluster, mended| {
            Runtime::new()?
                .block_on(quota::run(cluster.url(), mended, Duration::from_secs(12)))
                .map(drop)
        },
        &format!("crash = 'master-of:key:{}'", quota::KEY),
        "NOSCRIPT",
    );
}

#[test]
fn bb8_must_not_push_an_order_twice() {
    check(
        |cluster, mended| Runtime::new()?.block_on(orders::run(cluster.url(), mended, 200)),
        "stall = 'master-of:key:orders'\nfor = '1200ms'",
        "twice. `LPUSH {orders}:queue`",
    );
}

#[test]
fn fred_needs_a_reconnect_policy() {
    check(
        |cluster, mended| Runtime::new()?.block_on(sessions::run(cluster.url(), mended)),
        &format!("crash = 'master-of:key:{}'", sessions::KEY),
        "never worked again",
    );
}
