//! Checks that the output shown in the README and the docs is what the binary prints.

use std::path::Path;

use redrill_node::{Engine, Quirk};
use redrill_reports::{summary, sweep};
use redrill_sim::scenario::Measure;
use redrill_sim::trace;

use crate::support::redrill;
use crate::support::root;

/// The first `text` block of a page.
fn shown(page: &str) -> String {
    let text = std::fs::read_to_string(root().join(page)).unwrap();
    let (_, block) = text.split_once("```text\n").unwrap();
    block.split("\n```").next().unwrap().to_owned()
}

/// All blocks of a language after a heading.
fn blocks(page: &str, heading: &str, language: &str) -> Vec<String> {
    let text = std::fs::read_to_string(root().join(page)).unwrap();
    let (_, section) = text.split_once(heading).unwrap();
    let start = format!("```{language}\n");
    (section.split(&start).skip(1))
        .map(|block| block.split("```").next().unwrap().trim_end().to_owned())
        .collect()
}

/// Runs a command in a folder. Returns standard output and standard error.
fn printed(folder: &Path, arguments: &[&str], code: i32) -> String {
    let done = redrill(folder, arguments);
    assert_eq!(done.code, code, "{}", done.err);
    done.out + &done.err
}

#[track_caller]
fn assert_printed(shown: &str, printed: &str) {
    assert!(
        printed.contains(shown),
        "the page shows\n{shown}\nbut redrill prints:\n{printed}"
    );
}

/// Whether a page shows a word in code, by itself or as part of an example.
fn is_in_code(page: &str, wanted: &str) -> bool {
    let code = page.split('`').skip(1).step_by(2);
    let is_key_char = |char: char| char.is_ascii_alphanumeric() || char == '-';
    let mut words = code.flat_map(|code| code.split(|char| !is_key_char(char)));
    words.any(|word| word == wanted)
}

#[test]
fn the_reference_describes_every_key_of_the_language() {
    let page = std::fs::read_to_string(root().join("docs/reference/drills.md")).unwrap();
    let missing: Vec<&str> = redrill::internal::keys()
        .filter(|key| !is_in_code(&page, key))
        .collect();
    assert!(
        missing.is_empty(),
        "docs/reference/drills.md lacks {missing:?}"
    );
}

/// The code in the first cells of all tables of a page that have a certain heading.
fn first_cells(page: &str, heading: &str) -> Vec<String> {
    let text = std::fs::read_to_string(root().join(page)).unwrap();
    let mut found = Vec::new();
    let mut is_wanted = false;
    for (index, line) in text.lines().enumerate() {
        let cell = line
            .strip_prefix("| ")
            .and_then(|line| line.split(" |").next());
        let is_first = index == 0 || !text.lines().nth(index - 1).unwrap().starts_with('|');
        match cell {
            Some(cell) if is_first => is_wanted = cell == heading,
            Some(cell) if is_wanted => {
                found.extend(cell.split('`').skip(1).step_by(2).map(str::to_owned));
            }
            _ => {}
        }
    }
    assert!(!found.is_empty(), "{page} has no table of {heading}");
    found
}

#[test]
fn every_key_in_a_table_is_a_key_of_the_language() {
    let keys: Vec<&str> = redrill::internal::keys().collect();
    let mut unknown = Vec::new();
    for (page, heading) in [
        ("docs/reference/drills.md", "key"),
        ("docs/reference/drills.md", "trigger"),
        ("docs/reference/drills.md", "action"),
        ("docs/reference/weather.md", "key"),
    ] {
        let names = first_cells(page, heading);
        let names = names
            .iter()
            .map(|cell| cell.split(" = ").next().unwrap().to_owned());
        // Tables such as `[disk]` have sections of their own.
        let names = names.filter(|name| !name.starts_with('['));
        unknown.extend(names.filter(|name| !keys.contains(&name.as_str())));
    }
    assert!(unknown.is_empty(), "{unknown:?}");
}

