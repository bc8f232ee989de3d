//! Finds the record behind a moment of the history, and makes an event of it.

use std::collections::BTreeSet;

use litemap::LiteMap;
use redrill_node::Fact;
use redrill_sim::log::supervised::Happening;
use redrill_sim::trace::{Event, NodeNumber, ProcessChange, Record};

use super::{Moment, StoryEventKind as Kind};
use crate::history::{Absence, History, NOTABLE_US, Span};
use crate::results::facts::{MasterFact, ReplicaFact, Return, StoryFact, Write};
use crate::results::words::Names;

pub(crate) struct Log<'a> {
    pub(super) history: &'a History<'a>,
    pub(crate) names: Names,
    /// For each node, the indexes of the records about its process, its role and its replication link.
    landmarks: LiteMap<NodeNumber, Vec<usize>>,
    /// The indexes of the other records that stories look for.
    rare: Vec<usize>,
}

impl<'a> Log<'a> {
    pub(crate) fn new(history: &'a History<'a>) -> Self {
        let mut log = Self {
            history,
            names: Names::of(history.trace),
            landmarks: LiteMap::new(),
            rare: Vec::new(),
        };
        for (index, record) in history.trace.records.iter().enumerate() {
            if let Some(node) = node_of(&record.event).filter(|_| is_landmark(&record.event)) {
                log.landmarks.entry(node).or_default().push(index);
            } else if is_rare(&record.event) {
                log.rare.push(index);
            }
        }
        log
    }

