use redrill_node::{
    Bug, EpochChange, Fact, FailoverKind, NodeId, RoleChange, SlotChange, SlotRange,
};
use redrill_sim::WorldKind;
use redrill_sim::checkers::{Check, Invariant, check};
use redrill_sim::exam::{Examined, Task};
use redrill_sim::log::defect::DefectKind;
use redrill_sim::scenario::CrashKind;
use redrill_sim::state::NodeState;
use redrill_sim::trace::{Event, NodeNumber, PauseKind, ProcessChange, Record};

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

fn became(replica_of: Option<NodeId>, why: RoleChange) -> Event {
    of_r1(Fact::Role { replica_of, why })
}

fn logged(node: NodeNumber, line: &str) -> Event {
    let line = line.into();
    Event::Logged { node, line }
}

fn defect(kind: DefectKind, masters: &[NodeNumber]) -> Event {
    let defect = serde_json::json!({ "node": 3, "kind": kind, "words": "", "masters": masters });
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
        check,
        at_us: trace.records.last().unwrap().at_us,
        nodes: vec![3],
        words: String::new(),
        evidence: vec![trace.records.len() - 1],
    };
    let names: Vec<_> = shown_by(&violation, &trace)
        .map(|known| known.name)
        .collect();
    assert!(names.len() <= 1, "{names:?}");
    names.first().copied()
}

