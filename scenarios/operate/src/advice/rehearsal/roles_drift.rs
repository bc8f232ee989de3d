//! ## roles-drift
//!
//! The cluster survives a failure, but does not move its masters back afterwards. With the new roles, one host or zone has
//! too many masters, or a whole shard. Rehearse after each failover or drain, or
//! [every night](../guides/rehearsals.md#every-night).

use std::path::Path;

use redrill_reports::advice::Advice;
use redrill_reports::diagnostics::{Diagnostic, NextStep, Sentence, Severity, codes, sentence};
use redrill_reports::rehearsal::Afterwards;
use rustc_hash::FxHashMap;

use crate::advice::repair::as_it_is;
use redrill::advice::failures::bench::{Bench, Tested};
use redrill::advice::failures::{Failure, Subject};
use redrill::advice::rules::placement;
use redrill::advice::trial::apply::take_roles;
use redrill::layout::{Layout, Place};

/// Each takes a few runs, and more of them would say the same. Updates and drains are always tried.
const MOST_RISKS: usize = 3;

/// A place whose loss the cluster survived before a failure, and no longer does.
pub(super) struct Risk<'a> {
    pub(super) after: &'a Failure,
    /// Such as `host a fails`.
    next: Sentence,
    why: Sentence,
    nodes: Vec<String>,
    /// `None` if we found no way to safe roles.
    pub(super) restore: Option<Advice>,
}

/// Those of updates and drains come first, because these are sure to happen.
pub(super) fn risks<'a>(bench: Bench<'_>, layout: &Layout, results: &'a [Tested]) -> Vec<Risk<'a>> {
    let bench = Bench {
        is_built_in: true,
        ..bench
    };
    let weakened = |is_of_all: bool| {
        let meant = results
            .iter()
            .filter(move |tested| tested.failure.subject().is_of_all() == is_of_all);
        meant.filter_map(|tested| Weakened::by(tested, layout, results))
    };
    weakened(true)
        .chain(weakened(false).take(MOST_RISKS))
        .take_while(|_| !bench.runner.is_stopped())
        .filter_map(|weakened| weakened.tried(bench, layout))
        .collect()
}

/// The cluster after a failure, with a place whose loss our rule expects to stop it now.
struct Weakened<'a> {
    after: &'a Failure,
    layout: Layout,
    place: Place,
}

impl<'a> Weakened<'a> {
    fn by(tested: &'a Tested, before: &Layout, results: &[Tested]) -> Option<Self> {
        if tested.failure.subject() == &Subject::RollingRestart || tested.effect.stop.stays_down() {
            return None;
        }
        let seen = tested.trials[0].seen.as_ref()?;
        let layout = before
            .with_nodes(|nodes| take_roles(nodes, &seen.healed, &seen.nodes))
            .and_then(|layout| layout.with_hosts(&seen.hosts))
            .ok()?;
        let was_survived = |place: &Place| {
            let subject = Subject::Place(place.clone());
            results
                .iter()
                .any(|other| other.stands_for(&subject) && !other.effect.stop.stays_down())
        };
        let mut weak = placement::weak_places(&layout).into_iter();
        let place = weak.find(|place| place.nodes.len() > 1 && was_survived(place))?;
        Some(Self {
            after: &tested.failure,
            layout,
            place,
        })
    }

    fn tried(self, bench: Bench<'_>, before: &Layout) -> Option<Risk<'a>> {
        let Self {
            after,
            layout,
            place,
        } = self;
        let next = sentence!("{} {} fails", place.kind, place.name);
        let nodes = place
            .nodes
            .iter()
            .map(|node| layout.name(*node).to_owned())
            .collect();
        let all = vec![(next.clone(), Subject::Place(place))];
        let tested = bench.test(
            "trying what remains",
            &layout,
            vec![Failure { all }],
            &|_| 1,
        );
        let tested = tested
            .ok()?
            .pop()
            .filter(|tested| tested.effect.stop.stays_down())?;
        let why = tested.trials[0].dead_end()?;
        // If pods have moved, their old roles may be no better.
        let change = if hosts(&layout) == hosts(before) {
            placement::back_to(&layout, before)
        } else {
            placement::of_existing(&layout)
        };
        let remedy = change.and_then(|change| as_it_is::tried(&layout, change, None).ok());
        Some(Risk {
            after,
            next,
            why,
            nodes,
            restore: remedy.map(|remedy| remedy.advice()),
        })
    }
}

fn hosts(layout: &Layout) -> FxHashMap<String, Option<Sentence>> {
    layout
        .placed()
        .into_iter()
        .map(|node| (node.name, node.host))
        .collect()
}

impl Risk<'_> {
    /// `condition` is empty, or says that the plan is applied.
    pub(super) fn of_row(&self, condition: &str) -> Afterwards {
        Afterwards {
            risk: format!(
                "{condition}the cluster stops if {} next: {}",
                self.next.in_drill(),
                self.why.in_drill()
            ),
            restore: self
                .restore
                .iter()
                .flat_map(|advice| advice.commands.clone())
                .collect(),
        }
    }

    pub(super) fn diagnostic(
        &self,
        severity: Severity,
        condition: &str,
        script: Option<&Path>,
    ) -> Diagnostic {
        let is_back = if self.after.subject().is_of_all() {
            ""
        } else {
            " and is back"
        };
        let title = sentence!(
            "After {}{is_back}, {condition}the cluster stops if {} next",
            self.after.name(),
            self.next
        );
        let mut diagnostic = Diagnostic::new(severity, codes::ROLES_DRIFT, title)
            .nodes(&self.nodes)
            .details([sentence!("Then {}.", self.why)]);
        let mut step =
            NextStep::new("Rehearse again after each failover: masters do not move back");
        if let Some((advice, script)) = self.restore.as_ref().zip(script) {
            step.details.push(sentence!(
                "For the roles of the simulated run, {} does this: {}.",
                script.display(),
                advice.title
            ));
        }
        diagnostic.next_steps.push(step);
        diagnostic
    }
}
