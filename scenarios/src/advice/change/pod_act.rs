//! What `kubectl` can change, and the step of a drill that does the same.

use redrill_sim::scenario::Scenario;
use toml::Table;

use super::step::{Action, Fact, Step};
use crate::drill::written::NewStep;

/// The node of its task says which StatefulSet is meant.
#[derive(Clone, PartialEq, Debug)]
pub enum PodAct {
    /// Changes keys of the template. With `on_delete`, no pod is replaced yet. Otherwise a rolling update follows.
    Patch {
        revision: String,
        keys: Table,
        on_delete: bool,
    },
    /// Ends the `on_delete` of a patch.
    RollAgain,
    /// The new pod has this revision.
    Replace {
        revision: String,
        /// Then it must still be in sync: otherwise it may have become a master, or have the last copy.
        is_replica: bool,
    },
    /// Deletes the pod of a host that is lost.
    Free,
    /// A budget for all pods of the cluster.
    Budget {
        max_unavailable: usize,
    },
    /// A second StatefulSet like this one, but with volumes. Its pods belong to no cluster.
    CopySet {
        name: String,
    },
    ScaleToZero {
        set: String,
    },
}

impl PodAct {
    pub fn steps(&self, node: &str) -> Vec<Step> {
        let step = Step::new(node, Action::Pod(self.clone()));
        let Self::Replace { is_replica, .. } = self else {
            return vec![step];
        };
        vec![
            step.only_if(is_replica.then_some(Fact::InSync)),
            Step::new(node, Action::None).until([Fact::PodIsReady]),
        ]
    }

    /// `None` if it changes only the keys of the cluster.
    pub fn step(&self, node: &str) -> Option<NewStep> {
        Some(match self {
            Self::Patch {
                revision,
                on_delete: false,
                ..
            } => NewStep::new("rolling-update", node).set("to", revision.as_str()),
            Self::Replace { revision, .. } => {
                NewStep::new("delete-pod", node).set("to", revision.as_str())
            }
            Self::Free => NewStep::new("delete-pod", node).set("how", "force"),
            Self::ScaleToZero { set } => {
                NewStep::new("scale-down", set.as_str()).set("replicas", 0)
            }
            Self::Patch { .. } | Self::RollAgain | Self::Budget { .. } | Self::CopySet { .. } => {
                return None;
            }
        })
    }

    /// How many pods it replaces or ends at most, one after another.
    pub fn pods(&self, scenario: &Scenario) -> u64 {
        match self {
            Self::Patch {
                on_delete: false, ..
            }
            | Self::ScaleToZero { .. } => scenario.cluster.nodes.len() as u64,
            Self::Replace { .. } | Self::Free => 1,
            Self::Patch { .. } | Self::RollAgain | Self::Budget { .. } | Self::CopySet { .. } => 0,
        }
    }
}
