//! Measures hand-written runs, and variants of them.

use redrill_node::{Fact, FailoverKind};
use redrill_sim::checkers;
use redrill_sim::scenario::StallKind;
use redrill_sim::trace::{
    Event, FaultKind, FaultTargets, Operation, Outcome, PauseKind, ProcessChange, Record, Trace,
};
use redrill_sim::weather::WeatherKind;

use super::*;
use crate::sample;

fn measured(trace: &Trace) -> Measures {
    Measures::of(trace, &checkers::check(trace))
}

/// The phases of a failover in one line.
fn phases(failover: &Failover) -> String {
    let ms = |value: Option<f64>| value.map_or_else(|| "-".to_owned(), |ms| format!("{ms:.0}"));
    format!(
        "{} by {} ({:?}{}): fault at {}, pfail {}, fail {}, asked {}, vote {}, won {:.0}, ok {}, gap {}",
        failover.node,
        failover.promoted,
        failover.how,
        if failover.is_false { ", false" } else { "" },
        ms(failover.fault_at_ms),
        ms(failover.first_pfail_ms),
        ms(failover.fail_ms),
        ms(failover.election_start_ms),
        ms(failover.first_vote_ms),
        failover.won_ms,
        ms(failover.state_ok_ms),
        ms(failover.write_gap_ms),
    )
}

#[test]
fn the_failover_of_a_killed_master_is_measured_from_the_kill() {
    let measures = measured(&sample::kill_master());
    let [failover] = &measures.failovers[..] else {
        panic!("{measures:#?}")
    };
    insta::assert_snapshot!(phases(failover));
    assert_eq!(measures.false_failovers, 0);
    assert_eq!(measures.steps.len(), 1);
    assert_eq!(measures.steps[0].failovers, 1);
}

#[test]
fn the_failover_of_an_isolated_master_is_measured_from_the_partition() {
    let measures = measured(&sample::partition_and_stall());
    let [failover] = &measures.failovers[..] else {
        panic!("{measures:#?}")
    };
    insta::assert_snapshot!(phases(failover));
    assert_eq!(failover.step, Some(0));
    let per_step: Vec<u64> = measures.steps.iter().map(|step| step.failovers).collect();
    assert_eq!(per_step, [1, 0]);
}

#[test]
fn a_manual_failover_has_its_own_write_gap() {
    let mut trace = sample::kill_master();
    let m2 = (trace.header.nodes.iter()).position(|node| &*node.name == "m2");
    let m2 = m2.expect("the sample has this node") as u16;
    // The master returns at 20 s and takes over again, which takes 3.9 s.
    let (asked_us, served_us) = (20_000_000, 23_900_000);
    for record in &mut trace.records {
        if let Event::Operation(operation) = &mut record.event
            && (asked_us..served_us).contains(&record.at_us)
        {
            operation.outcome = Outcome::Timeout;
        }
    }
    let how = FailoverKind::Manual;
    let won = Fact::ElectionWon {
        epoch: 8,
        votes: 2,
        needed: 2,
        master: sample::id("r2"),
        how,
        offset: 32_741,
    };
    for (at_us, fact) in [
        (asked_us, Fact::ManualFailoverAccepted { how }),
        (asked_us + 1, Fact::ManualFailoverReady),
        (served_us, won),
    ] {
        let event = Event::Node { node: m2, fact };
        trace.records.push(Record { at_us, event });
    }
    trace.records.sort_by_key(|record| record.at_us);
    let measures = measured(&trace);
    let [killed, switched] = &measures.failovers[..] else {
        panic!("{measures:#?}")
    };
    assert_eq!(
        (killed.how, switched.how),
        (FailoverHow::Automatic, FailoverHow::Manual)
    );
    assert!(killed.write_gap_ms < Some(3900.0), "{}", phases(killed));
    assert!(
        switched.write_gap_ms >= Some(3900.0),
        "{}",
        phases(switched)
    );
}

#[test]
fn a_failover_of_a_healthy_master_is_false() {
    let mut trace = sample::kill_master();
    trace.records.retain(|record| {
        !matches!(
            record.event,
            Event::Process { .. } | Event::FaultBegan { .. }
        )
    });
    let measures = measured(&trace);
    let [failover] = &measures.failovers[..] else {
        panic!("{measures:#?}")
    };
    assert!(failover.is_false);
    assert_eq!(measures.false_failovers, 1);
    assert_eq!(
        (failover.fault_at_ms, failover.first_pfail_ms),
        (None, Some(0.0))
    );
}

