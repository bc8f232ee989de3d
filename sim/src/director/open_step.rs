//! A step as the director keeps it.

use crate::scenario::{AnyAction, Step, Trigger};

/// A [`Step`] shows a later action as a `Session`. We open it once, so that no rule of the director can mistake it for one.
#[derive(Debug)]
pub(super) struct OpenStep {
    pub(super) trigger: Trigger,
    pub(super) action: AnyAction,
    pub(super) lasts_us: Option<u64>,
    pub(super) optional: bool,
}

impl From<Step> for OpenStep {
    fn from(step: Step) -> Self {
        Self {
            trigger: step.trigger,
            action: step.action.open(),
            lasts_us: step.lasts_us,
            optional: step.optional,
        }
    }
}
