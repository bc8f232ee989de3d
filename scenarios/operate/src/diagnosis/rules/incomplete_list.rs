//! ## incomplete-list
//!
//! The list of nodes is cut, damaged, or that of a node outside the cluster. If a missing node could have keys, redrill
//! proposes no repair. Save a whole list with `redis-cli CLUSTER NODES > nodes.txt`.

use redrill_reports::diagnostics::{Diagnostic, NextStep, codes};

use crate::diagnosis::phrases::warning;
use crate::import::facts::real_cluster::RealCluster;
use crate::import::read::list_doubts::Doubt;

pub(crate) const PARTIAL: &str = "This list may not be the whole cluster, so redrill proposes no \
                                  repair. Do not assign the missing slots: other nodes may have \
                                  their keys.";

fn incomplete(title: &str) -> Diagnostic {
    warning(codes::INCOMPLETE_LIST, title)
}

pub(crate) fn find(known: &RealCluster) -> impl Iterator<Item = Diagnostic> {
    let unreached = known.unreached.iter().map(|address| {
        let title = format!("redis-cli could not reach {address}, so this node may be missing");
        incomplete(&title).consequence("CLUSTER NODES lists all nodes.")
    });
    known.doubts.iter().filter_map(of_doubt).chain(unreached)
}

pub(super) fn of_damaged(file: &str) -> Diagnostic {
    incomplete(&format!(
        "The list of nodes in {file} is too damaged to read"
    ))
}

fn of_doubt(doubt: &Doubt) -> Option<Diagnostic> {
    let found = match doubt {
        Doubt::InventedIds(_) => incomplete(
            "Node ids in the list are shortened or replaced, so the drill does not have them",
        ),
        Doubt::StrayLine(number) => {
            incomplete(&format!("Line {number} may be the start of a node's line"))
                .consequence("If the list is cut there, nodes are missing.")
        }
        Doubt::DamagedLine(number) => incomplete(&format!(
            "Line {number} is cut or damaged, so a node is missing in the list"
        ))
        .next(NextStep::new("Give redrill all that CLUSTER NODES prints")),
        Doubt::LoneNode => incomplete(
            "The list has only one node, which knows no other and does not own all slots",
        )
        .consequence(
            "It is new, or it has lost its nodes.conf and claimed the slots of its keys, or \
                 lines are missing.",
        )
        .next(NextStep::new("Give redrill CLUSTER NODES of another node")),
        Doubt::Excerpt => incomplete(
            "This is only a part of a list: slots are missing, and no node has the flag myself",
        )
        .next(NextStep::new("Give redrill all that CLUSTER NODES prints")),
        Doubt::CutRange(slot) => incomplete(&format!(
            "The line that ends with slot {slot} seems to be cut within that number"
        ))
        .next(NextStep::new(
            "Give redrill the whole list; cluster_slots_assigned in CLUSTER INFO says how \
                 many slots it must have",
        )),
        Doubt::SeveralLists(_)
        | Doubt::TwoMasters(_)
        | Doubt::OnlyInOlderList(_)
        | Doubt::MissingSlots => return None,
    };
    Some(found.cautions(doubt.forbids_repair().then_some(PARTIAL)))
}
