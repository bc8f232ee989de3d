//! Clients use the cluster of `redrill serve` while a master dies. Needs `redis-cli`.

use std::io::BufRead;
use std::process::Command;
use std::time::UNIX_EPOCH;

use crate::support::installed::needs;
use crate::support::served::{KILL, Served};
use serde_json::{Value, json};

#[test]
fn redis_cli_is_refused_by_a_dead_master_and_served_by_its_replica() {
    needs!(RedisCli);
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
fn a_port_that_is_taken_ends_the_command_with_an_error() {
    let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let port = taken.local_addr().unwrap().port().to_string();
    let folder = tempfile::tempdir().unwrap();
    let arguments = ["serve", "kill-master", "--port", "0", "--control", &port];
    let done = crate::support::redrill(folder.path(), &arguments);
    let wanted = format!("cannot listen on port {port}");
    assert!(done.code != 0 && done.err.contains(&wanted), "{}", done.err);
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

#[test]
fn a_worker_that_has_left_takes_no_job() {
    let served = Served::start("", &[]);
    let worker = served.send("BLPOP {b}jobs 0");
    while !served.ask("INFO clients").contains("blocked_clients:1") {}
    drop(worker);
    let has_left = || served.ask("INFO clients").contains("blocked_clients:0");
    assert!((0..1000).any(|_| has_left()));
    assert_eq!(served.ask("RPUSH {b}jobs a\nLLEN {b}jobs"), ":1\r\n:1\r\n");
    let (exit, summary) = served.stop();
    let operations = &summary["runs"][0]["operations"];
    assert_eq!((exit, &operations["ok"]), (0, &json!(2)), "{summary}");
    assert_eq!(operations["total"], 2);
}

#[test]
fn only_a_write_with_a_reply_and_a_satisfied_wait_can_be_lost() {
    let served = Served::start("config.cluster-node-timeout = 2000", &["--speed", "4"]);
    let step = |text| assert_eq!(served.post("/steps", text).0, 200, "{text}");
    step("cut = 'r1'\nport = 'client'");
    assert_eq!(served.ask("SET {b}acknowledged 1"), "+OK\r\n");
    let mut replies = served.send("SET {b}waited 1\nWAIT 1 10").lines();
    assert_eq!(replies.nth(1).unwrap().unwrap(), ":0");
    step("stall = 'm1'");
    drop(served.send("SET {b}left 1"));
    assert_eq!(served.post("/heal", "step = 2").0, 200);
    while served.ask("EXISTS {b}left") != ":1\r\n" {}
    step("crash = 'm1'");
    served.wait("event = 'failover'");
    let (_, summary) = served.stop();
    assert_eq!(summary["runs"][0]["lost_acked_writes"], 1, "{summary}");
}

#[test]
fn the_nodes_have_the_date_of_this_machine() {
    let served = Served::start("", &[]);
    let now_s = || UNIX_EPOCH.elapsed().unwrap().as_secs();
    let time = served.ask("TIME");
    let node_s: u64 = time.lines().nth(2).unwrap().parse().unwrap();
    // A busy machine makes the simulation late, but nothing makes it early.
    assert!((now_s() - 600..=now_s() + 1).contains(&node_s), "{time}");
}

#[test]
fn a_fault_ends_on_request_and_the_written_drill_says_when() {
    let served = Served::start("", &[]);
    served.post("/steps", "crash = 'r1'\nrestart-after = '1h'");
    assert_eq!(served.post("/heal", "step = 1").1, "{\"ended\":[1]}\n");
    served.wait("event = 'start'\nnode = 'r1'");
    let text = served.get("/drill");
    assert!(
        !text.contains("1h") && text.matches("for = ").count() == 1,
        "{text}"
    );
    assert_eq!(served.post("/heal", "step = 2").1, "step 2 has not run\n");
    served.post("/steps", "stall = 'r3'\nfor = '1h'");
    let (code, why) = served.post("/heal", "step = 2");
    assert!(code == 409 && why.contains("DEBUG SLEEP"), "{why}");
}

#[test]
fn a_web_page_cannot_control_the_drill() {
    let served = Served::start("", &[]);
    for (headers, code) in [
        ("Host: 127.0.0.1:1\r\nOrigin: https://example.com", 403),
        ("Host: localhost\r\nOrigin: null", 403),
        ("Host: example.com:80", 403),
        ("Host: localhost.example.com", 403),
        ("Host: [::1]:8000", 200),
        ("Host: LOCALHOST:8000", 200),
    ] {
        let answer = served.request("POST", "/heal", headers, "");
        assert_eq!(answer.0, code, "{headers}: {}", answer.1);
    }
}

#[test]
fn only_who_knows_the_whole_control_url_can_get_at_a_password() {
    let drill = "[config]\nrequirepass = 'S3cret'\nmasterauth = 'S3cret'";
    let mut served = Served::start(drill, &[]);
    let token_path = std::mem::take(&mut served.token_path);
    let steps = [
        "run = 'CONFIG SET requirepass mine'\non = 'm1'",
        "session = 'CONFIG GET masterauth'\non = 'm1'",
        "poll = 'CONFIG GET masterauth'\nuntil = 'S3'\non = 'm1'",
        "edit-config = 'appendonly yes'\non = 'm1'",
    ];
    for step in steps {
        let (code, why) = served.post("/steps", step);
        assert_eq!(code, 403, "{step}: {why}");
    }
    let wrong_token = format!("/{}/login", "0".repeat(32));
    for path in [
        "/",
        "/nodes",
        "/events",
        "/drill",
        "/password",
        "/login",
        &wrong_token,
    ] {
        assert!(!served.get(path).contains("S3cret"), "{path}");
    }
    assert_eq!(served.post("/steps", "crash = 'r1'").0, 200);

    served.token_path = token_path;
    assert_eq!(served.get("/password"), "\"S3cret\"\n");
    assert!(served.get("/login").contains("S3cret"));
    assert!(served.get("").contains("time_ms"));
    assert_eq!(served.post("/steps", steps[1]).0, 200);
}
