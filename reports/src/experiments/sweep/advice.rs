//! Recommends a configuration.

use redrill_sim::scenario::{Measure, Per};
use serde::Serialize;

use super::costs::FAILURES_PER_YEAR;
use super::goal::{Judged, Judgement};
use super::record::{RecordEvidence, is_too_short, limits_false_failovers, node_timeouts};
use super::statistics::{MeasureStatistics, Statistics};
use super::tested::{can_miss, not_tested};
use super::total::Cost;
use super::weather_runs::{by_seed, rates};
use super::{
    Axis, Configuration, Goal, GoalStatistic, Independence, Sweep, SweepData, YearlyCosts,
};
use crate::results::summary::measures_of;

/// Costs that differ by less than this share are the same in practice.
const SAME_COSTS: f64 = 0.02;

/// The recommendation, and what it is based on.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Advice {
    /// The result of each of [`SweepData::goals`] for each configuration; empty without objectives.
    pub judged: Vec<Vec<Judged>>,
    /// The best trade-offs between fast and false failovers.
    pub pareto: Pareto,
    /// Index of the recommended configuration: among those that meet every objective, the one with
    /// the lowest [`Total`] of failovers, or without totals the one with the largest margin. It is never one that is
    /// clearly down for longer than another if pauses count too.
    pub chosen: Option<usize>,
    /// The margin: the highest upper bound of the recommended configuration, as a share of its
    /// limit.
    pub uses_of_limit: Option<f64>,
    /// Index of the configuration to prefer as long as none is known to meet every objective: the
    /// cheapest one of those that may meet them. One whose estimates are within the limits comes first.
    pub preferred: Option<usize>,
    /// What each configuration costs per year.
    pub costs: Vec<YearlyCosts>,
    /// The measures that nothing in the drill could make worse. If there are any, no configuration is recommended.
    pub not_tested: Vec<Measure>,
    /// What the record shows, if the sweep compares node-timeouts on recorded weather.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub record: Option<RecordEvidence>,
}

/// The Pareto front of two measures. Lower is better for both.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Pareto {
    /// The measure of which the 95th percentile counts.
    pub delay: Measure,
    /// The measure of which the rate per day counts.
    pub rate: Measure,
    /// Whether the drill cannot show this rate. Then the points have the rate that the runs observed, and the front is
    /// no advice.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub rate_not_tested: bool,
    /// The configurations in their order.
    pub points: Vec<ParetoPoint>,
}

/// A configuration and its position.
#[derive(Clone, Copy, PartialEq, Debug, Serialize)]
pub struct ParetoPoint {
    /// The 95th percentile in ms. `None` if nothing was measured, or if it lies among events that
    /// had not happened when their run ended.
    pub delay_ms: Option<f64>,
    pub per_day: Option<f64>,
    /// Whether no other configuration is better in one measure and at least as good in the other.
    pub on_front: bool,
}

/// Why a sweep says which values meet the objectives, but recommends none.
pub(super) enum OnlyMeasures<'s> {
    /// A fault is no setting.
    FaultVaries(&'s Axis),
    /// An objective is met only for this reason, so a harmful setting does as well as any other.
    NothingWentWrong,
}

impl Advice {
    /// The configuration to take: the chosen one, or the preferred one if nothing is proven yet.
    #[must_use]
    pub fn recommended(&self) -> Option<usize> {
        self.chosen.or(self.preferred)
    }

    /// Everything but the choice, which [`Sweep::choose`] adds.
    pub(super) fn of(data: &SweepData, statistics: &[Statistics]) -> Self {
        let mut judged = Vec::new();
        let mut costs = Vec::new();
        for (configuration, statistics) in data.configurations.iter().zip(statistics) {
            costs.push(YearlyCosts::of(&configuration.runs, statistics, data));
            if data.has_goals() {
                let judge = |goal| judge(goal, configuration, statistics, data);
                judged.push(data.goals.iter().map(judge).collect());
            }
        }
        Self {
            record: RecordEvidence::of(data, &judged),
            judged,
            pareto: Pareto::of(data, statistics),
            chosen: None,
            uses_of_limit: None,
            preferred: None,
            costs,
            not_tested: not_tested(data),
        }
    }

    /// The worst result of all objectives for a configuration. `None` without objectives.
    #[must_use]
    pub fn judgement(&self, configuration: usize) -> Option<Judgement> {
        let goals = self.judged.get(configuration)?;
        goals.iter().map(|goal| goal.judgement).max()
    }

    /// The result of the best configuration. `None` without objectives.
    #[must_use]
    pub fn best(&self) -> Option<Judgement> {
        (0..self.judged.len())
            .filter_map(|index| self.judgement(index))
            .min()
    }

    /// Number of additional runs that would probably decide whether a configuration meets every
    /// objective. `None` if it is decided already, or if more runs would probably not help.
    #[must_use]
    pub fn more_runs(&self, configuration: usize) -> Option<u64> {
        let open = self.judged.get(configuration)?.iter();
        let mut open = open.filter(|goal| goal.judgement == Judgement::Inconclusive);
        open.try_fold(0, |most: u64, goal| Some(most.max(goal.more_runs?)))
    }
}

