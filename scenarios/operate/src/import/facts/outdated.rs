//! The nodes whose shard has had a failover without them.
//!
//! The replica that won may have been far behind. Such a node copies it when it starts, so its files are saved first.

use redrill_node::NodeFlags;

use super::imported::{Imported, NamedNode};
use super::lost_nodes;

impl Imported<'_> {
    /// They are stopped, or still load their files.
    pub(crate) fn outdated(&self) -> impl Iterator<Item = usize> {
        (0..self.nodes.len()).filter(|node| self.is_outdated(&self.nodes[*node]))
    }

    /// Those that are in no table of copies.
    pub(crate) fn outdated_elsewhere(&self) -> impl Iterator<Item = usize> {
        self.outdated().filter(|node| {
            let shards = self.shards_at_stake().iter();
            let mut copies = shards.flat_map(|shard| &shard.copies);
            copies.all(|copy| copy.node != *node)
        })
    }

    /// Whether `--keep` names it.
    pub(crate) fn is_kept_from_before_failover(&self, node: usize) -> bool {
        let named = &self.nodes[node];
        self.known.told.keeps(named.node.id) && self.is_outdated(named)
    }

    /// Whether it is too late to keep this node stopped.
    pub(crate) fn loads_its_files(&self, node: usize) -> bool {
        let named = self.nodes.get(node);
        named.is_some_and(|named| lost_nodes::is_loading(named, self.known))
    }

    fn is_outdated(&self, named: &NamedNode) -> bool {
        let is_replaced = |id| self.find(id).is_some_and(|master| !master.owns_slots());
        // A look moves such a node to its present shard, so we ask the lists.
        let views = self.known.views.iter();
        let mut masters = views.filter_map(|view| view.line(named.node.id)?.replica_of);
        let was_master = named.lacks_shard || named.has(NodeFlags::MASTER) && !named.owns_slots();
        let may_start = named.is_lost && !named.is_added && !self.known.told.is_gone(named.node.id);
        may_start && (was_master || masters.any(is_replaced))
    }
}
