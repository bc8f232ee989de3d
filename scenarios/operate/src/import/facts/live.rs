//! Asks all nodes of a running cluster, and joins what they say.
//!
//! An address does not prove who answers: pods swap theirs, and a node that has lost its files has a new id. So each
//! answer belongs to the id in its own list.

use std::collections::{BTreeMap, BTreeSet};

use redrill_node::{Address, NodeFlags, NodeId, SLOT_COUNT, Slot};
use rustc_hash::FxHashMap;

use super::lone_nodes::LoneNode;
use super::real_cluster::RealCluster;
use super::unowned_slots::{self, KeyCounts};
use crate::import::read::answers::NodeAnswers;
use crate::import::read::lists;
use crate::import::read::merged::{self, View};

/// A second round asks the nodes and addresses that only the lists of the first one have.
const ROUNDS: usize = 2;

/// The way to the nodes of a running cluster.
pub trait RunningNodes {
    /// What the node at each of these addresses says about itself.
    fn answers(&mut self, addresses: &[String]) -> Vec<NodeAnswers>;

    /// The number of keys in each of these slots, in all databases; `None` if the node does not say.
    fn count_keys(&mut self, address: &str, slots: &[Slot]) -> Option<Vec<u64>>;
}

/// What has come back from an address.
struct Contact {
    /// The node that a list has at this address.
    expected: NodeId,
    address: Address,
    answers: NodeAnswers,
    /// `None` if it has printed no list.
    view: Option<View>,
}

impl Contact {
    fn id(&self) -> NodeId {
        let own = self.view.as_ref().and_then(View::observer);
        own.unwrap_or(self.expected)
    }
}

/// An address that the user has given, besides the one that gave the first list.
#[derive(Clone, Debug)]
pub(crate) struct Given {
    pub(crate) address: String,
    pub(crate) found: Occupant,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Occupant {
    Member(NodeId),
    /// Its list has no node in common with the first one.
    Stranger,
    /// The same, and it is one of [`RealCluster::lone`].
    Alone,
    NoAnswer,
}

impl RealCluster {
    /// Adds the lists of the nodes at further addresses, before [`Self::with_running`]. The first list may lack these
    /// nodes, or have old addresses for them.
    #[must_use]
    pub fn with_given(mut self, addresses: &[String], running: &mut dyn RunningNodes) -> Self {
        let listed: BTreeSet<NodeId> = self.nodes.iter().map(|node| node.id).collect();
        for (address, mut answers) in addresses.iter().zip(running.answers(addresses)) {
            let nodes = answers
                .list
                .take()
                .and_then(|list| lists::printed_nodes(&list).ok());
            let view = nodes.and_then(View::new);
            let found = match view.as_ref().and_then(View::observer).zip(view) {
                None => Occupant::NoAnswer,
                Some((id, view)) if view.nodes.iter().any(|node| listed.contains(&node.id)) => {
                    if !self.has_view_of(id) {
                        self.views.push(view);
                    }
                    Occupant::Member(id)
                }
                Some((_, view)) => {
                    let lone = LoneNode::of(address, &view, &answers);
                    let found = lone
                        .as_ref()
                        .map_or(Occupant::Stranger, |_| Occupant::Alone);
                    self.add_lone(lone);
                    found
                }
            };
            self.given.push(Given {
                address: address.clone(),
                found,
            });
        }
        if self.views.len() > 1 {
            self.nodes = merged::of_running(self.views.clone()).nodes;
        }
        self
    }

    fn given_address(&self, id: NodeId) -> Option<&str> {
        let mut all = self.given.iter();
        Some(
            &all.find(|given| given.found == Occupant::Member(id))?
                .address,
        )
    }

    /// Adds the answers of all nodes. `asked` is the address of the node that gave the list.
    #[must_use]
    pub fn with_running(mut self, asked: &str, running: &mut dyn RunningNodes) -> Self {
        let first = self.views.clone();
        let mut contacts: BTreeMap<String, Contact> = BTreeMap::new();
        for _ in 0..ROUNDS {
            let mut addresses: BTreeMap<NodeId, String> = self.addresses().collect();
            // A node does not always know its own address.
            let observers = first.iter().filter_map(View::observer);
            addresses.extend(
                observers.map(|id| (id, self.given_address(id).unwrap_or(asked).to_owned())),
            );
            addresses.retain(|id, address| {
                let has_answered =
                    |contact: &Contact| contact.view.is_some() && contact.id() == *id;
                !contacts.contains_key(address) && !contacts.values().any(has_answered)
            });
            let (ids, addresses): (Vec<_>, Vec<_>) = addresses.into_iter().unzip();
            let answers = running.answers(&addresses);
            for ((expected, address), answers) in ids.into_iter().zip(addresses).zip(answers) {
                contacts.insert(address, self.contact(expected, answers));
            }
            self.join(&first, &contacts);
        }
        let answered = contacts
            .iter()
            .filter(|(_, contact)| contact.view.is_some());
        self.answered_at = answered
            .map(|(address, contact)| (contact.id(), address.clone()))
            .collect();
        self.count_keys(&contacts, running);
        self.count_stranded_keys(running);
        self.find_migrated(running);
        self.add_lone_contacts(&contacts);
        self.asked_at(asked)
    }

    /// A node that was reset has kept its id, and is still a member for the others.
    fn add_lone_contacts(&mut self, contacts: &BTreeMap<String, Contact>) {
        for (address, contact) in contacts {
            let is_listed = self.nodes.iter().any(|node| node.id == contact.id());
            if let Some(view) = &contact.view
                && (!is_listed || self.nodes.len() == 1)
            {
                self.add_lone(LoneNode::of(address, view, &contact.answers));
            }
        }
    }

