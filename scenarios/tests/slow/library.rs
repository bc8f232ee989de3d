//! Runs drills of the library and checks the behaviour that they demonstrate. `conformance.rs` runs
//! all of them in both worlds.

use std::path::Path;

use rayon::prelude::*;
use redrill::{Drill, hunt};
use redrill_node::Engine;
use redrill_reports::diagnostics::RealNames;
use redrill_reports::diagnostics::naming::Identity;
use redrill_sim::WorldKind;
use redrill_sim::checkers::Verdict;
use redrill_sim::fault::syntax::{Lasts, Syntax};
use redrill_sim::fault::{FAULTS, FaultKind};
use redrill_sim::trace::{Event, FaultEvent};

#[test]
fn a_lower_node_timeout_gives_a_faster_failover() {
    let kill = Path::new(env!("CARGO_MANIFEST_DIR")).join("drills/kill-master.toml");
    let median = |timeout: &str| {
        let drill = Drill::from_file(&kill).unwrap();
        let drill = drill
            .set(format!("config.cluster-node-timeout={timeout}"))
            .unwrap();
        let outcome = drill.seeds(0..6).run().unwrap();
        outcome.assert_valid().summary.quantiles["write_gap_ms"].p50
    };
    let (low, high) = (median("2000"), median("5000"));
    assert!(low < 5000.0 && high > 6000.0, "{low} {high}");
}

/// The same log is judged again, so text that the director has written must know its nodes.
#[test]
fn with_real_names_the_explanations_of_each_drill_have_no_other_name() {
    redrill::LIBRARY.par_iter().for_each(|entry| {
        let drill = Drill::from_library(entry.name).unwrap().seed(0);
        let nodes = &drill.scenario().cluster.nodes;
        let real = nodes.iter().enumerate().map(|(index, node)| Identity {
            name: node.name.clone(),
            pod: Some(format!("pod{index}")),
            ..Identity::default()
        });
        let names = RealNames::new(&real.collect::<Vec<_>>());
        let judged_again = drill.run_with(|run| {
            let renamed = redrill::internal::with_real_names(run, &names).unwrap();
            let [before, after] = [run.summary, &renamed].map(|run| run.explanations());
            assert_eq!(before.len(), after.len(), "{}", entry.name);
            let stories = renamed.measures.iter().flat_map(|run| &run.stories);
            for text in stories.map(ToString::to_string).chain(after) {
                let mut words = text.split(|letter: char| !letter.is_alphanumeric());
                let old = words.find(|word| nodes.iter().any(|node| node.name == *word));
                assert_eq!(old, None, "{}: {text}", entry.name);
            }
        });
        assert_eq!(judged_again.unwrap().summary.runs.len(), 1);
    });
}

/// With `LONG_TESTS`, each drill runs with all later engines.
#[test]
fn every_drill_of_the_library_passes_with_its_own_engine_and_some_later_ones() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("drills");
    let files = std::fs::read_dir(folder).unwrap();
    let drills: Vec<_> = files.map(|entry| entry.unwrap().path()).collect();
    drills
        .par_iter()
        .for_each(|path| passes_with_later_engines(path));
}

fn passes_with_later_engines(path: &Path) {
    let stem = path.file_stem().unwrap().to_str().unwrap();
    let text = std::fs::read_to_string(path).unwrap();
    // Older engines lack behaviour that a drill shows.
    let own = Drill::from_file(path).unwrap().scenario().engine;
    // A drill about an upgrade is about these two versions: not every version can follow every other.
    let upgrades = text.matches("\nengine ").count() > 1;
    // Drills with a [sweep] take too long for more engines.
    let has_one_engine = upgrades || text.contains("\n[sweep]");
    let later = Engine::ALL.iter().filter(|engine| match has_one_engine {
        true => **engine == own,
        false => **engine >= own,
    });
    // One seed for each engine, because most rules are the same in several of them.
    let takes_all = redrill_testing::short_or_long(false, true);
    // The drills take different ones, so that each engine gets about two of them.
    let is_taken =
        |seed: u64| takes_all || seed == 0 || (seed + stem.len() as u64).is_multiple_of(16);
    for (seed, engine) in (0_u64..).zip(later).filter(|it| is_taken(it.0)) {
        let engine = engine.name();
        let drill = Drill::from_file(path).unwrap();
        let drill = drill.set(format!("engine={engine}")).unwrap();
        let outcome = drill.seeds(seed..seed + 1).run().unwrap();
        let failures = &outcome.summary.failures;
        // In Valkey 9.1, some failovers wait for the retry time (docs/reference/engines.md).
        let passed = match engine {
            "valkey-9.1" if engine != own.name() => outcome.summary.verdict == Verdict::Valid,
            _ => outcome.passed(),
        };
        // Before Valkey 9, a replica can stay behind another replica for good.
        let is_known = |words: &str| words.contains("known bug redis-15472");
        let is_excused = !failures.is_empty() && failures.iter().all(|it| is_known(&it.words));
        assert!(passed || is_excused, "{engine}, {stem}: {failures:#?}");
    }
}

