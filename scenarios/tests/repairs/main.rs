//! Breaks a simulated cluster, shows redrill what an operator could collect, and types its answer into that same run.
//!
//! redrill tries a repair on a cluster that it has rebuilt from the evidence, so that run shares its assumptions. Here
//! the referee is the cluster that really broke: the scripts run in a real shell. Then the same run is repeated with each
//! simple way out, and redrill must keep as many acknowledged writes as the best of them.
//!
//! | variable | effect |
//! | --- | --- |
//! | `REPAIR_SEEDS=0..1000` | counts the verdicts of these random drills by kind |
//! | `REPAIR_STATES=all`, or `0..100` | the same for the states of one shard. `REPAIR_EVERY=7` takes each seventh |
//! | a single number | prints its drill, the evidence, the answers and what the shell did |
//! | `REPAIR_DRILL=NAME` | the same for this file of `drills` |
//! | `REPAIR_SAVE=FOLDER` | writes each case that is not repaired well into this folder, in the form of `drills` |
//! | `REPAIR_SERVER=PATH` | the real server; it replaces the built-in nodes |

#![allow(
    clippy::expect_used,
    clippy::panic,
    clippy::print_stdout,
    clippy::unwrap_used,
    clippy::wildcard_enum_match_arm
)]

mod answer;
mod broken;
mod case;
mod cluster;
mod evidence;
mod files;
mod hands;
mod keys;
mod operator;
mod referee;
mod saved;
mod shell;
mod simple;
mod states;
mod troubles;
mod writes;

use std::collections::BTreeMap;
use std::env;
use std::path::Path;

use redrill_sim::in_parallel;
use redrill_testing::{Generated, OpenFailures, parse_seeds, sample};

use case::Case;
use referee::{Saves, Verdict};

/// Of the clusters that a simple way repairs. In the samples, redrill must repair all.
const LEAST_REPAIRED: f64 = 0.95;

const REPAIRS: Generated<'_> = Generated {
    part: "repairs",
    prefix: "REPAIR",
    test: "--test repairs random_drill",
};

/// A case, before it is drawn or read.
struct Named {
    /// As in the list of open failures.
    name: String,
    /// The variable that selects only this case.
    selection: String,
}

/// The cases of one test.
struct Suite {
    /// A part of the name of the test.
    test: &'static str,
    cases: Vec<Named>,
    /// Whether each cluster must be repaired.
    is_sample: bool,
}

#[test]
fn a_few_repairs_keep_as_many_writes_as_the_best_simple_way() {
    judge_random_drills(&[0, 1], true);
}

#[test]
#[ignore = "slow"]
fn the_repair_of_a_random_drill_keeps_as_many_writes_as_the_best_simple_way() {
    let wanted = REPAIRS.chosen_seeds();
    let is_sample = wanted.is_none();
    judge_random_drills(&wanted.unwrap_or_else(|| (0..6).collect()), is_sample);
}

fn judge_random_drills(seeds: &[u64], is_sample: bool) {
    let suite = Suite {
        test: "random_drill",
        cases: numbered("seed", "REPAIR_SEEDS", seeds),
        is_sample,
    };
    suite.judge(|index, server| Case::drawn(seeds[index], server));
}

#[test]
#[ignore = "slow"]
fn the_repair_of_each_state_of_a_shard_keeps_as_many_writes_as_the_best_simple_way() {
    let states = states::all();
    let wanted = chosen_states(states.len() as u64);
    let is_sample = wanted.is_none();
    let numbers = wanted.unwrap_or_else(|| (0..states.len() as u64).step_by(307).collect());
    let suite = Suite {
        test: "each_state",
        cases: numbered("state", "REPAIR_STATES", &numbers),
        is_sample,
    };
    suite.judge(|index, server| states[numbers[index] as usize].case(server));
}

/// The open failures and each fourth of the others, or all with `LONG_TESTS`.
#[test]
#[ignore = "slow"]
fn the_repair_of_a_saved_drill_keeps_as_many_writes_as_the_best_simple_way() {
    let names = match env::var("REPAIR_DRILL") {
        Ok(name) => vec![name],
        Err(_) => {
            let open = OpenFailures::of(REPAIRS.part);
            let is_open = |name: &String| open.names().any(|listed| listed == name);
            let (listed, others): (Vec<_>, Vec<_>) = saved::names().into_iter().partition(is_open);
            listed.into_iter().chain(sample(others, 4)).collect()
        }
    };
    let named = |name: &String| Named {
        name: name.clone(),
        selection: format!("REPAIR_DRILL={name}"),
    };
    let suite = Suite {
        test: "saved_drill",
        cases: names.iter().map(named).collect(),
        is_sample: true,
    };
    suite.judge(|index, server| Case::saved(&names[index], server));
}

