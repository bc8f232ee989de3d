//! What the node tables of real servers have at the end of an event log.

use std::collections::BTreeSet;

use redrill_node::{EpochChange, Fact, NodeId, RoleChange};
use redrill_sim::trace::{Event, Header, NodeNumber, Record};
use rustc_hash::FxHashMap;

fn facts(records: &[Record]) -> impl Iterator<Item = (NodeNumber, &Fact)> {
    records.iter().filter_map(|record| {
        let Event::Node { node, fact } = &record.event else {
            return None;
        };
        Some((*node, fact))
    })
}

pub(super) fn is_hard_reset(fact: &Fact) -> bool {
    matches!(fact, Fact::ConfigEpoch { why, .. } if *why == EpochChange::Reset)
}

/// The replicas that became masters because another node said so. They go on replicating. That shows it also if they were
/// replicas for too short a time to be seen.
pub(super) fn promoted_by_report(records: &[Record]) -> BTreeSet<NodeNumber> {
    let mut is_master = FxHashMap::default();
    let mut promoted = BTreeSet::new();
    for (node, fact) in facts(records) {
        if let Fact::Role { replica_of, why } = fact {
            is_master.insert(node, replica_of.is_none());
            if replica_of.is_none() && *why == RoleChange::Reported {
                promoted.insert(node);
            }
        } else if matches!(
            fact,
            Fact::FullResyncDone { .. } | Fact::PartialResyncDone { .. }
        ) && is_master.get(&node) == Some(&true)
        {
            promoted.insert(node);
        }
    }
    promoted
}

/// Whether a node has seen that its master became a replica, and still replicates it.
pub(super) fn stays_with_demoted_master(records: &[Record]) -> bool {
    let mut masters = FxHashMap::default();
    let mut known_replicas = BTreeSet::new();
    let mut staying = BTreeSet::new();
    for (node, fact) in facts(records) {
        if let Fact::Role { replica_of, .. } = *fact {
            if masters.insert(node, replica_of) != Some(replica_of) {
                staying.remove(&node);
            }
        } else if let Fact::PeerRole {
            node: peer,
            replica_of,
        } = *fact
        {
            let is_master = masters.get(&node) == Some(&Some(peer));
            if replica_of.is_none() {
                known_replicas.remove(&(node, peer));
                staying.retain(|other| *other != node || !is_master);
            } else if known_replicas.insert((node, peer)) && is_master {
                staying.insert(node);
            }
        }
    }
    !staying.is_empty()
}

/// The first ids of nodes that have a new one, if another node has neither forgotten them nor marked them as FAIL.
pub(super) fn unmarked_old_ids(header: &Header, records: &[Record]) -> BTreeSet<NodeId> {
    let renamed = facts(records).filter_map(|(node, fact)| {
        let first = header.nodes[usize::from(node)].id;
        let is_new =
            matches!(fact, Fact::Started { id, .. } if *id != first) || is_hard_reset(fact);
        is_new.then_some((node, first))
    });
    let unmarked = renamed.filter(|(node, old)| {
        trusting(*old, header, records)
            .iter()
            .any(|other| other != node)
    });
    unmarked.map(|(_, old)| old).collect()
}

/// The nodes that have this id in their table, without a FAIL mark.
fn trusting(id: NodeId, header: &Header, records: &[Record]) -> BTreeSet<NodeNumber> {
    let members = (0..).zip(&header.nodes).filter(|(_, info)| !info.is_spare);
    let mut nodes: BTreeSet<NodeNumber> = members.map(|(node, _)| node).collect();
    for (node, fact) in facts(records) {
        if let Fact::NodeAdded {
            node: peer,
            failed: false,
            ..
        }
        | Fact::FailCleared { node: peer, .. } = fact
            && *peer == id
        {
            nodes.insert(node);
        } else if let Fact::MarkedFailing { node: peer, .. }
        | Fact::FailReceived { node: peer, .. }
        | Fact::NodeRemoved { node: peer } = fact
            && *peer == id
        {
            nodes.remove(&node);
        } else if matches!(
            fact,
            Fact::Started {
                restored: false,
                ..
            }
        ) || is_hard_reset(fact)
        {
            nodes.remove(&node);
        }
    }
    nodes
}

#[cfg(test)]
mod tests {
    use redrill_sim::WorldKind;

    use super::*;
    use crate::LibraryDrill;
    use crate::hunt::Case;

    #[test]
    fn a_master_that_syncs_was_promoted_by_a_report_and_a_replica_was_not() {
        let drill = LibraryDrill::named("kill-master")
            .unwrap()
            .text
            .parse()
            .unwrap();
        let mut records = Case { drill, seed: 0 }
            .run(WorldKind::Event)
            .trace
            .unwrap()
            .records;
        assert_eq!(promoted_by_report(&records), BTreeSet::new());
        records.retain(|record| {
            !matches!(
                record.event,
                Event::Node {
                    fact: Fact::Role {
                        replica_of: Some(_),
                        ..
                    },
                    ..
                }
            )
        });
        assert_eq!(promoted_by_report(&records).len(), 1);
    }

    #[test]
    fn only_redis_keeps_the_id_of_a_master_without_files_unmarked() {
        let keeps = |name, engine: &str| {
            let mut drill: toml::Table = LibraryDrill::named(name).unwrap().text.parse().unwrap();
            drill.insert("engine".into(), engine.into());
            let trace = Case { drill, seed: 0 }.run(WorldKind::Event).trace.unwrap();
            !unmarked_old_ids(&trace.header, &trace.records).is_empty()
        };
        assert!(keeps("master-without-address", "redis-8.8"));
        assert!(!keeps("master-without-address", "valkey-9.1"));
        assert!(!keeps("kill-master", "redis-8.8"));
    }
}
