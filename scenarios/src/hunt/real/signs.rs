//! Recognizes known bugs in the event log of a real run.
//!
//! The built-in nodes lack some bugs, and others need a timing that they rarely hit in the same drill. For these we look for the bug's own
//! conditions in the run that raised the alarm. The conditions are narrow, because a wrong match hides a new bug.

use std::collections::{BTreeMap, BTreeSet};

use redrill_node::{Bug, Engine, Fact, NodeId, RoleChange, SlotChange, SlotSet};
use redrill_sim::checkers::AnyCheck;
use redrill_sim::checkers::Violation;
use redrill_sim::failure::EndlessLoop;

use redrill_sim::exam::Task;
use redrill_sim::log::defect::DefectKind;
use redrill_sim::scenario::CrashKind;
use redrill_sim::trace::{Event, Header, NodeNumber, PauseKind, ProcessChange, Record, Trace};

use super::findings::{
    self, DEMOTED_KEEPS_SLOTS, EMPTY_MASTER, ENDLESS_SHARDS, ENDLESS_SUB_REPLICA, RESET_KEEPS_SHARD,
};
use super::tables::{has_chained_replica, has_unmarked_old_id, is_hard_reset, promoted_by_report};
use crate::hunt::Known;
use crate::hunt::identity::{Damage, Identity};

/// `CLUSTER_WRITABLE_DELAY`: after its start, a master does not count the masters for this long.
const UNCOUNTED_US: u64 = 2_000_000;

/// Then it counts them in one of its next runs of the cron.
const CRON_US: u64 = 200_000;

/// For this long, a master waits until its replicas have executed `CLUSTER SETSLOT`.
const SETSLOT_US: u64 = 2_000_000;

/// The first known bug, if one explains each of these violations.
pub(in crate::hunt) fn bug_behind(violations: &[&Violation], trace: &Trace) -> Option<Known> {
    let mut bugs = violations.iter().map(|violation| bug_of(violation, trace));
    let first = bugs.next()??;
    bugs.all(|it| it.is_some()).then_some(first)
}

/// The known bug behind the endless loop of a server.
pub(in crate::hunt) fn behind_loop(endless: &EndlessLoop, engine: Engine) -> Option<Known> {
    // The packet that closes the circle can start the loop, before we see the table.
    let EndlessLoop {
        has_circle,
        last_line,
        ..
    } = endless;
    match engine.is_valkey() {
        true => {
            (*has_circle || last_line.contains("I'm a sub-replica!")).then_some(ENDLESS_SUB_REPLICA)
        }
        false => has_circle.then_some(ENDLESS_SHARDS),
    }
}

fn bug_of(violation: &Violation, trace: &Trace) -> Option<Known> {
    let (before, engine) = (
        trace.records.get(..=*violation.evidence.last()?)?,
        trace.header.engine,
    );
    // No known bug breaks a later check.
    let identity = Identity::of(violation.check?.open(), violation, trace)?;
    let known = |bug: Bug, is_shown: bool| (is_shown && bug.is_in(engine)).then(|| Known::of(bug));

    if let Some(known) = findings::shown_by(violation, &identity, before, engine) {
        return Some(known);
    }
    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "most alarms have no known cause"
    )]
    match identity {
        Identity::NotRecovered(damage) => {
            known(why_not_recovered(damage, &trace.header, before)?, true)
        }
        Identity::SlowExam(Task::Return | Task::Settling) => {
            known(Bug::StaysWithDemotedMaster, has_chained_replica(before))
        }
        // Both quote the server.
        Identity::Crash { .. } | Identity::Defect(DefectKind::Start) => known(
            Bug::ReplicatesReset,
            violation.words.contains("'cluster|reset'"),
        ),
        Identity::Defect(DefectKind::ShardSlots) => (engine.is_valkey()
            && follows_old_master(violation, before))
        .then_some(DEMOTED_KEEPS_SLOTS),
        Identity::Defect(DefectKind::SecondMaster) => why_second_master(before.last()?, trace),
        Identity::Broken(AnyCheck::FailQuorum) => {
            known(Bug::QuorumOfOne, has_not_counted_masters(before))
        }
        Identity::Broken(AnyCheck::SlotMove) => {
            known(Bug::GivesBackMovedSlot, has_just_got_slot(violation, trace))
                .or_else(|| known(Bug::LoserWaits, was_outbid(violation, before)))
        }
        Identity::Broken(AnyCheck::Invitation) => {
            known(Bug::MeetsUnheardNodes, was_called_unheard(violation, trace))
        }
        Identity::Broken(AnyCheck::EpochIsSaved) => known(
            Bug::VotesBeforeSaving,
            ended_while_asking(violation, before),
        ),
        Identity::Broken(AnyCheck::WaitCount) => {
            known(Bug::PromotesItself, !promoted_by_report(before).is_empty())
        }
        _ => None,
    }
}

