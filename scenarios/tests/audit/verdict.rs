//! Statistics, expectations and the outcome follow from the numbers of the run.

use std::cmp::Ordering;

use redrill_sim::scenario::StepExpectation;
use serde_json::Value;

use crate::failovers::follows_healing;
use crate::result::{Measured, Outage, list, number, text};
use crate::run::Run;
use crate::sentences;
use crate::span::{NOTABLE_MS, at_most, greatest, same};

/// From the best to the worst.
const OUTCOMES: [&str; 4] = [
    "pass",
    "inconclusive",
    "expectation-missed",
    "invariant-broken",
];

pub(crate) fn check(run: &Run) {
    for (measure, field) in [
        ("coverage-gap", "coverage_gap_ms"),
        ("write-unavailability", "write_unavailable_ms"),
        ("read-unavailability", "read_unavailable_ms"),
        ("lost-acked-writes", "lost_acked_writes"),
        ("false-failovers", "false_failovers"),
        ("dual-master-time", "dual_master_ms"),
    ] {
        let own = Measured {
            value: number(run.field(field)),
            is_lower_bound: run.is_lower_bound(measure),
        };
        require!(
            run,
            maximum(run, measure) == Some(own),
            "a statistic differs from its run",
            measure
        );
    }
    check_failover_times(run);
    check_gap_statistics(run, "write-gap", true);
    check_gap_statistics(run, "read-gap", false);
    let limits = list(&run.json["expectations"]);
    require!(
        run,
        limits.len() + usize::from(crate::losses::allows_any(run)) == run.case.limits.len(),
        "a limit is not judged"
    );
    for limit in limits {
        check_limit(run, limit);
    }
    check_step_expectations(run);
    check_unexpected_outages(run);
    check_outcome(run);
}

fn statistics<'a>(run: &'a Run, measure: &str) -> Option<&'a Value> {
    let key = measure.replace('-', "_");
    let all = &run.json["quantiles"];
    all.get(&key).or_else(|| all.get(key + "_ms"))
}

fn maximum(run: &Run, measure: &str) -> Option<Measured> {
    statistics(run, measure).map(|statistics| Measured {
        value: number(&statistics["max"]),
        is_lower_bound: statistics.get("lower_bounds").is_some(),
    })
}

/// The outages that count in statistics although they have no failover.
fn unresolved(run: &Run) -> impl Iterator<Item = &Outage> {
    run.result
        .outages
        .iter()
        .filter(|outage| !outage.failed_over && !outage.follows_another())
}

fn check_failover_times(run: &Run) {
    let failovers = run.result.failovers.iter().zip(&run.log.wins);
    let timed = failovers.filter(|(failover, win)| {
        failover
            .fault_at_ms
            .is_some_and(|at| at > run.log.drill().to || !follows_healing(run, win))
    });
    let mut times: Vec<f64> = timed
        .map(|(failover, win)| {
            // A forced failover counts from the loss of the master.
            let mut outages = win
                .shard
                .into_iter()
                .flat_map(|shard| run.outages_of(shard));
            let lost = outages.find(|outage| {
                win.how != "automatic"
                    && outage.reason == "master-lost"
                    && outage.successor.as_ref() == Some(&failover.promoted)
                    && outage.span().contains(win.at - failover.won_ms)
            });
            lost.map_or(failover.won_ms, |outage| win.at - outage.from_ms)
        })
        .collect();
    let exact = times.len();
    times.extend(
        unresolved(run)
            .filter(|outage| {
                outage.deserved_failover
                    || outage.is_open && outage.reason == "master-lost" && !outage.is_pause()
            })
            .map(|outage| outage.lasted_ms),
    );
    let reported = statistics(run, "failover-time");
    let fits = reported.map_or(times.is_empty(), |reported| {
        reported["count"] == times.len()
            && reported.get("lower_bounds").is_some() == (exact < times.len())
            && same(number(&reported["max"]), greatest(times.iter().copied()))
            && same(
                number(&reported["mean"]),
                times.iter().sum::<f64>() / times.len() as f64,
            )
    });
    require!(
        run,
        fits,
        "failover-time has the wrong values",
        times,
        reported.map(Value::to_string)
    );
}

