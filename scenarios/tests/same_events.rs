//! A steered run is a drill: its file gives the same events, and looking changes nothing.
//!
//! `SCRIPT_SEEDS=0..1000` draws other scripts, and `SCRIPT_SERVER=PATH` replaces `redis-server` in the test with real servers.

use std::ops::Range;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use proptest::test_runner::{Config, RngSeed, TestError, TestRunner};
use redrill::{Drill, SteeredCluster};
use redrill_reports::summary::RunSummary;
use redrill_sim::WorldKind;
use redrill_sim::fault::FAULTS;
use redrill_sim::trace::Trace;
use redrill_testing::Generated;

const PODS: &str =
    "supervisor = { kind = 'statefulset', liveness = { check = 'ping', period = '1s' } }
    cluster.hosts = { h1 = 'a', h2 = 'a', h3 = 'a' }";

/// What the drill has beside its script.
const DRILLS: &[&str] = &[
    "",
    "",
    "duration = '6s'",
    "exam = true",
    "cluster = { zones = ['a', 'b', 'c'], formation = 'meet' }",
    "engine = 'valkey-9.0'\nconfig.appendonly = 'yes'",
    "config.requirepass = 'password-1'\nconfig.masterauth = 'password-1'",
    "next-start.appendonly = 'yes'",
    "supervisor.kind = 'process'",
    PODS,
    PODS,
    "duration = '20s'\nweather.pause = [{ on = 'all', cause = 'fork', rate = '6/min', length = '800ms' }]",
    "duration = '9s'\nstep = [{ at = '1s', jitter = '2s', crash = 'one:master', restart-after = '4s' }]",
    "duration = '8s'\nstep = [{ after = 'vote granted', cut = 'm3', for = '1s', optional = true }]",
    "duration = '30s'\nstep = [{ at = '1s', crash = 'm2' }, { then = '0s', wait = 'settled' }]",
    "duration = '15s'\nstep = [{ at = '1s', hang-disk = 'r3' }]",
    "cluster.node = [{ name = 'm1', address = '10.0.0.1:6379', slots = '0-5460' },
        { name = 'm2', address = '10.0.0.2:6379', slots = '5461-10922' },
        { name = 'm3', address = '10.0.0.3:6379', slots = '10923-16383' },
        { name = 'r1', address = '10.0.0.4:6379', replica-of = 'm1', state = 'out-of-sync' },
        { name = 'r2', address = '10.0.0.5:6379', replica-of = 'm2', state = 'down' },
        { name = 'r3', address = '10.0.0.6:6379', replica-of = 'm3' }]",
];

/// `NODE` becomes a selector.
const STEPS: &[&str] = &[
    "crash = NODE",
    "crash = NODE\nhow = 'power-off'",
    "crash = NODE\nhow = 'shutdown'\nrestart-after = '3s'",
    "crash = NODE\ndisk = 'empty'\nexpect = 'any'",
    "crash = NODE\nreturns = 'never'",
    "cut = NODE",
    "cut = NODE\nfor = '2s'\nexpect = 'failover'",
    "stall = NODE",
    "stall = NODE\nfor = '1500ms'",
    "stall = NODE\nfor = '5s'\nhow = 'sigstop'",
    "partition = ['minority', 'rest']",
    "block = { from = NODE, to = 'masters' }",
    "degrade = { between = [NODE, 'all'], loss = 0.2, delay = '+40ms' }",
    "mtu = { between = [NODE, 'all'], bytes = 1400 }",
    "overload = { node = NODE, steal = '90%' }",
    "restart = NODE",
    "restart = NODE\nengine = 'valkey-9.1'",
    "clock = { node = NODE, jump = '-3s' }",
    "slow-disk = { node = NODE, fsync = '200ms' }",
    "fill-disk = NODE",
    "hang-disk = NODE\nfor = '2s'",
    "resync = 'r1'",
    "run = 'CLUSTER FORGET {id:r2}'\non = NODE\noptional = true",
    "session = \"MULTI\\nINCR spare:a\\nEXEC\"\non = NODE\nfor = '1s'",
    "poll = 'PING'\non = 'm3'\nuntil = 'PONG'\noptional = true",
    "wait = 'settled'",
    "edit-config = 'appendonly yes'\non = NODE",
    "preload = 'masters'",
    "move-slots = { slots = '0-20', from = 'm1', to = 'm2' }",
    "load = { factor = 3 }",
    "delete-pod = NODE",
    "drain = 'r1'",
    "rolling-update = 'all'",
    "scale-down = 'redis'\nreplicas = 5",
];

