//! What still counts after a command with which an operator may break the promises of a cluster.

use redrill_node::{Fact, RoleChange};
use redrill_sim::checkers::{Check, Findings, Violation};
use redrill_sim::log::defect::DefectKind;
use redrill_sim::operator::may_have_worked;
use redrill_sim::scenario::commands::is_harmless;
use redrill_sim::trace::{Event, FaultKind, NodeNumber, Record, Trace};

use crate::hunt::alarm::defect_of;
use crate::hunt::deployment::TAKES_ALL_SLOTS;

/// Removes what such a command may explain. Only optional steps can be random ones.
pub(in crate::hunt) fn keep_certain(findings: &mut Findings, trace: &Trace) {
    let Some(reply) = (0..trace.records.len()).find(|it| is_foreign(*it, trace)) else {
        return;
    };
    let since_us = sent_us(&trace.records[..reply]).unwrap_or(trace.records[reply].at_us);
    findings
        .violations
        .retain(|it| it.at_us < since_us || needs_no_model(it, trace));
    findings.unknowns.retain(|it| it.at_us < since_us);
}

/// The judges know the effects of `CLUSTER FORGET`, and of the commands that make a second cluster.
fn is_foreign(index: usize, trace: &Trace) -> bool {
    let Event::Operator {
        node,
        command,
        reply,
        failed,
        optional: true,
    } = &trace.records[index].event
    else {
        return false;
    };
    let is_spare = trace
        .header
        .nodes
        .get(usize::from(*node))
        .is_some_and(|it| it.is_spare);
    let founds_cluster =
        command.starts_with("CLUSTER SET-CONFIG-EPOCH") || command == TAKES_ALL_SLOTS;
    let is_known = command.starts_with("CLUSTER FORGET") || is_spare && founds_cluster;
    let drops_slots =
        command.starts_with("CLUSTER RESET") && !was_replica(*node, &trace.records[..index]);
    may_have_worked(*failed, reply) && (drops_slots || !is_harmless(command) && !is_known)
}

/// Whether a node is a replica, or was one until a reset. A master without keys accepts a reset too, and loses its slots.
fn was_replica(node: NodeNumber, records: &[Record]) -> bool {
    let last_role = records.iter().rev().find_map(|record| {
        let Event::Node {
            node: of,
            fact: Fact::Role { replica_of, why },
        } = &record.event
        else {
            return None;
        };
        (*of == node).then(|| replica_of.is_some() || *why == RoleChange::Reset)
    });
    last_role.unwrap_or(false)
}

/// The start of the oldest step that still waits for a reply.
fn sent_us(records: &[Record]) -> Option<u64> {
    let mut waiting = Vec::new();
    for record in records {
        if let Event::FaultBegan {
            step,
            fault: FaultKind::Run,
            ..
        } = record.event
        {
            waiting.push((step, record.at_us));
        } else if let Event::FaultEnded { step } = record.event {
            waiting.retain(|it| it.0 != step);
        }
    }
    waiting.first().map(|it| it.1)
}

fn needs_no_model(violation: &Violation, trace: &Trace) -> bool {
    matches!(violation.check, Some(Check::NoCrash | Check::SameKeys))
        || defect_of(violation, trace).is_some_and(|it| it != DefectKind::ForeignKeys)
}

#[cfg(test)]
mod tests {
    use redrill_sim::WorldKind;
    use redrill_sim::checkers::check;

    use super::*;
    use crate::hunt::Case;

    /// Whether a FAIL mark without a quorum, 3 s into the drill, still counts with this step.
    fn counts_with(step: &str) -> bool {
        let text = format!(
            "bugs = 'fails-short-of-quorum'\nduration = '5s'\nconfig = {{ cluster-node-timeout = 1000 }}\n\
             step = [{{ at = '2s', crash = 'm1' }}, {{ on = 'm2', {step} }}]"
        );
        let (drill, seed) = (text.parse().unwrap(), 0);
        let trace = Case { drill, seed }.run(WorldKind::Event).trace.unwrap();
        let mut findings = check(&trace);
        keep_certain(&mut findings, &trace);
        !findings.violations.is_empty()
    }

    #[test]
    fn a_reset_may_do_harm_only_on_a_master() {
        let is_excuse = |node: &str| {
            let text = format!(
                "duration = '1s'\nworkload.clients = []\n\
                 step = [{{ at = '0s', run = 'CLUSTER RESET', on = '{node}', optional = true }}]"
            );
            let (drill, seed) = (text.parse().unwrap(), 0);
            let trace = Case { drill, seed }.run(WorldKind::Event).trace.unwrap();
            (0..trace.records.len()).any(|it| is_foreign(it, &trace))
        };
        assert_eq!((is_excuse("m1"), is_excuse("r1")), (true, false));
    }

    #[test]
    fn only_an_earlier_random_command_that_may_do_harm_and_was_accepted_excuses_a_violation() {
        assert!(!counts_with("at = '1s', run = 'FLUSHALL', optional = true"));
        assert!(counts_with(
            "at = '4.9s', run = 'FLUSHALL', optional = true"
        ));
        assert!(counts_with("at = '1s', run = 'FLUSHALL'"));
        assert!(counts_with("at = '1s', run = 'BGSAVE', optional = true"));
        assert!(counts_with(
            "at = '1s', run = 'CLUSTER ADDSLOTS 0', optional = true"
        ));
    }
}