/// Each bug explains only the damage that it causes.
fn why_not_recovered(damage: Damage, header: &Header, before: &[Record]) -> Option<Bug> {
    if disputes_forgotten_slots(before) && Bug::ForgetsUnsyncedSlots.is_in(header.engine) {
        return Some(Bug::ForgetsUnsyncedSlots);
    }
    match damage {
        Damage::UnknownNode => has_one_sided_meet(before).then_some(Bug::KeepsDeadLink),
        Damage::ChainedReplica => Some(Bug::StaysWithDemotedMaster),
        Damage::SilentMaster | Damage::OutOfSync | Damage::StaleNode => {
            has_unmarked_old_id(header, before).then_some(Bug::KeepsMasterWithoutAddress)
        }
        Damage::DisputedSlots | Damage::StateFail | Damage::NodeDown | Damage::Other => None,
    }
}

/// Whether a node has learned others after its last `CLUSTER MEET`, but no other node has learned anybody.
fn has_one_sided_meet(records: &[Record]) -> bool {
    let mut learners = BTreeSet::new();
    for Record { event, .. } in records.iter().rev() {
        if let Event::Node {
            node,
            fact: Fact::NodeAdded { .. },
        } = event
        {
            learners.insert(node);
        } else if let Event::Operator {
            node,
            command,
            failed: false,
            ..
        } = event
            && command.starts_with("CLUSTER MEET")
        {
            return learners == BTreeSet::from([node]);
        }
    }
    false
}

/// Whether a replica has given back only slots that a `CLUSTER SETSLOT` of its master had just brought.
fn has_just_got_slot(violation: &Violation, trace: &Trace) -> bool {
    let (mut got, mut lost, mut is_replica) = (SlotSet::new(), SlotSet::new(), false);
    let before = trace.records.iter().take(violation.evidence[0] + 1);
    for Record { at_us, event } in before {
        let Event::Node { node, fact } = event else {
            continue;
        };
        if Some(node) != violation.nodes.first() {
            continue;
        } else if let Fact::Role { replica_of, .. } = fact {
            is_replica = replica_of.is_some();
        } else if let Fact::SlotsOwned { slots, why, .. } = fact {
            lost = slots.iter().collect();
            if *why == SlotChange::SetSlot && at_us + SETSLOT_US > violation.at_us {
                got.insert_all(&lost);
            }
        }
    }
    is_replica && lost.iter().all(|slot| got.contains(slot))
}

/// Whether the new owner has heard of a higher config epoch of its master since it last asked for votes.
fn was_outbid(violation: &Violation, before: &[Record]) -> bool {
    let mut raised = BTreeMap::new();
    for Record { event, .. } in before.iter().rev() {
        let Event::Node { node, fact } = event else {
            continue;
        };
        if [violation.nodes.first(), violation.nodes.last()] != [Some(node); 2] {
            continue;
        } else if let Fact::PeerConfigEpoch { node, epoch } = fact {
            raised.entry(node).or_insert(epoch);
        } else if let Fact::ElectionStarted { epoch, master, .. } = fact {
            return raised.get(master).is_some_and(|it| *it > epoch);
        }
    }
    false
}

/// What has happened to one of the two masters that a defect names.
fn why_second_master(record: &Record, trace: &Trace) -> Option<Known> {
    let Event::Defect(defect) = &record.event else {
        return None;
    };
    let is_named = |node: &NodeNumber| defect.masters.contains(node);
    let (engine, bug) = (trace.header.engine, Bug::PromotesItself);
    let events = || trace.records.iter().map(|it| &it.event);
    let has = |is_wanted: fn(&Fact) -> bool| {
        events()
            .any(|it| matches!(it, Event::Node { node, fact } if is_wanted(fact) && is_named(node)))
    };
    // Only a replica changes its role in a reset. A hard one also clears the config epoch, and gives it a new id.
    let was_reset = has(|it| matches!(it, Fact::Role { why, .. } if *why == RoleChange::Reset))
        && !has(is_hard_reset);
    if was_reset {
        (!engine.is_valkey()).then_some(RESET_KEEPS_SHARD)
    } else if bug.is_in(engine) && promoted_by_report(&trace.records).iter().any(is_named) {
        Some(Known::of(bug))
    } else {
        // Released servers get there in too many ways to tell them from a new one.
        Some(EMPTY_MASTER)
    }
}

