//! Makes one list of nodes from several: those of different nodes, or of different times.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;

use indexmap::IndexMap;
use redrill_node::{NodeFlags, NodeId, SavedNode, SlotSet};
use rustc_hash::FxHashMap;

use super::list_doubts::Doubt;
use super::lists::NodeList;
use super::node_line::{self, SILENT};

/// Lists whose last pongs are within this time, ms, count as lists of one moment.
const TOGETHER_MS: u64 = 10_000;

/// What one node knew at one time.
#[derive(Clone, Debug)]
pub(crate) struct View {
    pub(crate) nodes: Vec<SavedNode>,
    /// The indices of `nodes`, in the order of their ids.
    by_id: Vec<usize>,
    myself: Option<NodeId>,
    /// The highest config epoch of a master with slots. Each failover raises it, whatever the clocks say.
    epoch: u64,
    pub(crate) last_pong_ms: i64,
}

impl View {
    /// The node that has printed it.
    pub(crate) const fn observer(&self) -> Option<NodeId> {
        self.myself
    }

    pub(crate) fn line(&self, id: NodeId) -> Option<&SavedNode> {
        let found = self
            .by_id
            .binary_search_by_key(&id, |index| self.nodes[*index].id);
        Some(&self.nodes[self.by_id[found.ok()?]])
    }

    /// Whether it has missed a failover. A node that it has forgotten says nothing about its age.
    fn is_behind(&self, newest: &Self) -> bool {
        let is_newer = |node: &SavedNode| {
            self.line(node.id)
                .is_some_and(|own| own.config_epoch < epoch_as_owner(node))
        };
        newest.nodes.iter().any(is_newer)
    }

    /// `None` without nodes.
    pub(crate) fn new(nodes: Vec<SavedNode>) -> Option<Self> {
        let mut by_id: Vec<usize> = (0..nodes.len()).collect();
        by_id.sort_by_key(|index| nodes[*index].id);
        Some(Self {
            by_id,
            myself: nodes
                .iter()
                .find(|node| is_myself(node))
                .map(|node| node.id),
            epoch: nodes.iter().map(epoch_as_owner).max()?,
            last_pong_ms: nodes.iter().map(|node| node.pong_received_ms).max()?,
            nodes,
        })
    }
}

/// The line of a replica whose master was forgotten has an epoch of its own.
fn epoch_as_owner(node: &SavedNode) -> u64 {
    if node.slots.is_empty() {
        0
    } else {
        node.config_epoch
    }
}

/// Only the newest list of each node counts.
fn two_masters(views: &[View]) -> Option<Doubt> {
    let mut observers = BTreeSet::new();
    let newest = views.iter().filter(|view| observers.insert(view.myself));
    overlap(newest.filter_map(|view| view.nodes.iter().find(|node| is_myself(node))))
}

/// Each line is what a node says about itself.
fn overlap<'a>(lines: impl Iterator<Item = &'a SavedNode>) -> Option<Doubt> {
    let mut owners = FxHashMap::default();
    for node in lines {
        if let Some(other) = node.slots.iter().find_map(|slot| owners.insert(slot, node)) {
            return Some(Doubt::TwoMasters([other, node].map(node_line::shown)));
        }
    }
    None
}

/// Merges lists of `CLUSTER NODES`. Older ones add only the nodes that the others lack.
pub(crate) fn newest(lists: Vec<Vec<SavedNode>>) -> NodeList {
    let count = lists.len();
    let mut views: Vec<View> = lists.into_iter().rev().filter_map(View::new).collect();
    views.sort_by_key(|view| Reverse((view.epoch, view.last_pong_ms)));
    let mut observers = BTreeSet::new();
    let (current, older): (Vec<&View>, Vec<&View>) = views.iter().partition(|view| {
        !view.is_behind(&views[0])
            && view.last_pong_ms.abs_diff(views[0].last_pong_ms) <= TOGETHER_MS
            && observers.insert(view.myself)
    });
    let mut nodes = of_one_moment(&current);
    let mut doubts = Vec::from_iter(two_masters(&views));
    let has_changed = older
        .iter()
        .any(|view| slots(&view.nodes) != slots(&views[0].nodes));
    if has_changed
        || views
            .iter()
            .any(|view| roles(&view.nodes) != roles(&views[0].nodes))
    {
        doubts.push(Doubt::SeveralLists(count));
    }
    let mut claims = claims(&current);
    for node in older.iter().flat_map(|view| &view.nodes) {
        if !nodes.contains_key(&node.id) && !node.flags.contains(NodeFlags::HANDSHAKE) {
            doubts.push(Doubt::OnlyInOlderList(node_line::shown(node)));
            nodes.insert(node.id, node.clone());
            claims.push(node);
        }
    }
    if count > 1 {
        assign_slots(&mut nodes, &claims);
    }
    NodeList {
        views: current.into_iter().cloned().collect(),
        ..NodeList::new(nodes.into_values().collect(), doubts, true)
    }
}

