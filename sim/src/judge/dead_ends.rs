//! When a cluster cannot recover by itself, and what an operator must do then.
//!
//! Each dead end is a condition on the real state of the nodes. A cluster that is down without one of them only needs
//! time, or its network.

use std::collections::{BTreeMap, BTreeSet};

use redrill_node::{NodeId, SlotRange, SlotSet};

use crate::judge::checkers::describe_slots;
use crate::judge::cluster_state::{Obstacle, State};
use crate::log::state::{ClusterState, NodeState, Shortage};
use crate::log::trace::NodeInfo;
use crate::scenario::words::list;

/// A replica that has begun this many copies without an end cannot copy the data. More are not counted.
pub const MANY_COPIES: u16 = 3;

/// Why slots stay without a master, or a master without its replica.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct DeadEnd {
    /// A sentence without its full stop.
    pub problem: String,
    /// What an operator can do and redrill cannot try, as a sentence without its full stop. It is empty if commands may
    /// help: these come from a run that has tried them.
    pub remedy: String,
}

impl DeadEnd {
    const fn new(problem: String) -> Self {
        let remedy = String::new();
        Self { problem, remedy }
    }
}

/// The dead ends of a cluster, which had these nodes and slots at the start.
#[must_use]
pub fn dead_ends(state: &ClusterState, nodes: &[NodeInfo]) -> Vec<DeadEnd> {
    let mut found = unavoidable(state, nodes);
    if found.is_empty() && !unserved(state, nodes).is_empty() {
        found = open_slots(state, nodes);
    }
    let situation = Situation { state, nodes };
    found.extend(refusing(state).map(|(node, _, lacks)| shortage(&situation.name_of(node), lacks)));
    found.extend(refused_replicas(state).map(|(replica, master)| {
        let [replica, master] = [replica, master].map(|it| situation.name_of(it));
        DeadEnd::new(format!(
            "{replica} cannot replicate {master}, which refuses its password (masterauth)"
        ))
    }));
    let wrong = state
        .running()
        .filter(|it| it.1.has_wrong_address && !it.1.is_outside);
    found.extend(wrong_addresses(
        &wrong.map(|it| situation.name_of(it.0)).collect(),
    ));
    found
}

/// A node does not notice that its address has changed, and `cluster-announce-ip` may be stale.
fn wrong_addresses(nodes: &BTreeSet<String>) -> Option<DeadEnd> {
    let what = match nodes.len() {
        0 => return None,
        1 => "announces an address that does not lead to it",
        _ => "announce addresses that do not lead to them",
    };
    Some(DeadEnd {
        problem: format!("{} {what}", names(nodes)),
        remedy:
            "Set cluster-announce-ip to the present address at each start (redrill cannot try that)"
                .into(),
    })
}

/// The replicas that a running master does not let in, each with that master.
#[doc(hidden)]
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

/// A master that refuses writes.
#[must_use]
pub fn shortage(master: &str, lacks: Shortage) -> DeadEnd {
    let why = match lacks {
        Shortage::Memory => "it uses more than maxmemory".to_owned(),
        Shortage::EndOfScript => "it is busy with a script".to_owned(),
        Shortage::Replicas(needed) => {
            format!("min-replicas-to-write is {needed} and it has fewer replicas")
        }
    };
    DeadEnd::new(format!("{master} refuses writes, because {why}"))
}

/// Completes "The master does not run, and".
#[doc(hidden)]
pub fn no_takeover(obstacle: &Obstacle, name: impl Fn(usize) -> String) -> String {
    match obstacle {
        Obstacle::NoQuorum(quorum) => format!(
            "a replica needs the votes of {} of the {} masters",
            quorum.needed(),
            quorum.voters
        ),
        Obstacle::VotesRefused => "the other masters do not vote for its replicas".to_owned(),
        Obstacle::NoReplica => "no replica of it is left".to_owned(),
        // Their files may be the best copy.
        Obstacle::ReplicasLost => "no replica of it runs".to_owned(),
        Obstacle::ReplicasUnfit(replicas) => {
            let verb = if replicas.len() == 1 { "does" } else { "do" };
            let replicas = replicas.iter().map(|(replica, _)| name(*replica));
            format!("{} {verb} not take over", names(&replicas.collect()))
        }
    }
}

