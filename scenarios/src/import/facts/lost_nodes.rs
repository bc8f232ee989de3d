//! Decides which of the nodes that a list shows as silent are down.

use redrill_node::{NodeFlags, SavedNode};
use redrill_reports::diagnostics::{Diagnostic, NextStep, codes};
use redrill_sim::succession::quorum;
use redrill_sim::words::list;

use super::imported::NamedNode;
use super::real_cluster::RealCluster;
use crate::import::read::answers::NodeAnswers;

/// The default of `cluster-node-timeout`, in ms.
const NODE_TIMEOUT_MS: u64 = 15_000;

/// Marks the nodes that do not run. Only a majority of the masters turns `fail?` into `fail`, so without one, the suspected
/// nodes count too, unless they are known to run.
pub(crate) fn mark_lost(nodes: &mut [NamedNode], known: &RealCluster) {
    let is_flagged = |named: &NamedNode| has_new_id(named) || named.has(NodeFlags::FAIL);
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
    let voters = || nodes.iter().filter(|named| named.owns_slots());
    let reached = voters().filter(|named| !is_flagged(named) && !is_suspected(named, known));
    let has_majority = reached.count() >= quorum(voters().count());
    for named in nodes {
        let was_tried = known.asked.is_some() && !is_known_to_run(named, known);
        named.is_lost = is_flagged(named)
            || is_silent(named) && (was_tried || have_failed_since && named.owns_slots())
            || is_suspected(named, known) && (!has_majority || is_overdue(named, known));
    }
}

/// Whether the others have had the time to agree that it has failed.
pub(crate) fn is_overdue(named: &NamedNode, known: &RealCluster) -> bool {
    let timeout = known.running("cluster-node-timeout").value();
    let timeout_ms = timeout
        .and_then(|value| value.parse().ok())
        .unwrap_or(NODE_TIMEOUT_MS);
    silent_ms(named, known).is_some_and(|ms| ms > timeout_ms.saturating_mul(3) / 2)
}

/// For how long a ping to it had no answer when the list was printed, at least.
pub(crate) fn silent_ms(named: &NamedNode, known: &RealCluster) -> Option<u64> {
    let printed_ms = known.views.iter().map(|view| view.last_pong_ms).max()?;
    let sent_ms = Some(named.node.ping_sent_ms).filter(|ms| *ms > 0)?;
    printed_ms.checked_sub(sent_ms)?.try_into().ok()
}

/// A `nodes.conf` shows the links of the moment when it was written, which is often the start of the node.
pub(crate) fn is_disconnected(named: &NamedNode, known: &RealCluster) -> bool {
    !named.node.link_up && !named.has(NodeFlags::MYSELF) && !known.views.is_empty()
}

/// Whether the masters would refuse their votes to the replica of a lost master: they do not know it as the owner of its
/// slots, or they have had the time to mark it as failed and have not.
pub(crate) fn lacks_votes(nodes: &[NamedNode], known: &RealCluster) -> bool {
    let is_voter = |id| {
        nodes
            .iter()
            .any(|named| named.node.id == id && named.owns_slots())
    };
    let of_voters = || {
        known
            .views
            .iter()
            .filter(|view| view.observer().is_some_and(is_voter))
    };
    let mut lost = nodes
        .iter()
        .filter(|named| named.is_lost && named.owns_slots());
    lost.any(|named| {
        let has_slots =
            |line: &SavedNode| line.id == named.node.id && line.slots == named.node.slots;
        !known.nodes.iter().any(has_slots)
            || of_voters().any(|view| !view.nodes.iter().any(|line| line.id == named.node.id))
            || of_voters().next().is_none()
                && is_suspected(named, known)
                && is_overdue(named, known)
    })
}

pub(crate) fn is_suspected(named: &NamedNode, known: &RealCluster) -> bool {
    named.has(NodeFlags::PFAIL) && !is_known_to_run(named, known)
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
            .is_some_and(NodeAnswers::runs)
}

/// A warning about nodes that run, although the list suspects them.
pub(crate) fn cut_off(nodes: &[NamedNode], known: &RealCluster) -> Option<Diagnostic> {
    let running = nodes
        .iter()
        .filter(|named| named.has(NodeFlags::PFAIL) && is_known_to_run(named, known));
    let names: Vec<_> = running.map(|named| &named.name).collect();
    let title = format!(
        "The node that printed the list cannot reach {} (fail?), although they answer or their pods are ready",
        list(&names)
    );
    (!names.is_empty()).then(|| {
        crate::diagnosis::damage::warning(codes::NODES_DISAGREE, title)
            .nodes(names)
            .next(NextStep::new(
                "If that lasts, check the network for the cluster bus port",
            ))
            .details(["The drill does not have this partition."])
    })
}

/// Another node answers at its address. It has moved, or it came back without its `nodes.conf`.
pub(crate) fn has_new_id(named: &NamedNode) -> bool {
    named.node.flags.contains(NodeFlags::NOADDR)
}

/// The lost masters whose processes are still there.
pub(crate) fn hanging<'a>(nodes: &'a [NamedNode], known: &RealCluster) -> Vec<&'a str> {
    let hangs = |named: &&NamedNode| {
        known
            .answers
            .get(&named.node.id)
            .is_some_and(|answers| answers.hangs)
    };
    let lost = nodes
        .iter()
        .filter(|named| named.is_lost && named.owns_slots());
    lost.filter(hangs)
        .map(|named| named.name.as_str())
        .collect()
}

/// What to do about them. They have their keys, and a repair would make them delete these.
pub(crate) fn of_hanging(nodes: &[NamedNode], known: &RealCluster) -> Option<String> {
    let names = hanging(nodes, known);
    (!names.is_empty()).then(|| {
        format!(
            "Look at the process of {} first: it may be stopped (kill -CONT), swap, or wait for its disk. It still has \
             its keys in memory. If it cannot continue, end it, and ask redrill again",
            list(&names)
        )
    })
}
