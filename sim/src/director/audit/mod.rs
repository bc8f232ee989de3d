//! Reads all written keys after the cluster has converged, to find out which writes were lost.
//!
//! We follow `MOVED` and `ASK`, and retry after other errors, like a cluster client. Built-in nodes answer at once, so
//! that all keys are read at one instant. If a world needs time, we remember how far each key has come.

use std::cell::RefCell;
use std::collections::BTreeSet;

use indexmap::IndexMap;
use rustc_hash::{FxBuildHasher, FxHashMap};

use crate::client::WrittenKey;
use crate::client::slots::{ErrorReply, Slots};
use crate::director::world::{KeyReply, KeyRequest, World};
use crate::log::recorder::Recorder;
use crate::log::trace::NodeNumber;
use crate::machine::addresses::Addresses;
use crate::scenario::{Keys, NodeSpec};

#[cfg(test)]
mod slow_world_tests;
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
    /// The keys that wait for a reply, by their digest.
    pending: FxHashMap<u64, Attempt>,
    slots: Slots,
    addresses: Addresses,
    nodes: NodeNumber,
    /// The nodes of no cluster, or of another one. They are not asked.
    pub(super) outside: BTreeSet<NodeNumber>,
    until_us: u64,
}

/// The next request for a key, and what the earlier ones have shown.
#[derive(Debug)]
struct Attempt {
    node: NodeNumber,
    request: KeyRequest,
    redirects: usize,
    silent: Option<NodeNumber>,
    sent_on_by: Option<NodeNumber>,
    /// What each owner of the slot has stored.
    stored: Vec<(Option<u64>, NodeNumber)>,
}

impl Attempt {
    const fn new(node: NodeNumber, request: KeyRequest) -> Self {
        Self {
            node,
            request,
            redirects: 0,
            silent: None,
            sent_on_by: None,
            stored: Vec::new(),
        }
    }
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
    /// Not even the owner of the slot has shown what it has stored.
    Unreadable,
    Pending,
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
            pending: FxHashMap::default(),
            slots: Slots::initial(nodes),
            addresses,
            nodes: nodes.len() as NodeNumber,
            outside: BTreeSet::new(),
            until_us: now_us + TIMEOUT_US,
        }
    }

    /// Tries to read all remaining keys, and returns true if none remains. After the timeout,
    /// unreadable keys are recorded as such.
    pub(super) fn continue_reading(
        &mut self,
        now_us: u64,
        world: &mut dyn World,
        recorder: &RefCell<Recorder>,
    ) -> bool {
        let is_last = now_us >= self.until_us;
        let mut keys = std::mem::take(&mut self.keys);
        keys.retain(|key| {
            let master = self.slots.master(key.slot).unwrap_or(0);
            let attempt = self.pending.remove(&key.digest);
            let mut attempt = attempt.unwrap_or(Attempt::new(master, KeyRequest::Get));
            let (found, node) = loop {
                let outcome = match attempt.request {
                    KeyRequest::Stored => self.read_unserved(key, &mut attempt, world),
                    KeyRequest::Get | KeyRequest::Asking => self.read(key, &mut attempt, world),
                };
                match outcome {
                    Outcome::Found(found, node) => break (found, Some(node)),
                    Outcome::NotYet | Outcome::Stranded(_) if !is_last => {
                        // The next try starts at another node, in case this one has left the cluster.
                        let asked = self.slots.master(key.slot).unwrap_or(0);
                        let next = self.members(asked + 1).chain(self.members(0)).next();
                        self.slots.set_master(key.slot, next.unwrap_or(asked));
                        return true;
                    }
                    Outcome::Stranded(owner) => break (None, Some(owner)),
                    Outcome::NotYet | Outcome::Refused => {
                        attempt = Attempt::new(0, KeyRequest::Stored)
                    }
                    Outcome::Unreadable => break (None, None),
                    Outcome::Pending => {
                        self.pending.insert(key.digest, attempt);
                        return true;
                    }
                }
            };
            recorder
                .borrow_mut()
                .audited(now_us, key.digest, found, node);
            false
        });
        self.keys = keys;
        self.keys.is_empty()
    }

    fn members(&self, from: NodeNumber) -> impl Iterator<Item = NodeNumber> {
        (from..self.nodes).filter(|node| !self.outside.contains(node))
    }

    fn read(&mut self, key: &WrittenKey, at: &mut Attempt, world: &mut dyn World) -> Outcome {
        while at.redirects <= REDIRECTS {
            let (node, asking) = (at.node, at.request == KeyRequest::Asking);
            let reply = world.read(node, key, at.request);
            at.redirects += usize::from(reply != KeyReply::Pending);
            let text = match reply {
                // Neither end of a moving slot has the key. Unless it had moved, the owner has lost it.
                KeyReply::Found(None) if asking => {
                    return Outcome::Found(None, at.sent_on_by.unwrap_or(node));
                }
                KeyReply::Found(found) => return Outcome::Found(found, node),
                KeyReply::Error(text) => text,
                KeyReply::Pending => return Outcome::Pending,
                KeyReply::Silent => {
                    // Another node may know the new owner.
                    let other = self
                        .members(0)
                        .find(|&other| other != node && world.answers(other));
                    let Some(other) = other else {
                        return Outcome::NotYet;
                    };
                    (at.node, at.request, at.silent) = (other, KeyRequest::Get, Some(node));
                    continue;
                }
            };
            let node_at = |address| self.addresses.last_node(address);
            let is_stranger =
                |it| self.addresses.is_reused(it) && self.outside.contains(&node_at(it));
            match ErrorReply::of(&text, &self.addresses) {
                ErrorReply::Moved(_, to) | ErrorReply::Ask(to) if is_stranger(to) => {
                    return Outcome::NotYet;
                }
                ErrorReply::Moved(_, owner) if Some(node_at(owner)) == at.silent => {
                    return Outcome::NotYet;
                }
                ErrorReply::Moved(_, owner) if asking && Some(node_at(owner)) == at.sent_on_by => {
                    return Outcome::Stranded(node_at(owner));
                }
                ErrorReply::Moved(slot, owner) => {
                    let owner = node_at(owner);
                    self.slots.set_master(slot, owner);
                    (at.node, at.request) = (owner, KeyRequest::Get);
                }
                ErrorReply::Ask(other) => {
                    at.sent_on_by = Some(node);
                    (at.node, at.request) = (node_at(other), KeyRequest::Asking);
                }
                ErrorReply::ClusterDown | ErrorReply::Later => return Outcome::NotYet,
                ErrorReply::Other => return Outcome::Refused,
            }
        }
        Outcome::Refused
    }

    /// Reads a key from the only owner of its slot, although it refuses clients. Masters do so while the slots of
    /// another shard have no owner, and their data is not lost.
    fn read_unserved(&self, key: &WrittenKey, at: &mut Attempt, world: &mut dyn World) -> Outcome {
        for node in self.members(at.node) {
            let is_owner = world.status(node, |it| it.myself().slots.contains(key.slot));
            if is_owner == Some(true) {
                at.node = node;
                match world.read(node, key, KeyRequest::Stored) {
                    KeyReply::Found(found) => at.stored.push((found, node)),
                    KeyReply::Pending => return Outcome::Pending,
                    KeyReply::Error(_) | KeyReply::Silent => {}
                }
            }
        }
        match at.stored[..] {
            [(found, owner)] => Outcome::Found(found, owner),
            _ => Outcome::Unreadable,
        }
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
