//! Each range of slots over time: which nodes claimed it, and whether it was served.
//!
//! We store only the claims, and make the intervals from them and the status of the nodes. A
//! reshard creates thousands of ranges, and each would otherwise get a copy of every pause.

use std::collections::{BTreeMap, BTreeSet};

use litemap::LiteMap;
use redrill_node::{Fact, SLOT_COUNT, SlotRange, SlotSet};
use redrill_sim::checkers::{ClusterModel, LossCause, LossLedger};
use redrill_sim::trace::{Event, Header, NodeNumber, Record};

use super::elections::Promotion;
use super::nodes::own_slots;
use super::{Cause, Fault, History, Nodes, Span};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum State {
    Serving,
    /// The master executes writes, but they do not reach its successor.
    Losing,
    Down(Cause),
}

/// A time in which nothing changed for a range of slots.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) struct Interval {
    pub(crate) span: Span,
    pub(crate) state: State,
    /// The master, or the last one.
    pub(crate) node: NodeNumber,
    /// The first master of its shard.
    pub(crate) shard: NodeNumber,
    /// Another node that executes writes to the same slots.
    pub(crate) rival: Option<NodeNumber>,
    pub(crate) fault: Option<Fault>,
}

/// A time in which a node owned a range in its own view.
#[derive(Clone, Copy, Debug)]
struct Claim {
    node: NodeNumber,
    shard: NodeNumber,
    config_epoch: u64,
    span: Span,
    /// The operator's command that ended it.
    ended_by: Option<Fault>,
    replaced: Option<Replaced>,
}

#[derive(Clone, Copy, Debug)]
struct Replaced {
    at_us: u64,
    /// Since when the writes of the node did not reach its successor, and why.
    losing_us: u64,
    fault: Option<Fault>,
}

#[derive(Debug)]
pub(crate) struct Slots {
    /// The claims to each range, by its first slot. It ends where the next one begins.
    claims: BTreeMap<u16, Vec<Claim>>,
    /// What each node claims now.
    claimed: Vec<Vec<SlotRange>>,
    /// The shards that replicas have taken over. Any other master has a shard of its own.
    inherited: LiteMap<NodeNumber, NodeNumber>,
}

impl Slots {
    pub(super) fn new(header: &Header) -> Self {
        Self {
            claims: BTreeMap::from([(0, Vec::new())]),
            claimed: vec![Vec::new(); header.nodes.len()],
            inherited: LiteMap::new(),
        }
    }

    /// The ranges whose slots always had the same owners, in order.
    pub(crate) fn ranges(&self) -> impl Iterator<Item = SlotRange> {
        let starts = self.claims.keys().copied();
        let ends = starts.clone().skip(1).chain([SLOT_COUNT as u16]);
        starts.zip(ends).map(|(first, end)| SlotRange {
            first,
            last: end - 1,
        })
    }

    /// The number of slots that a node claimed at a time.
    pub(crate) fn count_of(&self, node: NodeNumber, at_us: u64) -> usize {
        self.count(at_us, |claim| claim.node == node)
    }

    /// The same for all masters of a shard. A replaced one can stay a master with slots that it has imported.
    pub(crate) fn count_of_shard(&self, shard: NodeNumber, at_us: u64) -> usize {
        self.count(at_us, |claim| claim.shard == shard)
    }

    /// That of its newest claim.
    pub(crate) fn shard_of_slot(&self, slot: u16, at_us: u64) -> Option<NodeNumber> {
        let (_, claims) = self.claims.range(..=slot).next_back()?;
        Some(newest(claims, at_us)?.shard)
    }

    /// The masters with slots. One that was replaced is none of them, even if it has not learned that yet.
    pub(crate) fn owners(&self, at_us: u64) -> BTreeSet<NodeNumber> {
        let winning = self
            .claims
            .values()
            .filter_map(|claims| newest(claims, at_us));
        winning.map(|claim| claim.node).collect()
    }

    fn count(&self, at_us: u64, counts: impl Fn(&Claim) -> bool) -> usize {
        let is_its = |claim: &Claim| counts(claim) && claim.span.contains(at_us);
        let own = self
            .ranges()
            .filter(|range| self.claims[&range.first].iter().any(is_its));
        own.map(SlotRange::count).sum()
    }

