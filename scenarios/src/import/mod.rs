//! Creates a drill from what is known of a real cluster: its list of nodes, its `redis.conf`, or its own answers.

mod answers;
mod assignments;
mod cluster_check;
mod cluster_info;
mod config_file;
mod config_section;
mod damage;
#[cfg(test)]
mod damage_tests;
mod diagnosis;
mod disagreements;
mod doubts;
mod examined;
mod facts;
mod former_masters;
mod health;
mod kubernetes;
mod lists;
mod live;
#[doc(hidden)]
pub mod material;
mod merged;
mod missing_keys;
mod names;
mod next_start_section;
mod notes;
mod operations_section;
mod orphans;
mod outage;
mod passwords;
#[cfg(test)]
mod paste_tests;
mod pasted;
mod products;
mod repairs;
mod settings;
mod shards;
mod short_ids;
mod signs;
mod silence;
#[cfg(test)]
mod tests;
mod text;
mod unowned;
mod views;
mod wrapped;
mod written;
mod zones;

use std::collections::BTreeMap;

use crate::drill::unused::Unused;
use crate::drill::{
    Condition, Diagnostic, Diagnostics, Draft, InvalidDrill, Sources, non_empty_range,
};
use names::{address, assign_addresses, names, order};
use redrill_node::nodes_conf::NodesConfError;
use redrill_node::{Engine, NodeFlags, NodeId, SavedNode, ServerVersion, SlotSet};

pub use crate::drill::node_patterns::{BadZoneRule, ZoneRule};
pub use answers::NodeAnswers;
#[doc(hidden)]
pub use examined::Examined;
#[doc(hidden)]
pub use facts::logins::Login;
#[doc(hidden)]
pub use kubernetes::Kubernetes;
#[doc(hidden)]
pub use live::RunningNodes;
#[doc(hidden)]
pub use repairs::Repair;
#[allow(deprecated, reason = "the old name stays")]
pub use settings::SETTINGS;
pub use settings::{AVAILABILITY_ZONE, HOST_SETTINGS, NodeSettings, settings};
pub use text::Text;

