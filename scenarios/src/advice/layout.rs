//! A cluster without steps and load: its nodes, hosts and settings, as a drill has them.
//!
//! The keys of the drill are the truth, and all else is read from them. So a layout can always be written to a file,
//! which gives the same runs.

use std::collections::{BTreeMap, BTreeSet};

use redrill_reports::rehearsal::PlacedNode;
use redrill_sim::scenario::{NodeSpec, Scenario};
use toml::{Table, Value};

use super::shell::Shell;
use crate::drill::node_patterns::{NodeNames, ZoneRule};
use crate::drill::operations::Operations;
use crate::drill::unknown::Unknown;
use crate::drill::written::NewDrill;
use crate::drill::{Condition, DrillFile, NextStart, Trouble, is_of_cluster};
use crate::run::servers::RealServers;

#[derive(Clone, Debug)]
pub(crate) struct Layout {
    keys: Table,
    servers: RealServers,
    /// By node, the host that `--host` gives it.
    hosts: BTreeMap<String, String>,
    pub(crate) operations: Operations,
    pub(crate) scenario: Scenario,
    pub(crate) troubles: Vec<Trouble>,
    pub(crate) next_start: NextStart,
    pub(crate) unknowns: Vec<Unknown>,
}

/// A host or a zone.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Place {
    /// `host` or `zone`.
    pub(crate) kind: &'static str,
    pub(crate) name: String,
    pub(crate) nodes: BTreeSet<usize>,
}

/// The nodes of a layout, to change them.
pub(crate) type Nodes = Vec<(NodeSpec, Trouble)>;

