//! Finds the commands that get a cluster out of a dead end: the run is repeated with them at its end.
//!
//! One repair can uncover the next problem. After a takeover, for example, the new master lacks replicas. So we go on
//! from the state that the last run has left, and keep the first proposal that makes it better.

use crate::advice::script::shell::Shell;
use redrill::Drill;
use redrill_node::{SlotRange, SlotSet};
use redrill_reports::advice::Advice;
use redrill_reports::diagnostics::sentence;
use redrill_reports::summary::RunSummary;
use redrill_sim::client::Logins;
use redrill_sim::dead_ends::{unserved, unwritable};
use redrill_sim::scenario::{Scenario, Trigger};
use redrill_sim::state::ClusterState;

use crate::advice::rules::dead_ends::Situation;
use crate::advice::rules::restore::{self, Restores};
use redrill::advice::change::{Act, Change, Work};
use redrill::advice::trial::apply::limit_us;
use redrill::advice::trial::{Seen, Trial};
use redrill::drill::written::NewDrill;
use redrill::layout::Layout;

const MOST_ROUNDS: usize = 4;

pub(crate) const NONE_FOUND: &str = "redrill found no commands that repair this";

pub(super) const WORKED: &str = "In the simulation, all slots took writes after these commands.";

/// Each try is a whole run, which takes minutes above this size.
pub(crate) const MOST_NODES: usize = 200;

/// A run that may need a repair.
#[derive(Clone, Copy)]
pub(crate) struct Patient<'a> {
    pub(crate) layout: &'a Layout,
    pub(crate) scenario: &'a Scenario,
    pub(crate) seed: u64,
    /// Whether the repair comes after all faults are undone. Otherwise the nodes that are down stay so.
    pub(crate) after_healing: bool,
}

pub(crate) struct Repair {
    pub(crate) change: Change,
    /// The run with it.
    pub(crate) trial: Trial,
}

/// Less is better, and the first field counts most.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Harm {
    unserved: usize,
    unwritable: usize,
    /// Slots that no running node has. With full coverage, only this shows that the first of two repairs has helped.
    ownerless: usize,
    problems: usize,
}

impl Patient<'_> {
    fn state<'t>(&self, seen: &'t Seen) -> &'t ClusterState {
        if self.after_healing {
            &seen.healed
        } else {
            &seen.at_end
        }
    }

    fn harm(&self, trial: &Trial) -> Option<Harm> {
        let (seen, aftermath) = (trial.seen.as_ref()?, trial.aftermath()?);
        let count = |ranges: Vec<SlotRange>| ranges.iter().map(|it| it.count()).sum();
        let problems = if self.after_healing {
            &aftermath.problems
        } else {
            &aftermath.at_end
        };
        let state = self.state(seen);
        let owned = state.running().flat_map(|it| &it.1.slots).collect();
        let mut ownerless: SlotSet = seen.nodes.iter().flat_map(|it| &it.slots).collect();
        ownerless.remove_all(&owned);
        Some(Harm {
            unserved: count(unserved(state, &seen.nodes)),
            unwritable: count(unwritable(state, &seen.nodes)),
            ownerless: count(ownerless.ranges()),
            problems: problems.len(),
        })
    }

    /// The run with a change at its end; `None` if a command of it was refused, or a wait did not end.
    pub(crate) fn try_out(&self, change: &Change, before: &Seen) -> Option<Trial> {
        let running = self.state(before).running().next()?.0;
        let (first, steps) = change.steps(self.layout.name(running.into()));
        let drill = steps
            .into_iter()
            .fold(NewDrill::new().step(first.at("0s")), NewDrill::step);
        let mut steps = self.layout.scenario_of("repair", &drill).ok()?.steps;
        steps.retain(|it| it.trigger != Trigger::Before);
        let within_us = limit_us(self.scenario, change);
        steps.first_mut()?.trigger = Trigger::Repair {
            after_healing: self.after_healing,
            within_us,
        };
        let mut scenario = self.scenario.clone();
        scenario.steps.append(&mut steps);
        let trial = Trial::run(&scenario, self.seed).ok()?;
        trial.seen.as_ref()?.obstacle.is_none().then_some(trial)
    }

    /// `sick` is the run without a repair. `None` if it needs none, or if no commands give all slots a master again.
    pub(crate) fn repair(&self, sick: &Trial) -> Option<Repair> {
        self.repair_with(sick, None)
    }

    /// With `restores`, the lost shards keep these copies.
    pub(super) fn repair_with(&self, sick: &Trial, restores: Option<&Restores>) -> Option<Repair> {
        let before = sick
            .seen
            .as_ref()
            .filter(|it| it.nodes.len() <= MOST_NODES)?;
        let shards = restores.map(|restores| restores.shards.as_slice());
        let change = restore::beginning(self.layout, shards.unwrap_or_default());
        // The layout has a master that is to be stopped as down already.
        let is_idle = change
            .acts()
            .all(|(_, act)| matches!(act, Act::Wait(_) | Act::ByHand(Work::Stop { .. })));
        let trial = if is_idle {
            sick.clone()
        } else {
            self.try_out(&change, before)?
        };
        let mut best = Repair { change, trial };
        let logins = Logins::of(self.scenario);
        for _ in 0..MOST_ROUNDS {
            let (seen, harm) = (best.trial.seen.as_ref()?, self.harm(&best.trial)?);
            let situation = Situation {
                layout: self.layout,
                state: self.state(seen),
                infos: &seen.nodes,
                passwords: logins.passwords(),
                restores,
            };
            let mut proposals = situation
                .proposals(self.after_healing)
                .into_iter()
                .take_while(|_| harm != Harm::default());
            let better = proposals.find_map(|next| {
                let change = best.change.then(&next);
                let trial = self.try_out(&change, before)?;
                let is_safe = trial.summary.violations.len() <= sick.summary.violations.len();
                (is_safe && self.harm(&trial)? < harm).then_some(Repair { change, trial })
            });
            let Some(better) = better else { break };
            best = better;
        }
        (!best.change.tasks.is_empty() && self.harm(&best.trial)?.unwritable == 0).then_some(best)
    }

    /// The commands for people.
    pub(crate) fn advice(&self, change: &Change, trial: &Trial) -> Advice {
        let mut shell = Shell::for_layout(self.layout);
        if let Some(seen) = &trial.seen {
            let running = self
                .state(seen)
                .running()
                .map(|(node, now)| (&seen.nodes[usize::from(node)], now));
            shell.have_new_id.extend(
                running
                    .filter(|it| it.0.id != it.1.id)
                    .map(|it| it.0.name.clone()),
            );
            shell.lack_address.extend(seen.moved.iter().cloned());
        }
        let has_problems = self.harm(trial).is_some_and(|it| it.problems > 0);
        let left = trial.aftermath().filter(|_| has_problems).into_iter();
        let left = left.flat_map(|aftermath| &aftermath.problems);
        let left = left.map(|left| sentence!("This remains: {}.", left.problem));
        let measures = trial.summary.measures.as_ref();
        let lost = measures.and_then(|measures| measures.lost_shards_text());
        let mut change = change.clone();
        change.cautions.extend(lost.into_iter().chain(left));
        shell.advice(&change.with_precautions(), [WORKED.into()])
    }
}

