//! The section "Advice": what each configuration costs, and what is still open.

use std::collections::BTreeMap;

use redrill_sim::scenario::{Measure, Per};

use super::answer::total_words;
use super::{NONE, Page};
use crate::measures::Value;
use crate::sweep::goal::Judgement;
use crate::sweep::record::{is_too_short, limits_false_failovers, needed_ms, node_timeouts};
use crate::sweep::{DAYS_PER_YEAR, Faults, Sweep, YearlyCosts};
use crate::text::{grouped, time};

/// Weather as an example.
pub(super) const PAUSES: [&str; 5] = [
    "[[weather.pause]]",
    "on = \"all\"",
    "cause = \"vm-steal\"",
    "rate = \"1/h\"",
    "length = \"lognormal(p50 = 200ms, p99 = 3s)\"",
];

impl Page<'_> {
    pub(super) fn advice(&mut self) {
        self.title("Advice", "");
        if self.sweep.data.goals.is_empty() {
            self.line(
                "  To get a recommendation, add objectives: --slo \"write-gap p99 < 10s, \
                 false-failovers < 1/month\"",
            );
            self.record();
            self.yearly_costs();
        } else {
            self.not_tested();
            self.record();
            self.yearly_costs();
            self.undecided();
            self.missing_data();
        }
    }

    /// Says what the record shows about false failovers, and how long it must be to show more.
    fn record(&mut self) {
        let Sweep { data, advice, .. } = self.sweep;
        let (Some(record), Some(recorded_ms), Some((timeouts, _))) =
            (&advice.record, data.recorded_ms, node_timeouts(data))
        else {
            return;
        };
        let has_any = |index: &usize| advice.costs[*index].false_failovers > Some(0.0);
        let harmed = (0..timeouts.len()).filter(has_any);
        let seen = match harmed.map(|index| timeouts[index]).max_by(f64::total_cmp) {
            Some(longest) => format!("false failovers with node-timeouts up to {longest}"),
            None => "no false failover".to_owned(),
        };
        let mut words = format!(
            "  The record of {} caused {seen}. A pause that it does not contain can still come up \
             to {} times per year.",
            long_time(recorded_ms),
            number(record.unobserved_per_day_below * DAYS_PER_YEAR)
        );
        let examples = [("day", 1.0), ("month", 30.0)].into_iter();
        let examples = examples.map(|(period, days)| {
            let what = format!("show less than one false failover per {period}");
            (what, needed_ms(1.0 / days))
        });
        let aims: Vec<_> = match data.goals.iter().any(limits_false_failovers) {
            true => vec![("meet the objective".to_owned(), record.needed_ms)],
            false => examples.collect(),
        };
        for (aim, needed_ms) in aims {
            if let Some(needed_ms) = needed_ms.filter(|needed_ms| *needed_ms > recorded_ms) {
                let time = rounded_up(needed_ms);
                words += &format!(" To {aim}, record for at least {time}.");
            }
        }
        self.line(&words);
    }

    /// Whether the record is too short to decide an objective for this configuration.
    fn needs_longer_record(&self, configuration: usize) -> bool {
        let Sweep { data, advice, .. } = self.sweep;
        let mut goals = data.goals.iter().zip(&advice.judged[configuration]);
        (data.recorded_ms).is_some_and(|ms| goals.any(|(goal, it)| is_too_short(ms, goal, it)))
    }

    /// Says what the drill cannot show, and how to change that.
    fn not_tested(&mut self) {
        let advice = &self.sweep.advice;
        if advice.not_tested.is_empty() {
            return;
        }
        let no_faults = self.sweep.data.faults == Some(Faults::None);
        if no_faults {
            self.line("  Every configuration looks good. Add a [[step]] that crashes a master, and weather such as");
        } else {
            self.line(
                "  Nothing in this drill could replace a healthy master, so the shortest cluster-node-timeout \
                 always looks best. Add weather, which are the disturbances of your machines, and sweep again:",
            );
        }
        for line in PAUSES {
            self.line(&format!("      {line}"));
        }
        self.line("  `redrill drills tune-three-zones` has more examples.");
        if let Some(preferred) = advice.preferred.filter(|_| !no_faults) {
            let words = self.words(preferred);
            self.line(&format!(
                "  Of what was tested, {words} has the shortest outages after failures."
            ));
        }
    }

    /// The configurations with this result.
    pub(super) fn judged(&self, wanted: Judgement) -> Vec<usize> {
        let advice = &self.sweep.advice;
        (0..advice.judged.len())
            .filter(|index| advice.judgement(*index) == Some(wanted))
            .collect()
    }

    fn names(&self, configurations: &[usize]) -> String {
        let names = configurations.iter();
        let names: Vec<String> = names.map(|index| self.values(*index).join(", ")).collect();
        names.join("; ")
    }

    fn undecided(&mut self) {
        let mut undecided: BTreeMap<Option<u64>, Vec<usize>> = BTreeMap::new();
        if !self.sweep.advice.not_tested.is_empty() || self.sweep.advice.chosen.is_some() {
            return;
        }
        let (by_record, by_seeds): (Vec<usize>, Vec<usize>) =
            (self.judged(Judgement::Inconclusive).into_iter())
                .partition(|index| self.needs_longer_record(*index));
        if !by_record.is_empty() {
            self.line(&format!(
                "  Undecided: {}. That takes a longer record: more seeds only repeat this one.",
                self.names(&by_record)
            ));
        }
        for index in by_seeds {
            let more = self.sweep.advice.more_runs(index);
            undecided.entry(more).or_default().push(index);
        }
        for (more, configurations) in undecided {
            let words = match (more, configurations.len()) {
                (Some(more), _) => {
                    format!("About {} more seeds would probably decide.", grouped(more))
                }
                (None, 1) => {
                    "More seeds would not decide this: it is too close to a limit, or the \
                              limit is too low to measure."
                        .to_owned()
                }
                (None, _) => "More seeds would not decide this: for these objectives they are \
                              equivalent in practice. Compare their costs below."
                    .to_owned(),
            };
            self.line(&format!(
                "  Undecided: {}. {words}",
                self.names(&configurations)
            ));
        }
    }

    /// Explains objectives that this drill cannot decide, and how to change it.
    fn missing_data(&mut self) {
        let sweep = self.sweep;
        let has_no_values = |measure: Measure| {
            let mut statistics = sweep.statistics.iter();
            measure.per() == Per::Failover && statistics.all(|it| it.measure(measure).is_none())
        };
        let goals = sweep.data.goals.iter();
        if let Some(goal) = goals.clone().find(|goal| has_no_values(goal.measure)) {
            self.line(&format!(
                "  No master really failed in these runs, so {} cannot be judged. Add a [[step]] \
                 that crashes a master, or [[weather.crash]].",
                goal.measure.name()
            ));
        }
        let is_limited = goals
            .clone()
            .any(|goal| goal.measure.per() != Per::Failover);
        let observed_ms = sweep
            .statistics
            .iter()
            .map(|it| it.observed_days * 86_400_000.0);
        let observed_ms = observed_ms.fold(0.0, f64::max);
        if let Some(recorded_ms) = sweep.data.recorded_ms
            && is_limited
            && sweep.advice.record.is_none()
            && recorded_ms < observed_ms
        {
            self.line(&format!(
                "  The recording has {} of background faults, and the runs repeat it. The \
                 intervals of false failovers take this into account. To narrow them, record for a \
                 longer time.",
                long_time(recorded_ms)
            ));
        }
    }

    pub(super) fn trade_offs(&mut self) {
        let pareto = &self.sweep.advice.pareto;
        if pareto.rate_not_tested {
            // Nothing in the drill could cause a false failover, so there is no trade-off to show.
            return;
        }
        let front: Vec<usize> = (0..self.sweep.data.configurations.len())
            .filter(|index| pareto.points[*index].on_front)
            .collect();
        let (delay, rate) = (pareto.delay.name(), pareto.rate.name());
        let mut rates = pareto.points.iter().map(|it| it.per_day.unwrap_or(0.0));
        let none_seen = rates.all(|rate| rate == 0.0);
        let names = self.names(&front);
        let words = match (front.len(), none_seen) {
            (0, _) => format!("  No configuration has a finite {delay} p95 to compare."),
            // The shortest node-timeout would look best, whatever the record justifies.
            (_, true) if self.sweep.advice.record.is_some() => return,
            (_, true) => format!(
                "  No {rate} were observed: less than {} per year. By {delay} p95 alone, the best \
                 value is {}.",
                number(self.highest_rate() * DAYS_PER_YEAR),
                names.replace("; ", " or ")
            ),
            (1, false) => format!("  {names} is the best in both {delay} p95 and {rate}."),
            (_, false) => format!("  Best trade-offs between {delay} p95 and {rate}: {names}."),
        };
        self.line(&words);
    }

    /// The highest upper bound of the rate in the Pareto front.
    fn highest_rate(&self) -> f64 {
        let rate = self.sweep.advice.pareto.rate;
        (self.sweep.statistics.iter())
            .filter_map(|it| it.measure(rate)?.rate()?.high)
            .fold(0.0, f64::max)
    }

    fn yearly_costs(&mut self) {
        let sweep = self.sweep;
        let data = &sweep.data;
        let failures = match data.failures_per_year {
            0.0 => String::new(),
            failures => format!(
                " in which {} masters really fail (--failures-per-year)",
                number(failures)
            ),
        };
        self.line(&format!("  One year{failures}. A shard is down for real and false failovers, with 95 % intervals:"));
        let mut titles = Vec::from_iter((!data.goals.is_empty()).then_some("SLO"));
        titles.extend(["minutes down", "false failovers", "lost writes"]);
        self.rows(&titles, |index| {
            let total = sweep
                .total(index)
                .map_or_else(|| NONE.to_owned(), total_words);
            let judgement = sweep.advice.judgement(index).map(|it| match it {
                Judgement::Met => "met",
                Judgement::Inconclusive => "open",
                Judgement::Missed => "missed",
            });
            let cells = std::iter::once(total).chain(cells(&sweep.advice.costs[index]));
            judgement
                .map(str::to_owned)
                .into_iter()
                .chain(cells)
                .collect()
        });
        let pauses =
            sweep.advice.costs.iter().filter_map(|it| {
                Some(it.pause_minutes? - it.false_failover_minutes.unwrap_or(0.0))
            });
        let pauses = Vec::from_iter(pauses);
        if pauses.iter().any(|it| *it > 0.0) {
            let mean = long_time(pauses.iter().sum::<f64>() / pauses.len() as f64 * 60_000.0);
            self.line(&format!(
                "  Pauses without a failover add about {mean}, nearly the same with each value."
            ));
        }
        if !data.has_weather && self.sweep.advice.not_tested.is_empty() {
            self.line(
                "  No background fault hit a master in these runs, so they cannot show false \
                 failovers. Add [weather] before you choose a low node-timeout.",
            );
        }
    }
}

