//! Resolves selectors such as `master of slot 7` to nodes and clients, given the current roles.

use std::collections::BTreeSet;
use std::sync::Arc;

use redrill_node::{NodeId, Slot, SlotSet};

use super::status::Peer;
use super::world::World;
use crate::judge::cluster_state::Quorum;
use crate::log::trace::{ClientNumber, FaultTargets, NodeNumber};
use crate::machine::rng::{Stream, draw};
use crate::scenario::{Scenario, Selector};
use crate::sentence::Sentence;

/// A set of nodes and clients.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Selection {
    pub nodes: BTreeSet<NodeNumber>,
    pub clients: BTreeSet<ClientNumber>,
}

impl Selection {
    /// Converts the selection to what the event log records about a fault. `words` describes the
    /// fault, and `cut` lists the links that it cuts.
    pub(crate) fn to_fault_targets(&self, words: Sentence, cut: Vec<(u16, u16)>) -> FaultTargets {
        FaultTargets {
            nodes: self.nodes.iter().copied().collect(),
            clients: self.clients.iter().copied().collect(),
            words,
            cut: cut.into(),
        }
    }
}

/// The role of every node according to itself. A node that is not running keeps its last role.
#[derive(Clone, Debug)]
pub struct Roles {
    nodes: Vec<Role>,
    /// By node, its present host among those that the drill names.
    hosts: Vec<Option<usize>>,
}

#[derive(Clone, Debug)]
struct Role {
    id: NodeId,
    runs: bool,
    master: Option<NodeId>,
    config_epoch: u64,
    slots: Arc<SlotSet>,
}

impl Roles {
    /// The roles that the drill assigns.
    #[must_use]
    pub fn initial(scenario: &Scenario, ids: &[NodeId]) -> Self {
        let specs = &scenario.cluster.nodes;
        let nodes = specs.iter().zip(ids).map(|(spec, &id)| Role {
            id,
            runs: false,
            master: spec.replica_of.map(|master| ids[master]),
            config_epoch: spec.config_epoch,
            slots: Arc::new(spec.slots.iter().collect()),
        });
        Self {
            nodes: nodes.collect(),
            hosts: scenario.deployment.host_of.clone(),
        }
    }

    pub(crate) fn host(&self, node: NodeNumber) -> Option<usize> {
        *self.hosts.get(usize::from(node))?
    }

    /// Returns the host before.
    pub(crate) fn set_host(&mut self, node: NodeNumber, host: Option<usize>) -> Option<usize> {
        std::mem::replace(self.hosts.get_mut(usize::from(node))?, host)
    }

    pub(crate) fn on_host(&self, host: usize) -> Vec<NodeNumber> {
        let there = self.numbers().filter(|it| self.host(*it) == Some(host));
        there.collect()
    }

    /// Updates the role of a running node.
    pub fn observe(&mut self, node: NodeNumber, myself: Peer<'_>) {
        self.nodes[usize::from(node)] = Role {
            id: myself.id,
            runs: true,
            master: myself.master,
            config_epoch: myself.config_epoch,
            slots: Arc::clone(myself.slots),
        };
    }

    /// Remembers that a node is not running.
    pub fn observe_down(&mut self, node: NodeNumber) {
        self.nodes[usize::from(node)].runs = false;
    }

    pub(crate) fn observe_all(&mut self, world: &dyn World) {
        for node in self.numbers() {
            if !world.look(node, &mut |status| self.observe(node, status.myself())) {
                self.observe_down(node);
            }
        }
    }

    /// The node with this id.
    #[must_use]
    pub fn find(&self, id: NodeId) -> Option<NodeNumber> {
        self.numbers().find(|&node| self.role(node).id == id)
    }

    #[must_use]
    pub fn id(&self, node: NodeNumber) -> NodeId {
        self.role(node).id
    }

    fn numbers(&self) -> impl Iterator<Item = NodeNumber> + use<> {
        0..self.nodes.len() as NodeNumber
    }

    fn role(&self, node: NodeNumber) -> &Role {
        &self.nodes[usize::from(node)]
    }

    /// The running masters with slots; if there are none, those that are down.
    pub(crate) fn masters(&self) -> Vec<NodeNumber> {
        let masters = self.numbers().filter(|&node| {
            let role = self.role(node);
            role.master.is_none() && !role.slots.is_empty()
        });
        let (running, down): (Vec<_>, Vec<_>) = masters.partition(|&node| self.role(node).runs);
        if running.is_empty() { down } else { running }
    }

    fn replicas(&self) -> Vec<NodeNumber> {
        self.numbers()
            .filter(|&node| self.role(node).master.is_some())
            .collect()
    }

    /// The master that claims the slot with the highest config epoch. If there are several, a
    /// running one is preferred.
    #[must_use]
    pub fn owner(&self, slot: Slot) -> Option<NodeNumber> {
        let claims = |node: &NodeNumber| {
            let role = self.role(*node);
            role.master.is_none() && role.slots.contains(slot)
        };
        let rank = |node: &NodeNumber| {
            let role = self.role(*node);
            (role.config_epoch, role.runs)
        };
        self.numbers().filter(claims).max_by_key(rank)
    }
}

