//! PFAIL and FAIL marks, and the reports that they rest on.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use litemap::LiteMap;
use redrill_node::{
    Body, Engine, Fact, FailCleared, FailureReport, Message, NodeFlags, NodeId, Quirk, SavedNode,
};
use rustc_hash::FxHashMap;

use super::Table;

#[derive(Default)]
pub(super) struct Failures {
    /// Whether a master that has become a replica can still withdraw its reports.
    replicas_withdraw: bool,
    /// PFAIL or FAIL, as we have recorded it.
    marks: LiteMap<NodeId, NodeFlags>,
    /// By the suspected node and the reporter: when the last report was read, µs.
    reports: BTreeMap<(NodeId, NodeId), u64>,
    /// A withdrawal is recorded after the marks, because the node may have read it after it had counted the report.
    withdrawn: Vec<(NodeId, NodeId)>,
    /// FAIL messages that the node has read: the failed node and the sender.
    told: LiteMap<NodeId, NodeId>,
    /// How many FAIL messages the node has sent, by the failed node and the receiver.
    announced: LiteMap<NodeId, FxHashMap<SocketAddr, u32>>,
}

const FAILING: NodeFlags = NodeFlags::PFAIL.union(NodeFlags::FAIL);

impl Failures {
    pub(super) fn of(engine: Engine) -> Self {
        Self {
            replicas_withdraw: engine.has(Quirk::AnybodyEndsReports),
            ..Self::default()
        }
    }

    pub(super) fn read(
        &mut self,
        message: &Message,
        (myself, at_us): (NodeId, u64),
        facts: &mut Vec<Fact>,
    ) {
        let by = message.header.sender;
        if let Body::Fail(failed) = message.body {
            self.told.entry(failed).or_insert(by);
        }
        let (Body::Ping(ping) | Body::Pong(ping) | Body::Meet(ping)) = &message.body else {
            return;
        };
        if message.header.replica_of.is_some() && !self.replicas_withdraw {
            return;
        }
        for gossip in ping.gossip.entries().iter().filter(|it| it.node != myself) {
            let (node, report) = (gossip.node, (gossip.node, by));
            if !gossip.flags.intersects(FAILING) {
                self.withdrawn
                    .extend(self.reports.contains_key(&report).then_some(report));
            } else if message.header.replica_of.is_none() {
                self.withdrawn.retain(|other| *other != report);
                if self.reports.insert(report, at_us).is_none() {
                    facts.push(Fact::FailureReported { node, by });
                }
            }
        }
    }

    /// Whether a FAIL message is the first of its mark. On a link that is still connecting, another one can leave long after
    /// the mark was cleared.
    pub(super) fn is_first_message(&mut self, failed: NodeId, to: SocketAddr) -> bool {
        let counts = self.announced.entry(failed).or_default();
        let most = counts.values().copied().max().unwrap_or(0);
        let count = counts.entry(to).or_default();
        *count += 1;
        *count > most
    }

    /// The node has marked a peer FAIL by itself.
    pub(super) fn marks(
        &mut self,
        node: NodeId,
        table: &Table,
        (now_us, timeout_us): (u64, u64),
        facts: &mut Vec<Fact>,
    ) {
        match self.marks.insert(node, NodeFlags::FAIL) {
            Some(NodeFlags::FAIL) => return,
            Some(_) => {}
            // A node can suspect a peer and find the quorum in the same turn.
            None => facts.push(Fact::PossiblyFailing { node, silent_ms: 0 }),
        }
        let reports = self.reports.iter().filter(|((about, _), _)| *about == node);
        let reports = reports.map(|((_, by), at_us)| (*by, now_us - at_us));
        // We see the mark a moment after the node has counted the reports.
        let valid = reports.filter(|(_, age_us)| *age_us <= 2 * timeout_us + super::SEEN_WITHIN_US);
        facts.push(Fact::MarkedFailing {
            node,
            reports: (valid.map(|(by, age_us)| FailureReport {
                by,
                age_ms: (age_us.min(2 * timeout_us) / 1_000) as i64,
            }))
            .collect(),
            counted_self: table.myself().replica_of.is_none(),
            needed: table.quorum(),
        });
    }

    /// A node is new in the table, with the marks that gossip or the state file gave it.
    pub(super) fn adopt(&mut self, peer: &SavedNode) {
        match mark_of(peer) {
            Some(mark) => self.marks.insert(peer.id, mark),
            None => self.marks.remove(&peer.id),
        };
    }

    pub(super) fn forget(&mut self, removed: NodeId) {
        self.marks.remove(&removed);
        self.reports
            .retain(|(node, by), _| *node != removed && *by != removed);
    }

    /// Records the marks that have changed, except for the peers whose mark `comes_later`.
    pub(super) fn compare(
        &mut self,
        table: &Table,
        comes_later: impl Fn(NodeId) -> bool,
        times: (u64, u64),
        facts: &mut Vec<Fact>,
    ) {
        for peer in table.nodes.values().filter(|it| !comes_later(it.id)) {
            let (node, mark) = (peer.id, mark_of(peer));
            match (self.marks.get(&node).copied(), mark, self.told.get(&node)) {
                (before, _, _) if before == mark => continue,
                (_, Some(NodeFlags::FAIL), Some(&from)) => {
                    facts.push(Fact::FailReceived { node, from })
                }
                (_, Some(NodeFlags::FAIL), None) => self.marks(node, table, times, facts),
                (Some(NodeFlags::FAIL), ..) => {
                    facts.push(Fact::FailCleared {
                        node,
                        why: why_cleared(peer),
                    });
                    facts.extend(mark.map(|_| Fact::PossiblyFailing { node, silent_ms: 0 }));
                }
                (_, Some(_), _) => facts.push(Fact::PossiblyFailing { node, silent_ms: 0 }),
                (_, None, _) => facts.push(Fact::NoLongerPossiblyFailing { node }),
            }
            self.adopt(peer);
        }
        self.told.clear();
        self.record_withdrawals(facts);
    }

    pub(super) fn record_withdrawals(&mut self, facts: &mut Vec<Fact>) {
        for (node, by) in self.withdrawn.drain(..) {
            if self.reports.remove(&(node, by)).is_some() {
                facts.push(Fact::FailureReportWithdrawn { node, by });
            }
        }
    }
}

pub(super) fn mark_of(peer: &SavedNode) -> Option<NodeFlags> {
    [NodeFlags::FAIL, NodeFlags::PFAIL]
        .into_iter()
        .find(|mark| peer.flags.contains(*mark))
}

fn why_cleared(peer: &SavedNode) -> FailCleared {
    match (
        peer.flags.contains(NodeFlags::REPLICA),
        peer.slots.is_empty(),
    ) {
        (true, _) => FailCleared::ReplicaReachable,
        (false, true) => FailCleared::MasterWithoutSlots,
        (false, false) => FailCleared::NobodyServesItsSlots,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_late_fail_message_to_another_peer_is_no_new_mark() {
        let (mut failures, failed) = (Failures::default(), "a".repeat(40).parse().unwrap());
        let sent = [1, 2, 1, 3, 2, 3, 2].map(|port| ([127, 0, 0, 1], port).into());
        let are_first = sent.map(|to| failures.is_first_message(failed, to));
        assert_eq!(are_first, [true, false, true, false, false, false, true]);
    }
}
