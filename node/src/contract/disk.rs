//! What a node asks of its disk, and what the disk answers.

use redrill_cluster::ReplicationId;

use super::input::{CommandLine, Snapshot};

/// Work on the snapshot and the append-only file.
#[derive(Clone, PartialEq, Debug)]
pub enum ToDisk {
    /// Append commands to the append-only file, after those that an earlier write failed to store.
    /// This action comes before the replies of the same turn. With [`AppendSync::Wait`], the
    /// replies wait until the commands are durable, as with [`Action::Persist`](crate::Action::Persist).
    Append {
        /// The commands, in the order of their execution. If there are none, earlier commands are
        /// synced, or written again after an error.
        commands: Vec<CommandLine>,
        /// When to sync them.
        sync: AppendSync,
    },
    /// Start a rewrite of the append-only file. Later commands go to a new increment, and the
    /// snapshot becomes the new base file. The result is
    /// [`FromDisk::RewriteBegan`] at once, and
    /// [`FromDisk::Rewritten`] at the end. A rewrite that is still
    /// running is cancelled.
    Rewrite(Box<Rewrite>),
    /// Write a snapshot to a new file, and rename it to `dbfilename`. The result is
    /// [`FromDisk::Saved`]. It comes at once if the event loop waits for
    /// the save (`SAVE`), and later if the save runs in the background. A save that is still
    /// running is cancelled.
    Save(Box<Save>),
    /// Like [`ToDisk::Save`], for a snapshot that a real server already has in a file, such as the one that a replica has
    /// received. The node does not wait for the result.
    Keep(Box<Save>),
    /// Sync and close the append-only file. A running rewrite is cancelled.
    StopAppending,
    /// Append commands, and load the whole append-only file into the node again, as at its start
    /// (`DEBUG LOADAOF`). This happens before the next input, because the node has already removed
    /// its keys. If the file cannot be loaded, the server exits.
    Reload {
        /// The commands that were not written yet.
        commands: Vec<CommandLine>,
    },
}

/// When appended commands must be durable.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AppendSync {
    /// They must be durable before any later output leaves the machine (`appendfsync always`). If
    /// that fails, the server exits.
    Wait,
    /// A sync runs in the background. [`FromDisk::AppendSynced`] reports its end, or
    /// [`FromDisk::AppendFailed`] if the write before it failed.
    Beside,
    /// The operating system decides.
    No,
}

/// A snapshot that replaces everything that was appended before.
#[derive(Clone, PartialEq, Debug)]
pub struct Rewrite {
    pub snapshot: Snapshot,
    /// Memory in use, bytes.
    pub used_memory_bytes: u64,
    /// Whether the base is written as RDB rather than as commands (`aof-use-rdb-preamble`).
    pub as_rdb: bool,
    /// Whether this is the first base of the file. Then commands that are appended in the meantime
    /// count only after the base is written (`AOF_WAIT_REWRITE`).
    pub first: bool,
}

/// A snapshot to write to `dbfilename`.
#[derive(Clone, PartialEq, Debug)]
pub struct Save {
    pub snapshot: Snapshot,
    /// The replication history and offset of the snapshot, if a replica could continue from it.
    pub replication: Option<(ReplicationId, u64)>,
    /// Memory in use, bytes.
    pub used_memory_bytes: u64,
    /// Whether the save runs in the background (`BGSAVE`).
    pub beside: bool,
}

/// The results of what a node asked its disk to do. Errors contain the system's message
/// (`strerror`).
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum FromDisk {
    /// Commands could not be appended. The shell keeps them and writes them first with the next
    /// [`ToDisk::Append`].
    AppendFailed(Box<str>),
    /// The commands that could not be appended before are written now.
    AppendRecovered,
    /// The sync in the background ended.
    AppendSynced(Result<(), Box<str>>),
    /// A rewrite began, and commands are now appended to a new increment; or it could not begin.
    RewriteBegan(Result<(), Box<str>>),
    /// A rewrite ended, with the size of the new base in bytes.
    Rewritten(Result<u64, Box<str>>),
    /// A save ended.
    Saved(Result<(), Box<str>>),
}
