//! Tests every kind of fault in every world.
#![allow(clippy::wildcard_enum_match_arm)]

use redrill_node::{Engine, Fact, SlotRange};

use crate::log::trace::{
    Event, FaultTargets, Outcome, PauseKind, Phase, ProcessChange, StateLoad, Trace,
};
use crate::machine::network::Port;
use crate::scenario::samples::{SECOND, after, at, cluster, kill_master, named};
use crate::scenario::{
    ClientSpec, CrashKind, Formation, Latency, NodeChange, Scenario, Selector, StallKind, Step,
    StepAction,
};
use crate::{RunError, WorldKind, run};

pub(super) fn traces(scenario: &Scenario, seed: u64) -> impl Iterator<Item = (WorldKind, Trace)> {
    WorldKind::ALL
        .iter()
        .map(move |&world| match run(scenario, seed, world) {
            Ok(run) => (world, run.trace),
            Err(error) => panic!("{world}: {error}"),
        })
}

fn with_steps(steps: Vec<Step>) -> Scenario {
    Scenario {
        steps,
        ..cluster(3, 1)
    }
}

/// When an event happened, in microseconds since the disturb phase began.
pub(super) fn times(trace: &Trace, mut what: impl FnMut(&Event) -> bool) -> Vec<i64> {
    let began_us = phase_us(trace, Phase::Disturb);
    let records = trace.records.iter().filter(|record| what(&record.event));
    records
        .map(|record| record.at_us as i64 - began_us as i64)
        .collect()
}

fn phase_us(trace: &Trace, phase: Phase) -> u64 {
    let found = trace
        .records
        .iter()
        .find(|record| record.event == Event::Phase { phase });
    found.map(|record| record.at_us).unwrap()
}

fn wins(trace: &Trace) -> Vec<i64> {
    times(trace, |event| {
        matches!(
            event,
            Event::Node {
                fact: Fact::ElectionWon { .. },
                ..
            }
        )
    })
}

fn remarks(trace: &Trace) -> Vec<&str> {
    let remarks = trace
        .records
        .iter()
        .filter_map(|record| match &record.event {
            Event::Remark { text } => Some(text.as_str()),
            _ => None,
        });
    remarks.collect()
}

/// How the event log describes the fault of a step.
fn words(trace: &Trace, wanted: u16) -> String {
    let found = trace.records.iter().find_map(|record| match &record.event {
        Event::FaultBegan { step, targets, .. } if *step == wanted => {
            Some(targets.words.in_drill())
        }
        _ => None,
    });
    found.unwrap_or_else(|| "never began".to_owned())
}

fn missed(trace: &Trace) -> Vec<(u16, String)> {
    let missed = trace
        .records
        .iter()
        .filter_map(|record| match &record.event {
            Event::FaultMissed { step, why, .. } => Some((*step, why.in_drill())),
            _ => None,
        });
    missed.collect()
}

/// The replies to operators' commands: node, reply, and whether it was an error.
fn answers(trace: &Trace) -> Vec<(u16, &str, bool)> {
    let answers = trace
        .records
        .iter()
        .filter_map(|record| match &record.event {
            Event::Operator {
                node,
                reply,
                failed,
                ..
            } => Some((*node, reply.as_str(), *failed)),
            _ => None,
        });
    answers.collect()
}

/// The number of writes that a node acknowledged in a time span, in seconds since the disturb phase
/// began.
fn acknowledgements(trace: &Trace, node: u16, from_s: f64, to_s: f64) -> usize {
    let times = times(trace, |event| match event {
        Event::Operation(operation) => {
            operation.outcome == Outcome::Ok && operation.node == Some(node)
        }
        _ => false,
    });
    let span = from_s * 1e6..to_s * 1e6;
    times
        .into_iter()
        .filter(|&at_us| span.contains(&(at_us as f64)))
        .count()
}

/// The number of acknowledged writes that the audit did not find.
fn lost(trace: &Trace) -> usize {
    let acknowledged = trace
        .records
        .iter()
        .filter_map(|record| match &record.event {
            Event::Operation(operation) if operation.outcome == Outcome::Ok => {
                Some((operation.key, operation.write()?))
            }
            _ => None,
        });
    let found: Vec<(u64, u64)> = trace
        .records
        .iter()
        .filter_map(|record| match record.event {
            Event::Audited { key, found, .. } => Some((key, found?)),
            _ => None,
        })
        .collect();
    let found: std::collections::BTreeSet<_> = found.into_iter().collect();
    acknowledged.filter(|write| !found.contains(write)).count()
}

