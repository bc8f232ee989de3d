//! The first lines of a sweep: the value to take, what it costs beside today's, and what this rests on.

use redrill_node::{Change, Config};

use super::figures::Figures;
use super::recommendation::{PAUSES, long_time, number, rounded_up};
use super::{Page, found, percent_of, varied};
use crate::diagnostics::{Sentence, Tone};
use crate::document::{Block, Section};
use crate::experiments::sweep::advice::OnlyMeasures;
use crate::experiments::sweep::goal::Judgement;
use crate::experiments::sweep::record::{limits_false_failovers, needed_ms};
use crate::experiments::sweep::tested::not_tested;
use crate::experiments::sweep::total::Cost;
use crate::experiments::sweep::{
    Axis, AxisValue, Faults, GoalStatistic, NODE_TIMEOUT, Sweep, SweepData,
};
use crate::experiments::tuning::busy_threshold::{
    BUSY_REASON, NewTimeout, is_busy_threshold, lower_threshold, set_busy_threshold,
};
use crate::results::lead::Lead;
use crate::results::summary::{DrillOutcome, command_line, measured};
use crate::text::{TERMINAL_WIDTH, counted, wrapped};

const AMONG_MET: &str = "of those that are shown to meet every objective";

const ADD_OBJECTIVES: &str = "For a recommendation, add objectives: --expect \"write-gap p99 < 10s, false-failovers < 1/month\"";

const NOTHING_WENT_WRONG: &str = "An objective is met only because nothing went wrong, so no value is recommended. \
                                  Add a [[step]] that crashes a master.";

/// The advice of a sweep.
#[must_use]
pub fn answer(sweep: &Sweep) -> Lead {
    let page = Page::new(sweep);
    let is_met = if sweep.only_measures() {
        sweep.advice.best() == Some(Judgement::Met)
    } else {
        sweep.advice.chosen.is_some()
    };
    let mut lead = Lead {
        headline: page.choice(),
        is_alarm: !is_met && sweep.data.has_goals(),
        to_do: page.to_do(),
        basis: basis(sweep),
    };
    let configurations = sweep.data.configurations.iter();
    let all = counted(configurations.len() as u64, "configuration");
    let failing = configurations.clone().filter(|it| it.failed_seeds() > 0);
    let down = configurations.filter(|it| !it.unrecovered_seeds().is_empty());
    for (what, count) in [
        ("Your program fails", failing.count()),
        ("The cluster did not recover", down.count()),
    ] {
        if count > 0 {
            lead.headline = format!("{what} in {count} of {all}. {}", lead.headline);
        }
    }
    if let Some(limits) = page.limits() {
        lead.headline = format!("{limits} {}", lead.headline);
    }
    lead.is_alarm |= sweep.data.rules_out_all() || sweep.outcome_of_limits() != DrillOutcome::Pass;
    if sweep.statistics.iter().any(|it| it.invalid > 0) {
        lead.headline = format!(
            "Some runs failed a check of elections, slot coverage or data; see the notes. {}",
            lead.headline
        );
        lead.is_alarm = true;
    }
    lead
}

/// The headline of the [`answer`], and its sentences. Without `has_basis`, it names only the assumed settings.
pub(crate) fn section(sweep: &Sweep, lead: &Lead, has_basis: bool) -> Section {
    let mut lines = Vec::new();
    if let Some(value) = sweep.advice.recommended() {
        let page = Page::new(sweep);
        lines.push(format!("Writes stop {}.", page.outages(value)));
        lines.push(format!("Lost: {}.", page.losses(value)));
    }
    lines.extend(sweep.caveats());
    if !sweep.data.not_applied.is_empty() {
        lines.push(format!(
            "Not applied: {}.",
            sweep.data.not_applied.join(", ")
        ));
    }
    lines.push(lead.to_do.clone());
    if has_basis {
        lines.extend(lead.basis.lines().map(str::to_owned));
    } else {
        lines.extend(sweep.assumed().into_iter().map(str::to_owned));
    }
    let tone = if lead.is_alarm {
        Tone::Doubt
    } else if sweep.data.has_goals() {
        Tone::Good
    } else {
        Tone::Strong
    };
    Section::untitled([
        Block::Paragraph(Sentence::toned(tone, &lead.headline)),
        Block::indented(lines.into_iter().map(Block::paragraph)),
    ])
}

