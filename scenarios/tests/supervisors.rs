//! What runs the nodes. The orders of events are those of the controllers of Kubernetes 1.34.

use redrill::Drill;
use redrill_sim::WorldKind;
use redrill_sim::log::supervised::Happening::{self, *};
use redrill_sim::trace::{Event, Phase, ProcessChange, Trace};

/// Six pods, m1 to r3, on three hosts: m1 shares h1 with r1. Keys of the supervisor can follow.
const PODS: &str = "config = { cluster-node-timeout = 5000, appendonly = 'yes' }
workload.clients = { count = 1, rate = '5/s' }
cluster.hosts = { h1 = 'a', h2 = 'a', h3 = 'a' }
[supervisor]
starts-in = '2s'
";

const SET: &str = "kind = 'statefulset'\n";
const READY: &str = "readiness = { check = ['ping', 'in-sync'], period = '1s' }\n";

struct Story {
    trace: Trace,
    began_us: u64,
}

/// `top` are keys of the drill, and `step` begins after a second.
fn story_in(world: WorldKind, top: &str, supervisor: &str, step: &str) -> Story {
    let text = format!("{top}\n{PODS}{supervisor}\n[[step]]\nat = '1s'\n{step}");
    let drill = Drill::parse(&text).unwrap_or_else(|bad| panic!("{bad}"));
    let trace = redrill_sim::run(drill.scenario(), 0, world).unwrap().trace;
    let violations = redrill_sim::checkers::check(&trace).violations;
    assert_eq!(violations, [], "redrill run with this drill:\n{text}");
    let began = trace
        .records
        .iter()
        .find(|it| it.event.begins(Phase::Disturb));
    Story {
        began_us: began.unwrap().at_us,
        trace,
    }
}

fn story(top: &str, supervisor: &str, step: &str) -> Story {
    story_in(WorldKind::Event, top, supervisor, step)
}

impl Story {
    /// Seconds and events, until the faults are undone.
    fn events(&self) -> impl Iterator<Item = (f64, &Event)> {
        let records = self
            .trace
            .records
            .iter()
            .filter(|it| it.at_us >= self.began_us);
        let records = records.take_while(|it| !it.event.begins(Phase::Heal));
        records.map(|it| ((it.at_us - self.began_us) as f64 / 1e6, &it.event))
    }

    /// The second, the node and the words.
    fn all(&self, what: Happening) -> Vec<(f64, &str, &str)> {
        let each = self
            .events()
            .filter_map(|(at, event)| match event.supervised() {
                Some(it) if it.what == what => Some((
                    at,
                    &*self.trace.header.nodes[usize::from(it.node)].name,
                    &*it.words,
                )),
                _ => None,
            });
        each.collect()
    }

    fn nodes(&self, what: Happening) -> Vec<&str> {
        self.all(what).into_iter().map(|it| it.1).collect()
    }

    fn words(&self, what: Happening) -> Vec<&str> {
        self.all(what).into_iter().map(|it| it.2).collect()
    }

    fn at(&self, what: Happening, node: &str) -> f64 {
        self.all(what)
            .into_iter()
            .find(|it| it.1 == node)
            .unwrap()
            .0
    }

    fn count(&self, is_meant: fn(&Event) -> bool) -> usize {
        self.events().filter(|it| is_meant(it.1)).count()
    }

    fn starts(&self) -> usize {
        self.count(|it| {
            matches!(
                it,
                Event::Process {
                    change: ProcessChange::Started,
                    ..
                }
            )
        })
    }

    fn longest_stop_s(&self) -> f64 {
        let findings = redrill_sim::checkers::check(&self.trace);
        redrill_reports::measures::Measures::of(&self.trace, &findings).coverage_gap_ms / 1e3
    }

    fn missed(&self) -> Option<String> {
        self.trace.records.iter().find_map(|it| match &it.event {
            Event::FaultMissed { why, .. } => Some(why.in_drill()),
            _ => None,
        })
    }
}

#[test]
fn a_rolling_update_goes_from_the_last_pod_to_the_first_and_waits_for_each() {
    let run = story(
        "",
        &format!("{SET}{READY}min-ready = '3s'"),
        "rolling-update = 'all'",
    );
    let order = ["r3", "r2", "r1", "m3", "m2", "m1"];
    assert_eq!(run.nodes(Deleted), order);
    for pair in order.windows(2) {
        let waited = run.at(Deleted, pair[1]) - run.at(Ready, pair[0]);
        // After a master, it also waits for the replica of that.
        let most = if pair[0].starts_with('r') { 3.3 } else { 20.0 };
        assert!((2.99..most).contains(&waited), "{pair:?}: {waited}");
    }
    assert_eq!(
        run.count(|it| matches!(it, Event::AddressChanged { .. })),
        6
    );
}

