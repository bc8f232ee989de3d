//! Running nodes that know only themselves: they are new, or have lost their `nodes.conf`.
//!
//! Such a node is a master with a new id, whatever it was before. At its start it claims the slots in which it has keys, so
//! its own line shows the shard of its copy. If two of them meet as they are, the higher epoch wins, and that is chance.

use std::net::SocketAddr;

use redrill_node::{SLOT_COUNT, SavedNode, SlotSet};

use super::copies::seen::{continued, position};
use super::copies::{Content, Place, Seen, ShardCopy};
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
    /// Whether the operator has named it with `--keep`.
    pub(crate) is_kept: bool,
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
            is_kept: false,
        })
    }

    /// `None` while it loads, or if it refuses `INFO`.
    pub(crate) fn keys(&self) -> Option<u64> {
        self.answers.keys().filter(|_| !self.answers.is_loading())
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

    /// Its copy, as that of the node with this index.
    ///
    /// Each start draws a new replication id, so two equal copies would seem to have diverged. A node that has taken no
    /// write therefore counts as the file that it has loaded. An append-only file has no position.
    pub(crate) fn copy(&self, node: usize) -> ShardCopy {
        let is_appending = self.answers.field("aof_enabled") == Some("1");
        let loaded = continued(&self.answers).filter(|_| !is_appending);
        let present = position(&self.answers);
        let has_not_advanced = (loaded.as_ref().zip(present.as_ref()))
            .is_some_and(|(loaded, present)| loaded.offset == present.offset);
        let coverage = self
            .answers
            .settings
            .stated("cluster-require-full-coverage");
        let is_unchanged = has_not_advanced || coverage == Some("yes");
        let (place, position, continues) = if self.has_replicas() {
            (Place::Memory, present, loaded)
        } else if is_unchanged {
            (Place::Files, loaded, None)
        } else {
            (Place::Memory, present.filter(|_| loaded.is_some()), loaded)
        };
        let seen = Seen {
            keys: self.keys(),
            position,
            continues,
            ..Seen::default()
        };
        ShardCopy {
            node,
            place,
            content: Content::Seen(seen),
            is_loading: self.answers.is_loading(),
        }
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
    #[doc(hidden)]
    #[must_use]
    pub fn has_only_lone_nodes(&self) -> bool {
        let mut given = self.given.iter();
        self.doubts.contains(&Doubt::LoneNode)
            && self.nodes.len() == 1
            && self.lone.len() > 1
            && given.all(|given| given.found != Occupant::Stranger)
    }

    /// Takes the names of `--keep` that are the address or the id of a lone node with keys, and returns the others.
    #[doc(hidden)]
    pub fn keep_lone(&mut self, names: &[String]) -> Vec<String> {
        let mut others = names.to_vec();
        for node in self.lone.iter_mut().filter(|node| node.has_keys()) {
            let own = [node.address.clone(), node.line.id.to_string()];
            node.is_kept = names.iter().any(|name| own.contains(name));
            others.retain(|name| !own.contains(name));
        }
        others
    }
}

/// The index of the one node among these that the operator wants to keep.
pub(super) fn only_kept(all: &[LoneNode], among: &[usize]) -> Option<usize> {
    let mut kept = among.iter().filter(|node| all[**node].is_kept);
    kept.next().copied().filter(|_| kept.next().is_none())
}
