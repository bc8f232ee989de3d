//! W: a node does not answer reads while its cluster state is fail, unless `cluster-allow-reads-when-down` is yes.
//!
//! The log does not say when a read was executed, only when it was issued and answered. So the checker looks at reads
//! that began and ended while the state was fail all the time.

use std::collections::BTreeSet;

use super::operation_groups::OperationGroups;
use super::{Check, Checker, ClusterModel, Findings};
use crate::log::attempt::End;
use crate::log::trace::{ClientNumber, Event, NodeNumber, Operation, Outcome, Record};
use crate::scenario::command_table::flags;

const SETTING: &str = "cluster-allow-reads-when-down";

/// What an attempt has in common with its operation.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Read {
    client: ClientNumber,
    slot: u16,
    answered_us: u64,
}

pub(super) struct ReadsWhenDown {
    /// By the time since which the cluster state was fail.
    answered: OperationGroups<u64>,
    /// The successful reads that programs have sent to a node in state fail.
    of_programs: BTreeSet<Read>,
}

impl ReadsWhenDown {
    pub(super) const fn new() -> Self {
        Self {
            answered: OperationGroups::new(),
            of_programs: BTreeSet::new(),
        }
    }

    /// A program has other operations without a write too: `SPUBLISH`, and any command with a wrong argument.
    fn is_read(&self, cluster: &ClusterModel<'_>, operation: &Operation, answered_us: u64) -> bool {
        let Operation { client, slot, .. } = *operation;
        let info = cluster.header().clients.get(usize::from(client));
        info.is_none_or(|info| !info.is_program)
            || self.of_programs.contains(&Read {
                client,
                slot,
                answered_us,
            })
    }
}

impl Checker for ReadsWhenDown {
    fn observe(
        &mut self,
        cluster: &ClusterModel<'_>,
        index: usize,
        record: &Record,
        _: &mut Findings,
    ) {
        if let Event::Attempt(attempt) = &record.event
            && attempt.end == End::Succeeded
            && let Some(now) = attempt.node.and_then(|node| cluster.node(node))
            && !now.state_ok
            && flags(&attempt.command).is_some_and(|flags| flags.only_reads)
            && let Some((slot, answered_us)) = attempt.slot.zip(attempt.ended_us)
        {
            self.of_programs.insert(Read {
                client: attempt.client,
                slot,
                answered_us,
            });
        } else if let Event::Operation(operation) = &record.event
            && operation.outcome == Outcome::Ok
            && operation.write().is_none()
            && let Some(node) = operation.node
            && let Some(now) = cluster.node(node)
            && !now.state_ok
            && now.starts > 0
            && operation.issued_us > now.state_since_us
            && !are_allowed(cluster, node)
            && self.is_read(cluster, operation, record.at_us)
        {
            self.answered
                .add(node, now.state_since_us, record.at_us, &[index]);
        }
    }

    fn finish(self, cluster: &ClusterModel<'_>, findings: &mut Findings) {
        for group in self.answered.into_groups() {
            let reads = if group.count == 1 { "read" } else { "reads" };
            let words = format!(
                "{} answered {} {reads} while its cluster state was fail (since {:.3} s)",
                cluster.name(group.node),
                group.count,
                group.reason as f64 / 1e6,
            );
            let (at_us, nodes) = (group.first_us, [group.node]);
            findings.violation(Check::SilentWhenDown, at_us, &nodes, &group.evidence, words);
        }
    }
}

/// Whether the configuration allows such reads, or may allow them because an operator changed it.
fn are_allowed(cluster: &ClusterModel<'_>, node: NodeNumber) -> bool {
    let header = cluster.header();
    let info = header.nodes.get(usize::from(node));
    let value = info.and_then(|info| header.setting_of(info, SETTING));
    value.is_some_and(|value| value.eq_ignore_ascii_case("yes"))
        || cluster.operator_commands.has_configured(node, &[SETTING])
}

#[cfg(test)]
mod tests {
    use redrill_node::StateReason;

    use super::super::Invariant;
    use super::super::test_log::{Log, assert_breaks, assert_valid};
    use super::*;

    /// `m1` is in state fail from 6000 to 6100 ms, and answers a read at 6050 ms that took this long.
    fn reads_in_state_fail(took_ms: u64) -> Log {
        let mut log = Log::formed();
        log.at(6000)
            .state("m1", false, StateReason::SlotOwnerFailed);
        log.at(6050).operation(1, None, "m1", took_ms, Outcome::Ok);
        log.at(6100).state("m1", true, StateReason::AllGood);
        log
    }

    #[test]
    fn a_read_issued_and_answered_in_state_fail_is_flagged() {
        let findings = reads_in_state_fail(49).converge_and_check();
        assert_breaks(&findings, Invariant::W, "m1 answered 1 read while");
    }

    #[test]
    fn of_the_commands_of_a_program_only_a_read_that_succeeded_is_flagged() {
        use crate::log::attempt::{Attempt, Purpose};
        let is_flagged = |command, end| {
            let mut log = reads_in_state_fail(49);
            let records = &mut log.trace.records;
            let index = records
                .iter()
                .rposition(|record| matches!(record.event, Event::Operation(_)))
                .unwrap();
            let Record {
                at_us,
                event: Event::Operation(read),
            } = records[index]
            else {
                unreachable!()
            };
            let attempt = Attempt {
                end,
                slot: Some(read.slot),
                ended_us: Some(at_us),
                ..Attempt::new(read.client, read.node, Purpose::Work, command)
            };
            records.insert(
                index,
                Record {
                    at_us,
                    event: Event::Attempt(Box::new(attempt)),
                },
            );
            log.trace.header.clients[usize::from(read.client)].is_program = true;
            !log.said(Check::SilentWhenDown).is_empty()
        };
        assert!(is_flagged("GET", End::Succeeded));
        assert!(!is_flagged("GET", End::Rejected) && !is_flagged("SPUBLISH", End::Succeeded));
    }

    #[test]
    fn a_read_may_have_been_executed_before_the_state_changed() {
        assert_valid(&reads_in_state_fail(50).converge_and_check());
    }

    #[test]
    fn reads_in_state_fail_are_fine_if_the_configuration_allows_them() {
        let mut log = reads_in_state_fail(49);
        let allows = ("cluster-allow-reads-when-down".into(), "yes".into());
        log.trace.header.config.extend([allows]);
        assert_valid(&log.converge_and_check());
    }
}
