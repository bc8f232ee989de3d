//! The versions of the nodes' data in event logs of 0.1 and 0.2, which do not record them.
//!
//! We derive them from replication ids and offsets, as those releases did. These are only what nodes claim, and they do
//! not say what a power loss left on a disk. So they can explain a lost write, but cannot prove a broken invariant.

use redrill_node::{Fact, KeyspaceChange, ReplicationId, RoleChange};
use rustc_hash::FxHashMap;

use crate::judge::checkers::ClusterModel;
use crate::log::trace::{Event, Header, NodeNumber, ProcessChange};

/// A version is the index of the record with the last write that the data contain.
#[derive(Default)]
pub(in crate::judge::checkers) struct OldVersions {
    nodes: FxHashMap<NodeNumber, Position>,
    /// Each time in which a node could execute writes: offsets in ascending order, with the version from there on.
    histories: Vec<Vec<(u64, u64)>>,
    /// Indexes into `histories`.
    ids: FxHashMap<ReplicationId, usize>,
}

#[derive(Clone, Copy, Default)]
struct Position {
    version: u64,
    /// The history of its own writes.
    history: usize,
}

impl OldVersions {
    pub(in crate::judge::checkers) fn are_needed(header: &Header) -> bool {
        header.is_from_version_1()
    }

    /// A node executed a write. Returns the version after it.
    pub(in crate::judge::checkers) fn wrote(
        &mut self,
        node: NodeNumber,
        offset: u64,
        index: usize,
    ) -> u64 {
        let position = self.nodes.entry(node).or_default();
        position.version = index as u64;
        if let Some(history) = self.histories.get_mut(position.history) {
            history.push((offset, position.version));
        }
        position.version
    }

    /// The [`Fact::Keyspace`] that a node would record today after this event.
    pub(in crate::judge::checkers) fn change(
        &mut self,
        cluster: &ClusterModel<'_>,
        event: &Event,
    ) -> Option<(NodeNumber, u64, KeyspaceChange)> {
        let (node, why) = if let Event::Node { node, fact } = event {
            (*node, self.observe(cluster, *node, fact)?)
        } else if let Event::Process {
            node,
            change: ProcessChange::Crashed(_),
        } = event
        {
            (*node, KeyspaceChange::Ended)
        } else if let Event::DiskErased { node } = event {
            self.nodes.remove(node);
            return None;
        } else {
            return None;
        };
        Some((node, self.nodes.get(&node)?.version, why))
    }

    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        node: NodeNumber,
        fact: &Fact,
    ) -> Option<KeyspaceChange> {
        let master = || {
            cluster
                .node(node)
                .and_then(|now| now.replica_of)
                .unwrap_or(node)
        };
        if let Fact::Role {
            why: RoleChange::Start,
            ..
        } = fact
        {
            if !cluster.header().nodes.get(usize::from(node))?.persistent {
                self.nodes.remove(&node);
            }
            self.begin_history(node);
            Some(KeyspaceChange::Loaded)
        } else if let Fact::ReplicationIdChanged {
            id,
            previous,
            offset,
        } = fact
        {
            self.follow(node, node, **previous, *offset);
            let history = self.begin_history(node);
            self.ids.insert(*id, history);
            Some(KeyspaceChange::Released)
        } else if let Fact::FullResyncDone { id, offset, .. } = fact {
            self.follow(node, master(), *id, *offset);
            Some(KeyspaceChange::Copied)
        } else if let Fact::PartialResyncDone { id, offset } = fact {
            self.follow(node, master(), *id, *offset);
            Some(KeyspaceChange::Continued)
        } else if let Fact::SnapshotRefused { keys: 0, .. } = fact {
            self.nodes.get_mut(&node)?.version = 0;
            Some(KeyspaceChange::Emptied)
        } else if let Fact::Stream { id, offset, .. } = fact {
            self.follow(node, node, *id, *offset);
            None
        } else {
            None
        }
    }

    fn begin_history(&mut self, node: NodeNumber) -> usize {
        let position = self.nodes.entry(node).or_default();
        position.history = self.histories.len();
        self.histories.push(vec![(0, position.version)]);
        position.history
    }

    /// A node has a replication stream up to an offset. If the id is new, it is that of `source`.
    fn follow(
        &mut self,
        node: NodeNumber,
        source: NodeNumber,
        id: ReplicationId,
        offset: u64,
    ) -> Option<()> {
        let history = *self
            .ids
            .entry(id)
            .or_insert(self.nodes.get(&source)?.history);
        let writes = self.histories.get(history)?;
        let known = writes.partition_point(|(written, _)| *written <= offset);
        self.nodes.get_mut(&node)?.version = writes[..known].last()?.1;
        Some(())
    }
}
