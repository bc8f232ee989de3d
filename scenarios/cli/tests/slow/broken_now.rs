//! `redrill incident` with lists, replies and running nodes, and the scripts of its repairs.

use std::path::Path;
use std::process::Command;

use tempfile::TempDir;

use crate::support::files;
use crate::support::installed::needs;
use crate::support::served::Served;
use crate::support::{assert_passes_shellcheck, one_line, redrill};

const SCRIPT: &str = "redrill-out/incident/repair-1.sh";

/// These flags are those of m2 and m3.
fn list(flags: &str) -> String {
    let id = |node: usize| node.to_string().repeat(40);
    let start = |node| format!("{} 10.9.8.{node}:6379@16379", id(node));
    let mut text = String::new();
    for (node, slots) in (1..).zip(["0-5460", "5461-10922", "10923-16383"]) {
        let flags = if node == 1 { "myself,master" } else { flags };
        text += &format!("{} {flags} - 0 0 {node} connected {slots}\n", start(node));
        text += &format!(
            "{} slave {} 0 0 {node} connected\n",
            start(node + 3),
            id(node)
        );
    }
    text
}

fn paste(flags: &str) -> String {
    let settings = "cluster-node-timeout 1000\nappendonly no\nsave \"\"\nrequirepass swordfish\nmasterauth swordfish";
    format!(
        "Help! Our nodes:\n{}and our settings:\n{settings}\nThanks\n",
        list(flags)
    )
}

fn incident(folder: &TempDir, text: &str, options: &[&str]) -> String {
    std::fs::write(folder.path().join("paste.txt"), text).unwrap();
    let done = redrill(
        folder.path(),
        &[&["incident", "paste.txt"], options].concat(),
    );
    std::fs::remove_file(folder.path().join("paste.txt")).unwrap();
    assert_eq!(done.code, 0, "{}", done.err);
    done.out
}

#[test]
fn two_dead_masters_get_cause_and_repair_on_one_screen_and_no_script_outlives_the_outage() {
    let folder = tempfile::tempdir().unwrap();
    let gone = ["--gone", "10.9.8.2:6379", "--gone", "10.9.8.3:6379"];
    let out = incident(&folder, &paste("master,fail?"), &gone);
    for part in [
        "DOWN  All writes fail. 10.9.8.2:6379 and 10.9.8.3:6379",
        "! Do not restart or reset 10.9.8.5:6379 and 10.9.8.6:6379",
        "1. Keep the masters 10.9.8.2:6379 and 10.9.8.3:6379 stopped",
        "10.9.8.5:6379> CLUSTER FAILOVER TAKEOVER",
        SCRIPT,
        "redrill explain no-quorum",
    ] {
        assert!(out.contains(part), "{part}: {out}");
    }
    assert!(out.lines().count() <= 40 && !out.contains("want"), "{out}");
    assert!(!(out + &files(folder.path())).contains("swordfish"));
    assert_passes_shellcheck(&std::fs::read_to_string(folder.path().join(SCRIPT)).unwrap());
    let healthy = incident(&folder, &paste("master"), &[]);
    assert!(
        healthy.starts_with("OK") && !healthy.contains("Do not"),
        "{healthy}"
    );
    assert!(!folder.path().join(SCRIPT).exists());
}

#[test]
fn a_result_to_share_has_no_address_of_the_list() {
    let folder = tempfile::tempdir().unwrap();
    let out = incident(
        &folder,
        &paste("master,fail?"),
        &["--hide-addresses", "--details"],
    );
    assert!(out.starts_with("DOWN"), "{out}");
    assert!(!(out + &files(folder.path())).contains("10.9.8."));
}

#[test]
fn a_cut_reply_of_cluster_shards_is_named_and_gets_no_repair() {
    let folder = tempfile::tempdir().unwrap();
    let shard = |slots: &str, digit: &str| {
        let id = digit.repeat(40);
        format!("slots {slots} nodes id {id} port 6379 ip 192.0.2.{digit} role master ")
    };
    let text = shard("0 5460", "1") + "health online " + &shard("5461 10922", "2");
    std::fs::write(folder.path().join("cut.txt"), text.replace(' ', "\n")).unwrap();
    let done = redrill(folder.path(), &["incident", "cut.txt"]);
    assert_eq!((done.code, done.out.as_str()), (3, ""), "{}", done.err);
    assert!(
        one_line(&done.err).contains("in cut.txt is too damaged to read. Give redrill one"),
        "{}",
        done.err
    );
}

