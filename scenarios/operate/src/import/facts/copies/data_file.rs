//! Which of its files a stopped node must load.
//!
//! A node loads its append-only file or its snapshot, as `appendonly` says, and the other file can be months old. Its
//! `redis.conf` does not tell which one is current, because `CONFIG SET` changes no file.

use redrill::advice::change::shard_data::DataFile;
use redrill_node::NodeId;

use super::last_contact::has_started_since;
use super::seen::latest_look;
use super::{Place, ShardCopy};
use crate::import::facts::imported::Imported;
use crate::import::facts::real_cluster::RealCluster;
use crate::import::facts::settings::Fact;

/// What the running nodes have said about `appendonly`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Appending {
    Unseen,
    Nobody,
    Some,
    All,
    /// All have started since the node in question stopped, so they only have the value of their `redis.conf`.
    Restarted,
}

impl Appending {
    /// We expect that a node without a look ran as all others do.
    const fn file(self) -> DataFile {
        match self {
            Self::Nobody => DataFile::Snapshot,
            Self::All => DataFile::AppendOnly,
            Self::Unseen | Self::Some | Self::Restarted => DataFile::LastWritten,
        }
    }
}

impl RealCluster {
    fn appending(&self) -> Appending {
        let of_all = self.observed("appendonly");
        let of_each = self.all_answers().map(|node| node.observed("appendonly"));
        let facts: Vec<Fact<'_>> = of_each.chain([of_all]).collect();
        let is_seen = |value| {
            let mut claims = facts.iter().flat_map(Fact::claims);
            claims.any(|claim| claim.value == value)
        };
        match (is_seen("yes"), is_seen("no")) {
            (false, false) => Appending::Unseen,
            (false, true) => Appending::Nobody,
            (true, true) => Appending::Some,
            (true, false) => Appending::All,
        }
    }

    fn appending_at_end_of(&self, stopped: NodeId) -> Appending {
        let mut running = self.answers.values().filter(|node| node.runs()).peekable();
        if running.peek().is_some() && running.all(|node| has_started_since(node, stopped, self)) {
            Appending::Restarted
        } else {
            self.appending()
        }
    }

    /// The one that the running nodes write.
    pub(crate) fn usual_file(&self) -> DataFile {
        self.appending().file()
    }

    /// If some nodes append, one that has started with the wrong value has left its keys in the other file.
    pub(crate) fn may_have_unloaded_files(&self) -> bool {
        matches!(self.appending(), Appending::Some | Appending::All)
    }
}

impl Imported<'_> {
    /// `None` if the node runs, or has no file with a key.
    pub(crate) fn file_to_load(&self, copy: &ShardCopy) -> Option<DataFile> {
        match copy.place {
            Place::Snapshot => Some(DataFile::Snapshot),
            Place::AppendOnlyFile => Some(DataFile::AppendOnly),
            Place::Files if copy.is_empty() => None,
            Place::Files => {
                let id = self.any_line(copy.node).id;
                Some(self.known.appending_at_end_of(id).file())
            }
            Place::Memory | Place::LoadedFiles => None,
        }
    }

    /// Whether the running nodes do not show which file this stopped one has written, although we have asked them.
    pub(crate) fn needs_look_before_start(&self, node: usize) -> bool {
        let appending = self.known.appending_at_end_of(self.any_line(node).id);
        matches!(appending, Appending::Some | Appending::Restarted)
    }

    /// Whether a node runs without a key, and no look rules out that it has ignored a file with keys.
    pub(crate) fn may_have_ignored_file(&self, copy: &ShardCopy) -> bool {
        copy.runs()
            && copy.is_empty()
            && self.known.may_have_unloaded_files()
            && latest_look(self.known, self.any_line(copy.node).id).is_none()
    }
}
