//! A worker that a fault has ended is noticed, whatever else its program does.

use redrill_reports::summary::DrillOutcome::{ExpectationMissed, Inconclusive, Pass};

use super::*;

/// Each lasts longer than the longest pause of a worker.
const FAULTS: [&str; 3] = [
    "crash = 'm1', restart-after = '3s', expect = 'no-failover'",
    "stall = 'm1', for = '3s', expect = 'no-failover'",
    "block = { from = 'm1', to = 'shop' }, for = '3s'",
];

#[derive(Clone, Copy, PartialEq, Debug)]
enum OnError {
    GoesOn,
    /// The program ends without an error.
    Exits,
    /// Only the heartbeat goes on.
    Dies,
}

fn with_fault(fault: &str) -> Drill {
    let settings = [
        "cluster.masters=2",
        "duration=9s",
        "converge-within=9s",
        "expect.loss=any",
    ];
    let drill = drill(&format!("step = [{{ at = '3s', {fault} }}]"));
    settings
        .iter()
        .fold(drill, |drill, setting| drill.set(setting).unwrap())
}

/// As in libraries, an error makes it ask another node for the slots.
async fn write(cluster: &Cluster) -> bool {
    let has_worked = Link::to(0, cluster).send("INCR b").await.is_ok();
    if !has_worked {
        let _ = Link::to(1, cluster).send("CLUSTER SLOTS").await;
    }
    has_worked
}

/// Writes in every `period`th tick of 100 ms.
async fn serve(cluster: Cluster, period: u64, on_error: OnError) {
    let (mut heartbeat, mut works) = (Link::to(1, &cluster), true);
    for tick in (0..).take_while(|_| !cluster.is_over()) {
        let _ = heartbeat.send("SET a alive").await;
        if works && tick % period == 0 && !write(&cluster).await {
            match on_error {
                OnError::GoesOn => {}
                OnError::Exits => return,
                OnError::Dies => works = false,
            }
        }
        pause(100).await;
    }
}

#[test]
fn a_service_passes_only_if_its_worker_goes_on_after_any_fault_and_at_any_rate() {
    for fault in FAULTS {
        for period in [1, 20] {
            for on_error in [OnError::GoesOn, OnError::Exits, OnError::Dies] {
                let drill = with_fault(fault)
                    .client("shop", move |cluster| serve(cluster, period, on_error));
                let wanted = if on_error == OnError::GoesOn {
                    Pass
                } else {
                    ExpectationMissed
                };
                assert_eq!(
                    run(&drill).0.outcome(),
                    wanted,
                    "{fault}, period {period}, {on_error:?}"
                );
            }
        }
    }
}

#[test]
fn a_job_that_also_ends_without_faults_is_inconclusive_if_it_gives_up() {
    let job = |cluster: Cluster| async move {
        for _ in 0..50 {
            if !write(&cluster).await {
                return;
            }
            pause(100).await;
        }
    };
    for fault in FAULTS {
        let (result, _) = run(&with_fault(fault).client("shop", job));
        assert_eq!(result.outcome(), Inconclusive, "{fault}");
    }
}

#[test]
fn a_monitor_that_works_again_neither_fails_a_run_nor_passes_it_alone() {
    for command in ["PING", "INFO cluster", "CONFIG GET hz"] {
        let monitor = move |cluster: Cluster| async move {
            while !cluster.is_over() {
                let _ = Link::to(0, &cluster).send(command).await;
                pause(500).await;
            }
        };
        for fault in FAULTS {
            let alone = with_fault(fault).client("shop", monitor);
            assert_eq!(run(&alone).0.outcome(), Inconclusive, "{fault}, {command}");
            let both = alone.client("web", |cluster| serve(cluster, 1, OnError::GoesOn));
            assert_eq!(run(&both).0.outcome(), Pass, "{fault}, {command}");
        }
    }
}

#[test]
fn a_service_that_a_fault_keeps_from_starting_is_not_taken_for_a_monitor() {
    for (tries_again, wanted) in [(false, ExpectationMissed), (true, Pass)] {
        let shop = move |cluster: Cluster| async move {
            pause(4_000).await;
            let mut link = Link::to(0, &cluster);
            if link.send("PING").await.is_err() {
                for _ in 0..18 {
                    pause(500).await;
                    let _ = link.send("PING").await;
                }
                while !tries_again && !cluster.is_over() {
                    pause(500).await;
                }
            }
            serve(cluster, 1, OnError::GoesOn).await;
        };
        for fault in FAULTS {
            let drill = with_fault(fault)
                .client("shop", shop)
                .client("web", |cluster| serve(cluster, 1, OnError::GoesOn));
            assert_eq!(run(&drill).0.outcome(), wanted, "{fault}");
        }
    }
}