fn check_gap_statistics(run: &Run, measure: &str, is_write: bool) {
    let reported = maximum(run, measure);
    let failovers = run.result.failovers.iter().zip(&run.log.wins);
    let in_time = failovers.filter(|(_, win)| run.log.drill().contains(win.at));
    let counted = in_time
        .map(|(failover, _)| &failover.gaps)
        .chain(unresolved(run).map(|outage| &outage.gaps));
    for gap in counted.filter_map(|gaps| gaps.get(is_write)) {
        let fits = reported.is_some_and(|most| {
            at_most(gap.value, most.value) && (most.is_lower_bound || !gap.is_lower_bound)
        });
        require!(run, fits, "a statistic omits a gap", measure, gap, reported);
    }
    for gap in run
        .result
        .outages
        .iter()
        .filter_map(|outage| outage.gaps.get(is_write))
    {
        let fits = reported.is_some_and(|most| at_most(gap.value, most.value));
        require!(
            run,
            fits,
            "a gap is longer than the maximum",
            measure,
            gap,
            reported
        );
    }
    if let Some(most) = reported {
        let of_failovers = run.result.failovers.iter().map(|failover| &failover.gaps);
        let all = of_failovers.chain(run.result.outages.iter().map(|outage| &outage.gaps));
        let fits = all
            .filter_map(|gaps| gaps.get(is_write))
            .any(|gap| same(gap.value, most.value));
        require!(run, fits, "a statistic invents a gap", measure, most);
    }
}

/// In any shard. It is infinite unless a success comes shortly before the end of the drill.
fn longest_without_success(run: &Run, is_write: bool) -> f64 {
    let end_ms = run.log.drill().to;
    let of_shard = |shard: &u16| {
        let operations = run.log.operations_of(*shard, is_write);
        let successes =
            operations.filter(|operation| operation.is_ok() && operation.span.to <= end_ms);
        let mut times = Vec::from_iter(successes.map(|success| success.span.to));
        if times.last().is_none_or(|last| end_ms - last > NOTABLE_MS) {
            return f64::INFINITY;
        }
        times.insert(0, 0.0);
        greatest(times.windows(2).map(|pair| pair[1] - pair[0]))
    };
    greatest(run.log.shards.iter().map(of_shard))
}

fn check_limit(run: &Run, limit: &Value) {
    let measure = text(&limit["measure"]);
    let words: Vec<&str> = text(&limit["text"]).split(' ').collect();
    let [.., statistic, comparison, _] = words[..] else {
        panic!("{limit}");
    };
    let all = statistics(run, measure);
    let value = match (statistic, measure) {
        ("count", "failover-time") => Some(all.map_or(0.0, |all| number(&all["count"]))),
        ("count", _) => all.map(|all| number(&all["max"])),
        ("median", _) => all.map(|all| number(&all["p50"])),
        _ => all.map(|all| number(&all[statistic.replace(['(', ')'], "")])),
    };
    let has_bounds = run.is_lower_bound(measure)
        || maximum(run, measure).is_some_and(|most| most.is_lower_bound);
    // A lower bound among the values need not affect a minimum, a quantile or a count.
    let is_open = has_bounds && (["max", "mean"].contains(&statistic) || limit["at_least"] == true);
    let holds = |value: f64| match value.total_cmp(&number(&limit["bound"])) {
        Ordering::Less => comparison.contains('<'),
        Ordering::Equal => comparison.contains('='),
        Ordering::Greater => comparison.contains('>'),
    };
    let is_gap = ["write-gap", "read-gap"].contains(&measure);
    let is_bounded = is_gap && holds(longest_without_success(run, measure == "write-gap"));
    let expected: &[&str] = match value.map(holds) {
        Some(true) if is_open && is_bounded => &["not-enough-data", "met"],
        Some(now) if is_open && now != holds(f64::INFINITY) => match statistic {
            "max" | "mean" | "count" => &["not-enough-data"],
            // The exact values beside it can still decide.
            _ => &["not-enough-data", "met"],
        },
        Some(true) => &["met"],
        Some(false) => &["missed"],
        None if has_bounds || !holds(0.0) => &["not-enough-data"],
        None => without_values(run, measure, &holds),
    };
    let is_measured = value.map_or(limit["measured"].is_null(), |value| {
        same(value, number(&limit["measured"]))
    });
    require!(
        run,
        is_measured && expected.contains(&text(&limit["outcome"])),
        "a limit is misjudged",
        limit,
        value
    );
}

/// The outcomes that an upper limit may have. It must be met if the log shows that nothing went wrong.
fn without_values(
    run: &Run,
    measure: &str,
    holds: &dyn Fn(f64) -> bool,
) -> &'static [&'static str] {
    if !run.result.outages.is_empty() || !run.log.wins.is_empty() {
        return &["not-enough-data"];
    }
    if !measure.ends_with("-gap") {
        let is_per_event = measure.ends_with("-time") || measure.ends_with("-delay");
        return if is_per_event {
            &["met"]
        } else {
            &["not-enough-data"]
        };
    }
    let mut own = run
        .log
        .operations
        .iter()
        .filter(|operation| {
            operation.is_write == (measure == "write-gap")
                && operation.span.from < run.log.drill().to
        })
        .peekable();
    if own.peek().is_none() {
        &["not-enough-data"]
    } else if own
        .all(|operation| operation.is_ok() && holds(operation.span.to - operation.span.from))
    {
        &["met"]
    } else {
        &["met", "not-enough-data"]
    }
}

