//! From `redrill record` to a sweep.

use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::process::{Command, Stdio};

use redrill::sweep::{Finished, Options, Sweep};
use redrill_reports::html::sweep_report;
use redrill_reports::sweep::{Sweep as SweepResult, table};
use serde_json::json;

use crate::support::{one_line, redrill};

#[test]
fn an_interrupted_record_keeps_its_pause_and_can_be_continued() {
    let folder = tempfile::tempdir().unwrap();
    let peer = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = peer.local_addr().unwrap().to_string();
    let record = ["record", "--name", "m1", "--out", ".", "--peer", &address];
    let mut recorder = Command::new(env!("CARGO_BIN_EXE_redrill"))
        .args(record)
        .current_dir(&folder)
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    BufReader::new(recorder.stderr.as_mut().unwrap())
        .lines()
        .next();
    let again = || redrill(folder.path(), &[&record[..], &["--for", "1ms"]].concat());
    let refused = again();
    let signals = format!(
        "kill -STOP {0}; sleep 1; kill -INT {0}; kill -CONT {0}",
        recorder.id()
    );
    Command::new("sh").args(["-c", &signals]).status().unwrap();
    assert!(recorder.wait().unwrap().success());
    assert!(
        refused.err.contains("another `redrill record`"),
        "{}",
        refused.err
    );

    let path = folder.path().join("m1.csv");
    std::fs::write(&path, std::fs::read_to_string(&path).unwrap() + "17981").unwrap();
    assert_eq!(again().code, 0);
    assert!(
        std::fs::read_to_string(&path)
            .unwrap()
            .contains(",usual-rtt,")
    );
    let drill = redrill::Drill::parse(format!("weather.records = {:?}", folder.path())).unwrap();
    let mut pauses = drill.scenario().weather.recorded_pauses.iter();
    assert!(pauses.any(|it| it.node == Some(0) && it.lasts_us > 500_000));
}

/// Compares node-timeouts of 1 s and 20 s with the `own` one, if the host of `m2` has these lines in a calm record.
fn swept(own: u32, hours: u32, lines: &str, slo: &str) -> SweepResult {
    let folder = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| std::fs::write(folder.path().join(name), text).unwrap();
    write(
        "drill.toml",
        &format!(
            "config.cluster-node-timeout = {own}\nworkload.clients = {{ count = 1, rate = \"5/s\" }}"
        ),
    );
    for name in ["m1", "m2", "m3", "r1", "r2", "r3"] {
        let lines = if name == "m2" { lines } else { "" };
        write(
            &format!("{name}.csv"),
            &format!("0,start,0,{name}\n{lines}\n{},alive,0,\n", hours * 3600),
        );
    }
    let options = Options {
        records: Some(folder.path().to_owned()),
        slo: slo.lines().map(str::to_owned).collect(),
        ..super::options(&["config.cluster-node-timeout=1000,20000"], 1)
    };
    let sweep = Sweep::from_file(folder.path().join("drill.toml"), &options).unwrap();
    sweep.run(&Finished::default(), |_, _| Ok(())).unwrap()
}

/// False failovers per day with both node-timeouts, if the host of `m2` has these lines in a calm day.
fn false_failovers(lines: &str) -> [f64; 2] {
    let swept = json!(swept(5000, 24, lines, ""));
    [0, 1].map(|index| {
        let measure = &swept["statistics"][index]["measures"]["false-failovers"];
        measure["per_day"]["estimate"].as_f64().unwrap().round()
    })
}

#[test]
fn a_recorded_pause_replaces_a_master_and_an_fsync_of_the_same_length_does_not() {
    assert_eq!(
        false_failovers("5000,pause,6000,\n7000,fsync,6001,"),
        [1.0, 0.0]
    );
}

#[test]
fn a_host_that_loses_all_links_at_once_is_replaced_once() {
    let lines = ["m1", "m3", "r1", "r2", "r3"]
        .map(|peer| format!("4999,rtt,300,{peer}\n5000,lost,6000,{peer}"));
    assert_eq!(false_failovers(&lines.join("\n")), [1.0, 0.0]);
}

const CALM: &str = "100,pause,102,";
const LONG_PAUSE: &str = "100,pause,6000,";
const DAILY: &str = "false-failovers < 1/day";

/// Checks that the terminal and JSON recommend this node-timeout or none, and that the advice has these sentences.
#[track_caller]
fn assert_advice(swept: &SweepResult, timeout: Option<&str>, sentences: &[&str]) {
    let text = table::render(swept, false);
    let said = one_line(&text);
    let index = swept.advice.chosen.or(swept.advice.preferred);
    let label = index.map(|it| swept.data.configurations[it].label.as_str());
    let start = match swept.advice.chosen {
        Some(_) => "Take cluster-node-timeout ",
        None => "The best candidate is cluster-node-timeout ",
    };
    let taken = said
        .split_once(start)
        .and_then(|(_, rest)| rest.split([':', '.']).next());
    assert_eq!((label, taken), (timeout, timeout), "{text}");
    for sentence in sentences {
        assert!(said.contains(sentence), "{sentence}\n{text}");
    }
    assert!(!said.contains("The lowest"), "{text}");
    assert!(!said.contains("would probably decide"), "{text}");
}

#[test]
fn a_calm_hour_is_too_short_for_an_objective_about_a_day() {
    let swept = swept(5000, 1, CALM, DAILY);
    let sentences = [
        "Do not lower cluster-node-timeout yet.",
        "The record of 60 min caused no false failover.",
        "record for at least 89 h.",
        "open (<= 88.5/day)",
    ];
    assert_advice(&swept, None, &sentences);
    let record = &json!(swept)["advice"]["record"];
    assert_eq!(record["justifies"], json!([false, false]));
    assert_eq!((record["needed_ms"].as_f64().unwrap() / 3.6e6).ceil(), 89.0);
    let page = sweep_report(&swept, &[], &[], "");
    assert!(page.contains(sentences[0]) && !page.contains("recommended"));
}

#[test]
fn a_calm_week_justifies_a_lower_node_timeout() {
    assert_advice(&swept(5000, 168, CALM, DAILY), Some("1000"), &[]);
}

#[test]
fn without_an_objective_for_false_failovers_no_record_justifies_a_lower_node_timeout() {
    let needed = "one false failover per month, record for at least 111 days.";
    for slo in ["", "coverage-gap max < 60s"] {
        assert_advice(&swept(5000, 168, CALM, slo), None, &[needed]);
    }
}

#[test]
fn one_long_pause_justifies_a_higher_node_timeout_but_no_lower_one() {
    let seen = "caused false failovers with node-timeouts up to 1000.";
    assert_advice(&swept(1000, 1, LONG_PAUSE, DAILY), Some("20000"), &[seen]);
    assert_advice(&swept(30_000, 1, LONG_PAUSE, DAILY), None, &[seen]);
}
