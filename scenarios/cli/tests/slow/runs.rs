//! Runs `redrill run` and `redrill replay` as a user does.

use crate::support::{Done, one_line, redrill};
use redrill_reports::summary::Summary;
use serde_json::Value;
use tempfile::TempDir;

/// A drill with one failover in ten simulated seconds.
const KILL: &str = r#"
name = "kill"
question = "Is a killed master replaced?"
duration = "10s"
[config]
cluster-node-timeout = 1000
[workload]
clients = { per-master = 1, rate = "20/s" }
[[step]]
at = "1s"
jitter = "1s"
crash = "m1"
restart-after = "6s"
expect = "failover"
[expect]
failover-time = "max < 4s"
false-failovers = "count == 0"
"#;

fn folder_with(drill: &str) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("kill.toml"), drill).unwrap();
    folder
}

fn json(done: &Done) -> Value {
    serde_json::from_str(&done.out).unwrap_or_else(|error| panic!("{error}: {}", done.out))
}

fn hashes(summary: &Value) -> Vec<&str> {
    let runs = summary["runs"].as_array().unwrap();
    runs.iter()
        .map(|run| run["trace_hash"].as_str().unwrap())
        .collect()
}

#[test]
fn a_passing_run_prints_a_summary_and_writes_all_files() {
    let folder = folder_with(KILL);
    let done = redrill(folder.path(), &["run", "kill.toml", "--seed", "3"]);
    assert_eq!((done.code, done.err.as_str()), (0, ""), "{}", done.out);
    let details = redrill(
        folder.path(),
        &["run", "kill.toml", "--seed", "3", "--details"],
    )
    .out;
    for said in [
        "r1 took over",
        "\nPASS  ",
        "seed 3",
        "redrill-out/kill-3/report.html",
    ] {
        assert!(
            done.out.contains(said) && details.contains(said),
            "{said}: {}",
            done.out
        );
    }
    for said in [
        "Elections correct?",
        "m1 to r1",
        "acknowledged writes lost: 0",
        "met  failover-time max < 4s",
        "\ntrace ",
    ] {
        assert!(
            details.contains(said) && !done.out.contains(said),
            "{said}: {details}"
        );
    }
    for file in [
        "events.ndjson",
        "summary.json",
        "timeline.svg",
        "timeline.png",
        "report.html",
    ] {
        let path = folder.path().join("redrill-out/kill-3").join(file);
        assert!(path.metadata().unwrap().len() > 100, "{file}");
    }
}

#[test]
fn replaying_a_saved_log_gives_the_same_results() {
    let folder = folder_with(KILL);
    let done = redrill(
        folder.path(),
        &["run", "kill.toml", "--out", "first", "--details"],
    );
    let trace = |text: &str| {
        let line = text.lines().find(|line| line.starts_with("trace "));
        line.unwrap().to_owned()
    };
    let again = redrill(
        folder.path(),
        &[
            "replay",
            "--details",
            "first/events.ndjson",
            "--out",
            "second",
            "--timeline",
        ],
    );
    assert_eq!((again.code, again.err.as_str()), (0, ""), "{}", again.out);
    assert_eq!(trace(&again.out), trace(&done.out));
    assert!(again.out.contains("Failover election won"), "{}", again.out);
    for file in ["events.ndjson", "timeline.svg", "timeline.png"] {
        let read = |folder_name| std::fs::read(folder.path().join(folder_name).join(file)).unwrap();
        assert_eq!(read("first"), read("second"), "{file}");
    }
}

#[test]
fn a_truncated_log_is_refused_with_the_line_number() {
    let folder = folder_with(KILL);
    redrill(folder.path(), &["run", "kill.toml", "--out", "first"]);
    let path = folder.path().join("first/events.ndjson");
    let log = std::fs::read(&path).unwrap();
    std::fs::write(&path, &log[..log.len() / 2]).unwrap();
    let done = redrill(folder.path(), &["replay", "first/events.ndjson"]);
    assert_eq!(done.code, 3);
    assert!(done.err.contains("line "), "{}", done.err);
    assert_eq!(redrill(folder.path(), &["replay", "none.ndjson"]).code, 3);
}

