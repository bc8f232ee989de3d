//! Measures how long no master would execute writes to a slot.
//!
//! A node accepts writes to a slot if its event loop runs, its cluster state is ok, it is a master
//! that owns the slot according to its own view, it has enough replicas, and it is in contact with a
//! quorum of the masters. A master in a minority still answers its own side for a while, but the
//! others cannot reach it, and what it accepts is lost when it is replaced. We measure from the
//! first fault to the audit.
//!
//! Only users' programs read this. Results take their outages from the history in `reports`, which can differ.

#![allow(deprecated, reason = "this file fills the deprecated fields")]

use redrill_node::{Fact, SLOT_COUNT, SlotRange};
use rustc_hash::FxHashMap;
use serde::{Deserialize, Serialize};
use tiny_sort::stable::sort_by_key;

use super::cluster_model::ClusterModel;
use super::dual_masters::DualMaster;
use super::served_slots::ServedSlots;
use super::slot_map::add_range;
use crate::log::trace::{Event, Header, NodeNumber, Phase, Record};

/// Times in which slots had no master, or two.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct SlotCoverage {
    /// Ordered by start.
    pub dual_masters: Vec<DualMaster>,
    /// Ordered by start.
    #[deprecated(since = "0.7.0", note = "use `Measures::outages`, which results show")]
    pub unserved: Vec<UnservedSlots>,
}

/// A time in which no node would execute writes to some slots.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct UnservedSlots {
    pub slots: Vec<SlotRange>,
    /// The master that served them before; `None` if they never had one.
    pub last: Option<NodeNumber>,
    /// The master that served them afterwards; `None` if there was none until the audit.
    pub next: Option<NodeNumber>,
    /// Microseconds since the run began.
    pub from_us: u64,
    pub to_us: u64,
}

impl UnservedSlots {
    fn shares_slots_with(&self, other: &Self) -> bool {
        let overlap = |one: &SlotRange| other.slots.iter().any(|it| it.overlaps(*one));
        self.slots.iter().any(overlap)
    }
}

impl SlotCoverage {
    /// The longest time in which no node would execute writes to some slot, in microseconds.
    #[must_use]
    #[deprecated(
        since = "0.7.0",
        note = "use `Measures::coverage_gap_ms`, which results show"
    )]
    pub fn coverage_gap_us(&self) -> u64 {
        // A gap continues another one if the new master refuses writes from its first moment on. By end: the gaps so far,
        // each with the start of the first one that it continues.
        let mut ended: FxHashMap<u64, Vec<(u64, &UnservedSlots)>> = FxHashMap::default();
        let mut longest_us = 0;
        for gap in &self.unserved {
            let before = ended.get(&gap.from_us).into_iter().flatten();
            let continued = before.filter(|it| it.1.shares_slots_with(gap));
            let from_us = continued.map(|it| it.0).fold(gap.from_us, u64::min);
            ended.entry(gap.to_us).or_default().push((from_us, gap));
            longest_us = longest_us.max(gap.to_us - from_us);
        }
        longest_us
    }

    /// The longest time in which two masters acknowledged writes to the same slots, in
    /// microseconds.
    #[must_use]
    pub fn dual_master_us(&self) -> u64 {
        self.dual_masters
            .iter()
            .map(|dual| dual.both_acknowledged_us)
            .max()
            .unwrap_or(0)
    }
}

pub(super) struct CoverageTracker {
    /// For each node, the slots to which it accepts writes.
    served: ServedSlots,
    /// Neighbouring slots with the same history, in order. There are about as many as masters.
    pieces: Vec<Piece>,
    /// Slots without an owner at the start are not measured.
    initial: Vec<SlotRange>,
    measuring: bool,
    /// The version of the reachability that `served` is based on, and the number of spare nodes outside the cluster.
    version: (u64, usize),
    unserved: Vec<UnservedSlots>,
}

#[derive(Clone, Copy, Debug)]
struct Piece {
    slots: SlotRange,
    /// Number of nodes that accept writes.
    masters: u16,
    /// The node that accepted them last.
    last: Option<NodeNumber>,
    /// When the last master stopped accepting writes; `None` if a master accepts them.
    unserved_since_us: Option<u64>,
}

impl CoverageTracker {
    pub(super) fn new(header: &Header) -> Self {
        let slots = SlotRange {
            first: 0,
            last: SLOT_COUNT as u16 - 1,
        };
        let mut tracker = Self {
            served: ServedSlots::new(header),
            pieces: vec![Piece {
                slots,
                masters: 0,
                last: None,
                unserved_since_us: None,
            }],
            initial: Vec::new(),
            measuring: false,
            version: (0, 0),
            unserved: Vec::new(),
        };
        for (node, info) in (0..).zip(&header.nodes) {
            for range in &info.slots {
                add_range(&mut tracker.initial, *range);
                for piece in pieces_of(&mut tracker.pieces, *range) {
                    piece.last = Some(node);
                }
            }
        }
        tracker
    }

    /// Handles a record that `cluster` already includes.
    pub(super) fn observe(&mut self, cluster: &ClusterModel<'_>, record: &Record) {
        let at_us = record.at_us;
        let version = (
            cluster.connectivity.version(),
            cluster.membership.outside.len(),
        );
        if version != self.version {
            // A cut link or a paused process can take the quorum from any node.
            self.version = version;
            for (node, _) in cluster.nodes() {
                self.update(cluster, node, at_us);
            }
        } else if let Event::Node { node, fact } = &record.event {
            if changes_service(fact) {
                self.update(cluster, *node, at_us);
            }
        } else if record.event.begins(Phase::Disturb) {
            self.begin(at_us);
        } else if record.event.begins(Phase::Audit) || record.event.begins(Phase::Done) {
            self.end(at_us);
        }
    }

