//! When a cluster cannot recover by itself, and what an operator must do then.
//!
//! Each dead end is a condition on the real state of the nodes. A cluster that is down without one of them only needs
//! time, or its network.

mod words;

use std::collections::{BTreeMap, BTreeSet};

use redrill_node::{NodeId, SlotRange, SlotSet};

pub use self::words::no_takeover;
pub use self::words::{Problem, cannot_start, unowned};
use crate::judge::cluster_state::{Obstacle, State};
use crate::log::state::{ClusterState, NodeState, Shortage};
use crate::log::trace::{NodeInfo, NodeNumber};

/// A replica that has begun this many copies without an end cannot copy the data. More are not counted.
pub const MANY_COPIES: u16 = 3;

/// A dead end, without words.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Cause {
    /// These masters run at an address that some other node does not know.
    OldAddresses(BTreeSet<Who>),
    NoNodeRuns,
    /// All nodes have lost their `nodes.conf`.
    AllAlone,
    NoTakeover {
        masters: Vec<LostMaster>,
        obstacle: Obstacle,
    },
    Unowned(Vec<SlotRange>),
    /// It waits for slots whose source was replaced.
    OpenImport {
        master: NodeNumber,
        slots: Vec<SlotRange>,
    },
    RefusesWrites {
        master: NodeNumber,
        lacks: Shortage,
    },
    WrongPassword {
        replica: NodeNumber,
        master: NodeNumber,
    },
    /// A node does not notice that its address has changed, and `cluster-announce-ip` may be stale.
    WrongAddresses(Vec<NodeNumber>),
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Who {
    Node(NodeNumber),
    /// An id that a node has got and lost during the run.
    Stranger(NodeId),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct LostMaster {
    who: Who,
    /// Whether it runs again, but as a new node.
    has_lost_files: bool,
}

/// The dead ends of a cluster, which had these nodes and slots at the start.
#[must_use]
pub fn dead_ends(state: &ClusterState, nodes: &[NodeInfo]) -> Vec<Problem> {
    let causes = causes(state, nodes);
    causes
        .iter()
        .map(|cause| Problem::of(cause, nodes))
        .collect()
}

fn causes(state: &ClusterState, nodes: &[NodeInfo]) -> Vec<Cause> {
    let mut found = unavoidable(state, nodes);
    if found.is_empty() && !unserved(state, nodes).is_empty() {
        found = open_slots(state);
    }
    found.extend(refusing(state).map(|(master, _, lacks)| Cause::RefusesWrites { master, lacks }));
    found.extend(
        refused_replicas(state).map(|(replica, master)| Cause::WrongPassword { replica, master }),
    );
    let wrong = state
        .running()
        .filter(|(_, node)| node.has_wrong_address && !node.is_outside);
    let wrong: Vec<NodeNumber> = wrong.map(|(number, _)| number).collect();
    if !wrong.is_empty() {
        found.push(Cause::WrongAddresses(wrong));
    }
    found
}

/// The replicas that a running master does not let in, each with that master.
pub fn refused_replicas(state: &ClusterState) -> impl Iterator<Item = (u16, u16)> {
    let refused = state.running().filter(|(_, node)| node.is_refused);
    refused.filter_map(|(replica, node)| Some((replica, state.find(node.replica_of?)?)))
}

/// The masters that refuse writes, and will not stop by themselves. A replica that runs only needs time.
fn refusing(state: &ClusterState) -> impl Iterator<Item = (u16, &NodeState, Shortage)> {
    state.running().filter_map(|(number, node)| {
        let lacks = node.lacks.filter(|_| !node.slots.is_empty())?;
        let can_help = |it: &NodeState| it.replica_of == Some(node.id) && !cannot_copy(it);
        let replicas = state.running().filter(|(_, it)| can_help(it)).count();
        let ends = matches!(lacks, Shortage::Replicas(needed) if replicas >= needed.into());
        (!ends).then_some((number, node, lacks))
    })
}

/// The slots that are [`unserved`], or whose master refuses writes until an operator helps.
#[must_use]
pub fn unwritable(state: &ClusterState, nodes: &[NodeInfo]) -> Vec<SlotRange> {
    let unserved = unserved(state, nodes);
    // A master that is cut off serves no slot, and may have a successor that takes writes.
    let serving = refusing(state).filter(|(_, node, _)| node.state_ok);
    let refused = serving.flat_map(|(_, node, _)| &node.slots);
    unserved.iter().chain(refused).collect::<SlotSet>().ranges()
}

/// Masters that wait for slots whose source was replaced. Servers could find the new source, so a judge does not accept
/// this.
fn open_slots(state: &ClusterState) -> Vec<Cause> {
    let waits = |node: &NodeState| !node.state_ok && !node.importing.is_empty();
    let waiting = state.running().filter(|(_, node)| waits(node));
    let causes = waiting.map(|(master, node)| Cause::OpenImport {
        master,
        slots: node.importing.clone(),
    });
    causes.collect()
}

/// The dead ends that no server can avoid.
fn unavoidable(state: &ClusterState, nodes: &[NodeInfo]) -> Vec<Cause> {
    let unserved = unserved(state, nodes);
    if unserved.is_empty() {
        return Vec::new();
    }
    let situation = Situation { state, nodes };
    let moved = situation.moved();
    if !moved.is_empty() {
        return vec![Cause::OldAddresses(moved)];
    }
    if state.running().next().is_none() {
        return vec![Cause::NoNodeRuns];
    }
    if all_are_alone(state, nodes) {
        return vec![Cause::AllAlone];
    }
    let lost = state.lost_masters();
    let mut found = situation.of_lost_masters(&lost);
    let claimed: SlotSet = (state.running())
        .flat_map(|(_, node)| &node.slots)
        .chain(lost.values().copied().flatten())
        .collect();
    let mut unowned: SlotSet = unserved.iter().collect();
    unowned.remove_all(&claimed);
    // If nodes disagree, a claim can still settle it.
    let disputed: SlotSet = state
        .running()
        .flat_map(|(_, node)| &node.misplaced)
        .collect();
    unowned.remove_all(&disputed);
    if !unowned.is_empty() {
        found.push(Cause::Unowned(unowned.ranges()));
    }
    found
}

/// Whether the cluster cannot become healthy without an operator: it has a dead end, a replica cannot copy the data of
/// its master, or its master is gone and has no slots to take over.
#[must_use]
pub fn needs_operator(state: &ClusterState, nodes: &[NodeInfo]) -> bool {
    let is_orphan = |node: &NodeState| {
        let master = node.silent.iter().find(|it| Some(it.id) == node.replica_of);
        master.is_some_and(|it| it.slots.is_empty() && state.find(it.id).is_none())
    };
    let mut running = state.running();
    running.any(|(_, node)| {
        cannot_copy(node) || is_orphan(node) || node.was_forgotten || node.has_wrong_address
    }) || all_are_alone(state, nodes)
        || !unavoidable(state, nodes).is_empty()
}

const fn cannot_copy(replica: &NodeState) -> bool {
    replica.unfinished_copies >= MANY_COPIES || replica.is_refused
}

/// Whether the nodes had peers at the start. Spare nodes do not count.
#[must_use]
pub fn had_peers(nodes: &[NodeInfo]) -> bool {
    nodes.iter().filter(|it| !it.is_spare).count() > 1
}

fn all_are_alone(state: &ClusterState, nodes: &[NodeInfo]) -> bool {
    had_peers(nodes) && state.running().all(|(_, node)| node.knows == 1)
}

/// The slots that had an owner at the start, and now have no master that serves them.
#[must_use]
pub fn unserved(state: &ClusterState, nodes: &[NodeInfo]) -> Vec<SlotRange> {
    let mut slots: SlotSet = nodes.iter().flat_map(|node| &node.slots).collect();
    let serving = |node: &NodeState| node.state_ok && node.replica_of.is_none();
    let served = state.running().filter(|(_, node)| serving(node));
    let served: SlotSet = served.flat_map(|(_, node)| &node.slots).collect();
    slots.remove_all(&served);
    slots.ranges()
}

struct Situation<'a> {
    state: &'a ClusterState,
    nodes: &'a [NodeInfo],
}