#[test]
fn trace_hashes_do_not_depend_on_the_number_of_threads() {
    let folder = folder_with(KILL);
    let run = |jobs| {
        let arguments = [
            "run",
            "kill.toml",
            "--seeds",
            "0..6",
            "--format",
            "json",
            "--jobs",
            jobs,
        ];
        json(&redrill(folder.path(), &arguments))
    };
    let (one, two) = (run("1"), run("2"));
    assert_eq!(one, two);
    let mut hashes = hashes(&one);
    hashes.sort_unstable();
    hashes.dedup();
    assert_eq!(hashes.len(), 6, "seeds must differ");
    assert!(!folder.path().join("redrill-out").exists());
}

#[test]
fn json_contains_all_phases_of_a_failover() {
    let folder = folder_with(KILL);
    let done = redrill(folder.path(), &["run", "kill.toml", "--format", "json"]);
    let summary = json(&done);
    assert_eq!(summary["schema_version"], 5);
    assert_eq!(summary["drill"], "kill");
    let run = &summary["runs"][0];
    assert_eq!(run["verdict"], "valid");
    let failover = &run["failovers"][0];
    assert_eq!(failover["node"], "m1");
    let at = |key: &str| {
        failover[key]
            .as_f64()
            .unwrap_or_else(|| panic!("{key}: {failover}"))
    };
    let phases = [
        "first_pfail_ms",
        "fail_ms",
        "election_start_ms",
        "first_vote_ms",
        "won_ms",
    ];
    let times = phases.map(at);
    assert!(times.is_sorted(), "{times:?}");
    assert!(at("write_gap_ms") > at("first_pfail_ms"));
    assert!(summary["quantiles"]["failover_time_ms"]["p50"].is_f64());
    assert_eq!(summary["expectations"][0]["outcome"], "met");
}

#[test]
fn ndjson_has_one_line_per_run_and_a_summary() {
    let folder = folder_with(KILL);
    let arguments = ["run", "kill.toml", "--seeds", "4..6", "--format", "ndjson"];
    let done = redrill(folder.path(), &arguments);
    let lines: Vec<Value> = done
        .out
        .lines()
        .map(|line| serde_json::from_str(line).unwrap())
        .collect();
    assert_eq!(lines.len(), 3);
    assert_eq!(
        (&lines[0]["seed"], &lines[1]["seed"]),
        (&4.into(), &5.into())
    );
    assert_eq!(lines[2]["drill"], "kill");
}

#[test]
fn a_missed_expectation_is_exit_100_with_the_command_to_reproduce_it() {
    let folder = folder_with(&KILL.replace("max < 4s", "min > 9s"));
    let arguments = [
        "run",
        "kill.toml",
        "--set",
        "config.cluster-node-timeout=1200",
    ];
    let done = redrill(folder.path(), &arguments);
    assert_eq!(done.code, 100, "{}", done.out);
    assert!(
        done.out
            .contains("\nMISSED  failover-time min > 9s: it was"),
        "{}",
        done.out
    );
    let repeat = "redrill run kill.toml --seed 0 --set config.cluster-node-timeout=1200";
    assert!(done.out.contains(repeat), "{}", done.out);
}

#[test]
fn a_pass_with_lost_writes_says_why_it_passes_and_where_the_remedies_are() {
    let printed = |drill: &str| {
        let done = redrill(folder_with(drill).path(), &["run", "kill.toml"]);
        one_line(&done.out)
    };
    let split = KILL.replace(
        "crash = \"m1\"\nrestart-after",
        "partition = [[\"m1\", \"c1\"], \"rest\"]\nfor",
    );
    let text = printed(&split);
    assert!(
        text.contains("PASS Both limits are met")
            && text.contains("A normal failover loses at most 2 s")
            && text.contains("Add --what-helps"),
        "{text}"
    );
    for other in [
        KILL.to_owned(),
        split + "lost-acked-writes = \"max == 0\"\n",
    ] {
        assert!(
            !printed(&other).contains("A normal failover loses"),
            "{other}"
        );
    }
}

