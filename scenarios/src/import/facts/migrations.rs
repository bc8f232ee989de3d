//! The open slots of a real cluster, each with the two masters that have its keys.
//!
//! A mark names the node that was the other side when the migration began. After a failover, its successor has the keys.

use indexmap::IndexMap;
use redrill_node::{Slot, SlotSet};

use super::imported::{Imported, NamedNode};

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct Migration<'a> {
    pub(crate) source: &'a str,
    pub(crate) target: &'a str,
    pub(crate) stage: Stage,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Stage {
    /// The source still owns the slots.
    Open,
    /// The same, and the marked target is no master any more. `target` is the master that it follows, or probably will.
    Inherited,
    /// The target owns the slots, and only a mark is left.
    Moved,
}

pub(crate) struct Handover<'a> {
    pub(crate) slot: Slot,
    pub(crate) source: &'a str,
    pub(crate) target: &'a str,
}

impl Imported<'_> {
    /// One for each slot that has an owner. If several nodes import a slot, the others are found when this one is closed.
    pub(crate) fn migrations(&self) -> IndexMap<Migration<'_>, SlotSet> {
        let mut by_slot: IndexMap<Slot, Migration<'_>> = IndexMap::new();
        // Clients use the target that the owner names, so its marks come first.
        let migrating = self.with_marks().flat_map(|named| {
            let marks = named.node.migrating.iter();
            marks.filter_map(move |(slot, target)| {
                Some((*slot, self.migration(*slot, named, self.find(*target)?)?))
            })
        });
        let importing = self.with_marks().flat_map(|named| {
            let marked = named.node.importing.iter().map(|(slot, _)| *slot);
            let slots = marked.chain(named.importing.iter());
            slots.filter_map(move |slot| {
                Some((slot, self.migration(slot, self.owner_of(slot)?, named)?))
            })
        });
        for (slot, migration) in migrating.chain(importing) {
            by_slot.entry(slot).or_insert(migration);
        }
        let mut all: IndexMap<Migration<'_>, SlotSet> = IndexMap::new();
        for (slot, migration) in by_slot {
            all.entry(migration).or_default().insert(slot);
        }
        all
    }

    /// The slots that only their source has assigned to the target. No node claims them, and the target has their keys.
    pub(crate) fn handed_over(&self) -> impl Iterator<Item = Handover<'_>> {
        let targets = self.with_marks().filter(|named| named.master.is_none());
        targets.flat_map(move |target| {
            let marks = target.node.importing.iter();
            marks.filter_map(move |(slot, source)| {
                let as_listed = self.known.view_of(*source)?.line(target.node.id)?;
                let is_given = as_listed.slots.contains(*slot) && self.owner_of(*slot).is_none();
                is_given.then_some(Handover {
                    slot: *slot,
                    source: &self.find(*source)?.name,
                    target: &target.name,
                })
            })
        })
    }

    /// A replica of Valkey shows the marks of its master, which knows better.
    fn with_marks(&self) -> impl Iterator<Item = &NamedNode> {
        self.nodes.iter().filter(|named| {
            let master = named.node.replica_of;
            !named.is_lost && master.is_none_or(|master| !self.known.has_view_of(master))
        })
    }

    fn owner_of(&self, slot: Slot) -> Option<&NamedNode> {
        let mut nodes = self.nodes.iter();
        nodes.find(|named| named.owns_slots() && named.node.slots.contains(slot))
    }

    fn migration<'n>(
        &'n self,
        slot: Slot,
        source: &'n NamedNode,
        target: &'n NamedNode,
    ) -> Option<Migration<'n>> {
        let head = |named: &'n NamedNode| named.master.as_deref().unwrap_or(&named.name);
        let owner = self.owner_of(slot)?.name.as_str();
        let source = head(source);
        let (target, stage) = if source != owner {
            (owner, Stage::Moved)
        } else if target.master.is_some() {
            (head(target), Stage::Inherited)
        } else {
            (head(target), Stage::Open)
        };
        Some(Migration {
            source,
            target,
            stage,
        })
    }
}
