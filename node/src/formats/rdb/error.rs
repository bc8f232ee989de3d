//! Errors of snapshots.

/// Why a snapshot cannot be loaded. Nothing of it may be used.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{fault} (at byte {offset})")]
pub struct RdbError {
    /// Bytes from the start of the snapshot.
    pub offset: usize,
    pub fault: RdbFault,
}

/// The possible errors in a snapshot, with Redis's text where Redis has one.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum RdbFault {
    /// It does not start with `REDIS` and four digits.
    #[error("Wrong signature trying to load DB from file")]
    Signature,
    /// An unknown version.
    #[error("Can't handle RDB format version {0}")]
    Version(u32),
    /// It ends before its end mark.
    #[error("Unexpected EOF reading RDB file")]
    EndOfFile,
    /// An unknown encoding of a length.
    #[error("Unknown length encoding {0}")]
    Length(u8),
    /// An unknown encoding of a string.
    #[error("Unknown RDB string encoding type {0}")]
    StringEncoding(u8),
    /// A string longer than 512 MB.
    #[error("a string of {0} bytes: at most 536870912 are allowed")]
    StringLength(u64),
    /// A compressed string that does not decompress to the stated length.
    #[error("Invalid LZF compressed string")]
    Lzf,
    /// A damaged listpack, ziplist, intset or zipmap.
    #[error("{0} integrity check failed.")]
    Integrity(&'static str),
    /// A duplicate member or field.
    #[error("Duplicate {0} detected")]
    DuplicateMember(&'static str),
    /// A score that is not a number.
    #[error("Zset with NAN score detected")]
    NotANumber,
    /// A key, and the type of its value, which we do not load.
    #[error(
        "the key '{0}' holds {1}: only strings, lists, sets, sorted sets, hashes and streams are loaded"
    )]
    Unsupported(String, &'static str),
    /// A stream with the state of a command that we do not have.
    #[error("a stream was written with {0}, which redrill does not support")]
    StreamFeature(&'static str),
    /// Data of a module that does not belong to a key.
    #[error("The RDB file contains AUX module data I can't load: no matching module '{0}'")]
    ModuleAux(String),
    /// A function in the format of a release candidate of Redis 7.0.
    #[error("a function of a release candidate of Redis 7.0 cannot be loaded")]
    Function,
    /// A slot above 16383.
    #[error("{0} is not a hash slot")]
    Slot(u64),
    /// An unknown opcode or type.
    #[error("Unknown RDB type {0}")]
    Opcode(u8),
    /// A key outside database 0.
    #[error("a key in database {0}: a cluster node has only database 0")]
    Database(u64),
    /// A duplicate key.
    #[error("RDB has duplicated key '{0}'")]
    Duplicate(String),
    /// The snapshot was damaged after it was written.
    #[error("Wrong RDB checksum expected: ({expected:x}) but got ({found:x})")]
    Checksum {
        /// The checksum of the bytes.
        expected: u64,
        /// The checksum in the file.
        found: u64,
    },
    /// Bytes follow the end of the snapshot.
    #[error("{0} bytes after the end of the snapshot")]
    Trailing(usize),
}