impl Selector {
    /// Whether it chooses its members at random. `rest` is the answer for [`Self::Rest`], which depends on other groups.
    #[must_use]
    pub fn is_random(&self, rest: bool) -> bool {
        match self {
            Self::One(_) | Self::Minority => true,
            Self::Rest => rest,
            Self::ReplicaOf(of) | Self::MasterOf(of) => of.is_random(rest),
            Self::Union(parts) => parts.iter().any(|it| it.is_random(rest)),
            Self::Name(_)
            | Self::Zones(_)
            | Self::Host(_)
            | Self::MasterOfSlot(_)
            | Self::Masters
            | Self::Replicas
            | Self::All
            | Self::Clients => false,
        }
    }

    /// Whether the result can change when roles change.
    #[must_use]
    pub fn depends_on_roles(&self) -> bool {
        match self {
            Self::MasterOfSlot(_)
            | Self::Host(_)
            | Self::ReplicaOf(_)
            | Self::MasterOf(_)
            | Self::Masters
            | Self::Replicas
            | Self::Minority => true,
            Self::Name(_) | Self::Zones(_) | Self::All | Self::Clients | Self::Rest => false,
            Self::One(some) => some.depends_on_roles(),
            Self::Union(parts) => parts.iter().any(Self::depends_on_roles),
        }
    }

    /// Resolves the selector. `choices` decides where it selects one of several hosts.
    /// [`Selector::Rest`] has a meaning only in [`groups`], and selects nothing here.
    #[must_use]
    pub fn resolve(&self, scenario: &Scenario, roles: &Roles, choices: &mut Stream) -> Selection {
        let of_nodes = |nodes: Vec<NodeNumber>| Selection {
            nodes: nodes.into_iter().collect(),
            clients: BTreeSet::new(),
        };
        match self {
            Self::Name(name) => hosts_with(scenario, |it, _| it == name),
            Self::Zones(zones) => hosts_with(scenario, |_, zone| zones.contains(&zone)),
            Self::Host(name) => {
                let host = scenario
                    .deployment
                    .hosts
                    .iter()
                    .position(|it| it.name == *name);
                of_nodes(host.map_or_else(Vec::new, |it| roles.on_host(it)))
            }
            Self::MasterOfSlot(slot) => of_nodes(roles.owner(*slot).into_iter().collect()),
            Self::ReplicaOf(masters) => {
                let masters = masters.resolve(scenario, roles, choices).nodes;
                let is_theirs = |node: &NodeNumber| {
                    let master = roles.role(*node).master.and_then(|id| roles.find(id));
                    master.is_some_and(|master| masters.contains(&master))
                };
                of_nodes(roles.replicas().into_iter().filter(is_theirs).collect())
            }
            Self::MasterOf(replicas) => {
                let replicas = replicas.resolve(scenario, roles, choices).nodes;
                let ids = replicas.iter().filter_map(|&node| roles.role(node).master);
                of_nodes(ids.filter_map(|id| roles.find(id)).collect())
            }
            Self::Masters => of_nodes(roles.masters()),
            Self::Replicas => of_nodes(roles.replicas()),
            Self::All => of_nodes(roles.numbers().collect()),
            Self::Clients => Selection {
                nodes: BTreeSet::new(),
                clients: (0..scenario.workload.clients.len() as ClientNumber).collect(),
            },
            Self::One(some) => some.resolve(scenario, roles, choices).one(choices),
            Self::Union(selectors) => {
                let mut all = Selection::default();
                for selector in selectors {
                    all.add(selector.resolve(scenario, roles, choices));
                }
                all
            }
            Self::Minority => of_nodes(minority(roles, choices)),
            Self::Rest => Selection::default(),
        }
    }
}

/// Resolves the groups of a partition. A host that is in several groups belongs to the first one.
#[must_use]
pub fn groups(
    groups: &[Vec<Selector>],
    scenario: &Scenario,
    roles: &Roles,
    choices: &mut Stream,
) -> Vec<Selection> {
    let mut taken = Selection::default();
    let mut resolved = Vec::new();
    for selectors in groups {
        let mut group = Selection::default();
        for selector in selectors {
            group.add(selector.resolve(scenario, roles, choices));
        }
        group.remove(&taken);
        taken.add(group.clone());
        resolved.push(group);
    }
    let mut rest = all_hosts(scenario);
    rest.remove(&taken);
    let with_rest = groups
        .iter()
        .position(|group| group.contains(&Selector::Rest));
    if let Some(index) = with_rest {
        resolved[index].add(rest);
    }
    resolved
}

/// All nodes and clients.
#[must_use]
pub fn all_hosts(scenario: &Scenario) -> Selection {
    Selection {
        nodes: (0..scenario.cluster.nodes.len() as NodeNumber).collect(),
        clients: (0..scenario.workload.clients.len() as ClientNumber).collect(),
    }
}

