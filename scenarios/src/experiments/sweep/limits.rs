//! Which limits of `[expect]` count in a sweep.

use std::borrow::Cow;

use redrill_reports::summary::RunSummary;
use redrill_sim::scenario::{Expectation, Scenario};

use super::plan::Sweep;
use super::search::verdict::for_one_run;

pub(super) fn has_own_limits(scenario: &Scenario) -> bool {
    scenario.expectations.iter().any(Expectation::is_of_user)
}

impl Sweep {
    /// A run measures a program by itself only for a limit, so it gets one for each objective.
    pub(super) fn with_objectives<'s>(&self, scenario: &'s Scenario) -> Cow<'s, Scenario> {
        let mut scenario = Cow::Borrowed(scenario);
        if self.has_programs() {
            let limits = self.goals.iter().filter_map(|goal| for_one_run(goal).ok());
            scenario.to_mut().expectations.extend(limits);
        }
        scenario
    }

    /// An objective is a limit of the user too, but saved runs serve any objectives, so they do not know of it.
    pub(super) fn add_caveats_of_objectives(&self, scenario: &Scenario, run: &mut RunSummary) {
        if self.goals.is_empty() {
            return;
        }
        for caveat in &scenario.caveats {
            if !scenario.allowed.caveats.contains(&caveat.kind) && !run.caveats.contains(caveat) {
                run.caveats.push(caveat.clone());
            }
        }
    }

    /// Those that a configuration must meet besides the objectives.
    pub(super) fn limits_of(&self, scenario: &Scenario) -> Vec<Expectation> {
        let mut scenario = scenario.clone();
        scenario
            .expectations
            .retain(|limit| limit.is_of_user() && !self.replaces(limit));
        let written = scenario.expectations.clone();
        let mut limits = self.with_objectives(&scenario).limits();
        // The sweep judges an objective for all clients together by its confidence interval.
        limits.retain(|limit| limit.subject.clients.is_some() || written.contains(limit));
        limits
    }

    /// As in `redrill run`, an option replaces the limits for its measure that name no client and no shard.
    fn replaces(&self, limit: &Expectation) -> bool {
        limit.subject.is_whole_run() && self.replaced.contains(&limit.measure)
    }

    /// What the user's drill expects, and a sweep does not check.
    pub(super) fn not_applied(&self, has_lost_too_much: bool) -> Vec<String> {
        let replaced = self
            .base
            .expectations
            .iter()
            .filter(|limit| limit.is_of_user() && self.replaces(limit));
        let mut all: Vec<String> = replaced.map(|limit| limit.text.clone()).collect();
        let has_step = self
            .base
            .steps
            .iter()
            .any(|step| step.expectation.is_some());
        all.extend(
            (has_step && !self.file.is_of_library()).then(|| "the expect of the steps".to_owned()),
        );
        all.extend(
            (has_lost_too_much && has_own_limits(&self.base))
                .then(|| "the default limit for the loss".to_owned()),
        );
        all
    }
}