#[test]
fn the_log_of_a_program_that_speaks_of_slots_and_nodes_is_no_damaged_list() {
    let slow = format!("node {} is slow", "1".repeat(40));
    let (role, request) = ("pod redis-0 has role master", "request id 4711 timed out");
    for log in [
        ["refreshing slots from 6 nodes", role, request, &slow],
        ["refreshing slots from 6 nodes", request, role, &slow],
        ["refreshing slots: 16384", "M: starting", role, request],
    ] {
        let text = format!("role:master\n{}\n", log.join("\n"));
        let out = incident(&tempfile::tempdir().unwrap(), &text, &[]);
        assert!(!out.contains("too damaged"), "{text}{out}");
    }
}

#[test]
fn a_healthy_reply_without_a_list_is_not_called_ok() {
    let out = incident(&tempfile::tempdir().unwrap(), "role:master\n", &[]);
    assert!(out.starts_with("UNKNOWN"), "{out}");
}

#[test]
fn logs_and_a_list_in_one_paste_are_both_used() {
    let logs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../operate/tests/incidents");
    let log = std::fs::read_to_string(logs.join("kill-redis-7.4/n4.log")).unwrap();
    let out = incident(
        &tempfile::tempdir().unwrap(),
        &(log + &paste("master,fail?")),
        &["--format", "json"],
    );
    let json: serde_json::Value = serde_json::from_str(&out).unwrap();
    assert_eq!(
        [0, 1, 2].map(|index| &json["used"][index]["kind"]),
        ["log", "node-list", "configuration"]
    );
    assert_eq!(
        [0, 1].map(|index| &json["diagnostics"][index]["severity"]),
        ["down", "outage"]
    );
}

#[test]
fn the_script_for_a_running_cluster_changes_nothing_with_check_and_repairs_it_without() {
    needs!(RedisServer);
    let cluster = Served::start("[config]\ncluster-node-timeout = 500", &[]);
    cluster.wait("event = 'healthy'");
    // Without a key, the replicas would be no better than the unseen files.
    for (key, master) in [("c", "m2"), ("a", "m3")] {
        let session = format!("session = \"SET {key} 1\\nWAIT 1 1000\"\non = '{master}'");
        assert_eq!(cluster.post("/steps", &session).0, 200);
    }
    std::thread::sleep(std::time::Duration::from_millis(300));
    assert_eq!(cluster.post("/steps", "crash = ['m2', 'm3']").0, 200);
    let folder = tempfile::tempdir().unwrap();
    // The first address is that of a dead node.
    let ask = || {
        redrill(
            folder.path(),
            &["incident", &cluster.nodes[1], &cluster.nodes[0]],
        )
        .out
    };
    let says = |part: &str| (0..30).any(|_| ask().contains(part));
    let passes = |options: &[&str]| {
        let mut script = Command::new("sh");
        script.arg(folder.path().join(SCRIPT)).args(options);
        script.output().unwrap().status.success()
    };
    let promotion = format!("2. Promote {} and {}", cluster.nodes[4], cluster.nodes[5]);
    assert!(says(&promotion), "{}", ask());
    assert!(!passes(&["--chek"]));
    assert!(passes(&["--check"]));
    assert!(ask().starts_with("DOWN"));
    assert!(!passes(&[]), "it asks whether the masters are kept stopped");
    assert!(passes(&["--done", "1"]));
    assert!(says("AT RISK"), "{}", ask());
}

#[test]
fn a_master_that_is_replaced_after_its_fork_is_named_beside_the_outage_of_another_one() {
    let [voter, failed, heir] = ["a", "b", "c"].map(|digit| digit.repeat(40));
    let line = |time: &str, text: &str| format!("4711:M 24 Dec 2026 05:{time}.000 {text}\n");
    let outage = [
        line(
            "00:10",
            &format!("* FAIL message received from {voter} about {failed}"),
        ),
        line("00:10", "# Cluster state changed: fail"),
        line("00:11", "# Cluster state changed: ok"),
        line("00:30", "* Background saving started by pid 4712"),
    ]
    .concat();
    let replaced = line(
        "03:00",
        &format!("# Configuration change detected. Reconfiguring myself as a replica of {heir}"),
    );
    let is_named = |log: &str| {
        incident(&tempfile::tempdir().unwrap(), log, &[]).contains("[failover-without-crash]")
    };
    assert!(!is_named(&outage) && is_named(&(outage + &replaced)));
}