#[test]
fn the_reference_shows_every_fault_with_its_example_which_is_a_valid_step() {
    let page = std::fs::read_to_string(root().join("docs/reference/drills.md")).unwrap();
    let (_, table) = page
        .split_once("| action | effect |\n| --- | --- |\n")
        .unwrap();
    let rows = table.lines().take_while(|line| line.starts_with('|'));
    let mut drill = "[cluster]\nzones = ['a', 'b']\nhosts = { worker-1 = 'a', worker-2 = 'b' }\n\
                     [supervisor]\nkind = 'statefulset'\n"
        .to_owned();
    let mut faults = redrill_sim::fault::FAULTS.iter();
    for row in rows {
        let action = row.split(" | ").next().unwrap();
        let keys = action.split('`').skip(1).step_by(2);
        let keys: Vec<&str> = keys.filter(|key| key.contains(" = ")).collect();
        assert_eq!(keys.join("\n"), faults.next().unwrap().syntax.example);
        let stall = if action.contains("stall") {
            "for = \"5s\""
        } else {
            ""
        };
        drill += &format!("[[step]]\nat = \"10s\"\n{}\n{stall}\n", keys.join("\n"));
    }
    assert!(faults.next().is_none(), "the table lacks a fault");
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("drill.toml"), drill).unwrap();
    printed(folder.path(), &["check", "drill.toml"], 0);
}

#[test]
fn the_page_about_results_has_every_exit_code() {
    let page = std::fs::read_to_string(root().join("docs/reference/results.md")).unwrap();
    let help = redrill(Path::new("."), &["--help"]).out;
    let (_, codes) = help.split_once("Exit codes:\n").unwrap();
    let codes = codes.lines().take_while(|line| !line.is_empty());
    for code in codes.map(|line| line.split_whitespace().next().unwrap()) {
        assert!(page.contains(&format!("\n| {code} | ")), "{code}");
    }
}

#[test]
fn the_page_about_compatibility_has_the_versions_of_all_files() {
    let page = std::fs::read_to_string(root().join("docs/reference/compatibility.md")).unwrap();
    let hunt = redrill::hunt::HuntReport::default().schema_version;
    for (file, field, version) in [
        ("", "schema-version", trace::SCHEMA_VERSION),
        ("", "schema_version", summary::SCHEMA_VERSION),
        ("sweep", "schema_version", sweep::SCHEMA_VERSION),
        ("hunt", "schema_version", hunt),
    ] {
        let is_row = |line: &&str| line.starts_with(&format!("| {file}"));
        let wanted = format!("| `{field}` {version} |");
        let mut rows = page.lines().filter(is_row);
        assert!(rows.any(|row| row.contains(&wanted)), "{file}: {wanted}");
    }
}

#[test]
fn the_reference_describes_every_measure() {
    let measures: Vec<_> = Measure::ALL.iter().map(|measure| measure.name()).collect();
    assert_eq!(first_cells("docs/reference/drills.md", "measure"), measures);
}

#[test]
fn the_docs_name_every_quirk_with_its_engine_and_its_reference() {
    let page = std::fs::read_to_string(root().join("docs/reference/engines.md")).unwrap();
    for quirk in Quirk::ALL {
        let names = |releases: &[redrill_node::Release]| {
            let names = releases.iter().map(|it| format!("`{}`", it.name()));
            names.collect::<Vec<_>>().join(", ")
        };
        let since = match (names(quirk.since()), names(quirk.until())) {
            (since, until) if until.is_empty() => since,
            (since, until) => format!("{since}; not in {until}"),
        };
        let row = format!("| `{}` | {since} | {} |", quirk.name(), quirk.reference());
        assert!(page.contains(&row), "{row}");
    }
    for engine in Engine::ALL {
        assert!(
            page.contains(&format!("| {} |", engine.version())),
            "{engine:?}"
        );
    }
}

