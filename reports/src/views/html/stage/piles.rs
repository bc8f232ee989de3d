//! The acknowledged writes that only one node has.
//!
//! The log does not say when a replica applies a write. So a write joins the pile if no replica runs, is in sync and reaches its
//! master, and leaves it when one does again. Only the ledger knows better: a write that never arrived stays until it is lost.

use std::collections::{BTreeMap, BTreeSet};

use litemap::LiteMap;
use redrill_sim::checkers::{ClusterModel, LossCause, StepWrites};
use redrill_sim::trace::{Event, Evidence, NodeNumber, Outcome};

use super::lanes::losses;
use super::network::Network;
use super::notes::{Note, Notes, Topic};
use crate::history::replication::{changes_replicas, replicated_masters};
use crate::text::counted;
use crate::views::html::RunReport;

#[derive(Default)]
struct Pile {
    kept: u64,
    never_replicated: u64,
    lost_otherwise: u64,
    /// They had a copy, and are lost with it. The pile has them once it has another write that is lost.
    lost_with_copy: u64,
    /// Those that are gone already.
    gone: u64,
    /// A write that was sent until then may have reached a replica, also if it was acknowledged later.
    replicated_us: u64,
}

/// The keys of its first three fields are indexes of records.
pub(super) struct Piles {
    lost: BTreeMap<usize, LossCause>,
    of_steps: BTreeSet<usize>,
    /// The node that had acknowledged them, and their number.
    losses: LiteMap<usize, Vec<(NodeNumber, u64)>>,
    /// The master of each replica that receives writes.
    replicated: Vec<NodeNumber>,
    piles: LiteMap<NodeNumber, Pile>,
}

impl Piles {
    pub(super) fn new(run: &RunReport<'_>) -> Self {
        let mut piles = Self {
            lost: run
                .findings
                .ledger
                .lost
                .iter()
                .filter_map(|write| Some((*write.evidence.first()?, write.cause)))
                .collect(),
            of_steps: StepWrites::of(run.trace)
                .checked
                .iter()
                .map(|(index, _)| *index)
                .collect(),
            losses: LiteMap::new(),
            replicated: Vec::new(),
            piles: LiteMap::new(),
        };
        for loss in losses(run.trace, run.measures) {
            piles
                .losses
                .entry(loss.record)
                .or_default()
                .push((loss.node, loss.story.lost_writes));
        }
        piles
    }

    pub(super) fn observe(
        &mut self,
        model: &ClusterModel<'_>,
        network: &Network,
        index: usize,
        event: &Event,
        notes: &mut Notes,
    ) {
        if let Some(node) = self.acknowledging_node(index, event) {
            let receiving = self
                .replicated
                .iter()
                .filter(|master| **master == node)
                .count();
            let pile = self.piles.entry(node).or_default();
            let count = match (self.lost.get(&index), receiving) {
                (
                    Some(LossCause::NotReplicated | LossCause::Superseded | LossCause::Forced),
                    0 | 1,
                ) => Some(&mut pile.never_replicated),
                _ if matches!(event, Event::Operation(write) if write.issued_us < pile.replicated_us) => {
                    None
                }
                (Some(_), 0) => Some(&mut pile.lost_otherwise),
                (None, 0) => Some(&mut pile.kept),
                (Some(_), 1..) => Some(&mut pile.lost_with_copy),
                (None, 1..) => None,
            };
            if let Some(count) = count.filter(|_| model.header().has(Evidence::Replication)) {
                *count += 1;
                pile.show(node, notes);
            }
        } else if changes_replicas(model, event) {
            self.update(model, network, notes);
        }
        for (node, count) in self.losses.remove(&index).unwrap_or_default() {
            let pile = self.piles.entry(node).or_default();
            *pile = Pile {
                kept: pile.kept,
                gone: pile.gone + count,
                ..Pile::default()
            };
            pile.show(node, notes);
            notes.set(
                node,
                Topic::Lost,
                Some(Note::plain(format!(
                    "has lost {}",
                    counted(pile.gone, "write")
                ))),
            );
        }
    }

    fn acknowledging_node(&self, index: usize, event: &Event) -> Option<NodeNumber> {
        if let Event::Operator { node, .. } = event {
            return self.of_steps.contains(&index).then_some(*node);
        }
        let Event::Operation(operation) = event else {
            return None;
        };
        operation
            .node
            .filter(|_| operation.write().is_some() && operation.outcome == Outcome::Ok)
    }

    fn update(&mut self, model: &ClusterModel<'_>, network: &Network, notes: &mut Notes) {
        for master in &self.replicated {
            self.piles.entry(*master).or_default().replicated_us = model.now_us();
        }
        self.replicated =
            replicated_masters(model, |replica, master| network.reaches(replica, master)).collect();
        for (node, pile) in &mut self.piles {
            let is_replica = model
                .node(*node)
                .is_some_and(|now| now.replica_of.is_some());
            if is_replica || self.replicated.contains(node) && model.connectivity.is_running(*node)
            {
                pile.kept = 0;
                pile.lost_with_copy += std::mem::take(&mut pile.lost_otherwise);
                pile.show(*node, notes);
            }
        }
    }
}

impl Pile {
    fn show(&self, node: NodeNumber, notes: &mut Notes) {
        let doomed = match self.never_replicated + self.lost_otherwise {
            0 => 0,
            alone => alone + self.lost_with_copy,
        };
        for (topic, count, words) in [
            (Topic::Writes, self.kept, "without a copy"),
            (Topic::Doomed, doomed, "will be lost"),
        ] {
            let words = || format!("{} {words}", counted(count, "write"));
            let note = (count > 0).then(|| Note::gauge(words(), count as usize, count as usize));
            notes.set(node, topic, note);
        }
    }
}