#[test]
fn a_stall_shorter_than_the_node_timeout_does_not_justify_a_failover() {
    let mut trace = sample::kill_master();
    let killed = trace
        .records
        .iter()
        .position(|record| {
            matches!(
                record.event,
                Event::Process {
                    change: redrill_sim::trace::ProcessChange::Crashed(_),
                    ..
                }
            )
        })
        .expect("the sample kills a master");
    let at_us = trace.records[killed].at_us + 1_900_000;
    let Event::Process { node, .. } = trace.records[killed].event else {
        unreachable!()
    };
    let change = redrill_sim::trace::ProcessChange::Resumed;
    let index = trace.records.partition_point(|record| record.at_us < at_us);
    trace.records.insert(
        index,
        Record {
            at_us,
            event: Event::Process { node, change },
        },
    );
    let measures = measured(&trace);
    let [failover] = &measures.failovers[..] else {
        panic!("{measures:#?}")
    };
    assert!(failover.is_false, "{}", phases(failover));
    assert!(failover.fault_at_ms.is_some());
}

fn operation(outcome: Outcome, took_us: u64) -> Operation {
    Operation {
        client: 0,
        number: 0,
        issued_us: 1_000_000,
        access: redrill_sim::trace::Access::new(None),
        key: took_us,
        slot: 1,
        node: None,
        requests: 1,
        outcome,
        refusal: None,
    }
}

#[test]
fn only_successful_operations_have_a_latency() {
    let mut counter = OperationCounter::default();
    for took_us in [1000, 2000, 3000, 4000] {
        counter.add(&operation(Outcome::Ok, took_us), 1_000_000 + took_us);
    }
    counter.add(&operation(Outcome::Timeout, 0), 1_500_000);
    let operations = counter.sum();
    assert_eq!((operations.total, operations.ok), (5, 4));
    assert_eq!(operations.failed_share, Some(0.2));
    assert_eq!(operations.failed.get("timeout"), Some(&1));
    let latency = operations.latency.expect("some succeeded");
    assert_eq!((latency.p50_ms, latency.max_ms), (2.5, 4.0));
}

#[test]
fn without_operations_there_is_no_share_and_no_latency() {
    let operations = OperationCounter::default().sum();
    assert_eq!((operations.failed_share, operations.latency), (None, None));
}

/// The sample run, but the master is not killed: the weather pauses it for `lasts_us`.
fn paused_by_weather(lasts_us: u64) -> Trace {
    let mut trace = sample::kill_master();
    let mut indexes = trace
        .records
        .iter()
        .enumerate()
        .filter_map(|(index, record)| {
            let crashed = matches!(
                record.event,
                Event::Process {
                    change: ProcessChange::Crashed(_),
                    ..
                }
            );
            crashed.then_some(index)
        });
    let crashed = indexes.next().expect("the sample kills a master");
    let from_us = trace.records[crashed].at_us;
    let Event::Process { node, .. } = trace.records[crashed].event else {
        unreachable!()
    };
    trace.records.retain(|record| {
        let fault = matches!(
            record.event,
            Event::FaultBegan { .. } | Event::FaultEnded { .. }
        );
        let later = record.at_us >= from_us && matches!(record.event, Event::Process { .. });
        !fault && !later
    });
    let how = StallKind::Sigstop;
    let process = |change| Event::Process { node, change };
    let targets = FaultTargets {
        nodes: [node].into(),
        clients: [].into(),
        words: "m2 is stopped: VM steal".into(),
        cut: [].into(),
    };
    let fault = FaultKind::Stall(how);
    let began = Event::weather_began(0, WeatherKind::VmSteal, fault, lasts_us, targets);
    trace.records.extend([
        Record {
            at_us: from_us,
            event: began,
        },
        Record {
            at_us: from_us,
            event: process(ProcessChange::Stalled(PauseKind::Sigstop)),
        },
        Record {
            at_us: from_us + lasts_us,
            event: process(ProcessChange::Resumed),
        },
        Record {
            at_us: from_us + lasts_us,
            event: Event::WeatherEnded { weather: 0 },
        },
    ]);
    trace.records.sort_by_key(|record| record.at_us);
    trace
}

#[test]
fn a_pause_that_the_master_survives_never_justifies_a_failover() {
    for lasts_us in [1_900_000, 8_000_000] {
        let measures = measured(&paused_by_weather(lasts_us));
        let [failover] = &measures.failovers[..] else {
            panic!("{measures:#?}")
        };
        assert!(failover.is_false, "{}", phases(failover));
        assert_eq!(
            (failover.step, failover.weather),
            (None, Some(WeatherKind::VmSteal))
        );
        assert_eq!(measures.false_failovers, 1);
        assert!(measures.mistakes.count() > 0, "{:?}", measures.mistakes);
        assert!(measures.unresolved_outages().next().is_none());
    }
}

#[test]
fn suspicions_of_a_killed_node_are_not_mistakes() {
    for trace in [sample::kill_master(), sample::partition_and_stall()] {
        let mistakes = measured(&trace).mistakes;
        assert_eq!((mistakes.count(), mistakes.failed), (0, 0), "{mistakes:?}");
    }
}