#[test]
fn only_the_pre_stop_of_the_old_pods_keeps_a_rolling_update_from_stopping_writes() {
    let stop = |keys: &str, step| story("", &format!("{SET}{READY}{keys}"), step).longest_stop_s();
    assert!(stop("pre-stop = 'failover'", "rolling-update = 'all'") < 1.0);
    assert!(
        stop(
            "revision.new.pre-stop = 'failover'",
            "rolling-update = 'all'\nto = 'new'"
        ) > 3.0
    );
}

#[test]
fn a_rolling_update_spares_its_partition_and_ends_at_a_pod_that_is_never_ready() {
    let run = story("", &format!("{SET}partition = 4"), "rolling-update = 'all'");
    assert_eq!((run.nodes(Deleted), run.missed()), (vec!["r3", "r2"], None));
    let run = story(
        "duration = '20s'",
        &format!("{SET}revision.bad.readiness = 'role:none'"),
        "rolling-update = 'all'\nto = 'bad'",
    );
    assert_eq!(run.nodes(Deleted), ["r3"]);
    assert!(run.missed().unwrap().contains("still waited for r3"));
}

#[test]
fn a_new_pod_has_its_files_only_with_a_volume() {
    let erased = |volume: &str, step| {
        let run = story(
            "duration = '6s'\nconverge-within = '1s'",
            &format!("{SET}volume = '{volume}'"),
            step,
        );
        run.count(|it| matches!(it, Event::DiskErased { .. }))
    };
    let each = ["local", "pod", "none"]
        .map(|it| ["delete-pod = 'r1'", "crash = 'r1'"].map(|step| erased(it, step)));
    assert_eq!(each, [[0, 0], [1, 0], [1, 1]]);
}

#[test]
fn a_supervisor_restarts_what_its_policy_says_and_only_a_kubelet_ignores_the_length_of_a_crash() {
    let starts = |keys, step| story("duration = '4s'", keys, step).starts();
    assert_eq!(starts("", "crash = 'r1'"), 1);
    assert_eq!(starts("", "crash = 'r1'\nfor = '9s'"), 0);
    assert_eq!(starts(SET, "crash = 'r1'\nfor = '9s'"), 1);
    assert_eq!(starts("restart = 'on-failure'", "crash = 'r1'"), 1);
    assert_eq!(
        starts("restart = 'on-failure'", "crash = 'r1'\nhow = 'shutdown'"),
        0
    );
    assert_eq!(starts("restart = 'never'", "crash = 'r1'"), 0);
}

#[test]
fn a_liveness_probe_that_wants_pong_stops_a_node_that_loads_with_a_growing_back_off() {
    let run = |probes: &str| {
        story(
            "duration = '70s'\nconverge-within = '1s'\ndata.size = '2GB'",
            &format!("{SET}{probes}"),
            "crash = 'r1'",
        )
    };
    let impatient = run("liveness = { check = 'ping', period = '1s' }");
    assert_eq!(
        impatient.words(ProbeFailed)[0],
        "is stopped by its liveness probe: PING got LOADING"
    );
    let waits = impatient
        .words(BacksOff)
        .into_iter()
        .map(|it| it.split_once(" in ").unwrap().1);
    assert_eq!(Vec::from_iter(waits), ["1 s", "10 s", "20 s", "40 s"]);
    assert_eq!(
        run("liveness = { check = 'answer', period = '1s', failures = 12 }").all(ProbeFailed),
        []
    );
}

#[test]
fn a_liveness_probe_counts_only_failures_in_a_row() {
    let stall = |time| format!("stall = 'r1'\nhow = 'sigstop'\nfor = '{time}'\n");
    let failed = |steps: &str| {
        let keys = "liveness = { check = 'answer', period = '1s', failures = 4 }";
        story("duration = '20s'", keys, steps)
            .all(ProbeFailed)
            .len()
    };
    let short = stall("3s");
    assert_eq!(failed(&stall("9s")), 1);
    assert_eq!(
        failed(&format!(
            "{short}[[step]]\nat = '7s'\n{short}[[step]]\nat = '13s'\n{short}"
        )),
        0
    );
}

#[test]
fn a_startup_probe_holds_the_liveness_probe_back() {
    let keys = "liveness = { check = 'role:none', period = '1s' }\nstartup = { check = 'role:none', period = '1s', failures = 8 }";
    let run = story(
        "duration = '14s'\nconverge-within = '1s'",
        &format!("{SET}nodes = 'r1'\n{keys}"),
        "crash = 'r1'",
    );
    assert_eq!(
        run.words(ProbeFailed),
        ["is stopped by its startup probe: INFO lacks role:none"]
    );
    assert!(run.at(ProbeFailed, "r1") > 9.0);
}

