//! From `redrill record` to a sweep.

use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::process::{Command, Stdio};

use serde_json::Value;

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

#[test]
fn a_recorded_pause_replaces_a_master_only_with_a_shorter_node_timeout() {
    let folder = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| std::fs::write(folder.path().join(name), text).unwrap();
    write(
        "drill.toml",
        "workload.clients = { count = 1, rate = \"5/s\" }",
    );
    for name in ["m1", "m2", "m3", "r1", "r2", "r3"] {
        let pause = if name == "m2" { "5000,pause,6000," } else { "" };
        write(
            &format!("{name}.csv"),
            &format!("0,start,0,{name}\n{pause}\n86400,alive,0,\n"),
        );
    }
    let command = "sweep drill.toml --records . --set config.cluster-node-timeout=1000,9000 --seeds 2 --format json";
    let done = redrill(folder.path(), &command.split(' ').collect::<Vec<_>>());
    let swept: Value = serde_json::from_str(&done.out).expect(&done.err);
    let per_day = |index: usize| {
        swept["statistics"][index]["measures"]["false-failovers"]["per_day"]["estimate"]
            .as_f64()
            .unwrap()
    };
    assert_eq!([per_day(0), per_day(1)], [1.0, 0.0]);
}
