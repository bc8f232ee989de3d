//! No file and no pipe gets the text of a `--client` command.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

use std::fs;
use std::process::Command;

use tempfile::TempDir;

use crate::support::{Done, files_below, kill_at_message, redrill};

const MARKER: &str = "Tr0ub4dor";
const CLIENT: &str = "env A=Tr0ub4dor bash frail.sh --word Tr0ub4dor Tr0ub4dor";
const SHOWN: &str = "--client '...' # bash";

const DRILL: &str = "duration = '2s'
cluster = { masters = 1, replicas-per-master = 0 }
config.cluster-node-timeout = 500
workload.clients = []
";
const STALL: &str = "step = [{ at = '500ms', stall = 'm1', for = '900ms' }]";

/// It fails at the first reply that is late.
const PROGRAM: &str = r#"trap exit TERM
exec 3<>"/dev/tcp/${REDRILL_NODES/://}"
while printf 'INCR orders\r\n' >&3 && read -r -t 0.3 <&3; do read -r -t 0.2 <&3; done
echo no reply
exit 1"#;

fn folder() -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("calm.toml"), DRILL).unwrap();
    fs::write(folder.path().join("stall.toml"), format!("{DRILL}{STALL}")).unwrap();
    fs::write(folder.path().join("frail.sh"), PROGRAM).unwrap();
    folder
}

fn with_client<'a>(command: &'a str, client: &'a str) -> Vec<&'a str> {
    command.split(' ').chain(["--client", client]).collect()
}

#[track_caller]
fn without_marker(done: &Done) -> String {
    let printed = format!("{}{}", done.out, done.err);
    assert!(!printed.contains(MARKER), "{printed}");
    printed
}

#[test]
fn no_command_writes_the_command_of_a_client() {
    let folder = folder();
    let search = "sweep stall.toml --find step.1.for=800ms..900ms --seeds 1";
    let sweep = "sweep stall.toml --set step.1.for=800ms,900ms --seeds 1 --out sweep";
    let commands = [
        "run stall.toml --details --junit a.xml --markdown a.md --perfetto a.json",
        "run stall.toml --seeds 2 --format ndjson --out seeds",
        "serve stall.toml --out served",
        &format!("{sweep} --format json"),
        &format!("{search} --details"),
        "hunt calm.toml --seeds 1 --out hunt",
        // It repeats the regression of the first hunt.
        "hunt calm.toml --seeds 1 --format json",
    ];
    for command in commands {
        let done = redrill(folder.path(), &with_client(command, CLIENT));
        let printed = without_marker(&done);
        assert!(matches!(done.code, 0 | 100), "{command}: {printed}");
        // The JSON of a sweep and of a hunt has no command.
        let is_json = command.contains("--format json") && !command.starts_with("run");
        let has_command = printed.contains(SHOWN) || is_json;
        assert!(has_command, "{command}: {printed}");
    }
    let report = fs::read_to_string(folder.path().join("sweep/report.html")).unwrap();
    assert!(report.contains("--client") && report.contains("# bash"));
    let merged = redrill(folder.path(), &["merge", "hunt", "--out", "merged"]);
    assert!(without_marker(&merged).contains(SHOWN), "{}", merged.out);
    for file in files_below(folder.path()) {
        let content = fs::read(&file).unwrap();
        let text = format!("{file:?}{}", String::from_utf8_lossy(&content));
        assert!(!text.contains(MARKER), "{file:?}");
    }

    let completions = redrill(folder.path(), &["completions", "fish"]).out;
    for line in completions
        .lines()
        .filter(|line| line.contains("-l client "))
    {
        let is_tried = |command: &&str| {
            let (name, _) = command.split_once(' ').unwrap();
            line.contains(&format!("subcommand {name}\""))
        };
        assert!(commands.iter().any(is_tried), "{line}");
    }
    assert!(completions.contains("-l client "));
}

#[test]
fn hunts_of_different_programs_are_not_merged() {
    let folder = folder();
    for (part, client) in [(1, "bash frail.sh"), (2, "bash frail.sh other")] {
        let hunt = format!("hunt calm.toml --seeds 2 --shard {part}/2 --out {part}");
        redrill(folder.path(), &with_client(&hunt, client));
    }
    let merged = redrill(folder.path(), &["merge", "1", "2", "--out", "merged"]);
    assert!(
        merged.err.contains("different servers or programs"),
        "{}",
        merged.err
    );
}