    pub(super) fn record(&self, index: usize) -> &'a Record {
        &self.history.trace.records[index]
    }

    pub(super) fn landmarks(
        &self,
        node: NodeNumber,
    ) -> impl DoubleEndedIterator<Item = (usize, &'a Record)> {
        let indexes = self.landmarks.get(&node).into_iter().flatten();
        indexes.map(|index| (*index, self.record(*index)))
    }

    /// The last such record of one instant.
    pub(super) fn find(&self, at_us: u64, is_wanted: impl Fn(&Event) -> bool) -> Option<usize> {
        let records = &self.history.trace.records;
        let end = records.partition_point(|record| record.at_us <= at_us);
        (0..end)
            .rev()
            .take_while(|index| records[*index].at_us == at_us)
            .find(|index| is_wanted(&records[*index].event))
    }

    /// The record with which something changed for a node. A change of the network has none of that node.
    pub(super) fn change(&self, node: NodeNumber, at_us: u64) -> Option<usize> {
        self.find(at_us, |event| {
            event.data().is_none() && node_of(event) == Some(node)
        })
        .or_else(|| self.find(at_us, |event| event.data().is_none()))
    }

    /// Such as faults, commands and what a supervisor does.
    pub(super) fn rare(&self, span: Span) -> impl Iterator<Item = (usize, &'a Record)> {
        let before = self
            .rare
            .partition_point(|index| self.record(*index).at_us < span.from_us);
        let later = self.rare[before..]
            .iter()
            .map(|index| (*index, self.record(*index)));
        later.take_while(move |(_, record)| record.at_us <= span.to_us)
    }

    /// The last record of that instant, so that the fault comes before it.
    pub(super) fn start_of(&self, absence: &Absence) -> Option<usize> {
        self.find(absence.span.from_us, |event| event.data().is_none())
    }

    pub(super) fn moment(
        &self,
        index: usize,
        kind: Kind,
        nodes: &[NodeNumber],
        fact: StoryFact,
    ) -> Moment {
        Moment {
            record: index,
            at_ms: self.history.times.drill_ms(self.record(index).at_us),
            kind,
            fact,
            step: None,
            because: BTreeSet::new(),
            nodes: nodes.to_vec(),
        }
    }

    pub(super) fn of_master(
        &self,
        index: usize,
        kind: Kind,
        node: NodeNumber,
        fact: MasterFact,
    ) -> Moment {
        self.moment(index, kind, &[node], StoryFact::Master(vec![node], fact))
    }

    pub(super) fn of_replica(
        &self,
        index: usize,
        kind: Kind,
        node: NodeNumber,
        fact: ReplicaFact,
    ) -> Moment {
        self.moment(index, kind, &[node], StoryFact::Replica(node, fact))
    }

    pub(super) fn promotion(&self, winner: NodeNumber, at_us: u64) -> Option<Moment> {
        let how = self.history.elections.cause_of_promotion(winner, at_us)?;
        let (index, _) = self.landmarks(winner).find(|(_, record)| {
            record.at_us == at_us
                && matches!(
                    record.event,
                    Event::Node {
                        fact: Fact::ElectionWon { .. },
                        ..
                    }
                )
        })?;
        Some(self.of_master(index, Kind::Promotion, winner, MasterFact::Promoted(how)))
    }

    /// The first start of a process in a span.
    pub(super) fn start(&self, node: NodeNumber, span: Span) -> Option<usize> {
        let is_start = |record: &Record| {
            matches!(
                record.event,
                Event::Process {
                    change: ProcessChange::Started,
                    ..
                }
            )
        };
        let (index, _) = self
            .landmarks(node)
            .find(|(_, record)| span.contains(record.at_us) && is_start(record))?;
        Some(index)
    }

    /// The end of the absence of a master. The end of its fault says when one that was cut off is back.
    pub(super) fn comeback(&self, absence: &Absence) -> Option<Moment> {
        // One that has lost its id before still counts as a voter, but owns no slot.
        if absence.slots.is_empty() {
            return None;
        }
        let index = self.change(absence.node, absence.span.to_us)?;
        Some(self.of_master(
            index,
            Kind::Change,
            absence.node,
            MasterFact::Back(self.how_back(absence)?),
        ))
    }

    fn how_back(&self, absence: &Absence) -> Option<Return> {
        let mut own = self.landmarks(absence.node);
        let has_changed = own.any(|(_, record)| {
            record.at_us == absence.span.to_us && matches!(record.event, Event::Process { .. })
        });
        let has_started = self.start(absence.node, absence.span).is_some();
        has_changed.then_some(if has_started {
            Return::Start
        } else {
            Return::WakeUp
        })
    }

    /// When a master that was replaced at this time became a replica.
    pub(super) fn demotion(&self, node: NodeNumber, replaced_us: u64) -> Option<Moment> {
        let mut later = self
            .landmarks(node)
            .filter(|(_, record)| record.at_us >= replaced_us);
        let (index, master) = later.find_map(|(index, record)| {
            let Event::Node {
                fact:
                    Fact::Role {
                        replica_of: Some(master),
                        ..
                    },
                ..
            } = record.event
            else {
                return None;
            };
            Some((index, master))
        })?;
        let at_us = self.record(index).at_us;
        let just_before = Span::new(at_us.saturating_sub(NOTABLE_US), at_us);
        let absence = self.history.nodes.absences_during(node, just_before).last();
        let fact = MasterFact::Demoted {
            master: self.history.model.number(master)?,
            after: absence
                .filter(|absence| (replaced_us..=at_us).contains(&absence.span.to_us))
                .and_then(|absence| self.how_back(absence)),
        };
        Some(self.of_master(index, Kind::Change, node, fact))
    }

    /// The first time in a span that a probe stopped a node, or that it ended itself, or lost its files or its address. No
    /// step says that.
    pub(super) fn twist(&self, master: NodeNumber, span: Span) -> Option<Moment> {
        let mut during = self
            .rare(span)
            .filter(|(_, record)| record.at_us < span.to_us);
        during.find_map(|(index, record)| {
            let event = &record.event;
            let fact = if matches!(event, Event::DiskErased { node } if *node == master) {
                MasterFact::LosesFiles
            } else if matches!(event, Event::AddressChanged { node, .. } if *node == master) {
                MasterFact::NewAddress
            } else if let Event::Node {
                node,
                fact: Fact::Fatal { error },
            } = event
                && *node == master
            {
                MasterFact::Exits(error.to_string())
            } else {
                let probe = event
                    .supervised()
                    .filter(|seen| seen.node == master && seen.what == Happening::ProbeFailed)?;
                MasterFact::Probed(probe.words.clone())
            };
            Some(self.of_master(index, Kind::Refusal, master, fact))
        })
    }

    /// That of a client or of a step.
    pub(super) fn write(&self, index: usize) -> Option<Write> {
        let event = &self.record(index).event;
        if let Event::Operator { node, command, .. } = event {
            return Some(Write {
                node: *node,
                command: Some(command.clone()),
            });
        }
        let Event::Operation(operation) = event else {
            return None;
        };
        Some(Write {
            node: operation.node?,
            command: None,
        })
    }
}

pub(super) const fn node_of(event: &Event) -> Option<NodeNumber> {
    let (Event::Node { node, .. } | Event::Process { node, .. }) = event else {
        return None;
    };
    Some(*node)
}

const fn is_landmark(event: &Event) -> bool {
    let Event::Node { fact, .. } = event else {
        return matches!(event, Event::Process { .. });
    };
    matches!(
        fact,
        Fact::Role { .. }
            | Fact::ElectionWon { .. }
            | Fact::SyncStarted { .. }
            | Fact::FullResyncDone { .. }
            | Fact::PartialResyncDone { .. }
    )
}

fn is_rare(event: &Event) -> bool {
    let is_listed = matches!(
        event,
        Event::DiskErased { .. }
            | Event::AddressChanged { .. }
            | Event::Operator { .. }
            | Event::Node {
                fact: Fact::Fatal { .. } | Fact::FailCleared { .. } | Fact::Keyspace { .. },
                ..
            }
    );
    is_listed || event.fault().is_some() || event.supervised().is_some()
}
