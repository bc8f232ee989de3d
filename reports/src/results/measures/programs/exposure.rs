//! Whether the faults of a run can have touched a program at all. Otherwise a test is green without a reason.

use redrill_sim::judge::programs::Life;
use redrill_sim::log::attempt::{Attempt, Purpose};

use super::Program;
use crate::history::History;

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) enum Exposure {
    /// No shard has failed, or the result comes from a file.
    #[default]
    Unknown,
    /// A shard that it uses has failed, or had a failover.
    Hit,
    EndedEarly,
    /// Only shards have failed that it never uses. It uses this key.
    Spared(String),
}

impl Program<'_> {
    pub(super) fn exposure(&self, history: &History<'_>) -> Exposure {
        if matches!(self.standing.life, Life::Ended(ended_us) if self.is_before_faults(ended_us)) {
            return Exposure::EndedEarly;
        }
        let outages = history.notable_outages();
        let own = outages.filter(|outage| !outage.main.state.is_knock_on());
        let of_failovers = history
            .failovers
            .iter()
            .map(|failover| &failover.promotion.slots);
        let failed = Vec::from_iter(
            own.map(|outage| &outage.slots)
                .chain(of_failovers)
                .flatten(),
        );
        let attempts = self.fates.iter().map(|fate| fate.attempt);
        let mut work = attempts.filter(|attempt| attempt.purpose == Purpose::Work);
        let is_hit = |attempt: &Attempt| {
            let slot = attempt.slot;
            slot.is_some_and(|slot| failed.iter().any(|slots| slots.contains(slot)))
        };
        if work.clone().any(is_hit) {
            return Exposure::Hit;
        }
        match work.find_map(|attempt| attempt.key.as_deref()) {
            Some(key) if !failed.is_empty() => Exposure::Spared(key.to_owned()),
            Some(_) | None => Exposure::Unknown,
        }
    }

    pub(super) fn is_before_faults(&self, at_us: u64) -> bool {
        let mut records = self.trace.records.iter();
        let first = records
            .find(|record| record.event.fault().is_some() && record.at_us >= self.times.formed_us);
        self.standing.has_worked && first.is_some_and(|fault| fault.at_us > at_us)
    }
}
