//! Writes the drill for a real cluster, and says where its values come from.

mod config_section;
mod next_start_section;
pub(crate) mod notes;
mod operations_section;
mod pod_overrides;
mod pod_sections;
mod toml_text;

use std::collections::BTreeMap;
use std::fmt::Write;

use indexmap::IndexSet;
use redrill_node::{Engine, NodeId, ServerVersion, UnknownServer};
use redrill_reports::diagnostics::{Diagnostic, codes};
use redrill_reports::text::grouped;
use redrill_sim::succession::quorum;

use crate::diagnosis::damage::warning;
use crate::drill::Condition;
use crate::drill::obstacles::no_majority_text;
use crate::drill::unknown::UNKNOWN;
use crate::import::facts::imported::{Imported, NamedNode};
use crate::import::facts::pods::InPods;
use crate::import::facts::products::product;
use crate::import::facts::replicas::ReplicaData;
use crate::import::read::answers::NodeAnswers;
use crate::import::read::node_line::address;
use crate::import::read::source::most_common;
use config_section::ConfigSection;
use toml_text::{comment, quoted};

/// The default of `cluster-node-timeout`, in ms.
const NODE_TIMEOUT_MS: f64 = 15_000.0;

const MEBIBYTE: f64 = 1_048_576.0;

/// The text of the drill, and its warnings.
pub(crate) fn drill(imported: &Imported<'_>, name: &str) -> (String, Vec<Diagnostic>) {
    let mut text = String::new();
    let facts = Facts::new(imported);
    comment(
        &mut text,
        &format!("Imported from {}.", imported.known.source),
    );
    let warnings = facts.warnings();
    let mut notes: Vec<_> = warnings.iter().map(Diagnostic::paragraph).collect();
    notes.extend(imported.notes.iter().cloned());
    notes.extend(facts.notes());
    notes.extend(facts.unknown());
    for note in &notes {
        comment(&mut text, note);
    }
    let victim = imported.victim();
    let _ = writeln!(text, "schema = 1\nname = {}", quoted(name));
    let is_up = !imported.has_lost_master();
    let question = match is_up {
        true => format!("What happens when {} is killed?", victim.name),
        false => "How does this cluster recover?".to_owned(),
    };
    let _ = writeln!(text, "question = {}", quoted(&question));
    facts.write_server(&mut text);
    let zones: Vec<String> = imported.zones.iter().map(|zone| quoted(zone)).collect();
    let _ = writeln!(text, "\n[cluster]\nzones = [{}]", zones.join(", "));
    facts.write_replica_data(&mut text);
    facts.config.write_unknown_logins(&mut text);
    let pods = imported.known.in_pods.as_ref();
    let by_id = |id: &NodeId| imported.nodes.iter().find(|it| it.node.id == *id);
    let members = Vec::from_iter(pods.iter().flat_map(|it| &it.ids).filter_map(by_id));
    let hosts = pods.map(|it| {
        it.deployed
            .hosts(&Vec::from_iter(members.iter().map(|it| &*it.zone)))
    });
    if let Some(hosts) = hosts.filter(|it| !it.is_empty()) {
        let _ = write!(text, "\n[cluster.hosts]\n{hosts}");
    }
    for named in &imported.nodes {
        named.write(&mut text, facts.own_version(named), pods);
    }
    text.extend(pods.map(|it| {
        it.deployed
            .sections(&Vec::from_iter(members.iter().map(|it| &*it.name)))
    }));
    facts.write_data(&mut text);
    facts.config.write(&mut text);
    next_start_section::write(&facts.config, &mut text);
    operations_section::write(imported, &mut text);
    facts.write_workload(&mut text);
    if is_up {
        facts.write_step(&mut text, victim);
    }
    (text, warnings)
}

/// The settings and the load of the cluster, as far as they are known.
struct Facts<'a> {
    imported: &'a Imported<'a>,
    /// The version of most nodes, and where it is from.
    version: Option<(ServerVersion, &'static str)>,
    config: ConfigSection<'a>,
}

/// The origin of a version that neither the user nor a server has named.
const GUESSED: &str = "the first one that has these settings";

