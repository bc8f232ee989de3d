//! Reads the reply of `CLUSTER SHARDS`, as JSON or in any format of `redis-cli`.

use std::collections::BTreeMap;
use std::sync::Arc;

use redrill_node::nodes_conf::NodesConfError;
use redrill_node::{Address, NodeFlags, NodeId, SLOT_COUNT, SavedNode, SlotRange, SlotSet};
use serde_json::Value;
use tiny_sort::stable::sort_by_key;

use super::{lists, pasted};

/// The keys of the reply. All other words are values, or text around the reply.
const KEYS: [&str; 13] = [
    "slots",
    "nodes",
    "id",
    "port",
    "tls-port",
    "ip",
    "endpoint",
    "hostname",
    "role",
    "replication-offset",
    "health",
    "availability-zone",
    "shard-id",
];

/// The nodes in all replies of `CLUSTER SHARDS`; `None` if the text is something else. The reply has no config epochs, so the
/// masters get different ones.
///
/// # Errors
/// [`NodesConfError`] if a node lacks its id or its role.
pub(crate) fn parse(text: &str) -> Result<Option<Vec<SavedNode>>, NodesConfError> {
    let Some(reader) = read(text) else {
        return Ok(None);
    };
    if let Some(id) = reader.damaged {
        let span = text
            .rfind(&id)
            .map_or(0..0, |start| start..start + id.len());
        let problem = "the list is cut here, or this node lacks its id or its role".to_owned();
        return Err(lists::damage(text, span, "node", problem));
    }
    Ok(Some(reader.nodes).filter(|nodes| !nodes.is_empty()))
}

/// The `availability-zone` of the nodes that have one.
pub(crate) fn zones(text: &str) -> BTreeMap<NodeId, String> {
    read(text).map(|reader| reader.zones).unwrap_or_default()
}

fn read(text: &str) -> Option<Reader> {
    let words = json_words(text).unwrap_or_else(|| printed_words(text));
    let has = |key: &str| words.iter().any(|word| word == key);
    if !has("slots") || !has("nodes") || !has("role") {
        return None;
    }
    let mut reader = Reader::default();
    for (index, word) in words.iter().enumerate() {
        match is_key(word) {
            true => reader.key(&words[..index], word, &words[index + 1..]),
            false => reader.slot(word),
        }
    }
    reader.end_text();
    Some(reader)
}

fn is_key(word: &str) -> bool {
    KEYS.contains(&word)
}

