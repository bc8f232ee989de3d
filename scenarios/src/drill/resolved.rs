//! A drill with its overrides as plain TOML, from which other drills can be written.

use std::path::Path;

use redrill_reports::summary::ON_CLUSTER;

use super::diagnostic::Diagnostics;
use super::source::Sources;
use super::tree::{self, Table, Value};

/// The keys of a valid drill, with the overrides applied. Paths are absolute, so that it works in any folder.
pub fn resolved(shown: &str, text: &str, overrides: &[String]) -> toml::Table {
    keys_after(super::assembly::assemble, shown, text, overrides)
}

/// The steps with the numbers that an override names: `each` is not expanded.
pub(crate) fn written_steps(shown: &str, text: &str, overrides: &[String]) -> Vec<toml::Value> {
    match keys_after(super::assembly::with_overrides, shown, text, overrides).remove("step") {
        Some(toml::Value::Array(steps)) => steps,
        Some(_) | None => Vec::new(),
    }
}

type Assembly = fn(&mut Table, &[String], &Path, &mut Sources, &mut Diagnostics) -> Option<String>;

fn keys_after(assemble: Assembly, shown: &str, text: &str, overrides: &[String]) -> toml::Table {
    let (mut sources, mut diagnostics) = (Sources::default(), Diagnostics::default());
    let mut root = tree::parse(text, sources.add(shown, text), &mut diagnostics);
    let folder = Path::new(shown).parent().unwrap_or(Path::new(""));
    assemble(&mut root, overrides, folder, &mut sources, &mut diagnostics);
    table(&root, folder)
}

/// The keys of `[weather]` that name a file or a folder.
const RECORDINGS: [&str; 3] = ["trace", "rtt-trace", "records"];

/// The paths that reading this text would open, as they are written.
#[must_use]
pub fn named_files(text: &str) -> Vec<String> {
    let whole = Sources::default().add("", text);
    let root = tree::parse(text, whole, &mut Diagnostics::default());
    let recordings = RECORDINGS.map(|key| root.table("weather")?.get(key));
    let named = recordings
        .into_iter()
        .chain([root.get(ON_CLUSTER)])
        .flatten();
    named
        .filter_map(|entry| entry.value.value.as_text().map(str::to_owned))
        .collect()
}

fn table(table: &Table, folder: &Path) -> toml::Table {
    let entries = table.entries.iter().filter_map(|entry| {
        let key = entry.key.value.as_str();
        let value = match (key, &entry.value.value) {
            (_, Value::Text(path)) if RECORDINGS.contains(&key) => {
                let path = super::weather_traces::path(key, path, entry.value.span, folder);
                std::path::absolute(&path)
                    .unwrap_or(path)
                    .display()
                    .to_string()
                    .into()
            }
            (_, other) => value(other, folder)?,
        };
        Some((key.to_owned(), value))
    });
    entries.collect()
}

fn value(written: &Value, folder: &Path) -> Option<toml::Value> {
    Some(match written {
        Value::Text(text) => text.as_str().into(),
        Value::Integer(number) => (*number).into(),
        Value::Float(number) => (*number).into(),
        Value::Boolean(truth) => (*truth).into(),
        Value::List(nodes) => toml::Value::Array(
            nodes
                .iter()
                .filter_map(|it| value(&it.value, folder))
                .collect(),
        ),
        Value::Table(inner) => table(inner, folder).into(),
        Value::DateTime | Value::Unreadable => return None,
    })
}
