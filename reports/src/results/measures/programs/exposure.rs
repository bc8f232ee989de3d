//! Whether the faults of a run can have touched a program at all. Otherwise a test is green without a reason.

use redrill_node::SlotRange;
use redrill_sim::judge::programs::{Fate, Life};
use redrill_sim::log::attempt::{Attempt, Purpose};
use serde::{Deserialize, Serialize};

use super::Program;
use crate::history::{History, NOTABLE_US};

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Exposure {
    /// It has no key, or the faults have no shard.
    #[default]
    Unknown,
    /// A fault has hit the program, or a shard that it uses.
    Hit,
    /// It has ended before the first fault, or has had nothing more to send.
    EndedEarly,
    /// No shard was hit that it uses. It uses this key.
    Spared(String),
}

impl Program<'_> {
    pub(super) fn exposure(&self, history: &History<'_>) -> Exposure {
        if self.has_ended_early(history) {
            return Exposure::EndedEarly;
        }
        let hit = hit_slots(history);
        let attempts = self.fates.iter().map(|fate| fate.attempt);
        let mut work = attempts.filter(|attempt| attempt.purpose == Purpose::Work);
        let is_hit = |attempt: &Attempt| {
            let slot = attempt.slot;
            slot.is_some_and(|slot| hit.iter().any(|slots| slots.contains(slot)))
        };
        let mut faults = history.nodes.faults.sources.values();
        let is_target = faults.any(|(fault, _)| {
            let targets = fault.targets(self.trace);
            targets.is_some_and(|targets| targets.clients.contains(&self.client))
        });
        if is_target || work.clone().any(is_hit) || self.has_felt_faults(history) {
            return Exposure::Hit;
        }
        match work.find_map(|attempt| attempt.key.as_deref()) {
            Some(key) if !hit.is_empty() || history.first_fault_us().is_none() => {
                Exposure::Spared(key.to_owned())
            }
            Some(_) | None => Exposure::Unknown,
        }
    }

    /// It may have, if only through another shard.
    fn has_felt_faults(&self, history: &History<'_>) -> bool {
        let Some(fault_us) = history.first_fault_us() else {
            return false;
        };
        let has_waited = history
            .clients
            .holds
            .iter()
            .any(|hold| hold.client == self.client);
        let is_disturbed = |fate: &&Fate<'_>| {
            let ended_us = fate.attempt.ended_us.unwrap_or(self.times.load_end_us());
            let is_slow = !fate.attempt.may_block && ended_us >= fate.sent_us + NOTABLE_US;
            ended_us >= fault_us && (is_slow || fate.attempt.has_failed() && !fate.is_cut_short)
        };
        has_waited || self.shortfalls().next().is_some() || self.fates.iter().any(is_disturbed)
    }

    /// A check after the drill is no work under faults.
    fn has_ended_early(&self, history: &History<'_>) -> bool {
        let (Some(fault_us), true) = (history.first_fault_us(), self.standing.has_worked) else {
            return false;
        };
        if matches!(self.standing.life, Life::Ended(ended_us) if ended_us < fault_us) {
            return true;
        }
        let mut holds = history.clients.holds.iter();
        let mut under_faults = self.fates.iter().filter(|fate| {
            let is_over = fate
                .attempt
                .ended_us
                .is_some_and(|ended_us| ended_us < fault_us);
            !is_over && fate.sent_us < self.times.load_end_us()
        });
        self.standing.unread.is_none()
            && self.shortfalls().next().is_none()
            && !holds.any(|hold| hold.client == self.client)
            && !under_faults.any(|fate| fate.attempt.is_progress())
    }
}

/// Those of the shards that have failed. If none has, those of the shards with a node that a fault has hit.
fn hit_slots(history: &History<'_>) -> Vec<SlotRange> {
    let outages = history.notable_outages();
    let own = outages.filter(|outage| !outage.main.state.is_knock_on());
    let failovers = history.failovers.iter();
    let failed = own
        .map(|outage| &outage.slots)
        .chain(failovers.map(|failover| &failover.promotion.slots));
    let failed = Vec::from_iter(failed.flatten().copied());
    if !failed.is_empty() {
        return failed;
    }
    let faults = history.nodes.faults.sources.values();
    let targets = faults.filter_map(|(fault, _)| fault.targets(history.trace));
    let nodes = &history.trace.header.nodes;
    let shards = targets.flat_map(|targets| &targets.nodes).map(|node| {
        let master = nodes[usize::from(*node)].replica_of.unwrap_or(*node);
        &nodes[usize::from(master)]
    });
    shards.flat_map(|first| &first.slots).copied().collect()
}
