//! What a change says about the data of a node: which file has them, how many keys they are, and how new.

use redrill_node::NodeId;

/// Which of its files a stopped node must load.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum DataFile {
    Snapshot,
    AppendOnly,
    /// The one that it wrote before it stopped. No evidence shows which that is.
    LastWritten,
}

impl DataFile {
    /// The value with which a node loads it.
    pub const fn appendonly(self) -> Option<bool> {
        match self {
            Self::Snapshot => Some(false),
            Self::AppendOnly => Some(true),
            Self::LastWritten => None,
        }
    }
}

/// The keys of a copy, for the comparison at the end of a repair.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Count {
    pub keys: u64,
    /// Those that its process has expired or evicted. One that starts begins with 0.
    pub removed: u64,
}

/// A point in the replication stream. Offsets can be compared only within one id.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Position {
    pub id: String,
    pub offset: u64,
}

impl Position {
    /// Scripts quote the id, so it must be one. A node that has never replicated has offset 0, and a random id.
    pub fn new(id: &str, offset: &str) -> Option<Self> {
        let offset = offset.parse().ok().filter(|offset| *offset > 0)?;
        NodeId::from_hex(id.as_bytes()).ok().map(|_| Self {
            id: id.to_owned(),
            offset,
        })
    }
}
