//! Reads `CLUSTER NODES` in which somebody has shortened the ids, or replaced them by names.
//!
//! Roles and slots are still there. We invent ids to read the list, and keep them out of the drill and of all commands.

use std::collections::BTreeMap;

use redrill_node::NodeId;
use xxhash_rust::xxh3::xxh3_128;

use super::list_doubts::Doubt;
use super::lists::NodeList;
use super::{cluster_nodes, pasted};

/// A longer word is an id that was damaged by accident, which deserves an error.
const LONGEST: usize = 32;

/// The index of the master among the fields of a node.
const MASTER_FIELD: usize = 3;

/// `None` if no id is short, if one can mean two nodes, or if the list has other damage too.
pub(crate) fn parse(text: &str) -> Option<NodeList> {
    let plain = pasted::without_fences(text);
    let ids = ids(&plain)?;
    let mut completed = String::new();
    for line in plain.lines() {
        completed += &match fields(line) {
            Some(fields) => with_whole_ids(&fields, &ids)?,
            None => line.to_owned(),
        };
        completed.push('\n');
    }
    let mut list = cluster_nodes::parse(&pasted::only_nodes(&completed)).ok()?;
    let invented: Vec<NodeId> = ids
        .iter()
        .filter(|(word, _)| word.len() <= LONGEST)
        .map(|(_, id)| *id)
        .collect();
    list.doubts
        .extend(pasted::stray_line(&completed).map(Doubt::StrayLine));
    list.doubts
        .extend((!invented.is_empty()).then_some(Doubt::InventedIds(invented)));
    Some(list)
}

/// The words of a node's line, from its id on.
fn fields(line: &str) -> Option<Vec<&str>> {
    let mut words: Vec<&str> = line.split_whitespace().collect();
    let is_role = |flag| matches!(flag, "master" | "slave" | "handshake");
    let start = words
        .windows(3)
        .position(|words| words[1].contains(':') && words[2].split(',').any(is_role))?;
    Some(words.split_off(start))
}

/// The id for the first word of each node.
fn ids(text: &str) -> Option<BTreeMap<&str, NodeId>> {
    let mut addresses = BTreeMap::new();
    let mut ids = BTreeMap::new();
    for fields in text.lines().filter_map(fields) {
        let word = fields[0];
        if *addresses.entry(word).or_insert(fields[1]) != fields[1] {
            return None;
        }
        let digits = if word.len() > LONGEST {
            word.to_owned()
        } else {
            format!("{:040x}", xxh3_128(word.as_bytes()))
        };
        ids.insert(word, NodeId::from_hex(digits.as_bytes()).ok()?);
    }
    Some(ids)
}

fn with_whole_ids(fields: &[&str], ids: &BTreeMap<&str, NodeId>) -> Option<String> {
    let mut words: Vec<String> = fields.iter().map(|word| (*word).to_owned()).collect();
    for index in [0, MASTER_FIELD] {
        let word = words.get_mut(index)?;
        if word != "-" {
            *word = meant_by(word, ids)?.to_string();
        }
    }
    Some(words.join(" "))
}

/// People do not shorten an id to the same length each time.
fn meant_by(word: &str, ids: &BTreeMap<&str, NodeId>) -> Option<NodeId> {
    if let Some(id) = ids.get(word) {
        return Some(*id);
    }
    let start = first_digits(word)?;
    let fits = |other: &str| other.starts_with(start) || start.starts_with(other);
    let mut fitting = ids
        .iter()
        .filter(|(other, _)| first_digits(other).is_some_and(fits));
    let (_, id) = fitting.next()?;
    fitting.next().is_none().then_some(*id)
}

fn first_digits(word: &str) -> Option<&str> {
    let digits = word
        .split(|letter: char| !letter.is_ascii_hexdigit())
        .next();
    digits.filter(|digits| digits.len() >= 4)
}
