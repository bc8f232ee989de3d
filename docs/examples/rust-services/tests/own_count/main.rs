//! The measures of a program agree with its own clock and count, or are bounds that hold.
//!
//! `OWN_COUNT_SEEDS=0..500` chooses the cases. A single seed prints its result.

mod shop;

use std::collections::BTreeMap;

use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rayon::prelude::*;
use redrill::sim::scenario::AnyMeasure;
use redrill::{Drill, EvaluatedExpectation};
use redrill_testing::Generated;

use shop::{Count, KEY, Library, Settings};

/// The drill undoes its faults then.
const DRILL_MS: f64 = 14_000.0;

/// The clock of the shop starts after its process, and sees a reply after its library.
const TOLERANCE_MS: f64 = 150.0;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Verdict {
    Agrees,
    Bound(&'static str),
    Wrong(&'static str),
}

fn draw(seed: u64) -> (Settings, String) {
    let mut dice = StdRng::seed_from_u64(seed);
    let libraries = [
        Library::Sync,
        Library::Async,
        Library::Pooled,
        Library::Fred,
    ];
    let settings = Settings {
        library: *libraries.choose(&mut dice).unwrap(),
        timeout_ms: *[None, Some(500), Some(2000)].choose(&mut dice).unwrap(),
        retries: *[None, Some(0), Some(2)].choose(&mut dice).unwrap(),
        reconnect_ms: *[None, Some(100), Some(1000), Some(6000)]
            .choose(&mut dice)
            .unwrap(),
        pause_ms: *[50, 50, 200].choose(&mut dice).unwrap(),
        start_ms: *[0, 0, 0, 3000].choose(&mut dice).unwrap(),
    };
    let lasts_ms = dice.random_range(300..8000);
    let faults = [
        "crash = 'm1', returns = 'never'".to_owned(),
        "crash = 'm1', how = 'power-off', returns = 'never'".to_owned(),
        format!("crash = 'm1', restart-after = '{lasts_ms}ms'"),
        format!("stall = 'm1', for = '{lasts_ms}ms'"),
        format!("stall = 'm2', for = '{lasts_ms}ms'"),
        format!("cut = 'm1', for = '{lasts_ms}ms'"),
        format!("cut = 'shop', for = '{lasts_ms}ms'"),
        format!("partition = [['m1', 'shop'], 'rest'], for = '{lasts_ms}ms'"),
        "run = 'CLUSTER FAILOVER', on = 'r1'".to_owned(),
    ];
    let (at_ms, fault) = (
        settings.start_ms + dice.random_range(500..3000),
        faults.choose(&mut dice).unwrap(),
    );
    let drill = format!(
        "duration = '{DRILL_MS}ms'
        converge-within = '10s'
        config.cluster-node-timeout = 2000
        workload.clients = []
        program = [{{ name = 'shop' }}]
        step = [{{ at = '{at_ms}ms', {fault} }}]
        expect = {{ write-gap = 'max < 1h', lost-acked-writes = 'max < 99999', failed-operations = 'max <= 100%' }}"
    );
    (settings, drill)
}

fn of_gap(own: &Count, pause_ms: f64, gap: &EvaluatedExpectation) -> Verdict {
    let times = own.confirmed.iter().map(|(_, at_ms)| *at_ms);
    let mut times = Vec::from_iter(times.filter(|at_ms| *at_ms < DRILL_MS));
    let open_ms = DRILL_MS - times.last().unwrap_or(&0.0);
    times.push(DRILL_MS);
    let pauses = times.windows(2).map(|pair| pair[1] - pair[0]);
    let own_ms = pauses.fold(0.0, f64::max);
    let measured_ms = gap.measured.unwrap_or(0.0);
    // A wait without an outage lacks the sleep before it, and less than a second without a command is no gap.
    let agrees = (-TOLERANCE_MS..pause_ms + TOLERANCE_MS).contains(&(own_ms - measured_ms))
        || own_ms.max(measured_ms) < 1000.0 + pause_ms;
    let is_open = open_ms > 1000.0 + pause_ms;
    if agrees && gap.at_least == is_open {
        Verdict::Agrees
    } else if gap.at_least && measured_ms < own_ms + TOLERANCE_MS {
        Verdict::Bound("gap")
    } else {
        Verdict::Wrong("gap")
    }
}

fn of_losses(own: &Count, lost: &EvaluatedExpectation) -> Verdict {
    let confirmed = own.confirmed.iter();
    let own_lost = confirmed.filter(|(id, _)| !own.stored.contains(id)).count() as f64;
    match lost.measured.unwrap_or(0.0) {
        measured if measured == own_lost && !lost.at_least => Verdict::Agrees,
        measured if measured <= own_lost && lost.at_least => Verdict::Bound("lost writes"),
        _ => Verdict::Wrong("lost writes"),
    }
}

fn of_failures(own: &Count, failed: &EvaluatedExpectation) -> Verdict {
    let has_failed = own.failures_ms.iter().any(|at_ms| *at_ms < DRILL_MS);
    match (failed.measured > Some(0.0), failed.at_least) {
        (false, true) if has_failed => Verdict::Bound("failures, of which it had some"),
        (false, true) => Verdict::Bound("failures, of which it had none"),
        (false, false) if has_failed => Verdict::Wrong("failures"),
        (true, _) | (false, false) => Verdict::Agrees,
    }
}

fn judge(seed: u64, prints: bool) -> Verdict {
    let (settings, text) = draw(seed);
    let drill = Drill::parse(&text).unwrap().seed(seed);
    let outcome = drill.program_with("shop", settings, shop::run);
    let outcome = outcome.run().unwrap();
    // `values` is only for a run that has passed.
    let value = outcome.summary.measures()[0].programs[0].value.as_ref();
    let own: Count = serde_json::from_str(value.unwrap_or_else(|| panic!("{outcome}"))).unwrap();
    let limits = outcome.summary.all_expectations();
    let of = |measure| {
        limits
            .iter()
            .find(|limit| limit.measure == measure)
            .unwrap()
    };
    let all = [
        of_gap(&own, settings.pause_ms as f64, of(AnyMeasure::WriteGap)),
        of_losses(&own, of(AnyMeasure::LostAckedWrites)),
        of_failures(&own, of(AnyMeasure::FailedOperations)),
    ];
    if prints {
        println!("{KEY}: {settings:?}\n{text}\n{own:.0?}\n{limits:#?}\n{outcome}\n{all:?}");
    }
    all.into_iter().max().unwrap()
}

#[test]
fn the_measures_of_a_program_agree_with_its_own_count() {
    let generated = Generated {
        part: "services",
        prefix: "OWN_COUNT",
        test: "--manifest-path docs/examples/rust-services/Cargo.toml --test own_count",
    };
    let seeds = generated.seeds(0..40);
    let each = seeds.par_iter().map(|seed| judge(*seed, seeds.len() == 1));
    let verdicts: Vec<Verdict> = each.collect();
    let mut by_verdict = BTreeMap::<Verdict, Vec<u64>>::new();
    for (seed, verdict) in seeds.iter().zip(verdicts) {
        by_verdict.entry(verdict).or_default().push(*seed);
    }
    for (verdict, seeds) in &by_verdict {
        println!(
            "{:5} {verdict:?} {:?}",
            seeds.len(),
            &seeds[..seeds.len().min(20)]
        );
    }
    let bounds = by_verdict.get(&Verdict::Bound("gap")).map_or(0, Vec::len);
    assert!(
        bounds <= seeds.len().div_ceil(20),
        "more than 5 % of the gaps are only bounds"
    );
    let results = by_verdict.iter().flat_map(|(verdict, seeds)| {
        let failure = matches!(verdict, Verdict::Wrong(_)).then(|| format!("{verdict:?}"));
        seeds.iter().map(move |seed| (*seed, failure.clone()))
    });
    generated.assert_only_listed_fail(results);
}
