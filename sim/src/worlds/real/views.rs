//! Whether `CLUSTER SLOTS` and `CLUSTER SHARDS` of a server give the slots to the same masters as its `CLUSTER NODES`.
//!
//! Clients route by the first two, and all other checks read only the third. The three answers are of the same moment, so
//! the comparison needs no model of the protocol.

use litemap::LiteMap;
use redrill_node::{NodeFlags, NodeId, Reply, SLOT_BYTES, SavedNode, SlotRange, SlotSet};
use rustc_hash::FxHashMap;

use super::observer::History;
use crate::judge::checkers::describe_slots;
use crate::log::defect::{Defect, DefectKind};
use crate::log::trace::{Event, NodeNumber};

/// `CLUSTER NODES` comes last, because it frees the slot lists that `CLUSTER SHARDS` may have left behind.
pub(super) const COMMANDS: [[&str; 2]; 3] = [
    ["CLUSTER", "SHARDS"],
    ["CLUSTER", "SLOTS"],
    ["CLUSTER", "NODES"],
];

/// Whether a server with this table survives `CLUSTER SHARDS`: our questions must do no harm. Redis 7.0 crashed during a
/// handshake (redis#10942), and Redis 7.4 and later loop for ever if replicas follow each other in a circle.
pub(super) fn are_safe(nodes: &[SavedNode]) -> bool {
    !has_circle(nodes) && (nodes.iter()).all(|it| !it.flags.contains(NodeFlags::HANDSHAKE))
}

pub(super) fn has_circle(nodes: &[SavedNode]) -> bool {
    let masters = FxHashMap::from_iter(nodes.iter().map(|it| (it.id, it.replica_of)));
    nodes.iter().any(|node| {
        let mut chain = std::iter::successors(node.replica_of, |it| *masters.get(it)?);
        chain.nth(nodes.len()).is_some()
    })
}

pub(super) struct Contradiction {
    kind: DefectKind,
    words: String,
    /// See [`Defect::masters`].
    masters: Vec<NodeId>,
}

impl Contradiction {
    const fn new(kind: DefectKind, words: String) -> Self {
        Self {
            kind,
            words,
            masters: Vec::new(),
        }
    }

    pub(super) fn into_event(self, node: NodeNumber, history: &History) -> Event {
        let masters = self.masters.iter().filter_map(|id| history.numbers.get(id));
        Event::Defect(Box::new(Defect {
            masters: masters.copied().collect(),
            ..Defect::new(
                node,
                self.kind,
                format!("contradicts itself: {}", self.words),
            )
        }))
    }
}

/// The first difference. A command that the server does not have is not compared.
pub(super) fn difference(
    nodes: &[SavedNode],
    slots: &Reply,
    shards: &Reply,
    name: &dyn Fn(NodeId) -> String,
) -> Option<Contradiction> {
    let stale = stale_node(nodes, slots, shards, name);
    let (by_slots, shards) = (owners_in(slots), shards_in(shards).unwrap_or_default());
    let mut masters = nodes
        .iter()
        .filter(|it| it.flags.contains(NodeFlags::MASTER));
    let of_slots = masters.find_map(|master| {
        let of_slots = by_slots
            .as_ref()
            .map(|it| it.get(&master.id).cloned().unwrap_or_default());
        let shard = shards.iter().find(|it| it.is_led_by(master, nodes));
        let of_shard = if shard.is_some_and(|shard| shard.slots.is_empty()) {
            DefectKind::EmptyShard
        } else {
            DefectKind::ShardSlots
        };
        let views = [
            (DefectKind::Views, "SLOTS gives it", of_slots),
            (
                of_shard,
                "SHARDS gives its shard",
                shard.map(|it| it.slots.clone()),
            ),
        ];
        let (kind, command, other) = views.into_iter().find_map(|(kind, command, slots)| {
            Some((kind, command, slots.filter(|it| *it != *master.slots)?))
        })?;
        let (name, own, other) = (name(master.id), in_words(&master.slots), in_words(&other));
        Some(Contradiction::new(
            kind,
            format!("CLUSTER NODES gives {name} {own}, but CLUSTER {command} {other}"),
        ))
    });
    of_slots.or(stale)
}