#[test]
fn a_paused_process_passes_a_tcp_probe_and_is_killed_only_after_the_grace_period() {
    let run = |check| {
        let keys =
            format!("grace-period = '4s'\nliveness = {{ check = '{check}', period = '1s' }}");
        story(
            "duration = '15s'",
            &keys,
            "stall = 'r1'\nhow = 'sigstop'\nfor = '14s'",
        )
    };
    assert_eq!(run("tcp").all(ProbeFailed), []);
    let run = run("answer");
    let grace = run.at(Killed, "r1") - run.at(ProbeFailed, "r1");
    assert!((3.99..4.2).contains(&grace), "{grace}");
}

#[test]
fn a_budget_holds_the_second_eviction_back_until_the_first_pod_is_ready() {
    let run = |budget: &str| story("", &format!("{SET}{READY}{budget}"), "drain = 'h1'");
    let (free, held) = (run(""), run("[[budget]]"));
    assert_eq!(free.at(Deleted, "m1"), free.at(Deleted, "r1"));
    assert_eq!(held.nodes(Refused), ["r1"]);
    assert!(held.at(Deleted, "r1") > held.at(Ready, "m1"));
    assert!(held.words(Scheduled).iter().all(|it| !it.contains("h1")));
}

#[test]
fn a_drain_never_ends_if_the_budget_waits_for_a_pod_that_no_host_can_take() {
    for keys in [
        "volume = 'local'",
        "spread = 'apart'",
        "hard-spread = 'hosts'",
        "pod-address = 'host'",
    ] {
        let run = story(
            "duration = '15s'",
            &format!("{SET}{keys}\n[[budget]]"),
            "drain = 'h1'",
        );
        assert_eq!(run.nodes(Pending), ["m1"], "{keys}");
        assert!(
            run.missed()
                .unwrap()
                .ends_with("the budget redis allows no eviction")
        );
    }
}

#[test]
fn a_hard_spread_lets_a_pod_go_within_its_skew() {
    for keys in [
        "hard-spread = 'hosts'\nmax-skew = 2",
        "hard-spread = 'zones'",
    ] {
        let run = story(
            "duration = '3s'",
            &format!("{SET}{keys}\n[[budget]]"),
            "drain = 'h1'",
        );
        assert_eq!(run.nodes(Scheduled), ["m1"], "{keys}");
    }
}

#[test]
fn no_budget_holds_a_pod_that_has_not_started() {
    let run = story(
        "duration = '4s'",
        &format!("{SET}[[budget]]\nmax-unavailable = 0"),
        "delete-pod = 'r1'\n[[step]]\nat = '2500ms'\ndrain = 'h1'",
    );
    assert_eq!(run.nodes(Deleted), ["r1", "r1"]);
    assert_eq!(run.nodes(Refused), ["m1"]);
}

#[test]
fn a_kubelet_probes_readiness_at_once_or_in_the_first_round_after_the_delay() {
    for (delay, expected) in [("0s", 1.0), ("3s", 11.0)] {
        let run = story(
            "duration = '16s'",
            &format!("{SET}readiness = {{ check = 'tcp', initial-delay = '{delay}' }}"),
            "delete-pod = 'r1'",
        );
        let after_start = run.at(Ready, "r1") - run.at(Scheduled, "r1") - 2.0;
        assert!((after_start - expected).abs() < 0.3, "{after_start}");
    }
}

#[test]
fn a_server_that_gets_no_sigterm_is_killed_after_the_grace_period_of_its_probe() {
    let keys = "nodes = 'r1'\nsigterm = 'ignored'\nliveness = { check = 'role:none', period = '1s', grace-period = '3s' }";
    let run = story(
        "duration = '8s'\nconverge-within = '1s'",
        keys,
        "run = 'PING'\non = 'm1'",
    );
    assert_eq!(
        run.words(Killed)[0],
        "is killed after 3 s: it never got SIGTERM"
    );
}

#[test]
fn a_pod_with_the_address_of_its_host_keeps_it_until_it_moves() {
    let changes = |address: &str, step| {
        let run = story(
            "duration = '5s'",
            &format!("{SET}nodes = 'r1'\npod-address = '{address}'"),
            step,
        );
        run.count(|event| matches!(event, Event::AddressChanged { .. }))
    };
    let each = ["new", "host", "kept"]
        .map(|address| ["delete-pod = 'r1'", "drain = 'h1'"].map(|step| changes(address, step)));
    assert_eq!(each, [[1, 1], [0, 1], [0, 0]]);
}

#[test]
fn a_kubelet_restarts_the_pod_of_any_controller_at_once() {
    let run = story("duration = '4s'", "kind = 'pod'", "crash = 'r1'");
    assert_eq!(run.words(BacksOff), ["has ended, and starts again in 1 s"]);
}

