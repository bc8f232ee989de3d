//! What went wrong although every shard had a master: no outage shows it.

use std::collections::BTreeSet;

use litemap::LiteMap;
use redrill_node::Fact;
use redrill_sim::checkers::ClusterModel;
use redrill_sim::contact::Pair;
use redrill_sim::network::Port;
use redrill_sim::trace::{Event, NodeNumber, PauseKind, ProcessChange, Record};
use rustc_hash::FxHashMap;
use serde::{Deserialize, Serialize};
use tiny_sort::stable::{sort_by, sort_by_key};

use crate::history::{History, NOTABLE_US, RunTimes, ms};
use crate::text::rough_time;

/// A time in which clients or a replica were in trouble, although the master of the shard served.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct SideEffect {
    /// Start, ms after the cluster had formed.
    pub from_ms: f64,
    pub lasted_ms: f64,
    /// What happened and why, in one or two sentences.
    pub explanation: String,
    /// Whether clients still had not found a node when the run ended, although all faults were over.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_lost_clients: bool,
}

impl SideEffect {
    /// Whether it has no length by which to rank it, as a step that stopped halfway.
    pub(crate) fn is_event(&self) -> bool {
        self.lasted_ms == 0.0
    }

    /// `explain` gets the length in words.
    pub(super) fn new(
        times: &RunTimes,
        (from_us, to_us): (u64, u64),
        explain: impl FnOnce(&str) -> String,
    ) -> Self {
        let lasted_ms = ms(to_us.saturating_sub(from_us));
        Self {
            from_ms: times.drill_ms(from_us),
            lasted_ms,
            explanation: explain(&rough_time(lasted_ms)),
            has_lost_clients: false,
        }
    }
}

impl super::Measures {
    pub(crate) fn has_lost_clients(&self) -> bool {
        self.side_effects.iter().any(|it| it.has_lost_clients)
    }
}

/// Hours of weather can have thousands, and each result of a sweep would contain them.
pub(super) fn longest(mut all: Vec<SideEffect>) -> Vec<SideEffect> {
    const MOST: usize = 10;
    sort_by(&mut all, |one, other| {
        other.lasted_ms.total_cmp(&one.lasted_ms)
    });
    sort_by_key(&mut all, |effect| {
        (!effect.has_lost_clients, !effect.is_event())
    });
    all.truncate(MOST);
    all
}

/// What a node did that blocked its event loop; `None` if it was paused from outside.
pub(super) const fn own_work(pause: PauseKind) -> Option<&'static str> {
    match pause {
        PauseKind::DebugSleep | PauseKind::Sigstop => None,
        PauseKind::Disk => Some("waited for its disk"),
        PauseKind::Fork => Some("forked"),
        PauseKind::Script => Some("ran a script"),
        PauseKind::Save => Some("saved its data"),
        PauseKind::Loading => Some("loaded its data"),
        PauseKind::Migrate => Some("waited for the target of a MIGRATE"),
    }
}

/// Finds the times in which a replica ran, but did not protect its master.
#[derive(Debug, Default)]
pub(super) struct ReplicaTroubles {
    /// The pairs without contact on the client port.
    pub(super) unreachable: BTreeSet<Pair>,
    /// Replicas that have lost contact with their master, and since when.
    detached: FxHashMap<Pair, u64>,
    blocked: LiteMap<NodeNumber, Blocked>,
    found: Vec<SideEffect>,
}

/// A replica that does not answer because of its own work.
#[derive(Debug)]
struct Blocked {
    since_us: u64,
    work: &'static str,
    advice: &'static str,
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
                return self.unblocked(model, &history.times, node, at_us);
            };
            if let Some(work) = master_of(node).and(own_work(pause)) {
                self.block(node, at_us, work, "");
            }
        } else if let Event::Node { node, fact } = &record.event {
            if let Fact::DeletingOldData { .. } = fact {
                let advice = " replica-lazy-flush yes avoids that, and a larger repl-backlog-size avoids many copies.";
                self.block(*node, at_us, "deleted its old data for a full copy", advice);
            } else if matches!(fact, Fact::ManualFailoverTimedOut)
                && master_of(*node).is_some()
                && let Some((asked_us, _)) = history.elections.manual.until(*node, at_us).last()
            {
                let name = model.name(*node);
                let words =
                    |time: &str| format!("The manual failover to {name} timed out after {time}.");
                self.found
                    .push(SideEffect::new(&history.times, (*asked_us, at_us), words));
            } else if let Fact::MarkedFailing { node, .. } = fact
                && let Some(blocked) = model.number(*node).and_then(|it| self.blocked.get_mut(&it))
            {
                blocked.was_marked = true;
            }
        }
    }

    pub(super) fn end(mut self, model: &ClusterModel<'_>, times: &RunTimes) -> Vec<SideEffect> {
        while let Some(node) = self.blocked.keys().next().copied() {
            self.unblocked(model, times, node, times.ended_us);
        }
        self.found
    }

    fn block(&mut self, node: NodeNumber, since_us: u64, work: &'static str, advice: &'static str) {
        let was_marked = false;
        self.blocked.entry(node).or_insert(Blocked {
            since_us,
            work,
            advice,
            was_marked,
        });
    }

    fn unblocked(
        &mut self,
        model: &ClusterModel<'_>,
        times: &RunTimes,
        node: NodeNumber,
        at_us: u64,
    ) {
        let Some(Blocked {
            since_us,
            work,
            advice,
            was_marked: true,
        }) = self.blocked.remove(&node)
        else {
            return;
        };
        let name = model.name(node);
        self.found.push(SideEffect::new(times, (since_us, at_us), |time| {
            format!("{name} was marked FAIL, because it did not answer for {time} while it {work}.{advice}")
        }));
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
            let [replica, master] = [pair.0, pair.1].map(|node| model.name(node));
            self.found
                .push(SideEffect::new(&history.times, (since_us, at_us), |time| {
                    format!(
                        "{replica} could not reach {master} for {time}, so it received no writes."
                    )
                }));
        }
    }
}
