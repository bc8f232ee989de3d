//! What a list of nodes leaves open. Each doubt becomes a warning.

use redrill_node::{NodeFlags, NodeId, SLOT_COUNT, SavedNode, Slot, SlotSet};

use super::node_line::is_member;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Doubt {
    /// The text has so many lists, and they differ.
    SeveralLists(usize),
    /// Each of the nodes at these addresses says that it is the master of the same slots.
    TwoMasters([String; 2]),
    /// The node at this address is only in an older list.
    OnlyInOlderList(String),
    /// The text has only parts of these ids, so we have invented them.
    InventedIds(Vec<NodeId>),
    /// The line with this number may be the start of a node id.
    StrayLine(usize),
    /// The line with this number is that of a node, and could not be read.
    DamagedLine(usize),
    /// The only node does not own all slots.
    LoneNode,
    /// Slots are missing, and so is the line of the node that printed the list.
    Excerpt,
    /// The slots of a node end with this number, which is the start of the number at which the gap after it ends.
    CutRange(Slot),
    /// Slots are missing. A list whose lines are cut between two words looks the same.
    MissingSlots,
}

impl Doubt {
    /// `None` if each slot has an owner. `needs_myself` says that a whole list of this format has that flag.
    pub(crate) fn about_slots(nodes: &[SavedNode], needs_myself: bool) -> Option<Self> {
        let owned: usize = nodes.iter().map(|node| node.slots.iter().count()).sum();
        let has_myself = nodes
            .iter()
            .any(|node| node.flags.contains(NodeFlags::MYSELF));
        if owned >= SLOT_COUNT {
            None
        } else if needs_myself && !has_myself {
            Some(Self::Excerpt)
        } else if nodes.iter().filter(|node| is_member(node)).count() == 1 {
            Some(Self::LoneNode)
        } else {
            Some(cut_range(nodes).map_or(Self::MissingSlots, Self::CutRange))
        }
    }

    /// Whether nodes that the list lacks may own the missing slots. A repair would then hide their keys.
    pub(crate) const fn forbids_repair(&self) -> bool {
        matches!(
            self,
            Self::LoneNode | Self::Excerpt | Self::CutRange(_) | Self::DamagedLine(_)
        )
    }
}

/// The last slot of a node that looks cut: `0-546`, if the next owner begins at 5461.
fn cut_range(nodes: &[SavedNode]) -> Option<Slot> {
    let mut owned = SlotSet::new();
    for node in nodes {
        owned.insert_all(&node.slots);
    }
    nodes.iter().find_map(|node| {
        let range = node.slots.ranges().pop()?;
        let gap_end = (range.last + 1..SLOT_COUNT as Slot)
            .take_while(|slot| !owned.contains(*slot))
            .last()?;
        gap_end
            .to_string()
            .starts_with(&range.last.to_string())
            .then_some(range.last)
    })
}
