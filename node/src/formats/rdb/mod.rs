//! RDB, the format of snapshots: `dump.rdb` and full resyncs. We read every encoding of strings and
//! collections that Redis up to 7.2 writes, and write those of Redis 7.0. Streams have the format of the version.

use redrill_cluster::ReplicationId;

mod checksum;
mod cursor;
mod decode;
mod element;
mod encode;
mod error;
mod intset;
mod listpack;
mod lzf;
mod module;
mod object;
mod payload;
mod stream;
#[cfg(test)]
mod tests;
mod types;
mod values;
mod version;
mod ziplist;
mod zipmap;

pub use decode::{Decoder, Rdb, decode, read, read_within};
pub(crate) use element::Element;
pub use encode::{Encoder, encode, encode_with};
pub use error::{RdbError, RdbFault};
pub(crate) use listpack::EMPTY_LISTPACK_BYTES;
pub use payload::{PayloadError, dump, restore, verify};
pub use version::Version;

/// The default of `list-max-listpack-size`: nodes of up to 8 KB.
pub const DEFAULT_LIST_FILL: i64 = -2;

/// Longest string, bytes.
const MAX_STRING_LEN: usize = super::resp::MAX_BULK_LEN;

/// The metadata of a snapshot (`rdbSaveInfoAuxFields`). Fields that are `None` are not written.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Aux {
    /// `redis-ver`: the version of the server that wrote it. We always write 7.0.15.
    pub redis_version: Option<String>,
    /// `ctime`: when it was written, Unix seconds.
    pub created_s: Option<i64>,
    /// `used-mem`: memory usage at that time, bytes.
    pub used_memory_bytes: Option<i64>,
    /// `repl-id` and `repl-offset`: the replication history of the snapshot, and its offset there.
    pub replication: Option<(ReplicationId, u64)>,
    /// `aof-base`: whether it is the base of an append-only file.
    pub aof_base: Option<bool>,
}

mod opcode {
    pub(super) const SLOT_IMPORT: u8 = 243;
    pub(super) const SLOT_INFO: u8 = 244;
    pub(super) const FUNCTION: u8 = 246;
    pub(super) const FUNCTION2: u8 = 245;
    pub(super) const MODULE_AUX: u8 = 247;
    pub(super) const IDLE: u8 = 248;
    pub(super) const FREQ: u8 = 249;
    pub(super) const AUX: u8 = 250;
    pub(super) const RESIZEDB: u8 = 251;
    pub(super) const EXPIRETIME_MS: u8 = 252;
    pub(super) const EXPIRETIME: u8 = 253;
    pub(super) const SELECTDB: u8 = 254;
    pub(super) const EOF: u8 = 255;
}

/// The aux field for [`crate::Snapshot::stream_digest`]. Other servers ignore it.
const DIGEST: &[u8] = b"redrill-stream-digest";

/// The aux field for [`crate::Snapshot::cold_bytes`]. Other servers ignore it.
const COLD_BYTES: &[u8] = b"redrill-cold-bytes";

/// The aux field for [`crate::Snapshot::open_slots`] (Valkey 8.0 and later).
const OPEN_SLOTS: &[u8] = b"cluster-slot-states";