/// An error that prevents the import.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
pub enum ImportError {
    /// The text is not valid.
    #[error(transparent)]
    Unreadable(#[from] NodesConfError),
    /// The file is empty.
    #[error("the file is empty: give a nodes.conf, or all that CLUSTER NODES prints")]
    Empty,
    /// The text contains no nodes.
    #[error("this text does not list the nodes of a cluster")]
    NoList,
    /// The text is a `redis.conf`.
    #[error("this is the configuration of a server, not a list of nodes")]
    Configuration,
    /// The text contains only an error message of the server or of `redis-cli`.
    #[error("instead of the nodes, the text contains an error: {0}")]
    ServerError(String),
    /// No node can be imported.
    #[error("no node in the text has joined a cluster and has an address")]
    NoNodes,
    /// A replica's master is not among the nodes.
    #[error("the master {master} of {replica} is missing in the list of nodes")]
    MasterMissing {
        /// Address of the replica.
        replica: String,
        /// Id of its master.
        master: NodeId,
    },
    /// `redis-cli --cluster check` could not reach the nodes at these addresses, and masters are missing in its output.
    #[error("the list is not complete, because redis-cli could not reach {}", .0.join(", "))]
    Incomplete(Vec<String>),
    /// The text of `--config` has no settings.
    #[error("this text has no settings of a server")]
    NoSettings,
    /// A server would not start with this line of its configuration.
    #[error("line {line}, `{text}`: {problem}")]
    BadSetting {
        line: usize,
        text: String,
        problem: String,
    },
    /// Nodes that no `--zone` matches.
    #[error("no --zone matches {}", .0.join(", "))]
    NoZone(Vec<String>),
    /// A node that matches two zones.
    #[error("{node} matches two zones: {first} and {second}")]
    TwoZones {
        node: String,
        first: String,
        second: String,
    },
    /// A part of a `--zone` that matches no node.
    #[error("--zone {zone}: no node matches `{pattern}`")]
    NoSuchNode { zone: String, pattern: String },
    #[doc(hidden)]
    #[deprecated(since = "0.2.0", note = "is now called `NoSuchNode`")]
    #[error("{pattern}")]
    NobodyThere {
        zone: String,
        pattern: Unused<String>,
    },
}

redrill_sim::debug_as_display!(ImportError);

impl ImportError {
    /// The error with its position in `text`. `shown` is the name of the text in messages.
    #[must_use]
    pub fn explain(&self, shown: &str, text: &str) -> InvalidDrill {
        let names_file = matches!(
            self,
            Self::Configuration | Self::NoSettings | Self::BadSetting { .. }
        );
        let message = match names_file {
            true => format!("{shown}: {self}"),
            false => self.to_string(),
        };
        let help = match self {
            Self::Unreadable(error) => {
                let mut sources = Sources::default();
                let whole = sources.add(shown, &passwords::hidden(text));
                let span = whole.part(&non_empty_range(text, error.span.clone()));
                let mut diagnostics = Diagnostics::default();
                diagnostics.add(Draft::error(&error.problem, span, error.field).help(error.hint));
                let (errors, warnings) = diagnostics.resolve(&sources);
                return InvalidDrill::new(errors, warnings);
            }
            Self::Empty | Self::NoNodes | Self::NoList => {
                "use the output of redis-cli CLUSTER NODES, CLUSTER SHARDS or --cluster check, or the address of a \
                 node: redrill import HOST:PORT"
            }
            Self::Configuration => {
                "import a list of nodes, and give this file to --config: redrill import nodes.txt --config redis.conf"
            }
            Self::NoSettings => "use a redis.conf, or the output of CONFIG GET \"*\" or INFO",
            Self::BadSetting { .. } => "a server does not start with this line: correct it",
            Self::ServerError(_) => {
                "correct the address or the password, and run CLUSTER NODES again"
            }
            Self::MasterMissing { .. } => diagnosis::unreachable_addresses(text)
                .unwrap_or("use the complete output of CLUSTER NODES"),
            Self::Incomplete(_) => {
                "use the output of CLUSTER NODES, which also has the nodes that are down"
            }
            Self::NoZone(_) => {
                "add them to a --zone, by network (10.1.0.0/16), host, host:port, port, or name (m1)"
            }
            Self::TwoZones { .. } => "remove it from one of the zones",
            #[allow(deprecated, reason = "it has no value")]
            Self::NoSuchNode { .. } | Self::NobodyThere { .. } => "correct it or remove it",
        };
        InvalidDrill::one(Diagnostic::without_position(message, help))
    }
}

/// What is known of a real cluster.
///
/// ```
/// # fn main() -> Result<(), redrill::import::ImportError> {
/// # let nodes = "86f7e437faa5a7fce15d1ddcb9eaeaea377667b8 10.1.0.1:6379@16379 myself,master - 0 0 1 connected 0-16383";
/// use redrill::import::RealCluster;
///
/// let cluster = RealCluster::parse(nodes, "nodes.txt")?.with_config("appendonly yes", "redis.conf")?;
/// let drill = cluster.drill("mine", &[])?;
/// assert!(drill.text.contains("appendonly = \"yes\""));
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct RealCluster {
    source: String,
    nodes: Vec<SavedNode>,
    doubts: Vec<doubts::Doubt>,
    /// The lists of one moment from which `nodes` is made. A `nodes.conf` is no such list: its node may be down.
    views: Vec<merged::View>,
    cluster_info: cluster_info::ClusterInfo,
    /// `None` unless all nodes that run have counted them.
    unowned_keys: Option<unowned::KeyCounts>,
    /// The zones that the list of nodes names.
    zones: BTreeMap<NodeId, String>,
    /// The addresses of nodes that are missing in the list.
    unreached: Vec<String>,
    /// The address of the node that gave the list.
    asked: Option<String>,
    cli_options: Vec<String>,
    version: Option<ServerVersion>,
    /// The settings of all nodes.
    sources: Vec<facts::Source>,
    inputs: facts::Inputs,
    /// What running nodes said about themselves.
    answers: BTreeMap<NodeId, NodeAnswers>,
    /// Saved replies to `INFO` that do not show their sender.
    answers_of_unknown_nodes: Vec<NodeAnswers>,
    in_pods: Option<kubernetes::InPods>,
}

/// A drill for a real cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ImportedDrill {
    /// The text of the drill file.
    pub text: String,
    /// Why the cluster cannot recover by itself now, and what has helped in the simulation. Commands have lines of their
    /// own.
    pub problems: Vec<String>,
    /// Where the drill differs from the real cluster: servers and values that redrill does not know. The drill has these
    /// sentences as comments.
    pub warnings: Vec<String>,
}

