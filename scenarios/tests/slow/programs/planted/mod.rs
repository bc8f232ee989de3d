//! Half of these programs have a bug. The referee is what each has counted by its own clock.
//!
//! `PLANTED_SEEDS=0..500` chooses the cases. A single seed prints its result.

mod shop;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use redrill::{Drill, DrillOutcome};
use redrill_testing::{Dice, Generated, short_or_long};

use self::shop::{Bug, Count, Job, Pace, Shop};

const PLANTED: Generated<'_> = Generated {
    part: "programs",
    prefix: "PLANTED",
    test: "--test slow planted::",
};

/// A failover takes less than half of it.
const LIMIT_S: u64 = 12;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Verdict {
    RightGreen,
    RightRed,
    /// Its bug has neither halved a rate nor exceeded the limit, so each verdict is right.
    MildBug,
    Undecided,
    FalseGreen,
    FalseRed,
}

fn draw_shop(dice: &mut Dice, has_bug: bool) -> Shop {
    let job = dice.pick(&[
        Job::Count,
        Job::Count,
        Job::CountAndWait,
        Job::UnderLock,
        Job::Receive,
    ]);
    let paces = [
        Pace::EveryMs(50),
        Pace::EveryMs(400),
        Pace::RandomMs(50),
        Pace::RandomMs(200),
        Pace::Bursts(20),
        Pace::Backlog,
        Pace::NoSleep,
    ];
    let pace = if job == Job::Receive {
        Pace::EveryMs(50)
    } else {
        dice.pick(&paces)
    };
    let workers = dice.pick(&[1, 2, 4]);
    let bugs: &[Bug] = match job {
        Job::UnderLock => &[Bug::LeaksLock],
        Job::Receive => &[Bug::Dies, Bug::SleepsLong, Bug::KeepsNode],
        Job::Count | Job::CountAndWait => {
            &[Bug::Dies, Bug::SleepsLong, Bug::SlowsDown, Bug::KeepsNode]
        }
    };
    let bug = dice.pick(bugs);
    let can_be_partial = bug == Bug::Dies && dice.one_in(2);
    Shop {
        job,
        pace,
        workers,
        has_heartbeat: dice.one_in(2),
        bug: has_bug.then_some(bug),
        buggy: if can_be_partial {
            workers.div_ceil(2)
        } else {
            workers
        },
    }
}

fn draw_drill(dice: &mut Dice, job: Job) -> String {
    let fault = dice.pick(&[
        "crash = 'm1'",
        "crash = 'm1', how = 'power-off'",
        "crash = 'm1', restart-after = '6s'",
        "stall = 'm1', for = '6s'",
        "cut = 'm1', for = '6s'",
        "cut = 'shop', for = '2s'",
    ]);
    let zones = dice.pick(&["['a']", "['a', 'b', 'c']\nnetwork.between-zones = '3ms'"]);
    let gap = if job == Job::Receive {
        "read-gap"
    } else {
        "write-gap"
    };
    format!(
        "duration = '{}s'\nconfig.cluster-node-timeout = 1000\nconfig.repl-diskless-sync-delay = 0\ncluster.zones = {zones}
        workload.clients = []\nprogram = [{{ name = 'shop' }}]\nstep = [{{ at = '{}ms', {fault} }}]
        expect.loss = 'any'\nexpect.client.shop.{gap} = 'max < {LIMIT_S}s'",
        dice.pick(&[20, 30]),
        2000 + dice.number_below(3000),
    )
}

fn judge(seed: u64, prints: bool) -> Verdict {
    let mut dice = Dice::new(seed);
    let shop = draw_shop(&mut dice, seed % 2 == 1);
    let text = draw_drill(&mut dice, shop.job);
    let count = Arc::new(Mutex::new(Count::default()));
    let result = Arc::clone(&count);
    let drill = Drill::parse(&text).unwrap().client("shop", move |cluster| {
        shop::run(cluster, shop, Arc::clone(&result))
    });
    let outcome = drill.seed(seed).simulate(&|_| ()).unwrap();
    let count = count.lock().unwrap();
    if prints {
        println!("{shop:?}\n{text}\n{count:?}\n{outcome}");
    }
    let is_broken = count.struck > 0
        && (2 * count.impaired >= shop.workers
            || count.longest_gap > Duration::from_secs(LIMIT_S + 4));
    match outcome.summary.outcome {
        DrillOutcome::Inconclusive => Verdict::Undecided,
        DrillOutcome::Pass if is_broken => Verdict::FalseGreen,
        _ if is_broken => Verdict::RightRed,
        _ if count.struck > 0 => Verdict::MildBug,
        DrillOutcome::Pass => Verdict::RightGreen,
        _ => Verdict::FalseRed,
    }
}

#[test]
fn a_program_is_red_only_with_a_bug_and_always_with_a_serious_one() {
    let seeds = PLANTED.seeds(0..short_or_long(16, 100));
    let results: Vec<_> = seeds
        .iter()
        .map(|&seed| (seed, judge(seed, seeds.len() == 1)))
        .collect();
    let mut by_verdict = BTreeMap::<Verdict, Vec<u64>>::new();
    for (seed, verdict) in &results {
        by_verdict.entry(*verdict).or_default().push(*seed);
    }
    for (verdict, seeds) in &by_verdict {
        println!(
            "{:5} {verdict:?} {:?}",
            seeds.len(),
            &seeds[..seeds.len().min(12)]
        );
    }
    let wrong = |verdict: Verdict| (verdict >= Verdict::FalseGreen).then(|| format!("{verdict:?}"));
    PLANTED.assert_only_listed_fail(
        results
            .iter()
            .map(|(seed, verdict)| (*seed, wrong(*verdict))),
    );
    let undecided = by_verdict.get(&Verdict::Undecided).map_or(0, Vec::len);
    assert!(
        undecided <= seeds.len().div_ceil(20),
        "more than 5 % are undecided"
    );
}
