//! `redrill incident` explains failures of real servers. Their logs are in `incidents`, without the lines that say nothing
//! about failures. What really happened is known: a client wrote all the time.

use std::fs;
use std::path::{Path, PathBuf};

use redrill_operate::incident::{Incident, IncidentError, Incidents, Knowledge, codes};

pub(crate) const KILLED: &str = "kill-redis-7.4";
pub(crate) const PAUSED: &str = "stall-valkey-9.0";
const SHARD_LOST: &str = "shard-lost-valkey-8.1";
const MAJORITY_PAUSED: &str = "majority-stalled-redis-7.0";
const KILLED_AND_PAUSED: &str = "kill-and-stall-redis-7.0";
const TWO_KILLED: &str = "two-masters-redis-8";

pub(crate) fn folder(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests/incidents")
        .join(name)
}

pub(crate) fn read(paths: &[PathBuf]) -> Incidents {
    Incidents::read(paths, &Knowledge::default()).unwrap()
}

/// The only outage in these logs.
#[track_caller]
fn explain(incidents: &Incidents) -> Incident {
    assert_eq!(incidents.outages().len(), 1, "{:#?}", incidents.outages());
    incidents.explain(0).unwrap()
}

/// The first sentences about the only outage in these logs.
#[track_caller]
fn explained(paths: &[PathBuf]) -> String {
    explain(&read(paths)).explanations[0].clone()
}

/// Everything that is said about a log, whose lines are `SECONDS ROLE TEXT`. `ID1` to `ID3` stand for node ids. The text
/// of a warning begins with `#`.
pub(crate) fn said_about(log: &str) -> String {
    said_with(log, &Knowledge::default())
}

fn unknown(incident: &Incident) -> Vec<String> {
    let all = incident.diagnostics.iter();
    all.filter(|found| found.code == codes::NOT_IN_LOGS)
        .map(|found| found.paragraph().in_drill())
        .collect()
}

fn said_with(log: &str, known: &Knowledge) -> String {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("secret.log"), written(log)).unwrap();
    let incidents = Incidents::read(&[folder.path().to_owned()], known).unwrap();
    let explained = incidents.worst().map(|it| incidents.explain(it).unwrap());
    let it = explained.unwrap_or_else(|| incidents.overview());
    let statements = [&it.course, &it.losses, &it.remarks, &it.warnings]
        .into_iter()
        .flatten();
    let statements: Vec<&str> = statements.map(|it| it.text.as_str()).collect();
    let sentences = [&it.explanations[..], &unknown(&it), &it.read]
        .concat()
        .join("\n");
    let hidden = known.hides_addresses.then(|| format!("{it:?}"));
    format!(
        "{sentences}\n{}{}",
        statements.join("\n"),
        hidden.unwrap_or_default()
    )
}

pub(crate) fn written(log: &str) -> String {
    let line = |line: &str| {
        let words: Vec<&str> = line.trim().splitn(3, ' ').collect();
        let ms = (words[0].parse::<f64>().unwrap() * 1000.0).round() as u64;
        let (day, hour, minute) = (1 + ms / 86_400_000, ms / 3_600_000 % 24, ms / 60_000 % 60);
        let time = format!(
            "{hour:02}:{minute:02}:{:02}.{:03}",
            ms / 1000 % 60,
            ms % 1000
        );
        let level = if words[2].starts_with("# ") { "" } else { "* " };
        format!(
            "1:{} {day:02} Jan 2026 {time} {level}{}\n",
            words[1], words[2]
        )
    };
    let text: String = log.trim().lines().map(line).collect();
    ["1", "2", "3"].iter().fold(text, |text, it| {
        text.replace(&format!("ID{it}"), &it.repeat(40))
    })
}

#[track_caller]
pub(crate) fn assert_says(text: &str, wanted: &str) {
    assert!(text.contains(wanted), "{wanted:?} is not in:\n{text}");
}

/// Writes the lines of all nodes into one file, ordered by time. `change` gets the name of a node and its line.
fn merged(name: &str, change: impl Fn(&str, &str) -> String) -> tempfile::TempDir {
    let mut lines = Vec::new();
    for entry in fs::read_dir(folder(name)).unwrap() {
        let path = entry.unwrap().path();
        let node = path.file_stem().unwrap().to_str().unwrap().to_owned();
        for (number, line) in fs::read_to_string(&path).unwrap().lines().enumerate() {
            let time = line.split(' ').nth(4).unwrap().to_owned();
            lines.push((time, node.clone(), number, change(&node, line)));
        }
    }
    lines.sort();
    let text: Vec<String> = lines.into_iter().map(|line| line.3).collect();
    let out = tempfile::tempdir().unwrap();
    fs::write(out.path().join("all.txt"), text.join("\n")).unwrap();
    out
}