impl RealCluster {
    /// Reads the nodes from the output of `CLUSTER NODES`, `CLUSTER SHARDS`, `redis-cli --cluster check` or `redis-cli
    /// --cluster call`. Text around them, such as prompts, is ignored. The drill mentions `source`.
    ///
    /// # Errors
    /// [`ImportError`] if there are no nodes, or a line is damaged.
    pub fn parse(text: &(impl Text + ?Sized), source: &str) -> Result<Self, ImportError> {
        Self::new(text, false, source)
    }

    #[doc(hidden)]
    pub fn nodes(&self) -> &[SavedNode] {
        &self.nodes
    }

    /// Reads the nodes from a complete `nodes.conf`.
    ///
    /// # Errors
    /// [`ImportError`] if a node would not accept the file either.
    pub fn parse_state_file(
        text: &(impl Text + ?Sized),
        source: &str,
    ) -> Result<Self, ImportError> {
        Self::new(text, true, source)
    }

    fn new(
        text: &(impl Text + ?Sized),
        is_state_file: bool,
        source: &str,
    ) -> Result<Self, ImportError> {
        let list = lists::nodes(text, is_state_file)?;
        let unreached = lists::unreached(&text.text());
        // Otherwise their slots would seem to have no owner.
        let owned: usize = list
            .nodes
            .iter()
            .map(|node| node.slots.iter().count())
            .sum();
        if !unreached.is_empty() && owned < redrill_node::SLOT_COUNT {
            return Err(ImportError::Incomplete(unreached));
        }
        Ok(Self {
            cluster_info: cluster_info::ClusterInfo::in_text(&text.text()),
            zones: lists::zones(&text.text()),
            unreached,
            ..Self::of_list(list, source)
        })
    }

    fn of_list(list: lists::NodeList, source: &str) -> Self {
        Self {
            source: source.to_owned(),
            nodes: list.nodes,
            doubts: list.doubts,
            views: list.views,
            cluster_info: cluster_info::ClusterInfo::default(),
            unowned_keys: None,
            zones: BTreeMap::new(),
            unreached: Vec::new(),
            asked: None,
            cli_options: Vec::new(),
            version: None,
            sources: Vec::new(),
            inputs: facts::Inputs::default(),
            answers: BTreeMap::new(),
            answers_of_unknown_nodes: Vec::new(),
            in_pods: None,
        }
    }

    /// Takes the settings of all nodes from a `redis.conf`, or from a saved output of `CONFIG GET` or `INFO`. Passwords and
    /// paths are not copied. Several `redis.conf` add up, as included ones do.
    ///
    /// # Errors
    /// [`ImportError`] if the text has no settings, or one with an invalid value.
    pub fn with_config(mut self, text: &str, source: &str) -> Result<Self, ImportError> {
        self.read_settings(text, source)?;
        Ok(self)
    }

    /// Sets the version of the servers to that of an engine.
    #[must_use]
    pub fn with_engine(self, engine: Engine) -> Self {
        self.with_version(engine.into())
    }

    /// Sets the version of the servers. If no engine has it, all results of the drill say so.
    #[must_use]
    pub fn with_version(mut self, version: ServerVersion) -> Self {
        self.version = Some(version);
        self
    }

    /// Says which node gave the list. Its host name can show a managed service.
    #[must_use]
    pub fn asked_at(mut self, address: &str) -> Self {
        self.asked = Some(address.to_owned());
        self
    }

