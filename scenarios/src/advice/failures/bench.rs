//! Runs failures, and sums up their seeds.

use redrill_reports::diagnostics::{Sentence, sentence};
use redrill_reports::lead::Spread;
use redrill_reports::rehearsal::{Effect, Loss, Stop};
use redrill_sim::scenario::Scenario;

use super::drills::drill;
use crate::advice::failures::{Failure, Fault, Subject, usual};
use crate::advice::trial::{NOTICED_MS, Seen, Trial};
use crate::drill::written::NewDrill;
use crate::layout::Layout;
use crate::run::runner::Runner;

#[derive(Clone, Copy)]
pub struct Bench<'a> {
    pub first_seed: u64,
    pub runner: Runner<'a>,
    /// Whether to leave the real servers out. The search for a plan would take many minutes with them.
    pub is_built_in: bool,
}

/// A failure with its runs.
#[derive(Clone, Debug)]
pub struct Tested {
    pub failure: Failure,
    pub drill: NewDrill,
    pub scenario: Scenario,
    pub trials: Vec<Trial>,
    pub effect: Effect,
}

impl Bench<'_> {
    /// Runs the first seeds of each scenario. All get one run first, so Ctrl-C leaves a result for each.
    pub fn trials(
        &self,
        title: &str,
        work: &[(&Scenario, u64)],
    ) -> Result<Vec<Vec<Trial>>, String> {
        let scenarios = Vec::from_iter(work.iter().map(|(scenario, _)| Scenario {
            servers: scenario.servers.clone().filter(|_| !self.is_built_in),
            ..(*scenario).clone()
        }));
        let seeds = 0..work.iter().map(|it| it.1).max().unwrap_or(0);
        let runs = Vec::from_iter(seeds.flat_map(|seed| {
            (0..work.len())
                .filter(move |it| seed < work[*it].1)
                .map(move |it| (it, self.first_seed.wrapping_add(seed)))
        }));
        let jobs = scenarios
            .iter()
            .try_fold(self.runner.jobs, |jobs, it| {
                crate::run::memory::threads(it, jobs)
            })
            .map_err(|it| it.to_string())?;
        let runner = Runner {
            jobs,
            ..self.runner
        };
        let done = runner.run(title, &runs, |&(scenario, seed)| {
            Trial::run(&scenarios[scenario], seed)
        });
        let mut all = vec![Vec::new(); work.len()];
        for ((scenario, _), trial) in runs
            .into_iter()
            .zip(done.map_err(|error| error.to_string())?)
        {
            all[scenario].extend(trial);
        }
        Ok(all)
    }

    /// The usual failures of a cluster, without those that Ctrl-C has left no run of.
    pub fn rehearse(
        &self,
        title: &str,
        layout: &Layout,
        seeds: &dyn Fn(&Subject) -> u64,
    ) -> Result<Vec<Tested>, String> {
        self.test(title, layout, usual(layout), seeds)
    }

    pub fn test(
        &self,
        title: &str,
        layout: &Layout,
        failures: Vec<Failure>,
        seeds: &dyn Fn(&Subject) -> u64,
    ) -> Result<Vec<Tested>, String> {
        let drills = Vec::from_iter(failures.iter().map(|it| drill(layout, &it.all[0])));
        let named = (1..)
            .zip(&failures)
            .map(|(number, it)| file_stem(number, it));
        let scenarios = named
            .zip(&drills)
            .map(|(name, drill)| layout.scenario_of(&name, drill))
            .collect::<Result<Vec<_>, _>>()?;
        let work = Vec::from_iter(
            scenarios
                .iter()
                .zip(failures.iter().map(|it| seeds(it.subject()))),
        );
        let trials = self.trials(title, &work)?;
        let all = failures
            .into_iter()
            .zip(drills)
            .zip(scenarios)
            .zip(trials)
            .filter(|it| !it.1.is_empty());
        Ok(all
            .map(|(((failure, drill), scenario), trials)| Tested {
                effect: effect(&trials),
                failure,
                drill,
                scenario,
                trials,
            })
            .collect())
    }
}

/// It is also the name of the drill, which has a limit.
fn file_stem(number: usize, failure: &Failure) -> String {
    format!(
        "{number}-{}",
        String::from_iter(
            crate::drill::text_file::file_name(&failure.name().in_drill())
                .chars()
                .take(45)
        )
    )
}

pub fn effect(trials: &[Trial]) -> Effect {
    let seen = || trials.iter().filter_map(|it| it.seen.as_ref());
    let is_measured = seen().filter(|it| it.obstacle.is_none()).count() == trials.len();
    let stop = match Spread::of_ms(seen().map(|it| it.stop_ms)) {
        _ if trials.iter().any(|it| it.summary.is_down()) => Stop::UntilRepaired,
        _ if seen().any(|it| it.is_open) => Stop::UntilItReturns,
        Some(stops) if is_measured => Stop::Ends {
            worst_ms: stops.worst.value,
            typical_ms: stops.typical_ms,
        },
        Some(_) | None => Stop::Unknown,
    };
    let least = if is_measured {
        Loss::Nothing
    } else {
        Loss::Unknown
    };
    Effect {
        stop,
        loss: seen().map(|it| it.loss).fold(least, Loss::max),
    }
}

