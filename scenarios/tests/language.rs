//! Tests the drill language with folders of valid and invalid drills.

use std::fs;
use std::path::{Path, PathBuf};

use redrill::internal::TextStyle;

const STYLE: TextStyle = TextStyle {
    color: false,
    width_columns: 100,
};

fn folder(name: &str) -> Vec<PathBuf> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join(name);
    let mut files: Vec<PathBuf> = fs::read_dir(root)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.extension().is_some_and(|ending| ending == "toml"))
        .collect();
    files.sort();
    assert!(!files.is_empty(), "{name} is empty");
    files
}

fn stem(path: &Path) -> String {
    path.file_stem().unwrap().to_str().unwrap().to_owned()
}

fn load_text(
    path: &Path,
    overrides: &[&str],
) -> Result<redrill::internal::ParsedDrill, redrill::InvalidDrill> {
    let text = fs::read_to_string(path).unwrap();
    let overrides: Vec<String> = overrides.iter().map(|&text| text.to_owned()).collect();
    redrill::internal::parse(
        &format!("{}.toml", stem(path)),
        &stem(path),
        &text,
        &overrides,
    )
}

/// The errors of a drill, or its warnings if it is valid.
fn diagnostics(text: &str) -> String {
    match redrill::internal::parse("drill.toml", "drill", text, &[]) {
        Ok(loaded) => {
            let warnings = loaded.warnings.iter().map(|warning| warning.render(STYLE));
            warnings.collect()
        }
        Err(bad) => bad.render(STYLE),
    }
}

#[test]
fn all_errors_of_an_invalid_drill_are_reported() {
    for path in folder("tests/bad") {
        let bad = load_text(&path, &[]).expect_err(&stem(&path));
        let warnings = bad.warnings.iter().map(|warning| warning.render(STYLE));
        let warnings: String = warnings.collect();
        insta::assert_snapshot!(
            format!("bad__{}", stem(&path)),
            format!("{}\n{warnings}", bad.render(STYLE))
        );
    }
}

#[test]
fn valid_drills_load_without_warnings() {
    for path in folder("tests/good") {
        match load_text(&path, &[]) {
            Ok(loaded) => assert_eq!(loaded.warnings.len(), 0, "{:?}", loaded.warnings),
            Err(bad) => panic!("{bad}"),
        }
    }
}

#[test]
fn library_drills_load_without_warnings() {
    for path in folder("drills") {
        let name = stem(&path);
        let loaded = load_text(&path, &[]).unwrap_or_else(|bad| panic!("{bad}"));
        let warnings: Vec<&str> = loaded
            .warnings
            .iter()
            .map(redrill::internal::Diagnostic::message)
            .collect();
        match name.as_str() {
            // These drills need the layout that causes the warnings.
            "even-split" => assert_eq!(warnings.len(), 2),
            "datacentre-switch" => assert_eq!(warnings.len(), 4),
            _ => assert_eq!(warnings, [""; 0], "{name}"),
        }
        assert_eq!(loaded.scenario.name, name);
    }
}

#[test]
fn library_drills_start_with_their_question() {
    for path in folder("drills") {
        let text = fs::read_to_string(&path).unwrap();
        let loaded = load_text(&path, &[]).unwrap();
        let question = loaded.scenario.question.unwrap_or_default();
        assert!(question.ends_with('?'), "{}", path.display());
        let comment: Vec<&str> = (text.lines())
            .take_while(|line| line.starts_with("# "))
            .map(|line| &line[2..])
            .collect();
        let sentence = comment.join(" ");
        let asked = sentence.split_inclusive('?').next().unwrap_or_default();
        assert!(
            asked.starts_with(question.trim_end_matches('?')),
            "{asked} / {question}"
        );
        // Tuning drills have objectives in [sweep] instead.
        let tunes = stem(&path).starts_with("tune-");
        assert!(
            tunes || !loaded.scenario.expectations.is_empty(),
            "{}",
            path.display()
        );
    }
}

#[test]
fn an_expectation_that_cannot_be_met_causes_a_warning() {
    let warned = |line: &str| {
        let text = format!(
            "[config]\ncluster-node-timeout = 5000\n[expect]\n{line}\n[[step]]\nat = '1s'\ncrash = 'm1'"
        );
        let loaded = redrill::internal::parse("drill.toml", "drill", &text, &[]).unwrap();
        let warnings = loaded.warnings.iter().map(|warning| warning.render(STYLE));
        warnings.collect::<String>()
    };
    insta::assert_snapshot!(warned("failover-time = [\"median < 4s\", \"p(99) < 7s\"]"));
    assert_eq!(warned("failover-time = \"p(99) < 10s\""), "");
    assert_eq!(warned("failover-time = \"median < 7s\""), "");
    assert_eq!(warned("failover-time = \"min > 1s\""), "");
    assert_ne!(warned("detection-time = \"max < 4s\""), "");
    assert_ne!(warned("write-gap = \"mean < 5s\""), "");
}

