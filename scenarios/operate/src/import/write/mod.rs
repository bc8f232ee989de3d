//! Writes the drill for a real cluster, and says where its values come from.

mod config_section;
mod kill_step;
mod next_start_section;
pub(crate) mod notes;
mod operations_section;
mod pod_overrides;
mod pod_sections;
mod toml_text;
mod workload_section;

use std::fmt::Write;

use litemap::LiteMap;
use redrill_node::{Engine, NodeId, ServerVersion, SlotRange};
use redrill_reports::text::grouped;

use crate::import::facts::chosen_settings::ChosenSettings;
use crate::import::facts::imported::NamedNode;
use crate::import::facts::pods::InPods;
use crate::import::facts::products::product;
use crate::import::facts::replicas::ReplicaData;
use crate::import::facts::version::VersionFrom;
use crate::import::read::answers::NodeAnswers;
use crate::import::read::node_line::address;
use redrill::drill::unknown::UNKNOWN;
use redrill::drill::{Condition, Trouble};
use toml_text::{comment, quoted};

/// `notes` become its first comments. `lacks_outage`: the cluster is down in a way that no run can be.
pub(crate) fn drill(
    config: &ChosenSettings<'_>,
    name: &str,
    mut notes: Vec<String>,
    lacks_outage: bool,
) -> String {
    let (imported, mut text) = (config.imported, String::new());
    comment(
        &mut text,
        &format!("Imported from {}.", imported.known.source),
    );
    let pods = imported.known.in_pods.as_ref();
    notes.extend(pods.iter().flat_map(|pods| pods.deployed.notes.clone()));
    notes.extend(notes::of_nodes(&imported.nodes));
    notes.extend(notes::of_zone_setting(imported.known).filter(|_| imported.zones.len() == 1));
    notes.extend(config.notes());
    notes.extend(config.unknown());
    for note in &notes {
        comment(&mut text, note);
    }
    let victim = kill_step::victim(imported);
    let _ = writeln!(text, "schema = 1\nname = {}", quoted(name));
    let is_up = !imported.has_lost_master();
    let question = match is_up {
        true => format!(
            "What happens when {} is killed?",
            imported.nodes[victim].name
        ),
        false => "How does this cluster recover?".to_owned(),
    };
    let _ = writeln!(text, "question = {}", quoted(&question));
    config.write_server(&mut text);
    let zones: Vec<String> = imported.zones.iter().map(|zone| quoted(zone)).collect();
    let _ = writeln!(text, "\n[cluster]\nzones = [{}]", zones.join(", "));
    config.write_replica_data(&mut text);
    config.write_unknown_logins(&mut text);
    let by_id = |id: &NodeId| imported.nodes.iter().find(|it| it.node.id == *id);
    let members = Vec::from_iter(pods.iter().flat_map(|it| &it.ids).filter_map(by_id));
    let hosts = pods.map(|it| {
        it.deployed
            .hosts(&Vec::from_iter(members.iter().map(|it| &*it.zone)))
    });
    if let Some(hosts) = hosts.filter(|it| !it.is_empty()) {
        let _ = write!(text, "\n[cluster.hosts]\n{hosts}");
    }
    for (node, named) in imported.nodes.iter().enumerate() {
        named.write(
            &mut text,
            imported.known.own_version(named.node.id, config.version),
            pods,
        );
        write_trouble(&mut text, &imported.trouble(node));
    }
    text.extend(pods.map(|it| {
        it.deployed
            .sections(&Vec::from_iter(members.iter().map(|it| &*it.name)))
    }));
    workload_section::write_data(imported.known, &mut text);
    config.write(&mut text);
    next_start_section::write(config, &mut text);
    operations_section::write(imported, lacks_outage, &mut text);
    workload_section::write_workload(imported.known, &mut text);
    if is_up {
        kill_step::write(config, &mut text, victim);
    }
    text
}

