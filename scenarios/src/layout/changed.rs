//! Other layouts: with other nodes, hosts or settings.

use std::collections::BTreeMap;

use redrill_sim::scenario::NodeSpec;
use toml::{Table, Value};

use super::{Layout, Nodes};
use crate::drill::Trouble;

impl Layout {
    /// `change` may add nodes at the end. It removes one by giving it an empty name.
    ///
    /// # Errors
    /// Why the new cluster is invalid.
    pub fn with_nodes(&self, change: impl FnOnce(&mut Nodes)) -> Result<Self, String> {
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
        rewrite_lists(&mut keys, self, &has_node);
        if let Some(Value::Table(operations)) = keys.get_mut("operations") {
            operations.insert("bus-ports".to_owned(), self.bus_ports(&nodes).into());
        }
        self.read_again(keys)
    }

    /// # Errors
    /// Why the new cluster is invalid.
    pub fn with_keys(&self, change: impl FnOnce(&mut Table)) -> Result<Self, String> {
        let mut keys = self.keys.clone();
        change(&mut keys);
        self.read_again(keys)
    }

    fn read_again(&self, keys: Table) -> Result<Self, String> {
        Ok(Self {
            real_names: self.real_names.clone(),
            reached: self.reached.clone(),
            ..Self::read(keys, self.servers.clone(), self.hosts.clone())?
        })
    }

    /// With these nodes on these hosts, and in their zones. The layout lists its nodes.
    ///
    /// # Errors
    /// Why the new cluster is invalid.
    pub fn with_hosts(&self, hosts: &BTreeMap<String, String>) -> Result<Self, String> {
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
    pub fn is_pod(&self, node: usize) -> bool {
        self.scenario.deployment.stateful_set_of(node).is_some()
    }

    /// With a setting for one node, or else for all nodes and their next start.
    ///
    /// # Errors
    /// Why the new cluster is invalid.
    pub fn with_setting(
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
    let is_lost_master = trouble.condition.is_some() && !spec.slots.is_empty();
    let keys: [(&str, Option<Value>); 17] = [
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
        ("cut-off", trouble.is_cut_off.then_some(true.into())),
        ("importing", ranges(&trouble.importing)),
        (
            "votes-are-refused",
            (is_lost_master && trouble.lacks_votes).then_some(true.into()),
        ),
        (
            "unowned",
            ranges(&trouble.unowned).filter(|_| is_lost_master),
        ),
    ];
    Value::Table(
        keys.into_iter()
            .filter_map(|(key, value)| Some((key.to_owned(), value?)))
            .collect(),
    )
}

/// The tables with this name, which a drill may write as one or as a list.
pub fn tables<'k>(keys: &'k mut Table, name: &str) -> Vec<&'k mut Table> {
    match keys.get_mut(name) {
        Some(Value::Table(table)) => vec![table],
        Some(Value::Array(all)) => all.iter_mut().filter_map(Value::as_table_mut).collect(),
        _ => Vec::new(),
    }
}

/// Lists the `nodes` of supervisors and budgets by name, because their order in the cluster changes with their roles. Only
/// those that `stay` are listed, and a table without any is removed.
pub(crate) fn rewrite_lists(keys: &mut Table, layout: &Layout, stays: &dyn Fn(&str) -> bool) {
    let deployment = &layout.scenario.deployment;
    let supervisors = Vec::from_iter(deployment.supervisors.iter().map(|it| &it.nodes));
    let budgets = Vec::from_iter(deployment.budgets.iter().map(|it| &it.nodes));
    for (name, lists) in [("supervisor", supervisors), ("budget", budgets)] {
        let kept = tables(keys, name)
            .into_iter()
            .zip(lists)
            .filter_map(|(table, nodes)| {
                let mut names = layout.names(nodes);
                names.retain(|it| stays(it));
                table.insert("nodes".to_owned(), names.clone().into());
                (!names.is_empty()).then(|| table.clone())
            });
        match Vec::from_iter(kept) {
            none if none.is_empty() => keys.remove(name),
            kept => keys.insert(name.to_owned(), kept.into()),
        };
    }
}
