//! V2: a replica waits before it asks for votes, and longer for each sibling with newer data.
//!
//! This is the bound of A1: without it, a replica that lags can win although another one has the writes. A sibling counts
//! if the candidate has read its offset (`clusterGetSlaveRank`). We judge the first election after a FAIL mark, because
//! its delay cannot begin before the mark.

use litemap::LiteMap;
use redrill_node::{Fact, MessageKind, Packet, Quirk};

use super::election_delays::{least_delay_us, longest_delay_us};
use super::{Check, Checker, ClusterModel, Findings};
use crate::log::trace::{Event, NodeNumber, Record};

/// We see the mark of a real server after it has saved it, µs.
const SLACK_US: u64 = 20_000;

#[derive(Default)]
pub(super) struct Ranks(LiteMap<NodeNumber, Replica>);

#[derive(Default)]
struct Replica {
    /// When it marked its master FAIL, if it had no election then and has not asked for votes since.
    marked_us: Option<u64>,
    /// The last time at which it may have planned an election.
    active_us: Option<u64>,
    /// The last packet of each sibling, and when it was read.
    heard: LiteMap<NodeNumber, (u64, Box<Packet>)>,
}

impl Checker for Ranks {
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
        let Some((model, master)) = (cluster.node(*node)).and_then(|it| Some((it, it.replica_of?)))
        else {
            return;
        };
        let replica = self.0.entry(*node).or_default();
        let is_master = |id| cluster.number(id) == Some(master);
        let has_failed = model.view.peer(master).failed;
        if let Fact::MarkedFailing { node: id, .. } | Fact::FailReceived { node: id, .. } = fact
            && is_master(*id)
        {
            let rest_us = model.settings.retry_us() + longest_delay_us(&model.view, master);
            let is_idle = replica.active_us.is_none_or(|it| it + rest_us < *at_us);
            replica.marked_us = (is_idle && !has_failed).then_some(*at_us);
        } else if matches!(fact, Fact::ManualFailoverAccepted { .. })
            || matches!(fact, Fact::FailCleared { node, .. } | Fact::NodeRemoved { node } if is_master(*node))
            || matches!(fact, Fact::Role { .. }) && has_failed
        {
            (replica.marked_us, replica.active_us) = (None, Some(*at_us));
        } else if let Fact::PacketRead { packet } = fact
            && let Some(sender) = cluster.member(*node, packet.sender)
            && (packet.replica_of.is_some_and(is_master) || replica.heard.contains_key(&sender))
        {
            replica.heard.insert(sender, (*at_us, packet.clone()));
        } else if let Fact::PacketSent { packet } = fact
            && packet.kind == MessageKind::FailoverAuthRequest
        {
            if let Some(words) = replica.haste(cluster, *node, packet, *at_us) {
                findings.violation(Check::Rank, *at_us, &[*node], &[index], words);
            }
            (replica.marked_us, replica.active_us) = (None, Some(*at_us));
        }
    }
}

impl Replica {
    /// What is wrong with the time of a request.
    fn haste(
        &self,
        cluster: &ClusterModel<'_>,
        node: NodeNumber,
        request: &Packet,
        now_us: u64,
    ) -> Option<String> {
        let marked_us = (self.marked_us)
            .filter(|it| cluster.keeps_time_since(node, it.saturating_sub(SLACK_US)))?;
        let model = cluster.node(node)?;
        let better = self.heard.iter().filter(|(sibling, (read_us, packet))| {
            (marked_us..now_us.saturating_sub(SLACK_US)).contains(read_us)
                && packet.replica_of == request.replica_of
                && model.view.peer(**sibling).replica_of == model.replica_of
                && packet.offset > request.offset
                && !packet.no_failover
        });
        let better: Vec<NodeNumber> = better.map(|(sibling, _)| *sibling).collect();
        if better.is_empty() && cluster.may_have(node, Quirk::BestReplicaDoesNotWait) {
            return None;
        }
        let is_scaled = cluster.may_have(node, Quirk::DelayScalesWithTimeout);
        let least_us = least_delay_us(model.settings.node_timeout_us, is_scaled, better.len());
        let why = match &better[..] {
            [] => "for the FAIL message to spread".to_owned(),
            _ => format!(
                "because it knew of newer data on {}",
                cluster.names(&better)
            ),
        };
        (now_us + SLACK_US < marked_us + least_us).then(|| {
            format!(
                "{} asked for votes {} ms after it had marked its master FAIL, but must wait {} ms {why}",
                cluster.name(node),
                (now_us - marked_us) / 1000,
                least_us / 1000,
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::super::test_log::{Log, id};
    use super::super::test_packets::packet;
    use super::*;

    /// `r1` has offset 100, and hears that of its sibling `r2` while it waits.
    fn asks_after(ms: u64, offset: u64) -> String {
        let mut log = Log::with_packets(&[]);
        log.trace.header.engine = redrill_node::Engine::Redis70;
        log.sees_replica("r1", "r2", "m1")
            .believes_failure("r1", "m1");
        let replica_of = Some(id("m1"));
        log.later(100).reads(
            "r1",
            Packet {
                offset,
                replica_of,
                ..packet(MessageKind::Pong, "r2")
            },
        );
        log.later(ms - 100)
            .sends("r1", packet(MessageKind::FailoverAuthRequest, "r1"));
        log.said(Check::Rank)
    }

    #[test]
    fn a_replica_waits_a_second_for_a_sibling_with_newer_data() {
        assert_eq!(asks_after(1500, 101), "");
        assert!(
            asks_after(1400, 101)
                .ends_with("must wait 1500 ms because it knew of newer data on r2")
        );
    }

    #[test]
    fn the_best_replica_waits_half_a_second() {
        assert_eq!(asks_after(500, 100), "");
        assert!(asks_after(400, 100).ends_with("must wait 500 ms for the FAIL message to spread"));
    }
}
