//! Reads the output of `redis-cli --cluster check`. `create`, `fix` and `reshard` print the same.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};
use std::ops::Range;
use std::sync::Arc;

use redrill_node::nodes_conf::NodesConfError;
use redrill_node::{Address, NodeFlags, NodeId, SLOT_COUNT, SavedNode, SlotSet};

use super::pasted;

const HINT: &str = "use the complete output of redis-cli --cluster check, or of CLUSTER NODES";

const HEAD_BEFORE_SLOTS: &str = "a line with M: or S: before the slots";

const WHOLE_HEAD: &str = "M: or S: and a whole node id";

/// At the end of a line, these are more likely the start of a port.
const CUT_PORTS: Range<u16> = 1..1000;

/// A word of the text, and its line.
#[derive(Clone, Copy)]
struct Word<'a> {
    text: &'a str,
    start: usize,
    line: usize,
    column: usize,
}

/// The nodes in all outputs of `redis-cli --cluster check`, or `None` if the text is something else.
/// The output has no config epochs, so the masters get different ones.
///
/// # Errors
/// [`NodesConfError`] with the position of an invalid address or slot.
pub(crate) fn parse(text: &str) -> Result<Option<Vec<SavedNode>>, NodesConfError> {
    let plain = pasted::without_fences(text);
    let mut reader = Reader::default();
    for line in lines(&plain).filter(|line| !line.is_empty()) {
        reader.read(&line)?;
    }
    let nodes = reader.nodes;
    let is_check = !nodes.is_empty() || plain.contains("slots:[");
    if let Some(error) = reader.damaged.filter(|_| is_check) {
        return Err(error);
    }
    check_complete(reader.unfinished)?;
    if !nodes.is_empty() && !plain.contains("agree about") {
        let counts = replica_counts(&nodes);
        let owned: usize = nodes.iter().map(|node| node.slots.iter().count()).sum();
        let lacks_slots = owned < SLOT_COUNT;
        lines(&plain).try_for_each(|line| check_replicas(&line, &counts, lacks_slots))?;
    }
    Ok(Some(nodes).filter(|nodes| !nodes.is_empty()))
}

#[derive(Default)]
struct Reader<'a> {
    nodes: Vec<SavedNode>,
    /// The first word of a node whose slots or master have not come yet.
    unfinished: Option<Word<'a>>,
    /// The `M:` or `S:` of the last line, if no id followed. Prose can have that too, but no slots in its next line.
    role_without_id: Option<Word<'a>>,
    /// It counts only if the text turns out to be a check.
    damaged: Option<NodesConfError>,
}

