//! `delete-pod`: `kubectl delete pod`. No budget holds it back.

use std::collections::BTreeSet;

use super::prelude::*;
use crate::director::CHECK_EVERY_US;
use crate::director::stage::Watcher;
use crate::director::supervisor::Successor;
use crate::log::trace::NodeNumber;

pub(super) const REVISION: Key = Key::optional("to", Type::Revision);

pub(super) struct DeletePod {
    pub(super) target: Selector,
    pub(super) is_forced: bool,
    pub(super) revision: Option<String>,
}

impl Declared for DeletePod {
    const SYNTAX: Syntax = Syntax {
        keys: &[
            Key::required("delete-pod", Type::Pods),
            Key::optional("how", Type::Word(&["force"])),
            REVISION,
        ],
        example: r#"delete-pod = "m1""#,
        lasts: Lasts::Never,
        random: &[],
    };

    fn read(values: &mut Values) -> Option<Self> {
        Some(Self {
            target: values.selector("delete-pod")?,
            is_forced: values.has("how"),
            revision: values.text("to"),
        })
    }
}

impl Fault for DeletePod {
    fn kind(&self) -> FaultKind {
        FaultKind::Run
    }

    fn begin(&self, stage: &mut Stage<'_, '_>) -> Begun {
        let nodes = stage.select_pods(&self.target)?;
        // Otherwise the event log has the step with the signals.
        if nodes.iter().all(|it| !stage.runs(*it)) {
            stage.record_instant(self, &self.target)?;
        }
        for &node in &nodes {
            if let (Some(set), Some(revision)) = (stage.set_of(node), &self.revision) {
                stage.revise(set, Some(revision));
            }
            let how = if self.is_forced { " by force" } else { "" };
            stage.delete_pod(
                node,
                Successor::Pod,
                &format!("loses its pod, which is deleted{how}"),
            );
            if self.is_forced {
                stage.force_deletion(node);
            }
        }
        Ending::watch(Deletion(nodes))
    }

    fn words(&self, wording: &Wording<'_>) -> Sentence {
        let how = if self.is_forced { " by force" } else { "" };
        sentence!("the pod of {} is deleted{how}", wording.of(&self.target))
    }

    fn effect(&self) -> Effect {
        Effect::Starts(self.target.clone())
    }
}

/// As `kubectl`, it waits until the old pods are gone.
struct Deletion(BTreeSet<NodeNumber>);

impl Watcher for Deletion {
    fn tick(&mut self, stage: &mut Stage<'_, '_>) -> bool {
        self.0.retain(|it| stage.is_terminating(*it));
        stage.tick_after(CHECK_EVERY_US);
        self.0.is_empty()
    }

    fn waits_for(&self, stage: &Stage<'_, '_>) -> Option<Sentence> {
        Some(sentence!(
            "the old pod of {} was still there when the drill ended",
            stage.name(*self.0.first()?)
        ))
    }
}
