//! Finds two neighbouring node-timeouts between which the answer may lie.
//!
//! A low node-timeout misses the objective for false failovers, and a high one that for the write gap. If these are
//! neighbours, "no value meets every objective" may only mean that the grid is too coarse.

use super::Goal;
use super::goal::{Judged, Judgement};
use super::record::node_timeouts;
use super::{NODE_TIMEOUT, Sweep};

/// Node-timeouts that differ by less than this factor are the same in practice.
const CLOSE: f64 = 1.1;

/// Two neighbouring node-timeouts of a sweep, and a round value halfway between them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Between {
    pub low_ms: u64,
    pub middle_ms: u64,
    pub high_ms: u64,
}

/// How a configuration does in one objective, from best to worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Met,
    ProbablyMet,
    ProbablyMissed,
    Missed,
}

impl Sweep {
    /// Where to try another node-timeout. `None` if one meets every objective, or if nothing suggests that another one would.
    #[must_use]
    pub fn between(&self) -> Option<Between> {
        let Self { data, advice, .. } = self;
        if advice.best()? == Judgement::Met
            || !advice.not_tested.is_empty()
            || data.varied_fault().is_some()
        {
            return None;
        }
        let (timeouts, _) = node_timeouts(data)?;
        let axis = data.axes.iter().position(|it| it.path == NODE_TIMEOUT)?;
        let other_values = |index: usize| {
            let indexes = data.configurations[index].value_indexes.iter().enumerate();
            indexes.filter(move |(number, _)| *number != axis)
        };
        let ranks = |index: usize| {
            let judged = data.goals.iter().zip(&advice.judged[index]);
            Vec::from_iter(judged.map(|(goal, it)| Rank::of(goal, it)))
        };
        (0..timeouts.len()).find_map(|low| {
            let high = (0..timeouts.len())
                .filter(|it| {
                    timeouts[*it] > timeouts[low] && other_values(*it).eq(other_values(low))
                })
                .min_by(|one, other| timeouts[*one].total_cmp(&timeouts[*other]))?;
            let between = Between::of(timeouts[low], timeouts[high])?;
            complement_each_other(&ranks(low), &ranks(high)).then_some(between)
        })
    }
}

impl Between {
    fn of(low_ms: f64, high_ms: f64) -> Option<Self> {
        let middle_ms = (low_ms * high_ms).sqrt();
        [1.0, 2.0].into_iter().find_map(|decimals| {
            let unit = 10_f64.powf((middle_ms.log10().floor() - decimals).max(0.0));
            let round_ms = (middle_ms / unit).round() * unit;
            (high_ms > low_ms * CLOSE && low_ms < round_ms && round_ms < high_ms).then_some(Self {
                low_ms: low_ms as u64,
                middle_ms: round_ms as u64,
                high_ms: high_ms as u64,
            })
        })
    }
}

impl Rank {
    fn of(goal: &Goal, judged: &Judged) -> Self {
        match judged.judgement {
            Judgement::Met => Self::Met,
            Judgement::Inconclusive if goal.allows_estimate(judged) => Self::ProbablyMet,
            Judgement::Inconclusive => Self::ProbablyMissed,
            Judgement::Missed => Self::Missed,
        }
    }
}

/// Whether each is better in some objective, and each objective is within reach of one.
fn complement_each_other(one: &[Rank], other: &[Rank]) -> bool {
    let both = || one.iter().zip(other);
    both().any(|(one, other)| one < other)
        && both().any(|(one, other)| one > other)
        && both().all(|(one, other)| *one.min(other) <= Rank::ProbablyMet)
}