impl Situation<'_> {
    fn moved(&self) -> BTreeSet<Who> {
        let silent = self.state.running().flat_map(|(_, node)| &node.silent);
        let moved = silent.filter(|it| it.has_moved);
        moved.map(|master| self.who(master.id)).collect()
    }

    fn of_lost_masters(&self, lost: &BTreeMap<NodeId, &[SlotRange]>) -> Vec<Cause> {
        let state = State::of_run(self.state);
        let mut found = Vec::new();
        for (id, master) in lost.keys().zip(state.lost_owners()) {
            let Ok(Err(obstacle)) = state.takeover(master) else {
                continue;
            };
            if matches!(obstacle, Obstacle::NoQuorum(_)) {
                let masters = lost.keys().map(|id| self.lost_master(*id)).collect();
                return vec![Cause::NoTakeover { masters, obstacle }];
            }
            if self.is_replaced_source(lost[id]) {
                found.extend(open_slots(self.state));
                continue;
            }
            let masters = vec![self.lost_master(*id)];
            found.push(Cause::NoTakeover { masters, obstacle });
        }
        found.dedup();
        found
    }

    /// Whether these slots of a lost master have a new owner, which the masters that import them ignore.
    fn is_replaced_source(&self, slots: &[SlotRange]) -> bool {
        let running = || self.state.running().map(|(_, node)| node);
        let owned: SlotSet = running().flat_map(|node| &node.slots).collect();
        let waiting = running().filter(|node| !node.state_ok);
        let open: SlotSet = waiting.flat_map(|node| &node.importing).collect();
        let mut slots = slots.iter().flat_map(|range| range.first..=range.last);
        slots.all(|slot| owned.contains(slot) && open.contains(slot))
    }

    fn lost_master(&self, id: NodeId) -> LostMaster {
        let host = self.nodes.iter().position(|node| node.id == id);
        LostMaster {
            who: self.who(id),
            has_lost_files: host.is_some_and(|host| self.state.nodes[host].is_some()),
        }
    }

    /// The node that has this id, or had it at the start.
    fn who(&self, id: NodeId) -> Who {
        let at_start = || self.nodes.iter().position(|node| node.id == id);
        let node = self
            .state
            .find(id)
            .or_else(|| Some(at_start()? as NodeNumber));
        node.map_or(Who::Stranger(id), Who::Node)
    }
}