#[test]
fn a_cause_from_a_log_needs_its_line() {
    let replaced = format!(
        "M # Configuration change detected. Reconfiguring myself as a replica of {}",
        "c".repeat(40)
    );
    let too_old =
        "S # Currently unable to failover: Disconnected from master for longer than allowed.";
    for (lines, title) in [
        (
            [
                "M # Slow script detected: still in execution after 5000 milliseconds.",
                "M # Connection with replica 10.0.0.4:6379 lost.",
                &replaced,
            ],
            "script blocked it",
        ),
        (
            [
                "S # Manual failover user request accepted.",
                "S # Starting a failover election for epoch 7.",
                "S # Failover election won: I'm the new master.",
            ],
            "failover-on-request",
        ),
        (
            [
                "S # Unexpected reply to PSYNC from master: -NOAUTH Authentication required.",
                "S # I/O error reading bulk count from MASTER: Success",
                too_old,
            ],
            "replica-auth-failed",
        ),
    ] {
        let has_title = |lines: &[&str]| {
            let whole = |line: &&str| {
                format!(
                    "4711:{} 24 Dec 2026 05:00:10.000{}\n",
                    &line[..1],
                    &line[1..]
                )
            };
            let log: String = lines.iter().map(whole).collect();
            incident(&tempfile::tempdir().unwrap(), &log, &["--format", "json"]).contains(title)
        };
        assert!(has_title(&lines) && !has_title(&lines[1..]), "{title}");
    }
}

#[test]
fn the_diagnosis_of_a_large_cluster_is_printed_before_any_repair_is_tried() {
    use std::io::{BufRead, BufReader};

    let folder = tempfile::tempdir().unwrap();
    let lines = (1..)
        .zip(redrill::internal::even_slots(64))
        .map(|(node, slots)| {
            let flags = match node {
                1 => "master,fail",
                2 => "myself,master",
                _ => "master",
            };
            format!(
                "{node:040x} 192.0.2.{node}:6379@16379 {flags} - 0 0 {node} connected {slots}\n"
            )
        });
    std::fs::write(folder.path().join("nodes.txt"), lines.collect::<String>()).unwrap();
    let (reader, writer) = std::io::pipe().unwrap();
    let mut incident = std::process::Command::new(env!("CARGO_BIN_EXE_redrill"))
        .args(["incident", "nodes.txt"])
        .current_dir(&folder)
        .stdout(writer.try_clone().unwrap())
        .stderr(writer)
        .spawn()
        .unwrap();
    let mut printed = BufReader::new(reader).lines().map(Result::unwrap);
    let is_in_order = ["DOWN  ", "trying the cluster as it is"]
        .into_iter()
        .all(|words| printed.any(|line| line.contains(words)));
    incident.kill().unwrap();
    incident.wait().unwrap();
    assert!(is_in_order);
}

#[test]
fn an_open_slot_is_the_cause_if_the_cluster_stays_down_after_a_replica_took_over() {
    let folder = tempfile::tempdir().unwrap();
    let open = format!("0-5460 [7->-{}]", "2".repeat(40));
    std::fs::write(
        folder.path().join("paste.txt"),
        paste("master").replace("0-5460", &open),
    )
    .unwrap();
    let out = redrill(
        folder.path(),
        &["check", "paste.txt", "--engine", "redis-7.0"],
    )
    .out;
    let words = one_line(&out);
    assert!(
        words.contains("still imports slot 7") && !words.contains("no replica of it"),
        "{out}"
    );
}

#[test]
fn a_nodes_conf_gets_a_look_at_the_files_first_whatever_damage_it_shows() {
    for (lines, options) in [
        (list("master").replace("0-5460", "100-5460"), &[][..]),
        (list("master").replacen("slave", "slave,fail", 1), &[]),
        (
            list("master,fail"),
            &["--keep", "10.9.8.5:6379", "--keep", "10.9.8.6:6379"],
        ),
    ] {
        let file = lines + "vars currentEpoch 3 lastVoteEpoch 0\n";
        let out = incident(&tempfile::tempdir().unwrap(), &file, options);
        assert!(out.contains("Look at the files of"), "{out}");
        assert!(
            !out.contains("--check") && !out.contains("Bring back"),
            "{out}"
        );
    }
}

#[test]
fn further_files_of_a_stopped_cluster_do_not_remove_the_warning_to_start_none() {
    let folder = tempfile::tempdir().unwrap();
    let before = list("master") + "vars currentEpoch 3 lastVoteEpoch 0\n";
    let after_failover = before.replace("0 0 2 connected", "0 0 4 connected");
    let log = "7:M 09 Jan 2027 09:03:19.100 * Ready to accept connections\n\
               7:M 09 Jan 2027 09:03:21.200 # Cluster state changed: ok\n";
    for (name, text) in [
        ("a.conf", &*before),
        ("b.conf", &after_failover),
        ("a.log", log),
    ] {
        std::fs::write(folder.path().join(name), text).unwrap();
    }
    for inputs in [
        &["b.conf"][..],
        &["b.conf", "a.log"],
        &["a.conf", "b.conf"],
        &["."],
    ] {
        let out = one_line(&redrill(folder.path(), &[&["incident"], inputs].concat()).out);
        for words in ["Start none yet", "look.sh", "b.conf"] {
            assert!(out.contains(words), "{inputs:?}: {out}");
        }
        assert!(!out.contains("a quorum"), "{inputs:?}: {out}");
    }
}

