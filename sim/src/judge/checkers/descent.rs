//! Whether two executions have changed the same data. If a failover has lost the first one, a retry applies a write only once.
//!
//! Few runs ask that, so we read the log again instead of keeping the [`Keyspaces`] of each run.

use std::collections::BTreeMap;

use redrill_node::Fact;

use super::ClusterModel;
use super::data::source_of_data;
use super::keyspaces::{Execution, Keyspaces};
use crate::log::trace::{Event, Evidence, Header, NodeNumber, Trace};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct ExecutionId {
    pub(crate) node: NodeNumber,
    pub(crate) at_us: u64,
    pub(crate) write: u64,
}

pub(crate) struct Descent<'a> {
    header: &'a Header,
    keyspaces: Keyspaces,
    executions: BTreeMap<ExecutionId, Execution>,
}

impl<'a> Descent<'a> {
    pub(crate) fn of(trace: &'a Trace) -> Self {
        let header = &trace.header;
        let mut cluster = ClusterModel::new(header);
        let mut keyspaces = Keyspaces::new(header.nodes.len());
        let mut executions = Vec::new();
        for (index, record) in trace.records.iter().enumerate() {
            let at_us = record.at_us;
            if let Event::Node { node, ref fact } = record.event {
                if let Fact::Keyspace { version, why } = *fact {
                    keyspaces.begin(
                        (node, source_of_data(&cluster, node)),
                        (version, why),
                        (at_us, index),
                    );
                } else if let Fact::Wrote {
                    write,
                    offset,
                    version,
                } = *fact
                {
                    let keyspace = keyspaces.present(node);
                    executions.push(Execution {
                        write,
                        node,
                        offset,
                        version,
                        at_us,
                        index,
                        keyspace,
                    });
                }
            }
            cluster.apply(record);
        }
        keyspaces.connect(&executions);
        let with_ids = executions.into_iter().map(|execution| {
            let Execution {
                node, at_us, write, ..
            } = execution;
            (ExecutionId { node, at_us, write }, execution)
        });
        Self {
            header,
            keyspaces,
            executions: with_ids.collect(),
        }
    }

    /// Whether the data after one of them contain the other. `None` if the log does not show that, as after the move of a slot.
    pub(crate) fn add_up(&self, one: ExecutionId, other: ExecutionId) -> Option<bool> {
        if !self.header.has(Evidence::DataVersions) {
            return None;
        }
        let mut both = [self.executions.get(&one)?, self.executions.get(&other)?];
        both.sort_by_key(|execution| execution.index);
        let [earlier, later] = both;
        let is_contained = earlier.is_in(&self.keyspaces.lineage(later.data()?));
        let shard = |node: NodeNumber| {
            Some(
                self.header
                    .nodes
                    .get(usize::from(node))?
                    .replica_of
                    .unwrap_or(node),
            )
        };
        (is_contained || shard(one.node) == shard(other.node)).then_some(is_contained)
    }
}