impl<'a> Facts<'a> {
    fn new(imported: &'a Imported<'a>) -> Self {
        let known = imported.known;
        let answered = || most_common(known.all_answers().filter_map(NodeAnswers::version));
        let version = (known.version.map(|version| (version, "")))
            .or_else(|| Some((answered()?, "from INFO")))
            .or_else(|| {
                Some((
                    known.in_pods.as_ref()?.deployed.version()?,
                    "from the tag of the image",
                ))
            })
            .or_else(|| {
                Some((
                    known
                        .sources
                        .iter()
                        .find_map(|source| source.settings.needed_engine())?
                        .into(),
                    GUESSED,
                ))
            });
        let engine = version.map_or_else(Engine::default, |(it, _)| it.engine());
        Self {
            imported,
            version,
            config: ConfigSection::new(imported, engine),
        }
    }

    fn answers(&self, named: &NamedNode) -> Option<&NodeAnswers> {
        self.imported.known.answers.get(&named.node.id)
    }

    /// The version of a node that runs another one than most.
    fn own_version(&self, named: &NamedNode) -> Option<ServerVersion> {
        let known = self.imported.known;
        let of_image = || known.in_pods.as_ref()?.pod(named.node.id)?.version;
        let own = match known.all_answers().any(|it| it.version().is_some()) {
            true => self.answers(named)?.version()?,
            false => of_image()?,
        };
        let common = self.version.map(|(version, _)| version);
        (known.version.is_none() && Some(own) != common).then_some(own)
    }

    /// Where the drill differs from the real cluster.
    fn warnings(&self) -> Vec<Diagnostic> {
        let known = self.imported.known;
        let common = self.version.map(|(version, _)| version);
        let engine = common.map_or_else(Engine::default, ServerVersion::engine);
        let product = product(known).map(|(name, _)| UnknownServer {
            server: name.to_owned(),
            engine,
        });
        let own = (self.imported.nodes.iter()).filter_map(|named| self.own_version(named));
        let versions = common
            .into_iter()
            .chain(own)
            .filter_map(ServerVersion::unknown);
        let servers = product.into_iter().chain(versions);
        let servers: IndexSet<String> = servers.map(|it| it.to_string()).collect();
        let unknown = |sentences| {
            warning(
                codes::UNKNOWN_SERVER,
                "Your servers may fail over differently",
            )
            .consequence(sentences)
        };
        let mut warnings = Vec::from_iter(self.missing_masterauth());
        warnings.extend(servers.into_iter().map(unknown));
        if let Some((_, GUESSED)) = self.version {
            let guess = format!(
                "The drill uses {}, {GUESSED}; --engine gives the real one.",
                engine.name()
            );
            warnings
                .push(warning(codes::UNKNOWN_SERVER, "The version is unknown").consequence(guess));
        }
        warnings.extend(crate::diagnosis::damage::warnings(self.imported));
        warnings.extend(crate::import::facts::lost_nodes::cut_off(
            &self.imported.nodes,
            known,
        ));
        warnings.extend(known.list_warnings());
        warnings.extend(known.unreached.iter().map(|address| {
            let title = format!("redis-cli could not reach {address}, so this node may be missing");
            warning(codes::INCOMPLETE_LIST, title).consequence("CLUSTER NODES lists all nodes.")
        }));
        warnings.extend(self.config.warnings());
        warnings
    }

    fn write_server(&self, text: &mut String) {
        if let Some((version, origin)) = self.version {
            let _ = writeln!(
                text,
                "engine = {}{}",
                engine_value(version),
                origin_text(origin)
            );
        }
        if let Some((name, origin)) = product(self.imported.known) {
            let _ = writeln!(text, "runs-on = {}{}", quoted(name), origin_text(origin));
        }
    }

    fn missing_masterauth(&self) -> Option<Diagnostic> {
        let nodes = self.imported.nodes.iter();
        let refused = nodes.filter(|named| named.condition == Some(Condition::NoMasterauth));
        let names: Vec<_> = refused.map(|named| named.name.as_str()).collect();
        let evidence = format!(
            "So these replicas cannot log in to their masters, and have no data: {}.",
            names.join(", ")
        );
        let mut missing = warning(
            codes::MISSING_MASTERAUTH,
            "requirepass is set, and masterauth is not",
        )
        .nodes(names)
        .evidence([evidence]);
        if self.imported.known.asked.is_none() {
            missing = missing.consequence(
                "If the servers get masterauth elsewhere, give the output of INFO to --config.",
            );
        }
        (!missing.nodes.is_empty()).then_some(missing)
    }

