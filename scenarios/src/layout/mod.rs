//! A cluster without steps and load: its nodes, hosts and settings, as a drill has them.
//!
//! The keys of the drill are the truth, and all else is read from them. So a layout can always be written to a file,
//! which gives the same runs.

pub mod changed;
pub mod logins;
pub mod real_names;
mod state;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::OnceLock;

use redrill_reports::diagnostics::{RealNames, Sentence, sentence};
use redrill_reports::rehearsal::PlacedNode;
use redrill_sim::judge::cluster_state::State;
use redrill_sim::scenario::{NodeSpec, Scenario};
use toml::Table;

use crate::drill::node_patterns::{NodeNames, ZoneRule};
use crate::drill::operations::Operations;
use crate::drill::operations::Reached;
use crate::drill::unknown::Unknown;
use crate::drill::written::NewDrill;
use crate::drill::{Condition, DrillFile, NextStart, Trouble, is_of_cluster};
use crate::run::servers::RealServers;

#[derive(Clone, Debug)]
pub struct Layout {
    keys: Table,
    servers: RealServers,
    /// By node, the host that `--host` gives it.
    hosts: BTreeMap<String, String>,
    pub operations: Operations,
    pub scenario: Scenario,
    pub troubles: Vec<Trouble>,
    pub next_start: NextStart,
    pub unknowns: Vec<Unknown>,
    /// Most layouts are only simulated, so it is filled when it is first asked.
    state: OnceLock<State>,
    /// Empty unless the result is for people who know the real nodes.
    pub real_names: RealNames,
    /// By name, the nodes that have just answered at another address than their own.
    pub reached: BTreeMap<String, Reached>,
}

/// A host or a zone.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Place {
    /// `host` or `zone`.
    pub kind: &'static str,
    pub name: Sentence,
    pub nodes: BTreeSet<usize>,
}

/// The nodes of a layout, to change them.
pub type Nodes = Vec<(NodeSpec, Trouble)>;

impl Layout {
    /// `rules` name the hosts that the addresses do not tell.
    ///
    /// # Errors
    /// A rule that matches no node.
    pub fn of(mut keys: Table, servers: &RealServers, rules: &[ZoneRule]) -> Result<Self, String> {
        keys.retain(|key, _| is_of_cluster(key));
        let mut layout = Self::read(keys, servers.without_clients(), BTreeMap::new())?;
        layout.hosts = given_hosts(&layout.scenario, rules)?;
        Ok(layout)
    }

    fn read(
        mut keys: Table,
        servers: RealServers,
        hosts: BTreeMap<String, String>,
    ) -> Result<Self, String> {
        crate::drill::unknown::logins::expand_keys(&mut keys);
        let file = DrillFile::new("the cluster", "cluster", keys.to_string());
        let parsed = servers.parse(&file, &[]).map_err(|bad| bad.to_string())?;
        Ok(Self {
            keys,
            servers,
            hosts,
            operations: parsed.operations,
            scenario: parsed.scenario,
            troubles: parsed.troubles,
            next_start: parsed.next_start,
            unknowns: parsed.unknowns,
            state: OnceLock::new(),
            real_names: RealNames::default(),
            reached: BTreeMap::new(),
        })
    }

    /// Whether its drill said nothing about a cluster.
    pub fn is_default(&self) -> bool {
        self.keys.is_empty()
    }

    /// Whether the value of a key such as `config.save` is unknown.
    pub fn has_unknown(&self, key: &str) -> bool {
        self.unknowns.iter().any(|fact| fact.has_key(key))
    }

    /// Whether a node is known to run with its value of a directive.
    pub fn is_certain(&self, node: usize, directive: &str) -> bool {
        let name = self.name(node);
        let own = self
            .keys
            .get("config")
            .and_then(|config| config.get(name)?.get(directive));
        !self.has_unknown(&match own {
            Some(_) => format!("config.{name}.{directive}"),
            None => format!("config.{directive}"),
        })
    }

    /// Whether it is a real cluster whose version is only assumed.
    pub fn lacks_engine(&self) -> bool {
        (!self.keys.contains_key("engine") || self.has_unknown("engine"))
            && self.nodes().iter().any(|spec| spec.id.is_some())
    }

    pub fn has_own_nodes(&self) -> bool {
        self.keys.contains_key("cluster")
    }

    /// As a file for `on-cluster`, without the passwords.
    pub fn text(&self) -> String {
        let mut keys = self.keys.clone();
        crate::drill::stand_ins::replace_passwords(&mut keys);
        keys.to_string()
    }

    /// A drill as a file that goes with [`Self::text`], also without the passwords.
    pub fn text_of(&self, drill: NewDrill) -> String {
        drill.with_stand_ins(self.keys.clone()).text()
    }

    /// A drill on this cluster.
    ///
    /// # Errors
    /// Why it is invalid.
    pub fn scenario_of(&self, name: &str, drill: &NewDrill) -> Result<Scenario, String> {
        let file = DrillFile::new(name, name, drill.clone().with_keys(&self.keys).text());
        Ok(self
            .servers
            .parse(&file, &[])
            .map_err(|bad| bad.to_string())?
            .scenario)
    }

    pub const fn keys(&self) -> &Table {
        &self.keys
    }

    pub const fn servers(&self) -> &RealServers {
        &self.servers
    }

    pub fn nodes(&self) -> &[NodeSpec] {
        &self.scenario.cluster.nodes
    }

    pub fn name(&self, node: usize) -> &str {
        &self.nodes()[node].name
    }

    pub fn find(&self, name: &str) -> Option<usize> {
        self.nodes().iter().position(|it| it.name == name)
    }

    /// The nodes that a condition is true for.
    pub fn all(&self, is_meant: impl Fn(usize) -> bool) -> Vec<usize> {
        (0..self.nodes().len()).filter(|it| is_meant(*it)).collect()
    }

