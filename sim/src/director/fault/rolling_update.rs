//! `rolling-update`: a StatefulSet replaces one pod after another, from the highest number down. It goes on as soon as all
//! its pods are ready, and knows nothing of masters. Several sets do that at the same time.

use std::collections::BTreeSet;

use super::delete_pod::REVISION;
use super::prelude::*;
use crate::director::CHECK_EVERY_US;
use crate::director::stage::Watcher;
use crate::director::supervisor::Successor;
use crate::log::trace::NodeNumber;

pub(super) struct RollingUpdate {
    /// The sets of these nodes.
    pub(super) target: Selector,
    pub(super) revision: Option<String>,
}

impl Declared for RollingUpdate {
    const SYNTAX: Syntax = Syntax {
        keys: &[Key::required("rolling-update", Type::Pods), REVISION],
        example: r#"rolling-update = "all""#,
        lasts: Lasts::Never,
        random: &[],
    };

    fn read(values: &mut Values) -> Option<Self> {
        Some(Self {
            target: values.selector("rolling-update")?,
            revision: values.text("to"),
        })
    }
}

impl Fault for RollingUpdate {
    fn kind(&self) -> FaultKind {
        FaultKind::Run
    }

    fn begin(&self, stage: &mut Stage<'_, '_>) -> Begun {
        let pods = stage.select_pods(&self.target)?.into_iter();
        let mut sets = BTreeSet::from_iter(pods.filter_map(|it| stage.set_of(it)));
        sets.iter()
            .for_each(|set| stage.revise(*set, self.revision.as_deref()));
        sets.retain(|it| !stage.deployment().supervisors[*it].is_on_delete);
        match sets.is_empty() {
            true => Err("with `update = \"on-delete\"`, only `delete-pod` replaces a pod".into()),
            false => Ending::watch(Rollout(sets)),
        }
    }

    fn words(&self, wording: &Wording<'_>) -> Sentence {
        let to = self
            .revision
            .as_ref()
            .map_or(String::new(), |it| format!(" to the revision {it}"));
        sentence!(
            "a rolling update{to} replaces the pods of {}",
            wording.of(&self.target)
        )
    }

    fn effect(&self) -> Effect {
        Effect::Starts(self.target.clone())
    }
}

/// The sets that are not done.
struct Rollout(BTreeSet<usize>);

/// The pods of a set that exist, from the highest number down, and whether each is to be updated.
fn pods(stage: &Stage<'_, '_>, set: usize) -> Vec<(NodeNumber, bool)> {
    let supervisor = &stage.deployment().supervisors[set];
    let all = supervisor.nodes.iter().enumerate().rev();
    let all = all.map(|(number, node)| (*node as NodeNumber, number >= supervisor.partition));
    all.filter(|it| stage.set_of(it.0).is_some()).collect()
}

/// A set that starts its pods in parallel looks only at those that it has updated.
fn unavailable(stage: &Stage<'_, '_>, set: usize) -> Option<NodeNumber> {
    let is_ordered = stage.deployment().supervisors[set].is_ordered;
    let nodes = pods(stage, set).into_iter().map(|it| it.0);
    let mut watched =
        nodes.filter(|it| is_ordered || stage.is_up_to_date(*it) || stage.is_terminating(*it));
    watched.find(|it| !stage.is_available(*it))
}

impl Watcher for Rollout {
    fn tick(&mut self, stage: &mut Stage<'_, '_>) -> bool {
        self.0.retain(|&set| {
            if unavailable(stage, set).is_some() {
                return true;
            }
            let old = pods(stage, set)
                .into_iter()
                .find(|it| it.1 && !stage.is_up_to_date(it.0));
            old.map(|it| {
                stage.delete_pod(it.0, Successor::Pod, "loses its pod in a rolling update")
            })
            .is_some()
        });
        stage.tick_after(CHECK_EVERY_US);
        self.0.is_empty()
    }

    fn waits_for(&self, stage: &Stage<'_, '_>) -> Option<Sentence> {
        let node = stage.name(self.0.iter().find_map(|set| unavailable(stage, *set))?);
        Some(sentence!(
            "the rolling update still waited for {} to be ready when the drill ended",
            node
        ))
    }
}