/// What no number of runs can decide. `data` needs no runs.
#[must_use]
pub fn forewarning(data: &SweepData) -> Option<String> {
    let names = Vec::from_iter(not_tested(data).into_iter().map(|it| it.name()));
    if !names.is_empty() && data.has_goals() {
        let step = match data.faults {
            Some(Faults::None) => "a step that crashes a master, and ",
            _ => "",
        };
        let text = format!(
            "this sweep cannot test {}, so it will recommend nothing. The drill needs {step}weather such as",
            names.join(", ")
        );
        let example: String = PAUSES.iter().map(|it| format!("\n    {it}")).collect();
        return Some(wrapped(&format!("note: {text}"), TERMINAL_WIDTH) + &example);
    }
    let recorded_ms = data.recorded_ms?;
    let limits = data
        .goals
        .iter()
        .filter(|goal| limits_false_failovers(goal));
    let needed_ms = limits
        .filter_map(|it| needed_ms(it.bound))
        .reduce(f64::max)?;
    let (has, needs) = (long_time(recorded_ms), rounded_up(needed_ms));
    let text = format!(
        "note: a record of {has} cannot show that false failovers are rare enough. That takes {needs}."
    );
    (needed_ms > recorded_ms).then(|| wrapped(&text, TERMINAL_WIDTH))
}

fn basis(sweep: &Sweep) -> String {
    let data = &sweep.data;
    let weather = match (data.recorded_ms, data.has_weather) {
        (Some(ms), _) => format!("a record of {}", long_time(ms)),
        (None, true) => "the weather that the drill assumes".to_owned(),
        (None, false) => "the steps of the drill, without weather".to_owned(),
    };
    let failures = match sweep.failures_per_year() {
        Some(failures) => format!(", and on {} real failures per year", number(failures)),
        None if sweep.has_failures() => String::new(),
        None => ". No master really failed in it, so the costs omit real failures".to_owned(),
    };
    let mut lines = Vec::new();
    if data.has_goals() {
        let goals: Vec<&str> = data.goals.iter().map(|goal| goal.text.as_str()).collect();
        lines.push(format!("Objectives: {}.", goals.join(", ")));
    }
    let advised = sweep.advice.recommended();
    if let Some(rate) = advised.and_then(|index| sweep.false_failovers(index))
        && data.faults != Some(Faults::Failures)
    {
        let mut line = format!(
            "False failovers with this choice: {} per year.",
            Figures::of(sweep).count(rate)
        );
        if !data.goals.iter().any(limits_false_failovers) {
            line += " No objective limits this rate.";
        }
        lines.push(line);
    }
    lines.push(format!(
        "This is a simulation. It rests on {weather}{failures}."
    ));
    lines.extend(sweep.assumed().into_iter().map(str::to_owned));
    lines.join("\n")
}

