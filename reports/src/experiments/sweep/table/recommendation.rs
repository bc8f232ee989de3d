//! The section "Advice": what each configuration costs, and what is still open.

use litemap::LiteMap;
use redrill_sim::scenario::{Measure, Per};

use super::{Page, Role, in_unit_of};
use crate::document::Block;
use crate::experiments::sweep::goal::Judgement;
use crate::experiments::sweep::record::{
    is_too_short, limits_false_failovers, needed_ms, node_timeouts,
};
use crate::experiments::sweep::{
    Configuration, DAYS_PER_YEAR, Faults, GoalStatistic, NODE_TIMEOUT, Sweep,
};
use crate::statistics::Bound;
use crate::text::{grouped, time};

/// Weather as an example.
pub(super) const PAUSES: [&str; 5] = [
    "[[weather.pause]]",
    "on = \"all\"",
    "cause = \"vm-steal\"",
    "rate = \"1/h\"",
    "length = \"lognormal(p50 = 200ms, p99 = 3s)\"",
];

/// What is missing to decide whether a configuration meets the objectives.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Lack {
    Record,
    Values(Measure),
    CompleteRuns(Measure),
    Events(Measure),
    Distance,
    /// How many in all.
    Seeds(u64),
}

impl Lack {
    fn words(self) -> String {
        match self {
            Self::Record => "That takes a longer record: more seeds only repeat this one.".to_owned(),
            Self::Values(it) => format!("The runs have no value of {}.", it.name()),
            Self::CompleteRuns(it) => format!(
                "Some runs could not measure {} completely, and more seeds do not change that.",
                it.name()
            ),
            Self::Events(it) => format!(
                "The runs saw no {}, so nothing bounds how long it can be.",
                it.name()
            ),
            Self::Distance => "More seeds would not decide this in practice: a result is too close to its limit, or a limit \
                               is too low to measure."
                .to_owned(),
            Self::Seeds(all) => format!("Sweep again with --seeds {all}, which would probably decide."),
        }
    }
}