/// Merges lists that we have just asked for, each of another node.
pub(crate) fn of_running(views: Vec<View>) -> NodeList {
    let current: Vec<&View> = views.iter().collect();
    let mut nodes = of_one_moment(&current);
    assign_slots(&mut nodes, &claims(&current));
    let doubts = two_masters(&views).into_iter().collect();
    let list = NodeList::new(nodes.into_values().collect(), doubts, true);
    NodeList { views, ..list }
}

/// The lines with slots, the strongest first. What others say about a node that has spoken for itself does not count.
fn claims<'a>(views: &[&'a View]) -> Vec<&'a SavedNode> {
    let observers: BTreeSet<NodeId> = views.iter().filter_map(|view| view.myself).collect();
    let mut claims: Vec<&SavedNode> = views.iter().flat_map(|view| &view.nodes).collect();
    claims.retain(|node| {
        !node.slots.is_empty() && (is_myself(node) || !observers.contains(&node.id))
    });
    claims.sort_by_key(|node| Reverse((node.config_epoch, is_myself(node))));
    claims
}

/// For formats without epochs and times. `nodes` are those of all lists; a new list starts with a repeated node.
pub(crate) fn last(nodes: Vec<SavedNode>) -> NodeList {
    let mut earlier = Vec::new();
    let mut last = Vec::new();
    let mut seen = BTreeSet::new();
    for node in nodes {
        if !seen.insert(node.id) {
            earlier.push(std::mem::take(&mut last));
            seen = BTreeSet::from([node.id]);
        }
        last.push(node);
    }
    let differs = earlier
        .iter()
        .any(|list| roles(list) != roles(&last) || slots(list) != slots(&last));
    let mut doubts = Vec::from_iter(differs.then_some(Doubt::SeveralLists(earlier.len() + 1)));
    // `redis-cli --cluster check` prints the slots that each node claims itself.
    if let Some(doubt) = overlap(last.iter()) {
        doubts.push(doubt);
        let mut nodes = last.iter().map(|node| (node.id, node.clone())).collect();
        assign_slots(&mut nodes, &last.iter().collect::<Vec<_>>());
        last = nodes.into_values().collect();
    }
    NodeList::new(last, doubts, false)
}

fn of_one_moment(views: &[&View]) -> IndexMap<NodeId, SavedNode> {
    let mut lines: IndexMap<NodeId, Vec<&SavedNode>> = IndexMap::new();
    for node in views.iter().flat_map(|view| &view.nodes) {
        lines.entry(node.id).or_default().push(node);
    }
    let merged = lines
        .into_iter()
        .filter_map(|(id, lines)| Some((id, of_lines(&lines)?)));
    merged.collect()
}

/// Each node knows its own role best, and the nodes that reach it know its address best. A node that has not spoken is
/// only suspected if no list reaches it.
fn of_lines(lines: &[&SavedNode]) -> Option<SavedNode> {
    // A link also counts as connected while the node tries to connect.
    let is_reached = |line: &SavedNode| {
        !is_myself(line) && line.link_up && line.ping_sent_ms == 0 && !line.flags.intersects(SILENT)
    };
    let best = lines.iter().rev().max_by_key(|line| {
        (
            is_myself(line),
            is_reached(line),
            !line.slots.is_empty(),
            // A list that has missed the last role of a dead node must not hide its copy from its shard.
            !is_reached(line) && line.replica_of.is_some(),
            line.config_epoch,
            !line.flags.contains(NodeFlags::NOADDR),
        )
    })?;
    let mut node = (*best).clone();
    if let Some(reached) = lines
        .iter()
        .find(|line| is_reached(line) && line.address.ip.is_some())
    {
        node.address = reached.address;
    }
    if is_myself(&node) {
        return Some(node);
    }
    let is_silent = !is_reached(&node);
    for line in lines {
        node.flags |= line.flags & if is_silent { SILENT } else { NodeFlags::FAIL };
        node.link_up &= line.link_up || !is_silent;
    }
    Some(node)
}

/// The first claim to a slot wins.
fn assign_slots(nodes: &mut IndexMap<NodeId, SavedNode>, claims: &[&SavedNode]) {
    for node in nodes.values_mut() {
        node.slots = Arc::default();
    }
    let mut owned = SlotSet::new();
    for claim in claims {
        if let Some(master) = nodes
            .get_mut(&claim.id)
            .filter(|node| node.replica_of.is_none())
        {
            let mut free = (*claim.slots).clone();
            free.remove_all(&owned);
            owned.insert_all(&free);
            Arc::make_mut(&mut master.slots).insert_all(&free);
        }
    }
}

#[derive(PartialEq)]
struct Role {
    master: Option<NodeId>,
    failure: NodeFlags,
}

fn roles(nodes: &[SavedNode]) -> FxHashMap<NodeId, Role> {
    let role = |node: &SavedNode| Role {
        master: node.replica_of,
        failure: node.flags & (NodeFlags::FAIL | NodeFlags::PFAIL),
    };
    nodes.iter().map(|node| (node.id, role(node))).collect()
}

fn slots(nodes: &[SavedNode]) -> FxHashMap<NodeId, &SlotSet> {
    nodes.iter().map(|node| (node.id, &*node.slots)).collect()
}

fn is_myself(node: &SavedNode) -> bool {
    node.flags.contains(NodeFlags::MYSELF)
}