impl ChosenSettings<'_> {
    fn answers(&self, named: &NamedNode) -> Option<&NodeAnswers> {
        self.imported.known.answers.get(&named.node.id)
    }

    fn write_server(&self, text: &mut String) {
        if let Some((version, from)) = self.version.zip(self.version_from) {
            let origin = match from {
                VersionFrom::User => "",
                VersionFrom::Info => "from INFO",
                VersionFrom::Image => "from the tag of the image",
                VersionFrom::Guess => "the first one that has these settings",
            };
            let _ = writeln!(
                text,
                "engine = {}{}",
                engine_value(version),
                origin_text(origin)
            );
        } else if self
            .imported
            .nodes
            .iter()
            .any(|it| !it.importing.is_empty())
        {
            // After a failover, Valkey finds the new source of an open slot. Redis 7.0 waits for the old one.
            let _ = writeln!(text, "engine = \"{UNKNOWN}\"   # INFO shows it");
        }
        if let Some((name, origin)) = product(self.imported.known) {
            let _ = writeln!(text, "runs-on = {}{}", quoted(name), origin_text(origin));
        }
    }

    fn write_replica_data(&self, text: &mut String) {
        let known = self.imported.known;
        let is_unknown = |named: &NamedNode| {
            named.condition.is_none_or(Condition::runs) && named.data == Some(ReplicaData::Unknown)
        };
        // Manifests alone describe a cluster that is yet to be created.
        let exists = !known.in_pods.as_ref().is_some_and(|pods| pods.is_assumed);
        if exists && self.imported.nodes.iter().any(is_unknown) {
            let _ = writeln!(
                text,
                "replicas-have-data = \"{UNKNOWN}\"   # \"yes\" if each has master_link_status:up in INFO"
            );
        }
    }

    /// The engine is the only unknown fact without a key that says so.
    fn unknown(&self) -> Option<String> {
        let engine = Engine::default().name();
        self.version.is_none().then(|| {
            format!(
                "Unknown: the engine (assumed: {engine}). Set this below, or import with --engine."
            )
        })
    }

    /// What the nodes said that the drill has no key for.
    fn notes(&self) -> Vec<String> {
        let nodes = &self.imported.nodes;
        // Often all nodes refuse the same.
        let mut problems: LiteMap<&str, Vec<&str>> = LiteMap::new();
        for named in nodes {
            for problem in self
                .answers(named)
                .map_or(&[][..], |answers| &answers.problems)
            {
                problems.entry(problem).or_default().push(&named.name);
            }
        }
        let problems = problems.into_iter();
        let mut notes: Vec<String> = problems
            .map(|(problem, names)| format!("{}: {problem}.", names.join(", ")))
            .collect();
        let lags = nodes.iter().filter_map(|named| self.answers(named)?.lag());
        if let Some((bytes, seconds)) = lags.max() {
            let bytes = grouped(bytes);
            notes.push(format!(
                "Replication lag (INFO): at most {bytes} bytes, last confirmed {seconds} s before."
            ));
        }
        notes
    }
}

impl NamedNode {
    fn write(&self, text: &mut String, version: Option<ServerVersion>, pods: Option<&InPods>) {
        let node = &self.node;
        let _ = writeln!(text, "\n[[cluster.node]]\nname = {}", quoted(&self.name));
        if !self.lacks_id && !pods.is_some_and(|it| it.is_assumed) {
            let _ = writeln!(text, "id = {}", quoted(&node.id.to_string()));
        }
        let _ = writeln!(text, "address = {}", quoted(&address(node)));
        if self.lacks_address {
            text.push_str("address-is-unknown = true\n");
        }
        let _ = writeln!(text, "zone = {}", quoted(&self.zone));
        if let Some(host) = pods.and_then(|it| it.pod(node.id)?.host.as_ref()) {
            let _ = writeln!(text, "host = {}", quoted(&host.name));
        }
        if let Some(version) = version {
            let _ = writeln!(text, "engine = {}", engine_value(version));
        }
        if let Some(master) = &self.master {
            let _ = writeln!(text, "replica-of = {}", quoted(master));
        }
        if self.lacks_shard {
            text.push_str("shard-is-unknown = true\n");
        }
        if self.master.is_none() {
            write_slots(text, "slots", &node.slots.ranges());
        }
        let _ = writeln!(text, "config-epoch = {}", node.config_epoch);
    }
}

fn write_trouble(text: &mut String, trouble: &Trouble) {
    write_slots(text, "importing", &trouble.importing);
    if let Some(condition) = trouble.condition {
        let _ = writeln!(text, "state = {}", quoted(condition.word()));
    }
    if trouble.is_cut_off {
        text.push_str("cut-off = true\n");
    }
    if trouble.lacks_votes {
        text.push_str("votes-are-refused = true\n");
    }
    write_slots(text, "unowned", &trouble.unowned);
}

fn write_slots(text: &mut String, key: &str, ranges: &[SlotRange]) {
    let ranges: Vec<_> = ranges
        .iter()
        .map(|range| quoted(&range.to_string()))
        .collect();
    if !ranges.is_empty() {
        let _ = writeln!(text, "{key} = [{}]", ranges.join(", "));
    }
}

/// A version that no engine has keeps its own name, so that results can mention it.
fn engine_value(version: ServerVersion) -> String {
    match version.is_known() {
        true => quoted(version.engine().name()),
        false => quoted(&version.to_string()),
    }
}

fn origin_text(origin: &str) -> String {
    match origin {
        "" => String::new(),
        origin => format!("   # {origin}"),
    }
}
