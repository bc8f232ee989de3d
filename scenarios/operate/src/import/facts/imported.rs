//! The nodes of a real cluster, with all that the evidence says about each.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use redrill_node::{NodeFlags, NodeId, SavedNode, SlotSet};
use redrill_reports::diagnostics::{Sentence, sentence};
use redrill_reports::rehearsal::PlacedNode;
use redrill_sim::judge::cluster_state::State;

use super::chosen_settings::hostname;
use super::copies::Shard;
use super::disagreements::{self, Disagreement};
use super::names::{self, assign_addresses, names, order};
use super::real_cluster::RealCluster;
use super::replicas::ReplicaData;
use super::settings::Fact;
use super::{conditions, former_masters, lost_nodes, orphans, state, unowned_slots, zones};
use crate::import::read::error::ImportError;
use crate::import::read::node_line;
use crate::import::read::settings::settings;
use redrill::drill::Condition;
use redrill::drill::node_patterns::ZoneRule;

pub(super) const NO_FAILOVER: &str = "cluster-replica-no-failover";

/// A real cluster with the names, zones and addresses that its nodes have in the drill.
pub(crate) struct Imported<'a> {
    pub(crate) known: &'a RealCluster,
    pub(crate) nodes: Vec<NamedNode>,
    /// It has the nodes in the same order.
    pub(crate) state: State,
    pub(crate) zones: Vec<String>,
    /// The settings of most nodes.
    pub(crate) common: BTreeMap<&'static str, Fact<'a>>,
    pub(crate) disagreements: Vec<Disagreement>,
    /// See [`orphans::Families::presumed`].
    pub(crate) presumed: SlotSet,
    pub(super) shards_at_stake: OnceLock<Vec<Shard>>,
}

pub(crate) struct NamedNode {
    pub(crate) name: String,
    pub(crate) node: SavedNode,
    pub(crate) master: Option<String>,
    pub(crate) zone: String,
    /// Whether we take it for down, see [`lost_nodes::mark_lost`].
    pub(crate) is_lost: bool,
    pub(crate) condition: Option<Condition>,
    /// Whether the drill cuts its cluster bus.
    pub(crate) is_cut_off: bool,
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
    /// Whether it runs, and no other node lists it.
    pub(crate) is_forgotten: bool,
    /// `None` for a master.
    pub(crate) data: Option<ReplicaData>,
}