impl Selection {
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.nodes.is_empty() && self.clients.is_empty()
    }

    pub fn add(&mut self, other: Self) {
        self.nodes.extend(other.nodes);
        self.clients.extend(other.clients);
    }

    pub fn remove(&mut self, other: &Self) {
        self.nodes.retain(|node| !other.nodes.contains(node));
        self.clients
            .retain(|client| !other.clients.contains(client));
    }

    /// The host numbers: nodes have their own numbers, clients follow after `node_count`.
    #[must_use]
    pub fn hosts(&self, node_count: usize) -> Vec<u16> {
        let clients = self.clients.iter().map(|client| node_count as u16 + client);
        self.nodes.iter().copied().chain(clients).collect()
    }

    /// Picks one host at random. Each host has a random rank that does not depend on the others,
    /// and the lowest rank wins. So if one more node happens to be a replica under another
    /// configuration, the result is usually still the same, and both configurations meet the same
    /// faults.
    fn one(self, choices: &mut Stream) -> Self {
        const CLIENTS_BEHIND: u64 = 1 << 16;
        let key = choices.word();
        let rank = |index: u64| draw(key, index, 0);
        let node_rank = |node: &NodeNumber| rank((*node).into());
        let client_rank = |client: &ClientNumber| rank(CLIENTS_BEHIND + u64::from(*client));
        let node = self.nodes.into_iter().min_by_key(node_rank);
        let client = self.clients.into_iter().min_by_key(client_rank);
        let is_node = match (&node, &client) {
            (Some(node), Some(client)) => node_rank(node) <= client_rank(client),
            (node, _) => node.is_some(),
        };
        Self {
            nodes: node.filter(|_| is_node).into_iter().collect(),
            clients: client.filter(|_| !is_node).into_iter().collect(),
        }
    }
}

/// The nodes and clients whose name and zone fit.
fn hosts_with(scenario: &Scenario, fits: impl Fn(&str, usize) -> bool) -> Selection {
    let nodes = (0..).zip(&scenario.cluster.nodes);
    let nodes = nodes.filter(|(_, it)| fits(&it.name, it.zone));
    let clients = (0..).zip(&scenario.workload.clients);
    let clients = clients.filter(|(_, it)| fits(&it.name, it.zone));
    Selection {
        nodes: nodes.map(|(number, _)| number).collect(),
        clients: clients.map(|(number, _)| number).collect(),
    }
}

/// Fewer than half of the masters, and the same share of the replicas.
fn minority(roles: &Roles, choices: &mut Stream) -> Vec<NodeNumber> {
    let mut masters = roles.masters();
    let most = Quorum::of(masters.len()).spare();
    if most == 0 {
        return Vec::new();
    }
    let count = 1 + choices.below(most as u64) as usize;
    let mut replicas = roles.replicas();
    let share = (replicas.len() * count + masters.len() / 2) / masters.len();
    let key = choices.word();
    let rank = |node: &NodeNumber| draw(key, (*node).into(), 0);
    masters.sort_by_key(rank);
    replicas.sort_by_key(rank);
    masters
        .into_iter()
        .take(count)
        .chain(replicas.into_iter().take(share))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machine::rng::{Purpose, Streams};

    fn of_nodes(nodes: &[NodeNumber]) -> Selection {
        Selection {
            nodes: nodes.iter().copied().collect(),
            clients: BTreeSet::new(),
        }
    }

    #[test]
    fn a_choice_stays_the_same_when_other_candidates_disappear() {
        let mut chosen = BTreeSet::new();
        for seed in 0..200 {
            let choices = || Streams::new(seed).stream(Purpose::StepTarget, 0);
            let of_six = of_nodes(&[0, 1, 2, 3, 4, 5]).one(&mut choices());
            assert_eq!(of_six.nodes.len(), 1);
            let of_four = of_nodes(&[0, 2, 3, 5]).one(&mut choices());
            if of_six.nodes.iter().all(|node| [0, 2, 3, 5].contains(node)) {
                assert_eq!(of_six, of_four);
            }
            chosen.extend(of_six.nodes);
        }
        assert_eq!(chosen.len(), 6, "each is chosen now and then");
    }

    #[test]
    fn clients_are_chosen_as_often_as_nodes() {
        let both = Selection {
            nodes: BTreeSet::from([0, 1]),
            clients: BTreeSet::from([0, 1]),
        };
        let clients = (0..400).filter(|seed| {
            let mut choices = Streams::new(*seed).stream(Purpose::StepTarget, 0);
            let one = both.clone().one(&mut choices);
            assert_eq!(one.nodes.len() + one.clients.len(), 1);
            !one.clients.is_empty()
        });
        let clients = clients.count();
        assert!((150..250).contains(&clients), "{clients}");
        let mut choices = Streams::new(0).stream(Purpose::StepTarget, 0);
        assert!(Selection::default().one(&mut choices).is_empty());
    }
}
