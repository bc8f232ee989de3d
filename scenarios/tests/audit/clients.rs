//! The numbers about clients follow from their operations.

use std::collections::BTreeSet;

use crate::log::{Fault, Operation, Win};
use crate::result::{Failover, Measured, Outage, list, number};
use crate::run::Run;
use crate::span::{NOTABLE_MS, Span, at_most, greatest, same};

pub(crate) fn check(run: &Run) {
    for is_write in [true, false] {
        for outage in &run.result.outages {
            check_outage_gap(run, outage, is_write);
        }
        check_unavailability(run, is_write);
    }
    for (failover, win) in run.result.failovers.iter().zip(&run.log.wins) {
        check_failover(run, failover, win);
    }
    for &shard in &run.log.shards {
        check_omitted_gaps(run, shard);
    }
    check_operations(run);
    check_losses(run);
}

/// The time between two successes, clipped at the end of the drill.
#[derive(Debug)]
struct Gap {
    span: Span,
    is_open: bool,
    /// Whether nobody tried for a second. Results leave that out, so the length is only a limit.
    has_idle_time: bool,
    /// From the first to the last operation that was sent and failed in it.
    failing_ms: Option<f64>,
}

impl Gap {
    fn explains(&self, reported: Measured) -> bool {
        same(reported.value, self.span.length())
            || self.has_idle_time && reported.value < self.span.length()
    }
}

/// With an election, only the clients that could reach its winner count.
fn operations<'a>(
    run: &'a Run,
    shard: u16,
    is_write: bool,
    win: Option<&Win>,
) -> Vec<&'a Operation> {
    let mut all: Vec<_> = run.log.operations_of(shard, is_write).collect();
    if let Some(win) = win {
        let state = run.log.state(win.at);
        let reaches = |operation: &&Operation| state.reaches(operation.client, win.new);
        if all.iter().any(reaches) {
            all.retain(reaches);
        }
    }
    all
}

fn gaps(run: &Run, operations: &[&Operation]) -> Vec<Gap> {
    let end = run.log.drill().to;
    let mut gaps = Vec::new();
    let mut from = 0.0;
    for chunk in operations.split_inclusive(|operation| operation.is_ok()) {
        let success = chunk.last().filter(|operation| operation.is_ok());
        let to = success.map_or(f64::INFINITY, |operation| operation.span.to);
        gaps.push(gap(Span::new(from, to), end, operations));
        from = to;
        if from > end {
            return gaps;
        }
    }
    gaps.push(gap(Span::new(from, f64::INFINITY), end, operations));
    gaps
}

fn gap(whole: Span, end: f64, operations: &[&Operation]) -> Gap {
    let span = Span::new(whole.from, whole.to.min(end));
    let mut tried = vec![span.from, span.to];
    let mut failed = Vec::new();
    if span.length() >= NOTABLE_MS {
        for operation in operations
            .iter()
            .filter(|operation| span.touches(operation.span))
        {
            tried.push(operation.span.from.max(span.from));
            if !operation.is_ok() && operation.span.to <= whole.to {
                failed.push(operation.span.from.max(span.from));
            }
        }
    }
    tried.sort_by(f64::total_cmp);
    failed.sort_by(f64::total_cmp);
    Gap {
        span,
        is_open: whole.to > end,
        // Before the first success, a gap has no defined start.
        has_idle_time: span.from == 0.0
            || tried.windows(2).any(|pair| pair[1] - pair[0] >= NOTABLE_MS),
        failing_ms: failed
            .first()
            .zip(failed.last())
            .map(|(first, last)| last - first),
    }
}

/// The longest gap in a span that a result cannot shorten or ignore.
fn least_gap(gaps: &[Gap], span: Span) -> f64 {
    let certain = gaps
        .iter()
        .filter(|gap| !gap.has_idle_time && gap.span.overlaps(span));
    greatest(certain.map(|gap| gap.span.length()))
}

fn check_outage_gap(run: &Run, outage: &Outage, is_write: bool) {
    let shard = run.log.shard(&outage.shard);
    if run.changes_slots(shard) {
        return;
    }
    let mut candidates = gaps(run, &operations(run, shard, is_write, None));
    let least = least_gap(&candidates, outage.span());
    for win in run.log.wins_of(shard) {
        candidates.extend(gaps(run, &operations(run, shard, is_write, Some(win))));
    }
    // A late failover prolongs what clients see of an outage.
    let next = run
        .log
        .wins_of(shard)
        .find(|win| at_most(outage.from_ms, win.at));
    let mut span = outage.span();
    if let Some(win) = next.filter(|_| outage.failed_over) {
        span.to = span.to.max(win.at);
    }
    // If the shard was served, its reads count for as long as no write succeeded.
    let writes = gaps(run, &operations(run, shard, true, None));
    if let Some(gap) = writes
        .iter()
        .rfind(|gap| !outage.is_down() && gap.span.contains(outage.from_ms))
    {
        span.to = gap.span.to;
    }
    candidates.retain(|gap| gap.span.touches(span));
    let Some(reported) = outage.gaps.get(is_write) else {
        require!(
            run,
            least < NOTABLE_MS,
            "an outage lacks its gap",
            outage,
            least
        );
        return;
    };
    let is_idle = candidates.iter().any(|gap| gap.has_idle_time);
    require!(
        run,
        is_idle || at_most(least, reported.value),
        "the gap of an outage is too short",
        outage,
        reported,
        least
    );
    check_gap(run, reported, &candidates, outage.is_open, outage);
    if is_write && !outage.is_down() {
        let has_failed = candidates.iter().any(|gap| gap.failing_ms.is_some());
        require!(
            run,
            has_failed || outage.is_open,
            "a gap without failed writes is listed",
            outage
        );
    }
}