#[test]
fn only_a_failover_after_a_pause_that_should_not_cause_one_names_that_pause() {
    let printed = |drill: &str| redrill(folder_with(drill).path(), &["run", "kill.toml"]).out;
    let paused = KILL.replace("crash = \"m1\"\nrestart-after", "stall = \"m1\"\nfor");
    let unwanted = printed(&format!("{paused}failovers = 'count == 0'\n"));
    assert!(
        unwanted.contains("redrill tune kill.toml --pause 6s"),
        "{unwanted}"
    );
    assert!(!printed(&paused).contains("--pause") && !printed(KILL).contains("--pause"));
    assert!(!printed("duration = '2s'").contains("--what-helps"));
}

#[test]
fn a_step_without_the_expected_failover_is_exit_100() {
    let folder = folder_with(&KILL.replace("restart-after = \"6s\"", "restart-after = \"100ms\""));
    let done = redrill(folder.path(), &["run", "kill.toml"]);
    assert_eq!(done.code, 100, "{}", done.out);
    assert!(done.out.contains("nobody took over for m1"), "{}", done.out);
}

#[test]
fn failing_seeds_share_a_report_that_repeats_each_of_them() {
    let folder = folder_with(&KILL.replace("expect = \"failover\"", "expect = \"no-failover\""));
    let arguments = ["run", "kill.toml", "--seeds", "0..7", "--out", "all"];
    assert_eq!(redrill(folder.path(), &arguments).code, 100);
    let all = folder.path().join("all");
    let page = std::fs::read_to_string(all.join("report.html")).unwrap();
    let drawn = (0..7).filter(|seed| all.join(format!("seed-{seed}/report.html")).exists());
    let drawn: Vec<u64> = drawn.collect();
    assert!(
        drawn.len() == 1 && page.contains(&format!("seed-{}/report.html", drawn[0])),
        "{drawn:?}"
    );
    for seed in 0..7 {
        assert!(
            page.contains(&format!("redrill run kill.toml --seed {seed}")),
            "{seed}"
        );
    }
}

#[test]
fn if_every_seed_passes_the_report_shows_the_one_with_the_longest_outage() {
    let folder = folder_with(KILL);
    let arguments = ["run", "kill.toml", "--seeds", "0..3", "--out", "all"];
    assert_eq!(redrill(folder.path(), &arguments).code, 0);
    let all = folder.path().join("all");
    let summary = std::fs::read_to_string(all.join("summary.json")).unwrap();
    let summary: Summary = serde_json::from_str(&summary).unwrap();
    let own = format!("seed-{}/report.html", summary.worst_seed().unwrap());
    let page = std::fs::read_to_string(all.join("report.html")).unwrap();
    assert!(all.join(&own).exists() && page.contains(&own), "{own}");
}

#[test]
fn a_step_that_hits_nothing_makes_the_run_inconclusive() {
    // At this time r1 is the master and m1 its replica, so m1 has no replicas.
    let step = "[[step]]\nat = \"9s\"\ncrash = \"replica-of:m1\"\n[expect]";
    let folder = folder_with(&KILL.replace("[expect]", step));
    let done = redrill(folder.path(), &["run", "kill.toml"]);
    assert_eq!(done.code, 103, "{}", done.out);
    assert!(done.out.contains("INCONCLUSIVE"), "{}", done.out);
    assert!(done.out.contains("step 2"), "{}", done.out);
}

