//! Wrong suspicions by the failure detector: how many there were, and how long they lasted.
//! "Mistake" is the term of Chen, Toueg and Aguilera, "On the quality of service of failure
//! detectors" (2002).

use std::collections::BTreeMap;

use redrill_node::Fact;
use redrill_sim::checkers::ClusterModel;
use redrill_sim::contact::{BusContact, Pair};
use redrill_sim::trace::{Event, Phase, ProcessChange, Record};
use rustc_hash::FxHashMap;
use serde::{Deserialize, Serialize};

use crate::history::{Nodes, Span, since_ms};

/// Suspicions (PFAIL or FAIL) of a peer that had not failed. It had not been down, paused or
/// isolated for the node-timeout, or only the weather had paused it and it survived.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct Mistakes {
    /// Durations in ms, ordered by their end. A mistake ends when the suspicion is cleared, or when
    /// one of the two nodes crashes.
    pub lengths_ms: Vec<f64>,
    /// Durations of the mistakes that had not ended when the load did, ms.
    pub open_ms: Vec<f64>,
    /// How often a quorum marked a node FAIL although it had not failed.
    pub failed: u64,
}

impl Mistakes {
    #[must_use]
    pub fn count(&self) -> usize {
        self.lengths_ms.len() + self.open_ms.len()
    }
}

/// Follows the suspicions of all nodes.
#[derive(Debug)]
pub(super) struct MistakeRecorder {
    /// For each link, the times in which it was cut. The key is sender and receiver.
    cuts: FxHashMap<Pair, Vec<Span>>,
    contact: BusContact,
    /// The current mistakes: observer and suspect, and the start.
    open: BTreeMap<Pair, u64>,
    mistakes: Mistakes,
}

impl MistakeRecorder {
    pub(super) fn new(model: &ClusterModel<'_>) -> Self {
        Self {
            cuts: FxHashMap::default(),
            contact: BusContact::new(model.header()),
            open: BTreeMap::new(),
            mistakes: Mistakes::default(),
        }
    }

    /// Takes a record that has not been applied to the cluster model yet.
    pub(super) fn observe(&mut self, model: &ClusterModel<'_>, nodes: &Nodes, record: &Record) {
        self.observe_links(record);
        let at_us = record.at_us;
        // Mistakes that are open at the end of the load stay open.
        if !(Some(Phase::Disturb)..Some(Phase::Audit)).contains(&model.phase()) {
            return;
        }
        if let Event::Process { node, change } = record.event
            && let ProcessChange::Crashed(_) = change
        {
            let over = self
                .open
                .keys()
                .filter(|(observer, suspect)| node == *observer || node == *suspect);
            for pair in over.copied().collect::<Vec<Pair>>() {
                self.close(pair, at_us);
            }
        }
        let Event::Node {
            node: observer,
            ref fact,
        } = record.event
        else {
            return;
        };
        if let Fact::PossiblyFailing { node, .. }
        | Fact::MarkedFailing { node, .. }
        | Fact::FailReceived { node, .. } = fact
            && let Some(suspect) = model.number(*node)
            && !self.is_justified(nodes, (observer, suspect), at_us)
        {
            let seen = model.node(observer).map(|now| now.view.peer(suspect));
            if seen.is_some_and(|peer| !peer.suspected && !peer.failed) {
                self.open.insert((observer, suspect), at_us);
            }
            let is_first_mark = matches!(fact, Fact::MarkedFailing { .. })
                && !model
                    .running()
                    .any(|(_, now)| now.view.peer(suspect).failed);
            self.mistakes.failed += u64::from(is_first_mark);
        } else if let Fact::NoLongerPossiblyFailing { node }
        | Fact::FailCleared { node, .. }
        | Fact::NodeRemoved { node } = fact
            && let Some(suspect) = model.number(*node)
        {
            self.close((observer, suspect), at_us);
        }
    }

    /// Returns the result. Mistakes that are still open end with the load.
    pub(super) fn end(mut self, load_end_us: u64) -> Mistakes {
        let open = self.open.values();
        let lengths = open.map(|since_us| since_ms(load_end_us.max(*since_us), *since_us));
        self.mistakes.open_ms = lengths.collect();
        self.mistakes
    }

    fn observe_links(&mut self, record: &Record) {
        let Some(change) = self.contact.change(record) else {
            return;
        };
        let cut = Span::since(record.at_us);
        for pair in &change.lost {
            self.cuts.entry(*pair).or_default().push(cut);
        }
        for pair in &change.regained {
            if let Some(cut) = self.cuts.get_mut(pair).and_then(|cuts| cuts.last_mut()) {
                cut.to_us = record.at_us;
            }
        }
    }

    /// Whether the suspect had failed, or a link between the two was cut for the node-timeout.
    fn is_justified(&self, nodes: &Nodes, (observer, suspect): Pair, at_us: u64) -> bool {
        // Just after the end, the observer may not have received a new message yet.
        let recently = Span::new(at_us.saturating_sub(nodes.timeout_us(at_us)), at_us);
        let mut absences = nodes.absences_during(suspect, recently).iter();
        let links = [(observer, suspect), (suspect, observer)];
        let mut cuts = links
            .iter()
            .filter_map(|link| self.cuts.get(link))
            .flatten();
        absences.any(|absence| nodes.is_failure(absence, at_us))
            || cuts.any(|cut| cut.overlaps(recently) && nodes.reaches_timeout(cut.until(at_us)))
    }

    fn close(&mut self, pair: Pair, at_us: u64) {
        if let Some(since_us) = self.open.remove(&pair) {
            self.mistakes.lengths_ms.push(since_ms(at_us, since_us));
        }
    }
}