impl Page<'_> {
    pub(super) fn advice(&mut self) {
        if self.sweep.data.has_goals() {
            self.section(Role::Advice, "Advice", "");
        } else {
            self.section(Role::Advice, "Results", "");
            self.found();
        }
        self.not_tested();
        self.record();
        if self.sweep.is_about_a_year() {
            self.yearly_costs();
        }
        self.remarks();
        self.ties();
        self.undecided();
        self.missing_data();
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
            "The record of {} caused {seen}. A pause that it does not contain can still come up \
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
            self.line("Nothing fails in this drill. Add a [[step]] that crashes a master, and weather such as");
        } else {
            self.line(
                "No weather of this drill disturbs a healthy master, so it cannot show how often one is \
                 replaced. Add the disturbances of your machines, and sweep again:",
            );
        }
        let example = Block::indented([Block::Code(PAUSES.join("\n"))]);
        self.add(Block::indented([Block::indented([example])]));
        self.line("`redrill drills tune-three-zones` has more examples.");
        if self
            .sweep
            .data
            .axes
            .iter()
            .any(|axis| axis.path == NODE_TIMEOUT)
        {
            self.line("`redrill tune` needs no weather. It shows the pause that each node-timeout tolerates.");
        }
    }

    pub(super) fn names(&self, configurations: &[usize]) -> String {
        let names = configurations.iter();
        let names: Vec<String> = names.map(|index| self.values(*index).join(", ")).collect();
        names.join("; ")
    }

    fn ties(&mut self) {
        let Some(chosen) = self.sweep.advice.chosen else {
            return;
        };
        let others = self.as_good_as(chosen);
        if !others.is_empty() {
            self.line(&format!(
                "Also met, and not shown to cost more than {}: {}.",
                self.names(&[chosen]),
                self.names(&others)
            ));
        }
    }

    fn undecided(&mut self) {
        if !self.sweep.advice.not_tested.is_empty() || self.sweep.advice.chosen.is_some() {
            return;
        }
        let mut undecided: LiteMap<Lack, Vec<usize>> = LiteMap::new();
        for index in self.sweep.judged(Judgement::Inconclusive) {
            undecided.entry(self.lack(index)).or_default().push(index);
        }
        for (lack, configurations) in undecided {
            let names = self.names(&configurations);
            self.line(&format!("Undecided: {names}. {}", lack.words()));
        }
    }

    pub(super) fn objectives(&self, configuration: usize, wanted: Judgement) -> String {
        let Sweep { data, advice, .. } = self.sweep;
        let goals = data.goals.iter().zip(&advice.judged[configuration]);
        let goals = goals.filter(|(_, judged)| judged.judgement == wanted);
        let each = goals.map(|(goal, judged)| {
            let values = self.sweep.statistics_of(configuration, goal.measure);
            let is_exact =
                judged.values > 0 && values.is_some_and(|values| values.lower_bounds == 0);
            let is_range = goal.statistic == GoalStatistic::PerDay && self.sweep.has_drift();
            match judged.estimate {
                Some(estimate) if is_exact && !is_range => {
                    format!("{} (estimate: {})", goal.text, in_unit_of(goal, estimate))
                }
                Some(_) | None => goal.text.clone(),
            }
        });
        each.collect::<Vec<_>>().join(", ")
    }

    /// The objectives that a configuration neither meets nor misses, and what would decide them.
    pub(super) fn open_objectives(&self, configuration: usize) -> String {
        format!(
            "Still open for {}: {}. {}",
            self.names(&[configuration]),
            self.objectives(configuration, Judgement::Inconclusive),
            self.lack(configuration).words()
        )
    }

    fn lack(&self, configuration: usize) -> Lack {
        let Sweep { data, advice, .. } = self.sweep;
        let statistics = |measure| self.sweep.statistics_of(configuration, measure);
        let goals = data.goals.iter().zip(&advice.judged[configuration]);
        let mut open = goals.filter(|(_, it)| it.judgement == Judgement::Inconclusive);
        let of_measure = open.find_map(|(goal, judged)| match statistics(goal.measure) {
            None => Some(Lack::Values(goal.measure)),
            Some(it) if it.lower_bounds > 0 || it.censored > 0 && judged.estimate.is_none() => {
                Some(Lack::CompleteRuns(goal.measure))
            }
            Some(_) => (goal.statistic == GoalStatistic::PerDay && judged.high.is_none())
                .then_some(Lack::Events(goal.measure)),
        });
        match (of_measure, advice.more_runs(configuration)) {
            _ if self.needs_longer_record(configuration) => Lack::Record,
            (Some(lack), _) => lack,
            (None, Some(more)) => {
                Lack::Seeds(more + data.configurations[configuration].runs.len() as u64)
            }
            (None, None) => Lack::Distance,
        }
    }

    /// Explains objectives that this drill cannot decide, and how to change it.
    fn missing_data(&mut self) {
        let sweep = self.sweep;
        let has_no_values = |measure: Measure| {
            let mut configurations = 0..sweep.statistics.len();
            measure.per() == Per::Failover
                && configurations.all(|index| sweep.statistics_of(index, measure).is_none())
        };
        let goals = sweep.data.goals.iter();
        let is_open = |index: usize| {
            let mut results = sweep.advice.judged.iter();
            results.any(|judged| judged[index].judgement == Judgement::Inconclusive)
        };
        let mut numbered = goals.clone().enumerate();
        let empty = numbered.find(|(index, goal)| has_no_values(goal.measure) && is_open(*index));
        if let Some((_, goal)) = empty {
            let name = goal.measure.name();
            self.line(&match sweep.has_failures() {
                true => format!(
                    "Masters failed, but no run measured {name}. `redrill explain {name}` says what it needs."
                ),
                false => format!(
                    "No master really failed in these runs, so {name} cannot be judged. Add a [[step]] \
                     that crashes a master, or [[weather.crash]]."
                ),
            });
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
                "The recording has {} of background faults, and the runs repeat it. The \
                 intervals of false failovers take this into account. To narrow them, record for a \
                 longer time.",
                long_time(recorded_ms)
            ));
        }
    }

    pub(super) fn trade_offs(&mut self) {
        let pareto = &self.sweep.advice.pareto;
        let mut all = self.sweep.data.configurations.iter();
        let varies_fault = self.sweep.data.varied_fault().is_some();
        if varies_fault || pareto.rate_not_tested || all.any(Configuration::is_ruled_out) {
            // These sentences compare all configurations in both measures.
            return;
        }
        let front: Vec<usize> = (0..self.sweep.data.configurations.len())
            .filter(|index| pareto.points[*index].on_front)
            .collect();
        let (delay, rate) = (pareto.delay.name(), pareto.rate.name());
        let mut rates = pareto.points.iter().map(|it| it.per_day.unwrap_or(0.0));
        let none_seen = rates.all(|rate| rate == 0.0);
        let names = self.names(&front);
        let chance = |is_clear: bool| match is_clear {
            true => "",
            false => " The intervals do not exclude chance.",
        };
        let words = match (&front[..], none_seen) {
            ([], _) => format!("No configuration has a finite {delay} p95 to compare."),
            // The shortest node-timeout would look best, whatever the record justifies.
            (_, true) if self.sweep.advice.record.is_some() => return,
            ([first, ..], true) => format!(
                "No {rate} were observed. The lowest {delay} p95 was that of {names}.{}",
                chance(self.has_clearly_least_delay(*first))
            ),
            ([only], false) => format!(
                "No other value did better than {names} in {delay} p95 or {rate}.{}",
                chance(self.has_clearly_least_delay(*only) && self.has_clearly_least_rate(*only))
            ),
            (_, false) if self.sweep.has_drift() => return,
            (_, false) => format!(
                "By the estimates, the best trade-offs between {delay} p95 and {rate} are: {names}."
            ),
        };
        self.line(&words);
    }

    fn has_clearly_least_delay(&self, configuration: usize) -> bool {
        let delay = self.sweep.advice.pareto.delay;
        let p95 = |index: usize| Some(self.sweep.statistics[index].measure(delay)?.p95);
        let high = p95(configuration).and_then(|it| it.high.value());
        self.others(configuration)
            .all(|other| match p95(other).map(|it| it.low) {
                Some(Bound::At(low)) => high.is_some_and(|high| high < low),
                Some(Bound::Censored) => high.is_some(),
                Some(Bound::TooFew { .. }) | None => false,
            })
    }

    fn has_clearly_least_rate(&self, configuration: usize) -> bool {
        self.others(configuration)
            .all(|other| self.is_below(Sweep::false_failovers, configuration, other))
    }

    fn others(&self, configuration: usize) -> impl Iterator<Item = usize> {
        (0..self.sweep.statistics.len()).filter(move |it| *it != configuration)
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
        small if small > 0.0 && small < 0.995 => format!("{small:.2}"),
        small if small > 0.0 && small < 10.0 && small.fract() != 0.0 => format!("{small:.1}"),
        other => grouped(other.round() as u64),
    }
}
