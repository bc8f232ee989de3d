//! Moves nodes to other addresses, and tells the Service which nodes are ready.

use super::Director;
use crate::director::world::World;
use crate::log::trace::{Event, FaultSource, NodeNumber};
use crate::scenario::NodeChange;
use crate::sentence::sentence;

impl Director<'_> {
    /// Whether the Service leads to a node.
    pub(crate) fn is_ready(&self, node: NodeNumber, world: &dyn World) -> bool {
        self.runs(node, world) && self.supervision.is_ready(node) != Some(false)
    }

    /// The Service does not select the nodes of another cluster.
    pub(super) fn publish(&self, world: &dyn World) {
        let Some(service) = &self.scenario.addressing.service else {
            return;
        };
        let mut nodes = Vec::from_iter(0..self.hosts.nodes);
        nodes.retain(|node| !self.spares.outside.contains(node));
        nodes.retain(|&node| match service.has_unready {
            true => !self.gone.contains(&node) && self.addresses.has_address(node),
            false => self.is_ready(node, world),
        });
        self.addresses.publish(nodes);
    }

    /// Gives another address to a node that is about to start.
    pub(super) fn move_node(
        &mut self,
        now_us: u64,
        node: NodeNumber,
        change: NodeChange,
        world: &mut dyn World,
    ) {
        let moves = |it: &NodeNumber| self.changes.get(it).is_some_and(|it| it.new_address);
        let mut leaving = Vec::from_iter(0..self.hosts.nodes);
        leaving.retain(|it| (moves(it) || self.gone.contains(it)) && !world.runs(*it));
        let (wanted, before) = (change.address_of, self.addresses.of(node));
        if !wanted.is_some_and(|other| self.addresses.move_to_that_of(node, other, &leaving)) {
            self.addresses.move_on(node, &leaving);
            if let Some(other) = wanted {
                self.report_missing_address(now_us, node, other);
            }
        }
        let address = self.addresses.of(node).to_string();
        self.record(now_us, Event::AddressChanged { node, address });
        world.edit_config(node, &mut |config| {
            self.addresses.configure(node, config, before)
        });
    }

    fn report_missing_address(&mut self, now_us: u64, node: NodeNumber, other: NodeNumber) {
        let [name, other] = [node, other].map(|node| self.name(node));
        let why = sentence!(
            "{} has given up no address that is free, so {} got a new one",
            other,
            name
        );
        match self.changed_by.get(&node) {
            Some(&FaultSource::Step(step)) => self.missed(now_us, step, why),
            _ => self.remark(now_us, why.in_drill()),
        }
    }
}
