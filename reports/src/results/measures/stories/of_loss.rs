//! The story of the writes that one event has lost.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use redrill_node::Fact;
use redrill_sim::checkers::{LossCause, LostWrite};
use redrill_sim::trace::{Event, FaultKind, NodeNumber, ProcessChange};
use tiny_sort::stable::sort_by_key;

use super::log::node_of;
use super::{Because, Group, Log, Story, StoryEvent, StoryEventKind as Kind, replicas, time};
use crate::history::{Absence, Failover, Fault, History, Span};
use crate::text::{counted, grouped};

pub(super) struct Loss<'a> {
    history: &'a History<'a>,
    log: &'a Log<'a>,
    first: &'a LostWrite,
    last: &'a LostWrite,
    count: u64,
    /// The indexes of the records with which the ledger proves the cause, such as a crash and a promotion.
    proofs: Vec<usize>,
}

impl<'a> Loss<'a> {
    /// The largest first.
    pub(super) fn all(
        history: &'a History<'a>,
        log: &'a Log<'a>,
        lost: &'a [LostWrite],
    ) -> Vec<Self> {
        let mut groups = BTreeMap::new();
        let is_proof = |index: &usize| {
            log.trace
                .records
                .get(*index)
                .is_some_and(|record| record.event.data().is_none())
        };
        for write in lost.iter().filter(|write| !write.evidence.is_empty()) {
            let proofs = || write.evidence[1..].iter().copied().filter(is_proof);
            // Each slot of a reshard has its own record, and they are still one event.
            let event = proofs().find(|index| {
                !matches!(
                    log.record(*index).event,
                    Event::Node {
                        fact: Fact::SlotsOwned { .. },
                        ..
                    }
                )
            });
            let loss = groups.entry((event, &write.why)).or_insert_with(|| Self {
                history,
                log,
                first: write,
                last: write,
                count: 0,
                proofs: proofs().collect(),
            });
            loss.last = write;
            loss.count += 1;
        }
        let mut all: Vec<Self> = groups.into_values().collect();
        sort_by_key(&mut all, |loss| Reverse(loss.count));
        all
    }

    /// With several shards in a title, it would seem to be the loss of all.
    pub(super) fn belongs_to(&self, group: &Group<'_>) -> bool {
        let outage = group.first.outage;
        group.all.len() == 1
            && !outage.is_knock_on()
            && self
                .failover()
                .is_none_or(|failover| outage.span.contains(failover.promotion.at_us))
            && outage
                .slots
                .iter()
                .any(|slots| slots.contains(self.first.slot))
            && self
                .proofs
                .iter()
                .any(|index| outage.span.contains(self.log.record(*index).at_us))
    }

    pub(super) fn story(&self) -> Story {
        let mut events = self.faults();
        events.extend(
            self.failover()
                .map(|failover| self.of_failover(failover))
                .unwrap_or_default(),
        );
        events.extend(self.writes());
        events.push(self.end());
        let verb = if self.count == 1 { "was" } else { "were" };
        let title = format!("{} {verb} lost", counted(self.count, "acknowledged write"));
        Story {
            lost_writes: self.count,
            ..Story::new(title, events)
        }
    }

    fn failover(&self) -> Option<&Failover> {
        self.history.failovers.iter().find(|failover| {
            self.proofs
                .iter()
                .map(|index| self.log.record(*index))
                .any(|record| {
                    record.at_us == failover.promotion.at_us
                        && node_of(&record.event) == Some(failover.promotion.node)
                })
        })
    }

    fn crash(&self) -> Option<(usize, &Absence)> {
        self.proofs.iter().find_map(|index| {
            let record = self.log.record(*index);
            let Event::Process { node, .. } = record.event else {
                return None;
            };
            Some((*index, self.history.nodes.absence_at(node, record.at_us)?))
        })
    }

    fn faults(&self) -> Vec<StoryEvent> {
        let faults = self.proofs.iter().filter_map(|index| {
            let record = self.log.record(*index);
            let node = node_of(&record.event)?;
            if let Event::Process {
                change: ProcessChange::Crashed(how),
                ..
            } = record.event
            {
                let absence = self.history.nodes.absence_at(node, record.at_us);
                let own = self
                    .history
                    .last_fault(node, FaultKind::Crash(how), record.at_us);
                return own
                    .filter(|fault| fault.began_us == record.at_us)
                    .or_else(|| absence?.fault);
            }
            self.history
                .last_fault(node, FaultKind::Run, record.at_us)
                .filter(|_| self.first.cause == LossCause::Deleted)
        });
        faults
            .filter_map(|fault| self.log.fault(fault.record))
            .collect()
    }