fn check_gap(
    run: &Run,
    reported: Measured,
    candidates: &[Gap],
    is_open: bool,
    of: &dyn std::fmt::Debug,
) {
    let mut matching = candidates
        .iter()
        .filter(|gap| gap.explains(reported))
        .peekable();
    if matching.peek().is_none() {
        let longest = candidates
            .iter()
            .max_by(|one, other| one.span.length().total_cmp(&other.span.length()));
        let kind = if candidates.iter().any(|gap| gap.is_open) {
            "a gap is not clipped at the end"
        } else {
            "no client saw a reported gap"
        };
        require!(run, false, kind, of, reported, longest);
    } else if reported.is_lower_bound {
        let fits = is_open
            || candidates
                .iter()
                .any(|gap| gap.is_open || gap.has_idle_time);
        require!(run, fits, "a gap that ended is called open", of, reported);
    } else {
        require!(
            run,
            matching.any(|gap| !gap.is_open),
            "an open gap is called exact",
            of,
            reported
        );
    }
}

fn check_failover(run: &Run, failover: &Failover, win: &Win) {
    let Some(shard) = win.shard.filter(|shard| !run.changes_slots(*shard)) else {
        return;
    };
    if !run.log.drill().contains(win.at) {
        return;
    }
    let origin = win.at - failover.won_ms;
    let is_open = run.outages_of(shard).any(|outage| outage.is_open);
    for is_write in [true, false] {
        let mut candidates = gaps(run, &operations(run, shard, is_write, Some(win)));
        candidates.retain(|gap| at_most(origin, gap.span.to));
        // The gap that the promotion interrupts or ends.
        let least = least_gap(&candidates, Span::new(win.at - 0.1, win.at));
        if let Some(reported) = failover.gaps.get(is_write) {
            require!(
                run,
                at_most(least, reported.value),
                "the gap of a failover is too short",
                failover,
                reported,
                least
            );
            check_gap(run, reported, &candidates, is_open, failover);
        } else {
            require!(
                run,
                least < NOTABLE_MS,
                "a failover lacks its gap",
                failover
            );
        }
    }
    let writes = operations(run, shard, true, Some(win));
    let first = writes
        .iter()
        .find(|write| write.is_ok() && write.span.to >= win.at);
    let fits = match failover.first_write_ms {
        Some(after) => first.is_some_and(|write| same(write.span.to, origin + after)),
        None => first.is_none_or(|write| write.span.to > run.log.drill().to),
    };
    require!(
        run,
        fits,
        "the first write after a failover is wrong",
        failover,
        first
    );
}

fn check_omitted_gaps(run: &Run, shard: u16) {
    for gap in gaps(run, &operations(run, shard, true, None)) {
        if !gap.has_idle_time && gap.failing_ms.is_some_and(|ms| ms >= NOTABLE_MS) {
            // Slots that have moved are listed with their new shard.
            let shares_slots =
                |other| other == shard || run.changes_slots(shard) && run.changes_slots(other);
            let mut outages = run.result.outages.iter();
            let is_listed = outages.any(|outage| {
                shares_slots(run.log.shard(&outage.shard)) && outage.span().touches(gap.span)
            });
            let kind = "all writes fail for a second, but nothing is listed";
            require!(run, is_listed, kind, run.log.name(shard), gap.span);
        }
    }
}

/// The times from a failed operation of one client to the answer to a later one.
fn failing_times<'a>(operations: impl Iterator<Item = &'a Operation>, end: f64) -> Vec<Span> {
    let mut times = Vec::new();
    let mut since: Option<f64> = None;
    let mut served = f64::NEG_INFINITY;
    for operation in operations {
        let sent = operation.span.from;
        if operation.is_ok() {
            served = served.max(sent);
            let from = since.take_if(|since| *since <= sent);
            times.extend(from.map(|from| Span::new(from, operation.span.to)));
        } else if sent > served {
            since = Some(since.map_or(sent, |since| since.min(sent)));
        }
    }
    times.extend(since.map(|from| Span::new(from, end)));
    times
}

