//! Whether each server starts from its own files as what it was, and with its data.

use redrill_node::{Fact, SavedNode, Word};

use super::RealWorld;
use super::inspection::defect;
use crate::director::world::World;
use crate::log::defect::DefectKind;
use crate::log::trace::{Event, NodeNumber, Record};
use crate::scenario::CrashKind;
use crate::scenario::commands::SPARE_KEYS;

/// For `SAVE`, and for a table that has just changed to reach its file.
const SAVES_US: u64 = 200_000;

const STARTS_WITHIN_US: u64 = 60_000_000;

/// A key that expires sooner may be gone when the last server has started.
const STAYS_US: u64 = 600_000_000;

/// What a server has before it is killed.
struct Before {
    myself: SavedNode,
    /// The spare keys, which have all data types, each with the digest of its value.
    keys: Vec<(Word, u64)>,
}

impl RealWorld<'_> {
    /// Each server saves its data and is killed. Then one after another starts alone, so that it has only its files.
    pub(super) fn failed_starts(&mut self, is_healthy: bool) -> Vec<Event> {
        let nodes = Vec::from_iter((0..self.numbers.nodes).filter(|it| self.answers(*it)));
        for node in &nodes {
            self.question(*node, &["SAVE"]);
        }
        self.run_for(SAVES_US, |_| false);
        let before = Vec::from_iter(nodes.into_iter().filter_map(|node| {
            let (myself, keys) = (
                self.myself(node)?,
                self.saved_keys(node).unwrap_or_default(),
            );
            Some((node, Before { myself, keys }))
        }));
        (0..self.numbers.nodes).for_each(|it| self.crash(it, CrashKind::Kill));
        let mut events = Vec::new();
        for (node, before) in before {
            self.start_and_wait(node);
            let problem = self.failed_start(node).or_else(|| {
                let difference = is_healthy.then(|| self.difference(node, &before));
                difference.flatten()
            });
            self.crash(node, CrashKind::Kill);
            if let Some((kind, words)) = problem {
                events.extend(self.log_of(node));
                events.push(defect(node, kind, words));
            }
        }
        events
    }

    /// The keys that the server must have after a start. A cache may evict any.
    fn saved_keys(&mut self, node: NodeNumber) -> Option<Vec<(Word, u64)>> {
        let unchanged = "rdb_changes_since_last_save:0";
        let is_saved = self.ask(node, |it| Some(it.persistence_has(unchanged)))?;
        if !is_saved || self.hosts[usize::from(node)].config.maxmemory_bytes > 0 {
            return None;
        }
        let keys = self.list(node, &["KEYS", &format!("{SPARE_KEYS}*")])?;
        let described = self.ask(node, |it| it.describe_keys(&Vec::from_iter(&keys)))?;
        let until_us = self.run.now_us + STAYS_US;
        let keys = keys.into_iter().zip(described);
        let staying = keys.filter(|(_, it)| it.expires_us > until_us);
        Some(staying.map(|(key, it)| (key, it.digest)).collect())
    }

    fn failed_start(&self, node: NodeNumber) -> Option<(DefectKind, String)> {
        let words = match (self.fatal_error(node), self.myself(node)) {
            (Some(error), _) => format!("does not save its data and start from its files: {error}"),
            (None, None) => "does not answer after a start from its files".to_owned(),
            (None, Some(_)) => return None,
        };
        Some((DefectKind::Start, words))
    }

    fn difference(&mut self, node: NodeNumber, before: &Before) -> Option<(DefectKind, String)> {
        let (Before { myself, keys }, after) = (before, self.myself(node)?);
        let all = [
            (myself.id != after.id, "another id"),
            (myself.replica_of != after.replica_of, "another role"),
            (myself.slots != after.slots, "other slots"),
        ];
        if let Some((_, what)) = all.into_iter().find(|it| it.0) {
            let words = format!("starts from its files with {what}");
            return Some((DefectKind::Start, words));
        }
        let digests = self.ask(node, |it| it.value_digests(keys.iter().map(|it| &it.0)))?;
        let differing = keys.iter().zip(digests).filter(|(old, new)| old.1 != *new);
        let key = differing.map(|(old, _)| &old.0).min()?;
        let key = String::from_utf8_lossy(key);
        let words = format!("starts from its files with other data than it had: `{key}` differs");
        Some((DefectKind::SavedData, words))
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
    fn log_of(&self, node: NodeNumber) -> Vec<Event> {
        let recorder = self.run.recorder.borrow();
        let events = recorder.records_from(0).iter().map(|it| &it.event);
        let own = events.filter(|it| matches!(it, Event::Logged { node: of, .. } if *of == node));
        own.cloned().collect()
    }

    fn fatal_error(&self, node: NodeNumber) -> Option<Box<str>> {
        let recorder = self.run.recorder.borrow();
        let mut records = recorder.records_from(0).iter();
        records.find_map(|Record { event, .. }| match event {
            Event::Node {
                node: of,
                fact: Fact::Fatal { error },
            } if *of == node => Some(error.clone()),
            _ => None,
        })
    }
}
