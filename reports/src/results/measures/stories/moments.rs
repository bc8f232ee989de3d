//! The events of a story as data, and how several lists of them become one short list.

use std::collections::BTreeSet;

use redrill_sim::trace::NodeNumber;
use serde::{Deserialize, Serialize};

use super::{Because, StoryEventKind as Kind};
use crate::results::facts::StoryFact;

/// Events that are so close to the first of a line share its time.
pub(super) const AT_ONCE_US: u64 = 100_000;
const AT_ONCE_MS: f64 = AT_ONCE_US as f64 / 1000.0;

/// The same about several masters is told once, if they are so close.
const TOGETHER_MS: f64 = 2000.0;

/// A longer story loses its details.
pub(crate) const MOST_LINES: usize = 8;

/// What a long story leaves out, in this order, and how many of each kind it keeps.
const DETAILS: [(Kind, usize); 11] = [
    (Kind::Noticed, 1),
    (Kind::MarkedFail, 1),
    (Kind::Refusal, 2),
    (Kind::Change, 2),
    (Kind::Noticed, 0),
    (Kind::Minority, 0),
    (Kind::Change, 0),
    (Kind::Refusal, 1),
    (Kind::End, 1),
    (Kind::Replicas, 1),
    (Kind::Promotion, 2),
];

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Moment {
    /// Its index in the log.
    pub(crate) record: usize,
    /// Since the cluster had formed.
    pub(crate) at_ms: f64,
    pub(crate) kind: Kind,
    pub(crate) fact: StoryFact,
    /// The index of the step, for the fault of one.
    pub(crate) step: Option<u16>,
    pub(super) because: BTreeSet<Because>,
    /// See [`StoryEvent::nodes`](super::StoryEvent::nodes).
    pub(super) nodes: Vec<NodeNumber>,
}

impl Moment {
    pub(super) fn because(mut self, causes: impl IntoIterator<Item = Because>) -> Self {
        self.because.extend(causes);
        self
    }

    /// Within one instant. The cause of a loss follows what has happened.
    fn rank(&self) -> impl Ord {
        (self.kind == Kind::Loss, self.kind, self.record)
    }

    fn repeats(&self, earlier: &Self) -> bool {
        // Two outages can share a mark, and only the first has waited for it.
        let is_same_mark =
            [self.kind, earlier.kind] == [Kind::MarkedFail; 2] && self.record == earlier.record;
        is_same_mark || self.at_ms - earlier.at_ms < AT_ONCE_MS && self.fact == earlier.fact
    }

    /// Takes in an earlier event that says the same about other masters.
    fn joins(&mut self, earlier: &Self) -> bool {
        let (StoryFact::Master(own, fact), StoryFact::Master(others, same)) =
            (&mut self.fact, &earlier.fact)
        else {
            return false;
        };
        let is_again = own.iter().any(|node| others.contains(node))
            && self.at_ms - earlier.at_ms >= AT_ONCE_MS;
        if fact != same || is_again || !fact.has_plural() {
            return false;
        }
        own.extend(others);
        own.sort_unstable();
        own.dedup();
        self.nodes.clone_from(own);
        self.because.extend(&earlier.because);
        true
    }
}

/// In order, with each fact once, and short.
pub(crate) fn arranged(mut all: Vec<Moment>) -> Vec<Moment> {
    all.sort_by(|one, other| {
        let by_time = one.at_ms.total_cmp(&other.at_ms);
        by_time.then(one.rank().cmp(&other.rank()))
    });
    let mut kept: Vec<Moment> = Vec::new();
    for mut moment in all {
        let recent = kept.partition_point(|earlier| moment.at_ms - earlier.at_ms >= TOGETHER_MS);
        if kept[recent..].iter().any(|earlier| moment.repeats(earlier)) {
            continue;
        }
        if let Some(index) = (recent..kept.len()).find(|index| moment.joins(&kept[*index])) {
            let earlier = kept.remove(index);
            // The first mark has effects of its own, which must not come before their cause.
            if moment.kind == Kind::MarkedFail {
                moment.record = earlier.record;
                moment.at_ms = earlier.at_ms;
                kept.insert(index, moment);
                continue;
            }
        }
        kept.push(moment);
    }
    for (kind, least) in DETAILS {
        shorten(&mut kept, kind, least);
    }
    kept
}

/// Of two or more that stay, one is the last.
fn shorten(moments: &mut Vec<Moment>, kind: Kind, least: usize) {
    while lines(moments).count() > MOST_LINES {
        let own: Vec<usize> = (0..moments.len())
            .filter(|index| moments[*index].kind == kind)
            .collect();
        if own.len() <= least {
            return;
        }
        let spare = match (kind, least) {
            (Kind::End, _) => own[0],
            (_, 0 | 1) => own[own.len() - 1],
            _ => own[own.len() - 2],
        };
        moments.remove(spare);
    }
}

/// The events that share a time.
pub(crate) fn lines(mut moments: &[Moment]) -> impl Iterator<Item = &[Moment]> {
    std::iter::from_fn(move || {
        let first_ms = moments.first()?.at_ms;
        let (line, rest) = moments
            .split_at(moments.partition_point(|moment| moment.at_ms - first_ms < AT_ONCE_MS));
        moments = rest;
        Some(line)
    })
}
