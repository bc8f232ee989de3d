//! Which data came from which.
//!
//! A node records the version of its data whenever they change in another way than by one more command
//! ([`Fact::Keyspace`]). From one such record to the next it has one [`Keyspace`], and all keyspaces of a run form a tree:
//! each one begins with the data of another, up to some write. So whether data contain a write is a walk to the root,
//! whatever the nodes say about their replication offsets.
//!
//! [`Fact::Keyspace`]: redrill_node::Fact::Keyspace

use redrill_node::KeyspaceChange;
use rustc_hash::FxHashMap;

use crate::log::trace::NodeNumber;

/// Index into [`Keyspaces::list`].
pub(super) type KeyspaceNumber = u32;

/// The data of one node from one change to the next, without the writes that it executed itself meanwhile.
#[derive(Clone, Copy, Debug)]
pub(super) struct Keyspace {
    pub(super) node: NodeNumber,
    pub(super) at_us: u64,
    /// Index of the record.
    pub(super) index: usize,
    /// Index of the record with which it ended; `usize::MAX` if it did not end.
    pub(super) end: usize,
    pub(super) why: KeyspaceChange,
    pub(super) version: u64,
    /// Whether clients could write to these data, because the node was a master.
    pub(super) is_served: bool,
    /// What the same node had before.
    pub(super) previous: Option<KeyspaceNumber>,
    /// What its master had, if the node is a replica.
    pub(super) of_master: Option<KeyspaceNumber>,
    origin: Origin,
}

/// Where the data of a keyspace come from.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Origin {
    /// There were none.
    Empty,
    Data(Data),
    /// No node ever had these data.
    Unknown,
}

/// The data of a keyspace at some moment.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Data {
    pub(super) keyspace: KeyspaceNumber,
    /// Index of the first record that came later.
    pub(super) until: usize,
}

/// A node executed a write.
#[derive(Clone, Copy, Debug)]
pub(super) struct Execution {
    pub(super) write: u64,
    pub(super) node: NodeNumber,
    pub(super) offset: u64,
    /// The version of the data after it.
    pub(super) version: u64,
    pub(super) at_us: u64,
    /// Index of the record.
    pub(super) index: usize,
    /// `None` in old logs, which do not say it.
    pub(super) keyspace: Option<KeyspaceNumber>,
}

#[derive(Debug, Default)]
pub(super) struct Keyspaces {
    list: Vec<Keyspace>,
    /// The present one of each node.
    present: Vec<Option<KeyspaceNumber>>,
    /// For the version of each keyspace, the writes that led to it. There are several if nodes have executed the same
    /// commands, as a restarted master does that deletes an expired key again.
    writes: FxHashMap<u64, Vec<Execution>>,
}

impl Keyspaces {
    pub(super) fn new(nodes: usize) -> Self {
        Self {
            list: Vec::new(),
            present: vec![None; nodes],
            writes: FxHashMap::default(),
        }
    }

    pub(super) fn present(&self, node: NodeNumber) -> Option<KeyspaceNumber> {
        self.present.get(usize::from(node)).copied().flatten()
    }

    /// What a node had before a record.
    pub(super) fn before(&self, node: NodeNumber, index: usize) -> Option<Data> {
        let previous = |number: &KeyspaceNumber| self.get(*number)?.previous;
        let mut earlier = std::iter::successors(self.present(node), previous);
        let is_earlier =
            |number: &KeyspaceNumber| self.get(*number).is_some_and(|it| it.index < index);
        let keyspace = earlier.find(is_earlier)?;
        let until = index;
        Some(Data { keyspace, until })
    }

