//! What clients wrote, and when nodes executed it.

use std::cell::OnceCell;

use rustc_hash::FxHashMap;

use super::key_index::KeyIndex;
use crate::judge::checkers::keyspaces::{Execution, KeyspaceNumber};
use crate::log::trace::{ClientNumber, NodeNumber};

/// A client's operation that may change a key.
#[derive(Clone, Copy)]
pub(super) struct Write {
    pub(super) key: u64,
    pub(super) issued_us: u64,
    pub(super) ended_us: u64,
    /// The digest that its executions have too.
    pub(super) write: u64,
    /// Index of the record.
    pub(super) index: usize,
    pub(super) client: ClientNumber,
    pub(super) slot: u16,
    pub(super) node: Option<NodeNumber>,
    pub(super) acknowledged: bool,
}

/// The indexes are built on first use, because most runs lose nothing.
pub(super) struct Executions {
    /// Ordered by time.
    all: Vec<Execution>,
    by_write: OnceCell<KeyIndex>,
    by_keyspace: OnceCell<FxHashMap<Option<KeyspaceNumber>, Vec<usize>>>,
}

impl Executions {
    pub(super) const fn new(all: Vec<Execution>) -> Self {
        Self {
            all,
            by_write: OnceCell::new(),
            by_keyspace: OnceCell::new(),
        }
    }

    fn by_write(&self) -> &KeyIndex {
        let build = || KeyIndex::by_key(&self.all, |execution| execution.write);
        self.by_write.get_or_init(build)
    }

    /// The executions with this digest, the oldest first.
    pub(super) fn of(&self, digest: u64) -> impl DoubleEndedIterator<Item = Execution> {
        let positions = self.by_write().find(digest, 0..self.all.len());
        positions.map(|position| self.all[position])
    }

    /// The last execution with this digest by the node that answered a write, while the client waited for that answer.
    pub(super) fn during(&self, write: &Write, digest: u64) -> Option<Execution> {
        let first = self
            .all
            .partition_point(|execution| execution.at_us < write.issued_us);
        let end = self
            .all
            .partition_point(|execution| execution.at_us <= write.ended_us);
        let positions = self.by_write().find(digest, first..end);
        let mut executions = positions.map(|position| self.all[position]);
        executions.rfind(|execution| Some(execution.node) == write.node)
    }

    /// The last execution in a keyspace up to a time.
    pub(super) fn last_in(&self, keyspace: KeyspaceNumber, at_us: u64) -> Option<Execution> {
        let by_keyspace = self.by_keyspace.get_or_init(|| {
            let mut lists: FxHashMap<_, Vec<usize>> = FxHashMap::default();
            for (position, execution) in self.all.iter().enumerate() {
                lists.entry(execution.keyspace).or_default().push(position);
            }
            lists
        });
        let own = by_keyspace.get(&Some(keyspace))?;
        let earlier = own.partition_point(|position| self.all[*position].at_us <= at_us);
        own[..earlier].last().map(|position| self.all[*position])
    }
}
