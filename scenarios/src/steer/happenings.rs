//! What the event log of a steered run has said so far.

use std::collections::BTreeSet;
use std::time::Duration;

use litemap::LiteMap;
use redrill_node::{Fact, NodeId};
use redrill_sim::scenario::CrashKind;
use redrill_sim::trace::{
    ClientNumber, Event, FaultEvent, FaultKind, FaultSource, NodeNumber, ProcessChange, Record,
};

/// A replica has replaced its master.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Failover {
    pub old_master: String,
    pub new_master: String,
    /// When the replica became a master, as [`SteeredCluster::now`](crate::SteeredCluster::now) counts.
    pub promoted_at: Duration,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Promotion {
    pub(super) at_us: u64,
    pub(super) winner: NodeNumber,
    pub(super) old_master: NodeId,
}

/// Times are those of the event log.
#[derive(Debug, Default)]
pub(super) struct Happenings {
    records_read: usize,
    /// By step.
    pub(super) began_us: LiteMap<u16, u64>,
    /// Why a step had no effect.
    pub(super) missed: LiteMap<u16, String>,
    pub(super) last_fault_us: Option<u64>,
    /// The faults that cut links now, with their sentences.
    pub(super) cuts: LiteMap<FaultSource, String>,
    pub(super) paused: BTreeSet<NodeNumber>,
    /// The nodes that were told to shut down, and may still wait for their replicas.
    pub(super) stopping: BTreeSet<NodeNumber>,
    /// The clients that have finished an operation.
    pub(super) at_work: BTreeSet<ClientNumber>,
    /// The programs that have ended, and were not started again.
    pub(super) ended: BTreeSet<ClientNumber>,
    /// Those that are no [`Failover`] yet.
    pub(super) promotions: Vec<Promotion>,
}

impl Happenings {
    pub(super) fn read(&mut self, records: &[Record]) {
        for record in &records[self.records_read..] {
            if let Event::Operation(operation) = &record.event {
                self.at_work.insert(operation.client);
            } else if record.event.data().is_none() {
                self.note(record);
            }
        }
        self.records_read = records.len();
    }

    fn note(&mut self, record: &Record) {
        let at_us = record.at_us;
        if let Some(fault) = record.event.fault() {
            self.note_fault(at_us, fault);
        } else if let Event::FaultMissed { step, why, .. } = &record.event {
            self.missed.entry(*step).or_insert_with(|| why.in_drill());
        } else if let Event::ProgramEnded { client, .. } = record.event {
            self.ended.insert(client);
        } else if let Event::ProgramChanged {
            client,
            change: ProcessChange::Started,
        } = record.event
        {
            self.ended.remove(&client);
        } else if let Event::Process { node, change } = record.event {
            if change == ProcessChange::Started {
                self.stopping.remove(&node);
            }
            if matches!(change, ProcessChange::Stalled(_)) {
                self.paused.insert(node);
            } else {
                self.paused.remove(&node);
            }
        } else if let Event::Node {
            node,
            fact: Fact::ElectionWon { master, .. },
        } = record.event
        {
            self.promotions.push(Promotion {
                at_us,
                winner: node,
                old_master: master,
            });
        }
    }

    fn note_fault(&mut self, at_us: u64, fault: FaultEvent<'_>) {
        match fault {
            FaultEvent::Began {
                source,
                fault,
                targets,
                ..
            } => {
                self.last_fault_us = Some(at_us);
                if fault == FaultKind::Crash(CrashKind::Shutdown) {
                    self.stopping.extend(&targets.nodes);
                }
                if !targets.cut.is_empty() {
                    self.cuts.insert(source, targets.words.in_drill());
                }
                if let FaultSource::Step(step) = source {
                    self.began_us.entry(step).or_insert(at_us);
                    if targets.is_empty() {
                        self.missed
                            .insert(step, "no node or client was affected".to_owned());
                    }
                }
            }
            FaultEvent::Ended(source) => {
                self.cuts.remove(&source);
            }
        }
    }
}