    /// All lists share the sets of slots that they agree on, which are most of their memory.
    fn contact(&self, expected: NodeId, mut answers: NodeAnswers) -> Contact {
        let list = answers.list.take().unwrap_or_default();
        let mut nodes = lists::printed_nodes(&list).unwrap_or_default();
        let known: FxHashMap<_, _> = self.nodes.iter().map(|node| (node.id, node)).collect();
        for node in &mut nodes {
            if let Some(same) = known.get(&node.id).filter(|same| same.slots == node.slots) {
                node.slots = same.slots.clone();
            }
        }
        Contact {
            expected,
            address: known[&expected].address,
            answers,
            view: View::new(nodes),
        }
    }

    /// A stranger may belong to another cluster, so its list and its answers do not count.
    fn join(&mut self, first: &[View], contacts: &BTreeMap<String, Contact>) {
        let listed: BTreeSet<NodeId> = self.nodes.iter().map(|node| node.id).collect();
        let mut members: Vec<&Contact> = contacts.values().collect();
        members.retain(|contact| listed.contains(&contact.id()));
        members.sort_by_key(|contact| contact.view.is_some());
        let mut observers = BTreeSet::new();
        let own_views = members.iter().filter_map(|contact| contact.view.as_ref());
        let newest = |old| {
            let mut later = own_views.clone();
            later
                .find(|new| new.observer() == View::observer(old))
                .unwrap_or(old)
        };
        let views = first.iter().map(newest).chain(own_views.clone());
        let views = views.filter(|view| observers.insert(view.observer()));
        let list = merged::of_running(views.cloned().collect());
        self.nodes = list.nodes;
        self.doubts = list.doubts;
        self.views = list.views;
        for contact in members {
            self.answers.insert(contact.id(), contact.answers.clone());
        }
        for contact in contacts.values() {
            if contact.id() != contact.expected {
                self.correct_address(contact);
            }
        }
    }

    /// The node that has answered has this address, and the expected one has lost it.
    fn correct_address(&mut self, contact: &Contact) {
        let is_found = self.has_view_of(contact.expected);
        for node in &mut self.nodes {
            if node.id == contact.id() {
                node.address = contact.address;
                node.flags.remove(NodeFlags::NOADDR);
            } else if node.id == contact.expected && !is_found {
                node.flags |= NodeFlags::NOADDR;
            }
        }
    }

    /// Clients reach the keys that a master imports only while their owner sends them there.
    fn count_stranded_keys(&mut self, running: &mut dyn RunningNodes) {
        for (id, address) in &self.answered_at {
            let Some(target) = self.view_of(*id).and_then(|view| view.line(*id)) else {
                continue;
            };
            if target.replica_of.is_some() {
                continue;
            }
            let is_stranded = |slot: &Slot| {
                let mut owners = self.nodes.iter().filter(|node| node.slots.contains(*slot));
                owners.any(|owner| {
                    owner.id != *id
                        && self.has_view_of(owner.id)
                        && !owner.migrating.contains(&(*slot, *id))
                })
            };
            let open = target.importing.iter();
            let slots: Vec<Slot> = open.map(|(slot, _)| *slot).filter(is_stranded).collect();
            let counts = (!slots.is_empty()).then(|| running.count_keys(address, &slots));
            let each = slots.into_iter().zip(counts.flatten().unwrap_or_default());
            self.stranded.extend(
                each.filter(|(_, keys)| *keys > 0)
                    .map(|(slot, _)| (slot, *id)),
            );
        }
    }

    /// A replica keeps the keys of its former master until its first sync. `INFO` does not say whose keys it counts.
    fn find_migrated(&mut self, running: &mut dyn RunningNodes) {
        let mut has_migrated = |id: NodeId, address: &str| {
            let view = self.view_of(id)?;
            let master = view.line(view.line(id)?.replica_of?)?;
            if self.has_view_of(master.id)
                || master.slots.is_empty()
                || self.answers.get(&id)?.loaded_keys()? == 0
            {
                return Some(false);
            }
            let (own, others): (Vec<Slot>, Vec<Slot>) =
                (0..SLOT_COUNT as Slot).partition(|slot| master.slots.contains(*slot));
            let mut has_keys = |slots| {
                Some(
                    running
                        .count_keys(address, slots)?
                        .iter()
                        .any(|keys| *keys > 0),
                )
            };
            Some(!has_keys(&own)? && has_keys(&others)?)
        };
        let found = self
            .answered_at
            .iter()
            .filter(|(id, address)| has_migrated(**id, address) == Some(true));
        self.migrated = found.map(|(id, _)| *id).collect();
    }

    /// Slots without an owner may have keys on any node.
    fn count_keys(&mut self, contacts: &BTreeMap<String, Contact>, running: &mut dyn RunningNodes) {
        let unowned = unowned_slots::slots(&self.nodes);
        if unowned.is_empty() {
            return;
        }
        let all: Vec<Slot> = (0..SLOT_COUNT as Slot).collect();
        let mut found = KeyCounts::default();
        for (address, contact) in contacts {
            if !self.has_view_of(contact.id()) {
                continue;
            }
            let Some(counts) = running.count_keys(address, &all) else {
                return;
            };
            let shown: u64 = counts.iter().sum();
            let counts = all.iter().copied().zip(counts);
            let counts: BTreeMap<_, _> = counts
                .filter(|(slot, keys)| *keys > 0 && unowned.contains(*slot))
                .collect();
            if counts.is_empty() && contact.answers.keys().is_some_and(|keys| keys > shown) {
                found.hiding.insert(contact.id());
            }
            found.by_node.insert(contact.id(), counts);
        }
        self.unowned_keys = Some(found);
    }
}
