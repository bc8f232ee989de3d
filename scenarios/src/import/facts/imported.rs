//! The nodes of a real cluster, with all that the evidence says about each.

use redrill_node::{NodeFlags, NodeId, SavedNode, SlotSet};

use super::names::{self, assign_addresses, names, order};
use super::real_cluster::RealCluster;
use super::{conditions, former_masters, lost_nodes, orphans, unowned_slots, zones};
use crate::diagnosis::outage;
use crate::drill::Condition;
use crate::drill::node_patterns::ZoneRule;
use crate::import::read::error::ImportError;
use crate::import::write::notes;

/// A real cluster with the names, zones and addresses that its nodes have in the drill.
pub(crate) struct Imported<'a> {
    pub(crate) known: &'a RealCluster,
    pub(crate) nodes: Vec<NamedNode>,
    pub(crate) zones: Vec<String>,
    pub(crate) notes: Vec<String>,
    /// Why slots have no master.
    pub(crate) problems: Vec<crate::diagnosis::problems::Problem>,
    /// See [`orphans::Families::presumed`].
    pub(crate) presumed: SlotSet,
}

pub(crate) struct NamedNode {
    pub(crate) name: String,
    pub(crate) node: SavedNode,
    pub(crate) master: Option<String>,
    pub(crate) zone: String,
    /// Whether we take it for down, see [`lost_nodes::mark_lost`].
    pub(crate) is_lost: bool,
    pub(crate) condition: Option<Condition>,
    pub(crate) importing: SlotSet,
    pub(crate) lacks_address: bool,
    pub(crate) lacks_id: bool,
    /// Whether `master` is only assumed, see [`former_masters`].
    pub(crate) lacks_shard: bool,
    pub(crate) is_pod: bool,
    /// The replica that it follows instead of `master`.
    pub(crate) follows: Option<NodeId>,
    /// Whether we added it as a placeholder for the missing master of some replicas.
    pub(crate) is_added: bool,
}

impl<'a> Imported<'a> {
    pub(crate) fn new(known: &'a RealCluster, rules: &[ZoneRule]) -> Result<Self, ImportError> {
        let families = orphans::Families::of(known)?;
        let mut kept = families.nodes;
        if kept.is_empty() {
            return Err(ImportError::NoNodes);
        }
        let former = former_masters::find(&known.nodes);
        former_masters::demote(&former, &mut kept);
        let names = names(&kept);
        let mut nodes: Vec<NamedNode> = (kept.into_iter())
            .map(|node| NamedNode {
                name: names.get(&node.id).cloned().unwrap_or_default(),
                master: node
                    .replica_of
                    .and_then(|master| names.get(&master).cloned()),
                zone: known.zone_of(node.id).unwrap_or_default().to_owned(),
                is_lost: false,
                condition: None,
                importing: SlotSet::new(),
                lacks_address: node.address.ip.is_none(),
                lacks_id: known.has_invented(node.id) || families.added.contains(&node.id),
                follows: families.chained.get(&node.id).copied(),
                is_added: families.added.contains(&node.id),
                lacks_shard: former
                    .iter()
                    .any(|former| former.node.id == node.id && former.is_assumed),
                is_pod: false,
                node,
            })
            .collect();
        nodes.sort_by_key(|named| (named.master.is_some(), order(&named.name)));
        names::name_after_pods(&mut nodes, known);
        let zones = zones::assign(&mut nodes, rules)?;
        lost_nodes::mark_lost(&mut nodes, known);
        conditions::mark_conditions(&mut nodes, known);
        let problems = crate::diagnosis::problems::diagnose(&nodes, known, &families.presumed);
        let mut notes =
            Vec::from_iter((!problems.is_empty()).then(|| outage::paragraph(&problems)));
        notes.extend(
            known
                .in_pods
                .iter()
                .flat_map(|it| it.deployed.notes.clone()),
        );
        notes.extend(notes::of_nodes(&nodes));
        notes.extend(notes::of_zone_setting(known).filter(|_| zones.len() == 1));
        assign_addresses(&mut nodes);
        Ok(Self {
            known,
            nodes,
            zones,
            notes,
            problems,
            presumed: families.presumed,
        })
    }

    pub(crate) fn find(&self, id: NodeId) -> Option<&NamedNode> {
        self.nodes.iter().find(|named| named.node.id == id)
    }

    /// Those that have none in the drill either.
    pub(crate) fn unowned_slots(&self) -> SlotSet {
        unowned_slots::slots(self.nodes.iter().map(|named| &named.node))
    }

    /// The master that the drill kills: the first one with a replica that can replace it. Without
    /// one, it is the first master.
    pub(crate) fn victim(&self) -> &NamedNode {
        let is_replaceable = |named: &&NamedNode| named.owns_slots() && self.has_successor(named);
        (self.nodes.iter().find(is_replaceable)).unwrap_or(&self.nodes[0])
    }

    pub(crate) fn has_lost_master(&self) -> bool {
        self.lost_masters().next().is_some()
    }

    pub(crate) fn lost_masters(&self) -> impl Iterator<Item = &NamedNode> {
        self.nodes
            .iter()
            .filter(|named| named.owns_slots() && named.is_lost)
    }

    pub(crate) fn has_successor(&self, master: &NamedNode) -> bool {
        (self.nodes.iter()).any(|named| {
            named.master.as_ref() == Some(&master.name)
                && named.condition.is_none()
                && !named.node.flags.contains(NodeFlags::NOFAILOVER)
        })
    }
}

impl NamedNode {
    pub(crate) fn has(&self, flag: NodeFlags) -> bool {
        self.node.flags.contains(flag)
    }

    pub(crate) fn owns_slots(&self) -> bool {
        self.master.is_none() && !self.node.slots.is_empty()
    }
}
