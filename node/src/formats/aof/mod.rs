//! The append-only file (`aof.c`): commands in the format in which clients send them, possibly
//! after an RDB file. A manifest lists the files that belong together.

mod error;
mod manifest;
mod reader;
#[cfg(test)]
mod tests;
mod writer;

pub use error::{AofError, AofFault, ManifestError};
pub use manifest::{Manifest, Part, PartKind};
pub use reader::AofReader;
pub use writer::encode_entries;

/// The first bytes of an RDB file. An append-only file that starts with them has a snapshot before
/// its commands.
pub const RDB_SIGNATURES: [&[u8]; 2] = [b"REDIS", b"VALKEY"];