/// Copies the logs, each changed by `change`.
fn copied(name: &str, change: impl Fn(&str, String) -> Option<String>) -> tempfile::TempDir {
    let out = tempfile::tempdir().unwrap();
    for entry in fs::read_dir(folder(name)).unwrap() {
        let path = entry.unwrap().path();
        let node = path.file_stem().unwrap().to_str().unwrap();
        if let Some(text) = change(node, fs::read_to_string(&path).unwrap()) {
            fs::write(out.path().join(path.file_name().unwrap()), text).unwrap();
        }
    }
    out
}

#[test]
fn a_killed_master_was_down_until_its_replica_took_over() {
    // Clients could not write for 7.08 s.
    let incident = explain(&read(&[folder(KILLED)]));
    assert_eq!(
        incident.explanations[0],
        "Shard n1 was down for at least 7.04 s (n4 could not connect to it from 05:00:30.015 on). n4 took over at 05:00:37.050."
    );
    assert_eq!(incident.measures.outages[0].lasted_ms, 7035.0);
    let wins = incident
        .course
        .iter()
        .find(|it| it.text == "n4 won the election and became master")
        .unwrap();
    let place = &wins.lines[0];
    let line = incident
        .lines
        .iter()
        .find(|line| line.place == *place)
        .unwrap();
    assert_eq!(line.text, "Failover election won: I'm the new master.");
}

#[test]
fn the_length_of_a_pause_needs_the_node_timeout() {
    // Clients could not write for 7.39 s.
    let incident = explain(&read(&[folder(PAUSED)]));
    assert_says(
        &incident.explanations[0],
        "Shard n1 was down for at least 273 ms plus the node-timeout",
    );
    assert_says(&unknown(&incident).join("\n"), "--config redis.conf");
    assert_says(&incident.losses[0].text, "429 bytes");
    let mut known = Knowledge::default();
    known.add_settings("cluster-node-timeout 5000").unwrap();
    let incident = explain(&Incidents::read(&[folder(PAUSED)], &known).unwrap());
    assert_says(&incident.explanations[0], "down for at least 5.28 s (");
}

#[test]
fn a_shard_without_a_replica_left_comes_back_without_data() {
    let incident = explain(&read(&[folder(SHARD_LOST)]));
    // Clients could not write for 35.1 s.
    assert_says(
        &incident.explanations[0],
        "down for at least 26.8 s plus the node-timeout",
    );
    assert_says(&incident.explanations[0], "Nobody had replaced it");
    // 618 acknowledged writes were lost.
    assert_says(&incident.losses[0].text, "it has none of its keys");
}

#[test]
fn masters_that_no_line_names_are_not_blamed() {
    let incident = explain(&read(&[folder(MAJORITY_PAUSED)]));
    assert_says(
        &incident.explanations[0],
        "reached no quorum of the masters",
    );
    assert_says(
        &incident.explanations[1],
        "The cluster state was fail (CLUSTERDOWN) on n2 for 13.5 s",
    );
    assert_says(
        &unknown(&incident)[0],
        "no line proves that a master was down",
    );
}

#[test]
fn a_successor_that_goes_on_refusing_clients_has_all_that_time_counted() {
    let incident = explain(&read(&[folder(KILLED_AND_PAUSED)]));
    let story = incident.explanations.join("\n");
    // Clients could not write for 22.1 s.
    assert_says(&story, "down for at least 17.8 s");
    assert_says(&story, "on n2 and n4 for 11.9 s to 13.3 s");
    assert_says(&story, "n4 still answered CLUSTERDOWN for 4.24 s");
    let of_n4 = incident.course.iter().filter(|statement| {
        statement.text.contains("n4") && statement.text.contains("changed to cluster state")
    });
    let states: Vec<bool> = of_n4
        .map(|statement| statement.text.ends_with("ok"))
        .collect();
    assert_eq!(states, [false, true, false, true]);
    let usual = explain(&read(&[folder(KILLED)])).explanations.join("\n");
    assert!(!usual.contains("still answered"), "{usual}");
}

#[test]
fn two_of_five_masters_are_replaced() {
    let incidents = read(&[folder(TWO_KILLED)]);
    let outage = &incidents.outages()[0];
    assert_eq!(
        [&outage.shards[..], &outage.successors],
        [["n2", "n3"], ["n7", "n8"]]
    );
    assert!((8000.0..8065.0).contains(&outage.lasted_ms), "{outage:?}");
}

