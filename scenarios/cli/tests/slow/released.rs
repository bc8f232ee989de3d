//! Today's commands read everything that released versions saved. `released` has files of each of them.

use std::fs;
use std::mem::discriminant;
use std::path::Path;

use crate::support::{Done, one_line, redrill};
use serde_json::Value;
use tempfile::TempDir;

const VERSIONS: [&str; 9] = [
    "f0006c0", "7bddc28", "43ba541", "d7513af2", "d12ffddb", "5854d890", "52fb1f63", "b51e8f07",
    "966228f6",
];

/// Their event logs contain neither what the drill expects, nor the versions of the data.
const WITH_OLD_LOGS: [&str; 2] = ["f0006c0", "7bddc28"];

/// A new file has today's version. Its runs have `outages` in place of `unanswered`, which the manual never showed.
const REPLACED: [&str; 2] = ["schema_version", "unanswered"];

/// Up to 0.4, a gap counted as complete although clients had missed a part of the outage.
const LOWER_BOUNDS: [&str; 2] = ["read_gap_is_open", "write_gap_is_open"];

const SWEEP: &str = "sweep both.toml --set config.cluster-node-timeout=2000,5000 --seeds";

/// A copy of the files that a version saved, and of their drills.
fn saved_by(version: &str) -> TempDir {
    fn copy(from: &Path, to: &Path) {
        fs::create_dir_all(to).unwrap();
        for entry in fs::read_dir(from).unwrap() {
            let (path, name) = entry.map(|it| (it.path(), it.file_name())).unwrap();
            match path.is_dir() {
                true => copy(&path, &to.join(name)),
                false => fs::write(to.join(name), fs::read(&path).unwrap()).unwrap(),
            }
        }
    }
    let released = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released");
    let folder = tempfile::tempdir().unwrap();
    copy(&released.join(version), folder.path());
    for drill in ["both.toml", "short.toml", "weather.toml"] {
        fs::write(
            folder.path().join(drill),
            fs::read(released.join(drill)).unwrap(),
        )
        .unwrap();
    }
    folder
}

fn run(folder: &TempDir, command: &str) -> Done {
    redrill(folder.path(), &command.split(' ').collect::<Vec<_>>())
}

fn json(folder: &TempDir, file: &str) -> Value {
    let text = fs::read(folder.path().join(file)).unwrap();
    serde_json::from_slice(&text).unwrap_or_else(|error| panic!("{file}: {error}"))
}

/// Panics if `new` lacks a field of `old` or has another value for it. Only `except` may differ.
#[track_caller]
fn assert_contains(new: &Value, old: &Value, except: &[&str]) {
    match (new, old) {
        (Value::Object(new), Value::Object(old)) => {
            let may_differ = |key: &str| except.contains(&key) || REPLACED.contains(&key);
            for (key, old) in old.iter().filter(|(key, _)| !may_differ(key)) {
                let new = new.get(key).unwrap_or(&Value::Null);
                match old.is_object() || old.is_array() {
                    true => assert_contains(new, old, except),
                    false => assert_eq!(new, old, "{key}"),
                }
            }
        }
        (Value::Array(new), Value::Array(old)) => {
            assert_eq!(new.len(), old.len(), "{new:?}\n{old:?}");
            for (new, old) in new.iter().zip(old) {
                assert_contains(new, old, except);
            }
        }
        _ => assert_eq!(new, old),
    }
}

#[test]
fn a_finished_sweep_is_shown_completely() {
    for version in VERSIONS {
        let folder = saved_by(version);
        let old = json(&folder, "sweep/sweep.json");
        // Without its hash, redrill would not replace it.
        fs::remove_file(folder.path().join("sweep/sweep.json")).unwrap();
        let (sweep, seeds) = match version {
            "d7513af2" => (SWEEP.replace("2000,5000", "1000,4000"), 6),
            "d12ffddb" | "5854d890" | "52fb1f63" | "b51e8f07" | "966228f6" => (SWEEP.to_owned(), 6),
            _ => (SWEEP.to_owned(), 4),
        };
        let done = run(&folder, &format!("{sweep} {seeds} --out sweep"));
        assert_eq!(done.code, 0, "{}", done.err);
        let all = format!("{0} of {0} runs are already", 2 * seeds);
        assert!(done.err.contains(&all), "{}", done.err);
        let new = json(&folder, "sweep/sweep.json");
        for part in ["drill", "axes", "seeds", "configurations"] {
            assert_contains(&new[part], &old[part], &[]);
        }
        for (new, old) in [0, 1].map(|index| (&new["statistics"][index], &old["statistics"][index]))
        {
            assert_eq!(new["unanswered"], old["unanswered"]);
            let gap = |it: &Value| it["measures"]["write-gap"]["p50"]["estimate"].clone();
            assert!(gap(old).is_f64());
            assert_eq!(gap(new), gap(old), "{version}");
        }
    }
}