impl<'a> Imported<'a> {
    pub(crate) fn new(known: &'a RealCluster, rules: &[ZoneRule]) -> Result<Self, ImportError> {
        let families = orphans::Families::of(known)?;
        let mut kept = families.nodes;
        if kept.is_empty() {
            return Err(ImportError::NoNodes);
        }
        let former = former_masters::find(known);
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
                is_cut_off: false,
                importing: SlotSet::new(),
                lacks_address: node.address.ip.is_none(),
                lacks_id: known.has_invented(node.id) || families.added.contains(&node.id),
                follows: families.chained.get(&node.id).copied(),
                is_added: families.added.contains(&node.id),
                lacks_shard: former
                    .iter()
                    .any(|former| former.node.id == node.id && former.is_assumed),
                is_pod: false,
                is_forgotten: false,
                data: None,
                node,
            })
            .collect();
        nodes.sort_by_key(|named| (named.master.is_some(), order(&named.name)));
        names::name_after_pods(&mut nodes, known);
        let zones = zones::assign(&mut nodes, rules)?;
        lost_nodes::mark_lost(&mut nodes, known);
        let disagreements = disagreements::find(&nodes, known);
        conditions::mark_replicas(&mut nodes, known, &disagreements);
        let common = settings().map(|name| (name, known.running(name))).collect();
        let state = state::Evidence {
            known,
            nodes: &nodes,
            common: &common,
        }
        .state();
        conditions::mark_conditions(&mut nodes, known, &state);
        assign_addresses(&mut nodes);
        Ok(Self {
            known,
            nodes,
            state,
            zones,
            common,
            disagreements,
            presumed: families.presumed,
            shards_at_stake: OnceLock::new(),
        })
    }

    pub(crate) fn find(&self, id: NodeId) -> Option<&NamedNode> {
        self.nodes.iter().find(|named| named.node.id == id)
    }

    /// Those that have none in the drill either.
    pub(crate) fn unowned_slots(&self) -> SlotSet {
        unowned_slots::slots(self.nodes.iter().map(|named| &named.node))
    }

    /// Whether it is a master at whose address another node answers. It has moved, or has lost its `nodes.conf`.
    pub(crate) fn is_displaced(&self, node: usize) -> bool {
        self.nodes
            .get(node)
            .is_some_and(|named| named.condition == Some(Condition::Replaced))
    }

    /// By its role in the list.
    pub(crate) fn is_master(&self, name: &str) -> bool {
        let mut all = self.nodes.iter();
        all.any(|named| named.name == name && named.master.is_none())
    }

    /// Whether it runs, and is known to write an append-only file.
    pub(crate) fn appends(&self, node: usize) -> bool {
        let answers = self.known.answers.get(&self.nodes[node].node.id);
        answers.is_some_and(|answers| answers.appends())
    }

    pub(crate) fn has_lost_master(&self) -> bool {
        self.lost_masters().next().is_some()
    }

    pub(crate) fn lost_masters(&self) -> impl Iterator<Item = &NamedNode> {
        self.nodes
            .iter()
            .filter(|named| named.owns_slots() && named.is_lost)
    }

    /// `None` if no node is meant.
    pub(crate) fn names_if(&self, is_meant: impl Fn(&NamedNode) -> bool) -> Option<Vec<&str>> {
        let meant = self.nodes.iter().filter(|named| is_meant(named));
        let names: Vec<_> = meant.map(|named| named.name.as_str()).collect();
        (!names.is_empty()).then_some(names)
    }

    pub(crate) fn names(&self, nodes: impl IntoIterator<Item = usize>) -> Vec<&str> {
        nodes.into_iter().map(|node| self.any_name(node)).collect()
    }

    /// For the picture of the cluster.
    pub(crate) fn placed(&self) -> Vec<PlacedNode> {
        let owners: Vec<usize> = self.state.owners().collect();
        let placed = self.nodes.iter().map(|named| {
            let SavedNode { id, address, .. } = named.node;
            let master = named.node.replica_of.unwrap_or(id);
            let shard = owners
                .iter()
                .position(|owner| self.nodes[*owner].node.id == master);
            let host = self
                .known
                .in_pods
                .as_ref()
                .and_then(|pods| pods.pod(id)?.host.as_ref());
            let ip = address.ip.filter(|_| !named.lacks_address);
            let by_name = hostname(named).map(|name| format!("{name}:{}", address.port));
            let host = host
                .map(|host| host.name.clone())
                .or(ip.map(|ip| ip.to_string()));
            PlacedNode {
                name: named.name.clone(),
                zone: named.zone.clone(),
                host: host
                    .map(Sentence::from)
                    .or_else(|| Some(sentence!("of {}", Sentence::node(&named.name)))),
                address: by_name.or(ip.map(|_| node_line::address(&named.node))),
                shard: shard.map(|index| index + 1),
                is_master: named.master.is_none(),
                state: named.condition.map(|condition| condition.word().to_owned()),
            }
        });
        placed.collect()
    }
}

impl NamedNode {
    /// Whether it is a replica that no voter knows as one of its master.
    pub(crate) const fn is_outside_its_shard(&self) -> bool {
        self.follows.is_some() || self.is_forgotten
    }

    /// Its value of [`NO_FAILOVER`], if the list shows it. Only `CLUSTER NODES` always has the flag.
    pub(super) fn no_failover(&self, known: &RealCluster) -> Option<&'static str> {
        if self.has(NodeFlags::NOFAILOVER) {
            return Some("yes");
        }
        let has_told = known.observed_on(self.node.id, NO_FAILOVER) != Fact::Unknown;
        (!known.views.is_empty() && !has_told).then_some("no")
    }

    /// Whether both ports are in the range from which Kubernetes chooses NodePorts.
    pub(crate) fn has_node_ports(&self) -> bool {
        let ports = [self.node.address.port, self.node.address.bus_port];
        ports.iter().all(|it| (30_000..=32_767).contains(it)) && ports[0] != ports[1]
    }

    pub(crate) fn with_address(&self) -> Sentence {
        if self.lacks_address {
            Sentence::node(&self.name)
        } else {
            Sentence::node_at(&self.name, node_line::shown(&self.node))
        }
    }

    pub(crate) fn has(&self, flag: NodeFlags) -> bool {
        self.node.flags.contains(flag)
    }

    pub(crate) fn owns_slots(&self) -> bool {
        self.master.is_none() && !self.node.slots.is_empty()
    }
}
