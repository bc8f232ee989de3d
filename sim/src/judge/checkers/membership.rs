//! Which nodes must know each other, given what operators did.
//!
//! All nodes belong together at the start. A node leaves if it is reset, or if it loses its files: then it is
//! alone, until both sides of a MEET know each other. `CLUSTER FORGET` hides a node from others for a minute. After
//! that, gossip makes it known again, if anybody still knows it.
//!
//! A node may not join in any other way.

use std::collections::BTreeSet;

use redrill_node::Quirk;
use rustc_hash::FxHashMap;

use super::ClusterModel;
use crate::log::trace::{Header, NodeInfo, NodeNumber};

/// For this time, a node ignores gossip about a node that it had to forget (`CLUSTER_BLACKLIST_TTL`).
pub(super) const BLACKLIST_US: u64 = 60_000_000;

/// After that, gossip needs some time to make the node known again.
const GOSSIP_US: u64 = 10_000_000;

#[derive(Debug)]
pub(super) struct Membership {
    /// For each node, a number that nodes in the same cluster share.
    clusters: Vec<NodeNumber>,
    /// For each node, whether it was ever alone.
    has_left: Vec<bool>,
    /// Those of them to which an operator has given slots since.
    claimants: Vec<NodeNumber>,
    spares: Vec<NodeNumber>,
    /// [`crate::state::NodeState::is_outside`] for each moment of a log.
    pub(super) outside: BTreeSet<NodeNumber>,
    /// When a node had to forget another one. `None`: every node, because gossip spreads it.
    forgotten: FxHashMap<(Option<NodeNumber>, NodeNumber), u64>,
    /// The same for the node that got the command.
    told_us: FxHashMap<(NodeNumber, NodeNumber), u64>,
    /// Nodes that operators joined by `CLUSTER MEET`.
    invited: Vec<(NodeNumber, NodeNumber)>,
    /// Nodes that were reset, and that their old peers may invite again.
    reset: Vec<NodeNumber>,
    /// Each time a node left a cluster, the other nodes there that still know it.
    old_peers: Vec<(NodeNumber, Vec<NodeNumber>)>,
    /// Clusters that became one although no old peer can have invited a node, each as the two lists of their nodes.
    merged: Vec<Merged>,
}

/// The nodes of two clusters that became one.
type Merged = [Vec<NodeNumber>; 2];

/// Whether the node was in one of two clusters, and any of the peers in the other.
fn joined([some, others]: &Merged, node: NodeNumber, peers: &[NodeNumber]) -> bool {
    let has_peer = |nodes: &[NodeNumber]| peers.iter().any(|it| nodes.contains(it));
    some.contains(&node) && has_peer(others) || others.contains(&node) && has_peer(some)
}

impl Membership {
    pub(super) fn new(nodes: &[NodeInfo]) -> Self {
        let mut membership = Self {
            clusters: vec![0; nodes.len()],
            has_left: vec![false; nodes.len()],
            claimants: Vec::new(),
            spares: Vec::new(),
            outside: BTreeSet::new(),
            forgotten: FxHashMap::default(),
            told_us: FxHashMap::default(),
            invited: Vec::new(),
            reset: Vec::new(),
            old_peers: Vec::new(),
            merged: Vec::new(),
        };
        for (number, _) in (0..).zip(nodes).filter(|(_, node)| node.is_spare) {
            membership.spares.push(number);
            membership.leave(number);
        }
        membership
    }

    /// An operator sent `CLUSTER FORGET` or `CLUSTER RESET`, and the node accepted it. `find` returns the node
    /// with a name or an id.
    pub(super) fn command_accepted(
        &mut self,
        header: &Header,
        node: NodeNumber,
        command: &str,
        find: impl Fn(&str) -> Option<NodeNumber>,
        at_us: u64,
    ) {
        let words: Vec<&str> = command.split_whitespace().collect();
        let is = |index: usize, word: &str| {
            words
                .get(index)
                .is_some_and(|it| it.eq_ignore_ascii_case(word))
        };
        if !is(0, "CLUSTER") {
            return;
        }
        if is(1, "RESET") {
            self.leave(node);
            // In some versions, nodes that have not noticed it invite the node again (valkey#1307).
            self.reset.push(node);
        } else if (is(1, "ADDSLOTS") || is(1, "ADDSLOTSRANGE")) && self.has_left(node) {
            self.claimants.push(node);
        } else if is(1, "MEET") {
            let met = words.get(2).and_then(|address| find(address));
            // At an unknown address, the operator may have met any node.
            self.invited.push((node, met.unwrap_or(node)));
        } else if is(1, "FORGET")
            && let Some(forgotten) = words.get(2).and_then(|id| find(id))
        {
            let spreads = header
                .engines()
                .any(|engine| engine.has(Quirk::GossipsForget));
            self.told_us.insert((node, forgotten), at_us);
            let by = (!spreads).then_some(node);
            self.forgotten.insert((by, forgotten), at_us);
        }
    }

    /// Whether an operator has given slots to a node that was not in the cluster all the time. It may be a member by now, and
    /// have taken these slots without their keys.
    pub(super) fn is_claimant(&self, node: NodeNumber) -> bool {
        self.claimants.contains(&node)
    }

