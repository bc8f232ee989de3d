//! What a change makes worse in the usual failures.

use std::sync::atomic::AtomicBool;

use redrill_reports::rehearsal::Effect;
use redrill_reports::remedies::Harm;
use redrill_reports::text::rough_time;
use tiny_sort::stable::sort_by_key;

use super::bench::{Bench, effect};
use super::drills::drill;
use super::failures::{Failure, usual};
use crate::advice::change::durations::seconds;
use crate::advice::trial::Trial;
use crate::drill::written::{NewDrill, NewStep};
use crate::layout::Layout;

const SEEDS: u64 = 3;

/// A cluster, and the number of replicas for which its clients `WAIT`.
pub(crate) struct Setup {
    pub(crate) layout: Layout,
    pub(crate) waits_for: u16,
}

pub(crate) struct Prices<'a> {
    bench: Bench<'a>,
    before: Setup,
    effects: Vec<(Failure, Effect)>,
}

impl<'a> Prices<'a> {
    pub(crate) fn new(before: Setup, jobs: usize, stop: &'a AtomicBool) -> Result<Self, String> {
        let bench = Bench {
            first_seed: 0,
            jobs,
            stop,
            progress: &|_| (),
            is_built_in: true,
        };
        Ok(Self {
            effects: before.effects(bench)?,
            bench,
            before,
        })
    }

    /// As sentences, the gravest first.
    pub(crate) fn of(&self, after: &Setup) -> Result<Vec<String>, String> {
        // The usual failures have their own clients, so they cannot show the price of a client's timeout.
        if after.layout.keys() == self.before.layout.keys()
            && after.waits_for == self.before.waits_for
        {
            return Ok(Vec::new());
        }
        let effects = after.effects(self.bench)?;
        let worse = effects.iter().filter_map(|(failure, effect)| {
            let (_, before) = self
                .effects
                .iter()
                .find(|(old, _)| old.stands_for(failure.subject()))?;
            let worse = before
                .with_clear_differences_of(*effect)
                .worse_than(*before);
            let is_mild = (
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
        sort_by_key(&mut worse, |(is_mild, _)| *is_mild);
        let sentences = worse.into_iter().map(|(_, sentence)| sentence);
        Ok(self
            .pause(&after.layout)?
            .into_iter()
            .chain(sentences)
            .collect())
    }

    /// A short pause that only the lower node-timeout does not tolerate.
    fn pause(&self, after: &Layout) -> Result<Option<String>, String> {
        let before = &self.before.layout;
        let [old_us, new_us] =
            [before, after].map(|layout| layout.scenario.config.node_timeout_us());
        for pause_us in (3..=6)
            .map(|halves| halves * new_us / 2)
            .filter(|_| new_us < old_us)
        {
            if self.replaces(after, pause_us)? && !self.replaces(before, pause_us)? {
                return Ok(Some(format!(
                    "A pause of {} can then cause a failover; `redrill tune` finds the limit.",
                    rough_time(pause_us as f64 / 1000.0)
                )));
            }
        }
        Ok(None)
    }

    fn replaces(&self, layout: &Layout, pause_us: u64) -> Result<bool, String> {
        let stall = NewStep::new("stall", "one:master")
            .at("1s")
            .set("jitter", "1s")
            .set("for", seconds(pause_us));
        let drill = NewDrill::new()
            .set("duration", seconds(pause_us + 5_000_000))
            .set("workload.clients.rate", "1/s");
        let scenario = layout.scenario_of("pause", &drill.step(stall))?;
        let trials = self.bench.trials("", &[(&scenario, SEEDS)])?.concat();
        Ok(trials
            .iter()
            .any(|trial| Harm::FailoversWithoutCrash.is_in(&trial.summary)))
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
