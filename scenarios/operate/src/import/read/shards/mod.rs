//! Reads the reply of `CLUSTER SHARDS`, as JSON or in any format of `redis-cli`.
//!
//! A question beside the reply can begin with a word such as `slots` or `port`. So a key counts only where the reply has it:
//! if its own words follow, or if it directly follows another part of the reply. A part that begins and does not end is a cut.

mod words;

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use redrill_node::nodes_conf::NodesConfError;
use redrill_node::{Address, NodeFlags, NodeId, SLOT_COUNT, SavedNode, SlotRange, SlotSet};

use super::lists;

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
/// [`NodesConfError`] if a shard or a node is not complete.
pub(crate) fn parse(text: &str) -> Result<Option<Vec<SavedNode>>, NodesConfError> {
    let reader = read(text);
    if reader.shards.is_empty() {
        return Ok(None);
    }
    if let Some(word) = reader.damaged {
        let span = text
            .rfind(&word)
            .map_or(0..0, |start| start..start + word.len());
        let problem = "the list is cut here, or this node lacks its id, port or role".to_owned();
        return Err(lists::damage(text, span, "node", problem));
    }
    let mut nodes = Vec::new();
    for mut shard in reader.shards {
        shard.connect((nodes.len() + shard.nodes.len()) as u64);
        nodes.append(&mut shard.nodes);
    }
    Ok(Some(nodes))
}

/// The `availability-zone` of the nodes that have one.
pub(crate) fn zones(text: &str) -> BTreeMap<NodeId, String> {
    read(text).zones
}

/// The indexes of the lines from the first key to the last value. Empty if the text has no reply.
pub(crate) fn lines_of_reply(text: &str) -> Range<usize> {
    let line_of = |offset: usize| text[..offset].matches('\n').count();
    // Prose can have the word too. The key has no other word before it in its line.
    let is_first_word = |offset: &usize| {
        let mut before = text[..*offset]
            .chars()
            .rev()
            .take_while(|letter| *letter != '\n');
        !before.any(char::is_alphabetic)
    };
    let first = text
        .match_indices("slots")
        .map(|(offset, _)| offset)
        .find(is_first_word);
    match (first, text.rfind("replication-offset")) {
        // The offset, `health` and its value follow.
        (Some(first), Some(last)) => line_of(first)..line_of(last) + 4,
        _ => 0..0,
    }
}

/// `redis-cli -3 --raw` prints each key and its value in one line.
pub(crate) fn has_pairs(text: &str) -> bool {
    text.contains("nodes id ")
}

/// Such a line can look like a directive: `port 7000`.
pub(crate) fn is_pair(line: &str) -> bool {
    line.split_once(' ').is_some_and(|(key, _)| is_key(key))
}

fn read(text: &str) -> Reader {
    let words = words::of(text);
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    let mut reader = Reader::default();
    let (mut rest, mut follows_part) = (&words[..], false);
    while let [_, after_word @ ..] = rest {
        let after_part = reader.part(rest, follows_part);
        follows_part = after_part.is_some();
        rest = after_part.unwrap_or(after_word);
    }
    reader.end_shard();
    reader
}

fn is_key(word: &str) -> bool {
    KEYS.contains(&word)
}

fn node_id(word: &str) -> Option<NodeId> {
    NodeId::from_hex(word.as_bytes()).ok()
}

