//! Which writes the final data descend from.
//!
//! The checkers walk from one keyspace to the next. We link each version to the one before it, write by write.

use std::collections::{BTreeMap, BTreeSet};

use redrill_node::Fact;
use redrill_sim::trace::{Event, Evidence, Operation, Trace};

#[derive(Default)]
pub(crate) struct Descent {
    /// A flush has no parent.
    parents: BTreeMap<u64, u64>,
    /// The versions that each write has made, the first first.
    versions: BTreeMap<u64, Vec<u64>>,
    /// The writes to each key.
    writes: BTreeMap<u64, Vec<u64>>,
    /// By key: the node that answered the final read, and the write that it had.
    reads: BTreeMap<u64, (u16, Option<u64>)>,
    /// The ancestors of the final version of each node, if the log shows all of them.
    kept: BTreeMap<u16, BTreeSet<u64>>,
    /// The masters that claim each slot at the end.
    owners: Vec<(u16, redrill_node::SlotRange)>,
    keys_expire: bool,
}

impl Descent {
    pub(crate) fn read(trace: &Trace) -> Self {
        let mut descent = Self::default();
        let mut present: BTreeMap<u16, u64> = BTreeMap::new();
        for record in &trace.records {
            match &record.event {
                // The exam has failovers after the last state.
                Event::Node {
                    fact: Fact::ElectionWon { .. },
                    ..
                } => descent.owners.clear(),
                Event::Node { node, fact } => {
                    descent.observe(fact, present.entry(*node).or_default())
                }
                Event::Operation(operation) => descent
                    .writes
                    .entry(operation.key)
                    .or_default()
                    .extend(operation.write()),
                Event::Audited { key, found, node } => descent
                    .reads
                    .extend(node.map(|node| (*key, (node, *found)))),
                Event::State(state) => {
                    let claims = state.running().flat_map(|(number, node)| {
                        node.slots.iter().map(move |range| (number, *range))
                    });
                    descent.owners = claims.collect();
                }
                _ => {}
            }
        }
        for (node, version) in present {
            let ancestors: BTreeSet<u64> = descent.ancestors(version).collect();
            if ancestors.contains(&0) && trace.header.has(Evidence::DataVersions) {
                descent.kept.insert(node, ancestors);
            }
        }
        descent.keys_expire = trace.header.clients.iter().any(|client| client.keys_expire);
        descent
    }

    fn observe(&mut self, fact: &Fact, present: &mut u64) {
        match fact {
            Fact::Keyspace { version, .. } => *present = *version,
            Fact::Flushed { .. } => *present = 0,
            Fact::Wrote { write, version, .. } => {
                self.parents.entry(*version).or_insert(*present);
                self.versions.entry(*write).or_default().push(*version);
                *present = *version;
            }
            _ => {}
        }
    }

    fn ancestors(&self, version: u64) -> impl Iterator<Item = u64> {
        std::iter::successors(Some(version), |version| self.parents.get(version).copied())
    }

    /// Whether an acknowledged write is kept; `None` if we cannot tell. `has_moved` is about its slot.
    pub(crate) fn is_kept(&self, operation: &Operation, has_moved: bool) -> Option<bool> {
        let write = operation.write()?;
        let read = self.reads.get(&operation.key);
        match read {
            Some((_, None)) => return Some(false),
            Some((_, Some(found))) if *found == write => return Some(true),
            Some(_) => {}
            None if has_moved || !self.keys_expire => return None,
            None => {}
        }
        let node = read
            .map(|(node, _)| *node)
            .or_else(|| self.only_owner(operation.slot))?;
        let kept = self.kept.get(&node)?;
        let own = self.versions.get(&write)?;
        if !has_moved {
            return Some(own.iter().any(|version| kept.contains(version)));
        }
        self.has_arrived(operation.key, own[0], kept)
    }

    /// Follows a key from a version through all its moves. A move executes the last write to the key again.
    fn has_arrived(&self, key: u64, first: u64, kept: &BTreeSet<u64>) -> Option<bool> {
        let executions = self.writes[&key]
            .iter()
            .filter_map(|write| self.versions.get(write));
        let mut moves: Vec<&[u64]> = executions
            .flat_map(|versions| versions.windows(2))
            .collect();
        let mut way = vec![first];
        let carries = |pair: &[u64], way: &[u64]| {
            self.ancestors(pair[0])
                .any(|version| way.last() == Some(&version))
        };
        while let Some(next) = moves.iter().position(|pair| carries(pair, &way)) {
            way.push(moves.remove(next)[1]);
        }
        // If only an earlier holder is left, it may or may not have deleted the key.
        match way.iter().rposition(|version| kept.contains(version)) {
            Some(last) => (last + 1 == way.len()).then_some(true),
            None => Some(false),
        }
    }

    fn only_owner(&self, slot: u16) -> Option<u16> {
        let mut owners = self.owners.iter().filter(|(_, range)| range.contains(slot));
        let (first, _) = owners.next()?;
        owners.next().is_none().then_some(*first)
    }
}
