//! Conditions that look at the keys of a real node, right before a step that could delete them.
//!
//! A repair is tried on a cluster that we have rebuilt from a list, with the keys where we assume them. That run cannot
//! show that the assumption is wrong. A guard can: it is a test for the shell, which a block and `plan.sh` share.

use redrill_node::{Slot, SlotRange};

#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Guard {
    /// It has a key in one of these slots. A replica that never finished its copy has none.
    HasKeys(Vec<SlotRange>),
    /// The same for a master whose replica is about to start.
    HasKeysFor {
        slots: Vec<SlotRange>,
        replica: String,
    },
    /// The same for slots that it does not own yet. Hidden keys count, because they may be in these slots.
    MayHaveKeys(Vec<SlotRange>),
    /// Hidden keys count here too.
    HasNoKeys(Vec<SlotRange>),
    /// The other node has at least 90 % of its keys in these slots. Two replicas of one master differ a little.
    HasNoMoreKeys { slots: Vec<SlotRange>, than: String },
    /// No other node that answers it owns the range that begins with this slot. The slot may have no owner at all.
    ReachesNoOwner(Slot),
}

impl Guard {
    /// The node that it asks besides its own.
    pub(crate) fn other_node(&self) -> Option<&str> {
        match self {
            Self::HasNoMoreKeys { than, .. } => Some(than),
            Self::HasKeys(_)
            | Self::HasKeysFor { .. }
            | Self::MayHaveKeys(_)
            | Self::HasNoKeys(_)
            | Self::ReachesNoOwner(_) => None,
        }
    }
}
