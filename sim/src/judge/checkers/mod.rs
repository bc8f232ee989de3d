//! Checks invariants of Redis Cluster on an event log.
//!
//! Each invariant has a label, a rule ([`Invariant`]) and a file with its [`Checker`]. [`check`]
//! reads the log once. Every checker sees every record, together with a [`ClusterModel`]: the state
//! of the cluster as the log described it before that record.
//!
//! The checkers judge the servers, so they accept everything that Redis Cluster allows, even if it
//! surprises users: two masters for a slot under different epochs for a while, or a stalled master
//! that answers queued clients before its first cron. Such times are measured instead
//! ([`Findings::dual_master_us`]), and lost writes are explained ([`LossLedger`]).
//!
//! No checker says how long the cluster may take while faults happen: that depends on too much. After the last
//! fault it is easy to say, so random drills end with an exam ([`crate::exam`]). But what a node decides alone, from the
//! packets that it has read and from its own timers, can be judged at any time. We do that from outside, so that the same
//! checkers serve real servers.
//!
//! To add a checker, write its file, and add a line to `list.rs` and to `checks.rs`. `docs/reference/invariants.md` explains the
//! rules to users, and `docs/reference/promises.md` lists their parts.

mod acknowledgements;
mod ballots;
mod candidates;
mod checks;
mod claims;
pub mod cluster_model;
mod cluster_state;
pub mod connectivity;
mod crashes;
mod current_epochs;
mod data;
mod defects;
mod dual_masters;
mod duties;
mod election_delays;
mod elections;
mod epochs;
mod exam;
mod fail_messages;
mod failed_copies;
mod failure_marks;
mod followers;
mod forgotten_nodes;
mod good_replicas;
mod idle_replicas;
mod invariant;
mod invitations;
mod keyspaces;
mod legal_commands;
mod list;
mod loss_ledger;
mod lost_elections;
mod membership;
mod occasions;
mod one_vote;
mod operation_groups;
mod operator_commands;
#[cfg(test)]
mod planted_bugs;
mod ranks;
mod reads_when_down;
mod replica_migrations;
mod restarts;
mod served_slots;
mod slot_epochs;
pub mod slot_map;
mod slots;
mod state_file;
mod successors;
pub(super) mod survivors;
#[cfg(test)]
mod test_log;
#[cfg(test)]
mod test_packets;
mod updates;
mod wait_answers;
mod write_pauses;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

pub use checks::{Check, NotChecked};
pub use cluster_model::ClusterModel;
pub use invariant::Invariant;
pub use loss_ledger::StepWrites;
pub use loss_ledger::{LossCause, LossGroup, LossLedger, LostWrite};
pub use occasions::RuleResult;
pub use slot_map::describe_slots;

use crate::log::evidence::Evidence;
use crate::log::trace::{Event, NodeNumber, Phase, ProcessChange, Record, Trace};
use crate::scenario::CrashKind;

/// Checks one invariant while the log is read.
pub trait Checker {
    /// Handles the next record. `cluster` does not include this record yet, and `index` is its
    /// index in the log.
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        record: &Record,
        findings: &mut Findings,
    );

    /// Handles the end of the log.
    fn finish(self, _cluster: &ClusterModel<'_>, _findings: &mut Findings)
    where
        Self: Sized,
    {
    }
}

/// A broken invariant.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Violation {
    pub code: Invariant,
    /// The part of the invariant.
    pub check: Check,
    /// Microseconds since the run began.
    pub at_us: u64,
    /// The nodes involved.
    pub nodes: Vec<NodeNumber>,
    /// What happened, as a sentence.
    pub words: String,
    /// Indexes of the records that prove it, ascending.
    pub evidence: Vec<usize>,
}

/// Something that could not be checked. It makes the run inconclusive.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Unknown {
    /// The invariant that could not be checked; `None` if the whole run is in question.
    pub code: Option<Invariant>,
    /// Microseconds since the run began.
    pub at_us: u64,
    /// What is missing and why, as a sentence.
    pub words: String,
    /// Indexes of the records that show it.
    pub evidence: Vec<usize>,
}

/// The result of a run. Of several verdicts the worst counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Verdict {
    /// No invariant was broken. [`Findings::result`] says which ones were tested.
    Valid,
    /// Something could not be checked.
    Unknown,
    /// An invariant was broken.
    Invalid,
}

/// Everything that the checkers found in a log.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Findings {
    /// Ordered by time.
    pub violations: Vec<Violation>,
    /// Ordered by time.
    pub unknowns: Vec<Unknown>,
    /// The parts of invariants for which the log lacks evidence.
    pub not_checked: Vec<NotChecked>,
    /// The invariants that had an occasion to break.
    pub tested: BTreeSet<Invariant>,
    /// Acknowledged writes that were lost, and why.
    pub ledger: LossLedger,
    /// The longest time in which two masters acknowledged writes to the same slots.
    pub dual_master_us: u64,
}

