//! Which slots a program wanted when its connect failed: those of the shards for which it last used that node.

use std::collections::BTreeMap;

use redrill_node::SlotRange;

use crate::log::attempt::{Attempt, End};
use crate::log::trace::{ClientNumber, NodeNumber};

/// A shard has the number of the node that owned its slots at the start.
#[derive(Clone, Debug)]
pub struct Routes {
    /// Ordered by slot.
    shards: Vec<(SlotRange, NodeNumber)>,
    /// The node and the slot of the last command, by client and shard.
    last: BTreeMap<(ClientNumber, NodeNumber), (NodeNumber, u16)>,
}

impl Routes {
    /// Takes the slots of each node at the start.
    pub fn new<'a>(nodes: impl Iterator<Item = &'a Vec<SlotRange>>) -> Self {
        let of_node = |(slots, node): (&'a Vec<SlotRange>, NodeNumber)| {
            slots.iter().map(move |range| (*range, node))
        };
        let mut shards = Vec::from_iter(nodes.zip(0..).flat_map(of_node));
        shards.sort_by_key(|it| it.0.first);
        let last = BTreeMap::new();
        Self { shards, last }
    }

    #[must_use]
    pub fn shard(&self, slot: u16) -> Option<NodeNumber> {
        let found = self
            .shards
            .get(self.shards.partition_point(|it| it.0.last < slot));
        found.filter(|it| it.0.contains(slot)).map(|it| it.1)
    }

    /// Takes the attempts in their order. For a connect that failed, returns a slot of each shard that the program wanted.
    pub fn observe(&mut self, attempt: &Attempt) -> Vec<u16> {
        let (client, Some(node)) = (attempt.client, attempt.node) else {
            return Vec::new();
        };
        if let Some(slot) = attempt.slot.filter(|_| attempt.end != End::Redirected)
            && let Some(shard) = self.shard(slot)
        {
            self.last.insert((client, shard), (node, slot));
        }
        let own = self.last.range((client, 0)..=(client, NodeNumber::MAX));
        let own = own.take_while(|_| attempt.is_failed_connect());
        own.filter(|it| it.1.0 == node).map(|it| it.1.1).collect()
    }
}