#[test]
fn the_causes_that_a_log_states_are_quoted() {
    for (line, cause) in [
        (
            "Redis 7.0.15 crashed by signal: 11, si_code: 0",
            "crashed by signal 11",
        ),
        (
            "==> db.c:12 'key != NULL' is not true",
            "crashed on a failed assertion",
        ),
        (
            "Out Of Memory allocating 64 bytes!",
            "crashed because it was out of memory",
        ),
        (
            "Fatal: can't update cluster config file.",
            "could not write its nodes.conf",
        ),
        (
            "Unrecoverable error: corrupted cluster config file.",
            "could not use its nodes.conf",
        ),
        ("Received SIGTERM scheduling shutdown...", "got SIGTERM"),
        (
            "Background saving terminated by signal 9",
            "failed in a background save",
        ),
    ] {
        assert_says(
            &said_about(&format!("0 M {line}")),
            &format!("{cause}: \"{line}\""),
        );
    }
}

#[test]
fn what_is_remarkable_is_said_without_an_outage_too() {
    let copy = "S Full resync from master: ID1:7";
    for (log, remark) in [
        (
            "0 M Background saving error\n8 M Background saving terminated with success",
            "(MISCONF) until a save worked again, 8.00 s later",
        ),
        (
            "0 M Manual failover timed out.\n9 M Manual failover timed out.",
            "timed out (2 times",
        ),
        (
            "0 S Trying a partial resynchronization (request ID1:746).\n1 S Done loading RDB, keys loaded: 0, keys expired: 0.",
            "a copy of 0 keys",
        ),
        (
            "0 S Start of election delayed for 750 milliseconds (rank #0, offset 0).\n1 S Failover election won: I'm the new master.",
            "won with replication offset 0",
        ),
        (
            "0 C DB saved on disk\n90 M Background saving terminated with success",
            "did not run for up to that time",
        ),
        (
            "0 M Configuration change detected. Reconfiguring myself as a replica of ID2",
            "was replaced, and became a replica of 22222222",
        ),
        (
            "0 M Failover auth denied to ID2: its master is up",
            "refused to vote for 22222222",
        ),
        (
            "0 M Migrating slot 7 to node ID2 ()",
            "began to migrate slot 7",
        ),
        (
            "0 M Unable to partial resync with slave 10.0.0.1:6379 for lack of backlog",
            "repl-backlog-size",
        ),
        (
            &format!("0 {copy}\n60 {copy}\n120 {copy}"),
            "3 full resyncs within 120 s",
        ),
        (
            "0 M Background saving terminated with success",
            "1 line of secret",
        ),
    ] {
        assert_says(&said_about(log), remark);
    }
}

#[test]
fn lines_that_can_be_the_cause_are_explained() {
    for (line, meaning) in [
        (
            "Address updated for node ID2 (), now 10.0.0.9:6379",
            "learned a new address of 22222222",
        ),
        (
            "PONG contains mismatching sender ID. About node ID2 added 9 ms ago",
            "found another node at the address of 22222222",
        ),
        (
            "Disconnecting timedout replica (streaming sync): 10.0.0.9:6379",
            "(repl-timeout)",
        ),
        (
            "I have keys for slot 7, but the slot is assigned to another node. Deleting keys in the slot.",
            "deleted its keys",
        ),
        (
            "I have keys for slot 7, but the slot is assigned to another node. Setting it to importing state.",
            "had keys of a slot",
        ),
        (
            "Dual channel replication: Unable to AUTH to Primary: -WRONGPASS",
            "could not authenticate",
        ),
    ] {
        assert_says(&said_about(&format!("0 M {line}")), meaning);
    }
}

#[test]
fn a_new_address_is_blamed_only_if_the_replica_never_reached_its_master_there() {
    const BLAME: &str =
        "got a new address for its master 22222222 at 10.0.0.9:6379, and could not connect";
    let log = "4 S Address updated for node ID2, now 10.0.0.9:6379
               4 S Connecting to MASTER 10.0.0.9:6379
               65 S Timeout connecting to the MASTER...";
    assert_says(said_about(log).lines().next().unwrap(), BLAME);
    let reached = format!("{log}\n66 S Master replied to PING, replication can continue...");
    let of_another_node = log.replace("now 10.0.0.9", "now 10.0.0.8");
    for log in [reached, of_another_node] {
        assert!(!said_about(&log).contains("a new address for its master"));
    }
}

#[test]
fn an_unknown_warning_is_shown_once_but_no_routine_and_no_crash_report() {
    let text = said_about(
        "0 M # Configuration loaded
         1 M # Module search lost 3 indexes
         2 M A notice of a module
         3 M # Module search lost 14 indexes
         4 M # Redis 7.0.15 crashed by signal: 11, si_code: 0
         4 M # Accessing address: (nil)",
    );
    let warnings = Vec::from_iter(text.lines().filter(|it| it.contains("warned")));
    assert_eq!(
        warnings,
        ["secret warned: \"Module search lost 3 indexes\" (2 times, until 00:00:03.000)"]
    );
}