    fn of_failover(&self, failover: &Failover) -> Vec<StoryEvent> {
        let Self { history, log, .. } = self;
        let winner = failover.promotion.node;
        let cut = history
            .nodes
            .detachment(winner, self.first.acknowledged_us)
            .and_then(|(_, fault)| fault)
            .or_else(|| self.slow_link(winner));
        let since_first = Span::new(self.first.acknowledged_us, failover.promotion.at_us);
        let restart = history
            .nodes
            .absences_during(winner, since_first)
            .iter()
            .rfind(|absence| !absence.is_paused && !absence.is_cut_off);
        let mut events: Vec<_> = failover
            .fault
            .into_iter()
            .chain(cut)
            .chain(restart.and_then(|absence| absence.fault))
            .chain(history.faults_of_rivals(failover).take(1))
            .filter_map(|fault| log.fault(fault.record))
            .collect();
        let start = match failover
            .absence
            .as_ref()
            .or(self.crash().map(|(_, absence)| absence))
        {
            Some(absence) => log.start_of(absence),
            None => log.change(winner, failover.origin_us),
        };
        events.extend(
            start
                .into_iter()
                .flat_map(|start| replicas::events(history, log, &[winner], start)),
        );
        let text = format!("{} took over.", log.name(winner));
        events.extend(
            log.promotion(winner, failover.promotion.at_us)
                .map(|index| log.event(index, Kind::Promotion, &[], text)),
        );
        events
    }

    /// A fault that the links of both had when the master took the first of them.
    fn slow_link(&self, replica: NodeNumber) -> Option<Fault> {
        let at_us = self.first.acknowledged_us;
        let [own, of_master] = [replica, self.first.node?]
            .map(|node| self.history.link_fault(node, Span::new(at_us, at_us + 1)));
        own.filter(|fault| fault.kind == FaultKind::Degrade && own == of_master)
    }

    fn writes(&self) -> Option<StoryEvent> {
        let index = self.first.evidence[0];
        let mut text = self.log.acknowledgement(index)?;
        if self.count > 1 {
            let lasted_us = self
                .last
                .acknowledged_us
                .saturating_sub(self.first.acknowledged_us);
            text += &format!(
                ", the first of the {}. The last came {} later",
                grouped(self.count),
                time(lasted_us)
            );
        }
        text.extend(
            self.last_write_of_winner()
                .map(|sentence| format!(". {sentence}")),
        );
        Some(
            self.log
                .event(index, Kind::Write, self.first.node.as_slice(), text + "."),
        )
    }

    /// The version of its data at the promotion is that after one write.
    fn last_write_of_winner(&self) -> Option<String> {
        let won = &self.failover()?.promotion;
        let index = self.log.find(won.at_us, |event| matches!(event, Event::Node { node, fact: Fact::Keyspace { .. } } if *node == won.node))?;
        let Event::Node {
            fact: Fact::Keyspace { version: own, .. },
            ..
        } = self.log.record(index).event
        else {
            return None;
        };
        let name = self.log.name(won.node);
        if own == 0 {
            return Some(format!("{name} had no write of this run"));
        }
        let mut earlier = self.log.trace.records[..index].iter();
        let last = earlier.rfind(|record| matches!(record.event, Event::Node { fact: Fact::Wrote { version, .. }, .. } if version == own))?;
        Some(format!(
            "{name} had the writes until {:.2} s",
            self.history.times.drill_ms(last.at_us) / 1000.0
        ))
    }

    /// The start with which a master continued without them.
    fn restart(&self) -> Option<usize> {
        let crash = *self
            .proofs
            .first()
            .filter(|_| self.first.cause == LossCause::NotPersisted && self.failover().is_none())?;
        let mut later = self
            .log
            .landmarks(node_of(&self.log.record(crash).event)?)
            .filter(|(index, _)| *index > crash);
        Some(
            later
                .find(|(_, record)| {
                    matches!(
                        record.event,
                        Event::Process {
                            change: ProcessChange::Started,
                            ..
                        }
                    )
                })?
                .0,
        )
    }

    /// The record with which a master that still had them became a replica.
    fn demotion(&self) -> Option<usize> {
        let won_us = self
            .failover()
            .filter(|_| self.crash().is_none())?
            .promotion
            .at_us;
        let mut later = self
            .log
            .landmarks(self.last.node?)
            .filter(|(_, record)| record.at_us >= won_us);
        Some(
            later
                .find(|(_, record)| {
                    matches!(
                        record.event,
                        Event::Node {
                            fact: Fact::Role {
                                replica_of: Some(_),
                                ..
                            },
                            ..
                        }
                    )
                })?
                .0,
        )
    }

    fn end(&self) -> StoryEvent {
        let last = self
            .proofs
            .iter()
            .copied()
            .chain(self.restart())
            .fold(self.last.evidence[0], usize::max);
        let demotion = self.demotion().filter(|demotion| *demotion > last);
        let subject = if self.count == 1 {
            "The write was"
        } else {
            "The writes were"
        };
        let mut text = format!(
            "{subject} lost ({}): {}.",
            self.first.cause.label(),
            self.first.why
        );
        if let Some(master) = demotion.and(self.last.node) {
            text = format!("{} became a replica. {text}", self.log.name(master));
        }
        if self.restart().is_some_and(|restart| {
            Some(self.log.record(restart).at_us) == self.history.times.healed_us
        }) {
            text += " That restart came from the end of the drill, which starts dead nodes unless their crash has returns = \"never\".";
        }
        self.log
            .event(
                demotion.unwrap_or(last),
                Kind::Loss,
                self.last.node.as_slice(),
                text,
            )
            .because(Because::of_loss(self.first.cause))
    }
}