#[test]
fn a_failover_that_only_valkey_9_can_do_in_time_causes_no_warning_there() {
    let warnings = |engine: &str| {
        let text = format!(
            "engine = '{engine}'\nconfig.cluster-node-timeout = 500\nexpect.failover-time = 'min < 950ms'\nstep = [{{ at = '1s', crash = 'm1' }}]"
        );
        let loaded = redrill::internal::parse("drill.toml", "drill", &text, &[]).unwrap();
        loaded.warnings.len()
    };
    assert_eq!((warnings("valkey-8.1"), warnings("valkey-9.1")), (1, 0));
}

#[test]
fn redirections_that_clients_cannot_follow_cause_a_warning() {
    let check = |config: &str| diagnostics(&format!("[config]\n{config}\n"));
    let named = "cluster-announce-hostname = \"{node}.example\"";
    let hostname = "cluster-preferred-endpoint-type = \"hostname\"";
    assert_eq!(check(&format!("{named}\n{hostname}")), "");
    insta::assert_snapshot!(
        [
            hostname,
            "cluster-preferred-endpoint-type = \"unknown-endpoint\"",
            "cluster-announce-hostname = \"{node}_1.example\"",
        ]
        .map(check)
        .join("\n")
    );
}

#[test]
fn a_coverage_gap_cannot_be_shorter_than_the_failover_of_a_stopped_master() {
    let warnings = |step: &str| {
        let text = format!(
            "duration = \"60s\"\n[config]\ncluster-node-timeout = 5000\nappendonly = \"yes\"\n\
             [[step]]\nat = \"10s\"\n{step}\n[expect]\ncoverage-gap = \"max < 2s\"\n"
        );
        let loaded = redrill::internal::parse("drill.toml", "drill", &text, &[]).unwrap();
        loaded.warnings.len()
    };
    assert_eq!(warnings("crash = \"m1\""), 1);
    assert_eq!(warnings("stall = \"master-of:slot:0\"\nfor = \"20s\""), 1);
    assert_eq!(warnings("crash = \"r1\""), 0);
    assert_eq!(warnings("crash = \"one\""), 0, "it can be a replica");
    assert_eq!(
        warnings("cut = \"m1\""),
        0,
        "a master that is cut off serves for a while"
    );
}

#[test]
fn a_recording_must_fit_the_drill() {
    let check = |keys: &str| {
        diagnostics(&format!(
            "duration = \"1h\"\n[weather]\ntrace = \"tests/good/pauses.csv\"\n{keys}"
        ))
    };
    assert_eq!(check("trace-length = \"24h\""), "");
    insta::assert_snapshot!(
        [
            "",
            "trace-length = \"1ms\"",
            "trace-start = \"9h\"",
            "trace-start = \"0s\"\ntrace-length = \"24h\"",
        ]
        .map(check)
        .join("\n")
    );
    let alone = redrill::internal::parse(
        "drill.toml",
        "drill",
        "[weather]\ntrace-start = \"1s\"",
        &[],
    );
    assert!(
        alone
            .unwrap_err()
            .to_string()
            .contains("there is no recording")
    );
}

#[test]
fn the_design_example_becomes_the_expected_scenario() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/good/design.toml");
    let scenario = load_text(&path, &[]).unwrap().scenario;
    insta::assert_debug_snapshot!(scenario.steps);
    insta::assert_debug_snapshot!(scenario.expectations);
    insta::assert_debug_snapshot!(scenario.workload);
    assert_eq!(scenario.config.cluster_node_timeout_ms, 5000);
    assert!(!scenario.config.cluster_require_full_coverage);
    // The last timed step is at 240 s. The default adds 30 s.
    assert_eq!(scenario.duration_us, 270_000_000);
}

#[test]
fn weather_becomes_the_expected_scenario() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/good/weather.toml");
    let loaded = load_text(&path, &[]).unwrap();
    insta::assert_debug_snapshot!(loaded.scenario.weather);
    let text = fs::read_to_string(&path).unwrap();
    insta::assert_snapshot!(redrill::Drill::parse(&text).unwrap().describe());
    let other = load_text(&path, &["weather.pause.1.rate=12/h"]).unwrap();
    let every_us =
        |loaded: &redrill::internal::ParsedDrill| loaded.scenario.weather.pauses[0].every.mean_us();
    assert_eq!(every_us(&loaded), 2.0 * every_us(&other));
}

#[test]
fn quotation_marks_of_office_programs_are_named() {
    let bad = load_text_error("name = “mine”\n");
    assert!(bad.contains("typographic quotation marks"), "{bad}");
    let bad = load_text_error("name\u{a0}= 1\n");
    assert!(bad.contains("no-break spaces"), "{bad}");
}

fn load_text_error(text: &str) -> String {
    redrill::internal::parse("drill.toml", "drill", text, &[])
        .unwrap_err()
        .render(STYLE)
}

#[test]
fn only_data_that_would_fill_maxmemory_get_a_warning() {
    for (maxmemory, warnings) in [("1gb", 1), ("3gb", 0), ("0", 0)] {
        let drill = redrill::Drill::parse(format!(
            "data.size = '2GB'\nconfig.maxmemory = '{maxmemory}'"
        ));
        assert_eq!(drill.unwrap().warnings().len(), warnings, "{maxmemory}");
    }
}