    /// The first master of the shard of a master.
    pub(crate) fn shard(&self, node: NodeNumber) -> NodeNumber {
        self.inherited.get(&node).copied().unwrap_or(node)
    }

    pub(super) fn observe(&mut self, model: &ClusterModel<'_>, record: &Record) {
        if let Event::Node { node, fact } = &record.event
            && let Fact::ElectionWon { master, .. } = fact
            && let Some(master) = model.number(*master)
        {
            self.inherited.insert(*node, self.shard(master));
        }
    }

    pub(super) fn update(&mut self, model: &ClusterModel<'_>, nodes: &Nodes, node: NodeNumber) {
        let after = own_slots(model, node);
        let claimed = &mut self.claimed[usize::from(node)];
        let Some(now) = model.node(node).filter(|_| *claimed != after) else {
            return;
        };
        let before = std::mem::replace(claimed, after.clone());
        for range in without(&before, &after) {
            for claim in self.claims_to(range).flatten() {
                if claim.node == node && !claim.span.has_ended() {
                    claim.span.to_us = model.now_us();
                    claim.ended_by = nodes.faults.command(node, model.now_us());
                }
            }
        }
        let claim = Claim {
            node,
            shard: self.shard(node),
            config_epoch: now.config_epoch,
            span: Span::since(model.now_us()),
            ended_by: None,
            replaced: None,
        };
        for range in without(&after, &before) {
            for claims in self.claims_to(range) {
                assert!(
                    claims
                        .iter()
                        .all(|old| old.node != node || old.span.has_ended()),
                    "node {node} claims {range:?} twice"
                );
                claims.push(claim);
            }
        }
    }

    /// Splits the ranges that have other slots too.
    fn claims_to(&mut self, slots: SlotRange) -> impl Iterator<Item = &mut Vec<Claim>> {
        for border in [slots.first, slots.last + 1] {
            if let Some((_, claims)) = self.claims.range(..=border).next_back()
                && usize::from(border) < SLOT_COUNT
            {
                self.claims.insert(border, claims.clone());
            }
        }
        let ranges = self.claims.range_mut(slots.first..=slots.last);
        ranges.map(|(_, claims)| claims)
    }
}

fn without(slots: &[SlotRange], others: &[SlotRange]) -> Vec<SlotRange> {
    if slots.is_empty() || others.is_empty() {
        return slots.to_vec();
    }
    let mut rest: SlotSet = slots.iter().collect();
    rest.remove_all(&others.iter().collect());
    rest.ranges()
}