/// What a voter logs when a master is replaced, from this second on.
fn failover_at(second: u32) -> String {
    format!(
        "{second} M FAIL message received from ID1 about ID2
         {second} M Cluster state changed: fail
         {second}.7 M Failover auth granted to ID3 for epoch {second}
         {second}.8 M Cluster state changed: ok
         {second}.9 M Clear FAIL state for node ID2: master without slots is reachable again.\n"
    )
}

/// What a replica of Redis 7.0 logs with `loglevel warning` when it takes over.
const WARNED_ELECTION: &str =
    "15.4 S # Start of election delayed for 730 milliseconds (rank #0, offset 251).
    16.2 S # Starting a failover election for epoch 6.
    16.3 S # Failover election won: I'm the new master.";

#[test]
fn the_warnings_of_redis_7_0_prove_an_outage() {
    let refused =
        |second| format!("{second} S # Error condition on socket for SYNC: Connection refused\n");
    let refusals: String = (11..=15).map(refused).collect();
    let text = said_about(&format!(
        "11 S # Connection with master lost.\n{refusals}{WARNED_ELECTION}"
    ));
    assert_says(&text, "The master of secret was down for at least 5.30 s");
    assert_says(&text, "FAIL marks need loglevel notice, the default.\n");
    // It may have been back after an earlier restart.
    let text = said_about(&format!(
        "1 S # Connection with master lost.\n{}{WARNED_ELECTION}",
        refused(1)
    ));
    assert_says(&text, "for at least 900 ms plus the node-timeout");
}

#[test]
fn the_warnings_of_a_quick_promotion_are_of_one_node() {
    let log = "1 S # Cluster state changed: fail\n1.004 M # Cluster state changed: fail";
    assert_says(&said_about(log), "2 lines of secret");
}

#[test]
fn the_warnings_of_a_manual_failover_prove_no_outage() {
    let text = said_about(&WARNED_ELECTION.replace("730", "0"));
    assert_says(&text, "do not prove that a master was down");
}

/// Reads one log for each node, which is called `n0`, `n1` and so on.
pub(crate) fn of_nodes(logs: &[&str]) -> Incidents {
    let folder = tempfile::tempdir().unwrap();
    for (number, log) in logs.iter().enumerate() {
        fs::write(folder.path().join(format!("n{number}.log")), written(log)).unwrap();
    }
    read(&[folder.path().to_owned()])
}

#[test]
fn two_masters_that_are_gone_leave_no_quorum_unless_a_replica_wins() {
    let replica = |host: u8| {
        let attempt = |second| {
            format!(
                "{second} S Connecting to MASTER 10.0.0.{host}:6379
             {second} S MASTER <-> REPLICA sync started
             {second} S Error condition on socket for SYNC: Connection refused\n"
            )
        };
        (1..12).map(attempt).collect::<String>() + "7.5 S Cluster state changed: fail\n"
    };
    let first = |logs: &[&str]| of_nodes(logs).overview().explanations.join("\n");
    assert!(
        first(&[&replica(1), &replica(2)]).starts_with("There was no quorum: 2 masters were down")
    );
    assert!(!first(&[&replica(1), &replica(1)]).contains("2 masters"));
    let warnings: String = (1..14)
        .map(|it| format!("{it} S # Error condition on socket for SYNC: Connection refused\n"))
        .collect();
    let warnings = warnings + "7.5 S # Cluster state changed: fail";
    assert_says(
        &first(&[&warnings, &warnings]),
        "If those are half of all masters or more",
    );
    assert!(!first(&[&warnings]).contains("quorum"));
    let winner = replica(2) + "11.5 S Failover election won: I'm the new master.";
    assert!(!first(&[&replica(1), &winner]).contains("quorum"));
    for name in [KILLED, PAUSED, SHARD_LOST, TWO_KILLED] {
        assert!(
            !explain(&read(&[folder(name)]))
                .explanations
                .join(" ")
                .contains("quorum"),
            "{name}"
        );
    }
}

const STORM: &str = "5000.1 M FAIL message received from ID1 about ID2
    5000.3 M FAIL message received from ID2 about ID3
    5000.4 M FAIL message received from ID2 about ID1\n";

#[test]
fn the_first_sentence_is_about_the_worst_event_or_that_at_the_given_time() {
    let incidents = of_nodes(&[&format!(
        "60 M Manual failover timed out.\n{STORM}9000 M Migrating slot 7 to node ID2 ()"
    )]);
    assert_says(
        &incidents.overview().explanations[0],
        "At 01:23:20.100, 3 nodes were marked FAIL within 300 ms",
    );
    let early = incidents.other_event_at("00:01").unwrap().unwrap();
    assert_says(&early.explanations[0], "gave up a manual failover");
}

#[test]
fn an_outage_does_not_hide_a_storm_at_another_time() {
    let incidents = of_nodes(&[&(failover_at(9) + STORM)]);
    assert_says(
        &explain(&incidents).explanations.join(" "),
        "3 nodes were marked FAIL",
    );
    assert!(incidents.other_event_at("01:23").unwrap().is_some());
    assert!(incidents.other_event_at("00:00").unwrap().is_none());
}

