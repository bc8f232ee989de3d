//! What we try with the servers when the run is over, and nothing can disturb its results any more.
//!
//! Each question compares a server with its own node table, so none needs a model of the protocol.

use std::collections::BTreeSet;

use redrill_node::{NodeId, Reply, SavedNode, Slot, Word, key_slot};

use super::questions::Questions;
use super::{RealWorld, counters, views};
use crate::client::operator::show;
use crate::client::slots::ErrorReply;
use crate::director::world::World;
use crate::log::defect::{Defect, DefectKind};
use crate::log::trace::{Event, NodeNumber};

impl RealWorld<'_> {
    /// The defects, with the log of a server that does not start. While the cluster is not healthy, tables and keys may
    /// still be on their way. Starts take a fifth of the time of a run, so they belong to the exam.
    pub(super) fn inspect(&mut self, is_healthy: bool) -> Vec<Event> {
        let mut defects = Vec::new();
        for node in 0..self.numbers.nodes {
            let mut found = vec![(DefectKind::Redirect, self.missing_ask(node))];
            if is_healthy {
                defects.extend(self.foreign_keys(node));
                defects.extend(self.foreign_waiter(node));
                defects.extend(self.misplaced_node(node));
                found.extend([
                    (DefectKind::ReplicaData, self.difference_from_master(node)),
                    (DefectKind::ForeignChannels, self.foreign_channels(node)),
                    (DefectKind::Redirect, self.wrong_redirect(node)),
                ]);
            }
            defects.extend(
                found
                    .into_iter()
                    .filter_map(|(kind, words)| Some(defect(node, kind, words?))),
            );
        }
        (0..self.numbers.nodes).for_each(|it| self.read_counters(it));
        if self.run.scenario.has_exam {
            defects.extend(self.failed_starts(is_healthy));
        }
        defects
    }

    /// Call it before a process ends.
    pub(super) fn read_counters(&mut self, node: NodeNumber) {
        let host = &self.hosts[usize::from(node)];
        let both = host
            .server
            .as_ref()
            .zip(self.run.servers.of(host.config.engine));
        let reached = both.and_then(|(process, server)| {
            counters::reached(process.kernel.pid(), &server.counters)
        });
        self.reached.extend(reached.into_iter().flatten());
    }

    pub(super) fn table(&self, node: NodeNumber) -> Option<&[SavedNode]> {
        let server = self.hosts[usize::from(node)].server.as_ref()?;
        Some(server.status.as_ref()?.nodes())
    }

    pub(super) fn myself(&self, node: NodeNumber) -> Option<SavedNode> {
        let id = (self as &dyn World).status(node, |it| it.myself().id)?;
        self.table(node)?.iter().find(|it| it.id == id).cloned()
    }

    pub(super) fn name(&self, id: NodeId) -> Option<(NodeNumber, &str)> {
        let node = *self.run.history.numbers.get(&id)?;
        Some((
            node,
            &self.run.scenario.cluster.nodes[usize::from(node)].name,
        ))
    }

    /// `None` if the server does not answer at once.
    pub(super) fn ask<T>(
        &mut self,
        node: NodeNumber,
        work: impl FnOnce(&mut Questions<'_, '_>) -> Option<T>,
    ) -> Option<T> {
        self.on_host(node, |host, run| host.ask(run, |it, _, _| work(it)))??
    }

    pub(super) fn question(&mut self, node: NodeNumber, command: &[&str]) -> Option<Reply> {
        self.ask(node, |it| it.ask(&[command])?.pop())
    }

    pub(super) fn list(&mut self, node: NodeNumber, command: &[&str]) -> Option<Vec<Word>> {
        let Reply::Array(items) = self.question(node, command)? else {
            return None;
        };
        let words = items.iter().map(|item| match item {
            Reply::Bulk(word) => Some(Word::copy_from_slice(word)),
            _ => None,
        });
        words.collect()
    }

    fn misplaced_node(&mut self, node: NodeNumber) -> Option<Event> {
        self.table(node).filter(|it| views::are_safe(it))?;
        let shards = self.question(node, &["CLUSTER", "SHARDS"])?;
        let name = |id| {
            self.name(id)
                .map_or_else(|| id.to_string(), |it| it.1.to_owned())
        };
        let difference = views::misplaced_node(self.table(node)?, &shards, &name)?;
        Some(difference.into_event(node, &self.run.history))
    }

    fn foreign_keys(&mut self, node: NodeNumber) -> Option<Event> {
        let myself = self.myself(node).filter(|it| it.replica_of.is_none())?;
        let info = (self as &dyn World).status(node, |it| it.info())?;
        if info.keys == 0 || info.migrates_slots == Some(true) {
            return None;
        }
        let keys = self.list(node, &["KEYS", "*"])?;
        let slots = keys.iter().map(|key| key_slot(key));
        let is_own = |slot: &u16| {
            myself.slots.contains(*slot) || myself.importing.iter().any(|it| it.0 == *slot)
        };
        let slots: BTreeSet<u16> = slots.filter(|slot| !is_own(slot)).collect();
        let slot = *slots.first()?;
        let owner = self
            .table(node)?
            .iter()
            .find(|it| it.slots.contains(slot))?;
        let (_, owner) = self.name(owner.id)?;
        let words = format!("keeps keys in slot {slot}, which it gives to {owner}");
        Some(Event::Defect(Box::new(Defect {
            slots: slots.into_iter().collect(),
            ..Defect::new(node, DefectKind::ForeignKeys, words)
        })))
    }

    /// Such a subscriber waits for messages that go to another shard.
    fn foreign_channels(&mut self, node: NodeNumber) -> Option<String> {
        let myself = self.myself(node)?;
        let channels = self.list(node, &["PUBSUB", "SHARDCHANNELS"])?;
        let owners = channels.iter().filter_map(|channel| {
            let (slot, mut nodes) = (key_slot(channel), self.table(node)?.iter());
            Some((slot, nodes.find(|it| it.slots.contains(slot))?.id))
        });
        let master = myself.replica_of.unwrap_or(myself.id);
        let (slot, owner) = owners.filter(|it| it.1 != master).min()?;
        let (_, owner) = self.name(owner)?;
        Some(format!(
            "keeps subscribers of a shard channel in slot {slot}, which it gives to {owner}"
        ))
    }

    /// If a node lacks a key of a slot that is leaving its shard, the key may be at the target.
    fn missing_ask(&mut self, node: NodeNumber) -> Option<String> {
        let myself = self.myself(node)?;
        let master = myself.replica_of.unwrap_or(myself.id);
        let own = &self.table(node)?.iter().find(|it| it.id == master)?.slots;
        // An operator can name the node itself as the target.
        let mut leaving = myself.migrating.iter().filter(|it| it.1 != myself.id);
        let &(slot, target) = leaving.find(|it| own.contains(it.0))?;
        let key = unused_key(|it| it == slot)?;
        let commands = [&["READONLY"][..], &["GET", &key], &["READWRITE"]];
        let replies = self.ask(node, |it| it.ask(&commands))?;
        let (_, target) = self.name(target)?;
        (replies[1] == Reply::Nil).then(|| {
            format!("moves slot {slot} to {target}, but answers a read of a key that it lacks with (nil) instead of ASK")
        })
    }

    /// We try a key of the next master in its table, so that the questions grow only with the number of nodes.
    fn wrong_redirect(&mut self, node: NodeNumber) -> Option<String> {
        let (myself, table) = (self.myself(node)?, self.table(node)?);
        let masters = table
            .iter()
            .filter(|it| !it.slots.is_empty() && it.id != myself.id);
        let owner = masters.min_by_key(|it| (it.id < myself.id, it.id))?.clone();
        let key = unused_key(|slot| owner.slots.contains(slot))?;
        let reply = self.question(node, &["GET", &key])?;
        let (slot, (wanted, name)) = (key_slot(key.as_bytes()), self.name(owner.id)?);
        let addresses = &self.run.net.addresses.all;
        let is_wrong = match &reply {
            // An address that we do not know may be that of a load balancer.
            Reply::Error(error) => matches!(
                ErrorReply::of(error, addresses),
                ErrorReply::Moved(named, to) if (named, addresses.last_node(to)) != (slot, wanted)
            ),
            _ => true,
        };
        is_wrong.then(|| {
            format!(
                "gives slot {slot} to {name}, but answers a client with {}",
                show(&reply)
            )
        })
    }
}

pub(super) fn defect(node: NodeNumber, kind: DefectKind, words: String) -> Event {
    Event::Defect(Box::new(Defect::new(node, kind, words)))
}

fn unused_key(is_wanted: impl Fn(Slot) -> bool) -> Option<String> {
    let mut keys = (0_u32..).map(|it| format!("unused:{it}"));
    keys.find(|it| is_wanted(key_slot(it.as_bytes())))
}