/// The repair of a run whose faults go on at its end, and the run with it. `None` if it needs none, or there is none.
pub fn repaired_at_end(drill: &Drill, seed: u64) -> Option<(Advice, RunSummary)> {
    let patient = Patient {
        layout: &drill.layout(&[]).ok()?,
        scenario: drill.scenario(),
        seed,
        after_healing: false,
    };
    let repair = patient.repair(&Trial::run(drill.scenario(), seed).ok()?)?;
    let advice = patient.advice(&repair.change, &repair.trial);
    Some((advice, repair.trial.summary))
}

/// Adds the repair to the summary of a run that has left a problem. The runs have no programs of users.
pub fn add_repair(drill: &Drill, scenario: &Scenario, summary: &mut RunSummary) {
    let seed = summary.seed;
    let Some(aftermath) = summary
        .measures
        .as_mut()
        .and_then(|it| it.aftermath.as_mut())
    else {
        return;
    };
    let after_healing = aftermath.is_down || !aftermath.problems.is_empty();
    let needs_repair = after_healing || !aftermath.at_end.is_empty();
    let Some(layout) =
        (needs_repair && !scenario.has_exam && scenario.cluster.nodes.len() <= MOST_NODES)
            .then(|| drill.layout(&[]).ok())
            .flatten()
    else {
        return;
    };
    let mut scenario = scenario.clone();
    scenario.workload.clients.retain(|it| !it.is_program);
    scenario.servers.clone_from(&layout.scenario.servers);
    let patient = Patient {
        layout: &layout,
        scenario: &scenario,
        seed,
        after_healing,
    };
    let repair = Trial::run(&scenario, seed)
        .ok()
        .and_then(|sick| patient.repair(&sick));
    aftermath.repair = repair
        .as_ref()
        .map(|repair| patient.advice(&repair.change, &repair.trial));
    if let (Some(advice), false) = (&mut aftermath.repair, after_healing) {
        advice.title = sentence!(
            "If the nodes that were down do not return: {}",
            advice.title
        );
    }
    let remedy = aftermath.repair.as_ref();
    let remedy = remedy.map_or_else(|| NONE_FOUND.to_owned(), |repair| repair.title.in_drill());
    // A repair that leaves some damage is the remedy of no single problem, unless it has ended the outage.
    let solved = match repair.as_ref().and_then(|repair| repair.trial.aftermath()) {
        // We say only once that there is no repair.
        None => 1,
        Some(left) if !after_healing && left.at_end.is_empty() => usize::MAX,
        Some(left)
            if after_healing
                && !left.is_down
                && (aftermath.is_down || left.problems.is_empty()) =>
        {
            usize::MAX
        }
        Some(_) => 0,
    };
    let problems = if after_healing {
        &mut aftermath.problems
    } else {
        &mut aftermath.at_end
    };
    let solved = problems
        .iter_mut()
        .take(solved)
        .filter(|problem| problem.remedy.is_empty());
    solved.for_each(|problem| remedy.clone_into(&mut problem.remedy));
}