#[test]
fn a_master_that_answers_with_a_fail_mark_needs_patience_and_no_look_at_the_network() {
    let said = |ping_and_pong: &str| {
        let view = |own: usize| -> String {
            let line = |(node, slots): (usize, &str)| {
                let (flags, times) = match node {
                    _ if node == own => ("myself,master", "0 0"),
                    2 => ("master,fail", ping_and_pong),
                    _ => ("master", "0 1799506693490"),
                };
                let id = node.to_string().repeat(40);
                format!(
                    "{id} 192.0.2.{node}:6379@16379 {flags} - {times} {node} connected {slots}\n"
                )
            };
            (1..)
                .zip(["0-5460", "5461-10922", "10923-16383"])
                .map(line)
                .collect()
        };
        let lists = [view(1), view(2), view(3)].join("\n");
        one_line(&incident(&tempfile::tempdir().unwrap(), &lists, &[]))
    };
    let (answers, is_silent) = (said("0 1799506692477"), said("1799506680000 1799506679000"));
    for words in ["That ends by itself", "Wait, and ask again"] {
        assert!(answers.contains(words), "{answers}");
        assert!(!is_silent.contains(words), "{is_silent}");
    }
    assert!(!answers.contains("network") && is_silent.contains("network"));
}

#[test]
fn a_named_file_that_no_reader_takes_is_named_and_an_archive_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let write = |name, text: &str| std::fs::write(folder.path().join(name), text).unwrap();
    write(
        "slow.json",
        r#"[[5,1799505938,7408074,["eval"],"192.0.2.9:5",""]]"#,
    );
    write("dump.rdb", "REDIS0010");
    write("logs.tar", &format!("{:257}ustar", "a.log"));
    let said = |files: &[&str]| one_line(&incident(&folder, &list("master"), files));
    let out = said(&["slow.json", "dump.rdb"]);
    assert!(out.contains("Not used: slow.json and dump.rdb."), "{out}");
    write(
        "check.txt",
        "[WARNING] Node 10.9.8.1:6379 has slots in migrating state 7.",
    );
    assert!(!said(&["check.txt"]).contains("Not used"));
    let done = redrill(folder.path(), &["incident", "logs.tar"]);
    assert!(one_line(&done.err).contains("unpack it"), "{}", done.err);
}

#[test]
fn blocked_clients_are_not_ok_unless_the_master_rules_out_a_pause() {
    for (fields, verdict) in [
        ("blocked_clients:3", "UNKNOWN"),
        ("blocked_clients:0", "OK"),
        ("blocked_clients:3\npaused_actions:none", "OK"),
    ] {
        for (prompt, logs) in [
            ("10.9.8.1:6379> INFO\n", &[][..]),
            ("", &[]),
            ("", &["a.log"]),
        ] {
            let folder = tempfile::tempdir().unwrap();
            let quiet = "7:M 09 Jan 2027 09:03:19.100 * Ready to accept connections\n\
                         7:M 09 Jan 2027 09:03:21.200 # Cluster state changed: ok\n";
            std::fs::write(folder.path().join("a.log"), quiet).unwrap();
            let info = format!("{prompt}role:master\n{fields}\n");
            let out = incident(&folder, &(list("master") + &info), logs);
            assert!(out.starts_with(verdict), "{prompt}{fields} {logs:?}: {out}");
        }
    }
}

#[test]
fn an_import_that_the_owner_does_not_know_of_may_hide_keys() {
    let said = |marks: &[(u8, &str)]| {
        let line = |(node, mark): &(u8, &str)| {
            format!("[WARNING] Node 10.9.8.{node}:6379 has slots in {mark} state 7.\n")
        };
        let warnings: String = marks.iter().map(line).collect();
        let text = list("master") + &warnings + "[WARNING] The following slots are open: 7.\n";
        one_line(&incident(&tempfile::tempdir().unwrap(), &text, &[]))
    };
    let hidden = said(&[(2, "importing")]);
    assert!(hidden.contains("clients cannot read them"), "{hidden}");
    assert!(!said(&[(1, "migrating"), (2, "importing")]).contains("cannot read"));
}