/// The default folders of 0.9 as it left them, without their pages and charts.
fn with_default_folders() -> TempDir {
    let folder = saved_by("966228f6");
    let [saved, default] = ["default-folders", "redrill-out"].map(|name| folder.path().join(name));
    fs::rename(saved, default).unwrap();
    folder
}

#[test]
fn a_sweep_goes_on_in_its_default_folder_and_then_has_the_new_version() {
    let folder = with_default_folders();
    let journal = folder
        .path()
        .join("redrill-out/both-sweep-1d800abe/runs.ndjson");
    for (seeds, finished, version) in [(1, "2 of 2", 1), (2, "2 of 4", 2), (2, "4 of 4", 2)] {
        let done = run(&folder, &format!("{SWEEP} {seeds}"));
        assert_eq!(done.code, 0, "{}", done.err);
        assert!(
            done.err.contains(&format!("{finished} runs are already")),
            "{}",
            done.err
        );
        let text = fs::read_to_string(&journal).unwrap();
        assert!(
            text.starts_with(&format!("{{\"schema_version\":{version},")),
            "{text}"
        );
        assert_eq!(text.lines().count(), 1 + 2 * seeds);
    }
}

#[test]
fn a_search_with_a_limit_goes_on_in_its_default_folder() {
    let folder = with_default_folders();
    let results = folder.path().join("redrill-out/short-search-6da849b2");
    let before = fs::read(results.join("runs.ndjson")).unwrap();
    let search =
        "sweep short.toml --find step.1.restart-after=500ms..4s --expect failovers<=0 --seeds 1";
    let done = run(&folder, search);
    assert!(
        results.join("search.json").exists(),
        "{}{}",
        done.out,
        done.err
    );
    assert_eq!(fs::read(results.join("runs.ndjson")).unwrap(), before);
}

/// Panics if `old` has a value where `new` has none, or one of another type.
#[track_caller]
fn assert_same_types(new: &Value, old: &Value, path: &str) {
    match old {
        Value::Object(old) => {
            for (key, old) in old
                .iter()
                .filter(|(key, _)| !REPLACED.contains(&key.as_str()))
            {
                assert_same_types(&new[key], old, &format!("{path}.{key}"));
            }
        }
        Value::Array(old) => {
            for (new, old) in new.as_array().unwrap().iter().zip(old) {
                assert_same_types(new, old, path);
            }
        }
        Value::Null => {}
        Value::Bool(_) | Value::Number(_) | Value::String(_) => {
            assert_eq!(
                discriminant(new),
                discriminant(old),
                "{path}: {new}, was {old}"
            );
        }
    }
}

#[test]
fn a_new_sweep_has_a_value_wherever_an_old_one_had_one() {
    let folder = saved_by("7bddc28");
    // The number of seeds decides which intervals there are.
    let [new, larger] = [4, 6].map(|seeds| {
        run(&folder, &format!("{SWEEP} {seeds} --out new"));
        json(&folder, "new/sweep.json")
    });
    for version in VERSIONS {
        let new = match version {
            "d7513af2" | "d12ffddb" | "5854d890" | "52fb1f63" | "b51e8f07" | "966228f6" => &larger,
            _ => &new,
        };
        assert_same_types(new, &json(&saved_by(version), "sweep/sweep.json"), version);
    }
    let rate = &new["statistics"][0]["measures"]["false-failovers"];
    assert_eq!(rate["per_day_not_tested"], true);
    assert_eq!(new["advice"]["pareto"]["rate_not_tested"], true);
}

#[test]
fn a_record_can_be_replayed() {
    for version in ["43ba541", "52fb1f63"] {
        let folder = saved_by(version);
        let done = run(&folder, "check both.toml --set weather.records=records");
        assert_eq!(done.code, 0, "{}", done.err);
        assert!(done.err.contains("host-1 as m1"), "{}", done.err);
    }
}