    pub(super) fn finish(mut self, at_us: u64) -> Vec<UnservedSlots> {
        self.end(at_us);
        sort_by_key(&mut self.unserved, |gap| (gap.from_us, gap.to_us, gap.last));
        self.unserved
    }

    fn begin(&mut self, at_us: u64) {
        self.measuring = true;
        for slots in &self.initial {
            for piece in pieces_of(&mut self.pieces, *slots) {
                piece.unserved_since_us = (piece.masters == 0).then_some(at_us);
            }
        }
    }

    fn end(&mut self, at_us: u64) {
        if self.measuring {
            for slots in self.initial.clone() {
                self.close_gaps(slots, None, at_us);
            }
            self.measuring = false;
        }
    }

    fn update(&mut self, cluster: &ClusterModel<'_>, node: NodeNumber, at_us: u64) {
        let Some((before, served)) =
            self.served
                .update(cluster, node, cluster.accepts_writes(node))
        else {
            return;
        };
        for slots in &served {
            for piece in pieces_of(&mut self.pieces, *slots) {
                piece.masters += 1;
            }
        }
        for slots in before {
            for piece in pieces_of(&mut self.pieces, slots) {
                piece.masters -= 1;
                if self.measuring && piece.masters == 0 {
                    piece.unserved_since_us = Some(at_us);
                    piece.last = Some(node);
                }
            }
        }
        for slots in served {
            self.close_gaps(slots, Some(node), at_us);
        }
    }

    /// Ends the unserved times of these slots. `next` serves them now.
    fn close_gaps(&mut self, slots: SlotRange, next: Option<NodeNumber>, at_us: u64) {
        if !self.measuring {
            return;
        }
        for piece in pieces_of(&mut self.pieces, slots) {
            let Some(from_us) = piece.unserved_since_us.take() else {
                continue;
            };
            if from_us == at_us {
                continue;
            }
            let gap = UnservedSlots {
                slots: Vec::new(),
                last: piece.last,
                next,
                from_us,
                to_us: at_us,
            };
            let is_same = |other: &UnservedSlots| {
                (other.last, other.next, other.from_us, other.to_us)
                    == (gap.last, gap.next, gap.from_us, gap.to_us)
            };
            if !self.unserved.last().is_some_and(is_same) {
                self.unserved.push(gap);
            }
            if let Some(gap) = self.unserved.last_mut() {
                add_range(&mut gap.slots, piece.slots);
            }
        }
    }
}

/// The pieces that make up these slots. A piece that contains others too is split.
fn pieces_of(pieces: &mut Vec<Piece>, slots: SlotRange) -> &mut [Piece] {
    let [first, end] = [slots.first, slots.last.saturating_add(1)].map(|border| {
        let index = pieces.partition_point(|it| it.slots.first < border);
        if let Some(before) = pieces[..index].last_mut()
            && before.slots.last >= border
        {
            let mut after = *before;
            (before.slots.last, after.slots.first) = (border - 1, border);
            pieces.insert(index, after);
        }
        index
    });
    pieces.get_mut(first..end).unwrap_or_default()
}

/// Whether a fact can change which slots a node would serve.
pub(super) const fn changes_service(fact: &Fact) -> bool {
    matches!(
        fact,
        Fact::ClusterState { .. }
            | Fact::SlotsOwned { .. }
            | Fact::Role { .. }
            | Fact::Started { .. }
            | Fact::PeerRole { .. }
            | Fact::NodeRemoved { .. }
            | Fact::Service { .. }
            | Fact::GoodReplicas { .. }
            | Fact::WritesPaused
            | Fact::WritesResumed
            | Fact::DiskFailed { .. }
            | Fact::DiskRecovered
    )
}

#[cfg(test)]
mod tests {
    use super::super::test_log::{Log, THIRDS, whole};
    use crate::scenario::CrashKind;

    #[test]
    fn slots_of_a_killed_master_are_unserved_until_the_promotion() {
        let mut log = Log::formed();
        log.trace
            .header
            .config
            .insert("cluster-require-full-coverage".into(), "no".into());
        log.at(20_000).crash("m1", CrashKind::Kill);
        log.later(1600).agree_on_failure("m1").elect_r1(100);
        log.later(1000).start("m1", whole());
        log.later(10).m1_follows_r1();
        let coverage = log.converge_and_check().coverage;
        // m1 was killed at 20.000 s and r1 was promoted at 22.503 s.
        assert_eq!(
            coverage.coverage_gap_us(),
            2_503_000,
            "{:#?}",
            coverage.unserved
        );
        assert!(coverage.dual_masters.is_empty());
    }

    #[test]
    fn slots_that_are_never_served_again_are_a_gap_until_the_audit() {
        let mut log = Log::formed();
        log.at(20_000).crash("m1", CrashKind::Kill);
        let coverage = log.converge_and_check().coverage;
        let [gap] = &coverage.unserved[..] else {
            panic!("{coverage:#?}")
        };
        assert_eq!(gap.slots, [THIRDS[0]]);
        assert_eq!((gap.from_us, gap.to_us), (20_000_000, 30_000_000));
    }
}
