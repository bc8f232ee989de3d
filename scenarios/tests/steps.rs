//! A step does what it says, or the result says that it did not.

use redrill::Drill;
use redrill_node::Fact;
use redrill_reports::summary::{DrillOutcome, RunSummary};
use redrill_sim::trace::{Event, Trace};
use redrill_sim::{WorldKind, run};

const RESHARD: &str = "{ at = '1s', move-slots = { slots = '0-9', from = 'm1', to = 'm2' } }";

fn drill(settings: &str, steps: &[&str]) -> Drill {
    let text = format!(
        "workload.clients = {{ count = 1, rate = '10/s' }}\n\
         config.cluster-node-timeout = 2000\n\
         step = [{}]\n{settings}",
        steps.join(", ")
    );
    Drill::parse(&text).unwrap_or_else(|bad| panic!("{bad}"))
}

fn log(drill: &Drill, world: WorldKind) -> Trace {
    run(drill.scenario(), 0, world).unwrap().trace
}

/// The result comes from the event log alone, so `replay` has the same one.
fn judged(trace: &Trace) -> RunSummary {
    redrill::internal::replay(trace, "", &|_| ())
        .summary
        .runs
        .remove(0)
}

fn result(settings: &str, steps: &[&str]) -> RunSummary {
    judged(&log(&drill(settings, steps), WorldKind::Event))
}

#[test]
fn a_reshard_that_stops_is_inconclusive_unless_it_is_optional() {
    let engine = "engine = 'valkey-8.0'";
    let crash = "{ after = 'slot 5 is imported', crash = 'm1', restart-after = '10s' }";
    let stopped = result(engine, &[RESHARD, crash]);
    assert_eq!(stopped.outcome(), DrillOutcome::Inconclusive);
    let why = &stopped.unknowns[0];
    assert!(
        why.starts_with("step 1 did not finish: 5 slots were moved, then"),
        "{why}"
    );

    let optional = RESHARD.replace("at =", "optional = true, at =");
    assert_eq!(
        result(engine, &[&optional, crash]).outcome(),
        DrillOutcome::Pass
    );
    assert_eq!(result(engine, &[RESHARD]).outcome(), DrillOutcome::Pass);
}

#[test]
fn a_step_that_never_gets_its_turn_is_named() {
    let first = "{ at = '1s', poll = 'PING', on = 'm1', until = 'PONG' }";
    let last = "{ then = '0s', run = 'PING', on = 'm1' }";
    for slow in [
        "{ then = '0s', restart = 'r1' }",
        "{ then = '0s', wait = 'settled', optional = true }",
        "{ then = '2s', run = 'PING', on = 'm1', optional = true }",
    ] {
        let steps = [first, slow, last];
        assert_eq!(
            result("duration = '1500ms'", &steps).unknowns,
            ["step 3 did not run: the drill ended before step 2 was done"]
        );
        assert!(result("duration = '20s'", &steps).unknowns.is_empty());
    }
}

#[test]
fn a_drain_that_does_not_reach_its_last_host_is_inconclusive() {
    let pods = "supervisor.kind = 'statefulset'\n\
                cluster.hosts = { a = 'a', b = 'a', c = 'a', d = 'a', e = 'a', f = 'a' }\n\
                duration = '30s'";
    let drain = |nodes| format!("{{ at = '1s', drain = '{nodes}', for = '1m' }}");
    let why = result(pods, &[&drain("r1,r2")]).unknowns.concat();
    assert!(why.contains("r2 was still on"), "{why}");
    assert!(result(pods, &[&drain("r1")]).unknowns.is_empty());
}

#[test]
fn debug_sleep_is_the_same_as_a_stall() {
    let stall = drill(
        "",
        &["{ at = '1s', stall = 'm1', for = '8s', expect = 'failover' }"],
    );
    for world in WorldKind::ALL {
        let expected = log(&stall, *world);
        assert_eq!(judged(&expected).outcome(), DrillOutcome::Pass);
        for command in ["DEBUG SLEEP 8", "debug  sleep \"8.0s\""] {
            let step =
                format!("{{ at = '1s', run = '{command}', on = 'm1', expect = 'failover' }}");
            assert!(log(&drill("", &[&step]), *world) == expected, "{command}");
        }
    }
}

