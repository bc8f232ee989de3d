//! Each listed outage took place as it is described, and each one that the log proves is listed.

use redrill_sim::trace::Outcome;

use crate::actions::{DELETED_SLOTS, MOVED_SLOTS};
use crate::log::{Operation, Win};
use crate::result::{Outage, list, number};
use crate::run::Run;
use crate::sentences;
use crate::span::{NOTABLE_MS, ROUNDING_MS, Span, at_most, greatest, same};

pub(crate) fn check(run: &Run) {
    let outages = &run.result.outages;
    let is_sorted = outages.is_sorted_by_key(|outage| outage.from_ms);
    require!(run, is_sorted, "outages are out of order", outages);
    for outage in outages {
        check_form(run, outage);
        if outage.is_down() {
            check_writes(run, outage);
        }
        if outage.is_down() && !outage.is_of_moved_slots() {
            check_cause(run, outage);
            check_ending(run, outage);
        }
    }
    for &shard in &run.log.shards {
        check_separate(run, shard);
        check_absent_masters(run, shard);
        check_refusals(run, shard);
    }
    for win in &run.log.wins {
        check_losing_master(run, win);
    }
    check_coverage_gap(run);
}

/// An outage of this length must be listed.
fn listed_ms(run: &Run) -> f64 {
    run.case.timeouts_ms().end().min(NOTABLE_MS)
}

fn check_form(run: &Run, outage: &Outage) {
    let drill = run.log.drill();
    let first_master = run.log.name(run.log.shard(&outage.shard));
    require!(
        run,
        outage.shard == first_master,
        "a shard changes its name",
        outage
    );
    require!(
        run,
        drill.covers(outage.span()),
        "an outage is outside the drill",
        outage
    );
    let fits = !outage.is_down() || outage.is_open == same(outage.span().to, drill.to);
    require!(
        run,
        fits,
        "is_open does not fit the end of an outage",
        outage
    );
    let fits = !outage.is_permanent || outage.is_open && run.never_recovers();
    require!(run, fits, "a permanent outage has ended", outage);
    let is_notable = outage.is_open
        || outage.lasted_ms >= run.case.timeouts_ms().start().min(NOTABLE_MS)
        || outage
            .gaps
            .get(true)
            .is_some_and(|gap| gap.value >= NOTABLE_MS);
    let reaches_limit = list(&run.json["expectations"]).iter().any(|limit| {
        [("write-gap", true), ("read-gap", false)]
            .into_iter()
            .any(|(measure, is_write)| {
                limit["measure"] == measure
                    && outage
                        .gaps
                        .get(is_write)
                        .is_some_and(|gap| gap.value >= number(&limit["bound"]))
            })
    });
    require!(
        run,
        is_notable || reaches_limit,
        "a short outage is listed",
        outage
    );
}

/// A master that wakes answers what has queued up, even if it stops again in that instant. And the write of a replaced
/// master survives if one of its old replicas wins later.
fn has_slipped_through(run: &Run, write: &Operation) -> bool {
    let Some(node) = write.node else {
        return false;
    };
    let pauses = run.log.times(|state| state.is_disturbed(node));
    let has_woken = pauses.iter().any(|pause| write.span.contains(pause.to));
    let mut wins = run.log.wins_of(write.shard);
    let was_replaced = wins.any(|win| win.old == node && win.at < write.span.to);
    has_woken || was_replaced && wins.any(|win| win.at > write.span.to)
}

/// A write that was both sent and answered during an outage was executed during it.
fn check_writes(run: &Run, outage: &Outage) {
    let shard = run.log.shard(&outage.shard);
    let named = sentences::slots(&outage.explanation);
    let has_moved = run.case.has("move-slots") || run.case.has("importing");
    let has_deleted = shard == 0 && run.case.has("DELSLOTS");
    let is_affected = |slot: &u16| {
        named.as_ref().is_none_or(|slots| slots.contains(slot))
            && (!has_moved || !MOVED_SLOTS.contains(slot))
            && (!has_deleted || DELETED_SLOTS.contains(slot))
    };
    for write in run.log.operations_of(shard, true) {
        if !(write.is_ok() && outage.span().covers(write.span) && is_affected(&write.slot)) {
            continue;
        }
        let is_kept = write.is_kept == Some(true);
        require!(
            run,
            !is_kept || has_slipped_through(run, write),
            "a shard is down, but keeps writes",
            outage,
            write.span
        );
        let has_rival = run.log.wins_of(shard).next().is_some();
        require!(
            run,
            is_kept || has_rival,
            "a shard is down, but its only master writes",
            outage
        );
    }
}

