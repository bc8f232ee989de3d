//! The first remedy of a drill loses no more writes than it says, also with lengths and seeds that its search has not tried.
//!
//! `REMEDY_SEEDS=0..300` chooses the drills. A single seed prints its answer.

use std::collections::BTreeMap;
use std::ops::Range;

use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use redrill::Drill;
use redrill_reports::remedies::{Harm, Remedy};
use redrill_testing::Generated;

const REMEDIES: Generated<'_> = Generated {
    part: "remedies",
    prefix: "REMEDY",
    test: "--test main remedy_costs",
};

/// The search tries a third, and three times as long.
const FACTORS: [f64; 2] = [0.6, 2.0];

/// A loss in one run of five can make the first few look six times as bad, so all of them must show it too.
const SEEDS: [Range<u64>; 2] = [5000..5008, 5000..5100];

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Verdict {
    NoRemedy,
    AsItSays,
    LosesMore,
}

/// The same seed gives the same drill, apart from the length of its fault.
fn draw(seed: u64, factor: f64) -> String {
    let mut dice = ChaCha8Rng::seed_from_u64(seed);
    let timeout_ms = *[1000, 2000, 5000].choose(&mut dice).unwrap();
    let lasts_ms = (f64::from(timeout_ms) * dice.random_range(0.5..4.0) * factor).round();
    let faults = [
        "crash = 'm1', restart-after",
        "crash = 'm1', how = 'power-off', restart-after",
        "crash = 'm1', how = 'shutdown', restart-after",
        "crash = ['m1', 'replica-of:m1'], how = 'power-off', restart-after",
        "stall = 'm1', for",
        "cut = 'm1', for",
        "partition = [['m1', 'c1'], 'rest'], for",
        "partition = ['m1', 'replica-of:m1'], for",
        "fill-disk = 'm1', for",
    ];
    let settings = [
        "",
        "config.appendonly = 'yes'",
        "config.appendonly = 'yes'\nconfig.min-replicas-to-write = 1",
        "config.save = '5 1'",
        "cluster.replicas-per-master = 2",
    ];
    let (setting, fault) = (
        settings.choose(&mut dice).unwrap(),
        faults.choose(&mut dice).unwrap(),
    );
    let (step, duration_ms) = match fault.strip_suffix(", for") {
        Some(open) if !open.starts_with("stall") && dice.random_bool(0.3) => {
            (open.to_owned(), lasts_ms + 1000.0)
        }
        _ => (
            format!("{fault} = '{lasts_ms}ms'"),
            lasts_ms + f64::from(4000 + 2 * timeout_ms),
        ),
    };
    format!(
        "duration = '{duration_ms}ms'\nconfig.cluster-node-timeout = {timeout_ms}\nworkload.clients = {{ count = 2, rate = '20/s' }}\n{setting}
        step = [{{ at = '1s', {step} }}]"
    )
}

fn lost(text: &str, changes: &[String], seeds: Range<u64>) -> f64 {
    let drill = Drill::parse(text).unwrap().seeds(seeds);
    // The search pins the duration of its own drill.
    let mut changes = changes
        .iter()
        .filter(|change| !change.starts_with("duration="));
    let drill = changes.try_fold(drill, |drill, change| drill.set(change));
    let runs = drill.unwrap().simulate(&|_| ()).unwrap().summary.runs;
    Harm::means(&runs)[&Harm::LostWrites].value
}

/// The highest number of lost writes that a reader finds in its row and in its costs.
fn stated(remedy: &Remedy) -> f64 {
    let figures = remedy.losses.iter().filter_map(|cost| {
        let (_, figure) = cost
            .split_once("lost writes rise from")?
            .1
            .split_once(" to ")?;
        figure.trim_end_matches('.').replace(',', "").parse().ok()
    });
    figures.fold(remedy.means[&Harm::LostWrites].value, f64::max)
}

fn judge(seed: u64, prints: bool) -> Verdict {
    let text = draw(seed, 1.0);
    let drill = Drill::parse(&text).unwrap().seed(seed);
    let found = drill.what_helps().unwrap();
    if prints {
        println!("{text}\n{found}");
    }
    let Some(remedy) = found.remedies.first() else {
        return Verdict::NoRemedy;
    };
    let loses_more = FACTORS.into_iter().any(|factor| {
        let text = draw(seed, factor);
        SEEDS.into_iter().all(|seeds| {
            let [before, after] =
                [&[], &remedy.set[..]].map(|changes| lost(&text, changes, seeds.clone()));
            if prints {
                println!("{factor} times as long, {seeds:?}: {before} lost before, {after} after");
            }
            // Both are means of a few runs.
            after > 1.25 * before.max(stated(remedy)) + 1.0
        })
    });
    if loses_more {
        Verdict::LosesMore
    } else {
        Verdict::AsItSays
    }
}

#[test]
fn one_remedy_loses_no_more_writes_than_it_says() {
    assert_eq!(
        judge(0, false),
        Verdict::AsItSays,
        "{}",
        REMEDIES.command(0)
    );
}

#[test]
#[ignore = "slow"]
fn a_remedy_loses_no_more_writes_than_it_says_with_other_lengths_of_the_fault() {
    let seeds = REMEDIES.seeds([0, 3018]);
    let (mut by_verdict, mut results) = (BTreeMap::<Verdict, Vec<u64>>::new(), Vec::new());
    for &seed in &seeds {
        let verdict = judge(seed, seeds.len() == 1);
        by_verdict.entry(verdict).or_default().push(seed);
        results.push((
            seed,
            (verdict == Verdict::LosesMore).then(|| format!("{verdict:?}")),
        ));
    }
    for (verdict, seeds) in &by_verdict {
        println!(
            "{:5} {verdict:?} {:?}",
            seeds.len(),
            &seeds[..seeds.len().min(30)]
        );
    }
    REMEDIES.assert_only_listed_fail(results);
    assert!(
        by_verdict.contains_key(&Verdict::AsItSays),
        "no drill had a remedy"
    );
}