/// Whether no run had an outage or a failover. Weather has runs of its own, in which it does harm.
fn is_calm(data: &SweepData) -> bool {
    let configurations = data.configurations.iter();
    let mut runs = configurations.flat_map(|configuration| measures_of(&configuration.runs));
    !data.has_weather && runs.all(|run| run.is_calm())
}

fn judge(
    goal: &Goal,
    configuration: &Configuration,
    statistics: &Statistics,
    data: &SweepData,
) -> Judged {
    let measures = measures_of(&configuration.runs);
    let independence = Independence::of(data.recorded_ms, &measures);
    let values = statistics.measure(goal.measure);
    let mut judged = if !can_miss(goal, data) {
        Judged::NOT_TESTED
    } else if data.has_yearly_rates && goal.statistic == GoalStatistic::PerDay {
        let seeds = by_seed(&configuration.runs).len();
        let judge = |rate| goal.judge_rate(rate, seeds, independence);
        let whole = judge(values.and_then(MeasureStatistics::rate));
        // An objective must hold wherever the masters are. So one placement that misses it decides, however wide the interval is.
        let mut each = rates(goal.measure, data, &configuration.runs)
            .into_iter()
            .filter(|[first, later]| first != later)
            .flatten()
            .map(|rate| judge(Some(rate)));
        each.find(|one| one.judgement == Judgement::Missed)
            .unwrap_or(whole)
    } else if data.has_weather {
        // Runs hardly ever meet a failure of the weather by chance, so calm ones prove nothing.
        goal.judge(&measures, independence)
    } else {
        goal.judge_calm(&measures)
            .unwrap_or_else(|| goal.judge(&measures, independence))
    };
    if values.is_some_and(|values| values.lower_bounds > 0) {
        judged = judged.of_lower_bounds(goal);
    }
    if data
        .recorded_ms
        .is_some_and(|ms| is_too_short(ms, goal, &judged))
    {
        judged.more_runs = None;
    }
    judged.judgement = judged.judgement.max(configuration.judged_by_limits());
    if configuration.is_ruled_out() {
        judged.judgement = Judgement::Missed;
        judged.more_runs = None;
    }
    judged
}

impl Sweep {
    /// The configurations with this result.
    pub(super) fn judged(&self, wanted: Judgement) -> Vec<usize> {
        (0..self.advice.judged.len())
            .filter(|index| self.advice.judgement(*index) == Some(wanted))
            .collect()
    }