#[test]
fn an_operator_waits_until_a_large_shard_is_saved() {
    let saved = result(
        "data.size = '3GB'",
        &["{ at = '1s', run = 'SAVE', on = 'r1' }"],
    );
    assert_eq!(saved.outcome(), DrillOutcome::Pass, "{:?}", saved.unknowns);
}

#[test]
fn a_spare_has_no_data_to_delete_before_its_first_sync() {
    let deletes = |settings: &str, steps: &[&str]| {
        let settings = format!("duration = '20s'\ndata.size = '1GB'\n{settings}");
        let trace = log(&drill(&settings, steps), WorldKind::Event);
        let has = |wanted: fn(&Fact) -> bool| {
            let mut events = trace.records.iter().map(|record| &record.event);
            events.any(|event| matches!(event, Event::Node { fact, .. } if wanted(fact)))
        };
        assert!(has(|fact| matches!(fact, Fact::LoadingDone { .. })));
        has(|fact| matches!(fact, Fact::DeletingOldData { .. }))
    };
    let meet = "{ at = '1s', run = 'CLUSTER MEET {address:m1}', on = 's1' }";
    let join = "{ at = '3s', run = 'CLUSTER REPLICATE {id:m1}', on = 's1' }";
    assert!(!deletes("cluster.spares = 1", &[meet, join]));
    assert!(deletes("", &["{ at = '1s', resync = 'r1' }"]));
}

#[test]
fn a_command_without_a_reply_is_not_called_refused() {
    let blocked = result("", &["{ at = '1s', run = 'WAIT 9 0', on = 'm1' }"]);
    assert_eq!(
        blocked.unknowns,
        ["`WAIT 9 0` on m1 did not succeed: no answer in time"]
    );
}

#[test]
fn the_result_names_work_on_data_that_took_no_time() {
    let data = "duration = '3s'\ndata.size = '40GB'";
    let on_m1 = |action| format!("{{ at = '1s', {action}, on = 'm1' }}");
    for (step, said) in [
        (on_m1("run = 'FLUSHALL'"), "the time that FLUSHALL needs"),
        (on_m1("run = 'flushdb sync'"), "the time that FLUSHDB needs"),
        (
            on_m1("run = 'DEBUG RELOAD'"),
            "the time that DEBUG RELOAD needs",
        ),
        (on_m1("session = 'KEYS *'"), "the time that KEYS needs"),
        (RESHARD.to_owned(), "a real reshard takes longer"),
    ] {
        for world in WorldKind::ALL {
            let assumed = judged(&log(&drill(data, &[&step]), *world))
                .notes()
                .to_vec();
            assert!(
                matches!(&assumed[..], [only] if only.contains(said)),
                "{step}: {assumed:?}"
            );
        }
        assert!(result("duration = '3s'", &[&step]).notes().is_empty());
    }
    for action in [
        "run = 'FLUSHALL ASYNC'",
        "run = 'FLUSHALL NOW'",
        "run = 'DBSIZE'",
    ] {
        assert!(
            result(data, &[&on_m1(action)]).notes().is_empty(),
            "{action}"
        );
    }
}

#[test]
fn each_gets_a_warning_unless_its_nodes_take_turns() {
    let warnings = |settings, trigger| {
        let step = format!("{{ each = 'replicas', {trigger}, restart = 'each' }}");
        let drill = drill(settings, &[&step]);
        let messages = drill
            .warnings()
            .iter()
            .map(|warning| warning.message().to_owned());
        messages.collect::<Vec<_>>()
    };
    assert_eq!(
        warnings("", "at = '5s'"),
        ["`each` with `at` runs the step for all nodes at once"]
    );
    assert_eq!(
        warnings("", "after = 'vote granted'"),
        ["`each` with `after` runs the step for all nodes at once"]
    );
    assert_eq!(
        warnings("cluster.replicas-per-master = 0", "then = '5s'"),
        ["this step will never run"]
    );
    assert!(warnings("", "then = '5s'").is_empty());
    assert!(warnings("cluster.masters = 1", "at = '5s'").is_empty());
}
