//! The result of a run is about its program.

use redrill_reports::summary::DrillOutcome::{ExpectationMissed, Inconclusive, Pass};

use super::*;

const CUT: &str = "step = [{ at = '1s', cut = 'shop', for = '1s' }]";

#[test]
fn a_program_that_sends_nothing_is_no_pass_unless_another_one_works() {
    let silent = drill("").client("shop", |_| async {});
    let (result, page) = run(&silent);
    assert_eq!(result.outcome(), Inconclusive);
    assert!(page.contains(
        ">The client shop sent no command to the cluster, so the run says nothing about it.<"
    ));
    let (result, _) = run(&silent.client("web", |it| count(it, 100)));
    assert_eq!(result.outcome(), Pass);
}

#[test]
fn a_program_whose_commands_are_all_refused_has_failed() {
    let drill = drill("config.requirepass = 'S3cretpw'").client("shop", |it| count(it, 100));
    let error = run(&drill).0.client_errors.concat();
    assert!(
        error.contains("none of its commands succeeded") && error.contains("NOAUTH"),
        "{error}"
    );
}

#[test]
fn a_command_that_works_again_after_the_drill_is_called_late_and_not_lost_for_ever() {
    let late = |cluster: Cluster| async move {
        count(cluster.clone(), 60_000).await;
        Link::to(0, &cluster).send("INCR orders").await.unwrap();
    };
    let error = run(&drill(CUT).client("shop", late))
        .0
        .client_errors
        .concat();
    assert!(
        error.contains("worked again only at") && !error.contains("never"),
        "{error}"
    );
}

#[test]
fn an_idle_program_has_failed_only_if_its_last_attempt_did() {
    let (result, _) = run(&drill(CUT).client("shop", |it| count(it, 60_000)));
    let error = result.client_errors.concat();
    assert!(
        error.contains("never worked again") && error.contains("`INCR orders` to m1, timed out"),
        "{error}"
    );
    let once = |cluster: Cluster| async move {
        Link::to(0, &cluster).send("INCR orders").await.unwrap();
        while !cluster.is_over() {
            pause(100).await;
        }
    };
    let (result, page) = run(&drill(CUT).client("shop", once));
    assert_eq!(result.outcome(), Pass);
    let note = "shop sent no data command after the first fault.";
    assert!(page.contains(note));
    assert!(
        !run(&drill(CUT).client("shop", |it| count(it, 100)))
            .1
            .contains(note)
    );
}

