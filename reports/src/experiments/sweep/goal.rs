//! Whether a configuration meets the objectives of its sweep.

use crate::results::goal::{Goal, GoalStatistic, PERIODS};
use redrill_sim::scenario::{Comparison, Measure, Unit};
use serde::Serialize;

use super::Independence;
use super::statistics::{
    PerDay, QuantileEstimate, has_independent_events, independence_of, least_values_in, values_in,
};
use crate::results::measures::{Measures, Sample, Scope};
use crate::statistics::{Bound, first_where, lower_bound, poisson_rate, upper_bound};

/// The advice suggests at most this many additional seeds. Configurations that need more to be told
/// apart are equivalent in practice.
const MAX_MORE_RUNS: u64 = 10_000;

/// If the estimate differs from the limit by less than this share, no number of runs can decide.
const SAME: f64 = 1e-6;

/// Maximum number of values for which the rank of a quantile is computed.
const MAX_VALUES: usize = 1_000_000;

/// Whether an objective is met, ordered from best to worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Judgement {
    /// Met with 95 % confidence.
    Met,
    /// The limit lies within the confidence interval.
    Inconclusive,
    /// Missed with 95 % confidence.
    Missed,
}

/// An objective and the result of one configuration.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Judged {
    /// Whether the objective is met.
    pub judgement: Judgement,
    /// The measured value; `None` without values, or if it lies among events that had not happened when their run
    /// ended.
    pub estimate: Option<f64>,
    /// Lower 95 % bound, if there is one.
    pub low: Option<f64>,
    /// Upper 95 % bound, if there is one.
    pub high: Option<f64>,
    /// Number of values; for rates, the number of events.
    pub values: u64,
    /// If the result is inconclusive: about how many more runs would probably decide it.
    pub more_runs: Option<u64>,
    /// Whether anything in the drill could miss the objective.
    pub is_tested: bool,
}

impl Judged {
    pub(super) const NOT_TESTED: Self = Self {
        judgement: Judgement::Inconclusive,
        estimate: None,
        low: None,
        high: None,
        values: 0,
        more_runs: None,
        is_tested: false,
    };

    /// The result if the values are only lower bounds: they can show that an upper limit is missed, but not that it is met.
    pub(super) fn of_lower_bounds(self, goal: &Goal) -> Self {
        let could_change = match goal.allows(f64::INFINITY) {
            true => Judgement::Missed,
            false => Judgement::Met,
        };
        Self {
            judgement: if self.judgement == could_change {
                Judgement::Inconclusive
            } else {
                self.judgement
            },
            high: None,
            more_runs: None,
            ..self
        }
    }
}

impl Goal {
    /// The period in which the objective is written, and its length in days.
    #[must_use]
    pub fn period(&self) -> (&'static str, f64) {
        let written = self.text.rsplit('/').next().unwrap_or_default().trim();
        let mut periods = PERIODS.into_iter();
        periods
            .find(|(name, _)| *name == written)
            .unwrap_or(("day", 1.0))
    }

    /// Compares the runs of a configuration with the limit.
    #[must_use]
    pub fn judge(&self, runs: &[&Measures], independence: Independence) -> Judged {
        let independence = independence_of(self.measure, independence);
        // Short pauses cannot hide a maximum.
        let scope = if self.statistic == GoalStatistic::Max {
            Scope::All
        } else {
            Scope::Failures
        };
        let judge = |mut sorted: Vec<f64>| {
            sorted.sort_unstable_by(f64::total_cmp);
            match self.statistic {
                GoalStatistic::Quantile(share) => {
                    self.judge_quantile(&sorted, share, runs.len(), independence)
                }
                GoalStatistic::Max => self.judge_max(&sorted),
                GoalStatistic::PerDay => {
                    let rate = PerDay::of(self.measure, runs, independence);
                    self.judge_rate(rate, runs.len(), independence)
                }
            }
        };
        // An event that had not ended may have lasted for ever, or have ended a moment later.
        let at_worst = judge(values_in(scope, self.measure, runs));
        let at_best = judge(least_values_in(scope, self.measure, runs));
        if at_worst.judgement == Judgement::Missed && at_best.judgement != Judgement::Missed {
            return Judged {
                judgement: Judgement::Inconclusive,
                low: at_best.low,
                ..at_worst
            };
        }
        Judged {
            low: at_best.low,
            ..at_worst
        }
    }

