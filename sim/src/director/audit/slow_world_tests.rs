//! Tests the audit with a world in which each request takes time.

use std::net::SocketAddr;

use redrill_node::{CommandLine, Word};

use super::*;
use crate::director::status::{NodeStatus, ServerStatus};
use crate::director::world::CommandId;
use crate::log::trace::Event;
use crate::machine::disk::HostDisk;
use crate::machine::network::{FaultNumber, Network};
use crate::scenario::samples::cluster;
use crate::scenario::{CrashKind, NodeChange};

/// Three masters. The last one owns slot 0.
struct SlowWorld {
    reply: fn(NodeNumber, KeyRequest) -> KeyReply,
    open: Option<(NodeNumber, KeyRequest)>,
}

impl World for SlowWorld {
    fn look(&self, node: NodeNumber, look: &mut dyn FnMut(&dyn NodeStatus)) -> bool {
        let (id, slots) = ("a".repeat(40), if node == 2 { "0" } else { "" });
        let nodes = format!("{id} :1@2 myself,master - 0 0 1 connected {slots}");
        let info = format!("master_replid:{id}\nmaster_repl_offset:0");
        let state = "cluster_state:fail\ncluster_current_epoch:1";
        look(&ServerStatus::parse(&nodes, state, &info).unwrap());
        true
    }

    fn read(&mut self, node: NodeNumber, _: &WrittenKey, request: KeyRequest) -> KeyReply {
        let Some(open) = self.open.take() else {
            self.open = Some((node, request));
            return KeyReply::Pending;
        };
        assert_eq!(open, (node, request));
        (self.reply)(node, request)
    }

    fn answers(&self, _: NodeNumber) -> bool {
        true
    }
    fn runs(&self, _: NodeNumber) -> bool {
        true
    }
    fn clients_are_idle(&self) -> bool {
        true
    }
    fn take_written(&mut self) -> Vec<WrittenKey> {
        Vec::new()
    }
    fn change_node(&mut self, _: NodeNumber, _: NodeChange) {}
    fn edit_config(&mut self, _: NodeNumber, _: &mut dyn FnMut(&mut redrill_node::Config)) {}
    fn start(&mut self, _: NodeNumber) {}
    fn crash(&mut self, _: NodeNumber, _: CrashKind) {}
    fn freeze(&mut self, _: NodeNumber) {}
    fn thaw(&mut self, _: NodeNumber) {}
    fn change_network(&mut self, _: &mut dyn FnMut(&mut Network)) {}
    fn jump_clock(&mut self, _: NodeNumber, _: i64) {}
    fn change_disk(&mut self, _: NodeNumber, _: &dyn Fn(&mut HostDisk)) {}
    fn take_processor(&mut self, _: NodeNumber, _: FaultNumber, _: Option<f64>) {}
    fn operate(&mut self, _: CommandId, _: NodeNumber, _: CommandLine, _: u64) {}
    fn start_clients(&mut self) {}
    fn set_load(&mut self, _: f64) {}
}

/// Audits one key of slot 0: after how many ms, with which value, and from which node.
fn audit(reply: fn(NodeNumber, KeyRequest) -> KeyReply) -> (u64, Option<u64>, Option<NodeNumber>) {
    let key = WrittenKey {
        digest: 1,
        slot: 0,
        key: Word::from_static(b"k"),
    };
    let addresses = [7000, 7001, 7002].map(|port| SocketAddr::from(([10, 0, 0, 1], port)));
    let nodes = cluster(3, 0).cluster.nodes;
    let mut reader = KeyReader::new(vec![key], &nodes, Addresses::plain(&addresses), 0);
    let (mut world, recorder) = (SlowWorld { reply, open: None }, RefCell::default());
    let mut times_ms = (0..10_000).step_by(100);
    let done_ms = times_ms.find(|ms| reader.continue_reading(ms * 1000, &mut world, &recorder));
    let Event::Audited { found, node, .. } = recorder.take().take_records()[0].event else {
        panic!("the key was not audited");
    };
    (done_ms.unwrap(), found, node)
}

fn error(text: &str) -> KeyReply {
    KeyReply::Error(text.to_owned())
}

#[test]
fn the_audit_follows_redirects_with_one_request_at_a_time() {
    let audited = audit(|node, request| match (node, request) {
        (0, _) => error("MOVED 0 10.0.0.1:7002"),
        (1, KeyRequest::Asking) => KeyReply::Found(Some(7)),
        _ => error("ASK 0 10.0.0.1:7001"),
    });
    assert_eq!(audited, (300, Some(7), Some(1)));
}

#[test]
fn the_audit_asks_the_owner_of_the_slot_what_it_has_stored_if_the_cluster_stays_down() {
    let audited = audit(|_, request| match request {
        KeyRequest::Stored => KeyReply::Found(Some(7)),
        KeyRequest::Get | KeyRequest::Asking => error("CLUSTERDOWN The cluster is down"),
    });
    assert_eq!(audited, (5200, Some(7), Some(2)));
}

#[test]
fn a_key_is_unread_and_not_lost_if_no_node_answers() {
    let (_, found, node) = audit(|_, _| KeyReply::Silent);
    assert_eq!((found, node), (None, None));
}
