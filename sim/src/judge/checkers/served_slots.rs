//! Which slots each node serves. What it takes to serve a slot is up to the checker.

use redrill_node::SlotRange;

use super::cluster_model::ClusterModel;
use crate::log::trace::{Header, NodeNumber};

/// The slots of each node that serves.
pub(super) struct ServedSlots(Vec<Vec<SlotRange>>);

impl ServedSlots {
    pub(super) fn new(header: &Header) -> Self {
        Self(vec![Vec::new(); header.nodes.len()])
    }

    pub(super) fn of(&self, node: NodeNumber) -> &[SlotRange] {
        &self.0[usize::from(node)]
    }

    /// Updates a node, which serves the slots that it owns in its own view, or none. Returns the
    /// slots before and after; `None` if they are the same.
    pub(super) fn update(
        &mut self,
        cluster: &ClusterModel<'_>,
        node: NodeNumber,
        serves: bool,
    ) -> Option<(Vec<SlotRange>, Vec<SlotRange>)> {
        let served = self.0.get_mut(usize::from(node))?;
        if !serves && served.is_empty() {
            return None;
        }
        let now: Vec<SlotRange> = match cluster.node(node) {
            Some(model) if serves => model.view.slots.ranges_of(node).collect(),
            Some(_) | None => Vec::new(),
        };
        (*served != now).then(|| (std::mem::replace(served, now.clone()), now))
    }
}