#[test]
fn a_dead_job_with_many_commands_in_each_turn_is_named_by_its_key() {
    let shop = |cluster: Cluster| async move {
        let mut works = true;
        while !cluster.is_over() {
            let _ = Link::to(0, &cluster).send("SET {b}alive 1").await;
            for _ in 0..30 {
                works = works && write(&cluster).await;
            }
            pause(1_200).await;
        }
    };
    let errors = run(&with_fault(FAULTS[0]).client("shop", shop))
        .0
        .client_errors
        .concat();
    assert!(errors.contains("INCR b never worked again"), "{errors}");
}

#[test]
fn a_worker_that_is_too_rare_for_the_time_after_the_faults_is_inconclusive() {
    for (within, wanted) in [("2s", Inconclusive), ("30s", ExpectationMissed)] {
        let drill = with_fault("stall = 'm1', for = '6s', expect = 'no-failover'")
            .set(format!("converge-within={within}"));
        let shop = drill
            .unwrap()
            .client("shop", |cluster| serve(cluster, 50, OnError::Dies));
        let (result, page) = run(&shop);
        assert_eq!(result.outcome(), wanted, "{within}");
        assert_eq!(page.contains("is too rare to tell"), wanted == Inconclusive);
    }
}

#[test]
fn a_command_is_named_if_it_only_ever_gets_an_error() {
    let has_note = |other: &'static str| {
        let shop = drill("").client("shop", move |cluster| async move {
            for command in ["SET jobs 1", "LPUSH jobs 1", other] {
                let _ = Link::to(0, &cluster).send(command).await;
            }
        });
        run(&shop)
            .1
            .contains("No LPUSH of shop succeeded; it got the error WRONGTYPE.")
    };
    assert!(has_note("SET alive 1"));
    assert!(!has_note("LPUSH mails 1"));
}

#[test]
fn a_heartbeat_hides_no_worker_that_dies_at_its_start_or_later() {
    let commands = [
        ["SET a 1", "INCR b"],
        ["PUBLISH alive 1", "PUBLISH orders:7 1"],
    ];
    for [heartbeat, work] in commands {
        for starts_ms in [0, 4_000] {
            for (survives, wanted) in [(true, Pass), (false, ExpectationMissed)] {
                let shop = move |cluster: Cluster| async move {
                    pause(starts_ms).await;
                    let mut works = true;
                    while !cluster.is_over() {
                        let _ = Link::to(1, &cluster).send(heartbeat).await;
                        if works {
                            works = Link::to(0, &cluster).send(work).await.is_ok() || survives;
                        }
                        pause(200).await;
                    }
                };
                for fault in FAULTS {
                    let (result, _) = run(&with_fault(fault).client("shop", shop));
                    assert_eq!(
                        result.outcome(),
                        wanted,
                        "{work} from {starts_ms} ms, {fault}"
                    );
                }
            }
        }
    }
}

#[test]
fn only_an_idle_program_is_called_not_checked() {
    let drill = drill("")
        .client("shop", |_| async {})
        .client("web", |cluster| count(cluster, 100));
    let (_, page) = run(&drill);
    assert!(page.contains("Not checked: whether shop works"));
    assert!(!page.contains("Not checked: whether web works"));
}

#[test]
fn a_flush_is_named_only_if_the_drill_has_clients_of_its_own() {
    for (clients, is_named) in [("[{ count = 1 }]", true), ("[]", false)] {
        let drill = drill("")
            .set(format!("workload.clients={clients}"))
            .unwrap();
        let shop = drill.client("shop", |cluster| async move {
            pause(500).await;
            Link::to(0, &cluster).send("FLUSHALL").await.map(drop)
        });
        assert_eq!(run(&shop).1.contains("shop sent FLUSHALL"), is_named);
    }
}

#[test]
fn a_program_may_use_other_keys_after_a_failed_start() {
    let shop = |cluster: Cluster| async move {
        pause(4_000).await;
        let is_first_try = Link::to(0, &cluster).send("PING").await.is_ok();
        let command = if is_first_try {
            "INCR first{b}"
        } else {
            "INCR second{b}"
        };
        while !cluster.is_over() {
            let _ = Link::to(0, &cluster).send(command).await;
            pause(200).await;
        }
    };
    assert_eq!(
        run(&with_fault(FAULTS[0]).client("shop", shop)).0.outcome(),
        Pass
    );
}

#[test]
fn a_program_that_gives_up_at_its_start_fails_however_many_commands_came_before() {
    for before in 0..4 {
        let shop = move |cluster: Cluster| async move {
            pause(4_000).await;
            let mut works = true;
            for turn in (0..).take_while(|_| !cluster.is_over()) {
                works =
                    works && (turn < before || Link::to(0, &cluster).send("PING").await.is_ok());
                let command = if works { "GET a" } else { "PING" };
                let _ = Link::to(1, &cluster).send(command).await;
                pause(200).await;
            }
        };
        for fault in FAULTS {
            let (result, _) = run(&with_fault(fault).client("shop", shop));
            assert_eq!(
                result.outcome(),
                ExpectationMissed,
                "{before} commands, {fault}"
            );
        }
    }
}
