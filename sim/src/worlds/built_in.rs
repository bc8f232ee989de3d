//! The shortcuts of built-in nodes: the director gets their status and their keys from their memory.

use redrill_node::{
    Config, NodeFlags, NodeTable, NodeView, ReadBack, SLOT_COUNT, SlotSet, write_digest_of,
};

use crate::client::WrittenKey;
use crate::director::status::{Info, NodeStatus, Peer};
use crate::director::world::{KeyReply, KeyRequest};

impl NodeStatus for NodeView<'_> {
    fn myself(&self) -> Peer<'_> {
        line(self.cluster().myself(), self.cluster())
    }

    fn peers(&self) -> Box<dyn Iterator<Item = Peer<'_>> + '_> {
        Box::new(NodeView::peers(self).map(|peer| line(peer, self.cluster())))
    }

    fn node_count(&self) -> usize {
        self.cluster().node_count()
    }

    fn importing(&self) -> SlotSet {
        let table = self.cluster();
        let slots = (0..SLOT_COUNT as u16).take_while(|_| table.is_importing_any());
        (slots.filter(|slot| table.importing_from(*slot).is_some())).collect()
    }

    fn info(&self) -> Info {
        Info {
            state_ok: self.state_ok(),
            current_epoch: self.current_epoch(),
            replication_id: self.replication_id(),
            replication_offset: self.replication_offset(),
            in_sync: self.master_link_up(),
            data_age_s: self.data_age_s().filter(|_| !self.is_master()),
            keys: self.key_count() as u64,
            keys_in_other_databases: 0,
            is_out_of_memory: Some(self.refusals().out_of_memory),
            lacks_replicas: Some(self.refusals().too_few_replicas),
            is_busy: Some(self.is_busy()),
            migrates_slots: Some(self.migrates_slots()),
            unfinished_copies: Some(self.unfinished_copies()),
            is_refused: Some(self.is_refused()),
            has_evicted: Some(self.has_evicted()),
            has_cold_data: Some(self.has_cold_data()),
            bus_bytes_sent: Some(self.bus_bytes_sent()),
            data_version: Some(self.data_version()),
        }
    }

    fn lists_replicas(&self) -> bool {
        NodeView::peers(self).all(|peer| {
            let offset = if peer.id == self.id() {
                self.replication_offset()
            } else {
                peer.offset
            };
            peer.is_master() || offset != 0
        })
    }

    fn config(&self) -> Option<&Config> {
        Some(NodeView::config(self))
    }

    fn keyspace_digest(&self) -> Option<u64> {
        Some(NodeView::keyspace_digest(self))
    }
}

fn line<'a>(peer: &'a redrill_node::Peer, table: &NodeTable) -> Peer<'a> {
    let master = peer.replica_of.and_then(|master| table.get(master));
    let announced = master.filter(|_| peer.is_replica()).unwrap_or(peer);
    Peer {
        id: peer.id,
        address: &peer.address,
        flags: peer.flags - NodeFlags::MEET - NodeFlags::MIGRATE_TO,
        master: master.map(|master| master.id),
        config_epoch: announced.config_epoch,
        slots: &peer.slots,
        ping_sent: peer.ping_sent(),
    }
}

/// Answers at once. The simulated network works again during the audit, so thousands of requests would only take
/// time. The node checks the request exactly like one of a client.
pub(super) fn read(view: NodeView<'_>, key: &WrittenKey, request: KeyRequest) -> KeyReply {
    let read = match request {
        KeyRequest::Get => view.read_back(&key.key, false),
        KeyRequest::Asking => view.read_back(&key.key, true),
        KeyRequest::Stored => view.stored(&key.key),
    };
    match read {
        Some(ReadBack::Value(value)) => KeyReply::Found(Some(write_digest_of(key.digest, value))),
        Some(ReadBack::Nil) => KeyReply::Found(None),
        Some(ReadBack::Error(text)) => KeyReply::Error(text),
        None => KeyReply::Silent,
    }
}
