//! The story of the writes that one event has lost.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use redrill_node::{Fact, KeyspaceChange};
use redrill_sim::checkers::{LossCause, LostWrite};
use redrill_sim::trace::{Event, FaultKind, NodeNumber, PauseKind, ProcessChange};

use super::log::node_of;
use super::{Because, Log, Moment, StoryEventKind as Kind, Subject, Tale, replicas};
use crate::history::{Absence, Cause, Failover, Fault, History, Span, since_ms};
use crate::results::facts::{ClusterFact, DataFact, Lost, MasterFact, StoryFact, WhyLost};
use crate::results::measures::{Extent, ShardLoss};

pub(super) struct Loss<'a> {
    history: &'a History<'a>,
    log: &'a Log<'a>,
    first: &'a LostWrite,
    last: &'a LostWrite,
    writes: Vec<&'a LostWrite>,
    /// The index of the record of that event.
    event: Option<usize>,
    /// The indexes of the records with which the ledger proves the cause, such as a crash and a promotion.
    proofs: Vec<usize>,
}

impl<'a> Loss<'a> {
    /// The largest first.
    pub(super) fn all(log: &'a Log<'a>, lost: &'a [LostWrite]) -> Vec<Self> {
        let history = log.history;
        let mut groups = BTreeMap::new();
        let is_proof = |index: &usize| {
            history
                .trace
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
                writes: Vec::new(),
                event,
                proofs: proofs().collect(),
            });
            loss.last = write;
            loss.writes.push(write);
        }
        let mut all: Vec<Self> = groups.into_values().collect();
        all.sort_by_key(|loss| Reverse(loss.writes.len()));
        all
    }

    fn lost(&self) -> Lost {
        let heir = self.heir();
        let has_deleted = heir.is_some_and(|(node, at_us)| self.has_deleted(node, at_us));
        Lost {
            writes: self.writes.len() as u64,
            node: self.last.node,
            why: self.why(has_deleted),
            is_by_last_restart: self
                .restart()
                .zip(self.history.times.healed_us)
                .is_some_and(|(absence, healed_us)| {
                    let end = Span::new(healed_us, healed_us);
                    absence.span.contains(healed_us) && self.log.start(absence.node, end).is_some()
                }),
            emptied: heir
                .filter(|(node, at_us)| has_deleted || self.is_empty(*node, *at_us))
                .map(|(node, _)| self.history.slots.shard(node)),
        }
    }

    pub(super) fn tale(&self) -> Tale {
        let lost = self.lost();
        let mut moments = self.faults();
        if let Some(failover) = self.failover() {
            moments.extend(self.of_failover(failover));
        }
        moments.extend(self.first_write());
        moments.extend(self.end(&lost));
        moments.extend(self.log.ends_of_faults(&moments, 0));
        Tale::new(Subject::Loss(lost), moments)
    }

    fn extent(&self) -> Extent {
        let lost = self.lost();
        // A node with an append-only file is empty only because the run is so young.
        let is_emptied = lost.emptied.is_some() && !matches!(lost.why, WhyLost::NotOnDisk(_));
        if is_emptied || self.first.cause == LossCause::Deleted {
            Extent::AllKeys
        } else {
            Extent::SomeWrites
        }
    }

    /// Whether a master has acknowledged it after it slept through its failover. It took no write while it slept, so that
    /// is another loss than that of the writes before.
    fn follows_pause(&self, write: &LostWrite) -> bool {
        self.failover()
            .zip(write.node)
            .is_some_and(|(failover, master)| {
                let at_us = failover.promotion.at_us;
                let absence = self.history.nodes.absence_at(master, at_us);
                write.acknowledged_us > at_us && absence.is_some_and(|absence| absence.is_paused)
            })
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

    fn faults(&self) -> Vec<Moment> {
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

    fn of_failover(&self, failover: &Failover) -> Vec<Moment> {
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
        if let Some((start, master)) = start.zip(self.first.node) {
            events.extend(replicas::moments(log, master, &[winner], start));
        }
        events.extend(log.promotion(winner, failover.promotion.at_us));
        events
    }

    /// A fault that the links of both had when the master took the first of them.
    fn slow_link(&self, replica: NodeNumber) -> Option<Fault> {
        let at_us = self.first.acknowledged_us;
        let [own, of_master] = [replica, self.first.node?]
            .map(|node| self.history.link_fault(node, Span::new(at_us, at_us + 1)));
        own.filter(|fault| fault.kind == FaultKind::Degrade && own == of_master)
    }

    fn first_write(&self) -> Option<Moment> {
        let index = self.first.evidence[0];
        let fact = StoryFact::Data(DataFact::FirstLost(self.log.write(index)?));
        Some(
            self.log
                .moment(index, Kind::Write, self.first.node.as_slice(), fact),
        )
    }

    /// The absence after which a master continued without them.
    fn restart(&self) -> Option<&Absence> {
        if self.first.cause != LossCause::NotPersisted || self.failover().is_some() {
            return None;
        }
        let (_, absence) = self.crash()?;
        absence.span.has_ended().then_some(absence)
    }

    /// The master that went on without them, and since when.
    fn heir(&self) -> Option<(NodeNumber, u64)> {
        let promoted = self
            .failover()
            .map(|failover| (failover.promotion.node, failover.promotion.at_us));
        promoted.or_else(|| {
            self.restart()
                .map(|absence| (absence.node, absence.span.to_us))
        })
    }

    /// Whether a node had started without any data, and had received none by this time.
    fn is_empty(&self, node: NodeNumber, at_us: u64) -> bool {
        let is_start = |event: &Event| {
            matches!(
                event,
                Event::Process {
                    change: ProcessChange::Started,
                    ..
                }
            )
        };
        let is_sync = |event: &Event| {
            matches!(
                event,
                Event::Node {
                    fact: Fact::FullResyncDone { .. } | Fact::PartialResyncDone { .. },
                    ..
                }
            )
        };
        let mut earlier = self
            .log
            .landmarks(node)
            .filter(|(_, record)| record.at_us <= at_us);
        let Some((_, last)) =
            earlier.rfind(|(_, record)| is_start(&record.event) || is_sync(&record.event))
        else {
            return false;
        };
        let loads_nothing = |event: &Event| matches!(event, Event::Node { node: own, fact: Fact::Keyspace { version: 0, why: KeyspaceChange::Loaded } } if *own == node);
        // The data of `[data]` have no version, but take time to load.
        let loading = self.history.nodes.whole(
            node,
            Cause::Stalled(PauseKind::Loading),
            Span::new(last.at_us, at_us + 1),
        );
        let began_without_slots = self.history.trace.header.nodes[usize::from(node)]
            .slots
            .is_empty();
        is_start(&last.event)
            && (last.at_us > self.history.times.formed_us || began_without_slots)
            && loading.is_none()
            && self.log.find(last.at_us, loads_nothing).is_some()
    }

    /// Whether a replica had deleted its data for a sync that had not ended by this time.
    fn has_deleted(&self, node: NodeNumber, at_us: u64) -> bool {
        let changes = self
            .log
            .rare(Span::new(0, at_us))
            .filter_map(|(_, record)| {
                let Event::Node {
                    node: own,
                    fact: Fact::Keyspace { why, .. },
                } = record.event
                else {
                    return None;
                };
                (own == node && why != KeyspaceChange::Released).then_some(why)
            });
        changes.last() == Some(KeyspaceChange::Emptied)
    }

    fn why(&self, heir_has_deleted: bool) -> WhyLost {
        let words = self.first.why.clone();
        match self.first.cause {
            LossCause::Superseded => WhyLost::SplitBrain,
            LossCause::NotReplicated if heir_has_deleted => WhyLost::Other(words),
            LossCause::NotReplicated => WhyLost::NotReplicated,
            LossCause::Forced => WhyLost::Forced,
            LossCause::NotPersisted => self
                .restart()
                .and_then(|absence| self.why_not_in_files(absence))
                .unwrap_or(WhyLost::Other(words)),
            LossCause::WaitedElsewhere | LossCause::Deleted => WhyLost::Other(words),
            LossCause::Open => WhyLost::Unknown(words),
            LossCause::Unexplained => WhyLost::Forbidden(words),
        }
    }

    /// `None` if a step may have changed what the node saves, or has erased that.
    fn why_not_in_files(&self, absence: &Absence) -> Option<WhyLost> {
        let header = &self.history.trace.header;
        let info = header.nodes.get(usize::from(absence.node))?;
        let mut commands = self.log.rare(Span::new(0, absence.span.to_us));
        let has_changed = commands.any(|(_, record)| {
            matches!(&record.event, Event::Operator { node, command, .. } if *node == absence.node && changes_persistence(command))
        });
        if absence.is_displaced || has_changed {
            return None;
        }
        let policy = info
            .config
            .get("appendfsync")
            .or(header.config.get("appendfsync"));
        Some(if info.persistent {
            WhyLost::NotOnDisk(policy.map_or("everysec", String::as_str).to_owned())
        } else if self.is_empty(absence.node, absence.span.to_us) {
            WhyLost::NoPersistence {
                has_replica: !absence.replicas.is_empty(),
            }
        } else {
            WhyLost::NotInSnapshot
        })
    }

    /// That the heir lacks them, or that they came too late for it.
    fn lack(&self, lost: &Lost) -> Option<Moment> {
        let (heir, at_us) = self.heir()?;
        let written_us = self.first.executed_us.unwrap_or(self.first.acknowledged_us);
        if written_us > at_us {
            // After several failovers, they need not be those of one old master.
            if self.first.node == Some(heir) || self.first.node != self.last.node {
                return None;
            }
            return Some(self.log.of_master(
                self.log.find(written_us, |_| true)?,
                Kind::Losing,
                self.first.node?,
                MasterFact::WritesLate {
                    for_us: self.last.acknowledged_us.saturating_sub(written_us),
                },
            ));
        }
        let fact = MasterFact::Lacks {
            is_empty: lost.emptied.is_some(),
        };
        Some(
            self.log
                .of_master(self.log.change(heir, at_us)?, Kind::Other, heir, fact),
        )
    }

    /// How the last copy of them went.
    fn end(&self, lost: &Lost) -> Vec<Moment> {
        let Self { history, log, .. } = self;
        let mut moments: Vec<Moment> = self
            .restart()
            .and_then(|absence| log.comeback(absence))
            .into_iter()
            .collect();
        moments.extend(self.lack(lost));
        if self.crash().is_none()
            && let Some((failover, master)) = self.failover().zip(self.last.node)
            && let Some(demotion) = log.demotion(master, failover.promotion.at_us)
        {
            moments.push(log.moment(
                demotion.record,
                Kind::Other,
                &[master],
                StoryFact::Data(DataFact::Erased(master)),
            ));
            moments.push(demotion);
        }
        let records = self
            .proofs
            .iter()
            .copied()
            .chain(moments.iter().map(|moment| moment.record));
        let last = records.fold(self.last.evidence[0], usize::max);
        if let Some(healed_us) = history
            .times
            .healed_us
            .filter(|healed_us| *healed_us <= log.record(last).at_us)
        {
            let fact = StoryFact::Cluster(ClusterFact::DrillEnds {
                restarts: lost.is_by_last_restart,
            });
            moments.extend(
                log.find(healed_us, |_| true)
                    .map(|index| log.moment(index, Kind::Fault, &[], fact)),
            );
        }
        let end = log.moment(
            last,
            Kind::Loss,
            self.last.node.as_slice(),
            StoryFact::Lost(lost.clone()),
        );
        moments.push(end.because(Because::of_loss(self.first.cause)));
        moments
    }
}

/// What each event has cost each shard, without the writes for whose loss the log shows no event.
pub(in crate::results::measures) fn by_shard(log: &Log<'_>, lost: &[LostWrite]) -> Vec<ShardLoss> {
    let history = log.history;
    let mut events = BTreeMap::<_, (Extent, Vec<&LostWrite>)>::new();
    for loss in Loss::all(log, lost)
        .iter()
        .filter(|loss| !loss.proofs.is_empty())
    {
        let (extent, heir) = (loss.extent(), loss.heir());
        // A promotion can lose writes for several reasons, each with another first proof.
        let event = heir.ok_or(loss.event);
        for &write in &loss.writes {
            let shard = heir.map(|(heir, _)| history.slots.shard(heir));
            let Some(shard) = shard.or_else(|| {
                history
                    .slots
                    .shard_of_slot(write.slot, write.acknowledged_us)
            }) else {
                continue;
            };
            let key = (shard, event, loss.follows_pause(write));
            let (worst, writes) = events.entry(key).or_insert((extent, Vec::new()));
            *worst = extent.max(*worst);
            writes.push(write);
        }
    }
    let clients = &history.trace.header.clients;
    let losses = events.into_iter().map(|((shard, ..), (extent, writes))| {
        let times_us = writes.iter().map(|write| write.acknowledged_us);
        let senders = writes
            .iter()
            .map(|write| clients.get(usize::from(write.client)));
        ShardLoss {
            shard: history.model.name(shard),
            extent,
            span_ms: since_ms(
                times_us.clone().fold(0, u64::max),
                times_us.fold(u64::MAX, u64::min),
            ),
            writes: writes.len() as u64,
            clients: senders
                .map(|client| client.map(|client| client.name.clone()).unwrap_or_default())
                .collect(),
        }
    });
    losses.collect()
}

fn changes_persistence(command: &str) -> bool {
    let command = command.to_ascii_lowercase();
    let words: Vec<&str> = command.split_whitespace().collect();
    let ["config", "set", settings @ ..] = &words[..] else {
        return false;
    };
    settings
        .iter()
        .any(|word| ["appendonly", "appendfsync"].contains(word))
}