    /// The node is alone now.
    pub(super) fn leave(&mut self, node: NodeNumber) {
        self.outside
            .extend(self.spares.contains(&node).then_some(node));
        for (_, peers) in &mut self.old_peers {
            peers.retain(|peer| *peer != node);
        }
        if let Some(old) = self.clusters.get(usize::from(node)) {
            let peers = (0..).zip(&self.clusters);
            let peers = peers.filter(|(peer, cluster)| *peer != node && *cluster == old);
            let peers = peers.map(|(peer, _)| peer).collect();
            self.old_peers.push((node, peers));
        }
        let next = self.clusters.iter().max().map_or(0, |last| last + 1);
        if let Some(cluster) = self.clusters.get_mut(usize::from(node)) {
            *cluster = next;
            self.has_left[usize::from(node)] = true;
        }
    }

    /// Two nodes know each other, so their clusters are one now.
    pub(super) fn join(&mut self, one: NodeNumber, other: NodeNumber) {
        let of = |node: NodeNumber| self.clusters.get(usize::from(node)).copied();
        let (Some(one), Some(other)) = (of(one), of(other)) else {
            return;
        };
        if one == other {
            return;
        }
        let members = |cluster: NodeNumber| {
            let nodes = (0..).zip(&self.clusters);
            let own = nodes.filter(|(_, of)| **of == cluster);
            own.map(|(node, _)| node).collect()
        };
        let merged: Merged = [members(one), members(other)];
        let both = merged.concat();
        if both.iter().any(|it| !self.outside.contains(it)) {
            self.outside.retain(|it| !both.contains(it));
        }
        let mut resets = (self.old_peers.iter()).filter(|(node, _)| self.reset.contains(node));
        if !resets.any(|(node, peers)| joined(&merged, *node, peers)) {
            self.merged.push(merged);
        }
        for cluster in &mut self.clusters {
            if *cluster == one.max(other) {
                *cluster = one.min(other);
            }
        }
    }

    /// Nodes that became members although no operator sent a `CLUSTER MEET` about them.
    pub(super) fn uninvited(&self) -> Option<&[NodeNumber]> {
        // The reply to a MEET may come later than its effect, so all of them count.
        let is_invited = |merged: &&Merged| {
            let mut invited = self.invited.iter();
            invited.any(|(node, met)| {
                // The old peers of a node that was reset still believe its gossip.
                let mut left = self.old_peers.iter().filter(|it| it.0 == *node);
                node == met
                    || joined(merged, *node, &[*met])
                    || self.reset.contains(node) && left.any(|it| joined(merged, *met, &it.1))
            })
        };
        let merged = self.merged.iter().find(|merged| !is_invited(merged))?;
        merged
            .iter()
            .min_by_key(|nodes| nodes.len())
            .map(Vec::as_slice)
    }

    /// Whether a node was ever reset or lost its files, so that it may have another id and lower epochs.
    pub(super) fn has_left(&self, node: NodeNumber) -> bool {
        self.has_left
            .get(usize::from(node))
            .is_some_and(|left| *left)
    }

    /// Whether a node has removed a peer at this time because an operator told it to, and no operator has sent a MEET.
    pub(super) fn was_told_to_forget(
        &self,
        node: NodeNumber,
        peer: NodeNumber,
        at_us: u64,
    ) -> bool {
        let told_us = self.told_us.get(&(node, peer));
        told_us.is_some_and(|it| *it >= at_us) && self.invited.is_empty() && !self.has_left(node)
    }

    pub(super) fn are_together(&self, one: NodeNumber, other: NodeNumber) -> bool {
        let of = |node: NodeNumber| self.clusters.get(usize::from(node));
        of(one) == of(other)
    }

    /// Whether `viewer` may still ignore `node`, or may not have learned of it again. `recovered_us` is when gossip
    /// last became able to reach it.
    fn may_ignore(
        &self,
        viewer: NodeNumber,
        node: NodeNumber,
        recovered_us: u64,
        now_us: u64,
    ) -> bool {
        let forgot = |by| {
            let at_us = self.forgotten.get(&(by, node));
            at_us.is_some_and(|at_us| now_us < (at_us + BLACKLIST_US).max(recovered_us) + GOSSIP_US)
        };
        forgot(None) || forgot(Some(viewer))
    }
}

impl ClusterModel<'_> {
    /// Whether an operator made `viewer` forget `node`, so that it may still ignore it.
    pub(super) fn may_ignore(&self, viewer: NodeNumber, node: NodeNumber) -> bool {
        let recovered_us = self.connectivity.last_recovered_us(viewer);
        // By its own clock, the time for which the viewer ignores a node may last much longer.
        let now_us = match self.connectivity.clock_was_moved(viewer) {
            true => 0,
            false => self.now_us(),
        };
        (self.membership).may_ignore(viewer, node, recovered_us, now_us)
    }
}

#[cfg(test)]
mod tests {
    use redrill_node::Fact;

    use super::super::Violation;
    use super::super::test_log::{Log, id};
    use crate::log::trace::Event;

    #[test]
    fn a_node_that_lost_its_files_may_only_come_back_if_an_operator_says_so() {
        for (command, allowed) in [("CLUSTER MEET {address:m1}", true), ("PING", false)] {
            let mut log = Log::formed();
            log.event(Event::DiskErased { node: 5 });
            log.later(10).event(Event::Operator {
                node: 5,
                command: command.into(),
                reply: "OK".into(),
                failed: false,
                optional: true,
            });
            for peer in ["m1", "m2", "m3", "r1", "r2"] {
                log.fact("r3", Fact::HandshakeCompleted { node: id(peer) });
            }
            let findings = log.converge_and_check();
            let joined = |it: &Violation| it.words.contains("r3 joined the cluster");
            let is_flagged = findings.violations.iter().any(joined);
            assert_eq!(
                is_flagged, !allowed,
                "{command}: {:#?}",
                findings.violations
            );
        }
    }
}
