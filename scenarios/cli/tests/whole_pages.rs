//! A page has each warning that the same command prints.

use std::fs;
use std::path::Path;

use crate::support::redrill;

/// How the paragraphs that warn begin in a terminal.
const MARKS: [&str; 4] = ["! ", "Note ", "Also ", "plan.sh is "];

/// The same on standard error.
const LABELS: [&str; 2] = ["note: ", "warning"];

/// It does not say what the nodes save, and its result depends on that.
const RESTART: &str = "duration = '8s'\n[[step]]\nat = '2s'\ncrash = 'm1'\nrestart-after = '1s'";

/// Only letters and digits, because a page has its own line breaks, quotes and marks for code.
fn letters(text: &str) -> String {
    let all = text.chars().filter(char::is_ascii_alphanumeric);
    all.map(|letter| letter.to_ascii_lowercase()).collect()
}

fn text_of_page(page: &str) -> String {
    let main = page
        .split_once("<main")
        .unwrap()
        .1
        .split_once("</main>")
        .unwrap()
        .0;
    let between_tags = main.split('<').filter_map(|part| part.split_once('>'));
    let text: String = between_tags.map(|(_, text)| text).collect();
    let entities = ["&quot;", "&lt;", "&gt;", "&amp;", "&#39;"];
    letters(
        &entities
            .into_iter()
            .fold(text, |text, entity| text.replace(entity, "")),
    )
}

/// Each without its mark. A paragraph goes on in the lines that are indented as far as its first word.
fn warnings(output: &str) -> Vec<String> {
    let indent = |line: &str| line.len() - line.trim_start().len();
    let lines: Vec<&str> = output.lines().collect();
    let each = lines.iter().enumerate().filter_map(|(index, line)| {
        let first = MARKS
            .iter()
            .find_map(|mark| line.trim_start().strip_prefix(mark))?;
        let column = line.len() - first.trim_start().len();
        let rest = lines[index + 1..]
            .iter()
            .take_while(|next| indent(next) == column);
        Some(rest.fold(first.to_owned(), |text, next| text + next))
    });
    each.collect()
}

#[track_caller]
fn assert_page_has_warnings(command: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    let list = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/cluster-nodes.txt");
    fs::copy(list, folder.path().join("cluster-nodes.txt")).unwrap();
    fs::write(
        folder.path().join("redis.conf"),
        "cluster-node-timeout 1000\ninclude more.conf",
    )
    .unwrap();
    fs::write(folder.path().join("restart.toml"), RESTART).unwrap();
    fs::write(folder.path().join("calm.toml"), "duration = '2s'").unwrap();
    let arguments: Vec<&str> = command.split(' ').chain(["--out", "out"]).collect();
    let done = redrill(folder.path(), &arguments);
    let page = text_of_page(&fs::read_to_string(folder.path().join("out/report.html")).unwrap());
    let mut warnings = warnings(&done.out);
    let about_input = done
        .err
        .lines()
        .filter(|line| LABELS.iter().any(|label| line.starts_with(label)));
    warnings.extend(about_input.map(|line| line.split_once(": ").unwrap().1.to_owned()));
    assert!(!warnings.is_empty(), "{}{}", done.out, done.err);
    for warning in warnings {
        assert!(
            page.contains(&letters(&warning)),
            "the page lacks: {warning}"
        );
    }
    done.err
}

#[test]
fn of_a_run_on_assumed_settings() {
    assert_page_has_warnings("run restart.toml");
    assert_page_has_warnings("run restart.toml --seeds 3");
}

#[test]
fn of_a_run_without_a_fault() {
    assert_page_has_warnings("run calm.toml");
}

#[test]
fn of_each_command_that_imports_a_cluster() {
    for command in [
        "run restart.toml --cluster",
        "run restart.toml --seeds 2 --cluster",
        "sweep restart.toml --set config.cluster-node-timeout=1000,2000 --seeds 1 --cluster",
        "sweep restart.toml --find step.1.restart-after=1s..2s --expect failovers<=0 --seeds 1 --cluster",
        "tune --seeds 1",
    ] {
        let messages =
            assert_page_has_warnings(&format!("{command} cluster-nodes.txt --config redis.conf"));
        for warning in ["warning[unread-input]", "unknown values"] {
            assert!(messages.contains(warning), "{command}: {messages}");
        }
    }
}

#[test]
fn a_warning_about_the_drill_keeps_its_line_and_its_help() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(
        folder.path().join("ms.toml"),
        format!("config.cluster-node-timeout = 15\n{RESTART}"),
    )
    .unwrap();
    redrill(
        folder.path(),
        &["run", "ms.toml", "--out", "out", "--markdown", "run.md"],
    );
    redrill(
        folder.path(),
        &["runbook", "ms.toml", "--seeds", "1", "--out", "runbook.md"],
    );
    for file in ["out/report.html", "run.md", "runbook.md"] {
        let text = fs::read_to_string(folder.path().join(file)).unwrap();
        assert!(
            text.contains("Line 1 of the drill: 15 ms?") && text.contains("write 15000"),
            "{file}"
        );
    }
}

#[test]
fn of_a_rehearsal() {
    assert_page_has_warnings(
        "rehearse cluster-nodes.txt --seeds 1 --set config.cluster-node-timeout=1000",
    );
}