#[test]
fn a_program_that_ends_before_the_first_fault_meets_no_limit_and_a_data_command_is_no_fault() {
    let once = |cluster: Cluster| async move {
        let mut link = Link::to(0, &cluster);
        for _ in 0..10 {
            link.send("INCR orders").await.unwrap();
            pause(50).await;
        }
    };
    let command = |at, line| format!("{{ at = '{at}', run = '{line}', on = 'm1' }},");
    let stall = "{ at = '3s', stall = 'm1', for = '100ms' }";
    for (steps, outcome) in [
        (stall.to_owned(), Inconclusive),
        (command("100ms", "PING") + stall, Inconclusive),
        (command("3s", "CLIENT KILL TYPE normal"), Inconclusive),
        (command("3s", "SCRIPT FLUSH"), Inconclusive),
        (command("3s", "FLUSHALL"), Inconclusive),
        (command("3s", r#"EVAL "return 1" 1 spare:b"#), Inconclusive),
        (command("3s", "GET orders"), Pass),
        (command("3s", "INCRBY orders 0"), Pass),
    ] {
        let text = format!(
            "expect.loss = 'any'\nexpect.client.shop.write-gap = 'max < 1s'\nstep = [{steps}]"
        );
        let done = drill(&text).client("shop", once).simulate(&|_| ()).unwrap();
        assert_eq!(done.summary.outcome, outcome, "{steps}");
    }
}

#[test]
fn a_reshard_is_a_fault_although_another_step_reads_a_key_meanwhile() {
    let text = "duration = '4s'\ncluster = { masters = 2, replicas-per-master = 0 }\nworkload.clients = []\n\
        program = [{ name = 'shop' }]\nexpect.client.shop.write-gap = 'max < 1s'\n\
        step = [{ at = '3s', move-slots = { slots = '9000-9099', from = 'm2', to = 'm1' } },\
        { at = '3005ms', run = 'GET b', on = 'm1' }]";
    let ends_early = |cluster: Cluster| async move {
        let mut link = Link::to(0, &cluster);
        for _ in 0..10 {
            link.send("INCR b").await.unwrap();
            pause(50).await;
        }
    };
    let drill = Drill::parse(text).unwrap().client("shop", ends_early);
    let done = drill.simulate(&|_| ()).unwrap();
    assert_eq!(done.summary.outcome, Inconclusive);
}

#[test]
fn a_program_that_does_not_load_its_script_again_has_failed() {
    let script = |loads_again: bool| {
        let code = move |cluster: Cluster| async move {
            let (mut link, load) = (Link::to(0, &cluster), "SCRIPT LOAD 'return 1'");
            let loaded = link.send(load).await.unwrap();
            let command = format!("EVALSHA {} 1 a", loaded.lines().last().unwrap());
            while !cluster.is_over() {
                if link.send(&command).await.is_err() && loads_again {
                    link.send(load).await.unwrap();
                }
                pause(100).await;
            }
        };
        run(&drill("step = [{ at = '1s', on = 'm1', run = 'SCRIPT FLUSH' }]").client("shop", code))
            .0
    };
    let error = script(false).client_errors.concat();
    assert!(
        error.contains("never worked again") && error.contains("NOSCRIPT"),
        "{error}"
    );
    assert_eq!(script(true).outcome(), Pass);
}

#[test]
fn a_busy_worker_that_dies_of_a_refused_connect_has_failed_although_its_library_lives() {
    let drill = drill("step = [{ at = '1s', crash = 'm1', restart-after = '1s' }]");
    let worker = |cluster: Cluster| async move {
        while Link::to(0, &cluster).send("INCR orders").await.is_ok() {
            pause(70).await;
        }
        while !cluster.is_over() {
            let _ = Link::to(0, &cluster).send("PING").await;
            pause(3_000).await;
        }
    };
    let error = run(&drill.set("duration=9s").unwrap().client("shop", worker))
        .0
        .client_errors
        .concat();
    assert!(
        error.contains("never worked again") && error.contains("connect"),
        "{error}"
    );
}

#[test]
fn a_program_that_sends_nothing_after_its_restart_is_no_pass() {
    let drill = drill("step = [{ at = '1s', crash = 'shop', restart-after = '1s' }]");
    let has_run = std::sync::atomic::AtomicBool::new(false);
    let (result, page) = run(&drill.client("shop", move |cluster| {
        let is_stale = !cluster.is_without_faults()
            && has_run.swap(true, std::sync::atomic::Ordering::Relaxed);
        async move {
            while is_stale && !cluster.is_over() {
                pause(100).await;
            }
            count(cluster, 100).await;
        }
    }));
    assert_eq!(result.outcome(), ExpectationMissed);
    assert!(page.contains("INCR orders never worked again"));
}

#[test]
fn a_program_gets_time_to_recover_from_a_fault_that_lasts_to_the_end() {
    let drill = drill("step = [{ at = '3500ms', cut = 'shop' }]");
    assert_eq!(
        run(&drill.client("shop", |it| count(it, 3_000)))
            .0
            .outcome(),
        Pass
    );
}

#[test]
fn a_program_that_ends_after_a_failed_attempt_is_no_pass() {
    let until_error = |cluster: Cluster| async move {
        let mut link = Link::to(0, &cluster);
        while link.send("INCR orders").await.is_ok() {
            pause(100).await;
        }
    };
    assert_eq!(
        run(&drill(CUT).client("shop", until_error)).0.outcome(),
        ExpectationMissed
    );
}

#[test]
fn a_program_that_has_lost_one_shard_has_failed_although_it_works_with_another() {
    let drill = drill(CUT).set("cluster.masters=2").unwrap();
    let drill = drill.client("shop", |cluster| async move {
        let (mut first, mut second, mut works) =
            (Link::to(0, &cluster), Link::to(1, &cluster), true);
        while !cluster.is_over() {
            works = works && first.send("INCR b").await.is_ok();
            let _ = second.send("INCR a").await;
            pause(100).await;
        }
    });
    let (result, _) = run(&drill);
    assert_eq!(result.outcome(), ExpectationMissed);
    assert!(result.client_errors[0].contains("INCR b never worked again"));
}

#[test]
fn refused_connections_count_as_failures_and_as_unavailable() {
    let drill =
        drill("step = [{ at = '1s', crash = 'm1', restart-after = '1s', expect = 'no-failover' }]");
    let drill = drill
        .set("duration=6s")
        .unwrap()
        .client("shop", |cluster| async move {
            while !cluster.is_over() {
                let _ = Link::to(0, &cluster).send("INCR orders").await;
                pause(100).await;
            }
        });
    let measures = run(&drill).0.measures.unwrap();
    assert!((9..=10).contains(&measures.operations.failed["unreachable"]));
    // After its start, a master refuses writes for 2 s.
    assert!(
        (2_900.0..3_300.0).contains(&measures.write_unavailable_ms),
        "{}",
        measures.write_unavailable_ms
    );
}

#[test]
fn a_drill_can_exempt_a_kind_of_command_by_the_name_that_the_result_gives() {
    let stops = with_change_of_commands(&["GET b", "INCR b"], &["GET b"]);
    assert!(run(&stops).0.client_errors[0].contains("add may-stop = [\"INCR b\"]"));
    for (kind, wanted) in [
        ("INCR b", Pass),
        ("incr", Pass),
        ("INCR c", ExpectationMissed),
        ("GET", ExpectationMissed),
    ] {
        let drill = stops.clone().set(format!(
            "program=[{{ name = 'shop', may-stop = '{kind}' }}]"
        ));
        assert_eq!(run(&drill.unwrap()).0.outcome(), wanted, "{kind}");
    }
}

#[test]
fn the_error_of_a_program_is_the_headline_without_the_password() {
    let drill = drill("config.requirepass = 'S3cret/pw'");
    let drill = drill.client("shop", |it| async move {
        Err::<(), _>(format!("no {}", it.password().unwrap()))
    });
    let (result, page) = run(&drill);
    assert!(
        page.contains("invalid\"><section class=\"blocks\"><p>The client shop failed: &quot;no ")
    );
    assert!(!page.contains("S3cret") && !format!("{result:?}").contains("S3cret"));
}

#[test]
fn the_page_says_whether_a_write_without_a_reply_was_executed() {
    let page = |steps: &str| {
        run(&drill(&format!("step = [{steps}]")).client("shop", |it| count(it, 100))).1
    };
    let (executed, unchanged) = (
        "timed out, but was executed",
        "timed out, and changed nothing",
    );
    let without_replies =
        page("{ at = '1050ms', block = { from = 'm1', to = 'shop' }, for = '1s' }");
    assert!(without_replies.contains(executed) && !without_replies.contains(unchanged));
    let never_read = page(
        "{ at = '1050ms', stall = 'm1', how = 'sigstop', for = '1s' },
         { at = '1900ms', crash = 'm1', restart-after = '100ms', expect = 'no-failover' }",
    );
    assert!(never_read.contains(unchanged) && !never_read.contains(executed));
}

/// Sends the commands `before` every 100 ms, and those `after` once one has failed. `b` is on m1, and `a` on m2.
fn with_change_of_commands(before: &'static [&str], after: &'static [&str]) -> Drill {
    drill(CUT)
        .set("cluster.masters=2")
        .unwrap()
        .client("shop", move |cluster| async move {
            let mut links = [0, 1].map(|node| Link::to(node, &cluster));
            let mut commands = before;
            while !cluster.is_over() {
                for command in commands {
                    if links[usize::from(command.ends_with('a'))]
                        .send(command)
                        .await
                        .is_err()
                    {
                        commands = after;
                        break;
                    }
                }
                pause(100).await;
            }
        })
}

#[test]
fn a_kind_of_command_that_stops_silently_is_a_failure_also_in_the_saved_log() {
    let replayed = Mutex::new(Pass);
    let outcome = with_change_of_commands(&["GET b", "INCR b"], &["GET b"]).simulate(&|run| {
        *replayed.lock().unwrap() = redrill::internal::replay(run.trace.unwrap(), "", &|_| ())
            .summary
            .outcome;
    });
    let error = outcome.unwrap().summary.runs[0].client_errors.concat();
    assert!(
        error.contains("INCR b never worked again")
            && error.contains("kept working in a run without faults"),
        "{error}"
    );
    assert_eq!(replayed.into_inner().unwrap(), ExpectationMissed);
}

#[test]
fn a_health_check_with_the_same_command_and_shard_does_not_hide_a_dead_worker() {
    let errors = |after| {
        run(&with_change_of_commands(
            &["INCR health{b}", "INCR order{b}"],
            after,
        ))
        .0
        .client_errors
        .concat()
    };
    let hidden = errors(&["INCR health{b}"]);
    assert!(
        hidden.contains("INCR order:b never worked again"),
        "{hidden}"
    );
    assert_eq!(errors(&["INCR order{b}", "INCR health{b}"]), "");
}

#[test]
fn a_program_that_goes_on_with_another_key_has_not_failed() {
    assert_eq!(
        run(&with_change_of_commands(&["INCR b"], &["INCR a"]))
            .0
            .outcome(),
        Pass
    );
}

#[test]
fn a_kind_of_command_that_also_ends_without_faults_is_no_failure() {
    let drill = drill(CUT).client("shop", |cluster| async move {
        for _ in 0..11 {
            let _ = Link::to(0, &cluster).send("GET stock").await;
            pause(100).await;
        }
        count(cluster, 100).await;
    });
    assert_eq!(run(&drill).0.outcome(), Pass);
}

#[test]
fn a_worker_may_wait_for_ever_but_not_on_a_host_that_has_lost_power() {
    let outcome = |steps: &str| {
        let drill = drill(steps).client("shop", |cluster| async move {
            let mut stream = cluster.connect(cluster.addresses()[0]).await.unwrap();
            stream.write_all(b"BLPOP jobs 0\r\n").await.unwrap();
            count(cluster, 100).await;
        });
        run(&drill).0.client_errors.concat()
    };
    assert_eq!(outcome(CUT), "");
    let error =
        outcome("step = [{ at = '1s', crash = 'm1', how = 'power-off', restart-after = '100ms' }]");
    assert!(
        error.contains("BLPOP jobs did not work at the end"),
        "{error}"
    );
}

#[test]
fn the_program_that_failed_first_is_the_headline() {
    let fails = |ms| {
        move |_| async move {
            pause(ms).await;
            Err::<(), _>("no")
        }
    };
    let (_, page) = run(&drill("")
        .client("shop", fails(200))
        .client("web", fails(100)));
    assert!(page.contains("invalid\"><section class=\"blocks\"><p>The client web failed"));
}

#[test]
fn a_publisher_does_not_hide_that_its_subscriber_is_stuck() {
    let errors = |keeps_subscription: bool| {
        let text = "duration = '4s'\nconverge-within = '6s'\nworkload.clients = []\nconfig.cluster-node-timeout = 500\n\
                    config.repl-diskless-sync-delay = 0\nstep = [{ at = '1s', crash = 'm1', returns = 'never' }]";
        let drill = Drill::parse(text)
            .unwrap()
            .client("shop", move |cluster| async move {
                let (mut subscriber, mut publisher) =
                    (Link::to(0, &cluster), Link::to(1, &cluster));
                let _ = subscriber.send("SUBSCRIBE news").await;
                let _kept = keeps_subscription.then_some(subscriber);
                while !cluster.is_over() {
                    let _ = cluster.connect(cluster.addresses()[0]).await;
                    let _ = publisher.send("PUBLISH news x").await;
                    pause(250).await;
                }
            });
        run(&drill).0.client_errors.concat()
    };
    assert!(errors(true).contains("SUBSCRIBE did not work at the end"));
    assert_eq!(errors(false), "");
}

/// m1 is gone from 3 s on. The program sends `INCR b` only to m1, at these tenths of a second, and `INCR a` to m3 all the time.
/// A health check also connects to m1.
fn with_gone_node(has_health_check: bool, is_due: fn(u64) -> bool) -> RunSummary {
    let text = "duration = '12s'\nconverge-within = '8s'\nworkload.clients = []\ncluster.masters = 3\n\
                config = { cluster-node-timeout = 500, repl-diskless-sync-delay = 0 }\n\
                step = [{ at = '3s', crash = 'm1', returns = 'never' }]";
    let shop = move |cluster: Cluster| async move {
        let mut busy = Link::to(2, &cluster);
        for tick in (0..).take_while(|_| !cluster.is_over()) {
            let _ = busy.send("INCR a").await;
            if is_due(tick) {
                let _ = Link::to(0, &cluster).send("INCR b").await;
            }
            if has_health_check {
                let _ = Link::to(0, &cluster).send("PING").await;
            }
            pause(100).await;
        }
    };
    run(&Drill::parse(text).unwrap().client("shop", shop)).0
}

#[test]
fn a_refused_health_check_holds_up_no_command_that_was_not_due() {
    let result = with_gone_node(true, |tick| tick < 3);
    assert_eq!(result.outcome(), Pass);
    let unavailable_ms = result.measures.unwrap().write_unavailable_ms;
    assert!(unavailable_ms < 2_000.0, "{unavailable_ms}");
}

#[test]
fn a_health_check_does_not_hide_a_rare_command_that_only_tries_its_dead_node() {
    for has_health_check in [false, true] {
        let errors = with_gone_node(has_health_check, |tick| tick % 20 == 0)
            .client_errors
            .concat();
        assert!(errors.contains("INCR b never worked again"), "{errors}");
    }
}

#[test]
fn refused_connects_of_a_reader_are_no_failed_writes_after_its_warm_up() {
    let drill = drill(
        "step = [{ at = '1500ms', crash = 'm1', restart-after = '1s', expect = 'no-failover' }]",
    );
    let shop = |cluster: Cluster| async move {
        for tick in (0..).take_while(|_| !cluster.is_over()) {
            let command = if tick < 8 { "SET stock 1" } else { "GET stock" };
            let _ = Link::to(0, &cluster).send(command).await;
            pause(100).await;
        }
    };
    let measures = run(&drill.set("duration=6s").unwrap().client("shop", shop))
        .0
        .measures
        .unwrap();
    assert!(measures.read_unavailable_ms > 2_900.0);
    assert_eq!(measures.write_unavailable_ms, 0.0);
}

#[test]
fn the_worker_of_one_queue_does_not_hide_that_of_another() {
    let errors = |after| {
        let both = &["BLPOP queue:sms{b} 0.01", "BLPOP queue:mail{b} 0.01"];
        run(&with_change_of_commands(both, after))
            .0
            .client_errors
            .concat()
    };
    let hidden = errors(&["BLPOP queue:sms{b} 0.01"]);
    assert!(
        hidden.contains("BLPOP queue:mail:b never worked again"),
        "{hidden}"
    );
}

#[test]
fn a_new_leader_may_write_to_its_own_key_in_another_shard() {
    let standby = |cluster: Cluster| async move {
        let (mut watched, mut own) = (Link::to(0, &cluster), Link::to(1, &cluster));
        let mut leads = false;
        while !cluster.is_over() {
            leads |= watched.send("GET b").await.is_err();
            if leads {
                let _ = own.send("INCR work:{a}").await;
            }
            pause(100).await;
        }
    };
    let leader = |cluster: Cluster| async move {
        let (mut link, mut command) = (Link::to(0, &cluster), "INCR work:{b}");
        while !cluster.is_over() {
            if link.send(command).await.is_err() {
                command = "GET b";
            }
            pause(100).await;
        }
    };
    let drill = drill("step = [{ at = '1s', stall = 'm1', for = '1s', expect = 'any' }]");
    let drill = drill
        .set("cluster.masters=2")
        .unwrap()
        .client("shop", leader);
    assert_eq!(run(&drill).0.outcome(), ExpectationMissed);
    assert_eq!(
        run(&drill.client("standby", standby)).0.client_errors,
        [""; 0]
    );
}

#[test]
fn a_warm_up_that_ends_just_before_a_crash_leaves_no_open_write_gap() {
    let drill =
        drill("step = [{ at = '1s', crash = 'm1', restart-after = '1s', expect = 'no-failover' }]");
    let shop = |cluster: Cluster| async move {
        for tick in (0..).take_while(|_| !cluster.is_over()) {
            let command = if tick < 8 { "SET stock 1" } else { "GET stock" };
            let _ = Link::to(0, &cluster).send(command).await;
            pause(100).await;
        }
    };
    let (_, page) = run(&drill.set("duration=12s").unwrap().client("shop", shop));
    assert!(!page.contains("could not write for"));
}

#[test]
fn a_common_prefix_stream_or_key_does_not_hide_a_dead_worker() {
    let pairs = &[
        ["INCR {b}:shop:alive", "INCR {b}:shop:orders"],
        ["INCR {b}:17:alive", "INCR {b}:17:orders"],
        ["XACK b billing 1", "XACK b mail 1"],
        ["EVAL 'return 1' 1 b", "EVAL 'return 2' 1 b"],
    ];
    let names = [
        "INCR b:shop:orders",
        "INCR b:*:orders",
        "XACK b (mail)",
        "EVAL b (7f923f7)",
    ];
    for (both, name) in pairs.iter().zip(names) {
        let errors = |after| {
            run(&with_change_of_commands(both, after))
                .0
                .client_errors
                .concat()
        };
        let hidden = errors(&both[..1]);
        assert!(
            hidden.contains(&format!("{name} never worked again")),
            "{name}: {hidden}"
        );
        assert_eq!(errors(both), "");
    }
}

#[test]
fn a_failed_write_counts_until_the_end_only_if_the_program_still_needs_its_shard() {
    let waited_ms = |after| {
        let stall = "step=[{ at = '1s', stall = 'm1', for = '1500ms', expect = 'no-failover' }]";
        let drill = with_change_of_commands(&["INCR b"], after)
            .set(stall)
            .unwrap();
        let measures = run(&drill).0.measures.unwrap();
        [
            measures.outages[0].write_gap_ms.unwrap(),
            measures.write_unavailable_ms,
        ]
    };
    let (moved, stuck) = (waited_ms(&["INCR a"]), waited_ms(&["GET a"]));
    assert!(moved.iter().all(|ms| *ms < 400.0), "{moved:?}");
    assert!(stuck.iter().all(|ms| *ms > 2_500.0), "{stuck:?}");
}

#[test]
fn junit_has_a_skipped_case_only_for_commands_that_were_not_checked() {
    let junit = |command| {
        let drill = drill("").client("shop", move |cluster| async move {
            Link::to(0, &cluster).send(command).await.map(drop)
        });
        drill.simulate(&|_| ()).unwrap().summary.junit().unwrap()
    };
    assert!(junit("MONITOR").contains("<skipped message=\"Not checked: a connection of shop"));
    assert!(!junit("INCR orders").contains("<skipped"));
}

#[test]
fn a_panic_belongs_to_the_client_whose_task_it_was() {
    let drill = drill("").client("shop", |cluster| count(cluster, 100));
    let drill = drill.client("broken", |_| async {
        let _ = tokio::spawn(async { panic!("no stock") }).await;
    });
    let errors = run(&drill).0.client_errors;
    assert!(
        matches!(&errors[..], [only] if only.starts_with("client broken failed: panic: no stock")),
        "{errors:?}"
    );
}
