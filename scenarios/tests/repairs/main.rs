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
//! | a range of one, such as `7..8` | prints its drill, the evidence, the answers and what the shell did |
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
mod keys;
mod operator;
mod referee;
mod shell;
mod simple;
mod states;
mod troubles;
mod writes;

use std::collections::BTreeMap;
use std::env;

use redrill::sim::in_parallel;

use case::Case;
use referee::Verdict;

/// Of the clusters that a simple way repairs. In the samples, redrill must repair all.
const LEAST_REPAIRED: f64 = 0.95;

/// Equal replicas of a master without power, and two replicas with keys that their master has dropped.
const ONCE_WRONG: [usize; 2] = [2107, 2141];

#[test]
fn the_repair_of_a_random_drill_keeps_as_many_writes_as_the_best_simple_way() {
    let sample = (0..10).chain(ONCE_WRONG).collect();
    judge_all("REPAIR_SEEDS", sample, None, |seed, server| {
        Case::drawn(seed as u64, server)
    });
}

#[test]
fn the_repair_of_each_state_of_a_shard_keeps_as_many_writes_as_the_best_simple_way() {
    let states = states::all();
    let sample = (0..states.len()).step_by(307).collect();
    judge_all(
        "REPAIR_STATES",
        sample,
        Some(states.len()),
        |index, server| states[index].case(server),
    );
}

/// `None` if the variable is not set. `count` is the number of all cases, if there is one.
fn wanted(variable: &str, count: Option<usize>) -> Option<Vec<usize>> {
    let text = env::var(variable).ok()?;
    let range = match count.filter(|_| text == "all") {
        Some(count) => 0..count,
        None => {
            let (first, end) = text.split_once("..").expect("a range is FIRST..END");
            first.parse().unwrap()..end.parse().unwrap()
        }
    };
    assert!(!range.is_empty(), "{variable} has no case");
    let every = env::var("REPAIR_EVERY").map_or(1, |text| text.parse().unwrap());
    Some(range.step_by(every).collect())
}

fn judge_all(
    variable: &str,
    sample: Vec<usize>,
    count: Option<usize>,
    case: impl Fn(usize, Option<&str>) -> Case + Sync,
) {
    let wanted = wanted(variable, count);
    let is_sample = wanted.is_none();
    let least_repaired = if is_sample { 1.0 } else { LEAST_REPAIRED };
    let numbers = wanted.unwrap_or(sample);
    let server = env::var("REPAIR_SERVER").ok();
    let jobs = std::thread::available_parallelism().map_or(1, usize::from);
    let judged = in_parallel(numbers.len(), jobs, |index| {
        let judged = referee::judge(&case(numbers[index], server.as_deref()));
        if numbers.len() == 1 {
            println!("{}", judged.story);
        } else if judged.verdict >= Verdict::NoRepair("") {
            println!("{}: {:?}", numbers[index], judged.verdict);
        }
        judged.verdict
    });
    let mut by_verdict: BTreeMap<Verdict, Vec<usize>> = BTreeMap::new();
    for (number, verdict) in numbers.iter().zip(judged.unwrap()) {
        by_verdict.entry(verdict).or_default().push(*number);
    }
    for (verdict, numbers) in &by_verdict {
        let first = &numbers[..numbers.len().min(20)];
        println!("{:5} {verdict:?} {first:?}", numbers.len());
    }
    assert!(
        !is_sample || by_verdict.contains_key(&Verdict::Best),
        "the sample has no repair"
    );
    let is_short = repaired_share(&by_verdict) < least_repaired;
    let is_failure =
        |verdict: Verdict| verdict.is_bad() || is_short && matches!(verdict, Verdict::NoRepair(_));
    if let Some((verdict, numbers)) = by_verdict
        .iter()
        .rfind(|(verdict, _)| is_failure(**verdict))
    {
        let server = server.map_or_else(String::new, |path| format!("REPAIR_SERVER={path} "));
        let test = if count.is_some() {
            "each_state"
        } else {
            "random_drill"
        };
        panic!(
            "{verdict:?}. Repeat it: {server}{variable}={}..{} cargo t --test repairs {test} -- --nocapture",
            numbers[0],
            numbers[0] + 1
        );
    }
}

fn repaired_share(by_verdict: &BTreeMap<Verdict, Vec<usize>>) -> f64 {
    let count = |is_meant: fn(&Verdict) -> bool| -> usize {
        let meant = by_verdict.iter().filter(|(verdict, _)| is_meant(verdict));
        meant.map(|(_, numbers)| numbers.len()).sum()
    };
    let missed = count(|verdict| matches!(verdict, Verdict::NoRepair(_)));
    let repaired = count(|verdict| *verdict == Verdict::Best);
    1.0 - missed as f64 / (missed + repaired).max(1) as f64
}