#[test]
fn a_quiet_drill_serves_everything_and_loses_nothing() {
    for (world, trace) in traces(&cluster(3, 1), 1) {
        assert!(remarks(&trace).is_empty(), "{world}: {:?}", remarks(&trace));
        assert!(wins(&trace).is_empty());
        let failed = times(
            &trace,
            |event| matches!(event, Event::Operation(operation) if operation.outcome != Outcome::Ok),
        );
        assert!(failed.is_empty(), "{world}: {failed:?}");
        let served: Vec<usize> = (0..3)
            .map(|node| acknowledgements(&trace, node, 0.0, 10.0))
            .collect();
        assert!(
            served.iter().all(|&count| (490..=501).contains(&count)),
            "{world}: {served:?}"
        );
        assert_eq!(lost(&trace), 0);
        let phases: Vec<Phase> = trace
            .records
            .iter()
            .filter_map(|record| match record.event {
                Event::Phase { phase } => Some(phase),
                _ => None,
            })
            .collect();
        let all = [
            Phase::Form,
            Phase::Disturb,
            Phase::Heal,
            Phase::Converge,
            Phase::Audit,
            Phase::Done,
        ];
        assert_eq!(phases, all);
    }
}

#[test]
fn records_are_ordered_by_time_and_hashes_are_reproducible() {
    for world in WorldKind::ALL {
        let scenario = kill_master();
        let first = run(&scenario, 3, *world).unwrap();
        let in_order = first.trace.records.is_sorted_by_key(|record| record.at_us);
        assert!(in_order, "{world}");
        let elsewhere = std::thread::scope(|scope| {
            let threads = [3, 4, 3].map(|seed| {
                let scenario = &scenario;
                scope.spawn(move || run(scenario, seed, *world).unwrap())
            });
            threads.map(|thread| thread.join().unwrap())
        });
        assert_eq!(elsewhere[0].trace_hash, first.trace_hash, "{world}");
        assert_eq!(elsewhere[0], elsewhere[2], "{world}");
        assert_ne!(elsewhere[0].trace_hash, elsewhere[1].trace_hash, "{world}");
    }
}

#[test]
fn a_killed_master_is_replaced_and_comes_back_as_a_replica() {
    for (world, trace) in traces(&kill_master(), 1) {
        assert_eq!(words(&trace, 0), "m1 (127.0.0.1:7000) is killed");
        let won = wins(&trace);
        assert_eq!(won.len(), 1, "{world}");
        assert!((4_500_000..7_500_000).contains(&won[0]), "{world}: {won:?}");
        assert_eq!(acknowledgements(&trace, 0, 2.01, 99.0), 0);
        assert!(acknowledgements(&trace, 3, 8.0, 14.0) > 250);
        let restored = StateLoad::Whole {
            current_epoch: 6,
            last_vote_epoch: 0,
        };
        let loaded = times(&trace, |event| {
            *event
                == Event::StateLoaded {
                    node: 0,
                    outcome: restored,
                }
        });
        assert_eq!(loaded.len(), 2, "{world}");
        assert_eq!(loaded[1] / 1_000_000, 12);
        assert!(remarks(&trace).is_empty(), "{world}: {:?}", remarks(&trace));
        assert_eq!(lost(&trace), 0, "{world}");
    }
}

#[test]
fn a_run_ends_although_a_node_crashes_before_it_answers_an_operator() {
    let stall = StepAction::Stall {
        target: named("m1"),
        how: StallKind::DebugSleep,
    };
    let crash = StepAction::Crash {
        target: named("m1"),
        how: CrashKind::Kill,
        restart_after_us: Some(SECOND),
        change: NodeChange::default(),
    };
    let steps = vec![
        at(SECOND, Some(20 * SECOND), stall),
        at(SECOND, None, crash),
    ];
    for (world, trace) in traces(&with_steps(steps), 1) {
        let last = trace.records.last().map(|record| &record.event);
        assert!(
            last.is_some_and(|event| event.begins(Phase::Done)),
            "{world}"
        );
    }
}

