//! Decides which running master gets the slots that have no owner.
//!
//! A live import has counted their keys. From a list we can only guess, and the commands count before they act.

use redrill_node::{NodeId, SlotRange, SlotSet};
use redrill_reports::diagnostics::{NextStep, Sentence, sentence};

use super::promotions::{self, Keys};
use super::returned_slots::Return;
use crate::import::facts::imported::{Imported, NamedNode};
use crate::import::facts::unowned_slots;
use redrill::advice::change::Change;
use redrill::layout::Layout;

pub(crate) struct Assignment<'a> {
    imported: &'a Imported<'a>,
    heir: &'a NamedNode,
    slots: SlotSet,
    keys: Keys,
}

/// One for each master that gets slots, and for each reason.
pub(crate) fn find<'a>(imported: &'a Imported<'a>) -> Vec<Assignment<'a>> {
    let mut missing = imported.unowned_slots();
    missing.remove_all(
        &imported
            .handed_over()
            .map(|handover| handover.slot)
            .collect(),
    );
    let masters = running_masters(imported);
    let mut assignments = Vec::new();
    let mut assign = |heir, slots: SlotSet, keys, missing: &mut SlotSet| {
        missing.remove_all(&slots);
        assignments.extend((!slots.is_empty()).then_some(Assignment {
            imported,
            heir,
            slots,
            keys,
        }));
    };
    for master in masters.iter().copied() {
        assign(
            master,
            still_listed(imported, master, &missing),
            Keys::AsListed,
            &mut missing,
        );
    }
    let counts = imported.known.unowned_keys.as_ref();
    let is_master = |id: NodeId| {
        masters
            .iter()
            .any(|named| named.node.id == id)
            .then_some(id)
    };
    let mut counted = counts
        .map(|counts| unowned_slots::by_keys(&missing, counts, is_master))
        .unwrap_or_default();
    for master in masters.iter().copied() {
        assign(
            master,
            counted.remove(&master.node.id).unwrap_or_default(),
            Keys::OnHeir,
            &mut missing,
        );
    }
    // A master that seems dead may have the keys that no running node shows.
    let of_rest = match counts {
        None => Keys::Unknown,
        Some(counts) if counts.hiding.is_empty() && !imported.has_lost_master() => Keys::Nowhere,
        Some(_) => return assignments,
    };
    let ranges = missing.ranges();
    for master in masters.iter().copied() {
        let is_likely = |range: &&SlotRange| {
            likely_owner(imported, &masters, **range).is_some_and(|owner| owner.name == master.name)
        };
        assign(
            master,
            ranges.iter().filter(is_likely).collect(),
            of_rest,
            &mut missing,
        );
    }
    assignments
}

/// If no running node has a key in slots without an owner, the cluster may have forgotten their whole shard.
pub(crate) fn if_forgotten(imported: &Imported<'_>) -> Option<NextStep> {
    let mut assignments = find(imported).into_iter();
    assignments.find(|assignment| assignment.keys == Keys::Nowhere)?;
    Some(NextStep {
        when: Some("a stopped master that the cluster has forgotten had these slots".into()),
        ..NextStep::new(
            "Skip the next step. Copy the files of the stopped nodes of its shard to a safe place, start that master with the \
             appendonly that the other nodes run with, and give `redrill incident` its address too",
        )
    })
}

/// Why redrill cannot say who gets the slots, if several masters hide keys.
pub(crate) fn obstacle(imported: &Imported<'_>) -> Option<Sentence> {
    let counts = imported.known.unowned_keys.as_ref()?;
    let mut hiding = running_masters(imported);
    hiding.retain(|named| counts.hiding.contains(&named.node.id));
    let names: Vec<&str> = hiding.iter().map(|named| named.name.as_str()).collect();
    (names.len() > 1).then(|| {
        sentence!("{} have keys in slots that they do not own, and do not show in which. Find the slots that each had in an \
             older list, and give them back with CLUSTER ADDSLOTS. Do not guess, and restart none of these nodes: a node \
             that starts deletes its keys in the slots of others", Sentence::nodes(&names))
    })
}

