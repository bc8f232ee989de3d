//! Decides which running master gets the slots that have no owner.
//!
//! A live import has counted their keys. From a list we can only guess, and the commands count before they act.

use std::collections::BTreeMap;

use redrill_node::{NodeId, SlotRange, SlotSet};
use redrill_sim::words::list;

use super::{Imported, NamedNode, unowned};
use crate::advice::change::Change;
use crate::advice::heirs::{self, Keys};
use crate::advice::layout::Layout;

pub(super) struct Assignment<'a> {
    imported: &'a Imported<'a>,
    heir: &'a NamedNode,
    slots: SlotSet,
    keys: Keys,
}

/// One for each master that gets slots.
pub(super) fn find<'a>(imported: &'a Imported<'a>) -> Vec<Assignment<'a>> {
    let mut missing = imported.unowned_slots();
    let masters = imported
        .nodes
        .iter()
        .filter(|named| named.master.is_none() && !named.is_lost);
    let masters: Vec<&NamedNode> = masters.collect();
    let is_master = |id: NodeId| {
        masters
            .iter()
            .any(|named| named.node.id == id)
            .then_some(id)
    };
    let counts = imported.known.unowned_keys.as_ref();
    let counted = counts
        .map(|counts| unowned::by_keys(&missing, counts, is_master))
        .unwrap_or_default();
    counted.values().for_each(|share| missing.remove_all(share));
    let mut guessed: BTreeMap<NodeId, SlotSet> = BTreeMap::new();
    // A master that seems dead may have the keys that no running node has.
    let may_guess = counts.is_none() || !imported.has_lost_master();
    for range in missing.ranges().into_iter().filter(|_| may_guess) {
        if let Some(master) = likely_owner(imported, &masters, range) {
            guessed
                .entry(master.node.id)
                .or_default()
                .insert_range(range);
        }
    }
    let of_rest = if counts.is_some() {
        Keys::Nowhere
    } else {
        Keys::Unknown
    };
    let shares = [(counted, Keys::OnHeir), (guessed, of_rest)].into_iter();
    let shares = shares
        .flat_map(|(shares, keys)| shares.into_iter().map(move |(id, slots)| (id, slots, keys)));
    let assignments = shares.filter_map(|(id, slots, keys)| {
        Some(Assignment {
            imported,
            heir: imported.find(id)?,
            slots,
            keys,
        })
    });
    assignments.collect()
}

/// A master with replicas and without slots has most likely lost them. Otherwise it is the smallest neighbour.
fn likely_owner<'a>(
    imported: &Imported<'_>,
    masters: &[&'a NamedNode],
    range: SlotRange,
) -> Option<&'a NamedNode> {
    masters.iter().copied().min_by_key(|master| {
        let slots = &master.node.slots;
        let beside = [range.first.wrapping_sub(1), range.last + 1];
        let is_neighbour = slots.iter().any(|slot| beside.contains(&slot));
        let has_replicas = imported
            .nodes
            .iter()
            .any(|named| named.master.as_ref() == Some(&master.name));
        let is_emptied = slots.is_empty() && has_replicas;
        (!is_emptied, !is_neighbour, slots.is_empty(), slots.len())
    })
}

impl Assignment<'_> {
    /// Completes "If ...". A dead master that the others have forgotten has no slots in their lists, but its files do.
    pub(super) fn condition(&self) -> Option<String> {
        let nodes = self.imported.nodes.iter();
        let dead = nodes.filter(|named| {
            named.is_lost && !named.is_added && (named.master.is_none() || named.lacks_shard)
        });
        let dead: Vec<&str> = dead.map(|named| named.name.as_str()).collect();
        (self.keys == Keys::Nowhere && !dead.is_empty())
            .then(|| format!("{} cannot be started", list(&dead)))
    }

    pub(super) fn change(&self, layout: &Layout) -> Change {
        let holders = self
            .imported
            .nodes
            .iter()
            .filter(|named| self.is_other_holder(named));
        let (losers, others): (Vec<&NamedNode>, Vec<&NamedNode>) =
            holders.partition(|named| self.has_keys(named));
        let [losers, others] = [losers, others].map(|nodes| {
            let names = nodes.into_iter().map(|named| named.name.as_str());
            names.collect::<Vec<_>>()
        });
        let heir = &self.heir.name;
        let mut change = heirs::assign(layout, heir, &self.slots.ranges(), self.keys, &others);
        if !losers.is_empty() {
            change.cautions.push(format!(
                "This gives up the keys in these slots on {}, where there are fewer than on {heir}. Copy them first if \
                 you need them.",
                list(&losers)
            ));
        }
        change
    }

    /// Whether its keys are no copy of those of a running master.
    fn is_other_holder(&self, named: &NamedNode) -> bool {
        let master = named.node.replica_of.and_then(|id| self.imported.find(id));
        !named.is_lost && named.name != self.heir.name && master.is_none_or(|master| master.is_lost)
    }

    fn has_keys(&self, named: &NamedNode) -> bool {
        let counts = self.imported.known.unowned_keys.as_ref();
        let own = counts.and_then(|counts| counts.get(&named.node.id));
        own.is_some_and(|own| own.keys().any(|slot| self.slots.contains(*slot)))
    }
}
