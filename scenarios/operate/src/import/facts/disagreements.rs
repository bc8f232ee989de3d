//! Compares the lists of nodes that run. Each node knows itself best, so a list that says otherwise is wrong or cut off.

use indexmap::IndexMap;
use redrill_node::{NodeFlags, NodeId, SavedNode, SlotSet};

use super::imported::NamedNode;
use super::real_cluster::RealCluster;
use crate::import::read::merged::View;
use crate::import::read::node_line::SILENT;

/// What is wrong with the line of a running node in the list of another one.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Mistake {
    Unreachable,
    /// The node answers again, but a FAIL mark on a master with slots lasts for two node-timeouts.
    StillMarked,
    Unknown,
    /// The line lacks slots that the node claims.
    Slots,
    Role,
    /// The link is down, and the node is not suspected yet.
    Disconnected,
}

/// The list of a node.
struct Testimony<'a> {
    node: usize,
    /// Its line in its own list.
    own: &'a SavedNode,
    view: &'a View,
}

/// All `observers` make the same mistake about all `subjects`. A mistake about slots has one subject.
pub(crate) struct Disagreement {
    pub(crate) mistake: Mistake,
    pub(crate) subjects: Vec<usize>,
    /// All nodes, if `is_unanimous`.
    pub(crate) observers: Vec<usize>,
    /// Whether each subject is the only node that does not make the mistake about it.
    pub(crate) is_unanimous: bool,
    /// Those of [`Mistake::Slots`].
    pub(crate) slots: SlotSet,
}

pub(crate) fn find(nodes: &[NamedNode], known: &RealCluster) -> Vec<Disagreement> {
    let witnesses: Vec<_> = nodes
        .iter()
        .enumerate()
        .filter_map(|(node, named)| Testimony::new(node, named.node.id, known))
        .collect();
    let mut found = IndexMap::new();
    for subject in &witnesses {
        let mut by_mistake: IndexMap<Mistake, (Vec<usize>, SlotSet)> = IndexMap::new();
        for (observer, witness) in witnesses.iter().enumerate() {
            let line = witness.view.line(subject.own.id);
            if let Some((mistake, missing)) = compare(subject.own, line) {
                let (observers, slots) = by_mistake.entry(mistake).or_default();
                observers.push(observer);
                slots.insert_all(&missing);
            }
        }
        for (mistake, (mut observers, slots)) in by_mistake {
            let is_unanimous = observers.len() + 1 == witnesses.len();
            if is_unanimous {
                observers = (0..witnesses.len()).collect();
            }
            let alone = (mistake == Mistake::Slots).then_some(subject.own.id);
            let same = found.entry((mistake, alone, observers.clone()));
            let disagreement = same.or_insert_with(|| Disagreement {
                mistake,
                subjects: Vec::new(),
                is_unanimous,
                observers: observers
                    .iter()
                    .map(|index| witnesses[*index].node)
                    .collect(),
                slots,
            });
            disagreement.subjects.push(subject.node);
        }
    }
    found.into_values().collect()
}

/// The slots of a node that this line for it lacks.
pub(super) fn missing_slots(own: &SavedNode, line: &SavedNode) -> SlotSet {
    let mut missing = SlotSet::new();
    if line.slots != own.slots {
        missing.insert_all(&own.slots);
        missing.remove_all(&line.slots);
    }
    missing
}

fn compare(own: &SavedNode, line: Option<&SavedNode>) -> Option<(Mistake, SlotSet)> {
    let Some(line) = line else {
        return Some((Mistake::Unknown, SlotSet::new()));
    };
    let missing = missing_slots(own, line);
    let has_answered = line.link_up && line.ping_sent_ms == 0 && line.pong_received_ms > 0;
    let mistake = if line.flags.contains(NodeFlags::FAIL) && has_answered && !line.slots.is_empty()
    {
        Mistake::StillMarked
    } else if line.flags.intersects(SILENT) {
        Mistake::Unreachable
    } else if !missing.is_empty() {
        Mistake::Slots
    } else if line.replica_of != own.replica_of {
        Mistake::Role
    } else {
        (!line.link_up && !line.flags.contains(NodeFlags::MYSELF))
            .then_some(Mistake::Disconnected)?
    };
    Some((mistake, missing))
}

impl<'a> Testimony<'a> {
    fn new(node: usize, id: NodeId, known: &'a RealCluster) -> Option<Self> {
        let view = known.view_of(id)?;
        Some(Self {
            node,
            own: view.line(id)?,
            view,
        })
    }
}

impl Disagreement {
    /// Whether no node reaches any other one.
    pub(crate) fn isolates_all(&self) -> bool {
        self.mistake == Mistake::Unreachable
            && self.is_unanimous
            && self.subjects.len() == self.observers.len()
    }
}