#[test]
fn what_the_weather_did_in_an_old_sweep_still_counts() {
    let folder = saved_by("f0006c0");
    let command = "sweep weather.toml --set config.cluster-node-timeout=1000,5000 --seeds 3";
    let done = run(&folder, &format!("{command} --out weather"));
    assert_eq!(done.code, 102, "{}", done.err);
    let sweep = json(&folder, "weather/sweep.json");
    let runs = sweep["configurations"][0]["runs"].as_array().unwrap();
    let replaced: u64 = runs
        .iter()
        .map(|run| run["false_failovers"].as_u64().unwrap())
        .sum();
    let rate = &sweep["statistics"][0]["measures"]["false-failovers"]["per_day"];
    assert_eq!((replaced, &rate["amount"]), (15, &Value::from(15.0)));
}

#[test]
fn an_unfinished_sweep_gets_no_runs_of_another_simulation() {
    for version in ["f0006c0", "7bddc28"] {
        let folder = saved_by(version);
        let journal = folder.path().join("sweep/runs.ndjson");
        let before = fs::read(&journal).unwrap();
        let done = run(&folder, &format!("{SWEEP} 5 --out sweep"));
        assert_eq!(done.code, 103, "{}", done.err);
        assert!(done.out.contains("x 4 seeds"), "{}", done.out);
        assert!(done.err.contains("no runs were added"), "{}", done.err);
        assert_eq!(fs::read(&journal).unwrap(), before);
        let (_, again) = done.err.trim_end().rsplit_once("redrill ").unwrap();
        assert_eq!(run(&folder, again).code, 0, "redrill {again}");
        assert_eq!(
            json(&folder, "sweep-2/sweep.json")["seeds"],
            json_list(0..5)
        );
    }
}

fn json_list(seeds: std::ops::Range<u64>) -> Value {
    seeds.collect::<Vec<_>>().into()
}

#[test]
fn results_can_be_compared_with_those_of_another_release() {
    assert_can_be_compared(["f0006c0", "7bddc28"].map(saved_by));
    assert_can_be_compared(["7bddc28", "43ba541"].map(saved_by));
    assert_can_be_compared(["43ba541", "d12ffddb"].map(saved_by));
    assert_can_be_compared(["d12ffddb", "5854d890"].map(saved_by));
    assert_can_be_compared(["5854d890", "52fb1f63"].map(saved_by));
    assert_can_be_compared(["52fb1f63", "b51e8f07"].map(saved_by));
    // The sweep of 0.4 has other configurations.
    let [old, new] = ["43ba541", "d7513af2"].map(saved_by);
    let path = old.path().join("run.json");
    let done = redrill(new.path(), &["compare", path.to_str().unwrap(), "run.json"]);
    assert!(
        done.code == 0 && done.out.contains("write-gap"),
        "{}",
        done.err
    );
}

fn assert_can_be_compared(files: [TempDir; 2]) {
    for file in ["run.json", "sweep/sweep.json", "sweep"] {
        let [old, new] = [&files[0], &files[1]].map(|it| it.path().join(file));
        let paths = [old.to_str().unwrap(), new.to_str().unwrap()];
        let done = redrill(files[0].path(), &["compare", paths[0], paths[1]]);
        assert_eq!(done.code, 0, "{file}: {}", done.err);
        for words in [
            "the simulation of redrill has changed",
            "write-gap",
            "read-gap",
        ] {
            assert!(done.out.contains(words), "{file}: {}", done.out);
        }
        let done = redrill(files[0].path(), &["compare", paths[0], paths[0]]);
        assert!(done.out.contains("the same: write-gap"), "{}", done.out);
    }
}

