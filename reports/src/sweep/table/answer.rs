//! The first lines of a sweep: the value to take, what it costs beside today's, and what this rests on.

use super::recommendation::{PAUSES, expected, long_time, number, rounded_up};
use super::{Page, percent_of};
use crate::lead::Lead;
use crate::sweep::goal::Judgement;
use crate::sweep::record::{limits_false_failovers, needed_ms};
use crate::sweep::tested::not_tested;
use crate::sweep::{Faults, Sweep, SweepData, Total};
use crate::text::{TERMINAL_WIDTH, wrapped};

/// The advice of a sweep.
#[must_use]
pub fn answer(sweep: &Sweep) -> Lead {
    let page = Page::new(sweep, false);
    let value = sweep.advice.recommended();
    let mut lead = Lead {
        headline: page.choice(),
        is_alarm: sweep.advice.chosen.is_none() && !sweep.data.goals.is_empty(),
        writes_stopped: value.map_or_else(|| "see the table".to_owned(), |it| page.outages(it)),
        data_lost: value.map_or_else(|| "see the table".to_owned(), |it| page.losses(it)),
        to_do: sweep
            .advice
            .chosen
            .map_or_else(|| "Change nothing yet.".to_owned(), |it| page.change(it)),
        basis: basis(&sweep.data),
    };
    if sweep.statistics.iter().any(|it| it.invalid > 0) {
        lead.headline = format!(
            "An invariant broke in some runs; see the notes. {}",
            lead.headline
        );
        lead.is_alarm = true;
    }
    lead
}

/// [`answer`] for the terminal.
pub(super) fn lines(sweep: &Sweep) -> [String; 2] {
    let lead = answer(sweep);
    let mut lines = Vec::new();
    if sweep.advice.recommended().is_some() {
        lines.push(format!("Writes stop {}.", lead.writes_stopped));
        lines.push(format!("Lost: {}.", lead.data_lost));
    }
    lines.extend(sweep.advice.chosen.map(|_| lead.to_do));
    lines.push(lead.basis);
    let lines = lines
        .iter()
        .map(|it| wrapped(&format!("  {it}"), TERMINAL_WIDTH) + "\n");
    [wrapped(&lead.headline, TERMINAL_WIDTH), lines.collect()]
}

/// What no number of runs can decide. `data` needs no runs.
#[must_use]
pub fn forewarning(data: &SweepData) -> Option<String> {
    let names = Vec::from_iter(not_tested(data).into_iter().map(|it| it.name()));
    if !names.is_empty() && !data.goals.is_empty() {
        let text = format!(
            "this sweep cannot test {}, so it will recommend nothing. The drill needs a step that crashes a master, and weather such as",
            names.join(", ")
        );
        let example: String = PAUSES.iter().map(|it| format!("\n    {it}")).collect();
        return Some(wrapped(&format!("note: {text}"), TERMINAL_WIDTH) + &example);
    }
    let recorded_ms = data.recorded_ms?;
    let limits = data.goals.iter().filter(|it| limits_false_failovers(it));
    let needed_ms = limits
        .filter_map(|it| needed_ms(it.bound))
        .reduce(f64::max)?;
    let (has, needs) = (long_time(recorded_ms), rounded_up(needed_ms));
    let text = format!(
        "note: a record of {has} cannot show that false failovers are rare enough. That takes {needs}."
    );
    (needed_ms > recorded_ms).then(|| wrapped(&text, TERMINAL_WIDTH))
}

fn basis(data: &SweepData) -> String {
    let weather = match (data.recorded_ms, data.has_weather) {
        (Some(ms), _) => format!("a record of {}", long_time(ms)),
        (None, true) => "the weather that the drill assumes".to_owned(),
        (None, false) => "machines that never pause".to_owned(),
    };
    match data.failures_per_year {
        0.0 => format!("This is a simulation. It rests on {weather}."),
        failures => format!(
            "This is a simulation. It rests on {weather}, and on {} real failures per year.",
            number(failures)
        ),
    }
}

/// In minutes: `1.6 (1.5 to 1.8)`.
pub(super) fn total_words(total: Total) -> String {
    let estimate = number(total.estimate);
    match total.high {
        _ if total.is_at_least => format!(">= {estimate}"),
        Some(high) => format!("{estimate} ({} to {})", number(total.low), number(high)),
        None => estimate,
    }
}

