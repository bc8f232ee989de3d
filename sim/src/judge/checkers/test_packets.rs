//! Packets and contact for the event logs of tests, and what a single check says about such a log.

use redrill_node::{Fact, MessageKind, Packet, SlotClaim};

use super::Check;
use super::test_log::{Log, THIRDS, id, number};
use crate::log::contact::ContactChange;
use crate::log::evidence::Evidence;
use crate::log::trace::Event;
use crate::scenario::hosts::Port;

/// A packet of a node that has its role of the beginning.
pub(super) fn packet(kind: MessageKind, sender: &str) -> Packet {
    let master = sender.strip_prefix('r').map(|shard| format!("m{shard}"));
    Packet {
        kind,
        sender: id(sender),
        replica_of: master.map(|name| id(&name)),
        current_epoch: 3,
        config_epoch: 0,
        offset: 100,
        is_forced: false,
        no_failover: false,
        failed: None,
        claim: None,
    }
}

/// A packet that gives the slots of `m1` to a node.
pub(super) fn claim(kind: MessageKind, sender: &str, owner: &str, epoch: u64) -> Packet {
    let (owner, slots) = (id(owner), vec![THIRDS[0]]);
    Packet {
        claim: Some(SlotClaim {
            owner,
            epoch,
            slots,
        }),
        ..packet(kind, sender)
    }
}

impl Log {
    /// [`Log::formed`] with all kinds of evidence, and these directives.
    pub(super) fn with_packets(directives: &[(&str, &str)]) -> Self {
        let mut log = Self::formed();
        let header = &mut log.trace.header;
        header.evidence.extend(Evidence::ALL);
        (header.config).extend(directives.iter().map(|it| (it.0.into(), it.1.into())));
        log
    }

    pub(super) fn reads(&mut self, node: &str, packet: Packet) -> &mut Self {
        self.fact(
            node,
            Fact::PacketRead {
                packet: packet.into(),
            },
        )
    }

    pub(super) fn sends(&mut self, node: &str, packet: Packet) -> &mut Self {
        self.fact(
            node,
            Fact::PacketSent {
                packet: packet.into(),
            },
        )
    }

    /// A node marks another one FAIL because `m3` says so.
    pub(super) fn believes_failure(&mut self, node: &str, failed: &str) -> &mut Self {
        let (failed, from) = (id(failed), id("m3"));
        self.fact(node, Fact::FailReceived { node: failed, from })
    }

    pub(super) fn sees_replica(&mut self, node: &str, replica: &str, master: &str) -> &mut Self {
        let (peer, replica_of) = (id(replica), Some(id(master)));
        self.fact(
            node,
            Fact::PeerRole {
                node: peer,
                replica_of,
            },
        )
    }

    pub(super) fn loses_stream(&mut self, replica: &str, master: &str) -> &mut Self {
        self.event(Event::Contact(Box::new(ContactChange {
            port: Port::Client,
            lost: vec![(number(replica), number(master))],
            regained: Vec::new(),
        })))
    }

    /// Ends the log a second later, and returns the first violation of a check; empty if there is none.
    pub(super) fn said(&mut self, check: Check) -> String {
        let findings = self.later(1000).check();
        let mut violations = findings.violations.iter();
        let first = violations.find(|violation| violation.check == check);
        first
            .map(|violation| violation.words.clone())
            .unwrap_or_default()
    }
}