#[test]
fn merged_parts_contain_everything_that_they_contained() {
    for (version, part, file) in [
        ("f0006c0", "sweep", "sweep.json"),
        ("7bddc28", "sweep", "sweep.json"),
        ("7bddc28", "hunt", "hunt.json"),
        ("43ba541", "sweep", "sweep.json"),
        ("43ba541", "hunt", "hunt.json"),
        ("d7513af2", "sweep", "sweep.json"),
        ("d7513af2", "hunt", "hunt.json"),
        ("d12ffddb", "sweep", "sweep.json"),
        ("d12ffddb", "hunt", "hunt.json"),
        ("5854d890", "sweep", "sweep.json"),
        ("5854d890", "hunt", "hunt.json"),
        ("52fb1f63", "sweep", "sweep.json"),
        ("52fb1f63", "hunt", "hunt.json"),
        ("52fb1f63", "tuning", "tuning.json"),
        ("52fb1f63", "search", "search.json"),
        ("b51e8f07", "sweep", "sweep.json"),
        ("b51e8f07", "hunt", "hunt.json"),
        ("b51e8f07", "tuning", "tuning.json"),
        ("b51e8f07", "search", "search.json"),
        ("966228f6", "sweep", "sweep.json"),
        ("966228f6", "hunt", "hunt.json"),
    ] {
        let folder = saved_by(version);
        let done = run(&folder, &format!("merge {part} --out merged"));
        assert_eq!(done.code, 0, "{version}: {}", done.err);
        let (new, old) = (format!("merged/{file}"), format!("{part}/{file}"));
        let computed = ["statistics", "differences", "advice"];
        assert_contains(&json(&folder, &new), &json(&folder, &old), &computed);
    }
}

#[test]
fn an_event_log_gives_the_same_measures_but_no_verdict_on_unknown_expectations() {
    for version in WITH_OLD_LOGS {
        let folder = saved_by(version);
        let done = run(&folder, "replay run --out again");
        assert_eq!(done.code, 103, "{}", done.out);
        let unknown = "the event log does not contain what the drill expects";
        let words = one_line(&done.out);
        assert!(words.contains(unknown), "{}", done.out);
        let (new, old) = (
            json(&folder, "again/summary.json"),
            json(&folder, "run/summary.json"),
        );
        // 0.1 counted the time in which a slow client did not want to read. Text for people may change.
        let except = ["steps_expected", "unknowns", "read_gap_ms", "explanation"];
        let except = [&except[..], &LOWER_BOUNDS].concat();
        assert_contains(&new["runs"], &old["runs"], &except);
    }
}

#[test]
fn an_event_log_of_0_2_still_gives_the_causes_of_its_lost_writes() {
    let done = run(
        &saved_by("7bddc28"),
        "replay lost-writes --out again --details",
    );
    assert!(
        done.out.contains("14 not-persisted: m1 came back"),
        "{}",
        done.out
    );
}

#[test]
fn an_event_log_with_expectations_gives_the_same_measures() {
    // These runs have passed, because their releases allowed any loss.
    const LOST_SHARD: i32 = 100;
    for (version, saved, code) in [
        ("43ba541", "run", 100),
        ("d7513af2", "run", LOST_SHARD),
        ("d7513af2", "run-real", LOST_SHARD),
        ("d12ffddb", "run", LOST_SHARD),
        ("d12ffddb", "run-client", 0),
        ("5854d890", "run", LOST_SHARD),
        ("5854d890", "run-real", LOST_SHARD),
        ("5854d890", "run-client", 0),
        ("52fb1f63", "run-client", 0),
        ("52fb1f63", "run-stale", LOST_SHARD),
        ("b51e8f07", "run-limited", 103),
        ("966228f6", "run-each", 0),
    ] {
        let folder = saved_by(version);
        let done = run(&folder, &format!("replay {saved} --out again"));
        assert_eq!(done.code, code, "{}", done.out);
        let [new, old] = ["again", saved].map(|it| json(&folder, &format!("{it}/summary.json")));
        let mut except = [&["explanation", "assumed"][..], &LOWER_BOUNDS].concat();
        if saved == "run-client" && version != "d12ffddb" {
            // The migration moves what a run without faults has shown into other fields.
            except.push("trace_hash");
        }
        if version == "d7513af2" {
            // Its gap of 16.3 s left out the time before the first attempt.
            let outage = &new["runs"][0]["outages"][0];
            assert!(outage["write_gap_ms"].as_f64() > Some(17_000.0), "{outage}");
            except.push("write_gap_ms");
        } else if (version, saved) == ("5854d890", "run-client") {
            // Its gap of 12.3 s went on after the program had given up that shard.
            assert_eq!(new["runs"][0]["outages"][0]["write_gap_ms"], 4820.976);
            except.extend(["write_gap_ms", "write_unavailable_ms"]);
        } else if version == "b51e8f07" {
            // They are text for people.
            except.push("stories");
        }
        assert_contains(&new["runs"], &old["runs"], &except);
    }
}

