//! What was not measured is never shown as 0, and never meets an expectation.

use std::fs;

use crate::support::{Done, one_line, redrill};
use serde_json::Value;
use tempfile::TempDir;

const CLUSTER: &str = r#"
duration = "6s"
config.cluster-node-timeout = 1000
workload.clients = { per-master = 1, rate = "20/s" }
"#;

/// A shard loses both disks, so the audit cannot read its keys at the end.
const BOTH_DISKS: &str = r#"
expect.lost-acked-writes = "max == 0"
[[step]]
at = "2s"
crash = ["m2", "r2"]
disk = "empty"
restart-after = "1s"
"#;

/// Runs a command in a new folder that has the drill as `d.toml`.
fn run(drill: &str, command: &str) -> (Done, TempDir) {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("d.toml"), format!("{CLUSTER}{drill}")).unwrap();
    let done = redrill(folder.path(), &command.split(' ').collect::<Vec<_>>());
    (done, folder)
}

fn file(folder: &TempDir, name: &str) -> String {
    fs::read_to_string(folder.path().join(name)).unwrap()
}

fn json(folder: &TempDir, name: &str) -> Value {
    serde_json::from_str(&file(folder, name)).unwrap()
}

#[track_caller]
fn assert_says(text: &str, parts: &[&str]) {
    let flat = one_line(text);
    for part in parts {
        assert!(flat.contains(part), "no `{part}` in:\n{text}");
    }
}

#[test]
fn writes_that_nobody_could_read_are_unknown_in_every_format() {
    for seeds in ["--seed 0", "--seeds 0..2"] {
        let command = format!("run d.toml {seeds} --out o --junit j.xml --markdown m.md");
        let (done, folder) = run(BOTH_DISKS, &command);
        assert_says(
            &done.out,
            &[
                "Whether writes were lost is unknown",
                "lost-acked-writes max == 0 is undecided",
            ],
        );
        assert_says(
            &file(&folder, "m.md"),
            &["acknowledged writes lost: unknown"],
        );
        let card = r#"lost writes</div><div class="value">unknown<"#;
        assert_says(&file(&folder, "o/report.html"), &[card]);
        let junit = file(&folder, "j.xml");
        let (_, case) = junit.split_once(r#"name="lost-acked-writes"#).unwrap();
        assert_says(case, &["<error", "could not be checked"]);
        let summary = json(&folder, "o/summary.json");
        assert_eq!(summary["runs"][0]["lost_acked_writes"], 0);
        assert!(summary["runs"][0]["lower_bounds"]["lost-acked-writes"].is_string());
        assert!(summary["quantiles"]["lost_acked_writes"]["lower_bounds"].is_u64());
    }
}

#[test]
fn a_sweep_meets_no_objective_with_lower_bounds() {
    let sweep = "[sweep]\nslo = \"lost-acked-writes max <= 0\"";
    let command = "sweep d.toml --set config.appendonly=yes,no --seeds 2 --out o";
    let (done, folder) = run(&format!("{BOTH_DISKS}{sweep}"), command);
    // The shard also stays down, which is worse than an unknown number.
    assert_eq!(done.code, 100, "{}{}", done.out, done.err);
    let sweep = json(&folder, "o/sweep.json");
    assert_eq!(sweep["unrecovered_seeds"][0], serde_json::json!([0, 1]));
    assert_eq!(sweep["advice"]["judged"][0][0]["judgement"], "missed");
    assert!(sweep["advice"]["judged"][0][0]["high"].is_null());
    let lost = &sweep["statistics"][0]["measures"]["lost-acked-writes"];
    assert_eq!(
        (&lost["lower_bounds"], &lost["mean"]),
        (&2.into(), &0.0.into())
    );
    let csv = file(&folder, "o/runs.csv");
    assert_says(csv.lines().last().unwrap(), &["lost_acked_writes"]);
    let compared = redrill(folder.path(), &["compare", "o", "o"]).out;
    let (_, incomplete) = compared.split_once("not measured completely").unwrap();
    assert_says(incomplete, &["lost-acked-writes"]);
}

#[test]
fn reads_that_no_client_sent_did_not_succeed() {
    let drill = "expect.read-unavailability = \"max < 1s\"";
    let (done, _) = run(drill, "run d.toml --set workload.writes=1");
    assert_eq!(done.code, 103, "{}{}", done.out, done.err);
    assert_says(
        &done.out,
        &["read-unavailability max < 1s is undecided: no client read"],
    );
}

#[test]
fn a_drill_without_an_election_does_not_test_the_rules_about_votes() {
    let (done, _) = run("", "run d.toml --details");
    assert_eq!(done.code, 0, "{}{}", done.out, done.err);
    assert_says(
        &done.out,
        &["held: epoch-order, recovery, unexplained-loss not tested: one-vote, fair-election,"],
    );
}

#[test]
fn clients_that_fail_without_a_fault_pass_only_if_the_drill_allows_it() {
    let command = "run d.toml --set network.within-zone=20ms --set workload.clients.timeout=10ms";
    let (done, _) = run("", command);
    assert_eq!(done.code, 103, "{}{}", done.out, done.err);
    assert_says(&done.out, &["operations failed before any fault"]);
    let (done, _) = run(
        "accept = 'lost-clients'\nexpect.failed-operations = 'max <= 100%'",
        command,
    );
    assert_eq!(done.code, 0, "{}{}", done.out, done.err);
}
