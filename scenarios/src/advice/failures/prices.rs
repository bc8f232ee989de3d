//! What a change makes worse in the usual failures.

use redrill_reports::rehearsal::{Effect, Stop};
use redrill_reports::remedies::Harm;

use super::bench::{Bench, effect};
use super::drills::drill;
use crate::advice::failures::{Failure, usual};
use crate::advice::trial::Trial;
use crate::layout::Layout;
use crate::run::runner::Runner;

const SEEDS: u64 = 3;

/// A cluster, and the number of replicas for which its clients `WAIT`.
pub(crate) struct Setup {
    pub layout: Layout,
    pub(crate) waits_for: u16,
}

/// As sentences, the gravest first.
#[derive(Default)]
pub(crate) struct Price {
    /// Those in lost data.
    pub losses: Vec<String>,
    pub others: Vec<String>,
}

pub(crate) struct Prices<'a> {
    bench: Bench<'a>,
    before: Setup,
    effects: Vec<(Failure, Effect)>,
}

impl<'a> Prices<'a> {
    pub(crate) fn new(before: Setup, runner: Runner<'a>) -> Result<Self, String> {
        let bench = Bench {
            first_seed: 0,
            runner,
            is_built_in: true,
        };
        Ok(Self {
            effects: before.effects(bench)?,
            bench,
            before,
        })
    }

    pub(crate) fn of(&self, after: &Setup) -> Result<Price, String> {
        // The usual failures have their own clients, so they cannot show the price of a client's timeout.
        if after.layout.keys() == self.before.layout.keys()
            && after.waits_for == self.before.waits_for
        {
            return Ok(Price::default());
        }
        let effects = after.effects(self.bench)?;
        let worse = effects.iter().filter_map(|(failure, effect)| {
            let (_, before) = self
                .effects
                .iter()
                .find(|(old, _)| old.stands_for(failure.subject()))?;
            let clear = before.with_clear_differences_of(*effect);
            let mut worse = clear.worse_than(*before);
            if let (Stop::Ends { .. }, Stop::UntilItReturns) = (before.stop, clear.stop) {
                worse[0] = "writes then stop until it is back".to_owned();
            }
            let only_loss = Effect {
                stop: before.stop,
                ..clear
            };
            let is_mild = (
                only_loss.worse_than(*before).is_empty(),
                effect.loss.is_grave() <= before.loss.is_grave(),
                effect.stop.stays_down() <= before.stop.stays_down(),
            );
            (!worse.is_empty()).then(|| {
                (
                    is_mild,
                    format!(
                        "If {}, {}.",
                        failure.name().in_drill(),
                        worse.join(", and ")
                    ),
                )
            })
        });
        let mut worse: Vec<_> = worse.collect();
        worse.sort_by_key(|(is_mild, _)| *is_mild);
        let (others, losses): (Vec<_>, Vec<_>) = worse
            .into_iter()
            .partition(|((loses_no_more, ..), _)| *loses_no_more);
        let sentences = |all: Vec<(_, String)>| all.into_iter().map(|(_, sentence)| sentence);
        Ok(Price {
            losses: sentences(losses).collect(),
            others: sentences(others).collect(),
        })
    }
}

impl Setup {
    /// Restarts of all nodes would take most of the time.
    fn effects(&self, bench: Bench<'_>) -> Result<Vec<(Failure, Effect)>, String> {
        let mut failures = usual(&self.layout);
        failures.retain(|failure| !failure.subject().is_of_all());
        let mut scenarios = Vec::new();
        for failure in &failures {
            let mut scenario = self
                .layout
                .scenario_of("price", &drill(&self.layout, &failure.all[0]))?;
            scenario.workload.wait_for_replicas = self.waits_for;
            // Only plain clients send `WAIT`.
            for client in scenario
                .workload
                .clients
                .iter_mut()
                .filter(|_| self.waits_for > 0)
            {
                client.hedge_us = None;
                client.sticky = false;
            }
            scenarios.push(scenario);
        }
        let work: Vec<_> = scenarios.iter().map(|scenario| (scenario, SEEDS)).collect();
        let mut trials = bench.trials("", &work)?;
        if self.waits_for > 0 {
            trials.iter_mut().flatten().for_each(add_write_gap);
        }
        Ok(failures
            .into_iter()
            .zip(trials.iter().map(|trials| effect(trials)))
            .collect())
    }
}

/// A write whose `WAIT` fails has stopped for its client, although the slot is served.
fn add_write_gap(trial: &mut Trial) {
    let gap = Harm::WriteGapMs.of(&trial.summary);
    if let Some(seen) = &mut trial.seen {
        seen.stop_ms = seen.stop_ms.max(gap.value);
        seen.is_open |= gap.at_least;
    }
}
