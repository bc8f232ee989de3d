//! How a shard got a second master. Released servers have several ways, and each is a bug of its own.

use redrill_node::{Fact, RoleChange, SlotChange, SlotSet};
use redrill_sim::trace::{Event, NodeNumber};

use super::clues::Clue;
use super::scene::{Scene, has_logged};
use super::tables::{is_hard_reset, promoted_by_report};

/// What has happened to a master since it became one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Career {
    /// It was a replica until a soft reset.
    Reset,
    /// It was a replica until a message said otherwise.
    Reported,
    /// It was elected or took over, but got no slots.
    ElectedEmpty,
    /// The other master has replaced it, but a third one has taken its last slot.
    EmptiedByOtherShard,
    /// The other master has replaced it, but it has imported a slot before it heard of that.
    ImportedWhileReplaced,
}

/// Whether one of the two masters has this career.
pub(super) fn has_career(scene: &Scene<'_>, wanted: Career) -> bool {
    let Some(&[one, other]) = scene.defect().map(|defect| &defect.masters[..]) else {
        return false;
    };
    [career(scene, one, other), career(scene, other, one)].contains(&Some(wanted))
}

fn career(scene: &Scene<'_>, master: NodeNumber, other: NodeNumber) -> Option<Career> {
    let mut term = Term::default();
    for record in scene.before {
        if let Event::Node { node, fact } = &record.event
            && *node == master
        {
            term.add(fact, scene, [master, other]);
        }
        term.has_won |= has_logged(record, master, Clue::Promoted);
    }
    let is_empty = term.slots.is_empty();
    match term.began {
        Some(RoleChange::Reset) if !term.has_new_id => Some(Career::Reset),
        Some(RoleChange::Promoted) if !term.has_had_slots => Some(Career::ElectedEmpty),
        _ if promoted_by_report(scene.before).contains(&master) => Some(Career::Reported),
        _ if !term.is_replaced => None,
        _ if is_empty && term.last_taker != Some(other) => Some(Career::EmptiedByOtherShard),
        _ if !is_empty && term.slots.iter().all(|slot| term.imported.contains(slot)) => {
            Some(Career::ImportedWhileReplaced)
        }
        _ => None,
    }
}

/// The time since a node last changed its role, as its own table shows it.
#[derive(Default)]
struct Term {
    /// `None` if it has always had this role.
    began: Option<RoleChange>,
    has_new_id: bool,
    /// Whether it has logged a promotion. If it gets no slots, its table does not tell that from a report.
    has_won: bool,
    slots: SlotSet,
    has_had_slots: bool,
    /// What `CLUSTER SETSLOT` has given it before it was replaced.
    imported: SlotSet,
    /// Whether the other master has claimed slots from it.
    is_replaced: bool,
    /// Which node last took slots from it.
    last_taker: Option<NodeNumber>,
}

impl Term {
    fn add(&mut self, fact: &Fact, scene: &Scene<'_>, [master, other]: [NodeNumber; 2]) {
        self.has_new_id |= is_hard_reset(fact);
        if let Fact::Role { why, .. } = *fact
            && why != RoleChange::Start
        {
            *self = Self {
                began: Some(if self.has_won {
                    RoleChange::Promoted
                } else {
                    why
                }),
                has_new_id: self.has_new_id,
                ..Self::default()
            };
        } else if let Fact::SlotsOwned {
            owner, slots, why, ..
        } = fact
        {
            let slots: SlotSet = slots.iter().collect();
            let owner = owner.and_then(|id| scene.node_with(id));
            if owner == Some(master) {
                self.slots.insert_all(&slots);
                self.has_had_slots = true;
                if *why == SlotChange::SetSlot && !self.is_replaced {
                    self.imported.insert_all(&slots);
                }
            } else if slots.iter().any(|slot| self.slots.contains(slot)) {
                self.slots.remove_all(&slots);
                self.is_replaced |= owner == Some(other) && *why == SlotChange::Claimed;
                self.last_taker = owner;
            }
        }
    }
}