#[test]
fn an_outage_that_has_not_ended_is_worse_than_a_longer_one() {
    let open = "900 M FAIL message received from ID2 about ID1\n900 M Cluster state changed: fail";
    let closed = "9 M Cluster state changed: fail\n19 M Cluster state changed: ok";
    let incidents = of_nodes(&[&format!("{closed}\n{open}")]);
    assert_eq!((incidents.longest(), incidents.worst()), (Some(0), Some(1)));
}

#[test]
fn resyncs_that_go_on_after_an_outage_did_not_happen_before_it() {
    let said = |last: u32| {
        let copies =
            [1, 2, last].map(|second| format!("{second} S Full resync from master: ID1:{second}"));
        explain(&of_nodes(&[&failover_at(100), &copies.join("\n")]))
            .explanations
            .join(" ")
    };
    assert_says(
        &said(3),
        "Shortly before: At 00:00:01.000, n1 began 3 full resyncs",
    );
    assert!(!said(110).contains("Shortly before"));
}

#[test]
fn a_vote_does_not_prove_who_took_over() {
    let text = said_about(&failover_at(9));
    assert_says(
        &text,
        "Another node took over. In that time, secret voted for 33333333.",
    );
    assert_says(&text, "which node replaced 22222222");
}

#[test]
fn a_manual_failover_shortly_before_an_outage_is_part_of_its_story() {
    let text = said_about(&format!(
        "0 M Manual failover requested by replica ID3.\n{}",
        failover_at(100)
    ));
    assert_says(
        &text,
        "Shortly before: At 00:00:00.000, secret paused its clients for a manual failover",
    );
}

#[test]
fn thousands_of_outages_are_all_listed() {
    let folder = tempfile::tempdir().unwrap();
    let log: String = (0..2100).map(|count| failover_at(count * 100)).collect();
    fs::write(folder.path().join("n0.log"), written(&log)).unwrap();
    assert_eq!(read(&[folder.path().to_owned()]).outages().len(), 2100);
}

#[test]
fn lines_of_several_nodes_with_one_pid_ask_for_the_field() {
    let logs = merged(KILLED, |node, line| {
        format!(
            "{{\"who\":\"{node}\",\"log\":\"1{}\"}}",
            &line[line.find(':').unwrap()..]
        )
    });
    let paths = [logs.path().join("all.txt")];
    let error = Incidents::read(&paths, &Knowledge::default()).unwrap_err();
    assert_says(&error.to_string(), "--node-field");
    let known = Knowledge {
        node_field: Some("who".into()),
        ..Knowledge::default()
    };
    let incident = explain(&Incidents::read(&paths, &known).unwrap());
    assert_eq!(incident.explanations[0], explained(&[folder(KILLED)]));
}

#[test]
fn a_table_with_unknown_titles_says_which_column_is_the_node() {
    let read_with = |titles: &str, row: fn(&str) -> String| {
        let logs = merged(KILLED, |node, line| {
            format!("{},\"{}\"", row(node), line.replace('"', "\"\""))
        });
        let path = logs.path().join("all.txt");
        fs::write(
            &path,
            format!("{titles}\n{}", fs::read_to_string(&path).unwrap()),
        )
        .unwrap();
        explain(&read(&[path]))
    };
    let clear = read_with("Stufe,Rechner,Meldung", |node| format!("info,{node}"));
    assert_eq!(clear.explanations[0], explained(&[folder(KILLED)]));
    assert_says(
        &clear.read.join(" "),
        "the only column with names (Rechner)",
    );
    let unclear = read_with("a,b,c", |node| format!("{node},x{node}"));
    assert_says(
        &unclear.read.join(" "),
        "no column (a, b, c) is known to name the node",
    );
}

#[test]
#[cfg(unix)]
fn a_named_pipe_is_read_once() {
    let logs = merged(KILLED, |node, line| format!("[pod/{node}/redis] {line}"));
    let (file, pipe) = (logs.path().join("all.txt"), logs.path().join("pipe"));
    assert!(
        std::process::Command::new("mkfifo")
            .arg(&pipe)
            .status()
            .unwrap()
            .success()
    );
    std::thread::scope(|scope| {
        scope.spawn(|| fs::write(&pipe, fs::read(&file).unwrap()).unwrap());
        assert_eq!(
            explained(std::slice::from_ref(&pipe)),
            explained(&[folder(KILLED)])
        );
    });
}