#[test]
fn a_pod_with_two_budgets_is_never_evicted() {
    let budgets = "[[budget]]\nmax-unavailable = 6\n[[budget]]\nnodes = 'r1'";
    let run = story(
        "duration = '8s'",
        &format!("{SET}{budgets}"),
        "drain = 'h1'",
    );
    assert_eq!(
        (run.nodes(Deleted), run.nodes(Refused)),
        (vec!["m1"], vec!["r1"])
    );
}

#[test]
fn a_lost_host_keeps_its_pods_until_they_are_deleted_by_force() {
    let starts = |how: &str| {
        let steps = format!(
            "crash = 'host:h2'\nhow = 'power-off'\n[[step]]\nat = '2s'\ndelete-pod = 'm2'\n{how}"
        );
        story("duration = '40s'\nconverge-within = '1s'", SET, &steps).starts()
    };
    assert_eq!([starts(""), starts("how = 'force'")], [0, 1]);
}

#[test]
fn an_ordered_set_creates_no_pod_while_an_earlier_one_is_not_ready() {
    let steps =
        "stall = 'r1'\nhow = 'sigstop'\nfor = '20s'\n[[step]]\nat = '7s'\ndelete-pod = 'r2'";
    let starts = |order| {
        story(
            "duration = '14s'",
            &format!("{SET}{READY}start-order = '{order}'"),
            steps,
        )
        .starts()
    };
    assert_eq!([starts("ordered"), starts("parallel")], [0, 1]);
}

#[test]
fn a_set_that_is_scaled_down_loses_its_last_pods_for_good() {
    let run = story("", SET, "scale-down = 'redis'\nreplicas = 4");
    assert_eq!((run.nodes(Deleted), run.starts()), (vec!["r3", "r2"], 0));
    assert!(run.at(Deleted, "r2") > run.at(Deleted, "r3"));
    let run = story(
        "",
        &format!("{SET}start-order = 'parallel'"),
        "scale-down = 'redis'\nreplicas = 4",
    );
    assert_eq!(run.at(Deleted, "r2"), run.at(Deleted, "r3"));
}

#[test]
fn the_supervisor_acts_in_the_turmoil_world_too() {
    let run = story_in(
        WorldKind::Turmoil,
        "duration = '12s'",
        &format!("{SET}{READY}pre-stop = 'failover'"),
        "delete-pod = 'm1'",
    );
    assert_eq!(run.starts(), 1);
    assert!(run.longest_stop_s() < 1.0);
}

#[test]
fn mistakes_about_pods_name_the_way_out() {
    let step = "[[step]]\nat = '1s'\n";
    for (text, help) in [
        (
            format!("{step}delete-pod = 'm1'"),
            "add [supervisor] with kind",
        ),
        (format!("[supervisor]\n{SET}{step}drain = 'm1'"), "a `host`"),
        (
            format!("{PODS}{SET}{step}drain = 'host:h4'"),
            "there is no host `h4`",
        ),
        (
            format!("{PODS}{SET}{step}rolling-update = 'all'\nto = 'x'"),
            "[supervisor.revision.NAME]",
        ),
        (format!("{PODS}liveness = 'pong'"), "\"in-sync\""),
        (format!("{PODS}liveness.period = '1s'"), "add check"),
        (
            "[[supervisor]]\n[[supervisor]]".to_owned(),
            "`m1` has two supervisors",
        ),
    ] {
        let error = Drill::parse(&text).unwrap_err().to_string();
        assert!(error.contains(help), "{error}");
    }
}

/// What `redrill run` advises after this step.
fn repair(step: &str) -> String {
    let text = format!(
        "duration = '12s'\nconverge-within = '9s'\n{PODS}{SET}start-order = 'parallel'\n[[step]]\nat = '1s'\n{step}"
    );
    let outcome = Drill::parse(&text)
        .unwrap()
        .with_repairs(redrill_operate::add_repair)
        .seeds(0..1)
        .run()
        .unwrap();
    let aftermath = outcome.summary.runs[0]
        .measures
        .as_ref()
        .unwrap()
        .aftermath
        .as_ref();
    let advice = aftermath.unwrap().repair.as_ref().expect(&text);
    format!(
        "{}\n{}",
        advice.title.in_drill(),
        advice.commands.join("\n")
    )
}

#[test]
fn a_shard_on_a_lost_host_is_repaired_with_its_volumes_and_not_given_up() {
    let advice = repair("crash = 'host:h1'\nhow = 'power-off'\nreturns = 'never'");
    assert!(
        advice.contains("delete pod redis-0 --force") && !advice.contains("ADDSLOTS"),
        "{advice}"
    );
}

#[test]
fn when_all_pods_have_moved_the_repair_tells_masters_and_replicas_the_addresses() {
    let advice = repair("delete-pod = 'all'");
    assert!(
        advice.contains("CLUSTER MEET") && advice.contains("CLUSTER REPLICATE"),
        "{advice}"
    );
}
