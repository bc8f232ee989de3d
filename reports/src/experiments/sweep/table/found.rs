//! What a sweep without objectives has found: how long writes stopped, and whether any were lost.

use redrill_sim::checkers::{Invariant, RuleResult};
use redrill_sim::scenario::Measure;

use super::{NONE, Page, varied};
use crate::experiments::sweep::{Configuration, Sweep};
use crate::results::lead::Spread;
use crate::results::measures::{Measures, Value};
use crate::text::{counted, grouped, short_time, some_of, span};

/// Seeds alone can make a smaller difference between the medians of a few runs.
const CLEARLY_LONGER: f64 = 1.25;

/// Of one configuration.
struct Found {
    /// Of the longest stop in each run. `None` if all runs were aborted.
    stops: Option<Spread>,
    runs: u64,
    failovers: usize,
    losing_runs: u64,
    /// Those that have lost no write that we know of, but could not check all.
    unchecked_runs: u64,
}

impl Found {
    fn of(configuration: &Configuration) -> Self {
        let all = configuration.runs.iter();
        let measured: Vec<&Measures> = all.filter_map(|run| run.measures.as_ref()).collect();
        let has_lost = |run: &Measures| run.lost_acked_writes > 0 || !run.lost_shards.is_empty();
        let losing = measured.iter().filter(|run| has_lost(run)).count();
        let checked = configuration.runs.iter().filter(|run| {
            let has_writes = run.invariants.get(&Invariant::D) != Some(&RuleResult::NotTested);
            let is_clean = |run: &Measures| {
                !has_lost(run) && run.why_incomplete(Measure::LostAckedWrites).is_none()
            };
            has_writes && run.measures.as_ref().is_some_and(is_clean)
        });
        Self {
            stops: Spread::of(measured.iter().map(|run| longest_stop(run))),
            runs: configuration.runs.len() as u64,
            failovers: measured.iter().map(|run| run.failovers.len()).sum(),
            losing_runs: losing as u64,
            unchecked_runs: (configuration.runs.len() - losing - checked.count()) as u64,
        }
    }

    fn all(sweep: &Sweep) -> Vec<Self> {
        sweep.data.configurations.iter().map(Self::of).collect()
    }
}

/// As clients saw it. An outage also has the time in which a master took writes that were lost later.
fn longest_stop(run: &Measures) -> Value {
    let gaps = Spread::of(run.values(Measure::WriteGap));
    let longest = gaps.or_else(|| Spread::of(run.values(Measure::CoverageGap)));
    longest.map_or(Value::exact(0.0), |stops| stops.worst)
}

/// Without a full stop, because it is also the title of the page.
pub(super) fn outages(sweep: &Sweep) -> String {
    let all: Vec<Spread> = Found::all(sweep)
        .iter()
        .filter_map(|found| found.stops)
        .collect();
    let is_open = all.iter().any(|stops| stops.worst.at_least);
    let worst_ms = all
        .iter()
        .map(|stops| stops.worst.value)
        .fold(0.0, f64::max);
    let Some(typical) = Spread::of_ms(all.iter().map(|stops| stops.typical_ms)) else {
        return "No run could be measured".to_owned();
    };
    let more = if is_open { " or more" } else { "" };
    let [shortest, longest] = [typical.least_ms, typical.worst.value].map(stop);
    let axes = varied(sweep).join(" and ");
    if worst_ms == 0.0 && is_open {
        "These runs do not show whether writes stopped".to_owned()
    } else if worst_ms == 0.0 {
        "Writes stopped in no run".to_owned()
    } else if typical.worst.value == 0.0 {
        format!(
            "The worst run had a write outage of {}{more}",
            stop(worst_ms)
        )
    } else if shortest == longest {
        format!("In a typical run, the longest write outage was {longest}{more}")
    } else {
        let range = span(&shortest, " to ", &longest);
        let cause = if typical.worst.value > CLEARLY_LONGER * typical.least_ms {
            format!(", depending on {axes}")
        } else {
            String::new()
        };
        format!("In a typical run, the longest write outage was {range}{more}{cause}")
    }
}

/// Lost writes come before any outage.
pub(super) fn title(sweep: &Sweep) -> String {
    if Found::all(sweep).iter().any(|found| found.losing_runs > 0) {
        format!("{} {}", losses(sweep), outages(sweep))
    } else {
        outages(sweep)
    }
}

pub(super) fn losses(sweep: &Sweep) -> String {
    let all = Found::all(sweep);
    let sum = |of: fn(&Found) -> u64| all.iter().map(of).sum::<u64>();
    let runs = sum(|found| found.runs);
    match (
        sum(|found| found.losing_runs),
        sum(|found| found.unchecked_runs),
    ) {
        (0, 0) => format!("None of the {} lost a write.", counted(runs, "run")),
        (0, unchecked) => format!(
            "Whether writes were lost is unknown for {}.",
            some_of(unchecked, runs, "run")
        ),
        (losing, _) => format!("Writes were lost in {}.", some_of(losing, runs, "run")),
    }
}

impl Page<'_> {
    pub(super) fn found(&mut self) {
        let all = Found::all(self.sweep);
        self.rows(
            &["typical outage", "worst", "failovers", "runs with a loss"],
            |index| {
                let found = &all[index];
                let [typical, worst] = found.stops.map_or([NONE; 2].map(str::to_owned), |stops| {
                    [stops.typical_ms, stops.worst.value].map(|value| {
                        Value {
                            value,
                            ..stops.worst
                        }
                        .marked(">= ", stop(value))
                    })
                });
                let losing = Value {
                    value: found.losing_runs as f64,
                    at_least: found.unchecked_runs > 0,
                };
                let share = format!("{} of {}", grouped(found.losing_runs), grouped(found.runs));
                vec![
                    typical,
                    worst,
                    grouped(found.failovers as u64),
                    losing.marked(">= ", share),
                ]
            },
        );
    }
}

fn stop(ms: f64) -> String {
    if ms > 0.0 {
        short_time(ms)
    } else {
        "0 s".to_owned()
    }
}
