//! `--kubernetes` for a drill that exists. The result is overrides, so messages still point into the user's file, and a later
//! `--set` can correct what was assumed.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::Path;

use redrill_node::{Engine, ServerVersion};
use redrill_reports::summary::ON_CLUSTER;
use rustc_hash::FxHashSet;
use toml::{Table, Value};

use super::toml_text::quoted;
use crate::import::facts::settings::is_same;
use crate::import::facts::zones;
use crate::import::read::kubernetes::declared::Declared;
use crate::import::read::kubernetes::deployed::Deployed;
use crate::import::read::kubernetes::directives::Running;
use crate::import::read::kubernetes::matching::Member;
use crate::import::read::kubernetes::{Kubernetes, Problem, pods};
use crate::import::read::settings::NodeSettings;
use redrill::drill::unknown::UNKNOWN;
use redrill::drill::{DrillFile, InvalidDrill, is_of_cluster, resolved};

const SECTIONS: [&str; 2] = ["supervisor", "budget"];

fn text<'a>(table: &'a Value, key: &str) -> Option<&'a str> {
    table.get(key)?.as_str()
}

/// An inline value with one key in each line, because a warning shows the whole line that it is about.
fn in_lines(value: &Value) -> String {
    if let Some(table) = value.as_table() {
        let entries = table
            .iter()
            .map(|(key, it)| format!("{} = {},\n", quoted(key), in_lines(it)));
        format!("{{\n{}}}", String::from_iter(entries))
    } else if let Some(items) = value.as_array() {
        format!(
            "[{}]",
            Vec::from_iter(items.iter().map(in_lines)).join(", ")
        )
    } else {
        value.to_string()
    }
}

impl Kubernetes {
    /// Returns the overrides with which a drill runs in these pods, and a text for the terminal. `given` are the user's
    /// overrides, which the result contains.
    ///
    /// # Errors
    /// If the drill cannot be read, or no pod belongs to its cluster.
    pub fn overrides(
        &self,
        drill: &Path,
        given: &[String],
    ) -> Result<(Vec<String>, String), InvalidDrill> {
        let file = DrillFile::find(drill)?;
        let is_later = |it: &String| {
            SECTIONS
                .iter()
                .any(|section| it.trim_start().starts_with(section))
        };
        let earlier = Vec::from_iter(given.iter().filter(|it| !is_later(it)).cloned());
        let keys = Value::from(resolved(&file.shown, &file.text, &earlier));
        if keys.get(ON_CLUSTER).is_some() || file.text.parse::<Table>().is_err() {
            file.parse(&earlier)?;
        }
        let listed = keys
            .get("cluster")
            .and_then(|it| it.get("node")?.as_array());
        let (ours, summary) = match listed {
            Some(nodes) => self.for_nodes(&keys, nodes)?,
            None => self.for_any_cluster(&keys)?,
        };
        // Of two clusters, the later one counts, and ours has the settings of the user's.
        let is_replaced = |it: &&String| listed.is_none() && it.starts_with(ON_CLUSTER);
        let given = given.iter().filter(|it| !is_replaced(it)).cloned();
        Ok((ours.into_iter().chain(given).collect(), summary))
    }

    /// A drill that lists no nodes runs on the cluster that the pods would form, as with `--cluster`.
    fn for_any_cluster(&self, keys: &Value) -> Result<(Vec<String>, String), InvalidDrill> {
        let cluster = self.add_to(self.cluster()?)?;
        let drill = cluster
            .drill("cluster", &[])
            .map_err(|it| it.explain(&self.source, ""))?;
        let mut table: Table = drill.text.parse().unwrap_or_default();
        table.retain(|key, _| is_of_cluster(key) || SECTIONS.contains(&key));
        if cluster.sources.is_empty() {
            table.extend(
                keys.get("config")
                    .map(|it| ("config".to_owned(), it.clone())),
            );
        }
        if !table.contains_key("engine") {
            table.extend(
                keys.get("engine")
                    .map(|it| ("engine".to_owned(), it.clone())),
            );
        }
        let summary = cluster.kubernetes_summary().unwrap_or_default();
        Ok((
            vec![format!("{ON_CLUSTER}={}", in_lines(&table.into()))],
            summary,
        ))
    }

