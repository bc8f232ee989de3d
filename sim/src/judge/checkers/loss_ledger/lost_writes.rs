//! Finds the acknowledged writes that were lost.
//!
//! A write is lost if a client received an acknowledgement, but the final data of its slot do not descend from it
//! ([`super::ancestry`]). A later write to the same key does not undo that. The audit's read of the key is a second
//! witness ([`super::final_read`]). A write that neither decides is unchecked, which makes the count a lower bound.

use litemap::LiteMap;

use super::ancestry::{Ancestry, KeyKind};
use super::executions::{Executions, Write};
use super::final_read::Audit;
use super::key_index::KeyIndex;
use super::search::Search;
use super::{LossCause, LostWrite, TurningPoints};
use crate::judge::checkers::keyspaces::{Execution, Keyspaces};
use crate::judge::checkers::{Check, ClusterModel, Findings};
use crate::log::trace::{Header, NodeNumber, Operation, Outcome};

/// Collects what clients wrote, what nodes executed and what the audit found, each ordered by time.
pub(in crate::judge::checkers) struct LedgerBuilder {
    writes: Vec<Write>,
    executions: Vec<Execution>,
    audits: Vec<Audit>,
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
        }
    }

    pub(in crate::judge::checkers) fn operation(
        &mut self,
        operation: &Operation,
        index: usize,
        at_us: u64,
    ) {
        let Some(write) = operation.write() else {
            return;
        };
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
        self.audits.push(Audit {
            key,
            found,
            node,
            index,
        });
    }

    /// Everything that nodes wrote, ordered by time.
    pub(in crate::judge::checkers) fn executions(&self) -> &[Execution] {
        &self.executions
    }

    /// Finds the lost writes, and explains each one.
    pub(in crate::judge::checkers) fn finish(
        mut self,
        cluster: &ClusterModel<'_>,
        keyspaces: &Keyspaces,
        turning_points: &TurningPoints,
        findings: &mut Findings,
    ) {
        let header = cluster.header();
        let acknowledged = self.writes.iter().filter(|write| write.acknowledged);
        findings.ledger.acknowledged = acknowledged.count();
        let needs_audit = |write: &Write| kind_of_key(header, write) == KeyKind::Lasting;
        if self.audits.is_empty() && self.writes.iter().any(needs_audit) {
            report_missing_audit(cluster, findings);
            return;
        }
        let executions = &Executions::new(std::mem::take(&mut self.executions));
        let mut search = Search::new(Ancestry {
            cluster,
            keyspaces,
            turning_points,
            executions,
        });
        let unread = self.judge_keys(header, &mut search, findings);
        report_unread(cluster, &unread, findings);
        let mut lost = std::mem::take(&mut findings.ledger.lost);
        lost.sort_by_key(|lost| (lost.acknowledged_us, lost.evidence.first().copied()));
        assert!(
            lost.windows(2)
                .all(|pair| pair[0].evidence[0] != pair[1].evidence[0]),
            "a write is lost twice"
        );
        flag(cluster, &lost, findings);
        findings.ledger.lost = lost;
    }

    /// Returns the index of a record about each key that the audit could not read.
    fn judge_keys(
        &self,
        header: &Header,
        search: &mut Search<'_, '_>,
        findings: &mut Findings,
    ) -> Vec<usize> {
        let audits = KeyIndex::by_key(&self.audits, |audit| audit.key);
        findings.ledger.audited = audits.groups().count();
        let mut audits = audits.groups().peekable();
        let kind_of = |write: &Write| kind_of_key(header, write);
        let mut unread = Vec::new();
        let mut writes = Vec::new();
        let mut kept = 0;
        for (key, indexes) in KeyIndex::by_key(&self.writes, |write| write.key).groups() {
            while audits.next_if(|(audited, _)| *audited < key).is_some() {}
            // If a key was read several times, the last time counts.
            let audit = audits
                .next_if(|(audited, _)| *audited == key)
                .and_then(|(_, mut indexes)| self.audits.get(indexes.next_back()?));
            let answered = audit.filter(|audit| audit.node.is_some()).copied();
            writes.clear();
            writes.extend(indexes.map(|index| self.writes[index]));
            // A program may use a key of the workload.
            writes.sort_unstable_by_key(|write| {
                (
                    kind_of(write) == KeyKind::OfProgram,
                    write.issued_us,
                    write.index,
                )
            });
            for writes in writes.chunk_by(|one, next| kind_of(one) == kind_of(next)) {
                let kind = kind_of(&writes[0]);
                if kind == KeyKind::Lasting && answered.is_none() {
                    let first = writes.iter().find(|write| write.acknowledged);
                    unread.extend(
                        audit
                            .map(|audit| audit.index)
                            .or(first.map(|write| write.index)),
                    );
                }
                kept += search.judge(writes, kind, answered, findings);
            }
        }
        let ledger = &findings.ledger;
        assert_eq!(
            kept + ledger.lost.len() + ledger.unchecked,
            ledger.acknowledged,
            "each acknowledged write is kept, lost or unchecked"
        );
        unread
    }
}

fn kind_of_key(header: &Header, write: &Write) -> KeyKind {
    match header.clients.get(usize::from(write.client)) {
        None if write.client == LostWrite::OPERATOR => KeyKind::OfProgram,
        Some(client) if client.is_program => KeyKind::OfProgram,
        Some(client) if client.keys_expire => KeyKind::Volatile,
        Some(_) | None => KeyKind::Lasting,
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
    let mut groups: LiteMap<(LossCause, Option<NodeNumber>, &str), Vec<&LostWrite>> =
        LiteMap::new();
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
        let (at_us, evidence) = (writes[0].acknowledged_us, &writes[0].evidence);
        if cause == LossCause::Unexplained {
            let nodes: Vec<NodeNumber> = node.into_iter().collect();
            findings.violation(Check::LossCause, at_us, &nodes, evidence, words);
        } else {
            findings.undecided(Check::LossCause, at_us, evidence, words);
        }
    }
}