    /// Adds what the nodes said about themselves.
    #[must_use]
    pub fn with_answers(mut self, answers: BTreeMap<NodeId, NodeAnswers>) -> Self {
        for (id, mut answers) in answers {
            // Only its own line has the open slots of a node.
            let list = answers.list.take().unwrap_or_default();
            let lines = lists::printed_nodes(&list).unwrap_or_default();
            let own = lines.into_iter().find(|line| line.id == id);
            if let Some((node, own)) = self.nodes.iter_mut().find(|node| node.id == id).zip(own) {
                node.migrating = own.migrating;
                node.importing = own.importing;
            }
            self.answers.insert(id, answers);
        }
        self
    }

    /// The node that printed the list.
    #[must_use]
    pub fn myself(&self) -> Option<NodeId> {
        let mut nodes = self.nodes.iter();
        nodes
            .find(|node| node.flags.contains(NodeFlags::MYSELF))
            .map(|node| node.id)
    }

    /// The ids and addresses of the nodes, to ask them.
    pub fn addresses(&self) -> impl Iterator<Item = (NodeId, String)> {
        let nodes = self.nodes.iter().filter(|node| is_member(node));
        nodes.filter_map(|node| Some((node.id, names::reachable(node)?)))
    }

    /// Whether a node has printed one of the lists, and so runs.
    fn has_view_of(&self, node: NodeId) -> bool {
        self.views.iter().any(|view| view.observer() == Some(node))
    }

    /// The zone of a node's host, or its `availability-zone`.
    fn zone_of(&self, node: NodeId) -> Option<&str> {
        let answered = || self.answers.get(&node).and_then(NodeAnswers::zone);
        (self.in_pods.as_ref())
            .and_then(|it| it.pod(node)?.host.as_ref()?.zone.as_deref())
            .or_else(answered)
            .or_else(|| self.zones.get(&node).map(String::as_str))
    }

    /// What was understood and assumed of its pods, for the terminal.
    #[doc(hidden)]
    #[must_use]
    pub fn kubernetes_summary(&self) -> Option<String> {
        Some(self.in_pods.as_ref()?.deployed.summary())
    }

    /// Creates the drill. It kills a master that can be replaced, if there is one.
    ///
    /// # Errors
    /// [`ImportError`] if the zones do not match the nodes, or a master is missing.
    pub fn drill(&self, name: &str, zones: &[ZoneRule]) -> Result<ImportedDrill, ImportError> {
        Ok(self.examine(name, zones)?.drill)
    }
}

/// Creates a drill for the cluster that `text` describes. `name` is the drill's name, `source` is
/// mentioned in a comment. Text around the nodes, such as prompts, is ignored, unless
/// `is_state_file` says that the text is a complete `nodes.conf`.
///
/// # Errors
/// [`ImportError`] if the text is invalid or the zones do not match the nodes.
pub fn import(
    text: &(impl Text + ?Sized),
    is_state_file: bool,
    zones: &[ZoneRule],
    name: &str,
    source: &str,
) -> Result<String, ImportError> {
    let cluster = RealCluster::new(text, is_state_file, source)?;
    Ok(cluster.drill(name, zones)?.text)
}

/// Why the cluster that `text` describes cannot recover by itself, and what an operator must do.
///
/// # Errors
/// As [`import`].
pub fn problems(
    text: &(impl Text + ?Sized),
    is_state_file: bool,
) -> Result<Vec<String>, ImportError> {
    let cluster = RealCluster::new(text, is_state_file, "")?;
    Ok(cluster.drill("cluster", &[])?.problems)
}

/// A real cluster with the names, zones and addresses that its nodes have in the drill.
struct Imported<'a> {
    known: &'a RealCluster,
    nodes: Vec<NamedNode>,
    zones: Vec<String>,
    notes: Vec<String>,
    /// Why slots have no master.
    problems: Vec<diagnosis::Problem>,
    /// See [`orphans::Families::presumed`].
    presumed: SlotSet,
}

