//! [`StepAction`], the released view of [`AnyAction`].
//!
//! A step has no hidden part. So a later action is a `Session` on no node, which no drill can write, with the action as
//! JSON in place of its commands. The step thus carries all that the director needs, wherever it is moved.

use redrill_node::SlotRange;

use crate::scenario::hosts::Port;
use crate::scenario::{
    ActionName, AnyAction, CrashKind, Latency, NodeChange, Selector, StallKind, faults,
};

macro_rules! define_view {
    (released: $($file:ident::$name:ident { $($field:ident: $type:ty),* })*; later: $($later:tt)*) => {
        /// What a step of a drill does. The fields are the keys of the action in `docs/reference/drills.md`.
        ///
        /// An action that is newer than release 0.5 is a `Session` on no node. [`Self::words`] describes it correctly.
        #[derive(Clone, PartialEq, Debug)]
        pub enum StepAction {
            $($name { $($field: $type),* },)*
        }

        impl StepAction {
            /// The action, whether it is released or not.
            #[doc(hidden)]
            #[must_use]
            pub fn open(&self) -> AnyAction {
                self.carried().unwrap_or_else(|| match self.clone() {
                    $(Self::$name { $($field),* } => AnyAction::$name { $($field),* },)*
                })
            }

            /// Whether it is work that comes to an end, and no fault that lasts. [`crate::scenario::Trigger::Then`] counts
            /// from the end of a task, and from the start of a fault. It is false for an action that is newer than release 0.5.
            #[must_use]
            pub const fn is_task(&self) -> bool {
                match self {
                    $(Self::$name { .. } => ActionName::$name.is_task(),)*
                }
            }
        }

        impl From<AnyAction> for StepAction {
            #[allow(unreachable_patterns, reason = "the list may have no later action")]
            fn from(action: AnyAction) -> Self {
                match action {
                    $(AnyAction::$name { $($field),* } => Self::$name { $($field),* },)*
                    later => Self::carrying(&later),
                }
            }
        }
    };
}
faults!(define_view);

const NO_NODE: Selector = Selector::Union(Vec::new());

impl StepAction {
    #[expect(clippy::expect_used, reason = "an action is plain data")]
    fn carrying(action: &AnyAction) -> Self {
        Self::Session {
            commands: serde_json::to_string(action).expect("an action has a form in JSON"),
            on: NO_NODE,
        }
    }

    fn carried(&self) -> Option<AnyAction> {
        let Self::Session { commands, on } = self else {
            return None;
        };
        (*on == NO_NODE).then(|| serde_json::from_str(commands).ok())?
    }

    /// The text of a real `session`.
    #[doc(hidden)]
    #[must_use]
    pub fn session(&self) -> Option<&str> {
        let Self::Session { commands, .. } = self else {
            return None;
        };
        self.carried().is_none().then_some(commands)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::WorldKind;
    use crate::scenario::samples::kill_master;
    use crate::scenario::{Scenario, Step, Trigger};

    #[test]
    fn a_carried_action_runs_like_the_released_one() {
        assert_same_run_if_carried(kill_master());
    }

    #[test]
    fn the_next_step_waits_for_a_carried_task() {
        let mut drill = kill_master();
        let crash = drill.steps[0].clone();
        let wait = Step {
            action: StepAction::Wait {},
            lasts_us: None,
            expectation: None,
            ..crash.clone()
        };
        let trigger = Trigger::Then { delay_us: 0 };
        drill.steps = vec![wait, Step { trigger, ..crash }];
        assert_same_run_if_carried(drill);
    }

    fn assert_same_run_if_carried(released: Scenario) {
        let mut carried = released.clone();
        for step in &mut carried.steps {
            step.action = StepAction::carrying(&step.action.open());
            assert_eq!(step.action.session(), None);
        }
        assert_ne!(released.steps, carried.steps);
        let [released, carried] =
            [released, carried].map(|drill| crate::run(&drill, 0, WorldKind::Event).unwrap());
        assert_eq!(released.trace_hash, carried.trace_hash);
    }
}
