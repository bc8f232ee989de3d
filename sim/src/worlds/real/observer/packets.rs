//! The packets that go into the event log.

use redrill_node::{Body, Fact, Message, NodeId, Packet};

use super::failures::mark_of;
use super::table::Table;

#[derive(Default)]
pub(super) struct Packets {
    /// We record what a node has read together with its next answer, which shows what it has made of it.
    unanswered: Vec<Fact>,
    /// The last FAIL message. The node sends it to each peer.
    last_fail: Option<Box<Packet>>,
}

impl Packets {
    /// Returns whether the packet waits for an answer.
    pub(super) fn read(&mut self, message: &Message, table: &Table, facts: &mut Vec<Fact>) -> bool {
        let master = table.myself().replica_of;
        let known = master.and_then(|id| table.nodes.get(&id));
        let is_rival = message.header.replica_of == master && known.and_then(mark_of).is_some();
        if !is_rival && table.agrees_with(message) {
            return false;
        }
        let packet = Packet::of(message);
        // The vote is recorded when it leaves, and must come after its request.
        let waits = message.body != Body::FailoverAuthRequest;
        let list = if waits { &mut self.unanswered } else { facts };
        list.push(Fact::PacketRead { packet });
        waits
    }

    pub(super) fn sent(&mut self, message: &Message, to: Option<NodeId>) -> Option<Fact> {
        if let Body::Update { node: about, .. } = message.body {
            return Some(Fact::UpdateSent { to: to?, about });
        }
        let packet = matches!(message.body, Body::Fail(_)).then(|| Packet::of(message))?;
        let is_new = self.last_fail.replace(packet.clone()).as_ref() != Some(&packet);
        is_new.then_some(Fact::PacketSent { packet })
    }

    /// The node has answered: it may send the same FAIL message again later.
    pub(super) fn answered(&mut self, facts: &mut Vec<Fact>) {
        facts.append(&mut self.unanswered);
        self.last_fail = None;
    }
}
