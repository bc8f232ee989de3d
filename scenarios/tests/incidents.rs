//! `redrill incident` explains failures of real servers. Their logs are in `incidents`, without the lines that say nothing
//! about failures. What really happened is known: a client wrote all the time.

use std::fs;
use std::path::{Path, PathBuf};

use redrill::incident::{Incident, IncidentError, Incidents, Knowledge};

const KILLED: &str = "kill-redis-7.4";
const PAUSED: &str = "stall-valkey-9.0";
const SHARD_LOST: &str = "shard-lost-valkey-8.1";
const MAJORITY_PAUSED: &str = "majority-stalled-redis-7.0";
const TWO_KILLED: &str = "two-masters-redis-8";

fn folder(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests/incidents")
        .join(name)
}

fn read(paths: &[PathBuf]) -> Incidents {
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

/// Checks the length of the outage. `real_ms` is how long clients could not write.
#[track_caller]
fn assert_length(incident: &Incident, shard: &str, real_ms: f64, tolerance_ms: f64) {
    let outage = incident
        .measures
        .outages
        .iter()
        .find(|outage| outage.shard == shard)
        .unwrap();
    let error_ms = (outage.lasted_ms - real_ms).abs();
    assert!(
        error_ms < tolerance_ms,
        "{} instead of {real_ms} ms",
        outage.lasted_ms
    );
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
    let incident = explain(&read(&[folder(KILLED)]));
    assert_eq!(
        incident.explanations[0],
        "Shard n1 was down for 7.04 s (n1 ended without a message). n4 took over."
    );
    assert_length(&incident, "n1", 7081.0, 100.0);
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
fn the_start_of_a_pause_is_an_estimate_and_the_loss_has_a_limit() {
    let incident = explain(&read(&[folder(PAUSED)]));
    assert_eq!(
        incident.explanations[0],
        "Shard n1 was down for 7.08 s (n1 was paused or cut off; the start is estimated). n4 took over."
    );
    assert!(incident.course[0].is_guess, "{:?}", incident.course[0]);
    assert_length(&incident, "n1", 7391.0, 5000.0 / 3.0);
    assert!(
        incident.losses[0]
            .text
            .starts_with("n1 had at most 429 bytes"),
        "{:?}",
        incident.losses
    );
}

#[test]
fn a_shard_without_a_replica_left_comes_back_without_data() {
    let incident = explain(&read(&[folder(SHARD_LOST)]));
    let text = &incident.explanations[0];
    assert!(
        text.contains("n1 came back by itself. No replica was left to take over."),
        "{text}"
    );
    assert_length(&incident, "n1", 35_062.0, 5000.0 / 3.0);
    // 618 acknowledged writes were lost.
    assert!(
        incident.losses[0].text.starts_with("Everything in n1"),
        "{:?}",
        incident.losses
    );
}

#[test]
fn two_silent_masters_are_found_although_no_line_names_them() {
    let incident = explain(&read(&[folder(MAJORITY_PAUSED)]));
    let text = &incident.explanations[0];
    assert!(
        text.starts_with("Shards n0 and n1 were down for 15.1 s (n0 and n1 were paused or cut off"),
        "{text}"
    );
    assert!(
        text.ends_with("because 2 of the 3 masters with slots must agree, and only 1 was left."),
        "{text}"
    );
    assert_length(&incident, "n0", 15_020.0, 5000.0 / 3.0);
}

#[test]
fn two_of_five_masters_are_replaced() {
    let incident = explain(&read(&[folder(TWO_KILLED)]));
    assert_eq!(
        incident.explanations[0],
        "Shards n2 and n3 were down for 8.05 s (n2 and n3 ended without a message). n7 and n8 took over."
    );
    assert_length(&incident, "n2", 8065.0, 100.0);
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
    for logs in [kubectl, compose, journald] {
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
    let text = explained(&[logs.path().join("all.txt")]);
    assert!(text.starts_with("Shards n2 and n3 were down for 8.00 s (n2 and n3 ended without a message). n7 and n8 took"), "{text}");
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
    assert!(
        incident.explanations[0].ends_with("n4 took over."),
        "{:?}",
        incident.explanations
    );
    assert_length(&incident, "n1", 7081.0, 150.0);
    let unknown = incident.unknown.join("\n");
    assert!(
        unknown.contains("The clock of n0 is 10.0 s ahead"),
        "{unknown}"
    );
    assert!(
        unknown.contains("The clock of n4 is 3600.0 s ahead"),
        "{unknown}"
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
    assert_eq!(
        explained(&[rotated.path().to_owned()]),
        explained(&[folder(KILLED)])
    );
    let only =
        |nodes: &'static [&str]| copied(KILLED, |node, text| nodes.contains(&node).then_some(text));
    let some = explained(&[only(&["n0", "n4"]).path().to_owned()]);
    assert_eq!(
        some,
        "Shard 71dbc9e2 was down for 7.04 s (71dbc9e2 did not answer). n4 took over."
    );
    let one = explained(&[only(&["n2"]).path().to_owned()]);
    assert!(one.ends_with("64dd6fa4 took over."), "{one}");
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
    let chosen = incidents.at("07:30").unwrap().unwrap();
    assert!(times[chosen].starts_with("07:30"), "{times:?}");
    assert!(matches!(
        incidents.at("noon"),
        Err(IncidentError::NoTime(_))
    ));
}

#[test]
fn hidden_addresses_are_nowhere() {
    let known = Knowledge {
        hides_addresses: true,
        ..Knowledge::default()
    };
    let incidents = Incidents::read(&[folder(KILLED)], &known).unwrap();
    let incident = incidents.explain(0).unwrap();
    assert_eq!(
        incident.explanations[0],
        "Shard m2 was down for 7.04 s (m2 ended without a message). r2 took over."
    );
    let all = format!(
        "{:?} {:?} {:?}",
        incident.course, incident.lines, incident.unknown
    );
    assert!(!all.contains("10.0.0.") && !all.contains("n4"), "{all}");
}

#[test]
fn the_drill_repeats_the_incident() {
    for name in [KILLED, MAJORITY_PAUSED] {
        let incidents = read(&[folder(name)]);
        let repetition = incidents.repeat(&explain(&incidents)).unwrap();
        let agreement = &repetition.agreement[0];
        assert!(
            agreement.contains("in 5 of 5 runs"),
            "{agreement}\n{}",
            repetition.text
        );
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
