//! Finds the acknowledged writes that were lost.
//!
//! A write is lost if a client received an acknowledgement, but the audit found nothing under its
//! key, or an older value. Older means: the write of that value had ended before the lost one was
//! sent. If two writes overlapped, either may have been last, so neither counts as lost. A write
//! without an acknowledgement may be executed late; it ends when it was last executed.
//!
//! No audit reads the keys of the user's own clients: a service overwrites, deletes and expires them, so the value at
//! the end says nothing. There, a write is lost if the data of the final master do not contain it. Keys of the
//! workload that expire are judged like those of a program.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::slice;

use super::causes::{Causes, Explanation};
use super::evictions::Evictions;
use super::key_index::KeyIndex;
use super::{LossCause, LostWrite, TurningPoints};
use crate::judge::checkers::keyspaces::{Data, Execution, KeyspaceNumber, Keyspaces};
use crate::judge::checkers::operator_commands::Place;
use crate::judge::checkers::{Check, ClusterModel, Findings};
use crate::log::evidence::Evidence;
use crate::log::trace::{ClientNumber, NodeNumber, Operation, Outcome};

/// Collects what clients wrote, what nodes executed and what the audit found.
#[derive(Default)]
pub(in crate::judge::checkers) struct LedgerBuilder {
    writes: Vec<Write>,
    /// Ordered by time.
    executions: Vec<Execution>,
    /// The same, sorted by write. Built on first use, because most runs lose nothing.
    by_write: OnceCell<Vec<Execution>>,
    /// With the digests of their keys. Ordered by time.
    audits: Vec<(u64, Audit)>,
}

#[derive(Clone, Copy)]
struct Write {
    key: u64,
    issued_us: u64,
    ended_us: u64,
    write: u64,
    index: usize,
    client: ClientNumber,
    slot: u16,
    node: Option<NodeNumber>,
    acknowledged: bool,
}

/// What the audit found under a key.
#[derive(Clone, Copy, Debug)]
struct Audit {
    found: Option<u64>,
    node: Option<NodeNumber>,
    /// Index of the record.
    index: usize,
}

impl LedgerBuilder {
    /// Reserves memory for a log of this length. Each write has about three records: from the client, from the master
    /// and from the audit.
    pub(in crate::judge::checkers) fn with_capacity_for(records: usize) -> Self {
        let writes = records / 3;
        Self {
            writes: Vec::with_capacity(writes),
            executions: Vec::with_capacity(writes),
            audits: Vec::with_capacity(writes),
            ..Self::default()
        }
    }

    pub(in crate::judge::checkers) fn operation(
        &mut self,
        operation: &Operation,
        index: usize,
        at_us: u64,
    ) {
        let Some(write) = operation.write else { return };
        self.writes.push(Write {
            key: operation.key,
            issued_us: operation.issued_us,
            ended_us: at_us,
            write,
            index,
            client: operation.client,
            slot: operation.slot,
            node: operation.node,
            acknowledged: operation.outcome == Outcome::Ok,
        });
    }

    pub(in crate::judge::checkers) fn executed(&mut self, execution: Execution) {
        self.executions.push(execution);
    }

    pub(in crate::judge::checkers) fn audited(
        &mut self,
        key: u64,
        found: Option<u64>,
        node: Option<NodeNumber>,
        index: usize,
    ) {
        self.audits.push((key, Audit { found, node, index }));
    }

    /// Everything that nodes wrote, ordered by time.
    pub(in crate::judge::checkers) fn executions(&self) -> &[Execution] {
        &self.executions
    }