impl Page<'_> {
    fn choice(&self) -> String {
        let Sweep { data, advice, .. } = self.sweep;
        if !data.has_goals() {
            return format!(
                "{}. {}",
                found::outages(self.sweep),
                found::losses(self.sweep)
            );
        }
        if !advice.not_tested.is_empty() {
            let names = Vec::from_iter(advice.not_tested.iter().map(|it| it.name()));
            let found = match advice.best() {
                Some(Judgement::Missed) => "Every configuration misses an objective. ".to_owned(),
                Some(Judgement::Met) => self.met_with() + " ",
                Some(Judgement::Inconclusive) | None => String::new(),
            };
            let nothing = if data.faults == Some(Faults::None) {
                " Nothing fails in this drill."
            } else {
                ""
            };
            return format!(
                "{found}Not tested: {}. So no value is advised.{nothing}",
                names.join(", ")
            );
        }
        if self.sweep.only_measures() && advice.best() != Some(Judgement::Missed) {
            return self.met_with();
        }
        if let Some(chosen) = advice.chosen {
            return format!("Take {}: {}.", self.chosen_words(chosen), self.why(chosen));
        }
        if let Some(preferred) = advice.preferred {
            let mut goals = data.goals.iter().zip(&advice.judged[preferred]);
            let missed =
                goals.find(|(goal, it)| it.estimate.is_some() && !goal.allows_estimate(it));
            let doubt = missed.map(|(goal, _)| format!(" Its estimate misses {}.", goal.text));
            return format!(
                "Undecided: no value is shown to meet every objective. The best candidate is {}.{}",
                self.words(preferred),
                doubt.unwrap_or_default()
            );
        }
        if advice.best() == Some(Judgement::Missed) {
            return "None of these configurations meets every objective. Compare what each one costs.".to_owned();
        }
        let why = match data.goals.iter().any(limits_false_failovers) {
            true => "This sweep cannot show that false failovers would be rare enough.",
            false => {
                "No objective limits the rate of false failovers. Add one to --expect, \
                 such as \"false-failovers < 1/month\"."
            }
        };
        format!("Do not lower cluster-node-timeout yet. {why}")
    }

    /// Which values meet the limits of `[expect]`. `None` if it has none.
    fn limits(&self) -> Option<String> {
        const MOST_NAMED: usize = 5;
        let data = &self.sweep.data;
        let all = 0..data.configurations.len();
        let is_met =
            |index: &usize| data.configurations[*index].judged_by_limits() == Judgement::Met;
        let met: Vec<usize> = all.clone().filter(is_met).collect();
        let paths = varied(self.sweep).join(", ");
        Some(match met.len() {
            _ if !data.has_limits() => return None,
            0 => {
                let best =
                    all.min_by_key(|index| data.configurations[*index].judged_by_limits())?;
                let unmet = data.configurations[best].unmet_limits();
                let worst = unmet.iter().max_by_key(|result| result.outcome)?;
                let what = if data.configurations[best].judged_by_limits() == Judgement::Missed {
                    "No value meets"
                } else {
                    "No value is shown to meet"
                };
                format!(
                    "{what} the limits of the drill. With {}, the result for {} is {}.",
                    self.words(best),
                    worst.text,
                    measured(worst)
                )
            }
            count if count == all.len() => "All values meet the limits of the drill.".to_owned(),
            1..=MOST_NAMED => format!(
                "Only {paths} {} meets the limits of the drill.",
                self.names(&met)
            ),
            count => format!(
                "{count} of {} configurations meet the limits of the drill.",
                all.len()
            ),
        })
    }

    /// What a sweep has found that advises no value.
    fn met_with(&self) -> String {
        const MOST_NAMED: usize = 6;
        let met = self.sweep.judged(Judgement::Met);
        let all = self.sweep.data.configurations.len();
        let paths = varied(self.sweep).join(", ");
        match met.len() {
            0 => "Undecided: no value is shown to meet every objective.".to_owned(),
            count if count == all => format!("Every objective is met with all values of {paths}."),
            count @ MOST_NAMED.. => {
                format!("Every objective is met with {count} of {all} values of {paths}.")
            }
            _ => format!("Every objective is met with {paths} {}.", self.names(&met)),
        }
    }

    /// Only a limit for single runs has a breaking point.
    fn how_to_find(&self, fault: &Axis) -> String {
        let advice = "A fault is no setting, so no value is recommended.";
        let position = |value: &&AxisValue| value.position.unwrap_or(0.0);
        let order =
            |one: &&AxisValue, other: &&AxisValue| position(one).total_cmp(&position(other));
        let is_number = fault.values.iter().all(|value| value.position.is_some());
        let mut goals = self.sweep.data.goals.iter();
        let can_search = is_number && goals.all(|goal| goal.statistic == GoalStatistic::Max);
        let values = fault.values.iter();
        let ends = values.clone().min_by(order).zip(values.max_by(order));
        let Some((low, high)) = ends.filter(|_| can_search) else {
            return advice.to_owned();
        };
        let [low, high] = [low, high].map(|value| value.text.trim_matches('"'));
        format!(
            "{advice} To find its limit, use --find {}={low}..{high}",
            fault.path
        )
    }

    fn why(&self, chosen: usize) -> String {
        let sweep = self.sweep;
        let others = self.also_met(chosen);
        let is_least = |of| others.iter().all(|it| self.is_below(of, chosen, *it));
        match sweep.advice.uses_of_limit {
            _ if others.is_empty() => "it is shown to meet every objective".to_owned(),
            _ if is_least(Sweep::downtime) => format!("it is down least {AMONG_MET}"),
            _ if is_least(Sweep::total) => {
                format!("its {} cost least {AMONG_MET}", sweep.counted_outages())
            }
            Some(share) if sweep.total(chosen).is_none() => format!(
                "it is shown to meet every objective, and uses at most {} of a limit",
                percent_of(share)
            ),
            Some(_) | None => "it is shown to meet every objective".to_owned(),
        }
    }

    fn also_met(&self, chosen: usize) -> Vec<usize> {
        let mut others = self.sweep.judged(Judgement::Met);
        others.retain(|it| *it != chosen);
        others
    }

    pub(super) fn is_below(&self, of: Cost, one: usize, other: usize) -> bool {
        let both = of(self.sweep, one).zip(of(self.sweep, other));
        both.is_some_and(|(one, other)| one.is_below(other))
    }

    /// The others that meet every objective, and that are not shown to cost more.
    pub(super) fn as_good_as(&self, chosen: usize) -> Vec<usize> {
        let mut others = self.also_met(chosen);
        others.retain(|it| {
            !self.is_below(Sweep::downtime, chosen, *it)
                && !self.is_below(Sweep::total, chosen, *it)
        });
        others
    }

    /// Returns the values to advise for each axis. If the user's value is unknown or was not swept, it breaks no tie, so we
    /// add the values that tie with the chosen one. Every combination of the returned values ties with the chosen configuration.
    fn chosen_values(&self, chosen: usize) -> Vec<Vec<&str>> {
        let data = &self.sweep.data;
        let (as_good, allowed) = (
            self.as_good_as(chosen),
            self.sweep.candidates(Judgement::Met),
        );
        let is_good =
            |index: &usize| *index == chosen || as_good.contains(index) && allowed.contains(index);
        let worse: Vec<_> = (0..data.configurations.len())
            .filter(|index| !is_good(index))
            .map(|index| data.values_of(index))
            .collect();
        let mut all: Vec<_> = data
            .values_of(chosen)
            .into_iter()
            .map(|value| vec![value])
            .collect();
        for (index, axis) in data.axes.iter().enumerate() {
            let is_todays = |other| data.has_todays_value(other, index) == Some(true);
            // Costs depend on the node-timeout, so its lowest estimate is no accident of the order.
            if axis.path == NODE_TIMEOUT || (0..data.configurations.len()).any(is_todays) {
                continue;
            }
            let first = all[index][0];
            let values = axis.values.iter().map(|value| value.text.trim_matches('"'));
            for value in values.filter(|value| *value != first) {
                all[index].push(value);
                let is_named = |values: &Vec<&str>| {
                    values
                        .iter()
                        .zip(&all)
                        .all(|(value, named)| named.contains(value))
                };
                if worse.iter().any(is_named) {
                    all[index].pop();
                }
            }
        }
        all
    }

    /// Such as `cluster-node-timeout 2000, hz 10 or 20`.
    pub(super) fn chosen_words(&self, chosen: usize) -> String {
        let axes = self.sweep.data.axes.iter().zip(self.chosen_values(chosen));
        let words = axes.map(|(axis, values)| format!("{} {}", axis.name(), values.join(" or ")));
        words.collect::<Vec<_>>().join(", ")
    }

    fn to_do(&self) -> String {
        let Sweep { data, advice, .. } = self.sweep;
        match self.sweep.why_only_measures() {
            _ if !data.has_goals() => return ADD_OBJECTIVES.to_owned(),
            Some(OnlyMeasures::FaultVaries(fault)) => return self.how_to_find(fault),
            Some(OnlyMeasures::NothingWentWrong) => return NOTHING_WENT_WRONG.to_owned(),
            None => {}
        }
        let today = data.current.and_then(|index| {
            let name = self.values(index).join(", ");
            match advice.judgement(index)? {
                Judgement::Missed => {
                    // Without one, it misses a limit of the drill, its cluster did not recover, or a program failed.
                    let missed = self.objectives(index, Judgement::Missed);
                    let colon = if missed.is_empty() { "" } else { ": " };
                    Some(format!(
                        "Today's {name} misses an objective{colon}{missed}. "
                    ))
                }
                Judgement::Met if self.as_good_as(advice.chosen?).contains(&index) => {
                    Some(format!(
                        "Today's {name} meets every objective too, so the change is optional. "
                    ))
                }
                Judgement::Met | Judgement::Inconclusive => None,
            }
        });
        let action = match (advice.chosen, self.sweep.between()) {
            (Some(chosen), _) if data.current == Some(chosen) => {
                let engine = &data.configurations[chosen].engine;
                self.busy_threshold_ms(chosen).map_or_else(
                    || "Change nothing: that is today's configuration.".to_owned(),
                    |ms| {
                        format!(
                            "That is today's configuration. {}",
                            lower_threshold(engine, ms)
                        )
                    },
                )
            }
            (Some(chosen), _) => self.change(chosen),
            (None, Some(it)) => format!(
                "The answer may lie between {low} and {high}, because each does better in another objective. Sweep again with \
                 --set {NODE_TIMEOUT}={low},{},{high}",
                it.middle_ms,
                low = it.low_ms,
                high = it.high_ms
            ),
            (None, None) => {
                let candidate = advice.preferred.filter(|_| advice.not_tested.is_empty());
                let open = candidate.map(|index| format!(" {}", self.open_objectives(index)));
                format!(
                    "This sweep justifies no change yet.{}",
                    open.unwrap_or_default()
                )
            }
        };
        today.unwrap_or_default() + &action
    }

    /// Names every varied value: they were judged together.
    fn change(&self, chosen: usize) -> String {
        let data = &self.sweep.data;
        let (mut commands, mut others) = (Vec::new(), Vec::new());
        let mut sentences = Vec::new();
        let threshold_ms = self.busy_threshold_ms(chosen);
        let engine = &data.configurations[chosen].engine;
        commands.extend(threshold_ms.map(|ms| set_busy_threshold(engine, ms)));
        for (axis, values) in data.axes.iter().zip(self.chosen_values(chosen)) {
            if threshold_ms.is_some() && is_busy_threshold(axis.name()) {
                continue;
            }
            let [value] = values[..] else {
                sentences.push(format!("None of these values of {} is shown to be better, so keep yours if it is among them.", axis.name()));
                continue;
            };
            let Some(name) = axis.path.strip_prefix("config.").filter(|it| can_set(it)) else {
                others.push(format!("{} {value}", axis.path));
                continue;
            };
            // A drill may write a time with its unit, and a server may not.
            let config = &data.configurations[chosen].config;
            let value = config.get(name).map_or(value, String::as_str);
            commands.push(command_line(
                &["CONFIG", "SET", name, value].map(str::to_owned),
            ));
        }
        let (commands, others) = (commands.join(", "), others.join(", "));
        // CONFIG REWRITE would break nodes that share a file, and a sweep does not know whether they do.
        let set = format!("On every node: {commands}, and the same in its redis.conf.");
        match (commands.is_empty(), others.is_empty()) {
            (true, true) => {}
            (true, false) => sentences.push(format!("Change to {others}.")),
            (false, true) => sentences.push(set),
            (false, false) => sentences.push(format!("This choice includes {others}. {set}")),
        }
        sentences.extend(threshold_ms.map(|_| BUSY_REASON.to_owned()));
        sentences.join(" ")
    }

    /// The one that must be set with the node-timeout of a configuration.
    fn busy_threshold_ms(&self, chosen: usize) -> Option<u64> {
        let data = &self.sweep.data;
        let index = data
            .axes
            .iter()
            .position(|axis| axis.path == NODE_TIMEOUT)?;
        let value = &data.axes[index].values[data.configurations[chosen].value_indexes[index]];
        let mut config = data.configurations[chosen].config.iter();
        let threshold = config.find(|(name, _)| is_busy_threshold(name));
        let timeout = NewTimeout {
            new_ms: value.position? as u64,
            threshold_ms: threshold.and_then(|(_, value)| value.parse().ok()),
        };
        timeout.busy_threshold_ms()
    }
}

/// Whether `CONFIG SET` can change a directive.
fn can_set(name: &str) -> bool {
    Config::directive(name).is_none_or(|it| it.change == Change::AtRunTime)
}
