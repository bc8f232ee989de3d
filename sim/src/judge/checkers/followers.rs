//! Which replicas can have acknowledged anything to their master. It errs on the side of "can".

use std::collections::BTreeMap;

use litemap::LiteMap;
use redrill_node::Fact;
use rustc_hash::FxHashMap;

use super::ClusterModel;
use crate::log::contact::Pair;
use crate::log::trace::{Event, NodeNumber, PauseKind, ProcessChange, Record};
use crate::scenario::hosts::Port;

#[derive(Debug, Default)]
pub(super) struct Followers {
    /// By master and replica: when the replica began to copy from another node or became a master, if it did.
    left_us: BTreeMap<Pair, Option<u64>>,
    /// The masters that each replica may be connected to. It stays with the old one until it reaches the new one.
    masters: LiteMap<NodeNumber, Vec<NodeNumber>>,
    /// Since when a process has not run.
    stopped_us: LiteMap<NodeNumber, u64>,
    /// Since when a host has not reached the client port of a node.
    cut_us: FxHashMap<Pair, u64>,
}

impl Followers {
    pub(super) fn follow(&mut self, replica: NodeNumber, master: Option<NodeNumber>, at_us: u64) {
        let Some(master) = master else {
            return self.leave_all_but(0, replica, at_us);
        };
        let masters = self.masters.entry(replica).or_default();
        masters.retain(|old| *old != master);
        masters.push(master);
        self.left_us.insert((master, replica), None);
    }

    fn leave_all_but(&mut self, latest: usize, replica: NodeNumber, at_us: u64) {
        let masters = self.masters.entry(replica).or_default();
        for old in masters.drain(..masters.len().saturating_sub(latest)) {
            self.left_us.insert((old, replica), Some(at_us));
        }
    }

    pub(super) fn apply(&mut self, Record { at_us, event }: &Record) {
        if let Event::Contact(change) = event
            && change.port == Port::Client
        {
            self.cut_us
                .extend(change.lost.iter().map(|pair| (*pair, *at_us)));
            for pair in &change.regained {
                self.cut_us.remove(pair);
            }
        } else if let Event::Process { node, change } = event {
            match change {
                ProcessChange::Crashed(_)
                | ProcessChange::Stalled(PauseKind::Sigstop | PauseKind::DebugSleep) => {
                    self.stopped_us.entry(*node).or_insert(*at_us);
                }
                ProcessChange::Started | ProcessChange::Resumed | ProcessChange::Stalled(_) => {
                    self.stopped_us.remove(node);
                }
            }
        } else if let Event::Node {
            node,
            fact: Fact::FullResyncDone { .. },
        } = event
        {
            self.leave_all_but(1, *node, *at_us);
        }
    }

    /// The nodes that were replicas of a master at any time since this one.
    pub(super) fn since(&self, master: NodeNumber, since_us: u64) -> Vec<NodeNumber> {
        let all = self.left_us.range((master, 0)..=(master, NodeNumber::MAX));
        let stayed = all.filter(|(_, left_us)| left_us.is_none_or(|it| it >= since_us));
        stayed.map(|((_, replica), _)| *replica).collect()
    }
}

impl ClusterModel<'_> {
    /// The replicas of a master that have run and reached it at any time since this one.
    pub(super) fn replicas_in_touch(&self, master: NodeNumber, since_us: u64) -> Vec<NodeNumber> {
        let followers = &self.followers;
        let mut replicas = followers.since(master, since_us);
        replicas.retain(|replica| {
            let stopped_us = followers.stopped_us.get(replica);
            let cut_us = followers.cut_us.get(&(*replica, master));
            stopped_us
                .into_iter()
                .chain(cut_us)
                .all(|it| *it >= since_us)
        });
        replicas
    }
}
