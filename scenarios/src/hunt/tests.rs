use std::path::Path;

use redrill_node::{Bug, Engine, Fact};
use redrill_sim::failure::{EndlessLoop, Failure, Halt};
use redrill_sim::trace::{Event, Record};
use redrill_sim::{RunError, WorldKind};
use redrill_testing::{sample, short_or_long};
use toml::Table;

use super::guide::Guide;
use super::*;
use crate::drill;

#[test]
fn every_random_drill_is_valid() {
    let hunt = Hunt::new(Engine::ALL);
    for seed in 0..short_or_long(500, 3000) {
        let text = hunt.case(seed).text();
        if let Err(invalid) = drill::parse("drill.toml", "drill", &text, &[]) {
            unreachable!("seed {seed}: {invalid}\n{text}");
        }
    }
}

/// Masters, replicas of each, and spare nodes.
const TINY_CLUSTERS: [[u8; 3]; 5] = [[1, 0, 0], [1, 0, 1], [1, 1, 0], [2, 0, 0], [3, 0, 1]];

fn cluster_of([masters, replicas, spares]: [u8; 3]) -> String {
    format!("[cluster]\nmasters = {masters}\nreplicas-per-master = {replicas}\nspares = {spares}")
}

#[test]
fn tiny_clusters_get_valid_random_faults() {
    for text in TINY_CLUSTERS.map(cluster_of) {
        let parse = |text: &str| drill::parse("drill.toml", "drill", text, &[]).unwrap();
        let shape = generate::Shape::of(&parse(&text).scenario);
        for seed in 0..200 {
            let drill = generate::more_faults(seed, &text.parse().unwrap(), &shape, Style::Swarm);
            assert!(!parse(&drill.to_string()).scenario.steps.is_empty());
        }
    }
}

#[test]
fn random_faults_leave_time_for_the_steps_of_the_user() {
    let text = "step = [{ at = '2m', jitter = '5s', crash = 'm1' }]";
    let parse = |text: &str| drill::parse("drill.toml", "drill", text, &[]).unwrap();
    let shape = generate::Shape::of(&parse(text).scenario);
    for seed in 0..30 {
        parse(
            &generate::more_faults(seed, &text.parse().unwrap(), &shape, Style::Swarm).to_string(),
        );
    }
}

#[test]
fn an_empty_file_in_a_corpus_is_named() {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("cut.toml"), "").unwrap();
    let error = Guide::in_folder(folder.path().into()).unwrap_err();
    assert!(
        error.contains("cut.toml for the corpus: it has no step"),
        "{error}"
    );
}

#[test]
fn tiny_clusters_pass_their_exam() {
    for cluster in TINY_CLUSTERS.map(cluster_of) {
        let text = format!("exam = true\nduration = '1s'\n{cluster}");
        let (drill, seed) = (text.parse().unwrap(), 0);
        let result = Case { drill, seed }.run(WorldKind::Event);
        assert_eq!(
            (result.alarms, result.inconclusive),
            (Vec::new(), None),
            "{text}"
        );
    }
}

#[test]
fn a_seed_always_gives_the_same_results_on_any_number_of_threads() {
    let hunt = Hunt::new(&[Engine::Redis70]);
    let [one, two] = [1, 2].map(|jobs| hunt.run(&[0, 1, 2, 3, 4, 5], jobs).unwrap_or_default());
    assert_eq!(one, two);
    assert_eq!(one.runs, 6);
    let mut halves = hunt.run(&[3, 4, 5], 1).unwrap_or_default();
    halves.merge(hunt.run(&[0, 1, 2], 1).unwrap_or_default());
    assert_eq!((halves.digest, &halves.groups), (one.digest, &one.groups));
}

/// A guided hunt with short runs, in which a round soon shows nothing new.
fn guided(corpus: Option<&Path>) -> Hunt {
    let text = "config = { cluster-node-timeout = 200 }\nworkload = { clients = [] }\n".to_owned()
        + &cluster_of([1, 1, 0]);
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, text).unwrap();
    Hunt::in_drill(file.path()).unwrap().guided(corpus).unwrap()
}