/// A node to which `CLUSTER SLOTS` gives another master or address than the other commands. Valkey caches that reply.
fn stale_node(
    nodes: &[SavedNode],
    slots: &Reply,
    shards: &Reply,
    name: &dyn Fn(NodeId) -> String,
) -> Option<Contradiction> {
    let members = items(shards).unwrap_or_default().iter();
    let members = members
        .filter_map(|it| items(field(it, "nodes")?))
        .flatten();
    let members = FxHashMap::from_iter(members.filter_map(|it| Some((id(field(it, "id")?)?, it))));
    let masters = FxHashMap::from_iter(nodes.iter().map(|it| (it.id, it.replica_of)));
    let stale = |entry: &Reply, master: NodeId| {
        let [endpoint, port, node, ..] = items(entry)? else {
            return None;
        };
        let node = id(node)?;
        if node != master && masters.get(&node) != Some(&Some(master)) {
            let (node, master) = (name(node), name(master));
            return Some(Contradiction::new(
                DefectKind::Views,
                format!(
                    "CLUSTER SLOTS has {node} as a replica of {master}, but CLUSTER NODES does not"
                ),
            ));
        }
        let has = |key, value| field(members[&node], key) == Some(value);
        // A node whose address is unknown has port 0 in one reply, and none in the other.
        let is_same = !members.contains_key(&node)
            || *port == Reply::Integer(0)
            || (has("port", port) || has("tls-port", port))
                && (has("endpoint", endpoint) || text(endpoint).is_none());
        let node = name(node);
        (!is_same).then(|| {
            Contradiction::new(
                DefectKind::Address,
                format!("CLUSTER SLOTS gives {node} another address than CLUSTER SHARDS"),
            )
        })
    };
    items(slots)?.iter().find_map(|range| {
        let listed = items(range)?.get(2..)?;
        let master = id(items(listed.first()?)?.get(2)?)?;
        listed.iter().find_map(|it| stale(it, master))
    })
}

/// A node that `CLUSTER SHARDS` has in another shard than its role says. That is legal until gossip has spread a new role, so
/// ask only in a healthy cluster.
pub(super) fn misplaced_node(
    nodes: &[SavedNode],
    shards: &Reply,
    name: &dyn Fn(NodeId) -> String,
) -> Option<Contradiction> {
    let shards = shards_in(shards)?;
    let shard_of = |id| shards.iter().position(|it| it.members.contains(&id));
    let alive = nodes
        .iter()
        .filter(|it| !it.flags.contains(NodeFlags::FAIL));
    let mut masters = FxHashMap::default();
    for node in alive {
        let shard = shard_of(node.id)?;
        if let Some(master) = node.replica_of.filter(|it| shard_of(*it) != Some(shard)) {
            let (replica, master) = (name(node.id), name(master));
            return Some(Contradiction::new(
                DefectKind::Shards,
                format!(
                    "CLUSTER NODES has {replica} as a replica of {master}, but CLUSTER SHARDS in another shard"
                ),
            ));
        } else if node.replica_of.is_none()
            && let Some(other) = masters.insert(shard, node.id)
        {
            let masters = vec![node.id, other];
            let (one, other) = (name(node.id), name(other));
            return Some(Contradiction {
                kind: DefectKind::SecondMaster,
                words: format!(
                    "CLUSTER NODES has {one} and {other} as masters, but CLUSTER SHARDS in one shard"
                ),
                masters,
            });
        }
    }
    None
}

fn in_words(slots: &SlotSet) -> String {
    match slots.is_empty() {
        true => "no slots".to_owned(),
        false => describe_slots(&slots.ranges()),
    }
}

struct Shard {
    slots: SlotSet,
    members: Vec<NodeId>,
}