fn check_cause(run: &Run, outage: &Outage) {
    let Run { log, case, .. } = run;
    let shard = log.shard(&outage.shard);
    let span = outage.span();
    let stopped_ms = log.longest(span, |state| state.has_no_running_master(shard));
    let disturbed_ms = log.longest(Span::new(f64::NEG_INFINITY, span.to), |state| {
        state.masters(shard).any(|node| state.is_disturbed(node))
    });
    let is_possible = match outage.reason.as_str() {
        "master-lost" => disturbed_ms > 0.0 || outage.failed_over,
        _ if same(stopped_ms, outage.lasted_ms) => false,
        "full-coverage" => !case.has("full-coverage") || run.changes_slots(shard),
        "too-few-replicas" => case.has("min-replicas-to-write"),
        "disk-failed" => case.has("-disk"),
        "out-of-memory" => case.has("maxmemory"),
        _ => true,
    };
    require!(
        run,
        is_possible,
        "an outage has an impossible reason",
        outage
    );
    if let Some(step) = outage.step {
        let has_begun = log.began(step).is_some_and(|at| at <= span.to);
        require!(
            run,
            has_begun,
            "an outage is blamed on a later step",
            outage
        );
    } else {
        let state = log.state(span.from);
        let is_known = state.has_no_running_master(shard)
            && log
                .only_fault(span.to)
                .is_some_and(|fault| state.masters(shard).any(|node| fault.nodes.contains(&node)));
        let needs_step = matches!(outage.reason.as_str(), "out-of-memory" | "disk-failed");
        require!(
            run,
            outage.weather.is_some() || !is_known && !needs_step,
            "an outage lacks its step",
            outage
        );
    }
    // With a failover, the time may be that of two masters in turn.
    let fits = if outage.deserved_failover {
        // A master that is cut off can serve its side again, so its absence can outlast the outage.
        let longest_ms = *case.timeouts_ms().end();
        let away_ms = log.longest(
            Span::new(f64::NEG_INFINITY, span.to + longest_ms),
            |state| state.masters(shard).any(|node| state.is_disturbed(node)),
        );
        outage.failed_over || log.has_crash || at_most(*case.timeouts_ms().start(), away_ms)
    } else {
        // No failover helps slots without an owner.
        let is_unowned = case.has("DELSLOTS") && outage.reason == "not-ready";
        let was_paused = log
            .state(span.from)
            .masters(shard)
            .any(|node| log.was_paused(node, span.to));
        is_unowned
            || was_paused
            || outage.failed_over
            || at_most(stopped_ms, *case.timeouts_ms().end())
    };
    require!(
        run,
        fits,
        "deserved_failover does not fit the node-timeout",
        outage
    );
}

fn check_ending(run: &Run, outage: &Outage) {
    let shard = run.log.shard(&outage.shard);
    let span = outage.span();
    let later = || {
        run.log
            .wins_of(shard)
            .filter(|win| at_most(span.from, win.at))
    };
    if outage.failed_over {
        require!(
            run,
            later().next().is_some(),
            "failed_over without an election",
            outage
        );
    } else {
        let during = later().find(|win| span.contains(win.at) && !same(win.at, span.from));
        require!(
            run,
            during.is_none(),
            "an outage omits its failover",
            outage,
            during
        );
    }
    if let Some(successor) = &outage.successor {
        let mut masters = run.log.wins_of(shard).flat_map(|win| [win.old, win.new]);
        let fits = masters.any(|node| run.log.name(node) == successor) || run.changes_slots(shard);
        require!(
            run,
            fits,
            "a successor was never elected",
            outage,
            successor
        );
    }
    if let Some(win) = later().next().filter(|win| same(win.at, span.to)) {
        let fits = outage.successor.as_deref() == Some(run.log.name(win.new));
        require!(run, fits, "the winner is not the successor", outage, win);
    }
}

