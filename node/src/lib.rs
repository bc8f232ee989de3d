//! A Redis Cluster node as a pure state machine: events in, actions out.
//!
//! The node does no I/O and does not read a clock; its random numbers come from a seed.
//! [`Node::handle`] takes one [`Input`] and appends the [`Action`]s that follow from it. The shell
//! around the node carries them out in order. The same seed with the same inputs at the same times
//! always produces the same actions.
//!
//! - **`Persist` with `sync` is a barrier.** What follows it leaves the machine only after the state file is durable. An
//!   acknowledged write is as durable as `appendfsync` says, because `Append` comes before the replies of its turn.
//! - **A node that waits for another server gets no other input.** `Exchange` (`MIGRATE`) is answered by `Exchanged` first, in
//!   every world.
//! - **A Lua script returns to the node after a fixed amount of work.** It runs on a stack of its own, and a slow one continues by
//!   the node's timer. It never sees an address or the real time. That stack belongs to one thread, so a node is not `Send`.

mod config;
mod contract;
mod data;
pub mod formats;
mod lua;
mod node;
mod service;
mod view;
mod word;

pub use config::{
    AppendFsync, Change, ClientClass, Config, ConfigFileError, Directive, DirectiveError,
    EndpointType, Host, IncludedFile, KeyEvents, MaxmemoryPolicy, OutputLimit, OutputLimits,
    ProtectedAction, Renames, SavePoint, Setting, Settings, Values, Warning, WarningKind,
    memory_bytes, quoted,
};
pub use contract::action::{Action, FullResync, SleepReason, SnapshotMark, ToMaster, ToReplica};
pub use contract::disk::{AppendSync, FromDisk, Rewrite, Save, ToDisk};
pub use contract::exchange;
pub use contract::input::{
    ClientCut, CommandLine, ConfigRewrite, FromMaster, FromTarget, Input, LinkFailure, Snapshot,
    SnapshotEntry, TargetId,
};
pub use contract::reply::Reply;
pub use data::cold::DataSpeed;
pub use data::commands::{key_of_command, keys_of_command};
pub use data::persistence::{LoadedFrom, ReplayError};
pub use data::store;
pub use lua::sha1_hex;
pub use node::{ConfigError, Node, Wake, WakeReason};
pub use redrill_cluster::memory;
pub use redrill_cluster::wire::{bus, nodes_conf};
pub use redrill_cluster::{
    Address, Body, Bug, ClientId, Directory, ElectionReset, Engine, EpochChange, Fact, FailCleared,
    FailoverKind, FailoverObstacle, FailureReport, Gossip, Header, Identity, InvalidId, JobState,
    KeyspaceChange, KnownNode, Link, LinkId, LogLevel, MYSELF, Message, MessageFlags, MessageKind,
    MigrationJob, Mono, NodeFlags, NodeId, NodeTable, Now, Packet, Peer, PeerIndex, Ping, Quirk,
    Release, ReplicationId, Report, RoleChange, SLOT_BYTES, SLOT_COUNT, SavedNode, SavedState,
    Section, Seed, ServerVersion, Slot, SlotChange, SlotClaim, SlotMigration, SlotRange, SlotSet,
    StateFile, StateReason, UnknownServer, VoteRefusal, WallMillis, WriteRefusals, command_digest,
    key_digest, key_slot, write_digest, write_digest_of,
};
pub use view::{NodeView, ReadBack};
pub use word::Word;