/// A seed would draw another case after the next change of the generator.
#[test]
fn each_open_failure_is_a_file_or_a_state() {
    let saved = saved::names();
    for name in OpenFailures::of(REPAIRS.part).names() {
        let is_known = name.starts_with("state-") || saved.iter().any(|file| file == name);
        assert!(is_known, "{name} is not in {}", saved::FOLDER);
    }
}

fn numbered(kind: &str, variable: &str, numbers: &[u64]) -> Vec<Named> {
    let named = |number: &u64| Named {
        name: format!("{kind}-{number}"),
        selection: format!("{variable}={number}"),
    };
    numbers.iter().map(named).collect()
}

/// `None` if the variable is not set. `count` is the number of all states.
fn chosen_states(count: u64) -> Option<Vec<u64>> {
    let numbers = match env::var("REPAIR_STATES").ok()?.as_str() {
        "all" => (0..count).collect(),
        text => parse_seeds(text).expect("REPAIR_STATES is all, or numbers as for seeds"),
    };
    let every = env::var("REPAIR_EVERY").map_or(1, |text| text.parse().unwrap());
    Some(numbers.into_iter().step_by(every).collect())
}

impl Suite {
    /// `case` gets the index of a case, and the path of the real server.
    fn judge(&self, case: impl Fn(usize, Option<&str>) -> Case + Sync) {
        let server = env::var("REPAIR_SERVER").ok();
        let jobs = std::thread::available_parallelism().map_or(1, usize::from);
        let verdicts = in_parallel(self.cases.len(), jobs, |index| {
            self.verdict(&self.cases[index].name, &case(index, server.as_deref()))
        });
        let (verdicts, saves): (Vec<Verdict>, Vec<Saves>) = verdicts.unwrap().into_iter().unzip();
        let mut by_verdict: BTreeMap<Verdict, Vec<&str>> = BTreeMap::new();
        for (case, verdict) in self.cases.iter().zip(&verdicts) {
            by_verdict.entry(*verdict).or_default().push(&case.name);
        }
        for (verdict, names) in &by_verdict {
            let first = names[..names.len().min(20)].join(" ");
            println!("{:5} {verdict:?} {first}", names.len());
        }
        for kind in [Saves::None, Saves::Files, Saves::Memory] {
            let count = saves.iter().filter(|own| **own == kind).count();
            println!("{count:5} repairs with saves: {kind:?}");
        }
        let needs_all = self.is_sample || repaired_share(&by_verdict) < LEAST_REPAIRED;
        let open = OpenFailures::of(REPAIRS.part);
        let server = server.map_or_else(String::new, |path| format!("REPAIR_SERVER={path} "));
        let mut surprises = String::new();
        for (Named { name, selection }, verdict) in self.cases.iter().zip(verdicts) {
            let has_failed = verdict.is_bad() || needs_all && verdict.is_missed();
            let failure = has_failed.then(|| format!("{verdict:?}"));
            if let Some(surprise) = open.surprise(name, failure.as_deref()) {
                let test = self.test;
                surprises += &format!(
                    "{name} {surprise}: {verdict:?}. Repeat it: {server}{selection} cargo t --test repairs {test} -- --include-ignored --nocapture\n"
                );
            }
        }
        assert!(surprises.is_empty(), "{surprises}");
        let is_idle =
            self.is_sample && self.cases.len() > 1 && !by_verdict.contains_key(&Verdict::Best);
        assert!(!is_idle, "the sample has no repair");
    }

    fn verdict(&self, name: &str, case: &Case) -> (Verdict, Saves) {
        let judged = referee::judge(case);
        if self.cases.len() == 1 {
            println!("{}", judged.story);
        }
        if judged.verdict >= Verdict::TooLate {
            println!("{name}: {:?}", judged.verdict);
            if let Some(folder) = env::var_os("REPAIR_SAVE") {
                case.save(&Path::new(&folder).join(format!("{name}.toml")));
            }
        }
        (judged.verdict, judged.saves)
    }
}

fn repaired_share(by_verdict: &BTreeMap<Verdict, Vec<&str>>) -> f64 {
    let count = |is_meant: fn(&Verdict) -> bool| -> usize {
        let meant = by_verdict.iter().filter(|(verdict, _)| is_meant(verdict));
        meant.map(|(_, numbers)| numbers.len()).sum()
    };
    let missed = count(|verdict| verdict.is_missed());
    let repaired = count(|verdict| *verdict == Verdict::Best);
    1.0 - missed as f64 / (missed + repaired).max(1) as f64
}