    /// Compares the acknowledged writes with what the audit found, and explains each difference.
    pub(in crate::judge::checkers) fn finish(
        self,
        cluster: &ClusterModel<'_>,
        keyspaces: &Keyspaces,
        turning_points: &TurningPoints,
        findings: &mut Findings,
    ) {
        let acknowledged = self.writes.iter().filter(|write| write.acknowledged);
        findings.ledger.acknowledged = acknowledged.count();
        let audits = KeyIndex::by_key(&self.audits, |(key, _)| *key);
        findings.ledger.audited = audits.groups().count();
        let clients = &cluster.header().clients;
        let is_program = |write: &Write| {
            let client = clients.get(usize::from(write.client));
            client.is_some_and(|client| client.is_program || client.keys_expire)
        };
        if self.audits.is_empty() && !self.writes.iter().all(is_program) {
            report_missing_audit(cluster, findings);
            return;
        }
        let search = Search {
            cluster,
            keyspaces,
            ledger: &self,
            evictions: Evictions::of(cluster),
            causes: Causes {
                cluster,
                keyspaces,
                turning_points,
            },
        };
        let mut lost: Vec<LostWrite> = Vec::new();
        let mut unread: Vec<usize> = Vec::new();
        let of_programs = self.writes.iter().filter(|write| is_program(write));
        for write in of_programs.filter(|write| write.acknowledged) {
            match search.of_program(write) {
                Fate::Kept => {}
                Fate::Lost(write) => lost.push(write),
                Fate::Unknown => findings.ledger.unchecked += 1,
            }
        }
        let mut audits = audits.groups().peekable();
        let mut writes = Vec::new();
        let by_key = KeyIndex::by_key(&self.writes, |write| write.key);
        for (key, indexes) in by_key.groups() {
            writes.clear();
            writes.extend(indexes.map(|index| self.writes[index]));
            writes.retain(|write| !is_program(write));
            if writes.is_empty() {
                continue;
            }
            writes.sort_unstable_by_key(|write| (write.issued_us, write.index));
            while audits.next_if(|(audited, _)| *audited < key).is_some() {}
            // If a key was read several times, the last time counts.
            let audit = audits
                .next_if(|(audited, _)| *audited == key)
                .and_then(|(_, mut indexes)| self.audits.get(indexes.next_back()?));
            match audit.map(|(_, audit)| audit) {
                Some(audit) if audit.node.is_some() => {
                    if let Some(audit) = search.before_eviction(&writes, *audit, findings) {
                        search.find_in_key(&writes, &audit, &mut lost, findings);
                    }
                    continue;
                }
                Some(audit) => unread.push(audit.index),
                None => unread.extend(writes.iter().find(|w| w.acknowledged).map(|w| w.index)),
            }
            findings.ledger.unchecked += writes.iter().filter(|it| it.acknowledged).count();
        }
        report_unread(cluster, &unread, findings);
        lost.sort_by_key(|lost| (lost.acknowledged_us, lost.evidence.first().copied()));
        flag(cluster, &lost, findings);
        findings.ledger.lost = lost;
    }

    fn executions_of(&self, write: u64) -> &[Execution] {
        let executions = self.by_write.get_or_init(|| {
            let order = KeyIndex::by_key(&self.executions, |execution| execution.write);
            let indexes = order.groups().flat_map(|(_, indexes)| indexes);
            indexes.map(|index| self.executions[index]).collect()
        });
        let from = executions.partition_point(|execution| execution.write < write);
        let to = executions.partition_point(|execution| execution.write <= write);
        &executions[from..to]
    }
}

enum Fate {
    Kept,
    Lost(LostWrite),
    Unknown,
}

struct Search<'b, 't> {
    cluster: &'b ClusterModel<'t>,
    keyspaces: &'b Keyspaces,
    ledger: &'b LedgerBuilder,
    evictions: Evictions,
    causes: Causes<'b, 't>,
}

impl Search<'_, '_> {
    /// What the audit would have found if no key had been evicted; `None` if the log cannot show that.
    fn before_eviction(
        &self,
        writes: &[Write],
        audit: Audit,
        findings: &mut Findings,
    ) -> Option<Audit> {
        if audit.found.is_some() || self.evictions == Evictions::Impossible {
            return Some(audit);
        }
        if self.evictions == Evictions::Indistinguishable {
            let acknowledged = writes.iter().filter(|it| it.acknowledged).count();
            findings.ledger.unchecked += acknowledged;
            findings.ledger.evicted_or_lost += acknowledged;
            return None;
        }
        let data = audit.node.and_then(|node| self.final_data(node));
        let evicted = writes.iter().rfind(|write| {
            let executions = self.ledger.executions_of(write.write);
            self.explain(write, executions, data).has_vanished
        });
        findings.ledger.evicted += usize::from(evicted.is_some());
        let found = evicted.map(|it| it.write);
        Some(Audit { found, ..audit })
    }