#[test]
fn a_guided_hunt_changes_drills_and_depends_neither_on_threads_nor_on_how_seeds_are_divided() {
    let seeds = Vec::from_iter(0..48);
    let whole = guided(None).search(&seeds, 1).unwrap();
    let (mut hunt, mut parts) = (guided(None), Hunted::default());
    for part in seeds.chunks(20) {
        parts.merge(hunt.search(part, 2).unwrap());
    }
    assert_eq!(whole, parts);
    assert_ne!(whole.drills, hunt.unguided().run(&seeds, 2).unwrap().drills);
}

#[test]
fn a_second_hunt_changes_the_drills_of_its_corpus_and_repeats_none() {
    let (folder, seeds) = (tempfile::tempdir().unwrap(), Vec::from_iter(0..12));
    let mut first = guided(Some(folder.path()));
    let old = Vec::from_iter(seeds.iter().map(|it| first.case(*it).drill));
    first.search(&seeds, 2).unwrap();
    first.save_corpus().unwrap();
    let mut second = guided(Some(folder.path()));
    let new = Vec::from_iter(seeds.iter().map(|it| second.case(*it).drill));
    assert!(new.iter().all(|it| !old.contains(it)));
    let old_steps = Vec::from_iter(old.iter().flat_map(steps::of));
    let is_changed = |it: &&Table| steps::of(it).iter().any(|it| old_steps.contains(it));
    assert!(new.iter().filter(is_changed).count() > seeds.len() / 2);
    let (drill, seed) = (old[0].clone(), 0);
    let again = Case { drill, seed };
    let sights = second.sights_of(&again.run(WorldKind::Event));
    second.observe(&again, sights, []);
    assert_eq!(second.kept(), Some(0), "what the first hunt saw is not new");
}

#[test]
fn an_endless_loop_of_a_server_is_an_alarm_and_another_failure_of_the_world_is_not() {
    let scenario = drill::parse("d.toml", "d", "", &[]).unwrap().scenario;
    let alarm = |halt| {
        let error = RunError::World {
            world: WorldKind::Real,
            why: "m1 crashed: in any words".to_owned(),
        };
        let result = CaseResult::of_error(Failure { error, halt }, &scenario);
        result.alarms.first().map(|alarm| alarm.kind)
    };
    let endless = Halt::EndlessLoop(EndlessLoop {
        node: 0,
        has_circle: false,
        last_line: String::new(),
    });
    assert_eq!(alarm(Some(Box::new(endless))), Some(AlarmKind::Endless));
    assert_eq!(alarm(None), None);
}

#[test]
fn reasons_that_differ_only_in_numbers_are_counted_together() {
    let inconclusive = |seed, words: &str| {
        let inconclusive = Some(words.to_owned());
        let result = CaseResult {
            inconclusive,
            ..CaseResult::default()
        };
        Hunted::of(seed, result)
    };
    let mut hunted = inconclusive(3, "30 written keys could not be read");
    hunted.merge(inconclusive(4, "the cluster did not form"));
    hunted.merge(inconclusive(2, "20 written keys could not be read"));
    let reasons = hunted.reasons.iter().map(|it| (it.first_seed, it.runs));
    assert_eq!(reasons.collect::<Vec<_>>(), [(2, 2), (4, 1)]);
    assert_eq!(hunted.reasons[0].words, "20 written keys could not be read");
}

#[test]
fn every_saved_drill_of_the_museum_breaks_with_its_bug_and_passes_without() {
    let saved: Vec<Exhibit> = Exhibit::all()
        .filter(|exhibit| exhibit.saved_case().is_some())
        .collect();
    assert!(saved.len() >= 10, "{}", saved.len());
    let has_effect = |exhibit: &Exhibit| {
        let case = exhibit.saved_case();
        let case = case.map(|case| exhibit.with_bug(case, true));
        case.and_then(|case| exhibit.alarm(&case)).is_some()
    };
    let without = sample(&saved, 3).filter(|exhibit| !has_effect(exhibit));
    let without: Vec<&str> = without.map(|exhibit| exhibit.bug.name()).collect();
    assert!(without.is_empty(), "no effect: {without:?}");
}

