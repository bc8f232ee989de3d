//! What still counts after a command with which an operator may break the promises of a cluster.

use std::collections::BTreeSet;

use redrill_node::{Fact, RoleChange};
use redrill_sim::checkers::{Check, Findings, Invariant, Violation};
use redrill_sim::log::defect::DefectKind;
use redrill_sim::operator::may_have_worked;
use redrill_sim::scenario::commands::is_harmless;
use redrill_sim::scenario::effects::Effect;
use redrill_sim::trace::{Event, FaultKind, NodeNumber, Record, Trace};
use rustc_hash::FxHashMap;

use crate::hunt::alarm::defect_of;
use crate::hunt::deployment::TAKES_ALL_SLOTS;

/// What a node decides from its own table and the packets that it reads, whatever was done to another shard.
const OF_ONE_NODE: [Check; 13] = [
    Check::OneVote,
    Check::VoteIsSaved,
    Check::Candidate,
    Check::Rank,
    Check::Ballot,
    Check::EpochSpreads,
    Check::EpochIsSaved,
    Check::FailLasts,
    Check::SilentWhenDown,
    Check::GoodReplicas,
    Check::WaitCount,
    Check::LegalCommand,
    Check::StateFile,
];

/// Removes what such a command may explain. Only optional steps can be random ones.
pub(in crate::hunt) fn keep_certain(findings: &mut Findings, trace: &Trace) {
    if findings.violations.is_empty() && findings.unknowns.is_empty() {
        return;
    }
    let foreign = (0..trace.records.len()).filter(|index| is_foreign(*index, trace));
    for command in foreign.filter_map(|index| ForeignCommand::at(index, trace)) {
        findings.violations.retain(|violation| {
            needs_no_model(violation, trace) || !command.may_explain(violation)
        });
        findings
            .unknowns
            .retain(|unknown| unknown.at_us < command.sent_us);
    }
}

struct ForeignCommand {
    effect: Effect,
    node: NodeNumber,
    /// The nodes that replication has ever joined with that one.
    shard: BTreeSet<NodeNumber>,
    sent_us: u64,
    answered_us: u64,
}

impl ForeignCommand {
    fn at(index: usize, trace: &Trace) -> Option<Self> {
        let record = &trace.records[index];
        let Event::Operator { node, command, .. } = &record.event else {
            return None;
        };
        Some(Self {
            effect: Effect::of(command),
            node: *node,
            shard: shard_of(*node, trace),
            sent_us: sent_us(&trace.records[..index]).unwrap_or(record.at_us),
            answered_us: record.at_us,
        })
    }

    fn may_explain(&self, violation: &Violation) -> bool {
        let Violation {
            nodes, at_us, code, ..
        } = violation;
        let is_in_shard = nodes.is_empty() || nodes.iter().any(|node| self.shard.contains(node));
        let is_of_its_data = is_in_shard && *code == Invariant::D;
        *at_us >= self.sent_us
            && match &self.effect {
                Effect::Writes(_) => is_of_its_data,
                Effect::Configures(_) => {
                    is_of_its_data || nodes.is_empty() || nodes.contains(&self.node)
                }
                Effect::Pauses {
                    length_us,
                    only_writes: true,
                } => {
                    is_of_its_data
                        || is_in_shard && *at_us <= self.answered_us.saturating_add(*length_us)
                }
                // These can reach the tables of all nodes, or keep us from seeing a node.
                Effect::Assigns(_)
                | Effect::Resets
                | Effect::Redirects
                | Effect::Pauses { .. }
                | Effect::Migrates
                | Effect::Other => is_in_shard || !OF_ONE_NODE.contains(&violation.check),
            }
    }
}

fn shard_of(node: NodeNumber, trace: &Trace) -> BTreeSet<NodeNumber> {
    let mut numbers: FxHashMap<_, NodeNumber> = trace
        .header
        .nodes
        .iter()
        .map(|info| info.id)
        .zip(0..)
        .collect();
    let mut links = Vec::new();
    for record in &trace.records {
        if let Event::Node {
            node,
            fact: Fact::Started { id, .. },
        } = record.event
        {
            numbers.insert(id, node);
        } else if let Event::Node {
            node,
            fact:
                Fact::Role {
                    replica_of: Some(master),
                    ..
                },
        } = record.event
        {
            links.extend(numbers.get(&master).map(|master| [node, *master]));
        }
    }
    let mut shard = BTreeSet::from([node]);
    while let Some(link) = links
        .iter()
        .find(|[one, other]| shard.contains(one) != shard.contains(other))
    {
        shard.extend(link);
    }
    shard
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

/// An operator who moves slots by hand can leave keys behind, and can give slots to two masters of a shard.
fn needs_no_model(violation: &Violation, trace: &Trace) -> bool {
    matches!(violation.check, Check::NoCrash | Check::SameKeys)
        || defect_of(violation, trace)
            .is_some_and(|kind| !matches!(kind, DefectKind::ForeignKeys | DefectKind::SecondMaster))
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
    fn a_flush_and_a_pause_that_is_over_excuse_no_fail_mark() {
        for command in ["FLUSHALL", "CLIENT PAUSE 500 WRITE"] {
            assert!(counts_with(&format!(
                "at = '1s', run = '{command}', optional = true"
            )));
        }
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
        assert!(!counts_with(
            "at = '1s', run = 'CLUSTER DELSLOTS 6000', optional = true"
        ));
        assert!(counts_with(
            "at = '4.9s', run = 'CLUSTER DELSLOTS 6000', optional = true"
        ));
        assert!(counts_with("at = '1s', run = 'CLUSTER DELSLOTS 6000'"));
        assert!(counts_with("at = '1s', run = 'BGSAVE', optional = true"));
        assert!(counts_with(
            "at = '1s', run = 'CLUSTER ADDSLOTS 0', optional = true"
        ));
    }
}
