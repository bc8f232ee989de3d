//! Which spare nodes belong to the cluster.
//!
//! An operator can give slots to spares, and let them meet each other. That is a second cluster, which is not judged. The tables
//! of one moment cannot tell it from spares that have joined and outlived the first nodes, so we watch them all the time.

use std::collections::BTreeSet;

use super::status::NodeStatus;
use super::world::World;
use crate::log::trace::NodeNumber;
use crate::scenario::NodeSpec;

#[derive(Debug)]
pub(super) struct Spares {
    all: BTreeSet<NodeNumber>,
    /// Those that have not joined the cluster, or have left it again.
    pub(super) outside: BTreeSet<NodeNumber>,
}

impl Spares {
    pub(super) fn of(nodes: &[NodeSpec]) -> Self {
        let spares = (0..).zip(nodes).filter(|(_, node)| node.is_spare);
        let all: BTreeSet<NodeNumber> = spares.map(|(number, _)| number).collect();
        let outside = all.clone();
        Self { all, outside }
    }

    pub(super) fn contains(&self, node: NodeNumber) -> bool {
        self.all.contains(&node)
    }

    /// A spare joins when it knows a node of the cluster, and leaves when it has neither peers nor slots.
    pub(super) fn watch(&mut self, world: &dyn World, nodes: NodeNumber) {
        let is =
            |node, test: &dyn Fn(&dyn NodeStatus) -> bool| world.status(node, test) == Some(true);
        for &spare in &self.all {
            if is(spare, &|it| {
                it.node_count() == 1 && it.myself().slots.is_empty()
            }) {
                self.outside.insert(spare);
            } else if self.outside.contains(&spare) && is(spare, &|it| it.node_count() > 1) {
                let inside = (0..nodes).filter(|node| !self.outside.contains(node));
                let id = |node| world.status(node, |it| it.myself().id);
                let ids: BTreeSet<_> = inside.filter_map(id).collect();
                if is(spare, &|it| it.peers().any(|peer| ids.contains(&peer.id))) {
                    self.outside.remove(&spare);
                }
            }
        }
    }
}