/// The bugs that may have caused the first alarm of a drill.
fn suspects(case: &Case) -> Vec<Bug> {
    let AlarmKind::Broken(code) = case.run(WorldKind::Event).alarms[0].kind else {
        unreachable!("no invariant is broken");
    };
    let (scenario, seed) = (&case.scenario().unwrap(), case.seed);
    crate::run::culprit::Suspects { scenario, seed }.that_can_cause(code)
}

#[test]
#[ignore = "slow"]
fn a_known_bug_can_explain_its_own_drill() {
    let unexplained = Exhibit::all().filter(|exhibit| {
        let case = exhibit.saved_case().map(|it| exhibit.with_bug(it, true));
        let is_native = |case: &Case| !case.drill.contains_key("bugs");
        (case.filter(is_native)).is_some_and(|case| !suspects(&case).contains(&exhibit.bug))
    });
    assert_eq!(Vec::from_iter(unexplained), []);
}

#[test]
fn of_all_bugs_that_break_d_only_one_can_explain_a_replica_with_other_keys() {
    let drill = "bugs = 'skips-stream'\nengine = 'redis-8.8'\nduration = '10s'";
    let drill = toml::from_str(drill).unwrap();
    assert_eq!(
        suspects(&Case { drill, seed: 0 }),
        [Bug::HistoryOutlivesReset]
    );
}

#[test]
fn a_race_is_blamed_on_its_bug_and_not_on_one_whose_fix_shifts_the_timing() {
    let text = "engine = 'redis-8.8'\nduration = '2s'\nexam = true\n\
        cluster = { replicas-per-master = 2, zones = ['a', 'b'] }\n\
        config = { cluster-node-timeout = 1000, repl-diskless-sync-delay = 0 }\n\
        network = { between-zones = '50ms' }\nworkload = { clients = [] }";
    let (drill, seed) = (text.parse().unwrap(), 0);
    let first = Case { drill, seed };
    let blamed = first.with_next_seeds(0..40).filter_map(|case| {
        let mut alarms = case.run(WorldKind::Event).alarms.into_iter();
        let alarm = alarms.find(|it| it.words.ends_with("a node that is no master"))?;
        Some(Known::behind(&case, &alarm).map(|it| it.name))
    });
    assert_eq!(Vec::from_iter(blamed.take(3)), [Some("redis-15472"); 3]);
}

/// The known bug behind the first alarm of a drill, in one of its first 30 seeds.
fn first_blamed(text: &str) -> Option<&'static str> {
    let (drill, seed) = (text.parse().unwrap(), 0);
    let first = Case { drill, seed };
    let mut cases = first.with_next_seeds(0..30);
    let found = cases.find_map(|case| Some((case.run(WorldKind::Event).alarms.pop()?, case)));
    let (alarm, case) = found.expect("no seed raises an alarm");
    Known::behind(&case, &alarm).map(|known| known.name)
}

#[test]
fn a_former_master_may_ask_for_votes_after_the_late_request_of_a_replica() {
    let two_manual_failovers = "engine = 'redis-7.0'\nduration = '4s'\ncluster.replicas-per-master = 2\n\
        config.cluster-node-timeout = 2000\nworkload.clients = []\nstep = [\n\
        { at = '0s', degrade = { from = 'r3a', to = 'm3', delay = '+100ms' } },\n\
        { at = '0s', degrade = { from = 'r3b', to = 'm3', delay = '+100ms' } },\n\
        { at = '1s', on = 'r3a', run = 'CLUSTER FAILOVER' },\n\
        { at = '1090ms', on = 'r3b', run = 'CLUSTER FAILOVER', jitter = '20ms' }]";
    let (drill, seed) = (two_manual_failovers.parse().unwrap(), 0);
    let first = Case { drill, seed };
    let is_election_of_m3 = |record: &Record| {
        matches!(
            record.event,
            Event::Node {
                node: 2,
                fact: Fact::ElectionStarted { .. }
            }
        )
    };
    let mut results = first
        .with_next_seeds(0..30)
        .map(|case| case.run(WorldKind::Event));
    let result = results.find(|result| {
        result
            .trace
            .as_ref()
            .unwrap()
            .records
            .iter()
            .any(is_election_of_m3)
    });
    let alarms = result.expect("m3 never asks for votes").alarms;
    assert!(
        alarms.iter().all(|alarm| alarm.id != "candidate"),
        "{alarms:?}"
    );
}