#[test]
fn the_drills_of_a_rehearsal_are_still_valid() {
    let folder = saved_by("d7513af2");
    let drills = Vec::from_iter(fs::read_dir(folder.path().join("rehearsal")).unwrap());
    assert_eq!(drills.len(), 8);
    for drill in drills {
        let path = drill.unwrap().path();
        let done = redrill(folder.path(), &["check", path.to_str().unwrap()]);
        assert_eq!(done.code, 0, "{}", done.err);
    }
}

#[test]
fn the_drills_that_releases_since_0_5_wrote_are_still_valid() {
    assert_eq!(valid_drills("d12ffddb", "corpus/built-in-3f5b8bad"), 20);
    assert_eq!(valid_drills("5854d890", "corpus/built-in-3f5b8bad"), 25);
    assert_eq!(valid_drills("52fb1f63", "corpus/built-in-3f5b8bad"), 27);
}

fn valid_drills(version: &str, corpus: &str) -> usize {
    let folder = saved_by(version);
    let mut checked = 0;
    for part in [".", "rehearsal", "rehearsal/plan", "hunt-client", corpus] {
        for entry in fs::read_dir(folder.path().join(part)).unwrap() {
            let path = entry.unwrap().path();
            if path.extension().is_some_and(|ending| ending == "toml")
                && !path.ends_with("regressions.toml")
            {
                let done = redrill(folder.path(), &["check", path.to_str().unwrap()]);
                assert_eq!(done.code, 0, "{}", done.err);
                checked += 1;
            }
        }
    }
    checked
}

#[test]
fn a_rehearsal_and_a_hunt_for_a_program_of_0_5_or_later_can_be_read() {
    assert_rehearsal_and_hunt_can_be_read("d12ffddb", "program-0");
    assert_rehearsal_and_hunt_can_be_read("5854d890", "program-2");
    assert_rehearsal_and_hunt_can_be_read("52fb1f63", "program-2");
}

#[test]
fn the_lost_writes_of_an_old_result_are_a_lower_bound_but_those_of_its_event_log_are_not() {
    let folder = saved_by("5854d890");
    let is_bound = |run: &Value| run["lower_bounds"]["lost-acked-writes"].is_string();
    run(&folder, "merge sweep --out merged");
    assert!(is_bound(
        &json(&folder, "merged/sweep.json")["configurations"][0]["runs"][0]
    ));
    run(&folder, "replay run --out again");
    assert!(!is_bound(&json(&folder, "again/summary.json")["runs"][0]));
}

fn assert_rehearsal_and_hunt_can_be_read(version: &str, failure: &str) {
    let folder = saved_by(version);
    for (command, code) in [
        ("compare rehearsal rehearsal", 0),
        (&format!("replay hunt-client/{failure} --out again"), 100),
        ("merge hunt-client --out merged", 100),
    ] {
        let done = run(&folder, command);
        assert_eq!(done.code, code, "{command}: {}{}", done.out, done.err);
    }
    let merged = json(&folder, "merged/hunt.json");
    let mut saved = json(&folder, "hunt-client/hunt.json");
    // The command of the client is left out.
    saved["server_arguments"][1] = "...".into();
    assert_contains(&merged, &saved, &[]);
}

#[test]
fn a_hunt_repeats_the_regressions_of_an_earlier_release() {
    let folder = saved_by("7bddc28");
    let done = run(&folder, "hunt --seeds 1 --regressions regressions.toml");
    assert!(
        done.out
            .contains("still broken: one-vote: m2 voted 2 times"),
        "{}",
        done.out
    );
    assert_eq!(done.code, 102);
}

#[test]
fn a_sweep_keeps_its_rounds_and_its_objective_for_a_later_measure() {
    let folder = saved_by("52fb1f63");
    for (part, version) in [("sweep-rounds", 3), ("sweep-stale", 4)] {
        let old = json(&folder, &format!("{part}/sweep.json"));
        assert_eq!(old["schema_version"], version);
        let done = run(&folder, &format!("merge {part} --out {part}-merged"));
        let objective = old["goals"][0]["text"].as_str().unwrap();
        assert!(done.out.contains(objective), "{}{}", done.out, done.err);
        let new = json(&folder, &format!("{part}-merged/sweep.json"));
        assert_contains(&new, &old, &["statistics", "differences", "advice"]);
        assert_same_types(&new, &old, part);
    }
}

