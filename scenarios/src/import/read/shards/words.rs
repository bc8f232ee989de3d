//! Takes the keys and values of `CLUSTER SHARDS` from a text, and leaves out the notes that people add.
//!
//! A note such as "its health failed" has the words of a field. In a terminal, `redis-cli` numbers and quotes each item, so that
//! tells them apart. The raw format and CSV have no such marks: there, a note begins with the first word that continues no field.

use serde_json::Value;
use tiny_sort::stable::sort_by_key;

use super::{KEYS, Words, begins_node, begins_shard, is_key, node_id};
use crate::import::read::pasted;

const INTEGER: &str = "(integer)";

/// The endpoint of a node that should announce a hostname, and has none.
const UNKNOWN_ENDPOINT: &str = "?";

pub(super) fn of(text: &str) -> Vec<String> {
    json_words(text).unwrap_or_else(|| printed_words(text))
}

/// The keys and values of `redis-cli --json`.
fn json_words(text: &str) -> Option<Vec<String>> {
    let json = text.get(text.find('[')?..=text.rfind(']')?)?;
    let value: Value = serde_json::from_str(json).ok()?;
    let mut words = Vec::new();
    flatten(&value, &mut words);
    Some(words)
}

fn flatten(value: &Value, words: &mut Vec<String>) {
    match value {
        Value::Array(items) => items.iter().for_each(|item| flatten(item, words)),
        Value::Object(fields) => {
            // In the order of the reply: the slots come before the nodes, and the id before all else.
            let mut fields: Vec<(&String, &Value)> = fields.iter().collect();
            sort_by_key(&mut fields, |(name, _)| {
                KEYS.iter()
                    .position(|key| key == name)
                    .unwrap_or(KEYS.len())
            });
            for (name, value) in fields {
                words.push(name.clone());
                flatten(value, words);
            }
        }
        Value::String(text) => words.push(text.clone()),
        Value::Null | Value::Bool(_) | Value::Number(_) => words.push(value.to_string()),
    }
}

/// The cells of `redis-cli --csv`, as one line. A line break can be anywhere in them.
fn csv_line(text: &str) -> Option<String> {
    let joined = String::from_iter(text.lines().map(str::trim));
    let (_, after_key) = joined.split_once("\"slots\",")?;
    // JSON has a bracket here.
    let is_csv =
        after_key.starts_with(|next: char| next.is_ascii_digit() || matches!(next, ',' | '"'));
    is_csv.then(|| joined.replace([',', '"'], " "))
}

fn printed_words(text: &str) -> Vec<String> {
    let plain = pasted::plain(text);
    let csv = csv_line(&plain);
    let mut words = Vec::new();
    // A line break can stand between a mark and its item.
    let mut previous = "";
    for line in csv.as_deref().unwrap_or(&plain).lines() {
        let known = words.len();
        for word in line.split_whitespace() {
            if previous == INTEGER || is_mark(previous) && word.starts_with('"') {
                words.push(word.trim_matches('"'));
            }
            previous = word;
        }
        if words.len() == known {
            add_unmarked(line, &mut words);
        }
    }
    words.into_iter().map(str::to_owned).collect()
}

/// What stands before an item: `1) 1) "slots"`, `2) (integer) 5460`, `1# "id" => "..."`.
fn is_mark(word: &str) -> bool {
    word.strip_suffix([')', '#', '~']).is_some_and(is_number) || matches!(word, INTEGER | "=>")
}

fn is_number(word: &str) -> bool {
    !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_digit())
}

/// A whole reply can be in one line, so it may go on after a note.
fn add_unmarked<'a>(line: &'a str, words: &mut Vec<&'a str>) {
    let items = line.split_whitespace().filter(|word| !is_mark(word));
    let line: Vec<&str> = items.map(|word| word.trim_matches('"')).collect();
    let is_sentence = line
        .first()
        .is_some_and(|first| !is_key(first) && !continues(words, first));
    // Only the next lines show whether a reply begins there.
    let possible_start = line.iter().position(|word| is_sentence && is_key(word));
    let mut is_reply = false;
    for (index, word) in line.iter().enumerate() {
        let may_begin = index == 0 || Some(index) == possible_start && *word == "slots";
        is_reply = may_begin || is_landmark(&line[index..]) || is_reply && continues(words, word);
        if is_reply {
            words.push(word);
        }
    }
}

/// Whether these words begin a shard, or begin or end a node.
fn is_landmark(words: Words<'_>) -> bool {
    match words {
        ["slots", rest @ ..] => begins_shard(rest),
        ["id", id, rest @ ..] => node_id(id).is_some() && begins_node(rest),
        ["replication-offset", offset, "health", ..] => is_number(offset),
        _ => false,
    }
}

fn continues(words: Words<'_>, next: &str) -> bool {
    match words {
        [.., key] if is_key(key) => {
            next.contains(char::is_alphanumeric) || next == UNKNOWN_ENDPOINT
        }
        [.., slot] if is_number(slot) && (is_number(next) || next == "nodes") => true,
        [.., key, _value] => is_key(key) && is_key(next),
        _ => false,
    }
}