const NODES: &[&str] = &[
    "m1",
    "m2",
    "r1",
    "one",
    "one:master",
    "master-of:slot:0",
    "m1,r2",
];

const TRIGGERS: &[&str] = &[
    "",
    "",
    "",
    "at = '300ms'",
    "at = '1500us'\njitter = '1s'",
    "after = 'possibly failing'\ndelay = '3ms'",
    "after = 'second vote granted'",
];

const COMMANDS: &[&str] = &[
    "INCR orders",
    "CLUSTER FAILOVER",
    "CLUSTER NODES",
    "DEBUG SLEEP 2",
    "NO SUCH",
];

#[derive(Clone, Debug)]
enum Line {
    Step(String),
    Command(&'static str, &'static str),
    Advance { ms: u64 },
    Heal(Index),
    AllowOutage(Index),
    WaitForFailover,
    WaitUntilHealthy,
}

#[derive(Clone, Debug)]
struct Case {
    keys: &'static str,
    script: Vec<Line>,
    seed: u64,
}

fn cases() -> impl Strategy<Value = Case> {
    let step =
        (select(TRIGGERS), select(STEPS), select(NODES)).prop_map(|(trigger, step, node)| {
            Line::Step(format!(
                "{trigger}\n{}",
                step.replace("NODE", &format!("'{node}'"))
            ))
        });
    let command = (select(&["m1", "r1", "r3"][..]), select(COMMANDS));
    let line = prop_oneof![
        6 => step,
        2 => command.prop_map(|(node, command)| Line::Command(node, command)),
        5 => prop_oneof![0..4000_u64, (0..30_u64).prop_map(|tenths| 100 * tenths)].prop_map(|ms| Line::Advance { ms }),
        4 => any::<Index>().prop_map(Line::Heal),
        1 => any::<Index>().prop_map(Line::AllowOutage),
        1 => Just(Line::WaitForFailover),
        1 => Just(Line::WaitUntilHealthy),
    ];
    (select(DRILLS), vec(line, 0..10), 0..1000_u64).prop_map(|(keys, script, seed)| Case {
        keys,
        script,
        seed,
    })
}

/// Goes on after each error, as a script may. `looks` is the largest time between two looks.
fn play(cluster: &SteeredCluster<'_>, script: &[Line], looks: Option<Duration>) {
    let look = || {
        drop((
            cluster.nodes(),
            cluster.is_healthy(),
            cluster.replicas_of("m1"),
            cluster.drill(),
        ))
    };
    let mut started = Vec::new();
    for line in script {
        match line {
            Line::Step(text) => started.extend(cluster.step(text)),
            Line::Command(node, command) => drop(cluster.command(node, command)),
            Line::Advance { ms } => {
                let mut left = Duration::from_millis(*ms);
                while !left.is_zero() {
                    let part = looks.map_or(left, |looks| looks.min(left));
                    // Unlike `advance`, a wait does not panic at the end of a drill with weather.
                    drop(cluster.wait_until(part, || false));
                    left -= part;
                    looks.inspect(|_| look());
                }
            }
            Line::Heal(index) if !started.is_empty() => drop(index.get(&started).heal()),
            Line::AllowOutage(index) if !started.is_empty() => {
                _ = index.get(&started).allow_outage()
            }
            Line::Heal(_) | Line::AllowOutage(_) => {}
            Line::WaitForFailover => drop(cluster.wait_for_failover()),
            Line::WaitUntilHealthy => drop(cluster.wait_until_healthy()),
        }
        looks.inspect(|_| look());
    }
}

struct Run {
    trace: Trace,
    summary: RunSummary,
}

fn run(drill: Drill, world: WorldKind, seed: u64) -> Run {
    let server = std::env::var_os("SCRIPT_SERVER").unwrap_or("redis-server".into());
    let drill = match world {
        WorldKind::Real => drill.server(server).unwrap(),
        _ => drill.world(world),
    };
    let trace = Mutex::new(None);
    let drill = drill.seed(seed);
    let outcome = drill.simulate(&|run| *trace.lock().unwrap() = run.trace.cloned());
    Run {
        summary: outcome.unwrap().summary.runs.remove(0),
        trace: trace.into_inner().unwrap().unwrap(),
    }
}

/// Also returns the drill that the script has made.
fn steer(case: &Case, world: WorldKind, looks: Option<Duration>) -> (Run, String) {
    let (text, script) = (Arc::new(Mutex::new(String::new())), case.script.clone());
    let saved = Arc::clone(&text);
    let drill = short_drill(case.keys).script(move |cluster| {
        play(cluster, &script, looks);
        *saved.lock().unwrap() = cluster.drill();
        Ok(())
    });
    let run = run(drill, world, case.seed);
    (run, text.lock().unwrap().clone())
}

