//! The search for a plan: repairs, persistence, a placement, other settings, patches of pods, and then further nodes.
//!
//! Each proposal is applied under load to the cluster that the earlier ones have left, and all failures run again. The
//! search uses few seeds and built-in nodes. The plan as a whole is then applied once more, with all seeds and the servers
//! of the rehearsal, and only that counts for what we promise.

mod copies;
mod goal;
mod mishaps;
mod pods;
mod risks;

use crate::advice::script::shell::Shell;
use redrill_reports::advice::Advice;
use redrill_reports::diagnostics::{Sentence, sentence};
use redrill_reports::rehearsal::limits::Limit;
use redrill_reports::rehearsal::{Emergency, Loss, Plan, Risk};

use super::folder::Folder;
use crate::advice::repair::as_it_is::{self, AsItIs, Remedy};
use crate::advice::rules::returns;
use crate::advice::script::plan::{self, Stage};
use redrill::advice::change::Change;
use redrill::advice::failures::bench::{Bench, Tested};
use redrill::advice::failures::{Failure, Subject};
use redrill::advice::rules::{next_start, placement, settings};
use redrill::advice::trial::apply::{Application, Applied};
use redrill::layout::Layout;

/// Of the failures that a change helps with, the rest is counted.
const MOST_NAMED: usize = 3;

/// What a change is for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Aim {
    /// Nodes or slots that are down come back.
    Return,
    Login,
    Sync,
    Slots,
    Elections,
    NextStart,
    Files,
    Placement,
    Volumes,
    Pods,
}

pub(super) struct Accepted {
    pub(super) aim: Aim,
    pub(super) change: Change,
    pub(super) advice: Advice,
    before: Layout,
    prepared: Layout,
    applied: Applied,
    helps: Vec<Subject>,
}

pub(super) struct Search<'a> {
    bench: Bench<'a>,
    limits: &'a [Limit],
    /// With the accepted changes.
    layout: Layout,
    /// Of that layout; `None` until somebody needs them.
    results: Option<Vec<Tested>>,
    pub(super) accepted: Vec<Accepted>,
    pub(super) rejected: Vec<Sentence>,
    /// The repairs of what is wrong now that are not in the plan, because they have another cause or do more harm.
    pub(super) otherwise: Vec<Emergency>,
}

impl<'a> Search<'a> {
    /// `results` are those of the cluster as it is.
    pub(super) fn run(
        bench: Bench<'a>,
        layout: &Layout,
        as_it_is: Option<&AsItIs>,
        results: &[Tested],
        limits: &'a [Limit],
    ) -> Result<Self, String> {
        let mut search = Self {
            bench: Bench {
                is_built_in: true,
                ..bench
            },
            layout: layout.clone(),
            limits,
            results: Some(goal::beyond(limits, results.to_vec())),
            accepted: Vec::new(),
            rejected: Vec::new(),
            otherwise: Vec::new(),
        };
        if as_it_is.is_some_and(|it| !search.repair(it)) {
            return Ok(search);
        }
        search.mend(Aim::Login, settings::masterauth(&search.layout));
        // Otherwise later changes would save the bar that an interrupted plan has left, and work around it.
        search.follow(Aim::Elections, settings::OF_ELECTIONS)?;
        search.mend(Aim::NextStart, next_start::keep_running(&search.layout));
        let placed: settings::Rule = |layout, _| placement::of_existing(layout);
        let grown: settings::Rule = |layout, _| placement::with_new_nodes(layout);
        let election = as_it_is.and_then(AsItIs::open_election);
        let [placed, grown] = [placed, grown].map(|it| election.is_none().then_some(it));
        search.rejected.extend(election.as_ref().map(|it| {
            sentence!("Another placement: its commands depend on which replica takes over for {}. Rehearse again after that.", Sentence::node(it))
        }));
        let has_pods = election.is_none() && layout.scenario.deployment.has_pods();
        // Such a probe would also stop a replica that a new placement lets copy its data.
        if has_pods && search.results()?.iter().any(Tested::has_stop_by_probe) {
            search.patch_pods()?;
        }
        // While a replica moves, the files of its master can be the only other copy of a shard. So files come first.
        let keeps_files = layout
            .scenario
            .deployment
            .stateful_sets()
            .all(|set| set.template.keeps_files());
        if keeps_files {
            search.follow(Aim::Files, settings::OF_FILES)?;
        }
        search.follow(Aim::Placement, placed)?;
        if has_pods {
            search.move_to_volumes()?;
        }
        if !keeps_files {
            search.follow(Aim::Files, settings::OF_FILES)?;
        }
        search.follow(Aim::Placement, settings::OF_MIGRATION)?;
        if has_pods {
            search.patch_pods()?;
            search.spread_pods()?;
        }
        let changes = search.accepted.len();
        search.follow(Aim::Placement, grown)?;
        // A hook needs a replica.
        if has_pods && search.accepted.len() > changes {
            search.patch_pods()?;
        }
        Ok(search)
    }