/// Whether a node has sent a MEET to the address of each newcomer, only because the old id had no connection to it.
fn was_called_unheard(violation: &Violation, trace: &Trace) -> bool {
    violation.nodes.iter().all(|node| {
        let id = trace.header.nodes[usize::from(*node)].id;
        let words = format!("Sending MEET packet to node {id}");
        let mut events = trace.records.iter().map(|it| &it.event);
        events.any(|it| matches!(it, Event::Logged { line, .. } if line.contains(&words)))
    })
}

/// Whether the last master that told a node of its demotion named a successor whose role has not changed since then.
///
/// We read packets, because a table that we see only now and then can miss a promotion that is undone at once.
fn follows_old_master(violation: &Violation, before: &[Record]) -> bool {
    let facts = Vec::from_iter(facts_from_last(violation, before));
    let mut masters = BTreeSet::new();
    let mut demotion = None;
    for (at_us, fact) in facts.iter().rev() {
        let Fact::PacketRead { packet } = fact else {
            continue;
        };
        if let Some(successor) = packet.replica_of {
            if masters.remove(&packet.sender) {
                demotion = Some((*at_us, successor));
            }
        } else {
            masters.insert(packet.sender);
        }
    }
    demotion.is_some_and(|(demoted_us, successor)| {
        let mut since = facts.iter().take_while(|(at_us, _)| *at_us >= demoted_us);
        !since.any(|(_, fact)| matches!(fact, Fact::PeerRole { node, .. } if *node == successor))
    })
}

/// The facts of the nodes of a violation with their times, the last one first.
fn facts_from_last<'a>(
    violation: &Violation,
    records: &'a [Record],
) -> impl Iterator<Item = (u64, &'a Fact)> {
    records.iter().rev().filter_map(|it| {
        let Event::Node { node, fact } = &it.event else {
            return None;
        };
        violation.nodes.contains(node).then_some((it.at_us, fact))
    })
}

/// Whether the last thing that a node did before it started again was to ask for votes.
fn ended_while_asking(violation: &Violation, before: &[Record]) -> bool {
    let facts = facts_from_last(violation, before);
    let mut earlier = facts.skip_while(|it| it.0 == violation.at_us).peekable();
    let last_us = earlier.peek().map(|it| it.0);
    let mut last = earlier.take_while(|it| Some(it.0) == last_us);
    last.any(|it| matches!(it.1, Fact::ElectionStarted { .. }))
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
                .members()
                .flat_map(|(_, node)| &node.misplaced)
                .collect();
        }
    }
    let is_forgotten = |slot| forgotten.values().any(|it| it.contains(slot));
    !disputed.is_empty() && disputed.iter().all(is_forgotten)
}

#[cfg(test)]
mod tests {
    use redrill_node::EpochChange;
    use redrill_sim::WorldKind;
    use redrill_sim::checkers::Check;
    use redrill_sim::checkers::{Invariant, check};
    use redrill_sim::exam::Examined;
    use redrill_sim::state::NodeState;

    use super::*;
    use crate::LibraryDrill;
    use crate::hunt::Case;
    use crate::hunt::identity::last_state;

    /// The bug that we see in the first run of a finding that breaks the invariant, after a change of its event log.
    fn seen(name: &str, code: Invariant, change: impl Fn(&mut Record)) -> Option<Known> {
        let drill = LibraryDrill::named(name).unwrap().text.parse().unwrap();
        let case = Case { drill, seed: 0 };
        let traces = case
            .with_next_seeds(0..10)
            .filter_map(|it| it.run(WorldKind::Event).trace);
        let mut runs = traces.map(|trace| (check(&trace), trace));
        let (findings, mut trace) = runs.find(|it| it.0.broken().contains(&code)).unwrap();
        trace.records.iter_mut().for_each(change);
        let violations = findings
            .violations
            .iter()
            .filter(|violation| violation.code == code);
        bug_behind(&violations.collect::<Vec<_>>(), &trace)
    }

