//! What a supervisor has seen or done. Its stops and starts are recorded as those of any fault.

use serde::{Deserialize, Serialize};

use super::hidden_event::HiddenEvent;
use super::trace::Event;
use crate::scenario::hosts::NodeNumber;

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Supervised {
    pub node: NodeNumber,
    pub what: Happening,
    /// What follows the name of the node in a sentence, with the reason.
    pub words: String,
    /// With [`Happening::Scheduled`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
}

impl Event {
    #[doc(hidden)]
    #[must_use]
    pub const fn supervised(&self) -> Option<&Supervised> {
        let Some(HiddenEvent::Supervised(supervised)) = self.hidden() else {
            return None;
        };
        Some(supervised)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Happening {
    Ready,
    Unready,
    /// Its liveness or startup probe has failed too often, so it is stopped.
    ProbeFailed,
    /// Its pod is deleted or evicted.
    Deleted,
    /// A budget does not allow its eviction yet.
    Refused,
    /// It has not ended within the grace period.
    Killed,
    /// It has ended, and waits for its back-off.
    BacksOff,
    /// No host can take its pod, or its set does not create it yet.
    Pending,
    Scheduled,
}