impl History<'_> {
    /// Only a promotion shows that the writes before it were doomed.
    pub(super) fn mark_replaced_claims(&mut self, ledger: &LossLedger) {
        let lost = ledger
            .lost
            .iter()
            .filter(|write| write.cause != LossCause::NotPersisted);
        let mut lost: Vec<_> = lost
            .map(|write| (write.node, write.acknowledged_us))
            .collect();
        lost.sort_unstable();
        for promotion in &self.elections.promotions {
            for range in &promotion.slots {
                for claim in self.slots.claims_to(*range).flatten() {
                    // A takeover that the others never learn of replaces nobody.
                    let prevails = !claim.span.has_ended() && self.model.accepts_writes(claim.node);
                    let is_replaced = Some(claim.node) == promotion.master
                        && claim.span.contains(promotion.at_us);
                    if is_replaced && !prevails && claim.replaced.is_none() {
                        claim.replaced = Some(replaced(&self.nodes, claim, promotion, &lost));
                    }
                }
            }
        }
    }

    /// The intervals of one of [`Slots::ranges`], from its first owner until the end of the log.
    pub(crate) fn intervals(&self, range: SlotRange) -> Vec<Interval> {
        let claims = &self.slots.claims[&range.first];
        let mut borders = vec![self.times.ended_us];
        for claim in claims {
            let status = &self.nodes.all[usize::from(claim.node)].status;
            borders.extend(status.during(claim.span).map(|(span, _)| span.from_us));
            borders.push(claim.span.to_us.min(self.times.ended_us));
            if let Some(replaced) = claim.replaced {
                borders.extend([replaced.losing_us, replaced.at_us]);
            }
        }
        borders.sort_unstable();
        borders.dedup();
        let spans = borders.windows(2).map(|pair| Span::new(pair[0], pair[1]));
        let intervals: Vec<Interval> = spans
            .filter_map(|span| self.interval(claims, span))
            .collect();
        assert!(
            intervals
                .windows(2)
                .all(|pair| pair[0].span.to_us == pair[1].span.from_us),
            "the intervals of {range:?} have a gap"
        );
        assert!(
            intervals
                .last()
                .is_none_or(|last| last.span.to_us == self.times.ended_us),
            "the intervals of {range:?} do not end with the log"
        );
        intervals
    }

    /// Of several nodes that claim the slots, one that serves counts, or else the newest.
    fn interval(&self, claims: &[Claim], span: Span) -> Option<Interval> {
        let present = claims.iter().filter(|claim| claim.span.overlaps(span));
        let mut offers: Vec<(Interval, u64)> = present
            .filter_map(|claim| Some((self.offer(claim, span)?, claim.config_epoch)))
            .collect();
        offers.sort_by_key(|(offer, epoch)| (offer.state == State::Serving, *epoch));
        if let Some((best, _)) = offers.pop() {
            let rival = offers
                .iter()
                .find(|(offer, _)| !matches!(offer.state, State::Down(_)));
            let rival = rival.map(|(offer, _)| offer.node);
            return Some(Interval { rival, ..best });
        }
        let last = claims
            .iter()
            .rfind(|claim| claim.span.from_us <= span.from_us)?;
        Some(last.interval(span, State::Down(Cause::NoOwner), last.ended_by))
    }

    /// What the slots get from one node. `None` if it is down, and was replaced.
    fn offer(&self, claim: &Claim, span: Span) -> Option<Interval> {
        let status = self.nodes.get(claim.node)?.status.at(span.from_us);
        match (status.cause, claim.replaced) {
            (Some(_), Some(replaced)) if replaced.at_us <= span.from_us => None,
            (Some(cause), _) => Some(claim.interval(span, State::Down(cause), status.fault)),
            (None, Some(replaced)) if replaced.losing_us <= span.from_us => {
                Some(claim.interval(span, State::Losing, replaced.fault))
            }
            (None, _) => Some(claim.interval(span, State::Serving, None)),
        }
    }
}

impl Claim {
    const fn interval(&self, span: Span, state: State, fault: Option<Fault>) -> Interval {
        Interval {
            span,
            state,
            node: self.node,
            shard: self.shard,
            rival: None,
            fault,
        }
    }
}

/// The successor lacks all writes since it lost contact, or since the first lost one if the
/// contact returned before its promotion.
/// `lost` has the node and the time of each lost write, in order.
fn replaced(
    nodes: &Nodes,
    claim: &Claim,
    promotion: &Promotion,
    lost: &[(Option<NodeNumber>, u64)],
) -> Replaced {
    let at_us = promotion.at_us;
    let lost_before = |at_us| lost.partition_point(|write| *write < (Some(claim.node), at_us));
    let first_cut = nodes.get(promotion.node).and_then(|winner| {
        let mut spans = winner.detached.during(claim.span.until(at_us));
        spans.find_map(|(span, detached)| {
            let (master, fault) = detached?;
            let first_lost = lost[lost_before(span.from_us)..lost_before(span.to_us)].first();
            let first_us = if span.to_us == at_us {
                span.from_us
            } else {
                first_lost?.1
            };
            (master == claim.node).then_some((first_us, fault))
        })
    });
    let (losing_us, fault) = first_cut.unwrap_or((at_us, None));
    Replaced {
        at_us,
        losing_us,
        fault,
    }
}

fn newest(claims: &[Claim], at_us: u64) -> Option<&Claim> {
    let present = claims.iter().filter(|claim| claim.span.contains(at_us));
    present.max_by_key(|claim| claim.config_epoch)
}