    fn follow(
        &mut self,
        aim: Aim,
        rules: impl IntoIterator<Item = settings::Rule>,
    ) -> Result<(), String> {
        for rule in rules {
            let effects = Vec::from_iter(self.results()?.iter().map(|it| it.effect));
            if effects.iter().any(|it| it.is_serious()) {
                self.consider(aim, rule(&self.layout, &effects))?;
            }
        }
        Ok(())
    }

    /// Returns whether the cluster is up then. A repair needs no failure to justify it.
    fn repair(&mut self, as_it_is: &AsItIs) -> bool {
        if as_it_is.needs_copies() {
            return false;
        }
        let mut remedies = as_it_is
            .remedies(returns::bring_back_to_assumed_shards)
            .into_iter();
        match (remedies.next(), as_it_is.settled()) {
            (Some(mut first), _) => {
                if let Some(when) = &first.when
                    && !remedies.as_slice().is_empty()
                {
                    let caution =
                        sentence!("Do this only if {}. The report has the other case.", when);
                    first.change.cautions.insert(0, caution);
                }
                self.accept(Aim::Return, first, Vec::new(), None);
            }
            (None, Ok(settled)) => self.layout = settled,
            (None, Err(why)) => {
                self.reject(&Change::new("Wait until the cluster has settled"), why);
                return false;
            }
        }
        self.otherwise.extend(remedies.map(|it| Emergency {
            when: it.when.clone().unwrap_or_default(),
            file: None,
            advice: it.advice(),
        }));
        self.mend(
            Aim::Return,
            returns::bring_back_to_assumed_shards(&self.layout),
        );
        self.mend(Aim::Login, settings::masterauth(&self.layout));
        self.mend(Aim::Sync, as_it_is::reconnect(&self.layout));
        self.mend(Aim::Slots, as_it_is::close_slots(&self.layout));
        true
    }

    fn mend(&mut self, aim: Aim, change: Option<Change>) {
        let Some(change) = change else {
            return;
        };
        match as_it_is::tried(&self.layout, change.clone(), None) {
            Ok(remedy) => self.accept(aim, remedy, Vec::new(), None),
            Err(why) => self.reject(&change, why),
        }
    }

    /// `results` are those of the cluster after it, if they are known.
    fn accept(
        &mut self,
        aim: Aim,
        remedy: Remedy,
        helps: Vec<Subject>,
        results: Option<Vec<Tested>>,
    ) {
        let change = copies::checked(&remedy.change, &self.layout);
        let mut advice = Shell::for_layout(&remedy.application.layout).advice(&change, []);
        // plan.sh has all changes.
        advice.script = None;
        let before = std::mem::replace(&mut self.layout, remedy.applied.after.clone());
        self.results = results;
        self.accepted.push(Accepted {
            aim,
            change,
            advice,
            before,
            prepared: remedy.application.layout,
            applied: remedy.applied,
            helps,
        });
    }

