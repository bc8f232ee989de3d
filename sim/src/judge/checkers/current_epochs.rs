//! V4: a node adopts a higher `currentEpoch` from each packet of a member.
//!
//! Otherwise its next election uses an epoch that is over, and all voters refuse.

use redrill_node::{Fact, MessageKind};

use super::duties::Duties;
use super::{Check, Checker, ClusterModel, Findings};
use crate::log::trace::{Event, Record};

#[derive(Default)]
pub(super) struct CurrentEpochs(Duties<u64>);

impl Checker for CurrentEpochs {
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        record: &Record,
        findings: &mut Findings,
    ) {
        for duty in self.0.due_before(record) {
            let (node, read) = (duty.node, duty.what);
            let own = cluster.node(node).map_or(read, |now| now.current_epoch);
            if own < read
                && !cluster.membership.has_left(node)
                && !findings.has(Check::EpochSpreads, node)
            {
                let name = cluster.name(node);
                let words = format!("{name} read currentEpoch {read} in a packet, but kept {own}");
                findings.violation(
                    Check::EpochSpreads,
                    duty.at_us,
                    &[node],
                    &[duty.index],
                    words,
                );
            }
        }
        if let Event::Node {
            node,
            fact: Fact::PacketRead { packet },
        } = &record.event
            && cluster.member(*node, packet.sender).is_some()
            // We record a request before we can ask a real server what it has made of it.
            && packet.kind != MessageKind::FailoverAuthRequest
        {
            self.0
                .add(*node, (index, record.at_us), packet.current_epoch);
        }
    }
}

#[cfg(test)]
mod tests {
    use redrill_node::Packet;

    use super::super::test_log::Log;
    use super::super::test_packets::packet;
    use super::*;

    #[test]
    fn a_node_adopts_the_epoch_of_a_ping() {
        let mut log = Log::with_packets(&[]);
        log.reads(
            "r1",
            Packet {
                current_epoch: 9,
                ..packet(MessageKind::Ping, "m2")
            },
        );
        assert_eq!(
            log.clone().said(Check::EpochSpreads),
            "r1 read currentEpoch 9 in a packet, but kept 3"
        );
        log.fact("r1", Fact::CurrentEpoch { epoch: 9 });
        assert_eq!(log.said(Check::EpochSpreads), "");
    }
}
