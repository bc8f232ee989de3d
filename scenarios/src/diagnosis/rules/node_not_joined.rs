//! ## node-not-joined
//!
//! The list has nodes that are no members. `handshake` means that a node has not answered on the cluster bus yet. If that
//! stays so, its address is stale or its bus port is blocked. `noaddr` without slots is the old id of a replaced node;
//! `CLUSTER FORGET` on all nodes removes it. A further address that you gave can also lead to a node outside the cluster.

use redrill_node::{NodeFlags, SavedNode};
use redrill_reports::diagnostics::{Diagnostic, NextStep, codes};
use redrill_reports::text::counted;

use crate::diagnosis::phrases::{MOST_NAMED, warning};
use crate::import::facts::imported::Imported;
use crate::import::facts::live::{Given, Occupant};
use crate::import::facts::real_cluster::RealCluster;
use crate::import::read::node_line::{self, is_member};

/// One warning for the nodes in a handshake, and one for the others that are no members.
pub(crate) fn find(imported: &Imported<'_>) -> impl Iterator<Item = Diagnostic> {
    let outsiders = imported.known.nodes.iter().filter(|node| !is_member(node));
    let (joining, stale): (Vec<_>, Vec<_>) =
        outsiders.partition(|node| node.flags.contains(NodeFlags::HANDSHAKE));
    let about = |nodes: &[&SavedNode], why: &str| {
        let title = format!("Skipped {} {why}", counted(nodes.len() as u64, "node"));
        let lines = nodes
            .iter()
            .take(MOST_NAMED)
            .map(|node| match node_line::reachable(node) {
                Some(address) => format!("{} at {address}.", node.id),
                None => format!("{}.", node.id),
            });
        (!nodes.is_empty()).then(|| warning(codes::NODE_NOT_JOINED, title).evidence(lines))
    };
    let step =
        "If that stays so, check that the other nodes reach this address and its cluster bus port";
    let joining = about(&joining, "that did not join the cluster (handshake)");
    let stale = about(&stale, "without an address and without slots (noaddr)");
    joining
        .map(|joining| joining.next(NextStep::new(step)))
        .into_iter()
        .chain(stale)
}

/// The nodes at given addresses that do not belong to the cluster.
pub(crate) fn strangers(known: &RealCluster) -> impl Iterator<Item = Diagnostic> {
    let strangers = known
        .given
        .iter()
        .filter(|given| given.found == Occupant::Stranger);
    strangers.map(|Given { address, .. }| {
        warning(
            codes::NODE_NOT_JOINED,
            format!("The node at {address} is no member of this cluster"),
        )
        .consequence(
            "It is new, was reset, has lost its nodes.conf, or belongs to another cluster.",
        )
        .cautions(["Look at its keys (INFO keyspace) before you join or reset it."])
    })
}
