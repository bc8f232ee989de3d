//! The diagnostics of a rehearsal: its problems with the changes of the plan that help, its warnings and its questions.

use std::collections::BTreeSet;

use redrill_reports::advice::check_command;
use redrill_reports::diagnostics::{Diagnostic, NextStep, Severity, sentence};
use redrill_reports::rehearsal::limits::Judged;
use redrill_reports::rehearsal::{Effect, Rehearsal, Rehearsed};

use super::plan::{Accepted, Aim};
use super::{Options, PLAN_SCRIPT, unknowns};
use crate::advice::repair::as_it_is::AsItIs;
use crate::diagnosis::damaged_nodes::Kind;
use crate::diagnosis::harm::Harm;
use crate::diagnosis::of_failures::{self, Cause, Problem};
use crate::diagnosis::rules::{broken_invariant, cluster_down, not_measured, plan_has_price};
use redrill::advice::failures::bench::Tested;
use redrill::advice::failures::{Fault, Subject};
use redrill::advice::trial::NOTICED_MS;
use redrill::layout::Layout;

/// What a rehearsal has found, besides its [`Rehearsal`].
pub(super) struct Findings<'a> {
    pub(super) layout: &'a Layout,
    pub(super) options: &'a Options<'a>,
    /// `None` unless the cluster is down now.
    pub(super) down: Option<&'a AsItIs>,
    /// One for each failure of the rehearsal.
    pub(super) results: &'a [Tested],
    /// One for each change of its plan.
    pub(super) accepted: &'a [Accepted],
}

/// Hands out the changes of the plan. Each is spelled out once, and the command comes with the first.
struct Steps<'a> {
    findings: &'a Findings<'a>,
    given: BTreeSet<usize>,
}

impl Findings<'_> {
    pub(super) fn add_to(&self, rehearsal: &mut Rehearsal) {
        let mut steps = Steps {
            findings: self,
            given: BTreeSet::new(),
        };
        let mut found = Vec::new();
        found.extend(self.down.map(|down| self.outage(down, &mut steps)));
        let harms = self.harms(rehearsal);
        let mut problems = of_failures::find(self.layout, &harms);
        problems
            .retain(|problem| self.down.is_none() || problem.diagnostic.severity != Severity::Down);
        for problem in problems {
            found.push(self.with_steps(problem, rehearsal, &mut steps));
        }
        found.extend(broken_invariant::find(rehearsal));
        found.extend(rehearsal.limits.iter().filter_map(Judged::diagnostic));
        found.extend(plan_has_price::find(rehearsal));
        found.extend(not_measured::find(rehearsal).filter(|_| self.down.is_none()));
        found.append(&mut rehearsal.diagnostics);
        found.extend(rehearsal.questions(|fact| {
            unknowns::ask_running_nodes(self.layout, fact).filter(|_| !self.options.has_asked_nodes)
        }));
        found.sort_by_key(|diagnostic| diagnostic.severity);
        rehearsal.diagnostics = found;
        if let Some(plan) = &mut rehearsal.plan {
            plan.check_command = Some(self.check_command());
        }
    }

    fn check_command(&self) -> String {
        check_command(&self.options.folder.join(PLAN_SCRIPT))
    }

    fn harms<'r>(&'r self, rehearsal: &'r Rehearsal) -> Vec<Harm<'r>> {
        let has_untried_cases = rehearsal.is_interrupted && !self.layout.unknowns.is_empty();
        // Each failure would be blamed for the outage that is there already.
        if self.down.is_some() || has_untried_cases {
            return Vec::new();
        }
        let rows = self.results.iter().zip(&rehearsal.failures);
        rows.map(|(tested, row)| self.harm(tested, row)).collect()
    }

    fn harm<'r>(&self, tested: &'r Tested, row: &'r Rehearsed) -> Harm<'r> {
        let effect @ Effect { stop, .. } = row.least_effect();
        let mut unknowns = self.layout.unknowns.iter();
        let knows_probes = !unknowns.any(|unknown| unknown.fact.key == "supervisor.liveness.check");
        // A copy can outlast its drill.
        let is_resync = matches!(
            tested.failure.subject(),
            Subject::Node {
                fault: Fault::Resync,
                ..
            }
        );
        let may_end = stop != row.result.effect.stop;
        Harm {
            name: tested.failure.name(),
            absences: tested.failure.absences(),
            effect,
            explanation: row.result.explanation.clone(),
            stop_by_probe: tested
                .stop_by_probe()
                .filter(|_| (tested.has_stop_by_probe() || is_resync) && knows_probes),
            unfinished: tested.unfinished().filter(|_| !may_end),
            is_needless: tested.failure.subject().is_planned()
                && stop.worst_ms().is_some_and(|ms| ms >= NOTICED_MS),
        }
    }

    fn outage(&self, down: &AsItIs, steps: &mut Steps<'_>) -> Diagnostic {
        let mut outage = cluster_down::diagnostic(self.layout, down.cause());
        outage.next_steps = steps.matching(|accepted| accepted.aim == Aim::Return);
        outage
            .next_steps
            .extend(down.needs_copies().then(cluster_down::compare_copies));
        outage
    }

    fn with_steps(
        &self,
        problem: Problem<'_>,
        rehearsal: &Rehearsal,
        steps: &mut Steps<'_>,
    ) -> Diagnostic {
        let Problem {
            cause,
            mut diagnostic,
            blame,
        } = problem;
        diagnostic.next_steps = steps.matching(|accepted| {
            let helps = self.results.iter().any(|Tested { failure, .. }| {
                blame.harms().any(|harm| harm.name == failure.name())
                    && accepted.helps_with(failure)
            });
            aims(cause).contains(&accepted.aim) && (helps || accepted.is_repair())
        });
        let remains = |row: &&Rehearsed| {
            let is_in = |harms: &[&Harm<'_>]| harms.iter().any(|harm| *harm.name == row.name);
            row.with_plan.as_ref().is_some_and(|after| {
                is_in(&blame.stops) && after.effect.stop.stays_down()
                    || is_in(&blame.losses) && after.effect.loss.is_grave()
            })
        };
        let remedy = cause.weakness().remedy;
        let rest = if rehearsal.plan.is_none() {
            Some(NextStep::new(format!(
                "{remedy}. Without --no-plan, redrill looks for a safe way"
            )))
        } else if diagnostic.next_steps.is_empty() {
            Some(NextStep::new(format!(
                "{remedy}. redrill has no tried commands for this"
            )))
        } else {
            let row = rehearsal.failures.iter().find(remains);
            row.map(|row| {
                NextStep::new(sentence!(
                    "Rehearse again afterwards: the plan is not enough if {}",
                    row.name
                ))
            })
        };
        diagnostic.next_steps.extend(rest);
        diagnostic
    }
}

