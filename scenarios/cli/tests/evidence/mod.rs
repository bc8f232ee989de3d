//! With less evidence about a cluster, an answer may become unknown, but never wrong. With all of it, none is unknown.
//!
//! We draw a cluster with hidden troubles, and rehearse a drill that states them: that is the truth. Then redrill gets
//! a random part of what an operator could collect. The test uses only the command, and shares no code with `import`.
//! Both sides use the same simulation, so it tests what redrill concludes, not how nodes behave.
//!
//! CONTRIBUTING.md lists the variables for longer runs.

mod answers;
mod cluster;
mod collection;
mod pods;
mod printed;
mod referee;
mod rehearsal;
mod servers;
mod start;
mod statistics;
mod truth;

use std::panic::{AssertUnwindSafe, catch_unwind};

use redrill_testing::{Dice, Generated};

use crate::support::installed::needs;
use cluster::Cluster;
use collection::Collection;
use referee::{Case, Referee};
use servers::Servers;

#[test]
fn one_drawn_cluster_gives_no_wrong_answer() {
    judge_drawn(&[4]);
}

#[test]
#[ignore = "slow"]
fn drawn_evidence_gives_no_wrong_answer() {
    judge_drawn(&[28, 35, 39]);
}

fn judge_drawn(sample: &[u64]) {
    for_each_seed(
        ["evidence", "--test main evidence::drawn"],
        sample,
        |referee, case| {
            let cluster = Cluster::draw(&mut case.dice);
            let collection = Collection::draw(&mut case.dice, &cluster);
            referee.judge(case, &cluster, &collection, &cluster)
        },
    );
}

#[test]
#[ignore = "needs Redis, and the loopback addresses of Linux"]
fn real_servers_give_no_wrong_answer() {
    needs!(RedisServer, RedisCli);
    let program = std::env::var("EVIDENCE_SERVER").unwrap_or_else(|_| "redis-server".to_owned());
    for_each_seed(
        ["evidence-real", "--test main evidence::real"],
        &[0],
        |referee, case| {
            let mut cluster = Cluster::draw_with(&mut case.dice, 6, None);
            let servers = Servers::start(&program, &mut cluster, case.folder);
            let mut collection = Collection::draw(&mut case.dice, &cluster);
            if case.dice.one_in(2) {
                collection = collection.live();
            }
            referee.judge(case, &cluster, &collection, &servers)
        },
    );
}

/// A seed that fails keeps its files, and does not keep the others from running.
fn for_each_seed(
    [part, test]: [&str; 2],
    sample: &[u64],
    passes: impl Fn(&mut Referee, &mut Case<'_>) -> bool,
) {
    let mut referee = Referee::new();
    let generated = Generated {
        part,
        prefix: "EVIDENCE",
        test,
    };
    let mut results = Vec::new();
    for seed in generated.seeds(sample.iter().copied()) {
        let folder = tempfile::TempDir::with_prefix_in(
            format!("evidence-{seed}-"),
            env!("CARGO_TARGET_TMPDIR"),
        )
        .unwrap();
        let mut case = Case {
            seed,
            dice: Dice::new(seed),
            folder: folder.path(),
        };
        let result = catch_unwind(AssertUnwindSafe(|| passes(&mut referee, &mut case)));
        let failure = match result {
            Ok(true) => None,
            Ok(false) => Some("a wrong answer".to_owned()),
            Err(_) => Some("the test has panicked".to_owned()),
        };
        if failure.is_some() {
            eprintln!("  files: {}", folder.keep().display());
        }
        results.push((seed, failure));
    }
    eprintln!("{}", referee.statistics);
    generated.assert_only_listed_fail(results);
}