type Words<'a> = &'a [&'a str];

fn split_at_key(words: Words<'_>) -> (Words<'_>, Words<'_>) {
    words.split_at(words.iter().take_while(|word| !is_key(word)).count())
}

/// For the words after `slots`.
fn begins_shard(words: Words<'_>) -> bool {
    let ["nodes", "id", id, rest @ ..] = split_at_key(words).1 else {
        return false;
    };
    node_id(id).is_some() || begins_node(rest)
}

/// For the words after an id: a field of a node, and the key of the next one. An empty value is no word.
fn begins_node(words: Words<'_>) -> bool {
    let [first, rest @ ..] = words else {
        return false;
    };
    is_key(first) && *first != "slots" && rest.iter().take(2).any(|word| is_key(word))
}

/// The values of `health`. Servers print `fail`, and their manual says `failed`. A prompt may follow without a space.
fn is_health(word: &str) -> bool {
    let letters = word.split(|letter: char| !letter.is_alphabetic()).next();
    matches!(letters, Some("online" | "loading" | "fail" | "failed"))
}

/// A node ends with its health. `None` if the text ends or the next node begins before that.
fn after_node(mut rest: Words<'_>) -> Option<Words<'_>> {
    rest = loop {
        match rest {
            ["replication-offset", offset, ..] if offset.parse::<i64>().is_err() => return None,
            ["health", value, after @ ..] if is_health(value) => break after,
            ["health", ..] => return None,
            ["id", id, ..] if node_id(id).is_some() => return None,
            [_, after @ ..] => rest = after,
            [] => return None,
        }
    };
    while let ["availability-zone" | "shard-id", value, after @ ..] = rest
        && !is_key(value)
    {
        rest = after;
    }
    Some(rest)
}

/// A note may stand between the fields of a whole node. Of one that is cut, or whose id is shortened, we need the first fields.
fn is_node(id: &str, rest: Words<'_>) -> bool {
    let is_whole = || node_id(id).is_some() && after_node(rest).is_some();
    !is_key(id) && begins_node(rest) || is_whole()
}

#[derive(Default)]
struct Reader {
    shards: Vec<Shard>,
    /// The first word of the first node or shard that is not complete.
    damaged: Option<String>,
    zones: BTreeMap<NodeId, String>,
    /// Since Valkey 9.1.
    has_shard_ids: bool,
}

struct Shard {
    /// To show the place of a cut.
    first_word: String,
    slots: SlotSet,
    nodes: Vec<SavedNode>,
}

impl Reader {
    /// Reads the slots of a shard, a node, or the id of a shard, and returns the words after it. `None` for other text.
    fn part<'a>(&mut self, words: Words<'a>, follows_part: bool) -> Option<Words<'a>> {
        match words {
            ["slots", rest @ ..] if follows_part || begins_shard(rest) => Some(self.slots(rest)),
            ["id", id, rest @ ..] if is_node(id, rest) => self.node(id, rest),
            ["id", id, rest @ ..] if follows_part => {
                self.id_without_node(id, rest);
                Some(rest)
            }
            ["id"] if follows_part => {
                self.cut("id");
                None
            }
            _ => None,
        }
    }

    fn cut(&mut self, word: &str) {
        self.damaged.get_or_insert_with(|| word.to_owned());
    }

    fn slots<'a>(&mut self, words: Words<'a>) -> Words<'a> {
        self.end_shard();
        let (values, rest) = split_at_key(words);
        let numbers = values.iter().filter_map(|word| word.parse().ok());
        let numbers = Vec::from_iter(numbers.filter(|slot: &u16| usize::from(*slot) < SLOT_COUNT));
        let pairs = numbers.as_chunks().0.iter();
        let ranges = pairs.filter(|[first, last]| first <= last);
        let ranges = Vec::from_iter(ranges.map(|&[first, last]| SlotRange { first, last }));
        let first_word = numbers.first().map_or("slots".to_owned(), u16::to_string);
        if !rest.starts_with(&["nodes"]) || !numbers.len().is_multiple_of(2) {
            self.cut(&first_word);
        }
        self.shards.push(Shard {
            first_word,
            slots: ranges.iter().collect(),
            nodes: Vec::new(),
        });
        rest.strip_prefix(&["nodes"]).unwrap_or(rest)
    }

    fn end_shard(&mut self) {
        if let Some(shard) = self.shards.last().filter(|shard| shard.nodes.is_empty()) {
            self.damaged.get_or_insert_with(|| shard.first_word.clone());
        }
    }

    fn node<'a>(&mut self, id: &str, words: Words<'a>) -> Option<Words<'a>> {
        let node = node_id(id).and_then(|id| self.fields(id, words));
        let Some(((node, rest), shard)) = node.zip(self.shards.last_mut()) else {
            self.cut(id);
            return None;
        };
        shard.nodes.push(node);
        Some(rest)
    }

    /// `None` if the node lacks its role, its port or its end. A server omits the port only if it has no address either.
    fn fields<'a>(&mut self, id: NodeId, words: Words<'a>) -> Option<(SavedNode, Words<'a>)> {
        let rest = after_node(words)?;
        let mut node = node(id);
        for pair in words[..words.len() - rest.len()].windows(2) {
            match *pair {
                [_, value] if is_key(value) => {}
                ["availability-zone", zone] if !zone.is_empty() => {
                    self.zones.insert(id, zone.to_owned());
                }
                _ => set(&mut node, pair[0], pair[1]),
            }
        }
        let has_role = node
            .flags
            .intersects(NodeFlags::MASTER | NodeFlags::REPLICA);
        let lacks_port = node.address.ip.is_some() && node.address.port == 0;
        (has_role && !lacks_port).then_some((node, rest))
    }

    /// That of a shard, or of a node that is cut. At the end of a reply, only the shards before tell which.
    fn id_without_node(&mut self, id: &str, rest: Words<'_>) {
        let lacks_ids = self.shards.len() > 1 && !self.has_shard_ids;
        if node_id(id).is_none() || lacks_ids && !rest.starts_with(&["slots"]) {
            self.cut(id);
        } else {
            self.has_shard_ids = true;
        }
    }
}

fn set(node: &mut SavedNode, key: &str, value: &str) {
    match (key, value) {
        ("port" | "tls-port", _) => {
            node.address.port = value.parse().unwrap_or(node.address.port);
            node.address.bus_port = node.address.port.saturating_add(Address::BUS_PORT_OFFSET);
        }
        ("ip", _) => node.address.ip = value.parse().ok().or(node.address.ip),
        ("hostname", _) => node.hostname = Some(value.into()),
        ("endpoint", _) if node.address.ip.is_none() && value.contains('.') => {
            node.hostname.get_or_insert_with(|| value.into());
        }
        ("role", "master" | "primary") => node.flags |= NodeFlags::MASTER,
        ("role", "replica" | "slave") => node.flags |= NodeFlags::REPLICA,
        ("health", _) => node.flags.set(NodeFlags::FAIL, value.starts_with("fail")),
        _ => {}
    }
}

impl Shard {
    /// Gives the slots to the master, and the master to its replicas.
    fn connect(&mut self, epoch: u64) {
        let is_master = |node: &&mut SavedNode| node.flags.contains(NodeFlags::MASTER);
        // A master that failed may be listed beside the one that replaced it.
        let mut masters: Vec<&mut SavedNode> = self.nodes.iter_mut().filter(is_master).collect();
        masters.sort_by_key(|node| node.flags.contains(NodeFlags::FAIL));
        let master = masters.into_iter().next().map(|master| {
            master.slots = Arc::new(self.slots.clone());
            master.id
        });
        for node in &mut self.nodes {
            // Redis 7.0 lists a former master as a shard of its own. Its epoch is lower than that of its successor.
            let is_former = self.slots.is_empty() && node.flags.contains(NodeFlags::FAIL);
            node.config_epoch = if is_former { 0 } else { epoch };
            node.shard_id = master;
            if node.flags.contains(NodeFlags::REPLICA) {
                node.replica_of = Some(master.unwrap_or(NodeId([0; 20])));
            }
        }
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
