//! The part of a run that a limit is about: one client, one shard, or both.

use redrill_node::SlotRange;
use redrill_sim::trace::{ClientInfo, ClientNumber, Event};

/// The default is the whole run.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Part<'t> {
    pub(crate) client: Option<ClientNumber>,
    /// All clients of the run, if its programs are left out.
    pub(crate) without_programs: Option<&'t [ClientInfo]>,
    pub(crate) slots: Option<&'t [SlotRange]>,
}

impl Part<'_> {
    pub(crate) const fn is_whole(self) -> bool {
        self.client.is_none() && self.without_programs.is_none() && self.slots.is_none()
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
        let info = self
            .without_programs
            .and_then(|all| all.get(usize::from(client)));
        self.client.is_none_or(|own| own == client)
            && !info.is_some_and(|info| info.is_program)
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
