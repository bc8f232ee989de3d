//! What can make a cluster continue with other data: promotions, restarts, deletions and moved slots.

use redrill_node::{
    EpochChange, Fact, FailoverKind, JobState, KeyspaceChange, SlotChange, SlotRange,
};

use super::merges::Merges;
use super::migrations::Migrations;
use crate::judge::checkers::ClusterModel;
use crate::judge::checkers::keyspaces::{KeyspaceNumber, Keyspaces};
use crate::log::trace::{Event, NodeNumber, ProcessChange, Record};

#[derive(Default)]
pub(in crate::judge::checkers) struct TurningPoints {
    pub(super) promotions: Vec<Promotion>,
    pub(super) crashes: Vec<Crash>,
    pub(super) deletions: Vec<Deletion>,
    /// Slots that operators moved.
    pub(super) moves: Vec<SlotMove>,
    pub(super) migrations: Migrations,
    pub(super) merges: Merges,
    /// Atomic slot migrations that failed on their target, which deletes the keys that have arrived.
    failed_imports: Vec<SlotMove>,
    /// Slots that nodes got, for any reason.
    owned: Vec<SlotMove>,
    /// Config epochs that masters got without votes.
    pub(super) claims: Vec<EpochClaim>,
    pub(super) waits: Vec<Wait>,
    /// Nodes whose manual failover timed out, and when, µs.
    pub(super) timed_out: Vec<(NodeNumber, u64)>,
    /// Replicas that could not read the snapshot of their master, and when, µs.
    refused: Vec<(NodeNumber, u64)>,
    /// Whether a fault delays messages or moves clocks, so that the age of a replica's data is unknown.
    pub(super) ages_are_unknown: bool,
}

/// A replica became the master in place of its own one.
#[derive(Clone, Copy, Debug)]
pub(super) struct Promotion {
    pub(super) node: NodeNumber,
    pub(super) master: Option<NodeNumber>,
    pub(super) at_us: u64,
    /// Index of the record.
    pub(super) index: usize,
    pub(super) how: FailoverKind,
    /// The config epoch that it got.
    pub(super) epoch: u64,
    /// When it lost the connection to its master; `None` if it had one, or never had one.
    pub(super) lost_master_us: Option<u64>,
}

impl Promotion {
    /// Whether an operator promoted the replica without waiting for its data.
    pub(super) const fn is_forced(&self) -> bool {
        matches!(self.how, FailoverKind::Force | FailoverKind::Takeover)
    }
}

/// The end of a process.
#[derive(Clone, Copy, Debug)]
pub(super) struct Crash {
    pub(super) node: NodeNumber,
    pub(super) at_us: u64,
    /// Index of the record.
    pub(super) index: usize,
    /// Whether it had an append-only file, which it still has.
    pub(super) is_persistent: bool,
}

/// A node deleted many keys at once.
#[derive(Clone, Debug)]
pub(super) struct Deletion {
    pub(super) node: NodeNumber,
    pub(super) at_us: u64,
    /// Index of the record.
    pub(super) index: usize,
    /// Whether an operator deleted them, with `FLUSHALL` or `CLUSTER RESET`. Otherwise the node had lost the slots.
    pub(super) by_operator: bool,
    /// The slots that its shard still owned.
    owned: Vec<SlotRange>,
}

impl Deletion {
    pub(super) fn concerns(&self, slot: u16) -> bool {
        self.by_operator || !self.owned.iter().any(|range| range.contains(slot))
    }
}

/// A node got slots.
#[derive(Clone, Debug)]
pub(super) struct SlotMove {
    pub(super) to: NodeNumber,
    pub(super) slots: Box<[SlotRange]>,
    /// Index of the record.
    pub(super) index: usize,
}

impl SlotMove {
    fn contains(&self, slot: u16) -> bool {
        self.slots.iter().any(|range| range.contains(slot))
    }
}

/// A master got a new config epoch.
#[derive(Clone, Copy, Debug)]
pub(super) struct EpochClaim {
    pub(super) node: NodeNumber,
    pub(super) epoch: u64,
    pub(super) why: EpochChange,
    pub(super) at_us: u64,
    /// Index of the record.
    pub(super) index: usize,
}

/// A `WAIT` that was answered by at least one replica.
#[derive(Clone, Copy, Debug)]
pub(super) struct Wait {
    pub(super) node: NodeNumber,
    pub(super) offset: u64,
    pub(super) replicas: u16,
    /// The data of the master then.
    pub(super) keyspace: Option<KeyspaceNumber>,
    /// Index of the record.
    pub(super) index: usize,
}

