//! C: after `CLUSTER FORGET`, gossip does not bring the node back for a minute.
//!
//! An operator removes a node from all others, one after another. That only works because the first ones ignore what the
//! last ones still say. A MEET brings the node back at any time, and a restart ends the ban.

use litemap::LiteMap;
use redrill_node::{Fact, MessageKind};
use rustc_hash::FxHashMap;

use super::membership::BLACKLIST_US;
use super::{Check, Checker, ClusterModel, Findings};
use crate::log::trace::{Event, NodeNumber, Record};

/// Servers count the minute in whole seconds, µs.
const ROUNDING_US: u64 = 2_000_000;

#[derive(Default)]
pub(super) struct ForgottenNodes {
    /// By node and peer: when it removed the peer.
    removed_us: FxHashMap<(NodeNumber, NodeNumber), u64>,
    /// When each node last read a MEET.
    met_us: LiteMap<NodeNumber, u64>,
}

impl Checker for ForgottenNodes {
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        Record { at_us, event }: &Record,
        findings: &mut Findings,
    ) {
        let Event::Node { node, fact } = event else {
            return;
        };
        if let Fact::NodeRemoved { node: peer } = fact
            && let Some(peer) = cluster.member(*node, *peer)
        {
            self.removed_us.insert((*node, peer), *at_us);
        } else if matches!(fact, Fact::PacketRead { packet } if packet.kind == MessageKind::Meet) {
            self.met_us.insert(*node, *at_us);
        } else if let Fact::NodeAdded { node: peer, .. } = fact
            && let Some(peer) = cluster.number(*peer)
            && let Some(removed_us) = self.removed_us.remove(&(*node, peer))
            && at_us - removed_us < BLACKLIST_US - ROUNDING_US
            && cluster
                .membership
                .was_told_to_forget(*node, peer, removed_us)
            && cluster.keeps_time_since(*node, removed_us)
            && self
                .met_us
                .get(node)
                .is_none_or(|it| it + cluster.node_timeout_us() + ROUNDING_US < removed_us)
        {
            let [name, other] = [*node, peer].map(|it| cluster.name(it));
            let after_s = (at_us - removed_us) as f64 / 1e6;
            let words = format!(
                "{name} added {other} again {after_s:.1} s after CLUSTER FORGET, without a MEET"
            );
            findings.violation(Check::Forget, *at_us, &[*node, peer], &[index], words);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::test_log::{Log, id};
    use super::super::test_packets::packet;
    use super::*;

    fn forgotten() -> Log {
        let mut log = Log::with_packets(&[]);
        log.fact("m1", Fact::NodeRemoved { node: id("r3") });
        log.later(1).event(Event::Operator {
            node: 0,
            command: "CLUSTER FORGET {id:r3}".into(),
            reply: "OK".into(),
            failed: false,
            optional: false,
        });
        log
    }

    fn returns(log: &mut Log) -> String {
        let (node, suspected, failed) = (id("r3"), false, false);
        log.fact(
            "m1",
            Fact::NodeAdded {
                node,
                suspected,
                failed,
            },
        )
        .said(Check::Forget)
    }

    #[test]
    fn a_forgotten_node_returns_only_after_a_minute_or_by_a_meet() {
        assert!(returns(forgotten().later(9000)).starts_with("m1 added r3 again 9.0 s after"));
        assert_eq!(returns(forgotten().later(60_000)), "");
        assert_eq!(
            returns(forgotten().reads("m1", packet(MessageKind::Meet, "r3"))),
            ""
        );
    }
}
