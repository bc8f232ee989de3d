//! Finds the nodes and zones of a drill in another cluster, by their roles.

use std::collections::BTreeMap;

use redrill_sim::scenario::Cluster;
use redrill_sim::scenario::caveat::{Bearing, CaveatKind};
use rustc_hash::FxHashMap;

use crate::drill::diagnostic::{Diagnostics, Draft};
use crate::drill::source::Span;
use crate::drill::tree::Table;

/// Their values are no selectors, even if a node happens to have such a name.
const OTHER_WORDS: [&str; 11] = [
    "returns",
    "wait",
    "edit-config",
    "name",
    "how",
    "expect",
    "cause",
    "disk",
    "port",
    "address",
    "each",
];

/// What the names of the drill's own cluster mean in the other one.
pub(super) struct Renaming<'a> {
    own: &'a Cluster,
    other: &'a Cluster,
    nodes: FxHashMap<&'a str, &'a str>,
}

impl<'a> Renaming<'a> {
    /// The second master stays the second master, and its first replica the first one. With fewer replicas, it is the last.
    pub(super) fn new(own: &'a Cluster, other: &'a Cluster) -> Self {
        let mut nodes = FxHashMap::default();
        for (ours, theirs) in shards(own).into_iter().zip(shards(other)) {
            nodes.insert(ours[0], theirs[0]);
            for (number, replica) in ours.iter().enumerate().skip(1) {
                let stand_in = theirs[1..].get(number - 1).or(theirs[1..].last());
                nodes.extend(stand_in.map(|it| (*replica, *it)));
            }
        }
        for node in &other.nodes {
            nodes.insert(&node.name, &node.name);
        }
        Self { own, other, nodes }
    }

    /// `has_zones`: the zones of the drill are those of a `[cluster]` that the other one replaces.
    pub(super) fn apply(&self, drill: &mut Table, has_zones: bool, diagnostics: &mut Diagnostics) {
        let mut without_zones: Option<Span> = None;
        for section in ["step", "weather", "workload"] {
            let Some(entry) = drill.get_mut(section) else {
                continue;
            };
            entry.value.change_texts(section, &mut |key, text, span| {
                let zones = text.split_once("zone:").filter(|_| has_zones);
                *text = match (key, zones) {
                    ("zone", _) if has_zones => self.zone(text).to_owned(),
                    _ if OTHER_WORDS.contains(&key) => return,
                    (_, Some((outer, zones))) if self.other.zones.len() < 2 => {
                        without_zones.get_or_insert(span);
                        format!("{outer}{}", self.nodes_of(zones))
                    }
                    (_, Some((outer, zones))) => {
                        let zones = Vec::from_iter(zones.split(',').map(|it| self.zone(it)));
                        format!("{outer}zone:{}", zones.join(","))
                    }
                    (_, None) => with_names(text, |name| self.nodes.get(name).copied()),
                };
            });
        }
        if let Some(entry) = drill.get_mut("program").filter(|_| has_zones) {
            entry.value.change_texts("program", &mut |key, text, _| {
                if key == "zone" {
                    *text = self.zone(text).to_owned();
                }
            });
        }
        if let Some(span) = without_zones {
            let label = "stands for the nodes with the same roles as in the drill";
            let draft = Draft::warning(
                Bearing::Weakens(CaveatKind::UnknownZones),
                "the cluster has no zones",
                span,
                label,
            );
            diagnostics.add(draft.help("name them with `redrill import --zone`"));
        }
    }

    /// The second zone stays the second one. With fewer zones, it is the last.
    fn zone<'t>(&'t self, name: &'t str) -> &'t str {
        let (own, other) = (&self.own.zones, &self.other.zones);
        let index = own.iter().position(|it| it == name.trim());
        let index = index.filter(|_| own.iter().any(|it| !other.contains(it)));
        let found = index.and_then(|it| other.get(it).or(other.last()));
        found.map_or(name, String::as_str)
    }

    fn nodes_of(&self, zones: &str) -> String {
        let is_meant = |zone: usize| zones.split(',').any(|it| it.trim() == self.own.zones[zone]);
        let inside = self.own.nodes.iter().filter(|it| is_meant(it.zone));
        let names = inside.filter_map(|it| self.nodes.get(it.name.as_str()).copied());
        Vec::from_iter(names).join(",")
    }
}

/// For each master with slots: its name, then those of its replicas.
fn shards(cluster: &Cluster) -> Vec<Vec<&str>> {
    let mut shards: BTreeMap<usize, Vec<&str>> = BTreeMap::new();
    for (index, node) in cluster.nodes.iter().enumerate() {
        if !node.slots.is_empty() {
            shards.insert(index, vec![&node.name]);
        }
    }
    for node in &cluster.nodes {
        if let Some(shard) = node.replica_of.and_then(|it| shards.get_mut(&it)) {
            shard.push(&node.name);
        }
    }
    shards.into_values().collect()
}

/// Replaces the names of nodes in a selector such as `replica-of:m1`, or in a command with `{id:m1}`.
pub(super) fn with_names<'n>(text: &str, new: impl Fn(&str) -> Option<&'n str>) -> String {
    let selector = |text: &str| {
        let (outer, names) = text.split_at(text.rfind(':').map_or(0, |it| it + 1));
        let is_key = outer.ends_with("key:");
        let names = names.split(',');
        let names = names.map(|it| new(it.trim()).filter(|_| !is_key).unwrap_or(it));
        format!("{outer}{}", Vec::from_iter(names).join(","))
    };
    if !text.contains('{') {
        return selector(text);
    }
    let pieces = text.split_inclusive('}');
    let pieces = pieces.map(|it| match it.strip_suffix('}') {
        Some(it) if it.contains("{id:") || it.contains("{address:") => selector(it) + "}",
        _ => it.to_owned(),
    });
    pieces.collect()
}
