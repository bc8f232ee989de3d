//! Shards that were without a replica for most of a drill. Nothing fails because of that, but one more fault would be an outage.

use std::collections::BTreeSet;

use litemap::LiteMap;
use redrill_sim::checkers::ClusterModel;
use redrill_sim::contact::Pair;
use redrill_sim::trace::{Evidence, NodeNumber, Phase, Record, Trace};

use super::{RunTimes, ms};
use crate::history::replication::{changes_replicas, replicated_masters};
use crate::history::{NOTABLE_US, Span};
use crate::results::facts::{Aside, Trouble};

#[derive(Debug, Default)]
pub(super) struct Unprotected {
    /// The masters that have no replica in sync now, and since when.
    open: LiteMap<NodeNumber, u64>,
    /// For each master, when that first began, and for how long it was so in all, µs.
    ended: LiteMap<NodeNumber, (u64, u64)>,
    /// The masters that have had no replica in sync since the drill began.
    since_start: BTreeSet<NodeNumber>,
    /// The longest uninterrupted time of any other master.
    longest_us: u64,
    /// By a number of those other masters, the time in which exactly so many had no replica in sync, µs.
    at_once_us: LiteMap<usize, u64>,
    updated_us: u64,
    /// The pairs without contact on the client port. A replica notices that only after `repl-timeout`.
    unreachable: BTreeSet<Pair>,
}

/// In a failover, both the old and the new master own the slots for a moment. That is one shard, not two.
const LEAST_OVERLAP_US: u64 = 100_000;

/// The shards that were without a replica in sync because of what happened in a drill.
#[derive(Clone, Copy, Default, Debug)]
pub struct Exposure {
    pub most_at_once: usize,
    /// The longest uninterrupted time of one shard.
    pub longest_ms: f64,
}

impl Unprotected {
    /// Takes a record that the cluster model already includes.
    pub(super) fn observe(&mut self, model: &ClusterModel<'_>, record: &Record) {
        record.event.update_unreachable(&mut self.unreachable);
        if record.event.begins(Phase::Heal) {
            self.update(&BTreeSet::new(), record.at_us);
        } else if model.phase() == Some(Phase::Disturb) && changes_replicas(model, &record.event) {
            self.update(&without_replica(model, &self.unreachable), record.at_us);
        }
        if record.event.begins(Phase::Disturb) {
            self.since_start = self.open.keys().copied().collect();
        }
    }

    fn update(&mut self, masters: &BTreeSet<NodeNumber>, at_us: u64) {
        let exposed = self
            .open
            .keys()
            .filter(|master| !self.since_start.contains(master));
        *self.at_once_us.entry(exposed.count()).or_default() +=
            at_us.saturating_sub(self.updated_us);
        self.updated_us = at_us;
        for (master, since_us) in &self.open {
            let for_us = at_us.saturating_sub(*since_us);
            if !self.since_start.contains(master) {
                self.longest_us = self.longest_us.max(for_us);
            }
            if !masters.contains(master) {
                self.since_start.remove(master);
                self.ended.entry(*master).or_insert((*since_us, 0)).1 += for_us;
            }
        }
        self.open.retain(|master, _| masters.contains(master));
        for master in masters {
            self.open.entry(*master).or_insert(at_us);
        }
    }

    /// Nothing for a cluster that has no replicas at all: its owner knows that.
    pub(super) fn end(self, model: &ClusterModel<'_>, times: &RunTimes) -> Option<Aside> {
        let header = model.header();
        let has_replicas = header.nodes.iter().any(|it| it.replica_of.is_some());
        if !has_replicas || !header.has(Evidence::Replication) {
            return None;
        }
        let drill_us = times.healed_us().saturating_sub(times.formed_us);
        let mut long = self.ended;
        long.retain(|_, (_, for_us)| *for_us > NOTABLE_US.max(drill_us / 2));
        let (from_us, for_us) = long.values().copied().min_by_key(|it| it.1)?;
        Some(Aside {
            span: Span::new(from_us, from_us + for_us),
            trouble: Trouble::Unprotected {
                masters: long.keys().copied().collect(),
            },
        })
    }
}

/// The longest time in which a master was without a replica in sync because of what happened in the drill.
#[must_use]
pub fn longest_without_replica_ms(trace: &Trace) -> f64 {
    exposure(trace).longest_ms
}

#[must_use]
pub fn exposure(trace: &Trace) -> Exposure {
    let mut model = ClusterModel::new(&trace.header);
    let mut unprotected = Unprotected::default();
    for record in trace.records.iter().filter(|it| it.event.data().is_none()) {
        model.apply(record);
        unprotected.observe(&model, record);
    }
    let mut counts = unprotected.at_once_us.into_iter();
    let most = counts.rfind(|(_, for_us)| *for_us >= LEAST_OVERLAP_US);
    Exposure {
        most_at_once: most.map_or(0, |(count, _)| count),
        longest_ms: ms(unprotected.longest_us),
    }
}

fn without_replica(model: &ClusterModel<'_>, unreachable: &BTreeSet<Pair>) -> BTreeSet<NodeNumber> {
    let protected: BTreeSet<NodeNumber> = replicated_masters(model, |replica, master| {
        !unreachable.contains(&(replica, master))
    })
    .collect();
    let masters = model.running().filter(|(node, now)| {
        now.replica_of.is_none() && !protected.contains(node) && now.view.slots.owns_any(*node)
    });
    let masters = masters.map(|(node, _)| node);
    masters.filter(|it| !model.is_outside(*it)).collect()
}