fn cells(costs: &YearlyCosts) -> [String; 2] {
    let false_failovers = costs
        .false_failovers
        .map(|it| expected(it, costs.false_failovers_at_most));
    let lost = Value {
        value: costs.lost_writes,
        at_least: costs.lost_writes_is_at_least,
    };
    [
        false_failovers.unwrap_or_else(|| NONE.to_owned()),
        lost.marked(">= ", expected(lost.value, costs.lost_writes_at_most)),
    ]
}

/// An expected number, or its upper bound if nothing was observed. Only what is impossible is 0.
pub(super) fn expected(estimate: f64, at_most: Option<f64>) -> String {
    match (estimate > 0.0, at_most) {
        (false, Some(high)) if high > 0.0 => format!("< {}", number(high)),
        _ => number(estimate),
    }
}

/// Formats a duration in ms that may take days: `27.30 s`, `14 min`, `3.2 h`, `12 days`.
pub(super) fn long_time(ms: f64) -> String {
    match ms / 60_000.0 {
        0.0 => "0 s".to_owned(),
        minutes if minutes < 1.0 => time(ms),
        minutes if minutes < 10.0 => format!("{minutes:.1} min"),
        minutes if minutes < 120.0 => format!("{minutes:.0} min"),
        minutes if minutes < 48.0 * 60.0 => format!("{:.1} h", minutes / 60.0),
        minutes => format!("{} days", grouped((minutes / 1440.0).round() as u64)),
    }
}

/// Formats a time in ms that a record needs at least: `89 h`, `111 days`.
pub(super) fn rounded_up(ms: f64) -> String {
    match (ms / 3_600_000.0).ceil() as u64 {
        hours @ ..=168 => format!("{hours} h"),
        hours => format!("{} days", grouped(hours.div_ceil(24))),
    }
}

/// Formats an expected number with the precision that it deserves.
pub(super) fn number(value: f64) -> String {
    match value {
        small if small > 0.0 && small < 0.0995 => format!("{small:.3}"),
        small if small > 0.0 && small < 10.0 && small.fract() != 0.0 => format!("{small:.1}"),
        other => grouped(other.round() as u64),
    }
}