    fn write_replica_data(&self, text: &mut String) {
        let known = self.imported.known;
        let is_unknown = |named: &NamedNode| {
            named.master.is_some()
                && named.condition.is_none_or(Condition::runs)
                && known.data_of(&named.node) == ReplicaData::Unknown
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
        let mut problems: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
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

    fn write_data(&self, text: &mut String) {
        let answers = self.imported.known.all_answers();
        let sizes = answers.filter_map(|it| it.number("used_memory_dataset"));
        let largest = sizes.fold(0.0, f64::max) / MEBIBYTE;
        if largest >= 1.0 {
            let _ = writeln!(
                text,
                "\n[data]\nsize = \"{largest:.0}MiB\"   # the largest used_memory_dataset in INFO"
            );
        }
    }

    fn write_workload(&self, text: &mut String) {
        text.push_str("\n[workload]\n");
        let answers = || self.imported.known.all_answers();
        let operations: f64 = answers()
            .filter_map(|it| it.number("instantaneous_ops_per_sec"))
            .sum();
        let writes: Vec<f64> = answers().filter_map(|it| it.writes_per_s).collect();
        if !writes.is_empty() {
            let (operations, writes) = (
                grouped(operations as u64),
                grouped(writes.iter().sum::<f64>() as u64),
            );
            comment(
                text,
                &format!(
                    "The real cluster had {operations} commands/s, and changed {writes} keys/s (INFO). A small load is \
                     enough to see what a failure does, and runs faster."
                ),
            );
        }
        text.push_str("clients = { per-zone = 1, rate = \"100/s\", timeout = \"500ms\" }\n");
    }

    fn write_step(&self, text: &mut String, victim: &NamedNode) {
        text.push_str("\n[[step]]\nat = \"10s\"\njitter = \"1s\"\n");
        let _ = writeln!(text, "crash = \"{}\"", victim.name);
        if self.imported.known.in_pods.is_some() {
            text.push_str(
                "how = \"power-off\"   # after a kill, the kubelet would restart it at once\n",
            );
        }
        text.push_str("restart-after = \"60s\"\n");
        if let Some(obstacle) = self.obstacle(victim) {
            let _ = writeln!(text, "expect = \"no-failover\"   # {obstacle}");
            return;
        }
        let timeout = self
            .config
            .get("cluster-node-timeout")
            .and_then(|it| it.parse().ok());
        let limit_s = (1.5 * timeout.unwrap_or(NODE_TIMEOUT_MS) / 1000.0 + 5.0).ceil();
        let _ = writeln!(
            text,
            "expect = \"failover\"\n\n\
             [expect]\n\
             failover-time = \"max < {limit_s}s\"   # 1 to 1.5 node-timeouts, then up to 3 s for the election\n\
             false-failovers = \"count == 0\""
        );
    }

    /// Why no replica can take over for this master; `None` if one can.
    fn obstacle(&self, victim: &NamedNode) -> Option<String> {
        let voters = self
            .imported
            .nodes
            .iter()
            .filter(|named| named.owns_slots());
        let voters = voters.count();
        if !victim.owns_slots() {
            Some(format!("{} has no slots", victim.name))
        } else if !self.imported.has_successor(victim) {
            Some("no master has a replica that could replace it".to_owned())
        } else if voters <= quorum(voters) {
            Some(no_majority_text(voters, 1))
        } else {
            None
        }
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
        let own = Some(&*node.slots).filter(|_| self.master.is_none());
        for (key, slots) in [("slots", own), ("importing", Some(&self.importing))] {
            let ranges = Vec::from_iter(
                slots
                    .iter()
                    .flat_map(|it| it.ranges())
                    .map(|it| quoted(&it.to_string())),
            );
            text.extend((!ranges.is_empty()).then(|| format!("{key} = [{}]\n", ranges.join(", "))));
        }
        let _ = writeln!(text, "config-epoch = {}", node.config_epoch);
        text.extend(
            self.condition
                .map(|it| format!("state = {}\n", quoted(it.word()))),
        );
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