#[test]
fn a_slot_that_moves_back_is_known_only_if_a_replica_has_just_got_it() {
    let back = |engine, slot, at_ms| {
        let owned = |slot, why| Fact::SlotsOwned {
            owner: None,
            epoch: 0,
            slots: vec![SlotRange {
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
fn a_second_master_of_a_shard_is_known_only_by_the_way_in_which_it_became_one() {
    let (m1, m2, r1, r2) = (0, 1, 3, 4);
    let ids: Vec<NodeId> = calm_run("redis-8.8")
        .header
        .nodes
        .iter()
        .map(|node| node.id)
        .collect();
    let owns = |owner: NodeNumber, slot, why| {
        let slots = SlotRange {
            first: slot,
            last: slot,
        };
        of_r1(Fact::SlotsOwned {
            owner: Some(ids[usize::from(owner)]),
            epoch: 0,
            slots: vec![slots].into(),
            why,
        })
    };
    let second = |masters: [NodeNumber; 2], events: &[Event]| {
        let events = events.iter().cloned();
        let events = events.chain([defect(DefectKind::SecondMaster, &masters)]);
        named_after("redis-8.8", Check::Claim, events.map(|event| (0, event)))
    };
    let after = |why| second([r1, m1], &[became(None, why)]);
    assert_eq!(after(RoleChange::Reported), Some("late-promotion"));
    assert_eq!(after(RoleChange::Reset), Some("reset-keeps-shard"));
    assert_eq!(after(RoleChange::Promoted), Some("late-demotion"));
    assert_eq!(after(RoleChange::Start), None);
    assert_eq!(
        second([r2, m2], &[became(None, RoleChange::Reported)]),
        None
    );

    let replaced = |got_second_by, last: &[Event]| {
        let first = [
            owns(r1, 1, SlotChange::Restored),
            owns(r1, 2, got_second_by),
            owns(m1, 1, SlotChange::Claimed),
        ];
        second([r1, m1], &[&first, last].concat())
    };
    let emptied_by = |taker| replaced(SlotChange::Restored, &[owns(taker, 2, SlotChange::Claimed)]);
    assert_eq!(emptied_by(m2), Some("empty-master-keeps-shard"));
    assert_eq!(emptied_by(m1), None);
    assert_eq!(replaced(SlotChange::Restored, &[]), None);
    assert_eq!(
        replaced(SlotChange::SetSlot, &[]),
        Some("returning-importer")
    );
}

#[test]
fn an_exit_during_a_load_is_known_only_if_the_same_process_has_lost_its_main_channel() {
    let exit = |between: &[Event]| {
        let aborts = logged(3, "Dual channel replication: Aborting dual channel sync");
        let last = [
            logged(
                3,
                "Short read or OOM loading DB. Unrecoverable error, aborting now.",
            ),
            of_r1(Fact::exited_in("rdbLoadRio")),
        ];
        let events = [&[aborts], between, &last].concat().into_iter();
        named_after("valkey-9.1", Check::NoCrash, events.map(|event| (0, event)))
    };
    let (node, change) = (3, ProcessChange::Started);
    assert_eq!(exit(&[]), Some("dual-channel-exit"));
    assert_eq!(exit(&[Event::Process { node, change }]), None);
}

#[test]
fn a_replica_out_of_sync_is_known_only_if_its_own_master_cannot_save_for_two_channels() {
    let m1 = calm_run("valkey-9.1").header.nodes[0].id;
    let after = |node, target: &str| {
        let events = [
            became(Some(m1), RoleChange::Start),
            logged(
                node,
                &format!("Starting BGSAVE for SYNC with target: {target}"),
            ),
            logged(node, "Can't store key 'a' (db 0) in RDB version 11"),
        ];
        not_recovered("valkey-9.1", events, |node| node.in_sync = false)
    };
    let dual = "replicas sockets using: dual-channel";
    assert_eq!(after(0, dual), Some("dual-channel-field-expiry"));
    assert_eq!(after(1, dual), None);
    assert_eq!(after(0, "replicas sockets using: normal sync"), None);
}

#[test]
fn other_data_are_known_only_if_the_master_was_promoted_between_its_load_and_the_end_of_its_sync() {
    let (m1, m2, r1) = (0, 1, 3);
    let master = calm_run("valkey-9.1").header.nodes[0].id;
    let after = |check: Check, events: &[Event]| {
        let events = [&[became(Some(master), RoleChange::Start)], events].concat();
        named_after("valkey-9.1", check, (0..).zip(events))
    };
    let loads = |node| logged(node, "PRIMARY <-> REPLICA sync: Finished with success");
    let aborts = |node| logged(node, "Dual channel replication: Aborting dual channel sync");
    let promoted = |node| logged(node, "Setting secondary replication ID to 14f8");
    let synced = |node| {
        let fact = Fact::FullResyncDone {
            id: serde_json::from_value("a".repeat(40).into()).unwrap(),
            offset: 0,
            keys: 0,
        };
        Event::Node { node, fact }
    };
    for check in [Check::Lineage, Check::SameKeys] {
        let events = [loads(m1), aborts(m1), promoted(m1)];
        assert_eq!(after(check, &events), Some("dual-channel-keeps-id"));
    }
    for events in [
        vec![loads(m2), aborts(m2), promoted(m2)],
        vec![loads(m1), promoted(m1)],
        vec![loads(m1), synced(m1), aborts(m1), promoted(m1)],
        vec![loads(m1), aborts(m1), promoted(m1), synced(r1)],
    ] {
        assert_eq!(after(Check::Lineage, &events), None, "{events:?}");
    }
}

#[test]
fn a_replica_of_a_replica_is_known_only_in_redis_and_if_that_was_its_master_before() {
    let [master, other] = ["a", "b"].map(|digit| digit.repeat(40).parse().unwrap());
    let follows = || became(Some(master), RoleChange::Operator);
    let demoted = || {
        of_r1(Fact::PeerRole {
            node: master,
            replica_of: Some(other),
        })
    };
    let chained = |engine, events: [Event; 2]| {
        not_recovered(engine, events, |node| node.replica_of = Some(node.id))
    };
    assert_eq!(
        chained("redis-8.8", [follows(), demoted()]),
        Some("redis-15472")
    );
    assert_eq!(chained("redis-8.8", [demoted(), follows()]), None);
    assert_eq!(chained("valkey-9.1", [follows(), demoted()]), None);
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
fn an_old_id_explains_only_a_replica_that_waits_for_it() {
    let out_of_sync_after_reset_of = |node| {
        let fact = Fact::ConfigEpoch {
            epoch: 0,
            why: EpochChange::Reset,
        };
        not_recovered("redis-8.8", [Event::Node { node, fact }], |node| {
            node.in_sync = false
        })
    };
    assert_eq!(out_of_sync_after_reset_of(0), Some("valkey-1191"));
    assert_eq!(out_of_sync_after_reset_of(1), None);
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
fn a_forgotten_vote_is_known_only_if_the_node_ended_while_it_waited_for_its_disk() {
    let forgot = |changes: &[ProcessChange]| {
        let id: NodeId = "a".repeat(40).parse().unwrap();
        let (to, master, epoch) = (id, Box::new(id), 7);
        let votes = (0, of_r1(Fact::VoteGranted { to, master, epoch }));
        let ends = [
            ProcessChange::Crashed(CrashKind::PowerOff),
            ProcessChange::Started,
        ];
        let changes = changes.iter().chain(&ends);
        let later = changes.map(|&change| (300, Event::Process { node: 3, change }));
        named_after(
            "valkey-9.1",
            Check::VoteIsSaved,
            [votes].into_iter().chain(later),
        )
    };
    let waits = ProcessChange::Stalled(PauseKind::Disk);
    assert_eq!(forgot(&[waits]), Some("vote-before-save"));
    assert_eq!(forgot(&[waits, ProcessChange::Resumed]), None);
    assert_eq!(forgot(&[]), None);
}

#[test]
fn a_loss_in_a_failover_back_is_known_only_if_the_master_has_not_paused() {
    let master = calm_run("redis-7.0").header.nodes[0].id;
    let lost = |line: &str| {
        let wins = Fact::ElectionWon {
            epoch: 9,
            votes: 2,
            needed: 2,
            master,
            how: FailoverKind::Manual,
            offset: 0,
        };
        let events = [
            became(Some(master), RoleChange::SlotsTaken),
            logged(0, line),
            of_r1(wins),
        ];
        named_after(
            "redis-7.0",
            Check::LossCause,
            events.map(|event| (0, event)),
        )
    };
    assert_eq!(lost(""), Some("pause-after-promotion"));
    assert_eq!(lost("Manual failover requested by replica a."), None);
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
        let events = [
            logged(node, "Cluster reset (user request from a client)"),
            logged(
                3,
                "==> a.c:1 '!isPausedActions(PAUSE_ACTION_REPLICA)' is not true",
            ),
            of_r1(Fact::assertion_failed("")),
        ];
        named_after("valkey-9.1", check, events.map(|event| (0, event)))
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

#[test]
fn other_data_after_an_import_are_known_only_if_the_databases_differ() {
    let import = logged(
        3,
        "New slot import job created: {name: 5d, operation: import}",
    );
    let differ = |replica| Event::DatabasesDiffer { replica };
    let after =
        |events: &[Event]| named_after("valkey-9.1", Check::SameKeys, (0..).zip(events.to_vec()));
    assert_eq!(
        after(&[import.clone(), differ(3)]),
        Some("import-changes-database")
    );
    assert_eq!(after(&[import, differ(4)]), None);
    assert_eq!(after(&[differ(3)]), None);
}

#[test]
fn a_move_to_the_same_epoch_is_known_only_if_an_old_message_came_after_a_higher_claim() {
    let [owner, demoted] = ["a", "b"].map(|digit| digit.repeat(40));
    let read = |sender: &str, epoch: u64, key: &str, value| {
        let packet = serde_json::json!({
            "kind": "pong", "sender": sender, "current-epoch": epoch, "config-epoch": epoch, "offset": 0, key: value
        });
        Fact::PacketRead {
            packet: serde_json::from_value(packet).unwrap(),
        }
    };
    let claim = |epoch| {
        read(
            &owner,
            epoch,
            "claim",
            serde_json::json!({ "owner": owner, "epoch": epoch, "slots": [] }),
        )
    };
    let old = || read(&demoted, 10, "replica-of", owner.as_str().into());
    let after = |first, second| {
        let moved = Fact::SlotsOwned {
            owner: owner.parse().ok(),
            epoch: 10,
            slots: Vec::new().into(),
            why: SlotChange::Claimed,
        };
        named(
            "redis-8.8",
            Check::SlotMove,
            vec![(0, first), (0, second), (0, moved)],
        )
    };
    assert_eq!(after(claim(11), old()), Some("valkey-2811"));
    assert_eq!(after(claim(10), old()), None);
    assert_eq!(after(old(), claim(11)), None);
}