/// The newest ones, and a sample of the others.
#[test]
fn drills_that_once_raised_a_false_alarm_pass() {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/false-alarms.toml");
    let all = hunt::read(&file).unwrap();
    let (older, newest) = all.split_at(all.len() - 5);
    let failed = redrill_testing::sample(older, 8)
        .chain(newest)
        .filter_map(|it| {
            let (problem, seed) = (it.problem()?, it.case.seed);
            Some(format!("{problem}\nwith seed {seed}:\n{}", it.case.text()))
        });
    let failed = Vec::from_iter(failed);
    assert!(failed.is_empty(), "{}", failed.join("\n"));
}

/// The documentation tells users about these alarms, so the list must not outlive them.
#[test]
fn drills_with_an_open_alarm_still_raise_it() {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/open-alarms.toml");
    let without_counts = |text: &str| text.replace(|c: char| c.is_ascii_digit() || c == 's', "");
    let mut gone = hunt::read(&file).unwrap();
    assert!(!gone.is_empty());
    gone.retain(|open| {
        let alarms = open.case.run(WorldKind::Event).alarms;
        let text = |it: &hunt::Alarm| format!("{}: {}", it.kind.code(), it.words);
        !(alarms.iter()).any(|it| without_counts(&text(it)) == without_counts(&open.found))
    });
    let gone: Vec<String> = gone.into_iter().map(|open| open.found).collect();
    assert!(
        gone.is_empty(),
        "move a drill to false-alarms.toml if its cause was mended, or else find another seed: {gone:#?}"
    );
}

#[test]
fn a_sufficient_node_timeout_causes_no_false_failover() {
    let low = Path::new(env!("CARGO_MANIFEST_DIR")).join("drills/timeout-too-low.toml");
    let drill = Drill::from_file(&low).unwrap();
    let drill = drill.set("config.cluster-node-timeout=5000").unwrap();
    let outcome = drill.seeds(0..4).run().unwrap();
    assert_eq!(outcome.summary.quantiles["false_failovers"].max, 0.0);
    assert!(!outcome.passed(), "the drill expects the opposite");
}

#[test]
fn the_lagging_replica_is_not_promoted() {
    let lags = Path::new(env!("CARGO_MANIFEST_DIR")).join("drills/replica-lags.toml");
    let outcome = Drill::from_file(&lags).unwrap().seeds(0..4).run().unwrap();
    for run in &outcome.summary.runs {
        let failovers = &run.measures.as_ref().unwrap().failovers;
        let promoted: Vec<&str> = failovers.iter().map(|it| it.promoted.as_str()).collect();
        assert_eq!(promoted, ["r1b"], "seed {}", run.seed);
    }
}

/// The drill in which a master is killed during a reshard.
fn reshard(engine: &str, loses: &str) -> Drill {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("drills/reshard-loses-a-master.toml");
    let drill = Drill::from_file(&path).unwrap();
    let drill = drill.set(format!("engine={engine}")).unwrap();
    drill.set(format!("step.2.crash={loses}")).unwrap()
}

#[test]
fn migrating_slots_survive_the_loss_of_a_master_since_valkey_8() {
    for loses in ["m1", "m2"] {
        // With seed 23 the replica of the target receives an outdated claim of the source before
        // the claim of its master.
        for seeds in [0..3, 23..24] {
            let outcome = reshard("valkey-8.0", loses).seeds(seeds).run().unwrap();
            let failures = &outcome.summary.failures;
            assert!(outcome.passed(), "{loses}: {failures:#?}");
        }
    }
}

#[test]
fn in_redis_7_an_importing_target_sees_no_owner_if_the_source_fails() {
    let drill = reshard("redis-7.0", "m1").set("workload.clients.rate=10/s");
    let outcome = drill
        .unwrap()
        .with_repairs(redrill_operate::add_repair)
        .seeds(0..3)
        .run()
        .unwrap();
    let lines = outcome.summary.explanations.join("\n");
    assert!(!outcome.passed());
    assert!(
        lines.contains("m2 still imports slot 100 from a master that was replaced"),
        "{lines}"
    );
    let repair = outcome.summary.repair().expect(&lines).commands.join("\n");
    assert!(
        repair.contains("SETSLOT 100 NODE") && repair.contains(" move_slots r1 100"),
        "{repair}"
    );
}

/// A short drill with this text at its end.
fn short(text: &str) -> Drill {
    let start = "duration = '9s'\nconfig.cluster-node-timeout = 1000\ncluster.zones = ['a', 'b']\n\
                 [workload]\nclients = { count = 1, rate = '20/s' }";
    Drill::parse(format!("{start}\n{text}")).unwrap()
}