impl Findings {
    #[must_use]
    pub const fn verdict(&self) -> Verdict {
        if !self.violations.is_empty() {
            Verdict::Invalid
        } else if !self.unknowns.is_empty() {
            Verdict::Unknown
        } else {
            Verdict::Valid
        }
    }

    /// The broken invariants, each once.
    #[must_use]
    pub fn broken(&self) -> Vec<Invariant> {
        let mut codes: Vec<Invariant> = self
            .violations
            .iter()
            .map(|violation| violation.code)
            .collect();
        codes.sort_unstable();
        codes.dedup();
        codes
    }

    /// Whether the log has the evidence for a check.
    pub fn can(&self, check: Check) -> bool {
        self.not_checked.iter().all(|part| part.check != check)
    }

    /// Whether a node has broken a check before. A node that ignores a kind of packet does so again and again.
    fn has(&self, check: Check, node: NodeNumber) -> bool {
        let mut violations = self.violations.iter();
        violations
            .any(|violation| violation.check == check && violation.nodes.first() == Some(&node))
    }

    pub(crate) fn violation(
        &mut self,
        check: Check,
        at_us: u64,
        nodes: &[NodeNumber],
        evidence: &[usize],
        words: String,
    ) {
        if !self.can(check) {
            return;
        }
        let (nodes, evidence) = (nodes.to_vec(), evidence.to_vec());
        self.violations.push(Violation {
            code: check.invariant(),
            check,
            at_us,
            nodes,
            words,
            evidence,
        });
    }

    /// A check has its evidence, but cannot decide this case.
    pub(crate) fn undecided(
        &mut self,
        check: Check,
        at_us: u64,
        evidence: &[usize],
        words: String,
    ) {
        if self.can(check) {
            self.unknown(Some(check.invariant()), at_us, evidence, words);
        }
    }

    fn unknown(&mut self, code: Option<Invariant>, at_us: u64, evidence: &[usize], words: String) {
        self.unknowns.push(Unknown {
            code,
            at_us,
            words,
            evidence: evidence.to_vec(),
        });
    }
}

/// Checks all invariants on a log.
#[must_use]
pub fn check(trace: &Trace) -> Findings {
    let mut findings = Findings {
        not_checked: NotChecked::all(&trace.header),
        ..Findings::default()
    };
    let mut occasions = occasions::Occasions::default();
    let mut cluster = ClusterModel::new(&trace.header);
    let mut checkers = list::Checkers::new(trace, &cluster);
    let mut dual_masters = dual_masters::DualMasterTracker::new(&trace.header);
    for (index, record) in trace.records.iter().enumerate() {
        checkers.observe(&cluster, index, record, &mut findings);
        let is_data = record.event.data().is_some();
        if !is_data {
            check_step(&cluster, trace, index, &mut findings);
            occasions.observe(record);
        }
        cluster.apply(record);
        dual_masters.observe(&cluster, record);
    }
    checkers.finish(&cluster, &mut findings);
    occasions.finish(&trace.records, &mut findings);
    findings.dual_master_us = dual_masters.finish();
    if let Some(words) = why_incomplete(trace, &cluster) {
        findings.unknown(None, cluster.now_us(), &[], words);
    }
    if misses_tables(trace) {
        for it in std::mem::take(&mut findings.violations) {
            let words = format!("{} ({NOT_CERTAIN})", it.words);
            findings.unknown(Some(it.code), it.at_us, &it.evidence, words);
        }
    }
    findings.violations.sort_by_key(|violation| violation.at_us);
    findings.unknowns.sort_by_key(|unknown| unknown.at_us);
    let of_violations = findings
        .violations
        .iter()
        .map(|violation| &violation.evidence);
    let of_losses = findings.ledger.lost.iter().map(|write| &write.evidence);
    assert!(
        of_violations
            .chain(of_losses)
            .flatten()
            .all(|index| *index < trace.records.len()),
        "a finding has evidence that is not in the log"
    );
    findings
}

fn why_incomplete(trace: &Trace, cluster: &ClusterModel<'_>) -> Option<String> {
    if let Some(Event::Stopped { why }) = trace.records.last().map(|record| &record.event) {
        return Some(why.clone());
    }
    match cluster.phase() {
        Some(Phase::Done) => None,
        Some(phase) => Some(format!("the log ends in phase {}", phase_name(phase))),
        None => Some("the log is empty".into()),
    }
}

const NOT_CERTAIN: &str =
    "not certain, because the log does not show what a node knew after its host had lost power";

/// Whether a node may know something else after a restart than the log says: a state file that was not synced can be old.
fn misses_tables(trace: &Trace) -> bool {
    let loses_power = |record: &Record| {
        let Event::Process { change, .. } = &record.event else {
            return false;
        };
        *change == ProcessChange::Crashed(CrashKind::PowerOff)
    };
    !trace.header.has(Evidence::TablesAtStart) && trace.records.iter().any(loses_power)
}

