//! Which node a pipelined client asks for the slot map.

use std::collections::BTreeSet;

use super::Setup;
use super::slots::Slots;
use crate::log::trace::NodeNumber;
use crate::machine::addresses::Addresses;

#[derive(Debug)]
pub(super) struct Sources {
    addresses: Addresses,
    node_count: usize,
    turn: usize,
    /// The spare nodes that no slot map has named yet. They may belong to another cluster.
    unknown: BTreeSet<NodeNumber>,
    /// Whether the last request went to an address of the slot map, and has brought no new map.
    has_failed: bool,
    lookups: usize,
}

impl Sources {
    pub(super) fn new(setup: &Setup<'_>) -> Self {
        Self {
            addresses: setup.addresses.clone(),
            node_count: setup.nodes.len(),
            turn: setup.number.into(),
            unknown: ((0..).zip(setup.nodes))
                .filter_map(|(number, node)| node.is_spare.then_some(number))
                .collect(),
            has_failed: false,
            lookups: setup.number.into(),
        }
    }

    pub(super) fn next(
        &mut self,
        slots: &Slots,
        is_suspect: impl Fn(NodeNumber) -> bool,
    ) -> Option<NodeNumber> {
        if !self.addresses.has_service() {
            return self.next_seed(is_suspect);
        }
        let known = Vec::from_iter(slots.nodes().filter(|it| !is_suspect(*it)));
        if std::mem::take(&mut self.has_failed) || known.is_empty() {
            let found = in_turn(&self.addresses.look_up(), &mut self.lookups);
            if found.is_some() {
                return found;
            }
        }
        self.has_failed = true;
        in_turn(&known, &mut self.turn)
    }

    /// Without a Service, a client asks only the addresses from which it started.
    fn next_seed(&mut self, is_suspect: impl Fn(NodeNumber) -> bool) -> Option<NodeNumber> {
        let nodes =
            (0..self.node_count).map(|it| ((self.turn + it) % self.node_count) as NodeNumber);
        let mut nodes = nodes.filter(|node| !self.unknown.contains(node));
        let seed = |node| self.addresses.seed(node).1;
        // If all nodes have failed recently, ask any of them.
        let node =
            (nodes.clone().find(|&node| !is_suspect(seed(node)))).or_else(|| nodes.next())?;
        self.turn = usize::from(node) + 1;
        Some(seed(node))
    }

    pub(super) fn learned(&mut self, slots: &Slots) {
        self.has_failed = false;
        for address in slots.nodes() {
            self.unknown.remove(&self.addresses.last_node(address));
        }
    }
}

fn in_turn(all: &[NodeNumber], turn: &mut usize) -> Option<NodeNumber> {
    let next = all[turn.checked_rem(all.len())?];
    *turn += 1;
    Some(next)
}