/// The first slot, if these words after `slots` are those of a reply: numbers up to its nodes, or up to a cut.
fn first_slot(words: &[String]) -> Option<&String> {
    let is_number = |word: &String| word.parse::<u16>().is_ok();
    let next = words.iter().find(|word| !is_number(word));
    let is_reply = next.is_none_or(|word| word == "nodes");
    words.first().filter(|word| is_reply && is_number(word))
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
                KEYS.iter().position(|key| key == name)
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

/// The words without the numbers of list items, types and quotes: `1) 1) "slots"`, `2) (integer) 5460`.
fn printed_words(text: &str) -> Vec<String> {
    let is_number = |word: &str| {
        let digits = word.trim_end_matches([')', '#', '~']);
        digits.len() < word.len() && digits.bytes().all(|byte| byte.is_ascii_digit())
    };
    let plain = pasted::plain(text);
    let words = plain.split_whitespace();
    let words = words.filter(|word| !is_number(word) && !matches!(*word, "(integer)" | "=>"));
    words
        .map(|word| word.trim_matches('"').to_owned())
        .collect()
}

#[derive(Default)]
struct Reader {
    nodes: Vec<SavedNode>,
    /// The first node of the current shard.
    shard: usize,
    reads_slots: bool,
    /// From the id of a node to its `health`. Elsewhere, a word such as `port` belongs to the text around the reply.
    reads_node: bool,
    slots: Vec<u16>,
    /// That of the current shard, as it is written.
    first_slot: Option<String>,
    /// The first word of the first node or shard that is not complete.
    damaged: Option<String>,
    /// The last node whose `health` was read. That comes after its role.
    last_whole: Option<NodeId>,
    zones: BTreeMap<NodeId, String>,
}

impl Reader {
    fn key(&mut self, before: &[String], key: &str, after: &[String]) {
        let is_slots = key == "slots";
        if is_slots {
            self.end_shard();
            self.first_slot = first_slot(after).cloned();
        }
        self.reads_slots = is_slots;
        let Some(value) = after.first().filter(|next| !is_key(next)) else {
            return;
        };
        if key == "id" {
            // In a reply, it follows a key or the value of one.
            let is_in_reply = before.iter().rev().take(2).any(|word| is_key(word));
            match NodeId::from_hex(value.as_bytes()) {
                Ok(id) => {
                    self.nodes.push(node(id));
                    // The id of a shard can be the last word of the reply.
                    self.reads_node = after.get(1).is_some_and(|next| is_key(next));
                }
                Err(_)
                    if is_in_reply
                        && value.starts_with(|letter: char| letter.is_ascii_hexdigit()) =>
                {
                    self.damaged.get_or_insert_with(|| value.clone());
                }
                Err(_) => {}
            }
        }
        // Without a node, the key belongs to the text around the reply.
        let Some(node) = self.nodes.get_mut(self.shard..).and_then(<[_]>::last_mut) else {
            return;
        };
        match key {
            "availability-zone" if !value.is_empty() => {
                self.zones.insert(node.id, value.clone());
            }
            _ if !self.reads_node => {}
            "port" | "tls-port" => {
                node.address.port = value.parse().unwrap_or_default();
                node.address.bus_port = node.address.port.saturating_add(Address::BUS_PORT_OFFSET);
            }
            "ip" => node.address.ip = value.parse().ok(),
            "hostname" => node.hostname = Some(value.as_str().into()),
            "endpoint" if node.address.ip.is_none() && value.contains('.') => {
                node.hostname.get_or_insert_with(|| value.as_str().into());
            }
            "role" if matches!(value.as_str(), "master" | "primary") => {
                node.flags |= NodeFlags::MASTER;
            }
            "role" if matches!(value.as_str(), "replica" | "slave") => {
                node.flags |= NodeFlags::REPLICA
            }
            "health" => {
                node.flags.set(NodeFlags::FAIL, value.starts_with("fail"));
                self.last_whole = Some(node.id);
                self.reads_node = false;
            }
            _ => {}
        }
    }

    fn slot(&mut self, word: &str) {
        let slot: Option<u16> = word.parse().ok();
        let slot = slot.filter(|slot| usize::from(*slot) < SLOT_COUNT);
        self.slots.extend(slot.filter(|_| self.reads_slots));
    }

    /// A text that ends within a node lacks the rest of the list.
    fn end_text(&mut self) {
        self.end_shard();
        if let Some((last, whole)) = self.nodes.last().zip(self.last_whole)
            && last.id != whole
        {
            self.damaged.get_or_insert_with(|| last.id.to_string());
        }
    }

    /// Gives the slots to the master, and the master to its replicas.
    fn end_shard(&mut self) {
        let pairs = self.slots.as_chunks().0.iter();
        let ranges: Vec<SlotRange> = (pairs.filter(|[first, last]| first <= last))
            .map(|[first, last]| SlotRange {
                first: *first,
                last: *last,
            })
            .collect();
        self.slots.clear();
        // Since Valkey 9.1, a shard has an id too. Only a node has a role.
        let mut read = self.nodes.split_off(self.shard);
        if let Some(cut) = read
            .iter()
            .find(|node| node.flags.is_empty() && node.address.port > 0)
        {
            self.damaged.get_or_insert_with(|| cut.id.to_string());
        }
        read.retain(|node| !node.flags.is_empty());
        let first_slot = self.first_slot.take();
        if read.is_empty() && self.last_whole.is_some() {
            self.damaged = self.damaged.take().or(first_slot);
        }
        self.nodes.append(&mut read);
        let epoch = self.nodes.len() as u64;
        let shard = &mut self.nodes[self.shard..];
        let is_master = |node: &&mut SavedNode| node.flags.contains(NodeFlags::MASTER);
        // A master that failed may be listed beside the one that replaced it.
        let mut masters: Vec<&mut SavedNode> = shard.iter_mut().filter(is_master).collect();
        sort_by_key(&mut masters, |node| node.flags.contains(NodeFlags::FAIL));
        let master = masters.into_iter().next().map(|master| {
            master.slots = Arc::new(ranges.iter().collect::<SlotSet>());
            master.id
        });
        for node in shard {
            // Redis 7.0 lists a former master as a shard of its own. Its epoch is lower than that of its successor.
            let is_former = ranges.is_empty() && node.flags.contains(NodeFlags::FAIL);
            node.config_epoch = if is_former { 0 } else { epoch };
            node.shard_id = master;
            if node.flags.contains(NodeFlags::REPLICA) {
                node.replica_of = Some(master.unwrap_or(NodeId([0; 20])));
            }
        }
        self.shard = self.nodes.len();
    }
}

fn node(id: NodeId) -> SavedNode {
    SavedNode {
        id,
        address: Address {
            ip: None,
            port: 0,
            bus_port: 0,
        },
        hostname: None,
        shard_id: None,
        flags: NodeFlags::empty(),
        replica_of: None,
        ping_sent_ms: 0,
        pong_received_ms: 0,
        config_epoch: 0,
        link_up: true,
        slots: Arc::default(),
        migrating: Vec::new(),
        importing: Vec::new(),
    }
}
