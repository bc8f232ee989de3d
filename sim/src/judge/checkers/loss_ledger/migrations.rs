//! Which masters imported which slots.

use redrill_node::{Fact, JobState, SlotChange, SlotMigration, SlotRange};
use rustc_hash::FxHashMap;

use crate::judge::checkers::ClusterModel;
use crate::log::trace::NodeNumber;

/// A master's attempt to get one slot from another master.
#[derive(Clone, Copy, Debug)]
pub(super) struct Migration {
    pub(super) source: Option<NodeNumber>,
    pub(super) target: NodeNumber,
    pub(super) method: Method,
    /// Index of the first record about it.
    pub(super) opened: usize,
    /// `None` if the target did not get the slot.
    pub(super) handover: Option<Handover>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Method {
    /// `MIGRATE`: the source deletes each key as soon as the target has it.
    KeyByKey,
    /// The source keeps all keys until the handover.
    Atomic,
    /// `SETSLOT NODE` without an import.
    Assigned,
}

/// The record with which the target got the slot.
#[derive(Clone, Copy, Debug)]
pub(super) struct Handover {
    pub(super) index: usize,
    pub(super) at_us: u64,
    /// The owner until then, in the table of the target. After a failover, it is not the source with which the import began.
    pub(super) from: Option<NodeNumber>,
}

#[derive(Default)]
pub(super) struct Migrations {
    by_slot: FxHashMap<u16, Vec<Migration>>,
}

impl Migrations {
    /// The oldest first.
    pub(super) fn of(&self, slot: u16) -> &[Migration] {
        self.by_slot.get(&slot).map_or(&[], Vec::as_slice)
    }

    pub(super) fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        node: NodeNumber,
        fact: &Fact,
        at_us: u64,
        index: usize,
    ) {
        let new = |slot, method| Migration {
            source: cluster
                .node(node)
                .and_then(|now| now.view.slots.owner(slot)),
            target: node,
            method,
            opened: index,
            handover: None,
        };
        if let Fact::SlotMigration {
            slot,
            state: SlotMigration::Importing(source),
        } = fact
        {
            // The operator may name a master that has not heard of its replacement.
            let import = Migration {
                source: cluster.number(*source),
                ..new(*slot, Method::KeyByKey)
            };
            self.open(*slot, import);
        } else if let Fact::MigrationJob {
            job,
            state: JobState::WaitingForAck,
        } = fact
        {
            for slot in each_slot(&job.slots) {
                let attempt = new(slot, Method::Atomic);
                self.by_slot.entry(slot).or_default().push(attempt);
            }
        } else if let Fact::SlotsOwned {
            owner: Some(owner),
            slots,
            why: why @ (SlotChange::SetSlot | SlotChange::Migrated),
            ..
        } = fact
            && cluster.number(*owner) == Some(node)
        {
            // Real servers show only the end of an atomic migration.
            let method = if *why == SlotChange::Migrated {
                Method::Atomic
            } else {
                Method::Assigned
            };
            for slot in each_slot(slots) {
                let now = new(slot, method);
                self.open(slot, now).handover = Some(Handover {
                    index,
                    at_us,
                    from: now.source,
                });
            }
        }
    }

    /// The unfinished migration of a slot to the same target, or else the new one.
    fn open(&mut self, slot: u16, new: Migration) -> &mut Migration {
        let known = self.by_slot.entry(slot).or_default();
        let is_unfinished = |old: &Migration| old.target == new.target && old.handover.is_none();
        let position = known.iter().rposition(is_unfinished).unwrap_or_else(|| {
            known.push(new);
            known.len() - 1
        });
        &mut known[position]
    }
}

fn each_slot(ranges: &[SlotRange]) -> impl Iterator<Item = u16> {
    ranges.iter().flat_map(|range| range.first..=range.last)
}