#[test]
fn a_run_keeps_its_limit_for_a_later_measure() {
    let folder = saved_by("52fb1f63");
    run(&folder, "replay run-stale --out again");
    let [new, old] =
        ["again", "run-stale"].map(|out| json(&folder, &format!("{out}/summary.json")));
    assert_eq!(new["expectations"][0]["measure"], "stale-reads");
    assert_contains(&new["expectations"], &old["expectations"], &[]);
    let done = run(&folder, "compare run-stale again");
    assert_eq!(done.code, 0, "{}", done.err);
    assert!(done.out.contains("stale-reads"), "{}", done.out);
}

#[test]
fn a_run_of_0_8_keeps_its_limits_for_a_client_and_a_shard_and_its_rehearsal_can_be_read() {
    let folder = saved_by("b51e8f07");
    run(&folder, "replay run-limited --out again");
    let [new, old] =
        ["again", "run-limited"].map(|out| json(&folder, &format!("{out}/summary.json")));
    assert_eq!(old["schema_version"], 4);
    // 0.8 left the limit of the client undecided, although its gap had ended far below it.
    assert_eq!(new["expectations"][0]["outcome"], "met");
    assert_eq!(
        new["expectations"][0]["text"],
        old["expectations"][0]["text"]
    );
    for index in [1, 2] {
        assert_contains(
            &new["expectations"][index],
            &old["expectations"][index],
            &[],
        );
    }
    assert_eq!(run(&folder, "merge sweep-limited --out merged").code, 103);
    let [new, old] =
        ["merged", "sweep-limited"].map(|out| json(&folder, &format!("{out}/sweep.json")));
    assert_contains(&new, &old, &["statistics", "differences", "advice"]);
    for command in [
        "compare rehearsal rehearsal",
        "check rehearsal/1-master-m1-is-killed.toml",
        "check rehearsal/8-all-restart-in-turn-failover-first.toml",
    ] {
        let done = run(&folder, command);
        assert_eq!(done.code, 0, "{command}: {}{}", done.out, done.err);
    }
}

#[test]
fn a_tuning_and_a_search_get_no_runs_of_another_simulation() {
    let folder = saved_by("52fb1f63");
    for (command, limit, out) in [
        ("tune --pause 3s --resume-within", "12s", "tuning"),
        (
            "sweep pause.toml --find step.1.for=1s..30s --expect",
            "failovers max <= 0",
            "search",
        ),
    ] {
        let journal = folder.path().join(out).join("runs.ndjson");
        let before = fs::read(&journal).unwrap();
        let mut arguments: Vec<_> = command.split(' ').collect();
        arguments.extend([limit, "--seeds", "3", "--out", out]);
        let done = redrill(folder.path(), &arguments);
        assert!(done.err.contains("Choose another --out"), "{}", done.err);
        assert_eq!(fs::read(&journal).unwrap(), before);
    }
}

/// Parts are merged only if their versions are the same.
#[test]
fn an_old_tuning_gets_the_new_version_when_it_is_read() {
    let folder = saved_by("52fb1f63");
    let done = run(&folder, "merge tuning --out all");
    assert_eq!(json(&folder, "tuning/tuning.json")["schema_version"], 1);
    assert_eq!(
        json(&folder, "all/tuning.json")["schema_version"],
        2,
        "{}",
        done.err
    );
}

#[test]
fn the_commands_in_a_tuning_still_run() {
    let folder = saved_by("52fb1f63");
    let tuning = json(&folder, "tuning/tuning.json");
    for line in 0..3 {
        let command = tuning["lines"][line]["points"][0]["command"]
            .as_str()
            .unwrap();
        let intended = ["--set=accept=short-faults", "--set=expect.loss=any"];
        let arguments: Vec<_> = command.split(' ').skip(1).chain(intended).collect();
        let done = redrill(&folder.path().join("tuning"), &arguments);
        assert_eq!(done.code, 0, "{command}: {}{}", done.out, done.err);
    }
}

/// `when` is null in a step without a condition, so a step that has one must be compared with another such step.
fn conditions_first(incident: &Value) -> Value {
    let mut incident = incident.clone();
    let steps = incident["diagnostics"][0]["next_steps"].as_array_mut();
    steps.unwrap().sort_by_key(|step| step["when"].is_null());
    incident
}