    /// Adds the lost writes of one key to `lost`.
    fn find_in_key(
        &self,
        writes: &[Write],
        audit: &Audit,
        lost: &mut Vec<LostWrite>,
        findings: &mut Findings,
    ) {
        let latest_effect_us = match audit.found {
            None => None,
            Some(found) => {
                let Some(winner) = writes.iter().find(|write| write.write == found) else {
                    self.report_unknown_value(writes, audit, findings);
                    findings.ledger.unchecked += writes.iter().filter(|it| it.acknowledged).count();
                    return;
                };
                let later = |write: &Write| write.acknowledged && write.issued_us > winner.ended_us;
                if !writes.iter().any(later) {
                    return;
                }
                let Some(latest_effect_us) = self.latest_effect_us(winner) else {
                    return;
                };
                Some(latest_effect_us)
            }
        };
        let is_older = |write: &Write| latest_effect_us.is_some_and(|it| write.issued_us <= it);
        let found = audit.node.and_then(|node| self.final_data(node));
        let mut replacements = None;
        for write in writes
            .iter()
            .filter(|write| write.acknowledged && !is_older(write))
        {
            let executions = self.ledger.executions_of(write.write);
            let mut explanation = self.explain(write, executions, found);
            if explanation.cause == LossCause::Unexplained {
                let replacements = replacements.get_or_insert_with(|| self.replacements(writes));
                let is_in = |(lineage, _): &&(Vec<Data>, &Write)| {
                    executions.iter().any(|it| it.is_in(lineage))
                };
                if let Some((_, later)) = replacements.iter().find(is_in) {
                    let executions = self.ledger.executions_of(later.write);
                    explanation = self.explain(later, executions, found);
                }
            }
            lost.push(self.lost(write, executions, explanation, audit.index));
        }
    }