#[test]
fn a_drill_with_too_many_clients_is_invalid() {
    let many = KILL.replace("per-master = 1", "count = 10000");
    let groups = format!("{many}\n[[workload.more]]");
    assert_eq!(
        redrill(folder_with(&groups).path(), &["run", "kill.toml"]).code,
        3
    );
    let two = "clients = [{ count = 10000 }, { count = 10000 }]";
    let drill = KILL.replace("clients = { per-master = 1, rate = \"20/s\" }", two);
    let done = redrill(folder_with(&drill).path(), &["run", "kill.toml"]);
    assert_eq!(done.code, 3, "{}{}", done.out, done.err);
    assert!(done.err.contains("20000 clients"), "{}", done.err);
}

#[test]
fn invalid_options_are_exit_2() {
    let folder = folder_with(KILL);
    for arguments in [
        &["run", "kill.toml", "--seeds", "5..5"][..],
        &["run", "kill.toml", "--seeds", "0"],
        &["run", "kill.toml", "--seed", "1", "--seeds", "0..5"],
        &["run", "kill.toml", "--world", "moon"],
        &["run", "kill.toml", "--jobs", "0"],
    ] {
        let done = redrill(folder.path(), arguments);
        assert_eq!((done.code, done.out.as_str()), (2, ""), "{arguments:?}");
    }
}

#[test]
fn an_output_folder_that_cannot_be_created_is_reported() {
    let folder = folder_with(KILL);
    let done = redrill(
        folder.path(),
        &["run", "kill.toml", "--out", "kill.toml/inside"],
    );
    assert_eq!(done.code, 2);
    assert!(
        done.err
            .contains("cannot create the folder kill.toml/inside"),
        "{}",
        done.err
    );
}

#[test]
fn a_failing_test_prints_the_command_to_reproduce_it() {
    let drill = redrill::Drill::parse(KILL.replace("max < 4s", "max < 1s")).unwrap();
    let outcome = drill.seeds(0..2).run().unwrap();
    assert!(!outcome.passed());
    let panic = std::panic::catch_unwind(|| {
        outcome.assert_valid();
    });
    let message = *panic.unwrap_err().downcast::<String>().unwrap();
    assert!(
        message.contains("MISSED  failover-time max < 1s: "),
        "{message}"
    );
    assert!(message.contains("REDRILL_SEED=1 cargo test "), "{message}");
}

#[test]
fn values_can_be_overridden_from_rust() {
    let drill = redrill::Drill::parse(KILL).unwrap();
    let slower = drill
        .clone()
        .set("config.cluster-node-timeout=2000")
        .unwrap();
    let median = |drill: redrill::Drill| {
        let outcome = drill.seeds(0..4).run().unwrap();
        outcome.summary.quantiles["failover_time_ms"].p50
    };
    assert!(median(slower) > median(drill.clone()) + 500.0);
    assert!(drill.set("cluster.mastres=5").is_err());
    assert!(redrill::Drill::from_file("no such file").is_err());
}

/// Manual failovers of a master under load, with the latency of one machine.
const MANUAL: &str = r#"
name = "manual"
question = "How long does a manual failover stop the writes?"
duration = "9s"
[config]
cluster-node-timeout = 2000
[network]
within-zone = "normal(30us, 5us)"
[workload]
clients = { count = 3, slots-of = "m1", rate = "800/s", timeout = "500ms" }
writes = 1.0
[[step]]
at = "1s"
jitter = "1s"
run = "CLUSTER FAILOVER"
on = "r1"
[[step]]
at = "6500ms"
jitter = "1s"
run = "CLUSTER FAILOVER"
on = "m1"
"#;

