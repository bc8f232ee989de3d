//! Tests the commands of `DEBUG` that inject faults or help to find them.

use super::channels::{link, publish_from};
use super::*;

#[test]
fn a_digest_is_the_same_as_that_of_a_real_server() {
    let mut lone = serving();
    lone.check(&[("DEBUG DIGEST", "0000000000000000000000000000000000000000")]);
    for line in [
        "SET s v",
        "SET i 42",
        "SET neg -1",
        "RPUSH l a b 3",
        "SADD u a b c",
        "SADD ui 1 2 3",
        "ZADD z 1 a 2.5 b -inf c 1e20 d 0.1 e",
        "HSET h f v g w",
        "SET e v EX 1000",
    ] {
        lone.ask(line);
    }
    lone.check(&[
        ("DEBUG DIGEST", "8caaa469fa2caf4de2d2b5e095d5a626fffbea47"),
        (
            "DEBUG DIGEST-VALUE z e nope",
            "[755e04781ab95158297efb8f31e0e8337e8b0ae4, \
             311b17018163335616e089f6b951c82c477335ac, \
             0000000000000000000000000000000000000000]",
        ),
    ]);
}

#[test]
fn populate_creates_keys_only_on_this_node() {
    let mut lone = serving();
    lone.attach_replica();
    lone.check(&[
        ("SET p:1 mine", "OK"),
        ("DEBUG POPULATE 3 p 9", "OK"),
        ("GET p:0", r#""value:0\0\0""#),
        ("GET p:1", r#""mine""#),
        ("DEBUG POPULATE 2", "OK"),
        ("GET key:1", r#""value:1""#),
        ("DBSIZE", "5"),
    ]);
    assert!(lone.feeds("DEBUG POPULATE 9 q").is_empty());
}

#[test]
fn a_paused_cron_expires_no_keys() {
    let mut lone = serving();
    lone.check(&[("SET k v PX 10", "OK"), ("DEBUG PAUSE-CRON 1", "OK")]);
    lone.pass_ms(1000);
    lone.cron();
    lone.check(&[("DBSIZE", "1"), ("DEBUG PAUSE-CRON 0", "OK")]);
    lone.cron();
    lone.check(&[("DBSIZE", "0")]);
}

#[test]
fn bus_packets_of_a_filtered_type_are_dropped() {
    let mut lone = serving();
    let peer = lone.know(2, NodeFlags::MASTER);
    lone.ask_as(BOB, "SUBSCRIBE c");
    let mut hears = |filter: &str| {
        lone.check(&[(&format!("DEBUG DROP-CLUSTER-PACKET-FILTER {filter}"), "OK")]);
        lone.actions.clear();
        publish_from(&mut lone, peer, "c", false);
        !lone.said_to(BOB).is_empty()
    };
    assert!(hears("0"));
    assert!(!hears("4"));
    assert!(hears("-1"));
}

#[test]
fn the_bus_links_to_a_peer_can_be_closed() {
    let mut lone = serving();
    let peer = lone.know(2, NodeFlags::MASTER);
    let id = NodeId([2; 20]);
    link(&mut lone, peer, 100);
    let closed = |lone: &Lone| {
        let is_close = |action: &&Action| matches!(action, Action::CloseLink { .. });
        lone.actions.iter().filter(is_close).count()
    };
    for (direction, count) in [("from", 0), ("to", 1), ("all", 0)] {
        let line = format!("DEBUG CLUSTERLINK KILL {direction} {id}");
        assert_eq!(lone.ask(&line), "OK");
        assert_eq!(closed(&lone), count, "{direction}");
    }
    lone.check(&[
        (
            "DEBUG CLUSTERLINK KILL to nobody",
            "-ERR Unknown node nobody",
        ),
        (
            &format!("DEBUG CLUSTERLINK KILL back {id}"),
            "-ERR Unknown direction back",
        ),
    ]);
}