/// A step that had no effect, or stopped early, did not test what the drill says. So the run is inconclusive.
fn check_step(cluster: &ClusterModel<'_>, trace: &Trace, index: usize, findings: &mut Findings) {
    let records = &trace.records;
    let record = &records[index];
    let number = |step| trace.header.step_numbers.of(step);
    if let Event::FaultBegan { step, targets, .. } = &record.event
        && targets.is_empty()
    {
        let words = format!(
            "step {} had no effect: {}",
            number(*step),
            targets.words.in_drill()
        );
        findings.unknown(None, record.at_us, &[index], words);
    } else if let Event::FaultMissed {
        step,
        why,
        optional: false,
    } = &record.event
    {
        let has_begun = records[..index].iter().any(|earlier| {
            matches!(&earlier.event, Event::FaultBegan { step: begun, .. } if begun == step)
        });
        let verb = if has_begun { "finish" } else { "run" };
        let words = format!("step {} did not {verb}: {}", number(*step), why.in_drill());
        findings.unknown(None, record.at_us, &[index], words);
    } else if let Event::Operator {
        node,
        command,
        reply,
        failed: true,
        optional: false,
    } = &record.event
    {
        // The reply is an error of the server, or says why there is none.
        let words = format!(
            "`{command}` on {} did not succeed: {reply}",
            cluster.name(*node)
        );
        findings.unknown(None, record.at_us, &[index], words);
    }
}

#[must_use]
pub const fn phase_name(phase: Phase) -> &'static str {
    match phase {
        Phase::Form => "form",
        Phase::Disturb => "disturb",
        Phase::Heal => "heal",
        Phase::Converge => "converge",
        Phase::Audit => "audit",
        Phase::Done => "done",
    }
}

#[cfg(test)]
mod tests {
    use super::test_log::{Log, assert_valid};
    use super::*;
    use crate::log::trace::FaultKind;

    #[test]
    fn a_healthy_run_is_valid() {
        assert_valid(&Log::formed().converge_and_check());
    }

    #[test]
    fn the_worst_verdict_wins() {
        assert!(Verdict::Valid < Verdict::Unknown);
        assert!(Verdict::Unknown < Verdict::Invalid);
    }

    #[test]
    fn a_fault_without_effect_makes_the_result_unknown() {
        let mut log = Log::formed();
        log.fault(
            FaultKind::Restart,
            &[],
            Vec::new(),
            "restart of nobody".into(),
        );
        let findings = log.converge_and_check();
        assert_eq!(findings.verdict(), Verdict::Unknown);
        assert_eq!(
            findings.unknowns[0].words,
            "step 1 had no effect: restart of nobody"
        );
    }

    #[test]
    fn a_step_that_did_not_run_makes_the_result_unknown() {
        let mut log = Log::formed();
        let why = "nobody said \"second vote granted\"".into();
        log.event(Event::FaultMissed {
            step: 2,
            why,
            optional: false,
        });
        let findings = log.converge_and_check();
        assert_eq!(findings.verdict(), Verdict::Unknown);
        assert!(findings.unknowns[0].words.starts_with("step 3 did not run"));
    }

    #[test]
    fn a_refused_command_makes_the_result_unknown() {
        let mut log = Log::formed();
        let (command, reply) = (
            "CLUSTER FAILOVER".into(),
            "ERR You should send CLUSTER FAILOVER to a replica".into(),
        );
        log.event(Event::Operator {
            node: 0,
            command,
            reply,
            failed: true,
            optional: false,
        });
        assert_eq!(log.converge_and_check().verdict(), Verdict::Unknown);
    }

    #[test]
    fn an_incomplete_log_makes_the_result_unknown() {
        let log = Log::formed();
        let findings = check(&log.trace);
        assert_eq!(findings.verdict(), Verdict::Unknown);
        assert_eq!(findings.unknowns[0].words, "the log ends in phase disturb");
    }

    #[test]
    fn records_about_unknown_nodes_are_harmless() {
        let mut log = Log::formed();
        for node in [6, 600, NodeNumber::MAX] {
            for fact in [
                redrill_node::Fact::ManualFailoverReady,
                redrill_node::Fact::MasterLinkLost,
            ] {
                log.event(Event::Node { node, fact });
            }
            let change = crate::log::trace::ProcessChange::Resumed;
            log.event(Event::Process { node, change });
            let targets = crate::log::trace::FaultTargets {
                nodes: [node].into(),
                clients: [].into(),
                words: "cut".into(),
                cut: [(node, 0), (0, node)].into(),
            };
            log.event(Event::fault_began(0, FaultKind::Block, targets));
            log.event(Event::FaultEnded { step: 0 });
        }
        assert_valid(&log.converge_and_check());
    }
}
