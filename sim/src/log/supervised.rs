//! What a supervisor has seen or done. Its stops and starts are recorded as those of any fault.

use serde::{Deserialize, Serialize};

use crate::scenario::hosts::NodeNumber;

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Supervised {
    pub node: NodeNumber,
    pub what: Happening,
    /// What follows the name of the node in a sentence, with the reason.
    pub words: String,
    /// With [`Happening::Scheduled`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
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
