//! What we try with the servers when the run is over, and nothing can disturb its results any more.
//!
//! Each question compares a server with its own node table, so none needs a model of the protocol.

use redrill_node::{Fact, NodeId, Reply, SavedNode, key_slot};

use super::{RealWorld, counters, views};
use crate::client::operator::show;
use crate::client::slots::ErrorReply;
use crate::director::world::World;
use crate::log::defect::{Defect, DefectKind};
use crate::log::trace::{Event, NodeNumber, Record};
use crate::scenario::CrashKind;

/// For `SAVE`, and for a table that has just changed to reach its file.
const SAVES_US: u64 = 200_000;

const STARTS_WITHIN_US: u64 = 60_000_000;

impl RealWorld<'_> {
    /// The defects, with the log of a server that does not start. While the cluster is not healthy, tables and keys may
    /// still be on their way. Starts take a fifth of the time of a run, so they belong to the exam.
    pub(super) fn inspect(&mut self, is_healthy: bool) -> Vec<Event> {
        let mut defects = Vec::new();
        for node in (0..self.numbers.nodes).filter(|_| is_healthy) {
            let found = [
                (DefectKind::Shards, self.misplaced_node(node)),
                (DefectKind::ForeignKeys, self.foreign_keys(node)),
                (DefectKind::Redirect, self.wrong_redirect(node)),
            ];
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

    fn table(&self, node: NodeNumber) -> Option<&[SavedNode]> {
        let server = self.hosts[usize::from(node)].server.as_ref()?;
        Some(server.status.as_ref()?.nodes())
    }

    fn myself(&self, node: NodeNumber) -> Option<SavedNode> {
        let id = (self as &dyn World).status(node, |it| it.myself().id)?;
        self.table(node)?.iter().find(|it| it.id == id).cloned()
    }

    fn name(&self, id: NodeId) -> Option<(NodeNumber, &str)> {
        let node = *self.run.history.numbers.get(&id)?;
        Some((
            node,
            &self.run.scenario.cluster.nodes[usize::from(node)].name,
        ))
    }

    /// `None` if the server does not answer at once.
    pub(super) fn question(&mut self, node: NodeNumber, command: &[&str]) -> Option<Reply> {
        let ask = |host: &mut super::Host, run: &mut _| {
            host.ask(run, |it, _, _| it.ask(&[command])?.pop())
        };
        self.on_host(node, ask).flatten().flatten()
    }

    fn misplaced_node(&mut self, node: NodeNumber) -> Option<String> {
        self.table(node).filter(|it| views::are_safe(it))?;
        let shards = self.question(node, &["CLUSTER", "SHARDS"])?;
        let name = |id| {
            self.name(id)
                .map_or_else(|| id.to_string(), |it| it.1.to_owned())
        };
        let difference = views::misplaced_node(self.table(node)?, &shards, &name)?;
        Some(format!("contradicts itself: {difference}"))
    }

    fn foreign_keys(&mut self, node: NodeNumber) -> Option<String> {
        let myself = self.myself(node).filter(|it| it.replica_of.is_none())?;
        let info = (self as &dyn World).status(node, |it| it.info())?;
        if info.keys == 0 || info.migrates_slots == Some(true) {
            return None;
        }
        let Reply::Array(keys) = self.question(node, &["KEYS", "*"])? else {
            return None;
        };
        let slots = keys.iter().filter_map(|key| match key {
            Reply::Bulk(key) => Some(key_slot(key)),
            _ => None,
        });
        let is_own = |slot: &u16| {
            myself.slots.contains(*slot) || myself.importing.iter().any(|it| it.0 == *slot)
        };
        let slot = slots.filter(|it| !is_own(it)).min()?;
        let owner = self
            .table(node)?
            .iter()
            .find(|it| it.slots.contains(slot))?;
        let (_, owner) = self.name(owner.id)?;
        Some(format!(
            "keeps keys in slot {slot}, which it gives to {owner}"
        ))
    }

    /// We try a key of the next master in its table, so that the questions grow only with the number of nodes.
    fn wrong_redirect(&mut self, node: NodeNumber) -> Option<String> {
        let (myself, table) = (self.myself(node)?, self.table(node)?);
        let masters = table
            .iter()
            .filter(|it| !it.slots.is_empty() && it.id != myself.id);
        let owner = masters.min_by_key(|it| (it.id < myself.id, it.id))?.clone();
        let mut keys = (0_u32..).map(|it| it.to_string());
        let key = keys.find(|it| owner.slots.contains(key_slot(it.as_bytes())))?;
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

    /// Each server saves its data and is killed. Then one after another starts alone, so that it has only its files.
    fn failed_starts(&mut self, is_healthy: bool) -> Vec<Event> {
        let nodes = Vec::from_iter((0..self.numbers.nodes).filter(|it| self.answers(*it)));
        for node in &nodes {
            self.question(*node, &["SAVE"]);
        }
        self.run_for(SAVES_US, |_| false);
        let before = Vec::from_iter(nodes.iter().map(|it| self.myself(*it)));
        (0..self.numbers.nodes).for_each(|it| self.crash(it, CrashKind::Kill));
        let mut events = Vec::new();
        for (node, before) in nodes.into_iter().zip(before) {
            let after = before.as_ref().and_then(|_| self.start_alone(node));
            let problem = match (before, after, self.fatal_error(node)) {
                (_, _, Some(error)) => Some(format!(
                    "does not save its data and start from its files: {error}"
                )),
                (Some(before), Some(after), None) => {
                    difference(&before, &after).filter(|_| is_healthy)
                }
                (Some(_), None, None) => {
                    Some("does not answer after a start from its files".to_owned())
                }
                (None, _, None) => None,
            };
            if let Some(words) = problem {
                let is_log =
                    |it: &Event| matches!(it, Event::Logged { node: of, .. } if *of == node);
                let recorder = self.run.recorder.borrow();
                events.extend(
                    recorder
                        .records_from(0)
                        .iter()
                        .map(|it| &it.event)
                        .filter(|it| is_log(it))
                        .cloned(),
                );
                events.push(defect(node, DefectKind::Start, words));
            }
        }
        events
    }

    fn start_alone(&mut self, node: NodeNumber) -> Option<SavedNode> {
        self.start_and_wait(node);
        let myself = self.myself(node);
        self.crash(node, CrashKind::Kill);
        myself
    }

    /// Returns when the server has answered, has ended, or should have started long ago.
    pub(super) fn start_and_wait(&mut self, node: NodeNumber) {
        self.start(node);
        self.run_for(STARTS_WITHIN_US, |it| it.answers(node) || !it.runs(node));
    }

    fn run_for(&mut self, us: u64, is_done: impl Fn(&Self) -> bool) {
        let end_us = self.run.now_us + us;
        while self.run.now_us < end_us && self.failure.is_none() && !is_done(self) {
            self.run_until(end_us);
        }
    }

    /// The recorder has only what has happened since the end of the run.
    fn fatal_error(&self, node: NodeNumber) -> Option<Box<str>> {
        let recorder = self.run.recorder.borrow();
        recorder
            .records_from(0)
            .iter()
            .find_map(|Record { event, .. }| match event {
                Event::Node {
                    node: of,
                    fact: Fact::Fatal { error },
                } if *of == node => Some(error.clone()),
                _ => None,
            })
    }
}

fn difference(before: &SavedNode, after: &SavedNode) -> Option<String> {
    let all = [
        (before.id != after.id, "another id"),
        (before.replica_of != after.replica_of, "another role"),
        (before.slots != after.slots, "other slots"),
    ];
    let (_, what) = all.into_iter().find(|it| it.0)?;
    Some(format!("starts from its files with {what}"))
}

fn defect(node: NodeNumber, kind: DefectKind, words: String) -> Event {
    Event::Defect(Box::new(Defect { node, kind, words }))
}
