//! Clients use the cluster of `redrill serve` while a master dies. Needs `redis-cli`.

#![allow(clippy::unwrap_used, clippy::panic)]

use std::process::Command;

#[path = "support/served.rs"]
mod served;

use serde_json::{Value, json};
use served::{KILL, Served};

#[test]
fn redis_cli_is_refused_by_a_dead_master_and_served_by_its_replica() {
    let served = Served::start("[config]\ncluster-node-timeout = 1000", &[]);
    // `foo` belongs to the last master.
    let set = || {
        let client = Command::new("redis-cli")
            .args(["-c", "-p", served.port(), "SET", "foo", "bar"])
            .output();
        String::from_utf8(client.unwrap().stdout).unwrap()
    };
    assert_eq!(set(), "OK\n");
    assert_eq!(served.post("/steps", r#"{"crash": "m3"}"#).0, 200);
    assert_ne!(set(), "OK\n");
    assert_eq!(
        served.wait("event = 'failover'")["nodes"],
        json!(["r3", "m3"])
    );
    assert_eq!(set(), "OK\n");
    let (exit, summary) = served.stop();
    assert_eq!(exit, 0, "{summary}");
}

#[test]
fn the_steps_of_a_drill_can_wait_for_a_request() {
    let served = Served::start(KILL, &["--manual", "--speed", "5"]);
    let (code, error) = served.post("/steps", "crsh = \"m1\"");
    assert!(
        code == 400 && error.contains("did you mean `crash`?"),
        "{error}"
    );
    assert_eq!(served.post("/steps", "").0, 200);
    let (code, error) = served.post("/steps", "");
    assert!(code == 400 && error.contains("no further step"), "{error}");
    served.wait("event = 'failover'");
    let (_, summary) = served.stop();
    assert_eq!(
        summary["runs"][0]["failovers"][0]["promoted"], "r1",
        "{summary}"
    );
}

#[test]
fn a_request_that_cannot_be_answered_says_why() {
    let served = Served::start(KILL, &["--manual"]);
    for (wanted, code, why) in [
        ("", 400, "say what to wait for"),
        ("event = 'failovr'", 400, "`failover`"),
        ("event = 'fail'\nnode = 'm9'", 400, "no node `m9`"),
        ("event = 'fail'\ntimeout = 'soon'", 400, "must be a time"),
        (
            "event = 'healthy'\nafter = 99999\ntimeout = '1ms'",
            408,
            "the cluster is healthy",
        ),
    ] {
        let answer = served.post("/wait", wanted);
        assert!(answer.0 == code && answer.1.contains(why), "{answer:?}");
    }
}

#[test]
fn the_written_drill_repeats_the_steps_of_requests() {
    let drill =
        "step = [{ at = '1h', crash = 'm1' }]\nworkload.clients = { count = 1, rate = '5/s' }";
    let served = Served::start(
        drill,
        &["--speed", "10", "--set", "config.cluster-node-timeout=1000"],
    );
    let step = |text| assert_eq!(served.post("/steps", text).0, 200, "{text}");
    step(r#"{"clock": {"node": "r1", "jump": "+1ms"}}"#);
    step("cut = 'one:master'\nfor = '5s'");
    served.wait("event = 'healthy'");
    let failover = served.wait("event = 'failover'\ntimeout = '0s'");
    let (promoted, old) = (&failover["nodes"][0], &failover["nodes"][1]);
    step("after = 'election won'\ncrash = 'all'");
    let nodes: Vec<Value> = serde_json::from_str(&served.get("/nodes")).unwrap();
    let node = nodes.iter().find(|node| node["name"] == *old).unwrap();
    assert_eq!(
        [&node["role"], &node["replica_of"]],
        [&json!("replica"), promoted]
    );

    let text = served.get("/drill");
    assert!(
        text.contains(&format!("cut = {old}")) && !text.contains("crash"),
        "{text}"
    );
    let again = redrill::Drill::parse(&text).unwrap().run().unwrap();
    assert_eq!(
        json!(again.summary)["runs"][0]["failovers"][0]["promoted"],
        *promoted
    );
}