impl Shard {
    /// Whether each other member replicates this master, or has failed and has no slots. During a failover, a shard can
    /// have two masters for a moment, and servers differ in whose slots they show.
    fn is_led_by(&self, master: &SavedNode, nodes: &[SavedNode]) -> bool {
        let follows = |node: &SavedNode| {
            let is_gone = node.flags.contains(NodeFlags::FAIL) && node.slots.is_empty();
            node.id == master.id || node.replica_of == Some(master.id) || is_gone
        };
        let mut members = nodes.iter().filter(|it| self.members.contains(&it.id));
        self.members.contains(&master.id)
            && !master.flags.contains(NodeFlags::FAIL)
            && members.all(follows)
    }
}

/// Each entry has the first slot, the last slot, and the master as address, port and id.
fn owners_in(slots: &Reply) -> Option<LiteMap<NodeId, SlotSet>> {
    let mut owners: LiteMap<NodeId, SlotSet> = LiteMap::new();
    for entry in items(slots)? {
        let [first, last, master, ..] = items(entry)? else {
            return None;
        };
        let owned = owners.entry(id(items(master)?.get(2)?)?).or_default();
        owned.insert_range(range(first, last)?);
    }
    Some(owners)
}

fn shards_in(shards: &Reply) -> Option<Vec<Shard>> {
    let each = items(shards)?.iter().map(|shard| {
        let pairs = items(field(shard, "slots")?)?.as_chunks().0.iter();
        let ranges: Option<Vec<_>> = pairs.map(|[first, last]| range(first, last)).collect();
        let members = items(field(shard, "nodes")?)?.iter();
        Some(Shard {
            slots: ranges?.iter().collect(),
            members: members
                .map(|it| id(field(it, "id")?))
                .collect::<Option<_>>()?,
        })
    });
    each.collect()
}

fn items(reply: &Reply) -> Option<&[Reply]> {
    match reply {
        Reply::Array(items) => Some(items),
        _ => None,
    }
}

/// In RESP2, a map is an array of names and values.
pub(super) fn field<'r>(map: &'r Reply, name: &str) -> Option<&'r Reply> {
    let mut pairs = items(map)?.as_chunks().0.iter();
    pairs.find_map(|[key, value]| (text(key) == Some(name)).then_some(value))
}

fn text(reply: &Reply) -> Option<&str> {
    match reply {
        Reply::Bulk(bytes) => str::from_utf8(bytes).ok(),
        _ => None,
    }
}

fn id(reply: &Reply) -> Option<NodeId> {
    text(reply)?.parse().ok()
}

fn range(first: &Reply, last: &Reply) -> Option<SlotRange> {
    let slot = |reply: &Reply| match reply {
        Reply::Integer(slot) => u16::try_from(*slot).ok(),
        // Early releases of Redis 7.0 send text.
        _ => text(reply)?.parse().ok(),
    };
    let (first, last) = (slot(first)?, slot(last)?);
    (first <= last && usize::from(last) < 8 * SLOT_BYTES).then_some(SlotRange { first, last })
}

#[cfg(test)]
mod tests {
    use redrill_node::nodes_conf::parse_cluster_nodes;

    use super::*;

    fn word(text: &str) -> Reply {
        Reply::Bulk(text.as_bytes().to_vec().into())
    }

    fn member(id: &str, endpoint: &str) -> Reply {
        let words = ["id", id, "endpoint", endpoint, "port"].map(word);
        Reply::Array([&words[..], &[Reply::Integer(1)]].concat())
    }