impl<'a> Reader<'a> {
    fn read(&mut self, line: &[Word<'a>]) -> Result<(), NodesConfError> {
        let slots_at = word_position(line, "slots:");
        if let (Some(role), Some(_)) = (self.role_without_id.take(), slots_at) {
            return Err(role.wrong("node", WHOLE_HEAD));
        }
        if let Some((role, id)) = head(line) {
            let epoch = self.nodes.len() as u64 + 1;
            let node = node(role, id, line.get(role + 2), epoch, line)?;
            self.nodes.push(node);
            return check_complete(self.unfinished.replace(line[role]));
        }
        self.role_without_id = role_position(line).map(|at| line[at]);
        if let Some(role) = damaged_head(line) {
            // Otherwise the next lines would change the node before it.
            self.add_damage(role, WHOLE_HEAD);
        } else if let Some(at) = slots_at {
            self.read_slots(&line[at..])?;
        } else if let Some(at) = word_position(line, "replicates")
            && let Some(node) = self.nodes.last_mut()
        {
            self.unfinished = None;
            let master = line.get(at + 1).copied().unwrap_or(line[at]);
            let id = NodeId::from_hex(master.text.as_bytes());
            node.replica_of = Some(id.map_err(|_| master.wrong("master", "the id of a node"))?);
        }
        Ok(())
    }

    fn read_slots(&mut self, words: &[Word<'a>]) -> Result<(), NodesConfError> {
        // Prose above the first node has no count of slots.
        let is_prose = self.nodes.is_empty() && word_position(words, "slots)").is_none();
        if let Some(node) = self.unfinished.and(self.nodes.last_mut()) {
            node.slots = Arc::new(slots(words)?);
            read_flags(words, &mut node.flags);
            self.unfinished
                .take_if(|_| node.flags.contains(NodeFlags::MASTER));
        } else if !is_prose {
            self.add_damage(words[0], HEAD_BEFORE_SLOTS);
        }
        Ok(())
    }

    fn add_damage(&mut self, word: Word<'_>, expected: &str) {
        self.damaged
            .get_or_insert_with(|| word.wrong("node", expected));
    }
}

/// A prompt or a quotation mark may come before the first word of a line.
fn word_position(line: &[Word<'_>], start: &str) -> Option<usize> {
    line.iter().position(|word| word.text.starts_with(start))
}

/// Replaces its lines with node ids by spaces, for a text that also has `CLUSTER NODES`. That list shows more.
pub(super) fn without_ids(text: &str) -> String {
    let mut plain = pasted::without_fences(text);
    let has_id = |line: &Vec<Word<'_>>| {
        head(line).is_some() || line.iter().any(|word| word.text == "replicates")
    };
    let own = lines(&plain)
        .filter(has_id)
        .filter(|line| !line.iter().any(|word| pasted::is_link_state(word.text)));
    let spans: Vec<_> = own
        .flatten()
        .map(|word| word.start..word.start + word.text.len())
        .collect();
    for span in spans {
        plain.replace_range(span.clone(), &" ".repeat(span.len()));
    }
    plain
}

fn check_complete(unfinished: Option<Word<'_>>) -> Result<(), NodesConfError> {
    match unfinished {
        Some(role) => Err(NodesConfError {
            problem: "the line with the slots or the master of this node is cut or missing"
                .to_owned(),
            ..role.wrong("node", "")
        }),
        None => Ok(()),
    }
}

/// By the id of each node. A replica has `None`.
type ReplicaCounts = BTreeMap<String, Option<usize>>;

fn replica_counts(nodes: &[SavedNode]) -> ReplicaCounts {
    let none_yet = |node: &SavedNode| (node.id.to_string(), node.replica_of.is_none().then_some(0));
    let mut counts: ReplicaCounts = nodes.iter().map(none_yet).collect();
    for master in nodes.iter().filter_map(|node| node.replica_of) {
        if let Some(Some(count)) = counts.get_mut(&master.to_string()) {
            *count += 1;
        }
    }
    counts
}

/// For an output without its end. Its first lines count the replicas: `10.0.0.1:6379 (9d4f863d...) -> ... | 1 slaves.`
fn check_replicas(
    line: &[Word<'_>],
    counts: &ReplicaCounts,
    lacks_slots: bool,
) -> Result<(), NodesConfError> {
    let [.., count, unit] = line else {
        return Ok(());
    };
    let prefix = line
        .iter()
        .find_map(|word| word.text.strip_prefix('(')?.strip_suffix("...)"));
    let (Some(prefix), Ok(announced), "slaves." | "replicas.") =
        (prefix, count.text.parse::<usize>(), unit.text)
    else {
        return Ok(());
    };
    let node = counts.range(prefix.to_owned()..).next();
    let problem = match node.filter(|(id, _)| id.starts_with(prefix)) {
        None if lacks_slots => "it lacks this master".to_owned(),
        Some((_, Some(listed))) if *listed < announced => {
            format!("it has {listed} of the {announced} replicas of this master")
        }
        // The count may be from before a failover.
        None | Some(_) => return Ok(()),
    };
    Err(NodesConfError {
        problem: format!("the list below is cut: {problem}"),
        ..count.wrong("node", "")
    })
}

/// What is left of `M:` or `S:` in a line that is cut. Prose can have that too.
fn damaged_head<'a>(line: &[Word<'a>]) -> Option<Word<'a>> {
    let is_role =
        |word: &Word<'_>| matches!(pasted::without_cut_mark(word.text), "M" | "S" | "M:" | "S:");
    line.iter().copied().take(2).find(is_role)
}