/// On the loopback interface a message of the cluster bus is one small segment. Its
/// acknowledgement is delayed by 40 ms, and Nagle's algorithm delays the announcement of the new
/// master until then. The same was measured on real servers, see `docs/internals/calibration.md`.
#[test]
fn a_manual_failover_takes_40_ms_on_the_loopback_interface() {
    let gap_ms = |mss: &str| {
        let drill = redrill::Drill::parse(MANUAL).unwrap();
        let drill = drill.set(format!("network.mss={mss}")).unwrap();
        let outcome = drill
            .seeds(0..redrill_testing::short_or_long(8, 30))
            .run()
            .unwrap();
        outcome.summary.quantiles["write_gap_ms"].p50
    };
    let (ethernet_ms, loopback_ms) = (gap_ms("1448"), gap_ms("65483"));
    assert!(ethernet_ms < 25.0, "{ethernet_ms}");
    assert!((38.0..50.0).contains(&loopback_ms), "{loopback_ms}");
}

/// Weather that pauses a master long enough for one failover, and many short disturbances.
const WEATHER: &str = r#"
name = "weather"
question = "What does the weather do?"
duration = "40s"
[cluster]
zones = ["a", "b", "c"]
[config]
cluster-node-timeout = 2000
[workload]
clients = { per-master = 1, rate = "20/s" }
[weather]
trace = "pauses.csv"
trace-start = "0s"
[[weather.pause]]
on = "all"
cause = "fork"
rate = "10/min"
length = "uniform(20ms, 90ms)"
[[weather.pause]]
on = "all"
cause = "aof-fsync"
rate = "10/min"
length = "uniform(20ms, 90ms)"
[[weather.spell]]
on = "replicas"
rate = "2/min"
for = "uniform(200ms, 900ms)"
loss = 0.1
delay = "+5ms"
[expect]
failovers = "count == 1"
false-failovers = "count == 1"
"#;

#[test]
fn a_failover_caused_by_weather_names_its_cause_in_both_worlds() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("weather.toml"), WEATHER).unwrap();
    let pauses = folder.path().join("pauses.csv");
    std::fs::write(&pauses, "at_ms,node,pause_ms\n5000,m2,9000\n").unwrap();
    for world in ["event", "turmoil"] {
        let arguments = ["run", "weather.toml", "--world", world, "--seed", "1"];
        let out = ["--format", "json", "--out", world];
        let done = redrill(folder.path(), &[&arguments[..], &out[..]].concat());
        assert_eq!(done.code, 0, "{world}: {} {}", done.out, done.err);
        let summary = json(&done);
        for run in summary["runs"].as_array().unwrap() {
            let failover = &run["failovers"][0];
            assert_eq!(failover["weather"], "vm-steal", "{world}: {failover}");
            assert_eq!(failover["step"], Value::Null, "{world}");
            // The host survives the pause, so replacing its master is a false failover.
            assert_eq!(failover["false"], true, "{world}");
        }
    }
    // The log contains all events, so replaying it does not need the trace file.
    std::fs::remove_file(&pauses).unwrap();
    let log = walk(&folder.path().join("event")).remove(0);
    let done = redrill(folder.path(), &["replay", log.to_str().unwrap()]);
    assert_eq!(done.code, 0, "{} {}", done.out, done.err);
    assert!(
        done.out.contains("VM steal for 9.0 s: m2 stalls")
            && done.out.contains("redrill tune --pause 9"),
        "{}",
        done.out
    );
}