fn check_step_expectations(run: &Run) {
    for step in &run.result.steps {
        let is_met = match run.expectation(step.step) {
            Some(StepExpectation::Failover) => {
                Some(step.failovers > 0 && step.not_replaced.is_empty())
            }
            Some(StepExpectation::NoFailover) => Some(step.failovers == 0),
            _ => None,
        };
        let expected = is_met.map(|is_met| if is_met { "met" } else { "missed" });
        let judged = list(run.field("steps_expected"))
            .iter()
            .find(|judged| judged["step"] == step.step);
        let outcome = judged.map(|judged| text(&judged["outcome"]));
        require!(
            run,
            outcome == expected,
            "the expectation of a step is misjudged",
            step,
            outcome
        );
    }
}

/// For how long the shard was down without a failover, or after the first one.
fn unanswered_ms(run: &Run, outage: &Outage) -> f64 {
    let mut wins = run.log.wins_of(run.log.shard(&outage.shard));
    match wins.find(|win| outage.failed_over && at_most(outage.from_ms, win.at)) {
        Some(win) => outage.span().to - win.at,
        None => outage.lasted_ms,
    }
}

fn check_unexpected_outages(run: &Run) {
    let Run {
        case, log, result, ..
    } = run;
    let is_named =
        |line: &str, outage: &Outage| sentences::names(line).contains(&outage.shard.as_str());
    let expects = |step: u16| run.expectation(step).is_some();
    for line in &result.unexpected_outages {
        let fits = result.outages.iter().any(|outage| {
            let has_one_cause = log.only_fault(outage.span().to).is_some();
            is_named(line, outage)
                && at_most(*case.timeouts_ms().start(), unanswered_ms(run, outage))
                && !(has_one_cause && outage.step.is_some_and(expects))
        });
        require!(run, fits, "an unexpected outage is invented", line);
    }
    for outage in result
        .outages
        .iter()
        .filter(|outage| !outage.follows_another() && !outage.is_passing_weather())
    {
        let span = outage.span();
        let shard = log.shard(&outage.shard);
        // An outage can have several causes in turn, and another shard can be one of them.
        let may_be_expected = log
            .faults
            .iter()
            .any(|fault| fault.at <= span.to && fault.step.is_some_and(expects));
        let is_alone = result
            .outages
            .iter()
            .all(|other| other.shard == outage.shard || !other.span().overlaps(span));
        let own_ms = match log
            .wins_of(shard)
            .filter(|win| span.contains(win.at))
            .count()
        {
            0 | 1 if is_alone => unanswered_ms(run, outage),
            _ if outage.failed_over => continue,
            _ => log.longest(span, |state| state.has_no_running_master(shard)),
        };
        // The winner of a takeover may wait for up to 5 s, and two turns of its cron, before it serves.
        let has_takeover = log
            .wins_of(shard)
            .any(|win| span.contains(win.at) && win.how == "takeover");
        let delay_ms = if has_takeover { 5200.0 } else { 0.0 };
        if !may_be_expected && own_ms - delay_ms > *case.timeouts_ms().end() {
            let fits = result
                .unexpected_outages
                .iter()
                .any(|line| is_named(line, outage));
            require!(run, fits, "an unexpected outage is omitted", outage);
        }
    }
}

fn check_outcome(run: &Run) {
    let has = |field: &str| !list(run.field(field)).is_empty();
    let any_is = |outcome: &str| {
        let mut all = list(&run.json["expectations"])
            .iter()
            .chain(list(run.field("steps_expected")));
        all.any(|expectation| expectation["outcome"] == outcome)
    };
    let expected = if has("violations") {
        "invariant-broken"
    } else if any_is("missed")
        || !run.field("unexpected_loss").is_null()
        || has("unexpected_outages")
        || run.never_recovers()
    {
        "expectation-missed"
    } else if any_is("not-enough-data")
        || has("unknowns")
        || has("caveats")
        || run.log.has_missed_step
    {
        "inconclusive"
    } else {
        "pass"
    };
    let outcome = text(&run.json["outcome"]);
    require!(
        run,
        outcome == expected,
        "the outcome does not follow from the result",
        outcome,
        expected
    );
    let failures = list(&run.json["failures"]);
    let rank = |failure: &Value| OUTCOMES.iter().position(|name| failure["outcome"] == *name);
    let worst = failures
        .first()
        .map_or("pass", |failure| text(&failure["outcome"]));
    let fits = worst == outcome && failures.iter().rev().map(rank).is_sorted();
    require!(
        run,
        fits,
        "the failures do not fit the outcome",
        outcome,
        failures
    );
    let fits = (run.json["verdict"] == "invalid") == has("violations");
    require!(run, fits, "the verdict does not fit the violations");
}
