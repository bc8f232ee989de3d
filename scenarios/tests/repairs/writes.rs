//! The acknowledged writes of a run, and which of them the cluster still has. Each has a key of its own.

use std::collections::BTreeMap;

use redrill_node::{Slot, key_digest};
use redrill_sim::trace::{Event, Outcome, ProcessChange};

use crate::cluster::Cluster;
use crate::keys::{self, Keys};

/// Replication is asynchronous, so no replica must have what its master took in this time before its end.
const LAST_MOMENT_US: u64 = 1_000_000;

#[derive(Clone)]
struct Write {
    at_us: u64,
    /// The first master of its slot.
    shard: usize,
    is_in_last_moment: bool,
}

/// By the digest of their keys.
#[derive(Clone)]
pub(crate) struct Writes(BTreeMap<u64, Write>);

/// By shard, the number of writes.
pub(crate) type Kept = BTreeMap<usize, usize>;

impl Writes {
    /// `first` are the keys that the referee has written itself, at the start.
    pub(crate) fn of(cluster: &Cluster<'_>, first: &Keys) -> Self {
        let nodes = &cluster.scenario.cluster.nodes;
        let shard = |slot: Slot| {
            let mut specs = nodes.iter();
            specs.position(|spec| spec.slots.iter().any(|range| range.contains(slot)))
        };
        let write = |at_us, slot| Write {
            at_us,
            shard: shard(slot).unwrap_or(usize::MAX),
            is_in_last_moment: false,
        };
        let own = first.iter().map(|key| {
            let digest = key_digest(key.as_bytes());
            (digest, write(0, keys::slot(key)))
        });
        let mut all: BTreeMap<u64, Write> = own.collect();
        let mut next_end_us = BTreeMap::new();
        for record in cluster.records().iter().rev() {
            match &record.event {
                Event::Process {
                    node,
                    change: ProcessChange::Crashed(_),
                    ..
                } => drop(next_end_us.insert(*node, record.at_us)),
                Event::Operation(done) if done.write().is_some() && done.outcome == Outcome::Ok => {
                    let end_us = done.node.and_then(|node| next_end_us.get(&node));
                    let mut write = write(record.at_us, done.slot);
                    write.is_in_last_moment =
                        end_us.is_some_and(|end_us| record.at_us + LAST_MOMENT_US > *end_us);
                    all.insert(done.key, write);
                }
                _ => {}
            }
        }
        Self(all)
    }

    fn find(&self, key: &str) -> Option<&Write> {
        self.0.get(&key_digest(key.as_bytes()))
    }

    /// Whether it was acknowledged, and not in the last moment.
    pub(crate) fn counts(&self, key: &str) -> bool {
        self.find(key).is_some_and(|write| !write.is_in_last_moment)
    }

    pub(crate) fn among(&self, keys: &Keys) -> Kept {
        let mut kept = Kept::new();
        let counted = keys.iter().filter(|key| self.counts(key));
        for write in counted.filter_map(|key| self.find(key)) {
            *kept.entry(write.shard).or_default() += 1;
        }
        kept
    }

    pub(crate) fn latest_us(&self, keys: &Keys) -> Option<u64> {
        let writes = keys.iter().filter_map(|key| self.find(key));
        writes.map(|write| write.at_us).max()
    }
}
