//! Runs `redrill upgrade` as a user does.

#![allow(clippy::unwrap_used, clippy::panic)]

mod support;

use serde_json::Value;
use support::{Done, redrill};

const DRILL: &str = r#"
duration = "10s"
[config]
cluster-node-timeout = 1000
appendonly = "yes"
[workload]
clients = { per-master = 1, rate = "10/s" }
[[step]]
at = "3s"
crash = "m1"
"#;

fn upgrade(drill: &str, arguments: &[&str]) -> Done {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("mine.toml"), drill).unwrap();
    let command = ["upgrade", "mine.toml", "--seeds", "1"];
    redrill(folder.path(), &[&command[..], arguments].concat())
}

/// The text without line breaks.
fn words(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn from_redis_7_4_to_8_8_the_order_matters_and_there_is_no_way_back() {
    let done = upgrade(DRILL, &["--from", "redis-7.4", "--to", "redis-8.8"]);
    assert_eq!((done.code, done.err.as_str()), (0, ""), "{}", done.out);
    let said = words(&done.out);
    for sentence in [
        "mine: from redis-7.4 to redis-8.8",
        "The upgrade Replicas first: safe.",
        "Masters first: not safe. r1, r2, r3 could not load the snapshot of their master.",
        "r1, r2, r3 did not start, because redis-7.4 cannot read the files of redis-8.8.",
        "Known bugs that end pause-after-promotion:",
    ] {
        assert!(said.contains(sentence), "{sentence}\n{}", done.out);
    }
    for line in done.out.lines() {
        assert!(line.chars().count() <= 80, "{line}");
    }
}

#[test]
fn from_redis_7_2_to_valkey_9_the_report_has_the_same_facts_as_json() {
    let arguments = [
        "--from",
        "redis-7.2",
        "--to",
        "valkey-9.1",
        "--format",
        "json",
    ];
    let done = upgrade(DRILL, &arguments);
    let report: Value = serde_json::from_str(&done.out).unwrap();
    let orders = report["rollouts"].as_array().unwrap();
    let lost = |rollout: &Value| rollout["lost_acked_writes"].as_u64().unwrap();
    assert_eq!(
        orders.iter().map(lost).collect::<Vec<_>>(),
        [0, 0],
        "{}",
        done.out
    );
    let refuse = &report["way_back"]["not_started"];
    assert_eq!(*refuse, serde_json::json!(["r1", "r2", "r3"]));
    let begins = report["differences"]["new_bugs"].as_array().unwrap();
    assert!(begins.contains(&"valkey-2154".into()), "{begins:?}");
}

#[test]
fn an_upgrade_needs_two_versions_that_exist() {
    for (arguments, why) in [
        (&["--to", "redis-9"][..], "possible values: redis-6.2"),
        (&["--to", "redis-7.0"], "the drill already uses redis-7.0"),
        (
            &["--from", "valkey-8.1", "--to", "valkey-8.1"],
            "the drill already uses valkey-8.1",
        ),
    ] {
        let done = upgrade(DRILL, arguments);
        assert_eq!((done.code, done.out.as_str()), (2, ""), "{arguments:?}");
        assert!(done.err.contains(why), "{}", done.err);
    }
}

#[test]
fn a_setting_that_the_new_version_lacks_has_to_go_first() {
    let drill = DRILL.replace(
        "[config]",
        "[config]\ncluster-manual-failover-timeout = 9000",
    );
    let done = upgrade(&drill, &["--from", "valkey-8.1", "--to", "redis-8.8"]);
    assert_eq!((done.code, done.out.as_str()), (3, ""));
    for said in [
        "redis-8.8 has no directive `cluster-manual-failover-timeout`",
        "redis-8.8 does not start with this configuration",
    ] {
        assert!(words(&done.err).contains(said), "{}", done.err);
    }
}

#[test]
fn a_server_that_redrill_does_not_know_causes_a_warning() {
    let folder = tempfile::tempdir().unwrap();
    for (option, value, said) in [
        ("--engine", "redis-8.10", "redis-8.10 is newer"),
        ("--set", "runs-on=MemoryDB", "MemoryDB fails over"),
    ] {
        let done = redrill(folder.path(), &["check", "kill-master", option, value]);
        assert!(done.code == 0 && done.err.contains(said), "{}", done.err);
    }
}
