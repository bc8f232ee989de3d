//! The slots that a server gives to anybody who claims them, whatever the epochs (`owner_not_claiming_slot`).
//!
//! No command shows them, so we follow the packets. The mark can outlast its reason: a server looks at a claim only if it
//! differs from its table, so an owner that claims the slot again does not remove the mark.

use redrill_node::{Body, Fact, Message, SlotSet};

use super::table::Table;

#[derive(Default)]
pub(super) struct Unclaimed(SlotSet);

impl Unclaimed {
    pub(super) fn read(&mut self, Message { header, body }: &Message, table: &Table) {
        if let (Body::Ping(_) | Body::Pong(_), None) = (body, header.replica_of)
            && let Some(sender) = table.nodes.get(&header.sender)
            && sender.slots != header.slots
        {
            let mut dropped = SlotSet::clone(&sender.slots);
            dropped.remove_all(&header.slots);
            self.0.remove_all(&sender.slots);
            self.0.insert_all(&dropped);
        }
    }

    /// A slot loses its mark when it gets another owner.
    pub(super) fn forget_moved(&mut self, facts: &[Fact]) {
        for fact in facts {
            if let Fact::SlotsOwned { slots, .. } = fact {
                self.0.remove_all(&slots.iter().collect());
            }
        }
    }

    pub(super) fn has_any(&self, slots: &SlotSet) -> bool {
        slots.iter().any(|slot| self.0.contains(slot))
    }
}