    pub(super) fn why_only_measures(&self) -> Option<OnlyMeasures<'_>> {
        if let Some(fault) = self.data.varied_fault() {
            return Some(OnlyMeasures::FaultVaries(fault));
        }
        let mut goals = self.data.goals.iter().enumerate();
        let has_idle_goal = goals.any(|(index, goal)| self.had_no_occasion(goal, index));
        let has_candidate = self.advice.best() != Some(Judgement::Missed);
        (has_idle_goal && has_candidate).then_some(OnlyMeasures::NothingWentWrong)
    }

    /// Whether the objective with this index is met, but nothing happened that could have missed it.
    fn had_no_occasion(&self, goal: &Goal, index: usize) -> bool {
        let results = || self.advice.judged.iter().map(|judged| &judged[index]);
        let has = |wanted| results().any(|judged| judged.judgement == wanted);
        let is_idle = match goal.measure.per() {
            Per::Run => goal.limits_harm() && is_calm(&self.data),
            Per::Failover | Per::Mistake => results().all(|judged| judged.values == 0),
        };
        is_idle && has(Judgement::Met) && !has(Judgement::Missed)
    }

    pub(super) fn only_measures(&self) -> bool {
        self.why_only_measures().is_some()
    }

    /// Completes the advice.
    pub(super) fn choose(&mut self) {
        if !self.advice.not_tested.is_empty() || self.only_measures() {
            return;
        }
        let mut met = self.candidates(Judgement::Met);
        met.sort_by(|one, other| {
            self.use_of_limit(*one)
                .total_cmp(&self.use_of_limit(*other))
        });
        let cheapest = self.cheapest(met);
        if cheapest.is_some_and(|index| self.lowers_timeout_untested(index)) {
            return;
        }
        self.advice.chosen = cheapest;
        self.advice.uses_of_limit = self.advice.chosen.map(|index| self.use_of_limit(index));
        if self.advice.chosen.is_none() {
            let likely = self.likeliest(self.candidates(Judgement::Inconclusive));
            self.advice.preferred = self.cheapest(self.not_beaten(likely, Self::false_failovers));
        }
    }

    /// Few runs see no false failover even if a year has thousands, and the lowest node-timeout then looks cheapest. An
    /// objective for their rate prevents that. Without one, unseen ones must be shown to be as rare as real failures.
    fn lowers_timeout_untested(&self, index: usize) -> bool {
        let data = &self.data;
        let is_lower = node_timeouts(data).is_some_and(|(timeouts, own)| timeouts[index] < own);
        let is_measured = self.false_failovers(index).is_some_and(|rate| {
            rate.estimate > 0.0 || rate.high.is_some_and(|high| high <= FAILURES_PER_YEAR)
        });
        let is_limited = data.goals.iter().any(limits_false_failovers);
        data.has_yearly_rates && is_lower && !is_measured && !is_limited
    }

    pub(super) fn candidates(&self, wanted: Judgement) -> Vec<usize> {
        let mut candidates = self.judged(wanted);
        if let Some(record) = &self.advice.record {
            candidates.retain(|index| record.justifies[*index]);
        }
        candidates
    }

    /// Those whose estimates are within all limits, if there are any.
    fn likeliest(&self, mut candidates: Vec<usize>) -> Vec<usize> {
        let is_likely = |index: &usize| {
            let mut goals = self.data.goals.iter().zip(&self.advice.judged[*index]);
            goals.all(|(goal, judged)| goal.allows_estimate(judged))
        };
        if candidates.iter().any(is_likely) {
            candidates.retain(is_likely);
        }
        candidates
    }

    /// Leaves out those that clearly cost more than another one.
    fn not_beaten(&self, mut candidates: Vec<usize>, cost: Cost) -> Vec<usize> {
        let highs = candidates
            .iter()
            .filter_map(|index| cost(self, *index)?.high);
        let lowest = highs.fold(f64::INFINITY, f64::min);
        candidates.retain(|index| cost(self, *index).is_none_or(|total| total.low <= lowest));
        candidates
    }

    /// The fewest changes win a tie, because more would bring nothing. Without totals, the first one wins.
    fn cheapest(&self, candidates: Vec<usize>) -> Option<usize> {
        // A high node-timeout has few failovers, because it waits for the end of long pauses.
        let candidates = self.not_beaten(candidates, Self::downtime);
        let minutes = |index: &usize| match self.total(*index) {
            Some(total) if total.is_at_least => f64::INFINITY,
            Some(total) => total.estimate,
            None => 0.0,
        };
        let best = *candidates
            .iter()
            .min_by(|one, other| minutes(one).total_cmp(&minutes(other)))?;
        let as_good = candidates
            .iter()
            .filter(|index| minutes(index) <= minutes(&best) * (1.0 + SAME_COSTS));
        as_good
            .min_by(|one, other| {
                self.changes(**one)
                    .cmp(&self.changes(**other))
                    .then(minutes(one).total_cmp(&minutes(other)))
            })
            .copied()
    }

    /// How many of its values are not known to be today's.
    fn changes(&self, index: usize) -> usize {
        let axes = 0..self.data.axes.len();
        axes.filter(|axis| self.data.has_todays_value(index, *axis) != Some(true))
            .count()
    }

    /// The highest upper bound as a share of its limit, for a configuration that meets every objective.
    fn use_of_limit(&self, index: usize) -> f64 {
        let goals = self.data.goals.iter().zip(&self.advice.judged[index]);
        let shares = goals.map(|(goal, judged)| match judged.high {
            Some(high) if goal.bound > 0.0 => high / goal.bound,
            Some(_) | None => 1.0,
        });
        shares.fold(0.0, f64::max)
    }
}

impl Pareto {
    /// The configurations that no other one beats in both delay and rate, among those that can be used.
    pub(crate) fn front(data: &SweepData, mut positions: Vec<(usize, (f64, f64))>) -> Vec<usize> {
        positions.retain(|(index, (delay, _))| {
            delay.is_finite() && !data.configurations[*index].is_ruled_out()
        });
        let is_beaten = |own: &(f64, f64)| {
            let mut others = positions.iter();
            others.any(|(_, other)| other.0 <= own.0 && other.1 <= own.1 && other != own)
        };
        let front = positions.iter().filter(|(_, own)| !is_beaten(own));
        front.map(|(index, _)| *index).collect()
    }

    fn of(data: &SweepData, statistics: &[Statistics]) -> Self {
        let has_writes = (statistics.iter()).any(|it| it.measure(Measure::WriteGap).is_some());
        let delay = match has_writes {
            true => Measure::WriteGap,
            false => Measure::FailoverTime,
        };
        let rate = Measure::FalseFailovers;
        let position = |index: usize| {
            let delay_ms = statistics[index].measure(delay)?.p95.estimate;
            let per_day = statistics[index].measure(rate)?.per_day?.estimate;
            Some((delay_ms.unwrap_or(f64::INFINITY), per_day))
        };
        let positions = (0..statistics.len()).filter_map(|index| Some((index, position(index)?)));
        let front = Self::front(data, positions.collect());
        let point = |index: usize| ParetoPoint {
            delay_ms: position(index).and_then(|(ms, _)| ms.is_finite().then_some(ms)),
            per_day: position(index).map(|(_, per_day)| per_day),
            on_front: front.contains(&index),
        };
        Self {
            delay,
            rate,
            rate_not_tested: statistics.iter().all(|it| it.rate(rate).is_none()),
            points: (0..statistics.len()).map(point).collect(),
        }
    }
}
