//! The measure `loss`: what one event has cost one shard.
//!
//! The count of lost writes depends on an invented load. The time that they span does not, so a drill can limit it by default.

use std::collections::BTreeSet;

use redrill_sim::scenario::subject::Clients;
use redrill_sim::scenario::{ALL_DATA_MS, DEFAULT_LOSS_MS, Expectation, Expected, Measure};
use serde::{Deserialize, Serialize};

use super::Measures;

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct ShardLoss {
    /// The name of its first master.
    pub shard: String,
    pub extent: Extent,
    /// From the acknowledgement of the first lost write to that of the last, ms.
    pub span_ms: f64,
    pub writes: u64,
    /// The clients that have lost them. An operator has an empty name.
    pub clients: BTreeSet<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Extent {
    SomeWrites,
    /// The shard went on without any key.
    AllKeys,
    /// So it did, and it had data from before the run. No count of writes includes these.
    OldData,
}

impl ShardLoss {
    pub(crate) const fn of_old_data(shard: String) -> Self {
        Self {
            shard,
            extent: Extent::OldData,
            span_ms: 0.0,
            writes: 0,
            clients: BTreeSet::new(),
        }
    }

    /// The value of the measure.
    #[must_use]
    pub fn ms(&self) -> f64 {
        match self.extent {
            Extent::SomeWrites => self.span_ms,
            Extent::AllKeys | Extent::OldData => ALL_DATA_MS,
        }
    }

    pub(crate) fn worst<'l>(losses: impl Iterator<Item = &'l Self>) -> Option<&'l Self> {
        losses.max_by(|one, other| one.ms().total_cmp(&other.ms()))
    }

    /// Whether these limits decide about it, in place of the default.
    fn is_limited_by(&self, limits: &[Expectation]) -> bool {
        let limits = limits.iter().filter(|limit| {
            let is_about_loss = limit.measure == Measure::Loss
                || limit.measure == Measure::LostAckedWrites && self.extent != Extent::OldData;
            let shard = limit.subject.shard.as_ref();
            is_about_loss && shard.is_none_or(|shard| *shard == self.shard)
        });
        let mut without_limit = self.clients.clone();
        for limit in limits {
            let Some(Clients::Named(name)) = &limit.subject.clients else {
                return true;
            };
            without_limit.remove(name);
        }
        !self.clients.is_empty() && without_limit.is_empty()
    }
}

/// Marks the shards that have lost their data from before the run, and sorts the worst loss to the front.
pub(super) fn with_old_data(mut losses: Vec<ShardLoss>, shards: Vec<String>) -> Vec<ShardLoss> {
    for shard in shards {
        let own = losses.iter_mut().filter(|loss| loss.shard == shard);
        match own.max_by_key(|loss| (loss.extent, loss.writes)) {
            Some(largest) => largest.extent = Extent::OldData,
            None => losses.push(ShardLoss::of_old_data(shard)),
        }
    }
    losses.sort_by(|one, other| other.ms().total_cmp(&one.ms()));
    losses
}

/// Those that have lost all their data, each once.
pub(super) fn lost_shards(losses: &[ShardLoss]) -> Vec<String> {
    let whole = losses
        .iter()
        .filter(|loss| loss.extent != Extent::SomeWrites);
    let names: BTreeSet<&String> = whole.map(|loss| &loss.shard).collect();
    names.into_iter().cloned().collect()
}

impl Measures {
    pub(super) fn loss_ms(&self) -> f64 {
        self.shard_losses.first().map_or(0.0, ShardLoss::ms)
    }

    /// The worst loss that exceeds the default, and for which the drill has no limit.
    #[must_use]
    pub fn unexpected_loss(&self, expected: &Expected) -> Option<&ShardLoss> {
        if expected.allowed.any_loss {
            return None;
        }
        let mut losses = self.shard_losses.iter();
        losses.find(|loss| loss.ms() > DEFAULT_LOSS_MS && !loss.is_limited_by(&expected.limits))
    }
}
