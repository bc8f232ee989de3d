//! Running nodes that know only themselves: they are new, or have lost their `nodes.conf`.
//!
//! Such a node is a master with a new id, whatever it was before. At its start it claims the slots in which it has keys, so
//! its own line shows the shard of its copy. If two of them meet as they are, the higher epoch wins, and that is chance.

use std::net::SocketAddr;

use redrill_node::{SLOT_COUNT, SavedNode, SlotSet};

use super::live::Occupant;
use super::real_cluster::RealCluster;
use crate::import::read::answers::NodeAnswers;
use crate::import::read::list_doubts::Doubt;
use crate::import::read::merged::View;

#[derive(Clone, Debug)]
pub(crate) struct LoneNode {
    /// Where we have asked it. It is also its name in results, because no drill has the node.
    pub(crate) address: String,
    pub(crate) line: SavedNode,
    pub(crate) answers: NodeAnswers,
}

impl LoneNode {
    /// `None` if it knows another node, or owns all slots and so is a cluster by itself.
    pub(super) fn of(address: &str, view: &View, answers: &NodeAnswers) -> Option<Self> {
        let [line] = &view.nodes[..] else {
            return None;
        };
        (line.slots.len() < SLOT_COUNT).then(|| Self {
            address: address.to_owned(),
            line: line.clone(),
            answers: answers.clone(),
        })
    }

    /// `None` while it loads, or if it refuses `INFO`.
    pub(crate) fn keys(&self) -> Option<u64> {
        self.answers.loaded_keys()
    }

    pub(crate) fn has_keys(&self) -> bool {
        self.keys().is_some_and(|keys| keys > 0)
    }

    /// A replica of its old id keeps connecting to its address, and copies whatever it has.
    pub(crate) fn has_replicas(&self) -> bool {
        self.answers.replicas().next().is_some()
    }

    /// How many of these slots it claims.
    pub(crate) fn claims_among(&self, slots: &SlotSet) -> usize {
        let own = self.line.slots.iter();
        own.filter(|slot| slots.contains(*slot)).count()
    }

    /// Whether all its keys are in these slots.
    pub(crate) fn is_within(&self, slots: &SlotSet) -> bool {
        !self.line.slots.is_empty() && self.claims_among(slots) == self.line.slots.len()
    }

    /// For `CLUSTER MEET`. A node learns its IP address only from another node, and a forwarded port does not show it.
    pub(crate) fn socket(&self) -> Option<SocketAddr> {
        let port = self.line.address.port;
        let asked = self.address.parse::<SocketAddr>().ok();
        let listed = self.line.address.ip.map(|ip| SocketAddr::new(ip, port));
        listed.or(asked.filter(|asked| asked.port() == port))
    }
}

impl RealCluster {
    /// One node can have several addresses.
    pub(super) fn add_lone(&mut self, node: Option<LoneNode>) {
        let is_new = |node: &LoneNode| self.lone.iter().all(|known| known.line.id != node.line.id);
        let node = node.filter(is_new);
        self.lone.extend(node);
        self.lone
            .sort_by(|one, other| one.address.cmp(&other.address));
    }

    /// Whether several nodes have answered, and none of them knows another one.
    #[must_use]
    pub fn has_only_lone_nodes(&self) -> bool {
        let mut given = self.given.iter();
        self.doubts.contains(&Doubt::LoneNode)
            && self.nodes.len() == 1
            && self.lone.len() > 1
            && given.all(|given| given.found != Occupant::Stranger)
    }
}
