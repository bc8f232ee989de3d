//! What the director knows about a node: what a real server answers to `CLUSTER NODES`, `CLUSTER INFO` and `INFO`.
//!
//! [`ServerStatus`] is made from these answers. Built-in nodes implement [`NodeStatus`] on their own memory, because
//! with 1000 nodes the director compares a million pairs of node and peer every 100 ms.

mod server;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use redrill_node::{Address, Config, NodeFlags, NodeId, ReplicationId, SlotSet, WallMillis};
pub use server::{ServerStatus, StatusError};

/// The state of a node whose process runs. Reading it takes no simulated time.
pub trait NodeStatus {
    /// The line of the node itself.
    fn myself(&self) -> Peer<'_>;

    /// Every node that it knows, including itself, in any order.
    fn peers(&self) -> Box<dyn Iterator<Item = Peer<'_>> + '_>;

    /// The number of [`Self::peers`].
    fn node_count(&self) -> usize;

    /// The slots that `CLUSTER SETSLOT` has begun to move to this node.
    fn importing(&self) -> SlotSet;

    fn info(&self) -> Info;

    /// Whether it is known that its `CLUSTER SLOTS` has all replicas. That leaves out those with the offset 0.
    fn lists_replicas(&self) -> bool {
        false
    }

    /// Its settings now. Without them, the director assumes those of the drill.
    fn config(&self) -> Option<&Config>;

    /// A digest that is equal on nodes with the same keys and values. It takes time to compute.
    fn keyspace_digest(&self) -> Option<u64>;
}

/// A line of `CLUSTER NODES`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Peer<'a> {
    pub id: NodeId,
    pub address: &'a Address,
    pub flags: NodeFlags,
    /// `None` for a master, and for a replica whose master is unknown.
    pub master: Option<NodeId>,
    /// A replica shows that of its master.
    pub config_epoch: u64,
    pub slots: &'a Arc<SlotSet>,
    /// When the oldest unanswered ping was sent, by the clock of the sender.
    pub ping_sent: Option<WallMillis>,
}

/// From `CLUSTER INFO` and `INFO`. `None` means that the server does not tell, except in `data_age_s`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Info {
    /// `cluster_state:ok`.
    pub state_ok: bool,
    pub current_epoch: u64,
    pub replication_id: ReplicationId,
    /// Bytes of the stream that a master has produced, or a replica has applied.
    pub replication_offset: u64,
    /// Whether it is a replica with `master_link_status:up`.
    pub in_sync: bool,
    /// Seconds since a replica heard from its master. `None`: it has never been in sync with this master.
    pub data_age_s: Option<u64>,
    pub keys: u64,
    /// Those of them that are not in database 0.
    pub keys_in_other_databases: u64,
    /// Whether writes get `OOM`.
    pub is_out_of_memory: Option<bool>,
    /// Whether writes get `NOREPLICAS`.
    pub lacks_replicas: Option<bool>,
    /// Whether clients get `BUSY` because of a script.
    pub is_busy: Option<bool>,
    /// Whether it takes part in an atomic slot migration.
    pub migrates_slots: Option<bool>,
    /// Full copies of its master's data that a replica has begun since it was last in sync.
    pub unfinished_copies: Option<u16>,
    /// Whether it is a replica whose master has refused its last attempt because of the password.
    pub is_refused: Option<bool>,
    /// Whether it has evicted keys since it started.
    pub has_evicted: Option<bool>,
    /// Whether it has data of `[data]`.
    pub has_cold_data: Option<bool>,
    /// Bytes that it sent on the cluster bus since it started.
    pub bus_bytes_sent: Option<u64>,
    /// See [`redrill_node::Fact::Keyspace`].
    pub data_version: Option<u64>,
}

impl Peer<'_> {
    #[must_use]
    pub const fn is_master(&self) -> bool {
        self.flags.contains(NodeFlags::MASTER)
    }

    /// Whether it is a master with slots.
    #[must_use]
    pub fn votes(&self) -> bool {
        self.is_master() && !self.slots.is_empty()
    }

    /// FAIL.
    #[must_use]
    pub const fn is_failed(&self) -> bool {
        self.flags.contains(NodeFlags::FAIL)
    }

    /// PFAIL or FAIL.
    #[must_use]
    pub const fn is_failing(&self) -> bool {
        self.is_failed() || self.flags.contains(NodeFlags::PFAIL)
    }

    #[must_use]
    pub const fn in_handshake(&self) -> bool {
        self.flags.contains(NodeFlags::HANDSHAKE)
    }
}