impl Tested {
    /// The run that shows the result best.
    pub fn worst(&self) -> &Trial {
        let badness = |trial: &Trial| {
            let Effect { stop, loss } = effect(std::slice::from_ref(trial));
            (
                !trial.summary.violations.is_empty(),
                stop.stays_down(),
                loss.is_grave(),
                stop,
            )
        };
        let worst = self.trials.iter().reduce(|one, other| {
            if badness(other) > badness(one) {
                other
            } else {
                one
            }
        });
        worst.unwrap_or(&self.trials[0])
    }

    /// Why Kubernetes does not come to an end in some run.
    pub fn unfinished(&self) -> Option<Sentence> {
        self.quote(|seen| seen.unfinished.clone())
    }

    pub(super) fn is_unfinished(&self) -> bool {
        let mut seen = self.trials.iter().filter_map(|trial| trial.seen.as_ref());
        seen.any(|seen| seen.unfinished.is_some())
    }

    /// From the first run that has such words.
    fn quote(&self, words: fn(&Seen) -> Option<Sentence>) -> Option<Sentence> {
        let mut trials = self.trials.iter();
        trials.find_map(|trial| words(trial.seen.as_ref()?))
    }

    /// A sentence for a failure whose steps could not all be carried out.
    pub fn why_unknown(&self) -> Option<Sentence> {
        if self.effect.stop != Stop::Unknown || self.is_unfinished() {
            return None;
        }
        let obstacle = self.quote(|seen| seen.obstacle.clone())?;
        Some(sentence!("This could not be finished: {}.", obstacle))
    }

    pub fn stop_by_probe(&self) -> Option<Sentence> {
        self.quote(|seen| seen.stop_by_probe.clone())
    }

    pub fn has_stop_by_probe(&self) -> bool {
        let mut seen = self.trials.iter().filter_map(|it| it.seen.as_ref());
        let is_stall = matches!(
            self.failure.subject(),
            Subject::Node {
                fault: Fault::Stall,
                ..
            }
        );
        !is_stall && seen.any(|it| it.has_stop_by_probe)
    }

    /// The harm that only pods can have: work that stops writes or loses some although it is planned, work that does not
    /// end, and a probe that stops a node which is well.
    fn needless_harm(&self) -> i64 {
        let is_noticed = self
            .effect
            .stop
            .worst_ms()
            .is_some_and(|it| it >= NOTICED_MS);
        let of_work = 2 * i64::from(is_noticed) + i64::from(self.effect.loss != Loss::Nothing);
        of_work * i64::from(self.failure.subject().is_planned())
            + 3 * i64::from(self.is_unfinished())
            + i64::from(self.has_stop_by_probe())
    }

    pub fn weight(&self) -> i64 {
        weight(self.effect) + self.needless_harm()
    }

    /// Whether a plan should do something about it.
    pub fn is_serious(&self) -> bool {
        self.effect.is_serious() || self.needless_harm() > 0
    }

    pub fn is_serious_drain(&self) -> bool {
        *self.failure.subject() == Subject::Drain && self.is_serious()
    }

    pub fn stands_for(&self, subject: &Subject) -> bool {
        self.failure.stands_for(subject)
    }

    /// Of the results of another layout, the worst one for the same failures. The row of a replica can also stand for
    /// its host, which may have a master there. So a row about a node is compared only with those about its role.
    pub fn among<'t>(&self, others: &'t [Self]) -> Option<(usize, &'t Self)> {
        let is_of_node = self.failure.subject().node().is_some();
        let subjects = self
            .failure
            .all
            .iter()
            .map(|(_, subject)| subject)
            .filter(|subject| subject.node().is_some() == is_of_node);
        let same = others
            .iter()
            .enumerate()
            .filter(|(_, other)| subjects.clone().any(|subject| other.stands_for(subject)));
        same.max_by_key(|it| it.1.weight())
    }
}

/// How bad a result is. Lost data cannot be brought back, so a lost shard counts more than an outage.
fn weight(effect: Effect) -> i64 {
    let stop = match effect.stop {
        Stop::Ends { .. } => 0,
        Stop::Unknown => 2,
        Stop::UntilItReturns => 6,
        Stop::UntilRepaired => 7,
    };
    stop + match effect.loss {
        Loss::Nothing => 0,
        Loss::Writes { ms } => i64::from(ms > 2000.0),
        Loss::Unknown => 2,
        Loss::Unsaved { .. } => 4,
        Loss::Shard => 8,
    }
}
