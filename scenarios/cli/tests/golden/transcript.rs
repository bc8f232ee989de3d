//! Commands in one folder with their outputs and exit codes, without all that depends on the machine.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::support::{Done, files_below, redrill};

/// JSON that is no longer than this stays on one line.
const JSON_COLUMNS: usize = 160;

pub(super) struct Transcript {
    folder: tempfile::TempDir,
    text: String,
}

impl Transcript {
    /// Its folder has `short.toml`, the files of `tests/data`, and the logs of a killed master.
    pub(super) fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let package = Path::new(env!("CARGO_MANIFEST_DIR"));
        let mut inputs = vec![package.join("tests/golden/short.toml")];
        inputs.extend(files_below(&package.join("tests/data")));
        inputs.extend(files_below(
            &package.join("../operate/tests/incidents/kill-redis-7.4"),
        ));
        for input in inputs {
            fs::copy(&input, folder.path().join(input.file_name().unwrap())).unwrap();
        }
        let text = String::new();
        Self { folder, text }
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// The arguments are separated by spaces.
    pub(super) fn run(&mut self, arguments: &str) -> &mut Self {
        self.record(arguments, |_| ())
    }

    /// For a command that reports its speed: on standard error, which we leave out, and as "ran in 3 s".
    pub(super) fn run_timed(&mut self, arguments: &str) -> &mut Self {
        self.record(arguments, |done| {
            done.err.clear();
            if let Some((before, rest)) = done.out.split_once(" ran in ") {
                let (_, after) = rest.split_once(',').unwrap();
                done.out = format!("{before} ran in [time],{after}");
            }
        })
    }

    /// For a command that measures the machine. Only the form of its standard output stays.
    pub(super) fn run_without_numbers(&mut self, arguments: &str) -> &mut Self {
        self.record(arguments, |done| {
            done.err.clear();
            done.out = without_numbers(&done.out).replace("N ms", "N s");
        })
    }

    fn record(&mut self, arguments: &str, redact: impl Fn(&mut Done)) -> &mut Self {
        let words: Vec<&str> = arguments.split(' ').collect();
        let mut done = redrill(self.folder.path(), &words);
        if let Ok(json) = serde_json::from_str(&done.out) {
            done.out = json_lines(json) + "\n";
        }
        redact(&mut done);
        self.text += &format!("$ redrill {arguments}\n{}", done.out);
        if !done.err.is_empty() {
            self.text += &format!("[standard error]\n{}", done.err);
        }
        self.text += &format!("[exit code {}]\n\n", done.code);
        self
    }

    pub(super) fn add_json(&mut self, title: &str, json: Value) -> &mut Self {
        self.text += &format!("[{title}]\n{}\n\n", json_lines(json));
        self
    }

    /// Compares it with `NAME.snap` in this folder of `tests/golden`.
    pub(super) fn assert_is(&self, folder: &str, name: &str) {
        let text = self.text.replace(env!("CARGO_PKG_VERSION"), "[version]");
        insta::with_settings!({
            snapshot_path => folder,
            prepend_module_to_snapshot => false,
            omit_expression => true,
            description => "To rewrite: INSTA_UPDATE=always cargo test golden",
        }, {
            insta::assert_snapshot!(name, text);
        });
    }
}

/// Each number becomes `N`. The columns of a table follow the lengths of its numbers, so spaces are collapsed too.
fn without_numbers(text: &str) -> String {
    let mut shape = String::new();
    for char in text.chars() {
        match (shape.chars().next_back(), char) {
            (Some('N'), '0'..='9' | '.') | (Some(' ' | '\n') | None, ' ') => {}
            (_, '0'..='9') => shape.push('N'),
            _ => shape.push(char),
        }
    }
    shape
}

fn json_lines(mut json: Value) -> String {
    json.sort_all_objects();
    make_portable(&mut json);
    indented(&json, 0)
}

/// Hides real time, and rounds to nine digits, because the last ones of a logarithm differ between C libraries.
fn make_portable(json: &mut Value) {
    match json {
        Value::Number(number) if number.is_f64() => {
            let rounded: f64 = format!("{:.8e}", number.as_f64().unwrap()).parse().unwrap();
            *json = rounded.into();
        }
        Value::Array(items) => items.iter_mut().for_each(make_portable),
        Value::Object(fields) => {
            if let Some(seconds) = fields.get_mut("took_s") {
                *seconds = "[time]".into();
            }
            // The sentences beside them say the same, and are easier to review.
            if fields.contains_key("failovers") {
                fields.remove("facts");
            }
            fields.values_mut().for_each(make_portable);
        }
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}

fn indented(json: &Value, depth: usize) -> String {
    let line = json.to_string();
    let (outer, inner) = ("  ".repeat(depth), "  ".repeat(depth + 1));
    match json {
        Value::Array(items) if line.len() > JSON_COLUMNS => {
            let items: Vec<String> = items
                .iter()
                .map(|item| format!("{inner}{}", indented(item, depth + 1)))
                .collect();
            format!("[\n{}\n{outer}]", items.join(",\n"))
        }
        Value::Object(fields) if line.len() > JSON_COLUMNS => {
            let fields: Vec<String> = fields
                .iter()
                .map(|(key, value)| format!("{inner}{key:?}: {}", indented(value, depth + 1)))
                .collect();
            format!("{{\n{}\n{outer}}}", fields.join(",\n"))
        }
        Value::Null
        | Value::Bool(_)
        | Value::Number(_)
        | Value::String(_)
        | Value::Array(_)
        | Value::Object(_) => line,
    }
}
