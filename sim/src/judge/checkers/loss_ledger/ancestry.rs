//! Whether the final data of a slot descend from a write.
//!
//! Within a shard, this is a walk along [`Keyspaces::lineage`]. A key that moves to another shard takes its ancestry
//! along: its arrival there counts as one more execution of each write that it descends from. We call all these
//! executions the *carriers* of a write. The write is kept if the final data contain a carrier.
//!
//! The log shows the arrival of a workload's key, because its value is unique. It does not show that of a program's key,
//! and a key that has expired never arrives. These move when their slot is handed over. The price: if the final data
//! have only a part of an import, the fate of their writes is unknown.

use redrill_node::KeyspaceChange;

use super::TurningPoints;
use super::executions::{Executions, Write};
use super::migrations::{Method, Migration};
use crate::judge::checkers::ClusterModel;
use crate::judge::checkers::keyspaces::{Data, Execution, Keyspaces};
use crate::judge::checkers::operator_commands::Place;
use crate::log::trace::NodeNumber;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Fate {
    Kept,
    Lost,
    Unknown,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum KeyKind {
    /// A key of the workload that stays.
    Lasting,
    /// A key of the workload that may expire or be evicted.
    Volatile,
    OfProgram,
}

/// The executions that some data descend from.
pub(super) struct Ancestors {
    lineage: Vec<Data>,
    /// Index of the record with which all earlier keys were flushed or moved away.
    cleared: usize,
    /// Index of the record before which we do not know where the data come from.
    known_since: usize,
}

#[derive(Clone, Copy)]
pub(super) struct Carrier {
    execution: Execution,
    /// Its keyspace may contain the write after the record with this index.
    possible_after: usize,
    /// Its keyspace does contain the write after the record with this index.
    certain_after: usize,
    /// Whether the node before it has deleted the key.
    has_left_source: bool,
}

/// The move of a key to another shard.
pub(super) struct Hop {
    from: Ancestors,
    arrival: Carrier,
}

impl From<Execution> for Carrier {
    fn from(execution: Execution) -> Self {
        Self {
            execution,
            possible_after: execution.index,
            certain_after: execution.index,
            has_left_source: false,
        }
    }
}

impl Carrier {
    /// Its execution as a lineage has it. A handover makes no version, so it stands where its keys began to arrive.
    pub(super) const fn in_lineage(&self) -> Execution {
        Execution {
            index: self.possible_after,
            ..self.execution
        }
    }
}

impl Ancestors {
    fn fate_of(&self, carrier: &Carrier) -> Fate {
        let Execution {
            index, keyspace, ..
        } = carrier.execution;
        match self
            .lineage
            .iter()
            .find(|data| Some(data.keyspace) == keyspace)
        {
            _ if index < self.cleared => Fate::Lost,
            Some(data) if carrier.certain_after < data.until => Fate::Kept,
            Some(data) if carrier.possible_after < data.until => Fate::Unknown,
            _ if index < self.known_since => Fate::Unknown,
            Some(_) | None => Fate::Lost,
        }
    }

    /// The fate of a write with these carriers, the oldest first.
    pub(super) fn fate(&self, carriers: &[Carrier]) -> Fate {
        // The source of a move may have restarted with the key, but its version does not show that.
        let mut may_have_left = false;
        let mut fate = Fate::Lost;
        for carrier in carriers.iter().rev() {
            match self.fate_of(carrier) {
                Fate::Kept if !may_have_left => return Fate::Kept,
                Fate::Kept | Fate::Unknown => fate = Fate::Unknown,
                Fate::Lost => may_have_left |= carrier.has_left_source,
            }
        }
        fate
    }
}

/// The carriers of a write with these executions, the oldest first.
pub(super) fn carriers(executions: impl Iterator<Item = Execution>, hops: &[Hop]) -> Vec<Carrier> {
    let mut carriers: Vec<Carrier> = executions.map(Carrier::from).collect();
    for hop in hops {
        let index = hop.arrival.execution.index;
        let earlier = carriers.partition_point(|carrier| carrier.execution.index < index);
        let has = |fate| {
            carriers[..earlier]
                .iter()
                .any(|carrier| hop.from.fate_of(carrier) == fate)
        };
        let arrival = if has(Fate::Kept) {
            hop.arrival
        } else if has(Fate::Unknown) {
            Carrier {
                certain_after: usize::MAX,
                ..hop.arrival
            }
        } else {
            continue;
        };
        // The arrival is also an execution of the last write to the key.
        carriers.retain(|carrier| carrier.execution.index != index);
        carriers.insert(earlier, arrival);
    }
    carriers
}

pub(super) struct Ancestry<'b, 't> {
    pub(super) cluster: &'b ClusterModel<'t>,
    pub(super) keyspaces: &'b Keyspaces,
    pub(super) turning_points: &'b TurningPoints,
    pub(super) executions: &'b Executions,
}

impl Ancestry<'_, '_> {
    /// The ancestors of a key in a slot with these migrations.
    pub(super) fn ancestors(
        &self,
        data: Data,
        kind: KeyKind,
        migrations: &[Migration],
    ) -> Ancestors {
        let mut lineage = self.keyspaces.lineage(data);
        let known_since = self.cut_at_unknown_origin(&mut lineage);
        let cleared = self
            .last_flush(&lineage, kind)
            .max(self.last_departure(&lineage, migrations));
        Ancestors {
            cleared: cleared.unwrap_or(0),
            known_since: known_since.unwrap_or(0),
            lineage,
        }
    }

    /// Returns the index of the record with the newest data whose origin the log does not show.
    fn cut_at_unknown_origin(&self, lineage: &mut Vec<Data>) -> Option<usize> {
        let (position, index) = lineage.iter().enumerate().find_map(|(position, data)| {
            let keyspace = self.keyspaces.get(data.keyspace)?;
            // Up to 0.6, a node deleted the expired keys of its file before it recorded the version of that file.
            let hides_file =
                keyspace.why == KeyspaceChange::Ended && data.until > keyspace.index + 1;
            (hides_file || self.keyspaces.is_foreign(keyspace))
                .then_some((position, keyspace.index))
        })?;
        lineage.truncate(position + 1);
        Some(index)
    }

    /// Whether a lineage has what a node did at a record.
    fn passes(&self, lineage: &[Data], node: NodeNumber, index: usize) -> bool {
        self.keyspaces.before(node, index).is_some_and(|then| {
            lineage
                .iter()
                .any(|data| data.keyspace == then.keyspace && index < data.until)
        })
    }

    /// A program may delete its own keys, also all at once. So for its keys, only the flush of an operator counts.
    fn last_flush(&self, lineage: &[Data], kind: KeyKind) -> Option<usize> {
        let flush = self.turning_points.deletions.iter().rfind(|deletion| {
            let place = Place {
                slot: None,
                nodes: &[deletion.node],
                since_us: deletion.at_us,
            };
            deletion.by_operator
                && (kind != KeyKind::OfProgram || self.cluster.operator_commands.has_written(place))
                && self.passes(lineage, deletion.node, deletion.index)
        })?;
        Some(flush.index)
    }

    /// If a slot has left a shard and returned, the shard has only the keys that came back.
    fn last_departure(&self, lineage: &[Data], migrations: &[Migration]) -> Option<usize> {
        let with_keys = migrations
            .iter()
            .filter(|migration| migration.method != Method::Assigned);
        let mut finished = with_keys.filter(|migration| migration.handover.is_some());
        finished.rfind(|back| self.passes(lineage, back.target, back.opened))?;
        finished.rev().find_map(|away| {
            let index = away.handover?.index;
            self.passes(lineage, away.source?, away.opened)
                .then_some(index)
        })
    }

    /// Whether the ancestors include everything that the answering node executed while the client waited. This decides
    /// nearly all writes, without a search for their executions.
    pub(super) fn spans(&self, ancestors: &Ancestors, write: &Write) -> bool {
        let spans = |data: &Data| {
            self.keyspaces.get(data.keyspace).is_some_and(|keyspace| {
                Some(keyspace.node) == write.node
                    && keyspace.at_us < write.issued_us
                    && write.index < data.until
            })
        };
        ancestors.cleared == 0 && ancestors.lineage.iter().any(spans)
    }

    /// The moves of the key with these writes, the oldest first.
    pub(super) fn hops(
        &self,
        writes: &[Write],
        kind: KeyKind,
        migrations: &[Migration],
    ) -> Vec<Hop> {
        let mut hops = Vec::new();
        for (position, migration) in migrations.iter().enumerate() {
            let next = migrations[position + 1..]
                .iter()
                .find(|next| next.target == migration.target);
            let end = next.map_or(usize::MAX, |next| next.opened);
            let mut found = match kind {
                KeyKind::Lasting | KeyKind::Volatile => self.arrivals(writes, migration, end),
                KeyKind::OfProgram => Vec::new(),
            };
            if found.is_empty() && kind != KeyKind::Lasting {
                let last = migration.handover.and_then(|handover| handover.from);
                let successor = last.filter(|_| last != migration.source);
                let sources = successor.into_iter().chain(migration.source);
                found.extend(sources.filter_map(|source| self.handover(migration, source)));
            }
            hops.extend(found.into_iter().map(|(data, arrival)| Hop {
                from: self.ancestors(data, kind, migrations),
                arrival,
            }));
        }
        hops.sort_by_key(|hop| hop.arrival.execution.index);
        hops
    }

    /// Each time that the target executed a write after another node, with the data of that node. `end` is the index of
    /// the first record that belongs to a later migration.
    fn arrivals(
        &self,
        writes: &[Write],
        migration: &Migration,
        end: usize,
    ) -> Vec<(Data, Carrier)> {
        let has_left_source = migration.method != Method::Atomic;
        let mut arrivals = Vec::new();
        for write in writes {
            let mut original = None;
            for execution in self.executions.of(write.write) {
                if execution.node != migration.target {
                    original = execution.data();
                } else if (migration.opened..end).contains(&execution.index) {
                    let arrival = Carrier {
                        has_left_source,
                        ..execution.into()
                    };
                    arrivals.extend(original.map(|data| (data, arrival)));
                }
            }
        }
        if migration.method == Method::Atomic {
            // After its snapshot, the source sends each write by itself.
            arrivals.sort_by_key(|(_, arrival)| arrival.execution.index);
            arrivals.truncate(1);
        }
        arrivals
    }

    /// The data of a source when the target got the slot, and their arrival.
    fn handover(&self, migration: &Migration, source: NodeNumber) -> Option<(Data, Carrier)> {
        let handover = migration.handover?;
        let from = self.keyspaces.before(source, handover.index)?;
        let to = self.keyspaces.before(migration.target, handover.index)?;
        let began = |data: Data| {
            self.keyspaces
                .get(data.keyspace)
                .map(|keyspace| keyspace.index)
        };
        let last = self.executions.last_in(to.keyspace, handover.at_us);
        let complete = last.map_or(began(to)?, |last| last.index);
        let has_all_keys = match migration.method {
            Method::Atomic => true,
            Method::KeyByKey => {
                began(from).max(began(to))? < migration.opened
                    && !self.turning_points.has_dropped_keys(source, handover.index)
            }
            Method::Assigned => false,
        };
        let execution = Execution {
            write: 0,
            node: migration.target,
            offset: last.map_or(0, |last| last.offset),
            version: 0,
            at_us: handover.at_us,
            index: handover.index,
            keyspace: Some(to.keyspace),
        };
        let arrival = Carrier {
            execution,
            possible_after: migration.opened.min(complete),
            certain_after: if has_all_keys { complete } else { usize::MAX },
            has_left_source: migration.method == Method::KeyByKey,
        };
        Some((from, arrival))
    }

    /// Whether the owner or the target of an unfinished migration still has a write. Only a read shows whether clients find
    /// it there.
    pub(super) fn is_in_open_slot(
        &self,
        slot: u16,
        carriers: &[Carrier],
        kind: KeyKind,
        migrations: &[Migration],
    ) -> bool {
        let open = migrations
            .iter()
            .filter(|open| open.method == Method::KeyByKey && open.handover.is_none());
        let owner = self.turning_points.owner_before(slot, usize::MAX);
        let mut ends = open.flat_map(|open| owner.into_iter().chain([open.target]));
        ends.any(|node| {
            let now = self.keyspaces.before(node, usize::MAX);
            now.is_some_and(|now| {
                self.ancestors(now, kind, migrations).fate(carriers) != Fate::Lost
            })
        })
    }
}
