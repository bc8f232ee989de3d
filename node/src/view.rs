//! A read-only view of a node, for the simulator, scenarios and tests.

use redrill_cluster::{
    Cluster, NodeId, NodeTable, Peer, PeerIndex, ReplicationId, Slot, WriteRefusals, key_slot,
};

use crate::config::Config;
use crate::data::{commands, replication};
use crate::node::Node;
use crate::word::Word;

/// The state of one node. It borrows from the node, so it is cheap to create.
#[derive(Clone, Copy, Debug)]
pub struct NodeView<'a> {
    pub(crate) cluster: &'a Cluster,
    pub(crate) replication_id: ReplicationId,
    pub(crate) replication_offset: u64,
    pub(crate) master_link_up: bool,
    pub(crate) node: &'a Node,
}

/// The reply of a node to `GET`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ReadBack<'a> {
    /// The value of the key.
    Value(&'a Word),
    /// The key does not exist.
    Nil,
    /// An error with its code, such as `MOVED`.
    Error(String),
}

impl<'a> NodeView<'a> {
    #[must_use]
    pub fn id(&self) -> NodeId {
        self.cluster.myself().id
    }

    #[must_use]
    pub fn is_master(&self) -> bool {
        self.cluster.myself().is_master()
    }

    /// The id of its master. `None` for a master, and for a replica that does not know its master.
    #[must_use]
    pub fn master_id(&self) -> Option<NodeId> {
        Some(self.cluster.nodes()[self.cluster.myself().replica_of?].id)
    }

    /// Whether its `cluster_state` is `ok`.
    #[must_use]
    pub const fn state_ok(&self) -> bool {
        self.cluster.is_ok()
    }

    /// Why it would not execute a write to its own slots.
    #[must_use]
    pub const fn refusals(&self) -> WriteRefusals {
        self.node.refusals
    }

    /// `currentEpoch`.
    #[must_use]
    pub const fn current_epoch(&self) -> u64 {
        self.cluster.current_epoch()
    }

    /// The owner of a slot, as far as this node knows.
    #[must_use]
    pub fn owner(&self, slot: Slot) -> Option<NodeId> {
        Some(self.cluster.nodes()[self.cluster.owner(slot)?].id)
    }

    /// Every node that it knows, including itself.
    pub fn peers(&self) -> impl Iterator<Item = &'a Peer> {
        self.cluster
            .nodes()
            .peers()
            .map(|(_, peer): (PeerIndex, &Peer)| peer)
    }

    /// Its table of nodes and slot owners.
    #[must_use]
    pub const fn cluster(&self) -> &'a NodeTable {
        self.cluster.nodes()
    }

    /// Bytes that it sent on the cluster bus since it started.
    #[must_use]
    pub const fn bus_bytes_sent(&self) -> u64 {
        self.cluster.bytes_sent()
    }

    /// The id of its replication history (`master_replid`).
    #[must_use]
    pub const fn replication_id(&self) -> ReplicationId {
        self.replication_id
    }

    /// Its replication offset, bytes: how much of the stream a master has produced, or a replica
    /// has applied.
    #[must_use]
    pub const fn replication_offset(&self) -> u64 {
        self.replication_offset
    }

    /// Whether this replica is connected to its master and in sync.
    #[must_use]
    pub const fn master_link_up(&self) -> bool {
        self.master_link_up
    }

    /// Whether clients get `BUSY` because of a script.
    #[must_use]
    pub fn is_busy(&self) -> bool {
        (self.node.data.scripts.slow.as_ref()).is_some_and(|slow| slow.is_busy)
    }

    /// Whether it takes part in an atomic slot migration, or will try one again.
    #[must_use]
    pub fn migrates_slots(&self) -> bool {
        self.node.data.slot_migrations.has_work()
    }

    /// How many full copies of its master's data a replica has begun since it was last in sync.
    #[must_use]
    pub const fn unfinished_copies(&self) -> u16 {
        self.node.data.replication.unfinished_copies
    }

    /// Whether it is a replica whose master has refused its last attempt because of the password.
    #[must_use]
    pub fn is_refused(&self) -> bool {
        self.node.data.replication.is_refused()
    }

    /// Whether it has data of `DEBUG COLD-DATA`.
    #[must_use]
    pub const fn has_cold_data(&self) -> bool {
        self.node.data.store.cold_bytes > 0
    }

    /// Whether it has evicted a key since it started, or since `CONFIG RESETSTAT`.
    #[must_use]
    pub fn has_evicted(&self) -> bool {
        self.node.data.clients.stats.evicted_keys > 0
    }

    /// How old the data of a replica are, in whole seconds; `None` if it was never in sync with its master since it
    /// started or changed its master.
    #[must_use]
    pub fn data_age_s(&self) -> Option<u64> {
        let data = &self.node.data;
        let was_in_sync = self.master_link_up || data.replication.down_since_s() > 0;
        was_in_sync.then(|| replication::data_age_s(data).max(0).unsigned_abs())
    }

    #[must_use]
    pub const fn config(&self) -> &'a Config {
        &self.node.data.config
    }

    #[must_use]
    pub fn key_count(&self) -> usize {
        self.node.data.store.len()
    }

    /// The version of its data, as in [`redrill_cluster::Fact::Keyspace`].
    #[must_use]
    pub const fn data_version(&self) -> u64 {
        self.node.data.version
    }

    /// A digest of all keys and strings, which does not depend on their order.
    #[must_use]
    #[inline]
    pub fn keyspace_digest(&self) -> u64 {
        self.node.data.store.digest_of_strings()
    }

    /// The reply to `GET key` for a client that connects now, optionally after `ASKING`. The checks
    /// and the error texts are those of the real command. `None` while clients are paused, because
    /// the reply would have to wait. The node's state does not change.
    #[must_use]
    pub fn read_back(&self, key: &Word, asking: bool) -> Option<ReadBack<'a>> {
        commands::read_back(self.node, key, asking)
    }

    /// What this node has stored under a key of its own slots, even if it refuses clients because the cluster is down.
    /// `None` if it is not the owner of the slot, or if the value is not a string.
    #[must_use]
    pub fn stored(&self, key: &Word) -> Option<ReadBack<'a>> {
        let is_owner = self.is_master() && self.owner(key_slot(key)) == Some(self.id());
        is_owner.then(|| commands::stored(self.node, key).ok())?
    }
}