    pub(super) fn get(&self, number: KeyspaceNumber) -> Option<&Keyspace> {
        self.list.get(number as usize)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Keyspace> {
        self.list.iter()
    }

    /// A node has other data now. `master` is the node that it replicates.
    pub(super) fn begin(
        &mut self,
        (node, master): (NodeNumber, Option<NodeNumber>),
        (version, why): (u64, KeyspaceChange),
        (at_us, index): (u64, usize),
    ) {
        let previous = self.present(node);
        let was_served = self.was_served(previous);
        if let Some(previous) = previous.and_then(|number| self.list.get_mut(number as usize)) {
            previous.end = index;
        }
        let number = self.list.len() as KeyspaceNumber;
        self.list.push(Keyspace {
            node,
            at_us,
            index,
            end: usize::MAX,
            why,
            version,
            is_served: match why {
                KeyspaceChange::Released => true,
                KeyspaceChange::Loaded => master.is_none(),
                KeyspaceChange::Emptied => was_served,
                KeyspaceChange::Copied | KeyspaceChange::Continued | KeyspaceChange::Ended => false,
            },
            previous,
            of_master: master.and_then(|master| self.present(master)),
            origin: Origin::Unknown,
        });
        if let Some(present) = self.present.get_mut(usize::from(node)) {
            *present = Some(number);
        }
    }

    /// Whether clients could write to these data until they were deleted.
    fn was_served(&self, number: Option<KeyspaceNumber>) -> bool {
        let previous = |of: &&Keyspace| self.get(of.previous?);
        let mut earlier = std::iter::successors(number.and_then(|it| self.get(it)), previous);
        let last = earlier.find(|it| it.why != KeyspaceChange::Ended);
        last.is_some_and(|it| it.is_served)
    }

    /// Finds out where the data of each keyspace come from. `executions` has all writes, ordered by time.
    pub(super) fn connect(&mut self, executions: &[Execution]) {
        let wanted = self
            .list
            .iter()
            .map(|keyspace| (keyspace.version, Vec::new()));
        // An empty keyspace can come from anywhere.
        let wanted = wanted.filter(|(version, _)| *version != 0);
        self.writes = wanted.collect();
        let mut executions = executions.iter().peekable();
        for number in 0..self.list.len() {
            let keyspace = self.list[number];
            while let Some(one) = executions.next_if(|it| it.index < keyspace.index) {
                if let Some(writes) = self.writes.get_mut(&one.version) {
                    writes.push(*one);
                }
            }
            let written = self
                .writes
                .get(&keyspace.version)
                .and_then(|writes| writes.last()?.data());
            self.list[number].origin = self.origin(&keyspace, written);
        }
    }

    /// `written` are the data with this version after some write.
    fn origin(&self, keyspace: &Keyspace, written: Option<Data>) -> Origin {
        if keyspace.why == KeyspaceChange::Emptied {
            return Origin::Empty;
        }
        let near = if keyspace.why == KeyspaceChange::Copied {
            keyspace.of_master
        } else {
            keyspace.previous
        };
        let unchanged = near.and_then(|number| {
            let near = self.get(number)?;
            (near.version == keyspace.version).then_some(Data {
                keyspace: number,
                until: near.index + 1,
            })
        });
        // Several nodes can have had the same data. The latest one is the reason why others have them.
        let latest = [unchanged, written].into_iter().flatten();
        match latest.max_by_key(|data| data.until) {
            Some(data) => Origin::Data(data),
            None if keyspace.version == 0 => Origin::Empty,
            None => Origin::Unknown,
        }
    }

    /// Whether no node ever had these data, because no node executed the commands that led to them.
    pub(super) fn is_foreign(&self, keyspace: &Keyspace) -> bool {
        keyspace.origin == Origin::Unknown
    }

    /// The data of a replica's master, if clients could write to them.
    pub(super) fn master_of(&self, replica: &Keyspace) -> Option<&Keyspace> {
        let of_master = replica.of_master.and_then(|number| self.get(number));
        of_master.filter(|it| it.is_served)
    }

    /// Whether a master had the data of a replica before or when the replica got them.
    pub(super) fn includes(&self, master: &Keyspace, replica: &Keyspace) -> bool {
        let writes = self.writes.get(&replica.version);
        let Some(writes) = writes.filter(|writes| !writes.is_empty()) else {
            return !self.is_foreign(replica);
        };
        self.before(master.node, replica.index).is_some_and(|data| {
            let lineage = self.lineage(data);
            writes.iter().any(|write| write.is_in(&lineage))
        })
    }

    /// These data, those with which they began, and so on, from the newest to the oldest.
    pub(super) fn lineage(&self, data: Data) -> Vec<Data> {
        let mut lineage = vec![data];
        let mut next = data;
        while let Some(Origin::Data(origin)) = self.get(next.keyspace).map(|it| it.origin)
            // Data can only come from earlier ones. A damaged log may say something else.
            && origin.keyspace < next.keyspace
        {
            lineage.push(origin);
            next = origin;
        }
        lineage
    }
}

impl Execution {
    /// The data right after the write.
    pub(super) fn data(&self) -> Option<Data> {
        self.keyspace.map(|keyspace| Data {
            keyspace,
            until: self.index + 1,
        })
    }

    /// Whether data with this lineage contain the write.
    pub(super) fn is_in(&self, lineage: &[Data]) -> bool {
        let mut lineage = lineage.iter();
        lineage.any(|data| Some(data.keyspace) == self.keyspace && self.index < data.until)
    }
}
