//! Chooses the copy that contains all others, or says why there is none.

use super::order::{Contains, contains};
use super::{Content, Hindrance, Shard, ShardCopy};

#[derive(Clone, Debug)]
pub(crate) enum Choice {
    Keep(Kept),
    /// The copies of these nodes could decide.
    Look(Vec<ShardCopy>),
    /// Each of the two may have writes that the other lacks.
    Diverged([usize; 2]),
    /// All that can be seen does not say which is newer.
    Unordered,
}

#[derive(Clone, Debug)]
pub(crate) struct Kept {
    /// `None` if no node of the shard can start.
    pub(crate) copy: Option<ShardCopy>,
    /// The nodes whose copies may have writes that this one lacks.
    pub(crate) at_risk: Vec<usize>,
}

impl Shard {
    pub(crate) fn choice(&self) -> Choice {
        let usable = || self.copies.iter().filter(|copy| copy.can_serve());
        if let Some(named) = usable().find(|copy| Some(copy.node) == self.named) {
            return Choice::Keep(self.keeping(Some(named)));
        }
        let has_all = |own: &&ShardCopy| {
            let mut answers = usable().map(|other| contains(own, other));
            answers.all(|answer| matches!(answer, Contains::Proved | Contains::Likely))
        };
        // Of equal copies, one in memory serves at once, and that of the master needs no failover.
        let best = usable().filter(has_all).min_by_key(|copy| {
            let at_risk = self.keeping(Some(copy)).at_risk.len();
            let is_ready = copy.runs() && at_risk == 0;
            (at_risk, !is_ready, !copy.is_master(), !copy.runs())
        });
        if best.is_some() || usable().next().is_none() {
            Choice::Keep(self.keeping(best))
        } else {
            self.obstacle()
        }
    }

    /// `None` while the choice is open.
    pub(crate) fn kept(&self) -> Option<Kept> {
        match self.choice() {
            Choice::Keep(kept) => Some(kept),
            Choice::Look(_) | Choice::Diverged(_) | Choice::Unordered => None,
        }
    }

    /// As if these nodes could not start.
    pub(crate) fn without(&self, nodes: &[usize]) -> Self {
        let mut shard = self.clone();
        for copy in &mut shard.copies {
            if nodes.contains(&copy.node) {
                copy.content = Content::Unusable(Hindrance::Assumed);
            }
        }
        shard
    }

    fn keeping(&self, kept: Option<&ShardCopy>) -> Kept {
        let is_safe = |other: &ShardCopy| {
            other.content == Content::Gone
                || kept.is_some_and(|kept| contains(kept, other) == Contains::Proved)
        };
        let at_risk = self.copies.iter().filter(|other| !is_safe(other));
        Kept {
            copy: kept.cloned(),
            at_risk: at_risk.map(|copy| copy.node).collect(),
        }
    }

    fn obstacle(&self) -> Choice {
        let copies = || self.copies.iter();
        let is_open = |copy: &&ShardCopy| {
            // Only a time compares it with an append-only file, also if a sibling has the same offset.
            let needs_files = copy.seen().is_some_and(|seen| seen.needs_files) && !copy.is_empty();
            let is_contained = copies()
                .any(|other| other.node != copy.node && contains(other, copy) == Contains::Proved);
            needs_files || copy.content == Content::NotSeen && !is_contained
        };
        let open: Vec<ShardCopy> = copies().filter(is_open).cloned().collect();
        if !open.is_empty() {
            return Choice::Look(open);
        }
        let mut pairs = copies().flat_map(|own| copies().map(move |other| (own, other)));
        pairs
            .find(|(own, other)| contains(own, other) == Contains::Diverged)
            .map_or(Choice::Unordered, |(own, other)| {
                Choice::Diverged([own.node, other.node])
            })
    }
}
