//! The part of a run that a limit is about: one client, one shard, or both.

use redrill_node::SlotRange;
use redrill_sim::trace::{ClientNumber, Event};

/// The default is the whole run.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Part<'t> {
    pub(crate) client: Option<ClientNumber>,
    pub(crate) slots: Option<&'t [SlotRange]>,
}

impl Part<'_> {
    pub(crate) const fn is_whole(self) -> bool {
        self.client.is_none() && self.slots.is_none()
    }

    /// False only for what other clients have done, and for commands to other slots.
    pub(crate) fn includes(self, event: &Event) -> bool {
        if let Event::Operation(operation) = event {
            self.has(operation.client, Some(operation.slot))
        } else if let Event::Attempt(attempt) = event {
            self.has(attempt.client, attempt.slot)
        } else {
            true
        }
    }

    pub(crate) fn has(self, client: ClientNumber, slot: Option<u16>) -> bool {
        self.client.is_none_or(|own| own == client)
            && slot.is_none_or(|slot| {
                self.has_any_of(&[SlotRange {
                    first: slot,
                    last: slot,
                }])
            })
    }

    pub(crate) fn has_any_of(self, slots: &[SlotRange]) -> bool {
        let overlaps = |own: &SlotRange| slots.iter().any(|range| own.overlaps(*range));
        self.slots.is_none_or(|own| own.iter().any(overlaps))
    }
}
