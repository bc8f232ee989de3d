//! Which slots a program wanted when its connect failed: those of the shards for which it was using that node.

use std::collections::BTreeMap;

use redrill_node::SlotRange;

use super::rhythm::Rhythm;
use crate::log::attempt::{Attempt, End};
use crate::log::trace::{ClientNumber, NodeNumber};

/// A shard has the number of the node that owned its slots at the start.
#[derive(Clone, Debug)]
pub struct Routes {
    /// Ordered by slot.
    shards: Vec<(SlotRange, NodeNumber)>,
    /// By client and shard.
    routes: BTreeMap<(ClientNumber, NodeNumber), Route>,
}

/// Where the last command for a shard went.
#[derive(Clone, Debug)]
struct Route {
    node: NodeNumber,
    slot: u16,
    rhythm: Rhythm,
    /// Whether the program is waiting to use the shard, however long ago that command was.
    is_wanted: bool,
}

impl Routes {
    /// Takes the slots of each node at the start.
    pub fn new<'a>(nodes: impl Iterator<Item = &'a Vec<SlotRange>>) -> Self {
        let of_node = |(slots, node): (&'a Vec<SlotRange>, NodeNumber)| {
            slots.iter().map(move |range| (*range, node))
        };
        let mut shards = Vec::from_iter(nodes.zip(0..).flat_map(of_node));
        shards.sort_by_key(|it| it.0.first);
        let routes = BTreeMap::new();
        Self { shards, routes }
    }

    #[must_use]
    pub fn shard(&self, slot: u16) -> Option<NodeNumber> {
        let found = self
            .shards
            .get(self.shards.partition_point(|it| it.0.last < slot));
        found.filter(|it| it.0.contains(slot)).map(|it| it.1)
    }

    /// Takes the attempts in their order. For a connect that failed, returns a slot of each shard that the program wanted.
    pub fn observe(&mut self, attempt: &Attempt, at_us: u64) -> Vec<u16> {
        let (client, Some(node)) = (attempt.client, attempt.node) else {
            return Vec::new();
        };
        if let Some(slot) = attempt.slot.filter(|_| attempt.end != End::Redirected)
            && let Some(shard) = self.shard(slot)
        {
            let mut rhythm = Rhythm::starting(at_us);
            if let Some(earlier) = self.routes.get(&(client, shard)) {
                rhythm = earlier.rhythm;
                rhythm.add(at_us);
            }
            let route = Route {
                node,
                slot,
                rhythm,
                is_wanted: attempt.has_failed() || attempt.may_block,
            };
            self.routes.insert((client, shard), route);
        }
        if !attempt.is_failed_connect() {
            return Vec::new();
        }
        let own = self
            .routes
            .range_mut((client, 0)..=(client, NodeNumber::MAX));
        let mut wanted = Vec::new();
        for (_, route) in own.filter(|(_, route)| route.node == node) {
            route.is_wanted |= route.rhythm.goes_on_at(at_us);
            wanted.extend(route.is_wanted.then_some(route.slot));
        }
        wanted
    }
}
