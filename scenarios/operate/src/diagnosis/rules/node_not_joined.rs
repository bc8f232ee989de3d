//! ## node-not-joined
//!
//! The list has nodes that are no members. `handshake` means that a node has not answered on the cluster bus yet. If that
//! stays so, its address is stale or its bus port is blocked. `noaddr` without slots is the old id of a replaced node.
//!
//! A node that knows only itself is new, or has lost its `nodes.conf`. The lists soon lose its address, so give that to
//! `redrill incident` too. Do not send it `CLUSTER MEET` while it has keys: it claims their slots, and may win them. The
//! [remedies](remedies.md) forget old ids, and join such nodes.

use redrill_node::{NodeFlags, SavedNode};
use redrill_reports::diagnostics::{Diagnostic, NextStep, Sentence, codes, sentence};
use redrill_reports::text::counted;
use redrill_sim::checkers::describe_slots;
use redrill_sim::words::list;

use crate::diagnosis::copies;
use crate::diagnosis::phrases::{MOST_NAMED, down, some_of, warning};
use crate::import::facts::ghosts::short_id;
use crate::import::facts::imported::Imported;
use crate::import::facts::live::{Given, Occupant};
use crate::import::facts::lone_copies::{Reason, Use};
use crate::import::facts::lone_nodes::LoneNode;
use crate::import::facts::lone_shards;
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
    let stale = about(&stale, "without an address and without slots (noaddr)").map(|found| {
        let found = found.nodes(stale.iter().map(|node| short_id(node.id)));
        let hint =
            "If such a node runs without its nodes.conf, give `redrill incident` its address too.";
        found.evidence(imported.known.lone.is_empty().then_some(hint))
    });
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
        .consequence("It belongs to another cluster, or has formed one.")
        .cautions(["Look at its keys (INFO keyspace) before you join or reset it."])
    })
}

fn keys_of(lone: &LoneNode) -> String {
    let Some(keys) = lone.keys() else {
        return format!("{} loads its files, or refuses INFO", lone.address);
    };
    format!("{} has {}", lone.address, counted(keys, "key"))
}

fn addresses<'a>(nodes: impl IntoIterator<Item = &'a LoneNode>) -> Vec<&'a str> {
    let nodes = nodes.into_iter();
    nodes.map(|lone| lone.address.as_str()).collect()
}

fn do_not_meet(nodes: &[LoneNode]) -> Option<Sentence> {
    let holders = addresses(nodes.iter().filter(|lone| lone.keys() != Some(0)));
    (!holders.is_empty()).then(|| {
        sentence!(
            "Do not send FLUSHALL or CLUSTER MEET by hand: {} may have the best copy of a shard.",
            some_of(&holders)
        )
    })
}

/// The lone nodes beside a cluster that still stands.
pub(crate) fn lone(imported: &Imported<'_>) -> Option<Diagnostic> {
    let all = &imported.known.lone;
    let title = match &addresses(all)[..] {
        [] => return None,
        _ if imported.known.is_partial() => return None,
        [address] => sentence!("The node at {address} is no member of this cluster"),
        several => sentence!("{} are no members of this cluster", some_of(several)),
    };
    let is_whole = !imported.has_lost_master() && imported.unowned_slots().is_empty();
    let line = |lone: &LoneNode| {
        let obstacle = is_whole.then(|| why_no_replica(imported, lone)).flatten();
        sentence!("{}.{}", keys_of(lone), obstacle.unwrap_or_default())
    };
    let found = warning(codes::NODE_NOT_JOINED, title)
        .nodes(addresses(all))
        .evidence(all.iter().map(line))
        .consequence("A node that knows only itself is new, was reset, or has lost its nodes.conf.")
        .cautions(do_not_meet(all));
    Some(found)
}

fn why_no_replica(imported: &Imported<'_>, lone: &LoneNode) -> Option<Sentence> {
    let Use::None(reason) = imported.use_of(lone) else {
        return None;
    };
    let why = match reason {
        Reason::NotCounted => return None,
        Reason::HasReplicas => "A replica still copies it".into(),
        Reason::FitsNoShard => "They are not those of one shard".into(),
        Reason::HasMoreKeysThan(master) => {
            sentence!(
                "Their master {} has far fewer",
                Sentence::node(&imported.nodes[master].name)
            )
        }
    };
    Some(sentence!(
        " {}, so redrill has no safe way to join it.",
        why
    ))
}

/// The outage of a cluster in which no node knows another one.
pub(crate) fn all_alone(imported: &Imported<'_>) -> Option<Diagnostic> {
    let known = imported.known;
    if !known.has_only_lone_nodes() {
        return None;
    }
    let all = &known.lone;
    let shards = lone_shards::find(known).unwrap_or_default();
    let of_shards = shards.iter().map(|shard| {
        let holders = addresses(shard.nodes.iter().map(|node| &all[*node]));
        let slots = describe_slots(&shard.slots.ranges());
        format!("The keys of {slots} are on {}.", list(&holders))
    });
    let others = all
        .iter()
        .filter(|lone| shards.is_empty() || !lone.has_keys());
    let title = format!("Each of these {} nodes knows only itself", all.len());
    let found = down(codes::NODE_NOT_JOINED, title)
        .nodes(addresses(all))
        .evidence(of_shards)
        .evidence(others.map(|lone| format!("{}.", keys_of(lone))))
        .consequence("They are new, or have lost their nodes.conf. They do not join by themselves.")
        .cautions(do_not_meet(all));
    Some(Diagnostic {
        copies: copies::rows(imported),
        ..found
    })
}