#[test]
fn debug_sleep_stalls_and_is_timed_by_the_server() {
    let stall = StepAction::Stall {
        target: named("m1"),
        how: StallKind::DebugSleep,
    };
    let scenario = with_steps(vec![at(SECOND, Some(SECOND), stall)]);
    for (world, trace) in traces(&scenario, 1) {
        assert_eq!(
            words(&trace, 0),
            "m1 (127.0.0.1:7000) stalls: DEBUG SLEEP 1"
        );
        let stalled = times(&trace, |event| {
            let change = ProcessChange::Stalled(PauseKind::DebugSleep);
            *event == Event::Process { node: 0, change }
        });
        let resumed = times(&trace, |event| {
            *event
                == Event::Process {
                    node: 0,
                    change: ProcessChange::Resumed,
                }
        });
        assert_eq!(stalled.len(), 1, "{world}");
        assert!(
            (1_000_000..1_010_000).contains(&stalled[0]),
            "{world}: {stalled:?}"
        );
        assert!(
            (1_000_000..1_003_000).contains(&(resumed[0] - stalled[0])),
            "{world}"
        );
        assert_eq!(acknowledgements(&trace, 0, 1.02, 2.0), 0, "{world}");
        assert!(acknowledgements(&trace, 0, 2.0, 9.0) > 300, "{world}");
        assert!(wins(&trace).is_empty());
        let ended = times(&trace, |event| *event == Event::FaultEnded { step: 0 });
        assert!(
            (2_000_000..2_020_000).contains(&ended[0]),
            "{world}: {ended:?}"
        );
    }
}

#[test]
fn a_master_stopped_for_three_node_timeouts_is_replaced() {
    let stall = StepAction::Stall {
        target: named("m1"),
        how: StallKind::Sigstop,
    };
    let scenario = Scenario {
        duration_us: 12 * SECOND,
        ..with_steps(vec![at(2 * SECOND, Some(6 * SECOND), stall)])
    };
    for (world, trace) in traces(&scenario, 2) {
        assert_eq!(words(&trace, 0), "m1 (127.0.0.1:7000) stalls: SIGSTOP");
        assert_eq!(wins(&trace).len(), 1, "{world}");
        assert_eq!(acknowledgements(&trace, 0, 2.0, 8.0), 0, "{world}");
        let demoted = times(&trace, |event| {
            matches!(
                event,
                Event::Node {
                    node: 0,
                    fact: Fact::Role {
                        replica_of: Some(_),
                        ..
                    }
                }
            )
        });
        assert!(
            (8_000_000..8_500_000).contains(&demoted[0]),
            "{world}: {demoted:?}"
        );
    }
}

#[test]
fn a_minority_stops_acknowledging_and_the_cut_heals() {
    let mut scenario = with_steps(vec![at(
        2 * SECOND,
        Some(8 * SECOND),
        StepAction::Partition {
            groups: vec![vec![named("m1"), named("inside")], vec![Selector::Rest]],
            port: None,
        },
    )]);
    scenario.duration_us = 12 * SECOND;
    scenario.workload.clients.push(ClientSpec {
        name: "inside".to_owned(),
        hedge_us: None,
        sticky: true,
        ..scenario.workload.clients[0].clone()
    });
    for (world, trace) in traces(&scenario, 1) {
        assert_eq!(wins(&trace).len(), 1, "{world}");
        assert!(
            acknowledgements(&trace, 0, 2.1, 3.9) > 50,
            "{world}: the minority goes on"
        );
        assert_eq!(
            acknowledgements(&trace, 0, 6.0, 10.0),
            0,
            "{world}: then it stops"
        );
        assert!(lost(&trace) > 0, "{world}: what it acknowledged is lost");
        assert!(remarks(&trace).is_empty(), "{world}: {:?}", remarks(&trace));
        let cut = trace.records.iter().find_map(|record| match &record.event {
            Event::FaultBegan { targets, .. } => Some(targets),
            _ => None,
        });
        let FaultTargets {
            cut,
            nodes,
            clients,
            ..
        } = &**cut.unwrap();
        // Two hosts are on one side, five nodes and three clients on the other.
        assert_eq!(
            (cut.len(), nodes.len(), clients.len()),
            (2 * 2 * 8, 6, 4),
            "{world}"
        );
        assert!(cut.contains(&(0, 1)) && cut.contains(&(1, 9)) && !cut.contains(&(0, 9)));
    }
}