    /// The bug that we see if `r1` has these facts, each at a time in ms, and the last one breaks a check.
    fn named(engine: &str, check: Check, facts: Vec<(u64, Fact)>) -> Option<&'static str> {
        let events = (facts.into_iter()).map(|(ms, fact)| (ms, Event::Node { node: 3, fact }));
        named_after(engine, check, events)
    }

    fn of_r1(fact: Fact) -> Event {
        Event::Node { node: 3, fact }
    }

    fn defect(kind: DefectKind, masters: &[NodeNumber]) -> Event {
        let defect =
            serde_json::json!({ "node": 3, "kind": kind, "words": "", "masters": masters });
        Event::Defect(serde_json::from_value(defect).unwrap())
    }

    fn failed(task: Task) -> Event {
        let problem = Some(String::new());
        Event::Examined(Box::new(Examined {
            task,
            node: None,
            limit_us: 0,
            problem,
        }))
    }

    fn calm_run(engine: &str) -> Trace {
        let drill = format!("engine = '{engine}'\nduration = '1s'")
            .parse()
            .unwrap();
        Case { drill, seed: 0 }.run(WorldKind::Event).trace.unwrap()
    }

    fn named_after(
        engine: &str,
        check: Check,
        events: impl IntoIterator<Item = (u64, Event)>,
    ) -> Option<&'static str> {
        let mut trace = calm_run(engine);
        let record = |(ms, event)| Record {
            at_us: ms * 1_000,
            event,
        };
        trace.records = events.into_iter().map(record).collect();
        let violation = Violation {
            code: Invariant::S,
            check: Some(check),
            at_us: trace.records.last().unwrap().at_us,
            nodes: vec![3],
            words: String::new(),
            evidence: vec![trace.records.len() - 1],
        };
        bug_of(&violation, &trace).map(|it| it.name)
    }

    #[test]
    fn a_slot_that_moves_back_is_known_only_if_a_replica_has_just_got_it() {
        let back = |engine, slot, at_ms| {
            let owned = |slot, why| Fact::SlotsOwned {
                owner: None,
                epoch: 0,
                slots: vec![redrill_node::SlotRange {
                    first: slot,
                    last: slot,
                }]
                .into(),
                why,
            };
            let (replica_of, why) = ("a".repeat(40).parse().ok(), RoleChange::Start);
            let facts = vec![
                (0, Fact::Role { replica_of, why }),
                (0, owned(5, SlotChange::SetSlot)),
                (at_ms, owned(slot, SlotChange::Claimed)),
            ];
            named(engine, Check::SlotMove, facts)
        };
        assert_eq!(back("valkey-9.1", 5, 100), Some("stranded-slot"));
        assert_eq!(back("valkey-9.1", 6, 100), None);
        assert_eq!(back("valkey-9.1", 5, 3000), None);
        assert_eq!(back("redis-8.8", 5, 100), None);
    }

    #[test]
    fn a_second_master_of_a_shard_is_a_late_promotion_only_if_a_message_has_promoted_it() {
        let (m1, m2, r1, r2) = (0, 1, 3, 4);
        let second = |masters: [NodeNumber; 2], why| {
            let role = of_r1(Fact::Role {
                replica_of: None,
                why,
            });
            let events = [(0, role), (0, defect(DefectKind::SecondMaster, &masters))];
            named_after("redis-8.8", Check::Claim, events)
        };
        assert_eq!(
            second([r1, m1], RoleChange::Reported),
            Some("late-promotion")
        );
        let other = Some("empty-master-keeps-shard");
        assert_eq!(second([r2, m2], RoleChange::Reported), other);
        assert_eq!(second([r1, m1], RoleChange::Promoted), other);
        let reset = second([r1, m1], RoleChange::Reset);
        assert_eq!(reset, Some("reset-keeps-shard"));
    }

    #[test]
    fn a_replica_of_a_replica_is_known_only_in_redis() {
        let [master, other] = ["a", "b"].map(|digit| digit.repeat(40).parse().unwrap());
        let stays = |engine, replica_of| {
            let events = [
                of_r1(Fact::Role {
                    replica_of: Some(master),
                    why: RoleChange::Start,
                }),
                of_r1(Fact::PeerRole {
                    node: master,
                    replica_of,
                }),
                failed(Task::Settling),
            ];
            named_after(engine, Check::Exam, events.map(|event| (0, event)))
        };
        assert_eq!(stays("redis-8.8", Some(other)), Some("redis-15472"));
        assert_eq!(stays("redis-8.8", None), None);
        assert_eq!(stays("valkey-9.1", Some(other)), None);
    }

    #[test]
    fn an_endless_loop_is_known_only_with_a_circle_or_right_after_a_sub_replica_has_moved() {
        let behind = |engine, has_circle, last_line: &str| {
            let endless = EndlessLoop {
                node: 0,
                has_circle,
                last_line: last_line.to_owned(),
            };
            behind_loop(&endless, Engine::from_name(engine).unwrap()).map(|known| known.name)
        };
        let moved = "I'm a sub-replica!";
        assert_eq!(behind("redis-8.8", true, ""), Some("endless-shards"));
        assert_eq!(behind("redis-8.8", false, moved), None);
        assert_eq!(behind("valkey-9.1", true, ""), Some("endless-sub-replica"));
        assert_eq!(
            behind("valkey-9.1", false, moved),
            Some("endless-sub-replica")
        );
        assert_eq!(behind("valkey-9.1", false, "later"), None);
    }

    #[test]
    fn an_unknown_node_is_known_only_if_just_the_sender_has_learned_from_a_meet() {
        let after_meet = |engine, learners: &[NodeNumber]| {
            let meet = Event::Operator {
                node: 3,
                command: "CLUSTER MEET 127.0.0.1 7000".into(),
                reply: "OK".into(),
                failed: false,
                optional: false,
            };
            let (node, suspected, failed) = ("a".repeat(40).parse().unwrap(), false, false);
            let fact = Fact::NodeAdded {
                node,
                suspected,
                failed,
            };
            let learned = learners.iter().map(|&node| Event::Node {
                node,
                fact: fact.clone(),
            });
            let events = [meet].into_iter().chain(learned);
            not_recovered(engine, events, |node| node.knows -= 1)
        };
        assert_eq!(after_meet("redis-8.8", &[3]), Some("valkey-1307"));
        assert_eq!(after_meet("valkey-9.1", &[3]), None);
        assert_eq!(after_meet("redis-8.8", &[3, 0]), None);
        assert_eq!(after_meet("redis-8.8", &[]), None);
    }

    /// The bug that we see if these events leave a healthy cluster with this damage in `r1`.
    fn not_recovered(
        engine: &str,
        events: impl IntoIterator<Item = Event>,
        damage: fn(&mut NodeState),
    ) -> Option<&'static str> {
        let mut state = last_state(&calm_run(engine).records).unwrap().clone();
        damage(state.nodes[3].as_mut().unwrap());
        let events = events
            .into_iter()
            .chain([Event::State(Box::new(state)), failed(Task::Recovery)]);
        named_after(engine, Check::Recovery, events.map(|event| (0, event)))
    }

    #[test]
    fn a_chained_replica_explains_a_failed_recovery_only_in_redis() {
        let chained = |engine| not_recovered(engine, [], |node| node.replica_of = Some(node.id));
        assert_eq!(chained("redis-8.8"), Some("redis-15472"));
        assert_eq!(chained("valkey-9.1"), None);
    }

    #[test]
    fn an_old_id_explains_a_replica_out_of_sync_but_no_state_fail() {
        let reset = || {
            [of_r1(Fact::ConfigEpoch {
                epoch: 0,
                why: EpochChange::Reset,
            })]
        };
        let out_of_sync = |node: &mut NodeState| node.in_sync = false;
        assert_eq!(
            not_recovered("redis-8.8", reset(), out_of_sync),
            Some(Known::of(Bug::KeepsMasterWithoutAddress).name)
        );
        assert_eq!(not_recovered("redis-8.8", [], out_of_sync), None);
        assert_eq!(
            not_recovered("redis-8.8", reset(), |node| node.state_ok = false),
            None
        );
    }

    #[test]
    fn a_promotion_with_a_lower_epoch_is_known_only_if_the_master_raised_its_own_meanwhile() {
        let master = "a".repeat(40).parse().unwrap();
        let (epoch, needed) = (9, 2);
        let asks = (
            5,
            Fact::ElectionStarted {
                epoch,
                master,
                needed,
            },
        );
        let raised = |ms| {
            (
                ms,
                Fact::PeerConfigEpoch {
                    node: master,
                    epoch: 10,
                },
            )
        };
        let known = |engine, facts| named(engine, Check::SlotMove, facts);
        let during = || vec![asks.clone(), raised(6)];
        assert_eq!(known("redis-8.8", during()), Some("redis-3770"));
        assert_eq!(known("valkey-9.1", during()), None);
        assert_eq!(known("redis-8.8", vec![raised(4), asks.clone()]), None);
    }

    #[test]
    fn a_forgotten_epoch_is_known_only_if_the_node_ended_as_it_asked_for_votes() {
        let forgot = |last_ms| {
            let asks = Fact::ElectionStarted {
                epoch: 9,
                master: "a".repeat(40).parse().unwrap(),
                needed: 2,
            };
            let other = Fact::MasterLinkLost;
            let facts = vec![(5, asks), (last_ms, other.clone()), (900, other)];
            named("redis-8.8", Check::EpochIsSaved, facts)
        };
        assert_eq!((forgot(5), forgot(6)), (Some("vote-before-save"), None));
    }

    #[test]
    fn a_replica_with_slots_is_known_only_if_its_master_was_a_master_before() {
        let [a, b, c]: [NodeId; 3] = ["a", "b", "c"].map(|it| it.repeat(40).parse().unwrap());
        let role = |node, replica_of| of_r1(Fact::PeerRole { node, replica_of });
        let pong_of_b = |master: Option<NodeId>| {
            let packet = serde_json::json!({
                "kind": "pong", "sender": b, "replica-of": master, "current-epoch": 1, "config-epoch": 1, "offset": 0,
            });
            let packet = serde_json::from_value(packet).unwrap();
            of_r1(Fact::PacketRead { packet })
        };
        let promoted_at = |ms| {
            // The table never shows b as a master.
            let events = [
                (ms, role(a, None)),
                (9, pong_of_b(None)),
                (9, pong_of_b(Some(a))),
                (9, role(c, None)),
                (9, defect(DefectKind::ShardSlots, &[])),
            ];
            named_after("valkey-9.1", Check::Claim, events)
        };
        assert_eq!(promoted_at(1), Some("demoted-keeps-slots"));
        assert_eq!(promoted_at(9), None);
    }

    #[test]
    fn a_newcomer_and_a_stale_cache_are_not_known_without_their_lines() {
        let alone = |check, fact| named("valkey-9.1", check, vec![(0, fact)]);
        assert_eq!(alone(Check::Invitation, Fact::MasterLinkLost), None);
        let crash = Fact::assertion_failed("verifyCachedClusterSlotsResponse");
        assert_eq!(alone(Check::NoCrash, crash), None);
    }

    #[test]
    fn a_crash_during_a_pause_is_known_only_after_a_reset_of_the_same_node() {
        let after_reset_of = |node, check| {
            let line = "Cluster reset (user request from a client)".into();
            let crash = of_r1(Fact::assertion_failed("isPausedActions"));
            let events = [(0, Event::Logged { node, line }), (0, crash)];
            named_after("valkey-9.1", check, events)
        };
        assert_eq!(after_reset_of(3, Check::NoCrash), Some("paused-reset"));
        assert_eq!(after_reset_of(2, Check::NoCrash), None);
        assert_eq!(after_reset_of(3, Check::StateFile), None);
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
        assert_eq!(later(0), Some(Known::of(Bug::QuorumOfOne)));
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
        assert_eq!(
            after(CrashKind::PowerOff),
            Some(Known::of(Bug::ForgetsUnsyncedSlots))
        );
        assert_eq!(after(CrashKind::Kill), None);
    }

    #[test]
    fn forgotten_slots_are_not_known_if_only_a_node_outside_the_cluster_disputes_them() {
        let known = seen("slots-after-power-loss", Invariant::C, |record| {
            if let Event::State(state) = &mut record.event {
                let nodes = state.nodes.iter_mut().flatten();
                for node in nodes.filter(|node| !node.misplaced.is_empty()) {
                    node.knows = 1;
                    node.slots.clear();
                }
            }
        });
        assert_ne!(known, Some(Known::of(Bug::ForgetsUnsyncedSlots)));
    }
}