    /// Runs in which nothing went wrong have no values, so their [ceiling](Sample::ceiling) decides, if it can.
    pub(super) fn judge_calm(&self, runs: &[&Measures]) -> Option<Judged> {
        let measure = self.measure;
        let samples: Vec<Sample> = runs.iter().map(|run| run.sample(measure)).collect();
        let ceiling = Sample::ceiling_of(&samples)?;
        let judged = Judged {
            values: 0,
            ..self.judge_max(&[ceiling])
        };
        if self.statistic == GoalStatistic::Max {
            return Some(judged);
        }
        // A quantile can lie anywhere below it.
        self.allows(ceiling).then_some(Judged {
            estimate: None,
            low: None,
            ..judged
        })
    }

    /// Whether it limits what failures do. The others limit what a healthy cluster costs too.
    pub(super) fn limits_harm(&self) -> bool {
        !matches!(self.measure, Measure::LatencyP99 | Measure::BusBandwidth)
    }

    /// Whether the estimate is within the limit, whatever its interval is.
    pub(super) fn allows_estimate(&self, judged: &Judged) -> bool {
        judged.judgement == Judgement::Met || judged.estimate.is_some_and(|it| self.allows(it))
    }

    fn allows(&self, value: f64) -> bool {
        match self.comparison {
            Comparison::Less => value < self.bound,
            Comparison::LessOrEqual | Comparison::Equal => value <= self.bound,
            Comparison::Greater => value > self.bound,
            Comparison::GreaterOrEqual => value >= self.bound,
        }
    }

    fn judge_quantile(
        &self,
        sorted: &[f64],
        share: f64,
        runs: usize,
        independence: Independence,
    ) -> Judged {
        let independent = independence.thinned(sorted, runs);
        let QuantileEstimate {
            estimate,
            low,
            high,
        } = QuantileEstimate::of(sorted, &independent, share);
        let judgement = match (low, high) {
            (_, Bound::At(high)) if self.allows(high) => Judgement::Met,
            (Bound::At(low), _) if !self.allows(low) => Judgement::Missed,
            (Bound::Censored, _) => Judgement::Missed,
            (Bound::At(_) | Bound::TooFew { .. }, _) => Judgement::Inconclusive,
        };
        let allowed = sorted.iter().filter(|value| self.allows(**value)).count();
        let more_runs = (judgement == Judgement::Inconclusive)
            .then(|| values_to_decide(sorted.len(), allowed, share))
            .flatten()
            .map(|more| runs_for(more, sorted.len(), runs))
            .filter(|more| *more <= most_more_runs(runs, independence));
        Judged {
            judgement,
            estimate,
            low: low.value(),
            high: high.value(),
            values: sorted.len() as u64,
            more_runs,
            is_tested: true,
        }
    }

    /// Compares the highest observed value with the limit. More runs cannot bound the true maximum.
    fn judge_max(&self, sorted: &[f64]) -> Judged {
        let greatest = sorted.last().copied();
        let judgement = match greatest {
            None => Judgement::Inconclusive,
            Some(greatest) if self.allows(greatest) => Judgement::Met,
            Some(_) => Judgement::Missed,
        };
        let greatest = greatest.filter(|value| value.is_finite());
        Judged {
            judgement,
            estimate: greatest,
            low: greatest,
            high: greatest,
            values: sorted.len() as u64,
            more_runs: None,
            is_tested: true,
        }
    }