#[test]
fn the_weather_does_not_depend_on_the_configuration() {
    let folder = tempfile::tempdir().unwrap();
    let drill = WEATHER.replace("trace = \"pauses.csv\"\ntrace-start = \"0s\"", "");
    std::fs::write(folder.path().join("weather.toml"), drill).unwrap();
    let weather = |timeout: &str| {
        let set = format!("config.cluster-node-timeout={timeout}");
        let out = format!("out-{timeout}");
        let arguments = ["run", "weather.toml", "--set", &set, "--out", &out];
        let done = redrill(folder.path(), &[&arguments[..], &["--seed", "5"]].concat());
        assert!(
            done.err.is_empty() || done.code == 100,
            "{} {}",
            done.out,
            done.err
        );
        let mut began = Vec::new();
        let mut formed_us = 0;
        for log in walk(&folder.path().join(out)) {
            for line in std::fs::read_to_string(log).unwrap().lines() {
                let record: Value = serde_json::from_str(line).unwrap();
                if record["phase"] == "disturb" {
                    formed_us = record["at_us"].as_u64().unwrap();
                }
                if record["event"] == "weather-began" {
                    let at_us = record["at_us"].as_u64().unwrap() - formed_us;
                    began.push((
                        at_us,
                        record["kind"].to_string(),
                        record["nodes"].to_string(),
                    ));
                }
            }
        }
        assert!(began.len() > 20, "{began:?}");
        began
    };
    assert_eq!(weather("2000"), weather("7000"));
}

/// All event logs below a folder.
fn walk(folder: &std::path::Path) -> Vec<std::path::PathBuf> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            found.extend(walk(&path));
        } else if path.ends_with("events.ndjson") {
            found.push(path);
        }
    }
    found
}

/// A drill with any name, whose expectation no failover can meet.
const TOO_FAST: &str = "name = \"Kill m1 (prod/eu)\"\nduration = \"12s\"\n[config]\ncluster-node-timeout = 1000\n\
    [workload]\nclients = { per-master = 1, rate = \"5/s\" }\n[[step]]\nat = \"2s\"\njitter = \"2s\"\ncrash = \"m1\"\n\
    [expect]\nfailover-time = \"max < 1s\"\n";

#[test]
fn only_one_seed_of_each_kind_of_failure_is_drawn() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("fast.toml"), TOO_FAST).unwrap();
    let arguments = [
        "run",
        "fast.toml",
        "--seeds",
        "5",
        "--out",
        "out",
        "--junit",
        "junit.xml",
    ];
    assert_eq!(redrill(folder.path(), &arguments).code, 100);
    let files = std::fs::read_dir(folder.path().join("out")).unwrap();
    let names = files.map(|file| file.unwrap().file_name().into_string().unwrap());
    assert_eq!(names.filter(|name| name.starts_with("seed-")).count(), 1);
    let junit = std::fs::read_to_string(folder.path().join("junit.xml")).unwrap();
    assert!(
        junit.contains("name=\"failover-time max &lt; 1s\""),
        "{junit}"
    );
}

#[test]
fn no_option_writes_its_result_over_a_drill() {
    let folder = tempfile::tempdir().unwrap();
    let (file, drill) = (folder.path().join("a.toml"), "duration = '1s'");
    std::fs::write(&file, drill).unwrap();
    for [command, option] in [
        ["run", "--junit"],
        ["run", "--markdown"],
        ["run", "--perfetto"],
        ["runbook", "--out"],
    ] {
        let done = redrill(folder.path(), &[command, option, "a.toml", "kill-master"]);
        assert!(
            done.code == 2 && done.err.contains("Give it another name"),
            "{}",
            done.err
        );
        assert_eq!(std::fs::read_to_string(&file).unwrap(), drill);
    }
}

#[test]
fn an_invalid_drill_does_not_leave_the_junit_file_of_an_earlier_run() {
    let folder = tempfile::tempdir().unwrap();
    let junit = folder.path().join("junit.xml");
    std::fs::write(&junit, "<testsuites failures=\"0\"/>").unwrap();
    std::fs::write(folder.path().join("bad.toml"), "duration = 'soon'").unwrap();
    let done = redrill(folder.path(), &["run", "bad.toml", "--junit", "junit.xml"]);
    assert_eq!((done.code, junit.exists()), (3, false), "{}", done.err);
}