fn compare(steered: &Run, other: &Run, what: &str) -> Result<(), TestCaseError> {
    // A crash report of a real server differs between runs, and the hash leaves it out.
    let result = |run: &Run| (run.summary.trace_hash, run.summary.outcome());
    if result(steered) == result(other) {
        return Ok(());
    }
    let mut pairs = steered.trace.records.iter().zip(&other.trace.records);
    let difference = match pairs.find(|(one, other)| one != other) {
        Some((one, other)) => format!("{one:?}\n{other:?}"),
        None => format!("{:?}\n{:?}", steered.trace.header, other.trace.header),
    };
    Err(TestCaseError::fail(format!(
        "{what} differs:\n{difference}"
    )))
}

fn check(case: &Case, world: WorldKind) -> Result<(), TestCaseError> {
    let (steered, text) = steer(case, world, None);
    let file =
        Drill::parse(&text).map_err(|invalid| TestCaseError::fail(format!("{invalid}\n{text}")))?;
    compare(
        &steered,
        &run(file, world, case.seed),
        &format!("{text}\nthe file"),
    )?;
    let (watched, _) = steer(case, world, Some(Duration::from_millis(137)));
    compare(&steered, &watched, "the run with looks")
}

fn check_all(world: WorldKind, sample: Range<u64>, [part, test]: [&str; 2]) {
    let generated = Generated {
        part,
        prefix: "SCRIPT",
        test,
    };
    let mut results = Vec::new();
    for seed in generated.seeds(sample) {
        let mut runner = TestRunner::new(Config {
            cases: 1,
            rng_seed: RngSeed::Fixed(seed),
            failure_persistence: None,
            max_shrink_iters: 30,
            ..Config::default()
        });
        let failure = runner.run(&cases(), |case| check(&case, world)).err();
        if let Some(TestError::Fail(why, case)) = &failure {
            println!("seed {seed}: {why}\n{case:#?}");
        }
        results.push((seed, failure.map(|_| "the runs differ".to_owned())));
    }
    generated.assert_only_listed_fail(results);
}

/// Six nodes with a short node-timeout and little load.
fn short_drill(keys: &str) -> Drill {
    let text = format!(
        "config.cluster-node-timeout = 1000\nworkload.clients = {{ count = 1, rate = '10/s' }}\n{keys}"
    );
    Drill::parse(&text).unwrap()
}

#[test]
fn a_few_scripts_have_the_same_events_as_their_files() {
    check_all(
        WorldKind::Event,
        0..8,
        ["scripts", "--test main same_events::a_few_scripts"],
    );
}

#[test]
#[ignore = "slow"]
fn a_script_its_file_and_the_script_with_looks_have_the_same_events() {
    check_all(
        WorldKind::Event,
        8..60,
        ["scripts", "--test main same_events::a_script_its_file"],
    );
}

#[test]
#[ignore = "slow"]
fn they_do_in_the_turmoil_world() {
    check_all(
        WorldKind::Turmoil,
        200..201,
        ["scripts-real", "--test main same_events::they_do"],
    );
}

#[test]
#[ignore = "needs Redis"]
fn they_do_on_real_servers() {
    check_all(
        WorldKind::Real,
        300..301,
        ["scripts-real", "--test main same_events::they_do"],
    );
}

#[test]
fn a_script_that_only_looks_leaves_the_events_of_a_drill_as_they_are() {
    for keys in DRILLS.iter().filter(|keys| keys.contains("duration")) {
        let script = vec![Line::Advance { ms: 5000 }];
        let case = Case {
            keys,
            script,
            seed: 1,
        };
        let (watched, _) = steer(&case, WorldKind::Event, Some(Duration::from_millis(7)));
        let plain = run(short_drill(keys), WorldKind::Event, 1);
        assert!(watched.trace.records == plain.trace.records, "{keys}");
    }
}

#[test]
fn the_scripts_have_every_fault_and_each_step_is_valid() {
    for fault in FAULTS {
        let key = format!("{} = ", fault.syntax.name());
        assert!(STEPS.iter().any(|step| step.starts_with(&key)), "{key}");
    }
    // Only a script may leave out the `for` of a stall.
    for step in STEPS.iter().filter(|step| **step != "stall = NODE") {
        let step = step.replace("NODE", "'m1'");
        short_drill(&format!("{PODS}\n[[step]]\nat = '1s'\n{step}"));
    }
}
