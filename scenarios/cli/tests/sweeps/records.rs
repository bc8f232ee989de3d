//! From `redrill record` to a sweep.

use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::process::{Command, Stdio};

use redrill::sweep::{Finished, Options, Sweep};
use serde_json::json;

use crate::support::redrill;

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
    let drill = redrill::Drill::parse(&format!("weather.records = {:?}", folder.path())).unwrap();
    let mut pauses = drill.scenario().weather.recorded_pauses.iter();
    assert!(pauses.any(|it| it.node == Some(0) && it.lasts_us > 500_000));
}

/// False failovers per day with node-timeouts of 1 s and 20 s, if the host of `m2` has these lines in a calm day.
fn false_failovers(lines: &str) -> [f64; 2] {
    let folder = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| std::fs::write(folder.path().join(name), text).unwrap();
    write(
        "drill.toml",
        "workload.clients = { count = 1, rate = \"5/s\" }",
    );
    for name in ["m1", "m2", "m3", "r1", "r2", "r3"] {
        let lines = if name == "m2" { lines } else { "" };
        write(
            &format!("{name}.csv"),
            &format!("0,start,0,{name}\n{lines}\n86400,alive,0,\n"),
        );
    }
    let options = Options {
        records: Some(folder.path().to_owned()),
        ..crate::options(&["config.cluster-node-timeout=1000,20000"], 1)
    };
    let sweep = Sweep::from_file(folder.path().join("drill.toml"), &options).unwrap();
    let swept = json!(sweep.run(&Finished::default(), |_, _| Ok(())).unwrap());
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
