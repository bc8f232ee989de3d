//! The slot cache of a client, and the errors that change it. The audit uses it too.

use litemap::LiteMap;
use redrill_node::{Reply, SLOT_COUNT, Slot};

use crate::log::trace::NodeNumber;
use crate::machine::addresses::Addresses;
use crate::scenario::NodeSpec;

/// The value for "no node". An `Option` would double the two bytes per slot.
const NO_NODE: NodeNumber = NodeNumber::MAX;

/// Maps slots to masters, and masters to replicas.
#[derive(Debug)]
pub(crate) struct Slots {
    masters: Box<[NodeNumber; SLOT_COUNT]>,
    replicas: LiteMap<NodeNumber, Vec<NodeNumber>>,
}

/// The error replies that clients handle.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ErrorReply {
    /// `-MOVED`: another node owns the slot.
    Moved(Slot, NodeNumber),
    /// `-ASK`: this key has already been moved to another node.
    Ask(NodeNumber),
    /// `-CLUSTERDOWN`
    ClusterDown,
    /// `-TRYAGAIN`, `-LOADING`, `-MASTERDOWN`, `-READONLY`, `-NOREPLICAS`: retry later.
    Later,
    Other,
}

impl Slots {
    /// An empty cache.
    pub(crate) fn unknown() -> Self {
        Self {
            masters: Box::new([NO_NODE; SLOT_COUNT]),
            replicas: LiteMap::new(),
        }
    }

    /// The slots as the drill assigns them.
    pub(crate) fn initial(nodes: &[NodeSpec]) -> Self {
        let mut slots = Self::unknown();
        for (number, node) in (0..).zip(nodes) {
            for range in &node.slots {
                let indexes = usize::from(range.first)..=usize::from(range.last);
                if let Some(masters) = slots.masters.get_mut(indexes) {
                    masters.fill(number);
                }
            }
            if let Some(master) = node.replica_of {
                slots
                    .replicas
                    .entry(master as NodeNumber)
                    .or_default()
                    .push(number);
            }
        }
        slots
    }

    pub(crate) fn master(&self, slot: Slot) -> Option<NodeNumber> {
        let master = self.masters[usize::from(slot)];
        (master != NO_NODE).then_some(master)
    }

    /// The masters and replicas of the last `CLUSTER SLOTS` reply.
    pub(crate) fn nodes(&self) -> impl Iterator<Item = NodeNumber> {
        let shards = self.replicas.iter();
        shards.flat_map(|(master, replicas)| replicas.iter().chain([master]).copied())
    }

    /// A random node of the shard: the master or one of its replicas.
    pub(crate) fn any_of_shard(&self, slot: Slot, choice: u64) -> Option<NodeNumber> {
        let master = self.master(slot)?;
        let replicas = self.replicas.get(&master).map_or(&[][..], Vec::as_slice);
        match crate::machine::rng::scale(choice, replicas.len() as u64 + 1) as usize {
            0 => Some(master),
            replica => Some(replicas[replica - 1]),
        }
    }

    pub(crate) fn knows_replica(&self, slot: Slot) -> bool {
        let replicas = self
            .master(slot)
            .and_then(|master| self.replicas.get(&master));
        replicas.is_some_and(|replicas| !replicas.is_empty())
    }

    pub(crate) fn set_master(&mut self, slot: Slot, node: NodeNumber) {
        self.masters[usize::from(slot)] = node;
    }

    /// Replaces the cache with a `CLUSTER SLOTS` reply. Returns false if the reply is invalid.
    pub(crate) fn learn(&mut self, reply: &Reply, addresses: &Addresses) -> bool {
        let Reply::Array(ranges) = reply else {
            return false;
        };
        let mut learned = Self::unknown();
        for range in ranges {
            if learned.learn_range(range, addresses).is_none() {
                return false;
            }
        }
        *self = learned;
        true
    }

    fn learn_range(&mut self, range: &Reply, addresses: &Addresses) -> Option<()> {
        let Reply::Array(parts) = range else {
            return None;
        };
        let [
            Reply::Integer(first),
            Reply::Integer(last),
            master,
            replicas @ ..,
        ] = parts.as_slice()
        else {
            return None;
        };
        let (first, last) = (usize::try_from(*first).ok()?, usize::try_from(*last).ok()?);
        let masters = self.masters.get_mut(first..=last)?;
        // Ignore nodes with an unknown address.
        let Some(master) = node_in(master, addresses) else {
            return Some(());
        };
        masters.fill(master);
        let replicas = replicas
            .iter()
            .filter_map(|entry| node_in(entry, addresses))
            .collect();
        self.replicas.insert(master, replicas);
        Some(())
    }
}

/// The node in an entry of `CLUSTER SLOTS`, which begins with host and port.
fn node_in(entry: &Reply, addresses: &Addresses) -> Option<NodeNumber> {
    let Reply::Array(parts) = entry else {
        return None;
    };
    let [Reply::Bulk(host), Reply::Integer(port), ..] = parts.as_slice() else {
        return None;
    };
    addresses.find(&format!("{}:{port}", std::str::from_utf8(host).ok()?))
}

impl ErrorReply {
    /// Parses an error reply. A redirect to an unknown address is [`ErrorReply::Other`].
    pub(crate) fn of(text: &str, addresses: &Addresses) -> Self {
        let mut words = text.split(' ');
        let known = match words.next() {
            Some("MOVED") => {
                let slot = words.next().and_then(|word| word.parse().ok());
                let node = words.next().and_then(|word| addresses.find(word));
                slot.zip(node).map(|(slot, node)| Self::Moved(slot, node))
            }
            Some("ASK") => words
                .nth(1)
                .and_then(|word| addresses.find(word))
                .map(Self::Ask),
            Some("CLUSTERDOWN") => Some(Self::ClusterDown),
            Some("TRYAGAIN" | "LOADING" | "MASTERDOWN" | "READONLY" | "NOREPLICAS") => {
                Some(Self::Later)
            }
            Some(_) | None => None,
        };
        known.unwrap_or(Self::Other)
    }
}
