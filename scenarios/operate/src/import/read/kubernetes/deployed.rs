//! What a file says about the nodes of one cluster, as keys of a drill and in words. It has no secret any more.

use std::fmt::Write;
use std::net::IpAddr;

use indexmap::{IndexMap, IndexSet};
use redrill_node::ServerVersion;
use redrill_reports::text::{TERMINAL_WIDTH, wrapped};
use rustc_hash::FxHashSet;
use serde_json::Value;

use super::Problem;
use super::budgets::{Budget, budgets};
use super::directives::{Directives, Running};
use super::hosts::{self, Host};
use super::keys::{Certainty, Key};
use super::object::{Fields, is_name};
use super::pods::Pod;
use super::sets::{NodePod, Set, sets};
use crate::import::read::source::most_common;

/// The pod of a node.
#[derive(Clone, Debug)]
pub(crate) struct Placed {
    /// Among all pods of the file.
    pub(super) index: usize,
    pub(crate) name: String,
    pub(crate) host: Option<Host>,
    pub(crate) version: Option<ServerVersion>,
    /// Its addresses, if it is ready.
    pub(crate) ready_at: Vec<IpAddr>,
}

#[derive(Clone, Debug)]
pub(crate) struct Deployed {
    pub(crate) source: String,
    /// By node.
    pub(crate) pods: Vec<Option<Placed>>,
    spare_hosts: Vec<Host>,
    pub(crate) sets: Vec<Set>,
    pub(crate) budgets: Vec<Budget>,
    pub(crate) notes: Vec<String>,
}

impl Deployed {
    /// `found` has, for each node, an index into `all`.
    pub(super) fn new(
        source: &str,
        objects: &[Value],
        all: &[Pod<'_>],
        found: &[Option<usize>],
        mut notes: Vec<String>,
    ) -> Result<Self, Problem> {
        let of_nodes = Vec::from_iter(found.iter().map(|it| all.get((*it)?)));
        let pods = Vec::from_iter(of_nodes.iter().flatten().copied());
        if !pods.iter().all(|it| has_valid_names(it)) {
            return Err(Problem::BadName);
        }
        if let Some(field) = pods.iter().find_map(|pod| pod.bad_number()) {
            return Err(Problem::BadNumber(field));
        }
        if let Some(line) = pods.iter().find_map(|pod| Directives::of(pod).invalid_line) {
            return Err(Problem::BadSetting(line));
        }
        let is_sibling = |pod: &Pod<'_>| {
            pod.owner.is_some()
                && pods
                    .iter()
                    .any(|it| (it.namespace, it.owner) == (pod.namespace, pod.owner))
        };
        let others = all
            .iter()
            .enumerate()
            .filter(|it| !found.contains(&Some(it.0)) && is_sibling(it.1));
        let others = Vec::from_iter(others.map(|it| it.1.name.as_str()).filter(|it| is_name(it)));
        if !others.is_empty() {
            notes.push(format!(
                "Not in the drill, because no node has their address or name: the pods {}.",
                others.join(", ")
            ));
        }
        notes.extend(hosts::notes(objects, &pods));
        let placed = |index: usize| Placed {
            index,
            name: all[index].name.clone(),
            host: hosts::of_pod(&all[index]),
            version: all[index].version(),
            ready_at: all[index]
                .ips()
                .into_iter()
                .filter(|_| all[index].is_ready())
                .collect(),
        };
        Ok(Self {
            source: source.to_owned(),
            pods: found.iter().map(|it| it.map(placed)).collect(),
            spare_hosts: hosts::spare(objects, &pods),
            sets: Vec::new(),
            budgets: budgets(objects, all, &of_nodes, &mut notes),
            notes,
        })
    }

