//! Breaks a simulated cluster, shows redrill what an operator could collect, and types its answer into that same run.
//!
//! redrill tries a repair on a cluster that it has rebuilt from the evidence, so that run shares its assumptions. Here
//! the referee is the cluster that really broke: the printed blocks run in a real shell, and we count the keys.
//!
//! | variable | effect |
//! | --- | --- |
//! | `REPAIR_SEEDS=0..1000` | counts the verdicts of these clusters by kind |
//! | `REPAIR_SEEDS=7..8` | prints this drill, the evidence, the answer and what the shell did |
//! | `REPAIR_SERVER=PATH` | the real server; with `REPAIR_SEEDS`, it replaces the built-in nodes |

#![allow(
    clippy::expect_used,
    clippy::panic,
    clippy::print_stdout,
    clippy::unwrap_used,
    clippy::wildcard_enum_match_arm
)]

mod answer;
mod cluster;
mod evidence;
mod keys;
mod referee;
mod shell;
mod troubles;

use std::collections::BTreeMap;
use std::env;
use std::ops::Range;

use redrill::sim::in_parallel;

use referee::Verdict;
use troubles::Case;

const DEFAULT_SEEDS: Range<u64> = 0..20;

#[test]
fn no_answer_about_a_broken_cluster_is_wrong_or_harmful() {
    let seeds = env::var("REPAIR_SEEDS").map_or(DEFAULT_SEEDS, |text| {
        let (first, end) = text.split_once("..").expect("REPAIR_SEEDS is FIRST..END");
        first.parse().unwrap()..end.parse().unwrap()
    });
    let seeds: Vec<u64> = seeds.collect();
    assert!(!seeds.is_empty(), "REPAIR_SEEDS has no seed");
    let server = env::var("REPAIR_SERVER").ok();
    let jobs = std::thread::available_parallelism().map_or(1, usize::from);
    let judged = in_parallel(seeds.len(), jobs, |index| {
        let judged = referee::judge(&Case::drawn(seeds[index], server.as_deref()));
        if seeds.len() == 1 {
            println!("{}", judged.story);
        }
        judged.verdict
    });
    let mut by_verdict: BTreeMap<Verdict, Vec<u64>> = BTreeMap::new();
    for (seed, verdict) in seeds.iter().zip(judged.unwrap()) {
        by_verdict.entry(verdict).or_default().push(*seed);
    }
    for (verdict, seeds) in &by_verdict {
        let first = &seeds[..seeds.len().min(12)];
        println!("{:5} {verdict:?} {first:?}", seeds.len());
    }
    if let Some((verdict, seeds)) = by_verdict.iter().rfind(|(verdict, _)| verdict.is_bad()) {
        let server = server.map_or_else(String::new, |path| format!("REPAIR_SERVER={path} "));
        panic!(
            "{verdict:?}. Repeat it: {server}REPAIR_SEEDS={}..{} cargo t --test repairs no_answer -- --nocapture",
            seeds[0],
            seeds[0] + 1
        );
    }
}
