//! What a run says about its nodes, as sentences that can get real names.
//!
//! The director, the checkers and the stories write text with the names of the scenario. To get the same text with the
//! real names, we repeat the run in a scenario whose nodes have those. A name changes no event, so both are about the
//! same run. That costs at most one more run for each trial that is quoted, and none if the text has no name to change.

use std::sync::OnceLock;

use redrill_reports::diagnostics::{RealNames, Sentence};
use redrill_sim::dead_ends::dead_ends;
use redrill_sim::scenario::Scenario;

use crate::advice::trial::Trial;
use crate::layout::real_names::with_real_names;

#[derive(Debug)]
pub(super) struct Repetition {
    scenario: Scenario,
    /// `None` if it has failed, or had other events after all.
    with_real_names: OnceLock<Option<Trial>>,
}

impl Repetition {
    pub(super) fn of(scenario: &Scenario) -> Self {
        Self {
            scenario: scenario.clone(),
            with_real_names: OnceLock::new(),
        }
    }
}

impl Trial {
    /// The text that `words` finds in this trial. All quotes of a trial must be for the same names.
    pub fn quote(
        &self,
        names: &RealNames,
        words: impl Fn(&Self) -> Option<String>,
    ) -> Option<Sentence> {
        let in_drill = words(self)?;
        let repeated = names.may_change(&in_drill).then(|| self.repeated(names));
        Some(match repeated.flatten().and_then(words) {
            Some(real) => Sentence::quote(in_drill, real),
            None => in_drill.into(),
        })
    }

    fn repeated(&self, names: &RealNames) -> Option<&Self> {
        let run = || {
            let scenario = with_real_names(&self.repetition.scenario, names)?;
            let repeated = Self::run(&scenario, self.summary.seed).ok()?;
            (repeated.summary.events == self.summary.events).then_some(repeated)
        };
        self.repetition.with_real_names.get_or_init(run).as_ref()
    }

    /// How the first invariant broke.
    pub fn broken(&self, names: &RealNames) -> Option<Sentence> {
        self.quote(names, |trial| {
            Some(trial.summary.violations.first()?.words.clone())
        })
    }

    pub fn obstacle(&self, names: &RealNames) -> Option<Sentence> {
        self.quote(names, |trial| trial.seen.as_ref()?.obstacle.clone())
    }

    /// Why the cluster is down while the faults last. It follows from the state, and so needs no further run.
    pub fn dead_end(&self, names: &RealNames) -> Option<Sentence> {
        let in_drill = self.aftermath()?.at_end.first()?.problem.clone();
        let real = self.seen.as_ref().and_then(|seen| {
            let mut nodes = seen.nodes.clone();
            for node in &mut nodes {
                node.name = names.of(&node.name).to_owned();
            }
            dead_ends(&seen.at_end, &nodes).into_iter().next()
        });
        Some(match real {
            Some(real) => Sentence::quote(in_drill, real.problem),
            None => in_drill.into(),
        })
    }
}

#[cfg(test)]
mod tests {
    use redrill_reports::diagnostics::naming::Identity;

    use super::*;

    #[test]
    fn what_the_director_has_written_into_the_log_gets_real_names() {
        let drill = "duration = '3s'\n[[step]]\nat = '1s'\n\
            poll = 'CLUSTER REPLICAS {id:m1}'\non = 'r1'\nuntil = 'm1 is no node here'";
        let scenario = crate::drill::parse("quoted", "quoted", drill, &[])
            .unwrap()
            .scenario;
        let called = |name: &str, pod: &str| Identity {
            name: name.to_owned(),
            pod: Some(pod.to_owned()),
            ..Identity::default()
        };
        let names = RealNames::new(&[called("m1", "[::1]:7000"), called("r1", "db")]);
        let obstacle = Trial::run(&scenario, 0).unwrap().obstacle(&names).unwrap();
        assert_eq!(
            obstacle.in_drill(),
            "CLUSTER REPLICAS {id:m1} on r1 never had m1 is no node here"
        );
        assert_eq!(
            obstacle.shown(&names),
            "CLUSTER REPLICAS {id:[::1]:7000} on db never had m1 is no node here"
        );
    }
}
