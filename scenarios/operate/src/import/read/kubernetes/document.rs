//! Finds the objects in what `kubectl` or `helm` printed.

use serde_json::Value;

use super::object::Fields;
use super::{Problem, yaml};

/// How the messages of `kubectl` and `helm`, and a prompt, begin. With `2>&1`, they can be before or after the objects.
const MESSAGES: [&str; 8] = [
    "Warning: ",
    "WARNING: ",
    "Error from server",
    "error: ",
    "Error: ",
    "No resources found",
    "$ ",
    "Unable to connect",
];

/// How the first line of the objects begins.
const STARTS: [&str; 10] = [
    "{",
    "---",
    "apiVersion:",
    "kind:",
    "items:",
    "metadata:",
    "spec:",
    "data:",
    "- apiVersion:",
    "- kind:",
];

/// We drop all other objects at once, and with them all secrets.
const KINDS: [&str; 9] = [
    "Pod",
    "StatefulSet",
    "PodDisruptionBudget",
    "Node",
    "ConfigMap",
    "Service",
    "Job",
    "PersistentVolumeClaim",
    "PersistentVolume",
];

pub(super) fn objects(text: &str) -> Result<Vec<Value>, Problem> {
    let plain = without_messages(text);
    let documents = match plain.trim_start().chars().next() {
        None => return Err(why_nothing(text)),
        // YAML can begin like JSON, and JSON documents can have `---` between them.
        Some('{' | '[') => {
            json(&plain).or_else(|problem| yaml::documents(&plain).map_err(|_| problem))?
        }
        Some(_) => yaml::documents(&plain).map_err(|bad| match is_template(text) {
            true => Problem::Template,
            false => Problem::Syntax {
                format: "YAML",
                line: bad.line,
                problem: bad.problem,
            },
        })?,
    };
    let mut objects = Vec::new();
    for document in documents {
        collect(document, "", &mut objects);
    }
    match objects
        .iter()
        .any(|it| it.is("Pod") || it.is("StatefulSet"))
    {
        true => Ok(objects),
        false => Err(why_nothing(text)),
    }
}

fn is_template(text: &str) -> bool {
    text.contains("{{-") || text.contains("{{ .") || text.contains("{{ include")
}

/// Other lines become empty, so that all line numbers stay.
fn without_messages(text: &str) -> String {
    let is_log = |line: &str| {
        matches!(
            line.as_bytes(),
            [
                b'E' | b'W' | b'I',
                b'0' | b'1',
                _,
                _,
                _,
                b' ',
                b'0'..=b'2',
                _,
                b':',
                ..
            ]
        )
    };
    let mut plain = String::with_capacity(text.len());
    let mut has_begun = false;
    // `helm install --dry-run` ends with a text for people.
    for line in text.lines().take_while(|it| it.trim_end() != "NOTES:") {
        let start = line.trim_start();
        has_begun |= STARTS.iter().any(|it| start.starts_with(it))
            || start == "["
            || start.starts_with("[{");
        if has_begun && !is_log(line) && !MESSAGES.iter().any(|it| line.starts_with(it)) {
            plain.push_str(line);
        }
        plain.push('\n');
    }
    plain
}

fn json(text: &str) -> Result<Vec<Value>, Problem> {
    let mut values = serde_json::Deserializer::from_str(text).into_iter();
    let mut documents = Vec::new();
    // A prompt can follow the last one.
    while text[values.byte_offset()..]
        .trim_start()
        .starts_with(['{', '[', '-'])
    {
        let Some(value) = values.next() else { break };
        documents.push(value.map_err(|error| {
            Problem::Syntax {
                format: "JSON",
                line: error.line(),
                problem: error
                    .to_string()
                    .split(" at line")
                    .next()
                    .unwrap_or_default()
                    .to_owned(),
            }
        })?);
    }
    Ok(documents)
}

/// The items of a `PodList` have no kind of their own.
fn collect(mut value: Value, kind: &str, objects: &mut Vec<Value>) {
    let kind = value["kind"].as_str().unwrap_or(kind).to_owned();
    if KINDS.contains(&kind.as_str()) && value.is_object() {
        value["kind"] = kind.into();
        return objects.push(value);
    }
    let items = value.get_mut("items").map(Value::take);
    if let Value::Array(items) = items.unwrap_or(value) {
        for item in items {
            collect(item, kind.trim_end_matches("List"), objects);
        }
    }
}

fn why_nothing(text: &str) -> Problem {
    let has_line =
        |starts: &[&str]| (text.lines()).any(|line| starts.iter().any(|it| line.starts_with(it)));
    if text.trim().is_empty() {
        Problem::Empty
    } else if has_line(&["NAME ", "NAMESPACE ", "Name: ", "pod/"]) {
        Problem::Table
    } else if has_line(&[
        "Error from server",
        "error: ",
        "Unable to connect",
        "The connection to",
    ]) {
        Problem::Refused
    } else if is_template(text) {
        Problem::Template
    } else {
        Problem::NoPods
    }
}
