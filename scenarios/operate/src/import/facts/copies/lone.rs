//! The copies of nodes that have lost their `nodes.conf`.
//!
//! No list has such a node, so the copies of a lost shard would lack it, and a repair could give up the only one.

use redrill_node::SavedNode;

use super::restarted::{loaded_position, of_started_master};
use super::seen::position;
use super::{Content, Holder, Place, Shard, ShardCopy};
use crate::import::facts::ghosts;
use crate::import::facts::imported::Imported;
use crate::import::facts::lone_nodes::LoneNode;
use crate::import::facts::lost_nodes::has_new_id;

impl Imported<'_> {
    /// `None` for the index of a listed node.
    pub(crate) fn lone(&self, node: usize) -> Option<&LoneNode> {
        self.known.lone.get(node.checked_sub(self.nodes.len())?)
    }

    /// The name of a listed or a lone node.
    pub(crate) fn any_name(&self, node: usize) -> &str {
        let listed = || self.nodes[node].name.as_str();
        self.lone(node).map_or_else(listed, |lone| &lone.address)
    }

    pub(super) fn any_line(&self, node: usize) -> &SavedNode {
        self.lone(node)
            .map_or_else(|| &self.nodes[node].node, |lone| &lone.line)
    }

    /// `group` counts only lone nodes.
    pub(super) fn shard_of_lone(&self, group: &[usize]) -> Shard {
        let copies: Vec<ShardCopy> = group.iter().map(|index| self.lone_copy(*index)).collect();
        self.shard(copies[0].node, copies)
    }

    pub(super) fn with_lone(&self, owner: usize, mut listed: Vec<ShardCopy>) -> Vec<ShardCopy> {
        let all = &self.known.lone;
        let holders = (0..all.len()).filter(|index| self.is_copy_of(&all[*index], owner));
        let mut lone: Vec<ShardCopy> = holders.map(|index| self.lone_copy(index)).collect();
        // If each node of the shard that has lost its address has a lone node, the master is one of these.
        let master = &self.nodes[owner];
        if has_new_id(master) && lone.len() > ghosts::replaced_replicas(self, master) {
            if let [only] = &mut lone[..] {
                only.holder = Holder::Master;
            }
            listed.splice(..1, lone);
        } else {
            listed.extend(lone);
        }
        listed
    }

    fn lone_copy(&self, index: usize) -> ShardCopy {
        let lone = &self.known.lone[index];
        let answers = &lone.answers;
        let refuses_writes =
            answers.settings.stated("cluster-require-full-coverage") == Some("yes");
        let node = self.nodes.len() + index;
        let mut copy = of_started_master(node, lone.line.id, answers, refuses_writes, self.known);
        // Its replicas have its present history.
        if let (true, Content::Seen(seen)) = (lone.has_replicas(), &mut copy.content) {
            copy.place = Place::Memory;
            seen.position = position(answers);
            seen.continues = loaded_position(answers);
        }
        copy
    }
}