/// No command reads this JSON, but programs of users do.
#[test]
fn an_incident_has_the_fields_that_it_had() {
    let folder = saved_by("52fb1f63");
    let logs =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../operate/tests/incidents/kill-redis-7.4");
    let [of_list, _] = [
        ("dead-master.txt", "incident.json"),
        (logs.to_str().unwrap(), "incident-logs.json"),
    ]
    .map(|(input, saved)| {
        let done = redrill(folder.path(), &["incident", input, "--format", "json"]);
        let new: Value = serde_json::from_str(&done.out).expect(&done.err);
        assert_eq!(new["schema_version"], 1);
        assert!(new["diagnostics"][0]["next_steps"][0].is_object(), "{new}");
        let old = json(&folder, saved);
        assert_same_types(&conditions_first(&new), &conditions_first(&old), saved);
        new
    });
    let old = json(&folder, "incident.json");
    assert_contains(&of_list["used"], &old["used"], &[]);
    for field in ["code", "severity", "nodes"] {
        assert_eq!(
            of_list["diagnostics"][0][field],
            old["diagnostics"][0][field]
        );
    }
}

/// The commands that read saved files, with the file.
const READERS: [(&str, &str); 6] = [
    ("compare run.json run.json", "run.json"),
    ("compare sweep run.json", "sweep/sweep.json"),
    ("merge sweep --out merged", "sweep/sweep.json"),
    ("merge hunt --out merged", "hunt/hunt.json"),
    ("replay run/events.ndjson", "run/events.ndjson"),
    (
        "sweep both.toml --set config.cluster-node-timeout=2000,5000 --seeds 4 --out sweep",
        "sweep/runs.ndjson",
    ),
];

/// Changes a file of version 0.2, and runs the command that reads it.
fn read_changed(command: &str, file: &str, change: impl Fn(String) -> Vec<u8>) -> Done {
    let folder = saved_by("7bddc28");
    let path = folder.path().join(file);
    let text = fs::read_to_string(&path).unwrap();
    fs::write(&path, change(text)).unwrap();
    run(&folder, command)
}

#[test]
fn editors_and_shells_may_change_the_encoding_and_the_line_ends() {
    let utf_16 = |text: String| -> Vec<u8> {
        let units = format!("\u{feff}{text}").replace('\n', "\r\n");
        units.encode_utf16().flat_map(u16::to_le_bytes).collect()
    };
    for (command, file) in READERS {
        let clean = read_changed(command, file, String::into_bytes);
        let changes: [&dyn Fn(String) -> Vec<u8>; 2] = [
            &|text| {
                let text = text.trim_end().replace('\n', "\r\n");
                format!("\u{feff}{text}").into()
            },
            &utf_16,
        ];
        for change in changes {
            let done = read_changed(command, file, change);
            assert_eq!(done.out, clean.out, "{command}: {}", done.err);
            assert_eq!((done.code, &done.err), (clean.code, &clean.err));
        }
    }
}

#[test]
fn a_log_whose_records_are_out_of_order_is_refused_before_its_timeline_is_drawn() {
    let done = read_changed("replay run --timeline", "run/events.ndjson", |text| {
        let mut lines = Vec::from_iter(text.lines());
        lines[1..].reverse();
        lines.join("\n").into()
    });
    assert_eq!((done.code, done.out.as_str()), (3, ""), "{}", done.err);
    assert!(
        one_line(&done.err).contains("not in the order of their times"),
        "{}",
        done.err
    );
}

#[test]
fn files_of_newer_versions_and_damaged_files_are_refused_with_a_way_out() {
    for (command, file) in READERS {
        let newer = |text: String| {
            let text = text.replacen("version\":1", "version\":99", 1);
            let text = text.replacen("schema_version\": 1", "schema_version\": 99", 1);
            text.replacen("schema_version\": 2", "schema_version\": 99", 1)
                .into()
        };
        let done = read_changed(command, file, newer);
        assert!([2, 3].contains(&done.code), "{command}: {}", done.out);
        assert!(
            done.err.contains("Install the newest redrill"),
            "{}",
            done.err
        );
        if !file.ends_with("runs.ndjson") {
            let done = read_changed(command, file, |_| Vec::new());
            assert_eq!(done.code, 3, "{command}");
            assert!(done.err.contains("empty"), "{command}: {}", done.err);
            let done = read_changed(command, file, |text| text[..text.len() / 2].into());
            assert_eq!(done.code, 3, "{command}");
            assert!(done.err.contains("line"), "{command}: {}", done.err);
        }
    }
}