#[test]
fn logs_of_collectors_give_the_same_explanation() {
    let expected = explained(&[folder(KILLED)]);
    let without_pid = |line: &str| format!("1{}", &line[line.find(':').unwrap()..]);
    let kubectl = merged(KILLED, |node, line| {
        format!("[pod/{node}/redis] {}", without_pid(line))
    });
    let compose = merged(KILLED, |node, line| {
        format!("\u{1b}[36m{node}  | \u{1b}[0m{}", without_pid(line))
    });
    let journald = merged(KILLED, |node, line| {
        format!("Dec 24 05:00:00 {node} redis-server[7]: {line}")
    });
    let ticket = merged(KILLED, |node, line| {
        format!("**{node} | {}**", line.replace(" * ", " \\* "))
    });
    for logs in [kubectl, compose, journald, ticket] {
        assert_eq!(explained(&[logs.path().join("all.txt")]), expected);
    }
}

#[test]
fn syslog_has_no_role_no_year_and_only_seconds() {
    let logs = merged(TWO_KILLED, |node, line| {
        let words: Vec<&str> = line.splitn(7, ' ').collect();
        let time = words[4].split('.').next().unwrap();
        let pid = words[0].split(':').next().unwrap();
        format!("Dec 24 {time} {node} redis[{pid}]: {}", words[6])
    });
    let incidents = read(&[logs.path().join("all.txt")]);
    let outage = &incidents.outages()[0];
    assert_eq!((outage.day(), outage.lasted_ms), ("24 Dec".into(), 8000.0));
    assert_eq!(outage.successors, ["n7", "n8"]);
}

#[test]
fn clocks_that_differ_are_corrected() {
    let logs = copied(KILLED, |node, text| {
        Some(match node {
            "n0" => text
                .replace(" 05:00:3", " 05:00:4")
                .replace(" 05:00:2", " 05:00:3"),
            "n4" => text.replace(" 05:00:", " 06:00:"),
            _ => text,
        })
    });
    let incident = explain(&read(&[logs.path().to_owned()]));
    assert_says(&incident.explanations[0], "at least 7.04 s");
    assert_says(&incident.read[1], "The clock of n0 is 10.0 s ahead");
    assert_says(&incident.read[2], "The clock of n4 is 60 min 0 s ahead");
}

#[test]
fn one_event_does_not_compare_clocks_that_nothing_synchronizes() {
    // The clocks of m1 and r1 differ. m1 was paused, and reads the FAIL message when the clock of r1 happens to agree with m2.
    let m1 = "
        1.000 M Partial resynchronization not accepted: Replication ID mismatch (Replica asked for 'ID2', my replication IDs are 'ID3' and 'ID3')
        9.536 M FAIL message received from ID3 about ID1
        9.540 M Partial resynchronization request from 10.0.0.2:6379 accepted. Sending 432 bytes of backlog starting from offset 9.";
    let r1 = "
        3.600 S Trying a partial resynchronization (request ID2:1).
        12.140 S Trying a partial resynchronization (request ID3:9).";
    let m2 = "
        12.000 M Marking node ID1 as failing (quorum reached).
        15.000 M Marking node ID2 as failing (quorum reached).";
    let r2 = "
        12.000 S FAIL message received from ID3 about ID1
        15.000 S FAIL message received from ID3 about ID2";
    let folder = tempfile::tempdir().unwrap();
    for (node, log) in [("m1", m1), ("r1", r1), ("m2", m2), ("r2", r2)] {
        fs::write(folder.path().join(format!("{node}.log")), written(log)).unwrap();
    }
    let said = read(&[folder.path().to_owned()]).overview().read;
    assert_eq!(said.len(), 2, "{said:?}");
    assert_says(&said[1], "The clock of m1 is 2.60 s behind");
}

#[test]
fn a_message_of_valkey_without_a_line_end_names_no_node() {
    let remark = "monotonic: x86 linux, 'constant_tsc' flag not present";
    let clean = explain(&read(&[folder(PAUSED)]));
    let glued = copied(PAUSED, |_, text| Some(format!("{remark}{text}")));
    let glued = explain(&read(&[glued.path().to_owned()]));
    assert_eq!(
        (glued.explanations, glued.read),
        (clean.explanations, clean.read)
    );
}

#[test]
fn a_rotated_log_and_missing_logs_are_enough() {
    // The files with the lines before the failure were deleted.
    let tail = |text: String| {
        text.split_inclusive('\n')
            .filter(|line| *line > "2" && !line.contains(" 05:00:2"))
            .collect()
    };
    let rotated = copied(KILLED, |_, text| Some(tail(text)));
    let rotated = explained(&[rotated.path().to_owned()]);
    assert_says(&rotated, "Shard n1 was down");
    assert_says(&rotated, "n4 took over");
    let only =
        |nodes: &'static [&str]| copied(KILLED, |node, text| nodes.contains(&node).then_some(text));
    let some = explained(&[only(&["n0", "n4"]).path().to_owned()]);
    assert_says(&some, "Shard 71dbc9e2 was down");
    assert_says(&some, "n4 took over");
    assert_says(
        &explained(&[only(&["n2"]).path().to_owned()]),
        "64dd6fa4 took over.",
    );
}