    /// The nodes keep their names, because steps use them.
    fn for_nodes(
        &self,
        keys: &Value,
        nodes: &[Value],
    ) -> Result<(Vec<String>, String), InvalidDrill> {
        let pods = pods::all(&self.objects);
        let members = Vec::from_iter(nodes.iter().map(|it| member(keys, it)));
        let names = Vec::from_iter(members.iter().map(|it| it.name));
        let mut deployed = self.matched(&members, &pods)?;
        deployed.note_nodes_without_pod(&names);
        let announced: Vec<_> = members.iter().map(|member| member.ip).collect();
        deployed.read_sets(&pods, &announced, &Running::default());
        let is_named = |node: &usize| {
            deployed.pods[*node]
                .as_ref()
                .is_some_and(|it| it.name == names[*node])
        };
        if let Some(set) = deployed
            .sets
            .iter()
            .find(|it| !it.has_all_pods && !it.nodes.iter().all(is_named))
        {
            return Err(Problem::Gap(set.name.clone()).explain(&self.source));
        }
        let mut overrides = places(&deployed, nodes);
        let mut sections: Table = deployed.sections(&names).parse().unwrap_or_default();
        for name in SECTIONS {
            overrides.extend(
                sections
                    .remove(name)
                    .map(|it| format!("{name}={}", in_lines(&it))),
            );
        }
        let own = text(keys, "engine").and_then(ServerVersion::from_name);
        overrides.extend(
            deployed
                .version()
                .filter(|_| own.is_none())
                .map(|it| format!("engine={it}")),
        );
        let engine = own
            .or(deployed.version())
            .map_or_else(Engine::default, ServerVersion::engine);
        if let Some(first) = deployed.among(&pods).first() {
            overrides.extend(settings(keys, &Declared::read(first).all, engine));
        }
        Ok((overrides, deployed.summary()))
    }
}

/// What the drill has in `[config]` runs now, so a value that differs is that of the next start.
fn settings(keys: &Value, declared: &NodeSettings, engine: Engine) -> Vec<String> {
    // It needs a host name for each node.
    let usable = declared
        .of_engine(engine)
        .filter(|(name, _)| *name != "cluster-preferred-endpoint-type");
    let each = usable.filter_map(|(name, value)| {
        let written = |table: &str| keys.get(table)?.get(name);
        let running = written("config")
            .map(|now| now.as_str().map_or_else(|| now.to_string(), str::to_owned));
        let table = match running.as_deref() {
            None | Some(UNKNOWN) => "config",
            Some(now) if is_same(name, now, value) && written("next-start").is_none() => {
                return None;
            }
            Some(_) => "next-start",
        };
        Some(format!("{table}.{name}={}", Value::from(value)))
    });
    each.collect()
}

fn member<'a>(keys: &'a Value, node: &'a Value) -> Member<'a> {
    let name = text(node, "name").unwrap_or_default();
    let address = text(node, "address").and_then(|it| it.parse::<SocketAddr>().ok());
    let is_invented = node.get("address-is-unknown").and_then(Value::as_bool) == Some(true);
    Member {
        name,
        ip: address.filter(|_| !is_invented).map(|it| it.ip()),
        port: address.map_or(0, |it| it.port()),
        hostname: keys
            .get("config")
            .and_then(|it| text(it.get(name)?, "cluster-announce-hostname")),
    }
}

/// The hosts. A drill with several zones keeps them, and another one gets those of the hosts.
fn places(deployed: &Deployed, nodes: &[Value]) -> Vec<String> {
    let mut zones = Vec::from_iter(nodes.iter().map(|it| text(it, "zone").unwrap_or("a")));
    let real = Vec::from_iter((0..nodes.len()).map(|it| deployed.host(it)?.zone.as_deref()));
    let mut overrides = Vec::new();
    let takes_zones = FxHashSet::from_iter(&zones).len() == 1 && real.iter().any(Option::is_some);
    if takes_zones {
        zones = real.iter().map(|it| it.unwrap_or(zones::UNKNOWN)).collect();
        overrides.push(format!(
            "cluster.zones={}",
            Value::from(Vec::from_iter(BTreeSet::from_iter(zones.clone())))
        ));
    }
    let mut nodes = nodes.to_vec();
    for (index, node) in nodes
        .iter_mut()
        .enumerate()
        .filter_map(|(index, it)| Some((index, it.as_table_mut()?)))
    {
        node.extend(takes_zones.then(|| ("zone".to_owned(), zones[index].into())));
        node.extend(
            deployed
                .host(index)
                .map(|it| ("host".to_owned(), it.name.as_str().into())),
        );
    }
    let hosts = deployed.hosts(&zones);
    if !hosts.is_empty() {
        overrides.push(format!("cluster.node={}", in_lines(&nodes.into())));
        overrides.push(format!("cluster.hosts={}", Value::from(hosts)));
    }
    overrides
}
