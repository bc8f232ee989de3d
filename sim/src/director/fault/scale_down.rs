//! `scale-down`: a StatefulSet deletes its last pods, one after another if it is ordered. Nothing moves their slots, or forgets them.

use super::prelude::*;
use crate::director::CHECK_EVERY_US;
use crate::director::stage::Watcher;
use crate::director::supervisor::Successor;
use crate::log::trace::NodeNumber;
use crate::scenario::limits::NODES;

pub(super) struct ScaleDown {
    pub(super) set: String,
    pub(super) replicas: usize,
}

impl Declared for ScaleDown {
    const SYNTAX: Syntax = Syntax {
        keys: &[
            Key::required("scale-down", Type::Set),
            Key::required("replicas", Type::Count(NODES.most)),
        ],
        example: "scale-down = \"redis\"\nreplicas = 5",
        lasts: Lasts::Never,
        random: &[],
    };

    fn read(values: &mut Values) -> Option<Self> {
        Some(Self {
            set: values.text("scale-down")?,
            replicas: values.number("replicas")? as usize,
        })
    }
}

impl Fault for ScaleDown {
    fn kind(&self) -> FaultKind {
        FaultKind::Run
    }

    fn begin(&self, stage: &mut Stage<'_, '_>) -> Begun {
        let sets = stage
            .deployment()
            .stateful_sets()
            .filter(|it| it.name == self.set);
        let surplus = sets.flat_map(|it| it.nodes.iter().skip(self.replicas));
        let left = Vec::from_iter(
            surplus
                .map(|it| *it as NodeNumber)
                .filter(|it| stage.set_of(*it).is_some()),
        );
        match left.is_empty() {
            true => Err(sentence!(
                "{} has no more than {} pods",
                self.set,
                self.replicas
            )),
            false => Ending::watch(Shrinking(left)),
        }
    }

    fn words(&self, _: &Wording<'_>) -> Sentence {
        sentence!("{} is scaled down to {}", self.set, self.replicas)
    }

    fn effect(&self) -> Effect {
        Effect::Operates {
            changes_roles: true,
        }
    }
}

/// The pods that are still there, the next one last.
struct Shrinking(Vec<NodeNumber>);

impl Watcher for Shrinking {
    fn tick(&mut self, stage: &mut Stage<'_, '_>) -> bool {
        self.0.retain(|it| stage.set_of(*it).is_some());
        for &node in self.0.iter().rev() {
            if !stage.is_terminating(node) {
                stage.delete_pod(
                    node,
                    Successor::Nothing,
                    "loses its pod for good: its set is scaled down",
                );
            }
            if stage
                .set_of(node)
                .is_some_and(|it| stage.deployment().supervisors[it].is_ordered)
            {
                break;
            }
        }
        stage.tick_after(CHECK_EVERY_US);
        self.0.is_empty()
    }

    fn waits_for(&self, stage: &Stage<'_, '_>) -> Option<Sentence> {
        Some(sentence!(
            "the pod of {} was still there when the drill ended",
            stage.name(*self.0.last()?)
        ))
    }
}
