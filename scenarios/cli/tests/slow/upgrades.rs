//! Runs `redrill upgrade` as a user does.

use crate::support::{Done, one_line, redrill};
use serde_json::Value;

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

#[test]
fn from_redis_7_4_to_8_8_the_order_matters_and_there_is_no_way_back() {
    let done = upgrade(DRILL, &["--from", "redis-7.4", "--to", "redis-8.8"]);
    assert_eq!((done.code, done.err.as_str()), (0, ""), "{}", done.out);
    let said = one_line(&done.out);
    assert!(!said.contains("shards were restarted"), "{said}");
    for sentence in [
        "mine: from redis-7.4 to redis-8.8",
        "The upgrade Replicas first: safe.",
        "Masters first: not safe. r1, r2 and r3 could not load the snapshot of their master.",
        "r1, m1, r2, m2, r3 and m3 did not start. Some acknowledged writes could not be checked",
        "A rollback fails: redis-7.4 cannot read the files of redis-8.8",
        "keep a backup that redis-7.4 has written",
        "Known bugs that the upgrade fixes: pause-after-promotion",
    ] {
        assert!(said.contains(sentence), "{sentence}\n{}", done.out);
    }
    assert!(!said.contains("Do not upgrade"), "{said}");
    for line in done.out.lines() {
        assert!(line.chars().count() <= 80, "{line}");
    }
}

#[test]
fn if_the_new_version_cannot_read_the_old_files_the_report_names_other_ways() {
    let done = upgrade(DRILL, &["--from", "redis-7.4", "--to", "valkey-8.0"]);
    assert_eq!(done.code, 100);
    let said = one_line(&done.out);
    let advice =
        "Do not upgrade this cluster in place. Choose a version that reads the files of redis-7.4";
    assert!(said.contains(advice), "{said}");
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
    assert_eq!(
        *refuse,
        serde_json::json!(["r1", "m1", "r2", "m2", "r3", "m3"])
    );
    let begins = report["differences"]["new_bugs"].as_array().unwrap();
    assert!(begins.contains(&"valkey-2154".into()), "{begins:?}");
}

#[test]
fn versions_with_the_same_files_need_no_backup_for_a_rollback() {
    let said = one_line(&upgrade(DRILL, &["--from", "redis-7.2", "--to", "valkey-7.2"]).out);
    assert!(
        said.contains("Rollback Replicas first: safe.") && !said.contains("backup"),
        "{said}"
    );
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
        assert!(one_line(&done.err).contains(said), "{}", done.err);
    }
}

/// A short drill that begins with these lines, and the commands to try on it.
fn with_short_drill(top: &str, check: impl Fn(&dyn Fn(&str) -> String, &std::path::Path)) {
    let folder = tempfile::tempdir().unwrap();
    let drill = format!("{top}\nduration = \"2s\"\n[config]\ncluster-node-timeout = 1000\n");
    std::fs::write(folder.path().join("d.toml"), drill).unwrap();
    let printed = |command: &str| {
        let done = redrill(folder.path(), &Vec::from_iter(command.split(' ')));
        assert!(!done.out.is_empty(), "{command}: {}", done.err);
        one_line(&done.out)
    };
    check(&printed, folder.path());
}

#[test]
fn every_result_names_a_server_that_redrill_does_not_know() {
    for (top, said) in [
        ("engine = \"redis-8.10\"", "redis-8.10 is newer than"),
        (
            "cluster.engines.r1 = \"valkey-9.2\"",
            "valkey-9.2 is newer than",
        ),
        (
            "runs-on = \"MemoryDB\"",
            "MemoryDB fails over in another way",
        ),
    ] {
        with_short_drill(top, |printed, folder| {
            for command in [
                "check d.toml",
                "run d.toml --out one",
                "run d.toml --seeds 2 --out many --markdown r.md",
                "run d.toml --format json",
                "replay one/events.ndjson",
                "sweep d.toml --set config.hz=10,20 --seeds 1 --out sweep",
                "hunt d.toml --seeds 1 --out hunt",
            ] {
                let text = printed(command);
                assert!(text.contains(said), "{command}: {text}");
            }
            let read = |file: &str| std::fs::read_to_string(folder.join(file)).unwrap();
            for page in ["one/report.html", "many/report.html", "sweep/report.html"] {
                assert!(read(page).contains(said), "{page}");
            }
            let name = said.split(' ').next().unwrap();
            for file in [
                "r.md",
                "one/timeline.svg",
                "sweep/sweep.json",
                "hunt/hunt.json",
            ] {
                assert!(read(file).contains(name), "{file}");
            }
        });
    }
}

#[test]
fn a_newer_version_runs_as_the_newest_engine() {
    with_short_drill("", |printed, _| {
        let summary = |engine: &str| -> serde_json::Value {
            let command = format!("run d.toml --format json --engine {engine}");
            serde_json::from_str(&printed(&command)).unwrap()
        };
        let (newer, known) = (summary("redis-8.10"), summary("redis-8.8"));
        let named = serde_json::json!([{"server": "redis-8.10", "engine": "redis-8.8"}]);
        assert_eq!(newer["unknown_servers"], named);
        assert_eq!(newer["runs"][0]["events"], known["runs"][0]["events"]);
        assert!(known.get("unknown_servers").is_none());
    });
}

/// Four masters that save nothing, of which the first three have a replica. `more` describes the last replica.
fn with_a_lone_master(more: &str) -> Done {
    let mut drill = "duration = '2s'\nconfig = { cluster-node-timeout = 1000, save = '' }\nworkload.clients = { count = 1, rate = '10/s' }\n".to_owned();
    for shard in 0..4 {
        drill += &format!(
            "[[cluster.node]]\nname = 'm{shard}'\naddress = '192.0.2.1{shard}:6379'\nslots = '{}-{}'\n",
            4096 * shard,
            4096 * shard + 4095
        );
    }
    for shard in 0..3 {
        drill += &format!(
            "[[cluster.node]]\nname = 'r{shard}'\naddress = '192.0.2.2{shard}:6379'\nreplica-of = 'm{shard}'\n"
        );
    }
    upgrade(&(drill + more), &["--to", "redis-7.2"])
}

#[test]
fn a_master_without_a_replica_is_upgraded_too() {
    let done = with_a_lone_master("");
    let said = one_line(&done.out);
    assert!(
        said.contains("upgrade-unsafe") && said.contains("3 of the 4 shards"),
        "{said}{}",
        done.err
    );
}

#[test]
fn a_cluster_whose_replica_cannot_take_over_is_refused() {
    for state in ["down", "gone", "empty", "out-of-sync"] {
        let done = with_a_lone_master(&format!("state = '{state}'"));
        let said = one_line(&done.err);
        assert!(
            done.code == 3 && said.contains(&format!("r2 has the state \"{state}\"")),
            "{}{said}",
            done.out
        );
    }
}

#[test]
fn a_restart_before_the_drill_does_not_make_its_cluster_broken() {
    let done = with_a_lone_master("[[step]]\nbefore = true\ncrash = 'r1'\nrestart-after = '1s'");
    // The upgrade has run, and has lost the shard without a replica.
    assert_eq!(done.code, 100, "{}", done.err);
}
