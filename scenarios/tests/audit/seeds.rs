//! Each sentence about many seeds is true of their single runs.

use crate::case::Case;
use crate::explanations;
use crate::result::{list, number, text};
use crate::run::{Run, parse};
use crate::sentences;
use crate::span::{NOTABLE_MS, greatest};

const SEEDS: u64 = 4;

pub(crate) fn check(run: &Run) {
    let seeds = run.case.seed..run.case.seed + SEEDS;
    let drill = parse(&run.case, &run.case.to_string()).seeds(seeds.clone());
    let summary = drill.simulate(&|_| ()).unwrap().summary;
    let singles: Vec<Run> = seeds
        .map(|seed| {
            Run::new(&Case {
                seed,
                ..run.case.clone()
            })
        })
        .collect();
    let document = summary.markdown().replace('\\', "").replace("**", "");
    check_elections(
        run,
        &singles,
        sentences::answer(&document, "Elections correct?"),
    );
    check_slots(
        run,
        &singles,
        sentences::answer(&document, "All slots served?"),
    );
    check_writes(run, &singles, sentences::answer(&document, "Writes lost?"));
    let json = serde_json::to_value(&summary).unwrap();
    let single = |seed: u64| &singles[(seed - run.case.seed) as usize];
    for (seed, sentence) in list(&json["explanations"])
        .iter()
        .map(text)
        .filter_map(sentences::of_seed)
    {
        explanations::check_sentence(single(seed), sentence);
        let fits = sentences::lost_writes(sentence)
            .is_none_or(|lost| lost == single(seed).result.lost_acked_writes);
        require!(run, fits, "the loss of a seed is wrong", seed, sentence);
    }
    for failure in list(&json["failures"]) {
        let fits = failure["seed"].as_u64().is_none_or(|seed| {
            list(&single(seed).json["failures"])
                .iter()
                .any(|own| own["words"] == failure["words"])
        });
        require!(run, fits, "a seed alone does not have its failure", failure);
    }
    for (kind, evidence) in singles.into_iter().flat_map(Run::into_contradictions) {
        run.contradict(kind, &[format!("with several seeds: {evidence}")]);
    }
}

fn check_elections(run: &Run, singles: &[Run], answer: &str) {
    let wins: usize = singles.iter().map(|single| single.log.wins.len()).sum();
    let needless: f64 = singles
        .iter()
        .map(|single| number(single.field("false_failovers")))
        .sum();
    let has = |field| {
        singles
            .iter()
            .any(|single| !list(single.field(field)).is_empty())
    };
    let fits = match wins {
        _ if answer.starts_with("no:") => has("violations"),
        _ if answer == "unknown" => has("unknowns"),
        0 => answer.starts_with("no failover"),
        _ => {
            answer.contains(&format!(": {wins} failover"))
                && answer.contains(&format!(" {needless} false")) == (needless > 0.0)
        }
    };
    require!(
        run,
        fits,
        "the elections of many seeds are wrong",
        answer,
        wins
    );
}

fn check_slots(run: &Run, singles: &[Run], answer: &str) {
    let mut longest: Vec<f64> = singles
        .iter()
        .map(|single| single.result.coverage_gap_ms)
        .collect();
    longest.retain(|ms| *ms > 0.0);
    longest.sort_by(f64::total_cmp);
    let fits = match (sentences::spread(answer), longest.len()) {
        (Some([least, most, typical]), count @ 1..) => {
            sentences::share(answer) == Some(count)
                && least.contains(longest[0])
                && most.contains(longest[count - 1])
                && typical.contains(longest[(count - 1) / 2].midpoint(longest[count / 2]))
        }
        (spread, count) => spread.is_none() && count == 0,
    };
    require!(
        run,
        fits,
        "the outages of many seeds are wrong",
        answer,
        longest
    );
    let gaps = singles
        .iter()
        .filter_map(|single| single.json["quantiles"]["write_gap_ms"]["max"].as_f64());
    let gap = greatest(gaps);
    let fits = match sentences::worst_gap(answer) {
        Some(time) => time.contains(gap),
        None => gap <= greatest(longest.into_iter()) + NOTABLE_MS,
    };
    require!(
        run,
        fits,
        "the worst gap of many seeds is wrong",
        answer,
        gap
    );
}

fn check_writes(run: &Run, singles: &[Run], answer: &str) {
    let count = |has: fn(&Run) -> bool| singles.iter().filter(|single| has(single)).count();
    let is_open = count(|single| single.is_lower_bound("lost-acked-writes")) > 0;
    let lost: usize = singles
        .iter()
        .map(|single| single.result.lost_acked_writes)
        .sum();
    let fits = match (
        count(|single| !list(single.field("lost_shards")).is_empty()),
        lost,
    ) {
        (0, 0) => answer.starts_with(if is_open { "unknown" } else { "no" }),
        (0, _) => {
            sentences::share(answer) == Some(count(|single| single.result.lost_acked_writes > 0))
                && answer
                    .replace(',', "")
                    .contains(&format!(" {lost} acknowledged"))
                && answer.contains("at least") == is_open
        }
        (wiped, _) => sentences::share(answer) == Some(wiped),
    };
    require!(
        run,
        fits,
        "the losses of many seeds are wrong",
        answer,
        lost
    );
}
