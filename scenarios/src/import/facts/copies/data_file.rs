//! Which of its files a stopped node must load.
//!
//! A node loads its append-only file or its snapshot, as `appendonly` says, and the other file can be months old. Its
//! `redis.conf` does not tell which one is current, because `CONFIG SET` changes no file.

use super::last_contact::has_started_since;
use super::seen::latest_look;
use super::{Place, ShardCopy};
use crate::import::facts::imported::Imported;
use crate::import::facts::real_cluster::RealCluster;
use crate::import::facts::settings::Fact;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum DataFile {
    Snapshot,
    AppendOnly,
    /// The one that it wrote before it stopped. No evidence shows which that is.
    LastWritten,
}

/// What the running nodes have said about `appendonly`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Appending {
    Unseen,
    Nobody,
    Some,
    All,
}

impl DataFile {
    /// The value with which a node loads it.
    pub(crate) const fn appendonly(self) -> Option<bool> {
        match self {
            Self::Snapshot => Some(false),
            Self::AppendOnly => Some(true),
            Self::LastWritten => None,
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

    /// For a node without a look. We expect that it ran as all others do.
    pub(crate) fn usual_file(&self) -> DataFile {
        match self.appending() {
            Appending::Nobody => DataFile::Snapshot,
            Appending::All => DataFile::AppendOnly,
            Appending::Unseen | Appending::Some => DataFile::LastWritten,
        }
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
            Place::Files => (!copy.is_empty()).then(|| self.known.usual_file()),
            Place::Memory | Place::LoadedFiles => None,
        }
    }

    /// Whether the running nodes do not show which file this stopped one has written, although we have asked them. Those
    /// that have started since its end only have the value of their `redis.conf`.
    pub(crate) fn needs_look_before_start(&self, node: usize) -> bool {
        let (known, id) = (self.known, self.any_line(node).id);
        let mut running = known
            .answers
            .values()
            .filter(|other| other.runs())
            .peekable();
        let have_all_restarted =
            running.peek().is_some() && running.all(|other| has_started_since(other, id, known));
        have_all_restarted || known.appending() == Appending::Some
    }

    /// Whether a node runs without a key, and no look rules out that it has ignored a file with keys.
    pub(crate) fn may_have_ignored_file(&self, copy: &ShardCopy) -> bool {
        copy.runs()
            && copy.is_empty()
            && self.known.may_have_unloaded_files()
            && latest_look(self.known, self.any_line(copy.node).id).is_none()
    }
}