    pub(super) fn judge_rate(
        &self,
        rate: Option<PerDay>,
        runs: usize,
        independence: Independence,
    ) -> Judged {
        let Some(rate) = rate else {
            return Judged::NOT_TESTED;
        };
        let judgement = match rate.high {
            Some(high) if self.allows(high) => Judgement::Met,
            Some(_) | None if rate.amount > 0.0 && !self.allows(rate.low) => Judgement::Missed,
            Some(_) | None => Judgement::Inconclusive,
        };
        let more_runs = (judgement == Judgement::Inconclusive)
            .then(|| self.runs_to_decide(&rate, runs, independence))
            .flatten();
        Judged {
            judgement,
            estimate: Some(rate.estimate),
            low: Some(rate.low),
            high: rate.high,
            values: match self.measure.unit() {
                Unit::Number => rate.amount as u64,
                Unit::Time | Unit::Share | Unit::ByteRate => runs as u64,
            },
            more_runs,
            is_tested: true,
        }
    }

    /// Number of additional runs that would decide, if the rate remains the same.
    fn runs_to_decide(
        &self,
        rate: &PerDay,
        runs: usize,
        independence: Independence,
    ) -> Option<u64> {
        let high = rate.high?;
        if (rate.estimate - self.bound).abs() <= SAME * self.bound {
            return None;
        }
        let days = match rate.amount > 0.0 {
            true => rate.amount / rate.estimate,
            false => poisson_rate(0.0, 1.0)?.high / high,
        };
        let counts_would_decide = |times: f64| {
            let amount = (rate.amount * times).round();
            poisson_rate(amount, days * times)
                .is_some_and(|rate| self.allows(rate.high) || !self.allows(rate.low))
        };
        // If the events have different weights, their number alone says too much.
        let are_counts = has_independent_events(self.measure) && !counts_would_decide(1.0);
        let would_decide = |times: f64| {
            if are_counts || rate.amount == 0.0 {
                return counts_would_decide(times);
            }
            // The interval shrinks with the square root of the number of runs.
            let shrunk = |end: f64| rate.estimate + (end - rate.estimate) / times.sqrt();
            self.allows(shrunk(high)) || !self.allows(shrunk(rate.low))
        };
        let most = most_more_runs(runs, independence);
        let runs = runs as u64;
        let total = least(runs, runs + most, |total| {
            would_decide(total as f64 / runs as f64)
        })?;
        Some(total - runs)
    }
}

/// Up to how many additional runs can be suggested. Runs beyond the length of a recording would only
/// repeat it.
fn most_more_runs(runs: usize, independence: Independence) -> u64 {
    let runs = runs as u64;
    independence.most(runs + MAX_MORE_RUNS).saturating_sub(runs)
}

/// Number of additional values that would decide whether a quantile is allowed, if the share of
/// allowed values remains the same.
fn values_to_decide(count: usize, allowed: usize, share: f64) -> Option<u64> {
    if count == 0 {
        return None;
    }
    let would_decide = |total: u64| {
        let allowed = (allowed as f64 / count as f64 * total as f64).round() as usize;
        let mut values = vec![0.0; allowed.min(total as usize)];
        values.resize(total as usize, 1.0);
        let is_met = upper_bound(&values, share) == Bound::At(0.0);
        is_met || lower_bound(&values, share) == Bound::At(1.0)
    };
    let total = least(count as u64, MAX_VALUES as u64, would_decide)?;
    Some(total - count as u64)
}

/// Number of runs that produce this many additional values.
fn runs_for(values: u64, count: usize, runs: usize) -> u64 {
    (values as f64 * runs as f64 / count.max(1) as f64).ceil() as u64
}

/// Binary search for the smallest number between `from` and `most` for which `holds` is true.
/// `holds` must be monotonic.
fn least(from: u64, most: u64, holds: impl Fn(u64) -> bool) -> Option<u64> {
    let mut above = from.max(1);
    while !holds(above) {
        if above >= most {
            return None;
        }
        above = (above * 2).min(most);
    }
    Some(first_where(from..above, holds).unwrap_or(above))
}
