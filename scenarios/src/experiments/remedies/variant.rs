//! A drill with one change, and how its runs compare with those of the drill as it is.

use redrill_reports::remedies::{Harm, Reduction};
use redrill_reports::summary::RunSummary;

use super::hits::Hits;
use super::proposals::Proposal;
use super::runs::NoAnswer;
use crate::advice::change::durations::seconds;
use crate::advice::failures::prices::Setup;
use crate::builder::Drill;

/// In the order of their seeds.
#[derive(Default)]
pub(super) struct Runs {
    pub(super) summaries: Vec<RunSummary>,
    pub(super) hits: Vec<Hits>,
}

impl Runs {
    pub(super) fn has_exit(&self) -> bool {
        self.hits.iter().any(|hits| hits.has_exit)
    }

    /// A cluster that never takes a write loses none.
    fn starts_down(&self) -> bool {
        let mut outages = self
            .summaries
            .iter()
            .flat_map(|run| &run.measures)
            .flat_map(|run| &run.outages);
        outages.any(|outage| outage.from_ms <= 0.0 && outage.step.is_none())
    }
}

pub(super) struct Variant {
    pub(super) proposal: Proposal,
    pub(super) drill: Drill,
    pub(super) runs: Runs,
    /// The harms that it has reduced whenever they occurred.
    hopes: Vec<Harm>,
}

pub(super) fn setup(drill: &Drill) -> Result<Setup, NoAnswer> {
    // How real nodes are administered does not restrict what a drill can try.
    let layout = drill
        .layout(&[])
        .and_then(|layout| layout.with_keys(|keys| drop(keys.remove("operations"))))
        .map_err(NoAnswer::Costs)?;
    Ok(Setup {
        layout,
        waits_for: drill.scenario().workload.wait_for_replicas,
    })
}

impl Variant {
    /// `None` if the change does not fit the drill.
    pub(super) fn new(before: &Drill, mut proposal: Proposal) -> Option<Self> {
        let mut drill = before.with_changes(&proposal.set).ok()?;
        // The default depends on the node-timeout, and a shorter drill would have less harm.
        let duration_us = before.scenario().duration_us;
        if drill.scenario().duration_us != duration_us {
            proposal
                .set
                .push(format!("duration={}", seconds(duration_us)));
            drill = before.with_changes(&proposal.set).ok()?;
        }
        Some(Self {
            proposal,
            drill,
            runs: Runs::default(),
            hopes: Vec::new(),
        })
    }

    /// Seeds without a harm say nothing against a change that has reduced it.
    pub(super) fn may_help(&mut self, before: &Runs) -> bool {
        self.hopes
            .retain(|harm| !before.summaries.iter().any(|run| harm.is_in(run)));
        let reduced: Vec<Harm> = self.reductions(before).map(|(harm, _)| harm).collect();
        self.hopes.extend(reduced);
        self.has_hopes() && self.is_sound(before)
    }

    pub(super) fn has_hopes(&self) -> bool {
        !self.hopes.is_empty()
    }

    pub(super) fn makes_a_difference(&self, before: &Runs) -> bool {
        let mut pairs = before.summaries.iter().zip(&self.runs.summaries);
        self.is_sound(before)
            && pairs.any(|(old, new)| Harm::ALL.iter().any(|harm| harm.differs(old, new)))
    }

    /// Whether it meets the same faults, and breaks nothing that worked.
    fn is_sound(&self, before: &Runs) -> bool {
        let broken = |runs: &Runs| {
            runs.summaries
                .iter()
                .filter(|run| run.error.is_some() || !run.violations.is_empty())
                .count()
        };
        broken(&self.runs) <= broken(before)
            && (before.starts_down() || !self.runs.starts_down())
            && self
                .runs
                .hits
                .iter()
                .zip(&before.hits)
                .all(|(new, old)| new.include(old))
    }

    fn reductions(&self, before: &Runs) -> impl Iterator<Item = (Harm, Reduction)> {
        let [before, after] = [&before.summaries, &self.runs.summaries];
        self.proposal.reductions(before, after).into_iter()
    }

    pub(super) fn certain_reductions(&self, before: &Runs) -> Vec<Harm> {
        self.reductions(before)
            .filter(|(_, reduction)| reduction.is_certain)
            .map(|(harm, _)| harm)
            .collect()
    }

    pub(super) fn increases(&self, before: &Runs) -> impl Iterator<Item = (Harm, f64)> {
        Harm::ALL.into_iter().filter_map(|harm| {
            Some((
                harm,
                harm.increase(&before.summaries, &self.runs.summaries)?,
            ))
        })
    }

    /// The user has asked for a remedy, so a price counts half.
    pub(super) fn score(&self, before: &Runs) -> f64 {
        let gains = self
            .reductions(before)
            .map(|(harm, reduction)| harm.weight() * reduction.share);
        let prices = self
            .increases(before)
            .map(|(harm, share)| harm.weight() * share);
        gains.sum::<f64>() - prices.sum::<f64>() / 2.0
    }
}