    fn reject(&mut self, change: &Change, why: impl Into<Sentence>) {
        let sentence = sentence!("{}: {}.", change.title, why.into().without_full_stop());
        self.rejected
            .extend((!self.rejected.contains(&sentence)).then_some(sentence));
    }

    fn screen(&self, layout: &Layout) -> Result<Vec<Tested>, String> {
        let results = self.bench.rehearse("trying changes", layout, &|_| 1)?;
        Ok(goal::beyond(self.limits, results))
    }

    fn results(&mut self) -> Result<&[Tested], String> {
        let results = self
            .results
            .take()
            .map_or_else(|| self.screen(&self.layout), Ok)?;
        Ok(self.results.insert(results))
    }

    fn applied(&self, application: &Application) -> Result<Applied, Sentence> {
        apply(self.bench, application, 2).and_then(harmless)
    }

    fn consider(&mut self, aim: Aim, change: Option<Change>) -> Result<(), String> {
        let Some(change) = change.filter(|_| !self.bench.runner.is_stopped()) else {
            return Ok(());
        };
        if change.needs_config() && !self.layout.operations.has_config() {
            self.reject(
                &change,
                "CONFIG is disabled (rename-command), and redrill knows no safe way without it",
            );
            return Ok(());
        }
        let application = Application::new(&self.layout, &change)?;
        let applied = match self.applied(&application) {
            Ok(applied) => applied,
            Err(why) => {
                self.reject(&change, why);
                return Ok(());
            }
        };
        let after = self.screen(&applied.after)?;
        let (gain, helps) = gain(self.results()?, &after);
        if gain <= 0 || helps.is_empty() {
            let why = if helps.is_empty() {
                "it helped with no failure"
            } else {
                "it did more harm than good"
            };
            self.reject(&change, why);
            return Ok(());
        }
        let remedy = Remedy {
            when: None,
            change,
            application,
            applied,
        };
        self.accept(aim, remedy, helps, Some(after));
        Ok(())
    }

    /// Applies the plan as a whole to the cluster as it is. If that fails, it loses its last change.
    pub(super) fn confirm(
        &mut self,
        bench: Bench<'_>,
        layout: &Layout,
        seeds: u64,
    ) -> Option<(Application, Applied)> {
        while !bench.runner.is_stopped() {
            let last = self.accepted.last()?.change.clone();
            let whole = self
                .accepted
                .iter()
                .fold(Change::default(), |all, it| all.then(&it.change));
            let application = Application::new(layout, &whole).map_err(Sentence::from);
            let applied = application.and_then(|application| {
                let applied = apply(bench, &application, seeds)?;
                // Only a repair may lose what a dead node has taken with it.
                let may_lose = layout.masters().into_iter().any(|it| !layout.runs(it));
                Ok((
                    application,
                    if may_lose {
                        applied
                    } else {
                        harmless(applied)?
                    },
                ))
            });
            match applied {
                Ok(applied) => return Some(applied),
                Err(why) => self.reject(&last, why),
            }
            self.accepted.pop();
        }
        None
    }

    /// The changes with their risks, and the script. `whole` is the cluster on which the plan as a whole has run, and the
    /// results are those before and after it.
    pub(super) fn written(
        &mut self,
        whole: &Layout,
        [before, after]: [&[Tested]; 2],
        folder: &mut Folder<'_>,
    ) -> Result<Plan, String> {
        let results: Vec<_> = before.iter().chain(after).collect();
        let mut risks = risks::risks(self.bench, &self.stages(), &results, folder)?;
        let is_only = self.accepted.len() == 1;
        for (accepted, risk) in self.accepted.iter_mut().zip(&mut risks) {
            risk.lasts_ms = accepted.applied.cost.took_ms;
            accepted.explain(before, risk, is_only);
        }
        Ok(Plan {
            changes: self
                .accepted
                .iter()
                .map(|accepted| accepted.advice.clone())
                .collect(),
            risks,
            script: Some(plan::write(whole, &self.stages()).map_err(|error| error.to_string())?),
            ..Plan::default()
        })
    }

