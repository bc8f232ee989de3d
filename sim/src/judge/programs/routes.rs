//! Which slots a program wanted when its connect failed: those of the shards for which it was using that node.

use litemap::LiteMap;
use redrill_node::SlotRange;

use super::rhythm::Rhythm;
use crate::log::attempt::{Attempt, Purpose};
use crate::log::trace::{ClientNumber, NodeNumber};

/// A shard has the number of the node that owned its slots at the start.
#[derive(Clone, Debug)]
pub struct Routes {
    /// Ordered by slot.
    shards: Vec<(SlotRange, NodeNumber)>,
    routes: LiteMap<Usage, Route>,
}

/// The reads or the writes of a program in one shard.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Usage {
    client: ClientNumber,
    shard: Option<NodeNumber>,
    is_write: bool,
}

/// A command that a failed connect has held up.
#[derive(Clone, Copy, Debug)]
pub struct HeldUp {
    pub slot: u16,
    pub is_write: bool,
}

/// Where the last command of a usage went.
#[derive(Clone, Debug)]
struct Route {
    node: NodeNumber,
    slot: u16,
    rhythm: Rhythm,
    /// Whether the program is waiting to use the shard, however long ago that command was.
    is_wanted: bool,
    /// Whether the baseline shows that the program has no more such commands to send.
    is_finished: bool,
}

impl Routes {
    /// Takes the slots of each node at the start.
    pub fn new<'a>(nodes: impl Iterator<Item = &'a Vec<SlotRange>>) -> Self {
        let of_node = |(slots, node): (&'a Vec<SlotRange>, NodeNumber)| {
            slots.iter().map(move |range| (*range, node))
        };
        let mut shards = Vec::from_iter(nodes.zip(0..).flat_map(of_node));
        shards.sort_by_key(|it| it.0.first);
        let routes = LiteMap::new();
        Self { shards, routes }
    }

    #[must_use]
    pub fn shard(&self, slot: u16) -> Option<NodeNumber> {
        let found = self
            .shards
            .get(self.shards.partition_point(|it| it.0.last < slot));
        found.filter(|it| it.0.contains(slot)).map(|it| it.1)
    }

    /// Takes the attempts in their order. For a connect that failed, returns the commands that the program wanted to send.
    pub fn observe(&mut self, attempt: &Attempt, at_us: u64) -> Vec<HeldUp> {
        self.note_command(attempt, at_us);
        if !attempt.is_failed_connect() {
            return Vec::new();
        }
        let mut held_up = Vec::new();
        for (usage, route) in &mut self.routes {
            if usage.client == attempt.client && Some(route.node) == attempt.node {
                route.is_wanted |= route.rhythm.goes_on_at(at_us);
                held_up.extend(route.is_wanted.then_some(HeldUp {
                    slot: route.slot,
                    is_write: usage.is_write,
                }));
            }
        }
        held_up
    }

    /// Whether a program no longer needs a shard for its reads or writes, for example because it has changed its keys. Then
    /// its last failure there does not last until the end.
    #[must_use]
    pub fn is_finished(
        &self,
        client: ClientNumber,
        shard: Option<NodeNumber>,
        is_write: bool,
    ) -> bool {
        let route = self.routes.get(&Usage {
            client,
            shard,
            is_write,
        });
        route.is_some_and(|route| route.is_finished)
    }

    fn note_command(&mut self, attempt: &Attempt, at_us: u64) {
        if attempt.is_redirected()
            || attempt.is_subscription()
            || attempt.purpose == Purpose::Message
        {
            return;
        }
        let slot = attempt.slot;
        let (Some(node), Some(slot), Some(shard)) =
            (attempt.node, slot, slot.and_then(|slot| self.shard(slot)))
        else {
            return;
        };
        let usage = Usage {
            client: attempt.client,
            shard: Some(shard),
            is_write: attempt.write.is_some(),
        };
        let mut rhythm = Rhythm::starting(at_us);
        if let Some(earlier) = self.routes.get(&usage) {
            rhythm = earlier.rhythm;
            rhythm.add(at_us);
        }
        let route = Route {
            node,
            slot,
            rhythm,
            is_wanted: attempt.has_failed() || attempt.may_block,
            is_finished: attempt.is_last_needed,
        };
        self.routes.insert(usage, route);
        // If the program reads the shard while its writes are overdue, it has stopped writing, and the other way round.
        let other = Usage {
            is_write: !usage.is_write,
            ..usage
        };
        let has_ceased = |route: &Route| {
            !route.is_wanted
                && route
                    .rhythm
                    .overdue_us()
                    .is_some_and(|due_us| due_us < at_us)
        };
        if self.routes.get(&other).is_some_and(has_ceased) {
            self.routes.remove(&other);
        }
    }
}
