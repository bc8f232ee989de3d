//! Compares the lists of nodes that run. Each node knows itself best, so a list that says otherwise is wrong or cut off.

use std::collections::BTreeMap;

use indexmap::IndexMap;
use redrill_node::{NodeFlags, NodeId, SavedNode, SlotSet};

use super::imported::NamedNode;
use super::real_cluster::RealCluster;
use crate::import::read::node_line::SILENT;

/// What is wrong with the line of a running node in the list of another one.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Mistake {
    Unreachable,
    Unknown,
    /// The line lacks slots that the node claims.
    Slots,
    Role,
    /// The link is down, and the node is not suspected yet.
    Disconnected,
}

/// A node that has printed a list.
#[derive(Clone, Copy)]
pub(crate) struct Witness {
    /// Its index.
    pub(crate) node: usize,
    /// In a split brain, its own list gives it slots that it lacks in the drill.
    claims_slots: bool,
}

struct Testimony<'a> {
    witness: Witness,
    /// Its line in its own list.
    own: &'a SavedNode,
    list: &'a [SavedNode],
}

/// All `observers` make the same mistake about all `subjects`. A mistake about slots has one subject.
pub(crate) struct Disagreement {
    pub(crate) mistake: Mistake,
    pub(crate) subjects: Vec<Witness>,
    /// All nodes, if `is_unanimous`.
    pub(crate) observers: Vec<Witness>,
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
    let tables: Vec<BTreeMap<_, _>> = witnesses
        .iter()
        .map(|witness| witness.list.iter().map(|line| (line.id, line)).collect())
        .collect();
    let mut found = IndexMap::new();
    for subject in &witnesses {
        let mut by_mistake: IndexMap<Mistake, (Vec<usize>, SlotSet)> = IndexMap::new();
        for (observer, table) in tables.iter().enumerate() {
            let line = table.get(&subject.own.id).copied();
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
                    .map(|index| witnesses[*index].witness)
                    .collect(),
                slots,
            });
            disagreement.subjects.push(subject.witness);
        }
    }
    found.into_values().collect()
}

fn compare(own: &SavedNode, line: Option<&SavedNode>) -> Option<(Mistake, SlotSet)> {
    let Some(line) = line else {
        return Some((Mistake::Unknown, SlotSet::new()));
    };
    let mut missing = SlotSet::new();
    if line.slots != own.slots {
        missing.insert_all(&own.slots);
        missing.remove_all(&line.slots);
    }
    let mistake = if line.flags.intersects(SILENT) {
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
        let view = known
            .views
            .iter()
            .find(|view| view.observer() == Some(id))?;
        let own = view.nodes.iter().find(|line| line.id == id)?;
        let claims_slots = own.replica_of.is_none() && !own.slots.is_empty();
        Some(Self {
            witness: Witness { node, claims_slots },
            own,
            list: &view.nodes,
        })
    }
}

impl Disagreement {
    /// Whether a master does not find the owner of some slots, and so refuses clients or sends them elsewhere.
    pub(crate) fn stops_clients(&self) -> bool {
        let misses = |subject: &Witness| {
            let mut others = self
                .observers
                .iter()
                .filter(|other| other.node != subject.node);
            subject.claims_slots && (self.is_unanimous || others.any(|other| other.claims_slots))
        };
        !matches!(self.mistake, Mistake::Role | Mistake::Disconnected)
            && self.subjects.iter().any(misses)
    }

    /// Whether no node reaches any other one.
    pub(crate) fn isolates_all(&self) -> bool {
        self.mistake == Mistake::Unreachable
            && self.is_unanimous
            && self.subjects.len() == self.observers.len()
    }
}