    /// The last write to a key in each keyspace, with the lineage of the data then, the latest first. If these data
    /// contained an earlier write, that one was replaced, and what happened to the later one is the reason for both.
    fn replacements<'w>(&self, writes: &'w [Write]) -> Vec<(Vec<Data>, &'w Write)> {
        let executions = writes.iter().flat_map(|write| {
            let executions = self.ledger.executions_of(write.write).iter();
            executions.filter_map(move |it| Some((it.data()?, write)))
        });
        let mut last: BTreeMap<KeyspaceNumber, (Data, &Write)> = BTreeMap::new();
        for (data, write) in executions {
            let latest = last.entry(data.keyspace).or_insert((data, write));
            if data.until > latest.0.until {
                *latest = (data, write);
            }
        }
        let mut last: Vec<(Data, &Write)> = last.into_values().collect();
        last.sort_by_key(|(data, _)| std::cmp::Reverse(data.until));
        let with_lineage = |(data, write)| (self.keyspaces.lineage(data), write);
        last.into_iter().map(with_lineage).collect()
    }

    /// The latest time at which a write can have taken effect; `None` if it can still be executed.
    fn latest_effect_us(&self, write: &Write) -> Option<u64> {
        let executed = self.ledger.executions_of(write.write).last();
        match executed {
            Some(executed) => Some(executed.at_us.max(write.ended_us)),
            None => write.acknowledged.then_some(write.ended_us),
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
        let slot = writes.first().map_or(0, |write| write.slot);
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

    /// What happened to an acknowledged write that no audit reads.
    fn of_program(&self, write: &Write) -> Fate {
        let header = self.cluster.header();
        if !header.has(Evidence::Executions) || !header.has(Evidence::DataVersions) {
            return Fate::Unknown;
        }
        // A client can send the same command often, so the last execution before the reply counts.
        let executions = self.ledger.executions_of(write.write).iter();
        let mut own = executions.filter(|it| Some(it.node) == write.node);
        let Some(executed) = own.rfind(|it| (write.issued_us..=write.ended_us).contains(&it.at_us))
        else {
            // The command changed nothing.
            return Fate::Kept;
        };
        let was_moved = self.causes.turning_points.last_move(write.slot);
        if was_moved.is_some_and(|it| it.index > executed.index) {
            // Another master got the key with another command.
            return Fate::Unknown;
        }
        let Some(found) = self
            .final_master(write.slot)
            .and_then(|it| self.final_data(it))
        else {
            return Fate::Unknown;
        };
        if executed.is_in(&self.keyspaces.lineage(found)) {
            return Fate::Kept;
        }
        let executions = slice::from_ref(executed);
        let explanation = self.explain(write, executions, Some(found));
        Fate::Lost(self.lost(write, executions, explanation, write.index))
    }

    /// The master that owns a slot at the end, according to itself.
    fn final_master(&self, slot: u16) -> Option<NodeNumber> {
        let nodes = self.cluster.running();
        let mut masters = nodes.filter(|(_, now)| now.replica_of.is_none());
        let owner = masters.find(|(node, now)| now.view.slots.owner(slot) == Some(*node));
        owner.map(|(node, _)| node)
    }

    fn final_data(&self, node: NodeNumber) -> Option<Data> {
        self.keyspaces.before(node, usize::MAX)
    }

    /// Why `found`, the data at the end, do not contain a write.
    fn explain(&self, write: &Write, executions: &[Execution], found: Option<Data>) -> Explanation {
        if executions.is_empty() {
            return self.cause_without_execution(write);
        }
        self.causes.of(Some(write.slot), executions, found)
    }

    /// `found_at` is the record that shows the loss.
    fn lost(
        &self,
        write: &Write,
        executions: &[Execution],
        explanation: Explanation,
        found_at: usize,
    ) -> LostWrite {
        let acknowledged = executions.iter().rfind(|execution| {
            Some(execution.node) == write.node && execution.at_us <= write.ended_us
        });
        let executed = acknowledged.or(executions.last());
        let records = [Some(write.index), executed.map(|it| it.index)];
        let records = records.into_iter().flatten().chain(explanation.evidence);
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
            evidence: records.chain([found_at]).collect(),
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

fn report_missing_audit(cluster: &ClusterModel<'_>, findings: &mut Findings) {
    let acknowledged = findings.ledger.acknowledged;
    findings.ledger.unchecked = acknowledged;
    if acknowledged > 0 {
        let words = format!(
            "the audit read no keys, so {acknowledged} acknowledged writes could not be checked"
        );
        findings.undecided(Check::FinalValues, cluster.now_us(), &[], words);
    }
}

fn report_unread(cluster: &ClusterModel<'_>, unread: &[usize], findings: &mut Findings) {
    findings.ledger.unread = unread.len();
    if let Some(first) = unread.first() {
        let words = format!("{} written keys could not be read", unread.len());
        findings.undecided(Check::FinalValues, cluster.now_us(), &[*first], words);
    }
}

/// Reports losses without an allowed cause as violations, and losses without a known cause as
/// unknown.
fn flag(cluster: &ClusterModel<'_>, lost: &[LostWrite], findings: &mut Findings) {
    let mut groups: BTreeMap<(LossCause, Option<NodeNumber>, &str), Vec<&LostWrite>> =
        BTreeMap::new();
    for write in lost {
        if matches!(write.cause, LossCause::Unexplained | LossCause::Open) {
            groups
                .entry((write.cause, write.node, write.why.as_str()))
                .or_default()
                .push(write);
        }
    }
    for ((cause, node, why), writes) in groups {
        let by = node.map_or_else(|| "an unknown node".into(), |node| cluster.name(node));
        let count = writes.len();
        let noun = if count == 1 { "write" } else { "writes" };
        let words = format!("{count} {noun} acknowledged by {by} and lost: {why}");
        let at_us = writes.first().map_or(0, |write| write.acknowledged_us);
        let evidence = writes
            .first()
            .map_or(&[][..], |write| write.evidence.as_slice());
        if cause == LossCause::Unexplained {
            let nodes: Vec<NodeNumber> = node.into_iter().collect();
            findings.violation(Check::LossCause, at_us, &nodes, evidence, words);
        } else {
            findings.undecided(Check::LossCause, at_us, evidence, words);
        }
    }
}