struct NamedNode {
    name: String,
    node: SavedNode,
    master: Option<String>,
    zone: String,
    /// Whether we take it for down, see [`silence::mark_lost`].
    is_lost: bool,
    condition: Option<Condition>,
    importing: SlotSet,
    lacks_address: bool,
    lacks_id: bool,
    /// Whether `master` is only assumed, see [`former_masters`].
    lacks_shard: bool,
    is_pod: bool,
    /// The replica that it follows instead of `master`.
    follows: Option<NodeId>,
    /// Whether we added it as a placeholder for the missing master of some replicas.
    is_added: bool,
}

impl<'a> Imported<'a> {
    fn new(known: &'a RealCluster, rules: &[ZoneRule]) -> Result<Self, ImportError> {
        let families = orphans::Families::of(known)?;
        let mut kept = families.nodes;
        if kept.is_empty() {
            return Err(ImportError::NoNodes);
        }
        let former = former_masters::find(&known.nodes);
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
                importing: SlotSet::new(),
                lacks_address: node.address.ip.is_none(),
                lacks_id: known.has_invented(node.id) || families.added.contains(&node.id),
                follows: families.chained.get(&node.id).copied(),
                is_added: families.added.contains(&node.id),
                lacks_shard: former
                    .iter()
                    .any(|former| former.node.id == node.id && former.is_assumed),
                is_pod: false,
                node,
            })
            .collect();
        nodes.sort_by_key(|named| (named.master.is_some(), order(&named.name)));
        names::name_after_pods(&mut nodes, known);
        let zones = zones::assign(&mut nodes, rules)?;
        silence::mark_lost(&mut nodes, known);
        diagnosis::mark_conditions(&mut nodes, known);
        let problems = diagnosis::diagnose(&nodes, known, &families.presumed);
        let mut notes =
            Vec::from_iter((!problems.is_empty()).then(|| outage::paragraph(&problems)));
        notes.extend(
            known
                .in_pods
                .iter()
                .flat_map(|it| it.deployed.notes.clone()),
        );
        notes.extend(notes::of_nodes(&nodes));
        notes.extend(notes::of_zone_setting(known).filter(|_| zones.len() == 1));
        assign_addresses(&mut nodes);
        Ok(Self {
            known,
            nodes,
            zones,
            notes,
            problems,
            presumed: families.presumed,
        })
    }

    fn find(&self, id: NodeId) -> Option<&NamedNode> {
        self.nodes.iter().find(|named| named.node.id == id)
    }

    /// Those that have none in the drill either.
    fn unowned_slots(&self) -> SlotSet {
        unowned::slots(self.nodes.iter().map(|named| &named.node))
    }

    /// The master that the drill kills: the first one with a replica that can replace it. Without
    /// one, it is the first master.
    fn victim(&self) -> &NamedNode {
        let is_replaceable = |named: &&NamedNode| named.owns_slots() && self.has_successor(named);
        (self.nodes.iter().find(is_replaceable)).unwrap_or(&self.nodes[0])
    }

    fn has_lost_master(&self) -> bool {
        self.lost_masters().next().is_some()
    }

    fn lost_masters(&self) -> impl Iterator<Item = &NamedNode> {
        self.nodes
            .iter()
            .filter(|named| named.owns_slots() && named.is_lost)
    }

    fn has_successor(&self, master: &NamedNode) -> bool {
        (self.nodes.iter()).any(|named| {
            named.master.as_ref() == Some(&master.name)
                && named.condition.is_none()
                && !named.node.flags.contains(NodeFlags::NOFAILOVER)
        })
    }
}

impl NamedNode {
    fn has(&self, flag: NodeFlags) -> bool {
        self.node.flags.contains(flag)
    }

    fn owns_slots(&self) -> bool {
        self.master.is_none() && !self.node.slots.is_empty()
    }
}

/// Whether a node belongs to the cluster. A node that owns slots does, even without an address.
fn is_member(node: &SavedNode) -> bool {
    let flags = node.flags;
    let has_address = node.address.ip.is_some() || node.hostname.is_some() || node.address.port > 0;
    !flags.contains(NodeFlags::HANDSHAKE)
        && (flags.contains(NodeFlags::MYSELF)
            || !node.slots.is_empty()
            || (has_address && !flags.contains(NodeFlags::NOADDR)))
}