/// A node whose process ends with this error whenever it is started.
#[must_use]
pub fn cannot_start(node: &str, error: &str) -> DeadEnd {
    DeadEnd {
        problem: format!(
            "{node} ends at every start: {}",
            error.trim_end_matches('.')
        ),
        remedy: "Repair or remove the file, or start the version that wrote it (redrill cannot try that)".into(),
    }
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
fn open_slots(state: &ClusterState, nodes: &[NodeInfo]) -> Vec<DeadEnd> {
    let waits = |node: &NodeState| !node.state_ok && !node.importing.is_empty();
    let waiting = state.running().filter(|(_, node)| waits(node));
    let ends = waiting.map(|(number, node)| {
        DeadEnd::new(format!(
            "{} still imports {} from a master that was replaced",
            nodes
                .get(usize::from(number))
                .map_or("A node", |node| &node.name),
            describe_slots(&node.importing)
        ))
    });
    ends.collect()
}

/// The dead ends that no server can avoid.
fn unavoidable(state: &ClusterState, nodes: &[NodeInfo]) -> Vec<DeadEnd> {
    let unserved = unserved(state, nodes);
    if unserved.is_empty() {
        return Vec::new();
    }
    let situation = Situation { state, nodes };
    let moved = situation.moved();
    if !moved.is_empty() {
        return vec![DeadEnd::new(format!(
            "The others know only the old {} of {}",
            if moved.len() == 1 {
                "address"
            } else {
                "addresses"
            },
            names(&moved)
        ))];
    }
    if state.running().next().is_none() {
        return vec![DeadEnd::new("No node runs".to_owned())];
    }
    if all_are_alone(state, nodes) {
        return vec![DeadEnd {
            problem: "No node knows another one: all lost their files".into(),
            remedy: "Start them with the old nodes.conf and data, from a backup, or create the cluster again (redrill cannot try that)".into(),
        }];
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
    found.extend(self::unowned(&unowned.ranges()));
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

/// Slots that belong to no node.
#[must_use]
pub fn unowned(slots: &[SlotRange]) -> Option<DeadEnd> {
    (!slots.is_empty()).then(|| DeadEnd::new(format!("No node owns {}", describe_slots(slots))))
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
    /// The masters that run at an address that some other node does not know.
    fn moved(&self) -> BTreeSet<String> {
        let silent = self.state.running().flat_map(|(_, node)| &node.silent);
        let moved = silent.filter(|it| it.has_moved);
        moved.map(|it| self.name(it.id)).collect()
    }

    fn of_lost_masters(&self, lost: &BTreeMap<NodeId, &[SlotRange]>) -> Vec<DeadEnd> {
        let state = State::of_run(self.state);
        let mut found = Vec::new();
        for (id, master) in lost.keys().zip(state.lost_owners()) {
            let Ok(Err(obstacle)) = state.takeover(master) else {
                continue;
            };
            let why = no_takeover(&obstacle, |node| self.name_of(node as u16));
            if matches!(obstacle, Obstacle::NoQuorum(_)) {
                return vec![DeadEnd::new(format!(
                    "{}, and {why}",
                    self.fate(lost.keys())
                ))];
            }
            if self.is_replaced_source(lost[id]) {
                found.extend(open_slots(self.state, self.nodes));
                continue;
            }
            let fate = self.fate(std::iter::once(id));
            found.push(DeadEnd::new(format!("{fate}, and {why}")));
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

    /// What happened to masters that are lost: `m1 and m2 lost their files`.
    fn fate<'i>(&self, ids: impl Iterator<Item = &'i NodeId>) -> String {
        let (emptied, dead): (Vec<NodeId>, Vec<NodeId>) = ids.partition(|id| self.lost_files(**id));
        let clause = |ids: Vec<NodeId>, of_one: &str, of_several: &str| {
            let all: BTreeSet<String> = ids.into_iter().map(|id| self.name(id)).collect();
            let what = if all.len() == 1 { of_one } else { of_several };
            (!all.is_empty()).then(|| format!("{} {what}", names(&all)))
        };
        let clauses = [
            clause(emptied, "lost its files", "lost their files"),
            clause(dead, "does not run", "do not run"),
        ];
        Vec::from_iter(clauses.into_iter().flatten()).join(", ")
    }

    /// Whether this master runs again, but as a new node.
    fn lost_files(&self, id: NodeId) -> bool {
        let node = self.nodes.iter().position(|node| node.id == id);
        node.is_some_and(|node| self.state.nodes[node].is_some())
    }

    /// The name of the node that has this id, or had it at the start.
    fn name(&self, id: NodeId) -> String {
        let at_start = || self.nodes.iter().position(|node| node.id == id);
        let node = (self.state.find(id)).or_else(|| at_start().map(|node| node as u16));
        node.map_or_else(|| id.to_string()[..8].to_owned(), |node| self.name_of(node))
    }

    fn name_of(&self, node: u16) -> String {
        let info = self.nodes.get(usize::from(node));
        info.map_or_else(String::new, |info| info.name.clone())
    }
}

fn names(all: &BTreeSet<String>) -> String {
    list(&Vec::from_iter(all))
}
