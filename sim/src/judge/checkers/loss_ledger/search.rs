//! Asks both witnesses about the writes to one key, and explains those that are lost.

use std::rc::Rc;

use rustc_hash::FxHashMap;

use super::ancestry::{self, Ancestors, Ancestry, Carrier, Fate, Hop, KeyKind};
use super::causes::{Causes, Explanation};
use super::evictions::Evictions;
use super::executions::Write;
use super::final_read::{Audit, FinalRead};
use super::migrations::Migration;
use super::{LossCause, LostWrite};
use crate::judge::checkers::keyspaces::{Data, Execution};
use crate::judge::checkers::operator_commands::Place;
use crate::judge::checkers::{Check, ClusterModel, Findings};
use crate::log::evidence::Evidence;
use crate::log::trace::NodeNumber;

/// The digest of an execution without a command line, such as the pop that serves a blocked client.
const ANONYMOUS: u64 = 0;

pub(super) struct Search<'b, 't> {
    cluster: &'b ClusterModel<'t>,
    ancestry: Ancestry<'b, 't>,
    causes: Causes<'b, 't>,
    evictions: Evictions,
    has_versions: bool,
    final_masters: FxHashMap<u16, Option<NodeNumber>>,
    /// All slots of a master that never moved have the same ancestors.
    of_unmoved_slots: FxHashMap<(NodeNumber, KeyKind), Rc<Ancestors>>,
}

/// What is known about a key at the end.
struct Key<'k> {
    /// In the order in which they were sent.
    writes: &'k [Write],
    kind: KeyKind,
    /// Only if a node has answered it.
    audit: Option<Audit>,
    data: Option<Data>,
    /// `None` without the evidence.
    ancestors: Option<Rc<Ancestors>>,
    migrations: &'k [Migration],
    hops: Vec<Hop>,
}

impl<'b, 't> Search<'b, 't> {
    pub(super) fn new(ancestry: Ancestry<'b, 't>) -> Self {
        let Ancestry {
            cluster,
            keyspaces,
            turning_points,
            ..
        } = ancestry;
        let header = cluster.header();
        Self {
            cluster,
            ancestry,
            causes: Causes {
                cluster,
                keyspaces,
                turning_points,
            },
            evictions: Evictions::of(cluster),
            has_versions: header.has(Evidence::Executions) && header.has(Evidence::DataVersions),
            final_masters: FxHashMap::default(),
            of_unmoved_slots: FxHashMap::default(),
        }
    }

    /// Enters the writes to one key into the ledger. There is at least one. Returns how many were kept.
    pub(super) fn judge(
        &mut self,
        writes: &[Write],
        kind: KeyKind,
        audit: Option<Audit>,
        findings: &mut Findings,
    ) -> usize {
        let key = self.key(writes, kind, audit);
        let read = match kind {
            KeyKind::Lasting => self.final_read(&key, findings),
            KeyKind::Volatile | KeyKind::OfProgram => FinalRead::Meaningless,
        };
        let mut kept = 0;
        for write in writes.iter().filter(|write| write.acknowledged) {
            match self.fate(&key, read, write) {
                Fate::Kept => kept += 1,
                Fate::Lost => findings.ledger.lost.push(self.lost(&key, write)),
                Fate::Unknown => findings.ledger.unchecked += 1,
            }
        }
        kept
    }

