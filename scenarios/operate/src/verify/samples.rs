//! Runs a drill on both kinds of node, and tests whether their results have the same distribution.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};

use redrill::internal::Runner;
use redrill_reports::statistics::{Count, Interval, Sample};
use redrill_sim::scenario::{Measure, Scenario};
use redrill_sim::trace::Evidence;
use redrill_sim::{RunError, WorldKind};

use super::observation::{Observation, Quantity, tolerance};
use super::{Comparison, Estimate, Row, SCHEMA_VERSION};

/// The runs of a drill so far.
pub(super) struct Samples<'a> {
    scenario: &'a Scenario,
    first_seed: u64,
    jobs: usize,
    stop: &'a AtomicBool,
    real: Vec<Observation>,
    built_in: Vec<Observation>,
    /// What the logs of the real servers show. The built-in nodes are judged by the same, so that a rule that only they
    /// can be seen to break is no difference.
    evidence: BTreeSet<Evidence>,
}

impl<'a> Samples<'a> {
    pub(super) fn new(
        scenario: &'a Scenario,
        first_seed: u64,
        jobs: usize,
        stop: &'a AtomicBool,
    ) -> Self {
        Self {
            scenario,
            first_seed,
            jobs,
            stop,
            real: Vec::new(),
            built_in: Vec::new(),
            evidence: Evidence::ALL.iter().copied().collect(),
        }
    }

    /// Runs the next seeds, until each kind of node has this many runs.
    pub(super) fn extend_to(&mut self, real: usize, built_in: usize) -> Result<(), RunError> {
        for (run, evidence) in self.run(WorldKind::Real, self.real.len(), real)? {
            self.real.push(run);
            self.evidence.retain(|kind| evidence.contains(kind));
        }
        let runs = self.run(WorldKind::Event, self.built_in.len(), built_in)?;
        self.built_in.extend(runs.into_iter().map(|it| it.0));
        Ok(())
    }

    fn run(
        &self,
        world: WorldKind,
        from: usize,
        to: usize,
    ) -> Result<Vec<(Observation, BTreeSet<Evidence>)>, RunError> {
        let runs: Vec<usize> = (from..to).collect();
        Runner::until(self.jobs, self.stop).finished("", &runs, |&index| {
            let seed = self.first_seed.wrapping_add(index as u64);
            match redrill_sim::run(self.scenario, seed, world) {
                Ok(mut run) => {
                    let evidence = &mut run.trace.header.evidence;
                    evidence.retain(|kind| self.evidence.contains(kind));
                    Ok((Observation::of(&run.trace), run.trace.header.evidence))
                }
                Err(RunError::NotFormed { trace, .. }) => {
                    Ok((Observation::not_formed(), trace.header.evidence))
                }
                Err(error) => Err(error),
            }
        })
    }

    pub(super) fn quantities(&self) -> Vec<Quantity> {
        Quantity::all(self.real.iter().chain(&self.built_in))
    }

    /// How likely such a difference is by chance; `None` if one kind of node has no value.
    pub(super) fn p_value(&self, quantity: &Quantity) -> Option<f64> {
        match quantity {
            Quantity::Event(event) => {
                Some(count(&self.real, event).p_value(count(&self.built_in, event)))
            }
            Quantity::Measure(measure) => {
                let [real, built_in] = [&self.real, &self.built_in].map(|it| sample(it, *measure));
                real.p_value(&built_in, tolerance(*measure, built_in.median()?))
            }
        }
    }

    /// `risk` is the probability that equal nodes differ in any row.
    pub(super) fn comparison(&self, risk: f64) -> Comparison {
        let quantities = self.quantities();
        let row = |quantity: &Quantity| {
            let p_value = self.p_value(quantity);
            Row {
                name: quantity.name().to_owned(),
                is_event: matches!(quantity, Quantity::Event(_)),
                unit: quantity.unit(),
                built_in: estimate(&self.built_in, quantity),
                real: estimate(&self.real, quantity),
                p_value,
                differs: p_value.is_some_and(|it| it < risk / quantities.len() as f64),
            }
        };
        let rows = quantities.iter().map(row);
        Comparison {
            schema_version: SCHEMA_VERSION,
            drill: self.scenario.name.clone(),
            engine: self.scenario.engine.name(),
            servers: self.scenario.nodes_in_words(),
            real_runs: self.real.len(),
            built_in_runs: self.built_in.len(),
            rows: Vec::from_iter(rows.filter(|it| it.real.is_some() || it.built_in.is_some())),
            interrupted: self.stop.load(Ordering::Relaxed),
        }
    }
}

fn count(runs: &[Observation], event: &str) -> Count {
    Count::among(runs.iter().map(|run| run.events.contains(event)))
}

fn sample(runs: &[Observation], measure: Measure) -> Sample {
    Sample::of(
        runs.iter()
            .filter_map(|run| run.values.get(&measure).cloned()),
    )
}

fn estimate(runs: &[Observation], quantity: &Quantity) -> Option<Estimate> {
    let (value, Interval { low, high }) = match quantity {
        Quantity::Event(_) if runs.is_empty() => return None,
        Quantity::Event(event) => {
            let count = count(runs, event);
            (count.share(), count.interval())
        }
        Quantity::Measure(measure) => {
            let sample = sample(runs, *measure);
            (sample.median()?, sample.median_interval()?)
        }
    };
    Some(Estimate { value, low, high })
}
