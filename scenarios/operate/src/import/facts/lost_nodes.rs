//! Decides which of the nodes that a list shows as silent are down.

use std::collections::BTreeSet;

use redrill_node::{NodeFlags, SavedNode};
use redrill_sim::judge::cluster_state::Quorum;

use super::imported::NamedNode;
use super::logged::Logged;
use super::real_cluster::RealCluster;
use crate::import::read::answers::NodeAnswers;
use crate::import::read::merged::View;

/// Clients have given up on a node that has been silent for so long, ms, whatever the node-timeout is.
const LONG_SILENCE_MS: u64 = 20_000;

/// Marks the nodes that do not run. Only a majority of the masters turns `fail?` into `fail`, so without one, the suspected
/// nodes count too, unless they are known to run.
pub(crate) fn mark_lost(nodes: &mut [NamedNode], known: &RealCluster) {
    let is_flagged = |named: &NamedNode| {
        // A master accepts no link of the cluster bus until it has loaded its files.
        let is_starting = named.owns_slots() && is_loading(named, known);
        has_new_id(named) || named.has(NodeFlags::FAIL) || is_starting
    };
    let is_silent = |named: &NamedNode| is_suspected(named, known) || is_disconnected(named, known);
    let slots_of = |is_meant: &dyn Fn(&NamedNode) -> bool| -> usize {
        let owners = nodes
            .iter()
            .filter(|named| named.owns_slots() && is_meant(named));
        owners.map(|named| named.node.slots.len()).sum()
    };
    // CLUSTER INFO is then some seconds newer than the list.
    let have_failed_since = known.cluster_info.failed_slots > slots_of(&is_flagged)
        && known.cluster_info.failed_slots
            == slots_of(&|named| is_flagged(named) || is_silent(named));
    let voters = nodes.iter().filter(|named| named.owns_slots());
    let has_majority = Quorum::among(voters, |named| {
        !is_flagged(named) && !is_suspected(named, known)
    })
    .is_met();
    for named in nodes {
        let was_tried = known.asked.is_some() && !is_known_to_run(named, known);
        let has_ended =
            known.has_logged(named.node.id, Logged::Ended) && !is_known_to_run(named, known);
        named.is_lost = is_flagged(named)
            || known.are_all_stopped()
            || is_silent(named)
                && (was_tried || has_ended || have_failed_since && named.owns_slots())
            || is_suspected(named, known) && (!has_majority || is_long_silent(named, known));
    }
}

/// Whether the others have had the time to agree that it has failed; `None` without the times or the node-timeout.
fn is_overdue(named: &NamedNode, known: &RealCluster) -> Option<bool> {
    let silent_ms = silent_ms(named, known)?;
    let timeout_ms: u64 = known
        .running("cluster-node-timeout")
        .value()?
        .parse()
        .ok()?;
    Some(silent_ms > timeout_ms.saturating_mul(3) / 2)
}

pub(crate) fn is_long_silent(named: &NamedNode, known: &RealCluster) -> bool {
    is_overdue(named, known).unwrap_or_else(|| silent_ms(named, known) > Some(LONG_SILENCE_MS))
}

impl RealCluster {
    /// The Unix time of the last pong in any list.
    pub(crate) fn listed_ms(&self) -> Option<i64> {
        let times = self.views.iter().map(|view| view.last_pong_ms);
        times.max().filter(|ms| *ms > 0)
    }
}

/// For how long a ping to it had no answer when the list was printed, at least.
pub(crate) fn silent_ms(named: &NamedNode, known: &RealCluster) -> Option<u64> {
    let printed_ms = known.listed_ms()?;
    let sent_ms = Some(named.node.ping_sent_ms).filter(|ms| *ms > 0)?;
    printed_ms.checked_sub(sent_ms)?.try_into().ok()
}

/// A `nodes.conf` shows the links of the moment when it was written, which is often the start of the node.
pub(crate) fn is_disconnected(named: &NamedNode, known: &RealCluster) -> bool {
    !named.node.link_up && !named.has(NodeFlags::MYSELF) && !known.views.is_empty()
}

fn views_of_voters<'a>(
    nodes: &'a [NamedNode],
    known: &'a RealCluster,
) -> impl Iterator<Item = &'a View> {
    let owners = nodes.iter().filter(|named| named.owns_slots());
    let voters: BTreeSet<_> = owners.map(|named| named.node.id).collect();
    known
        .views
        .iter()
        .filter(move |view| view.observer().is_some_and(|id| voters.contains(&id)))
}

/// Whether some voter does not know a lost master as the owner of its slots.
pub(crate) fn is_forgotten(master: &NamedNode, nodes: &[NamedNode], known: &RealCluster) -> bool {
    let has_slots = |line: &SavedNode| line.id == master.node.id && line.slots == master.node.slots;
    !known.nodes.iter().any(has_slots)
        || views_of_voters(nodes, known).any(|view| view.line(master.node.id).is_none())
}

/// Whether the voters have had the time to mark a lost master as failed, and have not.
pub(crate) fn is_unconfirmed(master: &NamedNode, nodes: &[NamedNode], known: &RealCluster) -> bool {
    views_of_voters(nodes, known).next().is_none()
        && is_suspected(master, known)
        && is_overdue(master, known) == Some(true)
}

/// Redis does not gossip about a node without an address. So it may never get the FAIL mark for which its replicas wait.
pub(crate) fn stays_unmarked(master: &NamedNode, known: &RealCluster) -> bool {
    has_new_id(master) && !master.has(NodeFlags::FAIL) && is_overdue(master, known) == Some(true)
}

pub(crate) fn is_suspected(named: &NamedNode, known: &RealCluster) -> bool {
    named.has(NodeFlags::PFAIL) && !is_known_to_run(named, known)
}

pub(crate) fn is_loading(named: &NamedNode, known: &RealCluster) -> bool {
    let answers = known.answers.get(&named.node.id);
    answers.is_some_and(NodeAnswers::is_loading)
}

/// It has answered, or its pod is ready at its address.
pub(crate) fn is_known_to_run(named: &NamedNode, known: &RealCluster) -> bool {
    let pod = known
        .in_pods
        .as_ref()
        .and_then(|pods| pods.pod(named.node.id));
    let is_ready = pod
        .zip(named.node.address.ip)
        .is_some_and(|(pod, ip)| pod.ready_at.contains(&ip));
    is_ready
        || known
            .answers
            .get(&named.node.id)
            .is_some_and(|answers| answers.runs() || answers.is_busy)
}

/// Another node answers at its address. It has moved, or it came back without its `nodes.conf`.
pub(crate) fn has_new_id(named: &NamedNode) -> bool {
    named.node.flags.contains(NodeFlags::NOADDR)
}