    pub fn names(&self, nodes: &[usize]) -> Vec<&str> {
        nodes.iter().map(|it| self.name(*it)).collect()
    }

    pub fn runs(&self, node: usize) -> bool {
        self.troubles[node].condition.is_none_or(Condition::runs)
    }

    pub fn running(&self) -> Vec<usize> {
        self.all(|it| self.runs(it))
    }

    /// By node, the index of its shard in [`Self::masters`].
    pub fn shards(&self) -> Vec<Option<usize>> {
        let masters = self.masters();
        let master = |(node, spec): (usize, &NodeSpec)| spec.replica_of.unwrap_or(node);
        let of_nodes = self.nodes().iter().enumerate().map(master);
        of_nodes
            .map(|master| masters.iter().position(|it| *it == master))
            .collect()
    }

    pub fn is_well(&self, node: usize) -> bool {
        let trouble = &self.troubles[node];
        trouble.condition.is_none() && !trouble.is_cut_off
    }

    /// Whether it is a replica that has never synced.
    pub fn lacks_data(&self, node: usize) -> bool {
        self.troubles[node]
            .condition
            .is_some_and(Condition::lacks_data)
    }

    /// The masters with slots, in the order of these.
    pub fn masters(&self) -> Vec<usize> {
        let mut masters = Vec::from_iter(self.scenario.cluster.masters());
        masters.sort_by_key(|it| self.nodes()[*it].slots.iter().min());
        masters
    }

    pub fn running_replicas_of(&self, master: usize) -> Vec<usize> {
        self.all(|node| self.runs(node) && self.nodes()[node].replica_of == Some(master))
    }

    /// Those that run and are in sync.
    pub fn replicas_of(&self, master: usize) -> Vec<usize> {
        self.all(|it| self.nodes()[it].replica_of == Some(master) && self.is_well(it))
    }

    /// Whether a plan can count on it for a failover.
    pub fn may_stand(&self, node: usize) -> bool {
        self.is_well(node) && self.state().may_stand(node)
    }

    /// Unless they name one, nodes with the same address share a host. One whose address is invented has a host of its own.
    fn host(&self, node: usize) -> Option<Sentence> {
        let spec = &self.nodes()[node];
        let has_own =
            self.troubles[node].lacks_address && (spec.ip.is_some() || !self.is_pod(node));
        let own = has_own.then(|| sentence!("of {}", Sentence::node(&spec.name)));
        let named = self.scenario.deployment.host(node).map(|it| &it.name);
        (self.hosts.get(&spec.name).or(named))
            .map(Sentence::from)
            .or(own)
            .or_else(|| Some(spec.ip?.to_string().into()))
    }

    pub fn places(&self) -> Vec<Place> {
        let zones = &self.scenario.cluster.zones;
        let mut places: indexmap::IndexMap<(&'static str, Sentence), BTreeSet<usize>> =
            indexmap::IndexMap::new();
        let mut by_address = self.all(|_| true);
        let named = |node| self.scenario.deployment.host(node).map(|it| &it.name);
        by_address.sort_by_key(|it| {
            (
                named(*it),
                self.troubles[*it].lacks_address,
                self.nodes()[*it].ip,
            )
        });
        for node in by_address {
            self.host(node)
                .map(|host| places.entry(("host", host)).or_default().insert(node));
        }
        for (zone, name) in zones.iter().enumerate().filter(|_| zones.len() > 1) {
            places.insert(
                ("zone", name.into()),
                self.all(|it| self.nodes()[it].zone == zone)
                    .into_iter()
                    .collect(),
            );
        }
        let places = places.into_iter().filter(|it| !it.1.is_empty());
        places
            .map(|((kind, name), nodes)| Place { kind, name, nodes })
            .collect()
    }

    pub fn placed(&self) -> Vec<PlacedNode> {
        let shards = self.shards();
        let placed = self.nodes().iter().enumerate().map(|(node, spec)| {
            let hostname = self.scenario.config_of(node).announce_hostname.as_deref();
            let address = match (hostname, spec.ip) {
                (Some(name), _) => Some(format!("{name}:{}", spec.port)),
                _ if self.troubles[node].lacks_address => None,
                (None, Some(ip)) => Some(std::net::SocketAddr::new(ip, spec.port).to_string()),
                (None, None) => Some(format!(":{}", spec.port)),
            };
            let trouble = &self.troubles[node];
            let state = trouble.condition.map(Condition::word);
            PlacedNode {
                name: spec.name.clone(),
                zone: self.scenario.cluster.zones[spec.zone].clone(),
                host: self.host(node),
                address,
                shard: shards[node].map(|it| it + 1),
                is_master: spec.replica_of.is_none(),
                state: state
                    .or(trouble.is_cut_off.then_some("cut-off"))
                    .map(str::to_owned),
            }
        });
        placed.collect()
    }
}

fn given_hosts(
    scenario: &Scenario,
    rules: &[ZoneRule],
) -> Result<BTreeMap<String, String>, String> {
    let nodes = &scenario.cluster.nodes;
    let identities = Vec::from_iter(nodes.iter().enumerate().map(|(node, spec)| NodeNames {
        name: &spec.name,
        ip: spec.ip,
        port: spec.port,
        hostname: scenario.config_of(node).announce_hostname.as_deref(),
    }));
    let mut hosts = BTreeMap::new();
    for rule in rules {
        let found = rule
            .find(&identities)
            .map_err(|pattern| format!("--host {}: no node matches `{pattern}`", rule.name()))?;
        hosts.extend(
            found
                .into_iter()
                .map(|it| (nodes[it].name.clone(), rule.name().to_owned())),
        );
    }
    Ok(hosts)
}