    fn key<'k>(&mut self, writes: &'k [Write], mut kind: KeyKind, audit: Option<Audit>) -> Key<'k>
    where
        'b: 'k,
    {
        if kind == KeyKind::Lasting && self.evictions != Evictions::Impossible {
            kind = KeyKind::Volatile;
        }
        let slot = writes[0].slot;
        let migrations = self.ancestry.turning_points.migrations.of(slot);
        let node = audit
            .and_then(|audit| audit.node)
            .or_else(|| self.final_master(slot));
        let data = node.and_then(|node| self.ancestry.keyspaces.before(node, usize::MAX));
        let ancestors = node
            .zip(data)
            .filter(|_| self.has_versions)
            .map(|(node, data)| {
                let find = || Rc::new(self.ancestry.ancestors(data, kind, migrations));
                if migrations.is_empty() {
                    Rc::clone(
                        self.of_unmoved_slots
                            .entry((node, kind))
                            .or_insert_with(find),
                    )
                } else {
                    find()
                }
            });
        let hops = self.ancestry.hops(writes, kind, migrations);
        Key {
            writes,
            kind,
            audit,
            data,
            ancestors,
            migrations,
            hops,
        }
    }

    /// The only running master that claims a slot at the end, unless it has a successor that is down.
    fn final_master(&mut self, slot: u16) -> Option<NodeNumber> {
        *self.final_masters.entry(slot).or_insert_with(|| {
            let claimants = || {
                self.cluster.nodes().filter(|(node, now)| {
                    now.replica_of.is_none() && now.view.slots.owner(slot) == Some(*node)
                })
            };
            let (newest, _) = claimants().max_by_key(|(_, now)| now.config_epoch)?;
            let runs =
                |node: &NodeNumber| self.cluster.running().any(|(running, _)| running == *node);
            claimants()
                .map(|(node, _)| node)
                .filter(runs)
                .eq([newest])
                .then_some(newest)
        })
    }

    /// What the audit has found, or would have found if no key had been evicted.
    fn final_read<'k>(&self, key: &Key<'k>, findings: &mut Findings) -> FinalRead<'k> {
        let Some(audit) = key.audit else {
            return FinalRead::Failed;
        };
        let mut writes = key.writes.iter();
        match (audit.found, self.evictions) {
            (Some(found), _) => {
                let write = writes.rfind(|write| write.write == found);
                if write.is_none() {
                    self.report_unknown_value(key.writes, &audit, findings);
                }
                write.map_or(FinalRead::Failed, FinalRead::ValueOf)
            }
            (None, Evictions::Impossible) => FinalRead::Missing,
            (None, Evictions::Possible) => {
                let evicted = writes.rfind(|write| {
                    self.explain(key, write).has_vanished || self.is_in_open_slot(key, write)
                });
                findings.ledger.evicted += usize::from(evicted.is_some());
                evicted.map_or(FinalRead::Missing, |_| FinalRead::Meaningless)
            }
            (None, Evictions::Indistinguishable) => {
                findings.ledger.evicted_or_lost +=
                    writes.filter(|write| write.acknowledged).count();
                FinalRead::Meaningless
            }
        }
    }

    fn fate(&self, key: &Key<'_>, read: FinalRead<'_>, write: &Write) -> Fate {
        let proved = read.fate(write, self.ancestry.executions);
        if proved != Fate::Unknown {
            return proved;
        }
        match (self.descent(key, write), read) {
            (Fate::Kept, FinalRead::Failed) => Fate::Unknown,
            // A cluster that is down may still give up these data, so they prove no violation.
            (Fate::Lost, FinalRead::Failed)
                if self.explain(key, write).cause == LossCause::Unexplained =>
            {
                Fate::Unknown
            }
            // The key has come to its master in a way that the log does not show.
            (Fate::Lost, FinalRead::ValueOf(found)) if self.descent(key, found) == Fate::Lost => {
                Fate::Unknown
            }
            (fate, _) => fate,
        }
    }

    /// Whether the final data descend from a write.
    fn descent(&self, key: &Key<'_>, write: &Write) -> Fate {
        let Some(ancestors) = &key.ancestors else {
            return Fate::Unknown;
        };
        if key.migrations.is_empty() && self.ancestry.spans(ancestors, write) {
            return Fate::Kept;
        }
        let carriers = self.carriers(key, write);
        if carriers.is_empty() {
            return self.without_execution(key, ancestors, write);
        }
        let fate = ancestors.fate(&carriers);
        // In an open slot, a read goes to the other end if one has evicted the key.
        let has_witness = key.audit.is_some() && key.kind != KeyKind::Volatile;
        if fate == Fate::Lost && !has_witness && self.is_in_open_slot(key, write) {
            return Fate::Unknown;
        }
        fate
    }

    fn is_in_open_slot(&self, key: &Key<'_>, write: &Write) -> bool {
        let carriers = self.carriers(key, write);
        (self.ancestry).is_in_open_slot(write.slot, &carriers, key.kind, key.migrations)
    }

    /// A program's command may have changed nothing.
    fn without_execution(&self, key: &Key<'_>, ancestors: &Ancestors, write: &Write) -> Fate {
        let possible = self.ancestry.executions.during(write, ANONYMOUS);
        let carriers = ancestry::carriers(possible.into_iter(), &key.hops);
        let is_harmless = carriers.is_empty() || ancestors.fate(&carriers) == Fate::Kept;
        if key.kind == KeyKind::OfProgram && is_harmless {
            Fate::Kept
        } else {
            Fate::Unknown
        }
    }

    fn carriers(&self, key: &Key<'_>, write: &Write) -> Vec<Carrier> {
        let executions = self.ancestry.executions;
        if key.kind == KeyKind::OfProgram {
            // A program can send the same command often.
            ancestry::carriers(executions.during(write, write.write).into_iter(), &key.hops)
        } else {
            ancestry::carriers(executions.of(write.write), &key.hops)
        }
    }

    /// Why the final data do not contain a write.
    fn explain(&self, key: &Key<'_>, write: &Write) -> Explanation {
        let carriers = self.carriers(key, write);
        let executions: Vec<Execution> = carriers.iter().map(Carrier::in_lineage).collect();
        if executions.is_empty() {
            return self.cause_without_execution(write);
        }
        self.causes.of(Some(write.slot), &executions, key.data)
    }

    fn lost(&self, key: &Key<'_>, write: &Write) -> LostWrite {
        let explanation = self.explain(key, write);
        let executions = self.ancestry.executions;
        let executed = executions
            .during(write, write.write)
            .or_else(|| executions.of(write.write).next_back());
        let mut evidence = vec![write.index];
        evidence.extend(executed.map(|execution| execution.index));
        evidence.extend(explanation.evidence);
        evidence.extend(key.audit.map(|audit| audit.index));
        LostWrite {
            client: write.client,
            key: write.key,
            slot: write.slot,
            write: write.write,
            node: write.node,
            acknowledged_us: write.ended_us,
            executed_us: executed.map(|execution| execution.at_us),
            cause: explanation.cause,
            why: explanation.why,
            evidence,
        }
    }

    fn report_unknown_value(&self, writes: &[Write], audit: &Audit, findings: &mut Findings) {
        // We do not know on which node the value was written.
        let nodes: Vec<NodeNumber> = self.cluster.nodes().map(|(node, _)| node).collect();
        let by_hand = self.cluster.operator_commands.has_written(Place {
            slot: writes.first().map(|write| write.slot),
            nodes: &nodes,
            since_us: 0,
        });
        let node: Vec<NodeNumber> = audit.node.into_iter().collect();
        let slot = writes[0].slot;
        let words = format!(
            "the audit found a value in slot {slot} on {} that no client wrote",
            self.cluster.names(&node)
        );
        let at_us = self.cluster.now_us();
        if by_hand {
            findings.undecided(Check::FinalValues, at_us, &[audit.index], words);
        } else {
            findings.violation(Check::FinalValues, at_us, &node, &[audit.index], words);
        }
    }

    fn cause_without_execution(&self, write: &Write) -> Explanation {
        match write.node {
            Some(number) if self.cluster.header().has(Evidence::Executions) => {
                let name = self.cluster.name(number);
                let why = format!("{name} acknowledged it, but never executed it");
                Explanation::new(LossCause::Unexplained, why, &[])
            }
            _ => {
                let why = "the log does not say who executed it".into();
                Explanation::new(LossCause::Open, why, &[])
            }
        }
    }
}
