//! `sweep --find` and `tune` with the binary: their parts, their journals, and the commands that they print.

use std::fs;

use serde_json::Value;
use tempfile::TempDir;

use crate::support::installed::needs;
use crate::support::{Done, redrill};

const DRILL: &str = "
duration = '3s'
config.cluster-node-timeout = 500
workload.clients = { count = 1, rate = '1/s' }
expect.failovers = 'max <= 0'
[[step]]
at = '1s'
jitter = '500ms'
stall = 'm1'
for = '500ms'
";

const SEARCH: &str = "sweep mine.toml --find step.1.for=300ms..1s";
const TUNE: &str = "tune mine.toml --pause 1500ms --resume-within 6s";

struct Folder(TempDir);

impl Folder {
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("mine.toml"), DRILL).unwrap();
        Self(folder)
    }

    #[track_caller]
    fn run(&self, command: &str, code: i32) -> Done {
        let done = redrill(self.0.path(), &command.split(' ').collect::<Vec<_>>());
        assert_eq!(
            done.code, code,
            "redrill {command}\n{}{}",
            done.out, done.err
        );
        done
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.0.path().join(file)).unwrap()
    }

    fn json(&self, file: &str) -> Value {
        serde_json::from_str(&self.read(file)).unwrap()
    }

    /// The first run of a printed command. `within` is the folder in which it is meant to run.
    fn repeat(&self, within: &str, command: &str) -> Value {
        let words = command
            .split_whitespace()
            .skip(1)
            .chain(["--format", "json"]);
        let done = redrill(&self.0.path().join(within), &words.collect::<Vec<_>>());
        let summary: Value =
            serde_json::from_str(&done.out).unwrap_or_else(|_| panic!("{command}\n{}", done.err));
        summary["runs"][0].clone()
    }
}

fn commands(printed: &str) -> Vec<&str> {
    let lines = printed.lines().map(str::trim);
    lines
        .filter(|line| line.starts_with("redrill run"))
        .collect()
}

fn failovers(run: &Value) -> usize {
    run["failovers"].as_array().unwrap().len()
}

/// Also runs a part again after its journal has lost its end.
fn assert_parts_are_the_whole(command: &str, file: &str) {
    let folder = Folder::new();
    folder.run(&format!("{command} --jobs 1 --out whole"), 0);
    folder.run(&format!("{command} --jobs 2 --shard 1/2 --out one"), 0);
    let journal = folder.read("one/runs.ndjson");
    fs::create_dir(folder.0.path().join("two")).unwrap();
    fs::write(
        folder.0.path().join("two/runs.ndjson"),
        &journal[..journal.len() * 2 / 3],
    )
    .unwrap();
    folder.run(&format!("{command} --jobs 2 --shard 2/2 --out two"), 0);
    assert!(
        folder
            .run("merge one --out half", 103)
            .err
            .contains("part 2 of 2 is missing")
    );
    assert!(
        folder
            .run("merge one one --out twice", 2)
            .err
            .contains("contains seed 0")
    );
    folder.run("merge two half --out merged", 0);
    assert!(folder.read(&format!("merged/{file}")) == folder.read(&format!("whole/{file}")));
}

#[test]
#[ignore = "long"]
fn the_parts_of_a_search_give_the_same_file_as_one_thread_also_beyond_the_scouts() {
    assert_parts_are_the_whole(&format!("{SEARCH} --seeds 64"), "search.json");
}

#[test]
fn the_parts_of_a_tuning_give_the_same_file_as_one_thread() {
    assert_parts_are_the_whole(&format!("{TUNE} --seeds 3"), "tuning.json");
}

#[test]
fn a_finished_search_makes_no_run_again_and_its_folder_refuses_other_limits() {
    let folder = Folder::new();
    let command = format!("{SEARCH} --seeds 2 --out out");
    let first = folder.run(&command, 0).out;
    let journal = folder.read("out/runs.ndjson");
    assert_eq!(folder.run(&command, 0).out, first);
    assert_eq!(folder.read("out/runs.ndjson"), journal);
    let other = folder.run(&format!("{command} --expect=mistakes\tmax<=0"), 2);
    assert!(other.err.contains("Choose another --out"), "{}", other.err);
}

#[test]
fn the_two_commands_of_a_search_show_one_run_on_each_side_also_with_a_second_axis() {
    let folder = Folder::new();
    let printed = folder
        .run(
            &format!("{SEARCH} --seeds 3 --set config.cluster-node-timeout=500,600"),
            0,
        )
        .out;
    assert!(
        printed.contains("500: no run up to") && printed.contains("600: no run up to"),
        "{printed}"
    );
    let runs = commands(&printed)
        .into_iter()
        .map(|command| failovers(&folder.repeat("", command)));
    assert_eq!(runs.collect::<Vec<_>>(), [0, 1], "{printed}");
}

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
#[test]
fn a_search_runs_real_servers() {
    needs!(RedisServer);
    let folder = Folder::new();
    let printed = folder
        .run(&format!("{SEARCH} --seeds 1 --server redis-server"), 0)
        .out;
    let runs = commands(&printed).into_iter().map(|command| {
        assert!(command.contains("--server redis-server"), "{command}");
        failovers(&folder.repeat("", command))
    });
    assert_eq!(runs.collect::<Vec<_>>(), [0, 1], "{printed}");
}