#[test]
fn suspicions_of_a_healthy_node_are_mistakes() {
    let mut trace = sample::kill_master();
    let hit = |record: &Record| {
        matches!(
            record.event,
            Event::Process { .. } | Event::FaultBegan { .. }
        )
    };
    trace.records.retain(|record| !hit(record));
    let suspicions = |trace: &Trace| {
        let first = |record: &&Record| {
            let Event::Node { fact, .. } = &record.event else {
                return false;
            };
            matches!(fact, redrill_node::Fact::PossiblyFailing { .. })
        };
        trace.records.iter().filter(first).count()
    };
    let mistakes = measured(&trace).mistakes;
    assert!(suspicions(&trace) > 1);
    assert!(mistakes.count() >= suspicions(&trace), "{mistakes:?}");
    assert_eq!(mistakes.failed, 1, "one quorum marked it FAIL");
    assert!(
        mistakes.lengths_ms.iter().all(|ms| *ms > 0.0),
        "{mistakes:?}"
    );
    // Suspicions that are never cleared last until the load ends.
    trace.records.retain(|record| {
        let Event::Node { fact, .. } = &record.event else {
            return true;
        };
        !matches!(
            fact,
            redrill_node::Fact::FailCleared { .. }
                | redrill_node::Fact::NoLongerPossiblyFailing { .. }
        )
    });
    let open = measured(&trace).mistakes;
    assert_eq!((open.lengths_ms.len(), open.count()), (0, mistakes.count()));
}

#[test]
fn suspicions_of_a_paused_node_are_mistakes() {
    for lasts_us in [1_900_000, 8_000_000] {
        let mistakes = measured(&paused_by_weather(lasts_us)).mistakes;
        assert!(mistakes.count() > 0 && mistakes.failed == 1, "{mistakes:?}");
    }
}

#[test]
fn an_outage_counts_with_and_without_a_failover() {
    let mut trace = sample::kill_master();
    let measures = measured(&trace);
    let [outage] = &measures.outages[..] else {
        panic!("{measures:#?}")
    };
    assert_eq!(outage.shard, "m2");
    assert!(outage.failed_over && !outage.is_open);
    assert_eq!(outage.successor.as_deref(), Some("r2"));
    assert_eq!(outage.lasted_ms, 3520.0);
    assert_eq!(
        outage.explanation,
        "Commands for m2's shard failed for 3.5 s. The fault was step 1: m2 is killed. r2 took over."
    );
    let failover = &measures.failovers[0];
    assert_eq!(outage.write_gap_ms, failover.write_gap_ms);

    // The same without the promotion: m2 comes back 8 s later.
    trace.records.retain(|record| {
        let Event::Node { node, fact } = &record.event else {
            return true;
        };
        let promotes = matches!(
            fact,
            redrill_node::Fact::ElectionWon { .. } | redrill_node::Fact::SlotsOwned { .. }
        );
        !(promotes && record.at_us > 10_000_000 && *node == 4)
    });
    let measures = measured(&trace);
    assert!(measures.failovers.is_empty());
    let [outage] = &measures.unresolved_outages().collect::<Vec<_>>()[..] else {
        panic!("{measures:#?}")
    };
    assert!(
        !outage.failed_over && outage.deserved_failover,
        "{outage:#?}"
    );
    assert_eq!(measures.steps[0].not_replaced, ["m2"]);
}

#[test]
fn the_phases_of_a_failover_add_up_to_its_duration() {
    let measures = measured(&sample::kill_master());
    let failover = &measures.failovers[0];
    let phases = [
        failover.first_pfail_ms,
        failover.agreement_ms(),
        failover.election_delay_ms(),
        failover.vote_ms(),
    ];
    let sum: f64 = phases.into_iter().flatten().sum();
    assert!((sum - failover.won_ms).abs() < 1e-6, "{phases:?}");
    assert!(failover.catch_up_ms().is_some_and(|ms| ms >= 0.0));
}

#[test]
fn bus_traffic_is_averaged_over_the_time_under_load() {
    let mut trace = sample::kill_master();
    let mut add = |at_us: u64, sent_bytes: u64| {
        let nodes = trace.header.nodes.len();
        let event = Event::BusTraffic {
            sent_bytes: vec![Some(sent_bytes); nodes].into(),
        };
        let index = trace
            .records
            .partition_point(|record| record.at_us <= at_us);
        trace.records.insert(index, Record { at_us, event });
    };
    add(5_000_000, 1000);
    add(9_000_000, 9000);
    assert_eq!(measured(&trace).bus_bytes_per_node_s, Some(2000.0));
    assert_eq!(measured(&sample::kill_master()).bus_bytes_per_node_s, None);
}
