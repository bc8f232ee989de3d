//! Runs generated drills, and compares each result with the event log of the same run.
//!
//! The audit shares no computation with `reports`. It reads results as JSON and text, and from the
//! log only operations, versions, roles and faults. These cannot decide everything, so most checks have two
//! sides: what the log proves must be reported, and what it rules out must not.
//!
//! | variable | effect |
//! | --- | --- |
//! | `AUDIT_SEEDS=0..5000` | counts the contradictions of these drills by kind |
//! | `AUDIT_SEEDS=7` | prints this drill and its result, and shrinks it if it fails |
//! | `AUDIT_SERVER=PATH` | the real server; with `AUDIT_SEEDS`, it replaces the built-in nodes |
//! | `AUDIT_SAVE=FOLDER` | with a range of seeds, writes each drill that has a contradiction into this folder |
//! | `AUDIT_DRILLS=NAME,NAME` | runs only these files of `rare`, and prints their contradictions |
//! | `AUDIT_CAUSES=1` | leaves out the further runs that are not about causes |
//! | `PROPTEST_RNG_SEED=2` | chooses other drills for the default run |
//! | `PROPTEST_MAX_SHRINK_ITERS=0` | does not shrink |

#![allow(
    clippy::expect_used,
    clippy::panic,
    clippy::print_stdout,
    clippy::unwrap_used,
    clippy::wildcard_enum_match_arm
)]

/// Records a contradiction of this kind, with the values that show it, unless the condition holds.
macro_rules! require {
    ($run:expr, $holds:expr, $kind:expr $(, $evidence:expr)* $(,)?) => {{
        let holds: bool = $holds;
        if !holds {
            $run.contradict($kind, &[$(format!("{:?}", $evidence)),*]);
        }
    }};
}

mod actions;
mod case;
mod causes;
mod clients;
mod descent;
mod drills;
mod each_cause;
mod each_remedy;
mod edit;
mod explanations;
mod failovers;
mod formats;
mod log;
mod losses;
mod outages;
mod relations;
mod result;
mod run;
mod seeds;
mod sentences;
mod settings;
mod span;
mod stale_reads;
mod statements;
mod stories;
mod verdict;
mod vocabulary;
mod warnings;
mod weather;

use std::collections::BTreeMap;
use std::env;
use std::fs::File;
use std::io::Write;
use std::path::Path;
use std::process::Command;

use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::{Config, RngSeed, TestError, TestRunner};
use rayon::prelude::*;
use redrill_testing::{Generated, OpenFailures};

use case::Case;
use run::{Contradictions, Run};

const AUDIT: Generated<'_> = Generated {
    part: "audit",
    prefix: "AUDIT",
    test: "--test audit results_agree",
};

const QUICK_DRILLS: usize = 5;
const BUILT_IN_DRILLS: usize = 50;
const REAL_DRILLS: usize = 2;

/// Drills that once had a contradiction. We keep their text, because a seed changes with the generator.
#[test]
#[ignore = "slow"]
fn rare_drills_agree_with_their_event_logs() {
    let open = OpenFailures::of(AUDIT.part);
    let folder = Path::new("tests/audit/rare");
    let only = env::var("AUDIT_DRILLS").ok();
    let mut surprises: Vec<String> = open
        .names()
        .filter(|name| !folder.join(format!("{name}.toml")).exists())
        .map(|name| format!("{name} has no file"))
        .collect();
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_stem().unwrap().to_str().unwrap();
        if only
            .as_ref()
            .is_some_and(|wanted| !wanted.split(',').any(|each| each == name))
        {
            continue;
        }
        let found = audit(&Case::written(&std::fs::read_to_string(&path).unwrap()));
        if only.is_some() {
            println!("{name}: {found:#?}");
        }
        let surprise = open.surprise(name, found.keys().next().copied());
        surprises.extend(surprise.map(|why| format!("{name} {why}: {found:#?}")));
    }
    assert!(
        surprises.is_empty(),
        "{}\ncargo t --test audit rare_drills -- --ignored",
        surprises.join("\n")
    );
}

#[test]
fn a_few_drills_agree_with_their_event_logs() {
    for seed in default_seeds().take(QUICK_DRILLS) {
        assert_consistent(seed, None);
    }
}

#[test]
#[ignore = "slow"]
fn results_agree_with_their_event_logs() {
    let Some(seeds) = AUDIT.chosen_seeds() else {
        default_seeds()
            .take(BUILT_IN_DRILLS)
            .skip(QUICK_DRILLS)
            .for_each(|seed| assert_consistent(seed, None));
        return;
    };
    let server = env::var("AUDIT_SERVER").ok();
    if let [seed] = seeds[..] {
        let case = draw(seed, server.as_deref()).current();
        println!("{case}");
        println!("{:#}", Run::new(&case).json);
        assert_consistent(seed, server.as_deref());
    } else {
        count_by_kind(seeds, server.as_deref());
    }
}

