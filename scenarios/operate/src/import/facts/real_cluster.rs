//! All evidence about a real cluster, before it is joined.

use std::collections::BTreeMap;

use redrill_node::{NodeFlags, NodeId, SavedNode, ServerVersion, Slot};

use super::copies::told::Told;
use super::live::Given;
use super::logged::Logged;
use super::lone_nodes::LoneNode;
use super::pods::InPods;
use super::settings::Inputs;
use super::unowned_slots::KeyCounts;
use crate::import::read::answers::NodeAnswers;
use crate::import::read::cluster_check_warnings::CheckWarnings;
use crate::import::read::error::ImportError;
use crate::import::read::list_doubts::Doubt;
use crate::import::read::look::Look;
use crate::import::read::node_line::{is_member, reachable};
use crate::import::read::source::Source;
use crate::import::read::{cluster_info, lists, merged};

/// What is known of a real cluster.
///
/// ```
/// # fn main() -> Result<(), redrill_operate::import::ImportError> {
/// # let nodes = "86f7e437faa5a7fce15d1ddcb9eaeaea377667b8 10.1.0.1:6379@16379 myself,master - 0 0 1 connected 0-16383";
/// use redrill_operate::import::RealCluster;
///
/// let cluster = RealCluster::parse(nodes, "nodes.txt")?.with_config("appendonly yes", "redis.conf")?;
/// let drill = cluster.drill("mine", &[])?;
/// assert!(drill.text.contains("appendonly = \"yes\""));
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct RealCluster {
    pub(crate) source: String,
    pub(crate) nodes: Vec<SavedNode>,
    pub(crate) doubts: Vec<Doubt>,
    /// The lists of one moment from which `nodes` is made. A `nodes.conf` is no such list: its node may be down.
    pub(crate) views: Vec<merged::View>,
    pub(crate) cluster_info: cluster_info::ClusterInfo,
    /// `None` unless all nodes that run have counted them.
    pub(crate) unowned_keys: Option<KeyCounts>,
    /// The slots in which this node has imported keys, and to which their owner sends no client.
    pub(crate) stranded: Vec<(Slot, NodeId)>,
    /// The replicas of silent masters that have keys, but only in the slots of other shards.
    pub(crate) migrated: Vec<NodeId>,
    /// The zones that the list of nodes names.
    zones: BTreeMap<NodeId, String>,
    /// The addresses of nodes that are missing in the list.
    pub(crate) unreached: Vec<String>,
    /// The address of the node that gave the list.
    pub(crate) asked: Option<String>,
    /// Where each node has answered us.
    pub(crate) answered_at: BTreeMap<NodeId, String>,
    /// Whether `nodes` are from a `nodes.conf`.
    pub(crate) is_of_state_file: bool,
    pub(crate) cli_options: Vec<String>,
    pub(crate) version: Option<ServerVersion>,
    /// The settings of all nodes.
    pub(crate) sources: Vec<Source>,
    pub(crate) inputs: Inputs,
    /// What running nodes said about themselves.
    pub(crate) answers: BTreeMap<NodeId, NodeAnswers>,
    /// Saved replies to `INFO` that do not show their sender.
    pub(crate) answers_of_unknown_nodes: Vec<NodeAnswers>,
    pub(crate) in_pods: Option<InPods>,
    pub(crate) check: CheckWarnings,
    pub(crate) logged: Vec<(NodeId, Logged)>,
    pub(crate) looks: Vec<Look>,
    pub(crate) told: Told,
    /// The further addresses that the user has given.
    pub(crate) given: Vec<Given>,
    /// The running nodes that know only themselves, in the order of their addresses.
    pub(crate) lone: Vec<LoneNode>,
    pub(crate) names_in_logs: BTreeMap<NodeId, String>,
}

impl RealCluster {
    /// Reads the nodes from the output of `CLUSTER NODES`, `CLUSTER SHARDS`, `redis-cli --cluster check` or `redis-cli
    /// --cluster call`. Text around them, such as prompts, is ignored. The drill mentions `source`.
    ///
    /// # Errors
    /// [`ImportError`] if there are no nodes, or a line is damaged.
    pub fn parse(text: &str, source: &str) -> Result<Self, ImportError> {
        Self::new(text, false, source)
    }

    pub fn nodes(&self) -> &[SavedNode] {
        &self.nodes
    }