    /// A step of its own, because it needs the settings. `announced` has the address of each node.
    pub(crate) fn read_sets(
        &mut self,
        all: &[Pod<'_>],
        announced: &[Option<IpAddr>],
        running: &Running,
    ) {
        let members = self.pods.iter().zip(announced).enumerate();
        let members = members.filter_map(|(node, (placed, announced))| {
            Some(NodePod {
                node,
                pod: all.get(placed.as_ref()?.index)?,
                announced: *announced,
            })
        });
        let mut notes = std::mem::take(&mut self.notes);
        if !running.has_file {
            notes.splice(..0, unused_config_maps(&self.among(all)));
        }
        self.sets = sets(&members.collect::<Vec<_>>(), running, &mut notes);
        self.notes
            .extend(notes.into_iter().collect::<IndexSet<_>>());
    }

    /// Those that have a node.
    pub(crate) fn among<'a>(&self, all: &'a [Pod<'a>]) -> Vec<&'a Pod<'a>> {
        self.pods
            .iter()
            .flatten()
            .filter_map(|placed| all.get(placed.index))
            .collect()
    }

    pub(crate) fn note_nodes_without_pod(&mut self, names: &[&str]) {
        let lacking = Vec::from_iter(
            names
                .iter()
                .zip(&self.pods)
                .filter(|it| it.1.is_none())
                .map(|it| *it.0),
        );
        if !lacking.is_empty() {
            self.notes.push(format!(
                "No pod has the address or the name of {}, so nothing restarts them in the drill.",
                lacking.join(", ")
            ));
        }
    }

    pub(crate) fn host(&self, node: usize) -> Option<&Host> {
        self.pods.get(node)?.as_ref()?.host.as_ref()
    }

    pub(crate) fn version(&self) -> Option<ServerVersion> {
        most_common(self.pods.iter().flatten().filter_map(|it| it.version))
    }

    /// The value of `cluster.hosts`. `zones` has the zone of each node in the drill, where it can have another name. A host
    /// in a zone without a node is left out, because the drill does not have this zone.
    pub(crate) fn hosts(&self, zones: &[&str]) -> toml::Table {
        let used = Vec::from_iter(
            zones
                .iter()
                .enumerate()
                .filter_map(|(node, zone)| Some((self.host(node)?, *zone))),
        );
        let spare = self
            .spare_hosts
            .iter()
            .filter_map(|host| Some((host, used.iter().find(|it| it.0.zone == host.zone)?.1)));
        let mut all = Vec::from_iter(used.iter().copied().chain(spare));
        all.sort_by_key(|it| &it.0.name);
        all.into_iter()
            .map(|(host, zone)| (host.name.clone(), zone.into()))
            .collect()
    }

    /// For the terminal.
    pub(crate) fn summary(&self) -> String {
        let mut text = wrapped(&self.headline(), TERMINAL_WIDTH) + "\n";
        let mut row = |label: &str, words: &str| {
            for (number, line) in wrapped(words, TERMINAL_WIDTH - 11).lines().enumerate() {
                let _ = writeln!(text, "  {:9}{line}", if number == 0 { label } else { "" });
            }
        };
        // Sets usually differ only in their names.
        let mut alike: IndexMap<_, Vec<&str>> = IndexMap::new();
        for set in &self.sets {
            alike.entry(set.rows()).or_default().push(&set.name);
        }
        for (rows, names) in &alike {
            if alike.len() > 1 {
                row("for", &names.join(", "));
            }
            rows.iter().for_each(|(label, words)| row(label, words));
        }
        let budgets = self.budgets.iter().map(|it| {
            format!(
                "{}: {} of {} pods may be away",
                it.name,
                it.max_unavailable,
                it.nodes.len()
            )
        });
        row(
            "budget",
            &budgets
                .reduce(|all, next| format!("{all}; {next}"))
                .unwrap_or_else(|| "none in the file".to_owned()),
        );
        self.notes.iter().for_each(|it| row("note", it));
        text + "  Correct a value in the drill, or with rehearse --set supervisor.1.KEY=VALUE.\n"
    }

    fn headline(&self) -> String {
        let counted = |count: usize, what: &str| {
            format!("{count} {what}{}", if count == 1 { "" } else { "s" })
        };
        let hosts = || (0..self.pods.len()).filter_map(|it| self.host(it));
        let names = FxHashSet::from_iter(hosts().map(|it| &it.name)).len();
        let zones = FxHashSet::from_iter(hosts().filter_map(|it| it.zone.as_ref())).len();
        let parts = [
            Some(format!(
                "From {}: {}",
                self.source,
                counted(self.pods.iter().flatten().count(), "pod")
            )),
            (names > 0).then(|| format!(" on {}", counted(names, "host"))),
            (zones > 0).then(|| format!(" in {}", counted(zones, "zone"))),
            Some(self.version().map_or_else(
                || ", with no version in their image".to_owned(),
                |it| format!(", {it}"),
            )),
        ];
        parts.into_iter().flatten().collect()
    }
}

impl Set {
    fn rows(&self) -> Vec<(&'static str, String)> {
        let is_read = |key: &&Key| {
            key.found.certainty == Certainty::Read && !key.is_usual && key.name != "restart"
        };
        let read: Vec<_> = self
            .template
            .iter()
            .filter(is_read)
            .map(Key::brief)
            .collect();
        let mut rows = vec![("read", read.join(", "))];
        for (label, certainty) in [
            ("unknown", Certainty::Unknown),
            ("assumed", Certainty::Assumed),
        ] {
            let keys = self
                .template
                .iter()
                .chain(&self.names)
                .filter(|key| key.found.certainty == certainty);
            rows.extend(keys.map(|key| (label, format!("{} ({})", key.brief(), key.found.why))));
        }
        rows
    }
}

/// A script that copies a file can also change it, so we ask for the copy.
fn unused_config_maps(pods: &[&Pod<'_>]) -> Option<String> {
    let of_pod = |pod: &&Pod<'_>| Directives::of(pod).unused_config_maps(pod);
    let names: IndexSet<String> = pods.iter().flat_map(of_pod).collect();
    let names: Vec<String> = names.into_iter().collect();
    (!names.is_empty()).then(|| {
        format!(
            "The settings in the ConfigMap {} are not used: no command gives that file to the server, and a script \
             that copies it can change it. Give --config the file that the server reads: kubectl exec POD -- cat \
             FILE > redis.conf.",
            names.join(", ")
        )
    })
}

fn has_valid_names(pod: &Pod<'_>) -> bool {
    let others = [
        pod.namespace,
        pod.owner.unwrap_or_default(),
        pod.host().unwrap_or_default(),
        pod.container.text("name"),
    ];
    is_name(&pod.name) && others.iter().all(|it| it.is_empty() || is_name(it))
}