#[test]
fn a_merge_drops_the_command_that_a_search_of_0_9_has_saved() {
    let folder = folder();
    let saved = include_str!("../released/966228f6/search-client.json");
    assert!(saved.contains(MARKER));
    fs::create_dir(folder.path().join("old")).unwrap();
    fs::write(folder.path().join("old/search.json"), saved).unwrap();
    let merged = redrill(folder.path(), &["merge", "old", "--out", "new"]);
    let repeat = "redrill run stall.toml --set step.1.for=800ms --seed 0 --client '...'\n";
    assert!(without_marker(&merged).contains(repeat), "{}", merged.out);
    for name in ["search.json", "report.html"] {
        let text = fs::read_to_string(folder.path().join("new").join(name)).unwrap();
        assert!(!text.contains(MARKER), "{name}");
    }
}

#[test]
fn the_name_of_a_program_is_no_other_word_of_its_command() {
    let folder = folder();
    for (client, name) in [
        ("A=Tr0ub4dor false", "false"),
        ("A=/Tr0ub4dor/x B= /bin/false Tr0ub4dor", "false"),
        ("env -u Tr0ub4dor false", "env"),
        ("env A=my Tr0ub4dor false", "env"),
        ("sh -c 'false Tr0ub4dor'", "sh"),
    ] {
        let command = with_client("run calm.toml --format json", client);
        let done = redrill(folder.path(), &command);
        let summary: serde_json::Value = serde_json::from_str(&done.out).unwrap();
        let repeat = summary["failures"][0]["repeat"].as_str().unwrap();
        let expected = format!("redrill run calm.toml --seed 0 --client '...' # {name}");
        assert_eq!(repeat, expected);
    }
}

#[test]
fn no_error_repeats_the_command_of_a_client() {
    let folder = folder();
    let mistakes: [&[&str]; 13] = [
        &["run", "calm.toml", "--client", "A=Tr0ub4dor "],
        &["run", "calm.toml", "--client", "env A=Tr0ub4dor"],
        &["run", "calm.toml", "--client", "'env A=Tr0ub4dor true'"],
        &["run", "calm.toml", "--client", "Tr0ub4dor"],
        &["run", "calm.toml", "--client", "./Tr0ub4dor"],
        &["run", "calm.toml", "--client", "'true Tr0ub4dor'"],
        &["run", "calm.toml", "--client", "true 'Tr0ub4dor"],
        &["run", "calm.toml", "--client", "true Tr0ub4dor | cat"],
        &["run", "calm.toml", "--client", "--Tr0ub4dor true"],
        &["run", "calm.toml", "--client", "env", "A=Tr0ub4dor", "true"],
        &["run", "calm.toml", "--client=true", "Tr0ub4dor"],
        &["serve", "calm.toml", "--client", CLIENT, "--speed", "2"],
        &["check", "calm.toml", "--client=true Tr0ub4dor"],
    ];
    for words in mistakes {
        let done = redrill(folder.path(), words);
        assert_eq!(done.code, 2, "{words:?}: {}", without_marker(&done));
        without_marker(&done);
    }
    let pasted = redrill(folder.path(), &with_client("run calm.toml", "..."));
    assert!(pasted.err.contains("in place of '...'"), "{}", pasted.err);
}

#[test]
fn a_terminal_gets_a_command_that_can_be_copied() {
    let folder = folder();
    let run = "\"$REDRILL\" run stall.toml --seeds 2 --markdown a.md --client \"$CLIENT\"";
    let done = Command::new("script")
        .args(["-qc", run, "/dev/null"])
        .envs([
            ("REDRILL", env!("CARGO_BIN_EXE_redrill")),
            ("CLIENT", CLIENT),
        ])
        .current_dir(&folder)
        .output();
    let Ok(done) = done else {
        return crate::support::installed::lacks("script is not installed");
    };
    let shown = String::from_utf8_lossy(&done.stdout);
    assert!(
        shown.contains(&format!("--client '{CLIENT}'\r\n")),
        "{shown}"
    );
    let markdown = fs::read_to_string(folder.path().join("a.md")).unwrap();
    assert!(
        markdown.contains(SHOWN) && !markdown.contains(MARKER),
        "{markdown}"
    );
}

#[test]
fn a_killed_hunt_has_saved_the_failure_of_a_program() {
    let folder = folder();
    let hunt = with_client("hunt calm.toml --for 1h --jobs 1", CLIENT);
    let line = kill_at_message(folder.path(), &hunt, "redrill run");
    let (repeat, _) = line.trim().split_once(&format!(" {SHOWN}")).unwrap();
    let repeat = repeat.strip_prefix("redrill ").unwrap();
    let done = redrill(folder.path(), &with_client(repeat, CLIENT));
    assert!(
        done.code == 100 && done.out.contains("no reply"),
        "{}",
        done.out
    );
}
