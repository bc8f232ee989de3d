//! A failure of redrill is not a success, and loses no results.

#![cfg(target_os = "linux")]

use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use crate::support::redrill;
use tempfile::TempDir;

const DRILL: &str = r#"
name = "a|b <img> *c*"
question = "\u001b[2J\u009b8m [Why](x)?"
duration = "1s"
"#;

fn folder() -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("mine.toml"), DRILL).unwrap();
    folder
}

fn start(folder: &TempDir, command: &str, out: impl Into<Stdio>) -> Child {
    let mut redrill = Command::new(env!("CARGO_BIN_EXE_redrill"));
    redrill.args(command.split(' ')).current_dir(folder);
    redrill.stdout(out).stderr(Stdio::piped()).spawn().unwrap()
}

fn wait_for_message(child: &mut Child, words: &str) {
    let mut lines = BufReader::new(child.stderr.as_mut().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().contains(words)), "{words}");
}

#[test]
fn a_full_standard_output_is_an_error() {
    let folder = folder();
    for command in [
        "run mine.toml --format json",
        "check mine.toml",
        "drills",
        "--help",
        "explain V1",
        "completions bash",
    ] {
        let full = File::options().write(true).open("/dev/full").unwrap();
        let mut child = start(&folder, command, full);
        wait_for_message(&mut child, "cannot write to standard output");
        assert_eq!(child.wait().unwrap().code(), Some(2), "{command}");
    }
}

#[test]
fn a_reader_may_close_the_pipe() {
    let (_, writer) = std::io::pipe().unwrap();
    assert!(
        start(&folder(), "--version", writer)
            .wait()
            .unwrap()
            .success()
    );
}

#[test]
fn a_run_waits_while_another_process_writes_to_its_folder() {
    let folder = folder();
    let lock = File::open(&folder).unwrap();
    lock.lock().unwrap();
    let mut child = start(&folder, "run mine.toml --out .", Stdio::null());
    wait_for_message(&mut child, "waiting for another redrill");
    assert!(!folder.path().join("events.ndjson").exists());
    drop(lock);
    assert!(child.wait().unwrap().success());
    assert_eq!(redrill(folder.path(), &["replay", "."]).code, 0);
}

#[test]
fn an_interrupted_hunt_saves_its_results_and_does_not_pass() {
    let folder = folder();
    let mut child = start(
        &folder,
        "hunt mine.toml --for 1h --jobs 1 --out part",
        Stdio::null(),
    );
    interrupt(&child);
    assert_eq!(child.wait().unwrap().code(), Some(103));
    let merged = redrill(folder.path(), &["merge", "part", "--out", "all"]);
    assert_eq!(merged.code, 103);
    assert!(
        merged.err.contains("part was interrupted"),
        "{}",
        merged.err
    );
}

#[test]
fn an_interrupted_run_says_so_in_its_headline_and_its_files() {
    let folder = folder();
    let command =
        "run mine.toml --seeds 100000 --jobs 1 --junit junit.xml --markdown page.md --out all";
    let child = start(&folder, command, Stdio::piped());
    // Half a second of CPU time is enough for many seeds.
    while cpu_ticks(&child) < 50 {
        std::thread::sleep(Duration::from_millis(10));
    }
    interrupt(&child);
    let done = child.wait_with_output().unwrap();
    assert_eq!(done.status.code(), Some(103));
    let out = String::from_utf8(done.stdout).unwrap();
    assert!(
        out.contains("\nINCONCLUSIVE  The run was interrupted after"),
        "{out}"
    );
    for (file, words) in [
        (
            "junit.xml",
            r#"<error message="the run was interrupted after"#,
        ),
        ("page.md", "**INCONCLUSIVE** The run was interrupted after"),
        ("all/report.html", "failed; the run was interrupted after"),
        ("all/summary.json", r#""interrupted": true"#),
        ("all/summary.json", r#""outcome": "inconclusive""#),
    ] {
        let text = fs::read_to_string(folder.path().join(file)).unwrap();
        assert!(text.contains(words), "{file}: {words}");
    }
    let whole = redrill(folder.path(), &["run", "mine.toml", "--seeds", "2"]);
    assert!(whole.code == 0 && !whole.out.contains("interrupted"));
}

/// The time in user mode, in units of 10 ms.
fn cpu_ticks(child: &Child) -> u64 {
    let stat = fs::read_to_string(format!("/proc/{}/stat", child.id())).unwrap();
    let fields = Vec::from_iter(stat.split(' '));
    assert_ne!(fields[2], "Z", "it has ended");
    fields[13].parse().unwrap()
}

fn interrupt(child: &Child) {
    let pid = child.id().to_string();
    while !catches_interrupts(&pid) {
        std::thread::yield_now();
    }
    let mut kill = Command::new("sh");
    kill.args(["-c", "kill -INT $0", &pid]).status().unwrap();
}

fn catches_interrupts(pid: &str) -> bool {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
    assert!(!status.contains("zombie"));
    let mask = status.lines().find_map(|line| line.strip_prefix("SigCgt:"));
    u64::from_str_radix(mask.unwrap().trim(), 16).unwrap() & 2 != 0
}

#[test]
fn the_text_of_a_drill_stays_text() {
    let folder = folder();
    for command in [
        "run mine.toml --out one --markdown page.md",
        "run mine.toml --format json",
        "replay one --timeline",
        "sweep mine.toml --seeds 1 --set config.cluster-node-timeout=500,600 --out part",
        "merge part --out all",
    ] {
        let out = redrill(folder.path(), &command.split(' ').collect::<Vec<_>>()).out;
        assert!(out.contains(r"\u001b[2J\u009b8m"), "{command}: {out}");
        assert!(!out.contains(['\u{1b}', '\u{9b}']), "{command}");
    }
    let page = fs::read_to_string(folder.path().join("page.md")).unwrap();
    assert!(page.starts_with(r"### a\|b \<img\> \*c\*: "), "{page}");
    assert!(page.contains(r"\[Why\](x)?"), "{page}");
}