#[test]
fn several_outages_are_listed_and_chosen_by_time() {
    let logs = copied(KILLED, |_, text| {
        let later = text.replace(" 05:00:", " 07:30:").replace(
            "No cluster configuration found",
            "Node configuration loaded",
        );
        Some(text + &later)
    });
    let incidents = read(&[logs.path().to_owned()]);
    let times: Vec<String> = incidents
        .outages()
        .iter()
        .map(|outage| outage.time())
        .collect();
    assert!(
        times.iter().any(|time| time.starts_with("05:00:30")),
        "{times:?}"
    );
    let chosen = incidents.at("07:30:31").unwrap().unwrap();
    assert!(times[chosen].starts_with("07:30"), "{times:?}");
    assert!(matches!(
        incidents.at("noon"),
        Err(IncidentError::NoTime(_))
    ));
}

#[test]
fn with_hidden_addresses_no_text_of_a_log_is_left() {
    let log = "0 S Connecting to MASTER secret.example:6379
               1 S Error condition on socket for SYNC: secret
               2 S Failed trying to load the MASTER synchronization DB from /secret
               3 S FAIL message received from ID1 (secret-1) about ID2 (secret 2)
               3 S Cluster state changed: fail
               4 S Redis version=7.secret, bits=64
               4 S # Address updated for node ID2 (secret 2), now secret:1
               4 S # Cluster forget ID2 (user request from 'secret').
               4 S # A secret warning
               5 S Guru Meditation: secret";
    let known = Knowledge {
        hides_addresses: true,
        ..Knowledge::default()
    };
    let text = said_with(log, &known);
    assert_says(&text, "node-1 crashed on an internal error");
    assert!(
        !text.contains("secret") && !text.contains("22222222"),
        "{text}"
    );
}

#[test]
fn the_drill_repeats_the_incident() {
    for (name, outcome) in [
        (KILLED, "n4 took over in 5 of 5 runs"),
        (
            MAJORITY_PAUSED,
            "Commands for the shards of n0 and n1 failed",
        ),
    ] {
        let incidents = read(&[folder(name)]);
        let repetition = incidents.repeat(&explain(&incidents)).unwrap();
        assert_says(&repetition.agreement[0], outcome);
    }
}

#[test]
fn logs_without_a_cluster_are_named() {
    let message = |text: &str| {
        let out = tempfile::tempdir().unwrap();
        let path = out.path().join("redis.log");
        fs::write(&path, text).unwrap();
        Incidents::read(&[path], &Knowledge::default())
            .unwrap_err()
            .to_string()
    };
    let line = |role: char, text: &str| format!("7:{role} 24 Dec 2026 05:00:00.000 * {text}\n");
    let sentinel = message(&line('X', "+sdown master mymaster 10.0.0.1 6379"));
    assert!(sentinel.contains("logs of Sentinel"), "{sentinel}");
    let single = message(&line('M', "Running mode=standalone, port=6379."));
    assert!(single.contains("single servers"), "{single}");
    let other = message("GET / 200\n");
    assert!(
        other.contains("no lines of a Redis or Valkey server"),
        "{other}"
    );
}