    /// `a` has replaced `b`, which has these flags, and owns slots 0 to 9. The other commands give it slots up to these.
    fn found(flags: &str, by_slots: i64, by_shards: Option<i64>) -> Option<Contradiction> {
        let (list, [a, b]) = (Reply::Array, ["a", "b"].map(|it| it.repeat(40)));
        let nodes = format!(
            "{a} 127.0.0.1:1@2 myself,master - 0 0 2 connected 0-9\n{b} 127.0.0.1:3@4 {flags} - 0 0 1 connected\n"
        );
        let range = |last| [0, last].map(Reply::Integer).to_vec();
        let owner = list(vec![word("127.0.0.1"), Reply::Integer(1), word(&a)]);
        let slots = list(vec![list([range(by_slots), vec![owner]].concat())]);
        let members = [&b, &a].map(|id| member(id, "127.0.0.1"));
        let owned = list(by_shards.map(range).unwrap_or_default());
        let shard = list(vec![
            word("slots"),
            owned,
            word("nodes"),
            list(members.into()),
        ]);
        let nodes = parse_cluster_nodes(nodes.as_bytes()).unwrap();
        difference(&nodes, &slots, &list(vec![shard]), &|_| "r1".to_owned())
    }

    fn said(flags: &str, by_slots: i64, by_shards: Option<i64>) -> Option<String> {
        found(flags, by_slots, by_shards).map(|found| found.words)
    }

    #[test]
    fn a_shard_without_slots_is_another_defect_than_one_with_wrong_slots() {
        let kinds = [None, Some(8)].map(|last| found("master,fail", 9, last).unwrap().kind);
        assert_eq!(kinds, [DefectKind::EmptyShard, DefectKind::ShardSlots]);
    }

    #[test]
    fn each_command_that_gives_a_master_other_slots_is_named() {
        assert_eq!(said("master,fail", 9, Some(9)), None);
        assert_eq!(
            said("master,fail", 9, None).unwrap(),
            "CLUSTER NODES gives r1 slots 0-9, but CLUSTER SHARDS gives its shard no slots"
        );
        assert!(
            said("master,fail", 8, Some(9))
                .unwrap()
                .ends_with("CLUSTER SLOTS gives it slots 0-8")
        );
    }

    #[test]
    fn a_replica_that_cluster_slots_has_with_an_old_master_or_address_is_named() {
        let (list, [a, b]) = (Reply::Array, ["a", "b"].map(|it| it.repeat(40)));
        let said = |role: &str, endpoint: &str| {
            let nodes = format!(
                "{a} 127.0.0.1:1@2 myself,master - 0 0 2 connected 0\n{b} 127.0.0.1:1@4 {role} 0 0 1 connected\n"
            );
            let listed =
                [&a, &b].map(|id| list(vec![word("127.0.0.1"), Reply::Integer(1), word(id)]));
            let slots = list(vec![list([[0, 0].map(Reply::Integer), listed].concat())]);
            let shards = list(vec![list(vec![
                word("nodes"),
                list(vec![member(&b, endpoint)]),
            ])]);
            let nodes = parse_cluster_nodes(nodes.as_bytes()).unwrap();
            stale_node(&nodes, &slots, &shards, &|it| {
                it.to_string()[..1].to_owned()
            })
            .map(|found| found.words)
        };
        assert_eq!(said(&format!("slave {a}"), "127.0.0.1"), None);
        assert_eq!(
            said(&format!("slave {a}"), "127.0.0.2").unwrap(),
            "CLUSTER SLOTS gives b another address than CLUSTER SHARDS"
        );
        assert_eq!(
            said("master -", "127.0.0.1").unwrap(),
            "CLUSTER SLOTS has b as a replica of a, but CLUSTER NODES does not"
        );
    }

    #[test]
    fn a_server_whose_replicas_follow_each_other_is_not_asked() {
        let [a, b] = ["a", "b"].map(|it| it.repeat(40));
        let is_safe = |role: &str| {
            let nodes = format!(
                "{a} 127.0.0.1:1@2 myself,slave {b} 0 0 2 connected\n{b} 127.0.0.1:3@4 {role} 0 0 1 connected\n"
            );
            are_safe(&parse_cluster_nodes(nodes.as_bytes()).unwrap())
        };
        assert!(is_safe("master -") && !is_safe(&format!("slave {a}")));
    }

    #[test]
    fn a_shard_with_two_live_masters_is_not_judged() {
        assert_eq!(said("master", 9, None), None);
    }
}