    /// Reads the nodes from a complete `nodes.conf`.
    ///
    /// # Errors
    /// [`ImportError`] if a node would not accept the file either.
    pub fn parse_state_file(text: &str, source: &str) -> Result<Self, ImportError> {
        Self::new(text, true, source)
    }

    pub(crate) fn new(text: &str, is_state_file: bool, source: &str) -> Result<Self, ImportError> {
        let list = lists::nodes(text, is_state_file)?;
        let unreached = lists::unreached(text);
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
            cluster_info: cluster_info::ClusterInfo::in_text(text),
            check: CheckWarnings::in_text(text),
            zones: lists::zones(text),
            unreached,
            is_of_state_file: is_state_file,
            ..Self::of_list(list, source)
        })
    }

    pub(crate) fn of_list(list: lists::NodeList, source: &str) -> Self {
        Self {
            names_in_logs: BTreeMap::new(),
            source: source.to_owned(),
            nodes: list.nodes,
            doubts: list.doubts,
            views: list.views,
            cluster_info: cluster_info::ClusterInfo::default(),
            unowned_keys: None,
            stranded: Vec::new(),
            migrated: Vec::new(),
            zones: BTreeMap::new(),
            unreached: Vec::new(),
            asked: None,
            answered_at: BTreeMap::new(),
            is_of_state_file: false,
            cli_options: Vec::new(),
            version: None,
            sources: Vec::new(),
            inputs: Inputs::default(),
            answers: BTreeMap::new(),
            answers_of_unknown_nodes: Vec::new(),
            in_pods: None,
            check: CheckWarnings::default(),
            logged: Vec::new(),
            looks: Vec::new(),
            told: Told::default(),
            given: Vec::new(),
            lone: Vec::new(),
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
        nodes.filter_map(|node| Some((node.id, reachable(node)?)))
    }

    /// Whether a node has printed one of the lists, and so runs.
    pub(crate) fn has_view_of(&self, node: NodeId) -> bool {
        self.view_of(node).is_some()
    }

    pub(crate) fn view_of(&self, node: NodeId) -> Option<&merged::View> {
        self.views.iter().find(|view| view.observer() == Some(node))
    }

    /// The zone of a node's host, or its `availability-zone`.
    pub(crate) fn zone_of(&self, node: NodeId) -> Option<&str> {
        let answered = || self.answers.get(&node).and_then(NodeAnswers::zone);
        (self.in_pods.as_ref())
            .and_then(|it| it.pod(node)?.host.as_ref()?.zone.as_deref())
            .or_else(answered)
            .or_else(|| self.zones.get(&node).map(String::as_str))
    }

    /// What was understood and assumed of its pods, for the terminal.
    #[must_use]
    pub fn kubernetes_summary(&self) -> Option<String> {
        Some(self.in_pods.as_ref()?.deployed.summary())
    }
}

impl RealCluster {
    /// For a list whose ids are compared with those in logs.
    ///
    /// # Errors
    /// [`ImportError::Unreadable`] if the list has shortened ids.
    pub fn with_whole_ids(self) -> Result<Self, ImportError> {
        if self.nodes.iter().any(|node| self.has_invented(node.id)) {
            let problem = "the node ids are shortened, so they do not match those in the logs";
            return Err(lists::damage("", 0..0, "id", problem.to_owned()).into());
        }
        Ok(self)
    }
}

impl RealCluster {
    /// Whether the list may be that of a part of the cluster.
    pub(crate) fn is_partial(&self) -> bool {
        self.doubts.iter().any(Doubt::forbids_repair)
    }

    /// Whether nothing shows a node that runs, and so each may be stopped.
    #[must_use]
    pub fn has_only_files(&self) -> bool {
        self.is_of_state_file && self.answers.is_empty() && self.answers_of_unknown_nodes.is_empty()
    }

    /// People look at files, or choose among them, when nodes are stopped.
    pub(crate) fn are_all_stopped(&self) -> bool {
        self.has_only_files() && !(self.looks.is_empty() && self.told.is_empty())
    }

    pub(crate) fn has_two_masters(&self) -> bool {
        self.doubts
            .iter()
            .any(|doubt| matches!(doubt, Doubt::TwoMasters(_)))
    }

    pub(crate) fn has_invented(&self, id: NodeId) -> bool {
        self.doubts
            .iter()
            .any(|doubt| matches!(doubt, Doubt::InventedIds(ids) if ids.contains(&id)))
    }
}