#[test]
fn the_silence_of_a_master_does_not_last_until_an_election_that_it_hears_of_at_once() {
    let with_last_line = |replaced_s: f64, slowlog: &str, line: &str| {
        let folder = tempfile::tempdir().unwrap();
        let old = format!(
            "1 M Node configuration loaded, I'm ID1\n1 M Ready to accept connections\n3 M Cluster state changed: ok
            {replaced_s} M {line}
            {replaced_s} M Configuration change detected. Reconfiguring myself as a replica of ID2"
        );
        let new = format!(
            "1 S Node configuration loaded, I'm ID2\n9 S FAIL message received from ID3 about ID1
            9.1 S Start of election delayed for 800 milliseconds (rank #0, offset 5).
            9.9 S Starting a failover election for epoch 7.\n9.9 S Failover election won: I'm the new master.
            {replaced_s} M Clear FAIL state for node ID1: master without slots is reachable again."
        );
        for (name, log) in [("old.log", old), ("new.log", new)] {
            fs::write(folder.path().join(name), written(&log)).unwrap();
        }
        fs::write(folder.path().join("slowlog.txt"), slowlog).unwrap();
        let incident = explain(&read(&[folder.path().to_owned()]));
        incident.diagnostics[0].title.in_drill()
    };
    let said = |replaced_s, slowlog: &str| {
        with_last_line(
            replaced_s,
            slowlog,
            "Connection with replica 192.0.2.2:6379 lost.",
        )
    };
    assert_says(
        &with_last_line(15.0, "", "DB saved on disk"),
        "suspect: it saved its data",
    );
    assert_says(&said(9.95, ""), "was silent for at least the node-timeout");
    assert_says(&said(10.7, ""), "was silent for at least 1.70 s plus");
    // Nor does a short command explain a long silence.
    let keys = |ended_s: u64, took_s: u64| {
        format!(
            "1\n{}\n{took_s}000000\nkeys\n*\n192.0.2.9:5",
            1_767_225_600 + ended_s
        )
    };
    assert_says(
        &said(15.0, &keys(9, 2)),
        "was silent for at least 6.00 s plus",
    );
    assert_says(&said(15.0, &keys(14, 8)), "suspect: the command KEYS");
}

#[test]
fn the_pause_to_tune_for_begins_before_a_mark_that_lacked_a_quorum() {
    let command = |stop: &str| {
        let folder = tempfile::tempdir().unwrap();
        let old = "1 M Node configuration loaded, I'm ID1\n1 M Ready to accept connections\n3 M Cluster state changed: ok
            140 M Configuration change detected. Reconfiguring myself as a replica of ID2";
        let other = format!(
            "1 M Node configuration loaded, I'm ID3\n3 M Cluster state changed: ok\n{stop}"
        );
        let new =
            "1 S Node configuration loaded, I'm ID2\n3 S Cluster state changed: ok
            130 S FAIL message received from ID3 about ID1\n131 S Failover election won: I'm the new master.
            140 M Clear FAIL state for node ID1: master without slots is reachable again.";
        for (name, log) in [("old.log", old), ("new.log", new), ("other.log", &other)] {
            fs::write(folder.path().join(name), written(log)).unwrap();
        }
        let incident = explain(&read(&[folder.path().to_owned()]));
        let steps = incident
            .diagnostics
            .iter()
            .flat_map(|found| &found.next_steps);
        let mut commands = steps.flat_map(|step| &step.commands);
        commands
            .find(|command| command.contains("tune"))
            .unwrap()
            .clone()
    };
    assert_says(&command(""), "--pause 33s");
    let stop = "110 M Cluster state changed: fail\n129 M Cluster state changed: ok";
    assert_says(&command(stop), "--pause 53s");
}

#[test]
fn a_cut_fail_message_is_used_or_named_and_proves_no_lost_quorum() {
    let said = |rest: &str| {
        said_about(&format!(
            "1 M 10 changes in 300 seconds. Saving...\n9 M FAIL message rec{rest}\n9 M Cluster state changed: fail"
        ))
    };
    assert_says(
        &said("eived from ID1 about 2222222222$"),
        "Shard 22222222 was down",
    );
    for rest in ["", "eived from ID1 about 22>"] {
        assert_says(&said(rest), "could not be read: secret.log:2");
        assert!(!said(rest).contains("quorum"));
    }
}

#[test]
fn a_cut_offset_is_not_offset_zero() {
    let text = said_about(&WARNED_ELECTION.replace("set 251).", ""));
    assert!(!text.contains("offset 0"), "{text}");
}

#[test]
fn the_reason_of_a_replica_comes_first_also_if_no_line_names_its_master() {
    let mark = "9 S FAIL message received from ID1 about ID2\n9 S Cluster state changed: fail\n";
    for (line, reason) in [
        (
            "Disconnected from master for longer than allowed.",
            "validity-factor",
        ),
        (
            "Failover attempt expired.\n90 S Needed quorum: 2. Number of votes received so far: 1",
            "votes (1 of the 2",
        ),
    ] {
        for before in ["", mark] {
            let text = said_about(&format!(
                "{before}90 S Currently unable to failover: {line}"
            ));
            assert_says(text.lines().next().unwrap(), reason);
        }
    }
}

#[test]
fn a_fork_is_quoted_only_if_the_master_was_away_after_it() {
    let said = |next: &str| {
        said_about(&format!(
            "1 M Background saving started by pid 9\n41 M {next}\n42 C RDB: 900 MB of memory used by copy-on-write"
        ))
    };
    assert_says(
        &said("Cluster state changed: fail"),
        "40.0 s later. The child wrote: \"RDB: 900 MB",
    );
    assert!(!said("Background saving terminated with success").contains("child"));
}

#[test]
fn a_new_id_is_a_lost_nodes_conf_only_after_a_restart() {
    let first_life = "0 M No cluster configuration found, I'm ID1\n0 M Ready to accept connections\n3 M Cluster state changed: ok";
    let is_blamed = |line: &str| {
        said_about(&format!("{first_life}\n60 M {line}")).contains("restarted without nodes.conf")
    };
    assert!(is_blamed("No cluster configuration found, I'm ID2"));
    assert!(!is_blamed("Node configuration loaded, I'm ID1"));
    assert!(!is_blamed("Node hard reset, now I'm ID2"));
}