impl Layout {
    /// `rules` name the hosts that the addresses do not tell.
    ///
    /// # Errors
    /// A rule that matches no node.
    pub(crate) fn of(
        mut keys: Table,
        servers: &RealServers,
        rules: &[ZoneRule],
    ) -> Result<Self, String> {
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
        })
    }

    /// Whether its drill said nothing about a cluster.
    pub(crate) fn is_default(&self) -> bool {
        self.keys.is_empty()
    }

    /// Whether the value of a key such as `config.save` is unknown.
    pub(crate) fn has_unknown(&self, key: &str) -> bool {
        self.unknowns.iter().any(|fact| fact.has_key(key))
    }

    /// Whether a node is known to run with its value of a directive.
    pub(crate) fn is_certain(&self, node: usize, directive: &str) -> bool {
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
    pub(crate) fn lacks_engine(&self) -> bool {
        !self.keys.contains_key("engine") && self.nodes().iter().any(|spec| spec.id.is_some())
    }

    pub(crate) fn has_own_nodes(&self) -> bool {
        self.keys.contains_key("cluster")
    }

    /// As a file for `on-cluster`, without the passwords.
    pub(crate) fn text(&self) -> String {
        let mut keys = self.keys.clone();
        crate::drill::stand_ins::replace_passwords(&mut keys);
        keys.to_string()
    }

    /// A drill as a file that goes with [`Self::text`], also without the passwords.
    pub(crate) fn text_of(&self, drill: NewDrill) -> String {
        drill.with_stand_ins(self.keys.clone()).text()
    }

    /// A drill on this cluster.
    ///
    /// # Errors
    /// Why it is invalid.
    pub(crate) fn scenario_of(&self, name: &str, drill: &NewDrill) -> Result<Scenario, String> {
        let file = DrillFile::new(name, name, drill.clone().with_keys(&self.keys).text());
        Ok(self
            .servers
            .parse(&file, &[])
            .map_err(|bad| bad.to_string())?
            .scenario)
    }

    pub(crate) const fn servers(&self) -> &RealServers {
        &self.servers
    }

    pub(crate) fn nodes(&self) -> &[NodeSpec] {
        &self.scenario.cluster.nodes
    }

    pub(crate) fn name(&self, node: usize) -> &str {
        &self.nodes()[node].name
    }

    pub(crate) fn find(&self, name: &str) -> Option<usize> {
        self.nodes().iter().position(|it| it.name == name)
    }

    /// The nodes that a condition is true for.
    pub(crate) fn all(&self, is_meant: impl Fn(usize) -> bool) -> Vec<usize> {
        (0..self.nodes().len()).filter(|it| is_meant(*it)).collect()
    }

    pub(crate) fn names(&self, nodes: &[usize]) -> Vec<&str> {
        nodes.iter().map(|it| self.name(*it)).collect()
    }

    pub(crate) fn runs(&self, node: usize) -> bool {
        self.troubles[node].condition.is_none_or(Condition::runs)
    }

    pub(crate) fn running(&self) -> Vec<usize> {
        self.all(|it| self.runs(it))
    }

    /// By node, the index of its shard in [`Self::masters`].
    pub(crate) fn shards(&self) -> Vec<Option<usize>> {
        let masters = self.masters();
        let master = |(node, spec): (usize, &NodeSpec)| spec.replica_of.unwrap_or(node);
        let of_nodes = self.nodes().iter().enumerate().map(master);
        of_nodes
            .map(|master| masters.iter().position(|it| *it == master))
            .collect()
    }

    pub(crate) fn is_well(&self, node: usize) -> bool {
        self.troubles[node].condition.is_none()
    }

    /// Whether it is a replica that has never synced.
    pub(crate) fn lacks_data(&self, node: usize) -> bool {
        self.troubles[node]
            .condition
            .is_some_and(Condition::lacks_data)
    }

    /// The masters with slots, in the order of these.
    pub(crate) fn masters(&self) -> Vec<usize> {
        let mut masters = Vec::from_iter(self.scenario.cluster.masters());
        masters.sort_by_key(|it| self.nodes()[*it].slots.iter().min());
        masters
    }

    /// Those that run and are in sync.
    pub(crate) fn replicas_of(&self, master: usize) -> Vec<usize> {
        self.all(|it| self.nodes()[it].replica_of == Some(master) && self.is_well(it))
    }

    pub(crate) fn may_stand(&self, node: usize) -> bool {
        self.is_well(node) && !self.scenario.config_of(node).cluster_replica_no_failover
    }

    /// Unless they name one, nodes with the same address share a host. One whose address is invented has a host of its own.
    fn host(&self, node: usize) -> Option<String> {
        let spec = &self.nodes()[node];
        let has_own =
            self.troubles[node].lacks_address && (spec.ip.is_some() || !self.is_pod(node));
        let own = has_own.then(|| format!("of {}", spec.name));
        let named = self.scenario.deployment.host(node).map(|it| &it.name);
        (self.hosts.get(&spec.name).or(named))
            .cloned()
            .or(own)
            .or_else(|| Some(spec.ip?.to_string()))
    }

    pub(crate) fn places(&self) -> Vec<Place> {
        let zones = &self.scenario.cluster.zones;
        let mut places: indexmap::IndexMap<(&'static str, String), BTreeSet<usize>> =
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
                ("zone", name.clone()),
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

    pub(crate) fn shell(&self) -> Shell<'_> {
        let mut shell = Shell::new(&self.scenario, &self.operations);
        let names = |nodes: Vec<usize>| {
            nodes
                .into_iter()
                .map(|it| self.name(it).to_owned())
                .collect()
        };
        let is_replaced = |node: usize| self.troubles[node].condition == Some(Condition::Replaced);
        shell.lack_address =
            names(self.all(|it| self.troubles[it].lacks_address || is_replaced(it)));
        shell.lack_port = names(self.all(|it| self.lacks_port(it)));
        shell.have_new_id = names(self.all(is_replaced));
        shell
    }

    /// `CLUSTER NODES` shows no port for a node with `noaddr`. The import assumes that of all others, if they have the same.
    fn lacks_port(&self, node: usize) -> bool {
        let mut neighbours = self.nodes().windows(2);
        self.troubles[node].lacks_address
            && !self.runs(node)
            && !self.is_pod(node)
            && neighbours.any(|pair| pair[0].port != pair[1].port)
    }

    pub(crate) fn placed(&self) -> Vec<PlacedNode> {
        let shards = self.shards();
        let placed = self.nodes().iter().enumerate().map(|(node, spec)| {
            let hostname = self.scenario.config_of(node).announce_hostname.as_deref();
            let address = match (hostname, spec.ip) {
                (Some(name), _) => Some(format!("{name}:{}", spec.port)),
                _ if self.troubles[node].lacks_address => None,
                (None, Some(ip)) => Some(std::net::SocketAddr::new(ip, spec.port).to_string()),
                (None, None) => Some(format!(":{}", spec.port)),
            };
            PlacedNode {
                name: spec.name.clone(),
                zone: self.scenario.cluster.zones[spec.zone].clone(),
                host: self.host(node),
                address,
                shard: shards[node].map(|it| it + 1),
                is_master: spec.replica_of.is_none(),
                state: self.troubles[node].condition.map(|it| it.word().to_owned()),
            }
        });
        placed.collect()
    }
}

/// Other layouts.
impl Layout {
    /// `change` may add nodes at the end. It removes one by giving it an empty name.
    ///
    /// # Errors
    /// Why the new cluster is invalid.
    pub(crate) fn with_nodes(&self, change: impl FnOnce(&mut Nodes)) -> Result<Self, String> {
        let mut nodes: Nodes = self
            .nodes()
            .iter()
            .cloned()
            .zip(self.troubles.clone())
            .collect();
        change(&mut nodes);
        let zones = &self.scenario.cluster.zones;
        let listed = nodes.iter().filter(|it| !it.0.name.is_empty()).map(|it| {
            let host = self
                .find(&it.0.name)
                .and_then(|it| self.scenario.deployment.host(it));
            node_keys(it, &nodes, zones, host.map(|it| it.name.as_str()))
        });
        let mut keys = self.keys.clone();
        edit(&mut keys, "cluster", |cluster| {
            let is_unknown = |key: &str| self.has_unknown(&format!("cluster.{key}"));
            cluster
                .retain(|key, _| ["formation", "starts-apart"].contains(&key) || is_unknown(key));
            cluster.insert("zones".to_owned(), zones.clone().into());
            let hosts = self.scenario.deployment.hosts.iter();
            let hosts =
                Table::from_iter(hosts.map(|it| (it.name.clone(), zones[it.zone].as_str().into())));
            cluster.extend((!hosts.is_empty()).then(|| ("hosts".to_owned(), hosts.into())));
            cluster.insert("node".to_owned(), Value::Array(listed.collect()));
        });
        let has_node = |name: &str| nodes.iter().any(|it| it.0.name == name);
        edit(&mut keys, "config", |config| {
            config.retain(|name, value| !value.is_table() || has_node(name))
        });
        if let Some(Value::Table(next_start)) = keys.get_mut("next-start") {
            next_start.retain(|name, value| !value.is_table() || has_node(name));
        }
        super::pods::rewrite_lists(&mut keys, self, &has_node);
        if let Some(Value::Table(operations)) = keys.get_mut("operations") {
            operations.insert("bus-ports".to_owned(), self.bus_ports(&nodes).into());
        }
        Self::read(keys, self.servers.clone(), self.hosts.clone())
    }

    /// # Errors
    /// Why the new cluster is invalid.
    pub(crate) fn with_keys(&self, change: impl FnOnce(&mut Table)) -> Result<Self, String> {
        let mut keys = self.keys.clone();
        change(&mut keys);
        Self::read(keys, self.servers.clone(), self.hosts.clone())
    }

    /// With these nodes on these hosts, and in their zones. The layout lists its nodes.
    ///
    /// # Errors
    /// Why the new cluster is invalid.
    pub(crate) fn with_hosts(&self, hosts: &BTreeMap<String, String>) -> Result<Self, String> {
        let (known, zones) = (
            &self.scenario.deployment.hosts,
            &self.scenario.cluster.zones,
        );
        self.with_keys(|keys| {
            let listed = keys
                .get_mut("cluster")
                .and_then(|it| it.get_mut("node")?.as_array_mut());
            for node in listed.into_iter().flatten().filter_map(Value::as_table_mut) {
                let host = node.get("name").and_then(|it| hosts.get(it.as_str()?));
                if let Some(host) = known.iter().find(|it| Some(&it.name) == host) {
                    node.insert("host".to_owned(), host.name.as_str().into());
                    node.insert("zone".to_owned(), zones[host.zone].as_str().into());
                }
            }
        })
    }

    /// A new node has the settings of the others, and so the bus port of one with its port.
    fn bus_ports(&self, nodes: &Nodes) -> Table {
        let staying = nodes.iter().filter(|(spec, _)| !spec.name.is_empty());
        let ports = staying.filter_map(|(spec, _)| {
            let with_same_port = || self.nodes().iter().position(|old| old.port == spec.port);
            let model = self.find(&spec.name).or_else(with_same_port)?;
            let port = self.operations.bus_ports.get(self.name(model))?;
            Some((spec.name.clone(), i64::from(*port).into()))
        });
        ports.collect()
    }

    /// Whether a StatefulSet runs the node.
    pub(crate) fn is_pod(&self, node: usize) -> bool {
        self.scenario.deployment.stateful_set_of(node).is_some()
    }

    /// With a setting for one node, or else for all nodes and their next start.
    ///
    /// # Errors
    /// Why the new cluster is invalid.
    pub(crate) fn with_setting(
        &self,
        node: Option<&str>,
        name: &str,
        value: &str,
    ) -> Result<Self, String> {
        let remove = |table: &mut Table| {
            table.retain(|key, _| {
                redrill_node::Config::directive(key).is_none_or(|it| it.name != name)
            })
        };
        let set = |table: &mut Table| {
            remove(table);
            table.insert(name.to_owned(), value.into());
        };
        self.with_keys(|keys| {
            if let (None, Some(Value::Table(next_start))) = (node, keys.get_mut("next-start")) {
                let of_nodes = next_start
                    .iter_mut()
                    .filter_map(|(_, value)| value.as_table_mut());
                of_nodes.for_each(remove);
                remove(next_start);
            }
            edit(keys, "config", |config| match node {
                Some(node) => edit(config, node, set),
                None => {
                    config
                        .iter_mut()
                        .filter_map(|it| it.1.as_table_mut())
                        .for_each(remove);
                    set(config);
                }
            })
        })
    }
}

/// Changes a table among some keys, or a new one.
fn edit(keys: &mut Table, name: &str, change: impl FnOnce(&mut Table)) {
    let mut table = keys
        .get(name)
        .and_then(Value::as_table)
        .cloned()
        .unwrap_or_default();
    change(&mut table);
    keys.insert(name.to_owned(), table.into());
}

fn node_keys(
    (spec, trouble): &(NodeSpec, Trouble),
    all: &Nodes,
    zones: &[String],
    host: Option<&str>,
) -> Value {
    let ranges = |ranges: &[redrill_node::SlotRange]| {
        (!ranges.is_empty())
            .then(|| Value::from(Vec::from_iter(ranges.iter().map(ToString::to_string))))
    };
    let address = spec.ip.map_or_else(
        || format!(":{}", spec.port),
        |ip| std::net::SocketAddr::new(ip, spec.port).to_string(),
    );
    let lacks_shard = trouble.lacks_shard && trouble.condition.is_some();
    let keys: [(&str, Option<Value>); 14] = [
        ("name", Some(spec.name.as_str().into())),
        ("id", spec.id.map(|it| it.to_string().into())),
        ("address", Some(address.into())),
        (
            "address-is-unknown",
            trouble.lacks_address.then_some(true.into()),
        ),
        ("zone", Some(zones[spec.zone].as_str().into())),
        ("host", host.map(Value::from)),
        ("engine", spec.engine.map(|it| it.name().into())),
        (
            "replica-of",
            spec.replica_of.map(|it| all[it].0.name.as_str().into()),
        ),
        ("shard-is-unknown", lacks_shard.then_some(true.into())),
        ("slots", ranges(&spec.slots)),
        ("config-epoch", Some(spec.config_epoch.cast_signed().into())),
        ("spare", spec.is_spare.then_some(true.into())),
        ("state", trouble.condition.map(|it| it.word().into())),
        ("importing", ranges(&trouble.importing)),
    ];
    Value::Table(
        keys.into_iter()
            .filter_map(|(key, value)| Some((key.to_owned(), value?)))
            .collect(),
    )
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