/// What the event log says about each fault that began.
fn faults_in(drill: &Drill, world: WorldKind) -> Vec<(FaultKind, Vec<u16>)> {
    let trace = redrill_sim::run(drill.scenario(), 0, world).unwrap().trace;
    assert_eq!(redrill_sim::checkers::check(&trace).violations, []);
    let began = trace
        .records
        .iter()
        .filter_map(|record| match record.event.fault()? {
            FaultEvent::Began { fault, targets, .. } => Some((fault, targets.nodes.to_vec())),
            FaultEvent::Ended(_) => None,
        });
    began.collect()
}

#[test]
fn the_weather_can_begin_every_fault_that_a_step_can() {
    let only_steps = "session poll wait preload delete-pod drain rolling-update scale-down";
    let is_fault = |it: &&Syntax| only_steps.split(' ').all(|name| name != it.name());
    for syntax in FAULTS.iter().map(|fault| &fault.syntax).filter(is_fault) {
        let lasts = if syntax.lasts == Lasts::Never {
            ""
        } else {
            "for = '2s'"
        };
        let [step, weather] = ["[[step]]\nat = '1s'", "[[weather.fault]]\nevery = '9s'"]
            .map(|table| short(&format!("{table}\n{}\n{lasts}", syntax.example)))
            .map(|drill| faults_in(&drill, WorldKind::Event));
        assert_eq!((step.len(), &step), (1, &weather), "{}", syntax.name());
    }
}

#[test]
fn the_weather_gives_a_new_address_to_another_node_each_time() {
    let drill = short("[[weather.fault]]\nrestart = 'one:replica'\naddress = 'new'\nevery = '2s'");
    for world in WorldKind::ALL {
        let faults = faults_in(&drill, *world);
        assert!(faults.iter().any(|fault| *fault != faults[0]), "{faults:?}");
    }
}

#[test]
fn a_failover_is_false_after_a_pause_by_the_weather_but_not_after_a_stall() {
    let stall = "stall = 'm1'\nhow = 'sigstop'\nfor = '5s'";
    let pause = "on = 'm1'\ncause = 'swap'\nlength = '5s'";
    for (table, fault, count) in [
        ("[[step]]\nat = '1s'", stall, 0.0),
        ("[[weather.fault]]\nevery = '4s'", stall, 0.0),
        ("[[weather.pause]]\nevery = '4s'", pause, 1.0),
    ] {
        let drill = short(&format!("{table}\n{fault}"));
        let measures = drill.run().unwrap().summary.quantiles;
        assert_eq!(measures["failovers"].max, 1.0, "{table}");
        assert_eq!(measures["false_failovers"].max, count, "{table}");
    }
}

#[test]
fn a_client_that_refreshes_seldom_notices_a_failover_late() {
    let [at_once, seldom] = ["", "refresh-interval = '10s'"].map(|refresh| {
        let drill = short(&format!("{refresh}\n[[step]]\nat = '1s'\ncrash = 'm1'"));
        let drill = drill.set("duration=20s").unwrap().seeds(0..4);
        drill.run().unwrap().summary.quantiles["write_gap_ms"].max
    });
    assert!(
        (3e3..11e3).contains(&(seldom - at_once)),
        "{at_once} {seldom}"
    );
}

#[test]
fn keys_that_expire_are_not_lost_but_writes_to_a_replaced_master_are() {
    let cut = "[[step]]\nat = '1s'\ncut = 'zone:a'\nfor = '6s'";
    for (steps, loses) in [("", false), (cut, true)] {
        let drill = short(&format!("ttl = '200ms'\nwrites = 1\n{steps}"));
        let drill = drill.set("cluster.zones=['a', 'b', 'c']").unwrap();
        let summary = drill.run().unwrap().summary;
        assert_eq!(summary.verdict, Verdict::Valid);
        assert_eq!(summary.quantiles["lost_acked_writes"].max > 0.0, loses);
    }
}

#[test]
fn keys_are_gone_after_their_ttl() {
    let steps =
        "[[step]]\nat = '3s'\nload.factor = 0\n[[step]]\nat = '8s'\nrun = 'DBSIZE'\non = 'r1'";
    for (ttl, is_empty) in [("1s", true), ("1m", false)] {
        let drill = short(&format!("ttl = '{ttl}'\n{steps}"));
        let run = redrill_sim::run(drill.scenario(), 0, WorldKind::Event).unwrap();
        let mut events = run.trace.records.iter().map(|record| &record.event);
        let is_zero =
            |it: &Event| matches!(it, Event::Operator { reply, .. } if reply.ends_with(" 0"));
        assert_eq!(events.any(is_zero), is_empty, "{ttl}");
    }
}