#[test]
fn runs_with_other_values_have_folders_of_their_own() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("fast.toml"), TOO_FAST).unwrap();
    let set = |value: &str| format!("config.cluster-node-timeout={value}");
    redrill(folder.path(), &["run", "fast.toml"]);
    for value in ["1500", "2000"] {
        redrill(folder.path(), &["run", "fast.toml", "--set", &set(value)]);
    }
    let folders = std::fs::read_dir(folder.path().join("redrill-out")).unwrap();
    let mut names: Vec<String> = folders
        .map(|it| it.unwrap().file_name().into_string().unwrap())
        .collect();
    names.sort();
    assert_eq!((names.len(), names[0].as_str()), (3, "Kill-m1-prod-eu-0"));
}

#[test]
fn a_drill_in_which_nothing_fails_causes_a_warning() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("idle.toml"), "duration = \"1s\"\n").unwrap();
    for command in ["run", "check"] {
        let done = redrill(folder.path(), &[command, "idle.toml"]);
        assert!(
            done.err.contains("nothing fails in this drill"),
            "{}",
            done.err
        );
    }
}

#[test]
fn many_seeds_fit_a_screen_and_details_has_the_rest() {
    let folder = folder_with(&KILL.replace("max < 4s", "max < 1s"));
    let arguments = ["run", "kill.toml", "--seeds", "3", "--details"];
    let short = redrill(folder.path(), &arguments[..4]).out;
    let long = redrill(folder.path(), &arguments).out;
    assert!(short.lines().count() <= 26, "{short}");
    for kept in [
        "MISSED  failover-time",
        "wins the election",
        "Other seeds that failed",
    ] {
        assert!(short.contains(kept), "{kept}: {short}");
    }
    for detail in ["vote-time", "held: one-vote", "false-failovers count"] {
        assert!(long.contains(detail) && !short.contains(detail), "{detail}");
    }
    let commands = [short, long].map(|text| text.matches("run kill.toml --seed ").count());
    assert_eq!(commands, [1, 1 + 3]);
}

#[test]
fn a_repair_is_a_file_and_the_terminal_shows_its_changes_and_cautions() {
    let folder = folder_with(
        "duration = '6s'\nconfig.cluster-node-timeout = 1000\n\
         step = [{ at = '1s', crash = 'm1,r1', returns = 'never' }]",
    );
    let printed = redrill(folder.path(), &["run", "kill.toml", "--out", "o"]).out;
    let change = "CLUSTER ADDSLOTSRANGE 0 5460";
    for kept in [change, "gives up all keys", "sh o/repair.sh --check"] {
        assert!(printed.contains(kept), "{kept}: {printed}");
    }
    assert!(!printed.contains("redis-cli"), "{printed}");
    let script = std::fs::read_to_string(folder.path().join("o/repair.sh")).unwrap();
    assert!(script.contains(change), "{script}");
}

#[test]
fn tune_does_not_overwrite_its_input() {
    let folder = folder_with(KILL);
    let input = folder.path().join("drills/cluster.toml");
    std::fs::create_dir(input.parent().unwrap()).unwrap();
    std::fs::write(&input, KILL).unwrap();
    let done = redrill(
        folder.path(),
        &["tune", "drills/cluster.toml", "--seeds", "1", "--out", "."],
    );
    assert!(
        done.err.contains("would overwrite its input"),
        "{}",
        done.err
    );
    assert_eq!(std::fs::read_to_string(input).unwrap(), KILL);
}

#[test]
fn a_joined_line_says_if_not_each_node_has_logged_it_about_each() {
    let folder = tempfile::tempdir().unwrap();
    for (fault, is_partial) in [("cut = 'zone:a'", true), ("crash = 'r1'", false)] {
        let drill = format!(
            "duration = '13s'\ncluster.zones = ['a', 'b', 'c']\nconfig.cluster-node-timeout = 5000\nstep = [{{ at = '5s', {fault} }}]"
        );
        std::fs::write(folder.path().join("drill.toml"), drill).unwrap();
        let page = redrill(folder.path(), &["run", "drill.toml", "--timeline"]).out;
        assert_eq!(page.contains("these)"), is_partial, "{fault}");
    }
}
