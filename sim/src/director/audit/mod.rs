//! Reads all written keys after the cluster has converged, to find out which writes were lost.
//!
//! We call the nodes directly and not through the simulated network: it works again at this point,
//! and thousands of requests would only take time. The nodes check these requests exactly like a
//! `GET` of a client. So we follow `MOVED` and `ASK`, and retry after other errors, like a cluster
//! client.

use indexmap::IndexMap;
use redrill_node::{ReadBack, write_digest_of};
use rustc_hash::FxBuildHasher;

use crate::client::WrittenKey;
use crate::client::slots::{Addresses, ErrorReply, Slots};
use crate::director::world::World;
use crate::log::recorder::Recorder;
use crate::log::trace::NodeNumber;
use crate::scenario::{Keys, NodeSpec};

#[cfg(test)]
mod tests;

/// How long we retry keys that could not be read.
const TIMEOUT_US: u64 = 5_000_000;

/// The most redirects that we follow for a key.
const REDIRECTS: usize = 5;

/// Keys that have not been read yet, and what we know about the slots.
#[derive(Debug)]
pub(super) struct KeyReader {
    keys: Vec<WrittenKey>,
    slots: Slots,
    addresses: Addresses,
    nodes: NodeNumber,
    until_us: u64,
}

/// The result of reading a key.
enum Outcome {
    /// Digest of the value, or `None` if the key does not exist; and the node that answered.
    Found(Option<u64>, NodeNumber),
    /// No node can answer now. Try again later.
    NotYet,
    /// The owner of a moving slot does not have the key and sends clients on to the other end of the move, which sends
    /// them back. So no client finds the key until an operator repairs the slot.
    Stranded(NodeNumber),
    /// An error that a retry will not solve.
    Refused,
}

impl KeyReader {
    pub(super) fn new(
        keys: Vec<WrittenKey>,
        nodes: &[NodeSpec],
        addresses: Addresses,
        now_us: u64,
    ) -> Self {
        Self {
            keys,
            slots: Slots::initial(nodes),
            addresses,
            nodes: nodes.len() as NodeNumber,
            until_us: now_us + TIMEOUT_US,
        }
    }

    /// Tries to read all remaining keys, and returns true if none remains. After the timeout,
    /// unreadable keys are recorded as such.
    pub(super) fn continue_reading(
        &mut self,
        now_us: u64,
        world: &dyn World,
        recorder: &mut Recorder,
    ) -> bool {
        let is_last = now_us >= self.until_us;
        let mut keys = std::mem::take(&mut self.keys);
        keys.retain(|key| {
            match self.read(key, world) {
                Outcome::Found(found, node) => {
                    recorder.audited(now_us, key.digest, found, Some(node));
                }
                Outcome::NotYet | Outcome::Stranded(_) if !is_last => {
                    // The next try starts at another node, in case this one has left the cluster.
                    let asked = self.slots.master(key.slot).unwrap_or(0);
                    self.slots.set_master(key.slot, (asked + 1) % self.nodes);
                    return true;
                }
                Outcome::Stranded(owner) => {
                    recorder.audited(now_us, key.digest, None, Some(owner));
                }
                Outcome::NotYet | Outcome::Refused => {
                    let (found, owner) = self.read_unserved(key, world).unzip();
                    recorder.audited(now_us, key.digest, found.flatten(), owner);
                }
            }
            false
        });
        self.keys = keys;
        self.keys.is_empty()
    }

    fn read(&mut self, key: &WrittenKey, world: &dyn World) -> Outcome {
        let mut node = self.slots.master(key.slot).unwrap_or(0);
        let mut asking = false;
        let mut silent = None;
        let mut sent_on_by = None;
        for _ in 0..=REDIRECTS {
            let Some(answer) = ask(world, node, key, asking) else {
                // Another node may know the new owner.
                silent = Some(node);
                let other = (0..self.nodes).find(|&other| other != node && world.answers(other));
                let Some(other) = other else {
                    return Outcome::NotYet;
                };
                (node, asking) = (other, false);
                continue;
            };
            let text = match answer {
                // Neither end of a moving slot has the key. Unless it had moved, the owner has lost it.
                Ok(None) if asking => return Outcome::Found(None, sent_on_by.unwrap_or(node)),
                Ok(found) => return Outcome::Found(found, node),
                Err(text) => text,
            };
            // A node can have had several addresses.
            let node_at = |address: NodeNumber| address % self.nodes;
            match ErrorReply::of(&text, &self.addresses) {
                ErrorReply::Moved(_, owner) if Some(node_at(owner)) == silent => {
                    return Outcome::NotYet;
                }
                ErrorReply::Moved(_, owner) if asking && Some(node_at(owner)) == sent_on_by => {
                    return Outcome::Stranded(node_at(owner));
                }
                ErrorReply::Moved(slot, owner) => {
                    let owner = node_at(owner);
                    self.slots.set_master(slot, owner);
                    (node, asking) = (owner, false);
                }
                ErrorReply::Ask(other) => {
                    sent_on_by = Some(node);
                    (node, asking) = (node_at(other), true);
                }
                ErrorReply::ClusterDown | ErrorReply::Later => return Outcome::NotYet,
                ErrorReply::Other => return Outcome::Refused,
            }
        }
        Outcome::Refused
    }

    /// Reads a key from the only owner of its slot, although it refuses clients. Masters do so while the slots of
    /// another shard have no owner, and their data is not lost.
    fn read_unserved(
        &self,
        key: &WrittenKey,
        world: &dyn World,
    ) -> Option<(Option<u64>, NodeNumber)> {
        let mut owners = (0..self.nodes).filter_map(|node| {
            let mut stored = None;
            if world.answers(node) {
                world.look(node, &mut |view| {
                    stored = view.stored(&key.key).map(|read| digest(key, &read));
                });
            }
            Some((stored?.ok()?, node))
        });
        owners.next().filter(|_| owners.next().is_none())
    }
}

/// Removes duplicates and keeps the order.
pub(super) fn without_duplicates(keys: Vec<WrittenKey>, drawn: Keys) -> Vec<WrittenKey> {
    match drawn {
        // Every write has its own key.
        Keys::Unique => keys,
        Keys::Uniform { .. } | Keys::Zipf { .. } => {
            let mut once = IndexMap::with_hasher(FxBuildHasher);
            for key in keys {
                once.entry(key.digest).or_insert(key);
            }
            once.into_values().collect()
        }
    }
}

/// What a node replies to `GET`: the digest of the value, or an error. `None` if the node does not
/// answer.
fn ask(
    world: &dyn World,
    node: NodeNumber,
    key: &WrittenKey,
    asking: bool,
) -> Option<Result<Option<u64>, String>> {
    let mut answer = None;
    if world.answers(node) {
        world.look(node, &mut |view| {
            answer = view
                .read_back(&key.key, asking)
                .map(|read| digest(key, &read));
        });
    }
    answer
}

/// The digest of a value that was read, or the error.
fn digest(key: &WrittenKey, read: &ReadBack<'_>) -> Result<Option<u64>, String> {
    match read {
        ReadBack::Value(value) => Ok(Some(write_digest_of(key.digest, value))),
        ReadBack::Nil => Ok(None),
        ReadBack::Error(text) => Err(text.clone()),
    }
}