fn check_unavailability(run: &Run, is_write: bool) {
    let log = &run.log;
    let mut times = Vec::new();
    let mut pairs = 0.0;
    for &shard in &log.shards {
        let all = || log.operations_of(shard, is_write);
        for client in all()
            .map(|operation| operation.client)
            .collect::<BTreeSet<_>>()
        {
            let own = all().filter(|operation| operation.client == client);
            times.extend(failing_times(own, log.load().to));
            pairs += 1.0;
        }
    }
    let access = if is_write { "write" } else { "read" };
    if pairs == 0.0 {
        let is_unknown = run.is_lower_bound(&format!("{access}-unavailability"));
        return require!(
            run,
            is_unknown,
            "an unavailability without operations is called exact"
        );
    }
    let mean = |within: Span| {
        times
            .iter()
            .map(|time| time.within(within).length())
            .sum::<f64>()
            / pairs
    };
    // The manual leaves open whether failures after the end of the drill count.
    let possible = Span::new(mean(log.drill()), mean(Span::new(0.0, f64::INFINITY)));
    let reported = number(run.field(&format!("{access}_unavailable_ms")));
    let fits = possible.contains(reported) || run.case.has("move-slots");
    require!(
        run,
        fits,
        "the unavailability is wrong",
        access,
        reported,
        possible
    );
    check_lower_bound(run, access, &times);
}

fn check_lower_bound(run: &Run, access: &str, times: &[Span]) {
    let end = run.log.drill().to;
    if run.is_lower_bound(&format!("{access}-unavailability")) {
        let fits = times.iter().any(|time| time.to >= end) || run.is_lower_bound("coverage-gap");
        require!(
            run,
            fits,
            "an unavailability that ended is a lower bound",
            access
        );
    } else if !run.log.faults.iter().any(Fault::is_pause) {
        // A client notices a failure only when its timeout is over.
        let open = times
            .iter()
            .find(|time| time.from + run.case.client_timeout_ms() < end && end < time.to);
        require!(
            run,
            open.is_none(),
            "an open unavailability is called exact",
            access,
            open
        );
    }
}

fn check_operations(run: &Run) {
    let reported = run.field("operations");
    let total = run.log.operations.len();
    let successes = run
        .log
        .operations
        .iter()
        .filter(|operation| operation.is_ok());
    let mut latencies: Vec<f64> = successes.map(|operation| operation.span.length()).collect();
    latencies.sort_by(f64::total_cmp);
    let failed = (total - latencies.len()) as f64;
    let by_error = reported["failed"].as_object().unwrap().values();
    let fits = reported["total"] == total
        && reported["ok"] == latencies.len()
        && same(by_error.map(number).sum(), failed)
        && same(number(&reported["failed_share"]) * total as f64, failed);
    require!(run, fits, "operations are miscounted", reported);
    if let Some(last) = latencies.len().checked_sub(1) {
        for (name, percent) in [
            ("p50_ms", 50),
            ("p95_ms", 95),
            ("p99_ms", 99),
            ("max_ms", 100),
        ] {
            let rank = last * percent;
            let possible = Span::new(latencies[rank / 100], latencies[rank.div_ceil(100)]);
            let fits = possible.contains(number(&reported["latency"][name]));
            require!(run, fits, "a latency is wrong", name, possible);
        }
    }
    let fits = same(number(run.field("observed_ms")), run.log.load().length());
    require!(run, fits, "the time under load is wrong", run.log.load());
    let has_second_master = !run.log.wins.is_empty() || run.changes_slots(0);
    let fits = has_second_master || number(run.field("dual_master_ms")) == 0.0;
    require!(run, fits, "two masters without an election");
}

fn check_losses(run: &Run) {
    let count = |is_kept: Option<bool>| {
        let all = run.log.operations.iter();
        all.filter(|write| write.is_write && write.is_ok() && write.is_kept == is_kept)
            .count()
    };
    let missing = count(Some(false));
    let unread = count(None);
    let reported = run.result.lost_acked_writes;
    let fits = (missing..=missing + unread).contains(&reported);
    require!(
        run,
        fits,
        "lost writes are miscounted",
        reported,
        missing,
        unread
    );
    // Keys that expire are not read, and in a cluster that stays broken it is open who has them.
    let is_open = run.case.has("ttl") && run.never_recovers();
    let fits = unread > 0 || is_open || !run.is_lower_bound("lost-acked-writes");
    require!(
        run,
        fits,
        "all keys were read, but the loss is a lower bound"
    );
    let unexplained = list(run.field("losses"))
        .iter()
        .find(|group| group["cause"] == "D");
    require!(
        run,
        unexplained.is_none() || run.has_known_bug(),
        "a loss has no allowed cause",
        unexplained
    );
    let by_cause = run.field("lost_by_cause").as_object().unwrap().values();
    let by_group = list(run.field("losses"))
        .iter()
        .map(|group| &group["writes"]);
    let fits = same(by_cause.map(number).sum(), reported as f64)
        && same(by_group.map(number).sum(), reported as f64);
    require!(
        run,
        fits,
        "the causes of lost writes do not add up",
        reported
    );
}
