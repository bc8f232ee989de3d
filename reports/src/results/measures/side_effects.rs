//! What went wrong although every shard had a master: no outage shows it.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use litemap::LiteMap;
use redrill_node::Fact;
use redrill_sim::checkers::ClusterModel;
use redrill_sim::contact::Pair;
use redrill_sim::network::Port;
use redrill_sim::trace::{Event, NodeNumber, PauseKind, ProcessChange, Record};
use rustc_hash::FxHashMap;
use serde::{Deserialize, Serialize};

use crate::history::{History, NOTABLE_US, RunTimes, Span, ms};
use crate::results::facts::{Aside, Trouble};
use crate::results::words::{Names, paragraph};

/// A time in which clients or a replica were in trouble, although the master of the shard served.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct SideEffect {
    /// Start, ms after the cluster had formed.
    pub from_ms: f64,
    pub lasted_ms: f64,
    /// What happened and why, in one or two sentences.
    pub explanation: String,
    /// Whether clients still had not found a node when the run ended, although all faults were over.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_lost_clients: bool,
}

impl SideEffect {
    /// Whether it has no length by which to rank it, as a step that stopped halfway.
    pub(crate) fn is_event(&self) -> bool {
        self.lasted_ms == 0.0
    }

    pub(super) fn of(aside: &Aside, times: &RunTimes, names: &Names) -> Self {
        Self {
            from_ms: times.drill_ms(aside.span.from_us),
            lasted_ms: ms(aside.span.length_us()),
            explanation: paragraph(&aside.said(names)),
            has_lost_clients: aside.has_lost_clients(),
        }
    }
}

impl super::Measures {
    pub(crate) fn has_lost_clients(&self) -> bool {
        self.side_effects.iter().any(|it| it.has_lost_clients)
    }
}

/// Hours of weather can have thousands, and each result of a sweep would contain them.
pub(super) fn longest(mut all: Vec<Aside>) -> Vec<Aside> {
    const MOST: usize = 10;
    all.sort_by_key(|aside| {
        let length_us = aside.span.length_us();
        (!aside.has_lost_clients(), length_us > 0, Reverse(length_us))
    });
    all.truncate(MOST);
    all
}

/// Finds the times in which a replica ran, but did not protect its master.
#[derive(Debug, Default)]
pub(super) struct ReplicaTroubles {
    /// The pairs without contact on the client port.
    pub(super) unreachable: BTreeSet<Pair>,
    /// Replicas that have lost contact with their master, and since when.
    detached: FxHashMap<Pair, u64>,
    blocked: LiteMap<NodeNumber, Blocked>,
    found: Vec<Aside>,
}

/// A replica that does not answer because of its own work.
#[derive(Debug)]
struct Blocked {
    since_us: u64,
    trouble: Trouble,
    was_marked: bool,
}

impl ReplicaTroubles {
    /// Takes a record that has not been applied to the cluster model yet.
    pub(super) fn observe(
        &mut self,
        model: &ClusterModel<'_>,
        history: &History<'_>,
        record: &Record,
    ) {
        let master_of = |node| model.node(node).and_then(|now| now.replica_of);
        let at_us = record.at_us;
        if let Event::Contact(change) = &record.event
            && change.port == Port::Client
        {
            self.unreachable.extend(&change.lost);
            let detached = change
                .lost
                .iter()
                .filter(|pair| master_of(pair.0) == Some(pair.1));
            self.detached.extend(detached.map(|pair| (*pair, at_us)));
            for pair in &change.regained {
                self.unreachable.remove(pair);
                self.attached(model, history, *pair, at_us);
            }
        } else if let Event::Process { node, change } = record.event {
            let ProcessChange::Stalled(pause) = change else {
                return self.unblocked(node, at_us);
            };
            if master_of(node).is_some()
                && !matches!(pause, PauseKind::DebugSleep | PauseKind::Sigstop)
            {
                self.block(node, at_us, Trouble::ReplicaBlocked(node, pause));
            }
        } else if let Event::Node { node, fact } = &record.event {
            if let Fact::DeletingOldData { .. } = fact {
                self.block(*node, at_us, Trouble::ReplicaFlushes(*node));
            } else if matches!(fact, Fact::ManualFailoverTimedOut)
                && master_of(*node).is_some()
                && let Some((asked_us, _)) = history.elections.manual.until(*node, at_us).last()
            {
                self.add(
                    Span::new(*asked_us, at_us),
                    Trouble::FailoverTimedOut(*node),
                );
            } else if let Fact::MarkedFailing { node, .. } = fact
                && let Some(blocked) = model.number(*node).and_then(|it| self.blocked.get_mut(&it))
            {
                blocked.was_marked = true;
            }
        }
    }

    pub(super) fn end(mut self, times: &RunTimes) -> Vec<Aside> {
        while let Some(node) = self.blocked.keys().next().copied() {
            self.unblocked(node, times.ended_us);
        }
        self.found
    }

    fn add(&mut self, span: Span, trouble: Trouble) {
        self.found.push(Aside { span, trouble });
    }

    fn block(&mut self, node: NodeNumber, since_us: u64, trouble: Trouble) {
        self.blocked.entry(node).or_insert(Blocked {
            since_us,
            trouble,
            was_marked: false,
        });
    }

    fn unblocked(&mut self, node: NodeNumber, at_us: u64) {
        if let Some(blocked) = self
            .blocked
            .remove(&node)
            .filter(|blocked| blocked.was_marked)
        {
            self.add(Span::new(blocked.since_us, at_us), blocked.trouble);
        }
    }

    /// If the master was replaced or stopped serving, its outage says more.
    fn attached(
        &mut self,
        model: &ClusterModel<'_>,
        history: &History<'_>,
        pair: Pair,
        at_us: u64,
    ) {
        let Some(since_us) = self.detached.remove(&pair) else {
            return;
        };
        let follows = model
            .node(pair.0)
            .is_some_and(|now| now.replica_of == Some(pair.1));
        let is_long =
            at_us.saturating_sub(since_us) >= history.nodes.timeout_us(at_us).max(NOTABLE_US);
        if follows && is_long && model.accepts_writes(pair.1) {
            let (replica, master) = pair;
            self.add(
                Span::new(since_us, at_us),
                Trouble::ReplicaDetached { replica, master },
            );
        }
    }
}
