//! Counts the messages in the source of a server that redrill understands.

use std::collections::BTreeSet;

use redrill_sim::server_lines::phrases::Known;
use redrill_sim::server_lines::unimportant::is_unimportant;

/// What servers put into a `%s` that decides the meaning.
const CHOICES: [(&str, &str); 4] = [
    ("unable to failover: %s", "Waiting for votes"),
    ("%s task %s failed", "Import"),
    ("%s port number", "Valkey"),
    ("Clear FAIL state", "replica"),
];

/// The formats of the calls that log at the level notice or warning.
fn formats(source: &str) -> Vec<String> {
    let format = |call: &str| {
        let (level, mut rest) = call.split_once(',')?;
        let is_shown = level.ends_with("NOTICE") || level.ends_with("WARNING");
        let mut format = String::new();
        while let Some(literal) = rest.trim_start().strip_prefix('"').filter(|_| is_shown) {
            let mut quotes = literal.match_indices('"').map(|it| it.0);
            let end = quotes.find(|at| !literal[..*at].ends_with('\\'))?;
            format += &literal[..end];
            rest = &literal[end + 1..];
        }
        Some(format).filter(|it| !it.is_empty())
    };
    source.split("Log(").skip(1).filter_map(format).collect()
}

/// A line with this format. Each value is 7, and a text is also a node id.
fn example(format: &str) -> String {
    let choice = CHOICES.iter().find(|it| format.contains(it.0));
    let format = choice.map_or(format.to_owned(), |it| format.replacen("%s", it.1, 1));
    let mut parts = format.split('%');
    let mut line = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let kind = part.trim_start_matches(|it: char| it.is_ascii_digit() || ".*lzj".contains(it));
        line += &if kind.starts_with('s') {
            format!("{:040}", 7)
        } else {
            "7".to_owned()
        };
        line += kind.get(1..).unwrap_or_default();
    }
    line.trim_start_matches("\\n").trim_start().to_owned()
}

/// Run this for a new release, with its `cluster*.c` and `replication.c` in a folder:
///
/// `SERVER_SOURCES=FOLDER cargo t --test main messages -- --ignored --nocapture`
#[test]
#[ignore = "needs the source of a server"]
fn each_message_of_the_servers_is_understood_or_unimportant() {
    let Some(folder) = std::env::var_os("SERVER_SOURCES") else {
        return println!("NOT RUN: SERVER_SOURCES names no folder");
    };
    let files = std::fs::read_dir(folder).unwrap();
    let sources = files.map(|it| std::fs::read_to_string(it.unwrap().path()).unwrap());
    let formats = sources.flat_map(|it| formats(&it));
    let lines = BTreeSet::from_iter(formats.map(|it| example(&it)));
    let (understood, others): (Vec<_>, Vec<_>) =
        (lines.iter()).partition(|it| Known::default().read(it.as_bytes()).is_some());
    let (unimportant, left): (Vec<_>, Vec<&String>) =
        (others.into_iter()).partition(|it| is_unimportant(it.as_bytes()));
    let counts = [understood.len(), unimportant.len(), left.len()];
    println!("understood, unimportant, left: {counts:?}");
    assert!(!understood.is_empty() && left.is_empty(), "{left:#?}");
}