fn check_separate(run: &Run, shard: u16) {
    let outages: Vec<_> = run
        .outages_of(shard)
        .filter(|outage| outage.is_down())
        .collect();
    for pair in outages.windows(2) {
        let are_separate = run.changes_slots(shard) || !pair[0].span().touches(pair[1].span());
        require!(run, are_separate, "one outage is listed as two", pair);
    }
}

fn is_listed(run: &Run, shard: u16, span: Span) -> bool {
    run.outages_of(shard)
        .any(|outage| outage.span().covers(span))
}

fn check_absent_masters(run: &Run, shard: u16) {
    let drill = run.log.drill();
    let absences = run.log.times(|state| {
        state.masters(shard).all(|master| {
            state.stopped.contains(&master)
                || (0..run.log.hosts).all(|host| host == master || !state.reaches(host, master))
        })
    });
    for absence in absences.iter().filter(|absence| absence.overlaps(drill)) {
        let span = absence.within(drill);
        let was_paused = run
            .log
            .state(span.from)
            .masters(shard)
            .any(|node| run.log.was_paused(node, span.from));
        if span.length() >= listed_ms(run) || absence.to >= drill.to && !was_paused {
            let kind = "a shard without a master has no outage";
            require!(
                run,
                is_listed(run, shard, span),
                kind,
                run.log.name(shard),
                span
            );
        }
    }
}

/// The shard can serve for a moment between two writes, so an overlap is all that we can demand.
fn check_refusals(run: &Run, shard: u16) {
    let is_refused = |write: &Operation| {
        write.outcome == Outcome::ClusterDown
            && run.log.drill().covers(write.span)
            && run.log.state(write.span.to).masters(shard).eq(write.node)
    };
    let writes: Vec<_> = run.log.operations_of(shard, true).collect();
    for refused in writes.split(|write| !is_refused(write)) {
        if let [first, .., last] = refused {
            let span = Span::new(first.span.to, last.span.from);
            let fits = span.length() < NOTABLE_MS
                || run
                    .outages_of(shard)
                    .any(|outage| outage.span().overlaps(span));
            require!(
                run,
                fits,
                "a refusing master has no outage",
                run.log.name(shard),
                span
            );
        }
    }
}

/// A master is down while it loses writes because it is cut off from the replica that replaces it.
fn check_losing_master(run: &Run, win: &Win) {
    let Some(shard) = win.shard else { return };
    let cuts = run
        .log
        .times(|state| !state.reaches(win.new, win.old) && state.masters(shard).eq([win.old]));
    let Some(cut) = cuts.iter().find(|cut| cut.contains(win.at)) else {
        return;
    };
    let span = cut.within(run.log.drill());
    let writes = run.log.operations_of(shard, true);
    let writes: Vec<_> = writes
        .filter(|write| write.is_ok() && span.covers(write.span))
        .collect();
    if let [first, .., last] = writes[..]
        && writes.iter().all(|write| write.is_kept == Some(false))
    {
        let losing = Span::new(first.span.to, last.span.from);
        let fits = losing.length() < NOTABLE_MS || is_listed(run, shard, losing);
        require!(
            run,
            fits,
            "a master that loses writes has no outage",
            win,
            losing
        );
    }
}

fn check_coverage_gap(run: &Run) {
    let outages = &run.result.outages;
    let gap = run.result.coverage_gap_ms;
    let longest = greatest(outages.iter().map(|outage| outage.lasted_ms));
    let fits = same(gap, longest) || longest < gap && gap < listed_ms(run);
    require!(
        run,
        fits,
        "coverage-gap is not the longest outage",
        gap,
        longest
    );
    let mut open = outages.iter().filter(|outage| outage.is_open);
    if run.is_lower_bound("coverage-gap") {
        // A master that is still cut off may be losing its writes, which only a failover would show.
        let last = run.log.state(run.log.drill().to - ROUNDING_MS);
        let mut masters = run.log.shards.iter().flat_map(|shard| last.masters(*shard));
        let fits = open.next().is_some()
            || masters.any(|master| last.is_disturbed(master))
            || run.never_recovers();
        require!(
            run,
            fits,
            "coverage-gap is a lower bound without an open outage"
        );
    } else {
        let down = open.find(|outage| outage.is_down());
        require!(
            run,
            down.is_none(),
            "coverage-gap is exact despite an open outage",
            down
        );
    }
}
