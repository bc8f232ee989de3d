//! F: a node that marks a peer FAIL tells the others, and they mark it too.
//!
//! Otherwise voters refuse the first election, and the shard is down until the next one.

use redrill_node::Fact;
use rustc_hash::FxHashMap;

use super::duties::{Duties, TURN_US};
use super::{Check, Checker, ClusterModel, Findings};
use crate::log::trace::{Event, NodeNumber, Record};

#[derive(Default)]
pub(super) struct FailMessages {
    /// The failed node, and the `currentEpoch` in the message.
    to_believe: Duties<(NodeNumber, u64)>,
    to_send: Duties<NodeNumber, TURN_US>,
    /// When each node last sent a message about each failed one. Seen from outside, it can come before its mark.
    sent_us: FxHashMap<(NodeNumber, NodeNumber), u64>,
}

impl Checker for FailMessages {
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        record: &Record,
        findings: &mut Findings,
    ) {
        self.check_readers(cluster, record, findings);
        self.check_senders(cluster, record, findings);
        let Event::Node { node, fact } = &record.event else {
            return;
        };
        let now = (index, record.at_us);
        if let Fact::PacketRead { packet } = fact
            && let Some(failed) = packet.failed.and_then(|id| cluster.member(*node, id))
            && cluster.member(*node, packet.sender).is_some()
        {
            self.to_believe
                .add(*node, now, (failed, packet.current_epoch));
        } else if let Fact::MarkedFailing { node: failed, .. } = fact
            && let Some(failed) = cluster.member(*node, *failed)
            && has_connections(cluster, *node, record.at_us)
            && self.sent_us.get(&(*node, failed)) != Some(&record.at_us)
        {
            self.to_send.add(*node, now, failed);
        } else if let Fact::PacketSent { packet } = fact {
            let failed = packet.failed.and_then(|id| cluster.number(id));
            self.to_send.meet(*node, |it| Some(*it) == failed);
            (self.sent_us).extend(failed.map(|it| ((*node, it), record.at_us)));
        }
    }
}

impl FailMessages {
    fn check_readers(
        &mut self,
        cluster: &ClusterModel<'_>,
        record: &Record,
        findings: &mut Findings,
    ) {
        for duty in self.to_believe.due_before(record) {
            let (node, (failed, epoch)) = (duty.node, duty.what);
            // Other marks can end in the same turn. And a node may ignore a sender that has missed a failover.
            let is_ignored = cluster.node(node).is_some_and(|now| {
                now.view.votes(failed)
                    && !now.view.peer(failed).failed
                    && now.view.peer(failed).marked_us < duty.at_us
                    && epoch >= now.current_epoch
            });
            if is_ignored && !findings.has(Check::FailSpreads, node) {
                let [name, peer] = [node, failed].map(|it| cluster.name(it));
                let words = format!("{name} read a FAIL message about {peer}, but did not mark it");
                findings.violation(
                    Check::FailSpreads,
                    duty.at_us,
                    &[node, failed],
                    &[duty.index],
                    words,
                );
            }
        }
    }

    fn check_senders(
        &mut self,
        cluster: &ClusterModel<'_>,
        record: &Record,
        findings: &mut Findings,
    ) {
        for duty in self.to_send.due_before(record) {
            let nodes = [duty.node, duty.what];
            let [name, peer] = nodes.map(|it| cluster.name(it));
            let words = format!("{name} marked {peer} FAIL, but sent no FAIL message");
            findings.violation(Check::FailSpreads, duty.at_us, &nodes, &[duty.index], words);
        }
    }
}

/// Whether a node has surely had a connection to another one from this time on, on which we would see its message.
pub(super) fn has_connections(cluster: &ClusterModel<'_>, node: NodeNumber, from_us: u64) -> bool {
    let since_us = from_us.saturating_sub(2 * cluster.node_timeout_us());
    let links = &cluster.connectivity;
    let is_calm = |it: NodeNumber| {
        cluster.keeps_time_since(it, since_us)
            && links.last_recovered_us(it).max(links.resumes_by_us(it)) <= since_us
            && links
                .active()
                .iter()
                .all(|fault| !fault.nodes.contains(&it))
            && !cluster.membership.has_left(it)
    };
    // It may know only the old address of a peer that has moved.
    let mut peers = cluster
        .running()
        .filter(|it| !it.1.has_moved)
        .map(|(peer, _)| peer);
    is_calm(node) && peers.any(|it| it != node && is_calm(it) && links.are_connected(node, it))
}

#[cfg(test)]
mod tests {
    use redrill_node::{MessageKind, Packet};

    use super::super::test_log::{Log, id};
    use super::super::test_packets::packet;
    use super::*;

    fn message() -> Packet {
        Packet {
            failed: Some(id("m1")),
            ..packet(MessageKind::Fail, "m3")
        }
    }

    #[test]
    fn a_node_believes_a_fail_message() {
        let mut log = Log::with_packets(&[]);
        log.reads("m2", message());
        assert_eq!(
            log.clone().said(Check::FailSpreads),
            "m2 read a FAIL message about m1, but did not mark it"
        );
        assert_eq!(
            log.believes_failure("m2", "m1").said(Check::FailSpreads),
            ""
        );
    }

    #[test]
    fn a_node_announces_its_mark() {
        let mut log = Log::with_packets(&[]);
        log.marks("m3", "m1", &[], true);
        assert_eq!(
            log.clone().said(Check::FailSpreads),
            "m3 marked m1 FAIL, but sent no FAIL message"
        );
        assert_eq!(log.sends("m3", message()).said(Check::FailSpreads), "");
    }

    #[test]
    fn a_message_counts_before_its_mark_only_in_the_same_moment() {
        for (later_ms, is_fine) in [(0, true), (1, false)] {
            let mut log = Log::with_packets(&[]);
            log.sends("m3", message()).later(later_ms);
            let said = log.marks("m3", "m1", &[], true).said(Check::FailSpreads);
            assert_eq!(said.is_empty(), is_fine);
        }
    }

    #[test]
    fn a_node_whose_peers_have_all_moved_may_have_nobody_to_tell() {
        let mut log = Log::with_packets(&[]);
        for node in 0..6 {
            let address = format!("10.0.1.{node}:6379");
            log.event(Event::AddressChanged { node, address });
        }
        log.marks("m3", "m1", &[], true);
        assert_eq!(log.said(Check::FailSpreads), "");
    }
}