#[test]
fn the_first_run_and_its_timeline_are_up_to_date() {
    let folder = tempfile::tempdir().unwrap();
    let drill = "debug-sleep-master";
    let printed = printed(folder.path(), &["run", drill, "--timeline"], 0);

    assert_printed(&shown("docs/guides/running.md"), &printed);
    let read = |path: &Path| std::fs::read(path).unwrap();
    let drawn = read(
        &folder
            .path()
            .join("redrill-out/debug-sleep-master-0/timeline.svg"),
    );
    assert!(
        drawn == read(&root().join("docs/pictures/timeline.svg")),
        "copy the timeline.svg of `redrill run {drill}` to docs/pictures"
    );
}

#[test]
#[ignore = "slow"]
fn the_commands_of_the_guides_for_rehearsals_and_tuning_run() {
    let folder = tempfile::tempdir().unwrap();
    let cluster = "cluster.zones = ['x', 'y', 'z']\nconfig.cluster-node-timeout = 1000";
    std::fs::write(folder.path().join("mine.toml"), cluster).unwrap();
    let blocks = ["docs/guides/rehearsals.md", "docs/guides/tuning.md"]
        .map(|page| blocks(page, "# ", "console"));
    // The others need a running cluster, or a week.
    let commands = blocks
        .iter()
        .flatten()
        .filter(|it| it.contains("mine.toml") && !it.contains("--records"));
    assert_eq!(commands.clone().count(), 6);
    for command in redrill_testing::sample(commands, 2) {
        let mut words = Vec::from_iter(command.split(' ').skip(2));
        let is_sweep = words[0] == "sweep";
        words.extend((is_sweep || words[0] == "tune").then_some("--seeds=2"));
        printed(folder.path(), &words, if is_sweep { 103 } else { 0 });
    }
}

#[test]
fn the_explanation_of_an_incident_is_up_to_date() {
    let folder = tempfile::tempdir().unwrap();
    let logs = root().join("scenarios/operate/tests/incidents/kill-redis-7.4");
    let printed = printed(folder.path(), &["incident", logs.to_str().unwrap()], 0);
    assert_printed(&shown("docs/guides/incidents.md"), &printed);
}

#[test]
fn the_error_messages_are_up_to_date() {
    let folder = tempfile::tempdir().unwrap();
    let drill = r#"schema = 1
name = "mine"
duration = "60s"
[cluster]
masters = 3
replicas-per-master = 1
[config]
cluster-node-timeot = 5000
[[step]]
at = "10s"
crash = "m4"
restart-after = "20sec"
"#;
    std::fs::write(folder.path().join("mine.toml"), drill).unwrap();
    let printed = printed(folder.path(), &["check", "mine.toml"], 3);
    assert_printed(&shown("docs/reference/drills.md"), &printed);
}

#[test]
fn the_warning_about_an_impossible_failover_is_up_to_date() {
    let folder = tempfile::tempdir().unwrap();
    let drill = "[cluster]\nmasters = 2\n[[step]]\nat = \"10s\"\ncrash = \"m1\"\n";
    std::fs::write(folder.path().join("mine.toml"), drill).unwrap();
    let printed = printed(folder.path(), &["check", "mine.toml"], 0);
    let blocks = blocks(
        "docs/reference/drills.md",
        "## Failovers that cannot happen",
        "text",
    );
    assert_printed(&blocks[0], &printed);
}

#[test]
fn the_example_of_recorded_weather_is_a_valid_drill() {
    let folder = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| std::fs::write(folder.path().join(name), text).unwrap();
    let heading = "## Recorded weather";
    write(
        "drill.toml",
        &blocks("docs/reference/weather.md", heading, "toml")[0],
    );
    let recordings = blocks("docs/reference/weather.md", heading, "csv");
    write("pauses.csv", &recordings[0]);
    write("rtt.csv", &recordings[1]);
    let printed = printed(folder.path(), &["check", "drill.toml"], 0);
    assert!(
        printed.contains("Each seed replays other parts of the recording"),
        "{printed}"
    );
}
