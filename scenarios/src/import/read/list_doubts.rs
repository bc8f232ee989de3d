//! What a list of nodes leaves open. Each doubt becomes a warning.

use redrill_node::{NodeFlags, NodeId, SLOT_COUNT, SavedNode, Slot, SlotSet};
use redrill_reports::diagnostics::{Diagnostic, NextStep, codes};

use super::node_line::is_member;
use crate::diagnosis::damage::warning;

pub(crate) const PARTIAL: &str = "This list may not be the whole cluster, so redrill proposes no \
                                  repair. Do not assign the missing slots: other nodes may have \
                                  their keys.";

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

impl Doubt {
    pub(crate) fn diagnostic(&self) -> Diagnostic {
        let incomplete = |title: &str| warning(codes::INCOMPLETE_LIST, title);
        let found = match self {
            Self::SeveralLists(count) => warning(
                codes::SOURCES_DISAGREE,
                format!("The text has {count} lists of nodes, and they differ"),
            )
            .consequence(
                "redrill follows the newest one, by epochs and times or else by their order. To \
                 choose, give only one.",
            ),
            Self::TwoMasters([one, other]) => {
                let title = format!(
                    "{one} and {other} each say that they are the master of the same slots"
                );
                warning(codes::NODES_DISAGREE, title)
                    .cautions([
                        "If both lists are from now, both may take writes, and one will lose its \
                         own when they meet.",
                    ])
                    .details(["The drill has only one of them as master."])
            }
            Self::OnlyInOlderList(address) => warning(
                codes::SOURCES_DISAGREE,
                format!("{address} is only in an older list"),
            )
            .details(["If it has left the cluster, remove it from the drill."]),
            Self::InventedIds(_) => incomplete(
                "Node ids in the list are shortened or replaced, so the drill does not have them",
            ),
            Self::StrayLine(number) => {
                incomplete(&format!("Line {number} may be the start of a node's line"))
                    .consequence("If the list is cut there, nodes are missing.")
            }
            Self::DamagedLine(number) => incomplete(&format!(
                "Line {number} is cut or damaged, so a node is missing in the list"
            ))
            .next(NextStep::new("Give redrill all that CLUSTER NODES prints")),
            Self::LoneNode => incomplete(
                "The list has only one node, which knows no other and does not own all slots",
            )
            .consequence(
                "It is new, or it has lost its nodes.conf and claimed the slots of its keys, or \
                 lines are missing.",
            )
            .next(NextStep::new("Give redrill CLUSTER NODES of another node")),
            Self::Excerpt => incomplete(
                "This is only a part of a list: slots are missing, and no node has the flag myself",
            )
            .next(NextStep::new("Give redrill all that CLUSTER NODES prints")),
            Self::CutRange(slot) => incomplete(&format!(
                "The line that ends with slot {slot} seems to be cut within that number"
            ))
            .next(NextStep::new(
                "Give redrill the whole list; cluster_slots_assigned in CLUSTER INFO says how \
                 many slots it must have",
            )),
            Self::MissingSlots => warning(
                codes::SLOTS_WITHOUT_OWNER,
                "Some slots have no owner in the list",
            )
            .cautions([
                "If CLUSTER INFO says cluster_slots_assigned:16384, lines are cut or missing: \
                 give redrill the whole list, and repair nothing.",
            ]),
        };
        found.cautions(self.forbids_repair().then_some(PARTIAL))
    }
}
