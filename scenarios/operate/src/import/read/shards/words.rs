//! Takes the keys and values of `CLUSTER SHARDS` from a text, and leaves out the notes that people add.
//!
//! A note such as "its health failed" has the words of a field. In a terminal, `redis-cli` numbers and quotes each item, so that
//! tells them apart. The raw format and CSV have no such marks: there, a note begins with the first word that continues no field.

use serde_json::Value;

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
            fields.sort_by_key(|(name, _)| {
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
    let joined = String::from_iter(text.lines().map(pasted::unquoted).map(str::trim));
    let (_, after_key) = joined.split_once("\"slots\",")?;
    // JSON has a bracket here.
    let is_csv =
        after_key.starts_with(|next: char| next.is_ascii_digit() || matches!(next, ',' | '"'));
    is_csv.then(|| joined.replace([',', '"'], " "))
}

fn printed_words(text: &str) -> Vec<String> {
    let plain = pasted::without_fences(text);
    let plain = String::from_iter(plain.split_inclusive('\n').map(without_backticks));
    let csv = csv_line(&plain);
    let mut words = Vec::new();
    // A line break can stand between a mark and its item.
    let mut previous = "";
    for line in csv.as_deref().unwrap_or(&plain).lines() {
        let line: Vec<&str> = pasted::unquoted(line).split_whitespace().collect();
        match marked_items(previous, &line) {
            Some(mut items) => words.append(&mut items),
            None => add_unmarked(&line, &mut words),
        }
        previous = line.last().unwrap_or(&previous);
    }
    words.into_iter().map(str::to_owned).collect()
}

/// A key as code, with plain words after it, begins a note. It keeps its marks, which tell it from a key of the reply.
fn without_backticks(line: &str) -> String {
    let text = pasted::unquoted(line).trim_end();
    let first = text.trim_start_matches('`').split([' ', '`']).next();
    let is_note = text.starts_with('`') && first.is_some_and(is_key) && !text.ends_with('`');
    if is_note {
        line.to_owned()
    } else {
        line.replace('`', "")
    }
}

/// `None` unless the first word in quotes or of a type has its mark. Markdown removes the numbers, and a spreadsheet the quotes.
fn marked_items<'a>(previous: &'a str, line: &[&'a str]) -> Option<Vec<&'a str>> {
    let pairs = || [&previous].into_iter().chain(line).zip(line);
    let is_item = |before: &str, word: &str| before == INTEGER || word.starts_with('"');
    let (first_mark, _) = pairs().find(|(before, word)| is_item(before, word))?;
    if !is_mark(first_mark) {
        return None;
    }
    let items =
        pairs().filter(|(before, word)| is_mark(before) && (is_item(before, word) || is_key(word)));
    Some(items.map(|(_, word)| word.trim_matches('"')).collect())
}

/// What stands before an item: `1) 1) "slots"`, `2) (integer) 5460`, `1# "id" => "..."`.
fn is_mark(word: &str) -> bool {
    word.strip_suffix([')', '#', '~']).is_some_and(is_number) || matches!(word, INTEGER | "=>")
}

fn is_number(word: &str) -> bool {
    !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_digit())
}

/// A whole reply can be in one line, so it may go on after a note.
fn add_unmarked<'a>(line: &[&'a str], words: &mut Vec<&'a str>) {
    let items = line.iter().filter(|word| !is_mark(word));
    let line: Vec<&str> = items.map(|word| word.trim_matches('"')).collect();
    let mut is_sentence = line
        .first()
        .is_some_and(|first| !is_key(first) && !continues(words, first));
    let mut is_reply = false;
    for (index, word) in line.iter().enumerate() {
        let is_landmark = is_landmark(&line[index..]);
        is_sentence &= !is_landmark;
        // Only the next lines show whether a reply begins here.
        let may_begin = index == 0 || is_sentence && *word == "slots";
        is_reply = may_begin || is_landmark || is_reply && continues(words, word);
        if is_reply {
            words.push(word);
        }
    }
}

/// Whether these words begin a shard, or begin or end a node.
fn is_landmark(words: Words<'_>) -> bool {
    match words {
        ["slots", rest @ ..] => begins_shard(rest),
        ["nodes", "id", id, ..] => node_id(id).is_some(),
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
