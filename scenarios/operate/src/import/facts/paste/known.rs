//! What `redrill incident` asks about a cluster of which it may have no list.

use crate::import::facts::real_cluster::RealCluster;
use crate::import::read::lists;
use crate::import::read::settings::{NodeSettings, settings};

impl RealCluster {
    pub(super) fn without_nodes() -> Self {
        let list = lists::NodeList {
            nodes: Vec::new(),
            doubts: Vec::new(),
            views: Vec::new(),
        };
        Self::of_list(list, "")
    }

    /// Whether there is more than settings.
    #[must_use]
    pub fn shows_state(&self) -> bool {
        !self.nodes.is_empty()
            || self.check.lacks_coverage
            || self.cluster_info.is_failed.is_some()
            || self.all_answers().next().is_some()
    }

    #[must_use]
    pub fn has_whole_list(&self) -> bool {
        !self.nodes.is_empty() && !self.is_partial()
    }

    /// The address of the running node that gave the list.
    #[must_use]
    pub fn asked(&self) -> Option<&str> {
        self.asked.as_deref()
    }

    /// The listed address of each node that has answered, and the one at which we reached it.
    #[must_use]
    pub fn answered(&self) -> Vec<(std::net::SocketAddr, String)> {
        let each = self.nodes.iter().filter_map(|node| {
            let listed = (node.address.ip?, node.address.port).into();
            Some((listed, self.answered_at.get(&node.id)?.clone()))
        });
        each.collect()
    }

    /// The number of nodes that have answered.
    #[must_use]
    pub fn answering(&self) -> usize {
        self.answers
            .values()
            .filter(|answers| answers.runs())
            .count()
    }

    /// All IP addresses and host names in its lists.
    #[must_use]
    pub fn hosts(&self) -> Vec<String> {
        let nodes = self
            .nodes
            .iter()
            .chain(self.views.iter().flat_map(|view| &view.nodes));
        let listed = nodes.flat_map(|node| {
            [
                node.address.ip.map(|ip| ip.to_string()),
                node.hostname.as_ref().map(ToString::to_string),
            ]
        });
        let others = self
            .asked
            .iter()
            .chain(&self.unreached)
            .chain(self.check.open.iter().map(|open| &open.address))
            .chain(self.given.iter().map(|given| &given.address))
            .cloned();
        let hosts: std::collections::BTreeSet<_> = listed.flatten().chain(others).collect();
        hosts.into_iter().collect()
    }

    /// The settings that all nodes are known to run with.
    #[must_use]
    pub fn known_settings(&self) -> NodeSettings {
        let mut known = NodeSettings::default();
        let values = settings()
            .filter_map(|name| Some((name.to_owned(), self.running(name).value()?.to_owned())));
        known.read_reply(&values.collect::<Vec<_>>());
        known
    }
}
