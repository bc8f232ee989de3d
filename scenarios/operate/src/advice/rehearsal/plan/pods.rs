//! The part of the search that is about StatefulSets.
//!
//! Each patch replaces all pods, so we want only one. Its parts are therefore chosen first, on a cluster that simply has
//! them, and only the whole is applied.

use redrill_reports::diagnostics::sentence;

use super::{Aim, Search, gain};
use crate::advice::rules::pods::{self, Part};
use redrill::advice::change::Change;
use redrill::advice::failures::bench::Tested;
use redrill::advice::failures::{self, Subject};
use redrill::advice::rules::placement;
use redrill::advice::trial::apply::{self, Application};

impl Search<'_> {
    pub(super) fn move_to_volumes(&mut self) -> Result<(), String> {
        let sets = self.layout.scenario.deployment.stateful_sets();
        let names = Vec::from_iter(
            sets.filter(|it| !it.template.keeps_files())
                .map(|it| it.name.clone()),
        );
        // The failures get better only when the last of these sets has volumes.
        let (mut layout, mut whole) = (self.layout.clone(), Change::default());
        for name in names {
            let set = layout
                .scenario
                .deployment
                .stateful_sets()
                .find(|it| it.name == name);
            let Some(change) = set.and_then(|it| pods::move_to_volumes(&layout, it)) else {
                continue;
            };
            whole = whole.then(&change);
            match self.applied(&Application::new(&layout, &change)?) {
                Ok(applied) => layout = applied.after,
                Err(why) => {
                    self.reject(&whole, why);
                    return Ok(());
                }
            }
        }
        self.consider(Aim::Volumes, (!whole.tasks.is_empty()).then_some(whole))
    }

    pub(super) fn patch_pods(&mut self) -> Result<(), String> {
        let (mut parts, mut best) = (Vec::new(), self.results()?.to_vec());
        for part in [Part::Startup, Part::PatientLiveness, Part::Handover] {
            let has_cause = |it: &Tested| match part {
                Part::Handover => it.is_serious(),
                Part::Startup | Part::PatientLiveness | Part::Spread => it.has_stop_by_probe(),
            };
            let with = [&parts[..], &[part]].concat();
            let is_new = pods::patch(&self.layout, &[part], false).is_some();
            let Some(change) = pods::patch(&self.layout, &with, false)
                .filter(|_| is_new && best.iter().any(has_cause))
            else {
                continue;
            };
            let results = self.screen(&apply::as_if(&self.layout, &change)?)?;
            if gain(&best, &results).0 > 0 {
                (parts, best) = (with, results);
            }
        }
        let patch = self.safest_patch(&parts)?;
        self.consider(Aim::Pods, patch)?;
        self.limit_evictions()
    }

    fn limit_evictions(&mut self) -> Result<(), String> {
        if !self.results()?.iter().any(Tested::is_serious_drain) {
            return Ok(());
        }
        let mut tried = Vec::new();
        for budget in pods::budgets(&self.layout) {
            let layout = apply::as_if(&self.layout, &budget)?;
            let mut drains = failures::usual(&layout);
            drains.retain(|it| *it.subject() == Subject::Drain);
            let results = self.bench.test("trying changes", &layout, drains, &|_| 2)?;
            tried.push((results.iter().map(Tested::weight).sum::<i64>(), budget));
        }
        self.consider(
            Aim::Pods,
            tried.into_iter().min_by_key(|it| it.0).map(|it| it.1),
        )
    }

    /// A spread moves pods but no roles, so it may help only with the placement after it.
    pub(super) fn spread_pods(&mut self) -> Result<(), String> {
        let deployment = &self.layout.scenario.deployment;
        let pods_on = |host| {
            deployment
                .host_of
                .iter()
                .filter(|it| **it == Some(host))
                .count()
        };
        let counts = Vec::from_iter((0..deployment.hosts.len()).map(pods_on));
        let is_uneven = counts
            .iter()
            .max()
            .zip(counts.iter().min())
            .is_some_and(|(most, least)| most - least > 1);
        if !is_uneven || !self.results()?.iter().any(Tested::is_serious) {
            return Ok(());
        }
        let Some(spread) = self.safest_patch(&[Part::Spread])? else {
            return Ok(());
        };
        let applied = self.applied(&Application::new(&self.layout, &spread)?);
        let mut placed = applied
            .ok()
            .and_then(|it| placement::of_existing(&it.after));
        let caution = "The new roles are for the hosts that the simulation chose. Rehearse again when all pods are new, and \
                       take the roles from that plan.";
        placed
            .iter_mut()
            .for_each(|change| change.cautions.push(caution.into()));
        self.consider(
            Aim::Placement,
            Some(placed.map_or(spread.clone(), |it| spread.then(&it))),
        )
    }

    /// The short way, if its rolling update does no harm. Otherwise the long one, which says what the short one costs.
    fn safest_patch(&self, parts: &[Part]) -> Result<Option<Change>, String> {
        let [Some(plain), Some(mut gentle)] =
            [false, true].map(|it| pods::patch(&self.layout, parts, it))
        else {
            return Ok(None);
        };
        let cost = match super::apply(self.bench, &Application::new(&self.layout, &plain)?, 2) {
            Ok(applied) if applied.cost.is_slight() || plain == gentle => return Ok(Some(plain)),
            Ok(applied) => sentence!("that update {}", applied.cost.in_words()),
            Err(why) => sentence!("that update went wrong: {}", why),
        };
        let caution = sentence!(
            "Without OnDelete, the patch starts a rolling update of the old pods. In the simulation, {}. So the commands replace each pod after a failover.",
            cost
        );
        gentle.remarks.push(caution);
        Ok(Some(gentle))
    }
}
