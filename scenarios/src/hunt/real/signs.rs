//! Recognizes known bugs in the event log of a real run.
//!
//! Some bugs need a timing that the built-in nodes rarely hit in the same drill. For these we look for the bug's own
//! conditions in the run that raised the alarm. The conditions are narrow, because a wrong match hides a new bug.

use std::collections::BTreeMap;

use redrill_node::{Bug, Fact, NodeId, SlotChange, SlotSet};
use redrill_sim::checkers::{Check, Findings, Invariant, Violation};
use redrill_sim::scenario::CrashKind;
use redrill_sim::trace::{Event, NodeNumber, PauseKind, ProcessChange, Record, Trace};

/// `CLUSTER_WRITABLE_DELAY`: after its start, a master does not count the masters for this long.
const UNCOUNTED_US: u64 = 2_000_000;

/// Then it counts them in one of its next runs of the cron.
const CRON_US: u64 = 200_000;

/// The known bug that explains every violation of an invariant.
pub(in crate::hunt) fn bug_behind(
    code: Invariant,
    trace: &Trace,
    findings: &Findings,
) -> Option<Bug> {
    let violations = findings.violations.iter().filter(|it| it.code == code);
    let mut bugs = violations.map(|it| bug_of(it, trace));
    let first = bugs.next()??;
    (first.is_in(trace.header.engine) && bugs.all(|it| it == Some(first))).then_some(first)
}

fn bug_of(violation: &Violation, trace: &Trace) -> Option<Bug> {
    let before = trace.records.get(..=*violation.evidence.last()?)?;
    let is = |check, words| violation.check == Some(check) && violation.words.contains(words);
    if is(Check::FailQuorum, "masters that it needs") {
        has_not_counted_masters(before).then_some(Bug::QuorumOfOne)
    } else if is(Check::Recovery, "differ on the slots") {
        disputes_forgotten_slots(before).then_some(Bug::ForgetsUnsyncedSlots)
    } else {
        None
    }
}

/// Whether the last record is the FAIL mark of a master that has just started.
fn has_not_counted_masters(records: &[Record]) -> bool {
    let Some(Record {
        at_us: marked_us,
        event:
            Event::Node {
                node: marker,
                fact:
                    Fact::MarkedFailing {
                        counted_self: true, ..
                    },
            },
    }) = records.last()
    else {
        return false;
    };
    let (mut until_us, mut pause) = (0, None);
    for Record { at_us, event } in records {
        if let Event::Process { node, change } = event
            && node == marker
        {
            match (*change, pause.take()) {
                (ProcessChange::Started, _)
                | (ProcessChange::Resumed, Some(PauseKind::Loading)) => {
                    until_us = at_us + UNCOUNTED_US + CRON_US;
                }
                (ProcessChange::Stalled(kind), _) if *at_us < until_us => pause = Some(kind),
                (ProcessChange::Resumed, Some(_)) => until_us = until_us.max(at_us + CRON_US),
                _ => {}
            }
        } else if matches!(event, Event::Node { node, fact: Fact::ClusterState { ok: true, .. } } if node == marker)
        {
            until_us = 0;
        }
    }
    *marked_us < until_us
}

/// What a process has got from an operator.
struct Received {
    id: NodeId,
    slots: SlotSet,
}

/// Whether nodes disagree in the end only about slots that a master got from an operator, and did not have any more when
/// it started after a power loss.
fn disputes_forgotten_slots(records: &[Record]) -> bool {
    let mut received: BTreeMap<NodeNumber, Received> = BTreeMap::new();
    let mut forgotten: BTreeMap<NodeNumber, SlotSet> = BTreeMap::new();
    let mut disputed = SlotSet::new();
    for Record { event, .. } in records {
        if let Event::Node {
            node,
            fact: Fact::Started { id, .. },
        } = event
        {
            received.insert(
                *node,
                Received {
                    id: *id,
                    slots: SlotSet::new(),
                },
            );
        } else if let Event::Node {
            node,
            fact: Fact::SlotsOwned {
                owner, slots, why, ..
            },
        } = event
            && let Some(own) = received.get_mut(node).filter(|it| Some(it.id) == *owner)
        {
            let slots = slots.iter().collect();
            if matches!(why, SlotChange::SetSlot | SlotChange::Operator) {
                own.slots.insert_all(&slots);
            } else if *why == SlotChange::Restored {
                forgotten.entry(*node).or_default().remove_all(&slots);
            }
        } else if let Event::Process {
            node,
            change: ProcessChange::Crashed(CrashKind::PowerOff),
        } = event
            && let Some(own) = received.remove(node)
        {
            forgotten.entry(*node).or_default().insert_all(&own.slots);
        } else if let Event::State(state) = event {
            disputed = state
                .running()
                .flat_map(|(_, node)| &node.misplaced)
                .collect();
        }
    }
    let is_forgotten = |slot| forgotten.values().any(|it| it.contains(slot));
    !disputed.is_empty() && disputed.iter().all(is_forgotten)
}

#[cfg(test)]
mod tests {
    use redrill_sim::WorldKind;
    use redrill_sim::checkers::check;

    use super::*;
    use crate::LibraryDrill;
    use crate::hunt::Case;

    /// The bug that we see in the first run of a finding that breaks the invariant, after a change of its event log.
    fn seen(name: &str, code: Invariant, change: impl Fn(&mut Record)) -> Option<Bug> {
        let drill = LibraryDrill::named(name).unwrap().text.parse().unwrap();
        let case = Case { drill, seed: 0 };
        let traces = case
            .with_next_seeds(0..10)
            .filter_map(|it| it.run(WorldKind::Event).trace);
        let mut runs = traces.map(|trace| (check(&trace), trace));
        let (findings, mut trace) = runs.find(|it| it.0.broken().contains(&code)).unwrap();
        trace.records.iter_mut().for_each(change);
        bug_behind(code, &trace, &findings)
    }

    #[test]
    fn a_fail_mark_without_a_quorum_is_known_only_right_after_a_start() {
        let later = |by_us: u64| {
            seen("quorum-of-one", Invariant::F, |record| {
                if let Event::Node {
                    fact: Fact::MarkedFailing { .. },
                    ..
                } = record.event
                {
                    record.at_us += by_us;
                }
            })
        };
        assert_eq!(later(0), Some(Bug::QuorumOfOne));
        assert_eq!(later(2_500_000), None);
    }

    #[test]
    fn forgotten_slots_are_known_only_after_a_power_loss() {
        let after = |how: CrashKind| {
            seen("slots-after-power-loss", Invariant::C, |record| {
                if let Event::Process {
                    change: ProcessChange::Crashed(kind),
                    ..
                } = &mut record.event
                {
                    *kind = how;
                }
            })
        };
        assert_eq!(after(CrashKind::PowerOff), Some(Bug::ForgetsUnsyncedSlots));
        assert_eq!(after(CrashKind::Kill), None);
    }
}