/// The known bugs that a hunt in released servers names, each with its seeds.
fn causes(seeds: &[u64]) -> Vec<(Option<String>, Vec<u64>)> {
    let hunt = Hunt::new(Engine::ALL).in_servers(Servers::Released);
    let groups = hunt.run(seeds, 1).unwrap().groups.into_iter();
    groups.map(|group| (group.cause, group.seeds)).collect()
}

#[test]
#[ignore = "slow"]
fn two_drills_with_the_same_alarm_each_get_the_name_of_their_own_bug() {
    let [one, other] = [107_000_503, 107_001_962];
    assert_eq!(
        causes(&[one, other]),
        [
            (Some("valkey-969".into()), vec![one]),
            (Some("replica-without-data".into()), vec![other])
        ]
    );
}

#[test]
#[ignore = "slow"]
fn a_rare_race_is_blamed_on_the_fix_that_changes_the_run_last() {
    let seed = 108_000_484;
    assert_eq!(causes(&[seed]), [(Some("redis-15472".into()), vec![seed])]);
    let case = Hunt::new(Engine::ALL)
        .in_servers(Servers::Released)
        .case(seed);
    let drill = crate::Drill::parse(case.text()).unwrap().seed(seed);
    let summary = drill.simulate(&|_| {}).unwrap().summary;
    let words = &summary.runs[0].violations[0].words;
    assert!(
        words.contains("The likeliest cause is the known bug redis-15472"),
        "{words}"
    );
}

#[test]
#[ignore = "slow"]
fn an_alarm_that_two_races_raise_in_one_run_is_known() {
    let seed = 107_000_782;
    assert_eq!(causes(&[seed])[0], (Some("valkey-2811".into()), vec![seed]));
}

#[test]
fn an_exam_that_fails_because_of_an_open_slot_is_blamed_on_that_bug() {
    let open_slot = "engine = 'redis-6.2'\nexam = true\nduration = '2s'\nworkload.clients = []\n\
        config = { cluster-node-timeout = 1000, repl-diskless-sync-delay = 0 }\n\
        step = [{ at = '1s', on = 'm3', run = 'CLUSTER SETSLOT 6658 IMPORTING {id:m2}' }]";
    assert_eq!(first_blamed(open_slot), Some("redis-6339"));
}

#[test]
fn a_replica_need_not_stand_if_only_the_new_id_of_its_master_is_fail() {
    let text = "engine = 'redis-7.2'\nconfig.cluster-node-timeout = 5000\nstep = [\n\
        { at = '1s', crash = 'm2', restart-after = '3900ms', disk = 'empty' },\n\
        { at = '2s', on = 'r2', run = 'CLUSTER MEET {address:m2}' },\n\
        { at = '9s', crash = 'm2' }]";
    let (drill, seed) = (text.parse().unwrap(), 102_002_771);
    let alarms = Case { drill, seed }.run(WorldKind::Event).alarms;
    assert!(
        alarms.iter().all(|alarm| alarm.id != "asks-again"),
        "{alarms:?}"
    );
}

#[test]
fn random_drills_have_what_deployed_clusters_have() {
    let hunt = Hunt::new(&[Engine::Valkey91]);
    let drills = Vec::from_iter((0..200).map(|seed| hunt.case(seed).text()));
    let traits = "maxmemory ttl save requirepass announce-hostname client-ipv4 ADDSLOTSRANGE";
    for word in traits.split(' ') {
        let with = drills.iter().filter(|it| it.contains(&format!("{word} ")));
        assert!((3..100).contains(&with.count()), "{word}");
    }
}