#[test]
fn the_figures_of_a_tuning_are_those_of_plain_runs_of_its_commands() {
    let folder = Folder::new();
    let printed = folder
        .run(&format!("{TUNE} --seeds 4 --details --out out"), 0)
        .out;
    let tuning = folder.json("out/tuning.json");
    let mut rows = tuning["rows"].as_array().unwrap().iter();
    let row = rows
        .find(|row| row["node_timeout_ms"] == tuning["recommended_ms"])
        .unwrap();
    let [pause, death, cut] = commands(&printed)[..] else {
        panic!("{printed}");
    };
    let tolerated_ms = row["tolerated_pause"]["min_ms"].as_f64().unwrap();
    assert!(
        tolerated_ms >= 1500.0 && pause.ends_with(&format!("={tolerated_ms}ms")),
        "{printed}"
    );
    assert_eq!(failovers(&folder.repeat("out", pause)), 0);
    let longer = format!(
        "{pause} --set step.1.for={}ms",
        (tolerated_ms * 1.04).ceil()
    );
    assert_eq!(failovers(&folder.repeat("out", &longer)), 1);
    let gap_ms = &folder.repeat("out", death)["failovers"][0]["write_gap_ms"];
    assert_eq!(*gap_ms, row["write_gap"]["max_ms"]);
    // The client writes about 20 times a second.
    let lost = folder.repeat("out", cut)["lost_acked_writes"]
        .as_f64()
        .unwrap();
    let expected = row["losing_time"]["max_ms"].as_f64().unwrap() / 50.0;
    assert!(
        (0.6..1.4).contains(&(lost / expected)),
        "{lost} writes instead of {expected}"
    );
}

#[test]
fn no_node_timeout_is_advised_with_which_a_probe_restarts_a_paused_master_before_its_failover() {
    let folder = Folder::new();
    let pods = "[supervisor]\nkind = 'statefulset'\nliveness = { check = 'ping', period = '2s', failures = 3 }";
    fs::write(folder.0.path().join("pods.toml"), pods).unwrap();
    let long = folder
        .run(
            "tune pods.toml --seeds 3 --pause 10s --resume-within 30s",
            100,
        )
        .out;
    assert!(long.contains("wipes") && !long.contains("Take "), "{long}");
    folder.run(
        "tune pods.toml --seeds 3 --pause 1s --resume-within 30s --out out",
        0,
    );
    assert!(folder.json("out/tuning.json")["highest_ms"].as_u64() < Some(7000));
}

#[test]
fn a_probe_rules_out_no_node_timeout_if_the_master_returns_with_its_data() {
    let folder = Folder::new();
    let pods = "config.appendonly = 'yes'\n[supervisor]\nkind = 'statefulset'\n\
                liveness = { check = 'ping', period = '2s', failures = 3 }";
    fs::write(folder.0.path().join("pods.toml"), pods).unwrap();
    let tune = "tune pods.toml --seeds 2 --pause 4s --resume-within 30s";
    let printed = folder.run(&format!("{tune} --out kept"), 0).out;
    assert!(folder.json("kept/tuning.json")["highest_ms"].as_u64() >= Some(15_000));
    assert!(
        printed.contains("patient") && !printed.contains("wipes"),
        "{printed}"
    );
    let tune = tune.replace("4s", "1s");
    folder.run(
        &format!("{tune} --set supervisor.volume=none --out lost"),
        0,
    );
    assert!(folder.json("lost/tuning.json")["highest_ms"].as_u64() < Some(7000));
}

#[test]
fn a_tuning_warns_of_a_shard_on_one_host_and_cuts_off_a_master_that_can_be_replaced() {
    let options = "--set cluster.hosts={a='a'} --set config.r1.cluster-replica-no-failover=yes";
    let printed = Folder::new()
        .run(&format!("tune --seeds 1 {options}"), 100)
        .out;
    assert!(
        printed.contains("replicas of m2 are on its own host") && !printed.contains("none seen"),
        "{printed}"
    );
}

#[test]
fn a_tuning_looks_below_its_table_for_both_limits() {
    let printed = Folder::new()
        .run("tune --seeds 2 --pause 200ms --resume-within 2100ms", 0)
        .out;
    assert!(
        printed.contains("Take ") && !printed.contains("from 1000"),
        "{printed}"
    );
}

/// On real servers, this pause replaces the master with a node-timeout of 500.
#[test]
fn a_range_does_not_begin_below_a_timeout_that_fails() {
    let folder = Folder::new();
    folder.run("tune --seeds 4 --pause 1s --out out", 0);
    assert!(folder.json("out/tuning.json")["lowest_ms"].as_u64() > Some(500));
}

/// With this seed, the old master acknowledges a write after the cut has ended.
#[test]
fn writes_that_are_lost_when_the_cut_ends_do_not_count_for_its_losing_time() {
    let folder = Folder::new();
    folder.run(
        "tune --seeds 19..20 --set config.cluster-node-timeout=35000 --out out",
        0,
    );
    for row in folder.json("out/tuning.json")["rows"].as_array().unwrap() {
        let noticed_ms = row["node_timeout_ms"].as_f64().unwrap() * 1.5 + 300.0;
        assert!(
            row["losing_time"]["max_ms"].as_f64().unwrap() < noticed_ms,
            "{row}"
        );
    }
}

#[test]
fn a_tuning_advises_nothing_if_the_limits_exclude_each_other_or_writes_cannot_resume() {
    let folder = Folder::new();
    for (options, answer) in [
        ("--pause 5s --resume-within 4s", "No value does both"),
        (
            "--pause 1s --resume-within 9s --set config.r2.cluster-replica-no-failover=yes",
            "m2 has no replica",
        ),
        (
            "--pause 1s --resume-within 60s --set config.min-replicas-to-write=1",
            "min-replicas-to-write",
        ),
    ] {
        let printed = folder.run(&format!("tune --seeds 2 {options}"), 100).out;
        assert!(
            printed.contains(answer) && !printed.contains("CONFIG SET"),
            "{printed}"
        );
    }
}