#[test]
fn an_isolated_replica_misses_the_stream_and_catches_up() {
    let cut = StepAction::Isolate {
        targets: vec![named("r2")],
        port: None,
    };
    let scenario = with_steps(vec![at(2 * SECOND, Some(3 * SECOND), cut)]);
    for (world, trace) in traces(&scenario, 1) {
        assert!(wins(&trace).is_empty(), "{world}");
        assert!(remarks(&trace).is_empty(), "{world}: {:?}", remarks(&trace));
        assert_eq!(lost(&trace), 0);
        let streams = times(&trace, |event| {
            matches!(
                event,
                Event::Node {
                    node: 4,
                    fact: Fact::Stream { .. }
                }
            )
        });
        let inside = streams
            .iter()
            .filter(|at_us| (2_010_000..5_000_000).contains(*at_us));
        assert_eq!(inside.count(), 0, "{world}");
    }
}

#[test]
fn a_one_way_block_breaks_connections_in_both_directions() {
    let block = StepAction::Block {
        from: named("m1"),
        to: Selector::Clients,
        port: None,
    };
    let scenario = with_steps(vec![at(2 * SECOND, Some(3 * SECOND), block)]);
    for (world, trace) in traces(&scenario, 1) {
        assert_eq!(words(&trace, 0), "nothing passes from m1 to the clients");
        assert_eq!(acknowledgements(&trace, 0, 2.01, 5.0), 0, "{world}");
        assert!(acknowledgements(&trace, 0, 6.0, 10.0) > 150, "{world}");
        let wrote = times(&trace, |event| {
            matches!(
                event,
                Event::Node {
                    node: 0,
                    fact: Fact::Wrote { .. }
                }
            )
        });
        let inside = wrote
            .iter()
            .filter(|at_us| (2_010_000..5_000_000).contains(*at_us))
            .count();
        assert!(inside > 0, "{world}: requests still pass");
    }
}

#[test]
fn a_loss_of_power_is_silent_and_the_node_comes_back_with_what_was_synced() {
    let crash = StepAction::Crash {
        target: named("m1"),
        how: CrashKind::PowerOff,
        restart_after_us: Some(8 * SECOND),
        change: NodeChange::default(),
    };
    let scenario = Scenario {
        duration_us: 12 * SECOND,
        ..with_steps(vec![at(2 * SECOND, None, crash)])
    };
    for (world, trace) in traces(&scenario, 1) {
        assert_eq!(words(&trace, 0), "m1 (127.0.0.1:7000) loses power");
        assert_eq!(wins(&trace).len(), 1, "{world}");
        let lost_links = times(&trace, |event| {
            matches!(
                event,
                Event::Node {
                    fact: Fact::MasterLinkLost,
                    ..
                }
            )
        });
        assert!(
            lost_links.iter().all(|at_us| *at_us > 4_000_000),
            "{world}: nobody is told at once: {lost_links:?}"
        );
        assert!(remarks(&trace).is_empty(), "{world}: {:?}", remarks(&trace));
    }
}

#[test]
fn a_shutdown_and_a_restart_by_steps() {
    let crash = StepAction::Crash {
        target: named("r1"),
        how: CrashKind::Shutdown,
        restart_after_us: None,
        change: NodeChange::default(),
    };
    let restart = StepAction::Restart {
        target: named("r1"),
        change: NodeChange::default(),
    };
    let scenario = with_steps(vec![
        at(2 * SECOND, None, crash),
        at(4 * SECOND, None, restart),
    ]);
    for (world, trace) in traces(&scenario, 1) {
        assert_eq!(words(&trace, 0), "r1 (127.0.0.1:7003) shuts down");
        assert_eq!(words(&trace, 1), "r1 (127.0.0.1:7003) starts again");
        let started = times(&trace, |event| {
            *event
                == Event::Process {
                    node: 3,
                    change: ProcessChange::Started,
                }
        });
        assert_eq!(started.len(), 2, "{world}");
        assert_eq!(started[1], 4_000_000);
        assert!(remarks(&trace).is_empty(), "{world}: {:?}", remarks(&trace));
    }
}

#[test]
fn a_node_left_down_is_started_when_the_drill_heals() {
    let crash = StepAction::Crash {
        target: Selector::ReplicaOf(Box::new(named("m2"))),
        how: CrashKind::Kill,
        restart_after_us: None,
        change: NodeChange::default(),
    };
    let scenario = with_steps(vec![at(2 * SECOND, None, crash)]);
    for (world, trace) in traces(&scenario, 1) {
        assert_eq!(words(&trace, 0), "r2 (127.0.0.1:7004) is killed");
        let started = times(&trace, |event| {
            *event
                == Event::Process {
                    node: 4,
                    change: ProcessChange::Started,
                }
        });
        assert_eq!(started.last().copied(), Some(10_000_000), "{world}");
        assert!(remarks(&trace).is_empty(), "{world}: {:?}", remarks(&trace));
    }
}