    fn stages(&self) -> Vec<Stage<'_>> {
        let each = self.accepted.iter().map(|accepted| Stage {
            change: &accepted.change,
            notes: &accepted.advice.notes,
            before: &accepted.before,
            prepared: &accepted.prepared,
            after: &accepted.applied.after,
        });
        each.collect()
    }
}

fn apply(bench: Bench<'_>, application: &Application, seeds: u64) -> Result<Applied, Sentence> {
    application.result(
        &bench
            .trials("applying changes", &[(&application.scenario, seeds)])?
            .concat(),
    )
}

fn harmless(applied: Applied) -> Result<Applied, Sentence> {
    match applied.cost.loss {
        Loss::Nothing => Ok(applied),
        Loss::Unknown => Err("not all keys could be read after it".into()),
        loss @ (Loss::Writes { .. } | Loss::Unsaved { .. } | Loss::Shard) => {
            Err(sentence!("applying it lost {}", loss.words()))
        }
    }
}

/// By how much all failures together are less bad, and those that are.
fn gain(before: &[Tested], after: &[Tested]) -> (i64, Vec<Subject>) {
    let (mut gain, mut helped) = (0, Vec::new());
    for (old, named) in before
        .iter()
        .flat_map(|old| old.failure.all.iter().map(move |it| (old, it)))
    {
        let Some(new) = after.iter().find(|it| it.stands_for(&named.1)) else {
            continue;
        };
        let difference = old.weight() - new.weight();
        gain += difference;
        helped.extend((difference > 0 && old.is_serious()).then(|| named.1.clone()));
    }
    let is_new = |subject: &Subject| {
        !before
            .iter()
            .any(|old| old.failure.all.iter().any(|it| it.1.is(subject)))
    };
    let new = after.iter().filter(|it| it.is_serious()).flat_map(|new| {
        new.failure
            .all
            .iter()
            .filter(|it| is_new(&it.1))
            .map(|_| new.weight())
    });
    (gain - new.sum::<i64>(), helped)
}

impl Accepted {
    pub(super) fn helps_with(&self, failure: &Failure) -> bool {
        self.helps.iter().any(|subject| failure.stands_for(subject))
    }

    /// A repair needs no failure to justify it.
    pub(super) fn is_repair(&self) -> bool {
        self.helps.is_empty()
    }

    /// `results` are those of the cluster as it is, whose names the reader has seen. The cost of the only change is that of
    /// the plan, and is not repeated.
    fn explain(&mut self, results: &[Tested], risk: &Risk, is_only: bool) {
        let helped = results
            .iter()
            .filter(|it| it.is_serious() && self.helps_with(&it.failure));
        let names = Vec::from_iter(helped.map(|it| it.failure.name()));
        let sentence = match names.len().checked_sub(MOST_NAMED) {
            Some(more @ 2..) => sentence!(
                "It helps if {}, and in {more} more failures.",
                Sentence::join(names[..MOST_NAMED].iter().copied(), ", ")
            ),
            _ => sentence!(
                "It helps if {}.",
                Sentence::join(names.iter().copied(), ", or ")
            ),
        };
        self.advice
            .notes
            .splice(..0, (!names.is_empty()).then_some(sentence));
        let notes = &mut self.advice.notes;
        notes.extend(
            self.helps
                .is_empty()
                .then(|| "It repairs what is wrong now.".into()),
        );
        notes.extend((!is_only).then(|| self.applied.cost.sentences().into()));
        notes.push(risk.sentences());
        let cost = &self.applied.cost;
        let loss = (cost.loss != Loss::Nothing).then(|| cost.sentences().into());
        self.advice
            .cautions
            .extend(loss.into_iter().chain(risk.to_data()));
    }
}