impl Steps<'_> {
    fn matching(&mut self, is_meant: impl Fn(&Accepted) -> bool) -> Vec<NextStep> {
        let all = self.findings.accepted.iter().enumerate();
        let meant = all.filter(|(_, accepted)| is_meant(accepted));
        meant.map(|(index, _)| self.step(index)).collect()
    }

    fn step(&mut self, index: usize) -> NextStep {
        let accepted = self.findings.accepted;
        let of_plan = Some(index + 1);
        let place = format!("{PLAN_SCRIPT}, change {} of {}", index + 1, accepted.len());
        let is_first = self.given.is_empty();
        if !self.given.insert(index) {
            return NextStep {
                of_plan,
                ..NextStep::new(format!("As above ({place})"))
            };
        }
        let advice = &accepted[index].advice;
        NextStep {
            cautions: advice.cautions.clone(),
            commands: is_first
                .then(|| self.findings.check_command())
                .into_iter()
                .collect(),
            of_plan,
            ..NextStep::new(sentence!("{} ({place})", advice.title))
        }
    }
}

/// The kinds of change that can remove a cause.
const fn aims(cause: Cause) -> &'static [Aim] {
    match cause {
        Cause::Trouble(Kind::Down) => &[Aim::Return],
        Cause::Trouble(Kind::NoLogin) => &[Aim::Login],
        Cause::Trouble(Kind::NotInSync) => &[Aim::Sync],
        Cause::Trouble(Kind::OpenSlots) => &[Aim::Slots],
        Cause::RestartChangesSetting => &[Aim::NextStart, Aim::Login],
        Cause::FilesNotKept => &[Aim::Volumes],
        Cause::FailoverDisabled => &[Aim::Elections],
        Cause::OneHost
        | Cause::NoReplica
        | Cause::ShardTogether(_)
        | Cause::MajorityTogether(_)
        | Cause::MinReplicas => &[Aim::Placement],
        Cause::NoAppendOnlyFile | Cause::NoFsync => &[Aim::Files],
        Cause::ProbeStopsNode | Cause::NoHandover => &[Aim::Pods],
        Cause::NeverEnds | Cause::Other => &[
            Aim::Elections,
            Aim::Files,
            Aim::Placement,
            Aim::Volumes,
            Aim::Pods,
        ],
        // No plan adds a shard.
        Cause::TooFewMasters => &[],
    }
}
