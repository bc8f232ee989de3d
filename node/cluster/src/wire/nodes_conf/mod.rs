//! The state file (`nodes.conf`), which a node reads after a restart. The output of `CLUSTER NODES`
//! has the same lines.

mod error;
mod parse;
#[cfg(test)]
mod tests;

use std::fmt::Write;
use std::net::IpAddr;
use std::sync::Arc;

use crate::identity::{Address, NodeFlags};
use crate::ids::NodeId;
use crate::slot::{Slot, SlotSet};

pub use error::NodesConfError;
pub use parse::parse_cluster_nodes;

/// The names of the flags, in the order of the file (`redisNodeFlagsTable`).
const FLAG_NAMES: [(NodeFlags, &str); 8] = [
    (NodeFlags::MYSELF, "myself"),
    (NodeFlags::MASTER, "master"),
    (NodeFlags::REPLICA, "slave"),
    (NodeFlags::PFAIL, "fail?"),
    (NodeFlags::FAIL, "fail"),
    (NodeFlags::HANDSHAKE, "handshake"),
    (NodeFlags::NOADDR, "noaddr"),
    (NodeFlags::NOFAILOVER, "nofailover"),
];

/// The content of `nodes.conf`.
#[derive(Clone, PartialEq, Debug)]
pub struct SavedState {
    /// All known nodes. The node itself is the one with the flag `MYSELF`.
    pub nodes: Vec<SavedNode>,
    /// `currentEpoch`: the highest epoch that the node has seen.
    pub current_epoch: u64,
    /// `lastVoteEpoch`: the epoch in which the node last voted.
    pub last_vote_epoch: u64,
}

/// One line of `nodes.conf`.
#[derive(Clone, PartialEq, Debug)]
pub struct SavedNode {
    pub id: NodeId,
    pub address: Address,
    /// Host name that the node announces.
    pub hostname: Option<Box<str>>,
    /// The id of its shard, if the engine has shards and the file contains it (from Redis 7.2 on).
    pub shard_id: Option<NodeId>,
    pub flags: NodeFlags,
    /// The master of a replica.
    pub replica_of: Option<NodeId>,
    /// When the unanswered ping was sent, Unix ms; 0 if there is none.
    pub ping_sent_ms: i64,
    /// When the last pong arrived, Unix ms.
    pub pong_received_ms: i64,
    pub config_epoch: u64,
    /// Whether the link was up when the file was written.
    pub link_up: bool,
    /// The slots that it owns.
    pub slots: Arc<SlotSet>,
    /// Slots that this node is migrating, and their targets. Only for `MYSELF`.
    pub migrating: Vec<(Slot, NodeId)>,
    /// Slots that this node is importing, and their sources. Only for `MYSELF`.
    pub importing: Vec<(Slot, NodeId)>,
}

impl SavedState {
    /// The text of the state file (`clusterSaveConfig`).
    #[must_use]
    pub fn to_text(&self) -> String {
        let mut text = String::with_capacity(160 * (self.nodes.len() + 1));
        for node in &self.nodes {
            node.describe(&mut text);
            text.push('\n');
        }
        let (current, last_vote) = (self.current_epoch, self.last_vote_epoch);
        let _ = writeln!(
            text,
            "vars currentEpoch {current} lastVoteEpoch {last_vote}"
        );
        text
    }

    /// Parses a state file (`clusterLoadConfig`). `None` if it is empty, because Redis treats an
    /// empty file like a missing one.
    ///
    /// This is stricter than Redis, which would accept some damaged files. The last line must end
    /// with a line break, and both epochs must be in the `vars` line: without them, a node would
    /// forget its vote. A node or a slot may occur only once, and numbers must be valid.
    ///
    /// # Errors
    /// [`NodesConfError`] with the line, the column, the field and a hint.
    pub fn parse(text: &[u8]) -> Result<Option<Self>, NodesConfError> {
        parse::state(text)
    }
}

impl SavedNode {
    /// Appends the node's line, without a line end (`clusterGenNodeDescription`).
    pub fn describe(&self, out: &mut String) {
        let Address { ip, port, bus_port } = self.address;
        let _ = write!(out, "{} {}:{port}@{bus_port}", self.id, ip_text(ip));
        if let Some(hostname) = &self.hostname {
            out.push(',');
            out.push_str(hostname);
        }
        if let Some(shard_id) = self.shard_id {
            // The shard id is always the second name, so the host name may be empty.
            let comma = if self.hostname.is_none() { "," } else { "" };
            let _ = write!(out, "{comma},shard-id={shard_id}");
        }
        out.push(' ');
        push_flags(out, self.flags);
        match self.replica_of {
            Some(master) => _ = write!(out, " {master}"),
            None => out.push_str(" -"),
        }
        let link = if self.link_up || self.flags.contains(NodeFlags::MYSELF) {
            "connected"
        } else {
            "disconnected"
        };
        let (sent, received, epoch) = (self.ping_sent_ms, self.pong_received_ms, self.config_epoch);
        let _ = write!(out, " {sent} {received} {epoch} {link}");
        for range in self.slots.ranges() {
            let _ = write!(out, " {range}");
        }
        if self.flags.contains(NodeFlags::MYSELF) {
            self.describe_migrations(out);
        }
    }

    /// Appends the slots that are being migrated or imported, in ascending order. If a slot is
    /// both, only the migration is written.
    fn describe_migrations(&self, out: &mut String) {
        let migrating_slots = self.migrating.iter().map(|&(slot, node)| (slot, '>', node));
        let importing_slots = self.importing.iter().map(|&(slot, node)| (slot, '<', node));
        let mut open_slots: Vec<_> = migrating_slots.chain(importing_slots).collect();
        open_slots.sort_by_key(|&(slot, ..)| slot);
        open_slots.dedup_by_key(|&mut (slot, ..)| slot);
        for (slot, arrow, node) in open_slots {
            let _ = write!(out, " [{slot}-{arrow}-{node}]");
        }
    }
}

fn push_flags(out: &mut String, flags: NodeFlags) {
    let start = out.len();
    for (flag, name) in FLAG_NAMES {
        if flags.contains(flag) {
            out.push_str(name);
            out.push(',');
        }
    }
    if out.len() == start {
        out.push_str("noflags");
    } else {
        out.pop();
    }
}

/// Formats the IP address of a node; empty if it is unknown.
#[must_use]
pub fn ip_text(ip: Option<IpAddr>) -> String {
    ip.map(|ip| ip.to_string()).unwrap_or_default()
}