#[test]
fn a_blocked_client_port_leaves_the_cluster_healthy() {
    let block = StepAction::Block {
        from: Selector::Clients,
        to: named("m1"),
        port: Some(Port::Client),
    };
    let scenario = with_steps(vec![at(2 * SECOND, Some(3 * SECOND), block)]);
    for (world, trace) in traces(&scenario, 1) {
        let words = words(&trace, 0);
        assert_eq!(words, "the clients cannot connect to m1 (client port only)");
        assert_eq!(acknowledgements(&trace, 0, 2.01, 5.0), 0, "{world}");
        assert!(wins(&trace).is_empty(), "{world}");
    }
}

#[test]
fn a_master_without_its_bus_port_is_replaced() {
    let cut = StepAction::Isolate {
        targets: vec![named("m1")],
        port: Some(Port::Bus),
    };
    let scenario = with_steps(vec![at(2 * SECOND, Some(8 * SECOND), cut)]);
    for (world, trace) in traces(&scenario, 1) {
        assert_eq!(wins(&trace).len(), 1, "{world}");
    }
}

#[test]
fn degraded_links_slow_operations_down() {
    let degrade = StepAction::Degrade {
        from: Selector::Clients,
        to: Selector::All,
        both_ways: true,
        loss: 0.0,
        delay_us: 20_000,
        port: None,
    };
    let scenario = with_steps(vec![at(2 * SECOND, Some(3 * SECOND), degrade)]);
    for (world, trace) in traces(&scenario, 1) {
        let latencies: Vec<(u64, u64)> = trace
            .records
            .iter()
            .filter_map(|record| match &record.event {
                Event::Operation(operation) => {
                    Some((operation.issued_us, record.at_us - operation.issued_us))
                }
                _ => None,
            })
            .collect();
        let began_us = phase_us(&trace, Phase::Disturb);
        let slow = latencies
            .iter()
            .filter(|(issued_us, _)| (2_100_000..4_900_000).contains(&(issued_us - began_us)));
        let fastest_us = slow.map(|latency| latency.1).min().unwrap();
        assert!(
            (40_000..45_000).contains(&fastest_us),
            "{world}: {fastest_us}"
        );
        let usual = latencies
            .iter()
            .filter(|(issued_us, _)| issued_us - began_us < 1_900_000);
        assert!(
            usual.map(|latency| latency.1).max().unwrap() < 10_000,
            "{world}"
        );
    }
}

#[test]
fn a_clock_jumps_and_jumps_back() {
    let jump = StepAction::Clock {
        target: named("r1"),
        jump_ms: -70_000,
    };
    let nodes = |on| StepAction::Run {
        command: "CLUSTER NODES".to_owned(),
        on: named(on),
    };
    let scenario = with_steps(vec![
        at(2 * SECOND, Some(3 * SECOND), jump),
        at(4_500_000, None, nodes("r1")),
        at(4_500_000, None, nodes("r2")),
        at(9 * SECOND, None, nodes("r1")),
        at(9 * SECOND, None, nodes("r2")),
    ]);
    for (world, trace) in traces(&scenario, 1) {
        assert_eq!(
            words(&trace, 0),
            "the wall clock of r1 (127.0.0.1:7003) jumps by -70000 ms"
        );
        let ended = times(&trace, |event| *event == Event::FaultEnded { step: 0 });
        assert_eq!(ended, [5_000_000], "{world}");
        // The earliest of the times at which each node last received a pong, by its own clock.
        let heard_ms: Vec<i64> = answers(&trace)
            .iter()
            .map(|answer| {
                let pongs = answer
                    .1
                    .lines()
                    .filter_map(|line| line.split(' ').nth(5)?.parse().ok());
                pongs.filter(|&pong_ms| pong_ms > 0).min().unwrap()
            })
            .collect();
        let apart_ms: Vec<i64> = heard_ms.chunks(2).map(|pair| pair[1] - pair[0]).collect();
        assert!(apart_ms[1].abs() < 2_000, "{world}: {apart_ms:?}");
        assert!(
            (68_000..72_000).contains(&apart_ms[0]),
            "{world}: {apart_ms:?}"
        );
    }
}

