//! The Redis Cluster protocol as a pure library: failure detection, elections, slots, membership.
//!
//! [`Cluster`] is what one node knows of its cluster, and the rules by which it changes. It has no
//! keys, client commands, files, sockets or clocks. What the protocol needs of the rest of the node
//! goes through [`DataPlane`]. Start reading in `protocol.rs`: it is the entry point and the map.

#[cfg(any(test, feature = "testing"))]
mod arrange;
mod bug;
mod bus;
mod data_plane;
mod election;
mod engine;
mod epoch;
mod fact;
mod failure;
#[cfg(any(test, feature = "testing"))]
pub mod fixtures;
mod freshness;
mod gossip;
mod health;
mod identity;
mod ids;
mod links;
mod manual_failover;
mod membership;
pub mod memory;
mod message;
mod protocol;
mod quirk;
mod random;
mod replica_migration;
mod restore;
mod rules;
mod server_version;
mod settings;
mod slot;
mod slot_migration;
mod slots;
mod state;
mod table;
#[cfg(test)]
mod testing;
mod time;
pub mod wire;

#[cfg(any(test, feature = "testing"))]
pub use arrange::Arrange;
pub use bug::Bug;
pub use data_plane::DataPlane;
pub use engine::{Engine, Release};
pub use fact::{
    ElectionReset, EpochChange, Fact, FailCleared, FailoverKind, FailoverObstacle, FailureReport,
    JobState, KeyspaceChange, KnownNode, LogLevel, MigrationJob, Packet, RoleChange, SlotChange,
    SlotClaim, SlotMigration, StateReason, VoteRefusal, WriteRefusals, command_digest, key_digest,
    write_digest, write_digest_of,
};
pub use identity::{Address, Identity, NodeFlags};
pub use ids::{ClientId, InvalidId, LinkId, MYSELF, NodeId, PeerIndex, ReplicationId};
pub use membership::InvalidAddress;
pub use message::{Body, Header, Message, MessageFlags, MessageKind, Ping};
pub use protocol::Cluster;
pub use quirk::Quirk;
pub use random::{Seed, Stream};
pub use restore::{Adopted, BadState, saved_node};
pub use server_version::{ServerVersion, UnknownServer};
pub use settings::Settings;
pub use slot::{SLOT_BYTES, SLOT_COUNT, Slot, SlotRange, SlotSet, key_slot};
pub use table::{Directory, Gossip, Link, NodeTable, Peer, Report, Section, StateFile};
pub use time::{Mono, Now, WallMillis};
pub use wire::nodes_conf::{SavedNode, SavedState};