fn lines(text: &str) -> impl Iterator<Item = Vec<Word<'_>>> {
    let mut line_start = 0;
    text.split_inclusive('\n')
        .zip(1..)
        .map(move |(line, number)| {
            let start = line_start;
            line_start += line.len();
            let words = line.split_whitespace().map(|word| {
                let column = word.as_ptr() as usize - line.as_ptr() as usize;
                Word {
                    text: word,
                    start: start + column,
                    line: number,
                    column: column + 1,
                }
            });
            words.collect()
        })
}

/// The position of `M:` or `S:` in the first line of a node, and the node's id.
fn head(line: &[Word<'_>]) -> Option<(usize, NodeId)> {
    let role = role_position(line)?;
    let id = NodeId::from_hex(line.get(role + 1)?.text.as_bytes()).ok()?;
    Some((role, id))
}

fn role_position(line: &[Word<'_>]) -> Option<usize> {
    line.iter()
        .position(|word| matches!(word.text, "M:" | "S:"))
}

fn node(
    role: usize,
    id: NodeId,
    address: Option<&Word<'_>>,
    config_epoch: u64,
    line: &[Word<'_>],
) -> Result<SavedNode, NodesConfError> {
    let address = address.unwrap_or(&line[role + 1]);
    let expected = "an address such as 10.0.0.1:6379";
    let (host, port) = (address.text.rsplit_once(':'))
        .and_then(|(host, port)| Some((host, port.parse::<u16>().ok()?)))
        .filter(|(_, port)| !CUT_PORTS.contains(port))
        .ok_or_else(|| address.wrong("address", expected))?;
    // The first node has the address that was given to redis-cli.
    let ip: Option<IpAddr> = match host {
        "localhost" => Some(Ipv4Addr::LOCALHOST.into()),
        _ => host.trim_matches(['[', ']']).parse().ok(),
    };
    let is_name = ip.is_none() && !host.is_empty();
    let flags = match line[role].text {
        "M:" => NodeFlags::MASTER,
        _ => NodeFlags::REPLICA,
    };
    Ok(SavedNode {
        id,
        address: Address {
            ip,
            port,
            bus_port: port.checked_add(Address::BUS_PORT_OFFSET).unwrap_or(port),
        },
        hostname: is_name.then(|| host.into()),
        shard_id: None,
        flags,
        replica_of: None,
        ping_sent_ms: 0,
        pong_received_ms: 0,
        config_epoch,
        link_up: true,
        slots: Arc::default(),
        migrating: Vec::new(),
        importing: Vec::new(),
    })
}

fn read_flags(line: &[Word<'_>], flags: &mut NodeFlags) {
    let is_failed = line
        .iter()
        .flat_map(|word| word.text.split(','))
        .any(|flag| matches!(flag, "fail" | "fail?"));
    flags.set(NodeFlags::FAIL, is_failed);
    flags.set(
        NodeFlags::NOFAILOVER,
        line.iter().any(|word| word.text.contains("nofailover")),
    );
}

/// Reads `slots:[0-100],[200] (102 slots) master`. Older versions write no brackets.
fn slots(words: &[Word<'_>]) -> Result<SlotSet, NodesConfError> {
    let mut slots = SlotSet::new();
    for word in words.iter().take_while(|word| !word.text.starts_with('(')) {
        let list = word.text.trim_start_matches("slots:");
        let ranges = list
            .split([',', '[', ']'])
            .filter(|range| !range.is_empty());
        for range in ranges {
            let range =
                slot_range(range).ok_or_else(|| word.wrong("slots", "slots from 0 to 16383"))?;
            for slot in range {
                slots.insert(slot);
            }
        }
    }
    Ok(slots)
}

fn slot_range(text: &str) -> Option<Range<u16>> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let (first, last): (u16, u16) = (first.parse().ok()?, last.parse().ok()?);
    (first <= last && usize::from(last) < SLOT_COUNT).then_some(first..last + 1)
}

impl Word<'_> {
    fn wrong(self, field: &'static str, expected: &str) -> NodesConfError {
        NodesConfError {
            line: self.line,
            column: self.column,
            field,
            problem: format!("expected {expected}, found `{}`", self.text),
            span: self.start..self.start + self.text.len(),
            hint: HINT,
        }
    }
}