impl TurningPoints {
    /// Handles the next record that is not about clients' data.
    pub(in crate::judge::checkers) fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        keyspaces: &Keyspaces,
        index: usize,
        record: &Record,
    ) {
        let at_us = record.at_us;
        if let Event::Node { node, fact } = &record.event {
            self.migrations.observe(cluster, *node, fact, at_us, index);
            self.merges.observe(cluster, *node, fact, index);
            self.observe_fact(cluster, keyspaces, *node, fact, (at_us, index));
        } else if let Event::Process {
            node,
            change: ProcessChange::Crashed(_),
        } = &record.event
        {
            let is_persistent = cluster.header().nodes.get(usize::from(*node));
            let disk_failed = cluster
                .node(*node)
                .is_some_and(|node| node.refusals.disk_failed);
            self.crashes.push(Crash {
                node: *node,
                at_us,
                index,
                is_persistent: is_persistent.is_some_and(|it| it.persistent) && !disk_failed,
            });
        } else if let Event::DiskErased { node } = &record.event {
            let mut crashes = self.crashes.iter_mut().rev();
            if let Some(crash) = crashes.find(|crash| crash.node == *node) {
                crash.is_persistent = false;
            }
        } else if let Some(crate::log::trace::FaultEvent::Began { fault, .. }) =
            record.event.fault()
        {
            self.ages_are_unknown |= fault.delays_failovers() || fault.moves_clocks();
        }
    }

    fn observe_fact(
        &mut self,
        cluster: &ClusterModel<'_>,
        keyspaces: &Keyspaces,
        node: NodeNumber,
        fact: &Fact,
        (at_us, index): (u64, usize),
    ) {
        if let Fact::ElectionWon {
            master, how, epoch, ..
        } = fact
        {
            let now = cluster.node(node).filter(|now| !now.master_link_up);
            self.promotions.push(Promotion {
                node,
                master: cluster.number(*master),
                at_us,
                index,
                how: cluster.cause_of_promotion(node, *how),
                epoch: *epoch,
                lost_master_us: now.and_then(|now| now.master_link_lost_us),
            });
        } else if matches!(fact, Fact::ManualFailoverTimedOut) {
            self.timed_out.push((node, at_us));
        } else if let Fact::Flushed { .. } | Fact::DirtySlotsDeleted { .. } = fact {
            // A node that starts with an append-only file executes an old `FLUSHALL` again.
            let now = keyspaces
                .present(node)
                .and_then(|number| keyspaces.get(number));
            if now.is_some_and(|now| now.why != KeyspaceChange::Ended) {
                let by_operator = matches!(fact, Fact::Flushed { .. });
                let owned = cluster
                    .node(node)
                    .into_iter()
                    .flat_map(|now| now.view.slots.ranges_of(now.replica_of.unwrap_or(node)));
                self.deletions.push(Deletion {
                    node,
                    at_us,
                    index,
                    by_operator,
                    owned: owned.collect(),
                });
            }
        } else if let Fact::SlotsOwned {
            owner: Some(owner),
            slots,
            why,
            ..
        } = fact
            && cluster.number(*owner) == Some(node)
        {
            let slots = slots.clone();
            let gained = SlotMove {
                to: node,
                slots,
                index,
            };
            if matches!(
                why,
                SlotChange::SetSlot | SlotChange::Migrated | SlotChange::Operator
            ) {
                self.moves.push(gained.clone());
            }
            self.owned.push(gained);
        } else if let Fact::ConfigEpoch { epoch, why } = fact
            && matches!(
                why,
                EpochChange::Bump | EpochChange::Operator | EpochChange::Import
            )
        {
            self.claims.push(EpochClaim {
                node,
                epoch: *epoch,
                why: *why,
                at_us,
                index,
            });
        } else if let Fact::MigrationJob {
            job,
            state: JobState::Failed | JobState::Cancelled,
        } = fact
            && !job.exports
        {
            let (to, slots) = (node, job.slots.clone());
            self.failed_imports.push(SlotMove { to, slots, index });
        } else if let Fact::SnapshotRefused { .. } = fact {
            self.refused.push((node, at_us));
        } else if let Fact::WaitAnswered { offset, replicas } = fact
            && *replicas > 0
        {
            self.waits.push(Wait {
                node,
                offset: *offset,
                replicas: *replicas,
                keyspace: keyspaces.present(node),
                index,
            });
        }
    }

    /// Whether a replica could not read the snapshot of its master at this time.
    pub(super) fn refused_snapshot(&self, node: NodeNumber, at_us: u64) -> bool {
        self.refused.contains(&(node, at_us))
    }

    /// The last end of a node's process before a record.
    pub(super) fn crash_before(&self, node: NodeNumber, index: usize) -> Option<&Crash> {
        let mut crashes = self.crashes.iter();
        crashes.rfind(|crash| crash.node == node && crash.index < index)
    }

    /// The first end of a node's process after a record.
    pub(super) fn crash_after(&self, node: NodeNumber, index: usize) -> Option<&Crash> {
        let mut crashes = self.crashes.iter();
        crashes.find(|crash| crash.node == node && crash.index > index)
    }

    /// Whether a node ever had a slot before a record.
    pub(super) fn owned(&self, node: NodeNumber, slot: u16, index: usize) -> bool {
        let mut owned = self.owned.iter().take_while(|it| it.index < index);
        owned.any(|it| it.to == node && it.contains(slot))
    }

    /// The last node that got a slot before a record.
    pub(super) fn owner_before(&self, slot: u16, index: usize) -> Option<NodeNumber> {
        let mut owned = self.owned.iter();
        let last = owned.rfind(|it| it.index < index && it.contains(slot))?;
        Some(last.to)
    }

    /// Whether one of these nodes gave up the import of a slot after a record.
    pub(super) fn import_failed(&self, nodes: &[NodeNumber], slot: u16, index: usize) -> bool {
        let mut failed = self.failed_imports.iter();
        failed.any(|it| it.index > index && nodes.contains(&it.to) && it.contains(slot))
    }

    /// Whether a node deleted keys after a record, because it had lost their slots.
    pub(super) fn has_dropped_keys(&self, node: NodeNumber, index: usize) -> bool {
        let mut deletions = self.deletions.iter();
        deletions.any(|deletion| {
            deletion.node == node && deletion.index > index && !deletion.by_operator
        })
    }

    /// The last time that an operator moved a slot. A repeated command moves nothing.
    pub(super) fn last_move(&self, slot: u16) -> Option<&SlotMove> {
        let mut moves = self.moves.iter().filter(|moved| moved.contains(slot));
        let is_change = |moved: &&SlotMove| self.owner_before(slot, moved.index) != Some(moved.to);
        moves.clone().rfind(is_change).or(moves.next_back())
    }
}