#[test]
fn a_slow_disk_delays_the_vote() {
    let slow = StepAction::SlowDisk {
        target: Selector::Masters,
        fsync: Latency::Constant {
            value_us: 300_000.0,
        },
    };
    let mut scenario = kill_master();
    scenario.steps.insert(0, at(SECOND, None, slow));
    let reaction_us = |trace: &Trace| {
        let sent = times(trace, |event| {
            matches!(
                event,
                Event::Node {
                    fact: Fact::ElectionStarted { .. },
                    ..
                }
            )
        });
        wins(trace)[0] - sent[0]
    };
    let fast: Vec<_> = traces(&kill_master(), 1).collect();
    for ((world, slow), (_, fast)) in traces(&scenario, 1).zip(fast) {
        assert!(
            reaction_us(&fast) < 20_000,
            "{world}: {}",
            reaction_us(&fast)
        );
        assert!(
            reaction_us(&slow) > 300_000,
            "{world}: {}",
            reaction_us(&slow)
        );
    }
}

#[test]
fn an_operator_fails_over_by_hand_and_the_answer_is_recorded() {
    let failover = StepAction::Run {
        command: "CLUSTER FAILOVER".to_owned(),
        on: named("r2"),
    };
    let bad = StepAction::Run {
        command: "CLUSTER FORGET {id:m1}".to_owned(),
        on: named("m1"),
    };
    let scenario = with_steps(vec![at(2 * SECOND, None, failover), at(SECOND, None, bad)]);
    for (world, trace) in traces(&scenario, 1) {
        assert_eq!(words(&trace, 0), "r2 (127.0.0.1:7004): CLUSTER FAILOVER");
        let answers = answers(&trace);
        assert_eq!(answers[1], (4, "OK", false), "{world}");
        assert_eq!((answers[0].0, answers[0].2), (0, true), "{world}");
        assert!(
            answers[0].1.starts_with("(error) ERR I tried hard"),
            "{world}: {answers:?}"
        );
        assert_eq!(wins(&trace).len(), 1, "{world}");
        assert_eq!(lost(&trace), 0, "{world}");
    }
}

#[test]
fn an_operator_moves_slots_with_their_keys_and_nothing_else() {
    let moves = |from: &str, to: &str| StepAction::MoveSlots {
        slots: vec![SlotRange { first: 0, last: 9 }],
        from: named(from),
        to: named(to),
    };
    let scenario = with_steps(vec![
        at(2 * SECOND, None, moves("m1", "m2")),
        // m1 does not own these slots any more.
        at(4 * SECOND, None, moves("m1", "m3")),
    ]);
    for (world, trace) in traces(&scenario, 1) {
        assert_eq!(words(&trace, 0), "slots 0-9 move from m1 to m2");
        assert_eq!(remarks(&trace), ["10 slots were moved"], "{world}");
        let missed = trace.records.iter().find_map(|record| match &record.event {
            Event::FaultMissed { step: 1, why, .. } => Some(why.in_drill()),
            _ => None,
        });
        let why = missed.unwrap_or_default();
        assert!(
            why.starts_with("no slot was moved: `CLUSTER SETSLOT 0 MIGRATING "),
            "{why}"
        );
        assert!(why.ends_with("I'm not the owner of hash slot 0"), "{why}");
        assert_eq!((wins(&trace).len(), lost(&trace)), (0, 0), "{world}");
    }
}

#[test]
fn load_changes_and_comes_back() {
    let calm = StepAction::Load { factor: 0.0 };
    let scenario = with_steps(vec![at(2 * SECOND, Some(2 * SECOND), calm)]);
    for (world, trace) in traces(&scenario, 1) {
        assert_eq!(acknowledgements(&trace, 1, 2.05, 4.0), 0, "{world}");
        let after = acknowledgements(&trace, 1, 4.0, 6.0);
        assert!((98..=102).contains(&after), "{world}: {after}");
    }
}

