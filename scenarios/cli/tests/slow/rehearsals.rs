//! `redrill rehearse`, `redrill runbook`, and `redrill incident --against`.

use std::path::Path;

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::{Done, redrill};

/// m1 and its replica share a host.
const CLUSTER: &str = r#"
config = { cluster-node-timeout = 1000, appendonly = "yes" }
cluster.node = [
    { name = "m1", address = "10.0.0.1:6379", slots = "0-5460" },
    { name = "m2", address = "10.0.0.2:6379", slots = "5461-10922" },
    { name = "m3", address = "10.0.0.3:6379", slots = "10923-16383" },
    { name = "r1", address = "10.0.0.1:6380", replica-of = "m1" },
    { name = "r2", address = "10.0.0.3:6380", replica-of = "m2" },
    { name = "r3", address = "10.0.0.2:6380", replica-of = "m3" },
]
"#;

fn with_cluster(cluster: &str, command: &str) -> (Done, TempDir) {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("mine.toml"), cluster).unwrap();
    (run(folder.path(), command), folder)
}

fn run(folder: &Path, command: &str) -> Done {
    redrill(folder, &Vec::from_iter(command.split(' ')))
}

#[test]
fn a_rehearsal_finds_the_shard_on_one_host_and_the_risk_that_remains() {
    let (done, folder) = with_cluster(CLUSTER, "rehearse mine.toml --seeds 1 --format json");
    assert_eq!(done.code, 0, "{}", done.err);
    let result: Value = serde_json::from_str(&done.out).unwrap();
    let failure = |name: &str| {
        let mut all = result["failures"].as_array().unwrap().iter();
        all.find(|it| it["name"] == name)
            .unwrap_or_else(|| panic!("{name}: {result:#}"))
    };
    let (shared, other) = (
        failure("host 10.0.0.1 fails"),
        failure("host 10.0.0.2 fails"),
    );
    assert_eq!(shared["stop"]["kind"], "until-it-returns");
    assert!(shared["fix"].is_string(), "{shared}");
    assert_eq!(shared["with_plan"]["stop"]["kind"], "ends");
    assert!(
        (1000.0..5000.0).contains(&other["stop"]["worst_ms"].as_f64().unwrap()),
        "{other}"
    );
    let afterwards = &other["afterwards"];
    assert!(
        afterwards["risk"]
            .as_str()
            .unwrap()
            .contains("if host 10.0.0.1 fails next"),
        "{afterwards}"
    );
    assert!(
        ["  step 1a m2 34 \\", "    send CLUSTER FAILOVER"]
            .iter()
            .all(|line| afterwards["restore"]
                .as_array()
                .unwrap()
                .contains(&json!(line))),
        "{afterwards}"
    );
    assert!(failure("m1 is cut off with a client")["loss"]["ms"].as_f64() >= Some(800.0));
    assert_eq!(
        failure("all nodes restart in turn")["loss"]["kind"],
        "nothing"
    );
    let again = run(
        folder.path(),
        &other["command"].as_str().unwrap()["redrill ".len()..],
    );
    assert!(
        again.out.contains("r2 took over"),
        "{}{}",
        again.out,
        again.err
    );
    assert!(
        folder
            .path()
            .join("redrill-out/rehearsal")
            .join(other["report"].as_str().unwrap())
            .is_file()
    );
}

#[test]
fn a_rehearsal_says_that_it_does_not_apply_the_limits_of_the_drill() {
    let has_note = |keys: &str, more: &str| {
        let command = format!("rehearse mine.toml --seeds 1 --no-plan{more}");
        let (done, _folder) = with_cluster(&format!("{CLUSTER}{keys}"), &command);
        assert!(done.out.contains("m1"), "{}", done.err);
        done.err.contains("[expect] is for the steps of the drill")
    };
    assert!(has_note("expect.write-gap = 'max < 9s'", ""));
    assert!(has_note(
        "expect.failover-time = 'max < 9s'",
        " --expect outage<9s"
    ));
    assert!(!has_note("", ""));
}

#[test]
fn without_persistence_a_quick_restart_is_the_first_thing_to_fix() {
    let (done, folder) = with_cluster(
        "config.cluster-node-timeout = 1000",
        "rehearse mine.toml --seeds 1",
    );
    assert!(
        done.out.contains("appendonly is off on all nodes\n  If m1 crashes and restarts at once, or all nodes restart in turn, you lose all\n  keys of a shard."),
        "{}{}",
        done.out,
        done.err
    );
    assert!(
        done.out
            .contains("in this order:\n  1. Set appendonly to yes on the running nodes."),
        "{}",
        done.out
    );
    assert!(
        done.out.lines().all(|it| it.chars().count() <= 80),
        "{}",
        done.out
    );
    let page =
        std::fs::read_to_string(folder.path().join("redrill-out/rehearsal/report.html")).unwrap();
    assert!(page.contains("a whole shard") && page.contains("CONFIG SET appendonly yes"));
}

#[test]
fn a_runbook_has_the_real_addresses_what_to_expect_and_the_way_back() {
    let (done, _) = with_cluster(
        CLUSTER,
        "runbook debug-sleep-master --cluster mine.toml --seeds 2",
    );
    for part in [
        "redis-cli -h 10.0.0.3 -p 6380 INFO replication | grep master_link_status:up",
        "On 10.0.0.2:\n\n    pid1=$(redis-cli -h 10.0.0.2 -p 6379 INFO server",
        "### At 30 s: end step 1",
        " s | its log has `Failover election won`",
        "  step 1a m2 ",
        "'m2') limited redis-cli -h 10.0.0.2 -p 6379 ",
        " send CLUSTER FAILOVER\n",
        "redrill incident logs --against debug-sleep-master --cluster mine.toml",
    ] {
        assert!(done.out.contains(part), "{part}\n{}{}", done.out, done.err);
    }
}

#[test]
fn a_runbook_cuts_hosts_with_a_firewall_but_not_nodes_of_one_host() {
    let cut = |nodes: &str| {
        let drill =
            format!("{CLUSTER}[[step]]\nat = '1s'\npartition = [{nodes}, 'rest']\nfor = '1s'");
        with_cluster(&drill, "runbook mine.toml --seeds 1 --set duration=3s")
            .0
            .out
    };
    let host = cut("['m1', 'r1']");
    assert!(
        host.contains("iptables -I INPUT -s 10.0.0.2,10.0.0.3 -d 10.0.0.1 -j DROP"),
        "{host}"
    );
    assert!(
        host.contains("iptables -D INPUT -s 10.0.0.1 -d 10.0.0.2 -j DROP"),
        "{host}"
    );
    assert!(!cut("'m1'").contains("iptables"));
}

#[test]
fn the_logs_of_a_real_kill_fit_that_drill_and_not_one_without_a_failover() {
    let logs =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../operate/tests/incidents/kill-redis-7.4");
    let against = |drill: &str| {
        let folder = tempfile::tempdir().unwrap();
        redrill(
            folder.path(),
            &[
                "incident",
                logs.to_str().unwrap(),
                "--against",
                drill,
                "--seeds",
                "4",
            ],
        )
    };
    let (same, other) = (against("kill-master"), against("overloaded-host"));
    assert_eq!(
        (same.code, other.code),
        (0, 100),
        "{}{}",
        same.out,
        other.out
    );
    assert!(same.out.starts_with("It went as predicted"), "{}", same.out);
    assert!(
        other.out.starts_with("It did not go as predicted"),
        "{}",
        other.out
    );
}