#[test]
#[ignore = "needs Redis"]
fn results_of_real_servers_agree_with_their_event_logs() {
    if env::var_os("AUDIT_SEEDS").is_some() {
        return;
    }
    let server = env::var("AUDIT_SERVER").unwrap_or_else(|_| "redis-server".to_owned());
    if !cfg!(all(target_os = "linux", target_arch = "x86_64")) {
        not_run("real servers need Linux on x86-64");
    } else if Command::new(&server).arg("--version").output().is_err() {
        assert!(env::var_os("CI").is_none(), "{server} is not installed");
        not_run(&format!("{server} is not installed"));
    } else {
        // An average drill takes several seconds on real servers.
        let small = default_seeds().filter(|seed| draw(*seed, None).current().is_small());
        small
            .take(REAL_DRILLS)
            .for_each(|seed| assert_consistent(seed, Some(&server)));
    }
}

fn default_seeds() -> impl Iterator<Item = u64> {
    let sample: u64 = env::var("PROPTEST_RNG_SEED").map_or(1, |text| text.parse().unwrap());
    let first = sample.wrapping_sub(1).wrapping_mul(1000);
    (0..).map(move |index| first.wrapping_add(index))
}

fn runner(seed: u64) -> TestRunner {
    TestRunner::new(Config {
        rng_seed: RngSeed::Fixed(seed),
        max_shrink_iters: Config::default().max_shrink_iters.min(100),
        failure_persistence: None,
        ..Config::default()
    })
}

fn draw(seed: u64, server: Option<&str>) -> impl ValueTree<Value = Case> {
    let cases = drills::cases(seed, server.map(str::to_owned));
    cases.new_tree(&mut runner(seed)).unwrap()
}

fn audit(case: &Case) -> Contradictions {
    let audited = std::panic::catch_unwind(|| {
        let run = Run::new(case);
        run.check();
        causes::check(&run);
        if env::var_os("AUDIT_CAUSES").is_none() {
            relations::check(&run);
        }
        run.into_contradictions()
    });
    audited.unwrap_or_else(|_| [("the drill panics", String::new())].into())
}

/// Shrinking keeps the kind of the contradiction, so that it does not drift to another mistake.
fn assert_consistent(seed: u64, server: Option<&str>) {
    let tree = draw(seed, server);
    let found = audit(&tree.current());
    let Some(kind) = found.keys().next() else {
        return;
    };
    for (kind, evidence) in &found {
        println!("{kind}: {evidence}");
    }
    let shrunk = runner(seed).run_one(tree, |case| match audit(&case).remove(kind) {
        Some(evidence) => Err(TestCaseError::fail(evidence)),
        None => Ok(()),
    });
    let command = command(seed, server);
    match shrunk {
        Err(TestError::Fail(evidence, case)) => panic!("{kind}: {evidence}\n\n{case}\n{command}"),
        _ => panic!("{kind}, but not when the drill ran again\n{command}"),
    }
}

fn command(seed: u64, server: Option<&str>) -> String {
    match server {
        Some(path) if env::var_os("AUDIT_SERVER").is_none() => {
            format!("AUDIT_SERVER={path} {}", AUDIT.command(seed))
        }
        Some(_) | None => AUDIT.command(seed),
    }
}

fn count_by_kind(seeds: Vec<u64>, server: Option<&str>) {
    let total = seeds.len();
    let failed: BTreeMap<u64, Contradictions> = seeds
        .into_par_iter()
        .map(|seed| (seed, audit(&draw(seed, server).current())))
        .filter(|(_, found)| !found.is_empty())
        .collect();
    let mut by_kind: BTreeMap<&str, Vec<u64>> = BTreeMap::new();
    for (seed, found) in &failed {
        if let Some(folder) = env::var_os("AUDIT_SAVE") {
            let drill = draw(*seed, server).current().to_string();
            std::fs::write(Path::new(&folder).join(format!("seed-{seed}.toml")), drill).unwrap();
        }
        for kind in found.keys() {
            by_kind.entry(kind).or_default().push(*seed);
        }
    }
    for (kind, seeds) in by_kind {
        println!("{:5}  {kind}", seeds.len());
        for seed in seeds.iter().take(6) {
            println!("         seed {seed}: {:.1200}", failed[seed][kind]);
        }
    }
    for (cause, counts) in causes::COUNTS.lock().unwrap().iter() {
        println!(
            "{}: {counts:?}",
            cause.map_or("stories with a cause".to_owned(), |cause| format!(
                "{cause:?}"
            ))
        );
    }
    println!("{} of {total} drills have a contradiction", failed.len());
    if let Some(seed) = failed.keys().next() {
        panic!("to shrink the first one: {}", command(*seed, server));
    }
}

/// The harness would hide `eprintln!`. `.ci/run` prints the file in its summary.
fn not_run(why: &str) {
    let line = format!("NOT RUN: the audit of real servers: {why}\n");
    std::io::stderr().write_all(line.as_bytes()).unwrap();
    if let Some(path) = env::var_os("TESTS_NOT_RUN") {
        let file = File::options().append(true).create(true).open(path);
        file.unwrap().write_all(line.as_bytes()).unwrap();
    }
}