impl Page<'_> {
    fn choice(&self) -> String {
        let Sweep { data, advice, .. } = self.sweep;
        if data.goals.is_empty() {
            return "Without objectives there is no advice.".to_owned();
        }
        if !advice.not_tested.is_empty() {
            let names = Vec::from_iter(advice.not_tested.iter().map(|it| it.name()));
            let nothing = if data.faults == Some(Faults::None) {
                " Nothing fails in this drill."
            } else {
                ""
            };
            return format!("Not tested: {}.{nothing}", names.join(", "));
        }
        if let Some(chosen) = advice.chosen {
            let why = match self.sweep.total(chosen) {
                _ if self.judged(Judgement::Met).len() == 1 => {
                    "it is shown to meet every objective".to_owned()
                }
                Some(_) => "it costs least of those that meet every objective".to_owned(),
                None => format!(
                    "it meets every objective, at {} of the limit",
                    percent_of(advice.uses_of_limit.unwrap_or(1.0))
                ),
            };
            return format!("Take {}: {why}.", self.words(chosen));
        }
        if let Some(preferred) = advice.preferred {
            return format!(
                "Undecided: no value is shown to meet every objective. The best candidate is {}.",
                self.words(preferred)
            );
        }
        if advice.record.is_none() || advice.best() == Some(Judgement::Missed) {
            return "None of these configurations meets every objective. Compare what each one costs.".to_owned();
        }
        let why = match data.goals.iter().any(limits_false_failovers) {
            true => "This sweep cannot show that false failovers would be rare enough.",
            false => {
                "No objective limits the rate of false failovers, so the shortest one always looks best. Add one to --slo, \
                 such as \"false-failovers < 1/month\"."
            }
        };
        format!("Do not lower cluster-node-timeout yet. {why}")
    }

    /// The current configuration, if it was swept and is another one.
    fn today(&self, chosen: usize) -> Option<usize> {
        self.sweep.data.current.filter(|it| *it != chosen)
    }

    fn outages(&self, chosen: usize) -> String {
        let Some(total) = self.sweep.total(chosen) else {
            return "for an unknown time".to_owned();
        };
        let today = self.today(chosen).and_then(|today| {
            let (total, value) = (
                total_words(self.sweep.total(today)?),
                self.values(today).join(", "),
            );
            let is_missed = self.sweep.advice.judgement(today) == Some(Judgement::Missed);
            let misses = if is_missed {
                ", which misses an objective"
            } else {
                ""
            };
            Some(format!(", instead of {total} with today's {value}{misses}"))
        });
        format!(
            "for {} minutes per year{}",
            total_words(total),
            today.unwrap_or_default()
        )
    }

    fn losses(&self, chosen: usize) -> String {
        let writes = |index: usize| {
            let costs = &self.sweep.advice.costs[index];
            let sign = if costs.lost_writes_is_at_least {
                ">= "
            } else {
                ""
            };
            format!(
                "{sign}{}",
                expected(
                    costs.lost_writes,
                    costs.lost_writes_at_most.filter(|_| sign.is_empty())
                )
            )
        };
        let today = self
            .today(chosen)
            .map(|it| format!(", instead of {}", writes(it)));
        format!(
            "{} writes per year{}",
            writes(chosen),
            today.unwrap_or_default()
        )
    }

    fn change(&self, chosen: usize) -> String {
        let data = &self.sweep.data;
        let values = data.axes.iter().zip(data.values_of(chosen));
        let settings = values.filter_map(|(axis, value)| {
            let name = axis.path.strip_prefix("config.")?;
            // A drill may write a time with its unit, and a server may not.
            let value = data.configurations[chosen]
                .config
                .get(name)
                .map_or(value, String::as_str);
            Some(crate::summary::command_line(
                &["CONFIG", "SET", name, value].map(str::to_owned),
            ))
        });
        match Vec::from_iter(settings) {
            _ if data.current == Some(chosen) => {
                "Change nothing: that is today's configuration.".to_owned()
            }
            settings if settings.is_empty() => format!("Change to {}.", self.words(chosen)),
            settings => format!(
                "On every node: {}, then CONFIG REWRITE",
                settings.join(", ")
            ),
        }
    }
}
