//! Which node-timeouts recorded weather can justify.
//!
//! The runs of a sweep only repeat the record, so its length is all the evidence about rare pauses. A calm record fits
//! every node-timeout, and the shortest one then looks best. So a lower node-timeout needs proof that false failovers stay
//! rare enough, and a higher one needs false failovers that the record caused.

use redrill_sim::scenario::Measure;
use serde::Serialize;

use super::goal::{Judged, Judgement};
use super::statistics::DAY_MS;
use super::{Goal, GoalStatistic, NODE_TIMEOUT, SweepData, is_rate};
use crate::statistics::poisson_rate;

/// What recorded weather says about the node-timeouts of a sweep.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct RecordEvidence {
    /// The upper 95 % bound of an event that the record does not contain.
    pub unobserved_per_day_below: f64,
    /// How long a record without false failovers must be to meet the objectives for their rate. `None` if there is no such
    /// objective, or if it allows none at all.
    pub needed_ms: Option<f64>,
    /// For each configuration, whether the record justifies its node-timeout. No other one is recommended.
    pub justifies: Vec<bool>,
}

impl RecordEvidence {
    /// `None` unless the sweep compares node-timeouts on recorded weather.
    pub(super) fn of(data: &SweepData, judged: &[Vec<Judged>]) -> Option<Self> {
        let unobserved_per_day_below = poisson_rate(0.0, data.recorded_ms? / DAY_MS)?.high;
        let (timeouts, own) = node_timeouts(data)?;
        let rates = |configuration: usize| {
            let judged = judged.get(configuration).into_iter().flatten();
            let goals = data.goals.iter().zip(judged);
            goals.filter(|(goal, _)| limits_false_failovers(goal))
        };
        let is_proven = |index| rates(index).all(|(_, it)| it.judgement == Judgement::Met);
        let has_too_many =
            |index| rates(index).any(|(goal, it)| it.estimate.is_some_and(|it| it > goal.bound));
        // If the current value was not swept, we use the results of the next lower one.
        let lower = timeouts.iter().copied().filter(|timeout| *timeout <= own);
        let current = lower.fold(0.0, f64::max);
        let must_rise = (0..timeouts.len()).any(|it| timeouts[it] >= current && has_too_many(it));
        let limits = data
            .goals
            .iter()
            .filter(|goal| limits_false_failovers(goal));
        let strictest = limits.map(|goal| goal.bound).min_by(f64::total_cmp);
        let justifies = |index: usize| {
            let is_safer = must_rise && timeouts[index] >= own && !has_too_many(index);
            strictest.is_some() && (is_proven(index) || is_safer)
        };
        Some(Self {
            unobserved_per_day_below,
            needed_ms: strictest.and_then(needed_ms),
            justifies: (0..timeouts.len()).map(justifies).collect(),
        })
    }
}

/// Every false failover begins with a false suspicion, so a limit for these counts too.
pub(super) fn limits_false_failovers(goal: &Goal) -> bool {
    is_rate(goal.measure) && goal.statistic == GoalStatistic::PerDay
}

/// How long nothing must happen to show that it happens less often than this.
pub(super) fn needed_ms(per_day: f64) -> Option<f64> {
    Some(poisson_rate(0.0, per_day)?.high * DAY_MS)
}

/// Whether a record of this length leaves the rate of an event open, however many runs replay it.
pub(super) fn is_too_short(recorded_ms: f64, goal: &Goal, judged: &Judged) -> bool {
    let is_count = is_rate(goal.measure) || goal.measure == Measure::LostAckedWrites;
    let days = recorded_ms / DAY_MS;
    let rate = judged.estimate.and_then(|it| poisson_rate(it * days, days));
    is_count
        && goal.statistic == GoalStatistic::PerDay
        && judged.judgement == Judgement::Inconclusive
        && rate.is_some_and(|rate| (rate.low..=rate.high).contains(&goal.bound))
}

/// The node-timeout of each configuration, and that of the drill. If an older sweep did not save it, every value counts
/// as a lower one.
pub(super) fn node_timeouts(data: &SweepData) -> Option<(Vec<f64>, f64)> {
    let mut axes = data.axes.iter().enumerate();
    let (index, axis) = axes.find(|(_, it)| it.path == NODE_TIMEOUT && it.values.len() > 1)?;
    let timeouts = (data.configurations.iter())
        .map(|it| axis.values.get(*it.value_indexes.get(index)?)?.position);
    let own = axis.own.as_ref().and_then(|own| own.position);
    Some((
        timeouts.collect::<Option<_>>()?,
        own.unwrap_or(f64::INFINITY),
    ))
}