#[test]
fn a_step_follows_a_log_line_and_one_that_never_comes_is_missed() {
    let mut scenario = kill_master();
    let kill = StepAction::Stall {
        target: named("r2"),
        how: StallKind::Sigstop,
    };
    scenario
        .steps
        .push(after("start of election delayed", kill));
    let never = StepAction::Load { factor: 2.0 };
    scenario.steps.push(after("the sky falls", never));
    for (world, trace) in traces(&scenario, 1) {
        let scheduled = times(&trace, |event| {
            matches!(
                event,
                Event::Node {
                    fact: Fact::ElectionScheduled { .. },
                    ..
                }
            )
        });
        let began = times(&trace, |event| {
            matches!(event, Event::FaultBegan { step: 1, .. })
        });
        assert!((0..=1_000).contains(&(began[0] - scheduled[0])), "{world}");
        let why = "no log line contained \"the sky falls\" often enough";
        assert_eq!(missed(&trace), [(2, why.to_owned())], "{world}");
    }
}

#[test]
fn a_step_without_targets_is_missed_and_one_without_effect_is_recorded_as_such() {
    let crash = |target| StepAction::Crash {
        target,
        how: CrashKind::Kill,
        restart_after_us: None,
        change: NodeChange::default(),
    };
    let scenario = with_steps(vec![
        at(
            SECOND,
            None,
            crash(Selector::ReplicaOf(Box::new(named("r1")))),
        ),
        at(2 * SECOND, None, crash(named("r1"))),
        at(3 * SECOND, None, crash(named("r1"))),
        at(20 * SECOND, None, crash(named("m1"))),
    ]);
    for (world, trace) in traces(&scenario, 1) {
        let expected = [
            (0, "nothing matches the replicas of r1".to_owned()),
            (3, "it was due after the end of the drill".to_owned()),
        ];
        assert_eq!(missed(&trace), expected, "{world}");
        assert_eq!(words(&trace, 2), "nobody is killed");
    }
}

#[test]
fn a_cluster_can_be_created_with_cluster_meet() {
    let mut scenario = cluster(3, 1);
    scenario.cluster.formation = Formation::Meet;
    for (world, trace) in traces(&scenario, 1) {
        let served = acknowledgements(&trace, 0, 0.0, 10.0);
        assert!(served > 490, "{world}: {served}");
        assert!(remarks(&trace).is_empty(), "{world}: {:?}", remarks(&trace));
    }
}

#[test]
fn a_cluster_that_cannot_form_reports_the_reason() {
    let mut scenario = cluster(3, 1);
    scenario.cluster.nodes[1].slots[0].last -= 1;
    for world in WorldKind::ALL {
        match run(&scenario, 1, *world) {
            Err(RunError::NotFormed { pending, .. }) => {
                assert!(
                    pending.starts_with("the cluster state of "),
                    "{world}: {pending}"
                );
            }
            other => panic!("{world}: {other:?}"),
        }
    }
}

#[test]
fn a_host_that_restarts_quickly_resets_its_old_connections() {
    let crash = StepAction::Crash {
        target: named("m1"),
        how: CrashKind::PowerOff,
        restart_after_us: Some(SECOND),
        change: NodeChange::default(),
    };
    for seed in 1..6 {
        for (world, trace) in traces(&with_steps(vec![at(2 * SECOND, None, crash.clone())]), seed) {
            let dropped = times(&trace, |event| {
                matches!(
                    event,
                    Event::Node {
                        node: 3,
                        fact: Fact::MasterLinkLost,
                        ..
                    }
                )
            });
            assert!(wins(&trace).is_empty());
            assert!(
                dropped.len() == 1 && dropped[0] < 6_000_000,
                "{world} {seed}: {dropped:?}"
            );
        }
    }
}

#[test]
fn every_engine_reads_its_own_append_only_file() {
    for engine in Engine::ALL {
        let crash = StepAction::Crash {
            target: named("m1"),
            how: CrashKind::Kill,
            restart_after_us: Some(SECOND),
            change: NodeChange::default(),
        };
        let mut scenario = cluster(3, 1);
        (scenario.engine, scenario.config.engine) = (*engine, *engine);
        scenario.config.appendonly = true;
        scenario.steps = vec![at(SECOND, None, crash)];
        scenario.duration_us = 4 * SECOND;
        let run = run(&scenario, 0, WorldKind::Event).expect("a run to its end");
        let fatal = run
            .trace
            .records
            .iter()
            .find_map(|record| match &record.event {
                Event::Node {
                    fact: Fact::Fatal { error },
                    ..
                } => Some(error),
                _ => None,
            });
        assert_eq!(fatal, None, "{engine:?}");
    }
}
