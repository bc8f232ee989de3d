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
    /// An abandoned migration has left keys on `target` too. `source` gets the slot first, and passes it on.
    Abandoned,
}

pub(crate) struct Handover<'a> {
    pub(crate) slot: Slot,
    pub(crate) source: &'a str,
    pub(crate) target: &'a str,
}

impl Migration<'_> {
    /// Whether keys must change their master.
    pub(crate) fn moves_keys(&self) -> bool {
        self.source != self.target && self.stage != Stage::Moved
    }

    /// What is left of it after these migrations of its slot. Valkey drops the mark of an importer when the slot gets another
    /// owner, so no later look would find its keys.
    fn after(self, earlier: &[Self]) -> Option<Self> {
        let Some(last) = earlier.last() else {
            return Some(self);
        };
        let is_new = earlier.iter().all(|other| other.target != self.target);
        (is_new && last.moves_keys() && self.moves_keys()).then_some(Self {
            source: last.target,
            stage: Stage::Abandoned,
            ..self
        })
    }
}

impl Imported<'_> {
    /// In the order in which they can be finished. A slot without an owner has none.
    pub(crate) fn migrations(&self) -> IndexMap<Migration<'_>, SlotSet> {
        let mut by_slot: IndexMap<Slot, Vec<Migration<'_>>> = IndexMap::new();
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
            let earlier = by_slot.entry(slot).or_default();
            earlier.extend(migration.after(earlier));
        }
        let mut all: IndexMap<Migration<'_>, SlotSet> = IndexMap::new();
        for turn in 0..by_slot.values().map(Vec::len).max().unwrap_or(0) {
            for (slot, migrations) in &by_slot {
                if let Some(migration) = migrations.get(turn) {
                    all.entry(*migration).or_default().insert(*slot);
                }
            }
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