fn running_masters<'a>(imported: &'a Imported<'a>) -> Vec<&'a NamedNode> {
    let nodes = imported.nodes.iter();
    nodes
        .filter(|named| named.master.is_none() && !named.is_lost)
        .collect()
}

/// The `missing` slots that some list has for this master. They stay there if only the master has deleted them.
fn still_listed(imported: &Imported<'_>, master: &NamedNode, missing: &SlotSet) -> SlotSet {
    let mut listed = SlotSet::new();
    let lines = imported.known.views.iter().flat_map(|view| &view.nodes);
    for line in lines.filter(|line| line.id == master.node.id) {
        listed.insert_all(&line.slots);
    }
    listed
        .iter()
        .filter(|slot| missing.contains(*slot))
        .collect()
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
    pub(crate) fn condition(&self) -> Option<Sentence> {
        let nodes = self.imported.nodes.iter();
        let dead = nodes.filter(|named| {
            named.is_lost && !named.is_added && (named.master.is_none() || named.lacks_shard)
        });
        let dead: Vec<&str> = dead.map(|named| named.name.as_str()).collect();
        (self.keys == Keys::Nowhere && !dead.is_empty())
            .then(|| sentence!("{} cannot be started", Sentence::nodes(&dead)))
    }

    pub(crate) fn change(&self, layout: &Layout) -> Change {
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
        let mut change = promotions::assign(layout, heir, &self.slots.ranges(), self.keys, &others);
        let at_risk = losers
            .into_iter()
            .chain(self.replicas_with_more_keys().unwrap_or_default());
        change.stakes.memory.extend(at_risk.map(str::to_owned));
        change.cautions.extend(self.of_uncounted_replica());
        let returned = Return {
            imported: self.imported,
            heir: self.heir,
            slots: &self.slots,
        };
        returned.protect(layout, change).with_precautions()
    }

    fn own_replicas(&self) -> impl Iterator<Item = &NamedNode> {
        let nodes = self.imported.nodes.iter();
        nodes.filter(|named| named.node.replica_of == Some(self.heir.node.id) && !named.is_lost)
    }

    fn of_uncounted_replica(&self) -> Option<Sentence> {
        let (heir, replica) = (&self.heir.name, &self.own_replicas().next()?.name);
        self.imported.known.unowned_keys.is_none().then(|| {
            sentence!("Compare INFO keyspace first: if {} has more keys than {}, send it SAVE and copy its file.", Sentence::node(replica), Sentence::node(heir))
        })
    }

    /// A master can delete the keys of slots that it loses, while its replicas keep them.
    fn replicas_with_more_keys(&self) -> Option<Vec<&str>> {
        let (id, counts) = (
            self.heir.node.id,
            self.imported.known.unowned_keys.as_ref()?,
        );
        let of_heir = counts
            .by_node
            .get(&id)
            .filter(|_| !counts.hiding.contains(&id))?;
        let holders = self.own_replicas().filter(|replica| {
            let mut slots = counts
                .by_node
                .get(&replica.node.id)
                .into_iter()
                .flat_map(|own| own.keys());
            slots.any(|slot| self.slots.contains(*slot) && !of_heir.contains_key(slot))
        });
        Some(holders.map(|replica| replica.name.as_str()).collect())
    }

    /// Whether its keys are no copy of those of a running master.
    fn is_other_holder(&self, named: &NamedNode) -> bool {
        let master = named.node.replica_of.and_then(|id| self.imported.find(id));
        !named.is_lost && named.name != self.heir.name && master.is_none_or(|master| master.is_lost)
    }

    fn has_keys(&self, named: &NamedNode) -> bool {
        let counts = self.imported.known.unowned_keys.as_ref();
        let own = counts.and_then(|counts| counts.by_node.get(&named.node.id));
        own.is_some_and(|own| own.keys().any(|slot| self.slots.contains(*slot)))
    }
}
