//! The limits of `[expect]` in a sweep. They are judged as `redrill run` does, for the runs of each configuration.

use std::collections::BTreeSet;

use super::{Configuration, Judgement, Sweep, SweepData, distinct};
use crate::results::expectations::{EvaluatedExpectation, ExpectationOutcome};
use crate::results::summary::{Assessment, DrillOutcome, Issue, evaluate_runs};

impl Configuration {
    pub(super) fn unmet_limits(&self) -> Vec<EvaluatedExpectation> {
        if self.limits.is_empty() {
            return Vec::new();
        }
        let mut results = evaluate_runs(&self.limits, &self.runs);
        results.retain(|result| result.outcome != ExpectationOutcome::Met);
        results
    }

    pub(super) fn judged_by_limits(&self) -> Judgement {
        match self
            .unmet_limits()
            .iter()
            .map(|result| result.outcome)
            .max()
        {
            None | Some(ExpectationOutcome::Met) => Judgement::Met,
            Some(ExpectationOutcome::NotEnoughData) => Judgement::Inconclusive,
            Some(ExpectationOutcome::Missed) => Judgement::Missed,
        }
    }
}

impl SweepData {
    pub(super) fn has_limits(&self) -> bool {
        self.configurations
            .iter()
            .any(|configuration| !configuration.limits.is_empty())
    }
}

impl Sweep {
    /// The configurations that have missed neither a limit nor an objective.
    fn remaining(&self) -> impl Iterator<Item = &Configuration> {
        let all = self.data.configurations.iter().enumerate();
        let remaining = all.filter(|(index, configuration)| {
            !configuration.is_ruled_out()
                && self.advice.judgement(*index) != Some(Judgement::Missed)
        });
        remaining.map(|(_, configuration)| configuration)
    }

    /// Missed limits rule a configuration out. Here we ask whether one of the others proves them.
    pub(super) fn outcome_of_limits(&self) -> DrillOutcome {
        let is_met =
            |configuration: &Configuration| configuration.judged_by_limits() == Judgement::Met;
        let is_proved = !self.data.has_limits() || self.remaining().any(is_met);
        if is_proved && self.caveats().is_empty() {
            DrillOutcome::Pass
        } else {
            DrillOutcome::Inconclusive
        }
    }

    /// Why the runs do not prove the limits and objectives.
    pub(super) fn caveats(&self) -> Vec<String> {
        if !self.data.has_goals() && !self.data.has_limits() {
            return Vec::new();
        }
        let runs = self
            .remaining()
            .flat_map(|configuration| &configuration.runs);
        let caveats = distinct(runs.flat_map(|run| &run.caveats));
        let mut all: Vec<String> = caveats
            .into_iter()
            .map(|caveat| Issue::Caveat(caveat).words())
            .collect();
        let untested = self
            .remaining()
            .filter_map(|configuration| Assessment::new(&configuration.runs, &[]).untested());
        all.extend(distinct(untested));
        let simulations: BTreeSet<u32> = self
            .data
            .configurations
            .iter()
            .flat_map(|configuration| &configuration.runs)
            .filter_map(|run| run.simulation)
            .collect();
        all.extend(
            (simulations.len() > 1)
                .then(|| "Two versions of the simulation have made these runs.".to_owned()),
        );
        all
    }
}
