//! Recognizes a cluster that cannot recover by itself.

use std::net::IpAddr;

use redrill_node::{NodeFlags, NodeId, SLOT_COUNT, SlotRange, SlotSet};
use redrill_sim::dead_ends::{DeadEnd, dead_ends, unowned};
use redrill_sim::state::{ClusterState, NodeState, SilentMaster};
use redrill_sim::succession::quorum;
use redrill_sim::trace::NodeInfo;

use super::{NamedNode, RealCluster};

/// Marks the nodes that do not run. Only a majority of the masters turns `fail?` into `fail`, so without one, the suspected
/// nodes count too, unless they have answered us.
pub(super) fn mark_lost(nodes: &mut [NamedNode], known: &RealCluster) {
    let has_failed = |named: &NamedNode| has_new_id(named) || named.has(NodeFlags::FAIL);
    let is_silent = |named: &NamedNode| {
        let answers = known.answers.get(&named.node.id);
        has_failed(named) || (named.has(NodeFlags::PFAIL) && !answers.is_some_and(|it| it.runs()))
    };
    let voters = || nodes.iter().filter(|named| named.owns_slots());
    let has_majority = voters().filter(|it| !is_silent(it)).count() >= quorum(voters().count());
    for named in nodes {
        named.is_lost = has_failed(named) || (is_silent(named) && !has_majority);
    }
}

/// What is wrong with the cluster now, and what an operator must do. The list shows what one node thinks.
pub(super) fn diagnose(nodes: &[NamedNode]) -> Vec<String> {
    let new: Vec<&str> = (nodes.iter())
        .filter(|named| named.owns_slots() && has_new_id(named))
        .map(|named| named.name.as_str())
        .collect();
    let rejoin = match new.is_empty() {
        true => String::new(),
        false => format!(
            " Then send CLUSTER MEET to the new node that runs in the place of {}, and CLUSTER REPLICATE.",
            new.join(", ")
        ),
    };
    let is_suspected = |named: &NamedNode| named.is_lost && named.has(NodeFlags::PFAIL);
    let doubt = match nodes.iter().any(is_suspected) {
        true => {
            " This is the view of one node. If these masters do run, repair the network instead: a takeover would give \
             their slots two masters."
        }
        false => "",
    };
    let words = |it: DeadEnd| {
        let DeadEnd { problem, remedy } = it;
        format!("This cluster cannot recover by itself. {problem}. {remedy}.{rejoin}{doubt}")
    };
    dead_ends_of(nodes).into_iter().map(words).collect()
}

/// The way out if several nodes are known by an address that only their own host can reach.
pub(super) fn unreachable_addresses(text: &str) -> Option<&'static str> {
    let nodes = super::lists::printed_nodes(text).ok()?;
    let addresses = nodes.iter().filter_map(|node| node.address.ip);
    let (own, others): (Vec<IpAddr>, Vec<IpAddr>) = addresses.partition(IpAddr::is_loopback);
    (own.len() > 1 && !others.is_empty()).then_some(
        "some nodes are known as 127.0.0.1, which other hosts cannot reach, because CLUSTER MEET was sent to \
         127.0.0.1. Send it again with the real addresses, and import the list when all nodes are in it",
    )
}

fn dead_ends_of(nodes: &[NamedNode]) -> Vec<DeadEnd> {
    let index = |name: &String| nodes.iter().position(|it| it.name == *name);
    let infos: Vec<NodeInfo> = (nodes.iter())
        .map(|named| NodeInfo {
            replica_of: (named.master.as_ref()).and_then(index).map(|it| it as u16),
            slots: slots(named),
            ..NodeInfo::new(&named.name, named.node.id)
        })
        .collect();
    let lost = nodes
        .iter()
        .filter(|named| named.is_lost && named.owns_slots());
    let silent: Vec<SilentMaster> = lost
        .map(|named| SilentMaster {
            id: named.node.id,
            slots: slots(named),
            has_moved: false,
        })
        .collect();
    let voters = nodes.iter().filter(|named| named.owns_slots()).count() as u16;
    let state = |named: &NamedNode| NodeState {
        id: named.node.id,
        replica_of: named.node.replica_of,
        in_sync: true,
        unfinished_copies: 0,
        may_stand: false,
        lacks: None,
        was_forgotten: false,
        importing: Vec::new(),
        misplaced: Vec::new(),
        slots: slots(named),
        state_ok: true,
        knows: nodes.len() as u16,
        voters,
        silent: silent.clone(),
    };
    let nodes = nodes.iter().map(|named| match named.is_lost {
        false => Some(state(named)),
        true => has_new_id(named).then(|| stranger(named.node.id)),
    });
    let state = ClusterState {
        nodes: nodes.collect(),
    };
    let mut found = dead_ends(&state, &infos);
    let owned: SlotSet = infos.iter().flat_map(|info| &info.slots).collect();
    let mut missing = SlotSet::from(SlotRange {
        first: 0,
        last: SLOT_COUNT as u16 - 1,
    });
    missing.remove_all(&owned);
    found.extend(unowned(&missing.ranges()));
    found
}

fn slots(named: &NamedNode) -> Vec<SlotRange> {
    match named.owns_slots() {
        true => named.node.slots.ranges(),
        false => Vec::new(),
    }
}

/// Another node answers at its address, so it came back without its `nodes.conf`.
pub(super) fn has_new_id(named: &NamedNode) -> bool {
    named.node.flags.contains(NodeFlags::NOADDR)
}

/// The node that runs in the place of this one.
fn stranger(old: NodeId) -> NodeState {
    NodeState {
        id: NodeId(old.0.map(|byte| !byte)),
        replica_of: None,
        in_sync: false,
        unfinished_copies: 0,
        may_stand: false,
        lacks: None,
        was_forgotten: false,
        importing: Vec::new(),
        misplaced: Vec::new(),
        slots: Vec::new(),
        state_ok: false,
        knows: 1,
        voters: 0,
        silent: Vec::new(),
    }
}
